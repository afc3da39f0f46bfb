"""Measure what a Kafka backlog costs a secured node and its gateway, and how it delays appends.

One node stores batches of 15 records of 1 KiB, as Java's producer sends them. A consumer that only finds the batches' ends then reads them
from the disk, with Java's limits. In the end, a producer appends lone records through the same loop of the gateway: alone, and beside that consumer.
With --card the node has an AF_PACKET device, in a network namespace; that needs root. Needs python3-kafka.
"""
import contextlib
import multiprocessing
import os
import socket
import statistics
import struct
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

import lab
import tap
from cluster import Daemons, Problem

from . import host, report, rounds
from .command import COUNT, Arguments, Parser, at_least, several
from .kafka_bench import PYTHON

RECORDS = 15  # in a batch
PARTITION = struct.Struct(">ihqqqii")  # of a Fetch response in version 6, up to the size of the records
APPENDS_PER_SECOND = 500

Figures = dict[str, float]


@contextlib.contextmanager
def running(build: str, arguments: Arguments) -> Iterator[Any]:
  import callers
  import gateways  # needs PYTHON

  settings = {"control": {"nodes": "1"}, "dataplane": {"idle": "thrifty", "election_timeout_ms": "3000"}, "storage": {"scrub": "0"}}
  if arguments.card:
    settings |= {"cluster": {"profile": "lab"}, "node 1": {"device": "card", "address": "10.99.0.1/24"}}
    settings["dataplane"]["link"] = "af_packet"
  tap.BUILD = build
  logs = ["lone", *(f"p{count}:partitions={count}" for count in arguments.partitions)]
  with host.cluster(build, nodes=1, logs=logs, settings=settings, security="required") as nodes, Daemons(nodes) as daemons:
    site: Any = callers.Site(nodes, daemons)
    kafka: Any = gateways.Gateways(nodes, loops=1)
    host.start_healthy(nodes)
    daemons.start()
    site.wait_ready()
    site.role("bench", "logs:append,read:*")
    kafka.credentials = ("bench", site.client("bench", "bench"))
    with kafka:
      yield kafka


