#!/usr/bin/env python3
"""Who gets in at the control daemons of a secured cluster, and who does not."""

import contextlib
import os
import shutil
import stat
import subprocess
import sys
import time

import tap
import callers
import cluster
import contract
import services
from tap import check, diag, equal
from tokens import basic, hs256

ROLES = {"watcher": ["nodes:read"], "owner": ["logs:admin:orders*"], "neighbour": ["logs:append,read,admin:demo"],
         "auditor": ["audit:read"], "registrar": ["identity:read"], "idle": ["services:read,admin"],
         "provider": ["services:register:orders*"], "customer": ["services:read,call:orders"],
         "rival": ["services:read,register,call:billing"]}
SUBJECTS = {"admin", "operator", "writer", "reader", *ROLES}
# Who passes a rule, for the log "orders", an operation on it, and the service "orders".
SEE = {"admin", "operator", "writer", "reader", "watcher", "owner"}
PASS = {"public": SUBJECTS | {None}, "probe": SUBJECTS | {None}, "anybody": SUBJECTS, "subject": SUBJECTS,
        "ticket": SUBJECTS, "nodes:read": {"admin", "operator", "watcher"}, "nodes:admin": {"admin", "operator"},
        "log:see": SEE, "operation:see": SEE, "log:alter": {"admin", "operator", "owner"},
        "log:delete": {"admin", "operator", "owner"}, "log:trim": {"admin", "operator", "owner"},
        "log:transact": {"admin", "writer", "neighbour"},
        "offsets:see": {"admin", "operator", "writer", "reader", "watcher"}, "consumer-group:delete": {"admin", "writer"},
        "log:create": {"admin", "operator", "owner"}, "log:admin": {"admin", "operator", "owner"},
        "log:append": {"admin", "writer"}, "log:read": {"admin", "writer", "reader"},
        "lag:see": {"admin", "operator", "writer", "reader", "watcher"}, "consumer-group:consume": {"admin", "writer"},
        "members:admin": {"admin", "operator", "owner"}, "operation:admin": {"admin", "operator", "owner"},
        "identity:read": {"admin", "registrar"}, "identity:admin": {"admin"}, "gateway": set(),
        "audit:read": {"admin", "operator", "auditor"}, "service:read": {"admin", "operator", "idle", "customer"},
        "service:register": {"admin", "operator", "idle", "provider"}, "service:call": {"admin", "customer"}}
# A route that needs no subject has to be named here, too.
OPEN = {"/", "/assets/{file}", "/assets/{folder}/{name}", "/openapi.json", "/livez", "/readyz", "/v1/login",
        "/.well-known/oauth-authorization-server", "/oauth/jwks", "/oauth/authorize", "/oauth/token", "/oauth/revoke",
        "/oauth/introspect", "/soap", "/v1/join"}
ISSUER = {"name": "corp", "url": "https://id.example", "audience": "quorate", "secret": "s" * 40,
          "mappings": [{"value": "staff", "role": "operator"}]}


def external(key=ISSUER["secret"], **claims):
    claims = {"iss": ISSUER["url"], "aud": "quorate", "sub": "kim", "iat": int(time.time()),
              "exp": int(time.time()) + 600, "roles": ["staff", "admin"], **claims}
    return "Bearer " + hs256(key, claims)


@contextlib.contextmanager
def furnished():
    """With a user for each role, and with something for each {...} of a path."""
    with callers.site() as site, services.Upstream() as upstream:
        for name, grants in ROLES.items():
            site.role(name, *grants)
        site.tokens = {name: site.user(name, name) for name in sorted(SUBJECTS)}
        site.change("post", "/v1/issuers", ISSUER)
        site.client("spare")
        site.change("put", "/v1/logs/orders/consumer-groups/billing", {"to": "start"})
        other = site.nodes.leader("orders") % 3 + 1
        operation = site.change("post", "/v1/logs/orders/members", {"verb": "transfer", "nodes": [other]})["id"]
        cluster.wait_for(lambda: site.local().get(f"/v1/operations/{operation}")["state"] == "done", 60, "the transfer")
        site.values = {**contract.assets(site.api()), "group": 1, "node": 2, "log": "orders", "operation": operation,
                       "user": "idle", "client": "spare", "role": "idle", "issuer": "corp", "consumer_group": "billing",
                       **services.contract_values(site.local(), upstream)}
        yield site


