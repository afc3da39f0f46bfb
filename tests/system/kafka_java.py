#!/usr/bin/python3
"""Kafka's Java client and its own tools against the gateways, unchanged. java/Cases.java holds the Java side."""

import contextlib
import json
import os

import gateways
import jvm
import tap
from cluster import Daemons
from tap import check, equal

LOGS = ("orders:partitions=3",)
SETTINGS = {"control": {"nodes": "1,2,3"}}


@contextlib.contextmanager
def running():
  jars = jvm.class_path("latest")
  with gateways.running(LOGS, SETTINGS) as site, Daemons(site.nodes) as daemons, jvm.running(jars, site.bootstrap(), site.nodes.directory) as site.java:
    daemons.start()
    yield site


def read_json(site, log):
  return [json.loads(line) for line in site.nodes.quorate("read", log, "--output", "json").stdout.splitlines()]


def describe_group(site, log, group):
  return json.loads(site.nodes.quorate("consumer-group", "describe", log, group, "--output", "json").stdout)


def produce_and_consume(site):
  """The Java producer's records reach a Java consumer in a group, and `quorate read`, at the acknowledged offsets"""
  sent = sorted(line for codec in ("none", "gzip", "snappy", "lz4", "zstd") for line in site.java.run("produce", "orders", 100, codec).splitlines())
  equal(sorted(site.java.run("consume", "orders", "billing", 500).splitlines()), sent, "what the consumer reads")
  equal(sorted(f"{record['partition']} {record['offset']} {record['data']}" for record in read_json(site, "orders")), sent, "what quorate reads")


def same_lag(site):
  """kafka-consumer-groups and `quorate consumer-group` show the same offsets and lag"""
  site.java.run("produce", "orders", 30, "none")
  rows = [line.split() for line in site.java.tool("consumer-groups", "--describe", "--group", "billing").splitlines() if line.startswith("billing")]
  ours = describe_group(site, "orders", "billing")
  equal(sorted([int(word) for word in row[2:6]] for row in rows),
        [[one["partition"], one["offset"], one["end"], one["lag_records"]] for one in ours["partitions"]], "Kafka's rows")
  equal(ours["lag_records"], 30, "the lag")


def has(output, *parts):
  words = " ".join(output.split())
  check(all(part in words for part in parts), f"{parts} in {output}")


def topics_and_configs(site):
  """kafka-topics and kafka-configs create, describe, alter and delete a topic"""
  def topics(*arguments, **options):
    return site.java.tool("topics", "--topic", "audit", *arguments, **options)

  def configs(*arguments, **options):
    return site.java.tool("configs", "--topic", "audit", *arguments, **options)

  has(topics("--create", "--config", "min.insync.replicas=9", status=1), "min.insync.replicas=9")
  topics("--create", "--partitions", 2, "--replication-factor", 2, "--config", "retention.ms=3600000")
  topics("--create", "--if-not-exists")
  topics("--alter", "--partitions", 3)
  has(topics("--describe"), "PartitionCount: 3 ReplicationFactor: 2 Configs: retention.ms=3600000")
  configs("--alter", "--add-config", "quorate.engine=paxos,retention.bytes=1073741824", "--delete-config", "retention.ms")
  equal(sorted(line.split()[0] for line in configs("--describe").splitlines()[1:]), ["quorate.engine=paxos", "retention.bytes=1073741824"], "the settings")
  has(configs("--alter", "--add-config", "message.timestamp.type=Never", status=1), "message.timestamp.type=Never")
  has(site.java.tool("configs", "--broker", 2, "--describe", "--all"), "broker.id=2", "auto.create.topics.enable=false")
  sizes = json.loads(site.java.tool("log-dirs", "--describe").splitlines()[-1])["brokers"]
  hosted = [one["partition"].partition("-")[0] for broker in sizes for one in broker["logDirs"][0]["partitions"]]
  equal((hosted.count("audit"), hosted.count("orders")), (6, 9), "the replicas that kafka-log-dirs lists")
  topics("--delete")
  equal(site.java.tool("topics", "--list", "--exclude-internal").split(), ["orders"], "the topics")


def admin_client(site):
  """The AdminClient learns a new topic's id and settings, and deletes it by that id"""
  equal(site.java.run("createAndDelete", "_brief").split(), ["1", "3", "60000", "_brief", "false", "UnknownTopicIdException"], "what it printed")


def streams(site):
  """Kafka Streams creates a topic of over 63 bytes for repartitioning, and copies records through it with exactly_once_v2"""
  app = "an-application-whose-topics-have-long-names"
  site.java.tool("topics", "--create", "--topic", "shuffled")
  originals = sorted(record["data"] for record in read_json(site, "orders"))
  equal(sorted(site.java.run("repartition", app, "orders", "shuffled", len(originals)).split()), originals, "the copies")
  equal(describe_group(site, "orders", app)["lag_records"], 0, "the lag")
  has(site.java.tool("topics", "--describe", "--topic", f"{app}-shuffled-repartition"), "PartitionCount: 3 ReplicationFactor: 3")


