#!/usr/bin/env python3
"""`quorate setup --encrypt` on the emulated Debian of setup_machine.py, with a TPM from swtpm.

The tests follow each other on one machine, which boots three times, so CI has no time for them.
"""

import contextlib
import os
import re
import shutil
import subprocess
import tempfile

import tap  # first: it makes scripts/ importable
import setup_machine
from cluster import mortal, wait_for
from setup_machine import BOOT_S, DISK, SWAP, reboot, refused
from tap import Skip, check, equal

SETUP = f"quorate setup --yes --disk {DISK}"
RECORD = "a-record-that-no-thief-may-read"


def encrypt(guest, options):
  said = guest.run(f"{SETUP} --encrypt {options}", BOOT_S)
  tap.diag(said)
  guest.write("/root/recovery", re.search(r"^(\w{8}-){7}\w{8}\n", said, re.MULTILINE)[0].encode())


def key_file(guest):
  """A key file unlocks the disk at a boot, and again after --undo"""
  encrypt(guest, "--unlock file")
  equal(guest.run("echo kept >/var/lib/quorate/file; stat -c %a /etc/cryptsetup-keys.d/*"), "600\n", "the key file's mode")
  reboot(guest)
  equal(guest.run("cat /var/lib/quorate/file"), "kept\n", "the data")
  guest.run("quorate setup --undo --yes", BOOT_S)
  equal(guest.run("ls /dev/mapper; find /etc/systemd /etc/crypttab -name '*quorate*' -o -name crypttab 2>&-; true"), "control\n", "what --undo leaves")
  guest.run(f"{SETUP} && grep kept /var/lib/quorate/file && quorate setup --undo --yes", BOOT_S)


def tpm(guest):
  """The TPM unlocks the disk at a boot, the node has its record, and a second setup changes nothing"""
  encrypt(guest, f"--erase {DISK}")
  guest.run("mkdir /etc/quorate && ! grep -rf /root/recovery /etc/cryptsetup-keys.d")
  guest.write("/etc/quorate/quorate.ini", setup_machine.PLAIN_CONFIG.encode())
  guest.run(f"systemctl enable --now quorated@1 && echo {RECORD} | quorate --timeout 300 append events", BOOT_S)
  reboot(guest)
  equal(guest.run("quorate --timeout 300 read events", BOOT_S), f"{RECORD}\n", "the log")
  check("Nothing to change." in (said := guest.run(f"{SETUP} --encrypt --erase {DISK}", BOOT_S)), said)
  check("no_read_workqueue no_write_workqueue" in (said := guest.run("cryptsetup status /dev/mapper/quorate-*")), said)


def secrecy(guest):
  """The record is in the node's files but not on the raw disk, and the doctor tells data from swap"""
  guest.run(f"systemctl stop quorated@1 && grep -rq {RECORD} /var/lib/quorate && sync", BOOT_S)
  equal(subprocess.run(["grep", "-qF", RECORD, guest.data_disk], check=False, timeout=BOOT_S).returncode, 1, "the search of the disk")
  said = guest.ask(f"mkswap {SWAP}; swapon {SWAP}; quorate doctor", BOOT_S)[1]
  check(all(re.search(line, said) for line in ("ok +encryption +dm-crypt", "ok +swap +not encrypted", "blocks +vd")), said)


def recovery(guest):
  """With a cleared TPM the disk stays locked, until the recovery key enrolls the TPM again, or a key file"""
  guest.run("systemctl stop quorate-unlock && tpm2_clear --tcti device:/dev/tpmrm0 && ! systemctl start quorate-unlock", BOOT_S)
  check("locked or missing" in (said := guest.ask("quorate doctor", BOOT_S)[1]), said)
  refused(guest, f"--disk {DISK} --encrypt --erase {DISK}", "the TPM does not unlock it")
  refused(guest, f"--disk {DISK} --recovery-key /etc/fstab", "does not hold the recovery key")
  for unlock in ("tpm", "file"):
    guest.run(f"cat /root/recovery | {SETUP} --recovery-key /dev/stdin --unlock {unlock}", BOOT_S)
    guest.run(f"grep -rq {RECORD} /var/lib/quorate && systemctl stop var-lib-quorate.mount", BOOT_S)


@contextlib.contextmanager
def new_machine():
  if not shutil.which("swtpm"):
    raise Skip("needs swtpm")
  with tempfile.TemporaryDirectory() as state:
    socket = f"{state}/socket"
    with subprocess.Popen(mortal(["swtpm", "socket", "--tpm2", "--tpmstate", f"dir={state}", "--ctrl", f"type=unixio,path={socket}"])) as swtpm:
      try:
        wait_for(lambda: os.path.exists(socket), 60, "the TPM")
        with setup_machine.new_machine("-chardev", f"socket,id=swtpm,path={socket}", "-tpmdev", "emulator,id=tpm,chardev=swtpm",
                                       "-device", "tpm-tis,tpmdev=tpm") as guest:
          yield guest
      finally:
        swtpm.kill()


if __name__ == "__main__":
  setup_machine.prepare()
  tap.run([key_file, tpm, secrecy, recovery], new_machine)
