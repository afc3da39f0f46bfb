#!/usr/bin/env python3
"""Which tests scripts/test runs: those of the gate, those that have changed, and those that have not yet passed."""

import contextlib
import fnmatch
import io
import os
import random
import re
import runpy
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from unittest import mock

import tap
from runner import Scheduler, job
from tap import check, equal

import changes
import history
import plan
from ledger import CODE, Ledger, cache_folder
from run import Run
from schedule import Job, Outcome

SIMULATOR = """#!/bin/sh
echo $2 >>../ran
case $2 in $FAILING) exit 1; esac
echo sum of the trace hashes f000000000000001
echo $((${2#*..} - ${2%..*} + 1)) seeds, nothing found
"""


def write(files):
  for name, text in files.items():
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(text)
    Path(name).chmod(0o755)


def commit(files):
  write(files)
  subprocess.run("git add -A && git -c user.name=test -c user.email=test@test.invalid commit -qm files", shell=True, check=True, timeout=60)
  return changes.resolve("HEAD")[0]


@contextlib.contextmanager
def repository():
  """Enter an empty repository, which has a cache of its own."""
  if not shutil.which("git"):
    raise tap.Skip("needs git")
  environment = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
  with tempfile.TemporaryDirectory(dir=tap.BUILD) as directory:
    with mock.patch.dict(os.environ, environment, clear=True, XDG_CACHE_HOME=directory, GIT_CONFIG_GLOBAL=os.devnull):
      subprocess.run(["git", "init", "-q", f"{directory}/top"], check=True, timeout=60)
      with contextlib.chdir(f"{directory}/top"):
        yield


def continue_with(jobs, named=frozenset()):
  """The names of the jobs that ran, and the total."""
  run = Run(Scheduler(2, 2, Path.cwd().parent), Ledger("test", top=Path.cwd()))
  with contextlib.redirect_stdout(io.StringIO()):
    run.execute(run.without_passed(jobs, named))
  return {outcome.job.name for outcome in run.tally.outcomes}, str(run.tally.total())


def continuing():
  """a second run leaves out what has passed, but keeps what failed, skipped or was named, and the builds that those need"""
  with repository():
    commit({"a.c": "1"})
    build = job("build", "true")
    jobs = [build, job("good", "echo ok; echo ok", tap=True, after=build), job("bad", "test -e ../mended", after=build),
            job("skips", "echo ok; echo 'ok # SKIP why'", tap=True)]
    equal(continue_with(jobs), ({"build", "good", "bad", "skips"}, "4 passed, 1 failed, 1 skipped"), "the first run")
    write({"../mended": ""})
    equal(continue_with(jobs), ({"build", "bad", "skips"}, "5 passed, 0 failed, 1 skipped"), "the second run")
    equal(continue_with(jobs), ({"skips"}, "5 passed, 0 failed, 1 skipped"), "the third run")
    os.remove("../mended")
    for named in ({"stage/bad"}, set()):
      equal(continue_with(jobs, named), ({"build", "bad", "skips"}, "4 passed, 1 failed, 1 skipped"), f"a new failure, with {named}")


def same_sources():
  """after random edits, a result is recalled exactly if it was remembered for the same files and settings"""
  with repository():
    commit({"kept": "", "tracked": "1"})
    choose, state, seen = random.Random(1), {"tracked": "1"}, set()
    for step in range(80):
      name, text = choose.choice(["tracked", "new ä\n", "QUORATE_TEST_KILLS"]), choose.choice(["", "1", "2"])
      state[name] = text
      if name.isupper():
        os.environ[name] = text
      else:
        write({name: text, "notes.md": str(step)})
        if not text:
          os.remove(name)
          del state[name]
      ledger, key = Ledger("test", CODE, Path.cwd()), frozenset(state.items())
      equal(ledger.recall("step"), "passed" if key in seen else None, f"step {step}")
      ledger.remember("step")
      seen.add(key)


def edit_during_a_run():
  """a result holds for a copy of the checkout, but not if a source changed while its test ran"""
  with repository():
    commit({"a.c": "1"})
    shutil.copytree(".", "../copy")
    early = job("early", "true")
    continue_with([early, late := job("late", "echo 2 >a.c; printf 1 >a.c", after=early)])
    with contextlib.chdir("../copy"):
      late.after = None
      equal(continue_with([early, late])[0], {"late"}, "jobs that ran")


