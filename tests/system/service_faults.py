#!/usr/bin/env python3
"""Daemons and nodes are killed, stopped and cut off while clients register, renew, look up and call.

Whatever happens: no acknowledged registration is lost, no healthy instance turns critical, and no answer is wrong.
After each fault, instances that die are noticed, so the survivors have taken all checks and leases over.
"""

import contextlib
import http.client
import itertools
import json
import signal
import threading
import time

import services
import tap
from cluster import freeze, wait_for
from services import Upstream, lookup, path
from tap import check, diag, equal

LOG = "_services"
TTL_MS = 4000  # of healthy instances: their client needs time to find another daemon
CHECK = {"kind": "http", "interval_ms": 2500, "timeout_ms": 2500, "failures": 2}  # a busy machine slows the upstream
DOOMED_CHECK = {**CHECK, "interval_ms": 500, "timeout_ms": 500}
UNAVAILABLE = (None, 503, 504)


def names(service, prefix, count):
    return [{"service": service, "id": f"{prefix}-{number}"} for number in range(count)]


def register_all(api, instances, port=8080, **members):
    instances = [{**instance, "address": "127.0.0.1", "port": port, **members} for instance in instances]
    answer = api.ask("post", "/v1/service-registrations", {"instances": instances})
    equal(answer.status, 200, f"registering many: {answer}")


class Clients:
    """Threads that work without pause. Each keeps to one daemon until that fails."""

    def __init__(self, daemons, upstream):
        self.daemons = daemons
        self.addresses = {node: daemons.address(node).rsplit(":", 1) for node in daemons.cluster.nodes}
        self.apis = {node: daemons.api(node) for node in daemons.cluster.nodes}
        self.wrong = []
        self.registered = []
        self.serial = itertools.count()
        self.rounds = {}
        self.stop = threading.Event()
        api = self.apis[1]
        register_all(api, names("checked", "http", 9), upstream.port, check=CHECK, remove_after_ms=0)
        wait_for(lambda: len(lookup(api, "checked", health="passing")) == 9, 60, "the checks pass")
        self.leases = {node: names("leased", node, 3) for node in self.addresses}
        register_all(api, sum(self.leases.values(), []), check={"kind": "ttl", "ttl_ms": TTL_MS}, remove_after_ms=0)
        self.indexes = {name: one["index"] for name, one in self.healthy(api).items()}
        jobs = [(self.register_and_look, 1), (self.call, 2)]
        jobs += [(lambda at, node=node: self.renew(at, node), node) for node in self.addresses]
        self.threads = [threading.Thread(target=self.repeat, args=job, daemon=True) for job in jobs]
        for thread in self.threads:
            self.rounds[thread] = 0
            thread.start()

    def send(self, node, method, url, body=None):
        """(status, JSON); (None, None) if the daemon does not answer in a second."""
        host, port = self.addresses[node]
        connection = http.client.HTTPConnection(host, int(port), timeout=1)
        try:
            connection.request(method, url, body and json.dumps(body), {"Content-Type": "application/json"} if body else {})
            response = connection.getresponse()
            return response.status, json.loads(response.read())
        except (OSError, http.client.HTTPException):
            return None, None
        finally:
            connection.close()

    def repeat(self, job, node):
        while not self.stop.wait(0.05):
            try:
                if job(node):
                    self.rounds[threading.current_thread()] += 1
                else:
                    node = node % len(self.addresses) + 1
            except Exception as problem:  # pylint: disable=broad-except
                self.wrong.append(f"daemon {node}: {problem!r}")

    def register_and_look(self, node):
        instance = str(next(self.serial))
        status, body = self.send(node, "PUT", path("plain", instance), {"address": "127.0.0.1", "port": 8080})
        check(status in (201, *UNAVAILABLE), f"registering: {status} {body}")
        if status != 201:
            return False
        self.registered.append(instance)
        status, body = self.send(node % len(self.addresses) + 1, "GET", path("plain", instance))
        check(status in (200, *UNAVAILABLE), f"looking up {instance} after its registration: {status} {body}")
        return True

    def renew(self, node, home):
        status, body = self.send(node, "POST", "/v1/service-renewals", {"instances": self.leases[home]})
        check(status in (200, *UNAVAILABLE), f"renewing: {status} {body}")
        return status == 200 and body["renewed"] == len(self.leases[home])

    def call(self, node):
        target = f"/{next(self.serial)}"
        status, body = self.send(node, "GET", "/v1/services/checked/call" + target)
        check(status in (200, *UNAVAILABLE), f"calling: {status} {body}")
        if status == 200:
            equal(body["path"], target, "the answer to a call")
        return status == 200

    @staticmethod
    def healthy(api):
        return {**lookup(api, "checked"), **lookup(api, "leased")}

    def verify(self, node):
        """Every client makes progress, and nothing went wrong so far."""
        before = dict(self.rounds)
        wait_for(lambda: all(self.rounds[thread] >= count + 3 for thread, count in before.items()) or self.wrong, 60,
                 "all clients make progress")
        equal(self.wrong, [], "wrong answers")
        api = self.apis[node]
        healthy = self.healthy(api)
        for name, index in self.indexes.items():  # even a short change of health gives an instance a new index
            one = healthy.get(name, {})
            equal((one.get("health"), one.get("index")), ("passing", index), f"instance {name}, after {one.get('history')}")
        acknowledged, found, query = set(self.registered), set(), {}
        while True:
            answer = api.send("get", path("plain", limit=1000, **query))  # unchecked, which is quicker
            equal(answer.status, 200, f"listing: {answer}")
            page = answer.json
            found |= {instance["id"] for instance in page["instances"]}
            if page["next"] is None:
                break
            query = {"after": page["next"]}
        equal(acknowledged - found, set(), "acknowledged registrations that are lost")

    def close(self):
        self.stop.set()
        for thread in self.threads:
            thread.join()


