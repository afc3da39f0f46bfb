"""The command line of scripts/test, which starts this folder at the top of the repository."""

import argparse
import os
import pathlib
import re
import signal
import sys

import plan
from schedule import Scheduler
from tally import Tally

HELP = f"""Build and test. The last line is "N passed, N failed", with ", N skipped" if a test was skipped.

Without arguments, run what fits into ten minutes on two cores: the checks except clang-tidy, and all tests that are not marked 'long'.
A suite that you name runs completely. The suites are:
  {" ".join(plan.SUITES)}
"""
ENVIRONMENT = f"""environment:
  QUORATE_FUZZ_SECONDS  how long libFuzzer runs each target ({plan.FUZZ_SECONDS})
  SIM_SEEDS             the simulator's seeds, such as 1..2000
"""
SLOW = {"package", "debug", "asan", "tsan", "libfuzzer"}


def parse(cores: int) -> tuple[plan.Choice, int]:
  parser = argparse.ArgumentParser("scripts/test", description=HELP, epilog=ENVIRONMENT, formatter_class=argparse.RawDescriptionHelpFormatter)
  parser.add_argument("--all", action="store_true", help="run every suite, on a release build with fatal warnings, as CI does")
  parser.add_argument("--quick", action="store_true", help="leave out clang-tidy, and the suites that need another build")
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
  names = frozenset(arguments.names)
  suites = names.intersection(plan.SUITES) if names else frozenset(plan.SUITES) - (SLOW if arguments.quick or not arguments.all else set())
  whole = arguments.all or bool(names)
  return plan.Choice(suites, names - suites, long=whole, tidy=whole and not arguments.quick, strict=arguments.all), arguments.clusters


def run(choice: plan.Choice, scheduler: Scheduler, tally: Tally) -> None:
  builds = plan.builds(choice)
  setups = {name: build.configure() for name, build in builds.items()}
  tally.expect(list(setups.values()))
  scheduler.run(setups.values(), tally.record)
  jobs = plan.jobs(choice, {name: build for name, build in builds.items() if setups[name] in scheduler.succeeded})
  unknown = choice.names - {f"{job.stage}/{job.name}" for job in jobs} - ({"checks/tidy"} if choice.tidy else set())
  if unknown and not tally.failures:
    sys.exit(f"scripts/test: there is no test {min(unknown)!r}; `meson test -C build --list` lists the tests")
  tally.expect(jobs)
  scheduler.run(jobs, tally.record)


def main() -> int:
  cores = len(os.sched_getaffinity(0))
  choice, clusters = parse(cores)
  if not choice.long:
    os.environ.setdefault("SIM_SEEDS", plan.SHORT_SEEDS)
  logs = pathlib.Path("build-logs").absolute()
  logs.mkdir(exist_ok=True)
  for number in (signal.SIGTERM, signal.SIGHUP):
    signal.signal(number, signal.default_int_handler)
  tally = Tally()
  try:
    run(choice, Scheduler(cores, clusters, logs), tally)
  except KeyboardInterrupt:
    tally.finish("A signal interrupted it.")
    return 130
  finally:
    (logs / "times.txt").write_text("".join(f"{line}\n" for line in tally.times()), encoding="utf-8")
  tally.finish("" if choice.long else "`scripts/test --all` adds the long tests, clang-tidy, the sanitizers and libFuzzer.")
  return 1 if tally.failures else 0


if __name__ == "__main__":
  sys.exit(main())
