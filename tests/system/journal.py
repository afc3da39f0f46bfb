#!/usr/bin/env python3
"""Nodes with busy partitions, whose newest records are only in the journal when they are killed."""

import concurrent.futures
import json
import os
import re
import subprocess
import time

import majority
import tap
from cluster import wait_for
from tap import check, equal

PARTITIONS = 24
ROUNDS = 5
PATIENCE_S = 90


def identity_version(nodes, node):
    with open(os.path.join(nodes.data(node), "node"), "rb") as file:
        return int.from_bytes(file.read(6)[4:], "little")


def start(nodes):
    nodes.start()
    nodes.wait_healthy(PATIENCE_S)


def append(nodes, word):
    """Keyed records, which spread over all partitions; the lines that a reader must find."""
    values = [f"{word}-{number}-{key}" for number in range(ROUNDS) for key in range(200)]
    for number in range(ROUNDS):
        lines = "".join(f"{value}:{value}\n" for value in values[200 * number:200 * (number + 1)])
        nodes.quorate("append", "demo", "--key-separator", ":", input=lines.encode())
    return values


def files_with(nodes, node, text):
    """The kinds of the node's files that contain the text: "journal", "seg"."""
    return {"journal" if name.startswith("journal-") else name.rpartition(".")[2]
            for name, content in tap.contents_below(nodes.data(node)) if text in content}


def verified(nodes, node):
    counts = re.findall(r"\d+ entries, \d+ records", nodes.quorate_log("verify", nodes.data(node)))
    equal(len(counts), PARTITIONS, "verified groups")
    return counts


def records_survive_a_kill_of_all_nodes(nodes):
    """after kill -9 of all nodes, the tools and the next start find every acknowledged record"""
    written = []
    for word in ("first", "second"):
        start(nodes)
        written += append(nodes, word)
        nodes.kill_all()
        check(any("journal" in files_with(nodes, node, f"{word}-{ROUNDS - 1}-".encode()) for node in nodes.nodes), "a journal was used")
        equal(identity_version(nodes, 1), 4, "the identity's version after a crash")
        before = verified(nodes, 1)
        nodes.start(1)
        nodes.stop(1)
        equal(identity_version(nodes, 1), 1, "the identity's version after a clean stop")
        equal(verified(nodes, 1), before, "what verify finds without the journal")
    start(nodes)
    equal(sorted(nodes.quorate("read", "demo").stdout.decode().split()), sorted(written), "the records")


