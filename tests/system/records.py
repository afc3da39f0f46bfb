#!/usr/bin/env python3
"""quorate_records.h against a secured cluster: keys, headers and times, whole logs, and what happens when nodes fail."""

import collections
import contextlib
import os
import random
import signal
import subprocess
import time

import tap  # first: it puts scripts/ on the path
import callers
import controld
import keyed
import wire
from cluster import wait_for, wait_for_data
from keyed import OK, Driver, read, write
from tap import Skip, check, diag, equal

WIDE = 200
MIB = 1 << 20
LOGS = ("demo", "keys:partitions=7", "times:partitions=5", "sizes:partitions=3", "example:partitions=2", "failing:partitions=4",
        "kept:retention_bytes=4M", "opaque", f"wide:partitions={WIDE}")
SETTINGS = {**callers.SETTINGS, "storage": {"snapshot": "2M", "sessions": "16"}}
RELEASE = "84e00ded5b23140d452071b9a1df16ff91851e85"
# From Apache Kafka's test of its murmur2.
KAFKA = {"21": -973932308, "foobar": -790332482, "a-little-bit-long-string": -985981536, "abc": 479470107}

OLD_READER = r"""
#include "quorate.h"
#include <stdio.h>

static void on_batch(void *user, const struct quorate_batch *batch)
{
  const void *data;
  size_t cursor = 0, size;

  while (quorate_batch_next(batch, &cursor, &data, &size))
    printf("=%.*s\n", (int)size, (const char *)data);
}

int main(int argc, char **argv)
{
  struct quorate_client *client;
  struct quorate_reader *reader;

  return quorate_connect(&(struct quorate_options){.endpoints = argv[1], .cluster = argv[2]}, &client) ||
         quorate_reader_open(client, "demo", 0, &(struct quorate_reader_options){.on_batch = on_batch}, &reader) || quorate_reader_drain(reader);
}
"""


@contextlib.contextmanager
def make():
  with tap.small_cluster(SETTINGS, logs=LOGS, security="both") as nodes, controld.Daemons(nodes) as nodes.daemons:
    nodes.start()
    nodes.daemons.start()
    nodes.wait_healthy(120)
    yield nodes


def by_partition(records):
  found = collections.defaultdict(list)
  for record in records:
    found[record.partition].append(record)
  return found


def check_same(records, results, lines):
  """Each line is where its result says, and nothing else was read. Each partition is in the order of sending."""
  wanted = [(result.partition, result.offset, line.split(" ")[1], line.split(" ")[3]) for result, line in zip(results, lines)]
  got = [(record.partition, record.offset, record.key, record.value) for record in records]
  check(sorted(got, key=lambda each: each[0]) == sorted(wanted, key=lambda each: each[0]), f"{len(got)} records differ from the {len(wanted)} written")


def refusal(driver, kind, error, words, number=0):
  got, reason = driver.said(kind, number)
  check(got == error and words in reason, f"expected error {error} with '{words}', got {got}: {reason}")


def attributes(nodes):
  """Keys, headers and timestamps come back as they were, among plain records of an old producer"""
  before = time.time_ns()
  nodes.quorate("append", "demo/0", input=b"old\n")
  many = " ".join(f"=h{number} =v" for number in range(256))
  lines = ["- - 0 =plain", "- = 0 =empty-key", "- =k 1700000000000000123 = =a =1 =a =2 = =", "- - 0 =plain", *[f"- =k 0 =many {many}"] * 20]
  write(nodes, "demo", lines)
  for settings in ({}, {"test__many": 1000}, {"test__many": 3, "test__loop": 1}):
    records = read(nodes, "demo", **settings)
    equal([" ".join(["-", record.key, str(record.timestamp), record.value, *record.headers]) for record in records], ["- - 0 =old", *lines], "records")
    times = [record.time for record in records]
    check(times == sorted(times) and before - 60e9 < times[0] and times[-1] < time.time_ns() + 60e9, f"append times: {times}")


