#!/usr/bin/env python3
"""The bindings for Python and Go, against one secured cluster: their own tests, their agreement with the headers and with each other, and their manual."""

import collections
import contextlib
import ctypes
import functools
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import sysconfig
import tempfile
import unittest.mock
import urllib.parse
import zlib
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone

import tap
from cluster import freeze, wait_for
from controld import Daemons
from postgres import server
from postgres.server import sql
from tap import Skip, check, equal

CLIENT = os.path.join(tap.SOURCE, "dataplane/client")
PYTHON, GO = os.path.join(CLIENT, "python"), os.path.join(CLIENT, "go")
WORK = os.path.join(tap.BUILD, "bindings")
GO_MODULE = "quorate.invalid/quorate.git/dataplane/client/go"
GO_TEST = os.path.join(WORK, "go.test")
LIBRARY = os.path.join(tap.BUILD, "dataplane/client")
WRITERS = os.path.join(tap.SOURCE, "tests/system/postgres")
DEBIAN_PYTHON, DEBIAN_PQ = "/usr/bin/python3", "/usr/share/gocode/src/github.com/lib/pq"  # where Debian's drivers are
KILLS = int(os.environ.get("QUORATE_TEST_KILLS", "24"))
CLEANUP = contextlib.ExitStack()
INTERNAL = {"OK", "NOT_LEADER", "AGAIN", "GAP", "NO_DIRECT_IO", "PORT_TAKEN", "INTERRUPTED"}

os.environ.update(QUORATE_LIBRARY=f"{LIBRARY}/libquorate.so.0", LD_LIBRARY_PATH=LIBRARY, PYTHONPATH=PYTHON, PKG_CONFIG_PATH=LIBRARY,
                  GOFLAGS="-mod=mod -buildvcs=false", GOPROXY="off", GOCACHE=f"{WORK}/cache", GOPATH=f"{WORK}/path", CGO_ENABLED="1")
sys.path.insert(0, PYTHON)

import quorate  # noqa: E402
from quorate import _caller, _native  # noqa: E402


def read(*path):
  with open(os.path.join(*path), encoding="utf-8") as text:
    return text.read()


def write(name, text):
  path = os.path.join(WORK, name)
  os.makedirs(os.path.dirname(path), exist_ok=True)
  with open(path, "w", encoding="utf-8") as out:
    out.write(text)
  return path


def run(*command, must=True, cwd=None, timeout_s=280, **environment):
  done = subprocess.run(tap.cluster.mortal(list(command)), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=timeout_s, cwd=cwd,
                        env={**os.environ, **environment})
  check(done.returncode == 0 or not must, f"{' '.join(command)}: exit {done.returncode}: {done.stdout}")
  return done.stdout


HEADERS = "".join(read(CLIENT, f"quorate{name}.h") for name in ("", "_records", "_groups", "_transactions", "_elections", "_background", "_machines"))
ERRORS = {name: int(number) for name, number in re.findall(r"^\tQUORATE_(?!TRANSACTION_|EVENT_)(\w+) = (\d+)", HEADERS, re.M)}


def go(*arguments, cwd=GO):
  """The programs get all of cgo's pointer checks."""
  tap.need("go")
  # Go's cache does not notice a changed header, but it notices a changed flag.
  # With an empty cache it compiles the standard library, beside all other tests.
  return run("go", *arguments, cwd=cwd, timeout_s=900, CGO_CFLAGS=f"-O1 -DHEADERS={zlib.crc32(HEADERS.encode())}", GOEXPERIMENT="cgocheck2")


@functools.cache
def go_compiling():
  """With an empty cache, the race detector needs its own standard library: compile while Python's tests run."""
  return ThreadPoolExecutor().submit(go, "test", "-c", "-race", "-vet=off", "-ldflags=-s -w", "-o", GO_TEST, "./tests")


def go_test():
  go_compiling().result()
  return GO_TEST


@functools.cache
def python_report():
  return run(sys.executable, "-W", "error", "-m", "unittest", "-v", "test_quorate", "test_aio", must=False, cwd=f"{PYTHON}/tests")


@functools.cache
def go_report():
  return run(go_test(), "-test.v", "-test.timeout=200s", must=False, GORACE="atexit_sleep_ms=0")


