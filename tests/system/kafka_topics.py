#!/usr/bin/python3
"""The settings of topics: how they read back, and what they do to records."""

import contextlib
import json
import signal
import time
import urllib.error
import urllib.request
from datetime import datetime

from kafka.protocol.admin import AlterConfigsRequest, CreatePartitionsRequest, DescribeConfigsRequest
from kafka.protocol.offset import OffsetRequest
from kafka.protocol.types import Array, Boolean, Int8, Int16, Int32
from kafka.record.memory_records import MemoryRecords

import gateways
import tap
from cluster import Daemons, wait_for, wait_for_data
from gateways import batch
from kafka_admin import BROKER, INVALID_CONFIG, TEXT, TOPIC, UNKNOWN_TOPIC, ask, create, log_of, new_topic, request_type
from tap import check, equal

WEEK_MS, HOUR_MS = 604800000, 3600000
TOO_LARGE, INVALID_TIMESTAMP = 10, 32
SET, DELETE, APPEND, SUBTRACT = range(4)
OF_TOPIC, OF_BROKER = 1, 4
SETTINGS = {"control": {"nodes": "1,2,3", "default_partitions": "2", "default_retention_age": "7d"}}
EVERY = dict(pair.split("=") for pair in """
  cleanup.policy=delete,compact compression.gzip.level=-1 compression.lz4.level=17 compression.type=zstd compression.zstd.level=-5 delete.retention.ms=0
  file.delete.delay.ms=0 flush.messages=9223372036854775807 flush.ms=1000 follower.replication.throttled.replicas= index.interval.bytes=4096
  leader.replication.throttled.replicas=0:1,1:2 local.retention.bytes=-2 local.retention.ms=60000 max.compaction.lag.ms=9223372036854775807
  max.message.bytes=2147483647 message.timestamp.after.max.ms=9223372036854775807 message.timestamp.before.max.ms=86400000
  message.timestamp.type=CreateTime min.cleanable.dirty.ratio=0.01 min.compaction.lag.ms=0 min.insync.replicas=1 preallocate=true
  remote.log.copy.disable=false remote.log.delete.on.disable=false remote.storage.enable=true retention.bytes=1000000 retention.ms=-1
  segment.bytes=1073741824 segment.index.bytes=10485760 segment.jitter.ms=0 segment.ms=600000 unclean.leader.election.enable=true""".split())
EditRequest = request_type(44, [Array(("type", Int8), ("name", TEXT), ("edits", Array(("name", TEXT), ("operation", Int8), ("value", TEXT)))), Boolean],
                           [Int32, Array(("error", Int16), ("message", TEXT), ("type", Int8), ("name", TEXT))])


@contextlib.contextmanager
def running():
  with gateways.running(("old",), SETTINGS) as site, Daemons(site.nodes) as site.daemons:
    site.daemons.start()
    wait_for(lambda: create(site, new_topic("trial", max_message_bytes="1"), validate_only=True)[0][0] == 0, 60, "the daemon knows the nodes' releases")
    yield site


def described(site, topic, source=OF_TOPIC, node=1):
  [row] = ask(site, DescribeConfigsRequest[2]([(TOPIC, topic, None)], False), node).resources
  return row[0] or {entry[0]: entry[1] for entry in row[4] if entry[3] == source}


def read(site, log):
  return [json.loads(line) for line in site.nodes.quorate("read", log, "-o", "json").stdout.splitlines()]


def post(site, log, size):
  """The status of an HTTP append of a short record, and of one of this size."""
  request = urllib.request.Request(f"http://{site.daemons.address(1)}/v1/logs/{log}/records", f'1\n"{"x" * size}"'.encode(),
                                   {"Content-Type": "application/x-ndjson"})
  try:
    return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60).status
  except urllib.error.HTTPError as error:
    return error.code


def edit(site, name, *edits, kind=TOPIC):
  return ask(site, EditRequest([(kind, name, list(edits))], False)).f1[0][0]


