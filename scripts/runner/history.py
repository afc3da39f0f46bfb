"""Remembers each test's last result on this machine, so that the gate starts the shortest tests first, and never skips one that has failed."""

import contextlib
import pathlib
import urllib.parse
from collections.abc import Collection, Iterable

from ledger import cache_folder
from plan import TIMEOUT_FACTOR
from schedule import Job, Outcome

FAILED = "failed"  # in the place of the seconds
USUAL_SHARE = 0.2  # of its timeout in meson.build, for a test that has never passed here


def file_of(title: str) -> pathlib.Path:
  return cache_folder("last-results") / urllib.parse.quote(title, safe="")


def recall(title: str) -> str:
  try:
    return file_of(title).read_text(encoding="ascii", errors="replace")
  except OSError:
    return ""


def has_failed(title: str) -> bool:
  return recall(title) == FAILED


def estimate_s(job: Job) -> float:
  try:
    return float(recall(job.title))
  except ValueError:
    return job.timeout_s / TIMEOUT_FACTOR * USUAL_SHARE


def remember(outcomes: Iterable[Outcome], failures: Collection[str]) -> None:
  with contextlib.suppress(OSError):
    cache_folder("last-results").mkdir(parents=True, exist_ok=True)
    for outcome in outcomes:
      if outcome.job.tap and not outcome.will_repeat:
        result = FAILED if outcome.job.title in failures else f"{outcome.ended - outcome.started:.1f}"
        file_of(outcome.job.title).write_text(result, encoding="ascii")
