"""One instance of a replicated state machine.

A thread of its own takes the library's events, and is the only one that touches the state. It never holds the client's lock while it calls the
application, so a slow command does not cost the lease.
"""

from __future__ import annotations

import collections
import contextlib
import inspect
import io
import json
import threading
from collections.abc import Callable, Iterable, Mapping
from ctypes import sizeof
from datetime import datetime
from typing import IO, Any, Generic, NamedTuple, Protocol, TypeVar

from . import _native, _states
from ._caller import APPLY, DEPOSED, ELECTED, LOAD, QUERY, SAVE, SWITCH, SYNCED, TIMER, Submitter, logger
from ._errors import Aborted, Error, Refused, TooLarge, UsageError, error_of
from ._native import Data, Headers, Setting, to_bytes, to_fields, to_text, to_unsigned
from ._outcome import Outcome
from ._pump import Pump, T
from ._snapshot import PIECE_BYTES, Snapshot

METHODS = ("apply", "save", "load", "on_timer", "on_switch", "on_query", "frozen_copy", "digest", "on_elected", "on_deposed")


class Context:
  """What `apply`, `on_timer` and `on_switch` may use besides the state. It is valid only during that call."""

  __slots__ = ("_machine", "offset", "time_ns", "version")

  def __init__(self, machine: "Machine[Any]", offset: int, time_ns: int, version: int) -> None:
    self._machine = machine
    self.offset, self.time_ns, self.version = offset, time_ns, version  # the same in all instances

  def emit(self, log: str, value: Data, *, key: Data | None = None, headers: Headers | None = None, timestamp: datetime | int | None = None,
           partition: int | None = None) -> None:
    """Append a record to another log, exactly once."""
    record = to_fields(value, key, headers, timestamp, -1 if partition is None else to_unsigned("partition", partition, 31))
    machine, name = self._checked_machine(), to_text("log", log)
    machine._pump.call(machine._handle, lambda: machine._pump.calls.emit(machine._handle.pointer.value, name, *record))

  def set_timer(self, time: datetime | int | None) -> None:
    """Let `on_timer` run at this time of the cluster, instead of any that was set before. An int is nanoseconds since 1970."""
    self._checked_machine()._call("set_timer", 0 if time is None else _native.to_ns(time))

  def _checked_machine(self) -> "Machine[Any]":
    if self._machine._context is not self or threading.current_thread() is not self._machine._thread:
      raise UsageError("a context is valid only during its call of apply, on_timer or on_switch, and in that thread")
    return self._machine


class StateMachine(Protocol):
  """The application's part. It may also have these methods:

  on_query(request)   returns the result for a caller's query, as `apply` does, and changes nothing
  on_timer(context)   the time of `context.set_timer` has come
  on_switch(context)  migrates the state to `context.version`
  frozen_copy()       returns an object whose `save` another thread calls, while commands apply
  digest()            returns a 64-bit hash of the state
  on_elected(epoch), on_deposed()
  """

  def apply(self, command: bytes, context: Context, /) -> Any:
    """Change the state, and return the result. A caller or a sender gets that as bytes, and anything but text as JSON.

    Raise Refused before any change, to refuse the command. Any other exception costs a reload, which undoes the command.
    """

  def save(self, stream: IO[bytes], /) -> object:
    """Write the state to the stream. After an exception, the instance warns and continues."""

  def load(self, stream: IO[bytes], /) -> object:
    """Replace the whole state by what `save` has written. Set it in this object, rather than return it. After an exception, it gets the previous snapshot."""


S = TypeVar("S", bound=StateMachine)


class MachineStatus(NamedTuple):
  applied: int  # the offset of the next command
  end: int  # of the commands, as last heard
  snapshot: int  # `applied` of the latest snapshot; 0: there is none
  epoch: int  # of this instance's lease; 0: it is not elected
  left: float  # of that lease, in seconds
  unpublished_bytes: int  # of outputs


