#!/usr/bin/env python3
"""A black-box test of a whole secured cluster: random faults and an operator's changes, beside writers and consumers that are opened once.
The members of a consumer group are killed and paused meanwhile.

Every record is checked, and at the end the nodes' files. The cluster runs on loopback addresses in a network namespace of its own, where
nftables drops datagrams. A seed decides the order of the faults, but not their timing, so a failed run keeps its directory.
"""

import argparse
import collections
import contextlib
import itertools
import os
import random
import shutil
import signal
import subprocess
import time

import tap
import lab
from chaos_clients import ABSENT, IN_DOUBT, Reader, Writer, judge
from chaos_members import LOG, Group, judge_group
from chaos_operator import PATIENCE_S, Operator, address_of
from cluster import Daemons, wait_for, wait_for_data
from tap import check, diag, equal

LOGS = {"wide": ("--partitions", 3, "--engine", "paxos"), "kept": ("--retention-bytes", "4M", "--replicas", 4, "--commit-quorum", 2), "idle": ()}
SETTINGS = {"control": {"nodes": "1,2,3"}, "security": {"ticket_life": "10s"}, "storage": {"snapshot": "2M"},
            "dataplane": {"link": "host", "election_timeout_ms": "400", "heartbeat_ms": "80"}}
FAULT_S = (0.1, 0.5, 1.5, 3)
CLIENTS = "127.0.0.1"


class Faults:
  """Each fault is a method, which gets the nodes in a random order. heal() ends them all."""

  KINDS = ("kill_one", "kill_two", "kill_all", "terminate", "kill_daemons", "pause", "isolate", "split", "cut_one_way", "cut_clients", "lose")

  def __init__(self, nodes, daemons, draw):
    self.nodes, self.daemons, self.draw = nodes, daemons, draw

  def kill_one(self, order):
    self.nodes.kill(order[0])

  def kill_two(self, order):
    for node in order[:2]:
      self.nodes.kill(node)
      self.daemons.kill(node)

  def kill_all(self, _):
    self.nodes.kill_all()
    self.daemons.close()

  def terminate(self, order):
    equal((self.daemons.stop(order[0]), self.nodes.stop(order[0])), (0, [0]), "exit statuses after SIGTERM")

  def kill_daemons(self, order):
    for node in order[:self.draw.randint(1, len(order))]:
      self.daemons.kill(node)

  def pause(self, order):
    for programs in self.draw.choice(([self.nodes], [self.daemons], [self.nodes, self.daemons])):
      programs.processes[order[0]].send_signal(signal.SIGSTOP)

  def isolate(self, order):
    self._separate(order[:1], order[1:])

  def split(self, order):
    self._separate(order[:2], order[2:])

  def cut_one_way(self, order):
    ends = ("saddr", "daddr")[::self.draw.choice((1, -1))]
    self._drop(f"ip {ends[0]} {address_of(order[0])} ip {ends[1]} != {CLIENTS} ip {ends[1]} != {address_of(order[0])}")

  def cut_clients(self, order):
    self._drop(f"ip saddr {address_of(order[0])} ip daddr {CLIENTS}")

  def lose(self, _):
    self._drop("meta l4proto udp numgen random mod 100 < 10")

  def _separate(self, *sides):
    one, other = ("{" + ",".join(map(address_of, side)) + "}" for side in sides)
    self._drop(f"ip saddr {one} ip daddr {other}", f"ip saddr {other} ip daddr {one}")

  @staticmethod
  def _drop(*matches):
    rules = "".join(f"add rule chaos input {match} drop\n" for match in matches)
    subprocess.run(["nft", "-f", "-"], text=True, check=True, timeout=60,
                   input=f"add table chaos\nadd chain chaos input {{ type filter hook input priority 0; }}\nflush table chaos\n{rules}")

  def heal(self):
    self._drop()
    for programs in (self.nodes, self.daemons):
      for process in programs.processes.values():
        process.send_signal(signal.SIGCONT)
      if ended := [node for node in self.nodes.nodes if node not in programs.processes]:
        programs.start(*ended)


