#!/usr/bin/env python3
"""Records over HTTP and on the page, at the daemons of a real cluster."""

import concurrent.futures
import contextlib
import gzip
import json
import os
import signal
import socket
import subprocess
import time
import urllib.parse

import tap
import callers
import webdriver
from cluster import wait_for
from page import CONTRAST, WIDTHS
from tap import check, equal
from tokens import basic

TEXT = {"Content-Type": "text/plain"}
NDJSON = {"Content-Type": "application/x-ndjson"}
BINARY = {"Content-Type": "application/octet-stream"}
RECORD_MAX = 256 << 10
ODD = "<img src=x onerror=alert(1)>注文\u2028שלום"
ODD_SHOWN = ODD.replace("\u2028", "\\u2028")


class Log:
    """A new log, and the requests for its records."""

    def __init__(self, site, name, partitions=1):
        site.change("post", "/v1/logs", {"log": name, "partitions": partitions})
        self.api, self.path = site.local(), f"/v1/logs/{name}/records"

    def url(self, query):
        return f"{self.path}?{urllib.parse.urlencode(query, doseq=True)}"

    def post(self, body, headers=None, **query):
        return self.api.ask("post", self.url(query), body, {**TEXT, **(headers or {})})

    def add(self, body, headers=None, **query):
        """(partition, offset, count) of each range."""
        answer = self.post(body, headers, **query)
        equal(answer.status, 200, repr(answer))
        return [(one["partition"], one["offset"], one["count"]) for one in answer.json["offsets"]]

    def get(self, headers=None, **query):
        return self.api.ask("get", self.url(query), headers={**callers.PAGE, **(headers or {})})

    def values(self, **query):
        answer = self.get(**query)
        equal(answer.status, 200, repr(answer))
        return [record["data"] for record in answer.json["records"]]

    @contextlib.contextmanager
    def stream(self, last_id=None, **query):
        with contextlib.closing(self.api.connect()) as connection:
            connection.request("GET", self.url(query), headers={**self.api.credentials, "Accept": "text/event-stream",
                                                                **({"Last-Event-ID": last_id} if last_id else {})})
            with connection.getresponse() as response:
                equal(response.status, 200, "the stream")
                yield events_of(response)


def events_of(response):
    """(id, value) of each block that has an id; the value is None if it has no data."""
    fields = {}
    for line in response:
        name, _, value = line.decode().rstrip("\n").partition(": ")
        fields[name] = value
        if line == b"\n":
            if "id" in fields or "data" in fields:
                yield fields.get("id"), json.loads(fields["data"])["data"] if "data" in fields else None
            fields = {}


def take(events, count):
    return [next(event for event in events if event[1] is not None) for _ in range(count)]


def curl(site):
    """curl appends lines and JSON without options for the type, and reads them as the CLI does."""
    def run(*arguments):
        return subprocess.run(["curl", "-sS", "--fail-with-body", "--noproxy", "*", *arguments,
                               f"http://{site.daemons.address(2)}/v1/logs/demo/records"],
                              check=True, capture_output=True, timeout=60).stdout

    equal(json.loads(run("--data-binary", "a=1&b=%41+\n\nthird")),
          {"count": 3, "offsets": [{"partition": 0, "offset": 0, "count": 3}]}, "the answer")
    run("--json", '{"unit": "a b",\n "big": 123456789012345678901234567890}')
    equal(run(), b'a=1&b=%41+\n\nthird\n{"unit":"a b","big":123456789012345678901234567890}\n', "the lines")
    equal(run(), site.nodes.quorate("read", "demo").stdout, "what the CLI reads")


