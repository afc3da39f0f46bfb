"""Measure how soon a follower of a whole log gets a new record, and what an idle follower costs.

For each number of partitions, starts three nodes and `quorate read --follow`. It appends one record at a time, with a random key,
and times the acknowledgement and the record's arrival at the follower.
"""
import contextlib
import random
import select
import statistics
import subprocess
import time
from typing import IO

from cluster import Problem

from . import host, rounds
from .command import COUNT, SECONDS, Arguments, Parser, at_least, several
from .host import Process

PATIENCE_S = 180
SETTLE_S = 10  # until the groups rest


def idle_percent(name: str, processes: list[Process], seconds: float) -> list[float]:
  time.sleep(SETTLE_S)
  return rounds.measure(name, lambda: host.cpu_percent(processes, seconds))


def time_one(lines: IO[bytes], outputs: list[IO[bytes]]) -> list[float]:
  """Append a record after a random pause. Returns the milliseconds until each output has printed its line."""
  arrived: dict[IO[bytes], float] = {}
  time.sleep(random.uniform(0, 0.05))
  began = time.monotonic()
  lines.write(b"%d:x\n" % random.getrandbits(32))
  while missing := [output for output in outputs if output not in arrived]:
    ready = select.select(missing, [], [], PATIENCE_S)[0]
    arrived.update(dict.fromkeys(ready, 1000 * (time.monotonic() - began)))
    if not ready or not all(output.readline() for output in ready):
      raise Problem("a record did not arrive")
  return [arrived[output] for output in outputs]


def measure(arguments: Arguments, partitions: int) -> None:
  with host.cluster(arguments.build, logs=(f"demo:partitions={partitions}",), settings=host.MANY_PARTITIONS) as cluster, contextlib.ExitStack() as stack:
    host.start_healthy(cluster)
    name, nodes = f"partitions {partitions}", list(cluster.processes.values())
    alone = idle_percent(f"{name}, idle nodes", nodes, arguments.idle)
    follower = cluster.popen("read", "demo", "--follow", stdout=subprocess.PIPE, bufsize=0)
    stack.callback(follower.kill)
    client, *followed = idle_percent(f"{name}, idle follower", [follower, *nodes], arguments.idle)
    writer = cluster.popen("append", "demo", "--acks", "--key-separator", ":", stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
    stack.callback(writer.kill)
    times = rounds.measure(name, lambda: [time_one(writer.stdin, [writer.stdout, follower.stdout]) for _ in range(arguments.records)])
    delays = [read - acked for acked, read in times]
    print(f"{name}: acknowledged after {statistics.median(acked for acked, _ in times):.2f} ms; read {statistics.median(delays):.2f} ms later "
          f"(p90 {statistics.quantiles(delays, n=10)[-1]:.2f}); idle follower {client:.2f} % of a core; "
          f"three idle nodes {sum(followed):.2f} %, without it {sum(alone):.2f} %", flush=True)


def options(parser: Parser) -> None:
  parser.option("--partitions N,...", several(COUNT), "1,1000", "partitions of the log")
  parser.option("--records N", at_least(2), 100, "records to time")
  parser.option("--idle SECONDS", SECONDS, 10, "how long CPU time is measured")


def run(arguments: Arguments) -> None:
  for partitions in arguments.partitions:
    measure(arguments, partitions)
