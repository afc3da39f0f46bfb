"""For ../kafka_ecosystem.py: commits a group's offsets in a transaction before and after all brokers were down. Each input() waits for the test."""

import sys
import time

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

errors = []
producer = Producer({"bootstrap.servers": sys.argv[1], "transactional.id": "outage", "error_cb": lambda error: errors.append(error.code())})
group = Consumer({"group.id": "outage"}).consumer_group_metadata()


def commit(pause_s):
  producer.list_topics("syslog", 60)
  time.sleep(2)  # a connection that opens later would wake the producer by chance
  producer.begin_transaction()
  producer.send_offsets_to_transaction([TopicPartition("syslog", 0, 0)], group, 40)
  time.sleep(pause_s)
  producer.commit_transaction(60)


producer.init_transactions(60)
commit(3)  # the gateway takes this producer for hung
input("kill\n")
for _ in range(300):
  if KafkaError._ALL_BROKERS_DOWN not in errors:
    producer.poll(0.1)
input("start\n")
commit(0)
