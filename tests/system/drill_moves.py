"""The drill's everyday moves: logs, backups, the file and machines. A move that does not apply returns False before it changes anything."""

import contextlib
import copy
import os
import re
import time

import tap
from drill_model import Log, require

NAMES = ("orders", "users", "clicks")
SMALL_BYTES = 16384
RETENTIONS = (0, SMALL_BYTES, SMALL_BYTES, 1 << 30)
SHORT_AGE_S = 4
RESTORE_FAILS_AFTER_S = 30  # without one of its nodes (docs/operations/archive-restore.md)
NODES_MAX = 5  # cluster.Ports has room for so many


def pick(operator, names):
  return operator.random.choice(sorted(names))


def new_log(operator, name, **fields):
  return Log(f"{name}#{next(operator.numbers)}", **fields)


def add_section(operator, founder=None):
  """Add a log to the file, and return its name. With a founder, the section names no other node."""
  sections = [name for name in operator.site.file if name.startswith("log ")]
  name, members = f"file{len(sections)}", [founder] if founder else operator.site.members()
  operator.model.logs[name] = log = new_log(operator, name, retention_bytes=operator.random.choice(RETENTIONS), is_configured=True)
  standby = {"standby": ",".join(map(str, members[3:]))} if members[3:] else {}
  operator.site.file[f"log {name}"] = {"replicas": ",".join(map(str, members[:3])), **standby, "retention_bytes": log.retention_bytes}
  return name


# ---- logs ----

def append(operator):
  """append to all logs"""
  for name, log in operator.model.logs.items():
    operator.append(name, operator.random.randrange(log.partitions), operator.random.choice((3, 20)))


def create(operator):
  """create a log, perhaps with the name of a deleted one"""
  if not (free := set(NAMES) - set(operator.model.logs)):
    return False
  name = pick(operator, free & set(operator.model.deleted) or free)
  log = new_log(operator, name, partitions=operator.random.choice((1, 1, 2)), retention_bytes=operator.random.choice(RETENTIONS),
                retention_age_s=SHORT_AGE_S * (operator.has_archive and operator.chance(0.3)))
  words = ["log", "create", name, "--partitions", log.partitions, "--retention-bytes", log.retention_bytes, "--retention-age", f"{log.retention_age_s}s"]
  if len(running := operator.site.running()) > 3:
    words += ["--nodes", ",".join(map(str, sorted(operator.random.sample(running, 3))))]
  operator.achieve(*words)
  operator.model.logs[name] = log
  operator.append(name, 0, 5)


def alter(operator):
  """change a log's retention, and append to it"""
  if not (names := operator.model.created()):
    return False
  name = pick(operator, [name for name in names if operator.model.logs[name].retention_bytes == SMALL_BYTES] or names)
  log = operator.model.logs[name]
  log.retention_bytes = operator.random.choice([size for size in RETENTIONS if size != log.retention_bytes])
  log.expire(time.time())
  words = ("log", "alter", name, "--retention-bytes", log.retention_bytes)
  if operator.chance(0.2):
    operator.interrupt(*words, "--yes")
  operator.achieve(*words)
  operator.append(name, 0, 20)


def grow(operator):
  """add a partition"""
  if not (names := [name for name in operator.model.created() if operator.model.logs[name].partitions < 3]):
    return False
  log = operator.model.logs[name := pick(operator, names)]
  operator.achieve("log", "alter", name, "--partitions", log.partitions + 1)
  log.partitions += 1
  operator.append(name, log.partitions - 1, 3)


def trim(operator):
  """trim a partition"""
  log = operator.model.logs[name := pick(operator, operator.model.logs)]
  if not (records := [record for record in log.records if record.offset]):
    return False
  first = records[int(operator.random.random() * len(records))]
  operator.achieve("log", "trim", f"{name}/{first.partition}", "--before", first.offset)
  log.records = [record for record in log.records if record.partition != first.partition or record.offset is None or record.offset >= first.offset]
  left = [offset for partition, offset in operator.read(name)[1].values() if partition == first.partition and offset < first.offset]
  require(not left, 2, f"log '{name}' still serves the trimmed offsets {left}")


