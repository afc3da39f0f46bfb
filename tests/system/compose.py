#!/usr/bin/python3
"""Plays the Compose file as an engine would: namespaces on a bridge, Docker's filter, and forwarded ports.
The names are in a private /etc/hosts, so no DNS query is sent."""

import contextlib
import json
import os
import select
import signal
import socket
import subprocess
import threading
from pathlib import Path

import yaml

import dev
import filters
import tap
from cluster import mortal, wait_for, wait_for_data
from tap import check, equal

COMPOSE = yaml.safe_load(Path(tap.SOURCE, "scripts/container/compose.yaml").read_text())
PLAYED = {"build", "user", "cap_drop", "security_opt", "read_only", "tmpfs", "restart", "stop_grace_period", "healthcheck", "command", "volumes", "ports"}
NODES = (1, 2, 3)
PATIENCE_S = 120
INSIDE = "quorate --cluster dev --endpoints quorate1:7100,quorate2:7100,quorate3:7100"


def shell(script):
  subprocess.run(["sh", "-ec", script], check=True)


def children(pid):
  return [int(word) for word in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


@contextlib.contextmanager
def published_udp(port, inner_port, address):
  stopped, ways = threading.Event(), {}

  def relay():
    while not stopped.is_set():
      for ready in select.select([listener, *ways.values()], [], [], 0.2)[0]:
        data, sender = ready.recvfrom(65536)
        if ready is not listener:
          listener.sendto(data, next(client for client, way in ways.items() if way is ready))
          continue
        if sender not in ways:
          ways[sender] = socket.socket(type=socket.SOCK_DGRAM)
        ways[sender].sendto(data, (address, inner_port))

  with socket.socket(type=socket.SOCK_DGRAM) as listener:
    listener.bind(("127.0.0.1", port))
    thread = threading.Thread(target=relay)
    thread.start()
    try:
      yield
    finally:
      stopped.set()
      thread.join()


class Container:
  """Has a read-only root and no capabilities. `mounts` are options of bwrap."""

  def __init__(self, engine, name, place, ids, mounts, command, environment=()):
    check(all(ids), "it runs as root")
    self.address, self.output, self.ports = f"172.17.0.{place}", engine.top / f"output{name}", contextlib.ExitStack()
    self.as_user = [*filters.DOCKER, "setpriv", f"--reuid={ids[0]}", f"--regid={ids[1]}", "--clear-groups", "--bounding-set=-all", "--no-new-privs",
                    "--pdeathsig=KILL", "env", "-i", "PATH=/programs:/usr/bin", dev.instruction("ENV"), *environment]
    mounts = ["--dev", "/dev", "--proc", "/proc", *mounts]
    for path in ("/usr", "/lib", "/lib64", "/etc", "/sys", os.path.abspath(filters.__file__)):
      mounts += ["--ro-bind", path, path]
    with self.output.open("w") as output:
      self.process = subprocess.Popen(
        mortal(["nsenter", f"--net=/run/netns/box{place}", "prlimit", "--memlock=65536", "bwrap", *mounts, "--ro-bind", str(engine.user.home), "/programs",
                "--remount-ro", "/", "--chdir", "/", "--unshare-pid", "--unshare-ipc", "--as-pid-1", "--die-with-parent", *self.as_user, *command]),
        stdin=subprocess.DEVNULL, stdout=output, stderr=output)

  def check_running(self):
    check(self.process.poll() is None, f"the container has ended: {self.output.read_text()}")

  def execute(self, *words):
    self.check_running()
    return subprocess.run(["nsenter", "--target", str(children(self.process.pid)[0]), "--net", "--mount", "--pid", "--ipc", "-r", "-w", *self.as_user, *words],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE_S, check=False)

  def shell(self, script):
    done = self.execute("sh", "-ec", script)
    equal(done.returncode, 0, f"the status of {script!r}, which said {done.stderr!r}")
    return done.stdout

  def end(self, number):
    with self.ports:
      if self.process.poll() is None:
        os.kill(children(self.process.pid)[0], number)
      return self.process.wait(PATIENCE_S)


class Service(Container):
  def __init__(self, engine, node, place):
    self.service = service = COMPOSE["services"][f"quorate{node}"]
    equal(set(service), PLAYED, "the keys of the service")
    equal((service["cap_drop"], service["security_opt"], service["read_only"]), (["ALL"], ["no-new-privileges:true"], True), "its rights")
    ids, mounts = [int(word) for word in service["user"].split(":")], []
    for path in service["tmpfs"]:
      mounts += ["--perms", "1777", "--tmpfs", path]
    for name, path in (volume.split(":") for volume in service["volumes"]):
      check(name in COMPOSE["volumes"], f"the volume {name} is not declared")
      (engine.top / name).mkdir(0o700, exist_ok=True)
      os.chown(engine.top / name, *ids)
      mounts += ["--bind", str(engine.top / name), path]
    super().__init__(engine, node, place, ids, mounts, [*json.loads(dev.instruction("ENTRYPOINT")), *service["command"]])
    for host, outer, inner in (port.split(":") for port in service["ports"]):
      equal(host, "127.0.0.1", "where a port is published")
      self.ports.enter_context((published_udp if inner.endswith("/udp") else dev.published)(int(outer), int(inner.removesuffix("/udp")), self.address))

  def is_healthy(self):
    self.check_running()
    return "is ready" in self.output.read_text() and self.execute(*self.service["healthcheck"]["test"][1:]).returncode == 0


class Engine:
  """A place is the last byte of an address. A name resolves only while its container runs."""

  kind, host, patterns = Service, "quorate{}", ("172.17.0.{}",)

  def __init__(self, user, stack):
    self.user, self.stack, self.top = user, stack, user.home.parent
    self.containers, self.places, self.records = {}, {}, []
    shell(dev.network(range(2, 8)))
    for name, text in (("hosts", ""), ("nsswitch.conf", "hosts: files\n")):
      (self.top / name).write_text(text)
      subprocess.run(["mount", "--bind", self.top / name, f"/etc/{name}"], check=True)

  def addresses(self, place):
    return [pattern.format(place) for pattern in self.patterns]

  def name(self, places):
    self.places.update(places)
    with open(self.top / "hosts", "r+", encoding="ascii") as file:  # never empty in between
      file.write("".join(f"{address} {self.host.format(node)}\n" for node, place in self.places.items() if place
                         for address in self.addresses(place)).ljust(600, "\n"))

  def start(self, places):
    self.name(places)
    for node, place in places.items():
      self.containers[node] = self.kind(self, node, place)

  def kill(self, *nodes):
    for node in nodes:
      self.containers.pop(node).end(signal.SIGKILL)
      self.name({node: None})

  def servers_said(self, node):
    path = self.top / f"data{node}/quorate/dev/output"
    return path.read_text() if path.exists() else ""

  def wait_healthy(self):
    for node, container in self.containers.items():
      wait_for(container.is_healthy, PATIENCE_S, f"container {node} is healthy")

  def kcat(self, broker):
    password = (self.top / "secrets/password").read_text().strip()
    return f"kcat -b {broker} -X security.protocol=SASL_SSL -X ssl.ca.location=ca.pem -X sasl.mechanism=PLAIN -X sasl.username=dev -X sasl.password={password}"

  def keep_running(self, script):
    process = self.stack.enter_context(self.user.start("sh", "-c", f"exec env QUORATE_CREDENTIALS=app.credentials {script}", outer=dev.NEIGHBOUR))
    self.stack.callback(process.kill)

  def start_clients(self, quorate, broker):
    self.keep_running(f"{quorate} read events --follow --timeout {PATIENCE_S}s >by-library")
    self.keep_running(f"{self.kcat(broker)} -C -E -u -t events >by-kafka 2>kcat.errors")
    self.user.shell("mkfifo feed")
    self.feed = os.open(self.user.home / "feed", os.O_RDWR)
    self.keep_running(f"{quorate} append events --timeout {PATIENCE_S}s <feed")

  def save_authority(self, container):
    (self.user.home / "ca.pem").write_text(container.shell("quorate cluster ca"))

  def save_credentials(self, container):
    text = container.shell("quorate client create app --role admin --write /tmp/app >&2; cat /tmp/app")
    self.user.shell("install -m 600 /dev/null app.credentials")
    (self.user.home / "app.credentials").write_text(text)

  def pass_record(self, record):
    """The long-lived writer appends a record, and both long-lived readers then have all records, once."""
    self.records.append(record)
    os.write(self.feed, f"{record}\n".encode())
    for path in (self.user.home / "by-library", self.user.home / "by-kafka"):
      wait_for_data(lambda: path.exists() and record in path.read_text().split(), PATIENCE_S, f"{path.name} has '{record}'")
      equal(path.read_text().split(), self.records, path.name)

  def wait_agreed(self):
    """Each daemon sees all running nodes at their present addresses, and each gateway lists their gateways."""
    wanted = {node: f"{container.address}:7100" for node, container in self.containers.items()}

    def seen_by(node):
      answer = self.user.shell(f'curl -s --cacert ca.pem -H "Authorization: Bearer {self.token}" https://127.0.0.1:7{node}80/v1/status')
      return {one["node"]: one["address"] for one in json.loads(answer).get("nodes", ()) if one["state"] == "up"}

    def brokers(address, **options):
      return {broker["name"] for broker in json.loads(self.user.shell(f"{self.kcat(address)} -L -J || echo {{}}", **options)).get("brokers", ())}

    for node in wanted:
      wait_for(lambda: seen_by(node) == wanted, PATIENCE_S, f"daemon {node} sees {wanted}")
      wait_for(lambda: brokers(f"127.0.0.1:{9091 + node}") == {f"127.0.0.1:{9091 + n}" for n in wanted}, PATIENCE_S, f"gateway {node} lists the ports")
      wait_for(lambda: brokers(f"quorate{node}:9092", outer=dev.NEIGHBOUR) == {f"quorate{n}:9092" for n in wanted}, PATIENCE_S, f"gateway {node} lists names")


def first_start(engine):
  """Node 1 starts while its peers' names do not resolve, and the cluster forms when they come"""
  engine.start({1: 4})
  wait_for(lambda: "quorate-kafka: node 1 ready" in engine.servers_said(1) or engine.containers[1].is_healthy(), PATIENCE_S, "node 1 runs")
  check("no capabilities, system calls filtered" in engine.servers_said(1), engine.servers_said(1))
  engine.start({2: 5, 3: 6})
  engine.wait_healthy()
  engine.token = engine.containers[2].shell("quorate token create user:dev").strip()
  engine.save_authority(engine.containers[2])
  engine.wait_agreed()


def clients(engine):
  """Kafka's clients, HTTP and the library work from the host and from another container, but only with credentials"""
  user = engine.user
  engine.containers[3].shell("quorate log create both --partitions 3; quorate log create native")
  engine.save_credentials(engine.containers[3])
  engine.start_clients(INSIDE, "quorate1:9092")
  engine.pass_record("first")
  sides = (("127.0.0.1", ()), ("quorate1", dev.NEIGHBOUR))
  for host, outer in sides:
    user.shell(f"for p in 0 1 2; do echo {host} | {engine.kcat(host)} -P -t both -p $p; done", outer=outer)
  for host, outer in sides:
    read = user.shell(f"{engine.kcat(host)} -X auto.offset.reset=earliest -c 6 -G at-{host} both", outer=outer)
    equal(sorted(read.split()), ["127.0.0.1"] * 3 + ["quorate1"] * 3, f"the records at {host}")
    said = user.shell(f"QUORATE_CREDENTIALS=app.credentials append_and_read {host}:7100 dev native 2", outer=outer)
    check(said.startswith("2 appended, 2 read back"), said)
    user.shell(f"append_and_read {host}:7100 dev native 2", outer=outer, status=1)
    user.shell(f"kcat -b {host} -L -m 1", outer=outer, status=1)
    equal(user.shell(f"curl -s -o /dev/null -w '%{{http_code}}' http://{host}:7180/v1/logs", outer=outer), "401", "the status without a token")


def a_new_address(engine):
  """A node returns with a new address while there is no quorum, and restores the quorum"""
  engine.kill(2, 3)
  engine.start({2: 7})
  engine.wait_healthy()
  engine.pass_record("moved")
  engine.wait_agreed()


def swapped_addresses(engine):
  """All nodes return, each at another one's last address"""
  engine.kill(1, 2)
  engine.start({1: 7, 2: 6, 3: 4})
  engine.wait_healthy()
  engine.pass_record("swapped")
  engine.wait_agreed()
  wait_for(lambda: engine.containers[1].execute("quorate", "status").returncode == 0, PATIENCE_S, "the cluster is healthy")


def stop(engine):
  """SIGTERM stops the containers in order"""
  for node in NODES:
    equal(engine.containers.pop(node).end(signal.SIGTERM), 0, f"the status of container {node}")


@contextlib.contextmanager
def make(kind=Engine):
  with dev.unprivileged() as user, contextlib.ExitStack() as stack:
    engine = kind(user, stack)
    try:
      yield engine
    finally:
      engine.kill(*engine.containers)
      for node in NODES:
        tap.diag(engine.servers_said(node).partition("calls filtered")[2])


if __name__ == "__main__":
  dev.isolate()
  tap.run([first_start, clients, a_new_address, swapped_addresses, stop], make)
