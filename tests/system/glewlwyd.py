"""Debian's Glewlwyd as a real OpenID provider: on loopback, with TLS, in a directory of the test.

The package is unpacked below the build directory and never installed: installing it sets up a
database, and enables and starts a service with a known password. Its libraries are ordinary packages.
"""

import contextlib
import http.client
import json
import os
import shutil
import sqlite3
import ssl
import subprocess
import urllib.parse

import tap
from cluster import Ports, Problem, mortal, wait_for
from unpacked import unpack

SCOPE = "quorate"  # Glewlwyd makes the scope the audience
PASSWORD = "a password of the test"
KEYS = {"ES256": ("ecdsa", "EC", "ec_paramgen_curve:P-256"), "PS256": ("rsa-pss", "RSA", "rsa_keygen_bits:2048"),
        "EdDSA": ("eddsa", "ED25519", None)}

# In the place of Glewlwyd's web application, which is another package: the calls that it makes for a password.
LOGIN_PAGE = """<!doctype html><title>Glewlwyd</title>
<form><input name="username" autofocus><input name="password" type="password"><button>OK</button></form>
<script>
const asked = new URLSearchParams(location.search);
const send = (method, path, body) => fetch(path, {method, headers: {'Content-Type': 'application/json'}, body: JSON.stringify(body)});
document.forms[0].onsubmit = async event => {
    event.preventDefault();
    await send('POST', '/api/auth/', Object.fromEntries(new FormData(event.target)));
    await send('PUT', `/api/auth/grant/${asked.get('client_id')}`, {scope: asked.get('scope')});
    location.assign(`${asked.get('callback_url')}&g_continue`);
};
</script>"""


def _run(*command, **options):
    return subprocess.run(command, **{"check": True, "capture_output": True, "text": True, "timeout": 120, **options})


