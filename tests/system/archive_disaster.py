#!/usr/bin/python3
"""All machines are lost, and the archive restores any time, or names what it lacks. QUORATE_RESTORES sets the number of times."""

import contextlib
import glob
import os
import pathlib
import random
import re
import time

import archiving
import controld
import gateways
import tap
from cluster import wait_for, wait_for_data
from restoring import BANK, LOGS, TRANSFERS_MAX, connect, pad, read, rebuild, restore, run_pipeline, source, transfer, wait_shortened, working
from tap import check, equal

SEED = int(os.environ.get("QUORATE_SEED", random.randrange(1 << 32)))
SNAPSHOTS = {"storage": {"snapshot": "2M"}}


def run_bank(site, count):
  def numbers():
    for count.value in range(TRANSFERS_MAX):
      yield count.value
      time.sleep(0.01)
  transfer(site.nodes, numbers())


def check_restored(site):
  """Let the pipeline finish. Returns the number of restored transfers."""
  nodes = site.nodes
  site.start()
  with working(run_pipeline, site):
    transfer(nodes, range(TRANSFERS_MAX, TRANSFERS_MAX + 20))  # these end every partition of the input
    wait_for_data(lambda: sum(number >= TRANSFERS_MAX for number in read(nodes, "output")) >= 20, 120, "the pipeline has reached the end")
  with connect(nodes) as client:
    wait_for_data(lambda: not client.undecided(), 60, "the pipeline's last commit")
  debits, credits, output = (read(nodes, log)[:-20] for log in (*BANK, "output"))
  check(debits == credits == list(range(len(debits))), f"torn or skipped transfers: {len(debits)} debits, {len(credits)} credits")
  check(output == credits, f"the pipeline has {len(output)} results, {len(set(output))} of them different, for {len(credits)} inputs")
  return len(debits)


def random_times():
  """A bank and a Kafka pipeline run while machines die, and continue from restores to random times"""
  chance, samples = random.Random(SEED), []
  tap.diag(f"QUORATE_SEED={SEED}")
  with gateways.running(LOGS, {**SNAPSHOTS, "control": {"nodes": "1,2,3"}}, security="key") as site, controld.Daemons(site.nodes) as daemons:
    nodes, archive = site.nodes, archiving.Archive(site.nodes)
    daemons.start()
    daemons.wait_ready()
    archive.enable()
    archive.wait_restorable()

    def work():
      def sample():
        samples.append((transfers.value, time.time(), transfers.value))
        return copies.value >= goal
      goal = copies.value + 20
      wait_for(sample, 120, "the pipeline commits")

    with working(run_bank, site) as transfers, working(run_pipeline, site) as copies:
      work()
      del samples[:-1]
      for node in chance.sample(nodes.nodes, 3):
        daemons.kill(node)
        nodes.kill(node)
        work()
        nodes.start(node)
        daemons.start(node)
        nodes.wait_healthy()
        work()
      archive.wait_restorable()
    nodes.quorate_log("archive", "verify", archive.url, "--archive-key", archive.key_file)
    settled = [nodes.quorate_log("restore", "--dry-run", *source(archive, moment), "--log", log).count("under way")
               for _, moment, _ in chance.choices(samples, k=20) for log in ("credits", "output")]
    tap.diag(f"partitions with transactions under way, in restores of one log: {settled}")
    for acknowledged, moment, begun in chance.choices(samples, k=int(os.environ.get("QUORATE_RESTORES", 20))):
      site.kill_all()
      said = rebuild(nodes, daemons, *source(archive, moment))
      count = check_restored(site)
      tap.diag(f"{acknowledged} transfers at {moment:.3f}, {count} restored")
      check(count <= begun + 1 and (count >= acknowledged or "the cut leaves out" in said), said)


@contextlib.contextmanager
def harmed(path, is_missing):
  data = path.read_bytes()
  path.unlink()
  if not is_missing:
    path.write_bytes(data[:-20] + bytes([data[-20] ^ 1]) + data[-19:])
  yield
  path.write_bytes(data)


