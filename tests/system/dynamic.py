#!/usr/bin/env python3
"""Logs that are made, altered and deleted while real nodes run, through their administration sockets.

A log serves as soon as its nodes were told; a node remembers what it was told over a crash; a number
is never used again, whoever was away when the log was deleted.
"""

import contextlib
import os
import signal
import socket
import subprocess
import time

import tap
from cluster import wait_for, wait_for_data
from tap import check, equal

FIRST = 65536
LINES = b"".join(b"line %d\n" % number for number in range(500))


def make():
    return tap.small_cluster(nodes=3, settings={"control": {"nodes": "1,2,3", "spare": 3}})


@contextlib.contextmanager
def sent(nodes, node, command):
    """A command on its way to the node's administration socket."""
    hosted = "-".join(str(number) for number in nodes.nodes) if nodes.one_process else node
    path = os.path.join(nodes.directory, "run", f"admin-node{hosted}.sock")
    with contextlib.closing(socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)) as admin:
        admin.settimeout(60)
        admin.connect(path)
        admin.send(command.encode())
        yield admin


def ask(nodes, node, command):
    """A command to the node's administration socket; what it answered."""
    with sent(nodes, node, command) as admin:
        return admin.recv(65536).decode()


def tell(nodes, command, to=None):
    for node in to or nodes.nodes:
        answer = ask(nodes, node, command)
        check(answer.startswith("ok\n"), f"node {node}: {command}: {answer}")


def opening(group, name, hosts="1,2,3", founders="1,2,3", rest="quorum 0 0", partition=0):
    return f"log open {group} {name} {partition} {hosts} {founders} {rest}"


def listed(nodes, node):
    """What `log list` says: the spare places, and the words of each log that was made by its group."""
    lines = ask(nodes, node, "log list").splitlines()[1:]
    logs = {int(line.split()[0]): line for line in lines[1:]}
    return lines[0], {group: line for group, line in logs.items() if group >= FIRST}


def read(nodes, log):
    wait_for_data(lambda: nodes.end(log) >= LINES.count(b"\n"), 60, f"the records of {log} committed")
    return nodes.quorate("read", log, "--from", "start").stdout


def folder(nodes, node, group):
    return os.path.join(nodes.data(node), f"group-{group:08x}")


def role_of(nodes, node, log="moves"):
    return nodes.replicas(log).get(node, {}).get("role")


def admit(nodes, log, new, instead_of=None):
    """Make a host a voter. A node answers `log open` before its core serves the replica, so wait for the replica first."""
    wait_for(lambda: new in nodes.replicas(log), 60, f"node {new} hosts {log}")
    change = ("replace", log, str(instead_of)) if instead_of else ("add", log)
    nodes.quorate("member", *change, str(new), "--kept-up", "0.1")


def a_log_is_made(nodes):
    """A log serves once its nodes were told, and is described like the others"""
    nodes.start()
    nodes.leader()
    tell(nodes, opening(FIRST, "orders"))
    tell(nodes, opening(FIRST, "orders"))
    nodes.leader("orders")
    equal(nodes.group("orders")["group"], FIRST, "its group")
    nodes.quorate("append", "orders", input=LINES)
    check(read(nodes, "orders") == LINES, "what was read is not what was appended")
    equal(listed(nodes, 1)[1], {FIRST: f"{FIRST} orders 0 1,2,3 1,2,3 quorum 0 0 state open"}, "what node 1 lists")


def it_is_remembered(nodes):
    """It is there after a crash of all nodes, without anybody telling them again"""
    nodes.kill_all()
    nodes.start()
    nodes.leader("orders")
    check(read(nodes, "orders") == LINES, "what was read after the crash is not what was appended")


def a_log_is_deleted(nodes):
    """A deleted log is gone from clients and disks, and its number is used up"""
    tell(nodes, f"log close {FIRST}")
    for node in nodes.nodes:
        wait_for(lambda node=node: not os.path.exists(folder(nodes, node, FIRST)), 60,
                 f"the files of node {node} removed")
        wait_for(lambda node=node: not listed(nodes, node)[1], 60, f"node {node} to forget it")
    check(nodes.quorate("read", "orders", check=False).returncode != 0, "it can still be read")
    check("deleted" in ask(nodes, 1, opening(FIRST, "orders")), "its number was taken again")
    tell(nodes, f"log close {FIRST}")


