#!/usr/bin/python3
"""TLS, SASL and rights at the Kafka gateways of a secured cluster."""

import concurrent.futures
import contextlib
import json
import os
import signal
import ssl
import struct
import subprocess
import time

import confluent_kafka
import kafka
from kafka.oauth import AbstractTokenProvider
from kafka.protocol.admin import ApiVersionRequest, DescribeAclsRequest, DescribeGroupsRequest, ListGroupsRequest
from kafka.protocol.admin import CreateTopicsRequest, DeleteGroupsRequest, DeleteTopicsRequest, SaslAuthenticateRequest, SaslHandShakeRequest
from kafka.protocol.commit import GroupCoordinatorRequest, OffsetCommitRequest, OffsetFetchRequest
from kafka.protocol.group import HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, SyncGroupRequest
from kafka.protocol.metadata import MetadataRequest

import tap
import callers
import controld
import gateways
import transactional
from cluster import mortal, wait_for, wait_for_data
from tap import check, equal
from tokens import base64url, hs256

UNKNOWN_TOPIC, TOPIC_REFUSED, GROUP_REFUSED, UNSUPPORTED_MECHANISM, ILLEGAL_STATE, CLUSTER_REFUSED, FAILED = 3, 29, 30, 33, 34, 31, 58
SETTINGS = {"control": {"nodes": "1,2,3", "spare": "16"}}
PASSWORD = "ada's pässword, =2C"
ISSUER = {"name": "corp", "url": "https://id.example", "audience": "quorate", "secret": "s" * 40, "claim": "realm.roles",
          "mappings": [{"value": "staff", "role": "shop"}]}


def path(site, name):
  return os.path.join(site.nodes.directory, name)


def new_certificate(site):
  command = ("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key -out tls.pem -subj /CN=gateway "
             "-addext subjectAltName=IP:127.0.0.1 -days 30")
  subprocess.run(command.split(), cwd=site.nodes.directory, check=True, capture_output=True, timeout=60)


@contextlib.contextmanager
def running(security, settings=None, logs=(), **options):
  with tap.small_cluster(settings or SETTINGS, security=security, logs=("orders", "secret", *logs), **options) as nodes, controld.Daemons(nodes) as daemons:
    site = callers.Site(nodes, daemons)
    site.kafka = gateways.Gateways(nodes, ("--certificate", path(site, "tls.pem"), "--key", path(site, "tls.key")))
    new_certificate(site)
    nodes.start()
    daemons.start()
    site.wait_ready()
    site.role("shop", "logs:append,read:order*", "consumer-groups:consume:billing*")
    site.secret = site.change("post", "/v1/clients", {"name": "shop", "roles": ["shop"], "scram": True})["secret"]
    site.kafka.credentials = ("shop", site.secret)
    with site.kafka:
      yield site


def external(life_s=600, **claims):
  now = int(time.time())
  return hs256(ISSUER["secret"], {"iss": ISSUER["url"], "aud": "quorate", "sub": "kim", "iat": now, "exp": now + life_s,
                                  "realm": {"roles": ["staff", "other"]}, **claims})


def bearer(token):
  return "OAUTHBEARER", f"n,,\x01auth=Bearer {token.removeprefix('Bearer ')}\x01\x01".encode()


def plain(name, password):
  return "PLAIN", f"\0{name}\0{password}".encode()


def stranger(site, node=1):
  return gateways.Connection(site.kafka.port(node))


def log_in(site, mechanism, message, node=1):
  connection = stranger(site, node)
  response = connection.authenticate(mechanism, message)
  equal(response.error_code, 0, f"the login, which said {response.error_message}")
  return connection


def refusal(site, mechanism, message):
  """The gateway's words. It then closes the connection."""
  with stranger(site) as connection:
    response = connection.authenticate(mechanism, message)
    equal((response.error_code, connection.receive_frame()), (FAILED, None), f"the answer to {message!r}")
    return response.error_message


def topics(connection, names=None):
  return {topic[1]: topic[0] for topic in connection.ask(MetadataRequest[1](names)).topics}


def kcat(site, mechanism, name, password, *arguments, **options):
  settings = {"security.protocol": "SASL_SSL", "ssl.ca.location": path(site, "tls.pem"), "sasl.mechanism": mechanism,
              "sasl.username": name, "sasl.password": password}
  words = [word for pair in settings.items() for word in ("-X", "=".join(pair))]
  return subprocess.run(mortal(["kcat", "-b", site.kafka.bootstrap(), *words, *arguments]), capture_output=True, timeout=120, check=False, **options)


