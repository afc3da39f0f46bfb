#!/usr/bin/python3
"""Quotas in all three protocols. These tests bound speeds only from above; `scripts/bench quotas` measures them."""

import concurrent.futures
import contextlib
import itertools
import json
import select
import subprocess
import time

import tap
import callers
import floods
from cluster import wait_for
from gateways import batch
from kafka_security import log_in, plain
from tap import check, equal

MIB = 1 << 20
COUNT = 3072  # lines, for three seconds
NODE_METRIC = "quorate_throttled_requests_total"
HTTP_METRIC = "quorate_control_http_throttled_seconds_total"


@contextlib.contextmanager
def running():
  logs = ("demo", "wide:partitions=4", "large:record_max=2M", *floods.PROTOCOLS)
  with tap.small_cluster(callers.SETTINGS, security="required", logs=logs) as nodes, floods.serving(nodes) as site:
    yield site


def set_quota(site, name, **rates):
  site.change("patch", f"/v1/quotas/{name}", {f"{kind}_rate": rate for kind, rate in rates.items()})


def total(site, metric):
  return sum(site.metric(metric, node) for node in site.nodes.nodes)


def throttle_ms(connection, size_bytes):
  connection.send_produce("demo", batch(b"x" * size_bytes))
  response = connection.receive()
  equal(response.topics[0][1][0][1], 0, "the error")
  return response.throttle_time_ms


def is_silent(sockets):
  return not select.select(sockets, [], [], 0.5)[0]


