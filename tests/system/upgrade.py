#!/usr/bin/env python3
"""This build beside the previous release: a rolling upgrade under load, the way back, and the refusal of older releases."""

import contextlib
import json
import os
import re
import subprocess
import time

import archiving
import journal
import machines
import restoring
import tap
from cluster import wait_for, wait_for_data
from controld import Daemons
from dynamic import ask
from recover import halt, read, recover
from released_data import check_stored, records, unpacked
from releases import TOO_OLD, change, released_build
from tap import check, equal
from traffic import Stream, Witness, read_lines, stop_and_compare, verify
from transacting import Transactor, connect

SETTINGS = {"control": {"nodes": "1,2,3", "spare": "4"}}


class Reader:
    """`quorate read --follow` from the start on, until the end of the test."""

    def __init__(self, nodes, name):
        self.name = name
        self.path = os.path.join(nodes.directory, f"{name}.out")
        with open(self.path, "wb") as out:
            self.process = nodes.popen("read", "demo", "--follow", "--from", "start", stdout=out, stderr=subprocess.PIPE)

    def finish(self, lines):
        """It has printed these lines, each once, and said nothing else."""
        size = sum(len(line) + 1 for line in lines)
        wait_for_data(lambda: self.process.poll() is not None or os.path.getsize(self.path) >= size, 60,
                      f"{self.name} has read everything")
        self.process.terminate()
        said = self.process.communicate(timeout=60)[1].decode(errors="replace")
        with open(self.path, "rb") as printed:
            same = printed.read().split(b"\n")[:-1] == lines
        check(same and not said, f"{self.name} did not print every record once and in order; it said: {said}")

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.process.kill()
        self.process.wait(60)


def confirm(nodes, daemons, node, *options, check=True):
    nodes.build = tap.BUILD
    return nodes.quorate("--api", f"http://{daemons.address(node)}", "cluster", "upgrade", *options, check=check)


def operate(nodes, daemons, node):
    """This node's control daemon creates a log, which takes records, and another daemon deletes it."""
    apis = {each: ("--api", f"http://{daemons.address(each)}") for each in nodes.nodes}

    def sees_all():
        listed = json.loads(nodes.quorate(*apis[node], "node", "list", "-o", "json").stdout)
        return all(member["state"] == "up" for member in listed)

    wait_for(sees_all, 30, f"control daemon {node} sees all nodes")
    nodes.quorate(*apis[node], "log", "create", "made")
    nodes.quorate("append", "made", input=b"one\n")
    equal(nodes.quorate("read", "made").stdout, b"one\n", f"records of the log that control daemon {node} created")
    nodes.quorate(*apis[node % 3 + 1], "log", "delete", "made", "--yes")


def rolling_upgrade():
    """A cluster of 0.5.0 upgrades node by node under load, goes back and upgrades again: clients of both builds notice nothing"""
    released = released_build()
    with tap.small_cluster(SETTINGS, logs=("demo", "counter:partitions=3")) as nodes, Daemons(nodes) as daemons, contextlib.ExitStack() as stack:
        nodes.build = released
        nodes.start()
        daemons.start()
        nodes.wait_healthy()
        sources, readers = [], []
        for name, nodes.build in (("released", released), ("current", tap.BUILD)):
            sources.append(stack.enter_context(Stream(nodes, name)))
            readers.append(stack.enter_context(Reader(nodes, f"reader-{name}")))
        sources.append(stack.enter_context(Witness(nodes)))
        client = stack.enter_context(machines.connect(nodes))
        builds, count = dict.fromkeys(nodes.nodes, released), 0
        with client.machine("counter", machines.Tally()) as counter:
            for build in (tap.BUILD, released, tap.BUILD):
                for node in nodes.nodes:
                    change(nodes, daemons, node, build)
                    builds[node] = build
                    nodes.wait_progress()
                    operate(nodes, daemons, node)
                    count += 1
                    equal(counter.submit("x").result(60), count, "the state machine's result")
                    current = [each for each in nodes.nodes if builds[each] == tap.BUILD]
                    if current and released in builds.values():
                        refused = confirm(nodes, daemons, current[0], check=False)
                        check(refused.returncode == 1 and b"runs an older release" in refused.stderr, f"with {builds}: {refused}")
                    if not current:
                        refused = confirm(nodes, daemons, node, check=False)
                        check(refused.returncode == 1 and b"runs an older release" in refused.stderr, f"at a released daemon: {refused}")
        equal(machines.count_in(client, "counter"), count, "the state of a new instance")
        check(b"UPGRADE NOT CONFIRMED" in nodes.quorate("status", check=False).stdout, "no reminder")
        equal(json.loads(confirm(nodes, daemons, 1, "-o", "json").stdout)["before"], "0.5.0", "the release whose formats the cluster kept")
        nodes.wait_progress()
        for source in sources:
            source.finish()
        verify(nodes, sources)
        lines = read_lines(nodes)
        for reader in readers:
            reader.finish(lines)
        stop_and_compare(nodes)


