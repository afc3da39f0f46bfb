#!/usr/bin/env python3
"""`quorate dev`, as a user without privileges runs it. A network namespace gives the test the default ports."""

import contextlib
import fcntl
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

import filters
import tap
from cluster import mortal, scratch, wait_for
from tap import check, equal

NOBODY = 65534
PROGRAMS = ("control/quorate", "control/quorate-controld", "control/quorate-kafka", "dataplane/quorated", "dataplane/client/append_and_read",
            "dataplane/client/libquorate.so.0")
KCAT = ('kcat -b "$QUORATE_DEV_KAFKA" -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN -X "sasl.username=$QUORATE_DEV_USER" '
        '-X "sasl.password=$QUORATE_DEV_PASSWORD"')


class User:
  """Has a home directory with a space in its name, and the programs in it."""

  def __init__(self, directory):
    self.home = Path(directory, "my home")
    self.home.mkdir()
    for program in PROGRAMS:
      shutil.copy(Path(tap.BUILD, program), self.home)
    os.chown(self.home, NOBODY, NOBODY)
    os.chmod(directory, 0o755)

  def start(self, *words, outer=(), **options):
    environment = {"HOME": str(self.home), "TMPDIR": str(self.home), "PATH": f"{self.home}:/usr/bin:/bin"}
    return subprocess.Popen([*outer, "setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", *mortal(words)], env=environment, cwd=self.home,
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, **options)

  def run(self, *words, status=0, **options):
    with self.start(*words, **options) as process:
      try:
        printed, said = process.communicate(timeout=120)
      finally:
        process.kill()
    equal(process.returncode, status, f"the status of {words}, which said {said!r}")
    return printed if status == 0 else said

  def shell(self, script, **options):
    return self.run("sh", "-ec", script, **options)

  @contextlib.contextmanager
  def dev(self, *words):
    """A cluster that is ready, with its `facts`. Unless it has ended, Ctrl-C then stops it."""
    began = time.monotonic()
    with self.start("quorate", "dev", "-o", "json", *words, start_new_session=True) as process:
      try:
        line = process.stdout.readline()
        check(line, f"quorate dev said: {line or process.stderr.read()}")
        tap.diag(f"ready after {time.monotonic() - began:.2f} s")
        process.facts = json.loads(line)
        process.servers = Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split()
        yield process
        if process.poll() is None:
          os.killpg(process.pid, signal.SIGINT)
          equal((process.wait(60), process.stderr.read()), (0, ""), "the end after Ctrl-C")
        wait_for(lambda: not any(map(runs, process.servers)), 60, "the end of the servers")
      finally:
        process.kill()


def runs(pid):
  with contextlib.suppress(FileNotFoundError, ProcessLookupError):
    return Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
  return False


def first_run(user):
  """Other commands and the library find the cluster, which is secured and has its page at the usual port"""
  with user.dev() as dev:
    equal([dev.facts[key] for key in ("cluster", "page", "kafka")], ["dev", "http://127.0.0.1:7180/", "127.0.0.1:9092"], "the facts")
    equal(user.shell("echo hello | quorate append events >/dev/null; quorate read events"), "hello\n", "the log")
    check(json.load(urllib.request.urlopen(dev.facts["page"] + "v1/login", timeout=60))["secured"], "the cluster is open")
    user.shell("quorate log create orders")
    check(user.run("append_and_read", dev.facts["endpoints"], "dev", "orders", "3").startswith("3 appended, 3 read back"), "the library's example fails")
    check("already runs" in user.run("quorate", "dev", "--fresh", status=1), "a second start does not name the cause")
  check("my home" not in user.shell("quorate config check 2>&1 || true"), "commands still choose the stopped cluster")


