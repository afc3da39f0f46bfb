#!/usr/bin/env python3
"""Nodes and the key file: who is heard, what the wire shows, and what a node remembers.

As root it runs in a network namespace of its own, whose loopback interface it may listen to.
"""

import contextlib
import os
import pwd
import random
import shutil
import socket
import stat
import struct
import subprocess
import sys

import lab
import tap
import wire
from cluster import new_key, wait_for, wait_for_data
from dynamic import ask
from tap import Skip, check, diag, equal
from traffic import Stream, verify

PATIENCE_S = 60
SECRET = b"the eagle lands at dawn"
BY_HOST = {"dataplane": {"link": "host"}}
ETH_P_ALL = 3
FLOOD_DATAGRAMS = 200000


def wait_said(nodes, node, words, times=1):
    wait_for(lambda: nodes.output(node).count(words) >= times, PATIENCE_S, f"node {node} says '{words}'")


def refusal(nodes, status=2):
    """What quorated says of a start of node 1 that it refuses."""
    done = subprocess.run([nodes.binary("quorated"), "--config", nodes.config, "--node", "1"], check=False,
                          timeout=PATIENCE_S, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    equal(done.returncode, status, f"the exit status after {done.stdout!r}")
    return done.stdout


def order(nodes, node, command):
    """The lines behind the "ok" of the administration socket."""
    first, *rest = ask(nodes, node, command).splitlines()
    equal(first, "ok", command)
    return rest


def wait_denial(nodes, node, kind):
    """The words of a denial of this kind."""
    return wait_for(lambda: next((line.split() for line in order(nodes, node, "denials") if line.split()[1] == kind), None),
                    PATIENCE_S, f"a denial '{kind}' at node {node}")


def address_of(nodes, node):
    host, port = nodes.host(node).split(":")
    return host, int(port)


def serves_strangers(nodes, node):
    """Whether a question in the open is answered, or refused."""
    with contextlib.closing(wire.Client(address_of(nodes, node), nodes.name)) as client:
        client.send_messages(wire.message(wire.STATUS, struct.pack("<QI", 5, 0)))
        return len(client.socket.recv(65536)) > wire.HEADER_BYTES


# ---- the key file ----


def the_first_start_makes_the_key():
    """three nodes that start at once on one machine make one key, which nothing prints; a lost one is not made anew"""
    with tap.small_cluster({"security": {}}) as nodes:
        nodes.start()
        nodes.leader()
        equal((len(nodes.keys()), stat.S_IMODE(os.stat(nodes.key_file).st_mode)), (1, 0o600), "keys and mode")
        equal([name for name in os.listdir(nodes.directory) if "cluster.key" in name], ["cluster.key"], "files")
        equal(nodes.stop(), [0, 0, 0], "exit statuses")
        for node in nodes.nodes:
            check("security     required" in nodes.output(node), f"the banner of node {node}")
            check(nodes.keys()[0][:16] not in nodes.output(node), f"node {node} printed the key")
        os.unlink(nodes.key_file)
        said = refusal(nodes)
        check("has had a key" in said and nodes.key_file in said and not os.path.exists(nodes.key_file), said)


def no_key_is_made_for_others():
    """no key is made for nodes of several machines, or for one that joins: the start says where to get it"""
    with tap.small_cluster({"security": {}, **BY_HOST}, addresses={2: "192.0.2.2"}) as nodes:
        said = refusal(nodes)
        check("same key" in said and "quorate cluster key" in said and not os.path.exists(nodes.key_file), said)
    with tap.small_cluster({"security": {}, **BY_HOST}) as nodes:
        os.mkdir(nodes.data(1))
        nodes.config = shutil.move(nodes.config, nodes.data(1))
        said = refusal(nodes)
        check("joins" in said and f"{nodes.data(1)}/cluster.key" in said, said)


def a_bad_file_ends_only_a_secured_start():
    """a key file that others can read ends a secured start; without security the node says so, warns, and serves"""
    with tap.small_cluster(nodes=1, security="required") as nodes:
        os.chmod(nodes.key_file, 0o644)
        said = refusal(nodes)
        check("0644" in said and "chmod 600" in said, said)
    with tap.small_cluster(nodes=1, security="key") as nodes:
        os.chmod(nodes.key_file, 0o644)
        nodes.start()
        wait_said(nodes, 1, "continuing without a key")
        check("NOT SECURED: every user of this machine" in nodes.output(1), "no warning in the banner")
        check("has no key" in ask(nodes, 1, "policy set both 0"), "it is secured without a key")
        check(serves_strangers(nodes, 1), "it does not serve")
        os.chmod(nodes.key_file, 0o600)
        wait_said(nodes, 1, "was read")
        order(nodes, 1, "policy set both 0")


def rotation_under_load():
    """the key is replaced under load, and the file damaged and deleted meanwhile: no client notices"""
    with tap.running_cluster(security="required") as nodes, Stream(nodes, "one", rate=1000) as stream:
        before = nodes.leadership()
        old, new = nodes.keys()[0], new_key()
        for step, keys in enumerate(((old, new), (new, old), (new,)), 1):
            nodes.wait_progress()
            nodes.write_keys(*keys)
            for node in nodes.nodes:
                wait_said(nodes, node, "was read", step)
        for step, damage in enumerate((lambda: nodes.write_keys(new[:40]), lambda: os.unlink(nodes.key_file)), 1):
            nodes.wait_progress()
            damage()
            for node in nodes.nodes:
                wait_said(nodes, node, "the keys stay as they were", step)
        check("line 1" in nodes.output(1) and new[:16] not in nodes.output(1), nodes.output(1))
        nodes.write_keys(new)
        nodes.wait_progress()
        stream.finish()
        verify(nodes, [stream])
        equal(nodes.leadership(), before, "leader and term")


# ---- between nodes ----


def overheard(security):
    """The packets between the nodes while SECRET is appended, and all packets."""
    with tap.small_cluster(BY_HOST, security=security) as nodes:
        nodes.start()
        nodes.leader()
        ports = {address_of(nodes, node)[1] for node in nodes.nodes}
        packets = []
        with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ETH_P_ALL)) as ear:
            ear.setsockopt(socket.SOL_SOCKET, 33, 64 << 20)  # SO_RCVBUFFORCE
            ear.bind(("lo", ETH_P_ALL))
            nodes.quorate("append", "demo", input=SECRET + b"\n")
            equal(nodes.quorate("read", "demo").stdout, SECRET + b"\n", "what is read")
            nodes.stop()
            with contextlib.suppress(BlockingIOError):
                while True:
                    packets.append(ear.recv(65536, socket.MSG_DONTWAIT))
    return [packet for packet in packets if set(struct.unpack_from(">HH", packet, 20)) <= ports], packets


