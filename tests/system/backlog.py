#!/usr/bin/env python3
"""What reading costs a node: bytes from its disk, and datagrams to clients on its own and on other machines.

Each node has a real address in a network namespace of its own (lab.py), and the test's namespace is another machine.
"""

import contextlib
import subprocess
import time

import lab
import tap
from cluster import wait_for
from segments import BLOCK, Segments
from tap import Skip, check, diag, equal

HOSTS = {1: f"{lab.CLIENTS}.1", 2: f"{lab.CLIENTS}.102", 3: f"{lab.CLIENTS}.3"}  # node 2's is a secondary address
LINES = b"".join(b"%06d:%s\n" % (key, b"x" * 1000) for key in range(4000))
FRAME_BYTES = 1500
QUIET_S = 7  # longer than settling an entry and the packer's delay


@contextlib.contextmanager
def make():
    settings = {f"node {node}": {"host": f"{host}:{lab.PORT}"} for node, host in HOSTS.items()}
    settings |= {f"log on{node}": {"replicas": str(node)} for node in (1, 2)}
    # The scrubber would add to the bytes that a node reads.
    # Its cache of eight strides must hold a frame of each partition of wide, and a frame has up to 410 KiB.
    settings |= {"dataplane": {"link": "host"}, "storage": {"scrub": "0", "windows": "2", "sessions": "64", "stride": "4M", "segment": "8M", "window": "16M"},
                 "log wide": {"replicas": "3", "partitions": "40"}, "log lone": {"replicas": "3", "partitions": "4"}}
    with lab.bridges(), lab.lab(settings) as (nodes, places):
        places[2].inside("addr", "add", f"{HOSTS[2]}/24", "dev", "eth1")
        nodes.start()
        for log in ("on1", "on2", "wide", "lone"):
            nodes.leader(log)
        yield nodes


def counters(nodes, node, protocol):
    with open(f"/proc/{nodes.processes[node].pid}/net/snmp", encoding="ascii") as file:
        names, values = (line.split()[1:] for line in file if line.startswith(protocol + ":"))
    return dict(zip(names, map(int, values)))


def datagrams(nodes, node, direction):
    return next(one for one in nodes.status()["nodes"] if one["node"] == node)["cores"][0][direction + "_datagrams"]


def run_on(nodes, machine, *arguments, **options):
    command = [*nodes.prefixes[machine], nodes.binary("quorate"), "--config", nodes.config, *arguments]
    return subprocess.run(command, capture_output=True, check=True, timeout=120, **options).stdout


def local(nodes):
    """a client on a node's machine sends and gets large datagrams, at a primary or a secondary address"""
    for node in (1, 2):
        def is_large(direction, *arguments, node=node, **options):
            before = datagrams(nodes, node, direction)
            run_on(nodes, node, *arguments, **options)
            count = datagrams(nodes, node, direction) - before
            diag(f"node {node}, {arguments[0]}: {count} datagrams")
            return count < len(LINES) / FRAME_BYTES / 2

        # The counts include heartbeats and retransmissions, of which a slow machine has more.
        wait_for(lambda: is_large("rx", "append", f"on{node}", input=LINES), 20, "large datagrams to the node")
        wait_for(lambda: is_large("tx", "read", f"on{node}", "--count", "4000"), 20, "large datagrams from the node")


def remote(nodes):
    """no datagram between machines needs IP fragments, even if the client has a node of its own"""
    for log in ("on2", "demo"):
        begin = nodes.end(log)
        run_on(nodes, 1, "append", log, input=LINES)
        check(run_on(nodes, 1, "read", log, "--from", str(begin)) == LINES, f"{log} has other records")
    for node in HOSTS:
        equal(counters(nodes, node, "Ip")["FragCreates"], 0, f"fragments from machine {node}")


def read_bytes(nodes):
    with open(f"/proc/{nodes.processes[3].pid}/io", encoding="ascii") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("read_bytes"))


def stored(nodes, log):
    """(the bytes of the log's frames and unpacked entries, the share of its entries that are packed)"""
    partitions = [Segments(nodes.data(3), group["group"]) for group in nodes.status()["groups"] if group["log"] == log]
    entries = [list(files.entries(files.slot().settled)) for files in partitions]
    size_bytes = sum(piece.blocks * BLOCK for each in entries for piece in {entry.frame or entry for entry in each})
    return size_bytes, sum(bool(entry.frame) for each in entries for entry in each) / sum(map(len, entries))


def read_once(nodes):
    """a node reads the backlog of many partitions from its disk once, and of packed entries only the frames"""
    def is_packer_done():
        before = read_bytes(nodes)
        return all(time.sleep(1) or read_bytes(nodes) == before for _ in range(QUIET_S))

    inputs = {"lone": (LINES[:len(LINES) // 2], "--window", "1"), "wide": (LINES * 16,)}  # wide pushes lone out of the node's memory
    for log, (lines, *options) in inputs.items():
        run_on(nodes, 3, "append", log, "--key-separator", ":", *options, input=lines)
    wait_for(is_packer_done, 120, "the node stops reading")
    for log, (lines, *_) in inputs.items():
        (size_bytes, packed), before = stored(nodes, log), read_bytes(nodes)
        equal(run_on(nodes, 3, "read", log).count(b"\n"), lines.count(b"\n"), "records")
        ratio = (read_bytes(nodes) - before) / size_bytes
        if read_bytes(nodes) == 0:
            raise Skip("the file system does not count reads")
        diag(f"{log}: {ratio:.2f} bytes read for each byte of log; {packed:.0%} of the entries are packed")
        check(0.4 <= ratio <= 1.2, f"the node read {ratio:.2f} times the size of {log}")
        check(log != "lone" or packed > 0.5, "most lone records are not packed")


if __name__ == "__main__":
    lab.enter_network()
    tap.run([local, remote, read_once], make)
