"""Counts results by test function, and prints each failure and each finished stage at once."""

import collections
import dataclasses
import os
import re
import sys
import time

from schedule import Job, Outcome

RESULT = re.compile(r"\s*(ok|not ok)\b(.*)")
PLAN = re.compile(r"\s*1\.\.(\d+)")
HEAD_LINES, TAIL_LINES = 30, 60
SLOWEST = 10


@dataclasses.dataclass
class Count:
  passed: int = 0
  failed: int = 0
  skipped: int = 0

  def __add__(self, other: "Count") -> "Count":
    return Count(self.passed + other.passed, self.failed + other.failed, self.skipped + other.skipped)

  def __str__(self) -> str:
    return f"{self.passed} passed, {self.failed} failed" + (f", {self.skipped} skipped" if self.skipped else "")


def count_tap(text: str, succeeded: bool) -> Count:
  """A planned test that never reports has failed. So has a program that crashes, reports nothing or exceeds its plan."""
  count, planned = Count(), None
  for line in text.splitlines():
    if plan := PLAN.match(line):
      planned = int(plan[1])
    elif line.startswith("Bail out!"):
      succeeded = False
    elif result := RESULT.match(line):
      if result[1] == "not ok":
        count.failed += 1
      elif re.search(r"#\s*skip", result[2], re.IGNORECASE):
        count.skipped += 1
      else:
        count.passed += 1
  reported = count.passed + count.failed + count.skipped
  if planned is None:
    succeeded = succeeded and reported > 0
  else:
    count.failed += max(planned - reported, 0)
    succeeded = succeeded and reported <= planned
  if not succeeded:
    count.failed = max(count.failed, 1)
  elif planned == 0:  # "1..0 # SKIP reason"
    count.skipped = 1
  return count


def excerpt(text: str) -> list[str]:
  """The lines that explain a failure: without ninja's progress and the tests that passed, and without the middle of a long output."""
  lines = [line for line in text.splitlines() if not re.match(r"\[\d+/\d+\] |ok \d+ |# [\d.]+ s$", line)]
  left_out = len(lines) - HEAD_LINES - TAIL_LINES
  return lines if left_out <= 0 else [*lines[:HEAD_LINES], f"... {left_out} lines left out", *lines[-TAIL_LINES:]]


def minutes(seconds: float) -> str:
  return f"{int(seconds) // 60}:{int(seconds) % 60:02}"


class Tally:
  def __init__(self) -> None:
    self.started = time.monotonic()
    self.expected: collections.Counter[str] = collections.Counter()  # jobs that have not ended, by stage
    self.counts: dict[str, Count] = collections.defaultdict(Count)
    self.outcomes: list[Outcome] = []
    self.failures: list[str] = []

  def expect(self, jobs: list[Job]) -> None:
    self.expected.update(job.stage for job in jobs)

  def say(self, text: str) -> None:
    print(f"\r\033[K{text}" if sys.stdout.isatty() else text, flush=True)

  def record(self, outcome: Outcome) -> None:
    job = outcome.job
    succeeded = outcome.status == 0 and not outcome.timed_out
    stdout = outcome.stdout.read_text(encoding="utf-8", errors="replace")
    count = count_tap(stdout, succeeded) if job.tap else Count(passed=int(succeeded), failed=int(not succeeded))
    self.counts[job.stage] += count
    self.outcomes.append(outcome)
    if count.failed:
      self.failures.append(f"{job.stage}/{job.name}")
      cause = f"stopped after {job.timeout_s:.0f} s" if outcome.timed_out else f"exit status {outcome.status}"
      self.say(f"FAIL {self.failures[-1]}: {cause}; the whole output is in {os.path.relpath(outcome.stdout)} and .err")
      for line in excerpt(stdout) + excerpt(outcome.stderr.read_text(encoding="utf-8", errors="replace")):
        self.say(f"    {line}")
    self.expected[job.stage] -= 1
    if self.expected[job.stage] == 0:
      self.say_stage(job.stage)
    if sys.stdout.isatty():
      print(f"\r\033[K{minutes(outcome.ended - self.started):>6}  {self.total()}; {self.expected.total()} jobs remain", end="", flush=True)

  def say_stage(self, stage: str) -> None:
    """Stages overlap, so their wall times add up to more than the whole run."""
    outcomes = [outcome for outcome in self.outcomes if outcome.job.stage == stage]
    wall_s = max(outcome.ended for outcome in outcomes) - min(outcome.started for outcome in outcomes)
    cpu_s = sum(outcome.cpu_s for outcome in outcomes)
    self.say(f"{minutes(time.monotonic() - self.started):>6}  {stage:<16} {str(self.counts[stage]):<36} wall {minutes(wall_s):>5}  CPU {minutes(cpu_s):>5}")

  def total(self) -> Count:
    return sum(self.counts.values(), Count())

  def times(self) -> list[str]:
    """A line for each job, the slowest first."""
    return [f"{outcome.ended - outcome.started:7.1f} s {outcome.cpu_s:7.1f} s CPU  {outcome.job.stage}/{outcome.job.name}"
            for outcome in sorted(self.outcomes, key=lambda outcome: outcome.started - outcome.ended) if outcome.job.tap]

  def finish(self, remark: str) -> None:
    for stage, jobs in self.expected.items():
      if jobs and stage in self.counts:
        self.say_stage(stage)
    if slowest := self.times()[:SLOWEST]:
      self.say("\n".join(["The slowest tests:", *slowest]))
    if self.expected.total():
      self.say(f"{self.expected.total()} jobs did not run, of: {', '.join(+self.expected)}")
    if self.failures:
      self.say(f"Failed: {' '.join(self.failures)}")
    cpu_s = sum(outcome.cpu_s for outcome in self.outcomes)
    self.say(f"The run took {minutes(time.monotonic() - self.started)}, and {minutes(cpu_s)} of CPU time. {remark}".rstrip())
    self.say(str(self.total()))
