#!/usr/bin/env python3
"""The control log's disk space: checkpoints bound it, and its reserve lets an operator free full disks."""

import concurrent.futures
import contextlib
import json
import os
import shutil
import threading

import services
import smalldisk
import tap
from cluster import Problem, wait_for, wait_for_data
from controld import Daemons
from tap import Skip, check, equal

LOG = "_control"
PATIENCE_S = 60
SETTINGS = {"storage": {"snapshot": "2M"}}
MIB = 1 << 20


def directory(daemons, node):
    return f"{daemons.cluster.data(node)}-control"


def start_of(nodes):
    return int(nodes.quorate("read", LOG, "--from", "start", "--offsets", "--count", "1").stdout.split(b"\t")[0])


def add_interval(daemons, node):
    """Append 4 MiB of records that change nothing, enough to make a checkpoint due. Wait until it is complete."""
    nodes = daemons.cluster
    end = nodes.end(LOG)
    nodes.quorate("append", LOG, input=(b"x" * 2000 + b"\n") * 2100)

    def complete():
        records = nodes.quorate("read", LOG, "--from", str(end)).stdout.splitlines()
        return any(record.startswith(b'{"checkpoint"') and json.loads(record)["checkpoint"][-1] for record in records)
    daemons.wait_ready(node)
    wait_for(complete, PATIENCE_S, "a checkpoint")


def state_at(daemons, node):
    daemons.wait_ready(node)
    return {log["log"]: log["retention_bytes"] for log in daemons.api(node).get("/v1/logs")["logs"]}


def it_is_bounded(daemons):
    """The nodes delete old records, also if the only daemon restarts between any two checkpoints"""
    nodes = daemons.cluster
    nodes.quorate("log", "create", "orders", "--retention-bytes", "7M")
    equal(daemons.stop(3), 0, "exit code")
    daemons.kill(2)
    nodes.kill(3)
    for _ in range(6):
        add_interval(daemons, 1)
        equal(daemons.stop(1), 0, "exit code")
        daemons.start(1)
    wait_for(lambda: nodes.replicas(LOG)[1]["log_bytes"] < 14 * MIB, PATIENCE_S, "24 MiB of records take less than 14")
    nodes.quorate("log", "alter", "demo", "--retention-bytes", "9M", "--yes")


def absent_daemons_catch_up(daemons):
    """A daemon with an old snapshot and one with none get the state from a checkpoint; an absent node is filled"""
    wanted = state_at(daemons, 1)
    equal(wanted, {"orders": 7 * MIB, "demo": 9 * MIB}, "the retentions")
    shutil.rmtree(directory(daemons, 2))
    daemons.cluster.start(3)
    daemons.start(2, 3)
    for node in (2, 3):
        equal(state_at(daemons, node), wanted, f"the state at daemon {node}")
    daemons.cluster.wait_converged(LOG)


def events_begin_at_the_start(daemons):
    """Events from 0 begin with the oldest record, a deleted offset is refused, and pieces show no content"""
    api = daemons.api(2)
    as_page = {"Accept": "application/json"}
    wait_for(lambda: api.ask("get", "/v1/events?from=0&limit=1", headers=as_page).json["events"][0]["offset"] == start_of(daemons.cluster),
             PATIENCE_S, "the first event is the oldest record")  # a deletion may be under way
    for headers in (as_page, {}):
        equal(api.ask("get", "/v1/events?from=1", headers=headers).problem, "events-gone", "the problem")

    def read_all():
        """A deletion that overtakes the command ends it, but the command always finds the oldest event."""
        done = daemons.cluster.quorate("events", "--from", "0", "-o", "json", check=False)
        check(done.returncode == 0 or (done.stdout and b"does not have offset" in done.stderr), f"events said {done.stderr}")
        return done.returncode == 0 and [json.loads(line) for line in done.stdout.splitlines()]
    events = wait_for_data(read_all, PATIENCE_S, "all events")
    equal({tuple(sorted(event)) for event in events if event.get("type") == "checkpoint"}, {("offset", "outcome", "type")}, "members")


def the_cli_works_without_daemons(daemons):
    """Without daemons, the CLI shows the cluster and moves the control log's leader"""
    nodes = daemons.cluster
    daemons.close()
    target = 1 + nodes.leader(LOG) % 3
    nodes.quorate("member", "transfer", LOG, str(target))
    equal(nodes.leader(LOG), target, "the leader")
    check(b"orders/0" in nodes.quorate("status", check=False).stdout, "the status lacks the log")
    daemons.start()


def a_backup_has_the_state(daemons):
    """A restore of all nodes gives new daemons the state, and so does the restore after a lost majority"""
    nodes = daemons.cluster
    wanted = state_at(daemons, 1)
    backup = os.path.join(nodes.directory, "backup")
    for backup_options, restore_options, left in ((("--incomplete",), ("--incomplete",), nodes.nodes), (("--majority-lost",), ("--members", "1"), (1,))):
        nodes.wait_converged(LOG)
        daemons.close()
        nodes.stop()
        nodes.quorate_log("backup", nodes.data(1), *backup_options, "-o", f"{backup}{len(left)}")
        for node in left:
            shutil.rmtree(nodes.data(node))
            shutil.rmtree(directory(daemons, node))
            nodes.quorate_log("restore", f"{backup}{len(left)}", nodes.data(node), "--node", str(node), *restore_options)
        nodes.start(*left)
        daemons.start(*left)
        for node in left:
            equal(state_at(daemons, node), wanted, f"the state at daemon {node}")
    nodes.quorate("node", "balance", "on")


