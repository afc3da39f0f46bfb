#!/usr/bin/env python3
"""Clients in another network namespace, which reach the nodes and daemons only through forwarded ports."""

import contextlib
import json
import os
import subprocess
import time

import tap
import tickets
from cluster import Daemons, mortal, wait_for, wait_for_data
from forwarder import Forwarder, Outside
from tap import check, equal
from tickets import LIFE_S, PATIENCE_S


def public(node, offset=0):
    """In the outside namespace, where all ports are free."""
    return f"127.0.0.9:{20000 + 1000 * node + offset}"


def command(nodes, *arguments):
    return [nodes.binary("quorate"), "--endpoints", public(1), "--cluster", nodes.name, *arguments]


def inner(nodes, node, offset):
    return f"127.0.0.1:{nodes.ports + 16 * (node - 1) + offset}"


def by_configuration():
    """outside clients use the advertised addresses, and name the announced ones if there are none"""
    settings = {"dataplane": {"cores": "2", "election_timeout_ms": "300"}}
    with Outside() as outside, Forwarder(outside) as forwarder, tap.small_cluster(settings, nodes=2) as nodes:
        def run(*arguments):
            return outside.run(subprocess.run, command(nodes, *arguments), input="one\n", capture_output=True, text=True,
                               check=False, timeout=PATIENCE_S)

        for node, core in (1, 0), (1, 1), (2, 0), (2, 1):
            forwarder.udp(inner(nodes, node, core), public(node, core))
        nodes.start()
        nodes.leader()
        said = run("append", "demo", "--timeout", "1").stderr
        check(f"node 1 at {nodes.host(1)}" in said and "'advertise'" in said, said)

        nodes.stop()
        nodes.start(flags=[f"--set=node.{node}.advertise={public(node)}" for node in nodes.nodes])
        nodes.leader()
        equal(run("append", "demo").returncode, 0, "an append from outside")
        nodes.quorate("append", "demo", input=b"inside\n")
        equal(run("read", "demo").stdout, "one\ninside\n", "the records")
        for status, address in (json.loads(run("status", "-o", "json").stdout), public), (nodes.status(), nodes.host):
            equal([(node["address"], node["state"]) for node in status["nodes"]], [(address(1), "up"), (address(2), "up")], "the nodes")


@contextlib.contextmanager
def running(process):
    with process:
        try:
            yield process
        finally:
            process.terminate()


def replaced():
    """a writer and a reader outside keep getting tickets after the only node and daemon that they knew are replaced"""
    settings = {"control": {"nodes": "1"}, "security": {"ticket_life": f"{LIFE_S}s"}, "node 1": {"advertise": public(1)}}
    with contextlib.ExitStack() as stack:
        outside = stack.enter_context(Outside())
        forwarder = stack.enter_context(Forwarder(outside))
        nodes = stack.enter_context(tap.small_cluster(settings, nodes=1, security="required"))
        daemons = stack.enter_context(Daemons(nodes))
        for node, daemon_offset in (1, 80), (2, 7):
            forwarder.udp(inner(nodes, node, 0), public(node))
            forwarder.tcp(inner(nodes, node, 80), public(node, daemon_offset))
        nodes.start()
        daemons.start()
        login = tickets.write(nodes, "login", "".join(f"{key} = {value}\n" for key, value in tickets.program(nodes, "far").items()))
        path = os.path.join(nodes.directory, "read")

        def start(output, *arguments):
            process = outside.run(subprocess.Popen, mortal(command(nodes, *arguments)), stdin=subprocess.PIPE, bufsize=0,
                                  stdout=stack.enter_context(open(output, "wb")), env={**os.environ, "QUORATE_CREDENTIALS": login})
            return stack.enter_context(running(process))

        writer = start(os.devnull, "append", "demo")
        start(path, "read", "demo", "--follow")

        def round_trip():
            goal = os.path.getsize(path) + writer.stdin.write(b"record\n")
            wait_for_data(lambda: os.path.getsize(path) >= goal, PATIENCE_S, "the reader has the record")

        round_trip()
        os.makedirs(nodes.data(2))
        os.symlink(nodes.key_file, os.path.join(nodes.data(2), "cluster.key"))
        stack.enter_context(running(nodes.popen_other(
            nodes.binary("quorated"), "--join", nodes.host(1), "--host", nodes.host(2), "--data", nodes.data(2), "--advertise", public(2),
            "--advertise-control", public(2, 7), stdout=stack.enter_context(open(nodes.log_path(2), "wb")), stderr=subprocess.STDOUT)))
        wait_for(lambda: f"2,{nodes.host(2)},up" in nodes.quorate("node", "list", "-o", "csv").stdout.decode(), PATIENCE_S, "node 2 is up")
        nodes.quorate("node", "drain", "1")
        round_trip()
        daemons.close()
        nodes.kill_all()
        expiry = time.monotonic() + 1.5 * LIFE_S
        wait_for(lambda: round_trip() or time.monotonic() > expiry, PATIENCE_S, "records beyond the life of the last old ticket")


if __name__ == "__main__":
    tap.run([by_configuration, replaced])
