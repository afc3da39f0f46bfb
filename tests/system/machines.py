#!/usr/bin/env python3
"""State machines through Python and the C example: their guards, their rights, the features that they meet, and their manual.

With --measure it prints the library's memory while it saves and loads a snapshot of 1 GiB.
"""

import contextlib
import functools
import hashlib
import json
import logging.handlers
import os
import re
import subprocess
import sys
import time

import tap
import callers
from cluster import mortal, wait_for
from controld import Daemons
from tap import check, equal

CLIENT = os.path.join(tap.SOURCE, "dataplane/client")
os.environ.update(QUORATE_LIBRARY=f"{tap.BUILD}/dataplane/client/libquorate.so.0", PYTHONPATH=f"{CLIENT}/python")
sys.path.insert(0, f"{CLIENT}/python")

import quorate  # noqa: E402

MACHINES = ("guarded", "stray", "used", "foreign", "copied", "large", "store", "book", "counter", "kept", "typed", "closed", "paid", "fronted",
            "hashed", "misused", "careless", "ledger")
LOGS = ("demo", "trades", "sink", "wide:partitions=3,record_max=2M", "narrow:partitions=3,record_max=4K", "picky:partitions=3,record_max=2M",
        *(f"{name}:partitions=3" for name in MACHINES))
WARNINGS = logging.handlers.BufferingHandler(1000)
logging.getLogger("quorate").addHandler(WARNINGS)


class Tally:
  """Counts its commands. One that begins with '>' names a log to which it emits."""

  def __init__(self):
    self.count = self.loads = 0

  def apply(self, command, context):
    self.count += 1
    if command.startswith(b">"):
      context.emit(command[1:].decode(), str(self.count), key="k", headers={"h": "v"}, timestamp=7)
    return self.count

  def save(self, stream):
    stream.write(str(self.count).encode())

  def load(self, stream):
    self.count, self.loads = int(stream.read()), self.loads + 1


class Hashed(Tally):
  def digest(self):
    return self.count


class Ballast(Tally):
  """Its snapshot has so many MiB, none of which it keeps."""

  def __init__(self, mebibytes):
    super().__init__()
    self.mebibytes, self.hash = mebibytes, hashlib.md5()

  def save(self, stream):
    for number in range(self.mebibytes if self.count else 0):
      piece = number.to_bytes(4, "little") * (1 << 18)
      self.hash.update(piece)
      stream.write(piece)

  def load(self, stream):
    while piece := stream.read(1 << 20):
      self.hash.update(piece)


def connect(nodes):
  return quorate.Client(nodes.endpoints(), nodes.name)


def error_of(call):
  try:
    call()
  except quorate.Error as error:
    return error
  raise tap.Failure("the call has succeeded")


def count_in(client, log):
  with client.machine(log, Tally(), candidate=False) as machine:
    return machine.read(lambda state: state.count, 60)


def snapshot(machine, timeout_s=60):
  machine.submit("x").result(60)
  applied = machine.read(lambda _: machine.status().applied, 60)
  machine.request_snapshot()
  wait_for(lambda: machine.status().snapshot >= applied, timeout_s, "a snapshot")


def has_digests(client, log):
  """True if digests follow the latest command."""
  kinds = [dict(record.headers)["quorate.sm"][0] for record in client.consumer(log, partitions=[1])]
  return [kind for kind in kinds if kind in (1, 4)][-1] == 4


def await_warning(words):
  wait_for(lambda: any(words in record.getMessage() for record in WARNINGS.buffer), 60, f"a warning with '{words}'")


def refusals(nodes):
  """a log that is no machine's is refused and left alone, and so are bad commands"""
  nodes.quorate("append", "used", "-p", "2", input=b"a record\n")
  with connect(nodes) as client:
    for log, words in (("demo", "machine create"), ("used", "has records"), ("none", "none")):
      check(words in str(error := error_of(lambda: client.machine(log, Tally()).wait(60))), f"{log}: {error}")
    for partition in "012":
      nodes.quorate("append", "used", "-p", partition, input=b"not fenced\n")
    machine = client.machine("wide", Tally())
    check(isinstance(error_of(lambda: machine.submit(bytes(1 << 20))), quorate.TooLarge), "a large command")
    check(isinstance(error_of(lambda: machine.submit("x", sequence=1)), quorate.ConfigError), "a sequence without a sender")
    equal(machine.submit(bytes((1 << 20) - 64)).result(60), 1, "the largest command's result")
    narrow = client.machine("narrow", Tally())
    first = narrow.submit("x")
    check(isinstance(error_of(lambda: narrow.submit(bytes(4096))), quorate.TooLarge), "a command over the log's limit")
    equal((first.result(60), narrow.submit(bytes(4096 - 64)).result(60)), (1, 2), "the results of the other commands")
    check("no log can have" in str(error := error_of(lambda: narrow.submit(">Bad name!").result(60))), error)