def own_tests(language, names, report, passed):
  """Each suite runs once, and each of its tests becomes a line of TAP."""
  check(names, f"no tests of {language}")
  for name in names:
    def test(*, name=name):
      check(re.search(passed.replace("NAME", name), report(), re.M), report())
    test.__doc__ = f"{language}: {name}"
    yield test


def python_matches_the_headers():
  """Python's structs, flags, error numbers and functions are those of the headers"""
  claims = [f"QUORATE_VERSION_NUMBER >= {_native.VERSION_NUMBER}"]
  claims += [f"QUORATE_NOTICE_{kind.upper()} == {flag}" for flag, kind in _native.NOTICES.items()]
  claims += [f"QUORATE_TRANSACTION_{state.name} == {state.value}" for state in quorate.State]
  claims += [f"QUORATE_EVENT_{kind} == {getattr(_caller, kind)}" for kind in re.findall(r"^\tQUORATE_EVENT_(\w+)", HEADERS, re.M)]
  claims += [f"QUORATE_TRANSACTION_ID_BYTES == {_native.TRANSACTION_ID_BYTES}"]
  for mirror in (_native.Position, _native.Part, _native.Undecided, _native.Holder, _native.MachineStatus):
    name = "struct quorate" + re.sub("(?=[A-Z])", "_", mirror.__name__).lower()
    claims.append(f"sizeof({name}) == {ctypes.sizeof(mirror)}")
    for member, _ in mirror._fields_:
      field = getattr(mirror, member)
      claims.append(f"offsetof({name}, {member}) == {field.offset} && sizeof((({name} *)0)->{member}) == {field.size}")
  source = "".join(f"#include <quorate_{name}.h>\n" for name in ("elections", "machines", "transactions"))
  source += "".join(f'_Static_assert({claim}, "{claim}");\n' for claim in claims)
  run("cc", "-fsyntax-only", f"-I{CLIENT}", write("claims.c", source))
  equal({code.name: code.value for code in quorate.Code}, ERRORS, "error numbers")
  for name, (_, *parameters) in _native.FUNCTIONS.items():
    declared = re.search(rf"QUORATE_API [^(;]*\bquorate_{name}\(([^)]*)\)", HEADERS)[1]
    numbers = (ctypes.c_bool, ctypes.c_int, ctypes.c_uint32, ctypes.c_uint64, ctypes.c_size_t)
    equal([bool(re.search(r"[*[]|_fn ", text)) for text in declared.split(",") if text != "void"], [kind not in numbers for kind in parameters], name)
  check(f'version = "{quorate.library_version()}"' in read(PYTHON, "pyproject.toml"), "pyproject.toml has another version than the library")


def the_library_matches_python():
  """what libquorate declares of Python's stable ABI is in this Python's headers"""
  include = sysconfig.get_path("include")
  if not os.path.exists(f"{include}/Python.h"):
    raise Skip("this Python has no headers")
  members = "".join(f'_Static_assert(offsetof(PyMethodDef, {name}) == offsetof(struct py_method, {name}), "");\n'
                    for name in ("ml_name", "ml_meth", "ml_flags", "ml_doc"))
  run("cc", "-fsyntax-only", f"-I{include}", f"-I{PYTHON}", write("abi.c", f"""
    #define Py_LIMITED_API 0x030b0000
    #include <Python.h>
    #include <stddef.h>
    #include "native/abi.h"
    #define _PyArg_ParseTuple_SizeT PyArg_ParseTuple /* The ABI keeps these two names, and the headers do not. */
    #define _Py_BuildValue_SizeT Py_BuildValue
    #define CHECK(name, symbol, result, ...) _Static_assert(__builtin_types_compatible_p(__typeof__(symbol), result(__VA_ARGS__)), #symbol);
    DP_PYTHON_FUNCTIONS(CHECK)
    _Static_assert(DP_PY_METH_FASTCALL == METH_FASTCALL && DP_PY_TP_NEW == Py_tp_new && sizeof(PyMethodDef) == sizeof(struct py_method), "");
    {members}"""))


def go_matches_the_headers():
  """Go names every error that reaches applications"""
  named = re.findall(r"Err(\w+) += Code\(C\.QUORATE_(\w+)\)", read(GO, "errors.go"))  # cgo takes numbers and layouts from the headers
  equal({(ours.upper(), theirs) for ours, theirs in named}, {(name.replace("_", ""), name) for name in set(ERRORS) - INTERNAL}, "errors")


