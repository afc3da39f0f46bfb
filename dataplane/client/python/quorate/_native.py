"""Loads libquorate, declares what the package uses of its headers, and converts arguments for it."""

from __future__ import annotations

import ctypes
import functools
import os
from collections.abc import Iterable, Mapping
from ctypes import POINTER, c_bool, c_char_p, c_int, c_int32, c_size_t, c_uint32, c_uint64, c_void_p
from datetime import UTC, datetime, timedelta

from ._errors import ConfigError, LibraryError, error_of

Data = str | bytes | bytearray | memoryview
Setting = str | int | os.PathLike[str] | Iterable[str | int] | None

VERSION_NUMBER = 5000  # the oldest library that has the functions and structures below
RECORD_PARTITION = 1
RECORD_OPAQUE = 2
RECORD_OFFSET = 4
TRANSACTION_ID_BYTES = 48
NOTICES = {0x100: "gained", 0x200: "revoked", 0x400: "lost"}  # by the flags of a record
EPOCH = datetime.fromtimestamp(0, UTC)


class Header(ctypes.Structure):
  _fields_ = [("name", c_char_p), ("name_bytes", c_size_t), ("value", c_char_p), ("value_bytes", c_size_t)]


class Record(ctypes.Structure):
  _fields_ = [("size", c_size_t), ("value", c_char_p), ("value_bytes", c_size_t), ("key", c_char_p), ("key_bytes", c_size_t), ("headers", POINTER(Header)),
              ("header_count", c_size_t), ("timestamp_ns", c_uint64), ("flags", c_uint32), ("partition", c_uint32), ("offset", c_uint64),
              ("append_time_ns", c_uint64), ("count", c_uint64)]


class Result(ctypes.Structure):
  _fields_ = [("size", c_size_t), ("sequence", c_uint64), ("offset", c_uint64), ("partition", c_uint32), ("error", c_int32), ("in_doubt", c_uint64),
              ("batch_left", c_uint64)]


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


class Command(ctypes.Structure):
  _fields_ = [("size", c_size_t), ("data", c_char_p), ("size_bytes", c_size_t), ("sender", c_char_p), ("sequence", c_uint64)]


class Event(ctypes.Structure):
  _fields_ = [("size", c_size_t), ("kind", c_int32), ("error", c_int32), ("data", c_void_p), ("size_bytes", c_size_t), ("ticket", c_uint64),
              ("offset", c_uint64), ("time_ns", c_uint64), ("epoch", c_uint64), ("wants_reply", c_bool)]


class MachineStatus(ctypes.Structure):
  _fields_ = [("size", c_size_t), ("applied", c_uint64), ("end", c_uint64), ("snapshot", c_uint64), ("epoch", c_uint64), ("left_ns", c_uint64),
              ("unpublished_bytes", c_uint64)]


UNDECIDED_FN = ctypes.CFUNCTYPE(None, c_void_p, POINTER(Undecided))

