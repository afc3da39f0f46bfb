"""A secured cluster with three daemons, and the steps of OAuth at any of them: for oauth.py and login.py."""

import base64
import contextlib
import glob
import hashlib
import html
import json
import re
import secrets
import urllib.parse

import contract
import tap
from cluster import wait_for
from controld import Daemons
from tap import check, equal
from tokens import base64url

PASSWORD = "correct hörse & battery"
FORM = {"Content-Type": "application/x-www-form-urlencoded"}
CALLBACK = "http://127.0.0.1:4711/callback"  # nobody goes there


def challenge_of(verifier):
    return base64url(hashlib.sha256(verifier.encode()).digest())


def part_of(token, number=1):
    """The claims of a JWT; 0: its header."""
    return json.loads(base64.urlsafe_b64decode(token.split(".")[number] + "=="))


def query_of(url):
    return dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(url).query))


def encoded(fields):
    """As a query or a form; None leaves a field out, a list repeats it."""
    return urllib.parse.urlencode({name: value for name, value in fields.items() if value is not None}, doseq=True)


class Provider:
    """`at` is the number of a daemon. Every answer is held against the API's description."""

    def __init__(self, daemons):
        self.daemons, self.nodes = daemons, daemons.cluster
        self.api = {node: daemons.api(node) for node in self.nodes.nodes}
        self.local = contract.Api(glob.glob(f"{self.nodes.directory}/run/**/control-1.sock", recursive=True)[0])

    def url(self, at=1):
        return f"http://{self.daemons.address(at)}"

    def admin(self, method, path, body=None):
        """By the Unix socket, where the daemon's own user may do everything."""
        answer = self.local.ask(method, path, body)
        check(answer.status < 300, f"{method} {path}: {answer}")
        return answer.json

    def user(self, *roles):
        """The name of a new one."""
        name = f"u{secrets.token_hex(4)}"
        self.admin("post", "/v1/users", {"name": name, "password": PASSWORD, "roles": list(roles)})
        return name

    def client(self, **members):
        """A new one, as the fields that authenticate it."""
        made = self.admin("post", "/v1/clients", {"name": f"c{secrets.token_hex(4)}", **members})
        return {"client_id": made["name"], "client_secret": made.get("secret")}

    def post(self, at, endpoint, fields, headers=None):
        return self.api[at].ask("post", f"/oauth/{endpoint}", encoded(fields).encode(), {**FORM, **(headers or {})})

    def authorize(self, verifier="v" * 43, at=1, **other):
        """Ask for the login page."""
        return self.api[at].ask("get", "/oauth/authorize?" + encoded({
            "response_type": "code", "client_id": "quorate-cli", "redirect_uri": CALLBACK, "state": "s",
            "code_challenge": challenge_of(verifier), "code_challenge_method": "S256", **other}))

    def submit(self, page, user, at=2, headers=None, **other):
        """Fill its form in."""
        equal(page.status, 200, f"the login page: {page}")
        hidden = re.findall(r'type="hidden" name="(\w+)" value="([^"]*)"', page.body.decode())
        fields = {name: html.unescape(value) for name, value in hidden}
        return self.post(at, "authorize", {**fields, "username": user, "password": PASSWORD, **other}, headers)

    def code(self, user, client_id="quorate-cli", redirect_uri=CALLBACK):
        """The fields that redeem a new code."""
        verifier = secrets.token_urlsafe(32)
        back = self.submit(self.authorize(verifier, client_id=client_id, redirect_uri=redirect_uri), user)
        equal(back.status, 303, f"the login: {back}")
        return {"grant_type": "authorization_code", "code": query_of(back.headers["Location"])["code"],
                "client_id": client_id, "redirect_uri": redirect_uri, "code_verifier": verifier}

    def tokens(self, fields, at=3, headers=None):
        answer = self.post(at, "token", fields, headers)
        equal(answer.status, 200, f"a token: {answer}")
        return answer.json

    def ask(self, token, method, path, body=None, at=1):
        return self.api[at].ask(method, path, body, {"Authorization": f"Bearer {token}"})

    def holds(self, token, subject):
        """At once, at every daemon."""
        for at in self.api:
            answer = self.ask(token, "get", "/v1/whoami", at=at)
            equal(answer.json.get("subject"), subject, f"at daemon {at}: {answer}")

    def is_void(self, token):
        for at in self.api:
            wait_for(lambda at=at: self.ask(token, "get", "/v1/whoami", at=at).status == 401, 30,
                     f"daemon {at} refuses the token")

    def audited(self, **wanted):
        """Wait for such a record."""
        def is_there():
            page = self.local.ask("get", "/v1/audit?limit=1000", headers={"Accept": "application/json"}).json
            return any(wanted.items() <= record.items() for record in page.get("records", []))
        wait_for(is_there, 60, f"{wanted} in the audit log")


@contextlib.contextmanager
def running(security="required", settings=None):
    with tap.small_cluster({"control": {"nodes": "1,2,3"}, **(settings or {})},
                           security=security) as nodes, Daemons(nodes) as daemons:
        nodes.start()
        daemons.start()
        daemons.wait_ready(timeout_s=120)
        yield Provider(daemons)
