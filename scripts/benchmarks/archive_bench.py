"""Measure what the archive costs: the latency of appends, requests for quiet partitions, a month's bill, memory, and reads of offloaded records.

Each case starts three nodes with their daemons. The latency case archives to a directory in memory, so that the archive takes nothing of the
nodes' disk. The others use the tests' S3 server, which delays each request by 30 ms. Needs time and curl.
"""
import contextlib
import hashlib
import os
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import archiving
import buckets
import controld
from cluster import Cluster, wait_for

from . import host, report, rounds
from .command import COUNT, Arguments, Parser, checked

DELAY_S = 0.03
INTERVAL_S = 30
LOG_PARTITIONS = 250
PATIENCE_S = 600
READ_MIB = 600


@contextlib.contextmanager
def serving(build: str, url: str) -> Iterator[tuple[Cluster, Any, Any]]:
  os.environ.update(AWS_ACCESS_KEY_ID=buckets.KEY_ID, AWS_SECRET_ACCESS_KEY=buckets.SECRET)
  with host.cluster(build, settings=host.CONTROL, security="key") as nodes, controld.Daemons(nodes) as daemons:
    nodes.start()
    daemons.start()
    daemons.wait_ready()
    yield nodes, daemons, archiving.Archive(nodes, url)


def appends(build: str, is_archiving: bool, *load: str) -> Any:
  with tempfile.TemporaryDirectory(dir="/dev/shm") as directory, serving(build, directory) as (nodes, _, archive):
    if is_archiving:
      archive.enable(interval="5s")
    result = rounds.measure("appends", lambda: dict(nodes.bench("--size", "1024", *load)), repeatable=False)
    if is_archiving:
      result["lag_s"] = time.time() - archive.status().get("newest_ms", 0) / 1000
    return result


def latency(arguments: Arguments) -> list[list[str]]:
  rate = int(appends(arguments.build, False, "--inflight", "8192", "--seconds", "3")["throughput_per_s"] * arguments.share)
  pairs = [{on: appends(arguments.build, on, "--rate", str(rate), "--warmup", "5", "--seconds", "10") for on in (pair % 2 == 0, pair % 2 == 1)}
           for pair in range(arguments.runs)]
  rows = [[f"{name} at {rate >> 10} MiB/s: without, with, ratios",
           ", ".join([*(f"{statistics.median(pair[on]['latency_us'][name] for pair in pairs) / 1000:.1f} ms" for on in (False, True)),
                      *(f"{pair[True]['latency_us'][name] / pair[False]['latency_us'][name]:.2f}" for pair in pairs)])] for name in ("p50", "p99")]
  return [*rows, ["the archive's lag at the end, with rounds every 5 s", ", ".join(f"{pair[True]['lag_s']:.1f} s" for pair in pairs)]]


