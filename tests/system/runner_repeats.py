#!/usr/bin/env python3
"""Which failures scripts/test repeats: small programs that use tap.py fail in each way, under the real scheduler."""

import os
import sys
import tempfile
import time

import tap
from runner import Job, job, run
from schedule import REPEATS_MAX
from tap import check, equal

PROGRAM = """
import contextlib, os, resource, subprocess, sys, threading, types, children, tap, traffic
from cluster import wait_for, wait_for_data
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
is_first_run = not os.path.exists("ran")
open("ran", "w").close()
def time_out(): wait_for(lambda: not is_first_run, 0, "a leader")
def find_wrong_record(): tap.check(not is_first_run, "a wrong record")
def end_unnoticed(*script):
  global child
  child = subprocess.Popen(["sh", "-c", *script])
  os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)
def time_out_beside_failed_producer():
  with traffic.Stream(types.SimpleNamespace(directory=".", popen=lambda *_, **options: subprocess.Popen("false", **options)), "one") as one:
    one.process.wait()
    time_out()
def kill_server():
  with subprocess.Popen(["sh", "-c", "exec sleep 600", "/bin/quorated"]) as server: server.kill()
@contextlib.contextmanager
def around(before=int, after=int):
  before()
  try: yield
  finally: after()
"""


def run_program(arguments, *others):
  with tempfile.TemporaryDirectory() as directory:
    program = Job("stage", "program", [sys.executable, "-c", f"{PROGRAM}\ntap.run({arguments})"], tap=True, cwd=directory,
                  env={"PYTHONPATH": os.path.join(tap.SOURCE, "tests/system")})
    return run([program, *others])


def timeout():
  """a program whose wait timed out runs again, alone, and the summary names it"""
  for arguments in ("[time_out, find_wrong_record]", "[time_out, time_out], lambda: around(before=time_out)"):
    outcomes, printed = run_program(arguments, job("other", "sleep 0.5"))
    check(outcomes["program"].started >= outcomes["other"].ended, "the repeat ran beside another job")
    for words in ("a leader: not within 0 s", "Repeated after a wait timed out: stage/program\n", "\n3 passed, 0 failed\n"):
      check(words in printed, f"{words!r} is not in:\n{printed}")


def only_once():
  """a second timeout fails the program, and a run has only a few repeats"""
  _, printed = run_program("[lambda: wait_for(bool, 0, 'a leader')]")
  equal((printed.count("REPEAT"), printed.splitlines()[-1]), (1, "0 passed, 1 failed"), printed)
  _, printed = run([job(str(number), f"exit {os.EX_TEMPFAIL}", tap=True) for number in range(REPEATS_MAX + 2)])
  equal(printed.count("REPEAT"), REPEATS_MAX, printed)


def real_faults():
  """a wrong or missing record, a crash and a sanitizer's report fail without a repeat, even beside a timeout"""
  for arguments in [
      "[find_wrong_record]",
      "[find_wrong_record, time_out]",
      "[lambda: wait_for_data(bool, 0, 'a record')]",
      "[lambda: around(after=time_out)(find_wrong_record)()]",
      "[time_out], lambda: around(after=find_wrong_record)",
      "[find_wrong_record], lambda: around(after=time_out)",
      "[lambda: end_unnoticed('kill -ABRT $$'), time_out]",
      "[lambda: end_unnoticed('exit 1', '/bin/quorated'), time_out]",
      "[lambda: subprocess.run('kill -SEGV $$', shell=True), time_out]",
      "[lambda: print('==1==ERROR: AddressSanitizer', file=sys.stderr), time_out]",
      "[lambda: end_unnoticed('kill -KILL $$', '/bin/quorated'), time_out]",
      "[lambda: end_unnoticed('kill -ABRT $$', tap.BUILD + '/quorated')]",
      "[time_out_beside_failed_producer]",
      "[lambda: (thread := threading.Thread(target=find_wrong_record), thread.start(), thread.join())]",
      "[lambda: children.Worker(os.abort).join()]",
      "[lambda: os.abort()]"]:
    _, printed = run_program(arguments)
    check("REPEAT" not in printed and "Failed: stage/program" in printed and "Error:" not in printed, f"{arguments}:\n{printed}")


def intended_kill():
  """a server that the test has killed is no crash"""
  _, printed = run_program("[kill_server, time_out]")
  check("REPEAT" in printed and printed.endswith("2 passed, 0 failed\n"), printed)


def deadline():
  """jobs that the deadline cuts off are named as skipped, unless they have already failed"""
  slow = job("slow", "trap 'echo not ok' TERM; sleep 600", tap=True)
  jobs = [slow, job("next", "true", after=slow), job("wrong", "echo not ok; sleep 600", tap=True), job("late", f"exit {os.EX_TEMPFAIL}", tap=True)]
  _, printed = run(jobs, deadline=time.monotonic() + 3)
  for words in ("next gate: stage/next stage/slow\n", "Failed: stage/wrong stage/late\n", "\n0 passed, 2 failed, 2 skipped\n"):
    check(words in printed, f"{words!r} is not in:\n{printed}")


if __name__ == "__main__":
  tap.run([timeout, only_once, real_faults, intended_kill, deadline])
