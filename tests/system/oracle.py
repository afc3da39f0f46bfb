"""Three Apache Kafka brokers beside three gateways. Both sides get each request, and their answers are compared.

The codec follows the specifications in Kafka's own jar, so it shares nothing with the gateway's table of messages.
"""

import contextlib
import functools
import json
import re
import struct
import zipfile

import jvm
import sites
import tap
from cluster import Timeout, wait_for
from transactional import Response, varint

INTEGERS = {"bool": ">?", "int8": ">b", "int16": ">h", "int32": ">i", "int64": ">q"}
ERRORS = {78: "OFFSET_NOT_AVAILABLE"} | {
    int(code): name for name, code in re.findall(r"KAFKA_(\w+) = (-?\d+),", jvm.read(f"{tap.SOURCE}/control/shared/kafka/protocol/messages.h"))}
TRANSIENT = re.compile("LEADER_NOT_AVAILABLE|NOT_LEADER_OR_FOLLOWER|COORDINATOR_(LOAD|NOT)|NOT_COORDINATOR|CONCURRENT_TRANSACTIONS|OFFSET_NOT_AVAILABLE")
UNCOMPARED = {"ErrorMessage", "ClusterId", "TransactionStartTimeMs"}
RANDOM = {"MemberId": "member", "Leader": "member", "TopicId": "topic"}  # fields whose values each side draws for itself
ORDER = ("Name", "Topic", "PartitionIndex", "Index", "MemberId", "GroupId", "NodeId")
BROKER_IDS = {"NodeId", "BrokerId", "LeaderId", "ControllerId", "ReplicaNodes", "IsrNodes", "OfflineReplicas"}
PARTITION_FIELDS = {"Produce": ("Name", "Index"), "Fetch": ("Topic", "Partition"), "ListOffsets": ("Name", "PartitionIndex"),
                    "DeleteRecords": ("Name", "PartitionIndex")}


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
      if kind == field["type"] and "nullableVersions" in field and stream.take(">b")[0] < 0:
        return None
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


def order_of(element):
  return [str(element.get(key)) for key in ORDER] if isinstance(element, dict) else element