def administration(site):
  """The CLI sets, lists and removes rates, and the API refuses wrong ones"""
  def listed():
    return json.loads(site.nodes.quorate("quota", "list", "-o", "json").stdout)

  for words in (("--append", "1.5M"), ("--read", "2K"), ("--read", "3K", "--dry-run")):
    site.nodes.quorate("quota", "set", "corp:a/b c", *words)
  equal(listed(), [{"name": "corp:a/b c", "append_rate": 3 * MIB // 2, "read_rate": 2048}], "the quotas")
  for name, rate in (("ada", 1), *(("default", rate) for rate in (0, -1, 1.5, "1"))):
    equal(site.local().ask("patch", f"/v1/quotas/{name}", {"read_rate": rate}).problem, "bad-argument", f"the answer to {name} and {rate!r}")
  for _ in range(2):
    site.nodes.quorate("quota", "set", "corp:a/b c", "--append", "none", "--read", "none")
  equal(listed(), [], "the remaining quotas")


def rates(site):
  """Real clients append and read all their records, no faster than their quotas allow"""
  def finish(start, free_bytes, what):
    began = time.monotonic()
    process = start()
    output = process.communicate(timeout=120)[0]
    seconds = time.monotonic() - began
    equal(process.returncode, 0, f"the status of {what}")
    check(seconds >= (COUNT * floods.LINE_BYTES - free_bytes) / MIB, f"{what} took only {seconds:.2f} s")
    return output

  def transfer(protocol):
    """The credit and the last requests pass at once. On a busy machine, the library may use the quota of each replica."""
    finish(lambda: floods.append(site, protocol, COUNT, "-Xbatch.size=50000"), MIB * 0.75, f"appending by {protocol}")
    output = finish(lambda: floods.read(site, protocol, COUNT, subprocess.PIPE), MIB * (2.3 if protocol == "native" else 0.5), f"reading by {protocol}")
    check(len(output) == COUNT * floods.LINE_BYTES if protocol == "http" else output == floods.lines(COUNT), f"{protocol} read other records")

  set_quota(site, "default", append=MIB, read=MIB)
  set_quota(site, "client:other", append=1)  # a gateway that has this quota has the earlier one too
  for node in site.nodes.nodes:
    with site.kafka.connect(node) as connection:
      wait_for(lambda: throttle_ms(connection, 100), 60, "the gateway has the quotas")
  set_quota(site, "client:other", append=None)
  with concurrent.futures.ThreadPoolExecutor() as pool:
    list(pool.map(transfer, floods.PROTOCOLS))
  began = time.monotonic()
  with callers.stream(site.api(site.token("client:other")), "/v1/logs/http/records?from=start") as response:
    equal(len(list(itertools.islice(callers.events_of(response), 1024))), 1024, "the events")
  check(time.monotonic() - began >= 0.7, "a stream exceeds its quota")


def large_records(site):
  """A spilled record counts with its whole size, and passes a quota that is smaller"""
  data = (b"x" * (3 * MIB // 2) + b"\n") * 2
  began = time.monotonic()
  with open(floods.save(site, "large.lines", data), "rb") as source:
    equal(floods.native(site, "append", "large", stdin=source, stdout=subprocess.DEVNULL).wait(120), 0, "the writer's status")
  check(time.monotonic() - began > 1, "the second record did not wait")
  check(floods.native(site, "read", "large", stdout=subprocess.PIPE).communicate(timeout=120)[0] == data, "the reader got other records")
  set_quota(site, "default", append=None, read=None)


def native_debt(site):
  """A writer and a reader in debt outlast their timeout, and continue when the quota is lifted"""
  data = floods.lines(1024)
  set_quota(site, "client:native", append=1, read=1)
  before = total(site, NODE_METRIC)
  with open(floods.save(site, "wide.lines", data), "rb") as source:
    writer = floods.native(site, "append", "wide", "--retry", "5", stdin=source, stdout=subprocess.DEVNULL)
  reader = floods.native(site, "read", "native", "--retry", "5", stdout=subprocess.PIPE)
  wait_for(lambda: total(site, NODE_METRIC) > before, 60, "the nodes throttle")
  time.sleep(6)
  equal((writer.poll(), reader.poll()), (None, None), "the statuses")
  set_quota(site, "client:native", append=None, read=None)
  check(reader.communicate(timeout=60)[0] == floods.lines(COUNT), "the reader got other records")
  equal((writer.wait(60), reader.returncode), (0, 0), "the statuses")
  check(sorted(site.nodes.quorate("read", "wide").stdout.split()) == data.split(), "the log has other records")


def http_debt(site):
  """More requests wait than a log has leases, others pass, and a right that ends meanwhile counts"""
  def post(api, size_bytes=1000):
    connection = stack.enter_context(contextlib.closing(api.connect()))
    connection.request("POST", "/v1/logs/demo/records", b"x" * size_bytes, api.credentials)
    return connection

  slow, fired, fresh = (site.api(site.user(name, "writer")) for name in ("slow", "fired", "fresh"))
  set_quota(site, "default", append=1)
  with contextlib.ExitStack() as stack:
    equal([post(api).getresponse().status for api in (slow, fired)], [200, 200], "the first requests")
    waiting = [post(fired), post(slow, 70000), *(post(slow) for _ in range(31))]
    equal([post(api).getresponse().status for api in (fresh, site.local(), site.local())], [200] * 3, "the requests of others")
    check(is_silent([one.sock for one in waiting]), "a request in debt was answered")
    wait_for(lambda: site.metric(HTTP_METRIC), 60, "the metric")
    site.change("patch", "/v1/users/fired", {"roles": []})
    set_quota(site, "default", append=None)
    equal([one.getresponse().status for one in waiting], [403] + [200] * 32, "the waiting requests")


def kafka_debt(site):
  """A client id's debt mutes its connections in all loops, a user's quota comes first, and acks=0 loses nothing"""
  set_quota(site, "client:kafka", append=1 << 40)
  set_quota(site, "client-id=test", append=1)
  with site.kafka.connect() as first, site.kafka.connect() as second, log_in(site, *plain("kafka", site.secrets["kafka"])) as user:
    wait_for(lambda: throttle_ms(first, 1000) > 900000, 60, "the gateway has the quota")
    for connection in (first, second):
      connection.send_produce("demo", batch(b"late"))
    with site.kafka.connect() as hasty:
      hasty.send_produce("demo", batch(b"unanswered"), acks=0)
    error, offset = user.produce("demo", batch(b"user"))
    check(error == 0 and is_silent([first.socket, second.socket]), "the wrong connections are muted")
    equal(user.search("demo", -1)[2], offset + 1, "the end")
    wait_for(lambda: site.metric("quorate_kafka_throttled_requests_total"), 60, "the metric")
    for _ in range(40):
      with site.kafka.connect() as impatient:
        impatient.send_produce("demo", batch(b"abandoned"))
    asked = site.metric("quorate_kafka_requests_total")
    wait_for(lambda: user.search("demo", -1) and site.metric("quorate_kafka_requests_total") > asked, 60, "newer figures")
    wait_for(lambda: site.metric("quorate_kafka_buffered_bytes") < 2 * MIB, 60, "closed connections free their buffers")
    set_quota(site, "client:kafka", append=None)
    set_quota(site, "client-id=test", append=None)
    equal([connection.receive_produce()[0] for connection in (first, second)], [0, 0], "the errors")
    wait_for(lambda: user.search("demo", -1)[2] == offset + 4, 60, "all three records")


if __name__ == "__main__":
  tap.run([administration, rates, large_records, native_debt, kafka_debt, http_debt], running)
