#!/usr/bin/env python3
"""Quorate in the builds of others: without tests, as the client library alone, and as a subproject from a git URL.

The sources are a git repository of their own, without tests/. For the library, pkg-config finds only what a client needs.
"""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import types

import tap
from cluster import scratch
from tap import check, equal

CLIENT_PACKAGES = ("libisal", "nettle", "jansson", "libcurl")
EXAMPLE = os.path.join(tap.SOURCE, "dataplane/client/example/append_and_read.c")

USER_PROJECT = """
project('user', 'c', default_options: ['c_std=c99'])
executable('user', 'append_and_read.c', 'names.c', dependencies: dependency('quorate'))
"""

# A program's own names may be those that the library uses inside.
NAMES = """
#if __has_include("protocol/machine.h") || __has_include("consensus/base/error.h")
#error "internal headers are in reach"
#endif
int dp_client_poll = 1, qr_crc32c = 2, quorate_arena = 3;
"""


def run(*command, **options):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, check=False, timeout=500, **options)
    check(done.returncode == 0, f"{command[0]} {command[1]}: exit {done.returncode}: {done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


def only_packages(folder):
    """An environment in which pkg-config looks nowhere else."""
    return dict(os.environ, PKG_CONFIG_LIBDIR=str(folder), PKG_CONFIG_PATH="")


@contextlib.contextmanager
def workshop():
    with tempfile.TemporaryDirectory(dir=scratch()) as folder, tap.running_cluster() as nodes:
        top = pathlib.Path(folder)
        source, packages = top / "quorate", top / "packages"
        shutil.copytree(tap.SOURCE, source, symlinks=True, ignore=lambda parent, names: [
            name for name in names if parent == tap.SOURCE and (name in ("tests", ".git") or name.startswith("build"))])
        run("git", "init", "-q", "-b", "main", source)
        run("git", "-C", source, "add", "-A")
        run("git", "-C", source, "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "-qm", "all")
        packages.mkdir()
        for name in CLIENT_PACKAGES:
            shutil.copy(f"{run('pkg-config', '--variable=pcfiledir', name).strip()}/{name}.pc", packages)
        (top / "names.c").write_text(NAMES)
        yield types.SimpleNamespace(top=top, source=source, nodes=nodes, environment=only_packages(packages))


def appends(shop, program, **environment):
    before = run(shop.nodes.binary("quorate"), "--config", shop.nodes.config, "read", "demo").count("\n")
    run(program, shop.nodes.endpoints(), shop.nodes.name, "demo", 10, env=dict(os.environ, **environment))
    equal(run(shop.nodes.binary("quorate"), "--config", shop.nodes.config, "read", "demo").count("\n"), before + 10, "records")


def without_tests(shop):
    """-Dtests=disabled needs nothing of tests/, and installs no page of its tools."""
    build = shop.top / "programs"
    run("meson", "setup", "-Dtests=disabled", build, shop.source)
    installed = {os.path.basename(path) for path in json.loads(run("meson", "introspect", "--installed", build)).values()}
    check({"quorate", "quorated", "quorate-controld", "quorate-log", "quorate-bench"} <= installed, installed)
    equal([name for name in installed if name.startswith(("quorate-sim", "quorate-check", "quorate-record."))], [], "of tests")
    options = {option["name"]: option["value"] for option in json.loads(run("meson", "introspect", "--buildoptions", build))}
    equal(options["werror"], False, "warnings are fatal by default")


def library_alone(shop):
    """The library builds without the programs' dependencies, and links without its own headers' packages."""
    build, prefix = shop.top / "library", shop.top / "prefix"
    run("meson", "setup", "-Dprograms=disabled", "--buildtype=debug", "-Dwerror=true", f"--prefix={prefix}", "--libdir=lib",
        build, shop.source, env=shop.environment)
    run("meson", "install", "-C", build, env=shop.environment)
    check(not (prefix / "bin").exists(), "programs were installed")
    alone = only_packages(prefix / "lib/pkgconfig")
    shared = run("pkg-config", "--cflags", "--libs", "quorate", env=alone).split()
    equal([word for word in shared if word.startswith("-l")], ["-lquorate"], "libraries for shared linking")
    run("cc", EXAMPLE, *shared, "-o", shop.top / "shared")
    appends(shop, shop.top / "shared", LD_LIBRARY_PATH=str(prefix / "lib"))
    static = run("pkg-config", "--cflags", "--static", "--libs", "quorate", env=alone).replace("-lquorate", "-l:libquorate.a")
    run("cc", EXAMPLE, shop.top / "names.c", *static.split(), "-o", shop.top / "static")
    appends(shop, shop.top / "static")


def same_symbols():
    """Both libraries show the same symbols, and all begin with quorate_."""
    def symbols(option, name):
        lines = run("nm", option, "--defined-only", "--format=just-symbols", f"{tap.BUILD}/dataplane/client/{name}")
        return {line for line in lines.split() if not line.endswith(":")}

    shared = symbols("--dynamic", "libquorate.so")
    check("quorate_connect" in shared, shared)
    equal([name for name in shared if not name.startswith("quorate_")], [], "foreign names")
    equal(symbols("--extern-only", "libquorate.a") ^ shared, set(), "in only one of them")


def subproject(shop):
    """A project gets the library from a git URL with dependency('quorate')."""
    user = shop.top / "user"
    (user / "subprojects").mkdir(parents=True)
    (user / "subprojects/quorate.wrap").write_text(
        f"[wrap-git]\nurl = {shop.source.as_uri()}\nrevision = main\n\n[provide]\ndependency_names = quorate\n")
    (user / "meson.build").write_text(USER_PROJECT)
    shutil.copy(EXAMPLE, user)
    shutil.copy(shop.top / "names.c", user)
    run("meson", "setup", "-Ddebug=false", user / "build", user, env=shop.environment)
    for kind in ("shared", "static"):
        run("meson", "configure", f"-Dquorate:default_library={kind}", user / "build", env=shop.environment)
        run("ninja", "-C", user / "build", env=shop.environment)
        equal("libquorate.so" in run("readelf", "-d", user / "build/user"), kind == "shared", f"{kind}: needs libquorate.so")
        appends(shop, user / "build/user")


if __name__ == "__main__":
    tap.run([without_tests, library_alone, same_symbols, subproject], workshop)
