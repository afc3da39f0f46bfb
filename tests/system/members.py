#!/usr/bin/env python3
"""Other members, with real processes and under load: a log grows from one replica to five and shrinks
again, a dead node is replaced, the leader is removed, two changes are asked for at once, and one
without a quorum.

Producers stream numbered lines all the time; none of them may see an error, and in the end every
acknowledged record is there, once and in order. Requests are made by hand (wire.py); what operators
use for it is tested in unit/cli. Some of the tests run Paxos, or a commit quorum of 2.
"""

import collections
import contextlib
import itertools
import os
import time

import tap
import wire
from cluster import wait_for, wait_for_data
from segments import wait_settled
from tap import check, diag, equal
from traffic import Stream, read_lines, stop_and_compare, verify

GROUP = 1
PATIENCE_S = 60
# Nobody is taken for dead for want of a core: the term changes for no other reason.
PATIENT = {"dataplane": {"election_timeout_ms": "2000", "heartbeat_ms": "200"}}

Members = collections.namedtuple("Members", "status leader committed index voters outgoing learners")


def nodes_of(mask):
    return {node for node in range(1, 64) if mask >> node & 1}


def mask_of(nodes):
    return sum(1 << node for node in nodes)


class Operator:
    """Asks for members, and waits until it has happened."""

    def __init__(self, nodes):
        self.nodes = nodes
        self.requests = itertools.count(1)
        self.clients = {node: wire.Client(("127.0.0.1", nodes.ports + 16 * (node - 1)), nodes.name, 1)
                        for node in nodes.nodes}

    def close(self):
        for client in self.clients.values():
            client.close()

    def ask(self, node, **fields):
        """A node's answer; None: it does not answer."""
        request = next(self.requests)
        client = self.clients[node]
        with contextlib.suppress(OSError):
            client.send_messages(wire.members_request(request, GROUP, **fields), to=node)
            while True:
                answer = wire.members_reply(client.receive(wire.MEMBERS_REPLY))
                if answer[0] == request:
                    status, leader, committed, index, *sets = answer[1:]
                    return Members(status, leader, committed, index, *map(nodes_of, sets))
        return None

    def leading(self):
        """(node, what it says) of who leads and says so; None: nobody does."""
        for node in self.nodes.processes:
            said = self.ask(node)
            if said is not None and said.leader == node:
                return node, said
        return None

    def leader(self):
        node, _ = wait_for(self.leading, PATIENCE_S, "a leader")
        return node

    def is_reached(self, voters, learners):
        _, said = self.leading() or (0, None)
        return (said is not None and said.committed and
                (said.voters, said.outgoing, said.learners) == (set(voters), set(), set(learners)))

    def request(self, voters, learners=()):
        """Ask whoever leads, once; its status, None without an answer."""
        node, said = self.leading() or (0, None)
        if said is None:
            return None
        answer = self.ask(node, kind=wire.CHANGE, known=said.index, voters=mask_of(voters),
                          learners=mask_of(learners))
        return answer and answer.status

    def change(self, voters, learners=()):
        def done():
            self.request(voters, learners)
            return self.is_reached(voters, learners)

        wait_for(done, PATIENCE_S, f"voters {voters}, learners {learners}")

    def join(self, new):
        """They learn until they have what is committed, and are voters then."""
        _, said = wait_for(self.leading, PATIENCE_S, "a leader")
        self.change(said.voters, said.learners | set(new))
        for node in new:
            self.nodes.wait_caught_up(node, timeout_s=PATIENCE_S)
        self.change(said.voters | set(new), said.learners - set(new))

    def transfer(self, to):
        def done():
            node, _ = self.leading() or (0, None)
            if node not in (0, to):
                self.ask(node, kind=wire.TRANSFER, to=to)
            return node == to

        wait_for(done, PATIENCE_S, f"node {to} leads")


