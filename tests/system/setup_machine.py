#!/usr/bin/env python3
"""`quorate setup` on an emulated Debian that boots through GRUB and systemd, with an IOMMU, two cards and spare disks.

The tests follow each other on one machine, which boots six times, so CI has no time for them. The first run also downloads the system
into the build directory. The networks are those of metal.py, in a namespace of this test.
"""

import contextlib
import os
import platform
import re
import shutil
import struct
import subprocess
import tempfile
from pathlib import Path

import tap  # first: it makes scripts/ importable
import debian
import lab
import machine
import metal
import rootfs
from cluster import Problem, wait_for
from debian import output
from tap import BUILD, SOURCE, Skip, check, equal

CACHE = Path(BUILD, "setup-machine")
SYSTEM = CACHE / "system-3"  # count up when its contents change
BOOT_S = 600
ADDRESS, CARD_ADDRESS = f"{lab.CLIENTS}.1", f"{lab.DATA}.1"
DISK, SWAP = "/dev/disk/by-id/virtio-data", "/dev/disk/by-id/virtio-swap"
LEFT, RIGHT = "/dev/disk/by-id/virtio-left", "/dev/disk/by-id/virtio-right"
STRIPE = f"quorate setup --yes --disk {LEFT},{RIGHT}"
SETUP = f"quorate setup --yes --device {metal.NIC} --cpus 1 --huge-pages 400M --disk {DISK} --erase {DISK}"
UNITS = "quorated@1 quorate-controld@1"
WORDS = f"{machine.WORDS} mitigations=off cryptomgr.notests net.ifnames=0 intel_iommu=off"
DRIVER = f"basename $(readlink /sys/bus/pci/devices/{metal.NIC}/driver)"
LOGIN, SPARE = "ls /sys/bus/pci/devices/0000:00:03.0/virtio*/net", f"ls /sys/bus/pci/devices/{metal.NIC}/net"  # print the interfaces
FILES = "find /etc -type f -o -type l | sort"

PACKAGES = "linux-image-cloud-amd64 initramfs-tools grub2-common grub-pc-bin systemd-sysv udev kmod busybox e2fsprogs cryptsetup-bin tpm2-tools mdadm"
# GRUB's first menu is written by hand, because update-grub needs the real disk.
INSTALL = f"""
mkdir -p /boot/grub; cp -r /usr/lib/grub/i386-pc /boot/grub/
grub-mkimage -O i386-pc -p '(hd0,msdos1)/boot/grub' -o /boot/core.img biosdisk part_msdos ext2
printf 'linux /vmlinuz root=LABEL=root {WORDS}\\ninitrd /initrd.img\\nboot\\n' >/boot/grub/grub.cfg
printf 'GRUB_TIMEOUT=0\\nGRUB_TERMINAL=console\\nGRUB_CMDLINE_LINUX="{WORDS}"\\n' >/etc/default/grub
echo 'LABEL=root / ext4 defaults 0 0' >/etc/fstab
cd /etc/systemd
printf '[Manager]\\nDefaultTimeoutStartSec={BOOT_S}\\nDefaultDeviceTimeoutSec={BOOT_S}\\n' >system.conf
cat >system/test-shell.service <<'END'
[Service]
ExecStartPre=sh -ec 'modprobe virtio_net; card=$$({LOGIN}); ip addr add {ADDRESS}/24 dev $$card; ip link set $$card up'
ExecStartPre=ip route add default via {lab.CLIENTS}.254
ExecStart=busybox nc -ll -p {machine.SHELL_PORT} -e /bin/sh
END
ln -sf ../test-shell.service system/multi-user.target.wants/
# Each program costs a second under emulation.
mkdir -p system-generators
for name in $(ls /lib/systemd/system-generators | grep -v fstab); do ln -sf /dev/null system-generators/$name; done
for name in getty.target modprobe@.service e2scrub_reap.service ldconfig.service systemd-journal-catalog-update.service; do ln -sf /dev/null system/$name; done
"""
CONFIG = f"""
[cluster]
name = metal
profile = bare-metal
[control]
nodes = 1
[dataplane]
cores = 1
lcore_list = 1
idle = adaptive
[storage]
segment = 2M
stride = 1M
window = 4M
entry_max = 256K
record_max = 256K
[node 1]
data = /var/lib/quorate/1
host = {ADDRESS}:7100
device = {metal.NIC}
address = {CARD_ADDRESS}/24
[log events]
"""
PLAIN_CONFIG = re.sub(r"(profile|lcore_list|device|address) = .*\n", "", CONFIG).replace("adaptive", "thrifty")  # without a card


