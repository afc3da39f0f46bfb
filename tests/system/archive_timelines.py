#!/usr/bin/python3
"""Timelines that share offloaded records: a trial restore beside its source, retirement, and a move to another URL."""

import contextlib
import itertools
import re
import shutil
import subprocess
import time
import types

import archiving
import buckets
import controld
import tap
from archive_reads import LOG, SETTINGS, abort, append, decline_deletion, expect_all, push_out, volumes
from cluster import Timeout, new_key, wait_for
from restoring import restore, source
from tap import check, equal

SWEEP_S = 8  # two windows, and the points that make a sweep due


@contextlib.contextmanager
def running():
  with buckets.Server() as server, archiving.running(SETTINGS, server.url(timeout=1), nodes=1) as (nodes, daemons, archive):
    site = types.SimpleNamespace(nodes=nodes, daemons=daemons, archive=archive, server=server, values=[])
    nodes.quorate("log", "create", LOG, "--nodes", "1", "--local-bytes", "1M")
    archive.enable(interval="300ms")
    append(site, 1, 10)
    abort(site)
    site.ends = []
    for _ in range(5):
      push_out(site)
      site.ends.append(nodes.end(LOG))
    archive.wait_restorable()
    site.first, site.folder = archive.status()["timeline"], f"/logs/{nodes.group(LOG)['group']:08x}/"
    yield site


def names(site, part):
  return {name for name in list(site.server.objects) if part in name}


def first_offset(site, timeline):
  return min((int(name.split("-")[-2], 16) for name in names(site, timeline + site.folder)), default=None)


def tool(site, verb, *words, **options):
  return site.nodes.quorate_log("archive", verb, *source(site.archive)[1:], *words, **options)


def await_end(site, timeline):
  wait_for(lambda: time.sleep(1) or "add --yes" in tool(site, "retire", "--timeline", timeline, status=1), 600, "the timeline counts as ended")


def retire(site, timeline):
  return tool(site, "retire", "--timeline", timeline, "--yes", "--force")


def trim(site, before):
  site.nodes.quorate("log", "trim", LOG, "--before", str(before), "--yes")
  del site.values[:before - site.nodes.end(LOG)]


def expect_all_from_bucket(site):
  """A restart empties the caches."""
  site.daemons.stop(1)
  site.nodes.stop()
  site.nodes.start()
  site.daemons.start()
  site.daemons.wait_ready()
  expect_all(site)


@contextlib.contextmanager
def restored(site, *origin):
  """A second cluster with the site's name and key."""
  settings = {"cluster": {"name": site.nodes.name}, "control": {"nodes": "1"}, **SETTINGS}
  with tap.small_cluster(settings, nodes=1, security="key") as nodes, controld.Daemons(nodes) as daemons:
    nodes.name = site.nodes.name
    shutil.copy(site.nodes.key_file, nodes.key_file)
    restore(nodes, *origin)
    nodes.start()
    daemons.start()
    yield types.SimpleNamespace(nodes=nodes, daemons=daemons, archive=archiving.Archive(nodes), values=list(site.values))


def await_warning(site, pattern):
  try:
    return wait_for(lambda: re.search(pattern, str(site.archive.status())), 120, pattern)
  except Timeout:
    tap.diag(str(site.archive.status()))
    raise


def await_sweep(site):
  moment_ms = (time.time() + SWEEP_S) * 1000
  wait_for(lambda: time.sleep(1) or site.archive.status()["oldest_ms"] > moment_ms, 120, "the present has left the window")


def expect_stall_protected(site):
  status = wait_for(site.archive.status, 60, "the status")
  site.daemons.stop(1)
  await_end(site, site.first)
  check(time.time() * 1000 - status["newest_ms"] > status["newest_ms"] - status["oldest_ms"], "a short stall counts as the timeline's end")
  site.daemons.start()
  site.daemons.wait_ready()


