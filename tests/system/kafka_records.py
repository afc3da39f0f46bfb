#!/usr/bin/python3
"""Single requests to the Kafka gateway that write and read records, wrong ones included."""

import contextlib
import gzip
import random
import signal
import socket
import struct
import subprocess
import time

from kafka.protocol.admin import ApiVersionResponse
from kafka.protocol.metadata import MetadataRequest
from kafka.protocol.offset import OffsetRequest
from kafka.protocol.produce import ProduceRequest

import gateways
import tap
import wire
from cluster import freeze, wait_for, wait_for_data
from gateways import batch, patched, records_of
from tap import check, equal
from transacting import Transactor, connect

LOGS = ("retries", "overtaken", "deserted", "outage", "wrap", "unknown", "wrong", "silent", "whole", "late", "times", "aborted", "fenced",
        "many:partitions=40")
OUT_OF_RANGE, CORRUPT, UNKNOWN_TOPIC, TIMED_OUT, TOO_LARGE, INVALID_TOPIC, INVALID_ACKS, INVALID_TIMESTAMP = 1, 2, 3, 7, 10, 17, 21, 32
POLICY_VIOLATION, OUT_OF_ORDER, INVALID_EPOCH, UNSUPPORTED_COMPRESSION, INVALID_RECORD = 44, 45, 47, 76, 87
ATTRIBUTES_AT, LAST_DELTA_AT, MAX_TIME_AT, COUNT_AT, RECORDS_AT = 21, 23, 35, 57, 61


def retries_get_their_first_offset(site):
  """A retry gets its first offset at any gateway, also if it was encoded anew; a gap and an old epoch are refused"""
  with site.connect(1) as first, site.connect(2) as second:
    for sequence in (0, 2, 4):
      first.send_produce("retries", batch(b"a", b"b", producer=(7, 0, sequence), times_ms=(1, 2)))
    equal([first.receive_produce() for _ in range(3)], [(0, 0), (0, 2), (0, 4)], "the pipelined batches")
    equal(first.produce("retries", batch(b"a", b"b", producer=(7, 0, 2), times_ms=(1, 2))), (0, 2), "a retry")
    for sequence in (2, 4, 6):
      second.send_produce("retries", batch(b"a", b"b", producer=(7, 0, sequence)))
    equal([second.receive_produce() for _ in range(3)], [(0, 2), (0, 4), (0, 6)], "two retries elsewhere, and a new batch")
    equal([first.produce("retries", batch(b"c", producer=(7, 0, 9)))[0] for _ in range(2)], [TIMED_OUT, OUT_OF_ORDER], "a gap, and its retry")
    equal(first.produce("retries", batch(b"c", producer=(7, 0, 7)))[0], OUT_OF_ORDER, "a part of an earlier batch")
    equal(first.produce("retries", batch(b"c", producer=(7, 0, 8))), (0, 8), "the next batch, which must not release the refused one")
    equal(first.produce("retries", batch(b"d", producer=(7, 1, 0))), (0, 9), "a new epoch")
    equal([connection.produce("retries", batch(b"e", producer=(7, 0, 9)))[0] for connection in (first, second)], [INVALID_EPOCH] * 2, "the old epoch")
    equal(second.read("retries", 10), [b"a", b"b"] * 4 + [b"c", b"d"], "the log")


def unknown_producers_continue(site):
  """A producer that the partition does not know continues at the batch that it repeats first, and no earlier one follows"""
  with site.connect(1) as connection, site.connect(2) as other:
    results = [connection.produce("unknown", batch(b"%d" % sequence, producer=(8, 0, sequence))) for sequence in (6, 7, 5, 6, 7)]
    equal(results, [(TIMED_OUT, -1)] * 2 + [(0, 0), (0, 1), (0, 2)], "two batches after a lost one, and the retries")
    equal(other.produce("unknown", batch(b"5", producer=(8, 0, 5))), (0, 0), "a retry elsewhere")
    equal(other.produce("unknown", batch(*[b"x"] * 5, producer=(8, 0, 0)))[0], OUT_OF_ORDER, "a batch with the skipped sequences")
    equal(other.read("unknown", 3), [b"5", b"6", b"7"], "the log")


