#!/usr/bin/env python3
"""`quorate archive`, and the rounds that the control daemons run."""

import json
import os
import shutil
import time

import archiving
import tap
from cluster import wait_for
from tap import check, equal


def objects(archive, timeline):
    """The names and the times of a timeline's files."""
    top = os.path.join(archive.directory, archive.nodes.name, timeline)
    return {os.path.join(folder, name): os.stat(os.path.join(folder, name)).st_mtime_ns for folder, _, names in os.walk(top) for name in names}


def states(daemons, node):
    return {row["node"]: row["state"] for row in daemons.api(node).get("/v1/archive").get("nodes", [])}


def wait_all_ok(daemons):
    daemons.cluster.wait_everywhere(lambda node: set(states(daemons, node).values()) == {"ok"}, "all nodes archive")


def refusals(context):
    """A wrong URL or setting changes nothing, and neither does a caller without credentials"""
    nodes, daemons, archive = context
    for words, said in [([archive.url + "/missing/too"], "cannot use the archive"), ([""], "the URL is empty"),
                        ([archive.url, "--interval", "0"], "interval is out of range"), ([archive.url, "--window", "1s"], "window is out of range"),
                        ([archive.url, "--window", "7"], "not a duration")]:
        done = nodes.quorate("archive", "enable", "--archive-key", archive.key_file, *words, check=False)
        check(done.returncode in (1, 2) and said in done.stderr.decode(), f"{words}: {done}")
    equal(daemons.api(1).ask("put", "/v1/archive", {"url": archive.url, "key": "0" * 64}).status, 401, "without credentials")
    archive.disable()
    check(b"archive." not in nodes.quorate("read", "_control", "--from", "start").stdout, "no record was written")
    equal(os.listdir(archive.directory), [], "the directory")


def enabling(context):
    """Enabling creates a key that no log shows, and every daemon reports a restorable time"""
    nodes, daemons, archive = context
    os.unlink(archive.key_file)
    check(b"keep a copy" in (said := archive.enable().stderr) and b"--archive-hold always" in said, "the advice")
    nodes.quorate("append", "demo", input=b"one\n")
    moment_s = archive.wait_restorable()
    nodes.wait_everywhere(lambda node: daemons.api(node).get("/v1/status")["archive"]["newest_ms"] >= moment_s * 1000, "the time")
    check(archive.status()["newest_ms"] <= time.time() * 1000, "the time has passed")
    check(b"\nquorate_archive_lag_seconds{" in daemons.api(2).ask("get", "/metrics").body, "the metric")
    check(b"restorable up to" in nodes.quorate("archive", "status").stdout, "the table")
    with open(archive.key_file, "rb") as file:
        key = next(line[:64] for line in file if not line.startswith(b"#"))
    wait_for(lambda: b"enableArchive" in nodes.quorate("audit", check=False).stdout, 60, "the audit")
    for log in "_control", "_audit":
        check(key not in nodes.quorate("read", log, "--from", "start").stdout, f"{log} lacks the key")
    events = daemons.api(1).ask("get", "/v1/events", headers={"Accept": "application/json"}).json["events"]
    equal(["key" in event["args"] for event in events if event["type"] == "archive.enable"], [False], "the sealed key in events")


def timelines(context):
    """Settings keep the timeline and each other; --new-timeline and enabling anew do not"""
    nodes, _, archive = context
    first = archive.status()
    second = json.loads(nodes.quorate("archive", "enable", archive.url, "--window", "30d", "-o", "json").stdout)
    equal([second[name] for name in ("timeline", "key_id", "interval_ms", "window_ms")], [first["timeline"], first["key_id"], 500, 30 * 86400000], "settings")
    archive.enable("--new-timeline")
    third = archive.status()
    equal(nodes.quorate("archive", "disable", check=False).returncode, 2, "the exit status without --yes")
    archive.disable()
    equal(archive.status(), {"enabled": False, "offloaded_records": 0, "problems": []}, "disabled")
    archive.enable()
    equal(len({status["timeline"] for status in (first, third, archive.status())}), 3, "timelines")
    archive.wait_restorable()


