#!/usr/bin/env python3
"""A running node loses its device, and ends for a restart once the device is back. The network is that of lab.py."""

import time

import lab
import sandbox
import tap
from cluster import wait_for
from tap import check, equal
from traffic import Stream, verify

PATIENCE_S = 60


def run_through(link):
    settings = lab.settings_of(link)
    settings["dataplane"].update(cores="2", lcores="1")
    with lab.lab(settings) as (nodes, places):
        lab.start(nodes, link)
        node = nodes.leader()
        place, address = places[node], f"{lab.DATA}.{node}"

        def remove_device():
            lab.ip("link", "del", place.outer[0])
            wait_for(lambda: "removed; waiting" in nodes.output(node), PATIENCE_S, "the node to notice")

        with Stream(nodes, "one") as stream:
            nodes.wait_progress()
            remove_device()
            nodes.wait_new_leader(node)
            nodes.wait_progress()
            time.sleep(3)  # longer than it would take to end
            equal(nodes.processes[node].poll(), None, "the exit status while the device is absent")
            equal(sandbox.privileges(nodes, node), {(0, 0, 0, 1, 2)}, "the privileges of its threads")
            place.cable(place.outer[0], "qdata", "eth0")  # with a new index and MAC address
            equal(nodes.processes[node].wait(PATIENCE_S), 1, "the exit status on which systemd restarts it")
            check("quorated: stopped" in nodes.output(node) and "start the node again" in nodes.output(node), nodes.output(node))
            nodes.start(node)
            nodes.wait_caught_up(node)
            lab.ip("neigh", "replace", address, "dev", "qdata", "lladdr", "02:00:00:00:00:01", "nud", "stale")
            place.inside("link", "set", "eth0", "address", "02:00:00:00:00:02")
            wait_for(lambda: "02:00:00:00:00:02" in lab.ip("neigh", "show", address), PATIENCE_S, "the announcement")
            check(lab.ping(address, 1), "a ping at the new MAC address")
            stream.finish()
        verify(nodes, [stream])
        nodes.wait_converged()
        remove_device()
        equal(nodes.stop(), [0, 0, 0], "exit statuses, one of them without a device")


def af_packet():
    """AF_PACKET: a node outlives the deletion of its interface, and follows a change of its MAC address"""
    run_through("af_packet")


def af_xdp():
    """AF_XDP: a node outlives the deletion of its interface, and follows a change of its MAC address"""
    run_through("af_xdp")


if __name__ == "__main__":
    lab.enter_network()
    tap.run([af_packet, af_xdp], lab.bridges)