def wrong_results(nodes):
  """a result that cannot be kept for a sender fails with the cause, and the machine continues"""
  class Sets(Tally):
    def apply(self, command, context):
      return {super().apply(command, context)}

  with connect(nodes) as client, client.machine("typed", Sets()) as machine:
    try:
      raise tap.Failure(f"the result is {machine.submit('x', sender='ada', sequence=1).result(60)}")
    except TypeError as error:
      check("has applied" in str(error) and "return bytes" in str(error), error)
    equal(machine.submit("x").result(60), {2}, "the next result")


def repeated_requests(nodes):
  """a request's id outlasts 140,000 others and a snapshot, and another command with that id is a conflict"""
  class Payments(Tally):
    def apply(self, command, context):
      return str(super().apply(command, context))

  with connect(nodes) as client:
    with client.machine("paid", Payments()) as machine, client.producer("paid") as producer:
      equal(machine.submit("pay", sender="first", sequence=1).result(60), b"1", "the result")
      for number in range(140_000):  # A producer is quicker than `submit`.
        producer.send("", partition=1, headers={"quorate.sm": b"\2" + bytes(8) + hashlib.md5(b"%d" % number).digest() + bytes(8)})
      producer.flush()
      snapshot(machine)
    with client.machine("paid", state := Payments()) as machine:
      equal((machine.submit("pay", sender="first", sequence=1).result(60), state.loads), (b"1", 1), "the repetition's result, and the loads")
      error = error_of(lambda: machine.submit("pay more", sender="first", sequence=1).result(60))
      check(isinstance(error, quorate.Conflict) and not error.in_doubt, f"another command: {error}")
      equal(machine.submit("x").result(60), "140003", "the count")


def front_ends(nodes):
  """an instance that is no candidate does not save unasked, and one without digests saves only once they are turned off"""
  with connect(nodes) as client:
    with client.machine("fronted", Tally(), candidate=False, snapshot_bytes=100) as front:
      front.submit(bytes(1000)).result(60)
      await_warning("no candidate saves")
      equal(front.status().snapshot, 0, "the front end's snapshot")
    with client.machine("fronted", Hashed()) as machine:
      wait_for(lambda: has_digests(client, "fronted"), 60, "the digests")
      snapshot(machine)
    with client.machine("fronted", Tally(), candidate=False) as front:
      front.submit("x").result(60)
      front.request_snapshot()
      await_warning("confirms this instance's digests")
    with client.machine("fronted", Tally(), digests=False) as machine:
      snapshot(machine)
    with client.machine("fronted", Tally()) as machine:
      snapshot(machine)
      equal(machine.submit("x").result(60), 6, "the count")


def digests_in_snapshots(nodes):
  """a snapshot alone keeps an instance without digests from the election and ends one that loads wrongly, and the digest function can change"""
  class Forgetful(Hashed):
    def load(self, stream):
      pass

  class Rehashed(Hashed):
    def digest(self):
      return -self.count

  with connect(nodes) as client:
    with client.machine("hashed", Hashed()) as machine:
      for _ in range(2):  # The second snapshot trims the first command, so the initial state is of no use.
        machine.submit("x").result(60)
        wait_for(lambda: has_digests(client, "hashed"), 60, "the digests")
        applied = machine.read(lambda _: machine.status().applied, 60)
        machine.request_snapshot()
        wait_for(lambda applied=applied: machine.status().snapshot == applied, 60, "a snapshot that no digest follows")
      wait_for(lambda: client.offsets("hashed")[1].start, 60, "the trim")
    with client.machine("hashed", Tally()) as other:
      await_warning("'hashed': the machine uses digests")
      other.read(lambda _: None, 60)
      with client.machine("hashed", Hashed()) as machine:
        wait_for(lambda: machine.is_elected, 60, "the election of the instance with digests")
    for state in (Forgetful(), Rehashed()):
      with client.machine("hashed", state) as machine:
        check("load must set all that save" in str(error := error_of(lambda: machine.read(lambda _: None, 60))), error)
    with client.machine("hashed", Rehashed(), digests=False) as machine:
      snapshot(machine)
    with client.machine("hashed", state := Rehashed()) as machine:
      equal(machine.submit("x").result(60), 4, "the count")
      state.save = lambda stream: stream.write(b"99")
      snapshot(machine)
    with client.machine("hashed", state := Rehashed()) as machine:
      equal((machine.submit("x").result(60), state.loads), (6, 2), "the count and the loads after a wrong snapshot")


