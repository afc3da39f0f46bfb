#!/usr/bin/python3
"""Clients' certificates at the daemons and the Kafka gateways: curl, librdkafka, Java and single requests."""

import collections
import contextlib
import datetime
import http.client
import json
import os
import pathlib
import random
import signal
import ssl
import subprocess

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

import tap
import callers
import controld
import gateways
import jvm
from cluster import mortal, wait_for
from kafka_access import GROUP, INVALID, READ, WRITE, acl, add, as_admin, listed
from kafka_security import SETTINGS, await_audit, new_certificate, path, plain, topics
from tap import check, equal
from tokens import basic

Identity = collections.namedtuple("Identity", "certificate key chain file")
DAY_S = 86400
SHOP = r"CN=shop,OU=Web Shop,O=Acme\, Inc."
AUTHORITY = x509.BasicConstraints(True, None)
METADATA = bytes.fromhex("0003 0001 00000000 ffff 00000000")


def moment(seconds):
  return datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=seconds)


def issue(site, name, issuer, *extensions, life_s=(-DAY_S, DAY_S), has_key_ids=True):
  """Its file has the key and the chain. Without an issuer it signs itself."""
  name = x509.Name.from_rfc4514_string(name) if isinstance(name, str) else name
  key, serial = ec.generate_private_key(ec.SECP256R1()), x509.random_serial_number()
  builder = x509.CertificateBuilder(issuer.certificate.subject if issuer else name, name, key.public_key(), serial)
  for extension in extensions:
    builder = builder.add_extension(extension, True)
  if has_key_ids:
    builder = builder.add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), False)
    builder = builder.add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key((issuer.key if issuer else key).public_key()), False)
  certificate = builder.not_valid_before(moment(life_s[0])).not_valid_after(moment(life_s[1])).sign(issuer.key if issuer else key, hashes.SHA256())
  made = Identity(certificate, key, certificate.public_bytes(Encoding.PEM) + (issuer.chain if issuer else b""), path(site, f"{serial}.pem"))
  pathlib.Path(made.file).write_bytes(key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()) + made.chain)
  return made


def revocation(issuer, *revoked, extensions=(), age_s=DAY_S, name=None):
  """The list is overdue, and still counts."""
  builder = x509.CertificateRevocationListBuilder(x509.Name.from_rfc4514_string(name) if name else issuer.certificate.subject, moment(-age_s), moment(-60))
  for one in revoked:
    builder = builder.add_revoked_certificate(x509.RevokedCertificateBuilder(one.certificate.serial_number, moment(-DAY_S)).build())
  for extension in extensions:
    builder = builder.add_extension(extension, not isinstance(extension, x509.CRLNumber))
  return builder.sign(issuer.key, hashes.SHA256()).public_bytes(Encoding.PEM)


@contextlib.contextmanager
def running(count=3):
  settings = {"control": {**SETTINGS["control"], "nodes": ",".join("123"[:count])}}
  with tap.small_cluster(settings, nodes=count, security="required", logs=("orders", "secret")) as nodes, controld.Daemons(nodes) as daemons:
    site = callers.Site(nodes, daemons)
    new_certificate(site)
    site.ca = issue(site, "CN=root", None, AUTHORITY)
    site.shop = issue(site, SHOP, site.ca, x509.ExtendedKeyUsage([ExtendedKeyUsageOID.CLIENT_AUTH]))
    pathlib.Path(path(site, "ca.pem")).write_bytes(site.ca.chain)
    daemons.flags = ("--certificate", path(site, "tls.pem"), "--key", path(site, "tls.key"), "--client-ca", path(site, "ca.pem"))
    site.kafka = gateways.Gateways(nodes, daemons.flags)
    nodes.start()
    daemons.start()
    nodes.wait_everywhere(lambda node: site.local(node).ask("get", "/readyz").status == 200, "the daemons are ready")
    site.role("shop", "logs:append,read:orders", "consumer-groups:consume:billing")
    nodes.quorate("client", "create", "shop", "--role", "shop", "--certificate", SHOP)
    site.kafka.credentials = ("other", site.client("other", "reader"))
    with site.kafka:
      yield site


def context(site, identity):
  made = ssl.create_default_context(cafile=path(site, "tls.pem"))
  if identity:
    made.load_cert_chain(identity.file)
  return made


def address(site, node):
  return site.daemons.output(node).split("page at https://")[1].split("/")[0]


def https(site, identity):
  return contextlib.closing(http.client.HTTPSConnection(address(site, 1), context=context(site, identity), timeout=60))


