"""A small S3 server on loopback, which checks signatures and injects faults.

  with buckets.Server() as server:      # or Server(is_secure=True)
    server.url(), server.credentials    # what Quorate needs
    server.objects, server.requests     # bytes by key, and counts by PUT, GET, LIST and DELETE
    server.delay_s = 0.05
    server.fault = buckets.FULL         # answers every request until it is None again
    server.faults = [None, buckets.CUT] # answer the next requests, one each
"""

import base64
import collections
import contextlib
import hashlib
import hmac
import http.server
import re
import ssl
import subprocess
import tempfile
import threading
from pathlib import Path
from urllib.parse import parse_qsl, quote
from xml.sax.saxutils import escape

KEY_ID, SECRET = "QUORATETEST", "a/test+secret=0123456789"
CREDENTIALS = f"[default]\naws_access_key_id = {KEY_ID}\naws_secret_access_key = {SECRET}\n"
Answer = collections.namedtuple("Answer", "status body headers", defaults=(b"", {}))


def refusal(status, code, more=""):
  return Answer(status, f'<?xml version="1.0"?>\n<Error><Code>{code}</Code><Message>{SECRET}</Message>{more}</Error>'.encode())


# A fault is an Answer, or one of these. DOWN drops the request, LOST only its answer, and CUT half of the answer's body.
DOWN, LOST, CUT, STALL = "down", "lost", "cut", "stall"
SLOW_DOWN, FULL, EXPIRED = refusal(503, "SlowDown"), refusal(403, "QuotaExceeded"), refusal(400, "ExpiredToken")


def signature(secret, scope, method, target, headers):
  """Signature Version 4 over `headers`."""
  path, _, query = target.partition("?")
  query = "&".join(f"{name}={quote(value, safe='')}" for name, value in sorted(parse_qsl(query, keep_blank_values=True)))
  names = sorted(headers)
  request = "\n".join([method, path, query, *(f"{name}:{headers[name]}" for name in names), "", ";".join(names), headers["x-amz-content-sha256"]])
  key = f"AWS4{secret}".encode()
  for part in [*scope.split("/"), "\n".join(["AWS4-HMAC-SHA256", headers["x-amz-date"], scope, hashlib.sha256(request.encode()).hexdigest()])]:
    key = hmac.digest(key, part.encode(), "sha256")
  return key.hex()


