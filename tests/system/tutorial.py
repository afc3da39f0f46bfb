#!/usr/bin/env python3
"""Runs the commands of docs/start/tutorial.md as written. The shell reads them from a pipe, so that the shell of `quorate dev` takes over midway."""

import contextlib
import os
import re
import signal
import subprocess
import tempfile
from pathlib import Path

import tap
from tap import check, equal

NEXT_BLOCK = "--- next block"


def run_script(script):
  with tempfile.TemporaryDirectory() as top, tempfile.TemporaryFile("w+") as out:
    Path(top, "build").symlink_to(os.path.abspath(tap.BUILD))
    Path(top, "dataplane").symlink_to(Path(tap.SOURCE, "dataplane"))
    environment = {"PATH": os.environ["PATH"], "HOME": top, "PYTHONDONTWRITEBYTECODE": "1", "SHELLOPTS": "errexit"}
    with subprocess.Popen(["bash"], cwd=top, env=environment, stdin=subprocess.PIPE, stdout=out, stderr=out, start_new_session=True) as shell:
      try:
        with contextlib.suppress(subprocess.TimeoutExpired):
          shell.communicate(script.encode(), 200)
      finally:
        with contextlib.suppress(ProcessLookupError):
          os.killpg(shell.pid, signal.SIGKILL)  # the shell's jobs, after a failure
    out.seek(0)
    said = out.read()
  tap.diag(said)
  equal(shell.returncode, 0, "the shell's exit status")
  return said


def the_tutorial():
  """the tutorial prints what it says, and its lag rises after the kill and returns to zero"""
  page = Path(tap.SOURCE, "docs/start/tutorial.md").read_text(encoding="utf-8")
  blocks = re.findall(r"^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```\n)?", page, re.M | re.S)
  equal(sum(1 + bool(wanted) for _, wanted in blocks), page.count("```") // 2, "blocks that the test uses")
  said = run_script(f"echo '{NEXT_BLOCK}'\n".join(commands for commands, _ in blocks))
  for (_, wanted), got in zip(blocks, said.split(NEXT_BLOCK), strict=True):
    check(set(wanted.splitlines()) <= set(got.splitlines()), f"{wanted!r} is not in {got!r}")
  equal([lag == "0" for lag in re.findall(r"members, lag (\S+) record", said)], [True, False, True], "which lags are zero")


if __name__ == "__main__":
  tap.run([the_tutorial])
