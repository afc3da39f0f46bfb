"""Measure the CPU time for a record through C, the bindings, Kafka, the CLI and HTTP.

Each size of record gets a new secured cluster with default settings. Within a row, the interfaces take turns.
The shapes are small (16 B), medium (300 B), large (64 KiB) and varying (16 B to 4 KiB), on one partition or, with the suffix -64, on 64.
Transactions and searches use only medium records, and state machines only one partition.

Each of the three nodes has a control daemon and a Kafka gateway. HTTP and Kafka use loopback without TLS. Records are JSON objects. On 64 partitions
they have keys, except as plain lines or NDJSON through the CLI and HTTP. HTTP's client is Python's http.client.

append       The client sends without waiting, and flushes. Kafka's producer is idempotent and has a delivery callback.
             HTTP posts 1,000 records or 1 MiB at a time.
read         The client iterates over a log that the CLI has filled. Kafka's consumer takes 1,000 records a call.
group        The client joins a new group, reads the same log, and commits.
transaction  The client commits ten records at a time.
search       The client reads one record from a time in the middle of a log. The figure includes what the client reads ahead.
command      The client submits commands to a state machine without waiting, and applies them.
catch-up     The client starts an instance of a state machine, which applies a log.

Each cell warms up first, and each round checks the number of records and their bytes. A figure is the median of the rounds, and a ratio is the median
of the ratios within a round. The nodes' time includes their polling, but not the work that they defer until after a round. The CLI's figures exclude
its start, except for transactions and searches. The interfaces need their own tools: Go, Rust, the JDK, python3-kafka and python3-confluent-kafka.
"""
import contextlib
import dataclasses
import functools
import json
import os
import random
import statistics
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import tap
from cluster import Cluster, Daemons, Problem

from . import host, interface_loads as loads, report, rounds
from .command import SECONDS, Arguments, Misuse, Parser, at_least
from .interface_loads import Job, Load
from .kafka_bench import PYTHON

LIBRARIES = ["c", "rust", "go", "java", "python"]
PROGRAMS = [*LIBRARIES, "python-debian", "kafka"]
INTERFACES = [*PROGRAMS, "cli", "cli-key-field", "cli-json", "cli-csv", "http", "http-ndjson", "http-key-field", "http-envelopes", "http-pages"]
# Each row's interfaces, and its share of a size's records. The rows that read a whole log need all of them.
ROWS = {
  "append": ([name for name in INTERFACES if name not in ("cli-csv", "http-pages")], 0.6),
  "read": ([name for name in INTERFACES if "key-field" not in name], 1),
  "group": ([*LIBRARIES, "kafka", "cli", "http"], 1),
  "transaction": ([*LIBRARIES, "kafka", "cli", "http"], 0.003),
  "search": ([*LIBRARIES, "kafka", "cli", "http"], 0.0002),
  "command": (LIBRARIES, 0.3),
  "catch-up": (LIBRARIES, 0.6),
}
# Each size's title, its records in a round, and their least and most bytes.
SIZES = {"small": ("16 B", 100_000, 16, 16), "medium": ("300 B", 60_000, 300, 300), "varying": ("varying", 20_000, 16, 4096),
         "large": ("64 KiB", 300, 65536, 65536)}
SHAPES = [size + suffix for size in SIZES for suffix in ("", "-64")]


class Cell(NamedTuple):
  row: str
  interface: str
  shape: str

  def exists(self) -> bool:
    if self.row in ("transaction", "search") and not self.shape.startswith("medium") or self.row in ("command", "catch-up") and self.is_wide():
      return False
    return self.interface in ROWS[self.row][0]

  def is_wide(self) -> bool:
    return self.shape.endswith("-64")

  def has_server(self) -> bool:
    return self.interface.startswith(("http", "kafka"))

  def log(self) -> str:
    """Instances of a state machine would apply each other's commands, so each gets its own log."""
    return {"group": "read", "command": f"command-{self.interface}"}.get(self.row, self.row) + "-64" * self.is_wide()


