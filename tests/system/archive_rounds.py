#!/usr/bin/env python3
"""Rounds of the archive under faults. The test plays the control daemons, so it decides who runs when, and what time it is."""

import contextlib
import datetime
import glob
import itertools
import json
import os
import shutil
import subprocess
import time
from pathlib import Path
from unittest import mock

import tap  # first: it makes scripts/ importable
import archiving
import buckets
import controld
from cluster import mortal, new_key, wait_for
from segments import Segments, wait_settled
from tap import check, equal

INTERVAL_S, DAY_S = 30, 86400
LARGE = b"x" * 100000 + b"\n"


class Site:
  def __init__(self, nodes, server):
    self.nodes, self.server, self.key = nodes, server, new_key()
    self.now_s, self.window_s, self.deleted = int(time.time()) + 3600, 7 * DAY_S, None
    self.key_file = f"{nodes.directory}/archive.key"
    nodes.write_keys(self.key, path=self.key_file)
    self.access = ("--archive-key", self.key_file, "--credentials", server.credentials)
    self.server.objects["prefix/quorate-archive"] = b""

  def start(self, node=1, rank=0, wanted=0, has_leader=True, kept=0, gone=0, **order):
    def row(group):
      own = next(replica for replica in group["replicas"] if replica["node"] == node)
      term, commit = (max(replica[key] for replica in group["replicas"]) * has_leader for key in ("term", "commit"))
      digest = Segments(self.nodes.data(node), group["group"]).digest(commit) if rank else None  # A leader's round reads its own files.
      return [group["group"], group["log"], group["partition"], rank, min(own["commit"], own["durable"]), term, commit, wanted, max(own["start"], kept), gone,
              digest]

    self.now_s += INTERVAL_S
    order = {"url": self.server.url(), "credentials": self.server.credentials, "key": self.key, "timeline": f"{self.nodes.name}/{1:016x}",
             "directory": self.nodes.data(node), "time_ns": self.now_s * 10**9, "interval_ms": INTERVAL_S * 1000, "window_ms": self.window_s * 1000,
             "is_controller": True, "partitions": sorted(row(group) for group in self.nodes.status()["groups"] if group["log"] != self.deleted), **order}
    process = subprocess.Popen(mortal([f"{tap.BUILD}/storage/quorate-log", "archive", "round"]), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    with process.stdin:
      json.dump(order, process.stdin)
    return process

  def round(self, *arguments, problem="", **order):
    with self.start(*arguments, **order) as process:
      result = json.load(process.stdout)
    check(problem in result.get("problem", "") and process.returncode == bool(problem), f"the round said {result}")
    return result

  def is_current(self, *arguments, **order):
    return self.round(*arguments, **order)["newest_ns"] == self.now_s * 10**9

  def append(self, lines, *options, log="demo"):
    self.nodes.quorate("append", log, *options, input=lines)
    self.nodes.wait_converged(log)

  def names(self, folder):
    return sorted(name for name in self.server.objects if f"/{folder}/" in name)

  def has_volume(self, group):
    return any(numbers[0] != numbers[1] for name in self.names(f"{group:08x}") for numbers in [name.split("/")[-1].split("-")])

  def verify(self):
    self.nodes.quorate_log("archive", "verify", self.server.url(), *self.access)

  def restored_end(self, moment_s=None):
    """The offset at which the restored log `demo` ends. The chain of digests vouches for its records."""
    target = f"{self.nodes.directory}/restored"
    moment = ("--at", datetime.datetime.fromtimestamp(moment_s, datetime.timezone.utc).strftime("%FT%TZ")) if moment_s else ()
    shutil.rmtree(target, ignore_errors=True)
    self.nodes.quorate_log("restore", "--archive", self.server.url(), *self.access, *moment, target, "--node", "1")
    self.nodes.quorate_log("verify", target)
    group, = json.loads(self.nodes.quorate_log("verify", "--json", "--group", "1", target))
    return group["first_offset"] + group["records"]

  def expect_whole(self):
    equal(self.restored_end(), self.nodes.end(), "the restored end")


@contextlib.contextmanager
def make():
  settings = {**tap.STEADY, "control": {"nodes": "1,2,3"}, "storage": {"journal": "1", "snapshot": "2M", "scrub": "0"}}
  with tap.small_cluster(settings, logs=("demo", "other:engine=paxos")) as nodes, buckets.Server() as server:
    nodes.start()
    site = Site(nodes, server)
    site.append(b"first\n", log="other")
    yield site


def packed(site):
  """packed entries, large ones and the gaps before strides arrive whole; few go into a bundle, and many into volumes"""
  site.append(b"lone\n" * 400, "--window", "1")
  wait_for(lambda: glob.glob(f"{site.nodes.data(1)}/group-00000001/*.pack"), 90, "a frame")
  site.append(LARGE * 25)
  check(site.is_current(), "the first point is not current")
  equal((len(site.names("bundles")), site.names("logs")), (1, []), "bundles and volumes")
  site.expect_whole()
  site.append(LARGE * 170)
  wait_settled(site.nodes, 1)
  equal((site.round()["marks"], [site.has_volume(group) for group in range(3)]), ([], [False, True, False]), "unwanted marks, and the volumes")
  equal(len(site.names("bundles")), 1, "bundles")
  site.expect_whole()


def killed(site):
  """a round that is killed at any request leaves an archive that another node continues"""
  for step in itertools.count():
    check(step < 30, "a round has too many requests")  # About 20; the audit's sample varies.
    site.append(b"%d\n" % step)
    site.server.faults = [None] * step + [buckets.STALL]
    with site.start(1 + step % 3, wanted=2**63 - 1 if step % 2 else 0) as process:
      wait_for(lambda: not site.server.faults or process.poll() is not None, 60, "the stalled request")
      process.kill()
    site.server.faults = []
    if process.returncode == 0:
      break
    if step % 2:
      check(site.is_current(1 + (step + 1) % 3), f"no new point after a kill at request {step}")
  site.verify()
  site.expect_whole()


def refused(site):
  """a full bucket, expired credentials and a wrong key are named, and advance no mark"""
  before = site.round(wanted=2**63 - 1)
  site.append(b"more\n")
  usual = buckets.Handler.apply
  with mock.patch.object(buckets.Handler, "apply", lambda request, verb, body: buckets.FULL if verb == "PUT" else usual(request, verb, body)):
    after = site.round(wanted=2**63 - 1, problem="quota")
  equal((sorted(after["marks"]), after["newest_ns"]), (sorted(before["marks"]), before["newest_ns"]), "the marks and the time")
  site.server.faults = [buckets.EXPIRED]
  check("marks" not in site.round(problem="expired"), "marks without a point")
  check("marks" not in site.round(key=new_key(), problem="wrong archive key"), "marks with a wrong key")
  site.round(url=site.server.url("bucket/elsewhere"), problem="lacks the object")


def damaged_objects(site):
  """a damaged point and a lost report cost only a repeated upload"""
  site.round()
  newest = site.names("points")[0]
  site.server.objects[newest] = site.server.objects[newest][:-1]
  del site.server.objects[site.names("reports")[0]]
  check(site.is_current(problem="is damaged"), "the archive is stuck")
  del site.server.objects[newest]
  site.expect_whole()


def stand_in(site):
  """no point passes a partition without a leader, and a follower stands in for a leader with a damaged entry"""
  check(not site.is_current(has_leader=False), "a point without leaders")
  site.append(LARGE, log="other")
  wait_settled(site.nodes, 1, "other")
  files = Segments(site.nodes.data(1), 2)
  entry = list(files.entries(site.nodes.replicas("other")[1]["commit"]))[-1]
  files.flip(entry, [300])
  check(not site.is_current(problem="other/0: entry"), "a point beyond the damage")
  equal([site.is_current(2, rank=1) for _ in range(3)], [False, False, True], "whether the follower has stood in")
  files.flip(entry, [300])
  site.expect_whole()


def window(site):
  """trimmed records and deleted logs stay for the window and then go, and a leap of the clocks deletes nothing at once"""
  site.round(wanted=2**63 - 1)
  first, end, moment_s = site.names("00000001")[0], site.nodes.end(), site.now_s
  with controld.Daemons(site.nodes) as daemons:
    daemons.start()
    daemons.wait_ready()
    site.nodes.quorate("log", "trim", "demo", "--before", str(end), "--yes")
  wait_for(lambda: not glob.glob(f"{site.nodes.data(1)}/group-00000001/{0:016x}.seg"), 90, "the first segment is gone")
  site.deleted, site.window_s = "other", 4 * INTERVAL_S
  site.now_s += 20 * INTERVAL_S
  site.round()
  equal(site.restored_end(moment_s), end, "the end before the trim")
  check(first in site.server.objects and site.names("00000002"), "objects have gone too early")
  for _ in range(32):
    site.append(b"later\n")
    oldest_s = site.round()["oldest_ns"] // 10**9
  equal((first in site.server.objects, site.names("00000002"), oldest_s), (False, [], site.now_s - site.window_s), "what is left")
  check(len(site.names("points")) <= 16 and len(site.names("bundles")) <= 24, "points or bundles pile up")
  site.verify()
  check(site.restored_end(oldest_s) > end, "the oldest time lacks records")
  site.expect_whole()


def emptied(site):
  """an archive begins at the snapshot of a log that was trimmed before"""
  site.server.objects = {"prefix/quorate-archive": b""}
  wait_for(site.is_current, 60, "a point")
  site.expect_whole()


def late_trim(site):
  """a partition whose slot lacks a trim begins with a volume, because no mark can hold that trim back"""
  site.server.objects, site.deleted = {"prefix/quorate-archive": b""}, None
  check(site.round(kept=1) and site.has_volume(2), "the partition is only in a bundle")


def late_offload(site):
  """a quiet partition gets a volume at once if a mark of the previous timeline has let its nodes offload"""
  site.server.objects = {"prefix/quorate-archive": b""}
  equal([site.round(gone=gone) and site.has_volume(2) for gone in (0, 1)], [False, True], "whether the partition has a volume")


def freed_bundled(site):
  """entries that the nodes have freed cost no restorable time if bundles have them"""
  site.server.objects = {"prefix/quorate-archive": b""}
  site.window_s = 7 * DAY_S
  oldest_ns = site.round(wanted=2**63 - 1)["oldest_ns"]
  start, slot = site.nodes.end(), Segments(site.nodes.data(1)).slot()
  segment = slot.settled_block // slot.segment_blocks
  for lines in (b"in a bundle of its own\n", LARGE * 130):
    site.append(lines)
    site.round()
  moment_s, end = site.now_s, site.nodes.end()
  with controld.Daemons(site.nodes) as daemons:
    daemons.start()
    daemons.wait_ready()
    site.nodes.quorate("log", "trim", "demo", "--before", str(end - 20), "--yes")
  wait_for(lambda: not os.path.exists(f"{site.nodes.data(1)}/group-00000001/{segment + 1:016x}.seg"), 90, "bundled entries are freed")
  site.round()
  equal(len(site.names("losses")), 1, "the skips")
  site.append(b"later\n")
  results = [site.round() for _ in range(3)]
  equal([(result["oldest_ns"], result.get("gap"), result.get("damage")) for result in results], [(oldest_ns, None, None)] * 3, "the times and the harm")
  equal((site.restored_end(oldest_ns // 10**9), site.restored_end(moment_s)), (start, end), "the earlier ends")
  site.expect_whole()
  site.verify()


def shared_credentials(_):
  """a daemon's rounds share one run of the credential process, and outlast its failure"""
  with buckets.Server() as server:
    runs, output = Path(server.directory.name, "runs"), Path(server.directory.name, "output")
    Path(server.credentials).write_text(f"credential_process = printf x >>{runs}; cat {output}")
    expiry = datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=1)
    output.write_text(json.dumps({"Version": 1, "AccessKeyId": buckets.KEY_ID, "SecretAccessKey": buckets.SECRET, "Expiration": expiry.isoformat()}))
    with archiving.running({"control": {"nodes": "1", "archive_credentials": server.credentials}}, server.url(), nodes=1) as (_, _, archive):
      archive.enable()
      before = runs.read_text()
      output.unlink()
      for _ in range(3):
        archive.wait_restorable()
      equal(runs.read_text(), before, "the runs")


if __name__ == "__main__":
  tap.run([packed, killed, refused, damaged_objects, stand_in, window, emptied, late_trim, late_offload, freed_bundled, shared_credentials], make)
