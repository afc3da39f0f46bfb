#!/usr/bin/python3
"""Requests that a gateway gets or holds after their client has moved on."""

import contextlib
import os
import signal
import time

from kafka.protocol.admin import CreateTopicsRequest, DeleteGroupsRequest, ListGroupsRequest
from kafka.protocol.commit import OffsetCommitRequest, OffsetFetchRequest
from kafka.protocol.metadata import MetadataRequest
from kafka.protocol.offset import OffsetRequest

import gateways
import tap
from cluster import Daemons, freeze, wait_for, wait_for_data
from gateways import batch
from tap import check, equal
from transactional import LOADING, Producer

LOGS = ("ends", "input", "held", "silent", "gap", "burst:partitions=4", "stuck", "next", "kafka.transactions:partitions=4")
TIMED_OUT, OUT_OF_ORDER, INVALID_STATE, GROUP_NOT_FOUND = 7, 45, 48, 69
STALE_S = 0.7  # a gateway trusts a request or a connection for half a second


class Recorder(Exception):
  """Stands in for a connection, and ends the request with its frame."""

  def send_frame(self, frame):
    self.frame = frame
    raise self


def frame_of(producer, request, *arguments):
  twin = producer.clone()
  twin.connection = Recorder()
  with contextlib.suppress(Recorder):
    request(twin, *arguments)
  return twin.connection.frame


def error_of(connection, at=9):
  return int.from_bytes(connection.receive_frame()[at:][:2], "big")


def started(site, name):
  producer = Producer(site, name)
  wait_for(lambda: producer.init() == 0, 60, "InitProducerId")
  return producer


def connected(site):
  connection = site.connect()
  connection.ask(MetadataRequest[1]([]))
  return connection


def visible(site, log):
  return site.nodes.quorate("read", log).stdout.split()


def outlast_trust(site):
  """Return when the gateway has had all earlier requests for STALE_S."""
  with connected(site):
    until = time.monotonic() + STALE_S
    wait_for(lambda: time.monotonic() > until, 60, "the age of the requests")


def late_end(site):
  """A late EndTxn on an open connection does not end the next transaction, nor does a copy that was sent with it"""
  producer = started(site, "late")
  for commits in (True, False):
    with connected(site) as bound, connected(site) as unbound:
      producer.connection = bound
      equal(producer.send("ends", b"first"), 0, "the first transaction")
      producer.connection, late = None, frame_of(producer, Producer.end, commits)
      equal((producer.end(commits), producer.send("ends", b"second")), (0, 0), "the repeat elsewhere, and the next transaction")
      outlast_trust(site)
      for connection in (bound, unbound):
        connection.socket.sendall((len(late).to_bytes(4, "big") + late) * 2)
        equal((error_of(connection), error_of(connection)), (LOADING, LOADING), "the late requests")
    equal(producer.end(not commits), 0, "the end of the next transaction")
  equal(visible(site, "ends"), [b"first", b"second"], "the records")


def live_end(site):
  """A client that still waits commits on an old connection: at once if the transaction began there or is empty, else with one repeat"""
  producer = started(site, "live")
  with connected(site) as connection:
    outlast_trust(site)
    producer.connection = connection
    equal((producer.end(True), producer.send("ends", b"x"), producer.end(True)), (0, 0, 0), "two transactions")
    equal((producer.clone().send("ends", b"x"), producer.end(True), producer.end(True)), (0, LOADING, 0), "a transaction that began elsewhere")


def held_on_open_connections(site):
  """A TxnOffsetCommit or InitProducerId that has waited long for the nodes changes nothing until its client repeats it"""
  producer = started(site, "waiting")
  equal(producer.add("ends", 0), {0}, "the transaction")
  with connected(site) as claiming, connected(site) as starting:
    site.nodes.signal(1, signal.SIGSTOP)
    claiming.send_frame(frame_of(producer, Producer.claim_offset, "waiting", "input", 0))
    starting.send_frame(init := frame_of(Producer(site, "waiting"), Producer.init))
    outlast_trust(site)
    site.nodes.signal(1, signal.SIGCONT)
    equal((error_of(claiming, -5), error_of(starting)), (LOADING, LOADING), "the held requests")
    equal((producer.end(True), producer.fetch_offset("waiting", "input")), (0, (0, -1, "")), "the commit, and the group's offset")
    starting.send_frame(init)
    equal(error_of(starting), 0, "the repeat")


def held_on_closed_connections(site):
  """Requests that wait for the nodes end with their connection, except a Produce with acks=0"""
  idle, busy = started(site, "idle"), started(site, "busy")
  with contextlib.ExitStack() as stack:
    connections = [stack.enter_context(connected(site)) for _ in range(8)]
    busy.connection = connections[0]
    equal((idle.end(True), busy.send("held", b"uncommitted")), (0, 0), "the transactions")
    busy.connection = None
    site.nodes.kill(1)
    connections[0].send_frame(frame_of(busy, Producer.end, True))
    connections[1].send_frame(frame_of(busy, Producer.produce, "held", b"transactional"))
    connections[2].send_frame(frame_of(idle, Producer.add, "held", 0))
    connections[3].send_produce("held", batch(b"idempotent", producer=(7, 0, 0)))
    connections[4].send_produce("held", batch(b"plain"))
    connections[5].send(OffsetCommitRequest[2]("closed", -1, "", -1, [("input", [(0, 0, "")])]))
    connections[6].send_fetch("input", {0: 0}, wait_ms=60000)
    connections[6].send_produce("silent", batch(b"behind"), acks=0)
    connections[7].send_produce("silent", batch(b"alone"), acks=0)
    outlast_trust(site)
  outlast_trust(site)
  site.nodes.start()
  wait_for_data(lambda: sorted(visible(site, "silent")) == [b"alone", b"behind"], 60, "the records with acks=0")
  outlast_trust(site)
  equal((busy.end(False), site.nodes.end("held"), busy.fetch_offset("closed", "input")), (0, 1, (0, -1, "")), "the abort, the log's end, and the offset")
  check(b"idle" not in site.nodes.quorate("transaction", "list", "-o", "json").stdout, "a transaction has begun")


