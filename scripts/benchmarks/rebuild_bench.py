"""Measure what it costs to fill an empty replica.

Starts two of three nodes of its own below DIR, fills a log, and measures the latency of appends: with
these two, the same beside a loop that only spins, while the third starts with nothing and is filled,
and with all three when it is. Then how long that took, and how fast it was. The third was never there
before: one that has lost what it acknowledged is not filled, as long as the same node leads.
On a few cores the nodes and the benchmark compete for those, and not
only for the disk. The loop shows what the CPU costs: it takes as much CPU as a node that is filled,
and no disk at all. With --filled-dir on another disk the shared disk is ruled out, too.
"""
import os
import tempfile
import threading

from cluster import Cluster, Problem, wait_for

from . import host, rounds
from .command import COUNT, Arguments, Parser, at_least
from .host import SPIN, running
from .report import medians
from .rounds import timed

FILLED_S = 600


def latency(name: str, cluster: Cluster, arguments: Arguments) -> tuple[float, float]:
  """(p50, p99) in us of appends at a rate that leaves room. A repetition would lengthen the log, or miss the filling."""
  load = ("--size", "1024", "--rate", str(arguments.rate), "--warmup", "1", "--seconds", str(arguments.seconds))
  result = rounds.measure(f"appends {name}", lambda: dict(cluster.bench(*load)), repeatable=False)
  return result["latency_us"]["p50"], result["latency_us"]["p99"]


def commit_of(cluster: Cluster, node: int) -> int:
  return int(cluster.replicas().get(node, {}).get("commit", 0))


def wait_filled(cluster: Cluster, node: int, goal: int, ended: list[float]) -> None:
  """Seconds, into `ended`, until the node has all entries up to `goal`."""
  ended.append(timed(lambda: wait_for(lambda: commit_of(cluster, node) >= goal, FILLED_S, "the replica filled")))


def one_run(arguments: Arguments, run: int) -> tuple[float, ...]:
  settings = {"storage": {"fill": arguments.fill}} if arguments.fill else {}
  with host.cluster(arguments.build, settings=settings) as cluster, tempfile.TemporaryDirectory(prefix="rebuild-", dir=arguments.filled_dir) as elsewhere:
    node = cluster.nodes[-1]
    if arguments.filled_dir:
      os.symlink(elsewhere, cluster.data(node))
    cluster.start(*cluster.nodes[:-1], flags=("--new-cluster",))
    cluster.leader()
    mib = cluster.fill(arguments.mib)
    two = latency("with two nodes", cluster, arguments)
    with running(*SPIN):
      spin = latency("beside a loop", cluster, arguments)
    ended: list[float] = []
    goal = max(commit_of(cluster, other) for other in cluster.nodes)
    cluster.start(node, wait=False)  # here: it would end with the thread
    filling = threading.Thread(target=wait_filled, args=(cluster, node, goal, ended), daemon=True)
    filling.start()
    during = [latency("during the filling", cluster, arguments)]
    while filling.is_alive() and len(during) < 60:
      during.append(latency("during the filling", cluster, arguments))
    filling.join()
    if not ended:
      raise Problem(f"the replica was not filled within {FILLED_S} s")
    during = during[:-1] or during  # the last one ends later than the filling
    meanwhile = medians(during)
    three = latency("with three nodes", cluster, arguments)
  print(f"run {run}: {mib:.0f} MiB filled in {ended[0]:.1f} s ({mib / ended[0]:.0f} MiB/s); appends p50/p99 "
        f"{two[0]:.0f}/{two[1]:.0f} us with two nodes, {spin[0]:.0f}/{spin[1]:.0f} beside a loop, {meanwhile[0]:.0f}/{meanwhile[1]:.0f} meanwhile "
        f"(median of {len(during)}), {three[0]:.0f}/{three[1]:.0f} with three", flush=True)
  return mib / ended[0], meanwhile[1] / two[1], meanwhile[1] / three[1], spin[1] / two[1]


def options(parser: Parser) -> None:
  parser.runs(3)
  parser.option("--mib N", at_least(0), 2048, "MiB of records in the log")
  parser.option("--rate R", at_least(0), 1000, "appends a second")
  parser.option("--fill SIZE", str, None, "bytes a second, written as in the configuration; 0: no bound")
  parser.option("--seconds S", COUNT, 3, "length of each measurement")
  parser.option("--filled-dir DIR", str, None, "where the third node keeps its data, perhaps on another disk")


def run(arguments: Arguments) -> None:
  rate, to_two, to_three, loop = medians([one_run(arguments, number + 1) for number in range(arguments.runs)])
  print(f"median: {rate:.0f} MiB/s; p99 of appends meanwhile {to_two:.1f} times that with two nodes, "
        f"{to_three:.1f} times that with three; beside a loop that only spins {loop:.1f} times")
