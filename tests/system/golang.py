"""Builds the tests' Go programs against this checkout's binding and this build's library."""

import glob
import os
import pathlib
import subprocess
import zlib

import tap
from cluster import mortal

# Go's cache does not notice a changed header, but it notices a changed flag.
HEADERS = zlib.crc32(b"".join(pathlib.Path(path).read_bytes() for path in sorted(glob.glob(f"{tap.SOURCE}/dataplane/client/quorate*.h"))))
LIBRARY = f"{tap.BUILD}/dataplane/client"
os.environ["LD_LIBRARY_PATH"] = LIBRARY


def go(folder, *arguments):
  tap.need("go")
  return subprocess.run(mortal(["go", *arguments]), cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=900,
                        env={**os.environ, "CGO_ENABLED": "1", "CGO_CFLAGS": f"-O1 -DHEADERS={HEADERS}", "PKG_CONFIG_PATH": LIBRARY})


def download(folder):
  """A wrong checksum fails the test, and any other problem skips it."""
  done = go(folder, "mod", "download")
  tap.check("checksum mismatch" not in done.stdout, done.stdout)
  if done.returncode:
    raise tap.Skip(f"cannot download a Go module: {' '.join(done.stdout.split())[:300]}")


def build(folder, program):
  done = go(folder, "build", "-buildvcs=false", "-ldflags=-s -w", "-o", os.path.abspath(program))
  tap.check(done.returncode == 0, done.stdout)
  return program
