#!/usr/bin/env python3
"""The daemons as an OAuth 2.0 provider: each step of a flow at another daemon, what RFC 9700 wants refused, and
a client that others have written."""

import concurrent.futures
import json
import os
import shutil
import subprocess

import provider
import tap
from cluster import new_key, wait_for
from provider import CALLBACK, FORM, PASSWORD, part_of, query_of
from tap import check, equal
from tokens import basic

SITE = "https://app.example/back?tenant=1"
SECRET = {"grant_type": "client_credentials"}


def refused(answer, error):
    equal((answer.status, answer.json.get("error")), (401 if error == "invalid_client" else 400, error), repr(answer))


def renewal(tokens, **other):
    return {"grant_type": "refresh_token", "refresh_token": tokens["refresh_token"], "client_id": "quorate-cli", **other}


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


def swapped(on):
    """A code is of no use with another verifier, client or redirect"""
    user = on.user()
    other = on.code(user)
    for change, error in [({"code_verifier": other["code_verifier"]}, "invalid_grant"),
                          ({"code_verifier": None}, "invalid_request"), ({"code_verifier": "short"}, "invalid_request"),
                          ({"client_id": "quorate-page"}, "invalid_grant"),
                          ({"redirect_uri": CALLBACK.replace("4711", "4712")}, "invalid_grant"),
                          ({"redirect_uri": None}, "invalid_request"), ({"code": "guessed"}, "invalid_grant")]:
        refused(on.post(3, "token", {**on.code(user), **change}), error)
    fields = on.code(user)
    refused(on.post(3, "token", {**fields, "code_verifier": provider.challenge_of(fields["code_verifier"])}), "invalid_grant")
    on.tokens(other)


def redirects(on):
    """Only a registered address gets anything, on loopback with any port"""
    user = on.user()
    name = on.client(public=True, redirects=[SITE, "http://127.0.0.1/in"])["client_id"]
    for client, address in [
            *((name, SITE + more) for more in ["/", "&x=1", "#x", "1", " "]), (name, SITE.split("?", maxsplit=1)[0]),
            (name, SITE.replace("app", "APP")), (name, SITE.replace("example", "example:444")), (name, None),
            (name, "http://127.0.0.1:1/in/.."), (name, "http://127.0.0.1:1@other.example/in"),
            (name, "http://127.0.0.1.other.example/in"), (name, "http://localhost/in"), (name, CALLBACK),
            ("quorate-cli", SITE), ("quorate-cli", CALLBACK + "/"), ("nobody", CALLBACK), (None, CALLBACK),
            ("quorate-page", "http://127.0.0.1:1/"), ("quorate-page", on.url(1) + "/x")]:
        for answer in (on.authorize(client_id=client, redirect_uri=address, response_type="token"),
                       on.submit(on.authorize(), user, client_id=client, redirect_uri=address)):
            equal((answer.status, answer.headers["Location"]), (400, None), f"{client} at {address}")
    on.tokens(on.code(user, name, "http://127.0.0.1:50000/in"))
    back = on.submit(on.authorize(client_id=name, redirect_uri=SITE), user).headers["Location"]
    check(back.startswith(f"{SITE}&code="), back)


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


def guessing(on):
    """An unknown user looks like a wrong password; the sixth guess has to wait; other sites cannot post"""
    user, page = on.user(), on.authorize()
    equal(on.submit(page, user, headers={"Origin": "https://other.example"}).problem, "cross-site", "a foreign form")
    seen = []
    for name in (user, "unknown-1"):
        answers = [on.submit(page, name, password="guess")]
        while answers[-1].status == 403 and len(answers) < 12:
            answers.append(on.submit(page, name, password="guess"))
        equal((answers[4].status, answers[-1].status), (403, 429), f"the guesses for {name}")
        check(int(answers[-1].headers["Retry-After"]) <= 30, "how long to wait")
        seen.append(answers[0].body.replace(name.encode(), b""))
    equal(seen[0], seen[1], "what the two are told")
    long = on.submit(page, "'" * 20000)
    equal((long.status, long.body), (403, seen[0]), "a name that is too long")
    equal(on.submit(page, on.user()).status, 303, "another user meanwhile")
    on.audited(subject=f"user:{user}", action="login", result="wrong-password")


def refreshing(on):
    """Refresh tokens rotate; the reuse of one ends its login, and no other"""
    user = on.user()
    first, bystander = on.tokens(on.code(user)), on.tokens(on.code(user))
    second = on.tokens(renewal(first), at=1)
    refused(on.post(1, "token", renewal(second, client_id="quorate-page")), "invalid_grant")
    family = part_of(second["access_token"])["fam"]
    refused(on.post(1, "token", renewal(second, refresh_token=f"{family}.guess")), "invalid_grant")
    third = on.tokens(renewal(second), at=2)
    on.holds(third["access_token"], f"user:{user}")
    refused(on.post(3, "token", renewal(first)), "invalid_grant")
    refused(on.post(1, "token", renewal(third)), "invalid_grant")
    on.is_void(third["access_token"])
    on.holds(on.tokens(renewal(bystander))["access_token"], f"user:{user}")
    on.audited(subject=f"user:{user}", result="refresh-reused")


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


