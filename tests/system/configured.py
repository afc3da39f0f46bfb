#!/usr/bin/env python3
"""Logs of the configuration file where control daemons run: what worked without the control log's word on them stays."""

import contextlib
import json
import os

import tap
from cluster import wait_for
from controld import Daemons
from tap import check, equal

PATIENCE_S = 60
SETTINGS = {"control": {"nodes": "1,2,3"}, "log demo": {"replicas": "1,2,3", "standby": "4"},
            "log lazy": {"replicas": "1,2,3", "durability": "memory"}}


@contextlib.contextmanager
def make():
    with tap.small_cluster(SETTINGS, nodes=5, logs=("demo", "lazy")) as nodes, Daemons(nodes) as daemons:
        nodes.start()
        daemons.start()
        nodes.leader()
        nodes.leader("_control")
        yield nodes, daemons


def records(nodes):
    events = nodes.quorate("events", "--from", "0", "-o", "json").stdout.splitlines()
    return [json.loads(event)["type"] for event in events]


def refused(nodes, why, *arguments):
    done = nodes.quorate(*arguments, check=False)
    check(done.returncode != 0 and why in done.stderr.decode(), f"{arguments}: {done.returncode}, {done.stderr}")


def members_of_the_control_log(world):
    """The members and the leader of the control log change by command"""
    nodes, _ = world
    nodes.quorate("member", "add", "_control", "4", "--kept-up", "0.2")
    nodes.quorate("member", "transfer", "_control", "4")
    equal(nodes.leader("_control"), 4, "the leader")
    nodes.quorate("member", "remove", "_control", "4", "--yes")
    check(nodes.leader("_control") != 4, "node 4 still leads")


def refusals_write_nothing_new(world):
    """A refused request writes no record that daemons of version 1 do not understand"""
    nodes, _ = world
    refused(nodes, "commit_quorum", "log", "alter", "demo", "--commit-quorum", "6")
    refused(nodes, "drain", "node", "remove", "5")
    check("log.seed" not in records(nodes), f"records: {records(nodes)}")


def a_dry_run_knows_of_the_drain(world):
    """A dry run says that a drained node can be removed, though a section names it"""
    nodes, _ = world
    nodes.quorate("node", "drain", "4", "--yes")
    nodes.quorate("node", "remove", "4", "--dry-run")
    nodes.quorate("node", "resume", "4")


def a_standby_stays(world):
    """A node on standby stays so when its log enters the control log, and --no-wait leaves it a learner"""
    nodes, daemons = world
    nodes.quorate("log", "alter", "demo", "--retention-age", "7d", "--yes")
    nodes.quorate("member", "add", "demo", "5", "--learner")  # takes the driver several looks
    nodes.quorate("member", "remove", "demo", "5", "--yes")
    nodes.quorate("log", "create", "later")
    equal(daemons.api(1).get("/v1/groups/1?fresh=1")["nodes"], [1, 2, 3, 4, 5], "its hosts")
    nodes.quorate("member", "add", "demo", "4", "--no-wait")
    wait_for(lambda: nodes.replicas()[4]["role"] == "learner", PATIENCE_S, "node 4 learns")
    equal(daemons.api(1).get("/v1/operations?fresh=1&state=running")["operations"], [], "what runs")


def what_cannot_be_is_refused(world):
    """The control log gets no retention, and a log in memory no node outside its section"""
    nodes, _ = world
    refused(nodes, "the daemons decide what it keeps", "log", "alter", "_control", "--retention-age", "1h")
    refused(nodes, "standby", "member", "add", "lazy", "5")


def a_drain_needs_no_standby(_):
    """A drain moves a log to a free node that its section does not name, as its dry run says, and leaves a log in memory"""
    with make() as (nodes, daemons):
        nodes.quorate("node", "drain", "4", "--yes")
        nodes.quorate("append", "demo", input=b"a record\n")
        daemons.wait_ready()
        plan = daemons.api(1).ask("post", "/v1/nodes/3/drain?dry_run=1").json["groups"]
        equal({move["partition"]: move["to"] for move in plan}, {"_control/0": 5, "demo/0": 5, "lazy/0": None}, "the plan")
        check("log.seed" not in records(nodes), f"records: {records(nodes)}")
        done = nodes.quorate("node", "drain", "3", "--yes", check=False)
        check(done.returncode == 3 and b"1 partition stays on it, such as lazy/0" in done.stdout + done.stderr, f"{done}")
        equal(daemons.api(1).get("/v1/logs/demo?fresh=1")["partitions"][0]["members"]["voters"], [1, 2, 5], "the voters")
        equal(nodes.quorate("read", "demo").stdout, b"a record\n", "the log")


if __name__ == "__main__":
    os.environ.pop("QUORATE_API", None)
    tap.run([members_of_the_control_log, refusals_write_nothing_new, a_dry_run_knows_of_the_drain, a_standby_stays,
             what_cannot_be_is_refused, a_drain_needs_no_standby], make)