@contextlib.contextmanager
def bucket_away(site):
  site.say("the bucket fails")
  os.rename(site.archive.directory, site.path("archive.away"))
  yield
  os.rename(site.path("archive.away"), site.archive.directory)
  site.say("the bucket is back")


def delete_during_outage(operator, name):
  """The bucket fails once the deletion has closed the log. Returns True if the command succeeds nevertheless."""
  process = operator.site.spawn("log", "delete", name, "--yes")
  deadline_s = time.monotonic() + operator.site.patience_s
  while process.poll() is None and time.monotonic() < deadline_s and operator.append(name, 0, 1, timeout_s=1).code == 0:
    time.sleep(0.02)
  with bucket_away(operator.site):
    return operator.site.finish(process).code == 0


def delete(operator):
  """delete a log, perhaps with an interruption or an outage of the bucket"""
  if not (names := operator.model.created()):
    return False
  log = operator.model.logs[name := pick(operator, [name for name in names if operator.model.logs[name].retention_age_s] or names)]
  operator.append(name, 0, 3)
  is_whole = operator.site.running() == operator.site.members()
  if operator.has_archive and is_whole and operator.chance(0.3):
    is_deleted = delete_during_outage(operator, name)
    if not is_deleted and operator.is_previous_release:  # Its status hides the closed log, so the operator follows the refusal instead.
      is_deleted = operator.achieve("log", "delete", name).is_done
  elif is_whole and operator.chance(0.3):
    is_deleted = operator.interrupt("log", "delete", name, "--yes").code == 0
    operator.site.wait(lambda: is_deleted or re.search("was deleted|no log", operator.site.run("log", "delete", name, "--yes").text), "the repeated deletion")
    is_deleted = True
  else:
    is_deleted = operator.achieve("log", "delete", name).is_done
  if is_deleted:
    log.expire(time.time())
    operator.model.deleted[name] = operator.model.logs.pop(name)
  else:
    log.may_be_gone = True  # The deletion was confirmed, but a log that remains must be whole.
    operator.model.deleted.pop(name, None)


def check_restored(operator, name, log, began_s):
  """The log must have all its records, including those that had outlived their retention before the restore began."""
  if operator.retention(name).get("retention_age_ms") == 0:
    log.retention_age_s = 0
  aged = [record for record in log.records if 0 < log.retention_age_s <= began_s - record.acked_s]
  deadline_s = time.monotonic() + 6  # Retention deletes within five seconds.
  while aged and time.monotonic() < deadline_s:
    answer, read = operator.read(name)
    require(answer.code or all(record.value in read for record in aged if record.is_owed), 2, f"the restored records of '{name}' have expired at once")
    time.sleep(0.5)
  operator.model.logs[name] = log
  log.is_configured = False
  for record in log.records:
    record.holders = set()
  wanted = min(3, len(operator.site.members()))
  counts = [group["rules"]["voters"] for group in operator.wait_healthy()["groups"] if group["log"] == name]
  require(set(counts) == {wanted}, 2, f"the partitions of the restored log '{name}' have {counts} voters")


def restore_log(operator):
  """restore a deleted log from the archive"""
  if not operator.has_archive:
    return False
  if not set(operator.model.deleted) - set(operator.model.logs) and delete(operator) is False:
    return False
  if not (names := set(operator.model.deleted) - set(operator.model.logs)):
    return None
  log = operator.model.deleted.pop(name := pick(operator, names))
  if log.retention_age_s and log.records:
    operator.site.wait(lambda: time.time() > log.records[-1].acked_s + log.retention_age_s, "the records outlive their retention")
  began_s = time.time()
  operator.achieve("log", "restore", name)
  check_restored(operator, name, log, began_s)


def restore_copy(operator):
  """restore an earlier state of a log beside it"""
  timeline = operator.has_archive and operator.site.archive.status().get("timeline")
  marks = [mark for mark in operator.marks if timeline and mark.words[-1] == timeline]
  if not marks or "copy" in operator.model.logs:
    return False
  mark = operator.random.choice(marks)
  name, began_s = pick(operator, mark.model.logs), time.time()
  operator.achieve("log", "restore", name, "--at", mark.words[-3], "--as", "copy")
  check_restored(operator, "copy", copy.deepcopy(mark.model.logs[name]), began_s)


