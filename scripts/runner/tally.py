"""Counts results by test function, and prints each failure and each finished stage at once."""

import collections
import dataclasses
import os
import re
import sys
import time

from schedule import Job, Lane, Outcome, Process

RESULT = re.compile(r"\s*(ok|not ok)\b(.*)")
PLAN = re.compile(r"\s*1\.\.(\d+)")
HEAD_LINES, TAIL_LINES = 30, 60
SLOWEST = 10
PROGRESS_TERMINAL_S, PROGRESS_LOG_S = 1, 30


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
    self.repeated: list[str] = []
    self.postponed: list[str] = []
    self.unable: list[str] = []  # programs that skipped all their tests
    self.failed_earlier: set[str] = set()
    self.skips: list[str] = []
    self.recalled = 0  # tests that passed in an earlier run
    self.printed_at = self.started

  def expect(self, jobs: list[Job]) -> None:
    self.expected.update(job.stage for job in jobs)

  def say(self, text: str) -> None:
    print(f"\r\033[K{text}" if sys.stdout.isatty() else text, flush=True)
    self.printed_at = time.monotonic()

  def show_progress(self, running: list[Process]) -> None:
    """A terminal has one line that changes. A log gets a new line after each silence."""
    now = time.monotonic()
    if now - self.printed_at < (PROGRESS_TERMINAL_S if sys.stdout.isatty() else PROGRESS_LOG_S):
      return
    line = f"{minutes(now - self.started):>6}  {self.total()}; jobs left: {self.expected.total()}"
    for process in running:
      if process.job.lane is Lane.BUILD and (steps := re.findall(rb"^\[(\d+/\d+)\]", process.stdout.read_bytes(), re.M)):
        line += f"; building {steps[-1].decode()}"
    print(f"\r\033[K{line}" if sys.stdout.isatty() else f"{line}\n", end="", flush=True)
    self.printed_at = now

  def say_output(self, headline: str, outcome: Outcome) -> None:
    self.say(f"{headline}; the whole output is in {os.path.relpath(outcome.stdout)} and .err")
    for text in outcome.output():
      for line in excerpt(text):
        self.say(f"    {line}")

  def record(self, outcome: Outcome) -> Count:
    """Returns what the outcome adds to the total."""
    job = outcome.job
    self.outcomes.append(outcome)
    if outcome.will_repeat:
      self.repeated.append(job.title)
      self.say_output(f"REPEAT {job.title}: a wait timed out, so it will run once more, alone", outcome)
      return Count()
    succeeded = outcome.status == 0 and not outcome.timed_out
    stdout, _ = outcome.output()
    count = count_tap(stdout, succeeded) if job.tap else Count(passed=int(succeeded), failed=int(not succeeded))
    self.counts[job.stage] += count
    if count.skipped and not count.passed:
      self.unable.append(job.title)
    if count.skipped:
      self.skips += (f"Skipped in {job.title}: {reason}" for reason in dict.fromkeys(re.findall("# SKIP (.*)", stdout)))
    if count.failed:
      self.failures.append(job.title)
      cause = f"stopped after {outcome.ended - outcome.started:.0f} s" if outcome.timed_out else f"exit status {outcome.status}"
      self.say_output(f"FAIL {job.title}: {cause}", outcome)
    self.expected[job.stage] -= 1
    if self.expected[job.stage] == 0:
      self.say_stage(job.stage)
    return count

  def postpone(self, job: Job) -> None:
    """The deadline came before the job's result. If the job is a repeat, its first failure stands."""
    self.expected[job.stage] -= 1
    self.counts[job.stage] += Count(failed=1) if job.is_repeat else Count(skipped=1)
    (self.failures if job.is_repeat else self.postponed).append(job.title)

  def say_stage(self, stage: str) -> None:
    """Stages overlap, so their wall times add up to more than the whole run."""
    outcomes = [outcome for outcome in self.outcomes if outcome.job.stage == stage]
    wall_s = max(outcome.ended for outcome in outcomes) - min(outcome.started for outcome in outcomes)
    cpu_s = sum(outcome.cpu_s for outcome in outcomes)
    self.say(f"{minutes(time.monotonic() - self.started):>6}  {stage:<16} {str(self.counts[stage]):<36} wall {minutes(wall_s):>5}  CPU {minutes(cpu_s):>5}")

  def total(self) -> Count:
    return sum(self.counts.values(), Count(passed=self.recalled))

  def times(self) -> list[str]:
    """A line for each job, the slowest first."""
    return [f"{outcome.ended - outcome.started:7.1f} s {outcome.cpu_s:7.1f} s CPU  {outcome.job.title}"
            for outcome in sorted(self.outcomes, key=lambda outcome: outcome.started - outcome.ended) if outcome.job.tap]

  def finish(self, remark: str) -> None:
    for stage, jobs in self.expected.items():
      if jobs and stage in self.counts:
        self.say_stage(stage)
    if slowest := self.times()[:SLOWEST]:
      self.say("\n".join(["The slowest tests:", *slowest]))
    if self.expected.total():
      self.say(f"{self.expected.total()} jobs did not run, of: {', '.join(+self.expected)}")
    for skip in self.skips:
      self.say(skip)
    if self.recalled:
      self.say(f"{self.recalled} of the passed tests ran earlier, with the same sources.")
    for label, titles in (("Skipped for lack of time, and left to the next gate", self.postponed), ("Repeated after a wait timed out", self.repeated),
                          ("Failed earlier with the same sources", sorted(self.failed_earlier)), ("Failed", self.failures)):
      if titles:
        self.say(f"{label}: {' '.join(titles)}")
    cpu_s = sum(outcome.cpu_s for outcome in self.outcomes)
    self.say(f"The run took {minutes(time.monotonic() - self.started)}, and {minutes(cpu_s)} of CPU time. {remark}".rstrip())
    self.say(str(self.total()))
