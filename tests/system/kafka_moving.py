#!/usr/bin/python3
"""Follows docs/kafka/moving.md from a real Kafka broker to a secured cluster. The commands and MirrorMaker's settings come from that page."""

import collections
import contextlib
import json
import os
import random
import re
import shlex
import signal
import socket
import subprocess
import time
from pathlib import Path

from confluent_kafka import OFFSET_BEGINNING, OFFSET_STORED, Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

import tap
import callers
import controld
import gateways
import jvm
from cluster import Cluster, Problem, mortal, wait_for, wait_for_data
from kafka_security import new_certificate
from kafka_topics import DELETE, EVERY, edit
from tap import check, equal
from tokens import base64url

PAGE = Path(tap.SOURCE, "docs/kafka/moving.md").read_text(encoding="utf-8")
CONFIGURE, COPY_ACCESS, COPY_RECORDS, SWITCH, CLEAN_UP = re.findall(r"```sh\n(.*?)```", PAGE, re.S)
[PROPERTIES] = re.findall(r"```properties\n(.*?)```", PAGE, re.S)
SETTINGS = {"control": {"nodes": "1,2,3"}, "dataplane": {**tap.PATIENT["dataplane"], "idle": "thrifty"}}
BROKER = """
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@{controller}
listeners=SASL_SSL://{secured},PLAINTEXT://{open},CONTROLLER://{controller}
listener.security.protocol.map=SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
controller.listener.names=CONTROLLER
log.dirs=kafka
ssl.keystore.type=PEM
ssl.keystore.location=broker.pem
sasl.enabled.mechanisms=SCRAM-SHA-512
listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin;User:ANONYMOUS
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
group.initial.rebalance.delay.ms=0
broker.session.timeout.ms=600000
auto.create.topics.enable=false
metadata.log.max.record.bytes.between.snapshots=1000
log.cleaner.backoff.ms=500
log.retention.hours=720
log.cleaner.delete.retention.ms=172800000
"""
PLAIN_MIRROR = """
old->new.enabled = true
old->new.use.defaults.from = source
topics = orders
offset-syncs.topic.replication.factor = 1
offset.storage.partitions = 1
refresh.topics.interval.seconds = 2
sync.topic.configs.interval.seconds = 2
sync.topic.acls.interval.seconds = 2
"""
USUAL = {"cleanup.policy": "compact compact,delete", "compression.type": "uncompressed gzip snappy lz4", "min.insync.replicas": "2",
         "message.timestamp.type": "LogAppendTime", "max.message.bytes": "64000 52428800", "retention.ms": "0 3153600000000 9223372036854775807",
         "retention.bytes": "1099511627776 9223372036854775807", "delete.retention.ms": "100 9223372036854775807", "min.compaction.lag.ms": "3600000",
         "max.compaction.lag.ms": "604800000", "segment.bytes": "1048576", "flush.messages": "1", "leader.replication.throttled.replicas": "*"}
LONG = "a-long-name." * 20
LARGE_BYTES = 5_000_000
TOPICS = {"orders": {}, "empty": {}, "trimmed": {"retention.bytes": "1000000000"}, "ledger": {"min.insync.replicas": "1"},
          "_profiles": {"cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0"},
          "stamped": {"message.timestamp.type": "LogAppendTime"}, LONG: {"compression.type": "gzip", "retention.ms": "-1"},
          "large": {"max.message.bytes": "10485760"}, "strict": {}}
STRICT = {"max.message.bytes": "1000", "message.timestamp.before.max.ms": "60000"}
BEHIND = {LONG: 150, "trimmed": 5, "_profiles": 2, "empty": 0}  # the offsets of a stopped group
ACLS = ("--allow-principal User:shop --producer --topic orders --topic ledger --transactional-id pay",
        "--allow-principal User:billing --consumer --topic orders --topic ledger --topic empty --group billing",
        "--allow-principal User:billing --consumer --topic a-long --group report- --resource-pattern-type prefixed",
        f"--allow-principal User:shop --operation All --topic {LONG}")