class Machine(Submitter, Generic[S]):
  """Comes from Client.machine. It runs until it is closed, or until an error ends it."""

  def __init__(self, client: object, pump: Pump, log: str, state: S, settings: Mapping[str, Setting]) -> None:
    super().__init__(client, pump, log)
    self._state = state
    self._reads: collections.deque[tuple[Callable[[S], Any], Outcome[Any]]] = collections.deque()
    self._context: Context | None = None
    self._has_changed_state = False
    if isinstance(state, type):
      raise TypeError(f"the state is a class: pass an object, such as {state.__name__}()")
    if missing := [name for name in ("apply", "save", "load") if not callable(getattr(state, name, None))]:
      raise TypeError(f"the state needs the methods apply, save and load, and lacks {', '.join(missing)}")
    if coroutines := [name for name in METHODS if inspect.iscoroutinefunction(getattr(state, name, None))]:
      raise TypeError(f"the machine's own thread calls {', '.join(coroutines)} without an event loop: use def instead of async def")
    _states.claim(state)
    try:
      self._open(settings)
    except BaseException:
      _states.release(state)
      raise
    self._thread.start()

  def read(self, function: Callable[[S], T], timeout: float | None = None) -> T:
    """Call the function with the state, once that has every command that any instance had applied before. It must not change the state."""
    return self._read(function).result(timeout)

  @property
  def is_elected(self) -> bool:
    with contextlib.suppress(Error):
      return not self._is_stopping and self.status().epoch != 0
    return False

  def status(self) -> MachineStatus:
    raw = _native.MachineStatus(sizeof(_native.MachineStatus))
    self._check_running()
    self._call("status", raw)
    return MachineStatus(raw.applied, raw.end, raw.snapshot, raw.epoch, raw.left_ns / 1e9, raw.unpublished_bytes)

  def request_snapshot(self) -> None:
    """Let this instance save soon. `status().snapshot` rises when the snapshot is complete."""
    self._check_running()
    self._call("request_snapshot")

  def wait(self, timeout: float | None = None) -> None:
    """Wait until the instance is closed, or raise the error that has ended it."""
    self._end.result(timeout)

  def _read(self, function: Callable[[S], T]) -> Outcome[T]:
    outcome = Outcome[T](self._pump, self._thread, False)

    def attempt() -> None:
      self._check_running()
      self._reads.append((function, outcome))
      self._library.quorate_machine_sync(self._handle.pointer)

    self._pump.call(None, attempt)
    return outcome

  # The rest runs in the machine's thread.

  def _release(self) -> None:
    if not self._has_changed_state:
      _states.release(self._state)

  def _pending_reads(self) -> Iterable[Outcome[Any]]:
    return (outcome for _, outcome in self._reads)

  def _handle_event(self, kind: int, code: int, data: bytes, ticket: int, *rest: Any) -> None:
    offset, time_ns, epoch, wants_reply, version = rest
    if kind == APPLY or kind == TIMER or kind == SWITCH:
      self._take_step(kind, data, Context(self, offset, time_ns, version), ticket, wants_reply)
    elif kind == QUERY:
      self._answer_query(data)
    elif kind == SYNCED:
      self._run_read(error_of(code, data.decode(errors="replace")) if code else None)
    elif kind == SAVE:
      self._begin_save()
    elif kind == LOAD:
      self._load()
    elif kind == ELECTED:
      self._notify("on_elected", epoch)
    elif kind == DEPOSED:
      self._notify("on_deposed")
    else:
      super()._handle_event(kind, code, data, ticket)

  def _notify(self, name: str, *arguments: object) -> Any:
    method = getattr(self._state, name, None)
    return method(*arguments) if method else None

  def _take_step(self, kind: int, command: bytes, context: Context, ticket: int, wants_reply: int) -> None:
    self._context, self._has_changed_state = context, True
    result: Any = None
    error: Exception | None = None
    try:
      try:
        result = self._state.apply(command, context) if kind == APPLY else self._notify("on_timer" if kind == TIMER else "on_switch", context)
      except Refused as refusal:
        self._refuse(error := refusal)
      finally:
        self._context = None
      self._give_digest()
    except Exception as failure:
      if not self._is_stopping:
        logger.error("the state machine of log %r has failed at offset %d", self.log, context.offset, exc_info=failure)
      if not self._fail("fail", failure):
        raise
      return
    if wants_reply and not error:
      try:
        result = self._reply(result)
      except TypeError as failure:
        error = TypeError(f"the command has applied, but {failure}")
    if outcome := self._commands.pop(ticket, None):
      outcome._finish(result, error)

  def _answer_query(self, request: bytes) -> None:
    try:
      if method := getattr(self._state, "on_query", None):
        self._reply(method(request))
    except Refused as refusal:
      self._refuse(refusal)
    except Exception as failure:
      self._fail("fail", failure)

  def _reply(self, result: Any) -> bytes:
    """Returns the result as a caller gets it."""
    try:
      data = b"" if result is None else to_bytes(result if isinstance(result, (str, bytes, bytearray, memoryview)) else json.dumps(result))
    except (TypeError, ValueError) as failure:
      raise TypeError(f"the result cannot be sent ({failure}): return bytes, a str, or what JSON can hold") from None
    with contextlib.suppress(TooLarge):  # The caller or a duplicate learns of that.
      self._call("reply", data, len(data))
    return data

  def _refuse(self, refusal: Refused) -> None:
    reason = str(refusal).encode(errors="replace")
    self._call("refuse", reason, len(reason))

  def _fail(self, call: str, failure: Exception) -> bool:
    """Returns False if the instance ends."""
    try:
      self._call(call, f"{type(failure).__name__}: {failure}".encode(errors="replace"))
    except Error as error:
      failure.add_note(str(error))
      return False
    return True

  def _give_digest(self) -> None:
    if (method := getattr(self._state, "digest", None)) and (digest := method()) is not None:
      if not isinstance(digest, int):
        raise TypeError(f"digest has returned a {type(digest).__name__}: return an int, such as int.from_bytes(hash)")
      self._call("digest", digest % (1 << 64))

  def _run_read(self, error: Error | None) -> None:
    function, outcome = self._reads.popleft()
    try:
      if error:
        raise error
      outcome._finish(function(self._state), None)
    except Exception as failure:
      outcome._finish(None, failure)

  def _begin_save(self) -> None:
    try:
      frozen = self._notify("frozen_copy")
    except Exception as failure:
      self._fail("fail_snapshot", failure)
      return
    if frozen is None:
      self._save(self._state)
    else:
      threading.Thread(target=self._save, args=(frozen,), name=f"quorate {self.log} saver", daemon=True).start()

  def _save(self, state: StateMachine) -> None:
    """This may run in a thread of its own."""
    snapshot = Snapshot(self)
    try:
      with io.BufferedWriter(snapshot, PIECE_BYTES) as writer:
        result = state.save(writer)
      _states.check_saved(result, snapshot.written_bytes)
    except Exception as failure:
      if not snapshot.has_failed:  # Otherwise the library warns.
        logger.debug("a snapshot of log %r has failed", self.log, exc_info=failure)
        self._fail("fail_snapshot", failure)
        return
    with contextlib.suppress(UsageError):  # The instance has been closed.
      self._call("end_save", not snapshot.has_failed)

  def _load(self) -> None:
    snapshot, self._has_changed_state = Snapshot(self), True
    try:
      with io.BufferedReader(snapshot) as reader:
        _states.load_checked(self._state, self._state.load, reader)
    except Exception as failure:
      logger.debug("a snapshot of log %r has failed", self.log, exc_info=failure)
      if snapshot.has_failed or self._fail("fail_snapshot", failure):
        return  # Another LOAD follows.
      raise
    if not snapshot.has_failed:
      with contextlib.suppress(Aborted):  # Likewise.
        self._give_digest()
