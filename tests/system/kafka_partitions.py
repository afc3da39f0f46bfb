#!/usr/bin/python3
"""A cluster of more than 4,096 partitions, with librdkafka and the default settings of storage."""

import contextlib
import json

import tap
from cluster import Cluster, Daemons
from gateways import Gateways
from tap import check, equal
from topics import PATIENCE_S, Topics

TOPICS, PARTITIONS = 700, 6


@contextlib.contextmanager
def running():
  with Cluster(tap.BUILD, settings={"control": {"nodes": "1,2,3"}, "dataplane": {"idle": "thrifty", **tap.PATIENT["dataplane"]}}) as nodes:
    site = Gateways(nodes, loops=1)
    nodes.start()
    with Daemons(nodes) as site.daemons, site:
      site.daemons.start()
      site.topics = Topics(site, (f"topic-{number}" for number in range(TOPICS)), PARTITIONS)
      yield site


def created(site):
  """4,200 partitions take records, and the CLI lists them"""
  site.topics.create()
  site.topics.write(b"first")
  site.nodes.wait_healthy(PATIENCE_S)
  logs = json.loads(site.nodes.quorate("log", "list", "-o", "json", "--timeout", "20").stdout)
  equal([(log["partitions"], log["records"]) for log in logs if log["log"].startswith("topic-")], [(PARTITIONS, PARTITIONS)] * TOPICS, "the logs")


def machine_killed(site):
  """They take records after kill -9 of a machine, and the status stays short"""
  for programs in (site.nodes, site.daemons, site):
    programs.kill(3)
  site.topics.write(b"second")
  lines = site.nodes.quorate("status", "--timeout", "20", check=False).stdout.decode().splitlines()
  check(len(lines) < 80 and any("more unhealthy" in line for line in lines), f"{len(lines)} lines")


def restarted(site):
  """The machine returns, a daemon continues from its snapshot, and each record is there once"""
  for programs in (site.nodes, site.daemons, site):
    programs.start(3)
  site.daemons.stop(1)
  site.daemons.start(1)
  site.nodes.wait_healthy(PATIENCE_S)
  site.nodes.quorate("log", "create", "later")
  equal([row for row in site.topics.read(2).items() if row[1] != [b"first", b"second"]][:3], [], "partitions with other records")


if __name__ == "__main__":
  tap.run([created, machine_killed, restarted], running)
