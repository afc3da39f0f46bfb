#!/usr/bin/env python3
"""An operator follows the manual at random, with mistakes and interruptions, and four rules judge every step (docs/CORRECTNESS.md).

Each seed is one test. A seed fixes the operator's choices, but not the timing of the processes, so a failure may need a few repetitions.
"""

import argparse
import contextlib
import multiprocessing.connection
import random
import resource
import shutil
import signal
import sys
import time
import traceback

import tap
import children
import drill_disasters as disasters
import drill_moves as moves
import releases
from drill_model import Violation
from drill_operator import Operator
from drill_site import Site

OUTPUT_LINES = 50


class Transcript:
  def __init__(self, is_live):
    self.lines, self.steps, self.start_s, self.is_live = [], [], time.monotonic(), is_live

  def say(self, line, output=""):
    lines = [f"{time.monotonic() - self.start_s:5.1f} {line}", *(f"        {text}" for text in output.splitlines()[-OUTPUT_LINES:])]
    if self.is_live:
      tap.diag("\n".join(lines))
    else:
      self.lines += lines


def set_up(operator):
  """start a cluster"""
  moves.add_section(operator)
  moves.add_section(operator)
  operator.site.save()
  operator.site.start(operator.site.members())
  if operator.chance(0.4):
    operator.enable_archive()
  moves.create(operator)


def step(operator, transcript, seed, choices):
  """Make one of the moves that apply, and judge the result."""
  operator.random = random.Random(f"{seed}/{len(transcript.steps)}")
  for move in operator.random.sample(choices, len(choices)):
    transcript.steps.append(move.__name__)
    transcript.say(f"STEP {len(transcript.steps)}: {move.__doc__}")
    if move(operator) is not False:
      break
    transcript.steps.pop()
    transcript.say("that does not apply")
  operator.check()
  if move in disasters.DISASTERS:
    operator.check_retention()
  tap.check_children()


def play(seed, transcript, patience_s):
  chooser = random.Random(seed)
  size, journal, upgrades = chooser.choice((1, 1, 3, 3, 3, 4, 4)), chooser.choice(("1", "8")), chooser.random() < 0.15
  plan = [(set_up,), *[(*moves.CHANGES, moves.back_up), (moves.upgrade,)] * upgrades, moves.EVERYDAY, moves.EVERYDAY, disasters.DISASTERS, moves.EVERYDAY]
  plan += [disasters.DISASTERS] * (chooser.random() < 0.4)
  with Site(transcript.say, patience_s, size, journal) as site:
    operator = Operator(site)
    if upgrades:
      site.nodes.build, operator.is_previous_release = releases.released_build(), True
    try:
      for choices in plan:
        step(operator, transcript, seed, choices)
      operator.check_retention()
    except Exception:
      site.run("status", "--timeout", 2)
      for node in site.members():
        for name, read in (("node", site.nodes.output), ("daemon", site.daemons.output)):
          with contextlib.suppress(OSError):
            transcript.say(f"{name} {node} has printed:", "\n".join(read(node).splitlines()[-tap.OUTPUT_LINES:]))
      raise


def judge(seed, options):
  """Play a seed. Returns whether it has passed, the end of its line of TAP, and the lines that explain it."""
  children.watch(tap.BUILD)
  transcript, failure, remark = Transcript(options.verbose), "", ""
  try:
    play(seed, transcript, options.patience)
  except tap.Skip as skip:
    remark = f" # SKIP {skip}"
  except Violation as violation:
    failure = str(violation)
  except Exception:  # pylint: disable=broad-except
    failure = traceback.format_exc()
  failure += "".join(f"\n{death.description}" for death in children.deaths() if death.is_fault)
  cpu_s = sum(sum(resource.getrusage(who)[:2]) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))
  lines = [*transcript.lines, f"SEED {seed} FAILS: {failure}", f"repeat it with: tests/system/drill.py --seeds {seed} --verbose"] if failure else []
  return not failure, f"seed {seed}: {', '.join(transcript.steps)}{remark}", [*lines, f"{time.monotonic() - transcript.start_s:.1f} s, {cpu_s:.1f} s of CPU"]


def judge_all(options):
  """Yield the result of each seed when it ends. The processes are daemons, so they get SIGTERM when this one exits."""
  context, waiting, running = multiprocessing.get_context("fork"), options.seeds[::-1], {}
  while waiting or running:
    while waiting and len(running) < options.jobs:
      receiver, sender = context.Pipe(duplex=False)
      running[receiver] = context.Process(target=lambda seed: sender.send(judge(seed, options)), args=(waiting.pop(),), daemon=True)
      running[receiver].start()
      sender.close()
    for receiver in multiprocessing.connection.wait(running):
      with receiver:
        yield receiver.recv()
      running.pop(receiver).join()


def read_seeds(text):
  ranges = [part.split("..") for part in text.split(",")]
  return [seed for ends in ranges for seed in range(int(ends[0]), int(ends[-1]) + 1)]


def main():
  parser = argparse.ArgumentParser(description=__doc__)
  parser.add_argument("--seeds", type=read_seeds, default="1..12", help="such as 7, 1..300 or 3,8..10 (default: %(default)s)")
  parser.add_argument("--jobs", type=int, default=1, help="how many seeds run at a time")
  parser.add_argument("--patience", type=int, default=30, metavar="SECONDS", help="rule 4's bound on a wait; a command gets twice as long")
  parser.add_argument("--verbose", action="store_true", help="print each command when it ends, and not only after a failure")
  options = parser.parse_args()
  if not shutil.which("strace"):
    print("1..0 # SKIP strace is not installed")
    return 0
  tap.keep_mounts_private()
  signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
  print(f"1..{len(options.seeds)}", flush=True)
  failures = 0
  for number, (has_passed, name, lines) in enumerate(judge_all(options), 1):
    tap.diag("\n".join(lines))
    print(f"{'ok' if has_passed else 'not ok'} {number} - {name}", flush=True)
    failures += not has_passed
  return 1 if failures else 0


if __name__ == "__main__":
  sys.exit(main())
