"""The programs of both protocols that chaos_protocols.py runs. Each is a process, which appends the events of chaos_history.py to its stdout.

A record's id is in a header, and determines every byte of its value. SIGTERM ends a program after its present operation.
An error that no fault explains ends the program, which fails the test.
"""

import collections
import contextlib
import itertools
import json
import os
import random
import signal
import sys
import time

import confluent_kafka
from confluent_kafka import KafkaException, TopicPartition

import rdkafka
from chaos_clients import quorate
from chaos_history import COPIES, LOGS, PARTITIONS, PLAIN, TABLE
from chaos_operator import PATIENCE_S
from tap import check, equal

KEYS, PAUSE_S, TRANSACTION_S = 40, 0.1, 10
# The errors of librdkafka that faults explain, besides rdkafka.OUTAGES:
REBALANCED = {"ILLEGAL_GENERATION", "UNKNOWN_MEMBER_ID", "REBALANCE_IN_PROGRESS"}  # a member of the copiers' group was killed or paused
EXPIRED = {"_FENCED", "INVALID_PRODUCER_EPOCH", "UNKNOWN_PRODUCER_ID", "_TIMED_OUT", "_MSG_TIMED_OUT",
           "_STATE", "_FATAL"}  # produce() reports an earlier error as the last two
PURGED = {"_PURGE_QUEUE", "_PURGE_INFLIGHT"}  # the records of a transaction that has failed, or is being aborted
LEADERLESS = {"_ALL_BROKERS_DOWN", "_UNKNOWN_PARTITION", "LEADER_NOT_AVAILABLE", "NOT_LEADER_FOR_PARTITION"}  # a query for offsets is not retried
# Shorter than the longest fault, so that clients give requests up, and repeat them at another gateway.
HASTY = {"socket.timeout.ms": 1500, "reconnect.backoff.max.ms": 500, "topic.metadata.refresh.interval.ms": 1000, "log_level": 0}


def note(*event):
  os.write(1, f"\t{json.dumps(event)}\n".encode())


def value_of(id):
  """Empty for a tombstone."""
  draw = random.Random(id)
  return id.encode() * draw.choice((0, *range(1, 12), 40, 600))


def note_read(reader, log, partition, offset, headers, value):
  id = dict(headers)["id"].decode()
  equal(value or b"", value_of(id), f"the value of {id}")
  note("read", reader, id, log, partition, offset)


class Worker:
  """Each role is a method. `name` is unique, and `slot` is shared with the processes that this one replaces."""

  def __init__(self, slot, name):
    self.slot, self.name, self.draw, self.numbers, self.is_ending = slot, name, random.Random(name), itertools.count(), False
    signal.signal(signal.SIGTERM, lambda *_: setattr(self, "is_ending", True))

  def rounds(self, pause_s=PAUSE_S):
    while not self.is_ending:
      yield
      time.sleep(self.draw.uniform(0, 2 * pause_s))

  def begin(self, places):
    """Returns the operation, and each record as (id, log, partition, key)."""
    operation = f"{self.name}.{next(self.numbers)}"
    note("begin", operation, places)
    return operation, [(f"{operation}/{index}", *place) for index, place in enumerate(places)]

  def begin_any(self, count):
    return self.begin([(self.draw.choice((*PLAIN, TABLE)), self.draw.randrange(PARTITIONS), f"k{self.draw.randrange(KEYS)}") for _ in range(count)])

  def begin_copies(self, log, headers):
    return self.begin([(log, self.draw.randrange(PARTITIONS), dict(pairs)["id"].decode()) for pairs in headers])


