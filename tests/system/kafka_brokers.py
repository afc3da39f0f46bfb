#!/usr/bin/python3
"""What Metadata says while machines are cut off, paused, stopped and added. Each node has a loopback address in the test's own network namespace."""

import contextlib
import os
import re
import shutil
import signal
import struct
import subprocess
import time

import confluent_kafka
from kafka.protocol.commit import GroupCoordinatorRequest
from kafka.protocol.metadata import MetadataRequest

import tap
import lab
import rdkafka
from chaos_faults import Faults, nft
from chaos_operator import address_of
from chaos_protocols import MachineGateways
from cluster import wait_for
from gateways import Connection, as_librdkafka
from tap import check, diag, equal

ALL = {1, 2, 3}
SETTINGS = {"dataplane": {"link": "host", "election_timeout_ms": "500"}}


class Site(MachineGateways):
  """Gateway 1 must find gateway 2 at its own port. Only gateway 3, which has another port, has the others in its file."""

  def __init__(self, nodes):
    super().__init__(nodes)
    self.loops, self.faults = 2, Faults(nodes, self, None)

  def port(self, node):
    return 9093 if node == 3 else 9092

  def command(self, *arguments):
    node, path = int(arguments[-1]), f"{self.nodes.config}.{arguments[-1]}"
    with open(self.nodes.config, encoding="utf-8") as shared, open(path, "w", encoding="utf-8") as own:
      text = shared.read().replace(f"[node {node}]\n", f"[node {node}]\nrack = rack{node}\n")
      own.write(text if node == 3 else re.sub(f"kafka = (?!{self.host(node)}:).*\n", "", text))
    return [path if word == self.nodes.config else word for word in super().command(*arguments)]

  def connect(self, node=1):
    return Connection(self.port(node), self.host(node))

  def metadata(self, node):
    with self.connect(node) as connection:
      return connection.ask(MetadataRequest[5](["events"], False))

  def expect(self, nodes, leaders, in_sync=None, offline=None):
    """Wait until these gateways name only such leaders, with these replicas."""
    def is_right(node):
      rows = self.metadata(node).topics[0][3]
      return rows and all(row[2] in leaders and in_sync in (None, set(row[4])) and offline in (None, set(row[5])) for row in rows)

    wait_for(lambda: all(map(is_right, nodes)), 60, f"gateways {nodes} name {leaders}, with {in_sync} in sync and {offline} offline")

  def heal(self):
    self.faults.heal()
    wait_for(lambda: all(self.brokers(node) == ALL for node in ALL), 60, "all gateways name each other")
    self.expect(ALL, ALL, ALL, set())

  def leader(self, node):
    """The leader of the first partition, and its epoch."""
    with self.connect(node) as connection:
      connection.send_frame(struct.pack(">hhihih6s?", 3, 7, 0, -1, 1, 6, b"events", False))
      return struct.unpack_from(">11xii", connection.receive_frame().partition(b"events")[2])


@contextlib.contextmanager
def three_machines(security=None):
  if not os.environ.get(lab.INSIDE) or not shutil.which("nft"):
    raise tap.Skip("needs root, a network namespace and nftables")
  lab.ip("link", "set", "lo", "up")
  with tap.small_cluster(SETTINGS, security=security, logs=("events:partitions=3", "kafka.groups:partitions=3"),
                         addresses={node: address_of(node) for node in ALL}) as nodes:
    site = Site(nodes)
    nodes.start()
    with site:
      yield site


@contextlib.contextmanager
def clients_continue(site):
  """Yields the nodes. Clients with default settings use only the first one's gateway before the fault, and must continue after it."""
  site.heal()
  first = site.leader(1)[0]
  settings = {"bootstrap.servers": f"{site.host(first)}:{site.port(first)}", "log_level": 0}
  producer, consumer = confluent_kafka.Producer(settings), confluent_kafka.Consumer({**settings, "group.id": "unused", "enable.auto.commit": False})

  def round_trip():
    began, value = time.monotonic(), os.urandom(8)
    producer.produce("events", value, partition=0)
    wait_for(lambda: any(message.value() == value for message in rdkafka.records(consumer.consume(100, 0.05))), 60, "the record arrives")
    return time.monotonic() - began

  with contextlib.closing(consumer):
    consumer.assign([confluent_kafka.TopicPartition("events", 0, 0)])
    round_trip()
    yield [first, *ALL - {first}]
    diag(f"the clients waited {round_trip():.1f} s")


