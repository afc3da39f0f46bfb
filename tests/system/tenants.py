#!/usr/bin/python3
"""A tenant with all rights on `team*` tries every input of every route of /openapi.json, and neither sees nor changes anything else.

Flags and enumerations need nothing here. Any other new parameter, header or member of a body needs a row in `inputs`.
Whatever is not the tenant's has "rival" in its name.
"""

import collections
import contextlib
import itertools
import re
import urllib.parse

from kafka.protocol.admin import ListGroupsRequest

import tap
import bank
import callers
import kafka_security
import services
from cluster import wait_for
from kafka_groups import Member
from kafka_security import log_in, plain
from tap import check, diag, equal

# The tenant's values, and those of others. A foreign value must be refused with 403.
Values = collections.namedtuple("Values", "own foreign", defaults=[()])
# Where a foreign value only filters, confirms or asks, and any answer will do that reveals nothing.
HARMLESS = {"confirm", "after", "from", "position", "Last-Event-ID", "issueTicket.logs", "canI.log", "canI.service", "canI.consumer_group",
            "username", "client_id"}
# What a valid request needs beyond the inputs that the description requires.
NEEDED = {"createLog": ["nodes", "partitions"], "deleteLog": ["confirm"], "trimLog": ["confirm", "before_offset"], "alterLog": ["confirm", "retention_bytes"],
          "setConsumerGroup": ["confirm", "to"], "deleteConsumerGroup": ["confirm"],
          "revokeToken": ["subject"], "canI": ["verb", "log"], "simpleLookup": ["service_name"]}
# The description has no schemas for the bodies of records and of SOAP.
SOAP = ('<Envelope xmlns="http://schemas.xmlsoap.org/soap/envelope/"><Body><{action} xmlns="{space}"><service_name>{service_name}</service_name>{more}'
        '</{action}></Body></Envelope>')
TEXT = {"type": "string"}
ACTIONS = ["Lookup", "Register", "Call", "Monitor"]
BODIES = {"appendRecords": {"items": {"properties": {"data": TEXT}, "required": ["data"]}},
          "runTransaction": {"items": {"properties": {"log": TEXT, "data": TEXT}, "required": ["log", "data"]}},
          "submitCommand": {"properties": {}}, "queryMachine": {"properties": {}},
          "soap": {"properties": {"action": {"enum": ACTIONS}, "service_name": TEXT}, "required": ["action", "service_name"]}}
CLUSTERS_RULES = ("nodes:", "identity:", "audit:", "gateway")
OPEN_RULES = ("public", "login", "oauth")
INTERNAL = ("kafka.groups", "kafka.names", "kafka.transactions", "_control", "_audit", "_services")
# Only the full names have the word, and the tenant knows their aliases, as any holder of a ticket does.
LONG_LOG, LONG_GROUP = "x" * 70 + "rival", "team, as the logs are named, but not the groups: rival"
ACLS = [("logs", "team*", ["append", "read", "admin"]), ("logs", "team*", ["create", "delete", "describe"]),
        ("consumer-groups", "team-*", ["consume", "delete", "describe"])]


