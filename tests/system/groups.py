#!/usr/bin/env python3
"""Consumer groups through the C library. One thread polls all members, so a member that is left out is paused."""

import contextlib
import ctypes
import os
import signal
import sys
import time
from ctypes import byref, c_char_p, c_size_t, c_uint32, c_uint64, c_void_p

import tap
from cluster import wait_for_data
from tap import check, equal

sys.path.insert(0, os.path.join(tap.SOURCE, "dataplane/client/python"))

from quorate._native import to_list  # noqa: E402
from transacting import Record  # noqa: E402

LIBRARY = ctypes.CDLL(f"{tap.BUILD}/dataplane/client/libquorate.so.0")
LIBRARY.quorate_reason.restype = c_char_p
AGAIN, TOO_LARGE, OUT_OF_RANGE, CONFIG, LOCKED, NOT_FOUND, FENCED = 5, 15, 16, 17, 18, 19, 30
GAINED, REVOKED, LOST = 0x100, 0x200, 0x400
LOGS = ("demo", "shared:partitions=6,engine=paxos", "paused", "wide:partitions=40,engine=paxos", "crowded", "outage")


class Offset(ctypes.Structure):
  _fields_ = [("size", c_size_t), ("group", c_char_p), ("partition", c_uint32), ("members", c_uint32),
              *((name, c_uint64) for name in ("member", "offset", "start", "end", "commit_time_ns", "next_time_ns"))]


def call(name, *arguments, expected=(0,)):
  error = getattr(LIBRARY, f"quorate_{name}")(*arguments)
  check(error in expected, f"{name} returns {error}: {LIBRARY.quorate_reason()}")
  return error


class Client(contextlib.AbstractContextManager):
  def __init__(self, nodes, log):
    self.client, config, self.log = c_void_p(), c_void_p(), log.encode()
    call("config_create", byref(config))
    call("config_set", config, b"endpoints", nodes.endpoints().encode())
    call("config_set", config, b"cluster", nodes.name.encode())
    if os.path.exists(nodes.key_file):
      call("config_set", config, b"key_file", nodes.key_file.encode())
    call("connect_config", config, byref(self.client))
    LIBRARY.quorate_config_destroy(config)

  def __exit__(self, *_):
    LIBRARY.quorate_close(self.client)

  def offsets(self, group=None, field="offset"):
    rows = []
    each = ctypes.CFUNCTYPE(None, c_void_p, ctypes.POINTER(Offset))(lambda _, row: rows.append(getattr(row[0], field)))
    call("group_offsets", self.client, self.log, group, each, None)
    return rows

  def reset(self, group, offsets, expected=0):
    count = len(offsets)
    call("group_commit", self.client, self.log, group, (c_uint32 * count)(*offsets), (c_uint64 * count)(*offsets.values()), c_size_t(count),
         expected=(expected,))


class Member(Client):
  def __init__(self, nodes, log, **settings):
    super().__init__(nodes, log)
    self.consumer, self.held, self.notices, self.records = c_void_p(), set(), [], []
    call("consumer_open", self.client, self.log, to_list({"group": "g", "follow": True, "notices": True, **settings}), byref(self.consumer))

  def take(self, most=100):
    """Returns False at the end."""
    records, count = (Record * most)(Record(size=ctypes.sizeof(Record))), c_size_t()
    if call("consumer_fetch", self.consumer, records, c_size_t(most), 2, byref(count), expected=(0, AGAIN)) == AGAIN:
      return True
    for record in records[:count.value]:
      if record.flags:
        self.notices.append((record.flags, record.partition, record.offset))
        equal(record.partition in self.held, record.flags != GAINED, f"the notices {self.notices} alternate")
        self.held ^= {record.partition}
      else:
        check(record.partition in self.held, "a record comes from a held partition")
        self.records.append((record.partition, record.offset))
    return count.value != 0

  def mark(self, partition, offset, expected=0):
    call("consumer_mark", self.consumer, partition, c_uint64(offset), expected=(expected,))

  def commit(self, expected=0):
    call("consumer_commit", self.consumer, 60000, expected=(expected,))

  def leave(self):
    call("consumer_leave", self.consumer, 60000)


def run(members, condition, what, most=100):
  deadline = time.monotonic() + 60
  while not condition():
    check(time.monotonic() < deadline, f"timed out: {what}; held: {[member.held for member in members]}")
    for member in members:
      member.take(most)


def fill(nodes, log, count):
  nodes.quorate("append", log, input=b"x\n" * count)


