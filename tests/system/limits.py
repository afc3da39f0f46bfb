#!/usr/bin/env python3
"""What the control plane claims is so: a log that was made takes appends, and what no node would take is refused
before it is written, by the command line as by the API."""

import contextlib
import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from typing import NamedTuple

import tap
from cluster import Cluster, wait_for
from controld import Daemons
from tap import check, equal

PATIENCE_S = 60


class World(NamedTuple):
    """Three nodes that keep the control log, with a control daemon each."""

    nodes: Cluster
    daemons: Daemons


@contextlib.contextmanager
def make() -> Iterator[World]:
    """A cluster that is ready."""
    with tap.small_cluster({"control": {"nodes": "1,2,3"}}) as nodes:
        nodes.start()
        nodes.leader("_control")
        nodes.leader()
        with Daemons(nodes) as daemons:
            daemons.start()
            daemons.wait_ready(timeout_s=PATIENCE_S)
            yield World(nodes, daemons)


def run(world: World, *words: str, code: int = 0, lines: bytes = b"") -> str:
    """The CLI; what it said, on both channels."""
    done = world.nodes.quorate(*words, check=False, input=lines)
    said = (done.stdout + done.stderr).decode()
    equal(done.returncode, code, f"exit code of 'quorate {' '.join(words)}', which said {said}")
    return said


def logs(world: World) -> set[str]:
    """Names of logs, as the control log has them."""
    return {log["log"] for log in world.daemons.api(1).get("/v1/logs?fresh=1")["logs"]}


def made_means_that_it_takes_appends(world: World) -> None:
    """A log that was made takes appends at once, in all of its partitions"""
    said = run(world, "log", "create", "ready", "--partitions", "3")
    check("log 'ready' was created" in said, said)
    for partition in "012":
        run(world, "append", "ready", "-p", partition, "--timeout", "2", lines=b"one\n")
    run(world, "log", "delete", "ready", "--yes")


def memory_that_is_not_there(world: World) -> None:
    """A log that could need more memory than the nodes have is refused before it is written, with the numbers"""
    before = events(world)
    for words in ((), ("--dry-run",)):
        with tap.available_memory(world.nodes.directory, 50):
            said = run(world, "log", "create", "huge", "--partitions", "1000", *words, code=1)
        check("1000 more partitions may need up to 293" in said and "MiB of memory" in said, said)
    equal(events(world), before, "records of the control log")


def another_node_refuses(world: World) -> None:
    """Where another node has no memory for its replicas, the command says so with that node's numbers"""
    with tap.available_memory(world.nodes.directory, 10):
        said = run(world, "--api", world.daemons.address(1), "log", "create", "far", "--nodes", "2", "--partitions", "300",
                   "--timeout", "8", code=1)
        run(world, "log", "delete", "far", "--yes")
    check("node 2: " in said and "MiB of memory" in said, said)


def a_setting_that_no_node_takes(world: World) -> None:
    """A setting that nodes would refuse is refused before it is written"""
    run(world, "log", "create", "kept", "--retention-bytes", "1k")
    api = world.daemons.api(2)
    before = events(world)
    for words in (("create", "small"), ("create", "small", "--dry-run"), ("alter", "kept")):
        said = run(world, "log", *words, "--commit-quorum", "6", code=1)
        check("commit_quorum" in said, said)
    equal(api.ask("patch", "/v1/logs/kept?dry_run=1", {"retention_bytes": -1}).problem, "bad-argument", "a dry run")
    equal(events(world), before, "records of the control log")
    check("small" not in logs(world), "it is there")
    run(world, "log", "delete", "kept", "--yes")


def events(world: World) -> list[int]:
    """Offsets of all records of the control log."""
    return [json.loads(line)["offset"] for line in run(world, "events", "--from", "0", "-o", "json").splitlines()]


def who_is_missing_is_named(world: World) -> None:
    """A log that takes no appends yet is not called made: the nodes that it waits for are named, and what they need"""
    nodes, _ = world
    nodes.kill(3)
    said = run(world, "log", "create", "alone", "--nodes", "3", "--timeout", "8", code=1)
    check("was created" not in said, said)
    check("alone/0 has no leader; no answer from node 3: start quorated there" in said, said)
    nodes.start(3)
    wait_for(lambda: (nodes.group("alone") or {}).get("leader"), PATIENCE_S, "a leader once node 3 is back")


