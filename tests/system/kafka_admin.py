#!/usr/bin/python3
"""Administration through the Kafka gateway, with librdkafka, python3-kafka and single requests."""

import contextlib
import json
import signal
import subprocess
import time
import urllib.request

import confluent_kafka
from confluent_kafka.admin import AdminClient, ConfigResource, NewPartitions, NewTopic
from kafka.protocol.admin import AlterConfigsRequest, CreatePartitionsRequest, CreateTopicsRequest, DeleteGroupsRequest, DeleteTopicsRequest
from kafka.protocol.admin import DescribeConfigsRequest
from kafka.protocol.api import Request, Response
from kafka.protocol.commit import OffsetCommitRequest, OffsetFetchRequest
from kafka.protocol.metadata import MetadataRequest
from kafka.protocol.types import Array, Int16, Int32, Int64, Schema, String

import gateways
import tap
from cluster import Daemons, wait_for
from gateways import batch
from tap import check, equal

LOGS = ("events:partitions=2", "other")
SETTINGS = {"control": {"nodes": "1,2,3", "spare": "16"}, "dataplane": {"election_timeout_ms": "400", "heartbeat_ms": "100"}}
OUT_OF_RANGE, UNKNOWN_TOPIC, LEADER_NOT_AVAILABLE, TIMED_OUT, NOT_COORDINATOR, INVALID_TOPIC = 1, 3, 5, 7, 16, 17
EXISTS, INVALID_PARTITIONS, INVALID_REPLICAS, INVALID_ASSIGNMENT, INVALID_CONFIG = range(36, 41)
INVALID_GROUP, INVALID_REQUEST, POLICY, NON_EMPTY_GROUP, GROUP_NOT_FOUND, SUBSCRIBED = 24, 42, 44, 68, 69, 86
TOPIC, BROKER = 2, 4
TEXT = String("utf-8")


def request_type(key, request, response):
  """Version 0 of a request that python3-kafka lacks. Its fields are named by their positions."""
  def of(base, fields, **more):
    return type(f"Key{key}", (base,), {"API_KEY": key, "API_VERSION": 0, "SCHEMA": Schema(*((f"f{n}", field) for n, field in enumerate(fields))), **more})
  return of(Request, request, RESPONSE_TYPE=of(Response, response))


def by_partition(*fields):
  return Array(("topic", TEXT), ("partitions", Array(("index", Int32), *((f"f{n}", field) for n, field in enumerate(fields))) if fields else Array(Int32)))


DeleteRecordsRequest = request_type(21, [by_partition(Int64), Int32], [Int32, by_partition(Int64, Int16)])
OffsetDeleteRequest = request_type(47, [TEXT, by_partition()], [Int16, Int32, by_partition(Int16)])


def ask(site, request, node=1):
  with site.connect(node) as connection:
    return connection.ask(request)


def new_topic(name, partitions=1, replicas=-1, assignments=(), **settings):
  return name, partitions, replicas, list(assignments), [(key.replace("_", "."), value) for key, value in settings.items()]


def create(site, *topics, validate_only=False):
  """The error and the message of each."""
  return [row[1:] for row in ask(site, CreateTopicsRequest[3](list(topics), 30000, validate_only)).topic_errors]


def replicas_of(site, topic, node=1, creates=False):
  """Of each partition; None: there is no such topic."""

  def known():
    row = ask(site, MetadataRequest[4]([topic], creates), node).topics[0]
    return row[0] != LEADER_NOT_AVAILABLE and row

  error, _, _, partitions = wait_for(known, 60, f"an answer about {topic}")
  return None if error == UNKNOWN_TOPIC else [row[3] for row in partitions]


def log_of(site, name):
  with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{site.daemons.address(1)}/v1/logs?fresh=1", timeout=60) as answer:
    return {log["log"]: log for log in json.load(answer)["logs"]}.get(name)


