#!/usr/bin/env python3
"""Restored nodes refuse the tickets from before the restore, also while no control daemon has run."""

import contextlib
import time

import tap  # first: it makes scripts/ importable
import callers
import restoring
import tickets
from cluster import wait_for
from recover import halt, recover
from recover_layout import back_up, back_up_without_layout, running
from tap import check


def refuses_old_ticket(nodes, login, *options):
  """A client takes a ticket, and keeps it through a recovery with these options."""
  site = callers.Site(nodes, nodes.daemons)
  with tickets.connected(nodes, timeout_ms=3000, **login) as client:
    tickets.producer_of(client, "demo")
    halt(nodes, nodes.daemons, 1)
    if "--control-log" not in options:
      restoring.wipe(nodes, 1)
    recover(nodes, 1, *options, "--yes")
    for _ in range(2):  # The second start finds the files of the first.
      nodes.start()
      nodes.leader()
      with contextlib.suppress(tickets.Refused):
        tickets.producer_of(client, "demo")
      wait_for(lambda: "revoked" in site.administer(1, "denials"), 10, "the node refuses the old ticket")
      nodes.stop()
  nodes.start()
  nodes.daemons.start()
  nodes.daemons.wait_ready()
  tickets.append(nodes, timeout_ms=60000, **login)
  check(int(site.administer(1, "policy get").split()[2]) != 0, "the daemon has made the old tickets valid again")


def with_each_source(security):
  with running(control="1", nodes=1, security=security) as nodes:
    if security == "key":
      nodes.quorate("auth", "enable", "--yes")
    login = {"api": f"http://{nodes.daemons.address(1)}", **tickets.program(nodes, "shop")}
    file = back_up(nodes, 1, "new")
    old = back_up_without_layout(nodes)
    for options in ("--control-log", file), (file,), (old,):
      refuses_old_ticket(nodes, login, *options)


def test_secured_by_command():
  """The node's policy has the mode"""
  with_each_source("key")


def test_secured_by_file():
  """Only the configuration has the mode"""
  with_each_source("required")


def test_empty_node():
  """An empty node that joins the restored history refuses them too"""
  with running(security="required") as nodes:
    file = back_up(nodes, nodes.leader("_control"), "new")
    halt(nodes, nodes.daemons, 1, 2, 3)
    for node in nodes.nodes:
      restoring.wipe(nodes, node)
    restored_ms = int(time.time()) * 1000
    for node in (1, 2):
      recover(nodes, node, file, "--yes")
    nodes.start()
    site = callers.Site(nodes, nodes.daemons)
    for _ in range(2):
      wait_for(lambda: int(site.administer(3, "policy get").split()[2]) >= restored_ms, 20, "node 3 voids the earlier tickets")
      nodes.stop(3)
      nodes.start(3)


if __name__ == "__main__":
  tap.run([test_secured_by_command, test_secured_by_file, test_empty_node])
