#!/usr/bin/env python3
"""The command line of scripts/bench, and its rule on stolen time. No node runs."""

import contextlib
import io
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from unittest import mock

import tap
from benchmarks import appends_bench, command, host, rounds
from tap import check, equal

# Each released name with its options: before the bar with their defaults, and after it the other ones.
RELEASED = {
  "bench": "--runs 5 --build build --only= | --json f --dir d --secure",
  "bench-backup": "--mib 2048 --runs 3 | --dir d",
  "bench-cards": "--runs 5 --seconds 3 | --machines",
  "bench-failover": "--rounds 5 --link memif --engine raft | --link host --engine paxos --stale 1 --dir d",
  "bench-follow": "--partitions 1,1000 --records 100 --idle 10 | --idle 0.5",
  "bench-groups": "| other-build --transactions",
  "bench-http": "--seconds 3 | --seconds 0.5",
  "bench-kafka": "--only quorate,kafka-flush,kafka --rows 1,64,large-1,large-64,latency,idle --rounds 3 --seconds 3 --jvm-warmup 150 "
                 "--connections 10000 --idle adaptive --build build | --producer a=1 --producer b=2 --loops 2 --idle poll --dir d",
  "bench-metrics": "--partitions 100 --runs 31 | --realtime --dir d",
  "bench-network": "--links 1:0,1:1,20:0,20:1 --partitions 1,8 --runs 5 | --dir d",
  "bench-partitions": "--partitions 1000 --logs 1 --sessions 4096 --runs 3 | --drain --dir d",
  "bench-peers": "--rounds 5 --seconds 1 --warmup 0.3 --jvm-warmup 150 --build build | --only etcd --rows 1 --batch 8 --json f --svg f --from f --dir d",
  "bench-quorum": "--engine raft --delay-ms 5 --rounds 3 | --engine paxos",
  "bench-reads": "--mib 1024 --nodes 1 --runs 3 --seconds 4 --rate 1000 --readers 1,8 --build build | --json f --against b --dir d",
  "bench-rebuild": "--mib 2048 --runs 3 --rate 1000 --seconds 3 | --fill 0 --dir d --filled-dir e",
  "bench-scale": "--records 1000000000 --partitions 2000 --runs 9 | --dir d",
  "bench-services": "--seconds 6 --gigabytes 10 --build build | --only upload --only calls --only registry",
  "bench-start": "--mib 8192 --runs 5 | --dir d",
  "bench_registry.py": "--seconds 5 --build build | --only appends --only failover",
}


def parsed(*argv):
  subject, parser, words = command.choose(list(argv))
  return subject, parser.parse_args(words)


def run(name, *words, status=0):
  done = subprocess.run([sys.executable, os.path.join(tap.SOURCE, "scripts", name), *words], capture_output=True, text=True, check=False, timeout=60)
  equal(done.returncode, status, f"exit status of {words}, after {done.stderr!r}")
  return done.stderr if status else done.stdout


@contextlib.contextmanager
def played(directory, *attempts):
  """Yields an action that advances a mock /proc/stat by the next (stolen, total) ticks, and returns the number of that attempt."""
  stat = Path(directory, "stat")

  def advance():
    steal, user = 500, 1000
    for number, (stolen, total) in enumerate([(0, 0), *attempts]):
      steal, user = steal + stolen, user + total - stolen
      stat.write_text(f"cpu  {user} 2 3 4 5 6 7 {steal} {user} 2\ncpu0 1 1 1 1 1 1 1 1 1 1\n", "ascii")
      yield number

  steps = advance()
  next(steps)
  with mock.patch.multiple(rounds, STAT=stat, stolen_time=rounds.StolenTime()), contextlib.redirect_stderr(io.StringIO()):
    yield lambda: next(steps)
  equal(list(steps), [], "attempts that did not run")


def released():
  """each released name runs its subject, with the released options and defaults"""
  for name, options in RELEASED.items():
    defaults, others = (part.split() for part in options.split("|"))
    subject = name[len("bench-"):].removesuffix(".py") or "appends"
    check(Path(tap.SOURCE, "scripts", name).samefile(Path(tap.SOURCE, "scripts/bench")), f"{name} is no link to bench")
    equal(parsed(name), parsed("bench", subject, "--build", os.path.join(command.ROOT, "build"), *defaults), f"the defaults of {name}")
    equal(parsed(name, *others), parsed("bench", subject, *others), f"the options of {name}")
  check("--stale RECORDS" in run("bench-failover", "--help"), "a link shows the help of another subject")