def deserted_batches_are_dropped(site):
  """A gateway that was frozen does not append the idempotent batch of a client that has left meanwhile"""
  with site.connect(2) as connection:
    connection.ask(MetadataRequest[1]([]))
    freeze(site.processes[2])
    connection.send_produce("deserted", batch(b"once", producer=(3, 0, 0)))
  with site.connect(1) as connection:
    try:
      equal(connection.produce("deserted", batch(b"once", producer=(3, 1, 0))), (0, 0), "the batch in a new epoch")
    finally:
      site.processes[2].send_signal(signal.SIGCONT)
  with site.connect(2) as connection:
    for value in (b"next", b"last"):
      connection.produce("deserted", batch(value))
    equal(connection.read("deserted", 3), [b"once", b"next", b"last"], "the log")
  site.wait_agreed()


def overtaking_batches_wait(site):
  """A batch that has overtaken its predecessor through another gateway is stored only after it"""
  first, second = (batch(b"x", producer=(1, 0, sequence)) for sequence in range(2))
  with site.connect(1) as slow, site.connect(2) as fast:
    equal(fast.produce("overtaken", second)[0], TIMED_OUT, "the later batch")
    equal(slow.fetch("overtaken", 0, wait_ms=200), (0, 0, b""), "the log meanwhile")
    equal([slow.produce("overtaken", first), fast.produce("overtaken", second)], [(0, 0), (0, 1)], "the predecessor, and the retry")


def timeouts_leave_no_gap(site):
  """After a batch has timed out without a quorum, the next one times out too instead of being out of order"""
  first, second, third = (batch(b"x", producer=(6, 0, sequence)) for sequence in range(3))
  with site.connect() as connection:
    equal(connection.produce("outage", first), (0, 0), "the first batch")
    site.nodes.kill_all()
    equal(connection.produce("outage", second)[0], TIMED_OUT, "the batch during the outage")
    site.nodes.start()
    site.nodes.leader("outage")
    wait_for(lambda: connection.search("outage", -1)[0] == 0, 60, "the gateway reaches the partition")
    equal(connection.produce("outage", third)[0], TIMED_OUT, "the batch after it")
    equal([connection.produce("outage", data) for data in (second, third)], [(0, 1), (0, 2)], "the retries")


def sequences_wrap(site):
  """Sequences wrap after 31 bits, also for a gateway that has not seen the producer before"""
  nodes, last = site.nodes, 2**31 - 1
  group, (host, _, port) = nodes.group("wrap")["group"], nodes.host(nodes.leader("wrap")).rpartition(":")
  nonce = 5 << 64 | 0x4b525251 << 32 | 5 << 16  # of producer 5 in epoch 0: docs/formats/wire.md
  client = wire.Client((host, int(port)), nodes.name)
  client.ask(wire.batch(client.open_session(nonce, group), nonce, 0, last, b"not Kafka's", group, is_opaque=True), wire.CHUNK_REPLY)
  client.socket.close()
  with site.connect(1) as first, site.connect(2) as second:
    equal([first.produce("wrap", batch(b"a", b"b", producer=(5, 0, sequence))) for sequence in (last, 1)], [(0, last), (0, last + 2)], "across the wrap")
    equal(second.produce("wrap", batch(b"c", producer=(5, 0, 3))), (0, last + 4), "the next batch at another gateway")
    equal(records_of(first.fetch("wrap", 0)[2])[0], (0, b"not Kafka's"), "another producer's opaque chunk")


