#!/usr/bin/env python3
"""Logging in at the page, in a real browser at real daemons: roles, refusals, the audit log, renewal, the end;
at the built-in provider and at a played external one. QUORATE_SCREENSHOTS names a folder for pictures."""

import contextlib
import http.server
import json
import os
import re
import secrets
import subprocess
import threading
import time
import urllib.parse
from pathlib import Path

import contract
import provider
import tap
import webdriver
from cluster import Problem, wait_for
from page import CONTRAST, look, open_dialog, visit
from provider import PASSWORD
from tap import check, equal
from tokens import hs256

LATER = "const now = Date.now; Date.now = () => now() + 850000"  # for the page alone
NAME = "logs.example"
WITHHOLD_ANSWERS = """
const real = fetch;
window.fetch = (url, options) => options?.method !== 'POST' ? real(url, options)
	: new Promise(() => real(url, options).then(() => (window.withheld = {keepalive: options.keepalive})));
"""


@contextlib.contextmanager
def stage():
    if webdriver.missing():
        raise tap.Skip(webdriver.missing())
    with provider.running(settings={"tls": {"names": NAME}}) as on, webdriver.Browser() as on.browser:
        yield on


def is_legible(browser, name):
    """In both colours, and as narrow as a telephone."""
    for width, scheme in [(360, "dark"), (1280, "light")]:
        browser.size(width, 900)
        browser.prefer(color_scheme=scheme, reduced_motion="reduce")
        equal(browser.run(CONTRAST), [], f"faint text of {name}")
        browser.wait("document.documentElement.scrollWidth <= innerWidth", f"{name} fits {width} pixels", 30)
        if os.environ.get("QUORATE_SCREENSHOTS"):
            browser.screenshot(os.path.join(os.environ["QUORATE_SCREENSHOTS"], f"{name}-{width}.png"))


def begin(on, query=""):
    """The page, as somebody sees it who has never been there."""
    on.browser.open(f"{on.url()}/livez")
    on.browser.run("sessionStorage.clear()")
    on.browser.messages()
    on.browser.open(f"{on.url()}/{query}")
    look(on.browser, "Log in", "#door button")
    return on.browser


def type_password(browser, user, password=PASSWORD):
    browser.wait("document.activeElement?.name === 'username'", "the login page")
    browser.press(user, "tab", password, "enter")


def log_in(on, *roles):
    browser, user = begin(on), on.user(*roles)
    browser.click("#door [data-provider=quorate]")
    type_password(browser, user)
    look(browser, f"user:{user}", "#who")
    return browser, user


def session_of(browser):
    """What the page would hand to the next one."""
    return browser.run("dispatchEvent(new Event('pagehide')); const kept = sessionStorage.session; "
                       "sessionStorage.clear(); return JSON.parse(kept ?? null)")


def way_in(on):
    """a stranger sees the way in and no more; a wrong password is said; the right one shows the cluster"""
    browser, user = begin(on), on.user("admin")
    check("demo" not in browser.text("body"), "a log is named")
    is_legible(browser, "door")
    equal(browser.messages(), [], "the console")
    browser.click("#door button")
    type_password(browser, user, "a wrong one")
    look(browser, "password is wrong", "[role=alert]")
    is_legible(browser, "password")
    browser.messages()
    browser.press(PASSWORD, "enter")
    look(browser, f"user:{user} admin", "#who")
    look(browser, f"user {user} created", "#events")
    equal(browser.text("#open"), "", "the warning")
    equal(browser.run("return [location.href, sessionStorage.length, {...localStorage}, document.cookie]"),
          [f"{on.url()}/", 0, {"serial": "1"}, ""], "what the browser keeps")
    is_legible(browser, "overview")
    visit(browser, "view=logs")
    look(browser, "demo", "#logs")
    look(browser, "audit log", "#logs")
    visit(browser, "view=access")
    look(browser, f"user:{user}.*wrong-password", "#audit")
    look(browser, f"{user}.admin.password", "#users")
    look(browser, "reader.read on logs", "#roles")
    equal(browser.messages(), [], "the console")
    is_legible(browser, "admin")


def records(on):
    """a reader opens a log by its address; an operator sees its counts, and is told why not its records"""
    for role, words in [("reader", r"\d+ records? shown"), ("operator", "roles do not allow reading")]:
        browser, _ = log_in(on, role)
        browser.run("location.hash = 'log=demo'")
        look(browser, words, "#records-state")
        look(browser, "in 1 partition", "#log-offsets")
        equal(browser.messages(), [], f"the console of the {role}")