class Native(Worker):
  def __init__(self, slot, name, endpoints, cluster):
    super().__init__(slot, name)
    self.client = quorate.Client(endpoints, cluster, timeout=PATIENCE_S)

  @staticmethod
  def record(id, partition, key):
    return {"value": value_of(id), "key": key, "partition": partition, "headers": {"id": id, **({} if value_of(id) else {"quorate.tombstone": ""})}}

  def append(self):
    producers = {log: self.client.producer(log) for log in (*PLAIN, TABLE)}
    for _ in self.rounds():
      sent = []
      for operation, [(id, log, *place)] in (self.begin_any(1) for _ in range(3)):
        note("commit", operation)
        sent.append((operation, id, producers[log].send(**self.record(id, *place))))
      for operation, id, delivery in sent:
        note("placed", id, delivery.result()[1])
        note("done", operation)

  def run_transaction(self, transactor, operation, records, member=None):
    outcome = "aborted"
    try:
      with transactor.transaction() as transaction:
        if member:
          transaction.consume(member)
        for id, log, *place in records:
          transaction.send(log, **self.record(id, *place))
          if self.draw.random() < 1 / len(records):
            transaction.flush()
        if self.draw.random() < 0.2:
          transaction.abort()
        else:
          note("commit", operation)
          for part in transaction.commit():
            if part.records:
              note("placed", next(id for id, *place, _ in records if place == [part.log, part.partition]), part.offset)
          outcome = "done"
    except quorate.InDoubt:
      outcome = "in doubt"
    except quorate.Aborted:
      pass
    except (quorate.Conflict, quorate.Fenced):  # another member has taken a partition over
      if not member:
        raise
    note(outcome, operation)

  def transact(self):
    with self.client.transactor(timeout=TRANSACTION_S) as transactor:
      for _ in self.rounds():
        self.run_transaction(transactor, *self.begin_any(self.draw.randint(2, 5)))

  def copy(self, log="paxos-copy"):
    with self.client.transactor(timeout=TRANSACTION_S) as transactor, \
         self.client.consumer(COPIES[log], group=log, commit="explicit", lease=2, follow=True) as member:
      for _ in self.rounds():
        if records := member.poll(0.2):
          self.run_transaction(transactor, *self.begin_copies(log, [record.headers for record in records]), member)

  def follow(self):
    consumers = {log: self.client.consumer(log, follow=True) for log in LOGS}
    for _ in self.rounds():
      for log, consumer in consumers.items():
        for record in consumer.poll(0):
          note_read(self.name, log, record.partition, record.offset, record.headers, record.value)

  def scan(self):
    for _ in self.rounds(1):
      note("ask", reader := f"{self.name}.{next(self.numbers)}")
      for partition, offsets in self.client.offsets(log := self.draw.choice(PLAIN)).items():
        note("end", reader, log, partition, offsets.stop)
      with self.client.consumer(TABLE) as consumer:
        for record in consumer:
          note_read(reader, TABLE, record.partition, record.offset, record.headers, record.value)
      note("scanned", reader, TABLE)