def misused_states(nodes):
  """a save or load that returns the state fails, and an object serves one instance, unless that has applied nothing"""
  class Slotted:
    __slots__ = ("count", "loads")
    __init__, apply, save, load = Tally.__init__, Tally.apply, Tally.save, Tally.load

  class Returning(Tally):
    def save(self, stream):
      return b"%d" % self.count

    def load(self, stream):
      return int(stream.read())

  def check_end(machine, words):
    try:
      raise tap.Failure(f"the instance has ended with {machine.wait(60)}")
    except TypeError as error:
      check(words in str(error), error)

  with connect(nodes) as client:
    for count, state in enumerate((Tally(), Slotted()), 1):
      reopen = functools.partial(client.machine, "misused", state, program="Tally")
      check(isinstance(error_of(functools.partial(reopen, lease=0.001)), quorate.ConfigError), "a short lease")
      check("machine create" in str(error_of(functools.partial(client.machine("demo", state).wait, 60))), "another log")
      with reopen() as machine:
        check("new object" in str(error_of(reopen)), "an object in use")
        equal(machine.submit("x").result(60), count, "the count")
      check("new object" in str(error_of(reopen)), "a used object")
    with client.machine("misused", Returning()) as machine:
      machine.request_snapshot()
      await_warning("save has written nothing")
    with client.machine("misused", Tally()) as machine:
      snapshot(machine)
    check_end(client.machine("misused", Returning()), "load has returned")
    equal(count_in(client, "misused"), 3, "the count")


def failed_snapshots(nodes):
  """a failed save ends nothing and leaves few chunks, and a failed load gets the previous snapshot"""
  class Careless(Tally):
    mistake = None

    def save(self, stream):
      if self.mistake == "raises":
        stream.write(bytes(8 << 20))
        raise MemoryError("no room")
      stream.write(b"garbage" if self.mistake else b"%d" % self.count)

  with connect(nodes) as client:
    with client.machine("careless", state := Careless(), lease=0.1) as machine:
      for state.mistake in None, "writes garbage":
        snapshot(machine)
      state.mistake = "raises"
      machine.submit("x").result(60)
      wait_for(lambda: machine.request_snapshot() or client.offsets("careless")[2].start > 400, 120, "dead chunks are trimmed")
      await_warning("MemoryError: no room")
      equal(machine.submit("x").result(60), 4, "the count")
    with client.machine("careless", state := Tally()) as machine:
      equal((machine.submit("x").result(60), state.loads), (5, 1), "the count and the loads")
      await_warning("cannot load the latest snapshot (ValueError")


def added_partitions(_):
  """running and new instances ignore partitions that the log gains"""
  with tap.running_cluster(settings={"control": {"nodes": "1"}}, nodes=1) as nodes, Daemons(nodes) as daemons, connect(nodes) as client:
    daemons.start()
    daemons.wait_ready()
    nodes.quorate("log", "create", "grown", "--partitions", "3")
    with client.machine("grown", Tally()) as machine:
      snapshot(machine)
      nodes.quorate("log", "alter", "grown", "--partitions", "5", "--yes")
      nodes.quorate("append", "grown", "-p", "4", input=b"no command\n")
      snapshot(machine)
    with connect(nodes) as later, later.machine("grown", Tally()) as machine:
      equal(machine.submit("x").result(60), 3, "the count")


def foreign_records(nodes):
  """records of other writers are commands, unless they are aborted"""
  with connect(nodes) as client, client.transactor() as transactor:
    equal(count_in(client, "foreign"), 0, "the first count")
    nodes.quorate("append", "foreign", "-p", "1", input=b"one\ntwo\n")
    transaction = transactor.transaction()
    transaction.send("foreign", "aborted", partition=1)
    transaction.flush()
    transaction.abort()
    equal(count_in(client, "foreign"), 2, "the count")


