#!/usr/bin/env python3
"""External issuers: a secured node and its daemon beside Glewlwyd, a real provider, which speaks TLS.

The tests share both and build on each other. How long keys are kept is tested with a clock that
can be moved, in tests/unit/token.
"""

import contextlib
import http.client
import json
import os
import subprocess
import tempfile
import time
import types
import urllib.request

import tap
import webdriver
from cluster import Daemons, wait_for
from glewlwyd import PASSWORD, SCOPE, Glewlwyd
from login import LATER, session_of, type_password
from page import look
from tokens import base64url, hs256

PATIENCE_S = 90


@contextlib.contextmanager
def beside_a_provider():
    with (tempfile.TemporaryDirectory() as directory, Glewlwyd(directory) as provider,
          tap.small_cluster({"control": {"nodes": "1"}}, nodes=1, security="required") as nodes,
          Daemons(nodes) as daemons):
        nodes.start()
        nodes.leader()
        daemons.start()
        yield types.SimpleNamespace(provider=provider, nodes=nodes, daemons=daemons, directory=directory)


def ask(on, token, path="/v1/whoami"):
    """(status, document)"""
    with contextlib.closing(http.client.HTTPConnection(on.daemons.address(1), timeout=PATIENCE_S)) as link:
        link.request("GET", path, headers={"Authorization": f"Bearer {token}"})
        answer = link.getresponse()
        return answer.status, json.loads(answer.read())


def refused(on, token, why):
    status, problem = ask(on, token)
    tap.check(status == 401 and why in problem["detail"], f"{status} {problem}, expected 401 with {why!r}")


def await_status(on, token, wanted):
    """The daemon pauses between two fetches."""
    wait_for(lambda: ask(on, token)[0] == wanted or time.sleep(0.5), PATIENCE_S, f"status {wanted}")


def person(on, *arguments):
    """The command line of somebody who has neither the configuration nor the key."""
    return [on.nodes.binary("quorate"), "--api", f"http://{on.daemons.address(1)}", "--ca", on.provider.ca,
            "--credentials", f"{on.directory}/login", *arguments]


def as_person(on, *arguments, given=""):
    return subprocess.run(person(on, *arguments), input=given, capture_output=True, text=True, check=False, timeout=PATIENCE_S)


def trust(on):
    """A provider's token counts once the issuer is added and its certificate is trusted"""
    token = on.provider.token()
    tap.equal(ask(on, token)[0], 401, "before the issuer is known")
    on.nodes.quorate("issuer", "add", "corp", "--url", on.provider.url, "--audience", SCOPE, "--claim", "client_id",
                     "--map", "batch=operator")
    tap.equal(ask(on, token)[0], 503, "with a stranger's certificate")
    tap.check("is not trusted" in on.daemons.output(1), on.daemons.output(1))
    on.nodes.quorate("issuer", "alter", "corp", "--issuer-ca", on.provider.ca)
    status, who = ask(on, token)
    tap.equal((status, who.get("subject"), who.get("roles")), (200, "corp:batch", ["operator"]), "who it is")
    tap.equal([ask(on, token, path)[0] for path in ("/v1/status", "/v1/users")], [200, 403], "what an operator may see")


def strangers(on):
    """A token for another audience is refused, and so is an altered one"""
    other = on.provider.token("other")
    refused(on, other, "another audience")
    refused(on, on.provider.token().rsplit(".", 1)[0] + "." + other.rsplit(".", 1)[1], "signature")


def login(on):
    """quorate login goes through the provider, and the groups of the person decide"""
    on.provider.add_user("ada", "staff auditors")
    on.nodes.quorate("issuer", "alter", "corp", "--client-id", "cli", "--scope", SCOPE, "--claim", "scp",
                     "--map", "staff=writer", "--map", "ops=operator")
    with subprocess.Popen(person(on, "login", "--port", str(on.provider.spare_port), "--timeout", f"{PATIENCE_S}s"),
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env={**os.environ, "BROWSER": ""}) as command:
        said = ""
        while on.provider.url + "/auth?" not in said:
            line = command.stdout.readline()
            tap.check(line, f"login has ended: {said}")
            said += line
        browser = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        browser.open(on.provider.authorize(said.split()[-1], "ada"), timeout=PATIENCE_S).close()
        said = command.stdout.read()
    tap.check(command.returncode == 0 and "corp:" in said and "writer" in said and "operator" not in said, said)
    appended = as_person(on, "append", "demo", given="from outside\n")
    tap.equal(appended.returncode, 0, appended.stderr)
    tap.equal(on.nodes.quorate("read", "demo").stdout, b"from outside\n", "the log")
    made = as_person(on, "log", "create", "more")
    tap.check(made.returncode == 1 and "corp:" in made.stderr, made.stderr)


