"""The scenario of ../kafka_ecosystem.py for confluent-kafka."""

import json
import sys

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, NewTopic

scenario = json.load(sys.stdin)
topic, brokers = scenario["topic"], {"bootstrap.servers": ",".join(scenario["brokers"])}


def connect(codec, in_transaction):
  producer = Producer({**brokers, "enable.idempotence": True, "compression.type": codec, **({"transactional.id": topic} if in_transaction else {})})
  if in_transaction:
    producer.init_transactions()
    producer.begin_transaction()
  producer.list_topics(topic)  # or else it learns the topic only at its next scan, a second later
  return producer


def produce(codec, ending, records):
  producer, errors = connect(codec, ending), []
  for record in records:
    producer.produce(topic, headers={"codec": codec}, on_delivery=lambda error, _: errors.append(error), **record)
  producer.flush()
  assert errors == [None] * len(records), errors
  if ending:
    getattr(producer, f"{ending}_transaction")()


def consume(group, in_transaction):
  consumer = Consumer({**brokers, "group.id": f"{topic}-{group}", "auto.offset.reset": "earliest", "enable.auto.commit": False, "check.crcs": True,
                       "group.protocol": sys.argv[1]})
  consumer.subscribe([topic])
  for _ in range(scenario["count"]):
    message = consumer.poll()
    assert not message.error(), message.error()
    print(json.dumps([message.partition(), message.offset(), message.key(), message.value(), dict(message.headers())], default=bytes.decode))
  if in_transaction:
    producer = connect("none", True)
    producer.send_offsets_to_transaction(consumer.position(consumer.assignment()), consumer.consumer_group_metadata())
    producer.commit_transaction()
  else:
    consumer.commit(asynchronous=False)
  consumer.close()


admin = AdminClient(brokers)
admin.create_topics([NewTopic(topic, 2, 3)])[topic].result()
for one in scenario["rounds"]:
  produce(**one)
consume("plain", False)
consume("transactional", True)
