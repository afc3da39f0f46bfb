#!/usr/bin/env python3
"""A bank and a pipeline run side by side, while clients and nodes are killed, paused and cut off.

Each account of the bank is a partition, whose records say "ID CHANGE BALANCE". The pipeline is a consumer group that copies each input to two logs.
Workers are processes. They note what they were told in one file, and often kill themselves in the middle of a transaction.
QUORATE_FAULT_ROUNDS repeats the faults.
"""

import collections
import contextlib
import ctypes
import itertools
import os
import random
import signal

import tap
from children import Worker
from cluster import wait_for, wait_for_data
from tap import check, diag, equal
from transacting import Refused, Transactor, call, connect, fetch

LOGS = ("demo:partitions=3", "savings:partitions=2,engine=paxos", "input:partitions=3,engine=paxos", "output:partitions=2", "copy")
ACCOUNTS = (("demo", 0), ("demo", 1), ("demo", 2), ("savings", 0), ("savings", 1))
OPENING = 1000
ROUNDS = int(os.environ.get("QUORATE_FAULT_ROUNDS", "1"))
EXPECTED = {"CONFLICT", "ABORTED", "FENCED", "IN_DOUBT"}  # a rival teller; a timeout; a lost lease; a commit during an outage
PR_SET_PDEATHSIG = 1


def note(nodes, *words):
  with open(os.path.join(nodes.directory, "notes"), "a", encoding="utf-8") as out:
    out.write(" ".join(map(str, words)) + "\n")


def notes(nodes, kind):
  with open(os.path.join(nodes.directory, "notes"), encoding="utf-8") as text:
    return [line[len(kind) + 1:-1] for line in text if line.startswith(f"{kind} ") and line.endswith("\n")]


def end(nodes, transactor, kind, name):
  """Commit, as a rule. Some transactions stream their records first, some abort, and some lose their process."""
  chance = random.random()
  if chance < 0.2:
    transactor.do("flush")
  if 0.1 < chance < 0.15:
    transactor.abort()
    note(nodes, "aborted", name)
    return
  if 0.19 < chance < 0.22:
    note(nodes, "abandoned", transactor.id(), name)
    if chance > 0.195:
      try:
        call("transaction_commit", transactor.handle, 0)
      except Refused as refused:
        check(refused.name in {"AGAIN", *EXPECTED}, str(refused))
      call("poll", transactor.client.handle, 0)  # sends PREPARE
    os.kill(os.getpid(), signal.SIGKILL)
  try:
    transactor.do("commit")
  except Refused as refused:
    if refused.name != "IN_DOUBT":
      note(nodes, "aborted", name)
    raise
  note(nodes, kind, name)


def teller(nodes, client, transactor):
  known = {account: (OPENING, 0) for account in ACCOUNTS}  # the balance, and the offset after it

  def refresh(account):
    values, offset = client.read(account[0], partitions=account[1], **{"from": known[account][1]})
    known[account] = (int(values[-1].split()[2]) if values else known[account][0], offset)
    return known[account]

  def transfer(name):
    amount = random.randrange(1, 100)
    states = [(account, change, *refresh(account)) for account, change in zip(random.sample(ACCOUNTS, 2), (-amount, amount))]
    transactor.do("begin")
    for account, change, balance, offset in states:
      transactor.send(account, f"{name} {change} {balance + change}", offset)
    end(nodes, transactor, "moved", name)

  def audit(_):
    states = {account: refresh(account) for account in ACCOUNTS}
    transactor.do("begin")
    for (log, partition), (_, offset) in states.items():
      transactor.do("expect", log, partition, ctypes.c_uint64(offset))
    transactor.do("commit")
    note(nodes, "total", sum(balance for balance, _ in states.values()))

  return lambda name: (audit if random.random() < 0.2 else transfer)(name)


def copier(nodes, client, transactor):
  consumer = client.consumer("input", group="copiers", commit="explicit", follow=True, lease_ms=1000)

  def copy(name):
    values = fetch(consumer, 2, -1)
    transactor.do("begin")
    for value in values:
      transactor.send(("output", random.randrange(2)), value)
      transactor.send("copy", value)
    call("transaction_consume", transactor.handle, consumer)
    end(nodes, transactor, "copied", name)

  return copy


def work(nodes, role):
  ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
  random.seed()
  client = connect(nodes)
  transactor = Transactor(client, timeout_ms=500)
  step = role(nodes, client, transactor)
  for number in range(1000000):
    try:
      step(f"{os.getpid()}.{number}")
    except Refused as refused:
      check(refused.name in EXPECTED, str(refused))
      call("transaction_abort", transactor.handle)


