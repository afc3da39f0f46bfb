#!/usr/bin/env python3
"""Elections: the library through Python, `quorate elect` under faults, and where the holder is shown.

With --measure it prints how long a successor takes after kill -9 of the holder and the log's leader.
"""

import contextlib
import itertools
import json
import os
import random
import re
import signal
import statistics
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import tap
import callers
from cluster import freeze, mortal, wait_for
from controld import Daemons
from forwarder import Forwarder
from tap import check, equal

CLIENT = os.path.join(tap.SOURCE, "dataplane/client")
os.environ.update(QUORATE_LIBRARY=f"{tap.BUILD}/dataplane/client/libquorate.so.0", PYTHONPATH=f"{CLIENT}/python")
sys.path.insert(0, f"{CLIENT}/python")

import quorate  # noqa: E402

FAILED, USAGE, LOST = 1, 2, 4
IN_A_JOB = ("env", "LSAN_OPTIONS=detect_leaks=0")  # LeakSanitizer fails in a traced process
LOGS = ("demo", "wide:partitions=2", "turns", "line", "cut", "shown", "jobs", "chaos", "scheduler")
# A grandchild notes its epoch and the time until it is killed. It ignores SIGTERM, and gives up after two minutes.
WORKER = """import os, signal, sys, time
signal.signal(signal.SIGTERM, signal.SIG_IGN)
if os.fork():
  os.wait()
for _ in range(24000):
  with open(sys.argv[1], "a") as notes:
    notes.write(f"{os.environ['QUORATE_EPOCH']} {time.monotonic()}\\n")
  time.sleep(0.005)"""


def connect(nodes):
  return quorate.Client(nodes.endpoints(), nodes.name)


def error_of(call):
  try:
    call()
  except quorate.Error as error:
    return error
  raise tap.Failure("the call has succeeded")


def taking_turns(nodes):
  """a resignation hands over at once, epochs grow, observers follow, and only the holder's epoch may append"""
  with connect(nodes) as one, connect(nodes) as other, ThreadPoolExecutor() as pool:
    ada, bob, observer = one.election("turns", name="ada", lease=600), other.election("turns", name="bob", lease=600), one.election("turns")
    equal(observer.observe(), None, "the first holder")
    first = ada.campaign()
    equal((ada.campaign(), observer.observe(30)), (first, ("ada", first.epoch, 600)), "the holder")
    check(0 < ada.left <= 525 and not ada.await_loss(0.1), f"{ada.left} s are left")
    writer = one.producer("turns", epoch=first.epoch)
    writer.append("by ada")
    check(isinstance(error_of(lambda: bob.campaign(0.3)), quorate.Timeout) and bob.left == 0, "two holders")
    waiting = pool.submit(bob.campaign, 30)
    ada.resign()
    second = waiting.result()
    check(second.epoch > first.epoch and (second.end, ada.left) == (1, 0), f"{second} follows {first}")
    for stale in (writer, one.producer("turns", epoch=first.epoch), one.producer("turns")):
      check(isinstance(error_of(lambda: stale.append("stale")), quorate.Fenced), "a writer without the epoch is not fenced")
      stale.resume()
    with other.transactor() as transactor, transactor.transaction() as transaction:
      transaction.hold_fence("turns", 0, second.epoch)
      transaction.send("turns", "by bob")
    equal([record.value for record in one.consumer("turns")], [b"by ada", b"by bob"], "the log")
    one.producer("turns").fence(0)
    check(bob.await_loss(30), "the holder is not told that it has lost the fence")
    check(bob.campaign(30).epoch > second.epoch, "a new campaign has the old epoch")


def a_fair_line(nodes):
  """candidates that resign and campaign again at once take turns, and one that has died delays them only briefly"""
  def work(name):
    with connect(nodes) as client, client.election("line", name=name) as election:
      for _ in range(20):
        election.campaign(60)
        wins.append(name)
        election.resign()

  wins, program = [], "import quorate, sys; quorate.Client(*sys.argv[1:]).election('line').campaign()"
  with connect(nodes) as client, client.election("line", lease=600) as first, ThreadPoolExecutor() as pool:
    first.campaign()
    with nodes.popen_other(sys.executable, "-c", program, nodes.endpoints(), nodes.name) as dead:
      time.sleep(1)  # for it to be first in line; no call shows the line
      workers = [pool.submit(work, name) for name in "abcd"]
      time.sleep(1)
      dead.kill()
    first.resign()
    for worker in workers:
      worker.result()
  # A candidate that a busy machine stops for 200 ms is passed over.
  repeats = sum(name in wins[max(at - 3, 0):at] for at, name in enumerate(wins))
  check(repeats < 20, f"the winners are {''.join(wins)}")


