"""Remembers how long each test took on this machine, so that the gate can start the shortest ones first."""

import contextlib
import pathlib
import urllib.parse
from collections.abc import Iterable

from ledger import cache_folder
from plan import TIMEOUT_FACTOR
from schedule import Job, Outcome

USUAL_SHARE = 0.2  # of its timeout in meson.build, for a test that has never passed here


def file_of(job: Job) -> pathlib.Path:
  return cache_folder("seconds") / urllib.parse.quote(job.title, safe="")


def estimate_s(job: Job) -> float:
  try:
    return float(file_of(job).read_bytes())
  except (OSError, ValueError):
    return job.timeout_s / TIMEOUT_FACTOR * USUAL_SHARE


def remember(outcomes: Iterable[Outcome]) -> None:
  with contextlib.suppress(OSError):
    cache_folder("seconds").mkdir(parents=True, exist_ok=True)
    for outcome in outcomes:
      if outcome.job.tap and outcome.status == 0:
        file_of(outcome.job).write_text(f"{outcome.ended - outcome.started:.1f}", encoding="ascii")
