#!/usr/bin/env python3
"""Measure a remote client's appends and reads against TCP cubic on the same link. Needs root.

Usage: scripts/bench-network [--links MS:PERCENT,...] [--partitions N,...] [--runs N] [--build DIR] [--dir DIR]

Three nodes run in one network namespace and the client in another. A link with an MTU of 1,500 joins them, which has the given
round trip and loses the given share of packets in each direction. TCP sends for two seconds. Then `quorate append` and
`quorate read` each move as many bytes, in records of 1 KiB. Their times include the start of the command.
"""
import argparse
import contextlib
import os
import socket
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import IO

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(ROOT, "scripts")]

import cluster as clusters  # noqa: E402 (found by the line above)

NEAR, FAR = "10.77.0.1", "10.77.0.2"  # they exist only in the two namespaces
PRIVATE = "QUORATE_OWN_NETWORK"
TCP_S = 2
RECORD = b"x" * 1024
SENDER = f"""
import socket, sys
sender = socket.socket()
sender.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"cubic")
sender.settimeout(60)
sender.connect(("{NEAR}", int(sys.argv[1])))
for _ in range(1 << 16):
  sender.sendall(bytes(1 << 16))
"""


@contextlib.contextmanager
def running(*command: str) -> Iterator[subprocess.Popen[bytes]]:
  with subprocess.Popen(clusters.mortal(list(command))) as process:
    try:
      yield process
    finally:
      process.kill()


@contextlib.contextmanager
def link(build: str, round_trip_ms: str, loss_percent: str) -> Iterator[list[str]]:
  """Yields the words that run a command at the far end."""
  with running(os.path.join(build, "tests/bench/wire"), round_trip_ms, loss_percent), running("unshare", "-n", "sleep", "3600") as holder:
    clusters.wait_for(lambda: "far" in dict(socket.if_nameindex()).values(), 10, "the link's devices")
    clusters.wait_for(lambda: os.readlink(f"/proc/{holder.pid}/ns/net") != os.readlink("/proc/self/ns/net"), 10, "the client's namespace")
    far = ["nsenter", "-n", "-t", str(holder.pid)]
    subprocess.run(["ip", "link", "set", "far", "netns", str(holder.pid)], check=True)
    for prefix, device, address in ((["env"], "near", NEAR), (far, "far", FAR)):
      commands = f"link set lo up\naddress add {address}/24 dev {device}\nlink set {device} txqueuelen 1000 up\n"
      subprocess.run([*prefix, "ip", "-batch", "-"], input=commands.encode(), check=True)
    yield far


def tcp_bytes_per_s(far: list[str]) -> float:
  with socket.create_server((NEAR, 0)) as server, running(*far, sys.executable, "-c", SENDER, str(server.getsockname()[1])) as sender:
    server.settimeout(60)
    with server.accept()[0] as connection:
      connection.settimeout(60)
      buffer, received, began = bytearray(1 << 20), 0, time.monotonic()
      while (elapsed_s := time.monotonic() - began) < TCP_S:
        received += connection.recv_into(buffer)
      sender.kill()
  return received / elapsed_s


def timed(nodes: clusters.Cluster, far: list[str], arguments: list[str], source: IO[bytes] | None = None, sink: IO[bytes] | None = None) -> float:
  began = time.monotonic()
  done = subprocess.run([*far, nodes.binary("quorate"), "--config", nodes.config, *arguments], stdin=source, stdout=sink or subprocess.DEVNULL,
                        stderr=subprocess.PIPE, check=False, timeout=600)
  if done.returncode != 0:
    raise clusters.Problem(f"{arguments[0]}: {done.stderr.decode(errors='replace')}")
  return time.monotonic() - began


def memory_file(content: bytes = b"") -> IO[bytes]:
  """A pipe to this script would be slower than the link, and would take one of the CPUs."""
  file = os.fdopen(os.memfd_create("records"), "r+b")
  file.write(content)
  file.seek(0)
  return file


def measure(build: str, far: list[str], partitions: list[str]) -> list[float]:
  """Bytes a second: of TCP, and then of an append and a read for each number of partitions."""
  rates = [tcp_bytes_per_s(far)]
  records = int(TCP_S * rates[0] / len(RECORD))
  data = RECORD * records
  logs = [f"log{count}:partitions={count}" for count in partitions]
  with clusters.Cluster(build, logs=logs, addresses=dict.fromkeys((1, 2, 3), NEAR)) as nodes:
    nodes.start()
    clusters.wait_for(lambda: nodes.quorate("status", check=False).returncode == 0, 60, "a healthy cluster")
    for count in partitions:
      with memory_file((RECORD + b"\n") * records) as source, memory_file() as sink:
        append_s = timed(nodes, far, ["append", f"log{count}"], source=source)
        read_s = timed(nodes, far, ["read", f"log{count}", "--raw"], sink=sink)
        sink.seek(0)
        if (read := sink.read()) != data:
          raise clusters.Problem(f"appended {len(data)} bytes, and read {len(read)} other ones")
      rates += [len(data) / append_s, len(data) / read_s]
  return rates


def main() -> None:
  parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
  parser.add_argument("--links", default="1:0,1:1,20:0,20:1", help="round trips and losses (default %(default)s)")
  parser.add_argument("--partitions", default="1,8", help="default %(default)s")
  parser.add_argument("--runs", type=int, default=5, help="of each link (default %(default)s)")
  parser.add_argument("--build", default=os.path.join(ROOT, "build"))
  parser.add_argument("--dir", default=clusters.scratch(), help="where the data goes (default %(default)s)")
  arguments = parser.parse_args()
  if os.geteuid() != 0:
    raise clusters.Problem("network namespaces need root")
  if not os.environ.get(PRIVATE):
    os.execvpe("unshare", ["unshare", "-n", sys.executable, *sys.argv], {**os.environ, PRIVATE: "1", "QUORATE_SCRATCH": arguments.dir})
  partitions = arguments.partitions.split(",")
  columns = [f"{verb}, {count} partition{'s' * (count != '1')}" for count in partitions for verb in ("append", "read")]
  print(f"MB/s, and in brackets the share of TCP's rate; medians of {arguments.runs} runs\n")
  print(f"| round trip, loss | TCP cubic | {' | '.join(columns)} |\n" + "|---" * (2 + len(columns)) + "|", flush=True)
  for each in arguments.links.split(","):
    round_trip_ms, _, loss_percent = each.partition(":")
    with link(arguments.build, round_trip_ms, loss_percent) as far:
      runs = [measure(arguments.build, far, partitions) for _ in range(arguments.runs)]
    tcp, *ours = [statistics.median(run[column] for run in runs) for column in range(1 + len(columns))]
    cells = [f"{rate / 1e6:.3g} ({rate / tcp:.2f})" for rate in ours]
    print(f"| {round_trip_ms} ms, {loss_percent or 0} % | {tcp / 1e6:.3g} | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
  try:
    main()
  except clusters.Problem as problem:
    sys.exit(f"bench-network: {problem}")
