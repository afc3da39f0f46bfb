#!/usr/bin/env python3
"""A program without endpoints finds the same cluster and credentials as `quorate`. Each run gets its own environment, home and directory."""

import contextlib
import fcntl
import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

import tap
from cluster import Daemons
from tap import check, equal

EXAMPLE = f"{tap.BUILD}/dataplane/client/append_and_read"
SYSTEM = "/etc/quorate"


@contextlib.contextmanager
def make():
  if os.path.exists(SYSTEM):  # this machine's own cluster must stay out of reach
    if not os.environ.get(tap.PRIVATE):
      raise tap.Skip(f"hiding {SYSTEM} needs a mount namespace")
    subprocess.run(["mount", "-t", "tmpfs", "none", SYSTEM], check=True, timeout=60)
  with tap.small_cluster({"control": {"nodes": "1"}}, nodes=1, logs=("events",), security="required") as nodes, Daemons(nodes) as nodes.daemons:
    nodes.start()
    nodes.daemons.start()
    nodes.leader("events")
    yield nodes


class User:
  def __init__(self, nodes):
    self.nodes, self.home = nodes, Path(tempfile.mkdtemp(dir=nodes.directory))

  def write(self, name, text):
    path = self.home / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o600)
    return str(path)

  def copy_config(self, name):
    path = self.write(name, Path(self.nodes.config).read_text())
    shutil.copy(self.nodes.key_file, os.path.dirname(path))
    return path

  def contexts(self, used):
    self.write(".config/quorate/contexts.ini", f"use = {used}\n[near]\nendpoints = {self.nodes.endpoints()}\ncluster = {self.nodes.name}\n"
                                               f"[filed]\nconfig = {self.nodes.config}\n[broken]\nconfig = {self.home}/of-the-context.ini\n")

  def run(self, *words, **environment):
    return subprocess.run(words, env={"HOME": str(self.home), **environment}, cwd=self.home, input="one\n", capture_output=True, text=True, timeout=120)

  def both(self, **environment):
    return [self.run(self.nodes.binary("quorate"), "append", "events", **environment), self.run(EXAMPLE, **environment)]

  def appends(self, **environment):
    for done in self.both(**environment):
      equal(done.returncode, 0, f"the status of {done.args[0]}, which said {done.stderr!r}")

  def fails(self, cause, **environment):
    for done in self.both(**environment):
      check(done.returncode != 0 and cause in done.stderr, f"{done.args[0]} does not fail with {cause!r}: {done.stderr!r}")


def credentials(nodes, role):
  name = f"{role}-{os.urandom(4).hex()}"
  secret = json.loads(nodes.quorate("client", "create", name, "--role", role, "-o", "json").stdout)["secret"]
  return f"client_id = {name}\nclient_secret = {secret}\n"


def nothing(nodes):
  """Without a cluster, the reason lists the places and the next step"""
  user = User(nodes)
  user.copy_config(".local/state/quorate/dev/quorate.ini")  # of a `quorate dev` that has ended
  no_daemon = user.write("secret", credentials(nodes, "admin"))
  for done in (user.run(EXAMPLE), user.run(EXAMPLE, QUORATE_CREDENTIALS=no_daemon), user.run(f"{tap.BUILD}/dataplane/client/greeter")):
    equal(done.returncode, 1, "the status")
    for words in ("QUORATE_CONFIG", "QUORATE_CONTEXT", "./quorate.ini", f"{SYSTEM}/quorate.ini", "Start 'quorate dev'", "cluster's name\n"):
      check(words in done.stderr, f"{done.stderr!r} lacks {words!r}")


def order(nodes):
  """Each place works, and takes precedence over those before it"""
  user = User(nodes)
  with open(user.copy_config(".local/state/quorate/dev/quorate.ini"), "a") as running:
    fcntl.lockf(running, fcntl.LOCK_EX)
    user.appends()
    user.contexts("broken")
    user.fails("of-the-context.ini")
  for context in ("near", "filed"):
    user.contexts(context)
    user.appends()
  user.write("quorate.ini", "[cluster]\ncolour = red\n")
  user.fails("./quorate.ini:2: unknown key 'colour'")
  user.appends(QUORATE_CONFIG=nodes.config)
  user.fails("of-the-context.ini", QUORATE_CONFIG=nodes.config, QUORATE_CONTEXT="broken")
  user.fails("no context 'absent'", QUORATE_CONTEXT="absent")
  user.appends(QUORATE_CONTEXT="near")
  user.contexts("broken")
  user.copy_config("quorate.ini")
  user.appends()


def login_before_key(nodes):
  """A login limits a program that could read the key, and named credentials replace the login"""
  user = User(nodes)
  user.copy_config("quorate.ini")
  user.write(f".config/quorate/credentials/{nodes.name}", credentials(nodes, "reader"))
  user.fails("not permitted")
  user.appends(QUORATE_CREDENTIALS=user.write("named", credentials(nodes, "admin")))


def key_of_the_file(nodes):
  """The configuration's key comes before the local node's ticket, and a refusal names the file"""
  user = User(nodes)
  user.copy_config("quorate.ini")
  user.write(os.path.basename(nodes.key_file), f"{tap.cluster.new_key()}\n")
  said = user.run(EXAMPLE).stderr
  check("lack the key" in said and f"(cluster '{nodes.name}', chosen by ./quorate.ini)" in said, said)


def daemon_only(nodes):
  """A control daemon is enough, but a configuration comes first"""
  user, secret, api = User(nodes), credentials(nodes, "admin"), f"http://{nodes.daemons.address(1)}"
  named = user.write("named", f"{secret}api = {api}\n")
  user.appends(QUORATE_CREDENTIALS=named)
  user.appends(QUORATE_CREDENTIALS=user.write("bare", secret), QUORATE_API=api)
  user.write("quorate.ini", "nonsense\n")
  user.fails("./quorate.ini:1", QUORATE_CREDENTIALS=named)


def named_cluster(nodes):
  """A program that names a cluster gets no other"""
  user = User(nodes)
  user.copy_config("quorate.ini")
  paths = {"PYTHONPATH": f"{tap.SOURCE}/dataplane/client/python", "LD_LIBRARY_PATH": f"{tap.BUILD}/dataplane/client", "PYTHONDONTWRITEBYTECODE": "1"}
  program = ["/usr/bin/python3", "-c", "import quorate, sys; quorate.Client(cluster=sys.argv[1]).close()"]
  equal(user.run(*program, nodes.name, **paths).stderr, "", "the errors with the right name")
  check(f"describes cluster '{nodes.name}', not 'other'" in user.run(*program, "other", **paths).stderr, "another name is accepted")
  (user.home / "quorate.ini").unlink()
  user.contexts("near")
  equal(user.run(*program, nodes.name, **paths).stderr, "", "the errors with the right name and a context")
  check("the context 'near' describes" in user.run(*program, "other", **paths).stderr, "a context of another cluster is accepted")


if __name__ == "__main__":
  tap.keep_mounts_private()
  tap.run([nothing, order, login_before_key, key_of_the_file, daemon_only, named_cluster], make)
