"""The systems of scripts/bench-peers: what each needs, how it starts, and how it takes a load.

`start(place)` starts what lasts for a round and returns a function that measures one load. Every
process and port belongs to the Place, which ends them and removes its directory.
"""

import contextlib
import glob
import json
import math
import os
import shutil
import socket
import subprocess
import tempfile
from typing import Any, Callable, NamedTuple

from cluster import Cluster, Ports, Problem, mortal, wait_for

HARNESSES = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "tests/bench/peers")
GOPATH = "/usr/share/gocode"
PATIENCE_S = 120

Figures = dict[str, Any]


class TooShort(Problem):
    """No batch was sent, or none acknowledged, in the measured time."""


class Load(NamedTuple):
    size: int
    inflight: int
    warmup_s: float
    seconds: float
    batch_max: int  # records that a peer's client sends together

    def split(self) -> tuple[int, int]:
        """(batches in flight, records of each)"""
        records = min(self.inflight, self.batch_max)
        return self.inflight // records, records


Measure = Callable[[Load], Figures]


def output(command: list[Any], timeout_s: float = PATIENCE_S, **options: Any) -> str:
    words = [str(word) for word in command]
    try:
        done = subprocess.run(mortal(words), capture_output=True, text=True, check=False,
                              timeout=timeout_s, **options)
    except subprocess.TimeoutExpired:
        raise Problem(f"{' '.join(words)}: no end within {timeout_s:g} s") from None
    if done.returncode != 0:
        raise Problem(f"{' '.join(words)}: exit {done.returncode}: {done.stderr or done.stdout}")
    return str(done.stdout)


class Place(contextlib.ExitStack):
    """A new directory, with the servers that use it."""

    def __init__(self, build: str, parent: str) -> None:
        super().__init__()
        self.build = build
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

    def serve(self, replica: int, command: list[Any]) -> subprocess.Popen[bytes]:
        with open(f"{self.data(replica)}.out", "wb") as out:
            server = subprocess.Popen(mortal([str(word) for word in command]), stdin=subprocess.DEVNULL,
                                      stdout=out, stderr=out, start_new_session=True)
        self.callback(server.wait)
        self.callback(server.kill)
        return server

    def last_words(self) -> str:
        """What the servers printed last."""
        lines = []
        for path in sorted(glob.glob(os.path.join(glob.escape(self.directory), "*.out"))):
            with open(path, encoding="utf-8", errors="replace") as text:
                lines += [f"\n{os.path.basename(path)}: {line.rstrip()}" for line in text.readlines()[-3:]]
        return "".join(lines)


def figures(lines: str, load: Load, records: int) -> Figures:
    """Of a harness's batches, as `quorate bench` counts: the latency of those that were sent in the
    measured time, the rate of those that were acknowledged in it."""
    begin, end = load.warmup_s * 1e9, (load.warmup_s + load.seconds) * 1e9
    batches = [tuple(map(int, line.split())) for line in lines.splitlines()]
    waits = sorted(acked - sent for sent, acked in batches if begin <= sent < end)
    done = sum(begin <= acked < end for _, acked in batches)
    if not waits or not done:
        raise TooShort(f"{load.seconds:g} s are too short for {load.inflight} in flight: raise --seconds")
    return {"per_s": done * records / load.seconds,
            **{f"p{rank}_us": waits[math.ceil(len(waits) * rank / 100) - 1] / 1e3 for rank in (50, 99)},
            "verified": len(batches) * records, "batch_records": records}


def client(program: str, addresses: list[str], load: Load) -> Figures:
    batches, records = load.split()
    length_s = load.warmup_s + load.seconds
    lines = output([program, batches, records, load.size, length_s, *addresses], PATIENCE_S + 3 * length_s)
    return figures(lines, load, records)


# ---- Quorate ----

