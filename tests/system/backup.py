#!/usr/bin/env python3
"""Backups of clusters, and clusters made of backups, with real processes and files.

A backup holds everything up to a committed entry, as the replicas have it, also when the node runs,
gives up its oldest segments meanwhile, or was killed. A cluster that is made of one has the same
records at the same offsets, knows what producers have appended, and goes on. What is no whole
backup leaves nothing.
"""

import contextlib
import glob
import os
import random
import re
import subprocess
import time
from pathlib import Path

import tap
from cluster import mortal, wait_for
from producer import Producer
from segments import wait_settled
from smalldisk import SmallDisk, unavailable
from tap import Skip, check, diag, equal
from traffic import Stream, read_lines, stop_and_compare

MIB = 1 << 20
BLOCK = 4096
KEPT = {"storage": {"segment": "2M", "stride": "1M", "snapshot": "2M", "segments_ahead": "2"}}
LOGS = ("demo:retention_bytes=8M",)
RECORD = b"x" * 2000
GROUP_MAGIC = b"QRG1"
NOBODY = (65534, 65534)


def tool(nodes, *arguments, status=0, **options):
    """Run the command; what it said."""
    options.setdefault("stdin", subprocess.DEVNULL)
    config = ("--config", nodes.config) if arguments[0] == "backup" else ()
    done = subprocess.run([nodes.binary("quorate"), *config, *arguments], stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, check=False, timeout=120, **options)
    said = (done.stderr + done.stdout).decode(errors="replace")
    equal(done.returncode, status, f"exit of {' '.join(arguments)}: {said}")
    return said


class Extent:
    """What a backup says that it has of the only group."""

    def __init__(self, said):
        match = re.search(r"entries (\d+) to (\d+), (\d+) records from offset (\d+) on", said)
        check(match, f"no group in: {said}")
        self.first, self.last, self.records, self.offset = map(int, match.groups())
        self.end = self.offset + self.records


def back_up(nodes, node, name="backup", *options):
    path = os.path.join(nodes.directory, name)
    said = tool(nodes, "backup", nodes.data(node), "-o", path, *options)
    diag(said.strip())
    return path, Extent(said)


def put_away(nodes):
    """What the nodes have goes to the side."""
    for node in nodes.nodes:
        os.rename(nodes.data(node), nodes.data(node) + ".old")


def restore_all(nodes, path, *options):
    for node in nodes.nodes:
        tool(nodes, "restore", path, nodes.data(node), "--node", str(node), *options)
        tool(nodes, "verify", nodes.data(node))
        # As far as both reach: the old one has a tail that was not committed then, or not known so.
        tool(nodes, "diff", nodes.data(node) + ".old", nodes.data(node))


def append(nodes, megabytes):
    count = megabytes * MIB // len(RECORD)
    lines = b"".join(b"%d %s\n" % (number, RECORD) for number in range(count))
    nodes.quorate("append", "demo", input=lines)


def start_of(nodes):
    return min((replica["start"] for replica in nodes.replicas().values()), default=0)


def of_a_running_node():
    """a cluster that is restored from a backup of a running node has all of it, and goes on"""
    with tap.small_cluster() as nodes:
        nodes.start()
        producer = Producer(nodes)
        producer.append()
        wait_settled(nodes, 2)
        with Stream(nodes, "one") as one:
            for _ in range(20):
                nodes.wait_progress()
            path, extent = back_up(nodes, 2)
            nodes.wait_progress()
            one.finish()
        before = read_lines(nodes)
        nodes.wait_converged()
        equal(set(nodes.stop()), {0}, "exits")
        put_away(nodes)
        check(2 < extent.end <= len(before), "some of it is in the backup")
        restore_all(nodes, path)
        nodes.start()
        nodes.leader()
        check(read_lines(nodes) == before[:extent.end], "what was read before is there again")
        producer.repeat()
        with Stream(nodes, "two") as two:
            for _ in range(3):
                nodes.wait_progress()
            two.finish()
        check(read_lines(nodes)[:extent.end] == before[:extent.end], "and stays")
        stop_and_compare(nodes)


