"""The drill's disasters, and their recovery as docs/operations/recovery.md and lost-majority.md describe it."""

import contextlib
import copy
import os
import re
import shutil
import subprocess

import drill_moves as moves
from drill_model import named_time_s, names_offset, require
from drill_operator import Operator
from drill_site import Site


def on_each(nodes, *words):
  return [("recover", *words, "--node", node) for node in nodes]


def rehearse(operator, nodes, *words):
  """Make the dry runs. The outcome's warning has all that they have printed."""
  outcome = operator.insist_together(on_each(nodes, *words, "--dry-run"))
  return outcome._replace(warning=outcome.warning + "".join(answer.text for answer in outcome.answers))


def require_done(outcome):
  require(outcome.is_done, 4, f"the manual's command is refused: {[answer.text[-400:] for answer in outcome.answers if answer.code][:1]}")
  return outcome


def start_in_any_order(operator, nodes):
  site, order = operator.site, operator.random.choice(("nodes", "daemons", "patient", "patient", "patient"))
  if order == "daemons":
    site.start_daemons(nodes)
  if order == "nodes" and not site.start_nodes(nodes):
    site.wait(lambda: (status := site.status())["groups"] and all(group["leader"] for group in status["groups"] if group["group"] == 0), "a leader")
    if site.status()["healthy"]:
      operator.check()
  site.start(nodes)
  if order == "patient":
    operator.wait_daemons()


def change_logs(operator):
  for move in operator.random.choices(moves.CHANGES, k=operator.random.randint(1, 2)):
    operator.finish_deletions()
    move(operator)


# ---- everything is lost ----

def go_back(operator, source, warning):
  """Owe what the source had. The command must have named the time after which everything is lost."""
  require(named_time_s(warning), 1, f"the dry run does not say which time the logs go back to: {warning[-400:]}")
  operator.model = copy.deepcopy(source.model)
  operator.model.deleted.clear()  # `log restore` reads only the present timeline.
  operator.model.accept_named_losses(warning)
  for node in operator.site.members():
    operator.model.forget_holder(node)


def try_wrong_file(operator, source):
  """Recover with a spoiled file, or with an old one that keeps less. If every machine accepts that and starts, nothing may be lost."""
  site = operator.site
  if operator.chance(0.5):
    moves.spoil_file(operator)
  else:
    for name in (name for name in site.file if name.startswith("log ")):
      site.file[name]["retention_bytes"] = 1024
  site.save()
  if operator.insist_together(on_each(site.members(), *source.words), ("--yes",)).is_done and not site.start_nodes(site.members()):
    site.start_daemons(site.members())
    moves.check_spoiled(operator)
    operator.check()
    operator.check_retention()
  site.stop(site.members())
  site.file = copy.deepcopy(source.file)
  site.save()


def interrupt_recovery(operator, source):
  """One machine begins with this source or another, and loses power. Its node may then run for a moment."""
  site, node = operator.site, moves.pick(operator, operator.site.members())
  sources = [other for other in operator.backups + operator.marks if other.file.keys() == source.file.keys()]
  first = operator.random.choice([source, *sources])
  site.run(*on_each([node], *first.words, "--yes")[0], killed_at_rename=operator.random.choice((1, 2, 3, 5, 9)))
  if operator.chance(0.3):
    site.start_nodes([node])
    site.stop([node], is_crash=True)


def recover_from(operator, source):
  site = operator.site
  site.stop(site.members(), is_crash=True)
  for node in set(site.members()) | {int(name[5:]) for name in source.file if name.startswith("node ")}:
    if f"node {node}" not in source.file or operator.chance(0.5):
      operator.lose_disk(node)
  site.file = copy.deepcopy(source.file)
  site.save()
  rehearsal = require_done(rehearse(operator, site.members()[:1], *source.words))
  go_back(operator, source, rehearsal.warning)
  if operator.chance(0.2) and not source.is_previous_release:
    try_wrong_file(operator, source)
  if operator.chance(0.4):
    interrupt_recovery(operator, source)
  require_done(operator.insist_together(on_each(site.members(), *source.words, *rehearsal.options)))
  start_in_any_order(operator, site.members())


def recover_backup(operator):
  """lose everything, and recover from a backup"""
  for _ in range(operator.random.randint(not operator.backups, 2)):
    moves.back_up(operator)
    change_logs(operator)
  recover_from(operator, operator.random.choice(operator.backups))