def a_node_dies_before_the_log_is_used(nodes):
    """A node that is killed as soon as it has answered has the log when it is back"""
    group = FIRST + 1
    tell(nodes, opening(group, "bills"))
    nodes.kill(2)
    nodes.leader("bills")
    nodes.quorate("append", "bills", input=LINES)
    nodes.start(2)
    nodes.wait_caught_up(2, "bills")
    nodes.wait_converged("bills")
    tell(nodes, f"log close {group}")


def a_node_is_away_while_a_log_is_deleted(nodes):
    """A node that missed a deletion does not disturb, and forgets the log when it is told"""
    group = FIRST + 2
    tell(nodes, opening(group, "away"))
    nodes.leader("away")
    nodes.kill(3)
    tell(nodes, f"log close {group}", to=(1, 2))
    tell(nodes, opening(group + 1, "away"), to=(1, 2))
    nodes.leader("away")
    nodes.quorate("append", "away", input=LINES)
    nodes.start(3)
    check(group in listed(nodes, 3)[1], "node 3 has forgotten a log that it was not told about")
    check("close that one first" in ask(nodes, 3, opening(group + 1, "away")),
          "node 3 took a second log of the same name")
    tell(nodes, f"log close {group}", to=(3,))
    tell(nodes, opening(group + 1, "away"), to=(3,))
    nodes.wait_converged("away")
    check(read(nodes, "away") == LINES, "what was read is not what was appended")
    tell(nodes, f"log close {group + 1}")


def more_come_than_were_expected(nodes):
    """`spare` is no limit: every log serves, also when there are more of them than log windows"""
    groups = range(FIRST + 1000, FIRST + 1030)
    for group in groups:
        tell(nodes, opening(group, f"more{group}"))
    for group in groups:
        nodes.leader(f"more{group}")
        nodes.quorate("append", f"more{group}", input=LINES)
    for group in groups:
        check(read(nodes, f"more{group}") == LINES, "what was read is not what was appended")
    # Node 9 has founded it, and has left the cluster since.
    tell(nodes, opening(FIRST + 1031, "elsewhere", hosts="2", founders="2,9"), to=(1,))
    check(FIRST + 1031 in listed(nodes, 1)[1], "a log of another node is not known")
    for group in [*groups, FIRST + 1031]:
        tell(nodes, f"log close {group}")


def a_host_comes_and_goes(nodes):
    """A host that is no founder waits, becomes a member, and is removed with its files"""
    group = FIRST + 30
    tell(nodes, opening(group, "moves", hosts="1,2", founders="1,2"))
    nodes.leader("moves")
    nodes.quorate("append", "moves", input=LINES)
    check(not os.path.exists(folder(nodes, 3, group)), "node 3 has files of it")
    tell(nodes, opening(group, "moves", founders="1,2"))
    admit(nodes, "moves", 3)
    nodes.wait_caught_up(3, "moves")
    nodes.quorate("member", "remove", "moves", "1", "--yes")
    tell(nodes, opening(group, "moves", hosts="2,3", founders="1,2"))
    wait_for(lambda: not os.path.exists(folder(nodes, 1, group)), 60, "the files of node 1 removed")
    # It was a founder, and has forgotten what it promised: it may neither begin as one again nor vote.
    tell(nodes, opening(group, "moves", founders="1,2"))
    wait_for(lambda: 1 in nodes.replicas("moves"), 60, "node 1 hosts it again")
    wait_for(lambda: role_of(nodes, 1) == "non-voter", 60, "node 1 without a vote")
    admit(nodes, "moves", 1)
    nodes.wait_voter(1, "moves")
    check(read(nodes, "moves") == LINES, "what was read is not what was appended")
    tell(nodes, f"log close {group}")


def the_only_replica_keeps_its_log(nodes):
    """A log that was moved to one node is not given up there when its hard state cannot be read"""
    group = FIRST + 31
    tell(nodes, opening(group, "moves", hosts="1", founders="1"))
    nodes.leader("moves")
    nodes.quorate("append", "moves", input=LINES)
    tell(nodes, opening(group, "moves", hosts="1,2", founders="1"))
    admit(nodes, "moves", 2, instead_of=1)
    tell(nodes, opening(group, "moves", hosts="2", founders="1"))
    wait_for(lambda: not os.path.exists(folder(nodes, 1, group)), 60, "the files of node 1 removed")
    nodes.stop(2)
    with open(os.path.join(folder(nodes, 2, group), "state"), "r+b") as state:
        sound = state.read()
        state.seek(0)
        state.write(os.urandom(len(sound)))
        state.flush()
        nodes.start(2)
        wait_for(lambda: 2 in nodes.replicas("moves"), 60, "node 2 tells of it")
        nodes.stop(2)
        state.seek(0)
        state.write(sound)
    nodes.start(2)
    check(read(nodes, "moves") == LINES, "what was read is not what was appended")
    tell(nodes, f"log close {group}")


