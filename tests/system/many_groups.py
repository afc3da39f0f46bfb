#!/usr/bin/env python3
"""A partition of a secured cluster with as many consumer groups as it takes, all created with the key, as a gateway does."""

import concurrent.futures
import os
import shutil

import tap
from cluster import wait_for, wait_for_data
from groups import TOO_LARGE, Client, call
from tap import check, equal

LIMIT = 32768
THREADS = 32
NAMES = [b"pod-%05d" % number for number in range(LIMIT)]


def create(nodes, names):
  def work(first):
    with Client(nodes, "demo") as client:
      for name in names[first::THREADS]:
        client.reset(name, {0: 0})

  with concurrent.futures.ThreadPoolExecutor(THREADS) as pool:
    list(pool.map(work, range(THREADS)))


def listed(nodes):
  with Client(nodes, "demo") as client:
    return client.offsets(field="group")


def warns(nodes):
  return b"TABLE NEARLY FULL: demo/0" in nodes.quorate("status", "-o", "json").stdout


def ten_thousand(nodes):
  """10,000 groups are listed, and cause no warning"""
  create(nodes, NAMES[:10000])
  check(listed(nodes) == NAMES[:10000], "the list differs")
  equal(warns(nodes), False, "the warning")


def the_limit(nodes):
  """The status warns before the table is full, and a full table takes another group after a deletion"""
  create(nodes, NAMES[10000:25000])
  wait_for(lambda: warns(nodes), 60, "the warning")
  create(nodes, NAMES[25000:])
  with Client(nodes, "demo") as client:
    client.reset(b"spare", {0: 0}, TOO_LARGE)
    call("group_delete", client.client, b"demo", NAMES[-1])
    client.reset(b"spare", {0: 0})


def a_restore(nodes):
  """The groups come back from a backup whose log begins at a snapshot"""
  path = os.path.join(nodes.directory, "backup")
  nodes.stop()
  nodes.quorate("backup", nodes.data(1), "-o", path)
  check(os.path.getsize(path) < LIMIT * 4096, "retention has deleted nothing")
  shutil.rmtree(nodes.data(1))
  nodes.quorate("restore", path, nodes.data(1), "--node", "1")
  nodes.quorate("verify", nodes.data(1))
  nodes.start()
  wait_for_data(lambda: listed(nodes)[:LIMIT - 1] == NAMES[:-1], 60, "the groups")


tap.run([ten_thousand, the_limit, a_restore],
        lambda: tap.running_cluster(nodes=1, security="required", logs=("demo:retention_bytes=16M",), settings={"storage": {"snapshot": "8M"}}))