def results(futures):
  """The error of each of librdkafka's futures, or its result."""
  return [future.exception(60).args[0].code() if future.exception(60) else future.result() for future in futures.values()]


@contextlib.contextmanager
def running():
  with gateways.running(LOGS, SETTINGS) as site, Daemons(site.nodes) as site.daemons:
    site.admin = AdminClient({"bootstrap.servers": site.bootstrap(), "log_level": 0})
    yield site


def without_a_daemon(site):
  """Without a control daemon, a change fails with a message that says so"""
  [(error, message), (existing, _)] = create(site, new_topic("early"), new_topic("events"))
  check(error == TIMED_OUT and "start quorate-controld" in message and existing == EXISTS, f"{error}, {message}, {existing}")
  error, message = ask(site, DescribeConfigsRequest[1]([(TOPIC, "events", None)], False)).resources[0][:2]
  check(error == TIMED_OUT and "start quorate-controld" in message, f"{error}, {message}")
  equal(ask(site, DeleteRecordsRequest([("events", [(0, 0)])], 30000)).f1, [("events", [(0, -1, TIMED_OUT)])], "DeleteRecords, which has no message")
  check("start quorate-controld" in site.output(1), site.output(1))
  site.daemons.start()


def life_of_a_topic(site):
  """A topic takes records and offsets at every gateway as soon as it is created or has grown, and is gone as soon as it is deleted"""
  for _ in range(2):
    equal(results(site.admin.create_topics([NewTopic("orders", 2, 3)])), [None], "the creation")
    for node in site.nodes.nodes:
      with site.connect(node) as connection:
        equal(connection.produce("orders", batch(b"first"), partition=1), (0, node - 1), f"a record at gateway {node}")
    equal(results(site.admin.create_partitions([NewPartitions("orders", 3)])), [None], "the growth")
    commit = OffsetCommitRequest[2]("early", -1, "", -1, [("orders", [(2, 0, "")])])
    equal(ask(site, commit, site.coordinator("early")).topics, [("orders", [(2, 0)])], "an offset in the new partition")
    for node in site.nodes.nodes:
      with site.connect(node) as connection:
        equal(connection.produce("orders", batch(b"first"), partition=2), (0, node - 1), f"a record at gateway {node}")
    with site.connect() as connection:  # another connection may reach a loop that learns of the deletion a moment later
      equal(connection.ask(DeleteTopicsRequest[3](["orders", "events", "_control", "a/b?c"], 30000)).topic_error_codes,
            [("orders", 0), ("events", POLICY), ("_control", UNKNOWN_TOPIC), ("a/b?c", UNKNOWN_TOPIC)], "the deletions")
      equal((connection.ask(MetadataRequest[4](["orders"], False)).topics[0][3], log_of(site, "orders")), ([], None), "the deleted topic")
    # Consecutive connections reach each loop of a gateway. A probe may take one turn, hence the factor.
    site.nodes.wait_everywhere(lambda node: all(replicas_of(site, "orders", node) is None for _ in range(2 * site.loops)), "every loop knows of the deletion")


def placement(site):
  """Defaults and assignments place the replicas, and validate_only changes nothing"""
  equal(create(site, new_topic("plain", -1), new_topic("placed", -1, -1, [(1, [3, 2]), (0, [2, 3])])), [(0, None)] * 2, "the creations")
  equal(create(site, new_topic("trial"), validate_only=True), [(0, None)], "the trial")
  for wanted, validate_only in (((3, [[1, 2]]), False), ((9, None), True)):
    equal(ask(site, CreatePartitionsRequest[1]([("placed", wanted)], 30000, validate_only)).topic_errors, [("placed", 0, None)], "the growth")
  equal([replicas_of(site, name) for name in ("plain", "placed", "trial")], [[[1, 2, 3]], [[2, 3], [2, 3], [1, 2]], None], "the replicas")


