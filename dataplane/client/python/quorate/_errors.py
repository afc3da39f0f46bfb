"""The library's error numbers, and the exceptions that stand for them."""

from __future__ import annotations

import enum

# enum quorate_error, which counts from 0.
Code = enum.IntEnum("Code", """OK BUSY NOT_LEADER NO_QUORUM TIMED_OUT AGAIN MALFORMED CHECKSUM WRONG_VERSION FOREIGN UNKNOWN_GROUP STALE GAP EXPIRED DENIED
  TOO_LARGE OUT_OF_RANGE CONFIG LOCKED NOT_FOUND NO_DIRECT_IO PORT_TAKEN UNSUPPORTED NO_SPACE NO_MEMORY IO CORRUPT POISONED INTERRUPTED
  CONFLICT FENCED ABORTED IN_DOUBT REFUSED""", start=0)


class Error(Exception):
  """The base of this package's exceptions. Its text names the cause and the next step."""

  code: int | None = None  # a Code, if the library reported the error
  in_doubt = False  # from a producer, a delivery or a commit: a record may be in the log, or may still reach it


class Unavailable(Error):
  """The cluster did not serve the request within the client's timeout. With Code.LOCKED, an undecided transaction held a consumer back."""


class Timeout(Error, TimeoutError):
  """The timeout of one call is over."""


class Denied(Error):
  """The credentials are missing, invalid or lack the right."""


class NotFound(Error, LookupError):
  """The log or the partition does not exist."""


class OutOfRange(Error):
  """Retention has deleted the offset, or it lies beyond the end."""


class TooLarge(Error, ValueError):
  """The record exceeds a limit."""


class ConfigError(Error, ValueError):
  """A setting or an argument is invalid."""


class Unsupported(Error):
  """The nodes are too old for the request."""


class Conflict(Error):
  """The partition does not end at the expected offset."""

  end: int | None = None  # from a delivery or a flush: where the partition ended


class Fenced(Error):
  """Another writer has taken the partition's fence, or another member of the group has taken the partition."""


class Aborted(Error):
  """The nodes have aborted the transaction. Running it again may succeed. From a state machine: its program has failed, without an effect."""


class InDoubt(Error):
  """The transaction may be committed, so running it again may duplicate it. Client.outcome can tell."""

  id: str | None = None  # of the transaction; None: another thread closed the transactor during the commit


class Refused(Error):
  """Raise this in a state's `apply` or `on_query`, before it changes anything. Whoever has asked then gets it, with the same text."""

  code = Code.REFUSED


class UsageError(Error, RuntimeError):
  """The object is closed, or belongs to another process."""


class LibraryError(Error):
  """libquorate is missing or too old."""


_CLASSES: dict[int, type[Error]] = {
  Code.BUSY: Unavailable, Code.NO_QUORUM: Unavailable, Code.TIMED_OUT: Unavailable, Code.AGAIN: Timeout, Code.DENIED: Denied, Code.NOT_FOUND: NotFound,
  Code.UNKNOWN_GROUP: NotFound, Code.OUT_OF_RANGE: OutOfRange, Code.TOO_LARGE: TooLarge, Code.CONFIG: ConfigError, Code.FOREIGN: ConfigError,
  Code.UNSUPPORTED: Unsupported, Code.WRONG_VERSION: Unsupported, Code.CONFLICT: Conflict, Code.FENCED: Fenced, Code.ABORTED: Aborted,
  Code.IN_DOUBT: InDoubt, Code.LOCKED: Unavailable, Code.REFUSED: Refused}


def error_of(code: int, reason: str, in_doubt: bool = False, end: int | None = None) -> Error:
  error = _CLASSES.get(code, Error)(reason)
  error.code = Code(code) if code < len(Code) else code  # a newer library has more numbers
  error.in_doubt = bool(in_doubt) or code == Code.IN_DOUBT
  if isinstance(error, Conflict):
    error.end = end
  return error


def doubt_of(id: str, text: str) -> InDoubt:
  error = InDoubt(f"transaction {id or '(without an id)'} {text}")
  error.code, error.in_doubt, error.id = Code.IN_DOUBT, True, id or None
  return error
