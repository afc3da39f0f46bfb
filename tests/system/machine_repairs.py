#!/usr/bin/env python3
"""What an operator sees of a state machine whose program has mistakes, and how `quorate machine` repairs it."""

import contextlib
import time

import tap
import callers
from cluster import wait_for
from bank import Ledger, await_instances, cli, connect, describe, process
from machines import Hashed, Tally, await_warning, error_of, has_digests, quorate, snapshot
from tap import check, equal


def failure_in(site, log):
  return wait_for(lambda: describe(site, log)["failure"], 60, "a failure")


def failed_commands(site):
  """a command that throws everywhere fails alone, also without a snapshot, and one that throws in one instance ends that one"""
  class Strict(Ledger):
    def apply(self, command, context):
      return 1 / (command != b"13") and super().apply(command, context)

  cli(site, "create", "thrown")
  with connect(site) as client, client.machine("thrown", Ledger()) as machine, client.machine("thrown", Strict()) as strict:
    outcomes = [machine.submit(command) for command in ("1", "fail", "2", "five", "3")]
    equal([outcome.result(60) for outcome in outcomes[::2]], [1, 3, 6], "the results")
    check(all(isinstance(outcome.exception(60), quorate.Aborted) for outcome in outcomes[1::2]), "the failures")
    equal((strict.read(lambda state: state.funds, 60), machine.submit("13").result(60)), (6, 19), "the funds")
    with contextlib.suppress(ZeroDivisionError):
      check("another has succeeded" in str(error_of(lambda: strict.wait(60))), "the other instance's end")
    with client.machine("thrown", Ledger()) as late:
      equal(late.submit("1").result(60), 20, "a new instance's result")


def crashes(site):
  """an operator skips a command that crashes every instance, and cannot skip one that has applied"""
  cli(site, "create", "crashed")
  with connect(site, timeout=2) as client, client.caller("crashed") as bank:
    with process(site, "crashed") as instance:
      await_instances(site, "crashed", 1)
      equal(bank.submit("7").result(60), b"7", "the first result")
      offset = client.offsets("crashed")[1].stop
      cli(site, "save", "crashed")
      check(bank.submit("crash").exception(60).in_doubt and instance.wait(60) == 9, "the crash")
    check("takes no command back" in cli(site, "skip", "crashed", str(offset - 1), "--yes", status=1), "an applied command")
    check("no record" in cli(site, "skip", "crashed", "999", "--yes", status=1), "a future one")
    check("next instance" in cli(site, "skip", "crashed", str(offset + 1), "--yes"), "the skip")
    with process(site, "crashed"):
      await_instances(site, "crashed", 1)
      equal(bank.submit("1").result(60), b"8", "the next result")


def strangers(site):
  """a program without the machine's digests does not make a failed command count"""
  class HashedLedger(Ledger):
    def digest(self):
      return self.funds

  cli(site, "create", "strange")
  with connect(site) as client, client.machine("strange", HashedLedger()) as machine:
    machine.submit("1").result(60)
    wait_for(lambda: has_digests(client, "strange"), 60, "the digests")
    with client.machine("strange", Tally(), program="Ledger") as stranger:
      stranger.read(lambda _: None, 60)
      check(isinstance(machine.submit("five").exception(60), quorate.Aborted), "the failure")
      equal(machine.submit("1").result(60), 2, "the next result")


def other_programs(site):
  """without digests too, another program on the log neither replaces the state nor makes a failed command count"""
  cli(site, "create", "owned")
  cli(site, "create", "inherited")
  with connect(site) as client:
    fees, taxes = (type(name, (Ledger,), {}) for name in ("Fees", "Taxes"))
    for state in (fees(), Ledger(), type("Later", (fees,), {})()):
      with client.machine("inherited", state) as machine:
        machine.submit("5").result(60)
    check("'Ledger.Fees', and this is 'Ledger.Taxes'" in str(error_of(lambda: client.machine("inherited", taxes()).wait(60))), "a sibling")
    for _ in range(3):  # The name comes from a control record, and later from a snapshot.
      with client.machine("owned", Ledger()) as machine:
        machine.submit("5").result(60)
      error = error_of(lambda: client.machine("owned", Tally(), snapshot_bytes=1).wait(60))
      check("belongs to the program 'Ledger', and this is 'Tally'" in str(error), error)
      with client.machine("owned", Ledger(), program="LEDGER") as machine:
        machine.submit("1").result(60)
        cli(site, "save", "owned")
    with client.machine("owned", Tally(), candidate=False) as front:
      front.submit("1").result(60)
      front.request_snapshot()
      await_warning("belongs to the program")
      equal(describe(site, "owned")["program"], "Ledger", "the program")
    with client.machine("owned", Ledger()) as machine, client.machine("owned", Tally(), candidate=False) as front:
      equal(machine.submit("1").result(60), 20, "the funds")
      front.read(lambda _: None, 60)
      check(isinstance(machine.submit("five").exception(60), quorate.Aborted), "the failure")


