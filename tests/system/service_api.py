#!/usr/bin/env python3
"""The HTTP API of the registry, on a secured cluster of three: register, renew, look up, follow and discover."""

import concurrent.futures
import contextlib
import json
import os
import resource
import shutil
import subprocess
import urllib.parse
import urllib.request

import tap
import callers
import services
from cluster import Ports, mortal, wait_for
from services import Events, deregister, lookup, path, register, renew
from tap import check, equal

HERE = {"address": "127.0.0.1", "port": 8080}
HOUR_TTL = {"kind": "ttl", "ttl_ms": 3600_000}
RING = 16384
SPAN = 10 ** 11  # an event's id ends in its index
WATCHERS = 1000
PAGE = callers.PAGE
TEXTS = ["заказы", "注文 サービス", "طلبات", "🛒", 'a "quoted" \\ name', "<b>&amp;", "100% ?#+=&"]


@contextlib.contextmanager
def make():
    with callers.site() as site:
        site.role("shop", "services:register,read:shop*")
        site.role("keeper", "services:admin")
        site.tokens = {"admin": site.user("root", "admin"), "ada": site.user("ada", "shop"),
                       "bob": site.user("bob", "shop"), "keeper": site.user("keeper", "keeper")}
        site.as_ = lambda name, node=1: site.api(site.tokens[name], node)
        site.admin = lambda node=1: site.as_("admin", node)
        yield site


def load(api, service, ids, **members):
    ids = list(ids)
    for first in range(0, len(ids), 500):
        items = [{"service": service, "id": one, **HERE, **members} for one in ids[first:first + 500]]
        answer = api.ask("post", "/v1/service-registrations", {"instances": items})
        equal((answer.status, answer.json.get("registered")), (200, len(items)), f"a batch: {answer}")
    return answer.json


def index_of(api):
    return api.get("/v1/services?limit=1")["index"]


def pages(api, url, member, between=lambda: None):
    after = ""
    while after is not None:
        page = api.get(f"{url}&after={urllib.parse.quote(after, safe='')}")
        yield from page[member]
        after = page["next"]
        between()


def before_the_first(site):
    """Until the first registration the registry is empty, and no other request creates its log"""
    api = site.admin()
    equal(api.get(path("orders")), {"service": "orders", "instances": [], "next": None, "index": 0,
                                    "consistency": "linearizable", "age_ms": 0}, "a lookup")
    equal(lookup(api, "orders", consistency="local"), {}, "a local one")
    equal(api.get("/v1/service-targets"), [], "targets")
    equal(api.ask("get", "/v1/service-events", headers=PAGE).json, {"events": [], "next": 1}, "events")
    equal(api.ask("delete", "/v1/services/orders").problem, "no-such-service", "a deletion")
    equal(api.ask("delete", path("orders", "a")).status, 404, "a deregistration")
    equal(renew(api, "orders", "a").problem, "no-such-instance", "a renewal")
    equal(api.ask("put", path("orders", "a", dry_run=1), HERE).json["result"], "created", "a dry run")
    check("_services" not in {group["log"] for group in api.get("/v1/groups?fresh=1")["groups"]}, "the log exists")
    with Events(site.admin(2)) as events:
        register(api, "first", "a")
        event = events.next()
    if event is None:  # on a busy machine the daemon is out of touch with the new log for a moment, and ends its streams
        with Events(site.admin(2), events.last) as events:
            event = events.next()
    equal(event["index"], 1, "a stream that began before the log")


