#!/usr/bin/python3
"""Single requests to the Kafka gateway's coordinator of groups."""

import json

from kafka.protocol.admin import DescribeGroupsRequest, ListGroupsRequest
from kafka.protocol.commit import OffsetCommitRequest, OffsetFetchRequest
from kafka.protocol.group import HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, SyncGroupRequest

import gateways
import tap
from cluster import wait_for
from gateways import batch
from tap import check, equal

LOGS = ("events:partitions=2",)
UNKNOWN_TOPIC, METADATA_TOO_LARGE, NOT_COORDINATOR = 3, 12, 16
ILLEGAL_GENERATION, INCONSISTENT_PROTOCOL, INVALID_GROUP, UNKNOWN_MEMBER, INVALID_SESSION, REBALANCING = range(22, 28)


class Member:
  def __init__(self, site, group, session_ms=60000, rebalance_ms=60000, node=None):
    self.connection = site.connect(node or site.coordinator(group))
    self.group = group
    self.timeouts_ms = (session_ms, rebalance_ms)
    self.id, self.generation = "", -1

  def send_join(self, protocols=("range",)):
    self.connection.send(JoinGroupRequest[2](self.group, *self.timeouts_ms, self.id, "consumer", [(name, name.encode()) for name in protocols]))

  def receive_join(self):
    response = self.connection.receive()
    if response.error_code == 0:
      self.id, self.generation = response.member_id, response.generation_id
    return response

  def join(self, protocols=("range",)):
    self.send_join(protocols)
    return self.receive_join()

  def send_sync(self, assignments=()):
    self.connection.send(SyncGroupRequest[1](self.group, self.generation, self.id, list(assignments)))

  def receive_sync(self):
    response = self.connection.receive()
    return response.error_code, response.member_assignment

  def lead_alone(self, protocols=("range",)):
    equal(self.join(protocols).leader_id, self.id, "the leader")
    self.send_sync([(self.id, b"all")])
    equal(self.receive_sync(), (0, b"all"), "the assignment")
    return self

  def heartbeat(self, generation=None):
    return self.connection.ask(HeartbeatRequest[1](self.group, generation or self.generation, self.id)).error_code

  def await_rebalance(self):
    wait_for(lambda: self.heartbeat() == REBALANCING, 60, "a rebalance")

  def commit(self, offset, partition=0, metadata=""):
    request = OffsetCommitRequest[3](self.group, self.generation, self.id, -1, [("events", [(partition, offset, metadata)])])
    return self.connection.ask(request).topics[0][1][0][1]

  def offsets(self, topics=None):
    response = self.connection.ask(OffsetFetchRequest[3](self.group, topics))
    equal(response.error_code, 0, "the error")
    return {(topic, row[0]): row[1] for topic, rows in response.topics for row in rows}

  def describe(self):
    """The state, and the number of members."""
    group = self.connection.ask(DescribeGroupsRequest[1]([self.group])).groups[0]
    return group[2], len(group[5])


def pair(site, group, **timeouts):
  """A stable group of a leader and a follower."""
  leader, follower = Member(site, group).lead_alone(("sticky", "range")), Member(site, group, **timeouts)
  follower.send_join()
  leader.await_rebalance()
  joined = leader.join(("sticky", "range"))
  equal(follower.receive_join().members, [], "the members that a follower sees")
  equal((joined.leader_id, joined.group_protocol, dict(joined.members)), (leader.id, "range", {leader.id: b"range", follower.id: b"range"}), "the group")
  follower.send_sync()
  leader.send_sync([(leader.id, b"left"), (follower.id, b"right")])
  equal((leader.receive_sync(), follower.receive_sync()), ((0, b"left"), (0, b"right")), "the assignments")
  return leader, follower


def members_come_and_go(site):
  """A member that joins or leaves starts a generation, and requests of the old one are refused"""
  leader, follower = pair(site, "come")
  equal((leader.generation, leader.heartbeat(), leader.heartbeat(1), leader.describe()), (2, 0, ILLEGAL_GENERATION, ("Stable", 2)), "the second generation")
  equal((follower.join().generation_id, leader.heartbeat()), (2, 0), "a follower that joins again unchanged")
  equal(leader.connection.ask(LeaveGroupRequest[1]("come", leader.id)).error_code, 0, "leaving")
  equal((follower.heartbeat(), leader.heartbeat()), (REBALANCING, UNKNOWN_MEMBER), "the heartbeats")
  follower.send_sync()
  equal(follower.receive_sync()[0], REBALANCING, "a late sync")
  equal(follower.lead_alone().generation, 3, "the generation")


def wrong_joins_are_refused(site):
  """Joins with a wrong protocol, id or timeout are refused, and do not disturb the group"""
  leader, stranger = Member(site, "wrong").lead_alone(), Member(site, "wrong")
  equal(stranger.join(("other",)).error_code, INCONSISTENT_PROTOCOL, "another protocol")
  equal(Member(site, "wrong", session_ms=10).join().error_code, INVALID_SESSION, "a short session")
  equal(Member(site, "", node=1).join().error_code, INVALID_GROUP, "no name")
  stranger.id = "invented"
  equal(stranger.join().error_code, UNKNOWN_MEMBER, "an invented id")
  equal(leader.heartbeat(), 0, "the heartbeat")


