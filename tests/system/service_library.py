#!/usr/bin/env python3
"""quorate_service.h, through the shared library: in an open and in a secured cluster, while daemons fail, and against
mock daemons for what a real one does rarely. The structures here are a copy, so a change of their layout fails."""

import concurrent.futures
import contextlib
import ctypes
import json
import os
import ssl
import subprocess
import tempfile
from ctypes import POINTER, byref, c_char_p, c_size_t, c_uint32, c_uint64, c_void_p

import services
import tap
import callers  # after tap, which finds the module cluster
import upstreams
from cluster import wait_for
from service_cli import all_addresses, free_port, without
from tap import check, equal

OK, BUSY, TIMED_OUT, AGAIN, MALFORMED, STALE, DENIED, TOO_LARGE, CONFIG, NOT_FOUND, UNSUPPORTED, IO = 0, 1, 4, 5, 6, 11, 14, 15, 17, 19, 22, 25
NEVER = 2**64 - 1
LIBRARY = os.path.join(tap.BUILD, "dataplane/client/libquorate.so")
LIST, IS_WELL = POINTER(c_char_p), ctypes.CFUNCTYPE(ctypes.c_bool, c_void_p)


def fields(*groups):
    return [("size", c_size_t), *((name, kind) for kind, names in groups for name in names.split())]


class Instance(ctypes.Structure):
    _fields_ = fields((c_char_p, "service id address"), (c_uint32, "port weight"), (c_char_p, "scheme zone"),
                      (LIST, "tags metadata"), (c_char_p, "check check_path"), (c_uint32, "interval_ms ttl_ms"),
                      (c_uint64, "remove_after_ms"), (IS_WELL, "is_well"), (c_void_p, "user"), (c_char_p, "health cause"))


class Lookup(ctypes.Structure):
    _fields_ = fields((c_char_p, "service"), (LIST, "tags"), (c_char_p, "zone health consistency"))


class LaterLookup(ctypes.Structure):
    _fields_ = [*Lookup._fields_, ("later", c_uint64)]


class Request(ctypes.Structure):
    _fields_ = fields((c_char_p, "service method path"), (LIST, "headers"), (c_char_p, "body"),
                      (c_size_t, "body_bytes response_max_bytes"), (c_uint64, "timeout_ms"))


lib = ctypes.CDLL(LIBRARY)
lib.quorate_reason.restype = lib.quorate_registration_id.restype = lib.quorate_response_header.restype = c_char_p
lib.quorate_response_body.restype = c_void_p
lib.quorate_instances_at.restype = POINTER(Instance)


def make(kind, **members):
    def convert(value):
        if isinstance(value, list):
            return (c_char_p * (len(value) + 1))(*map(convert, value))
        return value.encode() if isinstance(value, str) else value
    return byref(kind(**{"size": ctypes.sizeof(kind), **{name: convert(value) for name, value in members.items()}}))


def expect(error, wanted, cause=""):
    reason = lib.quorate_reason().decode()
    check(error == wanted and cause in reason, f"error {error}, and not {wanted} with {cause!r}: {reason}")


class Services:
    """A handle. Each method checks the error that it is told to expect, and the reason."""

    def __init__(self, error=OK, cause="", **settings):
        config, self.handle = c_void_p(), c_void_p()
        lib.quorate_config_create(byref(config))
        for name, value in settings.items():
            expect(lib.quorate_config_set(config, name.encode(), str(value).encode()), OK)
        expect(lib.quorate_services_open(config, byref(self.handle)), error, cause)
        lib.quorate_config_destroy(config)

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        lib.quorate_services_close(self.handle)

    def register(self, service, error=OK, cause="", **members):
        registration = c_void_p()
        instance = make(Instance, **{"service": service, "address": "127.0.0.1", "port": 80, **members})
        expect(lib.quorate_service_register(self.handle, instance, byref(registration)), error, cause)
        return registration

    def lookup(self, service, error=OK, cause="", kind=Lookup, **members):
        found = c_void_p()
        expect(lib.quorate_service_lookup(self.handle, make(kind, service=service, **members), byref(found)), error, cause)
        count = lib.quorate_instances_count(found) if found else 0
        result = [(one.id.decode(), one.port, [text.decode() for each in (one.tags, one.metadata) for text in texts(each)])
                  for one in (lib.quorate_instances_at(found, c_size_t(i)).contents for i in range(count))]
        lib.quorate_instances_free(found)
        return result

    def call(self, service, error=OK, cause="", **members):
        """Status, the header that names the instance, and the body."""
        response, size = c_void_p(), c_size_t()
        request = make(Request, service=service, body_bytes=len(members.get("body", "")), **members)
        expect(lib.quorate_service_call(self.handle, request, byref(response)), error, cause)
        if not response:
            return None
        body = lib.quorate_response_body(response, byref(size))
        result = (lib.quorate_response_status(response), lib.quorate_response_header(response, b"quorate-instance", c_size_t(0)),
                  ctypes.string_at(body, size.value))
        lib.quorate_response_free(response)
        return result


