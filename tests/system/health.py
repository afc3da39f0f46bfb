#!/usr/bin/python3
"""A table of faults against every place that shows the verdict on health."""

import contextlib
import fcntl
import json
import os
import re
import socket
import struct
import subprocess
import tempfile
import types

from kafka.protocol.metadata import MetadataRequest

import archiving
import disk
import gateways
import smalldisk
import tap
from cluster import wait_for
from controld import Daemons
from tap import check, equal

PATIENCE_S = 90
SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2  # EXT4_IOC_SHUTDOWN, and its flag
NUMBERS = {"healthy": 0, "behind": 2, "disk full": 6, "cut off": 7, "disk stalls": 8, "disk failed": 10, "away": 12}
SETTINGS = {"control": {"nodes": "1,2,3"}, "storage": {"fill": "256K"}, "node 3": {"priority": "1"}}


@contextlib.contextmanager
def running():
  if reason := smalldisk.unavailable():
    raise tap.Skip(reason)
  with tap.small_cluster(SETTINGS) as nodes, contextlib.ExitStack() as stack:
    site = types.SimpleNamespace(nodes=nodes, disk=disk.mount(nodes, 3), gateways=gateways.Gateways(nodes, loops=1))
    stack.callback(site.disk.umount)
    stack.callback(nodes.close_processes)
    stack.callback(site.gateways.kill_all)
    site.daemons = stack.enter_context(Daemons(nodes))
    nodes.start()
    site.daemons.start()
    site.gateways.start(1)
    expect(site, "healthy")
    yield site


def metric(site, name, labels=""):
  return int(re.search(rf"^{name}{{.*{labels}}} (\d+)$", site.daemons.api(1).send("get", "/metrics").body.decode(), re.M)[1])


def health_in(status):
  return status.get("healthy"), [node["health"] for node in status["nodes"]]


def in_sync(site):
  with site.gateways.connect() as connection:
    return sorted(connection.ask(MetadataRequest[1](["demo"])).topics[0][3][0][4])


def can_stop(site, node):
  done = site.nodes.quorate("node", "can-stop", str(node), check=False)
  answer = site.daemons.api(1).ask("get", f"/v1/nodes/{node}/can-stop").json
  return done.returncode, answer["can_stop"]


def expect(site, verdict, problem=""):
  """Every place shows this verdict on node 3, and the other nodes are healthy."""
  is_healthy = verdict == "healthy"
  serves = is_healthy or verdict == "disk full"
  status = (is_healthy, ["healthy", "healthy", verdict])
  places = {
      "status": (lambda: health_in(site.nodes.status()), status),
      "its problem": (lambda: problem in " ".join(site.nodes.status().get("problems", ())), True),
      "the page's status": (lambda: health_in(site.daemons.api(1).ask("get", "/v1/status?brief=1").json), status),
      "/readyz": (lambda: [site.daemons.api(node).send("get", "/readyz").status for node in (1, 3)], [200, 200 if serves else 503]),
      "the metrics": (lambda: (metric(site, "quorate_node_health", 'node="3"'), metric(site, "quorate_cluster_problems") == 0), (NUMBERS[verdict], is_healthy)),
      "Kafka": (lambda: in_sync(site), [1, 2, 3] if serves else [1, 2]),
      "can-stop": (lambda: [can_stop(site, node) for node in (2, 3)], [(0, True) if is_healthy else (3, False), (0, True)]),
      "the daemon's output": (lambda: (re.findall(r"health of node 3 .* to '(.*)'", site.daemons.output(3)) or ["healthy"])[-1], verdict),
  }
  for place, (look, expected) in places.items():
    try:
      wait_for(lambda look=look, expected=expected: look() == expected, PATIENCE_S, f"{place} shows '{verdict}'")
    except Exception:
      tap.diag(f"{place}: {look()}; {site.nodes.status().get('problems')}")
      raise


def hang_disk(site, meanwhile):
  subprocess.run(["fsfreeze", "--freeze", site.disk.path], check=True)
  try:
    meanwhile()
    expect(site, "disk stalls", "the disk of node 3 takes over five seconds")
  finally:
    subprocess.run(["fsfreeze", "--unfreeze", site.disk.path], check=True)
  expect(site, "healthy")


def a_hung_disk(site):
  """An idle node's disk hangs"""
  hang_disk(site, lambda: None)
  check(re.search("disk of node 3 takes over.*disk of node 3 works again", site.nodes.output(3), re.S), "the node's output")


def a_change_beside_a_hung_disk(site):
  """A node's disk hangs, and the node must store a changed log"""
  hang_disk(site, lambda: site.nodes.quorate("--api", f"http://{site.daemons.address(1)}", "log", "alter", "demo", "--retention-age", "9d", "--yes"))


def a_full_disk(site):
  """An idle node's disk is full, and clients hear that when the quorum needs it"""
  site.disk.fill(1 << 20)
  expect(site, "disk full", "the disk of node 3 is full")
  site.nodes.stop(2)
  done = site.nodes.quorate("append", "demo", "--timeout", "10", input=(b"x" * 999 + b"\n") * 100000, check=False)
  check(b"space" in done.stderr, f"the client heard: {done.stderr}")
  site.disk.free()
  site.nodes.start(2)
  site.nodes.stop(3)
  site.nodes.quorate("append", "demo", "--timeout", str(PATIENCE_S), input=b"`fill` does not apply while a commit waits")
  site.nodes.start(3)
  expect(site, "healthy")


