#!/usr/bin/env python3
"""A node starts with the files of another history: `quorate status` names it, until it has the right ones.

Both histories begin with the same records, and go on with others. The other nodes serve meanwhile.
"""

import os
import shutil

import tap
from cluster import wait_for, wait_for_data
from directory import witness
from tap import check, diag, equal

SAME = 200  # records at the beginning of both histories
STRANGER = 3
FOUND = f"demo/0 HAS DIVERGED on node {STRANGER}"


def lines(word: str, count: int) -> bytes:
    return b"".join(b"%s %d\n" % (word.encode(), number) for number in range(count))


def problems(nodes) -> tuple[int, str]:
    """The exit status of `status`, and what it finds wrong."""
    done = nodes.quorate("status", "--timeout", "5", check=False)
    return done.returncode, done.stderr.decode()


def live_on(nodes, word: str) -> int:
    """One of the two histories: everybody stops with the same log. Returns its last term."""
    nodes.start()
    nodes.quorate("append", "demo", input=lines(word, 50))
    nodes.wait_converged()
    term = max(replica["term"] for replica in nodes.replicas().values())
    nodes.stop()
    return term


def start_others(nodes, stranger_term: int) -> None:
    """The others would refuse what the stranger sends as a leader, so they must commit an entry of a later term.
    One start is not always enough, because a busy machine causes additional elections in either history."""
    others = [node for node in nodes.nodes if node != STRANGER]
    for _ in range(stranger_term + 1):
        nodes.start(*others)
        nodes.quorate("read", "demo")  # A leader answers once it has committed an entry of its term.
        if min(replica["term"] for replica in nodes.replicas().values()) > stranger_term:
            return
        nodes.stop(*others)
    check(False, f"the others never passed term {stranger_term}")


def exchange(nodes, aside: str) -> None:
    """The stranger's files and those that are aside change places."""
    spare = os.path.join(nodes.directory, "spare")
    os.rename(nodes.data(STRANGER), spare)
    os.rename(aside, nodes.data(STRANGER))
    os.rename(spare, aside)
    os.unlink(witness(nodes, STRANGER))


def wait_found(nodes) -> None:
    """It is told with the first record that differs, and with what to do."""
    def is_told() -> bool:
        said = problems(nodes)[1]
        check("HAS DIVERGED" not in said or FOUND in said, f"another node is named: {said}")
        return f"from record {SAME} " in said

    wait_for_data(is_told, 60, "status names the first record")
    code, said = problems(nodes)
    diag(said.splitlines()[0])
    equal(code, 3, "exit status")


def other_files_are_found() -> None:
    """a node with the files of another history is named with the first record that differs, also after restarts"""
    with tap.small_cluster() as nodes:
        aside = os.path.join(nodes.directory, "aside")
        nodes.start()
        nodes.quorate("append", "demo", input=lines("same", SAME))
        nodes.wait_converged()
        nodes.stop()
        copies = {node: os.path.join(nodes.directory, f"copy-{node}") for node in nodes.nodes}
        for node, copy in copies.items():
            shutil.copytree(nodes.data(node), copy)
        stranger_term = live_on(nodes, "wrong")
        os.rename(nodes.data(STRANGER), aside)
        for node, copy in copies.items():
            shutil.rmtree(nodes.data(node), ignore_errors=True)
            os.rename(copy, nodes.data(node))
            os.unlink(witness(nodes, node))
        live_on(nodes, "right")

        exchange(nodes, aside)
        start_others(nodes, stranger_term)
        nodes.start(STRANGER)
        wait_found(nodes)
        nodes.quorate("append", "demo", input=lines("more", 10))
        for node in nodes.nodes:
            nodes.stop(node)
            nodes.start(node)
            wait_found(nodes)

        nodes.stop(STRANGER)
        exchange(nodes, aside)
        nodes.start(STRANGER)
        wait_for(lambda: problems(nodes)[0] == 0, 60, "healthy with the right files")
        read = nodes.quorate("read", "demo").stdout
        equal(read, lines("same", SAME) + lines("right", 50) + lines("more", 10), "records")


if __name__ == "__main__":
    tap.run([other_files_are_found])
