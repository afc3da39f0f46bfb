#!/usr/bin/python3
"""Kafka's transactions, request by request. Consecutive requests of a producer go to different gateways."""

import concurrent.futures
import contextlib
import json
import random
import re
import signal
import struct

import confluent_kafka
from kafka.protocol.commit import OffsetCommitRequest
from kafka.protocol.group import JoinGroupRequest
from kafka.protocol.metadata import MetadataRequest
from kafka.protocol.offset import OffsetRequest

import gateways
import tap
import wire
from cluster import Daemons, freeze, wait_for, wait_for_data
from gateways import as_librdkafka, batch
from tap import check, equal
from transactional import INIT, Producer

LOGS = ("plain", "fenced", "late", "expired", "input", "crowded", "model:partitions=3", "wide:partitions=140", "crash:partitions=2",
        "restored:partitions=2", "unopened", "operated", "volatile:durability=memory")
SETTINGS = {"control": {"nodes": "1,2,3", "spare": "16"}}
HOMES, RELAYED_SUBJECT, STEP_LOOK, STEP_COMMIT, COMMITTED, FORGOTTEN = "kafka.transactions", 1, 0, 2, 2, 4
UNKNOWN_TOPIC, TIMED_OUT, METADATA_TOO_LARGE, LOADING, ILLEGAL_GENERATION, UNKNOWN_MEMBER = 3, 7, 12, 14, 22, 25
POLICY_VIOLATION, INVALID_EPOCH, INVALID_STATE, INVALID_MAPPING, INVALID_TIMEOUT, NOT_ATTEMPTED, UNSTABLE, FENCED = 44, 47, 48, 49, 50, 55, 88, 90
UNKNOWN_PRODUCER = 59


@contextlib.contextmanager
def running():
  with gateways.running(LOGS, SETTINGS) as site, Daemons(site.nodes) as site.daemons:
    site.daemons.start()
    yield site


def patiently(request):
  """Repeat a request while its error asks for that, as a client does."""
  return wait_for(lambda: [error] if (error := request()) not in (LOADING, TIMED_OUT, gateways.NOT_LEADER) else None, 120, "an answer")[0]


def started(site, name, bumping=False, timeout_ms=60000):
  producer = Producer(site, name, bumping)
  equal(patiently(lambda: producer.init(timeout_ms)), 0, "InitProducerId")
  return producer


def visible(site, log, partition=0):
  return site.nodes.quorate("read", log, "--partition", str(partition)).stdout.split()


def stable_end(connection, topic):
  return connection.ask(OffsetRequest[2](-1, 1, [(topic, [(0, -1)])])).topics[0][1][0][3]


def commit_and_abort(site):
  """Records appear with the commit, and never after an abort; a repeated request gets its first answer"""
  producer = started(site, "plain")
  equal((producer.identity[1], producer.produce("plain", b"stray")[0]), (0, INVALID_STATE), "the first epoch, and a batch outside a transaction")
  equal(producer.add("plain", 0, 1), {NOT_ATTEMPTED, UNKNOWN_TOPIC}, "a partition that does not exist")
  equal(producer.add("plain", 0), {0}, "adding the partition")
  retry = producer.clone()
  equal((producer.produce("plain", b"kept"), retry.produce("plain", b"kept")), ((0, 0), (0, 0)), "a batch and its retry")
  with site.connect() as connection:
    equal(connection.produce("plain", batch(b"other")), (0, 1), "another producer's batch")
    equal((stable_end(connection, "plain"), connection.search("plain", -1)[2]), (0, 2), "the stable end, and the end")
    equal((producer.end(True), producer.end(True), producer.end(False)), (0, 0, INVALID_STATE), "the commit, its retry, and an abort")
    equal((producer.send("plain", b"dropped"), producer.end(False), producer.end(False), producer.end(True)), (0, 0, 0, INVALID_STATE), "the abort")
    equal((producer.send("plain", b"last"), producer.end(True), stable_end(connection, "plain")), (0, 0, 4), "the next transaction")
    equal(gateways.records_of(connection.fetch("plain", 0)[2])[0], (0, b"kept"), "the first record of a fetch")
    check((2, b"dropped") not in gateways.records_of(connection.fetch("plain", 2)[2]), "a fetch returns the aborted record")
  equal(visible(site, "plain"), [b"kept", b"other", b"last"], "the records")


