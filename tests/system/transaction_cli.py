#!/usr/bin/env python3
"""Transactions in the CLI, over HTTP, in the metrics and on the page, and what they do to readers."""

import contextlib
import json
import os
import re
import signal
import subprocess

import tap
import transacting
import callers
import controld
import webdriver
from cluster import wait_for, wait_for_data
from consumer_lag import as_client
from http_records import NDJSON, Log, take
from page import CONTRAST, WIDTHS
from tap import check, diag, equal

STREAMED = 80  # records of 4 KB: enough for a transaction to stream
PATH = "/v1/transactions"


@contextlib.contextmanager
def make():
    with tap.small_cluster(callers.SETTINGS, security="required", logs=("demo", "orders:partitions=3")) as nodes, \
            controld.Daemons(nodes) as daemons:
        nodes.start()
        daemons.start(1)
        site = callers.Site(nodes, daemons)
        site.wait_ready(1)
        yield site


def lines(*objects):
    return b"".join(json.dumps(one).encode() + b"\n" for one in objects)


def filler(log, partition=0):
    return lines({"log": log, "partition": partition, "data": "x" * 4000}) * STREAMED


def ask(site, *arguments, **options):
    return json.loads(site.nodes.quorate("transaction", *arguments, "-o", "json", **options).stdout)


def refused(site, status, says, *arguments, **options):
    done = site.nodes.quorate(*arguments, check=False, **{"input": b"", **options})
    check(done.returncode == status and says in done.stderr.decode(), f"{arguments}: {done.returncode} {done.stderr}")
    return done


def read(site, *arguments):
    return site.nodes.quorate("read", *arguments).stdout.decode().split()


