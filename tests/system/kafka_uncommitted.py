#!/usr/bin/python3
"""What Kafka's consumers with read_uncommitted get beside open transactions, and that no other reader gets the same."""

import contextlib
import glob
import os
import struct
import subprocess

import confluent_kafka
from kafka import KafkaConsumer, TopicPartition
from kafka.protocol.fetch import FetchRequest
from kafka.protocol.offset import OffsetRequest
from kafka.record.memory_records import MemoryRecords

import gateways
import tap
from cluster import wait_for, wait_for_data
from gateways import NOT_LEADER, batch
from tap import check, equal
from transactional import Producer

UNCOMMITTED, COMMITTED = 0, 1
INDEXED_ABORTS, WIDE = 16, 36  # A connection keeps a read open for at most 32 partitions of a topic.
LOGS = ("orders", "shared", "aborts", "near", "large:record_max=4M", "strict", f"wide:partitions={WIDE}", "kafka.transactions:partitions=4")


@contextlib.contextmanager
def running():
  with tap.small_cluster({"storage": {"sessions": str(INDEXED_ABORTS)}}, logs=LOGS, nodes=2) as nodes:
    site = gateways.Gateways(nodes, loops=1)
    with open(nodes.config, "r+", encoding="utf-8") as config:
      text = config.read()
      config.seek(0)
      config.write(text.replace("[node 1]\n", "[node 1]\nrack = rack1\n").replace("[node 2]\n", "[node 2]\nrack = rack2\n"))
    nodes.start()
    nodes.wait_healthy()
    with site:
      yield site


def begin(site, name, topic, value, partition=0):
  """A producer whose open transaction has this record."""
  producer = Producer(site, name, bumping=True)
  wait_for(lambda: producer.init(600000) == 0, 60, "an epoch")
  equal(producer.send(topic, value, partition), 0, "a transaction's batch")
  return producer


def write(site, topic, value):
  with site.connect() as connection:
    equal(connection.produce(topic, batch(value))[0], 0, "a plain batch")


def search(site, topic, level, time_ms=-1):
  with site.connect() as connection:
    return connection.ask(OffsetRequest[2](-1, level, [(topic, [(0, time_ms)])])).topics[0][1][0][3]


class Reader:
  """Fetches partition 0 within one session."""

  def __init__(self, connection, topic, rack=""):
    self.connection, self.topic, self.rack = connection, topic.encode(), rack.encode()
    self.session, self.epoch, self.ends = 0, 0, None

  def fetch(self, level, offset):
    """The next offset, and the values. `ends` become the high watermark and the last stable offset."""
    frame = struct.pack(">hhihiiiibii", 1, 11, 0, -1, -1, 50, 1, 1 << 20, level, self.session, self.epoch)
    frame += struct.pack(f">ih{len(self.topic)}siiiqqi", 1, len(self.topic), self.topic, 1, 0, -1, offset, -1, 1 << 20)
    self.connection.send_frame(frame + struct.pack(">ih", 0, len(self.rack)) + self.rack)
    response = FetchRequest[11].RESPONSE_TYPE.decode(self.connection.receive_frame()[4:])
    equal(response.error_code, 0, "the session's error")
    self.session, self.epoch, values = response.session_id, self.epoch + 1, []
    for _, [row] in response.topics:
      check(row[1] in (0, NOT_LEADER), f"error {row[1]}")
      self.ends = row[2:4] if row[1] == 0 else None
      for one in iter(MemoryRecords(row[-1]).next_batch, None):
        offset = one.base_offset + one.last_offset_delta + 1
        values += [] if one.is_control_batch else [record.value for record in one]
    return offset, values

  def read(self, level, end, offset=0):
    """The values up to `end`, after which a further fetch must bring nothing."""
    def has_arrived():
      nonlocal offset
      offset, more = self.fetch(level, offset)
      values.extend(more)
      return offset >= end and self.ends

    values = []
    wait_for_data(has_arrived, 60, f"offset {end}")
    equal(self.fetch(level, offset), (end, []), "the fetch at the end")
    return values

  def await_ends(self, level, offset, *ends):
    wait_for_data(lambda: self.fetch(level, offset) and self.ends == ends, 60, f"the ends {ends}")


def await_mode(site, topic, value):
  """A gateway learns within a second that the cluster is a new one."""
  def is_served(node):
    with site.connect(node) as connection:
      reader = Reader(connection, topic)
      return any(value in reader.fetch(UNCOMMITTED, 0)[1] for _ in range(5))

  site.nodes.wait_everywhere(is_served, "the undecided record is served")


