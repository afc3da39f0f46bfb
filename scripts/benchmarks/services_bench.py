#!/usr/bin/env python3
"""Measure calls through a daemon beside HAProxy, and then the registry.

The machine should be idle otherwise: wrk, the instance (nginx), the proxy and three nodes share it. The cluster is
secured, and each call carries a token. Needs: scripts/install-deps peers.
"""
import argparse
import contextlib
import os
import re
import resource
import shutil
import socket
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Iterator

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

import bench_registry  # noqa: E402
import cluster  # noqa: E402
from bench_registry import Figures, Site  # noqa: E402

ROUNDS = 3
BLOCK_BYTES = 1 << 20
SEARCH = os.environ["PATH"] + ":/usr/sbin"
NGINX = """daemon off; master_process off; pid nginx.pid; events { worker_connections 8192; }
http { access_log off; keepalive_requests 1000000000;
  client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
  server { listen 127.0.0.1:%d backlog=4096; return 200 "hello world\\n"; } }
"""
HAPROXY = """global\n maxconn 4096
defaults\n mode http\n timeout client 60s\n timeout server 60s\n timeout connect 2s\n http-reuse always\n option forwardfor
listen calls\n bind 127.0.0.1:%d\n server one 127.0.0.1:%d
"""
WRK = """function done(summary, latency)
  local e = summary.errors
  print(summary.requests / summary.duration * 1e6, latency:percentile(50), e.connect + e.read + e.write + e.status + e.timeout)
end
"""


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as sock:
        return int(sock.getsockname()[1])


def listens(port: int) -> bool:
    with socket.socket() as sock:
        return sock.connect_ex(("127.0.0.1", port)) == 0


def write(site: Site, name: str, text: str) -> str:
    path = os.path.join(site.nodes.directory, name)
    with open(path, "w", encoding="utf-8") as out:
        out.write(text)
    return path


@contextlib.contextmanager
def serving(port: int, program: str, *arguments: str) -> Iterator[None]:
    with subprocess.Popen(cluster.mortal([str(shutil.which(program, path=SEARCH)), *arguments])) as process:
        try:
            cluster.wait_for(lambda: listens(port), 30, f"{program} listening")
            yield
        finally:
            process.kill()


def register(site: Site, service: str, port: int) -> str:
    """The path of its calls."""
    site.client(1).ask("PUT", f"/v1/services/{service}/instances/a", {"address": "127.0.0.1", "port": port})
    return f"/v1/services/{service}/call/"


def wrk(site: Site, url: str, connections: int) -> tuple[float, float]:
    """Calls a second, and their median time in microseconds. A single failed call ends the benchmark."""
    said = subprocess.run(["wrk", "-t1", f"-c{connections}", f"-d{max(1, round(site.seconds / ROUNDS))}s", "--timeout", "30s",
                           "-s", write(site, "calls.lua", WRK), "-H", f"Authorization: Bearer {site.token}", url],
                          check=True, capture_output=True, text=True).stdout
    rate, p50_us, errors = map(float, said.splitlines()[-1].split())
    if errors:
        raise cluster.Problem(f"{errors:.0f} calls to {url} failed:\n{said}")
    return rate, p50_us


def in_turns(site: Site, urls: dict[str, str], connections: int, figure: int) -> dict[str, float]:
    """The median of each URL's rounds."""
    rounds = [{name: wrk(site, url, connections)[figure] for name, url in urls.items()} for _ in range(ROUNDS)]
    return {name: statistics.median(one[name] for one in rounds) for name in urls}


def calls(site: Site) -> Figures:
    instance, peer = free_port(), free_port()
    with serving(instance, "nginx", "-e", "stderr", "-p", site.nodes.directory, "-c", write(site, "nginx.conf", NGINX % instance)), \
            serving(peer, "haproxy", "-db", "-f", write(site, "haproxy.cfg", HAPROXY % (peer, instance))):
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
    with open(f"/proc/{site.daemons.processes[1].pid}/status", encoding="ascii") as status:
        return int(re.findall(r"VmHWM:\s*(\d+)", status.read())[0])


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
            raise cluster.Problem(f"the upload was answered with {status}")
        took = time.monotonic() - begun
    return [(f"an upload of {gigabytes:g} GB",
             f"{took:.1f} s, {gigabytes / took:.2f} GB/s; the daemon's peak memory grew by {peak_kib(site) - before:,} KiB")]


def measure(build: str, seconds: float, parts: list[str], gigabytes: float) -> Iterator[tuple[str, str]]:
    if {"upload", "calls"} & set(parts):
        with bench_registry.running(build, seconds) as site:
            yield from upload(site, gigabytes) if "upload" in parts else []
            yield from calls(site) if "calls" in parts else []
    if "registry" in parts:
        yield from bench_registry.run(build, seconds)


def main() -> None:
    parts = ["upload", "calls", "registry"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", default="build")
    parser.add_argument("--seconds", type=float, default=6, help="of each measurement")
    parser.add_argument("--gigabytes", type=float, default=10, help="of the upload")
    parser.add_argument("--only", action="append", choices=parts, help="may be repeated")
    arguments = parser.parse_args()
    if missing := [name for name in ("wrk", "nginx", "haproxy") if not shutil.which(name, path=SEARCH)]:
        sys.exit(f"bench-services: {', '.join(missing)} missing: run scripts/install-deps peers")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    try:
        for figure, value in measure(os.path.abspath(arguments.build), arguments.seconds, arguments.only or parts,
                                     arguments.gigabytes):
            print(f"{figure:48} {value}", flush=True)
    except cluster.Problem as problem:
        sys.exit(f"bench-services: {problem}")


if __name__ == "__main__":
    main()
