"""The habits of the drill's operator: confirming what a command refuses, following advice, and checking every log after each move."""

import copy
import itertools
import os
import re
import subprocess
import time
from typing import NamedTuple

from drill_model import Model, Record, Violation, member_replicas, require

CONFIRMATIONS = ("--incomplete", "--yes")
ADVISED_COMMANDS = re.compile(r"'quorate ((?:log (?:continue|delete|create)|cluster rebalance|node resume|operation cancel)[^']*)'")
MOVING_COMMANDS = (("cluster", "rebalance"), ("node", "drain"), ("member", "replace"))
RECORD_BYTES = 2000
BRIEF_S = 0.7  # longer than an election's timeout
ADVICE_AFTER_S = 1  # A problem that ends by itself before this gets no treatment.
TREATMENTS_MAX = 12  # enough for one on each partition


class Outcome(NamedTuple):
  is_done: bool
  warning: str  # the refusals that came before the last try
  options: list  # what the operator has added because of them
  answers: list  # of the last try


class Source(NamedTuple):
  """A backup or a time in the archive, with the promises and the configuration file of that moment."""
  words: tuple
  model: Model
  file: dict
  is_previous_release: bool


class Operator:
  def __init__(self, site):
    self.site, self.model = site, Model()
    self.random = None  # Each step gets its own generator, so that timing changes few of the later choices.
    self.numbers = itertools.count(1)
    self.backups, self.marks = [], []
    self.comparisons = ""  # what the dry runs on old machines have printed
    self.has_archive = self.is_previous_release = False
    self.last_node = max(site.members())

  def chance(self, probability):
    return self.random.random() < probability

  def source(self, *words):
    return Source(words, copy.deepcopy(self.model), copy.deepcopy(self.site.file), self.is_previous_release)

  # ---- commands ----

  def insist_together(self, commands, confirmations=CONFIRMATIONS):
    """Run the commands, and repeat those that fail with each confirming option that a refusal names."""
    warning, options = "", []
    while True:
      answers = self.site.run_together([(*words, *options) for words in commands])
      commands = [words for words, answer in zip(commands, answers) if answer.code]
      refusals = "".join(answer.text for answer in answers if answer.code)
      offered = [option for option in confirmations if option in refusals and option not in options]
      if not offered:
        return Outcome(not commands, warning, options, answers)
      warning += refusals
      options.append(offered[0])

  def insist(self, *words, confirmations=CONFIRMATIONS):
    outcome = self.insist_together([words], confirmations)
    if outcome.is_done and words[:2] in MOVING_COMMANDS:
      self.model.note_move()
    return outcome

  def achieve(self, *words, confirmations=CONFIRMATIONS):
    """Run a command that the manual prescribes. It may fail while the cluster elects or catches up, but not for long."""
    outcomes = []

    def is_done():
      outcomes.append(self.insist(*words, confirmations=confirmations))
      return outcomes[-1].is_done

    self.site.wait(is_done, lambda: f"'quorate {' '.join(map(str, words))}' succeeds: {outcomes[-1].answers[0].text}")
    return outcomes[-1]

  def interrupt(self, *words):
    """Kill a command within its first moments."""
    process = self.site.spawn(*words)
    time.sleep(self.random.choice((0.01, 0.03, 0.1)))
    process.kill()
    return self.site.finish(process)

  def _new_value(self, log):
    return f"{log.origin} {next(self.numbers)} ".ljust(RECORD_BYTES, "x")

  def append(self, name, partition, count, timeout_s=None):
    log, timeout_s = self.model.logs[name], timeout_s or self.site.patience_s / 2
    values = [self._new_value(log) for _ in range(count)]
    sent_s = time.time()
    answer = self.site.run("append", f"{name}/{partition}", "--retry", timeout_s, "--timeout", timeout_s, lines=values, is_quiet=True)
    log.add([Record(value, partition, sent_s, time.time(), answer.code == 0) for value in values])
    log.expire(time.time())
    if answer.code or count > 1:
      self.site.say(f"append {values[0].split()[1]} to {values[-1].split()[1]} to {name}/{partition}: exit {answer.code}", answer.text * bool(answer.code))
    return answer

  def crash_after_append(self):
    """Kill all machines right after an acknowledgement. The producer's session is still open, so no later entry proves the commit."""
    log = self.model.logs[name := self.random.choice(sorted(self.model.logs))]
    value, sent_s = self._new_value(log), time.time()
    process = self.site.spawn("append", f"{name}/0", "--acks", stdin=subprocess.PIPE)
    with process.stdin:
      os.write(process.stdin.fileno(), f"{value}\n".encode())
      self.site.wait(lambda: os.fstat(process.files[1].fileno()).st_size, f"log '{name}' acknowledges a record")
      log.add([Record(value, 0, sent_s, time.time(), True)])
      log.expire(time.time())
      self.site.stop(self.site.members(), is_crash=True)
      process.kill()
    self.site.finish(process)

  def read(self, name):
    """Returns the answer, and {value: (partition, offset)}. If retention overtakes the reader, it begins again, as the message says."""
    for _ in range(3):
      answer = self.site.run("read", name, "--show", "partition,offset", "--retry", self.site.patience_s / 2, is_quiet=True)
      if "is gone: retention keeps it from" not in answer.text:
        break
    rows = [line.split("\t") for line in answer.out.splitlines()]
    return answer, {value: (int(partition), int(offset.split(":")[-1])) for partition, offset, value in rows}

  def lose_disk(self, node):
    """The disk fails, alone or with its machine."""
    self.site.erase(node)
    if self.chance(0.5):
      self.site.erase_system_disk(node)
    self.model.forget_holder(node)

  def append_briefly(self):
    """Try each log of a cluster that may rightly wait. Whatever it acknowledges is owed."""
    for name in self.model.logs:
      self.append(name, 0, 1, timeout_s=BRIEF_S)

  def enable_archive(self, *options):
    archive = self.site.archive
    self.achieve("archive", "enable", archive.url, "--archive-key", archive.key_file, "--interval", "1s", *options, confirmations=("--new-timeline",))
    self.has_archive = True

  # ---- advice ----

  def follow(self, problem):
    """Do what a finding of `quorate status` says. Returns False if that is only to wait."""
    site = self.site
    if found := re.search(r"node (\d+) belongs to ANOTHER HISTORY.*quorate (recover --survivors [\d,]*\d)", problem):
      site.stop([node := int(found[1])])
      self.comparisons += site.run(*found[2].split(), "--node", node, "--dry-run").out
      self.achieve(*found[2].split(), "--node", node)
      self.model.forget_holder(node)
      site.start([node])
    elif "repeat 'quorate archive enable' with --new-timeline" in problem:
      self.enable_archive("--new-timeline")
      self.model.deleted.clear()  # `log restore` reads only the present timeline.
    elif found := ADVISED_COMMANDS.search(problem):
      words = found[1].split()
      if words[:2] == ["log", "continue"]:
        self.model.accept_abandoned_ends(site.run(*words, "--dry-run").out)
      self.insist(*words, confirmations=("--yes",))
    else:
      return False
    return True

  def wait_healthy(self):
    """Follow the advice of `quorate status` until it is content, and return that status. The wait begins anew after each treatment."""
    first_seen_s, status = {}, {}

    def is_healthy_or_treated():
      status.update(self.site.status())
      for problem in status["problems"]:
        if time.monotonic() - first_seen_s.setdefault(problem, time.monotonic()) > ADVICE_AFTER_S:
          first_seen_s[problem] = float("inf")
          self.site.say(f"status: {problem}")
          if self.follow(problem):
            return True
      return status["healthy"]

    for _ in range(TREATMENTS_MAX):
      self.site.wait(is_healthy_or_treated, lambda: f"a healthy cluster: {status['problems']}")
      if status["healthy"]:
        return status
    raise Violation(4, f"the advice does not end: {status['problems']}")

  def wait_archived(self, moment_s):
    """Wait until the archive can restore a later time, and return its status."""
    def archived_status():
      if (status := self.site.archive.status()).get("problems"):
        self.wait_healthy()
      return status.get("newest_ms", 0) > moment_s * 1000 and status

    return self.site.wait(archived_status, "the archive reaches the present")

  # ---- checks ----

  def _serves(self, name):
    """False if the log has failed, and `status` admits a problem by now."""
    log = self.model.logs[name]
    for partition in range(log.partitions):
      if (answer := self.append(name, partition, 1)).code:
        break
    else:
      answer, read = self.read(name)
    if answer.code == 0:
      log.expire(time.time())
      log.judge(name, read)
      return True
    if "no log" in answer.text and log.may_be_gone:
      self.model.logs.pop(name)
      return True
    if "no log" in answer.text or self.site.status()["healthy"]:
      raise Violation(3, f"status is healthy, but log '{name}' answers: {answer.text[-400:]}")
    return False

  def check(self):
    """Judge the cluster by all rules."""
    self.site.wait(lambda: self.wait_healthy() and all(map(self._serves, list(self.model.logs))), "all logs serve")
    strangers = set()

    def status_without_strangers():
      status = self.site.status()
      strangers.clear()
      strangers.update(group["log"] for group in status["groups"] if group["log"] not in self.model.logs and not group["log"].startswith("_"))
      return not strangers and status

    try:
      self.model.note_holders(self.site.wait(status_without_strangers, ""))
    except Violation:
      raise Violation(2, f"the cluster has the logs {sorted(strangers)}, which were deleted, or not yet created at the restored time") from None

  def finish_deletions(self):
    """A refused deletion leaves its log closed until the operator follows the status."""
    if any(log.may_be_gone for log in self.model.logs.values()):
      self.check()

  def check_records(self):
    """Judge the records of a cluster that cannot be healthy yet, because machines are missing."""
    for name, log in self.model.logs.items():
      answer, read = self.read(name)
      if answer.code and log.may_be_gone:
        continue
      require(answer.code == 0, 1, f"log '{name}' cannot be read: {answer.text[-400:]}")
      log.expire(time.time())
      log.judge(name, read)
    self.model.note_holders(self.site.status())

  def wait_daemons(self):
    self.site.wait(lambda: all(map(self.site.is_daemon_ready, self.site.daemons.processes)), "the daemons are ready")

  def retention(self, name):
    """The limits that a daemon reports; empty if none answers."""
    return {row["setting"]: int(row["value"]) for row in self.site.ask("log", "settings", name) or () if row["setting"].startswith("retention")}

  def check_retention(self):
    """Retention deletes with a delay, so a lowered one could escape the last check."""
    self.wait_daemons()
    for name, log in self.model.logs.items():
      def keeps_enough():
        if (settings := self.retention(name)) and log.keeps_less(settings):
          self.site.say(f"log '{name}' has a lower retention than was chosen: {settings}")
          require(self._serves(name), 3, f"log '{name}' fails")
          return False
        return settings

      self.site.wait(keeps_enough, f"log '{name}' has the retention that was chosen last")

  def wait_caught_up(self):
    """Wait until every replica knows all that is committed, as the manual asks before a backup."""
    def caught_up_status():
      status = self.site.status()
      commits = [{replica["commit"] for replica in member_replicas(group)} for group in status["groups"]]
      return status["healthy"] and all(len(each) == 1 for each in commits) and status

    self.finish_deletions()
    self.model.note_holders(self.site.wait(caught_up_status, "all replicas catch up"))