def requests(arguments: Arguments) -> list[list[str]]:
  with buckets.Server() as server, serving(arguments.build, server.url()) as (nodes, _, archive):
    server.delay_s = DELAY_S
    logs = [f"quiet{number}" for number in range(-(-arguments.partitions // LOG_PARTITIONS))]
    for log in logs:
      nodes.quorate("log", "create", log, "--partitions", str(LOG_PARTITIONS), timeout=PATIENCE_S)
    archive.enable(interval=f"{INTERVAL_S}s")
    archive.wait_restorable(timeout_s=PATIENCE_S)
    before, began, ages = server.requests.total(), time.time(), list[float]()
    while time.time() < began + 4 * INTERVAL_S:
      nodes.quorate("append", logs[len(ages) % len(logs)], "--key-separator", ":", input=b"".join(b"%d:x\n" % (len(ages) * 20 + key) for key in range(20)))
      newest = min(name for name in list(server.objects) if "/points/" in name)
      ages.append(time.time() - int(newest.split("-")[-2], 16) / 1e9)
      time.sleep(1)
    return [[f"requests a minute for {len(logs) * LOG_PARTITIONS:,} partitions", f"{(server.requests.total() - before) * 60 / (time.time() - began):.0f}"],
            ["what a disaster loses: median, most", f"{statistics.median(ages):.0f} s, {max(ages):.0f} s"]]


def peak_of_children_mib(pids: list[int]) -> int:
  peak_kib = 0
  for path in (path for pid in pids for path in Path(f"/proc/{pid}/task").glob("*/children")):
    with contextlib.suppress(OSError, IndexError):
      for child in path.read_text("ascii").split():
        peak_kib = max(peak_kib, int(Path(f"/proc/{child}/status").read_text("ascii").split("VmHWM:")[1].split()[0]))
  return peak_kib >> 10


def fill(nodes: Cluster, mib: int) -> None:
  """Records of 1 KiB, which compress to about a half."""
  lines = b"".join(os.urandom(511).hex().encode() + b".\n" for _ in range(50 << 10))
  for _ in range(mib // 50):
    nodes.quorate("append", "demo", input=lines)


def bill(arguments: Arguments) -> list[list[str]]:
  """What a provider charges for, in 30 days. The log has twelve partitions, with volumes for the audits."""
  rows = []
  with buckets.Server() as server, serving(arguments.build, server.url()) as (nodes, _, archive):
    nodes.quorate("log", "create", "billed", "--partitions", "12")
    for _ in range(12):
      nodes.quorate("append", "billed", input=b"".join(os.urandom(511).hex().encode() + b".\n" for _ in range(25 << 10)), timeout=PATIENCE_S)
    archive.enable(interval=f"{INTERVAL_S}s")
    archive.wait_restorable(timeout_s=PATIENCE_S)
    for rate in (0, 100):
      before, sent_bytes, began = server.requests.copy(), server.sent_bytes, time.time()
      for second in range(8 * INTERVAL_S):
        if rate:
          nodes.quorate("append", "billed", input=b"".join(os.urandom(511).hex().encode() + b".\n" for _ in range(rate)))
        time.sleep(max(began + second + 1 - time.time(), 0))
      counts, scale = server.requests - before, 30 * 86400 / (time.time() - began)
      rows.append([f"a month at {rate} KiB/s: PUT and LIST, GET, downloads", f"{(counts['PUT'] + counts['LIST']) * scale / 1e6:.1f} M, "
                   f"{counts['GET'] * scale / 1e6:.1f} M, {(server.sent_bytes - sent_bytes) * scale / 1e9:.0f} GB"])
  return rows


def memory_with(build: str, mib: int) -> list[str]:
  with buckets.Server() as server, serving(build, server.url()) as (nodes, daemons, archive):
    server.delay_s = DELAY_S
    fill(nodes, mib)
    upload_mib, deadline = 0, time.time() + PATIENCE_S
    with nodes.popen("archive", "enable", archive.url, "--archive-key", archive.key_file, "--interval", "5s", stdout=subprocess.DEVNULL):
      while sum(map(len, list(server.objects.values()))) < mib * host.MIB / 2 and time.time() < deadline:
        upload_mib = max(upload_mib, peak_of_children_mib([process.pid for process in daemons.processes.values()]))
        time.sleep(0.02)
    archive.wait_restorable(timeout_s=PATIENCE_S)
    target, usage = f"{nodes.directory}/restored", Path(nodes.directory, "usage")
    host.output(["/usr/bin/time", "-f", "%M", "-o", usage, nodes.binary("quorate"), "restore", "--archive", archive.url, "--archive-key", archive.key_file,
                 target, "--node", "1"], PATIENCE_S)
    return [f"{mib:,} MiB: memory of a round, of the restore", f"{upload_mib} MiB, {int(usage.read_text('ascii')) >> 10} MiB"]


def memory(arguments: Arguments) -> list[list[str]]:
  return [memory_with(arguments.build, mib) for mib in (200, 2000)]


def reads(arguments: Arguments) -> list[list[str]]:
  with buckets.Server() as server, serving(arguments.build, server.url()) as (nodes, daemons, archive):
    def read(count: int) -> float:
      return rounds.timed(lambda: nodes.quorate("read", "demo", "--count", str(count), stdout=subprocess.DEVNULL))

    def read_cold(count: int) -> float:
      for node in nodes.nodes:
        daemons.stop(node)
      daemons.start()
      daemons.wait_ready()
      time.sleep(2)
      return read(count)

    def download() -> None:
      numbers = {name: name.split("/")[-1].split("-") for name in list(server.objects) if "/logs/00000001/" in name}
      urls = [server.url(f"bucket/{name}") for name, (*_, first, end) in numbers.items() if int(first, 16) < min(int(end, 16), READ_MIB << 10)]
      subprocess.run(["curl", "-qsf", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", f"{buckets.KEY_ID}:{buckets.SECRET}",
                      "-H", f"x-amz-content-sha256: {hashlib.sha256().hexdigest()}", *urls], stdout=subprocess.DEVNULL, check=True, timeout=PATIENCE_S)

    fill(nodes, READ_MIB + 200)
    local_s = statistics.median(read(READ_MIB << 10) for _ in range(arguments.runs))
    archive.enable(interval="5s")
    nodes.quorate("log", "alter", "demo", "--local-bytes", "1M")
    wait_for(lambda: archive.status()["offloaded_records"] >= READ_MIB << 10, PATIENCE_S, "records are offloaded")
    server.delay_s = DELAY_S
    runs = [rounds.measure("reads", lambda: (read_cold(1), read_cold(READ_MIB << 10), rounds.timed(download))) for _ in range(arguments.runs)]
    first_s, read_s, plain_s = (statistics.median(times[column] for times in runs) for column in range(3))
    return [["the first offloaded record", f"{first_s * 1000:.0f} ms"],
            ["records from the nodes, from the archive; a plain download",
             ", ".join(f"{READ_MIB / span_s:.0f} MiB/s" for span_s in (local_s, read_s, plain_s))]]


def options(parser: Parser) -> None:
  parser.runs(3)
  parser.option("--partitions N", COUNT, 10000, "quiet partitions")
  parser.option("--share X", checked(float, "above 0 and at most 1", lambda share: 0 < share <= 1), 0.25, "the latency case's share of the highest rate")
  parser.option("--cases LIST", str, "latency,requests,bill,memory,reads", "what to measure")


def run(arguments: Arguments) -> None:
  print(f"{host.description()}\n")
  cases = [case for case in (latency, requests, bill, memory, reads) if case.__name__ in arguments.cases]
  print(report.table([["", "result"], *(row for case in cases for row in case(arguments))], 1))