def life_of_an_instance(site):
    """An instance is created, left alone, changed and removed, each at another daemon"""
    one, two, three = (site.admin(node) for node in (1, 2, 3))
    given = {**HERE, "tags": ["v2", "eu"], "metadata": {"commit": "4f2a"}, "weight": 3, "zone": "a"}
    made = one.ask("put", path("orders", "o1"), given)
    equal((made.status, made.json["result"]), (201, "created"), "the registration")
    found = two.get(made.headers["Location"])
    equal({name: found[name] for name in given}, {**given, "tags": ["eu", "v2"]}, "the instance")
    equal((found["owner"], found["health"], found["index"]), ("user:root", "passing", made.json["index"]), "the rest")
    again = three.ask("put", path("orders", "o1"), given)
    equal((again.status, again.json["result"], again.json["index"]), (200, "unchanged", made.json["index"]), "again")
    equal(two.ask("put", path("orders", "o1", dry_run=1), HERE).json["result"], "changed", "a dry run")
    for url in (path("orders", "o1", dry_run=1), "/v1/services/orders?dry_run=1"):
        equal(two.ask("delete", url).status, 200, url)
    equal(index_of(one), made.json["index"], "the index after dry runs")
    equal(register(two, "orders", "o1", port=81)["result"], "changed", "another port")
    equal(three.ask("post", path("orders"), {"address": "::1", "port": 82}).json["id"], "[::1]:82", "a derived id")
    deregister(three, "orders", "o1")
    equal(one.ask("delete", path("orders", "o1")).problem, "no-such-instance", "twice")
    equal(one.get("/v1/services/orders")["instances"], 1, "the count")
    equal(two.ask("delete", "/v1/services/orders").json["removed"], 1, "the deletion")
    equal(three.ask("get", "/v1/services/orders").problem, "no-such-service", "afterwards")


def a_key_gives_the_first_outcome(site):
    """A request that is repeated with its Idempotency-Key, at any daemon, gets the first outcome and changes nothing"""
    def thrice(method, url, body, key):
        answers = [site.admin(node).ask(method, url, body, {"Idempotency-Key": key}) for node in (1, 2, 3)]
        equal([(answer.status, answer.json) for answer in answers], [(answers[0].status, answers[0].json)] * 3, key)
        return answers[0]

    given = {**HERE, "check": HOUR_TTL}
    equal(thrice("put", path("once", "a"), given, "register").status, 201, "the registration")
    equal(thrice("delete", path("once", "a"), None, "deregister").status, 200, "the deregistration")
    equal(thrice("put", path("once", "a"), given, "register").status, 201, "a late repetition")
    equal(lookup(site.admin(), "once"), {}, "what it registered")
    equal(site.admin().ask("put", path("once", "b"), HERE, {"Idempotency-Key": "register"}).problem, "id-taken", "reuse")
    many = {"instances": [{"service": "once", "address": "127.0.0.1", "port": port} for port in range(1, 1001)]}
    equal(thrice("post", "/v1/service-registrations", many, "many").json["created"], 1000, "several records")


def routine_leaves_the_log_alone(site):
    """Renewals, and registrations of the same thing, do not grow the log"""
    api = site.admin(2)
    register(api, "steady", "a", check=HOUR_TTL)
    register(api, "steady", "plain")
    equal(renew(api, "steady", "a").json, {"service": "steady", "id": "a", "ttl_ms": 3600_000}, "a renewal")
    before = site.nodes.end("_services")
    for _ in range(50):
        equal(renew(api, "steady", "a").status, 200, "a renewal")
        register(api, "steady", "a", check=HOUR_TTL)
    grown = site.nodes.end("_services") - before
    check(grown < 10, f"100 requests added {grown} records")  # the daemons may still announce themselves
    equal(renew(api, "steady", "plain").problem, "no-ttl", "without a TTL")
    many = api.ask("post", "/v1/service-renewals", {"instances": [{"service": "steady", "id": one}
                                                                  for one in ("plain", "a", "gone")]}).json
    equal((many["renewed"], [(one["id"], one["problem"]) for one in many["failed"]]),
          (1, [("plain", "no-ttl"), ("gone", "no-such-instance")]), "many")


