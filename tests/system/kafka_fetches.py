#!/usr/bin/python3
"""Fetch sessions, backlogs, and many consumers on one loop of a gateway."""

import contextlib
import resource
import struct
import time

from kafka.protocol.fetch import FetchRequest
from kafka.protocol.produce import ProduceRequest

import gateways
import tap
from cluster import wait_for, wait_for_data
from gateways import NOT_LEADER, batch, records_of
from tap import check, equal

CONSUMERS, PARTITIONS = 1000, 12
SESSION_NOT_FOUND, INVALID_EPOCH = 70, 71


@contextlib.contextmanager
def running():
  resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
  with tap.small_cluster(None, logs=("small", "wide:partitions=40", "session:partitions=3", f"events:partitions={PARTITIONS}"), nodes=1) as nodes:
    site = gateways.Gateways(nodes, loops=1)
    nodes.start()
    nodes.wait_healthy()
    with site, site.connect() as connection:
      wait_for(lambda: connection.search("events", -1, PARTITIONS - 1)[0] == 0, 60, "the gateway knows the topics")
      yield site


def fill(site, topic, partitions, data, count):
  with site.connect() as connection:
    for partition in partitions:
      results = connection.ask(ProduceRequest[7](None, -1, 60000, [(topic, [(partition, data)] * count)])).topics[0][1]
      equal({row[1] for row in results}, {0}, "the errors of Produce")


def advance(offset, data):
  """The offset after these batches, which must be consecutive from `offset` on."""
  at = 0
  while at < len(data):
    base, size, last = struct.unpack_from(">qi11xi", data, at)
    equal(base, offset, "a batch's offset")
    offset, at = base + last + 1, at + 12 + size
  return offset


class Session:
  def __init__(self, connection):
    self.connection, self.id, self.epoch = connection, 0, 0

  def ask(self, offsets, forgotten=()):
    """The request's error; or by partition, the high watermark and the records. A response has room for one batch."""
    frame = struct.pack(">hhihiiiibiiih7si", 1, 7, 0, -1, -1, 0, 1, 1, 0, self.id, self.epoch, 1, 7, b"session", len(offsets))
    frame += b"".join(struct.pack(">iqqi", *place, -1, 1 << 20) for place in offsets.items())
    self.connection.send_frame(frame + struct.pack(f">ih7si{len(forgotten)}i", 1, 7, b"session", len(forgotten), *forgotten))
    response = FetchRequest[7].RESPONSE_TYPE.decode(self.connection.receive_frame()[4:])
    if response.error_code:
      return response.error_code
    self.id, self.epoch = response.session_id, self.epoch + 1
    return {row[0]: (row[2], records_of(row[-1])) for _, rows in response.topics for row in rows}


def sessions(site):
  """A session's responses name only the partitions that have news, and serve each of them in turn"""
  with site.connect() as connection, site.connect() as other:
    session = Session(connection)
    equal(set(session.ask({0: 0, 1: 0, 2: 0})), {0, 1, 2}, "the full response")
    wait_for_data(lambda: session.ask({}) == {}, 60, "a response without news")
    fill(site, "session", [1], batch(b"news"), 1)
    equal(wait_for_data(lambda: session.ask({}), 60, "the record"), {1: (1, [(0, b"news")])}, "the news")
    equal(session.ask({}, forgotten=[1]), {}, "the response without that partition")
    fill(site, "session", [0, 2], batch(b"more"), 200)
    moved, served = {}, set()
    for _ in range(150):
      moved = {partition: records[-1][0] + 1 for partition, (_, records) in session.ask(moved).items() if records}
      served.update(moved)
    equal(served, {0, 2}, "the partitions that were served")
    session.epoch += 1
    equal(session.ask({}), INVALID_EPOCH, "a skipped epoch")
    session.connection = other
    equal(session.ask({}), SESSION_NOT_FOUND, "another connection")


def small_batches(site):
  """5,000 small batches take few fetches"""
  fill(site, "small", [0], batch(b"x" * 100), 5000)

  def count_fetches():
    with site.connect() as connection:
      offset, count = 0, 0
      while offset < 5000 and count < 100:
        offset, count = advance(offset, connection.fetch("small", offset, wait_ms=500)[2]), count + 1
    print(f"# {count} fetches")
    return count

  check(any(count_fetches() <= 3 for _ in range(10)), "every try took many fetches")


def waking(site):
  """A record wakes a sleeping fetch, and so does the fetch's timeout"""
  offsets = dict.fromkeys(range(40), 0)

  def delay(partition):
    connection.send_fetch("wide", offsets, 30000 if partition is not None else 20)
    if partition is not None:
      fill(site, "wide", [partition], batch(b"news"), 1)
    began = time.monotonic()
    for index, (_, _, data) in connection.receive_fetch().items():
      offsets[index] = advance(offsets[index], data)
    return time.monotonic() - began

  with site.connect() as connection:
    for partition in (None, *offsets):  # some have held reads, and the others are in a wait set
      check(any(delay(partition) < 0.07 for _ in range(20)), f"every response was late for partition {partition}")


def crowd(site):
  """1,000 lagging consumers all advance within bounded memory, and all hear of a new record once they have caught up"""
  def have_advanced(max_bytes, has_enough):
    lagging = [(connection, offsets) for connection, offsets in consumers if not has_enough(offsets)]
    for connection, offsets in lagging:
      connection.send_fetch("events", offsets, 500, max_bytes)
    for connection, offsets in lagging:
      for partition, (error, _, data) in connection.receive_fetch().items():
        check(error in (0, NOT_LEADER), f"error {error}")
        offsets[partition] = advance(offsets[partition], data)
    return not lagging

  fill(site, "events", range(PARTITIONS), batch(b"x" * 16000), 100)
  with contextlib.ExitStack() as stack:
    consumers = [(stack.enter_context(site.connect()), dict.fromkeys(range(PARTITIONS), 0)) for _ in range(CONSUMERS)]
    wait_for_data(lambda: have_advanced(1 << 16, lambda offsets: sum(offsets.values()) >= 8), 300, "small fetches")
    wait_for_data(lambda: have_advanced(50 << 20, lambda offsets: sum(offsets.values()) >= 30), 300, "large fetches")
    for _, offsets in consumers:
      offsets.update(dict.fromkeys(offsets, 100))
    for end in (101, 102):
      fill(site, "events", [5], batch(b"news"), 1)
      wait_for_data(lambda end=end: have_advanced(1 << 16, lambda offsets: offsets[5] == end), 300, "the new record")
  with open(f"/proc/{site.processes[1].pid}/status", encoding="ascii") as status:
    peak_mib = int(status.read().split("VmHWM:")[1].split()[0]) >> 10
  print(f"# the gateway peaked at {peak_mib} MiB")
  check(peak_mib < 1536, "the gateway has read far too much ahead")  # leaves room for a sanitizer


tap.run([sessions, small_batches, waking, crowd], running)
