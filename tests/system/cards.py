#!/usr/bin/env python3
"""Clients on other machines reach nodes through the nodes' own cards, past the hosts' kernels.

The cluster is that of lab.py: each node speaks on a veth pair by itself. This test's own network
namespace is the other machine, on the bridge that the nodes' cards hang on; a second one is behind it,
in another network. One address of one node is all that a client is given.
"""

import contextlib
import json
import socket
import struct
import subprocess

import lab
import tap
import wire
from tap import check, diag, equal
from traffic import Stream, verify

SIZES = (1, 1300, 1400, 1472, 3000, 100_000)
FAR, FAR_CLIENT = "10.97.0.1", "10.97.0.2"
CROWD = 150  # clients at once: more than the neighbours that a node remembers


def card(node):
    return f"{lab.DATA}.{node}:{lab.PORT}"


class ByCard:
    """A cluster's commands, as a client gives them that knows one card."""

    def __init__(self, nodes, node=1, enter=()):
        self.nodes, self.node, self.enter = nodes, node, enter
        self.directory = nodes.directory

    def _command(self, arguments):
        return [*self.enter, self.nodes.binary("quorate"), "--config", self.nodes.config,
                "--endpoints", card(self.node), *arguments]

    def popen(self, *arguments, **options):
        return subprocess.Popen(tap.cluster.mortal(self._command(arguments)), **options)

    def run(self, *arguments, **options):
        done = subprocess.run(self._command(arguments), check=False, timeout=120,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, **options)
        check(done.returncode == 0,
              f"{' '.join(arguments)}: exit {done.returncode}: {done.stderr.decode(errors='replace')}")
        return done.stdout


def lines_of_every_size(first):
    return b"".join(bytes([first + i]) * size + b"\n" for i, size in enumerate(SIZES))


def finds_all(nodes):
    """a client that knows one card finds all nodes at their cards"""
    members = json.loads(ByCard(nodes).run("status", "-o", "json"))["nodes"]
    equal([member["address"] for member in members], [card(node) for node in nodes.nodes], "addresses")
    equal({member["state"] for member in members}, {"up"}, "states")


def every_size(nodes):
    """records of all sizes are appended and read through the cards"""
    start = nodes.end()
    given = lines_of_every_size(ord("a"))
    ByCard(nodes, 2).run("append", "demo", input=given)
    equal(ByCard(nodes, 3).run("read", "demo", "--from", str(start)), given, "what was read")


def behind_a_router(nodes):
    """a client in another network appends and reads, and the nodes know no router"""
    far = lab.Namespace()
    try:
        lab.ip("link", "add", "qfar", "type", "veth", "peer", "name", "eth0", "netns", str(far.keeper.pid))
        lab.ip("addr", "add", f"{FAR}/24", "dev", "qfar")
        lab.ip("link", "set", "qfar", "up")
        far.inside("addr", "add", f"{FAR_CLIENT}/24", "dev", "eth0")
        far.inside("link", "set", "eth0", "up")
        far.inside("route", "add", "default", "via", FAR)
        with open("/proc/sys/net/ipv4/ip_forward", "w", encoding="ascii") as forward:
            forward.write("1")
        for interface in ("qfar", "qdata"):  # what passes through is to carry its checksum
            lab.checksum_in_software(interface)
        start = nodes.end()
        given = lines_of_every_size(ord("n"))
        client = ByCard(nodes, enter=far.enter)
        client.run("append", "demo", input=given)
        equal(client.run("read", "demo", "--from", str(start)), given, "what was read")
    finally:
        far.close()


def crowd(nodes):
    """more clients than a node has neighbours are answered"""
    request = wire.message(wire.STATUS, struct.pack("<QI", 5, 0))
    cluster = wire.cluster_id(nodes.status()["cluster"])
    with contextlib.ExitStack() as stack:
        clients = []
        for number in range(CROWD):
            address = f"{lab.DATA}.{100 + number}"
            lab.ip("addr", "add", f"{address}/32", "dev", "qdata")
            client = stack.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
            client.bind((address, 0))
            client.settimeout(20)
            clients.append(client)
        for number, client in enumerate(clients):
            client.sendto(wire.datagram(cluster, request, incarnation=number), (f"{lab.DATA}.1", lab.PORT))
            kind, _, _ = wire.first_message(client.recv(2048))
            equal(kind, wire.STATUS_REPLY, f"the answer to client {number}")


def leader_dies(nodes):
    """an append through the cards survives kill -9 of the leader"""
    with Stream(ByCard(nodes), "card") as stream:
        nodes.wait_progress()
        lab.kill_the_leader(nodes)
        stream.finish()
    verify(nodes, [stream])


def benchmark(nodes):
    """quorate bench runs through the cards"""
    result = json.loads(ByCard(nodes).run("bench", "--log", "demo", "--seconds", "1", "-o", "json"))
    check(result["acked"] > 0, f"nothing was acknowledged: {result}")
    diag(f"{result['acked']} records in a second")


@contextlib.contextmanager
def cluster():
    with lab.bridges(), lab.lab(lab.settings_of("af_packet")) as (nodes, _):
        lab.start(nodes, "af_packet")
        yield nodes


if __name__ == "__main__":
    lab.enter_network()
    tap.run([finds_all, leader_dies, every_size, behind_a_router, crowd, benchmark], cluster)
