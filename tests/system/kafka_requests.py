#!/usr/bin/python3
"""The requests with which tools inspect transactions, topics and their own rights, in a secured cluster. kafka_java.py runs the tools themselves."""

import concurrent.futures
import re
import struct
import time

from kafka.protocol.admin import ApiVersionRequest, CreateTopicsRequest, DeleteGroupsRequest
from kafka.protocol.commit import OffsetCommitRequest, OffsetFetchRequest

import tap
from cluster import wait_for, wait_for_data
from gateways import batch
from kafka_access import ALL, CLUSTER, GROUP, acl, add, as_admin
from kafka_security import CLUSTER_REFUSED, GROUP_REFUSED, TOPIC_REFUSED, UNKNOWN_TOPIC, await_audit, log_in, plain, running, topics
from tap import check, equal
from transactional import LOADING, NO_TAGS, Producer, Response, array, text, topic_with

LIST_OFFSETS, METADATA, DESCRIBE_GROUPS, MARKERS, DESCRIBE_CLUSTER, PRODUCERS, LIST, HEARTBEAT, DESCRIBE_CONSUMERS, PAGE = 2, 3, 15, 27, 60, 61, 66, 68, 69, 75
NOT_LEADER, TIMED_OUT, UNSUPPORTED_VERSION, INVALID_REQUEST, INVALID_EPOCH, INVALID_STATE, NO_GROUP, FENCED, INVALID_PATTERN = 6, 7, 35, 42, 47, 48, 69, 90, 128
OPERATIONS = dict(enumerate("Read Write Create Delete Alter Describe ClusterAction DescribeConfigs AlterConfigs IdempotentWrite".split(), 3))
READ, CREATE, DELETE, DESCRIBE = 3, 5, 6, 8
WIDE, LONG = "orders-wide", "_long" + "g" * 80


def ask(connection, key, version, body):
  connection.send_frame(struct.pack(">hhih", key, version, 0, -1) + NO_TAGS + body + NO_TAGS)
  return Response(connection.receive_frame()[5:])


def patiently(request):
  return wait_for(lambda: [error] if (error := request()) not in (LOADING, TIMED_OUT) else None, 120, "an answer")[0]


def visible(site, partition):
  return site.nodes.quorate("read", WIDE, "--partition", str(partition)).stdout.split()


def numbers(*values):
  return [struct.pack(">i", value) for value in values]


def subject(site, name, *grants):
  """Returns a function that logs in at a gateway."""
  site.role(name, *grants)
  secret = site.client(name, name)
  return lambda node=1: log_in(site, *plain(name, secret), node)


def holder(site, name, *acls):
  secret = site.client(name)
  with as_admin(site) as admin:
    equal(set(add(admin, *(acl(name, *one) for one in acls))), {0}, "the errors of the ACLs")
  return lambda node=1: log_in(site, *plain(name, secret), node)


def producers(connection, topic, partition=0):
  """The error, or each producer's id, epoch and first offset."""
  def answer():
    response = ask(connection, PRODUCERS, 0, topic_with(topic, numbers(partition)))
    response.take(">i")
    response.enter_topic()
    error, _, rows = response.take(">4xh")[0], response.text(), [response.take(">qi4xq4xqx") for _ in range(response.count())]
    check(all(abs(row[2] / 1000 - time.time()) < 600 for row in rows), f"the times in {rows}")
    return error != NOT_LEADER and [error or sorted((*row[:2], row[3]) for row in rows)]

  return wait_for(answer, 60, "the producers")[0]


def mark(connection, identity, topic, *partitions, commits=False, version=1):
  """The errors of WriteTxnMarkers."""
  marker = struct.pack(">qh?", *identity, commits) + topic_with(topic, numbers(*partitions)) + bytes(4 + (version > 1)) + NO_TAGS
  response = ask(connection, MARKERS, version, array([marker]))
  equal((response.count(), *response.take(">q")), (1, identity[0]), "the response's markers")
  return [response.take(">4xhx")[0] for _ in range(response.enter_topic())]


