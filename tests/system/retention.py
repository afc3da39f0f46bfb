#!/usr/bin/env python3
"""Logs that give up what is old, and a node that was away meanwhile, with real processes and files.

What is kept is bounded on every disk, begins at the same record everywhere, and is readable from
there on; a reader of what is gone is told so. A node that lacks what is gone begins with the
snapshot of its leader, also if it is killed while it is filled.
"""

import glob
import os
import re
import struct
import time

import tap
import wire
from cluster import wait_for, wait_for_data
from segments import BLOCK, MAGIC, Segments, pread
from tap import check, diag, equal
from traffic import Stream, stop_and_compare

MIB = 1 << 20
KEPT = {"storage": {"segment": "2M", "stride": "1M", "snapshot": "2M", "segments_ahead": "2"}}
LOGS = ("demo:retention_bytes=8M",)
# What is kept, a segment that is not full, those that are ready, and two snapshots more.
MOST_BYTES = 48 * MIB
RECORD = b"x" * 2000


def disk_bytes(nodes, node):
    total = 0
    for path in glob.glob(os.path.join(nodes.data(node), "group-*", "*.seg")):
        try:
            total += os.stat(path).st_size
        except FileNotFoundError:
            pass  # given up meanwhile
    return total


def append(nodes, megabytes, record=RECORD):
    count = megabytes * MIB // len(record)
    lines = b"".join(b"%d %s\n" % (number, record) for number in range(count))
    nodes.quorate("append", "demo", input=lines)


def start_of(nodes):
    """The first record that is kept, as all that answer say."""
    return min((replica["start"] for replica in nodes.replicas().values()), default=0)


def stored_start(nodes, node):
    """The first record that a node's slots keep. The cutoff may hide later ones."""
    return struct.unpack_from("<Q", pread(os.path.join(Segments(nodes.data(node)).folder, "state"), 0, BLOCK), 144)[0]


def wait_gone(nodes, offset):
    wait_for(lambda: min((stored_start(nodes, node) for node in nodes.replicas()), default=0) > offset, 60, f"records up to {offset} are given up")


def old_records_go():
    """disks hold what is kept and no more; readers below are told where the log begins"""
    with tap.small_cluster(KEPT, logs=LOGS) as nodes:
        nodes.start()
        nodes.leader()
        for _ in range(3):
            before = nodes.end()
            append(nodes, 32)
            wait_gone(nodes, before)
            wait_for(lambda: max(disk_bytes(nodes, node) for node in nodes.nodes) <= MOST_BYTES, 60,
                     "the disks hold what is kept and little more")
        start = start_of(nodes)
        done = nodes.quorate("read", "demo", "--from", "0", "--count", "1", check=False)
        check(done.returncode != 0, "record 0 is read, and it was given up")
        text = done.stderr.decode()
        told = [int(number) for number in re.findall(r"\d+", text)]
        check(any(start <= number <= start_of(nodes) for number in told), f"no word of {start}: {text}")
        done = nodes.quorate("read", "demo", "--from", "start", "--count", "2")
        check(len(done.stdout.splitlines()) == 2, "two records from the start")
        nodes.kill_all()
        nodes.start()
        nodes.leader()
        # It is in the log, whatever the slots knew when they were killed.
        wait_for_data(lambda: start_of(nodes) >= start, 60, "the log begins no earlier than before")
        nodes.wait_converged()
        stop_and_compare(nodes)


FORGED_BLOCK = 1 << 40


def forged_record():
    """Sound headers of another cluster, 129 bytes apart: one block in 129 begins with one."""
    head = MAGIC + struct.pack("<HBB", 1, 2, 0)
    rest = struct.pack("<IQIIQQQI", 0, 1, 1, 0, 1 << 40, 1, FORGED_BLOCK, 1).ljust(116, b"\0")
    header = head + struct.pack("<I", wire.crc32c(head + bytes(4) + rest)) + rest
    check(b"\n" not in header, "a record is a line")
    return (header + b"x") * 400


def append_in_steps(nodes, steps, record):
    """In each step, one file expires and one is needed."""
    for _ in range(steps):
        append(nodes, 2, record)
        wait_for(lambda: (nodes.end() - start_of(nodes)) * len(record) < 20 * MIB, 60,
                 "retention keeps up")


def old_blocks_after(nodes, record):
    """Fill the log several times. Returns the blocks named by the headers that then lie after its ends."""
    nodes.start()
    nodes.leader()
    append_in_steps(nodes, 20, record)
    nodes.wait_converged()
    stop_and_compare(nodes)
    for node in nodes.nodes:
        said = nodes.quorate("verify", nodes.data(node)).stdout.decode()
        check("torn" not in said, f"old content is taken for a torn tail: {said}")
    return [entry.block for node in nodes.nodes for entry in Segments(nodes.data(node)).unused_headers()]


