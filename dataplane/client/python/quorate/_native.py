"""Loads libquorate, declares what the package uses of its headers, and converts arguments for it."""

from __future__ import annotations

import ctypes
import functools
import os
from collections.abc import Callable, Iterable, Mapping
from ctypes import POINTER, c_bool, c_char_p, c_int, c_int32, c_size_t, c_uint32, c_uint64, c_void_p
from datetime import UTC, datetime, timedelta
from typing import Any, NamedTuple

from ._errors import ConfigError, LibraryError, error_of

Data = str | bytes | bytearray | memoryview
Headers = Mapping[str, Data] | Iterable[tuple[str, Data]]
Fields = tuple[bytes, bytes | None, tuple[tuple[tuple[bytes, bytes], ...], int, int] | None]  # value, key, and any headers, timestamp and partition or -1
Address = int | None  # of a handle
Setting = str | int | os.PathLike[str] | Iterable[str | int] | None

VERSION_NUMBER = 6000  # the oldest library that has the functions and structures below
TRANSACTION_ID_BYTES = 48
NOTICES = {0x100: "gained", 0x200: "revoked", 0x400: "lost"}  # by the flags of a record
EPOCH = datetime.fromtimestamp(0, UTC)


class Position(ctypes.Structure):
  _fields_ = [("size", c_size_t), ("partition", c_uint32), ("error", c_int32), ("next", c_uint64), ("start", c_uint64), ("end", c_uint64),
              ("skipped", c_uint64)]


class Part(ctypes.Structure):
  _fields_ = [("size", c_size_t), ("log", c_char_p), ("partition", c_uint32), ("offset", c_uint64), ("count", c_uint64)]


class Undecided(ctypes.Structure):
  _fields_ = [("size", c_size_t), ("id", c_char_p), ("name", c_char_p), ("log", c_char_p), ("partition", c_uint32), ("state", c_int32), ("offset", c_uint64),
              ("end", c_uint64), ("age_ns", c_uint64)]


class Holder(ctypes.Structure):
  _fields_ = [("size", c_size_t), ("epoch", c_uint64), ("name", c_char_p), ("lease_ms", c_uint32)]


class MachineStatus(ctypes.Structure):
  _fields_ = [("size", c_size_t), ("applied", c_uint64), ("end", c_uint64), ("snapshot", c_uint64), ("epoch", c_uint64), ("left_ns", c_uint64),
              ("unpublished_bytes", c_uint64)]


UNDECIDED_FN = ctypes.CFUNCTYPE(None, c_void_p, POINTER(Undecided))

