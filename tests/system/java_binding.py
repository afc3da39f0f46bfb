#!/usr/bin/env python3
"""The Java binding: its agreement with the headers, its own tests, its jar and its manual. languages.py runs the shared scenarios."""

import contextlib
import functools
import os
import re
import shutil
import subprocess
from pathlib import Path

import tap
from java_build import NATIVE_ACCESS, PROJECT, QUICK_START, compile_with_binding
from tap import Skip, check, equal

CLIENT = os.path.dirname(PROJECT)
WORK = os.path.join(tap.BUILD, "java")
LIBRARY = os.path.join(tap.BUILD, "dataplane/client")
JAVA = ("java", *QUICK_START, NATIVE_ACCESS)
OWN_TESTS = re.findall(r"^  void (test\w+)", Path(PROJECT, "tests/BindingTest.java").read_text("utf-8"), re.M)
INTERNAL = {"OK", "NOT_LEADER", "AGAIN", "GAP", "NO_DIRECT_IO", "PORT_TAKEN"}

os.environ.pop("QUORATE_LIBRARY", None)
os.environ.update(LD_LIBRARY_PATH=LIBRARY, PKG_CONFIG_PATH=f"{tap.BUILD}/meson-uninstalled")


def run(*command, must=True, cwd=None, **environment):
  done = subprocess.run(tap.cluster.mortal(list(map(str, command))), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=500, cwd=cwd,
                        env={**os.environ, **environment})
  check(done.returncode == 0 or not must, f"{command}: exit {done.returncode}: {done.stdout}")
  return done.stdout


def write(name, text):
  Path(WORK, name).write_text(text, "utf-8")
  return os.path.join(WORK, name)


def source(name):
  return Path(PROJECT, "src/main/java/quorate", name).read_text("utf-8")


@functools.cache
def classes():
  compile_with_binding(tap.BUILD, f"{WORK}/classes", f"{PROJECT}/tests/BindingTest.java")
  return f"{WORK}/classes"


def matches_the_headers():
  """the constants, struct layouts, error numbers and version are those of the headers"""
  native, header = source("Native.java"), Path(CLIENT, "quorate.h").read_text("utf-8")
  pair = r"\b([A-Z_]+) = (\w+)"
  claims = [f"QUORATE_{name} == {value}" for line in re.findall(r"^  static final int .*", native, re.M) for name, value in re.findall(pair, line)]
  for mirror, body in re.findall(r"interface (\w+) \{(.*?)\}", native, re.S):
    struct = "struct quorate" + re.sub("[A-Z]", lambda letter: "_" + letter[0].lower(), mirror)
    claims += [f"sizeof({struct}) == {value}" if name == "SIZEOF" else f"offsetof({struct}, {name.lower()}) == {value}"
               for name, value in re.findall(pair, body)]
  claims.append(f"QUORATE_VERSION_NUMBER >= {re.search(r'OLDEST_VERSION = ([0-9]+)', native)[1]}")
  equal(len(claims), len(re.findall(r"\b[A-Z_]+ = \d", native)), "the numbers in Native.java that are checked")
  includes = "".join(f"#include <quorate_{name}.h>\n" for name in ("elections", "machines", "transactions"))
  run("cc", "-fsyntax-only", f"-I{CLIENT}", write("claims.c", includes + "".join(f'_Static_assert({claim}, "{claim}");\n' for claim in claims)))
  errors = {name: number for name, number in re.findall(r"^\tQUORATE_(\w+) = (\d+)", header, re.M) if name not in INTERNAL}
  equal(dict(re.findall(r"^  (\w+)\((\d+)\)", source("ErrorCode.java"), re.M)), errors, "error numbers")
  version = ".".join(re.findall(r"#define QUORATE_VERSION_[A-Z]+ (\d+)", header))
  equal(re.search("<version>(.*)</version>", Path(PROJECT, "pom.xml").read_text("utf-8"))[1], version, "the version in pom.xml")


def explains_a_bad_library(nodes):
  """a missing, forbidden or old libquorate is explained, and QUORATE_LIBRARY names another one"""
  def start(**environment):
    return run(*JAVA, "-cp", classes(), "BindingTest", nodes.endpoints(), nodes.name, "EndsTheThreads", LD_LIBRARY_PATH="", **environment)

  check("PASS" in start(QUORATE_LIBRARY=f"{LIBRARY}/libquorate.so.0"), "the named library does not work")
  absent = [start(QUORATE_LIBRARY="/absent/libquorate.so.0")] + ([] if "libquorate.so.0" in run("/sbin/ldconfig", "-p") else [start()])
  for said in absent:
    check(re.search(r"QuorateException: cannot load libquorate \(.*libquorate.so.0.*install libquorate0", said), said)
  said = run("java", *QUICK_START, "--illegal-native-access=deny", "-cp", classes(), "BindingTest", nodes.endpoints(), nodes.name, "EndsTheThreads")
  check(f"QuorateException: the JVM refuses to load libquorate: pass {NATIVE_ACCESS}" in said, said)
  run("cc", "-shared", "-fPIC", "-Wl,-soname,libquorate.so.0", "-o", f"{WORK}/old.so", write("old.c", "int quorate_version(void) { return 4000; }"))
  said = start(QUORATE_LIBRARY=f"{WORK}/old.so")
  check("QuorateException: libquorate 0.4.0 is too old" in said, said)