def filters(site):
    """A lookup filters by tags, zone and health"""
    api = site.admin()
    register(api, "web", "a", tags=["v1", "eu"], zone="x")
    register(api, "web", "b", tags=["v2", "eu"], zone="y")
    register(api, "web", "c", tags=["v2"], check={"kind": "ttl", "ttl_ms": 100})
    services.wait_health(api, "web", "c", "critical")
    for query, wanted in [({}, "abc"), ({"tag": "eu"}, "ab"), ({"tag": ["eu", "v2"]}, "b"), ({"tag": "v"}, ""),
                          ({"zone": "x"}, "a"), ({"zone": ""}, "c"), ({"health": "passing", "tag": "v2"}, "b"),
                          ({"health": "critical"}, "c"), ({"health": "any", "limit": 2}, "ab")]:
        equal("".join(lookup(site.admin(3), "web", **query)), wanted, query)
    counts = api.get("/v1/services/web")
    equal((counts["instances"], counts["passing"], counts["critical"]), (3, 2, 1), "the counts")


def any_script(site):
    """Names and metadata in any script come back as they were sent, in lookups, lists and events"""
    api = site.admin()
    for text in TEXTS:
        with Events(api, service=text) as events:
            made = api.ask("put", path(text, text), {**HERE, "tags": [text], "zone": text, "metadata": {text: text}})
            event = events.next()
        found = lookup(api, text, tag=text, zone=text)
        equal((event["service"], event["id"], found), (text, text, {text: event["instance"]}), "the event")
        equal(api.get(made.headers["Location"])["metadata"], {text: text}, "by its Location")
    check(set(TEXTS) <= {one["service"] for one in pages(api, "/v1/services?limit=2", "services")}, "the list")
    longest = api.ask("put", path("я" * 64, "я" * 130), HERE)
    equal(api.get(longest.headers["Location"])["id"], "я" * 130, "the longest names")


def bad_input(site):
    """Bad requests are refused with their cause, and change nothing"""
    api = site.admin()
    register(api, "good", "a")
    before = index_of(api)
    for members, cause in [({"port": 0}, "port"), ({"port": 65536}, "port"), ({"address": "a b"}, "address"),
                           ({"tags": ["a\n"]}, "tag"), ({"tags": [str(n) for n in range(65)]}, "64"),
                           ({"metadata": {"k": "v" * 1025}}, "1024"), ({"wieght": 1}, "weight"),
                           ({"check": {"kind": "ttl"}}, "ttl"), ({"service": "other"}, "service")]:
        answer = api.ask("put", path("good", "b"), {**HERE, **members})
        check(answer.problem == "bad-argument" and cause in answer.json["detail"] + answer.json["next"],
              f"{members!r:.60}: {answer}")
    for service, instance in [("a/b", "a"), ("..", "a"), ("я" * 65, "a"), ("good", "a/b"), ("good", "i" * 261)]:
        for method, body in [("put", HERE), ("get", None), ("delete", None)]:
            equal(api.ask(method, path(service, instance), body).problem, "bad-name", f"{method} {service} {instance}")
    equal(api.ask("put", path("GOOD", "a"), HERE).problem, "name-taken", "another case")
    own_port = int(site.daemons.address(2).split(":")[1])
    equal(api.ask("put", path("good", "b"), {**HERE, "port": own_port}).problem, "address-not-allowed", "a daemon")
    for query, problem in [("limit=0", "bad-number"), ("limit=1001", "bad-number"), ("index=1&wait=301", "bad-number"),
                           ("wait=1", "bad-argument"), ("health=ok", "bad-argument"), ("consistency=", "bad-argument"),
                           ("tag=a&" * 16 + "tag=a", "bad-argument"), ("zone=a&zone=b", "query-repeated")]:
        equal(api.ask("get", f"{path('good')}?{query}").problem, problem, query)
    item = {"service": "good", **HERE}
    for items, cause in [([], "1 to 1000"), ([{}] * 1001, "1 to 1000"), ([7], "objects"), ([item, item], "twice"),
                         ([item, {**item, "port": -1}], "instances[1]"), ([HERE], "instances[0]")]:
        answer = api.ask("post", "/v1/service-registrations", {"instances": items})
        check(answer.status == 400 and cause in answer.json["detail"], f"{items!r:.60}: {answer}")
    twins = [{"service": name, "address": "127.0.0.1", "port": port}
             for port, name in enumerate(["twin", *["between"] * 900, "Twin"], 1)]
    equal(api.ask("post", "/v1/service-registrations", {"instances": twins}).problem, "name-taken", "in several records")
    equal(api.ask("post", "/v1/service-renewals", {"instances": [{"service": "good"}]}).status, 400, "no id")
    equal(index_of(api), before, "the index")


