"""The command line of scripts/test, which starts this folder at the top of the repository."""

import argparse
import dataclasses
import math
import os
import pathlib
import re
import signal
import sys
from collections.abc import Set

sys.path.append(os.path.dirname(sys.path[0]))

import changes  # noqa: E402
import history  # noqa: E402
import plan  # noqa: E402
from ledger import Ledger  # noqa: E402
from run import FirstFailure, Run  # noqa: E402
from schedule import Scheduler  # noqa: E402

HELP = f"""Build and test. The last line is "N passed, N failed", with ", N skipped" if a test was skipped.

Without arguments, run what fits into ten minutes on two cores: all tests that are not marked 'long', and the quick checks.
A suite that you name runs completely. The suites are:
  {" ".join(plan.SUITES)}
"""
ENVIRONMENT = f"""environment:
  QUORATE_FUZZ_SECONDS  how long libFuzzer runs each target ({plan.FUZZ_SECONDS})
  SIM_SEEDS             the simulator's seeds, such as 1..2000
"""
SLOW = {"package", "debug", "asan", "tsan", "libfuzzer"}
GATE_DEADLINE_S = 27 * 60  # for ASan and the further tests, so that the gate ends within 30 minutes


def parse(cores: int) -> argparse.Namespace:
  parser = argparse.ArgumentParser("scripts/test", description=HELP, epilog=ENVIRONMENT, formatter_class=argparse.RawDescriptionHelpFormatter)
  parser.add_argument("--gate", action="store_true", help="run what CI runs: also the fault tests, linters, some tests under ASan, and tests of what changed")
  parser.add_argument("--base", metavar="COMMIT", help="with --gate: look for changes since this commit (the last that passed here, or the last release)")
  parser.add_argument("--all", action="store_true", help="run every suite, except the tests that have already passed with the same sources")
  parser.add_argument("--fresh", action="store_true", help="with --all: also run what has already passed")
  parser.add_argument("--quick", action="store_true", help="leave out clang-tidy, and the suites that need another build")
  parser.add_argument("--fail-fast", action="store_true", help="stop at the first failure")
  parser.add_argument("--clusters", type=int, default=min(2 * cores, 8), metavar="N", help="system tests that run at a time (%(default)s)")
  parser.add_argument("names", nargs="*", metavar="SUITE[/TEST]", help="such as unit, or system/failover")
  arguments = parser.parse_intermixed_args()
  for name in arguments.names:
    if name.partition("/")[0] not in plan.SUITES:
      parser.error(f"there is no suite {name.partition('/')[0]!r}; choose from: {' '.join(plan.SUITES)}")
  if arguments.clusters < 1:
    parser.error("--clusters must be at least 1")
  if not re.fullmatch("([1-9][0-9]*)?", os.environ.get("QUORATE_FUZZ_SECONDS", "")):
    parser.error("QUORATE_FUZZ_SECONDS must be a whole number above 0")
  if arguments.gate and (arguments.all or arguments.quick or arguments.names):
    parser.error("--gate chooses its own tests, so it takes no --all, --quick or names")
  if arguments.base and not arguments.gate:
    parser.error("--base needs --gate")
  if arguments.fresh and not arguments.all:
    parser.error("--fresh needs --all, because no other run leaves out what has passed")
  if arguments.base and not changes.resolve(arguments.base):
    parser.error(f"--base: the history has no commit {arguments.base!r}")
  return arguments


def choose(arguments: argparse.Namespace) -> plan.Choice:
  names = frozenset(arguments.names)
  suites = names.intersection(plan.SUITES) if names else frozenset(plan.SUITES) - (SLOW if arguments.quick or not arguments.all else set())
  whole = arguments.all or bool(names)
  return plan.Choice(suites, names - suites, long=whole, tidy=("",) if whole and not arguments.quick else (), strict=arguments.all)


