"""Real clients that append or read as fast as they can, in each protocol. Each protocol has a log and a client of its name."""

import contextlib
import os
import subprocess

import callers
import controld
import gateways
from cluster import mortal

PROTOCOLS = ("native", "http", "kafka")
LINE_BYTES = 1024
REQUEST_LINES = 32
CONNECTIONS = 4  # of HTTP


@contextlib.contextmanager
def serving(nodes):
  with controld.Daemons(nodes) as daemons:
    site = callers.Site(nodes, daemons)
    site.kafka = gateways.Gateways(nodes)
    nodes.start()
    daemons.start()
    site.wait_ready()
    nodes.wait_healthy()
    site.secrets = {name: site.client(name, "writer") for name in (*PROTOCOLS, "other")}
    site.kafka.credentials = ("other", site.secrets["other"])
    credentials = f"api = http://{site.daemons.address(1)}\nclient_id = native\nclient_secret = {site.secrets['native']}\n"
    site.credentials_file = save(site, "credentials", credentials.encode())
    with site.kafka:
      yield site


def lines(count):
  return b"".join(b"%0*d\n" % (LINE_BYTES - 1, number) for number in range(count))


def save(site, name, data):
  path = os.path.join(site.nodes.directory, name)
  with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb") as out:
    out.write(data)
    out.flush()
    os.fsync(out.fileno())
  return path


def native(site, *words, **options):
  return site.nodes.popen(*words, env={**os.environ, "QUORATE_CREDENTIALS": site.credentials_file}, **options)


def curl(site, query, *words, **options):
  return subprocess.Popen(mortal(["curl", "--no-progress-meter", "--fail", "--fail-early", "--noproxy", "*", "--parallel", "--parallel-immediate",
                                  "--parallel-max", str(CONNECTIONS), "--user", f"http:{site.secrets['http']}", *words,
                                  f"http://{site.daemons.address(1)}/v1/logs/http/records?{query}"]), **options)


def kcat(site, *words, **options):
  settings = ("security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "sasl.username=kafka", f"sasl.password={site.secrets['kafka']}")
  return subprocess.Popen(mortal(["kcat", "-q", "-b", site.kafka.bootstrap(), "-t", "kafka", *(f"-X{one}" for one in settings), *words]), **options)


def append(site, protocol, count, *kcat_flags):
  """Start to append `count` lines. Over HTTP, every request has the same ones."""
  path = save(site, f"{protocol}.lines", lines(REQUEST_LINES if protocol == "http" else count))
  with open(path, "rb") as source:
    options = {"stdin": source, "stdout": subprocess.DEVNULL}
    if protocol == "http":
      return curl(site, f"key=[1-{count // REQUEST_LINES}]", "--data-binary", f"@{path}", **options)
    return native(site, "append", "native", **options) if protocol == "native" else kcat(site, "-P", *kcat_flags, "-l", path, **options)


def read(site, protocol, count, out):
  """Start to read the log, which has `count` lines."""
  if protocol == "http":
    return curl(site, f"limit={REQUEST_LINES}&from=[0-{count - 1}:{REQUEST_LINES}]", stdout=out)
  return native(site, "read", "native", stdout=out) if protocol == "native" else kcat(site, "-C", "-c", str(count), stdout=out)