def many_topics(site):
  """The topics of one request are spread evenly and usable at once, and one that is too large fails alone"""
  names = [f"many-{number}" for number in range(60)]
  errors = [row[0] for row in create(site, new_topic("huge", 1025), *(new_topic(name, replicas=1) for name in names))]
  check(errors[0] != 0 and not any(errors[1:]), f"the errors {errors}")
  hosts = [replicas_of(site, name)[0][0] for name in names]
  check(all(hosts.count(node) >= 18 for node in site.nodes.nodes), f"the hosts {hosts}")
  with site.connect() as connection:
    equal({connection.produce(name, batch(b"first")) for name in names}, {(0, 0)}, "the first records")
  equal({row[1] for row in ask(site, DeleteTopicsRequest[3](names, 30000)).topic_error_codes}, {0}, "the deletions")


def wrong_topics(site):
  """Wrong topics get Kafka's errors"""
  cases = [(new_topic("plain"), EXISTS), (new_topic("a", 0), INVALID_PARTITIONS), (new_topic("b", 1 << 30), INVALID_PARTITIONS),
           (new_topic("c", 1, 0), INVALID_REPLICAS), (new_topic("d", 1, 4), INVALID_REPLICAS), (new_topic("e", 1, 300), INVALID_REPLICAS),
           (new_topic("f", 1, 1, [(0, [1])]), INVALID_REQUEST), (new_topic("twice"), INVALID_REQUEST), (new_topic("twice"), INVALID_REQUEST)]
  cases += [(new_topic(name), INVALID_TOPIC) for name in ("", "..", "a/b", 'a"b', "a\0b", "x" * 250, "é" * 999)]
  cases += [(new_topic(f"g{number}", -1, -1, rows), INVALID_ASSIGNMENT) for number, rows in
            enumerate(([(0, [9])], [(0, [1, 1])], [(0, [])], [(1, [1])], [(0, [1]), (0, [1])], [(0, [1]), (1, [2])]))]
  for (topic, wanted), (error, message) in zip(cases, create(site, *(topic for topic, _ in cases)), strict=True):
    check(error == wanted and message, f"{topic}: {error}, {message}")
  for name, wanted, error in (("plain", (1, None), INVALID_PARTITIONS), ("plain", (2000, None), INVALID_PARTITIONS), ("absent", (2, None), UNKNOWN_TOPIC),
                              ("plain", (2, [[1]]), INVALID_ASSIGNMENT), ("plain", (3, [[1, 2, 3]]), INVALID_ASSIGNMENT), ("events", (3, None), POLICY)):
    equal(ask(site, CreatePartitionsRequest[1]([(name, wanted)], 30000, False)).topic_errors[0][1], error, f"growing {name} to {wanted}")
  errors = [error for error, _ in create(site, *(new_topic(f"many{number}", unknown="1") for number in range(1025)))]
  equal(errors, [INVALID_CONFIG] * 1024 + [POLICY], "too many topics")


def without_memory(site):
  """A lack of memory is not blamed on the replication factor, and an existing topic is still reported as such"""
  with tap.available_memory(site.nodes.directory, 50):
    wait_for(lambda: create(site, new_topic("large", 1000), validate_only=True)[0][0], 60, "the daemon sees the shortage")
    [(error, message), (existing, _)] = create(site, new_topic("large", 1000), new_topic("plain", 1000))
  wait_for(lambda: not create(site, new_topic("large", 200), validate_only=True)[0][0], 60, "the daemon sees the memory again")
  check(error == POLICY and "memory" in message and existing == EXISTS, f"{error}, {message}, {existing}")


