"""One Apache Kafka broker beside a gateway. Both get each request, and their answers are compared.

The codec follows the specifications in Kafka's own jar, so it shares nothing with the gateway's table of messages.
"""

import contextlib
import functools
import json
import os
import re
import socket
import struct
import subprocess
import zipfile

import gateways
import jvm
import tap
from cluster import Daemons, mortal, wait_for
from transactional import Response, varint

INTEGERS = {"bool": ">?", "int8": ">b", "int16": ">h", "int32": ">i", "int64": ">q"}
ERRORS = {int(code): name for name, code in re.findall(r"KAFKA_(\w+) = (-?\d+),", jvm.read(f"{tap.SOURCE}/control/kafka/protocol/messages.h"))}
TRANSIENT = re.compile("LEADER_NOT_AVAILABLE|NOT_LEADER_OR_FOLLOWER|COORDINATOR_(LOAD|NOT)|NOT_COORDINATOR|CONCURRENT_TRANSACTIONS")
UNCOMPARED = {"ErrorMessage", "Port", "ClusterId", "TransactionStartTimeMs"}
RANDOM = {"MemberId": "member", "Leader": "member", "TopicId": "topic"}  # fields whose values each side draws for itself
ORDER = ("Name", "Topic", "PartitionIndex", "Index", "MemberId", "GroupId")
BROKER = """
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:{controller}
listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}
controller.listener.names=CONTROLLER
broker.session.timeout.ms=600000
log.dirs={directory}/kafka
log.index.size.max.bytes=4096
log.cleaner.enable=false
log.retention.ms=-1
message.max.bytes=262144
auto.create.topics.enable=false
group.initial.rebalance.delay.ms=0
offsets.commit.timeout.ms=60000
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
"""


def covers(versions, version):
  first, _, last = versions.replace("+", "-999").partition("-")
  return versions != "none" and int(first) <= version <= int(last or first)


class Message:
  def __init__(self, specification, version):
    self.top, self.version = specification, version
    self.is_flexible = covers(specification["flexibleVersions"], version)

  def fields(self, kind, field):
    common = {one["name"]: one["fields"] for one in self.top.get("commonStructs", ())}
    return [one for one in field.get("fields") or common[kind] if covers(one["versions"], self.version) and "tag" not in one]

  def encode(self, kind, field, scope):
    """`scope` has the values of all levels by their names. A list of structures that it lacks gets one element, and other fields their defaults."""
    value = scope.get(field["name"], {"null": None, "true": 1, "false": 0}.get(field.get("default"), field.get("default", "")))
    if kind in INTEGERS:
      return struct.pack(INTEGERS[kind], int(value or "0", 0) if isinstance(value, str) else value)
    if kind == "uuid":
      return value or bytes(16)
    if kind[0].isupper():
      return b"".join(self.encode(one["type"], one, scope) for one in self.fields(kind, field)) + bytes(self.is_flexible)
    if kind.startswith("[]"):
      value = [{}] if kind[2].isupper() and field["name"] not in scope else value
      data = b"".join(self.encode(kind[2:], field, {**scope, **(one if isinstance(one, dict) else {field["name"]: one})}) for one in value or ())
    else:
      data = value.encode() if isinstance(value, str) else value or b""
    count = -1 if value is None and covers(field.get("nullableVersions", "none"), self.version) else len(value or "")
    return (varint(count + 1) if self.is_flexible else struct.pack(">h" if kind == "string" else ">i", count)) + data

  def decode(self, kind, field, stream):
    if kind in INTEGERS:
      return stream.take(INTEGERS[kind])[0]
    if kind == "uuid":
      return stream.read(16)
    if kind[0].isupper():
      value = {one["name"]: self.decode(one["type"], one, stream) for one in self.fields(kind, field)}
      for _ in range(stream.count() + 1 if self.is_flexible else 0):
        stream.count()
        stream.read(stream.count() + 1)
      return value
    count = stream.count() if self.is_flexible else stream.take(">h" if kind == "string" else ">i")[0]
    if count < 0:
      tap.check(covers(field.get("nullableVersions", "none"), self.version), f"{field['name']} is null in {self.top['name']} {self.version}")
      return None
    if kind.startswith("[]"):
      return [self.decode(kind[2:], field, stream) for _ in range(count)]
    return stream.read(count).decode() if kind == "string" else stream.read(count)


