#!/usr/bin/env python3
"""Machines that `quorate recover --survivors` has abandoned return with their data."""

import contextlib
import json
import os
import pathlib
import re
import subprocess

import tap  # first: it makes scripts/ importable
import controld
from recover import append, halt, read, recover
from tap import check, equal

LOGS = ("same", "trimmed", "solo:replicas=3")
SETTINGS = {"dataplane": {"link": "host"}, "control": {"nodes": "1,2,3"}}
SURVIVORS = ("--survivors", "1")


@contextlib.contextmanager
def production():
  with tap.small_cluster(SETTINGS, logs=LOGS, security="required") as nodes, controld.Daemons(nodes) as daemons:
    nodes.daemons = daemons
    nodes.start()
    daemons.start()
    daemons.wait_ready()
    nodes.quorate("log", "create", "demo")
    for log in ("demo", "same", "trimmed"):
      for word in ("one", "two", "three"):
        append(nodes, log, word)
      nodes.wait_converged(log)
    halt(nodes, daemons, 1, 2, 3)
    yield nodes


def findings(said):
  return dict(re.findall(r"(?m)^([^_\s]+): ((?:THE CLUSTER LACKS|NOT COMPARED).*)", said))


def is_acknowledged(nodes, node, log):
  return nodes.quorate("--endpoints", nodes.host(node), "append", log, "--timeout", "4", "--retry", "4", input=b"refused\n", check=False).returncode == 0


def test_return_before_the_answer(nodes):
  """The question names the lost nodes, and the command refuses if one of them has started by the time of the answer"""
  files = sorted(os.listdir(nodes.data(1)))
  keyboard, terminal = os.openpty()
  with nodes.popen("recover", "--node", "1", *SURVIVORS, stdin=terminal, stderr=terminal, stdout=subprocess.PIPE) as command:
    try:
      os.close(terminal)
      said = b""
      while b"[y/N]" not in said:
        said += os.read(keyboard, 65536)
      nodes.start(2)
      os.write(keyboard, b"y\n")
      equal(command.wait(60), 1, "the exit status")
      check(b"node 2 runs" in (said := os.read(keyboard, 65536)), said.decode())
      check(b"Nodes 2,3 are abandoned" in (said := command.stdout.read()), said.decode())
    finally:
      command.kill()
      os.close(keyboard)
      nodes.stop()
  equal(sorted(os.listdir(nodes.data(1))), files, "the files")


def test_return_before_the_survivor(nodes):
  """A repeat of the command notices lost nodes that run in the old history"""
  recover(nodes, 1, *SURVIVORS, "--yes")
  nodes.start(2, 3)
  append(nodes, "demo", "old 1")
  nodes.quorate("append", "demo", "--key", "k", input=b"old 2\n")
  append(nodes, "trimmed", "old")
  append(nodes, "solo", "old")
  nodes.daemons.start(2, 3)
  nodes.daemons.wait_ready(2, 3)
  nodes.quorate("log", "create", "ghost", "--nodes", "2,3")
  append(nodes, "ghost", "old")
  for node in (2, 3):
    nodes.daemons.kill(node)
  for node in (2, 3):
    nodes.wait_caught_up(node)
  check("node 2 runs" in (said := recover(nodes, 1, *SURVIVORS, "--dry-run", status=1)), said)
  nodes.stop()


def test_return_beside_the_survivor(nodes):
  """Lost nodes that can reach a survivor acknowledge nothing, and remember that while it is down"""
  nodes.start(1)
  for log in ("demo", "trimmed"):
    append(nodes, log, "new 1", "new 2", "new 3")
  nodes.start(2, 3)
  check(not is_acknowledged(nodes, 3, "solo"), "node 3 serves beside the survivor")
  nodes.wait_everywhere(lambda node: "serves no client" in nodes.output(node), "the lost nodes withdraw", (2, 3))
  nodes.stop()
  nodes.start(2, 3)
  check(not is_acknowledged(nodes, 3, "solo"), "node 3 serves again after a restart")
  nodes.stop()