@contextlib.contextmanager
def cluster(replicas, standby, settings=None, **rules):
    """Started, with load and an operator: (nodes, streams, operator)."""
    members = {"replicas": ",".join(map(str, replicas)), **rules}
    if standby:
        members["standby"] = ",".join(map(str, standby))
    with tap.small_cluster({"log demo": members, **(settings or {})}, nodes=len(replicas) + len(standby)) as nodes, \
            contextlib.ExitStack() as stack:
        nodes.start()
        nodes.wait_rules(rules.get("engine", nodes.engine or "raft"), len(replicas) // 2 + 1)
        streams = [stack.enter_context(Stream(nodes, name, rate=1000)) for name in ("left", "right")]
        nodes.wait_progress()
        operator = Operator(nodes)
        stack.callback(operator.close)
        yield nodes, streams, operator


def term_of(nodes):
    return max(replica["term"] for replica in nodes.replicas().values())


def finish(nodes, streams):
    for stream in streams:
        stream.finish()
    verify(nodes, streams)
    stop_and_compare(nodes)


def grow_and_shrink():
    """1 to 3 to 5 to 3 to 1 to 5 replicas under load, and producers see no error"""
    with cluster([1], [2, 3, 4, 5], engine="paxos") as (nodes, streams, operator):
        operator.join([2, 3])
        nodes.wait_progress()
        operator.join([4, 5])
        nodes.wait_progress()
        operator.change([3, 4, 5])  # without who has led so far
        nodes.wait_progress()
        operator.change([4])
        nodes.wait_progress()
        equal(operator.leader(), 4, "who leads")
        operator.join([1, 2, 3, 5])
        nodes.wait_progress()
        finish(nodes, streams)


def replace_dead():
    """a killed node is replaced in one change; it comes back, and disturbs nobody"""
    with cluster([1, 2, 3], [4], PATIENT, engine="paxos") as (nodes, streams, operator):
        leader = nodes.leader()
        dead = next(node for node in (1, 2, 3) if node != leader)
        rest = {1, 2, 3} - {dead}
        nodes.kill(dead)
        operator.change([1, 2, 3], [4])
        nodes.wait_caught_up(4)
        operator.change(rest | {4})
        nodes.wait_progress()
        term = term_of(nodes)
        nodes.start(dead)
        for _ in range(4):
            nodes.wait_progress()
            time.sleep(0.5)
        equal(term_of(nodes), term, "term once the removed node is back")
        # It counts: without another one of the old voters the group goes on.
        other = next(iter(rest - {nodes.leader()}))
        nodes.kill(other)
        nodes.wait_progress()
        nodes.start(other)
        operator.join([dead])
        finish(nodes, streams)


def remove_leader():
    """the leader is removed under load, three times: it hands over, and no election is waited for"""
    with cluster([1, 2, 3], []) as (nodes, streams, operator):
        for _ in range(3):
            leader = nodes.leader()
            operator.change({1, 2, 3} - {leader})
            nodes.wait_progress()
            check(operator.leader() != leader, "another one leads")
            operator.join([leader])
            operator.transfer(leader)
        finish(nodes, streams)
        gap_ms = max(stream.summary["longest_gap_us"] for stream in streams) / 1000
        diag(f"longest wait for an answer: {gap_ms:.0f} ms")


def two_at_once():
    """of two changes that follow the same configuration one is taken, and the other is told"""
    with cluster([1, 2, 3], [4, 5], commit_quorum=2) as (nodes, streams, operator):
        wait_for(lambda: (found := operator.leading()) and found[1].index and operator.is_reached([1, 2, 3], []),
                 PATIENCE_S, "the leader's own change, which sets the commit quorum")
        for turn in range(10):
            leader, said = wait_for(operator.leading, PATIENCE_S, "a leader")
            learners = [set(), {4}][turn % 2]
            both = [operator.ask(leader, kind=wire.CHANGE, known=said.index,
                                 voters=mask_of([1, 2, 3]), learners=mask_of(learners | more))
                    for more in ({5}, {4, 5} - learners)]
            statuses = [answer and answer.status for answer in both]
            if statuses[0] in (None, wire.STATUS_BUSY, wire.STATUS_NOT_LEADER):
                continue  # another one leads by now
            check(statuses[0] == wire.STATUS_OK, f"statuses {statuses}")
            if learners | {5} != learners | ({4, 5} - learners):
                check(statuses[1] != wire.STATUS_OK, f"statuses {statuses}")
            operator.change([1, 2, 3])
        nodes.wait_progress()
        operator.join([4, 5])
        finish(nodes, streams)


def without_quorum():
    """a change that no quorum confirms happens later or not at all; nothing acknowledged is lost"""
    with cluster([1, 2, 3], [4], engine="paxos", commit_quorum=2) as (nodes, streams, operator):
        leader, _ = wait_for(operator.leading, PATIENCE_S, "a leader")
        others = {1, 2, 3} - {leader}
        for node in others:
            nodes.kill(node)
        status = operator.request({1, 2, 3, 4})
        diag(f"status of the request {status}")
        time.sleep(2)
        check(not operator.is_reached({1, 2, 3, 4}, ()), "it cannot have happened")
        for node in others:
            nodes.start(node)
        nodes.wait_progress()
        operator.change({1, 2, 3})  # whichever it was
        operator.join([4])
        finish(nodes, streams)


def reader():
    """a reader that follows goes on elsewhere when its replica is removed, or waits to be told"""
    with cluster([1], [2, 3]) as (nodes, streams, operator):
        path = os.path.join(nodes.directory, "followed")
        with open(path, "wb") as out:
            following = nodes.popen("read", "demo", "--follow", "--from", "start", stdout=out)
        try:
            operator.join([2])
            operator.change([2])  # the replica that it reads from is none any more, and stays up
            nodes.wait_progress()
            for stream in streams:
                stream.finish()
            lines = nodes.end()
            wait_for_data(lambda: open(path, "rb").read().count(b"\n") >= lines, PATIENCE_S,
                          f"{lines} records followed")
        finally:
            following.terminate()
            following.wait(60)
        with open(path, "rb") as out:
            equal(out.read().split(b"\n")[:-1], read_lines(nodes), "what was followed")


def backup():
    """a backup of a log whose members are others by now is restored on those"""
    with cluster([1, 2], [3, 4]) as (nodes, streams, operator):
        operator.join([3, 4])
        operator.change([3, 4])
        nodes.wait_progress()
        for stream in streams:
            stream.finish()
        nodes.wait_caught_up(4)
        wait_settled(nodes, 4)
        path = os.path.join(nodes.directory, "backup")
        nodes.quorate("backup", nodes.data(4), "-o", path)
        equal(set(nodes.stop()), {0}, "exits")
        for node in nodes.nodes:
            os.rename(nodes.data(node), nodes.data(node) + ".old")
            nodes.quorate("restore", path, nodes.data(node), "--node", str(node))
        nodes.start()
        check(nodes.leader() in (3, 4), "one of the later members leads")
        _, said = wait_for(operator.leading, PATIENCE_S, "a leader")
        equal((said.voters, said.outgoing), ({3, 4}, set()), "voters and outgoing ones")
        verify(nodes, streams)


if __name__ == "__main__":
    tap.run([grow_and_shrink, replace_dead, remove_leader, two_at_once, without_quorum, reader,
             backup])
