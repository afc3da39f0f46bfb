#!/usr/bin/env python3
"""The daemons as an OAuth 2.0 provider: each step of a flow at another daemon, what RFC 9700 wants refused, and
a client that others have written. oauth_rights.py has the short cases that check secrets, codes and tokens."""

import concurrent.futures
import json
import os
import shutil
import subprocess

import provider
import tap
from cluster import new_key, wait_for
from oauth_rights import SECRET, SITE, refused, renewal
from provider import CALLBACK, FORM, PASSWORD, part_of, query_of
from tap import check, equal


def key_of(token):
    return part_of(token, 0)["kid"]


def first_key(on):
    """Three daemons that need the first signing key at once agree on one"""
    client = on.client()
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        tokens = list(pool.map(lambda at: on.tokens({**SECRET, **client}, at)["access_token"], on.api))
    keys = on.api[2].get("/oauth/jwks")["keys"]
    equal([key["kid"] for key in keys], list({key_of(token) for token in tokens}), "the keys")
    check("d" not in keys[0], "the private half is published")


def code_flow(on):
    """The page at one daemon, the password at another, the code at a third: a token of RFC 9068"""
    user, state = on.user("reader"), "a b&c=\"<ü>'%+"
    page = on.authorize(state=state)
    check("frame-ancestors 'none'" in page.headers["Content-Security-Policy"], "the page can be framed")
    check("<ü>" not in page.body.decode(), "the state became markup")
    back = on.submit(page, user).headers["Location"]
    check(back.startswith(f"{CALLBACK}?"), back)
    equal((query_of(back)["state"], query_of(back)["iss"]), (state, on.url(2)), "state and iss")
    answer = on.post(3, "token", on.code(user))
    equal(answer.headers["Cache-Control"], "no-store", "caching")
    token = answer.json["access_token"]
    claims = part_of(token)
    equal((part_of(token, 0)["typ"], part_of(token, 0)["alg"]), ("at+jwt", "ES256"), "its header")
    equal((claims["aud"], claims["client_id"], claims["exp"] - claims["iat"]),
          (f"quorate:{on.nodes.name}", "quorate-cli", answer.json["expires_in"]), "its claims")
    on.holds(token, f"user:{user}")
    on.audited(subject=f"user:{user}", action="login", result="ok")


def replayed_code(on):
    """A code works once, also at three daemons at a time; its replay ends what it gave"""
    user = on.user()
    fields = on.code(user)
    tokens = on.tokens(fields)
    refused(on.post(1, "token", fields), "invalid_grant")
    on.is_void(tokens["access_token"])
    refused(on.post(2, "token", renewal(tokens)), "invalid_grant")
    on.audited(subject=f"user:{user}", result="code-reused")
    fields = on.code(user)
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        equal(sorted(pool.map(lambda at: on.post(at, "token", fields).status, on.api)), [200, 400, 400], "at a time")


def not_offered(on):
    """No implicit grant, no password grant, no code without S256, no parameter twice"""
    for change, error in [({"response_type": "token"}, "unsupported_response_type"),
                          ({"response_type": "code token"}, "unsupported_response_type"),
                          ({"code_challenge": None}, "invalid_request"), ({"code_challenge": "x"}, "invalid_request"),
                          ({"code_challenge_method": "plain"}, "invalid_request"),
                          ({"code_challenge_method": None}, "invalid_request"),
                          ({"response_mode": "fragment"}, "invalid_request"), ({"scope": "little"}, "invalid_scope")]:
        back = query_of(on.authorize(**change).headers["Location"])
        equal((back["error"], back["state"], back["iss"]), (error, "s", on.url(1)), str(change))
    user, client = on.user(), on.client()
    check("code=" not in on.submit(on.authorize(), user, code_challenge=None).headers["Location"], "PKCE was dropped")
    equal(on.authorize(state="s" * 1025).status, 400, "a long state")
    equal(on.authorize(state="a\r\nSet-Cookie: b").status, 400, "a state of two lines")
    equal(on.authorize(state=["a", "b"]).status, 400, "two states")
    refused(on.post(1, "token", {**client, "grant_type": "password", "username": user, "password": PASSWORD}),
            "unsupported_grant_type")
    twice = provider.encoded({**SECRET, **client}) + "&grant_type=client_credentials"
    refused(on.api[1].ask("post", "/oauth/token", twice.encode(), FORM), "invalid_request")


