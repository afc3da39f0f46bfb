#!/usr/bin/env python3
"""The page of the control daemon, in a real browser: what it shows, what it does, whom it serves.

Most of it runs against a daemon that is played (page_server.py), so that nodes come and go at the
test's word; the last part against real ones.
"""

import contextlib
import json
import os
import time
import urllib.parse

import page_server
import tap
import webdriver
from cluster import wait_for
from tap import check, equal
from traffic import Stream, verify

WIDTHS = (360, 768, 1280, 1920)
LONG = "W" * 63
ODD = "<img src=x>"
VIEWS = ("view=overview", "view=logs", "view=groups", "log=events&group=billing", "view=coordination", "view=nodes", "log=events")
FILLED = """[...document.querySelectorAll(
	'#discs li, #logs tr, #groups tr, #group tr, #coordination tr, #nodes tr, #partitions tr, #services-summary li, #audit tr')]
	.some(one => one.checkVisibility()) && !document.body.innerText.includes('Asking the cluster')"""
CONTRAST = r"""
const parse = text => (text.match(/[\d.]+/g) ?? []).map(Number);
const over = ([r, g, b, a = 1], under) => [r, g, b].map((one, i) => one * a + under[i] * (1 - a));
const light = rgb => rgb.map(one => one / 255)
	.map(one => one <= 0.04045 ? one / 12.92 : ((one + 0.055) / 1.055) ** 2.4)
	.reduce((sum, one, i) => sum + one * [0.2126, 0.7152, 0.0722][i], 0);
const ground = node => node === null ? [255, 255, 255]
	: over(parse(getComputedStyle(node).backgroundColor), ground(node.parentElement));
const faint = [];
const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
while (walker.nextNode()) {
	const parent = walker.currentNode.parentElement, style = getComputedStyle(parent);
	const box = parent.getBoundingClientRect();
	if (!walker.currentNode.nodeValue.trim() || !parent.checkVisibility() || box.width < 2)
		continue;
	const under = ground(parent), text = over(parse(style.color), under);
	const [bright, dark] = [light(text), light(under)].sort((a, b) => b - a);
	const large = parseFloat(style.fontSize) >= 24 || (parseFloat(style.fontSize) >= 18.66 && style.fontWeight >= 700);
	const ratio = (bright + 0.05) / (dark + 0.05);
	if (ratio < (large ? 3 : 4.5))
		faint.push(`${walker.currentNode.nodeValue.trim().slice(0, 30)} ${ratio.toFixed(2)}`);
}
return faint;
"""


class Stage:
    """A browser, and a played cluster that every test gets anew."""

    def __init__(self, browser):
        self.browser, self.server = browser, None

    def open(self, address="", nodes=5, **preferences):
        """A new cluster, and its page, looked at."""
        self.close()
        self.server = page_server.Server(page_server.World(nodes))
        self.browser.open("about:blank")
        self.browser.messages()
        self.browser.messages("performance")
        self.browser.size(1280, 900)
        self.browser.prefer(**{"color_scheme": "light", **preferences})
        self.browser.open(f"{self.server.url}/#{address}")
        self.browser.wait(FILLED, "the page to fill")
        return self.browser, self.server.world

    def close(self):
        if self.server:
            self.server.__exit__()
            self.server = None

    def asked(self, method, part):
        """What the page has asked for: (path, body)."""
        return [(path, body) for verb, path, body in list(self.server.seen)
                if verb == method and part in path]


@contextlib.contextmanager
def stage():
    if webdriver.missing():
        raise tap.Skip(webdriver.missing())
    with webdriver.Browser() as browser:
        made = Stage(browser)
        try:
            yield made
        finally:
            made.close()


def look(browser, pattern, where, timeout_s=60):
    """Until what is shown there has the pattern."""
    browser.wait(f"(one => one?.checkVisibility() && /{pattern}/.test(one.innerText))(document.querySelector({json.dumps(where)}))",
                 f"'{pattern}' in {where}", timeout_s)


def visit(browser, address):
    """Go to another view without a reload. Until its next answer, a list may have the rows of an earlier visit."""
    browser.run("return location.hash === arguments[0] || new Promise(done => {"
                "addEventListener('hashchange', () => done(), {once: true}); location.hash = arguments[0]; })", f"#{address}")
    browser.wait(FILLED, f"the view {address}")


def place(browser, group, node):
    """What a node is to a group, as its cell says."""
    return browser.run("return document.querySelector(`[data-key=g${arguments[0]}] "
                       "[data-node='node ${arguments[1]}'] .role`)?.innerText", group, node)


# ---- what it shows ----

def at_a_glance(on):
    """at one glance: whether it is well, who is there, who leads what on which core"""
    browser, world = on.open()
    equal(browser.text("#verdict h1"), "The cluster is healthy", "the verdict")
    check("Any node can fail" in browser.text("#verdict"), "what may fail is not said")
    equal(browser.run("return document.querySelectorAll('#discs .up').length"), 5, "nodes up")
    for name, _, partition in world.partitions():
        visit(browser, f"log={name}")
        equal(place(browser, partition.group, partition.leader), "leads", f"{partition.group}")
    visit(browser, "log=events")
    equal(place(browser, 1, 1), "follows", "a follower")
    equal(place(browser, 1, 4), "waits", "a node on standby")
    check("core 1" in browser.text("[data-key=g1] [data-node='node 2']"), "no core is named")


