"""Measure the packet path without the disk: the kernel's UDP, AF_XDP, and a poll-mode device.

A sealed leader has one CPU. Its two followers and all clients share another, which therefore limits the rate. So the table also shows the time that the
leader's core works for each record and packet. Every path polls without pause. The paths take turns, and the table shows medians.

The kernel's path is loopback with recvmmsg, sendmmsg, and segmentation and receive offload. AF_XDP runs on veth pairs at a bridge, in copy mode.
The poll-mode device is memif. Needs root for a network namespace of its own, and `scripts/install-deps peers` for dpdk-testpmd.

One process runs quorated's poll loops, ports and cores. Each disk operation succeeds in the next turn, and stores nothing. A follower that falls out of
the leader's window therefore cannot catch up, and its round is repeated. Each client has its own address, channel and session, and sends each record
in a datagram of its own. Latency runs from a client's send to its acknowledgement. The leader's time is that of its turns with work, as the median of
100 slices of a round. Its packets include those to and from the followers, and a datagram in cells counts as one.

--instructions runs one round on one CPU of QEMU, whose clock then counts instructions, including the kernel's. Each step of a repeated string
instruction counts as one.
"""
import json
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any

import lab
from cluster import Problem

from . import host, report, rounds
from .command import SECONDS, Arguments, Parser

PROGRAM = "tests/bench/packets_round"
LIBRARY = "tests/bench/packets_library"
LIBRARY_PATHS = [("kernel", "kernel"), ("memif", "kernel"), ("memif", "memif")]  # between the nodes, and from libquorate to the leader
PATHS = {"kernel": ("host", 1500), "af_xdp": ("af_xdp", 1500), "memif": ("memif", 1500), "kernel-jumbo": ("host", 9000), "memif-jumbo": ("memif", 9000)}
LOADS = {"lone": (1, 1, 64), "small": (512, 1, 64), "large": (256, 1, 1024), "streams": (4, 64, 1024)}  # clients, records in flight of each, bytes
NETWORK = ["link set lo mtu 9000 up", f"addr add {lab.CLIENTS}.1/24 dev lo", "link add switch up type bridge",
           *(line for name in ("card1", "card2", "card3", "clients") for line in (
             f"link add {name} type veth peer name to_{name}", f"link set to_{name} master switch up", f"link set {name} up"))]

Figures = dict[str, Any]


def configuration(path: str, folder: str, cpus: list[int]) -> str:
  link, mtu = PATHS[path]
  lines = ["[cluster]", "name = packets", "profile = " + ("lab" if link == "af_xdp" else "dev"),
           "[security]", f"key = {folder}/key", "[storage]", "scrub = 0", "pack = off", "direct_io = off", "[log bench]",
           "commit_quorum = 2",  # switches the log to a format with hashes, as packing would
           "[dataplane]", f"link = {link}", f"datagram_max = {mtu - 28}", "idle = poll", f"run_dir = {folder}/run",
           "election_timeout_ms = 300", f"lcores = {len(cpus)}", f"lcore_list = {','.join(map(str, cpus))}"]
  for node in (1, 2, 3):
    lines += [f"[node {node}]", f"data = {folder}/{node}", f"host = {lab.CLIENTS}.{node}:{lab.PORT}", f"priority = {100 if node == 2 else 0}"]
    lines += [f"device = card{node}", f"address = {lab.DATA}.{node}/24"] * (link == "af_xdp")
  return "\n".join(lines) + "\n"


def scratch() -> tempfile.TemporaryDirectory[str]:
  return tempfile.TemporaryDirectory(prefix="packets.", dir=os.environ.get("QUORATE_SCRATCH", "/var/tmp"))


def script(program: str, file: str, seconds: float, load: str) -> str:
  """Shell commands for a round, in a new network namespace."""
  unfiltered = "{ echo 0 >/proc/sys/net/bridge/bridge-nf-call-iptables || true; } 2>/dev/null"
  return " && ".join([*(f"ip {line}" for line in NETWORK), unfiltered,
                      shlex.join(["exec", program, file, str(round(seconds * 1000)), *map(str, LOADS[load])])])


