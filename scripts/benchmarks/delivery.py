"""The time from sending a record to its delivery to `quorate read --follow`."""
import contextlib
import os
import subprocess
import threading
import time

from cluster import Cluster, wait_for

from . import host


class Reader(contextlib.ExitStack):
  """Appends equal records to the empty log demo, and follows that log."""

  def __init__(self, nodes: Cluster, record: bytes) -> None:
    super().__init__()
    self.sent: list[float] = []
    self.delivered: list[float] = []
    self.reported = 0
    self.send = host.appender(nodes, nodes.endpoints(), record)
    process = self.enter_context(nodes.popen("read", "demo", "--follow", "--from", "start", stdout=subprocess.PIPE))
    thread = threading.Thread(target=self.receive, args=(process.stdout.fileno(),))
    thread.start()
    self.callback(thread.join)
    self.callback(process.kill)
    self.append()
    self.delays()

  def receive(self, descriptor: int) -> None:
    while lines := os.read(descriptor, 1 << 20):
      self.delivered += [time.monotonic()] * lines.count(b"\n")

  def append(self) -> None:
    self.sent.append(time.monotonic())
    self.send()

  def delays(self) -> list[float]:
    """The seconds of each record since the last call."""
    wait_for(lambda: len(self.delivered) == len(self.sent), 60, "the delivery of all records")
    first, self.reported = self.reported, len(self.sent)
    return [end - begin for begin, end in zip(self.sent[first:], self.delivered[first:])]