def refused_settings(site):
  """A setting that Quorate cannot honour is refused by name, and creates nothing"""
  for name, value in (("cleanup.policy", "comp"), ("cleanup.policy", "compact,remove"), ("cleanup.policy", ","), ("delete.retention.ms", "-1"),
                      ("cleanup.policy", "delete\0"), ("cleanup.policy", None),
                      ("message.timestamp.type", "Now"), ("max.message.bytes", "2147483648"), ("compression.type", "ZSTD"), ("compression.gzip.level", "0"),
                      ("min.cleanable.dirty.ratio", "nan"), ("leader.replication.throttled.replicas", "*,0:1"), ("preallocate", "1"),
                      ("segment.ms", "0"), ("min.insync.replicas", "3"),
                      ("min.insync.replicas", "0"), ("remote.storage.enable", "yes"), ("retention.ms", "soon"), ("retention.ms", "-2"),
                      ("retention.ms", "9" * 40), ("retention.bytes", "many"), ("quorate.engine", '"}'), ("retention.days", "1")):
    [(error, message)] = create(site, ("refused", 1, 3, [], [(name, value)]))
    check(error == INVALID_CONFIG and name.removeprefix("quorate.") in message.replace("_", "."), f"{name}={value}: {error}, {message}")
  equal(log_of(site, "refused"), None, "the log")


def settings(site):
  """Settings reach the log, and describing shows what the log does"""
  def described():
    [entries] = results(site.admin.describe_configs([ConfigResource("topic", "tuned")]))
    return {name: entry.value for name, entry in entries.items()}, {name for name, entry in entries.items() if not entry.is_default}

  def stored():
    return [log_of(site, "tuned")[name] for name in ("retention_age_ms", "retention_bytes", "engine")]

  equal(create(site, new_topic("tuned", retention_ms="86400000", quorate_engine="paxos", min_insync_replicas="2", segment_bytes="52428800",
                               cleanup_policy="delete", retention_bytes=str(2**63 - 1))), [(0, None)], "the creation")
  values, changed = described()
  equal((stored(), changed), ([86400000, 0, "paxos"], {"retention.ms", "quorate.engine", "min.insync.replicas", "segment.bytes", "cleanup.policy",
                                                       "retention.bytes"}), "the settings")
  equal([values[name] for name in ("retention.ms", "retention.bytes", "min.insync.replicas", "max.message.bytes")],
        ["86400000", str(2**63 - 1), "2", "262144"], "values")
  equal(results(site.admin.alter_configs([ConfigResource("topic", "tuned", values)])), [None], "writing back what was described")
  equal(results(site.admin.alter_configs([ConfigResource("topic", "tuned", {"retention.ms": "1"})], validate_only=True)), [None], "a trial")
  equal(described()[0], values, "the values after both")
  equal(results(site.admin.alter_configs([ConfigResource("topic", "tuned", {"retention.bytes": str(1 << 30)})])), [None], "replacing the settings")
  equal(stored(), [0, 1 << 30, "paxos"], "the replaced settings")
  lags = {"min.compaction.lag.ms": "5", "max.compaction.lag.ms": "6", "delete.retention.ms": "7"}
  for policy, word in (("compact", "on"), ("delete, compact", "with-retention")):
    equal(results(site.admin.alter_configs([ConfigResource("topic", "tuned", {"cleanup.policy": policy, **lags})])), [None], policy)
    equal([log_of(site, "tuned")[name] for name in ("compaction", "compact_after_ms", "compact_every_ms", "tombstone_age_ms")], [word, 5, 6, 7], policy)
  check({"cleanup.policy": "delete, compact", **lags}.items() <= described()[0].items(), f"the description {described()}")
  wrong = [(TOPIC, "tuned", [("retention.ms", "5"), ("cleanup.policy", "never")]), (TOPIC, "absent", []), (BROKER, "1", [("num.partitions", "3")])]
  equal([row[0] for row in ask(site, AlterConfigsRequest[1](wrong, False)).resources], [INVALID_CONFIG, UNKNOWN_TOPIC, INVALID_REQUEST], "wrong changes")
  equal(stored()[0], 0, "the age after a refused change")
  wanted = [(BROKER, "1", ["broker.id"]), (BROKER, "", None), (BROKER, "2", None), (TOPIC, "_control", None), (TOPIC, "events", ["retention.ms", "absent"])]
  equal([(row[0], [entry[:2] for entry in row[4]]) for row in ask(site, DescribeConfigsRequest[2](wanted, True)).resources],
        [(0, [("broker.id", "1")]), (0, []), (INVALID_REQUEST, []), (UNKNOWN_TOPIC, []), (0, [("retention.ms", "-1")])], "the descriptions")


