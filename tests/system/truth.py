#!/usr/bin/env python3
"""What `quorate status` says when a replica is not what it should be: real nodes, and nothing else is read."""

import json
import os
import shutil

import tap
from cluster import wait_for
from directory import witness
from tap import check, diag, equal

WINDOW_BYTES = 4 << 20  # of tap.SMALL: nodes know where newer entries lie than what is there


def status(nodes):
    """(exit status, the tables, what is wrong)."""
    done = nodes.quorate("status", "--timeout", "5", check=False)
    return done.returncode, done.stdout.decode(), done.stderr.decode()


def healthy(nodes):
    return status(nodes)[0] == 0


def append(nodes, word, count):
    for number in range(count):
        nodes.quorate("append", "demo", input=f"{word} {number}\n".encode())


def lag_of(nodes, node):
    """As the leader knows, also of a node that is away."""
    return next(each["lag_bytes"] for each in nodes.group()["followers"] if each["node"] == node)


def member_lag(nodes, node):
    """As `quorate member list` says it."""
    listed = json.loads(nodes.quorate("member", "list", "-o", "json", check=False).stdout)
    return next(member["lag_bytes"] for member in listed[0]["members"] if member["node"] == node)


def a_lag_has_no_ceiling(nodes):
    """a node that is several windows behind lags by that much, in status and member list"""
    behind = next(node for node in nodes.nodes if node != nodes.leader())
    nodes.kill(behind)
    filled_bytes = nodes.fill(5 * WINDOW_BYTES >> 20) * (1 << 20)
    for name, lag_bytes in [("status", lag_of(nodes, behind)), ("member list", member_lag(nodes, behind))]:
        diag(f"{name}: {lag_bytes} of {filled_bytes:.0f} bytes")
        check(filled_bytes <= lag_bytes <= 1.2 * filled_bytes + WINDOW_BYTES, f"{name} says {lag_bytes} bytes")
    code, tables, problems = status(nodes)
    equal(code, 3, "exit status")
    check(f"node {behind} is unreachable" in problems, problems)
    diag(tables)
    nodes.start(behind)
    wait_for(lambda: healthy(nodes), 60, "all follow again")
    wait_for(lambda: lag_of(nodes, behind) == 0, 60, "it has everything again")


def who_cannot_hear_the_leader_is_named(nodes):
    """a node that runs and follows nobody is unhealthy, with log, node, cause and command"""
    leader = nodes.leader()
    stuck = max(node for node in nodes.nodes if node != leader)
    nodes.link("down", leader, stuck)
    wait_for(lambda: f"demo/0 on node {stuck} does not follow node {leader}" in status(nodes)[2], 10, "status says so")
    code, _, problems = status(nodes)
    diag(problems.strip())
    equal(code, 3, "exit status")
    check("quorate link list" in problems, "the command that helps is named")
    found = nodes.status()
    check(not found["healthy"], "JSON says so, too")
    check(nodes.replicas()[stuck]["follows"] is False, "the replica is marked")
    groups = json.loads(nodes.quorate("group", "list", "-o", "json").stdout)
    equal([group["state"] for group in groups if group["log"] == "demo"], ["degraded"], "in 'quorate group list'")
    nodes.link("up", leader, stuck)
    wait_for(lambda: healthy(nodes), 60, "healthy again")


def who_cleans_up_in_run_dir_does_no_harm(nodes):
    """nodes whose sockets were removed make them again: they find one another, and can be asked"""
    run_dir = os.path.join(nodes.directory, "run")

    def clean_up():
        """Rename first, because a node may recreate its socket while rmtree empties the directory."""
        os.rename(run_dir, f"{run_dir}.removed")
        shutil.rmtree(f"{run_dir}.removed")

    clean_up()
    wait_for(lambda: len([name for name in os.listdir(run_dir) if name.startswith("admin-")]) == 3
             if os.path.isdir(run_dir) else False, 20, "all can be asked")
    for node in nodes.nodes:
        clean_up()
        nodes.kill(node)
        nodes.start(node)
        wait_for(lambda: healthy(nodes), 30, f"healthy after a restart of node {node}")


