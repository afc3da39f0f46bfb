#!/usr/bin/python3
"""A pipeline of librdkafka copies records exactly once, while gateways, nodes and the pipeline itself are killed."""

import json
import multiprocessing
import os

import confluent_kafka

import gateways
import tap
from cluster import wait_for, wait_for_data
from tap import check

LOGS = ("input:partitions=3", "output:partitions=3", "kafka.transactions:partitions=4")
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
    messages = [message for message in consumer.consume(50, 0.02) if not message.error()]
    if not messages:
      continue
    producer.begin_transaction()
    for message in messages:
      producer.produce("output", message.value(), partition=int(message.value()) % 3)
    ends = {message.partition(): message.offset() + 1 for message in messages}
    producer.send_offsets_to_transaction([confluent_kafka.TopicPartition("input", *end) for end in ends.items()], consumer.consumer_group_metadata(), 60)
    producer.commit_transaction(60)
    copied.value += 1


def run_copy(*arguments):
  """Any error ends the process, and the test starts the next one."""
  try:
    copy(*arguments)
  except confluent_kafka.KafkaException as error:
    tap.diag(f"the pipeline has ended: {error}")


class Pipeline:
  def __init__(self, site):
    self.site, self.process, self.starts = site, None, 0
    self.commits = multiprocessing.Value("q", 0, lock=False)
    self.sent = 0

  def tend(self):
    if self.process is None or not self.process.is_alive():
      self.process = multiprocessing.Process(target=run_copy, args=(self.site.bootstrap(), self.commits), daemon=True)
      self.process.start()
      self.starts += 1

  def kill(self):
    self.process.kill()
    self.process.join(60)

  def flow(self):
    """Return in the middle of the work: after a few commits, with many records left."""
    numbers, goal = range(self.sent, self.sent + 600), self.commits.value + 3
    for partition in range(3):
      self.site.nodes.quorate("append", "input", "--partition", str(partition), input=b"".join(b"%d\n" % number for number in numbers[partition * 200:][:200]))
    self.sent = numbers.stop
    wait_for(lambda: self.tend() or self.commits.value >= goal, 180, "three more commits")

  def lag(self):
    return json.loads(self.site.nodes.quorate("consumer-group", "describe", "input", "copier", "--output", "json").stdout)["lag_records"]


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
      pipeline.kill()
    wait_for_data(lambda: pipeline.tend() or pipeline.lag() == 0, 180, "the group has reached the end")
  finally:
    pipeline.kill()
  output = sorted(map(int, site.nodes.quorate("read", "output").stdout.split()))
  tap.diag(f"{len(output)} records in {pipeline.commits.value} acknowledged transactions of {pipeline.starts} processes")
  check(output == list(range(pipeline.sent)), f"{len(output)} records, {len(set(output))} of them different, instead of {pipeline.sent}")


tap.run([exactly_once], lambda: gateways.running(LOGS))