def microseconds(on):
    """where the microseconds go: parts as wide as they are long, figures with their units"""
    browser, _ = on.open(reduced_motion="reduce")
    parts = browser.run("return [...document.querySelector('.bar').children].map("
                        "part => part.getBoundingClientRect().width)")
    disk, whole = page_server.STAGES["disk"][0], sum(
        page_server.STAGES[name][0] for name in ("rx", "batch", "quorum", "ack"))
    check(abs(parts[2] / sum(parts) - disk / whole) < 0.02, f"parts are {parts}")
    check("µs" in browser.text(".stages tbody"), "no unit")
    for cells in browser.run("return [...document.querySelectorAll('.stages tbody tr')]"
                             ".map(row => [...row.querySelectorAll('.figure')].map(one => one.innerText))"):
        check(float(cells[0].split()[0]) <= float(cells[1].split()[0]), f"a p99 below its p50: {cells}")


def rounding(on):
    """a setting is exact, and a size or a duration that is rounded says so"""
    browser, _ = on.open()
    for call, wanted in [("exactTime(36 * 3600000)", "36 h"), ("exactTime(7 * 86400000)", "7 d"), ("exactTime(86400001)", "86400001 ms"),
                         ("exactSize(1536 * 2 ** 20)", "1536 MiB"), ("exactSize(1000000)", "1000000 B"),
                         ("span(47 * 3600)", "47 h"), ("span(70 * 3600)", "≈ 3 d"), ("span(0)", "0 s"), ("span(90)", "90 s"),
                         ("bytes(1536)", "1.50 KiB"), ("bytes(1537)", "≈ 1.50 KiB"), ("bytes(1023)", "1023 B"), ("size(2 ** 30 - 1)", "≈ 1 GiB")]:
        equal(browser.run(f"return import('/assets/units.js').then(units => units.{call})").replace("\u202f", " "), wanted, call)


def live(on):
    """figures come live: nothing is made anew, nothing jumps, the focus stays"""
    browser, world = on.open()
    browser.wait("document.querySelector('#records-now strong').innerText !== '–'", "a rate")
    visit(browser, "log=orders")
    look(browser, "0 records", "#records-state")
    browser.run("window.moved = []; new PerformanceObserver(list => moved.push(...list.getEntries()"
                ".map(one => one.value))).observe({type: 'layout-shift'});"
                "window.row = document.querySelector('[data-key=g4]'); "
                "document.querySelector('[data-do=members]').focus()")
    with world.lock:
        world.logs["orders"]["partitions"][0].rate = 4_000_000
    browser.wait("/M/.test(document.querySelector('[data-key=g4] .rate').innerText)", "the new rate")
    check(browser.run("return row.isConnected && document.activeElement.dataset.do === 'members'"),
          "the row was made anew, or the focus is lost")
    shifted = browser.run("return moved.reduce((sum, one) => sum + one, 0)")
    check(shifted < 0.0005, f"the layout shifts by {shifted}")  # figures that grow to the left


def away(on):
    """a node that is away is plain to see, with what to do, and so is what may not fail now"""
    browser, world = on.open()
    with world.lock:
        world.up[5] = False
    browser.wait("document.querySelector('#discs .away') !== null", "the node seen away")
    check("Every log works" in browser.text("#verdict h1"), "the verdict")
    check("orders/0 would stop" in browser.text("#verdict"), "what may not fail is not said")
    check("Start its quorated" in browser.text("#findings"), "no next step")
    visit(browser, "view=nodes")
    check("leads" not in browser.text("#nodes [data-key='5']"), "what it leads, as if it had said so")
    visit(browser, "log=orders")
    equal(place(browser, 4, 5), "away", "its place")
    look(browser, "Node 5 is unreachable", "#banner")
    browser.click("#banner a")
    with world.lock:
        world.up[1] = False
    browser.wait("/cannot be appended to/.test(document.querySelector('#verdict').innerText)",
                 "a partition without a leader")


def verdicts(on):
    """a node and a replica that are behind are marked, and the replica is no spare"""
    browser, world = on.open("view=overview")
    with world.lock:
        world.replica_facts[1, 3] = {"health": "behind"}
        world.node_facts[3] = {"health": "behind"}
    look(browser, "behind", "#discs")
    visit(browser, "log=events")
    equal(place(browser, 1, 3), "behind", "the replica")
    check("none may fail" in browser.text("[data-key=g1] .quorum"), "the replica counts as a spare")


def truth(on):
    """who does not follow, was never started, or has a clock or a disk that needs somebody, is marked as such"""
    browser, world = on.open("view=nodes")
    check("1 TiB free" in browser.text("#nodes [data-key='2']").replace("\u202f", " "), "no free space")
    with world.lock:
        world.replica_facts[1, 3] = {"follows": False, "role": "pre-candidate"}
        world.node_facts[2] = {"disk_free_bytes": 9 << 30, "clock_offset_s": -5.2, "deletion_paused": True}
        world.up[5] = False
        world.node_facts[5] = {"in_use": False}
    visit(browser, "view=overview")
    browser.wait("/not started/.test(document.querySelector('#discs').innerText)", "a node that no log uses")
    equal(browser.run("return document.querySelectorAll('#discs .away').length"), 0, "nodes that are missed")
    visit(browser, "log=events")
    equal(place(browser, 1, 3), "does not follow", "a replica that does not follow")
    check("none may fail" in browser.text("[data-key=g1] .quorum"), "it counts for nothing while it does not")
    visit(browser, "view=nodes")
    look(browser, "paused", "#nodes")
    said = browser.text("#nodes [data-key='2']").replace("\u202f", " ")
    for expected in ("9 GiB free", "clock ≈ 5 s behind", "deletion by age paused"):
        check(expected in said, f"'{expected}' is not in '{said}'")
    with world.lock:
        world.up[1] = False
    visit(browser, "log=events")
    browser.wait("/5.GiB behind/.test(document.querySelector(`[data-key=g1] [data-node='node 1']`).innerText)",
                 "how far a node that is unreachable is behind")


