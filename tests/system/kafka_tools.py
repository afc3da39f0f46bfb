#!/usr/bin/python3
"""Kafka's own tools for users, ACLs, reassignments and elections, on four secured nodes with a rack each."""

import contextlib
import json
import os
import re

from kafka.protocol.metadata import MetadataRequest

import tap
import callers
import controld
import gateways
import jvm
from cluster import wait_for
from tap import check, equal

VALUES = [b"%d" % number for number in range(50)]


def write(site, name, text):
  path = os.path.join(site.nodes.directory, name)
  with open(path, "w", encoding="utf-8") as out:
    out.write(text if isinstance(text, str) else json.dumps(text))
  return path


def login(site, name, password, bits=256):
  return write(site, f"{name}.properties", f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-{bits}\nsasl.jaas.config="
               f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{name}" password="{password}";\n')


@contextlib.contextmanager
def running():
  jars = jvm.class_path("latest")
  with tap.small_cluster({"control": {"nodes": "1,2,3", "spare": "16"}}, nodes=4, security="required") as nodes, controld.Daemons(nodes) as daemons:
    site = callers.Site(nodes, daemons)
    site.kafka = gateways.Gateways(nodes, loops=2)
    write(site, nodes.config, re.sub(r"\[node (\d)\]\n", r"\g<0>rack = rack\1\n", jvm.read(nodes.config)))
    nodes.start()
    daemons.start()
    site.wait_ready()
    site.kafka.credentials = ("root", site.change("post", "/v1/clients", {"name": "root", "roles": ["admin"], "scram": True})["secret"])
    site.root = login(site, *site.kafka.credentials)
    with site.kafka, jvm.running(jars, site.kafka.bootstrap(), nodes.directory) as site.java:
      yield site


def tool(site, name, words, config=None, status=0):
  return site.java.tool(name, "--command-config", config or site.root, *words.split(), status=status)


def expect(output, *parts):
  check(all(part in output for part in parts), f"one of {parts} is missing in {output}")


def create(site, topic, assignment):
  tool(site, "topics", f"--create --topic {topic} --replica-assignment {assignment}")
  with site.kafka.connect() as connection:
    equal(connection.produce(topic, gateways.batch(*VALUES))[0], 0, "the append")


def partitions(site, topic, node=1):
  """The leader and the replicas of each."""
  with site.kafka.connect(node) as connection:
    return [tuple(row[2:4]) for row in connection.ask(MetadataRequest[1]([topic])).topics[0][3]]


def plan_for(topic, *replicas):
  return {"version": 1, "partitions": [{"topic": topic, "partition": index, "replicas": nodes} for index, nodes in enumerate(replicas)]}


def reassign(site, action, plan, status=0):
  return tool(site, "reassign-partitions", f"{action} --reassignment-json-file {write(site, 'plan.json', plan)}", status=status)


def await_plan(site, plan):
  wanted = [row["replicas"] for row in sorted(plan["partitions"], key=lambda row: row["partition"])]
  topic = plan["partitions"][0]["topic"]
  for operation in site.local().get("/v1/operations?fresh=1")["operations"]:
    wait_for(lambda one=operation: site.local().get(f"/v1/operations/{one['id']}?wait=5")["state"] != "running", 180, f"the end of {operation}")
  site.nodes.wait_everywhere(lambda node: [row[1] for row in partitions(site, topic, node)] == wanted, f"the replicas {wanted}", site.kafka.processes)
  wait_for(lambda: reassign(site, "--verify", plan).count("is completed") == len(wanted), 60, "the verification")
  with site.kafka.connect() as connection:
    equal(connection.read(topic, len(VALUES)), VALUES, "the records")


def users(site):
  """kafka-configs creates, describes and deletes a SCRAM user"""
  tool(site, "configs", "--alter --user ada --add-config SCRAM-SHA-256=[iterations=8192,password=one],SCRAM-SHA-512=[password=two]")
  expect(tool(site, "configs", "--describe --user ada"), "SCRAM-SHA-256=iterations=8192", "SCRAM-SHA-512=iterations=4096")
  expect(tool(site, "configs", "--describe --entity-type users"), "'ada'", "'root'")
  tool(site, "topics", "--list", login(site, "ada", "one"))
  tool(site, "configs", "--alter --user ada --delete-config SCRAM-SHA-256")
  expect(tool(site, "topics", "--list", login(site, "ada", "one"), status=1), "password is wrong")
  tool(site, "topics", "--list", login(site, "ada", "two", 512))


def quotas(site):
  """kafka-configs sets, describes and deletes quotas, and names those that it cannot have"""
  entities = {"--user root": "client:root", "--user new": "user:new", "--user corp:kim": "corp:kim", "--user-defaults": "default",
              "--client a/b:c": "client-id=a/b:c", "--client-defaults": "default-client-id"}
  for rate, entity in enumerate(entities, 1000):
    tool(site, "configs", f"--alter {entity} --add-config producer_byte_rate={rate},consumer_byte_rate=7")
  equal({one["name"]: one["append_rate"] for one in site.change("get", "/v1/quotas?fresh=1")["quotas"]},
        {name: rate for rate, name in enumerate(entities.values(), 1000)}, "the quotas")
  equal(len(re.findall("consumer_byte_rate=7", tool(site, "configs", "--describe --entity-type users"))), 4, "the quotas of users")
  for rate, entity in enumerate(entities, 1000):
    equal(re.findall(r"producer_byte_rate=(\d+)", tool(site, "configs", f"--describe {entity}")), [str(rate)], f"the rates of {entity}")
    tool(site, "configs", f"--alter {entity} --delete-config producer_byte_rate,consumer_byte_rate")
  for words, reason in (("--user a --add-config request_percentage=5", "'request_percentage' is not"),
                        ("--user a --add-config producer_byte_rate=1.5", "whole number"), ("--user a --client b --add-config producer_byte_rate=5", "either"),
                        ("--ip-defaults --add-config connection_creation_rate=5", "'ip' are not")):
    expect(tool(site, "configs", f"--alter {words}", status=1), reason)
  equal(site.change("get", "/v1/quotas?fresh=1")["quotas"], [], "the remaining quotas")


def acls(site):
  """kafka-acls adds, lists and removes the ACLs of a producer and a consumer, and names the ACL that it cannot have"""
  producer = "--allow-principal User:bob --producer --idempotent --topic pay --transactional-id tx"
  consumer = "--allow-principal User:bob --consumer --topic pa --group bill --resource-pattern-type prefixed"
  for words in (producer, consumer):
    tool(site, "acls", f"--add {words}")
  equal(sorted(re.findall(r"operation=(\w+)", tool(site, "acls", "--list"))),
        ["CREATE", *["DESCRIBE"] * 3, "IDEMPOTENT_WRITE", "READ", "READ", "WRITE", "WRITE"], "the operations")
  tool(site, "configs", "--alter --user bob --add-config SCRAM-SHA-256=[password=one]")
  bob = login(site, "bob", "one")
  tool(site, "topics", "--create --topic pay", bob)
  tool(site, "topics", "--delete --topic pay", bob, status=1)
  expect(tool(site, "acls", "--add --deny-principal User:bob --operation Read --topic pay", status=1), "User:bob Topic Read literal pay", "cannot deny")
  for words in (producer, consumer):
    tool(site, "acls", f"--remove --force {words}")
  equal(tool(site, "acls", "--list").strip(), "", "the remaining ACLs")


def reassignment(site):
  """kafka-reassign-partitions generates, executes and verifies a plan, and rolls it back"""
  create(site, "moved", "1:2:3,1:2:3")
  topics = write(site, "topics.json", {"version": 1, "topics": [{"topic": "moved"}]})
  output = tool(site, "reassign-partitions", f"--generate --topics-to-move-json-file {topics} --broker-list 2,3,4")
  current, proposed = map(json.loads, re.findall("{.*}", output))
  for plan in (proposed, current):
    reassign(site, "--execute", plan)
    await_plan(site, plan)


def replication_factor(site):
  """A plan moves a single replica, and raises and lowers the number of replicas"""
  create(site, "resized", "1,1")
  for plan in (plan_for("resized", [2], [3, 1, 4]), plan_for("resized", [2], [4])):
    reassign(site, "--execute", plan)
    await_plan(site, plan)


def elections(site):
  """kafka-leader-election makes the first replica of a plan lead"""
  create(site, "led", "1:2:3")
  leader = site.nodes.leader("led")
  order = [*{1, 2, 3} - {leader}, leader]
  reassign(site, "--execute", plan_for("led", order))
  tool(site, "leader-election", "--election-type preferred --topic led --partition 0")
  wait_for(lambda: partitions(site, "led") == [(order[0], order)], 60, "the preferred leader")
  expect(tool(site, "leader-election", "--election-type unclean --topic led --partition 0"), "already elected")
  tool(site, "leader-election", "--election-type preferred --all-topic-partitions")
  secret = site.change("post", "/v1/clients", {"name": "guest", "roles": ["reader"], "scram": True})["secret"]
  expect(tool(site, "topics", "--describe --topic led", login(site, "guest", secret)), "Replicas: " + ",".join(map(str, order)))
  expect(tool(site, "leader-election", "--election-type preferred --all-topic-partitions", login(site, "guest", secret), status=1), "Not authorized")


def racks(site):
  """Java's consumer reads in its rack, or at the leader if that rack has no replica"""
  create(site, "near", "1:2:3")
  follower = site.nodes.leader("near") % 3 + 1
  wait_for(lambda: int(site.java.run("readInRack", "near", len(VALUES), f"rack{follower}", site.root)) == follower, 60, "a read at the follower")
  equal(int(site.java.run("readInRack", "near", len(VALUES), "rack4", site.root)), -1, "the replica for another rack")


def dead_node(site):
  """A move to a dead node is listed until it is cancelled, and a move away from that node succeeds"""
  create(site, "stuck", "1:2:3")
  create(site, "rescued", "2:3:4")
  site.nodes.kill(4)
  reassign(site, "--execute", plan_for("stuck", [4, 2, 3]))
  wait_for(lambda: "stuck-0: replicas: 1,2,3,4. adding: 4. removing: 1." in tool(site, "reassign-partitions", "--list"), 60, "the move in the list")
  expect(reassign(site, "--cancel", plan_for("stuck", [4, 2, 3])), "Successfully cancelled")
  await_plan(site, plan_for("stuck", [1, 2, 3]))
  reassign(site, "--execute", plan_for("rescued", [3, 2, 1]))
  await_plan(site, plan_for("rescued", [3, 2, 1]))


if __name__ == "__main__":
  tap.run([users, quotas, acls, reassignment, replication_factor, elections, racks, dead_node], running)
