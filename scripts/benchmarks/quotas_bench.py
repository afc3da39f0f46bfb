"""Measure how closely clients keep to a quota, and what their floods cost another client.

Starts three secured nodes with their daemons and gateways. The CLI, curl with four connections, and kcat each append a file as fast as they
can, and read it back. A rate includes the program's start. Meanwhile a client without a quota appends single records to another log, in the
same protocol and at the same daemon or gateway. Its p99 is compared with that of the seconds before and after the flood.
"""
import base64
import functools
import os
import statistics
import subprocess
import sys
import time
from collections.abc import Callable

import tap
from cluster import Problem

from . import host, http_bench, report, rounds
from .command import COUNT, Arguments, Parser
from .kafka_bench import PYTHON

PAUSE_S = 0.002  # between the other client's records


def latencies_ms(append: rounds.Step, continues: Callable[[float], bool]) -> list[float]:
  began, times = time.monotonic(), []
  while continues(time.monotonic() - began):
    times.append(1e3 * rounds.timed(append))
    time.sleep(PAUSE_S)
  return times


def measure(start: Callable[[], host.Process], append: rounds.Step, seconds: int) -> list[str]:
  alone = latencies_ms(append, lambda age: age < seconds / 3)
  with start() as flood:
    began = time.monotonic()
    beside = latencies_ms(append, lambda age: age < 10 * seconds and flood.poll() is None)
    share = seconds / (time.monotonic() - began)
    flood.kill()
  if flood.returncode != 0:
    raise Problem(f"the flooding client ended with status {flood.returncode}")
  alone += latencies_ms(append, lambda age: age < seconds / 3)
  quiet, loud = (statistics.quantiles(times, n=100)[98] for times in (alone, beside))
  return [f"{100 * share:.1f} %", f"{quiet:.2f} ms", f"{loud:.2f} ms", f"{loud / quiet:.2f}"]


def options(parser: Parser) -> None:
  parser.option("--rate MIB", COUNT, 4, "the quota, in MiB a second")
  parser.option("--seconds S", COUNT, 9, "length of each flood")


def run(arguments: Arguments) -> None:
  if sys.executable != PYTHON:
    os.execv(PYTHON, [PYTHON, *sys.argv])
  import floods  # needs PYTHON
  import gateways

  tap.BUILD = arguments.build
  count = arguments.rate * arguments.seconds * host.MIB // floods.LINE_BYTES
  rows = [["flood", "of its quota", "p99 alone", "p99 beside", "ratio"]]
  with host.cluster(arguments.build, settings=host.CONTROL, security="required", logs=("demo", *floods.PROTOCOLS)) as nodes, floods.serving(nodes) as site:
    def other_client(protocol: str) -> rounds.Step:
      if protocol == "native":
        return host.appender(nodes, nodes.host(1), http_bench.RECORD)
      if protocol == "kafka":
        gateway, batch = site.kafka.connect(nodes.leader("kafka")), gateways.batch(http_bench.RECORD)
        return lambda: tap.equal(gateway.produce("demo", batch)[0], 0, "the error")
      daemon, login = http_bench.Connection(site.daemons.address(1)), base64.b64encode(f"other:{site.secrets['other']}".encode()).decode()
      return lambda: daemon.exchange(http_bench.request("POST", "", f"Content-Type: text/plain\r\nAuthorization: Basic {login}", http_bench.RECORD))

    for protocol in floods.PROTOCOLS:
      nodes.quorate("quota", "set", f"client:{protocol}", "--append", f"{arguments.rate}M", "--read", f"{arguments.rate}M")
    for protocol in floods.PROTOCOLS:
      append = other_client(protocol)
      for name, start in ((f"{protocol}, appends", lambda: floods.append(site, protocol, count)),
                          (f"{protocol}, reads", lambda: floods.read(site, protocol, count, subprocess.DEVNULL))):
        rows.append([name, *rounds.measure(name, lambda: measure(start, append, arguments.seconds), repeatable=False)])
    name = "kafka, appends in 64 KiB"
    small = functools.partial(floods.append, site, "kafka", count, "-Xbatch.size=65536")
    rows.append([name, *rounds.measure(name, lambda: measure(small, append, arguments.seconds), repeatable=False)])
  print(report.table(rows, 1))
