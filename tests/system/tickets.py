#!/usr/bin/env python3
"""libquorate, the benchmark and the command line as clients of secured clusters.

The shared library is called as any program calls it. Tickets live two seconds here, so every test
that lasts renews some.
"""

import contextlib
import ctypes
import json
import os
import shutil
import socket
import subprocess
import tempfile
import threading
import time

import tap
import wire
from tap import check, diag, equal
from cluster import Daemons, new_key, wait_for

LIFE_S = 2
PATIENCE_S = 60
OK, TIMED_OUT, DENIED, CONFIG = 0, 4, 14, 17
EXAMPLE = os.path.join(tap.BUILD, "dataplane/client/append_and_read")
BATCH = 500
SEALED = 2  # the version of such a datagram

lib = ctypes.CDLL(os.path.join(tap.BUILD, "dataplane/client/libquorate.so"))
lib.quorate_reason.restype = ctypes.c_char_p


class Refused(Exception):
    """A call failed: its error, and quorate_reason."""

    def __init__(self, error):
        super().__init__(f"error {error}: {lib.quorate_reason().decode()}")
        self.error = error


def call(function, *arguments):
    error = function(*arguments)
    if error != OK:
        raise Refused(error)


@contextlib.contextmanager
def connected(nodes, **settings):
    config, client = ctypes.c_void_p(), ctypes.c_void_p()
    call(lib.quorate_config_create, ctypes.byref(config))
    try:
        for name, value in {"endpoints": ",".join(map(nodes.host, nodes.nodes)), "cluster": nodes.name, **settings}.items():
            call(lib.quorate_config_set, config, name.encode(), str(value).encode())
        call(lib.quorate_connect_config, config, ctypes.byref(client))
        yield client
    finally:
        lib.quorate_config_destroy(config)
        lib.quorate_close(client)


def producer_of(client, log):
    producer = ctypes.c_void_p()
    call(lib.quorate_producer_open, client, log.encode(), 0, None, ctypes.byref(producer))
    return producer


def append(nodes, log="demo", **settings):
    with connected(nodes, **settings) as client:
        call(lib.quorate_append_wait, producer_of(client, log), b"one", ctypes.c_size_t(3), None)


def refusal(nodes, log="demo", error=DENIED, **settings):
    """The sentence with which an append fails, long before its time is over."""
    start = time.monotonic()
    try:
        append(nodes, log, **{"timeout_ms": 2000 * PATIENCE_S, **settings})
    except Refused as refused:
        equal(refused.error, error, str(refused))
        diag(f"after {time.monotonic() - start:.2f} s: {refused}")
        check(time.monotonic() - start < PATIENCE_S, "it waited for its timeout")
        return str(refused)
    raise tap.Failure("it was not refused")


def outage(nodes, timeout_s=1.0, **settings):
    """The sentence with which an append times out, and not before its time."""
    start = time.monotonic()
    said = refusal(nodes, error=TIMED_OUT, timeout_ms=int(1000 * timeout_s), **settings)
    check(time.monotonic() - start >= timeout_s, "it gave up early")
    return said


class Load(threading.Thread):
    """One producer that appends numbers. At its end they must be in the log, once and in order."""

    def __init__(self, nodes, **settings):
        super().__init__(daemon=True)
        self.nodes, self.settings = nodes, settings
        self.acked, self.longest_s, self.ended, self.stops = 0, 0.0, None, False
        self.first, self.may_end = nodes.end(), False

    def run(self):
        try:
            with connected(self.nodes, **self.settings) as client:
                producer = producer_of(client, "demo")
                while not self.stops:
                    start = time.monotonic()
                    for number in range(self.acked, self.acked + BATCH):
                        call(lib.quorate_append, producer, b"%09d" % number, ctypes.c_size_t(9), None)
                    call(lib.quorate_flush, producer)
                    self.acked += BATCH
                    self.longest_s = max(self.longest_s, time.monotonic() - start)
                    lib.quorate_poll(client, 2)
        except Refused as refused:
            self.ended = refused

    def goes_on(self, for_s=0.0):
        """Records are acknowledged that were appended so long from now."""
        until = time.monotonic() + for_s
        wait_for(lambda: self.ended or time.monotonic() >= until, for_s + 1, "the time")
        goal = self.acked + 2 * BATCH
        wait_for(lambda: self.ended or self.acked >= goal, PATIENCE_S, "records acknowledged")
        check(not self.ended, f"the producer ended: {self.ended}")

    def wait_ended(self):
        """Wait for the refusal that the test has provoked. Any other one fails the test."""
        self.may_end = True
        wait_for(lambda: self.ended, PATIENCE_S, "the producer's end")

    def __enter__(self):
        self.start()
        self.goes_on()
        return self

    def __exit__(self, kind, *_):
        self.stops = True
        self.join(PATIENCE_S)
        if kind or self.may_end:
            return
        check(not self.ended, f"the producer ended: {self.ended}")
        self.nodes.wait_converged()
        read = self.nodes.quorate("read", "demo", "--from", str(self.first)).stdout.split()
        check(read == [b"%09d" % number for number in range(self.acked)], f"{len(read)} of {self.acked} records")
        diag(f"{self.acked} records; the longest wait for {BATCH} took {self.longest_s * 1000:.0f} ms")


