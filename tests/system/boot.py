#!/usr/bin/env python3
"""Starts that cannot succeed yet, and ends that nobody may hold up: what a daemon owes its service manager.

Exit status 2 means that a person has to edit something, and a service manager does not try again. Whatever can pass
by itself ends with 1 and says so.
"""

import contextlib
import fcntl
import os
import resource
import select
import shutil
import signal
import socket
import subprocess

import tap
from cluster import Daemons, mortal, wait_for
from tap import Skip, check, equal

TEMPORARY = "this may be temporary"
ELSEWHERE = "192.0.2.1"  # of no machine (RFC 5737): it cannot be bound
CONTROL = {"control": {"nodes": "1"}}


@contextlib.contextmanager
def one_node(settings=None):
    with tap.small_cluster({**CONTROL, **(settings or {})}, nodes=1) as nodes:
        yield nodes


def command(nodes, program, *flags):
    folder = "control" if program == "quorate-controld" else "dataplane"
    return [os.path.join(nodes.build, folder, program), "--config", nodes.config, "--node", "1", *flags]


def refused(nodes, program, *flags, status, words=(), env=None):
    """It ends by itself, with this status and these words."""
    done = subprocess.run(mortal(command(nodes, program, *flags)), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, check=False, timeout=60, env={**os.environ, **(env or {})})
    said = done.stdout.decode(errors="replace")
    equal(done.returncode, status, f"exit status of {program}; it said: {said}")
    for word in words:
        check(word in said, f"{word!r} is not in what {program} said: {said}")
    equal(TEMPORARY in said, status == 1, f"{program} says that it is temporary: {said}")


# ---- starts ----


def an_address_comes_later():
    """An address that this machine does not have yet: exit status 1"""
    with one_node({"security": {"mode": "off"}}) as nodes:
        refused(nodes, "quorated", "--set", f"node.1.host={ELSEWHERE}:{nodes.ports}", status=1, words=[ELSEWHERE])
        refused(nodes, "quorate-controld", env={"QUORATE_NODE_1_CONTROL": f"{ELSEWHERE}:{nodes.ports}"}, status=1,
                words=[ELSEWHERE])


def an_interface_comes_later():
    """An interface that is not there yet: exit status 1"""
    with one_node() as nodes:
        refused(nodes, "quorated", "--profile", "lab", "--set", "node.1.device=notyet0", "--set",
                "node.1.address=127.0.0.1/8", "--set", "dataplane.link=af_packet", status=1, words=["notyet0"])


def a_port_is_free_later():
    """A port that somebody has for a moment: exit status 1"""
    with one_node() as nodes, socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp, socket.socket() as tcp:
        udp.bind(("127.0.0.1", nodes.ports))
        refused(nodes, "quorated", status=1, words=["taken"])
        tcp.bind(("127.0.0.1", nodes.ports + 80))
        tcp.listen()
        refused(nodes, "quorate-controld", status=1, words=["taken"])


def a_directory_is_free_later():
    """A data directory that is still locked: exit status 1"""
    with one_node() as nodes:
        for program, directory in (("quorated", nodes.data(1)), ("quorate-controld", f"{nodes.data(1)}-control")):
            os.makedirs(directory, exist_ok=True)
            with open(os.path.join(directory, "lock"), "w", encoding="ascii") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX)
                refused(nodes, program, status=1, words=[directory])


def a_mistake_stays():
    """What needs an edit: exit status 2"""
    with one_node() as nodes:
        refused(nodes, "quorated", "--set", "storage.segmnt=1", status=2, words=["segmnt"])
        refused(nodes, "quorate-controld", "--node", "5", status=2, words=["node 5"])
        with open(nodes.config, "a", encoding="utf-8") as config:
            config.write("[nonsense]\n")
        for program in ("quorated", "quorate-controld"):
            refused(nodes, program, status=2, words=["nonsense"])


