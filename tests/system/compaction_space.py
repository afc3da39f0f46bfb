#!/usr/bin/python3
"""A base is no larger than its records were, however their producer compressed them, and it fills no disk."""

import contextlib
import json
import os
import pathlib
import random
import subprocess
import urllib.request

import confluent_kafka

import gateways
import smalldisk
import tap
from cluster import Daemons, Problem, wait_for, wait_for_data
from tap import Skip, check, equal

MIB = 1 << 20
# No segment is deleted before the second snapshot, so a small log grows by exactly its base.
SETTINGS = {"control": {"nodes": "1,2,3", "spare": "16"}, "storage": {"snapshot": "2M", "segments_ahead": "1"}}


@contextlib.contextmanager
def running():
  with gateways.running(("demo",), SETTINGS) as site, Daemons(site.nodes) as site.daemons:
    site.daemons.start()
    yield site


def log_bytes(nodes, log):
  return max(replica["log_bytes"] for replica in nodes.replicas(log).values())


def first_offset(nodes, log):
  return json.loads(nodes.quorate("read", log, "--count", "1", "-o", "json").stdout)["offset"]


def profiles(count):
  pick = random.Random(1).choice
  return [json.dumps([{"name": f"channel_{field}", "state": pick(("on", "off", "daily"))} for field in range(20)]).encode() for _ in range(count)]


def write(site, log, values, codec):
  """Only the record at offset 0 is superseded."""
  site.nodes.quorate("log", "create", log)
  producer = confluent_kafka.Producer({"bootstrap.servers": site.bootstrap(), "compression.type": codec, "linger.ms": 500, "batch.size": 200000,
                                       "enable.idempotence": True})
  for key, value in [(0, b"old"), *enumerate(values)]:
    producer.produce(log, value, b"%d" % key)
  equal(producer.flush(120), 0, "the records that are still pending")
  return log_bytes(site.nodes, log)


def compact(nodes, log, *options):
  nodes.quorate("log", "alter", log, "--compaction", "with-retention", "--compact-every", "1s", *options, "--yes")


def codecs(site):
  """With each codec, and with tiny records, the base is no larger than the log, and a retention below the plain size deletes nothing"""
  texts, tiny = profiles(8000), [b"%d" % (number * number % 97) for number in range(70000)]
  for log, values in (("lz4", texts), ("gzip", texts), ("zstd", texts), ("none-tiny", tiny), ("zstd-tiny", tiny)):
    before = write(site, log, values, log.partition("-")[0])
    compact(site.nodes, log, "--retention-bytes", "2M")
    wait_for_data(lambda: first_offset(site.nodes, log) != 0, 120, f"{log} is compacted")
    base = log_bytes(site.nodes, log) - before
    tap.diag(f"{log}: {before >> 10} KiB as written, {base >> 10} KiB as a base")
    check(base <= before * 9 / 8 + 65536, f"{log} had {before} bytes, and its base takes {base}")
    check(site.nodes.quorate("read", log).stdout.splitlines() == values, f"the values of {log} differ")
    consumer = confluent_kafka.Consumer({"bootstrap.servers": site.bootstrap(), "group.id": "none", "enable.auto.commit": False})
    consumer.assign([confluent_kafka.TopicPartition(log, 0, 1001)])
    check([record.value() for record in consumer.consume(5000, 60)] == values[1000:6000], f"Kafka's values of {log} differ")
    consumer.close()


def retention(site):
  """Retention by size goes by stored bytes, although the old records compress far worse than the new ones"""
  noise = random.Random(2)
  values = [noise.randbytes(1000).hex().encode() for _ in range(3000)] + [b"x" * 2000] * 10000
  write(site, "mixed", values, "zstd")
  compact(site.nodes, "mixed", "--retention-bytes", "2M")
  wait_for_data(lambda: first_offset(site.nodes, "mixed") != 0, 120, "the log is compacted")
  first = first_offset(site.nodes, "mixed")
  check(700 < first < 1200, f"the log begins at {first}, and not after a third of its 3 MB of noise")


