#!/usr/bin/env python3
"""Data directories that are not what their node takes them for: not mounted, older, new.

Nothing that was acknowledged is lost by that, and the node says what is wrong.
"""

import os
import shutil

import tap
from cluster import wait_for
from tap import check, equal

LONG_S = 60


def append(nodes, text):
    """Each word is a record; all of them are acknowledged."""
    nodes.quorate("append", "demo", "--timeout", str(LONG_S), input="".join(f"{word}\n" for word in text.split()).encode())


def read(nodes):
    return nodes.quorate("read", "demo", "--from", "start").stdout.decode().split()


def is_served(nodes):
    return nodes.quorate("append", "demo", "--timeout", "2", input=b"", check=False).returncode == 0


def role_of(nodes, node):
    return nodes.replicas().get(node, {}).get("role")


def witness(nodes, node):
    """The file by which the node notices an older copy. Without it, the whole machine has gone back."""
    return f"{nodes.config}.witness-{node}"


def says(nodes, node, words):
    wait_for(lambda: words in nodes.output(node), LONG_S, f"node {node} says '{words}'")


def not_mounted():
    """an empty directory neither votes nor acknowledges: the record of the others is still there"""
    with tap.small_cluster() as nodes:
        nodes.start()
        append(nodes, "one")
        nodes.wait_converged()
        nodes.stop(3)
        append(nodes, "two")
        nodes.stop(1, 2)
        shutil.move(nodes.data(2), nodes.data(2) + ".unmounted")
        nodes.start(2, 3)
        says(nodes, 2, "it has served before")
        wait_for(lambda: role_of(nodes, 2) == "non-voter", LONG_S, "node 2 does not count")
        check(nodes.group()["leader"] in (0, None), "two nodes lead without the third, which has the record")
        nodes.start(1)
        append(nodes, "three")
        equal(read(nodes), ["one", "two", "three"], "the log")
        nodes.wait_caught_up(2)
        nodes.wait_voter(2, timeout_s=LONG_S)
        nodes.wait_converged()

        # The disk is found, and mounted: it is an older copy now.
        nodes.stop(2)
        shutil.rmtree(nodes.data(2))
        shutil.move(nodes.data(2) + ".unmounted", nodes.data(2))
        nodes.start(2)
        nodes.wait_converged()
        append(nodes, "four")
        equal(read(nodes), ["one", "two", "three", "four"], "the log")
        tap_stop(nodes)


def tap_stop(nodes):
    nodes.wait_converged()
    nodes.stop()
    identical, said = nodes.replicas_identical()
    check(identical, said)


def only_replica():
    """a log that only this node has does not begin anew in an empty directory; mounted, it is there"""
    logs = {"log lone": {"replicas": "2"}, "log spare": {"replicas": "2", "standby": "3"}}
    with tap.small_cluster(settings=logs) as nodes:
        nodes.start()
        append(nodes, "one")
        for log in ("lone", "spare"):
            nodes.quorate("append", log, "--timeout", str(LONG_S), input=b"one\n")
        nodes.stop(2)
        shutil.move(nodes.data(2), nodes.data(2) + ".unmounted")
        for start in range(2):
            nodes.start(2)
            if start == 0:
                says(nodes, 2, "log lone/0 was on node 2 alone")
                says(nodes, 2, "log spare/0 began on node 2 alone")
            for log in ("lone", "spare"):
                refused = nodes.quorate("append", log, "--timeout", "2", input=b"two\n", check=False)
                check(refused.returncode != 0, f"{log} was lost, and takes records")
            nodes.stop(2)
        told = nodes.quorate("verify", nodes.data(2), check=False).stdout.decode()
        check("group-00000002: this node has lost the log" in told, told)
        shutil.rmtree(nodes.data(2))
        shutil.move(nodes.data(2) + ".unmounted", nodes.data(2))
        nodes.start(2)
        for log in ("lone", "spare"):
            nodes.quorate("append", log, "--timeout", str(LONG_S), input=b"two\n")
            equal(nodes.quorate("read", log, "--from", "start").stdout.decode().split(), ["one", "two"], log)


