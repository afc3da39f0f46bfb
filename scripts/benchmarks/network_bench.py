"""Measure a remote client's appends and reads against TCP cubic on the same link. Needs root.

Three nodes run in one network namespace and the client in another. A link with an MTU of 1,500 joins them, which has the given
round trip and loses the given share of packets in each direction. TCP sends for two seconds. Then `quorate append` and
`quorate read` each move as many bytes, in records of 1 KiB. Their times include the start of the command.
"""
import contextlib
import os
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import IO

from cluster import Cluster, Problem, wait_for

from . import host, rounds
from .command import COUNT, Arguments, Parser, several
from .host import running
from .report import medians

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
def link(build: str, round_trip_ms: str, loss_percent: str) -> Iterator[list[str]]:
  """Yields the words that run a command at the far end."""
  with running(host.built(build, "tests/bench/wire"), round_trip_ms, loss_percent), running("unshare", "-n", "sleep", "3600") as holder:
    wait_for(lambda: "far" in dict(socket.if_nameindex()).values(), 10, "the link's devices")
    wait_for(lambda: os.readlink(f"/proc/{holder.pid}/ns/net") != os.readlink("/proc/self/ns/net"), 10, "the client's namespace")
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


def timed(nodes: Cluster, far: list[str], arguments: list[str], source: IO[bytes] | None = None, sink: IO[bytes] | None = None) -> float:
  began = time.monotonic()
  done = subprocess.run([*far, nodes.binary("quorate"), "--config", nodes.config, *arguments], stdin=source, stdout=sink or subprocess.DEVNULL,
                        stderr=subprocess.PIPE, check=False, timeout=600)
  if done.returncode != 0:
    raise Problem(f"{arguments[0]}: {done.stderr.decode(errors='replace')}")
  return time.monotonic() - began


def memory_file(content: bytes = b"") -> IO[bytes]:
  """A pipe to this script would be slower than the link, and would take one of the CPUs."""
  file = os.fdopen(os.memfd_create("records"), "r+b")
  file.write(content)
  file.seek(0)
  return file


def measure(build: str, far: list[str], partitions: list[int]) -> tuple[float, ...]:
  """Bytes a second: of TCP, and then of an append and a read for each number of partitions."""
  rates = [tcp_bytes_per_s(far)]
  records = int(TCP_S * rates[0] / len(RECORD))
  data = RECORD * records
  logs = [f"log{count}:partitions={count}" for count in partitions]
  with host.cluster(build, logs=logs, addresses=dict.fromkeys((1, 2, 3), NEAR)) as nodes:
    host.start_healthy(nodes)
    for count in partitions:
      with memory_file((RECORD + b"\n") * records) as source, memory_file() as sink:
        append_s = timed(nodes, far, ["append", f"log{count}"], source=source)
        read_s = timed(nodes, far, ["read", f"log{count}", "--raw"], sink=sink)
        sink.seek(0)
        if (read := sink.read()) != data:
          raise Problem(f"appended {len(data)} bytes, and read {len(read)} other ones")
      rates += [len(data) / append_s, len(data) / read_s]
  return tuple(rates)


def options(parser: Parser) -> None:
  parser.runs(5)
  parser.option("--links MS:PERCENT,...", str, "1:0,1:1,20:0,20:1", "round trips and losses")
  parser.option("--partitions N,...", several(COUNT), "1,8", "partitions of each log")


def run(arguments: Arguments) -> None:
  if os.geteuid() != 0:
    raise Problem("network namespaces need root")
  if not os.environ.get(PRIVATE):
    os.execvpe("unshare", ["unshare", "-n", sys.executable, *sys.argv], {**os.environ, PRIVATE: "1"})
  columns = [f"{verb}, {count} partition{'s' * (count != 1)}" for count in arguments.partitions for verb in ("append", "read")]
  print(f"MB/s, and in brackets the share of TCP's rate; medians of {arguments.runs} runs\n")
  print(f"| round trip, loss | TCP cubic | {' | '.join(columns)} |\n" + "|---" * (2 + len(columns)) + "|", flush=True)
  for each in arguments.links.split(","):
    round_trip_ms, _, loss_percent = each.partition(":")
    with link(arguments.build, round_trip_ms, loss_percent) as far:
      tcp, *ours = medians(rounds.series(f"link {each}", arguments.runs, lambda: measure(arguments.build, far, arguments.partitions)))
    cells = [f"{rate / 1e6:.3g} ({rate / tcp:.2f})" for rate in ours]
    print(f"| {round_trip_ms} ms, {loss_percent or 0} % | {tcp / 1e6:.3g} | {' | '.join(cells)} |", flush=True)
