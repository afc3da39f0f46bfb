#!/usr/bin/env python3
"""languages.py NAME [WORD...]: the scenarios that every binding passes, through its driver. See languages/README.md.

languages.py --measure NAME... compares the bindings' rates of pipelined appends with the rate of C.
"""

import contextlib
import functools
import os
import random
import re
import select
import signal
import statistics
import subprocess
import sys
import time
from typing import NamedTuple

import cargo
import golang
import java_build
import tap
from cluster import Timeout, freeze, wait_for
from tap import check, equal

HERE = os.path.join(tap.SOURCE, "tests/system/languages")
WORK = os.path.join(tap.BUILD, "languages")  # for what the drivers' builds write
LIBRARY = os.path.join(tap.BUILD, "dataplane/client")
PYTHON = os.path.join(tap.SOURCE, "dataplane/client/python")
LONG = 60_000_000  # a WAIT that does not end
SEED = int(os.environ.get("QUORATE_TEST_SEED", "1"))

os.environ.update(QUORATE_LIBRARY=f"{LIBRARY}/libquorate.so.0", LD_LIBRARY_PATH=LIBRARY, PYTHONPATH=PYTHON)
sys.path.insert(0, PYTHON)

from quorate import Client, Code  # noqa: E402


def java_driver():
  tap.need("java")
  java_build.compile_with_binding(tap.BUILD, f"{WORK}/java", f"{HERE}/JavaDriver.java")
  flags = [] if "--measure" in sys.argv else [*java_build.QUICK_START, "-ea"]
  return ["java", java_build.NATIVE_ACCESS, *flags, "-cp", f"{WORK}/java", "JavaDriver"]


# Each function builds a driver, and returns its command. It raises tap.Skip if a tool is missing.
DRIVERS = {
  "python": lambda: [sys.executable, "-W", "error", f"{HERE}/python_driver.py"],
  "asyncio": lambda: [sys.executable, "-W", "error", f"{HERE}/asyncio_driver.py"],
  "java": java_driver,
  "go": lambda: [golang.build(f"{HERE}/go", f"{WORK}/go-driver")],
  "rust": lambda: cargo.driver("blocking"),
  "tokio": lambda: cargo.driver("async"),
}


@functools.cache
def command_of(language):
  os.makedirs(WORK, exist_ok=True)
  return DRIVERS[language]()


class Refusal(tap.Failure):
  """A driver's answer `error`."""

  def __init__(self, line, code, doubt, *text):
    super().__init__(f"{line[:200]}: error {code} {doubt} {' '.join(text)}")
    self.code, self.in_doubt, self.text = int(code), doubt == "doubt", " ".join(text)


class Record(NamedTuple):
  value: bytes
  key: bytes | None = None
  partition: int | None = None
  time_ns: int = 0
  headers: tuple = ()  # name, value, name, value, ...

  def words(self):
    return self.partition, self.key, self.value, self.time_ns, *self.headers


class Status(NamedTuple):
  applied: int
  end: int
  snapshot: int
  epoch: int
  is_elected: bool


def to_word(item):
  return "-" if item is None else "x" + item.hex() if isinstance(item, bytes) else str(item)


def to_bytes(word):
  return None if word == "-" else bytes.fromhex(word[1:])