def deleting_records(site):
  """DeleteRecords trims a partition, also inside a batch and up to its end"""
  with site.connect() as connection:
    def trim(partition, offset):
      return connection.ask(DeleteRecordsRequest([("plain", [(partition, offset)])], 30000)).f1[0][1][0][1:]

    connection.produce("plain", batch(b"a", b"b", b"c", b"d"))
    equal([trim(0, 2), trim(0, 1), trim(0, 5), trim(0, -2), trim(1, 0)], [(2, 0), (2, 0)] + [(-1, OUT_OF_RANGE)] * 2 + [(-1, UNKNOWN_TOPIC)], "the trims")
    equal((connection.search("plain", -2)[2], gateways.records_of(connection.fetch("plain", 2)[2])[-1]), (2, (3, b"d")), "the start, and the last record")
    equal(connection.fetch("plain", 1)[0], OUT_OF_RANGE, "fetching a deleted record")
    equal(trim(0, -1), (4, 0), "a trim to the end")


def guarantees(site):
  """A client lowers a retention unasked, but cannot harm the gateways' logs, an election or a state machine's outputs"""
  equal(create(site, new_topic("elected")), [(0, None)], "the creation")
  site.nodes.quorate("append", "elected", input=b"old\n")
  equal(ask(site, AlterConfigsRequest[0]([(TOPIC, "elected", [("retention.ms", "1")])], False)).resources[0][0], 0, "a lower retention")
  with site.nodes.popen("elect", "elected", "--", "sh", "-c", "echo; exec sleep 600", stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as candidate:
    try:
      candidate.stdout.readline()
      equal(ask(site, CreatePartitionsRequest[0]([("elected", (2, None))], 30000, False)).topic_errors[0][1], POLICY, "more partitions")
    finally:
      candidate.terminate()
  commit = OffsetCommitRequest[2]("quorate.outputs", -1, "", -1, [("elected", [(0, 1, "")])])
  equal(ask(site, commit, site.coordinator("quorate.outputs")).topics, [("elected", [(0, INVALID_GROUP)])], "a commit for a machine's outputs")
  wait_for(lambda: replicas_of(site, "kafka.groups"), 60, "the log of the groups")
  equal(ask(site, DeleteRecordsRequest([("kafka.groups", [(0, -1)])], 30000)).f1[0][1][0][2], POLICY, "a trim of that log")
  equal(ask(site, DeleteTopicsRequest[3](["kafka.groups"], 30000)).topic_error_codes, [("kafka.groups", POLICY)], "its deletion")


def deleting_groups(site):
  """Offsets and groups are deleted, but not under a member of either protocol"""
  node = site.coordinator("billing")
  places = [("events", [0, 1]), ("other", [0])]

  def offsets():
    return [row[1] for _, rows in ask(site, OffsetFetchRequest[3]("billing", places), node).topics for row in rows]

  def members():
    return json.loads(site.nodes.quorate("consumer-group", "describe", "other", "billing", "-o", "json").stdout)["members"]

  def delete_group(at=node):
    return ask(site, DeleteGroupsRequest[1](["billing"]), at).results[0][1]

  def delete_offsets(*wanted):
    return [error for _, rows in ask(site, OffsetDeleteRequest("billing", list(wanted)), node).f2 for _, error in rows]

  ask(site, OffsetCommitRequest[3]("billing", -1, "", -1, [(name, [(index, 0, "") for index in indexes]) for name, indexes in places]), node)
  consumer = confluent_kafka.Consumer({"bootstrap.servers": site.bootstrap(), "group.id": "billing", "enable.auto.commit": False})
  consumer.subscribe(["other"])
  wait_for(lambda: consumer.poll(0.05) or consumer.assignment(), 60, "the consumer has joined")
  equal((delete_group(), delete_group(node % 3 + 1)), (NON_EMPTY_GROUP, NOT_COORDINATOR), "deleting a group with a Kafka member")
  equal(delete_offsets(("other", [0]), ("events", [1, 2]), ("absent", [0])), [SUBSCRIBED, 0, UNKNOWN_TOPIC, UNKNOWN_TOPIC], "deleting offsets")
  consumer.close()
  wait_for(lambda: not members(), 60, "the node has forgotten Kafka's member")
  with site.nodes.popen("read", "other", "--consumer-group", "billing", "--follow", stdout=subprocess.DEVNULL) as member:
    try:
      wait_for(members, 60, "a member")
      equal((delete_group(), delete_offsets(("other", [0])), offsets()), (NON_EMPTY_GROUP, [SUBSCRIBED], [0, -1, 0]), "with a member of Quorate's")
    finally:
      member.terminate()
  equal((delete_group(), offsets(), delete_group()), (0, [-1] * 3, GROUP_NOT_FOUND), "deleting an empty group twice")


def automatic_creation(site):
  """Only a gateway with --auto-create creates a missing topic, and only for a client that allows it"""
  equal(replicas_of(site, "auto", 1, creates=True), None, "without the option")
  site.kill(1)
  site.command = lambda *arguments: gateways.Gateways.command(site, *arguments, "--auto-create")
  site.start(1)
  equal([replicas_of(site, "auto", 1), replicas_of(site, "_auto", 1)], [None, None], "without consent")
  wait_for(lambda: ask(site, MetadataRequest[1](["_auto"])).topics[0][3], 60, "a topic that needs an alias")
  with site.connect() as first, site.connect() as second:
    for connection in (first, second):
      connection.send(MetadataRequest[1](["auto", "auto"]))
    equal([[(row[0], len(row[3])) for row in connection.receive().topics] for connection in (first, second)], [[(0, 1)]] * 2, "two clients at once")
    equal(first.produce("auto", batch(b"first")), (0, 0), "a record")
  site.daemons.processes[1].send_signal(signal.SIGSTOP)
  try:
    with site.connect() as departing:
      departing.send(MetadataRequest[1](["left"]))
      time.sleep(1)  # the gateway asks the daemon meanwhile
    time.sleep(2)  # and gives up within a second
  finally:
    site.daemons.processes[1].send_signal(signal.SIGCONT)
  check("/v1/logs has failed" not in site.output(1), f"the gateway blames others for a client that has left: {site.output(1)}")


def with_a_dead_node(site):
  """While a node is dead, a topic of three replicas can be created, and deleting its topic does not hold up another deletion"""
  equal([row[0] for row in create(site, new_topic("stuck", -1, assignments=[(0, [3])]), new_topic("free", -1, assignments=[(0, [1])]))], [0, 0], "the errors")
  site.nodes.kill(3)
  with site.connect() as connection:
    wait_for(lambda: connection.search("stuck", -1)[0] == LEADER_NOT_AVAILABLE, 60, "an offline partition")
  wait_for(lambda: ask(site, DeleteTopicsRequest[1](["stuck", "free"], 2000)).topic_error_codes[1][1] in (0, UNKNOWN_TOPIC), 60, "the other deletion")
  equal(create(site, new_topic("three", replicas=3))[0][0], 0, "three replicas")
  wait_for(lambda: create(site, new_topic("four", replicas=4))[0][0] == INVALID_REPLICAS, 60, "a final refusal of four replicas")


if __name__ == "__main__":
  tap.keep_mounts_private()
  tap.run([without_a_daemon, life_of_a_topic, placement, many_topics, wrong_topics, without_memory, refused_settings, settings, deleting_records,
           guarantees, deleting_groups, automatic_creation, with_a_dead_node], running)
