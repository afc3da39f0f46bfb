"""What scripts/demo runs: appends records, kills the leader in the middle, and checks everything."""

import argparse
import contextlib
import glob
import json
import os
import secrets
import subprocess
import sys
import threading
import time
from typing import IO

import cluster
from cluster import Problem

RECORD_BYTES = 64
BURST_S = 0.001  # records are handed over so often
KILL_AT = 0.3  # of the records
ACCOUNTS = ("checking", "savings")
OPENING = 1000  # in each account
TRANSFERS = 200  # at least, before each kill
LOGS = ("demo", "files", "bench", *ACCOUNTS)
SETTINGS = {"security": {}, "control": {"nodes": "1,2,3"},
            "log moved": {"replicas": "1", "standby": "2,3"}}


def parse():
    parser = argparse.ArgumentParser(prog="scripts/demo", description=__doc__)
    parser.add_argument("--json", action="store_true", help="print one JSON object")
    parser.add_argument("--records", type=int, default=1000000, help="default: 1000000")
    parser.add_argument("--rate", type=int, default=100000, help="records a second; default: 100000")
    parser.add_argument("--engine", choices=("raft", "paxos"), default="raft", help="of the logs; default: raft")
    parser.add_argument("--dir", help="data directory; default: a temporary one below /var/tmp")
    parser.add_argument("--keep", action="store_true", help="keep the data directory")
    parser.add_argument("--stay", action="store_true",
                        help="keep running until Ctrl-C, so that you can open the page")
    parser.add_argument("--build", required=True, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.records < 1:
        parser.error("--records must be at least 1")
    if arguments.rate < 1:
        parser.error("--rate must be at least 1")
    if arguments.dir and os.path.isdir(arguments.dir) and os.listdir(arguments.dir):
        parser.error(f"--dir {arguments.dir} is not empty: name another directory")
    return arguments


class Demo:
    def __init__(self, arguments):
        self.arguments = arguments
        self.quiet = arguments.json
        self.result = {}

    def say(self, text):
        if not self.quiet:
            print(text, flush=True)

    # ---- the records ----

    def write_records(self, path):
        tail = "quorate keeps what it acknowledged, durable at a quorum. "
        with open(path, "w", encoding="ascii") as out:
            for number in range(self.arguments.records):
                line = f"{number:012d} {tail}"
                out.write(line[:RECORD_BYTES].ljust(RECORD_BYTES, ".") + "\n")

    def feed(self, path: str, pipe: IO[bytes]) -> None:
        """Each record when it is due. All at once, they would only wait for each other."""
        began = time.monotonic()
        fed = 0
        # If the other end is gone, its exit code tells.
        with contextlib.suppress(BrokenPipeError), open(path, "rb") as source, pipe:
            while fed < self.arguments.records:
                due = 1 + int((time.monotonic() - began) * self.arguments.rate)
                pipe.write(source.read((due - fed) * (RECORD_BYTES + 1)))
                pipe.flush()
                fed = due
                time.sleep(BURST_S)

    @staticmethod
    def compare(sent_path, read_path, acked):
        """How many acknowledged records are lost, doubled, or out of order in what was read."""
        seen = set()
        lost = duplicated = reordered = highest = 0
        with open(sent_path, "rb") as sent, open(read_path, "rb") as got:
            known = {line: number for number, line in enumerate(sent)}
            for line in got:
                number = known.get(line)
                if number is None:
                    raise Problem(f"a record was read that no producer appended: {line!r}")
                duplicated += number in seen
                reordered += number < highest
                highest = max(highest, number)
                seen.add(number)
        lost = sum(1 for number in range(acked) if number not in seen)
        return lost, duplicated, reordered

    # ---- the story ----

    def append_with_a_crash(self, nodes, path):
        records = self.arguments.records
        progress = None if sys.stderr.isatty() and not self.quiet else subprocess.DEVNULL
        seconds = records / self.arguments.rate
        reading, writing = os.pipe()
        append = nodes.popen("append", "demo", "-o", "json", stdin=reading,
                             stdout=subprocess.PIPE, stderr=progress)
        os.close(reading)
        threading.Thread(target=self.feed, args=(path, os.fdopen(writing, "wb")), daemon=True).start()
        try:
            time.sleep(seconds * KILL_AT)  # asking all the while would take CPU from the nodes
            cluster.wait_for(lambda: nodes.end() >= records * KILL_AT or
                             append.poll() is not None, 60, "the first records")
            leader = nodes.leader()
            nodes.kill(leader)
            self.say(f"kill -9        node {leader}, the leader, at {nodes.end():,} records")
            self.result["killed_while_appending"] = append.poll() is None
            time.sleep(0.5)  # it is away for a while, then it comes back
            nodes.start(leader)
            self.say(f"restart        node {leader}")
            output, _ = append.communicate(timeout=seconds + 60)
        finally:
            if append.poll() is None:
                append.kill()
                append.wait()
        if append.returncode != 0:
            raise Problem(f"quorate append: exit {append.returncode}")
        return json.loads(output)

    def a_real_file(self, nodes):
        """A log of this machine goes in and comes out byte-identical."""
        logs = [path for path in glob.glob("/var/log/*.log") if os.access(path, os.R_OK)]
        path = max([*logs, __file__], key=os.path.getsize)
        with open(path, "rb") as source:
            wanted = source.read(16 << 20)
        nodes.quorate("append", "files", "--raw", input=wanted)
        got = nodes.quorate("read", "files", "--raw", "--from", "start").stdout
        self.say(f"a real file    {path}, {len(wanted):,} bytes: " +
                 ("identical" if got == wanted else "DIFFERENT"))
        return got == wanted

    def money(self, nodes: cluster.Cluster) -> bool:
        """Transactions move money between two logs. No control daemon runs yet."""
        scripts = os.path.dirname(os.path.abspath(__file__))
        dots = os.path.join(nodes.directory, "commits.txt")
        environment = {**os.environ, "PYTHONPATH": f"{scripts}/../dataplane/client/python",
                       "QUORATE_LIBRARY": f"{nodes.build}/dataplane/client/libquorate.so.0"}
        for log in ACCOUNTS:
            nodes.quorate("append", log, input=b"%d\n" % OPENING)

        def wait_for_more() -> None:
            goal = os.path.getsize(dots) + TRANSFERS
            cluster.wait_for(lambda: os.path.getsize(dots) >= goal, 60, "transfers of money")

        with open(dots, "wb") as out:
            teller = nodes.popen_other(sys.executable, f"{scripts}/demo_teller.py", nodes.endpoints(),
                                       nodes.name, nodes.key_file, stdout=out, env=environment)
        try:
            wait_for_more()
            nodes.kill(leader := nodes.leader(ACCOUNTS[0]))
            wait_for_more()
        finally:
            teller.kill()
            teller.wait()
        nodes.start(leader)
        books = [[int(line) for line in nodes.quorate("read", log).stdout.split()] for log in ACCOUNTS]
        total = sum(map(sum, books))
        holds = total == 2 * OPENING and len(books[0]) == len(books[1]) > os.path.getsize(dots)
        self.say(f"transactions   {len(books[0]) - 1:,} transfers between two logs, kill -9 of node {leader}, "
                 f"their leader, and of the client\n               {sum(books[0]):,} + {sum(books[1]):,} = "
                 f"{total:,}: " + ("the total holds" if holds else "TRANSFERS ARE TORN OR LOST"))
        return holds

    def other_members(self, nodes):
        """A log moves from node 1 to nodes 2 and 3 while it is appended to."""
        records = 20000
        text = b"".join(b"record %d of a log that moves\n" % number for number in range(records))
        half = len(text) // 2
        append = nodes.popen("append", "moved", "-o", "json", stdin=subprocess.PIPE,
                             stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        try:
            append.stdin.write(text[:half])
            append.stdin.flush()
            nodes.quorate("member", "add", "moved", "2", "3", "--kept-up", "1")
            nodes.quorate("member", "remove", "moved", "1", "--yes")
            output, _ = append.communicate(text[half:], timeout=60)
        finally:
            if append.poll() is None:
                append.kill()
                append.wait()
        nodes.quorate("member", "add", "moved", "1", "--kept-up", "1")  # it comes back
        got = nodes.quorate("read", "moved", "--from", "start").stdout
        whole = append.returncode == 0 and got == text
        self.say("other members  log moved: from node 1 to nodes 2 and 3 while it was appended to, " +
                 (f"{json.loads(output)['records']:,} records identical" if whole else "NOT WHOLE"))
        return whole

    def made_log(self, nodes, daemons):
        """A log that is created while the cluster runs, through a control daemon."""
        daemons.start()
        self.say(f"control        daemons beside the nodes, page at http://{daemons.address(1)}/")
        nodes.quorate("log", "create", "made")
        text = b"".join(b"record %d of a log that was made just now\n" % n for n in range(1000))
        nodes.quorate("append", "made", input=text)
        whole = nodes.quorate("read", "made").stdout == text
        self.say("a new log      created while the cluster runs: " +
                 ("1,000 records identical" if whole else "NOT WHOLE"))
        return whole

    def limited_client(self, nodes: cluster.Cluster) -> bool:
        """A program with a role appends to its own log, and to no other."""
        path = os.path.join(nodes.directory, "shop.credentials")
        nodes.quorate("role", "create", "shop", "--append", "made")
        nodes.quorate("client", "create", "shop", "--role", "shop", "--write", path)
        nodes.quorate("--credentials", path, "append", "made", input=b"an order\n")
        other = nodes.quorate("--credentials", path, "append", "demo", input=b"an order\n",
                              check=False)
        refused = other.returncode != 0 and nodes.end() == self.arguments.records
        self.say("a client       may append to one log; another one " +
                 ("refused it" if refused else "TOOK ITS RECORD"))
        return refused

    def stay(self, nodes, daemons):
        """Until Ctrl-C, under a small load."""
        nodes.start()
        daemons.start()
        password = secrets.token_urlsafe(12)
        nodes.quorate("user", "create", "demo", "--role", "admin", "--password-file", "-",
                      input=password.encode())
        load = nodes.popen_other(nodes.binary("quorate-bench"), "--config", nodes.config, "--log",
                                 "bench", "--rate", "2000", "--seconds", "86400",
                                 stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        print(f"\nThe cluster keeps running: http://{daemons.address(1)}/   "
              f"{nodes.binary('quorate')} --config {nodes.config} status\n"
              f"Log in there as demo, with the password {password}\nCtrl-C ends it.", flush=True)
        try:
            load.wait()
        except KeyboardInterrupt:
            print()
        finally:
            load.kill()
            load.wait()

    def run(self, nodes, daemons):
        sent = os.path.join(nodes.directory, "sent.txt")
        read = os.path.join(nodes.directory, "read.txt")
        self.write_records(sent)
        nodes.start()
        nodes.wait_rules(self.arguments.engine)
        self.say(f"three nodes    up and secured, node {nodes.leader()} leads with {self.arguments.engine.title()}; data in {nodes.directory}")

        summary = self.append_with_a_crash(nodes, sent)
        acked = summary["records"]
        self.say(f"appended       {acked:,} records of {RECORD_BYTES} B acknowledged "
                 f"in {summary['seconds']:.2f} s")
        with open(read, "wb") as out:
            nodes.quorate("read", "demo", "--from", "start", stdout=out)
        lost, duplicated, reordered = self.compare(sent, read, acked)
        same_file = self.a_real_file(nodes)
        total_holds = self.money(nodes)
        moved = self.other_members(nodes)
        made = self.made_log(nodes, daemons)
        refused = self.limited_client(nodes)
        alone = self.measure(nodes)
        for log in (*LOGS, "moved"):
            nodes.wait_converged(log)
        statuses = [*(daemons.stop(node) for node in nodes.nodes), *nodes.stop()]
        identical, said = nodes.replicas_identical()
        if not identical:
            self.say(said)
        self.result |= {
            "engine": self.arguments.engine,
            "acked": acked,
            "lost": lost,
            "duplicated": duplicated,
            "reordered": reordered,
            "replicas_identical": identical,
            "file_identical": same_file,
            "total_holds": total_holds,
            "moved": moved,
            "made": made,
            "refused": refused,
            "failover_ms": round(summary["longest_gap_us"] / 1000, 1),
            "rate": self.arguments.rate,
            "throughput_per_s": round(acked / summary["seconds"]),
            "latency_us": summary["latency_us"],
            "latency_alone_us": {key: alone["latency_us"][key] for key in ("p50", "p99")},
            "device": alone["device"],
            "clean_stop": all(status == 0 for status in statuses),
        }

    def measure(self, nodes):
        """The disk, and appends one at a time on the cluster that has just been through it all."""
        done = subprocess.run([nodes.binary("quorate-bench"), "--config", nodes.config, "--log",
                               "bench", "--inflight", "1", "--seconds", "2", "--dir",
                               nodes.directory, "-o", "json"],
                              stdout=subprocess.PIPE, check=False, timeout=60)
        if done.returncode != 0:
            raise Problem(f"quorate-bench: exit {done.returncode}")
        return json.loads(done.stdout)

    def good(self):
        bad = ("lost", "duplicated", "reordered")
        good = ("replicas_identical", "file_identical", "total_holds", "moved", "made", "refused", "clean_stop")
        return (all(self.result[key] == 0 for key in bad) and
                all(self.result[key] for key in good) and
                self.result["acked"] == self.arguments.records)

    def report(self):
        if self.arguments.json:
            print(json.dumps(self.result))
            return
        result = self.result
        rows = [
            ("acknowledged", f"{result['acked']:,}"),
            ("lost", result["lost"]),
            ("duplicated", result["duplicated"]),
            ("reordered", result["reordered"]),
            ("replicas identical", "yes" if result["replicas_identical"] else "NO"),
            ("file identical", "yes" if result["file_identical"] else "NO"),
            ("money moved between logs, total holds", "yes" if result["total_holds"] else "NO"),
            ("log moved to other nodes, intact", "yes" if result["moved"] else "NO"),
            ("log created while running, intact", "yes" if result["made"] else "NO"),
            ("longest wait for an answer (failover)", f"{result['failover_ms']} ms"),
            ("a steady load, failover included", f"{result['throughput_per_s']:,} records/s"),
            ("latency p50 / p99 under this load",
             f"{result['latency_us']['p50']:.0f} / {result['latency_us']['p99']:.0f} µs"),
            ("latency p50 / p99, one record in flight",
             f"{result['latency_alone_us']['p50']:.0f} / {result['latency_alone_us']['p99']:.0f} µs"),
            ("the disk alone: 2 of 3 parallel 4 KiB writes, p50",
             f"{result['device']['quorum_write_4k_us_p50']:.0f} µs"),
        ]
        width = max(len(label) for label, _ in rows)
        print()
        for label, value in rows:
            print(f"  {label:<{width}}  {value:>20}")
        print("\n" + ("Nothing was lost." if self.good() else "SOMETHING IS WRONG: see above."))


def main():
    arguments = parse()
    demo = Demo(arguments)
    try:
        with cluster.Cluster(arguments.build, arguments.dir, logs=(*LOGS, "moved"),
                             settings=SETTINGS, keep=arguments.keep, engine=arguments.engine) as nodes, \
                cluster.Daemons(nodes) as daemons:
            demo.run(nodes, daemons)
            demo.report()
            if arguments.stay:
                demo.stay(nodes, daemons)
    except (Problem, subprocess.TimeoutExpired) as problem:
        print(f"demo: {problem}", file=sys.stderr)
        return 1
    return 0 if demo.good() else 1


if __name__ == "__main__":
    sys.exit(main())