def whoami(site, identity, headers=None):
  """The subject, or the refusal."""
  with https(site, identity) as connection:
    connection.request("GET", "/v1/whoami", headers=headers or {})
    answer = json.load(connection.getresponse())
    return answer.get("subject") or answer["detail"]


def connect(site, identity, version=ssl.TLSVersion.TLSv1_3):
  connection, settings = gateways.Connection(site.kafka.port(1)), context(site, identity)
  settings.maximum_version = version
  connection.socket = settings.wrap_socket(connection.socket, server_hostname="127.0.0.1")
  return connection


def is_served(connection):
  try:
    connection.send_frame(METADATA)
    return connection.receive_frame() is not None
  except (ssl.SSLError, ConnectionError):
    return False


def run(*command, **options):
  done = subprocess.run(mortal(list(command)), capture_output=True, timeout=120, check=False, **options)
  equal(done.returncode, 0, f"the status of {done}")
  return done.stdout


def kcat(site, identity, *words, **options):
  return run("kcat", "-b", site.kafka.bootstrap(), "-Xsecurity.protocol=SSL", f"-Xssl.ca.location={path(site, 'tls.pem')}",
             f"-Xssl.certificate.location={identity.file}", f"-Xssl.key.location={identity.file}", *words, **options)


def clients(site):
  """curl and librdkafka act as the certificate's subject, with its rights"""
  def curl(route, *words):
    return json.loads(run("curl", "-sS", "--noproxy", "*", "--cacert", path(site, "tls.pem"), "--cert", site.shop.file,
                          f"https://{address(site, 2)}{route}", *words))

  equal([curl("/v1/whoami")[key] for key in ("subject", "via")], ["client:shop", "certificate"], "the caller")
  equal(curl("/v1/logs/secret/records", "-d", "curl")["status"], 403, "the status at another log")
  curl("/v1/logs/orders/records", "-d", "curl")
  kcat(site, site.shop, "-P", "-t", "orders", input=b"kcat\n")
  equal(kcat(site, site.shop, "-G", "billing", "-o", "beginning", "-c", "2", "orders"), b"curl\nkcat\n", "the records")
  await_audit(site, subject="client:shop", action="kafkaLogin", object="SSL", result="ok")


def first_requests(site):
  """Large pipelined appends may come first, also with TLS 1.2"""
  values = [bytes([number]) * 100000 for number in range(3)]
  with connect(site, site.shop, ssl.TLSVersion.TLSv1_2) as connection:
    for value in values:
      connection.send_produce("orders", gateways.batch(value))
    equal([connection.receive_produce()[0] for _ in values], [0] * 3, "the errors")
    check(connection.read("orders", 5)[2:] == values, "the log has other records")
    equal(set(topics(connection)), {"orders"}, "the visible topics")


def other_credentials(site):
  """SASL and Authorization replace any certificate, and those of browsers and proxies do not count"""
  for identity in (None, site.shop, issue(site, SHOP, None)):
    equal(whoami(site, identity, {"Authorization": basic(*site.kafka.credentials)}), "client:other", "the subject")
    with connect(site, identity) as connection:
      equal(connection.authenticate(*plain(*site.kafka.credentials)).error_code, 0, "the login")
      check("secret" in topics(connection), "the connection lacks the rights of its login")
  with connect(site, site.shop) as failed, connect(site, None) as anonymous:
    failed.authenticate(*plain("other", "wrong"))
    equal((is_served(failed), is_served(anonymous)), (False, False), "service without a login")
  for header in ({"Sec-Fetch-Site": "cross-site"}, {"Origin": "null"}, {"User-Agent": "Mozilla/5.0 (KHTML, like Gecko)"}, {"Via": "1.1 proxy"}):
    equal(whoami(site, site.shop, header), whoami(site, None), f"the answer with {header}")


def expect_refusal(site, identity, words):
  answer = whoami(site, identity)
  check(words in answer, f"{answer!r} lacks {words!r}")
  with connect(site, identity) as connection:
    check(not is_served(connection), f"the gateway serves despite: {words}")


