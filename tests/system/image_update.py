#!/usr/bin/python3
"""The image's quorate-update in a folder, with stand-ins for the machine's commands. image.py runs it on a machine."""

import subprocess
import tempfile
from pathlib import Path

import tap
from tap import equal

MACHINE = """
set -e
mkdir -p efi/loader/entries quorate-new
echo quorate.system=quorate-old | tee cmdline >efi/loader/entries/quorate-old.conf
(cd quorate-new && touch system && sha256sum system >SHA256SUMS)
tar -cf update.tar quorate-new
mount() { :; }
sync() { :; }
systemctl() { if [[ $1 == list-units ]]; then echo quorated@2.service loaded; else echo "called $*"; fi; }
quorate() { echo "called $*"; return "$verdict"; }
"""


def reboots(_):
  """The machine reboots only on request, and only after can-stop has agreed"""
  script = (Path(__file__).resolve().parents[2] / "scripts/appliance/update").read_text(encoding="utf-8")
  script = MACHINE + script.replace("/efi", "efi").replace("/proc/cmdline", "cmdline")
  question = "node can-stop 2 --wait"
  for words, verdict, expected in (([], 0, (0, [])), (["--reboot"], 0, (0, [question, "reboot"])), (["--reboot"], 3, (1, [question]))):
    with tempfile.TemporaryDirectory() as folder:
      done = subprocess.run(["bash", "-c", f"verdict={verdict}{script}", "update", *words, "update.tar"],
                            cwd=folder, capture_output=True, text=True, timeout=60, check=False)
      calls = [line.removeprefix("called ") for line in done.stdout.splitlines() if line.startswith("called ")]
      equal((done.returncode, calls), expected, f"the status and the calls ({done.stderr})")
      equal(Path(folder, "efi/loader/loader.conf").read_text(encoding="utf-8").split()[1], "quorate-new.conf", "the default")


tap.run([reboots])