def wrong_skips(site):
  """after a silent death, an operator cannot skip a command whose output is published"""
  cli(site, "create", "killed")
  with connect(site) as client, client.caller("killed") as bank, process(site, "killed") as instance:
    await_instances(site, "killed", 1)
    offset = client.offsets("killed")[1].stop
    bank.submit("20 demo").result(60)
    next(client.consumer("demo", follow=True))
    instance.kill()
    check("takes no command back" in cli(site, "skip", "killed", str(offset), "--yes", status=1), "the skip")


def bad_saves(site):
  """failed commands, each of which brings a reload and a bad snapshot, keep the good one"""
  cli(site, "create", "garbled")
  with connect(site) as client:
    with client.machine("garbled", state := Ledger()) as machine:
      for _ in range(2):
        machine.submit("5").result(60)
        cli(site, "save", "garbled")
      state.save = lambda stream: stream.write(b"garbage")
      for _ in range(3):
        earlier = describe(site, "garbled")["latest_snapshot"]
        check(isinstance(machine.submit("five").exception(60), quorate.Aborted), "the failure")
        wait_for(lambda earlier=earlier: describe(site, "garbled")["latest_snapshot"] != earlier, 60, "a snapshot")
    with client.machine("garbled", Ledger()) as machine:
      equal(machine.submit("1").result(60), 11, "the funds")


def halts(site):
  """a timer that throws halts the machine, which the status and the metrics show, until an operator skips it"""
  cli(site, "create", "timed")
  with connect(site, timeout=2) as client, client.machine("timed", Ledger()) as machine, client.caller("timed") as bank:
    machine.submit("timer").result(60)
    failure = failure_in(site, "timed")
    check(failure["timer"] and "a broken timer" in cli(site, "describe", "timed", status=3), failure)
    wait_for(lambda: b"'timed' is halted" in site.nodes.quorate("status", check=False).stderr, 60, "the status")
    wait_for(lambda: sum(site.metric("quorate_replica_machine_down", node) for node in site.nodes.nodes), 60, "the metric")
    with client.caller("timed") as late:
      error = error_of(lambda: late.submit("1").result(60))
      check("halted" in str(error) and not error.in_doubt, error)
    check("was skipped" in cli(site, "skip", "timed", str(failure["offset"]), "--yes"), "the skip")
    await_instances(site, "timed", 1)
    equal(bank.submit("1").result(60), b"1", "the next result")


def versions(site):
  """old commands replay with the old code, a switch waits for all instances, and a failed one is cancelled"""
  cli(site, "create", "fees")
  with connect(site) as client, client.caller("fees") as bank:
    with client.machine("fees", Ledger(), versions=1) as old:
      equal(bank.submit("10").result(60), b"10", "the first result")
      new = client.machine("fees", Ledger(), versions=(1, 3))
      equal(new.submit("10").result(60), 20, "the new code's result")
      await_instances(site, "fees", 2)
      check("only the versions 1 to 1" in cli(site, "switch", "fees", "2", "--yes", status=1), "an early switch")
      equal(old.submit("10").result(60), 30, "the old code's result")
    check("has version 2" in cli(site, "switch", "fees", "2", "--yes"), "the switch")
    equal(bank.submit("10").result(60), b"3009", "the result with a fee")
    check("a broken migration" in cli(site, "switch", "fees", "3", "--yes", status=1), "a failed switch")
    check("cannot go back" in cli(site, "switch", "fees", "1", "--yes", status=1), "a switch back")
    check("needs version 2" in str(error_of(lambda: client.machine("fees", Ledger(), versions=1).wait(60))), "the old code")
    cli(site, "save", "fees")
    with client.machine("fees", Ledger(), versions=2) as latest:
      equal((latest.submit("10").result(60), describe(site, "fees")["version"]), (3018, 2), "the result and the version")


def majorities(site):
  """two instances outlive an elected one that diverges"""
  class Divergent(Hashed):
    def digest(self):
      return -self.count

  cli(site, "create", "voted")
  with connect(site) as client, client.machine("voted", Divergent()) as divergent:
    wait_for(lambda: divergent.is_elected, 60, "the election")
    with client.machine("voted", Hashed()) as first, client.machine("voted", Hashed()) as second:
      await_instances(site, "voted", 3)
      first.submit("x").result(60)
      check("most instances" in str(error := error_of(lambda: divergent.wait(60))), error)
      equal((first.submit("x").result(60), second.submit("x").result(60)), (2, 3), "the others' results")