class Handler(http.server.BaseHTTPRequestHandler):
  protocol_version = "HTTP/1.1"
  disable_nagle_algorithm = True

  def log_message(self, *_):
    pass

  def handle(self):
    with contextlib.suppress(OSError):
      super().handle()

  def check(self, body):
    key_id, scope, names, signed = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=(.*?)/(.*), ?SignedHeaders=(.*), ?Signature=(.*)",
                                                self.headers["authorization"]).groups()
    headers = {name: self.headers[name] for name in ["host", *names.split(";")]}
    if key_id != KEY_ID:
      return refusal(403, "InvalidAccessKeyId")
    if scope.split("/") != [headers["x-amz-date"][:8], self.server.region, "s3", "aws4_request"]:
      return refusal(400, "AuthorizationHeaderMalformed", f"<Region>{self.server.region}</Region>")
    if signed != signature(SECRET, scope, self.command, self.path, headers):
      return refusal(403, "SignatureDoesNotMatch")
    if headers.get("x-amz-security-token") != self.server.token:
      return EXPIRED
    if headers["x-amz-content-sha256"] != hashlib.sha256(body).hexdigest():
      return refusal(400, "XAmzContentSHA256Mismatch")
    if self.command == "PUT" and base64.b64decode(headers["content-md5"]) != hashlib.md5(body).digest():
      return refusal(400, "BadDigest")
    encryption = {name: value for name, value in headers.items() if "encryption" in name}
    if encryption != (self.server.encryption if self.command == "PUT" else {}):
      return refusal(403, "AccessDenied")
    return None if self.path.startswith("/bucket/") else refusal(404, "NoSuchBucket")

  def listing(self):
    query, objects = dict(parse_qsl(self.path.partition("?")[2])), dict(self.server.objects)
    prefix, token = query.get("prefix", ""), query.get("continuation-token")
    after = token.removeprefix("+/= ") if token else query.get("start-after", "")
    names = {prefix + "".join(key[len(prefix):].partition(query["delimiter"])[:2]) for key in objects if key.startswith(prefix)}
    names = sorted(name for name in names if name > after)
    page = names[:min(int(query["max-keys"]), self.server.page_keys)]
    folders = [name for name in page if name.endswith("/") and name != prefix]
    parts = [f"<Prefix>{prefix}</Prefix><KeyCount>{len(page)}</KeyCount><IsTruncated>{str(page != names).lower()}</IsTruncated>"]
    parts += [f"<NextContinuationToken>+/= {escape(page[-1])}</NextContinuationToken>"] if page != names else []
    parts += [f"<Contents><Key>{escape(name)}</Key><Size>{len(objects[name])}</Size></Contents>" for name in page if name not in folders]
    parts += [f"<CommonPrefixes><Prefix>{escape(name)}</Prefix></CommonPrefixes>" for name in folders]
    return f'<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">{"".join(parts)}</ListBucketResult>'.encode()

  def apply(self, verb, body):
    key, objects = self.path.removeprefix("/bucket/"), self.server.objects
    if verb == "LIST":
      return Answer(200, self.listing())
    if verb == "PUT":
      objects[key] = body
      return Answer(200)
    if verb == "DELETE":
      objects.pop(key, None)
      return Answer(204)
    if (body := objects.get(key)) is None:
      return refusal(404, "NoSuchKey")
    if "range" not in self.headers or not self.server.has_ranges:
      return Answer(200, body)
    first, last = map(int, self.headers["range"].removeprefix("bytes=").split("-"))
    return Answer(206, memoryview(body)[first:last + 1]) if first < len(body) else refusal(416, "InvalidRange")

  def serve(self):
    server, verb = self.server, "LIST" if "list-type=2" in self.path else self.command
    body = self.rfile.read(int(self.headers.get("content-length", 0)))
    with server.lock:
      server.requests[verb] += 1
      fault = server.faults.pop(0) if server.faults else server.fault
    self.close_connection = isinstance(fault, str)
    server.has_ended.wait(600 if fault == STALL else server.delay_s)
    if fault in (DOWN, STALL):
      return
    answer = fault if isinstance(fault, Answer) else self.check(body) or self.apply(verb, body)
    if fault == LOST:
      return
    self.send_response(answer.status)
    for name, value in {"Content-Length": len(answer.body), **answer.headers}.items():
      self.send_header(name, value)
    self.end_headers()
    with server.lock:
      server.sent_bytes += len(answer.body)
    self.wfile.write(answer.body[:len(answer.body) // 2] if fault == CUT else answer.body)

  do_GET = do_PUT = do_DELETE = serve


class Server(http.server.ThreadingHTTPServer):
  request_queue_size = 128

  def __init__(self, is_secure=False):
    super().__init__(("127.0.0.1", 0), Handler)
    self.objects, self.requests, self.connections, self.sent_bytes = {}, collections.Counter(), 0, 0
    self.delay_s, self.fault, self.faults = 0.0, None, []
    self.region, self.token, self.page_keys = "us-east-1", None, 1000
    self.has_ranges, self.encryption = True, {}  # the headers that the bucket's policy demands of an upload
    self.lock, self.has_ended = threading.Lock(), threading.Event()
    self.directory = tempfile.TemporaryDirectory(prefix="quorate-bucket-")
    self.credentials, self.ca = f"{self.directory.name}/credentials", None
    Path(self.credentials).write_text(CREDENTIALS)
    if is_secure:
      self.ca, key = f"{self.directory.name}/ca.pem", f"{self.directory.name}/key.pem"
      subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=test",
                      "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", self.ca], check=True, capture_output=True, timeout=60)
      context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
      context.load_cert_chain(self.ca, key)
      self.socket = context.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

  def server_bind(self):
    self.socket.bind(self.server_address)  # without the base class's lookup of the host's name

  def verify_request(self, *_):
    self.connections += 1
    return True

  def url(self, path="bucket/prefix", **options):
    query = "&".join(f"{name}={value}" for name, value in {"ca": self.ca, **options}.items() if value)
    return f"{'https' if self.ca else 'http'}://127.0.0.1:{self.socket.getsockname()[1]}/{path}?{query}".rstrip("?")

  def __exit__(self, *_):
    self.has_ended.set()
    self.shutdown()
    self.server_close()
    self.directory.cleanup()