def events_are_whole_after_a_restart(world: World) -> None:
    """After a restart of its daemon `quorate events` still shows all events; changes of members are among them"""
    nodes, daemons = world
    leader = nodes.leader()
    heir = leader % 3 + 1
    said = run(world, "member", "transfer", "demo", str(heir))
    check(f"demo/0: node {heir} leads, instead of node {leader}" in said, said)
    run(world, "member", "remove", "demo", "3", "--yes")
    run(world, "member", "add", "demo", "3")
    before = run(world, "events", "-o", "json")
    moved = [event["args"] for event in map(json.loads, before.splitlines()) if event["type"] == "member.change"]
    equal([args["verb"] for args in moved if args["log"] == "demo"], ["transfer", "remove", "add"], "changes of members")
    for node in nodes.nodes:
        equal(daemons.stop(node), 0, "exit code")
    daemons.start()
    daemons.wait_ready(1, timeout_s=PATIENCE_S)
    offsets = [json.loads(line)["offset"] for line in before.splitlines()]
    after = [json.loads(line)["offset"] for line in run(world, "events", "-o", "json").splitlines()]
    equal(after[:len(offsets)], offsets, "offsets of the events")
    equal(len(daemons.api(1).ask("get", "/v1/events", headers={"Accept": "application/json"}).json["events"]),
          len(after), "events of one page")


def counts_and_names(world: World) -> None:
    """What is out of range is told with the range, and a new log has no name that looks like an option"""
    for option, value, bounds in (("--partitions", "5000", "1 to 1024"), ("--partitions", "0", "1 to 1024"),
                                  ("--replicas", "8", "1 to 7")):
        said = run(world, "log", "create", "many", option, value, code=2)
        check(f"give {bounds}" in said, said)
    said = run(world, "log", "create", "--", "-x", code=1)
    check("begins with '-'" in said, said)
    check(not {"many", "-x"} & logs(world), "it was made")


def a_partition_has_one_name(world: World) -> None:
    """LOG/PARTITION names a partition wherever a log and a partition are named"""
    run(world, "log", "create", "wide", "--partitions", "2")
    before = [world.nodes.leader("wide", partition=partition) for partition in (0, 1)]
    heir = before[1] % 3 + 1
    run(world, "member", "transfer", "wide/1", str(heir))
    wait_for(lambda: world.nodes.leader("wide", partition=1) == heir, PATIENCE_S, "another leader of wide/1")
    equal(world.nodes.leader("wide", partition=0), before[0], "who leads wide/0")
    for words in (("member", "list"), ("log", "describe"), ("group", "describe")):
        said = json.loads(run(world, *words, "wide/1", "-o", "json"))
        groups = said if isinstance(said, list) else said.get("partitions", [said])
        equal([group["partition"] for group in groups], [1], f"partitions of '{' '.join(words)}'")
    for words, code in ((("member", "transfer", "wide/1", "-p", "0"), 2), (("member", "list", "wide/x"), 2),
                        (("log", "delete", "wide/1", "--yes"), 2), (("log", "describe", "wide/7"), 1)):
        run(world, *words, code=code)
    run(world, "log", "delete", "wide", "--yes")


def authority(directory: str, name: str) -> list[str]:
    """A certificate that vouches for itself, and its key."""
    files = [os.path.join(directory, f"{name}-{kind}.pem") for kind in ("certificate", "key")]
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                    "-days", "2", "-subj", f"/CN=quorate {name}", "-addext", "subjectAltName=IP:127.0.0.1",
                    "-out", files[0], "-keyout", files[1]], check=True, capture_output=True, timeout=PATIENCE_S)
    return files


def only_the_named_authority_is_trusted(world: World) -> None:
    """With --ca nobody else vouches for a daemon, not even the system's own authorities"""
    nodes, daemons = world
    if not shutil.which("openssl") or not os.environ.get(tap.PRIVATE):
        raise tap.Skip("this needs openssl, and a mount namespace of its own")
    system, other = authority(nodes.directory, "system"), authority(nodes.directory, "other")
    trusted = os.path.join(nodes.directory, "trusted")
    os.mkdir(trusted)
    shutil.copy(system[0], trusted)
    subprocess.run(["openssl", "rehash", trusted], check=True, timeout=PATIENCE_S)
    subprocess.run(["mount", "--bind", trusted, "/etc/ssl/certs"], check=True, timeout=PATIENCE_S)
    page = f"https://{daemons.address(3)}/"
    daemons.kill(3)
    daemons.flags = ("--certificate", system[0], "--key", system[1])
    try:
        daemons.start(3)
        run(world, "operation", "list", "--api", page, "--ca", system[0])
        said = run(world, "operation", "list", "--api", page, "--ca", other[0], code=1)
        check("its certificate is not trusted" in said, said)
    finally:
        subprocess.run(["umount", "/etc/ssl/certs"], check=True, timeout=PATIENCE_S)
        daemons.kill(3)
        daemons.flags = ()
        daemons.start(3)


TESTS = [counts_and_names, memory_that_is_not_there, a_partition_has_one_name, only_the_named_authority_is_trusted,
         made_means_that_it_takes_appends, events_are_whole_after_a_restart, a_setting_that_no_node_takes, who_is_missing_is_named,
         another_node_refuses]

if __name__ == "__main__":
    tap.keep_mounts_private()
    tap.run(TESTS, make)