def listed():
  """--help and the manual list every subject, and each subject has its own help"""
  said, manual = run("bench", "--help"), Path(tap.SOURCE, "docs/benchmarks/results.md").read_text("utf-8")
  for subject in command.SUBJECTS:
    check(f"\n  {subject} " in said and f"\n| `{subject}` |" in manual, f"{subject} is not listed")
    check("--max-stolen" in command.parser_of(subject, "bench").format_help(), f"the help of {subject}")


def refusals(directory):
  """a wrong subject or option ends with status 2, and a failure with status 1, each with its reason"""
  for words, status, reason in (
      ("pigeon", 2, "unknown subject 'pigeon': choose among appends, archive, backup"), ("--runs 0", 2, "must be at least 1"),
      ("http --seconds inf", 2, "must be above 0"), ("follow --partitions 1,x", 2, "--partitions"), ("quorum --delay-ms 101", 2, "from 1 to 100"),
      ("failover --stale 5", 2, "needs --engine paxos"), ("--only pigeon", 1, "bench: no case has 'pigeon'"), ("start", 1, "run scripts/build")):
    said = run("bench", *words.split(), "--build", directory, status=status)
    check(reason in said.splitlines()[-1] and "Traceback" not in said, f"{words}: {said}")


def stolen_time(directory):
  """a disturbed round is repeated at most twice, and then its least disturbed attempt is marked"""
  for what, attempts, repeatable, expected in (
      ("at the limit", [(21, 200)], True, (1, 10.5, False)),
      ("above the limit", [(22, 200), (4, 200)], True, (2, 2, False)),
      ("always disturbed", [(80, 200), (40, 200), (60, 200)], True, (2, 20, True)),
      ("not repeatable", [(80, 200)], False, (1, 40, True)),
      ("shorter than a tick", [(0, 0)], True, (1, 0, False)),
      ("one tick of a short round", [(40, 100), (1, 2)], True, (2, 50, False)),
      ("a counter that falls", [(-5, 200)], True, (1, 0, False))):
    with played(directory, *attempts) as attempt:
      equal(tuple(rounds.figures(what, lambda: {"attempt": attempt()}, repeatable=repeatable).values()), expected, what)


def surroundings(directory):
  """the steps before and after a round run for each attempt, and their stolen time does not count"""
  with played(directory, (0, 100), (50, 100), (0, 100), (90, 100), (0, 100), (90, 100)) as step:
    equal(rounds.measure("a round", step, before=step, after=step), 5, "the step that counts")


def reported(directory):
  """the output and the JSON give the stolen share, and --max-stolen sets the limit"""
  path, result = Path(directory, "results.json"), {"throughput_per_s": 7}
  with (played(directory, (20, 100), (50, 100), (40, 100), (60, 100)) as attempt, contextlib.redirect_stdout(io.StringIO()) as out,
        mock.patch.multiple(appends_bench, measure=lambda *_: attempt() and result, COLUMNS=appends_bench.COLUMNS[:1]),
        mock.patch.object(host, "compile_into"), mock.patch("os.sync")):
    command.main(["bench", "--only", "two groups", "--runs", "2", "--max-stolen", "25", "--json", str(path)])
  equal(out.getvalue().splitlines()[-2:],
        ["The host stole 30.0 % of the CPU time. Rounds: 2, repeated: 1, disturbed: 1.", "disturbed: 64 B, two groups (40 % stolen)"], "the summary")
  case, = json.loads(path.read_text("utf-8"))["cases"]
  equal(list(case), ["name", "options", "goal", "runs", "median"], "members")
  equal(case["runs"], [{**result, "stolen_percent": 20, "disturbed": False}, {**result, "stolen_percent": 40, "disturbed": True}], "runs")
  equal(case["median"], {**result, "stolen_percent": 30}, "medians")


if __name__ == "__main__":
  tap.run([released, listed, refusals, stolen_time, surroundings, reported], tempfile.TemporaryDirectory)