def nothing_is_readable():
    """a record can be read on the wire between nodes without security, and nowhere on it with security"""
    if not os.environ.get(lab.INSIDE):
        raise Skip("listening needs root and iproute2")
    between, _ = overheard(None)
    check(any(SECRET in packet for packet in between), "the listener misses what is open")
    between, everything = overheard("required")
    diag(f"{len(between)} packets between nodes, of {len(everything)}")
    check(between and not any(SECRET in packet for packet in everything), "it was readable")


def has_secret(directory):
    found = subprocess.run(["grep", "--recursive", "--quiet", "--text", "--fixed-strings", SECRET, directory], check=False)
    return found.returncode == 0


def another_key_is_not_heard():
    """a node with another key is refused and learns nothing; with the right one it catches up"""
    with tap.small_cluster(BY_HOST, security="required") as nodes:
        other = os.path.join(nodes.directory, "other.key")
        nodes.write_keys(new_key(), path=other)
        nodes.prefixes[3] = ["env", f"QUORATE_SECURITY_KEY={other}"]
        nodes.start(flags=["--new-cluster"])
        nodes.quorate("append", "demo", "--timeout", str(PATIENCE_S), input=SECRET + b"\n")
        for node in (1, 3):
            equal(wait_denial(nodes, node, "forged")[0], str(node), "who has denied")
        equal([has_secret(nodes.data(node)) for node in nodes.nodes], [True, True, False], "who has the record")
        nodes.write_keys(*nodes.keys(), path=other)
        wait_for_data(lambda: has_secret(nodes.data(3)), PATIENCE_S, "the record at node 3")


