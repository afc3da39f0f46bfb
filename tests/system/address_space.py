#!/usr/bin/env python3
"""A node whose address space is limited."""

import tap
from tap import equal


def a_limit(nodes):
  """A node serves under a limit that is far below what it would like to reserve"""
  for count, gibibytes in enumerate((64, 4), 1):
    nodes.prefixes = {1: ("prlimit", f"--as={gibibytes << 30}")}
    nodes.start()
    nodes.quorate("append", "demo", input=b"value\n")
    equal(nodes.end("demo"), count, "the records")
    nodes.stop()


tap.run([a_limit], lambda: tap.small_cluster({"storage": {"sessions": "4096"}}, nodes=1))
