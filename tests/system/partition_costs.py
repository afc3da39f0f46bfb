#!/usr/bin/env python3
"""What a partition costs its node with default settings: files, disk, reads, writes and memory."""

import contextlib
import functools
import os
import re

import tap
import wire
from cluster import Cluster, wait_for
from dynamic import FIRST, folder, tell
from tap import check, equal

COUNT = 600
GROUPS = range(FIRST, FIRST + COUNT)
KIB = 1024
USED = 64
ROUNDS = 1500
NONCE = 41
RECORD = b"lone"


def make():
  nodes = Cluster(tap.BUILD, nodes=1, settings={"control": {"nodes": "1"}, "storage": {"scrub": "0"}, "dataplane": {"idle": "thrifty"}})
  nodes.prefixes = {1: ("prlimit", "--nofile=512")}
  return nodes


def proc(nodes, name):
  with open(f"/proc/{nodes.processes[1].pid}/{name}", encoding="utf-8") as file:
    return file.read()


def number(text, key):
  return int(re.search(rf"^{key}:\s*(\d+)", text, re.M)[1])


def memory(nodes):
  """The resident bytes of the largest mapping, which holds the partitions, and all page tables."""
  mappings = [(number(text, "Size"), number(text, "Rss")) for text in proc(nodes, "smaps").split("VmFlags")[:-1]]
  return (max(mappings)[1] + number(proc(nodes, "status"), "VmPTE")) * KIB


def append(nodes, groups):
  """One entry for each group and round."""
  with contextlib.closing(wire.Client(("127.0.0.1", nodes.ports), nodes.name, timeout_s=1)) as client:
    sessions = {}
    for group in groups:  # a late answer must not pass for that of the next group
      with contextlib.closing(wire.Client(("127.0.0.1", nodes.ports), nodes.name, timeout_s=1)) as opener:
        sessions[group] = opener.open_session(NONCE, group)

    def send(sequence, pending):
      for group in pending:
        client.send_messages(wire.chunk(sessions[group], NONCE, sequence, [RECORD], group))
      with contextlib.suppress(TimeoutError):
        while pending:
          reply = client.socket.recv(65536)
          while len(reply) > wire.HEADER_BYTES:
            kind, group, body = wire.first_message(reply)
            reply = reply[8 + len(body):]
            if kind == wire.CHUNK_REPLY and any(answer[0] == sequence for answer in wire.chunk_reply(body)[4]):
              pending.discard(group)
      return not pending

    for sequence in range(ROUNDS):
      wait_for(functools.partial(send, sequence, set(groups)), 60, "the answers")


def creating(nodes):
  """A node hosts more partitions than it may open files, and each has two files and little memory"""
  nodes.start()
  nodes.wait_healthy()
  tell(nodes, "log open " + "\n".join(f"{group} wide {group - FIRST} 1 1 quorum 0 0" for group in GROUPS))
  nodes.leader("wide", partition=COUNT - 1)
  nodes.wait_healthy(120)
  # A partition is healthy as soon as it has a leader, which may still be creating the first segment.
  wait_for(lambda: all(replica["commit"] for group in nodes.status()["groups"] for replica in group["replicas"]), 120, "the first entries")
  for group in GROUPS:
    files = list(os.scandir(folder(nodes, 1, group)))
    equal(sorted(file.name for file in files), ["0000000000000000.seg", "state"], "the files")
    check(sum(file.stat().st_blocks for file in files) * 512 <= 300 * KIB, "an empty partition takes much space")
  tap.diag(f"{memory(nodes) // COUNT // KIB} KiB each")
  check(memory(nodes) <= COUNT * 150 * KIB, "an empty partition takes much memory")


def writing(nodes):
  """Partitions return the memory that their records have passed through"""
  before = memory(nodes)
  append(nodes, GROUPS[:USED])
  wait_for(lambda: memory(nodes) - before <= USED * 100 * KIB, 90, "the memory to return")
  tap.diag(f"{(memory(nodes) - before) // USED // KIB} KiB more each")
  equal(nodes.quorate("read", "wide/63").stdout, (RECORD + b"\n") * ROUNDS, "the records")


def restarting(nodes):
  """A start reads only a few blocks of each partition"""
  equal(nodes.stop(), [0], "the exit code")
  nodes.start()
  nodes.wait_healthy(120)
  read = number(proc(nodes, "io"), "read_bytes")
  tap.diag(f"{read // COUNT // KIB} KiB read for each")
  check(read <= COUNT * 64 * KIB + (16 << 20), "the start read much")


if __name__ == "__main__":
  tap.run([creating, restarting, writing], make)
