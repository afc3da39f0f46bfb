"""Finds the files that have changed since a base commit, and the tests that they belong to."""

import contextlib
import pathlib
import re
from collections.abc import Iterable

from ledger import cache_folder, git

HERE = pathlib.Path()  # the runner starts at the top of the repository


def resolve(revision: str) -> list[str]:
  """The revision's commit, or nothing if the history lacks it."""
  return git(HERE, "rev-parse", "--verify", "--end-of-options", f"{revision}^{{commit}}")


def find_base() -> str | None:
  """The newest ancestor that has passed on this machine, or that is a release. Each release has an archive of its data."""
  good = {path.name for path in cache_folder("good-commits").glob("*")}
  for archive in pathlib.Path("tests/system/released").glob("data-*.tar.zst"):
    good.update(resolve(archive.name.removeprefix("data-").removesuffix(".tar.zst")))
  return next((commit for commit in git(HERE, "rev-list", "--topo-order", "HEAD") if commit in good), None)


def mark_head(is_good: bool) -> None:
  """Note whether HEAD may be the base of later runs, unless the working tree differs from it."""
  for commit in resolve("HEAD"):
    if not since(commit):
      mark = cache_folder("good-commits") / commit
      with contextlib.suppress(OSError):
        mark.parent.mkdir(parents=True, exist_ok=True)
        if is_good:
          mark.touch()
        else:
          mark.unlink()


def since(base: str | None) -> frozenset[str]:
  """The paths that differ from the base, committed or not. Without a base, all tests and clang-tidy's settings count as changed."""
  if base is None or not git(HERE, "ls-files"):  # with a damaged index, git would seem to find no change
    return frozenset([".clang-tidy", *map(str, pathlib.Path("tests").rglob("*"))])
  return frozenset(git(HERE, "diff", "-z", "--name-only", "--no-renames", base, "--") + git(HERE, "ls-files", "-z", "--others", "--exclude-standard"))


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
