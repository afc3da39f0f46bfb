#!/usr/bin/env python3
"""Measure how long appends stall when the leader is killed, and when it hands over.

Usage: scripts/bench-failover [--rounds N] [--link memif|host] [--engine raft|paxos] [--stale RECORDS] [--build DIR] [--dir DIR]

Starts three quorated with default settings below DIR. A client of libquorate appends one record of 64
bytes at a time. A round ends the leadership in each of three ways, and takes the longest time between
two acknowledgements around it. For kill -9 it also reports how long the kernel took to close the sockets
of the process: the other nodes cannot detect its end earlier. A process that starts or ends takes a CPU from the
other nodes here, which shows in the longest wait; the row "nothing" is that wait without any cause.

With --stale, four nodes run Paxos. One follower misses so many records, the two others lose their link to each other,
and the leader freezes. Only the stale replica then reaches a quorum, and Raft would have no leader.
The machine should be idle otherwise.
"""
import argparse
import ctypes
import os
import select
import signal
import socket
import statistics
import sys
import threading
import time
from collections.abc import Callable

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(ROOT, "scripts")]

import cluster as clusters  # noqa: E402 (found by the line above)

HANDOVER = "  before its process ends"
CLOSING = "  until its sockets close"
RECORD = b"x" * 64
BEFORE = 100  # appends before the leadership ends,
AFTER_S = 0.1  # and for how long they go on after it
EARLY_S = 0.01  # a leader that stops has handed over by then, and its process has not begun to end


class Options(ctypes.Structure):
    """struct quorate_options"""
    _fields_ = [("endpoints", ctypes.c_char_p), ("cluster", ctypes.c_char_p), ("ticket", ctypes.c_void_p),
                ("ticket_bytes", ctypes.c_size_t), ("datagram_bytes", ctypes.c_uint32), ("timeout_ms", ctypes.c_uint32)]


class Producer:
    """A session of libquorate with the log."""

    def __init__(self, nodes: clusters.Cluster) -> None:
        self.library = ctypes.CDLL(os.path.join(nodes.build, "dataplane", "client", "libquorate.so"))
        self.library.quorate_strerror.restype = ctypes.c_char_p
        self.client, self.producer = ctypes.c_void_p(), ctypes.c_void_p()
        options = Options(nodes.endpoints().encode(), nodes.name.encode())
        self.check(self.library.quorate_connect(ctypes.byref(options), ctypes.byref(self.client)))
        self.check(self.library.quorate_producer_open(self.client, b"demo", 0, None, ctypes.byref(self.producer)))

    def check(self, error: int) -> None:
        if error:
            raise clusters.Problem(f"the client: {self.library.quorate_strerror(error).decode()}")

    def append(self) -> float:
        """When it was acknowledged."""
        self.check(self.library.quorate_append_wait(self.producer, RECORD, ctypes.c_size_t(len(RECORD)), None))
        return time.monotonic()

    def waits_ms(self, cause: Callable[[], object]) -> tuple[float, float]:
        """The longest wait for an acknowledgement while `cause` runs and a little after, and the longest early one."""
        for _ in range(BEFORE):
            last = self.append()
        thread = threading.Thread(target=cause)
        thread.start()
        began, longest, early, end = last, 0.0, 0.0, last + AFTER_S
        while last < end:
            now = self.append()
            longest = max(longest, now - last)
            early = longest if last < began + EARLY_S else early
            last = now
            if thread.is_alive():
                end = now + AFTER_S
        return longest * 1000, early * 1000


def kill(nodes: clusters.Cluster, node: int, closings_ms: list[float]) -> None:
    """kill -9. A connection to the node's administration socket shows when its sockets close."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as watch:
        watch.connect(os.path.join(nodes.directory, "run", f"admin-node{node}.sock"))
        began = time.monotonic()
        nodes.signal(node, signal.SIGKILL)
        select.select([watch], [], [], 10)
        closings_ms.append((time.monotonic() - began) * 1000)
    nodes.kill(node)


def measure(nodes: clusters.Cluster, rounds: int) -> dict[str, list[float]]:
    rows: dict[str, list[float]] = {name: [] for name in ("nothing", "transfer", "SIGTERM", HANDOVER, "kill -9", CLOSING)}
    causes: dict[str, Callable[[int], object]] = {
        "nothing": lambda leader: None,
        "transfer": lambda leader: nodes.quorate("member", "transfer", "demo", str(leader % 3 + 1)),
        "SIGTERM": nodes.stop,
        "kill -9": lambda leader: kill(nodes, leader, rows[CLOSING]),
    }
    producer = Producer(nodes)
    for _ in range(rounds):
        for name, cause in causes.items():
            leader = nodes.leader()
            longest_ms, early_ms = producer.waits_ms(lambda: cause(leader))
            rows[name].append(longest_ms)
            if name == "SIGTERM":
                rows[HANDOVER].append(early_ms)
            if leader not in nodes.processes:
                nodes.start(leader)
            nodes.wait_converged()
            if name == "transfer" and nodes.leader() == leader:
                raise clusters.Problem(f"{name}: node {leader} still leads")
    return rows


def measure_stale(nodes: clusters.Cluster, rounds: int, records: int) -> dict[str, list[float]]:
    times_ms = []
    producer = Producer(nodes)
    for _ in range(rounds):
        leader = nodes.leader()
        stale, *fresh = (node for node in nodes.nodes if node != leader)
        links = ((leader, stale), fresh)
        for link in links:
            nodes.link("down", *link)
        nodes.quorate("append", "demo", input=(RECORD + b"\n") * records)
        times_ms.append(producer.waits_ms(lambda: nodes.signal(leader, signal.SIGSTOP))[0])
        nodes.signal(leader, signal.SIGCONT)
        if nodes.leadership()[0] != stale:
            raise clusters.Problem(f"the stale node {stale} does not lead")
        for link in links:
            nodes.link("up", *link)
        nodes.wait_converged()
    return {"only a stale replica": times_ms}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--link", choices=("memif", "host"), default="memif")
    parser.add_argument("--engine", choices=("raft", "paxos"), default="raft")
    parser.add_argument("--stale", type=int, metavar="RECORDS", help="measure an election that only a stale replica can win")
    parser.add_argument("--build", default=os.path.join(ROOT, "build"))
    parser.add_argument("--dir", help="for the nodes' data, removed afterwards; default: below /var/tmp")
    arguments = parser.parse_args()
    if arguments.rounds < 1:
        parser.error("--rounds: at least 1")
    if arguments.stale is not None and (arguments.stale < 1 or arguments.engine != "paxos"):
        parser.error("--stale: at least 1, and with --engine paxos")
    if arguments.dir:
        os.environ["QUORATE_SCRATCH"] = arguments.dir
    count = 4 if arguments.stale else 3
    with clusters.Cluster(arguments.build, nodes=count, settings={"dataplane": {"link": arguments.link}}, engine=arguments.engine) as nodes:
        nodes.start()
        nodes.wait_rules(arguments.engine, count // 2 + 1)
        rows = measure_stale(nodes, arguments.rounds, arguments.stale) if arguments.stale else measure(nodes, arguments.rounds)
        for name, times_ms in rows.items():
            print(f"{name:26} median {statistics.median(times_ms):6.1f} ms"
                  f"  ({min(times_ms):.1f} to {max(times_ms):.1f}, {len(times_ms)} rounds)")


if __name__ == "__main__":
    try:
        main()
    except clusters.Problem as problem:
        sys.exit(f"bench-failover: {problem}")
