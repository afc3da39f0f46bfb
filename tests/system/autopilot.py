#!/usr/bin/env python3
"""Five machines with small, unequal disks look after themselves while clients append and read.

The tests follow each other on one cluster. After the autopilot is on, they only cause faults and watch.
"""

import collections
import contextlib
import json
import os
import random
import subprocess
import threading

import tap  # first: it makes scripts/ importable
import cluster
import smalldisk
import traffic
from cluster import Problem, wait_for
from controld import Daemons
from tap import Skip, check, equal

MIB = 1 << 20
PATIENCE_S = 240
DISKS_MIB = {1: 384, 2: 320, 3: 448, 4: 288, 5: 512, 6: 400}
BULK_PARTITIONS = 10
STREAMS = 4
DEAD_AFTER_S = 15


class Site:
  """The cluster, a writer for each partition of `orders`, and a reader of them all. Transactions write to `journal` and to the compacted `balances`."""

  def __init__(self, stack):
    settings = {"control": {"nodes": "1,2,3"}, "log demo": {"replicas": "1,2,3"},
                "storage": {"snapshot": "2M", "segments_ahead": "1", "window": "2M"}}
    self.nodes = nodes = stack.enter_context(tap.small_cluster(settings, nodes=5, addresses={node: f"127.0.0.{node}" for node in DISKS_MIB}))
    self.disks = {}
    for node, size_mib in DISKS_MIB.items():
      try:
        self.disks[node] = smalldisk.SmallDisk(os.path.join(nodes.directory, f"image{node}"), nodes.data(node), size_mib * MIB)
      except Problem as problem:
        raise Skip(problem) from None
      stack.callback(self.disks[node].umount)
    stack.callback(nodes.close_processes)
    nodes.start()
    self.daemons = stack.enter_context(Daemons(nodes))
    self.daemons.start()
    self.daemons.wait_ready()
    nodes.quorate("log", "create", "bulk", "--partitions", str(BULK_PARTITIONS))
    nodes.quorate("log", "create", "orders", "--partitions", str(STREAMS))
    noise = random.Random(1)
    self.bulk = b"".join(noise.randbytes(25000).hex().encode() + b"\n" for _ in range(120))
    for partition in range(BULK_PARTITIONS):
      nodes.quorate("append", f"bulk/{partition}", input=self.bulk)
    self.streams = [stack.enter_context(traffic.Stream(nodes, f"s{partition}", "orders", partition, rate=10, timeout_s=PATIENCE_S))
                    for partition in range(STREAMS)]
    self.read_path = os.path.join(nodes.directory, "read.out")
    with open(self.read_path, "wb") as out:
      self.reader = nodes.popen("read", "orders", "--from", "start", "--follow", "--timeout", str(PATIENCE_S), stdout=out)
    stack.callback(self.reader.wait)
    stack.callback(self.reader.kill)
    self.dead = None
    nodes.quorate("log", "create", "journal")
    nodes.quorate("log", "create", "balances", "--compaction", "on", "--compact-every", "5s")
    self.committed = []
    self.stopping = threading.Event()
    self.teller = threading.Thread(target=self.transact)
    self.teller.start()
    stack.callback(self.teller.join)
    stack.callback(self.stopping.set)

  def transact(self):
    while not self.stopping.wait(0.5):
      value = str(len(self.committed))
      lines = "".join(json.dumps({"log": log, "key": "sum", "data": value}) + "\n" for log in ("journal", "balances"))
      self.nodes.quorate("transaction", "run", input=lines.encode())
      self.committed.append(value.encode())

  def autopilot(self):
    return self.daemons.api(4).ask("get", "/v1/autopilot").json

  def rests(self):
    return (self.autopilot()["text"] or "").startswith("nothing to do")

  def actions(self):
    """The arguments of the autopilot's events, without those that say what it waits for."""
    lines = self.nodes.quorate("events", "--from", "0", "-o", "json").stdout.splitlines()
    return [event["args"] for event in map(json.loads, lines) if event["type"] == "autopilot.act" and event["args"]["action"] != "wait"]

  def await_action(self, action, reason):
    wait_for(lambda: any(one["action"] == action and reason in one["text"] for one in self.actions()), PATIENCE_S, f"the action {action}: {reason}")

  def plan(self):
    return self.daemons.api(4).ask("post", "/v1/rebalance?dry_run=1", {}).json

  def replicas(self):
    return {row["node"]: row["replicas"] for row in self.plan()["nodes"]}

  def free_percent(self, node):
    room = os.statvfs(self.nodes.data(node))
    return 100 * room.f_bavail / room.f_blocks


