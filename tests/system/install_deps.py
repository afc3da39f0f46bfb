#!/usr/bin/env python3
"""What scripts/install-deps asks apt-get for. The machine is played: its PATH has no real apt-get."""

import os
import shutil
import subprocess
import tempfile

import tap
from tap import check, equal


def asked_for(kind, programs=(), installed=()):
    """The packages, on a machine that has these."""
    played = {"id": "echo 0", "apt-get": 'echo "$@" >"${0%/*}/asked"', **dict.fromkeys(programs, ""),
              "dpkg-query": "".join(f"echo installed {package}\n" for package in installed)}
    with tempfile.TemporaryDirectory(dir=tap.BUILD) as path:
        for tool in ("bash", "cat", "dirname", "env", "grep", "mktemp", "rm", "sed"):
            os.symlink(shutil.which(tool), f"{path}/{tool}")
        for name, text in {**played, "asked": None}.items():
            with open(os.open(f"{path}/{name}", os.O_WRONLY | os.O_CREAT, 0o700), "w", encoding="ascii") as out:
                out.write("" if text is None else f"#!/bin/sh\n{text}\n")
        done = subprocess.run([f"{tap.SOURCE}/scripts/install-deps", *kind.split()], env={"PATH": path}, capture_output=True,
                              text=True, check=False, timeout=60)
        equal(done.returncode, 0, done.stderr)
        with open(f"{path}/asked", encoding="ascii") as asked:
            return {word for word in asked.read().split()[1:] if not word.startswith("-")}


def kinds():
    """a build needs fewer packages than the tests, and none is asked for that is installed"""
    build, test = asked_for("build"), asked_for("test")
    check("meson" in build and build < test and "chromium" in test - build, f"{build}, {test}")
    equal(asked_for("test", installed=test - {"gdb"}), {"gdb"}, "with all but one")
    equal(asked_for("test", installed=test), set(), "with all")


def groups():
    """a group of the tests' packages comes without the others"""
    equal(asked_for("test:gdb test:java") - asked_for("build"), {"gdb", "default-jdk-headless", "maven", "checkstyle"}, "two groups")
    check(asked_for("package") < asked_for("test:debian"), "the test of the packages must build them")


def from_elsewhere():
    """Node.js and npm are installed only where their commands are missing"""
    for programs, wanted in [((), {"nodejs", "npm"}), (("node",), {"npm"}), (("node", "npm"), set())]:
        equal(asked_for("test", programs) & {"nodejs", "npm"}, wanted, f"with {programs}")


def another_distribution():
    """without dpkg, only what the build lacks is named, and a complete machine passes"""
    def run(absent):
        with tempfile.TemporaryDirectory(dir=tap.BUILD) as path:
            for tool in ("bash", "dirname", "sed"):
                os.symlink(shutil.which(tool), f"{path}/{tool}")
            for tool in {"cc", "meson", "ninja", "pkg-config", "python3", "scdoc"} - set(absent):
                with open(os.open(f"{path}/{tool}", os.O_WRONLY | os.O_CREAT, 0o700), "w", encoding="ascii") as out:
                    out.write(f'#!/bin/bash\n[[ " {" ".join(absent)} " != *" $2 "* ]]\n')
            done = subprocess.run([f"{tap.SOURCE}/scripts/install-deps", "build"], env={"PATH": path}, capture_output=True,
                                  text=True, check=False, timeout=60)
        return done.returncode, [line.strip() for line in done.stderr.splitlines()[1:]]

    equal(run([]), (0, []), "with everything")
    equal(run(["libdpdk", "scdoc"]), (2, ["libdpdk.pc (in Debian's libdpdk-dev)", "scdoc (in Debian's scdoc)"]), "without two")


if __name__ == "__main__":
    tap.run([kinds, groups, from_elsewhere, another_distribution])