def snapshots(site):
  """an operator takes, exports and rejects a snapshot, and a new instance does without a bad first one"""
  cli(site, "create", "saved")
  check("no snapshot" in cli(site, "export", "saved", status=1) and "no snapshot" in cli(site, "reject", "saved", "--yes", status=1), "none")
  with connect(site) as client:
    with client.machine("saved", state := Ledger()) as machine:
      machine.submit("5").result(60)
      state.save = lambda stream: stream.write(b"garbage")
      cli(site, "save", "saved")
    with client.machine("saved", state := Ledger()) as machine:
      equal(machine.submit("1").result(60), 6, "the funds after a bad snapshot")
      cli(site, "save", "saved")
      state.save = lambda stream: stream.write(b"999")
      cli(site, "save", "saved")
    equal(cli(site, "export", "saved"), "999", "the wrong snapshot")
    with client.machine("saved", Ledger()) as misled:
      misled.read(lambda _: None, 60)
      cli(site, "reject", "saved", "--yes")
      check("was rejected" in str(error_of(lambda: misled.wait(60))), "the instance that has loaded it")
    check("only this snapshot" in cli(site, "reject", "saved", "--yes", status=1), "the last snapshot")
    equal(cli(site, "export", "saved"), "6", "the snapshot")  # A new instance would save again.
    with client.machine("saved", Ledger()) as machine:
      equal(machine.submit("1").result(60), 7, "the funds")


def audits(site):
  """snapshots trim no command that is kept for an audit"""
  cli(site, "create", "audited")
  cli(site, "keep", "audited", "90d")
  with connect(site) as client, client.machine("audited", Tally()) as machine:
    for _ in range(3):
      snapshot(machine)
    wait_for(lambda: client.offsets("audited")[2].start, 60, "a trim")
    equal((client.offsets("audited")[1].start, describe(site, "audited")["keep_ms"]), (0, 90 * 86_400_000), "the start, and the time")
    cli(site, "keep", "audited", "1s", "--yes")
    time.sleep(1.1)
    snapshot(machine)
    wait_for(lambda: client.offsets("audited")[1].start, 60, "the trim of old commands")


def undone_outputs(site):
  """a command fails after a timer has filled the outbox, and an operator skips the rest of split outputs"""
  class Sweeping(Ledger):
    def apply(self, command, context):
      if command == b"split":
        self.on_timer(context)
        return context.emit("missing", "x")
      return super().apply(command, context)

    def on_timer(self, context):
      for _ in range(100):
        context.emit("swept", bytes(100_000))

  site.change("post", "/v1/logs", {"log": "swept"})
  cli(site, "create", "sweeping")
  with connect(site) as client:
    site.nodes.quorate("append", "sweeping", "-p", "1", input=b"timer\nfive\n")
    with client.machine("sweeping", Sweeping()) as machine:
      equal(machine.submit("1").result(60), 1, "the next result")
      wait_for(lambda: not machine.status().unpublished_bytes, 60, "the timer's outputs")
      machine.submit("split").result(60)
      wait_for(lambda: machine.status().unpublished_bytes < 4 << 20, 60, "the first transactions")
      site.nodes.quorate("consumer-group", "reset", "sweeping/1", "quorate.outputs", "--to-offset", str(machine.status().applied), "--yes")
      machine.submit("1 swept").result(60)
      wait_for(lambda: not machine.status().unpublished_bytes, 60, "a later output")
    sizes = [len(record.value) for record in client.consumer("swept")]
    check(140 < len(sizes) <= 201 and sizes[-1] == 1, f"{len(sizes)} outputs")


def outputs(site):
  """one command's outputs exceed a transaction in size and width, and reach a machine that has not started"""
  class Spray(Tally):
    def apply(self, command, context):
      for number in range(3000):
        context.emit("broad", b"%-5000d" % number, partition=number % 260)
      context.emit("downstream", "42")

  site.change("post", "/v1/logs", {"log": "broad", "partitions": 260, "replicas": 1})
  for log in ("spray", "downstream"):
    cli(site, "create", log)
  with connect(site) as client:
    with client.machine("spray", Spray()) as machine:
      machine.submit("x").result(60)
      wait_for(lambda: not machine.status().unpublished_bytes, 200, "the outputs")
    records = sorted(client.consumer("broad"), key=lambda record: (record.offset, record.partition))
    equal([int(record.value) for record in records], list(range(3000)), "the outputs")
    with client.machine("downstream", Ledger()) as machine:
      equal(machine.read(lambda state: state.funds, 60), 42, "the other machine's funds")


if __name__ == "__main__":
  tap.run([failed_commands, crashes, strangers, other_programs, wrong_skips, bad_saves, halts, versions, majorities, snapshots, audits,
           undone_outputs, outputs], callers.site)