def old_program(nodes):
  """A program built against the header of 0.1.0 reads the values of records with keys"""
  header = subprocess.run(["git", "-C", tap.SOURCE, "show", f"{RELEASE}:dataplane/client/quorate.h"], capture_output=True, check=False)
  if header.returncode != 0:
    raise Skip("the release is not in the repository's history")
  program, library = os.path.join(nodes.directory, "old"), os.path.join(tap.BUILD, "dataplane/client")
  with open(os.path.join(nodes.directory, "quorate.h"), "wb") as out:
    out.write(header.stdout)
  subprocess.run(["cc", "-xc", "-", "-I", nodes.directory, "-o", program, "-L", library, f"-Wl,-rpath,{library}", "-lquorate"], input=OLD_READER,
                 text=True, check=True, timeout=120)
  write(nodes, "demo", ["- =key 5 =value =name =header"])
  nodes.wait_converged()
  printed = subprocess.run([program, nodes.endpoints(), nodes.name], stdout=subprocess.PIPE, text=True, check=True, timeout=120).stdout
  equal(printed.splitlines(), [record.value for record in read(nodes, "demo")], "values")


def partitions(nodes):
  """A record goes to its explicit partition, else to Kafka's for its key, else to the next in turn"""
  lines = [*(f"- ={key} 0 =kafka" for key in KAFKA), *(f"{number} =abc 0 =explicit" for number in range(7))]
  lines += [line for number in range(700) for line in (f"- - 0 =turn{number}", f"- =key{number % 50} 0 ={number}")]
  results = write(nodes, "keys", lines, test__callback=1, test__loop=1, pending_records=100)
  chosen = [result.partition for result in results]
  equal(chosen[:11], [*((value & 0x7fffffff) % 7 for value in KAFKA.values()), *range(7)], "partitions by key and by number")
  equal(chosen[11::2], [(chosen[11] + number) % 7 for number in range(700)], "partitions in turn")
  records = read(nodes, "keys")
  check_same(records, results, lines)
  equal(sorted(read(nodes, "keys", partitions="1,4-5")), sorted(record for record in records if record.partition in (1, 4, 5)), "chosen partitions")

  first = Driver(nodes, "read", "keys", test__count=500, test__many=64).finish()
  rest = read(nodes, "keys", offsets=",".join(f"{at.partition}:{at.next}" for at in first.positions()))
  equal(len(first.records()), 500, "records before the stop")
  check_same(first.records() + rest, results, lines)
  equal({(record.partition, record.offset) for record in read(nodes, "keys", until=5, **{"from": 3})},
        {(partition, offset) for partition in range(7) for offset in (3, 4)}, "records from 3 until 5")


def times(nodes):
  """A consumer starts at a time or at the last N records of the log, and merges by append time"""
  chance = random.Random(1)
  writer = Driver(nodes, "write", "times")
  for burst in range(30):
    writer.tell(*(f"{chance.choice((0, 0, 0, 1, 2, 3))} - 0 ={burst}" for _ in range(chance.randrange(1, 30))), "flush")
  equal(writer.finish().lines["flushed"], ["0 "] * 31, "flushes")
  merged = sorted(read(nodes, "times"), key=lambda record: (record.time, record.partition, record.offset))
  equal(read(nodes, "times", order="time"), merged, "records by time")
  for count in (0, 1, 10, 137, len(merged) - 1, 10**12):
    equal(read(nodes, "times", last=count, order="time"), merged[max(0, len(merged) - count):], f"the last {count}")
  for since in (1, merged[200].time, merged[200].time + 1, merged[-1].time + 1):
    equal(read(nodes, "times", since_ns=since, order="time", test__loop=1), [record for record in merged if record.time >= since], f"since {since}")


