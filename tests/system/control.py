#!/usr/bin/env python3
"""What control daemons carry out, with real processes and under load: a log grows from one replica to five and
shrinks again, a daemon is killed in the midst of a change and another one ends it, nodes go and come back,
and appends need none of them.
"""

import contextlib
import signal
import sys
import threading
import time

import tap
from cluster import wait_for
from controld import Daemons
from tap import check, diag, equal
from traffic import Stream, verify

PATIENCE_S = 90
SETTINGS = {"control": {"nodes": "1,2,3,4,5"},
            "log demo": {"replicas": "1", "standby": "2,3,4,5"},
            "log weak": {"replicas": "3,4,5", "standby": "1,2"}}


def wait_ended(daemons, node, operation):
    """The operation as it ended; it is asked for again at another daemon when this one has died."""
    return wait_for(lambda: ended(daemons, node, operation), PATIENCE_S, f"operation {operation} has ended")


def ended(daemons, node, operation):
    answer = daemons.api(node).get(f"/v1/operations/{operation}?wait=5")
    return answer if answer["state"] != "running" else None


def change(daemons, node, log="demo", **body):
    """Ask for a change of members; the answer."""
    return daemons.api(node).ask("post", f"/v1/logs/{log}/members?confirm={log}", body)


def change_and_wait(daemons, node, log="demo", **body):
    answer = change(daemons, node, log, **body)
    equal(answer.status, 202, f"{body}: {answer}")
    result = wait_ended(daemons, node, answer.json["id"])
    equal(result["state"], "done", f"{body}: {result}")


def voters(daemons, node, log="demo", fresh=False):
    path = f"/v1/logs/{log}/members" + ("?fresh=1" if fresh else "")
    return daemons.api(node).get(path)["partitions"][0]["voters"]


def wait_voters(daemons, node, wanted, log="demo"):
    """Each daemon looks at the cluster by itself, twice a second."""
    wait_for(lambda: voters(daemons, node, log) == wanted, PATIENCE_S, f"daemon {node} sees voters {wanted}")


def controller(daemons, node):
    return daemons.api(node).get("/v1/status")["control"]["controller"]


def grow_and_shrink(daemons):
    """Grows from one replica to three, to five, and back under load, without an error at a client"""
    nodes = daemons.cluster
    with Stream(nodes, "a") as stream:
        change_and_wait(daemons, 1, verb="add", nodes=[2, 3], kept_up_s=0.5)
        wait_voters(daemons, 2, [1, 2, 3])
        change_and_wait(daemons, 2, verb="add", nodes=[4, 5], kept_up_s=0.5)
        wait_voters(daemons, 3, [1, 2, 3, 4, 5])
        change_and_wait(daemons, 3, verb="remove", nodes=[1, 2])
        equal(daemons.api(4).ask("post", "/v1/logs/demo/members", {"verb": "remove", "nodes": [4]}).problem, "not-confirmed", "an unconfirmed removal")
        change_and_wait(daemons, 4, verb="remove", nodes=[4])
        change_and_wait(daemons, 4, verb="replace", old=5, nodes=[1], kept_up_s=0.5)
        wait_voters(daemons, 5, [1, 3])
        stream.finish()
        verify(nodes, [stream])


def killed_controller(daemons):
    """A controller that is killed in the midst of a change is followed by another one, which ends it"""
    first = controller(daemons, 1)
    other = first % 5 + 1
    begun = change(daemons, other, verb="add", nodes=[2], kept_up_s=8)
    equal(begun.status, 202, repr(begun))
    operation = begun.json["id"]
    wait_for(lambda: "filling" in daemons.api(other).get(f"/v1/operations/{operation}")["text"], PATIENCE_S,
             "the node is being filled")
    daemons.kill(first)
    result = wait_ended(daemons, other, operation)
    equal(result["state"], "done", repr(result))
    wait_for(lambda: 2 in voters(daemons, other), PATIENCE_S, "node 2 votes")
    check(controller(daemons, other) != first, "another one is the controller")
    daemons.start(first)


def made_log(daemons):
    """A log is made by the API, appended to, given to other nodes, and deleted"""
    nodes = daemons.cluster
    made = daemons.api(4).ask("post", "/v1/logs", {"log": "made", "nodes": [1, 2, 3]})
    equal(made.status, 201, repr(made))
    plan = daemons.api(4).ask("post", "/v1/logs/made/members?dry_run=1", {"verb": "add", "nodes": [4]})
    equal(plan.status, 200, repr(plan))
    equal(plan.json[0]["refused"], None, "a plan for a node that does not host it yet")
    with Stream(nodes, "m", log="made") as stream:
        change_and_wait(daemons, 5, "made", verb="replace", old=1, nodes=[4], kept_up_s=0.5)
        wait_voters(daemons, 1, [2, 3, 4], "made")
        wait_for(lambda: set(nodes.replicas("made")) == {2, 3, 4}, PATIENCE_S, "node 1 hosts it no longer")
        stream.finish()
        verify(nodes, [stream], log="made")
    equal(daemons.api(2).ask("delete", "/v1/logs/made?confirm=made").status, 200, "deletion")
    wait_for(lambda: not nodes.replicas("made"), PATIENCE_S, "nobody hosts it")


