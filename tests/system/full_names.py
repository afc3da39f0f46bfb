#!/usr/bin/python3
"""Roles, ACLs, the CLI, HTTP, metrics and the page use the full names of topics and groups."""

import contextlib
import json
import os
import pty
import subprocess
import termios
import urllib.parse

import confluent_kafka
from kafka.protocol.admin import CreateTopicsRequest, ListGroupsRequest
from kafka.protocol.commit import GroupCoordinatorRequest

import rdkafka
import tap
import webdriver
from cluster import wait_for
from kafka_access import ALL, GROUP, PREFIXED, acl, add, as_admin
from kafka_security import GROUP_REFUSED, TOPIC_REFUSED, log_in, plain, running, topics
from page import look, visit
from tap import check, equal

SHARED = "company.division.team.application.environment."
LONG, OTHER = (f"{SHARED}{tenant}.".ljust(239, "x") + "-changelog" for tenant in ("mine", "your"))
MINE = [LONG, "_confluent-a", "_confluent-b", "_confluent-c"]
READERS = 'team_a: "Zoë" <b>/' + "g" * 200


def cli(site, *words, **options):
  return site.nodes.quorate("--timeout", "60", *words, **options).stdout.decode()


def appends(site, client, secret, log):
  process = site.append_as(client, secret, log)
  process.communicate(b"native\n", 60)
  return process.returncode == 0


def prefixed_acls(site):
  """A prefix covers exactly the names that begin with it, in all three protocols"""
  site.app = site.client("app")
  with as_admin(site) as admin:
    equal(add(admin, *(acl("app", ALL, prefix, pattern=PREFIXED) for prefix in (SHARED + "mine", "_confluent", "k")),
              acl("app", ALL, "team_a", GROUP, PREFIXED)), [0] * 4, "the ACLs")
  others = [OTHER, "_schemas"]
  with log_in(site, *plain("app", site.app)) as app, as_admin(site) as admin:
    created = app.ask(CreateTopicsRequest[3]([(name, 2, -1, [], []) for name in MINE + others], 60000, False))
    equal([row[1] for row in created.topic_errors], [0] * 4 + [TOPIC_REFUSED] * 2, "the creations")
    for name in others:
      check(f"log '{name}' was created" in cli(site, "log", "create", name), "the CLI's message")
    wait_for(lambda: set(others) <= set(topics(admin)), 60, "the gateway lists the CLI's logs")
    equal(set(topics(app)), set(MINE), "the subject's topics")
    equal([app.ask(GroupCoordinatorRequest[0](name)).error_code == GROUP_REFUSED for name in (READERS, "team:a")], [False, True], "refused groups")
  api = site.api(site.token("client:app"), 2)
  for name in MINE + others:
    equal(appends(site, "app", site.app, name), name in MINE, f"an append to {name}")
    equal(api.ask("get", f"/v1/logs/{name}").status, 200 if name in MINE else 403, f"HTTP for {name}")
  equal(set(api.get("/v1/names")["names"].values()), set(MINE), "the visible names")


def own_logs(site):
  """Patterns that begin with '_' cover topics, and none of the cluster's own logs"""
  site.role("under", "logs:append,read,admin:_*", "consumer-groups:consume:_audit")
  check(appends(site, "under", site.client("under", "under"), "_schemas"), "an append was refused")
  who = "--credentials", os.path.join(site.nodes.directory, "under.credentials")
  cli(site, *who, "transaction", "run", input=b'{"log": "_confluent-a", "data": "by the library"}\n')
  api = site.api(site.token("client:under"))
  for log in ("_control", "_audit"):
    equal(api.ask("get", f"/v1/logs/{log}/members").status, 403, log)
  check(b"no right" in site.nodes.quorate(*who, "read", "_audit", check=False).stderr, "the audit log can be read")


def in_terminal(site, *words):
  master, slave = pty.openpty()
  termios.tcsetwinsize(slave, (50, 100))
  process = site.nodes.popen("--timeout", "60", *words, stdout=slave, stderr=subprocess.DEVNULL, env={**os.environ, "NO_COLOR": "1"})
  os.close(slave)
  text = b""
  with open(master, "rb", 0) as terminal, contextlib.suppress(OSError):
    while piece := terminal.read(4096):
      text += piece
  process.wait(60)
  return text.decode()


