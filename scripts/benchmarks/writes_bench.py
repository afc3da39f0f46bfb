"""Count the bytes that a node writes for each byte of records, including the packing that follows the load.

Three processes take the load, and the count ends when they have stopped writing. It includes the metadata that the kernel charges to them.
"""
import time

from cluster import Cluster

from . import host, report
from .command import COUNT, SECONDS, Arguments, Parser

QUIET_S = 7  # longer than a log waits for the packer
WARM_S = 3  # new logs switch to the format that has frames


def written_when_quiet(nodes: Cluster) -> int:
  counts: list[int] = []
  while len(counts) <= QUIET_S or counts[-1] - counts[-1 - QUIET_S] > 1 << 20:
    time.sleep(1)
    counts.append(sum(host.counter(process, "io", "write_bytes") for process in nodes.processes.values()))
  return counts[-1]


def options(parser: Parser) -> None:
  parser.option("--partitions N", COUNT, 64, "partitions")
  parser.option("--inflight N", COUNT, 1024, "records in flight")
  parser.option("--size N", COUNT, 64, "bytes of a record")
  parser.option("--windows N", str, "16", "[storage] windows")
  parser.option("--seconds S", SECONDS, 30, "seconds of load")


def run(arguments: Arguments) -> None:
  load = [f"--groups={arguments.partitions}", f"--inflight={arguments.inflight}", f"--size={arguments.size}", "--warmup=0"]
  with host.cluster(arguments.build, logs=[f"demo:partitions={arguments.partitions}"], settings={"storage": {"windows": arguments.windows}}) as nodes:
    host.start_healthy(nodes)
    nodes.bench(*load, f"--seconds={WARM_S}")
    before = written_when_quiet(nodes)
    result = nodes.bench(*load, f"--seconds={arguments.seconds}")
    ratio = (written_when_quiet(nodes) - before) / len(nodes.processes) / result["acked_total"] / arguments.size
  print(f"{host.description()}\n")
  print(report.table([["records/s", "p99 us", "bytes written for each byte"],
                      [f"{result['throughput_per_s']:,.0f}", f"{result['latency_us']['p99']:,.0f}", f"{ratio:.2f}"]]))