def refresh_loop(on):
    """A login that is refreshed in a loop has to wait, and loses nothing; a reuse ends it all the same"""
    user = on.user()
    given, bystander = [on.tokens(on.code(user))], on.tokens(on.code(user))
    while len(given) < 200 and (answer := on.post(1, "token", renewal(given[-1]))).status == 200:
        given.append(answer.json)
    equal((answer.status, answer.json.get("error")), (429, "slow_down"), f"after {len(given)} tokens")
    check(len(given) > 20, f"only {len(given)} tokens")
    check(1 <= int(answer.headers["Retry-After"]) <= 10, "how long to wait")
    on.tokens(renewal(bystander), at=1)
    newest = on.tokens(renewal(given[-1]), at=2)
    refused(on.post(1, "token", renewal(given[0])), "invalid_grant")
    on.is_void(newest["access_token"])
    on.audited(action="grantToken", result="slow_down")


def changed_user(on):
    """A new password, and the end of a user, void codes and tokens, also for a namesake"""
    for method, body in [("patch", {"password": PASSWORD + "!"}), ("delete", None)]:
        user = on.user()
        code, tokens = on.code(user), on.tokens(on.code(user))
        on.admin(method, f"/v1/users/{user}", body)
        if method == "delete":
            on.admin("post", "/v1/users", {"name": user, "password": PASSWORD})
        refused(on.post(3, "token", code), "invalid_grant")
        refused(on.post(3, "token", renewal(tokens)), "invalid_grant")
        on.is_void(tokens["access_token"])


def no_successor(on):
    """An administrator's token that makes tokens while its subject is revoked leaves none that holds"""
    subject = f"user:{on.user('admin')}"

    def make_more(token, at, made):
        while len(made) < 500 and (answer := on.ask(token, "post", "/v1/tokens", {}, at)).status == 201:
            made.append(answer.json["token"])

    for _ in range(8):
        token, made = on.admin("post", "/v1/tokens", {"subject": subject})["token"], [[] for _ in range(6)]
        with concurrent.futures.ThreadPoolExecutor(len(made)) as pool:
            makers = [pool.submit(make_more, token, number % 3 + 1, own) for number, own in enumerate(made)]
            wait_for(lambda made=made: all(made), 60, "tokens from all daemons")
            on.admin("post", "/v1/tokens/revoke", {"subject": subject})
        for maker, own in zip(makers, made):
            maker.result()
            on.is_void(own[-1])


def no_free_records():
    """Neither a stranger nor a local user without a role can have revocations recorded"""
    with provider.running("both") as on:
        equal(on.api[1].ask("post", "/v1/tokens/revoke", {"subject": ""}).status, 401, "nobody's own")
        on.admin("post", "/v1/users", {"name": "me", "uid": os.geteuid()})
        equal(on.admin("get", "/v1/whoami")["subject"], "user:me", "who asks")
        equal(on.local.ask("post", "/v1/tokens/revoke", {"subject": "user:me"}).status, 403, "without a token")