@contextlib.contextmanager
def make_site():
  if reason := smalldisk.unavailable():
    raise Skip(reason)
  with contextlib.ExitStack() as stack:
    yield Site(stack)


def it_is_switched_on(site):
  """The autopilot is off at first; it can be paused, and says so at every daemon"""
  equal((site.autopilot()["on"], site.autopilot()["dead_after_ms"]), (False, 900000), "the defaults")
  equal(site.daemons.api(1).ask("patch", "/v1/autopilot", {"dead_after_ms": 1}).problem, "bad-argument", "a time that is too short")
  site.nodes.quorate("member", "transfer", "orders/0", str(site.nodes.leader("orders")))
  site.daemons.api(2).ask("patch", "/v1/autopilot", {"on": True, "pause_ms": 3600000})
  wait_for(lambda: b"paused for maintenance" in site.nodes.quorate("cluster", "autopilot").stdout, PATIENCE_S, "the pause")
  equal(site.actions(), [], "actions during the pause")
  check(b"orders/0 on node" in site.nodes.quorate("cluster", "autopilot", "on", "--dead-after", f"{DEAD_AFTER_S}s").stdout, "the placed leader is forgotten")
  site.await_action("share", "1,2,3,4,5")
  wait_for(site.rests, PATIENCE_S, "the autopilot rests")


def a_node_dies(site):
  """The controller's machine dies for good, and the others re-create its replicas"""
  before = site.replicas()
  site.dead = site.nodes.leader("_control")
  site.daemons.kill(site.dead)
  site.nodes.kill(site.dead)
  wait_for(lambda: f"Autopilot: node {site.dead} ".encode() in site.nodes.quorate("status", check=False).stdout, PATIENCE_S, "the status shows the autopilot")
  site.await_action("repair", f"node {site.dead} has been missing for {DEAD_AFTER_S}s")
  wait_for(site.rests, PATIENCE_S, "the autopilot rests")
  after = site.replicas()
  equal((after[site.dead], sum(after.values())), (0, sum(before.values())), "the replicas of the dead node, and of all")
  equal(site.autopilot()["drained"], [site.dead], "the drained nodes")
  events = site.nodes.quorate("events").stdout
  check(b"operation.step" not in events and b"autopilot.set" in events, "steps crowd the table of events")
  for options in (["--steps"], ["-o", "json"], ["-o", "csv"]):
    check(b"operation.step" in site.nodes.quorate("events", *options).stdout, f"no steps with {options}")


