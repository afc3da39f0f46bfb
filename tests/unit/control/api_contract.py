#!/usr/bin/env python3
"""The routes of the API over a fake cluster, held against /openapi.json (tests/system/contract.py)."""

import contextlib
import os
import subprocess
import sys

SOURCE = os.environ.get("QUORATE_SOURCE") or os.path.abspath(f"{os.path.dirname(__file__)}/../../..")
sys.path.insert(0, os.path.join(SOURCE, "tests/system"))

import contract  # noqa: E402  pylint: disable=wrong-import-position
import tap  # noqa: E402  pylint: disable=wrong-import-position
from tap import check, equal  # noqa: E402  pylint: disable=wrong-import-position

KNOWN = {"group": 1, "node": 2, "log": "managed"}


@contextlib.contextmanager
def fake():
    """A daemon over a fake cluster; its end has to be an orderly one."""
    with contextlib.closing(tap.cluster.Ports()) as ports, subprocess.Popen(
            [os.path.join(tap.BUILD, "tests/unit/api-fake"), str(ports.tcp)], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, text=True) as daemon:
        check(daemon.stdout.readline() == "ready\n", "it does not start")
        yield contract.Api(f"127.0.0.1:{ports.tcp}")
        daemon.stdin.close()
        equal(daemon.wait(60), 0, "its exit code")


def values(api):
    """What stands for {...}: there are a log and an operation, too."""
    begun = api.ask("post", "/v1/nodes/4/drain", headers={"Idempotency-Key": "the first"})
    equal(begun.status, 202, repr(begun))
    made = api.ask("post", "/v1/logs", {"log": "managed"}, headers={"Idempotency-Key": "the second"})
    equal(made.status, 201, repr(made))
    return {**KNOWN, **contract.assets(api), "operation": begun.json["id"], "fake": True}


def over_a_fake_cluster(test):
    def run(api):
        test(api, values(api))
    run.__doc__ = test.__doc__
    run.__name__ = test.__name__
    return run


if __name__ == "__main__":
    tap.run([over_a_fake_cluster(test) for test in contract.TESTS], fake)
