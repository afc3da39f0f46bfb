#!/usr/bin/env python3
"""Two cards as a bond, under load: pulled cables, a silent switch, and cards that are removed.

Only node 1 is emulated. Its machine also plays the switch, with Linux's bridge and bonding drivers and a further card for each cable:

    node 1: card1..card4 -- cables -- port1..port4: br0, or bond0 in br0 -- uplink -- qdata: nodes 2 and 3 on AF_PACKET, and the clients
"""

import contextlib
import json
import os
import time

import bare_metal
import cards
import lab
import machine
import metal
import rootfs
import tap
from cluster import Cluster, wait_for
from tap import Skip, check, equal
from traffic import Stream, verify

VIRTIO = {"driver": "virtio-net-pci", "speed": 10000, "duplex": "full"}  # LACP needs to know both
MODERN = {**VIRTIO, "iommu_platform": True, "disable-legacy": "on"}
MODELS = {1: MODERN, 2: MODERN, 3: {"driver": "e1000e"}, 4: {"driver": "vmxnet3"}}


def address(card):
  return f"0000:0{card}:00.0"


class Rack(metal.Machines):
  def __init__(self):
    super().__init__(("demo",))
    self.streams, self.guest = [], None

  def make_machines(self):
    self.kernel = rootfs.kernel()
    rootfs.write_archive(self.archive, self.kernel, machine.INIT)
    devices = ["-device", "intel-iommu,intremap=on", *metal.plug_in("client1", "qclients", "virtio-net-pci,addr=0x3"),
               *metal.plug_in("uplink", "qdata", "virtio-net-pci,addr=0x4")]
    for card in MODELS:
      devices += ["-device", f"pcie-root-port,id=slot{card},chassis={card},addr=0x1{card}",
                  "-netdev", f"socket,id=near{card},localaddr=127.0.0.1:400{card},udp=127.0.0.1:500{card}",
                  "-netdev", f"socket,id=far{card},localaddr=127.0.0.1:500{card},udp=127.0.0.1:400{card}",
                  "-device", json.dumps({**VIRTIO, "id": f"port{card}", "netdev": f"far{card}", "addr": f"0x{4 + card}", "romfile": ""}),
                  "-device", json.dumps(self.card(card))]
    self.guest = self.machines[1] = machine.Machine("machine-1", self.directory, f"{lab.CLIENTS}.1", devices)
    self.boot(1, "mitigations=off")
    self.guest.wait_up()
    self.guest.run("set -e; modprobe bridge; modprobe bonding mode=802.3ad miimon=100 lacp_rate=fast xmit_hash_policy=layer3+4\n"
                   "echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6; ip link add br0 type bridge; ip link set br0 up\n"
                   "for n in 1 2 3 4; do ip link set eth$((n + 1)) name port$n; done\n"
                   "for name in eth1 port1 port2 port3 port4; do ip link set $name master br0 up; done")
    for card in MODELS:
      self.bind(card)

  def card(self, card):
    return {**MODELS[card], "id": f"card{card}", "netdev": f"near{card}", "bus": f"slot{card}", "mac": f"52:54:00:00:01:0{card}", "romfile": ""}

  def bind(self, card):
    self.guest.run(metal.BIND.replace(metal.NIC, address(card)))

  def has(self, card):
    return self.guest.ask(f"test -e /sys/bus/pci/devices/{address(card)}")[0] == 0

  def remove(self, card):
    self.guest.monitor.ask("device_del", id=f"card{card}")
    wait_for(lambda: not self.has(card), 60, f"card {card} released")

  def insert(self, card, **more):
    wait_for(lambda: f"card{card}" not in self.guest.monitor.ask("human-monitor-command", **{"command-line": "info network"}), 60, "a free slot")
    self.guest.monitor.ask("device_add", **{**self.card(card), **more})
    wait_for(lambda: self.guest.ask(f"ls /sys/bus/pci/devices/{address(card)}/virtio*/net")[0] == 0, 60, f"card {card} found")
    self.bind(card)

  def cable(self, card, state):
    for end in ("card", "port"):
      self.guest.plug(f"{end}{card}", state)

  def serve(self, members, **keys):
    """Start node 1 on these cards."""
    if 1 in self.processes:
      equal(self.stop(1), [0], "the exit status")
    self.configure({"dataplane": {"idle": "thrifty", "lcores": "1"},
                    "node 1": {"device": ", ".join(map(address, members)), "priority": "100", **keys}})
    self.start(1)

  def succeed(self):
    """Play systemd: the node ends when a card has returned, and is started again."""
    equal(wait_for(lambda: self.guest.ask(f"cat {metal.ENDED} 2>/dev/null")[1], 60, "the end of node 1"), "1\n", "the exit status")
    self.start(1)

  def wait_state(self, state):
    wait_for(lambda: [node.get("network") for node in self.status()["nodes"] if node["node"] == 1] == [state], 60, f"node 1's network {state}")

  def wait_said(self, text, times=1):
    wait_for(lambda: self.output(1).count(text) >= times, 60, f"'{text}' from node 1")

  def lead(self):
    self.wait_caught_up(1)
    wait_for(lambda: self.leader() == 1 or not self.quorate("member", "transfer", "demo", "1", check=False), 60, "node 1 leads")

  @contextlib.contextmanager
  def load(self, name, leads=True):
    """A client of the cards, with node 1 as its leader at first. It must see no error."""
    if leads:
      self.lead()
    with Stream(cards.ByCard(self, 2), f"{name}-{len(self.streams)}", rate=200) as stream:
      self.streams.append(stream)
      self.wait_progress()
      yield
      self.wait_progress()
      stream.finish()