def groups_and_records(site):
  """kafka-consumer-groups resets and deletes offsets and groups, and kafka-delete-records trims a partition"""
  def groups(*arguments):
    return site.java.tool("consumer-groups", *arguments)

  def offsets():
    return {one["partition"]: one["offset"] for one in describe_group(site, "orders", "billing")["partitions"] if one["offset"] is not None}

  wanted = os.path.join(site.nodes.directory, "trim.json")
  with open(wanted, "w", encoding="utf-8") as text:
    json.dump({"version": 1, "partitions": [{"topic": "orders", "partition": 0, "offset": 7}]}, text)
  has(site.java.tool("delete-records", "--offset-json-file", wanted), "orders-0 low_watermark: 7")
  groups("--group", "billing", "--topic", "orders", "--reset-offsets", "--to-earliest", "--execute")
  groups("--group", "billing", "--topic", "orders:1", "--delete-offsets")
  equal(offsets(), {0: 7, 2: 0}, "the offsets")
  has(groups("--group", "billing", "--delete"), "was successful")
  check("billing" not in groups("--list").split(), "the group is still listed")


def transactions(site):
  """The Java producer's transactions follow KIP-890, and kafka-transactions lists, describes and ends an open one"""
  site.java.tool("topics", "--create", "--topic", "copies", "--partitions", "2")
  originals = sorted(record["data"] for record in read_json(site, "orders"))
  epochs = [int(line) for line in site.java.run("copy", "orders", "copies", len(originals)).split()]
  check(epochs == sorted(set(epochs)), f"the epochs {epochs} do not rise with each transaction")
  equal(describe_group(site, "orders", "copier")["lag_records"], 0, "the lag")
  site.java.run("begin", "open one", "copies")
  has(site.java.tool("transactions", "list"), "open one")
  has(site.java.tool("transactions", "describe", "--transactional-id", "open one"), "Ongoing", "copies-1")
  site.java.tool("transactions", "forceTerminateTransaction", "--transactionalId", "open one")
  has(site.java.run("commit", status=1), "ProducerFenced")
  equal(sorted(record["data"] for record in read_json(site, "copies")), originals, "what quorate reads")
  equal(sorted(line.split()[2] for line in site.java.run("consume", "copies", "auditor", len(originals)).splitlines()), originals, "what a consumer reads")


def inspection(site):
  """kafka-transactions describes, finds and aborts a transaction by its partition, and Java reads pages of topics and the bounds of tiers"""
  def transactions_tool(command, *arguments, **options):
    return site.java.tool("transactions", command, "--topic", "inspected", "--partition", 1, *arguments, **options)

  site.java.tool("topics", "--create", "--topic", "inspected", "--partitions", "3")
  site.java.run("begin", "stuck", "inspected")
  producer, *_, first = transactions_tool("describe-producers").splitlines()[1].split()
  equal(first, "0", "the transaction's first offset")
  has(site.java.tool("transactions", "list", "--transactional-id-pattern", "st.*"), "stuck", producer)
  check("stuck" not in site.java.tool("transactions", "list", "--transactional-id-pattern", "st"), "a part of the id matches")
  equal(transactions_tool("find-hanging", "--max-transaction-timeout", 0).splitlines()[1:], [], "the hanging transactions")
  transactions_tool("abort", "--start-offset", 0)
  has(site.java.run("commit", status=1), "ProducerFenced")
  unlisted = "x" * 200
  site.java.run("begin", unlisted, "inspected")
  equal(transactions_tool("find-hanging", "--max-transaction-timeout", 0).splitlines()[1].split()[5], "1", "the offset of a transaction that no list shows")
  site.java.run("commit")
  equal([record["offset"] for record in read_json(site, "inspected")], [1], "the committed records")
  described = site.java.tool("topics", "--describe", "--topic", "inspected|orders", "--partition-size-limit-per-response", 2)
  equal(described.count("Partition: "), 6, "the partitions of all pages")
  has(site.java.tool("get-offsets", "--topic", "inspected", "--time", "earliest-local"), "inspected:1:0")


def consumer_protocol(site):
  """A Java consumer with group.protocol=consumer joins a running classic group by a pattern, commits, and leaves the group classic again"""
  equal(site.java.run("migrate", "orders", "migrating").splitlines(), ["Classic [false]", "Consumer [false, true]", "in a transaction", "Classic [false]"],
        "the stages")


def overload(site):
  """Fifty keyed producers on 300 partitions overload a small machine, and every record is still stored once"""
  site.java.tool("topics", "--create", "--topic", "keyed", "--partitions", 300)
  site.java.run("flood", "keyed", 50, 0, 60000, 100, True)
  equal(len(read_json(site, "keyed")), 60000, "stored records")


tap.run([produce_and_consume, same_lag, topics_and_configs, admin_client, streams, groups_and_records, transactions, inspection, consumer_protocol,
         overload], running)