def test_records_are_named(nodes):
  """The command on a returned machine names the records that the cluster lacks, or all that it cannot compare"""
  said = recover(nodes, 3, *SURVIVORS, "--dry-run")
  equal(findings(said)["same/0"], "NOT COMPARED: offsets 0 to 2", said)
  nodes.start(1)
  nodes.daemons.start(1)
  nodes.daemons.wait_ready(1)
  nodes.quorate("log", "trim", "trimmed", "--before", "5", "--yes")
  said = recover(nodes, 3, *SURVIVORS, "--yes")
  nodes.aside = re.search(r"The old files are in (.*)\.", said)[1]
  named = findings(said)
  equal(named.pop("demo/0"), "THE CLUSTER LACKS offsets 3 to 4", said)
  check(re.fullmatch("THE CLUSTER LACKS offsets 0 to 3, roughly.*", named.pop("trimmed/0")), said)
  check(named.pop("solo/0").endswith("offsets 0 to 0"), said)
  equal(named.pop("ghost/0"), "THE CLUSTER LACKS offsets 0 to 0", said)
  equal(named, {}, "the other logs")
  nodes.first_change = re.search(r"_control: THE CLUSTER LACKS offsets (\d+)", said)[1]
  again = recover(nodes, 3, *SURVIVORS, "--yes")
  check("empty already" in again and re.findall(r"are in (.*)\.", again) == [nodes.aside], again)
  equal(findings(again), findings(said), "the findings of a repeat")
  nodes.quorate("backup", nodes.data(1), "--incomplete", "-o", file := f"{nodes.directory}/new.backup")
  said = recover(nodes, 2, file, "--dry-run", "--incomplete")
  equal(findings(said)["demo/0"], "THE CLUSTER LACKS offsets 3 to 4", said)
  for path in pathlib.Path(nodes.data(2)).glob("roster*"):
    path.unlink()
  said = recover(nodes, 2, *SURVIVORS, "--dry-run")
  equal(re.findall(r"(?m)^group \d+: (.*) 0 to 4", said), ["NOT COMPARED: offsets"], f"the log without a name in {said}")


def test_records_are_appended_again(nodes):
  """The manual's commands read those records from the old files, and append them to the cluster"""
  with tap.small_cluster(logs=()) as old:  # It only supplies a folder, an address and a name.
    sections = re.split(r"(?m)^(?=\[)", pathlib.Path(nodes.config).read_text())
    kept = "".join(section for section in sections if section.startswith(("[storage]", "[log ")))
    pathlib.Path(old.config).write_text(
      f"[cluster]\nname = {old.name}\n[node 3]\ndata = {old.data(3)}\nhost = {old.host(3)}\n[security]\nkey = {nodes.key_file}\n"
      f"[control]\nnodes = 3\n[dataplane]\nrun_dir = {old.directory}/run\n" + re.sub(r"(?m)^(replicas|standby) = .*\n", "", kept))
    nodes.quorate("backup", nodes.aside, "--majority-lost", "--local-only", "-o", file := f"{old.directory}/old.backup")
    old.quorate("restore", file, old.data(3), "--node", "3", "--members", "3", "--cluster", old.name, "--cut=none", "--incomplete")
    old.start(3)
    records = old.quorate("read", "demo/0", "--from", "3", "-o", "json").stdout
    equal([read(old, "same"), read(old, "solo")], [["one", "two", "three"], ["old"]], "the logs of the file")
    check(b'"ghost"' in (changes := old.quorate("read", "_control", "--from", nodes.first_change).stdout), changes.decode())
  nodes.quorate("append", "demo/0", "--input", "json", input=records)
  equal(read(nodes, "demo"), ["one", "two", "three", "new 1", "new 2", "new 3", "old 1", "old 2"], "the log")
  equal(json.loads(nodes.quorate("read", "demo", "--last", "1", "-o", "json").stdout)["key"], "k", "the last record's key")


if __name__ == "__main__":
  tap.run([test_return_before_the_answer, test_return_before_the_survivor, test_return_beside_the_survivor, test_records_are_named,
           test_records_are_appended_again], production)