class Driver:
  """A driver's process. Calling it runs one command, and returns the words after `ok`."""

  def __init__(self, nodes, language, arguments=None, timeout_ms=30_000, **environment):
    arguments = (nodes.endpoints(), nodes.name, str(timeout_ms)) if arguments is None else arguments
    self.process = nodes.popen_other(*command_of(language), *arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=None, text=True,
                                     env={**nodes.environment(), **environment})
    self.line = "the connection"

  def __enter__(self):
    with contextlib.ExitStack() as stack:
      stack.callback(self.kill)
      self.answer()
      stack.pop_all()
    return self

  def __exit__(self, kind, *_):
    try:
      if kind is None and self.process.returncode is None:
        self.process.stdin.close()
        equal(self.process.wait(60), 0, "the driver's exit status")
    finally:
      self.kill()

  def kill(self):
    with contextlib.suppress(BrokenPipeError), self.process:
      self.process.kill()

  def tell(self, *items):
    self.line = " ".join(map(to_word, items))
    print(self.line, file=self.process.stdin, flush=True)

  def answer(self):
    if not select.select([self.process.stdout], [], [], 90)[0]:
      raise Timeout(f"{self.line[:200]}: no answer")
    status, *words = self.process.stdout.readline().split() or ["nothing"]
    if status == "error":
      raise Refusal(self.line, *words)
    equal(status, "ok", f"the answer to {self.line[:200]}")
    return words

  def __call__(self, *items):
    self.tell(*items)
    return self.answer()

  def numbers(self, *items):
    return tuple(map(int, self(*items)))

  def append(self, value, **fields):
    self("send", *Record(value, **fields).words())
    return self.numbers("result", LONG)

  def next(self, wait=LONG):
    """The next record, or None at the end."""
    if not (words := self("next", wait)):
      return None
    self.offset, self.append_time_ns, partition, key, value, time_ns, *headers = words
    return Record(to_bytes(value), to_bytes(key), int(partition), int(time_ns), tuple(map(to_bytes, headers)))

  def take(self, count):
    return [self.next().value for _ in range(count)]

  def rest(self):
    """The values up to the consumer's end. This closes the consumer."""
    values = [record.value for record in iter(self.next, None)]
    self("close", "consumer")
    return values

  def read_log(self, log):
    self("consumer", log, "start", "stop")
    return self.rest()

  def open_machine(self, log, name, candidate=True, lease_ms=60_000):
    self("machine", log, name, lease_ms, 1 << 30, "yes" if candidate else "no")

  def submit(self, command, sender=None, sequence=0, wait=LONG):
    return to_bytes(self("submit", wait, sender, sequence, command)[0]).decode()

  def read(self, key, wait=LONG):
    return to_bytes(self("read", wait, key)[0]).decode()

  def status(self):
    *numbers, is_elected = self("status")
    return Status(*map(int, numbers), is_elected == "yes")

  def await_election(self):
    wait_for(lambda: self.status().is_elected, 60, "the instance's election")


@contextlib.contextmanager
def refused(code, in_doubt=False):
  """The block must end with this error. None stands for any code but AGAIN, and for either doubt."""
  try:
    yield
  except Refusal as refusal:
    is_right = refusal.code != Code.AGAIN if code is None else refusal.code == code
    check(is_right and in_doubt in (None, refusal.in_doubt), f"{refusal}; expected {code!r}, in doubt: {in_doubt}")
  else:
    raise tap.Failure(f"no error, expected {code!r}")


@contextlib.contextmanager
def frozen(*processes):
  try:
    for process in processes:
      freeze(process)
    yield
  finally:
    for process in processes:
      process.send_signal(signal.SIGCONT)


class World:
  """One node, and two drivers that all scenarios share."""

  def __init__(self, nodes, language, stack):
    self.nodes, self.language, self.is_silent = nodes, language, False
    self.one, self.two = (stack.enter_context(self.driver()) for _ in range(2))

  def driver(self, **options):
    return Driver(self.nodes, self.language, **options)

  @contextlib.contextmanager
  def silence(self):
    self.is_silent = True
    try:
      with frozen(*self.nodes.processes.values()):
        yield
    finally:
      self.is_silent = False


SCENARIOS, LOGS = [], ["demo"]


def scenario(*logs):
  """Register a scenario with the logs that it needs. It gets the world and its drivers, whose objects are closed afterwards."""
  def register(function):
    def test(world):
      try:
        function(world, world.one, world.two)
      finally:
        for driver in (world.one, world.two):
          for kind in ("transactor", "producer", "consumer", "election", "machine"):
            with contextlib.suppress(Refusal):
              driver("close", kind)

    test.__name__, test.__doc__ = function.__name__, function.__doc__
    SCENARIOS.append(test)
    LOGS.extend(logs)
  return register


def numbered(count):
  return [b"%d" % number for number in range(count)]


