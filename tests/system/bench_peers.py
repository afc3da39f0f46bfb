#!/usr/bin/env python3
"""What `scripts/bench peers` computes, prints and cleans up. No peer is needed, and none runs."""

import contextlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest.mock
import xml.etree.ElementTree as xml

import tap
from benchmarks import command, host, peers_bench, rounds, systems as peers
from cluster import Problem, wait_for
from tap import check, equal

SCRIPT = os.path.join(tap.SOURCE, "scripts/bench-peers")

# system: (records/s, p50, p99) of each round
ROUNDS = {"embedded": [(900, 10, 40), (100, 30, 20), (800, 20, 90)], "libraft": [(200, 80, 400)] * 3,
          "processes": [(600, 50, 70)] * 3, "etcd": [(2, 1000, 7000)] * 3}
RESULTS = {"machine": "a machine", "versions": {"etcd": "3.4.23"}, "seconds": 1, "runs": [
    {"round": number, "system": system, "bytes": size, "inflight": inflight, "per_s": rate * inflight,
     "p50_us": p50, "p99_us": p99}
    for system, figures in ROUNDS.items() for number, (rate, p50, p99) in enumerate(figures, 1)
    for size, inflight in ((64, 64), (64, 1), (1024, 4096))]}


def run(*arguments, status=0, **options):
    done = subprocess.run([sys.executable, SCRIPT, *arguments], capture_output=True, text=True, check=False,
                          timeout=60, **options)
    equal(done.returncode, status, f"exit status of {arguments}, after {done.stderr!r}")
    return done.stdout + done.stderr


def saved(directory, results):
    path = os.path.join(directory, "results.json")
    with open(path, "w", encoding="utf-8") as out:
        json.dump(results, out)
    return path


