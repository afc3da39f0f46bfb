#!/usr/bin/python3
"""A black-box test of a whole secured cluster: random faults and an operator's changes, beside writers and consumers that are opened once.
The members of a consumer group are killed and paused meanwhile. A second cluster adds Kafka's gateways, transactions and compaction.

Every record is checked, and at the end the nodes' files. The cluster runs on loopback addresses in a network namespace of its own, where
nftables drops datagrams. A seed decides the order of the faults, but not their timing, so a failed run keeps its directory.
"""

import argparse
import contextlib
import os
import random
import shutil

import tap
import lab
from archiving import Archive
from chaos_clients import ABSENT, IN_DOUBT, Reader, Writer, judge
from chaos_faults import Faults, Run
from chaos_members import LOG, Group, judge_group
from chaos_operator import PATIENCE_S, Operator, address_of
from chaos_protocols import MachineGateways, Protocols
from cluster import Daemons, wait_for_data
from tap import check, diag, equal

LOGS = {"wide": ("--partitions", 3, "--engine", "paxos"), "kept": ("--retention-bytes", "4M", "--replicas", 4, "--commit-quorum", 2), "idle": ()}
SETTINGS = {"control": {"nodes": "1,2,3"}, "security": {"ticket_life": "10s"}, "storage": {"snapshot": "2M"},
            "dataplane": {"link": "host", "election_timeout_ms": "400", "heartbeat_ms": "80"}}


class Chaos(Run):
  def __init__(self, nodes, daemons, seed, seconds):
    super().__init__(Faults(nodes, daemons, random.Random(seed)), Operator(nodes, daemons, random.Random(seed + 1), LOGS), seconds)
    self.group, self.writers, self.readers = Group(self.operator), [], []

  def check_clients(self):
    for program in (*self.writers, *self.readers, self.group):
      program.check()

  def close(self):
    for writer in self.writers:
      writer.abandon()
    self.group.close()

  def begin(self):
    self.tasks = [self.operator.furnish()]
    self.run_until(lambda: not self.tasks)
    if OPTIONS.archive:
      Archive(self.nodes).enable("--window", "1m", interval="2s")
      self.nodes.quorate("log", "alter", "wide", "--local-bytes", "1M")
    connect = self.operator.connect
    self.writers = [Writer("steady", connect(), "wide"), Writer("keyholder", connect(by_key=True), "kept", pause_s=0.01),
                    Writer("rare", connect(), "idle", pause_s=2), Writer("impatient", connect(timeout_s=2), "wide", may_fail=True)]
    self.readers = [Reader("wide reader", connect(by_key=True), "wide", follow=True), Reader("idle reader", connect(), "idle", follow=True),
                    Reader("kept reader", connect(), "kept", follow=True, deleted="skip")]
    for program in (*self.writers, *self.readers):
      program.start()
    self.group.start()
    self.tasks = [self.operate(lane) for lane in self.operator.lanes() + self.group.lanes()]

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
    if OPTIONS.archive:
      self.check_archive(Archive(self.nodes))

  def check_archive(self, archive):
    archive.wait_restorable(timeout_s=PATIENCE_S)
    diag(f"{(offloaded := archive.status()['offloaded_records'])} records were read from the archive")
    check(offloaded, "nothing was offloaded")
    for command in ("archive", "verify"), ("restore", "--dry-run", "--archive"):
      self.nodes.quorate_log(*command, archive.url, "--archive-key", archive.key_file)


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


@contextlib.contextmanager
def four_machines(security):
  if not os.environ.get(lab.INSIDE) or not shutil.which("nft"):
    raise tap.Skip("needs root, a network namespace and nftables")
  lab.ip("link", "set", "lo", "up")
  settings = {section: pairs for section, pairs in SETTINGS.items() if security or section != "security"}
  with tap.small_cluster(settings, nodes=4, logs=(), security=security, keep=True, addresses={node: address_of(node) for node in range(1, 5)}) as nodes, \
       Daemons(nodes) as daemons:
    diag(f"seed {OPTIONS.seed}; a failure leaves the files in {nodes.directory}")
    os.environ["QUORATE_DATAPLANE_RUN_DIR"] = os.path.join(nodes.directory, "run")  # also for the nodes that join
    yield nodes, daemons
    nodes.keep = False


def nothing_is_lost():
  """writers and consumers go on through faults and changes, and every record is stored once, in order, where it was acknowledged

  The consumer group skips no record, and none of its members commits after another has replaced it.
  """
  with four_machines("required") as (nodes, daemons):
    nodes.start()
    daemons.start()
    Chaos(nodes, daemons, OPTIONS.seed, OPTIONS.seconds).run()


def nothing_is_torn():
  """clients of both protocols see whole transactions, exact copies and every key of a compacted log; the judge notices each forgery of their history"""
  with four_machines(None) as (nodes, daemons):
    gateways = MachineGateways(nodes)
    nodes.start()
    daemons.start()
    with gateways:
      Protocols(nodes, daemons, gateways, OPTIONS.seed, OPTIONS.seconds).run()


if __name__ == "__main__":
  parser = argparse.ArgumentParser(description=__doc__)
  parser.add_argument("--seconds", type=float, default=20, help="of faults, at least; each kind occurs once or more (default: %(default)s)")
  parser.add_argument("--seed", type=int, default=1, help="default: %(default)s")
  RUNS = {"secured": nothing_is_lost, "protocols": nothing_is_torn}
  parser.add_argument("--only", choices=RUNS, help="default: both runs")
  parser.add_argument("--archive", action="store_true", help="the secured cluster has an archive, and offloads one log")
  OPTIONS = parser.parse_args()
  os.environ.setdefault("QUORATE_TEST_IDLE", "")  # the profile's default must meet faults too
  lab.enter_network()
  tap.run([the_judge_notices, the_judge_of_groups_notices, *(run for name, run in RUNS.items() if OPTIONS.only in (None, name))])