def listed(site, pattern=None, ids=()):
  """The error, or the ongoing transactions of all gateways."""
  def answer(node):
    with site.kafka.connect(node) as connection:
      response = ask(connection, LIST, 2, array([text("Ongoing")]) + array([struct.pack(">q", one) for one in ids]) + struct.pack(">q", -1) +
                     (b"\0" if pattern is None else text(pattern)))
    error = response.take(">4xhx")[0]
    return error != LOADING and (error, [(response.text(), response.take(">q"), response.text(), response.read(1))[0] for _ in range(response.count())])

  errors, names = zip(*(wait_for(lambda node=node: answer(node), 60, "a list") for node in site.nodes.nodes))
  return max(errors) or sorted(sum(names, []))


def begun(site, name, *partitions, bumping=False, topic=WIDE):
  producer = Producer(site.kafka, name, bumping)
  equal(patiently(lambda: producer.init(600000)), 0, "InitProducerId")
  for partition in partitions:
    equal(patiently(lambda partition=partition: producer.send(topic, name.encode(), partition)), 0, "a batch")
  return producer


def manual(site):
  """The manual's table of requests is what ApiVersions says"""
  with site.kafka.connect() as connection, open(f"{tap.SOURCE}/docs/kafka/requests.md", encoding="utf-8") as page:
    rows = re.findall(r"^\| \w+ \| (\d+) \| (\d+)(?: to (\d+))? \|$", page.read(), re.M)
    offered = sorted((key, first if key else 3, last) for key, first, last in connection.ask(ApiVersionRequest[0]()).api_versions)
  equal([(int(key), int(first), int(last or first)) for key, first, last in rows], offered, "the rows")


def described_producers(site):
  """DescribeProducers names the open transactions of a partition, and ListTransactions finds them by those ids, as Flink's pooling sink needs"""
  with site.kafka.connect() as shop, subject(site, "appender", "logs:append:order*")() as writer:
    equal(producers(shop, WIDE), [], "the producers before any transaction")
    equal(shop.produce(WIDE, batch(b"plain", producer=(7, 0, 0)))[0], 0, "an idempotent batch")
    sinks = [begun(site, f"sink-{number}", 0, bumping=number % 2 == 1) for number in range(9)]
    other = begun(site, "other", 1, 1)
    equal(producers(shop, WIDE), sorted((*sink.identity, 1 + at) for at, sink in enumerate(sinks)), "the producers of all homes")
    equal(producers(shop, WIDE, 1), [(*other.identity, 0)], "those of another partition")
    equal([sink.end(at % 2 == 0) for at, sink in enumerate(sinks[2:])], [0] * 7, "the ends")
    equal(listed(site, ids=[row[0] for row in producers(shop, WIDE)]), ["sink-0", "sink-1"], "the lingering transactions")
    for name in ("sink-0", "sink-1", "other"):
      begun(site, name)
    equal([producers(shop, WIDE, partition) for partition in (0, 1, 9)], [[], [], UNKNOWN_TOPIC], "the producers after a restart of the job")
    equal([producers(shop, "secret"), producers(shop, "absent"), producers(writer, WIDE)], [TOPIC_REFUSED] * 3, "the errors without `read`")


def aborted_by_marker(site):
  """A marker for one partition aborts the whole transaction and fences its producer, or changes nothing"""
  logins = [site.kafka.connect, subject(site, "owner", "logs:admin:*"), holder(site, "everything", (ALL, "*"))]
  with as_admin(site, 2) as admin:
    for version, bumping in ((1, False), (2, True)):
      producer, bystander = (begun(site, f"{name}{version}", 2, 3, bumping=bumping) for name in ("hung", "spared"))
      identity = producer.identity
      for login in logins:
        with login() as stranger:
          equal(mark(stranger, identity, WIDE, 2), [CLUSTER_REFUSED], "an abort without the right")
      equal(mark(admin, identity, WIDE, 2, commits=True), [INVALID_REQUEST], "a commit")
      equal(mark(admin, (identity[0], identity[1] + 1), WIDE, 2), [INVALID_EPOCH], "another epoch")
      equal(mark(admin, (identity[0] ^ 1, identity[1]), WIDE, 2), [INVALID_STATE], "another producer")
      equal(mark(admin, identity, WIDE, 0, 9), [INVALID_STATE, UNKNOWN_TOPIC], "other partitions")
      equal(len(producers(admin, WIDE, 3)), 2, "the open transactions after those refusals")
      equal(set(mark(admin, identity, WIDE, *([2, 3, 0] if bumping else [2]), version=version)), {0}, "the abort")
      equal((producer.send(WIDE, b"late", 3) in (FENCED, INVALID_EPOCH), producer.end(True)), (True, FENCED), "the producer's next requests")
      identity = bystander.identity
      equal((bystander.end(True), mark(admin, identity, WIDE, 2)), (0, [INVALID_STATE]), "a commit, and an abort after it")
  for partition in (2, 3):
    wait_for_data(lambda partition=partition: visible(site, partition) == [b"spared1", b"spared2"], 60, "only the commits are visible")
  check("client:root has aborted the transaction of producer" in site.kafka.output(2), site.kafka.output(2))


