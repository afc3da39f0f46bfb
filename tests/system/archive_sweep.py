#!/usr/bin/python3
"""Each decision of the archive that deletes records, on one node with a directory as its bucket.

After the first test, this program plays the control daemon. So it chooses each round's time and timeline, and a window passes in a second.
"""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import time

import archiving
import tap
import wire
from cluster import mortal, new_key, wait_for
from dynamic import tell
from segments import Segments
from tap import check, equal

SETTINGS = {"control": {"nodes": "1"}, "storage": {"segment": "1M", "snapshot": "1M", "scrub": "0"}}
LOGS = ("plain", "long:local_bytes=1M", "doomed")
INTERVAL_S, STEP_S, WINDOW_S = 300, 1000, 9000
WINDOW_ROUNDS = 19  # the window, its margin, and the eight points that make a sweep due
VOLUME = 2**63 - 1  # as `wanted`, it demands a volume
TRIM = 4  # an operation of wire.MEMBERS
STALE, TRIAL, SUCCESSOR = (f"{number:016x}" for number in (1, 2, 3))  # timelines
TOOL = f"{tap.BUILD}/storage/quorate-log"


class Site:
  def __init__(self, nodes, daemons, archive):
    self.nodes, self.daemons, self.archive = nodes, daemons, archive
    self.groups = {group["log"]: group["group"] for group in nodes.status()["groups"]}
    self.values = {log: [] for log in ("plain", "long", "doomed")}  # by offset
    self.starts = dict.fromkeys(self.values, 0)
    self.history = {}  # (timeline, time of a round): the records of each log
    self.timeline, self.now_s = None, 0
    self.unserved = None  # a log of which the rounds upload nothing, as if its nodes' daemons were down
    self.cut = self.offloaded_end = 0  # offsets of the log `long`: whole volumes lie before the first, and between the two

  def append(self, log, count=1, size=10):
    values = [b"%d" % (len(self.values[log]) + number) + b"x" * size for number in range(count)]
    self.nodes.quorate("append", log, input=b"\n".join(values) + b"\n")
    self.values[log] += values

  def push_out(self):
    """Append until all present records of the log `long` are offloaded. Returns the first local offset."""
    def is_offloaded():
      self.append("long", 5, 100000)
      time.sleep(0.5)
      self.offloaded_end = self.archive.status()["offloaded_records"]
      return self.offloaded_end >= end

    end = len(self.values["long"])
    wait_for(is_offloaded, 60, "records are offloaded")
    return self.offloaded_end

  def trim(self, log, before):
    host, port = self.nodes.host(1).split(":")
    request = wire.members_request(1, self.groups[log], TRIM, known=before)

    def is_trimmed():
      with contextlib.closing(wire.Client((host, int(port)), self.nodes.name, timeout_s=60)) as client:
        return wire.members_reply(client.ask(request, wire.MEMBERS_REPLY))[1] == wire.STATUS_OK

    wait_for(is_trimmed, 60, "the trim")
    self.starts[log] = before

  def records(self):
    return {log: self.values[log][start:] for log, start in self.starts.items()}

  def objects(self, timeline, folder="", log=None):
    folder = f"logs/{self.groups[log]:08x}" if log else folder
    return {path for path in pathlib.Path(self.archive.directory, self.nodes.name, timeline, folder).rglob("*") if path.is_file()}

  def first_offset(self, timeline, log):
    return min(int(path.name.split("-")[3], 16) for path in self.objects(timeline, log=log))

  def start_tool(self, verb, timeline, **order):
    key = pathlib.Path(self.archive.key_file).read_text().splitlines()[-1]
    process = subprocess.Popen(mortal([TOOL, "archive", verb]), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    with process.stdin:
      json.dump({"url": self.archive.url, "key": key, "timeline": f"{self.nodes.name}/{timeline}", **order}, process.stdin)
    return process

  def partitions(self, wanted):
    def row(log, replica):
      kept = self.starts.get(log, 0)
      offloaded_end = self.offloaded_end if log == "long" and kept < self.offloaded_end else 0
      local = 0 if log == self.unserved else min(replica["commit"], replica["durable"])
      digest = Segments(self.nodes.data(1), self.groups[log]).digest(replica["commit"]) if log == self.unserved else None
      return [self.groups[log], log, 0, 0, local, replica["term"], replica["commit"], wanted, kept, offloaded_end, digest]

    replicas = {group["log"]: group["replicas"][0] for group in self.nodes.status()["groups"]}
    return sorted(row(log, replicas[log]) for log in ("_control", *self.starts))

  def round(self, timeline, count=1, wanted=0):
    partitions = self.partitions(wanted)
    for _ in range(count):
      self.now_s += STEP_S
      with self.start_tool("round", timeline, directory=self.nodes.data(1), time_ns=self.now_s * 10**9, interval_ms=INTERVAL_S * 1000,
                           window_ms=WINDOW_S * 1000, is_controller=True, partitions=partitions) as process:
        result = json.load(process.stdout)
      equal((result.get("problem"), result.get("newest_ns")), (None, self.now_s * 10**9), "the round's problem and time")
      self.history[timeline, self.now_s] = self.records()
    return result

  def round_until(self, timeline, condition, what):
    check(any(self.round(timeline) and condition() for _ in range(2 * WINDOW_ROUNDS)), f"{what}: not within two windows")

  def retire(self, timeline, *options, key_file=None, status=0):
    return self.nodes.quorate_log("archive", "retire", self.archive.url, "--archive-key", key_file or self.archive.key_file, "--timeline", timeline,
                                  *options, status=status)

  def expect_restorable(self, timeline, moment_s=None):
    """Restore a second node to the time of a round, by default the timeline's last, and read all its records."""
    moment_s = moment_s or max(time_s for owner, time_s in self.history if owner == timeline)
    with tap.small_cluster({**SETTINGS, "cluster": {"name": self.nodes.name}}, nodes=1, logs=LOGS, security="key") as copy:
      shutil.copy(self.nodes.key_file, copy.key_file)
      copy.quorate_log("restore", "--archive", self.archive.url, "--archive-key", self.archive.key_file, "--timeline", timeline,
                       "--at", f"@{moment_s}", copy.data(1), "--node", "1")
      copy.start()
      tell(copy, f"layout archive {int(timeline, 16)}")
      with self.start_tool("serve", timeline, run_dir=f"{copy.directory}/run", node=1) as server:
        try:
          expect_records(copy, self.history[timeline, moment_s])
        finally:
          server.kill()


def expect_records(nodes, records):
  for log, values in records.items():
    check(nodes.quorate("read", log, "--timeout", "30").stdout.split() == values, f"the records of {log} differ")


@contextlib.contextmanager
def make():
  with archiving.running(SETTINGS, nodes=1, logs=LOGS) as parts:
    yield Site(*parts)


def offloading(site):
  """A node offloads only what the bucket has in volumes, and the daemon then keeps the archive on"""
  nodes, archive = site.nodes, site.archive
  archive.enable(interval="300ms")
  site.timeline = archive.status()["timeline"]
  site.append("long", 10)
  site.now_s = int(time.time()) - 86400
  site.round(STALE)
  os.rename(archive.directory, f"{archive.directory}.away")
  for _ in range(4):
    site.append("long", 10, 100000)
  wait_for(lambda: archive.status().get("problems"), 60, "a failed round")
  equal(nodes.quorate("status", check=False).returncode, 3, "the exit status while the archive fails")
  equal(site.daemons.api(1).get("/v1/status")["healthy"], False, "the API's verdict")
  time.sleep(2)  # Retention has a turn each second.
  equal(archive.status()["offloaded_records"], 0, "offloaded records during the outage")
  os.rename(f"{archive.directory}.away", archive.directory)
  wait_for(lambda: archive.status()["offloaded_records"], 60, "offloading begins")
  site.cut = site.push_out()
  site.push_out()
  expect_records(nodes, site.records())
  check(b"only the current archive" in nodes.quorate("archive", "disable", "--yes", check=False).stderr, "disabling is not refused")
  archive.wait_restorable()
  site.daemons.stop(1)
  tell(nodes, "layout archive 0")  # No daemon delivers marks from now on, so the tests archive before they trim.


def retiring(site):
  """Retiring refuses a live timeline, and needs --yes and the timeline's key"""
  other_key = f"{site.nodes.directory}/other.key"
  site.nodes.write_keys(new_key(), path=other_key)
  live, stale = site.objects(site.timeline), site.objects(STALE)
  for text, timeline, options, key_file in (("may still be in use", site.timeline, ["--yes"], None),
                                            ("may still be in use", site.timeline, ["--force"], None),
                                            ("own --archive-key", site.timeline, ["--yes", "--force"], other_key),
                                            ("add --yes", STALE, [], None)):
    said = site.retire(timeline, *options, key_file=key_file, status=1)
    check(text in said, said)
  equal((site.objects(site.timeline), site.objects(STALE)), (live, stale), "the objects after the refusals")
  site.retire(STALE, "--yes")
  equal((site.objects(site.timeline), site.objects(STALE)), (live, set()), "the objects after the retirement")


def window(site):
  """After each sweep, the oldest time of the window restores; trimmed records, a deleted log, old bundles and old points then go"""
  timeline = site.timeline
  site.now_s = (int(time.time()) // WINDOW_S + 1) * WINDOW_S  # Volumes then come in the same rounds in every run.
  site.append("doomed")
  for _ in range(4):
    site.append("plain", 10, 100000)
    site.round(timeline, wanted=VOLUME)
  site.round(timeline, WINDOW_S // STEP_S)
  site.append("plain")
  site.round(timeline)
  expiring = site.objects(timeline, "bundles") | site.objects(timeline, "points") | site.objects(timeline, log="doomed")
  site.append("long")
  wait_for(lambda: site.nodes.replicas("long")[1]["sessions"] == 0, 60, "the session's last entry")
  site.round(timeline)
  site.unserved = "long"  # Its last record stays in a bundle, for longer than the window.
  site.trim("plain", 35)
  wait_for(lambda: site.nodes.replicas("plain")[1]["log_bytes"] < 3 << 20, 60, "the node deletes a segment")
  del site.starts["doomed"]
  for _ in range(3 * WINDOW_ROUNDS):
    before = site.objects(timeline)
    site.append("plain")
    equal(site.round(timeline)["oldest_ns"], (site.now_s - WINDOW_S) * 10**9, "the oldest time")
    if before - site.objects(timeline):
      site.expect_restorable(timeline, site.now_s - WINDOW_S)
    if not expiring & site.objects(timeline) and site.first_offset(timeline, "plain") > 0:
      return
  raise tap.Failure("expired objects stay")


def pins(site):
  """Trimmed records stay while another timeline reads them, also if its points are damaged or gone, and go once it is retired"""
  site.unserved = None
  site.round(TRIAL)
  site.trim("long", site.cut)
  site.round(site.timeline, WINDOW_ROUNDS)
  point, = site.objects(TRIAL, "points")
  intact = point.read_bytes()
  point.write_bytes(intact[:-1])
  equal(site.round(site.timeline, 9)["silent"], TRIAL, "the timeline that holds deletions back")
  point.unlink()
  site.round(site.timeline, 9)
  point.write_bytes(intact)
  site.expect_restorable(TRIAL)
  site.retire(TRIAL, "--yes", "--force")
  site.round_until(site.timeline, lambda: site.first_offset(site.timeline, "long") > 0, "the trimmed volumes go")
  site.expect_restorable(site.timeline)


def succession(site):
  """A retired timeline keeps the offloaded records of its successor, until a trim of them has left the successor's window"""
  site.round(SUCCESSOR)
  check("is retired, and keeps" in site.retire(site.timeline, "--yes", "--force"), "the timeline keeps nothing")
  site.round(SUCCESSOR, WINDOW_ROUNDS)
  site.trim("long", len(site.values["long"]))
  site.round(SUCCESSOR, WINDOW_S // STEP_S)  # One of these rounds sweeps.
  site.retire(site.timeline)  # A repeated command deletes what is no longer pinned.
  site.expect_restorable(SUCCESSOR, site.now_s - WINDOW_S)
  site.round_until(SUCCESSOR, lambda: not site.objects(site.timeline, log="long"), "the retired timeline's volumes go")
  site.expect_restorable(SUCCESSOR)


def leap(site):
  """A leap of all clocks does not empty the window"""
  moment_s = site.now_s
  site.now_s += 86400
  site.round(SUCCESSOR, 2)
  site.expect_restorable(SUCCESSOR, moment_s)


if __name__ == "__main__":
  tap.run([offloading, retiring, window, pins, succession, leap], make)
