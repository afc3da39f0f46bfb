"""Count what a record costs the leader: instructions, packets, writes and bytes. A busy machine does not change these figures.

One thread runs three sealed nodes and their clients over memif, without a disk and in virtual time. valgrind counts the instructions of all the
leader's turns. Needs neither root nor a network.

The random numbers are fixed, and each disk operation succeeds in the next turn. Before the count begins and ends, the clients pause until the slower
follower has caught up. valgrind does not count the kernel, and counts each step of a repeated string instruction. The writes are those that the core
asks for, without the journal, packing, and zeros for new space.

In the loads on veth, the nodes and a real libquorate use the kernel's sockets instead, and the figures are for a MiB. They need root.
Their records have 100 to 500 bytes. A veth pair delivers each packet before the system call returns, so these loads also repeat exactly.
Each moves 4 MiB once to warm up, and once more for the count. The reader is served from memory.

To count the packages' build:

  scripts/package
  ninja -C build-package/quorate-source/build tests/bench/packets/count
  scripts/bench counts --build build-package/quorate-source/build
"""
import contextlib
import json
import os
import re
import shutil
import tempfile
from pathlib import Path
from typing import NamedTuple

from cluster import Ports, Problem

from . import host, report
from .command import Arguments, Parser

PROGRAM = "tests/bench/packets/count"
STREAM_PROGRAM = "tests/bench/packets_stream"
STREAM_COLUMNS = {"instructions": 0, "turns": 1, "packets_sent": 1, "packets_received": 1}
COLUMNS = {"instructions": 0, "turns": 2, "packets": 2, "bytes_sent": 0, "writes": 3, "bytes_written": 0}  # with their decimal places


class Load(NamedTuple):
  records: int
  clients: int
  window: int = 1
  record_bytes: int = 64
  partitions: int = 1
  reads_back: bool = False


LOADS = {"lone": Load(4000, 1), "batched": Load(20000, 512), "streams": Load(8000, 4, window=64, record_bytes=1024),
         "partitions": Load(8000, 64, window=4, partitions=16), "reads": Load(8000, 16, reads_back=True)}


class Stream(NamedTuple):
  """A load on veth."""
  partitions: int = 1
  action: str = "append"
  records: int = 14000  # about 4 MiB; valgrind is slow at AES-GCM


STREAMS = {"one": Stream(), "many": Stream(64), "reader": Stream(action="read")}
LEADER, OTHERS = "10.79.0.2", "10.79.0.1"  # they exist only in the load's network namespace
# One process has all sockets, so both ends of the veth pair share a namespace. The rules send the leader's traffic over the pair, not over loopback.
# Both ends have the same Ethernet address, so they need no ARP; and without IPv6 addresses, they send nothing by themselves.
NETWORK = ["link set lo up", "link add leader address 02:00:00:00:00:01 type veth peer name others address 02:00:00:00:00:01",
           "rule add priority 9 lookup local", "rule delete priority 0",
           *(line for table, (device, address, selector) in enumerate((("leader", LEADER, "from"), ("others", OTHERS, "to")), 1) for line in (
             f"link set {device} addrgenmode none", f"link set {device} arp off up", f"address add {address}/32 dev {device}",
             f"route add default dev {device} src {address} table {table}", f"rule add priority {table} iif lo {selector} {LEADER} lookup {table}"))]
SYSCTLS = {"all/accept_local": 1, "all/rp_filter": 0, "default/rp_filter": 0}


def configuration(folder: str, partitions: int, hosts: list[str], dataplane: list[str], storage: list[str]) -> str:
  lines = ["[cluster]", "name = counts", "profile = dev", "[security]", f"key = {folder}/key", "[storage]", "scrub = 0", "pack = off", "direct_io = off",
           *storage, "[log bench]", f"partitions = {partitions}", "commit_quorum = 2",  # switches the log to a format with hashes, as packing would
           "[dataplane]", *dataplane, f"run_dir = {folder}/run", "election_timeout_ms = 300", "lcores = 1"]
  for node, address in enumerate(hosts, 1):
    lines += [f"[node {node}]", f"data = {folder}/{node}", f"host = {address}", f"priority = {100 if node == 2 else 0}"]
  return "\n".join(lines) + "\n"


def scratch() -> tempfile.TemporaryDirectory[str]:
  return tempfile.TemporaryDirectory(prefix="counts.", dir=os.environ.get("QUORATE_SCRATCH", "/var/tmp"))