def a_confirmed_cluster_ignores_the_previous_release():
    """A node that goes back after the confirmation gets no records, and the cluster is unhealthy until it is upgraded again"""
    with tap.running_cluster() as nodes:
        nodes.wait_healthy()
        nodes.stop(3)
        nodes.build = released_build()
        nodes.start(3)
        nodes.build = tap.BUILD
        wait_for_data(lambda: b"OLDER RELEASE: node 3" in nodes.quorate("status", check=False).stderr, 60, "the finding")
        time.sleep(2)  # for its first heartbeat or vote
        nodes.stop(1)
        refused = nodes.quorate("append", "demo", "--timeout", "5", input=b"one\n", check=False)
        check(refused.returncode != 0, "the older node has completed a quorum")
        nodes.stop()
        nodes.start()
        nodes.wait_healthy()


def revisions_begin_with_the_confirmation():
    """Records and rosters stay readable for 0.5.0 until the upgrade is confirmed, which gives every log revision 1"""
    with tap.small_cluster({"control": {"nodes": "1", "spare": "4"}}, nodes=1) as nodes, Daemons(nodes) as daemons:
        def revisions():
            return re.findall(r"revision=(\d+)", ask(nodes, 1, "log list"))

        nodes.build = released_build()
        nodes.start()
        daemons.start()
        nodes.quorate("log", "create", "older")
        change(nodes, daemons, 1, tap.BUILD)
        nodes.quorate("log", "create", "newer")
        nodes.quorate("log", "alter", "older", "--retention-age", "7d", "--yes")
        check(b'"v":8' not in nodes.quorate("read", "_control", "--from", "start").stdout, "a record of version 8 came too early")
        equal(revisions(), [], "the revisions before the confirmation")
        confirm(nodes, daemons, 1)
        wait_for(lambda: revisions() == ["1", "1"], 30, "both logs have revision 1")
        nodes.quorate("log", "alter", "older", "--retention-age", "8d")
        wait_for(lambda: int(revisions()[0]) > 1, 30, "a change raises the revision")


def a_machine_changes_its_version_with_the_confirmation():
    """A state machine's log stays readable for instances of 0.5.0 until the upgrade is confirmed, and keeps its senders"""
    class Payments(machines.Tally):
        def apply(self, command, context):
            return str(super().apply(command, context))

    def has_control_record():
        return any(record.headers[0][1][0] == 5 for record in client.consumer("ledger", partitions=[1]))

    with tap.small_cluster({"control": {"nodes": "1", "spare": "4"}}, nodes=1) as nodes, Daemons(nodes) as daemons:
        nodes.build = released_build()
        nodes.start()
        daemons.start()
        nodes.quorate("log", "create", "ledger", "--partitions", "3")
        with machines.connect(nodes) as client, client.machine("ledger", Payments()) as machine:
            machine.submit("pay", sender="ada", sequence=1).result(60)
            change(nodes, daemons, 1, tap.BUILD)
            machines.snapshot(machine)
            machine.submit("x").result(60)
            check(not has_control_record(), "version 2 came too early")
            confirm(nodes, daemons, 1)
            wait_for(has_control_record, 30, "the record that begins version 2")
        with machines.connect(nodes) as client, client.machine("ledger", Payments()) as machine:
            equal(machine.submit("pay", sender="ada", sequence=1).result(60), b"1", "the repetition's result")


