#!/usr/bin/python3
"""Kafka's search by timestamp is right for any timestamps, and reads little."""

import contextlib
import json
import os
import struct
import time

import gateways
import tap
import transactional
from cluster import Daemons, wait_for, wait_for_data
from gateways import batch
from tap import check, equal
from transactional import NO_TAGS, topic_with

SETTINGS = {"control": {"nodes": "1"}, "storage": {"snapshot": "2M", "scrub": "0"}}
LIST_OFFSETS, MAX_TIMESTAMP, GZIP = 2, -3, 1
BATCHES, VALUE_BYTES = 100, 60000


@contextlib.contextmanager
def running():
  with gateways.running(("demo", "mixed", "kafka.transactions:partitions=4"), SETTINGS, nodes=1) as site, Daemons(site.nodes) as daemons:
    daemons.start()
    yield site


def search(site, topic, time_ms):
  """The timestamp and the offset."""
  def answer():
    topics = topic_with(topic, [struct.pack(">iiq", 0, -1, time_ms) + NO_TAGS])
    response = transactional.Producer(site, "").ask(LIST_OFFSETS, 7, struct.pack(">ib", -1, 1) + topics)
    response.take(">i")
    response.enter_topic()
    error, *found = response.take(">4xhqq")
    return not error and tuple(found)

  return wait_for_data(answer, 60, "a search")


def sent_bytes(site):
  return sum(core["tx_bytes"] for core in site.nodes.status()["nodes"][0]["cores"])


def compare(site, topic, times, is_indexed=True):
  """`times` maps the visible offsets to their timestamps."""
  latest = max(times.values())
  for wanted in (MAX_TIMESTAMP, 0, latest + 1, *sorted(times.values())[::-(len(times) // 8 + 1)]):
    least = latest if wanted == MAX_TIMESTAMP else wanted
    before = sent_bytes(site)
    equal(search(site, topic, wanted), next(((at, offset) for offset, at in times.items() if at >= least), (-1, -1)), f"the search for {wanted}")
    cost = sent_bytes(site) - before
    check(not is_indexed or cost < BATCHES * VALUE_BYTES / 3, f"the node sent {cost} bytes for the search for {wanted}")


def fill(site, topic, compression=0):
  """Timestamps of 1970 in rough order, and one from a clock that is ahead. Only the first key repeats."""
  times = {offset: 1000 * offset + 2500 * (offset % 3) for offset in range(BATCHES)}
  times[BATCHES - 20] = int(time.time() + 1800) * 1000
  with site.connect() as connection:
    for offset, time_ms in times.items():
      data = batch(os.urandom(VALUE_BYTES // 2).hex().encode(), times_ms=[time_ms], key=b"%d" % max(offset, 4), compression=compression)
      equal(connection.produce(topic, data), (0, offset), "a batch")
  return times


def wrong_clocks(site):
  """Clocks that are ahead or far behind mislead no search, nor does a restart or a trim"""
  times = fill(site, "demo")
  compare(site, "demo", times)
  site.nodes.stop()
  site.nodes.start()
  compare(site, "demo", times, is_indexed=False)  # these reads complete the index
  compare(site, "demo", times)
  site.nodes.quorate("log", "trim", "demo", "--before", str(BATCHES - 19), "--yes")
  compare(site, "demo", {offset: at for offset, at in times.items() if offset >= BATCHES - 19})


def other_records(site):
  """Native records count with their timestamps or append times, and those of a transaction once it has committed"""
  def append(*stamps):
    site.nodes.quorate("append", "mixed", "--input", "json", input="\n".join(json.dumps({"data": "x", "timestamp": at}) for at in stamps).encode())

  append("1970-01-01T00:00:09Z", "1970-01-01T00:00:02Z")
  producer = transactional.Producer(site, "searcher")
  wait_for(lambda: producer.init() == 0, 60, "an epoch")
  for commits in (False, True):
    equal(producer.send("mixed", b"x"), 0, "a transaction's batch")
    compare(site, "mixed", {0: 9000, 1: 2000})
    equal(producer.end(commits), 0, "the transaction's end")
  wait_for_data(lambda: search(site, "mixed", 9001)[1] == 3, 60, "the committed record")
  after = search(site, "mixed", MAX_TIMESTAMP)[0] + 1
  time.sleep(0.1)
  site.nodes.quorate("append", "mixed", input=b"plain\n")
  equal(search(site, "mixed", after)[1], 4, "the plain record")
  append("1970-01-01T00:00:01Z", "2100-01-01T00:00:00Z")
  equal([search(site, "mixed", at) for at in (MAX_TIMESTAMP, 4102444800000)], [(4102444800000, 6)] * 2, "a record of the future")


def compacted(site):
  """A search in a plain or a packed base reads only a part of it"""
  for topic, compression in (("plain", 0), ("packed", GZIP)):
    site.nodes.quorate("log", "create", topic)
    search(site, topic, 0)
    times = fill(site, topic, compression)
    site.nodes.quorate("log", "alter", topic, "--compaction", "on", "--compact-every", "1s", "--yes")
    wait_for(lambda topic=topic: search(site, topic, 0)[1] == 4, 120, "a base")
    compare(site, topic, {offset: at for offset, at in times.items() if offset >= 4})


tap.run([wrong_clocks, other_records, compacted], running)
