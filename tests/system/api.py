#!/usr/bin/env python3
"""The HTTP API of three control daemons over a real cluster: every route as /openapi.json describes it, asked
well and badly; one request at two daemons; a daemon that dies in the midst of one; clients that dawdle."""

import concurrent.futures
import contextlib
import select
import socket
import time

import contract
import services
import tap
from cluster import Problem
from controld import Daemons
from tap import check, diag, equal

DAWDLERS = 400  # more than the daemon has connections
CUT_S = 60      # it gives a request 15 s
TOGETHER = 8


@contextlib.contextmanager
def make():
    with tap.small_cluster({"control": {"nodes": "1,2,3"}}) as nodes:
        nodes.start()
        nodes.leader("_control")
        nodes.leader()
        with Daemons(nodes) as daemons:
            daemons.start()
            try:
                daemons.wait_ready()
                yield daemons
            except Problem:
                for node in nodes.nodes:
                    diag(f"control daemon {node}: {daemons.output(node)}")
                raise


def values(api):
    """What stands for {...}: there are a log and an operation."""
    begun = api.ask("post", "/v1/logs/demo/members", {"verb": "transfer"}, {"Idempotency-Key": "transfer"})
    equal(begun.status, 202, repr(begun))
    made = api.ask("post", "/v1/logs", {"log": "managed"}, {"Idempotency-Key": "managed"})
    equal(made.status, 201, repr(made))
    equal(api.ask("put", "/v1/logs/managed/consumer-groups/billing", {"to": "start"}).status, 200, "a consumer group")
    return {"group": 1, "node": 2, "log": "managed", "operation": begun.json["id"], "consumer_group": "billing",
            **contract.assets(api)}


def at_a_daemon(test):
    def run(daemons):
        api = daemons.api(2)
        with services.Upstream() as upstream:
            test(api, {**values(api), **services.contract_values(api, upstream)})
    run.__doc__ = test.__doc__
    run.__name__ = test.__name__
    return run


def logs_of(api):
    return {log["log"]: log for log in api.get("/v1/logs?fresh=1")["logs"]}


def any_daemon_takes_any_request(daemons):
    """A log that is made at one daemon is there at the others, and gone from all when one deletes it"""
    made = daemons.api(1).ask("post", "/v1/logs", {"log": "orders", "partitions": 2})
    equal(made.status, 201, repr(made))
    equal([partition["health"] for partition in made.json["partitions"]], ["ok", "ok"], "its partitions")
    equal(logs_of(daemons.api(3))["orders"]["partitions"][1]["group"], made.json["partitions"][1]["group"], "its group")
    equal(daemons.api(2).ask("delete", "/v1/logs/orders?confirm=orders").status, 200, "the deletion")
    for node in (1, 2, 3):
        check("orders" not in logs_of(daemons.api(node)), f"it is still there at daemon {node}")


def a_request_at_two_daemons_runs_once(daemons):
    """The same request with one key, at all daemons at once, is carried out once"""
    headers = {"Idempotency-Key": "made-once"}
    apis = [daemons.api(node) for node in (1, 2, 3)]
    with concurrent.futures.ThreadPoolExecutor(TOGETHER) as pool:
        answers = list(pool.map(lambda number: apis[number % 3].ask("post", "/v1/logs", {"log": "once"}, headers),
                                range(TOGETHER)))
    equal({answer.status for answer in answers}, {201}, "the answers")
    equal(len({answer.json["partitions"][0]["group"] for answer in answers}), 1, "groups that were made")
    refused = apis[1].ask("post", "/v1/logs", {"log": "once"})
    equal(refused.problem, "log-exists", "without the key")


def a_daemon_dies_in_the_midst(daemons):
    """A request whose daemon was killed is repeated at another one, and carried out once"""
    headers = {"Idempotency-Key": "interrupted"}
    connection = daemons.api(3).connect()
    connection.request("POST", "/v1/logs", b'{"log": "survivor"}', {"Content-Type": "application/json", **headers})
    daemons.kill(3)
    connection.close()
    answer = daemons.api(1).ask("post", "/v1/logs", {"log": "survivor"}, headers)
    equal(answer.status, 201, repr(answer))  # node 3 learns of the log from its peers
    daemons.start(3)
    equal(daemons.api(1).ask("post", "/v1/logs", {"log": "survivor"}, headers).status, 201, "once daemon 3 is back")
    daemons.wait_ready(3)
    equal(logs_of(daemons.api(3))["survivor"]["partitions"][0]["group"], answer.json["partitions"][0]["group"], "its group")


def dawdlers_disturb_nobody(daemons):
    """Clients that send a byte now and then take nothing from others, and are cut off"""
    host, port = daemons.address(1).split(":")
    dawdlers = []
    try:
        for _ in range(DAWDLERS):
            dawdlers.append(socket.create_connection((host, int(port)), timeout=60))
            dawdlers[-1].sendall(b"GET /v1/status HTTP/1.1\r\nHost: localhost\r\nX: ")
        end = time.monotonic() + CUT_S
        left = list(dawdlers)
        while left and time.monotonic() < end:
            daemons.api(1).get("/v1/status")
            for one in select.select(left, [], [], 0)[0]:
                left.remove(one)  # nothing was answered: it was closed
            for one in left:
                with contextlib.suppress(OSError):
                    one.sendall(b"x")
            select.select([], [], [], 0.2)
        equal(len(left), 0, f"dawdlers that are still there after {CUT_S} s")
    finally:
        for one in dawdlers:
            one.close()


TESTS = [any_daemon_takes_any_request, a_request_at_two_daemons_runs_once, a_daemon_dies_in_the_midst,
         dawdlers_disturb_nobody, *(at_a_daemon(test) for test in contract.TESTS)]

if __name__ == "__main__":
    tap.run(TESTS, make)
