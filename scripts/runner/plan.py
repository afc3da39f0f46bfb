"""Turns the chosen suites into jobs: which builds they need, and which of meson's tests run in each."""

import dataclasses
import json
import os
import pathlib
import random
import shutil
import subprocess
from collections.abc import Collection
from typing import Any

from schedule import Job, Lane

PLAIN = ("unit", "paper", "scenario", "sim", "fuzz", "system")
SUITES = ("checks", *PLAIN, "package", "debug", "asan", "tsan", "libfuzzer")
CHECKS = ("includes", "limits", "links", "mutants", "requests", "wording")
# Each linter has its groups of packages.
LINTERS = {"style": ("style",), "shell": ("shell",), "python": ("python",), "javascript": ("javascript",), "java": ("checkstyle",), "go": (), "rust": ()}
TEST_PREFIXES = ("unit-", "paper-", "scenario-", "sim-", "fuzz-", "bench-")
FUZZ_SECONDS = 3
SHORT_SEEDS = "1..100"  # of the simulator, in the gate
TIMEOUT_FACTOR = 5  # timeouts end what hangs, on any machine
COMPILING = {
  "GLIBC_TUNABLES": "glibc.malloc.hugetlb=1",  # huge pages spare a compiler many page faults
  "CCACHE_DEPEND": "1",  # after a miss, ccache does not run the preprocessor a second time
}
FEW_DRIVERS = str(pathlib.Path(__file__).resolve().with_name("few-drivers"))

Test = dict[str, Any]  # an entry of `meson introspect --tests`


@dataclasses.dataclass(frozen=True)
class Choice:
  suites: frozenset[str]
  names: frozenset[str]  # single tests, as SUITE/NAME
  long: bool = False  # also the tests that are marked 'long'
  gate: bool = False  # also the long tests that are marked 'gate'; under ASan, only the seeds and the fuzz corpora
  tidy: tuple[str, ...] = ()  # the prefixes of the files for clang-tidy
  strict: bool = False  # test the release build, and make warnings fatal

  def has(self, suite: str) -> bool:
    return suite in self.suites or any(name.startswith(f"{suite}/") for name in self.names)

  def wants(self, suite: str, name: str, marks: Collection[str] = ()) -> bool:
    has_time = self.long or "long" not in marks or (self.gate and "gate" in marks)
    return f"{suite}/{name}" in self.names or (suite in self.suites and has_time)


@dataclasses.dataclass(frozen=True)
class Build:
  stage: str
  directory: str
  options: tuple[str, ...] = ()
  compiler: str | None = None

  def configure(self) -> Job:
    # ninja brings meson's list of tests up to date.
    script = 'scripts/build --configure-only "$@" && ninja -C "$1" build.ninja'
    return Job(f"{self.stage}-setup", "meson", ["sh", "-c", script, "sh", self.directory, *self.options],
               env={"CC": self.compiler} if self.compiler else {})

  def introspect(self, what: str) -> list[dict[str, Any]]:
    entries: list[dict[str, Any]] = json.loads(pathlib.Path(self.directory, f"meson-info/intro-{what}.json").read_bytes())
    return entries

  def tests(self, suite: str) -> list[Test]:
    """Those with the longest timeout come first, so that no slow one starts last."""
    return sorted((test for test in self.introspect("tests") if f"quorate:{suite}" in test["suite"]), key=lambda test: -int(test["timeout"]))

  def targets(self, tests: list[Test]) -> list[str]:
    needed = {target for test in tests for target in test["depends"]}
    return [os.path.relpath(target["filename"][0], self.directory) for target in self.introspect("targets") if target["id"] in needed]

  def own_files(self) -> dict[str, list[str]]:
    """For each test, the paths in tests/ that its command names or that its programs are compiled from. Its main file comes first."""
    sources = {target["id"]: [path for part in target["target_sources"] for path in part.get("sources", [])] for target in self.introspect("targets")}
    files = {}
    for test in self.introspect("tests"):
      paths = [*test["cmd"], *(path for target in test["depends"] for path in sources.get(target, []))]
      paths.sort(key=lambda path: not path.endswith(("_test.c", "_fuzz.c")))
      files[f"{suite_of(test)}/{test['name']}"] = [os.path.relpath(path) for path in paths if path.startswith(os.path.abspath("tests") + "/")]
    return files

  def programs(self) -> list[str]:
    """All targets except the tests in C: system tests run or install them."""
    return [os.path.relpath(target["filename"][0], self.directory) for target in self.introspect("targets")
            if target["build_by_default"] and target["type"] != "run" and not target["name"].startswith(TEST_PREFIXES)]

  def compile(self, name: str, targets: list[str], after: Job | None = None) -> Job:
    return Job(f"{self.stage}-build", name, ["ninja", "-C", self.directory, *targets], Lane.BUILD, background=True, after=after, env=COMPILING)