def wrong_batches_are_refused(site):
  """Wrong batches get Kafka's errors, and leave nothing in the log"""
  good = batch(b"one", b"two")
  cases = {
      "a flipped bit": (good[:-1] + bytes([good[-1] ^ 1]), CORRUPT),
      "two batches": (good + good, INVALID_RECORD),
      "a base offset": (patched(good, 0, ">q", 5), INVALID_RECORD),
      "a wrong last delta": (patched(good, LAST_DELTA_AT, ">i", 7), INVALID_RECORD),
      "too high a count": (patched(patched(good, LAST_DELTA_AT, ">i", 2), COUNT_AT, ">i", 3), INVALID_RECORD),
      "too low a count": (patched(patched(good, LAST_DELTA_AT, ">i", 0), COUNT_AT, ">i", 1), INVALID_RECORD),
      "a control batch": (patched(good, ATTRIBUTES_AT, ">h", 0x20), INVALID_RECORD),
      "a negative sequence": (batch(b"one", producer=(9, 0, -1)), INVALID_RECORD),
      "tomorrow's timestamp": (batch(b"one", times_ms=[int(time.time() + 86400) * 1000]), INVALID_TIMESTAMP),
      "two MiB": (batch(bytes(2 << 20)), TOO_LARGE),
  }
  with site.connect() as connection:
    equal({name: connection.produce("wrong", data)[0] for name, (data, _) in cases.items()}, {name: error for name, (_, error) in cases.items()}, "the errors")
    equal(connection.produce("wrong", good, acks=2)[0], INVALID_ACKS, "acks=2")
    equal(connection.produce("wrong", good, partition=1)[0], UNKNOWN_TOPIC, "another partition")
    equal(connection.produce("absent", good)[0], UNKNOWN_TOPIC, "another topic")
    old = connection.ask(ProduceRequest[3](None, -1, 30000, [("wrong", [(0, batch(bytes(999), compression=4))])]))
    equal(old.topics[0][1][0][1], UNSUPPORTED_COMPRESSION, "zstd in an old version")
    equal(connection.produce("wrong", good), (0, 0), "the first good batch")


def own_limits_are_refused(site):
  """A batch that expands hugely, or that its topic does not take, is refused"""
  header = batch(b"x")[:RECORDS_AT]
  bomb = header + gzip.compress(bytes(64 << 20), 9)
  bomb = patched(patched(bomb, 8, ">i", len(bomb) - 12), ATTRIBUTES_AT, ">h", 1)
  with site.connect() as connection:
    equal(connection.produce("wrong", bomb)[0], TOO_LARGE, "64 MiB of zeros")
    equal(connection.produce("wrong", patched(batch(b"x"), ATTRIBUTES_AT, ">h", 1))[0], INVALID_RECORD, "records that are not gzip")
    equal(connection.produce("_control", batch(b"x"))[0], UNKNOWN_TOPIC, "the control log")
    site.nodes.quorate("append", "fenced", "--fence", input=b"owner\n")
    equal(connection.produce("fenced", batch(b"x"))[0], POLICY_VIOLATION, "a fenced partition")


def acks_zero(site):
  """With acks=0 there is no response, records outlive their connection, and an error closes it"""
  with site.connect() as connection:
    for number in range(200):
      connection.send_produce("silent", batch(b"%d" % number), acks=0)
  with site.connect() as connection:
    wait_for_data(lambda: connection.search("silent", -1)[2] == 200, 60, "200 records")
    equal(connection.read("silent", 200), [b"%d" % number for number in range(200)], "the records")
    connection.send_produce("absent", batch(b"x"), acks=0)
    equal(connection.receive_frame(), None, "the answer to a wrong batch")


