#!/usr/bin/env python3
"""An outage is reported as an outage: never as a missing right, a missing key or a missing log."""

import contextlib
import json
import os
import subprocess

import tap
import controld
import tickets
from cluster import freeze, new_key
from forwarder import Forwarder
from people import Person
from tap import check, equal
from tickets import outage


@contextlib.contextmanager
def make():
    """A secured cluster without daemons, of which only node 2 runs."""
    with tap.small_cluster({"control": {"nodes": "1,2,3"}}, security="required") as nodes:
        os.environ["XDG_CONFIG_HOME"] = os.path.join(nodes.directory, "home")
        os.environ.pop("QUORATE_CREDENTIALS", None)
        nodes.start()
        nodes.leader()
        nodes.stop(1, 3)
        yield nodes


def one_node_refuses(nodes):
    """one node's refusal of a key is no verdict while the others are silent"""
    said = outage(nodes, 2.5, key_file=tickets.write(nodes, "other.key", new_key()))
    check("the others do not answer" in said, said)


def local_node_is_down(nodes):
    """a program whose ticket would come from a stopped node of its machine does not lack credentials"""
    with Forwarder() as forwarder:
        said = outage(nodes, 1.5, endpoints=f"{nodes.host(1)},{forwarder.udp(nodes.host(2))}")
    check("the node on this machine" in said, said)


def no_daemon(nodes):
    """the command line blames the daemons, not the nodes, if it gets no ticket"""
    credentials = tickets.write(nodes, "shop.credentials", "client_id = shop\nclient_secret = any\n")
    said = subprocess.run([nodes.binary("quorate"), "--endpoints", nodes.host(2), "--cluster", nodes.name, "--credentials", credentials,
                           "read", "demo", "--timeout", "1.5"], capture_output=True, text=True, timeout=60, check=False).stderr
    check("control daemon" in said and "no node" not in said, said)


def minority(nodes):
    """a minority of the nodes cannot say that a log or a group does not exist"""
    for command in (("log", "describe", "new"), ("member", "list", "new"), ("group", "describe", "new")):
        said = nodes.quorate(*command, check=False).stderr.decode()
        check("too few nodes" in said and "no log" not in said and "no group" not in said, f"{command}: {said}")
    said = nodes.quorate("read", "new", "--timeout", "0.5", check=False).stderr.decode()
    check("cannot tell whether" in said, said)


def silent_nodes_are_named(nodes):
    """an append that times out names the nodes that do not answer"""
    said = nodes.quorate("append", "demo", "--timeout", "1.5", input=b"one\n", check=False).stderr.decode()
    check(f"node 1 at {nodes.host(1)}, node 3 at {nodes.host(3)}" in said, said)


def command_waits_for_local_node():
    """a command whose ticket would come from a stopped node of its machine names that node, and waits for it"""
    with tap.small_cluster({"control": {"nodes": "1"}}, nodes=1, security="required") as nodes, \
            controld.Daemons(nodes) as daemons:
        nodes.start()
        nodes.leader("_control")
        daemons.start()
        local = Person(nodes, "local", "--endpoints", nodes.host(1), "--cluster", nodes.name)
        local.run("events")
        nodes.stop(1)
        said = local.run("events", "--timeout", "1", status=1)
        check("the node on this machine" in said and "log in" not in said, said)
        with local.popen("events", "--timeout", "50", stdout=subprocess.DEVNULL) as waiting:
            nodes.start()
            equal(waiting.wait(60), 0, "the exit code")


def frozen_daemon():
    """a daemon that hangs does not make the nodes look away, with and without a timeout"""
    with tap.small_cluster({"control": {"nodes": "1,2,3"}}, security="required") as nodes, \
            controld.Daemons(nodes) as daemons:
        nodes.start()
        nodes.leader("_control")
        daemons.start()
        secret = json.loads(nodes.quorate("client", "create", "eye", "--role", "admin", "-o", "json").stdout)["secret"]
        credentials = tickets.write(nodes, "eye.credentials", f"client_id = eye\nclient_secret = {secret}\n")
        eye = Person(nodes, "eye", "--endpoints", nodes.endpoints(), "--cluster", nodes.name, "--credentials", credentials)
        freeze(daemons.processes[1])
        try:
            for timeout in ((), ("--timeout", "4")):
                with eye.popen("status", *timeout, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as status:
                    said = status.communicate(timeout=60)[0]
                check("demo" in said and "away" not in said and "ticket" not in said, said)
        finally:
            daemons.kill(1)


def one_daemon():
    """the first registration succeeds with three nodes and only one daemon"""
    with tap.small_cluster({"control": {"nodes": "1,2,3"}}) as nodes, controld.Daemons(nodes) as daemons:
        nodes.start()
        nodes.leader("_control")
        daemons.start(2)
        api = daemons.api(2)
        answer = api.ask("post", "/register", {"service_name": "shop", "service_url": "http://127.0.0.1:9"})
        equal(answer.status, 200, repr(answer))
        equal(api.get("/lookup?service_name=shop")["service_url"], "http://127.0.0.1:9", "the lookup")


if __name__ == "__main__":
    tap.run([one_node_refuses, local_node_is_down, no_daemon, minority, silent_nodes_are_named, command_waits_for_local_node,
             frozen_daemon, one_daemon], make)
