"""The second run of chaos.py: appends, transactions, exactly-once copies and a compacted log, through the library and through Kafka's gateways."""

import collections
import json
import os
import random
import signal
import subprocess
import sys
import time

import chaos_workers
from chaos_faults import CLIENTS, Faults, Run, nft
from chaos_forgeries import forgeries
from chaos_history import LOGS, PARTITIONS, TABLE, judge_history
from chaos_operator import PATIENCE_S, Operator, address_of
from gateways import Gateways
from tap import check, diag, equal

FIRST_GID = 61000


def slots(*roles):
  return [f"{protocol}-{role}" for protocol in ("native", "kafka") for role in roles]


class MachineGateways(Gateways):
  """Each listens at its node's address. It runs in a group of its own, by which nftables marks its packets with the node's number."""

  def __init__(self, nodes):
    super().__init__(nodes, loops=1)
    nft("add table gateways", "add chain gateways output { type filter hook output priority 0; }",
        *(f"add rule gateways output meta skgid {FIRST_GID + node} meta mark set {node}" for node in nodes.nodes))

  def host(self, node):
    return address_of(node)

  def command(self, *arguments):
    return ["setpriv", f"--regid={FIRST_GID + int(arguments[-1])}", "--keep-groups", "--pdeathsig", "KILL", *super().command(*arguments)]

  def wait_agreed(self):
    """The next fault need not wait for that."""


class GatewayFaults(Faults):
  KINDS = (*Faults.KINDS, "kill_gateways", "pause_gateway", "cut_gateway", "cut_machine", "cut_link")

  def __init__(self, nodes, daemons, gateways, draw):
    super().__init__(nodes, daemons, draw)
    self.gateways = gateways
    self.programs.append(gateways)

  def kill_gateways(self, order):
    for node in order[:self.draw.randint(1, len(order))]:
      self.gateways.kill(node)

  def pause_gateway(self, order):
    self.gateways.processes[order[0]].send_signal(signal.SIGSTOP)

  def cut_gateway(self, order):
    """It takes requests and reaches no node."""
    self._drop(f"meta mark {order[0]} ip daddr != {CLIENTS}")

  def cut_machine(self, order):
    """Its gateway cannot see that clients leave."""
    self._drop(f"ip saddr {address_of(order[0])}", f"ip daddr {address_of(order[0])}", f"meta mark {order[0]}")

  def cut_link(self, order):
    self._drop(*self._from_to(order[:1], order[1:2]))


class Protocols(Run):
  def __init__(self, nodes, daemons, gateways, seed, seconds):
    operator = Operator(nodes, daemons, random.Random(seed + 1), (*LOGS, "kafka.transactions"))
    super().__init__(GatewayFaults(nodes, daemons, gateways, random.Random(seed)), operator, seconds)
    self.gateways, self.path = gateways, os.path.join(nodes.directory, "history")
    self.workers, self.names, self.starts = {}, {}, 0  # by slot

  def start(self, *wanted):
    for slot in wanted:
      self.starts += 1
      self.names[slot] = f"{slot}{self.starts}"
      where = [self.gateways.bootstrap()] if slot.startswith("kafka") else [self.nodes.endpoints(), self.nodes.name]
      with open(self.path, "ab") as history:
        self.workers[slot] = self.nodes.popen_other(sys.executable, chaos_workers.__file__, slot, self.names[slot], *where, stdin=subprocess.DEVNULL,
                                                    stdout=history)

  def close(self):
    for process in self.workers.values():
      process.kill()
      process.wait(60)

  def check_clients(self):
    for slot, process in self.workers.items():
      check(process.poll() is None, f"{slot} ended by itself with {process.returncode}")

  def events(self, start_bytes=0):
    """A kill can cut a line short, and the next event then follows on the same line."""
    with open(self.path, encoding="ascii") as history:
      history.seek(start_bytes)
      return [json.loads(line.rpartition("\t")[2]) for line in history if "\t" in line and line.endswith("\n")]

  def await_progress(self):
    """Every role of both protocols must succeed from now on."""
    start_bytes, until = os.path.getsize(self.path), time.monotonic() + PATIENCE_S
    while idle := {slot.rpartition("-")[0] for slot in self.workers} - {
        event[1].rpartition("-")[0] for event in self.events(start_bytes) if event[0] in ("done", "read", "end")}:
      check(time.monotonic() < until, f"no progress of {idle}")
      self.run_for(0.5)

  # ---- tasks ----

  def victim(self):
    return self.operator.draw.choice(slots("transact-a", "copy-a"))

  def kill_worker(self):
    self.workers[slot := self.victim()].kill()
    self.workers[slot].wait(60)
    self.start(slot)
    for _ in range(8):  # readers wait for the timeout of its transaction
      yield from self.operator.rest()

  def pause_worker(self):
    self.workers[slot := self.victim()].send_signal(signal.SIGSTOP)
    for _ in range(4):
      yield from self.operator.rest()
    self.workers[slot].send_signal(signal.SIGCONT)

  # ---- the run ----

  def begin(self):
    for log in self.operator.logs:
      self.tasks.append(self.operator.insist(
        "log", "create", log, "--partitions", PARTITIONS if log in LOGS else 4, "--engine", "paxos" if log.startswith("paxos") else "raft",
        *(("--compaction", "on", "--compact-every", "2s") if log == TABLE else ()), done="exists"))
      self.run_until(lambda: not self.tasks)
    self.start(*slots("append-a", "transact-a", "transact-b", "copy-a", "copy-b", "follow-a", "scan-a"))
    self.await_progress()
    lanes = [self.kill_worker, self.pause_worker], [self.operator.move_replica, self.operator.transfer_leaders, self.operator.change_engine]
    self.tasks = [self.operate(lane) for lane in lanes]

  def await_verdict(self, readers):
    """Readers and copies may lag, so what is missing counts only after a while."""
    until = time.monotonic() + PATIENCE_S
    while wrong := judge_history(events := self.events(), readers):
      check(time.monotonic() < until and set(wrong) <= {"lost", "torn", "skipped", "not copied"},
            f"the history: { {kind: (len(cases), cases[:3]) for kind, cases in wrong.items()} }")
      self.run_for(1)
    return events

  def check_records(self):
    self.await_progress()
    for slot in (writers := slots("append-a", "transact-b")):
      self.workers[slot].terminate()
    for slot in slots("transact-a"):  # these may be too young to have their signal handlers
      self.workers[slot].terminate()
      check(self.workers.pop(slot).wait(2 * PATIENCE_S) in (0, -signal.SIGTERM), f"{slot} has failed")
    equal({self.workers.pop(slot).wait(2 * PATIENCE_S) for slot in writers}, {0}, "the writers' exit statuses")
    self.await_verdict([self.names[slot] for slot in slots("follow-a")])
    self.start(*slots("follow-final"))
    events = self.await_verdict(readers := [self.names[slot] for slot in slots("follow-a", "follow-final")])
    self.close()
    diag(dict(collections.Counter(" ".join(event[::2]) if event[0] == "restart" else event[0] for event in events)))
    table = collections.Counter(event[1] for event in events if event[0] == "read" and event[3] == TABLE)
    check(table[readers[1]] < table[readers[0]], "compaction has dropped nothing")
    equal([kind for kind, forged in forgeries(events, readers[-1]) if kind not in judge_history(forged, readers)], [], "forgeries that the judge misses")
