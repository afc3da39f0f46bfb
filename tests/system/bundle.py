#!/usr/bin/env python3
"""`quorate doctor --bundle` on a secured cluster, on good and bad days. The system's programs, such as journalctl, are played."""

import base64
import contextlib
import io
import json
import os
import re
import subprocess
import tarfile
import types
from pathlib import Path

import tap  # first: it makes scripts/ importable
import archiving
import buckets
from cluster import mortal, wait_for
from tap import BUILD, check, equal

QUORATE = f"{BUILD}/control/quorate"
OF_MACHINE = {"summary.txt", "versions.txt", "journal.txt", "kernel.txt", "units.txt", "threads.txt", "disks.txt", "space.txt", "addresses.txt"}
OF_NODES = {"config.ini", "doctor.txt", "status.txt", "status.json", "nodes.json", "logs.json"}
OF_DAEMONS = {"operations.json", "events.txt", "metrics.txt"}


class Site:
  def __init__(self, nodes, daemons, archive, bucket):
    self.nodes, self.daemons, self.archive, self.bucket = nodes, daemons, archive, bucket
    self.home = Path(nodes.directory)
    self.secrets = {"PLANTED", buckets.KEY_ID, buckets.SECRET, *nodes.keys()}
    self.environment = {"PATH": f"{self.home}/played", "HOME": f"{self.home}/home", "AWS_SECRET_ACCESS_KEY": "PLANTED-variable",
                        "QUORATE_DEV_PASSWORD": "PLANTED-variable"}
    (self.home / "played").mkdir()
    for name in ("systemctl", "ps", "lsblk", "df", "ip"):
      self.play(name, f"echo {name}")
    self.play("journalctl", f"/bin/cat {self.home}/node-*.out {self.home}/controld-*.log")

  def play(self, name, script):
    (self.home / "played" / name).write_text(f"#!/bin/sh\n{script}\n")
    (self.home / "played" / name).chmod(0o755)

  def run(self, *words, status=0, **environment):
    done = subprocess.run([QUORATE, "doctor", *words], env={**self.environment, **environment}, cwd=self.home / "played", capture_output=True,
                          check=False, timeout=180)
    equal(done.returncode, status, f"the exit status, after {done.stderr}")
    return done

  def bundle(self, *words, **environment):
    """Its `files` by name, and the `gaps` that it lists. Fails if it has a secret."""
    done = self.run("--config", self.nodes.config, "--bundle", "-", *words, **environment)
    with tarfile.open(fileobj=io.BytesIO(done.stdout), mode="r:gz") as archive:
      files = {Path(member.name).name: archive.extractfile(member).read().decode() for member in archive}
    check(files["summary.txt"].startswith(done.stderr.decode()), f"the summary is not {done.stderr}")
    for secret in self.secrets:
      for form in (secret[:32], secret.encode().hex(), base64.b64encode(secret.encode()).decode()[:8]):
        equal([f"{name}: {line}" for name, text in files.items() if form in text for line in text.splitlines() if form in line], [], secret)
    return types.SimpleNamespace(files=files, gaps=dict(re.findall(r"^  (\S+): (.*)", done.stderr.decode(), re.MULTILINE)))


def plant(site):
  def quorate(*words, text=""):
    return site.nodes.quorate("--timeout", "60", *words, input=text.encode()).stdout.decode().strip()

  (site.home / "password").write_text("PLANTED-password-that-is-long-enough-for-HS256\n")
  quorate("append", "demo", text="PLANTED-record\n")
  quorate("user", "create", "ann", "--role", "admin", "--password-file", f"{site.home}/password", "--scram", "on")
  quorate("issuer", "add", "corp", "--url", f"http://{site.daemons.address(1)}/corp?key=PLANTED-query", "--audience", "a",
          "--secret-file", f"{site.home}/password")
  quorate("role", "create", "writer-only", "--append", "demo")
  for name, role in (("root", "admin"), ("shop", "writer-only")):
    quorate("client", "create", name, "--role", role, "--write", f"{site.home}/{name}.credentials")
    site.secrets.add(re.search(r"secret = (\S+)", (site.home / f"{name}.credentials").read_text())[1])
  site.secrets.add(quorate("token", "create", "user:ann")[-32:])
  site.secrets.add(re.search(r"--code (\S+)", quorate("node", "invite"))[1])
  site.archive.enable()
  site.secrets.update(re.findall(r"\w{64}", Path(site.archive.key_file).read_text()), ["$argon2id$"])
  with open(site.nodes.config, "a", encoding="utf-8") as config:
    config.write("# The password is PLANTED-comment\n")
  (site.home / "output").write_text("PLANTED-file that only has the name of the output of quorate dev\n")


def a_good_day(site):
  """It has every part, and none of the secrets and records that the cluster, its files and the environment hold"""
  plant(site)
  for environment in ({}, {"QUORATE_CREDENTIALS": f"{site.home}/root.credentials"}):
    bundle = site.bundle("--timeout", "150", "--network", **environment)
    equal((set(bundle.files), bundle.gaps), (OF_MACHINE | OF_NODES | OF_DAEMONS | {"network.txt"}, {}), "the files and the gaps")
  for name, text in {"versions.txt": "quorate 0.", "config.ini": "[log demo]", "doctor.txt": "O_DIRECT", "status.txt": site.nodes.name,
                     "events.txt": "issuer.create", "metrics.txt": "quorate_build_info{", "journal.txt": "ready"}.items():
    check(text in bundle.files[name], f"{name} lacks {text}: {bundle.files[name]}")
  equal(len(json.loads(bundle.files["status.json"])["nodes"]), 3, "the nodes")