LOADERS = """
import java.lang.ref.WeakReference;
import java.net.*;
import java.nio.file.Path;

class Loaders {
  static ClassLoader use(String classes) throws Exception {
    ClassLoader loader = new URLClassLoader(new URL[] {Path.of(classes).toUri().toURL()}, ClassLoader.getPlatformClassLoader());
    Class<?> type = loader.loadClass("quorate.Client");
    try (AutoCloseable client = (AutoCloseable) type.getMethod("connect").invoke(null)) {
      type.getMethod("producer", String.class, java.util.Map.class).invoke(client, "demo", java.util.Map.of());
    }
    return loader;
  }

  public static void main(String[] arguments) throws Exception {
    ClassLoader first = use(arguments[0]);
    WeakReference<ClassLoader> second = new WeakReference<>(use(arguments[0]));
    for (int i = 0; i < 300 && second.get() != null; i++) {
      System.gc();
      Thread.sleep(100);
    }
    System.out.println(second.get() == null && use(arguments[0]) != first ? "unloaded" : "leaked");
  }
}
"""


def several_class_loaders(nodes):
  """two class loaders use the binding at once, and one is unloaded and replaced, as in a redeployed application"""
  for library in ({}, {"QUORATE_LIBRARY": f"{LIBRARY}/libquorate.so.0", "LD_LIBRARY_PATH": ""}):
    equal(run(*JAVA, write("Loaders.java", LOADERS), classes(), QUORATE_CONFIG=nodes.config, QUORATE_CONTEXT="", **library), "unloaded\n", "the loaders")


EXITS = """
import java.nio.ByteBuffer;
import quorate.*;

class Exits {
  public static void main(String[] arguments) throws Exception {
    Client client = Client.connect();
    Runtime.getRuntime().addShutdownHook(new Thread(client::close));
    client.bufferProducer("demo", java.util.Map.of(), (sequence, partition, offset, error) -> System.exit(0)).send(null, ByteBuffer.allocate(1));
    Thread.sleep(60_000);
    Runtime.getRuntime().halt(1);
  }
}
"""


def a_callback_exits(nodes):
  """a shutdown hook closes the client although a callback has called System.exit"""
  run(*JAVA, "-cp", classes(), write("Exits.java", EXITS), QUORATE_CONFIG=nodes.config, QUORATE_CONTEXT="")


MOVED = """
import java.nio.file.*;
import quorate.*;

public class Moved {
  public static void main(String[] arguments) throws Exception {
    try (Client client = Client.connect()) {
      Transaction transaction = client.transactor(java.util.Map.of()).begin();
      transaction.send("moved", LogRecord.of("key", "value"));
      String id = transaction.id();
      transaction.commit();
      System.out.println(client.outcome(id).join());
      Files.copy(Path.of(arguments[0]), Path.of(System.getenv("QUORATE_CONFIG")), StandardCopyOption.REPLACE_EXISTING);
      System.out.println(client.outcome(id).handle((outcome, error) -> error == null ? outcome : error).join());
    }
  }
}
"""


def a_found_cluster_stays_the_same(nodes):
  """after the configuration has changed, no other cluster is asked for a transaction's outcome"""
  with tap.running_cluster(nodes=1, logs=["moved", "demo"]) as later:
    config = shutil.copy(nodes.config, f"{WORK}/found.ini")
    said = run(*JAVA, "-cp", classes(), write("Moved.java", MOVED), later.config, QUORATE_CONFIG=config, QUORATE_CONTEXT="")
  check(re.match(f"COMMITTED\n.*describes cluster '{later.name}', not '{nodes.name}'", said), said)


@functools.cache
def report(nodes):
  # Without escape analysis, which the first tier lacks, the compiler cannot hide an allocation.
  said = run(*JAVA, "-ea", "-Xcheck:jni", "-cp", classes(), "BindingTest", nodes.endpoints(), nodes.name)
  check("WARNING in native method" not in said, said)
  tap.diag("".join(re.findall("bytes allocated.*", said)))
  return said


def own_test(name):
  def test(nodes):
    check(f"PASS {name}\n" in report(nodes), report(nodes))
  test.__doc__ = name
  return test


def manual(nodes):
  """Maven builds the jar, and with it the manual's programs print what it says"""
  tap.need("maven")
  project = shutil.copytree(PROJECT, f"{WORK}/the project", ignore=shutil.ignore_patterns("target"))
  said = run("mvn", "--quiet", "--batch-mode", "--strict-checksums", "package", must=False, cwd=project, MAVEN_OPTS=" ".join(QUICK_START))
  if "Could not transfer" in said and "Checksum validation" not in said:
    raise Skip(f"Maven cannot download its plugins: {said[:300]}")
  page = Path(tap.SOURCE, "docs/develop/java.md").read_text("utf-8")
  jar = os.path.join(project, re.search(r"target/[\w.-]+\.jar", page)[0])
  check(os.path.exists(jar), said)
  examples = re.findall(r"^```java\n(.*?)^```\n.*?^```text\n(.*?)^```", page, re.M | re.S)
  equal(len(examples), page.count("```java\n") or None, "examples with an output")
  for text, output in examples:
    printed = run(*JAVA, "-cp", jar, write("Example.java", text), QUORATE_CONFIG=nodes.config, QUORATE_CONTEXT="")
    equal(printed, output, "the output")


@contextlib.contextmanager
def make():
  tap.need("java")
  shutil.rmtree(WORK, ignore_errors=True)
  os.makedirs(WORK)
  logs = ["moved", "demo", "orders", "counter:partitions=3", *(name.lower() + ":partitions=3" * name.startswith("testMachine") for name in OWN_TESTS)]
  with tap.running_cluster(nodes=1, logs=logs) as nodes:
    yield nodes


if __name__ == "__main__":
  tap.run([matches_the_headers, *map(own_test, OWN_TESTS), explains_a_bad_library, several_class_loaders, a_callback_exits,
           a_found_cluster_stays_the_same, manual], make)
