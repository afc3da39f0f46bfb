#!/usr/bin/env python3
"""Records on the page, in a real browser at a real cluster. QUORATE_SCREENSHOTS names a folder for pictures."""

import base64
import contextlib
import json
import os
import random
import tempfile
from pathlib import Path

import tap
import callers
import webdriver
from cluster import wait_for
from http_records import BINARY, NDJSON, Log
from login import type_password
from page import CONTRAST, look
from provider import PASSWORD
from tap import check, equal
from transaction_cli import held

PLACES = "[...document.querySelectorAll('#records [data-record]')].map(one => one.dataset.record)"
LOSE_AN_ANSWER = """
const real = fetch;
window.fetch = async (path, options) => {
	const response = await real(path, options);
	if (options.method !== 'POST')
		return response;
	window.fetch = real;
	throw new TypeError('lost');
};
"""


@contextlib.contextmanager
def stage():
    if webdriver.missing():
        raise tap.Skip(webdriver.missing())
    with callers.site("both") as site, webdriver.Browser() as site.browser, tempfile.TemporaryDirectory() as site.downloads:
        site.browser.devtools("Browser.setDownloadBehavior", behavior="allow", downloadPath=site.downloads)
        site.browser.devtools("Browser.grantPermissions", permissions=["clipboardReadWrite", "clipboardSanitizedWrite"])
        yield site


def load(site, address):
    """Open an address as somebody does who was sent it."""
    site.browser.open("about:blank")
    site.browser.messages()
    site.browser.size(1280, 800)
    site.browser.open(f"http://{site.daemons.address(1)}/#{address}")
    return site.browser


def listed(browser, places):
    """Wait until the list has exactly these records."""
    wanted = [f"{partition}:{offset}" for partition, offset in places]
    wait_for(lambda: browser.run(f"return {PLACES}") == wanted, 60, f"{len(wanted)} records from {wanted[0]} to {wanted[-1]}")


def places_in(log, **query):
    """Of all records, in the API's order."""
    found, page = [], {"next": "start", "more": True}
    for _ in range(100):
        if page["more"]:
            page = json.loads(log.api.send("get", log.url({"from": page["next"], **query}), headers=callers.PAGE).body)
            found += [(one["partition"], one["offset"]) for one in page["records"]]
    return found


def open_record(browser, place):
    browser.run("document.getElementById('record').close()")
    browser.wait(f"{PLACES}.includes('{place}') && !location.hash.includes('record=')", f"the row of {place}", 60)
    browser.click(f"#records [data-record='{place}']")
    look(browser, "Download", "#record")


def value_as(browser, form=None):
    if form:
        browser.click(f"[name=record-format][value={form}]")
    return browser.run("return document.getElementById('record-value').textContent")


def copied(browser, action):
    browser.run("document.getElementById('record-said').textContent = ''")
    browser.click(f"[data-record-do={action}]")
    look(browser, "Copied", "#record-said")
    return browser.run("return navigator.clipboard.readText()")


def downloaded(site, action, name):
    path = Path(site.downloads, name)
    site.browser.click(f"[data-record-do={action}]")
    wait_for(lambda: path.exists() and not list(path.parent.glob("*.crdownload")), 60, name)
    return path.read_bytes()


def fill_in(browser, form, **values):
    browser.run("for (const [name, value] of Object.entries(arguments[1])) {"
                "const field = document.getElementById(arguments[0]).elements[name];"
                "field.value = value; field.dispatchEvent(new Event('input', {bubbles: true})); }", form, values)


def go_to(browser, **values):
    fill_in(browser, "records-search", **values)
    browser.click("#records-search .primary")


def is_legible(browser, name):
    for width, scheme in [(360, "dark"), (1280, "light")]:
        browser.size(width, 800)
        browser.prefer(color_scheme=scheme, reduced_motion="reduce")
        equal(browser.run(CONTRAST), [], f"faint text of {name}")
        browser.wait("[document.documentElement, ...document.querySelectorAll('dialog[open]')].every(one => one.scrollWidth <= one.clientWidth)",
                     f"{name} to fit {width} pixels", 30)
        if os.environ.get("QUORATE_SCREENSHOTS"):
            browser.run("document.getElementById('records-head').scrollIntoView()")
            browser.screenshot(os.path.join(os.environ["QUORATE_SCREENSHOTS"], f"{name}-{width}.png"), whole=False)