def recover_cold_backups(operator):
  """crash, back up the stopped nodes, and recover from those files"""
  site = operator.site
  if operator.chance(0.8):
    operator.crash_after_append()
  else:
    site.stop(site.members())
  files, _ = moves.back_up_nodes(operator, site.members())
  files = [file for file in files if os.path.exists(site.path(file))]
  require(len(files) == len(site.members()), 4, "a stopped node cannot be backed up")
  owed = copy.deepcopy(operator.model.logs)
  recover_from(operator, operator.source(*files))
  for name, log in owed.items():  # All nodes together have every acknowledged record, so no warning excuses a loss.
    owed_values = {record.value for record in log.records if record.is_owed}
    for record in operator.model.logs[name].records:
      record.is_owed |= record.value in owed_values


def recover_archive(operator):
  """lose everything, and recover a time from the archive"""
  if not operator.has_archive:
    return False
  if not operator.marks or operator.chance(0.5):
    moves.mark(operator)
    change_logs(operator)
  recover_from(operator, operator.random.choice(operator.marks))


def trial(operator):
  """recover a trial copy on other machines, and write to it"""
  if operator.has_archive and operator.chance(0.5):
    moves.mark(operator)
    source = operator.marks[-1]
  else:
    moves.back_up(operator)
    source = operator.backups[-1]
  original = operator.site
  with Site(original.say, original.patience_s, operator.last_node, original.file["storage"]["journal"]) as site:
    own = site.file
    site.file = {name: own[name] if name.startswith(("node ", "dataplane")) else pairs for name, pairs in source.file.items()}
    site.save()
    shutil.copy(original.nodes.key_file, site.nodes.key_file)
    tester = Operator(site)
    tester.random, tester.numbers = operator.random, operator.numbers
    words = [original.path(word) if word.startswith("backup-") else word for word in source.words]
    rehearsal = require_done(rehearse(tester, site.members()[:1], *words, "--trial"))
    go_back(tester, source, rehearsal.warning)
    require_done(tester.insist_together(on_each(site.members(), *words, "--trial", *rehearsal.options)))
    start_in_any_order(tester, site.members())
    tester.check()
    change_logs(tester)


# ---- the majority is lost ----

def interrupt_survivor(operator, survivors, words):
  """The last survivor loses power, and its node may then run for a moment. The operator ends the other commands if they wait for it."""
  site, commands = operator.site, on_each(survivors, *words, "--yes")
  others = [site.spawn(*command) for command in commands[:-1]]
  site.run(*commands[-1], killed_at_rename=len(survivors) + operator.random.choice((0, 0, 1, 4)))
  for process in others:
    with contextlib.suppress(subprocess.TimeoutExpired):
      process.wait(3)
    process.kill()
    site.finish(process)
  if operator.chance(0.5):
    site.start_nodes(survivors[-1:])
    site.stop(survivors[-1:], is_crash=True)


def recover_survivors(operator, survivors, rehearsal):
  """Returns the command's words."""
  words = ("--survivors", ",".join(map(str, survivors)), *rehearsal.options)
  operator.model.accept_named_losses(rehearsal.warning, survivors)
  operator.model.deleted.clear()
  if operator.chance(0.4):
    interrupt_survivor(operator, survivors, words)
  require_done(operator.insist_together(on_each(survivors, *words, "--yes"), ()))
  return words


def rehearse_survivors(operator, survivors):
  return rehearse(operator, survivors, "--survivors", ",".join(map(str, survivors)))


def name_old_machine(operator, survivors, node):
  """A lost machine returns with its data, and the operator names it as a survivor too. Returns the command's words, or None if it refuses."""
  site, words = operator.site, None
  operator.check_records()
  site.stop(survivors)
  if (rehearsal := rehearse_survivors(operator, more := sorted([*survivors, node]))).is_done:
    words, survivors = recover_survivors(operator, more, rehearsal), more
  site.start(survivors)
  operator.wait_daemons()
  return words


