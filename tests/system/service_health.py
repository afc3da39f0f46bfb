#!/usr/bin/env python3
"""Health of instances on real daemons: leases, and checks of upstreams that misbehave in every way."""

import contextlib
import glob
import os
import pathlib
import shutil
import socket
import socketserver
import ssl
import subprocess
import threading
import time

import services
import tap
from cluster import wait_for
from service_faults import names, register_all
from services import Upstream, health, lookup, register, renew, wait_health
from tap import check, equal

HEAD = b"HTTP/1.1 200 OK\r\n"


def http_check(path="/", **more):
    return {"kind": "http", "path": path, "interval_ms": 500, "timeout_ms": 500, **more}


class Rascal(socketserver.ThreadingTCPServer):
    """Misbehaves as the path of a request says."""

    daemon_threads = True
    request_queue_size = 512

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError, IndexError):
                path = self.request.recv(4096).split()[1].decode()
                self.server.paths.append(path)
                self.request.sendall({
                    "/ok": HEAD + b"Content-Length: 0\r\n\r\n",
                    "/half-header": HEAD + b"Content-Le",
                    "/half-header-hangs": HEAD + b"Content-Le",
                    "/half-body": HEAD + b"Content-Length: 9\r\n\r\nok",
                    "/endless": HEAD + b"\r\n" + b"x" * (1 << 20),
                    "/moved": b"HTTP/1.1 302 Found\r\nLocation: /elsewhere\r\nContent-Length: 0\r\n\r\n",
                }.get(path, b""))
                if path in ("/hangs", "/half-header-hangs", "/endless"):
                    self.request.recv(1)

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.port = self.server_address[1]
        self.paths = []
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *exception):
        self.shutdown()
        self.server_close()


@contextlib.contextmanager
def service(api, name):
    try:
        yield name
    finally:
        api.ask("delete", f"/v1/services/{name}")


def wait_cause(api, name, instance, words):
    def has_it():
        found = lookup(api, name)[instance]
        return found["health"] == "critical" and words in found["cause"]

    wait_for(has_it, 60, f"{name}/{instance} critical with '{words}'")


def log_end(daemons):
    return daemons.cluster.end("_services")


def a_lease_ends_returns_and_is_removed(daemons):
    """a TTL instance turns critical no sooner than its TTL, passes again at any daemon, and is removed"""
    api = daemons.api(1)
    with service(api, "lease") as name:
        register(api, name, "a", check={"kind": "ttl", "ttl_ms": 700}, remove_after_ms=0)
        for node in (1, 2):
            renewed = time.monotonic()
            equal(renew(daemons.api(node), name, "a").status, 200, f"a renewal at daemon {node}")
            state = health(api, name, "a")
            check(state == "passing" or time.monotonic() - renewed >= 0.7, "it passes after a renewal")
            wait_health(api, name, "a", "critical")
            check(time.monotonic() - renewed >= 0.7, "it was critical before its TTL had ended")
        register(api, name, "b", check={"kind": "ttl", "ttl_ms": 100}, remove_after_ms=1000)
        wait_health(api, name, "b", None)
        equal(renew(api, name, "b").problem, "no-such-instance", "renewing what was removed")
        equal(health(api, name, "a"), "critical", "the instance that is never removed")


def a_steady_state_writes_nothing(daemons):
    """renewals and passing checks leave the log as it is"""
    api = daemons.api(2)
    with service(api, "steady") as name, Upstream() as upstream:
        leases = names(name, "ttl", 200)
        register_all(api, leases, check={"kind": "ttl", "ttl_ms": 600000})
        register(api, name, "web", upstream.port, check=http_check(failures=100))
        wait_health(api, name, "web", "passing")

        def renew_all():
            equal(api.ask("post", "/v1/service-renewals", {"instances": leases}).json["renewed"], 200, "renewed")

        def is_quiet():
            """A daemon that a busy machine holds up may be doubted, which writes; so this gets several tries."""
            end, checks = log_end(daemons), len(upstream.requests)
            wait_for(lambda: renew_all() or len(upstream.requests) >= checks + 4, 60, "four checks")
            return log_end(daemons) == end

        renew_all()
        wait_for(is_quiet, 60, "renewals and checks without a record")


