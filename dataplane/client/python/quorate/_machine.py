"""One instance of a replicated state machine.

A thread of its own takes the library's events, and is the only one that touches the state. It never holds the client's lock while it calls the
application, so a slow command does not cost the lease.
"""

from __future__ import annotations

import collections
import contextlib
import functools
import inspect
import io
import logging
import threading
from collections.abc import Callable, Mapping
from ctypes import byref, c_size_t, c_void_p, sizeof, string_at
from datetime import datetime
from typing import IO, Any, Generic, NamedTuple, Protocol, TypeVar

from . import _native, _states
from ._errors import Aborted, Error, UsageError, error_of
from ._native import Data, Headers, Setting, to_bytes, to_fields, to_text, to_unsigned
from ._outcome import Outcome
from ._pump import AGAIN, Pump, Resource, T, block

APPLY, TIMER, DUPLICATE, FAILED, SYNCED, SAVE, LOAD, ELECTED, DEPOSED, WARNING = range(1, 11)
LEAVE_S = 2.0  # then the leases expire by themselves
PIECE_BYTES = 1 << 18
METHODS = ("apply", "save", "load", "on_timer", "digest", "on_elected", "on_deposed")
_logger = logging.getLogger("quorate")


class Context:
  """What `apply` and `on_timer` may use besides the state. It is valid only during that call."""

  __slots__ = ("_machine", "offset", "time_ns")

  def __init__(self, machine: "Machine[Any]", offset: int, time_ns: int) -> None:
    self._machine = machine
    self.offset, self.time_ns = offset, time_ns  # the same in all instances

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
      raise UsageError("a context is valid only during its call of apply or on_timer, and in that thread")
    return self._machine


class StateMachine(Protocol):
  """The application's part. It may also have on_timer(context), digest(), on_elected(epoch) and on_deposed()."""

  def apply(self, command: bytes, context: Context, /) -> Any:
    """Change the state, and return the result. That must be bytes, a str or None if the command has a sender. An exception ends the instance."""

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


class _Snapshot(io.RawIOBase):
  """The stream of one save or load. It remembers a failure, because the application may hide the exception."""

  def __init__(self, machine: "Machine[Any]") -> None:
    self._machine, self._piece, self.has_failed = machine, memoryview(b""), False
    self.written_bytes = 0

  def readable(self) -> bool:
    return True

  def writable(self) -> bool:
    return True

  def write(self, data: Any) -> int:
    piece, taken = bytes(memoryview(data).cast("B")[:PIECE_BYTES]), c_size_t()

    def attempt() -> int:
      code: int = self._machine._library.quorate_machine_save(self._machine._handle.pointer, piece, len(piece), 0, taken)
      return 0 if code == AGAIN and taken.value else code

    self._transfer(attempt)
    self.written_bytes += taken.value
    return taken.value

  def readinto(self, buffer: Any) -> int:
    def attempt() -> int:
      data, size = c_void_p(), c_size_t()
      code: int = self._machine._library.quorate_machine_load(self._machine._handle.pointer, 0, byref(data), size)
      self._piece = memoryview(string_at(data, size.value) if size.value else b"")
      return code

    if not self._piece:
      self._transfer(attempt)
    size = min(len(buffer), len(self._piece))
    buffer[:size], self._piece = self._piece[:size], self._piece[size:]
    return size

  def _transfer(self, attempt: Callable[[], int]) -> None:
    try:
      self._machine._pump.call(self._machine._handle, attempt)
    except Aborted:
      self.has_failed = True
      raise


