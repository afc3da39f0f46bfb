#!/usr/bin/python3
"""A fault stays with the Kafka requests that depend on it, and idempotent producers outlive their sessions."""

import signal
import time

import confluent_kafka
from kafka.protocol.fetch import FetchRequest
from kafka.protocol.offset import OffsetRequest
from kafka.protocol.produce import ProduceRequest

import gateways
import tap
from cluster import freeze, wait_for, wait_for_data
from gateways import batch, records_of
from tap import check, equal
from transactional import Producer

SESSIONS = 16
LOGS = ("healthy", "crowded", "open", "wide:partitions=16", "lonely:replicas=3", "kafka.transactions:partitions=4")
NO_LEADER, NOT_LEADER, TIMED_OUT = 5, 6, 7
GIVE_UP_S = 10  # the gateway's own timeout


def forgotten_producers_continue(site):
  """Idempotent and transactional producers continue after short-lived ones have taken their sessions"""
  settings, errors = {"bootstrap.servers": site.bootstrap(), "enable.idempotence": True, "log_level": 0}, []
  plain, paying = confluent_kafka.Producer(settings), confluent_kafka.Producer({**settings, "transactional.id": "paying"})
  paying.init_transactions(60)
  expected = []
  for turn in range(3):
    if turn == 2:  # new connections know nothing of earlier batches
      site.kill_all()
      site.start()
    plain.produce("crowded", b"plain", on_delivery=lambda error, _: errors.append(error))
    equal((plain.flush(60), errors), (0, [None] * (turn + 1)), "the deliveries")
    paying.begin_transaction()
    paying.produce("crowded", b"paid")
    paying.commit_transaction(60)
    with site.connect() as connection:
      for job in range(2 * SESSIONS):
        equal(connection.produce("crowded", batch(b"job", producer=(100 * turn + job, 0, 0)))[0], 0, "a short-lived producer")
    expected += [b"plain", b"paid"] + [b"job"] * 2 * SESSIONS
  site.nodes.kill_all()
  site.nodes.start()
  site.nodes.wait_healthy()
  equal(site.nodes.quorate("read", "crowded").stdout.split(), expected, "the log after a restart")
  site.wait_agreed()


def fetches_tell_both_ends(site):
  """The last stable offset stays before an open transaction, while the high watermark follows its records"""
  def ends(offset):
    return connection.ask(FetchRequest[6](-1, 0, 1, 1 << 20, 1, [("open", [(0, offset, -1, 1 << 20)])])).topics[0][1][0][2:4]

  producer = Producer(site, "slow")
  with site.connect() as connection:
    equal((connection.produce("open", batch(b"plain"))[0], producer.init(), producer.send("open", b"first")), (0, 0, 0), "the errors")
    equal(wait_for_data(lambda: {ends(0)} - {(-1, -1)}, 60, "a response"), {(2, 1)}, "the first ends")
    equal(producer.send("open", b"second"), 0, "the error")
    wait_for_data(lambda: ends(1) == (3, 1), 60, "the second undecided record")
    equal(producer.end(True), 0, "the commit")
    wait_for_data(lambda: ends(1) == (3, 3), 60, "the end of the transaction")


def backlogs_tell_the_end(site):
  """The high watermark follows undecided records while a consumer is far behind them"""
  producer = Producer(site, "wide")
  with site.connect() as connection:
    equal({connection.produce("wide", batch(bytes(50000)))[0] for _ in range(100)}, {0}, "the errors")
    equal(connection.fetch("wide", 0, partition_bytes=1)[1], 100, "the first end")
    equal((producer.init(), producer.send("wide", b"open")), (0, 0), "the errors")
    check(any(time.sleep(0.2) or connection.fetch("wide", offset, partition_bytes=1)[1] == 101 for offset in range(1, 70)), "the end lags")
    equal(producer.end(True), 0, "the commit")


def offline_partitions_delay_nothing(site):
  """A batch for a silent partition fails within its request's timeout, and an offline partition is refused beside healthy ones"""
  def produce(timeout_ms, *topics):
    return [rows[0][1] for _, rows in connection.ask(ProduceRequest[7](None, -1, timeout_ms, [(topic, [(0, batch(b"x"))]) for topic in topics])).topics]

  def fetch():
    topics = connection.ask(FetchRequest[6](-1, 30000, 1, 1 << 20, 0, [(topic, [(0, 0, -1, 1)]) for topic in both])).topics
    equal(topics[0][1][0][1], NOT_LEADER, "the error of the fetch")
    return records_of(topics[1][1][0][-1])

  both = ("lonely", "healthy")
  with site.connect() as connection:
    wait_for(lambda: produce(30000, *both) == [0, 0], 60, "both partitions")
    freeze(site.nodes.processes[3])
    try:
      connection.send_fetch("lonely", {0: 0}, wait_ms=100)
      equal(connection.receive_fetch()[0][0], NOT_LEADER, "the error of a partition whose ends are unknown")
      start = time.monotonic()
      check(produce(1000, "lonely")[0] in (TIMED_OUT, NOT_LEADER) and time.monotonic() - start < GIVE_UP_S, "the batch has not failed in time")
      wait_for(lambda: produce(30000, *both) == [NOT_LEADER, 0], 60, "a refusal beside a success")
      start = time.monotonic()
      found = connection.ask(OffsetRequest[2](-1, 0, [(topic, [(0, -2)]) for topic in both])).topics
      equal([rows[0][1] for _, rows in found], [NO_LEADER, 0], "the errors of ListOffsets")
      equal(wait_for_data(fetch, 60, "a record"), [(0, b"x")], "the healthy partition")
      check(time.monotonic() - start < GIVE_UP_S, "a request has waited for the offline partition")
    finally:
      site.nodes.processes[3].send_signal(signal.SIGCONT)
    wait_for(lambda: produce(30000, *both) == [0, 0], 60, "the partition's return")


tap.run([fetches_tell_both_ends, backlogs_tell_the_end, forgotten_producers_continue, offline_partitions_delay_nothing],
        lambda: gateways.running(LOGS, {"storage": {"sessions": str(SESSIONS)}}))