def fetches_return_whole_batches(site):
  """A fetch inside a batch returns that batch as it was sent; one outside the log fails"""
  sent = batch(*(b"value %d" % number * 900 for number in range(9)), compression=1, times_ms=range(9))
  large = batch(random.Random(1).randbytes(200000))
  with site.connect() as connection:
    equal([connection.produce("whole", data) for data in (batch(b"first"), sent, large)], [(0, 0), (0, 1), (0, 10)], "the offsets")
    error, end, data = connection.fetch("whole", 5, partition_bytes=len(sent))
    equal((error, end, data[:8], data[16:]), (0, 11, struct.pack(">q", 1), sent[16:]), "the batch")
    equal(connection.fetch("whole", 10, max_bytes=1, partition_bytes=1)[2][16:], large[16:], "a batch above both limits")
    equal(connection.fetch("whole", 11), (0, 11, b""), "the end")
    equal([connection.fetch("whole", offset)[0] for offset in (12, -1)], [OUT_OF_RANGE] * 2, "beyond the ends")
    equal(connection.fetch("whole", 0, partition=3)[0], UNKNOWN_TOPIC, "another partition")


def fetches_wait(site):
  """A fetch waits for the next record, and the responses keep the order of the requests"""
  with site.connect(1) as reader, site.connect(2) as writer:
    equal(reader.fetch("late", 0), (0, 0, b""), "the empty log")
    reader.send_fetch("late", {0: 0}, wait_ms=30000)
    reader.send(MetadataRequest[1](["late"]))
    equal(writer.produce("late", batch(b"news")), (0, 0), "the record")
    equal(records_of(reader.receive_fetch()[0][2]), [(0, b"news")], "the records")
    equal(reader.receive().topics[0][:2], (0, "late"), "the second response")


def many_partitions(site):
  """One connection reads 40 partitions, while it leaves some out and goes back in others"""
  chance = random.Random(2)
  with site.connect() as connection:
    for number in range(5):
      rows = [(partition, batch(b"%d/%d" % (partition, number))) for partition in range(40)]
      equal({row[1] for row in connection.ask(ProduceRequest[7](None, -1, 30000, [("many", rows)])).topics[0][1]}, {0}, "the errors")
    offsets = dict.fromkeys(range(40), 0)
    for step in range(2000):
      if step < 20:
        offsets[chance.randrange(40)] = 0
      wanted = {partition: offset for partition, offset in offsets.items() if offset < 5 and (step >= 20 or chance.randrange(4))}
      if not wanted and step >= 20:
        return
      connection.send_fetch("many", wanted or {0: offsets[0]}, wait_ms=100, max_bytes=2000)
      for partition, (error, _, data) in connection.receive_fetch().items():
        tap.check(error in (0, gateways.NOT_LEADER), f"error {error}")  # a busy leader may answer late
        for record in records_of(data):
          equal(record, (offsets[partition], b"%d/%d" % (partition, offsets[partition])), "the next record")
          offsets[partition] += 1
  raise tap.Failure(f"the reader stands at {offsets}")


def search_by_time(site):
  """A search by time finds the producers' timestamps inside compressed batches, and in batches that do not state their latest"""
  now_ms = int(time.time() * 1000)
  with site.connect() as connection:
    connection.produce("times", batch(*[bytes(99)] * 3, times_ms=(1000, 3000, 2000), compression=1))
    connection.produce("times", patched(batch(b"a", b"b", times_ms=(50000, 60000)), MAX_TIME_AT, ">q", -1))
    connection.produce("times", batch(b"c", times_ms=[now_ms]))
    expected = {-2: (-1, 0), -1: (-1, 6), 0: (1000, 0), 1500: (3000, 1), 3001: (50000, 3), 55000: (60000, 4), now_ms: (now_ms, 5), now_ms + 1: (-1, -1)}
    equal({time_ms: connection.search("times", time_ms)[1:] for time_ms in expected}, expected, "the timestamps and offsets")


def aborted_records_are_skipped(site):
  """Kafka's clients get the records of committed transactions, and move past those of aborted ones"""
  with connect(site.nodes) as client, site.connect() as connection:
    transactor = Transactor(client)
    transactor.commit("kept", "aborted")
    transactor.stream("dropped", "aborted", "aborted")
    transactor.abort()
    wait_for(lambda: connection.ask(OffsetRequest[2](-1, 1, [("aborted", [(0, -1)])])).topics[0][1][0][3] == 3, 60, "the abort's mark")
    equal(records_of(connection.fetch("aborted", 0)[2]), [(0, b"kept")], "the records")
    data = connection.fetch("aborted", 1)[2]
    equal((struct.unpack_from(">h", data, ATTRIBUTES_AT), records_of(data)), ((0x30,), [(2, bytes(6))]), "a marker at the end of the gap")