def expect_damage_reported(site, timeline):
  """The timeline's cluster is stopped, and it pins no expired record yet."""
  points = {name: site.server.objects[name] for name in names(site, f"{timeline}/points/")}
  site.server.objects.update({name: data[:-1] for name, data in points.items()})
  await_warning(site, f"ARCHIVE PINNED: timeline {timeline}")
  trim(site, site.ends[1])
  await_sweep(site)
  equal(len(site.archive.status()["problems"]), 1, "the warnings")
  check(b"to continue: " in (said := decline_deletion(site)) and b"archive" not in said, said)
  equal(first_offset(site, site.first), 0, "the first archived offset while the points are damaged")
  site.server.objects.update(points)


def trial(site):
  """A cluster keeps trimmed records for a trial restore, warns once that is silent, and deletes them once it is retired"""
  with restored(site, *source(site.archive)) as copy:
    copy.archive.wait_restorable()
    timeline = copy.archive.status()["timeline"]
    check("may still be in use" in tool(site, "retire", "--timeline", site.first, status=1), "a live timeline can be retired")
    expect_stall_protected(site)
    site.nodes.quorate_log("backup", site.nodes.data(1), "--local-only", "-o", f"{site.nodes.directory}/backup")
    site.archive.enable("--window", "1s", interval="300ms")
    site.untrimmed = list(site.values)
    copy.daemons.stop(1)
    expect_damage_reported(site, timeline)
    copy.daemons.start()
    copy.daemons.wait_ready()
    await_sweep(site)
    expect_all(copy)
    check("may still be in use" in tool(site, "retire", "--timeline", timeline, status=1), "a live trial can be retired")
  await_warning(site, f"ARCHIVE PINNED: timeline {timeline}")
  equal(first_offset(site, site.first), 0, "the first archived offset while the trial is silent")
  check("was deleted" in retire(site, timeline), "the trial's timeline stays")
  equal(names(site, timeline), set(), "the trial's objects")
  wait_for(lambda: first_offset(site, site.first) != 0 and site.archive.status().get("problems") == [], 120, "the trimmed volumes are deleted")
  expect_all(site)


def old_backup(site):
  """A backup from before a trim gives up only the offloaded records that its source has deleted since"""
  with restored(site, f"{site.nodes.directory}/backup") as copy:
    first = int(await_warning(copy, r"ARCHIVE DAMAGED: .* --from (\d+)")[1])
    equal(first, first_offset(site, site.first), "the named offset")
    copy.archive.wait_restorable()
    equal(copy.nodes.quorate("status", check=False).returncode, 3, "the exit status")
    said = copy.nodes.quorate("read", LOG, "-p", "0", "--from", str(first), "--timeout", "60")
    check(said.stdout.split() == site.untrimmed[first - site.ends[-1]:], "the records after the gap differ")
    timeline = copy.archive.status()["timeline"]
  retire(site, timeline)


def retirement(site):
  """Retired timelines keep only what a chain of links needs, also if the command is killed at any request"""
  site.archive.enable("--new-timeline", interval="300ms")
  site.second = site.archive.status()["timeline"]
  push_out(site)
  push_out(site)
  site.archive.enable("--new-timeline", interval="300ms")
  site.archive.wait_restorable()
  site.third, before = site.archive.status()["timeline"], names(site, site.first)
  await_end(site, site.first)
  tool(site, "retire", "--yes", status=2)
  tool(site, "retire", "--timeline", site.first, "--yes", "--dry-run", status=2)
  for keys, status in ([new_key()], 1), ([new_key(), new_key()], 2):
    site.nodes.write_keys(*keys, path=f"{site.nodes.directory}/other.key")
    tool(site, "retire", "--timeline", site.first, "--yes", "--force", "--archive-key", f"{site.nodes.directory}/other.key", status=status)
  equal(names(site, site.first), before, "the objects after refusals")
  retire(site, site.second)
  site.daemons.stop(1)
  for step in itertools.count():
    check(step < 200, "the command does not finish")
    site.server.faults = [None] * step + [buckets.STALL]
    with site.nodes.popen("archive", "retire", *source(site.archive)[1:], "--timeline", site.first, "--yes", stdout=subprocess.DEVNULL) as process:
      wait_for(lambda: not site.server.faults or process.poll() is not None, 60, "the stalled request")
      process.kill()
    if process.returncode == 0:
      break
  site.server.faults = []
  equal(len(names(site, site.first) - names(site, site.folder)), 1, "other objects than the log's: the tombstone")
  equal(tool(site, "verify").count(": retired"), 2, "retired timelines")
  site.nodes.quorate_log("restore", *source(site.archive), "--dry-run", "--timeline", site.first, status=1)
  site.nodes.quorate_log("restore", *source(site.archive), "--dry-run", "--cluster", "other")
  site.daemons.start()
  site.daemons.wait_ready()
  expect_all_from_bucket(site)


