#!/usr/bin/python3
"""An instance of a state machine stays running while its cluster is restored. It must end with CONFLICT, or continue with the restored log."""

import contextlib
import types

import tap
from cluster import wait_for, wait_for_data
from forwarder import Forwarder
from machine_restores import LEASE_S, LOGS, Chain, outputs, save
from restoring import connect, quorate, restore
from tap import check, equal


@contextlib.contextmanager
def backed_up():
  """The backup has ten commands, and none of their outputs. The client `far` of the surviving instance reaches the node through `link`."""
  with Forwarder() as link, tap.small_cluster(nodes=1, logs=LOGS) as nodes:
    address, chain = link.udp(nodes.host(1)), Chain()
    flags = [f"--set=node.1.advertise={address}"]
    nodes.start(flags=flags)
    with connect(nodes) as client, client.machine("machine", Chain(), candidate=False) as machine:
      submit(machine, "early", 10)
    nodes.stop()
    nodes.quorate_log("backup", nodes.data(1), "-o", f"{nodes.directory}/backup")
    nodes.start(flags=flags)
    with quorate.Client(address, nodes.name, timeout=15) as far:
      yield types.SimpleNamespace(nodes=nodes, link=link, flags=flags, chain=chain, survivor=far.machine("machine", chain, lease=LEASE_S))


def submit(machine, command, count):
  [machine.submit(command) for _ in range(count)][-1].result(60)


def go_back(site, published):
  """Restore the backup once so many outputs are published. The survivor stays cut off."""
  site.survivor.read(lambda _: None, 60)
  with connect(site.nodes) as client:
    wait_for(lambda: len(outputs(client)) == published and not site.survivor.status().unpublished_bytes, 60, "the outputs")
  site.link.drops_requests = site.link.drops_answers = True
  site.nodes.kill_all()
  restore(site.nodes, f"{site.nodes.directory}/backup")
  site.nodes.start(flags=site.flags)


def check_survivor(site, steps):
  """Reconnect the survivor, and compare it and the outputs with `steps`, those of the restored log. Returns False if the survivor has ended."""
  site.link.drops_requests = site.link.drops_answers = False
  try:
    equal(site.survivor.read(lambda chain: chain.step, 60), steps[-1], "the survivor's state")
    site.survivor.submit("last").result(60)
    steps = [*steps, site.chain.step]
    wait_for(lambda: not site.survivor.status().unpublished_bytes, 120, "the outputs of the survivor")
    survives = True
  except quorate.Error:
    try:
      site.survivor.wait(60)
    except quorate.Conflict as error:
      check("recovery" in str(error), str(error))
    survives = False
  site.survivor.close()
  with connect(site.nodes) as client, client.machine("machine", chain := Chain(), lease=LEASE_S) as successor:
    save(successor, "next")
    wait_for_data(lambda: not client.undecided(), 60, "the last outputs are decided")
    steps += [chain.steps[count + 1] for count in range(len(steps), chain.count())]
    published = outputs(client)
    check(published == steps, f"the outputs of {len(steps)} steps are {[int(step.split()[0]) for step in published]}")
  return survives


def lost_outputs():
  """The restore takes back outputs and no command: the outputs are published again"""
  with backed_up() as site:
    go_back(site, 10)
    check_survivor(site, list(site.chain.steps.values()))


def diverge(others, snapshots):
  """The restore takes back ten commands. Before the survivor returns, another instance submits and saves so often."""
  with backed_up() as site:
    submit(site.survivor, "lost", 10)
    go_back(site, 20)
    with connect(site.nodes) as client, client.machine("machine", chain := Chain(), lease=LEASE_S, candidate=snapshots != 0) as other:
      for _ in range(others):
        other.submit("other").result(60)
      for _ in range(snapshots):
        save(other, "other")
      other.read(lambda _: None, 60)
      if snapshots:
        wait_for(lambda: client.offsets("machine")[1].start > 20, 60, "the trim")
    check(not check_survivor(site, list(chain.steps.values())) or snapshots, "the instance continues with lost commands")


def lost_commands():
  """The restore takes back commands: the instance ends, even if other commands have taken their offsets"""
  for others in (0, 10, 15):
    diverge(others, snapshots=0)


def replaced_and_trimmed():
  """If those are trimmed, it may instead load a snapshot of the restored log"""
  diverge(15, snapshots=2)


if __name__ == "__main__":
  tap.run([lost_outputs, lost_commands, replaced_and_trimmed])