def texts(array):
    count = 0
    while array[count] is not None:
        count += 1
    return array[:count]


def no_new_dependency():
    """the library links neither libcurl nor Jansson"""
    needed = subprocess.run(["readelf", "-d", LIBRARY], check=True, capture_output=True, text=True).stdout
    check("libc.so" in needed and "curl" not in needed and "jansson" not in needed, needed)


def registering(daemons):
    """a program registers, finds and deregisters instances; what is wrong has a reason"""
    with Services(api=all_addresses(daemons)) as handle:
        one = handle.register("注文 ?", tags=["v2", "a&b"], metadata=["k", '"é"'], zone="east", ttl_ms=600000)
        equal(lib.quorate_registration_id(one), b"127.0.0.1:80", "the id")
        handle.register("注文 ?", id="б %", port=free_port(), check="tcp")
        equal(handle.lookup("注文 ?"), [("127.0.0.1:80", 80, ["a&b", "v2", "k", '"é"'])], "the passing instances")
        equal([len(handle.lookup("注文 ?", health="any", **more)) for more in ({}, {"tags": ["v2", "a&b"]}, {"zone": "west"})],
              [2, 1, 0], "instances by filter")
        expect(lib.quorate_service_deregister(one), OK)
        equal(list(services.lookup(daemons.api(2), "注文 ?")), ["б %"], "what is left")
        handle.register("bad", CONFIG, "port", port=70000)
        handle.register("bad", CONFIG, "UTF-8", zone=b"\xff")
        handle.register("bad", CONFIG, "needs a value", metadata=["k"])
        handle.register("", CONFIG, "service")
        handle.lookup("注文 ?", CONFIG, "sizeof", size=0)
        handle.lookup("注文 ?", UNSUPPORTED, "newer", LaterLookup, later=1)
        equal(len(handle.lookup("注文 ?", kind=LaterLookup, health="any")), 1, "instances for a later program")
        equal(handle.lookup("注文 ?", size=16, health="any"), [], "instances for a program that knows no health")
        ids = sorted(f"é {number}" for number in range(1100))
        for first in range(0, len(ids), 100):
            batch = [{"service": "many", "id": name, "address": "127.0.0.1", "port": 80} for name in ids[first:first + 100]]
            equal(daemons.api(1).send("post", "/v1/service-registrations", {"instances": batch}).status, 200, "a batch")
        equal([one[0] for one in handle.lookup("many")], ids, "the ids of all pages")
    equal(services.lookup(daemons.api(2), "注文 ?"), {}, "instances after the close")


def replacing(daemons):
    """a second registration of an id takes the first one's place; an instance may be kept for ever"""
    def renewers():
        return subprocess.run(f"cat /proc/{os.getpid()}/task/*/comm", shell=True, check=False, capture_output=True).stdout.count(b"quorate-renew")

    with Services(api=all_addresses(daemons)) as handle:
        first = handle.register("twice", ttl_ms=600000)
        for zone in "abc":
            instance = make(Instance, service="twice", address="127.0.0.1", port=80, zone=zone, ttl_ms=600000)
            expect(lib.quorate_service_register(handle.handle, instance, None), OK)
        last = handle.register("twice", id="127.0.0.1:80", ttl_ms=600000, remove_after_ms=NEVER)
        wait_for(lambda: renewers() == 1, 10, "one thread")
        expect(lib.quorate_registration_error(first), STALE, "replaced")
        expect(lib.quorate_service_deregister(first), OK)
        equal([one["remove_after_ms"] for one in services.lookup(daemons.api(2), "twice").values()], [0], "what the daemons keep")
        found = c_void_p()
        expect(lib.quorate_service_lookup(handle.handle, make(Lookup, service="twice"), byref(found)), OK)
        equal(lib.quorate_instances_at(found, c_size_t(0)).contents.remove_after_ms, NEVER, "what a lookup says")
        lib.quorate_instances_free(found)
        expect(lib.quorate_service_deregister(last), OK)
        equal(handle.lookup("twice"), [], "instances at the end")


