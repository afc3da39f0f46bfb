#!/usr/bin/python3
"""What control/recovery/bucket/bucket.h promises, in a directory and on the S3 server of buckets.py."""

import contextlib
import datetime
import json
import os
import random
import socket
import subprocess
import tempfile
import time
from pathlib import Path
from unittest import mock

import buckets
import tap
from buckets import Answer, refusal
from cluster import wait_for
from tap import check, equal


class Bucket(subprocess.Popen):
  """A running bucket_calls.c."""

  def __init__(self, *arguments, **variables):
    environment = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
    super().__init__([f"{tap.BUILD}/tests/system/bucket-calls", *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                     env=environment | variables)

  def __call__(self, line, error="OK", words=""):
    print(line, file=self.stdin, flush=True)
    result, name, problem = self.stdout.readline().rstrip("\n").split("\t")
    check(name == error and words in problem, f"{line}: {name} {problem!r}, expected {error} {words!r}")
    check(problem.isascii() and problem.isprintable() and buckets.SECRET not in problem, f"the message {problem!r}")
    return result.strip()


@contextlib.contextmanager
def served(is_secure=False, **options):
  with buckets.Server(is_secure) as server, Bucket(server.url(**options), server.credentials) as bucket:
    yield server, bucket


def contract(bucket):
  equal(bucket("list /"), "", "a new bucket")
  for size in (0, 1, 1500000, 7):
    bucket(f"put a/b/c {size}")
    equal((bucket("get a/b/c"), bucket("list /a/b/")), (str(size), f"c={size}"), "the object")
  equal(bucket("get a/b/d", "NOT_FOUND", "a/b/d"), "0", "the size of a missing object")
  for name in ("a/b.x", "a/b0", "a/stop", "a/z", "ab"):
    bucket(f"put {name} 1")
  equal(bucket("list /a/"), "b.x=1 b/=0 b0=1 stop=1", "a listing up to where its visitor stops")
  equal(bucket("list /a/ 1 b/"), "b0=1", "the name after a folder")
  equal(bucket("list /"), "a/=0 ab=1", "the root")
  equal(bucket("list /none/"), "", "a missing folder")
  for line in ("put ../x 1", "get /a", "get a//z", "delete a/", "delete a/./z", "put a?b 1", f"put {'x' * 256} 1", "list /a", "list /../"):
    bucket(line, "CONFIG", "invalid name")
  chance, model = random.Random(1), {}
  for _ in range(80):
    name, after, limit = f"{chance.randrange(40):x}", f"{chance.randrange(40):x}", chance.randrange(5)
    if chance.random() < 0.7:
      model[name] = chance.randrange(100)
      bucket(f"put m/{name} {model[name]}")
    else:
      model.pop(name, None)
      bucket(f"delete m/{name}")
    equal(bucket(f"list /m/ {limit} {after}").split(), [f"{key}={model[key]}" for key in sorted(model) if key > after][:limit or None],
          f"{limit} after {after}")
  bucket("race r 10")
  equal(bucket("list /r/a/b/"), "", "what the threads have left")


def check_pages(bucket, create, count):
  for number in range(count):
    create(f"{number:05}")
  names = [f"{number:05}=0" for number in range(count)]
  check(bucket("list /many/").split() == names, "the whole listing differs")
  check(bucket("list /many/ 1001 00009").split() == names[10:1011], "the part of the listing differs")


def test_directory():
  """a directory keeps the contract, with private files and without empty folders"""
  with tempfile.TemporaryDirectory() as root, Bucket(f"file://{root}") as bucket:
    contract(bucket)
    equal(os.listdir(f"{root}/r"), ["shared"], "the threads' folder")
    equal({path.stat().st_mode & 0o777 for path in Path(root).rglob("*")}, {0o600, 0o700}, "the modes")
    os.mkdir(f"{root}/many")
    check_pages(bucket, lambda name: Path(root, "many", name).touch(), 4100)


def test_root():
  """a missing root is an error of every call, and only stale temporary files are removed"""
  with tempfile.TemporaryDirectory() as parent, Bucket(root := Path(parent, "root")) as bucket:
    for line in ("put a/b 1", "get a", "delete a", "list /", "list /a/"):
      bucket(line, "CONFIG", "create or mount it")
    root.mkdir()
    for name, times in ((".quorate~stale", (0, 0)), (".quorate~live", None), ("my notes", (0, 0))):
      (root / name).touch()
      os.utime(root / name, times)
    equal(bucket("list /"), "", "the listing")
    bucket("put a/b 1")
    bucket("put a 1", "IO")
    bucket("delete a/b")
    equal(sorted(os.listdir(root)), [".quorate~live", "my notes"], "the files")


def test_full_directory():
  """a full or read-only file system keeps the old object"""
  if not os.environ.get(tap.PRIVATE):
    raise tap.Skip("this needs a mount namespace of its own")
  with tempfile.TemporaryDirectory() as root, Bucket(root) as bucket, contextlib.ExitStack() as stack:
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64k", "none", root], check=True)
    stack.callback(subprocess.run, ["umount", root], check=True)
    bucket("put a 5")
    bucket("put a 100000", "NO_SPACE", "free some space")
    subprocess.run(["mount", "-o", "remount,ro", root], check=True)
    bucket("put a 6", "DENIED", "Read-only")
    equal((bucket("get a"), os.listdir(root)), ("5", ["a"]), "what is left")


def test_signature():
  """the server signs the example of Amazon's manual as Amazon does"""
  headers = {"host": "examplebucket.s3.amazonaws.com", "range": "bytes=0-9", "x-amz-date": "20130524T000000Z",
             "x-amz-content-sha256": "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"}
  equal(buckets.signature("wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", "20130524/us-east-1/s3/aws4_request", "GET", "/test.txt", headers),
        "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41", "the signature")


def test_http():
  """S3 keeps the contract with short pages, on one connection for each thread"""
  with served() as (server, bucket):
    server.page_keys = 2
    server.objects.update({"prefix/": b"", "prefix/a & b": b"", "prefix/ü": b"", "prefix2/a": b""})
    contract(bucket)
    server.page_keys = 1000
    check_pages(bucket, lambda name: server.objects.update({f"prefix/many/{name}": b""}), 2100)
    equal(int(bucket("requests -")), server.requests.total(), "the requests")
    check(server.connections <= 4, f"{server.connections} connections")


def test_https():
  """S3 keeps the contract over TLS and without a prefix, and refuses an unknown certificate"""
  with served(True, path="bucket") as (server, bucket):
    contract(bucket)
    check(server.connections <= 4, f"{server.connections} connections")
    server.faults = [buckets.DOWN, buckets.LOST]
    bucket("put ab 1500000")
    for ca in (None, server.credentials):
      with Bucket(server.url(ca=ca), server.credentials) as wary:
        wary("get ab", "CONFIG", "ca=/FILE")


def test_repeats():
  """passing faults are repeated, also in the middle of a listing"""
  with served() as (server, bucket):
    server.page_keys = 1
    bucket("put b 1")
    for fault in (buckets.SLOW_DOWN, buckets.DOWN, buckets.LOST, buckets.CUT, Answer(502, b"<html>"), refusal(400, "RequestTimeout"),
                  refusal(400, "ThrottlingException"), Answer(524), refusal(200, "InternalError")):
      for line, result in (("put a 900", ""), ("get a", "900"), ("list /", "a=900 b=1"), ("delete a", "")):
        server.faults = [None, fault] if line == "list /" else [fault]
        equal((bucket(line), server.faults), (result, []), f"{line} after {fault}")
    server.faults = [refusal(200, "InternalError"), refusal(400, "BadDigest"), buckets.SLOW_DOWN, buckets.SLOW_DOWN]
    bucket("put c 3")
    equal(bucket("list /"), "b=1 c=3", "the objects")


def test_lasting_faults():
  """a server that stays throttled, damaged, silent or down is an error"""
  for fault, words in ((buckets.SLOW_DOWN, "throttling"), (buckets.CUT, "partial"), (Answer(200), "damaged"), (buckets.STALL, "Timeout")):
    with served(timeout=1 if fault == buckets.STALL else 600) as (server, bucket):
      server.fault = fault
      bucket("list /", "IO", words)
      equal(bucket("requests -"), "2" if fault == buckets.STALL else "4", "the tries")
  with buckets.Server() as server, socket.socket() as closed:
    closed.bind(("127.0.0.1", 0))
    with Bucket(f"http://127.0.0.1:{closed.getsockname()[1]}/bucket", server.credentials) as bucket:
      bucket("get a", "IO", "connect")


def test_refusals():
  """a refusal names its cause, and is neither repeated nor taken for a missing object"""
  with served() as (server, bucket):
    for server.fault, error, words in (
        (buckets.EXPIRED, "DENIED", "expired"), (buckets.FULL, "NO_SPACE", "quota"), (Answer(507), "NO_SPACE", "full"),
        (refusal(403, "RequestTimeTooSkewed"), "DENIED", "clock"), (refusal(403, "AccessDenied"), "DENIED", "policy"),
        (Answer(501), "CONFIG", "lacks a part"), (Answer(413), "CONFIG", "large objects"),
        (refusal(404, "NoSuchBucket"), "CONFIG", "does not exist"), (Answer(404, b"\x1b[2J"), "CONFIG", "S3 server"),
        (refusal(400, "a&#10;&#155;b"), "CONFIG", "HTTP 400 for"), (refusal(400, "Novel"), "CONFIG", "HTTP 400 Novel for"),
        (Answer(301, b"", {"X-Amz-Bucket-Region": "eu-west-3\x1b"}), "CONFIG", "?region=eu-west-3 "),
        (Answer(307, b"", {"Location": server.url()}), "CONFIG", "redirects")):
      server.requests.clear()
      for line in ("put a 1", "get a", "delete a", "list /"):
        bucket(line, error, words)
      equal(server.requests.total(), 4, "the requests")
    server.fault = refusal(404, "NoSuchKey")
    bucket("list /", "CONFIG")
    bucket("delete a")
    server.fault, server.region = None, "eu-north-1"
    bucket("list /", "CONFIG", "?region=eu-north-1")
    with Bucket(server.url(region=server.region), server.credentials) as moved:
      moved("list /")


def test_credentials():
  """credentials come from the file as it is now, or from the environment"""
  with served() as (server, bucket):
    server.token = "t/+=" * 1000
    file, good = Path(server.credentials), f"{buckets.CREDENTIALS}aws_session_token={server.token}\n"
    for text, error, words in (
        (buckets.CREDENTIALS, "DENIED", "expired"), (good, "OK", ""), (good.replace("[default]", ""), "OK", ""),
        ("\ufeff" + good.replace("\n", " # note\r\n") + "[other]\naws_access_key_id = x", "OK", ""), (good.replace("\n", "\r"), "OK", ""),
        (f"export AWS_ACCESS_KEY_ID={buckets.KEY_ID}\nexport\tAWS_SECRET_ACCESS_KEY='{buckets.SECRET}'\nexport AWS_SESSION_TOKEN=\"{server.token}\"", "OK", ""),
        (good.replace("0123", ""), "DENIED", "wrong"), (good.replace("QUORATE", ""), "DENIED", "wrong"), (good + "oops", "DENIED", ":5: expected"),
        (good.replace("=t/", "=t\vx:"), "DENIED", "AWS_SESSION_TOKEN"), (good * 20, "DENIED", "64 KiB"), (good.replace("default", "backup"), "DENIED",
                                                                                                          "[default]")):
      file.write_bytes(text.encode())
      bucket("put a 1", error, words)
    variables = {"AWS_ACCESS_KEY_ID": buckets.KEY_ID, "AWS_SECRET_ACCESS_KEY": buckets.SECRET, "AWS_SESSION_TOKEN": server.token}
    with Bucket(server.url(profile="backup"), file, **variables) as named, Bucket(server.url(), **variables) as inherited, Bucket(server.url()) as without:
      equal((named("get a"), inherited("get a")), ("1", "1"), "the object")
      without("get a", "DENIED", "AWS_ACCESS_KEY_ID")
      file.unlink()
      named("get a", "DENIED", "No such file")


def test_credential_process():
  """a credential process runs once for many requests, again before its credentials expire or after a refusal, and never for long"""
  def printing(life_s=None, **members):
    expiry = life_s and datetime.datetime.fromtimestamp(time.time() + life_s, datetime.timezone(datetime.timedelta(hours=5))).isoformat()
    output.write_text(json.dumps({"Version": 1, "AccessKeyId": buckets.KEY_ID, "SecretAccessKey": buckets.SECRET, "SessionToken": server.token,
                                  "Expiration": expiry, **members}))

  def count_runs():
    return len(runs.read_text())

  with served(profile="sso") as (server, bucket):
    file, output, runs = (Path(server.directory.name, name) for name in ("credentials", "the output", "runs"))
    file.write_text(f'[default]\ncredential_process = false\n[sso]\r\ncredential_process = printf x >>{runs}; cat "{output}"\r\n'
                    "[profile sso]\ncredential_process = false\n")
    file.chmod(0o620)
    bucket("put a 1", "DENIED", "chmod go-w")
    file.chmod(0o600)
    if os.geteuid() == 0:
      os.chown(file, 65534, -1)
      bucket("put a 1", "DENIED", "another user")
      os.chown(file, 0, -1)
    printing(life_s=-60)
    bucket("put a 1", "DENIED", "printed expired")
    for members in ({"Version": 2}, {"AccessKeyId": None}, {"Expiration": "tomorrow"}, {"Expiration": 7}):
      printing(**members)
      bucket("put a 1", "DENIED", "must print JSON")
    printing(SessionToken="a\r\nb: c")
    bucket("put a 1", "DENIED", "AWS_SESSION_TOKEN")
    for server.token in ("first", "second"):
      printing(life_s=3600)
      bucket("put a 1")
    before = count_runs()
    bucket("race r 10")
    equal(count_runs() - before, 0, "the runs for many requests")
    printing(life_s=8)
    server.faults = [buckets.EXPIRED]
    bucket("put a 1")
    before = count_runs()
    printing(life_s=3600)
    wait_for(lambda: bucket("get a") and count_runs() > before, 60, "a run before the expiry")
    server.faults = [buckets.EXPIRED]
    printing(life_s=6)
    bucket("put a 1")
    before = count_runs()
    output.unlink()
    wait_for(lambda: bucket("get a") and count_runs() > before, 60, "a failed run, after which the valid credentials serve")
    server.faults = [buckets.EXPIRED]
    server.token = None
    printing()
    bucket("put a 1")
    server.token = "another"
    bucket("put a 1", "DENIED", "have expired")
    server.token = None
    bucket("put a 1")
    file.write_text(f"[sso]\ncredential_process = readlink /proc/self/fd/2 >{runs}; cat '{output}'")
    bucket("put a 1")
    equal(runs.read_text(), "/dev/null\n", "the standard error of a new command")
    for command, words in (("exit 3", "exited with 3"), ("sleep 600", "too slow")):
      file.write_text(f"credential_process = {command}")
      with Bucket(server.url(timeout=1), file) as failing:
        failing("get a", "IO", words)
    file.write_text(buckets.CREDENTIALS + "credential_process = false")
    with Bucket(server.url(), file) as static:
      static("get a")


def test_encryption():
  """uploads, and nothing else, carry the headers that a policy of server-side encryption demands"""
  with served() as (server, bucket):
    key = "arn:aws:kms:eu-west-1:111122223333:key/1234"
    server.encryption = {"x-amz-server-side-encryption": "aws:kms", "x-amz-server-side-encryption-aws-kms-key-id": key}
    bucket("put a 1", "DENIED", "server_side_encryption")
    for code, words in (("InvalidKeyUsageException", "symmetric key"), ("AccessDeniedException", "kms:Decrypt")):
      server.faults = [buckets.refusal(400, f"KMS.{code}")]
      bucket("put a 1", "DENIED", words)
    server.token = "token"
    Path(server.credentials).write_text(f"{buckets.CREDENTIALS}aws_session_token = token\nserver_side_encryption = aws:kms\nsse_kms_key_id = {key}\n")
    equal([bucket(line) for line in ("put a 1", "get a", "list /", "delete a")], ["", "1", "a=1", ""], "the results")


def test_probe():
  """the check before an archive begins accepts a server without ranges, names what any other server lacks, and leaves only its marker"""
  usual, empty = buckets.Handler.apply, b"<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"

  def problem_of(behave):
    with buckets.Server() as server, mock.patch.object(buckets.Handler, "apply", lambda *call: behave(*call) or usual(*call)):
      done = subprocess.run([f"{tap.BUILD}/storage/quorate-log", "archive", "check"], capture_output=True, text=True, timeout=120, check=False,
                            input=json.dumps({"url": server.url(timeout=2), "credentials": server.credentials}))
    return json.loads(done.stdout).get("problem", ""), [name for name in server.objects if "_check" not in name], len(server.objects)

  pages = [Answer(200, b"Please log in")]
  equal(problem_of(lambda request, *_: "range" in request.headers and pages and pages.pop())[0], "", "a proxy's page in place of a range")
  for has_ranges in (True, False):
    equal(problem_of(lambda request, *_: setattr(request.server, "has_ranges", has_ranges)), ("", ["prefix/quorate-archive"], 1), "a good server")
  for words, left, behave in (
      ("large objects", 0, lambda request, verb, body: len(body) > 500000 and Answer(413)),
      ("throttling", 0, lambda request, verb, _: verb == "LIST" and buckets.SLOW_DOWN),
      ("a range of a new", 0, lambda request, *_: "range" in request.headers and Answer(206, bytes(200))),
      ("newest version", 0, lambda request, verb, body: verb == "PUT" and request.path.removeprefix("/bucket/") in request.server.objects and Answer(200)),
      ("list new objects", 0, lambda request, verb, _: verb == "LIST" and Answer(200, empty)),
      ("delete an object", 2, lambda request, verb, _: verb == "DELETE" and Answer(204))):
    problem, *objects = problem_of(behave)
    check(words in problem and objects == [[], left], f"{words}: {problem!r}, and the objects {objects}")


if __name__ == "__main__":
  tap.keep_mounts_private()
  tap.run([test_directory, test_root, test_full_directory, test_signature, test_http, test_https, test_repeats, test_lasting_faults, test_refusals,
           test_credentials, test_credential_process, test_encryption, test_probe])