def hundreds(on):
    """hundreds of logs: one row each, sorted, paged and searched, and all of that survives back and reload"""
    def names():
        return browser.run("return [...document.querySelectorAll('#logs tbody a')].map(one => one.innerText)")

    browser, world = on.open("view=logs")
    with world.lock:
        for number in range(300):
            voters = [1 + (number + more) % 5 for more in range(3)]
            world.logs.setdefault("clicks", {**world.logs["orders"], "partitions": []})["partitions"].append(
                page_server.Partition(1000 + number, voters, []))
        for number in range(500):
            world.add_log(f"tenant-{number}", [page_server.Partition(2000 + number, [1, 2, 3], [])])
    look(browser, "1 to 100 of 505", "#logs .pager")
    equal(names(), ["audit", "clicks", "events", "orders"] + [f"tenant-{number}" for number in range(96)], "the first page")
    equal(browser.text("[data-key=clicks] .partitions"), "300", "how many partitions there are")
    equal(browser.text("[data-key=clicks] [title='node 4: leads 60 of 180']"), "4", "the node that leads 60")
    browser.click("[data-set=page][value='2']")
    equal(names()[0], "tenant-96", "the second page")
    browser.click("[data-set=sort][value='-partitions']")
    equal(names()[:2], ["clicks", "audit"], "the logs with the most partitions")
    browser.click("[data-key=tenant-80] a")
    look(browser, "tenant-80", "#title")
    browser.run("history.back()")
    browser.wait("document.querySelector('#logs').checkVisibility() && scrollY > 1000", "the same place in the list")
    for text, wanted in [("clicks/29", ["clicks"]), ("2007", ["tenant-7"]), (ODD, []), ("I", ["clicks", "audit"])]:
        browser.run("document.querySelector('#find').select()")
        browser.press(text)
        wait_for(lambda wanted=wanted: names() == wanted, 60, f"{text} to find {wanted}")
        check(wanted or f"Nothing matches ‘{ODD}’" in browser.text("#logs"), "nothing found, and nothing said")
    address = browser.run("return location.href")
    browser.open("about:blank")
    browser.open(address)
    wait_for(lambda: names() == ["clicks", "audit"], 60, "the same list in a new page")
    visit(browser, "log=clicks")
    equal(browser.run("return document.querySelectorAll('#partitions tr').length"), 300, "rows of an opened log")
    visit(browser, "view=overview")
    with world.lock:
        world.up[3] = False
    browser.wait("/other partitions cannot spare a node/.test(document.querySelector('#verdict').innerText)",
                 "how many may not fail")
    with world.lock:
        world.up[1] = world.up[2] = False
    browser.wait("/lists them all/.test(document.querySelector('#findings').innerText)", "the rest of the findings")
    check(browser.run("return document.querySelectorAll('#findings li').length") < 12, "too many findings")


def addresses(on):
    """links and old bookmarks open their views, and an address only ever becomes text"""
    browser, _ = on.open("logs-title")
    for address, where, text in [
            ("logs-title", "#title", "Logs"), ("services-title", "#title", "Services"), ("view=constructor", "#verdict", "healthy"),
            ("view=logs&page=-7&sort=x", "#logs", "orders"), ("log=_control", "#partitions", "leads"), ("view=access", "#door", "not secured"),
            ("view=access", "#quotas", "1.MiB"),
            (f"log={ODD}&since=x", "#door", ODD), (f"log=events&group={ODD}", "#group", "Not found")]:
        browser.run("location.hash = arguments[0]", address)
        look(browser, text, where)
        equal(browser.run("return document.querySelectorAll('main img').length"), 0, "elements made of an address")
    search = urllib.parse.urlencode({"key": "k", "contains": "a&b c", "since": "2026-01-02T03:04:05.000Z"}, safe=":,")
    visit(browser, f"log=orders&{search}")
    wait_for(lambda: on.asked("GET", f"/v1/logs/orders/records?{search}"), 60, "the search of the address")
    equal([one for one in browser.messages() if one["source"] != "network"], [], "the console")


def polling(on):
    """a view asks only for what it shows, and stops asking when it is left"""
    browser, _ = on.open()
    look(browser, "live", "#events-state")
    browser.run("const real = fetch; window.paths = []; window.fetch = (path, options) => (paths.push(path), real(path, options))")
    for address, wanted in [("log=orders", ["status?brief=1", "logs/orders", "logs/orders/consumer-groups", "logs/orders/election", "operations"]),
                            ("view=groups", ["consumer-groups"])]:
        visit(browser, address)
        browser.run("paths.length = 0")
        for path in wanted:
            browser.wait(f"paths.filter(path => path === '/v1/{path}').length > 1", f"two requests for {path}")
        equal(set(browser.run("return paths")) - {"/v1/login"}, {f"/v1/{path}" for path in wanted}, f"the requests of {address}")
    browser.wait("document.querySelector('#events-state').textContent === 'not connected'", "the end of the stream")
    on.close()
    look(browser, "These rows are old.*does not answer", "#groups")