def offered(browser):
    """The tabs, and the buttons that change something."""
    return browser.run("return [...document.querySelectorAll('#views a, [data-do]')]"
                       ".filter(one => one.checkVisibility()).map(one => one.dataset.do ?? one.innerText)")


def one_log(on):
    """a role for one log sees that log, is offered only what it may do there, and is told which right it lacks elsewhere"""
    for name in ("mine", "theirs"):
        on.admin("post", "/v1/logs", {"log": name})
    on.admin("put", "/v1/logs/mine/consumer-groups/g", {"to": "start"})
    on.admin("post", "/v1/roles", {"name": "one", "grants": [{"resource": "logs", "pattern": "mine", "verbs": ["read"]}]})
    browser, _ = log_in(on, "one")
    look(browser, "mine.*working$", "#logs")
    equal((browser.run("return document.querySelectorAll('#logs tbody tr').length"), offered(browser)), (1, ["Logs"]), "the rows and the offers")
    is_legible(browser, "one-log")
    browser.click("#logs a")
    look(browser, "0 records", "#records-state")
    look(browser, "eeps everything", "#log-notes")
    equal(offered(browser), ["Logs"], "the offers for the log")
    visit(browser, "log=mine&group=g")
    equal((offered(browser), browser.messages()), (["Logs"], []), "the offers for its group, and refused requests")
    on.admin("patch", "/v1/roles/one", {"grants": [{"resource": "logs", "pattern": "mine", "verbs": ["read", "admin"]},
                                                   {"resource": "consumer-groups", "pattern": "g", "verbs": ["consume"]}]})
    wait_for(lambda: offered(browser) == ["Logs", "reset-group"], 60, "the reset")
    browser.run("location.hash = 'log=mine'")
    open_dialog(browser, "alter-log")
    browser.press("1G", "enter")
    look(browser, "eeps 1 GiB", "#log-notes")
    for address, wanted in (("log=theirs", "allows reading the log ‘theirs’"), ("view=nodes", "allows reading nodes")):
        browser.run("location.hash = arguments[0]", address)
        look(browser, wanted, "#door")
        equal(browser.text("main"), browser.text("#door"), "all that the view says")
        check("operator" not in browser.text("#door"), "it advises a role with far more rights")


def deleting(on):
    """a role that may only delete a log is offered that, and nothing else"""
    on.admin("post", "/v1/logs", {"log": "doomed"})
    on.admin("post", "/v1/roles", {"name": "deletes", "grants": [{"resource": "logs", "pattern": "doomed", "verbs": ["delete"]}]})
    browser, _ = log_in(on, "deletes")
    browser.run("location.hash = 'log=doomed'")
    wait_for(lambda: offered(browser) == ["Logs", "delete-only"], 60, "the button")
    open_dialog(browser, "delete-only")
    browser.press(*"doomed", "enter")
    wait_for(lambda: on.local.ask("get", "/v1/logs/doomed").status == 404, 60, "the log deleted")


def acting(on):
    """what an operator does is done in that name, and shows in the audit log as it happens"""
    browser, user = log_in(on, "operator")
    look(browser, "up", "#discs")
    visit(browser, "view=access")
    look(browser, "live", "#audit-state")
    check("Users" not in browser.text("main"), "an operator sees the users")
    visit(browser, "view=logs")
    browser.click("[data-do=make-log]")
    browser.wait("document.querySelector('#dialog').open", "the dialog")
    browser.press(*"orders", "enter")
    look(browser, "orders", "#title")
    visit(browser, "view=overview")
    look(browser, f"log orders created.*by user:{user}", "#events")
    visit(browser, "view=access")
    look(browser, f"user:{user}.createLog", "#audit")
    browser.wait("!document.querySelector('#dialog').open", "the dialog closed")
    browser.click("#audit-refused")
    browser.wait("!/createLog/.test(document.querySelector('#audit').innerText)", "refusals only")


