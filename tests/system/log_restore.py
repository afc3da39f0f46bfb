#!/usr/bin/python3
"""`quorate log restore` brings a log back into a running cluster."""

import contextlib
import glob
import json
import re
import subprocess
import threading
import time

import archiving
import callers
import tap
from cluster import wait_for, wait_for_data
from tap import check, equal

LINES = b"".join(b"%d\n" % number for number in range(20))


def settings(site, log):
  described = site.holder().get(f"/v1/logs/{log}?fresh=1")
  return described["retention_age_ms"], described.get("properties"), len(described["partitions"])


def wait_records(nodes, log, lines):
  wait_for_data(lambda: sorted(nodes.quorate("read", log, check=False).stdout.split()) == sorted(lines.split()), 60, f"the records of {log}")


def wait_clean(nodes):
  wait_for(lambda: not glob.glob(f"{nodes.directory}/**/restoring", recursive=True), 60, "the staging directories are gone")


def deleted(site):
  """A log that was deleted a moment ago returns with its last records, its consumer group and its last settings"""
  nodes = site.nodes
  site.change("post", "/v1/logs", {"log": "team.a", "partitions": 2, "properties": {"owner": "tina"}})
  nodes.quorate("log", "alter", "team.a", "--retention-age", "7d", "--yes")
  nodes.quorate("append", "team.a", input=LINES)
  nodes.quorate("read", "team.a", "--consumer-group", "readers")
  nodes.quorate("append", "team.a", input=b"unread\n")
  check(b"exists" in nodes.quorate("log", "restore", "team.a", check=False).stderr, "a living log was replaced")
  nodes.quorate("log", "delete", "team.a", "--yes")
  said = nodes.quorate("log", "restore", "team.a", "--dry-run").stdout
  check(b"would be restored" in said and b"2 partitions" in said and b"RETENTION" in said and b"INCOMPLETE" not in said, said.decode())
  equal(site.holder().get("/v1/operations?fresh=1")["operations"], [], "the operations after a dry run")
  kept = site.holder().ask("post", "/v1/logs/team.a/restore?dry_run=1", {"keep_retention": True}).json
  equal(kept["settings"]["retention_age_ms"], 7 * 86400000, "the retention that was asked for")
  said = nodes.quorate("log", "restore", "team.a").stdout.decode()
  advice = re.search("was restored. RETENTION LIFTED.*'quorate (.*)'", said)
  check(advice, said)
  equal(settings(site, "team.a")[0], 0, "the retention after the restore")
  nodes.quorate(*advice[1].split())
  equal(settings(site, "team.a"), (7 * 86400000, {"owner": "tina"}, 2), "the settings")
  wait_records(nodes, "team.a", LINES + b"unread\n")
  equal(nodes.quorate("read", "team.a", "--consumer-group", "readers").stdout, b"unread\n", "the group's records")


def busy(site):
  """A log that is being written can be deleted without force while the archive works"""
  def write(pipe):
    with contextlib.suppress(BrokenPipeError, ValueError):
      for _ in range(60000):
        pipe.write(b"busy\n")
        time.sleep(0.001)

  site.nodes.quorate("log", "create", "busy")
  with site.nodes.popen("append", "busy", stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, bufsize=0) as producer:
    threading.Thread(target=write, args=(producer.stdin,), daemon=True).start()
    try:
      site.nodes.wait_progress("busy")
      site.nodes.quorate("log", "delete", "busy", "--yes")
    finally:
      producer.kill()


def trimmed(site):
  """An earlier state of a trimmed log stands beside it, with the settings of that time, and no file is left over"""
  nodes = site.nodes
  moment = time.time()
  site.change("patch", "/v1/logs/team.a?confirm=team.a", {"partitions": 3, "properties": {"owner": "tom"}})
  nodes.quorate("log", "trim", "team.a", "--before", "now", "--yes")
  done = json.loads(nodes.quorate("log", "restore", "team.a", "--at", f"@{moment}", "--as", "team.b", "--no-retention", "-o", "json").stdout)
  equal((done["state"], done["log"]), ("done", "team.b"), "the operation")
  equal(settings(site, "team.b"), (0, {"owner": "tina"}, 2), "the settings")
  nodes.quorate("append", "team.b", input=b"new\n")
  wait_records(nodes, "team.b", LINES + b"unread\nnew\n")
  wait_clean(nodes)
  wait_records(nodes, "team.a", b"")


def rights(site):
  """A tenant restores only its own logs, under its own names, and only a reader chooses another name"""
  site.role("team", "logs:admin,read:team*")
  site.role("keeper", "logs:admin:*")
  tenant, keeper = site.api(site.user("tina", "team")), site.api(site.user("kim", "keeper"))
  for api, log, name, status in ((tenant, "orders", "team.c", 403), (tenant, "team.a", "foreign", 403), (keeper, "team.a", "team.c", 403),
                                 (tenant, "team.a", "team.c", 200), (tenant, "team.never", "team.c", 404),
                                 (site.holder(), "_control", "copy", 400), (site.holder(), "team.a", "kafka.groups", 400)):
    equal(api.ask("post", f"/v1/logs/{log}/restore?dry_run=1", {"as": name}).status, status, f"{log} as {name}")
  site.role("heir", "logs:read:heirloom")
  heir, operation = site.api(site.user("hugo", "heir")), site.change("post", "/v1/logs/team.a/restore", {"as": "heirloom"})["id"]
  wait_for(lambda: heir.get(f"/v1/operations/{operation}?wait=10")["state"] == "done", 120, "the restore")
  for route in (f"/v1/operations/{operation}", "/v1/operations"):
    equal(["team.a" in str(api.get(route)) for api in (heir, site.holder())], [False, True], f"the source in {route}")


@contextlib.contextmanager
def archived():
  with callers.site() as site:
    site.archive = archiving.Archive(site.nodes)
    site.archive.enable()
    yield site


if __name__ == "__main__":
  tap.run([deleted, busy, trimmed, rights], archived)