def silence(on):
    """old figures, a control log that is away and a daemon that is away are shown as such"""
    browser, world = on.open()
    with world.lock:
        world.control = False
    browser.wait("/Control log: not read to its end yet/.test(document.body.innerText)", "the control log")
    with world.lock:
        world.control, world.frozen = True, True
    browser.wait("/The figures are (≈\\s)?\\d+\\ss old/.test(document.body.innerText)", "old figures")
    on.close()
    browser.wait("/daemon does not answer/.test(document.querySelector('h1').innerText)", "silence")
    check("Appends do not need" in browser.text("#verdict"), "what it means is not said")
    equal(browser.run("return document.querySelectorAll('#verdict a').length"), 4, "other pages")


def broken(on):
    """an answer that breaks off is told of, and the page goes on with the next one"""
    browser, world = on.open()
    with world.lock:
        world.cut = True
    browser.wait("/does not answer/.test(document.querySelector('h1').innerText)", "the break")
    with world.lock:
        world.cut, world.up[2] = False, False
    browser.wait("/Node 2 is unreachable/.test(document.querySelector('#findings').innerText)", "newer figures")


def times(on):
    """the time of an older event, and the archive's, are written as the CLI's --at takes them, in any time zone"""
    browser, _ = on.open()
    for zone, wanted in (("America/St_Johns", "2026-01-31 08:30:00 -03:30"), ("Asia/Tokyo", "2026-01-31 21:00:00 +09:00"), ("", None)):
        browser.devtools("Emulation.setTimezoneOverride", timezoneId=zone)
        shown = browser.run("""return Promise.all([import('/assets/units.js'), import('/assets/verdict.js')]).then(([units, verdict]) =>
            [units.shortTime(1769860800000), verdict.restorable({archive: {newest_ms: 1769860800000, lag_ms: 0}})])""")
        check(wanted is None or all(wanted in text for text in shown), shown)


def events(on):
    """events come live, the newest first, and after a break each once"""
    browser, world = on.open()
    newest = "document.querySelector('#events li')?.innerText ?? ''"
    for number in range(3):
        with world.lock:
            world.record("log.create", {"name": f"log-{number}", "partitions": 2})
        browser.wait(f"/log log-{number} created, 2 partitions/.test({newest})", f"event {number}")
        on.server.hang_up()
    equal(browser.run("return document.querySelectorAll('#events li').length"), 4, "events")
    check(any("from=" in path for path, _ in on.asked("GET", "/v1/events")[1:]), "it began anew")
    with world.lock:
        world.record("log.create", {"name": "orders", "partitions": 1}, "log-exists")
    browser.wait(f"/refused: log-exists/.test({newest})", "a refusal")


# ---- what it does ----

def replace(on):
    """a change of members, by keyboard alone: first what it means, then the button, then progress"""
    browser, world = on.open("log=events")
    browser.run("document.querySelector('[data-do=members][data-log=events]').focus()")
    browser.press("enter")
    browser.wait("document.activeElement.name === 'verb'", "the dialog with the focus in it")
    check(browser.run("return document.querySelector('#buttons .primary').disabled"), "no plan yet")
    browser.press("tab", "space", "tab", "space")  # node 1 goes, node 4 comes
    browser.wait("!document.querySelector('#buttons .primary').disabled", "the plan")
    plan = browser.text("#foresight")
    for expected in ("Now", "Then", "2 of 3 needed, any 1 may fail", "joint configuration"):
        check(expected in plan, f"the plan lacks '{expected}': {plan}")
    equal(world.operations, [], "operations before the button")
    equal(browser.text("#buttons .primary"), "Replace node 1 by node 4", "the button")
    browser.press("enter")
    browser.wait("!document.querySelector('#dialog').open", "the dialog closed")
    equal([request for request in on.asked("POST", "members") if "dry_run" not in request[0]][-1],
          ("/v1/logs/events/members", {"verb": "replace", "nodes": [4], "old": 1}), "the request")
    browser.wait("document.querySelector('#log-operations .done') !== null", "the operation done")
    browser.wait("document.activeElement.dataset.do === 'members'", "the focus back")
    wait_for(lambda: place(browser, 1, 4) == "follows", 60, "node 4 among the members")


def refusal(on):
    """what the dry run refuses cannot be done, until it is fine or one says to know better"""
    browser, world = on.open()
    with world.lock:
        world.up[4] = False
    browser.wait("document.querySelector('#discs .away') !== null", "the node away")
    visit(browser, "log=events")
    browser.click("[data-do=members][data-log=events]")
    browser.run("document.querySelector('[value=add]').click()")
    browser.wait("document.querySelector('[type=checkbox][value=\"4\"]') !== null", "the nodes")
    browser.run("document.querySelector('[type=checkbox][value=\"4\"]').click()")
    browser.wait("/no answer from node 4/.test(document.querySelector('#foresight').innerText)", "why")
    check(browser.run("return document.querySelector('#buttons .primary').disabled"), "it is offered")
    browser.run("document.querySelector('[name=force]').click()")
    browser.wait("!document.querySelector('#buttons .primary').disabled", "the button")
    browser.run("document.querySelector('[name=force]').click()")
    browser.wait("document.querySelector('#buttons .primary').disabled", "the refusal again")
    with world.lock:
        world.up[4] = True
    browser.wait("!document.querySelector('#buttons .primary').disabled", "the node is back")
    browser.run("document.querySelector('[name=force]').click()")
    browser.wait("!document.querySelector('#buttons .primary').disabled", "the button once more")
    browser.click("#buttons .primary")
    browser.wait("!document.querySelector('#dialog').open", "the dialog closed")
    equal(on.asked("POST", "members")[-1][1], {"verb": "add", "nodes": [4], "force": [4]}, "the request")


