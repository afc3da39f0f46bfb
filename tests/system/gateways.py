"""quorate-kafka beside the nodes of a test's cluster, and a connection that sends it single requests.

The requests and batches are encoded by Debian's python3-kafka, so these tests run with Debian's Python.
"""

import contextlib
import io
import os
import re
import socket
import struct
import subprocess
import time

from kafka.protocol.admin import SaslAuthenticateRequest, SaslHandShakeRequest
from kafka.protocol.api import RequestHeader
from kafka.protocol.commit import GroupCoordinatorRequest
from kafka.protocol.fetch import FetchRequest
from kafka.protocol.metadata import MetadataRequest
from kafka.protocol.offset import OffsetRequest
from kafka.protocol.produce import ProduceRequest
from kafka.record.default_records import DefaultRecordBatchBuilder
from kafka.record.memory_records import MemoryRecords
from kafka.record.util import calc_crc32c

import tap
from cluster import Problem, mortal, wait_for, wait_for_data
from tap import equal

NO_PRODUCER = (-1, -1, -1)
NOT_LEADER = 6


def as_librdkafka(connection, version=b"2.16.0"):
  connection.send_frame(struct.pack(">hhih", 18, 3, 0, -1) + b"\0\x0blibrdkafka" + bytes([len(version) + 1]) + version + b"\0")  # ApiVersions
  connection.receive_frame()
  return connection


