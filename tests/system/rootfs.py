"""What a virtual machine of the system tests boots: a kernel of Debian's, and an archive with this build's programs.

The kernel package is fetched and unpacked below the build directory, once, and never installed. The archive is the
machine's whole root file system, in memory: busybox, quorated and quorate, DPDK's scripts that our messages name, and
the libraries of all of them. Building it takes less than a second, so it always has the newest programs.
"""

import contextlib
import glob
import os
import re
import shutil
import stat
import subprocess
import tempfile

from tap import BUILD, Skip

META_PACKAGE = "linux-image-cloud-amd64"
KERNEL = os.path.join(BUILD, "guest-kernel")
LIBRARIES = "usr/lib/x86_64-linux-gnu"
PROGRAMS = ["dataplane/quorated", "control/quorate"]
TOOLS = ["sh", "python3", "modprobe", "lspci", "prlimit", "setpriv"]
SCRIPTS = ["dpdk-devbind.py", "dpdk-hugepages.py"]
# All that those import, of which there are no more files in the machine than need be.
IMPORTS = "argparse, glob, math, os, platform, re, subprocess, sys, encodings.idna, encodings.latin_1"
# DPDK opens every driver that it finds, which takes seconds where a processor is emulated.
DRIVERS = ["bus_pci", "bus_vdev", "mempool_ring", "net_bond", "net_e1000", "net_virtio", "net_vmxnet3"]
MODULES = ["virtio_pci", "virtio_blk", "virtio_net", "vmxnet3", "vfio-pci", "vfio_iommu_type1", "bonding", "bridge", "8021q"]


def run(*command, **options):
    """Its output; None when it failed."""
    done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                          timeout=120, env={**os.environ, "LC_ALL": "C"}, **options)
    return done.stdout.decode(errors="replace") if done.returncode == 0 else None


# ---- the kernel ----


def _download(directory):
    """The package behind the one that always names the newest kernel, as a file in the directory."""
    named = re.search(r"Depends: (linux-image-\S+)", run("apt-cache", "depends", META_PACKAGE) or "")
    if not named or run("apt-get", "download", named[1], cwd=directory) is None:
        return None
    return glob.glob(f"{directory}/*.deb")[0]


def fetch_kernel():
    """Have the kernel below the build directory. If that cannot be, kernel() says so."""
    if os.path.isdir(KERNEL) or not shutil.which("apt-get"):
        return
    with tempfile.TemporaryDirectory(dir=BUILD) as work:
        package = _download(work) or (run("apt-get", "update") is not None and _download(work))
        if not package:
            return
        unpacked = os.path.join(work, "unpacked")
        subprocess.run(["dpkg-deb", "-x", package, unpacked], check=True, timeout=120)
        subprocess.run(["depmod", "-b", unpacked, os.listdir(f"{unpacked}/lib/modules")[0]], check=True, timeout=120)
        with contextlib.suppress(OSError):  # somebody else was faster
            os.rename(unpacked, KERNEL)


def kernel():
    """A directory with boot/vmlinuz-RELEASE and lib/modules/RELEASE."""
    if not os.path.isdir(KERNEL):
        raise Skip(f"the package behind {META_PACKAGE} cannot be downloaded: see what `apt-get update` says")
    return KERNEL


# ---- the archive ----


class Archive:
    """A root file system as the kernel unpacks it: cpio's format "newc"."""

    def __init__(self, path):
        self.out = open(path, "wb")  # pylint: disable=consider-using-with
        self.names = set()

    def _entry(self, name, mode, content):
        self.names.add(name)
        name = name.encode() + b"\0"
        fields = [len(self.names), mode, 0, 0, 1, 0, len(content), 0, 0, 0, 0, len(name), 0]
        self.out.write(b"070701" + b"".join(b"%08X" % field for field in fields) + name)
        self.out.write(bytes(-(110 + len(name)) % 4) + content + bytes(-len(content) % 4))

    def directory(self, name):
        if name and name not in self.names:
            self.directory(os.path.dirname(name))
            self._entry(name, stat.S_IFDIR | 0o755, b"")

    def link(self, name, target):
        if name not in self.names:
            self.directory(os.path.dirname(name))
            self._entry(name, stat.S_IFLNK | 0o777, target.encode())

    def file(self, name, content):
        if name not in self.names:
            self.directory(os.path.dirname(name))
            self._entry(name, stat.S_IFREG | 0o755, content)

    def copy(self, path, name=None):
        with open(path, "rb") as file:
            self.file(name or path.lstrip("/"), file.read())

    def close(self):
        self._entry("TRAILER!!!", 0, b"")
        self.out.close()