class Side:
  """Kafka or the gateway. In requests and answers, names such as "member 2" stand for the ids that this side has drawn."""

  def __init__(self, port, specification):
    self.port, self.specification = port, specification
    self.connections, self.ids = {}, {}

  def name(self, kind, value):
    return next((name for name, known in self.ids.items() if known == value), None) or self.add_name(f"{kind} {len(self.ids)}", value)

  def add_name(self, name, value):
    self.ids[name] = value
    return name

  def resolve(self, value):
    if isinstance(value, dict):
      fields = {name: self.resolve(one) for name, one in value.items()}
      if "Producer" in fields:
        fields.update(zip(("ProducerId", "ProducerEpoch", "V3AndBelowProducerId", "V3AndBelowProducerEpoch"), 2 * fields["Producer"]))
      return fields
    if isinstance(value, list):
      return [self.resolve(one) for one in value]
    return value(self) if callable(value) else self.ids.get(value, value)

  def normalize(self, value, field=""):
    if isinstance(value, list):
      return sorted((self.normalize(one) for one in value), key=lambda one: [str(one.get(key)) for key in ORDER] if isinstance(one, dict) else one)
    if isinstance(value, dict):
      if "ProducerEpoch" in value and value["ProducerId"] >= 0:
        value["Producer"] = self.name("producer", (value.pop("ProducerId"), value.pop("ProducerEpoch")))
      return {name: self.normalize(one, name) for name, one in value.items() if name not in UNCOMPARED}
    if field in RANDOM and value and any(value) and value != "stranger":
      return self.name(RANDOM[field], value)
    if field == "Records":  # without the leader's epoch
      return value and value[:12] + bytes(4) + value[16:]
    return ERRORS.get(value, value) if field.endswith("ErrorCode") else value

  def send(self, api, version, fields, lane=0):
    """Returns a function that waits for the answer. Each lane is a connection."""
    request, response = (Message(self.specification(api + kind), version) for kind in ("Request", "Response"))
    connection = self.connections[lane] = self.connections.get(lane) or gateways.Connection(self.port)
    header = struct.pack(">hhih4s", request.top["apiKey"], version, 0, 4, b"test") + bytes(request.is_flexible)
    connection.send_frame(header + request.encode("Request", request.top, self.resolve(fields)))

    def receive():
      frame = connection.receive_frame()
      if frame is None:
        self.connections.pop(lane).socket.close()
        return {"ErrorCode": "closed"}
      stream = Response(frame[4 + (response.is_flexible and api != "ApiVersions"):])
      answer = response.decode("Response", response.top, stream)
      tap.equal(stream.read(), b"", f"the bytes after {api} {version}")
      return self.normalize(answer)

    return receive

  def ask(self, api, version, fields):
    """Like a client, repeat the request after a transient error."""
    return wait_for(lambda: not TRANSIENT.search(str(answer := self.send(api, version, fields)())) and answer, 120, f"an answer to {api} {fields}")


def find(answer, field):
  """All values of a field, at any depth."""
  if isinstance(answer, dict):
    return [answer[field]] if field in answer else find(list(answer.values()), field)
  return [value for one in answer for value in find(one, field)] if isinstance(answer, list) else []


def differences(theirs, ours, field=""):
  """(field, Kafka's value, the gateway's value). Beside an error, the other fields mean nothing."""
  if isinstance(theirs, dict) and isinstance(ours, dict):
    has_error = {theirs.get("ErrorCode"), ours.get("ErrorCode")} - {None, "OK"}
    return [one for name in (["ErrorCode"] if has_error else {**theirs, **ours}) for one in differences(theirs.get(name), ours.get(name), name)]
  if isinstance(theirs, list) and isinstance(ours, list) and len(theirs) == len(ours):
    return [one for pair in zip(theirs, ours) for one in differences(*pair, field)]
  return [(field, theirs, ours)] if theirs != ours else []


def is_listening(port):
  with socket.socket() as probe:
    return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def broker(jars, directory, port):
  settings, output = os.path.join(directory, "kafka.properties"), os.path.join(directory, "kafka.out")
  with open(settings, "w", encoding="utf-8") as text:
    text.write(BROKER.format(directory=directory, port=port, controller=port + 1))
  java = mortal(["java", *jvm.QUICK_START, "-Xmx512m", "-cp", jars, f"-Djava.io.tmpdir={directory}", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"])
  subprocess.run([*java, "kafka.tools.StorageTool", "format", "-t", "A" * 21 + "w", "-c", settings], check=True, stdout=subprocess.DEVNULL, timeout=300)
  with open(output, "wb") as out, subprocess.Popen([*java, "kafka.Kafka", settings], stdout=out, stderr=out) as process:
    try:
      wait_for(lambda: process.poll() is not None or is_listening(port), 300, "Kafka listens")
      tap.check(process.poll() is None, f"Kafka has ended: {jvm.read(output)}")
      yield
    finally:
      process.kill()


@contextlib.contextmanager
def running(spare_partitions):
  """Kafka's side and the gateway's. The cluster has one node, so that the ids of brokers agree."""
  jars = jvm.class_path()
  # A batch that is out of order waits for three election timeouts.
  settings = {"control": {"nodes": "1", "spare": str(spare_partitions)}, "dataplane": {"election_timeout_ms": "100", "heartbeat_ms": "20"}}
  with (zipfile.ZipFile(next(jar for jar in jars.split(":") if "/kafka-clients-" in jar)) as archive,
        gateways.running(("unused",), settings, nodes=1) as site, Daemons(site.nodes) as daemons, broker(jars, site.nodes.directory, site.port(1) + 1)):
    daemons.start()
    specification = functools.cache(lambda name: json.loads(re.sub(rb"(?m)^\s*//.*", b"", archive.read(f"common/message/{name}.json"))))
    gateway = Side(site.port(1), specification)
    gateway.ask("ListGroups", 0, {})  # move to the event loop of groups now: it learns of topics from other loops only later
    yield Side(site.port(1) + 1, specification), gateway
