"""The clients of `scripts/bench interfaces`: the programs in tests/bench/interfaces, the CLI and HTTP."""
import contextlib
import csv
import dataclasses
import functools
import http.client
import json
import os
import resource
import select
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import tap
from cluster import Cluster, Problem

from . import ROOT, host
from .kafka_bench import PYTHON

SOURCES = os.path.join(ROOT, "tests/bench/interfaces")
TRANSACTION_RECORDS = 10

Tally = tuple[int, int]  # records, and the bytes of their values


@dataclasses.dataclass
class Job:
  """What one cell's client does in every round."""
  nodes: Cluster
  row: str
  log: str
  values: list[bytes]
  is_keyed: bool

  def file(self, lines: list[bytes]) -> Path:
    path = Path(self.nodes.directory, f"input-{len(os.listdir(self.nodes.directory))}")
    path.write_bytes(joined(lines))
    return path


class Load(NamedTuple):
  """`run` takes a round's group or time, and returns the client's output. `tally` decodes that after the measurement."""
  run: Callable[[str], bytes]
  cpu_seconds: Callable[[], float]
  tally: Callable[[bytes], Tally]


def joined(lines: list[bytes]) -> bytes:
  return b"\n".join(lines) + b"\n"


def batches(lines: list[bytes], count: int) -> list[list[bytes]]:
  return [lines[first:first + count] for first in range(0, len(lines), count)]


def tally_of(values: list[Any]) -> Tally:
  return len(values), sum(map(len, values))


def tally_lines(output: bytes) -> Tally:
  return output.count(b"\n"), len(output) - output.count(b"\n")


def tally_envelopes(output: bytes) -> Tally:
  return tally_of([record["data"] for record in json.loads(b"[%s]" % b",".join(output.splitlines()))])


def tally_pages(output: bytes) -> Tally:
  return tally_of([record["data"] for page in output.split(b"\0")[:-1] for record in json.loads(page)["records"]])


def tally_csv(output: bytes) -> Tally:
  head, *rows = csv.reader(output.decode().splitlines())
  column = head.index("data")
  return tally_of([row[column] for row in rows])


def envelopes(job: Job) -> list[bytes]:
  """The values need no escapes but for their quotes."""
  log = b'"log":"%s",' % job.log.encode() if job.row == "transaction" else b""
  return [b'{%s%s"data":"%s"}' % (log, b'"key":"%s",' % value[6:14] * job.is_keyed, value.replace(b'"', b'\\"')) for value in job.values]


def rfc3339(time_ns: int | str) -> str:
  seconds, fraction = divmod(int(time_ns), 10**9)
  return time.strftime(f"%Y-%m-%dT%H:%M:%S.{fraction:09}Z", time.gmtime(seconds))


def need_modules(*modules: str) -> None:
  if not os.path.exists(PYTHON) or subprocess.run([PYTHON, "-c", f"import {','.join(modules)}"], capture_output=True, check=False).returncode:
    raise tap.Skip(f"{PYTHON} is missing, or cannot import {' and '.join(modules)}")


@functools.cache
def command_of(language: str) -> list[str]:
  """Build a language's program. Raises tap.Skip if its toolchain is missing."""
  import cargo  # these modules read tap.BUILD when they load
  import golang
  import java_build

  work = os.path.join(tap.BUILD, "interfaces")
  match language:
    case "c":
      return [host.built(tap.BUILD, "tests/bench/interfaces_load")]
    case "go":
      done = golang.go(f"{SOURCES}/go", "build", "-buildvcs=false", "-o", f"{work}/go-load")  # golang.build strips the symbols that perf needs
      tap.check(done.returncode == 0, done.stdout)
      return [f"{work}/go-load"]
    case "rust":
      cargo.run("cargo", "build", "--frozen", "--release", cwd=f"{SOURCES}/rust")
      return [f"{cargo.WORK}/target/release/rust-load"]
    case "java":
      tap.need("java")
      java_build.compile_with_binding(tap.BUILD, f"{work}/java", f"{SOURCES}/JavaLoad.java")
      return ["java", java_build.NATIVE_ACCESS, "-cp", f"{work}/java", "JavaLoad"]
    case "python":
      return ["python3", f"{SOURCES}/python_load.py"]
    case "python-debian":
      need_modules("ctypes")
      return [PYTHON, f"{SOURCES}/python_load.py"]
    case _:
      need_modules("kafka", "confluent_kafka")
      return [PYTHON, f"{SOURCES}/kafka_load.py"]


