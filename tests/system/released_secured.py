#!/usr/bin/env python3
"""What release 0.2.0 stored is served by this build: a secured cluster with its daemons' state, and a backup.

released/data-21848784.tar.zst holds three nodes, the script that filled them, and the checksums of what that release
read from them. `orders` has keys and headers, `trimmed` has lost its oldest records, and `gone` was deleted. The key
and the secret in the archive protect nothing else.
"""

import tap
from cluster import wait_for_data
from controld import Daemons
from released_data import check_stored, credentials, fixture, records, restore, unpacked
from tap import check, equal

LOGS = ("events", "orders", "trimmed")


def check_records(nodes):
  for log in LOGS:
    check_stored(nodes, log, records(nodes, log))


def records_are_there(nodes):
  """Nodes of this build serve every record with its offset, times, key and headers"""
  nodes.start()
  check_records(nodes)


def the_control_state_goes_on(nodes):
  """The daemons know the client, the user and the service, and can delete a log of that release"""
  with Daemons(nodes) as daemons:
    daemons.start()
    check_stored(nodes, "client", nodes.quorate("--credentials", credentials(daemons), "read", "orders/0", "--count", "5").stdout)
    check(b"\ndev," in nodes.quorate("user", "list", "-o", "csv").stdout, "the user is missing")
    wait_for_data(lambda: b"127.0.0.1:8080" in nodes.quorate("service", "describe", "web", check=False).stdout, 60, "the instance")
    nodes.quorate("log", "delete", "trimmed", "--yes")
    nodes.quorate("log", "create", "gone")
    nodes.quorate("append", "gone", "--key", "k", input=b"new\n")
    equal(nodes.quorate("read", "gone").stdout, b"new\n", "the records under the name of a deleted log")


def a_backup_is_restored(nodes):
  """A backup becomes directories that this build serves"""
  restore(nodes, fixture(nodes, "backup.qb"))
  nodes.start()
  with Daemons(nodes) as daemons:
    daemons.start()
    for log in LOGS:
      nodes.leader(log)
    nodes.wait_healthy()
    check_records(nodes)


if __name__ == "__main__":
  tap.run([records_are_there, the_control_state_goes_on, a_backup_is_restored], lambda: unpacked("21848784"))
