"""The stream through which a state machine saves or loads."""

from __future__ import annotations

import io
from collections.abc import Callable
from ctypes import byref, c_size_t, c_void_p, string_at
from typing import Any

from ._errors import Aborted
from ._pump import AGAIN, Resource

PIECE_BYTES = 1 << 18


class Snapshot(io.RawIOBase):
  """The stream of one save or load. It remembers a failure, because the application may hide the exception."""

  def __init__(self, machine: Resource) -> None:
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