def checks_follow_an_upstream(daemons):
    """HTTP and TCP checks follow an upstream that fails, recovers and dies"""
    api = daemons.api(1)
    with service(api, "web") as name, Upstream() as upstream:
        register(api, name, "http", upstream.port, check=http_check("/health?deep=1"))
        register(api, name, "named", upstream.port, "localhost", check=http_check("/health?deep=1"))
        register(api, name, "tcp", upstream.port, check={"kind": "tcp", "interval_ms": 500})
        for instance in ("http", "named", "tcp"):
            wait_health(api, name, instance, "passing")
        equal({(one["method"], one["path"]) for one in upstream.requests}, {("GET", "/health?deep=1")}, "the requests")
        upstream.status = 503
        wait_cause(api, name, "http", "status 503")
        equal(health(api, name, "tcp"), "passing", "the TCP check of a port that is open")
        upstream.status = 200
        wait_health(api, name, "http", "passing")
        upstream.close()
        for instance in ("http", "named", "tcp"):
            wait_cause(api, name, instance, "refused the connection")


def each_failure_has_its_cause(daemons):
    """slow, endless, dying and half-spoken answers each get their cause, and no redirect is followed"""
    causes = {"hangs": "did not answer within 500 ms", "dies": "closed the connection without an answer",
              "half-header": "in the middle of its answer", "half-body": "in the middle of its answer",
              "half-header-hangs": "did not finish its answer within 500 ms", "moved": "status 302"}
    api = daemons.api(3)
    with service(api, "rascals") as name, Rascal() as rascal:
        for instance in (*causes, "endless"):
            register(api, name, instance, rascal.port, check=http_check("/" + instance))
        for instance, words in causes.items():
            wait_cause(api, name, instance, words)
        wait_health(api, name, "endless", "passing")
        check("/elsewhere" not in rascal.paths, "a check followed the redirect")


def hanging_instances_delay_no_other(daemons):
    """a new instance is checked while 90 checks hang"""
    api = daemons.api(1)
    with service(api, "crowd") as name, Rascal() as rascal, Upstream() as upstream:
        register_all(api, names(name, "hangs", 90), rascal.port, check=http_check("/hangs", interval_ms=60000, timeout_ms=60000))
        wait_for(lambda: len(rascal.paths) >= 90, 30, "all checks hang")
        register(api, name, "sound", upstream.port, check=http_check())
        wait_health(api, name, "sound", "passing", 25)


def a_name_is_held_against_the_allow_list(daemons):
    """a host name that resolves to a daemon's own port gets no connection"""
    api = daemons.api(1)
    with service(api, "inside") as name:
        register(api, name, "a", int(daemons.address(2).rsplit(":", 1)[1]), "localhost", check=http_check("/livez"))
        wait_cause(api, name, "a", "the daemon does not connect to")


def certificate(daemons, name):
    """The file of a new self-signed certificate for 127.0.0.1, with its key."""
    if not shutil.which("openssl"):
        raise tap.Skip("this needs openssl")
    pem = os.path.join(daemons.cluster.directory, f"{name}.pem")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                    f"/CN={name}", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", pem, "-out", pem],
                   check=True, capture_output=True)
    return pem


class Secure(Rascal):
    def __init__(self, pem):
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(pem)
        super().__init__()

    def get_request(self):
        connection, address = super().get_request()
        return self.context.wrap_socket(connection, server_side=True), address


def restart(daemons, **environment):
    daemons.close()
    os.environ.update(environment)
    daemons.start()
    daemons.wait_ready()