def try_route(api, route, values):
    """As a dry run, where there is one."""
    path, method, operation, parameters = route
    url = contract.fill(path, values) + contract.NEEDED.get(path, "")
    if any(parameter["name"] == "dry_run" for parameter in parameters):
        url += "?dry_run=1"
    body = {"log": "orders2"} if path == "/v1/logs" and method == "post" else None
    return contract.when_ready(path, api.ask, method, url, body or contract.empty_body(operation), callers.PAGE)


def matrix(site):
    """Every route admits the roles of its rule, and refuses all others."""
    apis = {name: site.api(site.tokens.get(name)) for name in [None, *SUBJECTS]}
    routes = list(apis[None].description.operations())
    equal({route[0] for route in routes if route[2]["x-rule"] in ("public", "probe", "login", "oauth")}, OPEN,
          "routes that need no subject")
    routes = [route for route in routes if route[2]["x-rule"] not in ("login", "oauth")]
    for route in routes:
        rule = route[2]["x-rule"]
        check(route[0] != "/v1/archive" or route[1] == "get" or rule == "identity:admin", "enabling and disabling the archive differ")
        is_query = route[2]["operationId"] == "queryMachine"  # It needs a body.
        check(route[1] == "get" or is_query or not rule.endswith((":read", ":see")), f"{route[:2]} changes, by the rule {rule}")
        for name, api in apis.items():
            answer = try_route(api, route, site.values)
            what = f"{name}: {route[1]} {route[0]} ({rule}): {answer}"
            # Without a service in the request, a right on any service passes the gate.
            unnamed = rule.startswith("service:") and "{service}" not in route[0] and route[0] not in contract.NEEDED
            if name in PASS[rule] or (unnamed and name == "rival"):
                check(answer.problem == "not-owner" or answer.status < 500 and answer.status not in (401, 403) or
                      answer.type == "text/xml", what)
            else:
                equal(answer.problem, "forbidden" if name else "no-credentials", what)
                equal(answer.headers["WWW-Authenticate"],
                      'Bearer realm="quorate"' + (', error="insufficient_scope"' if name else ""), what)
    diag(f"{len(routes)} routes, {len(apis)} callers")


def description(site):
    """With credentials, all routes answer as they are described."""
    for test in contract.TESTS:
        if test is not contract.strangers:
            test(site.holder(), site.values)


def whoami(site):
    """Each kind of credentials stands for its subject, at any daemon."""
    uid = f"uid:{os.geteuid()}"
    for api, wanted in [(site.local(2), (uid, ["admin"], "socket")), (site.holder(3), (uid, ["admin"], "key")),
                        (site.api(site.user("new", "reader"), 2), ("user:new", ["reader"], "token")),
                        (site.api(external(), 3), ("corp:kim", ["operator"], "issuer"))]:
        told = api.get("/v1/whoami")
        equal((told["subject"], told["roles"], told["via"]), wanted, "whoami")
    equal(site.local().ask("get", "/v1/whoami", headers=contract.PROXIED).problem, "no-credentials", "behind a proxy")
    equal(site.local().get("/v1/status")["control"]["mode"], "required", "the mode in the status")
    text = site.local().get("/v1/nodes/2/config")["config"]
    check("[security]" in text and "mode = required" in text and site.nodes.keys()[0] not in text, text)


def bad_credentials(site):
    """What is forged, expired, or meant for something else is refused as RFC 6750 says."""
    secret = site.client("shop", "admin")
    shop = site.api(basic("shop", secret), 2)
    granted = shop.ask("post", "/v1/tickets")
    equal(granted.status, 200, "a ticket for a client's secret")
    equal(shop.get("/v1/whoami")["subject"], "client:shop", "the secret at another route")
    own = site.key_pass()
    head, claims, _ = site.tokens["admin"].split(".")
    for what, header in {
            "no token": "Bearer x", "another scheme": "Digest x", "nothing": "Bearer",
            "another's signature": f"{head}.{claims}.{site.tokens['reader'].split('.')[2]}",
            "a ticket without its session key": f"Bearer qk.{(own[:4] + bytes(32) + own[36:]).hex()}",
            "a client's pass": f"Bearer qk.{granted.body.hex()}", "another key": external(key="t" * 40),
            "expired": external(exp=int(time.time()) - 60), "another audience": external(aud="shop"),
            "another issuer": external(iss="https://other.example"), "a line end": external(sub="a\nb")}.items():
        answer = site.api(header).ask("get", "/v1/whoami")
        equal(answer.problem, "bad-credentials", what)
        check('error="invalid_token"' in answer.headers["WWW-Authenticate"], what)
    for name, given in [("shop", secret[:-1]), ("nobody", secret), ("quorate-cli", "")]:
        answer = site.api(basic(name, given)).ask("post", "/v1/tickets")
        equal((answer.problem, answer.headers["WWW-Authenticate"]), ("bad-credentials", 'Basic realm="quorate"'), name)