def what_was_refused_is_not_kept(nodes):
    """A command that failed halfway is forgotten: the node would give up a replica that votes at its next start"""
    group = FIRST + 32
    tell(nodes, opening(group, "half"))
    nodes.leader("half")
    nodes.quorate("append", "half", input=LINES)
    second = os.path.join(nodes.data(3), "roster-2")
    os.rename(second, second + ".sound")
    os.mkdir(second)
    check(ask(nodes, 3, opening(group, "half", hosts="1,2")).startswith("error: "), "half a save is none")
    os.rmdir(second)
    tell(nodes, opening(group, "half"))
    nodes.kill(3)
    nodes.start(3)
    nodes.wait_voter(3, "half")
    tell(nodes, f"log close {group}")


def a_section_does_not_hide_it(nodes):
    """A node does not start with a section in its configuration that would hide a log that was made"""
    group = FIRST + 33
    tell(nodes, opening(group, "taken"))
    nodes.stop(3)
    with open(nodes.config, encoding="utf-8") as config:
        before = config.read()
    with open(nodes.config, "a", encoding="utf-8") as config:
        config.write("[log taken]\n")
    refused = subprocess.run([nodes.binary("quorated"), "--config", nodes.config, "--node", "3"], check=False,
                             stderr=subprocess.PIPE, timeout=60)
    with open(nodes.config, "w", encoding="utf-8") as config:
        config.write(before)
    check(refused.returncode == 2 and b"another name" in refused.stderr, f"it says: {refused}")
    nodes.start(3)
    tell(nodes, f"log close {group}")


def an_old_command_is_dropped(nodes):
    """What a node is told while it hangs is not done later, when its sender has gone or its time is over"""
    group = FIRST + 35
    tell(nodes, opening(group, "stays"))
    nodes.signal(1, signal.SIGSTOP)
    with sent(nodes, 1, f"log close {group}"):
        pass
    nodes.signal(1, signal.SIGCONT)
    check(" state open" in listed(nodes, 1)[1].get(group, "gone"), "a command without a sender was carried out")
    late = ask(nodes, 1, f"before {time.monotonic_ns() - 1} log close {group}")
    check(late.startswith("error: too late"), late)
    check(" state open" in listed(nodes, 1)[1].get(group, "gone"), "a command was carried out too late")
    tell(nodes, f"before {time.monotonic_ns() + 60 * 10**9} log close {group}")


def nonsense_is_refused(nodes):
    """Commands that make no sense are refused with a reason, and change nothing"""
    wait_for(lambda: "state closing" not in str(listed(nodes, 1)), 60, "what was deleted is gone")
    before = listed(nodes, 1)
    bad = ("log", "log open", "log open 1 2 3", "log close", "log close x", "log close 1",
           "log close 4294967295", "before", "before x log list", "before 99999999999999999999", "log list x", "log open " + "x " * 40, "log open " + "x" * 400,
           opening(7, "low"), opening("x", "a"), opening(-1, "a"), opening(FIRST + 40, "_a"),
           opening(FIRST + 40, "a/b"), opening(FIRST + 40, "x" * 64), opening(FIRST + 40, "demo"),
           opening(FIRST + 40, "a", hosts="1,9"), opening(FIRST + 40, "a", hosts="1,1"),
           opening(FIRST + 40, "a", hosts=","), opening(FIRST + 40, "a", founders="0"),
           opening(FIRST + 40, "a", founders="1,2,3,4,5,6,7,8"),
           opening(FIRST + 40, "a", partition=-1), opening(FIRST + 40, "a", rest="disk 0 0"),
           opening(FIRST + 40, "a", rest="quorum -1 0"), opening(FIRST + 40, "a", rest="quorum 0 x"),
           opening(FIRST + 40, "a", rest="memory 0 1000"),
           opening(FIRST + 40, "a", rest="quorum 0 99999999999999999999"))
    for command in bad:
        answer = ask(nodes, 1, command)
        check(answer.startswith("error: ") and len(answer) > 20, f"{command}: {answer}")
    equal(listed(nodes, 1), before, "what node 1 lists after nonsense")


