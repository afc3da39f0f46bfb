#!/usr/bin/env python3
"""Callers of state machines, in Python, the CLI and HTTP: their results, their rights, and the deaths of instances and leaders."""

import asyncio
import contextlib
import functools
import threading
import time

import tap
import callers
from cluster import wait_for
from bank import Ledger, await_instances, cli, connect, describe, process
from machines import Tally, error_of, quorate
from tap import check, equal

import quorate.aio


def results(site):
  """a caller gets results, refusals and failures, each for its own command, and a repetition gets the first result"""
  cli(site, "create", "bank")
  with connect(site) as client, client.machine("bank", Ledger()), client.machine("bank", Ledger()), client.caller("bank") as bank:
    outcomes = [bank.submit(command) for command in ("100", "-500", "fail", "5", "large 256", "large 257")]
    equal([outcomes[at].result(60) for at in (0, 3, 4)], [b"100", b"105", bytes(range(256)) * 256], "the results")
    errors = [outcomes[at].exception(60) for at in (1, 2, 5)]
    equal([(type(error), error.in_doubt) for error in errors], [(quorate.Refused, False), (quorate.Aborted, False), (quorate.TooLarge, False)], "the errors")
    check(str(errors[0]) == "no funds" and "ValueError" in str(errors[1]) and "has applied" in str(errors[2]), errors)
    for _ in range(2):
      equal(bank.submit("1", sender="payment-17").result(60), b"106", "a command with an id")
      check(isinstance(bank.submit("-500", sender="payment-18").exception(60), quorate.Refused), "a refused one")
    check(isinstance(bank.submit("2", sender="payment-17").exception(60), quorate.Conflict), "another command with that id")
    check("KeyError" in str(error_of(lambda: bank.query("debts", 60))), "a query that throws")
    check(isinstance(error_of(lambda: bank.query(bytes(1025))), quorate.TooLarge), "a large query")
    equal(([bank.submit("1") for _ in range(20_000)][-1].result(60), bank.query("funds", 60)), (b"20106", b"20106"), "the funds")
    equal(list(client.consumer("orders")), [], "the outputs of refused and failed commands")


def event_loops(site):
  """a caller works in an event loop"""
  async def call():
    async with quorate.aio.connect(site.nodes.endpoints(), site.nodes.name, key_file=site.nodes.key_file) as client, client.caller("looped") as bank:
      return await (await bank.submit("7")), await bank.query("funds")

  cli(site, "create", "looped")
  with connect(site) as client, client.machine("looped", Ledger()):
    equal(asyncio.run(call()), (b"7", b"7"), "the results")


def wrong_logs(site):
  """a caller appends nothing to a log that is no machine's, or that has no instance, and says why"""
  site.change("post", "/v1/logs", {"log": "plain", "partitions": 3})
  site.nodes.quorate("append", "plain", "-p", "1", input=b"a record\n")
  cli(site, "create", "idle")
  with connect(site, timeout=2) as client:
    for log, words in (("demo", "machine create"), ("plain", "no state machine's"), ("none", "none"), ("idle", "no instance")):
      with client.caller(log) as caller:
        error = error_of(lambda caller=caller: caller.submit("1").result(60))
        check(words in str(error) and not error.in_doubt, f"{log}: {error}")
    with client.caller("idle") as caller, client.machine("idle", Tally()):
      equal((caller.submit("x").result(60), client.offsets("plain")[1].stop), (b"1", 1), "the count, and the other log's end")
      check("answers no queries" in str(error_of(lambda: caller.query("x", 60))), "a query without on_query")


def the_cli(site):
  """the CLI prints results, and its exit code tells a refusal from a failure"""
  check("was created" in cli(site, "create", "shell") and "exists already" in cli(site, "create", "shell"), "the creation")
  with connect(site) as client, client.machine("shell", Ledger()):
    equal([cli(site, "submit", "shell", "70", "--id", "a") for _ in range(2)], ["70\n"] * 2, "the results")
    equal((cli(site, "submit", "shell", input=b"5"), cli(site, "query", "shell", "funds")), ("75\n", "75\n"), "the input and a query")
    check("refused: no funds" in cli(site, "submit", "shell", "--", "-500", status=4), "a refusal")
    check("another one" in cli(site, "submit", "shell", "71", "--id", "a", status=4), "a conflict")
    check("ValueError" in cli(site, "submit", "shell", "five", status=5), "a failure")


