#!/usr/bin/env python3
"""Logs that were made while the cluster ran outlive the control log that knew of them.

It is lost, or restored as it was earlier, and then says of hosts and numbers what is not so any more. No record
goes for it. Nodes 1 to 3 have the logs, node 4 the control log. And a daemon outlives that its node was replaced
in it.
"""

import contextlib
import os
import shutil

import tap
from cluster import wait_for, wait_for_data
from controld import Daemons
from directory import witness
from dynamic import ask
from founders import begin_control_log
from keys import serves_strangers
from tap import check, equal

PATIENCE_S = 60
LINES = b"".join(b"line %d\n" % number for number in range(500))


@contextlib.contextmanager
def cluster(control="4", logs=(), **options):
    settings = {"control": {"nodes": control, "spare": "4"}}
    with tap.small_cluster(nodes=4, logs=logs, settings=settings, **options) as nodes:
        nodes.start()
        nodes.leader("_control")
        with Daemons(nodes) as daemons:
            daemons.start()
            yield nodes, daemons


def make_log(daemons, name, nodes):
    made = daemons.api(1).ask("post", "/v1/logs", {"log": name, "nodes": nodes})
    equal(made.status, 201, repr(made))
    return made.json["partitions"][0]["group"]


def delete_log(daemons, name):
    equal(daemons.api(1).ask("delete", f"/v1/logs/{name}?confirm={name}").status, 200, f"deletion of {name}")


def alter(nodes, name, retention_bytes):
    nodes.quorate("log", "alter", name, "--retention-bytes", str(retention_bytes), "--yes")
    wait_for(lambda: all(retention_at(nodes, node, name) == retention_bytes for node in nodes.nodes), PATIENCE_S, "all nodes have it")


def retention_at(nodes, node, name):
    """As the node's own row has it; None if that leaves it to the file."""
    words = next((words for words in map(str.split, ask(nodes, node, "log list").splitlines()) if words[1:2] == [name]), None)
    return int(words[6]) if words and words[6] != "-" else None


def replace(daemons, name, old, new):
    begun = daemons.api(1).ask("post", f"/v1/logs/{name}/members",
                               {"verb": "replace", "old": old, "nodes": [new], "kept_up_s": 0.1})
    wait_done(daemons, 1, begun)


def wait_done(daemons, node, begun):
    """What was begun at that node's daemon is carried out."""
    equal(begun.status, 202, repr(begun))
    path = f"/v1/operations/{begun.json['id']}?wait=5"
    ended = wait_for(lambda: (lambda answer: answer if answer["state"] != "running" else None)(
        daemons.api(node).get(path)), PATIENCE_S, "done")
    equal(ended["state"], "done", repr(ended))


def read(nodes, log):
    wait_for_data(lambda: nodes.end(log) >= LINES.count(b"\n"), PATIENCE_S, f"the records of {log} committed")
    return nodes.quorate("read", log, "--from", "start").stdout


def hosts(daemons, log):
    for group in daemons.api(1).get("/v1/groups?fresh=1")["groups"]:
        if group["log"] == log:
            return sorted(replica["node"] for replica in group["replicas"])
    return []


def control_log_as(nodes, daemons, directory):
    """Node 4 goes on with another directory, or with none, and no daemon remembers anything."""
    for node in nodes.nodes:
        daemons.stop(node)
        shutil.rmtree(f"{nodes.data(node)}-control")
    nodes.stop(4)
    shutil.rmtree(nodes.data(4))
    if directory:
        os.rename(directory, nodes.data(4))
        os.unlink(witness(nodes, 4))
    nodes.start(4)
    if not directory:
        begin_control_log(nodes)
    nodes.leader("_control")
    daemons.start()


