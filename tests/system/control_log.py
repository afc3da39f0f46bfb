#!/usr/bin/env python3
"""The control log, group 0, with real processes: described, appended to, read and backed up like
any other log; held by the nodes that [control] names, and hosted by the others on standby."""

import os
import subprocess

import tap
from cluster import wait_for_data
from tap import check, equal

LOG = "_control"
LINES = b"".join(b'{"v":1,"type":"test","id":"%d"}\n' % number for number in range(200))


def make():
    return tap.small_cluster(nodes=4, settings={"control": {"nodes": "1,2,3"}})


def read(nodes):
    """What is committed; a new leader knows that once it has committed something itself."""
    wait_for_data(lambda: nodes.end(LOG) >= LINES.count(b"\n"), 60, "the records committed")
    return nodes.quorate("read", LOG, "--from", "start").stdout


def it_is_a_log(nodes):
    """It is served beside the others, and named in the status"""
    nodes.start()
    nodes.leader(LOG)
    nodes.leader()
    equal(nodes.group(LOG)["group"], 0, "the group of the control log")
    equal(nodes.group()["group"], 1, "the group of the first log of the file")
    nodes.quorate("append", LOG, input=LINES)
    check(read(nodes) == LINES, "what was read is not what was appended")


def one_waits(nodes):
    """A node that does not hold it hosts it on standby, and can be made a member"""
    check(4 in nodes.replicas(LOG), "node 4 does not host it")
    equal(nodes.replicas(LOG)[4]["last"], 0, "entries of node 4, which waits")
    nodes.quorate("member", "add", LOG, "4")
    nodes.wait_caught_up(4, LOG)
    nodes.quorate("member", "remove", LOG, "4", "--yes")


def it_survives(nodes):
    """It is there after a crash of all nodes"""
    nodes.kill_all()
    nodes.start()
    nodes.leader(LOG)
    check(read(nodes) == LINES, "what was read after the crash is not what was appended")


def it_is_in_a_backup(nodes):
    """A cluster that is made of a backup has it"""
    path = os.path.join(nodes.directory, "backup")
    nodes.quorate("backup", nodes.data(1), "-o", path)
    nodes.stop()
    for node in nodes.nodes:
        os.rename(nodes.data(node), nodes.data(node) + ".old")
        subprocess.run([nodes.binary("quorate"), "restore", path, nodes.data(node), "--node",
                        str(node)], check=True, stdout=subprocess.DEVNULL, timeout=60)
    nodes.start()
    nodes.leader(LOG)
    check(read(nodes) == LINES, "what was read after the restore is not what was appended")


if __name__ == "__main__":
    tap.run([it_is_a_log, one_waits, it_survives, it_is_in_a_backup], make)
