#!/usr/bin/env python3
"""What partitions take of the disk: little while they are empty, and as much as they need in use.

A segment file is as long as ever; what it takes is what `du` counts.
"""

import contextlib
import os
import time

import tap
import machines
import smalldisk
from cluster import Cluster, Problem, wait_for
from tap import Skip, check, diag, equal
from traffic import stop_and_compare

MIB = 1 << 20
EMPTY_BYTES = MIB // 2  # with its state, its folder, and what a few elections wrote
IMAGE_BYTES = 96 * MIB
CROWD = 64  # of them take 20 GiB where each prepares five whole segments
# Segments are as large as they are without a setting; memory is not.
SETTINGS = {"storage": {"stride": "1M", "window": "2M", "entry_max": "256K", "record_max": "256K",
                        "sessions": "64", "snapshot": "64G"}, **tap.PATIENT}


def taken_bytes(path):
    """What the files below a path take, and their folders."""
    total = 0
    for folder, _, files in os.walk(path):
        for name in [".", *files]:
            with contextlib.suppress(FileNotFoundError):
                total += os.lstat(os.path.join(folder, name)).st_blocks * 512
    return total


def group_bytes(nodes, node):
    """What each partition takes on a node."""
    data = nodes.data(node)
    return {name: taken_bytes(os.path.join(data, name))
            for name in os.listdir(data) if name.startswith("group-")}


def make(logs):
    return Cluster(tap.BUILD, settings=SETTINGS, logs=logs, one_process=True)


def append(nodes, log, partition, data):
    nodes.quorate("append", f"{log}/{partition}", input=data)


def in_use():
    """an empty partition takes little; one in use gets what it needs, and gives it back"""
    with make(("demo",)) as nodes:
        nodes.start()
        nodes.leader()
        taken = group_bytes(nodes, 1)
        diag(f"empty: {taken}")
        check(max(taken.values()) <= EMPTY_BYTES, f"an empty partition takes {taken}")
        written = int(nodes.fill(24) * MIB)
        taken = max(group_bytes(nodes, 1).values())
        diag(f"{written // MIB} MiB of records: {taken // MIB} MiB")
        check(taken >= written + 16 * MIB, f"{taken} bytes are taken by {written} of records")
        wait_for(lambda: all(max(group_bytes(nodes, node).values()) <= written * 5 // 4 + MIB
                             for node in nodes.nodes), 120, "what is not needed is given back")
        nodes.fill(8)
        stop_and_compare(nodes)


def crowded():
    """many partitions on a small disk: each takes records, also after kill -9 of all"""
    reason = smalldisk.unavailable()
    if reason:
        raise Skip(reason)
    with make((f"crowd:partitions={CROWD}",)) as nodes, contextlib.ExitStack() as stack:
        disks = []
        for node in nodes.nodes:
            try:
                disks.append(smalldisk.SmallDisk(os.path.join(nodes.directory, f"image-{node}"),
                                                 nodes.data(node), IMAGE_BYTES))
            except Problem as problem:
                raise Skip(problem) from None
            stack.callback(disks[-1].umount)
        stack.callback(nodes.close_processes)
        for begin in range(2):
            nodes.start()
            for partition in range(CROWD):
                append(nodes, "crowd", partition, b"%d\n" % begin)
            taken = group_bytes(nodes, 1)
            equal(len(taken), CROWD, "folders")
            diag(f"{sum(taken.values()) // MIB} MiB are taken, {disks[0].free_bytes() // MIB} free")
            check(max(taken.values()) <= EMPTY_BYTES, f"{max(taken.values())} bytes of one")
            nodes.kill_all()


def a_snapshot_too_many():
    """the nodes refuse a state machine's snapshot before the disk is full, and its previous one makes way at once"""
    if reason := smalldisk.unavailable():
        raise Skip(reason)
    settings = {"storage": {"segment": "4M", "stride": "4M", "segments_ahead": "1", "journal": "0"}}
    with Cluster(tap.BUILD, nodes=1, settings=settings, logs=("demo", "large:partitions=3")) as nodes, contextlib.ExitStack() as stack:
        disk = smalldisk.SmallDisk(os.path.join(nodes.directory, "image"), nodes.data(1), 256 * MIB)
        stack.callback(disk.umount)
        stack.callback(nodes.close_processes)
        nodes.start()
        machine = stack.enter_context(machines.connect(nodes)).machine("large", machines.Ballast(48))
        for _ in range(2):
            machines.snapshot(machine)
        disk.fill(40 * MIB)
        time.sleep(1.5)  # The node measures its disk once a second.
        machine.submit("x").result(60)
        machine.request_snapshot()
        machines.await_warning("too little room for a snapshot")
        wait_for(lambda: disk.free_bytes() > 56 * MIB, 25, "the previous snapshot's space")
        append(nodes, "demo", 0, b"x\n")


def too_small():
    """a disk without room for all: the node says what they need, and the rest works"""
    reason = smalldisk.unavailable()
    if reason:
        raise Skip(reason)
    with make((f"crowd:partitions={CROWD}",)) as nodes, contextlib.ExitStack() as stack:
        disk = smalldisk.SmallDisk(os.path.join(nodes.directory, "image"), nodes.data(1), IMAGE_BYTES)
        stack.callback(disk.umount)
        stack.callback(nodes.close_processes)
        disk.fill(CROWD * EMPTY_BYTES // 4)
        nodes.start()
        said = [line for line in nodes.output(1).splitlines() if "DISK FULL" in line]
        diag(said)
        check(said and f"{CROWD} new partitions" in said[0], "nothing is said of the disk")
        append(nodes, "crowd", 0, b"other nodes have room\n")
        wait_for(lambda: b"no space" in nodes.quorate("status", check=False).stderr, 60,
                 "the status says who has no space")


if __name__ == "__main__":
    tap.keep_mounts_private()
    tap.run([in_use, crowded, a_snapshot_too_many, too_small])
