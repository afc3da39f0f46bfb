#!/usr/bin/python3
"""Topics and groups whose names Quorate cannot hold, and which therefore go by aliases."""

import contextlib
import hashlib
import re

import confluent_kafka
from confluent_kafka.admin import AdminClient, ConfigResource, NewPartitions, NewTopic
from kafka.protocol.admin import DeleteGroupsRequest, DeleteTopicsRequest, ListGroupsRequest
from kafka.protocol.commit import OffsetCommitRequest, OffsetFetchRequest
from kafka.protocol.group import JoinGroupRequest
from kafka.protocol.metadata import MetadataRequest

import gateways
import tap
from cluster import Daemons, wait_for, wait_for_data
from gateways import batch
from kafka_admin import INVALID_TOPIC, POLICY, SETTINGS, TIMED_OUT, UNKNOWN_TOPIC, ask, create, new_topic, results
from tap import check, equal
from transactional import Producer

NAMES, LOADING = "kafka.names", 14
STREAMS = "my-word-count-application-KSTREAM-AGGREGATE-STATE-STORE-0000000003-repartition"
GROUP, CONFIGURED = "Zoë's group / " + "g" * 300, "_configured"


def alias(name):
  """As docs/formats/gateways.md defines it."""
  prefix = re.sub(rb"[^\w.-]", b"_", name.encode()).decode()
  return (prefix if prefix[0].isalnum() else "kafka." + prefix)[:36] + ".k-" + hashlib.sha256(name.encode()).hexdigest()[:24]


TOPICS = [STREAMS, alias(STREAMS), "_control", ".dot", "x" * 249]


@contextlib.contextmanager
def running():
  with gateways.running(("plain", alias(CONFIGURED)), SETTINGS) as site, Daemons(site.nodes) as site.daemons:
    site.config = {"bootstrap.servers": site.bootstrap(), "log_level": 0}
    yield site


def topics(site, node=1):
  return {row[1] for row in ask(site, MetadataRequest[1](None), node).topics if not row[2]}


def groups(site):
  return {row[0] for node in site.processes for row in ask(site, ListGroupsRequest[0](), node).groups}


def commit(site, group):
  return ask(site, OffsetCommitRequest[2](group, -1, "", -1, [("plain", [(0, 0, "")])]), site.coordinator(group)).topics[0][1][0][1]


def without_a_daemon(site):
  """While a name cannot be stored, nothing is created under it. A log that has its alias works, but is not listed"""
  [(error, message)] = create(site, new_topic("_early"))
  check(error == TIMED_OUT and NAMES in message, f"{error}, {message}")
  joined = ask(site, JoinGroupRequest[2]("a b", 60000, 60000, "", "consumer", [("range", b"")]), site.coordinator("a b"))
  equal((commit(site, "a b"), joined.error_code), (LOADING, LOADING), "a group")
  with site.connect() as connection:
    equal(connection.produce(CONFIGURED, batch(b"first")), (0, 0), "a record")
  equal(topics(site), {"plain"}, "the topics")
  site.daemons.start()
  wait_for(lambda: ask(site, MetadataRequest[1]([CONFIGURED])) and topics(site) == {"plain", CONFIGURED}, 60, "the name is stored at its use")


def clients(site):
  """librdkafka creates, grows and describes such topics, and reads them by a pattern in such a group. No two names share a log"""
  admin = AdminClient(site.config)
  equal(results(admin.create_topics([NewTopic(name, 1, 3) for name in TOPICS])), [None] * len(TOPICS), "the creations")
  equal(results(admin.create_partitions([NewPartitions(STREAMS, 2)])), [None], "the growth")
  check("retention.ms" in results(admin.describe_configs([ConfigResource("topic", STREAMS)]))[0], "the settings")
  producer = confluent_kafka.Producer({**site.config, "transactional.id": "_writer 1"})
  producer.init_transactions(60)
  producer.begin_transaction()
  for name in TOPICS:
    producer.produce(name, name, partition=0)
  metadata = confluent_kafka.Consumer({**site.config, "group.id": "_claimed"}).consumer_group_metadata()
  producer.send_offsets_to_transaction([confluent_kafka.TopicPartition(CONFIGURED, 0, 1)], metadata, 60)
  producer.commit_transaction(60)
  for name in TOPICS:
    equal(site.nodes.quorate("read", alias(name)).stdout.split(), [name.encode()], "the records of the log")
  consumer = confluent_kafka.Consumer({**site.config, "group.id": GROUP, "auto.offset.reset": "earliest", "enable.auto.commit": False})
  with contextlib.closing(consumer):
    consumer.subscribe(["^.*-repartition$", "_control"])
    messages = [wait_for_data(lambda: [message] if (message := consumer.poll(1)) is not None else None, 60, "a record")[0] for _ in range(2)]
    equal({(message.topic(), message.value().decode()) for message in messages}, {(STREAMS, STREAMS), ("_control", "_control")}, "the records")
    consumer.commit(asynchronous=False)


