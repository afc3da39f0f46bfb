#!/usr/bin/env python3
"""What the control daemons tell a real Prometheus of three nodes under a small load: it takes every page,
every question of the dashboard has an answer, every alert rule can be evaluated."""

import contextlib
import glob
import json
import os
import re
import shutil
import socket
import subprocess
import threading
import urllib.error
import urllib.parse
import urllib.request

import tap
import services
import traffic
from cluster import Ports, Problem, mortal, wait_for
from controld import Daemons
from tap import SOURCE, check, diag, equal

OPERATIONS = os.path.join(SOURCE, "docs/operations")
RECORDS_PER_S = 500
MANY = {"segment": "1M", "stride": "256K", "window": "512K", "entry_max": "64K", "record_max": "64K",
        "write_max": "64K", "segments_ahead": "1", "sessions": "16"}
NOTHING_YET = "device_read"  # nobody reads old records here: its quantiles are no numbers
VARIABLES = {"$__rate_interval": "10s", "$cluster": ".*", "$node": ".*", "$log": ".*", "$service": ".*"}


class Prometheus:
    """A server of our own that asks the daemons once a second, in the cluster's directory."""

    def __init__(self, directory, targets):
        self.ports = Ports()
        self.address = f"127.0.0.1:{self.ports.tcp}"
        self.log_path = os.path.join(directory, "prometheus.log")
        config = os.path.join(directory, "prometheus.json")  # JSON is YAML
        with open(config, "w", encoding="utf-8") as out:
            json.dump({"global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
                       "rule_files": [os.path.join(OPERATIONS, "alerts.yml")],
                       "scrape_configs": [{"job_name": "quorate",
                                           "static_configs": [{"targets": targets}]}]}, out)
        with open(self.log_path, "wb") as log:
            # pylint: disable-next=consider-using-with
            self.process = subprocess.Popen(
                mortal(["prometheus", f"--config.file={config}", f"--web.listen-address={self.address}",
                        f"--storage.tsdb.path={directory}/prometheus"]), stdout=log, stderr=log)

    def ask(self, path, **parameters):
        """The data of an answer; a Problem with what it says when it is an error."""
        url = f"http://{self.address}/api/v1/{path}?{urllib.parse.urlencode(parameters, doseq=True)}"
        try:
            with urllib.request.urlopen(url, timeout=60) as answer:
                return json.load(answer)["data"]
        except urllib.error.HTTPError as error:
            raise Problem(f"{parameters}: {error.read().decode()}") from None

    def query(self, expression):
        return self.ask("query", query=expression)["result"]

    def value(self, expression):
        """Of the only series; None: there is none."""
        result = self.query(expression)
        return float(result[0]["value"][1]) if result else None

    def is_ready(self):
        if self.process.poll() is not None:
            with open(self.log_path, encoding="utf-8") as log:
                raise Problem(f"prometheus has ended:\n{log.read()}")
        try:
            urllib.request.urlopen(f"http://{self.address}/-/ready", timeout=60).close()
        except OSError:
            return False
        return len(self.query("rate(quorate_core_polls_total[10s])")) == 3

    def close(self):
        self.process.kill()
        self.process.wait(60)
        self.ports.close()


class Scene:
    def __init__(self, nodes, daemons, prometheus):
        self.nodes = nodes
        self.daemons = daemons
        self.prometheus = prometheus

    def page(self, node, accept="text/plain"):
        request = urllib.request.Request(f"http://{self.daemons.address(node)}/metrics",
                                         headers={"Accept": accept})
        with urllib.request.urlopen(request, timeout=60) as answer:
            return answer.headers["Content-Type"], answer.read().decode()


@contextlib.contextmanager
def calls(daemons):
    """A service that gets five calls a second through daemon 1."""
    def call():
        for _ in range(5 * 600):
            daemons.api(1).send("get", "/v1/services/orders/call/")
            if done.wait(0.2):
                break

    done = threading.Event()
    with services.Upstream() as upstream:
        daemons.wait_ready()
        services.register(daemons.api(1), "orders", "a", upstream.port)
        thread = threading.Thread(target=call)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()


