#!/usr/bin/env python3
"""Porcupine judges a replicated key-value store while its instances and the nodes are killed, paused and cut off.

The store, its callers and their judge are in linearizable/. The cluster runs in a network namespace of its own, where nftables drops datagrams.
Callers use Unix sockets, so they also reach an instance that is cut off. A seed decides the faults, but not their timing, so a failed run keeps its directory.
"""

import argparse
import collections
import contextlib
import functools
import itertools
import json
import os
import random
import re
import shutil
import socket
import statistics
import subprocess
import sys
import time

import tap
import golang
import lab
from chaos_faults import Faults
from chaos_operator import address_of
from cluster import Daemons, freeze, wait_for
from tap import check, diag, equal

os.environ["QUORATE_LIBRARY"] = f"{tap.BUILD}/dataplane/client/libquorate.so.0"
sys.path.insert(0, f"{tap.SOURCE}/dataplane/client/python")

import quorate  # noqa: E402

FOLDER = os.path.join(tap.SOURCE, "tests/system/linearizable")
LOGS = ("store:partitions=3", "outputs", "copies", "kv:partitions=3", "kv.changes")
ELECTION, COMMANDS, SNAPSHOTS = range(3)  # the store's partitions
SETTINGS = {"dataplane": {"link": "host", "election_timeout_ms": "300", "heartbeat_ms": "60"}}
PATIENCE_S = 60


@functools.cache
def program():
  golang.download(FOLDER)
  return golang.build(FOLDER, f"{tap.BUILD}/linearizable")


class Instances(Daemons):
  """As many instances of the store as there are nodes, with the same numbers. Their notes outlast a restart."""

  def log_path(self, number):
    return os.path.join(self.cluster.directory, f"instance-{number}.log")

  def socket(self, number):
    return os.path.join(self.cluster.directory, f"instance-{number}.socket")

  def start(self, *numbers):
    starts = {}
    for number in numbers or self.cluster.nodes:
      with open(self.log_path(number), "a", encoding="utf-8") as out:
        starts[number] = len(self.notes(number, "ready"))
        self.processes[number] = self.cluster.popen_other(program(), "serve", self.cluster.endpoints(), self.cluster.name, self.socket(number), *self.flags,
                                                          stdout=out, stderr=out)
    wait_for(lambda: self.check() or all(len(self.notes(number, "ready")) > before for number, before in starts.items()), PATIENCE_S, "ready instances")

  def check(self):
    for number, process in self.processes.items():
      check(process.poll() is None, f"instance {number} has ended with {process.returncode}: {self.output(number)[-1500:]}")

  def notes(self, number, word):
    """The numbers of each note with this word. The last one is the time."""
    return [tuple(map(int, line.split())) for line in re.findall(rf"^{word} ([\d ]+)\n", self.output(number), re.M)]

  def elected(self):
    """The epoch, time and instance of the latest win."""
    return max(((*note, number) for number in self.cluster.nodes for note in self.notes(number, "elected")), default=(0, 0, None))

  def ports(self, number):
    """Those of the instance's UDP sockets, as a set of nftables."""
    folder, links = f"/proc/{self.processes[number].pid}", set()
    for name in os.listdir(f"{folder}/fd"):
      with contextlib.suppress(FileNotFoundError):  # a caller's connection
        links.add(os.readlink(f"{folder}/fd/{name}"))
    ports = set()
    for table in filter(os.path.exists, (f"{folder}/net/udp", f"{folder}/net/udp6")):
      with open(table, encoding="ascii") as lines:
        ports |= {int(words[1].split(":")[1], 16) for words in map(str.split, lines) if f"socket:[{words[9]}]" in links}
    return ports

  def swap(self, number, value):
    with socket.socket(socket.AF_UNIX) as connection:
      connection.settimeout(PATIENCE_S)
      connection.connect(self.socket(number))
      connection.sendall(json.dumps({"Verb": "swap", "Key": "key", "Value": value}).encode())
      with connection.makefile() as answer:
        equal(json.loads(answer.readline())["Error"], "", "the error of a swap")


