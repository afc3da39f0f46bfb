#!/usr/bin/env python3
"""The habits of real identity providers and OAuth libraries, played on loopback beside one secured node."""

import contextlib
import json
import os
import time
import types

import services
import tap
from callers import Site
from controld import Daemons
from people import Person, Provider, follow
from provider import FORM
from tap import check, equal
from tokens import basic, hs256


@contextlib.contextmanager
def running():
    with (tap.small_cluster({"control": {"nodes": "1"}}, nodes=1, security="required") as nodes,
          Daemons(nodes) as daemons):
        nodes.start()
        daemons.start()
        site = Site(nodes, daemons)
        site.wait_ready()
        yield types.SimpleNamespace(site=site, grace=Person(nodes, "grace", "--api", f"http://{daemons.address(1)}"))


@contextlib.contextmanager
def trusted(on, name):
    with Provider(life_s=600) as provider:
        on.site.change("post", "/v1/issuers", {"name": name, "url": provider.url, "audience": "logs", "client_id": "cli", "claim": "groups",
                                               "secret": provider.SECRET, "mappings": [{"value": "dev", "role": "admin"}]})
        try:
            yield provider
        finally:
            on.site.change("delete", f"/v1/issuers/{name}")


def token_of(provider, typ="at+jwt", **claims):
    return hs256(provider.SECRET, {"iss": provider.url, "aud": "logs", "sub": "grace", "exp": time.time() + 600, **claims}, typ)


def audience(on):
    """a login passes a provider that demands a User-Agent, and names the audience"""
    with trusted(on, "corp") as provider:
        check("corp:grace" in on.grace.login(follow), "who she is")
        equal(provider.asked.get("audience"), "logs", "the audience")


def iss_parameter(on):
    """a login needs iss from a provider that announces it, or that is one of several; local users do not count"""
    def login(status):
        said = on.grace.login(follow, "--provider", "one", status=status)
        equal("RFC 9207" in said, status != 0, said)

    with trusted(on, "one") as one:
        for has_user in (False, True):
            if has_user:
                on.site.change("post", "/v1/users", {"name": "ada", "password": "a long password 123"})
            one.sends_iss = False
            login(0)
            with trusted(on, "two"):
                login(1)
                one.sends_iss = True
                login(0)
        one.sends_iss = False
        on.site.change("post", "/v1/issuers", {"name": "away", "url": f"{one.url}/away", "audience": "logs", "client_id": "cli"})
        login(1)
        on.site.change("delete", "/v1/issuers/away")
    with trusted(on, "one") as one:
        one.sends_iss, one.announces_iss = False, True
        login(1)


def refusals(on):
    """a refusal names the rule that the token broke"""
    with trusted(on, "corp") as provider:
        for token, wanted in [(token_of(provider, iss=f"{provider.url}/"), "final slash"), (token_of(provider, iss=None), "lacks exp, iss"),
                              (token_of(provider, "JWT"), "--type JWT"), (token_of(provider, "logout+jwt"), "not that of an access token"),
                              (token_of(provider, iss="http://gone", ctl=1), "key of the token is unknown"),
                              (token_of(provider, groups=["g" * 100] * 200), "fewer groups")]:
            answer = on.site.api(f"Bearer {token}").ask("get", "/v1/whoami")
            check(answer.status == 401 and wanted in answer.json["detail"], f"{answer}, expected {wanted!r}")


def many_groups(on):
    """a token with 200 groups logs in, gets a ticket and calls a service"""
    with trusted(on, "large") as provider, services.Upstream() as upstream:
        provider.groups = [f"{number:080}" for number in range(199)] + ["dev"]
        on.grace.login(follow)
        on.grace.run("append", "demo", text="one\n")
        equal(on.grace.run("read", "demo"), "one\n", "the log")
        token = token_of(provider, groups=provider.groups)
        check(json.dumps(provider.groups[0]) in on.grace.run("token", "inspect", "-o", "json", text=token), "the claims")
        api = on.site.api(f"Bearer {token}")
        services.register(api, "web", "a", upstream.port)
        equal(api.send("get", "/v1/services/web/call/", headers={"X-Large": "x" * 15000}).status, 200, "a call with large headers")


def client_of_a_provider(on):
    """a client's secret goes to the token endpoint of its file, and to no daemon"""
    with trusted(on, "corp") as provider:
        named = os.path.join(on.grace.home, "batch")
        with open(os.open(named, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="utf-8") as file:
            file.write(f"client_id = cli\nclient_secret = {provider.SECRET}\ntoken_endpoint = {provider.url}/token\n")
        check("corp:grace" in on.grace.run("whoami", "--credentials", named), "who the provider's token says")


def public_client(on):
    """Basic with an empty secret names a public client and no other; every 401 has a challenge"""
    on.site.change("post", "/v1/clients", {"name": "app", "public": True, "redirects": ["http://127.0.0.1/callback"]})
    on.site.client("shop")
    for headers, status, error in [({"Authorization": basic("app", "")}, 400, "invalid_grant"), ({}, 401, "invalid_client"),
                                   ({"Authorization": basic("app", "x")}, 401, "invalid_client"),
                                   ({"Authorization": basic("shop", "")}, 401, "invalid_client")]:
        answer = on.site.api().ask("post", "/oauth/token", b"grant_type=refresh_token&refresh_token=x.y", {**FORM, **headers})
        equal((answer.status, answer.json["error"], "WWW-Authenticate" in answer.headers), (status, error, status == 401), headers)


if __name__ == "__main__":
    tap.run([audience, iss_parameter, refusals, many_groups, client_of_a_provider, public_client], running)