def many_are_closed_at_once(nodes):
    """One command closes many partitions, all or none; the version changes with the list and with a start"""
    def version():
        answer = ask(nodes, 1, "log version")
        check(answer.startswith("ok\n"), answer)
        return answer

    groups = [FIRST + 41, FIRST + 42, FIRST + 43]
    close = "log close " + " ".join(map(str, groups))
    seen = [version()]
    for partition, group in enumerate(groups):
        tell(nodes, opening(group, "many", hosts="1", founders="1", partition=partition), to=(1,))
        seen.append(version())
    tell(nodes, opening(groups[0], "many", hosts="1", founders="1"), to=(1,))
    for refused in (f"{close} 1", f"{close} x", close + f" {groups[0]}" * 1022):
        check(ask(nodes, 1, refused).startswith("error: "), f"{refused[:40]} was carried out")
    equal(version(), seen[-1], "the version after commands that change nothing")
    nodes.stop(1)
    nodes.start(1)
    seen.append(version())
    tell(nodes, close, to=(1,))
    wait_for(lambda: not set(groups) & set(listed(nodes, 1)[1]), 60, "node 1 to forget them")
    check(not any(os.path.exists(folder(nodes, 1, group)) for group in groups), "files are left")
    seen.append(version())
    equal(len(set(seen)), len(seen), "different versions")


def lost_data_is_not_new(nodes):
    """A node whose disk was replaced has no say in a log until the others have filled it"""
    group = FIRST + 50
    tell(nodes, opening(group, "kept"))
    nodes.leader("kept")
    nodes.quorate("append", "kept", input=LINES)
    nodes.kill(1)
    os.rename(nodes.data(1), nodes.data(1) + ".old")
    nodes.start(1, flags=("--lost-data",))
    check("lost" in listed(nodes, 1)[0], "the node does not say that its data was lost")
    tell(nodes, opening(group, "kept"), to=(1,))
    nodes.wait_caught_up(1, "kept")
    nodes.wait_converged("kept")
    tell(nodes, f"log lost {group + 1}", to=(1,))
    check(f"lost {group + 1}" in listed(nodes, 1)[0], "the end of the loss is not remembered")
    check(read(nodes, "kept") == LINES, "what was read is not what was appended")


def a_backup_has_it(nodes):
    """A cluster that is made of a backup serves it again, without being told of it"""
    group = FIRST + 50
    paths = [os.path.join(nodes.directory, f"backup-{node}") for node in nodes.nodes]
    nodes.stop()
    # Of all nodes: what was committed in the last second may not be known to be so in any directory.
    for node, path in zip(nodes.nodes, paths):
        nodes.quorate_log("backup", nodes.data(node), "--incomplete", "-o", path)
    for node in nodes.nodes:
        os.rename(nodes.data(node), nodes.data(node) + ".before")
        nodes.quorate_log("restore", *paths, nodes.data(node), "--node", str(node))
    nodes.start()
    equal(list(listed(nodes, 1)[1]), [group], "what node 1 lists")
    nodes.leader("kept")
    check(read(nodes, "kept") == LINES, "what was read after the restore is not what was appended")


def who_was_removed_has_no_vote():
    """A host that was removed and is made one again helps no old voter to lead without the records"""
    founders, everybody = "1,2,3", "1,2,3,4"
    with tap.small_cluster(nodes=4, logs=(), settings={"control": {"nodes": founders, "spare": 1}}) as nodes:
        nodes.start()
        tell(nodes, opening(FIRST, "moves"))
        nodes.leader("moves")
        for node in (1, 2, 3):  # A founder that opens the log late votes only after it has heard all others.
            nodes.wait_voter(node, "moves")
        nodes.kill(2)
        tell(nodes, opening(FIRST, "moves", hosts=everybody), to=(1, 3, 4))
        admit(nodes, "moves", 4, instead_of=3)
        nodes.quorate("append", "moves", input=LINES)
        tell(nodes, opening(FIRST, "moves", hosts="1,2,4"), to=(1, 3, 4))
        wait_for(lambda: not os.path.exists(folder(nodes, 3, FIRST)), 60, "the files of node 3 removed")
        tell(nodes, opening(FIRST, "moves", hosts=everybody), to=(1, 3, 4))
        wait_for(lambda: 3 in nodes.replicas("moves"), 60, "node 3 hosts it again")
        nodes.kill(3)
        nodes.start(3)
        nodes.kill(1)
        nodes.kill(4)
        # It knows founders only, and none of the records.
        nodes.start(2)
        wait_for(lambda: role_of(nodes, 2) in ("pre-candidate", "leader"), 60, "node 2 stands")
        check(role_of(nodes, 2) != "leader", "node 2 leads without the records")
        equal(role_of(nodes, 3), "non-voter", "what node 3 is")
        nodes.start(1, 4)
        check(read(nodes, "moves") == LINES, "what was read is not what was appended")


