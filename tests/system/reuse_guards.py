#!/usr/bin/env python3
"""The short part of reuse.py: a reused node number and an emptied disk must not bring back old votes or offsets."""

import shutil
from pathlib import Path

import lab
import tap
from cluster import wait_for
from reuse import PATIENCE_S, make_site, reuse_needs_every_node


def a_lost_disk_reuses_no_offset(site):
  """A node that has joined notices an empty directory, so a log that it alone had stays closed; its other logs are filled"""
  site.nodes.quorate("log", "create", "lone", "--nodes", "4")
  site.nodes.quorate("append", "lone", input=b"lost\n")
  site.daemons.stop(4)
  site.nodes.kill(4)
  folder = Path(site.file(4)).parent
  old = folder.rename(folder.with_name("old"))
  folder.mkdir()
  for name in ("quorate.ini", "cluster.key"):
    shutil.copy(old / name, folder)
  site.nodes.start(4)
  site.daemons.start(4)  # It is not ready while its node has a closed replica.
  wait_for(lambda: site.nodes.replicas("lone").get(4, {}).get("condition") == "CORRUPT", PATIENCE_S, "a closed replica")
  site.nodes.quorate("log", "delete", "lone", "--force", "--yes")
  site.nodes.quorate("log", "create", "lone", "--nodes", "4")
  site.nodes.quorate("append", "lone", input=b"new\n")
  site.nodes.wait_healthy()


if __name__ == "__main__":
  lab.enter_network()
  tap.run([reuse_needs_every_node, a_lost_disk_reuses_no_offset], make_site)
