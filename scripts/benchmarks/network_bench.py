"""Measure Quorate against TCP cubic on fast, narrow, long and lossy links. Needs root.

In the first rows, three secured nodes and a client each have a network namespace, with veth pairs at a bridge and an MTU of 1,500. Records have 100
to 500 random bytes.

one, many    A producer appends as fast as it can to 1 partition, or with keys to 64. Node 1 leads them all.
gbit-one, gbit-many
             The same, while tbf limits node 1 to 1 Gbit/s.
reader       A client reads a log of 256 MiB.
polled       Like `one`, but memif joins the nodes, with frames of 1,500 bytes.

Each round starts a new cluster with `link = host` and `idle = thrifty`, so CPU time measures work. The load runs for five seconds before the measured
time. A process's CPU time includes the kernel's work for it, but not the kernel's own threads. On veth, a sender also pays for the bridge and for its
receiver's interrupt; so do TCP and Kafka. The reader's times include the start of `quorate read`.

MiB/s counts the keys and values that a follower gains, as the mean of both. Kernel packets are those that the leader's machine hands to its device;
with segmentation offload, each holds many frames. Frames on memif do not count. A ratio is the median of the ratios within a round.
docs/benchmarks/network.md explains the other columns. Each round measures the floor anew (floor.py): TCP runs for a second, and the other steps use
the nodes' own code on blocks of 16 KiB.

With --kafka, the producer and the followers use TLS, the topic has flush.messages=1, and the first broker leads all partitions. Four idempotent
producers of franz-go with acks=all share the input, because a broker handles one request of a connection at a time. Each buffers 16 MiB, lingers for
10 ms, and sends batches of up to 4 MiB without compression. The brokers start once, and are paused between their turns. This also needs openssl.

Give --against a release build: the programs that the tests keep in ~/.cache/quorate/released are not optimized. To profile the leader:

  scripts/bench network --only many --runs 1 --beside 'perf record -g -o /tmp/$ROW.perf -p $LEADER'

In the other cases, an emulated link with an MTU of 1,500 joins two network namespaces. Records have 1 KiB.

clients      Three nodes are at one end. TCP sends for two seconds, and then `quorate append` and `quorate read` each move as many bytes.
             Their times include the start of the command. The link loses the given share of packets in each direction.
delivery     The same, with a round trip of 2 ms. A client appends 100 records a second, and another one follows the log.
replication  The leader of all partitions and a producer without a limit are at one end, and both followers at the other. TCP runs
             alone, then the producer, and then both. The link's queue holds 32 kB and half a round trip.
policer      The same, but the link has no queue. It drops what exceeds a token bucket, which holds 100 ms of its rate.
catch-up     On the links with a queue, lone appends to one log are timed alone, and while a follower catches up with another log.
overload     A producer offers four partitions 0.7 to 2 times what such a link of 20 Mbit/s can carry, or disks that nbdkit limits to 40 Mbit/s.
             This needs `scripts/install-deps peers`.
"""
import contextlib
import ctypes
import os
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import IO, Any

from cluster import Cluster, Problem, wait_for

from . import host, links, rounds, veth_kafka, veth_rows
from .command import COUNT, SECONDS, Arguments, Parser, at_least, several
from .delivery import Reader
from .links import FAR, NEAR
from .quorum_bench import need_slow_disks, slow_disk
from .report import medians

TCP_S = 2
RECORD = b"x" * 1024
DELIVERIES = 1500
WARMUP_S = 3
LOADS = (0.7, 0.85, 1, 2)


def head(*columns: str) -> None:
  print(f"\n| {' | '.join(columns)} |\n" + "|---" * len(columns) + "|", flush=True)


def p99_ms(seconds: list[float]) -> float:
  return 1000 * statistics.quantiles(seconds, n=100, method="inclusive")[-1]


# ---- remote clients ----

def timed(nodes: Cluster, far: list[str], arguments: list[str], source: IO[bytes] | None = None, sink: IO[bytes] | None = None) -> float:
  began = time.monotonic()
  done = subprocess.run([*far, nodes.binary("quorate"), "--config", nodes.config, *arguments], stdin=source, stdout=sink or subprocess.DEVNULL,
                        stderr=subprocess.PIPE, check=False, timeout=600)
  if done.returncode != 0:
    raise Problem(f"{arguments[0]}: {done.stderr.decode(errors='replace')}")
  return time.monotonic() - began