@contextlib.contextmanager
def make():
    with tap.small_cluster({"control": {"nodes": "1,2,3"}}) as nodes, Daemons(nodes) as daemons:
        nodes.start()
        nodes.leader()
        daemons.start()
        prometheus = Prometheus(nodes.directory, [daemons.address(node) for node in nodes.nodes])
        with contextlib.closing(prometheus), traffic.Stream(nodes, "load", rate=RECORDS_PER_S) as load, \
                calls(daemons):
            wait_for(prometheus.is_ready, 60, "Prometheus has asked all daemons")
            nodes.wait_progress()
            yield Scene(nodes, daemons, prometheus)
            load.abort()


def the_pages_are_well_formed(scene):
    """promtool finds nothing to mend in the pages; OpenMetrics is given to whoever accepts it"""
    for node in scene.nodes.nodes:
        kind, page = scene.page(node)
        equal(kind, "text/plain; version=0.0.4; charset=utf-8", "content type")
        done = subprocess.run(["promtool", "check", "metrics"], input=page.encode(), check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        equal((done.returncode, done.stdout), (0, b""), "promtool check metrics")
    kind, page = scene.page(1, "application/openmetrics-text; version=1.0.0")
    equal(kind, "application/openmetrics-text; version=1.0.0; charset=utf-8", "content type")
    check(page.endswith("\n# EOF\n"), "no end of the page")


def who_asks_often_is_given_the_same(scene):
    """Two pages within a second are one, but for services: however many ask, quorated is asked once"""
    def shared():
        return scene.page(2)[1].partition("# HELP quorate_registry_")[0]

    wait_for(lambda: shared() == shared(), 60, "the same page twice")


def each_family_is_described(scene):
    """metrics.md describes what is on the page, and nothing else"""
    with open(os.path.join(SOURCE, "docs/reference/metrics.md"), encoding="utf-8") as text:
        first_cells = re.findall(r"^\|([^|]*)", text.read(), re.MULTILINE)
    described = re.findall(r"`(quorate_\w+)`", " ".join(first_cells))
    told = re.findall(r"^# TYPE (\w+) ", scene.page(1)[1], re.MULTILINE)
    equal(sorted(described), sorted(told), "families")


def prometheus_takes_them(scene):
    """Prometheus takes every page, and all that is on it"""
    def targets():  # one that took more than its second is down for the next one
        found = scene.prometheus.ask("targets")["activeTargets"]
        return [(target["health"], target["lastError"]) for target in found]

    try:
        wait_for(lambda: targets() == [("up", "")] * 3, 60, "all targets up")
    except Problem as problem:
        raise tap.Failure(f"{problem}: {targets()}") from None
    samples = [int(series["value"][1]) for series in
               scene.prometheus.query("max_over_time(scrape_samples_scraped[1m])")]
    diag(f"{samples} samples of the three daemons")
    check(min(samples) > 300, f"only {samples}")


def dashboard():
    with open(os.path.join(OPERATIONS, "grafana.json"), encoding="utf-8") as text:
        return json.load(text)


def fill_in(expression):
    for name, value in VARIABLES.items():
        expression = expression.replace(name, value)
    check("$" not in expression, f"a variable that this test does not know: {expression}")
    return expression


def all_questions_have_answers(scene):
    """Every query of the dashboard gives series, and every variable has values"""
    def shows(expression):  # a rate is there once two pages differ
        numbers = [series["value"][1] for series in scene.prometheus.query(expression)]
        return set(numbers) - {"NaN"} or (numbers and NOTHING_YET in expression)

    asked = 0
    for panel in dashboard()["panels"]:
        for target in panel.get("targets", []):
            expression = fill_in(target["expr"])
            equal(target["datasource"]["uid"], "${datasource}", f"data source of '{panel['title']}'")
            wait_for(lambda expression=expression: shows(expression), 60,
                     f"'{panel['title']}' shows something: {expression}")
            asked += 1
    for variable in dashboard()["templating"]["list"]:
        if variable["type"] != "query":
            continue
        selector, label = re.fullmatch(r"label_values\((.*), (\w+)\)", variable["definition"]).groups()
        values = scene.prometheus.ask(f"label/{label}/values", **{"match[]": fill_in(selector)})
        check(values, f"${variable['name']} has no values")
    check(asked > 30, f"only {asked} queries")
    diag(f"{asked} queries")


def no_false_alarm(scene):
    """Every alert rule is evaluated without an error, and none fires"""
    def rules():
        groups = scene.prometheus.ask("rules")["groups"]
        return [rule for group in groups for rule in group["rules"]]

    wait_for(lambda: all(rule["health"] != "unknown" for rule in rules()), 60, "all rules evaluated")
    found = {rule["name"]: rule for rule in rules()}
    check(len(found) > 20, f"only {len(found)} rules")
    for name, rule in found.items():
        equal((rule["health"], rule.get("lastError", "")), ("ok", ""), name)
        check("$" not in rule["query"].replace('"$1"', ""), f"{name}: {rule['query']}")
        equal(rule["state"] == "firing", False, f"{name} fires: {rule['alerts']}")


def the_figures_are_those_of_the_cluster(scene):
    """What Prometheus knows is what the cluster says: leader, records, where the time went"""
    ask = scene.prometheus.value
    end, leader = scene.nodes.end(), scene.nodes.leader()
    wait_for(lambda: (ask('max(quorate_replica_end_offset{log="demo"})') or 0) >= end, 60, "the records of now")
    wait_for(lambda: ask('max(quorate_group_leader{log="demo"})') == leader, 60, "the leader")
    wait_for(lambda: ask('min(quorate_group_spare_voters{log="demo"})') == 1, 60, "a voter to spare")
    equal(ask("min(quorate_node_direct_io)"), 1, "direct I/O")
    for stage in ("rx", "batch", "disk", "quorum", "ack"):
        labels = f'{{node="{leader}",stage="{stage}"}}'
        check(ask(f"quorate_stage_duration_seconds_count{labels}") > 0, f"nothing in stage {stage}")
    committed = ask('histogram_quantile(0.5, sum by (le) (quorate_stage_duration_seconds_bucket{stage="quorum"}))')
    written = ask("histogram_quantile(0.5, sum by (le) (quorate_device_write_duration_seconds_bucket))")
    diag(f"median: {written * 1e3:.2f} ms for a durable write, {committed * 1e3:.2f} ms to commit")
    check(0 < written < 60 and 0 < committed < 60, "durations in seconds")


def a_node_that_dies_shows(scene):
    """A node that dies: the others' daemons tell of it, its own tells what it can, the alert comes"""
    ask = scene.prometheus.value
    scene.nodes.kill(3)
    wait_for(lambda: ask('max(quorate_node_up{node="3"})') == 0, 60, "node 3 seen away")
    wait_for(lambda: ask('quorate_quorated_up{node="3"}') == 0, 60, "its own daemon tells of it")
    wait_for(lambda: ask('max(quorate_group_spare_voters{log="demo"})') == 0, 60, "no voter to spare")
    wait_for(lambda: ask('count(up{job="quorate"} == 1)') == 3, 60, "all daemons answer")

    def alerts():
        return {alert["labels"]["alertname"]: alert for alert in scene.prometheus.ask("alerts")["alerts"]}

    for name in ("QuorateNodeAway", "QuorateQuorumAtRisk"):
        alert = wait_for(lambda name=name: alerts().get(name), 60, name)
        text = alert["annotations"]["summary"] + alert["annotations"]["description"]
        check("error" not in text and "no value" not in text, text)


def figures_of(admin, node):
    """All answers of quorated to `figures`."""
    answers, following = [], "0"
    while following:
        admin.send(f"figures {node} {following}".encode())
        answers.append(admin.recv(65536).decode())
        check(answers[-1].startswith("ok\n") and len(answers[-1]) < 8192, answers[-1])
        following = "".join(re.findall(r"^next (\d+)$", answers[-1], re.MULTILINE))
    return answers


def many_partitions_take_several_pages():
    """Of many partitions all are told: what quorated says of them takes several answers"""
    with tap.small_cluster(nodes=1, logs=("demo:partitions=170",), settings={"storage": MANY}) as nodes:
        nodes.start()
        path = glob.glob(os.path.join(nodes.directory, "run/admin-*.sock"))[0]
        with contextlib.closing(socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)) as admin:
            admin.connect(path)

            def running():
                groups = re.findall(r"^group (\d+) core 0 window \d+ ", "".join(figures_of(admin, 1)),
                                    re.MULTILINE)
                return [int(group) for group in groups]

            wait_for(lambda: running() == list(range(1, 171)), 60, "all groups, once and in order")


if __name__ == "__main__":
    if not shutil.which("prometheus"):
        print("1..0 # SKIP no prometheus: install the package")
    else:
        tap.run([the_pages_are_well_formed, who_asks_often_is_given_the_same, each_family_is_described,
                 prometheus_takes_them, all_questions_have_answers, no_false_alarm,
                 the_figures_are_those_of_the_cluster, a_node_that_dies_shows,
                 many_partitions_take_several_pages], make)