def fill(driver, log, values):
  driver("producer", log)
  for value in values:
    driver("send", *Record(value).words())
  driver("close", "producer")


@scenario("plain")
def records_return_unchanged(world, one, two):
  """keys, headers, times, and empty and large values return unchanged"""
  records = [Record(b""), Record(b"\0\xff", b""), Record(b"v", b"\0k\xfe", time_ns=1_700_000_000_123_456_789),
             Record(b"h", headers=("ü".encode(), b"\xff\0", b"twice", b"", b"twice", b"2")), Record(random.Random(SEED).randbytes(200_000), b"large")]
  start_ns = time.time_ns()
  one("producer", "plain")
  for record in records:
    one("send", *record.words())
  equal([one.numbers("result", LONG) for _ in records], [(0, offset) for offset in range(len(records))], "the places")
  two("consumer", "plain", "start", "stop")
  for offset, record in enumerate(records):
    check(two.next() == record._replace(partition=0) and int(two.offset) == offset, f"record {offset} has changed")
    check(abs(int(two.append_time_ns) - start_ns) < 600e9, f"the append time is {two.append_time_ns}")
  equal((two.next(), two.next()), (None, None), "the end")


@scenario("keyed:partitions=4")
def records_find_their_partitions(world, one, two):
  """a key chooses the partition unless the record names one, and a consumer that follows from the end gets only later records"""
  one("producer", "keyed")
  places = {key: one.append(b"early", key=key)[0] for key in numbered(12)}
  check(len(set(places.values())) > 1, f"all keys share a partition: {places}")
  two("consumer", "keyed", "end", "follow")
  for key, partition in places.items():
    equal((one.append(b"late", key=key)[0], two.next()), (partition, Record(b"late", key, partition)), "a key's second record")
  for partition in range(4):
    equal((one.append(b"", key=b"0", partition=partition)[0], two.next().partition), (partition, partition), "a named partition")
  one("flood", 1000, 10)
  equal(two.take(1000), [bytes(10)] * 1000, "a flood")


@scenario("errors")
def errors_have_codes(world, one, two):
  """a missing log, a missing partition and a record that is too large have their codes"""
  with refused(Code.NOT_FOUND):
    one("producer", "absent")
    one.append(b"")
  with refused(Code.NOT_FOUND):
    one.read_log("absent")
  two("producer", "errors")
  with refused(Code.NOT_FOUND):
    two.append(b"", partition=1)
  with refused(Code.TOO_LARGE):
    two.append(bytes(300_000))
  two("resume")
  equal(two.append(b"fits"), (0, 0), "the next record")


@scenario("found")
def a_client_finds_its_cluster(world, one, two):
  """a client without arguments finds the cluster as the CLI does, and reports a bad configuration"""
  with world.driver(arguments=()) as finder:
    fill(finder, "found", [b"here"])
  equal(one.read_log("found"), [b"here"], "the log")
  with refused(Code.CONFIG), world.driver(arguments=(), QUORATE_CONFIG=f"{world.nodes.directory}/absent.ini"):
    pass


@scenario("doubted")
def a_delivery_outlives_its_wait(world, one, two):
  """a record arrives once, although a wait for its delivery has ended early"""
  one("producer", "doubted")
  one.append(b"first")
  with world.silence():
    one("send", *Record(b"second").words())
    with refused(Code.AGAIN, in_doubt=None):
      one("result", 20_000)
  equal((one.numbers("result", LONG), two.read_log("doubted")), ((0, 1), [b"first", b"second"]), "the record")


@scenario("conditional:partitions=2")
def conditions_hold(world, one, two):
  """a conditional batch is stored whole at its offset, or not at all"""
  one("producer", "conditional")
  one("send-at", 1, 0, b"a", b"b")
  equal(one.numbers("result", LONG), (1, 0), "the first batch")
  with refused(Code.CONFLICT):
    one("send-at", 1, 1, b"c", b"d")
    one("result", LONG)
  with refused(Code.CONFLICT):
    one("flush")
  one("resume")
  one("send-at", 1, 2, b"e")
  one("flush")
  equal(two.read_log("conditional"), [b"a", b"b", b"e"], "the log")