def fill(kafka: Any, partitions: int, mib: int) -> int:
  """Returns the end of each partition."""
  import gateways

  batch, count = gateways.batch(*[os.urandom(1024)] * RECORDS), max(1, mib * 1024 // RECORDS // partitions)
  with kafka.connect() as connection:
    for partition in range(partitions):
      for first in range(0, count, 5):
        for _ in range(first, min(first + 5, count)):
          connection.send_produce(f"p{partitions}", batch, partition)
        while connection.expected:
          tap.equal(connection.receive_produce()[0], 0, "the error of an append")
  return count * RECORDS


def drain(kafka: Any, partitions: int, end: int) -> None:
  topic, offsets, frame = f"p{partitions}", dict.fromkeys(range(partitions), 0), bytearray(8 << 20)
  deadline = time.monotonic() + 120
  with kafka.connect() as connection:
    connection.socket.settimeout(None)  # MSG_WAITALL needs a blocking socket
    while offsets:
      connection.send_fetch(topic, offsets, 500, 50 << 20)
      size = int.from_bytes(connection.socket.recv(4, socket.MSG_WAITALL), "big")
      if not size or connection.socket.recv_into(frame, size, socket.MSG_WAITALL) != size or time.monotonic() > deadline:
        raise Problem(f"the gateway has stopped serving {topic}")
      at = 18 + len(topic)
      while at < size:
        partition, *_, records_bytes = PARTITION.unpack_from(frame, at)
        at += PARTITION.size
        if records_bytes > 0:
          offset, batch_bytes = struct.unpack_from(">qi", frame, at)
          tap.equal(offset, offsets.pop(partition), "the first offset")
          if (offset := offset + records_bytes // (12 + batch_bytes) * RECORDS) < end:
            offsets[partition] = offset  # as in Java, the partition moves to the end
          at += records_bytes


def cost(kafka: Any, partitions: int, end: int) -> Figures:
  def used() -> Figures:
    node_ns, gateway_ns = (1e9 * host.cpu_seconds(owner.processes.values()) for owner in (kafka.nodes, kafka))
    return {"CPU, ns a record": node_ns + gateway_ns, "of it in the gateway": gateway_ns,
            "bytes from the disk for a record": host.counter(kafka.nodes.processes[1], "io", "read_bytes")}

  before, seconds = used(), rounds.timed(lambda: drain(kafka, partitions, end))
  return {"records/s": partitions * end / seconds} | {name: (value - before[name]) / partitions / end for name, value in used().items()}


def appends(kafka: Any, seconds: float) -> Figures:
  import gateways

  batch, times, deadline = gateways.batch(b"x" * 100), list[float](), time.monotonic() + seconds
  with kafka.connect() as connection:
    while time.monotonic() < deadline or len(times) < 2:
      times.append(1e6 * rounds.timed(lambda: tap.equal(connection.produce("lone", batch)[0], 0, "the error of an append")))
      time.sleep(1 / APPENDS_PER_SECOND)
  return {f"p{rank}, µs": statistics.quantiles(times, n=100, method="inclusive")[rank - 1] for rank in (50, 90, 99)}


def appends_beside(kafka: Any, seconds: float, partitions: int, end: int) -> Figures:
  def drain_for_ever() -> None:
    while True:
      drain(kafka, partitions, end)

  consumer = multiprocessing.get_context("fork").Process(target=drain_for_ever)
  consumer.start()
  try:
    figures = appends(kafka, seconds)
    tap.check(consumer.is_alive(), "the consumer has failed")
    return figures
  finally:
    consumer.kill()
    consumer.join()


def measure(sites: list[Any], arguments: Arguments) -> Iterator[list[str]]:
  """The rows of the table. The builds take turns."""
  def rows(load: str, action: Callable[[Any], Figures]) -> list[list[str]]:
    runs = [[rounds.measure(load, lambda: action(kafka)) for kafka in sites] for _ in range(arguments.runs)]
    return [[load, name, *(f"{statistics.median(one[name] for one in own):,.0f}" for own in zip(*runs))] for name in runs[0][0]]

  for partitions in arguments.partitions:
    end = max(fill(kafka, partitions, arguments.mib) for kafka in sites)
    yield from rows(f"backlog of {partitions:,}", lambda kafka: cost(kafka, partitions, end))
  if arguments.seconds:
    yield from rows("appends alone", lambda kafka: appends(kafka, arguments.seconds))
    yield from rows("appends beside the last backlog", lambda kafka: appends_beside(kafka, arguments.seconds, partitions, end))


def options(parser: Parser) -> None:
  parser.runs(3)
  parser.option("--partitions N,...", several(COUNT), "1,64", "of each backlog")
  parser.option("--mib N", COUNT, 400, "MiB of records in each backlog")
  parser.option("--seconds S", at_least(0, float), 2, "length of each round of appends; 0 leaves them out")
  parser.option("--against DIR", os.path.abspath, None, "another build directory, measured in turns with the first")
  parser.add_argument("--card", action="store_true", help="give the node a network device")


def run(arguments: Arguments) -> None:
  if sys.executable != PYTHON:
    os.execv(PYTHON, [PYTHON, *sys.argv])
  if arguments.card:
    lab.enter_network()
    if not os.environ.get(lab.INSIDE):
      raise Problem("--card needs root and iproute2")
    for words in ("add card type veth peer name cable", "set card up", "set cable up", "set lo up"):
      lab.ip("link", *words.split())
  builds = [arguments.build] + ([arguments.against] if arguments.against else [])
  with contextlib.ExitStack() as stack:
    rows = list(measure([stack.enter_context(running(build, arguments)) for build in builds], arguments))
  print(f"{host.description()}; medians of {arguments.runs} runs\n\n{report.table([['load', 'figure', *builds], *rows])}")