def shares(members):
  return sorted(len(member.held) for member in members)


def explicit_commits(nodes):
  """a group resumes at what was marked, and an operator can list, move and delete its offsets only while it has no members"""
  fill(nodes, "demo", 10)
  with Member(nodes, "demo", commit="explicit") as first, Client(nodes, "demo") as operator:
    run([first], lambda: len(first.records) == 10, "all records")
    first.mark(0, 11, OUT_OF_RANGE)
    first.mark(1, 0, FENCED)
    first.mark(0, 4)
    first.mark(0, 2)
    first.commit()
    equal([operator.offsets(b"g", field) for field in ("offset", "end", "members")], [[4], [10], [1]], "the cursor")
    check(abs(operator.offsets(b"g", "next_time_ns")[0] / 1e9 - time.time()) < 300, "the time of the oldest unprocessed record")
    operator.reset(b"g", {0: 0}, LOCKED)
    call("group_delete", operator.client, b"demo", b"g", expected=(LOCKED,))
    first.leave()
    check(not first.take(), "a member that has left returns no records")
    with Member(nodes, "demo", follow=False) as second:
      run([], lambda: not second.take(), "the end")
      equal(second.records, [(0, offset) for offset in range(4, 10)], "the rest")
      second.leave()
    equal([operator.offsets(b"g", field) for field in ("offset", "member", "members", "next_time_ns")], [[10], [0], [0], [0]], "the cursor")
    operator.reset(b"g", {0: 11}, OUT_OF_RANGE)
    operator.reset(b"g", {1: 0}, NOT_FOUND)
    operator.reset(b"a b", {0: 0}, CONFIG)
    operator.reset(b"g", {0: 3})
    operator.reset(b"earlier", {0: 1})
    equal(operator.offsets(), [1, 3], "both groups, by name")
    call("group_delete", operator.client, b"demo", b"g")
    call("group_delete", operator.client, b"demo", b"g", expected=(NOT_FOUND,))
    equal(operator.offsets(field="group"), [b"earlier"], "the groups")


def first_offsets(nodes):
  """from and since_ns place only a group that has no offset"""
  since_ns = time.time_ns()
  fill(nodes, "demo", 5)
  for group, settings, offset in (("late", {"from": "end"}, 15), ("timed", {"since_ns": since_ns}, 10), ("earlier", {"from": "end"}, 1)):
    with Member(nodes, "demo", group=group, **settings) as member:
      run([member], lambda: member.held, "the partition")
      equal(member.notices, [(GAINED, 0, offset)], group)