def old_logs():
  """Trimmed and compacted logs and spilled records return, and a damaged or missing object is replaced or named"""
  logs = ("short:retention_bytes=4M", "table:compaction=on,compact_after=1ms", "large:record_max=1M")
  with archiving.running(SNAPSHOTS, nodes=1, logs=logs) as (nodes, daemons, archive):
    def contents():
      return nodes.end("short"), read(nodes, "table"), nodes.quorate("read", "large").stdout

    def age(number):
      nodes.quorate("append", "table", "--key", str(number), input=b"%d\n" % number)
      nodes.quorate("append", "large", input=b"%d" % number * 900000 + b"\n")
      for log in ("short", "table"):
        pad(nodes, log)
        wait_shortened(nodes, log)

    age(1)
    archive.enable()
    archive.wait_restorable()
    moments = [(contents(), time.time())]
    age(2)
    moments.append((contents(), archive.wait_restorable()))
    archive.wait_restorable()
    for expected, moment in moments:
      rebuild(nodes, daemons, *source(archive, moment))
      nodes.wait_healthy()
      check(contents() == expected, "the restored logs differ")
    wait_shortened(nodes, "short")
    nodes.stop()
    survive_damage(nodes, archive, source(archive, moment))


def survive_damage(nodes, archive, options):
  def ends(done):
    return re.findall(rb"offsets \d+ to (\d+)", done.stdout)

  verify = ("archive", "verify", archive.url, "--archive-key", archive.key_file)
  sound, outcomes = ends(nodes.quorate("restore", "--dry-run", *options)), set()
  nodes.quorate_log(*verify)
  for folder in ("logs/00000001", "bundles", "points"):
    paths = sorted(pathlib.Path(archive.directory).glob(f"*/*/{folder}/*-*-*"))
    for path, is_missing in [(path, way) for path in paths[:2] + paths[-2:-1] for way in (False, True)]:
      with harmed(path, is_missing):
        done = nodes.quorate("restore", "--dry-run", *options, check=False)
        outcomes.add(done.returncode)
        tap.diag(f"{folder}/{path.name} {'missing' if is_missing else 'damaged'}: status {done.returncode}")
        if not is_missing or done.returncode != 0:
          said = nodes.quorate_log(*verify, status=1)
          check(("missing" if is_missing else path.name) in said, said)
        if done.returncode == 0:
          equal(ends(done), sound, "the logs' ends")
        else:
          check(b"has a gap" in done.stderr, done.stderr)
          check("INCOMPLETE" in restore(nodes, *options, "--incomplete"), "the short partition is not named")
  equal(outcomes, {0, 1}, "the outcomes")


def held_back():
  """--incomplete reaches beyond a partition without a leader, and nodes get only their own partitions"""
  with archiving.running({"log lonely": {"replicas": "3"}}, logs=("demo", "lonely")) as (nodes, daemons, archive):
    archive.enable()
    nodes.quorate("append", "lonely", input=b"1\n")
    archive.wait_restorable()
    daemons.kill(3)
    nodes.kill(3)
    nodes.quorate("append", "demo", input=b"2\n")
    options = source(archive, time.time())

    def reaches():
      said = nodes.quorate("restore", "--dry-run", "--incomplete", *options, check=False).stdout
      return re.findall(rb"(\S+): INCOMPLETE", said) == [b"lonely/0"]

    wait_for(reaches, 60, "the other partitions are archived")
    check("--incomplete" in nodes.quorate_log("restore", "--dry-run", *options, status=1), "the option is not offered")
    said = rebuild(nodes, daemons, *options, "--incomplete")
    check(("once quorate-controld runs" in said) != pathlib.Path(nodes.data(3), "roster").exists(), said)
    equal([len(glob.glob(f"{nodes.data(node)}/group-00000002")) for node in nodes.nodes], [0, 0, 1], "the replicas of the lonely log")
    daemons.start()  # A restore writes no roster for a time at which a log had just changed.
    nodes.wait_healthy()
    equal([read(nodes, "lonely"), read(nodes, "demo")], [[1], [2]], "the records")


tap.run([random_times, old_logs, held_back])
