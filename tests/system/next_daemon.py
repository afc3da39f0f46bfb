#!/usr/bin/env python3
"""A client of several daemons, of which the first gives tickets that the nodes refuse: it lags, or has another key.

The daemons that the client asks are played, and hand out passes that the real one has made.
"""

import contextlib
import http.server
import os
import threading
import time

import tap
import controld
import tickets
from cluster import wait_for
from tap import check, equal
from tickets import PATIENCE_S
from tokens import basic

KEY_ID_AT = 37  # in a pass: behind its life, its session key and the ticket's version


class Played(http.server.ThreadingHTTPServer):
    """A daemon that answers with this pass, after so long. `asked` counts the requests."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def log_message(self, format, *args):  # pylint: disable=redefined-builtin
            pass

        def do_POST(self):  # pylint: disable=invalid-name
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            self.server.asked += 1
            time.sleep(self.server.takes_s)
            with contextlib.suppress(ConnectionError):  # the client has ended
                self.send_response(self.server.status)
                self.end_headers()
                self.wfile.write(self.server.given)

    def __init__(self, given, takes_s=0.0, address=("127.0.0.1", 0)):
        super().__init__(address, self.Handler)
        self.given, self.takes_s, self.asked, self.status = given, takes_s, 0, 200
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *exception):
        self.shutdown()
        self.server_close()


def through(*daemons):
    """A client's settings."""
    return {"api": ",".join(f"127.0.0.1:{daemon.server_port}" for daemon in daemons), "token": "any",
            "timeout_ms": 1000 * PATIENCE_S}


def new_pass(nodes, client):
    answer = nodes.daemons.api(1).ask("post", "/v1/tickets", headers={"Authorization": basic(**client)})
    equal(answer.status, 200, repr(answer))
    return answer.body


def is_refused(nodes, given):
    with Played(given) as daemon:
        try:
            tickets.append(nodes, **{**through(daemon), "timeout_ms": 500})
        except tickets.Refused as refused:
            return "for revoked" in str(refused)
    return False


@contextlib.contextmanager
def make():
    """A cluster, and three passes: a good one, one of a key that the nodes lack, and a revoked one."""
    with tap.small_cluster({"control": {"nodes": "1"}}, nodes=1, security="required") as nodes, \
            controld.Daemons(nodes) as nodes.daemons:
        os.environ.pop("QUORATE_CREDENTIALS", None)
        nodes.start()
        nodes.leader()
        nodes.daemons.start()
        nodes.good, nodes.revoked = (new_pass(nodes, tickets.program(nodes, name)) for name in ("stays", "goes"))
        nodes.foreign = bytes(byte ^ (at == KEY_ID_AT) for at, byte in enumerate(nodes.good))
        nodes.quorate("client", "delete", "goes", "--yes")
        wait_for(lambda: is_refused(nodes, nodes.revoked), PATIENCE_S, "the node knows of the revocation")
        yield nodes


def moves_on(nodes):
    """after a ticket that is revoked, or of another key, the client asks the next daemon"""
    for name, bad in (("revoked", nodes.revoked), ("foreign", nodes.foreign)):
        with Played(bad) as first, Played(nodes.good) as second:
            tickets.append(nodes, **through(first, second))
            check(first.asked and second.asked, f"{name}: they were asked {first.asked} and {second.asked} times")


def slow_first(nodes):
    """it does so, too, if the first daemon takes seconds to answer"""
    with Played(nodes.revoked, takes_s=2.1) as first, Played(nodes.good) as second:
        tickets.append(nodes, **through(first, second))


def slow_next(nodes):
    """it does not give up while it waits for the next daemon"""
    with Played(nodes.foreign) as first, Played(nodes.good, takes_s=3) as second:
        tickets.append(nodes, **through(first, second))


def hung_next(nodes):
    """a refused ticket is no verdict while the daemon that was asked for a new one is silent"""
    with Played(nodes.foreign) as first, Played(nodes.good, takes_s=4) as second:
        said = tickets.outage(nodes, 2, api=through(first, second)["api"], token="any")
        check("in time" in said, said)


def hung_first(nodes):
    """a daemon that hangs leaves half of a short timeout to the next one"""
    with Played(nodes.good, takes_s=5.5) as hung, Played(nodes.good) as sound:
        tickets.append(nodes, **{**through(hung, sound), "timeout_ms": 5000})


def stays(nodes):
    """it renews at the daemon that has served, although refusals of the old ticket came while it waited for that one"""
    short_lived = (1000).to_bytes(4, "little") + nodes.good[4:]
    with Played(nodes.revoked) as first, Played(short_lived, takes_s=0.4) as second, \
            tickets.Load(nodes, **through(first, second)):
        before, goal = first.asked, second.asked + 2
        wait_for(lambda: second.asked >= goal, PATIENCE_S, "two renewals")
        equal(first.asked, before, "requests to the first daemon")


def one_is_down(nodes):
    """one daemon's bad answer is no verdict while another one is down, or of another cluster"""
    with Played(b"no pass") as first, Played(nodes.good) as second:
        settings = through(first, second)
        second.status = 503
        tickets.outage(nodes, api=settings["api"], token="any")
        first.status, first.given, second.status = 403, b'{"type": "/problems/other-cluster"}', 200
        tickets.append(nodes, **settings)


def none_serves(nodes):
    """if all daemons have another key, it has asked each when it says so"""
    with Played(nodes.foreign) as first, Played(nodes.foreign) as second:
        check("same on all machines" in tickets.refusal(nodes, **through(first, second)), "the reason")
        check(first.asked and second.asked, f"they were asked {first.asked} and {second.asked} times")


if __name__ == "__main__":
    tap.run([moves_on, slow_first, slow_next, hung_next, hung_first, stays, one_is_down, none_serves], make)