# ---- backups and the archive ----

def back_up_nodes(operator, nodes):
  """Returns the files, and the commands' answers."""
  files = [f"backup-{next(operator.numbers)}-of-{node}" for node in nodes]
  return files, operator.site.run_together([("backup", operator.site.nodes.data(node), "-o", file) for node, file in zip(nodes, files)])


def back_up(operator):
  """back up a running node, and the others if the command asks for that"""
  operator.wait_caught_up()
  nodes = operator.site.running()
  files, answers = back_up_nodes(operator, [pick(operator, nodes)])
  if answers[0].code or "other nodes too" in answers[0].text:
    files, answers = back_up_nodes(operator, nodes)
  files = [file for file in files if os.path.exists(operator.site.path(file))]
  require(files, 4, f"no node of a healthy cluster can be backed up: {answers[0].text}")
  operator.backups.append(operator.source(*files))


def mark(operator):
  """note a time that the archive can restore"""
  if not operator.has_archive:
    return False
  archive = operator.site.archive
  operator.wait_archived(0)
  timeline = operator.wait_archived(moment_s := time.time())["timeline"]
  operator.marks.append(operator.source("--archive", archive.url, "--archive-key", archive.key_file, "--at", f"@{moment_s:.6f}", "--timeline", timeline))


# ---- the file ----

def rename(operator, old, new):
  site = operator.site
  site.file[f"log {old}"]["renamed_from"] = old
  site.file = {f"log {new}" if section == f"log {old}" else section: pairs for section, pairs in site.file.items()}
  operator.model.logs[new] = operator.model.logs.pop(old)


def edit_file(operator):
  """change a section's retention, or rename it, and restart"""
  site, model = operator.site, operator.model
  name = pick(operator, set(model.logs) - set(model.created()))
  log = model.logs[name]
  if operator.chance(0.6) or name.startswith("new"):
    log.retention_bytes = site.file[f"log {name}"]["retention_bytes"] = operator.random.choice([size for size in RETENTIONS if size != log.retention_bytes])
    log.expire(time.time())
  else:
    rename(operator, name, f"new{name}")
  site.save()
  site.stop(site.members(), is_crash=operator.chance(0.3))
  if advice := re.search(r"call its section \[log (\S+)] again, with renamed_from = (\S+)", site.start_nodes(site.members())):
    site.stop(site.members())
    rename(operator, advice[2], advice[1])
    site.save()
  site.start(site.members())
  append(operator)


def spoil_file(operator):
  """Swap the last two sections of logs, or replace one with an unrelated log."""
  sections = list(operator.site.file.items())
  first, second = [at for at, (name, _) in enumerate(sections) if name.startswith("log ")][-2:]
  if operator.chance(0.5):
    sections[first], sections[second] = sections[second], sections[first]
  else:
    sections[second] = "log scratch", {key: value for key, value in sections[second][1].items() if key != "renamed_from"}
  operator.site.file = dict(sections)


def check_spoiled(operator):
  """Nodes that accept a wrong file must not serve records under another name."""
  for name in (section[4:] for section in operator.site.file if section.startswith("log ")):
    answer, read = operator.read(name)
    log = copy.deepcopy(operator.model.logs.get(name, Log(name)))
    log.excuse()
    log.judge(name, read)


def mistake_in_file(operator):
  """start with a wrong file, and then put the right one back"""
  site, right = operator.site, copy.deepcopy(operator.site.file)
  site.stop(site.members())
  spoil_file(operator)
  site.save()
  if not site.start_nodes(site.members()):
    check_spoiled(operator)
  site.stop(site.members())
  site.file = right
  site.save()
  site.start(site.members())


# ---- machines ----

def can_spare_a_node(operator):
  return all(group["rules"]["voters"] >= 3 for group in operator.wait_healthy()["groups"])