def an_abandoned_campaign(nodes):
  """a campaign that has timed out wins no lease later"""
  with connect(nodes) as client:
    holder, late, observer = client.election("demo", lease=600), client.election("demo", lease=0.2), client.election("demo")
    holder.campaign()
    error_of(lambda: late.campaign(0.2))
    holder.resign()
    time.sleep(0.5)  # nothing must happen
    equal(observer.observe(), None, "the holder")


def without_a_quorum(nodes):
  """a leader without a quorum renews no lease, and the holder notices by itself"""
  with connect(nodes) as client, client.election("cut", lease=0.5) as election:
    first = election.campaign()
    followers = [node for node in nodes.processes if node != nodes.leader("cut")]
    for node in followers:
      freeze(nodes.processes[node])
    time.sleep(0.5)  # one lease
    left = election.left
    for node in followers:
      nodes.signal(node, signal.SIGCONT)
    equal(left, 0, "the time left")
    check(election.campaign(60).epoch > first.epoch, "a lost lease has resumed")


def a_one_way_cut(_):
  """a holder whose requests or answers are lost is told before its successor begins"""
  with Forwarder() as link, tap.small_cluster(nodes=1) as nodes, ThreadPoolExecutor() as pool:
    address = link.udp(nodes.host(1))
    nodes.start(flags=[f"--set=node.1.advertise={address}"])
    with quorate.Client(address, nodes.name) as far, connect(nodes) as near:
      for cut in ("drops_requests", "drops_answers"):
        with far.election("demo", lease=1) as holder, near.election("demo", lease=1) as successor:
          first = holder.campaign(60)
          setattr(link, cut, True)
          told = pool.submit(holder.await_loss, 60)
          second = successor.campaign(60)
          equal((holder.left, holder.await_loss(0), told.result()), (0, True, True), f"the holder's view at its successor's win, with {cut}")
          check(second.epoch > first.epoch, f"{second} follows {first}")
          setattr(link, cut, False)


def a_new_leader_waits(nodes):
  """the lease of a silent holder outlasts a crash of all nodes, whatever lease the next candidate wants"""
  with connect(nodes) as client:
    holder = client.election("cut", lease=600)
    epoch = holder.campaign().epoch
    del holder  # without a resignation
    nodes.kill_all()
    nodes.start()
    equal(client.election("cut").observe(60).epoch, epoch, "the epoch")
    check(isinstance(error_of(lambda: client.election("cut", lease=0.05).campaign(1)), quorate.Timeout), "another error")


def refusals(nodes):
  """bad settings, logs and command lines are refused with their cause"""
  with connect(nodes) as client:
    for call, words in ((lambda: client.election("demo", lease=0.049), "from 50 to 600000"), (lambda: client.election("demo", name="a b"), "without spaces"),
                        (lambda: client.election("wide").campaign(), "one partition"), (lambda: client.election("none").campaign(), "none"),
                        (lambda: client.producer("wide", epoch=1).append("x"), "protects only one"), (lambda: client.producer("demo", epoch=""), "epoch")):
      check(words in (said := str(error_of(call))), f"{said} lacks '{words}'")
  for status, words, line in ((USAGE, "command is missing", "elect jobs"), (USAGE, "50ms to 10m", "elect jobs --lease 1h -- true"),
                              (USAGE, "--name", "elect jobs --name \x1b -- true"), (FAILED, "one partition", "elect wide -- true"),
                              (127, "cannot be run", "elect jobs -- ./none"), (7, "elected with epoch", "elect jobs -- sh -c exit\t7"),
                              (FAILED, "epoch: expected", "append jobs --epoch="), (USAGE, "leave out --fence", "append jobs --epoch 1 --fence")):
    done = nodes.quorate(*line.split(" "), input=b"x\n", check=False)
    check(done.returncode == status and words.encode() in done.stderr, f"{line}: exit {done.returncode}: {done.stderr}")


