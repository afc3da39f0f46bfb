"""The library's writer and consumer of whole logs, through records-driver."""

import collections
import contextlib
import os
import subprocess
import threading

import tap
from cluster import wait_for_data
from tap import equal

DRIVER = os.path.join(tap.BUILD, "tests/system/records-driver")
OK, BUSY, NO_QUORUM, TIMED_OUT, UNKNOWN_GROUP, DENIED, TOO_LARGE, OUT_OF_RANGE = 0, 1, 3, 4, 10, 14, 15, 16
CONFIG, NOT_FOUND, UNSUPPORTED, INTERRUPTED = 17, 19, 22, 28

Record = collections.namedtuple("Record", "partition offset time key timestamp value headers")
Result = collections.namedtuple("Result", "sequence partition offset error in_doubt")
Position = collections.namedtuple("Position", "partition next start end skipped error")


class Driver:
  """One run. Settings are keywords, with __ for a dot. Texts are as records_driver.c describes them."""

  def __init__(self, nodes, command, log, **settings):
    client = {"client__endpoints": nodes.endpoints(), "client__cluster": nodes.name}
    if os.path.exists(nodes.key_file) and "client__credentials" not in settings:
      client["client__key_file"] = nodes.key_file
    words = [f"{name.replace('__', '.')}={value}" for name, value in {**client, **settings}.items()]
    self.process = nodes.popen_other(DRIVER, command, log, *words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    self.lines = collections.defaultdict(list)
    self.listener = threading.Thread(target=self._listen, daemon=True)
    self.listener.start()

  def _listen(self):
    for line in self.process.stdout:
      kind, _, rest = line.rstrip("\n").partition(" ")
      self.lines[kind].append(rest)

  def tell(self, *lines):
    with contextlib.suppress(BrokenPipeError):
      self.process.stdin.write("".join(f"{line}\n" for line in lines))
      self.process.stdin.flush()
    return self

  def said(self, kind, number=0):
    """(error, reason) of the line of this kind, which it waits for."""
    wait_for_data(lambda: len(self.lines[kind]) > number or not self.listener.is_alive(), 120, f"the driver says '{kind}'")
    tap.check(len(self.lines[kind]) > number, f"the driver did not say '{kind}', but {self.lines['exit']} {self.lines['ended']}")
    error, _, reason = self.lines[kind][number].partition(" ")
    return int(error), reason

  def flush(self):
    number = len(self.lines["flushed"])
    return self.tell("flush").said("flushed", number)

  def finish(self):
    with contextlib.suppress(BrokenPipeError):
      self.process.stdin.close()
    equal(self.process.wait(120), 0, "exit status of the driver")
    self.listener.join()
    return self

  def records(self):
    split = (line.split(" ") for line in self.lines["record"])
    return [Record(int(words[0]), int(words[1]), int(words[2]), words[3], int(words[4]), words[5], words[6:]) for words in split]

  def results(self):
    return [Result(*map(int, line.split())) for line in self.lines["result"]]

  def positions(self):
    return [Position(*map(int, line.split())) for line in self.lines["position"]]

  def peak_bytes(self):
    return int(self.lines["peak"][0])


def write(nodes, log, lines, **settings):
  """Write records that all must succeed. Returns their results, in the order of the lines."""
  driver = Driver(nodes, "write", log, results="all", **settings).tell(*lines).finish()
  equal((driver.said("flushed"), driver.lines["refused"][:3]), ((OK, ""), []), f"the end of writing to {log}")
  results = sorted(driver.results())
  equal([(result.sequence, result.error) for result in results], [(number, OK) for number in range(len(lines))], "results")
  return results


def read(nodes, log, **settings):
  driver = Driver(nodes, "read", log, **settings).finish()
  equal(driver.said("ended"), (OK, ""), f"the end of reading {log} with {settings}")
  return driver.records()
