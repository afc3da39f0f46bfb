#!/usr/bin/python3
"""Nodes, control daemons and clients at IPv6 addresses, alone and beside IPv4 ones.

All of it is on the loopback's addresses. What a machine without IPv6 says is seen in a network
namespace that has it switched off.
"""

import contextlib
import os
import shutil
import socket
import ssl
import subprocess

import gateways
import tap
import webdriver
from cluster import mortal
from controld import Daemons
from page import visit
from tap import Skip, check, equal
from traffic import Stream, verify

NODES = (1, 2, 3)
CONTROL = {"control": {"nodes": "1,2,3"}}
FAILED, UNHEALTHY = 1, 3


def need_ipv6():
    try:
        with socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) as sock:
            sock.bind(("::1", 0))
    except OSError as error:
        raise Skip(f"this machine has no IPv6: {error.strerror}") from None


@contextlib.contextmanager
def make():
    """Three nodes at [::1], one process and one control daemon each."""
    need_ipv6()
    with tap.small_cluster(CONTROL, addresses=dict.fromkeys(NODES, "[::1]")) as nodes, Daemons(nodes) as daemons:
        nodes.start()
        nodes.leader()
        daemons.start()
        daemons.wait_ready()
        yield daemons


def at(nodes, endpoints, *arguments, **options):
    """A command that knows nothing but the endpoints and the cluster's name; its completed process."""
    place = {"cwd": "/", "env": {"PATH": os.environ["PATH"], "XDG_CONFIG_HOME": nodes.directory}}
    options.setdefault("stdin", None if "input" in options else subprocess.DEVNULL)
    return subprocess.run([nodes.binary("quorate"), "--endpoints", endpoints, "--cluster", nodes.name, *arguments],
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, check=False, timeout=120,
                          **{**place, **options})


def append_and_read(nodes, endpoints, text):
    begin = nodes.end()
    done = at(nodes, endpoints, "append", "demo", input=text)
    equal(done.returncode, 0, f"append by {endpoints}: {done.stderr}")
    done = at(nodes, endpoints, "read", "demo", "--from", str(begin))
    equal(done.stdout, text, f"what was read by {endpoints}: {done.stderr}")


def commands(daemons):
    """the commands reach nodes at [::1], by the configuration, by endpoints, and by a name of both families"""
    nodes = daemons.cluster
    status = nodes.status()
    check(status["healthy"], f"{status['problems']}")
    equal([node["address"] for node in status["nodes"]], [nodes.host(node) for node in NODES], "addresses")
    port = nodes.host(1).rsplit(":", 1)[1]
    for endpoints in (nodes.host(1), nodes.endpoints(), f"localhost:{port}"):
        append_and_read(nodes, endpoints, f"by {endpoints}\n".encode())
        said = at(nodes, endpoints, "status").stdout.decode()
        check(nodes.host(3) in said, f"status by {endpoints}: {said}")
    equal(nodes.bench("--seconds", "1", "--warmup", "0")["errors"], 0, "errors of bench")
    check("ok" in nodes.quorate("doctor", "--dir", nodes.directory, check=False).stdout.decode(), "doctor has nothing to say")


def members(daemons):
    """members change, and a node that is served at [::1] is backed up"""
    nodes = daemons.cluster
    for node in NODES:
        nodes.quorate("member", "transfer", "demo", str(node))
        equal(nodes.leader(), node, "who leads")
        append_and_read(nodes, nodes.host(node % 3 + 1), f"node {node} leads\n".encode())
    nodes.quorate_log("backup", nodes.data(2), "-o", os.path.join(nodes.directory, "backup"))


def library(daemons):
    """a program with libquorate appends, reads and finds all nodes from one address"""
    nodes = daemons.cluster
    program = os.path.join(tap.BUILD, "dataplane/client/append_and_read")
    for endpoints in (nodes.host(2), f"localhost:{nodes.ports}"):
        done = subprocess.run([program, endpoints, nodes.name, "demo", "1000"], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, check=False, timeout=60)
        check(b"1000 appended, 1000 read back" in done.stdout, f"by {endpoints}: {done.stdout}")
        check(f"{nodes.host(nodes.leader())} leads" in done.stdout.decode(), f"who leads, by {endpoints}: {done.stdout}")


def api(daemons):
    """the HTTP API at [::1]: changes from this machine, figures, and no name that is not its own"""
    address = daemons.address(1)
    equal(address.split("]")[0], "[::1", "the address that it tells")
    one = daemons.api(1)
    equal(one.ask("post", "/v1/logs", {"log": "orders"}).status, 201, "a log by the API")
    equal(one.ask("post", "/v1/logs", {"log": "other"}, {"Host": address, "Origin": f"http://{address}"}).status, 201,
          "a log by a browser's request")
    equal(one.ask("post", "/v1/logs", {"log": "evil"}, {"Host": "evil.example"}).problem, "host-unknown", "a foreign name")
    equal(one.ask("post", "/v1/logs", {"log": "evil"}, {"X-Forwarded-For": "fd00::9"}).problem, "not-local", "a proxy")
    check(b"quorate_build_info{" in one.send("get", "/metrics").body, "no figures")
    for where in (f"http://{address}/", address):
        done = subprocess.run([daemons.cluster.binary("quorate"), "--api", where, "log", "list"], cwd="/", check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60)
        check(b"orders" in done.stdout, f"by {where}: {done.stdout}")