def signals(nodes):
  """SIGTERM reaches the command, which keeps the lease and its epoch until it has ended"""
  script = 'trap \'sleep 2; echo bye | "$@" --epoch $QUORATE_EPOCH; exit 9\' TERM; sh -c "echo ready; exec sleep 60" & wait'
  with nodes.popen("elect", "jobs", "--lease", "1", "--", "sh", "-c", script, "sh", *IN_A_JOB, *nodes._command(["append", "jobs"]), stdout=subprocess.PIPE,
                   stderr=subprocess.PIPE) as holder:
    holder.stdout.readline()
    holder.terminate()
    done = nodes.quorate("elect", "jobs", "--", *IN_A_JOB, *nodes._command(["read", "jobs"]))
    equal((holder.wait(60), done.stdout), (9, b"bye\n"), "the status, and what the successor read")
    check(b"waiting: " in done.stderr, done.stderr)


def one_at_a_time(nodes):
  """commands never overlap while holders and leaders are killed, paused and cut off"""
  path, dice = os.path.join(nodes.directory, "notes"), random.Random(1)
  open(path, "w").close()

  def notes():
    with open(path, encoding="ascii") as lines:
      return [(float(line.split()[1]), int(line.split()[0])) for line in lines if line.endswith("\n")]

  def holder():
    for name, process in candidates.items():
      if process is None or process.poll() is not None:
        candidates[name] = nodes.popen("elect", "chaos", "--name", name, "--lease", "2", "--", sys.executable, "-c", WORKER, path, stderr=subprocess.DEVNULL)
        stack.callback(candidates[name].wait)
        stack.callback(candidates[name].kill)
    shown = json.loads(nodes.quorate("log", "describe", "chaos", "-o", "json").stdout)["holder"]
    return shown and shown["epoch"] > epoch and any(noted == shown["epoch"] for _, noted in notes()) and shown

  with contextlib.ExitStack() as stack:
    candidates, epoch = dict.fromkeys("abc"), 0
    shown = wait_for(holder, 60, "a holder")
    for blow, node_fault in dice.sample(list(itertools.product((signal.SIGKILL, signal.SIGSTOP), ("none", "kill", "cut"))), 6):
      victim, epoch, leader = candidates[shown["name"]], shown["epoch"], nodes.leader("chaos")
      peers = [node for node in nodes.processes if node != leader and node_fault == "cut"]
      victim.send_signal(blow)
      for peer in peers:
        nodes.link("down", leader, peer)
      if node_fault == "kill":
        nodes.kill(leader)
      wait_for(lambda: any(noted > epoch for _, noted in notes()), 60, "a successor")
      for peer in peers:
        nodes.link("up", leader, peer)
      if node_fault == "kill":
        nodes.start(leader)
      victim.send_signal(signal.SIGCONT)
      equal(victim.wait(60), LOST if blow == signal.SIGSTOP else -signal.SIGKILL, "the status")
      nodes.wait_healthy()
      shown = wait_for(holder, 60, "the successor is shown")
  epochs = [noted for _, noted in sorted(notes())]
  check(epochs == sorted(epochs) and len(set(epochs)) > 6, f"the epochs in time: {[epoch for epoch, _ in itertools.groupby(epochs)]}")


def the_holder_is_shown(nodes):
  """log describe, the API and the metrics name the holder, and nobody after its resignation"""
  name = 'http://a/?"<b>\\'
  with Daemons(nodes) as daemons, connect(nodes) as client:
    daemons.start()
    daemons.wait_ready()
    with client.election("shown", name=name, lease=600) as election:
      epoch = election.campaign().epoch
      check(f"elected: {name}, with epoch {epoch} ".encode() in nodes.quorate("log", "describe", "shown").stdout, "describe lacks the holder")
      equal(daemons.api(1).get("/v1/logs/shown/election"), {"holder": {"name": name, "epoch": epoch, "lease_ms": 600000}}, "the API")
      series = f'log="shown",holder={json.dumps(name)}}} {epoch}\n'.encode()
      wait_for(lambda: series in daemons.api(1).ask("get", "/metrics").body, 60, "the metric")
    for options, lease_ms in (([], 5000), (["--lease", "10m"], 600000)):
      shown = nodes.quorate("elect", "shown", *options, "--", *IN_A_JOB, *nodes._command(["log", "describe", "shown", "-o", "json"])).stdout
      equal(json.loads(shown)["holder"]["lease_ms"], lease_ms, "the lease of elect")
    equal(daemons.api(1).get("/v1/logs/shown/election"), {"holder": None}, "the API")
    check(b"elected" not in nodes.quorate("log", "describe", "shown").stdout, "describe shows a holder")