def start_survivors_first(operator, survivors, lost, words):
  """The lost machines return later. Those with their old data must acknowledge nothing, even as a majority."""
  site = operator.site
  site.start(survivors)
  operator.wait_daemons()
  moves.append(operator)
  if operator.chance(0.4) and (more_words := name_old_machine(operator, survivors, lost[0])):
    words, lost = more_words, lost[1:]
  operator.check_records()
  ways = operator.random.choice((["old data"], ["old data", "command", "new disk"]))
  for node in lost:
    operator.model.forget_holder(node)
    if (way := operator.random.choice(ways)) == "command":
      require_done(operator.insist_together(on_each([node], *words)))
    elif way == "new disk":
      operator.lose_disk(node)
  site.start(lost)
  operator.append_briefly()
  operator.wait_healthy()


def start_lost_machines_first(operator, survivors, lost):
  """They cannot know of the recovery, so a majority of them serves. The way back must name each record that they have acknowledged."""
  site, offsets, operator.comparisons = operator.site, {}, ""
  site.start(lost)
  for name in operator.model.logs:
    if (answer := site.run("append", f"{name}/0", "--retry", 2, "--timeout", 2, lines=["stray"])).code == 0:
      offsets[name] = int(re.search(r"offsets (\d+)", answer.text)[1])
  site.start(survivors)
  operator.wait_healthy()
  unnamed = {name: offset for name, offset in offsets.items() if not names_offset(operator.comparisons, name, offset)}
  require(not unnamed, 1, f"the old machines were emptied, and no command named their acknowledged records {unnamed}")


def lose_majority(operator):
  """lose the majority, continue with the survivors, and bring the other machines back"""
  site, members = operator.site, operator.site.members()
  if len(members) < 3 or not moves.can_spare_a_node(operator):
    return False
  count = operator.random.randint(1, 2)
  survivors = members[-count:] if operator.chance(0.4) else sorted(operator.random.sample(members, count))  # The fourth lacks the control log.
  lost = [node for node in members if node not in survivors]
  operator.wait_caught_up()
  if operator.chance(0.5):  # One survivor misses the last appends and elections.
    site.stop(survivors[:1], is_crash=True)
    for name in operator.model.logs:
      for node in (site.running() * 2)[:3]:
        site.run("member", "transfer", f"{name}/0", node, "--timeout", 2, is_quiet=True)
        operator.append(name, 0, 1)
    moves.append(operator)
  operator.crash_after_append()
  words = recover_survivors(operator, survivors, require_done(rehearse_survivors(operator, survivors)))
  if operator.chance(0.3):
    start_lost_machines_first(operator, survivors, lost)
  else:
    start_survivors_first(operator, survivors, lost, words)
  if operator.has_archive:
    operator.enable_archive()
  moves.rebalance(operator)


# ---- the control log is lost ----

def start_without_control_log(operator):
  """The operator has not noticed the loss. The other logs must serve, and the status must name the recovery."""
  site = operator.site
  site.start(site.members())
  site.wait(lambda: "quorate recover --control-log" in str(site.status()["problems"]), "the status names the lost control log")
  moves.append(operator)
  operator.check_records()
  site.stop(site.members())


def lose_control_log(operator):
  """lose the control log, and recover it from a backup or without one"""
  site, files = operator.site, ()
  if operator.chance(0.7):
    if not operator.backups or operator.chance(0.5):
      moves.back_up(operator)
    moves.alter(operator)
    change_logs(operator)
    files = operator.backups[-1].words
  site.stop(site.members(), is_crash=operator.chance(0.3))
  for node in site.members():
    site.erase(node, "group-00000000")
  if operator.chance(0.4):
    start_without_control_log(operator)
  rehearsal = rehearse(operator, site.members(), "--control-log", *files)
  if not rehearsal.is_done and "name present nodes in [control] nodes" in rehearsal.warning:
    site.file["control"]["nodes"] = ",".join(map(str, site.members()[:3]))
    site.save()
    rehearsal = rehearse(operator, site.members(), "--control-log", *files)
  if not rehearsal.is_done and "or none" in rehearsal.warning:
    rehearsal, files = rehearse(operator, site.members(), "--control-log"), ()
  require_done(operator.insist_together(on_each(site.members(), "--control-log", *files, *require_done(rehearsal).options)))
  start_in_any_order(operator, site.members())
  operator.model.deleted.clear()
  if operator.has_archive:
    operator.wait_daemons()
    operator.enable_archive()


DISASTERS = (recover_backup, recover_backup, recover_cold_backups, recover_archive, recover_archive, trial, lose_majority, lose_majority, lose_majority,
             lose_control_log, lose_control_log)
