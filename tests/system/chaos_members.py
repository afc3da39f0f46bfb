"""The consumer group of chaos.py: its members, the faults that strike them, and their judge.

Each member is a process that runs this file. All of them append to one journal, whose lines are [member, event, partition, offset, ...].
"""

import collections
import json
import os
import signal
import subprocess
import sys
import time

from chaos_clients import identify, quorate
from chaos_operator import PATIENCE_S
from tap import check, diag, equal

LOG, GROUP, LEASE_S, MEMBERS = "wide", "workers", 1.5, 3


def be_a_member(name, endpoints, cluster, access):
  """Commit each batch. After SIGUSR1, stop with SIGSTOP between processing a batch and committing it. After SIGTERM, leave."""
  signals = set()
  for number in (signal.SIGUSR1, signal.SIGTERM):
    signal.signal(number, lambda number, _: signals.add(number))

  def note(*events):
    os.write(1, "".join(json.dumps([name, *event]) + "\n" for event in events).encode())

  with quorate.Client(endpoints, cluster, timeout=PATIENCE_S, **json.loads(access)) as client, \
       client.consumer(LOG, group=GROUP, commit="explicit", lease=LEASE_S, follow=True, on_notice=note) as member:
    while signal.SIGTERM not in signals:
      runs, last = {}, {}
      for record in member.poll(0.2):
        identify(record)
        run = runs.setdefault(record.partition, [record.offset, record.offset])
        equal(record.offset, run[1], f"the next offset of partition {record.partition}")
        run[1], last[record.partition] = record.offset + 1, record
      note(*(("processed", partition, *run) for partition, run in runs.items()))
      if runs and signal.SIGUSR1 in signals:
        signals.discard(signal.SIGUSR1)
        note(("pauses", min(runs), runs[min(runs)][0]))
        os.kill(os.getpid(), signal.SIGSTOP)
      outcome = "committed"
      for step in (*(lambda record=record: member.mark(record) for record in last.values()), member.commit):
        try:
          step()
        except quorate.Fenced:
          outcome = "refused"
      note(*((outcome, partition, end) for partition, (_, end) in runs.items()))
      time.sleep(0.05)  # larger batches cost less


def judge_group(events, ends):
  """What is wrong with a journal, as {kind: [event]}.

  A tenure runs from the offset at which a member gains a partition to its last successful commit there. The next tenure starts at that commit or
  later. So if one starts inside another, then a replaced member has committed, or the group's offset went back.
  """
  wrong, reached, expected = collections.defaultdict(list), collections.Counter(), {}
  tenures, current = collections.defaultdict(list), {}
  for event in events:
    member, kind, partition, offset, *rest = event
    if kind == "gained":
      expected[member, partition] = offset
      current[member, partition] = [offset, offset, member]
      tenures[partition].append(current[member, partition])
      if offset > reached[partition]:
        wrong["skipped"].append(event)
    elif kind == "processed":
      if offset != expected.get((member, partition)):
        wrong["out of order"].append(event)
      expected[member, partition] = rest[0]
      reached[partition] = max(reached[partition], rest[0])
    elif kind == "committed":
      current[member, partition][1] = offset
  for partition, end in ends.items():
    ordered = sorted(tenures[partition])
    for earlier, later in zip(ordered, ordered[1:]):
      if later[0] < earlier[1]:
        wrong["stale commit"].append((partition, earlier, later))
    if reached[partition] != end:
      wrong["unfinished"].append((partition, reached[partition], end))
  return dict(wrong)


class Group:
  """Its tasks are generators, like the operator's."""

  def __init__(self, operator):
    self.operator, self.nodes, self.draw = operator, operator.nodes, operator.draw
    self.path = os.path.join(self.nodes.directory, "members.journal")
    self.processes, self.started, self.offsets = {}, 0, {}
    self._events, self._read_bytes = [], 0

  def start(self):
    while len(self.processes) < MEMBERS:
      self.started += 1
      access = {"key_file": self.nodes.key_file} if self.started % 2 else {"credentials": self.operator.credentials}
      with open(self.path, "ab") as journal:
        self.processes[f"m{self.started}"] = self.nodes.popen_other(
          sys.executable, __file__, f"m{self.started}", ",".join(map(self.nodes.host, self.nodes.nodes)), self.nodes.name, json.dumps(access),
          stdin=subprocess.DEVNULL, stdout=journal)

  def close(self):
    for process in self.processes.values():
      process.kill()
      process.wait(60)

  def check(self):
    for name, process in self.processes.items():
      check(process.poll() is None, f"member {name} ended by itself with {process.returncode}")

  def events(self):
    with open(self.path, "rb") as journal:
      journal.seek(self._read_bytes)
      whole = journal.read().rpartition(b"\n")
    self._read_bytes += len(whole[0] + whole[1])
    self._events += map(json.loads, whole[0].splitlines())
    return self._events

  def await_event(self, what, matches, start):
    """Returns the first event from index `start` on for which matches(member, kind, partition, offset) holds."""
    def found():
      return next((event[:4] for event in self.events()[start:] if matches(*event[:4])), None)

    yield from self.operator.wait(found, what)
    return found()

  def busy_member(self):
    return (yield from self.await_event("a commit", lambda name, kind, *_: kind == "committed" and name in self.processes, len(self.events())))[0]

  def kill_member(self):
    process = self.processes.pop((yield from self.busy_member()))
    process.kill()
    process.wait(60)
    self.start()

  def stop_member(self):
    process = self.processes.pop((yield from self.busy_member()))
    process.terminate()
    self.start()
    yield from self.operator.wait(lambda: process.poll() is not None, "a member leaves")
    equal(process.returncode, 0, "a member's exit status after SIGTERM")

  def pause_member(self):
    """A member sleeps on a batch until another one has committed a part of it. Its own commit must then fail."""
    victim = yield from self.busy_member()
    start, process = len(self.events()), self.processes[victim]
    process.send_signal(signal.SIGUSR1)
    *_, held, first = yield from self.await_event("a member pauses", lambda name, kind, *_: (name, kind) == (victim, "pauses"), start)
    yield from self.await_event("a takeover", lambda _, kind, partition, offset: (kind, partition) == ("committed", held) and offset > first, start)
    start = len(self.events())
    process.send_signal(signal.SIGCONT)
    event = yield from self.await_event("a late commit", lambda name, kind, *_: name == victim and kind in ("committed", "refused"), start)
    equal(event[1], "refused", f"the commit of the replaced member {victim}")

  def watch_offsets(self):
    status, out, _ = yield from self.operator.attempt("consumer-group", "describe", LOG, GROUP, "-o", "json", "--timeout", "3")
    for row in json.loads(out)["partitions"] if status == 0 else ():
      offset = row.get("offset") or 0
      check(offset >= self.offsets.get(row["partition"], 0), f"the group's offsets went back from {self.offsets}: {row}")
      self.offsets[row["partition"]] = offset

  def lanes(self):
    return [[self.pause_member, self.kill_member, self.stop_member], [self.watch_offsets]]

  def finish(self, ends):
    """Wait until the group has committed every record, and judge its journal."""
    until = time.monotonic() + PATIENCE_S
    while self.offsets != ends and time.monotonic() < until:
      yield from self.watch_offsets()
    equal(self.offsets, ends, "the group's offsets")
    equal({kind: found[:5] for kind, found in judge_group(self.events(), ends).items()}, {}, "the group")
    diag(f"the group: {dict(collections.Counter(event[1] for event in self.events()))}")
    self.close()
    self.processes.clear()


if __name__ == "__main__":
  be_a_member(*sys.argv[1:])
