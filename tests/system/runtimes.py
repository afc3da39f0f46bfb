#!/usr/bin/python3
"""The Python binding as a guest of gevent, eventlet, gunicorn and threads."""

import os
import signal
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import tap
from cluster import freeze, wait_for
from machines import connect, error_of, quorate
from tap import check, equal

PATCHES = {"gevent": "from gevent import monkey; monkey.patch_all()", "eventlet": "import eventlet; eventlet.monkey_patch()"}
WORKERS = ("sync", "gthread", "gevent", "eventlet")
LOGS = ("demo", "served", *(f"{name}{suffix}" for name in PATCHES for suffix in ("", "-election", "-machine:partitions=3")))
GREEN = """
import os, sys, threading, time, quorate

class Count:
  count = 0
  def apply(self, command, context):
    self.count += 1
    return self.count
  def save(self, stream):
    stream.write(b"%d" % self.count)
  def load(self, stream):
    self.count = int(stream.read())

endpoints, cluster, log = sys.argv[1:]
with quorate.Client(endpoints, cluster) as client, client.producer(log) as producer:
  values, consumer = [], client.consumer(log, follow=True)
  threads = [threading.Thread(target=lambda: values.extend(next(consumer).value for _ in range(100)))]
  threads += [threading.Thread(target=producer.append, args=(str(number),)) for number in range(100)]
  for method in ("start", "join"):
    for thread in threads:
      getattr(thread, method)()
  assert sorted(map(int, values)) == list(range(100)), values
  client.trim(log, 0, 1)
  with client.machine(f"{log}-machine", Count()) as machine, client.caller(f"{log}-machine") as caller:
    assert (machine.submit("").result(60), caller.submit("").result(60), machine.read(lambda state: state.count)) == (1, b"2", 2)
  election = client.election(f"{log}-election", lease=2)
  election.campaign()
  if (child := os.fork()) == 0:
    quorate.Client(endpoints, cluster).producer(log).append("child")
    os._exit(0)
  assert os.waitpid(child, 0)[1] == 0 and next(consumer).value == b"child"
  assert not election.await_loss(3) and producer.append("parent").offset == 101
  for interruption in (KeyboardInterrupt, SystemExit):  # as from a signal handler that runs while the client polls
    def interrupt():
      client._pump.chores.discard(interrupt)
      raise interruption
    try:
      client._pump.add_chore(interrupt)
      time.sleep(30)
      os._exit(1)
    except interruption:
      producer.send("interrupted").result(30)
  print("ready", flush=True)
  time.sleep(60)
"""
# Clients of the arbiter exist only with --preload. A worker's exit must deliver what it has only sent.
APPLICATION = """
import functools, os, quorate
connect = functools.partial(quorate.Client, os.environ["ENDPOINTS"], os.environ["CLUSTER"])
inherited = connect().producer("demo")
own = functools.cache(lambda: connect().producer("served"))

def application(environment, respond):
  try:
    (inherited.append if environment["PATH_INFO"] == "/inherited" else own().send)(environment["PATH_INFO"])
    text = "ok"
  except quorate.Error as error:
    text = str(error)
  respond("200 OK", [])
  return [text.encode()]
"""


def greenlets(nodes):
  """under gevent and eventlet, all handles work beside each other and across a fork, and signals still end the program"""
  def run(name, number):
    with nodes.popen_other(sys.executable, "-c", PATCHES[name] + GREEN, nodes.endpoints(), nodes.name, name, stdout=subprocess.PIPE,
                           stderr=subprocess.PIPE, text=True, env=os.environ) as program:
      try:
        is_ready = program.stdout.readline() == "ready\n"
        program.send_signal(number)
        said = program.communicate(timeout=30)[1]
      finally:
        program.kill()
    check(is_ready and program.returncode == -number, f"{name} ended with {program.returncode}: {said}")

  with ThreadPoolExecutor() as pool:
    list(pool.map(run, PATCHES, (signal.SIGTERM, signal.SIGINT)))


def gunicorn(nodes):
  """each kind of gunicorn's workers appends, refuses an inherited client, and delivers its records at a reload and a stop"""
  def get(path):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{listener.getsockname()[1]}{path}", timeout=60) as answer:
      return answer.read().decode()

  sent = []
  with tempfile.TemporaryDirectory() as directory, connect(nodes) as client:
    Path(directory, "shop.py").write_text(APPLICATION)
    for kind, preloads in ((kind, preloads) for kind in WORKERS for preloads in (False, True)):
      with socket.create_server(("127.0.0.1", 0)) as listener, open(f"{directory}/log", "w+", encoding="utf-8") as log, nodes.popen_other(
          sys.executable, "-m", "gunicorn", "--chdir", directory, "--bind", f"fd://{listener.fileno()}", "--worker-class", kind, *["--preload"] * preloads,
          "shop", pass_fds=[listener.fileno()], stderr=log, env={**os.environ, "ENDPOINTS": nodes.endpoints(), "CLUSTER": nodes.name}) as server:
        try:
          check(("after fork" if preloads else "ok") in (said := get("/inherited")), f"{kind}: {said}")
          for number in (signal.SIGHUP, signal.SIGTERM):
            for _ in range(20):
              sent.append(f"/{len(sent)}")
              equal(get(sent[-1]), "ok", f"the answer of {kind}")
            server.send_signal(number)
            wait_for(lambda: "Worker exiting" in Path(log.name).read_text("utf-8"), 20, f"a worker of {kind} ends")
          equal(server.wait(20), 0, f"the status of {kind}")
        finally:
          server.kill()
        check("Traceback" not in (said := Path(log.name).read_text("utf-8")), said)
      equal(sorted(record.value.decode() for record in client.consumer("served")), sorted(sent), f"the records of {kind}")


def shared_members(nodes):
  """in an outage, all threads that share a member get the error, and the member hears of its lost partition despite a short timeout"""
  def fails(_):
    return isinstance(error_of(lambda: member.poll(30)), quorate.Unavailable)

  notices = []
  with quorate.Client(nodes.endpoints(), nodes.name, timeout=0.5) as client, ThreadPoolExecutor(8) as pool:
    with client.consumer("demo", group="shared", start="end", follow=True, on_notice=lambda notice: notices.append(notice.kind)) as member:
      wait_for(lambda: member.poll(0.1) or notices, 60, "the partition")
      freeze(nodes.processes[1])
      try:
        check(all(pool.map(fails, range(8))), "the errors")
        wait_for(lambda: fails(0) and "lost" in notices, 20, "the loss")
      finally:
        nodes.signal(1, signal.SIGCONT)
      nodes.quorate("append", "demo", input=b"later\n")
      time.sleep(0.2)  # Sooner calls may get the same error.
      equal((next(member).value, notices), (b"later", ["gained", "lost", "gained"]), "the record and the notices")


if __name__ == "__main__":
  tap.run([greenlets, gunicorn, shared_members], lambda: tap.running_cluster(nodes=1, logs=LOGS))
