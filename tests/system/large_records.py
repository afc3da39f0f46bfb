#!/usr/bin/python3
"""Records of up to 32 MiB: in every interface, and with restarts, retention, compaction and backups."""

import base64
import glob
import os
import random
import shutil
import subprocess
import time
import urllib.error
import urllib.request
import zlib

from confluent_kafka import Consumer, Producer, TopicPartition

import tap
from cluster import wait_for, wait_for_data
from gateways import batch
from kafka_topics import TOO_LARGE, running
from segments import wait_settled
from space import MIB, taken_bytes
from tap import check, equal

SOURCE = base64.b64encode(random.Random(1).randbytes(25 * MIB))


def value(number, size_bytes):
  return SOURCE[number:number + size_bytes]


def digests(values):
  return [(len(one), zlib.crc32(one)) for one in values]


def create(site, log, *options):
  site.nodes.quorate("log", "create", log, "--partitions", "1", "--record-max", "100M", *options)
  site.nodes.leader(log)


def read(site, log, *options):
  return digests(site.nodes.quorate("read", log, *options).stdout.split(b"\n")[:-1])


def http(site, path, body=None, headers=None):
  request = urllib.request.Request(f"http://{site.daemons.address(1)}/v1/{path}", body, {"Content-Type": "application/octet-stream", **(headers or {})})
  try:
    with urllib.request.urlopen(request, timeout=120) as answer:
      return answer.status, answer.read()
  except urllib.error.HTTPError as error:
    return error.code, error.read()


def kafka_settings(site):
  return {"bootstrap.servers": site.bootstrap(), "message.max.bytes": 40 * MIB, "log_level": 0}


def consume(site, log, count):
  consumer = Consumer({**kafka_settings(site), "group.id": "unused", "enable.auto.commit": False, "check.crcs": True})
  consumer.assign([TopicPartition(log, 0, 0)])
  values = [message.value() for message in consumer.consume(count, 120)]
  consumer.close()
  return digests(values)


def interfaces(site):
  """The CLI, transactions, HTTP and Kafka write 32 MiB, and read each other's records"""
  values = [value(number, 32 * MIB) for number in range(4)]
  create(site, "huge")
  site.nodes.quorate("append", "huge", input=values[0])
  site.nodes.quorate("transaction", "run", input=b'{"log": "huge", "data": "%s"}' % values[1])
  for _ in range(2):
    equal(http(site, "logs/huge/records?key=k", values[2], {"Idempotency-Key": "once"})[0], 200, "the status of HTTP")
  producer = Producer({**kafka_settings(site), "enable.idempotence": True})
  producer.produce("huge", values[3], key="k")
  equal(producer.flush(120), 0, "unacknowledged records")
  equal(read(site, "huge"), digests(values), "what the CLI reads")
  equal(consume(site, "huge", 4), digests(values), "what librdkafka reads")
  equal(read(site, "huge", "--since", "1h", "--count", "1"), digests(values[:1]), "a read by time")
  check(values[3] in http(site, "logs/huge/records?last=1")[1], "HTTP returns another record")
  check(b"32 MiB" in site.nodes.quorate("append", "huge", input=value(0, 33 * MIB), check=False).stderr, "the CLI names no limit")
  equal(http(site, "logs/huge/records", value(0, 33 * MIB))[0], 413, "the status for 33 MiB")
  with site.connect() as connection:
    equal(connection.produce("huge", batch(value(0, 33 * MIB)))[0], TOO_LARGE, "a batch of 33 MiB")
  site.nodes.quorate("log", "delete", "huge", "--yes")


def a_raised_limit(site):
  """Writers, transactors and Kafka's sessions that are already open follow a raised limit"""
  large = value(0, 5 * MIB)
  create(site, "raised", "--record-max", "0")
  with site.connect() as connection:
    sends = [lambda body: http(site, "logs/raised/records", body)[0] == 200,
             lambda body: http(site, "transactions", b'{"log": "raised", "data": "%s"}' % body, {"Content-Type": "application/x-ndjson"})[0] == 200,
             lambda body: connection.produce("raised", batch(body))[0] == 0]
    for send in sends:
      check(not send(large), "a log without its own limit took 5 MiB")
      wait_for(lambda send=send: send(b"small"), 60, "a small record")
    site.nodes.quorate("log", "alter", "raised", "--record-max", "6M")
    check(b"record_max_bytes,6291456" in site.nodes.quorate("log", "settings", "raised", "-o", "csv").stdout, "the settings lack the limit")
    for send in sends:
      wait_for(lambda send=send: send(large), 60, "a large record")
  equal(read(site, "raised"), digests([b"small"] * 3 + [large] * 3), "the records")


