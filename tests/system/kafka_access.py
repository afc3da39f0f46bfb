#!/usr/bin/python3
"""ACLs and SCRAM users, request by request. kafka_tools.py uses Kafka's own tools."""

import concurrent.futures
import hashlib
import struct

from kafka.protocol.admin import CreateAclsRequest, CreateTopicsRequest, DeleteAclsRequest, DeleteTopicsRequest, DescribeAclsRequest
from kafka.protocol.commit import GroupCoordinatorRequest
from kafka.protocol.group import HeartbeatRequest

import tap
import callers
from cluster import wait_for
from gateways import batch
from kafka_security import CLUSTER_REFUSED, GROUP_REFUSED, TOPIC_REFUSED, kcat, log_in, plain, running, topics
from tap import check, equal
from transactional import NO_TAGS, Response, array, text

ANY, TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID = range(1, 6)
MATCH, LITERAL, PREFIXED = range(2, 5)
ALL, READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE = range(2, 9)
DENY, ALLOW = 2, 3
INVALID, NOT_FOUND, UNACCEPTABLE = 42, 91, 93


def acl(user, operation, name, kind=TOPIC, pattern=LITERAL, host="*", permission=ALLOW):
  return kind, name, pattern, f"User:{user}", host, operation, permission


def as_admin(site, node=1):
  if not hasattr(site, "admin_secret"):
    site.admin_secret = site.client("root", "admin")
  return log_in(site, *plain("root", site.admin_secret), node)


def add(connection, *acls):
  return [row[0] for row in connection.ask(CreateAclsRequest[1](acls)).creation_responses]


def listed(connection, user, name=None, pattern=ANY):
  response = connection.ask(DescribeAclsRequest[1](*acl(user, ANY, name, ANY, pattern, None, ANY)))
  equal(response.error_code, 0, "DescribeAcls")
  return sorted((*resource[:3], *entry) for resource in response.resources for entry in resource[3])


def remove(connection, wanted):
  error, _, acls = connection.ask(DeleteAclsRequest[1]([wanted])).filter_responses[0]
  return error or [row[2:] for row in acls]


def round_trip(site):
  """ACLs list back as they were set, at any gateway, also for a user who does not exist yet"""
  acls = [acl("new", READ, "orders"), acl("new", ALL, "ord", pattern=PREFIXED), acl("new", DESCRIBE, "*"), acl("new", WRITE, "_" + "long" * 60),
          acl("new", READ, "a gröup*", GROUP), acl("new", WRITE, "tx-", TRANSACTIONAL_ID, PREFIXED), acl("new", 12, "kafka-cluster", CLUSTER),
          *(acl("new", READ, f"t{number}") for number in range(100))]
  with as_admin(site) as one, as_admin(site, 2) as other:
    equal(set(add(one, *acls, acls[0]) + add(other, acls[1])), {0}, "the errors")
    equal(listed(other, "new"), sorted(acls), "the ACLs")
    equal(listed(other, "new", "orders", MATCH), sorted(acls[:3]), "the ACLs that apply to a topic")
    equal(sorted(remove(other, acl("new", ANY, None, ANY, ANY))), sorted(acls), "the removed ACLs")
    equal(listed(one, "new"), [], "the remaining ACLs")


def refusals(site):
  """An ACL that no grant expresses is refused, and only an admin of identity sets ACLs"""
  site.user("twin")
  site.client("twin")
  with as_admin(site) as admin, site.kafka.connect() as shop:
    for wrong in (acl("no", READ, "a", host="127.0.0.1"), acl("*", READ, "a"), acl("cn=no", READ, "a"), acl("no", ALTER, "a"), acl("twin", READ, "a"),
                  acl("no", READ, "team*", GROUP, PREFIXED),
                  acl("no", ALTER, "kafka-cluster", CLUSTER),
                  *(acl("no", READ, name, pattern=PREFIXED) for name in ("", "*", "kafka._", "a.k-", "a b", "a" * 250))):
      equal(add(admin, wrong), [INVALID], f"the error for {wrong}")
    equal(add(admin, acl("no", READ, "*"), acl("no", READ, "secret", permission=DENY)), [INVALID] * 2, "the errors beside a denial")
    equal(add(admin, acl("client:twin", READ, "a")), [0], "the error for the long form")
    equal((add(shop, acl("shop", ALL, "*")), remove(shop, acl("client:twin", READ, "a"))), ([CLUSTER_REFUSED], CLUSTER_REFUSED), "the errors of others")
    equal(listed(admin, "no") + listed(admin, "shop"), [], "the ACLs")


