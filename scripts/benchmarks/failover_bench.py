"""Measure how long appends and deliveries stall when a node is killed, and when the leader hands over.

Starts three quorated with default settings below DIR. A client of libquorate appends one record of 64
bytes at a time. Another one follows the log. A round ends the leadership in each of three ways, kills a follower,
and takes the longest time between two acknowledgements around each, and the longest time from sending a record to its delivery.
For kill -9 it also reports how long the kernel took to close the sockets
of the process: the other nodes cannot detect its end earlier. A process that starts or ends takes a CPU from the
other nodes here, which shows in the longest wait; the row "nothing" is that wait without any cause.

With --stale, four nodes run Paxos. One follower misses so many records, the two others lose their link to each other,
and the leader freezes. Only the stale replica then reaches a quorum, and Raft would have no leader.
"""
import os
import random
import select
import signal
import socket
import threading
import time

from cluster import Cluster, Problem

from . import host, rounds
from .command import COUNT, Arguments, Misuse, Parser
from .delivery import Reader
from .report import medians

HANDOVER = "  before its process ends"
CLOSING = "  until its sockets close"
FOLLOWER = "kill -9 of a follower"
STALE = "only a stale replica"
RECORD = b"x" * 64
BEFORE = 100  # appends before the leadership ends,
AFTER_S = 0.1  # and for how long they go on after it
EARLY_S = 0.01  # a leader that stops has handed over by then, and its process has not begun to end


def waits_ms(append: rounds.Step, cause: rounds.Step) -> tuple[float, float]:
  """The longest wait for an acknowledgement while `cause` runs and a little after, and the longest early one."""
  for _ in range(BEFORE):
    append()
  last = time.monotonic()
  thread = threading.Thread(target=cause)
  thread.start()
  began, longest, early, end = last, 0.0, 0.0, last + AFTER_S
  while last < end:
    append()
    now = time.monotonic()
    longest = max(longest, now - last)
    early = longest if last < began + EARLY_S else early
    last = now
    if thread.is_alive():
      end = now + AFTER_S
  return longest * 1000, early * 1000


def kill(nodes: Cluster, node: int, times_ms: dict[str, float]) -> None:
  """kill -9. A connection to the node's administration socket shows when its sockets close."""
  with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as watch:
    watch.connect(os.path.join(nodes.directory, "run", f"admin-node{node}.sock"))
    began = time.monotonic()
    nodes.signal(node, signal.SIGKILL)
    select.select([watch], [], [], 10)
    times_ms[CLOSING] = (time.monotonic() - began) * 1000
  nodes.kill(node)


def measure(nodes: Cluster, reader: Reader, name: str) -> dict[str, float]:
  """One round of the cause `name`. Returns the milliseconds of its rows."""
  leader = 0
  follower_step = random.randrange(2)

  def interrupt() -> dict[str, float]:
    nonlocal leader
    leader, times_ms = nodes.leader(), {name: 0.0}
    times_ms[name], early_ms = waits_ms(reader.append, {
      "nothing": lambda: None,
      "transfer": lambda: nodes.quorate("member", "transfer", "demo", str(leader % 3 + 1)),
      "SIGTERM": lambda: nodes.stop(leader),
      "kill -9": lambda: kill(nodes, leader, times_ms),
      FOLLOWER: lambda: nodes.kill((leader + follower_step) % 3 + 1),
    }[name])
    times_ms[f"{name}, delivery"] = 1000 * max(reader.delays()[BEFORE:])
    return {**times_ms, HANDOVER: early_ms} if name == "SIGTERM" else times_ms

  def recover() -> None:
    for node in set(nodes.nodes) - set(nodes.processes):
      nodes.start(node)
    nodes.wait_converged()
    if name == "transfer" and nodes.leader() == leader:
      raise Problem(f"{name}: node {leader} still leads")

  return rounds.measure(name, interrupt, after=recover)


def measure_stale(nodes: Cluster, append: rounds.Step, records: int) -> dict[str, float]:
  leader = nodes.leader()
  stale, *fresh = (node for node in nodes.nodes if node != leader)
  links = ((leader, stale), fresh)
  for link in links:
    nodes.link("down", *link)
  nodes.quorate("append", "demo", input=(RECORD + b"\n") * records)
  longest_ms = waits_ms(append, lambda: nodes.signal(leader, signal.SIGSTOP))[0]
  nodes.signal(leader, signal.SIGCONT)
  if nodes.leadership()[0] != stale:
    raise Problem(f"the stale node {stale} does not lead")
  for link in links:
    nodes.link("up", *link)
  nodes.wait_converged()
  return {STALE: longest_ms}


def options(parser: Parser) -> None:
  parser.runs(5)
  parser.choice("--link", "the link between the nodes", "memif", "host")
  parser.choice("--engine", "the log's engine", "raft", "paxos")
  parser.option("--stale RECORDS", COUNT, None, "measure an election that only a stale replica can win")


def run(arguments: Arguments) -> None:
  if arguments.stale and arguments.engine != "paxos":
    raise Misuse("--stale needs --engine paxos")
  count = 4 if arguments.stale else 3
  with host.cluster(arguments.build, nodes=count, settings={"dataplane": {"link": arguments.link}}, engine=arguments.engine) as nodes:
    nodes.start()
    nodes.wait_rules(arguments.engine, count // 2 + 1)
    if arguments.stale:
      append = host.appender(nodes, nodes.endpoints(), RECORD)
      runs = rounds.series(STALE, arguments.runs, lambda: measure_stale(nodes, append, arguments.stale))
    else:
      with Reader(nodes, RECORD) as reader:
        runs = [measure(nodes, reader, name) for name in ("nothing", "transfer", "SIGTERM", "kill -9", FOLLOWER) * arguments.runs]
  for name in dict.fromkeys(name for rows in runs for name in rows):
    times_ms = [rows[name] for rows in runs if name in rows]
    print(f"{name:32} median {medians(times_ms):6.1f} ms  ({min(times_ms):.1f} to {max(times_ms):.1f}, {len(times_ms)} rounds)")