def rotation(context):
    """The archive key survives a rotation of the cluster's key"""
    nodes, _, archive = context
    timeline = archive.status()["timeline"]
    nodes.quorate("cluster", "key", "--rotate")
    archive.wait_restorable()
    equal(archive.status()["timeline"], timeline, "the timeline")


def dead_controller(context):
    """The archive continues without the controller's daemon"""
    nodes, daemons, archive = context
    controller = nodes.leader("_control")
    daemons.kill(controller)
    nodes.quorate("append", "demo", input=b"two\n")
    archive.wait_restorable()
    daemons.start(controller)


def idle_partition(context):
    """An idle partition needs no daemon beside its replicas"""
    nodes, daemons, archive = context
    nodes.quorate("log", "create", "idle", "--nodes", "3")
    nodes.quorate("append", "idle", input=b"last\n")
    wait_for(lambda: nodes.replicas("idle")[3]["sessions"] == 0, 60, "the session's last entry")
    archive.wait_restorable()
    daemons.stop(3)
    archive.wait_restorable()
    daemons.start(3)
    nodes.quorate("log", "delete", "idle", "--yes")


def lost_partition(context):
    """A partition whose only node is down holds the time back, until its log is deleted"""
    nodes, _, archive = context
    nodes.quorate("log", "create", "alone", "--nodes", "3")
    archive.wait_restorable()
    nodes.kill(3)
    killed_s = time.time()
    wait_for(lambda: time.sleep(1) or "alone/0 has no leader" in str(archive.status()), 90, "the warning")
    check(archive.status()["newest_ms"] <= killed_s * 1000, "nothing later is promised")
    nodes.quorate("log", "delete", "alone", "--yes", "--force")
    archive.wait_restorable()
    nodes.start(3)


def restoring(context):
    """After a restore, a node without the mark waits, and the others begin one new timeline"""
    nodes, daemons, archive = context
    wait_all_ok(daemons)
    old = archive.status()["timeline"]
    for node in nodes.nodes:
        daemons.stop(node)
        os.unlink(os.path.join(nodes.data(node), "archiver"))
        shutil.rmtree(nodes.data(node) + "-control")
    marks = [os.path.join(nodes.data(node), "restored") for node in (1, 2)]
    for mark in marks:
        with open(mark, "w", encoding="ascii") as file:
            file.write("0123456789abcdef\n")
    before = objects(archive, old)
    known = set(os.listdir(os.path.join(archive.directory, nodes.name)))
    daemons.start(3)
    wait_for(lambda: states(daemons, 3).get(3) == "waiting", 60, "node 3 waits")
    time.sleep(1.5)
    daemons.start(1, 2)
    wait_for(lambda: not any(map(os.path.exists, marks)), 60, "the marks are removed")
    archive.wait_restorable()
    wait_all_ok(daemons)
    equal(objects(archive, old), before, "the old timeline")
    equal(set(os.listdir(os.path.join(archive.directory, nodes.name))) - known, {archive.status()["timeline"]}, "new timelines")


def lost_first_writer(context):
    """The only node that a new timeline has admitted dies, and the others begin another one"""
    nodes, daemons, archive = context
    daemons.stop(1)
    daemons.stop(2)
    old = archive.status()["timeline"]
    with open(os.path.join(nodes.data(3), "restored"), "w", encoding="ascii") as file:
        file.write("fedcba9876543211\n")
    daemons.stop(3)
    daemons.start(3)
    wait_for(lambda: archive.status().get("timeline", old) != old and states(daemons, 3).get(3) == "ok", 60, "node 3 writes to a new timeline")
    daemons.kill(3)
    nodes.kill(3)
    daemons.start(1, 2)
    archive.wait_restorable()


tap.run([refusals, enabling, timelines, rotation, dead_controller, idle_partition, lost_partition, restoring, lost_first_writer], archiving.running)
