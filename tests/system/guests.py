#!/usr/bin/env python3
"""Clients that come and go: who stays keeps its session, or gets another one without a word.

A log with room for few sessions is used by many short appends while one long one pauses. What the
long one appends must be in the log once, in order, whoever else has been there.
"""

import contextlib
import os
import struct
import subprocess

import disk
import tap
import wire
from cluster import wait_for
from tap import check, equal

SESSIONS = 16
SHORT = 3 * SESSIONS
FEW = {"storage": {"sessions": str(SESSIONS)}}


@contextlib.contextmanager
def small_table():
    """A cluster that has a leader, and keeps it, with room for few sessions."""
    with tap.small_cluster(FEW) as nodes:
        nodes.start()
        nodes.leader()
        yield nodes


def sessions_of(nodes, log="demo"):
    """How many sessions the leader has."""
    replicas = nodes.replicas(log)
    return next((replica["sessions"] for replica in replicas.values()
                 if replica.get("role") == "leader"), None)


class Slow:
    """An append that gets a line now and then."""

    def __init__(self, nodes):
        self.process = nodes.popen("append", "demo", "--acks", stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                   stderr=subprocess.PIPE)
        self.offsets = []

    def append(self, line):
        """Append a line and wait for its acknowledgement."""
        self.process.stdin.write(line + b"\n")
        self.process.stdin.flush()
        answer = self.process.stdout.readline()
        check(answer, f"no answer to {line}: {self.process.stderr.read() if not answer else ''}")
        self.offsets.append(int(answer.split(b"\t")[0]))

    def end(self):
        _, said = self.process.communicate(timeout=60)
        equal(self.process.returncode, 0, f"exit status; it said {said}")


@contextlib.contextmanager
def slow_append(nodes):
    slow = Slow(nodes)
    try:
        yield slow
    finally:
        if slow.process.poll() is None:
            slow.process.kill()
        slow.process.wait()


def short_appends(nodes):
    """one append pauses while many others come and go: each leaves its place free"""
    begin = nodes.end()
    with slow_append(nodes) as slow:
        slow.append(b"before")
        for number in range(SHORT):
            nodes.quorate("append", "demo", input=b"short %d\n" % number)
        wait_for(lambda: sessions_of(nodes) == 1, 60, "one session that is left")
        slow.append(b"after")
        slow.end()
    equal(slow.offsets, [begin, begin + SHORT + 1], "offsets of the long append")
    wait_for(lambda: sessions_of(nodes) == 0, 60, "no session that is left")


class Guest:
    """A client by hand, that leaves without a word."""

    def __init__(self, nodes):
        leader = nodes.leader()
        self.group = nodes.group()["group"]
        self.client = wire.Client(("127.0.0.1", nodes.ports + 16 * (leader - 1)), nodes.status()["cluster"],
                                  timeout_s=1)

    def open(self, nonce):
        return self.client.open_session(nonce, self.group)

    def append(self, session, nonce, sequence, record):
        reply = wire.chunk_reply(self.client.ask(wire.chunk(session, nonce, sequence, [record], self.group),
                                                 wire.CHUNK_REPLY))
        return reply[3]


def lost_sessions(nodes):
    """clients that vanish fill the table: one that pauses gets another session, and appends nothing twice"""
    begin = nodes.end()
    guest = Guest(nodes)
    with slow_append(nodes) as slow:
        for line in range(3):
            slow.append(b"slow %d" % line)
        for nonce in range(1000, 1000 + SESSIONS):
            equal(guest.append(guest.open(nonce), nonce, 0, b"guest"), wire.STATUS_OK, "status of an append")
        equal(sessions_of(nodes), SESSIONS, "sessions")
        for line in range(3, 6):
            slow.append(b"slow %d" % line)
        slow.end()
    guest.client.close()
    equal(slow.offsets, [*range(begin, begin + 3), *range(begin + 3 + SESSIONS, begin + 6 + SESSIONS)], "offsets")
    equal(nodes.end(), begin + 6 + SESSIONS, "the end of the log")


