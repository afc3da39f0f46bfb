#!/usr/bin/python3
"""Debian's kcat, librdkafka and python3-kafka against the Kafka gateway, unchanged."""

import json
import subprocess
import threading
import time

import confluent_kafka
import kafka

import gateways
import rdkafka
import tap
from cluster import mortal, wait_for, wait_for_data
from tap import check, equal

LOGS = ("codecs", "java", "native", "shared:partitions=4", "static:partitions=2", "faults:partitions=3")
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")


def kcat(site, *arguments, **options):
  done = subprocess.run(mortal(["kcat", "-b", site.bootstrap(), *arguments]), capture_output=True, timeout=120, check=False, **options)
  equal(done.returncode, 0, f"the status of kcat, which said {done.stderr!r}")
  return done.stdout


def read_json(site, log, *arguments):
  return [json.loads(line) for line in site.nodes.quorate("read", log, "--output", "json", *arguments).stdout.splitlines()]


def compressions(site):
  """kcat writes with each compression; kcat and `quorate read` get the same records, also from inside a batch"""
  lines = b""
  for codec in CODECS:
    part = b"".join(b"%s-%d:%s\n" % (codec.encode(), number, b"value " * 20) for number in range(100))
    kcat(site, "-P", "-t", "codecs", "-z", codec, "-K", ":", "-H", f"codec={codec}", "-X", "enable.idempotence=true", "-X", "linger.ms=500", input=part)
    lines += part
  equal(kcat(site, "-C", "-t", "codecs", "-e", "-K", ":", "-X", "check.crcs=true"), lines, "what kcat reads")
  with site.connect() as connection:
    equal([connection.fetch("codecs", 100 * number + 50)[2][22] & 7 for number in range(5)], list(range(5)), "the stored compressions")
  records = read_json(site, "codecs")
  equal("".join(f"{record['key']}:{record['data']}\n" for record in records).encode(), lines, "what quorate reads")
  equal([record["headers"] for record in records[::100]], [[{"name": "codec", "value": codec}] for codec in CODECS], "the headers")
  equal([record["key"] for record in read_json(site, "codecs", "--from", "198", "--count", "3")], ["gzip-98", "gzip-99", "snappy-0"], "three records")


def python_client(site):
  """python3-kafka writes Java's framing of snappy, null values and timestamps, and reads them in a group"""
  producer = kafka.KafkaProducer(bootstrap_servers=site.bootstrap(), compression_type="snappy", acks="all", linger_ms=10000, batch_size=1 << 17)
  sent = [(b"long", b"text " * 20000, 1000), (b"gone", None, 2000), (None, b"", 3000)]
  results = [producer.send("java", key=key, value=value, timestamp_ms=time_ms) for key, value, time_ms in sent]
  producer.close(60)
  equal([result.get(0).offset for result in results], [0, 1, 2], "the offsets")
  consumer = kafka.KafkaConsumer("java", bootstrap_servers=site.bootstrap(), group_id="python", auto_offset_reset="earliest", consumer_timeout_ms=60000)
  equal([(record.key, record.value, record.timestamp) for _, record in zip(sent, consumer)], sent, "the records")
  consumer.commit()
  equal(consumer.committed(kafka.TopicPartition("java", 0)), 3, "the committed offset")
  consumer.close()
  native = [(record.get("key"), record["data"]) for record in read_json(site, "java")]
  equal(native, [("long", "text " * 20000), ("gone", ""), (None, "")], "what quorate reads")


def native_records(site):
  """kcat reads Quorate's own records with their keys, headers and times"""
  start_ms = int(time.time() * 1000)
  site.nodes.quorate("append", "native", input=b"plain\n" + b"x" * 100000 + b"\n")
  rich = {"key": "ada", "data": "paid", "headers": [{"name": "trace", "value": "7"}], "timestamp": "2020-01-01T00:00:00Z"}
  site.nodes.quorate("append", "native", "--input", "json", input=json.dumps(rich).encode())
  records = [json.loads(line) for line in kcat(site, "-C", "-t", "native", "-e", "-J", "-X", "check.crcs=true").splitlines()]
  equal([(record["offset"], record["key"], record["payload"], record.get("headers")) for record in records],
        [(0, None, "plain", None), (1, None, "x" * 100000, None), (2, "ada", "paid", ["trace", "7"])], "the records")
  check(abs(records[0]["ts"] - start_ms) < 600000 and records[2]["ts"] == 1577836800000, f"the timestamps {[record['ts'] for record in records]}")