@contextlib.contextmanager
def doomed(clients, node, witness, ttl_ms=1000):
    """Instances that pass before the fault, with leases at `node`, and die with it. `witness` must see all fail.

    A takeover alone outlasts TTL_MS. With that as `ttl_ms`, the fault lasts until the healthy instances' holds have ended."""
    api = clients.apis[node]
    with Upstream() as upstream:
        register_all(api, names("doomed", "http", 12), upstream.port, check=DOOMED_CHECK)
        wait_for(lambda: len(lookup(api, "doomed", health="passing")) == 12, 60, "the doomed instances pass")
        leases = names("doomed", "ttl", 3)
        register_all(api, leases, check={"kind": "ttl", "ttl_ms": ttl_ms})
        equal(api.ask("post", "/v1/service-renewals", {"instances": leases}).json["renewed"], 3, "renewed")
        yield
    began = time.monotonic()
    wait_for(lambda: (clients.send(witness, "GET", "/v1/services/doomed")[1] or {}).get("critical") == 15, 90,
             "all dead instances are critical")
    diag(f"all were critical after {time.monotonic() - began:.1f} s")
    clients.verify(witness)
    clients.apis[witness].ask("delete", "/v1/services/doomed")


def leader_and_other(clients):
    leader = clients.daemons.cluster.leader(LOG)
    return leader, leader % 3 + 1


def the_leading_node_and_its_daemon_are_killed(clients):
    """kill -9 of the leading node and its daemon"""
    daemons = clients.daemons
    victim, other = leader_and_other(clients)
    with doomed(clients, victim, other):
        daemons.kill(victim)
        daemons.cluster.kill(victim)
    daemons.cluster.start(victim)
    daemons.start(victim)
    daemons.wait_ready()
    clients.verify(victim)


def a_daemon_stands_still(clients):
    """a daemon is stopped for longer than a TTL, and drops nothing when it continues"""
    process = clients.daemons.processes[2]
    try:
        with doomed(clients, 2, 3):
            freeze(process)
    finally:
        process.send_signal(signal.SIGCONT)
    clients.daemons.wait_ready()
    clients.verify(2)


def the_leader_is_cut_off(clients):
    """the leading node is cut off from the others, while its daemon holds leases"""
    nodes = clients.daemons.cluster
    victim, other = leader_and_other(clients)
    peers = [node for node in nodes.nodes if node != victim]
    with doomed(clients, victim, other, TTL_MS):
        for peer in peers:
            nodes.link("down", victim, peer)
    for peer in peers:
        nodes.link("up", victim, peer)
    clients.daemons.wait_ready()
    clients.verify(victim)


def the_log_loses_its_quorum(clients):
    """all nodes are cut off from each other for longer than a TTL"""
    nodes = clients.daemons.cluster
    links = list(itertools.permutations(nodes.nodes, 2))
    with doomed(clients, 1, 2):
        for link in links:
            nodes.link("down", *link)
        healed = time.monotonic() + TTL_MS / 1000 + 1
        while time.monotonic() < healed:
            status, _ = clients.send(1, "PUT", path("unheard", "a"), {"address": "127.0.0.1", "port": 8080})
            check(status in UNAVAILABLE, f"a registration without a quorum got {status}")
        for link in links:
            nodes.link("up", *link)


def all_daemons_are_killed_and_one_never_returns(clients):
    """kill -9 of all daemons; two return, and take over for the third"""
    daemons = clients.daemons
    with doomed(clients, 3, 1, TTL_MS):
        daemons.close()
        daemons.start(1, 2)


@contextlib.contextmanager
def make():
    with services.running() as daemons, Upstream() as upstream, contextlib.closing(Clients(daemons, upstream)) as clients:
        yield clients


if __name__ == "__main__":
    tap.run([the_leading_node_and_its_daemon_are_killed, a_daemon_stands_still, the_leader_is_cut_off,
             the_log_loses_its_quorum, all_daemons_are_killed_and_one_never_returns], make)