def inputs(site):
  """The values of each input, by "operationId.name" or by its name. "cluster.name" counts in the routes that no tenant may use."""
  logs = Values(["team-a"], ["rival", "rival-gone", site.log_alias, *INTERNAL])
  groups = Values(["team-readers"], ["rival-readers", site.group_alias])
  positions = Values(["0:0"], [f"0:0@{site.foreign_group}", site.log_alias])
  address = f"127.0.0.1:{site.upstream.port}"
  table = {
    "log": logs, "logs": logs, "confirm": logs, "createLog.log": logs._replace(own=["team-new"]), "restoreLog.as": logs._replace(own=["team-copy"]),
    "submitCommand.log": logs._replace(own=["team-machine"]), "queryMachine.log": logs._replace(own=["team-machine"]),
    "consumer_group": groups, "readRecords.group": groups, "group": Values([], [site.foreign_group]), "first_group": Values([], [3_000_000_000]),
    "service": Values(["team-web"], ["rival-web"]), "service_name": Values(["team-web"], ["rival-web"]), "after": Values(["a"], ["rival"]),
    "operation": Values([site.operations["team-a"]], [site.operations["rival"]]),
    "subject": Values([site.subject], ["user:rival"]), "canI.as": Values([site.subject], ["user:rival"]), "revokeToken.id": Values([], [site.token_id]),
    "user": Values([], ["rival"]), "client": Values([], ["rival-app"]), "role": Values([], ["rival"]), "issuer": Values([], ["rival"]),
    "quota": Values([], ["user:rival"]), "username": Values([], ["rival"]), "client_id": Values([], ["rival-app"]),
    "readRecords.from": positions, "position": positions, "readRecords.Last-Event-ID": positions,
    "readRecords.partition": Values(["0"]), "appendRecords.partition": Values(["0"]), "changeMembers.verb": Values(["transfer"]), "canI.verb": Values(["read"]),
  }
  # These name nothing of a tenant.
  for value, names in (
      (0, "partition before_offset offset expect_offset from index wait since_ms Last-Event-ID commit_quorum"),
      (1, "node old partitions replicas limit last weight failures passes invitation count changes before_ns at_ns kept_up_s nodes force"),
      (60000, "dead_after_ms pause_ms"),
      (60000, "uid life_s interval_ms window_ms ttl_ms timeout_ms remove_after_ms append_rate read_rate Quorate-Timeout-Ms Quorate-Idle-Timeout-Ms"),
      (1 << 30, "retention_bytes retention_age_ms compact_after_ms compact_every_ms tombstone_age_ms kafka_behind_ms kafka_ahead_ms local_bytes local_age_ms"),
      (1 << 20, "record_max_bytes"), (site.upstream.port, "port"), ("127.0.0.1", "address"), (address, "host control link"),
      (f"http://{address}", "url jwks_url service_url redirects redirect_uri"), ("1m", "since time timestamp ttl interval timeout remove_after"),
      ("start", "to"), ("one", "instance id"), ("GET", "method"), ("/x", "path health_path"), ("a=b", "header"), ("wait=1", "Prefer"),
      ({"a": "b"}, "properties metadata figures keys"), ("text/plain", "content_type"), ("0:1000000", "readRecords.before"),
      ("x", "file folder getAssetInFolder.name rack public_key proof key key_field key_separator contains data body tag tags zone password token grant_type "
            "code code_verifier refresh_token client_secret Idempotency-Key reportGateway.from"),
      ("x", "cluster.name cluster.roles cluster.certificate cluster.label cluster.pattern cluster.verbs cluster.revoke cluster.scram_sha_256 "
            "cluster.scram_sha_512 cluster.audience cluster.type cluster.claim cluster.value cluster.scope cluster.algorithm cluster.ca cluster.secret "
            "cluster.message cluster.sessions cluster.action cluster.object")):
    table.update(dict.fromkeys(names.split(), Values([value])))
  return table