def data_stays(user):
  """Records and the password outlive SIGKILL and a change of ports, but not --fresh"""
  with user.dev() as first:
    first.kill()
    first.wait(60)
  with socket.create_server(("127.0.0.1", 9092)), user.dev() as second:
    equal((second.facts["kafka"], second.facts["password"]), ("127.0.0.1:7292", first.facts["password"]), "the port and the password")
    equal(user.shell("quorate read events; quorate read orders --count 1"), "hello\nrecord 0\n", "the logs")
  equal(user.run("quorate", "dev", "--fresh", "--", "quorate", "read", "events"), "", "the log of a fresh cluster")


def after_a_kill(user):
  """Paused servers end with the command. A start waits for those of a killed run, which still have the ports and the files"""
  with user.dev() as first:
    os.kill(int(first.servers[0]), signal.SIGSTOP)
    output = os.open(Path(first.facts["config"]).with_name("output"), os.O_RDONLY)
    first.kill()
    first.wait(60)
  fcntl.flock(output, fcntl.LOCK_EX)  # as a server does that is slow to end
  with user.start("quorate", "dev", "--", "printenv", "QUORATE_DEV_PAGE") as second:
    said = second.stderr.readline()
    os.close(output)
    equal((second.communicate(timeout=120)[0], "waiting" in said), (first.facts["page"] + "\n", True), f"the start that said {said!r}")
  with user.dev() as third:
    os.kill(int(third.servers[0]), signal.SIGSTOP)


def around_a_command(user):
  """A temporary cluster serves a command beside another one, returns its status, and leaves nothing"""
  script = f"echo paid | {KCAT} -P -t new; quorate read new >&2; exit 7"
  with user.dev("--temporary"):
    equal(user.run("quorate", "dev", "--temporary", "--", "sh", "-ec", script, status=7).splitlines()[-1], "paid", "what Kafka's client wrote")
  equal([*user.home.glob("quorate-dev-*"), *Path(f"/tmp/quorate-{NOBODY}").glob("dev-*")], [], "the remains")


def a_changed_password(user):
  """A start restores the printed password if it was changed, and otherwise leaves the user's tokens valid"""
  user.run("quorate", "dev", "--", "sh", "-ec", "quorate token create user:dev >token; echo forgotten >other.password")
  user.run("quorate", "dev", "--", "sh", "-ec", """curl -fsS -H "Authorization: Bearer $(cat token)" "$QUORATE_DEV_PAGE"v1/logs
                                                   quorate user alter dev --password-file other.password""")
  user.run("quorate", "dev", "--", "sh", "-ec", f"{KCAT} -L")


def the_hint(user):
  """The hint names the variables that would send commands to another cluster, and the folder of a program outside PATH"""
  with user.start("env", "QUORATE_CONTEXT=prod", "QUORATE_API=127.0.0.1:1", "./quorate", "dev") as dev:
    try:
      hint = next((line for line in dev.stdout if "another terminal" in line), None)
    finally:
      dev.terminate()
  equal(hint, f"In another terminal, add {user.home.resolve()} to PATH, unset QUORATE_API QUORATE_CONTEXT, and run:\n", "the hint")
  user.shell("echo hello | PATH=/usr/bin ./quorate dev -- quorate append events")


def ctrl_c_in_a_command(user):
  """After Ctrl-C, the command can still use the cluster while it cleans up; SIGTERM is passed on"""
  # Bash runs a trap between two commands, but may miss a signal that comes just before it blocks.
  script = "trap 'echo bye | quorate append events && exit 5' INT; trap 'exit 6' TERM; echo ready; for n in {1..1200}; do sleep 0.05; done"
  for send, number, status in ((os.killpg, signal.SIGINT, 5), (os.kill, signal.SIGTERM, 6)):
    with user.start("quorate", "dev", "--", "bash", "-c", script, start_new_session=True) as dev:
      try:
        equal(dev.stdout.readline(), "ready\n", "the command's first line")
        send(dev.pid, number)
        equal(dev.wait(60), status, f"the status after {number.name}")
      finally:
        dev.kill()