def refusals(site):
  """A bad certificate is refused with the reason, and audited"""
  for identity, words in (
      (issue(site, "CN=shop", site.ca), "no user or client"), (issue(site, SHOP, None), "not signed by"),
      (issue(site, SHOP, issue(site, "CN=root", None, AUTHORITY)), "is refused"), (issue(site, SHOP, issue(site, "CN=leaf", site.ca)), "invalid chain"),
      (issue(site, SHOP, site.ca, life_s=(-DAY_S, -5)), "has expired"), (issue(site, SHOP, site.ca, life_s=(3600, DAY_S)), "not valid yet"),
      (issue(site, SHOP, site.ca, x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH])), "not for clients"),
      (issue(site, "OU=many," * 60 + SHOP, site.ca), "over 400 bytes"), (issue(site, x509.Name([]), site.ca), "is empty")):
    expect_refusal(site, identity, words)
  cannot_sign = issue(site, SHOP, site.ca, x509.KeyUsage(*[False] * 4, True, *[False] * 4))
  for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
    with contextlib.suppress(ssl.SSLError, ConnectionError), connect(site, cannot_sign, version) as connection:
      check(not is_served(connection), f"{version} accepts a key that must not sign")
  wait_for(lambda: "the certificate 'CN=shop': no user or client" in site.kafka.output(1), 60, "the gateway's message")
  for action in ("kafkaLogin", "getWhoami"):
    await_audit(site, subject="CN=shop", action=action, result="bad-credentials")
  for kind, name, certificate, problem in (("users", "shop", SHOP, "in-use"), ("clients", "twin", SHOP, "in-use"),
                                           ("users", "a", "CN=a, O=b", "bad-argument"), ("users", "a", "/CN=a", "bad-argument")):
    equal(site.local().ask("post", f"/v1/{kind}", {"name": name, "certificate": certificate}).problem, problem, certificate)


@contextlib.contextmanager
def cut_off(site, identity):
  """What happens inside must end a Kafka connection and an HTTP stream."""
  with connect(site, identity) as connection, https(site, identity) as stream:
    stream.request("GET", "/v1/logs/orders/records?from=end", headers={"Accept": "text/event-stream"})
    response = stream.getresponse()
    equal((is_served(connection), response.status), (True, 200), "service at first")
    yield
    wait_for(lambda: not is_served(connection), 60, "the connection's end")
    wait_for(lambda: not response.read1(), 60, "the stream's end")


def reload(site, contents, words="reloaded"):
  printed = [(servers, len(servers.output(1))) for servers in (site.daemons, site.kafka)]
  pathlib.Path(path(site, "next.pem")).write_bytes(contents)
  os.replace(path(site, "next.pem"), path(site, "ca.pem"))
  for servers, _ in printed:
    servers.processes[1].send_signal(signal.SIGHUP)
  for servers, before in printed:
    wait_for(lambda servers=servers, before=before: f"{words} {path(site, 'ca.pem')}" in servers.output(1)[before:], 60, words)


def endings(site):
  """Open connections end when the subject or its certificate goes, by a change, a revocation list or time"""
  middle = issue(site, "CN=middle", site.ca, AUTHORITY)
  ada = issue(site, "CN=ada", middle)
  site.user("ada", "shop")
  for words in ("alter ada --certificate none", "delete ada --yes"):
    site.nodes.quorate("user", "alter", "ada", "--certificate", "CN=ada")
    with cut_off(site, ada):
      site.nodes.quorate("user", *words.split())
  lost = issue(site, SHOP, middle)
  with cut_off(site, issue(site, SHOP, site.ca, life_s=(-DAY_S, 15))), connect(site, site.shop) as bystander:
    check(is_served(bystander), "no service before the reload")
    with cut_off(site, lost):
      reload(site, site.ca.chain * 2 + revocation(middle, lost))
    reload(site, site.ca.chain + revocation(middle, lost)[:-60], "kept the old contents of")
    expect_refusal(site, lost, "is revoked")
    equal(whoami(site, issue(site, SHOP, middle)), "client:shop", "the subject of a replacement")
    check(is_served(bystander), "the reload has closed another connection")
    reload(site, site.ca.chain + revocation(site.ca, middle))
    expect_refusal(site, issue(site, SHOP, middle), "is revoked")
    reload(site, middle.chain + revocation(middle, lost))
    expect_refusal(site, lost, "is revoked")
    reload(site, middle.chain + revocation(site.ca, middle))
    expect_refusal(site, issue(site, SHOP, middle), "is refused")