def rights(site):
  """An ACL grants only its operation, and its removal reaches an open connection"""
  secret = site.client("app")
  with as_admin(site) as admin:
    add(admin, acl("app", WRITE, "orders"), acl("app", DESCRIBE, "secret"), acl("app", CREATE, "app-", pattern=PREFIXED), acl("app", DESCRIBE, "g", GROUP))
    with log_in(site, *plain("app", secret), 2) as app:
      created = app.ask(CreateTopicsRequest[2]([(name, 1, 3, [], []) for name in ("app-1", "orders2")], 30000, False))
      equal([row[1] for row in created.topic_errors], [0, TOPIC_REFUSED], "the creations")
      equal(app.ask(DeleteTopicsRequest[1](["app-1"], 30000)).topic_error_codes[0][1], TOPIC_REFUSED, "the deletion")
      equal(set(topics(app)), {"orders", "secret"}, "the visible topics")
      equal({app.fetch("orders", 0)[0], app.fetch("secret", 0)[0], app.produce("secret", batch(b"x"))[0]}, {TOPIC_REFUSED}, "the other operations")
      check(app.ask(GroupCoordinatorRequest[0]("g")).error_code != GROUP_REFUSED, "the group cannot be found")
      equal(app.ask(HeartbeatRequest[0]("g", 1, "m")).error_code, GROUP_REFUSED, "a heartbeat")
      equal(app.produce("orders", batch(b"x"))[0], 0, "the append")
      remove(admin, acl("app", WRITE, "orders"))
      wait_for(lambda: app.produce("orders", batch(b"x"))[0] == TOPIC_REFUSED, 60, "the right ends")


def creation(site):
  """Create allows neither adopting a log nor creating the logs that hold the gateways' state"""
  api = site.api(site.user("maker"))
  with as_admin(site) as admin:
    equal(add(admin, acl("maker", CREATE, "kafka-cluster", CLUSTER)), [0], "the error")
  wait_for(lambda: api.ask("post", "/v1/logs?dry_run=1", {"log": "made"}).status == 200, 60, "the right begins")
  for body in ({"log": "kafka.transactions", "replicas": 1}, {"log": "kafka.names"}, {"log": "lost", "adopt": True}):
    equal(api.ask("post", "/v1/logs", body).status, 403, f"the status for {body}")


def concurrent_changes(site):
  """Three gateways change the ACLs of one new user at once, and no change is lost"""
  def change(node):
    acls = [acl("busy", READ, f"t{node}-{number}") for number in range(10)]
    with as_admin(site, node) as admin:
      for kept, removed in zip(acls[:5], acls[5:]):
        equal((add(admin, kept, removed), remove(admin, removed)), ([0, 0], [removed]), "the results")
    return acls[:5]

  with as_admin(site) as admin, concurrent.futures.ThreadPoolExecutor(3) as pool:
    wanted = sorted(sum(pool.map(change, (1, 2, 3)), []))
    equal(listed(admin, "busy"), wanted, "the ACLs")


def set_scram(connection, name, bits, password=None, iterations=4096):
  """Without a password, it deletes the credential. Returns the error."""
  head, salt = text(name) + bytes([bits // 256]), bytes(range(96))
  lists = [[head + NO_TAGS], []]
  if password:
    lists = [[], [head + struct.pack(">i", iterations) + text(salt) + text(hashlib.pbkdf2_hmac(f"sha{bits}", password.encode(), salt, iterations)) + NO_TAGS]]
  connection.send_frame(struct.pack(">hhih", 51, 0, 0, -1) + NO_TAGS + b"".join(map(array, lists)) + NO_TAGS)
  response = Response(connection.receive_frame()[10:])
  equal(response.text(), name, "the name")
  return response.take(">h")[0]


def scram(site):
  """Each mechanism has its own credential, and a new password of the user ends both"""
  def mechanisms():
    user = site.local().get("/v1/users/eve?fresh=1")
    return [bits for bits in (256, 512) if user[f"scram_sha_{bits}_iterations"]]

  def log_in_with(bits, password):
    done = kcat(site, f"SCRAM-SHA-{bits}", "eve", password, "-L", "-m", "60")
    equal(done.returncode, 0, f"the status after {done.stderr!r}")

  with as_admin(site) as admin, site.kafka.connect() as shop:
    equal([set_scram(shop, "eve", 256, "a"), set_scram(admin, "shop", 256, "a"), set_scram(admin, "eve", 256, "a", 100), set_scram(admin, "eve", 256)],
          [CLUSTER_REFUSED, UNACCEPTABLE, UNACCEPTABLE, NOT_FOUND], "the refusals")
    equal([set_scram(admin, "eve", 256, "first"), set_scram(admin, "eve", 512, "second", 8192)], [0, 0], "the errors")
    log_in_with(256, "first")
    log_in_with(512, "second")
    check(b'"=' not in site.local().ask("get", "/v1/events", headers=callers.PAGE).body, "the events show a verifier")
    site.change("patch", "/v1/users/eve", {"password": "the third"})
    log_in_with(512, "the third")
    equal((set_scram(admin, "eve", 512), mechanisms()), (0, [256]), "the deletion of one mechanism")
    equal((set_scram(admin, "eve", 512, "fourth"), mechanisms()), (UNACCEPTABLE, [256]), "a credential beside a password")
    site.change("patch", "/v1/users/eve", {"password": None})
    for change in ({"scram": False}, {"password": None}):
      equal((set_scram(admin, "eve", 512, "fourth"), mechanisms()), (0, [512]), "the mechanism's return")
      site.change("patch", "/v1/users/eve", change)
      equal(mechanisms(), [], f"the mechanisms after {change}")


if __name__ == "__main__":
  tap.run([round_trip, refusals, rights, creation, concurrent_changes, scram], lambda: running("required"))