def full_disk(_):
  """A base that does not fit is not begun, so appends go on; it is written once there is room"""
  if reason := smalldisk.unavailable():
    raise Skip(reason)
  with tap.small_cluster({**SETTINGS, "control": {"nodes": "1", "spare": "4"}}, nodes=1) as nodes, contextlib.ExitStack() as stack:
    try:
      disk = smalldisk.SmallDisk(os.path.join(nodes.directory, "image"), nodes.data(1), 256 * MIB)
    except Problem as problem:
      raise Skip(problem) from None
    stack.callback(disk.umount)
    stack.callback(nodes.close_processes)
    nodes.start()
    daemons = stack.enter_context(Daemons(nodes))
    daemons.start()
    noise = random.Random(3)
    nodes.quorate("log", "create", "table")
    nodes.quorate("append", "table", "-K", ":", input=b"".join(b"%d:%s\n" % (key, noise.randbytes(5000).hex().encode()) for key in [0, *range(4000)]))
    check(disk.fill(8 * MIB), "the disk is full already")

    def metric(name):
      with urllib.request.urlopen(f"http://{daemons.address(1)}/metrics", timeout=60) as page:
        return next(float(line.split()[-1]) for line in page if line.startswith(name))

    before = log_bytes(nodes, "table")
    compact(nodes, "table")
    wait_for(lambda: metric(b"quorate_control_failed_compactions"), 120, "a round fails")
    nodes.quorate("append", "table", input=b"more\n")
    check(log_bytes(nodes, "table") < before + MIB, "the round has left pieces behind")
    disk.free()
    wait_for_data(lambda: first_offset(nodes, "table") == 1, 120, "the log is compacted")


def pretend_memory_limit(stack, limit):
  """Cover the cgroups' files in this mount namespace, so that the kernel enforces nothing."""
  subprocess.run(["mount", "-t", "tmpfs", "none", "/sys/fs/cgroup"], check=True)
  stack.callback(subprocess.run, ["umount", "/sys/fs/cgroup"], check=True)
  for _, controllers, path in (line.split(":", 2) for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines()):
    if controllers in ("", "memory"):
      folder = pathlib.Path(f"/sys/fs/cgroup/{controllers}{path}")
      folder.mkdir(parents=True, exist_ok=True)
      (folder / "memory.max").write_text(f"{limit}\n")
      (folder / "memory.stat").write_text(f"hierarchical_memory_limit {limit}\n")


def memory_limit(_):
  """Keys that exceed the memory limit of the daemon's cgroup are compacted in several rounds"""
  if reason := smalldisk.unavailable():
    raise Skip(reason)
  limit = 64 * MIB
  with tap.small_cluster({**SETTINGS, "control": {"nodes": "1", "spare": "4"}}, nodes=1) as nodes, contextlib.ExitStack() as stack:
    nodes.start()
    pretend_memory_limit(stack, limit)
    daemons = stack.enter_context(Daemons(nodes))
    daemons.start()
    nodes.quorate("log", "create", "table")
    nodes.quorate("append", "table", "-K", ":", input=b"".join(b"%08000d:value\n" % key for key in [*range(9000), 0]))

    def peak():
      return int(pathlib.Path(f"/proc/{daemons.processes[1].pid}/status").read_text().split("VmHWM:")[1].split()[0]) << 10

    before = peak()
    compact(nodes, "table")
    wait_for_data(lambda: first_offset(nodes, "table") == 1, 120, "the last key has replaced the first")
    tap.diag(f"the daemon has grown by {(peak() - before) // MIB} MiB")
    check(peak() - before < limit, "the daemon has exceeded its limit")


tap.keep_mounts_private()
tap.run([codecs, retention, full_disk, memory_limit], running)
