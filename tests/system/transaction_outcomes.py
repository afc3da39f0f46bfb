#!/usr/bin/env python3
"""What other events do to transactions: the table at the end of docs/operations/transactions.md."""

import contextlib
import os
import shutil

import retention
import tap
from cluster import Daemons, wait_for, wait_for_data
from disk import append_lines, cluster_on_images
from dynamic import folder
from tap import check, equal
from transacting import Refused, Transactor, call, connect, fetch, refusal

LONG = {"timeout_ms": 900000}  # an open transaction that outlasts the test
SETTINGS = {"storage": retention.KEPT["storage"], "control": {"nodes": "1,2,3", "spare": "8"}, "log moved": {"replicas": "1", "standby": "2,3"},
            "log apart": {"replicas": "3"}}
LOGS = ("demo:retention_bytes=8M", "other", "limited", "volatile:durability=memory", "moved:retention_bytes=8M", "apart")


@contextlib.contextmanager
def secured():
  with tap.small_cluster(SETTINGS, logs=LOGS, security="required") as nodes, Daemons(nodes) as daemons:
    nodes.start()
    daemons.start()
    with connect(nodes) as nodes.client:
      yield nodes


def settled(client):
  wait_for_data(lambda: not client.undecided(), 60, "nothing undecided")


def create(nodes, *logs):
  for log in logs:
    nodes.quorate("log", "create", log)


def short(client, log, **settings):
  """The values without the filling, which retention may still be deleting."""
  return [value for value in client.values(log, deleted="skip", **settings) if len(value) < 100]


def waits(nodes, log):
  """A reader from the start gets nothing that an undecided transaction holds back, and says so."""
  with connect(nodes, timeout_ms=700) as impatient:
    refusal("LOCKED", short, impatient, log)


def pass_start(nodes, log):
  """Append until retention has deleted all that the log has now."""
  end = nodes.end(log)

  def has_passed():
    nodes.quorate("append", log, input=(b"x" * 20000 + b"\n") * 200)
    return min(replica["start"] for replica in nodes.replicas(log).values() if replica["role"] in ("leader", "follower")) >= end

  wait_for(has_passed, 120, "retention")


def retention_waits(nodes):
  """Retention stops at an undecided record, and continues when the waiting readers have had their time."""
  with connect(nodes) as first, connect(nodes) as second:
    kept, dropped = Transactor(first, **LONG), Transactor(second, **LONG)
    kept.stream("early", "demo", "other")
    dropped.stream("aborted", "demo")
    nodes.quorate("append", "demo", input=(b"x" * 20000 + b"\n") * 1200)
    for transactor, value in ((kept, "late"), (dropped, "aborted")):
      transactor.send("demo", value)
      transactor.do("flush")
    for _ in range(3):  # Retention has a turn each second.
      waits(nodes, "demo")
    kept.do("commit")
    equal(fetch(first.consumer("demo"), 1, -1), ["early"], "the first record")
    dropped.abort()
    equal((short(first, "demo")[-1], first.values("other")), ("late", ["early"]), "the other records")
    wait_for_data(lambda: short(first, "demo") == ["late"], 120, "retention after the commit")


def deletion(nodes):
  """The deletion of a log finishes a prepared transaction first, and dooms an open one."""
  create(nodes, "home", "second", "stays")
  for deleted in ("second", "home"):
    with connect(nodes) as slow, connect(nodes) as dead:
      places = ("home", deleted, "stays")
      prepared, opened = Transactor(dead), Transactor(slow, **LONG)
      prepared.commit("first", *places)
      name = opened.stream("open", *places)
      prepared.leave_prepared(nodes.client, "prepared", *places)
      nodes.quorate("log", "delete", deleted, "--yes")
      if deleted == "home":
        settled(nodes.client)
        refusal("UNKNOWN_GROUP", nodes.client.ask, "outcome", name)
      else:
        refusal({"ABORTED", "UNKNOWN_GROUP"}, opened.do, "commit")
      equal(nodes.client.values("stays")[-2:], ["first", "prepared"], f"the records after the deletion of {deleted}")
  settled(nodes.client)


