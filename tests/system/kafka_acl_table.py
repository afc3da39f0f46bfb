#!/usr/bin/python3
"""Each ACL against every Kafka request and every HTTP route. What no table allows must be refused, so new requests are covered too.

tests/unit/node/guard_test.c has the table of native requests.
"""

import collections
import json
import os
import pathlib
import re
import struct

import tap
import callers
import contract
from gateways import batch
from kafka_access import ALL, CLUSTER, CREATE, DELETE, DESCRIBE, GROUP, PREFIXED, READ, TOPIC, TRANSACTIONAL_ID, WRITE, acl, add, as_admin
from kafka_security import log_in, plain, running
from tap import check, equal
from tokens import basic
from transactional import Response, varint

REFUSALS = {29, 30, 31, 53}
NAMES = {TOPIC: "order", GROUP: "billing", CLUSTER: "kafka-cluster", TRANSACTIONAL_ID: "x"}
IMPLIED = {ALL: (READ, WRITE, CREATE, DELETE, DESCRIBE), READ: (DESCRIBE,), WRITE: (DESCRIBE,), DELETE: (DESCRIBE,)}
T, G, X = TOPIC, GROUP, TRANSACTIONAL_ID
# The ACLs of each subject: every accepted ACL alone, and the combinations that some requests need.
HOLDINGS = [[], *([(T, one)] for one in (ALL, READ, WRITE, CREATE, DELETE, DESCRIBE, 10)), *([(CLUSTER, one)] for one in (CREATE, 10, 12)),
            *([(G, one), *more] for one in (ALL, READ, DELETE, DESCRIBE) for more in ([], [(T, READ)])),
            *([(X, one)] for one in (ALL, WRITE, DESCRIBE)), [(X, WRITE), (T, WRITE)], [(T, ALL), (G, ALL), (X, ALL)]]


def table(rows):
  return {name: set(needs) for names, *needs in rows for name in names.split()}


# What each request needs. Those that need nothing change nothing, or show only what is the subject's own or visible to it.
KAFKA = table([
  ("api_versions describe_cluster list_groups describe_log_dirs alter_replica_log_dirs describe_transactions list_transactions end_transaction",),
  ("metadata describe_topic_partitions list_offsets describe_configs", (T, DESCRIBE)), ("produce", (T, WRITE)),
  ("fetch describe_producers", (T, READ)), ("create_topics", (T, CREATE)),
  ("delete_topics delete_records", (T, DELETE)), ("alter_configs incremental_alter_configs create_partitions", (T, ALL)),
  ("find_coordinator describe_groups consumer_group_describe", (G, DESCRIBE)), ("offset_fetch", (G, DESCRIBE), (T, DESCRIBE)),
  ("join_group sync_group heartbeat leave_group consumer_group_heartbeat", (G, READ)), ("offset_commit", (G, READ), (T, READ)),
  ("delete_groups", (G, DELETE)), ("offset_delete", (G, DELETE), (T, READ)), ("init_producer_id", (X, WRITE)),
  ("add_partitions", (X, WRITE), (T, WRITE)), ("add_offsets", (X, WRITE), (G, READ)), ("commit_in_transaction", (X, WRITE), (G, READ), (T, READ))])
# Logins, and lists that are empty here. Their contents come from HTTP routes, with the rights of those.
UNTRIED = {"sasl_handshake", "sasl_authenticate", "list_partition_reassignments"}
HTTP = table([
  ("getLog getMembers getElection", (T, DESCRIBE)), ("appendRecords submitCommand", (T, WRITE)), ("readRecords queryMachine", (T, READ)),
  ("createLog", (T, CREATE)),
  ("deleteLog trimLog", (T, DELETE)), ("alterLog", (T, ALL)), ("getConsumerGroup setConsumerGroup", (G, READ), (T, READ)),
  ("deleteConsumerGroup", (G, DELETE), (T, READ))])

SOURCE = "".join(file.read_text() for file in (pathlib.Path(__file__).resolve().parents[2] / "control/shared/kafka/protocol").rglob("*.inc"))
for macro, expansion in re.findall(r"#define (\w+)\(first\) (.*)", SOURCE):
  SOURCE = re.sub(macro + r"\((\d+)\)", expansion.replace("first", r"\1"), SOURCE)
