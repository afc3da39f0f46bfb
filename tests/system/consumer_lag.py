#!/usr/bin/env python3
"""The operator's side of consumer groups, in one secured cluster: the CLI, roles, HTTP, metrics, backups; the page."""

import contextlib
import json
import os
import re
import subprocess
import time

import tap
import callers
import controld
import webdriver
from cluster import wait_for, wait_for_data
from page import CONTRAST, WIDTHS, look, visit
from segments import Segments
from tap import check, diag, equal

LOGS = ("demo:retention_bytes=8M", "orders:partitions=3,retention_age=1h")
RECORD = b"x" * 4000 + b"\n"


@contextlib.contextmanager
def make():
    settings = {**callers.SETTINGS, "storage": {"snapshot": "2M"}}
    with tap.small_cluster(settings, security="required", logs=LOGS) as nodes, controld.Daemons(nodes) as daemons:
        nodes.start()
        daemons.start(1)
        site = callers.Site(nodes, daemons)
        site.wait_ready(1)
        for partition in range(3):
            nodes.quorate("append", f"orders/{partition}", input=b"early\n" * 10)
        site.between = f"@{time.time():.6f}"
        for partition in range(3):
            nodes.quorate("append", f"orders/{partition}", input=b"late\n" * partition)
        yield site


def group(site, *arguments, **options):
    done = site.nodes.quorate("consumer-group", *arguments, "-o", "json", stdin=subprocess.DEVNULL, **options)
    return json.loads(done.stdout)


def offsets(described):
    return [partition["offset"] for partition in described["partitions"]]


def refused(site, status, says, *arguments, **options):
    done = site.nodes.quorate("consumer-group", *arguments, check=False, stdin=subprocess.DEVNULL, **options)
    check(done.returncode == status and says in done.stderr.decode(), f"{arguments}: {done}")


def resets(site):
    """a reset moves a group to the start, the end, a time or offsets; a dry run and a refusal move nothing"""
    equal(group(site, "list"), [], "the groups of a new cluster")
    equal(offsets(group(site, "reset", "orders", "billing", "--to-end", "--dry-run")), [10, 11, 12], "the dry run")
    for dry, says in [(["--dry-run"], False), ([], True)]:
        done = site.nodes.quorate("consumer-group", "delete", "orders", "billing", *dry, check=False)
        equal(b"this changes" in done.stderr, says, f"whether {dry} announces a change")
    refused(site, 1, "has no consumer group 'billing'", "describe", "orders", "billing")
    for log, target, wanted in [("orders", ["--to-end"], [10, 11, 12]), ("orders", ["--to-start"], [0, 0, 0]),
                                ("orders", ["--to-time", site.between], [10, 10, 10]),
                                ("orders", ["--to-offset", "7"], [7, 7, 7]), ("orders/1", ["--to-start"], [7, 0, 7]),
                                ("orders", ["--to-offset", "0:3,2:12"], [3, 0, 12])]:
        group(site, "reset", log, "billing", *target, "--yes")
        equal(offsets(group(site, "describe", "orders", "billing")), wanted, f"after {log} {target}")
    for status, says, *arguments in [(1, "partition 0 has no offset 11", "orders", "billing", "--to-offset", "11"),
                                     (1, "partition", "orders", "billing", "--to-offset", "0:1,9:1"),
                                     (1, "beyond the end of partition 1", "orders", "billing", "--to-offset", "0:1,1:99"),
                                     (1, "orders", "orders", "billing", "--to-offset", "0:1@99999"),
                                     (2, "offsets", "orders", "billing", "--to-offset", "0:1,2"),
                                     (2, "1 to 63", "orders", "a b", "--to-end"), (2, "1 to 63", "orders", "", "--to-end"),
                                     (1, "did you mean 'orders'", "order", "billing", "--to-end")]:
        refused(site, status, says, "reset", *arguments)
    described = group(site, "describe", "orders", "billing")
    equal((described["position"], described["lag_records"], described["members"]), ("0:3,1:0,2:12", 18, 0), "the group")
    age_ms = (time.time() - float(site.between[1:])) * 1000
    check(0 < described["lag_ms"] < age_ms + 60_000, f"the lag in time: {described}")
    equal([partition["lag_ms"] > 0 for partition in described["partitions"]], [True, True, False], "which lag")


