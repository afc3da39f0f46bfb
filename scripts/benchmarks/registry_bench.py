"""Measure the service registry: lookups, renewals, visibility, failover and the cost to appends.

Three nodes, their daemons and wrk share the machine. The cluster is secured, and every request carries a token.
Needs `scripts/install-deps peers`.
"""
import contextlib
import http.client
import json
import os
import socket
import statistics
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

from cluster import Cluster, Daemons, Problem, wait_for

from . import host, rounds
from .command import Arguments, Parser, at_least
from .host import cpu_seconds

SERVICES = 10_000
EACH = 10  # instances of a service; the first has a TTL
BATCH = 400
CONNECTIONS = 16
PROBES = 200
APPEND_RUNS = 3
NODES = (1, 2, 3)

Figures = list[tuple[str, str]]

# Each request goes to another service.
WRK = """
local requests, at = {}, 0
function init(args)
  for n = 1, %(count)d do requests[n] = wrk.format("%(method)s", string.format("%(path)s", n * 7919 %% %(count)d)) end
end
function request() at = at %% #requests + 1; return requests[at] end
"""
WRK_RESULT = """
function done(summary, latency)
  local e = summary.errors
  print(summary.requests / summary.duration * 1e6, latency:percentile(50), latency:percentile(99),
        e.connect + e.read + e.write + e.status + e.timeout)
end
"""


class Client:
  """One connection to a daemon, kept alive."""

  def __init__(self, address: str, token: str | None = None) -> None:
    self.headers = {"Content-Type": "application/json", **({"Authorization": f"Bearer {token}"} if token else {})}
    self.connection = http.client.HTTPConnection("localhost" if address.startswith("/") else address, timeout=60)
    if address.startswith("/"):
      self.connection.sock = socket.socket(socket.AF_UNIX)
      self.connection.sock.connect(address)

  def send(self, method: str, path: str, body: object = None) -> tuple[int, bytes]:
    self.connection.request(method, path, None if body is None else json.dumps(body).encode(), self.headers)
    response = self.connection.getresponse()
    return response.status, response.read()

  def ask(self, method: str, path: str, body: object = None) -> Any:
    """The JSON of a good answer; a 503 is repeated, as a client would."""
    deadline = time.monotonic() + 60
    while (answer := self.send(method, path, body))[0] == 503 and time.monotonic() < deadline:
      time.sleep(0.02)
    if answer[0] >= 300:
      raise Problem(f"{method} {path}: {answer}")
    return json.loads(answer[1])


class Site:
  """The cluster, its daemons, and a token that may do everything."""

  def __init__(self, nodes: Cluster, daemons: Daemons, seconds: float) -> None:
    self.nodes, self.daemons, self.seconds = nodes, daemons, seconds
    for node in NODES:
      probe = Client(daemons.address(node))
      wait_for(lambda probe=probe: probe.send("GET", "/readyz")[0] == 200, 60, f"daemon {node} ready")
    local = Client(os.path.join(nodes.directory, "run", "control-1.sock"))
    local.ask("POST", "/v1/users", {"name": "bench", "roles": ["admin"]})
    self.token: str = local.ask("POST", "/v1/tokens", {"subject": "user:bench", "life_s": 3600})["token"]

  def client(self, node: int) -> Client:
    return Client(self.daemons.address(node), self.token)

  def write(self, name: str, text: str) -> str:
    path = Path(self.nodes.directory, name)
    path.write_text(text, "utf-8")
    return str(path)

  def wrk(self, script: str, connections: int, seconds: float, *words: str) -> tuple[float, ...]:
    """Returns the requests a second, their p50 and p99 in microseconds, and the number of errors."""
    said = subprocess.run(["wrk", "-t1", f"-c{connections}", f"-d{max(1, round(seconds))}s", "-s", self.write("wrk.lua", script + WRK_RESULT),
                           "-H", f"Authorization: Bearer {self.token}", *words], check=False, capture_output=True, text=True)
    if said.returncode != 0:
      raise Problem(f"wrk: exit {said.returncode}: {said.stderr}")
    return tuple(map(float, said.stdout.splitlines()[-1].split()))

  def saturate(self, method: str, path: str) -> str:
    """Send daemon 1 as many requests as it answers; %d in the path is a service's number."""
    script = WRK % {"count": SERVICES, "method": method, "path": path}
    rate, p50, p99, errors = self.wrk(script, CONNECTIONS, self.seconds, f"http://{self.daemons.address(1)}")
    return f"{rate:,.0f}/s, p50 {p50 / 1000:.2f} ms, p99 {p99 / 1000:.2f} ms, {errors:.0f} errors"


@contextlib.contextmanager
def running(build: str, seconds: float) -> Iterator[Site]:
  with host.cluster(build, settings=host.CONTROL, security="required") as nodes, Daemons(nodes) as daemons:
    nodes.start()
    daemons.start()
    yield Site(nodes, daemons, seconds)


def load(site: Site) -> Figures:
  instances = [{"service": f"service-{number}", "id": f"i{each}", "address": "127.0.0.1", "port": 1000 + each,
                "tags": [f"v{each % 2}"], "zone": "abc"[each % 3], "metadata": {"commit": "4f2a9c1"},
                **({"check": {"kind": "ttl", "ttl_ms": 3600_000}} if each == 0 else {})}
               for number in range(SERVICES) for each in range(EACH)]
  client = site.client(1)
  begun = time.monotonic()
  for first in range(0, len(instances), BATCH):
    client.ask("POST", "/v1/service-registrations", {"instances": instances[first:first + BATCH]})
  return [(f"registering {len(instances):,} instances, {BATCH} a request", f"{time.monotonic() - begun:.1f} s")]


