#!/usr/bin/python3
"""Three Kafka brokers and three gateways get the same seeded sequences of requests, wrong ones included, in all versions that the gateway offers.

Both have their default settings, and suffer the same faults. Their answers must agree, except as DIFFERENCES says.
QUORATE_ORACLE_SEEDS is the number of seeds, at least 2.
"""

import collections
import contextlib
import itertools
import os
import random
import re
import struct
import threading
import time

import jvm
import lab
import oracle
import sites
import tap
from cluster import Problem, wait_for, wait_for_data
from gateways import batch, patched, records_of
from oracle import find
from transactional import ATTRIBUTES_AT, TRANSACTIONAL

SEEDS = range(int(os.environ.get("QUORATE_ORACLE_SEEDS", "2")))
THEN_MS, CONTROL, UNKNOWN_LEADER_EPOCH, ANY = int(time.time() - 3600) * 1000, 0x20, 75, ...
MISSING = {"GroupId": "missing", "GroupsNames": ["missing"], "GroupIds": ["missing"]}
EPOCHS = ("MemberEpoch", "GroupEpoch", "AssignmentEpoch")
ADMIN = ("CreateTopics", "CreatePartitions", "DeleteTopics", "AlterConfigs", "IncrementalAlterConfigs")

# The subject of a row in the manual's tables of differences; a pattern for "request: case"; the field; Kafka's value; the gateway's value.
DIFFERENCES = [
    ("isolation", "Fetch", "AbortedTransactions", ANY, []),
    ("transaction markers", "Fetch: transactional", "LastStableOffset", ANY, ANY),
    ("sequences", "Produce: (gap|unknown producer|late start of an epoch)", "ErrorCode", ANY, "REQUEST_TIMED_OUT"),
    ("sequences", "Produce: sixth latest", "ErrorCode", "OUT_OF_ORDER_SEQUENCE_NUMBER", "OK"),
    ("wrong batches", "Produce: (a few bytes|cut off|header only)", "ErrorCode", "INVALID_RECORD", "CORRUPT_MESSAGE"),
    ("wrong batches", "Produce: (magic 3|not gzip|trailing bytes)", "ErrorCode", ANY, "INVALID_RECORD"),
    ("wrong batches", "Produce: unknown codec", "ErrorCode", "UNKNOWN_SERVER_ERROR", "UNSUPPORTED_COMPRESSION_TYPE"),
    ("wrong batches", "Produce: append time", "ErrorCode", "OK", "INVALID_TIMESTAMP"),
    ("a response to Produce", "Produce", "LogStartOffset", ANY, -1),
    ("a response to Produce", "Produce: repeat", "LogAppendTimeMs", ANY, -1),
    ("a group without members", "DescribeGroups: (other group|unused)", "GroupState", "Dead", "Empty"),
    ("a group without members", "DescribeGroups: (other group|unused|empty)", "ProtocolType", ANY, "consumer"),
    ("a group without members", "OffsetCommit: (other group|.*unused)", "ErrorCode", "ILLEGAL_GENERATION", "UNKNOWN_MEMBER_ID"),
    ("a group without members", "(OffsetCommit|ConsumerGroupHeartbeat): .*(other group|unused)", "ErrorCode", "GROUP_ID_NOT_FOUND", "UNKNOWN_MEMBER_ID"),
    ("an offline partition", "ListOffsets: offline", "ErrorCode", "NOT_LEADER_OR_FOLLOWER", "LEADER_NOT_AVAILABLE"),
    ("a rebalance", "DescribeGroups: (preparing|completing)", "MemberAssignment", ANY, b""),
    ("leader epochs", "ListOffsets", "LeaderEpoch", ANY, -1),
    ("leader epochs", "Metadata", "LeaderEpoch", range(1 << 31), range(1, 1 << 31)),
    ("leader epochs", "Fetch: leader epoch", "ErrorCode", UNKNOWN_LEADER_EPOCH, "OK"),
    ("Metadata", "Metadata: automatic creation", "ErrorCode", "OK", "UNKNOWN_TOPIC_OR_PARTITION"),
    ("fetch sessions", "Fetch: new session by name", "SessionId", "open", "none"),
    ("a topic or partition that a request names twice", "(CreateTopics|Metadata): twice", "Topics", ANY, ANY),
    ("a topic or partition that a request names twice", "ListOffsets: twice", "Partitions", ANY, ANY),

    ("defaults", "CreateTopics", "Configs", ANY, ANY),
    ("defaults", "CreateTopics: defaults", "ReplicationFactor", 1, 3),
    ("defaults", "DescribeConfigs", "Value", "604800000", "-1"),
    ("error codes", ".*AlterConfigs: null", "ErrorCode", "INVALID_REQUEST", "INVALID_CONFIG"),
    ("error codes", "DescribeConfigs: name", "ErrorCode", "INVALID_TOPIC_EXCEPTION", "UNKNOWN_TOPIC_OR_PARTITION"),
    ("OffsetDelete", "OffsetDelete: other group", "ErrorCode", "GROUP_ID_NOT_FOUND", "OK"),

    ("heartbeats", "ConsumerGroupHeartbeat", "HeartbeatIntervalMs", 5000, 3000),
    ("heartbeats", "ConsumerGroupHeartbeat", "HeartbeatIntervalMs", 5000, 500),
    ("an unchanged assignment", "ConsumerGroupHeartbeat: (has revoked|lost response|steady)", "Assignment", None, ANY),
    ("a commit with an earlier member epoch", "OffsetCommit: earlier epoch", "ErrorCode", "STALE_MEMBER_EPOCH", "OK"),
    ("a commit before version 9", "OffsetCommit: early version", "ErrorCode", "UNSUPPORTED_VERSION", "OK"),
    ("a static member", "ConsumerGroupDescribe: away", "GroupState", "Reconciling", "Stable"),
    ("a static member", "ConsumerGroupHeartbeat: replaced", "ErrorCode", "FENCED_INSTANCE_ID", "UNKNOWN_MEMBER_ID"),
    ("DescribeGroups", "DescribeGroups: consumers", "GroupState", "Dead", "Stable"),
    ("DescribeGroups", "DescribeGroups: consumers", "ProtocolType", "", "consumer"),
    ("DescribeGroups", "DescribeGroups: consumers", "Members", [], ANY),

    ("transaction markers", "Produce: transactional", "BaseOffset", ANY, ANY),
    ("transaction markers", "Fetch: transactional", "HighWatermark", ANY, ANY),
    ("an empty transaction", "EndTxn: empty", "ErrorCode", "INVALID_TXN_STATE", "OK"),
    ("a partition that was not added", "Produce: transactional, another", "ErrorCode", ANY, "OK"),
    ("a partition that was not added", ".*not added", "ErrorCode", "TRANSACTION_ABORTABLE", "INVALID_TXN_STATE"),
    ("DescribeTransactions", "DescribeTransactions: offsets", "Topics", ANY, ANY),
    ("DescribeTransactions", "DescribeTransactions: offsets", "Topic", "__consumer_offsets", ANY),
    ("DescribeTransactions", "DescribeTransactions: offsets", "Partitions", ANY, 0),
]
SEEN = []