def run_further(run: Run, build: plan.Build, names: Set[str], deadline: float) -> None:
  if names and not run.tally.failures:
    jobs = sorted(plan.main_jobs(plan.Choice(frozenset(), frozenset(names)), build), key=lambda job: (job.tap, history.estimate_s(job)))
    run.tally.say(f"Further tests: {' '.join(job.title for job in jobs if job.tap)}")
    run.execute(jobs, deadline)


def gate(run: Run, plain: plan.Choice, base: str | None) -> None:
  """The tests that always run come first. ASan, whose build is slow without a cache, and the further tests share the remaining time."""
  changed = changes.since(base)
  run.tally.say(f"Files changed since {base[:12]}: {len(changed)}." if base else "The base commit is unknown, so every file counts as changed.")
  tidy = ("",) if any(path.endswith(".clang-tidy") for path in changed) else tuple(sorted(changes.with_new_code(base, changed)))
  choice = dataclasses.replace(plain, suites=plain.suites | {"asan"}, gate=True, tidy=tidy, strict=True)
  builds = run.configure(choice)
  jobs = plan.jobs(choice, builds)
  run.execute([job for job in jobs if not job.stage.startswith("asan")])
  if run.tally.failures:
    return
  own_files, done = builds["main"].own_files(), {job.title for job in jobs}
  edited = changes.affected(own_files, done, changed)
  further = (changes.covering(own_files, changed) | changes.skipped_at(base) | edited) & (own_files.keys() - done)
  failing = set(filter(history.has_failed, further))
  deadline = run.tally.started + GATE_DEADLINE_S
  run_further(run, builds["main"], failing, math.inf)
  if not run.tally.failures:
    run.execute([job for job in jobs if job.stage.startswith("asan")], deadline)
  for names in (edited - failing, further - edited - failing):
    run_further(run, builds["main"], names, deadline)


def run_chosen(run: Run, choice: plan.Choice) -> None:
  builds = run.configure(choice)
  jobs = plan.jobs(choice, builds)
  unknown = choice.names - {job.title for job in jobs} - ({"checks/tidy"} if choice.tidy else set())
  if unknown and not run.tally.failures:
    directory = next((build.directory for build in builds.values()), "build")
    sys.exit(f"scripts/test: there is no test {min(unknown)!r}; `meson test -C {directory} --list` lists the tests")
  run.execute(run.without_passed(jobs, choice.names))


def main() -> int:
  cores = len(os.sched_getaffinity(0))
  arguments = parse(cores)
  logs = pathlib.Path("build-logs").absolute()
  logs.mkdir(exist_ok=True)
  # A shell's background job ignores SIGINT and SIGQUIT. Without a handler here, the tests would inherit that.
  for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT, signal.SIGQUIT):
    signal.signal(number, signal.default_int_handler)
  # Other runs use build/, which may have any options.
  ledger = Ledger("test") if arguments.all or arguments.gate else None
  run = Run(Scheduler(cores, arguments.clusters, logs), ledger, arguments.fresh, arguments.fail_fast)
  try:
    if arguments.gate:
      gate(run, choose(arguments), arguments.base or changes.find_base())
    else:
      run_chosen(run, choose(arguments))
  except FirstFailure:
    pass
  except KeyboardInterrupt:
    run.tally.finish("A signal interrupted it." + (" The same command continues from here." if arguments.all and ledger and ledger.is_usable else ""))
    return 130
  finally:
    (logs / "times.txt").write_text("".join(f"{line}\n" for line in run.tally.times()), encoding="utf-8")
    history.remember(run.tally.outcomes, run.tally.failures)
  is_partial = arguments.names or arguments.quick or arguments.base
  if ledger and ledger.is_current() and (run.tally.failures or not is_partial):
    changes.mark_head(not run.tally.failures, run.tally.postponed + run.tally.unable)
  run.tally.finish("" if ledger or arguments.names else "`scripts/test --gate` runs what CI runs, and `--all` runs everything.")
  return 1 if run.tally.failures else 0


if __name__ == "__main__":
  sys.exit(main())
