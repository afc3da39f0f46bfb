#!/usr/bin/env python3
"""The directory of services: each of three daemons follows one of its own."""

import contextlib
import json
import pathlib
import re

import tap  # first: it finds the modules of scripts/
import callers
import services
from cluster import wait_for
from controld import Daemons
from tap import check, equal


class Machines(Daemons):
    """Daemons whose configurations differ in [services] directory."""

    def folder(self, node):
        return pathlib.Path(self.cluster.directory, f"services-{node}")

    def start(self, *nodes):
        shared = self.cluster.config
        for node in nodes or self.cluster.nodes:
            self.cluster.config = f"{shared}.{node}"
            text = f"{pathlib.Path(shared).read_text(encoding='utf-8')}[services]\ndirectory = {self.folder(node)}\n"
            pathlib.Path(self.cluster.config).write_text(text, encoding="utf-8")
            super().start(node)
        self.cluster.config = shared

    def save(self, node, name, content, encoding="utf-8"):
        text = content if isinstance(content, str) else json.dumps(content, ensure_ascii=False, indent=1)
        (self.folder(node) / name).write_bytes(text.encode(encoding))

    def expect(self, service, *ports):
        api = self.api(3)
        wait_for(lambda: sorted(instance["port"] for instance in services.lookup(api, service, limit=1000).values()) ==
                 list(ports), 60, f"{service} at {ports[:5]}")

    def expect_message(self, node, text):
        wait_for(lambda: text in self.output(node), 60, f"daemon {node} says {text!r}")

    def expect_problems(self, node, count):
        def problems():
            text = self.api(node).ask("get", "/metrics").body.decode()
            return float(re.search(r"^quorate_service_file_problems\{.*\} (\S+)", text, re.M)[1])

        wait_for(lambda: problems() == count, 60, f"{count} problems in the metrics of daemon {node}")

    def turn(self, node):
        """Until the daemon has acted on all that its directory holds now."""
        self.turns = getattr(self, "turns", 0) + 1
        self.save(node, "turn.json", {"service": f"turn-{node}", "port": self.turns})
        self.expect(f"turn-{node}", self.turns)


@contextlib.contextmanager
def running():
    with tap.small_cluster({"control": {"nodes": "1,2,3"}}, security="key") as nodes, Machines(nodes) as machines:
        machines.folder(1).mkdir()
        machines.folder(2).mkdir()
        machines.save(1, "web.json", {"service": "web", "port": 8001})
        machines.start()
        nodes.start()
        machines.wait_ready()
        yield machines


def follows(machines):
    """a daemon registers what its files say, also if it starts before the cluster, and follows their changes"""
    machines.expect("web", 8001)
    instance = services.lookup(machines.api(1), "web")["127.0.0.1:8001"]
    equal((instance["owner"], instance["source"], instance["remove_after_ms"]), ("files", "files:1:web.json", 0), "it")
    machines.save(1, "web.json", [{"service": "web", "port": 8002}, {"service": "заказы", "port": 8003}], "utf-8-sig")
    machines.expect("web", 8002)
    machines.expect("заказы", 8003)


def several_machines(machines):
    """two machines serve one service, each removes only its own, and neither fights over an id"""
    machines.save(2, "web.json", [{"service": "web", "port": 8004}, {"service": "web", "id": "127.0.0.1:8002", "port": 8005}])
    machines.expect_message(2, "web.json: another node has registered 'web/127.0.0.1:8002' differently (files:1:web.json)")
    machines.expect("web", 8002, 8004)
    (machines.folder(1) / "web.json").unlink()
    machines.expect("web", 8004, 8005)
    machines.expect("заказы")


def audit(machines):
    """the audit has what each daemon has registered and deregistered, also before the audit log existed"""
    admin = callers.Site(machines.cluster, machines).local(3)

    def audited():
        records = admin.ask("get", "/v1/audit?limit=1000", headers=callers.PAGE).json.get("records", [])
        return {(record["node"], record["action"], record["object"]) for record in records
                if record["subject"] == "files" and record["result"] in ("ok", "undecided")}

    wanted = {(1, "register", "web/127.0.0.1:8001"), (1, "deregister", "web/127.0.0.1:8001"),
              (2, "register", "web/127.0.0.1:8004"), (1, "deregister", "заказы/127.0.0.1:8003")}
    wait_for(lambda: wanted <= audited(), 60, "the audit")


