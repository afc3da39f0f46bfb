#!/usr/bin/env python3
"""What scripts/install-deps asks apt-get for, and which toolchains it leaves to the user. The machine is played: its PATH has no real apt-get."""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import tap
import toolchains  # after tap, which finds the folder scripts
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
    equal(asked_for("test:gdb test:python") - asked_for("build"), {"gdb", "flake8", "mypy"}, "two groups")
    check(asked_for("package") < asked_for("test:debian"), "the test of the packages must build them")


def from_elsewhere():
    """a package with a proof is installed only where that command is missing"""
    for programs, wanted in [((), {"libnbd-bin", "dpdk-dev"}), (("nbdfuse",), {"dpdk-dev"}), (("nbdfuse", "dpdk-testpmd"), set())]:
        equal(asked_for("peers", programs) & {"libnbd-bin", "dpdk-dev"}, wanted, f"with {programs}")


def old_toolchains():
    """Debian's toolchains are not installed, and a missing, broken or old one is named"""
    equal(asked_for("test peers") & {"golang-go", "cargo", "cargo-web", "default-jdk-headless", "maven", "nodejs"}, set(), "Debian's toolchains")
    for name, programs, words in [("go", {}, "go is not in the PATH: install Go"), ("go", {"go": "echo go1.99; exit 1"}, "`go version` fails"),
                                  ("go", {"go": "echo go version go1.19.8 linux/amd64"}, "go has version 1.19.8"), ("go", {"go": "echo go1.127rc1"}, ""),
                                  ("rust", {"cargo": "echo cargo 1.85.0"}, "cargo has version 1.85.0"),
                                  ("java", {"javac": "echo javac 99", "java": "echo openjdk 17.0.2 2022-01-18"}, "java has version 17.0.2")]:
        with tempfile.TemporaryDirectory(dir=tap.BUILD) as path:
            for program, text in programs.items():
                Path(path, program).write_text(f"#!/bin/sh\n{text}\n", "ascii")
                Path(path, program).chmod(0o700)
            done = subprocess.run([sys.executable, toolchains.__file__, name], env={"PATH": path}, capture_output=True, text=True, check=False, timeout=60)
        check(done.returncode == bool(words) and words in done.stderr, f"with {programs}: exit {done.returncode}: {done.stderr}")


def manifests():
    """the manifests require the versions that the scripts check"""
    for name, files, line in [("python", ".python-version", "{}\n"), ("go", "**/go.mod", "\ngo {}.0\n"), ("rust", "**/Cargo.toml", 'rust-version = "{}"'),
                              ("java", "client/java/pom.xml", "release>{}<"), ("maven", "client/java/pom.xml", "<version>{}<"),
                              ("node", "**/package.json", '"node": ">={}"')]:
        paths = [path for top in ("" if name == "python" else "dataplane", "tests") for path in Path(tap.SOURCE, top).glob(files)]
        wanted = line.format(toolchains.TOOLCHAINS[name].version)
        check(paths and all(wanted in path.read_text("utf-8") for path in paths), f"one of {paths} lacks {wanted!r}")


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
    tap.run([kinds, groups, from_elsewhere, old_toolchains, manifests, another_distribution])
