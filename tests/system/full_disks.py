#!/usr/bin/env python3
"""A disk that has filled up gets its space back, and appends resume without an operator."""

import contextlib
import datetime
import glob
import os
import random
import subprocess
import time

import tap  # first: it makes scripts/ importable
import archiving
import controld
import smalldisk
from cluster import Problem, wait_for
from tap import Skip, check, equal

MIB = 1 << 20
NOISE = random.Random(1)


@contextlib.contextmanager
def on_small_disks(count, size_mib, kind="ext4", storage=None, **options):
  """Yields the started nodes, their daemons, and their disks."""
  if reason := smalldisk.unavailable(kind):
    raise Skip(reason)
  settings = {"control": {"nodes": ",".join(str(node + 1) for node in range(count)), "spare": "8"},
              "storage": {"snapshot": "2M", "segments_ahead": "1", "window": "2M", **(storage or {})}}
  with tap.small_cluster(settings, nodes=count, **options) as nodes, contextlib.ExitStack() as stack:
    disks = []
    for node in range(1, count + 1):
      try:
        disks.append(smalldisk.SmallDisk(os.path.join(nodes.directory, f"image{node}"), nodes.data(node), size_mib * MIB, kind))
      except Problem as problem:
        raise Skip(problem) from None
      stack.callback(disks[-1].umount)
    stack.callback(nodes.close_processes)
    nodes.start()
    daemons = stack.enter_context(controld.Daemons(nodes))
    daemons.start()
    daemons.wait_ready()
    yield nodes, daemons, disks