# After "quorate_": the result, then the parameters.
FUNCTIONS: dict[str, tuple[type | None, ...]] = {
  "version_string": (c_char_p,),
  "reason": (c_char_p,),
  "config_create": (c_int, c_void_p),
  "config_set": (c_int, c_void_p, c_char_p, c_char_p),
  "config_destroy": (None, c_void_p),
  "connect_async": (c_int, c_void_p, c_void_p),
  "connect_wait": (c_int, c_void_p, c_int),
  "cluster_name": (c_char_p, c_void_p),
  "close": (None, c_void_p),
  "poll": (c_int, c_void_p, c_int),
  "fd": (c_int, c_void_p),
  "background_plan": (c_int, c_void_p),
  "writer_open": (c_int, c_void_p, c_char_p, c_void_p, c_void_p),
  "writer_close": (None, c_void_p),
  "writer_fence": (c_int, c_void_p, c_uint32, c_int, POINTER(c_uint64), POINTER(c_uint64)),
  "writer_lift_fence": (c_int, c_void_p, c_uint32, c_int),
  "writer_resume": (None, c_void_p),
  "writer_partitions": (c_int, c_void_p, c_int, POINTER(c_uint32)),
  "consumer_open": (c_int, c_void_p, c_char_p, c_void_p, c_void_p),
  "consumer_close": (None, c_void_p),
  "consumer_ready": (c_int, c_void_p, c_int),
  "consumer_log_id": (c_uint64, c_void_p),
  "consumer_partitions": (c_size_t, c_void_p),
  "consumer_position": (c_int, c_void_p, c_size_t, POINTER(Position)),
  "consumer_commit": (c_int, c_void_p, c_int),
  "consumer_leave": (c_int, c_void_p, c_int),
  "transactor_open": (c_int, c_void_p, c_void_p, c_void_p),
  "transactor_close": (None, c_void_p),
  "transactor_settle": (c_int, c_void_p, c_int),
  "transaction_begin": (c_int, c_void_p, c_int),
  "transaction_expect": (c_int, c_void_p, c_char_p, c_uint32, c_uint64, c_int),
  "transaction_hold_fence": (c_int, c_void_p, c_char_p, c_uint32, c_uint64, c_int),
  "transaction_consume": (c_int, c_void_p, c_void_p),
  "transaction_flush": (c_int, c_void_p, c_int),
  "transaction_id": (c_int, c_void_p, c_int, c_char_p),
  "transaction_commit": (c_int, c_void_p, c_int),
  "transaction_abort": (c_int, c_void_p),
  "transaction_keep_outcome": (None, c_void_p),
  "transaction_part": (c_int, c_void_p, c_size_t, POINTER(Part)),
  "transaction_outcome": (c_int, c_void_p, c_char_p, POINTER(c_int)),
  "transaction_state": (c_int, c_void_p, c_char_p, POINTER(c_int)),
  "trim": (c_int, c_void_p, c_char_p, c_uint32, c_uint64),
  "transaction_force": (c_int, c_void_p, c_char_p, c_char_p, c_uint32, c_int, POINTER(c_int)),
  "transactions_undecided": (c_int, c_void_p, UNDECIDED_FN, c_void_p),
  "election_open": (c_int, c_void_p, c_char_p, c_void_p, c_void_p),
  "election_close": (None, c_void_p),
  "election_campaign": (c_int, c_void_p, c_int, POINTER(c_uint64), POINTER(c_uint64)),
  "election_left_ns": (c_uint64, c_void_p),
  "election_await_loss": (c_int, c_void_p, c_int),
  "election_resign": (c_int, c_void_p, c_int),
  "election_observe": (c_int, c_void_p, c_int, POINTER(Holder)),
  "machine_open": (c_int, c_void_p, c_char_p, c_void_p, c_void_p),
  "machine_leave": (c_int, c_void_p, c_int),
  "machine_close": (None, c_void_p),
  "machine_sync": (c_uint64, c_void_p),
  "machine_set_timer": (c_int, c_void_p, c_uint64),
  "machine_reply": (c_int, c_void_p, c_char_p, c_size_t),
  "machine_refuse": (c_int, c_void_p, c_char_p, c_size_t),
  "machine_fail": (c_int, c_void_p, c_char_p),
  "machine_digest": (c_int, c_void_p, c_uint64),
  "machine_save": (c_int, c_void_p, c_char_p, c_size_t, c_int, POINTER(c_size_t)),
  "machine_end_save": (None, c_void_p, c_bool),
  "machine_fail_snapshot": (c_int, c_void_p, c_char_p),
  "machine_load": (c_int, c_void_p, c_int, c_void_p, POINTER(c_size_t)),
  "machine_request_snapshot": (None, c_void_p),
  "machine_status": (c_int, c_void_p, POINTER(MachineStatus)),
}
# These release the interpreter's lock. The others return sooner than another thread could use it.
_SLOW = ("connect_async", "poll", "close", "trim", "transaction_outcome", "transaction_state", "transaction_force", "transactions_undecided")


class Calls(NamedTuple):
  """The calls for each record, which native/calls.c has as built-in functions. Each takes the address of a handle, and returns the library's code."""

  # Takes a dict, the expected offset or None, and for each record its delivery and its three Fields. Adds the deliveries of the taken records to the dict,
  # by sequence, and notifies.
  send_records: Callable[..., int]
  # Takes that dict, the name of an attribute, another dict and a list. Removes each delivery that has a result from the first dict, and sets its attribute
  # to (partition, offset, None or the arguments of error_of). Appends the delivery to the list if it has failed, or if it is a key of the second dict.
  collect: Callable[[Address, dict[int, Any], str, dict[object, Any], list[Any]], int]
  # These two take a log's name, and the three Fields.
  transaction_send: Callable[..., int]
  emit: Callable[..., int]
  # Takes a limit, the class Record, and two lists. Appends records to the first, and (flags, partition, offset) of notices to the second.
  fetch: Callable[[Address, int, type, list[Any], list[tuple[int, int, int]]], int]
  mark: Callable[[Address, int, int], int]
  # Takes a dict, an outcome, a command, its sender and its sequence. Adds the outcome to the dict, by ticket.
  submit: Callable[[Address, dict[int, Any], Any, bytes, bytes | None, int], int]
  # Likewise for a query, which has no sender.
  query: Callable[[Address, dict[int, Any], Any, bytes], int]
  # Appends (kind, error, data, ticket, offset, time_ns, epoch, wants_reply, version) to the list.
  next_event: Callable[[Address, list[Any]], int]
  notify: Callable[[Address, int], int]


