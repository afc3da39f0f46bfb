"""Guards against mistakes with a machine's state object, which would otherwise lose or repeat commands for good."""

from __future__ import annotations

import inspect
import sys
import threading
import weakref
from collections.abc import Callable
from typing import IO

from ._errors import UsageError

# The objects that an instance uses or has changed, by id, because they may be unhashable.
_claimed: weakref.WeakValueDictionary[int, object] = weakref.WeakValueDictionary()
_claimed_with_slots: dict[int, object] = {}  # These allow no weak reference.
_lock = threading.Lock()


def claim(state: object) -> None:
  """Reserve the object for one instance. Raises UsageError if another instance uses it, or has changed it."""
  with _lock:
    for key in list(_claimed_with_slots):
      if sys.getrefcount(_claimed_with_slots[key]) <= 2:  # the table's reference, and the argument
        del _claimed_with_slots[key]
    if id(state) in _claimed or id(state) in _claimed_with_slots:
      raise UsageError("another instance uses this state or has changed it, so commands would apply twice: pass a new object to each machine()")
    try:
      _claimed[id(state)] = state
    except TypeError:
      _claimed_with_slots[id(state)] = state


def release(state: object) -> None:
  """End the claim of an instance that has not changed the object."""
  with _lock:
    _claimed.pop(id(state), None)
    _claimed_with_slots.pop(id(state), None)


def program_of(state: object) -> str:
  """The names of the classes that are complete states, from the base on. So a subclass counts as its base's program, but not as its sibling's."""
  return ".".join(base.__name__ for base in reversed(type(state).__mro__) if all(hasattr(base, method) for method in ("apply", "save", "load"))
                  and not inspect.isabstract(base) and not getattr(base, "_is_protocol", False))


def check_saved(result: object, size_bytes: int) -> None:
  """Raise TypeError if `save` has returned the state instead of writing it. An empty state may well need no bytes."""
  if size_bytes == 0 and result is not True and result:
    raise TypeError(f"save has written nothing, and has returned a {type(result).__name__}: pass the state to stream.write")


def load_checked(state: object, load: Callable[[IO[bytes]], object], stream: IO[bytes]) -> None:
  """Call the state's `load`. Raise TypeError if that returns a value instead of setting it."""
  def attributes() -> dict[str, int]:
    return {name: id(value) for name, value in getattr(state, "__dict__", {}).items()}

  before, result, after = attributes(), load(stream), attributes()
  if after == before and result is not None and result is not True and id(result) not in (id(state), *after.values()):
    raise TypeError(f"load has returned a {type(result).__name__}, which the machine does not use: set the state's attributes, and return None")