def fetch_system():
  """Debian's part of the machine, once. It is of this machine's release, whose libraries the programs need."""
  if SYSTEM.exists():
    return
  debian.bootstrap(CACHE, platform.freedesktop_os_release().get("VERSION_CODENAME", "bookworm"))
  with debian.Machine(CACHE) as container:
    container.apt("update")
    container.apt(f"install {PACKAGES} '?exact-name(systemd-cryptsetup)'")  # part of systemd before Debian 13
    container.run(INSTALL)
    output("cp", "-ax", f"/proc/{container.init}/root/.", container.directory / "copy")
    (container.directory / "copy").rename(SYSTEM)


class Folder:
  """Takes files as rootfs.Archive does. What the system already has stays."""

  def __init__(self, root):
    self.root = root

  def link(self, name, target):
    (self.root / name).parent.mkdir(parents=True, exist_ok=True)
    (self.root / name).symlink_to(target)

  def copy(self, path, name=None):
    target = self.root / (name or path.lstrip("/"))
    if not os.path.lexists(target):
      target.parent.mkdir(parents=True, exist_ok=True)
      shutil.copy(path, target)


def write_disk(path, root):
  """A bootable disk: the system, and this build below /usr/local."""
  output("cp", "-al", SYSTEM, root)
  folder = Folder(root)
  programs = [f"{BUILD}/{name}" for name in (*rootfs.PROGRAMS, "control/quorate-controld")]
  for program in programs:
    folder.copy(program, f"usr/local/bin/{Path(program).name}")
  for unit in Path(BUILD, "scripts/systemd").glob("*.service"):
    folder.copy(unit, f"usr/local/lib/systemd/system/{unit.name}")
  folder.copy(f"{SOURCE}/scripts/systemd/quorate.conf", "usr/local/lib/sysusers.d/quorate.conf")
  folder.copy(f"{SOURCE}/scripts/installed/tmpfiles.conf", "usr/local/lib/tmpfiles.d/quorate.conf")
  rootfs.add_libraries(folder, [*programs, *rootfs.add_drivers(folder), f"/{rootfs.LIBRARIES}/libcurl-gnutls.so.4"])
  folder.copy(f"/{rootfs.LIBRARIES}/libcurl-gnutls.so.4")
  start, sectors = 2048, 4 << 20
  with open(path, "wb") as disk:
    partition = struct.pack("<B3xB3xII", 0x80, 0x83, start, sectors)
    disk.write((root / "boot/grub/i386-pc/boot.img").read_bytes()[:446] + partition.ljust(64, b"\0") + b"\x55\xaa")
    disk.write((root / "boot/core.img").read_bytes())
    disk.truncate((start + sectors) * 512)
  output("mkfs.ext4", "-q", "-F", "-L", "root", "-E", f"nodiscard,offset={start * 512}", "-d", root, path, f"{sectors // 2}k")


def spare_disk(directory, name, slot, gibibytes=4):
  """The firmware boots from the disk in the lowest slot."""
  with open(f"{directory}/{name}", "wb") as disk:
    disk.truncate(gibibytes << 30)
  return ["-drive", f"file={directory}/{name},format=raw,if=none,id={name},cache=unsafe",
          "-device", f"virtio-blk-pci,drive={name},serial={name},addr={slot}"]


def boot_id(guest):
  with contextlib.suppress(Problem):
    return guest.run("cat /proc/sys/kernel/random/boot_id", 5)
  return None