def silent_first(nodes):
    """sessions that never appended make room before one that did"""
    guest = Guest(nodes)
    session = guest.open(1)
    equal(guest.append(session, 1, 0, b"first"), wire.STATUS_OK, "status of the first record")
    for nonce in range(2000, 2000 + 2 * SESSIONS):
        guest.open(nonce)
    equal(guest.append(session, 1, 1, b"second"), wire.STATUS_OK, "status of the second record")
    guest.client.close()


def ended(nodes):
    """a session that its client has ended takes nothing more; one that somebody else ends stays"""
    guest = Guest(nodes)
    session = guest.open(7)
    equal(guest.append(session, 7, 0, b"one"), wire.STATUS_OK, "status of a record")

    def end(nonce, sequence):
        fixed = struct.pack("<QQIIQIIB3xI", session, sequence, 0, 0, 0, 0, 0, 0, wire.owner(nonce))
        guest.client.send_messages(wire.message(wire.CHUNK, fixed, guest.group))

    end(8, 1)  # of another owner
    end(7, 0)  # older than what the session has
    equal(guest.append(session, 7, 1, b"two"), wire.STATUS_OK, "status while it is open")
    end(7, 2)
    wait_for(lambda: guest.append(session, 7, 2, b"three") == wire.STATUS_EXPIRED, 60, "the end")
    equal(nodes.quorate("read", "demo", "--from", str(nodes.end() - 2)).stdout, b"one\ntwo\n", "the last records")
    guest.client.close()


def strangers(nodes):
    """a client that gives another cluster's name is told so at once"""
    for command in (("append", "demo"), ("read", "demo")):
        done = subprocess.run([nodes.binary("quorate"), "--endpoints", nodes.endpoints(), "--cluster", "other",
                               *command], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              check=False, timeout=15)  # it would wait for 30 s
        equal(done.returncode, 1, "exit status")
        check(b"another cluster than 'other'" in done.stderr, f"it said {done.stderr}")


def bounded_follow(nodes):
    """read --follow --timeout ends when no record comes"""
    done = nodes.quorate("read", "demo", "--from", "end", "--follow", "-n", "1", "--timeout", "1", check=False)
    equal((done.returncode, done.stdout), (1, b""), "exit status and output")
    check(b"no record came within 1" in done.stderr, f"it said {done.stderr}")


def files(nodes):
    """append LOG FILE, and '-' for standard input"""
    path = os.path.join(nodes.directory, "lines.txt")
    with open(path, "wb") as out:
        out.write(b"from\na file\n")
    begin = nodes.end()
    nodes.quorate("append", "demo", path)
    nodes.quorate("append", "demo", "-", input=b"from\n")
    nodes.quorate("append", "demo", "--file", "-", input=b"standard input\n")
    equal(nodes.quorate("read", "demo", "--from", str(begin)).stdout, b"from\na file\nfrom\nstandard input\n", "records")
    done = nodes.quorate("append", "demo", path, "--file", path, check=False)
    equal(done.returncode, 2, "exit status for two files")


def full_disks():
    """an append to a log without disk space says so while it waits for some"""
    with disk.cluster_on_images((1, 2, 3)) as nodes:
        equal(disk.append_lines(nodes, 0, 60000, "--timeout", "3").returncode, 1, "exit status on full disks")
        with nodes.popen("append", "demo", "--timeout", "60", stdin=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            process.stdin.write(b"waits\n")
            process.stdin.close()
            said = process.stderr.readline()
            waits = process.poll() is None
            process.kill()
        check(waits and b"no space" in said and b"trying again" in said, f"it said {said}")


if __name__ == "__main__":
    tap.keep_mounts_private()
    tap.run([short_appends, lost_sessions, silent_first, ended, strangers, bounded_follow, files, full_disks], small_table)