def children(daemons):
    """a child of fork cannot use its parent's connections or end its registration, and a program that it runs has none"""
    def inherited():
        listing = subprocess.run(["ls", "-l", "/proc/self/fd"], close_fds=False, check=True, capture_output=True, text=True).stdout
        with open("/proc/net/tcp", encoding="ascii") as table:
            return {line.split()[9] for line in table if f"socket:[{line.split()[9]}]" in listing}

    before = inherited()
    with Services(api=all_addresses(daemons)) as handle:
        registration = handle.register("parent", ttl_ms=600000)
        child = os.fork()
        if child == 0:
            status = 1
            try:
                for method in (handle.lookup, handle.call, handle.register):
                    method("parent", CONFIG, "fork")
                expect(lib.quorate_registration_error(registration), CONFIG, "fork")
                expect(lib.quorate_service_deregister(registration), OK)
                lib.quorate_services_close(handle.handle)
                with Services(api=all_addresses(daemons)) as own:
                    status = len(own.lookup("parent")) - 1
            finally:
                os._exit(status)
        equal((os.waitpid(child, 0)[1], len(handle.lookup("parent")), inherited()), (0, 1, before), "status, instances and connections")


def calling(daemons):
    """calls carry any bytes, from many threads; an instance's status is no error, and a daemon's is"""
    with Services(api=all_addresses(daemons)) as handle:
        with contextlib.closing(upstreams.Scripted(upstreams.fine)) as upstream:
            handle.register("echo", id="a", port=upstream.port)
            bodies = [bytes(range(256)) * number for number in range(1, 200)] + [b"\0" * (8 << 20)]
            with concurrent.futures.ThreadPoolExecutor(20) as pool:
                check(list(pool.map(lambda body: handle.call("echo", body=body), bodies)) == [(200, b"a", body) for body in bodies], "echoes")
            handle.call("echo", TOO_LARGE, "response_max_bytes", body="12345", response_max_bytes=4)
        with services.Upstream() as upstream:
            handle.register("echo", id="a", port=upstream.port)
            upstream.status = 503
            status, _, body = handle.call("echo", method="PATCH", path="/x?y=1", headers=["X-One: 1"], body="tea")
            got = json.loads(body)
            equal((status, got["method"], got["path"], got["headers"]["x-one"], got["headers"].get("content-type"), len(upstream.requests)),
                  (503, "PATCH", "/x?y=1", "1", None, 1), "the call")
            equal(handle.call("echo", method="HEAD"), (503, b"a", b""), "HEAD")
        handle.call("echo", IO, "'a'")
        handle.call("nothing", NOT_FOUND, "nothing", response_max_bytes=1)
        for wrong in ({"path": "/a b"}, {"method": "GET /"}, {"headers": ["X: 1\r\nY: 2"]}, {"headers": ["Content-Length: 1"]}):
            handle.call("echo", CONFIG, **wrong)
        with contextlib.closing(upstreams.Scripted(upstreams.silent)) as upstream:
            handle.register("slow", id="a", port=upstream.port)
            handle.call("slow", TIMED_OUT, timeout_ms=200)
        with contextlib.closing(upstreams.Scripted(upstreams.says("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf"))) as upstream:
            handle.register("half", id="a", port=upstream.port)
            handle.call("half", IO, "broke off", timeout_ms=10000)
            equal(len(upstream.requests), 1, "requests at an instance that sends half an answer")
        lib.quorate_service_deregister(handle.register("empty"))
        handle.call("empty", BUSY, "empty")


