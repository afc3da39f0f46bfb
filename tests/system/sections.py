#!/usr/bin/python3
"""The [log] sections get their groups by position. No edit and no stale file may give a log the records of another."""

import pathlib
import re
import shutil
import subprocess

import archiving
import restoring
import tap
from cluster import wait_for
from tap import check, equal

LOGS = (("first", 1), ("second", 2))


def write(nodes, logs, name=None):
  """Replace the sections after `demo`, in the shared file or in a copy. Returns the path."""
  path, replicas = pathlib.Path(nodes.config), ",".join(map(str, nodes.nodes))
  text = re.sub(r"\[log [^[]*", "", path.read_text())
  path = path.with_name(name or path.name)
  path.write_text(text + "".join(f"[log {log}]\npartitions = {count}\nreplicas = {replicas}\n{''.join(more)}" for log, count, *more in (("demo", 1), *logs)))
  return str(path)


def refusal(nodes, path, *options, node=1):
  """What the node says as it ends with the status for a wrong configuration, or "" if it succeeds."""
  done = subprocess.run([nodes.binary("quorated"), "--config", path, "--node", str(node), *options], capture_output=True, text=True, timeout=60, check=False)
  check(done.returncode in (0, 2), f"the node ended with {done}")
  return done.stderr if done.returncode else ""


def edits():
  """A node refuses an edit that would give a log other records, and accepts the others"""
  with tap.small_cluster(nodes=1) as nodes:
    write(nodes, LOGS)
    nodes.start()
    nodes.quorate("append", "first", input=b"one\n")
    nodes.stop()
    for logs, words in (([("second", 2)], "[log second] has moved"),
                        ([("second", 2), ("first", 1)], "[log first] has moved"),
                        ([("first", 2), ("second", 2)], "[log first] is in the position that log second had"),
                        ([("first", 1), ("second", 3), ("third", 1)], ""),
                        ([("first", 1), ("second", 1)], ""),
                        ([("first", 1), ("second", 1), ("new", 1)], "[log new] is in the position that log second had"),
                        ([("first", 1), ("second", 3), ("new", 1)], "[log new] is in the position that log third had"),
                        ([("renamed", 1), ("second", 3), ("third", 1)], "section: renamed_from = first"),
                        ([("renamed", 1, "renamed_from = third\n"), ("second", 3), ("third", 1)], "section: renamed_from = first"),
                        ([("renamed", 1, "renamed_from = first\n"), ("second", 3), ("third", 1)], ""),
                        ([("renamed", 1, "retention_bytes = 1G\n"), ("second", 3), ("third", 1)], "")):
      said = refusal(nodes, write(nodes, logs), "--check")
      check(words in said if words else not said, f"with {logs}: {said}")
      if not said:
        nodes.start()
        nodes.stop()
    nodes.start()
    equal(nodes.quorate("read", "renamed").stdout, b"one\n", "the records of the renamed log")
    check(f"\nsettings 2 0 {1 << 30} 0 " in pathlib.Path(nodes.data(1), "sections").read_text(), "the section's retention is recorded")


def half_a_rename():
  """The status is unhealthy until all nodes run with a log's new name"""
  with tap.small_cluster() as nodes:
    write(nodes, LOGS)
    nodes.start()
    nodes.wait_healthy()
    write(nodes, [("renamed", 1, "renamed_from = first\n"), LOGS[1]])
    nodes.stop(3)
    nodes.start(3)
    finding = b"nodes 1,2 and node 3 run with DIFFERENT [log] SECTIONS"
    wait_for(lambda: finding in b" ".join(nodes.quorate("status", check=False).stderr.split()), 30, "the finding")
    nodes.stop(1, 2)
    nodes.start(1, 2)
    nodes.wait_healthy()


