#!/usr/bin/env python3
"""Who gets a token from the daemons, and who may inspect or end it. oauth.py has the longer flows."""

import provider
import tap
from provider import CALLBACK, part_of
from tap import check, equal
from tokens import basic

SITE = "https://app.example/back?tenant=1"
SECRET = {"grant_type": "client_credentials"}


def refused(answer, error):
    equal((answer.status, answer.json.get("error")), (401 if error == "invalid_client" else 400, error), repr(answer))


def renewal(tokens, **other):
    return {"grant_type": "refresh_token", "refresh_token": tokens["refresh_token"], "client_id": "quorate-cli", **other}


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


if __name__ == "__main__":
    tap.run([swapped, redirects, guessing, refreshing, clients, revocation, handed_out], provider.running)
