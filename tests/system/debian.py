"""Debian machines that never saw the checkout: a debootstrap folder under systemd, in namespaces of their own.

Only debootstrap and apt reach the network, and only the Debian mirrors that this machine's apt uses.
"""

import contextlib
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

from cluster import Problem, mortal, wait_for
from tap import Skip

BOOT = Path(__file__).resolve().with_name("debian_boot.sh")
NAMESPACES = ["--mount", "--pid", "--cgroup", "--ipc", "--uts", "--net"]
ENVIRONMENT = ["PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive"]


def output(*command):
  return subprocess.run(command, check=True, timeout=600, stdout=subprocess.PIPE, text=True).stdout


def mirrors(release):
  """(address, suite) of a release's sources, the release itself first. They are the mirrors that serve this machine's own release."""
  lines = output("apt-get", "indextargets", "--format", "$(REPO_URI) $(CODENAME)", "Origin: Debian", "Identifier: Packages", "Component: main")
  found = {tuple(line.split()) for line in lines.splitlines()}
  own = ((address, re.fullmatch(r"(?:bookworm|trixie)(|-updates|-security)", suite)) for address, suite in found)
  return sorted({(address, release + match[1]) for address, match in own if match}, key=lambda source: source[1])


def is_reachable(address, suite):
  """apt fails within seconds, while debootstrap would retry for hours."""
  with tempfile.TemporaryDirectory() as directory:
    command = ["/usr/lib/apt/apt-helper", "-o", "Acquire::Retries=1", "-o", "Acquire::http::Timeout=20", "download-file",
               f"{address.rstrip('/')}/dists/{suite}/InRelease", f"{directory}/InRelease"]
    return subprocess.run(["timeout", "90", *command], check=False, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL).returncode == 0


