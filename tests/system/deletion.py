#!/usr/bin/env python3
"""A deletion closes the log first and takes nothing else with it, and nodes remember which log formats the others support."""

import contextlib
import json
import os
import subprocess

import tap
import wire
from cluster import wait_for
from controld import Daemons
from dynamic import folder, tell
from tap import check, equal
from transacting import Transactor, call, connect

DENIED, UNKNOWN_GROUP = 14, 10
SETTINGS = {"control": {"nodes": "1,2,3", "spare": "8"}}


def refusal(nodes, *arguments, **options):
  done = nodes.quorate(*arguments, check=False, **options)
  equal(done.returncode, 1, f"exit status of {arguments}")
  return done.stderr.decode()


def names(nodes):
  return {log["log"] for log in json.loads(nodes.quorate("log", "list", "-o", "json").stdout)}


def is_closed(nodes, node, group):
  host, port = nodes.host(node).split(":")
  with contextlib.closing(wire.Client((host, int(port)), nodes.name, timeout_s=1)) as client:
    return wire.records(client.ask(wire.read_request(1, 0, 100, group), wire.RECORDS))[4] == UNKNOWN_GROUP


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


def neighbours(daemons):
  """Only a confirmed deletion removes a log's files, and a move removes only those of the old replica"""
  nodes = daemons.cluster
  for log in ("kept", "doomed"):
    nodes.quorate("log", "create", log, "--nodes", "1")
    nodes.quorate("append", log, input=b"record\n")
  kept, doomed = (folder(nodes, 1, nodes.group(log)["group"]) for log in ("kept", "doomed"))
  equal(nodes.quorate("log", "delete", "kept", input=b"", check=False).returncode, 2, "the exit status without --yes")
  equal([daemons.api(1).ask("delete", f"/v1/logs/kept{query}").status for query in ("", "?confirm=doomed", "?dry_run=1")], [400, 400, 200], "the statuses")
  nodes.quorate("log", "delete", "doomed", "--yes")
  wait_for(lambda: not os.path.exists(doomed), 60, "the deleted log's files are gone")
  nodes.quorate("append", "kept", input=b"still open\n")
  nodes.quorate("member", "replace", "kept", "1", "2", "--kept-up", "0.1")
  wait_for(lambda: not os.path.exists(kept), 60, "the old replica's files are gone")
  equal(nodes.quorate("read", "kept").stdout, b"record\nstill open\n", "the records")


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
  status = nodes.quorate("status", check=False, stderr=subprocess.STDOUT)
  said = " ".join(status.stdout.decode().split())
  check(status.returncode == 3 and "half/0 is closed" in said and "'quorate log delete half'" in said, said)

  backup, restored = (os.path.join(nodes.directory, name) for name in ("backup", "restored"))
  group = str(nodes.group("half")["group"])
  nodes.quorate("backup", nodes.data(1), "-o", backup, "--incomplete")  # Node 1 lacks an earlier test's log.
  nodes.quorate("restore", backup, restored, "--node", "1", "--incomplete")
  check(b" close " in nodes.quorate("dump", restored, "--group", group).stdout, "the restored log has no close entry")
  with open(backup, "rb") as file:
    check(b"still open" in file.read(), "the backup lacks the last record")
  with open(os.path.join(restored, f"group-{int(group):08x}", "state"), "rb") as slots:
    equal(slots.read(5)[4], 4, "the format of the restored slots")
  check(b"not confirmed" not in nodes.quorate("log", "delete", "half", "--yes").stderr, "the deletion is not confirmed")
  check(b"is closed" not in nodes.quorate("status", check=False, stderr=subprocess.STDOUT).stdout, "the advice has not helped")