def fencing(site):
  """A new producer aborts the transaction of the one before it, which can then do nothing; a producer may renew its own epoch"""
  for bumping in (False, True):
    zombie = started(site, f"fenced {bumping} ✓", bumping)
    equal(zombie.send("fenced", b"zombie"), 0, "the old producer's batch")
    heir = started(site, zombie.name, bumping)
    check(heir.identity[0] == zombie.identity[0] and heir.identity[1] > zombie.identity[1], f"the identities {zombie.identity} and {heir.identity}")
    equal((zombie.produce("fenced", b"zombie")[0], zombie.end(True), zombie.end(False), zombie.init()), (INVALID_EPOCH, FENCED, FENCED, FENCED), "the old one")
    equal(heir.send("fenced", b"dropped"), 0, "the new producer's batch")
    retry = heir.clone()
    equal((heir.init(), retry.init(), retry.identity), (0, 0, heir.identity), "a renewal and its retry")
    equal((heir.send("fenced", b"heir"), heir.end(True)), (0, 0), "the new producer's transaction")
  equal(visible(site, "fenced"), [b"heir", b"heir"], "the records")
  stranger = Producer(site, "never seen")
  stranger.identity = heir.identity
  equal((stranger.end(True), stranger.end(False)), (FENCED, INVALID_MAPPING), "a commit and an abort of an unknown id")
  equal((stranger.init(0), stranger.init(3600001)), (INVALID_TIMEOUT, INVALID_TIMEOUT), "bad timeouts")


def rivals(site):
  """Producers that start at once under one id get different epochs, and only the last can commit"""
  with concurrent.futures.ThreadPoolExecutor(6) as pool:
    producers = sorted(pool.map(lambda _: started(site, "rivals"), range(6)), key=lambda producer: producer.identity)
  equal(len({producer.identity for producer in producers}), 6, "the number of epochs")
  equal([producer.end(True) for producer in producers], [FENCED] * 5 + [0], "their empty commits")


def late_requests(site):
  """With KIP-890, late requests of one transaction do not touch the next; a transaction that times out cannot commit"""
  producer = started(site, "late", bumping=True)
  equal(producer.send("late", b"first"), 0, "a batch")
  late = producer.clone()
  equal((producer.end(True), producer.send("late", b"dropped")), (0, 0), "the commit, and the next batch")
  equal((late.clone().end(True), late.produce("late", b"late")[0]), (FENCED, INVALID_EPOCH), "a late commit and a late batch")
  late = producer.clone()
  equal((producer.end(False), late.clone().end(False), late.produce("late", b"late")[0]), (0, 0, INVALID_EPOCH), "the abort, its retry, and a late batch")
  slow = started(site, "slow", timeout_ms=8000)
  bumping = started(site, "slow and bumping", True, 8000)
  equal((slow.send("late", b"slow"), bumping.send("late", b"slow"), producer.send("late", b"second"), producer.end(True)), (0, 0, 0, 0), "three transactions")
  with site.connect() as connection:
    wait_for_data(lambda: stable_end(connection, "late") == 5, 60, "the nodes have aborted the slow transactions")
  equal((slow.add("late", 0), slow.end(True), slow.init(8000), slow.end(True)), ({FENCED}, FENCED, 0, 0), "the slow producer")
  equal((bumping.end(True), bumping.end(False), bumping.send("late", b"third"), bumping.end(True)), (FENCED, 0, 0, 0), "the slow producer of KIP-890")
  equal(visible(site, "late"), [b"first", b"second", b"third"], "the records")