@contextlib.contextmanager
def make(security="required"):
    settings = {"control": {"nodes": "1,2,3"}}
    if security:
        settings["security"] = {"ticket_life": f"{LIFE_S}s"}
    with tap.small_cluster(settings, logs=("demo", "other"), security=security) as nodes, Daemons(nodes) as daemons:
        os.environ["XDG_CONFIG_HOME"] = os.path.join(nodes.directory, "home")
        os.environ.pop("QUORATE_CREDENTIALS", None)
        nodes.daemons = daemons
        nodes.start()
        daemons.start()
        nodes.leader()
        yield nodes


def write(nodes, name, text):
    path = os.path.join(nodes.directory, name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(os.open(f"{path}.new", os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="utf-8") as out:
        out.write(text)
    os.replace(f"{path}.new", path)
    return path


def program(nodes, name):
    """The settings of a new client that may append to the log demo, and read it."""
    nodes.quorate("role", "create", name, "--append", "demo", "--read", "demo")
    made = json.loads(nodes.quorate("client", "create", name, "--role", name, "-o", "json").stdout)
    return {"client_id": name, "client_secret": made["secret"]}


def token(nodes, name):
    return json.loads(nodes.quorate("token", "create", f"client:{name}", "-o", "json").stdout)


def example(nodes, log="demo", **environment):
    return subprocess.run([EXAMPLE, nodes.endpoints(), nodes.name, log, "1000"], env={**os.environ, **environment},
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, timeout=PATIENCE_S)


def same_user(nodes):
    """a program that knows nothing of credentials finds the local one, or those of its environment"""
    done = example(nodes, "other")
    check("1000 appended, 1000 read back" in done.stdout, done.stdout)
    text = "".join(f"{name} = {value}\n" for name, value in program(nodes, "old").items())
    named = write(nodes, "old", text)
    equal(example(nodes, QUORATE_CREDENTIALS=named).returncode, 0, "with a file of credentials")
    check("not permitted" in example(nodes, "other", QUORATE_CREDENTIALS=named).stdout, "the file counts first")
    write(nodes, f"other-home/quorate/credentials/{nodes.name}", text)
    done = example(nodes, "other", XDG_CONFIG_HOME=os.path.join(nodes.directory, "other-home"))
    equal(done.returncode, 0, f"that of a login does not: {done.stdout}")


def other_user(nodes):
    """another user's program is told that it needs credentials, and then takes those of a login"""
    if os.geteuid() != 0:
        raise tap.Skip("this needs root, to be another user")
    login = "".join(f"{name} = {value}\n" for name, value in program(nodes, "guest").items())
    if (child := os.fork()) == 0:
        try:
            os.setuid(54321)
            with tempfile.TemporaryDirectory(dir="/tmp") as nodes.directory:
                os.environ["XDG_CONFIG_HOME"] = nodes.directory
                check("quorate login" in refusal(nodes), "without a login")
                write(nodes, f"quorate/credentials/{nodes.name}", login)
                append(nodes)
                write(nodes, f"quorate/credentials/{nodes.name}", login + "client_secret = gone\n")
                check("(401)" in refusal(nodes), "with one that has ended")
            os._exit(0)
        except Exception as problem:  # pylint: disable=broad-except
            diag(problem)
        os._exit(1)
    equal(os.waitpid(child, 0)[1], 0, "its status")


def refusals(nodes):
    """each refusal says why"""
    good = program(nodes, "orders")
    append(nodes, **good)
    check("no right to use 'other'" in refusal(nodes, "other", **good), "a log without the right")
    said = refusal(nodes, client_id="orders", client_secret="not-the-secret")
    check("(401)" in said and "not-the-secret" not in said, "a wrong secret")
    check("cannot be read" in refusal(nodes, token_file=f"{nodes.directory}/none"), "no such file")
    check("same on all machines" in refusal(nodes, key_file=write(nodes, "wrong.key", new_key())), "another key")
    check("none" in refusal(nodes, error=CONFIG, key_file=f"{nodes.directory}/none"), "no key file")
    check("no right to use 'demo'" in refusal(nodes, token=token(nodes, "orders")["token"], logs="other"), "a narrow ticket")


def renewal(nodes):
    """a producer goes on through renewals, a restart of its leader, and the death of its daemon"""
    with Load(nodes, **program(nodes, "steady")) as load:
        load.goes_on(2 * LIFE_S)
        diag(f"renewals alone: the longest wait took {load.longest_s * 1000:.0f} ms")
        leader = nodes.leader()
        nodes.kill(leader)
        nodes.start(leader)
        load.goes_on(LIFE_S)
        nodes.daemons.kill(1)
        try:
            load.goes_on(2 * LIFE_S)
        finally:
            nodes.daemons.start(1)


def announced_daemons(nodes):
    """when the daemon that a client has named is gone, it gets tickets from those that the nodes announce"""
    with Load(nodes, api=nodes.daemons.address(1), timeout_ms=5000 * LIFE_S, **program(nodes, "lasting")) as load:
        nodes.daemons.kill(1)
        try:
            load.goes_on(1.5 * LIFE_S)
        finally:
            nodes.daemons.start(1)


def token_file(nodes):
    """a token file is read anew, and revoking its token ends the producer"""
    program(nodes, "mounted")
    first, second = token(nodes, "mounted"), token(nodes, "mounted")
    with Load(nodes, token_file=write(nodes, "token", first["token"] + "\n")) as load:
        write(nodes, "token", second["token"])
        load.goes_on(LIFE_S)
        nodes.quorate("token", "revoke", "--id", first["id"])
        load.goes_on(LIFE_S)
        nodes.quorate("token", "revoke", "--id", second["id"])
        load.wait_ended()
        check(load.ended.error == DENIED and "(401)" in str(load.ended), str(load.ended))


def tls(nodes):
    """over TLS the named authority alone is trusted"""
    if not shutil.which("openssl"):
        raise tap.Skip("openssl is not installed")
    good = program(nodes, "careful")
    for name in ("ours", "theirs"):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                        "-days", "2", "-subj", f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1",
                        "-out", f"{name}.pem", "-keyout", f"{name}.key"],
                       cwd=nodes.directory, check=True, capture_output=True, timeout=PATIENCE_S)
    ours, theirs = (os.path.join(nodes.directory, name) for name in ("ours", "theirs"))
    api = nodes.daemons.address(3)
    nodes.daemons.kill(3)
    nodes.daemons.flags = ("--certificate", f"{ours}.pem", "--key", f"{ours}.key")
    try:
        nodes.daemons.start(3)
        append(nodes, api=api, ca=f"{ours}.pem", **good)
        check("certificate" in refusal(nodes, api=api, ca=f"{theirs}.pem", **good), "another authority")
        check("certificate" in refusal(nodes, api=f"https://{api}", **good), "the system's")
    finally:
        nodes.daemons.kill(3)
        nodes.daemons.flags = ()
        nodes.daemons.start(3)


