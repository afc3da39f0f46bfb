"""What the drill's operator was promised, and the rules that compare a cluster with that. Nothing here runs a program."""

import dataclasses
import datetime
import re

RULES = {
  1: "an acknowledged record is readable under its log's name, unless its loss was named and confirmed, or retention covers it",
  2: "exit code 0 means done and complete",
  3: "healthy means that every log takes an append and serves its records",
  4: "following the advice ends the problem in bounded time",
}
HEADER_BYTES = 600  # At most what retention counts besides a value: headers, and the entries of its session and of elections.
MOVE_BYTES = 5 * 152  # Retention also counts the five configuration entries that move a replica.
PEERS_LOSS = re.compile(r"MISSING|ITS RECORDS ARE LOST|what only .* had is lost")
END_LOSS = re.compile(r"INCOMPLETE|may be missing")


class Violation(Exception):
  def __init__(self, rule, what):
    super().__init__(f"rule {rule} ({RULES[rule]}): {what}")


def require(condition, rule, what):
  if not condition:
    raise Violation(rule, what)


def member_replicas(group):
  """The replicas of a group of `quorate status`, without those of former members, which may keep their files."""
  members = {group["leader"], *(follower["node"] for follower in group.get("followers") or ())}
  return [replica for replica in group["replicas"] if replica["node"] in members and replica["role"] in ("leader", "follower")]


@dataclasses.dataclass
class Record:
  value: str
  partition: int
  sent_s: float
  acked_s: float
  is_owed: bool  # False if it was not acknowledged, or its loss was confirmed. Reading it makes it owed.
  offset: int | None = None
  holders: set = dataclasses.field(default_factory=set)  # the nodes that have reported it as committed
  moves: int = 0  # of its partition's replicas, before the next record


@dataclasses.dataclass
class Log:
  origin: str  # Each of its values begins with this word. A namesake has another, and a restored copy the same.
  partitions: int = 1
  retention_bytes: int = 0
  retention_age_s: int = 0
  is_configured: bool = False
  may_be_gone: bool = False
  records: list = dataclasses.field(default_factory=list)
  sent: set = dataclasses.field(default_factory=set)  # every value, including those that are no longer owed

  def add(self, records):
    self.records += records
    self.sent.update(record.value for record in records)

  def expire(self, now_s):
    """Forget the records that the present retention covers. A later, longer retention does not bring them back."""
    newer_bytes, kept = [0] * self.partitions, []
    for record in reversed(self.records):
      newer_bytes[record.partition] += record.moves * MOVE_BYTES
      if not (0 < self.retention_bytes <= newer_bytes[record.partition] or 0 < self.retention_age_s <= now_s - record.sent_s):
        kept.append(record)
      newer_bytes[record.partition] += len(record.value) + HEADER_BYTES
    self.records = kept[::-1]

  def excuse(self, condition=lambda record: True):
    for record in filter(condition, self.records):
      record.is_owed = False

  def judge(self, name, read):
    """Compare with all that a reader got: {value: (partition, offset)}."""
    foreign = [value.split()[0] for value in read if value.split()[0] != self.origin]
    require(not foreign, 1, f"log '{name}' serves {len(foreign)} records that were appended to {sorted(set(foreign))}")
    require(self.sent.issuperset(read), 2, f"log '{name}' serves {len(set(read) - self.sent)} records that the restored source did not have")
    owed = [record for record in self.records if record.is_owed]
    lost = [record.value.split()[1] for record in owed if record.value not in read]
    require(not lost, 1, f"log '{name}' lacks {len(lost)} of {len(owed)} acknowledged records: numbers {' '.join(lost[:12])}")
    self.records = [record for record in self.records if record.value in read]
    for record in self.records:
      require(record.partition == read[record.value][0], 1, f"record {record.value.split()[1]} of '{name}' is in another partition")
      record.offset, record.is_owed = read[record.value][1], True
    self.may_be_gone = False

  def keeps_less(self, settings):
    """True if these settings delete records that the chosen retention keeps."""
    pairs = (settings["retention_bytes"], self.retention_bytes), (settings["retention_age_ms"], self.retention_age_s * 1000)
    return any(in_force and (not chosen or in_force < chosen) for in_force, chosen in pairs)


@dataclasses.dataclass
class Model:
  logs: dict = dataclasses.field(default_factory=dict)
  deleted: dict = dataclasses.field(default_factory=dict)  # for each name, the last log that the present timeline has seen deleted

  def created(self):
    return [name for name, log in self.logs.items() if not log.is_configured]

  def note_holders(self, status):
    answering = {node["node"] for node in status["nodes"] if node["state"] == "up"}
    for group in status["groups"]:
      for record in self.logs[group["log"]].records if group["log"] in self.logs else ():
        if record.partition == group["partition"] and record.offset is not None:
          record.holders -= answering
          record.holders |= {replica["node"] for replica in member_replicas(group) if replica["end"] > record.offset}

  def note_move(self):
    for log in self.logs.values():
      for newest in {record.partition: record for record in log.records}.values():
        newest.moves += 1

  def forget_holder(self, node):
    for log in self.logs.values():
      for record in log.records:
        record.holders.discard(node)

  def accept_named_losses(self, warning, survivors=()):
    """Excuse what a text says is lost, which the operator has read before confirming. A line counts only for the log that it names."""
    for line in warning.splitlines():
      for name, log in self.logs.items():
        if not (named := re.search(rf"(?<![\w/.-]){re.escape(name)}(?:/(\d+)|[':,])", line)):
          continue
        partitions = [int(named[1])] if named[1] else range(log.partitions)
        if PEERS_LOSS.search(line):
          log.excuse(lambda record: record.partition in partitions and not record.holders & set(survivors))
        elif END_LOSS.search(line):
          log.excuse(lambda record: record.partition in partitions)

  def accept_abandoned_ends(self, table):
    """Excuse the offsets in the table of `quorate log continue --dry-run`."""
    for name, partition, first in re.findall(r"^(\S+) +(\d+) .* (\d+)$", table, re.M):
      if name in self.logs:
        self.logs[name].excuse(lambda record: record.partition == int(partition) and (record.offset is None or record.offset >= int(first)))


def named_time_s(warning):
  """The time after which a restore says that it loses everything, or None."""
  found = re.search(r"what was written after .*?(\d{4}-\d\d-\d\dT[\d:]{8})(\.\d+)?Z", warning)
  return found and datetime.datetime.fromisoformat(f"{found[1]}+00:00").timestamp() + float(found[2] or 0)


def names_offset(comparisons, name, offset):
  """True if `recover` on an old machine has said that the cluster lacks this record of the log's first partition, or may lack it."""
  ranges = re.findall(rf"^{re.escape(name)}/0: (?:THE CLUSTER LACKS|NOT COMPARED:) offsets (\d+) to (\d+)", comparisons, re.M)
  return any(int(first) <= offset <= int(last) for first, last in ranges)