def expired(site):
  """After a timeout, librdkafka is told to renew its epoch, unless it has a rival or may have committed"""
  with contextlib.ExitStack() as stack:
    def reconnect(producer):
      producer.connection = stack.enter_context(as_librdkafka(site.connect(site.coordinator("expired"))))

    producers = steady, interrupted, replaced = [started(site, f"expired {number}", timeout_ms=8000) for number in range(3)]
    for producer in producers:
      reconnect(producer)
      equal(producer.send("expired", b"dropped"), 0, "the batch before the timeout")
    with site.connect() as connection:
      wait_for_data(lambda: stable_end(connection, "expired") == 3, 60, "the nodes have aborted the transactions")
    for _ in range(2):  # an abort, which may be a late one, does not let the producer continue in its epoch
      errors = steady.produce("expired", b"torn")[0], steady.add("expired", 0).pop(), steady.end(True), steady.end(False)
      equal(errors, (UNKNOWN_PRODUCER,) * 4, "a batch, a partition, the first commit and the abort")
    equal((steady.add_offsets("expired"), steady.claim_offset("expired", "expired", 1)), (0, UNKNOWN_PRODUCER), "an offset")
    equal((steady.end(True), steady.end(True)), (UNKNOWN_PRODUCER, FENCED), "a commit, and its repeat")
    reconnect(interrupted)
    equal((interrupted.end(True), interrupted.end(False)), (FENCED, UNKNOWN_PRODUCER), "a commit and an abort on a new connection")
    for producer in (steady, interrupted):
      equal((patiently(lambda: producer.init(8000)), producer.send("expired", b"kept"), producer.end(True)), (0, 0, 0), "the next epoch")
    equal(steady.end(False), 0, "an abort after a commit, which librdkafka 2 means for its next transaction")
    steady.connection = stack.enter_context(as_librdkafka(site.connect(site.coordinator("expired")), b"2.0.1-rdkafka-1.9.2"))
    equal((steady.end(False), steady.add("expired", 1), steady.end(False)), (INVALID_STATE, {UNKNOWN_TOPIC}, 0),
          "an older one's aborts, also after a failed start")
    started(site, replaced.name)
    equal((replaced.add("expired", 0), replaced.end(False), replaced.init(8000)), ({FENCED}, FENCED, FENCED), "a producer with a rival")
  equal(visible(site, "expired"), [b"kept"] * 2, "the records")


def lost_beginning(site):
  """librdkafka continues after it has aborted a transaction whose first request died with the gateways"""
  def transact(value):
    producer.begin_transaction()
    producer.produce("unopened", value)
    producer.commit_transaction(60)

  producer = confluent_kafka.Producer({"bootstrap.servers": site.bootstrap(), "transactional.id": "unopened", "log_level": 0})
  producer.init_transactions(60)
  transact(b"before")
  for process in site.processes.values():
    freeze(process)
  producer.begin_transaction()
  producer.produce("unopened", b"lost")
  equal(producer.flush(1), 1, "the records that wait for their partition to be added")
  site.kill_all()
  with concurrent.futures.ThreadPoolExecutor(1) as pool:
    aborted = pool.submit(producer.abort_transaction, 60)
    site.start()
    aborted.result()
  transact(b"after")
  equal(visible(site, "unopened"), [b"before", b"after"], "the records")


def operator(site):
  """The CLI lists a running transaction as open, and reports its abort"""
  producer = started(site, "operated")
  equal(producer.send("operated", b"dropped"), 0, "the batch")
  [listed] = [one for one in json.loads(site.nodes.quorate("transaction", "list", "-o", "json").stdout) if one["name"] == "operated"]
  equal([part["state"] for part in listed["parts"]], ["open", "open"], "the states of the parts")
  equal(site.nodes.quorate("transaction", "resolve", listed["id"], "--yes").stdout.decode(), f"transaction {listed['id']} was aborted\n", "the outcome")
  equal((producer.end(True), visible(site, "operated")), (FENCED, []), "the producer's commit, and the records")