def limits(nodes):
  """A transaction beyond a limit, or with a log in memory, fails with a reason and leaves no record."""
  transactor = Transactor(nodes.client)
  for error, words, place, value in (("CONFIG", "durability = memory", "volatile", "x"), ("TOO_LARGE", "limited", "limited", "x" * (300 << 10)),
                                     ("TOO_LARGE", "record_max_bytes", "limited", "x" * (33 << 20)), ("NOT_FOUND", "missing", "missing", "x"),
                                     ("NOT_FOUND", "partition 1", ("limited", 1), "x"), ("DENIED", "_control", "_control", "x")):
    transactor.begin("refused", "limited")
    with contextlib.suppress(Refused):
      transactor.send(place, value)
    reason = refusal(error, transactor.do, "commit")
    check(words in reason, reason)
    transactor.abort()
  check("900000" in refusal("CONFIG", lambda: Transactor(nodes.client, timeout_ms=900001)), "the reason lacks the limit")
  transactor.commit("fits", "limited")
  equal((nodes.client.values("limited"), nodes.client.values("volatile")), (["fits"], []), "the records")


def too_wide():
  """A transaction takes 256 partitions, and refuses one more."""
  with tap.small_cluster({"storage": {"sessions": "16", "segment": "1M", "segments_ahead": "1"}}, nodes=1, logs=("demo:partitions=256", "more")) as nodes:
    nodes.start()
    with connect(nodes) as client:
      transactor, places = Transactor(client), [("demo", partition) for partition in range(256)]
      check("256" in refusal("TOO_LARGE", transactor.begin, "refused", *places, "more"), "the reason lacks the limit")
      transactor.abort()
      transactor.commit("fits", *places)
      equal((client.values("demo", isolation="uncommitted"), client.values("more")), (["fits"] * 256, []), "the records")


def rights(nodes):
  """A transaction needs the right to append to each log; only its subject and administrators can decide it."""
  create(nodes, "orders", "payments", "secrets")
  nodes.quorate("role", "create", "shop", "--append", "orders", "--append", "payments", "--read", "*")
  for name in ("shop", "stranger"):
    nodes.quorate("client", "create", name, "--role", "shop", "--write", os.path.join(nodes.directory, name))
  with connect(nodes, credentials=os.path.join(nodes.directory, "shop")) as shop, \
       connect(nodes, credentials=os.path.join(nodes.directory, "stranger")) as stranger:
    transactor = Transactor(shop, **LONG)
    check("secrets" in refusal("DENIED", transactor.commit, "denied", "orders", "secrets"), "the reason lacks the log")
    transactor.abort()
    name = transactor.stream("owned", "orders", "payments")
    refusal("DENIED", stranger.ask, "outcome", name)
    refusal("DENIED", stranger.ask, "force", name, "payments", 0, 0)
    transactor.do("commit")
    name = transactor.stream("stopped", "orders", "payments")
    equal(nodes.client.ask("outcome", name), "aborted", "what an administrator decides")
    refusal("ABORTED", transactor.do, "commit")
    transactor.commit("first", "orders", "payments")
    transactor.leave_prepared(nodes.client, "abandoned", "orders", "payments")
    wait_for_data(lambda: nodes.client.values("orders") == nodes.client.values("payments") == ["owned", "first", "abandoned"], 60, "the resolver commits")
    equal(nodes.client.values("secrets", isolation="uncommitted"), [], "the records of the forbidden log")


def members_change(nodes):
  """New members get undecided parts with a snapshot, and finish them."""
  with connect(nodes) as slow, connect(nodes) as dead:
    # A name opens a part without records, which retention may pass.
    kept, dropped = (Transactor(client, name=name, name_log="moved", **LONG) for client, name in ((slow, "kept"), (dead, "dropped")))
    kept.stream("early", "apart")
    name = dropped.stream("aborted", "apart")
    pass_start(nodes, "moved")
    dropped.send("moved", "aborted")
    dropped.do("flush")
    nodes.quorate("member", "add", "moved", "2", "3", "--kept-up", "100ms")
    nodes.quorate("member", "remove", "moved", "1", "--yes")
    wait_for(lambda: [part[1] for part in nodes.client.undecided()].count("moved") == 2, 60, "the new leader lists both parts")
    kept.send("moved", "late")
    kept.do("commit")
    call("transactor_settle", kept.handle, -1)
    equal(nodes.client.ask("outcome", name), "aborted", "the outcome")
    equal((short(nodes.client, "moved"), nodes.client.values("apart")), (["late"], ["early"]), "the records")


