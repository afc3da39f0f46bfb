#!/usr/bin/env python3
"""Measure how long a scrape of /metrics takes.

Usage: scripts/bench-metrics [--partitions N] [--runs N] [--realtime] [--build DIR] [--dir DIR]

Starts three nodes of its own below DIR with a log of N partitions, whose windows are small, and the
control daemon of one of them, and scrapes it repeatedly, each time on a new connection. Reports the time from
the request to the last byte, and the part of it that rendering the page took. The machine should be idle
otherwise; where it is not, --realtime (as root) gives the measured processes priority.
"""
import argparse
import os
import statistics
import sys
import time
import urllib.request

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(ROOT, "scripts"), os.path.join(ROOT, "tests/system")]

import cluster as clusters  # noqa: E402 (found by the line above)
from controld import Daemons  # noqa: E402

NODE = 1
PAUSE_S = 1.01  # whoever asks sooner is given the last page again
SMALL = {"segment": "1M", "stride": "256K", "window": "512K", "entry_max": "64K", "record_max": "64K",
         "write_max": "64K", "segments_ahead": "1", "sessions": "16"}


def go_first(*threads):
    for thread in threads:
        os.sched_setscheduler(thread, os.SCHED_FIFO, os.sched_param(10))


def scrape(daemons):
    """Seconds, and the page."""
    began = time.monotonic()
    with urllib.request.urlopen(f"http://{daemons.address(NODE)}/metrics", timeout=60) as answer:
        page = answer.read().decode()
    return time.monotonic() - began, page


def values(page, name):
    return [float(line.rsplit(" ", 1)[1]) for line in page.splitlines() if line.startswith(f"{name}{{")]


def tell(name, times):
    print(f"{name}: {statistics.median(times) * 1e3:.1f} ms, of {min(times) * 1e3:.1f} to "
          f"{max(times) * 1e3:.1f}; nine of ten below {statistics.quantiles(times, n=10)[8] * 1e3:.1f}")


def measure(cluster, daemons, arguments):
    def are_led():
        return all(values(scrape(daemons)[1], "quorate_group_leader"))

    daemons.start(NODE)
    clusters.wait_for(are_led, 120, "a leader of every partition")
    if arguments.realtime:
        daemon = daemons.processes[NODE].pid
        # Of quorated only the main thread: it answers. The others poll.
        go_first(0, cluster.processes[NODE].pid, *(int(task) for task in os.listdir(f"/proc/{daemon}/task")))
    scrapes, pages = [], []
    for _ in range(arguments.runs):
        took, page = scrape(daemons)
        scrapes.append(took)
        pages += values(page, "quorate_control_metrics_seconds")
        time.sleep(PAUSE_S)
    told = len(values(page, "quorate_replica_window_bytes"))
    if told != arguments.partitions + 1:
        raise clusters.Problem(f"the page reports {told} replicas, not of {arguments.partitions + 1}")
    samples = sum(not line.startswith("#") for line in page.splitlines())
    print(f"{arguments.partitions} partitions and the control log: {samples} samples, {len(page) >> 10} KiB")
    tell("a scrape", scrapes)
    tell("making the page", pages)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--partitions", type=int, default=100)
    parser.add_argument("--runs", type=int, default=31)
    parser.add_argument("--realtime", action="store_true")
    parser.add_argument("--build", default=os.path.join(ROOT, "build"))
    parser.add_argument("--dir", help="where the data goes (default: QUORATE_SCRATCH or /var/tmp)")
    arguments = parser.parse_args()
    directory = arguments.dir and os.path.join(arguments.dir, f"metrics-{os.getpid()}")
    with clusters.Cluster(arguments.build, directory, logs=(f"demo:partitions={arguments.partitions}",),
                          settings={"storage": SMALL, "control": {"nodes": "1,2,3"}}) as cluster:
        cluster.start()
        with Daemons(cluster) as daemons:
            measure(cluster, daemons, arguments)


if __name__ == "__main__":
    try:
        main()
    except clusters.Problem as problem:
        sys.exit(f"bench-metrics: {problem}")
