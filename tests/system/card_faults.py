#!/usr/bin/python3
"""A node's card fails, while clients, daemons and Kafka gateways still reach its host address. The cluster is that of lab.py."""

import contextlib
import json
import pathlib
import re
import time
import urllib.request

import lab
import tap
from cluster import wait_for, wait_for_data
from controld import Daemons
from doctor_network import dropping
from gateways import Gateways, batch
from tap import check, equal
from traffic import Stream, verify

RESTING = 6  # partitions


def states(nodes):
    return {member["node"]: member["network"] for member in nodes.status()["nodes"]}


def events(nodes, node):
    lines = nodes.quorate("--api", f"http://{nodes.daemons.address(node)}", "events", "-o", "json").stdout.splitlines()
    return [event["args"]["state"] for event in map(json.loads, lines) if event["type"] == "node.network" and event["args"]["node"] == node]


@contextlib.contextmanager
def following(nodes):
    """A reader that starts at the present leader. Yields a function that returns its output."""
    path = pathlib.Path(nodes.directory, "followed")
    with path.open("wb") as output, nodes.popen("read", "demo", "--follow", stdout=output) as reader:
        try:
            wait_for_data(path.read_bytes, 30, "the reader's first record")
            yield path.read_bytes
        finally:
            reader.terminate()


def through_gateway(nodes, node, value):
    with nodes.gateways.connect(node) as connection:
        def produce():
            error, offset = connection.produce("resting", batch(value))
            return error == 0 and offset + 1

        equal(connection.read("resting", wait_for(produce, 30, "a Kafka append"))[-1], value, "the gateway's last record")


def fail(nodes, state, *matches, cores=(0, 1)):
    """Fail the card of the node that leads demo, which is on core 1."""
    node, name = nodes.leader(), f"{state}{len(cores)}"

    def is_shunned():
        return all(group["leader"] not in (None, node) for group in nodes.status()["groups"] if group["group"] % 2 in cores)

    with Stream(nodes, name, rate=100) as stream, following(nodes) as followed:
        through_gateway(nodes, node, b"before")
        with dropping(*(match.format(node) for match in matches)):
            wait_for(is_shunned, 30, "other leaders")
            nodes.wait_progress()
            stream.finish()
            end = nodes.end()
            wait_for_data(lambda: followed().count(b"\n") >= end, 20, "the reader's last record")
            through_gateway(nodes, node, name.encode())
            equal(nodes.quorate("--endpoints", f"{lab.CLIENTS}.{node}:{lab.PORT}", "read", "demo").stdout.count(b"\n"), end,
                  "records for a client that knows only this node")
            wait_for(lambda: states(nodes) == {each: state if each == node else "up" for each in nodes.nodes}, 30, state)
            wait_for(lambda: state in events(nodes, node)[-2:], 30, "the event, at the node's own daemon")
            check(re.search(rf"node {node} [^;\n]*(peers|card).*doctor --network", nodes.quorate("status", check=False).stderr.decode()), "the status")
            wait_for(lambda: f"node {node} (core 1)" in nodes.output(node), 30, "the node's log")
            with urllib.request.urlopen(f"http://{nodes.daemons.address(node)}/metrics", timeout=60) as page:
                check(re.search(rf'quorate_node_network_state{{.*node="{node}"}} [2-6]', page.read().decode()), "the metric")
            nodes.quorate("--api", f"http://{nodes.daemons.address(node)}", "log", "create", name, "--replicas", "2")
            equal(set(nodes.replicas(name)) & {node}, set(), "new replicas on the node")
            nodes.quorate("append", name, input=b"first\n")
    nodes.wait_healthy()
    wait_for(lambda: events(nodes, node)[-1] == "up", 30, "the event of the recovery")
    wait_for(lambda: any(group["leader"] == node for group in nodes.status()["groups"]), 30, "leaders that move back")
    nodes.streams.append(stream)
    verify(nodes, nodes.streams)


def mute(nodes):
    """a card that only receives"""
    fail(nodes, "mute", "iifname qd{} ip protocol udp")


def deaf(nodes):
    """a card that only sends"""
    fail(nodes, "deaf", "oifname qd{} ip protocol udp")


def dead(nodes):
    """a card that passes nothing, although it has a link"""
    fail(nodes, "cut-off", "iifname qd{}", "oifname qd{}")


def one_queue(nodes):
    """a card that receives nothing for one core"""
    fail(nodes, "deaf", "oifname qd{} udp dport 7001", cores=(1,))


def peers_stopped(nodes):
    """a node whose peers are stopped reports no fault, and leaves its card alone"""
    time.sleep(2)  # The node writes its log once a second.
    before = nodes.output(1)
    nodes.stop(2, 3)
    time.sleep(9)
    equal((states(nodes)[1], nodes.output(1)), ("up", before), "the state and the log")


@contextlib.contextmanager
def cluster():
    settings = {**lab.settings_of("af_packet"), "control": {"nodes": "1,2,3"}, "log resting": {"partitions": str(RESTING)}}
    settings["dataplane"].update(cores="2", lcores="1")
    for node in (1, 2, 3):
        settings[f"node {node}"]["control"] = f"127.0.0.1:{7480 + node}"
    with lab.bridges(), lab.lab(settings) as (nodes, _), Daemons(nodes) as nodes.daemons:
        nodes.gateways, nodes.streams = Gateways(nodes, loops=1), []
        nodes.start()
        nodes.daemons.start()
        nodes.daemons.wait_ready()
        nodes.quorate("node", "balance", "on")
        with nodes.gateways:
            yield nodes


if __name__ == "__main__":
    lab.enter_network()
    tap.run([mute, deaf, dead, one_queue, peers_stopped], cluster)
