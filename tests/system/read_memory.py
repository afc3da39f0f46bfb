#!/usr/bin/python3
"""Reads of compressed batches and large records, by many readers at once and under a cap on memory."""

import contextlib
import http.client
import json
import os
import random
import re
import socket
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from kafka.protocol.offset import OffsetRequest

import gateways
import tap
from cluster import Daemons, wait_for, wait_for_data
from gateways import batch
from keyed import OK, Driver
from tap import check, diag, equal

MIB = 1 << 20
GZIP, PACKED_PARTITIONS, PACKED_RECORDS, PACKED_BYTES = 1, 24, 1600, 10000
MIXED_PARTITIONS, WIDE_PARTITIONS = 40, 16
LOGS = (f"packed:partitions={PACKED_PARTITIONS}", f"mixed:partitions={MIXED_PARTITIONS},record_max=5M", f"wide:partitions={WIDE_PARTITIONS},record_max=5M",
        "huge:record_max=33M", "escaped:record_max=33M", "crowded:partitions=8,record_max=1M", "headers:record_max=1M",
        "small", "busy:partitions=2,record_max=5M")
JSON, EVENTS = "application/json", "text/event-stream"


def resident_mib(process, field="VmHWM"):
  with contextlib.suppress(OSError), open(f"/proc/{process.pid}/status", encoding="ascii") as status:
    return sum(int(number) >> 10 for number in re.findall(field + r":\s*(\d+)", status.read()))
  return 0


@contextlib.contextmanager
def capped(process, limit_mib, what, is_new=False):
  """Kill the process if it grows by more than the limit. The size of a new process counts whole."""
  before, is_over = 0 if is_new else resident_mib(process, "VmRSS"), threading.Event()
  peak = [before]
  if not is_new:
    with open(f"/proc/{process.pid}/clear_refs", "w", encoding="ascii") as file:
      file.write("5")  # resets the peak

  def watch():
    while peak[0] - before <= limit_mib:
      peak[0] = max(peak[0], resident_mib(process))
      if is_over.wait(0.02):
        return
    process.kill()

  watcher = threading.Thread(target=watch)
  watcher.start()
  try:
    yield
  finally:
    is_over.set()
    watcher.join()
    peak[0] = max(peak[0], resident_mib(process))
    diag(f"{what}: from {before} to {peak[0]} MiB")
    check(peak[0] - before <= limit_mib, f"{what} took over {limit_mib} MiB")


def produce(site, log, data, partition=0):
  with site.connect() as connection:
    wait_for(lambda: connection.produce(log, data, partition=partition)[0] == 0, 60, f"a batch for {log}")


def write(site, log, rows):
  """Append (partition, size) rows, in several flushes so that their times interleave. Returns each partition's (key, size)."""
  writer, written = Driver(site.nodes, "write", log), {}
  for number, (partition, size) in enumerate(rows):
    writer.tell(f"{partition} ={number} 0 *{size}")
    written.setdefault(partition, []).append((str(number), size))
    if number % 7 == 6 or number == len(rows) - 1:
      equal(writer.flush(), (OK, ""), "a flush")
  writer.finish()
  return written


@contextlib.contextmanager
def running():
  os.environ["MALLOC_CONF"] = "narenas:8"  # each arena keeps freed pages for a while, and their number would follow the machine's cores
  for name in ("GLIBC_TUNABLES", "MALLOC_PERTURB_"):  # with the runner's settings, malloc() touches pages that a program never uses
    os.environ.pop(name, None)
  with gateways.running(LOGS, {"control": {"nodes": "1"}}, nodes=1) as site, Daemons(site.nodes) as site.daemons:
    site.daemons.start()
    site.nodes.wait_healthy()
    packed = batch(*[b"x" * PACKED_BYTES] * PACKED_RECORDS, compression=GZIP, key=b"k")
    for partition in range(PACKED_PARTITIONS):
      produce(site, "packed", packed, partition)
    chance = random.Random(1)
    site.written = {
        "packed": dict.fromkeys(range(PACKED_PARTITIONS), [("k", PACKED_BYTES)] * PACKED_RECORDS),
        "mixed": write(site, "mixed", [(chance.randrange(MIXED_PARTITIONS), chance.choice((200, 200, 30000, 200000, 900000, 1200000))) for _ in range(240)]),
        "wide": write(site, "wide", [(number % WIDE_PARTITIONS, 4 * MIB) for number in range(2 * WIDE_PARTITIONS)]),
    }
    site.nodes.quorate("append", "huge", input=b"x" * 32 * MIB)
    site.nodes.quorate("append", "small", input=b"small")
    yield site


def check_records(site, log, records, is_merged=True):
  """`records` are (time, partition, offset, key, size). Each must come once, and in its place."""
  got = {}
  for _, partition, offset, key, size in records:
    equal(offset, len(got.setdefault(partition, [])), f"an offset in {log}/{partition}")
    got[partition].append((key, size))
  check(got == site.written[log], f"{len(records)} records differ from those written to {log}")
  check(not is_merged or records == sorted(records), f"the records of {log} are not in the order of their times")