INEXPRESSIBLE = ("--allow-principal User:guest --operation Read --topic *", "--deny-principal User:guest --operation Read --topic ledger",
                 "--allow-principal User:shop --operation ClusterAction --cluster")


class Shell(contextlib.AbstractContextManager):
  """One bash for all commands, with Kafka's scripts and the CLI in its path."""

  def __init__(self, nodes, java):
    self.directory = Path(nodes.directory)
    (folder := self.directory / "bin").mkdir()
    for name, words in {"kafka-run-class.sh": java, "connect-mirror-maker.sh": [*java, "org.apache.kafka.connect.mirror.MirrorMaker"],
                        "quorate": [os.path.abspath(nodes.binary("quorate")), "--config", nodes.config]}.items():
      (folder / name).write_text(f'#!/bin/sh\nexec {shlex.join(mortal(words))} "$@"\n')
      (folder / name).chmod(0o755)
    self.process = subprocess.Popen(mortal(["bash"]), stdin=subprocess.PIPE, text=True, cwd=self.directory, start_new_session=True,
                                    env={**os.environ, "PATH": f"{folder}:{os.environ['PATH']}"})

  def __exit__(self, *_):
    os.killpg(self.process.pid, signal.SIGKILL)
    self.process.communicate()

  def output(self):
    return (self.directory / "shell.out").read_text()

  def start(self, commands):
    commands = commands.replace("/usr/share/quorate", f"{tap.SOURCE}/scripts/installed").replace("/var/lib/kafka", "kafka")
    (self.directory / "shell.out").write_text("")
    print(f"{{ {commands}\necho status $?; }} </dev/null >>shell.out 2>&1", file=self.process.stdin, flush=True)

  def wait(self, condition, what):
    def poll():
      check(not any("Task is being killed" in path.read_text() for path in self.directory.glob("*.log")), "a task of MirrorMaker has failed")
      return condition() or time.sleep(0.2)

    try:
      return wait_for_data(poll, 300, what)
    except (Problem, tap.Failure):
      for path in (*self.directory.glob("*.log"), self.directory / "shell.out"):
        tap.diag(f"{path.name}: {path.read_text()[-5000:]}")
      raise

  def finish(self, status=0):
    found = self.wait(lambda: re.search(r"^status (\d+)\n", self.output(), re.M), "the end of the commands")
    equal(int(found[1]), status, f"the status after {self.output()}")
    return self.output()

  def run(self, commands, status=0):
    self.start(commands)
    return self.finish(status)


def start_broker(site):
  ports = {name: site.kafka.port(node) + 1 for node, name in enumerate(("secured", "open", "controller"), 1)}
  site.broker = {name: f"127.0.0.1:{port}" for name, port in ports.items()}
  site.old = {"bootstrap.servers": site.broker["open"], "log_level": 0}
  (site.folder / "broker.properties").write_text(BROKER.format(**site.broker))
  site.shell.run(f"""cat tls.key tls.pem >broker.pem; cp tls.pem ca.pem
    kafka-run-class.sh kafka.tools.StorageTool format -t {"A" * 21}w -c broker.properties --add-scram 'SCRAM-SHA-512=[name=admin,password=OLD-SECRET]'
    kafka-run-class.sh kafka.Kafka broker.properties >broker.log 2>&1 &""")

  def is_listening():
    with socket.socket() as probe:
      return probe.connect_ex(("127.0.0.1", ports["open"])) == 0

  site.shell.wait(is_listening, "Kafka listens")


