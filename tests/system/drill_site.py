"""The drill's machines: their disks, their common configuration file, their programs, and a transcript of what was done to them."""

import configparser
import contextlib
import http.client
import json
import os
import pathlib
import shlex
import shutil
import subprocess
import tempfile
import time
from typing import NamedTuple

import tap
import archiving
import cluster
import smalldisk
from drill_model import Violation

DISK_BYTES = 256 << 20
SETTINGS = {
  "storage": {"segment": "1M", "stride": "128K", "window": "256K", "windows": "4", "entry_max": "32K", "record_max": "32K", "write_max": "64K",
              "snapshot": "1M", "segments_ahead": "1", "sessions": "64", "scrub": "0"},
  "dataplane": {"link": "host", "election_timeout_ms": "450", "heartbeat_ms": "150"},
}
RENAMES = "rename,renameat,renameat2"


class Answer(NamedTuple):
  code: int
  out: str
  text: str  # standard output, and then standard error


class Site(contextlib.ExitStack):
  """`file` holds the configuration's sections, and save() writes them. A machine is in service if the file has its section."""

  def __init__(self, say, patience_s, size, journal):
    super().__init__()
    self.say, self.patience_s = say, patience_s
    settings = {**SETTINGS, "storage": {**SETTINGS["storage"], "journal": journal}, "control": {"nodes": f"1-{min(size, 3)}" if size > 1 else "1"}}
    self.nodes = self.enter_context(tap.small_cluster(settings, nodes=size, logs=(), security="key"))
    self.disks = {}
    self.callback(self._release_disks)
    self.daemons = self.enter_context(cluster.Daemons(self.nodes))
    self.archive = archiving.Archive(self.nodes)
    parser = configparser.ConfigParser()
    parser.read(self.nodes.config)
    self.file = {name: dict(parser[name]) for name in parser.sections()}
    for node in self.members():
      self.add_machine(node)

  def _release_disks(self):
    self.nodes.close_processes()
    for disk in self.disks.values():
      disk.umount()

  def path(self, name):
    return os.path.join(self.nodes.directory, name)

  def members(self):
    return sorted(int(name.split()[1]) for name in self.file if name.startswith("node "))

  def running(self):
    return sorted(self.nodes.processes)

  def save(self):
    """Give the file to all machines, including those that have joined."""
    self.nodes.configs.clear()
    with open(self.nodes.config, "w", encoding="utf-8") as out:
      for name, pairs in self.file.items():
        out.write(f"[{name}]\n" + "".join(f"{key} = {value}\n" for key, value in pairs.items()))
    logs = {name: pairs for name, pairs in self.file.items() if name.startswith(("log ", "control"))}
    self.say(f"the file has the nodes {self.members()}, and {logs}")

  # ---- disks ----

  def _witness(self, node):
    return pathlib.Path(f"{self.nodes.config}.witness-{node}")

  def add_machine(self, node):
    """As with the package, a machine has one witness, whichever file its node reads. Without the right to mount, its disk is a plain directory."""
    self._witness(node).touch()
    os.link(self._witness(node), f"{self.nodes.data(node)}.witness-{node}")
    if os.environ.get(tap.PRIVATE) and not smalldisk.unavailable():
      self.disks[node] = smalldisk.SmallDisk(self.path(f"disk-{node}"), self.nodes.data(node), DISK_BYTES)

  def erase(self, node, pattern=""):
    """Delete the daemon's directory, and those of the node's files whose names begin with the pattern."""
    self.say(f"node {node} loses {pattern or 'its disk'}")
    data = self.nodes.data(node)
    shutil.rmtree(f"{data}-control", ignore_errors=True)
    for entry in os.scandir(data) if os.path.isdir(data) else ():
      if entry.name.startswith(pattern) and entry.name != "lost+found":
        (shutil.rmtree if entry.is_dir() else os.unlink)(entry.path)
    if not pattern:
      self.nodes.configs.pop(node, None)

  def erase_system_disk(self, node):
    """Another machine takes the node's addresses, so nothing outside the data disk remembers the node."""
    self.say(f"node {node} gets a new machine")
    self._witness(node).write_bytes(b"")
    pathlib.Path(f"{self.nodes.config}.disk-{node}").unlink(missing_ok=True)

  def copy_disk(self, node):
    """Copy a stopped machine's data disk, which holds the daemon's directory too. Returns a function that puts the copy back."""
    self.say(f"the disk of node {node} is copied")
    data, folder = self.nodes.data(node), tempfile.mkdtemp(dir=self.nodes.directory)
    subprocess.run(["cp", "-a", data, f"{data}-control", folder], check=True)

    def put_back():
      self.erase(node)
      self.say(f"node {node} gets the older copy")
      subprocess.run(["cp", "-a", *(entry.path for entry in os.scandir(folder)), self.nodes.directory], check=True)

    return put_back

  # ---- servers ----

  def start_nodes(self, nodes):
    """Returns what the nodes have printed that refuse to start."""
    nodes, refusals = [node for node in nodes if node not in self.nodes.processes], ""
    if nodes:
      self.say(f"start the nodes {nodes}")
      self.nodes.start(*nodes, wait=False)
    for node in nodes:
      try:
        cluster.wait_for(lambda: self.nodes.is_ready(node), 2 * self.patience_s, f"node {node} ready")
      except cluster.Timeout:
        raise
      except cluster.Problem as refusal:
        self.nodes.kill(node)
        self.say(str(refusal))
        refusals += str(refusal)
    return refusals

  def start_daemons(self, nodes):
    if nodes := [node for node in nodes if node not in self.daemons.processes]:
      self.say(f"start the daemons {nodes}")
      self.daemons.start(*nodes)

  def start(self, nodes):
    if refusals := self.start_nodes(nodes):
      raise Violation(4, f"the manual was followed, but {refusals}")
    self.start_daemons(nodes)

  def stop(self, nodes, is_crash=False):
    """Stop these machines at the same time."""
    self.say(f"{'kill' if is_crash else 'stop'} the machines {list(nodes)}")
    for table in (self.daemons.processes, self.nodes.processes):
      processes = [table.pop(node) for node in nodes if node in table]
      for process in processes:
        (process.kill if is_crash else process.terminate)()
      for process in processes:
        process.wait(2 * self.patience_s)

  def is_daemon_ready(self, node):
    with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection(self.daemons.address(node), timeout=5)) as connection:
      connection.request("GET", "/readyz")
      return connection.getresponse().status == 200
    return False

  # ---- commands ----

  def spawn(self, *words, lines=(), killed_at_rename=0, stdin=None):
    """Start `quorate`. With `killed_at_rename`, it dies before its rename of that number, as if the machine had lost power."""
    words = list(map(str, words))
    tracer = ["strace", "-o", os.devnull, "-e", f"trace={RENAMES}", "-e", f"inject={RENAMES}:signal=KILL:when={killed_at_rename}"] if killed_at_rename else []
    files = [tempfile.TemporaryFile("w+", errors="replace") for _ in range(3)]
    files[0].writelines(f"{line}\n" for line in lines)
    files[0].seek(0)
    process = subprocess.Popen(cluster.mortal([*tracer, self.nodes.binary("quorate"), *words]), stdin=stdin or files[0], stdout=files[1],
                               stderr=files[2], env=self.nodes.environment(), cwd=self.nodes.directory)
    process.words, process.files = words, files
    return process

  def finish(self, process, is_quiet=False):
    has_hung = False
    try:
      process.wait(2 * self.patience_s)
    except subprocess.TimeoutExpired:
      has_hung = True
      process.kill()
      process.wait()
    texts = []
    for file in process.files:
      with file:
        file.seek(0)
        texts.append(file.read())
    answer, command = Answer(process.returncode, texts[1], texts[1] + texts[2]), f"quorate {shlex.join(process.words)}"
    if has_hung or not is_quiet:
      self.say(f"$ {command}: exit {answer.code}", answer.text)
    if has_hung:
      raise Violation(4, f"'{command}' does not end: {answer.text[-300:]}")
    return answer

  def run(self, *words, is_quiet=False, **options):
    return self.finish(self.spawn(*words, **options), is_quiet)

  def run_together(self, commands):
    """Run several commands at the same time, as on several machines."""
    processes = [self.spawn(*words) for words in commands]
    try:
      return [self.finish(process) for process in processes]
    finally:
      for process in processes:
        process.kill()
        process.wait()

  def ask(self, *words):
    """The JSON that a command prints, or None."""
    with contextlib.suppress(ValueError):
      return json.loads(self.run(*words, "-o", "json", is_quiet=True).out)
    return None

  def status(self):
    return self.ask("status", "--timeout", 2) or {"healthy": False, "problems": ["status prints nothing"], "nodes": [], "groups": []}

  def wait(self, condition, what, delay_s=0):
    """Return the condition's first true value. `delay_s` is a wait that the manual announces. Most conditions start a program, so the pauses grow."""
    start_s = time.monotonic()
    while not (value := condition()):
      waited_s = time.monotonic() - start_s
      if waited_s > delay_s + self.patience_s:
        raise Violation(4, f"not within {delay_s + self.patience_s} s: {what() if callable(what) else what}")
      time.sleep(min(0.1 + waited_s / 4, 1))
    return value
