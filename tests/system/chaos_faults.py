"""The faults of chaos.py, and the loop that injects them while the operator's tasks advance."""

import collections
import itertools
import signal
import subprocess
import time

import tap
from chaos_operator import PATIENCE_S, address_of
from cluster import wait_for
from tap import diag, equal

FAULT_S = (0.1, 0.5, 1.5, 3)
CLIENTS = "127.0.0.1"


def nft(*commands):
  subprocess.run(["nft", "-f", "-"], text=True, check=True, timeout=60, input="".join(f"{command}\n" for command in commands))


class Faults:
  """Each fault is a method, which gets the nodes in a random order. heal() ends them all."""

  KINDS = ("kill_one", "kill_two", "kill_all", "terminate", "kill_daemons", "pause", "isolate", "split", "cut_one_way", "cut_clients", "lose")

  def __init__(self, nodes, daemons, draw):
    self.nodes, self.daemons, self.draw = nodes, daemons, draw
    self.programs = [nodes, daemons]
    self._drop()  # a failed run may have left a cut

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
    self._drop(*self._from_to(*(order[:1], order[1:])[::self.draw.choice((1, -1))]))

  def cut_clients(self, order):
    self._drop(f"ip saddr {address_of(order[0])} ip daddr {CLIENTS}")

  def lose(self, _):
    self._drop("meta l4proto udp numgen random mod 100 < 10")

  def _separate(self, one, other):
    self._drop(*self._from_to(one, other), *self._from_to(other, one))

  @staticmethod
  def _from_to(senders, receivers):
    """A gateway sends from the clients' address, and its packets are marked with its node."""
    sources, targets = ("{" + ",".join(map(address_of, side)) + "}" for side in (senders, receivers))
    return f"ip saddr {sources} ip daddr {targets}", f"meta mark {set(senders)} ip daddr {targets}"

  @staticmethod
  def _drop(*matches):
    nft("add table chaos", "add chain chaos input { type filter hook input priority 0; }", "flush table chaos",
        *(f"add rule chaos input {match} drop" for match in matches))

  def heal(self):
    self._drop()
    for programs in self.programs:
      for process in programs.processes.values():
        process.send_signal(signal.SIGCONT)
      if ended := [node for node in self.nodes.nodes if node not in programs.processes]:
        programs.start(*ended)


class Run:
  """A subclass adds the clients, with the methods begin, check_clients, check_records and close."""

  def __init__(self, faults, operator, seconds):
    self.nodes, self.daemons, self.draw = faults.nodes, faults.daemons, faults.draw
    self.faults, self.operator, self.tasks = faults, operator, []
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
      self.check_clients()
      for programs in self.faults.programs:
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

  def inject(self):
    kinds = []
    while not self.is_over(*self.faults.KINDS):
      kinds = kinds or self.draw.sample(self.faults.KINDS, len(self.faults.KINDS))
      kind, order, fault_s = kinds.pop(), self.draw.sample(self.nodes.nodes, len(self.nodes.nodes)), self.draw.choice(FAULT_S)
      self.note(kind, f"{order} for {fault_s} s")
      getattr(self.faults, kind)(order)
      self.run_for(fault_s)
      self.faults.heal()
      self.run_for(self.draw.choice((0, 0.5, 1.5)))
    self.run_until(lambda: not self.tasks)

  def check_files(self):
    nodes = self.nodes
    status = wait_for(lambda: (status := nodes.status()).get("healthy") and status, PATIENCE_S, "a healthy cluster")
    equal({self.daemons.stop(node) for node in nodes.nodes} | set(nodes.stop()), {0}, "exit statuses after SIGTERM")
    for node in nodes.nodes:
      nodes.quorate_log("verify", nodes.data(node))
    for group in status["groups"]:
      members = (group["leader"], *(follower["node"] for follower in group["followers"]))
      nodes.quorate_log("diff", "--group", str(group["group"]), *map(nodes.data, members))

  def run(self):
    try:
      self.begin()
      self.inject()
      self.check_records()
      self.check_files()
    finally:
      self.close()
    diag(dict(self.counts))