def tickets(site):
    """A ticket lives no longer than its token, and can be narrowed when the rights do not fit."""
    def life_ms(api, query=""):
        answer = api.ask("post", "/v1/tickets" + query)
        equal(answer.status, 200, repr(answer))
        return int.from_bytes(answer.body[:4], "little")

    check(3500_000 < life_ms(site.local()) <= 3600_000, "ticket_life")
    check(life_ms(site.api(site.token("user:writer", 120))) <= 120_000, "a short token")
    site.role("many", *(f"logs:read:{'log' * 10}{number}" for number in range(12)))
    many = site.api(site.user("many", "many"))
    equal(many.ask("post", "/v1/tickets").problem, "too-many-rights", "all of them")
    life_ms(many, f"?logs={'log' * 10}1,{'log' * 10}2")
    equal(many.ask("post", "/v1/tickets?logs=a,*").problem, "bad-name", "a pattern")


def lists(site):
    """Lists, events and probes show a caller only what it may see."""
    for name, logs, operations in [("watcher", ["demo", "orders"], 1), ("owner", ["orders"], 1),
                                   ("neighbour", ["demo"], 0), ("idle", [], 0)]:
        api = site.api(site.tokens[name])
        equal([log["log"] for log in api.get("/v1/logs")["logs"]], logs, f"logs of {name}")
        equal(len(api.get("/v1/operations")["operations"]), operations, f"operations of {name}")
    for name, wanted in [("admin", {"name": "spare", "secret": "(hidden)"}), ("operator", {})]:
        events = site.api(site.tokens[name]).ask("get", "/v1/events?from=0", headers=callers.PAGE).json["events"]
        args = next(event["args"] for event in events if event["type"] == "client.create")
        equal({key: args[key] for key in ("name", "secret") if key in args}, wanted, f"an event for {name}")


