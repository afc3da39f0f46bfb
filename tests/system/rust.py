#!/usr/bin/env python3
"""The Rust binding: its own tests, its agreement with the headers, its build script and its manual. languages.py runs the shared scenarios."""

import contextlib
import functools
import glob
import json
import os
import re
import shutil
import urllib.parse

import cargo
import tap
from cargo import CRATE, WORK
from tap import check, equal

CLIENT = os.path.dirname(CRATE)
INTERNAL = {"OK", "NOT_LEADER", "AGAIN", "GAP", "NO_DIRECT_IO", "PORT_TAKEN", "INTERRUPTED"}
C_TYPES = {"usize": "size_t", "u64": "uint64_t", "u32": "uint32_t", "i32": "int32_t", "bool": "bool", "c_char": "char", "c_int": "int", "c_short": "short",
           "c_uint": "unsigned", "c_ulong": "unsigned long", "c_void": "void"}


def read(*path):
  with open(os.path.join(*path), encoding="utf-8") as text:
    return text.read()


def write(name, text):
  path = os.path.join(WORK, name)
  os.makedirs(os.path.dirname(path), exist_ok=True)
  with open(path, "w", encoding="utf-8") as out:
    out.write(text)
  return path


TESTS, MANUAL = read(CRATE, "tests/cluster.rs"), read(tap.SOURCE, "docs/develop/rust.md")


def c_type(rust):
  kind, _, target = rust.partition(" ")
  return c_type(target) + {"*const": " const *", "*mut": " *"}[kind] if target else C_TYPES.get(rust, f"struct {rust}")


def typed_names(text):
  return [(name, c_type(kind.strip())) for name, kind in re.findall(r"(\w+): ([^,]+)", text)]


def declarations():
  """the crate's constants, structs, functions, error numbers and version are those of the headers"""
  source = read(CRATE, "src/sys.rs")
  constants = re.findall(r"^pub const (\w+): \w+ = (\w+);", source, re.M)
  structs = re.findall(r"^(    |pub )struct (\w+) \{(.*?)\}", source, re.M | re.S)
  functions = re.findall(r"^    pub (?:safe )?fn (\w+)\((.*)\)(?: -> (.*))?;", source, re.M)
  equal([len(constants), len(structs), len(functions)], [len(re.findall(rf"\b{word} \w+{end}", source)) for word, end in (("const", ":"), ("struct", " "),
                                                                                                                          ("(?<!const )fn", r"\("))], "items")
  claims, lines = [f"{name} == {value.replace('_', '')}" for name, value in constants], []
  for prefix, name, body in structs:
    members = typed_names(body if prefix == "pub " else "size: usize, " + body)
    lines.append(f"struct rust_{name} {{{''.join(f'{kind} {member};' for member, kind in members)}}};")
    claims.append(f"sizeof(struct rust_{name}) == sizeof(struct {name})")
    for member, kind in members:
      claims.append(f"offsetof(struct rust_{name}, {member}) == offsetof(struct {name}, {member})")
      claims.append(f"__builtin_types_compatible_p(__typeof__(((struct {name} *)0)->{member}), {kind})")
  for name, parameters, result in functions:
    kinds = ", ".join(kind for _, kind in typed_names(parameters)) or "void"
    claims.append(f"__builtin_types_compatible_p(__typeof__({name}), {c_type(result or 'c_void')} ({kinds}))")
  headers = [path for path in glob.glob(f"{CLIENT}/quorate*.h") if "dpdk" not in path]
  lines = [f'#include "{header}"' for header in headers] + lines + [f'_Static_assert({claim}, "{claim}");' for claim in claims]
  cargo.run("cc", "-fsyntax-only", write("claims.c", "\n".join(lines) + "\n"))

  errors = {name.replace("_", ""): number for name, number in re.findall(r"^\tQUORATE_(\w+) = (\d+)", read(CLIENT, "quorate.h"), re.M) if name not in INTERNAL}
  equal({name.upper(): number for name, number in re.findall(r"^    (\w+) = (\d+):", read(CRATE, "src/error.rs"), re.M)}, errors, "error numbers")
  version = ".".join(re.findall(r"#define QUORATE_VERSION_(?:MAJOR|MINOR|PATCH) (\d+)", read(CLIENT, "quorate.h")))
  check(f'\nversion = "{version}"' in read(CRATE, "Cargo.toml"), "Cargo.toml has another version than the library")