@scenario("fenced")
def fences_hold(world, one, two):
  """a fence stops the earlier writer, until it is lifted"""
  one("producer", "fenced")
  two("producer", "fenced")
  first, _ = one.numbers("fence", 0)
  one.append(b"one")
  second, end = two.numbers("fence", 0)
  check(second > first and end == 1, f"the epochs are {first} and {second}, and the end is {end}")
  with refused(Code.FENCED):
    one.append(b"late")
  with refused(Code.FENCED):
    one("close", "producer")
  two.append(b"two")
  two("lift", 0)
  fill(one, "fenced", [b"anybody"])
  equal(one.read_log("fenced"), [b"one", b"two", b"anybody"], "the log")


@scenario("trimmed")
def trims_delete_the_start(world, one, two):
  """a trim deletes the records before its offset, which must not lie beyond the end"""
  fill(one, "trimmed", numbered(3))
  one("trim", "trimmed", 0, 2)
  with refused(Code.OUT_OF_RANGE):
    one("trim", "trimmed", 0, 4)
  wait_for(lambda: two.read_log("trimmed") == numbered(3)[2:], 60, "the trim")


@scenario("jobs")
def groups_resume_at_their_commits(world, one, two):
  """a group resumes after its marks, and after all records that an automatic member has committed"""
  fill(one, "jobs", numbered(6))
  one("member", "jobs", "workers", "explicit", "follow")
  one.take(2)
  one("mark")
  one("commit-marks")
  one.take(1)
  one("mark")  # closing commits this mark
  one.take(1)
  one("close", "consumer")
  two("member", "jobs", "workers", "auto", "follow")
  equal(two.take(3), numbered(6)[3:], "the second member's records")
  two("commit-marks")
  two("close", "consumer")
  for group, values in (("workers", []), ("others", numbered(6))):
    one("member", "jobs", group, "auto", "stop")
    equal(one.rest(), values, f"what is left for {group}")


def try_next(driver, wait):
  """The next record, or None if the wait ends first."""
  try:
    return driver.next(wait)
  except Refusal as refusal:
    if refusal.code != Code.AGAIN or refusal.in_doubt:
      raise
    return None


@scenario("shared:partitions=2")
def groups_hand_partitions_over(world, one, two):
  """a second member gets a partition, and the group sees each record once"""
  got, sent = {one: [], two: []}, []

  def exchange():
    for partition in range(2):
      sent.append(b"%d" % len(sent))
      one.append(sent[-1], partition=partition)
    wait_for(receive, 60, "the records")
    return got[two]

  def receive():
    for member in members:
      while record := try_next(member, 5000):
        got[member].append(record.value)
    return len(got[one] + got[two]) >= len(sent)

  one("producer", "shared")
  members = []
  for member in (one, two):
    member("member", "shared", "pair", "auto", "follow")
    members.append(member)
    exchange()
  wait_for(exchange, 60, "a record for the second member")
  members.remove(one)
  one("commit-marks")
  one("close", "consumer")
  exchange()
  equal(sorted(got[one] + got[two], key=int), sent, "the records")


def take_with_short_waits(reader, writer, values):
  """Let each record arrive at about the time at which a wait ends."""
  chance, got = random.Random(SEED), []
  with refused(Code.AGAIN):
    reader.next(20_000)
  for value in values:
    reader.tell("next", chance.choice([0, 1, 100, 300, 1000, 3000]))
    writer("send", *Record(value).words())
    try:
      got.append(to_bytes(reader.answer()[4]))
    except Refusal as refusal:
      equal((refusal.code, refusal.in_doubt), (Code.AGAIN, False), "the end of a wait")
    if chance.randrange(2):
      writer("flush")
      got += reader.take(values.index(value) + 1 - len(got))
  equal(got + reader.take(len(values) - len(got)), values, "the records")


@scenario("awaited")
def cancelled_waits_of_a_consumer(world, one, two):
  """a consumer loses no record to a wait that ends early"""
  one("consumer", "awaited", "start", "follow")
  two("producer", "awaited")
  take_with_short_waits(one, two, numbered(150))


