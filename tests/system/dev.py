#!/usr/bin/env python3
"""`quorate dev`, as a user without privileges runs it. A network namespace gives the test the default ports."""

import contextlib
import fcntl
import json
import os
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from pathlib import Path

import filters
import tap
from cluster import mortal, scratch, wait_for
from tap import check, equal

NOBODY = 65534
PROGRAMS = ("control/quorate", "control/quorate-controld", "control/quorate-kafka", "dataplane/quorated", "dataplane/client/append_and_read",
            "dataplane/client/keyed", "dataplane/client/greeter", "dataplane/client/libquorate.so.0")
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
    check(user.run("append_and_read").startswith("1000 appended, 1000 read back"), "the example does not find the cluster")
    with user.start("greeter") as greeter:
      try:
        wait_for(lambda: "Hello from port" in user.shell("quorate service call greeter || true"), 60, "the greeter's answer")
      finally:
        greeter.terminate()
    check("ada paid" in user.run("quorate", "dev", "--temporary", "--", "keyed"), "the example does not find a temporary cluster")
    check("ada" not in user.shell("quorate read events"), "the example has used the wrong cluster")
    check("already runs" in user.run("quorate", "dev", "--fresh", status=1), "a second start does not name the cause")
  check("my home" not in user.shell("quorate config check 2>&1 || true"), "commands still choose the stopped cluster")


def data_stays(user):
  """Records and the password outlive SIGKILL and a change of ports, but not --fresh"""
  with user.dev() as first:
    first.kill()
    first.wait(60)
  with socket.create_server(("127.0.0.1", 9092)), user.dev() as second:
    equal((second.facts["kafka"], second.facts["password"]), ("127.0.0.1:7292", first.facts["password"]), "the port and the password")
    equal(user.shell("quorate read events --count 1; quorate read orders --count 1"), "hello\nrecord 0\n", "the logs")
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


def network(places):
  return f"""
  mkdir -p /run/netns; mount -t tmpfs none /run/netns
  ip link add name engine up type bridge; ip address add 172.17.0.1/16 dev engine
  for n in {' '.join(map(str, places))}; do
    ip netns add box$n; ip link add name to$n up master engine type veth peer name eth0 netns box$n
    ip -n box$n address add 172.17.0.$n/16 dev eth0; ip -n box$n link set eth0 up; ip -n box$n link set lo up; ip -n box$n route add default via 172.17.0.1
  done"""


BROKER, NEIGHBOUR = ["nsenter", "--net=/run/netns/box2"], ["nsenter", "--net=/run/netns/box3"]


@contextlib.contextmanager
def published(port, inner_port, address="172.17.0.2"):
  """Forwards a port of the loopback interface into the container, as Docker's proxy does."""
  def relay(client):
    with contextlib.suppress(OSError), client, socket.create_connection((address, inner_port), 60) as server:
      while (ready := select.select([client, server], [], [], 120)[0]) and (data := ready[0].recv(65536)):
        (server if ready[0] is client else client).sendall(data)

  def accept():
    with contextlib.suppress(OSError):
      for _ in range(1000):
        threading.Thread(target=relay, args=listener.accept()[:1], daemon=True).start()

  with socket.create_server(("127.0.0.1", port)) as listener:
    threading.Thread(target=accept, daemon=True).start()
    try:
      yield
    finally:
      listener.shutdown(socket.SHUT_RDWR)


def instruction(name):
  return Path(tap.SOURCE, "scripts/container/Containerfile").read_text().partition(f"\n{name} ")[2].splitlines()[0]


@contextlib.contextmanager
def container(user, *words):
  """Runs the image's command as the first process of its namespaces, on a bridge and under Docker's filter. Gives the printed facts."""
  if "engine" not in dict(socket.if_nameindex()).values():
    subprocess.run(["sh", "-ec", network((2, 3))], check=True)
  entry_point = json.loads(instruction("ENTRYPOINT"))
  outer = [*BROKER, "unshare", "--pid", "--ipc", "--mount-proc", "--kill-child", "prlimit", "--memlock=65536", "--nofile=1024:", *filters.DOCKER]
  with user.start(*entry_point, "-o", "json", *words, outer=mortal(outer)) as process:
    try:
      line = process.stdout.readline()
      check(line, f"the container said: {line or process.stderr.read()}")
      yield json.loads(line)
      os.kill(int(Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text()), signal.SIGTERM)
      equal((process.wait(60), process.stderr.read()), (0, ""), "the end after SIGTERM")
    finally:
      process.kill()