def a_recorded_rename():
  """The control log takes a section's new name, so commands find the log, and the daemon still changes its node"""
  with archiving.running(nodes=1, logs=("demo", "first")) as (nodes, daemons, _):
    nodes.quorate("append", "first", input=b"one\n")
    nodes.quorate("log", "alter", "demo", "--retention-bytes", "1G", "--yes")  # This records all sections.
    daemons.stop(1)
    nodes.stop()
    write(nodes, [("renamed", 1, "renamed_from = first\n")])
    nodes.start()
    daemons.start()
    daemons.wait_ready()
    nodes.quorate("log", "alter", "renamed", "--retention-bytes", "1G", "--yes")
    nodes.quorate("log", "create", "first")
    equal([nodes.quorate("read", log).stdout for log in ("renamed", "first")], [b"one\n", b""], "the records")
    check("log delete" not in daemons.output(1), daemons.output(1))


def an_unwritable_list():
  """A node leaves an unchanged list alone, and starts with a warning if it cannot save a changed one"""
  with tap.small_cluster(nodes=1) as nodes:
    nodes.start()
    nodes.stop()
    pathlib.Path(nodes.data(1), "sections.tmp").mkdir()
    for logs in ((), LOGS):
      write(nodes, logs)
      nodes.start()
      nodes.stop()
      equal("sections cannot be written" in nodes.output(1), bool(logs), f"the warning with {logs}")


def a_new_disk():
  """A node with an empty disk and a stale file ends, however often it is started, and is filled once its file is right"""
  many = (("first", 1), ("wide", 40), ("second", 2), ("third", 1))  # more than a page of a description
  with tap.small_cluster(security="key") as nodes:
    write(nodes, many)
    nodes.start()
    nodes.quorate("append", "second", input=b"one\n")
    nodes.stop(3)
    shutil.rmtree(nodes.data(3))
    for logs, words in ((many[1:], "has first/0 as group 2"), ((*many[:2], many[3]), "has second/0 as group 43"), ((*many[:3], ("fourth", 1)), "[log fourth]")):
      check(words in (said := refusal(nodes, write(nodes, logs, "stale.ini"), node=3)), f"with {logs}: {said}")
    nodes.start(3)
    nodes.wait_healthy()
    equal(nodes.quorate("read", "second").stdout, b"one\n", "the records")


def an_interrupted_start():
  """A first start that dies before it has marked the new directory does not make a stale file trusted"""
  with tap.small_cluster() as nodes:
    write(nodes, LOGS)
    nodes.start()
    nodes.quorate("append", "first", input=b"one\n")
    nodes.stop()
    shutil.rmtree(nodes.data(3))
    nodes.configs[3] = write(nodes, LOGS[1:], "stale.ini")
    nodes.start(3, wait=False)
    wait_for((mark := pathlib.Path(nodes.data(3), "sections")).exists, 60, "the mark")
    nodes.kill(3)
    mark.unlink()
    nodes.start(1, 2)
    check("has first/0 as group 2" in (said := refusal(nodes, nodes.configs[3], node=3)), said)


def an_absent_peer():
  """A node that has never started does not keep the others from refusing an edit"""
  with tap.small_cluster() as nodes:
    write(nodes, LOGS)
    nodes.start(1, 2)
    wait_for(lambda: refusal(nodes, write(nodes, LOGS[1:], "edited.ini"), "--check"), 60, "the refusal")


def an_archive():
  """A node that is restored from the archive refuses a stale file, and accepts the right one"""
  with archiving.running(nodes=1, logs=("demo", "first", "second:partitions=2")) as (nodes, daemons, archive):
    nodes.quorate("append", "first", input=b"one\n")
    archive.enable()
    archive.wait_restorable()
    daemons.kill(1)
    nodes.kill_all()
    restoring.restore(nodes, *restoring.source(archive))
    for logs in (LOGS[1:], LOGS[::-1], (("other", 1), LOGS[1])):
      check("put the sections" in (said := refusal(nodes, write(nodes, logs, "stale.ini"))), f"with {logs}: {said}")
    nodes.start()
    equal(nodes.quorate("read", "first").stdout, b"one\n", "the records")


if __name__ == "__main__":
  tap.run([edits, half_a_rename, a_recorded_rename, an_unwritable_list, a_new_disk, an_interrupted_start, an_absent_peer, an_archive])