class Side:
  """A client of one site. In requests and answers, names such as "member 2" stand for the ids that this side has drawn.

  The sides place leaders differently, so answers call a broker either "victim", if a fault is meant for it, or "other".
  """

  def __init__(self, site, specification):
    self.site, self.specification = site, specification
    self.nodes, self.victim = list(sites.NODES), None  # requests go only to `nodes`
    self.connections, self.ids = {}, {}
    self.latest = None  # the latest answer, before it was normalized

  def disconnect(self):
    while self.connections:
      self.connections.popitem()[1].socket.close()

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
      return sorted((self.normalize(one, field) for one in value), key=order_of)
    if isinstance(value, dict):
      value = dict(value)
      if "Host" in value:
        value["Host"] = value["Host"] == self.site.host(value.get("NodeId", value.get("BrokerId")))
      if field == "TopicPartitions":  # an assignor may choose any partitions
        value["Partitions"] = len(value["Partitions"])
      if "ProducerEpoch" in value and value["ProducerId"] >= 0:
        value["Producer"] = self.name("producer", (value.pop("ProducerId"), value.pop("ProducerEpoch")))
      return {name: self.normalize(one, name) for name, one in value.items() if name not in UNCOMPARED}
    if field in RANDOM and value and any(value) and value != "stranger":
      return self.name(RANDOM[field], value)
    if field in BROKER_IDS and value in sites.NODES:
      return "victim" if value == self.victim and (field != "ControllerId" or value not in self.nodes) else "other"
    if field == "SessionId":
      return "open" if value else "none"
    if field == "ClientHost":
      return value.replace(self.site.NETWORK, "")
    if field == "Records":  # without the leader's epoch
      return value and value[:12] + bytes(4) + value[16:]
    return ERRORS.get(value, value) if field.endswith("ErrorCode") else value

  def coordinator(self, key, kind=0):
    def found():
      self.ask("FindCoordinator", 1, {"Key": key, "KeyType": kind})
      return self.latest["ErrorCode"] or self.latest["NodeId"] in self.nodes

    wait_for(found, 120, f"a coordinator of {key}")
    return self.latest["NodeId"]

  def route(self, api, fields):
    """The broker to which a client would send the request, or None if any will do."""
    if api in PARTITION_FIELDS:
      topic, index = (fields.get(name, 0) for name in PARTITION_FIELDS[api])
      self.send("Metadata", 4, {"Name": topic, "AllowAutoTopicCreation": 0})()
      return dict(zip(find(self.latest, "PartitionIndex"), find(self.latest, "LeaderId"))).get(index)
    if re.search("Group|Heartbeat|Offset[CDF]", api):
      return self.coordinator(fields["GroupId"])
    if re.search("Txn|Transactions|InitProducerId", api) and fields["TransactionalId"]:
      return self.coordinator(fields["TransactionalId"], 1)
    return None

  def send(self, api, version, fields, lane=0, node=None):
    """Returns a function that waits for the answer. Each lane has its own connections."""
    request, response = (Message(self.specification(api + kind), version) for kind in ("Request", "Response"))
    node = node or self.route(api, fields)
    key = (lane, node if node in self.nodes else self.nodes[0])
    if key not in self.connections:
      self.connections[key] = self.site.connect(key[1])
      self.send("Heartbeat", 0, {}, *key)()  # move to the gateway's loop of groups now: it learns of topics from other loops only later
    connection = self.connections[key]
    header = struct.pack(">hhih4s", request.top["apiKey"], version, 0, 4, b"test") + bytes(request.is_flexible)
    connection.send_frame(header + request.encode("Request", request.top, self.resolve(fields)))

    def receive():
      frame = connection.receive_frame()
      if frame is None:
        self.connections.pop(key).socket.close()
        return {"ErrorCode": "closed"}
      stream = Response(frame[4 + (response.is_flexible and api != "ApiVersions"):])
      self.latest = response.decode("Response", response.top, stream)
      tap.equal(stream.read(), b"", f"the bytes after {api} {version}")
      return self.normalize(self.latest)

    return receive

  def ask(self, api, version, fields, node=None):
    """Like a client, repeat the request after a transient error."""
    try:
      return wait_for(lambda: not TRANSIENT.search(str(answer := self.send(api, version, fields, node=node)())) and answer, 120, api)
    except Timeout as timeout:
      raise Timeout(f"{timeout}; {type(self.site).__name__} says {self.latest}") from None


def find(answer, field):
  """All values of a field, at any depth."""
  if isinstance(answer, dict):
    return [answer[field]] if field in answer else find(list(answer.values()), field)
  return [value for one in answer for value in find(one, field)] if isinstance(answer, list) else []


def differences(theirs, ours, field=""):
  """(field, Kafka's value, the gateway's value). Beside most errors, the other fields mean nothing."""
  if isinstance(theirs, dict) and isinstance(ours, dict):
    has_error = {theirs.get("ErrorCode"), ours.get("ErrorCode")} - {None, "OK", "LEADER_NOT_AVAILABLE"}
    return [one for name in (["ErrorCode"] if has_error else {**theirs, **ours}) for one in differences(theirs.get(name), ours.get(name), name)]
  if isinstance(theirs, list) and isinstance(ours, list) and len(theirs) == len(ours):
    return [one for pair in zip(theirs, ours) for one in differences(*pair, field)]
  return [(field, theirs, ours)] if theirs != ours else []


@contextlib.contextmanager
def running():
  """Kafka's side and the gateways'."""
  jar = next(jar for jar in jvm.class_path().split(":") if "/kafka-clients-" in jar)
  with zipfile.ZipFile(jar) as archive, sites.Kafka() as theirs, sites.Quorate() as ours:
    specification = functools.cache(lambda name: json.loads(re.sub(rb"(?m)^\s*//.*", b"", archive.read(f"common/message/{name}.json"))))
    yield Side(theirs, specification), Side(ours, specification)