def renewing(daemons):
    """renewals outlast a daemon that hangs and one that dies, bring a removed instance back, and obey is_well"""
    api, well = daemons.api(3), [True]
    is_well = IS_WELL(lambda _: well[0])

    def outlast_ttl(name):
        services.register(api, "clock", name, check={"kind": "ttl", "ttl_ms": 5000})
        services.wait_health(api, "clock", name, "critical")

    with Services(api=all_addresses(daemons)) as handle, services.Upstream() as upstream:
        registration = handle.register("kept", id="a", port=upstream.port, ttl_ms=4000, is_well=is_well)
        with without(daemons, 1, hangs=True):
            outlast_ttl("hung")
            equal(handle.call("kept", body="once")[0], 200, "a call")
        with without(daemons, 2):
            equal((handle.call("kept", body="once")[0], len(upstream.requests)), (200, 2), "a call, and requests so far")
            outlast_ttl("dead")
        equal([step["health"] for step in api.get(services.path("kept", "a"))["history"]], ["passing"], "its history")
        services.deregister(api, "kept", "a")
        services.wait_health(api, "kept", "a", "passing")
        well[0] = False
        services.wait_health(api, "kept", "a", "critical")
        expect(lib.quorate_registration_error(registration), AGAIN, "is_well")
        well[0] = True
        wait_for(lambda: lib.quorate_registration_error(registration) == OK, 60, "a renewal")
        services.wait_health(api, "kept", "a", "passing")


@contextlib.contextmanager
def mocks(*scripts):
    made = [upstreams.Scripted(script) for script in scripts]
    try:
        yield ",".join(f"127.0.0.1:{mock.port}" for mock in made), made
    finally:
        for mock in made:
            mock.close()


def as_instance(wire):
    wire.body()
    wire.answer(headers="Quorate-Instance: a\r\n")


def never_twice():
    """a POST that a dying daemon has taken is not sent again; a GET is, and so is what a daemon has refused"""
    def dies(wire):
        wire.body()
        if "/first" in str(wire.line):
            return wire.answer(headers="Quorate-Instance: a\r\n")
        return False

    for members, error, counts in ({"body": "once"}, IO, [2, 0]), ({}, OK, [3, 1]):
        with mocks(dies, as_instance) as (api, made), Services(api=api) as handle:
            handle.call("s", path="/first")  # libcurl repeats a request whose connection was reused
            handle.call("s", error, **members)
            equal([len(mock.requests) for mock in made], counts, "requests at the two")
    ending = json.dumps({"type": "/problems/ending", "detail": "it ends"})
    with mocks(lambda wire: (wire.body(), wire.answer(ending, 503)), as_instance) as (api, made), Services(api=api) as handle:
        for _ in range(3):
            handle.call("s", body="once")
        equal([len(mock.requests) for mock in made], [1, 3], "requests at the two")
    with mocks(upstreams.fine) as (api, _), Services(api=api) as handle:
        handle.lookup("s", MALFORMED, "check the setting api")
    with Services(api=api, timeout_ms=300) as handle:
        handle.lookup("s", TIMED_OUT, api)


def refusals_are_final():
    """a daemon's 401 or 403 ends a request at once, although another daemon is down"""
    for status, problem in (401, "unauthorized"), (403, "not-confidential"):
        refusal = json.dumps({"type": f"/problems/{problem}", "detail": "the daemon's reason"})
        with tempfile.TemporaryDirectory() as empty, mocks(lambda wire, r=refusal, s=status: (wire.body(), wire.answer(r, s))) as (api, made):
            with Services(api=f"{empty}/control.sock,{api}", timeout_ms=3000) as handle:
                handle.lookup("s", DENIED)
            equal(len(made[0].requests), 1, "requests")


def fresh_tokens():
    """a client's token is replaced before it expires, and when a daemon refuses it"""
    tokens, revoked = [], set()

    def daemon(wire):
        wire.body()
        if "/oauth/token" in str(wire.line):
            tokens.append(f"t{len(tokens)}")
            return wire.answer(json.dumps({"access_token": tokens[-1], "expires_in": 2 if len(tokens) == 1 else 900}))
        return wire.answer('{"instances": []}', 401 if wire.get("authorization").split()[1] in revoked else 200)

    with mocks(daemon) as (api, _), Services(api=api, client_id="c", client_secret="s") as handle:
        wait_for(lambda: handle.lookup("s") or len(tokens) == 2, 60, "the second token")
        handle.lookup("s")
        equal(len(tokens), 2, "tokens while the second is young")
        revoked.add("t1")
        handle.lookup("s")
        equal(len(tokens), 3, "tokens after a refusal")