def of_nodes_that_were_killed():
    """of nodes that were killed: everything that was acknowledged a second before"""
    with tap.small_cluster() as nodes:
        nodes.start()
        with Stream(nodes, "one") as one:
            for _ in range(10):
                nodes.wait_progress()
            known = nodes.end()
            wait_settled(nodes, 1)
            nodes.kill_all()
            one.abort()
        path, extent = back_up(nodes, 1, "backup", "--incomplete")
        check(extent.end >= known, f"{known} records were known, {extent.end} are there")
        put_away(nodes)
        restore_all(nodes, path, "--incomplete")
        nodes.start()
        nodes.leader()
        one.given = len(read_lines(nodes))
        check(known <= one.given <= extent.end, f"{one.given} records")
        one.acked = known
        one.check_lines(read_lines(nodes))
        stop_and_compare(nodes)


def of_a_node_that_has_just_stopped():
    """the backup of a node that was stopped right after an append has that record"""
    with tap.running_cluster() as nodes:
        with appending(nodes) as append_one:
            for node in nodes.nodes:
                append_one(b"record %d" % node)
                nodes.wait_caught_up(node)
                nodes.stop(node)
                equal(back_up(nodes, node, f"backup-{node}")[1].end, node, "the end of the backup")
                nodes.start(node)


@contextlib.contextmanager
def appending(nodes):
    """Yield a function that appends a record. No later entry proves its commit, because the session stays open."""
    with subprocess.Popen(mortal([nodes.binary("quorate"), "--config", nodes.config, "append", "demo"]), stdin=subprocess.PIPE,
                          stdout=subprocess.DEVNULL) as producer:
        def append_one(record):
            os.write(producer.stdin.fileno(), record + b"\n")
            wait_for(lambda: record in nodes.quorate("read", "demo").stdout, 60, "the record is committed")

        try:
            yield append_one
        finally:
            producer.kill()


def has_or_reports_the_last_record():
    """a running node's backup has the last record, and so has a crashed sole voter's; another crashed node's has it in its tail"""
    for count in (1, 3):
        with tap.small_cluster(nodes=count) as nodes:
            nodes.start()
            node = nodes.leader()
            with appending(nodes) as append_one:
                append_one(b"first")
                equal(back_up(nodes, node, "live")[1].end, 1, "the end of a running node's backup")
                append_one(b"second")
                nodes.wait_caught_up(node)
                nodes.kill_all()
            options = ("--incomplete",) if count == 3 else ()
            equal(back_up(nodes, node, "crashed", *options)[1].end, 2, "the end of a crashed node's backup")


def segment_files(nodes, node):
    """Names of the log's segments, the oldest first."""
    return sorted(os.path.basename(path)
                  for path in glob.glob(os.path.join(nodes.data(node), "group-*1", "*.seg")))


def wait_trimmed(nodes):
    """Nothing more is given up: a reader from the start is not overtaken."""
    start = None
    while start != start_of(nodes):
        start = start_of(nodes)
        time.sleep(7)  # cutoffs are five seconds apart