def await_audit(site, **wanted):
  def is_there():
    return any(wanted.items() <= record.items() for record in site.local().ask("get", "/v1/audit?limit=1000", headers=callers.PAGE).json["records"])

  wait_for(is_there, 60, f"{wanted} in the audit log")


def passwords_and_secrets(site):
  """kcat writes and reads over TLS, as a user and as a client, with PLAIN and both SCRAMs"""
  site.idler = stranger(site)
  site.nodes.quorate("user", "create", "ada", "--role", "shop", "--scram", "on", input=PASSWORD.encode())
  lines = b""
  for mechanism in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"):
    for name, password in (("ada", PASSWORD), ("client:shop", site.secret)):
      part = b"".join(b"%s %d\n" % (name.encode() * 50, number) for number in range(2000))
      done = kcat(site, mechanism, name, password, "-P", "-t", "orders", "-X", "batch.size=50000", input=part)
      equal(done.returncode, 0, f"the status for {name} with {mechanism}, after {done.stderr!r}")
      lines += part
  check(kcat(site, "SCRAM-SHA-512", "user:ada", PASSWORD, "-C", "-t", "orders", "-e").stdout == lines, "kcat reads other records")
  await_audit(site, subject="user:ada", action="kafkaLogin", object="SCRAM-SHA-512", result="ok", **{"from": "127.0.0.1"})


def tokens(site):
  """python3-kafka logs in without headers; librdkafka uses an issuer's token"""

  class Provider(AbstractTokenProvider):
    def token(self):
      return site.token("user:ada").removeprefix("Bearer ")

  for mechanism in ("PLAIN", "SCRAM-SHA-256", "OAUTHBEARER"):
    producer = kafka.KafkaProducer(bootstrap_servers=site.kafka.bootstrap(), security_protocol="SASL_SSL", ssl_cafile=path(site, "tls.pem"),
                                   sasl_mechanism=mechanism, sasl_plain_username="shop", sasl_plain_password=site.secret,
                                   sasl_oauth_token_provider=Provider(), api_version=(2, 1))
    producer.send("orders", b"python").get(60)
    producer.close()
  site.change("post", "/v1/issuers", ISSUER)
  producer = confluent_kafka.Producer({"bootstrap.servers": site.kafka.bootstrap(), "security.protocol": "SASL_PLAINTEXT",
                                       "sasl.mechanism": "OAUTHBEARER", "oauth_cb": lambda _: (external(), time.time() + 600)})
  errors = {}
  for topic in ("orders", "secret"):
    producer.produce(topic, b"kim", on_delivery=lambda error, message: errors.update({message.topic(): error and error.code()}))
  producer.flush(60)
  equal(errors, {"orders": None, "secret": TOPIC_REFUSED}, "the errors")


def await_scram_refusal(site, name, password):
  errors = []
  producer = confluent_kafka.Producer({"bootstrap.servers": f"127.0.0.1:{site.kafka.port(1)}", "security.protocol": "SASL_PLAINTEXT", "log_level": 0,
                                       "sasl.mechanism": "SCRAM-SHA-256", "sasl.username": name, "sasl.password": password, "error_cb": errors.append})

  def is_refused():
    producer.poll(0)
    return any("set without SCRAM" in error.str() for error in errors)

  wait_for(is_refused, 60, f"the refusal of {name}")


def wrong_credentials(site):
  """Wrong credentials are refused and audited, and guesses are limited"""
  secret = site.client("plain", "shop")
  for name, password in (("ada", "wrong password"), ("shop", site.secret[:-1]), ("user:shop", site.secret), ("nobody", "x"), ("quorate-cli", "x")):
    equal(refusal(site, *plain(name, password)), "the name or the password is wrong", name)
  await_audit(site, subject="user:ada", action="kafkaLogin", result="wrong-password")
  site.change("post", "/v1/users", {"name": "joe", "password": PASSWORD, "scram": True})
  for name, password in (("joe", "wrong password"), ("plain", secret)):
    await_scram_refusal(site, name, password)
  claims = site.token("user:ada").split(".")[1]
  for token in (f"{base64url(json.dumps({'alg': 'none'}).encode())}.{claims}.", external(-10), external(aud="other"), f"qk.{site.key_pass().hex()}"):
    refusal(site, *bearer(token))
  for mechanism, message in (("PLAIN", b"ada\0shop\0" + site.secret.encode()), ("PLAIN", b"\0\xff\0x"), ("SCRAM-SHA-256", b"p=tls-unique,,n=a,r=b")):
    refusal(site, mechanism, message)
  site.change("post", "/v1/users", {"name": "bob", "password": PASSWORD})
  for _ in range(5):
    refusal(site, *plain("bob", "wrong password"))
  with stranger(site) as connection:
    connection.ask(SaslHandShakeRequest[1]("PLAIN"))
    connection.send(SaslAuthenticateRequest[1](plain("bob", PASSWORD)[1]))
    equal(connection.receive_frame(), None, "the answer to a sixth attempt")


