"""libquorate's transactions without the binding's thread, for tests that choose the moment at which a client falls silent.

A Client sends and receives only inside its calls. So a client that nobody calls any more is dead, as far as the nodes can tell.
"""

import ctypes
import functools
import os
import sys
import time
from ctypes import byref, c_char_p, c_int, c_size_t, c_uint32, c_uint64, c_void_p

import tap
from cluster import wait_for, wait_for_data

sys.path.insert(0, os.path.join(tap.SOURCE, "dataplane", "client", "python"))

from quorate._errors import Code  # noqa: E402
from quorate._native import Position, Undecided, to_list  # noqa: E402

STATES = ("open", "prepared", "committed", "aborted", "forgotten")


class Record(ctypes.Structure):
  _fields_ = [("size", c_size_t), ("value", c_char_p), ("value_bytes", c_size_t), ("key", c_char_p), ("key_bytes", c_size_t), ("headers", c_void_p),
              ("header_count", c_size_t), ("timestamp_ns", c_uint64), ("flags", c_uint32), ("partition", c_uint32), ("offset", c_uint64),
              ("append_time_ns", c_uint64), ("count", c_uint64)]


@functools.cache
def library():
  loaded = ctypes.CDLL(os.path.join(tap.BUILD, "dataplane", "client", "libquorate.so.0"))
  loaded.quorate_reason.restype = c_char_p
  return loaded


class Refused(tap.Failure):
  def __init__(self, code):
    self.name = Code(code).name
    super().__init__(f"{self.name}: {library().quorate_reason().decode()}")


def call(name, *arguments):
  code = getattr(library(), f"quorate_{name}")(*(word.encode() if isinstance(word, str) else word for word in arguments))
  if code != 0:
    raise Refused(code)


def create(name, *arguments):
  handle = c_void_p()
  call(name, *arguments, byref(handle))
  return handle


def refusal(names, action, *arguments):
  """The action fails with this error, or one of a set. Returns the reason."""
  try:
    action(*arguments)
  except Refused as refused:
    tap.check(refused.name in ({names} if isinstance(names, str) else names), f"{refused}, expected {names}")
    return str(refused)
  raise tap.Failure(f"success, expected {names}")


class Client:
  def __init__(self, endpoints, name, **settings):
    config = create("config_create")
    for key, value in {"endpoints": endpoints, "cluster": name, "timeout_ms": 60000, **settings}.items():
      call("config_set", config, key, str(value))
    self.handle = create("connect_config", config)
    library().quorate_config_destroy(config)

  def __enter__(self):
    return self

  def __exit__(self, *_):
    library().quorate_close(self.handle)

  def consumer(self, log, **settings):
    return create("consumer_open", self.handle, log, to_list(settings))

  def read(self, log, **settings):
    """The values up to the end, and the end of the first partition read. A consumer waits for undecided transactions."""
    consumer, position = self.consumer(log, **settings), Position(ctypes.sizeof(Position))
    try:
      values = [value for batch in iter(lambda: fetch(consumer, 512, -1), []) for value in batch]
      call("consumer_position", consumer, c_size_t(0), byref(position))
      return values, position.next
    finally:
      library().quorate_consumer_close(consumer)

  def values(self, log, **settings):
    return self.read(log, **settings)[0]

  def end(self, place):
    """The offset after the last record, decided or not."""
    log, partition = partition_of(place)
    return self.read(log, partitions=partition, isolation="uncommitted", last=1)[1]

  def undecided(self):
    """(id, log, partition, state) of each part."""
    parts = []

    @ctypes.CFUNCTYPE(None, c_void_p, ctypes.POINTER(Undecided))
    def each(_, part):
      parts.append((part[0].id.decode(), part[0].log.decode(), part[0].partition, STATES[part[0].state]))

    call("transactions_undecided", self.handle, each, None)
    return sorted(parts)

  def ask(self, question, *arguments):
    """`question` is outcome, state or force."""
    state = c_int()
    call(f"transaction_{question}", self.handle, *arguments, byref(state))
    return STATES[state.value]


