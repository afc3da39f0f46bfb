#!/usr/bin/python3
"""The tables that Kafka's clients fill, at their real sizes."""

import concurrent.futures

from kafka.protocol.commit import OffsetCommitRequest, OffsetFetchRequest

import gateways
import tap
from cluster import wait_for
from tap import check, equal
from transactional import LOADING, Producer

CROWD = 100000
GROUPS = 10000
OPEN = 2000
THREADS = 32
TIMED_OUT, DUPLICATE = 7, 46
RETRIABLE = (TIMED_OUT, LOADING, 15, 16)
LOGS = ("demo:retention_bytes=32M", "open", "kafka.transactions:partitions=4,retention_bytes=16M", "kafka.groups:partitions=3")


def final(request):
  """Repeat the request as a client does. Returns its last error."""
  errors = []
  wait_for(lambda: errors.append(request()) or errors[-1] not in RETRIABLE, 120, "a final answer")
  return errors[-1]


def for_each(site, items, request):
  def work(first):
    with site.connect() as connection:
      for item in items[first::THREADS]:
        equal(final(lambda: request(connection, item)), 0, f"the error of {item}")

  with concurrent.futures.ThreadPoolExecutor(THREADS) as pool:
    list(pool.map(work, range(THREADS)))


def over(connection, producer):
  producer.connection = connection
  return producer


def restart(site):
  site.stop()
  site.nodes.stop()
  site.nodes.start()
  site.start()


def warns(site):
  return b"TABLE NEARLY FULL" in site.nodes.quorate("status", "-o", "json", check=False).stdout


def groups(site):
  """10,000 groups commit on one topic, and keep their offsets through a restart"""
  def fetch(connection, number):
    response = connection.ask(OffsetFetchRequest[1](f"pod-{number}", [("open", [0])]))
    _, offset, _, error = response.topics[0][1][0]
    check(error != 0 or offset == number, f"group {number} has the offset {offset}")
    return error

  def commit(connection, number):
    return connection.ask(OffsetCommitRequest[2](f"pod-{number}", -1, "", -1, [("open", [(0, number, "")])])).topics[0][1][0][1]

  for_each(site, range(GROUPS), commit)
  restart(site)
  for_each(site, range(GROUPS), fetch)


def open_transactions(site):
  """2,000 transactions are open in one partition, and commit after a restart"""
  producers = [Producer(site, f"task-{number}", bumping=True) for number in range(OPEN)]
  for_each(site, producers, lambda connection, producer: over(connection, producer).init(900000))
  for_each(site, producers, lambda connection, producer: over(connection, producer).send("open", b"value"))
  restart(site)
  for_each(site, producers, lambda connection, producer: over(connection, producer).end(True))
  wait_for(lambda: site.nodes.end("open") == OPEN, 120, "the committed records")


def transactional_ids(site):
  """A quiet transactional id outlasts 100,000 others"""
  quiet = Producer(site, "quiet", bumping=True)
  equal(final(quiet.init), 0, "the first id")
  for_each(site, range(CROWD), lambda connection, number: over(connection, Producer(site, f"job-{number}")).init())
  restart(site)
  equal((final(lambda: quiet.send("open", b"value")), final(lambda: quiet.end(True))), (0, 0), "the quiet id's transaction")
  equal(warns(site), False, "the warning")


def producers(site):
  """The first of 100,000 producers continues, a retry of the middle one is recognized, and the status warns"""
  def send(connection, producer, sequence=0):
    return connection.produce("demo", gateways.batch(b"value", producer=(producer, 0, sequence)))[0]

  for half in (range(CROWD // 2), range(CROWD // 2, CROWD)):
    for_each(site, half, send)
  restart(site)
  with site.connect() as connection:
    equal(final(lambda: send(connection, 0, 1)), 0, "the first producer's next batch")
    equal(final(lambda: send(connection, CROWD // 2)), DUPLICATE, "a retry")
  equal(site.nodes.end("demo"), CROWD + 1, "the records")
  wait_for(lambda: warns(site), 60, "the warning")


tap.run([groups, open_transactions, transactional_ids, producers],
        lambda: gateways.running(LOGS, {"storage": {"sessions": "4096", "snapshot": "16M"}}, nodes=1))
