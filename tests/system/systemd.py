#!/usr/bin/env python3
"""The units under a real systemd: what `meson install` installs, in namespaces with an init system of its own."""

import contextlib
import fcntl
import glob
import os
import shutil
import signal
import subprocess
import tempfile

import tap
from cluster import Problem, scratch, wait_for
from debian import NAMESPACES, control_group, in_group
from tap import BUILD, Skip, check, equal

BOOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "systemd_boot.sh")
SYSTEMD = "/lib/systemd/systemd"
CONFIG = """
[cluster]
name = units
[control]
nodes = 1,2,3
[dataplane]
link = memif
[storage]
segment = 2M
stride = 1M
window = 4M
entry_max = 256K
record_max = 256K
segments_ahead = 2
[security]
[log demo]
replicas = 1,2,3
"""
NODES = (1, 2, 3)
DATA = "/var/lib/quorate"
CAP_NET_BIND_SERVICE = 10


class Machine:
    """An init system in namespaces, which ends with this process."""

    def __init__(self, directory, group, is_fresh):
        self.directory = directory
        os.chmod(directory, 0o755)
        subprocess.run(["meson", "install", "-C", BUILD, "--no-rebuild"], check=True, timeout=120,
                       env={**os.environ, "DESTDIR": os.path.join(directory, "installed")},
                       stdout=subprocess.DEVNULL)
        if is_fresh:
            shutil.copy(os.path.join(directory, "installed/etc/quorate/quorate.ini"), directory)
        else:
            with open(os.path.join(directory, "quorate.ini"), "w", encoding="utf-8") as out:
                out.write(CONFIG + "".join(f"[node {node}]\ndata = {DATA}/{node}\n" for node in NODES))
        self.log_path = os.path.join(directory, "systemd.log")
        with open(self.log_path, "wb") as log:
            # pylint: disable-next=consider-using-with
            self.outer = subprocess.Popen(
                in_group(group, ["unshare", *NAMESPACES, "--fork", "--kill-child", "--mount-proc", BOOT, directory]),
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.init = None

    def wait_until_up(self):
        self.init = wait_for(self._find_init, 60, "the first process")
        wait_for(self.is_up, 60, "systemd up")

    def _find_init(self):
        with open(f"/proc/{self.outer.pid}/task/{self.outer.pid}/children", encoding="ascii") as children:
            return children.read().strip()

    def is_up(self):
        if self.outer.poll() is not None:
            with open(self.log_path, encoding="utf-8", errors="replace") as log:
                raise Problem(f"systemd has ended:\n{log.read()}")
        return self.run("systemctl", "is-active", "test.target", check=False) == "active"

    def ask(self, *command):
        """A command inside; its completed process."""
        return subprocess.run(["nsenter", "--target", self.init, "--mount", "--pid", "--net", "--cgroup",
                               *command], check=False, timeout=120, stdin=subprocess.DEVNULL,
                              env={**os.environ, "XDG_STATE_HOME": self.directory},  # hides a running `quorate dev`
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def run(self, *command, check=True):
        """The same; what it printed."""
        done = self.ask(*command)
        said = done.stdout.decode(errors="replace").strip()
        if check and done.returncode != 0:
            raise Problem(f"{' '.join(command)}: exit {done.returncode}: {said}")
        return said

    def show(self, unit, name):
        return self.run("systemctl", "show", "--property", name, "--value", unit)

    def main_pid(self, unit):
        return int(self.show(unit, "MainPID"))

    def signal(self, unit, number):
        self.run("kill", f"-{int(number)}", str(self.main_pid(unit)))

    def wait_anew(self, unit, pid):
        """Active again, as another process than `pid`."""
        wait_for(lambda: self.main_pid(unit) not in (0, pid) and self.show(unit, "ActiveState") == "active",
                 60, f"{unit} started anew")

    def close(self):
        self.outer.kill()  # and with it, by --kill-child, everything inside
        self.outer.wait(60)


@contextlib.contextmanager
def make(is_fresh=False):
    """`is_fresh`: with the configuration that an installation creates."""
    if os.geteuid() != 0 or not os.path.exists(SYSTEMD) or not shutil.which("nsenter"):
        raise Skip("needs root, systemd and nsenter")
    if subprocess.run(["unshare", *NAMESPACES, "--fork", "--mount-proc", "mount", "-t", "cgroup2", "none",
                       "/sys/fs/cgroup"], check=False, stderr=subprocess.DEVNULL).returncode:
        raise Skip("no cgroup2 of our own can be mounted here")
    with tempfile.TemporaryDirectory(prefix="quorate-", dir=scratch()) as directory, control_group() as group:
        with contextlib.closing(Machine(directory, group, is_fresh)) as machine:
            machine.wait_until_up()
            yield machine


def the_units_are_well_formed(machine):
    """systemd finds nothing to say about the units"""
    for unit in glob.glob(os.path.join(BUILD, "scripts/systemd/*.service")):
        name = os.path.basename(unit).replace("@", "@1")
        equal(machine.run("systemd-analyze", "verify", "--man=no", name), "", name)


def an_installation_keeps_the_configuration(machine):
    """`meson install` creates the example configuration, and replaces none that exists"""
    path = os.path.join(machine.directory, "installed/etc/quorate/quorate.ini")
    with open(path, "r+", encoding="utf-8") as config:
        check("[node 1]" in config.read(), "no example")
        config.write("# mine\n")
    subprocess.run([os.path.join(tap.SOURCE, "scripts/installed/first-configuration"), os.devnull], check=True, timeout=60,
                   env={**os.environ, "DESTDIR": os.path.join(machine.directory, "installed")}, stdout=subprocess.DEVNULL)
    with open(path, encoding="utf-8") as config:
        check(config.read().endswith("# mine\n"), "the configuration was replaced")


def devices_can_be_opened(machine):
    """No list of devices keeps a node from its network card"""
    equal((machine.show("quorated@1", "DeviceAllow"), machine.show("quorated@1", "DevicePolicy")), ("", "auto"),
          "devices that quorated may open")


def what_root_has_written_is_taken_over(machine):
    """A directory that root has written, as the units of earlier releases did, becomes the user's"""
    machine.run("sh", "-c", f"mkdir -p {DATA}/3; touch {DATA}/3/lock")
    machine.run("systemctl", "start", "quorated@3")
    equal(machine.run("stat", "--format", "%U", f"{DATA}/3/lock"), "quorate", "the owner")


def the_data_is_mounted_first(machine):
    """The daemons start when the file system is mounted that holds their data"""
    for node, unit in ((1, "quorated@1"), (2, "quorate-controld@2")):
        where = f"/var/lib/quorate/{node}"
        mount = f"var-lib-quorate-{node}.mount"
        machine.run("sh", "-c", f"printf '[Mount]\\nWhat=none\\nWhere={where}\\nType=tmpfs\\n' "
                    f">/run/systemd/system/{mount}; systemctl daemon-reload")
        equal(machine.show(mount, "ActiveState"), "inactive", mount)
        machine.run("systemctl", "start", unit)
        mounted = machine.show(mount, "ActiveState")
        machine.run("systemctl", "stop", unit)
        equal(mounted, "active", f"{mount} after the start of {unit}")


def what_is_temporary_is_waited_for(machine):
    """What stands in the way of a start is waited for, however often that takes"""
    units = ("quorated@1", "quorate-controld@1")
    directory = f"/proc/{machine.init}/root{DATA}"
    for unit in units:
        folder = f"/run/systemd/system/{unit}.service.d"
        machine.run("sh", "-c", f"mkdir -p {folder}; printf '[Service]\\nRestartSec=100ms\\n' >{folder}/soon.conf")
    machine.run("systemctl", "daemon-reload")
    with contextlib.ExitStack() as locks:
        for name in ("1", "1-control"):
            os.makedirs(f"{directory}/{name}", exist_ok=True)
            lock = locks.enter_context(open(f"{directory}/{name}/lock", "w", encoding="ascii"))
            owner = os.stat(directory)
            for path in (f"{directory}/{name}", lock.name):
                os.chown(path, owner.st_uid, owner.st_gid)
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        machine.run("systemctl", "start", "--no-block", *units)
        for unit in units:
            # By default five starts within ten seconds are the last.
            wait_for(lambda unit=unit: int(machine.show(unit, "NRestarts")) >= 6, 60, f"{unit} started again and again")
    for unit in units:
        wait_for(lambda unit=unit: machine.show(unit, "ActiveState") == "active", 60, f"{unit} active")


def both_daemons_start(machine):
    """`systemctl start` returns when nodes and control daemons serve"""
    machine.run("systemctl", "start", *(f"quorated@{node}" for node in NODES))
    machine.run("systemctl", "start", *(f"quorate-controld@{node}" for node in NODES))
    for node in NODES:
        equal(machine.show(f"quorated@{node}", "ActiveState"), "active", f"node {node}")
    wait_for(lambda: machine.ask("quorate", "status").returncode == 0, 60, "a healthy cluster")
    machine.run("sh", "-c", "seq 1000 | quorate append demo")
    pid = machine.main_pid("quorate-controld@1")
    machine.run("systemctl", "reload", "quorate-controld@1")
    machine.run("quorate", "log", "create", "events")
    equal(machine.main_pid("quorate-controld@1"), pid, "the daemon after a reload")


def an_older_copy_is_noticed(machine):
    """A confined node keeps its witness outside the data disk, and notices an older copy"""
    machine.run("sh", "-ec", f"""systemctl stop quorated@3; cp -a {DATA}/3 {DATA}/3.old
        systemctl start quorated@3; systemctl stop quorated@3; rm -r {DATA}/3; mv {DATA}/3.old {DATA}/3
        systemctl start quorated@3""")
    equal(machine.run("sh", "-c", f"stat --format '%U %s' {DATA}-witness/*.witness-3"), "quorate 8192", "the rows of the disk and of its copy")
    wait_for(lambda: machine.ask("quorate", "status").returncode == 0, 60, "a healthy cluster")


def none_of_them_is_root(machine):
    """The daemons run as their own user, who has the key; a node has no capability, and root finds its socket"""
    user = machine.run("id", "-u", "quorate")
    for unit, capabilities in (("quorated@1", 0), ("quorate-controld@1", 1 << CAP_NET_BIND_SERVICE)):
        lines = machine.run("cat", f"/proc/{machine.main_pid(unit)}/status").splitlines()
        status = {name: value.split() for name, _, value in (line.partition(":") for line in lines)}
        equal((status["Uid"], int(status["CapPrm"][0], 16), status["NoNewPrivs"], status["Seccomp"]),
              ([user] * 4, capabilities, ["1"], ["2"]), unit)
    equal(machine.run("stat", "--format", "%U %a", "/etc/quorate/cluster.key"), "quorate 600", "the key file")
    machine.run("quorate", "link", "up", "--node", "1", "--peer", "2")
    machine.run("env", "QUORATE_SECURITY_KEY=/nonexistent", "quorate", "read", "demo")  # by the local credential


def the_drop_in_adds_capabilities(machine):
    """device.conf adds what XDP and vfio need, and the node drops that, too"""
    folder = "/run/systemd/system/quorated@2.service.d"
    machine.run("sh", "-c", f"mkdir {folder}; cp /usr/local/share/quorate/device.conf {folder}; systemctl daemon-reload")
    machine.run("systemctl", "restart", "quorated@2")
    check({"cap_net_raw", "cap_sys_admin"} <= set(machine.show("quorated@2", "AmbientCapabilities").split()), "not added")
    equal(machine.run("grep", "CapPrm", f"/proc/{machine.main_pid('quorated@2')}/status").split()[1], "0" * 16, "left")


def who_dies_is_started_again(machine):
    """A daemon that is killed is started again, and nothing is lost"""
    for unit in ("quorated@2", "quorate-controld@2"):
        pid = machine.main_pid(unit)
        machine.signal(unit, signal.SIGKILL)
        machine.wait_anew(unit, pid)
    equal(machine.run("quorate", "read", "demo", "--from", "999"), "1000", "the last record")


def who_hangs_is_replaced(machine):
    """A daemon that hangs is ended by the watchdog, and started again"""
    for unit in ("quorated", "quorate-controld"):
        folder = f"/run/systemd/system/{unit}@3.service.d"
        # As short as it can be without a busy machine taking for a hang what is none.
        machine.run("sh", "-c", f"mkdir -p {folder}; printf '[Service]\\nWatchdogSec=8\\n' >{folder}/soon.conf")
    machine.run("systemctl", "daemon-reload")
    pids = {}
    for unit in ("quorated@3", "quorate-controld@3"):
        machine.run("systemctl", "restart", unit)
        pids[unit] = machine.main_pid(unit)
    for unit in pids:
        machine.signal(unit, signal.SIGSTOP)
    for unit, pid in pids.items():
        machine.wait_anew(unit, pid)
        check(int(machine.show(unit, "NRestarts")) >= 1, f"{unit}: no restart was counted")


def a_wrong_configuration_is_not_tried_for_ever(machine):
    """A wrong configuration ends the start once, with the reason"""
    machine.run("sh", "-c", "echo '[nonsense]' >>/etc/quorate/quorate.ini")
    for unit in ("quorated@1", "quorate-controld@1"):
        machine.run("systemctl", "restart", unit, check=False)
        equal((machine.show(unit, "ActiveState"), machine.show(unit, "NRestarts")), ("failed", "0"), unit)
        equal(machine.show(unit, "ExecMainStatus"), "2", f"exit status of {unit}")


def they_stop_in_order(machine):
    """`systemctl stop` ends them in order"""
    for unit in ("quorate-controld@2", "quorated@2"):
        machine.run("systemctl", "stop", unit)
        equal((machine.show(unit, "Result"), machine.show(unit, "ExecMainStatus")), ("success", "0"), unit)


if __name__ == "__main__":
    tap.run([the_units_are_well_formed, an_installation_keeps_the_configuration, devices_can_be_opened,
             what_root_has_written_is_taken_over,
             the_data_is_mounted_first, what_is_temporary_is_waited_for, both_daemons_start, none_of_them_is_root,
             an_older_copy_is_noticed, the_drop_in_adds_capabilities, who_dies_is_started_again, who_hangs_is_replaced,
             a_wrong_configuration_is_not_tried_for_ever, they_stop_in_order], make)
