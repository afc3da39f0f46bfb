#!/usr/bin/env python3
"""What release 0.1.0 stored is served by this build: data directories, and a backup.

released/data-84e00de.tar.zst holds the data directories of three nodes, written by that commit, with what made
them and the checksums of what was read from them then. Node 3 was killed while `small` was appended to, and lacks
the end of it. `mixed` began on two nodes, and got the third later. `orders` was made while the nodes ran, and has
given up its oldest records. mixed-84e00de.backup.zst is a backup of `mixed` from node 2.
"""

import configparser
import contextlib
import hashlib
import os
import shutil
import subprocess
import tempfile

import tap
from cluster import Cluster, scratch
from controld import Daemons
from tap import Skip, check, equal
from traffic import stop_and_compare

RELEASED = os.path.join(tap.SOURCE, "tests/system/released")
LOGS = ("small", "mixed", "orders")
NEW = b"appended by this build\n"


def unpack(directory, commit="84e00de"):
    """Nodes' directories where Cluster wants them, node-1 and so on, and the rest of the archive in fixture/."""
    if not shutil.which("zstd"):
        raise Skip("needs zstd")
    subprocess.run(["tar", "-I", "zstd -d --long=27", "-C", directory, "--transform", "s,^fixture/data/,node-,",
                    "-xf", f"{RELEASED}/data-{commit}.tar.zst"], check=True, timeout=60)


def settings_of(path):
    """The released configuration, but for the nodes' addresses and paths."""
    configured = configparser.ConfigParser()
    check(configured.read(path, encoding="utf-8"), f"no {path}")
    return {name: dict(configured[name]) for name in configured.sections() if not name.startswith("node ")}


def checksums_of(path):
    """What was read at that time, by log."""
    with open(path, encoding="ascii") as lines:
        return {line.split()[3]: line.split()[0] for line in lines}


@contextlib.contextmanager
def make():
    with tempfile.TemporaryDirectory(prefix="quorate-", dir=scratch()) as directory:
        unpack(directory)
        settings = settings_of(f"{directory}/fixture/quorate.ini")
        with Cluster(tap.BUILD, directory=directory, logs=(), settings=settings, keep=True) as nodes:
            yield nodes


def read(nodes, log):
    return nodes.quorate("read", log, "--offsets").stdout


def check_stored(nodes, *logs):
    stored = checksums_of(f"{nodes.directory}/fixture/checksums.txt")
    for log in logs:
        equal(hashlib.sha256(read(nodes, log)).hexdigest(), stored[log], f"checksum of {log}")


def everything_is_there(nodes):
    """Nodes of this build serve every record that was stored, at its offset"""
    nodes.start()
    check_stored(nodes, *LOGS)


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
    nodes.stop()
    backup = f"{nodes.directory}/mixed.backup"
    subprocess.run(["zstd", "-dq", f"{RELEASED}/mixed-84e00de.backup.zst", "-o", backup], check=True, timeout=60)
    for node in nodes.nodes:
        shutil.rmtree(nodes.data(node))
        nodes.quorate_log("restore", backup, nodes.data(node), "--node", str(node))
    nodes.start()
    check_stored(nodes, "mixed")


if __name__ == "__main__":
    tap.run([everything_is_there, the_control_log_goes_on, logs_go_on, a_backup_is_restored], make)