def counting():
    """the rate is of what was acknowledged in the measured time, the latency of what was sent in it"""
    second = 10**9
    batches = [(0, 5), (0, second + 5), (second // 2, second + 6), (3 * second - 1, 5 * second - 1)]
    batches += [(second, second + 1000 * us) for us in range(1, 100)]
    lines = "".join(f"{sent} {acked}\n" for sent, acked in batches)
    load = peers.Load(64, 8, 1, 2, 4)
    equal(peers.figures(lines, load, 4),
          {"per_s": 101 * 4 / 2, "p50_us": 50, "p99_us": 99, "longest_us": 2e6, "verified": 103 * 4, "batch_records": 4}, "figures")
    equal(peers.figures(f"{second} {second + 1000}\n{3 * second - 1} {5 * second - 1}", load, 4)["p99_us"], 2e6,
          "p99 with a batch that ends after the measured time")
    equal([peers.figures(f"{second} {second + 1000} {5 * second}", load, 1)[name] for name in ("per_s", "p50_us")],
          [1 / 2, 4e6], "a consumer ends the latency, and the acknowledgement counts for the rate")
    stalled = f"0 {2 * second}\n" + f"{4 * second} {5 * second}\n"
    equal(peers_bench.patiently(lambda load: peers.figures(stalled, load, 4), load)["seconds"], 8,
          "seconds of a run in which nothing was sent at first")


def options(**given):
    return command.parser_of("peers", "bench").parse_args([f"--{name}={value}" for name, value in given.items()])


def same_load():
    """every peer has exactly the records in flight that a row names"""
    for turn in peers_bench.plan([name for name, system in peers.SYSTEMS.items() if system.against], options()).values():
        for name, row, load in turn:
            batches, records = load.split()
            equal(batches * records, row.inflight or peers.OPEN_LANES, f"in flight at {name}")
            check(records <= peers.SYSTEMS[name].batch_max, f"{records} records in a batch of {name}")
            equal(batches % row.partitions, 0, f"batches beyond an equal share of each partition at {name}")


def planning():
    """--rows chooses loads, a system gets only those that it can take, and both Kafkas share a turn"""
    planned = peers_bench.plan(["kafka-flush", "kafka", "redis"], options(rows="64,wide-1024"))
    equal({first: [(name, load.partitions, load.flags) for name, _, load in turn] for first, turn in planned.items()},
          {"kafka-flush": [("kafka-flush", 1, ("-flush",)), ("kafka-flush", 64, ("-flush",)), ("kafka", 1, ()),
                           ("kafka", 64, ())], "redis": [("redis", 1, ())]}, "turns")
    planned = peers_bench.plan(list(peers.SYSTEMS), options(rows="16-transactions"))
    equal({name: load.split() for turn in planned.values() for name, _, load in turn},
          dict.fromkeys(["processes", "kafka-flush", "kafka"], (16, 1)), "who runs transactions, and how many")


def pausing(directory):
    """a lasting system starts once and is paused while another runs; the others start for each turn"""
    servers, seen = [], []

    def state(server):
        with open(f"/proc/{server.pid}/stat", encoding="utf-8") as text:
            return text.read().rpartition(")")[2].split()[0]

    def start(place, _loads):
        own = place.serve(0, ["sleep", "100"])
        servers.append(own)

        def measure(_load):
            alive = [server for server in servers if server.returncode is None]
            wait_for(lambda: all((state(server) == "T") == (server is not own) for server in alive), 10, "a pause")
            seen.append((servers.index(own), len(alive)))
            return {"per_s": 1, "p50_us": 1, "p99_us": 1}
        return measure

    systems = {"a": peers.System("a", start, lasting=True), "b": peers.System("b", lambda *given: start(*given))}
    arguments = options(rows="1", rounds=2, dir=directory)
    rounds.stolen_time.limit_percent = 100  # a repeated round would be seen twice
    before = os.listdir(directory)
    with unittest.mock.patch.dict(peers.SYSTEMS, systems), unittest.mock.patch("os.sync"):
        list(peers_bench.take_turns(peers_bench.plan(["a", "b"], arguments), arguments))
    equal(seen, [(0, 1), (1, 2), (2, 2), (0, 1)], "the server of each turn, and the servers alive then")
    equal([server.returncode for server in servers], [-9] * 3, "the servers' ends")
    equal(os.listdir(directory), before, "what is left")


def turns():
    """each round has every system once, and begins with the next"""
    equal(rounds.turns(["a", "b", "c"], 2), [(1, "a"), (1, "b"), (1, "c"), (2, "b"), (2, "c"), (2, "a")], "turns")


def table(directory):
    """--from prints medians, and divides by each peer the Quorate that is like it"""
    rows = [[cell.strip() for cell in line.split("|")[2:-1]]
            for line in run("--from", saved(directory, RESULTS)).splitlines() if "64 B, 1 in" in line]
    equal(rows, [["Quorate, embedded", "800", "100 to 900", "20", "40", "", "", ""],
                 ["libraft, an entry per record", "200", "200 to 200", "80", "400", "4.00", "0.250", "0.100"],
                 ["Quorate, three processes", "600", "600 to 600", "50", "70", "", "", ""],
                 ["etcd 3.4.23", "2", "2 to 2", "1,000", "7,000", "300", "0.0500", "0.0100"]], "rows")


def other_rows(directory):
    """loads with partitions or a consumer have rows of their own, and stay out of the picture"""
    wide = [{**one, "partitions": 64, "follow": True, "per_s": 7} for one in RESULTS["runs"] if one["inflight"] == 64]
    results = {**RESULTS, "runs": RESULTS["runs"] + wide}
    lines = [line for line in run("--from", saved(directory, results)).splitlines() if "Quorate, three" in line]
    equal([[cell.strip() for cell in line.split("|")[1:4:2]] for line in lines if "64 in flight" in line],
          [["64 B, 64 in flight", "38,400"], ["64 B, 64 in flight, 64 partitions, to a consumer", "7"]], "rows")
    equal(peers_bench.plot(results), peers_bench.plot(RESULTS), "the picture")


def disturbed(directory):
    """--from marks the rows that have disturbed rounds"""
    runs = [{**one, "stolen_percent": 20 * one["round"], "disturbed": one["system"] == "etcd" and one["round"] < 3} for one in RESULTS["runs"]]
    marked = [line for line in run("--from", saved(directory, {**RESULTS, "runs": runs})).splitlines() if "disturbed" in line]
    equal(["etcd" in line and "(2 disturbed, up to 40 % stolen)" in line for line in marked], [True] * 3, "marks")


def aeron_settings():
    """Aeron syncs its log and shares its threads, and --aeron overrides one property or all idle strategies"""
    usual = peers.aeron_properties(options().aeron)
    equal([usual[f"aeron.{name}"] for name in ("archive.file.sync.level", "archive.catalog.file.sync.level", "cluster.file.sync.level",
                                               "threading.mode", "archive.threading.mode")], ["1", "1", "1", "SHARED", "SHARED"], "defaults")
    channel = "aeron:udp?term-length=1m"
    equal(peers.aeron_properties(options(aeron=f"aeron.cluster.log.channel={channel}").aeron), {**usual, "aeron.cluster.log.channel": channel}, "a channel")
    idle = {name: value for name, value in peers.aeron_properties(["idle=spin", "aeron.cluster.idle.strategy=noop"]).items() if "idle" in name}
    equal((idle.pop("aeron.cluster.idle.strategy"), set(idle.values())), ("noop", {"spin"}), "idle strategies")


def cpu_demand(directory):
    """a thread that mostly waits for a CPU counts as busy, and --from prints the medians of such figures"""
    demand = peers.cpu_demand({"starved": (5, 5), "asleep": (9, 9), "ended": (1, 1)}, {"starved": (5, 7), "asleep": (9, 9), "new": (1, 0.5)}, 2)
    equal(demand, {"cpus": 0.5, "waiting_threads": 1.25, "busy_threads": 2}, "the demand")
    runs = [{**RESULTS["runs"][0], "system": "aeron", **demand, "jit_cpus": jit} for jit in (0, 0.25, 1)]
    last = run("--from", saved(directory, {**RESULTS, "runs": RESULTS["runs"] + runs})).strip().splitlines()[-1]
    equal([cell.strip() for cell in last.split("|")[1:-1]], ["64 B, 64 in flight", "2", "0.5", "1.25", "0.25"], "the last row")


def lasting_client(directory):
    """a piped client answers one command after another, and half an answer is a failure"""
    with peers.Place(tap.BUILD, directory) as place:
        client = place.serve(0, ["sh", "-c", "for n in 1 2; do read word; echo $n; echo $word; echo; done; read word; echo 3; echo lost >&2"], piped=True)
        equal([peers.ask(client, word) for word in "ab"], ["1\na\n", "2\nb\n"], "the answers")
        for word in "cd":
            with contextlib.suppress(Problem):
                raise tap.Failure(f"an ended client answered {peers.ask(client, word)!r}")
        equal(place.last_words(), "\n0.out: lost", "its complaint")


def points():
    """a line goes through the medians of the small records, by what is in flight"""
    equal(set(peers_bench.PENS), set(peers.SYSTEMS), "the systems that have a pen")
    check("\n800 40\n51200 40\ne\n200 400\n12800 400\ne\n" in peers_bench.plot(RESULTS), peers_bench.plot(RESULTS))


def picture(directory):
    """--svg draws a picture that names every system"""
    if not shutil.which("gnuplot"):
        raise tap.Skip("no gnuplot")
    path = os.path.join(directory, "peers.svg")
    run("--from", saved(directory, RESULTS), "--svg", path)
    texts = {text.strip() for text in xml.parse(path).getroot().itertext()}
    check({"Quorate, embedded", "Quorate, three processes", "etcd 3.4.23"} <= texts, f"texts: {texts}")


def refusals(directory):
    """a missing peer names packages that install-deps knows; wrong options and files are refused"""
    said = run("--only", "redis", "--svg", "x.svg", status=1, env={**os.environ, "PATH": directory})
    for words in ("redis needs redis-server redis-tools", "gnuplot-nox", "scripts/install-deps peers"):
        check(words in said, f"{words!r} is not in {said!r}")
    check("install Go" in run("--only", "nats", status=1, env={**os.environ, "PATH": directory}), "the missing toolchain is not named")
    with open(os.path.join(tap.SOURCE, "scripts/packages.txt"), encoding="utf-8") as text:
        listed = {line.split()[1] for line in text if line.startswith("peers ")}
    equal({package for system in peers.SYSTEMS.values() for package in system.needs} - listed, set(), "unlisted")
    for option, value in (("--only", "pigeon"), ("--rows", "2"), ("--rounds", "0"), ("--batch", "100"),
                          ("--seconds", "nan"), ("--jvm-warmup", "-1"), ("--aeron", "idle"), ("--aeron", "mtu=8k")):
        check(option in run(option, value, status=2).splitlines()[-1], f"{option} is not named")
    for wrong in ([], {**RESULTS, "runs": []}, {**RESULTS, "versions": {"etcd": "3'"}}):
        check("is not what --json writes" in run("--from", saved(directory, wrong), status=1), f"{wrong}")
    check("run scripts/build" in run("--only", "embedded", "--build", directory, status=1), "an empty build")


def cleaning(directory):
    """after a failure no server runs and no directory is left"""
    before = os.listdir(directory)
    try:
        with peers.Place(tap.BUILD, directory) as place:
            server = place.serve(0, ["sleep", "100"])
            host.output(["sh", "-c", "echo it is lost >&2; exit 1"])
    except Problem as problem:
        check(str(problem).endswith("exit 1: it is lost\n"), f"it said {problem}")
    else:
        raise tap.Failure("a harness failed, and nobody noticed")
    equal(server.returncode, -9, "the server's end")
    equal(os.listdir(directory), before, "what is left")


if __name__ == "__main__":
    tap.run([counting, same_load, planning, pausing, turns, table, other_rows, disturbed, aeron_settings, cpu_demand, lasting_client,
             points, picture, refusals, cleaning], tempfile.TemporaryDirectory)
