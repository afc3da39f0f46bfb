"""Measure conditional appends and consumer groups, or transactions.

Starts three nodes, and runs tests/system/groups_bench.c against them. For groups, it times commits, handovers and takeovers.
"""
import os
import subprocess
import sys

from . import host, rounds
from .command import Arguments, Parser


def options(parser: Parser) -> None:
  parser.add_argument("builddir", nargs="?", metavar="BUILDDIR", help="the same as --build")
  parser.flag("--transactions", "measure transactions instead, with transactions_bench.c")


def run(arguments: Arguments) -> None:
  build = os.path.abspath(arguments.builddir or arguments.build)
  subject, logs, settings = (("transactions", ("orders", "payments"), {}) if arguments.transactions else
                             ("groups", ("one", "two:partitions=2", "wide:partitions=1000"), host.MANY_PARTITIONS))
  program = host.built(build, f"tests/system/{subject}-bench")
  with host.cluster(build, logs=logs, settings=settings) as cluster:
    host.start_healthy(cluster)
    sys.exit(rounds.measure(subject, lambda: subprocess.call([program, cluster.endpoints(), cluster.name]), repeatable=False))
