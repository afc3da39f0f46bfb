#!/usr/bin/env python3
"""The DNS port of a daemon, asked by dig, through unbound and by bare sockets, on loopback only."""

import contextlib
import re
import socket
import struct
import subprocess

import services
import tap
from cluster import Problem, mortal, wait_for
from controld import Daemons
from tap import check, equal
from unpacked import unpack

CLIENTS_MAX = 64
# The daemon also stands in for the root, so unbound uses no root hints. The trust anchor makes it validate, as Debian's does.
UNBOUND = """
server:
    interface: 127.0.0.1@{port}
    outgoing-interface: 127.0.0.1
    do-ip6: no
    username: ""
    chroot: ""
    directory: "{directory}"
    pidfile: ""
    use-syslog: no
    trust-anchor: ". DS 1 8 2 {digest}"
    qname-minimisation-strict: yes
    do-not-query-localhost: no
    {insecure}
stub-zone:
    name: "."
    stub-addr: 127.0.0.1@{daemon}
stub-zone:
    name: "quorate."
    stub-addr: 127.0.0.1@{daemon}
"""


def dns_port(nodes, node):
    return nodes.ports + 16 * node - 1


@contextlib.contextmanager
def running():
    """Daemons 1 and 2 answer DNS; daemon 3 does not."""
    with tap.small_cluster({"control": {"nodes": "1,2,3"}}) as nodes, Daemons(nodes) as daemons:
        with open(nodes.config, encoding="utf-8") as config:
            text = config.read()
        for node in (1, 2):
            text = text.replace(f"[node {node}]\n", f"[node {node}]\ndns = 127.0.0.1:{dns_port(nodes, node)}\n")
        with open(nodes.config, "w", encoding="utf-8") as config:
            config.write(text)
        nodes.start()
        daemons.start()
        daemons.wait_ready()
        yield daemons


class Dig:
    """What dig says: the status, the flags, and each section as a list of (name, type, data)."""

    def __init__(self, daemons, *words, node=1):
        command = ["dig", "-r", "@127.0.0.1", "-p", str(dns_port(daemons.cluster, node)), "+timeout=30", "+tries=1", *words]
        self.text = subprocess.run(command, capture_output=True, text=True, timeout=90, check=True).stdout
        check(not re.search("malformed|extra bytes|mismatch", self.text), self.text)
        self.status = re.search(r"status: (\w+)", self.text)[1]
        self.flags = re.search(r";; flags: ([a-z ]*);", self.text)[1].split()
        self.answer, self.authority, self.additional = (self.section(name) for name in ("ANSWER", "AUTHORITY", "ADDITIONAL"))
        self.data = sorted(data for _, _, data in self.answer)

    def section(self, name):
        found = re.search(f";; {name} SECTION:\n(.*?)\n\n", self.text, re.S)
        rows = [line.split(None, 4) for line in found[1].splitlines()] if found else []
        return [(row[0], row[3], row[4]) for row in rows]


def query(name, number):
    """For an A record, with the length that TCP needs."""
    labels = b"".join(bytes([len(label)]) + label for label in name.encode().split(b"."))
    message = struct.pack(">6H", number, 0, 1, 0, 0, 0) + labels + b"\0\0\1\0\1"
    return struct.pack(">H", len(message)) + message


def before_any_service(daemons):
    """without any service every name is NXDOMAIN, other zones are refused, and no port opens unasked"""
    wait_for(lambda: Dig(daemons, "orders.service.quorate").status == "NXDOMAIN", 60, "NXDOMAIN")
    equal([kind for _, kind, _ in Dig(daemons, "orders.service.quorate").authority], ["SOA"], "the authority")
    other = Dig(daemons, "example.invalid")
    equal((other.status, other.flags), ("REFUSED", ["qr", "rd"]), "another zone")
    equal(Dig(daemons, "version.bind", "CH", "TXT").status, "REFUSED", "another class")
    equal(Dig(daemons, "quorate", "+edns=1", "+noednsnegotiation").status, "BADVERS", "a later EDNS")
    listening = subprocess.run(["ss", "-Hltnp"], capture_output=True, text=True, check=True).stdout
    equal([listening.count(f"pid={daemons.processes[node].pid},") for node in (1, 3)], [2, 1], "TCP listeners")