def refusals(on):
    """who may only look is offered no change; roles that come and go show without a new login"""
    on.admin("post", "/v1/roles", {"name": "looks", "grants": [{"resource": "nodes", "verbs": ["read"]}]})
    browser, user = log_in(on, "writer")
    look(browser, "demo", "#logs")
    browser.run("location.hash = 'view=nodes'")
    look(browser, "No role of", "#door")
    is_legible(browser, "writer")
    on.admin("patch", f"/v1/users/{user}", {"roles": ["looks"]})
    visit(browser, "view=nodes")
    browser.click("[href='#view=access']")
    look(browser, "^Access\\s+Quotas", "main")
    check(not browser.run("return document.querySelector('#audit-part').checkVisibility()"), "the audit log shows")
    visit(browser, "view=nodes")
    look(browser, "user changed", "#events")  # which one is not for this role to know
    equal([one for one in offered(browser) if one.islower()], [], "the buttons")
    on.admin("patch", f"/v1/users/{user}", {"roles": ["operator"]})
    open_dialog(browser, "drain")
    on.admin("patch", f"/v1/users/{user}", {"roles": ["looks"]})
    look(browser, f"user:{user}.*nodes", "#problem [role=alert]")
    check(browser.run("return document.querySelector('#buttons .primary').disabled"), "the button works")
    is_legible(browser, "refusal")
    browser.press("escape")
    on.admin("patch", f"/v1/users/{user}", {"roles": []})
    look(browser, "No role of", "#door")
    check("Node 1" not in browser.text("body"), "the cluster still shows")


def staying(on):
    """a login outlasts a reload, the end of its token, and that token's revocation"""
    browser, user = log_in(on, "operator")
    browser.open(f"{on.url()}/")
    look(browser, f"user:{user}", "#who")
    for cause in (lambda _: browser.run(LATER), lambda token: on.admin("post", "/v1/tokens/revoke", {"token": token})):
        before = session_of(browser)["access"]
        cause(before)
        wait_for(lambda before=before: session_of(browser)["access"] != before, 60, "another token")
        on.holds(session_of(browser)["access"], f"user:{user}")
    look(browser, f"user:{user}", "#who")


def interrupted_renewal(on):
    """a reload during a renewal ends the login without a second use of the refresh token; a failed renewal is repeated"""
    browser, user = log_in(on, "operator")
    browser.run("const real = fetch; window.fetch = (url, options) => options?.method !== 'POST' ? real(url, options)"
                f": (window.fetch = real, Promise.reject(new TypeError('unreachable'))); {LATER}")
    before = session_of(browser)["serial"]
    wait_for(lambda: session_of(browser)["serial"] > before, 60, "the next tokens")
    on.holds(session_of(browser)["access"], f"user:{user}")
    browser, _ = log_in(on, "operator")
    token = session_of(browser)["access"]
    browser.run(WITHHOLD_ANSWERS + LATER)
    browser.wait("window.withheld", "the renewal", 60)
    browser.open(f"{on.url()}/")
    browser.run(LATER)
    look(browser, "not logged in", "#failure")
    check("interrupted" in browser.text("#failure"), browser.text("#failure"))
    on.is_void(token)


def tabs(on):
    """a new tab shares the login, tabs renew it once between them, and closing the last one discards it"""
    browser, user = log_in(on, "operator")
    both = browser.new_tab()
    browser.open(f"{on.url()}/#view=logs")
    look(browser, "demo", "#logs")
    for _ in range(3):
        before = session_of(browser)
        for tab in both:  # Both use the same refresh token at the same moment, which would end the login.
            browser.switch(tab)
            browser.run(f"const race = window.race = new BroadcastChannel('race'); race.onmessage = () => {{ race.close(); {LATER};"
                        "document.dispatchEvent(new Event('visibilitychange')); }")  # the page polls at once
        browser.run("new BroadcastChannel('race').postMessage(0)")
        for tab in both:
            browser.switch(tab)
            wait_for(lambda before=before: session_of(browser)["serial"] == before["serial"] + 1, 60, "the next tokens")
            on.holds(session_of(browser)["access"], f"user:{user}")
    browser.close_tab(both[0])
    last, empty = browser.new_tab()
    browser.switch(last)
    browser.close_tab(empty)
    browser.open(f"{on.url()}/")
    look(browser, "Log in", "#door button")


def leaving_everywhere(on):
    """Log out reaches the other tabs, also one that shows another page meanwhile; so does the next login"""
    browser, user = log_in(on, "operator")
    first, parked = browser.new_tab()
    browser.open(f"{on.url()}/")
    look(browser, user, "#who")
    browser.open(f"{on.url()}/livez")
    check(browser.run("return 'session' in sessionStorage"), "the tab has no tokens")
    _, third = browser.new_tab()
    browser.open(f"{on.url()}/")
    look(browser, user, "#who")
    browser.click("[data-log-out]")
    for tab in (third, first, parked):
        browser.switch(tab)
        if tab == parked:
            browser.open(f"{on.url()}/")
        look(browser, "Log in", "#door button")
        equal((browser.text("#failure"), browser.run("return sessionStorage.length")), ("", 0), "the refusal of a token, and stored ones")
    _, user = log_in(on, "operator")
    for tab, then in ((parked, third), (third, first)):
        browser.switch(tab)
        look(browser, user, "#who")
        browser.close_tab(then)


