"""Measure what many partitions cost.

Starts three nodes with control daemons of their own below DIR, creates logs of N partitions, and measures how
long that takes until all of them accept appends, what an idle node then needs, how quickly `quorate status` and
the page's requests are answered, and how long a node takes to start again.

With --drain, it starts a fourth node and measures only how long draining a node with all those partitions takes.

With --kafka, it also starts gateways, and librdkafka creates the logs and writes a record to each partition. It first times
100 topics of 6 partitions, which stay. That needs python3-kafka and python3-confluent-kafka.
"""
import os
import sys
import time
import urllib.request
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, Daemons, Problem, wait_for

from . import host, rounds
from .command import COUNT, Arguments, Parser, at_least
from .host import output
from .kafka_bench import PYTHON
from .report import spread
from .rounds import timed

NODES = (1, 2, 3)
SETTLE_S = 70  # elections are over, clients have left, and the first scrub of the new logs is done
IDLE_S = 50  # two routine looks of each daemon
FILES_LEFT = 20  # in the directory of a node without the logs
ASKED = 21
PAGE = ("v1/status?brief=1", "v1/logs", "v1/nodes", "v1/operations", "v1/logs/_control/members")  # as page.js
PATIENCE_S = 120


def leaderless(cluster: Cluster) -> int:
  return sum(not group["leader"] for group in cluster.status()["groups"])


def create(cluster: Cluster, logs: list[str], partitions: int) -> None:
  for log in logs:
    cluster.quorate("log", "create", log, "--partitions", str(partitions), "--nodes", "1,2,3", timeout=PATIENCE_S)
  wait_for(lambda: leaderless(cluster) == 0, PATIENCE_S, "all partitions have a leader")


def delete(cluster: Cluster, logs: list[str]) -> None:
  for log in logs:
    cluster.quorate("log", "delete", log, "--yes")
  wait_for(lambda: len(cluster.status()["groups"]) == 2, PATIENCE_S, "the logs are gone")
  wait_for(lambda: all(len(os.listdir(cluster.data(node))) < FILES_LEFT for node in NODES), PATIENCE_S,
                    "their files are gone")


def once(name: str, action: rounds.Step) -> float:
  """Time a round that changes the cluster, and so cannot be repeated."""
  return rounds.measure(name, lambda: timed(action), repeatable=False)


def restart(cluster: Cluster, node: int) -> float:
  return rounds.measure("a restart", lambda: timed(lambda: cluster.start(node)), before=lambda: cluster.stop(node))


def idle(cluster: Cluster) -> None:
  processes = [cluster.processes[node] for node in NODES]
  time.sleep(SETTLE_S)
  spread("idle node, CPU", rounds.measure("idle nodes", lambda: host.cpu_percent(processes, IDLE_S)), "% of a core")
  spread("idle node, memory", [host.counter(process, "status", "VmRSS") / 1024 for process in processes], "MiB")
  spread("idle node, disk", [int(output(["du", "-sk", cluster.data(node)]).split()[0]) / 1024 for node in NODES], "MiB")


def ask_as_the_page(address: str) -> None:
  def get(path: str) -> None:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address}/{path}") as answer:
      answer.read()

  with ThreadPoolExecutor(len(PAGE)) as pool:
    list(pool.map(get, PAGE))


def answers(cluster: Cluster, address: str) -> None:
  for name, ask in (("quorate status", lambda: cluster.quorate("status")), ("the page's requests", lambda: ask_as_the_page(address))):
    spread(name, rounds.series(name, ASKED, lambda: 1000 * timed(ask)), "ms")


def drain(cluster: Cluster, logs: list[str]) -> None:
  def hosted() -> int:
    return sum(replica["node"] == 3 for group in cluster.status()["groups"] if group["log"] in logs
               for replica in group["replicas"])

  leads = Counter(group["leader"] for group in cluster.status()["groups"] if group["log"] in logs)
  print(f"partitions that each node leads: {dict(sorted(leads.items()))}", flush=True)
  began = time.monotonic()
  done = cluster.quorate("node", "drain", "3", "--yes", check=False, timeout=10 * PATIENCE_S)
  if done.returncode not in (0, 3):  # 3: the configuration file's log stays
    raise Problem(f"the drain failed: {done.stderr.decode()}")
  print(f"node 3 is drained: {time.monotonic() - began:.1f} s", flush=True)
  wait_for(lambda: hosted() == 0, PATIENCE_S, "node 3 has closed its replicas")
  print(f"and has closed its replicas: {time.monotonic() - began:.1f} s", flush=True)


