#!/usr/bin/python3
"""Evicted Kafka producers on a node that goes back to release 0.3.0, and returns."""

import time

import gateways
import tap
from cluster import Daemons, wait_for
from kafka_admin import create, log_of, new_topic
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


def search_without_an_index(site):
  """A search by timestamp is right under a leader of release 0.3.0"""
  ahead_ms = int(time.time() + 1800) * 1000
  site.nodes.stop()
  site.nodes.build = released_build(COMMIT_0_3_0)
  site.nodes.start()
  site.nodes.leader()
  with site.connect() as connection:
    wait_for(lambda: connection.search("demo", -1)[0] == 0, 60, "a leader")
    first = connection.produce("demo", gateways.batch(b"a", b"b", times_ms=[5, ahead_ms]))[1]
    equal([connection.search("demo", ahead_ms + more) for more in (0, 1)], [(0, ahead_ms, first + 1), (0, -1, -1)], "the searches")


def topic_settings(site):
  """Settings that release 0.3.0 accepted work beside its node, with a daemon of either release, and do not stop its daemon"""
  for name, build in (("new", tap.BUILD), ("old", released_build(COMMIT_0_3_0))):
    site.nodes.build = build
    with Daemons(site.nodes) as site.daemons:
      site.daemons.start()
      equal(create(site, new_topic(name, retention_ms="99000", segment_ms="5", max_message_bytes="262144", message_timestamp_type="CreateTime")),
            [(0, None)], "the creation")
      tap.check(create(site, new_topic("stamped", message_timestamp_type="LogAppendTime"))[0][0] != 0, "a new setting was accepted")
      equal(log_of(site, name)["retention_age_ms"], 99000, "the retention")


tap.run([there_and_back, search_without_an_index, topic_settings],
        lambda: gateways.running(("demo",), {"storage": {"sessions": "16"}, "control": {"nodes": "1"}}, released_build(COMMIT_0_3_0), nodes=1))