def members(site):
    """a group with a live member shows it, and can be neither reset nor deleted until the member leaves"""
    with site.nodes.popen("read", "orders", "--consumer-group", "billing", "--follow", stdout=subprocess.PIPE) as reader:
        try:
            lines = [reader.stdout.readline() for _ in range(18)]
            wait_for_data(lambda: group(site, "describe", "orders", "billing")["lag_records"] == 0, 60, "no lag")
            table = site.nodes.quorate("consumer-group", "describe", "orders", "billing").stdout.decode()
            diag(table)
            check(table.startswith("group 'billing' of log 'orders': 1 member, lag 0 records\n"), "the heading")
            equal(len(re.findall(r" [0-9a-f]{16} ", table)), 3, "partitions with a member")
            refused(site, 1, "1 live member", "reset", "orders", "billing", "--to-start")
            refused(site, 1, "1 live member", "delete", "orders", "billing", "--dry-run")
            equal(site.local().ask("put", "/v1/logs/orders/consumer-groups/billing", {"position": "0:1"}).problem,
                  "group-active", "a commit over HTTP")
        finally:
            reader.terminate()
        equal(b"".join(lines + reader.stdout.readlines()).count(b"\n"), 18, "records after the reset")
    wait_for(lambda: group(site, "list", "orders")[0]["members"] == 0, 60, "the member has left")
    group(site, "delete", "orders", "billing", "--dry-run")
    equal(offsets(group(site, "delete", "orders", "billing", "--yes")), [10, 11, 12], "what was deleted")
    refused(site, 1, "has no consumer group", "delete", "orders", "billing")


def as_client(site, name, *roles):
    path = os.path.join(site.nodes.directory, f"{name}.credentials")
    site.nodes.quorate("client", "create", name, "--role", ",".join(roles), "--write", path)
    return {"env": {**os.environ, "QUORATE_CREDENTIALS": path}}


def roles(site):
    """a role grants groups by pattern, on the logs that it may read; seeing them needs no such grant"""
    site.nodes.quorate("role", "create", "worker", "--read", "orders", "--consume", "bill*", "--consume", "demo")
    worker = as_client(site, "worker", "worker")
    group(site, "reset", "demo", "other", "--to-start")
    group(site, "reset", "orders", "billing", "--to-start", **worker)
    equal([row["group"] for row in group(site, "list", **worker)], ["billing"], "what the worker sees")
    refused(site, 1, "right", "reset", "orders", "shipping", "--to-start", **worker)
    refused(site, 1, "right", "reset", "demo", "billing", "--to-start", **worker)
    for role in ("reader", "operator"):
        options = as_client(site, role, role)
        equal([row["group"] for row in group(site, "list", **options)], ["other", "billing"], f"what {role} sees")
        check(group(site, "describe", "orders", "billing", **options)["lag_ms"] > 0, f"the lag in time for {role}")
        refused(site, 1, "right", "delete", "orders", "billing", "--yes", **options)
    equal(site.nodes.quorate("read", "orders", check=False, **options).returncode, 1, "the operator's read")
    for name, status in [("billing", 0), ("orders", 1)]:
        equal(site.nodes.quorate("auth", "can-i", "consume", name, check=False, **worker).returncode, status, name)


def over_http(site):
    """a reader over HTTP commits its pages; the routes check both rights, and the audit has resets but no commits"""
    api, path = site.api(site.user("ann", "worker")), "/v1/logs/orders/consumer-groups/bills"
    equal(offsets(api.ask("put", path + "?dry_run=1", {"to": "end"}).json), [10, 11, 12], "the dry run")
    equal(api.ask("get", path).problem, "no-such-consumer-group", "after the dry run")
    for body, wanted in [({"time": site.between}, "0:10,1:10,2:10"), ({"to": "start"}, "0:0,1:0,2:0"),
                         ({"offset": 3, "partition": 1}, "0:0,1:3,2:0")]:
        equal((api.ask("put", path + "?confirm=orders", body).status, api.get(path)["position"]), (200, wanted), f"after {body}")
    seen = []
    for _ in range(3):
        page = api.ask("get", f"/v1/logs/orders/records?limit=11&from={api.get(path)['position']}", headers=callers.PAGE).json
        seen += [(record["partition"], record["offset"]) for record in page["records"]]
        equal(api.ask("put", path, {"position": page["next"]}).status, 200, "the commit")
    equal((len(seen), len(set(seen))), (30, 30), "records that were read")
    equal({row["group"]: row["lag_records"] for row in api.get("/v1/logs/orders/consumer-groups")["groups"]},
          {"billing": 33, "bills": 0}, "the list")
    wait_for(lambda: {row["group"]: row["lag_records"] for row in site.local().get("/v1/consumer-groups")["groups"] if row["log"] == "orders"}
             == {"billing": 33, "bills": 0}, 60, "the survey of all logs")
    for body, problem in [({}, "bad-argument"), ({"to": "start", "offset": 1}, "bad-argument"), ({"to": "x"}, "bad-argument"),
                          ({"time": "x"}, "bad-argument"), ({"position": ""}, "bad-argument"), ({"offset": 11}, "out-of-range"),
                          ({"position": "0:1", "partition": 0}, "bad-argument"), ({"position": "0:1,x"}, "bad-argument"),
                          ({"position": "0:1@99999"}, "no-such-log"), ({"to": "end", "partition": 3}, "no-such-partition")]:
        equal(api.ask("put", path, body).problem, problem, f"{body}")
    for other, lacks in [("orders/consumer-groups/other", "consume on consumer-groups:other"),
                         ("demo/consumer-groups/bills", "read on log 'demo'")]:
        for method, body in [("put", {"to": "end"}), ("delete", None)]:
            answer = api.ask(method, f"/v1/logs/{other}", body)
            check(answer.problem == "forbidden" and lacks in answer.json["detail"], f"{method} {other}: {answer}")
    equal(api.ask("put", path, {"position": "0:9"}).status, 200, "a commit that goes back")
    equal([api.ask("delete", path + query).status for query in ("?dry_run=1", "?confirm=orders", "?confirm=orders")], [200, 200, 404], "the deletions")

    def audited():
        records = site.local().ask("get", "/v1/audit?limit=1000", headers=callers.PAGE).json["records"]
        actions = [record["action"] for record in records for _ in range(record.get("count", 1))
                   if record["object"] == path and record["subject"] == "user:ann"]
        return "deleteConsumerGroup" in actions and sorted(actions)

    equal(wait_for(audited, 60, "the audit"), ["deleteConsumerGroup"] + ["resetConsumerGroup"] * 4, "the audit")