def await_boot(guest, earlier=None):
  try:
    wait_for(lambda: boot_id(guest) not in (None, earlier), BOOT_S, "a boot")
  except Problem as problem:
    raise Problem(f"{problem}: {guest.printed()[-2000:]}") from None
  state = guest.ask("systemctl is-system-running --wait || { systemctl --failed; journalctl -b -n 40 -u 'quorate*'; }", BOOT_S)[1]
  equal(state, "running\n", "the system")


def reboot(guest):
  earlier = guest.run("cat /proc/sys/kernel/random/boot_id")
  with contextlib.suppress(Problem):  # the shell can end before it answers
    guest.ask("systemctl reboot", 10)
  await_boot(guest, earlier)


def refused(guest, options, reason):
  status, said = guest.ask(f"quorate setup --yes {options}", BOOT_S)
  check(status == 1 and reason in said, f"{options}: exit {status}: {said}")


def client(*words, stdin=""):
  """The command line, from outside and through the card."""
  command = [f"{BUILD}/control/quorate", "--cluster", "metal", "--endpoints", f"{CARD_ADDRESS}:7100", "--timeout", "60", *words]
  return subprocess.run(command, input=stdin, check=True, timeout=120, stdout=subprocess.PIPE, text=True).stdout


def swap_disks(guest):
  """A power cut, after which the striped disks have each other's names."""
  names = guest.run(f"sync; realpath {LEFT} {RIGHT}", BOOT_S).split()
  guest.kill()
  guest.devices = [re.sub(r"addr=([89])$", lambda slot: f"addr={17 - int(slot[1])}", word) for word in guest.devices]
  guest.power_on()
  await_boot(guest)
  equal(guest.run(f"realpath {RIGHT} {LEFT}").split(), names, "the disks' names")


def check_members(guest, *lines):
  said = guest.ask("quorate doctor --dir /var/lib/quorate", BOOT_S)[1]
  members = [f"{name} +{Path(disk).name}:" for disk in guest.run(f"realpath {LEFT} {RIGHT}").split() for name in ("write cache", "rotation", "scheduler")]
  check(all(re.search(line, said) for line in (r"ok +array +md\d+: raid0 of 2 disks", *members, *lines)), said)


def stripes(guest):
  """A node on two unequal disks has its record after they and the host change names, and the bundle has its journal"""
  said = guest.run(STRIPE, BOOT_S)
  tap.diag(said)
  check("differ in size" in said and int(guest.run("df --output=size -BM /var/lib/quorate | tr -cd 0-9")) > 8500, said)
  guest.run("mkdir /etc/quorate; echo renamed >/etc/hostname")
  guest.write("/etc/quorate/quorate.ini", PLAIN_CONFIG.encode())
  guest.run("systemctl enable --now quorated@1 && echo striped | quorate --timeout 300 append events", BOOT_S)
  swap_disks(guest)
  equal(guest.run("quorate --timeout 300 read events", BOOT_S), "striped\n", "the log")
  check("Nothing to change." in (said := guest.run(f"{STRIPE} --erase {RIGHT},{LEFT}", BOOT_S)), said)
  check_members(guest)
  said = guest.run("quorate doctor --bundle /root/help.tar.gz --timeout 300 && tar -xOf /root/help.tar.gz --wildcards '*/journal.txt' '*/disks.txt'", BOOT_S)
  check("quorated[" in said and "raid0" in said and not re.search(r"(journal|units|space|addresses)\.txt:", said), said)


def frozen_stripes(guest):
  """The bundle ends although the data disk hangs, and no signal ends the processes that wait for it"""
  guest.run("systemctl disable --now quorated@1 && fsfreeze --freeze /var/lib/quorate", BOOT_S)
  status, said = guest.ask("quorate doctor --bundle /var/lib/quorate/help.tar.gz --timeout 10", BOOT_S)
  guest.run("fsfreeze --unfreeze /var/lib/quorate", BOOT_S)
  check(status == 1 and "doctor.txt: not finished" in said and "was not written in time" in said, said)