def one_round(program: str, path: str, load: str, seconds: float, cpus: list[int], attempts: int = rounds.ATTEMPTS) -> Figures:
  try:
    with scratch() as folder:
      Path(folder, "q.ini").write_text(configuration(path, folder, cpus), "utf-8")
      return dict(json.loads(host.output(["unshare", "--net", "sh", "-c", script(program, f"{folder}/q.ini", seconds, load)], 60 + 2 * seconds)))
  except Problem as problem:
    if "fallen out of the window" not in str(problem) or attempts == 1:
      raise
    report.say(f"{load}, {path}: a follower fell out of the leader's window; repeating the round")
    return one_round(program, path, load, seconds, cpus, attempts - 1)


def library_round(program: str, nodes: str, client: str, seconds: float, cpus: list[int]) -> Figures:
  with scratch() as folder:
    Path(folder, "q.ini").write_text(configuration(nodes, folder, cpus), "utf-8")
    commands = "export CLIENT_ON_KERNEL=1; " * (client == "kernel") + script(program, f"{folder}/q.ini", seconds, "lone")
    return dict(json.loads(host.output(["unshare", "--net", "sh", "-c", commands], 60 + 2 * seconds)))


def compare_library(arguments: Arguments, cpus: list[int]) -> None:
  if len(cpus) < 2 or os.geteuid() != 0:
    raise Problem("this benchmark needs root and two CPUs")
  program = host.built(arguments.build, LIBRARY)
  results = report.medians([tuple(rounds.figures(f"{nodes}, {client}", lambda: library_round(program, nodes, client, arguments.seconds, cpus))
                                  for nodes, client in LIBRARY_PATHS) for _ in range(arguments.runs)])
  rows = [["nodes", "libquorate", "records/s", "p50 µs", "p99 µs"]]
  rows += [[*case, f"{each['rate']:,.0f}", f"{each['p50_us']:,.1f}", f"{each['p99_us']:,.0f}"] for case, each in zip(LIBRARY_PATHS, results)]
  kernel, mixed, polled = (each["p50_us"] for each in results)
  print(report.table(rows, 2))
  print(f"libquorate on a polled device against the kernel, p50 without the disk: {polled / kernel:.2f} ({polled / mixed:.2f} if only the client changes)")
  report.save(arguments.json, [{"nodes": nodes, "client": client, **each} for (nodes, client), each in zip(LIBRARY_PATHS, results)])


def device_limit(frame_bytes: int, seconds: float, cpus: list[int]) -> float:
  """The packets a second that one core of dpdk-testpmd receives and sends, while two of them return each other's frames over memif."""
  with scratch() as folder:
    ends = [f"--vdev=net_memif{n},role={role},socket={folder}/link,socket-abstract=no" for n, role in enumerate(("server", "client"))]
    command = ["dpdk-testpmd", "--no-huge", "--no-pci", "--no-shconf", "-m256", f"--lcores=0@{cpus[0]},1@{cpus[0]},2@{cpus[1]}", *ends, "--", "-i",
               "--nb-cores=2", "--port-topology=loop", "--total-num-mbufs=8192", "--burst=64", f"--txpkts={frame_bytes}", "--no-mlockall"]
    with host.running("stdbuf", "-oL", *command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                      env={**os.environ, "RUNTIME_DIRECTORY": folder}) as testpmd:
      assert testpmd.stdin and testpmd.stdout
      any(line.startswith(b"Done") for line in testpmd.stdout)  # waits until the links are up
      for line in (b"start tx_first 4\n", b"show port stats 0\n"):
        testpmd.stdin.write(line)
        testpmd.stdin.flush()
        time.sleep(seconds)
      said = testpmd.communicate(b"show port stats 0\nquit\n", 60)[0].decode()
  rate = sum(map(float, re.findall(r"[RT]x-pps: +(\d+)", said)[-2:]))
  if not rate:
    raise Problem(f"dpdk-testpmd forwarded nothing: {said[-500:]}")
  return rate