@scenario("awaited-jobs")
def cancelled_waits_of_a_member(world, one, two):
  """a member loses no record to a wait that ends early, and does not commit a record that nobody has got"""
  one("member", "awaited-jobs", "workers", "auto", "follow")
  two("producer", "awaited-jobs")
  take_with_short_waits(one, two, numbered(150))
  with refused(Code.AGAIN):
    one.next(20_000)
  two("send", *Record(b"unseen").words())
  two("flush")
  one("commit-marks")
  one("close", "consumer")
  two("member", "awaited-jobs", "workers", "auto", "stop")
  equal(two.rest(), [b"unseen"], "the successor's records")


@scenario("left", "right:partitions=2")
def transactions_commit_or_abort(world, one, two):
  """a transaction's records appear in all logs, or in none"""
  record = Record(b"committed", b"key", 1, 5, (b"name", b"value"))
  one("transactor", None, None)
  for end, added in (("abort", Record(b"aborted")), ("commit", record)):
    one("begin")
    one("add", "left", *Record(added.value).words())
    one("add", "right", *added.words())
    one(end)
  equal(two.read_log("left"), [b"committed"], "the first log")
  two("consumer", "right", "start", "stop")
  equal((two.next(), two.next()), (record, None), "the second log")


@scenario("guarded", "beside", "names")
def transactions_meet_conditions(world, one, two):
  """a wrong offset, a lost fence or a successor with the same name aborts a transaction"""
  def attempt(driver, value, *condition):
    try:
      driver("begin")
      driver(*condition)
      for log in ("guarded", "beside"):
        driver("add", log, *Record(value).words())
      driver("commit")
    finally:
      with contextlib.suppress(Refusal):
        driver("abort")

  one("transactor", "writer", "names")
  attempt(one, b"expected", "expect", "guarded", 0, 0)
  with refused(Code.CONFLICT):
    attempt(one, b"unexpected", "expect", "guarded", 0, 0)
  two("producer", "guarded")
  epoch, _ = two.numbers("fence", 0)
  attempt(one, b"holder", "hold-fence", "guarded", 0, epoch)
  two("lift", 0)
  later, _ = two.numbers("fence", 0)
  with refused(Code.FENCED):
    attempt(one, b"deposed", "hold-fence", "guarded", 0, epoch)
  two("transactor", "writer", "names")
  attempt(two, b"successor", "hold-fence", "guarded", 0, later)
  with refused(Code.FENCED):
    attempt(one, b"replaced", "hold-fence", "guarded", 0, later)
  equal(one.read_log("beside"), [b"expected", b"holder", b"successor"], "the log")


@scenario("inputs", "outputs")
def transactions_consume(world, one, two):
  """a transaction commits a member's offsets with its records, and an abort returns the member's records again"""
  fill(two, "inputs", [b"input"])
  one("member", "inputs", "copiers", "explicit", "follow")
  one("transactor", None, None)
  for end in ("abort", "commit"):
    equal(one.take(1), [b"input"], f"the record before the {end}")
    one("begin")
    one("consume")
    one("add", "outputs", *Record(end.encode()).words())
    one(end)
  one("close", "consumer")
  two("member", "inputs", "copiers", "auto", "stop")
  equal((two.rest(), two.read_log("outputs")), ([], [b"commit"]), "the inputs that are left, and the outputs")