def abandoned(daemons):
  """The daemons finish a recorded deletion whose request has died, and delete no log while a partition of it is open"""
  nodes = daemons.cluster
  groups = {}
  for log, hosts in (("ajar", "1,3"), ("begun", "1,2")):
    nodes.quorate("log", "create", log, "--nodes", hosts, "--replicas", "1", "--partitions", "2")
    groups[log] = nodes.group(log)["group"]
  nodes.kill(3)
  nodes.leader("_control")
  for log, group in groups.items():
    record = {"v": 8, "type": "log.close", "id": log, "by": "", "at_ms": 1, "args": {"name": log, "group": group}}
    nodes.quorate("append", "_control", input=json.dumps(record).encode() + b"\n")
  wait_for(lambda: "begun" not in names(nodes), 60, "the deletion has finished")
  said = refusal(nodes, "log", "delete", "ajar", "--yes")
  check("log 'ajar' is being deleted" in said and "has no leader" in said, said)
  check("is being deleted" in refusal(nodes, "log", "alter", "ajar", "--partitions", "3", "--nodes", "1"), "the log grows")
  nodes.start(3)
  wait_for(lambda: "ajar" not in names(nodes), 60, "the other deletion has finished")


def stuck_transaction(daemons):
  """No forced deletion aborts a transaction that may be acknowledged, even if a partition vanishes between its check and its close"""
  nodes = daemons.cluster
  nodes.quorate("log", "create", "waiting", "--nodes", "1", "--partitions", "2")
  nodes.quorate("log", "create", "lost", "--nodes", "3")
  group, other = (nodes.group("waiting", partition)["group"] for partition in (0, 1))
  with connect(nodes) as dead, connect(nodes) as reader:
    transactor = Transactor(dead)
    transactor.commit("first", "waiting", "lost")
    name = transactor.begin("stuck", "waiting", "lost")
    nodes.kill(3)
    nodes.leader("_control")
    transactor.prepare()
    wait_for(lambda: call("poll", dead.handle, 0) or reader.end("waiting") == 2, 60, "a prepared part")
  said = refusal(nodes, "log", "delete", "lost", "--yes", "--force")
  check(f"transaction resolve {name} --force" in said, said)
  with nodes.popen("log", "delete", "waiting", "--yes", "--force", stderr=subprocess.PIPE) as deletion:
    # Once waiting/1 is closed, the daemon has checked both partitions, and only the transaction keeps waiting/0 open.
    wait_for(lambda: is_closed(nodes, 1, other), 60, "waiting/1 is closed")
    tell(nodes, f"log close {group}", to=[1])
    said = deletion.communicate(timeout=120)[1].decode()
  check(deletion.returncode == 1 and "is being deleted" in said and "transaction" in said, said)
  nodes.start(3)
  nodes.leader("lost")


def without_a_leader(daemons):
  """A log with a leaderless partition keeps its name and all its partitions, unless the deletion is forced past all checks"""
  nodes = daemons.cluster
  nodes.quorate("log", "create", "spread", "--replicas", "1", "--partitions", "2", "--nodes", "2,3")
  lost = next(partition for partition in (0, 1) if 3 in nodes.replicas("spread", partition))
  nodes.kill(3)
  said = refusal(nodes, "log", "delete", "spread", "--yes")
  check(f"spread/{lost} cannot be closed because it has no leader" in said and "--force" in said, said)
  nodes.quorate("append", "spread", "-p", str(1 - lost), input=b"still open\n")
  said = refusal(nodes, "log", "delete", "spread", "--yes", "--force")
  check("/0, which cannot be asked" in said and "--unchecked" in said, said)
  said = nodes.quorate("log", "delete", "spread", "--yes", "--force", "--unchecked").stderr.decode()
  check("not confirmed" in said and "lost" in said, said)
  wait_for(lambda: "spread" not in names(nodes), 30, "the name is free")


def restart_without_a_node(daemons):
  """After a restart with one node down, a log takes its first keyed record and can be closed"""
  nodes = daemons.cluster
  nodes.kill(1)
  nodes.kill(2)
  nodes.start(1, 2)
  nodes.leader("_control")
  equal(nodes.quorate("read", "kept").stdout, b"record\nstill open\n", "the records after the start has removed unused folders")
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
  tap.run([confirmed, neighbours, interrupted, abandoned, stuck_transaction, without_a_leader, restart_without_a_node], make)