def a_backup_has_what_the_journal_holds(_):
    """a backup of a busy node has the records that were only in its journal"""
    with tap.small_cluster({"storage": {"journal": "1"}}, nodes=1, logs=("demo", "quiet")) as nodes:
        start(nodes)
        with subprocess.Popen([nodes.binary("quorate"), "--config", nodes.config, "append", "demo"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as busy:
            def write_for(seconds):
                for _ in range(10 * seconds):
                    os.write(busy.stdin.fileno(), b"tick\n")
                    time.sleep(0.1)

            write_for(1)
            nodes.quorate("append", "quiet", input=b"a lone record")
            write_for(3)
            with concurrent.futures.ThreadPoolExecutor() as pool:
                writing = pool.submit(write_for, 2)
                nodes.quorate_log("backup", nodes.data(1), "-o", backup := os.path.join(nodes.directory, "busy.backup"))
                writing.result()
        equal(busy.returncode, 0, "the writer's exit status")
        with open(backup, "rb") as file:
            check(b"a lone record" in file.read(), "the backup lacks the record")


def a_clean_stop_needs_no_journal(nodes):
    """after a clean stop, the partitions' own files have every record"""
    written = nodes.quorate("read", "demo").stdout.decode().split() + append(nodes, "third")
    nodes.stop()
    for node in nodes.nodes:
        os.remove(os.path.join(nodes.data(node), "journal-0"))
    start(nodes)
    equal(sorted(nodes.quorate("read", "demo").stdout.decode().split()), sorted(written), "the records")


def records(nodes):
    return sorted(nodes.quorate("read", "demo").stdout.decode().split())


def a_flipped_bit_loses_nothing(nodes):
    """a flipped bit in the newest record of every node's journal loses nothing"""
    written = records(nodes) + append(nodes, "flipped")
    nodes.kill_all()
    for node in nodes.nodes:
        with open(os.path.join(nodes.data(node), "journal-0"), "r+b") as file:
            file.seek(max(file.read().rfind(b"flipped-"), 0))
            file.write(b"g")
        verified(nodes, node)
    start(nodes)
    equal(records(nodes), sorted(written), "the records")


def a_zeroed_journal_is_repaired(nodes):
    """no tool takes a journal of zeros for sound, and its node gets the records from its peers"""
    written = records(nodes) + append(nodes, "fourth")
    nodes.kill(1)
    with open(os.path.join(nodes.data(1), "journal-0"), "r+b") as file:
        file.write(bytes(os.fstat(file.fileno()).st_size))
    backup = os.path.join(nodes.directory, "left.backup")
    for command in (["verify"], ["backup", "-o", backup]):
        check("journal-0 is damaged or missing" in nodes.quorate_log(*command, nodes.data(1), status=1), command[0])
    nodes.start(1)
    nodes.wait_healthy(PATIENCE_S)
    check("journal-0 is damaged or missing" in nodes.output(1), "the node's report")
    nodes.kill(2)
    written += append(nodes, "fifth")
    equal(records(nodes), sorted(written), "the records")


def lose_a_block(nodes):
    """Kill node 1, and zero its journal's block with a record of the log "hit". False if the node no longer needed that block."""
    start(nodes)
    append(nodes, "busy")
    nodes.quorate("append", "hit", input=b"victim " * 100)
    nodes.quorate("append", "spared", input=b"later")
    nodes.kill(1)
    with open(os.path.join(nodes.data(1), "journal-0"), "r+b") as file:
        if (at := file.read().rfind(b"victim")) >= 0:
            file.seek(at - at % 4096)
            file.write(bytes(4096))
    done = subprocess.run([nodes.binary("quorate"), "verify", nodes.data(1)], capture_output=True, timeout=PATIENCE_S)
    return done.returncode != 0


def a_single_node_continues_without_its_journal(_):
    """after the loss of a whole journal, one command lets all logs without peers continue, including the control log"""
    with tap.small_cluster({"storage": {"journal": "1"}, "control": {"nodes": "1"}}, nodes=1, logs=("demo:partitions=2",)) as nodes:
        start(nodes)
        written = append(nodes, "kept")
        nodes.stop()
        start(nodes)
        later = append(nodes, "perhaps")
        nodes.kill(1)
        os.remove(os.path.join(nodes.data(1), "journal-0"))
        nodes.start()
        wait_for(lambda: nodes.quorate("status", check=False).stderr.count(b"'quorate log continue'") == 3, PATIENCE_S, "status names the command")
        nodes.quorate("log", "continue", "--yes")
        nodes.wait_healthy()
        check(set(written) <= set(records(nodes)) <= set(written + later), "the records")


def a_single_node_reports_its_loss(_):
    """a log without peers stops after a loss, the other logs serve, and a restore brings it back"""
    with tap.small_cluster({"storage": {"journal": "1"}}, nodes=1, logs=("demo:partitions=2", "hit", "spared")) as nodes:
        check(any(lose_a_block(nodes) for _ in range(20)), "the journal never held the record")
        equal(nodes.quorate_log("verify", nodes.data(1), status=1).count("DAMAGED"), 1, "damaged groups")
        nodes.start()
        nodes.quorate("append", "spared", input=b"again")
        check(nodes.quorate("append", "hit", "--timeout", "3", input=b"x", check=False).returncode != 0, "the damaged log took a record")
        check(nodes.quorate("status", check=False).returncode != 0, "the cluster calls itself healthy")
        written = records(nodes)
        nodes.stop()
        equal(nodes.quorate_log("verify", nodes.data(1), status=1).count("DAMAGED"), 1, "damaged groups after the replay")
        backup = os.path.join(nodes.directory, "left.backup")
        nodes.quorate_log("backup", nodes.data(1), "--majority-lost", "--up-to-damage", "-o", backup)
        os.rename(nodes.data(1), nodes.data(1) + ".old")
        nodes.quorate_log("restore", backup, nodes.data(1), "--node", "1", "--members", "1", "--cluster", majority.NAME)
        majority.rename_cluster(nodes)
        start(nodes)
        nodes.quorate("append", "hit", input=b"x")
        equal(records(nodes), written, "the records of another log")


def lose_an_early_block(nodes):
    """Kill the nodes, and zero a block of node 1's journal that later, settled records of "hit" follow. False if the node no longer needed that block."""
    start(nodes)
    append(nodes, "busy")
    nodes.quorate("append", "hit", "--window", "1", input=b"before\n" + b"victim " * 1200 + b"\n" + b"after\n" * 20)
    time.sleep(1.5)  # The slots record the settled prefix once a second.
    nodes.kill_all()
    with open(os.path.join(nodes.data(1), "journal-0"), "r+b") as file:
        if (at := file.read().rfind(b"victim")) >= 0:
            file.seek(at - 4096 - at % 4096)
            file.write(bytes(4096))
    return subprocess.run([nodes.binary("quorate"), "verify", nodes.data(1)], capture_output=True, timeout=PATIENCE_S).returncode != 0


def an_only_replica_continues_before_its_lost_entry(_):
    """a log without peers keeps the entries after a lost one until 'log continue' has named the loss, and then serves, also after a crash"""
    for count in (1, 2):
        with tap.small_cluster({"storage": {"journal": "1"}}, nodes=count, logs=("demo:partitions=2", "hit:replicas=1")) as nodes:
            check(any(lose_an_early_block(nodes) for _ in range(10)), "the journal never held the record")

            def waits():
                return b"hit/0 has no leader: node 1, its only voter" in nodes.quorate("status", check=False).stderr

            nodes.start()
            wait_for(waits, PATIENCE_S, "status names the command")
            check(b"A damaged entry stops a log" not in nodes.quorate("status", check=False).stderr, "status gives other advice too")
            loss, = json.loads(nodes.quorate("log", "continue", "hit", "--dry-run", "-o", "json").stdout)
            nodes.kill_all()
            check("seg" in files_with(nodes, 1, b"after"), "the later records are gone before the operator has agreed")
            nodes.start()
            wait_for(waits, PATIENCE_S, "the log waits again")
            nodes.quorate("log", "continue", "--yes")
            nodes.wait_healthy(PATIENCE_S)
            nodes.quorate("append", "hit", input=b"new")
            kept = nodes.quorate("read", "hit").stdout.splitlines()
            equal(kept[loss["lost_from"] - 1:], [b"before", b"new"], "the records around the loss")
            nodes.kill_all()
            start(nodes)
            equal(nodes.quorate("read", "hit").stdout.splitlines(), kept, "the records after a crash")
            nodes.stop()
            nodes.quorate_log("verify", nodes.data(1))


def lone_appends_use_the_journal(_):
    """one busy partition's lone appends use the journal and survive kill -9; with erase_expired they stay out of it"""
    lines = b"".join(b"lone-%d-\n" % number for number in range(3000))
    for erases, expected in (("off", {"journal"}), ("on", {"seg"})):
        with tap.small_cluster({"storage": {"erase_expired": erases}}, nodes=1, logs=("demo",)) as nodes:
            start(nodes)
            began = time.monotonic()
            nodes.quorate("append", "demo", "--window", "1", input=lines, timeout=PATIENCE_S)
            is_busy = time.monotonic() - began < 3  # A slower disk may stay below the journal's threshold.
            nodes.kill_all()
            if is_busy:
                check(files_with(nodes, 1, b"lone-2999-") >= expected, f"the last record is in no {expected}")
            check(erases == "off" or "journal" not in files_with(nodes, 1, b"lone-"), "the journal has records")
            nodes.quorate_log("backup", nodes.data(1), "-o", backup := os.path.join(nodes.directory, "crashed.backup"))
            with open(backup, "rb") as file:
                check(b"lone-2999-" in file.read(), "the backup lacks the last record")
            start(nodes)
            equal(nodes.quorate("read", "demo").stdout, lines, "the records")


if __name__ == "__main__":
    tap.run([records_survive_a_kill_of_all_nodes, a_clean_stop_needs_no_journal, a_flipped_bit_loses_nothing, a_zeroed_journal_is_repaired,
             a_single_node_reports_its_loss, a_single_node_continues_without_its_journal, a_backup_has_what_the_journal_holds,
             an_only_replica_continues_before_its_lost_entry, lone_appends_use_the_journal],
            lambda: tap.small_cluster(logs=(f"demo:partitions={PARTITIONS}",)))