class Chaos:
  def __init__(self, nodes, daemons, seed, seconds):
    self.nodes, self.daemons, self.draw = nodes, daemons, random.Random(seed)
    self.faults = Faults(nodes, daemons, self.draw)
    self.operator = Operator(nodes, daemons, random.Random(seed + 1), LOGS)
    self.group = Group(self.operator)
    self.writers, self.readers, self.tasks = [], [], []
    self.began, self.seconds, self.counts = time.monotonic(), seconds, collections.Counter()

  def is_over(self, *kinds):
    return time.monotonic() > self.began + self.seconds and all(self.counts[kind] for kind in kinds)

  def note(self, kind, detail=""):
    self.counts[kind] += 1
    diag(f"{time.monotonic() - self.began:6.1f} {kind} {detail}")

  def run_until(self, condition):
    """Advance the operator's tasks, and notice whatever has ended by itself."""
    while not condition():
      self.tasks = [task for task in self.tasks if next(task, "ended") is None]
      for program in (*self.writers, *self.readers, self.group):
        program.check()
      for programs in (self.nodes, self.daemons):
        for node, process in programs.processes.items():
          if process.poll() is not None:
            raise tap.Failure(f"{process.args} ended by itself with {process.returncode}:\n{programs.output(node)[-1000:]}")
      time.sleep(0.02)

  def run_for(self, seconds):
    until = time.monotonic() + seconds
    self.run_until(lambda: time.monotonic() > until)

  def operate(self, lane):
    """Repeat the tasks until the time is over. Each runs at least once."""
    for task in itertools.cycle(lane):
      if self.is_over(task.__name__):
        return
      self.note(task.__name__)
      yield from task()
      yield from self.operator.rest()

  def begin(self):
    self.tasks = [self.operator.furnish()]
    self.run_until(lambda: not self.tasks)
    connect = self.operator.connect
    self.writers = [Writer("steady", connect(), "wide"), Writer("keyholder", connect(by_key=True), "kept", pause_s=0.01),
                    Writer("rare", connect(), "idle", pause_s=2), Writer("impatient", connect(timeout_s=2), "wide", may_fail=True)]
    self.readers = [Reader("wide reader", connect(by_key=True), "wide", follow=True), Reader("idle reader", connect(), "idle", follow=True),
                    Reader("kept reader", connect(), "kept", follow=True, deleted="skip")]
    for program in (*self.writers, *self.readers):
      program.start()
    self.group.start()
    self.tasks = [self.operate(lane) for lane in self.operator.lanes() + self.group.lanes()]

  def inject(self):
    kinds = []
    while not self.is_over(*Faults.KINDS):
      kinds = kinds or self.draw.sample(Faults.KINDS, len(Faults.KINDS))
      kind, order, fault_s = kinds.pop(), self.draw.sample(self.nodes.nodes, len(self.nodes.nodes)), self.draw.choice(FAULT_S)
      self.note(kind, f"{order} for {fault_s} s")
      getattr(self.faults, kind)(order)
      self.run_for(fault_s)
      self.faults.heal()
      self.run_for(self.draw.choice((0, 0.5, 1.5)))
    self.run_until(lambda: not self.tasks)

  def check_records(self):
    for writer in self.writers:
      writer.finish(2 * PATIENCE_S)
    with self.operator.connect() as client:
      for reader in self.readers:
        final = Reader("final reader", client, reader.log, deleted="skip")
        final.work()
        wait_for_data(lambda: reader.check() or reader.next == final.next, PATIENCE_S, f"the {reader.name} reaches the end")
        reader.finish(PATIENCE_S)
        results = {writer.name: writer.results for writer in self.writers if writer.log == reader.log}
        first = {partition: at.start for partition, at in final.consumer.positions().items()}
        equal({kind: (len(records), records[:5]) for kind, records in judge(results, reader.records, final.records, first).items()}, {}, reader.log)
        check(reader.log == "kept" or not any(first.values()), f"{reader.log} has no retention, and starts at {first}")
      self.tasks = [self.group.finish({partition: offsets.stop for partition, offsets in client.offsets(LOG).items()})]
    self.run_until(lambda: not self.tasks)
    for writer in self.writers:
      absent, in_doubt = writer.results.count(ABSENT), writer.results.count(IN_DOUBT)
      diag(f"{writer.name}: {len(writer.results) - absent - in_doubt} records acknowledged, {absent} absent, {in_doubt} in doubt")
      check(len(writer.results) > absent + in_doubt, f"{writer.name} got nothing acknowledged")

  def check_files(self):
    nodes = self.nodes
    status = wait_for(lambda: (status := nodes.status()).get("healthy") and status, PATIENCE_S, "a healthy cluster")
    equal({self.daemons.stop(node) for node in nodes.nodes} | set(nodes.stop()), {0}, "exit statuses after SIGTERM")
    for node in nodes.nodes:
      nodes.quorate_log("verify", nodes.data(node))
    for group in status["groups"]:
      members = (group["leader"], *(follower["node"] for follower in group["followers"]))
      nodes.quorate_log("diff", "--group", str(group["group"]), *map(nodes.data, members))