class Gateways:
  def __init__(self, nodes, flags=(), loops=3):
    """Consecutive connections go to different loops. `loops=None` leaves their number to the gateway."""
    self.nodes, self.flags, self.loops = nodes, flags, loops
    self.credentials = None  # the name and the password with which `connect` authenticates
    self.processes = {}
    with open(nodes.config, encoding="utf-8") as config:
      text = config.read()
    for node in nodes.nodes:
      text = text.replace(f"[node {node}]\n", f"[node {node}]\nkafka = {self.host(node)}:{self.port(node)}\n")
    with open(nodes.config, "w", encoding="utf-8") as config:
      config.write(text)

  def host(self, _):
    return "127.0.0.1"

  def port(self, node):
    return self.nodes.ports + 16 * (node - 1) + 12

  def bootstrap(self):
    return ",".join(f"{self.host(node)}:{self.port(node)}" for node in self.nodes.nodes)

  def command(self, *arguments):
    loops = ("--loops", str(self.loops)) if self.loops else ()
    return [f"{self.nodes.build}/control/quorate-kafka", "--config", self.nodes.config, "--initial-rebalance-delay=0", *loops, *self.flags, *arguments]

  def output(self, node):
    with open(os.path.join(self.nodes.directory, f"kafka-{node}.out"), encoding="utf-8") as output:
      return output.read()

  def is_ready(self, node):
    if self.processes[node].poll() is not None:
      raise Problem(f"gateway {node} has ended: {self.output(node)}")
    return " ready at " in self.output(node)

  def start(self, *nodes):
    """Start these gateways, or all, and wait until each that runs knows the others."""
    for node in nodes or self.nodes.nodes:
      with open(os.path.join(self.nodes.directory, f"kafka-{node}.out"), "wb") as output:
        self.processes[node] = subprocess.Popen(mortal(self.command("--node", str(node))), stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    for node in self.processes:
      wait_for(lambda node=node: self.is_ready(node), 60, f"gateway {node} ready")
    self.wait_agreed()

  def brokers(self, node):
    with self.connect(node) as connection:
      return {broker[0] for broker in connection.ask(MetadataRequest[1]([])).brokers}

  def wait_agreed(self):
    self.nodes.wait_everywhere(lambda node: self.brokers(node) == set(self.processes), "the gateways agree on who runs", self.processes)

  def kill(self, node):
    process = self.processes.pop(node)
    process.kill()
    process.wait(60)

  def stop(self):
    """SIGTERM to all. Each must end cleanly, so a crash during a test fails it."""
    processes, self.processes = self.processes, {}
    for process in processes.values():
      process.terminate()
    for node, process in processes.items():
      equal(process.wait(60), 0, f"the status of gateway {node}, which said {self.output(node)!r}")

  def __enter__(self):
    try:
      self.start()
    except BaseException:
      self.kill_all()
      raise
    return self

  def __exit__(self, kind, *_):
    try:
      if kind is None:
        self.stop()
    finally:
      self.kill_all()

  def kill_all(self):
    for node in list(self.processes):
      self.kill(node)

  def connect(self, node=1):
    connection = Connection(self.port(node))
    if self.credentials:
      equal(connection.authenticate("PLAIN", "\0".join(("", *self.credentials)).encode()).error_code, 0, "the login")
    return connection

  def ask_node(self, node, command):
    """The answer of the node's administration socket, and its descriptors."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as admin:
      admin.settimeout(60)
      admin.connect(f"{self.nodes.directory}/run/admin-node{node}.sock")
      admin.send(command.encode())
      return socket.recv_fds(admin, 1 << 16, 1)[:2]

  def lent_bytes(self, node):
    total, item = 0, [b"0"]
    while item:
      answer = self.ask_node(node, f"figures {node} {int(item[0])}")[0]
      total, item = total + sum(map(int, re.findall(rb"\blent_bytes (\d+)", answer))), re.findall(rb"\nnext (\d+)", answer)
    return total

  def coordinator(self, group):
    """The node, which is also the broker's id."""
    with self.connect(min(self.processes)) as connection:
      return connection.ask(GroupCoordinatorRequest[0](group)).coordinator_id


@contextlib.contextmanager
def running(logs, settings=None, **options):
  with tap.small_cluster(settings, logs=logs, **options) as nodes:
    gateways = Gateways(nodes)
    nodes.start()
    nodes.leader(logs[0].partition(":")[0])
    with gateways:
      yield gateways


def batch(*values, producer=NO_PRODUCER, compression=0, times_ms=None, key=None, headers=()):
  """`producer` is its id, its epoch and the first sequence."""
  builder = DefaultRecordBatchBuilder(2, compression, False, *producer, 1 << 30)
  for delta, value in enumerate(values):
    builder.append(delta, times_ms[delta] if times_ms else int(time.time() * 1000), key, value, list(headers))
  return bytes(builder.build())


def patched(data, at, layout, *values):
  """A batch with other bytes at a position, and a checksum that holds."""
  data = bytearray(data)
  struct.pack_into(layout, data, at, *values)
  struct.pack_into(">I", data, 17, calc_crc32c(bytes(data[21:])))
  return bytes(data)


def records_of(data):
  """(offset, value) of each record in the batches of a response."""
  batches = MemoryRecords(data)
  return [(record.offset, record.value) for one in iter(batches.next_batch, None) for record in one]


class Connection:
  def __init__(self, port, host="127.0.0.1"):
    self.socket = socket.create_connection((host, port), 60)
    self.expected = []

  def __enter__(self):
    return self

  def __exit__(self, *_):
    self.socket.close()

  def send_frame(self, frame):
    self.socket.sendall(struct.pack(">i", len(frame)) + frame)

  def receive_frame(self):
    """None: the gateway has closed the connection."""
    data, size = bytearray(), None
    while len(data) < 4 + (size or 0):
      try:
        more = self.socket.recv(4 + (size or 0) - len(data))
      except ConnectionResetError:
        return None
      if not more:
        return None
      data += more
      size = struct.unpack_from(">i", data)[0] if len(data) >= 4 else None
    return bytes(data[4:])

  def send(self, request):
    header = RequestHeader(request, len(self.expected), "test")
    self.send_frame(header.encode() + request.encode())
    if request.expect_response():
      self.expected.append((header.correlation_id, request.RESPONSE_TYPE))

  def receive(self):
    correlation, kind = self.expected.pop(0)
    frame = self.receive_frame()
    tap.check(frame is not None, "the gateway has closed the connection")
    stream = io.BytesIO(frame)
    equal(struct.unpack(">i", stream.read(4))[0], correlation, "the correlation id")
    response = kind.decode(stream)
    equal(stream.read(), b"", "the bytes after the response")
    return response

  def ask(self, request):
    self.send(request)
    return self.receive()

  def authenticate(self, mechanism, message):
    """The response to the mechanism's first message."""
    equal(self.ask(SaslHandShakeRequest[1](mechanism)).error_code, 0, "the handshake")
    return self.ask(SaslAuthenticateRequest[1](message))

  def send_produce(self, topic, data, partition=0, acks=-1):
    self.send(ProduceRequest[7](None, acks, 30000, [(topic, [(partition, data)])]))

  def receive_produce(self):
    """The error, and the offset."""
    return tuple(self.receive().topics[0][1][0][1:3])

  def produce(self, topic, data, **options):
    self.send_produce(topic, data, **options)
    return self.receive_produce()

  def send_fetch(self, topic, offsets, wait_ms=0, max_bytes=1 << 20, partition_bytes=1 << 20):
    """`offsets` maps partitions to offsets."""
    self.send(FetchRequest[6](-1, wait_ms, 1, max_bytes, 0, [(topic, [(partition, offset, -1, partition_bytes) for partition, offset in offsets.items()])]))

  def receive_fetch(self):
    """By partition: the error, the high watermark, and the batches."""
    return {row[0]: (row[1], row[2], row[-1]) for row in self.receive().topics[0][1]}

  def fetch(self, topic, offset, partition=0, **options):
    """The first response that knows the partition. A busy gateway may answer before it does."""

    def answer():
      self.send_fetch(topic, {partition: offset}, **options)
      error, end, data = self.receive_fetch()[partition]
      return (error, end, data) if error not in (0, NOT_LEADER) or data or not error and end == offset else None

    return wait_for_data(answer, 60, f"a fetch of {topic} at {offset}")

  def read(self, topic, end, partition=0):
    """The values before `end`."""
    values = []
    while len(values) < end:
      error, _, data = self.fetch(topic, len(values), partition)
      tap.check(error == 0 and data, f"error {error} or no records at offset {len(values)}")
      values += [value for _, value in records_of(data)]
    return values

  def search(self, topic, time_ms, partition=0):
    """The error, the timestamp and the offset."""
    return tuple(self.ask(OffsetRequest[2](-1, 0, [(topic, [(partition, time_ms)])])).topics[0][1][0][1:4])