def refused_records(nodes):
  """a record that the machine cannot apply is refused, also in a transaction, and the machine continues"""
  def append(value, headers):
    with client.producer("picky") as producer:
      producer.append(value, partition=1, headers=headers)

  def commit(value, headers):
    with client.transactor() as transactor, transactor.transaction() as transaction:
      transaction.send("picky", value, partition=1, headers=headers)

  with connect(nodes) as client, client.machine("picky", Tally()) as machine:
    machine.read(lambda _: None, 60)
    for write in (append, commit):
      for record in (("x", {"quorate.sm": "x"}), (bytes((1 << 20) + 1), None)):
        error = error_of(functools.partial(write, *record))
        check(isinstance(error, quorate.ConfigError) and "state machine cannot apply" in str(error), f"{write.__name__}: {error}")
    append(bytes(1 << 20), None)
    equal(machine.submit("x").result(60), 2, "the count")


def stray_records(nodes):
  """a record for the snapshots' partition is refused even before the first snapshot, and so are methods that need an event loop"""
  class Async(Tally):
    async def on_timer(self, context):
      pass

  def is_fenced():
    with contextlib.suppress(quorate.Fenced), client.producer("stray") as producer:
      return producer.append("x", partition=2) is None
    return True

  with connect(nodes) as client, client.machine("stray", Tally()) as machine:
    machine.read(lambda _: None, 60)
    wait_for(is_fenced, 60, "the fence")
    with contextlib.suppress(TypeError):
      client.machine("stray", Async())
      check(False, "async def is accepted")


def copied_commands(nodes):
  """a copy of a command, with its headers, is a further command and no own one"""
  with connect(nodes) as client, client.machine("copied", Tally()) as machine, client.producer("copied") as producer:
    machine.submit("x").result(60)
    record = next(record for record in client.consumer("copied", partitions=[1]) if record.value == b"x")
    producer.append(record.value, headers=record.headers, partition=1)
    equal(machine.submit("x").result(60), 3, "the next command's result")


def guarded_outputs(nodes):
  """the group that records the published outputs cannot be deleted or moved back"""
  class Echo(Tally):
    def apply(self, command, context):
      if command == b"emit":
        context.emit("demo", command)

  with connect(nodes) as client, client.machine("guarded", Echo()) as machine:
    machine.submit("emit").result(60)
    wait_for(lambda: not machine.status().unpublished_bytes, 60, "the output")
    for _ in range(3):  # Idle instances move the group only every few seconds, so these trims pass it.
      snapshot(machine)
    wait_for(lambda: client.offsets("guarded")[1].start > 1, 60, "the trim")
    nodes.quorate("consumer-group", "reset", "guarded/2", "quorate.outputs", "--to-start", "--yes")
    snapshot(machine)
    group = json.loads(nodes.quorate("consumer-group", "describe", "guarded", "quorate.outputs", "-o", "json").stdout)
    equal(group["lost_records"], 0, "records that count as lost")
    machine.submit("emit").result(60)
    wait_for(lambda: not machine.status().unpublished_bytes, 60, "the second output")
  for words in (["delete", "guarded", "quorate.outputs"], ["reset", "guarded", "quorate.outputs", "--to-start"]):
    refused = nodes.quorate("consumer-group", *words, "--yes", check=False)
    check(refused.returncode == 2 and b"would publish outputs twice" in refused.stderr, f"{words}: {refused}")


def clean_exits(nodes):
  """an instance that closes while it moves the outputs' group leaves no transaction undecided"""
  with connect(nodes) as client:
    for command in (">sink", *"x" * 20):
      with client.machine("closed", Tally()) as machine:
        machine.submit(command).result(60)
        wait_for(lambda: machine.is_elected, 60, "the election")
      equal(json.loads(nodes.quorate("transaction", "list", "-o", "json").stdout), [], "undecided transactions")


def wide_outputs(_):
  """outputs that together touch more partitions than a transaction can are published"""
  class Spray(Tally):
    def apply(self, command, context):
      context.emit("broad", command, partition=int(command) % 300)

  with tap.running_cluster(nodes=1, logs=("demo", "spray:partitions=3", "broad:partitions=300")) as nodes, connect(nodes) as client:
    with client.machine("spray", Spray(), candidate=False) as machine:
      [machine.submit(str(number)) for number in range(3000)][-1].result(60)
    with client.machine("spray", Spray()) as machine:
      wait_for(lambda: machine.is_elected and not machine.status().unpublished_bytes, 120, "the outputs")
    records = sorted(client.consumer("broad"), key=lambda record: int(record.value))
    equal([int(record.value) for record in records], list(range(3000)), "the outputs")