def two_users(on):
    """a second login replaces the first: the other tab starts anew, and the first tokens are revoked"""
    browser, late = begin(on), on.user("operator")
    browser.click("#door [data-provider=quorate]")
    browser.wait("document.activeElement?.name === 'username'", "the login page")
    second, first = browser.new_tab()
    log_in(on, "operator")
    token = session_of(browser)["access"]
    browser.run("window.stale = true")
    browser.switch(second)
    type_password(browser, late)
    look(browser, f"user:{late}", "#who")
    browser.switch(first)
    look(browser, f"user:{late}", "#who")
    check(not browser.run("return window.stale"), "the tab was not reloaded")
    on.is_void(token)
    on.holds(session_of(browser)["access"], f"user:{late}")
    browser.close_tab(second)


def slow_revocation(on):
    """Log out clears the screen and reaches the other tabs before the provider answers"""
    browser, user = log_in(on, "operator")
    token = session_of(browser)["access"]
    first, _ = browser.new_tab()
    browser.open(f"{on.url()}/")
    look(browser, user, "#who")
    browser.run(WITHHOLD_ANSWERS)
    browser.click("[data-log-out]")
    browser.wait("window.withheld", "the revocation", 60)
    equal((browser.text("body").strip(), session_of(browser), browser.run("return withheld.keepalive")), ("", None, True),
          "the text, the tokens, and keepalive")
    browser.close_tab(first)
    look(browser, "Log in", "#door button")
    equal(browser.text("#failure"), "", "the refusal of a token")
    on.is_void(token)


def leaving(on):
    """logging out voids the tokens; a login that an administrator ends says so"""
    browser, _ = log_in(on, "operator")
    token = session_of(browser)["access"]
    browser.click("[data-log-out]")
    look(browser, "Log in", "#door button")
    equal(browser.text("#failure"), "", "a complaint")
    on.is_void(token)
    browser, user = log_in(on, "operator")
    on.admin("post", "/v1/tokens/revoke", {"subject": f"user:{user}"})
    look(browser, "has ended", "#failure")
    look(browser, "Log in", "#door button")


def planted_code(on):
    """a link with somebody else's code, or with a text of its own, does nothing"""
    for query in ("?code=planted&state=s", "?error=x&error_description=call+this+number"):
        browser = begin(on, query)
        look(browser, "not started in this tab", "#failure")
        equal(browser.text("#who"), "", "who is logged in")


class External(http.server.BaseHTTPRequestHandler):
    """A provider at another origin that takes everybody for Grace, and signs with a shared secret."""

    def log_message(self, format, *args):  # pylint: disable=redefined-builtin
        pass

    def answer(self, status, value=None, **headers):
        self.send_response(status)
        for name, text in {"Content-Type": "application/json", "Access-Control-Allow-Origin": "*", **headers}.items():
            self.send_header(name, text)
        self.end_headers()
        self.wfile.write(json.dumps(value).encode())

    def do_GET(self):  # pylint: disable=invalid-name
        url, asked = self.server.url, provider.query_of(self.path)
        if not self.path.startswith("/authorize"):
            return self.answer(200, {"issuer": url, "authorization_endpoint": f"{url}/authorize?realm=1",
                                     "token_endpoint": f"{url}/token", "jwks_uri": f"{url}/keys"})
        self.server.asked = asked
        return self.answer(303, Location=f"{asked['redirect_uri']}?" + provider.encoded(
            {"code": "c", "state": asked["state"], "iss": url, **self.server.back}))

    def do_POST(self):  # pylint: disable=invalid-name
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        if provider.challenge_of(form.get("code_verifier", "")) != self.server.asked["code_challenge"]:
            return self.answer(400, {"error": "invalid_grant"})
        claims = {"iss": self.server.url, "sub": "grace", "aud": "logs", "exp": int(time.time()) + 3600, "roles": ["ops"]}
        return self.answer(200, {"access_token": hs256(self.server.secret, claims), "token_type": "Bearer", "expires_in": 3600})