def ends(nodes):
  """A consumer stops at the end that it started with, or follows; a signal ends its wait"""
  write(nodes, "times", ["4 - 0 =before"])
  bounded = Driver(nodes, "read", "times", partitions=4, test__hold=1)
  follower = Driver(nodes, "read", "times", follow="yes", **{"from": "end"}, test__count=5)
  idle = Driver(nodes, "read", "example", follow="yes")
  equal([bounded.said("holding"), follower.said("ready"), idle.said("ready")], [(OK, "")] * 3, "starts")
  lines = [f"{partition} - 0 =after" for partition in range(5)]
  results = write(nodes, "times", lines)
  equal([record.value for record in bounded.finish().records()], ["=before"], "the bounded read")
  check_same(follower.finish().records(), results, lines)
  wait_for(lambda: idle.process.send_signal(signal.SIGUSR1) or idle.process.poll() is not None, 60, "a signal ends the wait")
  equal(idle.finish().said("ended")[0], keyed.INTERRUPTED, "the end of the wait")


def sizes(nodes):
  """Large records pass through small buffers in order, even if the program pauses beyond its timeout"""
  chance = random.Random(2)
  lines = [f"- =k{number % 9} 0 {chance.choice(('=small', '=small', '*3000', '*40000', '*250000'))}" for number in range(100)]
  results = write(nodes, "sizes", lines, buffer_bytes=65536)
  check_same(read(nodes, "sizes", buffer_bytes=65536, order="time"), results, lines)
  slow = Driver(nodes, "read", "sizes", buffer_bytes=65536, test__hold=1, client__timeout_ms=2000)
  slow.said("holding")
  time.sleep(2.2)
  equal(slow.finish().said("ended"), (OK, ""), "the end after a pause")
  check_same(slow.records(), results, lines)
  refusal(Driver(nodes, "read", "sizes", record_max_bytes=100000).finish(), "ended", keyed.TOO_LARGE, "raise record_max_bytes")


def pauses(nodes):
  """A program may pause beyond its timeout after it has opened a writer or consumer"""
  writer = Driver(nodes, "write", "demo", client__timeout_ms=2000)
  equal(writer.flush(), (OK, ""), "the flush of an unused writer")
  wanted = read(nodes, "keys", order="time")
  consumers = [Driver(nodes, "read", "keys", since_ns=1, order="time", test__late=late, client__timeout_ms=2000) for late in (1, 3, 5, 7)]
  for consumer in consumers:
    consumer.said("holding")
  time.sleep(2.2)
  equal(writer.tell("- - 0 =late").finish().lines["refused"] + writer.lines["flushed"], ["0 ", "0 "], "refusals and flushes")
  for consumer in consumers:
    equal(consumer.finish().said("ended"), (OK, ""), "the end after a pause")
    check(consumer.records() == wanted, "the records differ")


def opaque(nodes):
  """An opaque batch comes whole and once, even if the start or the end lies inside it"""
  write(nodes, "opaque", ["- - 0 =before"])
  group, (host, _, port) = nodes.group("opaque")["group"], nodes.host(nodes.leader("opaque")).rpartition(":")
  with contextlib.closing(wire.Client((host, int(port)), nodes.name, timeout_s=1)) as client:
    client.ask(wire.batch(client.open_session(1, group), 1, 0, 5, b"verbatim", group, is_opaque=True), wire.CHUNK_REPLY)
  wait_for_data(lambda: nodes.end("opaque") == 6, 60, "the batch is committed")
  write(nodes, "opaque", ["- =k 0 =after"])
  before, batch, after = (0, "=before"), (1, "=verbatim"), (6, "=after")
  for settings, wanted, end in (({}, [before, batch, after], 7), ({"from": 3}, [batch, after], 7), ({"until": 3}, [before, batch], 6),
                                ({"last": 2}, [batch, after], 7), ({"since_ns": read(nodes, "opaque")[1].time}, [batch, after], 7)):
    driver = Driver(nodes, "read", "opaque", **settings).finish()
    equal(([(record.offset, record.value) for record in driver.records()], driver.lines["opaque"], driver.positions()[0].next),
          (wanted, ["1 5"], end), f"records, batches and the position with {settings}")