@contextlib.contextmanager
def cpuset(cpus):
    """A cpuset with these CPUs only; where its tasks are written to."""
    path = f"/sys/fs/cgroup/cpuset/quorate-test-{os.getpid()}"
    if os.geteuid() != 0 or os.cpu_count() < 2 or not os.path.exists("/sys/fs/cgroup/cpuset/cpuset.cpus"):
        raise Skip("needs root, two CPUs and the cpuset controller of cgroup v1")
    os.mkdir(path)
    try:
        for name, value in (("cpus", cpus), ("mems", "0")):
            with open(f"{path}/cpuset.{name}", "w", encoding="ascii") as out:
                out.write(value)
        yield f"{path}/tasks"
    finally:
        os.rmdir(path)


def a_cpu_of_others():
    """A CPU outside the cpuset: refused by name, with exit status 2, and no backtrace"""
    with one_node() as nodes, cpuset("0") as tasks:
        done = subprocess.run(["sh", "-c", f"echo $$ >{tasks}; exec \"$@\"", "sh",
                               *command(nodes, "quorated", "--set", "dataplane.lcore_list=1")],
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                              timeout=60)
        said = done.stdout.decode(errors="replace")
        equal(done.returncode, 2, f"exit status; it said: {said}")
        check("names CPU 1" in said and "choose from 0," in said, f"it says: {said}")


def no_sys_module():
    """A node starts with the /sys of systemd-nspawn, which has no modules"""
    if os.geteuid() != 0 or subprocess.run(["unshare", "-m", "true"], check=False).returncode != 0:
        raise Skip("needs a mount namespace")
    with one_node() as nodes:
        nodes.prefixes[1] = ["unshare", "-m", "sh", "-ec", """
            cd /sys; mount -t tmpfs none /sys
            for part in block bus class dev devices kernel; do
                mkdir /sys/$part; mount --no-canonicalize --rbind ./$part /sys/$part
            done
            cd "$OLDPWD"; exec "$@"
            """, "sh"]
        nodes.start()
        nodes.quorate("append", "demo", input=b"one\n")
        equal(nodes.stop(), [0], "the exit status")


def writes_that_stay_in_the_cache():
    """A file system that takes O_DIRECT and keeps writes in the page cache: refused, unless direct I/O is off"""
    path = os.environ.get("PATH", "") + ":/usr/sbin:/sbin"
    if os.geteuid() != 0 or not shutil.which("mkfs.ext4", path=path):
        raise Skip("needs root and mkfs.ext4")
    with one_node() as nodes:
        image = os.path.join(nodes.directory, "image")
        os.mkdir(nodes.data(1))
        with open(image, "wb") as out:
            out.truncate(128 << 20)
        subprocess.run([shutil.which("mkfs.ext4", path=path), "-q", "-F", image], check=True, timeout=60)
        if subprocess.run(["mount", "-o", "loop,data=journal", image, nodes.data(1)], check=False, timeout=60).returncode:
            raise Skip("no ext4 with data=journal can be mounted here")
        try:
            refused(nodes, "quorated", status=2, words=["data=journal", "--direct-io=off"])
            nodes.start(flags=("--direct-io=off",))
            nodes.quorate("append", "demo", input=b"x\n")
        finally:
            nodes.close_processes()
            subprocess.run(["umount", "--lazy", nodes.data(1)], check=False, timeout=60)


# ---- descriptors ----


def cpu_ticks(pid, task=None):
    """What the process, or one thread of it, has used."""
    with open(f"/proc/{pid}/task/{task}/stat" if task else f"/proc/{pid}/stat", encoding="ascii") as text:
        fields = text.read().rsplit(")", 1)[1].split()
    return int(fields[11]) + int(fields[12])


def waits_quietly(process, client, ask, kept, task=None):
    """Without a free descriptor the client waits, the daemon does next to nothing; then it answers."""
    pid = process.pid
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    # The process never closes its first `kept` descriptors. With a lower limit, poll(2) would refuse
    # the descriptors that it already watches, which no real shortage causes.
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (kept, limits[1]))
    try:
        client.connect()
        before = cpu_ticks(pid, task)
        check(not select.select([client.socket], [], [], 2)[0], "it was answered without a descriptor")
        used = (cpu_ticks(pid, task) - before) / os.sysconf("SC_CLK_TCK")
    finally:
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
    check(used < 0.2, f"it used {used} s of CPU in 2 s")
    client.socket.sendall(ask)
    client.socket.settimeout(30)
    check(client.socket.recv(64), "no answer afterwards")