def memory_file(content: bytes = b"") -> IO[bytes]:
  """A pipe to this script would be slower than the link, and would take one of the CPUs."""
  file = os.fdopen(ctypes.CDLL(None).memfd_create(b"records", 0), "r+b")  # portable builds of Python lack os.memfd_create
  file.write(content)
  file.seek(0)
  return file


def measure_clients(build: str, far: list[str], partitions: list[int]) -> tuple[float, ...]:
  """Bytes a second: of TCP, and then of an append and a read for each number of partitions."""
  rates = [links.tcp_bytes_per_s(far, TCP_S, NEAR)]
  records = int(TCP_S * rates[0] / len(RECORD))
  data = RECORD * records
  logs = [f"log{count}:partitions={count}" for count in partitions]
  with host.cluster(build, logs=logs, addresses=dict.fromkeys((1, 2, 3), NEAR)) as nodes:
    host.start_healthy(nodes)
    for count in partitions:
      with memory_file((RECORD + b"\n") * records) as source, memory_file() as sink:
        append_s = timed(nodes, far, ["append", f"log{count}"], source=source)
        read_s = timed(nodes, far, ["read", f"log{count}", "--raw"], sink=sink)
        sink.seek(0)
        if (read := sink.read()) != data:
          raise Problem(f"appended {len(data)} bytes, and read {len(read)} other ones")
      rates += [len(data) / append_s, len(data) / read_s]
  return tuple(rates)


def clients(arguments: Arguments) -> None:
  print("\nA client's rates are in MB/s, and in brackets as a share of TCP's.")
  head("round trip, loss", "TCP cubic, MB/s",
       *(f"{verb}, {count} partition{'s' * (count != 1)}" for count in arguments.partitions for verb in ("append", "read")))
  for each in arguments.links.split(","):
    round_trip_ms, _, loss_percent = each.partition(":")
    with links.link(arguments.build, round_trip_ms, loss_percent) as far:
      tcp, *ours = medians(rounds.series(f"link {each}", arguments.runs, lambda: measure_clients(arguments.build, far, arguments.partitions)))
    cells = [f"{rate / 1e6:.3g} ({rate / tcp:.2f})" for rate in ours]
    print(f"| {round_trip_ms} ms, {loss_percent or 0} % | {tcp / 1e6:.3g} | {' | '.join(cells)} |", flush=True)


def measure_delivery(build: str, far: list[str]) -> tuple[float, float]:
  with host.cluster(build, addresses=dict.fromkeys((1, 2, 3), FAR)) as nodes:
    nodes.prefixes = dict.fromkeys(nodes.nodes, far)
    host.start_healthy(nodes)
    with Reader(nodes, RECORD) as reader:
      for _ in range(DELIVERIES):
        due = time.monotonic() + 0.01
        reader.append()
        time.sleep(max(0, due - time.monotonic()))
      delays = reader.delays()
  return 1000 * statistics.median(delays), p99_ms(delays)


def delivery(arguments: Arguments) -> None:
  head("round trip, loss", "send to delivery, p50", "p99")
  for loss_percent in "0", "1":
    with links.link(arguments.build, "2", loss_percent) as far:
      p50, p99 = medians(rounds.series("delivery", arguments.runs, lambda: measure_delivery(arguments.build, far)))
    print(f"| 2 ms, {loss_percent} % | {p50:.1f} ms | {p99:.1f} ms |", flush=True)


# ---- distant followers ----

def terms_of(nodes: Cluster) -> int:
  return sum(term for *_, term in host.groups_of(nodes))


def distant_options(logs: list[str]) -> dict[str, Any]:
  settings = {"dataplane": {"link": "host"}, "node 1": {"priority": "100"}, "node 2": {"priority": "1"}, "node 3": {"priority": "1"}}
  return {"logs": logs, "addresses": {1: NEAR, 2: FAR, 3: FAR}, "settings": settings}