def examples(language, page="docs/develop/bindings.md"):
  """The manual's programs, each with the output that follows it."""
  found = re.findall(rf"^```{language}\n(.*?)^```\n.*?^```text\n(.*?)^```", read(tap.SOURCE, page), re.M | re.S)
  equal(len(found), read(tap.SOURCE, page).count(f"```{language}\n") or None, "examples with an output")
  return found


def python_manual(nodes):
  """the manual's Python programs print what it says"""
  for source, output in examples("python"):
    equal(run(sys.executable, write("example.py", source), **nodes.environment()), output, "the output")


def go_program(name, source, *flags):
  """Build it with this checkout's binding."""
  folder = os.path.dirname(write(f"{name}/main.go", source))
  write(f"{name}/go.mod", f"module {name}\n\ngo 1.27.0\n")
  go("mod", "edit", f"-require={GO_MODULE}@v0.3.0", f"-replace={GO_MODULE}={GO}", cwd=folder)
  if "lib/pq" in source:
    go("mod", "edit", "-require=github.com/lib/pq@v1.0.0", f"-replace=github.com/lib/pq={DEBIAN_PQ}", cwd=folder)
  go("build", "-ldflags=-s -w", *flags, cwd=folder)
  return os.path.join(folder, name)


@functools.cache
def repository():
  """The URL of a git repository with this checkout's bindings."""
  top = os.path.join(WORK, "repository")
  shutil.rmtree(top, ignore_errors=True)
  for folder in (GO, PYTHON):
    shutil.copytree(folder, os.path.join(top, os.path.relpath(folder, tap.SOURCE)))
  run("sh", "-ec", "git init; git add .; git -c user.name=test -c user.email=test@quorate.invalid commit -m bindings", cwd=top, GIT_CONFIG_GLOBAL=os.devnull)
  return "file://" + urllib.parse.quote(top)


def commands(word):
  """The manual's block of commands with this word."""
  return next(block for block in read(tap.SOURCE, "docs/develop/bindings.md").split("```")[1::2] if word in block)


def pip_installs(nodes):
  """pip installs the package from a git URL as the manual says, and a missing libquorate is explained"""
  venv = os.path.join(WORK, "venv")
  run(sys.executable, "-m", "venv", "--clear", venv)
  python = functools.partial(run, f"{venv}/bin/python", PYTHONPATH="")
  said = run("sh", "-ec", commands("pip install"), must=False, URL=repository(), PYTHONPATH="", PATH=f"{venv}/bin:{os.environ['PATH']}", PIP_RETRIES="1")
  if "No matching distribution found for setuptools" in said:
    raise Skip("pip cannot download setuptools")
  check("Successfully installed quorate" in said, said)
  program = "import quorate.aio, sys; quorate.Client(*sys.argv[1:]).close(); print(quorate.__file__)"
  check(python("-c", program, nodes.endpoints(), nodes.name).startswith(venv), "the package is not the installed one")
  said = python("-c", program, nodes.endpoints(), nodes.name, must=False, QUORATE_LIBRARY="libabsent.so.0")
  check("LibraryError: cannot load libquorate" in said and "install the libquorate0" in said, said)


def go_manual(nodes):
  """go get fetches the package from a git URL as the manual says, and its program prints what it says"""
  tap.need("go")
  for source, output in examples("go"):
    folder = os.path.dirname(write("example/main.go", source))
    write("example/go.mod", "module example\n\ngo 1.27.0\n")
    own = {"GIT_CONFIG_GLOBAL": write("example/gitconfig", ""), "GOENV": write("example/goenv", ""), "GIT_ALLOW_PROTOCOL": "https:file"}
    with tempfile.TemporaryDirectory() as modules, unittest.mock.patch.dict(os.environ, own, GOMODCACHE=modules, GOFLAGS="-modcacherw -buildvcs=false"):
      run("env", "-u", "GOPRIVATE", "sh", "-ec", commands("go get"), cwd=folder, URL=repository())
      go("build", "-ldflags=-s -w", "-race", cwd=folder)
    equal(run(f"{folder}/example", **{**nodes.environment(), "GORACE": "atexit_sleep_ms=0"}), output, "the output")


