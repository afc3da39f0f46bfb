"""Who uses a secured cluster in a test: somebody with a home of their own, a browser, and an external provider."""

import hashlib
import html
import http.cookiejar
import http.server
import json
import os
import re
import subprocess
import threading
import time
import urllib.parse
import urllib.request

from tap import check, cluster, equal
from tokens import base64url, hs256

PATIENCE_S = 90


class Person:
    """Runs `quorate` with nothing but `flags` and a home: no configuration, so no key file."""

    def __init__(self, nodes, name, *flags):
        self.nodes, self.flags = nodes, flags
        self.home = os.path.join(nodes.directory, f"home-{name}")
        os.makedirs(self.home, exist_ok=True)
        self.login_file = os.path.join(self.home, "quorate", "credentials", nodes.name)

    def popen(self, *arguments, **options):
        environment = {**os.environ, "XDG_CONFIG_HOME": self.home, "BROWSER": "", **options.pop("env", {})}
        return subprocess.Popen(cluster.mortal([self.nodes.binary("quorate"), *self.flags, *arguments]), cwd=self.home,
                                env=environment, **options)

    def run(self, *arguments, text="", status=0):
        """All that it printed."""
        with self.popen(*arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
            out, errors = process.communicate(text, timeout=PATIENCE_S)
        equal(process.returncode, status, f"exit code of {arguments}, which said {out + errors!r}")
        return out if status == 0 else out + errors

    def ask(self, *arguments):
        return json.loads(self.run(*arguments, "-o", "json"))

    def login(self, visit, *arguments, status=0):
        """`visit` is the browser, and gets the address."""
        with self.popen("login", "--timeout", str(PATIENCE_S), *arguments, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                        text=True) as process:
            try:
                said = ""
                while not (found := re.search(r"^  (http\S+)$", said, re.M)):
                    line = process.stdout.readline()
                    check(line, f"no address to log in at: {said}")
                    said += line
                visit(found[1])
                said += process.stdout.read()
                equal(process.wait(PATIENCE_S), status, f"exit code of login, which said {said!r}")
            finally:
                process.kill()
        return said


def browser():
    return urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor(http.cookiejar.CookieJar()))


def follow(url):
    with browser().open(url, timeout=PATIENCE_S) as page:
        return page.read().decode()


def typing(user, password):
    """A browser that fills the form of the built-in provider."""

    def visit(url):
        opener = browser()
        with opener.open(url, timeout=PATIENCE_S) as page:
            inputs = [dict(re.findall(r'(\w+)="([^"]*)"', tag)) for tag in re.findall(r"<input[^>]*>", page.read().decode())]
        form = {one["name"]: html.unescape(one.get("value", "")) for one in inputs if "name" in one}
        body = urllib.parse.urlencode({**form, "username": user, "password": password}).encode()
        with opener.open(url.split("?")[0], body, timeout=PATIENCE_S) as page:
            check(b"close this window" in page.read(), "the browser has not come back to the command")

    return visit


class Provider(http.server.ThreadingHTTPServer):
    """An external provider that knows one person, and whose tokens do not live long. A refresh token works once."""

    SECRET = "a secret of more than thirty-two bytes"

    def __init__(self, life_s):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        self.life_s = life_s
        self.lock = threading.Lock()
        self.asked = self.refresh_token = None
        self.groups, self.sends_iss, self.announces_iss = ["dev"], True, False
        self.refreshes = self.refusals = 0
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *exception):
        self.shutdown()
        self.server_close()

    def _tokens(self):
        now = int(time.time())
        claims = {"iss": self.url, "aud": "logs", "sub": "grace", "iat": now, "exp": now + self.life_s, "groups": self.groups}
        self.refresh_token = os.urandom(16).hex() + "+/="
        return {"access_token": hs256(self.SECRET, claims), "token_type": "bearer", "refresh_token": self.refresh_token}

    def grant(self, form):
        if form["grant_type"] == "refresh_token":
            good = form["refresh_token"] == self.refresh_token
            self.refreshes += good
        elif form["grant_type"] == "client_credentials":
            good = form["client_secret"] == self.SECRET
        else:
            challenge = base64url(hashlib.sha256(form["code_verifier"].encode()).digest())
            good = (form["code"], challenge, form["redirect_uri"]) == ("a code", self.asked["code_challenge"], self.asked["redirect_uri"])
        if good and form["client_id"] == "cli":
            return 200, self._tokens()
        self.refusals += 1
        self.refresh_token = None
        return 400, {"error": "invalid_grant"}


class _Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def answer(self, status, document, **headers):
        if not self.headers["User-Agent"]:  # as a web application firewall does
            status, document = 403, {}
        body = json.dumps(document).encode()
        self.send_response(status)
        for name, value in {"Content-Type": "application/json", "Content-Length": len(body), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):  # pylint: disable=invalid-name
        url = self.server.url
        if not self.path.startswith("/authorize?"):
            self.answer(200, {"issuer": url, "authorization_endpoint": f"{url}/authorize", "token_endpoint": f"{url}/token",
                              "revocation_endpoint": f"{url}/revoke", "jwks_uri": f"{url}/keys",
                              "authorization_response_iss_parameter_supported": self.server.announces_iss})
            return
        asked = self.server.asked = dict(urllib.parse.parse_qsl(self.path.split("?")[1]))
        query = urllib.parse.urlencode({"code": "a code", "state": asked["state"], **({"iss": url} if self.server.sends_iss else {})})
        self.answer(303, {}, Location=f"{asked['redirect_uri']}?{query}")

    def do_POST(self):  # pylint: disable=invalid-name
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        with self.server.lock:
            if self.path == "/token":
                self.answer(*self.server.grant(form))
                return
            if form["token"] == self.server.refresh_token:
                self.server.refresh_token = None
            self.answer(200, {})
