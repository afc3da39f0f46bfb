#!/usr/bin/python3
"""A node lends its read caches to its gateway, which reads normally whenever that fails."""

import contextlib
import mmap
import os
import random
from pathlib import Path

import gateways
import tap
import wire
from cluster import wait_for
from tap import check, equal

COUNT = 200
PRNG = random.Random(1)
LINES = [PRNG.randbytes(PRNG.choice((5, 500, 9000))).hex().encode() for _ in range(COUNT)]


@contextlib.contextmanager
def running():
  with gateways.running(("batches", "native", "mixed", "flood:partitions=2"), {"dataplane": {"cores": "2"}}, nodes=1, security="key") as site:
    site.nodes.wait_healthy()
    site.nodes.quorate("append", "native", input=b"\n".join(LINES) + b"\n")
    fill(site, "batches", 0, map(gateways.batch, LINES))
    yield site


def fill(site, topic, partition, batches):
  with site.connect() as connection:
    for data in batches:
      connection.send_produce(topic, data, partition)
    while connection.expected:
      equal(connection.receive_produce()[0], 0, "the error of an append")


def mappings(site):
  return Path(f"/proc/{site.processes[1].pid}/maps").read_text("utf-8").count("quorate-cache")


def is_lent(site, topic):
  before = site.lent_bytes(1)
  with site.connect() as connection:
    check(connection.read(topic, COUNT) == LINES, f"{topic} has other records")
  return site.lent_bytes(1) - before > sum(map(len, LINES)) / 2


def lending(site):
  """every loop borrows batches and native records, through one mapping"""
  for topic in ("batches", "native"):
    wait_for(lambda topic=topic: all(is_lent(site, topic) for _ in range(site.loops)), 60, f"loans of {topic}")
  equal(mappings(site), 1, "the mappings")


def foreign(site):
  """a lent chunk that is no Kafka batch becomes one record, between batches that stay as they are"""
  group, (host, _, port) = site.nodes.group("mixed")["group"], site.nodes.host(1).rpartition(":")
  values = [bytes([letter]) * 6000 for letter in b"abc"]
  fill(site, "mixed", 0, [gateways.batch(values[0])])
  with contextlib.closing(wire.Client((host, int(port) + group % 2), site.nodes.name)) as client:
    client.ask(wire.batch(client.open_session(5, group), 5, 0, 1, values[1], group, is_opaque=True), wire.CHUNK_REPLY)
  fill(site, "mixed", 0, [gateways.batch(values[2])])
  before = site.lent_bytes(1)
  with site.connect() as connection:
    check(connection.read("mixed", 3) == values, "the consumer got other records")
  check(site.lent_bytes(1) - before >= 18000, "the records were not lent")


def sealed(site):
  """the shared memory holds records but no key, and a borrower cannot change it"""
  equal([site.ask_node(1, command)[1] for command in ("cache", "cache 2", "cache 1 1")], [[]] * 3, "the descriptors of wrong commands")
  with open(site.ask_node(1, "cache 1")[1][0], "rb") as memory:
    content, fd = memory.read(), memory.fileno()
    check(max(LINES, key=len) in content and bytes.fromhex(site.nodes.keys()[0]) not in content, "the content is wrong")
    for change in (lambda: os.pwrite(fd, b"x", 0), lambda: os.ftruncate(fd, 0), lambda: mmap.mmap(fd, 0)):
      with contextlib.suppress(PermissionError):
        change()
        check(False, "the memory is writable")


def read_around(site, interruption):
  """Read one batch, while the gateway holds loans of the next ones. Read the rest after the interruption."""
  with site.connect() as connection:
    records = gateways.records_of(connection.fetch("batches", 0, max_bytes=1)[2])
    interruption()
    while len(records) < COUNT:
      error, _, data = connection.fetch("batches", len(records))
      equal(error, 0, "the error of a fetch")
      records += gateways.records_of(data)
  check(records == list(enumerate(LINES)), "the consumer got other records")


def eviction(site):
  """a slow consumer gets its own records after another topic has taken their place"""
  def flood():
    for partition in (0, 1):
      fill(site, "flood", partition, [gateways.batch(bytes(200000))] * 60)
      with site.connect() as connection:
        connection.read("flood", 60, partition)

  read_around(site, flood)


def restart(site):
  """the gateway lets go of a dead node's memory, and borrows from its successor"""
  def replace_node():
    site.nodes.kill(1)
    wait_for(lambda: mappings(site) == 0, 60, "no mapping")
    site.nodes.start()
    lending(site)

  read_around(site, replace_node)


tap.run([lending, foreign, sealed, eviction, restart], running)