def reading_back(site):
  """Every setting reads back as it was set, at every gateway, after growth and a restart, and until the CLI changes it"""
  equal(create(site, new_topic("every", **EVERY)), [(0, None)], "the creation")
  equal(ask(site, CreatePartitionsRequest[1]([("every", (2, None))], 30000, False)).topic_errors[0][1], 0, "the growth")
  for node in site.nodes.nodes:
    site.daemons.stop(node)
  site.daemons.start()
  equal([described(site, "every", node=node) for node in site.nodes.nodes], [EVERY] * 3, "the settings")
  with site.connect() as connection:
    equal(connection.produce("every", batch(b"late", times_ms=[1 << 60])), (0, 0), "a timestamp without a bound")
  site.nodes.quorate("log", "alter", "every", "--retention-age", "1h", "--record-max", "0", "--yes")
  equal(described(site, "every").items() ^ EVERY.items(), {("retention.ms", "-1"), ("retention.ms", "3600000"), ("max.message.bytes", "2147483647")}, "changes")


def lists(site):
  """Lists can be edited, an empty policy suspends retention, and a refused change has no effect"""
  equal(create(site, new_topic("listed", retention_ms="99000")), [(0, None)], "the creation")
  for operation, value, policy, stored in ((APPEND, "compact,delete", "delete,compact", ["with-retention", 99000]),
                                           (SUBTRACT, "compact,delete", "", ["off", 0]), (APPEND, "delete", "delete", ["off", 99000])):
    equal(edit(site, "listed", ("cleanup.policy", operation, value)), 0, "the edit")
    equal(described(site, "listed"), {"cleanup.policy": policy, "retention.ms": "99000"}, "the settings")
    equal([log_of(site, "listed")[name] for name in ("compaction", "retention_age_ms")], stored, "the log")
  for wrong in ([("segment.ms", APPEND, "1")], [("min.insync.replicas", SET, "3")], [("min.compaction.lag.ms", SET, "2"), ("max.compaction.lag.ms", SET, "1")],
                [(f"{role}.replication.throttled.replicas", SET, ",".join(["0:1"] * 900)) for role in ("leader", "follower")]):
    equal(edit(site, "listed", ("retention.ms", SET, "1"), *wrong), INVALID_CONFIG, wrong[0][0])
  equal(described(site, "listed"), {"cleanup.policy": "delete", "retention.ms": "99000"}, "the settings")
  equal(edit(site, "1", ("leader.replication.throttled.rate", DELETE, None), kind=BROKER), 0, "deleting a broker's throttle")


def defaults(site):
  """The cluster's defaults reach new topics, but neither older nor internal logs"""
  equal(create(site, new_topic("plain", -1), new_topic("kept", retention_ms="-1")), [(0, None)] * 2, "the creations")
  equal((described(site, "plain"), described(site, "plain", OF_BROKER)), ({}, {"retention.ms": str(WEEK_MS)}), "the sources")
  site.nodes.quorate("log", "create", "kafka.transactions", "--partitions", "4")
  equal(ask(site, AlterConfigsRequest[1]([(TOPIC, "old", [("segment.ms", "5")])], False)).resources[0][0], 0, "replacing an older log's settings")
  logs = [log_of(site, name) for name in ("plain", "kept", "old", "kafka.transactions")]
  equal([(len(log["partitions"]), log["retention_age_ms"]) for log in logs], [(2, WEEK_MS), (1, 0), (1, 0), (4, 0)], "the logs")
  equal((edit(site, "kept", ("retention.ms", DELETE, None)), log_of(site, "kept")["retention_age_ms"]), (0, WEEK_MS), "a deleted setting")


def sizes(site):
  """max.message.bytes holds for Kafka, the CLI, transactions and HTTP, and a change reaches an open connection"""
  equal(create(site, new_topic("small", max_message_bytes=str(len(batch(b"x" * 1000))))), [(0, None)], "the creation")
  for node in site.nodes.nodes:
    with site.connect(node) as connection:
      equal([connection.produce("small", batch(b"x" * size))[0] for size in (1001, 1000)], [TOO_LARGE, 0], f"gateway {node}")
  for arguments, line in ((("append", "small"), "x" * 2000), (("transaction", "run"), json.dumps({"log": "small", "data": "x" * 2000}))):
    result = site.nodes.quorate(*arguments, input=line.encode(), check=False)
    check(result.returncode != 0 and b"--record-max" in result.stderr, f"{arguments}: {result.stderr}")
  equal((post(site, "small", 2000), post(site, "small", 1), len(read(site, "small"))), (413, 200, 5), "the statuses of HTTP, and the records")
  with site.connect() as connection:
    equal(connection.produce("small", batch(b"x" * 9000, compression=1))[0], 0, "a batch that is small when compressed")
    equal(edit(site, "small", ("max.message.bytes", SET, "50000000")), 0, "a limit above the nodes' own")
    wait_for(lambda: connection.produce("small", batch(b"x" * 9000))[0] == 0, 60, "the higher limit")
    equal(connection.produce("small", batch(b"x" * 300000))[0], 0, "a batch above the nodes' limit")
  wait_for(lambda: post(site, "small", 2000) == 200, 60, "the higher limit in the daemon's writer")


