#!/usr/bin/python3
"""Kafka Streams and Kafka Connect keep their state in compacted topics. java/Cases.java holds the Java side."""

import collections
import contextlib
import hashlib
import json
import random
import urllib.parse
from pathlib import Path

import gateways
import jvm
import tap
from applications import ask_worker
from cluster import Daemons, Problem, wait_for_data
from tap import check, equal

LOGS = ("text:partitions=2", "counts", "lines")
SETTINGS = {"control": {"nodes": "1,2,3", "spare": "16"}}
APPLICATION = "word-count-with-a-long-application-id"
CHANGELOG = f"{APPLICATION}-KSTREAM-AGGREGATE-STATE-STORE-0000000003-changelog"
WORDS = [f"word{number}" for number in range(20)]
WORKER = {"group.id": "connect", "listeners": "http://127.0.0.1:0", "plugin.discovery": "service_load",
          "key.converter": "org.apache.kafka.connect.storage.StringConverter", "value.converter": "org.apache.kafka.connect.storage.StringConverter",
          "config.storage.topic": "connect-configs", "offset.storage.topic": "connect-offsets", "status.storage.topic": "connect-status",
          "offset.storage.partitions": 2, "status.storage.partitions": 2,
          **{f"{kind}.storage.max.compaction.lag.ms": 1000 for kind in ("config", "offset", "status")},
          "offset.flush.interval.ms": 500, "offset.flush.timeout.ms": 60000, "task.shutdown.graceful.timeout.ms": 60000,
          "session.timeout.ms": 60000, "scheduled.rebalance.max.delay.ms": 0}


@contextlib.contextmanager
def running():
  jars = jvm.class_path("latest")
  with gateways.running(LOGS, SETTINGS) as site, Daemons(site.nodes) as daemons, jvm.running(jars, site.bootstrap(), site.nodes.directory) as site.java:
    daemons.start()
    yield site


def wait(site, condition, what):
  try:
    return wait_for_data(condition, 180, what)
  except Problem:
    tap.diag(site.java.run("warnings")[-8000:])
    raise


def count_records(site, log):
  return len(site.nodes.quorate("read", log, "--output", "json").stdout.splitlines())


class Text:
  def __init__(self, site):
    self.site, self.random, self.sent = site, random.Random(1), collections.Counter()

  def send(self):
    """Append 200 words."""
    for partition in range(2):
      lines = [self.random.choices(WORDS, k=5) for _ in range(20)]
      self.site.nodes.quorate("append", "text", "--partition", str(partition), input="".join(" ".join(line) + "\n" for line in lines).encode())
      self.sent.update(word for line in lines for word in line)

  def check_counts(self):
    """The counts of each word must be 1, 2, 3 and so on, up to its number in the text."""
    def output():
      lines = self.site.nodes.quorate("read", "counts").stdout.decode().splitlines()
      return len(lines) >= self.sent.total() and lines

    counts = collections.defaultdict(list)
    for word, count in map(str.split, wait(self.site, output, f"{self.sent.total()} counts")):
      counts[word].append(int(count))
    for word, total in self.sent.items():
      equal(counts[word], list(range(1, total + 1)), f"the counts of {word}")


def word_count(site):
  """Streams counts words exactly once while each gateway and node is killed, and after a restore from its compacted changelog"""
  text = Text(site)
  site.java.run("startCounting", APPLICATION, "text", "counts")
  for node in site.nodes.nodes:
    for victim in (site, site.nodes):
      site.java.run("pauseAfter", 100)
      text.send()
      site.java.run("awaitPause")
      victim.kill(node)
      site.java.run("resume")
      text.check_counts()
      victim.start(node)
  site.java.run("stopCounting")

  uncompacted = text.sent.total()
  alias = f"{CHANGELOG[:36]}.k-{hashlib.sha256(CHANGELOG.encode()).hexdigest()[:24]}"
  wait(site, lambda: count_records(site, alias) == len(WORDS), "one record for each word in the changelog")
  site.java.run("startCounting", APPLICATION, "text", "counts")
  text.send()
  text.check_counts()
  restored = int(site.java.run("stopCounting"))
  check(len(WORDS) <= restored < uncompacted, f"{restored} records were restored")
  text.check_counts()


def build_plugin(site):
  plugin = Path(site.nodes.directory, "plugins", "lines")
  services = plugin / "META-INF" / "services"
  services.mkdir(parents=True)
  for kind in ("Source", "Sink"):
    (services / f"org.apache.kafka.connect.{kind.lower()}.{kind}Connector").write_text(f"Lines${kind}\n", encoding="utf-8")
  site.java.run("compile", Path(jvm.FOLDER, "Lines.java"), plugin)


class Worker:
  def __init__(self, site):
    self.site = site
    settings = {**WORKER, "plugin.path": f"{site.nodes.directory}/plugins"}
    self.address = urllib.parse.urlsplit(site.java.run("startWorker", json.dumps(settings)).strip()).netloc

  def ask(self, method, path, body=None):
    """Repeat the request until it succeeds, because a worker refuses requests while it starts or rebalances."""
    return wait(self.site, lambda: ask_worker(self.address, method, path, body), f"{method} {path}")[0]

  def offsets(self, connector):
    return [one["offset"] for one in self.ask("GET", f"/connectors/{connector}/offsets")["offsets"]]


def connect(site):
  """Connect creates its topics and copies a file, and keeps its connectors and offsets through compaction and a restart"""
  source, sink = Path(site.nodes.directory, "source.txt"), Path(site.nodes.directory, "sink.txt")
  lines = []

  def copy_more():
    lines.extend([f"line {len(lines) + number}\n" for number in range(50)])
    source.with_suffix(".new").write_text("".join(lines), encoding="utf-8")
    source.with_suffix(".new").replace(source)
    wait(site, lambda: worker.offsets("source") == [{"lines": len(lines)}], "the source's offset")
    wait(site, lambda: worker.offsets("sink") == [{"kafka_offset": len(lines)}], "the sink's offset")
    equal(sink.read_text(encoding="utf-8"), "".join(lines), "the copy")

  source.touch()
  build_plugin(site)
  worker = Worker(site)
  worker.ask("PUT", "/connectors/source/config", {"connector.class": "Lines$Source", "file": str(source), "topic": "lines"})
  for name, topic in (("deleted", "text"), ("sink", "lines")):
    worker.ask("PUT", f"/connectors/{name}/config", {"connector.class": "Lines$Sink", "file": str(sink.with_stem(name)), "topics": topic})
  worker.ask("DELETE", "/connectors/deleted")
  copy_more()
  copy_more()
  site.java.run("stopWorker")

  def is_compacted(log):
    keys = [json.loads(line)["key"] for line in site.nodes.quorate("read", log, "--output", "json").stdout.splitlines()]
    return 0 < len(keys) == len(set(keys))

  for log in ("connect-configs", "connect-offsets", "connect-status"):
    wait(site, lambda log=log: is_compacted(log), f"one record for each key in {log}")
  worker = Worker(site)
  copy_more()
  equal(sorted(worker.ask("GET", "/connectors")), ["sink", "source"], "the connectors")
  site.java.run("stopWorker")


if __name__ == "__main__":
  tap.run([word_count, connect], running)
