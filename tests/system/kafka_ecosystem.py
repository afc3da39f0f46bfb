#!/usr/bin/python3
"""Clients from other registries than Debian's, and rsyslog, against the gateways, unchanged.

Each client has a program in ecosystem/, which reads one scenario as JSON. The program creates a topic, and sends each round of records with a new
idempotent or transactional producer. It then prints the topic twice, as a member of two groups. The second group commits in a transaction.
"""

import contextlib
import functools
import json
import os
import shutil
import struct
import subprocess
import sys

import gateways
import tap
from cluster import Daemons, mortal, wait_for_data
from tap import equal

FOLDER = os.path.join(tap.SOURCE, "tests", "system", "ecosystem")
WORK = os.path.abspath(os.path.join(tap.BUILD, "tests", "ecosystem"))
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")  # by their numbers in a batch
RSYSLOG = """
global(workDirectory="{directory}" processInternalMessages="on")
module(load="imfile")
module(load="omkafka")
template(name="line" type="string" string="%msg%")
input(type="imfile" file="{directory}/lines" tag="test" ruleset="kafka")
ruleset(name="kafka") {{
  action(type="omkafka" broker={brokers} topic="syslog" template="line" confParam=["enable.idempotence=true", "compression.codec=lz4"])
}}
action(type="omfile" file="{directory}/rsyslog.out")
"""


@contextlib.contextmanager
def running():
  shutil.copytree(FOLDER, WORK, dirs_exist_ok=True)
  with gateways.running(("syslog",), {"control": {"nodes": "1,2,3", "spare": "32"}}) as site, Daemons(site.nodes) as daemons:
    daemons.start()
    yield site


def run(*command, **options):
  done = subprocess.run(mortal(command), cwd=WORK, capture_output=True, text=True, check=False, **{"timeout": 900, **options})
  equal(done.returncode, 0, f"the status of {command[0]}, which said {done.stderr[-3000:]}")
  return done.stdout


def download(*command):
  """Each tool keeps its downloads in its own cache. A wrong checksum fails the test, and any other problem skips it."""
  try:
    run(*command)
  except tap.Failure as failure:
    if "checksum mismatch" in str(failure) or "EINTEGRITY" in str(failure):
      raise
    raise tap.Skip(f"cannot download the client: {' '.join(str(failure).split())[:300]}") from None


@functools.cache
def go_program():
  tap.need("go")
  download("go", "mod", "download")
  run("go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w")
  return "./ecosystem"


def read_json(site, log):
  return [json.loads(line) for line in site.nodes.quorate("read", log, "--output", "json").stdout.splitlines()]


def stored_codecs(site, topic, offsets):
  with site.connect() as connection:
    return {CODECS[struct.unpack_from(">h", connection.fetch(topic, offset)[2], 21)[0] & 7] for offset in offsets}


def follow(site, topic, *command, codecs=CODECS):
  """Run a client's program, and compare what it has read, stored and committed with the scenario."""
  rounds, wanted, ends = [], [], [0, 0]
  for codec, ending in [*((codec, "") for codec in codecs), ("gzip", "abort"), ("gzip", "commit")]:
    values = [None, "", *(f"{codec} {ending} {number} " * 50 for number in range(4))]
    records = [{"partition": number % 2, "key": f"{len(rounds)}-{number}", "value": value} for number, value in enumerate(values)]
    rounds.append({"codec": codec, "ending": ending, "records": records})
    for record in records:
      if ending != "abort":
        wanted.append([record["partition"], ends[record["partition"]], record["key"], record["value"], {"codec": codec}])
      ends[record["partition"]] += 1
  wanted.sort()
  scenario = {"brokers": site.bootstrap().split(","), "topic": topic, "rounds": rounds, "count": len(wanted)}
  read = [json.loads(line) for line in run(*command, input=json.dumps(scenario), timeout=180).splitlines()]
  for group, records in (("plain", read[:len(wanted)]), ("transactional", read[len(wanted):])):
    equal(sorted(records, key=lambda record: record[0]), wanted, f"what the {group} group has read")
    described = json.loads(site.nodes.quorate("consumer-group", "describe", topic, f"{topic}-{group}", "--output", "json").stdout)
    equal([partition["offset"] for partition in described["partitions"]], ends, f"the offsets of the {group} group")
  stored = [[one["partition"], one["offset"], one["key"], one["data"], {header["name"]: header["value"] for header in one["headers"]}]
            for one in read_json(site, topic)]
  native = [[*record[:3], record[3] or "", record[4] | ({"quorate.tombstone": ""} if record[3] is None else {})] for record in wanted]
  equal(sorted(stored), native, "what quorate reads")
  equal(stored_codecs(site, topic, range(2, 3 * len(codecs), 3)), set(codecs), "the stored compressions")