def fits(wanted, got):
  return isinstance(got, int) and got in wanted if isinstance(wanted, range) else wanted in (ANY, got)


class Run:
  """One seed of one sequence, with a topic, a group and a transactional id of its own. Odd seeds give them a name that needs an alias."""

  barriers = itertools.count(1 << 30)

  def __init__(self, sides, sequence, seed):
    name = f"_{sequence}-{seed}-{'long' * 30}" if seed % 2 else f"{sequence}-{seed}"
    self.sides, self.name, self.seed, self.random, self.problems = sides, name, seed, random.Random(name), []
    self.fields = {**dict.fromkeys(("Name", "Topic", "ResourceName", "GroupId", "Key", "TransactionalId", "V3AndBelowTransactionalId"), name),
                   "TimeoutMs": 60000, "timeoutMs": 60000, "ReplicaId": -1, "Acks": -1, "ForgottenTopicsData": [], "Assignments": [], "Configs": [],
                   "AllowAutoTopicCreation": 0}
    self.opaque = ()  # fields whose positive values each side may choose
    self.offered = {api["ApiKey"]: api for api in sides[1].ask("ApiVersions", 3, {})["ApiKeys"]}
    for side in sides:
      side.ids = {}
      side.disconnect()

  def version(self, api, first=0, last=99):
    specification = self.sides[0].specification(f"{api}Request")
    offer = self.offered[specification["apiKey"]]
    return self.random.choice([version for version in range(max(first, offer["MinVersion"]), min(last, offer["MaxVersion"]) + 1)
                               if oracle.covers(specification["validVersions"], version)])

  def unlisted(self, case, answers):
    found = []
    for difference in oracle.differences(*answers):
      if difference[0] in self.opaque and min(difference[1:]) > 0:
        continue
      rows = [row for row in DIFFERENCES if re.match(row[1], case) and all(map(fits, row[2:], difference))]
      SEEN.extend(rows)
      found += [] if rows else [difference]
    return found

  def compare(self, case, version, answers):
    self.problems += [f"seed {self.seed}: {case} (version {version}): {field} is {theirs!r:.300} in Kafka, and {ours!r:.300} here"
                      for field, theirs, ours in self.unlisted(case, answers)]
    return answers[0]

  def ask(self, api, case="", versions=(), **fields):
    """Returns Kafka's answer. `versions` holds the first and perhaps the last version that suit the case."""
    version, fields, case = self.version(api, *versions), {**self.fields, **fields}, f"{api}: {case}"
    if api in ("Fetch", "Metadata"):  # the gateway learns a little later that a partition or its replicas have changed
      return self.settle(case, version, lambda side: side.ask(api, version, fields))
    answers = [side.ask(api, version, fields) for side in self.sides]
    if api in ADMIN and "OK" in find(answers[0], "ErrorCode"):
      self.await_brokers(fields["Name"] or self.name)
    return self.compare(case, version, answers)

  def settle(self, case, version, read):
    """Read both sides until they agree. Once a run has failed, it waits no more."""
    with contextlib.suppress(Problem):
      return wait_for(lambda: not self.unlisted(case, answers := [*map(read, self.sides)]) and answers[0], 0 if self.problems else 30, case)
    return self.compare(case, version, [*map(read, self.sides)])

  def start(self, api, lane, case="", versions=(), **fields):
    """For a request that may wait for others. Returns a function that does the rest of `ask`."""
    version, fields = self.version(api, *versions), {**self.fields, **fields}
    waits = [side.send(api, version, fields, lane) for side in self.sides]
    return lambda: self.compare(f"{api}: {case}", version, [side.ask(api, version, fields) if oracle.TRANSIENT.search(str(answer := wait())) else answer
                                                            for side, wait in zip(self.sides, waits)])

  def await_brokers(self, topic):
    """Both sides answer before all brokers have applied a change. One of Kafka's has done so once it shows the second change after it."""
    kafka, ours = self.sides
    for _ in range(2):
      fields = {"ResourceType": 4, "Name": "max.connections", "Value": str(next(self.barriers)), "ConfigurationKeys": None}
      kafka.ask("IncrementalAlterConfigs", 1, fields)
      wait_for(lambda fields=fields: all(fields["Value"] in find(kafka.ask("DescribeConfigs", 1, fields, node), "Value") for node in kafka.nodes), 120,
               "Kafka applies a change")
    wait_for(lambda: len({len(find(ours.ask("Metadata", 4, {**self.fields, "Name": topic}, node), "LeaderId")) for node in ours.nodes}) == 1, 120,
             "the gateways apply a change")

  def await_both(self, api, version, condition, **fields):
    for side in self.sides:
      wait_for(lambda side=side: condition(side.ask(api, version, {**self.fields, **fields})), 120, f"seed {self.seed}: the state that {api} shows")

  def create(self, partitions):
    """Returns the topic's id."""
    return find(self.ask("CreateTopics", versions=(7,), NumPartitions=partitions, ReplicationFactor=3), "TopicId")[0]

  def shuffled(self, cases, times=1):
    return self.random.sample(list(cases) * times, len(cases) * times)


