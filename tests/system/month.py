#!/usr/bin/python3
"""A month in about ten minutes: three machines with the default storage settings and a fast clock.

Every day has lone records, a burst, tombstones, a new topic, new consumer groups and new transactional ids. Machines 2 and 3 restart in turns.
Machine 1 never does, so that its leaks add up.
"""

import argparse
import collections
import contextlib
import json
import os
import re
import statistics
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

import rdkafka
import tap
from cluster import Cluster, Daemons, wait_for, wait_for_data
from fast_clock import FastClock
from gateways import Gateways
from space import MIB, group_bytes
from tap import check, diag, equal
from traffic import stop_and_compare

DAY_S = 86400
SHIFTS = 4  # of a day; the clock moves after each
SHIFT_S = 4  # at least, because spare space returns by the count of a node's ticks
KEPT_DAYS = 2
LATE_SHIFTS = 6  # A coordinator reviews a group once in a shift. Two reviews find it unused, and an election can make a review fail.
SIZED_BYTES = MIB
LONE_RECORDS = 60
WARM_DAYS = 5
COLD_MIB = 96  # more than a window and the read cache together
SETTINGS = {"control": {"nodes": "1,2,3"}, "dataplane": {**tap.PATIENT["dataplane"], "idle": "thrifty"}}
TOPICS = {"events": {"retention.ms": KEPT_DAYS * DAY_S * 1000}, "paid": {"retention.ms": KEPT_DAYS * DAY_S * 1000}, "sized": {"retention.bytes": SIZED_BYTES},
          "table": {"cleanup.policy": "compact"}}


def memory_of(folder, has_pools):
  """The resident MiB outside a node's pools, and the size of those. Its windows and buffers are mappings of a fixed size, which fill over weeks."""
  with open(f"{folder}/smaps", encoding="utf-8") as smaps:
    mappings = [(int(size) / 1024, int(used) / 1024) for size, used in re.findall(r"^Size: +(\d+).*?^Anonymous: +(\d+)", smaps.read(), re.M | re.S)]
  pools = [(size, used) for size, used in mappings if has_pools and 64 < size < 1024]
  return sum(used for _, used in mappings) - sum(used for _, used in pools), sum(size for size, _ in pools)


