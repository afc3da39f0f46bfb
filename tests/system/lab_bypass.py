#!/usr/bin/env python3
"""The DPDK client on virtual devices, in the network of lab.py. No kernel has the client's address, or those of the nodes' devices."""

import contextlib
import json
import os
import subprocess

import lab
import lab_clients
import tap
from cluster import mortal, wait_for
from lab_clients import IPV4, IPV6
from tap import check, equal

EXAMPLE = os.path.join(tap.BUILD, "dataplane/bypass/dpdk_client")
EAL = ["--no-huge", "--no-pci", "--no-shconf", "--no-telemetry", "-m", "64", "--log-level=warning"]
LINES = "".join(f"{number} {'x' * size}\n" for number, size in enumerate([0, 64, 1300, 1500, 100000] * 4))


@contextlib.contextmanager
def machine(bridge="qdata"):
  with contextlib.closing(lab.Namespace()) as place:
    place.cable("qbypass", bridge, "eth0")
    yield place


@contextlib.contextmanager
def client(nodes, place, eal=(), **settings):
  settings = {"link": "af_packet", "device": "eth0", "address": f"{lab.DATA}.9", "endpoints": IPV4.endpoint(1), "cluster": nodes.name,
              "key_file": nodes.key_file, "timeout_ms": 90000, **settings}
  command = [*place.enter, EXAMPLE, *EAL, *eal, "--", "demo", *(f"{name}={value}" for name, value in settings.items())]
  with subprocess.Popen(mortal(command), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                        env={**os.environ, "RUNTIME_DIRECTORY": nodes.directory}) as program:
    try:
      yield program
    finally:
      program.kill()


def feed(nodes, program):
  goal = nodes.end() + LINES.count("\n")
  program.stdin.write(LINES)
  program.stdin.flush()
  wait_for(lambda: nodes.end() >= goal, 90, "the first records")


def finish(program, expected=LINES):
  output, errors = program.communicate(LINES, 100)
  check(program.returncode == 0 and output == expected, f"exit {program.returncode}, {len(output)} of {len(expected)} bytes read: {errors}")


def fails(program, words):
  errors = program.communicate("line\n", 100)[1]
  check(program.returncode == 1 and words in errors, f"exit {program.returncode}, expected '{words}': {errors}")


@contextlib.contextmanager
def cluster(family=IPV4, **node_settings):
  settings = family.settings("af_packet")
  for node in (1, 2, 3):
    settings[f"node {node}"].update(node_settings)
  with lab.lab(settings, security="required") as (nodes, places):
    lab.start(nodes, "af_packet")
    yield nodes, places


def failover():
  """On AF_PACKET and on AF_XDP, small and large records are appended and read once through a failover"""
  with cluster() as (nodes, _):
    for link in ("af_packet", "af_xdp"):
      with machine() as place, client(nodes, place, link=link) as program:
        feed(nodes, program)
        leader = nodes.leader()
        nodes.kill(leader)
        finish(program, LINES * 2)
      nodes.start(leader)


def routers():
  """Behind a router and a narrow link, the client reassembles fragments of IPv4 and IPv6"""
  for family in (IPV4, IPV6):
    with cluster(family) as (nodes, _), lab_clients.routed(family, 1400), machine("qaway") as place:
      place.inside("link", "set", "eth0", "mtu", "1400")
      with client(nodes, place, address=family.away.format(9), prefix_bits=family.bits, gateway=family.away.format(1), endpoints=family.endpoint(1)) as program:
        finish(program)


def host_addresses():
  """On a port from --vdev, the client reaches the nodes' kernels"""
  with cluster() as (nodes, places), machine("qclients") as place:
    for each in places.values():
      lab_clients.within(each, lab.checksum_in_software, "eth1")
    with client(nodes, place, ["--vdev=net_af_packet0,iface=eth0"], link="ethdev", device="net_af_packet0", address=f"{lab.CLIENTS}.9",
                endpoints=nodes.endpoints()) as program:
      finish(program)


def benchmark():
  """quorate bench --device verifies its records, in a VLAN"""
  with cluster(vlan="7") as (nodes, _), machine() as place:
    command = [*place.enter, nodes.binary("quorate"), "bench", "--config", nodes.config, "--endpoints", IPV4.endpoint(1), "--log", "demo", "--seconds", "1",
               "--warmup", "0", "--inflight", "256", "-o", "json", "--link", "af_packet", "--device", "eth0", "--vlan", "7"]
    equal(subprocess.run(command, capture_output=True, timeout=100, check=False).returncode, 2, "exit status without an address")
    done = subprocess.run(mortal([*command, "--address", f"{lab.DATA}.9/24"]), capture_output=True, timeout=100, check=False)
    check(done.returncode == 0, f"exit {done.returncode}: {done.stderr}")
    result = json.loads(done.stdout)
    check(result["secure"] and result["verified"] == result["acked_total"] > 0, f"its report: {result}")


def errors():
  """Wrong options are named, and a removed device ends the waiting call"""
  with cluster() as (nodes, _), machine() as place:
    for name, value, words in (("link", "memif", "link:"), ("device", "nosuch0", "no interface nosuch0"), ("address", "10.99.0", "address:"),
                               ("prefix_bits", 33, "prefix_bits:"), ("gateway", f"{lab.DATA}.254", "gateway:"), ("vlan", 4095, "vlan:")):
      with client(nodes, place, **{name: value}) as program:
        fails(program, words)
    with client(nodes, place) as program:
      feed(nodes, program)
      place.inside("link", "del", "eth0")
      fails(program, "the client's transport")


if __name__ == "__main__":
  lab.enter_network()
  tap.run([failover, routers, host_addresses, benchmark, errors], lab.bridges)
