"""One run of scripts/test: installs what its jobs need, runs them, and keeps their results in the tally and the ledger."""

import dataclasses
import math
import os
import subprocess
import sys
import time

import plan
from ledger import Ledger
from schedule import Job, Outcome, Scheduler
from tally import Tally

INSTALL_S = 5 * 60  # enough to install the packages of all tests


class FirstFailure(Exception):
  """Ends a run with --fail-fast."""


def step_of(job: Job) -> str:
  """The job's name in the ledger, which is the same in every checkout."""
  env = {name: value for name, value in job.env.items() if name != "MALLOC_PERTURB_"}
  return repr((job.title, job.command, sorted(env.items()))).replace(f"'{os.getcwd()}", "'")


def install(kinds: set[str]) -> None:
  if kinds and (status := subprocess.run(["scripts/install-deps", *sorted(kinds)], check=False).returncode):
    sys.exit(status)


@dataclasses.dataclass
class Run:
  scheduler: Scheduler
  ledger: Ledger | None = None
  fresh: bool = False
  fail_fast: bool = False
  tally: Tally = dataclasses.field(default_factory=Tally)
  tools: set[str] = dataclasses.field(default_factory=set)  # the groups of packages that this run has installed

  def configure(self, choice: plan.Choice) -> dict[str, plan.Build]:
    """Configure the builds that the choice needs, and return those that succeeded."""
    install(plan.compilers(choice))
    builds = plan.builds(choice)
    setups = {name: build.configure() for name, build in builds.items()}
    self.execute(list(setups.values()))
    return {name: build for name, build in builds.items() if setups[name] in self.scheduler.succeeded}

  def note_earlier_failures(self, jobs: list[Job]) -> None:
    """A second try must not hide a fault that shows only now and then."""
    self.tally.failed_earlier.update(job.title for job in jobs if self.ledger and self.ledger.recall(f"failure of {job.title}"))

  def without_passed(self, jobs: list[Job], named: frozenset[str] = frozenset()) -> list[Job]:
    """Count the jobs that have passed before, and return the others. A job stays if the user named it, or if a job that stays depends on it."""
    self.note_earlier_failures(jobs)
    kept: list[Job] = []
    for job in reversed(jobs):
      if self.ledger and self.fresh:
        self.ledger.forget(step_of(job))
      passed = self.ledger.recall(step_of(job)) if self.ledger else None
      if passed is None or job.title in named or any(other.after is job for other in kept):
        kept.insert(0, job)
      else:
        self.tally.recalled += int(passed)
    if len(kept) < len(jobs):
      self.tally.say(f"{len(jobs) - len(kept)} of {len(jobs)} jobs have already passed with these sources; --fresh runs them again.")
    return kept

  def record(self, outcome: Outcome) -> None:
    count = self.tally.record(outcome)
    if self.ledger and count.passed and not (count.failed or count.skipped or outcome.job.is_repeat):
      self.ledger.remember(step_of(outcome.job), str(count.passed))
    elif self.ledger:
      self.ledger.forget(step_of(outcome.job))
    if self.ledger and count.failed:
      self.ledger.remember(f"failure of {outcome.job.title}", "failed")
    if count.failed and self.fail_fast:
      raise FirstFailure

  def execute(self, jobs: list[Job], deadline: float = math.inf) -> None:
    """Nothing may interrupt apt, so shortly before the deadline, a job that needs further packages is postponed."""
    if time.monotonic() + INSTALL_S < deadline:
      self.tools.update(tool for job in jobs for tool in job.tools)
      install({f"test:{tool}" for tool in self.tools})
    self.note_earlier_failures(jobs)
    self.tally.expect(jobs)
    lacking = [job for job in jobs if not self.tools.issuperset(job.tools)]
    for job in lacking + self.scheduler.run([job for job in jobs if job not in lacking], self.record, self.tally.show_progress, deadline):
      self.tally.postpone(job)