def a_configured_log_moves():
    """A log of the configuration is moved to a node that the file does not name, and stays there"""
    settings = {"control": {"nodes": "1", "spare": 1}, "log fixed": {"replicas": "1,2,3"}}
    with tap.small_cluster(nodes=4, logs=(), settings=settings) as nodes:
        def told(hosts):
            tell(nodes, opening(1, "fixed", hosts=hosts, rest="quorum - -"))

        nodes.start()
        nodes.leader("fixed")
        nodes.quorate("append", "fixed", input=LINES)
        told("1,2,3,4")
        admit(nodes, "fixed", 4, instead_of=3)
        told("1,2,4")
        wait_for(lambda: not os.path.exists(folder(nodes, 3, 1)), 60, "the files of node 3 removed")
        nodes.kill_all()
        nodes.start()
        nodes.leader("fixed")
        equal(sorted(nodes.replicas("fixed")), [1, 2, 4], "who hosts it after a crash")
        check(read(nodes, "fixed") == LINES, "what was read is not what was appended")
        check("founders" in ask(nodes, 1, opening(1, "fixed", founders="1,2")), "founders changed")
        check("configuration" in ask(nodes, 1, "log close 1"), "it was deleted")


def cores_without_a_log_of_their_own():
    """Logs come to cores that have none, of nodes that share a process, and go"""
    settings = {"control": {"nodes": "2", "spare": 1}, "dataplane": {"cores": 2}}
    with tap.small_cluster(nodes=3, logs=(), one_process=True, settings=settings) as nodes:
        nodes.start()
        for group in (FIRST + 1, FIRST + 3, FIRST + 5):
            tell(nodes, opening(group, "odd"), to=(1,))
            nodes.leader("odd")
            nodes.quorate("append", "odd", input=LINES)
            check(read(nodes, "odd") == LINES, "what was read is not what was appended")
            nodes.quorate("scrub")
            tell(nodes, f"log close {group}", to=(1,))
            wait_for(lambda: not listed(nodes, 1)[1], 60, "node 1 to forget it")
        equal(nodes.stop(), [0], "exit")


def more_than_memory_bears():
    """Partitions that could need more memory than there is are refused before the first is made, with the numbers"""
    settings = {"control": {"nodes": "1"}}
    with tap.small_cluster(nodes=1, logs=(), settings=settings) as nodes, tap.available_memory(nodes.directory, 50):
        nodes.start()
        count = 200
        lines = [opening(FIRST + p, "large", hosts="1", founders="1", partition=p) for p in range(count)]
        answer = ask(nodes, 1, "\n".join(lines[:1] + [line.removeprefix("log open ") for line in lines[1:]]))
        check(f"{count} more partitions may need up to" in answer, f"they were not refused: {answer}")
        equal(listed(nodes, 1)[1], {}, "what was made")
        tell(nodes, lines[0])


if __name__ == "__main__":
    tap.keep_mounts_private()
    tap.run([a_log_is_made, it_is_remembered, a_log_is_deleted,
             a_node_dies_before_the_log_is_used, a_node_is_away_while_a_log_is_deleted,
             more_come_than_were_expected, a_host_comes_and_goes, the_only_replica_keeps_its_log,
             what_was_refused_is_not_kept, a_section_does_not_hide_it, nonsense_is_refused,
             an_old_command_is_dropped, many_are_closed_at_once,
             lost_data_is_not_new, a_backup_has_it, who_was_removed_has_no_vote,
             a_configured_log_moves,
             more_than_memory_bears, cores_without_a_log_of_their_own], make)