def discovery(site):
  """Gateways learn the addresses and racks that their files lack"""
  site.heal()
  wanted = [(node, site.host(node), site.port(node), f"rack{node}") for node in sorted(ALL)]
  wait_for(lambda: all(site.metadata(node).brokers == wanted for node in ALL), 60, "all addresses and racks")


def racks(site):
  """A consumer's records stay inside its rack, and it continues while the rack's replica lags or its machine is cut off"""
  def round_trip():
    value = os.urandom(100000)
    producer.produce("events", value, partition=0)
    wait_for(lambda: any(message.value() == value for message in rdkafka.records(consumer.consume(100, 0.05))), 90, "the record arrives")

  def stays_in_rack():
    """The gateway reads from its own node, and sends the record to the consumer."""
    nft("add table racks", "add chain racks input { type filter hook input priority 1; }", "flush table racks",
        *(f"add rule racks input ip saddr {site.host(near)} ip daddr 127.0.0.1 meta l4proto {kind} meta length > 1200 counter" for kind in ("udp", "tcp")))
    before = site.lent_bytes(near)
    round_trip()
    udp_bytes, tcp_bytes = map(int, re.findall(r"bytes (\d+)", subprocess.check_output(["nft", "list", "table", "racks"], text=True, timeout=60)))
    return min(udp_bytes + site.lent_bytes(near) - before, tcp_bytes) > 90000

  site.heal()
  leader = site.nodes.leader("events")
  near, other = ALL - {leader}
  settings = {"bootstrap.servers": f"{site.host(leader)}:{site.port(leader)}", "log_level": 0}
  producer = confluent_kafka.Producer(settings)
  with contextlib.closing(confluent_kafka.Consumer({**settings, "group.id": "unused", "enable.auto.commit": False, "client.rack": f"rack{near}"})) as consumer:
    consumer.assign([confluent_kafka.TopicPartition("events", 0, 0)])
    for offline, fault in ((None, lambda: site.faults._drop(f"ip saddr != 127.0.0.1 ip daddr {site.host(near)} meta length > 500")),
                           ({near}, lambda: site.faults.isolate([near, leader, other]))):
      wait_for(stays_in_rack, 60, "a read inside the rack")
      fault()
      began = time.monotonic()
      check(not stays_in_rack() or site.nodes.leader("events") == near, "the fault has not kept the record from the replica")
      diag(f"the consumer waited {time.monotonic() - began:.1f} s")
      site.expect([other], ALL, offline=offline)
      round_trip()
      site.heal()


def cut_off(site):
  """Clients leave a machine that is cut off, and the others name a leader with a higher epoch"""
  with clients_continue(site) as order:
    epoch = site.leader(order[0])[1]
    site.faults.isolate(order)
  site.expect(order[1:], order[1:], set(order[1:]), {order[0]})
  site.expect(order[:1], {-1})
  equal(site.brokers(order[0]), ALL, "the brokers that the gateway's clients may try")
  wait_for(lambda: site.leader(order[1])[1] > epoch > 0, 60, "a higher epoch")


def cut_link(site):
  """The gateways at both ends of a cut link send clients to the third"""
  with clients_continue(site) as order:
    site.faults._separate(order[:1], order[1:2])
    site.expect(ALL, order[2:])


def firewall(site):
  """Gateways that reach all nodes, but not each other, still name the same coordinator"""
  def coordinators():
    with contextlib.ExitStack() as stack:
      return {stack.enter_context(site.connect(node)).ask(GroupCoordinatorRequest[0]("billing")).coordinator_id for node in ALL}

  site.heal()
  site.faults._drop(f"meta mark {ALL} tcp dport 9092-9093")
  wait_for(lambda: all(site.brokers(node) == {node} for node in ALL), 60, "each gateway is alone")
  wait_for(lambda: coordinators() in ({1}, {2}, {3}), 60, "one coordinator")