class Client:
    """A socket that is there before it is connected."""

    def __init__(self, address, *kind):
        self.socket = socket.socket(*kind)
        self.address = address

    def connect(self):
        self.socket.connect(self.address)


def no_descriptor_is_free():
    """A daemon without a free descriptor waits for one, and does not spin"""
    with one_node() as nodes, Daemons(nodes) as daemons:
        nodes.start()
        daemons.start()
        admin = Client(os.path.join(nodes.directory, "run", "admin-node1.sock"), socket.AF_UNIX, socket.SOCK_SEQPACKET)
        node = nodes.processes[1]
        waits_quietly(node, admin, b"links", kept=8, task=node.pid)
        page = Client(("127.0.0.1", nodes.ports + 80), socket.AF_INET, socket.SOCK_STREAM)
        waits_quietly(daemons.processes[1], page, b"GET /v1/status HTTP/1.1\r\nHost: localhost\r\n\r\n", kept=5)
        for client in (admin, page):
            client.socket.close()


# ---- output that nobody reads ----


def full_pipe():
    """The writing end of a pipe without any room, and the reading end."""
    reader, writer = os.pipe()
    os.set_blocking(writer, False)
    with contextlib.suppress(BlockingIOError):
        while os.write(writer, b"x" * 4096):
            pass
    with contextlib.suppress(BlockingIOError):
        while os.write(writer, b"x"):
            pass
    os.set_blocking(writer, True)
    return reader, writer


def is_serving(path):
    with socket.socket(socket.AF_UNIX) as one:
        one.settimeout(10)
        try:
            one.connect(path)
            one.sendall(b"GET /v1/status HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
            return one.recv(64).startswith(b"HTTP/1.1 200")
        except OSError:
            return False


def output_that_nobody_reads():
    """Both daemons start, serve and stop while the pipe that they write to is full"""
    with one_node() as nodes:
        reader, writer = full_pipe()
        daemons = {}
        try:
            for program in ("quorated", "quorate-controld"):
                # pylint: disable-next=consider-using-with
                daemons[program] = subprocess.Popen(mortal(command(nodes, program)), stdin=subprocess.DEVNULL,
                                                    stdout=writer, stderr=writer)
            nodes.wait_healthy()
            wait_for(lambda: is_serving(os.path.join(nodes.directory, "run", "control-1.sock")), 60, "the API")
            nodes.quorate("append", "demo", input=b"x\n")
            check(os.get_blocking(writer), "the pipe is not ours alone: others still wait for room in it")
            for program in ("quorate-controld", "quorated"):
                daemons[program].send_signal(signal.SIGTERM)
                equal(daemons[program].wait(60), 0, f"exit status of {program}")
        finally:
            for process in daemons.values():
                process.kill()
                process.wait()
            os.close(reader)
            os.close(writer)


def a_terminal_of_another_user():
    """A daemon that cannot open its terminal anew, as under sudo, leaves it blocking for the shell"""
    screen, terminal = os.openpty()
    os.fchmod(terminal, 0)
    restricted = ["setpriv", "--bounding-set", "-dac_override"] if os.geteuid() == 0 else []
    with one_node() as nodes, open(screen, "rb"), open(terminal, "wb"):
        with subprocess.Popen(mortal([*restricted, *command(nodes, "quorated")]), stdin=subprocess.DEVNULL,
                              stdout=terminal, stderr=terminal) as node:
            try:
                nodes.wait_healthy()
                check(os.get_blocking(terminal), "the shell's terminal no longer blocks")
            finally:
                node.kill()


if __name__ == "__main__":
    tap.keep_mounts_private()
    tap.run([an_address_comes_later, an_interface_comes_later, a_port_is_free_later, a_directory_is_free_later,
             a_mistake_stays, a_cpu_of_others, no_sys_module, writes_that_stay_in_the_cache, no_descriptor_is_free,
             output_that_nobody_reads, a_terminal_of_another_user])
