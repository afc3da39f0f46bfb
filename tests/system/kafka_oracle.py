#!/usr/bin/python3
"""Apache Kafka and the gateway get the same seeded sequences of requests, wrong ones included, in all versions that the gateway offers.

Their answers must agree, except as DIFFERENCES says. QUORATE_ORACLE_SEEDS is the number of seeds, at least 2.
"""

import collections
import contextlib
import itertools
import os
import random
import re
import struct

import jvm
import oracle
import tap
from cluster import Problem, wait_for, wait_for_data
from gateways import batch, patched, records_of
from oracle import find
from transactional import ATTRIBUTES_AT, TRANSACTIONAL

SEEDS = range(int(os.environ.get("QUORATE_ORACLE_SEEDS", "2")))
THEN_MS, CONTROL, UNKNOWN_LEADER_EPOCH, ANY = 1_700_000_000_000, 0x20, 75, ...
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
    ("a group without members", "OffsetCommit: (other group|.*unused)", "ErrorCode", ANY, "UNKNOWN_MEMBER_ID"),  # Kafka's error depends on the version
    ("a rebalance", "DescribeGroups: (preparing|completing)", "MemberAssignment", ANY, b""),
    ("leader epochs", "ListOffsets", "LeaderEpoch", 0, -1),
    ("leader epochs", "Metadata", "LeaderEpoch", ANY, ANY),
    ("leader epochs", "Fetch: leader epoch", "ErrorCode", UNKNOWN_LEADER_EPOCH, "OK"),
    ("fetch sessions", "Fetch: new session", "SessionId", ANY, 0),
    ("a topic or partition that a request names twice", "(CreateTopics|Metadata): twice", "Topics", ANY, ANY),
    ("a topic or partition that a request names twice", "ListOffsets: twice", "Partitions", ANY, ANY),

    ("defaults", "CreateTopics", "Configs", ANY, ANY),
    ("defaults", "DescribeConfigs", "ConfigSource", 4, 5),  # Kafka's retention is in its file, to match ours
    ("error codes", ".*AlterConfigs: null", "ErrorCode", "INVALID_REQUEST", "INVALID_CONFIG"),
    ("error codes", "DescribeConfigs: name", "ErrorCode", "INVALID_TOPIC_EXCEPTION", "UNKNOWN_TOPIC_OR_PARTITION"),
    ("OffsetDelete", "OffsetDelete: other group", "ErrorCode", "GROUP_ID_NOT_FOUND", "OK"),

    ("transaction markers", "Produce: transactional", "BaseOffset", ANY, ANY),
    ("transaction markers", "Fetch: transactional", "HighWatermark", ANY, ANY),
    ("an empty transaction", "EndTxn: empty", "ErrorCode", "INVALID_TXN_STATE", "OK"),
    ("a partition that was not added", "Produce: transactional, another", "ErrorCode", ANY, "OK"),
    ("a partition that was not added", ".*not added", "ErrorCode", "TRANSACTION_ABORTABLE", "INVALID_TXN_STATE"),
    ("DescribeTransactions", "DescribeTransactions: offsets", "Topics", ANY, ANY),
    ("DescribeTransactions", "DescribeTransactions: offsets", "Topic", "__consumer_offsets", ANY),
]
SEEN = []