def open_dialog(browser, action):
    browser.wait(f"document.querySelector('[data-do={action}]')?.checkVisibility()", f"the button {action}")
    browser.click(f"[data-do={action}]")
    browser.wait("document.querySelector('#dialog').open", "the dialog")


def is_in_sight(browser, selector):
    return browser.run("const one = document.querySelector(arguments[0]), {x, top, bottom} = one.getBoundingClientRect();"
                       "return [top + 2, bottom - 2].every(y => one.contains(document.elementFromPoint(x + 20, y)))", selector)


def late_answer(on):
    """the answer to a closed dialog leaves the next dialog alone, and its error is shown with the first one's title"""
    browser, world = on.open("view=logs")
    for name, where, wanted in (("events", "#notice", "Create a log: Log exists"), ("late", "#logs", "late")):
        world.saving.clear()
        open_dialog(browser, "make-log")
        browser.press(name, "enter")
        look(browser, "Under way", "#buttons")
        browser.press("escape")
        open_dialog(browser, "make-log")
        browser.press("other")
        world.saving.set()
        look(browser, wanted, where)
        equal(browser.run("return [dialog.open, dialog.querySelector('[role=alert]'), dialog.querySelector('.primary').disabled, location.hash]"),
              [True, None, False, "#view=logs"], "the second dialog")
        browser.press("escape")


def deleted(on):
    """a deleted log has one message in place of its views, and comes back when it is created again"""
    browser, world = on.open("log=orders")
    for address, where, wanted in (("log=orders", "#records-state", "0 records"), ("log=orders&group=billing", "#group", "1,200")):
        visit(browser, address)
        with world.lock:
            log = world.logs.pop("orders")
        look(browser, "There is no log ‘orders’", "#door")
        equal(browser.text("main"), browser.text("#door"), "all that the view says")
        with world.lock:
            world.logs["orders"] = log
        look(browser, wanted, where)


def problem(on):
    """a problem document shows its cause and the next step"""
    browser, _ = on.open("view=logs")
    browser.size(1280, 400)
    open_dialog(browser, "make-log")
    equal(browser.run("return [...document.forms.form.elements].filter(one => one.name && one.checkVisibility()).map(one => one.name)"), ["log"], "the fields")
    browser.click("#dialog summary")
    browser.run("document.forms.form.log.focus()")
    browser.press(*"events", "enter")
    browser.wait("document.querySelector('#dialog [role=alert]') !== null", "the problem")
    check(browser.run("return document.forms.form.partitions.checkVisibility() && dialog.scrollHeight > dialog.clientHeight"), "the form is folded, or short")
    check(is_in_sight(browser, "#dialog [role=alert]"), "the problem is out of sight")
    text = browser.text("#dialog [role=alert]")
    check("there is a log 'events' already" in text.lower(), f"no cause: {text}")
    check("another name" in text, f"no next step: {text}")
    browser.press("escape")
    check(not browser.run("return document.querySelector('#dialog').open"), "escape did not close it")


def manage(on):
    """logs are made, altered and deleted; a node drained; an operation cancelled"""
    browser, world = on.open("view=logs")
    browser.click("[data-do=make-log]")
    browser.wait("document.querySelector('#dialog').open", "the dialog")
    browser.press(*"new-log", "enter")
    browser.wait("document.querySelector('[data-do=alter-log][data-log=new-log]') !== null", "the log")
    equal(on.asked("POST", "/v1/logs")[0][1], {"log": "new-log"}, "the request, without the empty fields")
    browser.wait("!document.querySelector('#dialog').open", "the dialog closed")
    browser.click("[data-do=alter-log][data-log=new-log]")
    browser.wait("document.querySelector('#dialog').open", "the dialog")
    browser.press("2G", "enter")
    wait_for(lambda: world.logs["new-log"]["retention_bytes"] == 2 << 30, 60, "2 GiB kept")
    browser.wait("!document.querySelector('#dialog').open", "the dialog closed")
    browser.click("[data-do=alter-log][data-log=new-log]")
    browser.wait("document.querySelector('#dialog').open", "the dialog")
    browser.click("[data-do=delete-log]")
    browser.press(*"new-lo", "enter")
    check("new-log" in world.logs, "it went without being named")
    browser.press("g")
    browser.click("[data-key=force1]")
    browser.click("#buttons .primary")
    wait_for(lambda: "new-log" not in world.logs, 60, "the log deleted")
    browser.wait("document.querySelector('#notice').textContent.includes('is <b>open</b>')", "the warning of a forced deletion")
    browser.click("[data-do=dismiss]")
    visit(browser, "view=nodes")
    browser.click("[data-do=drain][data-node='2']")
    browser.wait("!document.querySelector('#buttons .primary').disabled", "what would move")
    check("events/0: another node leads, node " in browser.text("#foresight"), "no moves")
    with world.lock:
        browser.click("#buttons .primary")
    wait_for(lambda: world.operations, 60, "the operation")
    with world.lock:
        world.operations[0].update(held=True, state="running")
    browser.wait("!document.querySelector('#dialog').open", "the dialog closed")
    browser.wait("document.querySelector('[data-do=cancel]') !== null", "the button to cancel")
    browser.click("[data-do=cancel]")
    browser.wait("document.querySelector('#operations .cancelled') !== null", "it cancelled")
    browser.wait("document.querySelector('.nodes [data-key=\"2\"]').textContent.includes('out of service')",
                 "that node 2 is not called drained")


