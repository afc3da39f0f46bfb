#!/usr/bin/python3
"""A pipeline of librdkafka copies records exactly once, while gateways, nodes and the pipeline itself are killed.

Transactions and the group's generation survive each of these kills, so any error that ends the pipeline fails the test.
"""

import json
import multiprocessing
import os

import confluent_kafka

import gateways
import rdkafka
import tap
from children import Worker
from cluster import wait_for, wait_for_data
from tap import check

LOGS = ("input:partitions=3", "output:partitions=3", "kafka.groups:partitions=3", "kafka.transactions:partitions=4")
ROUNDS = int(os.environ.get("QUORATE_FAULT_ROUNDS", "1"))
QUICK = {"log_level": 0, "topic.metadata.refresh.interval.ms": 1000, "reconnect.backoff.max.ms": 500}


def copy(bootstrap, copied):
  common = {"bootstrap.servers": bootstrap, **QUICK}
  producer = confluent_kafka.Producer({**common, "transactional.id": "copier", "linger.ms": 1})
  producer.init_transactions(60)
  consumer = confluent_kafka.Consumer({**common, "group.id": "copier", "group.instance.id": "only", "auto.offset.reset": "earliest",
                                       "enable.auto.commit": False, "heartbeat.interval.ms": 200, "fetch.wait.max.ms": 50})
  consumer.subscribe(["input"])
  while True:
    messages = rdkafka.records(consumer.consume(50, 0.02))
    if not messages:
      continue
    producer.begin_transaction()
    for message in messages:
      producer.produce("output", message.value(), partition=int(message.value()) % 3)
    ends = {message.partition(): message.offset() + 1 for message in messages}
    producer.send_offsets_to_transaction([confluent_kafka.TopicPartition("input", *end) for end in ends.items()], consumer.consumer_group_metadata(), 60)
    producer.commit_transaction(60)
    copied.value += 1


class Pipeline:
  def __init__(self, site):
    self.site, self.sent = site, 0
    self.commits = multiprocessing.Value("q", 0, lock=False)
    self.start()

  def start(self):
    self.process = Worker(copy, self.site.bootstrap(), self.commits)

  def flow(self):
    """Return in the middle of the work: after a few commits, with many records left."""
    numbers, goal = range(self.sent, self.sent + 600), self.commits.value + 3
    for partition in range(3):
      self.site.nodes.quorate("append", "input", "--partition", str(partition), input=b"".join(b"%d\n" % number for number in numbers[partition * 200:][:200]))
    self.sent = numbers.stop
    wait_for(lambda: tap.check_children() or self.commits.value >= goal, 180, "three more commits")

  def is_done(self):
    """The group's lag covers only the partitions in which it has committed."""
    group = json.loads(self.site.nodes.quorate("consumer-group", "describe", "input", "copier", "--output", "json").stdout)
    return sum(partition.get("offset") or 0 for partition in group["partitions"]) == self.sent


def exactly_once(site):
  """Each record of the input is in the output once, after kills of each gateway, each node, and the pipeline"""
  pipeline = Pipeline(site)
  try:
    for node in list(site.nodes.nodes) * ROUNDS:
      for victim in (site, site.nodes):
        pipeline.flow()
        victim.kill(node)
        pipeline.flow()
        victim.start(node)
      pipeline.flow()
      pipeline.process.stop()
      pipeline.start()
    wait_for_data(lambda: tap.check_children() or pipeline.is_done(), 180, "the group has reached the end")
  finally:
    pipeline.process.stop()
  output = sorted(map(int, site.nodes.quorate("read", "output").stdout.split()))
  tap.diag(f"{len(output)} records in {pipeline.commits.value} acknowledged transactions")
  check(output == list(range(pipeline.sent)), f"{len(output)} records, {len(set(output))} of them different, instead of {pipeline.sent}")


tap.run([exactly_once], lambda: gateways.running(LOGS))
