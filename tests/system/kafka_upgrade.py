#!/usr/bin/python3
"""Kafka's clients while whole machines change between the previous release and this build."""

import confluent_kafka

import rdkafka
import tap
from cluster import wait_for_data
from controld import Daemons
from gateways import Gateways
from releases import change, released_build
from tap import equal

PARTITIONS = 3


def there_and_back():
  """A transaction stays open across each machine's change, and a group reads every committed record once"""
  released = released_build()
  with tap.small_cluster({"control": {"nodes": "1,2,3", "spare": "64"}}, logs=(f"demo:partitions={PARTITIONS}",)) as nodes:
    site, committed, seen = Gateways(nodes, loops=1), [], []
    nodes.build = released
    nodes.start()
    with Daemons(nodes) as daemons:
      daemons.start()
      daemons.wait_ready()
      with site:
        def write(word):
          values = [f"{word} {len(committed)} {partition}".encode() for partition in range(PARTITIONS)]
          for partition, value in enumerate(values):
            producer.produce("demo", value, partition=partition)
          equal(producer.flush(60), 0, "the unsent records")
          return values

        def has_read_all():
          seen.extend(message.value() for message in rdkafka.records(consumer.consume(100, 0.2)))
          return len(seen) >= len(committed)

        producer = confluent_kafka.Producer({"bootstrap.servers": site.bootstrap(), "transactional.id": "one", "transaction.timeout.ms": 600000,
                                             "log_level": 0})
        producer.init_transactions(60)
        for build in (tap.BUILD, released, tap.BUILD):
          for node in nodes.nodes:
            producer.begin_transaction()
            write("aborted")
            producer.abort_transaction(60)
            producer.begin_transaction()
            committed += write("before")
            site.kill(node)
            change(nodes, daemons, node, build)
            site.start(node)
            committed += write("after")
            producer.commit_transaction(60)
            consumer = confluent_kafka.Consumer({"bootstrap.servers": site.bootstrap(), "group.id": "readers", "auto.offset.reset": "earliest",
                                                 "enable.auto.commit": False, "log_level": 0})
            consumer.subscribe(["demo"])
            wait_for_data(has_read_all, 90, "the committed records")
            consumer.commit(asynchronous=False)
            consumer.close()
            equal(sorted(seen), sorted(committed), f"the records after node {node} has changed to {build}")


tap.run([there_and_back])
