#!/usr/bin/env python3
"""The profile `lab` over IPv6, and clients that come to the nodes' devices from anywhere.

                  data: bridge qdata                    bridge qaway, MTU 1300
        node n: eth0      client "near"      router: eth0 | eth1      client "far"

The nodes' device has no address in any kernel: what answers there is quorated. The client "far"
sends its datagrams in fragments, and is reached through a router that lets nothing longer through.
Everything is in network namespaces that this test makes for itself.
"""

import contextlib
import ctypes
import os
import socket
import struct
import subprocess
import threading

import lab
import tap
from cluster import mortal
from tap import check, diag, equal
from traffic import Stream, stop_and_compare, verify

PORT = 7400
NARROW = 1300  # the far client's MTU
SMALLEST = 1280  # that IPv6 allows
RECORD_BYTES = 100000
RECORDS = 20
ECHO_REQUEST, ECHO_REPLY = 128, 129
CLONE_NEWNET = 0x40000000


class Family:
    """The addresses of one family: of the data network, and of the one behind the router."""

    def __init__(self, data, away, bits, gateway):
        self.data, self.away, self.bits, self.gateway = data, away, bits, gateway

    def endpoint(self, node):
        address = self.data.format(node)
        return f"[{address}]:{PORT}" if ":" in address else f"{address}:{PORT}"

    def settings(self, link):
        settings = lab.settings_of(link)
        settings["log large"] = {"replicas": "1,2,3"}
        for node in (1, 2, 3):
            settings[f"node {node}"].update(address=f"{self.data.format(node)}/{self.bits}",
                                            gateway=self.gateway)
        return settings


IPV6 = Family("fd00::{}", "fd01::{}", 64, "fe80::1")
IPV4 = Family("10.99.0.{}", "10.97.0.{}", 24, "10.99.0.253")


def within(place, action, *arguments):
    """Call `action` from the namespace; a thread's is its own."""
    libc = ctypes.CDLL(None, use_errno=True)
    failures = []

    def body():
        with open(f"/proc/{place.keeper.pid}/ns/net", "rb") as network:
            if libc.setns(network.fileno(), CLONE_NEWNET) != 0:
                failures.append(os.strerror(ctypes.get_errno()))
                return
        try:
            action(*arguments)
        except OSError as error:
            failures.append(str(error))

    thread = threading.Thread(target=body)
    thread.start()
    thread.join()
    check(not failures, f"in the namespace: {failures}")


def host(family, interface, address):
    """An end of a cable that speaks for itself, with whole checksums (lab.py says why)."""
    place = lab.Namespace()
    place.cable(f"q{interface}", "qdata" if interface == "near" else "qaway", "eth0")
    add_address(place, family, address, "eth0")
    within(place, lab.checksum_in_software, "eth0")
    return place


def add_address(place, family, address, interface):
    flags = ["nodad"] if ":" in address else []
    place.inside("addr", "add", f"{address}/{family.bits}", "dev", interface, *flags)


def forward(setting):
    """A network's settings are those of the thread that asks."""
    with open(f"/proc/sys/net/{setting}", "w", encoding="ascii") as out:
        out.write("1")


def make_router(family, mtu):
    """Between the data network and the other one."""
    router = lab.Namespace()
    router.cable("qrd", "qdata", "eth0")
    router.cable("qra", "qaway", "eth1")
    router.inside("link", "set", "eth1", "mtu", str(mtu))
    add_address(router, family, family.data.format(253), "eth0")
    add_address(router, family, family.away.format(1), "eth1")
    if family.gateway != family.data.format(253):
        add_address(router, family, family.gateway, "eth0")
    within(router, forward, "ipv6/conf/all/forwarding" if family is IPV6 else "ipv4/ip_forward")
    return router


@contextlib.contextmanager
def routed(family, mtu):
    """Another network, and the router to it."""
    with contextlib.ExitStack() as stack:
        lab.ip("link", "add", "qaway", "mtu", str(mtu), "type", "bridge")
        stack.callback(lab.ip, "link", "del", "qaway")
        lab.ip("link", "set", "qaway", "up")
        router = make_router(family, mtu)
        stack.callback(router.close)
        yield router


@contextlib.contextmanager
def clients(family):
    """The namespaces "near" and "far", with what is between."""
    with contextlib.ExitStack() as stack:
        stack.enter_context(routed(family, NARROW))
        near = host(family, "near", family.data.format(252))
        stack.callback(near.close)
        far = host(family, "far", family.away.format(2))
        stack.callback(far.close)
        far.inside("link", "set", "eth0", "mtu", str(NARROW))
        far.inside("route", "add", "default", "via", family.away.format(1))
        yield near, far


def ping(address, sequence, patience_s=60):
    """One ICMPv6 echo from here; whether its answer came."""
    body = struct.pack(">HH", os.getpid() & 0xFFFF, sequence) + lab.MAGIC
    with socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6) as raw:
        raw.settimeout(patience_s)
        raw.sendto(struct.pack(">BBH", ECHO_REQUEST, 0, 0) + body, (address, 0))
        with contextlib.suppress(socket.timeout):
            for _ in range(1000):
                answer = raw.recv(2048)  # the kernel has checked it
                if answer[0] == ECHO_REPLY and answer[4:] == body:
                    return True
    return False