class Cost(NamedTuple):
  """CPU microseconds for a record. The server is the control daemons or the gateways."""
  client: float
  server: float
  nodes: float


Results = dict[Cell, list[Cost]]


@functools.lru_cache(1)
def records(size: str, count: int) -> list[bytes]:
  """JSON objects with a member for about every 20 bytes. The first member is a key. Varying sizes are uniform on a logarithmic scale."""
  chance, (least, most) = random.Random(1), SIZES[size][2:]

  def members(size_bytes: int) -> bytes:
    text = b""
    while len(text) < size_bytes - 40:
      text += b',"f%d":%s' % (len(text), b'"%014x"' % chance.getrandbits(56) if chance.randrange(3) else b"%d" % chance.randrange(10**5))
    return text + b',"z":"%s"' % (b"z" * (size_bytes - len(text) - 7)) if size_bytes >= 7 else b" " * size_bytes

  tails = [members(round(least * (most / least) ** chance.random()) - 16) for _ in range(min(count, 1000, host.MIB * 4 // most))]
  return [b'{"k":"%08d"%s}' % (number, tails[number % len(tails)]) for number in range(count)]


@dataclasses.dataclass
class Site:
  """A running cluster, and the means to reach it through each interface."""
  nodes: Cluster
  servers: dict[str, list[host.Process]] = dataclasses.field(default_factory=dict)
  http: tuple[str, str] = ("", "")
  kafka: dict[str, str] = dataclasses.field(default_factory=dict)
  filled_ns: dict[str, int] = dataclasses.field(default_factory=dict)  # by log, when its records began

  def open(self, job: Job, interface: str) -> contextlib.AbstractContextManager[Load]:
    if interface in PROGRAMS:
      return loads.program(job, interface, KAFKA_SETTINGS=json.dumps(self.kafka))
    family, _, form = interface.partition("-")
    return loads.cli(job, form) if family == "cli" else loads.over_http(job, form, *self.http)

  def fill(self, job: Job, values: list[bytes]) -> None:
    """Prepare the log for a row that reads. A search that starts too early finds a longer record, which fails its check."""
    if job.log in self.filled_ns or job.row in ("append", "transaction", "command"):
      return
    if job.row == "search":
      self.nodes.quorate("append", job.log, input=loads.joined([value + b" " for value in values]))
    time.sleep(0.01)  # Kafka's times are milliseconds
    self.filled_ns[job.log] = time.time_ns()
    if job.row == "catch-up":
      with loads.program(dataclasses.replace(job, row="command"), "c") as load:
        load.run("fill")
    else:
      self.nodes.quorate("append", job.log, *["--key-field", "k"] * job.is_keyed, input=loads.joined(values))

  def settle(self) -> None:
    """Give the nodes up to a second to finish the work that they have deferred."""
    for _ in range(50):
      before = host.cpu_seconds(self.nodes.processes.values())
      time.sleep(0.02)
      if host.cpu_seconds(self.nodes.processes.values()) - before < 0.004:
        return

  def run_round(self, cell: Cell, job: Job, load: Load) -> Cost:
    def used() -> list[float]:
      return [load.cpu_seconds(), host.cpu_seconds(self.servers.get(cell.interface.partition("-")[0], [])), host.cpu_seconds(self.nodes.processes.values())]

    began_ns, before = time.time_ns(), used()
    output = load.run(str(self.filled_ns[job.log]) if job.row == "search" else f"group-{began_ns}")
    cost = Cost(*((after - was) * 1e6 / len(job.values) for was, after in zip(before, used())))
    if job.row in ("append", "transaction"):
      found = loads.tally_lines(self.nodes.quorate("read", job.log, "--since", loads.rfc3339(began_ns)).stdout)
    else:
      found = load.tally(output)
    if found != loads.tally_of(job.values):
      raise Problem(f"{' '.join(cell)}: found {found} records and bytes, expected {loads.tally_of(job.values)}")
    return cost


@contextlib.contextmanager
def running(cells: list[Cell], arguments: Arguments) -> Iterator[Site]:
  import callers

  partitions = {cell.log(): 3 if cell.row in ("command", "catch-up") else 64 if cell.is_wide() else 1 for cell in cells}
  settings = {**host.CONTROL, "dataplane": {"idle": arguments.idle}}
  with (host.cluster(arguments.build, logs=["empty"], settings=settings, security="required") as nodes, Daemons(nodes) as daemons,
        contextlib.ExitStack() as stack):
    kafka: Any = None
    if any(cell.interface == "kafka" for cell in cells):
      import gateways  # needs PYTHON
      kafka = gateways.Gateways(nodes, loops=None)
    host.start_healthy(nodes)
    daemons.start()
    api: Any = callers.Site(nodes, daemons)
    api.wait_ready()
    for log, count in partitions.items():
      nodes.quorate("log", "create", log, "--partitions", str(count))
    site = Site(nodes, {"http": list(daemons.processes.values())}, (daemons.address(1), api.user("http", "admin")))
    if kafka:
      kafka.credentials = ("kafka", api.client("kafka", "admin"))
      site.servers["kafka"] = list(stack.enter_context(kafka).processes.values())
      site.kafka = {"bootstrap.servers": kafka.bootstrap(), "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
                    "sasl.username": "kafka", "sasl.password": kafka.credentials[1]}
    yield site


def measure_row(site: Site, cells: list[Cell], values: list[bytes], arguments: Arguments) -> Results:
  share = values[:max(1, round(len(values) * ROWS[cells[0].row][1]))]
  actions: dict[str, Callable[[], Cost]] = {}
  with contextlib.ExitStack() as stack:
    for cell in cells:
      job = Job(site.nodes, cell.row, cell.log(), share, cell.is_wide())
      site.fill(job, values)
      action = actions[" ".join(cell)] = functools.partial(site.run_round, cell, job, stack.enter_context(site.open(job, cell.interface)))
      action()
      end = time.monotonic() + arguments.jvm_warmup * (cell.interface == "java")
      while time.monotonic() < end:
        action()
    results: Results = {cell: [] for cell in cells}
    for _, name in rounds.turns(list(actions), arguments.runs):
      results[Cell(*name.split())].append(rounds.measure(name, actions[name], before=site.settle))
  return results


def figure(value: float) -> str:
  return f"{value:.{0 if value >= 9.95 else 1 if value >= 0.995 else 2}f}"


def title(shape: str) -> str:
  return SIZES[shape.removesuffix("-64")][0] + ", 64 partitions" * shape.endswith("-64")


def markdown(head: list[str], rows: list[list[str]], left: int = 1) -> None:
  if rows:
    print("\n" + "\n".join(f"|{'|'.join(row)}|" for row in (head, ["---"] * left + ["--:"] * (len(head) - left), *rows)))


def print_table(results: Results, shapes: list[str]) -> None:
  def text(cell: Cell) -> str:
    if cell not in results:
      return " "
    client, server, nodes = map(figure, report.medians(results[cell]))
    return "/".join((client, server, nodes) if cell.has_server() else (client, nodes))

  print(f"CPU microseconds for a record, as client/nodes or client/server/nodes. The server is the daemons or the gateways. {host.description()}.")
  markdown([" ", *map(title, shapes)], [[f"{row}: {name}", *(text(Cell(row, name, shape)) for shape in shapes)] for row in ROWS for name in INTERFACES
                                        if any(cell[:2] == (row, name) for cell in results)])


def ratio(results: Results, part: str, cell: Cell, base: Cell) -> float:
  """The median over the rounds. `part` is a member of Cost, or "own" for the process outside the nodes that runs Quorate's code."""
  def used(one: Cell) -> list[float]:
    return [max(1e-6, getattr(cost, part if part != "own" else "server" if one.has_server() else "client")) for cost in results[one]]

  return statistics.median(mine / other for mine, other in zip(used(cell), used(base)))


def print_targets(results: Results) -> None:
  pairs = [("nodes", "read", "http-pages", "cli", 2.5),
           *(("own", row, name, name.partition("-")[0], 3) for row in ("append", "read") for name in ROWS[row][0]
             if name.startswith(("cli-", "http-")) and name != "http-pages"),
           ("client", "append", "python-debian", "kafka", 0.75), ("client", "read", "python-debian", "kafka", 0.75), ("client", "append", "go", "c", 2)]

  def text(part: str, cell: Cell, base: Cell) -> str:
    return figure(ratio(results, part, cell, base)) if cell in results and base in results else " "

  rows = [[f"{row}: {name} against {base}" + ", in the nodes" * (part == "nodes"),
           *(text(part, Cell(row, name, shape), Cell(row, base, shape)) for shape in ("medium", "medium-64")), f"{most}"]
          for part, row, name, base, most in pairs]
  rows.append(["append: http against one partition, in the nodes", " ", text("nodes", Cell("append", "http", "medium-64"), Cell("append", "http", "medium")),
               "2"])
  markdown(["ratio", title("medium"), title("medium-64"), "target, at most"], [row for row in rows if row[1:3] != [" ", " "]])


def print_worst(results: Results, count: int = 10) -> None:
  """List the worst shape of each row and interface. Python counts once. The CLI's transactions and searches include its start, so they do not count."""
  pairs = [(cell, base) for cell in results if cell != (base := cell._replace(interface="c")) and base in results
           and cell.interface != "python-debian" and cell[:2] not in (("transaction", "cli"), ("search", "cli"))]
  for part, where in (("own", "the client or the server"), ("nodes", "the nodes")):
    worst = {cell[:2]: (times, cell) for times, cell in sorted((ratio(results, part, cell, base), cell) for cell, base in pairs)}
    markdown([f"worst in {where}", "records", "times C"],
             [[f"{cell.row}: {cell.interface}", title(cell.shape), figure(times)] for times, cell in sorted(worst.values(), reverse=True)[:count]], 2)


def options(parser: Parser) -> None:
  parser.subset("--rows", ROWS, "what the clients do")
  parser.subset("--interfaces", INTERFACES, "through what")
  parser.subset("--shapes", SHAPES, "with which records and partitions", ["small", "medium", "medium-64", "varying-64", "large"])
  parser.runs(3)
  parser.option("--scale FACTOR", SECONDS, 1, "multiplies the records in a round")
  parser.option("--jvm-warmup S", at_least(0, float), 2, "seconds of unmeasured rounds for each cell of Java")
  parser.choice("--idle", "what the nodes' idle cores do; thrifty leaves out their polling", "adaptive", "thrifty")
  parser.json()


def run(arguments: Arguments) -> None:
  cells = [cell for row in arguments.rows for shape in arguments.shapes for name in arguments.interfaces if (cell := Cell(row, name, shape)).exists()]
  if not cells:
    raise Misuse("these interfaces have none of these rows in these shapes")
  if sys.executable != PYTHON and any(cell.interface == "kafka" for cell in cells):
    with contextlib.suppress(tap.Skip):
      loads.command_of("kafka")
      os.execv(PYTHON, [PYTHON, *sys.argv])
  for name in PROGRAMS:
    try:
      if any(cell.interface == name for cell in cells):
        loads.command_of(name)
    except tap.Skip as reason:
      print(f"Left out {name}: {reason}.\n")
      cells = [cell for cell in cells if cell.interface != name]
  results: Results = {}
  for size, (_, count, *_) in SIZES.items():
    if sized := [cell for cell in cells if cell.shape.startswith(size)]:
      with running(sized, arguments) as site:
        for row in dict.fromkeys(cell.row for cell in sized):
          report.say(f"{size}: {row}")
          results |= measure_row(site, [cell for cell in sized if cell.row == row], records(size, max(1, round(count * arguments.scale))), arguments)
  print_table(results, arguments.shapes)
  print_targets(results)
  print_worst(results)
  report.save(arguments.json, [{**cell._asdict(), "rounds": [cost._asdict() for cost in costs]} for cell, costs in results.items()])
