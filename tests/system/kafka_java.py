#!/usr/bin/python3
"""Kafka's Java client and its own tools against the gateways, unchanged. java/Cases.java holds the Java side."""

import contextlib
import json

import gateways
import jvm
import tap
from cluster import Daemons
from tap import equal

LOGS = ("orders:partitions=3",)
SETTINGS = {"control": {"nodes": "1,2,3", "spare": "16"}}


@contextlib.contextmanager
def running():
  jars = jvm.class_path()
  with gateways.running(LOGS, SETTINGS) as site, Daemons(site.nodes) as daemons, jvm.running(jars, site.bootstrap(), site.nodes.directory) as site.java:
    daemons.start()
    yield site


def read_json(site, log):
  return [json.loads(line) for line in site.nodes.quorate("read", log, "--output", "json").stdout.splitlines()]


def produce_and_consume(site):
  """The Java producer's records reach a Java consumer in a group, and `quorate read`, at the acknowledged offsets"""
  sent = sorted(line for codec in ("none", "gzip", "snappy", "lz4", "zstd") for line in site.java.run("produce", "orders", 100, codec).splitlines())
  equal(sorted(site.java.run("consume", "orders", "billing", 500).splitlines()), sent, "what the consumer reads")
  equal(sorted(f"{record['partition']} {record['offset']} {record['data']}" for record in read_json(site, "orders")), sent, "what quorate reads")


def same_lag(site):
  """kafka-consumer-groups and `quorate consumer-group` show the same offsets and lag"""
  site.java.run("produce", "orders", 30, "none")
  rows = [line.split() for line in site.java.tool("consumer-groups", "--describe", "--group", "billing").splitlines() if line.startswith("billing")]
  ours = json.loads(site.nodes.quorate("consumer-group", "describe", "orders", "billing", "--output", "json").stdout)
  equal(sorted([int(word) for word in row[2:6]] for row in rows),
        [[one["partition"], one["offset"], one["end"], one["lag_records"]] for one in ours["partitions"]], "Kafka's rows")
  equal(ours["lag_records"], 30, "the lag")


tap.run([produce_and_consume, same_lag], running)