class Route:
  """The requests that try one operation. A place is the path to an input: ("query", "limit"), ("body", "instances", 0, "port")."""

  def __init__(self, site, table, route):
    self.site, self.table, self.description = site, table, site.admin.description
    self.path, self.method, operation, parameters = route
    self.id, self.rule = operation["operationId"], operation["x-rule"]
    self.is_closed = self.rule.startswith(CLUSTERS_RULES)
    self.values, self.required = {}, set()
    for parameter in parameters:
      self.add((parameter["in"], parameter["name"]), parameter["schema"], parameter.get("required", False))
    content = operation.get("requestBody", {}).get("content", {})
    self.type = next((kind for kind in ("application/json", *content) if kind in content), None)
    if self.type:
      schema = BODIES.get(self.id) or content[self.type].get("schema")
      check(schema or self.rule == "service:call", f"{self.id}: add its body to BODIES")
      self.add(("body",), schema or {"properties": {}}, True)

  def add(self, place, schema, is_required):
    schema = self.description.resolve(schema)
    name = next(step for step in reversed(place) if step != 0)
    if is_required:
      self.required.add(place)
    if "properties" in schema:
      for member, inner in schema["properties"].items():
        self.add((*place, member), inner, member in schema.get("required", []))
    elif "items" in schema:
      self.add((*place, 0), schema["items"], True)
    elif f"{self.id}.{name}" not in self.table and ("enum" in schema or schema.get("type") == "boolean"):
      self.values[place] = Values(["1"] if "" in schema.get("enum", []) else schema.get("enum", [True]))
    else:
      values = self.table.get(f"{self.id}.{name}") or self.table.get(name) or self.is_closed and self.table.get(f"cluster.{name}")
      self.values[place] = values
      check(values, f"{self.id}: add a row for '{name}' to `inputs`")
      wrong = self.description.check((values.own or values.foreign)[0], {"type": schema.get("type", [])})
      check(not wrong, f"{self.id}: '{name}' means something else here, and needs a row '{self.id}.{name}' in `inputs`: {wrong}")

  def complete(self, chosen):
    """With the required inputs of the request, and of each object that `chosen` has begun."""
    def is_needed(place):
      return all(place[:end] in self.required or any(other[:end] == place[:end] for other in chosen) for end in range(2, len(place) + 1))

    return {place: (values.own or values.foreign)[0] for place, values in self.values.items() if is_needed(place)} | chosen

  def usual(self):
    return {place: values.own[0] for place, values in self.values.items() if place[1] in NEEDED.get(self.id, [])}

  def trials(self):
    """(name, is it foreign?, requests) for each value. Some inputs exclude others, so each comes with and without the usual ones."""
    for place, values in self.values.items():
      name = next(step for step in reversed(place) if step != 0)
      for value in (*values.own, *values.foreign):
        bases = [self.usual(), *([{}] if self.usual() else [])]
        if self.id == "soap" and value in values.foreign:
          bases = [{("body", "action"): action} for action in ACTIONS]
        requests = [self.complete(base | {place: value}) for base in bases]
        dry = [request | {("query", "dry_run"): "1"} for request in requests] if ("query", "dry_run") in self.values else []
        is_foreign = value in values.foreign
        yield f"{name}={value}", is_foreign and not HARMLESS & {name, f"{self.id}.{name}"}, dry + requests if is_foreign else dry or requests

  def send(self, api, request):
    """Returns the status, after a check of everything that came back."""
    parts = {"path": {}, "query": {}, "header": {}, "body": {}}
    for place, value in request.items():
      holder = parts
      for step in place[:-1]:
        holder = holder.setdefault(step, {})
      holder[place[-1]] = value
    parts = with_lists(parts)
    url = self.path.format(**{name: urllib.parse.quote(str(value).strip("/"), safe="") for name, value in parts["path"].items()})
    url += "?" * bool(parts["query"]) + urllib.parse.urlencode(parts["query"], doseq=True, quote_via=urllib.parse.quote)
    headers = callers.PAGE | {name: str(value) for name, value in parts["header"].items()}
    if "Idempotency-Key" in headers:
      headers["Idempotency-Key"] = str(next(self.site.keys))
    body = parts["body"] if self.type else None
    if self.id == "soap":
      more = f"<service_url>{self.table['service_url'].own[0]}</service_url>" * (body["action"] == "Register")
      body, headers["Content-Type"] = SOAP.format(**body, space=self.site.soap_space, more=more).encode(), self.type
    elif self.type == "application/x-www-form-urlencoded":
      body, headers["Content-Type"] = urllib.parse.urlencode(body).encode(), self.type
    answer = api.send(self.method, url, body, headers)
    text = str(answer.headers) + answer.body.decode(errors="replace")
    for sent in sorted((value for value in request.values() if isinstance(value, str) and len(value) > 4), key=len, reverse=True):
      text = text.replace(sent, "")
    # The description is the same for everybody.
    check(self.id == "getDescription" or not self.site.secrets.search(text), f"{self.method} {url} {body} reveals: {answer.body[:2000]}")
    return 403 if self.id == "soap" and b"forbidden" in answer.body else answer.status


def with_lists(tree):
  if not isinstance(tree, dict):
    return tree
  return [with_lists(tree[0])] if 0 in tree else {name: with_lists(value) for name, value in tree.items()}


def furnish(site, name):
  """A log with a record, a group and an operation."""
  site.admin.ask("post", "/v1/logs", {"log": name})
  wait_for(lambda: site.admin.ask("post", f"/v1/logs/{name}/records", [f"a record of {name}"]).status == 200, 60, f"a record in {name}")
  site.change("put", f"/v1/logs/{name}/consumer-groups/{name.split('-')[0]}-readers?confirm={name}", {"to": "end"})
  site.operations[name] = site.change("post", f"/v1/logs/{name}/members", {"verb": "transfer"})["id"]
  wait_for(lambda: site.admin.get(f"/v1/operations/{site.operations[name]}?wait=10")["state"] != "running", 60, "the operation's end")