def retention(site):
    """the metrics show a group's lag near the retention by age and by size, and then its loss"""
    def metric(name, of="other"):
        return site.metric(f"quorate_consumer_group_{name}", label=f'consumer_group="{of}"')

    site.nodes.quorate("append", "demo", input=RECORD * 1700)
    wait_for(lambda: metric("lag_records") == 1700 and metric("retention_used_ratio") > 0.75, 60, "the lag by size")
    check(metric("retention_used_ratio") < 1 and metric("lost_records") == 0, "a loss before the log is full")
    page = site.local().ask("get", "/metrics").body.decode()
    lag_s, used = (float(re.search(rf'^quorate_consumer_group_{name}{{.*"billing"}} (\S+)', page, re.M)[1])
                   for name in ("lag_seconds", "retention_used_ratio"))
    check(lag_s > 0 and abs(used * 3600 - lag_s) < 0.01, f"{lag_s} s of an hour are {used}")
    group(site, "reset", "demo", "ahead", "--to-offset", "1234")
    site.nodes.quorate("append", "demo", input=RECORD * 3300)
    wait_for(lambda: metric("lost_records") > 1700, 60, "the loss")
    other = group(site, "describe", "demo", "other")
    equal(other["lost_records"] + other["lag_records"], 5000, "lost and waiting records")
    refused(site, 1, "has no offset 5", "reset", "demo", "other", "--to-offset", "5")
    equal(site.metric("quorate_consumer_unanswered_logs"), 0, "logs that did not answer")


def an_outage(site):
    """a partition without a quorum leaves the lag of the others in the metrics and in the list"""
    nodes = site.nodes
    nodes.quorate("log", "create", "spread", "--partitions", "3", "--replicas", "1")
    for partition in range(3):
        nodes.quorate("append", f"spread/{partition}", input=b"x\n" * 10 ** partition)
    group(site, "reset", "spread", "torn", "--to-start")
    lost, node = next((partition, node) for partition in range(3) if (node := nodes.leader("spread", partition=partition)) != 1)
    nodes.kill(node)
    try:
        wait_for(lambda: (site.metric("quorate_consumer_group_lag_records", label='consumer_group="torn"'),
                          site.metric("quorate_consumer_unanswered_logs")) == (111 - 10 ** lost, 1), 60, "the other partitions' lag")
        done = nodes.quorate("consumer-group", "list", "spread", "-o", "json", "--timeout", "2", check=False)
        check(done.returncode == 1 and f"partition {lost}" in done.stderr.decode(), f"the list: {done}")
        equal([row["lag_records"] for row in json.loads(done.stdout)], [111 - 10 ** lost], "the lag in the list")
    finally:
        nodes.start(node)
    group(site, "delete", "spread", "torn", "--yes")
    nodes.quorate("log", "delete", "spread", "--yes")


