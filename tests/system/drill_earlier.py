"""Where the manual of 0.5.0 differs, so that the drill can also test that release."""

import re
import shutil
import subprocess

import tap

IS_TESTED = "--control-log" not in subprocess.run([f"{tap.BUILD}/control/quorate", "recover", "--help"], capture_output=True, text=True, check=True).stdout


def rename_keys(name):
  return {} if IS_TESTED else {"renamed_from": name}


def is_recovered(answer):
  return IS_TESTED and "recovered already" in answer.text


def replace_missing_logs(operator, survivors, warning):
  site, doomed = operator.site, set()
  for name in re.findall(r"([\w.]+)(?:/\d+)?[:,] (?:MISSING|NO ENTRY OF IT IS LEFT)", warning) if IS_TESTED else ():
    if name == "_control":
      site.file["control"]["nodes"] = ",".join(map(str, survivors))
    elif f"log {name}" in site.file:
      site.file[f"log {name}"]["replicas"] = ",".join(map(str, survivors))
      site.file[f"log {name}"].pop("standby", None)
    elif not name.startswith("_"):
      doomed.add(name)
    site.save()
  for name in sorted(doomed):
    site.start(survivors)
    site.wait(lambda: re.search("was deleted|no log", site.run("log", "delete", name, "--force", "--unchecked", "--yes").text), f"deleting '{name}'")
    operator.model.logs.pop(name, None)


def recover_control_log(operator, files):
  site = operator.site
  if not IS_TESTED:
    return False
  for node in site.members()[:3] if files else ():
    site.run("restore", *files, site.path("restored"), "--node", node, "--group", 0)
    shutil.move(site.path("restored/group-00000000"), site.nodes.data(node))
    shutil.rmtree(site.path("restored"))
  site.start(site.members())
  operator.wait_daemons()
  for name in operator.model.created():
    site.run("log", "create", name, "--adopt")
  for name in {"orders", "users", "clicks"} - set(operator.model.logs):
    site.run("log", "delete", name, "--yes")
  return True
