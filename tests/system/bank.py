"""A careless ledger for the tests of state machines. As a program, it runs an instance: bank.py LOG."""

import contextlib
import json
import os
import subprocess
import sys
import time

from machines import mortal, quorate, wait_for


class Ledger:
  """A command is an amount, or a word for a mistake. Version 2 charges a fee."""

  def __init__(self):
    self.funds = self.loads = 0

  def apply(self, command, context):
    word, _, rest = command.decode().partition(" ")
    if word == "crash":
      os._exit(9)
    if word == "large":
      return bytes(range(256)) * int(rest)
    if word == "timer":
      return context.set_timer(context.time_ns)
    if word == "fail":
      self.funds += 1000
      context.emit("orders", "nonsense")
    if self.funds + int(word) < 0:
      context.emit("orders", "nonsense")
      raise quorate.Refused("no funds")
    self.funds += int(word) - (context.version >= 2)
    if rest:
      context.emit(rest, word)
    return self.funds

  def on_query(self, request):
    return {b"funds": self.funds}[request]

  def on_timer(self, context):
    raise RuntimeError("a broken timer")

  def on_switch(self, context):
    self.funds *= 100
    if context.version == 3:
      raise RuntimeError("a broken migration")

  def save(self, stream):
    stream.write(b"%d" % self.funds)

  def load(self, stream):
    self.funds, self.loads = int(stream.read()), self.loads + 1


def connect(site, **options):
  return quorate.Client(site.nodes.endpoints(), site.nodes.name, key_file=site.nodes.key_file, **options)


def cli(site, *words, status=0, **options):
  """The output and the errors of `quorate machine`, which must exit with this status."""
  done = site.nodes.quorate("machine", *words, check=False, **options)
  if done.returncode != status:
    raise AssertionError(f"{words}: exit {done.returncode}: {done.stdout!r} {done.stderr!r}")
  return (done.stdout + done.stderr).decode()


def describe(site, log):
  return json.loads(site.nodes.quorate("machine", "describe", log, "-o", "json", check=False).stdout)


def await_instances(site, log, count):
  wait_for(lambda: [row["state"] for row in describe(site, log)["instances"]] == ["serving"] * count, 60, f"{count} instances")


@contextlib.contextmanager
def process(site, log):
  """An instance that can be killed."""
  with subprocess.Popen(mortal([sys.executable, __file__, log]), env={**os.environ, "QUORATE_CONFIG": site.nodes.config}) as child:
    try:
      yield child
    finally:
      child.kill()


if __name__ == "__main__":
  with quorate.Client() as main_client, main_client.machine(sys.argv[1], Ledger()):
    time.sleep(400)
