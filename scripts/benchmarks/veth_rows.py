"""The rows of `scripts/bench network` between machines: their rounds, and their tables."""
import contextlib
import os
from collections.abc import Callable
from typing import Any

from . import floor, host, links, report, rounds, systems, veth, veth_kafka, veth_loads
from .command import Arguments
from .veth_loads import Figures, Round, Row

ROWS = {"one": Row("1 partition"), "many": Row("64 partitions", 64),
        "gbit-one": Row("1 Gbit/s, 1 partition", mbit=1000), "gbit-many": Row("1 Gbit/s, 64 partitions", 64, 1000),
        "reader": Row("a reader", reads=True), "polled": Row("memif, 1 partition", link="memif")}
OURS, OTHER, KAFKA = "this build", "the other build", f"Kafka {systems.kafka_version()}"
COLUMNS = {"mib_per_s": ("MiB/s", ",.0f"), "slower_mib_per_s": ("to the slower follower", ",.0f"), "tcp_share": ("share of TCP", ".2f"),
           "leader_us": ("leader, µs", ",.0f"), "leader_floors": ("× floor", ".2f"), "follower_us": ("follower, µs", ",.0f"),
           "follower_floors": ("× floor", ".2f"), "client_us": ("client, µs", ",.0f"), "packets": ("kernel packets", ",.0f"),
           "frames": ("frames", ",.0f"), "wire_mib": ("MiB on the wire", ".3f")}
RATIOS = {"mib_per_s": "rate", "leader_us": "leader's CPU", "follower_us": "follower's CPU", "nodes_us": "all nodes' CPU", "client_us": "client's CPU"}

Results = dict[tuple[str, str], list[dict[str, Any]]]  # the rounds of each row and system
Load = Callable[[Round], Figures]


def load_of(build: str) -> Load:
  return lambda this: (veth_loads.read if this.row.reads else veth_loads.replicate)(build, this)


def one_round(arguments: Arguments, at: veth.Prefixes, name: str, load: Load, floors: Figures) -> Figures:
  row = ROWS[name]
  os.environ["ROW"] = name
  veth.limit(at, row.mbit)
  tcp = links.tcp_flow(at[1], at[2], veth.ADDRESSES[2], floor.TCP_S) if row.mbit else None
  figures = load(Round(row, at, arguments.veth_seconds, arguments.beside))
  if tcp:
    figures["tcp_share"] = 2 * figures["mib_per_s"] * host.MIB / tcp.bytes_per_s  # both followers share the leader's link
  figures["leader_floors"] = figures["leader_us"] / floors["node that is read" if row.reads else "leader"]
  if not row.reads:
    figures["follower_floors"] = figures["follower_us"] / floors["follower"]
    figures["nodes_us"] = figures["leader_us"] + 2 * figures["follower_us"]
  return figures


def print_floors(floors: Figures) -> None:
  names = {**floor.STEPS, **{role: f"floor of a {role}" for role in floor.ROLES}}
  print("\n" + report.table([["", *names.values()], ["µs for a MiB", *(f"{floors[name]:,.0f}" for name in names)]], 1))


def print_figures(results: Results) -> None:
  rows = [["load", "system", *(title for title, _ in COLUMNS.values())]]
  for (name, system), each in results.items():
    median = report.medians(each)
    rows.append([ROWS[name].title, system, *(format(median[column], form) if column in median else "" for column, (_, form) in COLUMNS.items())])
  print("\n" + report.table(rows, 2))


def print_ratios(results: Results) -> None:
  """Each ratio is the median of those within a round."""
  pairs = [(name, system, (name, system)) for name, system in results if system != OURS]
  pairs += [(many, f"its own {ROWS[one].title}", (one, OURS)) for one, many in (("one", "many"), ("gbit-one", "gbit-many"))
            if {(one, OURS), (many, OURS)} <= set(results)]
  rows = [["load", "this build against", *RATIOS.values()]]
  for name, against, theirs in pairs:
    ratios = report.medians([{column: a[column] / b[column] for column in RATIOS if column in b} for a, b in zip(results[name, OURS], results[theirs])])
    rows.append([ROWS[name].title, against, *(f"{ratios[column]:.2f}" if column in ratios else "" for column in RATIOS)])
  if pairs:
    print("\n" + report.table(rows, 2))


def take_turns(arguments: Arguments, at: veth.Prefixes, loads: dict[str, dict[str, Load]]) -> tuple[list[Figures], Results]:
  """`loads` has the systems of each row. Returns the floors of each round, and the results."""
  results: Results = {(name, system): [] for name in loads for system in loads[name]}
  floors = []
  for number in range(1, arguments.runs + 1):
    floors.append(rounds.measure("the floor", lambda: floor.measure(arguments.build, at)))
    for name, load in loads.items():
      for _, system in rounds.turns(list(load), number)[-len(load):]:
        figures = rounds.figures(f"{name}, {system}", lambda: one_round(arguments, at, name, load[system], floors[-1]), before=os.sync)
        report.say(f"round {number}, {name}, {system}: {figures['mib_per_s']:,.0f} MiB/s, {figures['leader_us']:,.0f} µs a MiB at the leader")
        results[name, system].append(figures)
  return floors, results


def run(arguments: Arguments, names: list[str]) -> None:
  builds = {system: load_of(build) for system, build in ((OURS, arguments.build), (OTHER, arguments.against)) if build}
  loads = {name: dict(builds) for name in names}
  with veth.machines() as at, contextlib.ExitStack() as stack:
    if compared := [name for name in names if arguments.kafka and veth_kafka.takes(ROWS[name])]:
      kafka = stack.enter_context(veth_kafka.brokers(arguments.build, at, [ROWS[name] for name in compared], arguments.jvm_warmup))
      for name in compared:
        loads[name][KAFKA] = kafka
    floors, results = take_turns(arguments, at, loads)
  print(f"\n{host.description()}. CPU times, packets and bytes are for a MiB of records.")
  print_figures(results)
  print_ratios(results)
  print_floors(report.medians(floors))
  if compared:
    print()
    report.spread("Kafka's JIT compilers", [each["jit_cpus"] for name in compared for each in results[name, KAFKA]], "CPUs")
  report.save(arguments.json, {"machine": host.machine(), "floors": floors,
                               "rows": [{"row": name, "system": system, "runs": each} for (name, system), each in results.items()]})