def the_judge_notices():
  """the judge names each way in which a log can be wrong"""
  sound = {(0, 0): ("w", 0), (0, 1): ("w", 1)}
  for results, seen, final, wanted in [
      ([(0, 0), (0, 1)], sound, sound, []), ([(0, 0), IN_DOUBT, IN_DOUBT, ABSENT], {}, sound, []),
      ([(0, 0), (0, 1), (0, 2)], sound, sound, ["lost"]), ([(0, 0), (0, 2)], {}, sound, ["moved"]),
      ([(0, 0), (0, 1)], {}, {**sound, (0, 2): ("w", 1)}, ["duplicated"]), ([(0, 0)], {}, sound, ["invented"]),
      ([(0, 0), ABSENT], {}, sound, ["stored although reported absent"]), ([(0, 0), IN_DOUBT], sound, {(0, 0): ("w", 0)}, ["retracted"]),
      ([(0, 1), (0, 0)], {}, {(0, 0): ("w", 1), (0, 1): ("w", 0)}, ["out of order"])]:
    equal(list(judge({"w": results}, seen, final, {0: 0})), wanted, f"the verdict on {results}")


def the_judge_of_groups_notices():
  """the judge names each way in which a consumer group can be wrong"""
  first = [("a", "gained", 0, 0), ("a", "processed", 0, 0, 2), ("a", "committed", 0, 2), ("a", "processed", 0, 2, 4)]
  second = [("b", "gained", 0, 2), ("b", "processed", 0, 2, 6), ("b", "committed", 0, 6)]
  for events, wanted in [
      ([*second, ("a", "refused", 0, 4)], []), ([*second, ("a", "committed", 0, 4)], ["stale commit"]), ([], ["unfinished"]),
      ([("b", "gained", 0, 1), ("b", "processed", 0, 1, 6)], ["stale commit"]), ([("b", "gained", 0, 5), ("b", "processed", 0, 5, 6)], ["skipped"]),
      ([("a", "processed", 0, 5, 6)], ["out of order"])]:
    equal(list(judge_group(first + events, {0: 6})), wanted, f"the verdict on {events}")


def nothing_is_lost():
  """writers and consumers go on through faults and changes, and every record is stored once, in order, where it was acknowledged

  The consumer group skips no record, and none of its members commits after another has replaced it.
  """
  if not os.environ.get(lab.INSIDE) or not shutil.which("nft"):
    raise tap.Skip("needs root, a network namespace and nftables")
  lab.ip("link", "set", "lo", "up")
  with tap.small_cluster(SETTINGS, nodes=4, logs=(), security="required", keep=True, addresses={node: address_of(node) for node in range(1, 5)}) as nodes, \
       Daemons(nodes) as daemons, contextlib.ExitStack() as cleanup:
    diag(f"seed {OPTIONS.seed}; a failure leaves the files in {nodes.directory}")
    os.environ["QUORATE_DATAPLANE_RUN_DIR"] = os.path.join(nodes.directory, "run")  # also for the nodes that join
    nodes.start()
    daemons.start()
    chaos = Chaos(nodes, daemons, OPTIONS.seed, OPTIONS.seconds)
    cleanup.callback(chaos.group.close)
    chaos.begin()
    for writer in chaos.writers:
      cleanup.callback(writer.abandon)
    chaos.inject()
    chaos.check_records()
    chaos.check_files()
    diag(dict(chaos.counts))
    nodes.keep = False


if __name__ == "__main__":
  parser = argparse.ArgumentParser(description=__doc__)
  parser.add_argument("--seconds", type=float, default=20, help="of faults, at least; each kind occurs once or more (default: %(default)s)")
  parser.add_argument("--seed", type=int, default=1, help="default: %(default)s")
  OPTIONS = parser.parse_args()
  os.environ.setdefault("QUORATE_TEST_IDLE", "")  # the profile's default must meet faults too
  lab.enter_network()
  tap.run([the_judge_notices, the_judge_of_groups_notices, nothing_is_lost])