def external(on):
    """an external provider comes first, and its claims give roles; its refusal and a mix-up are said"""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), External) as server:
        server.url, server.secret = f"http://127.0.0.1:{server.server_port}", secrets.token_hex(32)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        on.user()
        on.admin("post", "/v1/issuers", {
            "name": "corp", "url": server.url, "audience": "logs", "client_id": "q", "scope": "openid logs",
            "secret": server.secret, "mappings": [{"value": "ops", "role": "operator"}]})
        for server.back, wanted, where in [
                ({"error": "access_denied", "error_description": "<b>not today</b>"}, "<b>not today", "#failure"),
                ({"iss": "https://other.example"}, "does not say", "#failure"),
                ({"iss": None}, "corp:grace operator", "#who")]:
            browser = begin(on, "#view=logs")
            equal(browser.text("#door .primary"), "Log in with corp", "the first way in")
            browser.click("#door .primary")
            look(browser, wanted, where)
        look(browser, "demo", "#logs")  # the login has kept the address
        equal([server.asked[name] for name in ("realm", "client_id", "scope", "audience")], ["1", "q", "openid logs", "logs"], "what it was asked")
        on.admin("post", "/v1/issuers", {"name": "other", "url": f"{server.url}/other", "audience": "logs", "client_id": "q"})
        for server.back, wanted, where in [({"iss": None}, "does not say", "#failure"), ({}, "corp:grace", "#who")]:
            begin(on).click("#door [data-provider=corp]")  # one of two now
            look(browser, wanted, where)
        server.shutdown()


def over_tls(on):
    """a browser that trusts the authority as the manual says logs in by address and by name, also after a new key; others get no page"""
    home, user = on.nodes.directory, on.user("admin")
    address, port = on.daemons.address(1).split(":")
    manual = Path(tap.SOURCE, "docs/operations/tls.md").read_text(encoding="utf-8")
    Path(home, "ca.pem").write_bytes(on.nodes.quorate("cluster", "ca").stdout)
    subprocess.run(["sh", "-ec", re.search(r"```sh\n([^`]*certutil[^`]*)```", manual)[1]], cwd=home, env={**os.environ, "HOME": home}, check=True, timeout=60)

    def text_at(browser, url):
        try:
            browser.open(url)
        except Problem as problem:
            return str(problem)
        return browser.text("body")

    def log_in_at(host):
        browser.open(f"https://{host}:{port}/")
        look(browser, "Log in", "#door button")
        browser.click("#door [data-provider=quorate]")
        type_password(browser, user)
        look(browser, f"user {user} created", "#events")
        equal(browser.run("return location.href"), f"https://{host}:{port}/", "the address after the login")

    check("ERR_CERT_AUTHORITY_INVALID" in text_at(on.browser, f"https://{address}:{port}/"), "a browser without the authority gets the page")
    with webdriver.Browser(flags=[f"--host-resolver-rules=MAP *.example {address}"], home=home) as browser:
        log_in_at(address)
        log_in_at(NAME)
        check("ERR_CERT_COMMON_NAME_INVALID" in text_at(browser, f"https://other.example:{port}/"), "any name gets the page")
        browser.open(f"http://{NAME}:{port}/")
        look(browser, "Log in", "#door button")
        browser.click("#door [data-provider=quorate]")
        look(browser, f"open https:..{NAME}:{port}", "#failure")
        on.nodes.quorate("cluster", "key", "--rotate")
        log_in_at("localhost")  # a new name, so that the browser has no session to resume


def without_quorum(on):
    """a page that is loaded while the cluster has no quorum still shows the verdict, and logs out"""
    browser, _ = log_in(on, "operator")
    try:
        for node in (2, 3):
            on.nodes.kill(node)
        look(browser, "until the control log is back", "#findings")
        browser.open(f"{on.url()}/")
        look(browser, "No log is working", "#verdict")
        browser.click("[data-log-out]")
        look(browser, "did not revoke them", "#failure")
    finally:
        on.nodes.start(2, 3)


def being_secured(on):
    """an open cluster warns of who could control it; when it is secured the page asks for a login"""
    browser = on.browser
    with provider.running("key") as other:
        browser.open(f"{other.url()}/")
        look(browser, "NOT SECURED: every user.*quorate auth enable", "#open")
        is_legible(browser, "open")
        visit(browser, "view=logs")
        look(browser, "demo", "#logs")
        check("make-log" in offered(browser), "a local visitor is offered no change")
        browser.devtools("Network.enable")
        browser.devtools("Network.setExtraHTTPHeaders", headers=contract.PROXIED)
        wait_for(lambda: not any(map(str.islower, offered(browser))), 60, "no buttons for a remote visitor")
        browser.devtools("Network.setExtraHTTPHeaders", headers={})
        other.nodes.quorate("auth", "enable", "--yes")
        look(browser, "Log in", "#door button")
        check("demo" not in browser.text("body"), "the cluster still shows")
        browser.open("about:blank")


if __name__ == "__main__":
    tap.run([way_in, records, one_log, deleting, acting, refusals, staying, interrupted_renewal, tabs, leaving_everywhere,
             two_users, slow_revocation, leaving, planted_code, external, over_tls, without_quorum, being_secured], stage)
