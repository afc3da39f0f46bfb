#!/usr/bin/env python3
"""Multi-Paxos and flexible quorums on real processes: what they add, and that a log keeps its rules."""

import os
import shutil

import retention
import tap
from cluster import Daemons, wait_for
from tap import check, equal
from traffic import Stream, Witness, stop_and_compare, verify

# Under load, a leader is not taken for dead, but an election that must fail does so soon.
TIMERS = {"dataplane": {"election_timeout_ms": "500", "heartbeat_ms": "50"}}


def others(nodes, *excluded):
  return [node for node in nodes.nodes if node not in excluded]


def refuses_appends(nodes, timeout_s=3):
  check(nodes.quorate("append", "demo", "--timeout", str(timeout_s), input=b"", check=False).returncode == 1, "the log accepts appends")


def rules_change_under_load():
  """A secured log changes its engine and its quorum back and forth, and clients notice nothing"""
  with tap.small_cluster({"control": {"nodes": "1,2,3"}}, nodes=4, security="required", engine="raft") as nodes, Daemons(nodes) as daemons:
    nodes.start()
    daemons.start(1, 2)
    with Stream(nodes, "one", rate=1000) as stream:
      for engine, quorum in (("paxos", 0), ("paxos", 2), ("raft", 2), ("paxos", 3), ("raft", 0), ("paxos", 2)):
        nodes.quorate("log", "alter", "demo", "--engine", engine, "--commit-quorum", str(quorum))
        nodes.wait_rules(engine, quorum or 3)
        nodes.quorate("member", "transfer", "demo", str(others(nodes, nodes.leader())[0]))
        nodes.wait_progress()
      stream.finish()
    verify(nodes, [stream])
    nodes.kill_all()
    nodes.start()
    nodes.wait_rules("paxos", 2)
    nodes.wait_converged()
    equal(set(nodes.stop()), {0}, "exit statuses")
    nodes.quorate_log("diff", "--group", "1", *map(nodes.data, nodes.nodes))


def strand(nodes, append):
  """Of four nodes, leave only a replica that has missed `append` in reach of a quorum. Returns it, and the dead leader."""
  leader = nodes.leader()
  stale, *fresh = others(nodes, leader)
  for peer in (leader, *fresh):
    nodes.link("down", stale, peer)
  append()
  replicas = nodes.replicas()
  check(all(replicas[stale]["last"] < replicas[node]["last"] for node in fresh), f"node {stale} is not behind: {replicas}")
  nodes.link("down", *fresh)
  nodes.kill(leader)
  for peer in fresh:
    nodes.link("up", stale, peer)
  return stale, leader


def heal(nodes, stale, dead):
  nodes.link("up", stale, dead)
  nodes.link("up", *others(nodes, stale, dead))
  nodes.start(dead)


def stale_replica_leads():
  """Where only a stale replica reaches a quorum, it adopts the missing records and serves"""
  with tap.small_cluster(TIMERS, nodes=4, security="required", engine="paxos") as nodes:
    nodes.start()
    nodes.wait_rules("paxos", 3)
    with Stream(nodes, "one", rate=1000) as stream:
      for _ in range(2):
        stale, dead = strand(nodes, lambda: [nodes.wait_progress() for _ in range(3)])
        wait_for(lambda: nodes.leadership()[0] == stale, 60, "the stale replica leads")
        nodes.wait_progress()
        heal(nodes, stale, dead)
        nodes.wait_caught_up(dead)
      stream.finish()
    verify(nodes, [stream])
    stop_and_compare(nodes)


def stale_replica_needs_a_snapshot():
  """A stale replica adopts a snapshot if retention has deleted what it lacks; Raft has no leader there"""
  for engine in ("paxos", "raft"):
    with tap.small_cluster({**retention.KEPT, **TIMERS}, nodes=4, logs=retention.LOGS, engine=engine) as nodes:
      def outrun():
        retention.append(nodes, 24 if engine == "paxos" else 1)
        wait_for(lambda: engine == "raft" or sum(replica["start"] > 0 for replica in nodes.replicas().values()) == 3, 60, "retention")

      nodes.start()
      nodes.wait_rules(engine, 3)
      stale, dead = strand(nodes, outrun)
      end = nodes.end()
      if engine == "raft":
        refuses_appends(nodes)
        continue
      nodes.quorate("append", "demo", "--timeout", "60", input=b"after\n")
      equal((nodes.leader(), nodes.rules()), (stale, ("paxos", 3)), "the leader and its rules")
      equal(nodes.quorate("read", "demo", "--from", str(end)).stdout, b"after\n", "what follows the adopted records")
      heal(nodes, stale, dead)
      stop_and_compare(nodes)


def two_of_four():
  """With a commit quorum of 2, two of four nodes keep serving, but elect nobody; a third one does"""
  for engine in ("raft", "paxos"):
    with tap.small_cluster(tap.STEADY, nodes=4, logs=("demo:commit_quorum=2",), engine=engine) as nodes:
      nodes.start()
      nodes.wait_rules(engine, 2)
      with Stream(nodes, "one", rate=1000) as stream, Witness(nodes) as witness:
        leader = nodes.leader()
        _, first, second = others(nodes, leader)
        for node in (first, second):
          nodes.kill(node)
          nodes.wait_away(node)
          nodes.wait_progress()
        nodes.kill(leader)
        nodes.start(first)
        refuses_appends(nodes, 7)  # longer than two election timeouts
        nodes.start(second)  # only one of the three has the newest records
        nodes.wait_progress()
        nodes.start(leader)
        stream.finish()
        witness.finish()
      verify(nodes, [stream, witness])
      stop_and_compare(nodes)


def rules_outlive_their_entry():
  """The rules survive retention, a backup and a decree, which counts the survivors by them"""
  with tap.small_cluster({**retention.KEPT, **TIMERS}, nodes=5, logs=("demo:retention_bytes=8M,commit_quorum=2",), engine="paxos") as nodes:
    def restore(paths, targets, *options):
      for node in nodes.nodes:
        shutil.rmtree(nodes.data(node), ignore_errors=True)
      return [nodes.quorate_log("restore", *paths, nodes.data(node), "--node", str(node), *options) for node in targets][0]

    def backup(node, *options):
      nodes.quorate_log("backup", nodes.data(node), "-o", path := os.path.join(nodes.directory, f"backup-{node}{len(options)}"), *options)
      return path

    nodes.start()
    nodes.wait_rules("paxos", 2)
    retention.append(nodes, 20)
    retention.wait_gone(nodes, 0)
    nodes.wait_converged()
    end = nodes.end()
    whole = backup(1)
    nodes.stop()
    left = [backup(node, "--majority-lost") for node in (1, 2, 3, 4)]

    restore([whole], nodes.nodes)
    nodes.start(1, 2, 3)
    refuses_appends(nodes)  # by the default rules, three of five would elect a leader
    nodes.start(4)
    nodes.wait_rules("paxos", 2)
    nodes.kill_all()

    said = restore(left, [1], "--members", "1,2,3,4")
    check("nothing acknowledged is lost" in said, said)
    said = restore(left[:3], [1, 2, 3], "--members", "1,2,3")
    check("what only 4 5 had is lost" in said, said)
    nodes.start(1, 2, 3)
    nodes.wait_rules("paxos", 2)
    nodes.quorate("append", "demo", input=b"after\n")
    equal(nodes.end(), end + 1, "the end of the log")


if __name__ == "__main__":
  tap.run([rules_change_under_load, stale_replica_leads, stale_replica_needs_a_snapshot, two_of_four, rules_outlive_their_entry])
