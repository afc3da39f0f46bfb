"""The secured cluster of chaos.py, and what its operator does to it with the command line.

A task is a generator, which yields while it waits for a command. So tasks and faults overlap, although one thread starts all processes.
"""

import itertools
import json
import os
import re
import shutil
import subprocess
import tempfile
import time

from chaos_clients import quorate
from tap import Failure, check, diag, equal

PATIENCE_S = 120  # far longer than any fault
NODES_MAX = 63
APP = ("app", "--append", "*", "--read", "*", "--consume", "work*")


def address_of(node):
  """Clients and daemons send from 127.0.0.1."""
  return f"127.0.1.{node}"


class Operator:
  def __init__(self, nodes, daemons, draw, logs):
    self.nodes, self.daemons, self.draw, self.logs = nodes, daemons, draw, logs
    self.credentials = os.path.join(nodes.directory, "app.credentials")
    self.quorums, self.engines = itertools.cycle((0, 2, 3, 2)), itertools.cycle(("paxos", "paxos", "raft"))
    self.key_copies = {}  # by node: the key files of the machines that have joined
    nodes.configs = dict.fromkeys(nodes.nodes, nodes.config)
    self.apis = {node: daemons.address(node) for node in nodes.nodes}

  def connect(self, timeout_s=PATIENCE_S, by_key=False):
    access = {"key_file": self.nodes.key_file} if by_key else {"credentials": self.credentials}
    return quorate.Client([self.nodes.host(node) for node in self.nodes.nodes], self.nodes.name, timeout=timeout_s, **access)

  def attempt(self, *words):
    """Run a command once. Returns its exit status, its output and its errors."""
    with tempfile.TemporaryFile("w+") as out, tempfile.TemporaryFile("w+") as errors:
      process = self.nodes.popen(*map(str, words), stdin=subprocess.DEVNULL, stdout=out, stderr=errors)
      yield from self.wait(lambda: process.poll() is not None, f"the end of quorate {words}", 5 * PATIENCE_S)
      out.seek(0)
      errors.seek(0)
      said = out.read(), errors.read()
    check(process.returncode in (0, 1, 3), f"quorate {words}: exit {process.returncode}, which no fault explains: {said[1]}")
    return process.returncode, *said

  @staticmethod
  def wait(condition, what, timeout_s=PATIENCE_S):
    until = time.monotonic() + timeout_s
    while not condition():
      check(time.monotonic() < until, f"{what}: not within {timeout_s} s")
      yield

  def rest(self):
    until = time.monotonic() + self.draw.uniform(0.2, 1.5)
    yield from self.wait(lambda: time.monotonic() > until, "the end of a pause")

  def insist(self, *words, done=None):
    """Repeat a command until it succeeds, or says by `done` that an earlier attempt had. Returns its output."""
    until = time.monotonic() + PATIENCE_S
    while time.monotonic() < until:
      status, out, errors = yield from self.attempt(*words)
      if status == 0 or (done and re.search(done, out + errors)):
        return out
      diag(f"  quorate {' '.join(map(str, words))}: exit {status}: {errors[:300].strip()}")
      if running := re.search(r"quorate operation wait (\d+)", errors):
        if (yield from self.attempt("operation", "wait", running[1]))[0] == 0:
          until = time.monotonic() + PATIENCE_S  # the drain of an hour's records can take longer than that
      yield from self.rest()
    raise Failure(f"quorate {words} has failed for {PATIENCE_S} s")

  def furnish(self):
    yield from self.insist("role", "create", *APP)
    yield from self.insist("client", "create", "app", "--role", "app", "--write", self.credentials)
    self.publish()
    for log, options in self.logs.items():
      yield from self.insist("log", "create", log, *options)

  def publish(self):
    """Tell the programs where the daemons are now. Nobody tells them where the nodes are."""
    with open(self.credentials, encoding="utf-8") as old:
      lines = [line.strip() for line in old if not line.startswith("api")]
    self.nodes.write_keys(*lines, "api = " + ",".join(f"http://{self.apis[node]}" for node in self.nodes.nodes), path=self.credentials)

  # ---- tasks ----

  def replace_node(self):
    """A new machine joins, and the oldest one is drained and removed."""
    nodes = self.nodes
    old, new = nodes.nodes[0], nodes.nodes[-1] + 1
    if new > NODES_MAX:
      return
    nodes.addresses[new], self.key_copies[new] = address_of(new), os.path.join(nodes.data(new), "cluster.key")
    os.mkdir(nodes.data(new), 0o700)
    nodes.write_keys(*nodes.keys(), path=self.key_copies[new])
    yield from self.insist("node", "join", nodes.host(old), "--host", nodes.host(new), "--data", nodes.data(new))
    nodes.configs[new] = os.path.join(nodes.data(new), "quorate.ini")
    nodes.nodes.append(new)
    nodes.start(new)
    self.daemons.start(new)
    self.apis[new] = self.daemons.address(new)
    self.publish()
    # The newest file names today's nodes. In this folder, it also names the operator's own key file.
    nodes.config = shutil.copy(nodes.configs[new], os.path.join(nodes.directory, f"operator-{new}.ini"))
    yield from self.insist("node", "drain", old, "--yes")
    yield from self.insist("node", "remove", old, done="was removed|no node")
    nodes.nodes.remove(old)
    for programs in (nodes, self.daemons):
      if old in programs.processes:
        programs.kill(old)
    self.key_copies.pop(old, None)
    shutil.rmtree(nodes.data(old))
    self.publish()

  def rotate_cluster_key(self):
    """Each step changes the key file, which the operator then copies to the machines that have joined."""
    old, until = self.nodes.keys()[0], time.monotonic() + PATIENCE_S
    while old in self.nodes.keys():
      check(time.monotonic() < until, "the rotation of the cluster's key does not end")
      yield from self.attempt("cluster", "key", "--rotate", "--timeout", "2")
      for path in self.key_copies.values():
        self.nodes.write_keys(*self.nodes.keys(), path=path)

  def rotate_signing_key(self):
    yield from self.insist("key", "rotate", "--drop")

  def void_tickets(self):
    """The programs' role loses a right that they never use."""
    yield from self.insist("role", "alter", *APP, "--admin", "unused")
    yield from self.insist("role", "alter", *APP)

  def change_retention(self):
    yield from self.insist("log", "alter", "kept", "--retention-bytes", self.draw.choice(("4M", "8M")), "--yes")

  def change_engine(self):
    yield from self.insist("log", "alter", self.draw.choice(sorted(self.logs)), "--engine", self.draw.choice(("raft", "paxos")))

  def change_rules(self):
    """The quorum changes on the log with four replicas, where it makes a difference."""
    yield from self.change_engine()
    yield from self.insist("log", "alter", "kept", "--commit-quorum", next(self.quorums), "--engine", next(self.engines))

  def transfer_leaders(self):
    yield from self.attempt("member", "transfer", self.draw.choice(sorted(self.logs)), "--timeout", "5")

  def move_replica(self):
    groups = json.loads((yield from self.insist("group", "list", "-o", "json")))
    if not (groups := [group for group in groups if group["log"] in self.logs]):
      return  # While no node answers, the list has only the configured logs.
    group = self.draw.choice(groups)
    others = [node for node in self.nodes.nodes if node not in group["voters"]]
    if others and group["voters"]:
      yield from self.insist("member", "replace", f"{group['log']}/{group['partition']}", self.draw.choice(group["voters"]), self.draw.choice(others),
                             "--kept-up", "0.2", "--yes", done="nothing is left to do")

  def reuse_name(self):
    """A log that takes the name of a deleted one starts empty."""
    yield from self.insist("log", "create", "brief", done="exists")
    equal((yield from self.insist("read", "brief")), "", "the records of a new log")
    yield from self.insist("append", "brief", __file__)
    yield from self.insist("log", "delete", "brief", "--yes", done="no log")

  def lanes(self):
    """Tasks of one lane would refuse each other, so they run in turn."""
    return [[self.move_replica, self.replace_node], [self.rotate_cluster_key], [self.change_rules],
            [self.reuse_name, self.rotate_signing_key, self.void_tickets, self.change_retention, self.transfer_leaders]]