@contextlib.contextmanager
def held(site, log, *options, before=b""):
    """An open transaction with records in partition 0 of the log. Yields its process and its id."""
    with site.nodes.popen("transaction", "run", *options, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as process:
        try:
            process.stdin.write(before + filler(log))
            process.stdin.flush()
            yield process, wait_for(lambda: next((one["id"] for one in ask(site, "list") for part in one["parts"]
                                                  if part["log"] == log and part["held_records"]), None), 60, "an open part")
        finally:
            process.terminate()


def ends(process, status, says):
    said = process.communicate(timeout=60)[1].decode()
    check(process.returncode == status and says in said, f"{process.returncode}: {said}")


def commits(site):
    """`transaction run` commits lines to several logs and partitions, with keys and conditions, and as copies"""
    done = ask(site, "run", input=b"\xef\xbb\xbf" + lines(
        {"log": "demo", "data": "a", "expect_offset": 0}, {"log": "orders", "partition": 2, "key": "k", "base64": "Yg=="},
        {"log": "demo", "data": "c"}, {"log": "orders", "partition": 1, "expect_offset": 0}).replace(b"\n", b"\r\n\n"))
    equal([tuple(part.values()) for part in done["parts"]], [("demo", 0, 0, 2), ("orders", 2, 0, 1)], "the parts")
    equal((read(site, "demo"), read(site, "orders/2", "--show", "key")), (["a", "c"], ["k", "b"]), "the records")
    equal([ask(site, verb, done["id"])["state"] for verb in ("describe", "resolve")], ["committed"] * 2, "the outcome")
    copy = {**json.loads(site.nodes.quorate("read", "orders", "-o", "json").stdout), "log": "demo"}
    table = site.nodes.quorate("transaction", "run", input=lines(copy)).stdout.decode()
    check(re.fullmatch(r"transaction \S+ was committed\n\nLOG.*\ndemo +0 +2 +1\n", table), table)
    equal(ask(site, "list"), [], "undecided transactions")


def refusals(site):
    """a bad line, a limit, a condition or a missing right commits nothing, also after records were streamed"""
    good = lines({"log": "demo", "data": "never"})
    for status, says, bad in [(1, "line 2 is not JSON", b'{"log": "demo", "data'), (1, "line 2 names no log", lines({"data": ""})),
                              (1, "line 2 has neither", lines({"log": "demo", "partition": 0})),
                              (1, "line 2 is a condition without a \"partition\"", lines({"log": "demo", "expect_offset": 3})),
                              (1, "bad \"expect_offset\"", lines({"log": "orders", "partition": 0, "data": "", "expect_offset": None})),
                              (1, "line 2 has a \"log\"", lines({"log": "_control", "data": ""})),
                              (1, "line 2 has a \"log\"", lines({"log": "orders/1", "data": ""})),
                              (1, "as \"expect_offset\"", lines({"log": "orders", "data": "", "offset": 0})),
                              (1, "bad \"partition\"", lines({"log": "orders", "data": "", "partition": -1})),
                              (1, "line 2: ", lines({"log": "order", "data": ""})),
                              (1, "has no partition 3", lines({"log": "orders", "data": "", "partition": 3})),
                              (1, "line 2 is larger", lines({"log": "demo", "data": "x" * 300_000})),
                              (1, "line 2 is not JSON", b"x" * 2_000_000),
                              (4, "expected offset", lines({"log": "orders", "partition": 2, "expect_offset": 0})),
                              (1, f"line {STREAMED + 2} is", filler("demo") + b"[]")]:
        done = refused(site, status, says, "transaction", "run", input=good + bad)
        check(b"; nothing was committed\n" in done.stderr, done.stderr)
    refused(site, 1, "has no record", "transaction", "run", input=b"\n")
    site.nodes.quorate("role", "create", "half", "--append", "demo")
    half = as_client(site, "half", "half")
    refused(site, 1, "right", "transaction", "run", input=good + lines({"log": "orders", "data": "never"}), **half)
    own = ask(site, "run", input=lines({"log": "demo", "partition": 0, "expect_offset": site.nodes.end("demo")}), **half)["id"]
    equal(ask(site, "describe", own, **half), {"id": own, "state": "committed", "parts": None}, "the state without the right to monitor")
    refused(site, 2, "is not the id of a transaction", "transaction", "describe", "17")
    equal((read(site, "demo"), read(site, "orders")), (["a", "c", "b"], ["b"]), "the records")


def undecided(site):
    """an open transaction appears with its readers in the CLI, the API and the metrics; a signal or `resolve` aborts it"""
    Log(site, "shown").add(b"before")
    site.nodes.quorate("consumer-group", "reset", "shown", "billing", "--to-start", "--yes")
    with held(site, "shown") as (process, name):
        wait_for(lambda: site.metric("quorate_undecided_transaction_age_seconds", label='log="shown"') > 1, 60, "the age")
        for (one,) in (ask(site, "list"), site.local().get(PATH)["transactions"], [ask(site, "describe", name)]):
            (part,) = one["parts"]
            equal((one["id"], one["state"], part["offset"], part["consumer_groups"]), (name, "open", 1, ["billing"]), "the part")
        equal([site.metric(f"quorate_{metric}", label='log="shown"') for metric in ("undecided_transactions", "held_back_records")],
              [1, part["held_records"]], "the metrics")
        table = site.nodes.quorate("transaction", "list").stdout.decode()
        diag(table)
        check(re.search(rf"^{name} +- +shown +0 +open +\d+s +1 +\d+ +billing$", table, re.M), "the table")
        process.send_signal(signal.SIGINT)
        ends(process, 1, "interrupted; nothing was committed")
    for hangup, status, says in [(signal.SIG_IGN, 5, "nothing was committed"), (signal.SIG_DFL, 1, "interrupted; nothing was committed")]:
        former = signal.signal(signal.SIGHUP, hangup)  # the command inherits it, as from nohup
        with held(site, "shown") as (process, name):
            signal.signal(signal.SIGHUP, former)
            process.send_signal(signal.SIGHUP)
            if hangup == signal.SIG_IGN:
                ask(site, "resolve", name, "--yes")
            ends(process, status, says)
    with held(site, "shown") as (process, name):
        equal(ask(site, "resolve", name, "--force", "commit", "--yes"), {"id": name, "state": "aborted", "forced": False}, "the outcome")
        ends(process, 5, "nothing was committed")
    with site.nodes.popen("transaction", "run", "--max-open", "0.05", stdin=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        end = len(read(site, "shown", "--uncommitted"))
        process.stdin.write(filler("shown"))
        process.stdin.flush()
        wait_for_data(lambda: len(read(site, "shown", "--uncommitted")) > end and not ask(site, "list"), 60, "the timeout")
        ends(process, 5, "--max-open")
    equal(read(site, "shown"), ["before"], "the records")
    wait_for(lambda: site.metric("quorate_undecided_transactions") == 0, 60, "no series")


def readers(site):
    """readers wait behind an open transaction or say why they cannot, read other partitions, and skip it after its abort"""
    log = Log(site, "gaps", 2)
    log.add(b"first", partition=0)
    with held(site, "gaps") as (process, _):
        behind = log.add(b"behind", partition=0)[0][1]
        log.add(b"beside", partition=1)
        equal(refused(site, 1, "'quorate transaction list'", "read", "gaps/0", "--timeout", "2").stdout, b"first\n", "a read to the end")
        refused(site, 1, "undecided", "read", "gaps", "--follow", "--idle", "0.1", "--retry", "1")
        equal(read(site, "gaps/0", "--until", "1"), ["first"], "a read that ends before the transaction")
        refused(site, 1, "'quorate transaction list'", "read", "gaps/0", "--last", "1", "--timeout", "2")
        equal((read(site, "gaps/0", "--last", "1", "--follow", "--count", "1"), log.values(partition=0, last=1)), (["first"],) * 2, "the last visible record")
        for found in (read(site, "gaps/0", "--uncommitted"), log.values(partition=0, uncommitted=1)):
            equal((found.index("behind"), found[1][:2]), (behind, "xx"), "uncommitted records")
        seen, position = [], "start"
        while len(seen) < 2:
            page = log.get(**{"from": position}).json
            check(page["more"] and page["records"], f"a page before the transaction: {page}")
            seen, position = seen + [record["data"] for record in page["records"]], page["next"]
        equal((seen, log.get(**{"from": position}).problem), (["first", "beside"], "held-back"), "the pages")
        equal(log.values(wait=1, **{"from": position}), [], "a long poll")
        with log.stream() as events, site.nodes.popen("read", "gaps/0", "--follow", "--until", str(behind), stdout=subprocess.PIPE) as reader:
            try:
                equal([value for _, value in take(events, 2)], ["first", "beside"], "the stream")
                process.terminate()
                equal(take(events, 1)[0][1], "behind", "the stream after the abort")
                equal((reader.communicate(timeout=60)[0], reader.returncode), (b"first\n", 0), "a read up to aborted records")
            finally:
                reader.kill()
    refused(site, 1, "line", "transaction", "run", input=filler("gaps") + b"[]")  # the partition now ends with aborted records
    equal((read(site, "gaps/0"), read(site, "gaps/0", "--last", "1")), (["first", "behind"], ["behind"]), "the records")
    equal((read(site, "gaps", "--last", "2"), log.values(last=2)), (["behind", "beside"],) * 2, "the last two")
    equal((log.values(), log.get().json["more"]), (["first", "behind", "beside"], False), "the page")
    equal(sorted(read(site, "gaps", "--consumer-group", "all")), ["behind", "beside", "first"], "a member's records")
    equal(site.local().get("/v1/logs/gaps/consumer-groups/all")["lag_records"], 0, "the lag behind aborted records")
    site.nodes.quorate("log", "trim", "gaps/0", "--before", "5", "--yes")
    equal(read(site, "gaps/0", "--follow", "--idle", "0.1"), ["behind"], "after a trim into aborted records")


def starts_at_the_end(site):
    """a reader or a group that starts at the end gets the records of a transaction that commits afterwards"""
    log = Log(site, "late")
    log.add(b"old")
    with held(site, "late", before=lines({"log": "late", "data": "undecided"})) as (process, _):
        equal(read(site, "late", "--from", "end"), [], "the records")
        with transacting.connect(site.nodes) as client:
            member = client.consumer("late", group="new", **{"from": "end"})
            transacting.call("consumer_ready", member, -1)
            transacting.call("consumer_leave", member, -1)
        site.nodes.quorate("consumer-group", "reset", "late", "moved", "--to-end", "--yes")
        page, uncommitted = log.get(**{"from": "end"}).json, log.get(uncommitted=1, **{"from": "end"}).json
        equal((page["records"], page["more"], uncommitted["more"]), ([], True, False), "the pages")
        ends(process, 0, "")
    for start in (("--consumer-group", "new"), ("--consumer-group", "moved"), ("--from", page["next"])):
        equal(read(site, "late", "--count", "1", *start), ["undecided"], f"the first record with {start}")


def over_http(site):
    """POST commits all records or none, needs the right to each log, and survives a log that is created anew"""
    def post(*objects, api=site.local(), **headers):
        return api.ask("post", PATH, lines(*objects), {**NDJSON, **headers})

    log = Log(site, "posted")
    both = [{"log": "posted", "data": "p"}, {"log": "orders", "partition": 0, "data": "o"}]
    first = post(*both, **{"Idempotency-Key": "once"})
    equal([tuple(part.values()) for part in first.json["parts"]], [("posted", 0, 0, 1), ("orders", 0, 0, 1)], "the parts")
    equal(post(*both, **{"Idempotency-Key": "once"}).json, first.json, "the repeat")
    equal(site.local().ask("post", PATH, json.dumps(both, indent=1).encode(), {"Content-Type": "application/json"}).status, 200, "an array")
    for problem, bad in [("bad-record", {"data": ""}), ("bad-record", {"log": "_audit", "data": ""}), ("no-such-log", {"log": "no", "data": ""}),
                         ("bad-record", {"log": "demo", "data": "", "expect_offset": None}),
                         ("no-such-partition", {"log": "demo", "partition": 1, "data": ""}),
                         ("conflict", {"log": "demo", "partition": 0, "expect_offset": 0}),
                         ("record-too-large", {"log": "demo", "data": "x" * 300_000})]:
        equal(post(*both, bad).problem, problem, f"{bad}"[:80])
    site.role("poster", "logs:append:posted")
    poster = site.api(site.user("poster", "poster"))
    answer = post(*both, api=poster)
    check(answer.problem == "forbidden" and "append on log 'orders'" in answer.json["detail"], answer)
    equal((post(both[0], api=poster).status, poster.ask("get", PATH).problem), (200, "forbidden"), "what the role allows")
    equal((log.values(), read(site, "orders/0")), (["p"] * 3, ["o"] * 2), "the records")
    site.nodes.quorate("log", "delete", "posted", "--yes")
    log = Log(site, "posted")
    equal(site.local().ask("post", PATH, filler("posted"), NDJSON).json.get("parts"),
          [{"log": "posted", "partition": 0, "offset": 0, "count": STREAMED}], "a streamed transaction in the new log")


def growth_over_http(site):
    """after a log has grown, POST sends a key to the same partition as an append does"""
    def counts():
        answer = site.local().ask("post", PATH, lines(*({"log": "grown", **record} for record in records)), NDJSON)
        return sorted((part["partition"], part["count"]) for part in answer.json["parts"])

    records = [{"key": str(key), "data": ""} for key in range(16)]
    Log(site, "grown")
    equal(counts(), [(0, 16)], "the parts before")
    site.nodes.quorate("log", "alter", "grown", "--partitions", "2", "--yes")
    site.nodes.leader("grown", partition=1)
    after = counts()
    site.nodes.quorate("append", "grown", "--input", "json", input=lines(*records))
    moved = site.nodes.end("grown", partition=1) // 2
    equal(after, [(0, 16 - moved), (1, moved)], "the parts after")


def lone_partition(site, log):
    """Create a log without replication. Returns a partition that is not on the daemon's node, and its node."""
    site.nodes.quorate("log", "create", log, "--partitions", "3", "--replicas", "1")
    return next((partition, node) for partition in range(3) if (node := site.nodes.leader(log, partition=partition)) != 1)


def doubt_over_http(site):
    """after `in-doubt`, a repeat with the same key stores the records once"""
    def post(value, **headers):
        return site.local().ask("post", PATH, lines({"log": "demo", "data": value}, {"log": "paused", "partition": away, "data": value}),
                                {**NDJSON, **headers})

    away, node = lone_partition(site, "paused")
    key = {"Idempotency-Key": "doubt"}
    equal(post("opens").status, 200, "the request that opens the sessions")
    site.nodes.signal(node, signal.SIGSTOP)
    try:
        first = post("doubted", **key)
    finally:
        site.nodes.signal(node, signal.SIGCONT)
    equal(first.problem, "in-doubt", "the first answer")
    state = ask(site, "resolve", first.json["id"], "--yes")["state"]
    diag(state)
    (last,) = wait_for(lambda: (answer := post("doubted", **key)).status == 200 and [answer], 60, "the repeat")
    equal(last.json["parts"] is None, state == "committed", "whether the repeat stored nothing")
    equal([read(site, log).count("doubted") for log in ("demo", "paused")], [1, 1], "the records")


def lost_partition(site):
    """a commit that loses a partition is in doubt, and only --force decides it: in all other partitions alike"""
    nodes = site.nodes
    away, node = lone_partition(site, "spread")
    with held(site, "demo", "--timeout", "2", before=lines(
            {"log": "demo", "data": "home"}, {"log": "orders", "partition": 1, "data": "other"},
            {"log": "spread", "partition": away, "data": "lost"})) as (process, name):
        wait_for_data(lambda: sum(part["held_records"] for part in ask(site, "describe", name)["parts"]) == STREAMED + 3, 60, "all records")
        nodes.kill(node)
        for log, partition in [("demo", 0), ("orders", 1)]:
            nodes.leader(log, partition=partition)
        ends(process, 6, f"'quorate transaction resolve {name}'")
    refused(site, 6, "--force", "transaction", "resolve", name, "--timeout", "1")
    refused(site, 2, "--yes", "transaction", "resolve", name, "--force", "commit", "--timeout", "2")
    equal(ask(site, "resolve", name, "--force", "commit", "--yes", "--timeout", "2")["forced"], True, "the verdict")
    equal((read(site, "demo").count("home"), read(site, "orders/1"), ask(site, "list")), (1, ["other"], []), "the records")


def on_the_page():
    """the page shows an undecided transaction with its readers, and hides the section after the commit"""
    if webdriver.missing():
        raise tap.Skip(webdriver.missing())
    with tap.small_cluster({"control": {"nodes": "1"}}, nodes=1, logs=("demo", "orders:partitions=2")) as nodes, \
            controld.Daemons(nodes) as daemons, webdriver.Browser() as browser:
        nodes.start()
        daemons.start()
        nodes.quorate("consumer-group", "reset", "demo", "billing", "--to-start", "--yes")
        browser.open(f"http://{daemons.address(1)}/")
        with held(callers.Site(nodes, daemons), "demo", before=lines({"log": "orders", "partition": 1, "data": "o"})) as (process, name):
            browser.wait("document.getElementById('transactions').innerText.includes('billing')", "the group")
            text = browser.run("return document.getElementById('transactions').innerText")
            check(re.match(rf"{name}\s+demo/0\s+open\s.*billing\n.*orders/1\s+open\s", text, re.S), text)
            for width, scheme in [(min(WIDTHS), "light"), (max(WIDTHS), "dark")]:
                browser.size(width, 900)
                browser.prefer(color_scheme=scheme)
                check(browser.run("return document.documentElement.scrollWidth <= innerWidth"), f"too wide at {width}")
                browser.wait("document.getAnimations().length === 0", "the colours to settle")
                equal(browser.run(CONTRAST), [], f"faint text, {scheme}")
                if os.environ.get("QUORATE_SCREENSHOTS"):
                    browser.screenshot(f"{os.environ['QUORATE_SCREENSHOTS']}/transactions-{width}.png")
            ends(process, 0, "")
        browser.wait("document.getElementById('transactions-part').hidden", "the section to go")
        equal(browser.messages(), [], "the browser's console")


if __name__ == "__main__":
    tap.run([commits, refusals, undecided, readers, starts_at_the_end, over_http, growth_over_http, doubt_over_http, lost_partition, on_the_page], make)