def a_flood_elects_nobody():
    """garbage, open requests and forged envelopes at every client port are refused, and nobody stands for election"""
    with tap.small_cluster(BY_HOST, security="required") as nodes:
        nodes.start()
        before = nodes.leadership()
        luck = random.Random(18)
        cluster = wire.cluster_id(nodes.name)
        kinds = [luck.randbytes(size) for size in (1, 63, 64, 200, 1400)]
        kinds.append(wire.datagram(cluster, wire.session_open(7, 1)))
        kinds += [wire.datagram(wire.link_id(nodes), wire.message(wire.RAFT, luck.randbytes(80), 1), source=source, sender=source * sender,
                                to=before[0], version=version, incarnation=2**32 - 1)
                  for source in (wire.CLIENT, wire.PEER) for sender in nodes.nodes for version in (1, 2)]
        addresses = [address_of(nodes, node) for node in nodes.nodes]
        with Stream(nodes, "one", rate=200) as stream, socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as flood:
            nodes.wait_progress()
            for number in range(FLOOD_DATAGRAMS):
                flood.sendto(luck.choice(kinds), addresses[number % len(addresses)])
            stream.finish()
        equal(nodes.leadership(), before, "leader and term")
        equal({replica["term"] for replica in nodes.replicas().values()}, {before[1]}, "terms")
        denial = wait_denial(nodes, before[0], "open")
        check(int(denial[2]) >= 1 and denial[4] == "127.0.0.1", f"the denial: {denial}")
        verify(nodes, [stream])


# ---- the policy ----


def the_policy_is_remembered():
    """a node that was told to require credentials does so after kill -9, and rather stays down than forgets it"""
    told = "required 7 00000000000000ff:9"
    with tap.small_cluster(nodes=1, security="key") as nodes:
        nodes.start()
        check(serves_strangers(nodes, 1), "a key file alone has secured it")
        equal(order(nodes, 1, "policy get"), ["off 0"], "at first")
        check(ask(nodes, 1, "policy set required").startswith("error: "), "half a command is taken")
        order(nodes, 1, f"policy set {told}")
        check(not serves_strangers(nodes, 1), "it serves strangers when it has answered")
        for damaged in ((), ("policy",), ("policy-2",), ("policy", "policy-2")):
            nodes.kill(1)
            for name in damaged:
                with open(os.path.join(nodes.data(1), name), "r+b") as file:
                    file.seek(24)
                    file.write(b"off     ")
            if len(damaged) < 2:
                nodes.start()
                equal((order(nodes, 1, "policy get"), serves_strangers(nodes, 1)), ([told], False), f"damaged: {damaged}")
        check("damaged" in refusal(nodes, status=1), "no reason is given")


def the_file_is_the_least():
    """no policy lowers the mode of the configuration"""
    with tap.small_cluster(nodes=1, security="required") as nodes:
        nodes.start()
        order(nodes, 1, "policy set off 3")
        equal((order(nodes, 1, "policy get"), serves_strangers(nodes, 1)), (["off 3"], False), "told, and served")


# ---- the local credential ----

ASK_LOCAL = """import os, socket, sys
os.setuid(int(sys.argv[2]))
with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as local:
    local.connect("\\0quorate/" + sys.argv[1])
    print(len(local.recv(1000)))
"""


def pass_bytes(nodes, uid):
    return int(subprocess.run([sys.executable, "-c", ASK_LOCAL, nodes.host(1), str(uid)], check=True, timeout=PATIENCE_S,
                              stdout=subprocess.PIPE).stdout)


def the_local_credential():
    """the node's user gets a pass and another user none; neither a taken name nor silent callers hold the node up"""
    with tap.small_cluster(nodes=1, security="required") as nodes, contextlib.ExitStack() as callers:
        name = f"\0quorate/{nodes.host(1)}"
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as first:
            first.bind(name)
            nodes.start()
            wait_said(nodes, 1, "cannot give local programs their credential")
        caller = callers.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET))
        wait_for(lambda: caller.connect_ex(name) == 0, PATIENCE_S, "the name taken over")
        for _ in range(200):
            callers.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)).connect(name)
        check(pass_bytes(nodes, os.geteuid()) > 0, "no pass")
        if os.geteuid() == 0:
            equal(pass_bytes(nodes, pwd.getpwnam("nobody").pw_uid), 0, "bytes for another user")
        equal(nodes.stop(), [0], "the exit status")


if __name__ == "__main__":
    lab.enter_network()
    if os.environ.get(lab.INSIDE):
        lab.ip("link", "set", "lo", "up")
    tap.run([the_first_start_makes_the_key, no_key_is_made_for_others, a_bad_file_ends_only_a_secured_start,
             rotation_under_load, nothing_is_readable, another_key_is_not_heard, a_flood_elects_nobody,
             the_policy_is_remembered, the_file_is_the_least, the_local_credential])
