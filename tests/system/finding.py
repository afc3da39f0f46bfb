#!/usr/bin/env python3
"""Clients find a log by its name while daemons are down, nodes are cut off, and logs and nodes come and go."""

import contextlib
import ctypes
import json
import os
import sys
import threading
import time

import tap
from cluster import wait_for
from controld import Daemons
from joining import Newcomer
from tap import check, equal

LIBRARY = os.path.join(tap.BUILD, "dataplane/client/libquorate.so.0")
os.environ["QUORATE_LIBRARY"] = LIBRARY
sys.path.insert(0, os.path.join(tap.SOURCE, "dataplane/client/python"))

import quorate  # noqa: E402

PATIENCE_S = 90
SETTINGS = {"control": {"nodes": "1,2,3"}}


@contextlib.contextmanager
def make():
  with tap.small_cluster(SETTINGS, nodes=5, logs=()) as nodes, Daemons(nodes) as nodes.daemons:
    nodes.start()
    nodes.daemons.start(1, 2)  # the other nodes have to learn everything from their peers
    nodes.leader("_control")
    yield nodes


def connect(nodes, *first, timeout=30):
  return quorate.Client([nodes.host(node) for node in first or nodes.nodes], nodes.name, timeout=timeout)


def folders(nodes, node):
  return {name for name in os.listdir(nodes.data(node)) if name.startswith("group-")}


def folder(nodes, log):
  return f"group-{nodes.group(log)['group']:08x}"


def values(client, log):
  with client.consumer(log) as consumer:
    return [record.value for record in consumer]


def fails(call):
  try:
    call()
  except quorate.Error as error:
    return error
  raise tap.Failure("the call succeeded")


def isolate(nodes, node, state):
  for peer in set(nodes.nodes) - {node}:
    nodes.link(state, node, peer)


def a_node_without_a_daemon_follows(nodes):
  """A node without a daemon opens a new log, and drops it when its name goes to another log"""
  nodes.quorate("log", "create", "ghost", "--nodes", "3")
  old = folder(nodes, "ghost")
  nodes.quorate("append", "ghost", input=b"old\n")
  nodes.quorate("log", "delete", "ghost", "--yes")
  nodes.quorate("log", "create", "ghost", "--nodes", "1,2")
  with connect(nodes, 3) as client:
    client.producer("ghost").append("new")
  with connect(nodes, 1) as client:
    equal(values(client, "ghost"), [b"new"], "the records of the new log")
  wait_for(lambda: old not in folders(nodes, 3), PATIENCE_S, "node 3 has removed the old log")


def a_returning_node_catches_up(nodes):
  """A node that was down while logs came and went catches up without a daemon"""
  nodes.quorate("log", "create", "before", "--nodes", "1,2,5")
  old = folder(nodes, "before")
  wait_for(lambda: old in folders(nodes, 5), PATIENCE_S, "node 5 has the log")
  nodes.kill(5)
  nodes.leader("before")
  nodes.quorate("log", "delete", "before", "--yes")
  nodes.quorate("log", "create", "before", "--nodes", "1,2,5", "--timeout", "1", check=False)
  nodes.leader("before")
  nodes.quorate("append", "before", input=b"x\n")
  nodes.start(5)
  nodes.wait_caught_up(5, "before")
  wait_for(lambda: old not in folders(nodes, 5), PATIENCE_S, "node 5 has removed the old log")


def a_cut_off_endpoint_hides_nothing(nodes):
  """A first endpoint that is cut off hides no log, and a missing log is still reported at once"""
  isolate(nodes, 5, "down")
  try:
    nodes.quorate("log", "create", "hidden", "--nodes", "1,2")
    with connect(nodes, 5) as client:
      equal(client.producer("hidden").append("x").offset, 0, "the offset")
      began = time.monotonic()
      equal(fails(lambda: values(client, "nothing")).code, quorate.Code.NOT_FOUND, "a log that does not exist")
      check(time.monotonic() - began < 15, "the answer took half of the timeout")
  finally:
    isolate(nodes, 5, "up")


def a_deletion_is_reported(nodes):
  """An open writer and an open consumer learn at once that their log was deleted, and do not follow the name"""
  nodes.quorate("log", "create", "brief", "--nodes", "2,3,4")
  with connect(nodes, timeout=PATIENCE_S) as client:
    producer, consumer = client.producer("brief"), client.consumer("brief", follow=True)
    producer.append("first")
    equal(next(consumer).value, b"first", "the first record")
    nodes.quorate("log", "delete", "brief", "--yes")
    nodes.quorate("log", "create", "brief", "--nodes", "2,3,4")
    began = time.monotonic()
    equal(fails(lambda: producer.append("second")).code, quorate.Code.UNKNOWN_GROUP, "the writer's error")
    equal(fails(lambda: next(consumer)).code, quorate.Code.UNKNOWN_GROUP, "the consumer's error")
    check(time.monotonic() - began < PATIENCE_S / 2, "the errors took half of the timeout")
    equal(values(client, "brief"), [], "the records of the new log")
    with contextlib.suppress(quorate.Error):
      producer.close()


