#!/usr/bin/env python3
"""Services on the page of a real daemon, in a real browser."""

import contextlib
import os
import re

import services
import tap
import webdriver
from page import CONTRAST, WIDTHS, look, visit
from tap import check, equal

ODD = "<img src=x onerror=alert(1)>注文 שלום"


@contextlib.contextmanager
def stage():
    if webdriver.missing():
        raise tap.Skip(webdriver.missing())
    with services.running() as daemons, webdriver.Browser() as browser:
        yield daemons.api(1), browser, f"http://{daemons.address(1)}/"


def row(browser, key):
    return browser.run("return [...document.querySelectorAll('#services tr')]"
                       ".find(row => row.dataset.key === arguments[0])?.innerText ?? ''", key)


def failing_instance(on):
    """the page names the instance that failed, when and why, and shows names as text"""
    api, browser, url = on
    browser.open(url)
    look(browser, "up", "#discs")
    visit(browser, "view=services")
    check(browser.run("return document.getElementById('services-box').hidden"), "services are shown, and there are none")
    visit(browser, "view=overview")
    with services.Upstream("a") as one, services.Upstream("b") as other:
        services.register(api, "orders", "a", one.port, zone="east")
        services.register(api, "orders", "b", other.port)
        services.register(api, ODD, ODD, one.port, zone=ODD, check={"kind": "ttl", "ttl_ms": 1000})
        other.close()
        for _ in range(60):
            equal(api.send("get", "/v1/services/orders/call/").json["name"], "a", "who answers")
        look(browser, "failing", "#services-alarm")
        browser.click("#services-alarm a")
        browser.wait("document.querySelectorAll('#services .instance').length === 2", "both failures")
        text = row(browser, "orders/b")
        check(re.search(r"ejected.*Breaker \S+ since [\d/, ]*\d\d:\d\d:\d\d: .*refused", text, re.S), f"the row says {text!r}")
        check("Critical since" in row(browser, f"{ODD}/{ODD}"), "the lapsed instance")
        check(ODD in browser.text("#services-summary"), "the sentence does not name the service that is down")
        equal(browser.run("return document.querySelectorAll('#services-part img').length"), 0, "elements made of a name")
        browser.click("[data-service=orders]")
        browser.wait("document.querySelectorAll('#services .instance').length === 3", "the opened service")
        check("passing" in row(browser, "orders/a"), "the other instance")
    for width, scheme in zip(WIDTHS, ("light", "dark", "light", "dark")):
        browser.size(width, 900)
        browser.prefer(color_scheme=scheme)
        check(browser.run("return document.documentElement.scrollWidth <= innerWidth"), f"too wide at {width}")
        browser.wait("document.getAnimations().length === 0", "the colours to settle")
        equal(browser.run(CONTRAST), [], f"faint text, {scheme}")
        if os.environ.get("QUORATE_SCREENSHOTS"):
            browser.screenshot(f"{os.environ['QUORATE_SCREENSHOTS']}/services-{width}.png")
    equal(browser.messages(), [], "the browser's console")


if __name__ == "__main__":
    tap.run([failing_instance], stage)