def lost_participant(nodes):
  """Without a participant's majority a prepared part waits, and is listed; an operator can force it."""
  with connect(nodes) as first, connect(nodes) as second:
    before, names = nodes.client.values("other"), []
    transactors = Transactor(first), Transactor(second)
    for transactor in transactors:
      transactor.commit("first", "other", "apart")
    nodes.kill(3)
    nodes.quorate("append", "other", input=b"plain\n")
    for transactor, value in zip(transactors, ("forced", "dropped")):
      names.append(transactor.begin(value, "other", "apart"))
      refusal("AGAIN", call, "transaction_commit", transactor.handle, 500)
    wait_for(lambda: nodes.client.undecided() == sorted((name, "other", 0, "prepared") for name in names), 60, "the list")
    waits(nodes, "other")
    equal([nodes.client.ask("force", name, "other", 0, commits) for name, commits in zip(names, (1, 0))], ["committed", "aborted"], "the states")
    equal(nodes.client.values("other"), [*before, "first", "first", "plain", "forced"], "the records")
  nodes.start(3)
  settled(nodes.client)


def forced_deletion(nodes):
  """A stuck transaction delays the deletion of its logs, and even a forced deletion waits for an operator's verdict."""
  for log, node in (("waiting", "1"), ("witness", "1"), ("lost", "3"), ("unrelated", "1")):
    nodes.quorate("log", "create", log, "--nodes", node)
  with connect(nodes) as dead:
    transactor = Transactor(dead)
    transactor.commit("first", "waiting", "witness", "lost")
    name = transactor.begin("stuck", "waiting", "witness", "lost")
    nodes.kill(3)
    nodes.leader("_control")  # The control log has a leader again, so nothing delays the first deletion.
    transactor.prepare()
    wait_for(lambda: call("poll", dead.handle, 0) or nodes.client.end("waiting") == 2, 60, "a part")  # Node 3 cannot vote, so no mark follows.
    said = nodes.quorate("log", "delete", "waiting", "--yes", "--force", check=False).stderr.decode()  # The part is still young.
    check("is being deleted" in said and f"transaction resolve {name} --force" in said, said)
    said = nodes.quorate("log", "delete", "waiting", "--yes", check=False).stderr.decode()
    check("is being deleted" in said and "transaction" in said, said)
    said = nodes.quorate("log", "delete", "lost", "--yes", "--force", check=False).stderr.decode()
    check("was not deleted" in said and f"transaction resolve {name} --force" in said, said)
    nodes.quorate("log", "delete", "unrelated", "--yes", "--force")
    nodes.quorate("transaction", "resolve", name, "--force", "commit", "--yes", "--timeout", "1")
    said = nodes.quorate("log", "delete", "lost", "--yes", check=False).stderr.decode()
    check("was not deleted" in said and "--force" in said, said)
    said = nodes.quorate("log", "delete", "lost", "--yes", "--force", "--unchecked").stderr.decode()
    check("not confirmed" in said and "partitions of other logs without a leader" in said, said)
    equal(nodes.client.values("witness"), ["first", "stuck"], "the records")
    wait_for(lambda: b"waiting" not in nodes.quorate("log", "list").stdout, 60, "the daemons finish the deletion")
  nodes.start(3)


def deleted_outcome(nodes):
  """A transaction whose vote was deleted with another log blocks its partition, until an operator gives the verdict that status asks for."""
  for log, node in (("survivor", "2"), ("discarded", "3")):
    nodes.quorate("log", "create", log, "--nodes", node)
  with connect(nodes) as dead:
    transactor = Transactor(dead)
    transactor.commit("first", "survivor", "discarded")
    name = transactor.begin("unknown", "survivor", "discarded")
    nodes.kill(3)
    transactor.prepare()
    wait_for(lambda: call("poll", dead.handle, 0) or nodes.client.end("survivor") == 2, 60, "a part")
    nodes.kill(2)
    nodes.start(3)
    nodes.leader("_control")
    files = folder(nodes, 3, nodes.group("discarded")["group"])
    nodes.quorate("log", "delete", "discarded", "--yes")
    wait_for(lambda: not os.path.exists(files), 60, "node 3 has removed the log")
    nodes.kill(3)  # It forgets that the log was closed.
    nodes.start(2, 3)
    wait_for(lambda: b"survivor/0 is blocked by a transaction" in nodes.quorate("status", check=False).stderr, 60, "status names the command")
    nodes.quorate("transaction", "resolve", name, "--force", "abort", "--yes", "--timeout", "1")
    equal(nodes.client.values("survivor"), ["first"], "the records")
  nodes.wait_healthy()