def go_example():
  """Go's example of a state machine finds the cluster of quorate dev, and runs as its comment says"""
  program = go_program("counter", source := read(GO, "example/main.go"), "-race")
  script = re.search(r"quorate dev -- sh -c '(.*)'", source)[1].replace("go run .", '"$0"')
  said = run(f"{tap.BUILD}/control/quorate", "dev", "--temporary", "--", "sh", "-c", script, program, GORACE="atexit_sleep_ms=0",
             PATH=f"{tap.BUILD}/control:{os.environ['PATH']}")
  check(said.endswith("before: 0\nafter: 1\nbefore: 1\nafter: 2\n"), said)


def go_keyed_store():
  """Go's keyed store sets, compares, expires and watches, also in an instance that has loaded its snapshot"""
  tap.need("go")
  program = os.path.join(WORK, "kvctl")
  go("build", "-race", "-buildvcs=false", "-o", program, cwd=f"{GO}/example/kv/kvctl")
  script = r"""trap 'kill $(jobs -p)' EXIT; quorate machine create kv >&2; quorate log create kv.changes >&2
    "$0" serve & "$0" put colour red; "$0" -if 0 put colour blue || echo refused; "$0" -if 1 put colour green
    "$0" -ttl 4s put lock ada; exec 3< <(exec "$0" watch lock); trap "kill $! \$(jobs -p)" EXIT; read -r first <&3
    quorate machine save kv >&2; kill %1; "$0" serve & read -r second <&3; echo "$first, $second"
    "$0" get colour; "$0" delete colour; "$0" get colour"""
  said = run(f"{tap.BUILD}/control/quorate", "dev", "--temporary", "--", "bash", "-ec", f"exec 2>/dev/null; {script}", program, GORACE="atexit_sleep_ms=0",
             PATH=f"{tap.BUILD}/control:{os.environ['PATH']}")
  check(said.endswith('1\nrefused\n2\n3\n3 true "ada", 4 false ""\n2 true "green"\n5\n0 false ""\n'), said)


def echo_under_failover(nodes):
  """Go copies Python's records back to it while the leaders die of kill -9: each arrives once, in order and unchanged"""
  start, count = datetime(2024, 1, 1, tzinfo=timezone.utc), 3000
  kills = {1000: "there", 2000: "back"}
  echo = nodes.popen_other(go_test(), "-test.run=TestEcho", stdout=subprocess.PIPE, env={**os.environ, "QUORATE_TEST_ECHO": "1", "GORACE": "atexit_sleep_ms=0"})
  try:
    with quorate.Client(nodes.endpoints(), nodes.name) as client, client.producer("there") as producer:
      consumer, got = client.consumer("back", follow=True), []

      def receive(least):
        while len(got) < least:
          records = consumer.poll(60)
          check(records, f"only {len(got)} records came back")
          got.extend(records)

      for number in range(count):
        if number in kills:
          receive(number - 500)  # all four streams are running
          leader = nodes.leader(kills[number])
        producer.send(f"ü{number}", key=f"k{number}", headers={"h": "x"}, timestamp=start + timedelta(microseconds=number))
        if number in kills:
          nodes.kill(leader)
          nodes.start(leader)
      producer.send("end")
      receive(count + 1)
    equal((echo.communicate(timeout=60)[0], echo.returncode), (b"PASS\n", 0), "the end of Go's half")
  finally:
    echo.kill()
    echo.wait()
  equal((len(got), nodes.end("back")), (count + 1, count + 1), "records")
  for number, record in enumerate(got[:count]):
    seen = f"k{number} ü{number} [{{h x}}] {int(start.timestamp()) * 10**6 + number}".encode()
    equal((record.value.decode(), record.key, record.headers, record.timestamp),
          (f"ü{number}", b"k%d" % number, (("h", b"x"), ("seen", seen)), start + timedelta(microseconds=number)), "a record")