def conditions(site):
  """A large record meets its expected offset, and a large batch of small ones is refused whole"""
  create(site, "guarded")
  bodies = [(value(0, MIB), "0"), (value(1, MIB), "0"), (b"%s\n" % value(2, 1000) * 1000, "1")]
  statuses = [http(site, f"logs/guarded/records?expect_offset={offset}", body, {"Content-Type": "text/plain"})[0] for body, offset in bodies]
  equal((statuses, read(site, "guarded")), ([200, 409, 413], digests([bodies[0][0]])), "the statuses and the records")


def kafka_batches(site):
  """A large batch can be aborted, repeated, entered in its middle, and found by its timestamps"""
  create(site, "batches")
  producer = Producer({**kafka_settings(site), "transactional.id": "large", "compression.type": "lz4"})
  producer.init_transactions(120)
  for number, end in enumerate((producer.abort_transaction, producer.commit_transaction)):
    producer.begin_transaction()
    producer.produce("batches", value(number, 2 * MIB))
    producer.flush(120)
    end(120)
  values, later_ms = [value(number, MIB) for number in range(3)], int(time.time() * 1000) + 600000
  data = batch(*values, producer=(7, 0, 0), times_ms=[later_ms + number for number in range(3)])
  with site.connect() as connection:
    equal([connection.produce("batches", data) for _ in range(2)], [(0, 2)] * 2, "a batch and its repetition")
    equal(connection.search("batches", later_ms + 1), (0, later_ms + 1, 3), "the search")
  equal(consume(site, "batches", 4), digests([value(1, 2 * MIB), *values]), "the committed records")
  equal(read(site, "batches", "--from", "3"), digests(values[1:]), "the rest of the batch")
  equal([read(site, "batches", "--last", count) for count in "24"], [digests(values[1:]), digests([value(1, 2 * MIB), *values])], "the last records")


def compaction(site):
  """Compaction keeps large values and large keys, also after the limit was lowered"""
  create(site, "table")
  rows = [(b"a", value(0, 3 * MIB)), (value(1, 2 * MIB), b"old"), (b"b", b"small"), (b"a", value(2, 5 * MIB)), (value(1, 2 * MIB), b""),
          (b"c", value(3, 600000))]
  site.nodes.quorate("append", "table", "--key-separator", " ", input=b"\n".join(b" ".join(row) for row in rows))
  site.nodes.quorate("log", "alter", "table", "--record-max", "0", "--compaction", "on", "--compact-every", "1s", "--yes")
  survivors = digests(one for _, one in rows[2:])
  wait_for_data(lambda: read(site, "table") == survivors, 120, "compaction")
  equal(consume(site, "table", 4), survivors, "what librdkafka reads")


def faults_and_retention():
  """Records stay whole when the leader dies in one, when retention deletes others, on a new replica and in a backup"""
  values = [value(number, 3 * MIB + number) for number in range(16)]
  with tap.small_cluster({"storage": {"snapshot": "2M"}}, logs=("demo:record_max=4M,retention_bytes=10M",)) as nodes:
    nodes.start()
    nodes.wait_healthy()
    with nodes.popen("append", "demo", "--timeout", "120", stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as writer:
      for number, one in enumerate(values):
        writer.stdin.write(one + b"\n")
        if number == 6:
          nodes.kill(dead := nodes.leader())
    equal(writer.returncode, 0, "the writer's exit status")
    wait_for(lambda: sum(map(taken_bytes, glob.glob(f"{nodes.data(nodes.leader())}/*/000000000000000[0-9].seg"))) == 0, 60, "the first segments are deleted")
    nodes.start(dead)
    nodes.wait_converged()
    wait_settled(nodes, dead)
    backup = os.path.join(nodes.directory, "backup")
    nodes.quorate("backup", nodes.data(dead), "-o", backup)
    nodes.stop()
    for node in nodes.nodes:
      shutil.rmtree(nodes.data(node))
      subprocess.run([nodes.binary("quorate"), "restore", backup, nodes.data(node), "--node", str(node)], check=True, capture_output=True, timeout=120)
    nodes.start()
    nodes.wait_healthy()
    equal(digests(nodes.quorate("read", "demo", "--from", "12").stdout.split()), digests(values[12:]), "the newest 10 MiB")


if __name__ == "__main__":
  tap.run([interfaces, a_raised_limit, conditions, kafka_batches, compaction, faults_and_retention], running)