@contextlib.contextmanager
def cluster_on_images():
    """Gives the daemons and the disks of a cluster whose nodes have small file systems of their own."""
    if reason := smalldisk.unavailable():
        raise Skip(reason)
    settings = {**SETTINGS, "control": {"nodes": "1,2,3"}}
    with tap.small_cluster(settings) as nodes, contextlib.ExitStack() as stack:
        disks = []
        for node in nodes.nodes:
            try:
                disks.append(smalldisk.SmallDisk(os.path.join(nodes.directory, f"image-{node}"), nodes.data(node), 96 * MIB))
            except Problem as problem:
                raise Skip(problem) from None
            stack.callback(disks[-1].umount)
        stack.callback(nodes.close_processes)
        daemons = stack.enter_context(Daemons(nodes))
        nodes.start()
        daemons.start()
        daemons.wait_ready()
        yield daemons, disks


@contextlib.contextmanager
def locked_up(daemons, disks):
    """Keep the disks full, although the nodes pack and shrink their logs. Enters once all daemons refuse ordinary changes."""
    done = threading.Event()

    def keep_full():
        while not done.wait(0.01):
            for disk in disks:
                if disk.free_bytes() != 0:
                    disk.fill_to_the_last_byte()

    def change_until_refused(number):
        api = daemons.api(1 + number % 3)
        for _ in range(3000):
            answer = api.ask("put", "/v1/balance", {"on": False})
            if answer.status == 409:
                return answer.problem
        return None
    for disk in disks:
        disk.fill_to_the_last_byte()
    with concurrent.futures.ThreadPoolExecutor(7) as pool:
        filler = pool.submit(keep_full)
        try:
            equal(set(pool.map(change_until_refused, range(6))), {"no-room"}, "the problems")
            yield
        finally:
            done.set()
        filler.result()


def full_disks_can_be_freed():
    """On full disks, after any number of ordinary changes, a retention can be lowered and a log deleted"""
    with cluster_on_images() as (daemons, disks):
        nodes = daemons.cluster
        for command in (("alter", "demo", "--retention-bytes", "2M", "--yes"), ("delete", "big", "--yes")):
            if command[1] == "big":  # not earlier: the first change must find nodes that never changed their rosters
                wait_for(lambda: nodes.quorate("log", "create", "big", check=False).returncode == 0, PATIENCE_S, "a new log")
            nodes.quorate("append", command[1], input=(b"x" * 60000 + b"\n") * 350)
            with locked_up(daemons, disks):
                end = nodes.end(LOG)
                for _ in range(10):
                    check(b"log delete" in nodes.quorate("node", "balance", "off", check=False).stderr, "no advice")
                equal(nodes.end(LOG), end, "the end of the control log")
                refused = nodes.quorate("append", LOG, "--timeout", "1", input=b"ordinary\n", check=False)
                check(b"no space" in refused.stderr, repr(refused))
            leader = nodes.leader(LOG)  # a new leader needs the reserve too, and a new daemon needs a session
            daemons.close()
            nodes.kill(leader)
            nodes.start(leader)
            daemons.start()
            wait_for(lambda command=command: nodes.quorate("log", *command, check=False).returncode == 0, PATIENCE_S, command[0])
            wait_for(lambda: all(disk.free_bytes() > 4 * MIB for disk in disks), PATIENCE_S, "space is freed")
            wait_for(lambda: nodes.quorate("node", "balance", "off", check=False).returncode == 0, PATIENCE_S, "an ordinary change")
            for disk in disks:
                disk.free()


def full_disks_take_a_trim():
    """Full disks refuse more partitions and take a trim, after which the log grows"""
    with cluster_on_images() as (daemons, disks):
        nodes = daemons.cluster
        growth, line = ("log", "alter", "big", "--partitions", "2", "--yes"), b"x" * 60000 + b"\n"
        nodes.quorate("log", "create", "big")
        for _ in range(10):  # A replica skips a snapshot while it is writing the previous one.
            nodes.quorate("append", "big", input=line * 50)
        with locked_up(daemons, disks):
            refused = nodes.quorate("append", "big", "--timeout", "2", input=line * 300, check=False)
            check(b"no space" in refused.stderr, repr(refused))
            check(nodes.quorate(*growth, check=False).returncode != 0, "a log has grown on full disks")
        wait_for(lambda: nodes.quorate("log", "trim", "big", "--before", "490", "--yes", check=False).returncode == 0, PATIENCE_S, "the trim")
        wait_for(lambda: nodes.quorate(*growth, check=False).returncode == 0, PATIENCE_S, "the growth")
        nodes.quorate("append", "big/1", input=b"added\n")
        equal(nodes.quorate("read", "big/0", "--offsets", "--count", "1").stdout, b"490\t" + line, "the first record")


if __name__ == "__main__":
    tap.keep_mounts_private()
    tap.run([it_is_bounded, absent_daemons_catch_up, events_begin_at_the_start, the_cli_works_without_daemons,
             a_backup_has_the_state, full_disks_can_be_freed, full_disks_take_a_trim], lambda: services.running(SETTINGS))