@functools.cache
def library() -> ctypes.CDLL:
  bundled = os.path.join(os.path.dirname(__file__), "libquorate.so.0")  # in a wheel of scripts/wheel
  path = os.environ.get("QUORATE_LIBRARY") or (bundled if os.path.exists(bundled) else "libquorate.so.0")
  advice = "install the libquorate0 of this package's release or a later one, or set QUORATE_LIBRARY to the path of libquorate.so.0"
  try:
    quick, slow = ctypes.PyDLL(path), ctypes.CDLL(path)
  except OSError as error:
    raise LibraryError(f"cannot load libquorate ({error}): {advice}") from None
  if not all(hasattr(quick, f"quorate_{name}") for name in ("version", "python_function", *FUNCTIONS)) or quick.quorate_version() < VERSION_NUMBER:
    raise LibraryError(f"{path} is too old, or is not libquorate: {advice}")
  for name, (result, *parameters) in FUNCTIONS.items():
    function = getattr(slow if name in _SLOW else quick, f"quorate_{name}")
    function.restype, function.argtypes = result, parameters
    setattr(quick, f"quorate_{name}", function)
  return quick


@functools.cache
def calls() -> Calls:
  find = library().quorate_python_function
  find.restype, find.argtypes = ctypes.py_object, [c_char_p]
  try:
    return Calls(*(find(name.encode()) for name in Calls._fields))
  except ValueError:  # from a NULL result
    raise LibraryError("libquorate does not find CPython's functions in this process: use CPython, and load an embedded one with RTLD_GLOBAL") from None


def library_version() -> str:
  """The version of the loaded libquorate, such as "1.2.3"."""
  return str(library().quorate_version_string(), "ascii")


def reason() -> str:
  return str(library().quorate_reason(), "utf-8", "replace")


def check(code: int) -> None:
  if code:
    raise error_of(code, reason())


def to_bytes(data: Data) -> bytes:
  if isinstance(data, bytes):
    return data
  try:
    return data.encode() if isinstance(data, str) else memoryview(data).tobytes()  # bytes(5) would be five zeros
  except TypeError:
    raise TypeError(f"a value, key, header or command must be bytes or a str, not {type(data).__name__}") from None


def _to_header(pair: tuple[Data, Data]) -> tuple[bytes, bytes]:
  if not isinstance(pair, (tuple, list)) or len(pair) != 2:
    raise TypeError("headers must be a dict, or a list of (name, value)")
  name, data = pair
  return name.encode("utf-8", "surrogateescape") if isinstance(name, str) else to_bytes(name), to_bytes(data)


def to_fields(value: Data, key: Data | None = None, headers: Headers | None = None, timestamp: datetime | int | None = None, partition: int = -1) -> Fields:
  pairs: tuple[tuple[bytes, bytes], ...] = ()
  if headers:
    items = headers.items() if isinstance(headers, (dict, Mapping)) else headers  # The test for a dict is the faster one.
    pairs = tuple(map(_to_header, items))
  rest = (pairs, 0 if timestamp is None else to_ns(timestamp), partition) if pairs or timestamp is not None or partition >= 0 else None
  return to_bytes(value), None if key is None else to_bytes(key), rest


def to_ns(time: datetime | int) -> int:
  """Nanoseconds since 1970. A datetime without a zone is local time, as elsewhere in Python."""
  ns = (time.astimezone(UTC) - EPOCH) // timedelta(microseconds=1) * 1000 if isinstance(time, datetime) else time
  if not isinstance(ns, int) or not 0 <= ns < 1 << 63:
    raise ConfigError(f"invalid time {time!r}: use a datetime from 1970 to 2262, or an int of nanoseconds since 1970")
  return ns


def to_int(name: str, number: int) -> int:
  if not hasattr(number, "__index__"):
    raise TypeError(f"{name} must be an int, not {type(number).__name__}")
  return number.__index__()


def to_unsigned(name: str, number: int, bits: int) -> int:
  if not 0 <= (number := to_int(name, number)) < 1 << bits:  # ctypes would wrap it
    raise ConfigError(f"invalid {name} {number}: use one from 0 to 2**{bits} - 1")
  return number


def to_text(name: str, value: Setting) -> bytes:
  """A setting as the library spells it. The messages omit the value, which may be a secret."""
  if isinstance(value, bool):
    return b"yes" if value else b"no"
  if isinstance(value, (str, bytes, os.PathLike)):
    text = os.fsencode(value)
  elif isinstance(value, Iterable):
    text = b",".join(to_text(name, item) for item in value)
    if not text:
      raise ConfigError(f"{name} is empty: name at least one item, or omit it")
  else:
    text = b"" if value is None else str(value).encode()
  if b"\0" in text:
    raise ConfigError(f"{name} contains a NUL character: remove it")
  return text


def to_list(settings: Mapping[str, Setting]) -> "ctypes.Array[c_char_p]":
  """Name, value, name, value, ..., NULL."""
  texts = [to_text(name, text) for name, value in settings.items() if value is not None for text in (name, value)]
  return (c_char_p * (len(texts) + 1))(*texts)
