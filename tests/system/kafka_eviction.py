#!/usr/bin/python3
"""A Kafka producer whose session other producers have pushed out of its partition."""

import gateways
import tap
from cluster import wait_for
from tap import equal

OUT_OF_ORDER = 45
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


def a_batch_that_is_no_retry(site):
  """An evicted producer's batch is no duplicate if its sequence was skipped, or precedes the latest five batches"""
  def verdict(producer, sequence):
    def is_final():
      errors.append(connection.produce("old", gateways.batch(b"value", producer=(producer, 0, sequence)))[0])
      return errors[-1] in (0, OUT_OF_ORDER, DUPLICATE)

    errors = []
    wait_for(is_final, 60, "a final answer")
    return errors[-1]

  with site.connect() as connection:
    for producer, sequence in [*((1, sequence) for sequence in range(6)), (2, 3), *((100 + other, 0) for other in range(16))]:
      equal(verdict(producer, sequence), 0, "a first batch")
    equal([verdict(1, sequence) for sequence in (0, 1, 6)], [OUT_OF_ORDER, DUPLICATE, 0], "a producer that starts over")
    equal([verdict(2, sequence) for sequence in (2, 3, 4)], [OUT_OF_ORDER, DUPLICATE, 0], "a producer with skipped sequences")


tap.run([a_repeated_batch, a_batch_that_is_no_retry], lambda: gateways.running(("demo", "old"), {"storage": {"sessions": "16"}}, nodes=1))