def exchange(user, outside, login=""):
  """The host and a second container each write a record, and read both in a group."""
  sides = ((outside, ()), ("172.17.0.2:9092", NEIGHBOUR))
  for n, (address, outer) in enumerate(sides):
    listed = user.shell(f"kcat -b {address} {login} -L; echo {n} | kcat -b {address} {login} -P -t both", outer=outer)
    check(f"broker 1 at {address}" in listed, listed)
  for n, (address, outer) in enumerate(sides):
    equal(user.shell(f"kcat -b {address} {login} -X auto.offset.reset=earliest -c 2 -G side{n} both", outer=outer), "0\n1\n", f"the records at {address}")


def in_a_container(user):
  """The image's command takes over an earlier cluster, and serves published ports and a second container, but only with credentials"""
  user.shell("echo earlier | quorate dev --fresh -- quorate append events")
  with container(user) as facts, published(9092, 9092), published(7180, 7180):
    login = f"-X sasl.mechanism=PLAIN -X sasl.username=dev -X sasl.password={facts['password']}"
    user.shell("quorate cluster ca >ca.pem", outer=BROKER)
    exchange(user, facts["kafka"], f"-X security.protocol=SASL_SSL -X ssl.ca.location=ca.pem {login}")
    user.shell(f"kcat -b 172.17.0.2:9092 -L -m 2 -X security.protocol=SASL_PLAINTEXT {login}", outer=NEIGHBOUR, status=1)
    equal(user.shell("quorate read events", outer=BROKER), "earlier\n", "the log")
    user.shell("quorate token create user:dev >token; quorate client create app --role admin --write app.credentials; "
               f"QUORATE_CREDENTIALS=app.credentials append_and_read {facts['endpoints']} dev events 1", outer=BROKER)
    for host, outer in (("127.0.0.1", ()), ("172.17.0.2", NEIGHBOUR)):
      curl = f"curl -s -o /dev/null -w '%{{http_code}} ' --cacert ca.pem https://{host}:7180"
      statuses = user.shell(f'{curl}/; {curl}/v1/logs; {curl}/v1/logs/both -X DELETE; {curl}/v1/logs -H "Authorization: Bearer $(cat token)"', outer=outer)
      equal(statuses, "200 401 401 200 ", f"the statuses at {host}")
      equal(user.shell(f'{curl.replace("https:", "http:")}/v1/logs -H "Authorization: Bearer $(cat token)"', outer=outer), "403 ", "a token without TLS")
      user.shell(f"kcat -b {host}:9092 -L -m 2", outer=outer, status=1)
  check("is secured" in user.run("quorate", "dev", "--open", "--", "true", status=1), "no cause for refusing --open")


def an_open_container(user):
  """With --open, clients need no settings; with --advertise, the published port may be another one"""
  with container(user, "--data", "open", "--open", "--advertise", "localhost:19092") as facts, published(19092, 9092):
    equal((facts["kafka"], facts.get("password")), ("localhost:19092", None), "the facts")
    exchange(user, facts["kafka"])
  check("is open" in user.run("quorate", "dev", "--data", "open", "--", "true", status=1), "no cause for refusing a start without --open")
  equal(user.run("quorate", "dev", "--data", "open", "--open", "--", "quorate", "read", "both"), "0\n1\n", "the log after a restart")


def the_hosts_network(user):
  """In the network that has the engine's bridge, the image's command listens only on loopback"""
  entry_point = json.loads(instruction("ENTRYPOINT"))
  listening = user.run(*entry_point, "--", "ss", "-Hltun", "sport < 32768")
  equal({line.split()[4].rpartition(":")[0] for line in listening.splitlines()}, {"127.0.0.1"}, "addresses that listen")
  check("own network" in user.run(*entry_point, "--node=1", "--hosts=quorate", "--secrets=/secrets", status=1), "no cause for refusing --node")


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


def isolate():
  outer = ["unshare", "--net", "--mount", "env", "QUORATE_TEST_ISOLATED=1"]
  if "QUORATE_TEST_ISOLATED" not in os.environ and os.geteuid() == 0 and subprocess.run([*outer, "true"], check=False).returncode == 0:
    os.execvp(outer[0], [*outer, sys.executable, *sys.argv])


if __name__ == "__main__":
  isolate()
  tap.run([first_run, data_stays, after_a_kill, around_a_command, a_changed_password, the_hint, ctrl_c_in_a_command, an_early_stop, orphans,
           without_io_uring, in_a_container, an_open_container, the_hosts_network, a_server_dies, refusals], unprivileged)