def quorate_bench(place: Place, load: Load, *where: str) -> Figures:
    result = json.loads(output(
        [os.path.join(place.build, "dataplane/quorate-bench"), *where, "--size", load.size, "--inflight",
         load.inflight, "--warmup", load.warmup_s, "--seconds", load.seconds, "-o", "json"],
        PATIENCE_S + 5 * (load.warmup_s + load.seconds)))
    if not result["acked"] or not result["histogram"]:
        raise TooShort("no record was sent, or none acknowledged, in the measured time")
    return {"per_s": result["throughput_per_s"], "p50_us": result["latency_us"]["p50"],
            "p99_us": result["latency_us"]["p99"], "verified": result["verified"], "report": result}


def quorate_embedded(place: Place) -> Measure:
    return lambda load: quorate_bench(place, load, "--embedded", "--dir", place.directory)


def quorate_processes(place: Place) -> Measure:
    nodes = place.enter_context(Cluster(place.build, place.directory, keep=True))
    nodes.start()
    nodes.leader()
    return lambda load: quorate_bench(place, load, "--endpoints", nodes.endpoints(), "--cluster", nodes.name,
                                      "--log", "demo")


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


def etcd(place: Place) -> Measure:
    clients, members = place.addresses(), place.addresses()
    everybody = ",".join(f"m{replica}=http://{address}" for replica, address in enumerate(members))
    for replica in range(3):
        place.serve(replica, [
            "etcd", "--name", f"m{replica}", "--data-dir", place.data(replica), "--initial-cluster", everybody,
            *(f"--{flag}-urls=http://{clients[replica]}" for flag in ("listen-client", "advertise-client")),
            *(f"--{flag}-urls=http://{members[replica]}" for flag in ("listen-peer", "initial-advertise-peer")),
            "--quota-backend-bytes", 8 << 30, "--max-txn-ops", 16384, "--max-request-bytes", 8 << 20,
            "--logger", "zap", "--log-level", "error"])
    wait_for(lambda: all(map(listens, clients)), 30, "etcd listens")
    return lambda load: client(place.harness("etcd"), clients, load)


def redis(place: Place) -> Measure:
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


def listens(address: str) -> bool:
    host, port = address.split(":")
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) == 0


class System(NamedTuple):
    title: str
    start: Callable[[Place], Measure]
    against: str = ""  # of a peer: the Quorate whose client runs where its own does
    batch_max: int = 0
    harness: str = ""
    needs: dict[str, str] = {}  # package: a program or file of it
    version: tuple[str, ...] = ()


LIBRAFT: dict[str, Any] = {
    "against": "embedded", "harness": "libraft", "version": ("pkg-config", "--modversion", "raft"),
    "needs": {"libraft-dev": "/usr/include/raft.h", "libuv1-dev": "/usr/include/uv.h"}}
SYSTEMS = {
    "embedded": System("Quorate, embedded", quorate_embedded),
    "libraft-packed": System("libraft, an entry per batch", lambda place: libraft(place, True),
                             batch_max=1024, **LIBRAFT),
    "libraft": System("libraft, an entry per record", lambda place: libraft(place, False),
                      batch_max=512, **LIBRAFT),
    "processes": System("Quorate, three processes", quorate_processes),
    "redis": System("Redis streams", redis, "processes", 128, "redis",
                    {"redis-server": "redis-server", "redis-tools": "redis-cli", "golang-go": "go"},
                    ("redis-server", "--version")),
    "etcd": System("etcd", etcd, "processes", 512, "etcd",
                   {"etcd-server": "etcd", "golang-go": "go",
                    "golang-etcd-server-dev": f"{GOPATH}/src/go.etcd.io/etcd/clientv3"}, ("etcd", "--version")),
}


def missing(needs: dict[str, str]) -> list[str]:
    return [package for package, sign in needs.items()
            if not (os.path.exists(sign) if os.path.isabs(sign) else shutil.which(sign))]


def build_harness(build: str, name: str) -> None:
    program = os.path.join(build, "peers", name)
    os.makedirs(os.path.dirname(program), exist_ok=True)
    if name == "libraft":
        command = ["cc", "-O2", "-Wall", "-Wextra", "-o", program, "libraft.c", "-lraft", "-luv"]
    else:
        command = ["go", "build", "-o", program, "load.go", f"{name}.go"]
    output(command, 600, cwd=HARNESSES, env={**os.environ, "GO111MODULE": "off", "GOPATH": GOPATH, "CGO_ENABLED": "0"})
