#!/usr/bin/env python3
"""The README's first steps, the packages and the library for arm64, on a new Debian 13.

Each test builds the tree once, so scripts/test has time only for the first, which --first selects.
"""

import contextlib
import subprocess
import sys
from pathlib import Path

import tap
from debian import Machine, bootstrap
from tap import BUILD, SOURCE, check, equal

CACHE = Path(BUILD, "debian13-machine")
DEMO, APPEND = (line.partition("#")[0].strip() for line in Path(SOURCE, "README.md").read_text(encoding="utf-8").split("```\n")[1].splitlines()[:2])
CROSS_FILE = """
[binaries]
c = 'aarch64-linux-gnu-gcc'
objcopy = 'aarch64-linux-gnu-objcopy'
pkg-config = 'pkg-config'
[properties]
pkg_config_libdir = ['/usr/lib/aarch64-linux-gnu/pkgconfig', '/usr/lib/x86_64-linux-gnu/pkgconfig', '/usr/share/pkgconfig']
[host_machine]
system = 'linux'
cpu_family = 'aarch64'
cpu = 'aarch64'
endian = 'little'
"""


def first_record(machine):
  """The README's first command installs what it needs, builds and passes, and its second one appends a record"""
  machine.run(f"cd /srv; {DEMO} --records 100000", online=True)
  machine.run(f"cd /srv; {APPEND}")
  equal(machine.run("cd /srv; build/control/quorate dev -- quorate read events"), "hello", "the log")


def arm64_client(machine):
  """The library builds for arm64 without a warning, and appends to a secured cluster under qemu-user"""
  machine.apt("install gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user")
  # ISA-L's packages for two architectures conflict, so the libraries are only unpacked. The headers are the same.
  machine.run("""cd /tmp; dpkg --add-architecture arm64; apt-get update; apt-get download {libisal2,libisal-dev,libnettle8t64,nettle-dev}:arm64
                 for package in *_arm64.deb; do dpkg-deb --fsys-tarfile $package | tar -C / -x ./usr/lib/aarch64-linux-gnu; done""", online=True)
  # The library needs only curl's headers, which lie among those of the machine's own libc.
  machine.run("cp -r /usr/include/x86_64-linux-gnu/curl /usr/include")
  machine.write("/usr/lib/aarch64-linux-gnu/pkgconfig/libcurl.pc", b"Name: libcurl\nDescription: its headers\nVersion: 8\n")
  machine.write("/srv/arm64.ini", CROSS_FILE.encode())
  said = machine.run("""cd /srv; export QEMU_LD_PREFIX=/usr/aarch64-linux-gnu
                        scripts/build build-arm64 --cross-file arm64.ini -Dprograms=disabled -Dwerror=true
                        build/control/quorate dev -- qemu-aarch64 build-arm64/dataplane/client/append_and_read 127.0.0.1:7100 dev events""")
  check("1000 appended, 1000 read back" in said, said[-1000:])


def packages(machine):
  """The packages build without a warning, install, and run a node"""
  machine.run("cd /srv; DEB_CFLAGS_APPEND=-g0 scripts/package build-package -Dwerror=true", online=True)
  machine.apt("install ./build-package/quorate_*.deb")
  said = machine.run("cd /; systemctl start quorated@1 quorate-controld@1; echo paid | quorate append events; quorate read events")
  check(said.endswith("paid"), said)


@contextlib.contextmanager
def new_machine():
  bootstrap(CACHE, "trixie")
  with Machine(CACHE) as machine:
    tree = subprocess.run("git ls-files -z | tar --null --files-from - --create", shell=True, cwd=SOURCE, check=True, stdout=subprocess.PIPE).stdout
    machine.run("tar -C /srv -x", stdin=tree)
    machine.apt("update")
    machine.apt("install ccache")
    yield machine


if __name__ == "__main__":
  tap.run([first_record] if "--first" in sys.argv else [first_record, arm64_client, packages], new_machine)
