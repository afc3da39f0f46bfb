#!/usr/bin/env python3
"""Conditional appends and fences: the CLI, rivals in Python while leaders die, and the example key-value store."""

import contextlib
import itertools
import json
import os
import random
import re
import signal
import subprocess
import sys
import threading
import time
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import retention
import tap
from cluster import freeze, mortal, wait_for, wait_for_data
from tap import check, diag, equal

CLIENT = os.path.join(tap.SOURCE, "dataplane/client")
os.environ.update(QUORATE_LIBRARY=f"{tap.BUILD}/dataplane/client/libquorate.so.0", PYTHONPATH=f"{CLIENT}/python")
sys.path.insert(0, f"{CLIENT}/python")

import quorate  # noqa: E402

FAILED, USAGE, REFUSED = 1, 2, 4
LOGS = ("demo", "fenced", "wide:partitions=2", "rivals", "store", "account")


def append(nodes, status, words, *arguments, data=b"x\n"):
  done = nodes.quorate("append", *arguments, input=data, check=False)
  check(done.returncode == status and words.encode() in done.stderr, f"{arguments}: exit {done.returncode}: {done.stderr}")
  return done.stdout


def batches(nodes):
  """--expect-offset stores the whole input at that offset, or names the real end and stores nothing"""
  append(nodes, 0, "offsets 0 to 1", "demo", "--expect-offset", "0", "-K", ":", "-H", "a=b", data=b"k:one\nk:two\n")
  for wrong, data in itertools.product(("1", "3"), (b"x\n", b"")):
    append(nodes, REFUSED, f"ends at offset 2, not at {wrong}", "demo", "--expect-offset", wrong, data=data)
  summary = json.loads(append(nodes, REFUSED, "", "demo", "--expect-offset", "0", "-o", "json", data=b"x\ny\n"))
  equal([summary[name] for name in ("end", "records", "lines_in_doubt", "lines_not_stored")], [2, 0, [], [[1, 2]]], "the summary")
  append(nodes, 0, "", "demo", "--expect-offset", "2", data=b"")
  append(nodes, FAILED, "; nothing was sent", "demo", "--expect-offset", "2", "-K", ":", data=b"k:three\nno key\n")
  for data in (b"\n" * 65537, (b"x" * 100000 + b"\n") * 3):
    append(nodes, FAILED, "larger than one batch", "demo", "--expect-offset", "2", data=data)
  many = b"".join(b"%d\n" % number for number in range(20000))
  append(nodes, 0, "offsets 2 to 20001", "demo", "--expect-offset", "2", data=many)
  equal(nodes.quorate("read", "demo").stdout, b"one\ntwo\n" + many, "the log")
  for option in (["--expect-offset", "0"], ["--fence"], ["--lift-fence"]):
    append(nodes, USAGE, "use --partition 0 to 1", "wide", *option)


def fences(nodes):
  """--fence refuses running and later writers of that partition, until the next --fence or --lift-fence"""
  def writer(*options):
    process = stack.enter_context(nodes.popen("append", "fenced", "--acks", *options, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                              stderr=subprocess.PIPE, bufsize=0))
    stack.callback(process.kill)
    process.stdin.write(b"stored\n")
    check(process.stdout.readline(), "no acknowledgement")
    return process

  def refused(process):
    said = process.communicate(b"late\n", timeout=60)[1]
    check(process.returncode == REFUSED and b"taken the partition's fence" in said and b"may or may not" not in said, f"exit {process.returncode}: {said}")

  with contextlib.ExitStack() as stack:
    plain, first, second = writer(), writer("--fence"), writer("--fence")
    refused(plain)
    refused(first)
    for data in (b"x\n", b""):
      append(nodes, REFUSED, "--lift-fence", "fenced", data=data)
    append(nodes, 0, "no fence now", "fenced", "--lift-fence", data=b"")
    refused(second)
  append(nodes, 0, "", "fenced", data=b"free\n")
  equal(nodes.quorate("read", "fenced").stdout, b"stored\n" * 3 + b"free\n", "the log")
  append(nodes, 0, "took the fence at offset 0", "wide/0", "--fence")
  append(nodes, 0, "", "wide/1")


def the_fence_lasts(_):
  """a fence outlives its entry, its holder's session and a crash of all nodes"""
  with tap.small_cluster(retention.KEPT, logs=retention.LOGS) as nodes:
    nodes.start()
    with quorate.Client(nodes.endpoints(), nodes.name) as client, client.producer("demo") as holder:
      holder.fence()
      for _ in range(400):
        for _ in range(100):
          holder.send(bytes(4000))
        holder.flush()
        if client.offsets("demo")[0].start > 0:
          break
      check(client.offsets("demo")[0].start > 0, "retention has deleted nothing")
      nodes.kill_all()
      nodes.start()
      append(nodes, REFUSED, "fence", "demo")
      holder.append("still mine")


