"""Measure remote clients through the hosts' kernels, and through the nodes' own cards.

Starts three nodes in network namespaces of its own (root, iproute2), each with an interface that it drives by AF_PACKET.
With --machines each has an emulated machine and a PCI card instead: compare the two ways there, and nothing else. The
ways take turns; the table shows medians. --machines needs QEMU.
"""
import contextlib
import os
from collections.abc import Iterator
from typing import Any

import lab

from . import host, rounds
from .command import COUNT, Arguments, Parser
from .report import medians

TIMERS = {"election_timeout_ms": "50", "heartbeat_ms": "10"}  # the defaults of the profile lab; the clusters of tests are more patient
LOADS = {
  "64 B, one in flight": ["--size", "64", "--inflight", "1"],
  "64 B, 16,384 in flight": ["--size", "64", "--inflight", "16384"],
  "1 KiB, 4,096 in flight": ["--size", "1024", "--inflight", "4096"],
}


def measure(nodes: Any, endpoint: str, options: list[str]) -> tuple[float, float]:
  """Records a second, and the median latency in microseconds."""
  result = nodes.bench("--endpoints", endpoint, *options)
  return result["throughput_per_s"], result["latency_us"]["p50"]


@contextlib.contextmanager
def cluster(in_machines: bool) -> Iterator[Any]:
  import metal  # imports rootfs, which reads tap.BUILD at once

  if not in_machines:
    settings = lab.settings_of("af_packet")
    settings["dataplane"].update(TIMERS)
    with lab.bridges(), lab.lab(settings) as (nodes, _):
      lab.start(nodes, "af_packet")
      yield nodes
    return
  metal.make_networks()
  with metal.Machines(("demo",)) as nodes:
    nodes.make_machines()
    for node in nodes.nodes:
      nodes.boot(node)
    for node in nodes.nodes:
      nodes.machines[node].wait_up()
      nodes.machines[node].run(metal.BIND)
    nodes.on_all(nodes.start)
    nodes.leader()
    yield nodes


def options(parser: Parser) -> None:
  parser.runs(5)
  parser.option("--seconds S", COUNT, 3, "length of a round")
  parser.flag("--machines", "use emulated machines with PCI cards")


def run(arguments: Arguments) -> None:
  import rootfs  # reads tap.BUILD at once

  host.built(arguments.build, "dataplane/quorated")
  if arguments.machines and not os.environ.get(lab.INSIDE):
    rootfs.fetch_kernel()  # while there is a network
  lab.enter_network()
  ways = {"kernel": f"{lab.CLIENTS}.1:{lab.PORT}", "card": f"{lab.DATA}.1:{lab.PORT}"}
  with cluster(arguments.machines) as nodes:
    print(f"{'load':<24} {'way':<8} {'records/s':>12} {'p50':>10}")
    for load, words in LOADS.items():
      runs = [{way: rounds.measure(f"{load}, {way}", lambda: measure(nodes, endpoint, [*words, "--seconds", str(arguments.seconds)]))
               for way, endpoint in ways.items()} for _ in range(arguments.runs)]
      for way, (rate, p50) in medians(runs).items():
        print(f"{load:<24} {way:<8} {rate:>12,.0f} {p50:>7,.0f} us", flush=True)