def over_http(site):
  """HTTP submits and queries with the rights of its caller, whose Idempotency-Key no other user shares"""
  def post(api, what, body, key=None, log="web"):
    answer = api.ask("post", f"/v1/machines/{log}/{what}", body, {"Content-Type": "application/octet-stream", **({"Idempotency-Key": key} if key else {})})
    return answer.body if answer.status == 200 else (answer.status, answer.problem)

  cli(site, "create", "web")
  site.role("payer", "logs:append:web")
  site.role("viewer", "logs:read:web")
  ada, bob, eve = (site.api(site.user(name, role), node) for name, role, node in (("ada", "payer", 1), ("bob", "payer", 2), ("eve", "viewer", 3)))
  with connect(site) as client, client.machine("web", Ledger()):
    equal([post(api, "commands", b"10", "k") for api in (ada, ada, bob)], [b"10", b"10", b"20"], "the results")
    equal([post(ada, "commands", *arguments) for arguments in ((b"11", "k"), (b"-500",), (b"five",))],
          [(409, "id-taken"), (422, "refused"), (422, "program-failed")], "the problems")
    equal((post(eve, "queries", b"funds"), post(eve, "commands", b"1")[0], post(ada, "queries", b"funds")[0]), (b"20", 403, 403), "the rights")
    skip = {"data": "\10" + "\0" * 29, "partition": 1, "headers": [{"name": "quorate.sm", "value": "\5" + "\0" * 8}]}
    for path, record in (("/v1/logs/web/records?envelope=1&partition=1", skip), ("/v1/transactions", {**skip, "log": "web"})):
      answer = ada.ask("post", path, [record])
      check(answer.status == 400 and b"control record" in answer.body, f"an operator's record at {path}: {answer}")
    equal(post(site.local(), "commands", b"1", log="none")[0], 404, "another log")


def rights(site):
  """commands need append, queries read, and only an instance that may trim answers callers or changes the rules"""
  def forge(client, op):
    with client.producer("guarded") as producer:
      producer.append(bytes([op]) + bytes(29), partition=1, headers={"quorate.sm": b"\5" + bytes(8)})

  cli(site, "create", "guarded")
  with contextlib.ExitStack() as stack:
    clients = {}
    for name, verbs in (("reads", "read"), ("appends", "append"), ("both", "append,read"), ("trims", "append,read,trim")):
      site.role(name, f"logs:{verbs}:guarded")
      clients[name] = stack.enter_context(quorate.Client(site.nodes.endpoints(), site.nodes.name, api=f"http://{site.daemons.address(1)}", client_id=name,
                                                         client_secret=site.client(name, name), timeout=3))
    clients["both"].machine("guarded", Ledger()).read(lambda _: None, 60)
    check("right to trim" in str(error_of(lambda: clients["appends"].caller("guarded").submit("1").result(60))), "an instance without that right")
    clients["trims"].machine("guarded", Ledger()).read(lambda _: None, 60)
    writer, reader = clients["appends"].caller("guarded"), clients["reads"].caller("guarded")
    equal((writer.submit("1").result(60), reader.query("funds", 60)), (b"1", b"1"), "the results")
    check(isinstance(error := error_of(lambda: reader.submit("1").result(60)), quorate.Denied), f"a reader's command: {error}")
    check(isinstance(error := error_of(lambda: writer.query("funds", 60)), quorate.Denied), f"a writer's query: {error}")
    for name, op in (("appends", 1), ("both", 8)):  # JOIN and SKIP
      check(isinstance(error := error_of(functools.partial(forge, clients[name], op)), quorate.Denied), f"a control record by {name}: {error}")


def frozen_copies(site):
  """the only instance answers while it saves a frozen copy, and the snapshot has the state at its own offset"""
  saving, may_finish = threading.Event(), threading.Event()

  class Frozen(Ledger):
    def save(self, stream):
      if self.funds:
        saving.set()
        may_finish.wait(60)
      super().save(stream)

    def frozen_copy(self):
      copy = Frozen()
      copy.funds = self.funds
      return copy

  cli(site, "create", "frozen")
  with connect(site) as client, client.machine("frozen", Frozen()) as machine, client.caller("frozen") as bank:
    bank.submit("1").result(60)
    machine.request_snapshot()
    check(saving.wait(60), "no save")
    equal(bank.submit("1").result(20), b"2", "a result meanwhile")
    may_finish.set()
    wait_for(lambda: machine.status().snapshot, 60, "the snapshot")
    equal(cli(site, "export", "frozen"), "1", "the snapshot")


def deaths(site):
  """each command applies once and gets its result, while instances and the leader are killed"""
  cli(site, "create", "mortal")
  with contextlib.ExitStack() as stack, connect(site) as client, client.caller("mortal") as bank:
    instances = [stack.enter_context(process(site, "mortal")) for _ in range(3)]
    await_instances(site, "mortal", 3)
    leader = site.nodes.leader("mortal", partition=1)
    outcomes = []
    for kill in (instances[0].kill, instances[1].kill, functools.partial(site.nodes.kill, leader)):
      until = time.monotonic() + 0.5
      threading.Timer(0.2, kill).start()
      while time.monotonic() < until:
        outcomes += [bank.submit("1") for _ in range(10)]
        outcomes[-5].result(60)
    equal([int(outcome.result(60)) for outcome in outcomes], list(range(1, len(outcomes) + 1)), "the results")
    equal(int(bank.query("funds", 60)), len(outcomes), "the funds")
    wait_for(lambda: len(describe(site, "mortal")["instances"]) == 1, 60, "one instance")


if __name__ == "__main__":
  tap.run([results, event_loops, wrong_logs, the_cli, over_http, rights, frozen_copies, deaths], callers.site)