def marker_against_commit(site):
  """If a marker and a commit race, exactly one succeeds, and all partitions agree"""
  committed = []
  with as_admin(site) as admin, concurrent.futures.ThreadPoolExecutor() as pool:
    for number in range(12):
      producer = begun(site, f"racer{number}", 4, 5)
      with site.kafka.connect(2) as producer.connection:
        equal(producer.add(WIDE, 4), {0}, "the request that binds the connection")
        abort = pool.submit(mark, admin, producer.identity, WIDE, 4)
        for _ in range(number % 6):  # These rounds give the marker a varying lead.
          producer.add(WIDE, 4)
        outcome = (patiently(lambda producer=producer: producer.end(True)), *abort.result())
      check(outcome in ((0, INVALID_STATE), (FENCED, 0)), f"the commit and the abort got {outcome}")
      committed += [producer.name.encode()] * (outcome[0] == 0)
  tap.diag(f"{len(committed)} of 12 committed")
  equal(begun(site, "last", 4, 5).end(True), 0, "a last commit")
  for partition in (4, 5):
    wait_for_data(lambda partition=partition: visible(site, partition) == [*committed, b"last"], 60, "the commits are visible")


def patterns(site):
  """ListTransactions matches whole ids against a pattern, and survives patterns that make other matchers backtrack"""
  long_names = ["a" * 120 + f"-{number}" for number in range(6)]
  open_ones = [begun(site, name, 0, topic="orders") for name in ("job-1", "job-22", "jöb-3", *long_names)]
  everything = sorted(producer.name for producer in open_ones)
  for pattern, wanted in ((None, everything), ("", everything), (".*", everything), (r"job-\d", ["job-1"]), ("job", []), ("j.b-[13]", ["job-1", "jöb-3"]),
                          ("(a+)+b", []), ("(.*){1000}-5", long_names[5:]), ("(", INVALID_PATTERN), ("(a{1000}){1000}", INVALID_PATTERN),
                          ("(" * 4000, INVALID_PATTERN), ("a" * 30000, INVALID_PATTERN)):
    equal(listed(site, pattern), wanted, f"the list for {pattern!r:.40}")
  equal(listed(site, "job.*", [open_ones[1].identity[0]]), ["job-22"], "a pattern with another filter")
  equal({producer.end(False) for producer in open_ones}, {0}, "the aborts")


def words(bits):
  return None if bits == -1 << 31 else " ".join(OPERATIONS[bit] for bit in range(32) if bits >> bit & 1)


def last_bits(response, after):
  return words(struct.unpack(">i", response.getvalue()[-4 - after:][:4])[0])


def operations(login, site, asks=True):
  """For the cluster, `orders` and `billing`. All requests that tell them must agree."""
  wanted, flag = array([text("orders") + NO_TAGS]), bytes([asks])
  with login(site.kafka.coordinator("billing")) as connection:
    metadata = ask(connection, METADATA, 9, wanted + b"\0" + flag + flag)
    cluster = {last_bits(metadata, 1), last_bits(ask(connection, DESCRIBE_CLUSTER, 0, flag), 1)}
    topic = {last_bits(metadata, 6), *([last_bits(ask(connection, PAGE, 0, wanted + struct.pack(">ib", 9, -1)), 3)] if asks else [])}
    group = {last_bits(ask(connection, key, version, array([text("billing")]) + flag), 2) for key, version in ((DESCRIBE_GROUPS, 5), (DESCRIBE_CONSUMERS, 0))}
  return [*cluster, *topic, *group]