@contextlib.contextmanager
def running():
  jars = jvm.class_path()
  with Cluster(tap.BUILD, settings=SETTINGS, security="required") as nodes, controld.Daemons(nodes) as daemons:
    site = callers.Site(nodes, daemons)
    site.folder = Path(nodes.directory)
    site.kafka = gateways.Gateways(nodes, ("--certificate", f"{site.folder}/tls.pem", "--key", f"{site.folder}/tls.key"))
    new_certificate(site)
    (site.folder / "hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n")
    flags = (*jvm.QUICK_START, "-Xmx1g", f"-Djdk.net.hosts.file={site.folder}/hosts")  # no DNS queries
    with Shell(nodes, ["java", *flags, "-cp", jars, f"-Djava.io.tmpdir={site.folder}", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]) as site.shell:
      start_broker(site)
      nodes.start()
      daemons.start()
      site.wait_ready()
      site.kafka.credentials = ("root", site.client("root", "admin"))
      site.new = login(site, *site.kafka.credentials, "PLAIN")
      (site.folder / "root.properties").write_text("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common."
                                                   'security.plain.PlainLoginModule required username="%s" password="%s";' % site.kafka.credentials)
      with site.kafka, jvm.running(jars, site.broker["open"], nodes.directory, flags) as site.java:
        yield site


def login(site, name, password, mechanism="SCRAM-SHA-512"):
  return {"bootstrap.servers": site.kafka.bootstrap(), "security.protocol": "SASL_SSL", "ssl.ca.location": f"{site.folder}/ca.pem",
          "sasl.mechanism": mechanism, "sasl.username": name, "sasl.password": password, "log_level": 0}


def in_both(site, tool, *words):
  """The output of one of Kafka's tools for each cluster."""
  return site.java.tool(tool, *words), site.java.run(jvm.TOOLS[tool], "--bootstrap-server", site.kafka.bootstrap(), "--command-config",
                                                     site.folder / "root.properties", *words)


def send(producer, topic, *records):
  """Returns the errors."""
  errors = []
  for record in records:
    producer.produce(topic, on_delivery=lambda error, _: error and errors.append(error.code()), **{"partition": 0, **record})
  equal(producer.flush(180), 0, "the unsent records")
  return errors


def read(cluster, topics, group="reader", offset=OFFSET_BEGINNING):
  """The records up to the end, by topic and partition."""
  records, unfinished = collections.defaultdict(list), {(topic, partition) for topic in topics for partition in range(2)}

  def has_finished():
    for one in consumer.consume(1000, 0.2):
      if one.error():
        equal(one.error().code(), KafkaError._PARTITION_EOF, "the error")
        unfinished.discard((one.topic(), one.partition()))
      else:
        records[one.topic(), one.partition()].append((one.key(), one.value(), one.headers(), one.timestamp()[1]))
    return not unfinished

  with contextlib.closing(Consumer({**cluster, "group.id": group, "enable.auto.commit": False, "enable.partition.eof": True})) as consumer:
    consumer.assign([TopicPartition(*partition, offset) for partition in unfinished])
    wait_for_data(has_finished, 180, f"the end of {topics}")
  return records


def settings_of(cluster, topic):
  admin = AdminClient(cluster)
  [result] = admin.describe_configs([ConfigResource("topic", topic)]).values()
  return {name: entry.value for name, entry in result.result(120).items()}


class Shop:
  """Two producers, of which one aborts every other transaction, and a group that reads both."""

  def __init__(self):
    self.sent, self.received = [], []

  def start(self, producer, consumer):
    self.plain = Producer({**producer, "enable.idempotence": True})
    self.paying = Producer({**producer, "transactional.id": "pay", "transaction.timeout.ms": 900000})
    self.paying.init_transactions(120)
    self.consumer = Consumer({**consumer, "group.id": "billing", "max.poll.interval.ms": 1800000})
    self.consumer.subscribe(["orders", "ledger"])

  def send(self, producer, topic):
    values = [b"%d" % (len(self.sent) + number) for number in range(20)]
    equal(send(producer, topic, *({"value": value, "partition": int(value) % 2} for value in values)), [], "the errors")
    self.sent += values

  def work(self):
    self.send(self.plain, "orders")
    self.paying.begin_transaction()
    self.send(self.paying, "ledger")
    self.paying.commit_transaction(120)
    self.paying.begin_transaction()
    equal(send(self.paying, "ledger", {"value": b"aborted"}), [], "the errors")
    self.paying.abort_transaction(120)
    self.drain()

  def drain(self):
    def has_all():
      self.received += [one.value() for one in self.consumer.consume(1000, 0.2)]
      return set(self.received) >= set(self.sent)

    wait_for_data(has_all, 180, "the group reads every record")