# ---- whom it serves ----

def trouble(world):
    with world.lock:
        world.up[1] = world.up[5] = False
        world.warnings = ["DURABILITY OFF: log 'events' is acknowledged from memory (durability = "
                          "memory); a power failure loses records"]


def widths(on):
    """from 360 to 1920 pixels nothing sticks out, also with long names, in trouble and in a dialog"""
    browser, world = on.open(nodes=7)
    with world.lock:
        world.add_log(LONG, [page_server.Partition(9, [1, 5, 7], [2, 3, 4, 6])])
    trouble(world)
    browser.wait("document.querySelector('#discs .away') !== null", "trouble")
    for address in VIEWS:
        visit(browser, address.replace("events", LONG))
        browser.run("document.querySelector('[data-do=members]')?.click()")
        for width in WIDTHS:
            browser.size(width, 900)
            browser.wait("[...document.querySelectorAll('.uplot')].every(one => one.clientWidth <= one.parentElement.clientWidth)", "the charts' size")
            sticks = browser.run("return [...document.querySelectorAll('body *')].filter(one => "
                                 "one.getBoundingClientRect().right > innerWidth + 1 && "
                                 "!one.closest('.scroll, .unseen')).map(one => one.outerHTML.slice(0, 90))")
            equal(sticks, [], f"what sticks out of {address} at {width}")
            equal(browser.run("return document.documentElement.scrollWidth"), width, "the page's width")
            if width != 768:
                equal(browser.run("return [...document.querySelectorAll('.scroll')].filter(one => one.checkVisibility() && "
                                  "one.scrollWidth > one.clientWidth).length"), 0, f"what scrolls sideways in {address} at {width}")


def contrast(on):
    """text stands out by 4.5 to 1, light and dark, as the real styles say"""
    for scheme in ("light", "dark"):
        browser, world = on.open(color_scheme=scheme, reduced_motion="reduce")
        equal(browser.run(CONTRAST), [], f"faint, {scheme}")
        trouble(world)
        browser.wait("document.querySelector('#findings .warn') !== null", "trouble")
        for address in VIEWS:
            visit(browser, address)
            equal(browser.run(CONTRAST), [], f"faint in {address}, {scheme}")
        browser.click("[data-do=members]")
        browser.run("document.querySelector('[name=old]').click();"
                    "document.querySelector('[name=nodes]').click()")
        browser.wait("document.querySelector('.plan') !== null", "a plan")
        equal(browser.run(CONTRAST), [], f"faint in trouble, {scheme}")


def keyboard(on):
    """every control is reached by Tab, has a name, and shows that it has the focus"""
    for address in ("view=overview", "view=logs", "view=nodes", "log=events"):
        tab_through(on.open(address, reduced_motion="reduce")[0])


def tab_through(browser):
    browser.run("document.querySelector('[name=since]').type = 'text'")  # a date has several stops of its own
    wanted = browser.run("return [...document.querySelectorAll('button, select, input, a[href]')].filter(one => one.checkVisibility()).length")
    seen = set()
    while True:
        browser.press("tab")
        where, name, outline = browser.run(
            "const one = document.activeElement, style = getComputedStyle(one);"
            "return [one === document.body ? -1 : [...document.querySelectorAll('*')].indexOf(one), one.ariaLabel || "
            "one.innerText || one.labels?.[0].innerText || one.getAttribute('aria-labelledby') || '',"
            "style.outlineStyle === 'none' ? 0 : parseFloat(style.outlineWidth)]")
        if where < 0 or where in seen:
            break  # behind the last
        seen.add(where)
        check(name.strip() and outline >= 2, f"element {where} '{name:.40}': outline {outline}")
    check(len(seen) >= wanted, f"{len(seen)} of {wanted} controls were reached")


def motion(on):
    """who wants no motion gets none"""
    browser, _ = on.open(reduced_motion="reduce")
    equal(browser.run("return [...document.querySelectorAll('body *')].filter(one => "
                      "getComputedStyle(one).transitionDuration !== '0s').length"), 0, "transitions")


def alone(on):
    """it asks nobody but its daemon, and the console has nothing to say"""
    browser, _ = on.open()
    look(browser, "orders", "#events")
    for address in VIEWS:
        visit(browser, address)
    browser.click("[data-do=members]")
    calls = [json.loads(entry["message"])["message"] for entry in browser.messages("performance")]
    urls = {call["params"]["request"]["url"] for call in calls
            if call["method"] == "Network.requestWillBeSent"}
    check(len(urls) > 15, f"only {urls} were seen")
    equal([url for url in urls if not url.startswith((f"{on.server.url}/", "data:"))], [], "other hosts")  # the icon of a date field is data
    equal(browser.messages(), [], "the console")


def clicks(on):
    """the tests' clicks hit a button on a page that keeps moving, but not a hidden or covered one"""
    browser, _ = on.open("log=events")
    button = "[data-do=members][data-log=events]"
    browser.run("window.hits = 0; const {style} = document.querySelector('.top');"
                "addEventListener('click', click => { click.stopPropagation(); hits += click.target.matches(arguments[0]); }, true);"
                "setInterval(() => style.paddingTop = style.paddingTop ? '' : '59px', 10)", button)
    for _ in range(20):
        browser.click(button)
    equal(browser.run("return hits"), 20, "clicks that hit")
    browser.run("document.querySelector('#dialog').showModal()")
    for selector, obstacle in (("#find", "is hidden"), (button, "is covered")):
        check(obstacle in browser.run(webdriver.CLICK, selector), f"{selector} {obstacle}, but that is not said")


