"""Finds the files that have changed since a base commit, and the tests that they belong to."""

import contextlib
import fnmatch
import json
import pathlib
import re
from collections.abc import Collection, Iterable

from ledger import cache_folder, git
from plan import SUITES

HERE = pathlib.Path()  # the runner starts at the top of the repository
SUBJECTS = pathlib.Path("tests/subjects.txt")
MOVE_LINES = "^\n|^#(include |(ifndef|define) [A-Z0-9_]+_H$)"  # what changes in a C file when files move


def resolve(revision: str) -> list[str]:
  """The revision's commit, or nothing if the history lacks it."""
  return git(HERE, "rev-parse", "--verify", "--end-of-options", f"{revision}^{{commit}}")


def read_mark(commit: str) -> set[str] | None:
  """The tests that the gate still owed when the commit passed. None if the commit has not passed, or its mark is damaged."""
  try:
    return set(json.loads((cache_folder("good-commits") / commit).read_bytes())["skipped"])
  except (OSError, ValueError, LookupError, TypeError):
    return None


def find_base() -> str | None:
  """The newest ancestor that has passed on this machine, or that is a release. Each release has an archive of its data."""
  good = {path.name for path in cache_folder("good-commits").glob("*") if read_mark(path.name) is not None}
  for archive in pathlib.Path("tests/system/released").glob("data-*.tar.zst"):
    good.update(resolve(archive.name.removeprefix("data-").removesuffix(".tar.zst")))
  return next((commit for commit in git(HERE, "rev-list", "--topo-order", "HEAD") if commit in good), None)


def skipped_at(base: str | None) -> set[str]:
  return {test for commit in (resolve(base) if base else ()) for test in read_mark(commit) or ()}


def mark_head(is_good: bool, skipped: Iterable[str] = ()) -> None:
  """Note whether HEAD may be the base of later runs, and which tests those inherit, unless the working tree differs from HEAD."""
  for commit in resolve("HEAD"):
    if not since(commit):
      mark = cache_folder("good-commits") / commit
      with contextlib.suppress(OSError):
        mark.parent.mkdir(parents=True, exist_ok=True)
        if is_good:
          mark.write_text(json.dumps({"skipped": list(skipped)}), encoding="utf-8")
        else:
          mark.unlink()


def since(base: str | None) -> frozenset[str]:
  """The paths that differ from the base, committed or not. Without a base, all tests and clang-tidy's settings count as changed."""
  if base is None or not git(HERE, "ls-files"):  # with a damaged index, git would seem to find no change
    return frozenset([".clang-tidy", *map(str, pathlib.Path("tests").rglob("*"))])
  return frozenset(git(HERE, "diff", "-z", "--name-only", "--no-renames", base, "--") + git(HERE, "ls-files", "-z", "--others", "--exclude-standard"))


def with_new_code(base: str | None, changed: frozenset[str]) -> set[str]:
  """The changed C files, except those in which only the path, the includes or the include guard have changed."""
  if base is not None and git(HERE, "ls-files"):
    fields = iter(git(HERE, "diff", "-z", "--numstat", "--find-renames", "-I", MOVE_LINES, base, "--"))
    changed = frozenset(git(HERE, "ls-files", "-z", "--others", "--exclude-standard"))
    for added, removed, path in (field.split("\t", 2) for field in fields):
      if not path:  # the old and the new path follow
        _, path = next(fields), next(fields)
      if (added, removed) != ("0", "0"):
        changed |= {path}
  return {path for path in changed if path.endswith((".c", ".h", ".inc"))}


def subjects() -> list[tuple[str, str]]:
  """Each folder of the table with each of its patterns of tests."""
  rows = (line.partition(":") for line in SUBJECTS.read_text(encoding="utf-8").splitlines() if not line.startswith("#"))
  return [(folder, test if "/" in test and test.partition("/")[0] in SUITES else f"system/{test}")
          for folders, _, tests in rows for folder in folders.split() for test in tests.split()]


def covering(tests: Collection[str], changed: Iterable[str]) -> set[str]:
  """The tests that the table of subjects names for the changed files."""
  touched = {str(folder) for path in map(pathlib.Path, changed) for folder in (path, *path.parents)}
  return {test for folder, pattern in subjects() if folder in touched for test in fnmatch.filter(tests, pattern)}


def inputs_of(files: Iterable[str]) -> set[str]:
  """The files, what lies below those that are folders, and the neighbours that Python files import or name in a string."""
  found: set[pathlib.Path] = set()
  pending = set(map(pathlib.Path, files))
  while pending:
    found.add(path := pending.pop())
    if path.is_dir():
      pending.update(path.iterdir())
    elif path.suffix == ".py":
      text = path.read_text(encoding="utf-8")
      modules = {*re.findall(r"^ *(?:from|import) (\w+)", text, re.M)}
      quoted = {*re.findall(r'(?<=["/])\w[\w.]*(?=["/])', text)}
      pending.update(other for other in path.parent.iterdir() if other.name in quoted or other.stem in (modules if other.suffix == ".py" else quoted))
    pending -= found
  return set(map(str, found))


def affected(own_files: dict[str, list[str]], chosen: set[str], changed: frozenset[str]) -> frozenset[str]:
  """The tests to run beside the chosen ones: each test whose first file has changed, and one user of each other changed file that has none yet."""
  tests = chosen | {test for test, files in own_files.items() if not changed.isdisjoint(files[:1])}
  changed_inputs = {test: changed & inputs_of(files) for test, files in own_files.items()}
  covered = {path for test in tests for path in changed_inputs.get(test, ())}
  for test, paths in changed_inputs.items():
    if not paths <= covered:
      tests.add(test)
      covered |= paths
  return frozenset(tests - chosen)