def distrust():
  """a backdated source is compiled again, a damaged result is ignored, and an earlier failure is still named"""
  with repository():
    commit({"a.c": "1"})
    os.utime("a.c", (1, 1))
    jobs = [job("flaky", "test -e ../tried || ! touch ../tried"), job("good", "true")]
    equal([continue_with(jobs)[0] for _ in range(3)], [{"flaky", "good"}, {"flaky"}, set()], "jobs that ran")
    check(os.path.getmtime("a.c") > 1, "ninja would not see the source")
    run = Run(None, Ledger("test", top=Path.cwd()), fresh=True)
    equal((run.without_passed(jobs[:1]), run.tally.failed_earlier), (jobs[:1], {"stage/flaky"}), "with --fresh")
    equal(continue_with(jobs)[0], {"flaky"}, "after --fresh for one job")
    for entry in run.ledger.folder.iterdir():
      entry.write_bytes(entry.read_bytes() + b"\xff")
    equal(continue_with(jobs)[0], {"flaky", "good"}, "after the damage")


def seeds_continue():
  """scripts/prove continues at the part that failed, sums the hashes of all parts, and begins each new search elsewhere"""
  def prove(*arguments, failing="", seeds=("1..1001",)):
    write({"../ran": ""})
    done = subprocess.run([sys.executable, "-B", "scripts/prove", *seeds, *arguments], env={**os.environ, "FAILING": failing}, capture_output=True,
                          text=True, timeout=60, check=False)
    ending = "d000000000000003\n1001 seeds, nothing found\n" if seeds else "\n20000 seeds, nothing found\n"
    equal((done.returncode, done.stdout.endswith(ending)), (int(bool(failing)), not failing), done)
    return Path("../ran").read_text().split()

  with repository():
    commit({"build/tests/sim/quorate-sim": SIMULATOR, "scripts/build": "#!/bin/sh", "scripts/install-deps": "#!/bin/sh",
            **{name: Path(tap.SOURCE, name).read_text() for name in ("scripts/prove", "scripts/ledger.py")}})
    parts = ["1..500", "501..1000", "1001..1001"]
    equal([prove(failing=parts[1]), prove(), prove(), prove("--transactions"), prove("--fresh")], [parts[:2], parts[1:], [], parts, parts], "the parts")
    failed, continued, new = prove(failing="*", seeds=()), prove(seeds=()), prove(seeds=())
    equal((len(continued), continued[:1], continued[0] == new[0]), (40, failed, False), "searches without a range")


def base():
  """the base is the newest release or commit that has passed, and without one everything has changed"""
  with repository():
    release = commit({"a.c": "1", "tests/a.py": ""})
    equal((changes.find_base(), changes.since(None)), (None, {".clang-tidy", "tests/a.py"}), "without a base")
    head = commit({f"tests/system/released/data-{release[:8]}.tar.zst": ""})
    write({"a.c": "2", "new ä.c": ""})
    equal(changes.since(head), {"a.c", "new ä.c"}, "uncommitted changes")
    changes.mark_head(is_good=True)
    equal(changes.find_base(), release, "after a run with uncommitted changes")
    passed = commit({})
    changes.mark_head(is_good=True)
    commit({"a.c": "3"})
    equal(changes.find_base(), passed, "after a run of a commit")
    for is_good in (True, False):
      changes.mark_head(is_good)
    equal(changes.find_base(), passed, "after a pass and a failure")
    write({".git/index": "junk"})
    check(".clang-tidy" in changes.since(passed), "a failure of git hides the changes")


def changed_tests():
  """a changed test runs, and so does one user of a changed helper or input"""
  with repository():
    write({"t/short.py": "import tap", "t/one.py": "import tap\nimport jvm", "t/two.py": "from jvm import Java", "t/tap.py": "",
           "t/jvm.py": 'open(f"{HERE}/java/Cases.java")', "t/java/Cases.java": "", "corpus/input": "", "t/model.py": 'search("votes")', "t/votes.pml": ""})
    own_files = {**{name: [f"t/{name}.py"] for name in ("short", "one", "two", "model")}, "fuzz": ["corpus"]}
    for changed, wanted in [("t/two.py", "two"), ("t/tap.py t/short.py a.c", ""), ("t/java/Cases.java", "one"), ("t/jvm.py t/two.py", "two"),
                            ("corpus/input", "fuzz"), ("t/votes.pml", "model")]:
      equal(changes.affected(own_files, {"short"}, frozenset(changed.split())), set(wanted.split()), changed)


