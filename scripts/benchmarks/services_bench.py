"""Measure calls through a daemon beside HAProxy, and then the registry.

wrk, the instance (nginx), the proxy and three nodes share the machine. The cluster is
secured, and each call carries a token. Needs: scripts/install-deps peers.
"""
import contextlib
import os
import shutil
import socket
import threading
import time
from collections.abc import Iterator

from cluster import Problem, wait_for

from . import host, registry_bench, rounds
from .command import Arguments, Parser, at_least
from .host import listens, running
from .registry_bench import Figures, Site, show
from .report import medians

PARTS = ["upload", "calls", "registry"]
ROUNDS = 3
BLOCK_BYTES = 1 << 20
SEARCH = os.environ.get("PATH", os.defpath) + ":/usr/sbin"
NGINX = """daemon off; master_process off; pid nginx.pid; events { worker_connections 8192; }
http { access_log off; keepalive_requests 1000000000;
  client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
  server { listen 127.0.0.1:%d backlog=4096; return 200 "hello world\\n"; } }
"""
HAPROXY = """global\n maxconn 4096
defaults\n mode http\n timeout client 60s\n timeout server 60s\n timeout connect 2s\n http-reuse always\n option forwardfor
listen calls\n bind 127.0.0.1:%d\n server one 127.0.0.1:%d
"""


def free_port() -> int:
  with socket.create_server(("127.0.0.1", 0)) as sock:
    return int(sock.getsockname()[1])


@contextlib.contextmanager
def serving(port: int, program: str, *arguments: str) -> Iterator[None]:
  with running(str(shutil.which(program, path=SEARCH)), *arguments):
    wait_for(lambda: listens(f"127.0.0.1:{port}"), 30, f"{program} listening")
    yield


def register(site: Site, service: str, port: int) -> str:
  """The path of its calls."""
  site.client(1).ask("PUT", f"/v1/services/{service}/instances/a", {"address": "127.0.0.1", "port": port})
  return f"/v1/services/{service}/call/"


def wrk(site: Site, url: str, connections: int) -> tuple[float, float]:
  """Calls a second, and their median time in microseconds. A single failed call ends the benchmark."""
  rate, p50_us, _, errors = site.wrk("", connections, site.seconds / ROUNDS, "--timeout", "30s", url)
  if errors:
    raise Problem(f"{errors:.0f} calls to {url} failed")
  return rate, p50_us


def in_turns(site: Site, urls: dict[str, str], connections: int, figure: int) -> dict[str, float]:
  """The median of each URL's rounds."""
  return dict(medians([{name: rounds.measure(f"calls, {name}, {connections} at once", lambda: wrk(site, url, connections)[figure])
                        for name, url in urls.items()} for _ in range(ROUNDS)]))


def calls(site: Site) -> Figures:
  instance, peer = free_port(), free_port()
  with serving(instance, "nginx", "-e", "stderr", "-p", site.nodes.directory, "-c", site.write("nginx.conf", NGINX % instance)), \
          serving(peer, "haproxy", "-db", "-f", site.write("haproxy.cfg", HAPROXY % (peer, instance))):
    urls = {"Quorate": f"http://{site.daemons.address(1)}{register(site, 'hello', instance)}",
            "HAProxy": f"http://127.0.0.1:{peer}/"}
    p50 = in_turns(site, {**urls, "direct": f"http://127.0.0.1:{instance}/"}, 1, 1)
    figures = [(f"{name} adds to a call (p50)", f"{p50[name] - p50['direct']:.0f} µs to {p50['direct']:.0f} µs")
               for name in urls]
    for connections in (64, 1000):
      rates = in_turns(site, urls, connections, 0)
      figures.append((f"calls over {connections:,} connections",
                      f"{rates['Quorate']:,.0f}/s, HAProxy {rates['HAProxy']:,.0f}/s: "
                      f"{rates['Quorate'] / rates['HAProxy']:.2f}"))
  return figures + [("the daemon's memory, at most", f"{peak_kib(site) / 1024:.0f} MiB")]


def peak_kib(site: Site) -> int:
  return host.counter(site.daemons.processes[1], "status", "VmHWM")


def swallow(listener: socket.socket, size_bytes: int) -> None:
  """Take one request with a body of this size, and answer it."""
  with listener.accept()[0] as sock, sock.makefile("rb") as reader:
    while reader.readline().strip():
      pass
    block = memoryview(bytearray(BLOCK_BYTES))
    while size_bytes and (got := reader.readinto(block[:min(size_bytes, BLOCK_BYTES)])):
      size_bytes -= got
    sock.sendall(b"HTTP/1.1 %d X\r\nContent-Length: 0\r\n\r\n" % (400 if size_bytes else 200))


def upload(site: Site, gigabytes: float) -> Figures:
  blocks = round(gigabytes * 1e9 / BLOCK_BYTES)
  block = bytes(BLOCK_BYTES)
  with socket.create_server(("127.0.0.1", 0)) as listener:
    threading.Thread(target=swallow, args=(listener, blocks * BLOCK_BYTES), daemon=True).start()
    path = register(site, "sink", listener.getsockname()[1])
    client = site.client(1)
    before, begun = peak_kib(site), time.monotonic()
    client.connection.request("PUT", path, (block for _ in range(blocks)),
                              {**client.headers, "Content-Length": str(blocks * BLOCK_BYTES)})
    if (status := client.connection.getresponse().status) != 200:
      raise Problem(f"the upload was answered with {status}")
    took = time.monotonic() - begun
  return [(f"an upload of {gigabytes:g} GB",
           f"{took:.1f} s, {gigabytes / took:.2f} GB/s; the daemon's peak memory grew by {peak_kib(site) - before:,} KiB")]


def options(parser: Parser) -> None:
  parser.set_defaults(build="build")
  parser.option("--seconds S", at_least(0, float), 6, "length of each measurement")
  parser.option("--gigabytes GB", at_least(0, float), 10, "size of the upload")
  parser.add_argument("--only", action="append", choices=PARTS, help="may be repeated")


def run(arguments: Arguments) -> None:
  if missing := [name for name in ("wrk", "nginx", "haproxy") if not shutil.which(name, path=SEARCH)]:
    raise Problem(f"{', '.join(missing)} missing: run scripts/install-deps peers")
  host.raise_file_limit()
  parts = arguments.only or PARTS
  if {"upload", "calls"} & set(parts):
    with registry_bench.running(arguments.build, arguments.seconds) as site:
      if "upload" in parts:  # a second upload would not raise the peak memory again
        show(rounds.measure("the upload", lambda: upload(site, arguments.gigabytes), repeatable=False))
      if "calls" in parts:
        show(calls(site))
  if "registry" in parts:
    registry_bench.measure(arguments.build, arguments.seconds)