@contextlib.contextmanager
def distant_followers(build: str, far: list[str], logs: list[str]) -> Iterator[Cluster]:
  with host.cluster(build, **distant_options(logs)) as nodes:
    nodes.prefixes = {2: far, 3: far}
    host.start_healthy(nodes)
    host.gather_leaders(nodes)
    yield nodes


@contextlib.contextmanager
def flood(nodes: Cluster, log: str) -> Iterator[None]:
  with host.running("yes", RECORD.decode(), stdout=subprocess.PIPE) as lines:
    with host.running(nodes.binary("quorate"), "--config", nodes.config, "append", log, stdin=lines.stdout):
      yield


def replicated_bytes(nodes: Cluster) -> tuple[float, int, int]:
  """The time, the bytes that the link was offered, and the bytes of records that the followers have."""
  groups = nodes.status()["groups"]
  ends = [replica["end"] for group in groups for replica in group["replicas"] if replica["node"] != 1]
  return time.monotonic(), links.sent_bytes(), sum(ends) * len(RECORD)


def measure_replication(arguments: Arguments, far: list[str], partitions: int) -> tuple[float, ...]:
  tcp = links.tcp_bytes_per_s(far, arguments.seconds, FAR)
  with distant_followers(arguments.build, far, [f"demo:partitions={partitions}"]) as nodes:
    terms = terms_of(nodes)
    with flood(nodes, "demo"):
      time.sleep(WARMUP_S)
      before = replicated_bytes(nodes)
      time.sleep(arguments.seconds)
      seconds, sent, useful = (b - a for a, b in zip(before, replicated_bytes(nodes)))
      beside = links.tcp_bytes_per_s(far, arguments.seconds, FAR)
    return tcp, useful / seconds / tcp, sent / max(useful, 1), terms_of(nodes) - terms, beside / tcp


def each_path(arguments: Arguments, is_policed: bool = False) -> Iterator[tuple[str, list[str]]]:
  for each in (arguments.policers if is_policed else arguments.paths).split(","):
    mbit, _, round_trip_ms = each.partition(":")
    with links.link(arguments.build, round_trip_ms, mbit=mbit, bucket_ms="100" if is_policed else "0") as far:
      yield f"{mbit} Mbit/s, {round_trip_ms} ms", far


def replication(arguments: Arguments, is_policed: bool = False) -> None:
  head("policer" if is_policed else "link", "partitions", "TCP cubic, MB/s", "share of that", "sent for each useful byte", "elections", "TCP's share beside it")
  for name, far in each_path(arguments, is_policed):
    for partitions in arguments.replicated:
      tcp, share, cost, elections, beside = medians(rounds.series(name, arguments.runs, lambda: measure_replication(arguments, far, partitions)))
      print(f"| {name} | {partitions} | {tcp / 1e6:.3g} | {share:.2f} | {cost:.2f} | {elections:g} | {beside:.2f} |", flush=True)


def policer(arguments: Arguments) -> None:
  replication(arguments, is_policed=True)


def measure_catch_up(arguments: Arguments, far: list[str]) -> tuple[float, float]:
  def time_appends() -> float:
    seconds, end = [], time.monotonic() + arguments.seconds / 2
    while time.monotonic() < end:
      seconds.append(rounds.timed(append))
      time.sleep(0.002)
    return p99_ms(seconds)

  with distant_followers(arguments.build, far, ["demo", "backlog"]) as nodes:
    append = host.appender(nodes, nodes.endpoints(), RECORD)
    append()
    alone = time_appends()
    nodes.link("down", 1, 3)
    with flood(nodes, "backlog"):
      time.sleep(WARMUP_S + 2 * arguments.seconds)
    wait_for(lambda: (leader := nodes.replicas("backlog")[1])["commit"] == leader["last"], 60, "the last commit")
    nodes.link("up", 1, 3)
    beside = time_appends()
    if nodes.replicas("backlog")[3]["end"] == nodes.end("backlog"):
      raise Problem("the follower has caught up too soon")
    return alone, beside