def bootstrap(cache, release="bookworm"):
  """Fill `cache` with a minimal Debian, once."""
  if os.geteuid() != 0 or not shutil.which("debootstrap"):
    raise Skip("needs root and debootstrap")
  if subprocess.run(["unshare", *NAMESPACES, "--fork", "true"], check=False).returncode or "overlay" not in Path("/proc/filesystems").read_text():
    raise Skip("needs namespaces and overlayfs")
  if re.search(r"[^\w/.+@-]", str(cache)):
    raise Skip("debootstrap needs a path without spaces or special characters")
  sources = mirrors(release)
  if not sources or sources[0][1] != release:
    raise Skip("apt knows no mirror of Debian")
  for address, suite in sources:
    if not is_reachable(address, suite):
      raise Skip(f"apt's mirror of {suite} is unreachable")
  base = cache / "base"
  if not (cache / "done").exists():
    shutil.rmtree(base, ignore_errors=True)
    # Its mounts and processes end with it.
    command = ["unshare", "--mount-proc", "--pid", "--fork", "--kill-child",
               "debootstrap", "--variant=minbase", "--include=systemd,man-db,iproute2", release, base, sources[0][0]]
    done = subprocess.run(mortal(command), check=False, timeout=1200, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode:
      raise Problem(f"debootstrap failed:\n{done.stdout[-1000:]}")
    (cache / "done").touch()
  for name in ("archives", "lists"):
    (cache / name / "partial").mkdir(parents=True, exist_ok=True)
  objects = Path.home() / ".cache/quorate" / f"ccache-{release}"  # shared by all checkouts
  objects.mkdir(parents=True, exist_ok=True)
  (cache / "ccache").unlink(missing_ok=True)
  (cache / "ccache").symlink_to(objects)
  (base / "etc/apt/sources.list").write_text("".join(f"deb {address} {suite} main\n" for address, suite in sources))
  proxies = output("apt-config", "dump", "Acquire::http", "Acquire::https")
  (base / "etc/apt/apt.conf.d/99test").write_text(proxies + 'Acquire::Languages "none";\nDPkg::Options { "--force-unsafe-io"; };\nDpkg::Use-Pty "0";\n')
  (base / "var/lib/man-db/auto-update").unlink(missing_ok=True)  # `man NAME` needs no index, which takes long to build
  (base / "etc/systemd/system/timers.target").write_text("")  # masked: daily jobs would take apt's locks, and add files
  for name in ("etc/hosts", "etc/resolv.conf"):
    shutil.copyfile(f"/{name}", base / name)


@contextlib.contextmanager
def control_group():
  """A new group below ours. Two init systems in one group would take each other's processes for their own."""
  mounts = output("findmnt", "--noheadings", "--list", "--output", "TARGET,FSTYPE").splitlines()
  tops = [line.split()[0] for line in mounts if line.endswith(" cgroup2")]
  ours = Path("/proc/self/cgroup").read_text().partition("0::")[2].split("\n")[0]
  if not tops or not os.access(tops[0] + ours, os.W_OK):
    raise Skip("needs a cgroup2 that root may write to")
  group = Path(tempfile.mkdtemp(prefix="quorate-test-", dir=tops[0] + ours))
  group.chmod(0o755)
  try:
    yield group
  finally:
    wait_for(lambda: "populated 0" in (group / "cgroup.events").read_text(), 60, "the end of the machine's processes")
    for directory, _, _ in os.walk(group, topdown=False):
      os.rmdir(directory)


def in_group(group, command):
  """The command, made to start in this control group, and to end when we do."""
  return mortal(["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(group), *command])


class Machine:
  """Use it as a context manager. It begins as a copy of the machine `like`, or else as the cached system."""

  def __init__(self, cache, like=None):
    self.cache, self.like = cache, like
    self.init = None
    self.cleanup = contextlib.ExitStack()

  def __enter__(self):
    with self.cleanup:
      self.directory = Path(self.cleanup.enter_context(tempfile.TemporaryDirectory(prefix="machine-", dir=self.cache)))
      if self.like:
        output("cp", "-a", self.like.directory / "changes", self.directory)
      self.group = self.cleanup.enter_context(control_group())
      self.cleanup.callback(self.power_off)
      self.boot()
      self.cleanup = self.cleanup.pop_all()
    return self

  def __exit__(self, *_):
    self.cleanup.close()

  def boot(self):
    self.outer = subprocess.Popen(in_group(self.group, ["unshare", *NAMESPACES, "--fork", "--kill-child", BOOT, self.cache, self.directory]),
                                  stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
    self.init = wait_for(self._init, 120, "systemd as the first process")
    wait_for(lambda: self.ask("systemctl is-active multi-user.target").returncode == 0, 120, "the end of the boot")

  def _init(self):
    """Its process number, once it is systemd: until then, a command would run on the real machine's files."""
    if self.outer.poll() is not None:
      raise Problem("the machine did not boot")
    child = Path(f"/proc/{self.outer.pid}/task/{self.outer.pid}/children").read_text().strip()
    return child and Path(f"/proc/{child}/comm").read_text() == "systemd\n" and child

  def power_off(self):
    self.init = None
    self.outer.kill()  # and with it, by --kill-child, everything inside
    self.outer.wait(60)
    wait_for(lambda: "populated 0" in (self.group / "cgroup.events").read_text(), 60, "the end of the machine's processes")

  def ask(self, script, stdin=b"", online=False):
    """Run shell commands inside, as root; their completed process. `online`: with the real machine's network."""
    if not self.init or self.outer.poll() is not None:  # the number could belong to a process of the real machine by now
      raise Problem("the machine is off")
    spaces = [space for space in NAMESPACES if not (online and space == "--net")]
    return subprocess.run(["nsenter", "--target", self.init, *spaces, "env", "-i", *ENVIRONMENT, "bash", "-e", "-o", "pipefail", "-c", script],
                          check=False, timeout=1800, input=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

  def run(self, script, **options):
    """The same, and they must succeed; what they printed."""
    done = self.ask(script, **options)
    said = done.stdout.decode(errors="replace").strip()
    if done.returncode:
      journal = self.ask("journalctl --no-pager --lines 20 --unit 'quorate*'").stdout.decode(errors="replace")
      raise Problem(f"{script}: exit {done.returncode}: {said[-2000:]}\n{journal}")
    return said

  def apt(self, arguments):
    return self.run(f"cd /srv; apt-get --yes --no-install-recommends {arguments}", online=True)

  def write(self, path, content):
    self.run(f"cat >{path}", stdin=content)
