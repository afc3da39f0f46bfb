"""Callers of a state machine, and what they share with its instances: a thread of their own takes the library's events."""

from __future__ import annotations

import contextlib
import functools
import logging
import threading
from collections.abc import Callable, Iterable, Mapping
from ctypes import byref
from typing import Any

from . import _native
from ._errors import Error, UsageError, error_of
from ._native import Data, Setting, to_bytes, to_text, to_unsigned
from ._outcome import Outcome
from ._pump import AGAIN, Pump, Resource, block, pass_to_program

APPLY, TIMER, DUPLICATE, FAILED, SYNCED, SAVE, LOAD, ELECTED, DEPOSED, WARNING, RESULT, ANSWER, QUERY, SWITCH = range(1, 15)
LEAVE_S = 2.0  # then the leases expire by themselves
logger = logging.getLogger("quorate")


class Submitter(Resource):
  """A caller or an instance."""

  def __init__(self, client: object, pump: Pump, log: str) -> None:
    super().__init__(client, pump, pump.library.quorate_machine_close)
    self.log = log
    self._commands: dict[int, Outcome[Any]] = {}  # by ticket
    self._queries: dict[int, Outcome[bytes]] = {}  # likewise
    self._is_stopping = False
    self._thread = threading.Thread(target=self._run, name=f"quorate {log}", daemon=True)
    self._end: Outcome[None] = Outcome(pump, self._thread, False)

  def submit(self, command: Data, *, sender: str | None = None, sequence: int = 0, timeout: float | None = None) -> Outcome[Any]:
    """Queue a command, waiting only for room. The outcome is what `apply` returns; for a caller, as bytes.

    A command with a `sender` applies only if its `sequence` is above that sender's earlier ones. Its result is bytes, and a repetition gets them too.
    Another command with the same sequence fails with Conflict.
    """
    outcome, attempt = self._prepare_submit(command, sender, sequence)
    self._pump.call(None, attempt, timeout, len(self._commands))
    return outcome

  def close(self) -> None:
    """Commands without a result may still apply. An instance first publishes its remaining outputs, and resigns."""
    block(self._close())

  def _open(self, settings: Mapping[str, Setting]) -> None:
    name, pump = to_text("log", self.log), self._pump
    pump.call(None, lambda: self._library.quorate_machine_open(pump.client, name, _native.to_list(settings), byref(self._handle.pointer)))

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
      pass_to_program(error)
    self._release()
    if cause:
      noun = "caller" if isinstance(self, Caller) else "state machine"
      logger.error("the %s of log %r has ended: %s", noun, self.log, cause, exc_info=None if isinstance(cause, Error) else cause)
      self._end._finish(None, cause)
    self._is_stopping = True
    with contextlib.suppress(Error):
      self._pump.call(self._handle, lambda: self._library.quorate_machine_leave(self._handle.pointer, 0), LEAVE_S)
    self._pump.release(self._handle)
    for outcome in [*self._commands.values(), *self._pending_reads()]:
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
      self._handle_event(*events.pop())

  def _release(self) -> None:
    """The thread takes no further event."""

  def _pending_reads(self) -> Iterable[Outcome[Any]]:
    return self._queries.values()

  def _handle_event(self, kind: int, code: int, data: bytes, ticket: int, *_: Any) -> None:
    error = error_of(code, data.decode(errors="replace"), kind == FAILED) if code else None
    if kind in (DUPLICATE, FAILED, RESULT, ANSWER) and (outcome := (self._queries if kind == ANSWER else self._commands).pop(ticket, None)):
      outcome._finish(data, error)
    elif kind == WARNING:
      logger.warning("%s", error)


class Caller(Submitter):
  """Comes from Client.caller. It has no state, and survives outages and the deaths of instances."""

  def __init__(self, client: object, pump: Pump, log: str) -> None:
    super().__init__(client, pump, log)
    self._open({"caller": True})
    self._thread.start()

  def query(self, request: Data, timeout: float | None = None) -> bytes:
    """Return what `on_query` says of a state with every command that had a result before."""
    outcome, attempt = self._prepare_query(request)
    self._pump.call(None, attempt, timeout, len(self._queries))
    return outcome.result(timeout)

  def _prepare_query(self, request: Data) -> tuple[Outcome[bytes], Callable[[], object]]:
    data, outcome = to_bytes(request), Outcome[bytes](self._pump, self._thread, False)

    def attempt() -> object:
      self._pump.check_process()
      self._check_running()
      return self._pump.calls.query(self._handle.pointer.value, self._queries, outcome, data)

    return outcome, attempt


def _end_error(cause: BaseException | None, in_doubt: bool) -> Error:
  """A new exception for each caller, because only those of pending commands are in doubt."""
  if isinstance(cause, Error) and cause.code is not None:
    return error_of(cause.code, str(cause), in_doubt)
  error = UsageError(f"the state machine has ended: {cause!r}" if cause else "the state machine is closed: open a new one")
  error.__cause__, error.in_doubt = cause, in_doubt
  return error