def backups(site):
    """a restored cluster has the offsets of its backup, also those whose entries retention had deleted"""
    def all_offsets():
        return {(row["log"], row["group"]): group(site, "describe", row["log"], row["group"])["position"]
                for row in group(site, "list")}

    nodes = site.nodes
    group(site, "reset", "demo", "recent", "--to-end")
    group(site, "reset", "orders", "billing", "--to-offset", "0:1,1:2,2:3", "--yes")
    group(site, "reset", "orders", "deleted", "--to-end")
    group(site, "delete", "orders", "deleted", "--yes")
    before = all_offsets()
    equal(before, {("demo", "ahead"): "0:1234", ("demo", "other"): "0:0", ("demo", "recent"): "0:5000",
                   ("orders", "billing"): "0:1,1:2,2:3"}, "the groups")
    for log, partition in [("demo", 0), ("orders", 0), ("orders", 1), ("orders", 2)]:
        number = nodes.group(log, partition)["group"]
        last = max(replica["commit"] for replica in nodes.replicas(log, partition).values())
        wait_for(lambda number=number, last=last: Segments(nodes.data(2), number).slot().settled >= last, 60,
                 "node 2 knows what is committed")
    path = os.path.join(nodes.directory, "backup")
    said = nodes.quorate_log("backup", nodes.data(2), "-o", path)
    check(int(re.search(r"group 1: .*from offset (\d+) on", said)[1]) > 1700, f"the backup has the old commits: {said}")
    group(site, "reset", "orders", "billing", "--to-end", "--yes")
    site.daemons.kill(1)
    nodes.kill_all()
    for node in nodes.nodes:
        os.rename(nodes.data(node), nodes.data(node) + ".old")
        nodes.quorate_log("restore", path, nodes.data(node), "--node", str(node))
    nodes.start()
    equal(all_offsets(), before, "the groups after the restore, without a daemon")
    equal(len(nodes.quorate("read", "orders", "--consumer-group", "billing").stdout.splitlines()), 27, "the rest")


def on_the_page():
    """the page lists the groups of a log and of the cluster, shows a group's partitions, and resets the group"""
    def wait_rows(*patterns):
        def rows():
            return browser.run("return [...document.querySelectorAll('.list tbody tr')].filter(row => row.checkVisibility()).map(row => row.innerText)")
        wait_for(lambda: len(found := rows()) == len(patterns) and all(map(re.match, patterns, found)), 60, f"{patterns}")

    if webdriver.missing():
        raise tap.Skip(webdriver.missing())
    with tap.small_cluster({"control": {"nodes": "1"}}, nodes=1, logs=("demo:partitions=2",)) as nodes, \
            controld.Daemons(nodes) as daemons, webdriver.Browser() as browser:
        nodes.start()
        daemons.start()
        nodes.quorate("append", "demo", input=b"x\n" * 3000)
        browser.open(f"http://{daemons.address(1)}/#log=demo")
        browser.wait("document.getElementById('log-groups').innerText.includes('No consumer group')", "the empty list")
        for name, target in [("billing", "--to-start"), ("export." + "x" * 56, "--to-end")]:
            nodes.quorate("consumer-group", "reset", "demo", name, target, "--yes")
        wait_rows(r"billing\s+none\s+3,000\s", r"export\S+\s+none\s+0\s")
        visit(browser, "view=groups")
        wait_rows(r"billing\s+demo\s+none\s+3,000\s", r"export\S+\s+demo\s+none\s+0\s")
        browser.click("#groups [data-key='billing/demo'] a")
        look(browser, "3,000", "#group")
        browser.click("[data-do=reset-group]")
        browser.click("[name=to][value=end]")
        look(browser, "Partition 0: from 0 to 1,500", "#foresight")
        browser.click("[name=to][value=time]")
        browser.run("const {time} = document.forms.form; time.value = '2001-01-01T00:00'; time.dispatchEvent(new Event('input', {bubbles: true}))")
        look(browser, "Partition 0: from 0 to 0", "#foresight")
        browser.click("[name=to][value=offset]")
        browser.press("tab", "1200", "tab", "1")
        look(browser, "^Partition 1: from 0 to 1,200, which skips 1,200 records$", "#foresight")
        look(browser, "would skip 1,200 records", "#loss")
        browser.click("#accept")
        browser.click("#buttons .primary")
        wait_rows(r"partition 0\s+–\s+0\s+1,500\s", r"partition 1\s+–\s+1,200\s+300\s")
        for width, scheme in [(min(WIDTHS), "light"), (max(WIDTHS), "dark")]:
            browser.size(width, 900)
            browser.prefer(color_scheme=scheme)
            check(browser.run("return document.documentElement.scrollWidth <= innerWidth"), f"too wide at {width}")
            browser.wait("document.getAnimations().length === 0", "the colours to settle")
            equal(browser.run(CONTRAST), [], f"faint text, {scheme}")
            if os.environ.get("QUORATE_SCREENSHOTS"):
                browser.screenshot(f"{os.environ['QUORATE_SCREENSHOTS']}/groups-{width}.png")
        equal(browser.messages(), [], "the browser's console")


if __name__ == "__main__":
    tap.run([resets, members, roles, over_http, retention, an_outage, backups, on_the_page], make)
