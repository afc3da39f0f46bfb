#!/usr/bin/env python3
"""Nodes of the configuration that come up at another address, and files that disagree with the control log."""

import contextlib
import json
import os
import shutil

import tap
from cluster import wait_for
from controld import Daemons
from tap import check, equal

PATIENCE_S = 60
SETTINGS = {"dataplane": {"link": "host"}, "control": {"nodes": "1,2,3"}}


@contextlib.contextmanager
def make():
    with tap.small_cluster(SETTINGS, logs=("demo", "last")) as nodes, Daemons(nodes) as daemons:
        nodes.start()
        daemons.start()
        nodes.leader()
        yield nodes, daemons


def host(nodes, node, machine):
    return nodes.host(node).replace("127.0.0.1", f"127.0.0.{machine}")


@contextlib.contextmanager
def edited(nodes, *changes):
    """What starts meanwhile reads a file of its own, with these (old, new) texts."""
    shared = nodes.config
    with open(shared, encoding="utf-8") as file:
        text = file.read()
    for old, new in changes:
        check(old in text, f"{old} is not in the file")
        text = text.replace(old, new)
    nodes.config = os.path.join(nodes.directory, "own.ini")
    with open(nodes.config, "w", encoding="utf-8") as file:
        file.write(text)
    try:
        yield
    finally:
        nodes.config = shared


def restart(world, node, *changes):
    nodes, daemons = world
    daemons.stop(node)
    nodes.stop(node)
    with edited(nodes, *changes):
        daemons.start(node)
        nodes.start(node)


def moves(nodes):
    events = map(json.loads, nodes.quorate("events", "--from", "0", "-o", "json").stdout.splitlines())
    return [event["args"]["host"] for event in events if event["type"] == "node.move"]


def wait_said(daemons, node, text):
    wait_for(lambda: text in daemons.output(node), PATIENCE_S, f"daemon {node} says: {text}")


def nothing_has_moved(world):
    """Nodes that start where they were write no record"""
    nodes, daemons = world
    nodes.quorate("log", "alter", "demo", "--retention-age", "7d", "--yes")
    for node in nodes.nodes:
        restart(world, node)
        wait_said(daemons, node, "[log demo] has retention_age = 0, but the cluster uses 7d")
    equal(moves(nodes), [], "moves")


def the_command_applies_the_file(world):
    """A daemon says once where its file disagrees, with the command that applies the file"""
    nodes, daemons = world
    restart(world, 1, ("[log demo]\n", "[log demo]\nretention_age = 36h\n"))
    wait_said(daemons, 1, "'quorate log alter")
    nodes.quorate(*daemons.output(1).split("run 'quorate ")[1].split("'")[0].split(), "--yes")
    equal(daemons.api(2).get("/v1/logs/demo?fresh=1")["retention_age_ms"], 36 * 3600 * 1000, "the retention")
    equal(daemons.output(1).count("retention_age"), 1, "how often it was said")


def a_node_comes_up_elsewhere(world):
    """A node that is started with another host is reached there, and no other file changes"""
    nodes, _ = world
    restart(world, 3, (nodes.host(3), host(nodes, 3, 2)))
    wait_for(lambda: moves(nodes) == [host(nodes, 3, 2)], PATIENCE_S, "its address in the control log")
    nodes.quorate("append", "demo", input=b"one\n")
    nodes.wait_caught_up(3)


def a_copy_takes_nothing(world):
    """A copy of a node does not take its address while the node answers"""
    nodes, _ = world
    copy = nodes.data(3) + "-copy"
    nodes.stop(3)  # a running node renames files
    shutil.copytree(nodes.data(3), copy)
    restart(world, 3, (nodes.host(3), host(nodes, 3, 2)))
    nodes.wait_caught_up(3)
    real = nodes.processes[3]
    with Daemons(nodes) as others:
        others.log_path = lambda _: copy + ".log"
        try:
            with edited(nodes, (nodes.data(3), copy), ("/run\n", "/run-copy\n")):
                nodes.start(3)
                others.start(3)
            wait_said(others, 3, f"node 3 still answers at {host(nodes, 3, 2)}")
        finally:
            nodes.kill(3)
            nodes.processes[3] = real
    equal(moves(nodes), [host(nodes, 3, 2)], "moves")