def records(run):
  """Produce, Fetch, ListOffsets and DeleteRecords"""
  topic, choose = run.create(2), run.random.choice
  run.fields.update(TopicId=topic, TransactionalId=None, PartitionMaxBytes=1, MinBytes=1)
  run.ask("InitProducerId")
  producer, epoch, sequence, sent, end = 7, 1, 0, [], 0  # both sides take any id, and so store the same bytes

  def draw(**options):
    values = [choose([None, b"", b"text " * 40]) for _ in range(choose([1, 2, 5]))]
    return batch(*values, **{"times_ms": [THEN_MS + run.random.randrange(100) for _ in values], "key": choose([None, b"", b"key"]),
                             "headers": choose([(), [("a", b"1"), ("a", None)]]), "compression": choose([0, 1, 2]), **options})

  def count(data):
    return struct.unpack_from(">i", data, 57)[0]

  for step in ["next", *run.shuffled(["plain", "no maximum", "next", "next", "next", "repeat", "gap", "new epoch", "old epoch", "trim"], 2)]:
    if step == "new epoch":
      epoch, sequence, sent = epoch + 1, 0, []
    if step == "trim":
      run.ask("DeleteRecords", Offset=choose([end // 4, end // 2, end + 1, -2]))
    elif step == "repeat":
      run.ask("Produce", step, Records=choose(sent[-5:]))
    else:
      claims = {"gap": (epoch, sequence + 1), "old epoch": (epoch - 1, 0), "plain": None, "no maximum": None}
      claim = claims.get(step, (epoch, sequence))
      data = draw(producer=(producer, *claim)) if claim else draw()
      answer = run.ask("Produce", step, Records=patched(data, 35, ">q", -1) if step == "no maximum" else data, Acks=-1 if claim else choose([1, -1]))
      end += count(data) * (find(answer, "ErrorCode") == ["OK"])
      run.await_both("ListOffsets", 1, lambda answer, end=end: find(answer, "Offset") == [end], Timestamp=-1)  # acks=1 does not wait for that
      if step not in claims:
        sequence, sent = sequence + count(data), [*sent, data]
    run.ask("Fetch", FetchOffset=choose([run.random.randint(0, end), run.random.randint(0, end), end, end + 1, -1]), IsolationLevel=choose([0, 1]))
    run.ask("ListOffsets", Timestamp=choose([-1, -2, 0, THEN_MS + run.random.randrange(110)]), IsolationLevel=choose([0, 1]))

  # Either side may accept these batches, so they go to the other partition.
  good = batch(b"one", b"two", times_ms=[THEN_MS] * 2)
  wrong = {"checksum": good[:-1] + b"?", "cut off": good[:-1], "header only": good[:61], "a few bytes": good[:9], "empty": b"",
           "two batches": good * 2, "trailing bytes": good + b"?", "magic 3": good[:16] + b"\3" + good[17:], "base offset": patched(good, 0, ">q", 5),
           "count too high": patched(good, 57, ">i", 3), "count 0": patched(good, 57, ">i", 0), "last delta": patched(good, 23, ">i", 5),
           "record length": patched(good, 61, ">b", 2), "control": patched(good, ATTRIBUTES_AT, ">h", CONTROL),
           "append time": patched(good, ATTRIBUTES_AT, ">h", 8), "unknown codec": patched(good, ATTRIBUTES_AT, ">h", 7),
           "not gzip": patched(good, ATTRIBUTES_AT, ">h", 1), "future": draw(times_ms=[1 << 42] * 5), "too large": batch(bytes(1100000)),
           "negative sequence": draw(producer=(8, 0, -1)), "unknown producer": draw(producer=(9, 0, 5)),
           "late start of an epoch": draw(producer=(11, 1, 5)),
           "no transactional id": patched(draw(producer=(10, 0, 0), compression=0), ATTRIBUTES_AT, ">h", TRANSACTIONAL)}
  run.ask("Produce", "zstd", (7,), Index=1, Records=batch(b"text " * 40, compression=4))
  early = [batch(b"", producer=(11, 0, number)) for number in range(6)]
  for data in early:
    run.ask("Produce", Index=1, Records=data)
  run.ask("Produce", "sixth latest", Index=1, Records=early[0])
  cases = [*(("Produce", case, (), {"Index": 1, "Records": data}) for case, data in wrong.items()),
           ("Produce", "zstd too early", (0, 6), {"Index": 1, "Records": batch(b"text " * 40, compression=4)}),
           ("Produce", "acks", (), {"Acks": 2, "Records": good}), ("Produce", "partition", (), {"Index": choose([2, -1]), "Records": good}),
           ("Produce", "topic", (), {"Name": "missing", "Records": good}),
           ("Fetch", "partition", (), {"Partition": 2}),
           ("Fetch", "topic", (), {"Topic": "missing", "TopicId": b"stranger" * 2}), ("Fetch", "session", (7,), {"SessionId": 5, "SessionEpoch": 1}),
           ("Fetch", "new session", (13,), {"SessionEpoch": 0, "FetchOffset": end}),
           ("Fetch", "new session by name", (7, 12), {"SessionEpoch": 0, "FetchOffset": end}),
           ("Fetch", "leader epoch", (9,), {"CurrentLeaderEpoch": 5, "FetchOffset": end}),
           ("ListOffsets", "maximum", (), {"Timestamp": -3}), ("ListOffsets", "negative", (), {"Timestamp": -9}),
           ("ListOffsets", "partition", (), {"PartitionIndex": 2}), ("ListOffsets", "topic", (), {"Name": "missing"}),
           ("ListOffsets", "twice", (), {"Partitions": [{}, {}], "Timestamp": -1}),
           ("DeleteRecords", "partition", (), {"PartitionIndex": 2}), ("DeleteRecords", "topic", (), {"Name": "missing"})]
  for api, case, versions, fields in run.shuffled(cases):
    run.ask(api, case, versions, **fields)
  run.ask("DeleteRecords", "all", Offset=-1)
  run.ask("ListOffsets", "empty", Timestamp=choose([-2, 0]))


def topics(run):
  """Metadata, and creating, changing and deleting topics"""
  def setting(name, value, operation=0):
    return {"Configs": [{"Name": name, "Value": value, "ConfigOperation": operation}]}

  def placed(*nodes, index=0):
    return {"NumPartitions": -1, "ReplicationFactor": -1, "Assignments": [{"PartitionIndex": index, "BrokerIds": list(nodes)}]}

  choose = run.random.choice
  run.fields.update(NumPartitions=1, ReplicationFactor=3, ResourceType=2, ConfigurationKeys=["retention.ms"], TopicNames=[run.name])
  creations = {"plain": {"NumPartitions": 2}, "placed": placed(1, 3), "retention": setting("retention.ms", "86400000"),
               "dry": {"validateOnly": 1, "versions": (0, 6)},  # later versions have an id, which Kafka invents
               "no partitions": {"NumPartitions": choose([0, -2])}, "replicas": {"ReplicationFactor": choose([0, 4, -2])},
               "name": {"Name": choose(["", "a/b", "..", "x" * 250])}, "twice": {"Topics": [{}, {}]},
               "unknown node": placed(9), "node twice": placed(1, 1), "hole": placed(1, index=1), "both": {**placed(1), "NumPartitions": 1},
               "unknown setting": setting("colour", "red"), "bad value": setting("retention.ms", choose(["soon", "-2", None]))}
  edits = {"set": setting("retention.ms", "99999999"), "dry": {**setting("retention.ms", "77777777"), "ValidateOnly": 1},
           "unknown setting": setting("colour", "red"), "bad value": setting("retention.ms", "soon"), "nothing": {}, "null": setting("retention.ms", None),
           "twice": {"Configs": setting("retention.ms", "88888888")["Configs"] * 2}}
  growths = {"grow": {"Count": 3}, "shrink": {"Count": 1}, "dry": {"Count": 4, "ValidateOnly": 1},
             "unknown node": {"Count": 4, "Assignments": [{"BrokerIds": [9]}]}}
  cases = [*(("CreateTopics", *case) for case in creations.items()),
           *(("CreatePartitions", case, {"Assignments": None, **fields}) for case, fields in growths.items()),
           *((api, *case) for api in ("AlterConfigs", "IncrementalAlterConfigs") for case in edits.items()),
           ("IncrementalAlterConfigs", "delete", setting("retention.ms", None, 1)), ("IncrementalAlterConfigs", "append", setting("retention.ms", "1", 2)),
           ("DeleteTopics", "", {}),
           ("DeleteTopics", "unknown id", {"TopicNames": ["missing"], "Name": None, "TopicId": b"stranger" * 2}),
           ("Metadata", "name", {"Name": choose(["a/b", "x" * 250])}), ("Metadata", "twice", {"Topics": [{}, {}], "versions": (4,)}),
           ("DescribeConfigs", "name", {"ResourceName": "a/b"}), ("DescribeCluster", "", {"EndpointType": choose([1, 2])})]
  for api, case, fields in run.shuffled(cases):
    if "Alter" in api and case != "set":  # with two faults, either error is right
      run.ask("CreateTopics")
    if api == "CreateTopics" and (case == "both" or choose([0, 0, 1])):
      run.ask("DeleteTopics")
    run.ask(api, case, **fields)
    exists = find(run.ask("DescribeConfigs"), "ErrorCode") == ["OK"]
    run.ask("Metadata", versions=(0 if exists else 4,))  # earlier versions make Kafka create the topic
  other = {"Name": f"{run.name}-other", "TopicNames": [f"{run.name}-other"]}
  run.ask("CreateTopics", "defaults", (5,), NumPartitions=-1, ReplicationFactor=-1, **other)
  run.ask("DeleteTopics", **other)
  run.ask("Metadata", "automatic creation", AllowAutoTopicCreation=1, **other)
  wait_for(lambda: find(run.sides[0].ask("Metadata", 4, other), "LeaderId"), 120, "Kafka creates the topic")
  run.ask("Metadata", "automatic creation", **other)


def groups(run):
  """The protocol of groups, and their offsets"""
  run.create(2)
  run.ask("Produce", TransactionalId=None, Records=batch(*[b""] * 10))
  run.ask("FindCoordinator", CoordinatorKeys=[run.name])
  for group in (run.name, "missing"):  # a coordinator that is still loading delays this request, but accepts any Heartbeat
    run.ask("OffsetFetch", "before the first commit", GroupId=group, PartitionIndexes=[0])
  choose, members, generation = run.random.choice, [], -1
  run.fields.update(SessionTimeoutMs=600000, RebalanceTimeoutMs=600000, ProtocolType="test", ProtocolName="range", GroupsNames=[run.name],
                    Protocols=[{"Name": "range", "Metadata": b"wish"}], PartitionIndexes=[0, 1, 2])

  def probe(state):
    """Requests that leave the members as they are."""
    known = choose(members) if members else {}
    callers = {"member": known, "old generation": {**known, "GenerationId": generation + 5}, "stranger": {"MemberId": "stranger"},
               "outsider": {"GenerationId": -1}, "other group": {**known, "GroupId": "missing", "GenerationId": 1}}
    if members and known["GroupInstanceId"]:
      callers["wrong instance"] = {**known, "MemberId": members[0]["MemberId"]}
    cases = [(api, case, fields) for api in ("Heartbeat", "OffsetCommit", "SyncGroup") for case, fields in callers.items()
             if (api, case, state) != ("SyncGroup", "member", "completing")]
    cases += [("OffsetCommit", "partition", {**known, "PartitionIndex": 2}), ("OffsetCommit", "topic", {**known, "Name": "missing"}),
              ("SyncGroup", "protocol", {**known, "ProtocolName": "other"}),
              ("JoinGroup", "timeout", {"SessionTimeoutMs": choose([1, 1 << 30])}), ("JoinGroup", "stranger", callers["stranger"]),
              ("JoinGroup", "no group", {"GroupId": ""}), ("JoinGroup", "no protocol", {"Protocols": []}), ("LeaveGroup", "stranger", callers["stranger"]),
              ("LeaveGroup", "other group", {"GroupId": "missing", "MemberId": "stranger"}), ("DeleteGroups", "other group", MISSING),
              ("OffsetDelete", "other group", {"GroupId": "missing"}), ("DescribeGroups", "other group", {**MISSING, "Groups": ["missing"]})]
    if members:
      cases += [("JoinGroup", "type", {"ProtocolType": "other"}), ("JoinGroup", "protocol", {"Protocols": [{"Name": "other"}]}), ("DeleteGroups", "", {}),
                ("OffsetDelete", "", {})]
    for api, case, fields in run.random.sample(cases, 12):
      number = fields.get("GenerationId", generation)
      first = {"protocol": 5, "wrong instance": 7 if api == "OffsetCommit" else 3}.get(case, 0)
      run.ask(api, f"{case}, {state}", (first,), **{"GenerationId": number, "GenerationIdOrMemberEpoch": number, "CommittedOffset": run.random.randint(0, 10),
                                                    "CommittedMetadata": choose([None, "", "note"]), **fields})
    run.ask("OffsetFetch", state, **choose([{}, {"versions": (2,), "Topics": None}]))
    run.ask("DescribeGroups", state, Groups=[run.name])
    run.ask("ListGroups", state, (4,), StatesFilter=[choose(["Stable", "PreparingRebalance", "CompletingRebalance"])])

  def join(member, case=""):
    return run.start("JoinGroup", case=case, versions=(5,) if member["GroupInstanceId"] else (), **member)

  probe("unused")
  for lane, step in enumerate(["join", "join", *run.shuffled(["join", "static", "static", "leave", "restart", "again"])], 1):
    waiting = {}
    if step in ("join", "static"):
      newcomer = {"lane": lane, "GroupInstanceId": f"instance-{lane}" if step == "static" else None}
      if step == "join":
        newcomer["MemberId"] = run.ask("JoinGroup", "first", (4,))["MemberId"]
      waiting[lane] = join(newcomer)
    elif step == "leave":  # never the leader, because Kafka picks its successor at random
      run.ask("LeaveGroup", **members.pop(run.random.randrange(1, len(members))))
    elif step == "again":
      waiting[1] = join(members[0])
    else:  # neither a static member's restart nor a follower's repeated request starts a rebalance
      member = members[-1]
      member["MemberId"] = join({**member, "MemberId": "" if member["GroupInstanceId"] else member["MemberId"]}, step)()["MemberId"]
      probe("stable")
      continue
    if members and (len(members) > 1 or step != "again"):
      run.await_both("DescribeGroups", 0, lambda answer: find(answer, "GroupState") == ["PreparingRebalance"], Groups=[run.name])
      probe("preparing")
    members += [newcomer] if step in ("join", "static") else []
    for member, wait in [(member, waiting.get(member["lane"]) or join(member)) for member in members]:
      answer = wait()
      member["MemberId"], generation = answer["MemberId"], answer["GenerationId"]
    probe("completing")
    shares = [{"MemberId": member["MemberId"], "Assignment": b"share %d" % member["lane"]} for member in members]
    for wait in [run.start("SyncGroup", GenerationId=generation, Assignments=[] if member["lane"] > 1 else shares,
                           **member) for member in reversed(members)]:
      wait()
    probe("stable")
  run.ask("LeaveGroup", "all", (3,), Members=members)
  members = []
  probe("empty")
  for case, fields in {"beyond the end": {"CommittedOffset": 11}, "negative": {"CommittedOffset": -5}, "long metadata": {"CommittedMetadata": "x" * 128},
                       "huge metadata": {"CommittedMetadata": "x" * 5000}, "group name": {"GroupId": "a b"}, "alone": {}}.items():
    run.ask("OffsetCommit", case, **fields)
  for api in ("OffsetDelete", "OffsetFetch", "OffsetCommit", "DeleteGroups", "OffsetFetch", "DeleteGroups"):
    run.ask(api, "at the end")


class Consumer:
  """A member of a group with the consumer protocol, which has its own epoch and partitions on each side."""

  def __init__(self, run, name, **fields):
    self.run, self.epochs, self.owned = run, collections.defaultdict(int), collections.defaultdict(list)
    self.joining = {"MemberId": name, "MemberEpoch": 0, "RebalanceTimeoutMs": 600000, "SubscribedTopicNames": [run.name], "TopicPartitions": [], **fields}
    self.fields = {"MemberId": name, "TopicPartitions": lambda side: self.owned[side], **self.epoch(0),
                   **{key: fields[key] for key in ("GroupId", "InstanceId") if key in fields}}
    self.beat("join", **self.joining)

  def epoch(self, delta):
    return dict.fromkeys(("MemberEpoch", "GenerationIdOrMemberEpoch"), lambda side: self.epochs[side] + delta)

  def note(self, side):
    tap.equal(side.latest["ErrorCode"], 0, f"the error of a heartbeat to {type(side.site).__name__}")
    self.epochs[side] = side.latest["MemberEpoch"]
    if side.latest["Assignment"]:
      self.owned[side] = side.latest["Assignment"]["TopicPartitions"]

  def beat(self, case, **fields):
    self.run.ask("ConsumerGroupHeartbeat", case, (int("SubscribedTopicRegex" in fields),), **{**self.fields, **fields})
    for side in self.run.sides:
      self.note(side)


def reconcile(run, members, partitions):
  """Send heartbeats until the members have equal shares of so many partitions. No partition may have two owners meanwhile."""
  def is_done(side):
    before = [(member.epochs[side], member.owned[side]) for member in members]
    for member in members:
      side.ask("ConsumerGroupHeartbeat", 1, {**run.fields, **member.fields})
      member.note(side)
      shares = [sum(find(one.owned[side], "Partitions"), []) for one in members]
      tap.equal(len(set(sum(shares, []))), sum(map(len, shares)), f"the distinct partitions in {shares}")
    return before == [(member.epochs[side], member.owned[side]) for member in members] and set(map(len, shares)) == {partitions // len(members)}

  wait_for(lambda: all([is_done(side) for side in run.sides]), 120, "equal shares")


def consumers(run):
  """The consumer protocol"""
  run.create(6)
  run.opaque, choose, heartbeat = EPOCHS, run.random.choice, "ConsumerGroupHeartbeat"
  run.fields.update(GroupIds=[run.name], GroupsNames=[run.name], PartitionIndexes=[0])
  run.ask("ConsumerGroupDescribe", "unused")
  first = Consumer(run, "first", RackId="rack", ServerAssignor=[None, "range", "uniform"][run.seed % 3])

  def probe(members, partitions=6):
    reconcile(run, members, partitions)
    member = choose(members)
    member.beat("steady", **choose([{}, {"TopicPartitions": None}]))
    member.beat("all fields", **{**member.joining, **member.fields})
    callers = {"member": {}, "future epoch": member.epoch(5), "stranger": {"MemberId": "stranger", "InstanceId": None}, "other group": MISSING,
               "outsider": {"MemberId": None, "MemberEpoch": -1, "GenerationIdOrMemberEpoch": -1}}
    for case, fields in run.shuffled(callers.items()):
      for api in (heartbeat, "OffsetCommit", "OffsetFetch"):
        run.ask(api, case, (1 if api == heartbeat else 9,), **{**member.fields, **fields}, CommittedOffset=run.random.randrange(100))
    run.ask("ConsumerGroupDescribe", "stable")
    run.ask("ListGroups", "consumers", (5,), StatesFilter=["Stable"], TypesFilter=choose([[], ["consumer"], ["classic"]]))

  probe([first])
  wrong = {"no group": {"GroupId": ""}, "no member": {"MemberId": ""}, "no timeout": {"RebalanceTimeoutMs": -1}, "no topics": {"SubscribedTopicNames": None},
           "null partitions": {"TopicPartitions": None}, "partitions": {"TopicPartitions": first.fields["TopicPartitions"]}, "epoch": {"MemberEpoch": -3},
           "not static": {"MemberEpoch": -2}, "stranger leaves": {"MemberEpoch": -1}, "empty instance": {"InstanceId": ""},
           "leaves other group": {**MISSING, "MemberEpoch": -1},
           "assignor": {"ServerAssignor": "other"}, **{text: {"SubscribedTopicRegex": text} for text in ("(", "a**", "(?=a)", r"(a)\1", "a{1001}")}}
  for case, fields in run.shuffled(wrong.items()):
    run.ask(heartbeat, case, (1,), **{**first.joining, "MemberId": "stranger", **fields})
  for api in ("DeleteGroups", "OffsetDelete", "Heartbeat", "SyncGroup"):
    run.ask(api, "consumers", (0, 4), **first.fields, GenerationId=first.fields["MemberEpoch"])
  run.ask("DescribeGroups", "consumers", (5,), Groups=[run.name])
  run.ask("OffsetCommit", "early version", (0, 8), **first.fields, CommittedOffset=1)
  run.ask("OffsetCommit", "member", (9,), **first.fields)

  stale = {**first.fields, **dict.fromkeys(first.epoch(0), dict(first.epochs).get), "TopicPartitions": dict(first.owned).get}
  static = Consumer(run, "static", InstanceId="instance")
  first.beat("must revoke")
  run.ask("ConsumerGroupDescribe", "revoking")
  run.ask("OffsetCommit", "revoking", (9,), **first.fields)
  static.beat("waits")
  first.beat("has revoked")
  first.beat("lost response", MemberEpoch=stale["MemberEpoch"])
  probe([first, static])
  for api in (heartbeat, "OffsetCommit", "OffsetFetch"):
    run.ask(api, "before a revocation", (0 if api == heartbeat else 9,), **stale)
  run.ask(heartbeat, "instance in use", **{**static.joining, "MemberId": "stranger"})
  run.ask(heartbeat, "unknown instance", **{**static.fields, "InstanceId": "other"})
  static.beat("leaves for a while", MemberEpoch=-2)
  run.ask("ConsumerGroupDescribe", "away")
  successor = Consumer(run, "successor", InstanceId="instance")
  run.ask(heartbeat, "replaced", **{**successor.fields, "MemberId": "static"})
  third = Consumer(run, "third", SubscribedTopicNames=[], SubscribedTopicRegex=f"(?i)(none|{run.name.upper()})")
  probe([first, successor, third])
  run.ask("CreatePartitions", Count=12, Assignments=None)
  probe([first, successor, third], 12)
  earlier = dict(first.epochs)
  third.beat("leaves", MemberEpoch=-1)
  probe([first, successor], 12)
  run.ask("OffsetCommit", "earlier epoch", (9,), MemberId="first", GenerationIdOrMemberEpoch=earlier.get)
  for member in (first, successor):
    member.beat("leaves", MemberEpoch=-1)
  for api in ("OffsetCommit", "OffsetFetch", "DeleteGroups", "OffsetFetch"):
    run.ask(api, "at the end")


def join_alone(run, partitions, member=None):
  """Let the group's only classic consumer join, and assign these partitions to itself. Returns the fields that identify it."""
  topics = struct.pack(">hih", 0, 1, len(run.name)) + run.name.encode()
  run.fields.update(SessionTimeoutMs=600000, ProtocolType="consumer", ProtocolName="range", Protocols=[{"Name": "range", "Metadata": topics + bytes(4)}])
  name = (member or run.ask("JoinGroup", "first", (4,)))["MemberId"]
  run.start("JoinGroup", 1, "consumer", (1,), MemberId=name, RebalanceTimeoutMs=600000)()
  generations = {side: side.latest["GenerationId"] for side in run.sides}
  member = {"MemberId": name, "GenerationId": generations.get, "GenerationIdOrMemberEpoch": generations.get}
  share = topics + struct.pack(f">i{partitions}ii", partitions, *range(partitions), 0)
  answers = [side.ask("SyncGroup", 5, {**run.fields, **member, "Assignments": [{"Assignment": share}]}) for side in run.sides]
  run.compare("SyncGroup: consumer", 5, [{**answer, "Assignment": answer["Assignment"][2:len(topics) + 4]} for answer in answers])  # up to the count
  return member


def migration(run):
  """A running group changes to the consumer protocol, and back"""
  run.create(2)
  run.opaque = (*EPOCHS, "GenerationId")
  run.fields.update(GroupIds=[run.name], PartitionIndexes=[0])

  def probe(case):
    for api in ("Heartbeat", "OffsetCommit"):
      run.ask(api, case, **classic, CommittedOffset=run.random.randrange(100))
      run.ask(api, f"wrong generation, {case}", MemberId=classic["MemberId"], GenerationId=99, GenerationIdOrMemberEpoch=99)
    run.ask("OffsetFetch", case)
    run.ask("ConsumerGroupDescribe", case)

  classic = join_alone(run, 2)
  probe("classic")
  newcomer = Consumer(run, "newcomer")
  probe("converted")
  run.ask("JoinGroup", "type", ProtocolType="other")
  newcomer.beat("waits")
  classic = join_alone(run, 0, classic)
  reconcile(run, [newcomer], 1)
  probe("mixed")
  newcomer.beat("leaves", MemberEpoch=-1)
  run.ask("Heartbeat", "alone again", **classic)
  ours = run.sides[1]  # the gateway converts the group only after its members have joined once more
  ours.ask("JoinGroup", 1, {**run.fields, **classic, "RebalanceTimeoutMs": 600000})
  wait_for(lambda: find(ours.ask("ConsumerGroupDescribe", 0, run.fields), "ErrorCode") == ["GROUP_ID_NOT_FOUND"], 120, "a classic group")
  classic = join_alone(run, 2, classic)
  probe("classic again")
  run.ask("LeaveGroup", **classic)


def committed_values(side, fields):
  """What a consumer with read_committed gets."""
  values, offset = [], 0
  end = find(side.ask("ListOffsets", 2, {**fields, "IsolationLevel": 1, "Timestamp": -1}), "Offset")[0]
  while offset < end:
    wanted = {**fields, "IsolationLevel": 1, "FetchOffset": offset, "MinBytes": 1}
    answer = wait_for_data(lambda wanted=wanted: find(answer := side.ask("Fetch", 4, wanted), "Records")[0] and answer, 60, "a batch")
    data = find(answer, "Records")[0]
    base, attributes, delta, producer = struct.unpack_from(">q13xhi16xq", data)
    is_aborted = any(one["ProducerId"] == producer and one["FirstOffset"] <= base for one in find(answer, "AbortedTransactions")[0] or ())
    if not attributes & CONTROL and not is_aborted:
      values += [value for _, value in records_of(data)]
    offset = base + delta + 1
  return values


def transactions(run, bumping=False):
  """Transactions in the classic protocol"""
  run.create(2)
  run.ask("Produce", TransactionalId=None, Records=batch(*[b""] * 10))
  for kind in (0, 1):
    run.ask("FindCoordinator", versions=(1,), KeyType=kind, CoordinatorKeys=[run.name])
  run.fields.update(TransactionTimeoutMs=600000, PartitionIndexes=[0], TransactionalIds=[run.name])
  choose, numbers, sequences = run.random.choice, itertools.count(), collections.Counter()
  run.ask("InitProducerId", "timeout", TransactionTimeoutMs=choose([0, 1 << 30]))
  run.ask("InitProducerId", "no name", TransactionalId="")
  run.ask("InitProducerId", "half a claim", (3,), ProducerId=5)
  run.ask("EndTxn", "unknown id", ProducerId=5)
  run.ask("DescribeTransactions", "unknown id")

  def produce(case, producer, remark=""):
    value, sequence = b"%d" % next(numbers), sequences[producer]
    if not bumping and case != "not added":
      run.ask("AddPartitionsToTxn", case, Producer=producer, Partitions=[0])
    answer = run.ask("Produce", f"transactional, {remark or case}", (12,) if bumping else (0, 11),
                     Records=lambda side: patched(batch(value, producer=(*side.ids[producer], sequence)), ATTRIBUTES_AT, ">h", TRANSACTIONAL))
    sequences[producer] += find(answer, "ErrorCode") == ["OK"]

  def commit_offset(case, producer):
    if not bumping and case != "not added":
      run.ask("AddOffsetsToTxn", case, Producer=producer)
    run.ask("TxnOffsetCommit", case, (5,) if bumping else (0, 4), Producer=producer, CommittedOffset=next(numbers) % 10, CommittedMetadata="note")

  def end(case, producer, commits):
    answer = run.ask("EndTxn", case, (5,) if bumping else (0, 4), Producer=producer, Committed=commits)
    run.await_both("DescribeTransactions", 0, lambda answer: "Prepare" not in str(answer))
    return answer.get("Producer", producer)

  def observe(case):
    fields = {**run.fields, "RequireStable": choose([0, 1])}
    run.settle(f"OffsetFetch: {case}", 7, lambda side: side.ask("OffsetFetch", 7, fields))
    run.settle(f"Fetch: {case}", 4, lambda side: {"values": committed_values(side, fields)})

  fenced = run.ask("InitProducerId")["Producer"]
  producer = run.ask("InitProducerId")["Producer"]
  for ending in run.shuffled(["commit", "commit", "abort", "takeover", "renewal"], 2):
    works = choose([[produce], [produce, produce], [commit_offset], [produce, commit_offset], [commit_offset, produce]])
    for work in works:
      work("open", producer)
    run.ask("DescribeTransactions", "offsets" if commit_offset in works else "records")
    observe("open")
    run.ask("Fetch", "transactional", IsolationLevel=1, MinBytes=1)
    choose([produce, commit_offset, lambda *arguments: end(*arguments, choose([0, 1]))])("fenced", fenced)
    if commit_offset in works:
      run.ask("TxnOffsetCommit", "stranger", (5,) if bumping else (3, 4), Producer=producer, MemberId="stranger", GenerationId=1)
    if not bumping:
      run.ask("AddPartitionsToTxn", "partition", Producer=producer, Partitions=[0, 2])
    if ending in ("commit", "abort"):
      before, producer = producer, end(ending, producer, ending == "commit")
      end("repeated", before, ending == "commit")
      end("reversed", before, ending != "commit")
      choose([produce, commit_offset])(*(("late", before) if bumping else ("not added", producer)))
    else:
      fenced, producer = producer, run.ask("InitProducerId", ending, (3,), **({"Producer": producer} if ending == "renewal" else {}))["Producer"]
      run.ask("InitProducerId", "fenced", (3,), Producer="producer 1")
    observe(ending)

  # From here on, the two sides' states may differ.
  end("empty", run.ask("InitProducerId")["Producer"], choose([0, 1]))
  if not bumping:
    producer = run.ask("InitProducerId")["Producer"]
    run.ask("AddPartitionsToTxn", Producer=producer, Partitions=[1])
    produce("not added", producer, "another partition was added")


def bumping_transactions(run):
  """Transactions with KIP-890"""
  transactions(run, bumping=True)


@contextlib.contextmanager
def kept_alive(run, member):
  """Send the member's heartbeats in the background, because one side may take longer than a session to recover."""
  def keep(side, node):
    own = oracle.Side(side.site, side.specification)
    fields = side.resolve(member.fields)
    while not is_over.wait(3):
      with contextlib.suppress(OSError, KeyError):
        own.send("ConsumerGroupHeartbeat", 1, fields, node=node)()
      own.disconnect()

  is_over = threading.Event()
  for pair in itertools.product(run.sides, sites.NODES):
    threading.Thread(target=keep, args=pair, daemon=True).start()
  try:
    yield
  finally:
    is_over.set()


def offline_partition(run, topic, member):
  """The victim has the only replica of `topic`."""
  def compare(api, versions, **fields):
    version = run.version(api, *versions)
    run.settle(f"{api}: offline", version, lambda side: side.send(api, version, {**run.fields, **fields})())

  both = [{}, {"Name": topic, "Topic": topic}]
  compare("Metadata", (5,), Name=topic, TopicId=None)
  compare("Produce", (0, 12), Name=topic, TransactionalId=None, Records=batch(b"refused"))
  compare("ListOffsets", (), Topics=both, Timestamp=-2)
  compare("Fetch", (0, 12), Topics=both)
  run.ask("OffsetCommit", "offline", Topics=both, **member, CommittedOffset=2)
  run.ask("OffsetFetch", "offline", Topics=both)


def survive(run, fault):
  """The fault hits the machine that coordinates a group of each protocol and an open transaction."""
  def key_at_victims(kind):
    keys = (f"{run.name}-{number}" for number in range(1000))
    return next((key for key in keys if all(side.coordinator(key, kind) == side.victim for side in run.sides)), f"{run.name}-elsewhere")

  def produce(case, number):
    for index in range(3):
      run.ask("Produce", case, Index=index, TransactionalId=None, Records=batch(b"%d" % number, producer=(1 << 40, 0, number), times_ms=[THEN_MS]))

  def transact(sequence):
    for index in range(3):
      run.ask("Produce", "open transaction", (12,), Index=index,
              Records=lambda side: patched(batch(b"open", producer=(*side.ids[producer], sequence)), ATTRIBUTES_AT, ">h", TRANSACTIONAL))

  def resume(case, number):
    run.ask("Metadata", case, (5,), TopicId=None)
    tap.equal(run.ask("Heartbeat", case, **classic)["ErrorCode"], "OK", "Kafka's answer in the same generation")
    run.ask("DescribeGroups", case, Groups=[run.name])
    before = dict(consumer.epochs), dict(consumer.owned)
    consumer.beat(case)
    tap.equal((consumer.epochs, consumer.owned), before, "the member's epochs and partitions")
    for member in (classic, consumer.fields):
      run.ask("OffsetFetch", case, (9,), **member, RequireStable=1)
      run.ask("OffsetCommit", case, (9,), **member, CommittedOffset=number, CommittedMetadata=case)
    produce("repeat", number - 1)
    produce(case, number)
    transact(number)
    for index, level in itertools.product(range(3), (0, 1)):
      run.ask("ListOffsets", case, (2,), PartitionIndex=index, Timestamp=-1, IsolationLevel=level)
      run.ask("Fetch", case, Partition=index, FetchOffset=level, IsolationLevel=level)

  run.fields.update(TopicId=run.create(3), PartitionIndexes=[0, 1], PartitionMaxBytes=1, MinBytes=1, TransactionTimeoutMs=900000)
  run.opaque, lone = EPOCHS, f"{run.name}-lone"
  classic = join_alone(run, 3)
  for side in run.sides:
    side.victim = side.coordinator(run.name)
  run.ask("CreateTopics", Name=lone, NumPartitions=-1, ReplicationFactor=-1, Assignments=[{"BrokerIds": lambda side: [side.victim]}])
  for _ in range(2):  # A commit beyond the end of an offline partition would be lowered.
    run.ask("Produce", versions=(0, 12), Name=lone, TransactionalId=None, Records=batch(b"read"))
  run.fields.update(TransactionalId=key_at_victims(1))
  producer = run.ask("InitProducerId")["Producer"]
  produce("", 0)
  transact(0)
  run.ask("TxnOffsetCommit", "open", (5,), Producer=producer, PartitionIndex=1, CommittedOffset=1, **classic)
  run.ask("OffsetCommit", Topics=[{}, {"Name": lone}], **classic)
  consumer = Consumer(run, "consumer", GroupId=key_at_victims(0))
  reconcile(run, [consumer], 3)
  run.ask("OffsetCommit", "member", (9,), **consumer.fields)
  with kept_alive(run, consumer):
    try:
      for side in run.sides:
        side.nodes.remove(side.victim)
        fault(side.site, side.victim)
      run.await_both("Metadata", 5, lambda answer: "victim" not in str([find(answer, field) for field in ("NodeId", "LeaderId", "IsrNodes")]))
      resume("after a fault", 1)
      offline_partition(run, lone, classic)
    finally:
      for side in run.sides:
        side.site.heal()
        side.nodes, side.victim = list(sites.NODES), None
        side.disconnect()
    resume("after a fault, healed", 2)
  consumer.beat("leaves", MemberEpoch=-1)
  run.ask("EndTxn", "commit", (5,), Producer=producer, Committed=1)
  for index in range(3):
    fields = {**run.fields, "Partition": index, "PartitionIndex": index}
    run.await_both("ListOffsets", 2, lambda answer: find(answer, "Offset")[0] >= 6, PartitionIndex=index, Timestamp=-1, IsolationLevel=1)
    run.settle("Fetch: committed", 4, lambda side, fields=fields: {"values": committed_values(side, fields)})
  run.settle("OffsetFetch: committed", 7, lambda side: side.ask("OffsetFetch", 7, {**run.fields, "Topics": None}))
  run.ask("LeaveGroup", **classic)


def restarted(run):
  """Groups, producers and transactions while their coordinator restarts"""
  survive(run, sites.Site.stop)


def killed(run):
  """Groups, producers and transactions when a machine is killed"""
  survive(run, sites.Site.kill)


def cut_off(run):
  """Groups, producers and transactions when a machine is cut off"""
  survive(run, sites.Site.cut)


def case_of(sequence, seeds=SEEDS):
  def case(sides):
    unlisted = 0
    for seed in seeds:
      run = Run(sides, sequence.__name__, seed)
      try:
        sequence(run)
        run.ask("DeleteTopics", TopicNames=[run.name], TopicId=None)
      finally:
        tap.diag("\n".join(run.problems))
      unlisted += len(run.problems)
    tap.equal(unlisted, 0, "the differences that are not listed")

  case.__doc__, case.__name__ = sequence.__doc__, sequence.__name__
  return case


def listed():
  """Each listed difference has occurred, and has its row in the manual"""
  pages = ("kafka/clients", "kafka/admin", "kafka/transactions", "kafka/consumer-protocol", "formats/gateways")
  manual = "".join(jvm.read(f"{tap.SOURCE}/docs/{page}.md") for page in pages)
  tap.equal([row for row in DIFFERENCES if row not in SEEN], [], "the differences that did not occur")
  tap.equal([row[0] for row in DIFFERENCES if f"\n| {row[0]} |" not in manual], [], "the subjects that the manual lacks")


if __name__ == "__main__":
  lab.enter_network()
  tap.run([*map(case_of, (records, topics, groups, consumers, migration, transactions, bumping_transactions)),
           case_of(restarted, SEEDS[::2]), case_of(killed, SEEDS[1::2]), case_of(cut_off, SEEDS[::2]), listed], oracle.running)
