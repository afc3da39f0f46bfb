#!/usr/bin/python3
"""Compaction that overtakes its readers, meets a full table of cursors, or fails."""

import contextlib
import json
import os
import subprocess
import sys
import urllib.request

import gateways
import tap
from cluster import Daemons, wait_for, wait_for_data
from producer import Producer
from tap import check, equal

os.environ["QUORATE_LIBRARY"] = f"{tap.BUILD}/dataplane/client/libquorate.so.0"
sys.path.insert(0, os.path.join(tap.SOURCE, "dataplane/client/python"))

import quorate  # noqa: E402

KEYS = 3000
LARGE = 70000  # every hundredth value survives, and fits no datagram
COMPACTED = ("--compaction", "on", "--compact-every", "1s")


@contextlib.contextmanager
def running():
  settings = {"control": {"nodes": "1,2,3", "spare": "8"}, "storage": {"snapshot": "2M"}}
  with gateways.running(("demo",), settings) as site, Daemons(site.nodes) as site.daemons:
    site.daemons.start()
    yield site


def get(site, node, path):
  return urllib.request.urlopen(f"http://{site.daemons.address(node)}{path}", timeout=60)


def lines_of(*command):
  with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as reader:
    yield from reader.stdout
  equal(reader.returncode, 0, f"the exit status of {command}")


def pages(site, log):
  position, more = "start", "true"
  while more == "true":
    with get(site, 1, f"/v1/logs/{log}/records?limit=500&from={position}") as page:
      position, more, body = page.headers["Quorate-Next"], page.headers["Quorate-More"], page.read()
    yield from body.splitlines()


def slow_readers(site):
  """A reader that compaction overtakes has every key at the end, through each interface"""
  nodes = site.nodes
  nodes.quorate("log", "create", "users")
  nodes.quorate("append", "users", "-K", ":", input=b"".join(b"%d:%d %0*d\n" % (key, key, 8000 if key % 100 else LARGE, 0) for key in range(KEYS)))
  read = (nodes.binary("quorate"), "--config", nodes.config, "read", "users")
  with quorate.Client(nodes.endpoints(), nodes.name) as client:
    readers = {"the CLI": lines_of(*read), "a group": lines_of(*read, "--consumer-group", "g"), "HTTP": pages(site, "users"),
               "Python": (record.value for record in client.consumer("users")),
               "kcat": lines_of("kcat", "-b", site.bootstrap(), "-C", "-t", "users", "-e", "-X", "queued.max.messages.kbytes=1024")}
    first = {name: next(reader) for name, reader in readers.items()}
    nodes.quorate("append", "users", "-K", ":", input=b"".join(b"%d:%d new\n" % (key, key) for key in range(KEYS) if key % 100))
    nodes.quorate("log", "alter", "users", *COMPACTED, "--yes")
    wait_for_data(lambda: nodes.quorate("read", "users", "--from", "1", "--count", "1").stdout.startswith(b"100 "), 120, "the compaction")
    counts = {name: len({line.split()[0] for line in (first[name], *reader)}) for name, reader in readers.items()}
  equal(counts, dict.fromkeys(readers, KEYS), "the keys of each reader")


def a_full_table(site):
  """A log with 128 groups can be compacted, and keeps its base and the groups through a snapshot and a restart"""
  nodes = site.nodes
  nodes.quorate("log", "create", "crowded")
  for number in range(128):
    nodes.quorate("consumer-group", "reset", "crowded", f"g{number}", "--to-start")
  nodes.quorate("log", "alter", "crowded", *COMPACTED, "--yes")
  for value in (b"1", b"2"):
    nodes.quorate("append", "crowded", "--key", "k", input=b"%0100000d\n" % 0 * 50 + value + b"\n")
    wait_for_data(lambda: nodes.quorate("read", "crowded").stdout == value + b"\n", 120, "the compaction")
  nodes.stop()
  nodes.start()
  nodes.wait_healthy()
  equal(nodes.quorate("read", "crowded").stdout, b"2\n", "the records after a restart")
  equal(nodes.quorate("consumer-group", "list", "crowded", "-o", "json").stdout.count(b'"group"'), 128, "the groups")


def a_failure(site):
  """A record that no base can hold makes the status, the API and the metrics unhealthy until it is trimmed"""
  nodes = site.nodes
  nodes.quorate("log", "create", "bulky")
  Producer(nodes, log="bulky").append_opaque()
  nodes.quorate("log", "alter", "bulky", *COMPACTED, "--yes")
  wait_for(lambda: b"compaction of bulky/0" in nodes.quorate("status", check=False).stderr, 60, "the status names the partition")
  done = nodes.quorate("status", "-o", "json", check=False)
  check(done.returncode == 3 and "offset 0, whose batch cannot be decoded" in str(json.loads(done.stdout)["problems"]), f"the status: {done}")
  wait_for(lambda: b"compaction of bulky/0" in get(site, 1, "/v1/status").read(), 60, "the API names the partition")
  wait_for(lambda: b"quorate_replica_compaction_fails{" in get(site, nodes.leader("bulky"), "/metrics").read(), 60, "the metric")
  nodes.quorate("log", "trim", "bulky", "--before", "1", "--yes")
  wait_for(lambda: nodes.quorate("status", check=False).returncode == 0, 60, "a healthy status")


tap.run([slow_readers, a_full_table, a_failure], running)