@scenario("elected")
def elections_have_one_holder(world, one, two):
  """one candidate holds the lease until it resigns or closes, and a campaign that ends early never wins"""
  one("election", "elected", "one", 60_000)
  two("election", "elected", "two", 60_000)
  equal((two("observe", LONG), one("holds")), ([], ["no"]), "before the first campaign")
  first, _ = one.numbers("campaign", LONG)
  equal((two("observe", LONG), one("holds")), (["one", str(first)], ["yes"]), "after it")
  for driver, wait in ((two, "campaign"), (two, "observe"), (one, "await-loss")):
    with refused(Code.AGAIN):
      driver(wait, 50_000)
  one("resign")
  one("await-loss", LONG)
  equal((two("observe", LONG), one("holds"), two("holds")), ([], ["no"], ["no"]), "after the resignation")
  second, _ = one.numbers("campaign", LONG // 2)
  two.tell("campaign", LONG // 2)
  one("close", "election")
  check(first < second < int(two.answer()[0]), "the epochs do not grow")


@scenario("paused")
def elections_replace_a_paused_holder(world, one, two):
  """a paused holder is replaced, and knows it when it wakes"""
  one("election", "paused", "one", 500)
  two("election", "paused", "two", 60_000)
  first, _ = one.numbers("campaign", LONG)
  with frozen(one.process):
    check(two.numbers("campaign", LONG)[0] > first, "the epoch has not grown")
  equal(one("holds"), ["no"], "the lease")
  one("await-loss", LONG)


@scenario("store:partitions=3")
def machines_agree(world, one, two):
  """all instances apply the same commands with the same offsets and times, and a read sees every earlier result"""
  one.open_machine("store", "one")
  two.open_machine("store", "two", candidate=False)
  equal([two.read("k"), one.submit("put k a"), two.submit("put k b"), one.submit("get k")], ["", "", "a", "b"], "the results")
  for number in range(1, 40):
    writer, reader = (one, two) if number % 3 else (two, one)
    equal((writer.submit("add sum -2"), reader.read("sum")), (str(-2 * number),) * 2, "the sum")
  stamp = one.submit("stamp when")
  offset, time_ns = map(int, stamp.split(":"))
  check(two.read("when") == stamp and abs(time_ns - time.time_ns()) < 600e9, f"the stamp is {stamp}")
  one.await_election()
  wait_for(lambda: two.status().applied > offset, 60, "the status")
  check(one.status().epoch > 0 and two.status()[2:] == (0, 0, False), f"the statuses are {one.status()} and {two.status()}")
  with refused(Code.AGAIN):
    one("await-end", 20_000)
  with refused(Code.TOO_LARGE):
    one.submit("put k " + "x" * (1 << 20))
  equal(one.submit("get k"), "b", "the value after a refusal")


@scenario("once:partitions=3")
def machines_apply_once(world, one, two):
  """a repeated command gets the kept reply at any instance, and a command applies once although the wait for it has ended early"""
  one.open_machine("once", "one")
  two.open_machine("once", "two")
  equal([driver.submit("add n 1", "ada", 1) for driver in (one, two, one)], ["1"] * 3, "the replies")
  equal([two.submit("add n 1", "ada", 2), one.submit("add n 1", "bob", 1)], ["2", "3"], "the results of other commands")
  with refused(Code.STALE):
    one.submit("add n 1", "ada", 1)
  with refused(Code.CONFLICT):
    one.submit("add n 5", "ada", 2)
  with world.silence():
    with refused(Code.AGAIN, in_doubt=None):
      one.submit("add n 10", wait=20_000)
    with refused(Code.AGAIN, in_doubt=None):
      one.read("absent", wait=20_000)
  equal([one.submit("add n 100"), one.read("n"), two.read("n")], ["113"] * 3, "the sum")


@scenario("emitting:partitions=3", "emitted")
def machines_fail_over(world, one, two):
  """outputs appear once and the timer runs once, although the elected instance dies of kill -9"""
  one("consumer", "emitted", "start", "follow")
  with world.driver() as doomed:
    doomed.open_machine("emitting", "doomed", lease_ms=500)
    doomed.await_election()
    two.open_machine("emitting", "two")
    two.submit("timer 1")
    wait_for(lambda: two.read("timers") == "1", 60, "the timer")
    two.submit("emit emitted 0")
    equal(one.take(1), [b"0"], "the first output")
    two.submit("timer 300")
    doomed.submit("emit emitted 1")
    doomed.kill()
  two.submit("emit emitted 2")
  two.await_election()
  wait_for(lambda: two.read("timers") == "2", 60, "the timer after the failover")
  two.submit("emit emitted 3")
  two("close", "machine")  # this publishes the last output
  equal(one.take(3), numbered(4)[1:], "the later outputs")
  equal(two.read_log("emitted"), numbered(4), "all outputs")


@scenario("saved:partitions=3")
def machines_load_snapshots(world, one, two):
  """after a trim, new instances load a snapshot of several megabytes, with its kept replies, also from and in Python"""
  def save(driver):
    offset = int(driver.submit("stamp saved").split(":")[0])
    driver("snapshot")
    wait_for(lambda: driver.status().snapshot > offset, 60, "the snapshot")

  def first_command():
    with Client(world.nodes.endpoints(), world.nodes.name) as client:
      return client.offsets("saved")[1].start

  def take_over(earlier, later, name):
    """Two snapshots trim all earlier commands, so the later instance must load."""
    end = earlier.status().applied
    save(earlier)
    save(earlier)
    wait_for(lambda: first_command() >= end, 60, "the trim")
    earlier("close", "machine")
    later.open_machine("saved", name)
    check(all(later.read(key) == value for key, value in values.items()), f"the state of {name} differs")
    equal(later.submit("add n 1", "ada", 1), "1", "the kept reply")

  chance = random.Random(SEED)
  values = {f"k{number}": chance.randbytes(50_000).hex() for number in range(25)}
  one.open_machine("saved", "one")
  for key, value in values.items():
    one.submit(f"put {key} {value}")
  one.submit("add n 1", "ada", 1)
  with Driver(world.nodes, "python") as python:
    take_over(one, python, "python")
    take_over(python, two, "two")


@scenario("differing:partitions=3")
def machines_notice_a_difference(world, one, two):
  """an instance whose digest differs from the elected one's ends, and fails all later calls with that cause"""
  one.open_machine("differing", "one")
  two.open_machine("differing", "two", candidate=False)
  one.await_election()
  two.submit("put k v")
  one.submit("differ two")
  with refused(Code.CORRUPT):
    two("await-end", LONG)
  for call in (lambda: two.submit("get k"), lambda: two.read("k")):
    with refused(Code.CORRUPT):
      call()
  equal(one.submit("get k"), "v", "the elected instance's value")


@scenario("failing:partitions=3", "narrow")
def machines_end_on_a_failure(world, one, two):
  """a failure in apply ends only that instance, and a log of one partition is refused"""
  one.open_machine("failing", "one", candidate=False)
  two.open_machine("failing", "two")
  two.submit("get k")  # A command that fails before this instance has joined would be skipped.
  for call in (lambda: one.submit("fail one"), lambda: one("await-end", LONG), lambda: one.submit("get k"), lambda: one.read("k")):
    with refused(None, in_doubt=None):
      call()
  equal(two.submit("add n 1"), "1", "the other instance's result")
  two("close", "machine")
  with refused(Code.CONFIG):
    two.open_machine("narrow", "two")
    two("await-end", LONG)


def outlast(world, driver, opening, call):
  """Open a handle during an outage, and use it after that outage and after the next one."""
  def fail_twice():
    for _ in range(2):
      with refused(None, in_doubt=None):
        call()
      time.sleep(0.15)  # Sooner calls get the same error.

  def succeed():
    for _ in range(3):  # The first answer may still be that of the outage.
      with contextlib.suppress(Refusal):
        return call()
      time.sleep(0.2)
    return call()

  is_open = False
  with world.silence(), contextlib.suppress(Refusal):  # Some bindings wait for the log as they open a handle.
    driver(*opening)
    is_open = True
    fail_twice()
  if not is_open:
    driver(*opening)
  succeed()
  if opening[0] != "producer":  # After a failed record, a producer waits for `resume`.
    with world.silence():
      fail_twice()
    succeed()
  driver("close", "consumer" if opening[0] == "member" else opening[0])


@scenario("outlasted", "outlasted-election", "outlasted-machine:partitions=3", "outlasted-name")
def handles_outlast_an_outage(world, one, two):
  """every kind of handle works again after an outage, whether it was opened before or during it"""
  def read():
    if not world.is_silent and len(written) == len(taken):
      written.append(b"%d" % one.append(b"%d" % len(written))[1])
    taken.append(driver.next().value)

  def transact():
    driver("begin")
    try:
      driver("add", "demo", *Record(b"").words())
      driver("commit")
    except Refusal:
      with contextlib.suppress(Refusal):
        driver("abort")
      raise

  def campaign():
    driver("campaign", LONG)
    driver("resign")

  written, taken = [], []
  machine = "machine", "outlasted-machine", "one", 60_000, 1 << 30, "no"
  one("producer", "outlasted")
  with world.driver(timeout_ms=400) as driver:
    for opening in (("consumer", "outlasted", "start", "follow"), ("member", "outlasted", "group", "auto", "follow")):
      outlast(world, driver, opening, read)
      equal(taken, written, f"the records of the {opening[0]}")
      one("trim", "outlasted", 0, len(written))
    outlast(world, driver, ("producer", "demo"), lambda: driver.append(b""))
    outlast(world, driver, ("transactor", "named", "outlasted-name"), transact)
    outlast(world, driver, ("election", "outlasted-election", "one", 60_000), campaign)
    outlast(world, driver, machine, lambda: driver.read("a"))
    outlast(world, driver, machine, lambda: driver.submit("get a"))


@scenario("exited", "exited-machine:partitions=3")
def a_program_exits_at_any_time(world, one, two):
  """a program that exits with open and busy handles ends with its own status"""
  for count in (0, 1, 200):
    with world.driver() as driver:
      driver("producer", "exited")
      driver("member", "exited", "group", "auto", "follow")
      driver.open_machine("exited-machine", "one")
      for _ in range(count):
        driver("send", *Record(bytes(1000)).words())
      driver.tell("exit")
      equal(driver.process.wait(60), 7, "the status")


@contextlib.contextmanager
def make(language):
  command_of(language)
  with tap.running_cluster(nodes=1, logs=LOGS) as nodes, contextlib.ExitStack() as stack:
    yield World(nodes, language, stack)


def rate_of_c(nodes, count):
  command = [f"{tap.BUILD}/tests/system/records-driver", "measure", "demo", f"client.endpoints={nodes.endpoints()}", f"client.cluster={nodes.name}"]
  output = subprocess.run([*command, f"test.count={count}"], stdout=subprocess.PIPE, text=True, check=True, timeout=300).stdout
  return int(re.search(r"measured writer: (\d+)", output)[1])


def rate_of_driver(driver, count):
  start = time.monotonic()
  driver("flood", count, 100)
  return count / (time.monotonic() - start)


def measure(nodes):
  """pipelined appends of 100 bytes: the median of five turns, after one that warms up"""
  seconds = float(os.environ.get("QUORATE_TEST_SECONDS", "1"))
  with contextlib.ExitStack() as stack:
    runs = {"C": functools.partial(rate_of_c, nodes)}
    for language in sys.argv[2:]:
      driver = stack.enter_context(Driver(nodes, language))
      driver("producer", "demo")
      runs[language] = functools.partial(rate_of_driver, driver)
    rates = {name: [run(int(100_000 * seconds))] for name, run in runs.items()}
    for _ in range(5):
      for name, run in runs.items():
        rates[name].append(run(int(rates[name][-1] * seconds)))
  medians = {name: statistics.median(turns[1:]) for name, turns in rates.items()}
  for name, turns in rates.items():
    tap.diag(f"{name}: {medians[name]:.0f} records/s ({min(turns[1:]):.0f} to {max(turns[1:]):.0f}), {medians[name] / medians['C']:.2f} of C")


if __name__ == "__main__":
  if sys.argv[1:2] == ["--measure"] and set(sys.argv[2:]) <= set(DRIVERS):
    tap.run([measure], lambda: tap.running_cluster(settings={"storage": {"segment": "64M", "window": "32M"}}))
  if len(sys.argv) < 2 or sys.argv[1] not in DRIVERS:
    sys.exit(f"usage: languages.py {'|'.join(DRIVERS)} [WORD...], or languages.py --measure NAME...")
  tap.run([test for test in SCENARIOS if any(word in test.__name__ for word in sys.argv[2:] or [""])], lambda: make(sys.argv[1]))