def pull_each(rack, members):
  rack.wait_state("up")
  for card in members:
    with rack.load(f"cable{card}"):
      rack.cable(card, False)
      rack.wait_state("degraded")
      rack.wait_progress()
      rack.wait_caught_up(1)
    lab.ip("neigh", "flush", "dev", "qdata")
    wait_for(lambda: lab.ping(f"{lab.DATA}.1", 1, 1), 60, "answers to ARP and ping through the other card")
    with rack.load(f"mended{card}"):
      rack.cable(card, True)
      rack.wait_state("up")
  check("restart" not in rack.output(1), rack.output(1))


def replace(rack, card, state):
  with rack.load(f"removed{card}"):
    rack.remove(card)
    rack.wait_state(state)
    rack.wait_progress()
    if state == "degraded":
      rack.wait_caught_up(1)
  with rack.load(f"inserted{card}", leads=state == "degraded"):
    rack.insert(card, mac=f"52:54:00:00:03:{len(rack.streams):02x}")
    rack.succeed()
    rack.wait_state("up")
    rack.wait_caught_up(1)


def active_backup(rack):
  """active-backup: each cable is pulled in turn, the status says so, and the client sees no error"""
  rack.serve((1, 2))
  pull_each(rack, (1, 2))


def silent_switch(rack):
  """active-backup: the active card's switch stops forwarding but keeps the link, and the other card takes over"""
  rack.serve((1, 2))
  with rack.load("silent"):
    rack.guest.run("ip link set port1 nomaster")
    rack.wait_said("takes over")
    rack.wait_caught_up(1)
  rack.guest.run("ip link set port1 master br0")


def other_models(rack):
  """active-backup on an e1000e and a vmxnet3"""
  rack.serve((3, 4))
  pull_each(rack, (3, 4))


def restarts(rack):
  """a bond or a card that stays without a link is restarted without privileges, and works afterwards"""
  for members in ((1, 2), (3, 4), (1,), (3,), (4,)):
    rack.serve(members)
    for card in members:
      rack.cable(card, False)
    rack.wait_said("restarted")
    for card in members:
      rack.cable(card, True)
    rack.wait_state("up")
    with rack.load("restarted"):
      pass


def single_card(rack):
  """a node's only card is removed, and the node takes its replacement"""
  rack.serve((1,))
  replace(rack, 1, "removed")