# The same layouts for struct.iter_unpack, which reads arrays several times faster than ctypes does.
HEADER_FORMAT, RECORD_FORMAT, RESULT_FORMAT = "PNPN", "NPNPNPNQIIQQQ", "NQQIiQQ"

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
  "next_timeout": (c_int, c_void_p),
  "writer_open": (c_int, c_void_p, c_char_p, c_void_p, c_void_p),
  "writer_close": (None, c_void_p),
  "writer_send_many": (c_int, c_void_p, POINTER(Record), c_size_t, c_int, POINTER(c_size_t)),
  "writer_fence": (c_int, c_void_p, c_uint32, c_int, POINTER(c_uint64), POINTER(c_uint64)),
  "writer_lift_fence": (c_int, c_void_p, c_uint32, c_int),
  "writer_results": (c_int, c_void_p, c_void_p, c_size_t, c_int, POINTER(c_size_t)),
  "writer_resume": (None, c_void_p),
  "writer_partitions": (c_int, c_void_p, c_int, POINTER(c_uint32)),
  "consumer_open": (c_int, c_void_p, c_char_p, c_void_p, c_void_p),
  "consumer_close": (None, c_void_p),
  "consumer_ready": (c_int, c_void_p, c_int),
  "consumer_fetch": (c_int, c_void_p, c_void_p, c_size_t, c_int, POINTER(c_size_t)),
  "consumer_log_id": (c_uint64, c_void_p),
  "consumer_partitions": (c_size_t, c_void_p),
  "consumer_position": (c_int, c_void_p, c_size_t, POINTER(Position)),
  "consumer_mark": (c_int, c_void_p, c_uint32, c_uint64),
  "consumer_commit": (c_int, c_void_p, c_int),
  "consumer_leave": (c_int, c_void_p, c_int),
  "transactor_open": (c_int, c_void_p, c_void_p, c_void_p),
  "transactor_close": (None, c_void_p),
  "transactor_settle": (c_int, c_void_p, c_int),
  "transaction_begin": (c_int, c_void_p, c_int),
  "transaction_send": (c_int, c_void_p, c_char_p, POINTER(Record), c_int),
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
  "machine_submit": (c_int, c_void_p, POINTER(Command), c_int, POINTER(c_uint64)),
  "machine_sync": (c_uint64, c_void_p),
  "machine_next": (c_int, c_void_p, c_int, c_void_p),
  "machine_emit": (c_int, c_void_p, c_char_p, POINTER(Record)),
  "machine_set_timer": (c_int, c_void_p, c_uint64),
  "machine_reply": (c_int, c_void_p, c_char_p, c_size_t),
  "machine_digest": (c_int, c_void_p, c_uint64),
  "machine_save": (c_int, c_void_p, c_char_p, c_size_t, c_int, POINTER(c_size_t)),
  "machine_end_save": (None, c_void_p, c_bool),
  "machine_load": (c_int, c_void_p, c_int, c_void_p, POINTER(c_size_t)),
  "machine_request_snapshot": (None, c_void_p),
  "machine_status": (c_int, c_void_p, POINTER(MachineStatus)),
}
# These release the interpreter's lock. The others return sooner than another thread could use it.
_SLOW = ("connect_async", "poll", "close", "trim", "transaction_outcome", "transaction_state", "transaction_force", "transactions_undecided")


@functools.cache
def library() -> ctypes.CDLL:
  bundled = os.path.join(os.path.dirname(__file__), "libquorate.so.0")  # in a wheel of scripts/wheel
  path = os.environ.get("QUORATE_LIBRARY") or (bundled if os.path.exists(bundled) else "libquorate.so.0")
  advice = "install the libquorate0 of this package's release or a later one, or set QUORATE_LIBRARY to the path of libquorate.so.0"
  try:
    quick, slow = ctypes.PyDLL(path), ctypes.CDLL(path)
  except OSError as error:
    raise LibraryError(f"cannot load libquorate ({error}): {advice}") from None
  if not all(hasattr(quick, f"quorate_{name}") for name in ("version", *FUNCTIONS)) or quick.quorate_version() < VERSION_NUMBER:
    raise LibraryError(f"{path} is too old, or is not libquorate: {advice}")
  for name, (result, *parameters) in FUNCTIONS.items():
    function = getattr(slow if name in _SLOW else quick, f"quorate_{name}")
    function.restype, function.argtypes = result, parameters
    setattr(quick, f"quorate_{name}", function)
  return quick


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
  return data.encode() if isinstance(data, str) else memoryview(data).tobytes()  # bytes(5) would be five zeros


def to_ns(time: datetime | int) -> int:
  """Nanoseconds since 1970. A datetime without a zone is local time, as elsewhere in Python."""
  ns = (time.astimezone(UTC) - EPOCH) // timedelta(microseconds=1) * 1000 if isinstance(time, datetime) else time
  if not isinstance(ns, int) or not 0 <= ns < 1 << 63:
    raise ConfigError(f"invalid time {time!r}: use a datetime from 1970 to 2262, or an int of nanoseconds since 1970")
  return ns


def to_unsigned(name: str, number: int, bits: int) -> int:
  if not hasattr(number, "__index__"):
    raise TypeError(f"{name} must be an int, not {type(number).__name__}")
  if not 0 <= number < 1 << bits:  # ctypes would wrap it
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
