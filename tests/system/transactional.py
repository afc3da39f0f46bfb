"""A transactional Kafka producer that sends single requests, each to a gateway of the test's choice."""

import collections
import io
import struct

from gateways import batch, patched
from tap import equal

PRODUCE, OFFSET_FETCH, INIT, ADD_PARTITIONS, ADD_OFFSETS, END, COMMIT_OFFSETS = 0, 9, 22, 24, 25, 26, 28
TRANSACTIONAL, ATTRIBUTES_AT = 0x10, 21
NO_TAGS = b"\0"
LOADING = 14
ERROR_AT = {INIT: 4, END: 4, COMMIT_OFFSETS: -5}  # in the responses by which a slow gateway asks for a repeat


def varint(value):
  return bytes([value & 0x7f | 0x80]) + varint(value >> 7) if value > 0x7f else bytes([value])


def text(value):
  value = value.encode() if isinstance(value, str) else value
  return varint(len(value) + 1) + value


def array(items):
  return varint(len(items) + 1) + b"".join(items)


def topic_with(topic, partitions):
  """A list of one topic. Each partition is encoded already."""
  return array([text(topic) + array(partitions) + NO_TAGS])


class Response(io.BytesIO):
  def take(self, layout):
    return struct.unpack(layout, self.read(struct.calcsize(layout)))

  def count(self):
    byte = self.read(1)[0]
    return byte - 1 if byte < 0x80 else (byte & 0x7f) + (self.count() + 1 << 7) - 1

  def text(self):
    return self.read(max(self.count(), 0)).decode()

  def enter_topic(self):
    """Skip to the partitions of the only topic, and return their number."""
    equal(self.count(), 1, "the topics of the response")
    self.text()
    return self.count()


class Producer:
  """With `bumping`, it speaks the protocol of KIP-890, where each transaction has its own epoch."""

  def __init__(self, site, name, bumping=False):
    self.site, self.name, self.bumping = site, name, bumping
    self.identity = (-1, -1)
    self.sequences = collections.Counter()
    self.node = 1
    self.connection = None  # if set, it carries all requests, and none is repeated

  def clone(self):
    twin = Producer(self.site, self.name, self.bumping)
    twin.identity, twin.sequences = self.identity, self.sequences.copy()
    return twin

  def ask(self, key, version, body):
    """Each request goes to the next gateway that runs."""
    def exchange(connection):
      connection.send_frame(struct.pack(">hhih", key, version, 0, -1) + NO_TAGS + body + NO_TAGS)
      return connection.receive_frame()[5:]

    if self.connection:
      return Response(exchange(self.connection))
    self.node = min((node for node in self.site.processes if node > self.node), default=min(self.site.processes))
    with self.site.connect(self.node) as connection:
      response = exchange(connection)
      must_repeat = key in ERROR_AT and struct.unpack_from(">h", response, ERROR_AT[key])[0] == LOADING
      return Response(exchange(connection) if must_repeat else response)

  def claim(self):
    return struct.pack(">qh", *self.identity)

  def adopt(self, error, *identity):
    if error == 0:
      self.identity, self.sequences = identity, collections.Counter()
    return error

  def init(self, timeout_ms=60000):
    """A producer that has an epoch asks for the next one."""
    return self.adopt(*self.ask(INIT, 4, text(self.name) + struct.pack(">i", timeout_ms) + self.claim()).take(">4xhqh"))

  def add(self, topic, *partitions):
    """The errors of the partitions, as a set."""
    response = self.ask(ADD_PARTITIONS, 3, text(self.name) + self.claim() + topic_with(topic, [struct.pack(">i", number) for number in partitions]))
    response.take(">i")
    return {response.take(">4xhx")[0] for _ in range(response.enter_topic())}

  def produce(self, topic, value, partition=0):
    """The error, and the offset."""
    data = patched(batch(value, producer=(*self.identity, self.sequences[topic, partition])), ATTRIBUTES_AT, ">h", TRANSACTIONAL)
    topics = topic_with(topic, [struct.pack(">i", partition) + text(data) + NO_TAGS])
    response = self.ask(PRODUCE, 12 if self.bumping else 9, text(self.name) + struct.pack(">hi", -1, 30000) + topics)
    response.enter_topic()
    error, offset = response.take(">4xhq")
    self.sequences[topic, partition] += error == 0
    return error, offset

  def send(self, topic, value, partition=0):
    """Add the partition if the protocol asks for that, and produce. Returns the first error."""
    return (0 if self.bumping else self.add(topic, partition).pop()) or self.produce(topic, value, partition)[0]

  def add_offsets(self, group):
    return self.ask(ADD_OFFSETS, 3, text(self.name) + self.claim() + text(group)).take(">4xh")[0]

  def commit_offset(self, group, topic, offset, metadata="", member=("", -1)):
    error = 0 if self.bumping else self.add_offsets(group)
    return error or self.claim_offset(group, topic, offset, metadata, member)

  def claim_offset(self, group, topic, offset, metadata="", member=("", -1)):
    """TxnOffsetCommit alone."""
    if not self.connection:
      self.node = self.site.coordinator(group) - 1
    topics = topic_with(topic, [struct.pack(">iqi", 0, offset, -1) + text(metadata) + NO_TAGS])
    response = self.ask(COMMIT_OFFSETS, 5 if self.bumping else 3,
                        text(self.name) + text(group) + self.claim() + struct.pack(">i", member[1]) + text(member[0]) + b"\0" + topics)
    response.take(">i")
    response.enter_topic()
    return response.take(">4xh")[0]

  def fetch_offset(self, group, topic, stable=True):
    """The error, the offset and its metadata, in partition 0."""
    self.node = self.site.coordinator(group) - 1
    response = self.ask(OFFSET_FETCH, 7, text(group) + topic_with(topic, [bytes(4)]) + bytes([stable]))
    response.take(">i")
    response.enter_topic()
    offset, metadata = response.take(">4xq4x")[0], response.text()
    return response.take(">h")[0], offset, metadata

  def end(self, commits):
    response = self.ask(END, 5 if self.bumping else 3, text(self.name) + self.claim() + bytes([commits]))
    return self.adopt(*response.take(">4xhqh")) if self.bumping else response.take(">4xh")[0]