def franz_go(site):
  """franz-go follows the scenario, with each group protocol"""
  follow(site, "franz", go_program(), "franz-go")
  follow(site, "franz-consumer", go_program(), "franz-go-consumer")


def sarama(site):
  """sarama follows the scenario, set to its default version of Kafka and to its latest"""
  for name in ("sarama", "sarama-latest"):
    follow(site, name, go_program(), name)


def confluent_python():
  with open(os.path.join(FOLDER, "requirements.txt"), encoding="utf-8") as text:
    pinned = text.read().strip()
  target = os.path.join(WORK, pinned)
  if not os.path.isdir(os.path.join(target, "confluent_kafka")):
    download(sys.executable, "-m", "pip", "install", "--only-binary=:all:", "--no-compile", "--retries=1", "--timeout=30", "--target", target, pinned)
  return "env", f"PYTHONPATH={target}", sys.executable, "-S"  # -S hides Debian's version


def confluent(site):
  """confluent-kafka for Python, with its own librdkafka, follows the scenario, with each group protocol"""
  for protocol in ("classic", "consumer"):
    follow(site, f"confluent-{protocol}", *confluent_python(), "confluent.py", protocol)


def migration(site):
  """A running group of eager or cooperative consumers changes to the consumer protocol and back, outlives its coordinator, and reads each record once"""
  for strategy in ("range", "cooperative-sticky"):
    command = mortal([*confluent_python(), "migration.py", site.bootstrap(), strategy])
    with subprocess.Popen(command, cwd=WORK, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
      try:
        if group := process.stdout.readline().strip():
          node = site.coordinator(group)
          site.kill(node)
          site.start(node)
        errors = process.communicate("\n", 400)[1]
      finally:
        process.kill()
    equal(process.returncode, 0, f"the status with {strategy}, after {errors[-3000:]}")


def outage(site):
  """librdkafka's transactions commit offsets again after all gateways were down"""
  command = mortal([*confluent_python(), "outage.py", site.bootstrap()])
  with subprocess.Popen(command, cwd=WORK, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
    try:
      for action in (site.kill_all, site.start):
        tap.check(process.stdout.readline(), "the producer has ended")
        action()
        print(file=process.stdin, flush=True)
      equal(process.wait(180), 0, "the producer's status")
    finally:
      process.kill()


def kafkajs(site):
  """kafkajs follows the scenario, with the one compression that it has built in"""
  tap.need("node")
  download("npm", "ci", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund", "--fetch-retries=0", "--fetch-timeout=30000")
  follow(site, "kafkajs", "node", "kafkajs.mjs", codecs=CODECS[:2])


def rsyslog(site):
  """rsyslog's omkafka sends the lines of a file, once and in order"""
  program, directory = shutil.which("rsyslogd", path="/usr/sbin"), site.nodes.directory
  if not program:
    raise tap.Skip("rsyslog is missing: run scripts/install-deps")
  lines = [f"line {number}:" + " text" * 40 for number in range(1000)]
  for name, text in (("lines", "\n".join(lines)), ("rsyslog.conf", RSYSLOG.format(directory=directory, brokers=json.dumps(site.bootstrap().split(","))))):
    with open(os.path.join(directory, name), "w", encoding="utf-8") as out:
      print(text, file=out)
  with subprocess.Popen(mortal([program, "-n", "-iNONE", "-f", os.path.join(directory, "rsyslog.conf")])) as process:
    try:
      wait_for_data(lambda: process.poll() is not None or len(read_json(site, "syslog")) >= len(lines), 120, "all lines")
    finally:
      process.kill()
  equal([record["data"] for record in read_json(site, "syslog")], lines, "what quorate reads")
  equal(stored_codecs(site, "syslog", [0, len(lines) - 1]), {"lz4"}, "the stored compressions")


if __name__ == "__main__":
  tap.run([franz_go, sarama, confluent, migration, outage, kafkajs, rsyslog], running)