def it_is_lost():
    """A log that a new control log does not know stays, and is read back with its settings"""
    with cluster() as (nodes, daemons):
        group = make_log(daemons, "orders", [1, 2, 3])
        nodes.quorate("append", "orders", input=LINES)
        alter(nodes, "orders", 1 << 30)
        control_log_as(nodes, daemons, None)

        check(daemons.api(1).ask("get", "/v1/logs/orders").status in (200, 503), "the log is denied")
        equal(daemons.api(1).ask("post", "/v1/logs", {"log": "orders"}).status, 409, "a second one")

        new = make_log(daemons, "new", [1, 2, 3])
        check(new != group, f"group {group} was given out a second time")
        delete_log(daemons, "new")
        wait_for(lambda: not nodes.replicas("new"), PATIENCE_S, "nobody hosts the new log")
        check(read(nodes, "orders") == LINES, "what was read is not what was appended")

        nodes.quorate("log", "create", "orders", "--adopt")
        equal(daemons.api(1).ask("post", "/v1/logs", {"log": "never", "adopt": True}).status, 404, "a log that no node has")
        equal(daemons.api(1).get("/v1/logs/orders")["retention_bytes"], 1 << 30, "its retention")
        equal(daemons.api(1).get("/v1/logs/orders")["partitions"][0]["group"], group, "its group")

        # A node that lacks it now has lost it, whatever its number.
        nodes.kill(3)
        shutil.rmtree(nodes.data(3))
        nodes.start(3, flags=("--lost-data",))
        nodes.wait_caught_up(3, "orders")
        replace(daemons, "orders", 3, 4)
        check(read(nodes, "orders") == LINES, "what was read is not what was appended")
        delete_log(daemons, "orders")
        wait_for(lambda: not nodes.replicas("orders"), PATIENCE_S, "nobody hosts it")


def it_is_restored():
    """A log that was moved since stays where it is when the control log is restored as it was before"""
    with cluster() as (nodes, daemons):
        make_log(daemons, "orders", [1])
        nodes.quorate("append", "orders", input=LINES)
        nodes.stop(4)
        shutil.copytree(nodes.data(4), nodes.data(4) + ".old")
        nodes.start(4)
        nodes.leader("_control")
        replace(daemons, "orders", 1, 2)
        wait_for(lambda: hosts(daemons, "orders") == [2], PATIENCE_S, "node 2 alone hosts it")
        control_log_as(nodes, daemons, nodes.data(4) + ".old")

        # Node 1 is to host it again, as the state says; then node 2 alone, since it is the only member.
        wait_for_data(lambda: b'"nodes":[2]' in nodes.quorate("read", "_control", "--from", "start").stdout, PATIENCE_S,
                      "the control log has node 2 again")
        wait_for(lambda: hosts(daemons, "orders") == [2], PATIENCE_S, "node 2 alone hosts it")
        check(read(nodes, "orders") == LINES, "what was read is not what was appended")