def the_file(site):
  """tar opens the file, which only its owner can read, and which replaces no other"""
  path = site.home / "help.tar.gz"
  words = ("--config", site.nodes.config, "--bundle", path)
  check(b"wrote " in site.run(*words).stderr, "the message")
  equal(path.stat().st_mode & 0o777, 0o600, "the mode")
  done = subprocess.run(["tar", "-xvf", path, "-C", site.home], check=True, timeout=60, capture_output=True, text=True)
  check(re.search(r"^quorate-\d{8}T\d{6}Z/summary.txt$", done.stdout, re.MULTILINE) and not done.stderr, done)
  before = path.read_bytes()
  check(b"File exists" in site.run(*words, status=1).stderr and path.read_bytes() == before, "the earlier bundle")
  for wrong in (path, site.home / "absent/help.tar.gz"):
    lines = site.run(*words[:-1], wrong, status=1).stderr.splitlines()
    check(len(lines) == 1 and b"cannot be written" in lines[0], f"parts were collected before the refusal: {lines}")
  check(b"leave out -o json" in site.run(*words, "-o", "json", status=2).stderr, "the refusal")


def misplaced_secrets(site):
  """A secret that a message quotes is hidden, and a wrong configuration costs only the parts that need it"""
  site.bundle(QUORATE_API=f"ann:PLANTED-password@{site.daemons.address(1)}")
  check("(hidden)" in site.bundle(QUORATE_SECURITY_KEY=site.nodes.keys()[0]).files["config.ini"], "the key in place of its path")
  bundle = site.bundle(QUORATE_CLUSTER_NAME="https://ann:PLANTED-password@host")
  equal((set(bundle.files), set(bundle.gaps)), (OF_MACHINE, OF_NODES | OF_DAEMONS), "the files and the gaps")
  check("https://(hidden)@host" in bundle.gaps["config.ini"], bundle.gaps)


def no_rights(site):
  """It lists what the caller may not see"""
  bundle = site.bundle("--timeout", "60", QUORATE_CREDENTIALS=f"{site.home}/shop.credentials", PATH=f"{site.home}/nowhere")
  check(all("read on nodes" in bundle.gaps.get(name, "") for name in ("status.txt", "events.txt", "metrics.txt")), bundle.gaps)
  check("cannot run journalctl" in bundle.gaps["journal.txt"] and {"config.ini", "doctor.txt"} <= set(bundle.files), bundle.gaps)


def the_worst_day(site):
  """Without daemons or a quorum, and with programs that hang or never stop printing, it ends and keeps what it has"""
  site.daemons.close()
  site.nodes.kill(2)
  site.nodes.kill(3)
  site.play("df", f"echo $$ >{site.home}/pid; echo the first disk; exec /bin/sleep 600")
  site.play("ps", "exec /usr/bin/yes a line that is repeated until the limit")
  site.play("journalctl", "true")
  bundle = site.bundle()
  equal(bundle.files["space.txt"], "the first disk\n", "the output before the hang")
  for name, cause in {"space.txt": "not finished after 30", "threads.txt": "cut after 64", "journal.txt": "no right",
                      "metrics.txt": "no control daemon"}.items():
    check(cause in bundle.gaps.get(name, ""), f"{name}: {bundle.gaps}")
  check("status.txt" not in bundle.gaps and "unreachable" in bundle.files["summary.txt"], bundle.files["summary.txt"])
  stat = Path(f"/proc/{(site.home / 'pid').read_text().strip()}/stat")
  wait_for(lambda: is_gone(stat), 60, "the end of the program that hangs")
  site.play("df", "true")
  site.play("ps", "true")


def is_gone(stat):
  with contextlib.suppress(FileNotFoundError, ProcessLookupError):
    return ") Z " in stat.read_text()
  return True


def a_hung_disk(site):
  """It ends even if reading the configuration never does"""
  os.mkfifo(site.home / "hung.ini")
  done = site.run("--config", site.home / "hung.ini", "--bundle", "-", "--timeout", "3")
  check(all(f"  {name}: not finished after 3".encode() in done.stderr for name in OF_NODES), done.stderr)


def dev(site):
  """It has the messages of `quorate dev`, even after its end, and not its password"""
  command = [QUORATE, "dev", "-o", "json", "--temporary"]
  with subprocess.Popen(mortal(command), env={**site.environment, "TMPDIR": str(site.home)}, stdout=subprocess.PIPE) as process:
    try:
      facts = json.loads(process.stdout.readline())
      home = Path(facts["config"]).parent
      site.secrets.update([facts["password"]], re.findall(r"\w{64}", (home / "cluster.key").read_text()))
      site.nodes.config = facts["config"]
      check("ready" in site.bundle().files["dev.txt"], "the servers' messages")
      usual = site.home / "home/.local/state/quorate/dev"
      usual.mkdir(parents=True)
      (usual / "quorate.ini").write_bytes((home / "quorate.ini").read_bytes())
    finally:
      process.terminate()
  (usual / "output").write_text("an old line\n" * 400000 + "its last words\n")
  if not os.path.exists("/etc/quorate/quorate.ini"):
    done = subprocess.run(["tar", "-xzO", "--wildcards", "*/dev.txt"], input=site.run("--bundle", "-").stdout, check=True, timeout=60, capture_output=True)
    check(done.stdout.endswith(b"its last words\n") and len(done.stdout) <= 4 << 20, "the end of the output")


@contextlib.contextmanager
def new_site():
  with buckets.Server() as bucket:
    with archiving.running({"control": {"nodes": "1,2,3", "archive_credentials": bucket.credentials}}, bucket.url(), security="required") as parts:
      yield Site(*parts, bucket)


if __name__ == "__main__":
  tap.run([a_good_day, the_file, misplaced_secrets, no_rights, the_worst_day, a_hung_disk, dev], new_site)
