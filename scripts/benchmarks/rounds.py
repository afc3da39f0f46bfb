"""Measured rounds, and the CPU time that the host of a virtual machine steals from them."""
import dataclasses
import time
from collections.abc import Callable
from typing import Any, NamedTuple, TypeVar

from .report import say

STAT = "/proc/stat"
ATTEMPTS = 3

T = TypeVar("T")
Step = Callable[[], object]


class Ticks(NamedTuple):
  """CPU time of all CPUs, in hundredths of a second."""
  stolen: int
  total: int

  def percent(self) -> float:
    return 100 * self.stolen / max(self.total, self.stolen, 1)

  def is_disturbed(self) -> bool:
    """One tick is forgiven: the counter is rounded down, so a stolen microsecond can advance it."""
    return Ticks(self.stolen - 1, self.total).percent() > stolen_time.limit_percent


@dataclasses.dataclass
class StolenTime:
  limit_percent: float = 10
  kept: list[tuple[str, Ticks]] = dataclasses.field(default_factory=list)
  repeated: int = 0

  def summary(self) -> str:
    whole = Ticks(sum(ticks.stolen for _, ticks in self.kept), sum(ticks.total for _, ticks in self.kept))
    marks = [f"disturbed: {name} ({ticks.percent():.0f} % stolen)" for name, ticks in self.kept if ticks.is_disturbed()]
    return "\n".join([f"The host stole {whole.percent():.1f} % of the CPU time. "
                      f"Rounds: {len(self.kept)}, repeated: {self.repeated}, disturbed: {len(marks)}.", *marks])


stolen_time = StolenTime()


def read_ticks() -> Ticks:
  """Steal is the eighth column (proc(5)). The guests' columns after it are already part of user and nice."""
  with open(STAT, encoding="ascii") as text:
    columns = [int(word) for word in text.readline().split()[1:9]]
  return Ticks(columns[7], sum(columns))


def measure(name: str, action: Callable[[], T], repeatable: bool = True, before: Step = lambda: None, after: Step = lambda: None) -> T:
  """Run one round, and return the result of its least disturbed attempt. `before` and `after` surround each attempt, and are not measured."""
  attempts: list[tuple[Ticks, T]] = []
  for remaining in reversed(range(ATTEMPTS if repeatable else 1)):
    before()
    began, result, ended = read_ticks(), action(), read_ticks()
    after()
    ticks = Ticks(max(0, ended.stolen - began.stolen), ended.total - began.total)
    attempts.append((ticks, result))
    if not ticks.is_disturbed():
      break
    say(f"{name}: the host stole {ticks.percent():.0f} % of the CPU time; {'repeating' if remaining else 'marking'} the round")
  else:
    ticks, result = min(attempts, key=lambda attempt: attempt[0].percent())
  stolen_time.kept.append((name, ticks))
  stolen_time.repeated += len(attempts) > 1
  return result


def series(name: str, count: int, action: Callable[[], T], **how: Any) -> list[T]:
  return [measure(name, action, **how) for _ in range(count)]


def figures(name: str, action: Callable[[], dict[str, Any]], **how: Any) -> dict[str, Any]:
  """Measure a round for a JSON file, and add the stolen share to its figures."""
  result = measure(name, action, **how)
  ticks = stolen_time.kept[-1][1]
  return {**result, "stolen_percent": ticks.percent(), "disturbed": ticks.is_disturbed()}


def turns(names: list[str], count: int) -> list[tuple[int, str]]:
  """Every round begins with another system, so that none always follows the same pause."""
  return [(number + 1, names[(number + i) % len(names)]) for number in range(count) for i in range(len(names))]


def timed(action: Step) -> float:
  """The seconds that `action` takes."""
  began = time.monotonic()
  action()
  return time.monotonic() - began
