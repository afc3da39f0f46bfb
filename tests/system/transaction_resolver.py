#!/usr/bin/env python3
"""The nodes decide the transactions of silent clients. No control daemon runs."""

import contextlib
import os
import signal
import threading
import time

import tap
from cluster import new_key, wait_for, wait_for_data
from forwarder import Forwarder
from tap import check, equal
from transacting import Transactor, abandon, connect, library, refusal

import quorate  # transacting has put the binding on the path

LOGS = ("demo:partitions=3", "other", "open", "named", "fenced")
PLACES = (("demo", 0), ("demo", 1), ("demo", 2), "other")


@contextlib.contextmanager
def running(**options):
  with tap.small_cluster({"dataplane": {"cores": "2", "lcores": "1"}}, logs=LOGS, **options) as nodes:
    nodes.start()
    yield nodes


def count(client, value):
  return sum(client.values(log).count(value) for log in ("demo", "other"))


def prepared_commits(nodes):
  """A dead client's transaction commits within a second if all its parts are durable."""
  waits_s = []
  while len(waits_s) < 10 and min(waits_s, default=1) >= 1:  # a busy machine delays any single attempt
    waits_s.append(abandon(nodes, f"prepared {len(waits_s)}", *PLACES))
  tap.diag(f"readers waited {min(waits_s):.3f} s")
  check(min(waits_s) < 1, f"readers waited {waits_s} s")


def held_back_aborts(nodes):
  """A transaction whose client sent no part aborts, and the nodes commit the second attempt exactly once."""
  with connect(nodes) as reader, connect(nodes) as dead:
    transactor = Transactor(dead)
    transactor.commit("first", *PLACES)
    transactor.prepare = lambda: delattr(transactor, "prepare")  # Only the first attempt sends nothing.
    transactor.leave_prepared(reader, "second attempt", *PLACES)
    wait_for_data(lambda: not reader.undecided(), 60, "nothing undecided")
    equal(count(reader, "second attempt"), len(PLACES), "the records")


def idle_is_silent(nodes):
  """Afterwards the resolver's thread sleeps again."""

  def wakeups():
    with open(f"/proc/{nodes.processes[1].pid}/status", encoding="ascii") as status:  # of the main thread
      return int(status.read().split("\nvoluntary_ctxt_switches:")[1].split()[0])

  def pauses():
    before = wakeups()
    time.sleep(0.1)  # This is the length of two of the resolver's rounds.
    return wakeups() == before

  wait_for(pauses, 60, "the resolver's last round")  # A core counts its overdue parts only every 50 ms.
  start, before = time.monotonic(), wakeups()
  wait_for(lambda: wakeups() >= before + 3, 60, "three looks at the key file")
  check(wakeups() - before < 2 + 5 * (time.monotonic() - start), "the main thread wakes more often than it looks at the key file")


def open_times_out(nodes):
  """An open transaction aborts at its timeout, and not before."""
  with connect(nodes) as reader, connect(nodes) as slow:
    transactor = Transactor(slow, timeout_ms=1500)
    start = time.monotonic()
    name = transactor.stream("late", "open", "other")
    Transactor(reader).commit("behind", "open")
    equal(reader.values("open"), ["behind"], "the records")
    check(time.monotonic() - start >= 1.5, "the reader did not wait for the timeout")
    equal(reader.values("open", isolation="uncommitted"), ["late", "behind"], "the uncommitted records")
    equal(count(reader, "late"), 0, "aborted records")
    refusal("ABORTED", transactor.do, "commit")
    equal((reader.ask("outcome", name), reader.undecided()), ("aborted", []), "the outcome, and what is undecided")


def name_fences(nodes):
  """A name aborts the older instance's open transaction at once, and fences its later ones."""
  with connect(nodes) as old, connect(nodes) as new:
    older, newer = (Transactor(client, name="job", name_log="named", timeout_ms=900000) for client in (old, new))
    older.stream("older", "named", "other")
    newer.commit("newer", "named", "other")
    equal((new.values("named"), count(new, "older")), (["newer"], 0), "the records")
    refusal("ABORTED", older.do, "commit")
    refusal({"FENCED", "ABORTED"}, older.commit, "again", "named")  # A resolver's probe may have expired the session.
    refusal("FENCED", older.commit, "again", "named")