def repeated_renewals(site):
  """A repeated InitProducerId does not fence its own producer, neither as a late copy nor after the home has forgotten the id"""
  def count_entries():
    return sum(max(replica["commit"] for replica in site.nodes.group(HOMES, home)["replicas"]) for home in range(4))

  producer = started(site, "renewed")
  late = producer.clone()
  equal(patiently(producer.init), 0, "the renewal")
  before = count_entries()
  for copy in [late.clone() for _ in range(30)]:
    equal((patiently(copy.init), copy.identity), (0, producer.identity), "a late copy")
  check(count_entries() < before + 30, "the copies open transactions, which fence the producer while they last")
  producer.name = "forgotten"
  retry, stranger = producer.clone(), producer.clone()
  stranger.identity = (producer.identity[0], producer.identity[1] + 1)
  equal((patiently(producer.init), patiently(retry.init), retry.identity), (0, 0, producer.identity), "a forgotten producer's renewal, and its retry")
  equal((stranger.init(), producer.add("plain", 0), producer.end(False)), (FENCED, {0}, 0), "another forgotten producer, and the first one")


def offsets(site):
  """A group's offset and its metadata move with the commit, also backwards, and are unstable until then"""
  site.nodes.quorate("append", "input", input=b"record\n" * 10)
  for bumping in (False, True):
    producer, group = started(site, "offsets", bumping), f"group-{bumping}"
    equal((producer.commit_offset(group, "input", 4), producer.commit_offset(group, "input", 6, "note")), (0, 0), "two offsets")
    equal((producer.fetch_offset(group, "input"), producer.fetch_offset(group, "input", False)), ((UNSTABLE, -1, ""), (0, -1, "")), "before the commit")
    refused = (producer.commit_offset(group, "input", 7, "x" * 4097), producer.commit_offset("second", "input", 1))
    equal(refused, (METADATA_TOO_LARGE, POLICY_VIOLATION), "long metadata, and a second group")
    equal((producer.end(True), producer.fetch_offset(group, "input")), (0, (0, 6, "note")), "after the commit")
    equal((producer.commit_offset(group, "input", 9), producer.end(False), producer.fetch_offset(group, "input")), (0, 0, (0, 6, "note")), "after an abort")
    equal((producer.commit_offset(group, "input", 2), producer.end(True), producer.fetch_offset(group, "input")), (0, 0, (0, 2, "")), "after going back")


def last_place(site):
  """A new group's offset finds a place although other groups take the first 128 before the commit"""
  def commit(group):
    with site.connect(site.coordinator(group)) as connection:
      return connection.ask(OffsetCommitRequest[2](group, -1, "", -1, [("crowded", [(0, 0, "")])])).topics[0][1][0][1]

  first, second, late = (started(site, name) for name in ("first", "second", "third"))
  equal([producer.commit_offset("new", "crowded", 0, "kept") for producer in (first, second)], [0, 0], "two claims of one group")
  equal([patiently(lambda: commit(f"other-{number}")) for number in range(128)], [0] * 128, "the other groups")
  equal((late.commit_offset("late", "crowded", 0), late.end(False)), (0, 0), "another group's claim")
  equal((second.end(False), first.end(True), first.fetch_offset("new", "crowded")), (0, 0, (0, 0, "kept")), "the committed offset")


def members(site):
  """Only a member of the generation commits offsets, and only while nothing else has taken the group further, as a second coordinator would"""
  producer, rival = started(site, "member"), started(site, "rival")
  for rival_commits in (False, True):
    group = f"members-{rival_commits}"
    with site.connect(site.coordinator(group)) as connection:
      joined = connection.ask(JoinGroupRequest[2](group, 60000, 60000, "", "consumer", [("range", b"")]))
    member = (joined.member_id, joined.generation_id)
    equal(producer.fetch_offset(group, "input"), (0, -1, ""), "the member's first offset")
    claims = (("stranger", member[1]), (member[0], member[1] + 1), member)
    equal([producer.commit_offset(group, "input", 2, member=claim) for claim in claims], [UNKNOWN_MEMBER, ILLEGAL_GENERATION, 0], "three members")
    equal((producer.end(True), producer.commit_offset(group, "input", 4, member=member), producer.end(True)), (0, 0, 0), "the member's next transaction")
    equal((rival.commit_offset(group, "input", 7), rival_commits and rival.end(True)), (0, 0), "the rival's transaction")
    producer.fetch_offset(group, "input")  # as a monitor would
    equal((producer.commit_offset(group, "input", 8, member=member), producer.end(False)), (UNKNOWN_MEMBER, 0), "the overtaken member")
    equal((rival.end(True), producer.fetch_offset(group, "input")), (0, (0, 7, "")), "the group's offset")


