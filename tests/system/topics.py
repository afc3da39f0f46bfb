"""Creates, fills and reads many topics through librdkafka."""

import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from cluster import Problem

PATIENCE_S = 280
REQUEST_PARTITIONS = 600


class Topics:
  def __init__(self, site, names, partitions):
    self.settings = {"bootstrap.servers": site.bootstrap(), "log_level": 0}
    self.names, self.partitions = list(names), partitions
    self.places = [(name, partition) for name in self.names for partition in range(partitions)]

  def create(self):
    admin = AdminClient(self.settings)
    step = max(1, REQUEST_PARTITIONS // self.partitions)
    for first in range(0, len(self.names), step):
      wanted = [NewTopic(name, self.partitions, 3) for name in self.names[first:first + step]]
      for future in admin.create_topics(wanted, operation_timeout=50).values():
        future.result()

  def write(self, value):
    """One record to each partition, acknowledged."""
    producer, errors = Producer({**self.settings, "enable.idempotence": True}), []
    for name, partition in self.places:
      producer.produce(name, value, partition=partition, on_delivery=lambda error, _: error and errors.append(error))
    if (left := producer.flush(PATIENCE_S)) or errors:
      raise Problem(f"{left} records are unacknowledged, and {len(errors)} have failed: {errors[:1]}")

  def read(self, count):
    """Each partition's values, once `count` for each have come or the time is over."""
    consumer = Consumer({**self.settings, "group.id": "unused", "enable.auto.commit": False})
    consumer.assign([TopicPartition(*place, OFFSET_BEGINNING) for place in self.places])
    values, until = {place: [] for place in self.places}, time.monotonic() + PATIENCE_S
    while any(len(some) < count for some in values.values()) and time.monotonic() < until:
      for message in consumer.consume(10000, 0.5):
        values[message.topic(), message.partition()].append(message.value())
    consumer.close()
    return values
