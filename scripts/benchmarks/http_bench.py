#!/usr/bin/env python3
"""Measure appends and reads over HTTP, on three nodes and a control daemon of this machine.

Usage: scripts/bench-http [--seconds N] [--writers N] [--build DIR]

First one record at a time, in turn through libquorate and over HTTP, so that both see the same disk. Then batches of 1,000 records
of 100 bytes from several connections, and pages of the same log. The client is Python with bare sockets, and shares the machine.
"""
import argparse
import concurrent.futures
import ctypes
import os
import re
import socket
import statistics
import sys
import time
from collections.abc import Callable

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(ROOT, "scripts")]

import cluster as clusters  # noqa: E402 (found by the line above)

RECORD = b'{"user":"ada","state":"placed","note":"' + b"x" * 59 + b'"}'
BATCH = 1000


def request(method: str, query: str, header: str, body: bytes = b"") -> bytes:
  return (f"{method} /v1/logs/demo/records{query} HTTP/1.1\r\nHost: localhost\r\n{header}\r\n"
          f"Content-Length: {len(body)}\r\n\r\n").encode() + body


class Connection:
  def __init__(self, address: str) -> None:
    host, port = address.split(":")
    self.socket = socket.create_connection((host, int(port)))
    self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

  def exchange(self, message: bytes) -> bytearray:
    """The whole response, which has the status 200."""
    self.socket.sendall(message)
    answer, size = bytearray(), sys.maxsize
    while len(answer) < size:
      more = self.socket.recv(1 << 17)
      if not more:
        sys.exit("bench-http: the daemon closed the connection")
      answer += more
      if size == sys.maxsize and (head := re.search(rb"(?s)Content-Length: (\d+).*?\r\n\r\n", answer)):
        size = head.end() + int(head[1])
    if not answer.startswith(b"HTTP/1.1 200"):
      sys.exit(f"bench-http: {answer.decode()}")
    return answer


def library_append(build: str, endpoints: str, cluster: str) -> Callable[[], object]:
  library = ctypes.CDLL(os.path.join(build, "dataplane/client/libquorate.so.0"))
  config, client, producer, offset = ctypes.c_void_p(), ctypes.c_void_p(), ctypes.c_void_p(), ctypes.c_uint64()

  def check(error: int) -> None:
    if error != 0:
      sys.exit(f"bench-http: libquorate returned error {error}")

  check(library.quorate_config_create(ctypes.byref(config)))
  check(library.quorate_config_set(config, b"endpoints", endpoints.encode()))
  check(library.quorate_config_set(config, b"cluster", cluster.encode()))
  check(library.quorate_connect_config(config, ctypes.byref(client)))
  check(library.quorate_producer_open(client, b"demo", 0, None, ctypes.byref(producer)))
  return lambda: check(library.quorate_append_wait(producer, RECORD, ctypes.c_size_t(len(RECORD)), ctypes.byref(offset)))


def measure_latency(address: str, direct: Callable[[], object], seconds: float) -> None:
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
  print(f"one record, p50 of {len(times[0])}: library {library:.0f} µs, HTTP {http:.0f} µs, {http - library:.0f} µs more")


def append_batches(address: str, message: bytes, end: float) -> int:
  connection, count = Connection(address), 0
  with connection.socket:
    while time.monotonic() < end:
      connection.exchange(message)
      count += BATCH
  return count


def read_pages(address: str, accept: str, end: float) -> int:
  connection, position, count = Connection(address), "start", 0
  with connection.socket:
    while time.monotonic() < end:
      head, _, body = connection.exchange(request("GET", f"?from={position}", f"Accept: {accept}")).partition(b"\r\n\r\n")
      fields = dict(line.split(": ", 1) for line in head.decode().split("\r\n")[1:])
      position = fields["Quorate-Next"] if fields["Quorate-More"] == "true" else "start"
      count += body.count(b"\n")
  return count


def measure_rates(address: str, writers: int, seconds: float) -> None:
  for query, kind in [("", "text/plain"), ("", "application/x-ndjson"), ("?key_field=user", "application/x-ndjson")]:
    message, begun = request("POST", query, f"Content-Type: {kind}", (RECORD + b"\n") * BATCH), time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(writers) as pool:
      counts = [pool.submit(append_batches, address, message, begun + seconds) for _ in range(writers)]
    print(f"append {kind}{query}: {sum(one.result() for one in counts) / (time.monotonic() - begun):,.0f} records/s")
  for kind in ("text/plain", "application/x-ndjson"):
    begun = time.monotonic()
    count = read_pages(address, kind, begun + seconds)
    print(f"read {kind}: {count / (time.monotonic() - begun):,.0f} records/s")


def main() -> None:
  parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
  parser.add_argument("--seconds", type=float, default=3, help="of each measurement")
  parser.add_argument("--writers", type=int, default=4, help="connections that append batches")
  parser.add_argument("--build", default=os.path.join(ROOT, "build"))
  options = parser.parse_args()
  build = os.path.abspath(options.build)
  with clusters.Cluster(build, settings={"control": {"nodes": "1,2,3"}}) as nodes, clusters.Daemons(nodes) as daemons:
    nodes.start()
    nodes.leader()
    daemons.start(1)
    measure_latency(daemons.address(1), library_append(build, nodes.host(1), nodes.name), options.seconds)
    measure_rates(daemons.address(1), options.writers, options.seconds)


if __name__ == "__main__":
  main()
