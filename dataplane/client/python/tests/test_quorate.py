"""These tests need the cluster that tests/system/bindings.py starts and names in the environment."""

import concurrent.futures
import contextlib
import copy
import ctypes
import gc
import itertools
import os
import pathlib
import pickle
import random
import select
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest.mock
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone

import quorate

ENDPOINTS, CLUSTER = os.environ.get("QUORATE_TEST_ENDPOINTS"), os.environ.get("QUORATE_TEST_CLUSTER")
PROMPT_S = 10  # far below the 30 s that a deaf wait takes, and far above what a busy machine needs


def connect(**settings):
  return quorate.Client(ENDPOINTS, CLUSTER, **settings)


def values(consumer):
  return [record.value for record in consumer]


def python(code, **environment):
  return subprocess.run([sys.executable, "-c", code], env={**os.environ, **environment}, capture_output=True, text=True, timeout=60)


class Echo:
  def apply(self, command, _):
    return command

  def save(self, _):
    pass

  load = save


def has_stopped(pid):
  """SIGSTOP reaches one thread first, and the others run on meanwhile."""
  with contextlib.suppress(OSError):  # a thread has just ended
    return all(") T " in stat.read_text() for stat in pathlib.Path(f"/proc/{pid}/task").glob("*/stat"))
  return False


@contextlib.contextmanager
def frozen_nodes():
  pids = [int(pid) for pid in os.environ["QUORATE_TEST_PIDS"].split()]
  try:
    for pid in pids:
      os.kill(pid, signal.SIGSTOP)
    deadline = time.monotonic() + 60
    while not all(map(has_stopped, pids)):
      assert time.monotonic() < deadline, "the nodes do not stop"
      time.sleep(0.001)
    yield
  finally:
    for pid in pids:
      os.kill(pid, signal.SIGCONT)


@contextlib.contextmanager
def ctrl_c(test):
  timer, start = threading.Timer(0.05, os.kill, (os.getpid(), signal.SIGINT)), time.monotonic()
  signal.signal(signal.SIGINT, signal.default_int_handler)
  with test.assertRaises(KeyboardInterrupt):
    timer.start()
    yield
  test.assertLess(time.monotonic() - start, PROMPT_S)