def check_neighbours(nodes):
    """Each node answers neighbour discovery and ICMPv6 echo."""
    for node in nodes.nodes:
        address = IPV6.data.format(node)
        equal([ping(address, sequence) for sequence in range(1, 4)], [True] * 3,
              f"pings of {address}")
        neighbour = lab.ip("neigh", "show", address, "dev", "qdata")
        check("lladdr" in neighbour and "FAILED" not in neighbour, f"NDP: {neighbour}")
        # The bridge is told who listens where, as a switch would be that hands on nothing else.
        check(f"port qd{node} grp ff02::1:ff00:{node} " in groups(), f"MLD: {groups()}")
    check(not ping(IPV6.data.format(77), 1, patience_s=1), "nobody's address answers")


def groups():
    done = subprocess.run(["bridge", "mdb", "show", "dev", "qdata"], stdout=subprocess.PIPE,
                          check=True, timeout=60)
    return done.stdout.decode()


def record_of(name, number):
    return (f"{name} {number} ".encode() + b"%d." % (number * 2654435761 % 2**32) * RECORD_BYTES)[:RECORD_BYTES]


def run_client(nodes, family, place, *arguments, **options):
    """`quorate` that knows the cluster by the address of one node's device."""
    command = [*place.enter, nodes.binary("quorate"), "--endpoints", family.endpoint(1),
               "--cluster", nodes.name, *arguments]
    done = subprocess.run(mortal(command), stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          check=False, timeout=100, **options)
    check(done.returncode == 0, f"{arguments}: exit {done.returncode}: {done.stderr.decode()}")
    return done.stdout


def check_client(nodes, family, name, place):
    """Large records there and back, over the devices alone."""
    start = nodes.end("large")
    records = [record_of(name, number) for number in range(RECORDS)]
    run_client(nodes, family, place, "append", "large", "--timeout", "60",
               input=b"\n".join(records) + b"\n")
    got = run_client(nodes, family, place, "read", "large", "--from", str(start), "--timeout", "60")
    check(got == b"\n".join(records) + b"\n", f"{name}: {len(got)} bytes read are not those appended")
    diag(f"{name}: {RECORDS} records of {RECORD_BYTES} bytes appended and read")


def run_through(family, link):
    with lab.lab(family.settings(link)) as (nodes, _), clients(family) as (near, far):
        lab.start(nodes, link)
        if family is IPV6:
            check_neighbours(nodes)
        check_client(nodes, family, "near", near)
        check_client(nodes, family, "far", far)
        with Stream(nodes, "one") as one:
            nodes.wait_progress()
            lab.kill_the_leader(nodes)
            one.finish()
        verify(nodes, [one])
        check_client(nodes, family, "far", far)
        diag(nodes.quorate("status").stdout.decode())
        stop_and_compare(nodes)


def ipv6_af_packet():
    """IPv6 on AF_PACKET: found and pinged, replicates, serves clients near and behind MTU 1300"""
    run_through(IPV6, "af_packet")


def ipv6_af_xdp():
    """IPv6 on AF_XDP: found and pinged, replicates, serves clients near and behind MTU 1300"""
    run_through(IPV6, "af_xdp")


def ipv6_routed():
    """a node in another network, behind a router that all know by its link-local address"""
    settings = IPV6.settings("af_packet")
    settings["node 3"]["address"] = f"{IPV6.away.format(3)}/{IPV6.bits}"
    with lab.lab(settings) as (nodes, _), routed(IPV6, 1500) as router:
        add_address(router, IPV6, IPV6.gateway, "eth1")
        lab.ip("link", "set", "qd3", "master", "qaway")
        lab.start(nodes, "af_packet")
        with Stream(nodes, "one") as one:
            nodes.wait_progress()
            one.finish()
        nodes.wait_caught_up(3)
        verify(nodes, [one])
        stop_and_compare(nodes)


def ipv4_af_packet():
    """IPv4 on AF_PACKET: serves clients near and behind MTU 1300"""
    run_through(IPV4, "af_packet")


def ipv4_af_xdp():
    """IPv4 on AF_XDP: serves clients near and behind MTU 1300"""
    run_through(IPV4, "af_xdp")


def narrow_cards():
    """nodes whose own links carry 1,280 bytes take records of every size, and many at once"""
    with lab.lab(IPV6.settings("af_packet")) as (nodes, places), clients(IPV6) as (near, _):
        for place in (*places.values(), near):
            place.inside("link", "set", "eth0", "mtu", str(SMALLEST))
        lab.start(nodes, "af_packet")
        given = b"".join(b"x" * size + b"\n" for size in (1, 1200, 1300, 1400, 3000, RECORD_BYTES))
        run_client(nodes, IPV6, near, "append", "large", "--timeout", "60", input=given)
        equal(run_client(nodes, IPV6, near, "read", "large"), given, "what was read")
        said = run_client(nodes, IPV6, near, "bench", "--log", "demo", "--seconds", "1")
        diag(said.decode().splitlines()[-1])


@contextlib.contextmanager
def bridges():
    with lab.bridges():
        if os.environ.get(lab.INSIDE):
            lab.ip("addr", "add", f"{IPV6.data.format('fe')}/64", "dev", "qdata", "nodad")
            lab.ip("link", "set", "qdata", "mtu", "1500", "type", "bridge", "mcast_querier", "1")
        yield None


if __name__ == "__main__":
    lab.enter_network()
    tap.run([ipv6_af_packet, ipv6_af_xdp, ipv6_routed, ipv4_af_packet, ipv4_af_xdp, narrow_cards], bridges)
