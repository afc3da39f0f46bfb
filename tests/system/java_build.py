"""Builds the Java binding without Maven, for the tests and benchmarks that use it."""

import os
import shutil
import subprocess

PROJECT = os.path.realpath(os.path.join(os.path.dirname(__file__), "../../dataplane/client/java"))
QUICK_START = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData")
NATIVE_ACCESS = "--enable-native-access=ALL-UNNAMED"


def compile_with_binding(build, folder, *sources, class_path=""):
  """Compile the binding and these programs into `folder`, against the libquorate of the directory `build`."""
  shutil.rmtree(folder, ignore_errors=True)
  package = f"{PROJECT}/src/main/java/quorate"
  binding = [f"{package}/{name}" for name in os.listdir(package)]
  subprocess.run(["javac", *(f"-J{flag}" for flag in QUICK_START), "-proc:none", "-cp", class_path or folder, "-d", folder, "-h", f"{folder}/headers",
                  *binding, *sources], check=True)
  subprocess.run([f"{PROJECT}/src/main/c/build", folder, f"{folder}/headers"], check=True,
                 env={**os.environ, "PKG_CONFIG_PATH": os.path.abspath(f"{build}/meson-uninstalled")})
