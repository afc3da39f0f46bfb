"""Measure how long a scrape of /metrics takes.

Starts three nodes of its own below DIR with a log of N partitions, whose windows are small, and the
control daemon of one of them, and scrapes it repeatedly, each time on a new connection. Reports the time from
the request to the last byte, and the part of it that rendering the page took.
"""
import os
import statistics
import time
import urllib.request

from cluster import Cluster, Daemons, Problem, wait_for

from . import host, rounds
from .command import COUNT, Arguments, Parser
from .report import spread

NODE = 1
PAUSE_S = 1.01  # an earlier scrape would get the cached page
SMALL = {"segment": "1M", "stride": "256K", "window": "512K", "entry_max": "64K", "record_max": "64K",
         "write_max": "64K", "segments_ahead": "1", "sessions": "16"}


def scrape(daemons: Daemons) -> tuple[float, str]:
  """Seconds, and the page."""
  began = time.monotonic()
  with urllib.request.urlopen(f"http://{daemons.address(NODE)}/metrics", timeout=60) as answer:
    page = answer.read().decode()
  return time.monotonic() - began, page


def values(page: str, name: str) -> list[float]:
  return [float(line.rsplit(" ", 1)[1]) for line in page.splitlines() if line.startswith(f"{name}{{")]


def measure(cluster: Cluster, daemons: Daemons, arguments: Arguments) -> None:
  daemons.start(NODE)
  wait_for(lambda: all(values(scrape(daemons)[1], "quorate_group_leader")), 120, "a leader of every partition")
  if arguments.realtime:
    daemon = daemons.processes[NODE].pid
    # In quorated the main thread answers, and the other threads poll.
    for thread in (0, cluster.processes[NODE].pid, *map(int, os.listdir(f"/proc/{daemon}/task"))):
      os.sched_setscheduler(thread, os.SCHED_FIFO, os.sched_param(10))
  scrapes, pages = [], []
  for _ in range(arguments.runs):
    took, page = rounds.measure("a scrape", lambda: scrape(daemons), after=lambda: time.sleep(PAUSE_S))
    scrapes.append(took)
    pages += values(page, "quorate_control_metrics_seconds")
  told = len(values(page, "quorate_replica_window_bytes"))
  if told != arguments.partitions + 1:
    raise Problem(f"the page reports {told} replicas, not {arguments.partitions + 1}")
  samples = sum(not line.startswith("#") for line in page.splitlines())
  print(f"{arguments.partitions} partitions and the control log: {samples} samples, {len(page) >> 10} KiB")
  for name, times in (("a scrape", scrapes), ("making the page", pages)):
    spread(name, [1e3 * took for took in times], "ms", 1, f"; nine of ten below {statistics.quantiles(times, n=10)[8] * 1e3:.1f}")


def options(parser: Parser) -> None:
  parser.runs(31, least=2)
  parser.option("--partitions N", COUNT, 100, "partitions of the log")
  parser.flag("--realtime", "give the measured processes priority on a busy machine; needs root")


def run(arguments: Arguments) -> None:
  with host.cluster(arguments.build, logs=(f"demo:partitions={arguments.partitions}",), settings={"storage": SMALL, **host.CONTROL}) as cluster:
    cluster.start()
    with Daemons(cluster) as daemons:
      measure(cluster, daemons, arguments)
