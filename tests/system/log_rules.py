#!/usr/bin/env python3
"""What the commands, the metrics and the page say of a log's engine and commit quorum."""

import contextlib
import json
import subprocess

import tap
import webdriver
from cluster import wait_for
from controld import Daemons
from tap import check, equal

TWO_OF_FOUR = ("paxos with a commit quorum of 2 of 4: appends survive 2 failures while the leader runs, elections survive 1, "
               "and acknowledged records survive 1 lost disk")


def says(nodes, command, text, status=0):
  done = nodes.quorate(*command.split(), check=False, stdin=subprocess.DEVNULL)
  said = (done.stdout + done.stderr).decode()
  check(text in said, f"'{command}' does not say '{text}': {said}")
  equal(done.returncode, status, f"the exit status of '{command}'")


def rules(nodes, log):
  return json.loads(nodes.quorate("log", "describe", log, "-o", "json").stdout)["partitions"][0]["rules"]


def wait_until_in_force(nodes, log, engine, quorum):
  def holds():
    now = rules(nodes, log)
    return now and (now["engine"], now["commit_quorum"], now["in_force"]) == (engine, quorum, True)

  wait_for(holds, 60, f"{engine} with a commit quorum of {quorum}")


def commands(daemons):
  """Logs are created and altered with other rules, and the commands say what those survive"""
  nodes = daemons.cluster
  create = "log create ledger --replicas 4 --engine paxos --commit-quorum"
  says(nodes, f"{create} 4", "would let one failed node stop the log", 1)
  says(nodes, f"{create} 2 --dry-run", f"would use {TWO_OF_FOUR}")
  says(nodes, f"{create} 2", TWO_OF_FOUR)
  wait_until_in_force(nodes, "ledger", "paxos", 2)
  says(nodes, "log describe ledger", TWO_OF_FOUR)
  says(nodes, "member remove ledger 4 --dry-run", "It would use paxos with a commit quorum of 2 of 3")
  says(nodes, "log alter demo --engine paxos --commit-quorum 2", TWO_OF_FOUR)
  wait_until_in_force(nodes, "demo", "paxos", 2)
  says(nodes, "log alter demo --engine raft --commit-quorum 0", "raft with a commit quorum of 3 of 4")
  wait_until_in_force(nodes, "demo", "raft", 3)
  says(nodes, "log alter _control --engine paxos", "always use Raft with majorities", 1)


def page(daemons):
  """The page shows what a log survives, and what another commit quorum would"""
  if webdriver.missing():
    raise tap.Skip(webdriver.missing())
  with webdriver.Browser() as browser:
    browser.open(f"http://{daemons.address(1)}/#log=ledger")
    browser.wait("document.querySelector('.rules')?.innerText.startsWith('paxos, commit quorum 2 of 4: appends survive 2')", "the rules")
    browser.run("document.querySelector('[data-do=alter-log][data-log=ledger]').click()")
    browser.wait("document.querySelector('[name=commit_quorum]') !== null", "the form")
    browser.run("const field = document.querySelector('[name=commit_quorum]'); field.value = 3;"
                "field.dispatchEvent(new Event('input', {bubbles: true}))")
    browser.wait("document.querySelector('#foresight').innerText.includes('survive 2 lost disks')", "the dry run")


def irreplaceable(daemons):
  """A leader with only a commit quorum is reported, and does not hand over"""
  nodes = daemons.cluster
  leader = nodes.leader("ledger")
  away = [node for node in nodes.nodes if node not in (1, leader)][-2:]
  for node in away:
    nodes.kill(node)
  problem = f"ledger/0 accepts appends, but too few voters are left to elect another leader; do not restart node {leader}"
  wait_for(lambda: any(problem in text for text in nodes.status()["problems"]), 60, "the problem")
  nodes.quorate("append", "ledger", input=b"still\n")
  says(nodes, f"member transfer ledger {2 if leader == 1 else 1}", "too few voters answer to elect another leader", 1)


@contextlib.contextmanager
def make():
  with tap.small_cluster({**tap.STEADY, "control": {"nodes": "1", "spare": "2"}}, nodes=4) as nodes, Daemons(nodes) as daemons:
    nodes.start()
    daemons.start()
    yield daemons


if __name__ == "__main__":
  tap.run([commands, page, irreplaceable], make)