def page(daemons):
    """the page at [::1] shows the cluster, and makes a log, in a browser"""
    if webdriver.missing():
        raise Skip(webdriver.missing())
    with webdriver.Browser() as browser:
        browser.open(f"http://{daemons.address(2)}/")
        browser.wait("/The cluster is healthy/.test(document.querySelector('h1')?.innerText)", "the verdict", 60)
        visit(browser, "view=nodes")
        links = browser.run("return [...document.querySelectorAll('#nodes a')].map(one => one.href)")
        check(f"http://{daemons.address(3)}/" in links, f"links to the other pages: {links}")
        visit(browser, "view=logs")
        browser.click("[data-do=make-log]")
        browser.wait("document.querySelector('#dialog').open", "the dialog")
        browser.press(*"paged", "enter")
        browser.wait("!document.querySelector('#dialog').open", "the dialog closed")
    check("paged" in daemons.cluster.quorate("log", "list").stdout.decode(), "no log was made")


def mixed():
    """nodes of both families in one cluster: whoever leads, and whomever a client knows, records are kept"""
    need_ipv6()
    with tap.small_cluster(addresses={1: "[::1]", 3: "[::1]"}) as nodes:
        nodes.start()
        nodes.leader()
        with Stream(nodes, "a") as stream:
            for _ in range(2):  # to a node of the other family, or to one that had been away
                leader = nodes.leader()
                nodes.wait_progress()
                nodes.kill(leader)
                check(nodes.is_away(leader), f"node {leader} does not count as away")
                nodes.wait_progress()
                nodes.start(leader)
            stream.finish()
            verify(nodes, [stream])
        for leader in NODES:
            nodes.quorate("member", "transfer", "demo", str(leader))
            for known in NODES:
                append_and_read(nodes, nodes.host(known), f"{leader} leads, {known} is known\n".encode())


def kafka_over_tls():
    """the properties that one command writes take kcat to a gateway at [::1]"""
    class Gateways(gateways.Gateways):
        def host(self, _):
            return "[::1]"

        def wait_agreed(self):
            """The tests' own connections reach only IPv4."""

    need_ipv6()
    with tap.small_cluster({"control": {"nodes": "1"}}, nodes=1, addresses={1: "[::1]"}, security="required") as nodes:
        kafka = Gateways(nodes, loops=1)
        nodes.start()
        with Daemons(nodes) as daemons, kafka:
            daemons.start()
            nodes.quorate(*"client create app --role admin --write app.properties --format librdkafka".split(), cwd=nodes.directory)
            subprocess.run("kcat -F app.properties -P -t demo".split(), input=b"paid\n", cwd=nodes.directory, check=True, timeout=60)
            equal(nodes.quorate("read", "demo").stdout, b"paid\n", "the record")
            trust = ssl.create_default_context(cadata=nodes.quorate("cluster", "ca").stdout.decode())
            trust.verify_flags |= ssl.VERIFY_X509_STRICT
            trust.wrap_socket(socket.create_connection(("::1", kafka.port(1)), 60), server_hostname="::1").close()


def one_process():
    """one process hosts three nodes at [::1]"""
    need_ipv6()
    with tap.small_cluster(addresses=dict.fromkeys(NODES, "[::1]"), one_process=True) as nodes:
        nodes.start()
        nodes.leader()
        append_and_read(nodes, nodes.host(2), b"one\ntwo\n")


def without_ipv6():
    """where IPv6 is off, nodes, daemons and commands say so at once"""
    off = "ip link set lo up && sysctl -qw net.ipv6.conf.all.disable_ipv6=1 net.ipv6.conf.lo.disable_ipv6=1"
    alone = ["unshare", "-n", "sh", "-c", f'{off} && exec "$@"', "sh"]
    if os.geteuid() != 0 or not shutil.which("unshare") or subprocess.run(
            [*alone, "true"], check=False, stderr=subprocess.DEVNULL).returncode:
        raise Skip("no network namespace can be made here")
    with tap.small_cluster(CONTROL, addresses=dict.fromkeys(NODES, "[::1]")) as nodes:
        def says(words, status, program, *arguments):
            done = subprocess.run(mortal([*alone, program, "--config", nodes.config, *arguments]), check=False,
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=25)
            equal(done.returncode, status, f"{arguments}: {done.stdout.decode()}")
            check(words in done.stdout.decode(), f"{arguments}: {done.stdout.decode()}")

        says("this machine has no address ::1", FAILED, nodes.binary("quorated"), "--node", "1")
        says("no interface of this machine has the address", FAILED,
             os.path.join(tap.BUILD, "control/quorate-controld"), "--node", "1")
        says(f"{nodes.host(1)} cannot be reached from this machine", UNHEALTHY, nodes.binary("quorate"), "status")
        says(f"{nodes.host(1)} cannot be reached from this machine", FAILED, nodes.binary("quorate"), "read", "demo")


if __name__ == "__main__":
    tap.run([commands, members, library, api, page, mixed, kafka_over_tls, one_process, without_ipv6], make)
