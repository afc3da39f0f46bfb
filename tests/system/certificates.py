#!/usr/bin/env python3
"""A control daemon's certificate: warnings before it expires, errors afterwards, and its renewal."""

import contextlib
import ctypes.util
import glob
import http.client
import os
import shutil
import signal
import ssl
import subprocess
import time

import tap
from cluster import Daemons, wait_for
from tap import check, equal

PATIENCE_S = 60
DAY_S = 86400
NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
AUTHORITY = """[ca]
default_ca = c
[c]
database = index
rand_serial = yes
unique_subject = no
new_certs_dir = .
default_md = sha256
policy = p
x509_extensions = e
[p]
commonName = supplied
[e]
subjectAltName = IP:127.0.0.1
"""


class World:
    def __init__(self, nodes, daemons):
        self.nodes, self.daemons = nodes, daemons
        self.api = f"127.0.0.1:{nodes.ports + 80}"
        self.write("ca.cnf", AUTHORITY)
        self.write("index", "")
        self.openssl(f"req -x509 {NEW_KEY} -keyout ca.key -out ca.pem -subj /CN=ca -days 900 -addext keyUsage=keyCertSign")
        daemons.flags = ("--certificate", self.path("tls.pem"), "--key", self.path("tls.key"))

    def path(self, name):
        return os.path.join(self.nodes.directory, name)

    def write(self, name, text):
        with open(self.path(name), "w", encoding="ascii") as file:
            file.write(text)

    def openssl(self, line):
        subprocess.run(["openssl", *line.split()], cwd=self.nodes.directory, check=True, capture_output=True, timeout=PATIENCE_S)

    def issue(self, first_day, last_day):
        """Replace the daemon's files; the days count from now. Returns the expiry."""
        now = int(time.time())
        times = [now + first_day * DAY_S, now + last_day * DAY_S]
        start, end = (time.strftime("%Y%m%d%H%M%SZ", time.gmtime(one)) for one in times)
        self.openssl(f"req {NEW_KEY} -keyout tls.key -out tls.csr -subj /CN=daemon")
        self.openssl(f"ca -batch -notext -config ca.cnf -cert ca.pem -keyfile ca.key -in tls.csr -out tls.pem -startdate {start} -enddate {end}")
        return times[1]

    @contextlib.contextmanager
    def reloading(self, words):
        """What happens inside must make the daemon print `words`."""
        before = len(self.daemons.output(1))
        yield
        wait_for(lambda: words in self.daemons.output(1)[before:], PATIENCE_S, f"the daemon says: {words}")

    def renew(self, first_day, last_day):
        """Issue a certificate, and wait until it is served. Returns the expiry."""
        def is_served():
            with contextlib.suppress(ssl.SSLError):
                return self.served_expiry() == expiry

        expiry = self.issue(first_day, last_day)
        wait_for(is_served, PATIENCE_S, "the new certificate")
        return expiry

    def connect(self):
        connection = http.client.HTTPSConnection(self.api, context=ssl.create_default_context(cafile=self.path("ca.pem")), timeout=PATIENCE_S)
        connection.connect()
        return connection

    def served_expiry(self):
        with contextlib.closing(self.connect()) as connection:
            return ssl.cert_time_to_seconds(connection.sock.getpeercert()["notAfter"])

    def wait_status(self, words):
        """Until `quorate status` has one warning about a certificate, with `words`; or, with None, has none."""
        def is_so():
            found = [text for text in self.nodes.status()["security"] if "CERTIFICATE" in text]
            return not found if words is None else len(found) == 1 and words in found[0]

        wait_for(is_so, PATIENCE_S, f"the warning of status: {words}")

    def metric(self, name):
        page = subprocess.run(["curl", "-s", "--unix-socket", self.path("run/control-1.sock"), "http://localhost/metrics"],
                              check=True, capture_output=True, text=True, timeout=PATIENCE_S).stdout
        return next(float(line.split()[-1]) for line in page.splitlines() if line.startswith(f"quorate_control_certificate_{name}_time_seconds"))