def ownership(site):
    """Only the owner changes a service; an admin may remove it; the name is free after its deletion"""
    ada, bob, keeper = site.as_("ada"), site.as_("bob", 2), site.as_("keeper", 3)
    register(ada, "shop", "a", check=HOUR_TTL)
    late = [{"service": "shop-b", "address": "127.0.0.1", "port": port} for port in range(1, 900)]
    for method, url, body in [("put", path("shop", "b"), HERE), ("put", path("shop", "b", dry_run=1), HERE),
                              ("put", path("shop", "a"), {**HERE, "check": HOUR_TTL}),
                              ("put", path("shop", "a") + "/renew", None), ("delete", path("shop", "a"), None),
                              ("delete", "/v1/services/shop", None),
                              ("post", "/v1/service-registrations", {"instances": [*late, {"service": "shop", **HERE}]})]:
        equal(bob.ask(method, url, body).problem, "not-owner", f"{method} {url}")
    equal(lookup(bob, "shop-b"), {}, "the rest of the refused batch")
    equal(keeper.ask("put", path("shop", "b"), HERE).problem, "not-owner", "an admin's registration")
    deregister(keeper, "shop", "a")
    equal(bob.ask("put", path("shop", "b"), HERE).problem, "not-owner", "without instances")
    equal(keeper.ask("delete", "/v1/services/shop").status, 200, "an admin's deletion")
    register(bob, "shop", "b")
    equal(ada.get("/v1/services/shop")["owner"], "user:bob", "the new owner")


def rights(site):
    """Lists, events and targets show only the services that the caller may read, and end with its right"""
    admin, eve = site.admin(), site.api(site.user("eve", "shop"), 2)
    eve.get("/v1/services")
    start = index_of(admin)
    for method, url, body in [("get", path("secret"), None), ("get", "/v1/service-events?service=secret", None),
                              ("get", "/v1/service-targets?service=secret", None),
                              ("post", "/v1/service-registrations", {"instances": [{"service": "secret", **HERE}]}),
                              ("post", "/v1/service-renewals", {"instances": [{"service": "secret", "id": "a"}]})]:
        equal(eve.ask(method, url, body).problem, "forbidden", f"{method} {url}")
    admin.ask("post", "/v1/service-registrations", {"instances": [{"service": f"secret{n}", **HERE} for n in range(300)]})
    register(admin, "shop-window", "a")
    mine = ["shop", "shop-window"]
    equal([one["service"] for one in pages(eve, "/v1/services?limit=1", "services")], mine, "the list")
    equal([one["labels"]["__meta_quorate_service"] for one in eve.get("/v1/service-targets")], mine, "the targets")
    page = eve.ask("get", f"/v1/service-events?from={start + 1}", headers=PAGE).json
    equal(([one["service"] for one in page["events"]], page["next"] % SPAN), (["shop-window"], start + 302), "a page")
    with Events(eve, present=1) as events, concurrent.futures.ThreadPoolExecutor() as pool:
        equal([events.next()["service"] for _ in range(4)], [None, *mine, None], "the present")
        polls = [pool.submit(eve.ask, "get", path(name, index=index_of(admin), wait=300)) for name in ("shop-window", "shop")]
        register(admin, "secret", "a")
        register(admin, "shop-door", "a")
        equal(events.next()["service"], "shop-door", "the next event")
        site.change("delete", "/v1/users/eve")
        site.admin(2).get("/v1/users?fresh=1")
        register(admin, "shop-window", "b")
        equal(events.next(), None, "an event after the loss")
        for answer in (poll.result(60) for poll in polls):
            check(answer.problem in ("not-current", "bad-credentials"), f"a long poll: {answer}")