class Month:
  def __init__(self, nodes, stack):
    self.nodes, self.clock = nodes, FastClock(nodes.directory)
    self.gateways, self.daemons = Gateways(nodes, flags=("--offsets-retention", "2d"), loops=1), stack.enter_context(Daemons(nodes))
    stack.callback(self.gateways.kill_all)
    self.start(*nodes.nodes)
    self.common = {"bootstrap.servers": self.gateways.bootstrap(), "log_level": 0, "reconnect.backoff.max.ms": 200}
    self.admin = AdminClient(self.common)
    self.producer = Producer({**self.common, "enable.idempotence": True, "linger.ms": 0})
    self.acknowledged = collections.defaultdict(list)  # by topic: (offset, value, time)
    self.groups = []  # one for each shift
    self.usage = []
    for topic, settings in TOPICS.items():
      self.create(topic, 1, settings)
    self.warm_up()

  def warm_up(self):
    """Make machine 1 take the bounded memory that it would otherwise take on random days: for the node's read cache, and for the daemon's compactions."""
    self.nodes.quorate("log", "create", "cold", "--nodes", "1")
    self.nodes.quorate("append", "cold", input=(b"x" * 65535 + b"\n") * 16 * COLD_MIB)
    self.nodes.quorate("read", "cold")
    self.nodes.quorate("log", "create", "keyed", "--nodes", "1", "--compaction", "on", "--compact-every", "1s")
    self.nodes.quorate("append", "keyed", "-K", ":", input=b"key:old\nkey:new\n")
    wait_for(lambda: b"old" not in self.nodes.quorate("read", "keyed").stdout, 120, "a compaction by daemon 1")
    for log in ("cold", "keyed"):
      self.nodes.quorate("log", "delete", log, "--yes")

  def start(self, *machines):
    with self.clock.applied():
      for programs in (self.nodes, self.daemons, self.gateways):
        programs.start(*machines)
    self.nodes.wait_healthy()

  def restart(self, machine, crashes):
    self.gateways.kill(machine)
    for programs in (self.daemons, self.nodes):
      (programs.kill if crashes else programs.stop)(machine)
    self.send("events", [f"without machine {machine}"])
    self.start(machine)

  def create(self, topic, partitions, settings):
    self.admin.create_topics([NewTopic(topic, partitions, 3, config=settings)], operation_timeout=60)[topic].result(90)

  def send(self, topic, values, producer=None, key=None):
    producer, reports, sent = self.producer if producer is None else producer, [], self.clock.now()
    for value in values:
      producer.produce(topic, value, key, partition=0, on_delivery=lambda error, message: reports.append((error, message.offset())))
    equal(producer.flush(120), 0, f"unanswered records of {topic}")
    for value, (error, offset) in zip(values, reports):
      equal(error, None, f"the result of a record of {topic}")
      self.acknowledged[topic].append((offset, value, sent))

  def transact(self, name):
    producer = Producer({**self.common, "transactional.id": name, "linger.ms": 0})
    producer.init_transactions(120)
    producer.list_topics("paid", 60)
    for number in range(8):
      producer.begin_transaction()
      self.send("paid", [f"{name} {number}"], producer)
      if number == 3:
        self.acknowledged["paid"].pop()
      (producer.abort_transaction if number == 3 else producer.commit_transaction)(120)

  def consume(self, group):
    settings = {"group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False, "session.timeout.ms": 10000}
    with contextlib.closing(Consumer({**self.common, **settings})) as consumer:
      consumer.subscribe(["events"])
      wait_for_data(lambda: rdkafka.records(consumer.consume(1, 0.1)), 120, f"a record for {group}")
      consumer.commit(offsets=[TopicPartition("events", 0, self.acknowledged["events"][-1][0])], asynchronous=False)
    self.groups.append(group)
    # A consumer tries only once to leave. If its coordinator has just changed, the session must end in real time: each move of the clock renews it.
    wait_for(lambda: self.list_groups().get(group) == "Empty", 120, f"{group} is empty")

  def list_groups(self):
    """The state of each group. Some groups are missing while their coordinator changes."""
    with contextlib.suppress(KafkaException):
      return {group.id: group.state for group in self.admin.list_groups(timeout=10)}
    return {}

  def work(self, name):
    for number in range(LONE_RECORDS):
      self.send("events", [f"{name} {number}"])
    self.send("sized", [f"{name} {number:010000}" for number in range(50)])
    self.send("table", [f"secret of {name}.", None], key=name)
    self.send("table", [name], key="latest")
    self.transact(name)
    self.consume(name)

  def read(self, topic):
    """Expiry may overtake a reader, which then fails."""
    def attempt():
      done = self.nodes.quorate("read", topic, "-o", "json", check=False)
      check(done.returncode == 0 or b"is gone" in done.stderr, f"reading {topic}: {done.stderr}")
      return done if done.returncode == 0 else None

    return [(record["offset"], record["data"]) for record in map(json.loads, wait_for_data(attempt, 60, f"a read of {topic}").stdout.splitlines())]

  def newest_missing(self, topic):
    """The topic must hold exactly a suffix of its records. Returns the time of the record before it, and that suffix."""
    got, wanted = self.read(topic), self.acknowledged[topic]
    gone = len(wanted) - len(got)
    check(got == [record[:2] for record in wanted[gone:]], f"the {len(got)} records of {topic} are not the last acknowledged ones")
    return wanted[gone - 1][2] if gone else 0, wanted[gone:]

  def has_expired_on_time(self, topic):
    missing, kept = self.newest_missing(topic)
    limit = self.clock.now() - KEPT_DAYS * DAY_S
    check(missing < limit, f"a record of {topic} went {missing - limit:.0f} s early")
    return kept[0][2] > limit - 600

  def verify(self, day):
    for topic in ("events", "paid"):
      wait_for_data(lambda topic=topic: self.has_expired_on_time(topic), 60, f"the old records of {topic} expire")
    missing, kept = self.newest_missing("sized")
    check(not missing or sum(len(record[1]) for record in kept) > 0.9 * SIZED_BYTES, f"sized has only {len(kept)} records")
    table = self.read("table")
    equal(table[-1], self.acknowledged["table"][-1][:2], "the table's latest value")
    check(not any(f"secret of {day - 2}-" in value for _, value in table), f"a deleted value is readable after two days: {table}")
    needed, allowed = set(self.groups[-KEPT_DAYS * SHIFTS:]), set(self.groups[-KEPT_DAYS * SHIFTS - LATE_SHIFTS:])
    wait_for_data(lambda: needed <= set(self.list_groups()) <= allowed, 120, f"the groups of the last {KEPT_DAYS} days remain, and older ones expire")

  def measure(self):
    usage = {f"disk {node}": sum(group_bytes(self.nodes, node).values()) / MIB for node in self.nodes.nodes}
    for name, programs in (("node", self.nodes), ("daemon", self.daemons), ("gateway", self.gateways)):
      folder = f"/proc/{programs.processes[1].pid}"
      usage[f"memory {name}"], pools = memory_of(folder, has_pools=name == "node")
      usage.setdefault("pools", pools)
      usage[f"files {name}"] = len(os.listdir(f"{folder}/fd"))
    self.usage.append(usage)
    diag(f"day {len(self.usage)}: " + ", ".join(f"{name} {value:.4g}" for name, value in usage.items()))

  def live(self, day):
    for shift in range(SHIFTS):
      end = time.monotonic() + SHIFT_S
      self.clock.advance(DAY_S // SHIFTS)
      self.work(f"{day}-{shift}")
      if shift == 1 and day % 2 == 1:
        self.restart(2 + day // 2 % 2, crashes=day % 3 != 0)
      time.sleep(max(0, end - time.monotonic()))
    self.nodes.wait_healthy()
    self.create(f"day-{day}", 4, {})
    self.send(f"day-{day}", ["x" * 1000] * 500, Producer({**self.common, "enable.idempotence": True}))
    if day > 0:
      old = f"day-{day - 1}"
      equal(self.newest_missing(old)[0], 0, f"the time of a record that {old} has lost")
      self.admin.delete_topics([old], operation_timeout=60)[old].result(90)
    self.verify(day)
    self.measure()


def month():
  """No acknowledged record goes before its time or stays long after it, and disk, memory and open files level off"""
  with Cluster(tap.BUILD, settings=SETTINGS) as nodes, contextlib.ExitStack() as stack:
    site = Month(nodes, stack)
    for day in range(DAYS):
      site.live(day)
    diag(nodes.quorate("log", "list").stdout.decode() + str({name: size >> 10 for name, size in sorted(group_bytes(nodes, 1).items())}))
    days = site.usage[WARM_DAYS:]
    for name in days[0]:
      early, late = max(usage[name] for usage in days[:len(days) // 2]), statistics.median_low(usage[name] for usage in days[-3:])
      check(late <= (1 if name == "memory node" else 1.1) * early + 4, f"{name} has grown from {early:.4g} to {late:.4g}")
    wait_for(lambda: nodes.replicas("kafka.transactions")[1]["log_bytes"] < MIB, 120, "kafka.transactions is short")
    site.gateways.stop()
    site.daemons.close()
    stop_and_compare(nodes, [(topic, 0) for topic in TOPICS])
    for node in nodes.nodes:
      holders = [name for name, data in tap.contents_below(nodes.data(node)) if b"secret of 0-" in data and not name.startswith("journal")]
      equal(holders, [], f"the files of node {node} with a value that was deleted on the first day")


if __name__ == "__main__":
  parser = argparse.ArgumentParser(description=__doc__)
  parser.add_argument("--days", type=int, default=30, help=f"at least {WARM_DAYS + 2}")
  DAYS = max(parser.parse_args().days, WARM_DAYS + 2)
  tap.run([month])