# ---- the real thing ----

REAL = {"control": {"nodes": "1,2,3"}, "log demo": {"replicas": "1,2,3", "standby": "4"}}


@contextlib.contextmanager
def real_cluster(browser, count=4, settings=None):
    """Nodes, each with its control daemon, and the page of the first."""
    if not os.path.exists(os.path.join(tap.BUILD, "control/quorate-controld")):
        raise tap.Skip("quorate-controld is not built")
    from controld import Daemons  # pylint: disable=import-outside-toplevel
    with tap.small_cluster(nodes=count, settings=settings or REAL) as nodes, Daemons(nodes) as daemons:
        nodes.start()
        nodes.leader()
        daemons.start()
        browser.size(1280, 900)
        browser.open(f"http://{daemons.address(1)}/")
        look(browser, "The cluster is healthy", "h1")
        yield nodes, daemons


def real_members(on):
    """real daemons: the page shows their cluster, and replaces a node while records are appended"""
    browser = on.browser
    with real_cluster(browser) as (nodes, _), Stream(nodes, "a") as stream:
        look(browser, "[1-9]", "#records-now strong")
        look(browser, "disk", ".time .bar")
        visit(browser, "log=demo")
        browser.click("[data-do=members][data-log=demo]")
        browser.run("document.querySelector('[name=old][value=\"3\"]').click();"
                    "document.querySelector('[name=nodes][value=\"4\"]').click()")
        browser.wait("!document.querySelector('#buttons .primary').disabled", "the dry run")
        browser.click("#buttons .primary")
        look(browser, "done", "#log-operations li", 120)
        look(browser, "follows|leads", "[data-key=g1] [data-node='node 4']")
        look(browser, "waits", "[data-key=g1] [data-node='node 3']")
        visit(browser, "view=overview")
        look(browser, "done", "#events li")
        nodes.kill(3)
        look(browser, "Node 3 is unreachable", "#findings")
        stream.finish()
        verify(nodes, [stream])


def real_logs(on):
    """real daemons: a log that is made on the page can be appended to, and is deleted there"""
    browser = on.browser
    with real_cluster(browser) as (nodes, _):
        visit(browser, "view=logs")
        browser.click("[data-do=make-log]")
        browser.wait("document.querySelector('#dialog').open", "the dialog")
        browser.press(*"my orders", "enter")
        look(browser, "only letters, digits", "#problem")
        browser.run("document.querySelector('#fields [name=log]').select()")
        browser.press(*"orders", "enter")
        look(browser, "leads", "#partitions")
        browser.wait("!document.querySelector('#dialog').open", "the dialog closed")
        nodes.quorate("append", "orders", input=b"one\ntwo\n")
        equal(nodes.quorate("read", "orders").stdout, b"one\ntwo\n", "what was read")
        browser.click("[data-do=alter-log][data-log=orders]")
        browser.wait("document.querySelector('#dialog').open", "the dialog")
        browser.press("1B", "enter")
        look(browser, "would lose about 2 of its 2 records", "#loss")
        check(browser.run("return document.querySelector('#buttons .primary').disabled"), "the button works before the loss is accepted")
        check(b'"retention_bytes": 0' in nodes.quorate("log", "alter", "orders", "--engine", "raft", "--dry-run", "-o", "json").stdout, "the log was changed")
        browser.click("#accept")
        browser.click("#buttons .primary")
        browser.wait("!document.querySelector('#dialog').open", "the dialog closed")
        browser.click("[data-do=alter-log][data-log=orders]")
        browser.wait("document.querySelector('#dialog').open", "the dialog")
        browser.click("[data-do=delete-log]")
        look(browser, "would be deleted for good", "#loss")
        browser.press(*"orders", "enter")
        look(browser, "demo", "#logs")
        browser.wait("document.querySelector('#logs [data-key=orders]') === null", "the log gone")
        visit(browser, "log=demo")
        browser.click("[data-do=alter-log][data-log=demo]")
        browser.wait("document.querySelector('#dialog').open", "the settings of a log of the configuration")
        browser.wait("document.querySelector('[data-do=delete-log]') === null", "no way to delete that one")


def real_units(on):
    """real daemons: a retention takes the CLI's units, and the page and log describe show it exactly"""
    browser = on.browser
    with real_cluster(browser) as (nodes, _):
        visit(browser, "log=demo")
        for name, typed, shown, described in [
                ("retention_age_ms", "7d", "7 d", "7d"), ("retention_age_ms", "36 hours", "36 h", "36h"), ("retention_age_ms", "1d23h", "47 h", "47h"),
                ("retention_bytes", "500M", "500 MiB or 47 h", "500 MiB or the last 47h"), ("retention_age_ms", "", "500 MiB$", "500 MiB\n")]:
            open_dialog(browser, "alter-log")
            browser.run("const input = document.forms.form[arguments[0]]; input.focus(); input.select()", name)
            browser.press(typed or "\ue003", "enter")  # Backspace
            look(browser, f"eeps {shown}", "#log-notes")
            browser.wait("!document.querySelector('#dialog').open", "the dialog closed")
            said = nodes.quorate("log", "describe", "demo").stdout.decode()
            check(f"keeps at least {described}" in said, said)
        equal(nodes.quorate("log", "describe", "demo", "--ca", "bad\nname").stderr, b"", "complaints about an API that the command does not need")
        open_dialog(browser, "alter-log")
        equal(browser.run("return document.forms.form.retention_bytes.value"), "500 MiB", "the field")
        browser.press("tab", "7")
        look(browser, "Check ‘Keep for’\\s+It needs a time with its unit", "#problem")
        browser.press("escape")
        open_dialog(browser, "alter-log")
        browser.run("document.forms.form.retention_bytes.select()")
        browser.press("500", "enter")
        look(browser, "It needs a size with its unit", "#problem")
        check(browser.run("return document.querySelector('#buttons .primary').disabled"), "a size without a unit can be saved")
        browser.run("document.forms.form.retention_bytes.select()")
        browser.press("0", "enter")
        look(browser, "eeps everything", "#log-notes")


