#!/usr/bin/env python3
"""Measure Quorate, libraft, Kafka, NATS, Redis and etcd in turns on one disk; print medians and ratios.

The machine should be idle otherwise. Every run reads back what was acknowledged; a missing record
ends the script. docs/operations/peers.md has the method.
"""
import argparse
import contextlib
import json
import math
import os
import platform
import re
import signal
import statistics
import sys
import time
from typing import Any, Generator, NamedTuple

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

import peers  # noqa: E402
from cluster import Problem, scratch  # noqa: E402


class Row(NamedTuple):
    """A load. The fields have these names in the JSON, too."""
    bytes: int
    inflight: int = 0
    partitions: int = 1
    rate: int = 0
    follow: bool = False
    transactions: bool = False

    @classmethod
    def of(cls, run: peers.Figures) -> "Row":
        return cls(**{field: run[field] for field in cls._fields if field in run})

    def is_basic(self) -> bool:
        """True if every system can take this load."""
        return self == Row(self.bytes, self.inflight)

    def label(self) -> str:
        return ", ".join([f"{self.bytes:,} B", f"{self.rate:,}/s" if self.rate else f"{self.inflight:,} in flight",
                          *([f"{self.partitions} partitions"] if self.partitions > 1 else []),
                          *(["to a consumer"] if self.follow else []),
                          *(["transactions"] if self.transactions else [])])


ROWS = {"1": Row(64, 1), "64": Row(64, 64), "1024": Row(64, 1024), "16384": Row(64, 16384), "large": Row(1024, 4096),
        "1-consumer": Row(64, 1, follow=True), "rate-consumer": Row(64, rate=5000, follow=True),
        "wide-rate-consumer": Row(64, partitions=64, rate=5000, follow=True),
        "wide-1024": Row(64, 1024, 64), "wide-large": Row(1024, 4096, 64),
        "1-transactions": Row(64, 1, transactions=True), "16-transactions": Row(64, 16, transactions=True),
        "rate-transactions": Row(64, 1, rate=25, transactions=True)}
DRAWN_BYTES = 64
FIGURES = ("per_s", "p50_us", "p99_us")

# The picture has no background, and its colours stand out from white and from black alike.
INK = "#7b838c"
PENS = {"embedded": "lc '#2f81f7' lw 3 pt 7 dt 2", "libraft-packed": "lc '#a371f7' lw 2 pt 13 dt 2",
        "libraft": "lc '#b58407' lw 2 pt 11 dt 2", "processes": "lc '#2f81f7' lw 3 pt 7",
        "kafka-flush": "lc '#db61a2' lw 2 pt 15", "kafka": "lc '#db61a2' lw 2 pt 14", "nats": "lc '#1b9aaa' lw 2 pt 3",
        "redis": "lc '#e5534b' lw 2 pt 5", "etcd": "lc '#2a9d56' lw 2 pt 9"}

Results = dict[str, Any]
Turn = list[tuple[str, Row, peers.Load]]
Medians = dict[Row, dict[str, peers.Figures]]


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


# ---- measuring ----

def require(names: list[str], draws: bool) -> None:
    needs = {name: peers.SYSTEMS[name].needs for name in names}
    if draws:
        needs["--svg"] = {"gnuplot-nox": "gnuplot"}
    lacks = [f"{name} needs {' '.join(packages)}" for name in needs if (packages := peers.missing(needs[name]))]
    if lacks:
        raise Problem(f"Debian packages are missing: {'; '.join(lacks)}. Run `scripts/install-deps peers`, "
                      "or choose other systems with --only")


def describe(names: list[str], arguments: argparse.Namespace) -> Results:
    with open("/proc/cpuinfo", encoding="utf-8") as text:
        model = re.search(r"model name\s*: (.*)", text.read())
    return {"machine": f"{len(os.sched_getaffinity(0))} CPUs ({model[1] if model else platform.machine()}), "
                       f"Linux {platform.release()}, {time.strftime('%Y-%m-%d')}",
            "versions": {name: re.findall(r"\d+(?:\.\d+)+", version())[0]
                         for name in names if (version := peers.SYSTEMS[name].version)},
            "seconds": arguments.seconds, "warmup_s": arguments.warmup, "jvm_warmup_s": arguments.jvm_warmup,
            "runs": []}