def returned_member(daemons):
    """A node that was a member before takes the place of a voter that is away"""
    nodes = daemons.cluster
    made = daemons.api(1).ask("post", "/v1/logs", {"log": "back", "nodes": [1, 2, 3]})
    equal(made.status, 201, repr(made))
    with Stream(nodes, "b", log="back") as stream:
        change_and_wait(daemons, 1, "back", verb="replace", old=3, nodes=[4], kept_up_s=0.5)
        wait_for(lambda: set(nodes.replicas("back")) == {1, 2, 4}, PATIENCE_S, "node 3 hosts it no longer")
        nodes.kill(2)
        nodes.wait_away(2)
        change_and_wait(daemons, 1, "back", verb="replace", old=2, nodes=[3], kept_up_s=0.5)
        equal(voters(daemons, 1, "back", fresh=True), [1, 3, 4], "voters")
        stream.finish()
        verify(nodes, [stream], log="back")
    nodes.start(2)
    equal(daemons.api(1).ask("delete", "/v1/logs/back?confirm=back").status, 200, "deletion")


def conflicting_changes(daemons):
    """Of two changes of a log at once one is carried out, and the other told of it"""
    before = voters(daemons, 1, fresh=True)
    first = change(daemons, 1, verb="add", nodes=[4], kept_up_s=3)
    second = change(daemons, 2, verb="remove", nodes=[3])
    equal(first.status, 202, repr(first))
    equal((second.status, second.problem), (409, "operation-runs"), repr(second))
    equal(wait_ended(daemons, 3, first.json["id"])["state"], "done", "the first one")
    change_and_wait(daemons, 2, verb="remove", nodes=[4])
    wait_voters(daemons, 1, before)


def is_empty_but_for_control(result):
    """Whether a drain has moved all that it could: all nodes have the control log, so it stays"""
    return result["state"] == "partial" and "1 partition stays on it, such as _control/0" in result["text"]


def drained_node(daemons):
    """A node that is drained leads nothing, and others take its place where they can"""
    begun = daemons.api(1).ask("post", "/v1/nodes/3/drain")
    equal(begun.status, 202, repr(begun))
    result = wait_ended(daemons, 2, begun.json["id"])
    check(is_empty_but_for_control(result), repr(result))
    wait_for(lambda: daemons.api(2).get("/v1/nodes/3")["leads"] == 0, PATIENCE_S, "it leads nothing")
    check(3 not in voters(daemons, 2, fresh=True) + voters(daemons, 2, "weak", fresh=True), "it is a member of nothing")
    equal(daemons.api(3).ask("post", "/v1/nodes/3/resume").status, 200, "it is back")
    change_and_wait(daemons, 1, "weak", verb="remove", nodes=voters(daemons, 1, "weak", fresh=True)[:1])
    change_and_wait(daemons, 1, "weak", verb="add", nodes=[3], kept_up_s=0.5)


def drained_together(daemons):
    """Two nodes that are drained at once do not share the one that takes their place"""
    before = set(voters(daemons, 1, fresh=True))
    if {1, 2, 3} - before:
        change_and_wait(daemons, 1, verb="add", nodes=sorted({1, 2, 3} - before), kept_up_s=0.5)
    if before - {1, 2, 3}:
        change_and_wait(daemons, 1, verb="remove", nodes=sorted(before - {1, 2, 3}))
    wait_voters(daemons, 1, [1, 2, 3])
    begun = [daemons.api(1).ask("post", f"/v1/nodes/{node}/drain") for node in (2, 3)]
    equal([answer.status for answer in begun], [202, 202], repr(begun))
    results = [wait_ended(daemons, 1, answer.json["id"]) for answer in begun]
    check(all(is_empty_but_for_control(result) for result in results), repr(results))
    equal(voters(daemons, 1, fresh=True), [1, 4, 5], repr(results))
    for node in (2, 3):
        equal(daemons.api(1).ask("post", f"/v1/nodes/{node}/resume").status, 200, f"node {node} is back")


def overtaken_replacement(daemons):
    """A replacement by a node that votes already is refused, and takes no voter away"""
    before = voters(daemons, 1, "weak", fresh=True)
    refused = change(daemons, 1, "weak", verb="replace", old=before[0], nodes=before[1:2])
    equal((refused.status, refused.problem), (409, "change-refused"), repr(refused))
    check("votes already" in refused.json["detail"], repr(refused))
    equal(voters(daemons, 1, "weak", fresh=True), before, "voters")