def bodies(site):
    """Each type of body gives its records, with keys, headers and timestamps, and a copy keeps all of them."""
    log, as_json = Log(site, "bodies"), {"Content-Type": "application/json; charset=utf-8"}
    log.add(b'[{"user": {"id": 7}, "n": 1.50}, {"n": "a,]"}]', as_json, key_field="user.id", key_optional=1)
    log.add(b'{"u": "ada"}\n\n{"u": "bob"}\n', NDJSON, key_field="u", header=["a=b=c", "a="])
    log.add(b"\xff\n\0", BINARY, key="", timestamp="@1.5")
    log.add(b"", BINARY)
    log.add(b"k:v:w\n", key_separator=":")
    log.add(b'{"data": "e", "key": "f", "headers": [{"name": "g", "value": "h"}]}', as_json, envelope=1)
    headers = [{"name": "a", "value": "b=c"}, {"name": "a", "value": ""}]
    wanted = [{"key": "7", "data": '{"user":{"id":7},"n":1.50}'}, {"data": '{"n":"a,]"}'},
              {"key": "ada", "headers": headers, "data": '{"u": "ada"}'},
              {"key": "bob", "headers": headers, "data": '{"u": "bob"}'},
              {"key": "", "timestamp": "1970-01-01T00:00:01.500000000Z", "base64": "/woA"}, {"data": ""},
              {"key": "k", "data": "v:w"}, {"key": "f", "headers": [{"name": "g", "value": "h"}], "data": "e"}]
    log.add(log.get({"Accept": "application/x-ndjson"}).body, NDJSON, envelope=1)
    equal([{name: value for name, value in record.items() if name not in ("partition", "offset", "append_time")}
           for record in log.get().json["records"]], wanted * 2, "the records and their copies")
    equal([log.post(body, NDJSON, key_field="u").status for body in (b'{"u": 1}\n{"U": 2}', b'{"u": null}')], [400, 200], "without a key")


def encodings(site):
    """UTF-16 is refused by its mark or its declared charset, in every writing system. Other bytes are stored as they came."""
    log = Log(site, "encodings")
    for text in ("paid\r\n", "Оплачен\r\n", "大阪上町\r\n"):
        for kind in ("text/plain", "application/x-ndjson", "application/json"):
            answer = log.post(text.encode("utf-16"), {"Content-Type": kind})
            check(answer.status == 400 and b"is UTF-16" in answer.body, repr(answer))
        for charset in ("utf-16le", '"UTF-16BE"', "utf-32le"):
            answer = log.post(text.encode(charset.strip('"')), {"Content-Type": f"text/plain; charset={charset}"})
            check(answer.status == 415 and b"UTF-8" in answer.body, repr(answer))
    equal(log.values(), [], "the records")
    log.add(b"\xff\xfea\0", {"Content-Type": "application/octet-stream; charset=utf-16"})
    log.add(b"gr\xf6\xdfer\na\0b\0c\0d\0\n", {"Content-Type": "text/plain; charset=ISO-8859-1"})
    equal(log.get({"Accept": "text/plain"}).body, b"\xff\xfea\0\ngr\xf6\xdfer\na\0b\0c\0d\0\n", "the bytes")


def shippers(site):
    """Concatenated JSON, +json types and lone surrogates in values are stored as they came; Accept's weights count."""
    log, cut = Log(site, "shippers"), r'{"k":"\ud83d\ude00","m":"cut \ud83d"}'
    log.add(b'\xef\xbb\xbf{"a":"}{"}{}' + cut.encode(), {"Content-Type": "application/cloudevents+json"})
    log.add(cut.encode(), NDJSON, key_field="k")
    for query in ({"envelope": 1}, {"key_field": "data"}):
        answer = log.post(rb'{"data":"\ud83d"}', NDJSON, **query)
        check(answer.status == 400 and b"lone surrogate" in answer.body, repr(answer))
    equal(log.values(), ['{"a":"}{"}', "{}", cut, cut], "the values")
    equal(log.values(key="\U0001f600"), [cut], "the key")
    for accept, kind in [("text/event-stream;q=0, application/json", "application/json"), ("application/json;q=0", "text/plain"),
                         ("application/x-ndjson, text/plain", "application/x-ndjson")]:
        equal(log.get({"Accept": accept}).headers["Content-Type"].split(";")[0], kind, accept)


def zstd(data):
    return subprocess.run(["zstd", "-c"], input=data, check=True, capture_output=True, timeout=60).stdout


def compressed(site):
    """Bodies in gzip and zstd may have several members, and the limit applies to their plain size."""
    for coding, compress in [("gzip", gzip.compress), ("zstd", zstd)]:
        log, headers = Log(site, coding), {**NDJSON, "Content-Encoding": coding}
        full = compress(b"4\n".ljust(44 << 20))
        log.add(compress(b"1\n2") + compress(b"") + compress(b"\n3"), headers)
        log.add(full, headers)
        for body, problem in [(full + compress(b" "), "body-too-large"), (full * 100, "body-too-large"), (b"5", "bad-record"),
                              (compress(b"5")[:-1], "bad-record"), (compress(b"5") + b"x", "bad-record"), (compress(b""), "bad-record")]:
            equal(log.post(body, headers).problem, problem, f"{len(body)} bytes of {coding}")
        equal(log.values(), list("1234"), coding)
    answer = log.post(b"a", {"Content-Encoding": "br"})
    equal((answer.status, answer.headers["Accept-Encoding"]), (415, "gzip, zstd"), "another coding")


