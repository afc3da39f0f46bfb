#!/usr/bin/python3
"""A state machine with outputs, a timer and frequent snapshots comes back from backups and from the archive.

A number as the argument sets how many restores each test tries.
"""

import contextlib
import hashlib
import itertools
import os
import random
import sys
import threading
import time

import archiving
import tap
from cluster import wait_for, wait_for_data
from restoring import connect, quorate, restore, source
from tap import check, equal

ROUNDS = int(sys.argv[1]) if sys.argv[1:] else 6
LOGS = ("machine:partitions=3", "outputs")
SETTINGS = {"storage": {"snapshot": "2M"}}
ELECTION, COMMANDS, SNAPSHOTS, OUTPUTS = 1, 2, 3, 4  # the groups of LOGS
BALLAST = os.urandom(80 << 10)  # three chunks
TIMER_NS = 20_000_000
LEASE_S = 0.5


class Chain:
  """The state is the latest step: a count, and a hash of all commands and timers with their offsets and times. Each step is also an output."""

  def __init__(self, end=None):
    self.end, self.step_at_end = end, None  # an offset, and the state before the first step from there on
    self.step = b"0 start"
    self.steps = {}  # by count: those that this instance has applied
    self.save_times = []

  def count(self):
    return int(self.step.split()[0])

  def advance(self, cause, context):
    if self.end is not None and context.offset >= self.end:
      self.step_at_end = self.step_at_end or self.step
    digest = hashlib.md5(b"%b %d %d %b" % (self.step, context.offset, context.time_ns, cause)).hexdigest()
    self.step = f"{self.count() + 1} {digest}".encode()
    self.steps[self.count()] = self.step
    context.emit("outputs", self.step)

  def apply(self, command, context):
    self.advance(command, context)
    if command in (b"start timer", b"stop timer"):
      context.set_timer(context.time_ns + TIMER_NS if command == b"start timer" else None)
    return self.count()

  def on_timer(self, context):
    self.advance(b"timer", context)
    context.set_timer(context.time_ns + TIMER_NS)

  def save(self, stream):
    if self.count():  # The initial state goes into no snapshot.
      self.save_times.append(time.time())
    stream.write(BALLAST + self.step)

  def load(self, stream):
    equal(stream.read(len(BALLAST)) == BALLAST, True, "whether the snapshot is intact")
    self.step = stream.read()


class Load(threading.Thread):
  """Runs two instances, and submits commands until the end of its `with`."""

  def __init__(self, nodes):
    super().__init__()
    self.nodes, self.chains, self.stops = nodes, (Chain(), Chain()), False
    self.acknowledged = [(0, 0)]  # the time and the count of each result

  def run(self):
    with connect(self.nodes) as client, contextlib.ExitStack() as stack:
      machines = [stack.enter_context(client.machine("machine", chain, lease=LEASE_S, snapshot_bytes=1)) for chain in self.chains]
      machines[0].submit("start timer").result(60)
      for machine in itertools.islice(itertools.cycle(machines), 20000):
        with contextlib.suppress(quorate.InDoubt):  # The instance has had to load a snapshot.
          count = [machine.submit(os.urandom(4000)) for _ in range(4)][-1].result(60)
          self.acknowledged.append((time.time(), count))
        time.sleep(0.02)  # limits the rate
        if self.stops:
          break
      machines[0].submit("stop timer").result(60)
      for machine in machines:
        machine.read(lambda _: None, 60)

  def save_times(self):
    return sorted(self.chains[0].save_times + self.chains[1].save_times)

  def await_snapshots(self, count):
    wanted = len(self.save_times()) + count
    wait_for(lambda: tap.check_children() or len(self.save_times()) >= wanted, 120, f"{count} more snapshots")

  def history(self):
    steps = self.chains[0].steps | self.chains[1].steps
    return [steps[count + 1] for count in range(len(steps))]

  def count_at(self, moment_s):
    return max(count for time_s, count in self.acknowledged if time_s <= moment_s)

  def __enter__(self):
    self.start()
    return self

  def __exit__(self, *_):
    self.stops = True
    self.join()


def outputs(client):
  return [record.value for record in client.consumer("outputs")]


def save(machine, command):
  """Submit a command, and return its result once a snapshot has it. Its outputs are then published."""
  result = machine.submit(command).result(60)
  applied = machine.read(lambda _: machine.status().applied, 60)
  machine.request_snapshot()
  wait_for(lambda: machine.status().snapshot >= applied, 60, "a snapshot")
  return result


