#!/usr/bin/env python3
"""`quorate recover --control-log`: the control log comes from a backup or begins empty, and the other logs stay as they are."""

import contextlib
import glob
import json
import os
import pathlib
import shutil
import signal
import subprocess
import time

import tap  # first: it makes scripts/ importable
import archiving
import callers
import controld
from cluster import wait_for
from recover import append, halt, read, recover
from tap import check, equal

RECORDS = [str(number) for number in range(100)]


def lose(site, *numbers):
  for node in numbers:
    shutil.rmtree(f"{site.nodes.data(node)}/group-00000000")


def start(site, *numbers):
  site.daemons.start(*numbers)
  site.nodes.start(*numbers)
  site.daemons.wait_ready(*numbers)


def users(site):
  return [user["name"] for user in site.local().get("/v1/users?fresh=1")["users"]]


def is_admitted(site, token):
  return site.api(token).ask("get", "/v1/whoami").status == 200


def check_logs(site):
  """The daemons know the later log and the raised retention by themselves."""
  wait_for(lambda: site.nodes.quorate("status", check=False).returncode == 0, 60, "the cluster is healthy")
  site.nodes.quorate("log", "alter", "late", "--retention-age", "30d", "--yes")
  equal(site.local().get("/v1/logs/orders?fresh=1")["retention_bytes"], 1 << 30, "the retention that was raised after the backup")
  equal((read(site.nodes, "orders"), read(site.nodes, "late")), (RECORDS, ["late"]), "the records")


@contextlib.contextmanager
def production():
  """Only a command has secured the cluster, and the backup is from before that."""
  with archiving.running() as (nodes, daemons, archive):
    site = callers.Site(nodes, daemons)
    site.archive, site.backup = archive, f"{nodes.directory}/early.backup"
    archive.enable()
    nodes.quorate("log", "create", "orders", "--retention-bytes", "300K")
    site.user("early", "reader")
    nodes.quorate("log", "create", "growing", "--nodes", "1,2")
    site.operation = site.change("post", "/v1/logs/growing/members", {"verb": "add", "nodes": [3], "kept_up_s": 600})["id"]
    nodes.wait_converged("_control")
    nodes.quorate("backup", nodes.data(1), "-o", site.backup)
    yield site


def test_backup(site):
  """After a crash, one command on each machine brings back the backup's users, but neither its settings nor its security mode"""
  nodes = site.nodes
  nodes.quorate("auth", "enable", "--mode", "both")
  nodes.quorate("auth", "enable", "--yes")
  nodes.quorate("log", "alter", "orders", "--retention-bytes", "1G", "--yes")
  nodes.quorate("log", "create", "late")
  for number in range(50):  # The tokens are then far ahead of the backup's offsets.
    site.user(f"later{number}")
  token = site.token("user:early")
  append(nodes, "late", "late")
  append(nodes, "orders", *(record.ljust(30000) for record in RECORDS))
  timelines = glob.glob(f"{site.archive.directory}/*/*")
  halt(nodes, site.daemons, 1)
  check("works on node" in (said := recover(nodes, 1, "--control-log", site.backup, "--yes", status=1)), said)
  halt(nodes, site.daemons, 2, 3)
  lose(site, 2, 3)
  files = sorted(os.listdir(nodes.data(1)))
  for options, status in (("--dry-run",), 0), ((), 1):
    said = recover(nodes, 1, "--control-log", site.backup, *options, status=status)
    check("STILL HAS A CONTROL LOG" in said and "users, roles and clients after the backup" in said, said)
  equal(sorted(os.listdir(nodes.data(1))), files, "the files after a dry run and a refusal")
  recover(nodes, 1, "--control-log", "--yes")  # The repeat has other options.
  for node in nodes.nodes:
    recover(nodes, node, "--control-log", site.backup, "--yes")
  nodes.start(1, 2)
  site.daemons.start(3)  # Its node cannot tell it the mode.
  wait_for(lambda: site.local(3).ask("get", "/v1/users/early").status == 200, 60, "daemon 3 has the state")
  equal(site.api(node=3).ask("get", "/v1/logs").status, 401, "a request without credentials")
  nodes.start(3)
  site.daemons.start(1, 2)
  site.daemons.wait_ready()
  check_logs(site)
  equal(users(site), ["early"], "the users")
  equal(site.local().get(f"/v1/operations/{site.operation}")["state"], "failed", "the backup's operation")
  check(not is_admitted(site, token), "a token of the lost log is valid")
  check(is_admitted(site, token := site.token("user:early")), "a new token is refused")
  site.change("delete", "/v1/users/early")
  site.user("early")
  check(not is_admitted(site, token), "a revocation misses a new token")
  site.archive.wait_restorable()
  check(len(glob.glob(f"{site.archive.directory}/*/*")) > len(timelines), "the archive continues the lost log's timeline")


