"""Remembers which steps of a long run have passed, so that the run can continue after an interruption or a failure.

A step is a file in ~/.cache/quorate/passed, in a folder that is named by a hash of the sources. So a result holds for every checkout of the same sources, and
for no other sources. Without git, or without a writable cache, nothing is remembered.
"""

import contextlib
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import time

TOP = pathlib.Path(__file__).resolve().parent.parent
KEPT_S = 30 * 24 * 3600  # after the last result for the same sources
CODE = ":!*.md"  # a pathspec for searches, which do not read the manual
SETTINGS = ("QUORATE_", "SIM_", "CHECK_", "CC=", "CFLAGS=", "LDFLAGS=")  # prefixes of the variables that change what a step does


def cache_folder(name: str) -> pathlib.Path:
  return pathlib.Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "quorate", name)


def git(top: pathlib.Path, *arguments: str) -> list[str]:
  """The lines that git prints, or with -z its file names. The list is empty if git fails or is missing."""
  try:
    output = subprocess.run(["git", "-C", top, *arguments], check=True, capture_output=True).stdout
  except (OSError, subprocess.CalledProcessError):
    return []
  return os.fsdecode(output).split("\0" if "-z" in arguments else "\n")[:-1]


def digest(*parts: object) -> str:
  return hashlib.sha256(ascii(parts).encode()).hexdigest()


def fingerprint(path: pathlib.Path) -> object:
  if path.is_symlink():
    return os.readlink(path)
  return path.is_file() and (os.access(path, os.X_OK), hashlib.sha256(path.read_bytes()).digest())


def change_time_ns(path: pathlib.Path) -> int:
  try:
    return path.lstat().st_ctime_ns
  except OSError:
    return 0


def touch_if_backdated(path: pathlib.Path) -> None:
  """mv, cp -p and tar keep a file's old time. ninja would not compile such a file, and the old program's result would count for the new source."""
  with contextlib.suppress(OSError):
    status = path.lstat()
    if status.st_mtime_ns < status.st_ctime_ns:
      os.utime(path, follow_symlinks=False)


class Ledger:
  def __init__(self, run: str, pathspec: str = ".", top: pathlib.Path = TOP) -> None:
    """Create the ledger before the build starts. `run` names the command, and the options that apply to all its steps."""
    names = sorted(git(top, "ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", pathspec))
    for name in names:
      touch_if_backdated(top / name)
    self.is_usable = True
    self.change_times_ns = {top / name: change_time_ns(top / name) for name in names}
    settings = sorted(pair for pair in map("=".join, os.environ.items()) if pair.startswith(SETTINGS))
    self.folder = cache_folder("passed") / digest(run, settings, [(name, fingerprint(top / name)) for name in names])
    with contextlib.suppress(OSError):
      for folder in self.folder.parent.iterdir():
        if folder.stat().st_mtime < time.time() - KEPT_S:
          shutil.rmtree(folder)

  def is_current(self) -> bool:
    """False once a source has been edited, because a result may then belong to either version."""
    return bool(self.change_times_ns) and all(change_time_ns(path) == time_ns for path, time_ns in self.change_times_ns.items())

  def recall(self, step: str) -> str | None:
    """The result that was remembered for the step, or None if the step must run."""
    try:
      checksum, _, result = (self.folder / digest(step)).read_text(encoding="utf-8", errors="replace").partition(" ")
    except OSError:
      return None
    return result if checksum == digest(result) else None

  def remember(self, step: str, result: str = "passed") -> None:
    if not self.is_current():
      self.warn_once("a source has changed during the run" if self.change_times_ns else "git cannot list the sources")
      return
    try:
      self.folder.mkdir(parents=True, exist_ok=True)
      (self.folder / digest(step)).write_text(f"{digest(result)} {result}", encoding="utf-8")
    except OSError as error:
      self.warn_once(str(error))

  def warn_once(self, cause: str) -> None:
    if self.is_usable:
      print(f"Further results will not be remembered: {cause}", file=sys.stderr, flush=True)
    self.is_usable = False

  def forget(self, step: str) -> None:
    with contextlib.suppress(OSError):
      (self.folder / digest(step)).unlink()

  def clear(self) -> None:
    shutil.rmtree(self.folder, ignore_errors=True)