def many_logins_at_once(site):
  """Thirty logins of one user with the right password are no guesses"""
  site.change("post", "/v1/users", {"name": "fleet", "password": PASSWORD})
  with concurrent.futures.ThreadPoolExecutor(30) as pool:
    for connection in pool.map(lambda _: log_in(site, *plain("fleet", PASSWORD)), range(30)):
      connection.socket.close()


def rights_that_hold_are_not_denied(site):
  """A revoked login's waiting fetch gets no refusal, and a transactional producer may start before its topics exist"""
  site.role("early", "logs:append:future*", "logs:read:orders")
  with log_in(site, *plain("early", site.client("early", "early"))) as connection:
    producer = transactional.Producer(site.kafka, "early")
    producer.connection = connection
    equal(wait_for(lambda: {producer.init()} - {transactional.LOADING}, 60, "a producer id"), {0}, "the error")
    connection.send_fetch("orders", {0: connection.search("orders", -1)[2]}, wait_ms=30000)
    site.nodes.quorate("token", "revoke", "--subject", "client:early")
    equal(connection.receive_frame(), None, "the end of the connection")


def scram_is_a_choice(site):
  """Only a new password switches SCRAM on, a later one keeps it, and no answer shows the verifier"""
  equal(site.local().ask("patch", "/v1/users/bob", {"scram": True}).problem, "bad-argument", "without a password")
  site.change("post", "/v1/users", {"name": "eve", "password": "the first one", "scram": True})
  equal(site.change("patch", "/v1/users/eve", {"password": PASSWORD})["scram"], True, "after a new password")
  equal(kcat(site, "SCRAM-SHA-256", "eve", PASSWORD, "-L").returncode, 0, "the status of kcat")
  equal(site.change("patch", "/v1/users/eve", {"password": None})["scram"], False, "without a password")
  equal(site.change("patch", "/v1/users/ada", {"scram": False})["scram"], False, "after switching it off")
  events = site.local().ask("get", "/v1/events?from=0", headers=callers.PAGE).json["events"]
  equal({event["args"]["scram"] for event in events if "scram" in event["args"]}, {"(hidden)", None}, "the verifiers in events")


def strangers(site):
  """Before authentication, a connection gets only ApiVersions and SASL, in small frames"""
  with stranger(site) as connection:
    equal(connection.ask(ApiVersionRequest[0]()).error_code, 0, "ApiVersions")
    connection.send(MetadataRequest[1](None))
    equal(connection.receive_frame(), None, "the answer to Metadata")
  with stranger(site) as connection:
    connection.socket.sendall(struct.pack(">i", 40000))
    equal(connection.receive_frame(), None, "the answer to a large frame")
  check("over 32 KiB before authentication" in site.kafka.output(1), site.kafka.output(1))
  for request, error in ((SaslHandShakeRequest[1]("GSSAPI"), UNSUPPORTED_MECHANISM), (SaslAuthenticateRequest[1](b"x"), ILLEGAL_STATE)):
    with stranger(site) as connection:
      equal((connection.ask(request).error_code, connection.receive_frame()), (error, None), f"the answer to {request}")


