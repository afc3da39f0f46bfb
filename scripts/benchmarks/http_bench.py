"""Measure appends and reads over HTTP, beside the library.

Starts three nodes and a control daemon.
First one record at a time, in turn through libquorate and over HTTP, so that both see the same disk. Then batches of 1,000 records
of 100 bytes from several connections, and pages of the same log. The client is Python with bare sockets, and shares the machine.
"""
import concurrent.futures
import re
import socket
import statistics
import sys
import time
from collections.abc import Callable

from cluster import Daemons, Problem

from . import host, rounds
from .command import COUNT, SECONDS, Arguments, Parser

RECORD = b'{"user":"ada","state":"placed","note":"' + b"x" * 59 + b'"}'
BATCH = 1000


def request(method: str, query: str, header: str, body: bytes = b"") -> bytes:
  return (f"{method} /v1/logs/demo/records{query} HTTP/1.1\r\nHost: localhost\r\n{header}\r\n"
          f"Content-Length: {len(body)}\r\n\r\n").encode() + body


class Connection:
  def __init__(self, address: str) -> None:
    name, port = address.split(":")
    self.socket = socket.create_connection((name, int(port)))
    self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

  def exchange(self, message: bytes) -> bytearray:
    """The whole response, which has the status 200."""
    self.socket.sendall(message)
    answer, size = bytearray(), sys.maxsize
    while len(answer) < size:
      more = self.socket.recv(1 << 17)
      if not more:
        raise Problem("the daemon closed the connection")
      answer += more
      if size == sys.maxsize and (head := re.search(rb"(?s)Content-Length: (\d+).*?\r\n\r\n", answer)):
        size = head.end() + int(head[1])
    if not answer.startswith(b"HTTP/1.1 200"):
      raise Problem(answer.decode())
    return answer


def measure_latency(address: str, direct: Callable[[], object], seconds: float) -> str:
  connection, message = Connection(address), request("POST", "", "Content-Type: text/plain", RECORD)
  times: tuple[list[float], list[float]] = ([], [])
  end = time.monotonic() + seconds
  with connection.socket:
    while time.monotonic() < end:
      for append, taken in zip((direct, lambda: connection.exchange(message)), times):
        begun = time.perf_counter()
        append()
        taken.append((time.perf_counter() - begun) * 1e6)
  library, http = statistics.median(times[0]), statistics.median(times[1])
  return f"one record, p50 of {len(times[0])}: library {library:.0f} µs, HTTP {http:.0f} µs, {http - library:.0f} µs more"


def append_batches(address: str, message: bytes, end: float) -> int:
  connection, count = Connection(address), 0
  with connection.socket:
    while time.monotonic() < end:
      connection.exchange(message)
      count += BATCH
  return count


def read_rate(address: str, accept: str, seconds: float) -> float:
  begun = time.monotonic()
  connection, position, count = Connection(address), "start", 0
  with connection.socket:
    while time.monotonic() < begun + seconds:
      head, _, body = connection.exchange(request("GET", f"?from={position}", f"Accept: {accept}")).partition(b"\r\n\r\n")
      fields = dict(line.split(": ", 1) for line in head.decode().split("\r\n")[1:])
      position = fields["Quorate-Next"] if fields["Quorate-More"] == "true" else "start"
      count += body.count(b"\n")
  return count / (time.monotonic() - begun)


def append_rate(address: str, query: str, kind: str, arguments: Arguments) -> float:
  message, begun = request("POST", query, f"Content-Type: {kind}", (RECORD + b"\n") * BATCH), time.monotonic()
  with concurrent.futures.ThreadPoolExecutor(arguments.writers) as pool:
    counts = [pool.submit(append_batches, address, message, begun + arguments.seconds) for _ in range(arguments.writers)]
  return sum(one.result() for one in counts) / (time.monotonic() - begun)


def options(parser: Parser) -> None:
  parser.option("--seconds S", SECONDS, 3, "length of each measurement")
  parser.option("--writers N", COUNT, 4, "connections that append batches")


def run(arguments: Arguments) -> None:
  def show(name: str, rate: Callable[[], float]) -> None:
    print(f"{name}: {rounds.measure(name, rate):,.0f} records/s")

  with host.cluster(arguments.build, settings=host.CONTROL) as nodes, Daemons(nodes) as daemons:
    nodes.start()
    nodes.leader()
    daemons.start(1)
    address, direct = daemons.address(1), host.appender(nodes, nodes.host(1), RECORD)
    print(rounds.measure("one record", lambda: measure_latency(address, direct, arguments.seconds)))
    for query, kind in [("", "text/plain"), ("", "application/x-ndjson"), ("?key_field=user", "application/x-ndjson")]:
      show(f"append {kind}{query}", lambda: append_rate(address, query, kind, arguments))
    for kind in ("text/plain", "application/x-ndjson"):
      show(f"read {kind}", lambda: read_rate(address, kind, arguments.seconds))