def outputs(site):
  """Commands take either name and print the full one. JSON keeps the alias in `log`"""
  [alias] = [row["log"] for row in json.loads(cli(site, "log", "list", "-o", "json")) if row.get("log_name") == LONG]
  equal([cli(site, "read", name) for name in (LONG, alias)], ["native\n"] * 2, "the records")
  for words in (["log", "list"], ["status"], ["events"], ["audit"], ["group", "list"], ["member", "list", LONG],
                ["log", "alter", alias, "--retention-age", "7d"], ["log", "trim", f"{LONG}/0", "--before", "0", "--yes"]):
    text = cli(site, *words, check=False)
    check(LONG in text and alias not in text, f"{words}: {text}")
  table = in_terminal(site, "log", "list")
  check(max(map(len, table.splitlines())) <= 100 and "x-changelog" in table and "DURABILITY" in table, table)
  check(b"no log '_absent'" in site.nodes.quorate("read", "_absent", check=False).stderr, "the message has no full name")
  check(f'log="{LONG}"' in site.local().send("get", "/metrics").body.decode(), "the metrics have no full name")
  site.change("post", "/v1/transactions", [{"log": name, "partition": 0, "data": "both"} for name in (LONG, alias)])
  site.change("delete", "/v1/logs/_confluent-c?confirm=_confluent-c")


def stored_later(site):
  """The controller restores a name that was overwritten"""
  for _ in range(2):
    site.change("patch", f"/v1/logs/{LONG}", {"properties": {"name": OTHER}})
    wait_for(lambda: site.local().get(f"/v1/logs/{LONG}")["properties"]["name"] == LONG, 60, "the name is back")


@contextlib.contextmanager
def consuming(site):
  settings = {"bootstrap.servers": site.kafka.bootstrap(), "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "log_level": 0,
              "sasl.username": "app", "sasl.password": site.app, "group.id": READERS, "client.id": "<i>worker", "auto.offset.reset": "earliest"}
  with contextlib.closing(confluent_kafka.Consumer(settings)) as consumer:
    consumer.subscribe([LONG])
    wait_for(lambda: rdkafka.records(consumer.consume(1, 1)), 60, "a record")
    consumer.commit(asynchronous=False)
    yield


def groups_and_page(site):
  """Every daemon knows a Kafka group's name and members, and the page shows them"""
  def listed(node):
    with log_in(site, *plain("app", site.app), node) as app:
      return [row[0] for row in app.ask(ListGroupsRequest[0]()).groups]

  path = f"/v1/logs/{LONG}/consumer-groups/{urllib.parse.quote(READERS, '')}"
  with consuming(site):
    for node in (1, 2, 3):
      wait_for(lambda node=node: [(row["client"], row["partitions"]) for row in site.local(node).ask("get", path).json.get("kafka_members", [])]
               == [("<i>worker", [0, 1])], 60, f"the members at daemon {node}")
    wait_for(lambda: sum(map(listed, (1, 2, 3)), []) == [READERS], 60, "Kafka's list of groups")
    check(READERS in cli(site, "consumer-group", "list") and LONG in cli(site, "consumer-group", "describe", LONG, READERS), "the CLI's names")
    wait_for(lambda: f"consumer_group={json.dumps(READERS, ensure_ascii=False)}" in site.local().send("get", "/metrics").body.decode(), 60, "the label")
    if webdriver.missing():
      raise tap.Skip(webdriver.missing())
    with webdriver.Browser(1440) as browser:
      session = json.dumps({"access": site.token("client:root").removeprefix("Bearer "), "serial": 1, "login": "planted"})
      browser.devtools("Page.addScriptToEvaluateOnNewDocument", source=f"sessionStorage.setItem('session', '{session}')")
      browser.open(f"http://{site.daemons.address(1)}/#log={site.local().get(path)['log']}")
      look(browser, LONG, "#title")
      for address, wanted in (("view=overview", LONG), ("view=logs", "_schemas"), ("view=groups", "Zoë"), ("log=_schemas", "native"), (f"log={LONG}", "Zoë"),
                              (urllib.parse.urlencode({"log": LONG, "group": READERS}), "<i>worker")):
        visit(browser, address)
        look(browser, wanted, "main")
        check(".k-" not in browser.text("main"), f"an alias in {address}: {browser.text('main')}")
        for width in (360, 1440):
          browser.size(width, 900)
          browser.wait("document.documentElement.scrollWidth <= innerWidth", f"{address} fits {width} pixels", 30)


tap.run([prefixed_acls, own_logs, outputs, stored_later, groups_and_page], lambda: running("required"))