def what_is_stored(site):
    """values, keys and headers show what is stored, also if it is invisible or would reorder the text"""
    cases = [(b"\0\0\0\1", "hex 00 00 00 01"), (b"\0\0\0\2", "hex 00 00 00 02"), ("id \u202e1000".encode(), r"id \u202e1000"),
             ("\ufeffa\u200bb\u00a0c\U000e0041\u3164\u0085 and more".encode(), r"\ufeffa\u200bb\u00a0c\u{e0041}\u3164\u0085 and more"),
             (b" one\ttwo\r\n", r"\x20one\ttwo\r\n"), (b"caf\xe9 \xc3\xa9 \xed\xa0\x80 and some more", r"caf\xe9 é \xed\xa0\x80 and some more"),
             (b"\xff\xfe", "hex ff fe"), (b"", "empty"), (b"<b>\\n</b>", r"<b>\n</b>"), ("א 1 ב 2".encode(), "א 1 ב 2")]
    log = Log(site, "stored")
    coded = [base64.b64encode(stored).decode() for stored, _ in cases]
    log.add("\n".join(json.dumps({"base64": one, "key_base64": one, "headers": [{"name_base64": one or "eA==", "value_base64": one}]})
                      for one in coded).encode(), NDJSON, envelope=1)
    browser = load(site, "log=stored")
    listed(browser, [(0, offset) for offset in range(len(cases))])
    equal(browser.run("return [...document.querySelectorAll('#records tr')].map(row => [...row.cells].slice(3).map(cell => cell.textContent))"),
          [[text, f"{text}{text if stored else 'x'}: {text}"] for stored, text in cases], "the keys, values and headers")
    equal(browser.run("return [4, 8].map(at => document.querySelectorAll('#records tr')[at].querySelectorAll('.key .escape').length)"),
          [4, 0], "marks of escapes, and of a stored backslash")
    lefts = browser.run("const walker = document.createTreeWalker(document.querySelector('#records tr:last-child .key'), NodeFilter.SHOW_TEXT), lefts = [];"
                        "while (walker.nextNode()) { const range = new Range(); range.selectNode(walker.currentNode);"
                        "if (range.toString()) lefts.push(range.getBoundingClientRect().left); } return lefts")
    equal((len(lefts), lefts), (4, sorted(lefts)), "the order on the screen around Hebrew letters")
    is_legible(browser, "stored")
    for offset, (stored, text) in enumerate(cases):
        open_record(browser, f"0:{offset}")
        check(text in browser.text("#record dd:nth-of-type(2)"), f"the key of {stored}")
        equal(" ".join(line[6:53].strip() for line in value_as(browser, "hex").splitlines()), stored.hex(" "), "the value in hex")
    open_record(browser, "0:2")
    equal((value_as(browser), copied(browser, "copy")), (r"id \u202e1000", "id \u202e1000"), "what is shown, and what is copied")
    open_record(browser, "0:0")
    equal((value_as(browser, "text"), copied(browser, "copy")), (r"\x00\x00\x00\x01", "00 00 00 01"), "control characters")
    equal(browser.messages(), [], "the console")


def formatted_json(site):
    """formatting changes only white space; a record has an address, and shows its key, headers and times"""
    stored = '{"id":9007199254740993,"price":1.10,"2":1e400,"id":-0.0,"s":"a, \\"b\\": {\\u00e9 }\u202e","e":[ ],"l":[{"k":null},true]}'
    log = Log(site, "json", 2)
    log.add(stored.encode(), BINARY, partition=1, key="ada", header=["source=shop", "trace=4bf92f35"], timestamp="2026-01-02T03:04:05.123456789Z")
    record, = log.get().json["records"]
    browser = load(site, "log=json")
    open_record(browser, "1:0")
    address = copied(browser, "link")
    equal((address, address.split("#")[1]), (browser.run("return location.href"), "log=json&record=1%3A0"), "the link")
    load(site, address.split("#")[1])
    look(browser, "Download", "#record")
    equal(value_as(browser).splitlines(), [
        '{', '  "id": 9007199254740993,', '  "price": 1.10,', '  "2": 1e400,', '  "id": -0.0,', r'  "s": "a, \"b\": {\u00e9 }\u202e",', '  "e": [],',
        '  "l": [', '    {', '      "k": null', '    },', '    true', '  ]', '}'], "the formatted value")
    for fact in ("ada", "source: shop", "trace: 4bf92f35", "2026-01-02T03:04:05.123456789Z", record["append_time"]):
        check(fact in browser.text("#record dl"), f"{fact} is not shown")
    is_legible(browser, "json")
    value_as(browser, "text")
    equal(copied(browser, "copy"), stored, "the copy")
    equal(downloaded(site, "download", "json-1-0.json"), stored.encode(), "the value's download")
    equal(json.loads(downloaded(site, "envelope", "json-1-0.record.json")), record, "the record's download")
    browser.press("escape")
    browser.wait("location.hash === '#log=json' && !document.getElementById('record').open", "the record to close", 60)
    for place, words in [("1:1", "No record has this offset yet"), ("1:9", "Partition 1 ends before offset 9"), ("7:0", "has no partition 7")]:
        browser.run("location.hash = arguments[0]", f"log=json&record={place}")
        look(browser, words, "#record")