def silent_members_expire(site):
  """A silent member expires with its session, and one that does not join again at the end of the rebalance"""
  leader, _ = pair(site, "silent", session_ms=6000)
  leader.await_rebalance()
  equal(len(leader.join().members), 1, "the members")
  slow, eager = Member(site, "slow", rebalance_ms=5000).lead_alone(), Member(site, "slow", rebalance_ms=5000)
  equal(([member for member, _ in eager.join().members], slow.heartbeat()), ([eager.id], UNKNOWN_MEMBER), "the members, and the slow one's heartbeat")


def commits_are_fenced(site):
  """Only members of the present generation commit, and outsiders only while the group is empty"""
  with site.connect() as connection:
    connection.produce("events", batch(*[b"x"] * 10))
  outsider = Member(site, "fenced")
  equal((outsider.commit(2), outsider.offsets([("events", [0, 1])])), (0, {("events", 0): 2, ("events", 1): -1}), "an outsider's commit")
  member = Member(site, "fenced").lead_alone()
  equal((member.commit(7), member.commit(5), outsider.commit(9), member.commit(1, partition=2)), (0, 0, UNKNOWN_MEMBER, UNKNOWN_TOPIC), "the commits")
  equal(member.commit(5, metadata=member.id), 0, "a commit with the member's id as its metadata, as franz-go sends")
  member.join()
  equal(member.commit(8), REBALANCING, "a commit before the assignment")
  member.generation -= 1
  equal((member.commit(8), member.offsets()), (ILLEGAL_GENERATION, {("events", 0): 5}), "a commit of the old generation")


def offsets_are_shared(site):
  """Quorate's tools and Kafka's requests see the same offsets; what a cursor cannot hold is refused"""
  member = Member(site, "shared")
  equal((member.commit(-2), member.commit(4), member.commit(5, metadata="x" * 4097)), (0, 0, METADATA_TOO_LARGE), "the commits")
  described = json.loads(site.nodes.quorate("consumer-group", "describe", "events", "shared", "--output", "json").stdout)
  equal([(row["offset"], row["lag_records"]) for row in described["partitions"] if row["partition"] == 0], [(4, 6)], "the offset and the lag")
  site.nodes.quorate("read", "events", "--consumer-group", "shared")
  equal(member.offsets()[("events", 0)], 10, "the offset after Quorate's own reader")
  listed = []
  for node in site.processes:
    with site.connect(node) as connection:
      listed += [group for group, _ in connection.ask(ListGroupsRequest[1]()).groups]
  equal(listed.count("shared"), 1, f"the times that the group is in {listed}")


def connections_move_to_the_groups(site):
  """A connection of any loop can ask about a group between its other requests, and its producer and reader continue"""
  node = site.coordinator("reached")
  Member(site, "reached").lead_alone()
  for number in range(site.loops):
    with site.connect(node) as connection:
      first = connection.produce("events", batch(b"a", producer=(700 + number, 0, 0)), partition=1)[1]
      connection.fetch("events", first, partition=1)
      connection.send_produce("events", batch(b"b", producer=(700 + number, 0, 1)), partition=1)
      connection.send(DescribeGroupsRequest[1](["reached"]))
      connection.send_produce("events", batch(b"c", producer=(700 + number, 0, 2)), partition=1)
      equal((connection.receive_produce(), connection.receive().groups[0][2], connection.receive_produce()),
            ((0, first + 1), "Stable", (0, first + 2)), "the responses")
      equal(gateways.records_of(connection.fetch("events", first + 2, partition=1)[2]), [(first + 2, b"c")], "the last record")


def another_gateway_takes_over(site):
  """When the coordinator dies, another gateway has the offsets, and the members join there"""
  old = site.coordinator("moving")
  member = Member(site, "moving").lead_alone()
  equal((member.commit(3), Member(site, "moving", node=old % 3 + 1).join().error_code), (0, NOT_COORDINATOR), "a commit, and a join elsewhere")
  site.kill(old)
  site.wait_agreed()
  new = site.coordinator("moving")
  check(new != old, "the dead gateway is still the coordinator")
  member.connection = site.connect(new)
  equal((member.heartbeat(), member.commit(9), member.offsets()), (UNKNOWN_MEMBER, UNKNOWN_MEMBER, {("events", 0): 3}), "the old member")
  member.id = ""
  member.lead_alone()
  site.start(old)
  equal(member.heartbeat(), NOT_COORDINATOR, "the heartbeat after the first coordinator's return")


TESTS = [members_come_and_go, wrong_joins_are_refused, silent_members_expire, commits_are_fenced, offsets_are_shared,
         connections_move_to_the_groups, another_gateway_takes_over]

if __name__ == "__main__":
  tap.run(TESTS, lambda: gateways.running(LOGS))