def continue_machine(client, history, log="machine"):
  """Check that a new instance holds a prefix of the history, and that the machine works on. Returns that prefix, and the later steps."""
  wait_for_data(lambda: not client.undecided(), 60, "all transactions are decided")
  end = client.offsets(log)[1].stop
  with client.machine(log, Chain(end), candidate=False) as observer:  # The overdue timer fires before the record by which it joins.
    step = observer.read(lambda chain: chain.step_at_end or chain.step, 60)
  count = int(step.split()[0])
  prefix, chain = history[:count], Chain()
  equal(step, prefix[-1], "the restored state")
  with client.machine(log, chain, lease=LEASE_S) as machine:
    last = save(machine, "stop timer")
  check(last - count - 1 <= client.offsets(log)[1].stop - end, "the timer has fired more than once for a record")
  wait_for_data(lambda: not client.undecided(), 60, "the last outputs are decided")
  return prefix, [chain.steps[number + 1] for number in range(count, last)]


def check_cluster(nodes, load, count_min):
  """Start the restored nodes, check the machine and its outputs, and kill the nodes."""
  nodes.start()
  with connect(nodes) as client:
    prefix, later = continue_machine(client, load.history())
    published = outputs(client)
  nodes.kill_all()
  tap.diag(f"{len(prefix)} of {len(load.history())} steps were restored")
  check(len(prefix) >= count_min, f"{count_min} steps were acknowledged in time")
  check(len(later) >= 2 or len(prefix) == len(load.history()), "the timer has not fired")
  check(published == prefix + later, f"{len(published)} outputs, {len(set(published))} of them different, for {len(prefix + later)} steps")