def a_new_producer_gets_the_new_log(nodes):
  """A client that knew the deleted log opens its successor: quorate_tail and quorate_producer_open"""
  library = ctypes.CDLL(LIBRARY)
  config, client, producer = ctypes.c_void_p(), ctypes.c_void_p(), ctypes.c_void_p()
  start, end = ctypes.c_uint64(), ctypes.c_uint64()
  calls = {"tail": lambda: library.quorate_tail(client, b"again", 0, ctypes.byref(start), ctypes.byref(end)),
           "open": lambda: library.quorate_producer_open(client, b"again", 0, None, ctypes.byref(producer))}
  nodes.quorate("log", "create", "again", "--nodes", "1")
  library.quorate_config_create(ctypes.byref(config))
  library.quorate_config_set(config, b"endpoints", nodes.host(1).encode())
  library.quorate_config_set(config, b"cluster", nodes.name.encode())
  equal(library.quorate_connect_config(config, ctypes.byref(client)), 0, "connecting")
  for records, (name, call) in enumerate(calls.items(), 1):
    nodes.quorate("log", "delete", "again", "--yes")
    nodes.quorate("log", "create", "again", "--nodes", "1")
    nodes.quorate("append", "again", input=b"x\n" * records)
    equal(call(), 0, name)
  equal(end.value, 1, "the end of the second log")
  equal(library.quorate_append_wait(producer, b"y", ctypes.c_size_t(1), ctypes.byref(end)), 0, "appending")
  equal(end.value, 2, "the offset in the third log")
  library.quorate_close(client)
  library.quorate_config_destroy(config)


def a_moved_partition_is_found(nodes):
  """A writer and a consumer find a partition whose last known replica dies"""
  nodes.quorate("log", "create", "moves", "--nodes", "1,2,3")
  nodes.quorate("member", "transfer", "moves", "3", check=False)
  with connect(nodes, 3) as client:
    producer, consumer = client.producer("moves"), client.consumer("moves", follow=True)
    producer.append("first")
    for old, new in ((1, 4), (2, 5)):
      nodes.quorate("member", "replace", "moves", str(old), str(new), "--kept-up", "0.2")
    nodes.kill(3)
    producer.append("second")
    equal([next(consumer).value for _ in range(2)], [b"first", b"second"], "the records")
  nodes.start(3)


def an_outage_is_an_outage(nodes):
  """Without a majority, neither an unknown name nor a dead partition counts as a missing log"""
  nodes.quorate("log", "create", "far", "--nodes", "3")
  for node in (3, 4, 5):
    nodes.kill(node)
  with connect(nodes, 1, timeout=3) as client:
    for log in ("nothing", "far"):
      error = fails(lambda: values(client, log))
      check(isinstance(error, quorate.Unavailable), f"reading '{log}': {error!r}")


def every_node_is_replaced():
  """A writer and a consumer that were opened once keep working while every node is replaced"""
  settings = {**SETTINGS, "dataplane": {"link": "host"}}
  with tap.small_cluster(settings, logs=()) as nodes, Daemons(nodes) as daemons, contextlib.ExitStack() as stack:
    nodes.start()
    daemons.start()
    nodes.leader("_control")
    nodes.quorate("log", "create", "orders", "--partitions", "3")
    client = stack.enter_context(connect(nodes, timeout=60))
    producer, consumer = client.producer("orders"), client.consumer("orders", follow=True)
    sent, errors, done = [], [], threading.Event()

    def write():
      try:
        while not done.wait(0.01):
          sent.append(producer.append(str(len(sent)), key=str(len(sent))))
      except quorate.Error as error:
        errors.append(error)

    writer = threading.Thread(target=write)
    writer.start()
    stack.callback(writer.join)
    stack.callback(done.set)
    for old in (1, 2, 3):
      newcomer = Newcomer(nodes, old + 3, seed=3)
      newcomer.host = f"127.0.0.2:{nodes.ports + 16 * (old - 1)}"
      stack.callback(newcomer.stop)
      newcomer.start()
      at = ("--endpoints", newcomer.host, "--cluster", nodes.name)
      wait_for(lambda: old + 3 in [node["node"] for node in json.loads(nodes.quorate(*at, "status", "-o", "json", check=False).stdout)["nodes"]],
               PATIENCE_S, "the new node is listed")
      nodes.quorate("node", "drain", str(old), "--yes")
      nodes.kill(old)
      daemons.kill(old)
      nodes.quorate(*at, "--api", f"127.0.0.2:{nodes.ports + 16 * (old - 1) + 80}", "node", "remove", str(old))
    count = len(sent)
    wait_for(lambda: errors or len(sent) > count + 10, PATIENCE_S, "appends to the new nodes")
    done.set()
    writer.join()
    equal(errors, [], "the writer's errors")
    read = [next(consumer) for _ in sent]
    equal(sorted((int(record.value), record.partition, record.offset) for record in read),
          [(number, stored.partition, stored.offset) for number, stored in enumerate(sent)], "the records")
    client.close()


if __name__ == "__main__":
  os.environ.pop("QUORATE_API", None)
  tap.run([a_node_without_a_daemon_follows, a_returning_node_catches_up, a_cut_off_endpoint_hides_nothing, a_deletion_is_reported,
           a_new_producer_gets_the_new_log, a_moved_partition_is_found, an_outage_is_an_outage, every_node_is_replaced], make)