def limits(site):
  """A transaction takes more partitions than fit one step; a log in memory takes none; a deletion does not wait for the timeout"""
  producer = started(site, "limits")
  equal((producer.add("wide", *range(140)), producer.produce("wide", b"wide", 139)[0], producer.end(True)), ({0}, 0, 0), "140 partitions")
  equal((visible(site, "wide", 139), producer.send("volatile", b"x"), producer.end(False)), ([b"wide"], POLICY_VIOLATION, 0), "the record, and a log in memory")
  site.nodes.quorate("log", "create", "doomed")
  equal(producer.add("doomed", 0), {0}, "the new log")
  equal((producer.produce("doomed", b"x")[0], producer.send("wide", b"dropped", 139)), (0, 0), "two batches")
  site.nodes.quorate("log", "delete", "doomed", "--yes")
  equal(producer.end(True), FENCED, "the commit")


def model(site):
  """Seeded requests of three ids, with retries and takeovers, leave exactly the committed records, in order"""
  chance = random.Random(35)
  producers = [started(site, f"model-{number}", number != 0) for number in range(3)]
  pending, stored, committed = [[], [], []], [[], [], []], set()
  for step in range(250):
    number, choice = chance.randrange(3), chance.random()
    producer, retry = producers[number], producers[number].clone()
    if choice < 0.6:
      value, partition = b"%d" % step, chance.randrange(3)
      equal((producer.send("model", value, partition), retry.send("model", value, partition) if choice < 0.2 else 0), (0, 0), f"the batch of step {step}")
      pending[number].append(value)
      stored[partition].append(value)
    elif choice < 0.92 and pending[number]:
      equal((producer.end(choice < 0.8), retry.end(choice < 0.8), retry.identity), (0, 0, producer.identity), f"the end of step {step}")
      committed.update(pending[number] if choice < 0.8 else ())
      pending[number] = []
    elif choice >= 0.92:
      producers[number], pending[number] = started(site, producer.name, chance.random() < 0.5), []
      equal(producer.end(True), FENCED, f"the old producer of step {step}")
  for producer in producers:
    started(site, producer.name)
  equal([visible(site, "model", partition) for partition in range(3)], [[value for value in values if value in committed] for values in stored], "the records")


def abandoned_commit(site):
  """If a gateway dies after the mark at the home, the nodes finish the commit, with and without records"""
  for value in (b"finished", None):
    producer = started(site, "abandoned")
    equal(producer.send("fenced", value) if value else producer.add("fenced", 0).pop(), 0, "the transaction")
    listed = site.nodes.quorate("transaction", "list").stdout.decode()
    number, transactor, home = (int(part, 16) for part in re.search(r"(\w+)-(\w{16})-(\w+)", listed).groups())
    partition = next(place for place in range(4) if site.nodes.group(HOMES, place)["group"] == home)
    host, _, port = site.nodes.host(site.nodes.leader(HOMES, partition=partition)).rpartition(":")
    client = wire.Client((host, int(port)), site.nodes.name)

    def state_after(step, client=client, place=(home, transactor, number)):
      body = client.ask(wire.message(wire.STEP, struct.pack("<QBIQQQ", 1, step, *place, RELAYED_SUBJECT), place[0]), wire.STEP_REPLY)
      return body[10] if body[8] == wire.STATUS_OK else None

    wait_for_data(lambda: state_after(STEP_COMMIT) in (COMMITTED, FORGOTTEN), 60, "the mark at the home")
    wait_for(lambda: state_after(STEP_LOOK) == FORGOTTEN, 60, "the nodes have finished the transaction")
    client.socket.close()
    equal((visible(site, "fenced")[-1], producer.end(True)), (b"finished", 0), "the last record, and the producer's retry")


