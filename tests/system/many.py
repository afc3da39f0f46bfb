#!/usr/bin/env python3
"""A log of a thousand partitions, from its creation to its deletion."""

import contextlib
import os
from concurrent.futures import ThreadPoolExecutor

import tap
from cluster import wait_for
from controld import Daemons
from tap import equal

PATIENCE_S = 180
PARTITIONS = 1000
USED = [*range(0, PARTITIONS, 25), PARTITIONS - 1]  # more than a core has windows
SETTINGS = {"control": {"nodes": "1,2,3"}, "storage": {"sessions": "16"}}


@contextlib.contextmanager
def make():
    with tap.small_cluster(SETTINGS) as nodes, Daemons(nodes) as daemons:
        nodes.start()
        daemons.start()
        nodes.leader("_control")
        yield nodes


def lines(partition):
    return "".join(f"{partition} {number}\n" for number in range(200)).encode()


def it_is_created_and_written(nodes):
    """It is created while the nodes run, and many partitions take appends at once"""
    nodes.quorate("log", "create", "many", "--partitions", str(PARTITIONS), "--timeout", str(PATIENCE_S),
                  timeout=2 * PATIENCE_S)
    nodes.wait_healthy(PATIENCE_S)
    equal(sum(group["log"] == "many" for group in nodes.status()["groups"]), PARTITIONS, "partitions")
    with ThreadPoolExecutor(20) as pool:
        list(pool.map(lambda one: nodes.quorate("append", f"many/{one}", input=lines(one)), USED))


def it_is_read_after_a_restart(nodes):
    """A node starts again with all of them, and each partition has its own records"""
    nodes.kill(2)
    nodes.start(2, wait=False)
    nodes.wait_healthy(PATIENCE_S)
    for partition in USED:
        equal(nodes.quorate("read", f"many/{partition}").stdout, lines(partition), f"partition {partition}")


def it_is_deleted(nodes):
    """It is deleted with all its files"""
    nodes.quorate("log", "delete", "many", "--yes")
    wait_for(lambda: all(len(os.listdir(nodes.data(node))) < 20 for node in nodes.nodes), PATIENCE_S, "its folders gone")
    nodes.wait_healthy(PATIENCE_S)
    equal(len(nodes.status()["groups"]), 2, "groups that are left")


if __name__ == "__main__":
    os.environ.pop("QUORATE_API", None)
    tap.run([it_is_created_and_written, it_is_read_after_a_restart, it_is_deleted], make)