def added_partitions(_):
  """a log with a holder gains partitions only by force, because no successor could be elected"""
  with tap.running_cluster(settings={"control": {"nodes": "1"}}, nodes=1) as nodes, Daemons(nodes) as daemons, connect(nodes) as client:
    daemons.start()
    daemons.wait_ready()
    nodes.quorate("log", "create", "grown")
    with client.election("grown", name="ada", lease=600) as election:
      election.campaign()
      refused = nodes.quorate("log", "alter", "grown", "--partitions", "2", check=False)
      check(refused.returncode == FAILED and b"has an election" in refused.stderr, f"{refused}")
      nodes.quorate("log", "alter", "grown", "--partitions", "2", "--force", "--yes")
    with connect(nodes) as later:
      check("one partition" in (said := str(error_of(lambda: later.election("grown").campaign()))), said)


def a_log_created_again(_):
  """a deletion waits until the holder's lease has ended, and a new log of that name has higher epochs"""
  with tap.running_cluster(settings={"control": {"nodes": "1"}}, nodes=1) as nodes, Daemons(nodes) as daemons:
    daemons.start()
    daemons.wait_ready()
    nodes.quorate("log", "create", "again")
    with connect(nodes) as client, client.election("again", name="ada") as ada:
      first = ada.campaign(60).epoch
      planned = nodes.quorate("log", "delete", "again", "--dry-run")
      nodes.quorate("log", "delete", "again", "--yes")
      equal(ada.left, 0, "the holder's time after the deletion")
      check(b"'ada' would lose" in planned.stdout + planned.stderr, f"{planned}")
    nodes.quorate("log", "create", "again")
    with connect(nodes) as client, client.election("again") as bob:
      check((second := bob.campaign(60).epoch) > first, f"{second} follows {first}")
      equal(nodes.quorate("append", "again", "--epoch", str(first), input=b"stale\n", check=False).returncode, LOST, "the old epoch's status")
      bob.resign()
    nodes.quorate("log", "delete", "again", "--yes")
    nodes.quorate("log", "create", "again")
    with connect(nodes) as client:
      check((third := client.producer("again").fence(0).epoch) > second, f"{third} follows {second}")


def a_lease_without_its_fence(_):
  """a deletion names the lease that it waits for, even if another writer has taken the holder's fence"""
  with tap.running_cluster(settings={"control": {"nodes": "1"}}, nodes=1) as nodes, Daemons(nodes) as daemons:
    daemons.start()
    daemons.wait_ready()
    nodes.quorate("log", "create", "taken")
    with subprocess.Popen(mortal(nodes._command(["elect", "taken", "--lease", "10m", "--", "sh", "-c", "echo; exec sleep 600"])),
                          stdout=subprocess.PIPE) as holder:
      holder.stdout.readline()
      holder.kill()
    nodes.quorate("append", "taken", "--fence", input=b"")
    said = nodes.quorate("log", "delete", "taken", "--yes", check=False).stderr.decode()
    check("lease" in said and "repair" not in said, said)


def a_recovery(_):
  """epochs keep rising when a log goes back to a backup"""
  with tap.running_cluster(nodes=1) as nodes:
    def take():
      return json.loads(nodes.quorate("append", "demo", "--fence", "-o", "json", input=b"").stdout)["epoch"]

    take()
    backup = os.path.join(nodes.directory, "backup")
    nodes.quorate("backup", nodes.data(1), "-o", backup)
    lost = max(take() for _ in range(5))
    nodes.stop()
    os.rename(nodes.data(1), nodes.data(1) + ".old")
    subprocess.run([nodes.binary("quorate"), "restore", backup, nodes.data(1), "--node", "1"], check=True, capture_output=True, timeout=120)
    nodes.start()
    check((epoch := take()) > lost, f"{epoch} follows {lost}")


