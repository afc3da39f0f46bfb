"""A bank and a Kafka pipeline, and the steps that the tests of restores share."""

import contextlib
import multiprocessing
import os
import shutil
import sys

import rdkafka
import tap
from children import Worker
from cluster import wait_for
from tap import equal

os.environ["QUORATE_LIBRARY"] = os.path.join(tap.BUILD, "dataplane/client/libquorate.so.0")
sys.path.insert(0, os.path.join(tap.SOURCE, "dataplane/client/python"))

import quorate  # noqa: E402

BANK = ("debits", "credits")
LOGS = [f"{log}:partitions=4" for log in (*BANK, "output", "kafka.transactions")] + ["kafka.groups:partitions=3"]
PADDING_MIB = 12
TRANSFERS_MAX = 100000


def connect(nodes):
  return quorate.Client(nodes.endpoints(), nodes.name, timeout=60)


def transfer(nodes, numbers):
  """Each transfer has a record in both logs of the bank. Two transfers in a row often share no partition."""
  with connect(nodes) as client, client.transactor() as transactor:
    for number in numbers:
      with transactor.transaction() as transaction:
        for log in BANK:
          transaction.send(log, str(number), key=f"{log}{number}")


def read(nodes, log):
  with connect(nodes) as client:
    return sorted(int(record.value) for record in client.consumer(log) if record.value.isdigit())


def pad(nodes, log, mib=PADDING_MIB):
  nodes.quorate("append", log, "--key", "padding", input=(b"x" * 32767 + b"\n") * 32 * mib)


def wait_shortened(nodes, log):
  wait_for(lambda: 0 < nodes.replicas(log).get(1, {}).get("log_bytes", 0) < PADDING_MIB << 20, 120, f"the first segments of {log} are deleted")


def wipe(nodes, node):
  for suffix in ("", "-control"):
    shutil.rmtree(nodes.data(node) + suffix, ignore_errors=True)


def restore(nodes, *arguments, status=0, node=1):
  wipe(nodes, node)
  said = nodes.quorate_log("restore", *arguments, nodes.data(node), "--node", str(node), status=status)
  if status == 0:
    nodes.quorate_log("verify", nodes.data(node))
  equal(os.path.exists(nodes.data(node)), status == 0, "whether there is a directory")
  return said


def run_bank(site, count):
  def numbers():
    for count.value in range(TRANSFERS_MAX):
      yield count.value
  transfer(site.nodes, numbers())


def run_pipeline(site, count):
  """A Kafka client copies the bank's credits exactly once, so the cut also shortens its input."""
  import confluent_kafka  # the other users of this module do without it
  common = {"bootstrap.servers": site.bootstrap(), "log_level": 0}
  producer = confluent_kafka.Producer({**common, "transactional.id": "copier", "linger.ms": 1})
  producer.init_transactions(60)
  producer.list_topics("output", 60)
  consumer = confluent_kafka.Consumer({**common, "group.id": "copier", "auto.offset.reset": "earliest", "enable.auto.commit": False,
                                       "fetch.wait.max.ms": 50})
  consumer.subscribe(["credits"])
  for _ in range(TRANSFERS_MAX):
    if messages := rdkafka.records(consumer.consume(500, 0.01)):
      producer.begin_transaction()
      for message in messages:
        producer.produce("output", message.value(), partition=int(message.value()) % 3)
      ends = {message.partition(): message.offset() + 1 for message in messages}
      producer.send_offsets_to_transaction([confluent_kafka.TopicPartition("credits", *end) for end in ends.items()], consumer.consumer_group_metadata(), 60)
      producer.commit_transaction(60)
      count.value += 1


@contextlib.contextmanager
def working(work, site):
  count = multiprocessing.Value("q", 0, lock=False)
  process = Worker(work, site, count)
  try:
    yield count
  finally:
    process.stop()


def source(archive, moment_s=None):
  return ("--archive", archive.url, "--archive-key", archive.key_file, *(("--at", f"@{moment_s:.6f}") if moment_s else ()))


def fingerprint(said):
  return said.split("fingerprint ")[1][:8]


def rebuild(nodes, daemons, *arguments):
  """Lose all machines, restore them, and start the nodes. Returns what the last restore said."""
  for node in list(daemons.processes):
    daemons.kill(node)
  nodes.kill_all()
  said = [restore(nodes, *arguments, node=node) for node in nodes.nodes]
  equal(len({fingerprint(text) for text in said}), 1, "different fingerprints")
  equal(len({open(f"{nodes.data(node)}/restored").read() for node in nodes.nodes}), 1, "different marks")
  nodes.start()
  return said[-1]