SOURCE = re.sub(r"FIXED\(INT(\d+)", r"INT(\1", re.sub(r"LIST_AS\(\w+, ", "LIST(", SOURCE)).replace("FIXED(STRING, ", "STRING(").replace("FIXED(LIST", "LIST(")
SHAPES = {name: (kind, re.findall(r"([A-Z]+)\((.*?)\)", body)) for kind, name, body in re.findall(r"^(STRUCT|BARE)\((\w+)\)(.*?)\bEND\b", SOURCE, re.S | re.M)}
NUMBERS = {"acks": -1, "type": TOPIC, "timeout_ms": 30000, "validate_only": 1, "time_ms": -1, "generation": -1, "removes": 1, "null": -1}
TEXTS = {"member": b"", "quota_entity.type": b"client-id", "quota_operation.key": b"producer_byte_rate"}


class Request:
  """The oldest version of a request, by the gateway's own tables. Each list has one element."""

  def __init__(self, name, key, version, first_flexible):
    self.name, self.key, self.version = name, int(key), int(version)
    self.is_flexible = first_flexible.isdigit() and self.version >= int(first_flexible)
    self.topic = "order-absent" if name in ("delete_topics", "create_topics") else "orders"
    self.group = "billing-absent" if name == "delete_groups" else "billing"  # kafka_requests.py deletes a group that has offsets

  def fields(self, shape):
    for kind, words in SHAPES[shape][1]:
      detail, name, first, last = (([] if kind in ("INT", "LIST") else [""]) + re.sub(r"\b[A-Z_]+\b", "99", words).split(", "))[:4]
      if int(first) <= self.version <= int(last):
        yield ("INT", "8", "null") if "NULLABLE_STRUCT" in words else (kind, detail, name)
    if self.is_flexible and SHAPES[shape][0] == "STRUCT":
      yield "INT", "8", "tags"

  def encode(self, shape):
    for kind, detail, name in self.fields(shape):
      if kind in ("INT", "UUID"):
        yield NUMBERS.get(name, 0).to_bytes(int(detail or 128) // 8, "big", signed=True)
        continue
      if kind == "LIST":
        count, data = (1, b"".join(self.encode(detail))) if detail else (0, b"")
      elif (self.name, kind) == ("produce", "STRING"):
        count, data = -1, b""
      else:
        data = {"TOPIC": self.topic.encode(), "GROUP": self.group.encode(), "BYTES": batch(b"x")}.get(kind, TEXTS.get(name, TEXTS.get(f"{shape}.{name}", b"x")))
        count = len(data)
      yield (varint(count + 1) if self.is_flexible else struct.pack(">i" if kind in ("LIST", "BYTES") else ">h", count)) + data

  def errors(self, shape, response):
    for kind, detail, name in self.fields(shape):
      if kind in ("INT", "UUID"):
        value = int.from_bytes(response.read(int(detail or 128) // 8), "big")
        yield value if name == "error" else 0
        continue
      count = max(0, response.count() if self.is_flexible else response.take(">i" if kind in ("LIST", "BYTES") else ">h")[0])
      if kind != "LIST":
        response.read(count)
      for _ in range(count if kind == "LIST" else 0):
        yield from self.errors(detail, response)

  def is_allowed(self, connection):
    connection.send_frame(struct.pack(">hhih", self.key, self.version, 0, -1) + bytes(self.is_flexible) + b"".join(self.encode(f"{self.name}_request")))
    return not REFUSALS & set(self.errors(f"{self.name}_response", Response(connection.receive_frame()[4 + self.is_flexible:])))


def client_with(site, name, *acls):
  secret = site.client(name)
  with as_admin(site) as admin:
    equal(add(admin, *acls), [0] * len(acls), f"the errors of {acls}")
  return name, secret


def differences(holding, needs, verdicts):
  held = {(kind, one) for kind, operation in holding for one in (operation, *IMPLIED.get(operation, ()))}
  held |= {(T, CREATE)} if (CLUSTER, CREATE) in held else set()
  return [(holding, name, is_allowed) for name, is_allowed in verdicts.items() if is_allowed != (name in needs and needs[name] <= held)]


def kafka_requests(site):
  """Each ACL allows its Kafka requests, and no others"""
  site.holders = [client_with(site, f"c{at}", *(acl(f"c{at}", operation, NAMES[kind], kind, PREFIXED) for kind, operation in holding))
                  for at, holding in enumerate(HOLDINGS)]
  requests = [Request(*row) for row in re.findall(r"\tX\((\w+), (\d+), (\d+), \d+, (\w+)\)", SOURCE) if row[0] not in UNTRIED]
  equal(set(KAFKA) - {request.name for request in requests}, set(), "the rows without a request")

  def wrong_verdicts(holding, credentials):
    with log_in(site, *plain(*credentials), site.kafka.coordinator("billing")) as connection:
      return differences(holding, KAFKA, {request.name: request.is_allowed(connection) for request in requests})

  equal(sum(map(wrong_verdicts, HOLDINGS, site.holders), []), [], "the wrong verdicts")


def http_routes(site):
  """Each ACL allows the routes that do the same as its Kafka requests, and no others"""
  change = {"verb": "transfer", "nodes": [site.nodes.leader("orders") % 3 + 1]}
  values = collections.defaultdict(lambda: 1, log="orders", consumer_group="billing", operation=site.change("post", "/v1/logs/orders/members", change)["id"])
  wrong = []
  for holding, credentials in zip(HOLDINGS, site.holders):
    api, verdicts = site.api(basic(*credentials)), {}
    for path, method, operation, parameters in api.description.operations():
      if operation["x-rule"] not in ("public", "probe", "login", "oauth", "anybody", "subject", "ticket"):
        url = path.format_map(values) + contract.NEEDED.get(path, "") + "?dry_run=1" * any(one["name"] == "dry_run" for one in parameters)
        body = {"log": "orders2"} if path == "/v1/logs" else contract.empty_body(operation)
        verdicts[operation["operationId"]] = api.ask(method, url, body, callers.PAGE).status != 403
    equal(api.get("/v1/operations")["operations"], [], "the visible operations")
    wrong += differences(holding, HTTP, verdicts)
  equal(wrong, [], "the wrong verdicts")


def everything(site):
  """All on all topics neither forces nor adopts, nor reaches the gateways' logs"""
  credentials = client_with(site, "all", acl("all", ALL, "*"))
  api = site.api(basic(*credentials))
  for request in (("delete", "/v1/logs/orders?force=1&confirm=orders"), ("post", "/v1/logs", {"log": "lost", "adopt": True}),
                  ("delete", "/v1/logs/kafka.groups?confirm=kafka.groups"), ("get", "/v1/logs/kafka.transactions/records")):
    equal(api.ask(*request).status, 403, f"the status of {request}")
  with log_in(site, *plain(*credentials)) as connection:
    equal((connection.fetch("kafka.groups", 0)[0], connection.produce("kafka.transactions", batch(b"x"))[0]), (29, 29), "the errors")


def command_line(site):
  """The CLI appends and consumes by ACLs, lists them, and knows the narrow verbs"""
  name, secret = client_with(site, "cli", acl("cli", ALL, "secret"), acl("cli", READ, "native", GROUP))
  with site.append_as(name, secret, "secret") as process:
    _, errors = process.communicate(b"one\n", 60)
    equal(process.returncode, 0, f"the status after {errors!r}")
  env = {**os.environ, "QUORATE_CREDENTIALS": os.path.join(site.nodes.directory, "cli.credentials")}
  equal(site.nodes.quorate("read", "secret", "--consumer-group", "native", "--count", "1", env=env).stdout, b"one\n", "the records")
  for words in ("consumer-group delete secret native --yes", "member transfer secret 2", "append secret --fence"):
    done = site.nodes.quorate(*words.split(), env=env, input=b"two\n", check=False)
    check(done.returncode != 0 and re.search(b"right|role|denied", done.stderr), f"{words}: {done}")
  check(b"User:cli Group Read literal native" in site.nodes.quorate("role", "acls").stdout, "the list lacks an ACL")
  rows = site.nodes.quorate("role", "acls", "client:cli", "-o", "json").stdout
  equal([row["verbs"] for row in json.loads(rows)], [["append", "read", "admin"], ["consume"]], "the verbs")
  site.nodes.quorate(*"role create narrow --describe a --create b --delete c --describe-group d".split())
  site.user("narrow", "narrow")
  for words, status in (("describe a", 0), ("create b", 0), ("delete c", 0), ("describe consumer-groups:d", 0), ("create a", 1)):
    equal(site.nodes.quorate("auth", "can-i", *words.split(), "--as", "user:narrow", check=False).returncode, status, words)


if __name__ == "__main__":
  tap.run([kafka_requests, http_routes, everything, command_line], lambda: running("required"))
