"""Medians, tables and files of results."""
import json
import statistics
import sys
from collections.abc import Sequence
from typing import Any


def say(text: str) -> None:
  """Report progress. Only results go to the standard output."""
  print(text, file=sys.stderr, flush=True)


def medians(results: Sequence[Any]) -> Any:
  """Merge results of one shape into the median of every number, and the most frequent of every text."""
  first = results[0]
  if isinstance(first, dict):
    return {name: medians([result[name] for result in results]) for name in first if name not in ("histogram", "text", "disturbed")}
  if isinstance(first, tuple):
    return tuple(map(medians, zip(*results)))
  if isinstance(first, (int, float)) and not isinstance(first, bool):
    return statistics.median(results)
  return statistics.mode(results) if isinstance(first, str) else first


def spread(name: str, values: Sequence[float], unit: str, digits: int = 2, remark: str = "") -> None:
  """Print the median and the range."""
  print(f"{name}: {medians(values):.{digits}f} {unit}, of {min(values):.{digits}f} to {max(values):.{digits}f}{remark}", flush=True)


def table(rows: list[list[str]], left: int = sys.maxsize) -> str:
  """Markdown, with the first row as the head. The columns after the first `left` are aligned to the right."""
  widths = [max(map(len, column)) for column in zip(*rows)]
  rule = ["-" * (width - 1) + ("-" if i < left else ":") for i, width in enumerate(widths)]
  return "\n".join("| " + " | ".join(text.ljust(widths[i]) if i < left else text.rjust(widths[i]) for i, text in enumerate(row)) + " |"
                   for row in (rows[0], rule, *rows[1:]))


def save(path: str | None, results: object) -> None:
  if path:
    with open(path, "w", encoding="utf-8") as out:
      print(json.dumps(results, indent=2), file=out)
