#!/usr/bin/env python3
"""Which nodes lead new logs, and how a node with many partitions is drained."""

import collections
import contextlib
import os
import subprocess
import time

import disk
import smalldisk
import tap
from cluster import wait_for
from controld import Daemons
from tap import equal
from traffic import Stream

PATIENCE_S = 60
SINGLES = ("a", "b", "c", "d")
LOGS = ("demo:partitions=8", *SINGLES)
SETTINGS = {"control": {"nodes": "1,2,3"}, "storage": {"sessions": "16"}}


@contextlib.contextmanager
def make():
    with tap.small_cluster(SETTINGS, nodes=4, logs=LOGS) as nodes, Daemons(nodes) as daemons:
        for node in nodes.nodes:
            nodes.start(node)
        daemons.start()
        yield nodes


def leads(nodes, *logs):
    """How many partitions of the logs each node leads, once all have a leader."""
    def counted():
        counts = collections.Counter(group["leader"] for group in nodes.status()["groups"] if group["log"] in logs)
        return all(counts) and dict(counts)

    return wait_for(counted, PATIENCE_S, f"leaders of {logs}")


def configured_logs(nodes):
    """Nodes that start one after the other lead equal shares of the configuration file's logs"""
    equal(leads(nodes, "demo"), {1: 2, 2: 2, 3: 2, 4: 2}, "leaders of a log's partitions")
    equal(leads(nodes, *SINGLES), {1: 1, 2: 1, 3: 1, 4: 1}, "leaders of logs with one partition")


def created_log(nodes):
    """Nodes lead equal shares of a created log"""
    nodes.quorate("log", "create", "orders", "--partitions", "48", "--nodes", "1,2,3")
    equal(leads(nodes, "orders"), {1: 16, 2: 16, 3: 16}, "leaders")


def drained_node(nodes):
    """A drain moves small partitions together: one after the other, they would take minutes"""
    done = nodes.quorate("node", "drain", "3", "--yes", check=False, timeout=PATIENCE_S)
    equal(done.returncode, 3, f"exit status, since the configuration file's logs stay: {done.stderr!r}")
    equal(sorted(leads(nodes, "orders", "demo")), [1, 2, 4], "nodes that lead")
    wait_for(lambda: all(sorted(replica["node"] for replica in group["replicas"]) == [1, 2, 4]
                         for group in nodes.status()["groups"] if group["log"] == "orders"),
             PATIENCE_S, "node 3 has given up its replicas")


def priorities(_):
    """Only the nodes with the highest priority lead, and they share the partitions"""
    with tap.small_cluster({"node 2": {"priority": "49"}}, logs=("demo:partitions=6",)) as nodes:
        nodes.start()
        equal(leads(nodes, "demo"), {1: 3, 3: 3}, "leaders")


def absent_controller(_):
    """A transfer ends in seconds although the node that leads the control log never had a daemon"""
    with tap.small_cluster(SETTINGS) as nodes, Daemons(nodes) as daemons:
        nodes.start()
        nodes.wait_healthy()
        nodes.quorate("member", "transfer", "_control", "1")
        daemons.start(2, 3)
        daemons.wait_ready(2, 3)
        successor = nodes.leader() % 3 + 1
        nodes.quorate("member", "transfer", "demo", str(successor), timeout=PATIENCE_S)
        equal(nodes.leader(), successor, "leader")


def slow_node(_):
    """Balancing gives no leaders to a node whose disk has just been slow, and a metric names that node"""
    if reason := smalldisk.unavailable():
        raise tap.Skip(reason)
    with tap.small_cluster(SETTINGS, logs=("demo:partitions=6",)) as nodes, Daemons(nodes) as daemons, contextlib.ExitStack() as stack:
        def is_slow():
            lines = daemons.api(2).ask("get", "/metrics").body.decode().splitlines()
            return any(line.startswith("quorate_node_slow{") and line.endswith('node="1"} 1') for line in lines)

        stack.callback(disk.mount(nodes, 1).umount)
        stack.callback(nodes.close_processes)
        nodes.start()
        nodes.wait_healthy()
        with Stream(nodes, "a", rate=100) as stream:
            daemons.start(2, 3)
            daemons.wait_ready(2, 3)
            subprocess.run(["fsfreeze", "--freeze", nodes.data(1)], check=True)
            try:
                wait_for(is_slow, PATIENCE_S, "node 1 counts as slow")
            finally:
                subprocess.run(["fsfreeze", "--unfreeze", nodes.data(1)], check=True)
            stream.finish()
        for partition in range(6):
            nodes.quorate("member", "transfer", f"demo/{partition}", "2")
        nodes.quorate("node", "balance", "on")
        wait_for(lambda: leads(nodes, "demo") == {2: 3, 3: 3}, PATIENCE_S, "the fast nodes share the leaders")
        time.sleep(3)
        equal(leads(nodes, "demo"), {2: 3, 3: 3}, "leaders")


if __name__ == "__main__":
    tap.keep_mounts_private()
    os.environ.pop("QUORATE_API", None)
    tap.run([configured_logs, created_log, drained_node, priorities, absent_controller, slow_node], make)