def records(daemons):
    """A, AAAA and SRV give the passing instances at every daemon, over UDP and TCP, and targets resolve"""
    api = daemons.api(3)
    services.register(api, "orders", "a", 8001, "127.0.0.2", tags=["v2"], weight=5)
    services.register(api, "orders", "b", 8002, "::1")
    services.register(api, "orders", "c", 8003, "127.0.0.3")
    for node in (1, 2):
        wait_for(lambda node=node: Dig(daemons, "Orders.service.quorate", node=node).data == ["127.0.0.2", "127.0.0.3"],
                 60, "both addresses")
    equal(Dig(daemons, "orders.service.quorate", "AAAA", "+tcp").data, ["::1"], "AAAA")
    equal(Dig(daemons, "v2.orders.service.quorate", "SRV", "+noedns").data, ["1 5 8001 7f000002.addr.quorate."], "a tag")
    found = Dig(daemons, "_orders._tcp.service.quorate", "SRV")
    check("aa" in found.flags, found.text)
    equal({data.split()[3] for data in found.data}, {name for name, _, _ in found.additional}, "targets")
    equal(len(found.additional), 3, "additional records")
    for name, kind, data in found.additional:
        equal(Dig(daemons, name, kind).data, [data], name)


def health(daemons):
    """an instance leaves the answers when it turns critical, and returns when it passes"""
    api = daemons.api(1)
    with services.Upstream() as upstream:
        services.register(api, "web", "a", upstream.port, check={"kind": "http", "interval_ms": 200, "failures": 1})
        for status, wanted in [(200, ["127.0.0.1"]), (500, []), (200, ["127.0.0.1"])]:
            upstream.status = status
            wait_for(lambda wanted=wanted: Dig(daemons, "web.service.quorate").data == wanted, 60, f"{wanted}")
            equal(Dig(daemons, "web.service.quorate").status, "NOERROR", "the status")
        equal(api.ask("delete", "/v1/services/web").status, 200, "deleting it")
    wait_for(lambda: Dig(daemons, "web.service.quorate").status == "NXDOMAIN", 60, "NXDOMAIN")


def other_scripts(daemons):
    """a name in another script answers to its IDNA form"""
    services.register(daemons.api(1), "Заказы", "a", tags=["注文"])
    name = "注文.заказы.service.quorate".encode("idna").decode()
    wait_for(lambda: Dig(daemons, name).data == ["127.0.0.1"], 60, name)


def host_names(daemons):
    """an instance with a host name gives that name's addresses, to the first query over UDP and over TCP"""
    for node, transport in [(1, "+notcp"), (2, "+tcp")]:
        services.register(daemons.api(node), "named", "a", 8004, "localhost")
        wait_for(lambda node=node: Dig(daemons, "named.service.quorate", "SRV", node=node).data == ["1 1 8004 localhost."], 60, "SRV")
        first = Dig(daemons, "named.service.quorate", transport, node=node)
        is_late = int(re.search(r"Query time: (\d+)", first.text)[1]) >= 400  # a busy machine may outlast the daemon's patience
        check(first.answer == [("named.service.quorate.", "A", "127.0.0.1")] or is_late, first.text)
        wait_for(lambda node=node: Dig(daemons, "named.service.quorate", node=node).data == ["127.0.0.1"], 60, "the address")


@contextlib.contextmanager
def unbound(daemons, insecure):
    """It listens at the DNS port of node 3, which no daemon uses."""
    program = f"{unpack('unbound', 'usr/sbin/unbound')}/usr/sbin/unbound"
    nodes = daemons.cluster
    path = f"{nodes.directory}/unbound.conf"
    with open(path, "w", encoding="utf-8") as config:
        config.write(UNBOUND.format(port=dns_port(nodes, 3), daemon=dns_port(nodes, 1), directory=nodes.directory, digest="0" * 64, insecure=insecure))
    with subprocess.Popen(mortal([program, "-d", "-c", path]), stderr=subprocess.PIPE, text=True) as process:
        try:
            said = ""
            while "start of service" not in said:
                line = process.stderr.readline()
                check(line, f"unbound has ended: {said}")
                said += line
            yield lambda *words: Dig(daemons, *words, node=3)
        finally:
            process.kill()


