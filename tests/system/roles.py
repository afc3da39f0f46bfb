#!/usr/bin/env python3
"""Users, clients, roles and issuers through the API of a secured cluster."""

import tap
import callers
import cluster
from tap import check, equal
from tokens import basic

ORDERS = {"resource": "logs", "pattern": "orders*", "verbs": ["append", "read"]}
ISSUER = {"name": "corp", "url": "https://id.example", "audience": "quorate"}


def may(api, query):
    return api.get(f"/v1/can-i?fresh&{query}")["role"]


def dry_runs(site):
    """a dry run lists who loses what and changes nothing; the change then takes just that"""
    api = site.local()
    site.change("post", "/v1/roles", {"name": "shop", "grants": [ORDERS]})
    made = site.local(2).ask("post", "/v1/users", {"name": "ada", "roles": ["shop", "reader"], "uid": 4711})
    equal((made.status, made.headers["Location"], made.json["has_password"]), (201, "/v1/users/ada", False), "made")
    equal(may(api, "verb=append&log=orders-eu&as=user:ada"), "shop", "append")
    equal(may(api, "verb=append&log=demo&as=user:ada"), None, "append elsewhere")
    lost = [{"subject": "user:ada", "verb": "append", "resource": "logs:orders*"}]
    for method, path, body in [("patch", "/v1/roles/shop", {"grants": []}), ("delete", "/v1/roles/shop", None),
                               ("patch", "/v1/users/ada", {"roles": ["reader"]})]:
        equal(site.change(method, path + "?dry_run=1", body)["losses"], lost, f"{method} {path}")
    equal(may(api, "verb=append&log=orders&as=user:ada"), "shop", "after the dry runs")
    equal(site.change("delete", "/v1/roles/shop"), {"name": "shop", "losses": lost}, "deleted")
    equal(may(site.local(3), "verb=append&log=orders&as=user:ada"), None, "at another daemon")
    user = site.change("patch", "/v1/users/ada", {"uid": None})
    equal((user["roles"], user["uid"]), (["reader"], None), "the user")


def asking_for_others(site):
    """anybody asks for themselves; for others it takes the right to read identity"""
    api = site.api(site.user("bob", "writer"))
    equal(api.get("/v1/can-i?verb=append&log=*"), {"allowed": True, "subject": "user:bob", "role": "writer"}, "bob")
    equal(may(api, "verb=read&resource=nodes&as=user:bob"), None, "by name")
    equal(api.ask("get", "/v1/can-i?verb=read&log=a&as=user:nobody").status, 403, "for another")
    for query, problem in [("verb=read&log=a&as=user:nobody", "no-such-user"),
                           ("verb=read&log=a&as=bob", "bad-argument"),
                           ("verb=write&log=a", "bad-argument"), ("verb=read", "bad-argument"),
                           ("verb=read&resource=nodes&log=a", "bad-argument")]:
        equal(site.local().ask("get", f"/v1/can-i?{query}").problem, problem, query)


def secrets(site):
    """a client's secret is shown once, and no secret is in an answer, an event or a file"""
    api, body, key = site.local(), {"name": "till", "roles": ["writer"]}, {"Idempotency-Key": "till"}
    check("secret" not in site.change("post", "/v1/clients?dry_run=1", body), "a dry run has a secret")
    first = api.ask("post", "/v1/clients", body, key).json["secret"]
    again = site.local(2).ask("post", "/v1/clients", body, key)
    equal((again.status, "secret" in again.json), (201, False), "repeated")
    second = site.change("patch", "/v1/clients/till", {"new_secret": True})["secret"]
    for secret, status in [(first, 401), (second, 200)]:
        equal(site.api(basic("till", secret)).ask("post", "/v1/tickets").status, status, "a ticket")
    password, shared = "correct horse battery", "shared " * 6
    check(site.change("post", "/v1/users", {"name": "eve", "password": password})["has_password"], "no password")
    check(site.change("post", "/v1/issuers", {**ISSUER, "secret": shared})["has_secret"], "no secret")
    shown = b"".join(api.ask("get", path, headers=callers.PAGE).body for path in
                     ["/v1/users", "/v1/clients", "/v1/issuers", "/v1/events?from=0&limit=1000"])
    check(b"(hidden)" in shown and b"argon2" not in shown, "the events show a hash")
    cluster.wait_for(lambda: b"/v1/issuers" in api.ask("get", "/v1/audit", headers=callers.PAGE).body, 60, "the audit")
    files = b"".join(content for _, content in tap.contents_below(site.nodes.directory))
    check(b"$argon2id$" in files, "the control log was not among the files")
    for secret in (first, second, password, shared):
        check(secret.encode() not in shown and secret.encode() not in files, "a secret is kept in the clear")


def refusals(site):
    """what is refused says why, and takes no room in the control log"""
    api = site.local()
    site.change("post", "/v1/issuers", {**ISSUER, "name": "lab", "url": "https://lab.example"})
    for method, path, body, problem, says in [
            ("post", "/v1/users", {"name": "wrong:name"}, "bad-argument", "1 to 40"),
            ("post", "/v1/users", {"name": "wrong", "password": "short"}, "bad-argument", "8 to 1024"),
            ("post", "/v1/users", {"name": "wrong", "role": []}, "bad-argument", "did you mean 'roles'"),
            ("post", "/v1/users", {"name": "wrong", "roles": ["none"]}, "no-such-role", "'none'"),
            ("post", "/v1/clients", {"name": "wrong", "secret": "a" * 43}, "bad-argument", "'secret'"),
            ("post", "/v1/clients", {"name": "wrong", "redirects": ["http://a.example"]}, "bad-argument", "https"),
            ("post", "/v1/roles", {"name": "wrong", "grants": [{**ORDERS, "pattern": "_control"}]}, "bad-argument", "own logs"),
            ("post", "/v1/roles", {"name": "admin"}, "role-exists", "exists"),
            ("delete", "/v1/roles/admin", None, "built-in", "built in"),
            ("patch", "/v1/users/wrong", {"uid": 1}, "no-such-user", "'wrong'"),
            ("post", "/v1/issuers", {**ISSUER, "name": "wrong", "url": "https://lab.example"}, "in-use", "'lab'"),
            ("patch", "/v1/issuers/lab", {"url": "http://wrong.example"}, "bad-argument", "https")]:
        answer = api.ask(method, path, body)
        check(answer.problem == problem and says in answer.json["detail"], f"{method} {path} {body}: {answer}")
    check(b"wrong" not in api.ask("get", "/v1/events?fresh&from=0&limit=1000", headers=callers.PAGE).body, "a record")


if __name__ == "__main__":
    tap.run([dry_runs, asking_for_others, secrets, refusals], callers.site)