def lookups(site: Site) -> Figures:
  return [(f"{consistency} lookups of {EACH} instances",
           site.saturate("GET", f"/v1/services/service-%d/instances?health=passing&consistency={consistency}"))
          for consistency in ("local", "linearizable")]


def discovery(site: Site) -> Figures:
  begun = time.monotonic()
  status, text = site.client(1).send("GET", "/v1/service-targets")
  took = time.monotonic() - begun
  return [("all targets for Prometheus", f"{took:.1f} s, {len(text) >> 20} MiB, status {status}")]


def renewals(site: Site) -> Figures:
  """The first renewal of an instance at a daemon is a change; these are the later ones."""
  client = site.client(1)
  for first in range(0, SERVICES, BATCH):
    client.ask("POST", "/v1/service-renewals",
               {"instances": [{"service": f"service-{first + n}", "id": "i0"} for n in range(BATCH)]})
  before = site.nodes.end("_services")
  result = site.saturate("PUT", "/v1/services/service-%d/instances/i0/renew")
  return [("renewals", f"{result}; the log grew by {site.nodes.end('_services') - before} records")]


def visibility(site: Site) -> Figures:
  """From before the registration is sent until the local copies of all daemons have answered with it."""
  clients = [site.client(node) for node in NODES]
  index = clients[0].ask("GET", "/v1/services?limit=1")["index"]
  took = []
  for number in range(PROBES):
    begun = time.monotonic()
    made = clients[number % 3].ask("PUT", "/v1/services/probe/instances/a", {"address": "127.0.0.1", "port": number + 1})
    for client in clients:
      seen = client.ask("GET", f"/v1/services/probe/instances?consistency=local&index={index}")
      if seen["instances"][0]["port"] != number + 1:
        raise Problem(f"a long poll ended without the change: {seen}")
    took.append((time.monotonic() - begun) * 1000)
    index = made["index"]
  return [("a registration is visible on all daemons after",
           f"p50 {statistics.median(took):.1f} ms, at most {max(took):.1f} ms of {PROBES}")]


def disturb(site: Site, victim: int, kill: Callable[[], object]) -> str:
  """Register at one survivor and look it up at the other, again and again, while `kill` runs."""
  writer, reader = (site.client(node) for node in NODES if node != victim)
  killer = threading.Timer(0.2, kill)
  killer.start()
  longest, wrong, count = 0.0, 0, 0
  end = time.monotonic() + 0.2 + site.seconds
  while (begun := time.monotonic()) < end:
    count += 1
    writer.ask("PUT", "/v1/services/probe/instances/a", {"address": "127.0.0.1", "port": 1, "zone": str(count)})
    wrong += reader.ask("GET", "/v1/services/probe/instances/a")["zone"] != str(count)
    longest = max(longest, time.monotonic() - begun)
  killer.join()
  return f"longest registration and lookup {longest * 1000:,.0f} ms, {wrong} wrong answers of {count}"


def failover(site: Site) -> Figures:
  leader = site.nodes.leader("_services")
  return [("kill -9 of the daemon whose node leads", disturb(site, leader, lambda: site.daemons.kill(leader))),
          ("kill -9 of that node, too", disturb(site, leader, lambda: site.nodes.kill(leader)))]


def append_rates(site: Site) -> list[float]:
  return [site.nodes.bench("--inflight", "256", "--warmup", "0.2", "--seconds", str(site.seconds / APPEND_RUNS))
          ["throughput_per_s"] for _ in range(APPEND_RUNS)]


def appends(site: Site) -> str:
  """Runs differ by far more than the registry costs, so the daemons' share of the machine is the figure to compare."""
  append_rates(site)  # the nodes prepare their first segments
  begun, used = time.monotonic(), cpu_seconds(site.daemons.processes.values())
  rates = append_rates(site)
  share = (cpu_seconds(site.daemons.processes.values()) - used) / (time.monotonic() - begun) / len(os.sched_getaffinity(0))
  return f"{min(rates):,.0f} to {max(rates):,.0f}/s; the daemons take {share:.1%} of the CPUs"


PARTS = {"lookups": lookups, "discovery": discovery, "renewals": renewals, "visibility": visibility, "failover": failover}


def show(figures: Figures) -> None:
  for figure, value in figures:
    print(f"{figure:48} {value}", flush=True)


def measure(build: str, seconds: float, parts: Sequence[str] = ("appends", *PARTS)) -> None:
  """Measure each of these parts for about `seconds`."""
  with running(build, seconds) as site:
    bare = rounds.measure("appends without services", lambda: appends(site)) if "appends" in parts else None
    show(rounds.measure("registering", lambda: load(site), repeatable=False))
    if bare:
      show([("appends without services", bare), ("appends beside the full registry", rounds.measure("appends", lambda: appends(site)))])
    for name, part in PARTS.items():
      if name in parts:
        show(rounds.measure(name, lambda: part(site), repeatable=part is not failover))


def options(parser: Parser) -> None:
  parser.set_defaults(build="build")
  parser.option("--seconds S", at_least(0, float), 5, "length of each measurement")
  parser.add_argument("--only", action="append", choices=["appends", *PARTS], help="may be repeated")


def run(arguments: Arguments) -> None:
  measure(arguments.build, arguments.seconds, arguments.only or ["appends", *PARTS])