def leads(daemons, log=None):
    """How many partitions nodes 1 to 3 lead, of a log or in all but the control log's."""
    counts = {1: 0, 2: 0, 3: 0}
    for group in daemons.api(1).get("/v1/groups")["groups"]:
        if group["leader"] in counts and group["group"] != 0 and log in (None, group["log"]):
            counts[group["leader"]] += 1
    return counts


def balanced_leaders(daemons):
    """Leaders are handed over until no node leads two more than another one that could, if that is wanted"""
    made = daemons.api(1).ask("post", "/v1/logs", {"log": "spread", "nodes": [1, 2, 3], "partitions": 6})
    equal(made.status, 201, repr(made))
    change_and_wait(daemons, 2, "spread", verb="transfer", nodes=[1])
    wait_for(lambda: leads(daemons, "spread")[1] == 6, PATIENCE_S, "node 1 leads all")
    equal(daemons.api(3).ask("put", "/v1/balance", {"on": True}).status, 200, "balance")

    def even():
        counts = leads(daemons)
        return all(counts[node] <= min(counts.values()) + 1
                   for node, led in leads(daemons, "spread").items() if led)

    wait_for(even, PATIENCE_S, "evened out")
    diag(leads(daemons))
    equal(daemons.api(3).ask("put", "/v1/balance", {"on": False}).status, 200, "no balance")
    equal(daemons.api(2).ask("delete", "/v1/logs/spread?confirm=spread").status, 200, "deletion")


def lone_daemon(daemons):
    """A daemon whose node is away says so, takes requests all the same, and is ready when it is back"""
    nodes = daemons.cluster
    nodes.kill(2)
    wait_for(lambda: "node 2" in (unready(daemons, 2) or ""), PATIENCE_S, "daemon 2 says that its node is unreachable")
    equal(daemons.api(2).ask("put", "/v1/balance", {"on": True}).status, 200, "a request")
    nodes.start(2)
    wait_for(lambda: unready(daemons, 2) is None, PATIENCE_S, "daemon 2 is ready")
    equal(daemons.api(2).ask("put", "/v1/balance", {"on": False}).status, 200, "another one")


def unready(daemons, node):
    """What is wrong with a daemon; None: it is ready."""
    answer = daemons.api(node).send("get", "/readyz?verbose=1")
    return None if answer.status == 200 else answer.body.decode()


def no_daemons(daemons):
    """Appends go on without any control daemon, and with it comes back what it knew"""
    nodes = daemons.cluster
    logs = daemons.api(1).get("/v1/operations?fresh=1")
    with Stream(nodes, "n", log="weak") as stream:
        equal({daemons.stop(node) for node in nodes.nodes}, {0}, "exit statuses")
        nodes.wait_progress("weak")
        daemons.start()
        nodes.wait_progress("weak")
        stream.finish()
        verify(nodes, [stream], log="weak")
    equal(daemons.api(1).get("/v1/operations?fresh=1"), logs, "operations after all were started anew")


def restarted_daemon():
    """A daemon that has just started waits a second for the control log before it lists no operations"""
    with tap.small_cluster({"control": {"nodes": "1"}}, nodes=1) as nodes, Daemons(nodes) as daemons:
        nodes.start()
        daemons.start()
        nodes.quorate("cluster", "rebalance")
        daemons.kill(1)
        nodes.signal(1, signal.SIGSTOP)
        daemons.start()
        api, began = daemons.api(1), time.monotonic()
        (timer := threading.Timer(0.2, nodes.signal, (1, signal.SIGCONT))).start()
        check(api.get("/v1/operations")["operations"] or time.monotonic() - began >= 1, "it has forgotten the rebalance")
        timer.join()


def dead_quorum(daemons):
    """A change of a log without a quorum ends in time, and says who is missing"""
    nodes = daemons.cluster
    away = voters(daemons, 1, "weak", fresh=True)[-2:]
    for node in away:
        nodes.kill(node)
        nodes.wait_away(node)
    left = next(node for node in nodes.nodes if node not in away)
    begun = change(daemons, left, "weak", verb="remove", nodes=away[:1])
    if begun.status == 202:
        result = wait_ended(daemons, left, begun.json["id"])
        equal(result["state"], "failed", repr(result))
        text = result["text"]
    else:
        equal(begun.status, 409, repr(begun))
        text = begun.json["detail"] + begun.json["next"]
    diag(text)
    check(all(str(node) in text for node in away), text)
    nodes.start(*away)


TESTS = [grow_and_shrink, killed_controller, made_log, returned_member, conflicting_changes, drained_node, drained_together,
         overtaken_replacement, balanced_leaders, lone_daemon, no_daemons, restarted_daemon,
         dead_quorum]


@contextlib.contextmanager
def make():
    with tap.small_cluster(nodes=5, settings=SETTINGS) as nodes:
        nodes.start()
        nodes.leader("_control")
        with Daemons(nodes) as daemons:
            daemons.start()
            yield daemons


if __name__ == "__main__":
    tap.run([test for test in TESTS if not sys.argv[1:] or test.__name__ in sys.argv[1:]], make)