@contextlib.contextmanager
def program(job: Job, language: str, **variables: str) -> Iterator[Load]:
  library, path = os.path.join(job.nodes.build, "dataplane/client"), job.file(job.values)
  environment = {**job.nodes.environment(), **variables, "LD_LIBRARY_PATH": library, "QUORATE_LIBRARY": f"{library}/libquorate.so.0",
                 "PYTHONPATH": os.path.join(ROOT, "dataplane/client/python")}

  def run(line: str) -> bytes:
    assert process.stdin and process.stdout
    process.stdin.write(f"{line}\n".encode())
    if not select.select([process.stdout], [], [], 120)[0] or not (answer := process.stdout.readline()):
      raise Problem(f"{job.row} through {language}: the program has failed or hangs")
    return answer

  with host.running(*command_of(language), job.row, job.log, str(path), "keyed" if job.is_keyed else "plain",
                    stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0, env=environment) as process:
    yield Load(run, lambda: host.cpu_seconds([process]), lambda answer: (int(answer.split()[0]), int(answer.split()[1])))


@contextlib.contextmanager
def cli(job: Job, form: str) -> Iterator[Load]:
  """Output goes to a file in memory, because a pipe's cost depends on its reader."""
  used_s = 0.0

  def quorate(*words: str, **options: Any) -> float:
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    job.nodes.quorate(*words, stdout=output, env=job.nodes.environment(), **options)
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before

  def run(line: str) -> bytes:
    nonlocal used_s
    output.truncate(0)
    output.seek(0)
    if job.row == "append":
      used_s += quorate("append", job.log, str(path), *{"json": ["-i", "json"], "key-field": ["--key-field", "k"]}.get(form, ())) - start_s
    elif job.row == "transaction":
      used_s += sum(quorate("transaction", "run", input=joined(batch)) for batch in batches(lines, TRANSACTION_RECORDS))
    elif job.row == "search":
      used_s += sum(quorate("read", job.log, "--since", rfc3339(line), "-n", "1") for _ in lines)
    else:
      used_s += quorate("read", job.log, *["-o", form] * bool(form), *["-g", line] * (job.row == "group")) - start_s
    output.seek(0)
    return output.read()

  lines = envelopes(job) if job.row == "transaction" or (job.row, form) == ("append", "json") else job.values
  path = job.file(lines if job.row == "append" else [])
  with tempfile.TemporaryFile(buffering=0, dir="/dev/shm") as output:
    start_s = min(quorate("read", "empty") for _ in range(3))
    yield Load(run, lambda: used_s, {"json": tally_envelopes, "csv": tally_csv}.get(form, tally_lines))


@contextlib.contextmanager
def over_http(job: Job, form: str, address: str, authorization: str) -> Iterator[Load]:
  records = f"/v1/logs/{job.log}/records"
  kind = "text/plain" if form in ("", "pages") else "application/x-ndjson"
  accept = "application/json" if form == "envelopes" else kind

  def ask(method: str, path: str, body: bytes | None = None, content_type: str = kind) -> tuple[Any, bytes]:
    connection.request(method, path, body, {"Authorization": authorization, "Content-Type": content_type, "Accept": accept})
    answer = connection.getresponse()
    text = answer.read()
    if answer.status != 200:
      raise Problem(f"{method} {path}: {answer.status} {text.decode()}")
    return answer.headers, text

  def pages(group: str) -> Iterator[bytes]:
    headers = {"Quorate-Next": "start", "Quorate-More": "true"}
    while headers["Quorate-More"] == "true":
      headers, text = ask("GET", f"{records}?group={group}" if group else f"{records}?from={headers['Quorate-Next']}" + "&limit=100" * (form == "pages"))
      yield text
      if form == "envelopes":
        yield b"\0"
      if group:
        ask("PUT", f"/v1/logs/{job.log}/consumer-groups/{group}", json.dumps({"position": headers["Quorate-Next"]}).encode(), "application/json")

  def run(line: str) -> bytes:
    connection.close()  # the daemon may have dropped it during the other cells' turns
    if job.row == "append":
      texts = [ask("POST", records + {"envelopes": "?envelope", "key-field": "?key_field=k"}.get(form, ""), body)[1] for body in bodies]
    elif job.row == "transaction":
      texts = [ask("POST", "/v1/transactions", body, "application/json")[1] for body in bodies]
    elif job.row == "search":
      texts = [ask("GET", f"{records}?since={rfc3339(line)}&limit=1")[1] for _ in job.values]
    else:
      texts = list(pages(line if job.row == "group" else ""))
    return b"".join(texts)

  if job.row == "transaction":
    bodies = [b"[%s]" % b",".join(batch) for batch in batches(envelopes(job), TRANSACTION_RECORDS)]
  elif job.row == "append":
    count, size_bytes = tally_of(job.values)
    bodies = list(map(joined, batches(envelopes(job) if form == "envelopes" else job.values, min(1000, host.MIB * count // size_bytes))))
  with contextlib.closing(http.client.HTTPConnection(address, timeout=120)) as connection:
    yield Load(run, time.process_time, {"ndjson": tally_envelopes, "envelopes": tally_pages}.get(form, tally_lines))