def each_request_needs_its_right(site):
  """Each request is refused without its right, whether or not the topic exists, and lists leave the rest out"""
  site.change("put", "/v1/logs/secret/consumer-groups/billing", {"to": "start"})
  site.change("put", "/v1/logs/orders/consumer-groups/theirs", {"to": "start"})
  with site.kafka.connect(site.kafka.coordinator("billing")) as connection:
    equal(topics(connection), {"orders": 0}, "all topics")
    equal(topics(connection, ["secret", "missing", "order-missing"]),
          {"secret": TOPIC_REFUSED, "missing": TOPIC_REFUSED, "order-missing": UNKNOWN_TOPIC}, "some topics")
    for topic in ("secret", "missing"):
      equal([connection.produce(topic, gateways.batch(b"x"))[0], connection.fetch(topic, 0)[0], connection.search(topic, -1)[0]], [TOPIC_REFUSED] * 3, topic)
    for group, topic, error in (("billing", "orders", 0), ("billing", "secret", TOPIC_REFUSED), ("theirs", "orders", GROUP_REFUSED)):
      equal(connection.ask(OffsetCommitRequest[2](group, -1, "", -1, [(topic, [(0, 0, "")])])).topics[0][1][0][1], error, f"a commit of {group} in {topic}")
      row = connection.ask(OffsetFetchRequest[2](group, [(topic, [0])])).topics[0][1][0]
      equal((row[1], row[3]), (-1 if error else 0, error), f"the offset of {group} in {topic}")
    equal([topic[0] for topic in connection.ask(OffsetFetchRequest[2]("billing", None)).topics], ["orders"], "all offsets")
    for request in (GroupCoordinatorRequest[0]("theirs"), JoinGroupRequest[2]("theirs", 60000, 60000, "", "consumer", [("range", b"")]),
                    SyncGroupRequest[1]("theirs", 1, "a", []), HeartbeatRequest[1]("theirs", 1, "a"), LeaveGroupRequest[1]("theirs", "a")):
      equal(connection.ask(request).error_code, GROUP_REFUSED, f"the answer to {request}")
    equal(connection.ask(DescribeGroupsRequest[1](["theirs"])).groups[0][0], GROUP_REFUSED, "the description")
    equal(connection.ask(DescribeAclsRequest[1](1, None, 1, None, None, 1, 1)).error_code, CLUSTER_REFUSED, "DescribeAcls")
  listed = []
  for node in site.nodes.nodes:
    with site.kafka.connect(node) as connection:
      listed += [group[0] for group in connection.ask(ListGroupsRequest[1]()).groups]
  equal(listed, ["billing"], "the groups")
  await_audit(site, subject="client:shop", action="read", object="secret", result="forbidden", **{"from": "127.0.0.1"})
  await_audit(site, subject="client:shop", action="consume", object="theirs", result="forbidden")


def verbs_differ(site):
  """Appending does not allow reading, and a change of a role reaches an open connection"""
  site.role("feeder", "logs:append:orders", "nodes:admin")
  with log_in(site, *plain("feeder", site.client("feeder", "feeder"))) as connection:
    equal(topics(connection), {"orders": 0}, "the topics")
    equal([connection.search("orders", -1)[0], connection.search("orders", 1)[0], connection.fetch("orders", 0)[0]], [0, TOPIC_REFUSED, TOPIC_REFUSED],
          "the end, a search and a fetch")
    site.change("patch", "/v1/roles/feeder", {"grants": [{"resource": "logs", "pattern": "secret", "verbs": ["read"]}]})
    wait_for(lambda: topics(connection) == {"secret": 0}, 60, "the new rights")
    connection.send_fetch("secret", {0: 0}, wait_ms=30000)
    site.change("patch", "/v1/clients/feeder", {"roles": []})
    equal(connection.receive_fetch()[0][0], TOPIC_REFUSED, "the answer to a waiting fetch")


def administration(site):
  """A daemon changes topics in the name of the connection's subject"""
  site.role("owner", "logs:admin:new*")
  create = CreateTopicsRequest[3]([("new", 1, -1, [], [])], 30000, False)
  with site.kafka.connect() as shop, log_in(site, *plain("owner", site.client("owner", "owner"))) as owner:
    equal([connection.ask(create).topic_errors[0][1] for connection in (shop, owner)], [TOPIC_REFUSED, 0], "the creations")
    equal([row[1] for row in owner.ask(DeleteTopicsRequest[1](["orders", "new"], 30000)).topic_error_codes], [TOPIC_REFUSED, 0], "the deletions")
    equal(owner.ask(DeleteGroupsRequest[0](["billing"])).results[0][1], GROUP_REFUSED, "the deletion of a group")
  await_audit(site, subject="client:owner", action="createLog", result="ok", **{"from": "127.0.0.1"})