class Member:
  """A consumer of librdkafka that polls in a thread of its own."""

  def __init__(self, site, topic, **settings):
    self.values, self.revocations = [], 0
    self.consumer = confluent_kafka.Consumer({"bootstrap.servers": site.bootstrap(), "group.id": topic, "auto.offset.reset": "earliest", "log_level": 0,
                                              "heartbeat.interval.ms": 200, "session.timeout.ms": 60000, "auto.commit.interval.ms": 200,
                                              "topic.metadata.refresh.interval.ms": 1000, "reconnect.backoff.max.ms": 500, **settings})
    self.consumer.subscribe([topic], on_revoke=self.on_revoke)
    self.is_stopped = False
    self.thread = threading.Thread(target=self.poll, daemon=True)
    self.thread.start()

  def on_revoke(self, _, partitions):
    self.revocations += len(partitions)

  def poll(self):
    while not self.is_stopped:
      self.values += [message.value() for message in rdkafka.records(self.consumer.consume(1000, 0.1))]

  def partitions(self):
    return sorted(place.partition for place in self.consumer.assignment())

  def close(self):
    self.is_stopped = True
    self.thread.join(60)
    self.consumer.close()


def cooperative_rebalancing(site):
  """With cooperative rebalancing, a second member takes half of the partitions, and no record is read twice"""
  settings = {"partition.assignment.strategy": "cooperative-sticky"}
  first = Member(site, "shared", **settings)
  wait_for(lambda: len(first.partitions()) == 4, 60, "one member has all partitions")
  second = Member(site, "shared", **settings)
  wait_for(lambda: len(first.partitions()) == len(second.partitions()) == 2, 60, "each member has two partitions")
  equal((sorted(first.partitions() + second.partitions()), first.revocations), ([0, 1, 2, 3], 2), "the partitions, and how many moved")
  kcat(site, "-P", "-t", "shared", "-K", ":", input=b"".join(b"%d:%d\n" % (number, number) for number in range(400)))
  wait_for_data(lambda: len(first.values) + len(second.values) >= 400, 60, "400 records")
  second.close()
  wait_for(lambda: len(first.partitions()) == 4, 60, "the first member has all partitions again")
  first.close()
  equal(sorted(map(int, first.values + second.values)), list(range(400)), "the records")


def static_members(site):
  """A static member restarts without a rebalance, as the leader and as a follower"""
  members = {name: Member(site, "static", **{"group.instance.id": name}) for name in "ab"}
  wait_for(lambda: all(len(member.partitions()) == 1 for member in members.values()), 60, "each member has a partition")
  for name, other in ("ab", "ba"):
    held, revocations = members[name].partitions(), members[other].revocations
    members[name].close()
    members[name] = Member(site, "static", **{"group.instance.id": name})
    wait_for(lambda name=name, held=held: members[name].partitions() == held, 60, "the member has its partition again")
    equal(members[other].revocations, revocations, "the other member's revocations")
  for member in members.values():
    member.close()


def faults(site):
  """While each gateway and each node is killed in turn, an idempotent producer's records are stored once and in order, and a group reads all"""
  producer = confluent_kafka.Producer({"bootstrap.servers": site.bootstrap(), "enable.idempotence": True, "linger.ms": 1, "log_level": 0,
                                       "topic.metadata.refresh.interval.ms": 1000, "reconnect.backoff.max.ms": 500})
  member = Member(site, "faults")
  results, sent = [], []

  def send(count):
    for _ in range(count):
      producer.produce("faults", b"%d" % len(sent), partition=len(sent) % 3, on_delivery=lambda error, message: results.append(error or int(message.value())))
      sent.append(len(sent))
      producer.poll(0)

  def flows(goal):
    send(30)
    return len(results) >= goal

  for node in site.nodes.nodes:
    for victim in (site, site.nodes):
      send(3000)
      victim.kill(node)
      wait_for(lambda goal=len(sent) + 90: flows(goal), 120, "acknowledgements after a kill")
      victim.start(node)
  equal((producer.flush(120), [result for result in results if not isinstance(result, int)]), (0, []), "the pending and the failed records")
  stored = read_json(site, "faults")
  for partition in range(3):
    check([int(record["data"]) for record in stored if record["partition"] == partition] == sent[partition::3], f"partition {partition} has other records")
  wait_for_data(lambda: len(set(member.values)) == len(sent), 120, "the group has read all records")
  tap.diag(f"{len(sent)} records; the group read {len(member.values) - len(sent)} again")
  member.close()


tap.run([compressions, python_client, native_records, cooperative_rebalancing, static_members, faults], lambda: gateways.running(LOGS))