def catch_up(arguments: Arguments) -> None:
  head("link", "p99 of lone appends", "beside a follower that catches up")
  for name, far in each_path(arguments):
    alone, beside = medians(rounds.series(name, arguments.runs, lambda: measure_catch_up(arguments, far)))
    print(f"| {name} | {alone:.1f} ms | {beside:.1f} ms |", flush=True)


# ---- overload ----

def print_overload(arguments: Arguments, name: str, nodes: Cluster, bytes_per_s: float) -> None:
  def rate(load: float) -> float:
    result = nodes.bench("--groups", "4", "--size", str(len(RECORD)), "--rate", str(int(load * bytes_per_s / len(RECORD))),
                         "--seconds", str(arguments.seconds))
    return float(result["throughput_per_s"]) * len(RECORD)

  terms = terms_of(nodes)
  rates = medians(rounds.series(name, arguments.runs, lambda: tuple(map(rate, LOADS))))
  print(f"| {name} | {' | '.join(f'{each / 1e6:.3g}' for each in rates)} | {rates[-1] / max(rates):.2f} | {terms_of(nodes) - terms} |", flush=True)


def overload(arguments: Arguments) -> None:
  logs = ["demo:partitions=4"]
  head("limit", *(f"MB/s at {load:g} times the limit" for load in LOADS), "share of the best rate", "elections")
  with links.link(arguments.build, "10", mbit="20") as far, distant_followers(arguments.build, far, logs) as nodes:
    print_overload(arguments, "link", nodes, 20e6 / 8 / 2)
  with host.cluster(arguments.build, logs=logs) as nodes, contextlib.ExitStack() as stack:
    for node in nodes.nodes:
      stack.enter_context(slow_disk(nodes.data(node), "rate", "rate=40M", "burstiness=0.1"))
    stack.callback(nodes.close_processes)
    host.start_healthy(nodes)
    print_overload(arguments, "disks", nodes, 40e6 / 8)


CASES: dict[str, Callable[[Arguments], None]] = {
  "clients": clients, "delivery": delivery, "replication": replication, "policer": policer, "catch-up": catch_up, "overload": overload}


def options(parser: Parser) -> None:
  parser.runs(5)
  parser.subset("--only --cases", [*veth_rows.ROWS, *CASES], "what to measure")
  parser.option("--against DIR", os.path.abspath, None, "another optimized build, which takes turns with this one in the rows on veth")
  parser.flag("--kafka", "Apache Kafka also takes turns in the rows one, many, gbit-one and gbit-many; needs Go, a JDK and Maven")
  parser.option("--jvm-warmup SECONDS", at_least(0, float), 150, "how long Kafka runs before its first round")
  parser.option("--veth-seconds SECONDS", SECONDS, 3, "the measured time of a round on veth")
  parser.option("--beside COMMAND", str, None, "a shell command, such as a profiler, that runs during that time and then gets SIGINT; "
                "it finds the pids in LEADER, FOLLOWER and CLIENT, and the row's name in ROW")
  parser.json()
  parser.option("--links MS:PERCENT,...", str, "1:0,1:1,20:0,20:1", "round trips and losses of clients")
  parser.option("--partitions N,...", several(COUNT), "1,8", "partitions of the clients' logs")
  parser.option("--paths MBIT:MS,...", str, "20:0.2,20:80,200:10,1000:0.2,1000:80", "rates and round trips between nodes")
  parser.option("--policers MBIT:MS,...", str, "20:0.2,20:80,200:0.2", "the same for policers")
  parser.option("--replicated N,...", several(COUNT), "1,64", "partitions on those paths")
  parser.option("--seconds SECONDS", SECONDS, 5, "how long each load runs on those paths")


def run(arguments: Arguments) -> None:
  if arguments.kafka and not os.environ.get(links.PRIVATE):
    veth_kafka.install(arguments.build)
  links.enter_namespace()
  if "overload" in arguments.only:
    need_slow_disks()
  print(f"Medians of {arguments.runs} runs.")
  if rows := [name for name in arguments.only if name in veth_rows.ROWS]:
    veth_rows.run(arguments, rows)
  for name in arguments.only:
    if name in CASES:
      CASES[name](arguments)
