#!/usr/bin/env python3
"""A new operator: makes a log, grows a cluster, replaces a dead node and takes one out of service,
with real processes and nothing but what `quorate --help` says.

The operator knows what is wanted, finds the command in the help, and gives it as the example there
has it, word by word. So an example that does not work fails here, as does a command that the help
does not tell of, or a refusal without a next step.
"""

import json
import os
import re
import shlex
import shutil
import signal
import subprocess

import tap
from cluster import wait_for
from controld import Daemons
from tap import check, equal

PATIENCE_S = 60
LOG = "events"  # as the examples call a log of the configuration; they make one called "orders"


class Operator:
    """Somebody at a shell beside the cluster, who has never seen it."""

    def __init__(self, nodes):
        self.nodes = nodes
        self.environment = {**os.environ, "QUORATE_CONFIG": nodes.config, "XDG_CONFIG_HOME": nodes.directory}
        self.help = self.run("help").stdout

    def run(self, *words, code=0, **options):
        done = subprocess.run([self.nodes.binary("quorate"), *words], stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, check=False, text=True,
                              env=self.environment, timeout=PATIENCE_S, **options)
        equal(done.returncode, code, f"exit code of 'quorate {' '.join(words)}', which said "
              f"{done.stdout}{done.stderr}")
        return done

    def example(self, noun, verb):
        """The words of the first example that changes something, found as a person finds it: the help lists
        the noun with its verbs, and the command's help has examples."""
        line = next((line for line in self.help.replace(",\n", ",").splitlines() if line.startswith(f"  {noun} ")), "")
        check(verb in line, f"the help does not tell of '{noun} {verb}': {self.help}")
        text = self.run("help", noun, verb).stdout
        examples = re.findall(rf"^  quorate ({noun} {verb}.*)$", text, re.MULTILINE)
        check(examples, f"no example in {text}")
        return shlex.split(next(example for example in examples if "--dry-run" not in example))

    def listed(self, *words):
        return json.loads(self.run(*words, "-o", "json").stdout)

    def voters(self, log):
        """Of each partition."""
        return [{member["node"] for member in view["members"] if member["role"] == "voter"}
                for view in self.listed("member", "list", log)]

    def node(self, number):
        return next(node for node in self.listed("node", "list") if node["node"] == number)


def makes_a_log(world):
    """makes a log while the cluster runs, writes to it and reads it"""
    _, _, operator = world
    operator.run(*operator.example("log", "create"))
    check("orders" in operator.run("log", "list").stdout, "the new log is not listed")
    done = subprocess.run([operator.nodes.binary("quorate"), "append", "orders", "-p", "0"], input=b"one\ntwo\n",
                          env=operator.environment, stderr=subprocess.PIPE, check=False, timeout=PATIENCE_S)
    equal(done.returncode, 0, f"exit code of append, which said {done.stderr}")
    equal(operator.run("read", "orders", "-p", "0").stdout, "one\ntwo\n", "what was read")


def measures(world):
    """measures a log of the running cluster by its name alone"""
    _, _, operator = world
    operator.run("log", "create", "measured")
    said = json.loads(operator.run("bench", "--log", "measured", "--seconds", "0.2", "--warmup", "0", "--inflight", "1",
                                   "-o", "json").stdout)
    check(said["acked_total"] > 0, f"no record was acknowledged: {said}")
    operator.run("log", "delete", "measured", "--yes")


def grows(world):
    """grows a log by a node: sees first what that means"""
    _, _, operator = world
    words = operator.example("member", "add")
    before = operator.voters(LOG)
    operator.run(*words, "--dry-run")
    equal(operator.voters(LOG), before, "voters after a dry run")
    operator.run(*words)
    equal(operator.voters(LOG), [{1, 2, 3, 4}], "voters")


def sees_where_it_is(world):
    """sees which nodes a log is on whose partitions are spread over all of them"""
    _, _, operator = world
    operator.run("log", "create", "wide", "--partitions", "5")
    equal([log["nodes"] for log in operator.listed("log", "list") if log["log"] == "wide"], [[1, 2, 3, 4, 5]],
          "where it is")
    operator.run("log", "delete", "wide", "--yes")


