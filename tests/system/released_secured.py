#!/usr/bin/env python3
"""What release 0.2.0 stored is served by this build: a secured cluster with its daemons' state, and a backup.

released/data-21848784.tar.zst holds three nodes, the script that filled them, and the checksums of what that release
read from them. `orders` has keys and headers, `trimmed` has lost its oldest records, and `gone` was deleted. The key
and the secret in the archive protect nothing else.
"""

import contextlib
import hashlib
import os
import shutil
import tempfile

import tap
from cluster import Cluster, scratch, wait_for
from controld import Daemons
from released import settings_of, unpack
from tap import check, equal

LOGS = ("events", "orders", "trimmed")


@contextlib.contextmanager
def make():
  with tempfile.TemporaryDirectory(prefix="quorate-", dir=scratch()) as directory:
    os.environ.update(TZ="UTC", XDG_CONFIG_HOME=f"{directory}/home")
    unpack(directory, "21848784")
    shutil.copy(f"{directory}/fixture/cluster.key", directory)
    settings = settings_of(f"{directory}/fixture/quorate.ini")
    with Cluster(tap.BUILD, directory=directory, logs=(), settings=settings, keep=True) as nodes:
      yield nodes


def check_stored(nodes, part, lines):
  with open(f"{nodes.directory}/fixture/checksums.txt", encoding="ascii") as stored:
    sums = {line.split()[1]: line.split()[0] for line in stored}
  equal(hashlib.sha256(b"".join(lines)).hexdigest(), sums[part], f"checksum of {part}")


def check_records(nodes):
  for log in LOGS:
    lines = nodes.quorate("read", log, "--show", "partition,offset,time,timestamp,key,headers").stdout.splitlines(keepends=True)
    check_stored(nodes, log, sorted(lines, key=lambda line: int(line.split(b"\t")[0])))


def records_are_there(nodes):
  """Nodes of this build serve every record with its offset, times, key and headers"""
  nodes.start()
  check_records(nodes)


def the_control_state_goes_on(nodes):
  """The daemons know the client, the user and the service, and can delete a log of that release"""
  with Daemons(nodes) as daemons:
    daemons.start()
    credentials = f"{nodes.directory}/fixture/shop.credentials"
    with open(credentials, "r+", encoding="ascii") as file:
      lines = [line for line in file if not line.startswith("api")]
      file.seek(0)
      file.truncate()
      file.writelines([*lines, f"api = http://{daemons.address(1)}\n"])
    check_stored(nodes, "client", [nodes.quorate("--credentials", credentials, "read", "orders/0", "--count", "5").stdout])
    check(b"\ndev," in nodes.quorate("user", "list", "-o", "csv").stdout, "the user is missing")
    wait_for(lambda: b"127.0.0.1:8080" in nodes.quorate("service", "describe", "web", check=False).stdout, 60, "the instance")
    nodes.quorate("log", "delete", "trimmed", "--yes")
    nodes.quorate("log", "create", "gone")
    nodes.quorate("append", "gone", "--key", "k", input=b"new\n")
    equal(nodes.quorate("read", "gone").stdout, b"new\n", "the records under the name of a deleted log")


def a_backup_is_restored(nodes):
  """A backup becomes directories that this build serves"""
  nodes.stop()
  for node in nodes.nodes:
    shutil.rmtree(nodes.data(node))
    shutil.rmtree(f"{nodes.data(node)}-control")
    nodes.quorate_log("restore", f"{nodes.directory}/fixture/backup.qb", nodes.data(node), "--node", str(node))
  nodes.start()
  with Daemons(nodes) as daemons:
    daemons.start()
    for log in LOGS:
      nodes.leader(log)
    wait_for(lambda: nodes.quorate("status", check=False).returncode == 0, 60, "a healthy cluster")
    check_records(nodes)


if __name__ == "__main__":
  tap.run([records_are_there, the_control_state_goes_on, a_backup_is_restored], make)