def clients_reach_the_end(site):
  """A consumer reaches the end that it is told, and its group commits there; read_committed continues from that offset after the commit"""
  def poll(consumer):
    message = consumer.poll(0.1)
    return message and message.value()

  write(site, "orders", b"before")
  producer = begin(site, "slow", "orders", b"open")
  await_mode(site, "orders", b"open")
  write(site, "orders", b"after")
  partition, values = TopicPartition("orders", 0), []
  with contextlib.closing(KafkaConsumer(bootstrap_servers=site.bootstrap(), api_version=(2, 1), group_id="jobs", enable_auto_commit=False)) as consumer:
    consumer.assign([partition])
    consumer.seek(partition, 0)
    equal(consumer.end_offsets([partition]), {partition: 3}, "the end")
    wait_for_data(lambda: values.extend(record.value for record in consumer.poll(100).get(partition, ())) or len(values) == 3, 60, "the end")
    equal(values, [b"before", b"open", b"after"], "the records")
    consumer.commit()
  equal(producer.send("orders", b"later"), 0, "the transaction's second batch")
  settings = {"bootstrap.servers": site.bootstrap(), "group.id": "jobs", "enable.auto.commit": False, "fetch.wait.max.ms": 50, "log_level": 0}
  with contextlib.closing(confluent_kafka.Consumer(settings)) as careful, \
       contextlib.closing(confluent_kafka.Consumer({**settings, "isolation.level": "read_uncommitted"})) as eager:
    for consumer in (careful, eager):
      consumer.assign([confluent_kafka.TopicPartition("orders", 0)])
    equal((wait_for_data(lambda: poll(eager), 60, "a record"), poll(careful)), (b"later", None), "the records at the group's offset")
    equal(producer.end(True), 0, "the commit")
    equal(wait_for_data(lambda: poll(careful), 60, "a record"), b"later", "the committed record")


def levels_share_a_session(site):
  """Each fetch of a session gets what its own level allows, with both ends; aborted records stay hidden, and native readers wait"""
  kept, doomed = b"kept" * 3000, b"doomed" * 3000  # large enough to be lent from the node's cache
  write(site, "shared", b"plain")
  slow, quick = begin(site, "slow", "shared", kept), begin(site, "quick", "shared", doomed)
  with site.connect(site.nodes.leader("shared")) as connection:
    reader = Reader(connection, "shared")
    for _ in range(2):
      reader.fetch(UNCOMMITTED, 1)
      equal(reader.read(COMMITTED, 1, 1), [], "read_committed, where the other level has read ahead")
      equal((reader.read(UNCOMMITTED, 3), reader.ends), ([b"plain", kept, doomed], (3, 1)), "read_uncommitted")
      equal((reader.read(COMMITTED, 1), reader.ends), ([b"plain"], (3, 1)), "read_committed")
    equal(site.nodes.quorate("read", "shared", "--timeout", "1", check=False).stdout, b"plain\n", "the native records")
    equal(quick.end(False), 0, "the abort")
    wait_for_data(lambda: reader.read(UNCOMMITTED, 3) == [b"plain", kept], 60, "the aborted record is hidden")
    equal(quick.send("shared", b"next"), 0, "the next transaction")
    equal((reader.read(UNCOMMITTED, 4, 3), reader.ends), ([b"next"], (4, 1)), "that transaction's record")
    equal(slow.end(True), 0, "the first commit")
    reader.await_ends(UNCOMMITTED, 4, 4, 3)
    equal(quick.end(True), 0, "the second commit")
    reader.await_ends(UNCOMMITTED, 4, 4, 4)
    write(site, "shared", b"last")
    equal((reader.read(UNCOMMITTED, 5, 4), reader.ends), ([b"last"], (5, 5)), "a plain record")
    equal(reader.read(COMMITTED, 5), [b"plain", kept, b"next", b"last"], "the committed records")


def aborts_beyond_the_index(site):
  """Between undecided records, more aborts than the index holds stay hidden"""
  slow, quick, expected = begin(site, "slow", "aborts", b"open"), begin(site, "quick", "aborts", b"aborted"), [b"open"]
  equal(quick.end(False), 0, "an abort")
  for number in range(3 * INDEXED_ABORTS):
    commits = number % 3 == 0
    equal((slow.send("aborts", b"open"), quick.send("aborts", b"%d" % number), quick.end(commits)), (0, 0, 0), "the errors")
    expected += [b"open", b"%d" % number] if commits else [b"open"]
  end = search(site, "aborts", UNCOMMITTED)
  with site.connect() as connection:
    reader = Reader(connection, "aborts")
    wait_for_data(lambda: reader.read(UNCOMMITTED, end) == expected, 60, "all but the aborted records")
    equal(slow.end(False), 0, "the long transaction's abort")
    equal(reader.read(COMMITTED, end), [value for value in expected if value != b"open"], "the committed records")


