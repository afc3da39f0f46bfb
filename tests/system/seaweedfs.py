#!/usr/bin/python3
"""The archive on a real S3 server: SeaweedFS from conda-forge, in a network that has only loopback."""

import contextlib
import json
import os
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

import archiving
import buckets
import lab
import tap
from bucket_contract import Bucket, check_pages, contract
from cluster import mortal, wait_for
from ledger import cache_folder
from restoring import rebuild, source
from tap import check, equal

HOME = cache_folder("seaweedfs-4.18")
WEED = HOME / "bin/weed"
URL = "http://127.0.0.1:8333/bucket"


def install():
  tool = shutil.which("micromamba") or shutil.which("mamba") or shutil.which("conda")
  if tool and not WEED.exists() and os.geteuid() == 0 and not os.environ.get(lab.INSIDE):
    done = subprocess.run([tool, "create", "-q", "-y", "-p", HOME, "--override-channels", "-c", "conda-forge", "seaweedfs=4.18=hfc2019e_0"],
                          capture_output=True, text=True, check=False, timeout=600)
    tap.diag(done.stderr)


def put(url, body):
  command = ["curl", "-qsf", "-m", "30", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", f"{buckets.KEY_ID}:{buckets.SECRET}",
             "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "-X", "PUT", "-d", body, url]
  return subprocess.run(command, capture_output=True, check=False).returncode == 0


@contextlib.contextmanager
def running():
  """Yield the file of credentials."""
  if not os.environ.get(lab.INSIDE):
    raise tap.Skip("this needs root, for a network namespace")
  if not WEED.exists():
    raise tap.Skip(f"no micromamba, mamba or conda could install {WEED}")
  lab.ip("link", "set", "lo", "up")
  with tempfile.TemporaryDirectory() as directory, open(f"{directory}/output", "wb") as output:
    identity = {"name": "test", "credentials": [{"accessKey": buckets.KEY_ID, "secretKey": buckets.SECRET}], "actions": ["Admin"]}
    Path(directory, "s3.json").write_text(json.dumps({"identities": [identity]}))
    Path(directory, "credentials").write_text(buckets.CREDENTIALS)
    # It creates sockets with fixed names in /tmp, so it gets its own. That mount may hide the program.
    command = ["unshare", "-m", "sh", "-c", 'exec 3<"$0" && mount --no-canonicalize --bind . /tmp && cd /tmp && exec /proc/self/fd/3 "$@"', str(WEED),
               "server", "-dir=/tmp", "-ip=127.0.0.1", "-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=64",
               "-volume.max=32", "-volume.minFreeSpace=0", "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0"]
    with subprocess.Popen(mortal(command), cwd=directory, env={"PATH": os.environ["PATH"], "HOME": "/tmp"}, stdout=output, stderr=output) as server:
      try:
        wait_for(lambda: put(URL, ""), 120, "a bucket")
        wait_for(lambda: put(f"{URL}/ready", "yes"), 120, "a volume")
        yield f"{directory}/credentials"
      finally:
        server.kill()


def test_contract(credentials):
  """SeaweedFS keeps the contract, also with several pages and a large object"""
  with Bucket(f"{URL}/contract", credentials) as bucket:
    contract(bucket)
    check_pages(bucket, lambda name: bucket(f"put many/{name} 0"), 1100)
    bucket("put large 20000000")
    equal(bucket("get large"), "20000000", "the size")


def test_refusals(credentials):
  """a missing bucket and wrong credentials are named"""
  with Bucket(f"{URL}-missing", credentials) as bucket:
    for line in ("get a", "list /"):
      bucket(line, "CONFIG", "does not exist")
  for key_id in (buckets.KEY_ID, "other"):
    with Bucket(URL, AWS_ACCESS_KEY_ID=key_id, AWS_SECRET_ACCESS_KEY="other") as bucket:
      for line in ("get a", "list /", "put a 2000000"):
        bucket(line, "DENIED", "credentials are wrong")


def test_disaster(credentials):
  """a cluster offloads a log, loses its disk, and reads every record after the restore"""
  os.environ.update(AWS_ACCESS_KEY_ID=buckets.KEY_ID, AWS_SECRET_ACCESS_KEY=buckets.SECRET)
  with archiving.running({"storage": {"snapshot": "2M"}}, f"{URL}/cluster", nodes=1, logs=("demo:local_bytes=1M",)) as (nodes, daemons, archive):
    def is_offloaded():
      lines.append(os.urandom(100000).hex().encode() + b"\n")
      nodes.quorate("append", "demo", input=lines[-1])
      time.sleep(0.1)
      return archive.status().get("offloaded_records", 0) > 20

    lines = []
    archive.enable()
    wait_for(is_offloaded, 120, "records are offloaded")
    archive.wait_restorable()
    rebuild(nodes, daemons, *source(archive), "--credentials", credentials)
    daemons.start()
    wait_for(is_offloaded, 120, "the restored log is offloaded")
    check(nodes.quorate("read", "demo").stdout == b"".join(lines), "the records differ")


install()
lab.enter_network()
tap.run([test_contract, test_refusals, test_disaster], running)
