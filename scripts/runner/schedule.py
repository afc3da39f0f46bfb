"""Runs jobs side by side, so that the cores compile and compute while the system tests wait.

Each job leads a session of its own and writes to files. The scheduler signals only the process groups that it started.
"""

import contextlib
import dataclasses
import enum
import math
import os
import pathlib
import re
import signal
import subprocess
import time
from collections.abc import Callable, Iterable

POLL_S = 0.01
GRACE_S = 15.0  # between SIGTERM, on which a test cleans up, and SIGKILL
NICE = 15
REPEATS_MAX = 3  # in one run: more timeouts point to a fault, and each repeat takes the whole machine
CRASH_REPORT = re.compile(r"Sanitizer|runtime error:|assertion failed")


class Lane(enum.Enum):
  BUILD = enum.auto()  # uses every core: ninja, clang-tidy
  COMPUTE = enum.auto()  # uses one core
  WAIT = enum.auto()  # waits most of the time: a test of a cluster
  HEAVY = enum.auto()  # needs every core: runs after the tests that wait, and beside background jobs only
  ALONE = enum.auto()  # measures time or polls: runs last, and beside nothing


@dataclasses.dataclass(eq=False)
class Job:
  stage: str
  name: str
  command: list[str]
  lane: Lane = Lane.COMPUTE
  background: bool = False  # no clock decides its result, so it gets only the time that other jobs leave
  tap: bool = False  # it prints TAP; otherwise it is one test, which its exit status decides
  after: "Job | None" = None  # it starts when that job has succeeded, and never if that job fails
  env: dict[str, str] = dataclasses.field(default_factory=dict)
  cwd: str | None = None
  timeout_s: float = 4 * 3600.0  # a background job can wait for hours behind the system tests
  tools: tuple[str, ...] = ()  # the groups of scripts/packages.txt that it needs
  is_repeat: bool = False

  @property
  def title(self) -> str:
    return f"{self.stage}/{self.name}"


@dataclasses.dataclass
class Outcome:
  job: Job
  status: int
  timed_out: bool
  started: float
  ended: float
  cpu_s: float
  stdout: pathlib.Path
  stderr: pathlib.Path
  will_repeat: bool = False

  def output(self) -> tuple[str, str]:
    return self.stdout.read_text(encoding="utf-8", errors="replace"), self.stderr.read_text(encoding="utf-8", errors="replace")

  def reports_crash(self) -> bool:
    return any(map(CRASH_REPORT.search, self.output()))

  def may_repeat(self) -> bool:
    """A test exits with EX_TEMPFAIL if its only failure is a wait that timed out: see tests/system/tap.py."""
    return self.job.tap and self.status == os.EX_TEMPFAIL and not (self.timed_out or self.job.is_repeat or self.reports_crash())