def moved_files():
  """clang-tidy gets new and edited C files, but none that has only moved"""
  with repository():
    body = {name: "".join(f"int {name}{number};\n" for number in range(20)) for name in "abc"}
    old = commit({f"old/{name}.c": f'#include "old/x.h"\n{text}' for name, text in body.items()} | {"same.c": "1\n", "edited.h": "1\n"})
    shutil.rmtree("old")
    commit({"new/a.c": f'#include "new/x.h"\n\n{body["a"]}', "new/b.c": f'#include "new/x.h"\n{body["b"]}int more;\n', "new ä.c": "2\n"})
    write({"edited.h": "#define LIMIT 2\n1\n", "untracked.c": "", "notes.md": ""})
    equal(changes.with_new_code(old, changes.since(old)) - {"old/c.c"}, {"new/b.c", "new ä.c", "edited.h", "untracked.c"}, "files")


def gate_of(scripts, deadline_s=200, status=0):
  """Run the real gate in this repository, on long tests with these scripts; None stands for a test whose packages would take too long.

  Returns the batches of tests that it planned, and the tests that it postponed.
  """
  def main_jobs(choice, _):
    return [Job(*title.split("/"), ["sh", "-c", scripts[title] or ""], tap=True, tools=() if scripts[title] else ("large",)) for title in sorted(choice.names)]

  main = runpy.run_path(f"{tap.SOURCE}/scripts/runner/__main__.py")["main"]
  build = mock.Mock(own_files=lambda: {title: [f"tests/{title}"] for title in scripts})
  with (mock.patch.multiple(plan, jobs=lambda *_: [], main_jobs=main_jobs), mock.patch.object(Run, "configure", return_value={"main": build}),
        mock.patch.dict(main.__globals__, GATE_DEADLINE_S=deadline_s, Ledger=lambda run: Ledger(run, top=Path.cwd())), mock.patch("run.install"),
        mock.patch("sys.argv", ["test", "--gate"]), mock.patch("signal.signal"), contextlib.redirect_stdout(io.StringIO()) as printed):
    equal(main(), status, "the exit status")
  return [", ".join(re.findall(f"{label}: (.*)", printed.getvalue())).replace("system/", "") for label in ("Further tests", "next gate")]


@contextlib.contextmanager
def gated_repository():
  with repository():
    commit({".gitignore": "build-logs", "tests/subjects.txt": "# a: other\nstore x/y: disk_*\nstore/io: full\nweb: other\n"})
    changes.mark_head(is_good=True)
    history.remember((Outcome(Job("system", name, [], tap=True), 0, False, 0, seconds, 0, None, None)
                      for name, seconds in (("disk_a", 300), ("disk_b", 100), ("full", 200), ("other", 900))), ())
    yield dict.fromkeys(("system/disk_a", "system/disk_b", "system/full", "system/other"), "echo ok")


def further_tests():
  """a changed folder selects its tests, changed and short tests start first, and the next gate inherits only those that were skipped"""
  with gated_repository() as tests:
    commit({"store/io/a.py": "", "webs": "", "tests/system/other": ""})
    equal(gate_of(tests, deadline_s=0)[0], "other, disk_b full disk_a", "the order")
    equal(gate_of(tests | {"system/disk_b": None}), ["disk_b full disk_a other", "disk_b"], "after all were skipped")
    commit({"web/a.py": ""})
    equal(gate_of(tests | {"system/other": "echo '1..0 # SKIP why'"}), ["other disk_b", ""], "after another change")
    equal([gate_of(tests), gate_of(tests)], [["other", ""], ["", ""]], "after a test has skipped itself, and after all have passed")