def compilers(choice: Choice) -> set[str]:
  """What scripts/install-deps must install before meson looks for compilers."""
  if any(map(choice.has, ("asan", "tsan", "libfuzzer"))):
    return {"test:ccache", "test:clang"}
  return {"test:ccache" if choice.strict else "build"}


def builds(choice: Choice) -> dict[str, Build]:
  """The builds that the choice needs, by name. The sanitizer builds use clang, so that a second compiler checks the code."""
  clang = shutil.which("clang-14") or shutil.which("clang") or "gcc"
  if shutil.which("ccache"):
    clang = f"ccache {clang}"  # meson adds it only to the default compiler
  strict = ("-Dwerror=true", "-Dman=disabled")
  # Reports need only lines. The first report ends a test, so no code is needed to continue after it.
  sanitized: tuple[str, ...] = (*strict, "-Db_lundef=false", "-Ddebug=false", "-Dc_args=-g1 -fno-sanitize-recover=all")
  if shutil.which("ld.lld-14"):
    sanitized += ("-Dc_link_args=-fuse-ld=lld",)  # twice as fast with a sanitizer's runtime
  chosen = {}
  if any(choice.has(suite) for suite in ("checks", "package", *PLAIN)):
    chosen["main"] = Build("release", "build-release", ("-Dbuildtype=release", "-Dwerror=true")) if choice.strict else Build("main", "build")
  if choice.has("debug"):
    chosen["debug"] = Build("debug", "build-debug", (*strict, "-Doptimization=0", "-Ddebug=false", "-Dtests=disabled"))
  if choice.has("asan"):
    chosen["asan"] = Build("asan", "build-asan", (*sanitized, "-Doptimization=1", "-Db_sanitize=address,undefined"), clang)
  if choice.has("tsan"):
    chosen["tsan"] = Build("tsan", "build-tsan", (*sanitized, "-Doptimization=0", "-Db_sanitize=thread"), clang)
  return chosen


def marks_of(test: Test) -> list[str]:
  """The test's suite comes first."""
  return [mark.removeprefix("quorate:") for mark in test["suite"]]


def suite_of(test: Test) -> str:
  return marks_of(test)[0]


def lane_of(test: Test) -> Lane:
  if "quorate:heavy" in test["suite"]:
    return Lane.HEAVY
  if not test["is_parallel"]:
    return Lane.ALONE
  return Lane.WAIT if suite_of(test) == "system" else Lane.COMPUTE


def test_job(stage: str, name: str, test: Test, build: Build, after: Job | None) -> Job:
  suite = suite_of(test)
  # Like `meson test`, let glibc fill new and freed memory.
  env = {"MALLOC_PERTURB_": os.environ.get("MALLOC_PERTURB_") or str(random.randint(1, 255)), **test["env"]}
  if suite == "package":
    env |= COMPILING
  command = [FEW_DRIVERS, *test["cmd"]] if suite == "system" and "quorate:all_drivers" not in test["suite"] else test["cmd"]
  return Job(stage, name, command, lane_of(test), background=suite in ("paper", "scenario", "sim", "fuzz"), tap=True, after=after, env=env,
             cwd=build.directory, timeout_s=test["timeout"] * TIMEOUT_FACTOR,
             tools=tuple(mark.removeprefix("needs_") for mark in marks_of(test) if mark.startswith("needs_")))