def acls(site):
  """ACLs name certificates as in Kafka, and similar names stay apart"""
  names = ["CN=app,OU=a", "CN=app,OU=A", r"CN=app\,OU\=a", r'CN=app,OU=\" Topic All literal x']
  with as_admin(site) as admin:
    wanted = [acl(name, WRITE, f"t{at}") for at, name in enumerate(names)]
    equal(add(admin, *wanted, acl(SHOP, READ, "g", GROUP), acl("CN=a, O=b", READ, "t")), [0] * 5 + [INVALID], "the errors")
    equal(sum((listed(admin, name) for name in names), []), wanted, "the ACLs")
  equal(len(site.local().get("/v1/clients/shop")["grants"]), 1, "the ACLs of an existing subject")
  for at, name in enumerate(names):
    with connect(site, issue(site, name, site.ca)) as connection:
      equal([topic for topic, error in topics(connection, ["t0", "t1", "t2", "t3"]).items() if error != 29], [f"t{at}"], f"the topics of {name}")


def quotas(site):
  """The subject's quota applies to a connection's first request, and to transactions over HTTP"""
  def is_throttled():
    with connect(site, site.shop) as connection:
      connection.send_produce("orders", gateways.batch(b"x" * 1000))
      return connection.receive().throttle_time_ms > 0

  site.change("patch", "/v1/quotas/client:shop", {"append_rate": 1000})
  wait_for(is_throttled, 60, "a first request is throttled")
  with https(site, site.shop) as connection:
    def has_waited():
      connection.request("POST", "/v1/transactions", json.dumps([{"log": "orders", "data": "x" * 2000}]), {"Content-Type": "application/json"})
      connection.getresponse().read()
      return site.metric("quorate_control_http_throttled_seconds_total") > 0

    wait_for(has_waited, 60, "a transaction waits")


def java(site):
  """Java's tools and clients work with security.protocol=SSL"""
  def settings(identity):
    file = pathlib.Path(identity.file + ".properties")
    file.write_text(f"security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={path(site, 'tls.pem')}\n"
                    f"ssl.keystore.type=PEM\nssl.keystore.location={identity.file}\n")
    return "--command-config", file

  site.change("post", "/v1/users", {"name": "boss", "roles": ["admin"], "certificate": "CN=boss"})
  boss, app = (settings(issue(site, name, site.ca)) for name in ("CN=boss", "CN=java,O=Big Corp"))
  with jvm.running(jvm.class_path("latest"), site.kafka.bootstrap(), site.nodes.directory) as tools:
    tools.tool("acls", *boss, "--add", "--allow-principal", "User:CN=java,O=Big Corp", "--producer", "--topic", "secret")
    tools.tool("configs", *boss, "--alter", "--user", "CN=java,O=Big Corp", "--add-config", "producer_byte_rate=123456")
    check("123456" in tools.tool("configs", *boss, "--describe", "--user", "CN=java,O=Big Corp"), "the quota does not read back")
    equal(tools.tool("topics", *app, "--list").split(), ["secret"], "the topics")
    tools.run("org.apache.kafka.tools.ProducerPerformance", "--bootstrap-server", site.kafka.bootstrap(), *app,
              *"--topic secret --num-records 3 --record-size 9 --throughput -1".split())
  with site.kafka.connect() as connection:
    equal(list(map(len, connection.read("secret", 3))), [9] * 3, "the records")


def principals(site):
  """Random names read as they do in Java"""
  jvm.class_path("latest")
  luck = random.Random(1)
  kinds = [getattr(NameOID, kind) for kind in ("COMMON_NAME ORGANIZATION_NAME ORGANIZATIONAL_UNIT_NAME LOCALITY_NAME STATE_OR_PROVINCE_NAME STREET_ADDRESS "
                                               "USER_ID TITLE EMAIL_ADDRESS DOMAIN_COMPONENT").split()]

  def attribute(kind):
    return x509.NameAttribute(kind, "".join(luck.choices('aB0  ,=+<>#;"\\@\0' + "ü€" * (kind not in kinds[-2:]), k=luck.randint(1, 6))))

  names = [x509.Name([x509.RelativeDistinguishedName(map(attribute, luck.sample(kinds, luck.choice((1, 1, 2))))) for _ in range(luck.randint(1, 4))])
           for _ in range(60)]
  identities = [issue(site, name, site.ca) for name in [*names, "CN=a,C=DE"]]
  lines = run("java", *jvm.QUICK_START, os.path.join(jvm.FOLDER, "Principals.java"),
              input=b"".join(one.certificate.public_bytes(Encoding.PEM) for one in identities)).decode().splitlines()
  for identity, line in zip(identities, lines, strict=True):
    equal(whoami(site, identity).partition(" is refused")[0], f"the certificate '{line}'", "the name")


if __name__ == "__main__":
  tap.run([clients, first_requests, other_credentials, refusals, endings, acls, quotas, java, principals], running)