def idempotency(site):
    """A record names its subject, and an Idempotency-Key is that subject's alone."""
    key = {"Idempotency-Key": "one"}
    for name, log, node in [("owner", "orders-a", 1), ("operator", "orders-b", 1), ("owner", "orders-a", 2)]:
        answer = site.api(site.tokens[name], node).ask("post", "/v1/logs", {"log": log}, key)
        equal((answer.status // 100, answer.json.get("log")), (2, log), f"{name}: {answer}")
    events = site.local(2).ask("get", "/v1/events?from=0&limit=1000", headers=callers.PAGE).json["events"]
    equal([(event["by"], event["outcome"]["repeated"]) for event in events if event["type"] == "log.create"],
          [("user:owner", False), ("user:operator", False), ("user:owner", True)], "the records")


def streams(site):
    """A stream ends when its caller loses the right, and shows nothing that came later."""
    for number, (method, path, body) in enumerate([("patch", "/v1/users/{}", {"roles": []}),
                                                   ("delete", "/v1/users/{}", None),
                                                   ("post", "/v1/tokens/revoke", {"subject": "user:gone2"})]):
        api = site.api(site.user(f"gone{number}", "operator"), 2)
        api.get("/v1/status?fresh=1")
        with callers.stream(api, "/v1/events") as events, callers.stream(api, "/v1/audit") as audit:
            equal((events.status, audit.status), (200, 200), "the streams")
            site.change(method, path.format(f"gone{number}"), body)
            equal(list(callers.events_of(events)), [], "events after the loss")
            audit.read()
    with callers.stream(site.api(external()), "/v1/events") as events:
        equal(events.status, 200, "the stream of an external subject")
        site.change("patch", "/v1/issuers/corp", {"secret": "t" * 40})
        equal(list(callers.events_of(events)), [], "events after its issuer got another secret")
    site.change("patch", "/v1/issuers/corp", {"secret": ISSUER["secret"]})


def revocation(site):
    """Taking a right away stops a producer; a daemon that replays its log takes no revocation back."""
    site.role("orders", "logs:append:orders")
    with site.append_as("till", site.client("till", "orders"), "orders") as producer:
        def has_stopped():
            with contextlib.suppress(BrokenPipeError):
                producer.stdin.write(b"sold\n")
            return producer.poll() is not None

        before = site.nodes.end("orders")
        cluster.wait_for(lambda: has_stopped() or site.nodes.end("orders") > before, 60, "records")
        equal(producer.poll(), None, "the producer's end")
        begun = time.monotonic()
        site.change("delete", "/v1/clients/till")
        cluster.wait_for(has_stopped, 60, "the producer stops")
        diag(f"stopped {time.monotonic() - begun:.2f} s after the request: {producer.stderr.read().decode()}")
        check(producer.returncode != 0, "its exit code")
    equal(site.local(3).ask("get", "/v1/clients/till?fresh=1").status, 404, "the client")
    policy = cluster.wait_for(lambda: (one := site.administer(3, "policy get")) == site.administer(1, "policy get")
                              and one, 60, "the same policy")
    check(":" in policy, policy)
    equal(site.daemons.stop(3), 0, "the daemon's exit code")
    for name, mode in [("", 0o700), ("state", 0o600)]:
        equal(stat.S_IMODE(os.stat(f"{site.nodes.data(3)}-control/{name}").st_mode), mode, f"the mode of '{name}'")
    shutil.rmtree(site.nodes.data(3) + "-control")
    site.daemons.start(3)

    def is_ready():
        equal(site.administer(3, "policy get"), policy, "the policy during the replay")
        return site.api(node=3).ask("get", "/readyz").status == 200

    cluster.wait_for(is_ready, 60, "daemon 3 of use")


def local_users(site):
    """The Unix socket opens to other local users once one of them is a user."""
    if os.geteuid() != 0:
        raise tap.Skip("only root can be somebody else")

    def ask(uid, path):
        program = ("import socket, sys; s = socket.socket(socket.AF_UNIX); s.connect('control-1.sock'); "
                   f"s.sendall(b'GET {path} HTTP/1.0\\r\\n\\r\\n'); print(s.makefile().read())")
        return subprocess.run([shutil.which("python3", path=os.defpath) or sys.executable, "-c", program], user=uid,
                              cwd=os.path.dirname(site.socket_path()), capture_output=True, check=True, text=True,
                              timeout=60).stdout

    def wait_mode(mode):
        cluster.wait_for(lambda: stat.S_IMODE(os.stat(site.socket_path()).st_mode) == mode, 60, f"mode {mode:o}")

    wait_mode(0o600)
    site.change("post", "/v1/users", {"name": "local", "uid": 60001, "roles": ["watcher"]})
    wait_mode(0o666)
    os.chmod(os.path.dirname(site.socket_path()), 0o711)
    check('"subject":"user:local"' in ask(60001, "/v1/whoami"), "the user")
    check(" 200 " in ask(60001, "/v1/status"), "its role")
    check("uid:60002 lacks the right" in ask(60002, "/v1/status"), "another one")
    site.change("delete", "/v1/users/local")
    wait_mode(0o600)


def rotation(site):
    """An issuer's secret follows a rotation of the cluster's key, and tokens outlive it."""
    def wait_keys(count):
        return cluster.wait_for(lambda: (nodes := site.local().get("/v1/security")["nodes"]) and
                                {node["key_count"] for node in nodes} == {count} and nodes[0]["key"], 60, "the keys")

    old, new = site.nodes.keys()[0], cluster.new_key()
    site.nodes.write_keys(old, new)
    old_id = wait_keys(2)
    equal(site.local().get("/v1/security")["keys_needed"], [old_id], "before")
    site.nodes.write_keys(new, old)
    cluster.wait_for(lambda: old_id not in site.local().get("/v1/security")["keys_needed"], 60, "sealed anew")
    site.nodes.write_keys(new)
    equal([wait_keys(1)], site.local().get("/v1/security")["keys_needed"], "after")
    for header in (external(), site.tokens["admin"]):
        site.api(header, 2).get("/v1/status?fresh=1")


def warnings(site):
    """A deletion's refusal and warning name another log only to those who may see it."""
    leader = site.nodes.leader("_control")
    away = leader % 3 + 1
    for log in ("hidden", "orders-away"):
        site.change("post", "/v1/logs", {"log": log, "nodes": [away]})
    site.nodes.kill(away)
    owner, operator = (site.api(site.tokens[name], leader) for name in ("owner", "operator"))
    path = "/v1/logs/orders-away?confirm=orders-away&force=1"
    cluster.wait_for(lambda: b"hidden/0" in operator.ask("delete", path + "&dry_run=1").body, 60, "the operator's refusal")
    for query, status in (("", 409), ("&unchecked=1", 200)):
        answer = owner.ask("delete", path + query)
        check(answer.status == status and b"a log that you may not see" in answer.body and b"hidden" not in answer.body, repr(answer.body))
    site.nodes.start(away)
    site.nodes.wait_healthy()


def no_quorum(site):
    """Without a quorum credentials count only for a look at the nodes."""
    admin, holder = site.api(site.tokens["admin"]), site.holder()
    for node in (2, 3):
        site.nodes.kill(node)
    cluster.wait_for(lambda: admin.ask("get", "/v1/users").problem == "not-current", 60, "a token refused")
    equal(admin.ask("get", "/metrics").status, 200, "the metrics")
    for api in (admin, holder):
        equal(api.ask("post", "/v1/tickets").problem, "not-current", "a ticket")
    for api in (admin, holder, site.local()):
        equal(api.get("/v1/status")["healthy"], False, "the status")
    equal(site.api().ask("get", "/v1/status").problem, "no-credentials", "nobody")
    for api, tells in [(site.api(), False), (holder, True)]:
        cluster.wait_for(lambda api=api: api.ask("get", "/readyz").status == 503, 60, "not ready")
        equal(b"quorate status" in api.ask("get", "/readyz").body, tells, "the cause")
    site.nodes.start(2, 3)
    cluster.wait_for(lambda: admin.ask("get", "/v1/users").status == 200, 60, "the token taken again")


def steps():
    """An open cluster is secured step by step, by an admin, and only when all nodes are ready."""
    with callers.site(None) as site:
        nobody = site.api()

        def step(mode):
            return site.local().ask("put", "/v1/security", {"mode": mode})

        equal(site.api("Basic cHJveHk6MQ==").get("/v1/whoami")["subject"], None, "a header that is for a proxy")
        equal(step("both").problem, "no-key", "without a key")
        site.nodes.write_keys(cluster.new_key())
        cluster.wait_for(lambda: all(node["key"] for node in nobody.get("/v1/security")["nodes"]) and
                         site.local().get("/v1/whoami")["subject"], 60, "keys")
        check("mode 'off' on nodes 1,2,3" in step("required").json["detail"], "a jump")
        site.nodes.kill(3)
        check("no answer from node 3" in step("both").json["detail"], "with a node away")
        site.nodes.start(3)
        for mode in ("both", "required"):
            equal(nobody.ask("put", "/v1/balance", {"on": True}).status, 200, f"a change before {mode}")
            for api in (nobody, site.local()):
                equal(api.ask("put", "/v1/balance", {"on": True}, contract.PROXIED).problem, "not-local", "from afar")
            equal(site.api("Bearer x").ask("get", "/v1/status").problem, "bad-credentials", "what is shown")
            for method, path, body in [("put", "/v1/security", {"mode": mode}), ("post", "/v1/users", {"name": "eve"}),
                                       ("get", "/v1/users", None), ("get", "/v1/audit", None),
                                       ("post", "/v1/tickets", None)]:
                equal(nobody.ask(method, path, body).problem, "no-credentials", f"{method} {path} before {mode}")
            cluster.wait_for(lambda mode=mode: step(mode).status == 200, 60, mode)
            cluster.wait_for(lambda mode=mode: {node["mode"] for node in site.local().get("/v1/security")["nodes"]} ==
                             {mode}, 60, f"all nodes at {mode}")
        equal(step("both").problem, "mode-only-rises", "back")
        # A daemon that has lost its state, and finds no quorum to read it from.
        site.daemons.kill(1)
        shutil.rmtree(site.nodes.data(1) + "-control")
        site.nodes.kill_all()
        site.daemons.start(1)
        equal(nobody.ask("get", "/v1/status").problem, "not-current", "while the mode is not known")
        site.nodes.start(1)
        cluster.wait_for(lambda: nobody.ask("get", "/v1/status").problem == "no-credentials", 60, "the node's mode")
        check("required" in site.administer(1, "policy get"), "the node's policy")


if __name__ == "__main__":
    tap.run([matrix, description, whoami, bad_credentials, tickets, lists, idempotency, streams, revocation,
             local_users, rotation, warnings, no_quorum, steps], furnished)