def an_older_one_loses():
    """An older control log undoes no setting, deletion, creation or hold for the archive, even after another upgrade"""
    with cluster(logs=("demo:replicas=1-3",)) as (nodes, daemons):
        make_log(daemons, "orders", [1, 2, 3])
        alter(nodes, "orders", 1 << 20)
        make_log(daemons, "gone", [1])
        make_log(daemons, "twice", [1])
        nodes.stop(4)
        shutil.copytree(nodes.data(4), nodes.data(4) + ".old")
        nodes.start(4)
        nodes.leader("_control")
        delete_log(daemons, "gone")
        delete_log(daemons, "twice")
        group = make_log(daemons, "twice", [2])
        nodes.quorate("append", "twice", input=LINES)
        alter(nodes, "orders", 1 << 30)
        alter(nodes, "demo", 1 << 31)
        for node in nodes.nodes:  # as if the archive had been enabled since
            ask(nodes, node, "layout archive 77")
        control_log_as(nodes, daemons, nodes.data(4) + ".old")

        nodes.quorate("cluster", "upgrade")
        nodes.quorate("log", "alter", "orders", "--retention-age", "7d", "--yes")
        for node in nodes.nodes:
            wait_for(lambda: daemons.api(node).send("get", "/readyz").status == 200, PATIENCE_S, f"daemon {node} is ready")
        for name, retention_bytes in (("orders", 1 << 30), ("demo", 1 << 31)):
            equal(daemons.api(1).get(f"/v1/logs/{name}")["retention_bytes"], retention_bytes, f"the retention of {name}")
            equal([retention_at(nodes, node, name) for node in (1, 2, 3)], [retention_bytes] * 3, f"the nodes' retention of {name}")
        equal(daemons.api(1).ask("get", "/v1/logs/gone").status, 404, "the deleted log")
        equal(daemons.api(1).get("/v1/logs/twice")["partitions"][0]["group"], group, "the namesake")
        check(read(nodes, "twice") == LINES, "what was read is not what was appended")

        def timelines():
            return {ask(nodes, node, "layout archive").split()[-1] for node in nodes.nodes}

        wait_for(lambda: "quorate archive enable" in daemons.api(4).send("get", "/readyz?verbose=1").body.decode(), PATIENCE_S,
                 "daemon 4 reports the hold")
        wait_for(lambda: timelines() == {"77"}, PATIENCE_S, "all nodes hold the timeline")
        nodes.quorate("append", "_control", input=b'{"v":8,"type":"archive.disable","id":"off","by":"","at_ms":1,"args":{}}\n')
        wait_for(lambda: timelines() == {"0"}, PATIENCE_S, "the hold has ended")


def the_mode_is_read_back():
    """An older control log learns from the nodes that the cluster was secured since, and tells a node that does not know"""
    with cluster(logs=("demo",), security="key") as (nodes, daemons):
        older = f"{nodes.directory}/older"
        nodes.stop(4)
        shutil.copytree(nodes.data(4), older)
        nodes.start(4)
        nodes.wait_healthy()
        nodes.quorate("auth", "enable", "--yes")
        control_log_as(nodes, daemons, older)
        wait_for_data(lambda: not serves_strangers(nodes, 4), PATIENCE_S, "node 4 requires credentials again")


def a_node_lost_its_data():
    """A node whose disk was replaced has no say in old logs before they have filled it, and a say in new ones"""
    with cluster() as (nodes, daemons):
        make_log(daemons, "orders", [1, 2, 3])
        nodes.quorate("append", "orders", input=LINES)
        nodes.kill(3)
        nodes.kill(2)
        # A leader keeps its role for an election timeout after it has lost its quorum.
        wait_for(lambda: nodes.replicas("orders").get(1, {}).get("role") in ("follower", "pre-candidate"), PATIENCE_S,
                 "node 1 does not lead")
        shutil.rmtree(nodes.data(3))
        nodes.start(3, flags=("--lost-data",))
        # With a vote it could lead without the records, or help node 1, which lacks none, to commit alone.
        wait_for(lambda: nodes.replicas("orders").get(3, {}).get("role") == "non-voter", PATIENCE_S,
                 "node 3 without a vote")
        equal(nodes.group("orders")["leader"], None, "who leads")
        make_log(daemons, "new", [3])
        nodes.quorate("append", "new", input=LINES)
        nodes.start(2)
        nodes.wait_voter(3, "orders", PATIENCE_S)
        for log in ("orders", "new"):
            check(read(nodes, log) == LINES, f"what was read of {log} is not what was appended")