def fill(site):
  admin, producer = AdminClient(site.old), Producer({**site.old, "enable.idempotence": True, "message.max.bytes": 1 << 24})
  for result in admin.create_topics([NewTopic(name, 2, 1, config=config) for name, config in TOPICS.items()], operation_timeout=60).values():
    result.result(120)
  past_ms, noise = int(time.time() * 1000) - 86400000, random.Random(1).randbytes
  varied = [{"key": key, "value": value, "headers": [("h", b"\0\xff"), ("h", b"again"), ("empty", b"")], "timestamp": past_ms}
            for key in (None, b"", b"\t\n") for value in (None, b"", noise(2000))]
  profiles = [{"key": b"%d" % (number % 5), "value": b"%d" % number if number < 48 else None, "timestamp": past_ms} for number in range(50)]
  for topic, records in {"trimmed": varied, "stamped": varied, "strict": varied, LONG: varied * 30,
                         "large": [{"value": noise(LARGE_BYTES)}], "_profiles": profiles}.items():
    equal(send(producer, topic, *records), [], f"the errors of {topic}")
  send(producer, "_profiles", {"key": b"starts a segment", "value": b""})
  wait_for(lambda: len(read(site.old, ["_profiles"])["_profiles", 0]) == 6, 180, "Kafka compacts")
  site.java.tool("configs", "--alter", "--topic", "strict", "--add-config", ",".join(map("=".join, STRICT.items())))
  (site.folder / "trim.json").write_text(json.dumps({"version": 1, "partitions": [{"topic": "trimmed", "partition": 0, "offset": 3}]}))
  site.java.tool("delete-records", "--offset-json-file", site.folder / "trim.json")
  for topic, offset in BEHIND.items():
    site.java.tool("consumer-groups", "--group", "connect-sink", "--topic", f"{topic}:0", "--reset-offsets", "--to-offset", offset, "--execute")


def access(site):
  """Users and ACLs arrive, and those ACLs that would change their meaning are named"""
  for words in ("shop --add-config SCRAM-SHA-512=[password=outdated]", "gone --add-config SCRAM-SHA-512=[password=gone]",
                "billing --add-config SCRAM-SHA-256=[iterations=8192,password=bills]", "shop --add-config SCRAM-SHA-512=[password=sells]",
                "gone --delete-config SCRAM-SHA-512", "shop --add-config producer_byte_rate=5000000"):
    site.java.tool("configs", "--alter", "--user", *words.split())
  for words in (*ACLS, *INEXPRESSIBLE):
    site.java.tool("acls", "--add", *words.split())
  secret = max(site.shell.run(CONFIGURE).split(), key=len)
  site.properties = PROPERTIES.replace("kafka1:9092", site.broker["secured"]).replace("NEW-SECRET", secret)
  site.properties = re.sub("node1:.*", site.kafka.bootstrap(), site.properties)
  (site.folder / "mm2.properties").write_text(site.properties)
  output = site.shell.run(COPY_ACCESS, status=1)
  equal(sorted(re.findall("not copied: (.*?): ", output)), ["all ACLs of User:guest", "an ACL of User:shop"], f"the refusals in {output}")
  equal(sorted(user["name"] for user in site.local().get("/v1/users?fresh=1")["users"]), ["admin", "billing", "shop"], "the users")
  for words in INEXPRESSIBLE:
    site.java.tool("acls", "--remove", "--force", *words.split())

  def has_same_acls():
    old, new = ({frozenset(block.strip().splitlines()) for block in text.split("\n\n")} for text in in_both(site, "acls", "--list"))
    return old == new

  wait_for_data(has_same_acls, 60, "both clusters list the same ACLs")