def an_epoch_too_high(nodes):
  """an epoch that the log has never had is refused at once, and with its cause"""
  with connect(nodes) as client, client.election("jobs") as election:
    epoch = election.campaign(60).epoch
    for wrong in (epoch + 1, epoch + 999):
      done = nodes.quorate("append", "jobs", "--epoch", str(wrong), input=b"x\n", check=False)
      check(done.returncode == LOST and f"epoch {wrong} does not hold".encode() in done.stderr, f"{done}")
      check(f"epoch {wrong} does not hold" in (said := str(error_of(lambda: client.producer("jobs", epoch=wrong).append("x")))), said)
    election.resign()


def rights(_):
  """a campaign in a fenced log needs the right to append, and any right on the log shows the holder"""
  with callers.site() as site, contextlib.ExitStack() as stack:
    elections = {}
    site.nodes.quorate("append", "orders", "--fence", input=b"")
    for verb, log in (("append", "orders"), ("read", "orders"), ("admin", "demo")):
      site.role(f"may-{verb}", f"logs:{verb}:{log}")
      client = quorate.Client(site.nodes.endpoints(), site.nodes.name, api=f"http://{site.daemons.address(1)}", client_id=verb,
                              client_secret=site.client(verb, f"may-{verb}"))
      elections[verb] = stack.enter_context(client).election("orders", name=verb, lease=600)
    for call in (elections["read"].campaign, elections["admin"].campaign, elections["admin"].observe):
      check(isinstance(error_of(call), quorate.Denied), "another error")
    elections["append"].campaign()
    equal(elections["read"].observe().name, "append", "the holder")


def the_manual(nodes):
  """the manual's program prints what the manual says"""
  with open(os.path.join(tap.SOURCE, "docs/develop/elections.md"), encoding="utf-8") as page:
    source, output = re.search(r"^```python\n(.*?)^```\n.*?^```text\n(.*?)^```", page.read(), re.M | re.S).groups()
  equal(subprocess.run(mortal([sys.executable, "-c", source]), capture_output=True, text=True, timeout=60, env=nodes.environment()).stdout, output, "it")


def measure():
  """From kill -9 until the successor's first acknowledged append."""
  with tap.running_cluster(logs=LOGS) as nodes, connect(nodes) as client, ThreadPoolExecutor() as pool:
    for kills_leader in (False, True):
      times_ms = []
      for _ in range(15):
        with nodes.popen("elect", "demo", "--lease", "100ms", "--", "sh", "-c", "echo; exec sleep 60", stdout=subprocess.PIPE,
                         stderr=subprocess.DEVNULL) as holder, client.election("demo", lease=0.1) as election:
          holder.stdout.readline()
          waiting, leader = pool.submit(election.campaign), nodes.leader("demo")
          time.sleep(random.uniform(0.3, 0.4))
          check(not waiting.done(), "the holder has lost its lease without a fault")
          start = time.monotonic()
          holder.kill()
          if kills_leader:
            nodes.processes[leader].kill()
          with client.producer("demo", epoch=waiting.result().epoch) as producer:
            producer.append("x")
            times_ms.append((time.monotonic() - start) * 1000)
        if kills_leader:
          nodes.kill(leader)
          nodes.start(leader)
          nodes.wait_healthy()
      print(f"the holder{' and the leader' * kills_leader}: median {statistics.median(times_ms):.0f} ms, from {min(times_ms):.0f} to {max(times_ms):.0f}")


if __name__ == "__main__":
  if sys.argv[1:] == ["--measure"]:
    measure()
  else:
    tap.run([taking_turns, a_fair_line, an_abandoned_campaign, refusals, signals, the_manual, the_holder_is_shown, added_partitions, a_log_created_again,
             a_lease_without_its_fence, a_recovery, an_epoch_too_high, without_a_quorum, a_one_way_cut, a_new_leader_waits, one_at_a_time, rights],
            lambda: tap.running_cluster(logs=LOGS))
