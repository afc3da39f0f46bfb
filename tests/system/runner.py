#!/usr/bin/env python3
"""scripts/runner, on jobs of its own: it counts every failure, keeps jobs apart that must not meet, and leaves no process behind."""

import contextlib
import io
import os
import pathlib
import random
import subprocess
import sys
import tempfile

import tap
from cluster import wait_for
from tap import check, equal

sys.path.insert(0, os.path.join(tap.SOURCE, "scripts/runner"))

from schedule import NICE, Job, Lane, Scheduler  # noqa: E402
from tally import Tally, count_tap  # noqa: E402


def job(name, script, **fields):
  return Job("stage", name, ["sh", "-c", script], **fields)


def run(jobs, report=None, **options):
  """The outcomes by name, and what the runner printed."""
  tally = Tally()
  tally.expect(jobs)
  with tempfile.TemporaryDirectory() as logs, contextlib.redirect_stdout(io.StringIO()) as printed:
    for unfinished in Scheduler(cores=2, waiting=3, logs=pathlib.Path(logs)).run(jobs, report or tally.record, **options):
      tally.postpone(unfinished)
    tally.finish("")
  return {outcome.job.name: outcome for outcome in tally.outcomes}, printed.getvalue()


def has_ended(pid):
  try:
    return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].startswith("Z")
  except (FileNotFoundError, ProcessLookupError):
    return True


def counting():
  """a program that crashes, stops early, reports nothing or exceeds its plan has failed"""
  for text, succeeded, wanted in [
      ("1..2\nok 1\nok 2 - b\n", True, "2 passed, 0 failed"),
      ("ok 1\n# not ok\nokay\n1..1\n", True, "1 passed, 0 failed"),
      ("1..2\nok 1 # SKIP why\nnot ok 2 # skip\n", True, "0 passed, 1 failed, 1 skipped"),
      ("1..0 # SKIP why\n", True, "0 passed, 0 failed, 1 skipped"),
      ("1..0 # SKIP why\n", False, "0 passed, 1 failed"),
      ("1..4\nok 1\n", False, "1 passed, 3 failed"),
      ("1..4\nok 1\n", True, "1 passed, 3 failed"),
      ("1..1\nok 1\n", False, "1 passed, 1 failed"),
      ("1..1\nok 1\nok 2\n", True, "2 passed, 1 failed"),
      ("ok 1\nBail out!\n", True, "1 passed, 1 failed"),
      ("", True, "0 passed, 1 failed")]:
    equal(str(count_tap(text, succeeded)), wanted, repr(text))


def failures():
  """a failure shows its output, and what depends on it does not run; the last line is the count"""
  broken = job("broken", "echo the cause >&2; exit 3")
  missing = Job("stage", "missing", ["/nonexistent"])
  outcomes, printed = run([broken, job("next", "true", after=broken), missing, job("good", "echo 1..2; echo ok; echo ok", tap=True)])
  equal(set(outcomes), {"broken", "missing", "good"}, "jobs that ran")
  for words in ("FAIL stage/broken: exit status 3", "    the cause", "FAIL stage/missing", "1 jobs did not run", "s CPU  stage/good"):
    check(words in printed, f"{words!r} is not in:\n{printed}")
  equal(printed.splitlines()[-1], "2 passed, 2 failed", "the last line")


def timeouts():
  """a job that exceeds its time fails, even if it then exits with 0"""
  _, printed = run([job("hangs", "trap 'exit 0' TERM; sleep 600 & wait", timeout_s=0.3)])
  check("FAIL stage/hangs: stopped after" in printed and printed.endswith("0 passed, 1 failed\n"), printed)


def interruption():
  """an interruption ends the jobs that run, and their children"""
  def interrupt(_):
    raise KeyboardInterrupt

  with tempfile.NamedTemporaryFile("r") as pid, contextlib.suppress(KeyboardInterrupt):
    try:
      run([job("parent", f"sleep 600 & echo $! >{pid.name}; wait"), job("trigger", f"until [ -s {pid.name} ]; do sleep 0.01; done")], interrupt)
    finally:
      child = int(pid.read())
  wait_for(lambda: has_ended(child), 30, "the child ends")


def lanes():
  """in random plans every job runs, after its dependency and within the limit of its lane"""
  for seed in range(8):
    choose = random.Random(seed)
    jobs = []
    for number in range(20):
      jobs.append(job(str(number), f"sleep 0.0{choose.randrange(4)}", lane=choose.choice(list(Lane)), after=choose.choice([None] * 10 + jobs),
                      background=choose.random() < 0.3))
    outcomes, _ = run(jobs)
    equal(len(outcomes), len(jobs), f"seed {seed}: jobs that ran")
    for this in outcomes.values():
      beside = [other.job.lane for other in outcomes.values() if other.started <= this.started < other.ended]
      limits = {Lane.BUILD: 1, Lane.COMPUTE: 3, Lane.WAIT: 3, Lane.HEAVY: 1, Lane.ALONE: int(len(beside) == 1)}
      check(all(beside.count(lane) <= limit for lane, limit in limits.items()), f"seed {seed}: {beside} at a time")
      foreground = [other.job.lane for other in outcomes.values() if other.started <= this.started < other.ended and not other.job.background]
      check(Lane.HEAVY not in foreground or len(foreground) == 1, f"seed {seed}: {foreground} beside a heavy job")
      check(not this.job.after or outcomes[this.job.after.name].ended <= this.started, f"seed {seed}: job {this.job.name} started early")


def background():
  """a background job runs at a lower priority"""
  _, printed = run([job("nice", f"test $(nice) = {min(os.nice(0) + NICE, 19)}", background=True)])
  check(printed.endswith("1 passed, 0 failed\n"), printed)


def usage():
  """wrong arguments are refused before anything is built"""
  for argument, words in (("unti", "choose from: checks unit"), ("--clusters=0", "at least 1"), ("--fast", "unrecognized"),
                          ("--gate unit", "its own tests"), ("--fresh", "needs --all"), ("--gate --base=nowhere", "no commit")):
    done = subprocess.run([sys.executable, "scripts/runner", *argument.split()], cwd=tap.SOURCE, capture_output=True, text=True, timeout=60, check=False)
    check(done.returncode == 2 and words in done.stderr, f"{argument}: exit {done.returncode}: {done.stderr}")


if __name__ == "__main__":
  tap.run([counting, failures, timeouts, interruption, lanes, background, usage])