def an_outage(_):
  """without a quorum, commands of any size and reads fail within the client's timeout, and the instance continues afterwards"""
  with tap.running_cluster(logs=("demo", "idle:partitions=3",)) as nodes, quorate.Client(nodes.endpoints(), nodes.name, timeout=2) as client:
    machine = client.machine("idle", Tally(), candidate=False)
    machine.read(lambda _: None, 60)
    for node in (1, 2):
      nodes.kill(node)
    for call in (lambda: machine.submit(bytes(1000), timeout=60).result(60), lambda: machine.submit("x").result(60), lambda: machine.read(lambda _: None, 60)):
      check(isinstance(error := error_of(call), quorate.Unavailable), f"another error: {error}")
    nodes.start(1)

    def serves():
      with contextlib.suppress(quorate.Unavailable):
        return machine.submit(bytes(1000)).result(60)

    wait_for(serves, 60, "a result")


def a_large_snapshot(nodes, *, mebibytes=24, timeout_s=120):
  """a snapshot that exceeds all buffers is loaded as it was saved, and the elected instance continues meanwhile"""
  saver, loader = Ballast(mebibytes), Ballast(0)
  with connect(nodes) as client, client.machine("large", Tally()) as elected, client.machine("large", saver, candidate=False) as standby:
    standby.submit("x").result(60)
    wait_for(lambda: elected.is_elected, 60, "an election")
    standby.request_snapshot()
    start, served = time.monotonic(), 0
    while not standby.status().snapshot:
      check(time.monotonic() - start < timeout_s, "no snapshot")
      served = elected.submit("x").result(60)
    saved = time.monotonic()
    with client.machine("large", loader) as late:
      late.read(lambda _: None, timeout_s)
  check(served > 2 and loader.hash.digest() == saver.hash.digest(), f"{served} commands, or other bytes")
  return saved - start, time.monotonic() - saved


def retention(_):
  """retention deletes none of a machine's records, outputs wait for their log, and an operator's trim is refused"""
  with callers.site() as site, contextlib.ExitStack() as stack:
    nodes = site.nodes
    for log in ("machine", "plain"):
      site.change("post", "/v1/logs", {"log": log, "partitions": 3, "retention_age_ms": 1000})
    client = stack.enter_context(quorate.Client(nodes.endpoints(), nodes.name, key_file=nodes.key_file))
    machine = client.machine("machine", Tally())
    snapshot(machine)
    machine.submit(">later").result(60)
    await_warning("the outputs of 'machine' wait at offset 2")
    site.change("post", "/v1/logs", {"log": "later"})
    record = next(client.consumer("later", follow=True))
    equal((record.value, record.key, record.headers, record.timestamp_ns), (b"2", b"k", (("h", b"v"),), 7), "the output")
    with client.producer("plain") as producer:
      producer.append("x", partition=1)
    wait_for(lambda: client.offsets("plain")[1].start == 1, 120, "the expiry of a later record")
    equal(([offsets.start for offsets in client.offsets("machine").values()], count_in(client, "machine")), ([0, 0, 0], 2), "the starts and the count")
    for change in (("--retention-bytes", "1"), ("--compaction", "on")):
      check(b"would" not in nodes.quorate("log", "alter", "machine", *change).stderr, f"{change} announces a loss")
    for partition in (1, 2):
      refused = nodes.quorate("log", "trim", f"machine/{partition}", "--before", "1", "--yes", check=False)
      check(refused.returncode != 0 and b"its state machine needs" in refused.stderr, f"an operator's trim: {refused}")
      check("a state machine needs" in str(error := error_of(functools.partial(client.trim, "machine", partition, 1))), f"a program's trim: {error}")
    check(b"elected: " in nodes.quorate("log", "describe", "machine").stdout, "the description names the elected instance")


def rights(_):
  """only an instance with the right to trim can make a log a machine's, or list a snapshot"""
  with callers.site() as site, contextlib.ExitStack() as stack:
    site.change("post", "/v1/logs", {"log": "machine", "partitions": 3})
    clients = {}
    for name, verbs in (("reads", "read"), ("appends", "append,read"), ("trims", "append,read,trim")):
      site.role(name, f"logs:{verbs}:machine")
      clients[name] = stack.enter_context(quorate.Client(site.nodes.endpoints(), site.nodes.name, api=f"http://{site.daemons.address(1)}", client_id=name,
                                                         client_secret=site.client(name, name)))
    for name in ("reads", "appends"):
      check(isinstance(error := error_of(lambda: clients[name].machine("machine", Tally()).wait(30)), quorate.Denied), f"{name}: {error}")
    with clients["trims"].machine("machine", Tally()) as machine:
      for _ in range(3):
        snapshot(machine)
      wait_for(lambda: [offsets.start != 0 for offsets in clients["reads"].offsets("machine").values()] == [False, True, True], 60, "the trims")
    with clients["appends"].machine("machine", Tally()) as machine:
      equal(machine.submit("x").result(60), 4, "the result")
      machine.request_snapshot()
      await_warning("no right to trim")