def miss_changes(operator):
  """change logs while a machine is down, and then let it lead"""
  if not can_spare_a_node(operator):
    return False
  site, node = operator.site, pick(operator, operator.site.members())
  site.stop([node], is_crash=operator.chance(0.5))
  for move in operator.random.sample((alter, alter, trim, delete, append), 2):
    move(operator)
  site.start([node])
  for name in operator.model.created():
    site.run("member", "transfer", f"{name}/0", node, "--timeout", 2)


def replace_disk(operator):
  """lose a disk, and start its node with an empty one"""
  if not can_spare_a_node(operator):
    return False
  operator.site.stop([node := pick(operator, operator.site.members())], is_crash=True)
  operator.lose_disk(node)
  append(operator)
  operator.site.start([node])


def use_older_copy(operator):
  """start a node on a snapshot or on its old disk, at first only with a peer that lags"""
  site, members = operator.site, operator.site.members()
  if len(members) > 1 and not can_spare_a_node(operator):
    return False
  node, *lagging = operator.random.sample(members, min(2, len(members)))
  site.stop([node], is_crash=operator.chance(0.3))
  put_back = site.copy_disk(node)
  if is_replaced := lagging and operator.chance(0.5):
    site.erase(node)
  site.start([node])
  operator.check()
  if lagging:
    operator.random.choice(CHANGES)(operator)
    site.stop(lagging, is_crash=True)
  append(operator)
  site.stop(members, is_crash=not is_replaced and operator.chance(0.5))  # The witness may miss a new disk's first votes of the two seconds before a crash.
  put_back()
  operator.model.forget_holder(node)
  site.start([node, *lagging])
  operator.append_briefly()
  site.start(members)
  if operator.has_archive and not lagging:  # The archive may have the abandoned records, which only its next round shows.
    operator.check()
    operator.wait_archived(time.time())


def replace_founder(operator):
  """add a section, move its log away, and give its founder a new disk, perhaps while the log's node is down"""
  site, members = operator.site, operator.site.members()
  if not can_spare_a_node(operator):
    return False
  founder, holder = operator.random.sample(members, 2)
  name = add_section(operator, founder)
  site.save()
  site.stop(members)
  site.start(members)
  operator.check()
  operator.achieve("member", "replace", name, founder, holder, "--kept-up", "0.1")
  operator.append(name, 0, 3)
  site.stop(operator.random.choice(([founder], [founder, holder], members)), is_crash=True)
  operator.lose_disk(founder)
  site.start([node for node in members if node != holder])
  operator.append_briefly()
  site.start(members)
  operator.check()
  rebalance(operator)


def fill_disk(operator):
  """append while another program has filled a disk"""
  node, name = pick(operator, operator.site.members()), pick(operator, operator.model.logs)
  if disk := operator.site.disks.get(node):
    operator.site.say(f"the disk of node {node} is full")
    disk.fill(64 << 10)
    operator.append(name, 0, 500, timeout_s=1)
    with contextlib.suppress(FileNotFoundError):
      disk.free()


