"""A cluster of this build on the data that a release wrote, from an archive in released/."""

import configparser
import contextlib
import hashlib
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

import tap
from cluster import Cluster, scratch
from tap import Skip, equal

RELEASED = os.path.join(tap.SOURCE, "tests/system/released")
HAS_ARCHIVE = tap.PRIVATE in os.environ  # a control log names its archive by a path in /var/tmp, which needs a mount namespace


def settings_of(path):
  """The release's configuration, with patient elections, and without the nodes' addresses and paths."""
  configured = configparser.ConfigParser()
  configured.read_string(Path(path).read_text(encoding="utf-8"))
  configured.read_dict(tap.PATIENT)
  if idle := os.environ.get("QUORATE_TEST_IDLE", "thrifty"):
    configured["dataplane"]["idle"] = idle
  return {name: dict(configured[name]) for name in configured.sections() if not name.startswith("node ")}


@contextlib.contextmanager
def unpacked(commit, tools=()):
  """Yield the stopped cluster of this commit's archive. The archive's other files are in fixture/ of the cluster's directory."""
  for tool in ("zstd", *tools):
    if not shutil.which(tool):
      raise Skip(f"needs {tool}")
  with tempfile.TemporaryDirectory(prefix="quorate-", dir=scratch()) as directory:
    os.environ.update(TZ="UTC", XDG_CONFIG_HOME=f"{directory}/home")
    subprocess.run(["tar", "-I", "zstd -d --long=27", "-C", directory, "--transform", "s,^fixture/data/,node-,",
                    "-xf", f"{RELEASED}/data-{commit}.tar.zst"], check=True, timeout=60)
    if os.path.exists(key := f"{directory}/fixture/cluster.key"):
      shutil.copy(key, directory)
    with Cluster(tap.BUILD, directory=directory, logs=(), settings=settings_of(f"{directory}/fixture/quorate.ini"), keep=True) as nodes:
      yield nodes


def fixture(nodes, name):
  return Path(nodes.directory, "fixture", name)


@contextlib.contextmanager
def private_var_tmp(*needed):
  """Cover /var/tmp with an empty file system, in which only the needed directories remain visible."""
  def mount(*arguments, **options):
    subprocess.run(["mount", "--no-canonicalize", *arguments], check=True, timeout=60, **options)

  covered = {path: os.open(path, os.O_PATH) for path in map(os.path.realpath, needed) if path.startswith("/var/tmp/")}
  mount("-t", "tmpfs", "none", "/var/tmp")
  try:
    for path, descriptor in covered.items():
      os.makedirs(path, exist_ok=True)
      mount("--rbind", f"/proc/self/fd/{descriptor}", path, pass_fds=[descriptor])
      os.close(descriptor)
    yield
  finally:
    subprocess.run(["umount", "--lazy", "/var/tmp"], check=True, timeout=60)


def reset_archive(nodes, path):
  """Give the daemons a new copy of the release's archive, because they write to it."""
  if HAS_ARCHIVE:
    shutil.rmtree(path, ignore_errors=True)
    shutil.copytree(fixture(nodes, "archive"), path)


def archive_key(nodes):
  return "--archive-key", str(fixture(nodes, "archive.key"))


def check_stored(nodes, part, output, name_column=1):
  """Compare a command's output with the checksum of what the release printed."""
  rows = map(str.split, fixture(nodes, "checksums.txt").read_text(encoding="ascii").splitlines())
  sums = {row[name_column]: row[0] for row in rows}
  equal(hashlib.sha256(output).hexdigest(), sums[part], f"checksum of {part} ({len(output.splitlines())} lines)")


def records(nodes, log):
  """All records with their attributes, ordered by partition and offset."""
  lines = nodes.quorate("read", log, "--show", "partition,offset,time,timestamp,key,headers").stdout.splitlines(keepends=True)
  return b"".join(sorted(lines, key=lambda line: int(line.split(b"\t")[0])))


def credentials(daemons):
  """Point the credentials file of the client `shop` at this cluster's first daemon, and return its path."""
  path = fixture(daemons.cluster, "shop.credentials")
  lines = [line for line in path.read_text(encoding="ascii").splitlines() if not line.startswith("api")]
  path.write_text("\n".join([*lines, f"api = http://{daemons.address(1)}\n"]), encoding="ascii")
  return str(path)


def restore(nodes, *source):
  """Stop the nodes, and replace their data and their daemons' state. `source` is a backup, or the options that name an archive."""
  nodes.stop()
  for node in nodes.nodes:
    shutil.rmtree(nodes.data(node))
    with contextlib.suppress(FileNotFoundError):
      shutil.rmtree(f"{nodes.data(node)}-control")
    nodes.quorate_log("restore", *map(str, source), nodes.data(node), "--node", str(node))