def clients(on):
    """A client proves itself by Basic or in the form, at every grant; a public one has no credentials"""
    client = on.client(redirects=[SITE])
    name = client["client_id"]
    for tokens in (on.tokens({**SECRET, **client}), on.tokens(SECRET, headers={"Authorization": basic(**client)})):
        check("refresh_token" not in tokens, "a refresh token")
        on.holds(tokens["access_token"], f"client:{name}")
    wrong, unknown = (on.post(2, "token", SECRET, {"Authorization": basic(who, "guess")}) for who in (name, "nobody"))
    refused(wrong, "invalid_client")
    equal((wrong.body, wrong.headers["WWW-Authenticate"][:5]), (unknown.body, "Basic"), "the refusal")
    refused(on.post(2, "token", {**SECRET, **client}, {"Authorization": basic(**client)}), "invalid_request")
    refused(on.post(2, "token", {**SECRET, "client_id": name}), "invalid_client")
    refused(on.post(2, "token", {**SECRET, "client_id": "quorate-cli"}), "unauthorized_client")
    code = on.code(on.user(), name, SITE)
    refused(on.post(2, "token", code), "invalid_client")
    on.tokens({**code, **client})


def revocation(on):
    """Introspection tells what holds; revocation ends a token, or a login, of the client's own"""
    user, server = on.user(), on.client()
    tokens = on.tokens(on.code(user))

    def told(token):
        return on.post(2, "introspect", {"token": token, **server}).json

    equal((told(tokens["access_token"])["active"], told(tokens["access_token"])["sub"]), (True, f"user:{user}"), "a good one")
    for token in ("nonsense", tokens["access_token"][:-4] + "AAAA", tokens["refresh_token"]):
        equal(told(token), {"active": False}, "what is none, or another client's")
    refused(on.post(2, "introspect", {"token": tokens["access_token"], "client_id": "quorate-cli"}), "invalid_client")
    refused(on.post(1, "revoke", {"token": tokens["access_token"], **server}), "invalid_grant")
    for token in ("nonsense", tokens["access_token"]):
        equal(on.post(1, "revoke", {"token": token, "client_id": "quorate-cli"}).status, 200, "a revocation")
    equal(told(tokens["access_token"]), {"active": False}, "at once, at another daemon")
    tokens = on.tokens(renewal(tokens))
    equal(on.post(1, "revoke", {"token": tokens["refresh_token"], "client_id": "quorate-cli"}).status, 200, "logging out")
    equal(told(tokens["access_token"]), {"active": False}, "the access token of that login")
    refused(on.post(3, "token", renewal(tokens)), "invalid_grant")


def handed_out(on):
    """Only an administrator makes tokens; they end by id, by themselves, and with their subject's"""
    subject, other = f"user:{on.user('operator')}", f"user:{on.user()}"
    made = [on.admin("post", "/v1/tokens", {"subject": subject, "life_s": 3600}) for _ in range(3)]
    one, two, three = (each["token"] for each in made)
    equal(made[0]["expires_ms"], part_of(one)["iat"] * 1000 + 3600000, "its end")
    for path, body in [("", {}), ("/revoke", {"subject": other}), ("/revoke", {"id": made[1]["id"]})]:
        equal(on.ask(one, "post", f"/v1/tokens{path}", body).status, 403, f"an operator asks {path} {body}")
    for body, problem in [({"subject": "user:nobody"}, "no-such-subject"), ({"subject": "node:1"}, "no-such-subject"),
                          ({"subject": subject, "life_s": 0}, "bad-argument"),
                          ({"subject": subject, "life_s": 91 * 86400}, "bad-argument")]:
        equal(on.local.ask("post", "/v1/tokens", body).problem, problem, str(body))
    on.admin("post", "/v1/tokens/revoke", {"id": made[0]["id"]})
    on.is_void(one)
    equal(on.ask(two, "post", "/v1/tokens/revoke", {"token": two}).status, 200, "its own")
    on.is_void(two)
    on.holds(three, subject)
    equal(on.ask(three, "post", "/v1/tokens/revoke", {"subject": subject}).status, 200, "all of its own")
    on.is_void(three)
    on.holds(on.admin("post", "/v1/tokens", {"subject": subject})["token"], subject)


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
    if not shutil.which("node") or not shutil.which("npm"):
        raise tap.Skip("node or npm is missing: run scripts/install-deps")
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
    tap.run([first_key, code_flow, replayed_code, swapped, redirects, not_offered, guessing, refreshing, refresh_loop,
             changed_user, clients, revocation, handed_out, no_successor, oauth4webapi, signing_keys, nothing_is_kept,
             public_address, no_free_records], provider.running)