def check_jobs(choice: Choice, build: Build, built: Job) -> list[Job]:
  jobs = [Job("checks", name, [f"scripts/check-{name}"], background=True) for name in CHECKS]
  if choice.long or choice.gate:
    jobs.append(Job("checks", "headers", ["scripts/check-headers"], background=True))
    jobs += (Job("checks", name, [f"scripts/check-{name}"], background=True, tools=tools) for name, tools in LINTERS.items())
  for name in ("purity", "circles", "manual"):
    jobs.append(Job("checks", name, [f"scripts/check-{name}", build.directory], background=True, after=built))
  if choice.tidy:
    jobs.append(Job("clang-tidy", "tidy", ["scripts/check-tidy", build.directory, *choice.tidy], Lane.BUILD, background=True, after=built, env=COMPILING,
                    tools=("tidy",)))
  return [job for job in jobs if choice.wants("checks", job.name)]


def main_jobs(choice: Choice, build: Build) -> list[Job]:
  """The system tests start as soon as their programs exist; the other tests compile meanwhile."""
  tests = {suite: [test for test in build.tests(suite) if choice.wants(suite, test["name"], marks_of(test))] for suite in (*PLAIN, "package")}
  jobs = []
  programs = None
  if system := tests.pop("system"):
    programs = build.compile("programs", build.programs())
    jobs += [programs, *(test_job("system", test["name"], test, build, programs) for test in system)]
  others = [test for suite in PLAIN for test in tests.get(suite, [])]
  needs_all = choice.gate or (choice.long and (choice.suites or choice.has("checks")))
  built = build.compile("all", [] if needs_all else ["build.ninja", *build.targets(others)], programs)
  jobs += [built, *(test_job(suite_of(test), test["name"], test, build, built) for test in others)]
  for job in jobs:
    if job.title == "sim/seeds" and not choice.long:
      job.command = [*job.command[:-1], SHORT_SEEDS]
  jobs += check_jobs(choice, build, built)
  return jobs + [test_job("package", test["name"], test, build, built) for test in tests["package"]]


def sanitizer_jobs(choice: Choice, build: Build, suites: tuple[str, ...]) -> list[Job]:
  named = {f"{suite_of(test)}/{test['name']}": test for suite in suites for test in build.tests(suite)}

  def is_chosen(name: str, test: Test) -> bool:
    is_default = name.startswith(("sim/seeds", "fuzz/")) or not (choice.gate or "asan_by_name" in marks_of(test))
    return f"{build.stage}/{name}" in choice.names or (build.stage in choice.suites and is_default)

  named = {name: test for name, test in named.items() if is_chosen(name, test)}
  if not named:
    return []
  built = build.compile("tests", build.targets(list(named.values())))
  return [built, *(test_job(build.stage, name, test, build, built) for name, test in named.items())]


def libfuzzer_jobs(choice: Choice) -> list[Job]:
  seconds = os.environ.get("QUORATE_FUZZ_SECONDS") or str(FUZZ_SECONDS)
  targets = subprocess.run(["scripts/fuzz", "--list"], check=True, capture_output=True, text=True).stdout.split()
  built = Job("libfuzzer-build", "targets", ["scripts/fuzz", "--build"], Lane.BUILD, background=True, env=COMPILING)
  return [built, *(Job("libfuzzer", name, ["scripts/fuzz", "--run", name, seconds], after=built, timeout_s=int(seconds) + 600)
                   for name in targets if choice.wants("libfuzzer", name))]


def jobs(choice: Choice, configured: dict[str, Build]) -> list[Job]:
  """In the order in which they should start."""
  planned = []
  if "main" in configured:
    planned += main_jobs(choice, configured["main"])
  if "asan" in configured:
    planned += sanitizer_jobs(choice, configured["asan"], ("sim", "unit", "paper", "scenario", "fuzz"))
  if "tsan" in configured:
    planned += sanitizer_jobs(choice, configured["tsan"], ("tsan",))
  if choice.has("libfuzzer"):
    planned += libfuzzer_jobs(choice)
  if "debug" in configured:
    planned.append(configured["debug"].compile("all", []))
  return planned
