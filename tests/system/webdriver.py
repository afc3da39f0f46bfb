"""A W3C WebDriver client for chromedriver, as small as the tests need it."""

import base64
import contextlib
import json
import os
import shutil
import subprocess
import tempfile
import urllib.error
import urllib.request

from cluster import Ports, Problem, mortal, wait_for

KEYS = {"tab": "\ue004", "enter": "\ue007", "escape": "\ue00c", "space": " ", "shift": "\ue008",
        "down": "\ue015", "right": "\ue014"}
QUIET = ["--headless=new", "--disable-gpu", "--disable-quic", "--no-first-run",
         "--disable-background-networking", "--disable-component-update", "--disable-sync",
         "--disable-dev-shm-usage"]
CLICK = """
const wanted = document.querySelector(arguments[0]);
if (!wanted?.checkVisibility())
	return wanted ? 'is hidden' : 'does not exist';
wanted.scrollIntoView({block: 'nearest', inline: 'nearest'});
const {x, y, width, height} = wanted.getClientRects()[0];
const hit = document.elementFromPoint(x + width / 2, y + height / 2);
if (!wanted.contains(hit))
	return `is covered by ${hit?.cloneNode().outerHTML}`;
wanted.focus();
hit.click();
"""


def missing():
    """What is not installed, or None."""
    wanted = {"chromium": "chromium", "chromedriver": "chromium-driver", "certutil": "libnss3-tools"}
    packages = [package for program, package in wanted.items() if not shutil.which(program)]
    return f"not installed: {', '.join(packages)}" if packages else None


class Browser:
    """A headless Chromium with a profile of its own; ended, with all of its processes, on exit.

    `home` replaces the user's home directory, which has the authorities that it trusts.
    """

    def __init__(self, width=1280, height=900, flags=(), home=None):
        self.stack = contextlib.ExitStack()
        self.profile = self.stack.enter_context(
            tempfile.TemporaryDirectory(prefix="quorate-page-", ignore_cleanup_errors=True))
        port = self.stack.enter_context(contextlib.closing(Ports())).tcp
        self.url = f"http://127.0.0.1:{port}"
        self.driver = subprocess.Popen(
            mortal(["chromedriver", f"--port={port}"]), env={**os.environ, "HOME": home} if home else None,
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, start_new_session=True)
        self.stack.callback(self._end_driver)
        try:
            wait_for(self._is_ready, 60, "chromedriver ready")
            self.session = f"{self.url}/session/" + self._ask("POST", f"{self.url}/session", {
                "capabilities": {"alwaysMatch": self._capabilities(width, height, flags)}})["sessionId"]
        except BaseException:
            self.stack.close()
            raise

    def _capabilities(self, width, height, flags):
        flags = [*QUIET, *flags, f"--user-data-dir={self.profile}", f"--window-size={width},{height}"]
        if os.geteuid() == 0:
            flags.append("--no-sandbox")
        return {"browserName": "chrome", "goog:chromeOptions": {"args": flags},
                "goog:loggingPrefs": {"browser": "ALL", "performance": "ALL"}}

    def _end_driver(self):
        self.driver.terminate()
        self.driver.wait(60)

    def _is_ready(self):
        try:
            return self._ask("GET", f"{self.url}/status")["ready"]
        except OSError:
            return False

    @staticmethod
    def _ask(method, url, body=None):
        data = None if method == "GET" else json.dumps(body or {}).encode()
        request = urllib.request.Request(url, data, {"Content-Type": "application/json"},
                                         method=method)
        try:
            with urllib.request.urlopen(request, timeout=180) as answer:
                return json.load(answer)["value"]
        except urllib.error.HTTPError as error:
            raise Problem(json.load(error)["value"]["message"].splitlines()[0]) from None

    def _command(self, path, body=None, method="POST"):
        return self._ask(method, f"{self.session}/{path}", body)

    def open(self, url):
        self._command("url", {"url": url})

    def new_tab(self):
        """Open an empty tab, and switch to it. Returns the handles of the previous tab and of this one."""
        tabs = self._command("window", method="GET"), self._command("window/new", {"type": "tab"})["handle"]
        self.switch(tabs[1])
        return tabs

    def switch(self, tab):
        self._command("window", {"handle": tab})

    def close_tab(self, then):
        self._command("window", method="DELETE")
        self.switch(then)

    def run(self, script, *arguments):
        """Run JavaScript in the page; what it returns."""
        return self._command("execute/sync", {"script": script, "args": list(arguments)})

    def devtools(self, command, **parameters):
        return self._command("goog/cdp/execute", {"cmd": command, "params": parameters})

    def size(self, width, height, scale=1):
        """The size of what is shown, narrower than a window can be."""
        self.devtools("Emulation.setDeviceMetricsOverride", width=width, height=height,
                      deviceScaleFactor=scale, mobile=False)
        self.devtools("Emulation.setScrollbarsHidden", hidden=True)

    def prefer(self, **features):
        """Media features: prefer(color_scheme="dark")."""
        self.devtools("Emulation.setEmulatedMedia", features=[
            {"name": f"prefers-{name.replace('_', '-')}", "value": value}
            for name, value in features.items()])

    def wait(self, script, what, timeout_s=180):
        """Until an expression in the page is true; its value."""
        return wait_for(lambda: self.run(f"return {script}"), timeout_s, what)

    def text(self, selector):
        return self.run("return document.querySelector(arguments[0])?.innerText", selector)

    def click(self, selector):
        """Click an element that is visible and not covered.

        WebDriver's own click aims first and presses later. It misses when a finding comes or goes
        in between and moves the page, so one script does both.
        """
        if obstacle := self.run(CLICK, selector):
            raise Problem(f"{selector} {obstacle}")

    def press(self, *keys):
        """Keys one after the other, as a person does; a name of KEYS or text."""
        for key in keys:
            actions = [{"type": kind, "value": character} for character in KEYS.get(key, key)
                       for kind in ("keyDown", "keyUp")]
            self._command("actions", {"actions": [{"type": "key", "id": "keys",
                                                   "actions": actions}]})

    def messages(self, kind="browser"):
        """What the console (or the network: "performance") said since the last call."""
        return self._command("se/log", {"type": kind})

    def screenshot(self, path, whole=True):
        shot = self.devtools("Page.captureScreenshot", format="png", captureBeyondViewport=whole)
        with open(path, "wb") as out:
            out.write(base64.b64decode(shot["data"]))

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        with contextlib.suppress(OSError, Problem):
            self._ask("DELETE", self.session)
        self.stack.close()