def wrong_keys(site):
  """A file with anything but valid SCRAM keys creates no user"""
  def keys(iterations, size):
    return json.dumps({"scram_sha_256": "=" + base64url(iterations.to_bytes(2, "big") + bytes(size))})

  def create(text):
    (site.folder / "keys").write_text(text)
    return site.nodes.quorate("user", "create", "eve", "--no-password", "--scram-file", f"{site.folder}/keys", check=False)

  for text in ("", "[1]", '{"roles": ["admin"]}', '{"scram_sha_256": 1}', keys(4095, 80), keys(16385, 80), keys(4096, 64), keys(4096, 161)):
    done = create(text)
    check(done.returncode > 0 and b"scram" in done.stderr.lower(), f"{text}: {done}")
  equal(create(keys(4096, 160)).returncode, 0, "the status with the longest salt")


def records(site):
  """Every committed record arrives once and unchanged, while the applications run and each machine is killed"""
  fill(site)
  shop = site.shop = Shop()
  shop.start(site.old, {**site.old, "auto.offset.reset": "earliest"})
  shop.work()
  site.nodes.quorate("log", "create", "empty")
  site.nodes.quorate("append", "empty", input=b"unrelated")
  wait_for(lambda: "empty" in AdminClient(site.new).list_topics(timeout=120).topics, 60, "the gateways know the log")
  check("topic empty: Quorate has other records" in site.shell.run(COPY_RECORDS, status=1), site.shell.output())
  site.nodes.quorate("log", "delete", "empty", "--yes")
  wait_for(lambda: "empty" not in AdminClient(site.new).list_topics(timeout=120).topics, 60, "the gateways forget the log")
  check("not copied" not in site.shell.run(COPY_RECORDS), site.shell.output())
  site.shell.wait(lambda: shop.work() or read(site.new, ["orders"]), "the first copies")
  for node in site.nodes.nodes:
    shop.send(shop.plain, "orders")
    site.kafka.kill(node)
    site.nodes.kill(node)
    shop.work()
    site.nodes.start(node)
    site.nodes.wait_healthy()
    site.daemons.wait_ready()
    site.kafka.start(node)
  shop.consumer.close()
  shop.paying.begin_transaction()
  send(shop.paying, "ledger", {"value": b"left open"})
  site.shell.start(SWITCH)
  site.shell.wait(lambda: re.search("an open transaction in ledger-0|status", site.shell.output()), "the switch waits")
  check("status" not in site.shell.output(), f"the switch has not waited: {site.shell.output()}")
  shop.paying.abort_transaction(120)
  site.shell.finish()
  old, new = read(site.old, TOPICS), read(site.new, TOPICS)
  equal([partition for partition in {*old, *new} if old[partition] != new[partition]], [], "the partitions that differ")


def groups(site):
  """With their old passwords, the applications continue exactly where they stopped. A group that was behind skips nothing"""
  site.shop.start(login(site, "shop", "sells"), login(site, "billing", "bills", "SCRAM-SHA-256"))
  site.shop.work()
  site.shop.consumer.close()
  equal(sorted(site.shop.received), sorted(site.shop.sent), "the records that the group has read")
  equal(send(Producer(login(site, "shop", "sells")), "empty", {"value": b"x"}), [KafkaError.TOPIC_AUTHORIZATION_FAILED], "the errors without an ACL")
  now_ms = int(time.time() * 1000)  # Kafka's next check of retention would delete an old record.
  for cluster in (site.old, site.new):
    send(Producer(cluster), "empty", {"value": b"first", "timestamp": now_ms})
  old, new = (read(cluster, BEHIND, "connect-sink", OFFSET_STORED) for cluster in (site.old, site.new))
  for topic in BEHIND:
    check(old[topic, 0] and new[topic, 0][-len(old[topic, 0]):] == old[topic, 0], f"the group skips records of {topic}")