def bad_start(rack):
  """a node starts without one card, stays away from a replacement that cannot start, and takes a good one"""
  rack.remove(1)
  rack.serve((1, 2))
  rack.wait_state("degraded")
  rack.wait_said(f"there is no PCI device {address(1)}")
  with rack.load("missing"):
    rack.insert(1, host_mtu=1000)
    rack.succeed()
    rack.wait_said("MTU of 1000")
    rack.wait_state("degraded")
  replace(rack, 1, "degraded")


def lacp(rack):
  """LACP with Linux as the partner: the node waits for it, aggregates both links, and survives each pulled cable"""
  rack.serve((1, 2), bond="lacp")
  rack.wait_said("waiting for LACP", 2)
  rack.wait_state("no-link")
  rack.guest.run("set -e; for name in port1 port2; do ip link set $name nomaster down; ip link set $name master bond0; done\n"
                 "ip link set bond0 master br0 up")
  rack.serve((1, 2), bond="lacp")
  pull_each(rack, (1, 2))
  check("Number of ports: 2" in (said := rack.guest.run("cat /proc/net/bonding/bond0")), said)


def lacp_removal(rack):
  """LACP: a card is removed and replaced; afterwards every record is there once"""
  replace(rack, 1, "degraded")
  verify(rack, rack.streams)


def lacp_idle(rack):
  """LACP: a lone node that has nothing to send keeps both links, and answers over IPv6 in its VLAN"""
  equal(rack.stop(1), [0], "the exit status")
  with open(rack.config, "w", encoding="ascii") as config:
    config.write("[cluster]\nprofile = bare-metal\n[dataplane]\nidle = thrifty\nrun_dir = /run/quorate\n[storage]\nsegment = 16M\n[log a]\n"
                 f"[security]\nmode = off\n[node 1]\ndata = /data/alone\ndevice = {address(1)},{address(2)}\nbond = lacp\nvlan = 7\naddress = fd00::1/64\n")
  rack.start(1)
  rack.wait_said(": up", 2)
  rack.guest.run("set -e; modprobe 8021q; ip link add link br0 name tagged type vlan id 7; echo 0 >/proc/sys/net/ipv6/conf/tagged/disable_ipv6\n"
                 "ip link set tagged up; ip addr add fd00::2/64 dev tagged")
  wait_for(lambda: rack.guest.ask("ping -6 -c 1 -W 1 fd00::1")[0] == 0, 60, "an answer to a ping")
  time.sleep(12)  # the node's announcements thin out, and the partner waits only three seconds
  states = "cat /sys/class/net/port[12]/bonding_slave/ad_actor_oper_port_state"
  wait_for(lambda: rack.guest.run(states).split() == ["63", "63"], 5, "the partner distributes on both links")


def both_removed(rack):
  """a node outlives the removal of both cards, and stops in order"""
  for card in (2, 1):
    rack.remove(card)
  rack.wait_said(f"device {address(1)},{address(2)}: removed")
  equal(rack.stop(1), [0], "the exit status")


@contextlib.contextmanager
def machines():
  if not os.environ.get(lab.INSIDE):
    raise Skip("network namespaces need root and iproute2")
  machine.check_possible()
  metal.make_networks()
  with Rack() as rack, contextlib.ExitStack() as stack:
    rack.make_machines()
    rack.guest.run(f"mkdir -m 700 /run/quorate; chown {metal.USER} /data /run/quorate")
    rack.prefixes[1] = ["env NOTIFY_SOCKET=/run/quorate/notify", metal.as_service("quorated@.service", "device.conf")]
    own = {"cluster": {"name": rack.name}, "dataplane": {"idle": "thrifty", "lcores": "1"}}
    others = stack.enter_context(Cluster(tap.BUILD, settings=metal.merge(tap.SMALL, metal.PATIENT, lab.settings_of("af_packet"), own)))
    for node in (2, 3):
      others.prefixes[node] = stack.enter_context(contextlib.closing(lab.Place(node))).enter
    others.start(2, 3)
    yield rack


if __name__ == "__main__":
  if not os.environ.get(lab.INSIDE):
    bare_metal.fetch()
  lab.enter_network()
  tap.run([active_backup, silent_switch, other_models, restarts, single_card, bad_start, lacp, lacp_removal, lacp_idle, both_removed], machines)