def answers_for_closed_connections(site):
  """A gateway drops the nodes' answers to requests whose client has left"""
  requests = [DeleteGroupsRequest[0](["gone"]), ListGroupsRequest[0](), OffsetFetchRequest[1]("gone", [("input", [0])]),
              OffsetRequest[1](-1, [("input", [(0, -1)])])]
  with contextlib.ExitStack() as stack:
    connections = [stack.enter_context(connected(site)) for _ in requests]
    site.nodes.signal(1, signal.SIGSTOP)
    for connection, request in zip(connections, requests):
      connection.send(request)
    outlast_trust(site)
  outlast_trust(site)
  site.nodes.signal(1, signal.SIGCONT)
  with connected(site) as connection:
    equal(connection.ask(requests[0]).results, [("gone", GROUP_NOT_FOUND)], "the repeated deletion")


def unread_on_closed_connections(site):
  """A gateway that was frozen creates no topic for a client that has left"""
  def create(name):
    return CreateTopicsRequest[2]([(name, 1, 1, [], [])], 30000, False)

  with Daemons(site.nodes) as daemons:
    daemons.start()
    with connected(site) as connection:
      freeze(site.processes[1])
      connection.send(create("unwanted"))
    site.processes[1].send_signal(signal.SIGCONT)
    with site.connect() as connection:
      equal(connection.ask(create("wanted")).topic_errors[0][1], 0, "another client's topic")
    equal(site.nodes.group("unwanted"), None, "the topic of the client that left")


def gap_after_reconnecting(site):
  """A gap that may come from a batch which was lost with its connection is retriable until the client goes back"""
  first, second, third, fourth = (batch(b"x", producer=(9, 0, sequence)) for sequence in range(4))
  with site.connect() as old, site.connect() as new:
    equal(old.produce("gap", first), (0, 0), "the first batch")
    equal([new.produce("gap", data)[0] for data in (third, fourth, third, second, third)], [TIMED_OUT, TIMED_OUT, OUT_OF_ORDER, 0, 0],
          "the errors on the new connection")


def send_together(connection, *frames):
  connection.socket.sendall(b"".join(len(frame).to_bytes(4, "big") + frame for frame in frames))


def produce_error(connection, log):
  return error_of(connection, 12 + len(log))


def batches_that_arrive_together(site):
  """Produce requests that share the home's answer add a partition that it lacks, and serve no other producer"""
  producer, other = started(site, "burst"), started(site, "other")
  equal(producer.add("burst", 0, 1, 3), {0}, "adding three partitions")
  with connected(site) as connection:
    send_together(connection, *(frame_of(producer, Producer.produce, "burst", b"%d" % partition, partition) for partition in range(4)),
                  frame_of(other, Producer.produce, "burst", b"other", 3))
    equal([produce_error(connection, "burst") for _ in range(5)], [0, 0, 0, 0, INVALID_STATE], "the errors")
  equal((producer.end(True), sorted(visible(site, "burst"))), (0, [b"0", b"1", b"2", b"3"]), "the commit, and its records")


def batch_after_an_abort(site):
  """A batch of the next transaction asks the home again, although its connection's previous batch is still pending"""
  producer = started(site, "again")
  equal((producer.add("next", 0), producer.send("stuck", b"aborted")), ({0}, 0), "the first transaction")
  producer.sequences["stuck", 0] += 1
  after_gap = frame_of(producer, Producer.produce, "stuck", b"pending")
  with connected(site) as connection:
    connection.send_frame(after_gap)
    equal(produce_error(connection, "stuck"), TIMED_OUT, "the error of a batch after a gap")
    connection.send_frame(after_gap)  # The repeat stays pending for some election timeouts.
    time.sleep(0.1)
    equal((producer.end(False), producer.add("next", 0)), (0, {0}), "the abort, and the next transaction")
    connection.send_frame(frame_of(producer, Producer.produce, "next", b"kept"))
    check(produce_error(connection, "stuck") != 0, "the batch after the gap was stored")
    equal(produce_error(connection, "next"), 0, "the error of the next batch")
  equal((producer.end(True), visible(site, "next")), (0, [b"kept"]), "the commit, and its record")


os.environ["MALLOC_CONF"] = "junk:free"  # so that a gateway crashes if it uses an abandoned request
tap.run([late_end, live_end, held_on_open_connections, held_on_closed_connections, answers_for_closed_connections, unread_on_closed_connections,
         gap_after_reconnecting, batches_that_arrive_together, batch_after_an_abort],
        lambda: gateways.running(LOGS, {"control": {"nodes": "1", "spare": "4"}}, nodes=1))