def break_disk(site, how, problem):
  how()
  expect(site, "disk failed", problem)
  site.nodes.quorate("append", "demo", input=b"a record")
  wait_for(lambda: "node 3 has had a failed write" in site.nodes.output(3), PATIENCE_S, "the node's output")
  site.nodes.kill(3)
  wait_for(lambda: subprocess.run(["umount", site.disk.path], check=False, capture_output=True).returncode == 0, PATIENCE_S, "the disk is unmounted")
  subprocess.run(["mount", "-o", "loop", os.path.join(site.nodes.directory, "image-3"), site.disk.path], check=True)
  site.nodes.start(3)
  expect(site, "healthy")


def a_failed_disk(site):
  """An idle node's disk fails"""
  def shut_down():
    directory = os.open(site.disk.path, os.O_RDONLY)
    fcntl.ioctl(directory, SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
    os.close(directory)

  break_disk(site, shut_down, "the disk of node 3 fails its writes")


def a_read_only_disk(site):
  """An idle node's file system aborts. Depending on the kernel, it is then read-only or fails"""
  break_disk(site, lambda: subprocess.run(["mount", "-o", "remount,abort", site.disk.path], check=False), "the disk of node 3")


def a_cut_link(site):
  """A node's links are cut"""
  for peer in (1, 2):
    site.nodes.link("down", 3, peer)
  expect(site, "cut off", "node 3")
  for peer in (1, 2):
    site.nodes.link("up", 3, peer)
  expect(site, "healthy")


def followers_lose_contact(site):
  """Two followers do not hear each other, so their leader cannot stop"""
  wait_for(lambda: not any(site.nodes.quorate("member", "transfer", log, "1", check=False).returncode and site.nodes.leader(log) != 1
                           for log in ("demo", "_control")), PATIENCE_S, "node 1 leads")
  site.nodes.link("down", 3, 2)
  wait_for(lambda: "nodes 2 and 3 both run, but do not hear" in str(site.nodes.status().get("problems")), PATIENCE_S, "the problem")
  equal(site.nodes.quorate("node", "can-stop", "1", "--max-wait", "1s", check=False).returncode, 3, "the leader's answer")
  site.nodes.link("up", 3, 2)
  expect(site, "healthy")


def a_failing_archive(_):
  """A failing archive makes the cluster unhealthy, but no node"""
  with archiving.running(nodes=1) as (nodes, daemons, archive):
    site = types.SimpleNamespace(daemons=daemons)
    archive.enable()
    os.rename(archive.directory, archive.directory + ".away")
    with open(archive.directory, "w", encoding="ascii"):
      pass
    wait_for(lambda: health_in(nodes.status()) == (False, ["healthy"]) == health_in(daemons.api(1).ask("get", "/v1/status").json), PATIENCE_S, "the status")
    wait_for(lambda: metric(site, "quorate_cluster_problems") > 0, PATIENCE_S, "the metrics")
    wait_for(lambda: b"[!]cluster" in daemons.api(1).send("get", "/readyz?verbose=1").body, PATIENCE_S, "/readyz")
    daemons.wait_ready()


def blocked_udp(site):
  """Where no datagram is answered, the commands use a daemon's view, and name UDP"""
  with contextlib.ExitStack() as stack:
    silent = stack.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
    silent.bind(("127.0.0.1", 0))
    config = stack.enter_context(tempfile.NamedTemporaryFile("w", encoding="ascii"))
    config.write(f"[cluster]\nname = {site.nodes.name}\n[node 1]\ndata = /nonexistent\nhost = 127.0.0.1:{silent.getsockname()[1]}\n[log demo]\nreplicas = 1\n")
    config.flush()

    def run(*words):
      command = [site.nodes.binary("quorate"), "--config", config.name, "--api", f"http://{site.daemons.address(1)}", *words]
      return subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)

    def reports():
      done = run("status")
      return done.returncode == 0 and ": healthy" in done.stdout and "over UDP" in done.stderr

    wait_for(reports, PATIENCE_S, "the status")
    wait_for(lambda: run("node", "can-stop", "2").stdout == "node 2 can stop\n", PATIENCE_S, "can-stop")


def a_backlog(site):
  """A node is away, and then behind, and --wait lasts until it has caught up"""
  site.nodes.stop(3)
  site.nodes.quorate("append", "demo", input=(b"x" * 999 + b"\n") * 40000)
  expect(site, "away", "node 3 is unreachable")
  site.nodes.start(3)
  expect(site, "behind", "MiB behind")
  with site.nodes.popen("node", "can-stop", "2", "--wait", "-o", "json", stdout=subprocess.PIPE, stderr=subprocess.PIPE) as waiting:
    check(b"node 2 cannot stop: demo/0 would have no quorum without it (node 3: behind)" in waiting.stderr.readline(), "the reason")
    site.nodes.stop(1)
    site.nodes.quorate("append", "demo", "--timeout", str(PATIENCE_S), input=b"`fill` does not apply while a commit waits")
    site.nodes.start(1)
    equal((json.loads(waiting.communicate(timeout=300)[0])["can_stop"], waiting.returncode), (True, 0), "the answer")
  site.nodes.stop(2)
  site.nodes.quorate("append", "demo", input=b"a record")


if __name__ == "__main__":
  tap.keep_mounts_private()
  tap.run([a_hung_disk, a_change_beside_a_hung_disk, a_full_disk, a_failed_disk, a_read_only_disk, a_cut_link, followers_lose_contact, a_failing_archive,
           blocked_udp, a_backlog], running)
