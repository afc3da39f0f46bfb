#!/usr/bin/env python3
"""The container recipe: buildah builds it on a bootstrapped Debian, and bubblewrap runs the image as an engine would.
The recipe builds the packages, so CI has no time for it."""

import contextlib
import ctypes
import json
import os
import shutil
import signal
import subprocess
import tempfile
import urllib.request
from pathlib import Path

import tap
from cluster import mortal
from debian import bootstrap, output
from tap import BUILD, SOURCE, check, equal

CACHE = Path(BUILD, "container-machine")
BUILDAH = ["buildah", "--root", f"{CACHE}/images", "--runroot", f"{CACHE}/run", "--storage-driver", "overlay"]
CLONE_NEWNET = 0x40000000
# Like Debian's own image, but it shares this machine's compiler cache, and must evict nothing from it.
BASE = """FROM scratch
COPY . /
ENV CCACHE_MAXSIZE=0
RUN apt-get update && apt-get --yes purge --autoremove systemd man-db iproute2 && apt-get --yes install ccache && rm -r /var/lib/apt/lists/*
"""


def build(name, *words):
  done = subprocess.run(mortal([*BUILDAH, "build", "--isolation", "chroot", "--layers", "--pull-never", "--tag", name, *words]), check=False, timeout=3600,
                        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
  equal(done.returncode, 0, done.stdout[-3000:])


def build_image():
  if not (shutil.which("buildah") and shutil.which("bwrap")):
    raise tap.Skip("needs buildah and bubblewrap")
  bootstrap(CACHE)
  (CACHE / "Containerfile").write_text(BASE)
  if "localhost/base" not in output(*BUILDAH, "images"):
    build("base", "--file", f"{CACHE}/Containerfile", f"{CACHE}/base")
  shared = ["--volume", output("ccache", "--get-config", "cache_dir").strip() + ":/root/.cache/ccache"] if shutil.which("ccache") else []
  build("quorate-dev", "--build-arg", "BASE=localhost/base", "--build-arg", "MESON_OPTIONS=-Dwerror=true", *shared,
        "--file", f"{SOURCE}/scripts/container/Containerfile", SOURCE)


class Container:
  """A container of the image, with the user, environment and entry point that the image names, in this process's network.
  dev.py tests published ports."""

  def __init__(self, name, directory):
    self.root, self.volume = output(*BUILDAH, "mount", name).strip(), Path(directory, "volume")
    config = json.loads(output(*BUILDAH, "inspect", name))["OCIv1"]["config"]
    (self.mount_point,), self.entry_point = config["Volumes"], config["Entrypoint"]
    output("cp", "-a", self.root + self.mount_point, self.volume)  # an engine fills a new volume likewise
    uid, gid = config["User"].split(":")
    self.as_user = ["setpriv", f"--reuid={uid}", f"--regid={gid}", "--clear-groups", "--pdeathsig", "KILL", "env", "-i", "PATH=/usr/bin", *config["Env"]]
    self.pid = None

  @contextlib.contextmanager
  def running(self):
    """Gives the facts that it prints. SIGTERM to its first process then stops it."""
    command = ["prlimit", "--memlock=65536", "bwrap", "--bind", self.root, "/", "--bind", self.volume, self.mount_point, "--dev", "/dev", "--proc", "/proc",
               "--ro-bind", "/sys", "/sys", "--unshare-pid", "--unshare-ipc", "--as-pid-1", "--die-with-parent", *self.as_user, *self.entry_point, "-o", "json"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
      try:
        line = process.stdout.readline()
        check(line, f"the container said: {line or process.stderr.read()}")
        self.pid = int(Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text())
        status = dict(line.split(":", 1) for line in Path(f"/proc/{self.pid}/status").read_text().splitlines())
        equal((status["NSpid"].split()[-1], status["Uid"].split()[0], int(status["CapEff"], 16)), ("1", "1000", 0), "the pid, user and capabilities")
        yield json.loads(line)
        os.kill(self.pid, signal.SIGTERM)
        equal((process.wait(10), process.stderr.read()), (0, ""), "the end within Docker's ten seconds")
      finally:
        if process.poll() is None and self.pid:
          os.kill(self.pid, signal.SIGKILL)  # that ends all processes of the container
        self.pid = None
        process.kill()

  def execute(self, script):
    return output("nsenter", "--target", str(self.pid), "--mount", "--pid", "--ipc", "--root", "--wd", *self.as_user, "sh", "-ec", script)


def clients_outside(container):
  """The page, Kafka's client and the library reach the container from outside, at loopback only, and the library needs credentials"""
  with container.running() as facts:
    check(b"<html" in urllib.request.urlopen(facts["page"], timeout=60).read(), "there is no page")
    subprocess.run(["kcat", "-P", "-t", "paid", "-b", facts["kafka"], "-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=PLAIN",
                    "-X", f"sasl.username={facts['user']}", "-X", f"sasl.password={facts['password']}"], input=b"by Kafka\n", check=True, timeout=60)
    append = [f"{BUILD}/dataplane/client/append_and_read", facts["endpoints"], facts["cluster"], "events", "2"]
    check(subprocess.run(append, check=False, timeout=60, capture_output=True).returncode, "a program without credentials can append")
    container.execute("quorate client create app --role admin --write /data/app.credentials")
    said = output("env", f"QUORATE_CREDENTIALS={container.volume}/app.credentials", *append)
    check(said.startswith("2 appended, 2 read back"), said)
    listening = output("ss", "-Hltun", "sport < 32768").splitlines()  # the higher ports are those of clients
    equal({line.split()[4].rpartition(":")[0] for line in listening}, {"127.0.0.1"}, "addresses that listen")


def the_volume_keeps_records(container):
  """The next start has the records, and the commands inside find the cluster"""
  with container.running():
    equal(container.execute("quorate read paid; quorate read events"), "by Kafka\nrecord 0\nrecord 1\n", "the logs")
  check((container.volume / "quorate/dev/cluster.key").exists(), "the cluster is not on the volume")
  equal(Path(container.root, "secrets").stat().st_uid, 1000, "the owner that the Compose file's shared volume gets")


@contextlib.contextmanager
def new_container():
  build_image()
  equal(ctypes.CDLL(None).unshare(CLONE_NEWNET), 0, "the result of unshare")
  output("ip", "link", "set", "lo", "up")
  output("ip", "link", "add", "name", "docker0", "up", "type", "bridge")  # as with --network host
  output("ip", "address", "add", "172.17.0.1/16", "dev", "docker0")
  name = output(*BUILDAH, "from", "--pull-never", "quorate-dev").strip()
  try:
    with tempfile.TemporaryDirectory(dir=CACHE) as directory:
      yield Container(name, directory)
  finally:
    output(*BUILDAH, "rm", name)


if __name__ == "__main__":
  tap.keep_mounts_private()
  tap.run([clients_outside, the_volume_keeps_records], new_container)