def build_script():
  """the build names the next step if pkg-config or libquorate is missing, or if the library is too old"""
  old = os.path.dirname(write("old/quorate.pc", "Name: quorate\nDescription: old\nVersion: 0.4.0\nLibs: -lquorate\n"))
  for environment, message in (({"PKG_CONFIG": f"{WORK}/absent"}, "install the package pkgconf"),
                               ({"PKG_CONFIG_LIBDIR": f"{WORK}/absent"}, "does not find libquorate: install libquorate-dev 0.6.0"),
                               ({"PKG_CONFIG_LIBDIR": old}, "libquorate 0.4.0 is too old: install libquorate-dev 0.6.0")):
    status, output = cargo.run("cargo", "check", "--frozen", must=False, PKG_CONFIG_PATH="", **environment)
    check(status != 0 and message in output, output)


def rustdoc():
  """the example in the crate's documentation compiles"""
  check("1 passed" in cargo.run("cargo", "test", "--frozen", "--doc")[1], "there is no example")


def manual(nodes):
  """cargo fetches the crate from a git URL as the manual says, and the manual's programs print what it says"""
  for folder in ("repository", "example"):
    shutil.rmtree(f"{WORK}/{folder}", ignore_errors=True)
  shutil.copytree(CRATE, f"{WORK}/repository/dataplane/client/rust", ignore=shutil.ignore_patterns("target"))
  cargo.run("sh", "-ec", "git init; git add .; git -c user.name=test -c user.email=test@quorate.invalid commit -m crate", cwd=f"{WORK}/repository",
            GIT_CONFIG_GLOBAL=os.devnull)
  folder = os.path.dirname(write("example/Cargo.toml", '[package]\nname = "example"\nedition = "2024"\n'))
  run = functools.partial(cargo.run, cwd=folder, CARGO_HOME=f"{folder}/home", URL="file://" + urllib.parse.quote(f"{WORK}/repository"),
                          QUORATE_CONFIG=nodes.config)
  examples = re.findall(r"^```rust\n(.*?)^```\n.*?^```text\n(.*?)^```", MANUAL, re.M | re.S)
  equal(len(examples), MANUAL.count("```rust\n") or None, "examples with an output")
  for number, (source, _) in enumerate(examples):
    write(f"example/src/bin/example{number}.rs", source)
  run("sh", "-ec", re.search(r"^cargo add .*", MANUAL, re.M)[0])
  for number, (_, output) in enumerate(examples):
    equal(run("cargo", "run", "--quiet", "--bin", f"example{number}")[1], output, "the output, with the compiler's warnings")


@functools.cache
def test_program():
  lines = cargo.run("cargo", "test", "--frozen", "--no-run", "--test", "cluster", "--message-format", "json")[1].splitlines()
  return next(filter(None, (json.loads(line).get("executable") for line in lines if line.startswith("{"))))


def own_test(name):
  """Each has a process of its own, because some count threads, and some stop the node."""
  def test(nodes):
    (node,) = nodes.processes.values()
    _, output = cargo.run(test_program(), "--exact", name, QUORATE_TEST_ENDPOINTS=nodes.endpoints(), QUORATE_TEST_CLUSTER=nodes.name,
                          QUORATE_TEST_PID=str(node.pid))
    check("1 passed" in output, output)
  test.__doc__ = name.replace("_", " ")
  return test


@contextlib.contextmanager
def make():
  test_program()
  logs = ["demo", "orders", "receipts", "counter:partitions=3"]
  logs += sorted({name + ":partitions=3" * (count == "three") for name, count in re.findall(r'"((one|three)-\w+)"', TESTS)})
  with tap.running_cluster(nodes=1, logs=logs) as nodes:
    yield nodes


if __name__ == "__main__":
  tap.run([*map(own_test, re.findall(r"#\[test\]\nfn (\w+)", TESTS)), manual, rustdoc, declarations, build_script], make)
