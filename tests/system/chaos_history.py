"""The judge of the history that the programs of chaos_workers.py write.

A history is a list of events in the order of real time. An operation is one append, or one transaction. A record's id is OPERATION/INDEX.

  begin    operation, [[log, partition, key], ...]   before its first record is sent
  commit   operation                                 before the call that may make it visible
  done     operation                                 it is acknowledged
  aborted  operation                                 the writer was told that it will never be visible
  placed   id, offset                                an acknowledged offset
  read     reader, id, log, partition, offset
  ask      reader                                    before the reader looks for an end
  end      reader, log, partition, offset            the end that it was told
  scanned  reader, log                               it has read to the end
"""

import collections
import math

PLAIN, TABLE = ("raft", "paxos"), "table"
COPIES = {"raft-copy": "raft", "paxos-copy": "paxos"}  # the key of a copy is the id of its source
LOGS, PARTITIONS = (*PLAIN, TABLE, *COPIES), 2


def operation_of(id):
  return id.partition("/")[0]


class Judge:
  def __init__(self):
    self.wrong = collections.defaultdict(list)
    self.times = collections.defaultdict(dict)  # by kind of event, and operation
    self.records, self.offsets, self.owners = {}, {}, {}  # id: (log, partition, key); id: offset; (log, partition, offset): id
    self.got, self.positions = collections.defaultdict(set), {}  # by reader
    self.ends, self.table, self.asked = collections.Counter(), {}, {}  # acknowledged ends; each key's newest offset that was read; both at `ask`

  def expect(self, holds, kind, *case):
    if not holds:
      self.wrong[kind].append(case)

  def time(self, kind, id):
    return self.times[kind].get(operation_of(id), math.inf)

  def newest(self, reader):
    """The id of the reader's last record for each key of the table."""
    return {self.records[id]: id for id in sorted(self.got[reader], key=self.offsets.get) if self.records[id][0] == TABLE}

  def locate(self, id, offset):
    self.expect(self.offsets.setdefault(id, offset) == offset, "duplicated or moved", id, offset)
    self.expect(self.owners.setdefault((*self.records[id][:2], offset), id) == id, "shared offset", id, offset)

  # ---- events ----

  def on_begin(self, operation, records):
    self.records.update({f"{operation}/{index}": tuple(record) for index, record in enumerate(records)})

  def on_placed(self, id, offset):
    self.locate(id, offset)
    place = self.records[id][:2]
    self.ends[place] = max(self.ends[place], offset + 1)

  def on_read(self, reader, id, log, partition, offset):
    if self.records.get(id, ())[:2] != (log, partition):
      self.expect(False, "invented", reader, id)
      return
    self.locate(id, offset)
    self.expect(self.time("commit", id) < math.inf, "uncommitted read", reader, id)
    self.expect(offset > self.positions.get((reader, log, partition), -1), "reader went back", reader, id)
    self.positions[reader, log, partition] = offset
    self.got[reader].add(id)
    if log == TABLE:
      self.table[self.records[id]] = max(self.table.get(self.records[id], 0), offset)

  def on_ask(self, reader):
    self.asked[reader] = self.ends.copy(), self.table.copy()

  def on_end(self, reader, log, partition, offset):
    self.expect(offset >= self.asked[reader][0][log, partition], "stale end", reader, log, partition, offset)

  def on_scanned(self, reader, _):
    newest = self.newest(reader)
    for key, offset in self.asked.pop(reader)[1].items():
      self.expect(self.offsets.get(newest.get(key), -1) >= offset, "hidden key", reader, key)

  # ---- the whole history ----

  def may_replace(self, later, id):
    if id in self.offsets:
      return self.offsets[later] > self.offsets[id]
    return self.time("done", later) > self.time("begin", id)

  def check_reader(self, reader, seen):
    """A reader has each record of every operation that is acknowledged or visible, unless it has a later one that compaction kept instead."""
    newest, visible = self.newest(reader), set(map(operation_of, seen))
    for id, record in self.records.items():
      if id not in self.got[reader] and not (record in newest and self.may_replace(newest[record], id)):
        self.expect(id not in seen, "skipped", reader, id)
        self.expect(id in seen or operation_of(id) not in visible, "torn", reader, id)
        self.expect(id in seen or self.time("done", id) == math.inf, "lost", reader, id)

  def check_order(self, seen):
    """Offsets follow real time, and the order in which one producer sent its acknowledged records."""
    begun, ranks = collections.Counter(), {}
    for id in sorted(seen, key=self.offsets.get):
      place, rank = self.records[id][:2], (self.time("begin", id), int(id.partition("/")[2]))
      if self.time("done", id) < math.inf:
        producer = place, id.rpartition(".")[0]
        self.expect(self.time("done", id) > begun[place] and rank > ranks.get(producer, ()), "out of order", id)
        ranks[producer] = rank
      begun[place] = max(begun[place], rank[0])

  def check_copies(self, seen):
    copies = collections.Counter(self.records[id][2] for id in seen if self.records[id][0] in COPIES)
    for id in {id for id in seen if self.records[id][0] in PLAIN} | set(copies):
      self.expect(copies[id] > 0, "not copied", id)
      self.expect(copies[id] <= (id in seen), "copied too often", id)


def judge_history(events, readers):
  """What is wrong, as {kind: [case]}. `readers` have read all logs to their ends, after the last write."""
  judge = Judge()
  for time, (kind, *arguments) in enumerate(events):
    judge.times[kind][arguments[0]] = time
    if handler := getattr(judge, f"on_{kind}", None):
      handler(*arguments)
  seen = set().union(*judge.got.values())
  for id in seen:
    judge.expect(judge.time("aborted", id) == math.inf, "aborted read", id)
  for reader in readers:
    judge.check_reader(reader, seen)
  judge.check_order(seen)
  judge.check_copies(seen)
  return dict(judge.wrong)