def an_early_stop(user):
  """Ctrl-C stops a cluster that is just starting its first server"""
  one_core = ["taskset", "--cpu-list", str(max(os.sched_getaffinity(0))), "chrt", "--batch", "0"]  # a new child then waits for its parent
  for _ in range(5):
    with user.start(*one_core, "quorate", "dev", "--temporary") as dev:
      try:
        status, deadline = Path(f"/proc/{dev.pid}/status"), time.monotonic() + 60
        while not int(status.read_text().partition("SigCgt:")[2].split()[0], 16) >> (signal.SIGTERM - 1) & 1:
          check(time.monotonic() < deadline, "quorate dev does not catch signals")
        dev.send_signal(signal.SIGINT)
        dev.wait(20)
      finally:
        dev.kill()


def orphans(user):
  """As the first process of a container, it reaps orphans"""
  script = "orphan=$(sh -c 'tail -s 0.05 --pid $$ -f /dev/null >/dev/null & echo $!'); timeout 10 tail -s 0.05 --pid $orphan -f /dev/null"
  user.run("quorate", "dev", "--", "sh", "-ec", script, outer=["unshare", "--pid", "--mount-proc", "--kill-child"])


def without_io_uring(user):
  """Under Docker's seccomp profile the cluster serves, and the doctor says how"""
  script = "echo threads | quorate append events; quorate read events; quorate doctor || true"
  printed = user.run("quorate", "dev", "--temporary", "--", "sh", "-ec", script, outer=filters.DOCKER)
  check("threads" in printed.splitlines() and "io_uring is not available" in printed, printed)


def a_server_dies(user):
  """If a server ends, the cluster stops and says which"""
  with user.dev() as dev:
    os.kill(int(dev.servers[-1]), signal.SIGKILL)
    equal(dev.wait(60), 1, "the status")
    said = dev.stderr.read()
    check("quorate-kafka has ended with SIGKILL" in said, "the message does not name the server and the signal")
    check("memory limit" in said.splitlines()[-1], "the last line does not name the likely cause")


def refusals(user):
  """A directory with other files stays untouched, and taken ports are named"""
  user.shell("mkdir -p other/1; echo mine >other/1/file; mkdir -m 500 closed")
  check("has other files" in user.run("quorate", "dev", "--data", "other", "--fresh", status=1), "no cause for the directory")
  equal(user.shell("find other -type f"), "other/1/file\n", "the directory's files")
  check("choose another place" in user.run("quorate", "dev", "--data", "a ;b", status=1), "no cause for the name")
  said = user.run("quorate", "dev", "--data", "closed/quorate/dev", status=1)
  check(f"user {NOBODY} cannot create closed/quorate/dev: Permission denied" in said, said)
  with socket.create_server(("127.0.0.1", 8080)):
    check("ports are in use" in user.run("quorate", "dev", "--port", "8000", status=1), "no cause for the ports")


@contextlib.contextmanager
def unprivileged():
  if "QUORATE_TEST_ISOLATED" not in os.environ:
    raise tap.Skip("needs root and namespaces")
  subprocess.run("ip link set lo up && install -d -o 65534 -m 700 /tmp/quorate-65534 && mount -t tmpfs none /tmp/quorate-65534 -o uid=65534,mode=700",
                 shell=True, check=True)
  with tempfile.TemporaryDirectory(prefix="quorate-", dir=scratch()) as directory:
    yield User(directory)


if __name__ == "__main__":
  ISOLATE = ["unshare", "--net", "--mount", "env", "QUORATE_TEST_ISOLATED=1"]
  if "QUORATE_TEST_ISOLATED" not in os.environ and os.geteuid() == 0 and subprocess.run([*ISOLATE, "true"], check=False).returncode == 0:
    os.execvp(ISOLATE[0], [*ISOLATE, sys.executable, *sys.argv])
  tap.run([first_run, data_stays, after_a_kill, around_a_command, a_changed_password, the_hint, ctrl_c_in_a_command, an_early_stop, orphans,
           without_io_uring, a_server_dies, refusals], unprivileged)