@unittest.skipUnless(ENDPOINTS, "run tests/system/bindings.py")
class Test(unittest.TestCase):
  def setUp(self):
    self.client = connect()
    self.addCleanup(self.client.close)

  def ends(self, log):
    return {partition: offsets.stop for partition, offsets in self.client.offsets(log).items()}

  def impatient_producer(self):
    for _ in range(100):  # a busy machine may miss the timeout
      with contextlib.suppress(quorate.Unavailable):
        return connect(timeout=0.4).producer("demo")
    self.fail("no connection")

  def test_random_records_survive(self):
    chance, sent = random.Random(1), {}
    before = self.ends("orders")
    with self.client.producer("orders") as producer:
      for _ in range(1000):
        value, key = chance.randbytes(chance.choice([0, 1, 50, 3000])), chance.choice([None, b"", chance.randbytes(5)])
        headers = tuple((chance.choice(["a", "é", "\udcff"]), chance.randbytes(chance.randrange(3))) for _ in range(chance.randrange(3)))
        timestamp = chance.choice([0, 1, 2**63 - 1])
        sent[producer.send(value, key=key, headers=headers, timestamp=timestamp)] = (value, key, headers, timestamp)
    self.assertTrue(all(delivery.done() for delivery in sent))
    got = {(r.partition, r.offset): (r.value, r.key, r.headers, r.timestamp_ns) for r in self.client.consumer("orders", offsets=before)}
    self.assertEqual(got, {delivery.result(): record for delivery, record in sent.items()})

  def test_text_and_times(self):
    when = datetime(2024, 5, 6, 7, 8, 9, 123457, timezone(timedelta(hours=2)))
    stored = self.client.producer("orders").append("ä", key=bytearray(b"k"), headers={"h": "ö"}, timestamp=when, partition=2)
    [record] = self.client.consumer("orders", partitions=[2], start=stored.offset)
    self.assertEqual(record[:5], ("ä".encode(), b"k", (("h", "ö".encode()),), 2, stored.offset))
    self.assertEqual(record.timestamp, when)
    self.assertLess(abs(record.append_time - datetime.now(timezone.utc)), timedelta(hours=1))

  def test_starts_and_resume(self):
    producer = self.client.producer("demo")
    first = [producer.append(value) for value in "abc"][0]
    self.assertEqual(self.client.offsets("demo"), {0: range(first.offset + 3)})
    self.assertEqual(values(self.client.consumer("demo", last=2)), [b"b", b"c"])
    self.assertEqual(values(self.client.consumer("demo", since=datetime.now() + timedelta(hours=1))), [])
    consumer = self.client.consumer("demo", start=first.offset)
    self.assertEqual(values(self.client.consumer("demo", since=next(consumer).append_time))[-3:], [b"a", b"b", b"c"])
    self.assertEqual(values(self.client.consumer("demo", offsets=consumer.positions())), [b"b", b"c"])

  def test_positions_name_their_log(self):
    consumer = self.client.consumer("demo", start="end")
    stored = pickle.loads(pickle.dumps(consumer.positions()))
    self.assertEqual((len(stored[0]), stored[0].log_id), (4, consumer.log_id))
    self.assertEqual(values(self.client.consumer("demo", offsets=stored)), [])
    for settings in ({"offsets": stored}, {"offsets": {0: 0}, "log_id": consumer.log_id}):
      with self.assertRaisesRegex(quorate.NotFound, f"belongs to the log with id {consumer.log_id}, but 'orders' has"):
        self.client.consumer("orders", **settings)
    with self.assertRaisesRegex(quorate.ConfigError, "different logs"):
      self.client.consumer("orders", offsets={**self.client.consumer("orders").positions(), **stored})

  def test_records_leave_without_a_flush(self):
    consumer = connect().consumer("demo", start="end", follow=True)
    self.assertEqual((consumer.poll(0.01), consumer.done), ([], False))
    self.client.producer("demo").send("soon")
    self.assertEqual(values(consumer.poll(60)), [b"soon"])

  def test_errors_have_classes_and_reasons(self):
    producer = self.client.producer("demo")
    for kind, words, call in [
        (quorate.ConfigError, "colour", lambda: connect(colour="red")),
        (quorate.ConfigError, "timeout", lambda: connect(timeout=0)),
        (quorate.ConfigError, "colour", lambda: self.client.producer("demo", colour=1)),
        (quorate.ConfigError, "NUL", lambda: self.client.consumer("demo\0")),
        (quorate.ConfigError, "empty", lambda: self.client.consumer("demo", partitions=[])),
        (quorate.ConfigError, "1970", lambda: producer.send("", timestamp=datetime(1960, 1, 1))),
        (quorate.NotFound, "missing", lambda: self.client.producer("missing")),
        (quorate.NotFound, "missing", lambda: self.client.consumer("missing")),
        (quorate.NotFound, "partition", lambda: producer.send("", partition=1)),
        (quorate.NotFound, "partition", lambda: producer.send("", partition=2**32)),
        (quorate.OutOfRange, "beyond the end", lambda: next(self.client.consumer("demo", start=10**9))),
        (quorate.TooLarge, "", lambda: producer.send(bytes(2 << 20))),
        (TypeError, "headers must be", lambda: producer.send("", headers=("ab", "cd"))),
        (TypeError, "headers must be", lambda: producer.send("", headers=[{"key": "a", "value": "b"}])),
        (TypeError, "partition must be an int", lambda: producer.send("", partition="0")),
        (TypeError, "cannot be copied", lambda: copy.copy(producer)),
        (TypeError, "a str, not int", lambda: producer.send(5))]:
      with self.assertRaisesRegex(kind, words):
        call()

  def test_conditions_and_fences(self):
    old, new, start = self.client.producer("fenced"), self.client.producer("fenced"), self.ends("fenced")[0]
    self.assertEqual(old.send_at(start, ["a", {"value": "b", "key": "k", "headers": {"h": "1"}}], partition=0).result(), (0, start))
    with self.assertRaises(quorate.Conflict) as caught:
      old.send_at(start + 1, ["c"], partition=0).result()
    self.assertEqual((caught.exception.end, caught.exception.in_doubt), (start + 2, False))
    old.resume()
    for offset, records, options in ((0, "text", {"partition": 0}), (0, [], {"partition": 0}), (-1, ["x"], {"partition": 0}), (0, ["x"], {})):
      self.assertRaises(quorate.ConfigError, old.send_at, offset, records, **options)
    self.assertRaises(quorate.TooLarge, old.send_at, start + 2, [bytes(600000)] * 2, partition=0)
    self.assertRaises(quorate.NotFound, new.fence, 2)
    self.assertEqual(new.fence(0).end, start + 2)
    self.assertRaises(quorate.Fenced, old.append, "d", partition=0)
    new.lift_fence(0)
    old.resume()
    old.append("e", partition=0)
    found = [(record.value, record.key, dict(record.headers)) for record in self.client.consumer("fenced", partitions=[0], start=start)]
    self.assertEqual(found, [(b"a", None, {}), (b"b", b"k", {"h": b"1"}), (b"e", None, {})])

  def test_a_member_commits_only_processed_records(self):
    def member(client=self.client, **settings):
      return client.consumer("demo", group="py-auto", start="end", lease=600, **settings)  # a member that fails to leave blocks the next one

    self.assertEqual(values(member()), [])  # the dropped member leaves too
    with self.client.producer("demo") as producer:
      for value in "abcdefgh":
        producer.send(value)
    with self.assertRaises(ZeroDivisionError), member(follow=True) as consumer:
      self.assertEqual([next(consumer).value, next(consumer).value], [b"a", b"b"])
      raise ZeroDivisionError
    with member() as consumer:
      self.assertEqual(next(consumer).value, b"b")
    with connect() as client:
      consumer = member(client)
      self.assertEqual([next(consumer).value, next(consumer).value], [b"c", b"d"])
    with contextlib.closing(member()) as consumer:
      self.assertEqual(next(consumer).value, b"d")
      consumer.commit()
    with member(commit="explicit") as consumer:
      records = list(consumer)
      consumer.mark(records[1])
      self.assertRaises(quorate.OutOfRange, consumer.mark, records[-1]._replace(offset=10**9))
    self.assertEqual((values(records), values(member())), ([b"e", b"f", b"g", b"h"], [b"g", b"h"]))
    for settings in ({"group": ""}, {"group": "a b"}, {"group": "g", "last": 1}, {"group": "g", "commit": "never"}, {"group": "g", "lease": 0}, {"lease": 1}):
      self.assertRaises(quorate.ConfigError, self.client.consumer, "demo", **settings)

  def test_poll_passes_on_a_timeout_of_the_callback(self):
    def on_notice(_):
      raise quorate.Timeout("as from commit")

    with self.client.consumer("demo", group="py-callback", start="end", follow=True, on_notice=on_notice) as member:
      self.assertRaisesRegex(quorate.Timeout, "as from commit", member.poll, 30)

  def test_members_hand_a_partition_over(self):
    notices, got, deadline = ([], []), {}, time.monotonic() + 60

    def on_notice(notice):
      notices[0].append(notice[:2])
      if notice.kind == "revoked":
        first.mark(got[notice.partition])

    with self.client.consumer("jobs", group="py-share", start="end", follow=True, commit="explicit", on_notice=on_notice) as first:
      while len(notices[0]) < 2 and time.monotonic() < deadline:
        self.assertEqual(first.poll(0.05), [])
      producer = self.client.producer("jobs")
      for partition in (0, 1):
        producer.append("old", partition=partition)
        got[partition] = next(first)
      with self.client.consumer("jobs", group="py-share", follow=True, on_notice=notices[1].append) as second:
        while not notices[1] and time.monotonic() < deadline:
          self.assertEqual(first.poll(0.02) + second.poll(0.02), [])
        moved = notices[1][0].partition
        self.assertEqual(notices[1], [("gained", moved, got[moved].offset + 1)])
        self.assertEqual(sorted(notices[0]), [("gained", 0), ("gained", 1), ("revoked", moved)])
        self.assertEqual((list(first.positions()), list(second.positions())), ([1 - moved], [moved]))
        self.assertRaises(quorate.Fenced, first.mark, got[moved])
        producer.append("new", partition=moved)
        self.assertEqual(next(second).value, b"new")

  def test_a_member_that_regains_a_partition_cannot_mark_old_records(self):
    notices, deadline = [], time.monotonic() + 60
    settings = {"group": "py-regain", "start": "end", "follow": True, "commit": "explicit", "lease": 1}
    with self.client.consumer("demo", on_notice=lambda notice: notices.append(notice.kind), **settings) as member:
      self.client.producer("demo").append("twice")
      record = next(member)
      with self.client._pump._lock:  # the member is silent, as if its process were paused
        with connect() as other, other.consumer("demo", **settings) as successor:
          self.assertEqual(next(successor), record)
      while [at.next for at in member.positions().values()] != [record.offset]:
        self.assertLess(time.monotonic(), deadline)
      self.assertRaises(quorate.Fenced, member.mark, record)
      self.assertEqual((next(member), notices), (record, ["gained", "lost", "gained"]))
      self.assertRaises(quorate.Fenced, member.commit)

  def test_a_transaction_commits_or_aborts_as_a_whole(self):
    left, right, transactor = self.ends("left"), self.ends("right"), self.client.transactor()
    with self.assertRaises(ZeroDivisionError), transactor.transaction() as aborted:
      aborted.send("right", "aborted")
      aborted.flush()
      mine = [part[1:7] for part in self.client.undecided() if part.id == aborted.id()]
      self.assertEqual(mine, [("", "right", 0, quorate.State.OPEN, right[0], right[0] + 1)])
      self.assertEqual(self.client.state(aborted.id()), quorate.State.OPEN)
      self.assertRaises(quorate.UsageError, transactor.transaction)
      raise ZeroDivisionError
    self.assertEqual(self.client.outcome(aborted.id()), quorate.State.ABORTED)
    transactor = self.client.transactor()  # that answer has ended the sessions of the first one
    transactor.transaction().send("right", "dropped")
    with transactor.transaction() as transaction:
      transaction.send("left", "a", partition=1, key="k", headers={"h": "x"})
      transaction.send("right", "b")
      transaction.send("right", "c")
    self.assertEqual(transaction.parts, [("left", 1, left[1], 1), ("right", 0, right[0] + 1, 2)])
    self.assertEqual(self.client.outcome(transaction.id()), quorate.State.COMMITTED)
    with transactor, transactor.transaction() as later:
      self.assertRaises(quorate.UsageError, transaction.send, "right", "late")
      transaction.abort()
      later.send("left", "d", partition=1)
    self.assertEqual(self.client.outcome(transaction.id()), quorate.State.FORGOTTEN)
    self.assertEqual([record[:3] for record in self.client.consumer("left", offsets=left)], [(b"a", b"k", (("h", b"x"),)), (b"d", None, ())])
    self.assertEqual(values(self.client.consumer("right", offsets=right)), [b"b", b"c"])
    self.assertEqual(values(self.client.consumer("right", offsets=right, isolation="uncommitted")), [b"aborted", b"b", b"c"])

  def test_a_refused_transaction_raises_its_cause(self):
    transactor, producer = self.client.transactor(), self.client.producer("left")
    with self.assertRaises(quorate.Conflict), transactor.transaction() as transaction:
      transaction.expect("right", 0, 10**9)
    with self.assertRaisesRegex(quorate.NotFound, "missing"), transactor.transaction() as transaction:
      self.assertRaises(quorate.ConfigError, transaction.send, "right", "", partition=2**32)
      self.assertRaises(quorate.NotFound, transaction.send, "missing", "")
    with self.assertRaises(quorate.Aborted), transactor.transaction() as transaction:
      transaction.send("right", "forced")
      transaction.flush()
      self.assertEqual(self.client.force(transaction.id(), "right", 0, commit=False), quorate.State.ABORTED)
    fence = producer.fence(0)
    epoch = fence.epoch
    with transactor.transaction() as transaction:
      self.assertRaisesRegex(TypeError, "epoch must be an int, not Fence", transaction.hold_fence, "left", 0, fence)
      transaction.hold_fence("left", 0, epoch)
      transaction.send("left", "behind the fence", partition=0)
    producer.lift_fence(0)
    with self.assertRaises(quorate.Fenced), transactor.transaction() as transaction:
      transaction.hold_fence("left", 0, epoch)
    old, new = (self.client.transactor(name="py", name_log="right") for _ in range(2))
    with self.assertRaises(quorate.Fenced), old.transaction():
      new.transaction().commit()
    with self.assertRaisesRegex(quorate.UsageError, "closed"), transactor.transaction():
      transactor.close()
    self.assertRaisesRegex(quorate.ConfigError, "not the id", self.client.outcome, "nonsense")
    self.assertRaises(quorate.ConfigError, self.client.transactor, name="")

  def test_trim(self):
    end = self.client.producer("trimmed").append("a", partition=1).offset + 1
    self.assertRaisesRegex(quorate.OutOfRange, "ends before", self.client.trim, "trimmed", 1, end + 1)
    self.client.trim("trimmed", 1, end)
    self.assertEqual(self.client.offsets("trimmed")[1].start, end)

  def test_a_transaction_commits_the_offsets_of_a_group(self):
    def member(commit="explicit"):
      return self.client.consumer("demo", group="py-pipeline", start="end", commit=commit)

    transactor = self.client.transactor()
    with member("auto") as automatic, self.assertRaisesRegex(quorate.UsageError, "explicit"), transactor.transaction() as transaction:
      self.assertEqual(values(automatic), [])
      transaction.consume(automatic)
    self.client.producer("demo").append("input")
    with member() as consumer:
      for end in (quorate.Transaction.abort, quorate.Transaction.commit):
        self.assertEqual(values(consumer), [b"input"])
        with transactor.transaction() as transaction:
          transaction.consume(consumer)
          transaction.send("right", "output")
          end(transaction)
    self.assertEqual(values(member()), [])

  def test_a_failure_before_consume_skips_no_records(self):
    def fail(transactor):
      with self.assertRaises(quorate.NotFound), transactor.transaction() as transaction:
        transaction.send("missing", "")

    def commit():
      with transactor.transaction() as transaction:
        transaction.consume(member)

    def take(value):
      producer.append(value)
      self.assertEqual(next(member).value, value)

    producer, transactor = self.client.producer("demo"), self.client.transactor()
    with self.client.consumer("demo", group="py-early", start="end", commit="explicit", follow=True) as member:
      for failing in (self.client.transactor(name="py", name_log="missing"), transactor):
        take(b"dropped")
        fail(failing)
        take(b"next")
        self.assertRaisesRegex(quorate.Aborted, "before it had", commit)
        self.assertEqual([next(member).value for _ in range(2)], [b"dropped", b"next"])
        commit()
      take(b"retried")
      fail(transactor)
      commit()
      take(b"first half")
      fail(self.client.transactor())  # an unrelated one
      take(b"second half")
      commit()

  def test_a_group_passes_aborted_records(self):
    def member(group, commit):
      return self.client.consumer("demo", group=f"py-gap-{group}", start="end", commit=commit, follow=True)

    def abort_two(*members):
      with transactor.transaction() as transaction:
        transaction.send("demo", "aborted")
        transaction.send("demo", "aborted")
        transaction.flush()
        transaction.abort()
      end, deadline = self.ends("demo")[0], time.monotonic() + PROMPT_S
      for one in members:
        while one.positions()[0].next < end:
          self.assertEqual((one.poll(0.01), time.monotonic() < deadline), ([], True))
      return end

    def committed(name):
      members[name].commit()
      members[name].close()
      with self.client.consumer("demo", group=f"py-gap-{name}", start="end", commit="explicit", on_notice=(notices := []).append) as successor:
        successor.poll(0)
      return notices[0].offset

    transactor = self.client.transactor()
    members = {name: member(name, "auto" if name == "auto" else "explicit") for name in ("auto", "early", "late", "never", "piped", "joined")}
    self.client.producer("demo").append("input")
    (record,) = {next(one) for one in members.values()}
    members["early"].mark(record)
    with transactor.transaction() as transaction:
      transaction.consume(members["piped"])
    with self.client.transactor() as other, other.transaction() as transaction:
      transaction.consume(members["joined"])
      end = abort_two(*members.values())
    members["late"].mark(record)
    self.assertEqual([committed(name) for name in ("auto", "early", "late", "joined", "never")], [end] * 4 + [record.offset])
    members["piped"].commit()
    self.client.producer("demo").append("next")
    self.assertEqual(next(members["piped"]).value, b"next")
    with transactor.transaction() as transaction:  # the offset has moved since the last transaction
      transaction.consume(members["piped"])
    end = abort_two(members["piped"])
    self.assertEqual(committed("piped"), end)

  def test_a_held_back_consumer_is_unavailable(self):
    before = self.ends("right")
    with self.client.transactor() as transactor, transactor.transaction() as transaction, connect(timeout=1) as impatient:
      transaction.send("right", "open")
      transaction.flush()
      with self.assertRaises(quorate.Unavailable) as caught:
        values(impatient.consumer("right", offsets=before))
    self.assertIs(caught.exception.code, quorate.Code.LOCKED)

  def test_a_member_joins_one_transaction_at_a_time(self):
    first, second = (self.client.transactor().transaction() for _ in range(2))
    with self.client.consumer("demo", group="py-shared", start="end", commit="explicit", follow=True) as member:
      self.client.producer("demo").append("input")
      self.assertEqual(next(member).value, b"input")
      first.consume(member)
      self.assertRaisesRegex(quorate.ConfigError, "another transaction", second.consume, member)
      first.commit()
      self.client.producer("demo").append("later")
      self.assertEqual(next(member).value, b"later")  # the refusal has not made the member go back
    self.assertRaises(quorate.ConfigError, second.commit)

  def test_a_refused_begin_keeps_no_memory(self):
    transactor = self.client.transactor(name="py", name_log="missing")
    count_bytes = ctypes.CDLL(None).mallinfo2
    count_bytes.restype = type("Usage", (ctypes.Structure,), {"_fields_": [("fields", ctypes.c_size_t * 10)]})
    used = []
    for _ in range(21):
      self.assertRaises(quorate.NotFound, transactor.transaction)
      used.append(count_bytes().fields[7])  # uordblks
    self.assertLess(sorted(after - before for before, after in zip(used, used[1:]))[10], 1024)

  def test_an_unfinished_commit_is_in_doubt(self):
    transactors, before = [self.client.transactor() for _ in range(2)], self.ends("right")
    timed, interrupted = transactions = [transactor.transaction() for transactor in transactors]
    for transaction, value in zip(transactions, ("timed", "interrupted")):
      transaction.send("right", value)
      transaction.flush()
    with frozen_nodes():
      with self.assertRaises(quorate.InDoubt) as caught:
        timed.commit(0.01)
      with self.assertLogs("quorate") as logs, ctrl_c(self):
        interrupted.commit()
      with ctrl_c(self):
        self.client.outcome(timed.id())
      self.assertRaises(quorate.Timeout, self.client.state, timed.id(), 0.01)
    self.assertEqual((caught.exception.id, caught.exception.in_doubt), (timed.id(), True))
    self.assertIn(interrupted.id(), logs.output[0])
    for transactor in transactors:
      with transactor.transaction() as later:
        later.send("right", "later")
    outcomes = [self.client.outcome(transaction.id()) for transaction in transactions]
    self.assertNotIn(quorate.State.FORGOTTEN, outcomes)
    self.client.close()
    committed = [value for value, outcome in zip([b"timed", b"interrupted"], outcomes) if outcome == quorate.State.COMMITTED]
    self.assertEqual(values(connect().consumer("right", offsets=before)), committed + [b"later"] * 2)

  def test_a_found_cluster_stays_the_same(self):
    with unittest.mock.patch.dict(os.environ, QUORATE_CONFIG=os.environ["QUORATE_TEST_CONFIG"]), quorate.Client() as client:
      self.assertIsInstance(client.undecided(), list)
      client._pump.cluster = "earlier"  # as if the configuration had changed since
      self.assertRaisesRegex(quorate.ConfigError, f"'{CLUSTER}', not 'earlier'", client.undecided)
      self.assertRaises(quorate.ConfigError, quorate.Client, "", "")

  def test_credentials(self):
    with connect(key_file=os.environ["QUORATE_TEST_KEY_FILE"]) as client:
      client.producer("demo").append("admitted")
    with tempfile.NamedTemporaryFile("w") as wrong, self.assertRaises(quorate.Denied) as caught:
      print("ab" * 32, file=wrong, flush=True)
      connect(key_file=wrong.name)
    self.assertIs(caught.exception.code, quorate.Code.DENIED)

  def test_ctrl_c_ends_every_wait(self):
    consumer, producer = self.client.consumer("demo", start="end", follow=True), self.client.producer("demo", pending_records=1)
    with frozen_nodes():
      delivery = producer.send("once")
      for wait in (connect, consumer.__next__, delivery.result, producer.flush, lambda: producer.send("no room"), lambda: self.client.offsets("demo")):
        with ctrl_c(self):
          wait()
    self.assertEqual(next(consumer).offset, delivery.result().offset)

  def test_interrupts_drop_no_record(self):
    def interrupt(frame, event, _):  # Python runs signal handlers when a function starts, and after a call
      if event in ("call", "c_return") and frame.f_code.co_name in ("__next__", "poll", "_fill", "_offer") and next(countdown) == 0:
        raise KeyboardInterrupt

    with self.client.producer("demo") as producer:
      offsets = [delivery.result().offset for delivery in [producer.send("") for _ in range(3000)]]
    consumer, got, chance = self.client.consumer("demo", start=offsets[0], until=offsets[-1] + 1), [], random.Random(1)
    while not consumer.done:
      countdown = itertools.count(-chance.randrange(30))
      with contextlib.suppress(KeyboardInterrupt):
        sys.setprofile(interrupt)
        for record in consumer if chance.randrange(20) else consumer.poll():
          got.append(record.offset)
      sys.setprofile(None)
      self.assertEqual(consumer.positions()[0].next, offsets[0] + len(got))
    self.assertEqual(got, offsets)

  def test_an_interrupted_send_leaves_every_result_with_its_record(self):
    def interrupt(frame, event, _):
      if event in ("call", "c_return") and "quorate/_" in frame.f_code.co_filename and next(countdown) == 0:
        raise KeyboardInterrupt

    before, sent, chance = self.ends("orders"), {}, random.Random(1)
    with self.client.producer("orders") as producer:
      for number in range(3000):
        countdown = itertools.count(-chance.randrange(40))
        with contextlib.suppress(KeyboardInterrupt):
          sys.setprofile(interrupt)
          sent[b"%d" % number] = producer.send(b"%d" % number)
        sys.setprofile(None)
    got = [(record.value, (record.partition, record.offset)) for record in self.client.consumer("orders", offsets=before)]
    self.assertTrue(0 < len(sent) < len(got) == len(dict(got)) < 3000, (len(sent), len(got)))
    self.assertLessEqual({value: delivery.result(0) for value, delivery in sent.items()}.items(), dict(got).items())

  def test_a_signal_handler_never_waits_for_its_own_thread(self):
    producer = self.client.producer("demo")
    with self.client.machine("echoes", Echo()) as machine:
      machine.submit("first").result(60)
      with self.client._pump._lock:  # as in a handler that has interrupted a call
        for call in (producer.send("kept").result, machine.submit("kept").result, producer.flush, producer.close, self.client.close):
          self.assertRaisesRegex(quorate.UsageError, "signal handler", call)
      producer.append("later")
    self.assertEqual(values(self.client.consumer("demo", last=2)), [b"kept", b"later"])

  def test_interrupted_waits_for_outcomes_leave_the_machine_running(self):
    def interrupt(frame, event, _):
      if event in ("call", "c_return") and next(countdown) == 0:
        raise KeyboardInterrupt

    with self.client.machine("echoes", Echo()) as machine:
      for steps in range(40):
        outcome, countdown = machine.submit("interrupted"), itertools.count(-steps)
        with contextlib.suppress(KeyboardInterrupt):
          sys.setprofile(interrupt)
          outcome.add_done_callback(id)
          outcome.result(60)
          sys.setprofile(None)
        sys.setprofile(None)
        self.assertEqual(machine.submit("later").result(60), b"later")

  def test_a_long_pipeline_leaves_without_a_wait(self):
    producer, deadline = self.client.producer("orders"), time.monotonic() + PROMPT_S
    for count in (1, 255, 257, 5000, 1):
      deliveries = [producer.send("") for _ in range(count)]
      while not all(delivery.done() for delivery in deliveries):
        self.assertLess(time.monotonic(), deadline)
        time.sleep(0.005)

  def test_the_library_wakes_the_thread_only_for_work(self):
    def is_ringing():
      return bool(select.select([library.quorate_fd(client)], [], [], 0)[0])

    pump = self.client._pump
    library, client = pump.library, pump.client
    with pump._lock:  # the test takes the place of the thread, and waits until the client is idle
      deadline = time.monotonic() + 60
      while library.quorate_poll(client, 10) or 0 <= library.quorate_background_plan(client) < PROMPT_S * 1000:
        self.assertLess(time.monotonic(), deadline)
      pump.calls.notify(client.value, 255)
      self.assertFalse(is_ringing())
      pump.calls.notify(client.value, 256)
      self.assertTrue(is_ringing())
      self.assertEqual(library.quorate_background_plan(client), 1)
      pump.calls.notify(client.value, 257)
      self.assertFalse(is_ringing())
      self.assertEqual(library.quorate_background_plan(client), 1)
      self.assertNotIn(library.quorate_background_plan(client), (0, 1))
      library.quorate_background_wake(client)
      self.assertTrue(is_ringing())

  def test_records_and_commands_leave_no_objects_behind(self):
    def work():
      before = self.ends("orders")
      with self.client.producer("orders") as producer, self.client.transactor() as transactor, transactor.transaction() as transaction:
        for number in range(1000):
          producer.send(b"value %d" % number, key=b"key %d" % number, headers={"name": b"text %d" % number}, timestamp=1000 + number)
          transaction.send("orders", b"value %d" % number, headers={"name": b"text %d" % number})
      records = list(self.client.consumer("orders", offsets=before))
      self.assertEqual(len({*records, *map(tuple, records)}), 2000)
      [machine.submit(b"command %d" % number) for number in range(1000)][-1].result(60)
      del records
      gc.collect()
      return sys.getallocatedblocks()

    with self.client.machine("echoes", Echo()) as machine:
      blocks = [work() for _ in range(3)]
    self.assertLess(blocks[2] - blocks[1], 500)

  def test_an_outcome_is_a_future(self):
    with self.client.machine("echoes", Echo()) as machine:
      early, late, untouched = outcomes = [machine.submit(word) for word in ("early", "late", "untouched")]
      early.add_done_callback((called := []).append)
      self.assertFalse(early.cancel())
      self.assertEqual(untouched.result(60), b"untouched")
      late.add_done_callback(called.append)
      self.assertEqual((called, late.exception(0), late.running()), ([early, late], None, False))
      outcomes += [machine.submit(str(number)) for number in range(1000)]
      self.assertEqual(concurrent.futures.wait(outcomes, 60).done, set(outcomes))

  def test_an_interrupted_wait_does_not_stall_a_machine(self):
    class Slow(Echo):
      def apply(self, command, context):
        may_apply.wait(60)
        return command

    may_apply = threading.Event()
    with self.client.machine("echoes", Slow()) as machine:
      first, second = machine.submit("first"), machine.submit("second")
      with first._condition:  # as concurrent.futures.wait leaves it after Ctrl-C
        may_apply.set()
        self.assertEqual((second.result(30), first.result(0)), (b"second", b"first"))
      self.assertEqual(concurrent.futures.wait([first], 60).done, {first})

  def test_flush_and_exit_finish_while_threads_send(self):
    done = python(f"""if True:
      import contextlib, quorate, threading
      producer = quorate.Client({ENDPOINTS!r}, {CLUSTER!r}).producer("orders")
      def send():
        with contextlib.suppress(quorate.UsageError):
          while True:
            producer.send("more")
      for _ in range(4):
        threading.Thread(target=send, daemon=True).start()
      delivery = producer.send("mine")
      producer.flush()
      print(delivery.done())""")
    self.assertEqual((done.returncode, done.stdout, done.stderr), (0, "True\n", ""))

  def test_closing_reports_abandoned_records(self):
    producer, other = self.client.producer("demo"), connect()
    interrupted = other.producer("demo")
    with frozen_nodes():
      delivery = producer.send("abandoned")
      with self.assertRaises(quorate.Timeout) as caught:
        delivery.result(0)
      self.assertTrue(caught.exception.in_doubt)
      self.assertRaisesRegex(quorate.Timeout, "before 1 record ", producer.close, 0.01)
      with self.assertLogs("quorate") as logs, ctrl_c(self), other:
        interrupted.send("abandoned").result()
    self.assertIn("before 1 record ", logs.output[0])
    with self.assertRaises(quorate.Timeout) as caught:
      delivery.result()
    self.assertTrue(caught.exception.in_doubt)

  def test_failed_records_are_never_silent(self):
    closed, resumed, dropped = (self.impatient_producer() for _ in range(3))
    with frozen_nodes(), self.assertLogs("quorate") as logs:
      deliveries = [producer.send("lost") for producer in (resumed, dropped)]
      with self.assertRaisesRegex(quorate.Unavailable, "demo"), closed:
        closed.send("lost")
      for delivery in deliveries:
        self.assertRaisesRegex(quorate.Unavailable, "demo", delivery.result)
      self.assertRaises(quorate.Unavailable, dropped.flush)
      del dropped
      gc.collect()
    self.assertIn("never closed", logs.output[0])
    self.assertRaises(quorate.Unavailable, resumed.send, "refused")
    resumed.resume()
    resumed.close()

  def test_threads_share_a_client(self):
    before = self.ends("orders")

    def send(key):
      for number in range(500):
        producer.send(str(number), key=key)

    with ThreadPoolExecutor(4) as pool:
      with self.client.producer("orders", pending_records=200) as producer:
        list(pool.map(send, "abcd"))
      records = sorted(sum(pool.map(list, [self.client.consumer("orders", offsets=before)] * 4), []), key=lambda record: (record.key, record.offset))
    self.assertEqual(values(records), [b"%d" % number for number in range(500)] * 4)

  def test_use_after_close(self):
    producer = self.client.producer("demo")
    producer.append("buffered")
    consumer, follower = self.client.consumer("demo"), self.client.consumer("demo", start="end", follow=True)
    next(consumer)
    with ThreadPoolExecutor() as pool:
      waiting = pool.submit(next, follower)
      follower.close()
      self.assertIsInstance(waiting.exception(60), quorate.UsageError)
    self.client.close()
    for call in (consumer.__next__, consumer.positions, producer.flush, lambda: producer.send(""), lambda: self.client.producer("demo")):
      self.assertRaisesRegex(quorate.UsageError, "closed", call)
    for closed in (producer, consumer, self.client):
      closed.close()

  def test_garbage_is_flushed_and_freed(self):
    def descriptors():
      gc.collect()
      return len(os.listdir("/proc/self/fd"))

    before, deadline = descriptors(), time.monotonic() + 60
    delivery = connect().producer("demo").send("orphan")
    self.assertEqual(values(connect().consumer("demo", start=delivery.result().offset)), [b"orphan"])
    del delivery
    while descriptors() > before:
      self.assertLess(time.monotonic(), deadline)

  def test_exit_flushes_and_fork_is_refused(self):
    for fork, before in (("os.fork()", "send"), ("ctypes.PyDLL(None).fork()", "append")):  # the second one runs no hook, as in uWSGI
      done = python(f"""if True:
        import ctypes, os, quorate, sys
        client = quorate.Client({ENDPOINTS!r}, {CLUSTER!r})
        producer = client.producer("demo")
        producer.{before}("before")
        with client._pump._lock:
          child = {fork}
        if child == 0:
          try:
            producer.send("child")
          except quorate.UsageError as error:
            print(error)
          sys.exit()
        os.wait()
        producer.send("after")""", PYTHONWARNINGS="ignore::DeprecationWarning")
      self.assertEqual((done.returncode, done.stderr), (0, ""))
      self.assertIn("after fork()", done.stdout)
      self.assertEqual(values(self.client.consumer("demo", last=2)), [b"before", b"after"])

  def test_a_missing_or_wrong_library_is_named(self):
    for path, words in (("/nonexistent/libquorate.so", "cannot load libquorate"), ("libm.so.6", "too old")):
      self.assertRegex(python("import quorate; quorate.library_version()", QUORATE_LIBRARY=path).stderr, f"LibraryError: .*{words}.*QUORATE_LIBRARY")