def recover_during_election(nodes):
  """Run the command for node 3 while node 1 knows no leader, and node 2 pauses. Returns its output."""
  nodes.signal(2, signal.SIGSTOP)
  wait_for(lambda: nodes.replicas("_control").get(1, {}).get("role") == "pre-candidate", 60, "node 1 knows no leader")
  with nodes.popen("recover", "--node", "3", "--control-log", "--yes", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as command:
    said = command.stdout.readline()
    nodes.signal(2, signal.SIGCONT)
    said += command.stdout.read()
  equal(command.returncode, 0, f"the status after {said}")
  return said


def test_no_backup(site):
  """Without a backup the logs are known again, and a machine that has missed the command cannot bring the old log back"""
  nodes = site.nodes
  floor = int(site.administer(1, "policy get").split()[2])
  halt(nodes, site.daemons, 1, 2, 3)
  for node in (1, 2):
    check("all users, roles and clients" in (said := recover(nodes, node, "--control-log", "--yes")), said)
  start(site, 1, 2)
  nodes.start(3)
  wait_for(lambda: b"DIVERGED" in nodes.quorate("status", check=False, stderr=subprocess.STDOUT).stdout, 60, "the status names node 3")
  nodes.stop(3)
  check("copies that one" in (said := recover_during_election(nodes)) and "waiting for a leader" in said, said)
  start(site, 3)
  nodes.wait_voter(3, "_control")
  site.archive.enable()
  check_logs(site)
  equal(users(site), [], "the users")
  mode, later_floor = site.administer(1, "policy get").split()[1:3]
  check(mode == "required" and int(later_floor) > floor + 1000, f"earlier tickets are valid: {mode} {later_floor}")


def test_late_starts():
  """A machine that starts late follows the others, whether it has run the command last or has repeated it alone"""
  with tap.small_cluster({"control": {"nodes": "1,2,3"}}, security="key") as nodes, controld.Daemons(nodes) as daemons:
    def replace(*numbers):
      for node in numbers:
        recover(nodes, node, "--control-log", backup, "--yes")

    site = callers.Site(nodes, daemons)
    start(site, 1, 2, 3)
    nodes.wait_converged("_control")
    nodes.quorate("backup", nodes.data(1), "--incomplete", "-o", backup := f"{nodes.directory}/early.backup")  # _audit may have no leader yet.
    halt(nodes, daemons, 1, 2, 3)
    replace(1, 2, 3)
    start(site, 1, 2)
    site.user("later")
    for repeats in False, True:
      halt(nodes, daemons, 1, 2)
      replace(*[3] * repeats)
      start(site, 1, 3)  # Without node 2, either of them needs the other's vote.
      equal(users(site), ["later"], "the users")
      start(site, 2)
      nodes.wait_healthy()
      halt(nodes, daemons, 3)


def test_moved_section():
  """The new control log learns where a log of the file has moved, so a restore that has no list of logs serves it"""
  with archiving.running(logs=("demo:replicas=3,partitions=2",)) as (nodes, daemons, archive):
    site = callers.Site(nodes, daemons)
    nodes.quorate("member", "add", "demo/1", "1", "2", "--kept-up", "0.1")
    nodes.quorate("append", "demo", "--partition", "1", input=b"moved\n")
    halt(nodes, daemons, 1, 2, 3)
    for node in nodes.nodes:
      recover(nodes, node, "--control-log", "--yes")
    start(site, 1, 2, 3)
    archive.enable()
    archive.wait_restorable()
    check(b'"log.seed"' in nodes.quorate("read", "_control").stdout, "the control log lacks the moved log")
    nodes.quorate("log", "create", "recent")  # For three seconds, the archive's list of logs does not count.
    created_s = archive.wait_restorable(time.time())
    halt(nodes, daemons, 1, 2, 3)
    for node in nodes.nodes:
      shutil.rmtree(nodes.data(node))
      recover(nodes, node, "--archive", archive.url, "--archive-key", archive.key_file, "--at", f"@{created_s}", "--yes")
    start(site, 1, 2, 3)
    nodes.wait_healthy()
    equal(read(nodes, "demo"), ["moved"], "the records")


def role_record(name):
  grants = [{"resource": "logs", "pattern": "orders*", "verbs": ["append"]}]
  return json.dumps({"v": 8, "type": "role.create", "id": name, "by": "", "at_ms": 1, "args": {"name": name, "grants": grants}}).encode() + b"\n"


def test_unproven_tail():
  """A change that only one stopped node has received is no part of the new control log, unless a quorum's backups decide so"""
  with tap.small_cluster({**tap.STEADY, "control": {"nodes": "1,2,3"}}, security="key") as nodes, controld.Daemons(nodes) as daemons:
    site = callers.Site(nodes, daemons)
    start(site, 1, 2, 3)
    site.user("proven")
    # A daemon appends nothing without a quorum, so a client of the log does.
    with nodes.popen("append", "_control", stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0) as writer:
      try:
        writer.stdin.write(role_record("proven"))
        wait_for(lambda: site.local().ask("get", "/v1/roles/proven").status == 200, 60, "the committed role")
        nodes.wait_converged("_control")
        leader = nodes.leader("_control")
        others = [node for node in nodes.nodes if node != leader]
        halt(nodes, daemons, *others)
        writer.stdin.write(role_record("unproven"))
        wait_for(lambda: subprocess.run(["grep", "-rq", "unproven", nodes.data(leader)], check=False).returncode == 0, 60, "the leader's write")
        halt(nodes, daemons, leader)
      finally:
        writer.kill()
    files = [f"{nodes.directory}/{node}.backup" for node in (leader, *others)]
    for node, file in zip((leader, *others), files, strict=True):
      nodes.quorate("backup", nodes.data(node), "--incomplete", "-o", file)
    check("LEFT OUT" in (said := recover(nodes, leader, "--control-log", files[0], "--yes", status=1)), said)
    check("LEFT OUT" not in (said := recover(nodes, leader, "--control-log", *files, "--dry-run")), said)
    for node in nodes.nodes:  # As after a restore from the archive, whose daemons have not run yet.
      for name in glob.glob(f"{nodes.data(node)}/policy*"):
        os.remove(name)
      pathlib.Path(nodes.data(node), "policy-awaited").touch()
      recover(nodes, node, "--control-log", files[0], "--yes", "--incomplete")
    start(site, 1, 2, 3)
    equal(users(site), ["proven"], "the users")
    equal(site.local().ask("get", "/v1/roles/unproven?fresh=1").status, 404, "the role that was never committed")
    equal(site.api().ask("get", "/v1/logs").status, 401, "a request without credentials")


def test_other_voters(site):
  """The file chooses the voters, so the control log needs none of the backup's; a backup from before a restore is refused"""
  nodes = site.nodes
  halt(nodes, site.daemons, 1, 2, 3)
  config = pathlib.Path(nodes.config)
  config.write_text(config.read_text().replace("nodes = 1,2,3", "nodes = 3"))
  for node in nodes.nodes:
    recover(nodes, node, "--control-log", site.backup, "--yes")
  start(site, 1, 2, 3)
  equal(site.local().get("/v1/logs/_control/members?fresh=1")["partitions"][0]["voters"], [3], "the voters")
  nodes.wait_healthy()
  nodes.quorate("log", "delete", "growing", "--yes")
  nodes.quorate("cluster", "rebalance", "--replicas", "3")
  check_logs(site)
  halt(nodes, site.daemons, 1, 2, 3)
  recover(nodes, 1, "--survivors", "1", "--yes", "--incomplete")
  check("before this one was restored" in (said := recover(nodes, 1, "--control-log", site.backup, "--yes", status=1)), said)
  recover(nodes, 2, "--survivors", "1", "--yes")
  check(b"required" in pathlib.Path(nodes.data(2), "policy").read_bytes(), "a lost machine forgets the security mode")


if __name__ == "__main__":
  tap.run([test_backup, test_no_backup, test_late_starts, test_moved_section, test_unproven_tail, test_other_voters], production)