def roles(nodes):
  """A role that may only append cannot read, and one that may only read cannot append"""
  site = callers.Site(nodes, nodes.daemons)
  site.wait_ready(1)
  may = {}
  for verb in ("append", "read"):
    site.role(f"may-{verb}", f"logs:{verb}:keys")
    path = os.path.join(nodes.directory, f"{verb}.credentials")
    with open(os.open(path, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="utf-8") as out:
      out.write(f"api = http://{site.daemons.address(1)}\nclient_id = {verb}\nclient_secret = {site.client(verb, f'may-{verb}')}\n")
    may[verb] = {"client__credentials": path}
  write(nodes, "keys", ["- =k 0 =allowed"], **may["append"])
  for settings in ({}, {"since_ns": 1}, {"last": 1}):
    refusal(Driver(nodes, "read", "keys", **settings, **may["append"]).finish(), "ended", keyed.DENIED, "no right to read 'keys'")
  writer = Driver(nodes, "write", "keys", **may["read"]).tell("- =k 0 =denied").finish()
  refusal(writer, "flushed", keyed.DENIED, "no right to append to 'keys'")
  equal([(result.error, result.in_doubt) for result in writer.results()], [(keyed.DENIED, 0)], "results")
  equal([record.value for record in read(nodes, "keys", last=1, **may["read"])], ["=allowed"], "the last record")


def created_again(nodes):
  """A writer stays with its deleted log and fails; a new writer of the same client finds the new log of that name"""
  nodes.quorate("log", "create", "again")
  nodes.leader("again")
  writer = Driver(nodes, "write", "again", client__timeout_ms=2000)
  equal(writer.tell("- - 0 =old").flush(), (OK, ""), "the flush to the first log")
  follower = Driver(nodes, "read", "again", follow="yes", client__timeout_ms=2000)
  follower.said("ready")
  old_id = nodes.group("again")["group"]
  equal(len(read(nodes, "again", offsets="0:0", log_id=old_id)), 1, "records at a position of the first log")
  nodes.quorate("log", "delete", "again", "--yes")
  nodes.quorate("log", "create", "again", "--partitions", "2")
  nodes.leader("again", partition=1)
  equal(writer.tell("- - 0 =lost").flush()[0], keyed.UNKNOWN_GROUP, "the flush to the deleted log")
  equal(follower.finish().said("ended")[0], keyed.UNKNOWN_GROUP, "the end of the follower")
  equal((writer.tell("reopen", "1 - 0 =new").flush(), writer.finish().lines["refused"]), ((OK, ""), []), "the flush of the new writer")
  equal([record.value for record in read(nodes, "again")], ["=new"], "records of the new log")
  refusal(Driver(nodes, "read", "again", offsets="0:0", log_id=old_id).finish(), "ended", keyed.UNKNOWN_GROUP, f"belongs to the log with id {old_id}")


def refusals(nodes):
  """A refused record or setting has its cause, and the writer continues"""
  refused = [("3 - 0 =v", keyed.NOT_FOUND, "has no partition 3: choose one from 0 to 2"), ("0 - 0 *300000", keyed.TOO_LARGE, "cluster's limit"),
             ("0 - 0 *1048577", keyed.TOO_LARGE, "raise record_max_bytes"), ("0 *1048576 0 =v", keyed.TOO_LARGE, "raise record_max_bytes"),
             ("0 - 0 =v *1048576 =v", keyed.TOO_LARGE, "raise record_max_bytes"),
             (f"0 - {1 << 63} =v", keyed.CONFIG, "timestamp_ns"), ("0 -null 0 =v", keyed.CONFIG, "NULL")]
  writer = Driver(nodes, "write", "sizes", results="all", record_max_bytes=1 << 20).tell(*(line for line, _, _ in refused), "0 - 0 =fine").finish()
  for number, (_, error, words) in enumerate(refused):
    refusal(writer, "refused", error, words, number)
  equal([(result.sequence, result.error) for result in writer.results()], [(0, OK)], "results")
  hoarder = Driver(nodes, "write", "sizes", results="all", pending_records=2, test__hold=1).tell(*["0 - 0 =v"] * 3).finish()
  refusal(hoarder, "refused", keyed.BUSY, "holds 2 records and results")
  refusal(Driver(nodes, "write", "absent").tell("- - 0 =v").finish(), "refused", keyed.NOT_FOUND, "absent")
  refusal(Driver(nodes, "read", "absent").finish(), "ended", keyed.NOT_FOUND, "absent")
  refusal(Driver(nodes, "read", "sizes", partitions="2-3").finish(), "ended", keyed.NOT_FOUND, "has no partition 3")
  refusal(Driver(nodes, "read", "sizes", offsets="1:9999").finish(), "ended", keyed.OUT_OF_RANGE, "9999 lies beyond the end of partition 1")
  refusal(Driver(nodes, "read", "sizes", lats=1).finish(), "exit", keyed.CONFIG, "no setting 'lats'")


def retention(nodes):
  """When retention deletes the next record, a consumer fails and says where the log starts, or skips and counts"""
  write(nodes, "kept", ["- =k 0 *20000"] * 40)
  failing, skipping = (Driver(nodes, "read", "kept", buffer_bytes=65536, test__hold=1, until=900, deleted=way) for way in ("fail", "skip"))
  equal([failing.said("holding"), skipping.said("holding")], [(OK, "")] * 2, "the first records")
  write(nodes, "kept", ["- =k 0 *20000"] * 860)
  wait_for(lambda: min(replica["start"] for replica in nodes.replicas("kept").values()) > 100, 60, "retention deletes records")
  at, = failing.finish().positions()
  equal((at.next, at.error), (len(failing.records()), keyed.OUT_OF_RANGE), "the position after the failure")
  refusal(failing, "ended", keyed.OUT_OF_RANGE, f"deleted offsets {at.next} to {at.start - 1} of partition 0")
  at, = skipping.finish().positions()
  check(at.next == 900 and at.skipped > 50 and at.skipped + len(skipping.records()) == 900, f"{len(skipping.records())} records and {at}")
  equal(read(nodes, "kept", test__many=10)[-1].offset, 899, "the last record of a read from the start")


def wide(nodes):
  """Hundreds of partitions are written, read and followed in bounded memory, and a busy one starves no other"""
  lines = [*["0 - 0 *2000"] * 1000, *(f"- =key{number} 0 ={number}" for number in range(4000))]
  writer = Driver(nodes, "write", "wide", results="all", buffer_bytes=4 * MIB).tell(*lines).finish()
  reader = Driver(nodes, "read", "wide", buffer_bytes=4 * MIB, test__many=100).finish()
  idle = Driver(nodes, "write", "wide").finish()
  records = reader.records()
  equal(len(by_partition(records)), WIDE, "partitions with records")
  check_same(records, sorted(writer.results()), lines)
  busy_end = records.index(by_partition(records)[0][-1])
  check(len(by_partition(records[:busy_end])) > WIDE // 2, "most partitions waited for the end of partition 0")
  grown = [(driver.peak_bytes() - idle.peak_bytes()) / MIB for driver in (writer, reader)]
  diag(f"the writer grew by {grown[0]:.1f} MiB, the consumer by {grown[1]:.1f} MiB")
  check(max(grown) < 16, "memory is not bounded")
  merged = sorted(records, key=lambda record: (record.time, record.partition, record.offset))
  check(read(nodes, "wide", last=500, order="time") == merged[-500:], "the last 500 differ")

  lines = [f"- - 0 =new{number}" for number in range(2 * WIDE)]
  follower = Driver(nodes, "read", "wide", follow="yes", **{"from": "end"}, test__count=len(lines), test__loop=1)
  equal(follower.said("ready"), (OK, ""), "the start of the follower")
  results = write(nodes, "wide", lines)
  check_same(follower.finish().records(), results, lines)


def cut_off(nodes):
  """A follower of many partitions leaves a replica that is cut off from the other nodes"""
  follower = Driver(nodes, "read", "wide", follow="yes", **{"from": "end"}, test__count=2 * WIDE)
  equal(follower.said("ready"), (OK, ""), "the start of the follower")
  lines = [f"{partition} - 0 =cut" for partition in range(WIDE)]
  results = write(nodes, "wide", lines)
  wait_for_data(lambda: len(follower.lines["record"]) == WIDE, 60, "the follower waits in every partition")
  victim = nodes.leader("wide")
  peers = [node for node in nodes.nodes if node != victim]
  try:
    for peer in peers:
      nodes.link("down", victim, peer)
    results += write(nodes, "wide", lines)
    check_same(follower.finish().records(), results, lines * 2)
  finally:
    for peer in peers:
      nodes.link("up", victim, peer)


def example(nodes):
  """The example writes records with keys and prints them"""
  done = subprocess.run([os.path.join(tap.BUILD, "dataplane/client/keyed"), nodes.endpoints(), nodes.name, "example"], stdout=subprocess.PIPE,
                        text=True, check=True, timeout=120)
  printed = [line.partition(": ")[2] for line in done.stdout.splitlines()]
  check("bob placed" in printed and [line for line in printed if line != "bob placed"] == ["ada placed", "ada paid"], done.stdout)


def killed_leader(nodes):
  """kill -9 of a leader under load with keys: every record is stored and read once, and in order"""
  lines = [f"- =key{number % 100} 0 ={number}" for number in range(30000)]
  victim = nodes.leader("failing")
  writer = Driver(nodes, "write", "failing", results="all", pending_records=2000)
  follower = Driver(nodes, "read", "failing", follow="yes", test__count=len(lines), test__many=100)
  writer.tell(*lines[:15000])
  nodes.kill(victim)
  writer.tell(*lines[15000:]).finish()
  equal((writer.said("flushed"), writer.lines["refused"]), ((OK, ""), []), "the flush")
  check_same(follower.finish().records(), sorted(writer.results()), lines)
  check_same(read(nodes, "failing"), sorted(writer.results()), lines)
  nodes.start(victim)


def doubt(nodes):
  """Without a quorum, results say which records are in doubt, and a partition refuses more until the writer resumes"""
  writer = Driver(nodes, "write", "demo", client__timeout_ms=3000, window_chunks=1).tell("- =k 0 *60000")
  equal(writer.flush(), (OK, ""), "the flush with a quorum")
  end = len(read(nodes, "demo"))
  followers = [node for node in nodes.nodes if node != nodes.leader()]
  for node in followers:
    nodes.signal(node, signal.SIGSTOP)
  try:
    # The window of one chunk holds the second record back, so that it is never sent.
    error, _ = writer.tell("- =k 0 *40", "- =k 0 *60000").flush()
  finally:
    for node in followers:
      nodes.signal(node, signal.SIGCONT)
  check(error in (keyed.NO_QUORUM, keyed.TIMED_OUT), f"the flush without a quorum: {error}")
  equal([(result.sequence, result.error, result.in_doubt) for result in writer.results()], [(1, error, 1), (2, error, 0)], "results")
  refusal(writer.tell("- =k 0 =refused"), "refused", error, "partition 0")
  write(nodes, "demo", ["- - 0 =other"])
  equal(writer.tell("resume", "- =k 0 =resumed").flush(), (OK, ""), "the flush after resuming")
  writer.finish()
  values = [record.value for record in read(nodes, "demo", **{"from": end})]
  equal([value for value in values if value != "=" + "x" * 40], ["=other", "=resumed"], "records that are not in doubt")


if __name__ == "__main__":
  tap.run([attributes, old_program, partitions, times, ends, sizes, pauses, opaque, roles, created_again, refusals, retention, wide, cut_off,
           example, doubt, killed_leader], make)