def paused(site):
  """The others stop naming a paused machine"""
  site.heal()
  for programs in (site, site.nodes):
    programs.processes[2].send_signal(signal.SIGSTOP)
  site.expect({1, 3}, {1, 3}, {1, 3}, {2})


def stopped(site):
  """Clients leave a gateway that stops, and only librdkafka's producers and consumers still see it listed"""
  with clients_continue(site) as order:
    site.processes[order[0]].terminate()
    site.expect(order[1:], order[1:])
  equal(site.processes.pop(order[0]).wait(60), 0, "the exit status")
  site.expect(order[1:], order[1:], ALL)
  admin = confluent_kafka.Producer({"bootstrap.servers": f"{site.host(order[1])}:{site.port(order[1])}", "log_level": 0})
  equal(set(admin.list_topics("events", 60).brokers), ALL, "the brokers beside a topic")
  check(order[0] not in admin.list_topics(timeout=60).brokers, "a tool sees the stopped gateway")
  check(order[0] not in [broker[0] for broker in site.metadata(order[1]).brokers], "another client sees the stopped gateway")


def returned(site):
  """librdkafka is sent to a gateway that has returned only after its reconnect back-off"""
  def leaders():
    with site.connect(other) as connection:
      return {row[2] for row in as_librdkafka(connection).ask(MetadataRequest[5](["events"], False)).topics[0][3]}

  site.heal()
  victim = site.leader(1)[0]
  other = min(ALL - {victim})
  wait_for(lambda: all(broker[3] for broker in site.metadata(other).brokers), 60, "all gateways have told their racks")
  site.kill(victim)
  site.wait_agreed()
  began = time.monotonic()
  site.start(victim)
  check(victim not in leaders() or time.monotonic() > began + 10, "the gateway leads at once")
  wait_for(lambda: leaders() == {row[2] for row in site.metadata(other).topics[0][3]}, 60, "all clients get the same leaders")


def no_coordinator(site):
  """While a group has no coordinator, librdkafka's producers are sent to a live gateway, and its consumers are told to wait"""
  def lookup_error(key_type):
    connection.send_frame(struct.pack(">hhihh7sb", 10, 1, 0, -1, 7, b"billing", key_type))
    return struct.unpack_from(">8xh", connection.receive_frame())[0]

  site.heal()
  for node in ALL:
    site.nodes.kill(node)
  site.kill(3)  # a new process knows no holder of the group's home
  site.start(3)
  with as_librdkafka(site.connect(3)) as connection:
    equal(lookup_error(0), 15, "COORDINATOR_NOT_AVAILABLE for a consumer")
    equal(lookup_error(1), 0, "the error for a transactional id")
    equal(lookup_error(0), 0, "the error for that producer's group")


def dead_nodes(site):
  """A gateway serves without its node, and the last machine tells tools that its partitions are offline"""
  with clients_continue(site) as order:
    site.nodes.kill(order[0])
  site.expect(ALL, order[1:], set(order[1:]), {order[0]})
  wait_for(lambda: site.brokers(order[0]) == ALL, 60, "all gateways serve")
  site.nodes.kill(order[1])
  site.expect(ALL, {-1}, offline=set(order[:2]))
  for node in order[:2]:
    site.kill(node)
  wait_for(lambda: site.brokers(order[2]) == {order[2]}, 60, "one broker is left")
  site.expect(order[2:], {-1}, offline=set(order[:2]))
  site.heal()


def secured(site):
  """Secured gateways find each other too, so the ends of a cut link know of a better gateway"""
  site.stop()
  with three_machines("required") as other:
    other.faults._separate([1], [2])
    wait_for(lambda: all("2 of 3 nodes, and sends clients elsewhere" in other.output(node) for node in (1, 2)), 60, "both withdraw")


if __name__ == "__main__":
  lab.enter_network()
  tap.run([discovery, cut_off, cut_link, firewall, paused, stopped, returned, racks, no_coordinator, dead_nodes, secured], three_machines)