def owners(machines):
    """clients and files do not take each other's names, and a file wins over a deregistration"""
    api = machines.api(1)
    equal(api.ask("put", services.path("web", "x"), {"address": "127.0.0.1", "port": 1}).problem, "not-owner", "a client")
    services.deregister(api, "web", "127.0.0.1:8004")
    machines.expect("web", 8004, 8005)
    services.register(api, "pay", "a", 9001)
    machines.save(1, "pay.json", [{"service": "pay", "port": 9002}, {"service": "other", "port": 9003}])
    machines.expect_message(1, "pay.json: ")
    machines.expect("other", 9003)
    machines.expect("pay", 9001)
    equal(api.ask("delete", "/v1/services/pay").status, 200, "freeing the name")
    machines.expect("pay", 9002)


def broken(machines):
    """a broken file keeps its instances, is named once and counted; what was removed meanwhile goes after a restart"""
    message = "pay.json: line 3: "
    machines.save(1, "gone.json", {"service": "gone", "port": 7001})
    machines.save(1, "pay.json", '{\r\n"service": "pay",\r\n"port": 9004,}')
    machines.expect_message(1, message)
    machines.expect("gone", 7001)
    machines.turn(1)
    equal(machines.output(1).count(message), 1, "messages")
    machines.expect_problems(1, 1)
    machines.kill(1)
    (machines.folder(1) / "gone.json").unlink()
    index = machines.api(2).get("/v1/services/pay")["index"]
    machines.start(1)
    machines.expect("gone")
    machines.expect_message(1, message)
    equal(machines.api(2).get("/v1/services/pay")["index"], index, "the last change of the broken file's service")
    machines.save(1, "pay.json", {"service": "pay", "port": 9004}, "utf-8-sig")
    machines.expect("pay", 9004)
    machines.expect("other")
    machines.expect_problems(1, 0)


def kubernetes(machines):
    """a directory may appear later, and its links may be turned as Kubernetes turns those of a ConfigMap"""
    folder = machines.folder(3)
    machines.expect_message(3, "services-3: the daemon keeps the services of this directory as they are: No such file")
    machines.expect_problems(3, 1)
    folder.mkdir()
    (folder / "pod.json").symlink_to("..data/pod.json")
    for port in (6001, 6002):
        (folder / f"..{port}").mkdir()
        machines.save(3, f"..{port}/pod.json", {"service": "pod", "port": port})
        (folder / "..data_tmp").symlink_to(f"..{port}")
        (folder / "..data_tmp").rename(folder / "..data")
        machines.expect("pod", port)


def many(machines):
    """a file may have more instances than one record holds"""
    ports = range(2000, 3000)
    machines.save(2, "many.json", [{"service": "many", "port": port, "metadata": {"note": "x" * 100}} for port in ports])
    machines.expect("many", *ports)
    machines.save(2, "many.json", [])
    machines.expect("many")


def checked(machines):
    """an instance of a file is checked and called like any other, and the daemon's own port is refused"""
    with services.Upstream() as upstream:
        machines.save(2, "up.json", {"service": "up", "id": "a", "port": upstream.port,
                                     "check": {"kind": "http", "path": "/health", "interval": "200ms"}})
        services.wait_health(machines.api(1), "up", "a", "passing")
        wait_for(lambda: machines.api(1).send("get", "/v1/services/up/call/x").status == 200, 30, "the proxy uses the instance")
        equal(machines.api(1).send("get", "/v1/services/up/call/x").json["path"], "/x", "a call")
    machines.save(2, "up.json", {"service": "up", "id": "a", "port": int(machines.address(1).split(":")[1])})
    machines.expect_message(2, "up.json: the registration at line 1: 127.0.0.1 is ")
    machines.expect("up", upstream.port)
    check(machines.stop(2) == 0, "the daemon ends cleanly")


if __name__ == "__main__":
    tap.run([follows, several_machines, audit, owners, broken, kubernetes, many, checked], running)
