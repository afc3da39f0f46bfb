#!/usr/bin/env python3
"""Clients on other systems than the servers: the wheel on a minimal Debian 12, and the library built on Debian 11.

Debian 11 stands in for RHEL 9 and Ubuntu 22.04: its libraries and compiler are at least as old as theirs.
The clients share the real machine's network, and reach the cluster over loopback.
"""

import contextlib
import os
import platform
import re
import subprocess
import zipfile
from pathlib import Path

import tap
import callers  # after tap, which finds the module cluster
from cluster import mortal
from debian import Machine, bootstrap, output
from tap import BUILD, SOURCE, Skip, check, equal

WORK = Path(BUILD, "wheel")
PROGRAM = b"""
import asyncio, quorate.aio, sys
with quorate.Client(*sys.argv[2:]) as client, client.producer("demo") as producer:
  producer.append(sys.argv[1])
async def read():
  async with quorate.aio.connect(*sys.argv[2:]) as client:
    print([record.value.decode() async for record in await client.consumer("demo", last=1)])
asyncio.run(read())
"""
NEVER_TWICE = "import service_library; service_library.never_twice(); assert '/srv/curl/libcurl' in open('/proc/self/maps').read()"


def run(*command, **options):
  done = subprocess.run(mortal([str(word) for word in command]), check=False, timeout=1200, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **options)
  check(done.returncode == 0, done.stdout[-2000:].decode(errors="replace"))


def wheel():
  if found := list(WORK.glob("*.whl")):
    return found[0]
  raise Skip("no wheel was built")


@contextlib.contextmanager
def client_machine(release, packages):
  """A new Debian with PROGRAM and its credentials, and the nodes of a secured cluster."""
  cache = Path(BUILD, f"{release}-machine")
  bootstrap(cache, release)
  with Machine(cache) as machine, callers.site() as site:
    machine.apt("update")
    machine.apt(f"install {packages}")
    machine.write("/srv/program.py", PROGRAM)
    credentials = f"api = http://{site.daemons.address(1)}\nclient_id = app\nclient_secret = {site.client('app', 'admin')}\n"
    machine.run("umask 077; cat >/srv/credentials", stdin=credentials.encode())
    yield machine, site.nodes


def use(machine, python, *arguments):
  return machine.ask(f"QUORATE_CREDENTIALS=/srv/credentials {python} /srv/program.py {' '.join(arguments)}", online=True).stdout.decode().strip()


def builds():
  """scripts/wheel builds a wheel for glibc 2.34, with a licence for each library in it"""
  if platform.libc_ver()[1] != "2.36":
    raise Skip("needs Debian 12")
  run(f"{SOURCE}/scripts/wheel", WORK, "-Dwerror=true")
  said = " ".join(output(WORK / "tools/bin/auditwheel", "show", wheel()).split())
  check(int(re.search(r'platform tag: "manylinux_2_(\d+)', said)[1]) <= 34, said)
  with zipfile.ZipFile(wheel()) as archive:
    names = {os.path.basename(name) for name in archive.namelist()}
  equal({name.partition("-")[0] for name in names if ".so" in name} - {"libIPSec_MB"}, {"libquorate.so.0", "libisal", "libnettle"}, "libraries")
  check({"LICENSE", "NOTICE", "LICENSE.libisal2", "LICENSE.libnettle8", "LICENSE.LGPL", "LICENSE.GPL"} <= names, names)
  equal("LICENSE.libipsec-mb1" in names, any("IPSec" in name for name in names), "the licence of intel-ipsec-mb")


def installs():
  """On a minimal Debian, the wheel names the packages that it lacks, and with them appends to and reads from a secured cluster"""
  file, python = wheel(), "/srv/venv/bin/python"
  with client_machine("bookworm", "python3-venv") as (machine, nodes):
    machine.write(f"/srv/{file.name}", file.read_bytes())
    machine.run("cd /srv; python3 -m venv venv; venv/bin/pip install --no-index *.whl")
    said = use(machine, python, "one", nodes.endpoints(), nodes.name)
    check("libcurl4" in said, said)
    machine.apt("install libcurl4")
    equal(use(machine, python, "two", nodes.endpoints(), nodes.name), "['two']", "with endpoints")
    said = use(machine, python, "three")
    check("libjansson4" in said, said)
    machine.apt("install libjansson4")
    equal(use(machine, python, "four"), "['four']", "with only a daemon's address")


def old_system():
  """On Debian 11, Ubuntu 22.04's meson builds the library, its example uses a secured cluster, and libcurl 7.74 repeats no POST"""
  packages = "gcc libc6-dev ccache ninja-build pkg-config python3 libcurl4-openssl-dev nettle-dev zlib1g-dev lib{isal,ipsec-mb,jansson,snappy,lz4,zstd}-dev"
  with client_machine("bullseye", packages) as (machine, nodes):
    run("python3", "-m", "pip", "download", "--dest", WORK / "old", "--only-binary", ":all:", "meson==0.61.2")
    machine.write("/srv/meson.zip", next(WORK.glob("old/*.whl")).read_bytes())
    tree = subprocess.run("git ls-files -z | tar --null --files-from - --create", shell=True, cwd=SOURCE, check=True, stdout=subprocess.PIPE).stdout
    machine.run("tar -C /srv -x", stdin=tree)
    # Only Debian 11 needs the last three options: its gcc 10 and glibc 2.31 are older than those that the library supports.
    machine.run(f"""cd /srv; python3 -m zipfile -e meson.zip tools
                    PYTHONPATH=/srv/tools python3 -m mesonbuild.mesonmain setup build --fatal-meson-warnings -Dprograms=disabled \
                      -Dmarch=nehalem -Dc_args=-Dstrerrordesc_np=strerror -Dc_link_args=-ldl
                    PYTHONPATH=/srv/tools ninja -C build -j {os.environ.get('JOBS', os.cpu_count())}""")
    nodes.quorate("log", "create", "events")
    said = machine.run("QUORATE_CREDENTIALS=/srv/credentials /srv/build/dataplane/client/append_and_read", online=True)
    check("1000 appended, 1000 read back" in said, said)
    # The tests' own modules need a later Python, so this machine runs them, with that library and that libcurl.
    machine.run(r"""mkdir /srv/curl; cd /usr/lib/*-linux-gnu
                    cp libcurl.so.4 $(ldd libcurl.so.4 | awk '$3 && $1 !~ /^lib(c|dl|pthread|resolv)\./ {print $3}') /srv/curl""")
    srv = machine.directory / "changes/srv"
    run("python3", "-c", NEVER_TWICE, cwd=Path(__file__).parent, env={**os.environ, "QUORATE_BUILD": f"{srv}/build", "LD_LIBRARY_PATH": f"{srv}/curl"})


if __name__ == "__main__":
  tap.run([builds, installs, old_system])
