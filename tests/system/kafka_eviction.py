#!/usr/bin/python3
"""A Kafka producer whose session other producers have pushed out of its partition."""

import gateways
import tap
from cluster import wait_for
from tap import equal

DUPLICATE = 46
OTHERS = 40


def a_repeated_batch(site):
  """An evicted producer's repeated batch is not stored again, also after a restart, and its next one is stored"""
  def send(producer, sequence):
    return connection.produce("demo", gateways.batch(b"value", producer=(producer, 0, sequence)))[0]

  with site.connect() as connection:
    for producer, sequence in [(1, 0), (1, 1), *((100 + other, 0) for other in range(OTHERS))]:
      wait_for(lambda: send(producer, sequence) == 0, 60, "a first batch")
    site.nodes.stop()
    site.nodes.start()
    for sequence in (0, 1):
      wait_for(lambda: send(1, sequence) in (0, DUPLICATE), 60, "an answer to the repeated batch")
    wait_for(lambda: send(1, 2) == 0, 60, "the next batch")
  equal(site.nodes.end("demo"), OTHERS + 3, "the records")


tap.run([a_repeated_batch], lambda: gateways.running(("demo",), {"storage": {"sessions": "16"}}, nodes=1))