def the_archive_passes_between_builds():
    """A cluster of 0.5.0 with an archive and a state machine upgrades under load, goes back and upgrades again; every stage can be restored"""
    released = released_build()
    with tap.small_cluster({**SETTINGS, "storage": {"snapshot": "2M"}}, security="key") as nodes, Daemons(nodes) as daemons:
        archive, values = archiving.Archive(nodes), []

        def connect_with_key():
            return machines.quorate.Client(nodes.endpoints(), nodes.name, key_file=nodes.key_file)

        def offload_through(leader):
            def is_offloaded():
                values.extend(os.urandom(5000).hex().encode() for _ in range(100))
                nodes.quorate("append", "long", input=b"\n".join(values[-100:]) + b"\n")
                archive.wait_restorable()
                return archive.status()["offloaded_records"] > before

            before = len(values)
            nodes.wait_caught_up(leader, "long")
            nodes.quorate("member", "transfer", "long", str(leader))
            wait_for(is_offloaded, 120, f"records are offloaded while node {leader} leads")
            check(nodes.quorate("read", "long", "--timeout", "60").stdout.split() == values, f"other records while node {leader} leads")

        nodes.build = released
        nodes.start()
        daemons.start()
        daemons.wait_ready()
        archive.enable()
        nodes.quorate("log", "create", "long", "--local-bytes", "1M")
        nodes.quorate("log", "create", "counter", "--partitions", "3")
        timeline = archive.status()["timeline"]
        offload_through(1)
        stages = []
        with Stream(nodes, "one", rate=500) as stream, Reader(nodes, "reader") as reader, \
                connect_with_key() as client, client.machine("counter", machines.Tally()) as counter:
            for build in (tap.BUILD, released, tap.BUILD):
                for node, leaders in ((1, (1, 2)), (2, ()), (3, (3,))):
                    change(nodes, daemons, node, build)
                    for leader in leaders:
                        offload_through(leader)
                machines.snapshot(counter)
                stages.append((build, nodes.end("demo"), len(values), counter.submit("x").result(60), archive.wait_restorable()))
                for nodes.build in (released, tap.BUILD):
                    nodes.quorate_log("archive", "verify", archive.url, "--archive-key", archive.key_file)
            confirm(nodes, daemons, 1)
            offload_through(2)
            machines.snapshot(counter)
            commands = counter.submit("x").result(60)
            stream.finish()
            verify(nodes, [stream])
            reader.finish(lines := read_lines(nodes))
        stages.append((tap.BUILD, len(lines), len(values), commands, archive.wait_restorable()))
        equal(archive.status()["timeline"], timeline, "the timeline")
        equal([stage[3] for stage in stages], [2, 4, 6, 8], "the state machine's results")
        for nodes.build, streamed, count, commands, moment_s in stages:
            restoring.rebuild(nodes, daemons, *restoring.source(archive, moment_s), "--timeline", timeline)
            daemons.start()
            daemons.wait_ready()  # Only the daemons know the created log.
            restored = read_lines(nodes)
            check(len(restored) >= streamed and restored == lines[:len(restored)], f"{nodes.build} restored other streamed records")
            check(nodes.quorate("read", "long", "--timeout", "60").stdout.split() == values[:count], f"{nodes.build} restored other offloaded records")
            with connect_with_key() as client:
                equal(machines.count_in(client, "counter"), commands, f"the state that {nodes.build} restored")