def whole_records(site):
    """a record of 2.7 KB or 1 MB opens whole, and a download has its exact bytes"""
    texts = ["".join(f"{number:08} " for number in range(count))[:-1] + "." for count in (300, 111112)]
    noise = random.Random(1).randbytes(10 ** 6)
    site.change("post", "/v1/logs", {"log": "whole", "record_max_bytes": 4 << 20})
    for value in (*(text.encode() for text in texts), noise, b"x" * (3 << 20), b"a\\\0" * 6000):
        equal(site.local().ask("post", "/v1/logs/whole/records", value, BINARY).status, 200, "an append")
    browser = load(site, "log=whole&partition=0&offset=0")
    look(browser, "2,700 bytes in all", "#records")
    for offset, text in enumerate(texts):
        open_record(browser, f"0:{offset}")
        check(value_as(browser) == text == copied(browser, "copy"), f"the text of {len(text)} bytes")
    load(site, "log=whole&record=0:2")
    look(browser, "1,000,000 bytes", "#record .head p")
    check(bytes.fromhex("".join(line[7:54] for line in value_as(browser).splitlines())) == noise, "the bytes in hex")
    check(downloaded(site, "download", "whole-0-2.bin") == noise, "the download")
    is_legible(browser, "hex")
    load(site, "log=whole&record=0:3")
    look(browser, "shows the first 2.MiB", "#record .head p")
    check(downloaded(site, "download", "whole-0-3.txt") == b"x" * (3 << 20), "the download of what is not all shown")
    load(site, "log=whole&record=0:4")
    look(browser, "Download", "#record")
    check(value_as(browser, "text").endswith("doubled." + r"a\\\x00" * 6000), "a text with too many escapes to mark")


