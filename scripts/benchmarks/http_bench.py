"""Measure the latency of a lone append over HTTP, beside the library.

Starts three nodes and a control daemon, and appends one record at a time, in turn through libquorate and over HTTP, so that both see the same disk.
The client is Python with bare sockets, and shares the machine. `scripts/bench interfaces` measures batches and reads.
"""
import re
import socket
import statistics
import sys
import time
from collections.abc import Callable

from cluster import Daemons, Problem

from . import host, rounds
from .command import SECONDS, Arguments, Parser

RECORD = b'{"user":"ada","state":"placed","note":"' + b"x" * 59 + b'"}'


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


def options(parser: Parser) -> None:
  parser.option("--seconds S", SECONDS, 3, "length of the measurement")


def run(arguments: Arguments) -> None:
  with host.cluster(arguments.build, settings=host.CONTROL) as nodes, Daemons(nodes) as daemons:
    nodes.start()
    nodes.leader()
    daemons.start(1)
    address, direct = daemons.address(1), host.appender(nodes, nodes.host(1), RECORD)
    print(rounds.measure("one record", lambda: measure_latency(address, direct, arguments.seconds)))