def shell(nodes, script):
  environment = {name: value for name, value in os.environ.items() if not name.startswith("QUORATE_") or name == "QUORATE_LIBRARY"}
  environment.update(QUORATE_CONFIG=nodes.config, HOME=nodes.directory, XDG_CONFIG_HOME=nodes.directory,
                     PATH=f"{tap.BUILD}/control:{tap.BUILD}/dataplane/client:{os.environ['PATH']}")
  with open(os.path.join(nodes.directory, "output"), "w+", encoding="utf-8") as output:  # Background jobs would keep a pipe open.
    done = subprocess.run(mortal(["bash", "-ec", f"trap 'kill $(jobs -p) 2>/dev/null || true' EXIT\n{script}"]), stdout=output, stderr=subprocess.PIPE,
                          cwd=nodes.directory, env=environment, text=True, timeout=200)
    check(done.returncode == 0, f"exit {done.returncode}: {done.stderr}")
    output.seek(0)
    return output.read()


def page(path):
  with open(os.path.join(tap.SOURCE, path), encoding="utf-8") as text:
    return text.read()


def blocks(text, language):
  return re.findall(rf"^```{language}\n(.*?)^```", text, re.M | re.S)


def the_examples(nodes):
  """the stores of the README, the manual and store.c work as written, within 30 and 80 lines"""
  manual = page("docs/develop/machines.md")
  source = blocks(manual, "python")[0]
  check(source.count("\n") <= 30 and page("dataplane/client/example/store.c").count("\n") <= 80, "an example has grown")
  equal(shell(nodes, "store a 1; store b 2; store a 3; store a; store b"), "1\n2\n3\n3\n2\n", "the C store's output")
  equal(shell(nodes, f"python3 - <<'END'\n{source.replace(json.dumps('store'), json.dumps('kept'))}END"), blocks(manual, "text")[0], "the manual's output")
  equal(shell(nodes, f"python3 - <<'END'\n{blocks(page('README.md'), 'python')[0]}END"), "5\n5\n", "the README's output")


def the_callers_example(nodes):
  """the manual's ledger prints what the manual says"""
  manual = page("docs/develop/callers.md")
  equal(shell(nodes, f"python3 - <<'END'\n{blocks(manual, 'python')[0]}END"), blocks(manual, "text")[0], "the output")


def the_tutorial(nodes):
  """the tutorial's order book prints what the tutorial says"""
  text = page("docs/start/order-book.md")
  for name, source in zip(re.findall(r"Save this (?:one )?as `(\S+)`", text), blocks(text, "python"), strict=True):
    with open(os.path.join(nodes.directory, name), "w", encoding="utf-8") as out:
      out.write(source)
  equal(shell(nodes, "".join(blocks(text, "sh")[1:])), "".join(blocks(text, "text")), "the output")


def measure():
  def peak_mebibytes():
    return int(re.search(r"VmHWM:\s+(\d+)", page("/proc/self/status"))[1]) / 1024

  with tap.running_cluster(logs=LOGS) as nodes:
    before = peak_mebibytes()
    save_s, load_s = a_large_snapshot(nodes, mebibytes=1024, timeout_s=600)
    print(f"1 GiB: saved in {save_s:.1f} s, loaded in {load_s:.1f} s; the process with three instances has grown by {peak_mebibytes() - before:.0f} MiB")


if __name__ == "__main__":
  if sys.argv[1:] == ["--measure"]:
    measure()
  else:
    tap.run([refusals, wrong_results, repeated_requests, front_ends, digests_in_snapshots, misused_states, foreign_records, refused_records, stray_records,
             copied_commands, guarded_outputs, clean_exits, wide_outputs, an_outage, a_large_snapshot, the_examples, the_tutorial, retention, rights,
             failed_snapshots, added_partitions, the_callers_example],
            lambda: tap.running_cluster(logs=LOGS))