def noise(count, size_bytes=1000):
  return b"".join(NOISE.randbytes(size_bytes // 2).hex().encode() + b"\n" for _ in range(count))


def appends(nodes, log, lines, *options, timeout_s=60):
  """True if all lines were acknowledged in time."""
  try:
    return nodes.quorate("append", log, *options, input=lines, check=False, timeout=timeout_s).returncode == 0
  except subprocess.TimeoutExpired:
    return False


def compaction(_):
  """A compacted log that has filled all disks while no daemon ran is compacted from the reserves, and keeps every key"""
  with on_small_disks(3, 512) as (nodes, daemons, disks):
    nodes.quorate("log", "create", "state", "--compaction", "on", "--compact-after", "1ms")
    daemons.close()
    # The base exceeds the log's ready space, and the part of a segment that a round may always try.
    table = b"".join(b"%d:%s\n" % pair for pair in enumerate(noise(6000).splitlines()))
    for _ in range(5):
      nodes.quorate("append", "state", "-K", ":", input=table)
    nodes.wait_converged("state")
    for disk in disks:
      check(disk.fill(MIB), "the disk is full already")
    check(not all(appends(nodes, "state", table, "-K", ":", timeout_s=5) for _ in range(4)), "the disks do not fill")
    daemons.start()
    wait_for(lambda: sum(disk.free_bytes() > 8 * MIB for disk in disks) >= 2, 120, "the disks have space again")
    nodes.quorate("append", "state", "-K", ":", input=b"last:1\n")
    values = nodes.quorate("read", "state").stdout.splitlines()
    equal(sorted(values), sorted([b"1", *(line.partition(b":")[2] for line in table.splitlines())]), "the values")
    nodes.wait_converged("state")


def large_base(_):
  """Appends stop while the disks still have room for a base that far exceeds the reserves, and resume after its round"""
  with on_small_disks(3, 256) as (nodes, daemons, disks):
    nodes.quorate("log", "create", "state", "--compaction", "on", "--compact-after", "1ms")
    daemons.close()
    table = b"".join(b"%d:%s\n" % pair for pair in enumerate(noise(24000).splitlines()))  # 12 MB if packed; a reserve has 4 MB
    for _ in range(3):
      nodes.quorate("append", "state", "-K", ":", input=table)
    check(not all(appends(nodes, "state", table, "-K", ":", timeout_s=5) for _ in range(12)), "the disks do not fill")
    nodes.stop()  # A restart must not forget the room.
    nodes.start()
    check(not all(appends(nodes, "state", table, "-K", ":", timeout_s=5) for _ in range(12)), "the disks do not fill again")
    daemons.start()
    wait_for(lambda: sum(disk.free_bytes() > 160 * MIB for disk in disks) >= 2, 120, "the disks have space again")
    nodes.quorate("append", "state", "-K", ":", input=b"last:1\n")
    values = nodes.quorate("read", "state").stdout.splitlines()
    check(set(values) == {b"1", *(line.partition(b":")[2] for line in table.splitlines())}, "the values differ")


def large_live_data(_):
  """A compacted partition that lacks the room for its next round stops alone: other logs, also small compacted ones, use the free space"""
  with on_small_disks(1, 256) as (nodes, daemons, (disk,)):
    nodes.quorate("log", "create", "plain")
    for log in ("large", "small"):
      nodes.quorate("log", "create", log, "--compaction", "on")
    daemons.close()  # A round would be using the room that this test measures.

    def table(number, count):
      return b"".join(b"%d-%d:%s\n" % (number, *pair) for pair in enumerate(noise(count).splitlines()))

    check(not all(appends(nodes, "large", table(number, 8000), "-K", ":", timeout_s=10) for number in range(30)), "the large log does not stop")
    check(disk.free_bytes() > 64 * MIB, "no room is left for a round")
    check(appends(nodes, "plain", noise(20000), timeout_s=30), f"another log stops with {disk.free_bytes() // MIB} MiB free")
    check(appends(nodes, "small", table(0, 2000), "-K", ":", timeout_s=30), "a small compacted log stops")
    said = nodes.quorate("status", check=False).stderr
    check(b"large/0 on node 1" in said and b"the disk of node 1 is full" not in said, said)


def archive_outage(_):
  """While the archive fails, a full disk frees expired records and no others, and every advertised time restores"""
  with on_small_disks(1, 128, security="key") as (nodes, daemons, (disk,)):
    archive = archiving.Archive(nodes)
    access = (archive.url, "--archive-key", archive.key_file)

    def restores(moment_s, *options):
      moment = datetime.datetime.fromtimestamp(moment_s, datetime.timezone.utc).strftime("%FT%T.%fZ")
      return subprocess.run([nodes.binary("quorate"), "restore", "--archive", *access, "--at", moment, "--dry-run", *options], capture_output=True,
                            timeout=60, check=False).returncode == 0

    def gap_metric():
      return next(float(line.split()[-1]) for line in daemons.api(1).ask("get", "/metrics").body.splitlines() if line.startswith(b"quorate_archive_gap{"))

    archive.enable()
    nodes.quorate("log", "create", "orders", "--local-bytes", "1M")
    nodes.quorate("log", "create", "ledger", "--retention-bytes", "1M", "--archive-hold", "always")
    nodes.quorate("log", "create", "clicks", "--retention-bytes", "2M")
    nodes.quorate("append", "clicks", input=noise(100))
    before_s = archive.wait_restorable()
    equal(gap_metric(), 0, "the metric before the outage")
    os.rename(archive.directory, archive.directory + ".away")
    with open(archive.directory, "wb"):
      pass
    nodes.quorate("log", "create", "late", "--retention-bytes", "1M")
    orders = noise(6000)
    for log in ("orders", "ledger", "late"):
      nodes.quorate("append", log, input=orders)
    during_s = time.time()
    disk.fill(16 * MIB)
    for log in ["clicks"] * 12 + ["late"] * 4:
      check(appends(nodes, log, orders), "appends wait for the archive")
    check(nodes.quorate("read", "orders").stdout == orders, "records that await offloading are gone")
    check(os.path.exists(f"{nodes.data(1)}/group-{nodes.group('ledger')['group']:08x}/{0:016x}.seg"), "a log that always waits has lost its start")

    disk.free()
    os.unlink(archive.directory)
    os.rename(archive.directory + ".away", archive.directory)
    archive.wait_restorable(archive.wait_restorable() + 4)  # Audits have then met every partition.
    status = archive.status()
    equal([problem.partition(":")[0] for problem in status["problems"]], ["ARCHIVE GAP"], "the problems")
    equal(gap_metric(), 1, "the metric after the outage")
    check(during_s * 1000 < status["oldest_ms"] <= status["newest_ms"], f"the advertised times are {status}")
    equal([restores(moment_s) for moment_s in (before_s, during_s, status["oldest_ms"] / 1000, status["newest_ms"] / 1000)], [True, False, True, True],
          "whether the times before, during and after the outage restore")
    check(not restores(during_s, "--log", "late"), "a log that began in the outage restores without its records of that time")
    check(restores(during_s, "--log", "orders"), "a log without a gap does not restore by itself")
    check("GAP" in str(nodes.quorate_log("archive", "verify", *access)), "verify hides the gap")
    nodes.wait_healthy()


def copy_on_write(_):
  """On btrfs, where an overwrite needs space, appends resume when space returns, with the journal and without"""
  for journal in ("0", "1"):
    with on_small_disks(1, 300, "btrfs", {"journal": journal}) as (nodes, _, (disk,)):
      lines = noise(20, 100)
      nodes.quorate("append", "demo", "--window", "1", input=lines)
      for _ in range(6):  # Each time, the node may release its reserve.
        disk.fill_to_the_last_byte()
        if not appends(nodes, "demo", noise(10, 100) + noise(3, 200000), "--window", "1", timeout_s=3):
          break
      else:
        check(False, "the disk does not fill")
      disk.free()
      check(appends(nodes, "demo", b"last\n"), f"appends do not resume with journal = {journal}")
      records = nodes.quorate("read", "demo").stdout
      check(records.startswith(lines) and records.endswith(b"last\n"), "records are missing")


def inflated_copy(_):
  """A directory that was copied without its holes shrinks again, and serves the same records"""
  with on_small_disks(1, 256, storage={"segment": "4M"}) as (nodes, daemons, _):
    def paths():
      return glob.glob(f"{nodes.data(1)}/group-{1:08x}/0*")

    def taken_mib():
      return int(subprocess.run(["du", "-sB1", f"{nodes.data(1)}/group-{1:08x}"], capture_output=True, check=False).stdout.split()[0]) / MIB

    for _ in range(2):  # The dense spans leave holes in the files of frames.
      nodes.quorate("append", "demo", input=noise(1500))
      nodes.quorate("append", "demo", "--window", "1", input=noise(900, 100))
    records = nodes.quorate("read", "demo").stdout
    daemons.close()
    wait_for(lambda: taken_mib() < 7, 120, "the log is packed, and has returned its ready space")
    nodes.stop()
    before = taken_mib()
    for path in paths():
      with open(path, "r+b") as file:
        content = file.read()
        file.seek(0)
        file.write(content)
        os.fsync(file.fileno())
    check(taken_mib() > 2.5 * before, f"the copy of {before} MiB takes only {taken_mib()} MiB")
    nodes.start()
    wait_for(lambda: taken_mib() < before + 0.5, 120, f"the log takes {before} MiB again")
    check(nodes.quorate("read", "demo").stdout == records, "the records differ")
    nodes.stop()
    nodes.quorate_log("verify", nodes.data(1))


def reassignment(_):
  """A reassignment to a nearly full disk is refused, and one whose disk fills up later waits for room"""
  def reassign(node):
    return api.ask("post", "/v1/reassignments", {"groups": [{"group": partition()["group"], "replicas": [node]}]})

  def partition():
    return api.get("/v1/logs/moved?fresh=1")["partitions"][0]

  def is_full(node):
    load, = (one for one in api.ask("post", "/v1/rebalance?dry_run=1", {}).json["nodes"] if one["node"] == node)
    return load["used_bytes"] > 0.9 * load["capacity_bytes"]

  with on_small_disks(3, 256) as (nodes, daemons, disks):
    api = daemons.api(1)
    nodes.quorate("log", "create", "moved", "--nodes", "1")
    disks[1].fill(20 * MIB)
    wait_for(lambda: is_full(2), 60, "the daemon sees the full disk")
    refused = reassign(2)
    check(refused.status == 409 and refused.json["lacks"] == "capacity" and "over 90% full" in refused.json["detail"], repr(refused))
    nodes.stop(3)
    wait_for(lambda: api.get("/v1/nodes/3?fresh=1")["state"] != "up", 60, "node 3 is down")
    begun = reassign(3)
    equal(begun.status, 202, repr(begun))
    disks[2].fill(20 * MIB)
    nodes.start(3)
    wait_for(lambda: "over 90% full" in api.get(f"/v1/operations/{begun.json['id']}")["text"], 60, "the move waits for room")
    equal(partition()["members"], {"voters": [1], "voters_outgoing": [], "learners": []}, "the members")
    disks[2].free()
    wait_for(lambda: partition()["members"]["voters"] == [3], 60, "the partition has moved")


tap.keep_mounts_private()
tap.run([compaction, large_base, large_live_data, archive_outage, copy_on_write, inflated_copy, reassignment])
