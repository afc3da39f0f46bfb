#!/usr/bin/env python3
"""A replicated key-value store whose standby takes over. Start it twice beside `quorate dev`; each copy prints its port:

  python3 kv.py                                  # or: python3 kv.py 127.0.0.1:7400 dev settings 8001
  curl -X PUT -d blue http://127.0.0.1:8001/colour && curl http://127.0.0.1:8001/colour

The log is the store: every copy applies its records in order. The primary holds the fence of partition 0, and
appends a heartbeat while it is idle. A standby that sees no record for a second takes the fence. A primary that
was only paused can then append nothing, so it can acknowledge no write and answer no read.

The log grows for ever. A real store would save snapshots, and let retention delete what they cover.
"""

import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

import quorate

HEARTBEAT_S, TAKEOVER_S, TICK_S = 0.2, 1.0, 0.02
VALUE_MAX_BYTES = 65536


class Store:
  def __init__(self, client: quorate.Client, log: str) -> None:
    self.consumer = client.consumer(log, partitions=[0], follow=True)
    self.producer = client.producer(log)
    self.values: dict[bytes, bytes] = {}
    self.applied = 0  # the offset of the next record
    self.applied_at = time.monotonic()
    self.is_primary = False

  def apply(self, end: int = 0) -> None:
    """Apply the records that have arrived, and wait for all below `end`. A heartbeat has no key."""
    while (records := self.consumer.poll(TICK_S if self.applied < end else 0)) or self.applied < end:
      for record in records:
        if record.key is not None:
          self.values[record.key] = record.value
        self.applied, self.applied_at = record.offset + 1, time.monotonic()

  def commit(self, key: bytes | None = None, value: bytes = b"") -> bool:
    """Append a record. Its success also proves that this copy is the primary, and has applied all earlier ones."""
    try:
      if self.is_primary:
        self.apply(self.producer.send_at(self.applied, [{"key": key, "value": value}], partition=0).result().offset + 1)
    except quorate.Error as error:
      self.step_down(error)
    return self.is_primary

  def step_down(self, error: quorate.Error) -> None:
    print(f"standby: {error}", flush=True)
    self.producer.resume()
    self.is_primary, self.applied_at = False, time.monotonic()

  def tick(self) -> None:
    self.apply()
    idle_s = time.monotonic() - self.applied_at
    if self.is_primary and idle_s > HEARTBEAT_S:
      self.commit()
    elif idle_s > TAKEOVER_S:
      try:
        fence = self.producer.fence(0)
      except quorate.Error as error:
        return self.step_down(error)
      self.apply(fence.end)
      self.is_primary = True
      print(f"primary: epoch {fence.epoch}, from offset {fence.end}", flush=True)


class Handler(BaseHTTPRequestHandler):
  store: Store
  timeout = TAKEOVER_S / 2  # a slow caller must not delay the heartbeats

  def answer(self, status: int, body: bytes) -> None:
    self.send_response(status)
    self.send_header("Content-Type", "application/octet-stream")
    self.end_headers()
    self.wfile.write(body)

  def do_GET(self) -> None:
    if not self.store.commit():
      return self.answer(503, b"not the primary\n")
    value = self.store.values.get(self.path.encode())
    self.answer(404 if value is None else 200, value or b"")

  def do_PUT(self) -> None:
    length = self.headers.get("Content-Length", "0")
    if not length.isdecimal() or int(length) > VALUE_MAX_BYTES:
      return self.answer(413, b"the value is too large\n")
    if not self.store.commit(self.path.encode(), self.rfile.read(int(length))):
      return self.answer(503, b"not the primary\n")
    self.answer(200, b"")


def main(endpoints: str | None = None, cluster: str | None = None, log: str = "events", port: str = "0") -> None:
  with quorate.Client(endpoints, cluster) as client, HTTPServer(("127.0.0.1", int(port)), Handler) as server:
    Handler.store, server.timeout = Store(client, log), TICK_S
    print(f"standby: listening on port {server.server_port}", flush=True)
    while True:
      server.handle_request()
      Handler.store.tick()


if __name__ == "__main__":
  main(*sys.argv[1:])