def aliases(site):
  """Roles apply to the aliases of names, and a refused name is not stored"""
  site.role("namer", "logs:admin:long*", "logs:admin:kafka._schemas*", "consumer-groups:consume:long*")
  names = ["long" * 20, "_schemas", "_long", "other" * 20]
  with log_in(site, *plain("namer", site.client("namer", "namer"))) as namer, site.kafka.connect() as shop:
    created = namer.ask(CreateTopicsRequest[3]([(name, 1, -1, [], []) for name in names], 30000, False))
    equal([row[1] for row in created.topic_errors], [0, 0, TOPIC_REFUSED, TOPIC_REFUSED], "the creations")
    equal([namer.ask(GroupCoordinatorRequest[0](name)).error_code for name in ("long group", " long")], [0, GROUP_REFUSED], "the groups")
    equal(shop.ask(JoinGroupRequest[2]("long group", 60000, 60000, "", "consumer", [("range", b"")])).error_code, GROUP_REFUSED, "another subject's group")
    equal([set(topics(connection)) & set(names) for connection in (namer, shop)], [set(names[:2]), set()], "the lists")
  equal(set(site.nodes.quorate("read", "kafka.names").stdout.decode().split()), set(names[:2]), "the stored names")


def own_logs(site):
  """No role allows writing or trimming the gateways' logs, or taking their leases"""
  site.role("all", "logs:append,read,admin:kafka.groups", "logs:append,read,admin:kafka.names", "consumer-groups:consume:*")
  secret, api = site.client("all", "all"), site.api(site.user("all", "all"))
  for log in ("kafka.groups", "kafka.names"):
    with site.append_as("all", secret, log) as append:
      said = append.communicate(b"forged\n", 60)[1]
    check(append.returncode != 0 and b"forged" not in site.nodes.quorate("read", log).stdout, f"a record for {log}: {said}")
    equal(api.ask("post", f"/v1/logs/{log}/records", {"records": [{"value": "forged"}]}).status, 403, "a record over HTTP")
    equal(api.ask("post", f"/v1/logs/{log}/trim?confirm={log}", {"partition": 0, "before_offset": 0}).status, 400, "a trim")
    site.change("post", f"/v1/logs/{log}/trim?confirm={log}", {"partition": 0, "before_offset": 0})
  environment = {**os.environ, "QUORATE_CREDENTIALS": path(site, "all.credentials")}
  equal([site.nodes.quorate("read", "kafka.groups", *options, env=environment, check=False).returncode == 0 for options in ((), ("--group", "coordinator"))],
        [True, False], "a reader, and a member")


def transactions(site):
  """Two subjects with the same transactional id do not fence each other"""
  producers = [confluent_kafka.Producer({"bootstrap.servers": site.kafka.bootstrap(), "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
                                         "sasl.username": name, "sasl.password": secret, "transactional.id": "same"})
               for name, secret in (("shop", site.secret), ("rival", site.client("rival", "shop")))]
  for producer in producers:
    producer.init_transactions(60)
  for producer in producers:
    producer.begin_transaction()
    producer.produce("orders", b"in a transaction")
    producer.commit_transaction(60)


def revocations(site):
  """Each kind of revocation closes its own connections, and no others"""
  token = site.change("post", "/v1/tokens", {"subject": "user:ada", "life_s": 600})
  others = [log_in(site, *bearer(external(sub=f"worker-{number}"))) for number in range(140)]  # more than one report holds
  changes = [(bearer(token["token"]), lambda: site.nodes.quorate("token", "revoke", "--id", token["id"])),
             (bearer(external()), lambda: site.nodes.quorate("token", "revoke", "--subject", "corp:kim")),
             (plain("ada", PASSWORD), lambda: site.change("patch", "/v1/users/ada", {"password": "another one"})),
             (plain("gone", site.client("gone", "shop")), lambda: site.change("delete", "/v1/clients/gone"))]
  connections = [log_in(site, *credentials) for credentials, _ in changes]
  for connection, (credentials, change) in zip(connections, changes):
    with connection:
      equal(topics(connection), {"orders": 0}, "the topics before")
      change()
      start = time.monotonic()
      equal(connection.receive_frame(), None, "the end of the connection")
      tap.diag(f"closed after {time.monotonic() - start:.2f} s")
    refusal(site, *credentials)
  equal(topics(others[-1]), {"orders": 0}, "another subject's topics")
  site.change("delete", "/v1/issuers/corp")
  for connection in others:
    with connection:
      equal(connection.receive_frame(), None, "the end of the connection")


