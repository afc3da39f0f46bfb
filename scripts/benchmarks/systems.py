"""The systems of `scripts/bench peers`: what each needs, how it starts, and how it takes a load.

`start(place, loads)` starts the servers and returns a function that measures one load.
Systems with the same `start` share their servers. Every process and port belongs to the Place, which
ends them and removes its directory.
"""
import base64
import concurrent.futures
import contextlib
import glob
import itertools
import json
import math
import os
import select
import shutil
import subprocess
import tempfile
import time
import xml.etree.ElementTree as xml
import zipfile
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from cluster import Cluster, Ports, Problem, mortal, wait_for

from . import ROOT
from .host import Process, listens, output

HARNESSES = os.path.join(ROOT, "tests/bench/peers")
GOPATH = "/usr/share/gocode"
NATS_SERVER = "github.com/nats-io/nats-server/v2"
AERON_VERSION = "1.51.0"
AERON_JAR = f"aeron-all-{AERON_VERSION}.jar"
TRANSACTORS = "tests/system/transactions-bench"
PATIENCE_S = 120
OPEN_LANES = 256  # records that a peer can have in flight in an open loop

Figures = dict[str, Any]


class TooShort(Problem):
  """No batch was sent, or none acknowledged, in the measured time."""


class Load(NamedTuple):
  size: int
  inflight: int
  warmup_s: float
  seconds: float
  batch_max: int  # records that a peer's client sends together
  partitions: int = 1
  rate: int = 0  # of an open loop, which ignores `inflight`
  follow: bool = False  # the latency ends at a consumer
  flags: tuple[str, ...] = ()  # for a peer's harness
  transactions: bool = False  # a record goes to two logs in a transaction of its own, and counts once

  def split(self) -> tuple[int, int]:
    """(batches in flight, records of each)"""
    if self.transactions:
      return self.inflight, 1
    if self.rate:
      return OPEN_LANES, 1
    records = min(self.inflight // self.partitions, self.batch_max)
    return self.inflight // records, records


Measure = Callable[[Load], Figures]


class Place(contextlib.ExitStack):
  """A new directory, with the servers that use it."""

  def __init__(self, build: str, parent: str, jvm_warmup_s: float = 0, aeron_settings: Sequence[str] = (), log_state: str = "new") -> None:
    super().__init__()
    self.build = build
    self.jvm_warmup_s = jvm_warmup_s
    self.aeron_settings = aeron_settings
    self.log_state = log_state
    self.servers: list[Process] = []
    self.directory = self.enter_context(tempfile.TemporaryDirectory(prefix="quorate-peers-", dir=parent))

  def addresses(self) -> list[str]:
    ports = self.enter_context(contextlib.closing(Ports(3)))
    return [f"127.0.0.1:{ports.tcp + 16 * replica}" for replica in range(3)]

  def data(self, replica: int) -> str:
    path = os.path.join(self.directory, str(replica))
    os.makedirs(path, mode=0o700, exist_ok=True)
    return path

  def harness(self, name: str) -> str:
    return os.path.join(self.build, "peers", name)

  def configure(self, replica: int, text: str) -> str:
    """Write a server's configuration file; its path."""
    path = f"{self.data(replica)}.conf"
    with open(path, "w", encoding="utf-8") as out:
      out.write(text)
    return path

  def serve(self, replica: int, command: list[Any], piped: bool = False) -> Process:
    with open(f"{self.data(replica)}.out", "wb") as out:
      server = subprocess.Popen(mortal([str(word) for word in command]), stdin=subprocess.PIPE if piped else subprocess.DEVNULL,
                                stdout=subprocess.PIPE if piped else out, stderr=out, start_new_session=True)
    self.enter_context(server)
    self.callback(server.kill)
    self.servers.append(server)
    return server

  def wait_until(self, condition: Callable[[], bool], what: str) -> None:
    def ready() -> bool:
      if any(server.poll() is not None for server in self.servers):
        raise Problem("a server has ended")
      return condition()

    wait_for(ready, PATIENCE_S, what)

  def wait_until_listening(self, addresses: list[str]) -> None:
    self.wait_until(lambda: all(map(listens, addresses)), "the servers listen")

  def signal(self, number: int) -> None:
    for server in self.servers:
      server.send_signal(number)

  def last_words(self) -> str:
    """What the servers printed last."""
    lines = []
    for path in sorted(glob.glob(os.path.join(glob.escape(self.directory), "*.out"))):
      with open(path, encoding="utf-8", errors="replace") as text:
        lines += [f"\n{os.path.basename(path)}: {line.rstrip()}" for line in text.readlines()[-3:]]
    return "".join(lines)


def figures(lines: str, load: Load, records: int) -> Figures:
  """Of a harness's batches, as `quorate bench` counts: the latency of those that were sent in the
  measured time, the rate of those that were acknowledged in it. A latency ends at the line's last time."""
  begin, end = load.warmup_s * 1e9, (load.warmup_s + load.seconds) * 1e9
  batches = [tuple(map(int, line.split())) for line in lines.splitlines()]
  waits = sorted(times[-1] - times[0] for times in batches if begin <= times[0] < end)
  done = sum(begin <= times[1] < end for times in batches)
  if not waits or not done:
    raise TooShort(f"{load.seconds:g} s are too short for this load: raise --seconds")
  return {"per_s": done * records / load.seconds,
          **{f"p{rank}_us": waits[math.ceil(len(waits) * rank / 100) - 1] / 1e3 for rank in (50, 99)},
          "longest_us": waits[-1] / 1e3, "verified": len(batches) * records, "batch_records": records}


def client(program: str, addresses: list[str], load: Load) -> Figures:
  batches, records = load.split()
  length_s = load.warmup_s + load.seconds
  flags = [*load.flags, f"-rate={load.rate}", f"-follow={load.follow}"]
  if load.partitions > 1:
    flags.append(f"-partitions={load.partitions}")
  if load.transactions:
    flags.append("-transactions")
  lines = output([program, *flags, batches, records, load.size, length_s, *addresses], PATIENCE_S + 3 * length_s)
  return figures(lines, load, records)


# ---- Quorate ----

def quorate_bench(place: Place, load: Load, *where: str) -> Figures:
  loop = ["--rate", load.rate] if load.rate else ["--inflight", load.inflight]
  result = json.loads(output(
    [os.path.join(place.build, "dataplane/quorate-bench"), *where, "--size", load.size, *loop,
     "--groups", load.partitions, *(["--follow"] if load.follow else []),
     "--warmup", load.warmup_s, "--seconds", load.seconds, "-o", "json"],
    PATIENCE_S + 5 * (load.warmup_s + load.seconds)))
  if not result["acked"] or not result["histogram"]:
    raise TooShort("no record was sent, or none acknowledged, in the measured time")
  latency = result["delivery_us" if load.follow else "latency_us"]
  return {"per_s": result["throughput_per_s"], "p50_us": latency["p50"], "p99_us": latency["p99"],
          "verified": result["verified"], "report": result}


def quorate_embedded(place: Place, _loads: list[Load]) -> Measure:
  return lambda load: quorate_bench(place, load, "--embedded", "--dir", place.directory, "--log-state", place.log_state)


def quorate_processes(place: Place, loads: list[Load]) -> Measure:
  logs = [f"p{count}:partitions={count}" for count in sorted({load.partitions for load in loads})]
  if any(load.transactions for load in loads):
    logs += ["orders", "payments"]
  nodes = place.enter_context(Cluster(place.build, place.directory, logs=logs, keep=True))
  nodes.start()

  def measure(load: Load) -> Figures:
    if load.transactions:
      length_s = load.warmup_s + load.seconds
      return figures(output([os.path.join(place.build, TRANSACTORS), nodes.endpoints(), nodes.name, load.inflight,
                             load.rate, length_s], PATIENCE_S + 3 * length_s), load, 1)
    return quorate_bench(place, load, "--endpoints", nodes.endpoints(), "--cluster", nodes.name,
                         "--log", f"p{load.partitions}")

  return measure


# ---- the peers ----

def libraft(place: Place, packed: bool) -> Measure:
  def measure(load: Load) -> Figures:
    program = place.harness("libraft")
    batches, records = load.split()
    length_s = load.warmup_s + load.seconds
    with Place(place.build, place.directory) as own:  # a new cluster: its log stays in memory
      addresses = own.addresses()
      leader, *others = ([program, "serve", own.data(replica), load.size, replica + 1, *addresses, batches,
                          records, records if packed else 1, length_s] for replica in range(3))
      followers = [own.serve(replica, command) for replica, command in enumerate(others, 1)]
      result = figures(output(leader, PATIENCE_S + length_s), load, records)
      for follower in followers:
        follower.kill()
        follower.wait()
      # Acknowledged by two of three, so one of the followers has all.
      if not any(int(output([program, "count", own.data(replica), load.size])) == result["verified"]
                 for replica in (1, 2)):
        raise Problem(f"no follower has the {result['verified']} acknowledged records on its disk")
    return result

  return measure


def etcd(place: Place, _loads: list[Load]) -> Measure:
  clients, members = place.addresses(), place.addresses()
  everybody = ",".join(f"m{replica}=http://{address}" for replica, address in enumerate(members))
  for replica in range(3):
    place.serve(replica, [
      "etcd", "--name", f"m{replica}", "--data-dir", place.data(replica), "--initial-cluster", everybody,
      *(f"--{flag}-urls=http://{clients[replica]}" for flag in ("listen-client", "advertise-client")),
      *(f"--{flag}-urls=http://{members[replica]}" for flag in ("listen-peer", "initial-advertise-peer")),
      "--quota-backend-bytes", 8 << 30, "--max-txn-ops", 16384, "--max-request-bytes", 8 << 20,
      "--logger", "zap", "--log-level", "error"])
  place.wait_until_listening(clients)
  return lambda load: client(place.harness("etcd"), clients, load)


def redis(place: Place, _loads: list[Load]) -> Measure:
  addresses = place.addresses()
  for replica, address in enumerate(addresses):
    host, port = address.split(":")
    place.serve(replica, [
      "redis-server", "--bind", host, "--port", port, "--dir", place.data(replica), "--appendonly", "yes",
      "--appendfsync", "always", "--save", "", "--auto-aof-rewrite-percentage", 0,
      "--repl-diskless-sync", "no", "--client-output-buffer-limit", "replica", 0, 0, 0,
      *(["--replicaof", *addresses[0].split(":")] if replica else [])])
    wait_for(lambda address=address: listens(address), 30, "Redis listens")

  def logs(address: str) -> bool:
    """A replica appends to its file only when it has rewritten it after its first copy."""
    host, port = address.split(":")
    told = output(["redis-cli", "-h", host, "-p", port, "info"]).split()
    return {"master_link_status:up", "aof_enabled:1", "aof_rewrite_in_progress:0",
            "aof_rewrite_scheduled:0"} <= set(told)

  wait_for(lambda: all(map(logs, addresses[1:])), 30, "the replicas of Redis follow")
  return lambda load: client(place.harness("redis"), addresses, load)


KAFKA_SETTINGS = {
  "process.roles": "broker,controller", "controller.listener.names": "CONTROLLER",
  "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
  "min.insync.replicas": 2, "num.replica.fetchers": 2,
  "message.max.bytes": 8 << 20, "replica.fetch.max.bytes": 8 << 20,
  "socket.send.buffer.bytes": -1, "socket.receive.buffer.bytes": -1, "replica.socket.receive.buffer.bytes": -1,
  "replica.fetch.backoff.ms": 50,  # a follower may ask for a new partition before the leader has it
  "log.segment.delete.delay.ms": 100,  # the files of one load are gone before the next
  "transaction.state.log.num.partitions": 3,  # a coordinator on each broker
  "offsets.topic.num.partitions": 3, "group.initial.rebalance.delay.ms": 0,
  "add.partitions.to.txn.retry.backoff.ms": 1,  # by default, a transaction waits 20 ms for its predecessor's markers
  "add.partitions.to.txn.retry.backoff.max.ms": 5000,  # so that the client need not back off and send again
  "broker.session.timeout.ms": 3600_000, "controller.quorum.fetch.timeout.ms": 3600_000}  # longer than a pause
# The collector's settings are those of kafka-server-start.sh.
KAFKA_JVM = ["-Xms1G", "-Xmx1G", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
             "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15"]


def compiler_seconds(servers: list[Process]) -> float:
  """The CPU time that the JIT compilers of these JVMs have used."""
  ticks = 0
  for path in (path for server in servers for path in glob.glob(f"/proc/{server.pid}/task/*/stat")):
    with contextlib.suppress(OSError), open(path, encoding="utf-8") as text:  # the thread may have ended
      name, _, fields = text.read().rpartition(")")
      if "Compiler" in name:
        ticks += sum(map(int, fields.split()[11:13]))
  return ticks / os.sysconf("SC_CLK_TCK")


def warm_up(measure: Measure, loads: list[Load], seconds: float, small: Load) -> None:
  """Run the loads in a cycle. Before each comes the load of small requests."""
  deadline = time.monotonic() + seconds
  smalls = [small._replace(flags=load.flags, transactions=load.transactions) for load in loads]
  for load in itertools.cycle(itertools.chain(*zip(smalls, loads))):
    if time.monotonic() >= deadline:
      return
    with contextlib.suppress(TooShort):
      measure(load._replace(warmup_s=0, seconds=min(load.seconds, 3, seconds)))


def start_brokers(place: Place, class_path: str, addresses: tuple[list[str], list[str]] | None = None, prefixes: Sequence[Sequence[str]] = ((), (), ()),
                  tls: dict[str, str] | None = None) -> list[str]:
  """Start three brokers of Kafka, and return their addresses. `addresses` has those of the brokers and of the controllers, `prefixes` the words
  in front of each command, and `tls` the settings for a listener with TLS."""
  brokers, controllers = addresses or (place.addresses(), place.addresses())
  java = ["java", "-cp", class_path, "-XX:-UsePerfData", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]
  files = [place.configure(replica, "".join(f"{key}={value}\n" for key, value in {
    **KAFKA_SETTINGS, **(tls or {}), "node.id": replica, "log.dirs": place.data(replica),
    "listeners": f"{'SSL' if tls else 'PLAINTEXT'}://{brokers[replica]},CONTROLLER://{controllers[replica]}",
    "controller.quorum.voters": ",".join(f"{voter}@{address}" for voter, address in enumerate(controllers)),
  }.items())) for replica in range(3)]
  cluster_id = base64.urlsafe_b64encode(b"quorate's peers.").decode().rstrip("=")  # any 16 bytes
  with concurrent.futures.ThreadPoolExecutor() as pool:
    list(pool.map(output, ([*java, "-XX:TieredStopAtLevel=1", "kafka.tools.StorageTool", "format",
                            "--cluster-id", cluster_id, "--config", file] for file in files)))
  for replica, file in enumerate(files):
    place.serve(replica, [*prefixes[replica], *java, *KAFKA_JVM, "kafka.Kafka", file])
  place.wait_until_listening(brokers)
  return brokers


def kafka(place: Place, loads: list[Load]) -> Measure:
  brokers = start_brokers(place, os.path.join(place.harness("kafka-jars"), "*"))

  def measure(load: Load) -> Figures:
    began, compiled_s = time.monotonic(), compiler_seconds(place.servers)
    result = client(place.harness("kafka"), brokers, load)
    return {**result, "jit_cpus": (compiler_seconds(place.servers) - compiled_s) / (time.monotonic() - began)}

  warm_up(measure, loads, place.jvm_warmup_s, Load(64, 6, 0, 3, 1, 3, follow=True))  # every broker leads a partition
  return measure


def nats(place: Place, _loads: list[Load]) -> Measure:
  clients, members = place.addresses(), place.addresses()
  for replica in range(3):
    settings = {"server_name": f"n{replica}", "listen": clients[replica],
                "jetstream": {"store_dir": place.data(replica), "sync_interval": "always"},
                "cluster": {"name": "peers", "listen": members[replica],
                            "routes": [f"nats-route://{address}" for address in members]}}
    file = place.configure(replica, json.dumps(settings, indent=1, ensure_ascii=False))
    place.serve(replica, [place.harness("nats-server"), "--config", file])
  place.wait_until_listening(clients)
  return lambda load: client(place.harness("nats"), clients, load)


# The options for the compiler and the collector are those of Aeron's own benchmarks.
AERON_JVM = ["-Xms256M", "-Xmx256M", "-XX:+AlwaysPreTouch", "-XX:+UseParallelGC", "-XX:-UsePerfData", "-XX:+UnlockExperimentalVMOptions",
             "-XX:+TrustFinalNonStaticFields", "-Djava.net.preferIPv4Stack=true",
             "--add-opens=java.base/jdk.internal.misc=ALL-UNNAMED", "--add-opens=java.base/java.util.zip=ALL-UNNAMED"]
AERON_IDLE = "yield"
AERON_AGENTS = ("shared", "sharednetwork", "conductor", "sender", "receiver", "archive", "archive.recorder", "cluster")
AERON_SOCKET_BYTES = 2 << 20
BUSY_SHARE = 0.1  # a busy thread runs, or waits for a CPU, for at least this share of the time

ThreadTimes = dict[str, tuple[float, float]]


def thread_times(servers: list[Process]) -> ThreadTimes:
  """The seconds that each thread has run, and has waited for a CPU."""
  times = {}
  for path in (path for server in servers for path in glob.glob(f"/proc/{server.pid}/task/*/schedstat")):
    with contextlib.suppress(OSError):  # the thread may have ended
      ran_ns, waited_ns, _ = map(int, Path(path).read_bytes().split())
      times[path] = ran_ns / 1e9, waited_ns / 1e9
  return times


def cpu_demand(before: ThreadTimes, after: ThreadTimes, seconds: float) -> Figures:
  """How many threads ran and how many waited for a CPU, on average, and how many were busy."""
  shares = [[(late - early) / seconds for early, late in zip(before.get(thread, (0, 0)), times)] for thread, times in after.items()]
  return {"cpus": sum(ran for ran, _ in shares), "waiting_threads": sum(waited for _, waited in shares),
          "busy_threads": sum(ran + waited >= BUSY_SHARE for ran, waited in shares)}


def aeron_properties(overrides: Sequence[str]) -> dict[str, str]:
  """The last value of a name counts. The name `idle` stands for the idle strategies of all agents."""
  properties = {}
  for line in [*Path(HARNESSES, "aeron.properties").read_text("utf-8").splitlines(), f"idle={AERON_IDLE}", *overrides]:
    name, _, value = line.partition("=")
    if name == "idle":
      properties.update({f"aeron.{agent}.idle.strategy": value for agent in AERON_AGENTS})
    elif name and not name.startswith("#"):
      properties[name] = value
  return properties


def aeron_java(place: Place, harness: str) -> list[str]:
  return ["java", "-cp", f"{place.harness(harness)}:{place.harness(AERON_JAR)}", *AERON_JVM]


def start_aeron(place: Place, harness: str = "aeron", member_main: str = "AeronMember", client_main: str = "AeronClient", candidates: int = 1) -> Process:
  """Start three members and their client, and return the client. It knows the first `candidates` members; member 0 is the appointed leader."""
  for limit in ("rmem_max", "wmem_max"):
    if int(Path("/proc/sys/net/core", limit).read_bytes()) < AERON_SOCKET_BYTES:
      raise Problem(f"small socket buffers would slow it down: run `sysctl net.core.{limit}={AERON_SOCKET_BYTES}`")
  memory = place.enter_context(tempfile.TemporaryDirectory(prefix="quorate-peers-", dir="/dev/shm"))
  ports = place.enter_context(contextlib.closing(Ports(3)))
  # Each member has endpoints for ingress, consensus, the log, catching up and its archive.
  members = [[f"127.0.0.1:{ports.base + 16 * member + use}" for use in range(5)] for member in range(3)]

  def java(number: int, main: str, own: dict[str, Any]) -> list[str]:
    properties = {"aeron.dir": f"{memory}/{number}", **own, **aeron_properties(place.aeron_settings)}
    return [*aeron_java(place, harness), *(f"-D{name}={value}" for name, value in properties.items()), main]

  for member in range(3):
    place.serve(member, java(member, member_main, {
      "aeron.cluster.member.id": member, "aeron.cluster.members": "|".join(f"{other},{','.join(members[other])}" for other in range(3)),
      "aeron.cluster.dir": f"{place.data(member)}/cluster", "aeron.archive.dir": place.data(member),
      "aeron.cluster.mark.file.dir": f"{memory}/marks-{member}", "aeron.archive.mark.file.dir": f"{memory}/marks-{member}",
      "aeron.archive.control.channel": f"aeron:udp?endpoint={members[member][-1]}"}))
  return place.serve(3, java(3, client_main, {
    "archives": ":".join(map(place.data, range(3))),
    "aeron.cluster.egress.channel": f"aeron:udp?term-length=1m|mtu=8k|endpoint=127.0.0.1:{ports.base + 15}",
    "aeron.cluster.ingress.endpoints": ",".join(f"{member}={members[member][0]}" for member in range(candidates))}), piped=True)


def ask(program: Process, command: str) -> str:
  """Send a command to a piped program, and return its output up to an empty line."""
  assert program.stdin and program.stdout
  with contextlib.suppress(BrokenPipeError):
    os.write(program.stdin.fileno(), f"{command}\n".encode())
  lines: list[bytes] = []
  for line in program.stdout:
    if line == b"\n":
      return b"".join(lines).decode()
    lines.append(line)
  raise Problem("the client has ended")


def aeron(place: Place, loads: list[Load]) -> Measure:
  program = start_aeron(place)
  place.wait_until(lambda: bool(select.select([program.stdout], [], [], 0)[0]), "the client connects")
  ask(program, "")  # takes the empty line that says so

  def measure(load: Load) -> Figures:
    batches, records = load.split()
    compiled_s, before, began = compiler_seconds(place.servers), thread_times(place.servers), time.monotonic()
    ask(program, f"load {batches} {records} {load.size} {load.warmup_s + load.seconds}")
    after, spent_s = thread_times(place.servers), time.monotonic() - began
    costs = {**cpu_demand(before, after, spent_s), "jit_cpus": (compiler_seconds(place.servers) - compiled_s) / spent_s}
    return {**figures(ask(program, "verify"), load, records), **costs}

  # Many small messages get the code for each message compiled.
  warm_up(measure, loads, place.jvm_warmup_s, Load(64, 64, 0, 1, 1))
  return measure


class System(NamedTuple):
  title: str
  start: Callable[[Place, list[Load]], Measure]
  against: str = ""  # of a peer: the Quorate whose client runs where its own does
  batch_max: int = 0
  harness: str = ""
  needs: dict[str, str] = {}  # package: a program or file of it
  version: Callable[[], str] | None = None  # a text whose first dotted number is the version
  partitioned: bool = False  # it takes the loads with partitions, a rate or a consumer
  transactional: bool = False  # it takes the loads of transactions
  flags: tuple[str, ...] = ()  # for its harness
  lasting: bool = False  # its servers start once, and are paused between its turns
  toolchains: tuple[str, ...] = ()  # names of scripts/toolchains.py


def printed(*command: str) -> Callable[[], str]:
  return lambda: output(list(command))


def kafka_version() -> str:
  return xml.parse(os.path.join(HARNESSES, "pom.xml")).findtext("properties/kafka.version", "")


def nats_version() -> str:
  with open(os.path.join(HARNESSES, "go.mod"), encoding="utf-8") as text:
    return text.read().partition(f"{NATS_SERVER} v")[2]


LIBRAFT: dict[str, Any] = {
  "against": "embedded", "harness": "libraft", "version": printed("pkg-config", "--modversion", "raft"),
  "needs": {"libraft-dev": "/usr/include/raft.h", "libuv1-dev": "/usr/include/uv.h"}}
KAFKA: dict[str, Any] = {
  "against": "processes", "batch_max": 4096, "harness": "kafka", "version": kafka_version, "partitioned": True,
  "transactional": True, "lasting": True, "toolchains": ("java", "maven", "go")}
SYSTEMS = {
  "embedded": System("Quorate, embedded", quorate_embedded),
  "libraft-packed": System("libraft, an entry per batch", lambda place, _: libraft(place, True),
                           batch_max=1024, **LIBRAFT),
  "libraft": System("libraft, an entry per record", lambda place, _: libraft(place, False),
                    batch_max=512, **LIBRAFT),
  "processes": System("Quorate, three processes", quorate_processes, partitioned=True, transactional=True),
  "aeron": System("Aeron Cluster, file sync", aeron, "processes", 64, "aeron", version=lambda: AERON_VERSION,
                  lasting=True, toolchains=("java", "maven")),
  "kafka-flush": System("Kafka, flush.messages=1", kafka, flags=("-flush",), **KAFKA),
  "kafka": System("Kafka, no flush", kafka, **KAFKA),
  "nats": System("NATS JetStream, sync always", nats, "processes", 256, "nats", version=nats_version,
                 partitioned=True, toolchains=("go",)),
  "redis": System("Redis streams", redis, "processes", 128, "redis",
                  {"redis-server": "redis-server", "redis-tools": "redis-cli"},
                  printed("redis-server", "--version"), toolchains=("go",)),
  "etcd": System("etcd", etcd, "processes", 512, "etcd",
                 {"etcd-server": "etcd", "golang-etcd-server-dev": f"{GOPATH}/src/go.etcd.io/etcd/clientv3"},
                 printed("etcd", "--version"), toolchains=("go",)),
}


def missing(needs: dict[str, str]) -> list[str]:
  return [package for package, sign in needs.items()
          if not (os.path.exists(sign) if os.path.isabs(sign) else shutil.which(sign))]


def build_harness(build: str, name: str) -> None:
  """Into BUILD/peers, which also keeps the downloads. pom.xml, go.mod and AERON_VERSION name their versions."""
  folder = os.path.join(build, "peers")
  program = os.path.join(folder, name)
  os.makedirs(folder, exist_ok=True)

  def run(*command: str, **environment: str) -> None:
    output(list(command), 1200, cwd=HARNESSES, env={**os.environ, "CGO_ENABLED": "0", **environment})

  def build_with_modules(target: str, *sources: str) -> None:
    run("go", "build", "-trimpath", "-modcacherw", "-o", target, *sources,
        GOMODCACHE=os.path.join(folder, "modules"))

  def maven(goal: str, target: str, *flags: str) -> None:
    run("mvn", "--quiet", "--batch-mode", f"-Dmaven.repo.local={folder}/maven", f"-DoutputDirectory={target}", *flags,
        f"org.apache.maven.plugins:maven-dependency-plugin:3.11.0:{goal}")

  if name == "aeron":
    jar = os.path.join(folder, AERON_JAR)
    if not zipfile.is_zipfile(jar):
      maven("copy", folder, f"-Dartifact=io.aeron:aeron-all:{AERON_VERSION}", "-Dmdep.overWriteReleases")
    run("javac", "-proc:none", "-cp", jar, "-d", program, "AeronMember.java", "AeronClient.java")
  elif name == "libraft":
    run("cc", "-O2", "-Wall", "-Wextra", "-o", program, "libraft.c", "-lraft", "-luv")
  elif name in ("etcd", "redis"):
    run("go", "build", "-o", program, "load.go", f"{name}.go", GO111MODULE="off", GOPATH=GOPATH)
  elif name in ("callers", "instance"):
    library = os.path.abspath(os.path.join(build, "dataplane/client"))
    run("go", "build", "-buildvcs=false", "-o", program, *["load.go"] * (name == "callers"), f"{name}.go", CGO_ENABLED="1", PKG_CONFIG_PATH=library,
        CGO_LDFLAGS=f"-Wl,-rpath,{library}")
  elif name == "kafka_lines":
    build_with_modules(program, f"{name}.go")
  else:
    build_with_modules(program, "load.go", "partitioned.go", f"{name}.go")
  if name == "nats":
    build_with_modules(f"{program}-server", NATS_SERVER)
  jars = os.path.join(folder, "kafka-jars")
  if name.startswith("kafka") and not os.path.exists(os.path.join(jars, f"kafka_2.13-{kafka_version()}.jar")):
    with tempfile.TemporaryDirectory(dir=folder) as fresh:  # an interrupted download leaves no partial set
      maven("copy-dependencies", f"{fresh}/jars")
      shutil.rmtree(jars, ignore_errors=True)
      os.rename(f"{fresh}/jars", jars)
