#!/usr/bin/python3
"""The gateways' own logs appear, grow and return from a backup without an operator's care."""

import contextlib
import os
import shutil

from kafka.protocol.admin import ListGroupsRequest

import gateways
import tap
from cluster import Daemons, wait_for
from gateways import batch
from kafka_groups import Member, pair
from kafka_homes import HOMES, SETTINGS, assignment, follow
from kafka_offsets import commit, fetch
from tap import check, equal

GROUPS = [f"group-{number}" for number in range(12)]


@contextlib.contextmanager
def running():
  with gateways.running(("events",), SETTINGS) as site, Daemons(site.nodes) as site.daemons:
    yield site


def late_log(site):
  """Groups keep their generations and assignments when their log appears under them"""
  pairs = [pair(site, group, session_ms=600000) for group in GROUPS]
  site.daemons.start()
  wait_for(lambda: site.nodes.group(HOMES), 60, "the log")
  wait_for(lambda: all(site.coordinator(group) == gateways.calc_crc32c(group.encode()) % 3 + 1 for group in GROUPS), 60, "the homes' coordinators")
  for members in pairs:
    equal((follow(site, *members), [assignment(member) for member in members]), ([0, 0], [(0, b"left"), (0, b"right")]), members[0].group)


def vacant_home(site):
  """Just after a coordinator's death, ListGroups has all groups, or else an error"""
  site.kill(3)
  site.wait_agreed()
  responses = [site.connect(node).ask(ListGroupsRequest[0]()) for node in site.processes]
  check(any(response.error_code for response in responses) or {row[0] for response in responses for row in response.groups} == set(GROUPS), str(responses))


def unlisted_gateways(site):
  """`status` also checks the gateways that only other gateways know"""
  with open(site.nodes.config, "r+", encoding="utf-8") as config:
    text = config.read().replace("kafka =", "# kafka =").replace("# kafka =", "kafka =", 1)
    config.seek(0)
    config.write(text)
  wait_for(lambda: [row["state"] for row in site.nodes.status()["gateways"]] == ["up", "up", "away"], 60, "the three gateways")


def absent_node(site):
  """While a machine is down, a log is created and gains partitions. That machine catches up, and then stands in for another"""
  nodes = site.nodes
  site.daemons.kill(3)
  nodes.kill(3)
  nodes.wait_new_leader(3, "_control")
  nodes.quorate("log", "create", "late")
  nodes.quorate("log", "alter", "late", "--partitions", "2", "--yes")
  nodes.quorate("append", "late", "--partition", "1", input=b"before\n")
  nodes.start(3)
  site.daemons.start(3)
  nodes.wait_healthy()
  nodes.wait_caught_up(3, "late", 1)
  nodes.kill(1)
  nodes.quorate("append", "late", "--partition", "1", input=b"after\n")
  equal(nodes.quorate("read", "late").stdout, b"before\nafter\n", "the records")
  nodes.start(1)
  nodes.wait_healthy()


def single_replica(site):
  """A gateway's log that began with one replica gets three, and a user's log does not"""
  def voters(partition):
    return sum(replica["role"] in ("follower", "leader") for replica in site.nodes.replicas("kafka.names", partition).values())

  for log in ("mine", "kafka.names"):
    site.nodes.quorate("log", "create", log, "--replicas", "1", "--partitions", "2")
  wait_for(lambda: all(voters(partition) == 3 for partition in (0, 1)), 120, "three voters")
  equal(len(site.nodes.replicas("mine")), 1, "the replicas of the user's log")


def restored(_):
  """A restore keeps members and long metadata, and the restored cursors count where the groups' rows are ahead of them"""
  with gateways.running(("events", HOMES + ":partitions=3"), nodes=1) as site:
    nodes = site.nodes

    def pad():
      """A backup may lack each partition's last entry."""
      for group in GROUPS:
        equal(commit(site, group, "events", 0, os.urandom(100).hex()), 0, "another group's commit")

    def back_up(log, partition=0):
      path = f"{nodes.directory}/backup-{log}-{partition}"
      nodes.quorate_log("backup", nodes.data(1), "--group", str(nodes.group(log, partition)["group"]), "-o", path)
      return path

    def restore(*paths):
      site.kill_all()
      nodes.stop()
      shutil.rmtree(nodes.data(1))
      nodes.quorate_log("restore", *paths, nodes.data(1), "--node", "1")
      nodes.start()
      site.start()

    equal(site.connect().produce("events", batch(*[b"x"] * 100))[0], 0, "producing")
    member = Member(site, "busy", session_ms=600000).lead_alone()
    equal([commit(site, member, "events", 3), commit(site, "quiet", "events", 4, "m" * 4096)], [0, 0], "the first commits")
    pad()
    paths = [back_up("events")]
    equal({commit(site, member, "events", offset) for offset in range(50, 90)}, {0}, "the later commits")
    member.lead_alone()  # which stores the row
    pad()
    restore(*paths, *(back_up(HOMES, home) for home in range(3)))
    equal((follow(site, member), assignment(member)), ([0], (0, b"all")), "the member")
    equal([fetch(site, group, "events") for group in ("busy", "quiet")], [(3, ""), (4, "m" * 4096)], "the offsets")
    for offset, metadata in ((89, ""), *((number, str(number) * 200) for number in range(5, 10))):
      equal((commit(site, member, "events", offset, metadata), fetch(site, "busy", "events")), (0, (offset, metadata)), "a new commit")
    pad()
    nodes.quorate_log("backup", nodes.data(1), "-o", f"{nodes.directory}/whole")
    restore(f"{nodes.directory}/whole")
    equal((follow(site, member), fetch(site, "busy", "events")), ([0], (9, "9" * 200)), "the group after a whole backup")


tap.run([late_log, vacant_home, unlisted_gateways, absent_node, single_replica, restored], running)
