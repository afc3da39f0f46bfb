"""A group of confluent-kafka's consumers changes to the consumer protocol and back while records arrive. ../kafka_ecosystem.py runs this program."""

import sys
import time

from confluent_kafka import Consumer, ConsumerGroupType, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic

brokers, strategy = {"bootstrap.servers": sys.argv[1]}, sys.argv[2]
topic = f"_{strategy}"  # this name needs an alias
admin, producer = AdminClient(brokers), Producer({**brokers, "enable.idempotence": True})
members, owners, sent, read = [], {}, [], []


def assigned(member, partitions):
  for one in partitions:
    assert owners.setdefault(one.partition, member) is member, f"partition {one.partition} has two owners"


def revoked(_, partitions):
  for one in partitions:
    del owners[one.partition]


def lost(_, partitions):
  raise AssertionError(f"a member has lost {partitions}")


def start(subscription, settings):
  members.append(Consumer({**brokers, "group.id": topic, "auto.offset.reset": "earliest", **settings}))
  members[-1].subscribe([subscription], on_assign=assigned, on_revoke=revoked, on_lost=lost)


def settle(kind, partitions):
  """Wait until the group has this type, all members have partitions, and all records are read."""
  for partition in range(2):
    sent.append(str(len(sent)).encode())
    producer.produce(topic, sent[-1], partition=partition)
  deadline = time.monotonic() + 90
  while True:
    for message in (message for member in members for message in member.consume(10, 0.1)):
      assert not message.error(), message.error()
      read.append(message.value())
    try:
      group = admin.describe_consumer_groups([topic])[topic].result()
    except KafkaException:  # the admin client does not follow a coordinator that moves
      assert time.monotonic() < deadline
      continue
    state = (group.type, group.state.name, len(owners), set(owners.values()), set(read))
    if state == (kind, "STABLE", partitions, set(members), set(sent)):
      break
    assert time.monotonic() < deadline, state
  assert sum(len(member.assignment.topic_partitions) for member in group.members) == partitions
  assert topic in [one.group_id for one in admin.list_consumer_groups(types={kind}).result().valid]


classic = {"partition.assignment.strategy": strategy, "heartbeat.interval.ms": 300}
admin.create_topics([NewTopic(topic, 2, 1)])[topic].result()
start(topic, classic)
settle(ConsumerGroupType.CLASSIC, 2)
start(f"^_{strategy[:4]}[a-z-]+", {"group.protocol": "consumer"})
settle(ConsumerGroupType.CONSUMER, 2)
input(f"{topic}\n")  # the test now restarts the coordinator
settle(ConsumerGroupType.CONSUMER, 2)
members.pop(0).close()
admin.create_partitions([NewPartitions(topic, 3)])[topic].result()
settle(ConsumerGroupType.CONSUMER, 3)
start(topic, classic)
settle(ConsumerGroupType.CONSUMER, 3)
members.pop(0).close()
settle(ConsumerGroupType.CLASSIC, 3)
members.pop().close()
assert sorted(read) == sorted(sent), read
