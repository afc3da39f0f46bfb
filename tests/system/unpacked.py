"""Debian packages of servers, unpacked below the build directory. Installing one would enable and start its service."""

import contextlib
import glob
import os
import shutil
import subprocess
import tempfile

import tap


def _run(*command, **options):
    return subprocess.run(command, **{"check": True, "capture_output": True, "text": True, "timeout": 120, **options})


def unpack(package, program):
    """The root of the package's files. The first call downloads it. `program` is a path below that root."""
    root = os.path.join(tap.BUILD, package)
    if not shutil.which("apt-get"):
        raise tap.Skip("this needs apt-get")
    if not os.path.isdir(root):
        with tempfile.TemporaryDirectory(dir=tap.BUILD) as work:
            if _run("apt-get", "download", package, cwd=work, check=False).returncode != 0:
                raise tap.Skip(f"the package {package} cannot be downloaded: run `apt-get update`")
            _run("dpkg-deb", "-x", glob.glob(f"{work}/*.deb")[0], f"{work}/unpacked")
            with contextlib.suppress(OSError):  # another test was faster
                os.rename(f"{work}/unpacked", root)
    if "not found" in _run("ldd", f"{root}/{program}").stdout:
        raise tap.Skip(f"libraries of {package} are missing: run scripts/install-deps")
    return root