def signing_keys(on):
    """Tokens outlive a new signing key and a new cluster key, and end when old keys are dropped"""
    fields = {**SECRET, **on.client()}
    subject = f"client:{fields['client_id']}"
    tokens = [on.tokens(fields)["access_token"]]
    keys = on.admin("post", "/v1/keys/rotate")["keys"]
    tokens.append(on.tokens(fields)["access_token"])
    equal([(key["id"], key["signs"]) for key in keys], [(key_of(tokens[1]), True), (key_of(tokens[0]), False)], "the keys")
    old, new = on.nodes.keys()[0], new_key()
    for ring in ([old, new], [new, old], [new]):
        before = {node["key_sum"] + node["key"] for node in on.admin("get", "/v1/security")["nodes"]}
        on.nodes.write_keys(*ring)
        wait_for(lambda before=before: all(
            node["key"] and node["key_sum"] + node["key"] not in before
            for node in on.admin("get", "/v1/security")["nodes"]), 60, "the nodes have the file")

    def agreed():
        """Daemons may be later than nodes."""
        newer = [on.post(at, "token", fields).json.get("access_token") for at in on.api]
        names = {key_of(token) for token in newer} if all(newer) else set()
        return len(names) == 1 and key_of(tokens[1]) not in names and newer

    tokens += wait_for(agreed, 60, "all daemons sign with one new key")
    for token in tokens:
        on.holds(token, subject)
    equal(len(on.admin("post", "/v1/keys/rotate?drop=1")["keys"]), 1, "keys that are left")
    on.is_void(tokens[-1])
    on.holds(on.tokens(fields)["access_token"], subject)


def nothing_is_kept(on):
    """No password, secret, code or token is in the nodes' files or the daemons' output"""
    client = on.client(redirects=[SITE])
    code = on.code(on.user(), client["client_id"], SITE)
    tokens = on.tokens({**code, **client})
    on.submit(on.authorize(), PASSWORD)  # in the wrong field
    on.tokens({**SECRET, **client})
    on.audited(subject=f"client:{client['client_id']}", action="grantToken")
    kept = set()
    wanted = [PASSWORD, client["client_secret"], code["code"], code["code_verifier"], tokens["access_token"],
              *tokens["refresh_token"].split("."), '"d":', client["client_id"]]
    for _, content in tap.contents_below(on.nodes.directory):
        kept |= {text for text in wanted if text.encode() in content}
    equal(kept, {client["client_id"]}, "what was found")


def public_address():
    """With `url` all daemons are one issuer"""
    url = "https://quorate.example"
    with provider.running(settings={"security": {"url": url}}) as on:
        metadata = on.api[2].get("/.well-known/oauth-authorization-server")
        equal((metadata["issuer"], metadata["token_endpoint"]), (url, f"{url}/oauth/token"), "the metadata")
        equal(part_of(on.tokens({**SECRET, **on.client()})["access_token"])["iss"], url, "a token")
        own = on.api[3].get("/v1/login")["providers"][0]
        equal((own["issuer"], own["token_endpoint"]), (url, f"{on.url(3)}/oauth/token"), "for who asks a daemon itself")


def fetch_library():
    """The folder in which client.mjs finds it."""
    tap.need("node")
    folder = os.path.join(tap.BUILD, "tests", "oauth4webapi")
    shutil.copytree(os.path.join(os.path.dirname(__file__), "oauth4webapi"), folder, dirs_exist_ok=True)
    if subprocess.run(["npm", "ls"], cwd=folder, capture_output=True, check=False).returncode != 0:
        done = subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--fetch-retries=0",
                               "--fetch-timeout=30000"], cwd=folder, capture_output=True, text=True, check=False)
        check("EINTEGRITY" not in done.stderr, "oauth4webapi is not what was pinned")
        if done.returncode != 0:
            raise tap.Skip(f"npm cannot fetch oauth4webapi: {done.stderr.splitlines()[:1]}")
    return folder


def oauth4webapi(on):
    """oauth4webapi discovers the provider, goes through every grant, and accepts its tokens"""
    folder = fetch_library()
    given = {"issuer": on.url(2), "audience": f"quorate:{on.nodes.name}", "user": on.user(), "password": PASSWORD,
             "redirect": SITE, **on.client(redirects=[SITE])}
    done = subprocess.run(["node", "client.mjs"], cwd=folder, input=json.dumps(given), capture_output=True, text=True,
                          timeout=180, check=False)
    equal((done.returncode, done.stdout), (0, "all steps were taken\n"), done.stderr)


if __name__ == "__main__":
    tap.run([first_key, code_flow, replayed_code, not_offered, refresh_loop, changed_user, no_successor, oauth4webapi,
             signing_keys, nothing_is_kept, public_address, no_free_records], provider.running)
