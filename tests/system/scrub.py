#!/usr/bin/env python3
"""`quorate scrub`: all damage of all logs is found now, and repaired from whoever has it whole.

Nothing is scrubbed in the background, and nobody reads, so that what a pass counts is what was
damaged, to the entry. Only the packer competes: it follows the repairs, and can meet a damaged entry before the pass does.
"""

import contextlib
import json
import random
import signal
import subprocess

import tap
from cluster import wait_for
from rot import LOGS, append_records, before, counted, damage, on_disk_only, settled_pieces, verify, wait_repacked, wrong_bits
from segments import Entry, Frame, Segments
from tap import check, equal
from traffic import Stream, stop_and_compare

RECORDS = 6000
SCRUB_S = 600
QUIET = {"storage": {"scrub": "0"}, "dataplane": {"cores": "2", "lcores": "1"}}


@contextlib.contextmanager
def filled_cluster():
    """Two logs, on two cores of each node, and what is in them."""
    with tap.small_cluster(QUIET, logs=LOGS) as nodes:
        nodes.start()
        nodes.leader()
        for log in LOGS:
            append_records(nodes, log, range(RECORDS))
        nodes.pieces = {log: settled_pieces(nodes, log) for log in LOGS}
        yield nodes


def scrub(nodes, *arguments):
    """A pass: (exit status, {(node, log): what it says of it}, what it complained of)."""
    done = nodes.quorate("scrub", "-o", "json", *arguments, check=False, timeout=SCRUB_S)
    said = done.stderr.decode(errors="replace")
    seen = {(node["node"], log["log"]): log for node in json.loads(done.stdout or "[]")
            for log in node["logs"]}
    return done.returncode, seen, said


def expect_sound(nodes, seen, wanted):
    """Each log of each node was read to its end; so many entries were damaged: {(node, log): }."""
    equal(sorted(seen), sorted((node, f"{log}/0") for node in nodes.nodes for log in LOGS), "logs")
    for (node, name), log in seen.items():
        count = wanted.get((node, name), 0)
        equal((log["state"], log["damaged"], log["repaired"], log["lost"]),
              ("done", count, count, 0), f"what node {node} says of {name}")
        equal(log["passed_bytes"], log["total_bytes"], f"bytes of {name} on node {node}")
        check(0 < log["verified_bytes"] <= log["total_bytes"], f"verified of {name}: {log}")


def nothing(nodes):
    """without damage: all is read, nothing is found, and the table says so"""
    status, seen, said = scrub(nodes)
    equal((status, said), (0, ""), "exit status and complaints")
    expect_sound(nodes, seen, {})
    text = nodes.quorate("scrub").stdout.decode()
    equal((text.count("sound"), len(text.splitlines())), (6, 7), text)
    status, seen, _ = scrub(nodes, "--node", "2")
    equal((status, {node for node, _ in seen}), (0, {2}), "exit status and nodes")