@contextlib.contextmanager
def make():
    if not shutil.which("openssl") or not shutil.which("curl"):
        raise tap.Skip("needs openssl and curl")
    with tap.small_cluster({"control": {"nodes": "1"}}, nodes=1, security="required") as nodes, Daemons(nodes) as daemons:
        os.environ["XDG_CONFIG_HOME"] = nodes.directory
        world = World(nodes, daemons)
        world.issue(-100, -2)
        nodes.start()
        daemons.start()
        nodes.quorate("--ca", world.path("ca.pem"), "client", "create", "shop", "--role", "admin", "--write", world.path("shop"))
        yield world


def environments(world):
    """One for each build of libcurl, because each reports the result of its own TLS library."""
    yield dict(os.environ)
    for library in glob.glob(f"/usr/lib/*/{ctypes.util.find_library('curl-gnutls')}")[:1]:
        os.symlink(library, world.path("libcurl.so.4"))
        yield {**os.environ, "LD_LIBRARY_PATH": world.nodes.directory}


def an_expired_certificate_is_named(world):
    """The daemon's log, status, doctor and the errors of clients name an expired certificate"""
    wait_for(lambda: "the certificate expired 2d00h ago" in world.daemons.output(1), PATIENCE_S, "the daemon's warning")
    world.wait_status("expired 2d00h ago")
    for command in ("status", "doctor"):
        check(b"CERTIFICATE EXPIRED" in world.nodes.quorate(command, check=False).stdout, f"no warning of {command}")
    for environment in environments(world):
        for command in ("append demo", f"user list --api https://{world.api}", f"service call web / --api https://{world.api}"):
            done = world.nodes.quorate("--credentials", world.path("shop"), *command.split(), input=b"x\n", check=False, env=environment)
            check(done.returncode == 1 and b"its certificate has expired" in done.stderr, f"{command}: {done.stderr}")


def new_files_renew_it(world):
    """New connections get a renewed certificate, and open ones continue"""
    world.renew(-1, 50)
    world.wait_status(None)
    world.nodes.quorate("--credentials", world.path("shop"), "append", "demo", input=b"x\n")
    with contextlib.closing(world.connect()) as old:
        before = len(world.daemons.output(1))
        with world.reloading("which expires in 89d"):
            world.renew(-1, 90)
        check("renew" not in world.daemons.output(1)[before:], "a warning of a fresh certificate")
        old.request("GET", "/livez")
        equal(old.getresponse().status, 200, "the answer on the old connection")


def a_bad_one_keeps_the_old(world):
    """The daemon keeps its certificate if the new one is broken, missing, of another key or outside its dates"""
    expiry = world.served_expiry()
    for spoil, words in ((lambda: world.issue(-9, -1), "has expired"), (lambda: world.issue(1, 9), "is not valid yet"),
                         (lambda: shutil.copy(world.path("ca.key"), world.path("tls.key")), "do not match"),
                         (lambda: world.write("tls.pem", "-----BEGIN"), "cannot use"), (lambda: os.remove(world.path("tls.key")), "cannot read")):
        with world.reloading(words):
            spoil()
        equal(world.served_expiry(), expiry, "the expiry of the served certificate")


def warnings_come_ahead(world):
    """Warnings begin 14 days ahead, or in the last quarter of a short lifetime"""
    expiry = world.renew(-2, 2)
    wait_for(lambda: world.metric("expiry") == expiry, PATIENCE_S, "the expiry in /metrics")
    equal(world.metric("warning"), expiry - DAY_S, "the start of the warnings")
    with world.reloading("the certificate expires in"):
        expiry = world.renew(-80, 10)
    world.nodes.stop()
    world.nodes.start()
    world.wait_status("CERTIFICATE EXPIRES")
    wait_for(lambda: world.metric("warning") == expiry - 14 * DAY_S, PATIENCE_S, "the start of the warnings")


def sighup_ends_no_daemon(world):
    """A node, and a control daemon with the cluster's own certificate, continue after SIGHUP"""
    world.daemons.stop(1)
    world.daemons.flags = ()
    world.daemons.start(1)
    world.wait_status(None)
    world.daemons.processes[1].send_signal(signal.SIGHUP)
    world.nodes.signal(1, signal.SIGHUP)
    world.nodes.quorate("log", "create", "after")
    equal((world.daemons.stop(1), world.nodes.stop()), (0, [0]), "the exit statuses")


if __name__ == "__main__":
    tap.run([an_expired_certificate_is_named, new_files_renew_it, a_bad_one_keeps_the_old, warnings_come_ahead, sighup_ends_no_daemon], make)
