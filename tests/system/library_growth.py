#!/usr/bin/env python3
"""What libquorate promises over time: its headers suit old compilers, event loops never block, and signals lose nothing.

The C programs are in library/. Each test has a partition of its own, in one secured cluster.
"""

import contextlib
import ctypes
import json
import os
import signal
import subprocess
import sys
from ctypes import byref, c_size_t, c_uint32, c_uint64, c_void_p

import tap
from cluster import Daemons, wait_for
from tap import check, equal

OK, TOO_LARGE, NOT_FOUND, INTERRUPTED = 0, 15, 19, 28
PARTITIONS = 9  # a description has two pages
PATIENCE_S = 120
CLIENT = os.path.join(tap.SOURCE, "dataplane/client")
LIBRARY = os.path.join(tap.BUILD, "dataplane/client/libquorate.so")
ON_DONE = ctypes.CFUNCTYPE(None, c_void_p, c_uint64, c_uint32, c_uint64, ctypes.c_int)
lib = ctypes.CDLL(LIBRARY)

WAITS_FOR_EVER = """
import ctypes, signal, sys
signal.signal(signal.SIGINT, signal.default_int_handler)
lib, config, client = ctypes.CDLL(sys.argv[1]), ctypes.c_void_p(), ctypes.c_void_p()
lib.quorate_config_create(ctypes.byref(config))
for name, value in (("endpoints", sys.argv[2]), ("cluster", sys.argv[3]), ("key_file", sys.argv[4]), ("timeout_ms", "3600000")):
  assert lib.quorate_config_set(config, name.encode(), value.encode()) == 0
try:
  print("calling", flush=True)
  print(lib.quorate_connect_config(config, ctypes.byref(client)))
except KeyboardInterrupt:
  print("Ctrl-C")
"""


class ProducerOptions(ctypes.Structure):
  _fields_ = [("on_done", ON_DONE), ("user", c_void_p), ("limits", c_uint32 * 4)]


def succeed(*command, **options):
  done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=PATIENCE_S, check=False, **options)
  check(done.returncode == 0, f"{command[0]}: exit {done.returncode}: {done.stdout}")
  return done.stdout.strip()


def run_program(nodes, name, log, partition, *settings):
  program = os.path.join(nodes.directory, name)
  if not os.path.exists(program):
    succeed("cc", "-D_GNU_SOURCE", "-Wall", "-Wextra", "-Werror", "-I", tap.SOURCE, os.path.join(tap.SOURCE, f"tests/system/library/{name}.c"), LIBRARY,
            f"-Wl,-rpath,{os.path.dirname(LIBRARY)}", "-o", program)
  return succeed(program, nodes.host(1), nodes.name, log, str(partition), *settings)


@contextlib.contextmanager
def connected(nodes, **settings):
  config, client = c_void_p(), c_void_p()
  equal(lib.quorate_config_create(byref(config)), OK, "create")
  try:
    for name, value in {"endpoints": nodes.host(1), "cluster": nodes.name, **settings}.items():
      equal(lib.quorate_config_set(config, name.encode(), value.encode()), OK, name)
    equal(lib.quorate_connect_config(config, byref(client)), OK, "connect")
    yield client
  finally:
    lib.quorate_config_destroy(config)
    lib.quorate_close(client)


@contextlib.contextmanager
def stopped(nodes):
  nodes.signal(1, signal.SIGSTOP)
  try:
    wait_for(lambda: all(state == "T" for state in states(nodes.processes[1].pid)), PATIENCE_S, "the node to stop")
    yield
  finally:
    nodes.signal(1, signal.SIGCONT)


def states(pid):
  for thread in os.listdir(f"/proc/{pid}/task"):
    with open(f"/proc/{pid}/task/{thread}/stat", encoding="utf-8") as text:
      yield text.read().rpartition(")")[2].split()[0]


@contextlib.contextmanager
def alarms():
  signal.signal(signal.SIGALRM, lambda *_: None)
  signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
  try:
    yield
  finally:
    signal.setitimer(signal.ITIMER_REAL, 0)


def append_wait(producer, data):
  offset = c_uint64()
  error = lib.quorate_append_wait(producer, data, c_size_t(len(data)), byref(offset))
  return error, offset.value if error == OK else None


def headers():
  """The public headers compile as C99 and as C++11, and the version is the build's"""
  for header in ("quorate.h", "quorate_records.h", "quorate_groups.h", "quorate_elections.h", "quorate_service.h", "quorate_transactions.h",
                 "quorate_background.h", "quorate_transport.h", "quorate_dpdk.h"):
    for compiler, language, standard in (("cc", "c", "c99"), ("c++", "c++", "c++11")):
      succeed(compiler, "-x", language, f"-std={standard}", "-pedantic", "-Wall", "-Wextra", "-Werror", "-fsyntax-only", "-I", CLIENT, "-",
              input=f"#include <{header}>\n#if QUORATE_VERSION_NUMBER != {lib.quorate_version()}\n#error\n#endif\n")


def uninterrupted(nodes):
  """No signal makes a call fail in a client of quorate_connect"""
  equal(run_program(nodes, "uninterrupted", "demo", 0), f"{PARTITIONS} partitions; out of memory", "its output")


def event_loop(nodes):
  """An event loop never sleeps in the library, with a local node's ticket, the key, or a control daemon's ticket"""
  nodes.quorate("role", "create", "loop", "--append", "demo", "--read", "demo", "--append", "none", "--read", "none")  # Other names are denied.
  secret = json.loads(nodes.quorate("client", "create", "loop", "--role", "loop", "-o", "json").stdout)["secret"]
  for partition, settings in enumerate([(), ("key_file", nodes.key_file), ("client_id", "loop", "client_secret", secret)], 1):
    equal(run_program(nodes, "event_loop", "demo", partition, *settings),
          f"node 1 at {nodes.host(1)}; {PARTITIONS} partitions; group {nodes.group('demo', partition)['group']}", "its output")


