#!/usr/bin/env python3
"""Measure clients of another machine both ways: through the hosts' kernels, and through the nodes' own cards.

Usage: scripts/bench-cards [--machines] [--runs N] [--seconds S] [--build DIR]

Starts three nodes in network namespaces of its own (root, iproute2), each with an interface that it drives by AF_PACKET.
With --machines each has an emulated machine and a PCI card instead: compare the two ways there, and nothing else. The
ways take turns; the table shows medians. The machine should be idle otherwise.
"""
import argparse
import contextlib
import json
import os
import statistics
import subprocess
import sys
from typing import Any, Iterator

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path[:0] = [os.path.join(ROOT, "scripts"), os.path.join(ROOT, "tests/system")]

LOADS = {
    "64 B, one in flight": ["--size", "64", "--inflight", "1"],
    "64 B, 16,384 in flight": ["--size", "64", "--inflight", "16384"],
    "1 KiB, 4,096 in flight": ["--size", "1024", "--inflight", "4096"],
}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--machines", action="store_true", help="emulated machines with PCI cards")
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=3)
    parser.add_argument("--build", default=os.path.join(ROOT, "build"))
    return parser.parse_args()


def measure(nodes: Any, endpoint: str, options: list[str]) -> tuple[float, float]:
    """Records a second, and the median latency in microseconds."""
    done = subprocess.run([nodes.binary("quorate-bench"), "--config", nodes.config, "--endpoints", endpoint,
                           "--log", "demo", "-o", "json", *options], stdout=subprocess.PIPE, check=True, timeout=300)
    result = json.loads(done.stdout)
    return result["throughput_per_s"], result["latency_us"]["p50"]


@contextlib.contextmanager
def cluster(in_machines: bool) -> Iterator[Any]:
    import lab  # pylint: disable=import-outside-toplevel
    import metal  # pylint: disable=import-outside-toplevel

    if not in_machines:
        with lab.bridges(), lab.lab(lab.settings_of("af_packet")) as (nodes, _):
            lab.start(nodes, "af_packet")
            yield nodes
        return
    metal.make_networks()
    with metal.Machines(("demo",)) as nodes:
        nodes.make_machines()
        for node in nodes.nodes:
            nodes.boot(node)
        for node in nodes.nodes:
            nodes.machines[node].wait_up()
            nodes.machines[node].run(metal.BIND)
        nodes.on_all(nodes.start)
        nodes.leader()
        yield nodes


def main() -> None:
    arguments = parse_arguments()
    os.environ["QUORATE_BUILD"] = os.path.abspath(arguments.build)
    import lab  # pylint: disable=import-outside-toplevel
    import rootfs  # pylint: disable=import-outside-toplevel

    if arguments.machines and not os.environ.get(lab.INSIDE):
        rootfs.fetch_kernel()  # while there is a network
    lab.enter_network()
    ways = {"kernel": f"{lab.CLIENTS}.1:{lab.PORT}", "card": f"{lab.DATA}.1:{lab.PORT}"}
    with cluster(arguments.machines) as nodes:
        print(f"{'load':<24} {'way':<8} {'records/s':>12} {'p50':>10}")
        for load, options in LOADS.items():
            results: dict[str, list[tuple[float, float]]] = {way: [] for way in ways}
            for _ in range(arguments.runs):
                for way, endpoint in ways.items():
                    results[way].append(measure(nodes, endpoint, [*options, "--seconds", str(arguments.seconds)]))
            for way, runs in results.items():
                rate, p50 = (statistics.median(column) for column in zip(*runs))
                print(f"{load:<24} {way:<8} {rate:>12,.0f} {p50:>7,.0f} us", flush=True)


if __name__ == "__main__":
    main()
