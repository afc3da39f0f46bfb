#!/usr/bin/python3
"""Evicted Kafka producers on a node that goes back to release 0.3.0, and returns."""

import gateways
import tap
from cluster import wait_for
from tap import equal
from upgrade import COMMIT_0_3_0, released_build

OUT_OF_ORDER, DUPLICATE = 45, 46
OTHERS = 40


def there_and_back(site):
  """Release 0.3.0 keeps evicted producers in its snapshots; under it, a forgotten producer hears of its gap"""
  def verdict(producer, sequence):
    def is_final():
      errors.append(connection.produce("demo", gateways.batch(b"value", producer=(producer, 0, sequence)))[0])
      return errors[-1] in (0, OUT_OF_ORDER, DUPLICATE)

    errors = []
    wait_for(is_final, 60, "a final answer")
    return errors[-1]

  def change(build):
    site.nodes.stop()
    site.nodes.build = build
    site.nodes.start()

  released = released_build(COMMIT_0_3_0)
  with site.connect() as connection:
    for producer in range(OTHERS):
      equal(verdict(producer, 0), 0, "a first batch")
    change(released)
    equal(verdict(1, 1), OUT_OF_ORDER, "a forgotten producer's next batch")
    change(tap.BUILD)
    equal([verdict(2, sequence) for sequence in (0, 1)], [DUPLICATE, 0], "a retry, and the next batch")
  equal(site.nodes.end("demo"), OTHERS + 1, "the records")


tap.run([there_and_back], lambda: gateways.running(("demo",), {"storage": {"sessions": "16"}}, nodes=1))
