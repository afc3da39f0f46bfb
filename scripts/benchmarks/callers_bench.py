"""Measure the callers of state machines: the keyed store against etcd, a command against an append, an instance's death, and a large snapshot.

Three nodes, three instances in Go and the load run in processes of their own. Records have 100 B, and each run reads them all back.
Needs Go, and `scripts/install-deps peers` for etcd.

store    Puts of new keys into the keyed store and into etcd, in turns. The store also publishes each change for its watches.
latency  One command in flight, to a machine that does no work; and one plain append, in turns.
deaths   The same commands, while two instances die of kill -9, one after the other.
saving   The same commands, before and while an instance saves 1 GiB from a frozen copy.
"""
import json
import statistics
import threading
import time
from collections.abc import Iterator

from cluster import Cluster, scratch

from . import host, report, rounds, systems
from .command import COUNT, SECONDS, Arguments, Parser
from .peers_bench import require
from .report import say

RECORD_BYTES = 100
WARMUP_S = 0.3
LOGS = ["demo", "kv:partitions=3", "kv.changes", "idle:partitions=3", "bare:partitions=3"]
Rows = Iterator[tuple[str, systems.Figures]]


class Site:
  def __init__(self, place: systems.Place, mebibytes: int) -> None:
    self.place, self.mebibytes = place, mebibytes
    self.nodes = place.enter_context(Cluster(place.build, place.directory, logs=LOGS, keep=True))
    self.nodes.start()
    self.addresses = [self.nodes.endpoints(), self.nodes.name]
    self.instances = {number: self.start(number) for number in range(3)}
    self.await_instances()

  def start(self, number: int) -> host.Process:
    return self.place.serve(10 + number, [self.place.harness("instance"), *self.addresses, self.mebibytes])

  def await_instances(self, *logs: str) -> None:
    def are_serving(log: str) -> bool:
      text = self.nodes.quorate("machine", "describe", log, "-o", "json", check=False).stdout
      return bool(text) and [row["state"] for row in json.loads(text)["instances"]] == ["serving"] * 3

    self.place.wait_until(lambda: all(map(are_serving, logs or ("kv", "idle"))), "three instances")

  def load(self, kind: str, in_flight: int, seconds: float) -> systems.Figures:
    return systems.client(self.place.harness("callers"), self.addresses, systems.Load(RECORD_BYTES, in_flight, WARMUP_S, seconds, 1, flags=(f"-kind={kind}",)))


def store(site: Site, arguments: Arguments) -> Rows:
  etcd = systems.etcd(site.place, [])
  for _, name in rounds.turns(["the keyed store", "etcd"], arguments.runs):
    for in_flight in (1, 64):
      row = f"{name}, {in_flight} in flight"
      yield row, rounds.figures(row, lambda: etcd(systems.Load(RECORD_BYTES, in_flight, WARMUP_S, arguments.seconds, 1)) if name == "etcd" else
                                site.load("put", in_flight, arguments.seconds))


def latency(site: Site, arguments: Arguments) -> Rows:
  in_c = [host.built(arguments.build, "tests/bench/calls"), *site.addresses]
  load = systems.Load(RECORD_BYTES, 1, WARMUP_S, arguments.seconds, 1)
  for number in range(3):
    site.place.serve(20 + number, [*in_c, "serve"])
  site.await_instances("bare")
  for _, kind in rounds.turns(["append", "command"], arguments.runs):
    command = [*in_c, kind, round(1000 * (WARMUP_S + load.seconds))]
    yield f"C: {kind}", rounds.figures(kind, lambda: systems.figures(host.output(command, systems.PATIENCE_S), load, 1))
    yield f"Go: {kind}", rounds.figures(kind, lambda: site.load(kind, 1, arguments.seconds))


def deaths(site: Site, arguments: Arguments) -> Rows:
  """Two instances die in each round, because the caller chooses which one answers."""
  for number in range(arguments.runs):
    victims = [(number + step) % 3 for step in range(2)]
    for step, victim in enumerate(victims, 1):
      threading.Timer(WARMUP_S + step * arguments.seconds / 3, site.instances[victim].kill).start()
    yield "commands while two instances die", site.load("command", 1, arguments.seconds)
    for victim in victims:
      site.instances[victim].wait()
      site.place.servers.remove(site.instances[victim])
      site.instances[victim] = site.start(victim)
    site.await_instances()


def saving(site: Site, arguments: Arguments) -> Rows:
  for _ in range(arguments.runs):
    yield "commands before a save", site.load("command", 1, arguments.seconds)
    began_s = time.monotonic()
    with site.nodes.popen("--timeout", "600s", "machine", "save", "idle", stdout=2) as saver:
      figures = site.load("command", 1, arguments.seconds)
      is_within = saver.poll() is None
    say(f"the save took {time.monotonic() - began_s:.1f} s")
    yield "commands during a save" if is_within else "commands that outlast a save", figures


PARTS = {"store": store, "latency": latency, "deaths": deaths, "saving": saving}


def options(parser: Parser) -> None:
  parser.runs(5)
  parser.subset("--parts", PARTS, "the measurements")
  parser.option("--seconds S", SECONDS, 2, "measured time of each load")
  parser.option("--mib N", COUNT, 1024, "the snapshot's size")


def run(arguments: Arguments) -> None:
  host.built(arguments.build, "dataplane/client/libquorate.so.0")
  require(["etcd"] * ("store" in arguments.parts), False)
  for name in ["callers", "instance", *["etcd"] * ("store" in arguments.parts)]:
    systems.build_harness(arguments.build, name)
  groups: dict[str, list[systems.Figures]] = {}
  for part in arguments.parts:
    with systems.Place(arguments.build, arguments.dir or scratch()) as place:
      for row, figures in PARTS[part](Site(place, arguments.mib if part == "saving" else 0), arguments):
        say(f"{row}: {json.dumps(figures)}")
        groups.setdefault(row, []).append(figures)
  rows = [[row, *(f"{statistics.median(run[name] for run in runs):,.0f}" for name in ("per_s", "p50_us", "p99_us")),
           f"{max(run['longest_us'] for run in runs) / 1000:,.1f}"] for row, runs in sorted(groups.items())]
  print(f"{host.description()}; medians\n\n{report.table([['', 'per second', 'p50 µs', 'p99 µs', 'longest of all, ms'], *rows], left=1)}")