def only_founder():
    """a log that began on one node, and has others now, shows that a log of that node alone was lost"""
    logs = {"log demo": {"replicas": "2", "standby": "1,3"}, "log lone": {"replicas": "2"}}
    with tap.small_cluster(settings=logs) as nodes:
        nodes.start()
        append(nodes, "one")
        nodes.quorate("append", "lone", "--timeout", str(LONG_S), input=b"one\n")
        nodes.quorate("member", "add", "demo", "1", "3", "--kept-up", "0.1")
        nodes.stop(2)
        shutil.rmtree(nodes.data(2))
        nodes.stop(1, 3)  # Node 2 must not decide before they have answered.
        nodes.start(2)
        says(nodes, 2, "until it has heard from node 1, 3")
        nodes.start(1, 3)
        says(nodes, 2, "log lone/0 was on node 2 alone")
        append(nodes, "two")
        equal(read(nodes), ["one", "two"], "the log")
        nodes.wait_voter(2, timeout_s=LONG_S)


def founders():
    """new nodes wait for all founders, say for whom, and go on without it when they are told to"""
    with tap.small_cluster() as nodes:
        nodes.start(1, 2)
        says(nodes, 1, "until it has heard from node 3")
        says(nodes, 2, "--new-cluster")
        check(not any(role == "leader" for role in map(lambda node: role_of(nodes, node), (1, 2))), "somebody leads")
        nodes.stop(1)
        nodes.start(1, flags=("--new-cluster",))
        append(nodes, "one")
        nodes.start(3)
        nodes.wait_caught_up(3)
        nodes.wait_voter(3, timeout_s=LONG_S)
        nodes.kill(1)
        append(nodes, "two")
        equal(read(nodes), ["one", "two"], "the log")
        nodes.start(1)
        tap_stop(nodes)


def older_copy():
    """an older copy of a whole machine is noticed by the leader, although nobody appends"""
    with tap.small_cluster() as nodes:
        nodes.start()
        append(nodes, "one")
        nodes.wait_converged()
        leader = nodes.leader()
        old = next(node for node in nodes.nodes if node != leader)
        nodes.stop(old)
        shutil.copytree(nodes.data(old), nodes.data(old) + ".copy")
        nodes.start(old)
        nodes.wait_converged()
        append(nodes, "two three four")
        nodes.wait_converged()
        nodes.stop(old)
        shutil.rmtree(nodes.data(old))
        os.rename(nodes.data(old) + ".copy", nodes.data(old))
        os.unlink(witness(nodes, old))
        nodes.start(old)
        nodes.wait_converged()
        nodes.wait_voter(old, timeout_s=LONG_S)
        nodes.kill(next(node for node in nodes.nodes if node not in (old, leader)))
        append(nodes, "five")
        equal(read(nodes), "one two three four five".split(), "the log")


def whose():
    """a copy of another node's directory is refused; one that was moved serves where it is now"""
    with tap.small_cluster() as nodes:
        nodes.start()
        append(nodes, "one")
        nodes.wait_converged()
        nodes.stop()
        os.rename(nodes.data(2), nodes.data(2) + ".moved")
        shutil.copytree(nodes.data(1), nodes.data(2))
        nodes.start(2, wait=False)
        equal(nodes.processes.pop(2).wait(LONG_S), 1, "exit status with another node's directory")
        check("belongs to node 1, not 2" in nodes.output(2), nodes.output(2))
        nodes.start(2, flags=("--data", nodes.data(2) + ".moved"))
        nodes.start(3)
        append(nodes, "two")
        equal(read(nodes), ["one", "two"], "the log")


def later_log():
    """a log that comes to nodes that have served begins without the one that is away"""
    with tap.small_cluster() as nodes:
        nodes.start()
        append(nodes, "one")
        wait_for(lambda: not any(os.path.exists(os.path.join(nodes.data(node), "unproven")) for node in nodes.nodes),
                 LONG_S, "the directories are known to be new")
        nodes.stop()
        with open(nodes.config, "a", encoding="utf-8") as config:
            config.write("[log later]\nreplicas = 1,2,3\n")
        nodes.start(1, 2)
        nodes.quorate("append", "later", "--timeout", str(LONG_S), input=b"one\n")


if __name__ == "__main__":
    tap.run([not_mounted, only_replica, only_founder, founders, older_copy, whose, later_log])
