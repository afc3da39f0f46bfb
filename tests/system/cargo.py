"""Builds Rust programs against the build's libquorate, and writes nothing into the sources."""

import os
import subprocess

import tap

CRATE = os.path.join(tap.SOURCE, "dataplane/client/rust")
WORK = os.path.join(tap.BUILD, "rust")
ENVIRONMENT = {"PKG_CONFIG_PATH": f"{tap.BUILD}/meson-uninstalled", "LD_LIBRARY_PATH": f"{tap.BUILD}/dataplane/client", "CARGO_TARGET_DIR": f"{WORK}/target",
               "CARGO_INCREMENTAL": "0"}


def run(*command, cwd=CRATE, must=True, **environment):
  """Returns the exit status and the output."""
  tap.need("rust")
  done = subprocess.run(tap.cluster.mortal(list(command)), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=900, cwd=cwd,
                        env={**os.environ, **ENVIRONMENT, **environment})
  tap.check(done.returncode == 0 or not must, f"{' '.join(command)}: exit {done.returncode}: {done.stdout}")
  return done.returncode, done.stdout


def driver(style):
  """The command of the driver for languages.py. It is optimized, because it also measures."""
  folder = os.path.join(tap.SOURCE, "tests/system/languages/rust")
  status, output = run("cargo", "fetch", "--locked", cwd=folder, must=False, CARGO_NET_RETRY="0")
  tap.check("--locked" not in output, output)
  if status != 0:
    raise tap.Skip("cargo cannot download Tokio")
  run("cargo", "build", "--frozen", "--release", cwd=folder)
  return [f"{WORK}/target/release/rust-driver", style]