def register(site, api, service):
  services.register(api, service, "one", site.upstream.port, check={"kind": "ttl", "ttl_ms": 3600_000})


@contextlib.contextmanager
def running():
  with kafka_security.running("required", {"control": {"nodes": "1", "spare": "32"}}, nodes=1) as site, services.Upstream() as site.upstream:
    for log, partitions in zip(INTERNAL, (3, 1, 4)):
      site.local().ask("post", "/v1/logs", {"log": log, "partitions": partitions})
    site.admin, site.operations, site.keys = site.local(), {}, itertools.count()
    site.role("rival", "logs:read:rival*", "consumer-groups:consume:*")
    site.user("rival", "rival")
    site.token_id = site.change("post", "/v1/tokens", {"subject": "user:rival"})["id"]
    site.change("post", "/v1/issuers", {"name": "rival", "url": "https://id.example", "audience": "quorate", "secret": "s" * 40})
    site.change("patch", "/v1/quotas/user:rival", {"read_rate": 1 << 30})
    furnish(site, "rival")
    register(site, site.admin, "rival-web")
    site.foreign_group = site.admin.get("/v1/logs/rival")["partitions"][0]["group"]
    site.log_alias = site.change("post", "/v1/logs", {"log": LONG_LOG})["log"]
    site.kafka.credentials = ("rival-app", site.client("rival-app", "rival"))
    with site.kafka.connect() as connection:
      wait_for(lambda: connection.ask(ListGroupsRequest[1]()).error_code == 0, 60, "the gateway coordinates all groups")
    Member(site.kafka, LONG_GROUP, session_ms=600000).lead_alone()
    site.group_alias = wait_for(lambda: {name: alias for alias, name in site.admin.get("/v1/names")["names"].items()}.get(LONG_GROUP), 60, "the group's name")
    site.secrets = re.compile("|".join(map(re.escape, ("rival", site.log_alias, site.group_alias, *INTERNAL[:3]))))
    site.soap_space = re.search(r'targetNamespace="([^"]+)"', site.admin.send("get", "/soap?wsdl").body.decode()).group(1)
    site.nodes.quorate("machine", "create", "team-machine")
    with bank.connect(site) as client, client.machine("team-machine", bank.Ledger()):
      yield site


def others_things(site):
  """All that the tenant must leave as it is."""
  def is_foreign(thing):
    return not thing.get("log", thing.get("service", "")).startswith("team")

  logs = [log for log in site.admin.get("/v1/logs?fresh=1")["logs"] if is_foreign(log)]
  return {
    "logs": [{**log, "partitions": [(partition["group"], partition["start"]) for partition in log["partitions"]]} for log in logs],
    "records": [site.admin.ask("get", f"/v1/logs/{log['log']}/records").body for log in logs if log["log"] != "kafka.groups"],
    "groups": site.admin.get("/v1/logs/rival/consumer-groups/rival-readers")["position"],
    "group names": [group["group"] for group in site.admin.get("/v1/logs/rival/consumer-groups")["groups"]],
    "services": [(service, site.admin.get(services.path(service["service"]))["instances"]) for service in site.admin.get("/v1/services")["services"]
                 if is_foreign(service)],
  }