def totals_of(prefix: list[str], command: list[object], folder: str, with_instructions: bool, profile: str | None) -> dict[str, int]:
  """Run a program that prints its totals before and after the counted part, and return their differences."""
  profile = profile or f"{folder}/profile"
  valgrind = ["valgrind", "--quiet", "--tool=callgrind", "--vgdb=no", "--toggle-collect=counted_turn*", f"--callgrind-out-file={profile}"]
  said = host.output([*prefix, *valgrind * with_instructions, *command], 600, env={**os.environ, "RUNTIME_DIRECTORY": folder})
  before, after = map(json.loads, said.splitlines()[-2:])
  totals = {name: after[name] - before[name] for name in after}
  if with_instructions:
    totals["instructions"] = int(re.findall(r"^totals: (\d+)", Path(profile).read_text("utf-8"), re.MULTILINE)[0])
  return totals


def count(build: str, load: Load, with_instructions: bool, profile: str | None = None) -> dict[str, float]:
  """The leader's figures for each record."""
  with scratch() as folder, contextlib.closing(Ports()) as ports:
    hosts = [f"127.0.0.1:{ports.base + node}" for node in (1, 2, 3)]
    Path(folder, "q.ini").write_text(configuration(folder, load.partitions, hosts, ["link = memif", "datagram_max = 1472"], []), "utf-8")
    command = [host.built(build, PROGRAM), f"{folder}/q.ini", load.records, load.clients, load.window, load.record_bytes, int(load.reads_back)]
    totals = totals_of([], command, folder, with_instructions, profile)
  return {name: total / totals["records"] for name, total in totals.items()}


def count_stream(build: str, stream: Stream, with_instructions: bool, profile: str | None = None) -> dict[str, float]:
  """The leader's figures for each MiB of records."""
  script = [*(f"echo {value} >/proc/sys/net/ipv4/conf/{name}" for name, value in SYSCTLS.items()), *(f"ip {line}" for line in NETWORK), 'exec "$@"']
  with scratch() as folder:
    hosts = [f"{OTHERS}:7100", f"{LEADER}:7200", f"{OTHERS}:7300"]
    # There is no disk, so each partition gets a window of its own that holds all its records.
    storage = ["window = 64M"] if stream.partitions == 1 else [f"windows = {stream.partitions}", "window = 4M", "stride = 1M", "entry_max = 256K",
                                                               "record_max = 256K"]
    Path(folder, "q.ini").write_text(configuration(folder, stream.partitions, hosts, ["link = host"], storage), "utf-8")
    totals = totals_of(["unshare", "--net", "sh", "-c", " && ".join(script), "sh"],
                       [host.built(build, STREAM_PROGRAM), f"{folder}/q.ini", stream.records, stream.action], folder, with_instructions, profile)
  return {name: total * host.MIB / totals["bytes"] for name, total in totals.items()}


def options(parser: Parser) -> None:
  parser.subset("--loads", [*LOADS, *STREAMS], f"docs/internals/counts.md describes them; {', '.join(STREAMS)} run on veth", LOADS)
  parser.flag("--no-instructions", "run without valgrind")
  parser.option("--profiles PREFIX", str, None, "keep each load's profile for callgrind_annotate, as PREFIX.LOAD")
  parser.json()


def run(arguments: Arguments) -> None:
  if not arguments.no_instructions and not shutil.which("valgrind"):
    raise Problem("counting instructions needs valgrind: run `scripts/install-deps test:valgrind`")
  results = {}
  for name in arguments.loads:
    how = not arguments.no_instructions, arguments.profiles and f"{arguments.profiles}.{name}"
    results[name] = count(arguments.build, LOADS[name], *how) if name in LOADS else count_stream(arguments.build, STREAMS[name], *how)
  for title, loads, columns in ("for each record", list(LOADS), COLUMNS), ("for each MiB", list(STREAMS), STREAM_COLUMNS):
    if rows := [[name, *(f"{each[column]:,.{places}f}" if column in each else "" for column, places in columns.items())]
                for name, each in results.items() if name in loads]:
      print(report.table([[title, *(column.replace("_", " ") for column in columns)], *rows], 1), end="\n\n")
  report.save(arguments.json, [{"load": name, **each} for name, each in results.items()])
