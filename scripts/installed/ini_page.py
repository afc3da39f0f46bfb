#!/usr/bin/env python3
"""Print quorate.ini(5), in roff, from the page about the configuration, so that each fact stands once.

Usage: ini_page.py PAGE DOCDIR VERSION

The page may hold headings, paragraphs, lists, tables and fenced code. Each row of a table becomes an indented paragraph.
"""

import os
import re
import sys
import time
from collections.abc import Iterator
from pathlib import Path

BLOCK = re.compile(r"^```.*?^```$|^#[^\n]*|^\|[^\n]*(?:\n\|[^\n]*)*|^[^\n]+(?:\n(?!- |```|\|)[^\n]+)*", re.M | re.S)
SPAN = re.compile(r"`(?P<code>[^`]+)`|\*\*(?P<bold>.+?)\*\*|\*(?P<italic>\w[^*]*)\*|\[(?P<words>[^\[\]]+)\]\((?P<path>[^()#]*)[^()]*\)")


def escape(text: str) -> str:
  text = text.replace("\\", "\\e").replace("-", "\\-").replace("'", "\\(aq").replace("~", "\\(ti").replace('"', "\\(dq")
  return "".join(sign if sign.isascii() else f"\\[u{ord(sign):04X}]" for sign in text)


def line(text: str) -> str:
  """One line of text, with its fonts. A link names its page."""
  def replace(span: re.Match[str]) -> str:
    if span["words"]:
      return SPAN.sub(replace, span["words"]) + (f" (\\fI{span['path']}\\fR)" if span["path"] else "")
    return f"\\fI{span['italic']}\\fR" if span["italic"] else f"\\fB{span['code'] or span['bold'].replace('`', '')}\\fR"
  # escape() writes brackets only around a character's number, which is no link.
  return "\\&" + SPAN.sub(replace, escape(" ".join(text.split())))


def table(block: str) -> Iterator[str]:
  heads, _, *rows = ([cell.strip().replace("\\|", "|") for cell in re.split(r"(?<!\\)\|", row)[1:-1]] for row in block.splitlines())
  for row in rows:
    if heads[:3] == ["key", "value", "default"]:
      yield from (".TP", line(f"{row[0]} = {row[1]}"), line(row[3]), ".br", line(f"Default: {row[2]}"))
    else:
      cells = [line(f"{head}: {cell}" if len(heads) > 2 else cell) for head, cell in zip(heads[1:], row[1:]) if cell]
      yield from (".TP", line(row[0]), "\n.br\n".join(cells))


def convert(page: str) -> Iterator[str]:
  for block in BLOCK.findall(page):
    if block.startswith("```"):
      yield from (".IP", ".EX", *("\\&" + escape(code) for code in block.splitlines()[1:-1]), ".EE")
    elif block.startswith("#"):
      level, title = block.split(" ", 1)
      yield {"#": ".SH DESCRIPTION", "##": f".SH {line(title if title.startswith('[') else title.upper())}"}.get(level, f".SS {line(title)}")
    elif block.startswith("|"):
      yield from table(block)
    elif block.startswith("- "):
      yield from (".IP \\(bu 2", line(block[2:]))
    else:
      yield from (".PP", line(block))


def main(page: str, docdir: str, version: str) -> None:
  date = time.strftime("%F", time.gmtime(int(os.environ.get("SOURCE_DATE_EPOCH") or time.time())))
  print(f'.TH quorate.ini 5 {date} "Quorate {version}"', ".nr HY 0", ".nh", ".ad l", sep="\n")
  print(".SH NAME", "quorate.ini \\- the configuration of a Quorate cluster", sep="\n")
  print(*convert(Path(page).read_text(encoding="utf-8")), sep="\n")
  print(".SH SEE ALSO", line(f"`quorate`(1), `quorated`(8), `quorate-controld`(8). The pages named above are relative to {docdir}/reference."), sep="\n")


if __name__ == "__main__":
  main(*sys.argv[1:])