def missing(site):
  """A missing link, missing points and points that seem to have another key do not release a timeline's records"""
  site.daemons.stop(1)
  intact, kept = dict(site.server.objects), names(site, site.folder)
  points = names(site, f"{site.third}/points/")
  links = [{name: None for name in names(site, timeline + site.folder) if "-ffffffffffffffff-" in name} for timeline in (site.second, site.third)]
  for damage in *links, dict.fromkeys(points), {name: intact[name][:8] + b"XXXX" + intact[name][12:] for name in points}:
    check(damage, "there is nothing to damage")
    for name, data in damage.items():
      del site.server.objects[name]
      site.server.objects.update({name: data} if data else {})
    retire(site, site.first)
    site.server.objects.update({name: intact[name] for name in damage})
    equal(kept - names(site, site.folder), set(), f"what was deleted without {min(damage)}")
  site.daemons.start()
  site.daemons.wait_ready()
  check("loses its offloaded records" in tool(site, "retire", "--timeline", site.third, "--force", status=1), "--force hides the risk")
  expect_all_from_bucket(site)


def unused(site):
  """A timeline to which no link leads goes completely, although it has links itself"""
  site.archive.enable("--new-timeline", interval="300ms")
  site.archive.wait_restorable()
  timeline = site.archive.status()["timeline"]
  site.archive.enable("--new-timeline", interval="300ms")
  site.archive.wait_restorable()
  retire(site, timeline)
  equal(names(site, timeline), set(), "its objects")
  retire(site, site.third)


def archive_namesake(site):
  """Another cluster with the site's name archives to the same URL. Returns its timeline, and a file with its key."""
  settings = {"cluster": {"name": site.nodes.name}, "control": {"nodes": "1"}}
  with tap.small_cluster(settings, nodes=1, security="key") as nodes, controld.Daemons(nodes) as daemons:
    nodes.name = site.nodes.name
    nodes.start()
    daemons.start()
    daemons.wait_ready()
    archive = archiving.Archive(nodes, site.archive.url)
    archive.enable("--window", "1s")
    timeline = archive.status()["timeline"]
    archive.wait_restorable()
    wait_for(lambda: names(site, f"{timeline}/logs/"), 60, "a volume")
    return timeline, shutil.copy(archive.key_file, f"{site.nodes.directory}/namesake.key")


def damaged(site):
  """A cluster whose points are all damaged begins a new timeline, and only --force with the right key retires the old one"""
  push_out(site)
  timeline = site.archive.status()["timeline"]
  site.daemons.stop(1)
  site.server.objects.update(dict.fromkeys(names(site, f"{timeline}/points/"), b""))
  site.daemons.start()
  site.daemons.wait_ready()
  site.archive.enable("--new-timeline", interval="300ms", check=False)
  site.archive.wait_restorable()
  site.server.objects.update(dict.fromkeys(names(site, f"{timeline}/points/"), b""))
  check("may still be in use" in tool(site, "retire", "--timeline", timeline, "--yes", status=1), "the refusal has no warning")
  equal(tool(site, "list").count("is damaged"), 4, "the damaged points that are named")
  namesake, key_file = archive_namesake(site)
  forced = ("--yes", "--force", "--archive-key", key_file)
  for folder in "points", "reports", "bundles":
    site.server.objects.update(dict.fromkeys(names(site, f"{timeline}/{folder}/"), b""))
    check("own --archive-key" in tool(site, "retire", "--timeline", timeline, *forced, status=1), f"the refusal with damaged {folder}")
  for name in (points := names(site, f"{timeline}/points/")):
    del site.server.objects[name]
  tool(site, "retire", "--timeline", timeline, *forced, status=1)
  # Damage can also look like another key.
  site.server.objects.update(dict.fromkeys(points, site.server.objects[min(names(site, f"{namesake}/points/"))]))
  # Two damaged timelines must not wait for each other.
  site.server.objects.update(dict.fromkeys(names(site, f"{namesake}/points/"), b""))
  check("was deleted" in tool(site, "retire", "--timeline", namesake, *forced), "damaged points stop another timeline's retirement")
  check("is retired, and keeps" in retire(site, timeline), "the offloaded records are gone")
  expect_all_from_bucket(site)


