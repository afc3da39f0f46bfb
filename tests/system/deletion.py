#!/usr/bin/env python3
"""A deletion closes the log first, and nodes remember which log formats the others support."""

import contextlib
import json
import os
import shutil

import tap
import wire
from cluster import Daemons, wait_for
from tap import check, equal

DENIED = 14
SETTINGS = {"control": {"nodes": "1,2,3", "spare": "8"}}


def refusal(nodes, *arguments, **options):
  done = nodes.quorate(*arguments, check=False, **options)
  equal(done.returncode, 1, f"exit status of {arguments}")
  return done.stderr.decode()


def names(nodes):
  return {log["log"] for log in json.loads(nodes.quorate("log", "list", "-o", "json").stdout)}


def confirmed(daemons):
  """A deletion is confirmed although the log's only node has no daemon, and that node takes no more appends"""
  nodes = daemons.cluster
  nodes.quorate("log", "create", "single", "--nodes", "3", "--partitions", "2")
  nodes.quorate("append", "single", input=b"before\n")
  daemons.stop(3)
  answer = json.loads(nodes.quorate("log", "delete", "single", "--yes", "-o", "json").stdout)
  equal(answer, {"log": "single", "deleted": True, "confirmed": True, "warning": None}, "the answer")
  refusal(nodes, "--endpoints", nodes.host(3), "--cluster", nodes.name, "--timeout", "2", "append", "single", input=b"lost\n")
  daemons.start(3)


def interrupted(daemons):
  """A partition that an interrupted deletion has closed stays closed, also in a backup; the next deletion continues"""
  nodes = daemons.cluster
  nodes.quorate("log", "create", "half", "--nodes", "1", "--partitions", "2")
  host, port = nodes.host(1).split(":")
  request = wire.members_request(1, nodes.group("half")["group"], wire.CLOSE)
  with contextlib.closing(wire.Client((host, int(port)), nodes.name, timeout_s=1)) as client:
    wait_for(lambda: wire.members_reply(client.ask(request, wire.MEMBERS_REPLY))[1] == wire.STATUS_OK, 30, "half/0 is closed")
    denied = client.ask(wire.members_request(2, 0, wire.CLOSE), wire.MEMBERS_REPLY)
    while wire.members_reply(denied)[0] != 2:
      denied = client.receive(wire.MEMBERS_REPLY)
    equal(wire.members_reply(denied)[1], DENIED, "the answer for the control log")
  refusal(nodes, "--timeout", "1", "append", "half", "-p", "0", input=b"lost\n")
  nodes.quorate("append", "half", "-p", "1", input=b"still open\n")

  backup, restored = (os.path.join(nodes.directory, name) for name in ("backup", "restored"))
  group = str(nodes.group("half")["group"])

  def has_close_entry():  # a backup can lack the entries of the last second
    shutil.rmtree(restored, ignore_errors=True)
    with contextlib.suppress(FileNotFoundError):
      os.remove(backup)
    nodes.quorate("backup", nodes.data(1), "-o", backup)
    nodes.quorate("restore", backup, restored, "--node", "1")
    return b" close " in nodes.quorate("dump", restored, "--group", group).stdout

  wait_for(has_close_entry, 30, "a close entry in the restored log")
  with open(os.path.join(restored, f"group-{int(group):08x}", "state"), "rb") as slots:
    equal(slots.read(5)[4], 3, "the format of the restored slots")
  check(b"not confirmed" not in nodes.quorate("log", "delete", "half", "--yes").stderr, "the deletion is not confirmed")


def without_a_leader(daemons):
  """A log with a leaderless partition keeps its name and all its partitions, unless the deletion is forced"""
  nodes = daemons.cluster
  nodes.quorate("log", "create", "spread", "--replicas", "1", "--partitions", "2", "--nodes", "2,3")
  lost = next(partition for partition in (0, 1) if 3 in nodes.replicas("spread", partition))
  nodes.kill(3)
  said = refusal(nodes, "log", "delete", "spread", "--yes")
  check(f"spread/{lost} cannot be closed because it has no leader" in said and "--force" in said, said)
  nodes.quorate("append", "spread", "-p", str(1 - lost), input=b"still open\n")
  said = nodes.quorate("log", "delete", "spread", "--yes", "--force").stderr.decode()
  check("not confirmed" in said and "lost" in said, said)
  wait_for(lambda: "spread" not in names(nodes), 30, "the name is free")


def restart_without_a_node(daemons):
  """After a restart with one node down, a log takes its first keyed record and can be closed"""
  nodes = daemons.cluster
  nodes.kill(1)
  nodes.kill(2)
  nodes.start(1, 2)
  nodes.leader("_control")
  nodes.quorate("log", "create", "keyed", "--nodes", "1,2,3")
  nodes.quorate("append", "keyed", "--key", "k", input=b"value\n")
  equal(nodes.quorate("log", "delete", "keyed", "--yes").stderr.count(b"not confirmed"), 0, "warnings")


@contextlib.contextmanager
def make():
  with tap.small_cluster(SETTINGS, logs=()) as nodes, Daemons(nodes) as daemons:
    nodes.start()
    daemons.start()
    yield daemons


if __name__ == "__main__":
  tap.run([confirmed, interrupted, without_a_leader, restart_without_a_node], make)
