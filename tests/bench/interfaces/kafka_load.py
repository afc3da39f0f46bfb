"""The loads through confluent-kafka. README.md describes the arguments and the output. $KAFKA_SETTINGS holds the client's settings as JSON."""
import contextlib
import functools
import json
import os
import sys
from pathlib import Path
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition

row, topic, path, keying = sys.argv[1:]
values = Path(path).read_bytes().splitlines()
records = [(value[6:14] if keying == "keyed" else None, value) for value in values]
sent = len(values), sum(map(len, values))
settings = json.loads(os.environ["KAFKA_SETTINGS"])


@functools.cache
def open_producer() -> Any:
  names = {"transactional.id": f"bench-{os.getpid()}"} if row == "transaction" else {}
  producer = Producer({**settings, **names, "enable.idempotence": True, "queue.buffering.max.messages": len(records)})
  if names:
    producer.init_transactions(60)
  return producer


@functools.cache
def open_consumer(group: str = "unused") -> tuple[Any, list[int]]:
  """Returns the topic's partitions too. A short wait keeps one round's last fetch from delaying the next round."""
  consumer = Consumer({**settings, "group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": row == "group", "fetch.wait.max.ms": 50})
  return consumer, list(consumer.list_topics(topic, 60).topics[topic].partitions)


def on_delivery(error: object, _: object) -> None:
  if error:
    raise KafkaException(error)


def consume(consumer: Any, wanted: int) -> tuple[int, int]:
  count = size = 0
  while count < wanted and (messages := consumer.consume(min(1000, wanted - count), 60)):
    for message in messages:
      count += 1
      size += len(message.value())
  return count, size


def append(_: str) -> tuple[int, int]:
  producer = open_producer()
  for key, value in records:
    producer.produce(topic, value, key, on_delivery=on_delivery)
  producer.flush()
  return sent


def read(_: str) -> tuple[int, int]:
  consumer, partitions = open_consumer()
  consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in partitions])
  found = consume(consumer, len(records))
  consumer.unassign()
  return found


def group(name: str) -> tuple[int, int]:
  with contextlib.closing(open_consumer(name)[0]) as member:
    member.subscribe([topic])
    return consume(member, len(records))


def transaction(_: str) -> tuple[int, int]:
  producer = open_producer()
  for first in range(0, len(records), 10):
    producer.begin_transaction()
    for key, value in records[first:first + 10]:
      producer.produce(topic, value, key, on_delivery=on_delivery)
    producer.commit_transaction(60)
  return sent


def search(since_ns: str) -> tuple[int, int]:
  consumer, partitions = open_consumer()
  sizes = []
  for _ in records:
    consumer.assign(consumer.offsets_for_times([TopicPartition(topic, partition, int(since_ns) // 10**6) for partition in partitions], 60))
    sizes.append(consume(consumer, 1)[1])
    consumer.unassign()
  return len(sizes), sum(sizes)


for line in sys.stdin:
  print(*globals()[row](line.strip()), flush=True)