def a_new_node_is_not_a_fault():
    """a node that is in the configuration, and was never started, is not started yet"""
    with tap.small_cluster({"log demo": {"replicas": "1,2,3", "standby": "4"}}, nodes=4) as nodes:
        nodes.start(1, 2, 3)
        nodes.leader()
        wait_for(lambda: healthy(nodes), 20, "healthy without it")
        _, tables, problems = status(nodes)
        check("not started" in tables, tables)
        equal(problems, "", "problems")
        nodes.start(4)
        wait_for(lambda: "not started" not in status(nodes)[1], 20, "it is seen")
        equal(status(nodes)[0], 0, "exit status with it")


def a_start_is_no_disk_fault(nodes):
    """while a node starts, nobody is sent to look at its disk or the network"""
    nodes.stop(3)
    nodes.start(3, wait=False)
    said = set()

    def is_back():
        code, _, problems = status(nodes)
        said.update(problems.splitlines())
        return code == 0

    wait_for(is_back, 60, "healthy after a restart")
    for line in sorted(said):
        diag(line)
    check(not any("disk" in line or "network" in line for line in said), "neither disk nor network is blamed")


def many_partitions_are_judged():
    """of more partitions than an answer holds, each is judged"""
    logs = ("demo:partitions=20",)
    with tap.small_cluster({"storage": {"window": "2M"}}, logs=logs) as nodes:
        nodes.start()
        wait_for(lambda: healthy(nodes), 60, "healthy")
        groups = nodes.status()["groups"]
        equal(len(groups), 20, "partitions")
        for group in groups:
            equal([each["follows"] for each in group["replicas"]], [True] * 3, f"partition {group['partition']}")


def a_new_cluster_says_for_whom_it_waits():
    """two of three new nodes wait for the third, and status says so"""
    with tap.small_cluster({"log lone": {"replicas": "1"}}) as nodes:
        nodes.start(1, 2, wait=False)
        for said in ("demo/0 has no leader: it is new where it was started",
                     "lone/0 is on node 1 alone, whose directory is empty", "whether node 3 had it before"):
            wait_for(lambda said=said: said in status(nodes)[2], 30, f"status says '{said}'")
        code, _, problems = status(nodes)
        diag(problems.strip())
        equal(code, 3, "exit status")
        check("whether node 3 had it before; start quorated there" in problems, "for whom")
        check("lone/0 is on node 1 alone, whose directory is empty" in problems and "look at its disk" not in problems,
              "a log that only one node has waits, too")
        nodes.start(3)
        wait_for(lambda: healthy(nodes), 30, "healthy once it runs")


def a_wrong_disk_is_found():
    """a node that is started on an old disk, with other records, is named as diverged"""
    with tap.small_cluster() as nodes:
        aside = os.path.join(nodes.directory, "aside")
        nodes.start()
        append(nodes, "old", 10)
        nodes.wait_converged()
        nodes.stop()
        os.rename(nodes.data(3), aside)
        shutil.rmtree(nodes.data(1))
        shutil.rmtree(nodes.data(2))
        nodes.start()
        append(nodes, "new", 20)
        nodes.wait_converged()
        nodes.stop(3)
        for name in ("history", "history-2"):  # Foundings of 0.4.0 share one history, so nothing locks their old disks out.
            shutil.copy(os.path.join(nodes.data(3), name), aside)
        shutil.rmtree(nodes.data(3))
        os.rename(aside, nodes.data(3))
        os.unlink(witness(nodes, 3))
        nodes.start(3)
        wait_for(lambda: "demo/0 HAS DIVERGED on node 3" in status(nodes)[2], 60, "status says so")
        code, _, problems = status(nodes)
        diag(problems.strip())
        equal(code, 3, "exit status")
        equal(nodes.replicas()[1]["diverged"], [3], "JSON says the same")


TESTS = [many_partitions_are_judged, a_new_cluster_says_for_whom_it_waits, a_wrong_disk_is_found,
         a_lag_has_no_ceiling, a_start_is_no_disk_fault, who_cannot_hear_the_leader_is_named,
         who_cleans_up_in_run_dir_does_no_harm, a_new_node_is_not_a_fault]

if __name__ == "__main__":
    tap.run(TESTS, lambda: tap.running_cluster())  # pylint: disable=unnecessary-lambda