def expect_isolation(site, subject, sees_groups):
  """Returns the ids of the routes that have served their usual request, and all routes."""
  api, site.subject = site.api(site.token(subject)), subject
  furnish(site, "team-a")
  table = inputs(site)
  routes = [Route(site, table, route) for route in api.description.operations()]
  before, first_event = others_things(site), site.admin.ask("get", "/v1/events?limit=1", headers=callers.PAGE).json["next"]
  served, count = set(), 0
  # What deletes the tenant's own things comes last.
  for route in sorted(routes, key=lambda route: (route.id == "revokeToken", route.method == "delete", -len(route.path))):
    for what, must_fail, requests in route.trials():
      statuses = {route.send(api, request) for request in requests}
      count += len(requests)
      # A role's `read` on a log shows the offsets of all its groups.
      if sees_groups and route.id in ("readRecords", "getConsumerGroup") and what.startswith(("group=", "consumer_group=")):
        continue
      is_refused = statuses <= {400, 403} and (403 in statuses or what.startswith("log=_"))  # a body cannot even name such a log
      check(is_refused or not (must_fail or route.is_closed), f"{route.id} with {what}: {statuses}")
    status = route.send(api, route.complete(route.usual()))
    check(not route.is_closed or status == 403, f"{route.id}: {status}")
    if status not in (400, 401, 403, 404, 500):
      served.add(route.id)
  equal(others_things(site), before, "the things of others")
  events = site.admin.ask("get", f"/v1/events?from={first_event}&limit=1000", headers=callers.PAGE).json["events"]
  changed = {event["args"].get("name") or event["args"].get("log") or event["args"].get("subject") or event["args"].get("operation")
             for event in events if event["by"] == subject}
  equal(changed - {subject, site.operations["team-a"]}, {"team-a", "team-new"}, "what the tenant's commands name")
  site.change("delete", "/v1/logs/team-new?confirm=team-new")
  diag(f"{len(routes)} routes, {sum(len(route.values) for route in routes)} inputs, {count} requests")
  return served, routes


def by_role(site):
  """With a role, the tenant uses each route that is not the cluster's, and reaches nothing else"""
  site.role("team", "logs:append,read,admin,create,delete,describe,transact:team*", "consumer-groups:consume,delete,describe:team-*",
            "services:read,register,call,admin:team*")
  register(site, site.api(site.user("tina", "team")), "team-web")
  served, routes = expect_isolation(site, "user:tina", True)
  equal({route.id for route in routes if not route.rule.startswith(CLUSTERS_RULES + OPEN_RULES)} - served, set(), "routes without a valid request")


def by_acls(site):
  """With Kafka's ACLs, it does not even see other groups in its own logs"""
  site.change("post", "/v1/users", {"name": "tom", "grant": [{"label": f"acl {at}", "resource": resource, "pattern": pattern, "verbs": verbs}
                                                             for at, (resource, pattern, verbs) in enumerate(ACLS)]})
  site.admin.ask("post", "/v1/logs", {"log": "team-a"})
  wait_for(lambda: site.admin.ask("put", "/v1/logs/team-a/consumer-groups/rival-readers?confirm=team-a", {"to": "end"}).status == 200, 60, "a foreign group")
  served, _ = expect_isolation(site, "user:tom", False)
  check({"readRecords", "appendRecords", "setConsumerGroup", "deleteLog"} <= served, f"the ACLs allow only {served}")


def internal_logs(site):
  """In all three protocols, only their whole names or an administrator's patterns cover the gateways' logs"""
  for log in INTERNAL[1:3]:  # only a read that finds a record needs the right
    site.change("post", f"/v1/logs/{log}/records", ["x"])
  everything = "logs:append,read,admin:*"
  for name, grants, may in (("all", [everything, "logs:read,admin:kafka.*", "nodes:read"], False), ("steward", [everything, "nodes:admin"], True),
                            ("named", [everything, *(f"logs:read,admin:{log}" for log in INTERNAL[:3])], True)):
    site.role(name, *grants, "consumer-groups:consume:*")
    secret = site.client(name, name)
    api = site.api(site.token(f"client:{name}"))
    with site.append_as(name, secret, "orders") as append:
      append.communicate(b"x\n", 60)
    with log_in(site, *plain(name, secret)) as connection:
      for log in INTERNAL[:3]:
        native = site.nodes.quorate("--credentials", kafka_security.path(site, f"{name}.credentials"), "read", log, check=False)
        equal((api.ask("get", f"/v1/logs/{log}/records?limit=1").status == 200, native.returncode == 0, connection.fetch(log, 0)[0] != 29,
               api.ask("delete", f"/v1/logs/{log}?dry_run=1").status != 403), (may,) * 4, f"what {name} may do with {log}")
    site.nodes.quorate("--credentials", kafka_security.path(site, f"{name}.credentials"), "read", "orders", "--consumer-group", "kafka.groups")


if __name__ == "__main__":
  tap.run([by_role, by_acls, internal_logs], running)