def real_coordination(on):
    """real daemons: elections and state machines are in one list, and other logs are not"""
    from bank import Ledger  # pylint: disable=import-outside-toplevel
    from machines import Tally, quorate  # pylint: disable=import-outside-toplevel
    browser = on.browser
    with real_cluster(browser) as (nodes, daemons):
        nodes.quorate("log", "create", "plain", "--partitions", "3")
        nodes.quorate("append", "plain", "-p", "1", input=b"a record\n")
        nodes.quorate("log", "create", "empty", "--partitions", "3")
        for log in ("plain", "empty"):
            equal(daemons.api(1).ask("put", f"/v1/logs/{log}/consumer-groups/g", {"to": "start"}).status, 200, "a group, which is stored like a machine's mark")
        nodes.quorate("log", "create", "tally", "--partitions", "4")
        for log in ("idle", "tally"):
            nodes.quorate("machine", "create", log)
        with (quorate.Client(nodes.endpoints(), nodes.name) as client, client.election("demo", name="first") as election,
              client.machine("tally", Tally(), name="counter")):
            epoch = election.campaign().epoch
            visit(browser, "view=coordination")
            look(browser, f"demo.election.held.first.{epoch}.5 s.–\\s+idle.state machine.instances absent.–.–.–.0\\s+"
                          "tally.state machine.instances running.counter.\\d+.5 s.1$", "#coordination")
            survey = daemons.api(1).get("/v1/coordination")
            equal((len(survey["logs"]), survey["unanswered_logs"]), (3, 0), "the logs that are listed, and that have failed")
            nodes.quorate("machine", "create", "timed")
            with client.machine("timed", Ledger()) as machine:
                machine.submit("timer").result(60)
                look(browser, "timed.state machine.instances halted", "#coordination")
            look(browser, "timed.state machine.instances absent", "#coordination")
            check(b"'timed': halted" in nodes.quorate("machine", "describe", "timed", check=False).stdout, "the failure is decided")


def real_surveys(on):
    """real daemons: one request for state machines causes one survey of them, and later surveys keep its list"""
    with real_cluster(on.browser, 3, {"control": {"nodes": "1,2,3"}}) as (nodes, daemons):
        nodes.quorate("machine", "create", "idle")
        api = daemons.api(1)
        wait_for(lambda: api.get("/v1/coordination")["logs"], 60, "the list")
        for _ in range(3):  # The first survey may have begun already, and the second serves the last request.
            asked_ms = time.time() * 1000
            wait_for(lambda asked_ms=asked_ms: (api.get("/v1/consumer-groups")["taken_ms"] or 0) > asked_ms, 60, "another survey")
        survey = api.get("/v1/coordination")
        equal(([row["log"] for row in survey["logs"]], survey["taken_ms"] < asked_ms), (["idle"], True), "the list, and whether it is from an earlier survey")
        wait_for(lambda: api.get("/v1/coordination")["taken_ms"] > asked_ms, 60, "a new list")


def real_failures(on):
    """real daemons: a stopped daemon is a warning and carries nothing out; two dead nodes of three have one verdict"""
    browser = on.browser
    with real_cluster(browser, 3, {"control": {"nodes": "1,2,3"}}) as (nodes, daemons):
        stopped = wait_for(lambda: daemons.api(1).get("/v1/status")["control"]["controller"], 60, "a controller")
        watcher = stopped % 3 + 1
        browser.open(f"http://{daemons.address(watcher)}/#view=nodes")
        row = f"#nodes [data-key='{stopped}']"
        look(browser, "carries out operations", row)
        daemons.stop(stopped)
        look(browser, "control daemon down", row)
        check("carries out" not in browser.text(row), browser.text(row))
        look(browser, f"No control daemon runs on node {stopped}", "#banner")
        visit(browser, "view=overview")
        look(browser, "Every log works, with \\d warning[^]*DAEMON DOWN", ".verdict")
        for node in {1, 2, 3} - {watcher}:
            nodes.kill(node)
        look(browser, "No log is working[^]*until the control log is back", ".verdict")
        check("continue" not in browser.text(".verdict") and "works" not in browser.text(".verdict"), browser.text(".verdict"))


if __name__ == "__main__":
    tap.run([at_a_glance, microseconds, rounding, live, away, verdicts, truth, hundreds, addresses, polling, silence, broken, times, events, replace, refusal,
             late_answer, deleted, problem, manage, widths, contrast, keyboard, motion, alone, clicks, real_members, real_logs,
             real_units, real_coordination, real_surveys, real_failures], stage)
