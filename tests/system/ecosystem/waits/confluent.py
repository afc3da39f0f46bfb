"""The librdkafka clients of `scripts/bench waits`. waits_clients.py describes their arguments and output.

The topic "pipeline" is copied to "copies" in transactions. Its records count as acknowledged with the commit, and are read from "copies".
"""

import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

bootstrap, group, *topics = sys.argv[1:]
is_pipeline = topics[0] == "pipeline"
settings = {"bootstrap.servers": bootstrap, **({"debug": os.environ["RDKAFKA_DEBUG"]} if "RDKAFKA_DEBUG" in os.environ else {})}


def now():
  return b"%d" % (time.time_ns() // 1000)


def report(event, value=b"0"):
  os.write(1, b"%s %s %s\n" % (event.encode(), value, now()))


def produce():
  def on_delivery(error, message):
    if error or not is_pipeline:
      report("failed" if error else "acked", message.value())

  producer = Producer({**settings, "enable.idempotence": is_pipeline})
  while True:
    report("sent", value := now())
    producer.produce(topics[0], value, value, on_delivery=on_delivery)
    for topic in topics[1:]:
      producer.produce(topic, b"0")
    time.sleep(0.05)
    producer.poll(0)


def subscribe(name, wanted, commits=True):
  consumer = Consumer({**settings, "group.id": name, "enable.auto.commit": commits})
  consumer.subscribe(wanted, on_assign=lambda *_: report("assigned"))
  return consumer


def retry(call, *arguments):
  while True:
    try:
      return call(*arguments)
    except KafkaException as failure:
      if not failure.args[0].retriable():
        raise


def copy():
  consumer, producer = subscribe(group, topics[:1], False), Producer({**settings, "transactional.id": group})
  retry(producer.init_transactions)
  while True:
    if not (messages := [message for message in consumer.consume(10000, 0.1) if not message.error()]):
      continue
    try:
      producer.begin_transaction()
      for message in messages:
        producer.produce("copies", message.value(), message.key())
      retry(producer.send_offsets_to_transaction, consumer.position(consumer.assignment()), consumer.consumer_group_metadata())
      retry(producer.commit_transaction)
      for message in messages:
        report("acked", message.value())
    except KafkaException as failure:
      if not failure.args[0].txn_requires_abort():
        raise
      retry(producer.abort_transaction)
      for partition, offset in {message.partition(): message.offset() for message in reversed(messages)}.items():
        consumer.seek(TopicPartition(topics[0], partition, offset))


for work in (produce, copy) if is_pipeline else (produce,):
  threading.Thread(target=work, daemon=True).start()
reader = subscribe(f"{group}-copies", ["copies"]) if is_pipeline else subscribe(group, topics)
while True:
  if not (received := reader.poll()).error():
    report("read", received.value())