class Kafka(Worker):
  def __init__(self, slot, name, brokers):
    super().__init__(slot, name)
    self.settings = {"bootstrap.servers": brokers, **HASTY}
    self.begun = collections.deque(maxlen=2)  # when the last two transactions began; a late request of the first can open the second

  def producer(self, **settings):
    return confluent_kafka.Producer({**self.settings, "enable.idempotence": True, "compression.type": "lz4", **settings})

  def consumer(self, group, **settings):
    return confluent_kafka.Consumer({**self.settings, "group.id": group, "enable.auto.commit": False, "auto.offset.reset": "earliest",
                                     "fetch.wait.max.ms": 200, "session.timeout.ms": 6000, "heartbeat.interval.ms": 500, **settings})

  def send(self, producer, id, log, partition, key, operation=None):
    """`operation` is for a record outside of a transaction. Its timeout outlasts every fault, so it must not fail."""
    def delivered(error, message):
      if error:
        check(not operation and self.is_explained(error, PURGED), f"no fault explains the error of {id}: {error}")
      elif message.offset() is not None:
        note("placed", id, message.offset())
      if operation:
        note("done", operation)

    producer.produce(log, value_of(id) or None, key, partition, headers={"id": id}, on_delivery=delivered)

  def is_explained(self, error, permitted):
    """No producer has a live rival, so only a transaction's timeout explains that it is fenced."""
    if error.name() in EXPIRED and self.begun and time.monotonic() > self.begun[0] + TRANSACTION_S:
      return True
    return not error.fatal() and error.name() in {*rdkafka.OUTAGES, *permitted}

  @staticmethod
  def insist(call, *arguments):
    for tries_left in reversed(range(10)):
      try:
        return call(*arguments, PATIENCE_S / 10)
      except KafkaException as error:
        if not error.args[0].retriable() or not tries_left:
          raise

  def append(self):
    producer = self.producer()
    for _ in self.rounds(PAUSE_S / 2):
      operation, [record] = self.begin_any(1)
      note("commit", operation)
      self.send(producer, *record, operation)
      producer.poll(0)
    equal(producer.flush(PATIENCE_S), 0, "the records without a result")

  def with_transactions(self, work, permitted=()):
    """After an explained error a new producer takes the id, as a restarted application does. Outages can outlast a transaction's timeout."""
    for _ in self.rounds():
      try:
        producer = self.producer(**{"transactional.id": self.slot, "transaction.timeout.ms": 1000 * TRANSACTION_S})
        self.insist(producer.init_transactions)
        work(producer)
      except (KafkaException, SystemError) as error:
        cause = (error.__cause__ or error).args[0]  # a fatal error can arrive as the cause of a SystemError
        if not self.is_explained(cause, permitted):
          raise
        note("restart", self.name, cause.name())

  def run_transaction(self, producer, operation, records, offsets=()):
    self.begun.append(time.monotonic())
    producer.begin_transaction()
    for record in records:
      self.send(producer, *record)
    if offsets:
      self.insist(producer.send_offsets_to_transaction, *offsets)
    producer.flush(TRANSACTION_S)
    time.sleep(self.draw.uniform(0, PAUSE_S))  # so that faults, and late requests, find it open
    if not offsets and self.draw.random() < 0.3:
      self.insist(producer.abort_transaction)
      note("aborted", operation)
    else:
      note("commit", operation)
      self.insist(producer.commit_transaction)
      note("done", operation)

  def transact(self):
    def work(producer):
      for _ in self.rounds(0):
        self.run_transaction(producer, *self.begin_any(self.draw.randint(2, 5)))

    self.with_transactions(work)

  def copy(self, log="raft-copy"):
    def work(producer):
      with contextlib.closing(self.consumer(log)) as consumer:
        taken = []  # a rebalance may come in the middle of a batch, and the new owner reads those records again
        consumer.subscribe([COPIES[log]], on_revoke=lambda *_: taken.clear())
        for _ in self.rounds():
          while (message := consumer.poll(0)) is not None:
            if rdkafka.records([message]):
              member = consumer.consumer_group_metadata() if not taken else taken[0][1]
              taken.append((message, member))
          if taken:
            ends = {message.partition(): message.offset() + 1 for message, _ in taken}
            offsets = [TopicPartition(COPIES[log], *end) for end in ends.items()], taken[0][1]
            self.run_transaction(producer, *self.begin_copies(log, [message.headers() for message, _ in taken]), offsets)
            taken.clear()

    self.with_transactions(work, REBALANCED)

  def follow(self):
    consumer = self.consumer(self.name)
    consumer.assign([TopicPartition(log, partition, 0) for log in LOGS for partition in range(PARTITIONS)])
    for _ in self.rounds():
      for message in rdkafka.records(consumer.consume(10000, 0.05)):
        note_read(self.name, message.topic(), message.partition(), message.offset(), message.headers(), message.value())

  def scan(self):
    consumer = self.consumer(self.name, **{"isolation.level": "read_uncommitted"})
    for _ in self.rounds(0.3):
      note("ask", self.name)
      place = self.draw.choice(PLAIN), self.draw.randrange(PARTITIONS)
      try:
        if ends := consumer.get_watermark_offsets(TopicPartition(*place), 2):
          note("end", self.name, *place, ends[1])
      except KafkaException as error:
        if not self.is_explained(error.args[0], LEADERLESS):
          raise


if __name__ == "__main__":
  protocol, role, _ = sys.argv[1].split("-")
  getattr({"native": Native, "kafka": Kafka}[protocol](*sys.argv[1:]), role)()