def instructions(program: str, cases: list[tuple[str, str]]) -> list[Figures]:
  """Run the rounds on one emulated CPU, whose clock advances by a nanosecond for each instruction, the kernel's too."""
  import machine
  import rootfs  # reads tap.BUILD at once

  init = ["#!/bin/sh", "export PATH=/usr/bin", "chmod 755 /", "mount -t proc proc /proc", "mount -t sysfs sysfs /sys", "mount -t devtmpfs dev /dev",
          "modprobe -a veth bridge"]
  for load, path in cases:
    init += [f"mkdir /tmp/q; cat >/tmp/q/q.ini <<END\n{configuration(path, '/tmp/q', [0])}END",
             shlex.join(["unshare", "--net", "sh", "-c", script(os.path.basename(program), "/tmp/q/q.ini", 0.15, load)]), "rm -r /tmp/q"]
  rootfs.PROGRAMS[:] = [PROGRAM]
  rootfs.TOOLS += ["ip", "unshare"]
  rootfs.DRIVERS += ["net_memif", "net_af_xdp"]
  rootfs.MODULES += ["veth", "bridge"]
  rootfs.fetch_kernel()
  with scratch() as folder:
    rootfs.write_archive(f"{folder}/archive", rootfs.kernel(), "\n".join([*init, "poweroff -f\n"]))
    more = rootfs.Archive(f"{folder}/more")
    for file in Path("/", rootfs.LIBRARIES, "bpf").glob("*.o"):  # libxdp's programs
      more.copy(str(file))
    more.close()
    with open(f"{folder}/archive", "ab") as archive:
      archive.write(Path(folder, "more").read_bytes())
    said = host.output([machine.QEMU, "-nodefaults", "-display", "none", "-serial", "stdio", "-no-reboot", "-m", "3G", "-icount", "0,sleep=off",
                        "-cpu", "Haswell,-erms",  # With ERMS, each byte of a copy would count as an instruction.
                        "-kernel", next(Path(rootfs.kernel()).glob("boot/vmlinuz-*")), "-initrd", f"{folder}/archive", "-append", machine.WORDS],
                       300 * len(cases), stdin=subprocess.DEVNULL)
  results = [json.loads(line) for line in re.findall(r'\{"rate.*\}', said)]
  if len(results) != len(cases):
    raise Problem(f"a round failed in the emulated machine: {said[-2000:]}")
  return results


def options(parser: Parser) -> None:
  parser.runs(5)
  parser.flag("--library", "measure one real libquorate instead, on the kernel and on a polled device")
  parser.option("--seconds S", SECONDS, 1, "length of a round")
  parser.subset("--paths", PATHS, "jumbo: frames of 9,000 bytes between the nodes, not 1,500")
  parser.subset("--loads", LOADS, "; ".join(f"{name}: {clients} x {window} in flight, {size} B" for name, (clients, window, size) in LOADS.items()))
  parser.flag("--instructions", "count the leader's instructions in QEMU instead, which needs no performance counters")
  parser.json()


def run(arguments: Arguments) -> None:
  program, cpus = host.built(arguments.build, PROGRAM), sorted(os.sched_getaffinity(0))[-2:]
  if arguments.library:
    compare_library(arguments, cpus)
    return
  cases = [(load, path) for load in arguments.loads for path in arguments.paths]
  if arguments.instructions:
    results = instructions(program, cases)
    rows = [["load", "path", "instructions a record", "a packet"]]
    rows += [[*case, f"{each['leader_ns']:,.0f}", f"{each['leader_ns'] / each['packets']:,.0f}"] for case, each in zip(cases, results)]
  else:
    if len(cpus) < 2 or os.geteuid() != 0:
      raise Problem("this benchmark needs root and two CPUs")
    results = report.medians([tuple(rounds.figures(f"{load}, {path}", lambda: one_round(program, path, load, arguments.seconds, cpus)) for load, path in cases)
                              for _ in range(arguments.runs)])
    rows = [["load", "path", "records/s", "p50 µs", "p99 µs", "leader's ns a record", "a packet", "bytes sent a record"]]
    rows += [[*case, f"{each['rate']:,.0f}", f"{each['p50_us']:,.1f}", f"{each['p99_us']:,.0f}", f"{each['leader_ns']:,.0f}",
              f"{each['leader_ns'] / each['packets']:,.0f}", f"{each['bytes_sent']:,.0f}"] for case, each in zip(cases, results)]
  print(report.table(rows, 2), flush=True)
  report.save(arguments.json, [{"load": load, "path": path, **each} for (load, path), each in zip(cases, results)])
  if arguments.instructions or "memif" not in arguments.paths:
    return
  if not shutil.which("dpdk-testpmd"):
    report.say("The device's own limit needs dpdk-testpmd: run `scripts/install-deps peers`.")
    return
  for frame_bytes in (230, 1514):  # those of an append of 64 B, and full ones
    rates = rounds.series("dpdk-testpmd", arguments.runs, lambda: device_limit(frame_bytes, arguments.seconds, cpus))
    report.spread(f"dpdk-testpmd on memif, frames of {frame_bytes:,} B", [1e9 / rate for rate in rates], "ns a packet", 0)