def a_disk_nears_its_end(site):
  """Other files take most of a disk, and replicas leave it"""
  check(site.disks[4].fill(DISKS_MIB[4] * MIB // 8), "the disk is full already")
  site.await_action("relieve", "the disk of node 4")
  wait_for(lambda: site.free_percent(4) > 20 and site.rests(), PATIENCE_S, "the disk has room again")
  refused = site.nodes.quorate("member", "add", "bulk", "4", check=False)
  check(refused.returncode == 1 and b"node 4 would be over 90% full" in refused.stderr, f"a member without room: {refused.stderr}")


def a_node_joins(site):
  """A sixth machine joins, and gets its share"""
  nodes = site.nodes
  nodes.quorate("node", "join", nodes.host(5), "--host", nodes.host(6), "--data", nodes.data(6), "--set", f"dataplane.run_dir={nodes.directory}/run")
  nodes.configs[6] = f"{nodes.data(6)}/quorate.ini"
  nodes.start(6)
  site.daemons.start(6)
  site.await_action("share", "node 6 ")
  wait_for(site.rests, PATIENCE_S, "the autopilot rests")


def it_ends_well(site):
  """The cluster ends healthy and balanced, and no client has seen an error"""
  def are_leaders_even():
    return site.daemons.api(4).ask("post", "/v1/elections?dry_run=1", {}).json["groups"] == []

  site.nodes.wait_healthy()
  equal(site.nodes.status()["warnings"], [], "the warnings")
  replicas = site.replicas()
  roomy = [count for node, count in replicas.items() if node not in (site.dead, 4)]
  check(max(roomy) - min(roomy) <= 1 and 0 < replicas[4] <= max(roomy), f"the replicas are uneven: {replicas}")
  check(all(site.free_percent(node) > 20 for node in DISKS_MIB), "a disk is tight")
  wait_for(are_leaders_even, PATIENCE_S, "the leaders are even")
  tap.diag(f"replicas: {replicas}; actions: {dict(collections.Counter(one['action'] for one in site.actions()))}")
  for stream in site.streams:
    stream.finish()
    traffic.verify(site.nodes, [stream], "orders", stream.partition)

  def lines():
    with open(site.read_path, "rb") as out:
      return out.read().split(b"\n")[:-1]

  cluster.wait_for_data(lambda: len(lines()) >= sum(stream.acked for stream in site.streams), PATIENCE_S, "the reader has all records")
  check(site.reader.poll() is None, "the reader has ended")
  for stream in site.streams:
    stream.check_lines(lines())
  for partition in range(BULK_PARTITIONS):
    check(site.nodes.quorate("read", f"bulk/{partition}").stdout == site.bulk, f"the records of bulk/{partition} differ")


def transactions_and_compaction_hold(site):
  """Each transaction is there once, and compaction has kept the newest record"""
  site.stopping.set()
  site.teller.join()
  check(len(site.committed) > 10, "hardly a transaction has committed")
  for log, values in (("journal", site.committed), ("balances", site.committed[-1:])):
    cluster.wait_for_data(lambda log=log, values=values: site.nodes.quorate("read", log).stdout.split() == values, PATIENCE_S, f"the records of {log}")


def the_dead_node_returns(site):
  """The dead machine returns after all, is taken back into service, and gets its share"""
  site.nodes.start(site.dead)
  site.daemons.start(site.dead)
  site.await_action("resume", f"node {site.dead} has been back")
  site.await_action("share", f"node {site.dead} has")
  wait_for(site.rests, PATIENCE_S, "the autopilot rests")
  replicas = site.replicas()
  check(replicas[site.dead] >= max(replicas.values()) - 1, f"the replicas are uneven: {replicas}")
  site.nodes.wait_healthy()


def a_disk_hangs(site):
  """A disk hangs while its node runs, and the others re-create its replicas"""
  node = next(node for node in (5, 6, 3) if node not in (site.dead, site.nodes.leader("_control")))
  subprocess.run(["fsfreeze", "--freeze", site.disks[node].path], check=True)
  try:
    site.await_action("repair", f"node {node} has been missing")
    wait_for(lambda: site.replicas()[node] == 0, PATIENCE_S, "the node is a voter of no partition")
  finally:
    subprocess.run(["fsfreeze", "--unfreeze", site.disks[node].path], check=True)


tap.keep_mounts_private()
tap.run([it_is_switched_on, a_node_dies, a_disk_nears_its_end, a_node_joins, it_ends_well, transactions_and_compaction_hold,
         the_dead_node_returns, a_disk_hangs], make_site)