def growth():
  """the producers of both languages count the partitions that their log gains, and keep the count when they close"""
  with tap.small_cluster({"control": {"nodes": "1", "spare": "4"}}, nodes=1) as nodes, Daemons(nodes) as daemons:
    nodes.start()
    daemons.start()
    nodes.quorate("log", "create", "growing")
    with quorate.Client(nodes.endpoints(), nodes.name) as client, client.producer("growing") as producer:
      environment = {**os.environ, "QUORATE_TEST_GROWTH": "1", "QUORATE_TEST_ENDPOINTS": nodes.endpoints(), "QUORATE_TEST_CLUSTER": nodes.name}
      with nodes.popen_other(go_test(), "-test.run=TestGrowth", stdout=subprocess.PIPE, env=environment) as other:
        equal((producer.partitions, other.stdout.readline()), (1, b"1\n"), "the first counts")
        nodes.quorate("log", "alter", "growing", "--partitions", "3", "--yes")
        wait_for(lambda: producer.partitions == 3, 30, "Python's new count")
        equal(other.stdout.read(), b"PASS\n", "the end of Go's half")
    equal(producer.partitions, 3, "the count after the close")


@functools.cache
def database():
  """Starts PostgreSQL, which runs until the cluster ends."""
  if not os.path.isdir(DEBIAN_PQ) or "No module" in run(DEBIAN_PYTHON, "-c", "import psycopg2", must=False):
    raise Skip("the drivers of PostgreSQL are not installed")
  CLEANUP.enter_context(server.running())
  sql("CREATE TABLE keys (key text PRIMARY KEY)")
  sql("""CREATE ROLE "Tenant's"; CREATE ROLE other; CREATE ROLE app LOGIN IN ROLE "Tenant's", other; GRANT ALL ON keys TO PUBLIC""")


@functools.cache
def writer_command(language):
  database()
  return [go_program("writer", read(WRITERS, "writer.go"), "-race")] if language == "Go" else [DEBIAN_PYTHON, f"{WRITERS}/writer.py"]