def recovery_across_the_upgrade():
    """`recover` takes the archive and a backup of 0.5.0, and the times around the confirmation, with the file that the cluster ran on"""
    logs = ("full:retention_bytes=30K", "raised:retention_bytes=30K")
    with tap.small_cluster({"control": {"nodes": "1"}}, nodes=1, logs=logs, security="key") as nodes, Daemons(nodes) as daemons:
        archive, backup = archiving.Archive(nodes), f"{nodes.directory}/released.backup"

        def add_records():
            for log in ("full", "raised", "created") * 3:
                nodes.quorate("append", log, input=b"0" * 20000 + b"\n")
            wait_for(lambda: nodes.replicas("full")[1]["start"] >= nodes.end("full") - 2, 60, "a log is at its limit")
            return restoring.source(archive, archive.wait_restorable())

        nodes.build = released_build()
        nodes.start()
        daemons.start()
        daemons.wait_ready()
        nodes.quorate("log", "create", "created")
        nodes.quorate("log", "alter", "raised", "--retention-bytes", "1G")
        archive.enable()
        timeline = ("--timeline", archive.status()["timeline"])
        sources = [((*add_records(), *timeline), 3), ((backup,), 3)]
        nodes.quorate("backup", nodes.data(1), "-o", backup)
        change(nodes, daemons, 1, tap.BUILD)
        daemons.wait_ready()
        add_records()
        archive.enable(interval="1h")  # The next time lies between a point without a layout and one with it.
        sources.append(((*restoring.source(archive, time.time()), *timeline), 6))
        confirm(nodes, daemons, 1)
        wait_for(lambda: b"UPGRADE NOT CONFIRMED" not in nodes.quorate("status", check=False).stdout, 60, "the node confirms")
        archive.enable()
        sources.append(((*add_records(), *timeline), 9))
        for source, count in sources:
            halt(nodes, daemons, 1)
            restoring.wipe(nodes, 1)
            recover(nodes, 1, *source, "--yes")
            nodes.start()
            daemons.start()
            daemons.wait_ready()
            nodes.wait_healthy()
            equal([len(read(nodes, log)) for log in ("raised", "created")], [count] * 2, f"the records from {source}")


def halves_of_both_builds():
    """A control daemon governs a node of the other build: it creates and deletes a log of several partitions"""
    released = released_build()
    for node_build, daemon_build in ((released, tap.BUILD), (tap.BUILD, released)):
        with tap.small_cluster({"control": {"nodes": "1", "spare": "4"}}, nodes=1) as nodes, Daemons(nodes) as daemons:
            nodes.build = node_build
            nodes.start()
            nodes.build = daemon_build
            daemons.start()

            def folders(nodes=nodes):
                return sum(name.startswith("group-") for name in os.listdir(nodes.data(1)))

            before = folders()
            nodes.quorate("log", "create", "made", "--partitions", "3")
            nodes.quorate("append", "made", "-p", "2", input=b"one\n")
            equal(folders(), before + 3, "folders of groups")
            nodes.quorate("log", "delete", "made", "--yes")
            wait_for(lambda before=before: folders() == before, 30, "the files of the log are gone")


def either_build_leads():
    """Either build leads a log with Paxos, transactions and a fence, and reads the other's control state"""
    released = released_build()
    with tap.small_cluster(SETTINGS) as nodes, Daemons(nodes) as daemons:
        def start(builds):
            for programs in (nodes, daemons):
                for node, nodes.build in builds.items():
                    programs.start(node)
            nodes.wait_healthy()

        def check_logs():
            for log in logs.values():
                nodes.wait_rules("paxos", log=log)
                for node, nodes.build in ((1, released), (2, tap.BUILD)):
                    equal(daemons.api(node).get(f"/v1/logs/{log}?fresh=1")["engine"], "paxos", f"the engine of {log} at daemon {node}")
                    equal(nodes.quorate("read", log).stdout, b"committed\nfenced\n", f"what the CLI in {nodes.build} reads from {log}")
                    equal(nodes.quorate("append", log, input=b"late\n", check=False).returncode, 4, "exit status of a writer without the fence")

        logs = {1: "led-by-release", 2: "led-by-current"}
        start(dict.fromkeys(nodes.nodes, released))
        change(nodes, daemons, 2, tap.BUILD)
        for node, nodes.build in ((1, tap.BUILD), (2, released)):  # the CLI has the other build than the daemon and the leader
            log = logs[node]
            nodes.quorate("--api", f"http://{daemons.address(node)}", "log", "create", log, "--engine", "paxos")
            nodes.wait_rules("paxos", log=log)
            nodes.wait_caught_up(node, log)
            nodes.quorate("member", "transfer", log, str(node))
            with connect(nodes) as client:
                transactor = Transactor(client)
                transactor.stream("aborted", log, "demo")
                transactor.abort()
                transactor.commit("committed", log, "demo")
            nodes.quorate("append", log, "--fence", input=b"fenced\n")
        check_logs()
        for node in nodes.nodes:
            equal(daemons.stop(node), 0, f"exit status of control daemon {node}")
        stop_and_compare(nodes, [(log, 0) for log in ("demo", *logs.values())])
        start({1: tap.BUILD, 2: released, 3: tap.BUILD})
        check_logs()