def pagination(site):
    """Pages give every lasting instance once, while others come and go"""
    api = site.admin()
    lasting = [f"{number:03}" for number in range(100)]
    load(api, "paged", [*lasting, *(f"{one}-leaves" for one in lasting)])
    numbers = iter(range(100))

    def churn():
        number = next(numbers)
        deregister(api, "paged", f"{number * 4:03}-leaves")
        register(api, "paged", f"{number:03}-comes")

    seen = [one["id"] for one in pages(site.admin(2), path("paged", limit=17), "instances", churn)]
    equal([one for one in seen if len(one) == 3], lasting, "the lasting ones")
    equal(seen, sorted(set(seen)), "their order")


def long_polls(site):
    """A long poll ends at a change of its service, also at its first and its deletion, and at no other's"""
    api, other = site.admin(), site.admin(3)
    for consistency in ("linearizable", "local"):
        for change, wanted in [(lambda: register(api, "polled", "a"), ["a"]),
                               (lambda: register(api, "polled", "b"), ["a", "b"]),
                               (lambda: api.ask("delete", "/v1/services/polled"), [])]:
            url = path("polled", index=index_of(api), consistency=consistency)
            with concurrent.futures.ThreadPoolExecutor() as pool:
                poll = pool.submit(other.get, url)
                register(api, "noise", "a", port=index_of(api))
                check(concurrent.futures.wait([poll], 0.1).not_done, "it ended without a change")
                change()
                equal([one["id"] for one in poll.result(30)["instances"]], wanted, consistency)
                equal(pool.submit(other.get, url).result(30)["index"], poll.result()["index"], "a late poll")
    now = index_of(api)
    for url in (path("polled", index=now, wait=1), f"/v1/services?index={now}&wait=1"):
        equal(api.get(url)["index"], now, "at the end of the wait")
    equal(api.get(path("polled", index=now + 1000, wait=300))["index"], now, "with the index of another log")