def newest(site):
    """Newest ends at the newest record, also with large records and several partitions"""
    for name, partitions, count, size in [("large", 1, 100, 50000), ("spread", 3, 130, 50000), ("huge", 2, 100, 250000)]:
        log = Log(site, name, partitions)
        for number in range(count):
            log.add(b"x" * size, partition=number % partitions)
        places = places_in(log)
        browser = load(site, f"log={name}&key=none")
        look(browser, "^0 records", "#records-state")
        browser.click("#records-search [type=reset]")
        step = min(100, (8 << 20) // size)
        listed(browser, places[-step:])
        if count > step:
            browser.click("#records-older")
            listed(browser, places[-2 * step:])
        equal(browser.messages(), [], "the console")


def paging(site):
    """Older and Newer pass every record once, in several partitions and with a filter"""
    log = Log(site, "paged", 3)
    for turn in range(13):
        log.add(b"\n".join(b'{"user":"u%d","order":%d}' % (n % 7, turn * 50 + n) for n in range(50)), key_field="user")
    places = places_in(log)
    browser = load(site, "log=paged")
    for first in (550, 450, 350, 250, 150, 50):
        listed(browser, places[first:first + 500])
        browser.click("#records-older")
    listed(browser, places[:500])
    check("Older" not in browser.text("#records-state"), "Older is offered at the start")
    for first in (100, 150):
        browser.click("#records-more")
        listed(browser, places[first:first + 500])
    is_legible(browser, "paged")
    go_to(browser, key="u3", since="2200-01-01T00:00")
    look(browser, "0 records", "#records-state")
    browser.click("#records-older")
    listed(browser, places_in(log, key="u3"))
    equal(browser.messages(), [], "the console")


def gaps(site):
    """the list pages across compacted and aborted records, and ends before an undecided transaction"""
    log = Log(site, "gaps", 2)
    for turn in range(3):
        log.add(b"\n".join(b"%d:x" % (n if n % 2 else turn * 100 + n) for n in range(100)), key_separator=":")
    site.nodes.quorate("log", "alter", "gaps", "--compaction", "on", "--compact-every", "1s", "--yes")
    wait_for(lambda: len(places_in(log)) == 200, 120, "compaction")
    places = places_in(log)
    early = [log.get(partition=0, before="0:40", **more) for more in ({}, {"deleted": "skip"})]
    check(b"may lack keys" in early[0].body and early[1].status == 200, f"reads that end inside the compacted records: {early[0].body}")
    browser = load(site, "log=gaps")
    listed(browser, places[100:])
    look(browser, "^Up to 300 records", "#log-offsets")
    browser.click("#records-older")
    listed(browser, places)
    log = Log(site, "held")
    log.add(b"x\n" * 3)
    with held(site, "held") as (process, _):
        listed(load(site, "log=held"), [(0, 0), (0, 1), (0, 2)])
        process.terminate()
        process.wait(60)
    (_, first, _), = log.add(b"x\n" * 100)
    later = [(0, first + number) for number in range(100)]
    listed(load(site, "log=held"), later)
    browser.click("#records-older")
    listed(browser, [(0, 0), (0, 1), (0, 2), *later])
    log = Log(site, "late")
    log.add(b"x\n" * 150)
    with held(site, "late"):
        look(load(site, "log=late"), "records shown", "#records-state")
        check("Older" in browser.text("#records-state"), browser.text("#records-state"))
        browser.click("#records-older")
        listed(browser, [(0, offset) for offset in range(150)])


def many_partitions(site):
    """Older needs several pages in a log of many partitions, and asks on only in those with records left"""
    log = Log(site, "wide", 12)
    log.add(b"first", partition=0)
    for partition in (10, 11):
        for _ in range(20):
            log.add(b"x" * 50000, partition=partition)
    log.add(b"x\n" * 100, partition=1)
    places = places_in(log)
    browser = load(site, "log=wide")
    listed(browser, places[-100:])
    browser.click("#records-older")
    listed(browser, places)
    asked = browser.run("return performance.getEntriesByType('resource').map(one => one.name).filter(url => url.includes('before='))")
    check(len(asked) > 1 and "before=0:1,1:0,2:0," in asked[0] and "partition=11&" in asked[-1] and "before=11:20&" in asked[-1], asked)


def positions(site):
    """the page goes to a partition and an offset, also from a consumer group's position"""
    log = Log(site, "placed", 2)
    for partition in (0, 1):
        log.add(b"x\n" * 300, partition=partition)
    site.change("put", "/v1/logs/placed/consumer-groups/billing?confirm=placed", {"position": "0:0,1:250"})
    for partition, first, end in [(0, 0, 100), (1, 250, 300)]:
        browser = load(site, "log=placed&group=billing")
        look(browser, "250", "#group")
        browser.click(f"#group [data-key='{partition}'] .offset a")
        listed(browser, [(partition, offset) for offset in range(first, end)])
        browser.wait("document.querySelector('#records tr').getBoundingClientRect().bottom < innerHeight", "the record in sight", 60)
    browser.click("#records-older")
    listed(browser, [(1, offset) for offset in range(150, 300)])
    go_to(browser, offset="")
    listed(browser, [(1, offset) for offset in range(200, 300)])
    go_to(browser, offset="0")
    listed(browser, [(1, offset) for offset in range(100)])
    site.nodes.quorate("log", "trim", "placed/1", "--before", "280", "--yes")
    browser.click("#records-more")
    listed(browser, [(1, offset) for offset in range(280, 300)])
    look(browser, "The next records were deleted", "#records-state")
    go_to(browser, partition="", offset="290")
    listed(browser, [(0, offset) for offset in range(290, 300)])
    equal(browser.run("return location.hash"), "#log=placed&partition=0&offset=290", "the address")
    site.nodes.quorate("log", "trim", "placed/0", "--before", "295", "--yes")
    go_to(browser, offset="290")
    look(browser, "5 records shown. No record has offset 290", "#records-state")
    browser.click("#records-older")
    browser.wait("!document.getElementById('records-older')", "the start of the log", 60)
    for values, words in [({"offset": "301"}, "^Partition 0 ends before offset 301.$"), ({"partition": "2"}, "^This log has no partition 2.$")]:
        go_to(browser, **values)
        look(browser, words, "#records-state")
    look(load(site, "log=placed&record=0:7"), "retention or compaction has removed it", "#record")


def appending(site):
    """a test record is stored as typed, and once although its first answer was lost"""
    log = Log(site, "tried", 3)
    value = '{ "n": 9007199254740993,\n  "s": "é" }\n'
    browser = load(site, "log=tried")
    look(browser, "Append", "#records-append")
    browser.click("#records-append")
    fill_in(browser, "form", key="ada")
    check(browser.run("return document.querySelector('#buttons .primary').disabled"), "Enter after the key would append an empty value")
    fill_in(browser, "form", partition="9", data=value, headers="a=b=c\nsource: shop")
    look(browser, "NAME=VALUE on each line", "#dialog .problem")
    check(browser.run("return document.querySelector('#buttons .primary').disabled"), "a header without = can be appended")
    fill_in(browser, "form", headers="a=b=c\n\nempty=")
    is_legible(browser, "append")
    browser.click("#buttons .primary")
    look(browser, "partition", "#dialog .problem")
    check("openapi" not in browser.text("#dialog"), "advice for programs")
    fill_in(browser, "form", partition="2")
    browser.run(LOSE_AN_ANSWER)
    browser.click("#buttons .primary")
    look(browser, "does not answer", "#dialog .problem")
    browser.click("#buttons .primary")
    look(browser, "appended at partition 2, offset 0", "#records-appended")
    listed(browser, [(2, 0)])
    equal([(one["key"], one["data"], one["headers"]) for one in log.get().json["records"]],
          [("ada", value, [{"name": "a", "value": "b=c"}, {"name": "empty", "value": ""}])], "the log")
    browser.click("#records-append")
    equal(browser.text("#records-appended"), "", "the report of the last append, during the next")


def dead_partition(site):
    """the list names a partition that does not answer, and shows another one on request"""
    site.change("post", "/v1/logs", {"log": "halved", "partitions": 3, "replicas": 1})
    partitions = site.local().get("/v1/logs/halved?fresh=1")["partitions"]
    alive = next(one["partition"] for one in partitions if one["members"]["voters"] != [3])
    equal(site.local().ask("post", f"/v1/logs/halved/records?partition={alive}", b"x", BINARY).status, 200, "an append")
    site.nodes.stop(3)
    browser = load(site, "log=halved")
    look(browser, "node 3.*To read one of the other partitions", "#records-state")
    go_to(browser, partition=str(alive))
    listed(browser, [(alive, 0)])
    site.nodes.start(3)
    site.nodes.wait_healthy()


def deleted(site):
    """the records, offsets and groups of a deleted log show no error, and return when it is created again"""
    Log(site, "gone").add(b"old\nolder")
    browser = load(site, "log=gone&record=0:0")
    look(browser, "Download", "#record")
    site.change("delete", "/v1/logs/gone?confirm=gone")
    for _ in range(2):
        browser.wait("document.getElementById('title').innerText && ['log-offsets', 'log-groups', 'records-state', 'records-search', 'record']"
                     ".every(id => !document.getElementById(id).checkVisibility())", "the log's parts to go", 60)
        check("openapi" not in browser.text("main"), "advice for programs")
        load(site, "log=gone&record=0:0")
    browser.run("location.hash = 'log=gone'")
    browser.wait("document.getElementById('log-contents').hidden", "the missing log", 60)
    Log(site, "gone")
    look(browser, "^0 records shown", "#records-state")


def rights(site):
    """only a user who may append to the log is offered that"""
    log = Log(site, "guarded")
    site.role("tester", "logs:append,read:guarded", "logs:read:demo")
    site.change("post", "/v1/users", {"name": "tess", "roles": ["tester"], "password": PASSWORD})
    browser = load(site, "log=demo")
    look(browser, "Log in", "#who")
    browser.click("#who [data-provider]")
    type_password(browser, "tess")
    look(browser, "user:tess", "#who")
    look(browser, "records? shown", "#records-state")
    check("Append a record" not in browser.text("#records-head"), "an append is offered to a reader")
    browser.run("location.hash = 'log=guarded'")
    look(browser, "Append a record", "#records-append")
    browser.click("#records-append")
    browser.press("k", "tab", "tab", "hello", "tab", "tab", "tab", "enter")
    listed(browser, [(0, 0)])
    equal(log.values(key="k"), ["hello"], "the record")


if __name__ == "__main__":
    tap.run([what_is_stored, formatted_json, whole_records, newest, paging, gaps, many_partitions, positions, appending, dead_partition,
             deleted, rights], stage)
