#!/usr/bin/env python3
"""scripts/check-links accepts a sound manual, and names each kind of broken link."""

import re
import subprocess
import tempfile
from pathlib import Path

import tap
from tap import equal

SOUND = {
  "docs/README.md": "[a](start/a.md#whats-max_bytes) [again](start/a.md#limits-1) [site](https://example.org/x.md) `call[0](x)`\n",
  "docs/start/a.md": "# What's `max_bytes`?\n## Limits\n## Limits\n[up](#limits)\n```\n# comment\n[no](link.md)\n```\n",
  "control/a.c": 'puts("see start/a.md");',
}


def complaints(changes):
  with tempfile.TemporaryDirectory() as root:
    for name, text in {**SOUND, **changes}.items():
      Path(root, name).parent.mkdir(parents=True, exist_ok=True)
      Path(root, name).write_text(text, encoding="utf-8")
    done = subprocess.run([f"{tap.SOURCE}/scripts/check-links", root], capture_output=True, text=True, timeout=60, check=False)
  return done.returncode, done.stdout.strip()


def sound():
  """headings with punctuation, repeated headings and code are no problem"""
  equal(complaints({}), (0, ""), "the result")


def broken():
  """a missing file, heading, entry of the index or page of a message fails the check"""
  for name, text, problem in [
    ("README.md", "[b](docs/b.md)", "docs/b.md: no such file"),
    ("README.md", "[b]: docs/b.md", "docs/b.md: no such file"),
    ("README.md", "[a](docs/start/a.md#comment)", "docs/start/a.md#comment: no such heading"),
    ("docs/b.md", "# B", "docs/README.md does not link to this page"),
    ("control/a.c", 'puts("see operations/a.md");', "operations/a.md: no such page"),
  ]:
    equal(complaints({name: text}), (1, f"{name}: {problem}"), "the result")


def decisions():
  """the index of the decisions lists each one under its topic"""
  index, *sections = Path(tap.SOURCE, "docs/DECISIONS.md").read_text(encoding="utf-8").split("\n## ")
  rows = dict(re.findall(r"^\| \[(.*?)\]\S* \| (.*)", index, re.MULTILINE))
  for section in sections:
    topic = section.partition("\n")[0]
    equal(re.findall(r"\[(.*?)\]", rows[topic]), re.findall(r"^### (.*)", section, re.MULTILINE), f"the subjects under {topic}")


if __name__ == "__main__":
  tap.run([sound, broken, decisions])