def rebalancing(nodes):
  """members that join and leave move only the partitions that must move, and repeat no record"""
  with contextlib.ExitStack() as stack:
    members, count = [], 0
    for wanted, moved in (([6], 0), ([3, 3], 3), ([2, 2, 2], 5), ([1, 1, 2, 2], 6)):
      fill(nodes, "shared", 600)
      count += 600
      members.append(stack.enter_context(Member(nodes, "shared")))
      run(members, lambda: shares(members) == wanted, f"shares of {wanted}", most=1)
      equal(sum(flags == REVOKED for member in members for flags, _, _ in member.notices), moved, "partitions that have moved")
    members[0].leave()
    run(members[1:], lambda: shares(members[1:]) == [2, 2, 2] and sum(len(member.records) for member in members) >= count, "the rest")
    equal(sorted(sum((member.records for member in members), [])), [(p, offset) for p in range(6) for offset in range(count // 6)], "the records")
    equal(sum(flags != GAINED for member in members for flags, _, _ in member.notices), 6, "partitions that were taken from a member")


def members_that_only_wait(nodes):
  """members that have taken nothing hand partitions over while they wait to be ready"""
  with Member(nodes, "shared", group="idle", lease_ms=600000) as first:
    call("consumer_ready", first.consumer, 60000)
    with Member(nodes, "shared", group="idle") as second:
      def is_ready():
        call("poll", first.client, 2)
        return call("consumer_ready", second.consumer, 2, expected=(0, AGAIN)) == 0
      run([], is_ready, "the second member's share")
      run([first, second], lambda: shares([first, second]) == [3, 3], "two shares")
      equal([flags for flags, _, _ in first.notices], [GAINED] * 3, "the notices")


def a_paused_member(nodes):
  """a member that was paused and replaced commits nothing, and returns none of the records that it had read ahead"""
  fill(nodes, "paused", 100)
  with Member(nodes, "paused", lease_ms=1000) as first, Client(nodes, "paused") as operator:
    run([first], lambda: first.records, "a record", most=10)
    with Member(nodes, "paused", commit="explicit") as second:
      run([second], lambda: len(second.records) == 100, "the takeover")
      second.mark(0, 3)
      second.commit()
      first.commit(FENCED)
      equal(operator.offsets(b"g"), [3], "the offset")
      second.leave()
    run([first], lambda: len(first.records) > 10, "the partition returns", most=10)
    equal(first.notices[-2:], [(LOST, 0, 10), (GAINED, 0, 3)], "the notices")
    equal(first.records[10], (0, 3), "the first record after the pause")
  with Member(nodes, "paused", group="unmarked", lease_ms=1000, commit="explicit") as first:  # no failing commit tells it
    run([first], lambda: first.records, "a record", most=10)
    with Member(nodes, "paused", group="unmarked") as second:
      run([second], lambda: len(second.records) == 100, "the takeover")
      second.leave()
    run([first], lambda: first.notices[-1] == (GAINED, 0, 100) or len(first.records) > 10, "the partition returns")
    equal(first.records[10:], [], "records after the pause")


def an_outage(nodes):
  """a member that reaches no node hears that its lease has run out, and then resumes at its mark; one without notices loses nothing"""
  fill(nodes, "outage", 10)
  with contextlib.ExitStack() as stack:
    members = finished, unfinished, deaf = [stack.enter_context(Member(nodes, "outage", group=group, lease_ms=3000, commit="explicit", notices=group != "c"))
                                            for group in "abc"]
    deaf.held = {0}
    run(members, lambda: all(len(member.records) == 10 for member in members), "all records")
    for node in nodes.nodes:
      nodes.signal(node, signal.SIGSTOP)
    try:
      finished.mark(0, 10)
      unfinished.mark(0, 4)
      run(members, lambda: not finished.held and not unfinished.held, "the notices")
      unfinished.mark(0, 5, FENCED)
    finally:
      for node in nodes.nodes:
        nodes.signal(node, signal.SIGCONT)
    deaf.mark(0, 10)
    run(members, lambda: finished.held and len(unfinished.records) == 16, "the partition returns")
    equal([member.notices[1:] for member in members], [[(LOST, 0, 10), (GAINED, 0, 10)], [(LOST, 0, 10), (GAINED, 0, 4)], []], "the notices")
    for member, result in zip(members, (0, FENCED, 0)):
      member.commit(result)
    equal((deaf.offsets(), [len(member.records) for member in members]), ([10, 4, 10], [10, 16, 10]), "the offsets, and the numbers of records")


def many_groups(nodes):
  """a partition lists 300 groups in pages, without a deleted one"""
  with Client(nodes, "crowded") as operator:
    for number in range(300):
      operator.reset(b"g%03d" % number, {0: 0})
    call("group_delete", operator.client, b"crowded", b"g007")
    operator.reset(b"extra", {0: 0})
    equal(operator.offsets(field="group"), [b"extra"] + [b"g%03d" % number for number in range(300) if number != 7], "the groups")


def the_coordinator_dies(nodes):
  """a change of the coordinator revokes nothing, and the offsets outlast a crash of all nodes"""
  with contextlib.ExitStack() as stack:
    members = [stack.enter_context(Member(nodes, "wide", lease_ms=60000)) for _ in range(3)]
    run(members, lambda: shares(members) == [13, 13, 14], "three shares")
    notices = [list(member.notices) for member in members]
    leader = nodes.leader("wide")
    nodes.kill(leader)
    fill(nodes, "wide", 400)
    with Client(nodes, "wide") as operator:
      run(members[:1], lambda: operator.offsets(b"g", "members")[:1] == [1], "one member has reported before the others")
      run(members, lambda: sum(len(member.records) for member in members) == 400, "all records")
      for member in members:
        member.commit()
      run(members, lambda: operator.offsets(b"g", "members")[0] == 3, "all members have reported")
    equal([member.notices for member in members], notices, "the notices")
    members[0].leave()
    run(members[1:], lambda: shares(members[1:]) == [20, 20], "two shares")
  nodes.kill_all()
  nodes.start()
  with Client(nodes, "wide") as operator:
    wait_for_data(lambda: operator.offsets(b"g") == [10] * 40, 60, "the offsets")


if __name__ == "__main__":
  tap.run([explicit_commits, first_offsets, rebalancing, members_that_only_wait, a_paused_member, an_outage, many_groups, the_coordinator_dies],
          lambda: tap.running_cluster(logs=LOGS))