class StoreFaults(Faults):
  """The instances stand in for the daemons. Several faults may last at once, and each cut counts what it drops."""

  OF_INSTANCES = ("kill_instance", "pause_instance", "cut_instance", "deafen_instance", "terminate_instance", "kill_instances")
  OF_NODES = ("kill_one", "pause_node", "isolate", "cut_one_way", "cut_clients", "lose", "kill_nodes")
  OUTAGES = ("cut_one_way", "cut_clients", "kill_nodes")  # no node may be able to serve meanwhile
  matches = ()

  def kill_instance(self, order):
    self.daemons.kill(order[0])

  def pause_instance(self, order):
    freeze(self.daemons.processes[order[0]])

  def cut_instance(self, order):
    self._drop(*(f"udp {side} {self._ports(order[0])}" for side in ("sport", "dport")))

  def deafen_instance(self, order):
    """Its commands and outputs reach the nodes, but it hears no answers."""
    self._drop(f"udp dport {self._ports(order[0])}")

  def terminate_instance(self, order):
    equal(self.daemons.stop(order[0]), 0, "the exit status after SIGTERM")

  def kill_instances(self, _):
    self.daemons.close()

  def pause_node(self, order):
    freeze(self.nodes.processes[order[0]])

  def kill_nodes(self, _):
    self.nodes.kill_all()

  def _ports(self, number):
    return wait_for(lambda: self.daemons.ports(number), PATIENCE_S, "the ports of an instance")

  def _drop(self, *matches):
    """Without matches, end all cuts."""
    self.matches = (*self.matches, *matches) if matches else ()
    super()._drop(*(f"{match} counter" for match in self.matches))

  def heal_nodes(self):
    kept = [match for match in self.matches if match.startswith("udp")]
    self.matches = ()
    self._drop(*kept)
    if not self.nodes.processes:
      self.nodes.start()

  def is_idle(self, of_instance):
    """True if there is a cut of an instance, or else of nodes, and it has dropped nothing."""
    rules = subprocess.run(["nft", "list", "table", "chaos"], capture_output=True, text=True, check=True, timeout=60).stdout
    return {count for match, count in re.findall(r"(\w+) .* packets (\d+)", rules) if (match == "udp") == of_instance} == {"0"}


class Trial:
  def __init__(self, nodes, instances, callers, client):
    self.nodes, self.instances, self.callers, self.client = nodes, instances, callers, client
    self.draw = random.Random(OPTIONS.seed)
    self.faults = StoreFaults(nodes, instances, self.draw)
    self.began, self.counts = time.monotonic(), collections.Counter()

  def wait(self, condition, what):
    def step():
      self.instances.check()
      check(self.callers.poll() is None, "the callers have ended")
      return condition()

    return wait_for(step, PATIENCE_S, what)

  def commands(self):
    return self.client.offsets("store")[COMMANDS]

  def wait_for_trim(self):
    """Wait until all present commands are deleted. An instance that has missed this time must load a snapshot."""
    end = self.commands().stop
    self.wait(lambda: self.commands().start > end, "a trim")

  def order(self, first):
    """The nodes' or instances' numbers in a random order, or with `first` in front."""
    return sorted(self.draw.sample(self.nodes.nodes, len(self.nodes.nodes)), key=lambda number: number != first)

  def deal(self, kinds):
    """Yield each kind once in a random order, and so on."""
    while True:
      yield from self.draw.sample(kinds, len(kinds))

  def round(self, of_instance, of_node, is_aimed):
    """An aimed round hits the elected instance and the leader of the commands, and lasts until others have taken over and trimmed the log."""
    epoch, _, elected = self.instances.elected()
    partition, fault_s = self.draw.randrange(3), self.draw.choice((0.1, 0.3, 1))
    instances, nodes = self.order(elected if is_aimed else None), self.order(self.nodes.leader("store", partition=COMMANDS if is_aimed else partition))
    diag(f"{time.monotonic() - self.began:6.1f} {of_instance} {instances[0]}, {of_node} {nodes[0]}{', aimed' * is_aimed}")
    for kind, order in ((of_instance, instances), (of_node, nodes)):
      getattr(self.faults, kind)(order)
    time.sleep(fault_s)
    self.counts.update(kind for kind in (of_instance, of_node) if not self.faults.is_idle(kind == of_instance))
    if is_aimed and of_instance != "kill_instances":
      if of_node in StoreFaults.OUTAGES:
        self.faults.heal_nodes()
      self.wait(lambda: self.instances.elected()[0] > epoch, "a successor")
      self.wait_for_trim()
    self.faults.heal()
    self.wait_for_trim()

  def run(self):
    kinds, late_rounds = {*StoreFaults.OF_INSTANCES, *StoreFaults.OF_NODES}, 0
    self.wait(lambda: self.instances.elected()[0], "an elected instance")
    self.wait_for_trim()
    for of_instance, of_node in zip(self.deal(StoreFaults.OF_INSTANCES), self.deal(StoreFaults.OF_NODES)):
      self.round(of_instance, of_node, is_aimed=self.draw.random() < 0.5 or not self.counts[of_instance] or not self.counts[of_node])
      if time.monotonic() > self.began + OPTIONS.seconds:
        if set(self.counts) == kinds:
          return
        check((late_rounds := late_rounds + 1) < 50, f"these cuts drop nothing: {kinds - set(self.counts)}")