def retention(site):
  """A trim reaches the retired timelines"""
  before = first_offset(site, site.first)
  trim(site, site.ends[3] + 5)
  wait_for(lambda: first_offset(site, site.first) > before, 120, "the trimmed volumes are deleted")
  expect_all_from_bucket(site)
  trim(site, site.ends[4] + 1)
  wait_for(lambda: not names(site, site.first + site.folder), 120, "the first timeline is empty")
  check(names(site, site.second + site.folder), "the second timeline is empty")
  tool(site, "verify")
  expect_all_from_bucket(site)


def moving(site):
  """The archive moves to another URL by the manual's steps, while the nodes offload"""
  def copy():
    site.server.objects.update({name.replace("prefix/", "moved/", 1): data for name, data in dict(site.server.objects).items() if name.startswith("prefix/")})

  old = site.archive.status()["timeline"]
  copy()
  push_out(site)
  push_out(site)
  site.archive.url = site.server.url("bucket/moved", timeout=1)
  site.archive.enable("--force", interval="300ms", check=False)
  await_warning(site, "ARCHIVE DAMAGED: .* has lost offsets")
  copy()
  wait_for(lambda: site.archive.status().get("problems") == [], 120, "the link is made")
  site.archive.wait_restorable()
  for name in names(site, "prefix/"):
    del site.server.objects[name]
  retire(site, old)
  tool(site, "verify")
  expect_all_from_bucket(site)


def loss(site):
  """If the lost volumes reach into the node's own records, the node uploads those again, and readers continue at them"""
  site.nodes.quorate("log", "alter", LOG, "--local-bytes", "1G")
  end = site.nodes.end(LOG)
  wait_for(lambda: append(site, 100, 10000) or time.sleep(0.5) or max(volumes(site)) > end, 120, "a volume of local records")
  local = site.nodes.end(LOG) - len(site.values) + site.archive.status()["offloaded_records"]
  site.daemons.stop(1)
  while (first := min(volumes(site))) <= local:
    del site.server.objects[volumes(site)[first]]
  site.daemons.start()
  site.daemons.wait_ready()
  await_warning(site, f"ARCHIVE DAMAGED: {LOG}/0 .* --from {local}'")
  said = site.nodes.quorate("log", "restore", LOG, "--as", "again", "--dry-run").stdout.decode()
  check(f"restored as {LOG} was" in said and "ARCHIVE DAMAGED" in said, said)
  check(local in volumes(site), "the local records were not uploaded again")
  trim(site, local)
  expect_all(site)


def deletion(site):
  """A deleted log leaves all timelines, and --force retires the last one"""
  site.nodes.quorate("log", "delete", LOG, "--yes")
  wait_for(lambda: not names(site, site.folder), 120, "the log's objects are deleted")
  last = site.archive.status()["timeline"]
  site.daemons.stop(1)
  tool(site, "retire", "--timeline", last, "--yes", status=1)
  tool(site, "retire", "--timeline", last, "--yes", "--force")
  equal(set(site.server.objects), {"moved/quorate-archive"}, "what is left")


tap.run([trial, old_backup, retirement, missing, unused, damaged, retention, moving, loss, deletion], running)