def files_keep_their_content():
    """reused files keep their content, unless a record in them looks like an entry"""
    crafted = forged_record()
    with tap.small_cluster(KEPT, logs=LOGS) as nodes:
        check(old_blocks_after(nodes, b"x" * len(crafted)), "no file has kept its entries")
        check(FORGED_BLOCK not in old_blocks_after(nodes, crafted), "a crafted header lies after the end of the log")


def expired_records_are_erased():
    """with erase_expired, reused files lose their content, although the log's format would let it stay"""
    with tap.small_cluster({"storage": {**KEPT["storage"], "erase_expired": "on"}}, logs=LOGS) as nodes:
        equal(old_blocks_after(nodes, RECORD), [], "old headers after the ends")
        equal(pread(os.path.join(Segments(nodes.data(1)).folder, "state"), 0, BLOCK)[4], 4, "version of the slots")


def fall_behind(nodes, node):
    """The node is away until the log begins behind what it has."""
    with Stream(nodes, "one") as one:
        nodes.wait_progress()
        nodes.kill(node)
        nodes.leader()
        end = nodes.end()
        append(nodes, 48)
        wait_gone(nodes, end)
        one.finish()


def filled_from_a_snapshot():
    """a node that was away too long is filled from a snapshot, and has what the others have"""
    with tap.small_cluster(KEPT, logs=LOGS) as nodes:
        nodes.start()
        away = next(node for node in nodes.nodes if node != nodes.leader())
        fall_behind(nodes, away)
        nodes.start(away)
        with Stream(nodes, "two") as two:
            nodes.wait_caught_up(away, timeout_s=60)
            nodes.wait_progress()
            two.finish()
        nodes.wait_converged()
        diag(f"MiB on the disks: {[disk_bytes(nodes, node) >> 20 for node in nodes.nodes]}")
        wait_for(lambda: disk_bytes(nodes, away) <= MOST_BYTES, 60, "what was there before is gone")
        stop_and_compare(nodes)


def commit_of(nodes, node):
    return nodes.replicas().get(node, {}).get("commit", 0)


def killed_while_it_is_filled():
    """kill -9 while it is filled, again and again: it goes on, and comes to the same"""
    with tap.small_cluster(KEPT, logs=LOGS) as nodes:
        nodes.start()
        away = next(node for node in nodes.nodes if node != nodes.leader())
        fall_behind(nodes, away)
        goal = max(commit_of(nodes, node) for node in nodes.nodes)
        with Stream(nodes, "two") as two:
            nodes.start(away)
            nodes.kill(away)
            for part in (0, 0.2, 0.4, 0.6, 0.8):
                nodes.start(away, wait=False)
                wait_for(lambda part=part: commit_of(nodes, away) > part * goal, 60,
                         "some of it is filled")
                nodes.kill(away)
            nodes.start(away)
            nodes.wait_caught_up(away, timeout_s=60)
            two.finish()
        nodes.wait_converged()
        stop_and_compare(nodes)


def empty_disk_is_filled():
    """a node that starts with nothing gets the state and the log that is kept"""
    with tap.small_cluster(KEPT, logs=LOGS) as nodes:
        nodes.start(1, 2, flags=("--new-cluster",))
        nodes.leader()
        append(nodes, 48)
        wait_gone(nodes, 100)
        started = time.monotonic()
        nodes.start(3)
        nodes.wait_caught_up(3, timeout_s=60)
        diag(f"filled in {time.monotonic() - started:.2f} s, its start included")
        nodes.wait_converged()
        stop_and_compare(nodes)


def a_slow_follower_is_named():
    """the status warns of a follower that still needs what retention wants to delete"""
    with tap.small_cluster({"storage": {**KEPT["storage"], "fill": "64K"}}, logs=LOGS) as nodes:
        nodes.start()
        slow = 1 + nodes.leader() % 3
        nodes.kill(slow)
        append(nodes, 24)
        wait_gone(nodes, 0)
        nodes.start(slow)

        def warned():
            append(nodes, 1)
            return any(text.startswith(f"RETENTION DELAYED: demo/0 on node {slow}") for text in nodes.status()["warnings"])
        wait_for(warned, 60, "the warning")


if __name__ == "__main__":
    tap.run([old_records_go, files_keep_their_content, expired_records_are_erased, filled_from_a_snapshot,
             killed_while_it_is_filled, empty_disk_is_filled, a_slow_follower_is_named])
