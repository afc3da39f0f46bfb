#!/usr/bin/python3
"""Nodes with host names, whose servers run apart as under a service manager; compose.py has whole containers.
The names are in a private /etc/hosts, so no DNS query is sent."""

import contextlib
import os
import subprocess
from pathlib import Path

import tap
import controld
import gateways
import traffic
from cluster import mortal, wait_for
from tap import check, equal


class Gateways(gateways.Gateways):
  def host(self, node):
    return f"node{node}.test"

  def connect(self, node=1):
    return gateways.Connection(self.port(node), self.host(node))


def name(nodes, *addresses):
  with open(f"{nodes.directory}/hosts", "r+", encoding="ascii") as file:  # never empty in between
    file.write("".join(f"{address} node{node}.test\n" for node, address in enumerate(addresses, 1) if address).ljust(100, "\n"))


def own_name(nodes):
  """No server starts without an address for its own name, or with one that its peers cannot reach"""
  for addresses, cause in (((None, "127.0.1.2"), "does not resolve"), (("127.0.1.1", "192.0.2.2"), "has a loopback address")):
    name(nodes, *addresses)
    for program in ("dataplane/quorated", "control/quorate-controld", "control/quorate-kafka"):
      done = subprocess.run(["unshare", "--net", f"{tap.BUILD}/{program}", "-c", nodes.config, "-n1"], capture_output=True, text=True, timeout=60, check=False)
      equal((done.returncode, f"'node1.test' {cause}" in done.stderr), (1, True), f"the end of {program}, which said {done.stderr!r}")


def own_address_changes(nodes):
  """When a running node's name gets another address of its machine, its servers exit for a restart, and no record is lost"""
  name(nodes, "127.0.1.1", "127.0.1.2", "127.0.1.3")
  nodes.start()
  nodes.daemons.start()
  nodes.daemons.wait_ready()
  nodes.gateways.start()
  events = Path(nodes.directory, "events")
  with traffic.Stream(nodes, "a", rate=200) as stream, events.open("wb") as output, contextlib.ExitStack() as stack:
    stack.callback(stack.enter_context(nodes.popen("--endpoints", f"{nodes.host(2)},{nodes.host(3)}", "events", "--follow", stdout=output)).kill)
    nodes.quorate("log", "create", "earlier", "--timeout", "60s")
    wait_for(lambda: "earlier" in events.read_text(), 60, "the command follows the events")
    nodes.wait_progress()
    name(nodes, "127.0.1.1", "127.0.1.2", "127.0.2.3")
    for servers in (nodes.daemons, nodes, nodes.gateways):
      equal((servers.processes.pop(3).wait(60), "has a new address" in servers.output(3)), (1, True), "the server's end")
      servers.start(3)
    nodes.daemons.wait_ready()
    nodes.daemons.stop(2)
    nodes.quorate("log", "create", "later", "--timeout", "60s")
    wait_for(lambda: "later" in events.read_text(), 60, "the command has followed daemon 3")
    nodes.daemons.start(2)
    nodes.kill(1)
    nodes.wait_progress()
    stream.finish()
  traffic.verify(nodes, [stream])


def names_vanish(nodes):
  """Names that stop resolving keep their addresses, also for a node that restarts"""
  name(nodes, "127.0.1.1")
  nodes.start(1)
  nodes.kill(2)
  nodes.quorate("append", "demo", "--timeout", "60s", input=b"still\n")


def a_node_joins(nodes):
  """A node that joins gets the names, and a gateway at its own address"""
  name(nodes, "127.0.1.1", "127.0.1.2", "127.0.2.3")
  nodes.start(2)
  nodes.daemons.wait_ready()
  command = [nodes.binary("quorated"), "--join", nodes.daemons.address(1), "--data", nodes.data(4), "--host", f"127.0.1.4:{nodes.ports}"]
  with open(nodes.log_path(4), "wb") as log:
    nodes.processes[4] = subprocess.Popen(mortal(command), stdout=log, stderr=log)
  wait_for(lambda: nodes.is_ready(4), 60, "node 4 is ready")
  text = Path(nodes.data(4), "quorate.ini").read_text()
  check(f"host = {nodes.host(3)}\n" in text and "kafka = 127.0.1.4:" in text, text)


@contextlib.contextmanager
def make():
  if not os.environ.get(tap.PRIVATE):
    raise tap.Skip("this needs root, to replace /etc/hosts in a mount namespace")
  with tap.small_cluster({"dataplane": {"link": "host"}, "control": {"nodes": "1,2,3"}}, addresses={n: f"node{n}.test" for n in (1, 2, 3)}) as nodes:
    for file, text in (("hosts", ""), ("nsswitch.conf", "hosts: files\n")):
      Path(nodes.directory, file).write_text(text)
      subprocess.run(["mount", "--bind", f"{nodes.directory}/{file}", f"/etc/{file}"], check=True)
    nodes.gateways = Gateways(nodes, loops=1)
    with controld.Daemons(nodes) as nodes.daemons:
      try:
        yield nodes
      finally:
        nodes.gateways.kill_all()


if __name__ == "__main__":
  tap.keep_mounts_private()
  tap.run([own_name, own_address_changes, names_vanish, a_node_joins], make)