def of_a_log_that_begins_later():
    """of a log that gave up its beginning, while it gives up more: through a pipe, from one start"""
    with tap.small_cluster(KEPT, logs=LOGS) as nodes:
        nodes.start()
        nodes.leader()
        append(nodes, 32)
        wait_for(lambda: start_of(nodes) > 0, 60, "the log begins later")
        path = os.path.join(nodes.directory, "backup")
        # communicate() bypasses the buffer, so it would miss whatever the first read has left there.
        with subprocess.Popen(mortal([nodes.binary("quorate"), "--config", nodes.config, "backup", nodes.data(3)]),
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as reader:
            first = reader.stdout.read(BLOCK)
            # Far behind what the command can have read, with a pipe that nobody empties.
            ahead = segment_files(nodes, 3)[-3]
            append(nodes, 48)
            wait_for(lambda: ahead not in segment_files(nodes, 3), 60,
                     "what was to be read is given up")
            out, said = reader.communicate(timeout=120)
        equal(reader.returncode, 0, f"exit of the backup: {said.decode()}")
        out = first + out
        Path(path).write_bytes(out)
        begun = sum(out[at:at + 4] == GROUP_MAGIC for at in range(0, len(out), BLOCK))
        check(begun >= 2, f"the group was begun {begun} times, the log should have been given up")
        extent = Extent(said.decode())
        check(extent.offset > 0, "it begins later")
        nodes.wait_converged()
        wait_trimmed(nodes)
        before = nodes.quorate("read", "demo", "--from", "start", "--offsets").stdout.splitlines()
        equal(set(nodes.stop()), {0}, "exits")
        alone = os.path.join(nodes.directory, "alone")
        tool(nodes, "restore", path, alone, "--node", "1", "--members", "1")
        tool(nodes, "verify", alone)  # the log has payload hashes, so the new configuration entry needs one
        put_away(nodes)
        for node in nodes.nodes:
            with open(path, "rb") as file:
                tool(nodes, "restore", "-", nodes.data(node), "--node", str(node), stdin=file)
            tool(nodes, "diff", nodes.data(node) + ".old", nodes.data(node))
        nodes.start()
        nodes.leader()
        wait_trimmed(nodes)
        after = nodes.quorate("read", "demo", "--from", "start", "--offsets").stdout.splitlines()
        check(after and after[-1] in before, "the newest record is one of before")
        known = before.index(after[-1]) + 1
        common = min(known, len(after))
        check(after[-common:] == before[known - common:known], "the same records and offsets")
        append(nodes, 32)  # retention goes on
        wait_for(lambda: start_of(nodes) > extent.end, 60, "the restored records are given up")
        stop_and_compare(nodes)


def no_whole_backup():
    """what is cut off or flipped is refused and leaves no directory; a closed pipe is told"""
    with tap.running_cluster() as nodes:
        append(nodes, 4)
        wait_settled(nodes, 1)
        path, _ = back_up(nodes, 1)
        target = os.path.join(nodes.directory, "target")
        bad = os.path.join(nodes.directory, "bad")
        with open(path, "rb") as file:
            whole = file.read()
        equal(os.listdir(nodes.directory).count("backup.tmp"), 0, "temporary files")
        for size in (0, 100, BLOCK, len(whole) // 2, len(whole) - BLOCK, len(whole) - 1):
            said = _refused(nodes, bad, whole[:size], target)
            check("ends too soon" in said, said)
        for at in range(1, len(whole), len(whole) // 19):
            _refused(nodes, bad, whole[:at] + bytes([whole[at] ^ 16]) + whole[at + 1:], target)
        with subprocess.Popen(mortal([nodes.binary("quorate"), "backup", nodes.data(1)]),
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as writer:
            writer.stdout.close()
            said = writer.stderr.read().decode()
            equal(writer.wait(60), 1, f"exit when nobody reads: {said}")
        check("was closed" in said, said)


def _refused(nodes, path, data, target):
    with open(path, "wb") as file:
        file.write(data)
    tool(nodes, "restore", "--check", path, status=1)
    said = tool(nodes, "restore", path, target, "--node", "1", status=1)
    check(not os.path.exists(target), f"there is a directory: {said}")
    return said


def create_key(nodes, path):
    return subprocess.run([f"{nodes.build}/storage/quorate-log", "create-key", path],
                          stdout=subprocess.DEVNULL, check=False, timeout=60).returncode


def encrypted():
    """an encrypted backup needs its key and all its bytes, also in a pipe and beside another"""
    with tap.small_cluster() as nodes:
        key, other, path, second, target = (os.path.join(nodes.directory, name) for name in
                                            ("key", "other", "backup", "second", "target"))
        records = [random.Random(seed).randbytes(1000).hex().encode() for seed in range(2000)]
        nodes.start()
        nodes.quorate("append", "demo", input=b"\n".join(records) + b"\n")
        wait_settled(nodes, 1)
        command = ["backup", nodes.data(1), "--archive-key"]
        said = tool(nodes, *command, key, "-o", path, status=1)
        check(said.endswith("does not exist\n") and not os.path.exists(path), said)
        equal([create_key(nodes, name) for name in (key, other, key)], [0, 0, 1], "create-key")
        tool(nodes, *command, key, "-o", path)
        sealed = Path(path).read_bytes()
        plain = Path(back_up(nodes, 1, "plain")[0]).read_bytes()
        check(records[0][:32] in plain and records[0][:32] not in sealed, "a readable record")
        right = ["--archive-key", key]
        for content, options, cause in (
                (sealed, [], "is encrypted with key"),
                (sealed, ["--archive-key", other], "this key file lacks"),
                (plain, right, "not an encrypted backup"),
                (sealed[:20], right, "ends too soon"),
                (sealed[:-1], right, "ends too soon"),
                (sealed + b"\n", right, "damaged"),
                (sealed[:MIB] + bytes(16) + sealed[MIB + 16:], right, "damaged")):
            said = tool(nodes, "restore", "-", target, "--node=1", *options, status=1,
                        stdin=None, input=content)
            check(cause in said and not os.path.exists(target), said)
        Path(other).write_bytes(Path(other).read_bytes() + Path(key).read_bytes())
        Path(second).write_bytes(subprocess.check_output(
            [nodes.binary("quorate"), "--config", nodes.config, *command, other], timeout=120))
        tool(nodes, "restore", "--check", second, *right, status=1)
        tool(nodes, "restore", "--check", "-", *right, stdin=None, input=sealed)
        nodes.stop()
        put_away(nodes)
        for node in nodes.nodes:
            tool(nodes, "restore", path, second, nodes.data(node), f"--node={node}",
                 "--archive-key", other)
        nodes.start()
        nodes.wait_converged()
        check(read_lines(nodes) == records, "the restored records differ")


def for_another_user():
    """what root restores belongs to the owner of the directory, or else of its parent, and so does what a dry run of recover leaves"""
    def owners(directory):
        return {(path.lstat().st_uid, path.lstat().st_gid) for path in (Path(directory), *Path(directory).rglob("*"))}

    if os.geteuid() != 0:
        raise Skip("this needs root")
    with tap.running_cluster(nodes=1) as nodes:
        nodes.quorate("append", "demo", input=b"a record\n")
        nodes.stop()
        path, home = back_up(nodes, 1)[0], f"{nodes.directory}/home"
        put_away(nodes)
        for directory in (home, nodes.data(1), f"{nodes.directory}/own"):
            os.mkdir(directory)
            os.chown(directory, *NOBODY)
        os.mkdir(f"{home}/mounted")
        for name, owner in (("own", NOBODY), ("home/new", NOBODY), ("home/mounted", NOBODY), ("roots", (0, 0))):
            tool(nodes, "restore", path, f"{nodes.directory}/{name}", "--node", "1")
            equal(owners(f"{nodes.directory}/{name}"), {owner}, f"the owners in {name}")
        nodes.quorate("recover", "--node", "1", path, "--dry-run")
        equal(Path(nodes.data(1), "lock").stat().st_uid, NOBODY[0], "the owner of the lock after a dry run")
        nodes.quorate("recover", "--node", "1", path, "--yes")
        equal(owners(nodes.data(1)), {NOBODY}, "the owners after a recovery")


def full_disks():
    """a full disk ends a backup and a restore with the reason, and nothing is left on it"""
    if unavailable():
        raise Skip(unavailable())
    with tap.running_cluster() as nodes:
        append(nodes, 24)
        wait_settled(nodes, 1)
        path, _ = back_up(nodes, 1)
        small = SmallDisk(os.path.join(nodes.directory, "image"),
                          os.path.join(nodes.directory, "small"), 16 * MIB)
        said = tool(nodes, "backup", nodes.data(1), "-o", os.path.join(small.path, "backup"),
                    status=1)
        check("No space left" in said, said)
        target = os.path.join(small.path, "node")
        said = tool(nodes, "restore", path, target, "--node", "1", status=1)
        check("No space left" in said, said)
        equal(os.listdir(small.path), ["lost+found"], "files on the small disk")
        os.mkdir(os.path.join(nodes.directory, "here"))
        tool(nodes, "restore", path, os.path.join(nodes.directory, "here"), "--node", "1")
        small.umount()  # or the cluster's directory would stay


if __name__ == "__main__":
    tap.keep_mounts_private()
    tap.run([of_a_running_node, of_nodes_that_were_killed, of_a_node_that_has_just_stopped, has_or_reports_the_last_record,
             of_a_log_that_begins_later, no_whole_backup, encrypted, for_another_user, full_disks])