def bounds(site):
  """A timestamp outside the topic's bounds is refused, and a missing one is not"""
  equal(create(site, new_topic("timely", message_timestamp_before_max_ms=str(HOUR_MS), message_timestamp_after_max_ms=str(3 * HOUR_MS)))[0][0], 0, "creation")
  now_ms = int(time.time() * 1000)
  with site.connect() as connection:
    errors = [connection.produce("timely", batch(b"a", b"b", times_ms=[now_ms, time_ms]))[0]
              for time_ms in (now_ms - 2 * HOUR_MS, now_ms + 4 * HOUR_MS, now_ms + 2 * HOUR_MS, -1)]
  equal(errors, [INVALID_TIMESTAMP, INVALID_TIMESTAMP, 0, 0], "the errors")


def append_time(site):
  """LogAppendTime reaches the producer, all readers and searches, and survives a retry and compaction"""
  def produce(node, sequence):
    with site.connect(node) as connection:
      connection.send_produce("stamped", batch(b"a" * 99, b"b", producer=(7, 0, sequence), compression=1, times_ms=[5, 1 << 60], key=b"%d" % sequence))
      error, offset, time_ms = connection.receive().topics[0][1][0][1:4]
    equal((error, offset), (0, sequence), "the result")
    wait_for(lambda: time.time() * 1000 > time_ms + 1, 60, "the next millisecond")
    return time_ms

  def verify(offsets):
    with site.connect() as connection:
      for offset in offsets:
        batches = MemoryRecords(connection.fetch("stamped", offset)[2])
        [record] = [record for one in iter(batches.next_batch, None) if one.validate_crc() for record in one if record.offset == offset]
        equal((record.timestamp, record.timestamp_type), (times_ms[offset // 2], 1), f"offset {offset}")
      equal([connection.search("stamped", time_ms + 1) for time_ms in times_ms], [(0, times_ms[1], offsets[len(offsets) // 2]), (0, -1, -1)], "searches")
    native = [round(datetime.fromisoformat(record["timestamp"]).timestamp() * 1000) for record in read(site, "stamped")]
    equal(native, [times_ms[offset // 2] for offset in offsets], "a native reader's timestamps")

  equal(create(site, new_topic("stamped", message_timestamp_type="LogAppendTime")), [(0, None)], "the creation")
  before_ms = int(time.time() * 1000)
  times_ms = [produce(1, 0), produce(2, 2)]
  check(before_ms <= times_ms[0], f"the times {times_ms}")
  produce(3, 2)
  verify([0, 1, 2, 3])
  site.nodes.quorate("log", "alter", "stamped", "--compaction", "on", "--compact-every", "1s", "--yes")
  wait_for_data(lambda: len(read(site, "stamped")) == 2, 120, "compaction")
  verify([1, 3])


def unheard(site):
  """ListOffsets waits for a topic that was created while the gateway was paused"""
  def is_known(topic):
    with site.connect() as connection:
      connection.search("old", -1)
      site.processes[1].send_signal(signal.SIGSTOP)
      try:
        site.nodes.quorate("log", "create", topic)
        site.nodes.wait_healthy()
        connection.send(OffsetRequest[2](-1, 0, [(topic, [(0, -1)])]))
      finally:
        site.processes[1].send_signal(signal.SIGCONT)
      return connection.receive().topics[0][1][0][1] != UNKNOWN_TOPIC

  check(any(is_known(f"unheard{number}") for number in range(5)), "the topics are unknown")  # a busy machine may outlast the wait of one second


if __name__ == "__main__":
  tap.run([reading_back, lists, defaults, sizes, bounds, append_time, unheard], running)