class Machine(Resource, Generic[S]):
  """Comes from Client.machine. It runs until it is closed, or until an error ends it."""

  def __init__(self, client: object, pump: Pump, log: str, state: S, settings: Mapping[str, Setting]) -> None:
    super().__init__(client, pump, pump.library.quorate_machine_close)
    self.log, self._state = log, state
    self._commands: dict[int, Outcome[Any]] = {}  # by ticket
    self._reads: collections.deque[tuple[Callable[[S], Any], Outcome[Any]]] = collections.deque()
    self._context: Context | None = None
    self._is_stopping = self._has_changed_state = False
    self._thread = threading.Thread(target=self._run, name=f"quorate {log}", daemon=True)
    self._end: Outcome[None] = Outcome(pump, self._thread, False)
    if missing := [name for name in ("apply", "save", "load") if not callable(getattr(state, name, None))]:
      raise TypeError(f"the state needs the methods apply, save and load, and lacks {', '.join(missing)}")
    if coroutines := [name for name in METHODS if inspect.iscoroutinefunction(getattr(state, name, None))]:
      raise TypeError(f"the machine's own thread calls {', '.join(coroutines)} without an event loop: use def instead of async def")
    _states.claim(state)
    try:
      pump.call(None, lambda: self._library.quorate_machine_open(pump.client, to_text("log", log), _native.to_list(settings), byref(self._handle.pointer)))
    except BaseException:
      _states.release(state)
      raise
    self._thread.start()

  def submit(self, command: Data, *, sender: str | None = None, sequence: int = 0, timeout: float | None = None) -> Outcome[Any]:
    """Queue a command, waiting only for room. The outcome is what `apply` returns in this instance.

    A command with a `sender` applies only if its `sequence` is above that sender's earlier ones. Its result is bytes, and a repetition gets them too.
    Another command with the same sequence fails with Conflict.
    """
    outcome, attempt = self._prepare_submit(command, sender, sequence)
    self._pump.call(None, attempt, timeout, len(self._commands))
    return outcome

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

  def close(self) -> None:
    """Publish the remaining outputs, and resign. Commands without a result may still apply."""
    block(self._close())

  def _call(self, name: str, *arguments: object) -> None:
    function = getattr(self._library, f"quorate_machine_{name}")
    self._pump.call(self._handle, lambda: function(self._handle.pointer, *arguments))

  def _check_running(self) -> None:
    """Before adding an outcome, call this under the lock."""
    if self._is_stopping:
      cause = self._end.exception() if self._end.done() else None
      raise _end_error(cause, False)

  def _prepare_submit(self, command: Data, sender: str | None, sequence: int) -> tuple[Outcome[Any], Callable[[], object]]:
    """Returns the outcome, and an attempt for the pump."""
    data, name = to_bytes(command), None if sender is None else to_text("sender", sender)
    outcome: Outcome[Any] = Outcome(self._pump, self._thread, True)
    number = 0 if sequence == 0 else to_unsigned("sequence", sequence, 64)

    def attempt() -> object:
      if not self._commands:
        self._pump.check_process()
      self._check_running()
      return self._pump.calls.submit(self._handle.pointer.value, self._commands, outcome, data, name, number)

    return outcome, attempt

  def _read(self, function: Callable[[S], T]) -> Outcome[T]:
    outcome = Outcome[T](self._pump, self._thread, False)

    def attempt() -> None:
      self._check_running()
      self._reads.append((function, outcome))
      self._library.quorate_machine_sync(self._handle.pointer)

    self._pump.call(None, attempt)
    return outcome

  async def _close(self) -> None:
    self._is_stopping = True
    self._pump._ring()
    if threading.current_thread() is not self._thread:
      with contextlib.suppress(Error):
        await self._pump.wait(None, lambda: None if self._handle.closed else AGAIN, 2 * LEAVE_S)

  # The rest runs in the machine's thread.

  def _run(self) -> None:
    cause = None
    try:
      self._take_events()
    except BaseException as error:
      cause = None if self._is_stopping and isinstance(error, UsageError) else error
    if not self._has_changed_state:
      _states.release(self._state)
    if cause:
      place = f" at offset {self._context.offset}" if self._context else ""
      _logger.error("the state machine of log %r has ended%s: %s", self.log, place, cause, exc_info=None if isinstance(cause, Error) else cause)
      self._end._finish(None, cause)
    self._is_stopping = True
    with contextlib.suppress(Error):
      self._pump.call(self._handle, lambda: self._library.quorate_machine_leave(self._handle.pointer, 0), LEAVE_S)
    self._pump.release(self._handle)
    for outcome in [*self._commands.values(), *(outcome for _, outcome in self._reads)]:
      outcome._finish(None, _end_error(cause, outcome._is_command))
    if not cause:
      self._end._finish(None, None)

  def _take_events(self) -> None:
    """Returns when the machine closes. The library's next call also finishes the previous event, whose outputs a close then publishes."""
    events: list[Any] = []
    take = functools.partial(self._pump.calls.next_event, self._handle.pointer.value, events)

    def attempt() -> int:
      if not self._is_stopping:
        return take()
      self._library.quorate_machine_leave(self._handle.pointer, 0)
      take()
      events.clear()
      return 0

    while True:
      self._pump.call(self._handle, attempt)
      if not events:
        return
      kind, code, data, ticket, offset, time_ns, epoch, wants_reply = events.pop()
      if kind == APPLY or kind == TIMER:
        self._apply(data if kind == APPLY else None, Context(self, offset, time_ns), ticket, wants_reply)
      else:
        self._handle_event(kind, error_of(code, data.decode(errors="replace"), kind == FAILED) if code else None, data, ticket, epoch)

  def _handle_event(self, kind: int, error: Error | None, data: bytes, ticket: int, epoch: int) -> None:
    self._has_changed_state |= kind == LOAD
    if kind in (DUPLICATE, FAILED) and (outcome := self._commands.pop(ticket, None)):
      outcome._finish(data, error)
    elif kind == SYNCED:
      self._run_read(*self._reads.popleft(), error)
    elif kind in (SAVE, LOAD):
      self._transfer(kind == SAVE)
    elif kind == ELECTED:
      self._notify("on_elected", epoch)
    elif kind == DEPOSED:
      self._notify("on_deposed")
    elif kind == WARNING:
      _logger.warning("%s", error)

  def _notify(self, name: str, *arguments: object) -> Any:
    method = getattr(self._state, name, None)
    return method(*arguments) if method else None

  def _apply(self, command: bytes | None, context: Context, ticket: int, wants_reply: int) -> None:
    """Without a command, run the timer."""
    self._context, self._has_changed_state = context, True
    result = self._notify("on_timer", context) if command is None else self._state.apply(command, context)
    self._context = None
    self._give_digest()
    error = None
    if wants_reply and (result is None or isinstance(result, (str, bytes, bytearray, memoryview))):
      result = to_bytes(result or b"")
      with contextlib.suppress(ValueError):  # A duplicate then learns that the reply is lost.
        self._call("reply", result, len(result))
    elif wants_reply:
      error = TypeError(f"the command has applied, but apply has returned a {type(result).__name__}: with a sender, return bytes, a str or None")
    if outcome := self._commands.pop(ticket, None):
      outcome._finish(result, error)

  def _give_digest(self) -> None:
    if (method := getattr(self._state, "digest", None)) and (digest := method()) is not None:
      if not isinstance(digest, int):
        raise TypeError(f"digest has returned a {type(digest).__name__}: return an int, such as int.from_bytes(hash)")
      self._call("digest", digest % (1 << 64))

  def _run_read(self, function: Callable[[S], Any], outcome: Outcome[Any], error: Error | None) -> None:
    try:
      if error:
        raise error
      outcome._finish(function(self._state), None)
    except Exception as failure:
      outcome._finish(None, failure)

  def _transfer(self, saves: bool) -> None:
    snapshot = _Snapshot(self)
    try:
      if saves:
        with io.BufferedWriter(snapshot, PIECE_BYTES) as writer:
          result = self._state.save(writer)
        _states.check_saved(result, snapshot.written_bytes)
      else:
        with io.BufferedReader(snapshot) as reader:
          _states.load_checked(self._state, self._state.load, reader)
    except Exception as error:
      if not snapshot.has_failed:  # Otherwise the library warns, or brings another LOAD.
        if self._fail_snapshot(error):
          return
        raise
    if saves:
      self._call("end_save", not snapshot.has_failed)
    elif not snapshot.has_failed:
      with contextlib.suppress(Aborted):  # Another LOAD follows.
        self._give_digest()

  def _fail_snapshot(self, error: Exception) -> bool:
    """Returns False if the instance ends."""
    _logger.debug("a snapshot of log %r has failed", self.log, exc_info=error)
    try:
      self._call("fail_snapshot", f"{type(error).__name__}: {error}".encode(errors="replace"))
    except Error:
      return False
    return True


def _end_error(cause: BaseException | None, in_doubt: bool) -> Error:
  """A new exception for each caller, because only those of pending commands are in doubt."""
  if isinstance(cause, Error) and cause.code is not None:
    return error_of(cause.code, str(cause), in_doubt)
  error = UsageError(f"the state machine has ended: {cause!r}" if cause else "the state machine is closed: open a new one")
  error.__cause__, error.in_doubt = cause, in_doubt
  return error