def metadata(site):
  """Metadata names the gateways and the users' logs, and says why a topic is missing"""
  with site.connect() as connection:
    response = connection.ask(MetadataRequest[5](None, False))
    equal([broker[:3] for broker in response.brokers], [(node, "127.0.0.1", site.port(node)) for node in (1, 2, 3)], "the brokers")
    equal([topic[1] for topic in response.topics], sorted(log.partition(":")[0] for log in LOGS), "the topics")
    named = connection.ask(MetadataRequest[5](["absent", "a b", "late", "late"], False)).topics
    equal([topic[:2] for topic in named], [(UNKNOWN_TOPIC, "absent"), (INVALID_TOPIC, "a b"), (0, "late")], "the named topics")
    equal(named[2][3][0][3], [1, 2, 3], "the replicas")


def wrong_frames(site):
  """A newer ApiVersions learns the versions; other frames that cannot be served close only their connection"""
  with site.connect() as connection:
    connection.send_frame(struct.pack(">hhih", 18, 99, 5, -1) + b"anything")
    response = ApiVersionResponse[0].decode(connection.receive_frame()[4:])
    check(response.error_code == 35 and (18, 0, 4) in response.api_versions and (0, 0, 12) in response.api_versions, f"{response}")
  frames = (b"", struct.pack(">hhih", 999, 0, 0, -1), struct.pack(">hhih", 0, 0, 0, -1), struct.pack(">hhihi", 3, 1, 0, -1, 2**31 - 1),
            struct.pack(">hhihi", 3, 1, 0, -1, 70000) + bytes(140000))
  for data in (*(struct.pack(">i", len(frame)) + frame for frame in frames), b"\x7f\xff\xff\xff", b"GET / HTTP/1.1\r\n\r\n"):
    with site.connect() as connection:
      connection.socket.sendall(data)
      equal(connection.receive_frame(), None, f"the answer to {data[:20]}")
  check("closed a connection from 127.0.0.1 because of a request of over 100 MiB" in site.output(1), site.output(1))
  equal(site.brokers(1), {1, 2, 3}, "the brokers")


def memory_is_capped(site):
  """Clients that never finish their requests are closed when they hold over 512 MiB together"""
  with contextlib.ExitStack() as stack:
    for _ in range(40):
      with contextlib.suppress(ConnectionError):
        stack.enter_context(socket.create_connection(("127.0.0.1", site.port(3)), 60)).sendall(struct.pack(">i", 30 << 20) + bytes(17 << 20))
    wait_for(lambda: "the gateway's limit of memory" in site.output(3), 60, "a refusal")
  site.wait_agreed()


def gateways_need_their_node(site):
  """Among several nodes, the gateway must be told its own"""
  done = subprocess.run(site.command(), capture_output=True, text=True, timeout=60, check=False)
  equal((done.returncode, "choose one with --node" in done.stderr), (2, True), f"the status, after {done.stderr!r}")


TESTS = [retries_get_their_first_offset, unknown_producers_continue, deserted_batches_are_dropped, overtaking_batches_wait, sequences_wrap,
         wrong_batches_are_refused, own_limits_are_refused, acks_zero, fetches_return_whole_batches, fetches_wait, many_partitions, search_by_time,
         aborted_records_are_skipped, metadata, wrong_frames, memory_is_capped, timeouts_leave_no_gap, gateways_need_their_node]

if __name__ == "__main__":
  tap.run(TESTS, lambda: gateways.running(LOGS, {"control": {"nodes": "1,2,3"}}))
