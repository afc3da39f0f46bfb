#!/usr/bin/env python3
"""Input as people type it, and text that stays text on a terminal."""

import contextlib
import glob
import os
import pty
import socket
import subprocess

import tap
from cluster import wait_for
from tap import check, equal

EVIL = b"\x1b]0;owned\x07\x1b[2J \xc2\x9b31m \x9b31m \xe2\x80\xaetxt"


def on_terminal(nodes, *arguments):
    """Run a command whose output is a terminal. Returns (exit status, all that was sent to it)."""
    ours, theirs = pty.openpty()
    with nodes.popen(*arguments, stdin=subprocess.DEVNULL, stdout=theirs, stderr=theirs) as process:
        os.close(theirs)
        sent = bytearray()
        with contextlib.suppress(OSError):  # EIO: the last one has closed it
            while chunk := os.read(ours, 65536):
                sent += chunk
        os.close(ours)
        return process.wait(60), bytes(sent)


def records_on_a_terminal(nodes):
    """read shows what a terminal would obey, and sends it only with --raw; a pipe gets the bytes"""
    begin = str(nodes.end())
    nodes.quorate("append", "demo", input=EVIL + b"\tgr\xc3\xb6\xc3\x9fer\n")
    status, sent = on_terminal(nodes, "read", "demo", "--from", begin)
    equal(status, 0, "exit status")
    equal(sent.decode(), "^[]0;owned^G^[[2J <U+009B>31m <9B>31m <U+202E>txt\tgrößer\r\n", "shown")
    equal(on_terminal(nodes, "read", "demo", "--from", begin, "--raw")[1][:len(EVIL)], EVIL, "--raw")
    equal(nodes.quorate("read", "demo", "--from", begin).stdout,
          EVIL + "\tgrößer\n".encode(), "what a pipe got")


def records_as_json(nodes):
    """-o json holds no character that a terminal obeys, and means the same"""
    begin = str(nodes.end())
    nodes.quorate("append", "demo", input="a\x7f\u009b2J\u202e\n".encode())
    text = nodes.quorate("read", "demo", "--from", begin, "-o", "json").stdout.decode()
    check('"a\\u007F\\u009B2J\\u202E"' in text, f"it printed {text!r}")


TYPED = """[Cluster]
name = “typed”
[dataplane]
run_dir = run
lcore_list = 0, 1
[node1]
data = "%s/quoted" # the first one
[log a]
retention_bytes = 1.5 GiB
retention_age = 1 week
replicas = 1-1
"""


def run(nodes, program, *arguments, directory=None, **environment):
    """Run it without --config, in a directory of the cluster. Returns (exit status, output)."""
    done = subprocess.run([nodes.binary(program), *arguments], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL, check=False, timeout=60,
                          cwd=directory or nodes.directory,
                          env={**os.environ, **environment})
    return done.returncode, done.stdout.decode()


def configuration_as_it_is_saved(nodes):
    """a file from Windows, with quotes, blanks and units: both programs read the same, by QUORATE_CONFIG"""
    path = os.path.join(nodes.directory, "typed.ini")
    with open(path, "w", encoding="utf-8-sig", newline="\r\n") as out:
        out.write(TYPED % nodes.directory)
    for command in (("quorated", "--check"), ("quorate", "config", "show")):
        status, said = run(nodes, *command, QUORATE_CONFIG=path)
        equal(status, 0, f"exit status of {command}: {said}")
        for line in ("name = typed", f"run_dir = {nodes.directory}/run", "lcore_list = 0,1",
                     f"data = {nodes.directory}/quoted", "retention_bytes = 1536M",
                     "retention_age = 7d", "replicas = 1"):
            check(f"\n{line}\n" in said, f"{line!r} is not in what {command} said: {said}")


def names_that_only_a_shell_knows(nodes):
    """a data directory in ~ or $HOME is refused, with the line, and is not made"""
    here = os.path.join(nodes.directory, "here")
    os.mkdir(here)
    for data in ("~/q", "$HOME/q", "'/srv/q"):
        with open(os.path.join(here, "quorate.ini"), "w", encoding="utf-8") as out:
            out.write(f"[node 1]\ndata = {data}\n[log a]\n")
        for command in (("quorated",), ("quorate", "config", "check")):
            status, said = run(nodes, *command, directory=here)
            equal(status, 2, f"exit status of {command}: {said}")
            check("quorate.ini:2: data = " in said, f"it said {said}")
    equal(os.listdir(here), ["quorate.ini"], "what is there")


def names_in_a_backup():
    """backup names the logs, those of the configuration and those that were made while it ran"""
    with tap.small_cluster({"control": {"nodes": "1", "spare": "2"}}, nodes=1,
                           logs=("demo", "wide:partitions=2")) as nodes:
        nodes.start()
        nodes.leader()
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as admin:
            admin.settimeout(60)
            admin.connect(glob.glob(os.path.join(nodes.directory, "run", "admin-*.sock"))[0])
            admin.send(b"log open 65536 orders 0 1 1 quorum 0 0")
            check(admin.recv(4096).startswith(b"ok"), "the log was not opened")
        for log in ("demo", "orders"):
            wait_for(lambda name=log: nodes.quorate("append", name, input=b"x\n",
                                                    check=False).returncode == 0, 60, "an append")
        nodes.stop()
        command = ("backup", nodes.data(1), "-o", os.path.join(nodes.directory, "backup"))
        said = nodes.quorate(*command).stderr.decode()
        for start in ("group 0: _control, ", "group 1: demo/0, entries ", "group 2: wide/0, ",
                      "group 3: wide/1, ", "group 65536: orders/0, entries "):
            check(start in said, f"{start!r} is not in {said}")
        with open(nodes.config) as own, open(other := nodes.config + ".other", "w") as file:
            file.write(own.read().replace("[log demo]", "[log foreign]"))
        said = run(nodes, "quorate", "--config", other, *command,
                   QUORATE_CLUSTER_NAME="another")[1]
        check("group 1: demo/0, entries " in said, f"a name of another cluster's: {said}")


if __name__ == "__main__":
    tap.run([records_on_a_terminal, records_as_json, configuration_as_it_is_saved,
             names_that_only_a_shell_knows, names_in_a_backup], lambda: tap.running_cluster(logs=("demo",)))