def connect(nodes, **settings):
  """A client with the cluster's key, if there is one."""
  if os.path.exists(nodes.key_file) and "credentials" not in settings:
    settings["key_file"] = nodes.key_file
  return Client(nodes.endpoints(), nodes.name, **settings)


def fetch(consumer, most, timeout_ms):
  records, count = (Record * most)(), c_size_t()
  records[0].size = ctypes.sizeof(Record)
  call("consumer_fetch", consumer, records, c_size_t(most), timeout_ms, byref(count))
  return [ctypes.string_at(c_void_p.from_buffer(record, Record.value.offset), record.value_bytes).decode() for record in records[:count.value]]


def partition_of(place):
  """A place is a log's name for its partition 0, or (log, partition)."""
  return (place, 0) if isinstance(place, str) else place


class Transactor:
  def __init__(self, client, **settings):
    self.client = client
    self.handle = create("transactor_open", client.handle, to_list(settings))

  def do(self, verb, *arguments):
    call(f"transaction_{verb}", self.handle, *arguments, -1)

  def send(self, place, value, offset=None):
    log, partition = partition_of(place)
    self.do("send", log, byref(Record(ctypes.sizeof(Record), value.encode(), len(value), flags=1 if offset is None else 5,
                                      partition=partition, offset=offset or 0)))

  def begin(self, value, *places):
    """Begin a transaction with this record for each place. Returns its id."""
    self.do("begin")
    for place in places:
      self.send(place, value)
    return self.id()

  def id(self):
    text = ctypes.create_string_buffer(48)
    call("transaction_id", self.handle, -1, text)
    return text.value.decode()

  def commit(self, value, *places):
    name = self.begin(value, *places)
    self.do("commit")
    call("transactor_settle", self.handle, -1)
    return name

  def stream(self, value, *places):
    """Leave the transaction open, with durable records."""
    name = self.begin(value, *places)
    self.do("flush")
    return name

  def abort(self):
    call("transaction_abort", self.handle)
    call("transactor_settle", self.handle, -1)

  def prepare(self):
    """Give the client one turn to send PREPARE, and none for marks. The sessions must be open already.

    On a busy machine a part can fail to arrive, and the silent client does not repeat that part.
    """
    refusal("AGAIN", call, "transaction_commit", self.handle, 0)
    call("poll", self.client.handle, 0)

  def leave_prepared(self, reader, value, *places):
    """Leave a transaction whose parts are all durable, without marks. Returns its id, and the time of its PREPARE.

    An attempt that misses a part aborts, and leaves only aborted records with this value.
    """
    for _ in range(5):
      ends = {place: reader.end(place) for place in places}
      name, start = self.begin(value, *places), time.monotonic()
      self.prepare()

      def missing(ends=ends):
        return [place for place, end in ends.items() if reader.end(place) == end]

      wait_for(lambda start=start: not missing() or time.monotonic() > start + 3, 60, "the parts")
      if not missing() or reader.ask("outcome", name) == "committed":  # The question decides the transaction.
        return name, start
      tap.check(lacking := missing(), "a transaction aborted although all its parts are durable")
      tap.diag(f"no part arrived at {lacking}")
      refusal("ABORTED", self.do, "commit")
      library().quorate_transaction_keep_outcome(self.handle)  # Resolvers may have expired the sessions of the old id.
      self.stream(value, *places)  # This opens the sessions of the new id.
      self.abort()
    raise tap.Failure("every attempt missed a part")


def abandon(nodes, value, *places):
  """A client dies when it has sent all parts, and the nodes commit them. Returns how long a reader has waited for that."""
  logs = {partition_of(place)[0] for place in places}
  with connect(nodes) as reader, connect(nodes) as dead:
    transactor = Transactor(dead)
    transactor.commit("first", *places)
    name, start = transactor.leave_prepared(reader, value, *places)
    wait_for_data(lambda: sum(reader.values(log).count(value) for log in logs) == len(places), 60, "the records of a dead client")
    waited_s = time.monotonic() - start
    wait_for_data(lambda: reader.ask("state", name) == "committed" and not reader.undecided(), 60, "nothing undecided")
  return waited_s