def sessions_expire(site):
  """A session ends with its token, unless the same subject authenticates again"""
  with stranger(site) as renewed, log_in(site, *bearer(site.token("user:ada"))) as switched:
    credentials = bearer(site.token("user:ada", 6))
    check(0 < renewed.authenticate(*credentials).session_lifetime_ms <= 6000, "the lifetime")
    with log_in(site, *credentials) as expiring:
      check(renewed.authenticate(*bearer(site.token("user:ada"))).session_lifetime_ms > 6000, "the next lifetime")
      equal(switched.authenticate(*plain("shop", site.secret)).error_code, FAILED, "a change of the subject")

      def is_closed():
        expiring.send(MetadataRequest[1]([]))
        return expiring.receive_frame() is None

      wait_for(is_closed, 60, "the end of the connection")
    equal(topics(renewed), {"orders": 0}, "the topics")


def daemons_act_for_sessions(site):
  """A daemon gives a gateway's request only the session's rights, and takes sessions only with the key"""
  session = site.change("post", "/v1/gateway/logins", {"mechanism": "PLAIN", "name": "shop", "secret": site.secret})["session"]
  headers = {"Quorate-Session": session, "Quorate-From": "192.0.2.7"}
  equal(site.holder().ask("post", "/v1/logs", {"log": "more"}, headers).problem, "forbidden", "a new log")
  await_audit(site, subject="client:shop", action="createLog", result="forbidden", **{"from": "192.0.2.7"})
  equal(site.local().ask("get", "/v1/logs", headers={"Quorate-Session": "none"}).problem, "no-credentials", "without a session")
  equal(site.api(site.user("root", "admin")).ask("get", "/v1/logs", headers=headers).problem, "bad-credentials", "without the key")


def compaction(site):
  """The daemons compact a log of the configuration file, and leave the cluster's own logs alone"""
  site.nodes.quorate("log", "alter", "orders", "--compaction", "on", "--compact-every", "1s", "--yes")
  for turn in range(150):  # so that the control log exceeds a quarter of a segment
    site.change("patch", "/v1/logs/secret", {"retention_age_ms": 10 ** 9 + turn})
  site.nodes.quorate("append", "orders", "-K", ":", input=b"price:first\n")
  for turn in range(3):
    site.nodes.quorate("append", "orders", "-K", ":", input=b"price:compacted %d\n" % turn)
    wait_for_data(lambda: site.nodes.quorate("read", "orders", "--show", "key").stdout.count(b"price") == 1, 120, "one record of the key")
  equal([line for node in site.nodes.nodes for line in site.daemons.output(node).splitlines() if "compact" in line], [], "the daemons' complaints")


def certificates_are_reloaded(site):
  """SIGHUP gives new connections the new certificate, and open ones continue"""

  def connect():
    connection = stranger(site)
    context = ssl.create_default_context(cafile=path(site, "tls.pem"))
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    connection.socket = context.wrap_socket(connection.socket, server_hostname="127.0.0.1")
    equal(connection.authenticate(*plain("shop", site.secret)).error_code, 0, "the login")
    return connection

  with connect() as old:
    new_certificate(site)
    site.kafka.processes[1].send_signal(signal.SIGHUP)
    wait_for(lambda: "reloaded" in site.kafka.output(1), 60, "the reload")
    with connect() as new:
      equal([topics(old), topics(new)], [{"orders": 0}] * 2, "the topics")
      for _ in range(100):  # more than the sockets hold, so that a record of TLS is written in parts
        old.send_fetch("orders", {0: 0}, wait_ms=10000)
      check(all(old.receive_fetch()[0][2] for _ in range(100)), "a response has no records")


def strangers_time_out(site):
  """A connection that does not authenticate is closed, and the gateways still count each other as alive"""
  with site.idler:
    equal(site.idler.receive_frame(), None, "the end of the connection")
  equal([site.kafka.brokers(node) for node in site.nodes.nodes], [{1, 2, 3}] * 3, "the brokers")


