#!/usr/bin/env python3
"""Clients that name nodes and daemons by host names. The names are in a private /etc/hosts; no DNS query is sent."""

import contextlib
import ctypes
import os
import subprocess

import tap
import tickets
from cluster import wait_for, wait_for_data
from next_daemon import Played
from service_library import Services
from tap import check, equal
from tickets import PATIENCE_S, call, lib


def place(nodes, network):
    """Put node N at 127.0.NETWORK.N, all with one port, and give these addresses to the name log.test."""
    with open(nodes.config, encoding="utf-8") as file:
        lines = file.read().splitlines()
    numbers = iter(nodes.nodes)
    with open(nodes.config, "w", encoding="utf-8") as file:
        for line in lines:
            print(f"host = 127.0.{network}.{next(numbers)}:{nodes.ports}" if line.startswith("host =") else line, file=file)
    with open(f"{nodes.directory}/hosts", "w", encoding="utf-8") as file:
        file.writelines(f"127.0.{network}.{node} log.test\n" for node in nodes.nodes)


@contextlib.contextmanager
def make():
    if not os.environ.get(tap.PRIVATE):
        raise tap.Skip("this needs root, to replace /etc/hosts in a mount namespace")
    with tap.small_cluster({"dataplane": {"election_timeout_ms": "300"}}) as nodes:
        place(nodes, 1)
        tickets.write(nodes, "nsswitch.conf", "hosts: files\n")
        for name in ("hosts", "nsswitch.conf"):
            subprocess.run(["mount", "--bind", f"{nodes.directory}/{name}", f"/etc/{name}"], check=True)
        nodes.named = f"log.test:{nodes.ports}"
        nodes.start()
        nodes.leader()
        yield nodes


def unknown_names(nodes):
    """a name that does not resolve is skipped; if none resolves, the error names it"""
    endpoints = f"gone.test:{nodes.ports},{nodes.named}"
    tickets.append(nodes, endpoints=endpoints)
    said = nodes.quorate("--endpoints", endpoints, "status").stderr
    equal(said.count(b"'gone.test' is not known"), 1, f"warnings in {said}")
    check("'gone.test'" in tickets.refusal(nodes, error=tickets.CONFIG, endpoints="gone.test:1"), "the library")
    check(b"'gone.test'" in nodes.quorate("--endpoints", "gone.test:1", "status", check=False).stderr, "the command")


def all_addresses(nodes):
    """a name's other addresses serve while the first one is down"""
    nodes.kill(1)
    tickets.append(nodes, endpoints=nodes.named)
    nodes.quorate("--endpoints", nodes.named, "append", "demo", input=b"one\n")
    nodes.quorate("--endpoints", nodes.named, "log", "list")


def daemons_of_a_name(nodes):
    """a ticket is requested at every address of a daemon's name, also behind one that answers 503"""
    with Played(b"", address=("127.0.1.1", nodes.ports)) as first, Played(b"", address=("127.0.1.3", nodes.ports)) as last:
        first.status, last.status = 503, 401
        for _ in range(6):  # each request starts at a random address
            check("(401)" in tickets.refusal(nodes, api=f"http://{nodes.named}", insecure="yes", token="any"), "the answer")


def services_of_a_name(nodes):
    """a request about services does the same"""
    with Played(b"", address=("127.0.1.1", nodes.ports)) as first, Played(b"", address=("127.0.1.3", nodes.ports)) as last, \
            Services(api=nodes.named) as handle:
        first.status, last.status = 503, 401
        handle.register("shop", tickets.DENIED)
        handle.register("shop", tickets.DENIED)
        equal((first.asked, last.asked), (1, 2), "the requests to each address")


def moved(nodes):
    """a producer, a reader and a watching command follow a name to the cluster's new addresses"""
    paths = [f"{nodes.directory}/{name}" for name in ("read", "watched")]

    def has(path, text):
        with open(path, encoding="utf-8") as file:
            return text in file.read()

    with contextlib.ExitStack() as stack:
        for path, command in zip(paths, (("read", "demo", "--follow"), ("node", "list", "--watch"))):
            process = nodes.popen("--endpoints", nodes.named, *command, stdout=stack.enter_context(open(path, "wb")))
            stack.enter_context(process)
            stack.callback(process.kill)
        producer = tickets.producer_of(stack.enter_context(tickets.connected(nodes, endpoints=nodes.named)), "demo")
        wait_for(lambda: has(paths[0], "one") and has(paths[1], "127.0.1.2"), PATIENCE_S, "the commands have started")
        nodes.stop()
        place(nodes, 2)
        nodes.start()
        call(lib.quorate_append_wait, producer, b"moved", ctypes.c_size_t(5), None)
        wait_for_data(lambda: has(paths[0], "moved"), PATIENCE_S, "the reader has the record")
        wait_for(lambda: has(paths[1], "127.0.2.2"), PATIENCE_S, "the command shows the new addresses")


if __name__ == "__main__":
    tap.keep_mounts_private()
    os.environ["RESOLV_MULTI"] = "on"  # all lines of a name count
    tap.run([unknown_names, all_addresses, daemons_of_a_name, services_of_a_name, moved], make)
