"""One JVM that runs Kafka's own tools, and the cases of java/Cases.java, against a test's gateways."""

import contextlib
import hashlib
import json
import os
import select
import subprocess

import tap
from cluster import mortal

FOLDER = os.path.join(tap.SOURCE, "tests", "system", "java")
PARENT_POM = os.path.join(tap.SOURCE, "tests", "bench", "peers", "pom.xml")
QUICK_START = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData")
TOOLS = {"topics": "org.apache.kafka.tools.TopicCommand", "configs": "org.apache.kafka.tools.ConfigCommand kafka.admin.ConfigCommand",
         "consumer-groups": "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
         "delete-records": "org.apache.kafka.tools.DeleteRecordsCommand", "log-dirs": "org.apache.kafka.tools.LogDirsCommand",
         "transactions": "org.apache.kafka.tools.TransactionsCommand", "acls": "org.apache.kafka.tools.AclCommand",
         "reassign-partitions": "org.apache.kafka.tools.reassign.ReassignPartitionsCommand",
         "get-offsets": "org.apache.kafka.tools.GetOffsetShell", "leader-election": "org.apache.kafka.tools.LeaderElectionCommand"}


def read(path):
  with open(path, encoding="utf-8") as text:
    return text.read()


def class_path(project=""):
  """The jars of the pom.xml in the subfolder `project` of java/. Maven runs only if the build directory has no usable list of them.

  Without a project, Kafka has the version that the benchmarks measure, that the oracle compares with, and that Move.java is written for.
  """
  tap.need("java", "maven")
  folder = os.path.join(FOLDER, project)
  poms = "".join(map(read, (f"{folder}/pom.xml", f"{FOLDER}/pom.xml", PARENT_POM)))
  listing = os.path.join(tap.BUILD, f"kafka-jars-{hashlib.sha256(poms.encode()).hexdigest()[:12]}")
  if not os.path.exists(listing) or not all(map(os.path.exists, read(listing).split(":"))):
    command = ["mvn", "--quiet", "--batch-mode", "--strict-checksums", "--update-snapshots", f"-Dmdep.outputFile={os.path.abspath(listing)}",
               "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath"]
    environment = {**os.environ, "MAVEN_OPTS": " ".join([*QUICK_START, os.environ.get("MAVEN_OPTS", "")])}
    done = subprocess.run(mortal(command), cwd=folder, env=environment, capture_output=True, text=True, timeout=300, check=False)
    if done.returncode != 0 and "Could not transfer" in done.stdout and "Checksum validation" not in done.stdout:
      raise tap.Skip(f"Maven cannot download the jars: {done.stdout.splitlines()[0][:300]}")
    tap.equal(done.returncode, 0, f"the status of Maven, which said {done.stdout}")
  return read(listing)


class Jvm:
  def __init__(self, process, bootstrap):
    self.process, self.bootstrap = process, bootstrap

  def run(self, name, *arguments, status=0):
    """Run a case, and return its output. If `status` is not 0, the error output follows it."""
    print(json.dumps([name, *map(str, arguments)]), file=self.process.stdin, flush=True)
    if not select.select([self.process.stdout], [], [], 180)[0]:
      self.process.kill()
    line = self.process.stdout.readline()
    tap.check(line, f"the JVM has ended or hangs, at {name} {arguments}")
    got, output, errors = json.loads(line)
    tap.check(got == status, f"{name} {arguments} ended with status {got}:\n{output}{errors}")
    return output + errors if status else output

  def tool(self, name, *arguments, status=0):
    """Likewise for the tool that Kafka ships as kafka-NAME.sh."""
    return self.run(TOOLS[name], "--bootstrap-server", self.bootstrap, *arguments, status=status)


@contextlib.contextmanager
def running(jars, bootstrap, directory, flags=QUICK_START):
  """`jars` is the result of class_path(). The JVM keeps its temporary files in `directory`."""
  command = ["java", *flags, "-cp", jars, f"-Dbootstrap={bootstrap}", f"-Djava.io.tmpdir={directory}",
             "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", os.path.join(FOLDER, "Cases.java")]
  with subprocess.Popen(mortal(command), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
    try:
      yield Jvm(process, bootstrap)
    finally:
      process.kill()