def everywhere(nodes):
    """wrong bits in all frames and entries, on two replicas each, under load: all is found, repaired and packed again"""
    chance = random.Random(7)
    nodes.stop(3)
    nodes.start(3, flags=("--set", "storage.pack=off"))  # It keeps its frames, and without a packer its pass must count every entry.
    for log in LOGS:
        nodes.wait_caught_up(3, log)
    wanted, met_before = {}, counted(nodes, "damaged_entries")
    # The stream completes the last span of demo, so the packer may move that span's entries at any time.
    pieces = {**nodes.pieces, "demo": before(nodes.pieces["demo"], Segments(nodes.data(1)).slot().packed_end)}
    with Stream(nodes, "one", rate=200) as one:
        nodes.wait_progress()
        for log in LOGS:
            for node, entries in damage(nodes, log, pieces[log], chance).items():
                wanted[node, f"{log}/0"] = len(entries)
        status, seen, said = scrub(nodes)
        met = counted(nodes, "damaged_entries")
        equal((status, said), (0, ""), "exit status and complaints")
        nodes.wait_progress()
        one.finish()
    for node in (1, 2):
        keys = [(node, f"{log}/0") for log in LOGS]
        check(met[node] - met_before[node] >= sum(map(wanted.get, keys)), f"node {node} has met too few damaged entries: {met_before}, {met}, of {wanted}")
        for key in keys:
            check(wanted[key] // 2 <= seen[key]["damaged"] <= wanted[key], f"{key} had {wanted[key]} damaged entries: {seen[key]}")
            wanted[key] = seen[key]["damaged"]
    expect_sound(nodes, seen, wanted)
    expect_sound(nodes, scrub(nodes)[1], {})
    equal(counted(nodes, "damaged_entries"), met, "damaged entries that the nodes have met, after the pass")
    for log in LOGS:
        wait_repacked(nodes, log, pieces[log], (1, 2))
    nodes.stop(3)
    nodes.start(3)


def join(nodes):
    """A command that watches the pass of every node, which began before it, and is not done."""
    nodes.quorate("scrub", "--rate", "2M", "--no-wait")
    process = nodes.popen("scrub", stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)
    for node in nodes.nodes:
        said = process.stderr.readline()
        check(b"node %d: a pass was running already" % node in said, said)
    return process


def joined(nodes):
    """a pass goes on without its command, and a second command joins it"""
    with join(nodes) as process:
        process.send_signal(signal.SIGINT)
        _, said = process.communicate(timeout=60)
    equal(process.returncode, 1, "exit status of an interrupted scrub")
    check(b"the pass continues" in said, said)
    done = nodes.quorate("scrub", "--no-wait")
    equal(done.stdout.decode().count("a pass was running already"), 3, done.stdout)
    status, seen, said = scrub(nodes)
    equal(status, 0, f"exit status: {said}")
    check("at its own rate" in said, said)
    expect_sound(nodes, seen, {})


def scrub_state(nodes):
    """Of a log of node 1, by a command that joins the pass."""
    done = nodes.quorate("scrub", "--no-wait", "--node", "1", "-o", "json")
    return json.loads(done.stdout)[0]["logs"][0]


def lose_and_find(nodes, lost):
    """
    Damage this piece of cold on all nodes, and another entry on each. Then restore the piece on node 3.
    Returns how many entries the next pass repairs on nodes 1 and 2.
    """
    chance, entries = random.Random(8), nodes.pieces["cold"][lost]
    bits = {node: wrong_bits(chance, lost) for node in nodes.nodes}
    for node in nodes.nodes:
        Segments(nodes.data(node), LOGS["cold"]).flip(lost, bits[node])
        Segments(nodes.data(node), LOGS["cold"]).flip(cold_pieces(nodes, Entry)[node], [77])
    status, seen, said = scrub(nodes)
    equal(status, 1, "exit status")
    for node in nodes.nodes:
        log = seen[node, "cold/0"]
        equal((log["damaged"], log["repaired"], log["lost"]), (len(entries) + 1, 1, len(entries)), f"entries of node {node}")
        equal(log["first_lost"][0]["index"], entries[0].index, f"what node {node} has lost")
        check(f"node {node}, log cold/0 (group 2): no intact copy of {'entries' if entries[1:] else 'entry'} {entries[0].index}" in said, said)
    Segments(nodes.data(3), LOGS["cold"]).flip(lost, bits[3])
    status, seen, said = scrub(nodes)
    equal((status, said), (0, ""), "exit status and complaints, once one has it again")
    return [seen[node, "cold/0"]["repaired"] for node in (1, 2)]


def cold_pieces(nodes, kind):
    return [piece for piece in on_disk_only(nodes.pieces["cold"]) if isinstance(piece, kind)]


def nobody_has_it(nodes):
    """wrong bits in an entry on all three: exit 1 names the log and the entry, the rest is mended"""
    equal(lose_and_find(nodes, cold_pieces(nodes, Entry)[-1]), [1, 1], "repaired")


def nobody_has_the_frame(nodes):
    """the same for a frame, which is packed again once a node has it"""
    frame = cold_pieces(nodes, Frame)[-1]
    sound = Segments(nodes.data(1), LOGS["cold"]).read(frame)
    check(all(lose_and_find(nodes, frame)), "a node has repaired nothing")
    wait_repacked(nodes, "cold", nodes.pieces["cold"])
    check(all(Segments(nodes.data(node), LOGS["cold"]).read(frame) == sound for node in nodes.nodes), "the frame has changed")


def ended(nodes):
    """a node that ends meanwhile is told, and the others are read"""
    with join(nodes) as process:
        wait_for(lambda: scrub_state(nodes)["passed_bytes"] > 0, 60, "progress")
        nodes.kill(3)
        table, said = process.communicate(timeout=SCRUB_S)
    equal(process.returncode, 1, "exit status")
    check(b"node 3: its process has ended" in said, said)
    equal(table.decode().count("sound"), 4, table)
    nodes.start(3)
    equal(scrub(nodes)[0], 0, "exit status, once it is back")


def files(nodes):
    """after all that the replicas are equal, and their files sound"""
    nodes.wait_converged()
    stop_and_compare(nodes, [(log, 0) for log in LOGS])
    for node in nodes.nodes:
        equal(verify(nodes, node), (0, ["", ""]), f"what is wrong with node {node}")
    done = nodes.quorate("scrub", check=False)
    equal(done.returncode, 1, "exit status without nodes")
    check(b"no node runs here" in done.stderr, done.stderr)


if __name__ == "__main__":
    tap.run([nothing, nobody_has_it, nobody_has_the_frame, joined, everywhere, ended, files], filled_cluster)