def send(site, path, accept=JSON, window_bytes=0):
  connection = http.client.HTTPConnection(site.daemons.address(1), timeout=200)
  connection.sock = socket.socket()
  if window_bytes:
    connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, window_bytes)
    connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)  # or the daemon's socket would take megabytes
  connection.sock.settimeout(200)
  connection.sock.connect((connection.host, connection.port))
  connection.request("GET", f"/v1/logs/{path}", headers={"Accept": accept})
  return contextlib.closing(connection)


def get(site, path, accept=JSON):
  with send(site, path, accept) as connection, connection.getresponse() as answer:
    equal(answer.status, 200, f"the status of {path}")
    return answer.read()


def row_of(record):
  equal(record["data"].count("x"), len(record["data"]), "the bytes of a value")
  return record["append_time"], record["partition"], record["offset"], record.get("key"), len(record["data"])


def events(answer, count):
  rows = []
  while len(rows) < count:
    line = answer.readline()
    check(line, f"a stream ended after {len(rows)} of {count} records")
    if line.startswith(b"data: "):
      rows.append(row_of(json.loads(line[6:])))
  return rows


def stream(site, path, count):
  with send(site, path, EVENTS) as connection, connection.getresponse() as answer:
    return events(answer, count)


def at_once(count, function):
  with ThreadPoolExecutor(count) as pool:
    return list(pool.map(lambda _: function(), range(count)))


def consumers(site):
  """A consumer holds its buffer and one large record or batch, in any order and in a group"""
  for log, written in site.written.items():
    count = sum(map(len, written.values()))
    for settings in ({"order": "time", "test__many": 1000, "test__loop": 1}, {"follow": "yes", "test__count": count}, {"group": "g", "test__many": 1000}):
      reader = Driver(site.nodes, "read", log, buffer_bytes=2 * MIB, **settings)
      with capped(reader.process, 48, f"a consumer of {log} with {next(iter(settings))}", is_new=True):
        equal(reader.finish().said("ended"), (OK, ""), "the end")
      check_records(site, log, [(one.time, one.partition, one.offset, one.key[1:], int(one.value[1:])) for one in reader.records()], "order" in settings)


def inside_a_batch(site):
  """A consumer starts and stops inside a compressed batch"""
  reader = Driver(site.nodes, "read", "packed", partitions="3", offsets="3:5", until=9).finish()
  equal(([record.offset for record in reader.records()], reader.positions()[0].next), ([5, 6, 7, 8], 9), "the offsets and the position")