def new_log(nodes):
  """A client finds a log that was created after it connected, and its settings are its producers' defaults"""
  with connected(nodes, **{"producer.record_max_bytes": "3"}) as client:
    producer = c_void_p()
    equal(lib.quorate_producer_open(client, b"later", 0, None, byref(producer)), NOT_FOUND, "before")
    nodes.quorate("log", "create", "later", "--replicas", "1")
    nodes.leader("later")
    equal(lib.quorate_producer_open_async(client, b"later", 0, None, byref(producer)), OK, "start")
    equal(lib.quorate_append_wait(producer, b"one", c_size_t(3), None), OK, "append")
    equal(lib.quorate_append_wait(producer, b"four", c_size_t(4), None), TOO_LARGE, "a larger record")


def ignored_ticket(nodes):
  """The setting ticket has no effect, as the header says"""
  with connected(nodes, ticket="anything") as client:
    producer = c_void_p()
    equal(lib.quorate_producer_open(client, b"demo", 8, None, byref(producer)), OK, "open")


def repeated_calls(nodes):
  """A program that repeats interrupted calls appends and reads every record once"""
  run_program(nodes, "signals", "demo", 4)


def interrupted_append(nodes):
  """After a signal, quorate_append_wait continues with the same bytes, and appends other bytes as a new record"""
  with connected(nodes) as client:
    producer, offset = c_void_p(), c_uint64()
    equal(lib.quorate_producer_open(client, b"demo", 5, None, byref(producer)), OK, "open")
    with stopped(nodes), alarms():
      for data in (b"abandoned", b"same", b"same"):
        equal(append_wait(producer, data), (INTERRUPTED, None), "append")
      equal(lib.quorate_flush(producer), INTERRUPTED, "flush")
      equal(lib.quorate_tail(client, b"demo", 5, byref(offset), byref(offset)), INTERRUPTED, "tail")
    equal(append_wait(producer, b"same"), (OK, 1), "the repeated call")
    equal(append_wait(producer, b"same"), (OK, 2), "a new call with the same bytes")
    equal((lib.quorate_tail(client, b"demo", 5, byref(c_uint64()), byref(offset)), offset.value), (OK, 3), "a tail after an interrupted one")
  equal(nodes.quorate("read", "demo", "-p", "5").stdout.split(), [b"abandoned", b"same", b"same"], "the log")


def abandoned_append(nodes):
  """After another record or a flush, the bytes of an interrupted append are a new record; a callback's record does not count"""
  producer = c_void_p()

  @ON_DONE
  def on_done(_user, sequence, count, _offset, _error):
    if sequence <= 5 < sequence + count:
      lib.quorate_append(producer, b"echo", c_size_t(4), None)

  def interrupt(data):
    with stopped(nodes), alarms():
      equal(append_wait(producer, data), (INTERRUPTED, None), "append")

  with connected(nodes) as client:
    equal(lib.quorate_producer_open(client, b"demo", 6, byref(ProducerOptions(on_done)), byref(producer)), OK, "open")
    interrupt(b"on")
    equal(lib.quorate_append(producer, b"off", c_size_t(3), None), OK, "another record")
    equal(append_wait(producer, b"on"), (OK, 2), "after another record")
    interrupt(b"tick")
    equal(lib.quorate_flush(producer), OK, "flush")
    equal(append_wait(producer, b"tick"), (OK, 4), "after a flush")
    interrupt(b"once")
    wait_for(lambda: lib.quorate_poll(client, 100) == OK and lib.quorate_pending(producer) == 0, PATIENCE_S, "the callback's record")
    equal(append_wait(producer, b"once"), (OK, 5), "after a callback's record")
  equal(nodes.quorate("read", "demo", "-p", "6").stdout.split(), b"on off on tick tick once echo".split(), "the log")


def ctrl_c(nodes):
  """Ctrl-C ends a blocking call in Python; SIGSTOP and SIGCONT do not"""
  with stopped(nodes), subprocess.Popen([sys.executable, "-c", WAITS_FOR_EVER, LIBRARY, nodes.host(1), nodes.name, nodes.key_file],
                                        stdout=subprocess.PIPE, text=True) as process:
    def wait_until(state):
      wait_for(lambda: process.poll() is not None or next(states(process.pid)) == state, PATIENCE_S, f"state {state}")
      equal(process.poll(), None, "the exit status of a program that should wait")

    try:
      equal(process.stdout.readline(), "calling\n", "its first line")
      for _ in range(3):
        wait_until("S")
        process.send_signal(signal.SIGSTOP)
        wait_until("T")
        process.send_signal(signal.SIGCONT)
      wait_until("S")
      for _ in range(PATIENCE_S):  # a signal between two sleeps ends neither
        process.send_signal(signal.SIGINT)
        with contextlib.suppress(subprocess.TimeoutExpired):
          process.wait(1)
          break
    finally:
      process.kill()
    equal(process.stdout.read(), "Ctrl-C\n", "its last line")


@contextlib.contextmanager
def make():
  with tap.small_cluster({"control": {"nodes": "1"}}, nodes=1, logs=(f"demo:partitions={PARTITIONS}",), security="required") as nodes:
    nodes.start()
    with Daemons(nodes) as daemons:
      daemons.start()
      for partition in range(PARTITIONS):
        nodes.leader(partition=partition)
      yield nodes


if __name__ == "__main__":
  tap.run([headers, uninterrupted, event_loop, new_log, ignored_ticket, repeated_calls, interrupted_append, abandoned_append, ctrl_c], make)
