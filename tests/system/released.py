#!/usr/bin/env python3
"""What release 0.1.0 stored is served by this build: data directories, and a backup.

released/data-84e00de.tar.zst holds the data directories of three nodes, written by that commit, with what made
them and the checksums of what was read from them then. Node 3 was killed while `small` was appended to, and lacks
the end of it. `mixed` began on two nodes, and got the third later. `orders` was made while the nodes ran, and has
given up its oldest records. mixed-84e00de.backup.zst is a backup of `mixed` from node 2.
"""

import subprocess

import tap
from controld import Daemons
from released_data import RELEASED, check_stored, restore, unpacked
from tap import check, equal
from traffic import stop_and_compare

LOGS = ("small", "mixed", "orders")
NEW = b"appended by this build\n"


def read(nodes, log):
    return nodes.quorate("read", log, "--offsets").stdout


def check_records(nodes, *logs):
    for log in logs:
        check_stored(nodes, log, read(nodes, log), name_column=3)


def everything_is_there(nodes):
    """Nodes of this build serve every record that was stored, at its offset"""
    nodes.start()
    check_records(nodes, *LOGS)


def the_control_log_goes_on(nodes):
    """The control daemons know the logs that were made, and change them"""
    with Daemons(nodes) as daemons:
        daemons.start()
        logs = {log["log"]: log for log in daemons.api(2).get("/v1/logs?fresh=1")["logs"]}
        equal(logs["orders"]["retention_bytes"], 1 << 20, "retention of orders")
        nodes.quorate("log", "alter", "orders", "--retention-bytes", "64M")


def logs_go_on(nodes):
    """New records come behind the old ones, and all are there after the next start"""
    expected = {}
    for log in LOGS:
        before = read(nodes, log)
        offset = int(before.splitlines()[-1].split(b"\t")[0]) + 1
        nodes.quorate("append", log, input=NEW)
        expected[log] = before + b"%d\t%s" % (offset, NEW)
    stop_and_compare(nodes, [(log, 0) for log in LOGS])
    nodes.start()
    for log in LOGS:
        check(read(nodes, log) == expected[log], f"{log} is not what it was before the start, with one record more")


def a_backup_is_restored(nodes):
    """A backup becomes directories that this build serves"""
    backup = f"{nodes.directory}/mixed.backup"
    subprocess.run(["zstd", "-dq", f"{RELEASED}/mixed-84e00de.backup.zst", "-o", backup], check=True, timeout=60)
    restore(nodes, backup)
    nodes.start()
    check_records(nodes, "mixed")


if __name__ == "__main__":
    tap.run([everything_is_there, the_control_log_goes_on, logs_go_on, a_backup_is_restored], lambda: unpacked("84e00de"))