def through_a_resolver(daemons):
    """unbound, which asks for each ancestor of a name, gets every record; it needs domain-insecure"""
    services.register(daemons.api(1), "api.shop.eu", "a", 8005, tags=["v1.2"])
    with unbound(daemons, 'domain-insecure: "quorate."') as ask:
        equal(ask("quorate", "NS").data, ["quorate."], "the name server")
        for name in ("api.shop.eu", "v1.2.api.shop.eu", "_api.shop.eu._tcp", "_v1.2.api.shop.eu._tcp"):
            equal(ask(f"{name}.service.quorate", "SRV").data, ["1 1 8005 7f000001.addr.quorate."], name)
        for name in ("7f000001.addr.quorate", "named.service.quorate"):
            equal(ask(name).data, ["127.0.0.1"], name)
        for name in ("named", "_named._tcp"):
            equal(ask(f"{name}.service.quorate", "SRV").data, ["1 1 8004 localhost."], name)
        equal([ask(f"{name}.service.quorate").status for name in ("shop.eu", "other.eu")], ["NOERROR", "NXDOMAIN"], "names without data")
    with unbound(daemons, "") as ask:
        equal(ask("named.service.quorate").status, "SERVFAIL", "without domain-insecure")


def truncation(daemons):
    """a large answer is truncated over UDP, and dig gets all of it over TCP"""
    many = [{"service": "many", "address": f"127.0.1.{i}", "port": 8080} for i in range(1, 201)]
    equal(daemons.api(1).ask("post", "/v1/service-registrations", {"instances": many}).status, 200, "registering")
    for words, size in ((["+noedns"], 512), (["+bufsize=4096"], 1232)):
        cut = Dig(daemons, "many.service.quorate", "SRV", "+ignore", *words)
        check("tc" in cut.flags and size - 50 < int(re.search(r"rcvd: (\d+)", cut.text)[1]) <= size, cut.text)
    whole = Dig(daemons, "many.service.quorate", "SRV")
    equal((len(set(whole.data)), len(whole.additional), "(TCP)" in whole.text), (200, 200, True), "over TCP")


def tcp_clients(daemons):
    """silent TCP clients are dropped and keep no other out; queries may follow each other without waiting"""
    address = ("127.0.0.1", dns_port(daemons.cluster, 1))
    with contextlib.ExitStack() as stack:
        silent = [stack.enter_context(socket.create_connection(address, 60)) for _ in range(CLIENTS_MAX + 8)]
        silent[-1].sendall(b"\0")
        client = stack.enter_context(socket.create_connection(address, 60))
        client.sendall(b"".join(query("many.service.quorate", number) for number in range(50)))
        replies = stack.enter_context(client.makefile("rb"))
        for number in range(50):
            reply = replies.read(struct.unpack(">H", replies.read(2))[0])
            equal(struct.unpack(">4H", reply[:8]), (number, 0x8400, 1, 200), "a reply")
        client.sendall(b"\xff\xff")
        equal([other.recv(1) for other in (client, silent[0], silent[-1])], [b""] * 3, "the ends")


def counters(daemons):
    """/metrics counts the queries by their result"""
    def count():
        text = daemons.api(2).ask("get", "/metrics").body.decode()
        return float(re.search(r'^quorate_dns_queries_total\{.*result="refused".*\} (\S+)', text, re.M)[1])

    before = count()
    Dig(daemons, "example.invalid", node=2)
    equal(count(), before + 1, "refused queries")


def port_taken(daemons):
    """a daemon whose DNS port is taken says so, and does not start"""
    equal(daemons.stop(2), 0, "the exit code")
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as other:
        other.bind(("127.0.0.1", dns_port(daemons.cluster, 2)))
        with contextlib.suppress(Problem):
            daemons.start(2)
        check("cannot serve DNS on 127.0.0.1" in daemons.output(2) and daemons.processes[2].poll(), daemons.output(2))


def stale(daemons):
    """a daemon without a quorum answers for a while and then SERVFAIL; so does one that starts without it"""
    daemons.cluster.kill(2)
    daemons.cluster.kill(3)
    daemons.start(2)
    equal(Dig(daemons, "orders.service.quorate", node=2).status, "SERVFAIL", "the daemon that has started")

    def has_failed():
        found = Dig(daemons, "orders.service.quorate")
        check(found.status == "SERVFAIL" or len(found.data) == 2, found.text)
        return found.status == "SERVFAIL"

    wait_for(has_failed, 90, "SERVFAIL")
    daemons.cluster.start(2, 3)
    for node in (1, 2):
        wait_for(lambda node=node: len(Dig(daemons, "orders.service.quorate", node=node).data) == 2, 60, "answers again")


if __name__ == "__main__":
    tap.run([before_any_service, records, health, other_scripts, host_names, through_a_resolver, truncation,
             tcp_clients, counters, port_taken, stale], running)