def lost_stripe(guest):
  """After the loss of one disk, the doctor says so, and setup erases the other only after --undo; the new array is encrypted"""
  guest.run("systemctl stop var-lib-quorate.mount && mdadm --stop --scan", BOOT_S)
  refused(guest, f"--disk {LEFT},{RIGHT} --erase {LEFT},{RIGHT}", "form no running array")
  guest.run("mdadm --assemble --scan && udevadm wait --timeout=300 /dev/disk/by-label/quorate && udevadm settle && mdadm --stop --scan", BOOT_S)
  guest.run(f"dd if=/dev/zero of={RIGHT} bs=1M count=1 conv=fsync && udevadm trigger --settle $(realpath {LEFT})", BOOT_S)
  check("an array lacks a disk" in (said := guest.ask("quorate doctor", BOOT_S)[1]), said)
  refused(guest, f"--disk {LEFT},{RIGHT} --erase {LEFT}", "holds this node's records")
  tap.diag(guest.run(f"quorate setup --undo --yes && {STRIPE} --erase {LEFT} --encrypt && echo kept >/var/lib/quorate/file", BOOT_S))
  swap_disks(guest)
  equal(guest.run("ls /var/lib/quorate; cat /var/lib/quorate/file").split(), ["file", "lost+found", "kept"], "the new array")
  check("Nothing to change." in (said := guest.run(f"{STRIPE} --encrypt --erase {LEFT},{RIGHT}", BOOT_S)), said)
  check_members(guest, "ok +encryption +dm-crypt")
  guest.run("quorate setup --undo --yes && rm -r /etc/quorate", BOOT_S)


def refusals(guest):
  """It refuses the card of the default route, a card with an address or in a bridge, and disks in use or with content"""
  guest.files = guest.run(FILES)
  card = guest.run(SPARE).strip()
  refused(guest, f"--device $({LOGIN})", "carries a default route")
  guest.run(f"ip link set {card} up; ip route add default dev {card} table 7")
  refused(guest, f"--device {card}", "carries a default route")
  guest.run(f"ip route flush table 7; ip addr add fd00::1/64 dev {card} nodad")
  refused(guest, f"--device {card}", "has an address")
  guest.run(f"ip addr del fd00::1/64 dev {card}; ip link add br0 type bridge; ip link set {card} master br0")
  refused(guest, f"--device {card}", "serves br0")
  guest.run(f"ip link del br0; mkswap {SWAP}; swapon {SWAP}; mkfs.ext4 -q {DISK}; udevadm settle", BOOT_S)
  refused(guest, "--disk /dev/vda --erase /dev/vda", "is in use")
  refused(guest, f"--disk {SWAP} --erase {SWAP}", "is in use")
  refused(guest, f"--disk {DISK}", "holds data of type ext4")
  equal(guest.run(FILES), guest.files, "the files in /etc")


def first_boot(guest):
  """After setup and one reboot, the card is on vfio-pci, the CPU is isolated, and pages and disk are there"""
  said = guest.run(SETUP, BOOT_S)
  tap.diag(said)
  check(said.endswith("Done. A reboot is needed.\n"), said)
  reboot(guest)
  said = guest.run(f"{DRIVER}; cat /sys/devices/system/cpu/isolated /proc/sys/vm/nr_hugepages; findmnt -no LABEL /var/lib/quorate")
  equal(said.split(), ["vfio-pci", "1", "200", "quorate"], "the machine")
  check("local-fs.target" not in (said := guest.run("systemctl show -p Before -p RequiredBy var-lib-quorate.mount")), f"a boot needs the disk: {said}")