def authorized_operations(site):
  """Five requests tell the operations that roles and ACLs allow, to a client that asks"""
  def beat(epoch):
    with site.kafka.connect(site.kafka.coordinator("billing")) as connection:
      return ask(connection, HEARTBEAT, 1, text("billing") + text("member") + struct.pack(">i2xi", epoch, 600000) + b"\1\0\0\1").take(">4xh")[0]

  base, seen = "DescribeConfigs IdempotentWrite", "Describe DescribeConfigs"
  cases = [
      (lambda node: as_admin(site, node), "Create Alter Describe ClusterAction DescribeConfigs AlterConfigs IdempotentWrite",
       "Read Write Create Delete Alter Describe DescribeConfigs AlterConfigs", "Read Delete Describe"),
      (site.kafka.connect, base, f"Read Write {seen}", "Read Delete Describe"),
      (subject(site, "watcher", "nodes:read", "logs:create,describe:order*", "consumer-groups:describe:billing"), f"Describe {base}", f"Create {seen}",
       "Describe"),
      (subject(site, "mover", "nodes:admin"), "Alter DescribeConfigs AlterConfigs IdempotentWrite", None, None),
      (subject(site, "registrar", "identity:read,admin"), f"Alter Describe {base}", None, None),
      (holder(site, "narrow", (DELETE, "orders"), (READ, "billing", GROUP), (CREATE, "kafka-cluster", CLUSTER)), f"Create {base}", f"Create Delete {seen}",
       "Read Describe")]
  wait_for(lambda: beat(0) == 0, 60, "a member joins")
  for login, *wanted in cases:
    equal(operations(login, site), wanted, "the operations")
  equal(operations(site.kafka.connect, site, asks=False), [None] * 3, "those for a client that does not ask")
  equal(beat(-1), 0, "the member's leave")


def page(connection, names, limit, cursor=None):
  """Each topic's name with its error or its partitions, and the next cursor."""
  def partition():
    index = response.take(">2xi8x")[0]
    for _ in range(5):
      response.read(4 * response.count())
    return (index, response.read(1))[0]

  def topic():
    error, name, _ = response.take(">h")[0], response.text(), response.read(17)
    partitions = [partition() for _ in range(response.count())]
    response.read(5)
    return name, error or partitions

  response = ask(connection, PAGE, 0, array([text(name) + NO_TAGS for name in names]) + struct.pack(">i", limit) +
                 (b"\1" + text(cursor[0]) + struct.pack(">i", cursor[1]) + NO_TAGS if cursor else b"\xff"))
  response.take(">i")
  return [topic() for _ in range(response.count())], (response.text(), *response.take(">i")) if response.take(">b")[0] > 0 else None


def pages(site):
  """DescribeTopicPartitions pages through topics in the order of their full names"""
  with as_admin(site) as admin, site.kafka.connect() as shop:
    equal(admin.ask(CreateTopicsRequest[3]([(LONG, 2, -1, [], [])], 60000, False)).topic_errors[0][1], 0, "the creation")
    wait_for(lambda: topics(admin).get(LONG) == 0, 60, "the topic")
    names = [WIDE, "absent", LONG, "orders"]  # The alias of LONG would come after "absent".
    equal(page(admin, names, 3), ([(LONG, [0, 1]), ("absent", UNKNOWN_TOPIC), ("orders", [0])], (WIDE, 0)), "a page that ends with a topic")
    equal(page(admin, names, 0), ([(LONG, [0])], (LONG, 1)), "a page without room")
    equal(page(admin, names, 4, (LONG, 1)), ([(LONG, [1]), ("absent", UNKNOWN_TOPIC), ("orders", [0]), (WIDE, [0, 1])], (WIDE, 2)), "a middle page")
    equal(page(admin, names, 4, (WIDE, 2)), ([(WIDE, [2, 3, 4, 5])], None), "the last page")
    equal([page(admin, [WIDE], 1, cursor) for cursor in ((WIDE, 99), (WIDE, -1), ("z", 0))],
          [([(WIDE, [])], None), ([(WIDE, [0])], (WIDE, 1)), ([], None)], "the pages for wrong cursors")
    equal(page(shop, [], 2), ([("orders", [0]), (WIDE, [0])], (WIDE, 1)), "all topics that a subject sees")
    equal(page(shop, ["secret", "absent"], 2), ([("absent", TOPIC_REFUSED), ("secret", TOPIC_REFUSED)], None), "the others")