def late_record(site):
  """The copy is not complete while a record is missing"""
  site.shell.run("move wait mm2.properties >wait.log 2>&1 & touch wait.log")
  found = site.shell.wait(lambda: re.search("^(waiting|the copy).*\n", (site.folder / "wait.log").read_text(), re.M), "the verdict")
  equal(found[0], "waiting for the records of empty-0 from offset 0 to 1\n", "the verdict")
  site.shell.run("kill $!")


def settings(site):
  """Topics have their own and their inherited settings, users their quotas, and MirrorMaker's state is removed"""
  for topic, own in TOPICS.items():
    names = (*own, *STRICT, "retention.ms", "delete.retention.ms", "message.timestamp.type", "message.timestamp.after.max.ms")
    old, new = settings_of(site.old, topic), settings_of(site.new, topic)
    equal({name: new[name] for name in names}, {name: old[name] for name in names}, f"the settings of {topic}")
  check("producer_byte_rate=5000000" in in_both(site, "configs", "--describe", "--user", "shop")[1], "the quota is missing")
  site.shell.run(CLEAN_UP)
  equal(set(site.java.tool("topics", "--list", "--exclude-internal").split()), set(TOPICS), "Kafka's topics")
  equal(re.findall(r"[\w.-]+\.internal", json.dumps(site.local().get("/v1/logs?fresh=1"))), [], "MirrorMaker's topics")


def defaults(site):
  """Without Move.java, MirrorMaker creates topics with all of Kafka's defaults, and follows their settings, partitions and read ACLs"""
  connections = site.properties.partition("\n\n")[0]
  connections = re.sub('username="mirror".*', 'username="%s" password="%s";' % site.kafka.credentials, connections)
  (site.folder / "plain.properties").write_text(connections + PLAIN_MIRROR)
  site.shell.run("connect-mirror-maker.sh plain.properties --clusters new >plain.log 2>&1 &")
  admin = AdminClient(site.new)
  site.shell.wait(lambda: "old.orders" in admin.list_topics(timeout=120).topics, "the topic")
  old = read(site.old, ["orders"])["orders", 0]
  site.shell.wait(lambda: read(site.new, ["old.orders"])["old.orders", 0] == old, "the records")
  site.java.tool("configs", "--alter", "--topic", "orders", "--add-config", "retention.ms=99000000")
  site.java.tool("topics", "--alter", "--topic", "orders", "--partitions", 3)
  site.shell.wait(lambda: settings_of(site.new, "old.orders")["retention.ms"] == "99000000", "the setting")
  site.shell.wait(lambda: len(admin.list_topics(timeout=120).topics["old.orders"].partitions) == 3, "the partition")
  site.shell.wait(lambda: "User:billing, host=*, operation=READ" in in_both(site, "acls", "--list", "--topic", "old.orders")[1], "the ACL")


def every_setting(site):
  """Each topic setting that Kafka lists is accepted and reads back, with Kafka's default and with other usual values"""
  listed, admin = settings_of(site.old, "empty"), AdminClient(site.new)
  equal(sorted(listed), sorted(EVERY), "the names of Kafka's settings")
  admin.create_topics([NewTopic("every", 1, 3, config=listed)], operation_timeout=60)["every"].result(120)
  for wanted in (listed, EVERY, *({name: value} for name, values in USUAL.items() for value in values.split())):
    [result] = admin.alter_configs([ConfigResource("topic", "every", set_config=wanted)]).values()
    result.result(120)
    equal(wanted.items() - settings_of(site.new, "every").items(), set(), "the settings that do not read back")
  equal(edit(site.kafka, "every", ("message.format.version", DELETE, None)), 0, "deleting a setting of Kafka 3, as MirrorMaker does")


if __name__ == "__main__":
  tap.run([access, wrong_keys, records, groups, late_record, settings, every_setting, defaults], running)
