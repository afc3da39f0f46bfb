#!/usr/bin/env python3
"""The DPDK client on emulated cards. Each machine of metal.py gets a second card of its model, which the client drives."""

import contextlib
import json
import os

import bare_metal
import lab
import machine
import metal
import rootfs
import tap
from cluster import wait_for
from tap import Skip, check, equal

NIC = "0000:00:06.0"
ENDPOINTS = ",".join(f"{lab.DATA}.{node}:{lab.PORT}" for node in metal.MODELS)
# Numbered lines until /tmp/stop exists. Each is longer than a frame.
LINES = "n=0; until [ -e /tmp/stop ]; do n=$((n + 1)); printf '%04000d\\n' $n; done"


def through_failover(nodes, node):
  guest, start = nodes.machines[node], nodes.end()
  guest.run(f"(({LINES}) | tee /tmp/sent | dpdk_client --in-memory --log-level=warning -l 0 -a {NIC} -- demo device={NIC} address={lab.DATA}.1{node} "
            f"endpoints={ENDPOINTS} cluster={nodes.name} timeout_ms=120000 >/tmp/read; echo $? >/tmp/status) >/tmp/errors 2>&1 &")
  try:
    nodes.wait_progress(timeout_s=120)
    old = nodes.leader()
    nodes.machines[old].plug(f"card{old}", False)
    nodes.wait_new_leader(old)
    elected = nodes.end()
    wait_for(lambda: nodes.end() > elected + 5, 120, "records at the new leader")
    guest.run("touch /tmp/stop")
    equal(wait_for(lambda: guest.ask("cat /tmp/status 2>/dev/null")[1], 120, "the client's end"), "0\n", "its exit status")
  finally:
    tap.diag(guest.ask("touch /tmp/stop; cat /tmp/errors")[1])
    for number, each in nodes.machines.items():
      each.plug(f"card{number}", True)
  nodes.wait_caught_up(old)
  equal(nodes.end() - start, int(guest.run("cmp /tmp/sent /tmp/read && wc -l </tmp/sent")), "records in the log")


def virtio(nodes):
  """On virtio, every record is appended and read once while the leader loses its cable"""
  through_failover(nodes, 1)


def vmxnet3(nodes):
  """The same on vmxnet3"""
  through_failover(nodes, 2)


def e1000e(nodes):
  """The same on e1000e"""
  through_failover(nodes, 3)


def benchmark(nodes):
  """quorate bench --device drives a card, and verifies its records"""
  said = nodes.machines[1].run(f"quorate bench --device {NIC} --address {lab.DATA}.11 --endpoints {ENDPOINTS} --cluster {nodes.name} --log demo "
                               "--seconds 1 --inflight 256 -o json >/tmp/report && cat /tmp/report", 180)
  result = json.loads(said[said.index("{"):])
  check(result["verified"] == result["acked_total"] > 0, said)


@contextlib.contextmanager
def machines():
  if not os.environ.get(lab.INSIDE):
    raise Skip("network namespaces need root and iproute2")
  machine.check_possible()
  metal.make_networks()
  rootfs.PROGRAMS += ["dataplane/bypass/dpdk_client", "dataplane/quorate-bench"]
  with metal.Machines(("demo",)) as nodes:
    nodes.configure({"dataplane": {"cores": "1", "idle": "thrifty"}})
    nodes.make_machines()
    for node, model in metal.MODELS.items():
      nodes.machines[node].devices += metal.plug_in(f"second{node}", "qdata", f"{model},addr={NIC[8:10]},mac=52:54:00:00:03:0{node}")
      nodes.boot(node)
    for guest in nodes.machines.values():
      guest.wait_up()
      guest.run(metal.BIND + metal.BIND.replace(metal.NIC, NIC))
    nodes.on_all(nodes.start)
    nodes.leader()
    yield nodes


if __name__ == "__main__":
  if not os.environ.get(lab.INSIDE):
    bare_metal.fetch()
  lab.enter_network()
  tap.run([virtio, vmxnet3, e1000e, benchmark], machines)