def fence_aborts(nodes):
  """A new holder of a fence does not wait for an open transaction that can no longer commit."""
  with connect(nodes) as client:
    transactor = Transactor(client, timeout_ms=900000)
    transactor.stream("stale", "fenced")
    nodes.quorate("append", "fenced", "--fence", input=b"owner\n")
    equal(client.values("fenced"), ["owner"], "the records")
    refusal("FENCED", transactor.do, "commit")


def missing_part_aborts(nodes):
  """A dead client's transaction aborts if a leader died before it got its part, even while a node is silent."""
  with connect(nodes) as reader, connect(nodes) as dead:
    transactor = Transactor(dead)
    transactor.commit("first", *PLACES)
    leaders = [nodes.leader("demo", partition=partition) for partition in range(3)]
    check(len(set(leaders)) > 1, f"one node leads all partitions: {leaders}")
    name = transactor.begin("half", *PLACES)
    nodes.signal(leaders[0], signal.SIGSTOP)
    transactor.prepare()
    served = [partition for partition, leader in enumerate(leaders) if leader != leaders[0]]
    wait_for_data(lambda: any("half" in reader.values("demo", isolation="uncommitted", partitions=partition) for partition in served), 60, "a part")
    wait_for_data(lambda: not reader.undecided(), 60, "nothing undecided")
    nodes.kill(leaders[0])
    nodes.start(leaders[0])
    equal((count(reader, "half"), reader.ask("outcome", name)), (0, "aborted"), "the records, and the outcome")


def secured():
  """The resolver works in a secured cluster, after the key has changed, and when the key file is gone."""
  with running(security="required") as nodes:
    abandon(nodes, "first key", *PLACES)
    old, new = nodes.keys()[0], new_key()
    for step, keys in enumerate(([old, new], [new, old], [new])):
      nodes.write_keys(*keys)
      wait_for(lambda step=step: all(nodes.output(node).count("was read") > step for node in nodes.nodes), 60, "the nodes read the key file")
    abandon(nodes, "second key", *PLACES)
    os.rename(nodes.key_file, moved := nodes.key_file + ".moved")
    nodes.key_file = moved
    abandon(nodes, "no file", *PLACES)


def one_process():
  """One resolver serves all nodes of a process, also over IPv6."""
  with running(one_process=True, addresses={2: "[::1]"}) as nodes:
    abandon(nodes, "together", *PLACES)


def lost_votes():
  """A commit whose votes were lost succeeds, and says that it does not know the offsets."""
  timeout_s = 4
  os.environ["QUORATE_LIBRARY"] = library()._name
  with Forwarder() as forwarder, tap.small_cluster(nodes=1, logs=("demo", "other")) as nodes:
    address = forwarder.udp(nodes.host(1))
    nodes.start(flags=[f"--set=node.1.advertise={address}"])
    nodes.wait_healthy()
    with quorate.Client(address, nodes.name, timeout=timeout_s) as client, client.transactor() as transactor:
      for drops, offset in (False, 0), (True, None):
        with transactor.transaction() as transaction:
          transaction.send("demo", "x")
          transaction.send("other", "x")
          forwarder.drops_answers = drops
          if drops:  # The votes time out, and the question to the home then gets through.
            threading.Timer(timeout_s + 1, setattr, (forwarder, "drops_answers", False)).start()
        equal([part.offset for part in transaction.parts], [offset] * 2, "the offsets")
      equal([len(list(client.consumer(log))) for log in ("demo", "other")], [2, 2], "the records")


tap.run([prepared_commits, held_back_aborts, idle_is_silent, open_times_out, name_fences, fence_aborts, missing_part_aborts, secured, one_process,
         lost_votes], running)