def https_checks_trust_what_calls_trust(daemons):
    """an HTTPS check passes only with a certificate that a call accepts"""
    pem = certificate(daemons, "upstream")
    api = daemons.api(1)
    with service(api, "secure") as name, Secure(pem) as secure:
        register(api, name, "signed", secure.port, scheme="https", check=http_check("/ok"))
        register(api, name, "plain", secure.port, check=http_check("/ok"))
        wait_cause(api, name, "signed", "unknown authority")
        wait_cause(api, name, "plain", "closed the connection")

        restart(daemons, QUORATE_SERVICES_CA=pem)
        register(api, name, "misnamed", secure.port, "localhost", scheme="https", check=http_check("/ok"))
        wait_health(api, name, "signed", "passing")
        wait_cause(api, name, "misnamed", "the certificate")
        equal(api.send("get", f"/v1/services/{name}/call/ok").status, 200, "a call to the instance that passes")


def https_checks_with_gnutls(daemons):
    """with libcurl's GnuTLS build, checks verify certificates without reading the authorities again, and notice a new `ca`"""
    def bytes_read():
        return sum(int(pathlib.Path(f"/proc/{process.pid}/io").read_text("ascii").split()[1]) for process in daemons.processes.values())

    libraries = glob.glob("/usr/lib/*/libcurl-gnutls.so.4")
    if not libraries:
        raise tap.Skip("this needs libcurl3-gnutls")
    directory = daemons.cluster.directory
    os.symlink(libraries[0], f"{directory}/libcurl.so.4")
    old, new = certificate(daemons, "old"), certificate(daemons, "new")
    ca = shutil.copy(old, f"{directory}/ca.pem")
    restart(daemons, QUORATE_SERVICES_CA=ca, LD_LIBRARY_PATH=directory)
    api = daemons.api(1)
    with service(api, "gnutls") as name, Secure(old) as first, Secure(new) as second:
        register(api, name, "old", first.port, scheme="https", check=http_check("/ok"))
        register(api, name, "misnamed", first.port, "localhost", scheme="https", check=http_check("/misnamed"))
        register(api, name, "new", second.port, scheme="https", check=http_check("/ok"))
        wait_health(api, name, "old", "passing")
        for instance in ("misnamed", "new"):
            wait_cause(api, name, instance, "the certificate")
        equal((set(first.paths), second.paths), ({"/ok"}, []), "the requests that arrived")
        equal(api.send("get", f"/v1/services/{name}/call/ok").status, 200, "a call")
        before, checks = bytes_read(), len(first.paths)
        wait_for(lambda: len(first.paths) >= checks + 4, 60, "four more rounds of checks")
        check(bytes_read() - before < 200 << 10, f"the daemons read {bytes_read() - before} bytes")  # less than the system's authorities

        os.replace(shutil.copy(new, f"{ca}.next"), ca)
        wait_health(api, name, "new", "passing")
        wait_health(api, name, "old", "critical")
        equal(api.send("get", f"/v1/services/{name}/call/ok").status, 200, "a call with the new authority")


@contextlib.contextmanager
def make():
    """The daemons' environment names a proxy that never answers, so every passing check shows that it is ignored."""
    with socket.create_server(("127.0.0.1", 0)) as proxy:
        os.environ["http_proxy"] = os.environ["https_proxy"] = f"http://127.0.0.1:{proxy.getsockname()[1]}"
        os.environ["no_proxy"] = os.environ["NO_PROXY"] = ""
        with services.running({"services": {"allow": "127.0.0.1/32"}}) as daemons:
            yield daemons


if __name__ == "__main__":
    tap.run([a_lease_ends_returns_and_is_removed, a_steady_state_writes_nothing, checks_follow_an_upstream,
             each_failure_has_its_cause, hanging_instances_delay_no_other, a_name_is_held_against_the_allow_list,
             https_checks_trust_what_calls_trust, https_checks_with_gnutls], make)