def bound(connection, topic, time_ms, version=11):
  """The error and the offset that ListOffsets gives for partition 0."""
  response = ask(connection, LIST_OFFSETS, version, struct.pack(">ib", -1, 0) + topic_with(topic, [struct.pack(">iiq", 0, -1, time_ms) + NO_TAGS]) +
                 struct.pack(">i", 30000) * (version >= 10))
  response.take(">i")
  response.enter_topic()
  return response.take(">4xh8xq")


def untiered(site):
  """Without offloaded records, the local log begins at the start and nothing is tiered. archive_reads.py has the other case"""
  site.nodes.quorate("append", "secret", input=b"a\nb\nc\n")
  site.nodes.quorate("log", "trim", "secret", "--before", "2", "--yes")
  with subject(site, "viewer", "logs:describe:secret")() as viewer, site.kafka.connect() as shop:
    equal([bound(viewer, "secret", time_ms) for time_ms in (-1, -2, -4, -5, -6)], [(0, 3), (0, 2), (0, 2), (0, -1), (0, -1)], "the bounds")
    for version, time_ms in ((7, -4), (8, -5), (10, -6), (11, -7)):
      equal((bound(shop, "orders", time_ms, version)[0], bound(shop, "orders", time_ms + 1, version)[0]), (UNSUPPORTED_VERSION, 0), f"version {version}")
    equal(bound(shop, "secret", -4)[0], TOPIC_REFUSED, "the error without a right")


def deleted_group(site):
  """DeleteGroups deletes all of a group's offsets, or none if the subject may not read one of its topics"""
  def offsets():
    return [topic[1][0][1] for topic in admin.ask(OffsetFetchRequest[1]("billing2", [("orders", [0]), (WIDE, [5])])).topics]

  def delete(login, group="billing2"):
    with login(site.kafka.coordinator(group)) as connection:
      return patiently(lambda: connection.ask(DeleteGroupsRequest[0]([group])).results[0][1])

  deleter = holder(site, "deleter", (DELETE, "billing2", GROUP), (DELETE, "billing3", GROUP))
  with as_admin(site, site.kafka.coordinator("billing2")) as admin:
    commit = OffsetCommitRequest[2]("billing2", -1, "", -1, [("orders", [(0, 0, "")]), (WIDE, [(5, 0, "")])])
    wait_for(lambda: not any(topic[1][0][1] for topic in admin.ask(commit).topics), 60, "a commit")
    equal(delete(deleter), TOPIC_REFUSED, "the error without any topic")
    equal(delete(holder(site, "half", (DELETE, "billing2", GROUP), (READ, "orders"))), TOPIC_REFUSED, "the error with one topic")
    equal((delete(deleter, "billing3"), delete(deleter, "billing4"), offsets()), (NO_GROUP, GROUP_REFUSED, [0, 0]), "other groups, and the offsets")
    equal((delete(site.kafka.connect), offsets()), (0, [-1, -1]), "the deletion with both topics, and the offsets")
  await_audit(site, subject="client:half", action="read", object=WIDE)


def without_quorum(site):
  """A partition that cannot answer gets a retriable error, and never an empty list of producers"""
  identity = begun(site, "stranded", 0).identity
  with as_admin(site) as admin:
    for node in (2, 3):
      site.nodes.kill(node)
    response = ask(admin, PRODUCERS, 0, topic_with(WIDE, numbers(0)))
    response.take(">i")
    response.enter_topic()
    equal((*response.take(">4xh"), *mark(admin, identity, WIDE, 0)), (NOT_LEADER, NOT_LEADER), "the errors")


if __name__ == "__main__":
  tap.run([manual, described_producers, aborted_by_marker, marker_against_commit, patterns, authorized_operations, pages, untiered, deleted_group,
           without_quorum], lambda: running("required", logs=(f"{WIDE}:partitions=6",)))