class Workers(contextlib.AbstractContextManager):
  ROLES = (teller, teller, copier, copier)

  def __init__(self, nodes, client):
    self.nodes, self.feeder, self.inputs = nodes, Transactor(client), []
    self.processes = [None] * len(self.ROLES)
    note(nodes, "start")

  def __exit__(self, *_):
    for process in filter(None, self.processes):
      process.stop()

  def tend(self):
    tap.check_children()
    for number, process in enumerate(self.processes):
      if process is None or not process.is_alive():
        self.processes[number] = Worker(work, self.nodes, self.ROLES[number])

  def feed(self):
    """More inputs, behind aborted ones."""
    places = [("input", partition) for partition in range(3)]
    values = [f"input-{len(self.inputs) + number}" for number in range(12)]
    try:
      self.feeder.stream("aborted input", *places)
      self.feeder.abort()
      self.feeder.do("begin")
      for place, value in zip(itertools.cycle(places), values):
        self.feeder.send(place, value)
      self.feeder.do("commit")
      self.inputs += values
    except Refused as refused:
      equal(refused.name, "ABORTED", "the error of the feeder")
      call("transaction_abort", self.feeder.handle)

  def progress(self):
    """Wait until the bank and the pipeline have both committed more."""
    goals = {kind: len(notes(self.nodes, kind)) + 4 for kind in ("moved", "copied")}

    def has_advanced():
      self.tend()
      if len(notes(self.nodes, "copied")) < goals["copied"] and len(self.inputs) < 4 * goals["copied"]:
        self.feed()
      return all(len(notes(self.nodes, kind)) >= goal for kind, goal in goals.items())

    wait_for(has_advanced, 120, "more transactions")
    self.feed()  # so that the next fault hits a busy pipeline


def cause_faults(nodes, workers):
  def some_leader():
    return nodes.leader(random.choice(("demo", "savings", "input", "output")), partition=random.randrange(2))

  def pause(process):
    with contextlib.suppress(ProcessLookupError):
      os.kill(process.pid, signal.SIGSTOP)
    workers.progress()
    with contextlib.suppress(ProcessLookupError):
      os.kill(process.pid, signal.SIGCONT)

  def kill_clients():
    workers.__exit__()

  def kill_leader():
    nodes.kill(node := some_leader())
    kill_clients()
    workers.progress()
    nodes.start(node)

  def cut_leader():
    node = some_leader()
    for state in ("down", "up"):
      for peer in set(nodes.nodes) - {node}:
        nodes.link(state, node, peer)
      workers.progress()

  def kill_all():
    nodes.kill_all()
    nodes.start()

  faults = [kill_clients, kill_leader, kill_leader, cut_leader, kill_all, lambda: pause(nodes.processes[some_leader()]),
            lambda: pause(workers.processes[0]), lambda: pause(workers.processes[-1])]
  for _ in range(ROUNDS):
    for fault in random.sample(faults, len(faults)):
      workers.progress()
      fault()
  wait_for(lambda: workers.tend() or notes(nodes, "total"), 120, "an audit")


@contextlib.contextmanager
def after_faults():
  with tap.small_cluster(tap.HASTY, logs=LOGS) as nodes:
    nodes.start()
    with connect(nodes) as nodes.client:
      with Workers(nodes, nodes.client) as workers:
        cause_faults(nodes, workers)
        nodes.inputs = workers.inputs
        wait_for_data(lambda: workers.tend() or set(nodes.client.values("copy")) >= set(nodes.inputs), 120, "the pipeline has all inputs")
      diag(", ".join(f"{len(notes(nodes, kind))} {kind}" for kind in ("moved", "total", "copied", "aborted", "abandoned")))
      yield nodes


def nothing_undecided(nodes):
  """Nothing stays undecided, although all clients are dead."""
  wait_for_data(lambda: not nodes.client.undecided(), 60, "nothing undecided")


def bank(nodes):
  """The bank's total never changes, and each transfer is whole or absent, as its client was told."""
  changes = collections.defaultdict(list)
  for log, partition in ACCOUNTS:
    balance = OPENING
    for name, change, after in map(str.split, nodes.client.values(log, partitions=partition)):
      balance += int(change)
      equal(int(after), balance, f"the balance of {log}/{partition} after {name}")
      changes[name].append(int(change))
  equal({name: pair for name, pair in changes.items() if len(pair) != 2 or sum(pair) != 0}, {}, "torn transfers")
  equal(set(notes(nodes, "moved")) - set(changes), set(), "lost transfers")
  equal(set(notes(nodes, "aborted")) & set(changes), set(), "aborted transfers that took effect")
  equal(set(notes(nodes, "total")), {str(OPENING * len(ACCOUNTS))}, "the totals that audits saw")
  for transaction, name in map(str.split, notes(nodes, "abandoned")):
    if name in changes:
      equal(nodes.client.ask("outcome", transaction), "committed", f"the outcome of {name}")


def pipeline(nodes):
  """The pipeline yields each committed input exactly once."""
  for log in ("input", "output", "copy"):
    got, wanted = collections.Counter(nodes.client.values(log)), collections.Counter(nodes.inputs)
    equal((got - wanted, wanted - got), ({}, {}), f"surplus and missing records of {log}")


def replicas_agree(nodes):
  """The replicas are identical."""
  equal(set(nodes.stop()), {0}, "exit statuses")
  identical, said = nodes.replicas_identical()
  check(identical, said)


tap.run([nothing_undecided, bank, pipeline, replicas_agree], after_faults)