def benchmark(nodes):
    """the benchmark runs sealed: against the cluster, and with one of its own"""
    result = nodes.bench("--seconds", "2.5", "--warmup", "0", "--rate", "2000", log="other")
    check(result["secure"] and result["verified"] == result["acked_total"] > 0, result)
    done = subprocess.run([nodes.binary("quorate-bench"), "--secure", "--seconds", "0.3", "--warmup", "0", "--rate", "2000",
                           "--dir", nodes.directory, "-o", "json"], stdout=subprocess.PIPE, check=True, timeout=300)
    result = json.loads(done.stdout)
    check(result["secure"] and result["verified"] == result["acked_total"] > 0, result)


def stranger(nodes):
    """questions with another key are told so"""
    with open(nodes.config, encoding="utf-8") as text:
        config = write(nodes, "elsewhere/quorate.ini", text.read())
    write(nodes, "elsewhere/cluster.key", new_key())
    done = subprocess.run([nodes.binary("quorate"), "--config", config, "status", "--timeout", str(PATIENCE_S)],
                          capture_output=True, text=True, check=False, timeout=PATIENCE_S)
    check(done.returncode != 0 and "has another key" in done.stderr, done.stderr)


def without_daemons(nodes):
    """without daemons a ticket serves to its end, and the producer waits for the next one"""
    good = program(nodes, "patient")
    with Load(nodes, timeout_ms=1000 * PATIENCE_S, **good) as load:
        nodes.daemons.close()
        try:
            check("no control daemon" in outage(nodes, LIFE_S + 1, **good), "a new client")
            login = write(nodes, "patient", "".join(f"{name} = {value}\n" for name, value in good.items()))
            said = nodes.quorate("status", check=False, env={**os.environ, "QUORATE_CREDENTIALS": login})
            check(b"no ticket in time" in said.stdout + said.stderr and b"refuses" not in said.stdout + said.stderr, said)
        finally:
            nodes.daemons.start()
        load.goes_on()