def turns(names: list[str], rounds: int) -> list[tuple[int, str]]:
    """Every round begins with another system, so that none always follows the same pause."""
    return [(number + 1, names[(number + i) % len(names)]) for number in range(rounds) for i in range(len(names))]


def patiently(measure: peers.Measure, load: peers.Load) -> peers.Figures:
    try:
        return {**measure(load), "seconds": load.seconds}
    except peers.TooShort:
        say(f"no batch began, or none ended, in {load.seconds:g} s: once more, four times as long")
        return {**measure(load._replace(seconds=4 * load.seconds)), "seconds": 4 * load.seconds}


def plan(names: list[str], arguments: argparse.Namespace) -> dict[str, Turn]:
    """The runs of each turn. Systems that share their servers share the turn of the first of them."""
    found: dict[str, Turn] = {}
    for name in names:
        system = peers.SYSTEMS[name]
        first = next(other for other in names if peers.SYSTEMS[other].start is system.start)
        for row in (row for key, row in ROWS.items() if key in arguments.rows.split(",")):
            if row.is_basic() or (system.transactional if row.transactions else system.partitioned):
                found.setdefault(first, []).append((name, row, peers.Load(
                    row.bytes, row.inflight, arguments.warmup, arguments.seconds, arguments.batch or system.batch_max,
                    row.partitions, row.rate, row.follow, system.flags, row.transactions)))
    return found


def take_turn(number: int, turn: Turn, measure: peers.Measure) -> list[peers.Figures]:
    runs = []
    for name, row, load in turn:
        os.sync()  # what the run before left to the kernel
        began = time.monotonic()
        run = patiently(measure, load)
        runs.append({"round": number, "system": name, **row._asdict(), **run})
        jit = f", JIT {run['jit_cpus']:.2f} CPUs" if "jit_cpus" in run else ""
        say(f"round {number}, {name}, {row.label()}: {run['per_s']:,.0f}/s, "
            f"p50 {run['p50_us']:,.0f} µs, p99 {run['p99_us']:,.0f} µs{jit} ({time.monotonic() - began:.1f} s)")
    return runs


def take_turns(planned: dict[str, Turn], arguments: argparse.Namespace) -> Generator[list[peers.Figures], None, None]:
    """Yields the runs of each turn."""
    paused: dict[str, tuple[peers.Place, peers.Measure]] = {}
    with contextlib.ExitStack() as places:
        for number, name in turns(list(planned), arguments.rounds):
            system = peers.SYSTEMS[name]
            place, measure = paused.get(name) or (
                places.enter_context(peers.Place(arguments.build, arguments.dir, arguments.jvm_warmup)), None)
            try:
                place.signal(signal.SIGCONT)
                measure = measure or system.start(place, [load for _, _, load in planned[name]])
                yield take_turn(number, planned[name], measure)
            except Problem as problem:
                raise Problem(f"{name}: {problem}{place.last_words()}") from None
            if system.lasting:
                place.signal(signal.SIGSTOP)
                paused[name] = place, measure
            else:
                place.close()


def measure_all(names: list[str], arguments: argparse.Namespace) -> Results:
    for program in ("dataplane/quorate-bench", "dataplane/quorated", "control/quorate", peers.TRANSACTORS):
        if not os.path.exists(os.path.join(arguments.build, program)):
            raise Problem(f"{arguments.build} has no {program}: run scripts/build, or name another --build")
    planned = plan(names, arguments)
    if not planned:
        raise Problem("none of these systems takes these rows: choose others with --only or --rows")
    for harness in {peers.SYSTEMS[name].harness for name in names} - {""}:
        peers.build_harness(arguments.build, harness)
    results = describe(names, arguments)
    with contextlib.closing(take_turns(planned, arguments)) as taken:
        for runs in taken:
            results["runs"] += runs
            if arguments.json:  # after every turn: a later failure loses nothing
                with open(arguments.json, "w", encoding="utf-8") as out:
                    json.dump(results, out, indent=1)
    return results