class Glewlwyd:
    """Running, with an ES256 key. `url` is the issuer, and `ca` the file of its certificate."""

    def __init__(self, directory):
        if not shutil.which("openssl"):
            raise tap.Skip("this needs openssl")
        self.root = unpack("glewlwyd", "usr/bin/glewlwyd")
        self.directory = directory
        self._ports = Ports()
        self.port, self.spare_port = self._ports.tcp, self._ports.tcp + 1
        self.url = f"https://127.0.0.1:{self.port}/api/oidc"
        self.ca = f"{directory}/tls.pem"
        self.process = None
        _run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
             "-subj", "/CN=provider", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", f"{directory}/tls.key", "-out", self.ca)
        with open(f"{self.root}/usr/share/dbconfig-common/data/glewlwyd/install/sqlite3", encoding="utf-8") as schema:
            with contextlib.closing(sqlite3.connect(f"{directory}/db")) as database:
                database.executescript(f"PRAGMA synchronous = OFF; {schema.read()}")
                database.execute("UPDATE g_user_module_instance SET gumi_parameters = json_set(gumi_parameters,"
                                 " '$.data-format.groups', json('{\"multiple\": false, \"read\": true, \"write\": true}'))")
                database.commit()
        self._write_config()

    def _write_config(self):
        modules = f"{self.root}/usr/lib/glewlwyd"
        os.mkdir(f"{self.directory}/none")
        os.mkdir(f"{self.directory}/web")
        with open(f"{self.directory}/web/login.html", "w", encoding="utf-8") as page:
            page.write(LOGIN_PAGE)
        settings = {"port": self.port, "bind_address": "127.0.0.1", "external_url": f"https://127.0.0.1:{self.port}",
                    "api_prefix": "api", "login_url": "login.html", "log_mode": "console", "log_level": "INFO",
                    "static_files_path": f"{self.directory}/web", "allow_origin": "*",
                    "admin_scope": "g_admin", "profile_scope": "g_profile", "hash_algorithm": "SHA256",
                    "user_module_path": f"{modules}/user", "client_module_path": f"{modules}/client",
                    "plugin_module_path": f"{modules}/plugin", "user_auth_scheme_module_path": f"{self.directory}/none",
                    "user_middleware_module_path": f"{self.directory}/none", "use_secure_connection": True,
                    "secure_connection_key_file": f"{self.directory}/tls.key", "secure_connection_pem_file": self.ca}
        with open(f"{self.directory}/glewlwyd.conf", "w", encoding="utf-8") as config:
            config.writelines(f"{name} = {json.dumps(value)}\n" for name, value in settings.items())
            config.write('static_files_mime_types = ({extension = ".html"; mime_type = "text/html"})\n')
            config.write(f'database = {{type = "sqlite3"; path = "{self.directory}/db"}}\n')

    def ask(self, method, path, body=None, form=None, cookie=None):
        """(headers, text) of an answer that is no error."""
        headers = {"Content-Type": "application/x-www-form-urlencoded" if form else "application/json", "Cookie": cookie or ""}
        content = urllib.parse.urlencode(form) if form else body and json.dumps(body)
        context = ssl.create_default_context(cafile=self.ca)
        with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", self.port, timeout=60, context=context)) as link:
            link.request(method, path, content, headers)
            answer = link.getresponse()
            text = answer.read().decode()
        if answer.status >= 400:
            raise Problem(f"glewlwyd: {method} {path}: {answer.status} {text}")
        return answer.headers, text

    def _is_up(self):
        if self.process.poll() is not None:
            with open(f"{self.directory}/log", encoding="utf-8", errors="replace") as log:
                raise Problem(f"glewlwyd has ended:\n{log.read()}")
        with contextlib.suppress(OSError):
            return self.ask("GET", "/config")
        return None

    def start(self):
        with open(f"{self.directory}/log", "a", encoding="utf-8") as log:
            # pylint: disable-next=consider-using-with
            self.process = subprocess.Popen(mortal([f"{self.root}/usr/bin/glewlwyd", "-c", f"{self.directory}/glewlwyd.conf"]),
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT)
        wait_for(self._is_up, 60, "glewlwyd ready")

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def _session(self, user, password):
        return self.ask("POST", "/api/auth/", {"username": user, "password": password})[0]["Set-Cookie"].split(";")[0]

    def _administer(self, method, path, body=None):
        self.ask(method, f"/api/{path}", body, cookie=self._session("admin", "password"))  # of its schema

    def _plugin(self, algorithm):
        kind, openssl_name, option = KEYS[algorithm]
        key = _run("openssl", "genpkey", "-algorithm", openssl_name, *(["-pkeyopt", option] if option else [])).stdout
        return {"module": "oidc", "name": "oidc", "display_name": "oidc", "parameters": {
            "iss": self.url, "jwt-type": kind, "jwt-key-size": "256", "key": key,
            "cert": _run("openssl", "pkey", "-pubout", input=key).stdout, "jwks-show": True,
            "access-token-duration": 900, "refresh-token-duration": 3600, "code-duration": 600, "allow-non-oidc": True,
            "auth-type-code-enabled": True, "auth-type-client-enabled": True, "auth-type-refresh-enabled": True,
            "pkce-allowed": True, "pkce-required": True, "introspection-revocation-allowed": True,
            "introspection-revocation-allow-target-client": True,
            "additional-parameters": [{"user-parameter": "groups", "token-parameter": "scp"}]}}

    def rotate(self, algorithm):
        """A new key signs, and the old one is published no more."""
        self._administer("PUT", "mod/plugin/oidc", self._plugin(algorithm))
        self._administer("PUT", "mod/plugin/oidc/reset")

    def add_user(self, name, groups):
        self._administer("POST", "user/", {"username": name, "password": PASSWORD, "scope": [SCOPE, "g_profile"], "groups": groups})

    def allow_redirects(self, *others):
        """For the client `cli`, beside that of the command line."""
        self._administer("PUT", "client/cli", self._public_client(*others))

    def _public_client(self, *redirects):
        return {"client_id": "cli", "confidential": False, "authorization_type": ["code", "refresh_token"],
                "redirect_uri": [f"http://127.0.0.1:{self.spare_port}/callback", *redirects]}

    def authorize(self, url, user):
        """What a browser does with the address of a login: the address that it is sent back to."""
        cookie, parts = self._session(user, PASSWORD), urllib.parse.urlsplit(url)
        self.ask("PUT", "/api/auth/grant/cli", {"scope": SCOPE}, cookie=cookie)
        return self.ask("GET", f"{parts.path}?{parts.query}&g_continue", cookie=cookie)[0]["Location"]

    def token(self, scope=SCOPE):
        """An access token of the client `batch`."""
        form = {"grant_type": "client_credentials", "client_id": "batch", "client_secret": PASSWORD, "scope": scope}
        return json.loads(self.ask("POST", "/api/oidc/token", form=form)[1])["access_token"]

    def __enter__(self):
        with contextlib.ExitStack() as undo:
            undo.push(self)
            self.start()
            self._administer("POST", "mod/plugin/", self._plugin("ES256"))
            for scope in (SCOPE, "other"):
                self._administer("POST", "scope/", {"name": scope, "password_required": True, "scheme": {}})
            self._administer("POST", "client/", self._public_client())
            self._administer("POST", "client/", {
                "client_id": "batch", "confidential": True, "password": PASSWORD, "scope": [SCOPE, "other"],
                "authorization_type": ["client_credentials"], "token_endpoint_auth_method": ["client_secret_post"]})
            undo.pop_all()
        return self

    def __exit__(self, *exception):
        self.kill()
        self._ports.close()