def a_command_stands(world):
    """A move by command stands while the node still runs at the old place, and needs no second record"""
    nodes, daemons = world
    nodes.quorate("node", "move", "3", host(nodes, 3, 3))
    restart(world, 2)
    wait_said(daemons, 2, f"[node 3] has host = {nodes.host(3)}, but the cluster uses {host(nodes, 3, 3)}")
    restart(world, 3, (nodes.host(3), host(nodes, 3, 3)))
    wait_said(daemons, 3, "[log demo]")
    equal(moves(nodes), [host(nodes, 3, 2), host(nodes, 3, 3)], "moves")
    nodes.quorate("append", "demo", input=b"two\n")
    nodes.wait_caught_up(3)


def a_section_goes(world):
    """A log whose section was removed is deleted by the command that the daemons name"""
    nodes, daemons = world
    nodes.quorate("log", "alter", "last", "--retention-age", "1h", "--yes")
    nodes.quorate("log", "create", "after")  # a node that hosts this one has heard of the change
    for node in nodes.nodes:
        restart(world, node, (nodes.host(3), host(nodes, 3, 3)), ("[log last]\nreplicas = 1,2,3\n", ""))
        wait_said(daemons, node, "run 'quorate log delete last'")
    nodes.quorate("log", "delete", "last", "--yes")
    daemons.wait_ready(timeout_s=PATIENCE_S)
    equal(nodes.quorate("status", check=False).returncode, 0, "the exit code of status")


def another_section_takes_its_place(world):
    """A new section does not get the records and settings of the log that had its place"""
    nodes, _ = world
    nodes.stop(1)
    with edited(nodes, ("[log last]", "[log next]")):
        nodes.start(1, wait=False)
        wait_for(lambda: "[log next] is in the position that log last had" in nodes.output(1), PATIENCE_S, "node 1 refuses")


def restored_elsewhere():
    """Nodes that once moved keep their quorum after a restore at new addresses, and after one of the control log alone"""
    with make() as (nodes, daemons):
        backup = os.path.join(nodes.directory, "backup")
        for node in (2, 3):
            nodes.quorate("node", "move", str(node), nodes.host(node))
        nodes.quorate("log", "alter", "demo", "--retention-age", "7d", "--yes")  # a backup may lack the last commit
        nodes.quorate_log("backup", nodes.data(nodes.leader("_control")), "-o", backup)
        with edited(nodes, ("127.0.0.1", "127.0.0.9")):
            for folder, flags in (("", ()), ("/group-00000000", ("--group", "0"))):
                daemons.close()
                nodes.stop()
                for node in nodes.nodes:
                    data = nodes.data(node)
                    shutil.rmtree(data + "-control")
                    shutil.rmtree(data + folder)
                    nodes.quorate_log("restore", backup, data + "-new", "--node", str(node), *flags)
                    os.rename(data + "-new" + folder, data + folder)
                nodes.start()
                daemons.start()
                daemons.wait_ready(timeout_s=PATIENCE_S)
                equal(set(moves(nodes)[2:]), {host(nodes, 2, 9), host(nodes, 3, 9)}, "moves")
                nodes.quorate("append", "demo", input=b"one\n")
                nodes.wait_converged()


if __name__ == "__main__":
    os.environ.pop("QUORATE_API", None)
    tap.run([nothing_has_moved, the_command_applies_the_file, a_node_comes_up_elsewhere, a_copy_takes_nothing,
             a_command_stands, a_section_goes, another_section_takes_its_place, restored_elsewhere], make)