def used_kib(cluster: Cluster) -> list[tuple[float, float]]:
  """The memory and the disk space of each node."""
  return [(host.counter(cluster.processes[node], "status", "VmRSS"), int(output(["du", "-sk", cluster.data(node)]).split()[0])) for node in NODES]


def heal(cluster: Cluster, node: int) -> None:
  def is_healthy() -> bool:
    time.sleep(0.5)  # constant questions would slow the start
    return bool(cluster.quorate("status", check=False).returncode == 0)

  cluster.start(node)
  wait_for(is_healthy, 5 * PATIENCE_S, "a healthy cluster")


def through_kafka(cluster: Cluster, logs: list[str], arguments: Arguments) -> None:
  from gateways import Gateways  # these need PYTHON
  from topics import Topics

  site = Gateways(cluster, loops=None)
  cluster.start()
  with Daemons(cluster) as daemons, site:
    daemons.start()
    cluster.wait_healthy()
    empty, count = used_kib(cluster), 0
    for topics in (Topics(site, (f"topic-{number}" for number in range(100)), 6), Topics(site, logs, arguments.partitions)):
      count += len(topics.places)
      print(f"{len(topics.names)} topics of {topics.partitions}: created in {once('a creation', topics.create):.1f} s", flush=True)
      print(f"and a record in each after {once('the records', lambda: topics.write(bytes(200))):.1f} s more", flush=True)
    time.sleep(SETTLE_S)
    programs = {"node": cluster, "daemon": daemons, "gateway": site}
    processes = [program.processes[node] for program in programs.values() for node in NODES]
    percent = dict(zip(processes, rounds.measure("idle programs", lambda: host.cpu_percent(processes, IDLE_S))))
    for name, program in programs.items():
      spread(f"idle {name}, CPU", [percent[process] for process in program.processes.values()], "% of a core")
      spread(f"idle {name}, memory", [host.counter(process, "status", "VmRSS") / 1024 for process in program.processes.values()], "MiB")
    for column, name in enumerate(("memory", "disk")):
      spread(f"{name} of each of {count:,} replicas", [(now[column] - was[column]) / count for now, was in zip(used_kib(cluster), empty)], "KiB")
    answers(cluster, daemons.address(1))
    spread("a node starts, until all is healthy",
           [rounds.measure("a restart", lambda: timed(lambda: heal(cluster, node)), before=lambda: cluster.stop(node)) for node in NODES[:arguments.runs]], "s")


def options(parser: Parser) -> None:
  parser.runs(3)
  parser.option("--partitions N", COUNT, 1000, "partitions of each log")
  parser.option("--logs N", at_least(0), 1, "logs to create")
  parser.option("--sessions N", str, "4096", "[storage] sessions")
  parser.flag("--drain", "measure a drain instead")
  parser.flag("--kafka", "create and fill the logs through Kafka gateways")


def run(arguments: Arguments) -> None:
  if arguments.kafka and sys.executable != PYTHON:
    os.execv(PYTHON, [PYTHON, *sys.argv])
  settings = {**host.CONTROL, "storage": {"sessions": arguments.sessions}}
  logs = [f"many{number}" for number in range(arguments.logs)]
  with host.cluster(arguments.build, nodes=4 if arguments.drain else 3, settings=settings) as cluster:
    if arguments.kafka:
      through_kafka(cluster, logs, arguments)
      return
    cluster.start()
    with Daemons(cluster) as daemons:
      daemons.start()
      if arguments.drain:
        create(cluster, logs, arguments.partitions)
        once("the drain", lambda: drain(cluster, logs))
        return
      created, deleted = [], []
      for number in range(arguments.runs):
        if number > 0:
          deleted.append(once("a deletion", lambda: delete(cluster, logs)))
          os.sync()
          time.sleep(SETTLE_S)  # ext4 without a journal is slow to find inodes among those that were just freed
        created.append(once("a creation", lambda: create(cluster, logs, arguments.partitions)))
      spread("created, and all partitions take appends", created, "s")
      if deleted:
        spread("deleted, with all files", deleted, "s")
      idle(cluster)
      answers(cluster, daemons.address(1))
      spread("a node starts again", [restart(cluster, 1 + number % 3) for number in range(arguments.runs)], "s")