def over_tls(daemons):
    """over TLS, the library and `service call` show a token only to a daemon whose certificate the named authority signed"""
    paths = {name: os.path.join(daemons.cluster.directory, f"{name}.pem") for name in ("good", "other")}
    for path in paths.values():
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=test", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", path + ".key", "-out", path], check=True, capture_output=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(paths["good"], paths["good"] + ".key")
    with contextlib.closing(upstreams.Scripted(as_instance, context)) as mock:
        api = f"127.0.0.1:{mock.port}"
        for name, error, status, count in ("other", CONFIG, 1, 0), ("good", OK, 0, 2):
            with Services(api=api, ca=paths[name], token="t") as handle:
                handle.call("s", error)
            done = daemons.cluster.quorate("service", "call", "s", "--api", api, "--ca", paths[name], check=False)
            equal((done.returncode, len(mock.requests)), (status, count), f"{name}: {done.stderr}: exit code and requests")
            check(status == 0 or b"--ca" in done.stderr, f"it said {done.stderr}")
        with Services(api=api, ca=paths["other"], token="t") as handle:
            handle.call("s", CONFIG)
            os.replace(paths["good"], paths["other"])
            handle.call("s", OK)  # The next connection reads the replaced authority.


def secured():
    """in a secured cluster: a client's secret, a token file, the key, a local node and the socket; others are denied"""
    with callers.site() as site, services.Upstream() as upstream:
        api = all_addresses(site.daemons)
        site.nodes.quorate("role", "create", "shop", "--register", "shop*", "--lookup", "shop*", "--call", "shop*")
        credentials, token_file = (os.path.join(site.nodes.directory, name) for name in ("shop.credentials", "token"))

        def write(path, text):
            with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="utf-8") as out:
                out.write(text)

        write(credentials, f"api = {api}\nclient_id = shop\nclient_secret = {site.client('shop', 'shop')}\n")
        write(token_file, site.user("ann", "shop").split()[1])
        for name, owner, settings in [
                ("shop1", "client:shop", {"credentials": credentials}),
                ("shop2", "user:ann", {"api": api, "token_file": token_file}),
                ("shop3", f"uid:{os.geteuid()}", {"api": api, "key_file": site.nodes.key_file}),
                ("shop4", f"uid:{os.geteuid()}", {"endpoints": site.nodes.endpoints(), "cluster": site.nodes.name}),
                ("shop5", f"uid:{os.geteuid()}", {"api": site.socket_path()})]:
            with Services(**settings) as handle:
                handle.register(name, port=upstream.port, ttl_ms=600000)
                equal((len(handle.lookup(name)), handle.call(name)[0], site.local().get(f"/v1/services/{name}")["owner"]),
                      (1, 200, owner), f"{name}: instances, status and owner")
        with Services(api=api, token_file=token_file) as handle:
            handle.register("shop1", DENIED, "client:shop")
            handle.call("pay", DENIED)
            write(token_file, "garbled")
            handle.lookup("shop2", DENIED)
        for settings in ({}, {"client_id": "shop", "client_secret": "wrong"}):
            with Services(api=api, **settings) as handle:
                handle.lookup("shop1", DENIED)
                handle.call("shop1", DENIED)
        site.daemons.kill(1)
        with Services(credentials=credentials) as handle:
            handle.register("shop1", port=upstream.port)
            said = site.nodes.quorate("service", "call", "shop1", "--credentials", credentials, stdin=subprocess.DEVNULL).stdout
            equal(json.loads(said)["method"], "GET", "the command line's call with the same file")


if __name__ == "__main__":
    for variable in ("QUORATE_API", "QUORATE_CREDENTIALS"):
        os.environ.pop(variable, None)
    tap.run([no_new_dependency, registering, replacing, children, calling, renewing, never_twice, refusals_are_final, fresh_tokens,
             over_tls, secured], services.running)