def grows_what_it_made(world):
    """grows a log that was made while the cluster runs from one replica to three, and takes one away"""
    _, _, operator = world
    operator.run("log", "create", "small", "--nodes", "1")
    operator.run("member", "add", "small", "2", "3", "--dry-run")
    equal(operator.voters("small"), [{1}], "voters after a dry run")
    said = operator.run("member", "add", "small", "2", "3").stderr
    check("filling nodes 2,3" in said and "bytes;" not in said, f"its progress is shown as {said}")
    equal(operator.voters("small"), [{1, 2, 3}], "voters")
    said = operator.run("member", "replace", "small", "2", "3", code=1).stderr
    check("votes already" in said, f"a replacement by a voter is refused with {said}")
    operator.run("member", "replace", "small", "2", "4")
    operator.run("member", "remove", "small", "4", "--yes")
    equal(operator.voters("small"), [{1, 3}], "voters")
    operator.run("log", "delete", "small", "--yes")
    # The nodes remove the log after the command has returned, and the next test needs a healthy cluster.
    wait_for(lambda: operator.nodes.group("small") is None and operator.nodes.status().get("healthy"), PATIENCE_S, "the log is removed")


def knows_the_page_only(world):
    """knows nothing but the address of the page: that suffices, also to keep the cluster by name"""
    _, daemons, operator = world
    page = f"http://{daemons.address(1)}/"
    stranger = Operator(operator.nodes)
    del stranger.environment["QUORATE_CONFIG"]
    place = {"cwd": operator.nodes.directory + "/run"}  # no quorate.ini is there
    said = stranger.run("status", code=2, **place).stderr
    check("--api" in said, f"no next step in {said}")
    check("healthy" in stranger.run("status", "--api", page, **place).stdout, "no status")
    stranger.run("context", "add", "play", "--api", page, **place)
    equal(stranger.run("read", "orders", "-p", "0", **place).stdout, "one\ntwo\n", "what was read")
    stranger.run("context", "remove", "play", **place)


def has_an_old_configuration(world):
    """has the configuration of a cluster that was at these addresses before: changes nothing in this one"""
    nodes, _, operator = world
    old = os.path.join(nodes.directory, "old.ini")
    with open(nodes.config, encoding="utf-8") as config, open(old, "w", encoding="utf-8") as out:
        out.write(config.read().replace(f"name = {nodes.name}\n", "name = before\n"))
    said = operator.run("log", "create", "lost", "--config", old, code=1).stderr
    check(f"of cluster '{nodes.name}'" in said and "--api" in said, f"it is refused with {said}")
    check("lost" not in operator.run("log", "list").stdout, "it was made all the same")


def trusts_an_authority(world):
    """trusts a private authority once it is named, and keeps that with the cluster's name"""
    nodes, daemons, operator = world
    if not shutil.which("openssl"):
        raise tap.Skip("openssl is not installed")
    files = [os.path.join(nodes.directory, name) for name in ("certificate.pem", "key.pem")]
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1",
                    "-nodes", "-days", "2", "-subj", "/CN=quorate test", "-addext", "subjectAltName=IP:127.0.0.1",
                    "-out", files[0], "-keyout", files[1]], check=True, capture_output=True, timeout=PATIENCE_S)
    page = daemons.address(5)
    daemons.kill(5)
    daemons.flags = ("--certificate", files[0], "--key", files[1])
    daemons.start(5)
    stranger = Operator(nodes)
    del stranger.environment["QUORATE_CONFIG"]
    place = {"cwd": nodes.directory + "/run"}
    said = stranger.run("status", "--api", f"https://{page}/", code=1, **place).stderr
    check("--ca FILE" in said, f"no next step in {said}")
    said = stranger.run("status", "--api", f"https://{page}/", "--ca", nodes.config, code=1, **place).stderr
    check("--ca" in said and "PEM" in said, f"a file without certificates: {said}")
    stranger.run("context", "add", "safe", "--api", page, "--ca", files[0], **place)
    check("healthy" in stranger.run("status", **place).stdout, "no status")
    check("events" in stranger.run("log", "list", **place).stdout, "no logs")
    stranger.run("operation", "list", **place)  # by HTTPS
    stranger.run("context", "remove", "safe", **place)