def live_backups():
  """Live backups of any node restore the machine, with all commands from before the backup, and each output once"""
  with tap.small_cluster(SETTINGS, logs=LOGS) as nodes:
    nodes.start()
    backups = {}
    with Load(nodes) as load:
      load.await_snapshots(4)
      for number in range(ROUNDS // 2):
        node, count = number % 3 + 1, load.count_at(time.time())
        nodes.wait_caught_up(node, "machine", 1)
        # The machine's trims may keep overtaking the backup. The restore below must be whole all the same.
        nodes.quorate_log("backup", nodes.data(node), "--incomplete", "-o", path := f"{nodes.directory}/backup-{number}")
        backups[path] = count
    nodes.kill_all()
    for path, count in backups.items():
      for node in nodes.nodes:
        restore(nodes, path, node=node)
      check_cluster(nodes, load, count)


def back_up(nodes, group):
  path = f"{nodes.directory}/backup-{time.monotonic_ns()}"
  nodes.quorate_log("backup", nodes.data(1), "--group", str(group), "-o", path)
  return path


def backups_far_apart():
  """If the partitions were backed up several snapshots apart, the cut gives a whole machine, or the restore is refused"""
  def is_torn(paths):
    done = nodes.quorate("restore", "--check", "--cut=whole", *paths, check=False)
    return done.returncode == 1 and b"TORN" in done.stdout + done.stderr

  with tap.small_cluster(SETTINGS, nodes=1, logs=LOGS) as nodes:
    nodes.start()
    orders, sets = itertools.cycle(itertools.permutations((COMMANDS, SNAPSHOTS, OUTPUTS))), []
    with Load(nodes) as load:
      load.await_snapshots(4)
      for order in itertools.islice(orders, ROUNDS):
        sets.append([back_up(nodes, ELECTION)])
        for group in order:
          sets[-1].append(back_up(nodes, group))
          load.await_snapshots(random.randrange(4))
    nodes.kill_all()
    whole = [paths for paths in sets if not is_torn(paths)]
    check(whole, "all restores are refused")
    tap.diag(f"{len(sets) - len(whole)} restores are refused")
    for paths in whole:
      restore(nodes, "--cut=whole", *paths)
      check_cluster(nodes, load, 1)


def two_snapshots_apart():
  """A restore is refused if the cut would return to a snapshot whose later commands are trimmed"""
  with tap.small_cluster(SETTINGS, nodes=1, logs=LOGS) as nodes:
    nodes.start()
    nodes.wait_healthy()
    with connect(nodes) as client, client.machine("machine", Chain(), lease=LEASE_S, snapshot_bytes=1 << 30) as machine:
      save(machine, "first")
      for _ in range(100):  # more than the distance between the log's own snapshots, at which it can begin
        machine.submit(os.urandom(50000)).result(60)
      nodes.quorate("consumer-group", "reset", "machine", "recent", "--to-end", "--yes")  # A recent entry in each partition hides the gap.
      early = [back_up(nodes, group) for group in (ELECTION, SNAPSHOTS, OUTPUTS)]
      for command in ("second", "third"):
        save(machine, command)
      wait_for(lambda: b"entries 1 to" not in nodes.quorate("restore", "--check", "--cut=none", back_up(nodes, COMMANDS)).stdout, 60, "the trim")
    done = nodes.quorate("restore", "--check", "--cut=whole", *early, back_up(nodes, COMMANDS), check=False)
    check(done.returncode == 1 and b"TORN" in done.stdout + done.stderr, f"the check said {done.stdout}")


def before_the_first_instance():
  """If the snapshots' partition returns from before the first instance, and the commands' one from after it, retention still spares the snapshots"""
  with tap.small_cluster(nodes=1, logs=("machine:partitions=3,retention_age=1s", "outputs:retention_age=1s")) as nodes:
    nodes.start()
    nodes.wait_healthy()
    early = back_up(nodes, SNAPSHOTS)
    with connect(nodes) as client, client.machine("machine", Chain(), candidate=False) as machine:
      machine.submit("first").result(60)
    nodes.stop()
    restore(nodes, "--cut=whole", early, *(back_up(nodes, group) for group in (ELECTION, COMMANDS, OUTPUTS)))
    nodes.start()
    with connect(nodes) as client:
      with client.machine("machine", Chain(), lease=LEASE_S) as machine:
        for _ in range(2):
          save(machine, "saved")
        machine.submit("later").result(60)
      wait_for(lambda: client.offsets("outputs")[0].start == 4, 120, "the expiry of a later record")
      with client.machine("machine", Chain(), candidate=False) as machine:
        equal(machine.read(Chain.count, 60), 4, "the count")


@contextlib.contextmanager
def archived(logs=LOGS):
  """Yields the nodes, their daemons, the archive, the ended load, and times in the midst of its snapshots."""
  with archiving.running(SETTINGS, nodes=1, logs=logs) as (nodes, daemons, archive):
    if logs != LOGS:
      nodes.quorate("log", "create", "machine", "--partitions", "3")
    archive.enable()
    archive.wait_restorable()
    with Load(nodes) as load:
      load.await_snapshots(40)
    archive.wait_restorable()
    cycles = list(itertools.pairwise(load.save_times()))
    yield nodes, daemons, archive, load, [start + (end - start) * random.random() ** 2 for start, end in random.choices(cycles, k=ROUNDS)]


def points_in_time():
  """The archive restores the cluster to its end, and to times at which snapshots were being saved, listed and trimmed"""
  with archived() as (nodes, daemons, archive, load, moments):
    daemons.close()
    nodes.kill_all()
    for moment in (None, *moments):
      restore(nodes, *source(archive, moment))
      check_cluster(nodes, load, load.count_at(moment) if moment else len(load.history()))


def one_log():
  """The machine's log returns alone: under another name from a time, and after its deletion. Only outputs that were pending then repeat"""
  with archived(logs=("outputs",)) as (nodes, _, archive, load, moments), connect(nodes) as client:
    def check_log(log, count_min):
      before = len(outputs(client))
      prefix, later = continue_machine(client, load.history(), log)
      added = outputs(client)[before:]
      check(len(prefix) >= count_min and len(added) >= len(later) and added == (prefix + later)[-len(added):], f"{len(prefix)} steps, and then {added}")
      return len(added) - len(later)

    for number, moment in enumerate(moments):
      nodes.quorate("log", "restore", "machine", "--keep-retention", "--at", f"@{moment:.6f}", "--as", f"copy-{number}")
      tap.diag(f"{check_log(f'copy-{number}', load.count_at(moment))} outputs were repeated")
      nodes.quorate("log", "delete", f"copy-{number}", "--yes")
    nodes.quorate("log", "delete", "machine", "--yes")
    nodes.quorate("log", "restore", "machine", "--keep-retention")
    equal(check_log("machine", len(load.history())), 0, "the repeated outputs")


if __name__ == "__main__":
  tap.run([live_backups, backups_far_apart, two_snapshots_apart, before_the_first_instance, points_in_time, one_log])