# ---- showing ----

def medians(results: Results) -> Medians:
    found: Medians = {}
    for load in sorted(set(map(Row.of, results["runs"])), key=lambda row: (row.transactions, row.follow, row.partitions, row.rate, row)):
        for name in peers.SYSTEMS:
            runs = [run for run in results["runs"] if (Row.of(run), run["system"]) == (load, name)]
            if runs:
                rates = [run["per_s"] for run in runs]
                found.setdefault(load, {})[name] = {
                    **{figure: statistics.median(run[figure] for run in runs) for figure in FIGURES},
                    "range": f"{min(rates):,.0f} to {max(rates):,.0f}"}
    return found


def title(results: Results, name: str) -> str:
    first, comma, rest = peers.SYSTEMS[name].title.partition(",")
    return f"{first} {results['versions'].get(name, '')}".strip() + comma + rest


def ratio(value: float) -> str:
    return f"{value:,.{max(0, 2 - math.floor(math.log10(value)))}f}"


def table(results: Results) -> str:
    rows = [["load", "system", "records/s", "in single rounds", "p50 µs", "p99 µs", "Quorate ÷ peer: records/s",
             "p50", "p99"]]
    for load, systems in medians(results).items():
        for name, own in systems.items():
            ours = systems.get(peers.SYSTEMS[name].against)
            rate, p50, p99 = (f"{own[figure]:,.0f}" for figure in FIGURES)
            rows.append([load.label(), title(results, name), rate, own["range"], p50, p99,
                         *(ratio(ours[figure] / own[figure]) if ours else "" for figure in FIGURES)])
    widths = [max(map(len, column)) for column in zip(*rows)]
    rows.insert(1, ["-" * width if i < 2 else "-" * (width - 1) + ":" for i, width in enumerate(widths)])
    lines = ["| " + " | ".join(text.ljust(width) if i < 2 else text.rjust(width)
                               for i, (text, width) in enumerate(zip(row, widths))) + " |" for row in rows]
    rounds = max(run["round"] for run in results["runs"])
    return "\n".join([f"{results['machine']}; medians of {rounds} × {results['seconds']:g} s", "", *lines, "",
                      "Ratios divide embedded Quorate by libraft, and three processes by the other peers."])


def tics(units: list[str], first: int) -> str:
    """Powers of ten, in units that are a thousand apart."""
    return ", ".join(f"'{10 ** (power % 3)}{units[power // 3]}' 1e{power + first}" for power in range(3 * len(units)))


def plot(results: Results) -> str:
    """The picture, as a program for gnuplot."""
    lines: dict[str, list[str]] = {}
    drawn = {load.inflight: systems for load, systems in medians(results).items()
             if load.is_basic() and load.bytes == DRAWN_BYTES}
    if not drawn:
        raise Problem(f"--svg draws the closed loops with {DRAWN_BYTES} B records on one partition, and none was measured")
    for systems in drawn.values():
        for name, own in systems.items():
            lines.setdefault(name, []).append(f"{own['per_s']} {own['p99_us']}")
    counts = " / ".join(f"{inflight:,}" for inflight in drawn)
    rates, waits = ([own[figure] for systems in drawn.values() for own in systems.values()]
                    for figure in ("per_s", "p99_us"))
    return "\n".join([
        "set encoding utf8",
        "set terminal svg size 860,540 dynamic noenhanced font 'sans-serif,14'",
        f"set title 'Three replicas on one disk, {DRAWN_BYTES} B records, {counts} in flight' tc '{INK}'",
        f"set xlabel 'acknowledged records a second (right is better)' tc '{INK}'",
        f"set ylabel 'p99 latency (down is better)' tc '{INK}'",
        "set logscale xy",
        f"set xrange [{min(rates) / 2}:{max(rates) * 2}]",
        f"set yrange [{10 ** math.floor(math.log10(min(waits) / 1.2)) * 0.999}:{max(waits) * 2}]",
        f"set xtics nomirror tc '{INK}' ({tics(['', ' k', ' M'], 0)})",
        f"set ytics nomirror tc '{INK}' ({tics([' µs', ' ms', ' s'], 0)})",
        f"set border 3 lc '{INK}'",
        f"set grid lt 1 lw 0.3 lc '{INK}'",
        "set bmargin at screen 0.34",
        f"set key at screen 0.55,0.01 center bottom Left reverse maxrows 5 samplen 4 tc '{INK}'",
        "plot " + ", ".join(f"'-' with linespoints {PENS[name]} ps 0.9 title '{title(results, name)}'"
                            for name in lines),
        *(line for points in lines.values() for line in [*points, "e"]), ""])