def node(guest):
  """quorated@1 serves on the card under its unit, and a second setup changes nothing"""
  guest.run("mkdir /etc/quorate")
  guest.write("/etc/quorate/quorate.ini", CONFIG.encode())
  guest.run("quorate doctor")
  guest.run(f"systemctl enable --now {UNITS} || {{ journalctl -u 'quorate*'; false; }}", BOOT_S)
  client("append", "events", stdin="kept\n")
  said = guest.run("journalctl -u quorated@1")
  check("packet buffers on huge pages" in said, said)
  for command in (SETUP, "quorate setup"):
    said = guest.run(command, BOOT_S)
    check(said.endswith("Nothing to change. No reboot is needed.\n"), said)


def second_boot(guest):
  """The node starts with the machine, and has its record"""
  reboot(guest)
  equal(client("read", "events"), "kept\n", "the log")


def undo(guest):
  """--undo refuses while the node is enabled, and then gives the card back and leaves no file"""
  refused(guest, "--undo", "systemctl disable --now")
  tap.diag(guest.run(f"systemctl disable --now {UNITS} && mv /etc/quorate /root/ && quorate setup --undo --yes", BOOT_S))
  equal(guest.run(f"{DRIVER}; ls -A /var/lib/quorate"), "vmxnet3\n", "the driver, and the unmounted directory")
  equal(guest.run(FILES), guest.files, "the files in /etc")
  check("iommu=pt" not in (menu := guest.run("cat /boot/grub/grub.cfg")) and "isolcpus" not in menu, "the boot menu")


def again(guest):
  """With the IOMMU on, setup needs no reboot for the card, and finds the data on its disk"""
  guest.run(f"quorate setup --yes --device $({SPARE}) --huge-pages 400M --disk {DISK}", BOOT_S)
  guest.run(f"mv /root/quorate /etc/ && systemctl start {UNITS}", BOOT_S)
  equal(client("read", "events"), "kept\n", "the log")


def purge(guest):
  """After the package's purge the machine boots as before setup, and keeps its data mounted"""
  guest.write("/root/postrm", Path(SOURCE, "scripts/debian/quorate.postrm").read_bytes())
  guest.run(f"systemctl stop {UNITS} && rm /usr/local/bin/quorate* && sh /root/postrm purge", BOOT_S)
  reboot(guest)
  said = guest.run(f"{DRIVER}; cat /sys/devices/system/cpu/isolated /proc/sys/vm/nr_hugepages; grep -c iommu=pt /proc/cmdline; ls -d /var/lib/quorate/1")
  equal(said.split(), ["vmxnet3", "0", "0", "/var/lib/quorate/1"], "the machine")


@contextlib.contextmanager
def new_machine(*more_devices):
  if not os.environ.get(lab.INSIDE) or not SYSTEM.exists():
    raise Skip("needs root, QEMU, debootstrap and a mirror of Debian")
  metal.make_networks()
  with tempfile.TemporaryDirectory(dir=CACHE) as large, tempfile.TemporaryDirectory() as directory:
    # The kernel and libc copy memory with instructions that are slow to emulate, if the processor is newer.
    devices = ["-cpu", "Westmere,+rdrand", "-device", "intel-iommu,intremap=on",
               *metal.plug_in("client", "qclients", "virtio-net-pci,addr=0x3"),
               *metal.plug_in("card", "qdata", f"vmxnet3,addr={metal.NIC[8:10]}"), *spare_disk(large, "data", 6), *spare_disk(large, "swap", 7),
               *spare_disk(large, "left", 8), *spare_disk(large, "right", 9, 5)]
    guest = machine.Machine("machine", directory, ADDRESS, [*devices, *more_devices])
    guest.disk = f"{large}/system"
    guest.data_disk = f"{large}/data"
    write_disk(guest.disk, Path(large, "root"))
    try:
      guest.power_on()
      await_boot(guest)
      yield guest
    finally:
      guest.kill()


def prepare():
  if not os.environ.get(lab.INSIDE):
    with contextlib.suppress(Skip):
      machine.check_possible()
      fetch_system()
  lab.enter_network()


if __name__ == "__main__":
  prepare()
  tap.run([stripes, frozen_stripes, lost_stripe, refusals, first_boot, node, second_boot, undo, again, purge], new_machine)