def many_watchers(site):
    """A thousand long polls and streams leave room for other requests, and each gets its change"""
    api = site.admin()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    index = index_of(api)
    with contextlib.ExitStack() as stack:
        streams = [stack.enter_context(Events(api, index, service="watched")) for _ in range(WATCHERS // 2)]
        polls = [stack.enter_context(contextlib.closing(api.connect())) for _ in range(WATCHERS // 2)]
        for poll in polls:
            poll.request("GET", path("watched", index=index), headers=api.credentials)
        made = register(api, "watched", "a")["index"]
        equal({events.next()["index"] for events in streams}, {made}, "the streams")
        equal({json.load(poll.getresponse()).get("index") for poll in polls}, {made}, "the long polls")


def a_stream_outlives_its_daemon(site):
    """A stream resumes at another daemon after kill -9, with every change once and in order"""
    api = site.admin()
    start = index_of(api)
    count, seen = 60, []
    with concurrent.futures.ThreadPoolExecutor() as pool, Events(site.admin(3), **{"from": start + 1}) as events:
        writing = pool.submit(lambda: [register(api, "followed", str(number)) for number in range(count)])
        seen += [events.next() for _ in range(10)]
        site.daemons.kill(3)
        with Events(site.admin(2), events.last) as resumed:
            seen += [resumed.next() for _ in range(count - 10)]
        writing.result()
    equal([(one["index"], one["id"]) for one in seen], [(start + 1 + n, str(n)) for n in range(count)], "the events")
    site.daemons.start(3)
    site.wait_ready(3)
    page = site.admin(3).ask("get", f"/v1/service-events?from={start + 1}", headers=PAGE).json
    equal(page["events"], seen, "the same, from the daemon that died")
    equal(api.ask("get", "/v1/service-events?limit=3", headers=PAGE).json["events"], seen[-3:], "the newest")
    with Events(api) as quiet:
        equal(next(line for line in quiet.response if line.startswith(b"id: ")), b"id: %d\n" % resumed.last,
              "the id for a client that has seen no event")


def a_reset_replaces_a_gap(site):
    """An index that is too old gets a reset with the present state; a quiet service needs none"""
    api = site.admin()
    register(api, "quiet", "a")
    old = register(api, "busy", "a")["index"]
    register(api, "busy", "b")
    load(api, "flood", map(str, range(RING)))
    now = api.ask("delete", "/v1/services/flood").json["index"]
    equal(api.ask("get", f"/v1/service-events?from={old + 1}", headers=PAGE).problem, "changes-gone", "a page")
    for last in (old, now + 1000):
        with Events(site.admin(2), last, service="busy") as events:
            got = [(event["type"], event["id"], events.last % SPAN) for event in (events.next() for _ in range(4))]
        equal(got, [("reset", None, 0), ("present", "a", 0), ("present", "b", 0), ("synced", None, now)], "the events")
    with Events(api, service="busy", present=1) as cut, Events(api, cut.next() and cut.last, service="busy") as events:
        equal(events.next()["type"], "reset", "after a cut in the midst of the present")
    with Events(site.admin(2), old, service="quiet") as events:
        deregister(api, "quiet", "a")
        equal(events.next()["type"], "deregistered", "the first event of the quiet service")


def curl_is_enough(site):
    """curl registers, renews, looks up and follows"""
    def command(url, *more):
        return ["curl", "-sS", "--noproxy", "*", "--fail-with-body", "-m", "60", "-H",
                f"Authorization: {site.tokens['ada']}", *more, f"http://{site.daemons.address(2)}{url}"]

    def curl(url, *more):
        return json.loads(subprocess.run(command(url, *more), check=True, capture_output=True).stdout)

    made = curl("/v1/services/shop-curl/instances", "--json",
                '{"address": "127.0.0.1", "port": 81, "tags": ["ü"], "check": {"kind": "ttl", "ttl": "1h"}}')
    equal(curl(f"/v1/services/shop-curl/instances/{made['id']}/renew", "-X", "PUT")["ttl_ms"], 3600_000, "the renewal")
    equal(len(curl("/v1/services/shop-curl/instances", "-G", "--data-urlencode", "tag=ü")["instances"]), 1, "found")
    with subprocess.Popen(command("/v1/service-events?service=shop-curl&present", "-N"), stdout=subprocess.PIPE) as stream:
        names = (line.split()[1] for line in stream.stdout if line.startswith(b"event:"))
        got = [next(names, None) for _ in range(3)]
        stream.kill()
    equal(got, [b"reset", b"present", b"synced"], "the stream")


@contextlib.contextmanager
def prometheus(directory, job):
    """A server with one job; gives its address."""
    config = os.path.join(directory, "prometheus.json")  # JSON is YAML
    with open(config, "w", encoding="utf-8") as out:
        json.dump({"global": {"scrape_interval": "1s"}, "scrape_configs": [job]}, out)
    with contextlib.closing(Ports()) as ports, subprocess.Popen(
            mortal(["prometheus", f"--config.file={config}", f"--web.listen-address=127.0.0.1:{ports.tcp}",
                    f"--storage.tsdb.path={directory}/prometheus", "--log.level=error"])) as server:
        try:
            yield f"127.0.0.1:{ports.tcp}"
        finally:
            server.kill()


def prometheus_discovers(site):
    """Prometheus discovers instances with their labels, and scrapes them"""
    api = site.admin()
    metadata = {"git.commit": "loses", "git_commit": "wins", "app-name": 'a "b"', "я": "один", "ю": "два"}
    with services.Upstream() as upstream:
        register(api, "метрики", "a", upstream.port, tags=["v2", "eu"], zone="x", metadata=metadata)
        register(api, "метрики", "filtered")
        url = f"http://{site.daemons.address(2)}/v1/service-targets?service={urllib.parse.quote('метрики')}&tag=v2"
        # In a discovery, Prometheus 2.42 has no default for "type".
        authorization = dict(zip(("type", "credentials"), site.tokens["admin"].split()))
        job = {"job_name": "services",
               "http_sd_configs": [{"url": url, "refresh_interval": "1s", "authorization": authorization}]}
        with prometheus(site.nodes.directory, job) as address:
            wait_for(lambda: any(request["path"] == "/metrics" for request in upstream.requests), 60, "a scrape")
            with urllib.request.urlopen(f"http://{address}/api/v1/targets", timeout=60) as answer:
                targets = json.load(answer)["data"]["activeTargets"]
    equal([{name.removeprefix("__meta_quorate_"): value for name, value in target["discoveredLabels"].items()
            if name.startswith("__meta_quorate_")} for target in targets],
          [{"service": "метрики", "id": "a", "zone": "x", "health": "passing", "weight": "1", "tags": ",eu,v2,",
            "metadata_git_commit": "wins", "metadata_app_name": 'a "b"', "metadata__D1_8F": "один",
            "metadata__D1_8E": "два"}], "the labels")
    equal(len(api.get("/v1/service-targets?service=once")), 1000, "a long list")


def without_a_quorum(site):
    """Without a quorum a local lookup answers with its growing age, and a linearizable one refuses"""
    api = site.admin()
    equal(list(lookup(api, "good")), ["a"], "before")
    index = index_of(api)
    with Events(api) as events, concurrent.futures.ThreadPoolExecutor() as pool:
        poll = pool.submit(site.local().ask, "get", path("good", index=index, wait=300))
        concurrent.futures.wait([poll], 0.5)
        site.nodes.kill(2)
        site.nodes.kill(3)
        equal(api.ask("get", path("good")).status, 503, "a linearizable lookup")
        equal(events.next(), None, "a stream that can no longer know of changes")
        equal(poll.result(60).problem, "not-fresh", "a linearizable long poll")
    wait_for(lambda: api.get(path("good", consistency="local"))["age_ms"] > 2000, 60, "an age of two seconds")
    equal(list(lookup(api, "good", consistency="local")), ["a"], "a local one")
    equal(list(lookup(api, "good", consistency="local", index=index, wait=1)), ["a"], "a local long poll")


def another_registry(site):
    """After the loss of all data, a client that resumes gets a reset, also if the new log has its index"""
    def begin_anew(ids):
        for node in site.nodes.nodes:
            site.daemons.kill(node)
        site.nodes.kill_all()
        for node in site.nodes.nodes:
            shutil.rmtree(site.nodes.data(node))
            shutil.rmtree(f"{site.nodes.data(node)}-control")
        site.nodes.start()
        site.daemons.start()
        site.wait_ready()
        load(site.local(), "anew", ids)
        return site.local()

    api = begin_anew("a")
    following = api.ask("get", "/v1/service-events", headers=PAGE).json["next"]
    with Events(api, 0) as events:
        equal(events.next()["id"], "a", "the first registry")
    api = begin_anew("bc")
    equal(api.ask("get", f"/v1/service-events?from={following}", headers=PAGE).problem, "changes-gone", "a page")
    for query in ({"last": events.last}, {"from": events.last + 1, "service": "anew"}):
        with Events(api, **query) as resumed:
            equal(resumed.next()["type"], "reset", query)
            equal([resumed.next()["id"] for _ in range(3)], ["b", "c", None], "the present")


if __name__ == "__main__":
    tap.run([before_the_first, life_of_an_instance, a_key_gives_the_first_outcome, routine_leaves_the_log_alone, filters,
             any_script, bad_input, ownership, rights, pagination, long_polls, many_watchers,
             a_stream_outlives_its_daemon, a_reset_replaces_a_gap, curl_is_enough, prometheus_discovers,
             without_a_quorum, another_registry], make)