class Rival:
  """Appends pipelined batches at the end that it knows, takes the fence now and then, and records what it is told."""

  def __init__(self, nodes, number, history):
    self.nodes, self.number, self.history, self.chance = nodes, number, history, random.Random(number)
    self.end, self.epoch, self.serial = 0, None, itertools.count()

  def note(self, process, kind, function, value):
    self.history.append({"process": f"{self.number}.{process}", "type": kind, "f": function, "value": value})

  def take_fence(self, producer):
    self.note(0, "invoke", "fence", None)
    self.epoch, self.end = producer.fence()
    self.note(0, "ok", "fence", {"epoch": self.epoch, "tail": self.end})

  def append(self, producer):
    sent, is_fenced = [], False
    for process in range(self.chance.randint(1, 4)):
      values = [f"{self.number}-{next(self.serial)}" for _ in range(self.chance.randint(1, 3))]
      self.note(process, "invoke", "append", {"values": values, "expect": self.end, "epoch": self.epoch})
      try:
        sent.append(producer.send_at(self.end, values))
      except (quorate.Conflict, quorate.Fenced):
        self.note(process, "fail", "append", None)
        break
      self.end += len(values)
    has_failed = False
    for process, delivery in enumerate(sent):
      try:
        self.note(process, "ok", "append", {"offset": delivery.result().offset})
      except (quorate.Conflict, quorate.Fenced) as error:
        check(not error.in_doubt, f"a refusal in doubt: {error}")
        is_fenced = isinstance(error, quorate.Fenced)
        self.note(process, *(("fail", "append", None) if is_fenced or has_failed else ("ok", "append", {"conflict": error.end})))
        self.end, has_failed = self.end if is_fenced else error.end, True
    producer.resume()
    return is_fenced

  def run(self, may_fence, done):
    with quorate.Client(self.nodes.endpoints(), self.nodes.name, timeout=120) as client, client.producer("rivals") as producer:
      for _ in range(100000):
        if done.wait(self.chance.random() / 100):
          return
        if self.append(producer) or (may_fence.is_set() and self.chance.randrange(50) == 0):
          self.take_fence(producer)


def rivals(nodes):
  """rivals with pipelined conditions and fences leave a linearizable history while leaders are killed and paused"""
  history, may_fence, done = [], threading.Event(), threading.Event()

  def progress():
    goal = len(history) + 400
    wait_for(lambda: len(history) > goal or any(work.done() for work in works), 120, "the rivals go on")

  with ThreadPoolExecutor(3) as pool:
    works = [pool.submit(Rival(nodes, number, history).run, may_fence, done) for number in range(3)]
    try:
      for step in range(6):
        progress()
        leader = nodes.leader("rivals")
        if step % 3 == 2:
          nodes.signal(leader, signal.SIGSTOP)
          progress()
          nodes.signal(leader, signal.SIGCONT)
          may_fence.set()
        else:
          nodes.kill(leader)
          progress()
          nodes.start(leader)
    finally:
      done.set()
    for work in works:
      work.result()
  stored = nodes.quorate("read", "rivals").stdout.decode().split()
  history += [{"process": "reader", "type": "invoke", "f": "read"}, {"process": "reader", "type": "ok", "f": "read", "value": stored}]
  text = "".join(json.dumps(line) + "\n" for line in history)
  verdict = subprocess.run([f"{tap.BUILD}/tests/check/quorate-check", "-"], input=text, capture_output=True, text=True, timeout=300, check=False)
  diag(verdict.stdout)
  equal(verdict.returncode, 0, f"the verdict: {verdict.stdout}{verdict.stderr}")
  check(text.count('"conflict"') > 0 and text.count('"tail"') > 1 and stored, "the rivals did not compete")


def the_manual(nodes):
  """the manual's Python program stores its batch once, and then reports the conflict"""
  with open(f"{tap.SOURCE}/docs/develop/conditions.md", encoding="utf-8") as page:
    source, = re.findall(r"^```python\n(.*?)^```", page.read(), re.M | re.S)
  for wanted in ("", "the account has 2 events already\n"):
    done = subprocess.run(mortal([sys.executable, "-c", source]), capture_output=True, text=True, timeout=120, check=False, env=nodes.environment())
    equal((done.returncode, done.stdout, done.stderr), (0, wanted, ""), "the program's status and output")
  equal(nodes.quorate("read", "account", "--show", "key").stdout, b"\topened\nada\tdeposited 10\n", "the records")


def call(port, path, data=None):
  request = urllib.request.Request(f"http://127.0.0.1:{port}/{path}", data, method="GET" if data is None else "PUT")
  try:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as answer:
      return answer.read()
  except urllib.error.HTTPError as error:
    return error.code


def the_standby_takes_over(nodes):
  """the example's standby takes over from a paused primary and from a dead one, and no copy returns an old value"""
  with contextlib.ExitStack() as stack:
    copies = {}
    for _ in range(2):
      process = stack.enter_context(subprocess.Popen(mortal([sys.executable, f"{CLIENT}/example/kv.py", nodes.endpoints(), nodes.name, "store", "0"]),
                                                     stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
      stack.callback(process.kill)
      copies[int(process.stdout.readline().split()[-1])] = process
    first = wait_for(lambda: next((port for port in copies if call(port, "colour", b"red") == b""), None), 60, "a primary")
    second, = set(copies) - {first}
    freeze(copies[first])
    wait_for_data(lambda: call(second, "colour") == b"red", 60, "the standby takes over")
    wait_for(lambda: call(second, "colour", b"blue") == b"", 60, "a write")
    copies[first].send_signal(signal.SIGCONT)
    check(call(first, "colour") in (503, b"blue"), "the old primary returns an old value")
    copies[second].kill()
    start = time.monotonic()
    wait_for_data(lambda: call(first, "colour") == b"blue", 60, "the first copy takes over again")
    diag(f"it took {time.monotonic() - start:.2f} s")
    wait_for(lambda: call(first, "size") == 404, 60, "a key that was never set is not found")


if __name__ == "__main__":
  tap.run([batches, fences, the_manual, the_standby_takes_over, the_fence_lasts, rivals], lambda: tap.running_cluster(logs=LOGS))