def client_secret(site):
    """Basic authentication has a client's rights until the client is deleted; wrong secrets do not lock it out."""
    log = Log(site, "basic")
    secret = site.client("shipper", "writer")
    log.api = site.api(basic("shipper", "wrong"))
    statuses = [log.post(b"a").status for _ in range(10)]
    equal((statuses[0], set(statuses)), (401, {401, 429}), "a wrong secret")
    log.api = site.api(basic("shipper", secret))
    equal(log.add(b"a"), [(0, 0, 1)], "the right secret")
    equal(log.api.ask("get", "/v1/users").problem, "forbidden", "a route beyond its role")
    site.change("delete", "/v1/clients/shipper")
    check(log.post(b"a").status in (401, 429), "a deleted client appends")


def refusals(site):
    """A bad request names its cause, and stores none of its records."""
    log, as_json = Log(site, "refusals", 2), {"Content-Type": "application/json"}
    for body, headers, query, problem, words in [
            (b"", TEXT, {}, "bad-record", "no record"), (b"{}\n{\n", NDJSON, {}, "bad-record", "line 2"),
            (b"[1, 2 3]", as_json, {}, "bad-record", "record 2"), (b"[1,]", as_json, {}, "bad-record", "comma"),
            (b"[1,,2]", as_json, {}, "bad-record", "record 2"), (b"{}", NDJSON, {"envelope": 1}, "bad-record", "'envelope'"),
            (b"a:b\nc", TEXT, {"key_separator": ":"}, "bad-record", "'key_separator'"),
            (b"a", {"Content-Type": "image/png"}, {}, "type-unknown", "image/png"),
            (b"a", TEXT, {"key": "a", "key_field": "b"}, "bad-argument", "two ways"),
            (b"a", TEXT, {"header": "a"}, "bad-argument", "NAME=VALUE"),
            (b"a", TEXT, {"timestamp": "soon"}, "bad-argument", "soon"),
            (b"a", TEXT, {"partition": 2}, "no-such-partition", "partition 2"),
            (b"a", TEXT, {"expect_offset": 0}, "bad-argument", "2 partitions"),
            (b"a\n" + b"b" * RECORD_MAX, TEXT, {"key": "k"}, "record-too-large", "line 2"),
            (b"a\n" * (RECORD_MAX // 4), TEXT, {"partition": 0, "expect_offset": 0}, "record-too-large", "batch"),
            (b"\n" * 100001, TEXT, {}, "record-too-large", "100000"),
            (b"\n" * 5000, TEXT, {"key": "k" * 8000}, "record-too-large", "16 MiB"),
            (b"a" * ((44 << 20) + 1), TEXT, {}, "body-too-large", "several requests")]:
        answer = log.post(body, headers, **query)
        check(answer.problem == problem and words in answer.body.decode(), f"{body[:20]} {query!r:.60}: {answer}")
    equal(log.values(), [], "the log")
    for query, problem in [({"from": 1, "last": 1}, "bad-argument"), ({"from": "0:x"}, "bad-argument"),
                           ({"from": "0:1"}, "out-of-range"), ({"from": "0:0@1"}, "no-such-log"),
                           ({"partition": "2"}, "no-such-partition"), ({"limit": 0}, "bad-argument"),
                           ({"since": "5"}, "bad-argument"), ({"wait": 301}, "bad-number")]:
        equal(log.get(**query).problem, problem, f"GET {query}")
    for method in ("get", "post"):
        for name, problem in [("none", "no-such-log"), ("_control", "log-of-the-cluster")]:
            equal(log.api.ask(method, f"/v1/logs/{name}/records", b"a" if method == "post" else None, TEXT).problem,
                  problem, f"{method} {name}")


def pages(site):
    """Pages return each record once and where its append said, from a position, a time or the last N."""
    log = Log(site, "pages", 3)
    lines = [f"{number % 7}:{number:0200}" for number in range(12000)]
    ranges = log.add("\n".join(lines).encode(), key_separator=":")
    records, page, count = [], {"next": "start", "more": True}, 0
    while page["more"] and count < 10:
        page, count = json.loads(log.api.send("get", log.url({"from": page["next"]}), headers=callers.PAGE).body), count + 1
        records += page["records"]
    check(count > 2, f"{count} pages")
    equal(sorted(f"{one['key']}:{one['data']}" for one in records), sorted(lines), "the records")
    equal(sorted((one["partition"], one["offset"]) for one in records),
          [(partition, offset + i) for partition, offset, size in ranges for i in range(size)], "their offsets")
    for number in range(4):
        log.add(b"new%d" % number, partition=number % 3, key=f"k{number % 2}")
    added = log.get(**{"from": page["next"]}).json["records"]  # the leaders' clocks decide the order
    new = [one["data"] for one in added]
    equal(sorted(new), ["new0", "new1", "new2", "new3"], "after the last page")
    equal([one["append_time"] for one in added], sorted(one["append_time"] for one in added), "the append times")
    equal(log.values(last=3), new[1:], "the last three")
    equal(log.values(since=added[2]["append_time"]), new[2:], "since a time")
    equal(log.values(key="k1"), [one for one in new if one in ("new1", "new3")], "by key")
    equal([log.values(contains=text, last=4) for text in ("ew2", "NEW", "new22", "k1", "")], [["new2"], [], [], [], new], "by value")
    equal([log.values(key="k0", last=1), log.values(contains="w0", last=1)], [[one for one in new if one in ("new0", "new2")][-1:], ["new0"]], "the last match")
    equal([log.values(contains="w3", key=key) for key in ("k0", "k1")], [[], ["new3"]], "by key and value")
    equal([log.get(contains="x" * size, last=1).status for size in (256, 257)], [200, 400], "the longest filter")
    equal(log.values(key="3", last=1), [f"{11994:0200}"], "the last record of a key")
    equal(log.values(contains=f"{5:0200}", last=2), [f"{5:0200}"], "a rare value")
    equal(log.values(partition="1-2", last=2), [one for one in new if one in ("new1", "new2")], "of two partitions")
    equal(log.get(partition=0, limit=1, **{"from": 5}).json["records"][0]["offset"], 5, "from an offset")
    equal(log.get(**{"from": 5}).problem, "bad-argument", "one offset for three partitions")
    first = log.get({"Accept": "*/*"}, last=2, limit=1)
    equal((first.body, first.headers["Quorate-More"]), (f"{new[2]}\n".encode(), "true"), "lines")
    equal(log.values(**{"from": first.headers["Quorate-Next"]}), new[3:], "after the lines")


def backwards(site):
    """'before' ends a page at a position, and 'last' counts back from there."""
    log = Log(site, "backwards", 3)
    for turn in range(6):
        log.add(b"\n".join(b"%d:%d" % (n % 7, turn * 20 + n) for n in range(20)), key_separator=":")
    whole = log.get().json["records"]
    ends, seen = {}, []
    for _ in range(18):
        before = ",".join(f"{partition}:{offset}" for partition, offset in ends.items())
        page = log.get(last=7, **{"before": before} if ends else {}).json
        equal(page["more"], False, f"more before {before}")
        ends = dict(pair.split(":") for pair in page["next"].split("@")[0].split(","))
        ends.update((str(one["partition"]), one["offset"]) for one in reversed(page["records"]))
        seen = page["records"] + seen
    equal(seen, whole, "the pages from the end to the start")
    early = [one for one in whole if one["offset"] < (2, 0, 10 ** 9)[one["partition"]]]
    equal(log.get(before="1:0,0:2").json["records"], early, "a partition that is not named has no bound")
    equal(log.get(before="0:2,1:0,2:999", last=2, key=early[0]["key"]).json["records"],
          [one for one in early if one["key"] == early[0]["key"]][-2:], "with a key, and an offset beyond the end")
    first = log.get(limit=1, **{"from": "start"}).json  # its consumer has no bound, and must not serve the next page
    page = log.get(before="0:0,1:0,2:0", **{"from": first["next"]}).json
    equal((page["records"], page["more"]), ([], False), "a start after the bound")
    for query in [{"before": text} for text in ("", "5", "0:", ":1", "0:1,", "0:1,0:2", "1024:0", "0:-1", "0:1@7")] + [
            {"before": "0:1", "wait": 1}, {"before": "0:1", "group": "g"}]:
        equal(log.get(**query).problem, "bad-argument", f"{query}")


def sequels(site):
    """A page that continues another has the records that were appended since, and none that were trimmed."""
    log = Log(site, "sequels", 2)

    def page(at, limit, **query):
        answer = log.get(limit=limit, **{"from": at}, **query)
        return [int(one["data"]) for one in answer.json["records"]], answer.json["next"], answer.json["more"]

    log.add(b"0\n1\n2\n3", partition=0)
    _, at, _ = page("start", 1)
    log.add(b"4\n5", partition=0)
    values, at, more = page(at, 3)
    equal((values, more), ([1, 2, 3], True), "up to the earlier end")
    values, last, _ = page(at, 1)
    log.add(b"6", partition=0)
    equal(page(last, 5)[::2], ([5, 6], False), "across the earlier end")
    equal(page(at, 1)[0], values, "the same page again")
    equal(log.get(partition=1, **{"from": last}).json.get("records", []), [], "another partition from that position")
    for before, query in (2, {"deleted": "skip"}), (4, {}):
        _, at, _ = page("start", 1, **query)
        site.nodes.quorate("log", "trim", "sequels/0", "--before", str(before), "--yes")
        answer = log.get(limit=1, **{"from": at}, **query)
        if query:
            equal([one["offset"] for one in answer.json["records"]], [before], "the page after a trim")
        else:
            equal(answer.status, 416, "the status for trimmed records")
    # The second page gets a start lease, so the third asks no node unless the trim has waited.
    log.add(b"7\n8\n9", partition=0)
    time.sleep(1)  # after a trim that had to wait, the leader grants none for so long
    _, at, _ = page(page("start", 1)[1], 1)
    site.change("post", "/v1/logs/sequels/trim?confirm=sequels", {"partition": 0, "before_offset": 8})
    equal(log.get(limit=1, **{"from": at}).status, 416, "the status for records that were trimmed under a lease")


def long_sequels(site):
    """Pages return each record once while their consumer gives way to one with a larger buffer."""
    log = Log(site, "wide", 20)
    lines = [b"%01999d" % number for number in range(1500)]
    log.add(b"\n".join(lines))
    values, at, more = [], "start", True
    while more:
        answer = log.get({"Accept": "text/plain"}, limit=100, **{"from": at})
        values += answer.body.splitlines()
        at, more = answer.headers["Quorate-Next"], answer.headers["Quorate-More"] == "true"
    check(sorted(values) == lines, f"{len(values)} records")


def group_sequels(site):
    """A group's page begins at its committed offsets, wherever the previous page has ended."""
    log = Log(site, "grouped", 2)
    for partition in 0, 1:
        log.add(b"\n".join(b"%d" % (5 * partition + number) for number in range(5)), partition=partition)

    def page(commits=True, group="g"):
        answer = log.get(group=group, limit=2).json
        if commits:
            commit(answer["next"])
        return [int(one["data"]) for one in answer["records"]]

    def commit(position):
        equal(log.api.ask("put", "/v1/logs/grouped/consumer-groups/g", {"position": position}).status, 200, "the commit")

    equal([page(), page(), page(False), page()], [[0, 1], [2, 3], [4, 5], [4, 5]], "pages with and without a commit")
    equal(page(False, "other"), [0, 1], "another group")
    equal(log.get(**{"from": "g"}).status, 400, "the group's name as a position")
    commit("0:5,1:2")
    equal(page(), [7, 8], "after another reader's commit")
    log.add(b"10", partition=0)
    equal([page(), page()], [[9, 10], []], "across the earlier end")
    log.add(b"11", partition=1)
    log.add(b"12\n13\n14", partition=0)
    position = log.get(group="g", limit=2).json["next"]
    site.nodes.quorate("log", "trim", "grouped/0", "--before", "8", "--yes")
    commit(position)
    equal((log.get(group="g").status, log.values(group="g", deleted="skip")), (416, ["14"]), "after a commit that a trim has overtaken")


def sticky(site):
    """Records without a key fill one partition after the other, and each request begins with the next."""
    log = Log(site, "sticky", 8)
    log.add(b"first")
    answers = [log.add(b"a\nb\nc") for _ in range(8)]
    equal(sorted((one[0][0], one[0][2], len(one)) for one in answers), [(partition, 3, 1) for partition in range(8)], "small requests")
    lines = [b"%0999d" % number for number in range(150)]
    ranges = log.add(b"\n".join(lines))
    equal(sorted(count for _, _, count in ranges), [20, 65, 65], "a request of 150 KB")
    stored = [log.values(partition=partition, **{"from": offset}) for partition, offset, _ in ranges]
    equal([value.encode() for values in sorted(stored) for value in values], lines, "its records")


def conditions(site):
    """A condition names the real end, and of many racing writers one wins; a fence shuts HTTP out."""
    log = Log(site, "conditions")
    equal(log.add(b"a\nb", expect_offset=0), [(0, 0, 2)], "the first batch")
    for offset in (0, 5):
        answer = log.post(b"c", expect_offset=offset)
        equal((answer.problem, answer.json["end"]), ("conflict", 2), f"at {offset}")
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        equal(sorted(pool.map(lambda _: log.post(b"c\nd", expect_offset=2).status, range(6))), [200] + [409] * 5, "a race")
    site.nodes.quorate("append", "conditions", "--fence", input=b"")
    equal(log.post(b"e").problem, "fenced", "behind a fence")
    site.nodes.quorate("append", "conditions", "--lift-fence", input=b"")
    equal(log.add(b"e"), [(0, 4, 1)], "after the lift")
    for option in ("--fence", "--lift-fence"):
        site.nodes.quorate("append", "conditions", option, input=b"")
    equal(log.add(b"f"), [(0, 5, 1)], "after a fence that the daemon's session never met")


def idempotency(site):
    """One daemon stores the records of a key once, and repeats its answer; a refusal leaves the key free."""
    log, key = Log(site, "once"), {"Idempotency-Key": "one"}
    refusal = log.post(b"a", key, expect_offset=9)
    equal((refusal.problem, refusal.json["end"]), ("conflict", 0), "a refusal")
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        answers = list(pool.map(lambda _: log.post(b"a\nb", key), range(6)))
    check({answer.problem for answer in answers} in ({None}, {None, "undecided"}), repr(answers))
    again = log.post(b"a\nb", key)
    equal((again.json["count"], again.headers["Idempotent-Replayed"]), (2, "true"), "the repeat")
    equal([log.post(b"a\nc", key).problem, log.post(b"a\nb", key, key="k").problem], ["id-taken"] * 2, "other requests")
    equal(log.values(), ["a", "b"], "the log")
    log.api = site.api(site.user("other", "writer"))
    equal(log.add(b"a\nb", key), [(0, 2, 2)], "the same key of another subject")


def created_again(site):
    """The daemon's open writer does not outlive its log."""
    for _ in range(2):
        equal(Log(site, "again").add(b"a"), [(0, 0, 1)], "the first record")
        site.change("delete", "/v1/logs/again?confirm=again")


def waiting(site):
    """A long poll ends with the first match; a stream resumes at another daemon, after exactly the event named."""
    log = Log(site, "waiting", 2)
    position = log.get(wait=1).json["next"]
    with concurrent.futures.ThreadPoolExecutor(1) as pool, log.stream(**{"from": "end"}) as events:
        equal(next(events), (position, None), "the stream's start")
        poll = pool.submit(log.values, wait=60, key="k", **{"from": position})
        log.add(b"a\nb\nc", partition=0)
        seen = take(events, 3)
        check(not poll.done(), "the poll ended without a match")
        log.add(b"d", partition=1, key="k")
        equal(poll.result(30), ["d"], "the poll")
        equal([value for _, value in seen + take(events, 1)], ["a", "b", "c", "d"], "the events")
    log.api = site.local(2)
    with log.stream(seen[0][0], last=1) as events:
        log.add(b"e", partition=1)
        equal([value for _, value in take(events, 4)], ["b", "c", "d", "e"], "after the first event")


def groups(site):
    """A read starts at a group's committed offsets, and commits nothing."""
    log = Log(site, "groups", 2)
    log.add(b"a\nb", partition=0)
    log.add(b"c\nd", partition=1)
    equal([log.values(group="export"), log.values(group="tail", **{"from": "end"})], [list("abcd"), []], "a new group")
    site.change("put", "/v1/logs/groups/consumer-groups/export", {"position": log.get(group="export", limit=3).json["next"]})
    for query in ({}, {"from": "end"}, {"since": "now"}, {"partition": 1}, {"wait": 30}):
        equal(log.values(group="export", **query), ["d"], f"after the commit, {query}")
    with log.stream("0:1,1:2", group="export") as events:
        equal(take(events, 1)[0][1], "b", "a stream that resumes")
    for query in ({"group": ""}, {"group": "a b"}, {"group": "export", "from": "0:1"}, {"group": "export", "last": 1}):
        equal(log.get(**query).problem, "bad-argument", f"GET {query}")


def groups_from_the_end(site):
    """A group that begins at the end or at a time keeps that start, so it skips nothing before its first commit."""
    log = Log(site, "tails", 2)
    starts = {"end": {"from": "end"}, "time": {"since": "now"}}
    log.add(b"old", partition=0)
    equal(log.values(group="half", partition=0, **starts["end"]), [], "the first page of one partition")
    for group, start in starts.items():
        equal(log.values(group=group, **start), [], f"the first page of '{group}'")
    log.add(b"a", partition=0)
    log.add(b"b", partition=1)
    for group, start in [*starts.items()] * 2:
        equal(log.values(group=group, **start), ["a", "b"], f"a later page of '{group}'")
    equal(log.values(group="half", **starts["end"]), ["a"], "a group that had read only one partition")
    log.api = site.api(site.user("eve", "reader"))
    equal(log.values(group="foreign", **starts["end"]), [], "the page of a caller that may not commit")
    equal(site.local().ask("get", "/v1/logs/tails/consumer-groups/foreign").status, 404, "that caller's group")


def more_partitions(site):
    """Appends and a running stream use the partitions that the log gains."""
    log = Log(site, "growing")
    with log.stream() as events:
        log.add(b"a")
        take(events, 1)
        site.change("patch", "/v1/logs/growing?confirm=growing", {"partitions": 70})
        wait_for(lambda: log.post(b"b", partition=69).status == 200, 60, "an append to the last partition")
        equal(take(events, 1)[0][1], "b", "the stream")
        position = next(events)[0]  # so many partitions have an id only after a burst
    log.add(b"c", partition=0)
    with log.stream(position) as events:
        equal(take(events, 1)[0][1], "c", "the resumed stream")


def lost_right(site):
    """A stream ends when its caller loses the right to read, and shows nothing that came later."""
    log = Log(site, "rights")
    log.api = site.api(site.user("ada", "reader"))
    equal(log.post(b"a").problem, "forbidden", "a reader's append")
    with log.stream() as events:
        next(events)
        site.change("patch", "/v1/users/ada", {"roles": []})
        log.api = site.local()
        log.add(b"secret")
        equal(list(events), [], "the events")


def strangers(site):
    """A caller without the right is refused before it sends a large body, which so takes no memory."""
    log = Log(site, "strangers")
    host, port = site.daemons.address(1).split(":")
    for credentials, status in [("Bearer x", 401), (site.user("bob", "reader"), 403)]:
        for length in (f"Content-Length: {8 << 20}", "Transfer-Encoding: chunked"):
            with socket.create_connection((host, int(port)), 60) as upload, upload.makefile() as answer:
                upload.sendall(f"POST {log.path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: {credentials}\r\n"
                               f"{length}\r\nExpect: 100-continue\r\n\r\n".encode())
                equal(answer.readline().split()[1], str(status), f"the first answer to {length}")
        log.api = site.api(credentials)
        equal(log.post(b"a\n" * 50000).status, status, "the answer to a caller that sends at once")
    log.api = site.api(site.user("wendy", "writer"))
    equal(log.add(b"a\n" * 50000), [(0, 0, 50000)], "a writer's body")


def bounds(site):
    """Waiting readers and large bodies reach their limits, and the rest of the API still answers."""
    log = Log(site, "bounds")
    host, port = site.daemons.address(1).split(":")
    with contextlib.ExitStack() as stack:
        for _ in range(256):
            connection = stack.enter_context(contextlib.closing(log.api.connect()))
            connection.request("GET", log.path, headers={"Accept": "text/event-stream"})
            response = stack.enter_context(connection.getresponse())
            check(response.status in (200, 429), f"a stream: {response.status}")  # an earlier test's may linger
        equal(log.get(wait=1).problem, "too-many-requests", "one more")
        equal((log.values(), log.api.ask("get", "/v1/status").status), ([], 200), "other requests")
    wait_for(lambda: log.get(wait=1).status == 200, 60, "room for a reader")
    large = b"a" * (200 << 10)
    with contextlib.ExitStack() as stack:
        for number in range(1, 30):  # 16 fill the budget, but the probe may push one out
            upload = stack.enter_context(socket.create_connection((host, int(port)), 60))
            upload.sendall(f"POST {log.path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {8 << 20}\r\n\r\n".encode() +
                           bytes((8 << 20) - 1))
            if number >= 16 and log.post(large, NDJSON).problem == "too-many-requests":
                break
        else:
            raise tap.Failure("uploads have no limit")
        equal(log.add(b"small"), [(0, 0, 1)], "a small body")
    wait_for(lambda: log.post(large).status == 200, 60, "room for a large body")


def on_the_page(site):
    """The page opens a log, shows records as text, searches by key and time, and follows new ones."""
    if webdriver.missing():
        raise tap.Skip(webdriver.missing())
    log = Log(site, "shop", 3)
    log.add(b"\n".join(b'{"user":"u%d","order":%d,"state":"placed"}' % (n % 5, n) for n in range(600)), key_field="user")
    log.add(ODD.encode(), key=ODD, header=f"<img>={ODD}")
    log.add(b"\xff", BINARY)

    def rows(count):
        browser.wait(f"document.querySelectorAll('#records tr').length === {count}", f"{count} records", 60)
        return browser.text("#records")

    def search(key="", since="", contains=""):
        browser.run("const {key, since, contains} = document.getElementById('records-search').elements;"
                    "[key.value, since.value, contains.value] = arguments", key, since, contains)
        browser.click("#records-search .primary")

    with webdriver.Browser() as browser:
        browser.open(f"http://{site.daemons.address(1)}/#view=logs")
        browser.wait("document.querySelector('[data-key=shop] a') !== null", "the log's row")
        browser.click("[data-key=shop] a")
        text = rows(100)
        equal((text.count(ODD_SHOWN), "hex ff" in text), (3, True), "odd records")
        check(browser.run("return document.getElementById('records-box').scrollTop > 0"), "the newest are out of sight")
        equal(browser.run("return document.querySelectorAll('#log-part img').length"), 0, "elements made of a record")
        browser.wait("document.getElementById('log-offsets').innerText.includes('602 records in 3 partitions')", "counts")
        browser.click("#log-offsets summary")
        equal([line.split()[:4] for line in browser.text("#log-offsets tbody").splitlines()],
              [[str(one["partition"]), "0", str(one["end"]), str(one["end"])]
               for one in log.api.get("/v1/logs/shop?fresh=1")["partitions"]], "the offsets")
        for width, scheme in zip(WIDTHS, ("light", "dark", "light", "dark")):
            browser.size(width, 900)
            browser.prefer(color_scheme=scheme)
            check(browser.run("return document.documentElement.scrollWidth <= innerWidth"), f"too wide at {width}")
            browser.wait("document.getAnimations().length === 0", "the colours to settle")
            equal(browser.run(CONTRAST), [], f"faint text, {scheme}")
            if os.environ.get("QUORATE_SCREENSHOTS"):
                browser.screenshot(f"{os.environ['QUORATE_SCREENSHOTS']}/records-{width}.png", whole=False)
        search(ODD)
        rows(1)
        search("u3")
        rows(100)
        browser.click("#records-more")
        equal(rows(120).count('"u3"'), 120, "records of the key")
        search(contains=ODD[1:])
        check(ODD_SHOWN in rows(1), "the record with that value")
        search(since="2200-01-01T00:00")
        browser.wait("document.getElementById('records-state').querySelector('p').innerText.startsWith('0 records')", "no record")
        search(since="2001-01-01T00:00")
        check(ODD_SHOWN not in rows(100), "the newest records instead of the oldest")
        browser.click("#records-search [type=reset]")
        browser.wait("document.getElementById('records').innerText.includes('hex ff')", "the newest records")
        browser.click("#records-live")
        log.add(b"just now")
        check(rows(101).rstrip().endswith("just now"), "the tail")
        browser.run("history.back()")
        browser.wait("document.getElementById('log-part').hidden", "the log to close")
        equal(browser.messages(), [], "the browser's console")


def append_without_quorum(site, name, headers):
    log = Log(site, name)
    log.add(b"a")
    first = site.nodes.leader(name)
    site.nodes.kill(first)
    equal(log.add(b"b", {header: "earlier" for header in headers}), [(0, 1, 1)], "after the leader's death")
    # The leader must survive: after a pause, the daemon sends only once a leader has confirmed its session.
    second, = set(site.nodes.nodes) - {first, site.nodes.leader(name)}
    site.nodes.signal(second, signal.SIGKILL)
    answer = log.post(b"c\nd", headers)
    site.nodes.kill(second)
    equal((answer.problem, answer.json["count"], answer.json["in_doubt"]), ("in-doubt", 0, 2), repr(answer))
    site.nodes.start(first, second)
    wait_for(lambda: log.post(b"e").status == 200, 60, "an append")
    site.wait_ready()
    return log


def outage(site):
    """An append outlasts its leader. Without a quorum it is in doubt, and a repeat with its key stores it once."""
    check(append_without_quorum(site, "outage", {}).values().count("c") <= 1, "a duplicate")
    key = {"Idempotency-Key": "doubt"}
    log = append_without_quorum(site, "repeated", key)
    wait_for(lambda: log.post(b"c\nd", key).status == 200, 60, "the repeat")
    equal([value for value in log.values() if value != "e"], list("abcd"), "the records")


if __name__ == "__main__":
    tap.run([curl, bodies, encodings, shippers, compressed, client_secret, refusals, pages, backwards, sequels, long_sequels, group_sequels,
             sticky, conditions, idempotency, created_again, waiting, groups,
             groups_from_the_end, more_partitions, lost_right, strangers, bounds, on_the_page, outage], lambda: callers.site("both"))