@contextlib.contextmanager
def trial():
  """Run the faults, and yield what the judge and the instances report."""
  if not os.environ.get(lab.INSIDE) or not shutil.which("nft"):
    raise tap.Skip("needs root, a network namespace and nftables")
  program()
  lab.ip("link", "set", "lo", "up")
  with tap.small_cluster(SETTINGS, logs=LOGS, keep=True, addresses={node: address_of(node) for node in (1, 2, 3)}) as nodes, \
       Instances(nodes, ("lease_ms", "400", "snapshot_bytes", "32768")) as instances, contextlib.ExitStack() as stack:
    diag(f"seed {OPTIONS.seed}; a failure leaves the files in {nodes.directory}")
    nodes.start()
    instances.start()
    callers = stack.enter_context(nodes.popen_other(program(), "call", nodes.endpoints(), nodes.name, str(OPTIONS.seed), f"{nodes.directory}/history.html",
                                                    *map(instances.socket, nodes.nodes), stdin=subprocess.PIPE, stdout=subprocess.PIPE))
    stack.callback(callers.kill)
    client = stack.enter_context(quorate.Client(nodes.endpoints(), nodes.name))
    Trial(nodes, instances, callers, client).run()
    said = callers.communicate(timeout=600 + 3 * OPTIONS.seconds)[0]
    instances.check()
    equal(callers.returncode, 0, "the callers' exit status")
    found = json.loads(said)
    found["counts"] |= {word: sum(len(instances.notes(number, word)) for number in nodes.nodes)
                        for word in ("elected", "deposed", "saved", "loaded", "reloaded", "interrupted")}
    found["counts"] |= {"trimmed commands": (kept := client.offsets("store"))[COMMANDS].start, "trimmed snapshot records": kept[SNAPSHOTS].start,
                        "new terms": nodes.leadership("store", COMMANDS)[1] - 1}
    diag(", ".join(f"{word}: {count}" for word, count in found["counts"].items()))
    nodes.keep = (found["history"], found["outputs"], found["copies_agree"]) != ("Ok", "<nil>", True)
  yield found


def is_linearizable(found):
  """Porcupine finds the store linearizable under kills, pauses and cuts of instances and nodes"""
  equal(found["history"], "Ok", "the verdict, which history.html explains")


def the_keyed_store_is_linearizable(found):
  """the example's keyed store is linearizable through callers under the same faults, and a watch sees each change of its key"""
  diag(str(keyed := found["keyed"]))
  equal((keyed["history"], keyed["with_a_forgery"], keyed["is_watched"]), ("Ok", "Illegal", True), "the verdicts")
  check(keyed["changes"] and keyed["conflicts"], "no change, or no conflict")


def a_stale_read_is_found(found):
  """Porcupine rejects the same history together with the reads that have skipped the sync"""
  equal(found["with_peeks"], "Illegal", "the verdict")


def outputs_appear_once(found):
  """the records of each command and tick appear exactly once and in order, in both logs; the judge notices forgeries"""
  equal((found["outputs"], found["copies_agree"]), ("<nil>", True), "the outputs' fault, and whether the logs agree")
  equal(found["forgeries_found"], [True] * 3, "the forgeries")