def damage_journal(operator):
  """crash, and lose a block of a journal"""
  site = operator.site
  if site.file["storage"]["journal"] != "1" or len(site.members()) > 1 and not can_spare_a_node(operator):
    return False
  node, name = pick(operator, site.members()), pick(operator, operator.model.logs)
  for _ in range(3):
    for other in operator.model.logs:
      operator.append(other, 0, 1)
  victim = operator.model.logs[name].records[-1].value.encode()
  for _ in range(3):  # Damage in the last write would look like a tear, which is a documented limit.
    operator.append(name, 0, 1)
  site.stop(site.members(), is_crash=True)
  with contextlib.suppress(FileNotFoundError), open(f"{site.nodes.data(node)}/journal-0", "r+b", buffering=0) as journal:
    if (at := journal.read().rfind(victim[:40])) >= 0:
      site.say(f"node {node} loses the journal's block with record {victim.split()[1].decode()}")
      os.pwrite(journal.fileno(), bytes(4096), at // 4096 * 4096)
  site.start(site.members())


def join(operator):
  """add a machine"""
  site, node = operator.site, operator.last_node + 1
  if node > NODES_MAX or len(site.members()) != 3 or node != max(site.members()) + 1:
    return False
  site.add_machine(node)
  invitation = operator.achieve("node", "invite").answers[0].out.split()
  words = (*invitation[1:], "--host", site.nodes.host(node), "--data", site.nodes.data(node), "--set", f"dataplane.run_dir={site.path('run')}")
  if operator.chance(0.3):
    operator.interrupt(*words)
  joined = operator.achieve(*words).answers[0].text
  require(f"is node {node}" in joined, 2, f"the new machine is not node {node}: {joined}")
  operator.last_node = node
  site.file[f"node {node}"] = {"data": site.nodes.data(node), "host": site.nodes.host(node)}
  own_files = {**site.nodes.configs, node: f"{site.nodes.data(node)}/quorate.ini"}
  site.save()
  site.nodes.configs.update(own_files)
  site.start([node])
  operator.wait_daemons()
  wait_operations(operator)
  rebalance(operator)


def wait_operations(operator, delay_s=0):
  site = operator.site
  site.wait(lambda: "running" not in (answer := site.run("operation", "list", is_quiet=True)).out and answer.code == 0, "all operations end", delay_s)


def rebalance(operator):
  wanted = min(3, len(operator.site.members()))
  operator.wait_healthy()
  operator.achieve("cluster", "rebalance", "--replicas", wanted)
  few = [group["log"] for group in operator.wait_healthy()["groups"] if group["rules"]["voters"] < wanted]
  require(not few, 2, f"after the rebalance, {few} have fewer than {wanted} voters")


def lose_machine(operator, node):
  """The machine dies, perhaps during a `log restore`. The autopilot may then replace its replicas."""
  site, model = operator.site, operator.model
  if operator.has_archive:
    delete(operator)
    operator.check()
  if names := [name for name, log in model.deleted.items() if operator.has_archive and name not in model.logs and not log.retention_age_s]:
    operator.achieve("log", "restore", name := pick(operator, names), "--no-wait")
    model.logs[name] = model.deleted.pop(name)
    model.logs[name].may_be_gone = True  # The restore may fail, but a log that appears must be whole.
  site.stop([node], is_crash=True)
  restore_s = RESTORE_FAILS_AFTER_S if names else 0  # The autopilot waits for that operation too.
  if operator.chance(0.5):
    operator.achieve("cluster", "autopilot", "on", "--dead-after", "5s")
    site.wait(lambda: (groups := site.status()["groups"]) and all(group["leader"] and node not in [each["node"] for each in group["followers"]]
                                                                  for group in groups), f"the autopilot replaces node {node}", restore_s)
    operator.achieve("cluster", "autopilot", "off")
  wait_operations(operator, restore_s)


def retire(operator):
  """drain and remove a machine, which may be dead"""
  site = operator.site
  if len(site.members()) < 4 or not can_spare_a_node(operator):
    return False
  node = pick(operator, site.members())
  if operator.chance(0.6):
    lose_machine(operator, node)
  if operator.chance(0.3):
    operator.interrupt("node", "drain", node, "--yes")
  operator.achieve("node", "drain", node)
  site.stop([node])
  operator.lose_disk(node)
  operator.achieve("node", "remove", node)
  del site.file[f"node {node}"]
  site.file["cluster"]["removed"] = ",".join(filter(None, (site.file["cluster"].get("removed"), str(node))))
  site.save()


def upgrade(operator):
  """upgrade one machine at a time, and confirm"""
  site = operator.site
  site.nodes.build = tap.BUILD
  for node in operator.random.sample(site.members(), len(site.members())):
    site.stop([node])
    site.start([node])
    operator.check()
    if operator.chance(0.5):
      operator.random.choice((alter, create, delete))(operator)
  operator.achieve("cluster", "upgrade")
  operator.is_previous_release = False


CHANGES = (append, create, create, alter, alter, alter, grow, trim, delete, delete)
EVERYDAY = (*CHANGES, back_up, mark, restore_log, restore_log, restore_log, restore_copy, edit_file, edit_file, mistake_in_file, miss_changes, miss_changes,
            replace_disk, use_older_copy, use_older_copy, replace_founder, fill_disk, damage_journal, join, retire, retire)