def full_disk():
  """A full disk refuses new transactions, and the nodes still decide the others."""
  with cluster_on_images((1, 2, 3)) as nodes, connect(nodes) as dead, connect(nodes) as client, connect(nodes, timeout_ms=3000) as late:
    name = Transactor(dead, **LONG).stream("aborted", "demo")
    transactor = Transactor(late)
    transactor.commit("first", "demo")
    # One large append could leave records on the leader that no follower can store, and decisions would wait behind them.
    check(any(b"no space" in append_lines(nodes, first, 100, "--timeout", "3").stderr for first in range(0, 60000, 100)), "the disks are not full")
    transactor.begin("refused", "demo")
    refusal("NO_SPACE", transactor.do, "commit")
    equal(client.ask("outcome", name), "aborted", "the outcome")
    settled(client)
    for disk in nodes.disks.values():
      disk.free()
    Transactor(client).commit("last", "demo")
    equal(short(client, "demo"), ["first", "last"], "the records")


def history(nodes, client, dead):
  """Committed and aborted records, of which some lie before a snapshot, then an open and a prepared transaction. Returns the committed values."""
  good, bad = Transactor(client), Transactor(client, **LONG)
  for number in range(6):
    bad.stream("aborted", "demo", "other")
    good.commit(f"committed {number}", "demo", "other")
    nodes.quorate("append", "demo", input=(b"x" * 20000 + b"\n") * 60)
    bad.abort()
  last = Transactor(dead)
  last.commit("first", "demo", "other")
  bad.stream("open", "demo", "other")
  last.leave_prepared(client, "prepared", "demo", "other")
  return [*(f"committed {number}" for number in range(6)), "first", "prepared"]


def comes_back(nodes, committed):
  nodes.start()
  with connect(nodes) as client:
    parts = wait_for(lambda: len(found := client.undecided()) == 2 and found[0][3] == found[1][3] == "open" and found, 60, "the open parts")
    equal(client.ask("outcome", parts[0][0]), "aborted", "the outcome of the open transaction")
    for log in ("demo", "other"):
      equal(short(client, log), committed, f"the records of {log}")
      equal(set(short(client, log, isolation="uncommitted")) - set(committed), {"aborted", "open"}, f"the hidden records of {log}")
    settled(client)
  nodes.kill_all()


def restart_and_restore():
  """All transactions keep their state after all nodes were killed, after a restore, and after a decree."""
  with tap.small_cluster(retention.KEPT, logs=("demo", "other")) as nodes:
    backup, left = (os.path.join(nodes.directory, name) for name in ("backup", "left"))
    nodes.start()
    with connect(nodes) as client, connect(nodes) as dead:
      committed = history(nodes, client, dead)
      for log in ("demo", "other"):
        for _ in range(2):  # an entry proves that the earlier ones are committed
          nodes.quorate("append", log, input=b"x" * 100 + b"\n")
        nodes.wait_caught_up(1, log)
      nodes.kill_all()
    nodes.quorate("backup", nodes.data(1), "--incomplete", "-o", backup)
    nodes.quorate("backup", nodes.data(1), "--majority-lost", "-o", left)
    comes_back(nodes, committed)
    for source, members in ((backup, nodes.nodes), (left, [1])):
      for node in nodes.nodes:
        shutil.rmtree(nodes.data(node))
      nodes.nodes = members
      for node in members:
        nodes.quorate("restore", source, nodes.data(node), "--node", str(node), *(("--members", "1") if source == left else ("--incomplete",)))
      comes_back(nodes, committed)


tap.keep_mounts_private()
tap.run([retention_waits, deletion, limits, rights, members_change, lost_participant, forced_deletion, deleted_outcome, too_wide,
         full_disk, restart_and_restore], secured)