def versions_sent(nodes):
    """In the place of node 1, answer `quorate status` as a node without a key does."""
    versions = set()
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as place:
        place.bind(("127.0.0.1", nodes.ports))
        place.settimeout(0.1)
        with nodes.popen("status", "--timeout", "10", stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as status:
            while status.poll() is None:
                with contextlib.suppress(TimeoutError):
                    datagram, sender = place.recvfrom(2048)
                    versions.add(datagram[4])
                    mark = int.from_bytes(datagram[16:20], "little")
                    place.sendto(wire.datagram(wire.cluster_id(nodes.name), sender=1, incarnation=mark), sender)
            check(b"has no key" in (said := status.stderr.read()), said)
    return versions


def securing():
    """clients go on through `auth enable` and rotations, a revoked one stops, and none goes back to the open"""
    with make(None) as nodes:
        with Load(nodes) as load:
            nodes.quorate("cluster", "key")
            load.goes_on(1)
            nodes.quorate("auth", "enable", "--yes")
            load.goes_on(1)
            nodes.quorate("cluster", "key", "--rotate")
            load.goes_on(1)
        with Load(nodes, key_file=nodes.key_file) as load:
            nodes.quorate("cluster", "key", "--rotate")
            load.goes_on(1)
        with Load(nodes, **program(nodes, "hourly")) as load:  # its ticket lives an hour
            nodes.quorate("cluster", "key", "--rotate")
            load.goes_on(1)
            nodes.daemons.close()
            load.goes_on(1)
            nodes.daemons.start()
            nodes.quorate("client", "delete", "hourly", "--yes")
            start = time.monotonic()
            load.wait_ended()
            diag(f"{time.monotonic() - start:.2f} s after the revocation: {load.ended}")
            equal(load.ended.error, DENIED, "its error")
        nodes.daemons.close()
        nodes.kill_all()
        equal(versions_sent(nodes), {SEALED}, "the versions that the command line sends to a node that denies the key")


def key_on_one_machine():
    """nodes that lack the key still serve its holders, and programs beside a node that has it"""
    with tap.small_cluster() as nodes:
        with open(nodes.config, encoding="utf-8") as text:
            keyed = write(nodes, "keyed/quorate.ini", text.read())
        write(nodes, "keyed/cluster.key", new_key())
        nodes.start()
        nodes.leader()
        nodes.kill(1)
        nodes.leadership()  # of a node without the key
        nodes.config = keyed
        nodes.start(1)
        wait_for(lambda: len(nodes.replicas()) == 3, PATIENCE_S, "all nodes seen")
        nodes.quorate("append", "demo", input=b"one\n")
        write(nodes, f"home/quorate/credentials/{nodes.name}", "token = of-another-cluster-of-this-name\n")
        done = example(nodes, XDG_CONFIG_HOME=os.path.join(nodes.directory, "home"))
        equal(done.returncode, 0, done.stdout)


if __name__ == "__main__":
    tap.run([same_user, other_user, refusals, renewal, announced_daemons, token_file, tls, benchmark, stranger,
             without_daemons, securing, key_on_one_machine], make)
