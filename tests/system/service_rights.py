#!/usr/bin/env python3
"""Services in a secured cluster: what each verb permits, the callee's token, and what the audit records."""

import contextlib
import http.client
import json
import subprocess
import time

import tap
import callers
import services
import upstreams
from cluster import wait_for, wait_for_data
from provider import part_of
from tap import check, equal

AT = {"address": "127.0.0.1", "port": 8080}


@contextlib.contextmanager
def secured():
    with callers.site() as site, services.Upstream() as upstream:
        site.upstream = upstream
        for arguments in (["shop", "--register", "заказ*", "--lookup", "заказ*"], ["buyer", "--call", "заказы"]):
            site.nodes.quorate("role", "create", *arguments)
        site.shop, site.buyer = site.api(site.user("shop", "shop")), site.api(site.user("buyer", "buyer"), 2)
        services.register(site.shop, "заказы", "a", upstream.port, check={"kind": "ttl", "ttl_ms": 600000})
        services.register(site.local(), "pay", "a", upstream.port)
        services.lookup(site.local(2), "pay")
        yield site


def call_path(service):
    return services.path(service).replace("/instances", "/call/x")


def verbs(site):
    """each verb permits its own requests, on the services of its pattern"""
    operator = site.api(site.user("op", "operator"))
    for name, api, method, path, status in [
            ("shop", site.shop, "put", services.path("заказы2", "a"), 201),
            ("shop", site.shop, "put", services.path("other", "a"), 403),
            ("shop", site.shop, "get", services.path("заказы"), 200),
            ("shop", site.shop, "get", services.path("pay"), 403),
            ("shop", site.shop, "get", call_path("заказы"), 403),
            ("buyer", site.buyer, "get", call_path("заказы"), 200),
            ("buyer", site.buyer, "get", call_path("pay"), 403),
            ("buyer", site.buyer, "get", services.path("заказы"), 403),
            ("buyer", site.buyer, "put", services.path("заказы", "b"), 403),
            ("operator", operator, "get", call_path("pay"), 403),
            ("operator", operator, "put", services.path("заказы2", "a"), 403),
            ("operator", operator, "delete", services.path("заказы2", "a"), 200),
            ("nobody", site.api(), "get", services.path("pay"), 401),
            ("nobody", site.api(), "get", call_path("pay"), 401)]:
        equal(api.send(method, path, AT if method == "put" else None).status, status, f"{name}: {method} {path}")
    for path in ("/v1/services", "/v1/service-monitor", "/v1/service-targets", "/monitor"):
        text = json.dumps(site.shop.send("get", path).json, ensure_ascii=False)
        check("заказы" in text and "pay" not in text, f"{path} shows shop {text}")
    equal(site.buyer.get("/v1/can-i?verb=call&service=pay")["allowed"], False, "can-i")
    check("yes" in site.nodes.quorate("auth", "can-i", "call", "services:заказы", "--as", "user:buyer").stdout.decode(),
          "quorate auth can-i")


def callee_token(site):
    """the callee gets a token that names the caller, that jose verifies, and that no daemon accepts"""
    header = site.buyer.send("get", call_path("заказы")).json["headers"]["authorization"]
    check(header != site.buyer.credentials["Authorization"], "the callee got the caller's own token")
    keys = site.api().get("/oauth/jwks")
    claims = json.loads(subprocess.run(["jose", "jws", "ver", "-i", header.split()[1], "-k", "-", "-O", "-"], check=True,
                                       input=json.dumps(keys).encode(), capture_output=True).stdout)
    equal((claims["sub"], claims["aud"], claims["roles"], claims["exp"] - claims["iat"]),
          ("user:buyer", f"quorate:{site.nodes.name}:service:заказы", ["buyer"], 60), "its claims")
    for path in ("/v1/whoami", call_path("заказы")):
        equal(site.api(header).send("get", path).status, 401, f"the callee's token at {path}")
    twins = {"user:twin": site.api(site.user("twin", "buyer"), 2), "user:buyer": site.buyer}
    for subject, api in twins.items():  # the same roles, at the same daemon
        token = api.send("get", call_path("заказы")).json["headers"]["authorization"]
        equal(part_of(token.split()[1])["sub"], subject, "whom the callee's token names")


def revocation(site):
    """a token that a daemon has just verified ends with its revocation"""
    api = site.api(site.user("brief", "buyer"))
    equal(api.send("get", call_path("заказы")).status, 200, "before")
    site.change("delete", "/v1/users/brief")
    equal(api.send("get", call_path("заказы")).status, 401, "after")


def running_calls(site):
    """a revocation ends the caller's running calls; the loss of the quorum ends none"""
    def begin(authorization):
        connection = stack.enter_context(contextlib.closing(site.api().connect()))
        connection.request("POST", "/v1/services/echo/call/", headers={"Authorization": authorization, "Transfer-Encoding": "chunked"})
        return stack.enter_context(connection.sock.dup()), stack.enter_context(connection.getresponse())

    site.nodes.quorate("role", "create", "listener", "--call", "echo")
    with contextlib.ExitStack() as stack:
        upstream = stack.enter_context(contextlib.closing(upstreams.Scripted(upstreams.echo)))
        services.register(site.local(), "echo", "a", upstream.port)
        (sock, kept), (_, revoked) = [begin(site.user(name, "listener")) for name in ("kept", "revoked")]
        site.change("delete", "/v1/users/revoked")
        check(upstream.ended.acquire(timeout=30), "the call continues")
        with contextlib.suppress(http.client.IncompleteRead):
            check(False, f"the answer looks complete: {revoked.read()}")
        for node in (2, 3):
            site.nodes.kill(node)
        wait_for(lambda: site.shop.send("get", "/v1/whoami").status == 503, 60, "a daemon that refuses tokens")
        time.sleep(2.5)  # for the next look at the caller's right
        sock.sendall(b"2\r\nok\r\n0\r\n\r\n")
        equal(kept.read(), b"ok", "the other call")


def audit(site):
    """the audit has registrations and refusals, but no renewals and no calls"""
    equal(services.renew(site.shop, "заказы", "a").status, 200, "a renewal")
    equal(site.local().send("post", call_path("pay"), {}).status, 200, "a call")
    site.upstream.status = 401
    equal(site.local().send("get", call_path("pay")).status, 401, "an instance's own refusal")
    site.upstream.status = 200
    services.register(site.shop, "заказы", "last один")

    def records():
        page = site.local().ask("get", "/v1/audit?limit=1000", headers=callers.PAGE).json
        return [record for record in page.get("records", []) if record["object"]]

    wait_for_data(lambda: any("/last" in record["object"] for record in records()), 60, "the registration in the audit")
    equal([record["object"] for record in records() if "/last" in record["object"]],
          ["/v1/services/заказы/instances/last%20один"], "names as text")
    routine = {record["result"] for record in records() if "/call/" in record["object"] or "/renew" in record["object"]}
    check("forbidden" in routine and "ok" not in routine, f"results of calls and renewals: {routine}")


if __name__ == "__main__":
    tap.run([verbs, callee_token, revocation, audit, running_calls], secured)