def metrics_and_status(site):
  """The daemon shows its gateway's metrics, and `quorate status` tells which gateways answer"""
  equal([site.metric(f"quorate_kafka_{name}") for name in ("up", "gateways")], [1, 3], "the gauges")
  check(all(site.metric(f"quorate_kafka_{name}_total") > 0 for name in ("requests", "sent_bytes", "denials", "closed_connections")), "a counter is 0")
  site.kafka.kill(3)
  equal([gateway["state"] for gateway in site.nodes.status()["gateways"]], ["up", "up", "away"], "the states")
  text = site.nodes.quorate("status").stdout.decode()
  check(f"127.0.0.1:{site.kafka.port(1)} up" in text and "gateway of node 3 does not answer" in text, text)
  site.kafka.wait_agreed()


def daemons_fail(site):
  """Another daemon of the machine takes over. Without any, connections continue, and logins must wait"""
  site.daemons.kill(1)
  with site.kafka.connect() as connection:
    site.daemons.close()
    with stranger(site) as late:
      late.ask(SaslHandShakeRequest[1]("PLAIN"))
      late.send(SaslAuthenticateRequest[1](plain("shop", site.secret)[1]))
      equal(late.receive_frame(), None, "the answer to a login")
    wait_for(lambda: "revocations do not reach the gateway" in site.kafka.output(1), 60, "a complaint")
    equal(connection.produce("orders", gateways.batch(b"x"))[0], 0, "the error")


def securing_closes_connections():
  """`quorate auth enable` closes the open connections, and a gateway whose file is not updated admits no new ones"""
  with running("key") as site, stranger(site) as connection:
    equal(connection.produce("secret", gateways.batch(b"x"))[0], 0, "the error in an open cluster")
    site.nodes.quorate("auth", "enable", "--yes")
    start = time.monotonic()
    equal(connection.receive_frame(), None, "the end of the connection")
    tap.diag(f"closed after {time.monotonic() - start:.2f} s")
    for node in site.nodes.nodes:
      wait_for(lambda node=node: "for clients that authenticate" in site.kafka.output(node), 60, f"gateway {node} secured")
    with stranger(site) as late, site.kafka.connect() as known:
      late.send(MetadataRequest[1](None))
      equal((late.receive_frame(), topics(known)), (None, {"orders": 0}), "the answers")
    site.kafka.kill(1)
    os.remove(site.nodes.key_file)
    done = subprocess.run(site.kafka.command("--node", "1"), capture_output=True, text=True, timeout=60, check=False)
    equal((done.returncode, "needs its key" in done.stderr), (1, True), f"the status, after {done.stderr!r}")


def consumer_protocol(site):
  """A member of the consumer protocol needs its group and its topics, and a regular expression selects only what it may describe"""
  array, text, no_tags = transactional.array, transactional.text, transactional.NO_TAGS

  def ask(key, group, body):
    def attempt():
      with site.kafka.connect(site.kafka.coordinator("billing-new")) as connection:
        connection.send_frame(struct.pack(">hhih", key, 1, 0, -1) + no_tags + group + body + no_tags)
        response = connection.receive_frame()[9 if key == 68 else 10:]
      error = struct.unpack_from(">h", response)[0]
      return error not in (14, 15, 16) and (error, response)

    return wait_for(attempt, 60, "the coordinator answers")

  def join(group, names, regex):
    return ask(68, text(group), text("member") + struct.pack(">i2xi", 0, 60000) + array([*map(text, names)]) + text(regex) + b"\0" + array([]))[0]

  equal([join("payroll", ["orders"], ""), join("billing-new", ["secret"], ""), join("billing-new", [], "("), join("billing-new", [], ".*")],
        [GROUP_REFUSED, TOPIC_REFUSED, 128, 0], "the errors of the heartbeats")
  equal(ask(69, array([text("payroll")]), b"\0")[0], GROUP_REFUSED, "the error for another group")
  error, described = ask(69, array([text("billing-new")]), b"\0")
  equal((error, b"orders" in described, b"secret" in described), (0, True, False), "the assignment")


TESTS = [passwords_and_secrets, tokens, wrong_credentials, scram_is_a_choice, strangers, each_request_needs_its_right, verbs_differ, administration, aliases,
         own_logs,
         consumer_protocol,
         transactions, revocations, sessions_expire, daemons_act_for_sessions, compaction, certificates_are_reloaded, strangers_time_out, metrics_and_status,
         many_logins_at_once, rights_that_hold_are_not_denied, daemons_fail, securing_closes_connections]

if __name__ == "__main__":
  tap.run(TESTS, lambda: running("required"))