def deserted_init(site):
  """A gateway that was frozen does not fence a producer with the InitProducerId that the producer has given up"""
  producer = started(site, "deserted")
  with site.connect(1) as connection:
    connection.ask(MetadataRequest[1]([]))
    freeze(site.processes[1])
    connection.send_frame(struct.pack(">hhihh8si", INIT, 0, 0, -1, 8, b"deserted", 60000))
  site.processes[1].send_signal(signal.SIGCONT)
  equal([(producer.send("plain", b"x"), producer.end(False)) for _ in range(3)], [(0, 0)] * 3, "three transactions")


def restarts(site):
  """An open transaction survives the death of all gateways and nodes, and commits afterwards, as Flink expects"""
  producer = started(site, "crash")
  equal((producer.send("crash", b"left", 0), producer.send("crash", b"right", 1), producer.commit_offset("crash", "input", 3, "note")),
        (0, 0, 0), "the requests")
  for node in site.nodes.nodes:
    site.kill(node)
  site.nodes.kill_all()
  site.nodes.start()
  site.start()
  equal(patiently(lambda: producer.end(True)), 0, "the commit")
  equal((visible(site, "crash", 0), visible(site, "crash", 1)), ([b"left"], [b"right"]), "the records")
  wait_for_data(lambda: producer.fetch_offset("crash", "input") == (0, 3, "note"), 60, "the group's offset")


def unused_connection(site):
  """After a gateway's return, librdkafka loses a connection that it does not use, which ends its wait for a dropped broker"""
  site.kill(1)
  site.start(1)
  with as_librdkafka(site.connect(1)) as used, site.connect(1) as other:
    used.ask(MetadataRequest[1]([]))
    with as_librdkafka(site.connect(1)) as unused:
      unused.socket.settimeout(120)
      equal(unused.receive_frame(), None, "what the unused connection receives")
    for connection in (used, other):
      connection.ask(MetadataRequest[1]([]))


def knows_leaders(site, node, *logs):
  with site.connect(node) as connection:
    topics = connection.ask(MetadataRequest[1](logs)).topics
  return all(partitions and all(leader > 0 for _, _, leader, *_ in partitions) for *_, partitions in topics)


def restored(site):
  """A producer from before a restore cannot commit a transaction whose first records the restore has lost"""
  nodes, backup = site.nodes, f"{site.nodes.directory}/backup"
  producers = [started(site, f"restored {bumping}", bumping) for bumping in (False, True)]
  nodes.quorate_log("backup", nodes.data(1), "-o", backup)
  for producer in producers:
    equal(producer.send("restored", b"lost", 0), 0, "the batch after the backup")
  for node in nodes.nodes:
    site.daemons.kill(node)
  nodes.kill_all()
  for node in nodes.nodes:
    nodes.quorate("recover", backup, "--node", str(node), "--yes", "--cut", "partial")
  nodes.start()
  site.daemons.start()
  nodes.wait_healthy()
  # The homes get their leaders last, and each gateway learns of those at its own next poll. Until then it refuses a batch at once
  # with the retriable TIMED_OUT. Kafka also answers with a retriable error while a transaction's coordinator is unavailable.
  nodes.wait_everywhere(lambda node: knows_leaders(site, node, HOMES, "restored"), "each gateway knows the leaders")
  for producer in producers:
    equal(producer.send("restored", b"torn", 1), INVALID_EPOCH if producer.bumping else FENCED, "the old producer's batch")
    equal(producer.end(True), FENCED, "the old producer's commit")
    heir = started(site, producer.name, producer.bumping)
    equal((heir.send("restored", b"new", 1), heir.end(True)), (0, 0), "a new producer's transaction")
  equal(visible(site, "restored", 1), [b"new", b"new"], "the records")


if __name__ == "__main__":
  tap.run([restored, commit_and_abort, fencing, rivals, late_requests, expired, lost_beginning, operator, repeated_renewals, offsets, last_place,
           members, limits, model, abandoned_commit, deserted_init, unused_connection, restarts], running)