def replaces(world):
    """replaces a machine that is gone for good"""
    nodes, daemons, operator = world
    nodes.kill(3)
    daemons.kill(3)
    operator.run("status", code=3)
    operator.run(*operator.example("member", "replace"))
    equal(operator.voters(LOG), [{1, 2, 4, 5}], "voters")


def drains(world):
    """takes a node out of service, restarts it, and puts it back"""
    nodes, daemons, operator = world
    nodes.start(3)
    daemons.start(3)
    wait_for(lambda: operator.node(3)["state"] == "up", PATIENCE_S, "node 3 up")
    operator.run(*operator.example("node", "drain"))
    drained = operator.node(3)
    equal((drained["draining"], drained["leads"]), (True, 0), "draining, and what it leads")
    for voters in operator.voters("orders"):
        check(3 not in voters and len(voters) == 3, f"voters of 'orders' are {voters}")
    equal(nodes.stop(3), [0], "exit code of its quorated")
    equal(operator.run("read", "orders", "-p", "0").stdout, "one\ntwo\n", "what was read meanwhile")
    nodes.start(3)
    operator.run(*operator.example("node", "resume"))
    equal(operator.node(3)["draining"], False, "draining")


def looks_back(world):
    """finds in the events what was done, and by whom"""
    _, _, operator = world
    check("events" in operator.help, "the help does not tell of events")
    events = [json.loads(line) for line in operator.run("events", "-o", "json").stdout.splitlines()]
    types = [event["type"] for event in events]
    for wanted in ("log.create", "node.drain", "node.resume"):
        check(wanted in types, f"no {wanted} among {types}")
    check(all(event["by"] for event in events), "nobody did it")


def follows(world):
    """sees new events as they come"""
    _, _, operator = world
    with subprocess.Popen([operator.nodes.binary("quorate"), "events", "--follow"], env=operator.environment,
                          stdout=subprocess.PIPE, text=True) as follower:
        try:
            follower.stdout.readline()
            operator.run("log", "alter", "orders", "--retention-bytes", "20G", "--yes")
            check(any("20G" in line or "21474836480" in line for line in follower.stdout), "no such event")
        finally:
            follower.send_signal(signal.SIGINT)
            follower.stdout.close()


def deletes(world):
    """does not delete a log by mistake"""
    _, _, operator = world
    words = operator.example("log", "delete")
    said = operator.run(*words, code=2).stderr
    check("--yes" in said, f"no next step in {said}")
    operator.run(*words, "--yes")
    wait_for(lambda: "orders" not in operator.run("log", "list").stdout, PATIENCE_S, "it is gone")


class World:
    """A cluster of five, of which the log's members are three, with a control daemon each."""

    def __enter__(self):
        self.nodes = tap.small_cluster(nodes=5, logs=(LOG,), settings={
            "control": {"nodes": "1,2,3"}, f"log {LOG}": {"replicas": "1,2,3", "standby": "4,5"}})
        self.daemons = Daemons(self.nodes)
        try:
            self.nodes.start()
            self.nodes.leader(LOG)
            self.daemons.start()
        except BaseException:
            self.__exit__()
            raise
        return self.nodes, self.daemons, Operator(self.nodes)

    def __exit__(self, *_):
        self.daemons.close()
        self.nodes.close()


if __name__ == "__main__":
    tap.run([makes_a_log, measures, grows, sees_where_it_is, grows_what_it_made, knows_the_page_only,
             has_an_old_configuration, trusts_an_authority, replaces, drains, looks_back, follows, deletes], World)