class Run:
  """One seed of one sequence, with a topic, a group and a transactional id of its own. Odd seeds give them a name that needs an alias."""

  barriers = itertools.count(1)

  def __init__(self, sides, sequence, seed):
    name = f"_{sequence}-{seed}-{'long' * 30}" if seed % 2 else f"{sequence}-{seed}"
    self.sides, self.name, self.seed, self.random, self.problems = sides, name, seed, random.Random(name), []
    self.fields = {**dict.fromkeys(("Name", "Topic", "ResourceName", "GroupId", "Key", "TransactionalId", "V3AndBelowTransactionalId"), name),
                   "TimeoutMs": 60000, "timeoutMs": 60000, "ReplicaId": -1, "Acks": -1, "ForgottenTopicsData": [], "Assignments": [], "Configs": []}
    self.offered = {api["ApiKey"]: api for api in sides[1].ask("ApiVersions", 3, {})["ApiKeys"]}
    for side in sides:
      side.ids = {}

  def version(self, api, first=0, last=99):
    specification = self.sides[0].specification(f"{api}Request")
    offer = self.offered[specification["apiKey"]]
    return self.random.choice([version for version in range(max(first, offer["MinVersion"]), min(last, offer["MaxVersion"]) + 1)
                               if oracle.covers(specification["validVersions"], version)])

  def unlisted(self, case, answers):
    found = []
    for difference in oracle.differences(*answers):
      rows = [row for row in DIFFERENCES if re.match(row[1], case) and all(wanted in (ANY, got) for wanted, got in zip(row[2:], difference))]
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
    if api == "Fetch":  # the gateway reads ahead, and learns a little later that the partition has changed
      return self.settle(case, version, lambda side: side.ask(api, version, fields))
    answers = [side.ask(api, version, fields) for side in self.sides]
    if api in ADMIN and "OK" in find(answers[0], "ErrorCode"):
      self.await_broker()
    return self.compare(case, version, answers)

  def settle(self, case, version, read):
    """Read both sides until they agree. Once a run has failed, it waits no more."""
    with contextlib.suppress(Problem):
      return wait_for(lambda: not self.unlisted(case, answers := [*map(read, self.sides)]) and answers[0], 0 if self.problems else 30, case)
    return self.compare(case, version, [*map(read, self.sides)])

  def start(self, api, lane, case="", versions=(), **fields):
    """For a request that may wait for others. Returns a function that does the rest of `ask`."""
    version = self.version(api, *versions)
    waits = [side.send(api, version, {**self.fields, **fields}, lane) for side in self.sides]
    return lambda: self.compare(f"{api}: {case}", version, [wait() for wait in waits])

  def await_broker(self):
    """Kafka's controller answers before its broker has applied a change. The broker has done so once it shows the second change after it."""
    for _ in range(2):
      value, kafka = str(next(self.barriers)), self.sides[0]
      fields = {"ResourceType": 4, "Name": "log.flush.interval.ms", "Value": value + "000000", "ConfigurationKeys": None}
      kafka.ask("IncrementalAlterConfigs", 1, fields)
      wait_for(lambda fields=fields: fields["Value"] in find(kafka.ask("DescribeConfigs", 1, fields), "Value"), 120, "Kafka applies a change")

  def await_both(self, api, version, condition, **fields):
    for side in self.sides:
      wait_for(lambda side=side: condition(side.ask(api, version, {**self.fields, **fields})), 120, f"seed {self.seed}: the state that {api} shows")

  def create(self, partitions):
    """Returns the topic's id."""
    return find(self.ask("CreateTopics", versions=(7,), NumPartitions=partitions, ReplicationFactor=1), "TopicId")[0]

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
           "not gzip": patched(good, ATTRIBUTES_AT, ">h", 1), "future": draw(times_ms=[1 << 42] * 5), "too large": batch(bytes(300000)),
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
           ("Fetch", "new session", (7,), {"SessionEpoch": 0, "FetchOffset": end}),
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
  run.fields.update(NumPartitions=1, ReplicationFactor=1, ResourceType=2, ConfigurationKeys=["retention.ms"], TopicNames=[run.name])
  creations = {"plain": {"NumPartitions": 2}, "placed": placed(1), "retention": setting("retention.ms", "86400000"),
               "dry": {"validateOnly": 1, "versions": (0, 6)},  # later versions have an id, which Kafka invents
               "no partitions": {"NumPartitions": choose([0, -2])}, "replicas": {"ReplicationFactor": choose([0, 2, -2])},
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
           ("Metadata", "name", {"Name": choose(["a/b", "x" * 250])}), ("Metadata", "twice", {"Topics": [{}, {}]}),
           ("DescribeConfigs", "name", {"ResourceName": "a/b"}), ("DescribeCluster", "", {"EndpointType": choose([1, 2])})]
  for api, case, fields in run.shuffled(cases):
    if "Alter" in api and case != "set":  # with two faults, either error is right
      run.ask("CreateTopics")
    if api == "CreateTopics" and (case == "both" or choose([0, 0, 1])):
      run.ask("DeleteTopics")
    run.ask(api, case, **fields)
    run.ask("Metadata")
    run.ask("DescribeConfigs")


def groups(run):
  """The protocol of groups, and their offsets"""
  run.create(2)
  run.ask("Produce", TransactionalId=None, Records=batch(*[b""] * 10))
  run.ask("FindCoordinator", CoordinatorKeys=[run.name])
  run.ask("OffsetFetch", "before the first commit", PartitionIndexes=[0])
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
              ("LeaveGroup", "other group", {"GroupId": "missing", "MemberId": "stranger"}), ("DeleteGroups", "other group", {"GroupsNames": ["missing"]}),
              ("OffsetDelete", "other group", {"GroupId": "missing"}), ("DescribeGroups", "other group", {"Groups": ["missing"]})]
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


def case_of(sequence):
  def case(sides):
    unlisted = 0
    for seed in SEEDS:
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
  manual = "".join(jvm.read(f"{tap.SOURCE}/docs/kafka/{page}.md") for page in ("clients", "admin", "transactions"))
  tap.equal([row for row in DIFFERENCES if row not in SEEN], [], "the differences that did not occur")
  tap.equal([row[0] for row in DIFFERENCES if f"\n| {row[0]} |" not in manual], [], "the subjects that the manual lacks")


tap.run([*map(case_of, (records, topics, groups, transactions, bumping_transactions)), listed], lambda: oracle.running(spare_partitions=16))