def page(on):
    """Over TLS, the page logs in at the provider, and renews its token there in a second tab; both tabs log out, though Glewlwyd revokes nothing"""
    if webdriver.missing():
        raise tap.Skip(webdriver.missing())
    home = f"https://{on.daemons.address(1)}/"
    on.provider.add_user("grace", "ops")
    on.provider.allow_redirects(home)
    with webdriver.Browser() as browser:
        browser.devtools("Security.setIgnoreCertificateErrors", ignore=True)
        browser.open(f"{home}#view=logs")
        look(browser, "Log in with corp", "#door .primary")
        browser.click("#door .primary")
        type_password(browser, "grace", PASSWORD)
        look(browser, "corp:.* operator", "#who")
        look(browser, "demo", "#logs")
        tabs = browser.new_tab()
        browser.devtools("Security.setIgnoreCertificateErrors", ignore=True)
        browser.open(home)
        look(browser, "corp:.* operator", "#who")
        first = session_of(browser)["access"]
        browser.run(LATER)
        wait_for(lambda: session_of(browser)["access"] != first, PATIENCE_S, "another token")
        tap.equal(ask(on, session_of(browser)["access"])[1].get("roles"), ["operator"], "the roles of the new token")
        browser.click("[data-log-out]")
        look(browser, "corp did not revoke them", "#failure")  # it does so only for clients with a secret
        for tab in tabs:
            browser.switch(tab)
            look(browser, "Log in with corp", "#door .primary")
            tap.check("demo" not in browser.text("body"), "the cluster still shows")


def mapping_removed(on):
    """Without its mapping, the same login may append no more"""
    on.nodes.quorate("issuer", "alter", "corp", "--map", "ops=operator")
    appended = as_person(on, "append", "demo", given="too late\n")
    tap.check(appended.returncode == 1 and "no right to use 'demo'" in appended.stderr, appended.stderr)
    tap.equal(on.nodes.end(), 1, "records")


def revocation(on):
    """The cluster can revoke a subject of the provider, and no other"""
    subject = json.loads(as_person(on, "whoami", "-o", "json").stdout)["subject"]
    on.nodes.quorate("token", "revoke", "--subject", subject)
    done = as_person(on, "whoami")
    tap.check(done.returncode == 1 and "revoked" in done.stderr, done.stdout + done.stderr)
    tap.equal(ask(on, on.provider.token())[0], 200, "another subject")


def logout(on):
    """quorate logout forgets the login, and says that Glewlwyd revokes nothing"""
    done = as_person(on, "logout")
    tap.check(done.returncode == 1 and "was not revoked" in done.stderr, done.stdout + done.stderr)
    tap.check(not os.path.exists(f"{on.directory}/login"), "the file is still there")


def rotation(on):
    """The provider's new key is found, and its withdrawn one counts no more"""
    for algorithm in ("PS256", "EdDSA"):
        old = on.provider.token()
        tap.equal(ask(on, old)[0], 200, f"before {algorithm}")
        on.provider.rotate(algorithm)
        await_status(on, on.provider.token(), 200)
        refused(on, old, "unknown")


def outage(on):
    """While the provider is down, known keys serve, and a daemon without them lets nobody in"""
    token = on.provider.token()
    on.provider.kill()
    tap.equal(ask(on, token)[0], 200, "with the keys that it has")
    tap.equal(on.daemons.stop(1), 0, "the daemon's exit")
    on.daemons.start()
    on.nodes.quorate("issuer", "list")  # the holder of the cluster key still gets in
    tap.equal(ask(on, token)[0], 503, "without keys")
    tap.check("the keys of issuer corp cannot be fetched" in on.daemons.output(1), on.daemons.output(1))
    on.provider.start()
    await_status(on, token, 200)


def removal(on):
    """The tokens of a removed issuer are refused at once"""
    token = on.provider.token()
    on.nodes.quorate("issuer", "remove", "corp", "--yes")
    tap.equal(ask(on, token)[0], 401, "the status")


def shared_secret(on):
    """HS256 needs a secret of 32 bytes, which is shown nowhere"""
    secret = os.urandom(16).hex()
    add = ("issuer", "add", "ci", "--url", "builder", "--audience", "q", "--secret-file", "-")
    short = on.nodes.quorate(*add, input=secret[:31].encode(), check=False)
    tap.check(short.returncode != 0 and b"32 to" in short.stderr, short.stderr)
    shown = on.nodes.quorate(*add, input=secret.encode()).stdout
    claims = {"iss": "builder", "aud": "q", "sub": "job", "exp": time.time() + 600}
    tap.equal(ask(on, hs256(secret, claims))[1].get("subject"), "ci:job", "who it is")
    refused(on, hs256(secret[::-1], claims), "signature")
    for command in (("issuer", "list", "-o", "json"), ("read", "_control"), ("audit",)):
        shown += on.nodes.quorate(*command).stdout
    tap.check(b"builder" in shown and not any(form.encode() in shown for form in (secret, base64url(secret.encode()))),
              "the secret is shown")


if __name__ == "__main__":
    tap.run([trust, strangers, login, page, mapping_removed, revocation, logout, rotation, outage, removal, shared_secret],
            beside_a_provider)