def the_trial_was_hard(found):
  """leaders and elected instances were replaced, commands were repeated, the log was trimmed, and new and running instances loaded snapshots"""
  wanted = ("swap", "get", "peek", "retry", "repetition", "tick", "deposed", "saved", "loaded", "reloaded", "trimmed commands", "trimmed snapshot records",
            "new terms")
  equal([word for word in wanted if not found["counts"].get(word)], [], "what has never happened")


def lead(nodes, node, log, partition=0):
  def is_done():
    nodes.quorate("member", "transfer", f"{log}/{partition}", str(node), "--yes", check=False)
    return nodes.leader(log, partition=partition) == node

  wait_for(is_done, PATIENCE_S, f"node {node} leads {log}/{partition}")


def time_failover(nodes, instances, outputs, value):
  """Node 1 leads the store's partitions, and node 2 the outputs. Return three times in ms, or None if the lease has changed hands without a fault."""
  for partition in (ELECTION, COMMANDS, SNAPSHOTS):
    lead(nodes, 1, "store", partition)
  for log in ("outputs", "copies"):
    lead(nodes, 2, log)
  for number in nodes.nodes:
    instances.swap(number, "warm-up")
  epoch, _, victim = wait_for(lambda: (won := instances.elected())[0] and won, PATIENCE_S, "an elected instance")
  time.sleep(random.uniform(0.3, 0.4))
  if instances.elected()[0] != epoch:
    return None
  start_ns = time.time_ns()
  instances.processes[victim].kill()
  nodes.processes[1].kill()
  instances.swap(victim % len(nodes.nodes) + 1, value)
  served_ns = time.time_ns()
  while not any(json.loads(record.value)["Value"] == value for record in outputs.poll(PATIENCE_S)):
    check(time.time_ns() < start_ns + PATIENCE_S * 1e9, "the output does not appear")
  output_ns = time.time_ns()
  elected_ns = wait_for(lambda: min((ns for number in nodes.nodes for won, ns in instances.notes(number, "elected") if won > epoch), default=0), PATIENCE_S,
                        "a successor")
  for programs, number in ((nodes, 1), (instances, victim)):
    programs.kill(number)
    programs.start(number)
  nodes.wait_healthy()
  return [(ns - start_ns) / 1e6 for ns in (served_ns, elected_ns, output_ns)]


def measure():
  with tap.running_cluster(logs=("demo", "timed:partitions=3", *LOGS)) as nodes:
    for log, partition in (("demo", 0), ("timed", COMMANDS)):
      lead(nodes, 1, log, partition)
    subprocess.run([program(), "time", nodes.endpoints(), nodes.name], check=True, timeout=600)
    with Instances(nodes, ("lease_ms", "100")) as instances, quorate.Client(nodes.endpoints(), nodes.name) as client:
      instances.start()
      outputs = client.consumer("outputs", follow=True)
      attempts = (time_failover(nodes, instances, outputs, str(number)) for number in range(4 * OPTIONS.kills))
      rounds = list(itertools.islice(filter(None, attempts), OPTIONS.kills))
    print(f"after {len(rounds)} times kill -9 of the elected instance and of the node that leads its log, with a lease of 100 ms:")
    for what, times_ms in zip(("a command is served", "a successor is elected", "the command's output is read"), zip(*rounds)):
      print(f"  {what}: median {statistics.median(times_ms):.0f} ms, from {min(times_ms):.0f} to {max(times_ms):.0f}")


if __name__ == "__main__":
  parser = argparse.ArgumentParser(description=__doc__)
  parser.add_argument("--seconds", type=float, default=20, help="of faults, at least; each kind occurs once or more (default: %(default)s)")
  parser.add_argument("--seed", type=int, default=1, help="default: %(default)s")
  parser.add_argument("--measure", action="store_true", help="print the latency of a command and the time of a failover instead")
  parser.add_argument("--kills", type=int, default=15, help="of --measure (default: %(default)s)")
  OPTIONS = parser.parse_args()
  if OPTIONS.measure:
    measure()
  else:
    with contextlib.suppress(tap.Skip):
      golang.download(FOLDER)  # while the network is still there
    lab.enter_network()
    os.environ["GOPROXY"] = "off"
    tap.run([is_linearizable, the_keyed_store_is_linearizable, a_stale_read_is_found, outputs_appear_once, the_trial_was_hard], trial)