def long_polls_wake(site):
  """An undecided record ends a long poll, also behind another one, and in more partitions than have a read open"""
  def receive():
    for partition, (_, _, data) in connection.receive_fetch().items():
      offsets[partition] += len(gateways.records_of(data))

  offsets, producer = dict.fromkeys(range(WIDE), 0), begin(site, "slow", "orders", b"first")
  with site.connect() as connection:
    wait_for_data(lambda: connection.send_fetch("wide", offsets, 50) or {row[0] for row in connection.receive_fetch().values()} == {0}, 60, "all ends")
    connection.socket.settimeout(25)
    for partition in (*offsets, *offsets):
      expected = {**offsets, partition: offsets[partition] + 1}
      connection.send_fetch("wide", offsets, 30000)
      equal(producer.send("wide", b"open", partition), 0, "a batch")
      receive()
      equal(offsets, expected, "the offsets after the long poll")
  equal(producer.end(False), 0, "the abort")


def followers(site):
  """A follower in the consumer's rack serves undecided records"""
  def is_served_nearby():
    follower, value = 3 - site.nodes.leader("near"), os.urandom(20000)
    equal(producer.send("near", value), 0, "a batch")
    end, lent_bytes = search(site, "near", UNCOMMITTED), site.lent_bytes(follower)
    with site.connect(follower) as connection:
      equal(Reader(connection, "near", f"rack{follower}").read(UNCOMMITTED, end, end - 1), [value], "the record")
    return site.lent_bytes(follower) > lent_bytes

  producer = begin(site, "slow", "near", b"first")
  wait_for(is_served_nearby, 60, "the follower serves a record")
  equal(producer.end(True), 0, "the commit")


def large_records(site):
  """Undecided records arrive whole if they are larger than a datagram or an entry, and a search by timestamp finds them"""
  values = [os.urandom(size) for size in (3 << 20, 100000)]
  producer = begin(site, "slow", "large", values[0])
  equal(producer.send("large", values[1]), 0, "a batch")
  equal([search(site, "large", level, 1) for level in (UNCOMMITTED, COMMITTED)], [0, -1], "the searches")
  with site.connect(3 - site.nodes.leader("large")) as connection:
    reader = Reader(connection, "large")
    check(reader.read(UNCOMMITTED, 2) == values, "the records differ")
    equal((reader.read(COMMITTED, 0), producer.end(False)), ([], 0), "read_committed, and the abort")
    equal(reader.read(COMMITTED, 2), [], "the aborted records")
  equal(search(site, "large", UNCOMMITTED, 1), -1, "the search after the abort")


def modes(site):
  """The default is kafka, whatever the cluster's past, and the option chooses; the latest offset is the same in both modes"""
  def expect(values, *flags):
    site.stop()
    site.flags = flags
    site.start()
    wait_for(lambda: search(site, "strict", UNCOMMITTED) == 2, 60, "the latest offset")
    with site.connect() as connection:
      reader = Reader(connection, "strict")
      equal((reader.read(UNCOMMITTED, len(values)), reader.ends), (values, (2, 1)), f"the records with {flags}")

  write(site, "strict", b"plain")
  begin(site, "slow", "strict", b"open")
  expect([b"plain"], "--read-uncommitted", "strict")
  site.stop()
  site.nodes.stop()
  for node in site.nodes.nodes:  # The oldest clusters have no such files.
    for path in glob.glob(f"{site.nodes.data(node)}/history*"):
      os.remove(path)
  site.nodes.start()
  site.nodes.wait_healthy()
  expect([b"plain", b"open"])
  expect([b"plain", b"open"], "--read-uncommitted", "kafka")
  refused = subprocess.run(site.command("--read-uncommitted", "yes"), capture_output=True, check=False, timeout=60)
  equal((refused.returncode, b"'kafka' or 'strict'" in refused.stderr), (2, True), "a wrong mode")


if __name__ == "__main__":
  tap.run([clients_reach_the_end, levels_share_a_session, aborts_beyond_the_index, long_polls_wake, followers, large_records,
           modes], running)