def nothing_is_forgotten():
  """a test that has failed runs whatever the deadline says, and a damaged mark names no base"""
  with gated_repository() as tests:
    commit({"store/a.py": ""})
    failing = tests | {"system/disk_a": "echo not ok"}
    gate_of(failing, status=1)
    head = commit({"notes.md": ""})
    equal(gate_of(failing, deadline_s=0, status=1), ["disk_a", ""], "after a failure")
    equal(gate_of(tests, deadline_s=0), ["disk_a, disk_b", "disk_b"], "after its repair")
    for text in ("", "\0\0", "[]"):
      (cache_folder("good-commits") / head).write_text(text)
      check(changes.find_base() != head, f"the mark {text!r} counts")


def late_packages():
  """shortly before the deadline, a test that needs further packages is skipped, and apt does not start"""
  with repository(), mock.patch("run.install") as install, contextlib.redirect_stdout(io.StringIO()):
    run = Run(Scheduler(2, 2, Path.cwd().parent))
    run.execute([job("early", "true", tools=("small",))])
    run.execute([job("large", "true", tools=("small", "large")), job("small", "true", tools=("small",))], time.monotonic() + 100)
  equal((install.call_args_list, run.tally.postponed, run.tally.total().passed), ([mock.call({"test:small"})], ["stage/large"], 2), "the run")


def real_subjects():
  """the gate always runs a test of each planted bug; each file of the product selects long tests, and each long test has a subject"""
  build = plan.Build("main", tap.BUILD)
  gate, whole = ({job.title for job in plan.main_jobs(plan.Choice(frozenset({*plan.PLAIN, *more}), frozenset(), **{field: True}), build) if job.tap}
                 for field, *more in (("gate",), ("long", "package")))
  with contextlib.chdir(tap.SOURCE):
    named = {patch.name: re.findall(r"^Tests: (.*(?:\n  .*)*)", patch.read_text(), re.M) for patch in Path("tests/sim/mutants").glob("*.patch")}
    equal([name for name, tests in named.items() if tests and gate.isdisjoint(tests[0].split())], [], "planted bugs that the gate may miss")
    subjects = changes.subjects()
    equal([row for row in subjects if not (Path(row[0]).exists() and fnmatch.filter(whole, row[1]))], [], "stale subjects")
    equal(whole - gate - changes.covering(whole, {folder for folder, _ in subjects}), set(), "long tests without a subject")
    folders = {path.parent for top in ("consensus", "storage", "dataplane", "control") for path in Path(top).rglob("*.c")}
    equal([folder for folder in folders if not changes.covering(whole, [folder])], [], "folders without tests")


def real_tables():
  """the gate adds fault tests and linters to the plain tests, which need no large package; every group of packages has a user"""
  def planned(*suites, **fields):
    jobs = plan.main_jobs(plan.Choice(frozenset({"checks", *plan.PLAIN, *suites}), frozenset(), **fields), build)
    return {job.title for job in jobs}, {tool for job in jobs for tool in job.tools}

  build = plan.Build("main", tap.BUILD)
  (plain, few), (gate, more), (whole, tools) = planned(), planned(gate=True), planned("package", long=True, tidy=("",))
  check(plain < gate < whole, "each run must include the shorter one")
  equal({title for title in whole if "released" in title} - plain, set(), "tests of released data that are left out")
  equal({"checks/python", *(f"system/{name}" for name in ("chaos", "journal", "transaction_faults", "compaction_faults", "kafka_exactly_once", "gate"))} - gate,
        set(), "missing in the gate")
  equal((few & {*sum(plan.LINTERS.values(), ()), "etcd", "prometheus"}, more & {"vm", "browser", "debian"}), (set(), set()), "large packages")
  rows = Path(tap.SOURCE, "scripts/packages.txt").read_text().splitlines()
  equal(tools | {"ccache", "clang"}, {row.split()[0].partition(":")[2] for row in rows if row.startswith("test")}, "the groups")
  with contextlib.chdir(tap.SOURCE):
    changed = frozenset({"tests/sim/windows_test.c", "tests/system/page.py", "tests/system/tap.py", "tests/check/main.c"})
    equal(changes.affected(build.own_files(), gate, changed), {"sim/windows", "system/page"}, "changed tests")


if __name__ == "__main__":
  tap.run([continuing, same_sources, edit_during_a_run, distrust, seeds_continue, base, changed_tests, moved_files, further_tests,
           nothing_is_forgotten, late_packages, real_subjects, real_tables])