def a_disk_is_not_mounted():
    """A log that only one node has does not begin anew while its disk is not mounted, and new ones do"""
    with cluster(control="1,2,3") as (nodes, daemons):
        make_log(daemons, "orders", [3])
        nodes.quorate("append", "orders", input=LINES)
        nodes.stop(3)
        os.rename(nodes.data(3), nodes.data(3) + ".unmounted")
        nodes.start(3)
        wait_for(lambda: nodes.replicas("orders").get(3, {}).get("condition") == "CORRUPT", PATIENCE_S, "orders refused")
        refused = nodes.quorate("append", "orders", "--timeout", "2", input=b"new\n", check=False)
        check(refused.returncode != 0, "a log that was lost takes records")
        make_log(daemons, "new", [3])
        nodes.quorate("append", "new", input=LINES)
        nodes.stop(3)
        shutil.rmtree(nodes.data(3))
        os.rename(nodes.data(3) + ".unmounted", nodes.data(3))
        nodes.start(3)
        check(read(nodes, "orders") == LINES, "what was read is not what was appended")


def peers_do_not_hide_an_empty_disk():
    """A changed log of the configuration does not begin anew on an empty disk when the peers tell of the change"""
    with cluster(control="1,2", logs=("solo:replicas=3", "shared:replicas=1-3")) as (nodes, daemons):
        nodes.quorate("append", "solo", input=LINES)
        nodes.quorate("log", "alter", "solo", "--retention-age", "7d", "--yes")
        daemons.stop(3)
        nodes.stop(3)
        shutil.rmtree(nodes.data(3))
        for node in (1, 2):
            nodes.link("down", node, 3)
        nodes.start(3)  # the founders are silent, so node 3 is still in doubt when it gets the layout of node 4
        wait_for(lambda: "cannot adopt" in nodes.output(3), PATIENCE_S, "node 3 refuses the layout")
        for node in (1, 2):
            nodes.link("up", node, 3)
        wait_for(lambda: "is not served" in nodes.output(3), PATIENCE_S, "node 3 reports the loss")
        refused = nodes.quorate("append", "solo", "--timeout", "2", input=b"new\n", check=False)
        check(refused.returncode != 0, "a log that was lost takes records")


def one_node_deletes_no_log():
    """A partition that an operator has closed on one node stays on the others"""
    with cluster() as (nodes, daemons):
        group = make_log(daemons, "orders", [1, 2, 3])
        nodes.quorate("append", "orders", input=LINES)
        ask(nodes, 3, f"log close {group}")
        wait_for(lambda: b"[!]logs unknown" in daemons.api(3).send("get", "/readyz?verbose=1").body, PATIENCE_S, "the daemon reports it")
        wait_for(lambda: b"daemon of node 3 finds" in nodes.quorate("status", check=False).stderr, PATIENCE_S, "the status names it")
        check(read(nodes, "orders") == LINES, "what was read is not what was appended")
        nodes.quorate("log", "delete", "orders", "--yes")
        wait_for(lambda: daemons.api(3).send("get", "/readyz").status == 200, PATIENCE_S, "the daemon is ready again")
        nodes.wait_healthy()


def a_node_was_replaced():
    """A node that was replaced in the control log while it was away comes back, and its daemon goes on"""
    with cluster(control="1,2,3") as (nodes, daemons):
        daemons.stop(1)
        nodes.kill(1)
        nodes.wait_away(1)
        wait_done(daemons, 2, daemons.api(2).ask("post", "/v1/nodes/1/drain"))
        members = daemons.api(2).get("/v1/logs/_control/members?fresh=1")["partitions"][0]["voters"]
        equal(members, [2, 3, 4], "who has the control log")

        # Nobody tells node 1 that it is no member any more, and its daemon asks it first.
        nodes.start(1)
        daemons.start(1)
        equal(daemons.api(2).ask("post", "/v1/nodes/1/resume").status, 200, "node 1 is back")
        answer = daemons.api(1).send("get", "/v1/status?fresh=1")
        equal(answer.status, 200, answer.body.decode())
        make_log(daemons, "orders", [1, 2, 3])


if __name__ == "__main__":
    tap.run([it_is_lost, it_is_restored, an_older_one_loses, the_mode_is_read_back, a_node_lost_its_data, a_disk_is_not_mounted,
             peers_do_not_hide_an_empty_disk, one_node_deletes_no_log, a_node_was_replaced])
