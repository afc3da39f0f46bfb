#!/usr/bin/python3
"""Logs with a local retention: clients read the offloaded records from a bucket, also under faults and after restores."""

import contextlib
import glob
import os
import re
import shutil
import subprocess
import time

import archiving
import buckets
import gateways
import machines
import tap
from cluster import wait_for, wait_for_data
from confluent_kafka.admin import AdminClient, NewTopic
from kafka_requests import bound
from restoring import connect, rebuild, source
from tap import check, equal

LOG = "long"
SETTINGS = {"storage": {"snapshot": "2M"}}
os.environ.update(AWS_ACCESS_KEY_ID=buckets.KEY_ID, AWS_SECRET_ACCESS_KEY=buckets.SECRET)


@contextlib.contextmanager
def running():
  with buckets.Server() as server, archiving.running(SETTINGS, server.url(timeout=1)) as (nodes, daemons, archive), gateways.Gateways(nodes) as site:
    site.server, site.daemons, site.archive, site.values = server, daemons, archive, []
    yield site


def append(site, count, size):
  values = [os.urandom(size // 2).hex().encode() for _ in range(count)]
  site.nodes.quorate("append", LOG, input=b"\n".join(values) + b"\n")
  site.values += values


def abort(site):
  """Append a transaction's records, and abort it."""
  end = site.nodes.end(LOG)
  with connect(site.nodes) as client, client.transactor() as transactor, contextlib.suppress(KeyError), transactor.transaction() as transaction:
    for _ in range(100):
      transaction.send(LOG, "aborted" * 1000)
    wait_for(lambda: site.nodes.end(LOG) > end, 60, "the log has uncommitted records")
    raise KeyError


def push_out(site):
  """Append until all that the log has now is offloaded."""
  def is_offloaded():
    append(site, 100, 10000)
    time.sleep(0.5)
    return site.archive.status().get("offloaded_records", 0) >= end

  end = site.nodes.end(LOG)
  wait_for(is_offloaded, 120, "records are offloaded")


def await_old_segments_gone(nodes):
  folder = f"group-{nodes.group(LOG)['group']:08x}"
  nodes.wait_everywhere(lambda node: not os.path.exists(f"{nodes.data(node)}/{folder}/{8:016x}.seg"), "old segments are gone")


def expect_all(site):
  check(site.nodes.quorate("read", LOG, "--timeout", "60").stdout.split() == site.values, "the records differ")


def volumes(site):
  """Those of the log, by their first offsets."""
  folder = f"/logs/{site.nodes.group(LOG)['group']:08x}/"
  names = [(name, name.split("/")[-1].split("-")) for name in list(site.server.objects) if folder in name]
  return {int(numbers[3], 16): name for name, numbers in sorted(names) if numbers[3] < numbers[4]}


def offloading(site):
  """A topic with remote storage keeps everything until it is archived, and then leaves the nodes' disks"""
  nodes, admin = site.nodes, AdminClient({"bootstrap.servers": site.bootstrap(), "log_level": 0})
  config = {"remote.storage.enable": "true", "local.retention.bytes": "1000000", "max.message.bytes": "4000000"}
  wait_for(lambda: not admin.create_topics([NewTopic(LOG, 1, 3, config=config)])[LOG].exception(60), 60, "the topic")
  append(site, 2000, 100)
  abort(site)
  append(site, 1, 3000000)
  site.moment_s, site.moment_offset = time.time(), nodes.end(LOG)
  append(site, 2000, 10000)
  wait_for(lambda: b"NO ARCHIVE" in nodes.quorate("status", check=False).stdout, 60, "the warning")
  site.archive.enable("--window", "1h", interval="1s")
  push_out(site)
  await_old_segments_gone(nodes)
  with site.connect() as kafka:
    def has_tiers():
      local = site.archive.status()["offloaded_records"]
      return [bound(kafka, LOG, time_ms)[1] for time_ms in (-2, -4, -5, -6)] == [0, local, local - 1, local]

    wait_for(has_tiers, 60, "ListOffsets shows where the local log begins")
  check(b"restorable up to" in nodes.quorate("status", check=False).stdout, "the status lacks the archive")
  for words in (["disable", "--yes"], ["enable", site.server.url("bucket/other")]):
    check(b"only the current archive" in nodes.quorate("archive", *words, check=False).stderr, f"{words} is not refused")
  check(b"cannot be compacted" in nodes.quorate("log", "alter", LOG, "--compaction", "on", check=False).stderr, "compaction is not refused")


def faults(site):
  """A bucket that is down, or has a damaged or missing volume, delays readers and makes them skip nothing"""
  objects, name = site.server.objects, volumes(site)[0]
  intact = objects[name]
  for fault, stored in ((buckets.SLOW_DOWN, intact), (None, intact[:5000] + bytes([intact[5000] ^ 1]) + intact[5001:]), (None, None)):
    objects.pop(name)
    objects.update({name: stored} if stored else {})
    site.server.fault = fault
    done = site.nodes.quorate("read", LOG, "--timeout", "2", check=False)
    check(done.returncode == 1 and not done.stdout, f"the read gave {done.returncode}: {done.stderr}")
    with site.connect() as kafka:
      kafka.send_fetch(LOG, {0: 0}, wait_ms=500)
      error, _, data = kafka.receive_fetch()[0]
      check(error in (0, gateways.NOT_LEADER) and not data, f"Kafka's error is {error}")
    moment_s = time.time()
    append(site, 1, 10)
    equal(site.nodes.quorate("read", LOG, "--since", f"@{moment_s:.6f}").stdout.split(), site.values[-1:], "a search for a recent time")
  check("missing" in site.nodes.quorate_log("archive", "verify", *source(site.archive)[1:], status=1), "verify names no volume")
  advice = f"ARCHIVE UNREADABLE on node ., a moment ago: {LOG}/0: .* continues at offset {min(volumes(site))}:"
  wait_for(lambda: site.nodes.quorate("read", LOG, "--timeout", "1", check=False) and
           any(re.search(advice, str(site.daemons.api(node).get("/v1/archive"))) for node in site.nodes.nodes), 60, "a daemon says why")
  objects[name] = intact
  site.nodes.wait_everywhere(lambda node: "DAMAGED" not in str(site.daemons.api(node).get("/v1/archive")), "the loss has ended")


def reading(site):
  """The library, HTTP and Kafka read the same records, also by time, and without the aborted ones"""
  site.server.delay_s = 0.03
  first = site.nodes.quorate("read", LOG, "--since", f"@{site.moment_s:.6f}", "--count", "1").stdout
  equal(first.strip(), site.values[2001], "the first record after the moment")
  with site.connect(2) as kafka:
    equal(wait_for_data(lambda: [found for found in [kafka.search(LOG, int(site.moment_s * 1000))] if not found[0]], 60, "a search")[0][2], site.moment_offset,
          "Kafka's offset")
  expect_all(site)
  kcat = subprocess.run(["kcat", "-Ceq", "-b", site.bootstrap(), "-t", LOG], capture_output=True, check=True, timeout=120)
  check(kcat.stdout.split() == site.values, "Kafka's records differ")
  http = subprocess.run(["curl", "-qs", "--unix-socket", glob.glob(f"{site.nodes.directory}/**/control-1.sock", recursive=True)[0],
                         f"http://localhost/v1/logs/{LOG}/records?from=0&limit=1"], capture_output=True, check=True, timeout=120)
  check(site.values[0] in http.stdout, http.stdout)
  site.server.delay_s = 0


def restores(site):
  """A restore takes only the local part, and its cluster reads none of the entries that it has cut off; also twice"""
  site.kill_all()
  for _ in range(2):
    count, moment_s, timeline = len(site.values), time.time(), site.archive.status()["timeline"]
    push_out(site)
    site.archive.wait_restorable()
    said = rebuild(site.nodes, site.daemons, *source(site.archive, moment_s), "--timeline", timeline)
    del site.values[count:]
    site.daemons.start()
    site.archive.wait_restorable()
    await_old_segments_gone(site.nodes)  # A young timeline restores all that was local at its start.
    site.archive.enable("--new-timeline", interval="1s")
    push_out(site)
    expect_all(site)
  check("stay in the archive" in said, said)
  site.timeline = ("--timeline", site.archive.status()["timeline"])
  check("NEEDS EARLIER" in site.nodes.quorate_log("archive", "list", *source(site.archive)[1:], *site.timeline), "the list")
  site.nodes.quorate_log("archive", "verify", *source(site.archive)[1:], *site.timeline)


def backup(site):
  """A cluster that is restored from a backup finds its offloaded records too"""
  file = f"{site.nodes.directory}/backup"
  site.nodes.wait_converged(LOG)
  check("offloaded" in site.nodes.quorate_log("backup", site.nodes.data(1), "--local-only", "-o", file), "the backup does not say what it lacks")
  rebuild(site.nodes, site.daemons, file)
  site.daemons.start()
  site.archive.wait_restorable()
  expect_all(site)


def overtaken(site):
  """A backup has all records, also if the node offloads its own ones during the download"""
  while len(site.values) < 3000:
    push_out(site)
  count, file = len(site.values), f"{site.nodes.directory}/backup"
  with site.nodes.popen("backup", site.nodes.data(1), stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as process:
    data = process.stdout.read(4096)
    push_out(site)
    push_out(site)
    rest, said = process.communicate(timeout=120)
  equal(process.returncode, 0, said.decode())
  equal((data + rest).count(site.values[0][:100]), 1, "the copies of the first record")
  with open(file, "wb") as backup_file:
    backup_file.write(data + rest)
  check("sound" in site.nodes.quorate_log("restore", "--check", file), "the backup is not sound")
  check(site.values[count - 1][:100] in rest, "the backup lacks the node's own records")


def deleted(site):
  """A log that is deleted between two rounds comes back whole, with its offloaded records"""
  nodes, folder = site.nodes, f"{site.nodes.directory}/rescued"
  site.archive.enable(interval="1h")
  append(site, 1, 10)
  nodes.quorate("log", "delete", LOG, "--yes")
  site.archive.enable(interval="1s")
  site.archive.wait_restorable()
  said = nodes.quorate_log("restore", *source(site.archive), "--timeline", site.archive.status()["timeline"], "--log", LOG, "--members", "1", folder, "--node",
                           "1")
  shutil.move(glob.glob(f"{folder}/group-*")[0], nodes.data(1))
  nodes.quorate(*re.search("quorate (log create .*)", said)[1].replace("NAME", LOG).replace("MEMBERS", "1").split(), "--local-bytes", "1M")
  expect_all(site)


def trimming(site):
  """A trim in the offloaded part deletes the volumes before it once the window has passed, and no others"""
  push_out(site)
  before, count = site.nodes.end(LOG) + 5, len(site.values) + 5
  push_out(site)
  push_out(site)
  site.archive.enable("--window", "2s", interval="500ms")
  site.nodes.quorate("log", "trim", LOG, "--before", str(before), "--yes")
  wait_for(lambda: time.sleep(0.5) or 0 not in volumes(site), 120, "the first volume is deleted")
  del site.values[:count]
  expect_all(site)


def compacted(site):
  """A log that was compacted says why it stays local, and offloads once its base is trimmed"""
  nodes = site.nodes
  nodes.quorate("log", "delete", LOG, "--yes")
  nodes.quorate("log", "create", LOG, "--nodes", "3", "--compaction", "on", "--compact-every", "1s")
  nodes.quorate("append", LOG, "--key", "k", input=b"%010000d\n" % 0 * 50 + b"last\n")
  wait_for_data(lambda: nodes.quorate("read", LOG).stdout == b"last\n", 120, "the compaction")
  nodes.quorate("log", "alter", LOG, "--compaction", "off", "--local-bytes", "1M", "--yes")
  wait_for(lambda: re.search("NOT OFFLOADING: long/0 .* offset 51;", str(nodes.quorate("status", check=False))), 60, "the warning")
  nodes.quorate("log", "trim", LOG, "--before", "51", "--yes")
  site.values.clear()
  push_out(site)
  expect_all(site)


def grown(site):
  """An added partition offloads too, and a group reads each offloaded record once, in two sittings"""
  nodes, before, values = site.nodes, site.archive.status()["offloaded_records"], []

  def is_offloaded():
    values.extend(os.urandom(5000).hex().encode() for _ in range(100))
    nodes.quorate("append", "grown", "-p", "1", input=b"\n".join(values[-100:]) + b"\n")
    site.archive.wait_restorable()
    return site.archive.status()["offloaded_records"] >= before + 200

  nodes.quorate("log", "create", "grown", "--local-bytes", "1M")
  nodes.quorate("log", "alter", "grown", "--partitions", "2", "--yes")
  wait_for(is_offloaded, 120, "records are offloaded")
  read = [nodes.quorate("read", "grown", "--consumer-group", "g", "--timeout", "60", *options).stdout.split() for options in (["--count", "50"], [])]
  check(read == [values[:50], values[50:]], f"the sittings got {len(read[0])} and {len(read[1])} of {len(values)} records, or other ones")
  nodes.quorate("log", "delete", "grown", "--yes")


def machine_logs(site):
  """A state machine's commands are neither compacted nor offloaded, although its log has those settings"""
  nodes, command = site.nodes, os.urandom(5000).hex().encode() + b"\n"
  logs = {"compacted": ["--compaction", "on", "--compact-every", "1s"], "offloaded": ["--local-bytes", "1M"]}
  with connect(nodes) as client:
    for name, settings in logs.items():
      for log in (f"{name}-machine", name):
        nodes.quorate("log", "create", log, "--partitions", "3", *settings)
      equal(machines.count_in(client, f"{name}-machine"), 0, "the commands of a new machine")
      for log in (f"{name}-machine", name):
        nodes.quorate("append", log, "-p", "1", "--key", "k", input=command * 800)
    wait_for_data(lambda: nodes.quorate("read", "compacted").stdout == command, 120, "an ordinary log is compacted")
    wait_for(lambda: nodes.replicas("offloaded", 1)[1]["log_bytes"] < 800 * len(command), 120, "an ordinary log is offloaded")
    for name in logs:
      equal(machines.count_in(client, f"{name}-machine"), 800, f"the commands of the {name} machine")
      check(nodes.replicas(f"{name}-machine", 1)[1]["log_bytes"] > 800 * len(command), f"the {name} machine's log has shrunk")
  nodes.quorate("log", "delete", "offloaded", "--yes")


def decline_deletion(site):
  """Returns what the terminal shows."""
  keyboard, terminal = os.openpty()
  os.write(keyboard, b"no\n")
  equal(site.nodes.popen("log", "delete", LOG, stdin=terminal, stderr=terminal).wait(60), 1, "the exit status")
  return os.read(keyboard, 4096)


def outage(site):
  """A deletion warns of a failing archive before it asks, and is refused; a partition that is down keeps the archive on"""
  site.server.fault = buckets.EXPIRED
  site.nodes.wait_everywhere(lambda node: "ARCHIVE FAILS" in str(site.daemons.api(node).get("/v1/archive")), "the failure")
  check(re.search(b"(?s)the archive fails.*to continue: ", said := decline_deletion(site)), said)
  site.nodes.quorate("append", LOG, input=b"not archived\n")
  check(b"was not deleted: the archive does not have" in (said := site.nodes.quorate("log", "delete", LOG, "--yes", check=False).stderr), said)
  site.nodes.kill(3)
  wait_for(lambda: site.archive.status().get("offloaded_records") == 0, 60, "no node knows of offloaded records")
  check(b"only the current archive" in site.nodes.quorate("archive", "disable", "--yes", check=False).stderr, "disabling is not refused")


if __name__ == "__main__":
  tap.run([offloading, faults, reading, restores, backup, overtaken, deleted, trimming, compacted, grown, machine_logs, outage], running)