class Process:
  """A job that runs."""

  def __init__(self, job: Job, logs: pathlib.Path) -> None:
    self.job = job
    self.started = time.monotonic()
    self.terminated: float | None = None
    stem = job.title.replace("/", "-").replace(" ", "-") + ("-repeat" if job.is_repeat else "")
    self.stdout, self.stderr = logs / f"{stem}.out", logs / f"{stem}.err"
    # nice also turns a missing program into an exit status and a message.
    command = ["nice", "-n", str(NICE if job.background else 0), *job.command]
    with open(self.stdout, "wb") as stdout, open(self.stderr, "wb") as stderr:
      self.child = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr, cwd=job.cwd, env=os.environ | job.env,
                                    start_new_session=True)
    if job.background:
      # With autogroups, Linux shares the cores among sessions first, and nice counts only within one: sched(7).
      with contextlib.suppress(OSError):
        pathlib.Path(f"/proc/{self.child.pid}/autogroup").write_text(str(NICE), encoding="ascii")

  def signal(self, number: int) -> None:
    with contextlib.suppress(ProcessLookupError, PermissionError):
      os.killpg(self.child.pid, number)

  def terminate(self) -> None:
    if self.terminated is None:
      self.terminated = time.monotonic()
      self.signal(signal.SIGTERM)

  def poll(self) -> Outcome | None:
    now = time.monotonic()
    if os.waitid(os.P_PID, self.child.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is None:
      if now - self.started > self.job.timeout_s:
        self.terminate()
      if self.terminated is not None and now - self.terminated > GRACE_S:
        self.signal(signal.SIGKILL)
      return None
    self.signal(signal.SIGKILL)  # what it left behind; until wait4, no other group can have this number
    _, status, usage = os.wait4(self.child.pid, 0)
    self.child.returncode = os.waitstatus_to_exitcode(status)
    return Outcome(self.job, self.child.returncode, self.terminated is not None, self.started, now, usage.ru_utime + usage.ru_stime,
                   self.stdout, self.stderr)


class Scheduler:
  """Starts jobs in the order of the list, as far as their lanes have room."""

  def __init__(self, cores: int, waiting: int, logs: pathlib.Path) -> None:
    self.cores = cores
    self.waiting = waiting
    self.logs = logs
    self.queue: list[Job] = []
    self.running: list[Process] = []
    self.succeeded: set[Job] = set()
    self.repeats = 0

  def has_room(self, job: Job) -> bool:
    lanes = [process.job.lane for process in self.running]
    if Lane.ALONE in lanes:
      return False
    if job.lane is Lane.ALONE:
      return not lanes and all(other.lane is Lane.ALONE for other in self.queue if self.is_ready(other))
    if Lane.HEAVY in lanes and (job.lane is Lane.HEAVY or not job.background):
      return False
    if job.lane is Lane.HEAVY:
      return all(process.job.background for process in self.running) and not any(other.lane is Lane.WAIT and self.is_ready(other) for other in self.queue)
    if job.lane is Lane.WAIT:
      return lanes.count(Lane.WAIT) < self.waiting
    if job.lane is Lane.BUILD:
      return Lane.BUILD not in lanes
    # A build leaves gaps while it configures and links, and some tests sleep: one job more than there are cores fills both.
    return lanes.count(Lane.COMPUTE) < (1 if Lane.BUILD in lanes else self.cores + 1)

  def is_ready(self, job: Job) -> bool:
    return job.after is None or job.after in self.succeeded

  def start_jobs(self) -> None:
    for job in list(self.queue):
      if self.is_ready(job) and self.has_room(job):
        self.queue.remove(job)
        self.running.append(Process(job, self.logs))

  def reap(self) -> list[Outcome]:
    time.sleep(POLL_S)
    outcomes = []
    for process in list(self.running):
      if outcome := process.poll():
        self.running.remove(process)
        outcomes.append(outcome)
    return outcomes

  def settle(self, outcome: Outcome) -> None:
    if outcome.status == 0 and not outcome.timed_out:
      self.succeeded.add(outcome.job)
    elif outcome.may_repeat() and self.repeats < REPEATS_MAX:
      self.repeats += 1
      outcome.will_repeat = True
      self.queue.append(dataclasses.replace(outcome.job, lane=Lane.ALONE, background=False, is_repeat=True))

  def stop_jobs(self) -> list[Outcome]:
    for process in self.running:
      process.terminate()
    outcomes = []
    while self.running:
      outcomes += self.reap()
    return outcomes

  def run(self, jobs: Iterable[Job], report: Callable[[Outcome], object], tick: Callable[[list[Process]], None] = lambda _: None,
          deadline: float = math.inf) -> list[Job]:
    """Call `report` as each job ends, and `tick` in between. Returns the jobs that have no result because the deadline came.

    An exception, such as KeyboardInterrupt, first ends the jobs that run.
    """
    self.queue = list(jobs)
    try:
      self.start_jobs()
      while self.running and time.monotonic() < deadline:
        outcomes = self.reap()
        for outcome in outcomes:
          self.settle(outcome)
          report(outcome)
        if outcomes:
          self.start_jobs()
        tick(self.running)
      # SIGTERM also ends a test's servers, so only earlier failures count.
      failed = {process.job for process in self.running if re.search(b"^not ok", process.stdout.read_bytes(), re.M)}
    finally:
      stopped = self.stop_jobs()
    unfinished = self.queue if stopped else []
    for outcome in stopped:
      if outcome.reports_crash() or outcome.job in failed:
        report(outcome)
      else:
        unfinished.append(outcome.job)
    return unfinished
