#!/usr/bin/env python3
"""An application carries libquorate's datagrams on a faulty socket of its own (library/own_socket.c), in a secured cluster."""

import json
import os
import subprocess

import tap
from cluster import Daemons, mortal
from tap import equal

PATIENCE_S = 100


def through_failover(nodes, partition, mode, *credentials):
  command = [os.path.join(tap.BUILD, "tests/system/own-socket"), str(partition), mode, "endpoints", nodes.endpoints(), "cluster", nodes.name,
             "timeout_ms", str(1000 * PATIENCE_S), *credentials]
  with subprocess.Popen(mortal(command), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as program:
    try:
      equal(program.stdout.readline(), "half\n", "its first line")
      leader = nodes.leader(partition=partition)
      nodes.kill(leader)
      equal((program.communicate(timeout=PATIENCE_S)[0], program.returncode), ("", 0), "its output and exit status")
    finally:
      program.kill()
  nodes.start(leader)


def sleeping(nodes):
  """With a descriptor and a daemon's ticket, every record is appended and read once through a failover"""
  with Daemons(nodes) as daemons:
    daemons.start()
    nodes.quorate("role", "create", "own", "--append", "demo", "--read", "demo")
    secret = json.loads(nodes.quorate("client", "create", "own", "--role", "own", "-o", "json").stdout)["secret"]
    through_failover(nodes, 0, "sleeping", "client_id", "own", "client_secret", secret)


def polled(nodes):
  """The same without a descriptor, and with the cluster's key"""
  through_failover(nodes, 1, "polled", "key_file", nodes.key_file)


def make():
  return tap.running_cluster(settings={"control": {"nodes": "1,2,3"}}, logs=("demo:partitions=2",), security="required")


if __name__ == "__main__":
  tap.run([sleeping, polled], make)
