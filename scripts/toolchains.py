#!/usr/bin/env python3
"""Fail with the reason if one of these toolchains is missing or too old. Without arguments, check all of them.

Debian's packages of them are too old, so scripts/install-deps installs none.
"""

import argparse
import functools
import os
import re
import subprocess
import sys
from typing import NamedTuple


class Toolchain(NamedTuple):
  title: str
  version: str  # the oldest one that will do
  commands: tuple[str, ...]  # each prints the version as its first number
  home: str


TOOLCHAINS = {
  "python": Toolchain("Python", "3.15", ("python3 --version",), "https://www.python.org/downloads"),
  "go": Toolchain("Go", "1.27", ("go version",), "https://go.dev/dl"),
  "rust": Toolchain("Rust", "1.100", ("cargo --version", "rustc --version"), "https://rustup.rs"),
  "java": Toolchain("JDK", "25", ("javac --version", "java --version"), "https://adoptium.net"),
  "maven": Toolchain("Maven", "3.10", ("mvn --batch-mode --version",), "https://maven.apache.org"),
  "node": Toolchain("Node.js", "26", ("node --version",), "https://nodejs.org"),
}


def numbers(version: str) -> list[int]:
  return [int(part) for part in version.split(".")]


def shortfall(command: str, oldest: str) -> str | None:
  words = command.split()
  try:
    # Without GOTOOLCHAIN, go may download another version of itself, which gofmt does not follow.
    done = subprocess.run(words, env={**os.environ, "GOTOOLCHAIN": "local"}, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
  except OSError:
    return f"{words[0]} is not in the PATH"
  found = re.search(r"\d+(\.\d+)*", done.stdout)
  if done.returncode != 0 or not found:
    return f"`{command}` fails"
  return f"{words[0]} has version {found[0]}" if numbers(found[0]) < numbers(oldest) else None


@functools.cache
def problem(name: str) -> str | None:
  toolchain = TOOLCHAINS[name]
  for command in toolchain.commands:
    if reason := shortfall(command, toolchain.version):
      return f"{reason}: install {toolchain.title} {toolchain.version} or later from {toolchain.home}, and put it first in the PATH"
  return None


def problems(*names: str) -> list[str]:
  return [text for name in names if (text := problem(name))]


def main() -> None:
  parser = argparse.ArgumentParser(description=__doc__)
  parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(TOOLCHAINS))
  names = parser.parse_args().names or list(TOOLCHAINS)
  if unknown := set(names) - TOOLCHAINS.keys():
    parser.error(f"there is no toolchain {min(unknown)!r}; choose from {', '.join(TOOLCHAINS)}")
  sys.exit("\n".join(problems(*names)) or None)


if __name__ == "__main__":
  main()
