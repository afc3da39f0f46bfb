#!/usr/bin/env python3
"""Quiet logs with the default geometry, whose records expire inside their first segment."""

import pathlib

import backup
import tap
from cluster import wait_for
from retention import MIB, append, start_of
from tap import check, equal
from traffic import stop_and_compare

SETTINGS = {"storage": {"segment": "64M", "stride": "8M", "window": "16M", "snapshot": "128M"}}


def taken_bytes(nodes, node):
    return sum(path.stat().st_blocks * 512 for path in pathlib.Path(nodes.data(node)).glob("group-*1/*"))


def a_quiet_log_expires_and_shrinks():
    """a quiet log returns its space; a late follower, the tools and a backup then begin inside a segment"""
    with tap.small_cluster(SETTINGS, logs=("demo:retention_age=3s",)) as nodes:
        nodes.start()
        leader = nodes.leader()
        late = leader % 3 + 1
        append(nodes, 1)
        wait_for(lambda: start_of(nodes) == nodes.end(), 60, "the first records expire")
        nodes.kill(late)
        append(nodes, 10)
        end = nodes.end()
        check(taken_bytes(nodes, leader) > 10 * MIB, "the records take space")
        wait_for(lambda: start_of(nodes) == end, 60, "all records expire")
        wait_for(lambda: all(taken_bytes(nodes, node) < MIB for node in nodes.nodes if node != late), 200, "the space returns")
        nodes.start(late)
        wait_for(lambda: nodes.replicas().get(late, {}).get("start") == end, 60, "the follower is filled")
        path, extent = backup.back_up(nodes, leader)
        equal((extent.offset, extent.records), (end, 0), "the backup's records")
        stop_and_compare(nodes)
        check(taken_bytes(nodes, late) < MIB, "the follower's space")
        backup.put_away(nodes)
        backup.restore_all(nodes, path)
        nodes.start()
        nodes.leader()
        nodes.quorate("append", "demo", input=b"next\n")
        equal(nodes.end(), end + 1, "the restored log's end")
        stop_and_compare(nodes)


if __name__ == "__main__":
    tap.run([a_quiet_log_expires_and_shrinks])