class Writer(contextlib.AbstractContextManager):
  """A process of postgres/writer.py or writer.go, which is killed at the end."""

  def __init__(self, nodes, language, name="writer"):
    self.process = nodes.popen_other(*writer_command(language), nodes.endpoints(), nodes.name, name, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

  def tell(self, line):
    print(line, file=self.process.stdin, flush=True)

  def answer(self):
    line = self.process.stdout.readline()
    check(line, "the writer has ended")
    return line.strip()

  def ask(self, *lines):
    """The answer to the last line."""
    return [self.tell(line) or self.answer() for line in lines][-1]

  def __exit__(self, *_):
    with self.process:
      self.process.kill()


@contextlib.contextmanager
def frozen(nodes):
  try:
    for process in nodes.processes.values():
      freeze(process)
    yield
  finally:
    for process in nodes.processes.values():
      process.send_signal(signal.SIGCONT)


def prepared():
  return sql("SELECT gid FROM pg_prepared_xacts ORDER BY prepared")


def agreed_keys(nodes, prefix):
  """The table's keys with this prefix, which must be those of the log."""
  with quorate.Client(nodes.endpoints(), nodes.name) as client:
    wait_for(lambda: not client.undecided(), 60, "the end of all transactions")
    records = sorted(key for record in client.consumer("rows") if (key := record.value.decode()).startswith(prefix))
  equal(sorted(sql(f"SELECT key FROM keys WHERE key LIKE '{prefix}%'")), records, "the rows")
  return [key.removeprefix(prefix) for key in records]


def both_halves_end_alike(nodes):
  """PostgreSQL and Quorate commit together, and a failure in either aborts both"""
  for language in ("Python", "Go"):
    with Writer(nodes, language) as writer:
      key = f"begin alike-{language}-"
      writer.ask(key + "abandoned", "abort now")
      for half in ("quorate", "database"):
        equal(writer.ask(key + half, f"spoil {half}", "commit 30"), "aborted", f"{language}: a failure in {half}")
      equal((writer.ask(key + "kept", "commit 30"), prepared()), ("committed", []), language)
    equal(agreed_keys(nodes, f"alike-{language}-"), ["kept"], "the keys")


def a_sweep_finishes_the_database(nodes):
  """a sweep finishes what a lost connection or a commit in doubt has left, even after later commits"""
  for language, other in (("Python", "Go"), ("Go", "Python")):
    with Writer(nodes, language, language) as writer, Writer(nodes, other) as sweeper:
      key = f"begin swept-{language}-"
      id = writer.ask(key + "cut")
      with frozen(nodes):
        writer.tell("commit 30")
        backend = f"FROM pg_stat_activity WHERE application_name = '{language}' AND state = 'idle' AND query LIKE 'SELECT%pg_prepared_xacts%'"
        wait_for(lambda: sql(f"SELECT pg_terminate_backend(pid, 30000) {backend}"), 30, "the end of the database's first phase")
      equal((writer.answer(), prepared()), (f"in doubt {id}", [f"quorate:{nodes.name}:{id}"]), f"{language}: a lost connection")
      later = writer.ask(key + "later")
      equal([writer.ask("commit 30"), writer.ask(key + "latest", "commit 30")], ["committed"] * 2, "later commits")
      with quorate.Client(nodes.endpoints(), nodes.name) as client:
        wait_for(lambda: client.state(later) == quorate.State.FORGOTTEN, 30, "a forgotten outcome")
      equal([sweeper.ask("sweep 3600"), sweeper.ask("sweep 0")], ["", "committed"], f"the sweeps of {other}")
      id = writer.ask(key + "doubtful")
      with frozen(nodes):
        answer = writer.ask("commit 0.5")
      equal((answer, prepared()), (f"in doubt {id}", [f"quorate:{nodes.name}:{id}"]), f"{language}: a silent cluster")
      outcome = sweeper.ask("sweep 0")
    equal(agreed_keys(nodes, f"swept-{language}-"), ["cut", *{"committed": ["doubtful"], "aborted": []}[outcome], "later", "latest"], "the keys")


def a_sweep_never_guesses(nodes):
  """a sweep reports a forgotten outcome, finishes the others, and leaves foreign transactions alone"""
  with quorate.Client(nodes.endpoints(), nodes.name) as client:
    with client.transactor() as transactor:
      ids = []
      for _ in range(2):
        with transactor.transaction() as transaction:
          transaction.send("right", "")
        ids.append(transaction.id())
    wait_for(lambda: client.state(ids[0]) == quorate.State.FORGOTTEN, 30, "a forgotten outcome")
  ours = f"quorate:{nodes.name}:"
  left = [ours + ids[0], f"quorate:{nodes.name}2:{ids[1]}", ours + "x'; --", ids[1]]
  for language in ("Python", "Go"):
    with Writer(nodes, language) as sweeper:
      for gid in (*left, ours + ids[1]):
        sql(f"BEGIN; PREPARE TRANSACTION $${gid}$$")
      equal((sweeper.ask("sweep 0"), prepared()), (f"in doubt {ids[0]}", left), language)
    for gid in left:
      sql(f"ROLLBACK PREPARED $${gid}$$")


def kills(nodes):
  """a row exists exactly when its record is visible, although writers die of kill -9 and sweeps run beside them"""
  chance, said, swept = random.Random(), {}, collections.Counter()
  with Writer(nodes, "Python", "sweeper") as python_sweeper, Writer(nodes, "Go", "sweeper") as go_sweeper:
    for number in range(KILLS):
      sweeper = chance.choice([python_sweeper, go_sweeper])
      with Writer(nodes, ("Python", "Go")[number % 2]) as writer:
        lines = [writer.ask(f"repeat kill-{number}")]
        if chance.randrange(2):  # a sweep is too slow to overtake a running writer
          writer.process.send_signal(signal.SIGSTOP)
        swept.update(f"{word} beside a writer" for word in sweeper.ask("sweep 0").split())
        writer.process.send_signal(signal.SIGCONT)
        with contextlib.suppress(subprocess.TimeoutExpired):
          writer.process.wait(chance.uniform(0, 0.02))
        writer.process.kill()
        equal(writer.process.wait(), -signal.SIGKILL, "the writer's end")
        said.update(line.split(maxsplit=1) for line in lines + writer.process.stdout.read().split("\n")[:-1])
      swept.update(f"{word} after a kill" for word in sweeper.ask("sweep 0").split())
    wait_for(lambda: not sql("SELECT 1 FROM pg_stat_activity WHERE application_name = 'writer'"), 30, "the end of the writers' connections")
    swept.update(f"{word} after a kill" for word in sweeper.ask("sweep 0").split())
  keys = {"kill-" + key for key in agreed_keys(nodes, "kill-")}
  tap.diag(f"{KILLS} kills, {len(keys)} rows; the writers said {dict(collections.Counter(said.values()))}; the sweeps said {dict(swept)}")
  equal((prepared(), {word.split()[0] for word in swept} - {"committed", "aborted"}), ([], set()), "what the sweeps have left")
  equal([key for key, word in said.items() if word != ("committed" if key in keys else "aborted")], [], "keys with a wrong answer")


def try_connections(nodes, prefix, *command):
  """The program prints each case's key, and whether its row and its record must exist."""
  said = dict(line.rsplit(" ", 1) for line in run(*command, nodes.endpoints(), nodes.name, PGUSER="app").splitlines() if line.startswith(prefix))
  tap.diag(dict(collections.Counter(said.values())))
  kept = sorted(key.removeprefix(prefix) for key, word in said.items() if word == "kept")
  equal((prepared(), agreed_keys(nodes, prefix)), ([], kept or None), "the prepared transactions, and the keys")


def python_connections(nodes):
  """the connections of psycopg 2 and 3, their pools, SQLAlchemy and Django work, or are refused before anything commits"""
  database()
  try_connections(nodes, "python-", DEBIAN_PYTHON, f"{WRITERS}/connections.py")


def go_connections(nodes):
  """the connections and transactions of lib/pq and pgx work, or are refused before anything commits"""
  database()
  top = os.path.join(WORK, "gopath")  # Debian's pgx finds its dependencies only without modules
  shutil.rmtree(top, ignore_errors=True)
  shutil.copytree(GO, f"{top}/src/{GO_MODULE}")
  folder = os.path.dirname(write("gopath/src/connections/main.go", read(WRITERS, "connections.go")))
  with unittest.mock.patch.dict(os.environ, GO111MODULE="off", GOFLAGS="-buildvcs=false", GOPATH=f"{top}:/usr/share/gocode"):
    go("build", "-ldflags=-s -w", "-race", cwd=folder)
  try_connections(nodes, "go-", f"{folder}/connections")


def transactions_manual(nodes):
  """the programs of the page on transactions print what it says"""
  database()
  for source, output in examples("python", "docs/develop/transactions.md"):
    equal(run(DEBIAN_PYTHON, write("example.py", source), **nodes.environment()), output, "the output")


@contextlib.contextmanager
def make():
  logs = ("demo", "orders:partitions=4", "there", "back", "fenced:partitions=2", "jobs:partitions=2", "left:partitions=2", "right", "rows:partitions=2",
          "accounts:partitions=2", "words", "shouts", "signups", "elected", "awaited", "events", "awaited-store:partitions=3", "emitted", "unpublished",
          "trimmed:partitions=2", *(f"{name}:partitions=3" for name in ("crowded", "echoes", "slow", "failing", "careless", "called", "large")))
  with tap.running_cluster(logs=logs, security="required") as nodes, CLEANUP:
    for name in ("QUORATE_CREDENTIALS", "QUORATE_CONTEXT", "QUORATE_API"):
      os.environ.pop(name, None)
    os.environ.update(QUORATE_TEST_ENDPOINTS=nodes.endpoints(), QUORATE_TEST_CLUSTER=nodes.name, QUORATE_TEST_KEY_FILE=nodes.key_file,
                      QUORATE_TEST_PIDS=" ".join(str(process.pid) for process in nodes.processes.values()), XDG_CONFIG_HOME=nodes.directory,
                      QUORATE_TEST_CONFIG=nodes.config)
    yield nodes


PYTHON_TESTS = [
  python_matches_the_headers, the_library_matches_python, python_manual,
  *own_tests("Python", re.findall(r"def (test_\w+)", read(PYTHON, "tests/test_quorate.py") + read(PYTHON, "tests/test_aio.py")), python_report,
             r"^NAME .* ok$")]

if __name__ == "__main__":
  go_compiling()
  tap.run([
    *PYTHON_TESTS, pip_installs,
    *own_tests("Go", re.findall(r"func (Test(?!Echo|Growth)\w+)", read(GO, "tests/quorate_test.go") + read(GO, "tests/machine_test.go")), go_report,
               r"^--- PASS: NAME "),
    go_matches_the_headers, go_manual, go_example, go_keyed_store, transactions_manual, both_halves_end_alike, a_sweep_finishes_the_database,
    a_sweep_never_guesses, python_connections, go_connections, kills, growth, echo_under_failover], make)