def journals_pass_between_builds():
    """After kill -9 of all nodes, each build replays the other's journals"""
    released = released_build()
    with tap.small_cluster(logs=(f"demo:partitions={journal.PARTITIONS}",)) as nodes:
        nodes.build = released
        journal.start(nodes)
        written = []
        for word, nodes.build in (("released", tap.BUILD), ("current", released)):
            written += journal.append(nodes, word)
            nodes.kill_all()
            check(any("journal" in journal.files_with(nodes, node, f"{word}-".encode()) for node in nodes.nodes), "no journal was used")
            journal.start(nodes)
            check(sorted(nodes.quorate("read", "demo").stdout.decode().split()) == sorted(written), f"other records after a crash of the {word} build")


def an_older_cluster_can_go_back_to_the_previous_release():
    """Data of 0.3.0 that this build has opened and appended to is served by 0.5.0, and by this build again"""
    with unpacked("b23d503a") as nodes:
        lines = []
        for number, nodes.build in enumerate((tap.BUILD, released_build(), tap.BUILD)):
            nodes.start()
            nodes.wait_healthy()
            for log in ("events", "users", "wide"):
                check_stored(nodes, log, records(nodes, log))
            lines.append(b"stage %d" % number)
            nodes.quorate("append", "ledger", "-p", "0", input=lines[-1] + b"\n")
            equal(nodes.quorate("read", "ledger", "-p", "0").stdout.splitlines()[-len(lines):], lines, "the new records")
            nodes.stop()


def a_rolling_upgrade_from_an_older_release_loses_nothing():
    """An operator who upgrades a cluster of 0.4.0 node by node is told to upgrade the others, and every record survives"""
    with tap.small_cluster() as nodes:
        def advice():
            nodes.build = tap.BUILD
            done = nodes.quorate("status", check=False)
            return done.returncode == 3 and b"upgrade" in done.stdout

        nodes.build = released_build(TOO_OLD)
        nodes.start()
        nodes.wait_healthy()
        with Stream(nodes, "one", rate=500) as stream:
            nodes.build = tap.BUILD
            refused = nodes.quorate("node", "can-stop", "1", "--wait", check=False)
            check(refused.returncode == 3 and b"rolling upgrade" in refused.stdout, f"the guard of the rolling upgrade: {refused}")
            for node in nodes.nodes:
                if node == 1:
                    nodes.wait_progress()
                else:
                    wait_for(advice, 30, f"advice before node {node} is upgraded")
                nodes.stop(node)
                nodes.build = tap.BUILD
                nodes.start(node)
            nodes.wait_healthy()
            nodes.wait_progress()
            stream.finish()
        verify(nodes, [stream])
        stop_and_compare(nodes)


if __name__ == "__main__":
    os.environ["QUORATE_TEST_IDLE"] = ""
    tap.run([rolling_upgrade, revisions_begin_with_the_confirmation, a_machine_changes_its_version_with_the_confirmation,
             the_archive_passes_between_builds, recovery_across_the_upgrade, halves_of_both_builds, either_build_leads,
             journals_pass_between_builds,
             a_confirmed_cluster_ignores_the_previous_release,
             an_older_cluster_can_go_back_to_the_previous_release, a_rolling_upgrade_from_an_older_release_loses_nothing])