def add_libraries(archive, binaries):
    """All that the dynamic linker will look for."""
    listed = run("ldd", *binaries) or ""
    for path in set(re.findall(r"(/\S+) \(0x", listed)):
        loader = path.startswith("/lib64/")
        archive.copy(path, f"usr/{path[1:]}" if loader else f"{LIBRARIES}/{os.path.basename(path)}")


def add_drivers(archive):
    """DPDK opens what is in its folder of drivers: links there, as a driver that is opened twice is there twice."""
    folders = glob.glob(f"/{LIBRARIES}/dpdk/pmds-*")
    paths = []
    for driver in DRIVERS:
        found = sorted(glob.glob(f"/{LIBRARIES}/librte_{driver}.so.*"), key=len)
        if not folders or not found:
            raise Skip(f"DPDK's driver {driver} is not where Debian has it")
        archive.copy(found[0])
        archive.link(f"{folders[0][1:]}/librte_{driver}.so", f"../../{os.path.basename(found[0])}")
        paths.append(found[0])
    return paths


def _add_python(archive):
    """The interpreter's own modules, as far as DPDK's scripts import them."""
    command = f"import {IMPORTS}; print(*(getattr(m, '__file__', '') or '' for m in list(sys.modules.values())))"
    paths = [path for path in (run("/usr/bin/python3", "-I", "-c", command) or "").split() if path.startswith("/usr/lib/")]
    for path in paths:
        archive.copy(path)
    return [path for path in paths if path.endswith(".so")]


def _add_modules(archive, root):
    """Kernel modules with what they need, and modprobe's index of all."""
    release = os.listdir(f"{root}/lib/modules")[0]
    folder = f"lib/modules/{release}"
    with open(f"{root}/{folder}/modules.dep", encoding="ascii") as text:
        needs = dict(line.strip().split(":") for line in text)
    for path in needs:
        if os.path.basename(path)[:-3].replace("-", "_") in [name.replace("-", "_") for name in MODULES]:
            for each in [path, *needs[path].split()]:
                archive.copy(f"{root}/{folder}/{each}", f"usr/{folder}/{each}")
    for path in glob.glob(f"{root}/{folder}/modules.*"):
        archive.copy(path, f"usr/{folder}/{os.path.basename(path)}")


def write_archive(path, root, init):
    """The root file system of a machine whose first process is the script `init`."""
    programs = [os.path.join(BUILD, program) for program in PROGRAMS]
    tools = [shutil.which(tool, path="/usr/bin:/usr/sbin:/bin:/sbin") for tool in TOOLS]
    scripts = [shutil.which(script) for script in SCRIPTS]
    busybox = shutil.which("busybox")
    if not all([*tools, *scripts, busybox]):
        raise Skip(f"needs busybox, {', '.join([*TOOLS, *SCRIPTS])}")
    archive = Archive(path)
    for name in ("bin", "sbin", "lib", "lib64"):
        archive.link(name, f"usr/{name}")
    for name in ("proc", "sys", "dev", "tmp", "run", "data", "etc"):
        archive.directory(name)
    for program in [*programs, *tools, *scripts, busybox]:
        archive.copy(program, f"usr/bin/{os.path.basename(program)}")
    archive.link("usr/sbin", "bin")
    add_libraries(archive, [*programs, *tools, *add_drivers(archive), *_add_python(archive)])
    _add_modules(archive, root)
    for applet in (run(busybox, "--list") or "").split():
        archive.link(f"usr/bin/{applet}", "busybox")
    archive.file("init", init.encode())
    archive.close()
