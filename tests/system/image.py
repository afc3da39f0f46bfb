#!/usr/bin/env python3
"""Copies of the image boot in QEMU, form a cluster, take an update, and replace one of their number.

Usage, as root, after scripts/image: tests/system/image.py [DIRECTORY]     default: build-image/
The tests follow each other. Emulation makes them too slow for CI. The network is that of lab.py, in a namespace of this test.
"""

import contextlib
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

import tap  # first: it makes scripts/ importable
import lab
import machine
import metal
from cluster import Problem, mortal, wait_for
from debian import output
from tap import BUILD, SOURCE, Skip, check, equal

IMAGES = Path(sys.argv[1] if len(sys.argv) > 1 else f"{SOURCE}/build-image")
FIRMWARE = "/usr/share/OVMF/OVMF_CODE_4M.fd"
QUICK_WORDS = "mitigations=off cryptomgr.notests tsc=reliable no_timer_check"  # They shorten an emulated boot.
PATIENCE_S = 900
PASSWORD = "a password"


class Appliance:
  """A machine with a copy of the image on its disk, and `settings` as its quorate.conf. With `spare`, a card that leads nowhere is its first, and
  it has an empty second disk."""

  def __init__(self, site, number, settings, spare=False):
    self.site, self.address = site, f"{lab.CLIENTS}.{number}"
    self.disk, self.console, self.keyboard = (site.directory / f"{number}.{kind}" for kind in ("img", "console", "socket"))
    self.devices = metal.plug_in(f"tap{number}", "qclients", f"virtio-net-pci,addr=6,mac=52:54:00:00:00:0{number}")
    if spare:
      output("truncate", "--size=4G", f"{self.disk}.spare")
      self.devices += ["-device", "virtio-net-pci,addr=5,romfile=", "-drive", f"if=virtio,format=raw,cache=unsafe,file={self.disk}.spare"]
    output("cp", "--sparse=always", IMAGES / "quorate.img", self.disk)
    os.truncate(self.disk, 4 << 30)
    entry = output("mdir", "-b", "-i", f"{self.disk}@@1M", "::loader/entries").strip()
    self.put(entry, f"{output('mtype', '-i', f'{self.disk}@@1M', entry)}options {QUICK_WORDS}\n".encode())
    text = f"hostname = node{number}\nnetwork = {self.address}/24\nssh_key = {site.public_key}\n{settings}\n"
    as_notepad_saves = text.replace("\n", "\r\n").encode("utf-8-sig")
    self.put("::quorate.conf", as_notepad_saves)
    self.process = None
    self.power_on()
    site.cleanup.callback(self.power_off)

  def put(self, name, content):
    subprocess.run(["mcopy", "-o", "-i", f"{self.disk}@@1M", "-", name], input=content, check=True, timeout=60)

  def power_on(self):
    self.console.write_bytes(b"")
    self.seen = 0
    command = [machine.QEMU, "-nodefaults", "-display", "none", "-accel", "tcg", "-machine", "q35", "-cpu", "Westmere", "-m", "1536",
               "-drive", f"if=pflash,format=raw,readonly=on,file={FIRMWARE}", "-drive", f"if=virtio,format=raw,cache=unsafe,file={self.disk}",
               "-chardev", f"socket,id=console,path={self.keyboard},server=on,wait=off,logfile={self.console}", "-serial", "chardev:console", *self.devices]
    self.process = subprocess.Popen(mortal(command), stdin=subprocess.DEVNULL)

  def power_off(self):
    self.process.kill()
    self.process.wait(60)

  def shows(self, pattern):
    """Wait until the console shows this, after what it showed last."""
    def find():
      check(self.process.poll() is None, "QEMU has ended")
      return re.compile(pattern.encode(), re.S).search(self.console.read_bytes(), self.seen)
    try:
      self.seen = wait_for(find, PATIENCE_S, pattern).end()
    except Problem as problem:
      raise Problem(f"{problem}; the console: {self.console.read_bytes()[-2000:]}") from None

  def answer(self, *dialog):
    """Type each reply after its prompt. QEMU holds the console back while a client does not read, so each reply has a connection of its own."""
    for prompt, reply in dialog:
      self.shows(prompt)
      with socket.socket(socket.AF_UNIX) as keyboard:
        keyboard.connect(str(self.keyboard))
        keyboard.sendall(f"{reply}\r".encode())
        self.shows("\n")

  def run(self, script, stdin=b"", status=0):
    command = ["ssh", "-F", "none", "-i", self.site.directory / "key", "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=accept-new", "-o", "LogLevel=ERROR",
               "-o", f"UserKnownHostsFile={self.site.directory}/hosts", f"root@{self.address}", f"set -e; {script}"]
    done = subprocess.run(command, input=stdin, check=False, timeout=PATIENCE_S, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    equal(done.returncode, status, f"{script}: {done.stdout.decode(errors='replace')}")
    return done.stdout.decode().strip()

  def invite(self):
    """The address to join at, and the code."""
    return re.search(r"quorate node join (\S+) --code (\S+)", self.run("quorate node invite --life 1h --timeout 300")).groups()


class Site:
  def __init__(self, cleanup):
    self.cleanup = cleanup
    self.directory = Path(cleanup.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp")))
    output("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.directory / "key")
    self.public_key = (self.directory / "key.pub").read_text().strip()
    self.machines = {}
    self.records = []

  def client(self, *words, stdin=""):
    """The command line on a machine outside, with copies of the second machine's configuration and key."""
    command = [f"{BUILD}/control/quorate", "--config", self.directory / "quorate.ini", "--timeout", "300", *words]
    return subprocess.run(command, input=stdin, check=True, timeout=PATIENCE_S, stdout=subprocess.PIPE, text=True).stdout

  def append_and_check(self):
    more = [str(number) for number in range(len(self.records), len(self.records) + 1000)]
    self.client("append", "events", stdin="\n".join(more) + "\n")
    self.records += more
    equal(self.client("read", "events").split(), self.records, "the log")

  def voters(self):
    rows = [line.split(",") for line in self.client("member", "list", "-o", "csv").splitlines()]
    return {log: [row[2] for row in rows if row[0] == log and row[3] == "voter"] for log in ("_control", "events")}


@contextlib.contextmanager
def make_site():
  if not os.environ.get(lab.INSIDE) or not shutil.which(machine.QEMU) or not (IMAGES / "quorate.img").exists():
    raise Skip(f"needs root, and the image of scripts/image in {IMAGES}")
  metal.make_networks()
  with contextlib.ExitStack() as cleanup:
    yield Site(cleanup)


def the_image_is_small():
  """The compressed image has less than 400 MiB"""
  size_mib = (IMAGES / "quorate.img.zst").stat().st_size >> 20
  tap.diag(f"{size_mib} MiB")
  check(size_mib < 400, "it is too large")


def three_copies_form_a_cluster(site):
  """One copy founds a cluster and two join it, unattended; each console shows the nodes, and a client outside appends"""
  first = site.machines[1] = Appliance(site, 1, "cluster = plant\nset = dataplane.election_timeout_ms=5000 dataplane.idle=thrifty")
  first.shows(f"{first.address}/24.*The cluster is healthy.*node1 login")
  for number in (2, 3):
    site.machines[number] = Appliance(site, number, "join = {}\ncode = {}\ninterface = 52:54:00:00:00:0{}".format(*first.invite(), number), spare=True)
    site.machines[number].shows(rf"{number} +{site.machines[number].address}:7100 +up")
  for name in ("quorate.ini", "cluster.key"):
    (site.directory / name).touch(0o600)
    (site.directory / name).write_text(site.machines[2].run(f"cat /etc/quorate/{name}") + "\n")
  site.append_and_check()
  wait_for(lambda: "running" not in first.run("quorate operation list"), 600, "the end of the rebalance")
  equal(site.voters(), dict.fromkeys(("_control", "events"), ["1", "2", "3"]), "the voters")
  equal(first.run("systemctl --failed --no-legend"), "", "units that failed")


def copies_share_no_secret(site):
  """The image holds no key, password or identity, and each copy draws its own"""
  secrets = [one.run("cat /etc/machine-id /etc/ssh/ssh_host_*_key.pub; findmnt -no UUID /data").splitlines() for one in site.machines.values()]
  equal(len({line for lines in secrets for line in lines}), 9, f"different values: {secrets}")
  found = site.machines[1].run("""mkdir /tmp/image; mount --bind / /tmp/image; cd /tmp/image
                                  find etc var root -type f -size +0 -regex '.*\\(key\\|seed\\|machine-id\\|secret\\)'; cut -d: -f2 etc/shadow | sort -u""")
  check(set(found.split()) <= {"*", "!", "!*"}, f"in the image: {found}")


def an_update_keeps_the_data(site):
  """A damaged update changes nothing; a whole one runs after a power cut, with the node's data and settings"""
  second = site.machines[2]
  update = (IMAGES / "quorate-update.tar").read_bytes()
  name = update[:100].partition(b"/")[0].decode()
  second.run("cat >/root/same.tar", stdin=update)
  check("already running" in second.run("quorate-update /root/same.tar", status=1), "the running system")
  second.run(f"cd /root; tar -xf same.tar; rm same.tar; mv {name} quorate-next; tar -cf next.tar quorate-next")
  second.run("cd /root; truncate -s 1M quorate-next/system; tar -cf damaged.tar quorate-next")
  check("stays the default" in second.run("quorate-update /root/damaged.tar", status=1), "a damaged update")
  second.run("quorate-update /root/next.tar")
  second.power_off()
  site.append_and_check()
  second.power_on()
  second.shows("quorate-next.*The cluster is healthy.*node2 login")
  check(QUICK_WORDS in second.run("cat /proc/cmdline"), "the added words of the boot entry are gone")
  second.run("quorate member transfer events 2")
  site.append_and_check()


def the_records_move_to_another_disk(site):
  """The manual's commands move a node's records, and the node does not start after a power cut halfway"""
  third = site.machines[3]
  section = Path(SOURCE, "docs/operations/setup.md").read_text(encoding="utf-8").partition("## Move a node's records")[2]
  put_aside, copy = section.split("```")[1:4:2]
  third.run(f"touch /var/lib/quorate/marker; {put_aside} sync")
  third.power_off()
  third.power_on()
  third.shows("not healthy.*node3 login")
  check("masked" in third.run("systemctl start quorated@3", status=1), "a start without the records")
  equal(third.run("ls -A /var/lib/quorate"), "", "new files")
  third.run(copy.replace("/dev/nvme1n1", "/dev/vdb --yes").replace("reboot", "sync"))
  third.power_off()
  third.power_on()
  third.shows("The cluster is healthy.*node3 login")
  equal(third.run("findmnt -no SOURCE --target /var/lib/quorate/marker"), "/dev/vdb", "the disk of the moved files")
  site.append_and_check()


def a_fourth_replaces_the_first(site):
  """After the first machine's loss, a fourth fails to join there, joins through the dialog despite a mistyped code and a stray key, and takes its place"""
  site.machines[1].power_off()
  seed, code = site.machines[2].invite()
  fourth = Appliance(site, 4, f"join = {lab.CLIENTS}.1:7180\ncode = {code}")
  fourth.shows("no control daemon answers at .*firewalls pass the TCP port")
  kept = [(prompt, "") for prompt in ("Press Enter", r"name \[node4", "The interface", "or dhcp", "router", "second card", "rack", "'ssh_key'")]
  fourth.answer(*kept, ("To join", seed), ("The code", code[:-1] + "01"[code[-1] == "0"]), ("New password", PASSWORD), ("Retype", PASSWORD))
  fourth.shows("mistyped")
  leave_key = "touch /etc/quorate/cluster.key; exit"  # A power cut during a join can leave only the key.
  fourth.answer(("type login", "login"), ("node4 login", "root"), ("Password", PASSWORD), ("root@node4", leave_key))
  fourth.answer(*kept, ("To join", ""), ("The code", code), ("New password", PASSWORD), ("Retype", PASSWORD))
  fourth.shows("is node 4")
  site.machines[2].run("quorate node drain 1 --yes --timeout 300; quorate node remove 1 --timeout 300")
  equal(site.voters(), dict.fromkeys(("_control", "events"), ["2", "3", "4"]), "the voters")
  fourth.answer(("The cluster is healthy.*node4 login", "root"), ("Password", PASSWORD), ("root@node4", "quorate read events --last 1"))
  fourth.shows(site.records[-1])
  equal(fourth.run("systemctl --failed --no-legend"), "", "units that failed")
  site.machines[3].power_off()
  site.append_and_check()


if __name__ == "__main__":
  lab.enter_network()
  tap.run([the_image_is_small, three_copies_form_a_cluster, copies_share_no_secret, an_update_keeps_the_data,
           the_records_move_to_another_disk, a_fourth_replaces_the_first], make_site)