def read(path: str) -> Results:
    with open(path, encoding="utf-8") as text:
        try:
            results: Results = json.load(text)
            table(results)
            if not all(re.fullmatch(r"[\d.]+", version) for version in results["versions"].values()):
                raise ValueError  # gnuplot would take it for a command
        except (ValueError, LookupError, TypeError, AttributeError, ZeroDivisionError):
            raise Problem(f"{path} is not what --json writes") from None
    return results


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("--only", metavar="NAME,...", default=",".join(peers.SYSTEMS), help="the systems (default %(default)s)")
    add("--rows", metavar="NAME,...", default=",".join(ROWS), help="the loads (default %(default)s)")
    add("--rounds", type=int, default=5, metavar="N", help="turns of each system (default 5)")
    add("--seconds", type=float, default=1, metavar="S", help="measured time of each load (default 1)")
    add("--warmup", type=float, default=0.3, metavar="S", help="of load before that (default 0.3)")
    add("--jvm-warmup", type=float, default=150, metavar="S", help="of load before Kafka's first turn (default 150)")
    add("--batch", type=int, metavar="N", help="the most records in a peer's batch; default: a number for each peer")
    add("--json", metavar="FILE", help="write every run there")
    add("--svg", metavar="FILE", help="draw p99 over throughput there")
    add("--from", dest="source", metavar="FILE", help="measure nothing: print and draw what --json wrote")
    add("--build", type=lambda path: str(os.path.abspath(path)), default="build", metavar="DIR", help="build directory (default build)")
    add("--dir", default=scratch(), metavar="DIR", help="on the disk to measure (default %(default)s)")
    arguments = parser.parse_args()
    if not (arguments.rounds > 0 and 0 < arguments.seconds < math.inf and 0 <= arguments.warmup < math.inf):
        parser.error("--rounds and --seconds must be above 0, and --warmup at least 0")
    if not 0 <= arguments.jvm_warmup < math.inf:
        parser.error("--jvm-warmup must be at least 0")
    if arguments.batch is not None and (arguments.batch < 1 or arguments.batch.bit_count() != 1):
        parser.error("--batch: a power of two, so that it divides every load")
    if not set(arguments.only.split(",")) <= set(peers.SYSTEMS):
        parser.error(f"--only: choose among {', '.join(peers.SYSTEMS)}")
    if not set(arguments.rows.split(",")) <= set(ROWS):
        parser.error(f"--rows: choose among {', '.join(ROWS)}")
    return arguments


def main() -> None:
    arguments = parse()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    names = [] if arguments.source else [name for name in peers.SYSTEMS if name in arguments.only.split(",")]
    try:
        require(names, bool(arguments.svg))
        results = read(arguments.source) if arguments.source else measure_all(names, arguments)
        print(table(results))
        if arguments.svg:
            picture = peers.output(["gnuplot"], input=plot(results))
            with open(arguments.svg, "w", encoding="utf-8") as out:
                out.write(picture)
    except (Problem, OSError) as problem:
        sys.exit(f"bench-peers: {problem}")
    except KeyboardInterrupt:
        sys.exit(130)


if __name__ == "__main__":
    main()