def restart(site):
  """New gateways list the full names. Groups add no records to the log of names, and a flood of records displaces no name in use"""
  def start_again():
    site.stop()
    site.start()
    for node in site.processes:
      wait_for(lambda node=node: topics(site, node) == {"plain", CONFIGURED, *TOPICS}, 60, f"the topics at gateway {node}")

  start_again()
  wait_for(lambda: groups(site) == {GROUP, "_claimed"}, 60, "the groups")
  offsets = ask(site, OffsetFetchRequest[3](GROUP, None), site.coordinator(GROUP)).topics
  equal({topic: rows[0][1] for topic, rows in offsets}, {STREAMS: 1, "_control": 1}, "the group's offsets")
  with site.connect() as connection:
    equal(connection.produce(NAMES, batch(b"_opaque"))[0], INVALID_TOPIC, "a Kafka batch")
  site.nodes.quorate("append", NAMES, input=b"".join(b"%030000d\n" % number for number in range(300)) + b"\nplain\n" + b"y" * 40000 + b"\n")
  start_again()
  wait_for(lambda: groups(site) == {GROUP, "_claimed"}, 60, "the groups after the flood")
  wait_for(lambda: commit(site, "short lived") == 0 and "short lived" in groups(site), 60, "a new group")
  check(b"short lived" not in site.nodes.quorate("read", NAMES).stdout, "the log of names has the new group")


def new_partitions(site):
  """Every loop serves a partition as soon as another has added it, and still denies one that does not exist"""
  def fetch(partition):
    with site.connect(2) as connection:
      connection.send_fetch("growing", {partition: 0})
      return connection.receive_fetch()[partition][0]

  def search(partition):
    with site.connect(3) as connection:
      return connection.search("growing", -1, partition)[0]

  admin, old, new = AdminClient(site.config), Producer(site, "old"), Producer(site, "new", bumping=True)
  equal((old.init(), new.init(), create(site, new_topic("growing"))[0][0]), (0, 0, 0), "the preparations")
  uses = {"Fetch": fetch, "ListOffsets": search, "AddPartitionsToTxn": lambda partition: old.add("growing", partition).pop(),
          "Produce": lambda partition: new.send("growing", b"x", partition)}
  for partition, (name, use) in enumerate(uses.items(), 1):
    equal(results(admin.create_partitions([NewPartitions("growing", partition + 1)])), [None], "the growth")
    equal({use(partition) for _ in range(site.loops)} - {gateways.NOT_LEADER, 0}, set(), f"the errors of {name}")
    equal(use(partition + 1), UNKNOWN_TOPIC, f"{name} beyond the last partition")


def deletion(site):
  """Such topics and groups can be deleted. After the log of names was deleted, the daemons still know the names"""
  equal(ask(site, DeleteGroupsRequest[1]([GROUP]), site.coordinator(GROUP)).results, [(GROUP, 0)], "the group")
  deleted = ask(site, DeleteTopicsRequest[3]([STREAMS, "_absent", NAMES], 30000))
  equal(deleted.topic_error_codes, [(STREAMS, 0), ("_absent", UNKNOWN_TOPIC), (NAMES, POLICY)], "the topics")
  site.nodes.quorate("log", "delete", NAMES, "--yes")
  site.stop()
  site.start()
  wait_for(lambda: topics(site) == {"plain", CONFIGURED, *TOPICS[1:]}, 60, "the names are back")


tap.run([without_a_daemon, clients, restart, deletion, new_partitions], running)