def command_line(site):
  """The CLI reads whole logs, and backups copy them, in bounded memory"""
  for log in ("packed", "wide"):
    with site.nodes.popen("read", log, stdout=subprocess.PIPE) as reader, capped(reader, 80, f"quorate read {log}", is_new=True):
      size = sum(map(len, iter(lambda reader=reader: reader.stdout.read(MIB), b"")))
    equal((reader.returncode, size), (0, sum(size + 1 for rows in site.written[log].values() for _, size in rows)), "the status and the bytes")
  backup = os.path.join(site.nodes.directory, "backup")
  for words in (("backup", site.nodes.data(1), "-o", backup), ("restore", backup, backup + ".data", "--node", "1")):
    with site.nodes.popen_other(site.nodes.binary("quorate"), *words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as tool:
      with capped(tool, 80, f"quorate {words[0]}", is_new=True):
        equal(tool.wait(120), 0, f"the status of {words[0]}")


def searches(site):
  """Kafka's searches by timestamp take turns with large records"""
  def search():
    with site.connect() as connection:
      found = connection.ask(OffsetRequest[2](-1, 0, [("wide", [(partition, 1) for partition in range(WIDE_PARTITIONS)])]))
      return [(row[1], row[3]) for row in found.topics[0][1]]

  with capped(site.processes[1], 64, "the gateway with 6 searches"):
    equal(at_once(6, search), [[(0, 0)] * WIDE_PARTITIONS] * 6, "the errors and offsets")


def pages(site):
  """Many pages at once take turns with large batches, large records and many headers"""
  produce(site, "headers", batch(b"x", headers=[("", b"")] * 200000))
  for log, size in (("packed", PACKED_BYTES), ("wide", 4 * MIB), ("headers", 1)):
    with capped(site.daemons.processes[1], 256, f"32 pages of {log}"):
      sizes = at_once(32, lambda log=log: list(map(len, re.findall(rb'"data":"(x*)"', get(site, f"{log}/records?limit=1&wait=1")))))
    equal(sizes, [[size]] * 32, "the sizes of the values")
  rows, page = [], {"next": "start", "more": True}
  while page["more"]:
    page = json.loads(get(site, f"mixed/records?from={page['next']}"))
    check(page["records"], "an empty page before the end")
    rows += map(row_of, page["records"])
  check_records(site, "mixed", rows)


def escapes(site):
  """A record whose JSON is six times as long stays within one turn's memory"""
  value = (b"\1" * 1019 + '\0"\\é'.encode()) * (32 << 10)
  site.nodes.quorate("append", "escaped", input=value)
  for accept, read in ((JSON, lambda answer: json.load(answer)["records"][0]),
                       (EVENTS, lambda answer: json.loads(next(line for line in answer if line.startswith(b"data: "))[6:]))):
    with capped(site.daemons.processes[1], 128, f"32 MiB of control characters as {accept}"), send(site, "escaped/records", accept) as connection:
      check(read(connection.getresponse())["data"].encode() == value, "the value differs")


def streams(site):
  """Streams get every record once and in order, beside many that have stalled inside large batches"""
  with capped(site.daemons.processes[1], 384, "48 stalled streams and 5 others"), contextlib.ExitStack() as stalled:
    answers = [stalled.enter_context(send(site, "packed/records", EVENTS, 4096)).getresponse() for _ in range(48)]
    for rows in at_once(4, lambda: stream(site, "mixed/records", 240)):
      check_records(site, "mixed", rows)
    rows = events(answers[-1], 2 * PACKED_RECORDS)
  equal([row[1:3] for row in rows], [(partition, offset) for partition in range(2) for offset in range(PACKED_RECORDS)], "a stream that continues")


def following(site):
  """Streams that follow a log get its large records among small ones"""
  with contextlib.ExitStack() as stack, ThreadPoolExecutor(8) as pool:
    answers = [stack.enter_context(send(site, "busy/records", EVENTS)).getresponse() for _ in range(8)]
    results = [pool.submit(events, answer, 120) for answer in answers]
    site.written["busy"] = write(site, "busy", [(1, 2 * MIB) if number % 30 == 3 else (number % 5 // 4, 20000) for number in range(120)])
    for result in results:
      check_records(site, "busy", result.result(), is_merged=False)


def slow_clients(site):
  """Clients that do not take their large records hold a bounded memory, and delay only large reads for a bounded time"""
  def trickle(connection):
    """At this rate, a record takes 200 seconds."""
    with connection.getresponse() as answer, contextlib.suppress(http.client.IncompleteRead, ConnectionError):
      while not is_over.wait(0.1) and answer.read(16384):
        continue

  daemon, is_over = site.daemons.processes[1], threading.Event()
  with capped(daemon, 448, "16 stalled pages of 32 MiB"), contextlib.ExitStack() as stalled:
    for _ in range(16):
      stalled.enter_context(send(site, "huge/records?wait=1", "text/plain", 4096))
    time.sleep(8)  # long enough for all of them to be read, if nothing held them back
    equal(get(site, "small/records", "text/plain"), b"small\n", "a small page meanwhile")
  with capped(daemon, 448, "8 slow streams of 32 MiB"), contextlib.ExitStack() as slow, ThreadPoolExecutor(8) as pool:
    try:
      for _ in range(8):
        pool.submit(trickle, slow.enter_context(send(site, "huge/records", EVENTS, 65536)))
      time.sleep(2)  # they are in line first
      started = time.monotonic()
      equal(len(get(site, "huge/records", "text/plain")), 32 * MIB + 1, "the size of a page behind them")
      check(time.monotonic() - started < 150, "the page waited until the slow streams had their records")
    finally:
      is_over.set()


def cleaner(site):
  """The cleaner holds one batch at a time"""
  with capped(site.daemons.processes[1], 160, "the cleaner"):
    site.nodes.quorate("log", "alter", "packed", "--compaction", "on", "--compact-every", "1s", "--yes")
    for partition in range(PACKED_PARTITIONS):
      wait_for_data(lambda partition=partition: site.nodes.quorate("read", f"packed/{partition}", "--count", "2").stdout.count(b"\n") == 1, 120, "compaction")


def crowd(site):
  """As many stalled streams and pages as a daemon accepts stay within the documented memory"""
  site.nodes.quorate("append", "crowded", "-K", ":", input=b"".join(b"%d:%s\n" % (key, b"\1" * (1000000 if key % 2 else 20000)) for key in range(64)))
  for accept, limit_mib in ((JSON, 384), (EVENTS, 256 * 4)):
    with capped(site.daemons.processes[1], limit_mib, f"stalled readers of {accept}"), contextlib.ExitStack() as stalled:
      for count in range(300):
        status = stalled.enter_context(send(site, "crowded/records", accept, 4096)).getresponse().status
        if status != 200:
          break
      check(status in (200, 429) and count >= 100, f"the status {status} after {count} readers")
      equal(get(site, "small/records", "text/plain"), b"small\n", "a small page meanwhile")
      time.sleep(3)  # the last streams fill their buffers


if __name__ == "__main__":
  tap.run([consumers, inside_a_batch, command_line, searches, pages, escapes, streams, following, slow_clients, cleaner, crowd], running)
