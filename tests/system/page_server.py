"""A control daemon that is played: the page's files, and an API over a cluster that is made up.

It changes as a cluster does (records come, a node goes away, a change of members takes its steps),
fast and at the test's word; it proves nothing about the daemon. Run alone it serves a page to look
at: `tests/system/page_server.py 8080`.
"""

import http.server
import json
import os
import re
import socketserver
import sys
import threading
import time
import urllib.parse

WEB = os.path.abspath(f"{os.path.dirname(__file__)}/../../control/daemon/web")
TYPES = {".css": "text/css", ".html": "text/html", ".js": "text/javascript",
         ".svg": "image/svg+xml", ".LICENSE": "text/plain"}
POLICY = ("default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
          "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'")
STAGES = {"rx": (6.1, 41), "batch": (11.8, 96), "disk": (131, 502), "quorum": (168, 514),
          "ack": (2.4, 19)}
SETTINGS = {"properties": {"retention_bytes": {"title": "Keep the newest", "description": "0: no bound"},
                           "retention_age_ms": {"title": "Keep for", "description": "0: no bound"}}}
STEP_S = 0.4  # of an operation


class Refused(Exception):
    """A problem document."""

    def __init__(self, status, code, detail, following):
        super().__init__(detail)
        self.status = status
        self.document = {"type": f"https://quorate.invalid/problems/{code}",
                         "title": code.replace("-", " ").capitalize(), "status": status,
                         "detail": detail, "next": following}


class Partition:
    """One consensus group."""

    def __init__(self, group, voters, hosts, rate=0):
        self.group, self.voters, self.hosts = group, list(voters), sorted(set(voters) | set(hosts))
        self.learners, self.rate, self.term = [], rate, 3
        self.leader, self.end = voters[group % len(voters)], 41_000_000 // group if group else 40


class World:
    """The cluster. Whoever changes it holds `lock`."""

    def __init__(self, nodes=5):
        self.lock = threading.RLock()
        self.up = {node: True for node in range(1, nodes + 1)}
        self.draining, self.balance, self.frozen, self.control = set(), True, False, True
        self.warnings, self.events, self.operations = [], [], []
        self.cut = False  # answers break off in the middle
        self.saving = threading.Event()  # while it is clear, changes of logs get no answer
        self.saving.set()
        self.node_facts, self.replica_facts = {}, {}  # by node, by (group, node): what status says of them instead
        self.next_group, self.changed = 65536, time.monotonic()
        self.taken_ms = int(time.time() * 1000)
        self.logs = {}
        self.add_log("events", [Partition(1, [1, 2, 3], [4, 5], 183_000)], managed=False)
        self.add_log("audit", [Partition(2, [1, 2, 3], [], 1_200),
                               Partition(3, [2, 3, 4], [], 1_150)], 10 << 30)
        self.add_log("orders", [Partition(4, [1, 3, 5], [2], 24_000)], 0, 7 * 86400_000)
        self.control_log = Partition(0, [1, 2, 3], [4, 5])
        self.record("log.create", {"name": "orders", "partitions": 1})

    def add_log(self, name, partitions, retention_bytes=0, age_ms=0, managed=True):
        self.logs[name] = {"partitions": partitions, "retention_bytes": retention_bytes,
                           "retention_age_ms": age_ms, "managed": managed}

    def record(self, kind, args, problem=None):
        """One record of the control log."""
        self.events.append({
            "offset": len(self.events), "v": 1, "type": kind, "by": "127.0.0.1",
            "at_ms": int(time.time() * 1000), "args": args,
            "outcome": {"accepted": problem is None, "problem": problem, "detail": problem}})
        return len(self.events) - 1

    def partitions(self):
        for name, log in self.logs.items():
            for number, partition in enumerate(log["partitions"]):
                yield name, number, partition

    def advance(self):
        """What happened since the last look."""
        now = time.monotonic()
        for partition in [*(p for *_, p in self.partitions()), self.control_log]:
            alive = [node for node in partition.voters if self.up[node]]
            if len(alive) <= len(partition.voters) // 2:
                partition.leader = None
            elif partition.leader not in alive:
                partition.leader, partition.term = alive[0], partition.term + 1
            if partition.leader:
                partition.end += int(partition.rate * (now - self.changed))
        for operation in self.operations:
            self.go_on(operation, now)
        self.changed = now
        if not self.frozen:
            self.taken_ms = int(time.time() * 1000)

    def go_on(self, operation, now):
        if operation["state"] != "running" or operation["held"]:
            return
        operation["done"] = min(operation["total"], int((now - operation["since"]) / STEP_S))
        if operation["done"] == operation["total"]:
            operation["work"]()
            operation.update(state="done", text="", ended_ms=int(time.time() * 1000))
            self.record("operation.end", {"operation": operation["id"], "result": "done"})

    def begin(self, record, args, work, **more):
        """A new operation, as the API shows it and with what it does in the end."""
        self.operations.insert(0, {
            "id": self.record(record, args), "log": None, "node": None, "args": args,
            "text": "bytes; events/0: filling node 4", "cancel_wanted": False,
            "state": "running", "done": 0, "total": 3, "begun_ms": int(time.time() * 1000),
            "ended_ms": None, "by": "127.0.0.1", "result": None, "work": work, "held": False,
            "since": time.monotonic(), **more})
        return self.operations[0]


def shown(operation):
    return {key: value for key, value in operation.items() if key not in ("work", "held", "since")}


# ---- what the API says ----

def stages(busy):
    scale = 1 + 0.03 * (time.monotonic() % 3)
    return {name: {"count": 90000 if busy else 0, "p50": p50 * scale * busy,
                   "p99": p99 * scale * busy} for name, (p50, p99) in STAGES.items()}


def core_of(world, node, core):
    led = [p for *_, p in world.partitions() if p.leader == node and p.group % 2 == core]
    return {"core": core, "uptime_s": 93_000.5, "acked_records": sum(p.end for p in led),
            "rx_bytes": 7_000_000, "tx_bytes": 9_000_000, "busy_replies": 0, "polls": 10 ** 9,
            "polls_empty": 7 * 10 ** 8, "retransmits": 3, "damaged_entries": 0,
            "repaired_entries": 0, "drops": {}, "stages_us": stages(bool(led))}


def replica_of(partition, node):
    role = ("leader" if node == partition.leader else "follower" if node in partition.voters
            else "learner" if node in partition.learners else "standby")
    member = role != "standby"
    return {"node": node, "role": role, "term": partition.term if member else 0,
            "last": partition.end // 60, "start": 0, "end": partition.end * member,
            "log_bytes": partition.end * 66 * member, "elections": 2, "condition": "OK",
            "lag_bytes": None if not member else 0 if role == "leader" else 8192 * (node % 2),
            "follows": member or None, "stage": "normal", "waits_for": [], "diverged": [], "differs_from": None}


def group_of(world, name, number, partition):
    return {"group": partition.group, "log": name, "partition": number, "durability": "quorum",
            "nodes": partition.hosts, "leader": partition.leader,
            "replicas": [{**replica_of(partition, node), **world.replica_facts.get((partition.group, node), {})}
                         for node in partition.hosts if world.up[node]],
            "followers": [{"node": node, "follows": world.up[node], "lag_bytes": 0 if world.up[node] else 5 << 30}
                          for node in partition.voters if node != partition.leader] if partition.leader else []}


def problems(world):
    found = [f"node {node} is unreachable: nothing listens at 10.0.0.{node}:7100; start its quorated"
             for node, up in world.up.items() if not up]
    for name, number, partition in world.partitions():
        if partition.leader is None:
            alive = sum(world.up[node] for node in partition.voters)
            found.append(f"{name}/{number} has no leader: {alive} of its {len(partition.voters)} "
                         f"voters answer, {len(partition.voters) // 2 + 1} are needed; start the "
                         "unreachable nodes")
    return found


def status(world, _request):
    wrong = problems(world)
    return {"cluster": "warehouse", "healthy": not wrong, "problems": wrong,
            "warnings": world.warnings,
            "nodes": [{"node": node, "address": f"10.0.0.{node}:7100",
                       "state": "up" if up else "away", "direct_io": True if up else None,
                       "in_use": any(node in p.voters or node in p.learners for *_, p in world.partitions()),
                       "disk_bytes": 2 << 40 if up else None, "disk_free_bytes": 1 << 40 if up else None,
                       "clock_offset_s": 0.0002 if up else None, "deletion_paused": False if up else None,
                       "cores": [core_of(world, node, core) for core in (0, 1)] if up else [],
                       **world.node_facts.get(node, {})}
                      for node, up in world.up.items()],
            "groups": [group_of(world, *each) for each in world.partitions()] +
                      [group_of(world, "_control", 0, world.control_log)],
            "control": {"node": 1, "controller": world.control_log.leader, "exists": True,
                        "following": world.control, "applied": len(world.events),
                        "tail_known": len(world.events),
                        "balance": world.balance,
                        "nodes": [{"node": n, "address": f"10.0.0.{n}:7180",
                                   "state": "up" if up else "away"} for n, up in world.up.items()]},
            "taken_ms": world.taken_ms}


def nodes(world, _request):
    return {"nodes": [{"node": node, "address": f"10.0.0.{node}:7100",
                       "control": f"10.0.0.{node}:7180", "state": "up" if up else "away",
                       "draining": node in world.draining,
                       "leads": sum(p.leader == node for *_, p in world.partitions()),
                       "hosts": sum(node in p.hosts for *_, p in world.partitions()),
                       "cores": []} for node, up in world.up.items()]}


def log_of(world, name):
    if name not in world.logs:
        raise Refused(404, "no-such-log", f"there is no log '{name}'", "choose another one")
    log = world.logs[name]
    return {"log": name, "durability": "quorum", "managed": log["managed"],
            "retention_bytes": log["retention_bytes"], "retention_age_ms": log["retention_age_ms"],
            "partitions": [{"partition": number, "group": p.group, "leader": p.leader,
                            "members": {"voters": p.voters, "voters_outgoing": [],
                                        "learners": p.learners},
                            "start": 0, "end": p.end, "log_bytes": p.end * 66, "health": "ok"}
                           for number, p in enumerate(log["partitions"])]}


def consumer_group(log):
    """Every log has this one."""
    lag = {"lag_records": 1200, "lag_ms": 4000, "lost_records": 3, "commit_ms": int(time.time() * 1000)}
    return {"log": log, "group": "billing", "members": 1, **lag, "partitions": [{"partition": 0, "offset": 7, "member": "kafka", **lag}]}


def coordination(world, _request):
    return {"taken_ms": world.taken_ms, "unanswered_logs": 1, "logs": [
        {"log": "orders", "holder": {"name": "10.0.0.5:8080", "epoch": 7, "lease_ms": 5000}, "machine": None},
        {"log": "audit", "holder": None, "machine": {"state": "absent", "instances": 0}}]}


def control_members(world, _request):
    return {"log": "_control", "partitions": [{
        "log": "_control", "partition": 0, "group": 0, "leader": world.control_log.leader,
        "voters": world.control_log.voters, "voters_outgoing": [], "learners": []}]}


def state_of(world, voters, learners):
    answering = [node for node in voters if world.up[node]]
    needed = len(voters) // 2 + 1
    return {"voters": sorted(voters), "voters_outgoing": [], "learners": learners,
            "quorums": [{"voters": sorted(voters), "answering": answering, "needed": needed,
                         "survives": len(answering) - needed}]}


def changed_voters(partition, change):
    """Who votes after it."""
    nodes_named, voters = set(change.get("nodes", [])), set(partition.voters)
    if change["verb"] == "remove":
        return voters - nodes_named
    if change["verb"] == "replace":
        return voters - {change["old"]} | nodes_named
    return voters if change.get("learner") or change["verb"] == "transfer" else voters | nodes_named


def plan_of(world, name, number, change):
    partition = world.logs[name]["partitions"][number]
    after = changed_voters(partition, change)
    steps, refused = [], None
    away = [node for node in change["nodes"] if not world.up[node]]
    if change["verb"] != "remove":
        steps = [{"action": "change", "text": f"node {change['nodes'][0]} joins as a learner",
                  "nodes": change["nodes"]},
                 {"action": "fill", "text": f"node {change['nodes'][0]} is filled, until it has "
                                            "kept up for 3 s", "nodes": change["nodes"]}]
        if away and not set(away) <= set(change.get("force", [])):
            refused = (f"no answer from node {away[0]}, or the log was not yet started there: start "
                       f"quorated there, or, to accept the risk, use --force {away[0]}")
    steps.append({"action": "change", "nodes": change["nodes"],
                  "text": f"voters {','.join(map(str, sorted(partition.voters)))} become "
                          f"{','.join(map(str, sorted(after)))}, over a joint configuration that "
                          "needs a majority of each"})
    return {"partition": f"{name}/{number}", "group": partition.group, "leader": partition.leader,
            "answering": [node for node, up in world.up.items() if up],
            "before": state_of(world, partition.voters, partition.learners),
            "after": state_of(world, after, []), "steps": steps, "refused": refused}


# ---- what it does ----

def change_members(world, request):
    name, change = request.parts[0], request.body
    chosen = range(len(world.logs[name]["partitions"]))
    if change.get("partition") is not None:
        chosen = [change["partition"]]
    held = [partition for number in chosen for partition in [world.logs[name]["partitions"][number]]
            if change["verb"] == "remove" and not set(change["nodes"]) <= set(partition.voters)]
    if held:
        raise Refused(409, "not-a-member", f"node {change['nodes'][0]} is not a member of {name}",
                      "choose one of its members")
    if request.dry:
        plans = [plan_of(world, name, number, change) for number in chosen]
        if change["verb"] == "transfer":
            plans = [{"partition": plan["partition"], "group": plan["group"],
                      "leader": plan["leader"], "to": change["nodes"][0]} for plan in plans]
        return plans

    def work():
        for number in chosen:
            partition = world.logs[name]["partitions"][number]
            if change["verb"] == "transfer":
                partition.leader, partition.term = change["nodes"][0], partition.term + 1
            partition.voters = sorted(changed_voters(partition, change))

    args = {"log": name, **change}
    if change["verb"] == "transfer":
        args["leader"] = args.pop("nodes")[0]
    operation = world.begin("member.change", args, work, kind="members", log=name)
    request.status = 202
    return shown(operation)


def drain(world, request):
    node = int(request.parts[0])
    if request.dry:
        return {"node": node, "groups": [
            {"group": p.group, "partition": f"{name}/{number}", "leads": p.leader == node, "learns": False,
             "moves": len(p.hosts) > 3, "to": (set(p.hosts) - set(p.voters) or {None}).pop()}
            for name, number, p in world.partitions() if node in p.hosts]}
    world.draining.add(node)
    request.status = 202
    return shown(world.begin("node.drain", {"node": node}, lambda: None, kind="drain", node=node))


def resume(world, request):
    world.draining.discard(int(request.parts[0]))
    world.record("node.resume", {"node": int(request.parts[0])})
    return {}


def make_log(world, request):
    body = request.body
    if body["log"] in world.logs:
        raise Refused(409, "log-exists", f"there is a log '{body['log']}' already",
                      "choose another name, or alter that log")
    chosen = body.get("nodes") or list(world.up)[:body.get("replicas", 3)]
    made = [Partition(world.next_group + number, chosen, []) for number in
            range(body.get("partitions", 1))]
    world.next_group += len(made)
    world.add_log(body["log"], made, body.get("retention_bytes", 0),
                  body.get("retention_age_ms", 0))
    world.record("log.create", {"name": body["log"], "partitions": len(made)})
    request.status = 201
    return log_of(world, body["log"])


def alter_log(world, request):
    if request.dry:
        return {**log_of(world, request.parts[0]), "loss": None}
    world.logs[request.parts[0]].update({name: {"2G": 2 << 30}[text] for name, text in request.body.items()})  # real daemons test the units
    world.record("log.alter", {"name": request.parts[0], **request.body})
    return log_of(world, request.parts[0])


def delete_log(world, request):
    if request.dry:
        return {"loss": f"log '{request.parts[0]}' would be deleted for good"}
    if request.query.get("confirm") != request.parts[0]:
        raise Refused(400, "not-confirmed", "a deletion is for good", "give ?confirm= and the name")
    del world.logs[request.parts[0]]
    world.record("log.delete", {"name": request.parts[0]})
    return {"warning": "partition 0 is <b>open</b>" if request.query.get("force") else None}


def cancel(world, request):
    operation = next(o for o in world.operations if o["id"] == int(request.parts[0]))
    operation.update(state="cancelled", text="cancelled", ended_ms=int(time.time() * 1000))
    world.record("operation.cancel", {"operation": operation["id"]})
    return shown(operation)


def balance(world, request):
    world.balance = request.body["on"]
    world.record("balance", request.body)
    return {"on": world.balance}


def ready(world, _request):
    return None if world.control else "[+]quorated ok\n[-]control log: not read to its end " \
                                      "yet; wait\n"


ROUTES = [(method, re.compile(f"^{path}$"), handler) for method, path, handler in [
    ("GET", "/v1/status", status),
    ("GET", "/v1/nodes", nodes),
    ("GET", "/v1/quotas", lambda *_: {"quotas": [{"name": "client-id=etl", "append_rate": None, "read_rate": 1 << 20}]}),
    ("GET", "/v1/transactions", lambda world, _: {"transactions": []}),
    ("GET", "/v1/coordination", coordination),
    ("GET", "/v1/login", lambda world, _: {"cluster": "warehouse", "secured": False, "read_only": False, "providers": []}),
    ("GET", "/v1/logs", lambda world, _: {"logs": [log_of(world, name) for name in world.logs]}),
    ("GET", "/v1/operations",
     lambda world, _: {"operations": [shown(each) for each in world.operations]}),
    ("GET", "/v1/service-monitor", lambda world, _: {"node": 1, "service_count": 0, "summary": "", "services": []}),
    ("GET", "/readyz", ready),
    ("GET", "/openapi.json", lambda world, _: {"components": {"schemas": {"NewLog": SETTINGS, "Retention": SETTINGS}}}),
    ("GET", "/v1/logs/_control/members", control_members),
    ("GET", "/v1/logs/([^/]+)", lambda world, request: log_of(world, request.parts[0])),
    ("GET", "/v1/logs/([^/]+)/records", lambda world, _: {"records": [], "next": "0:0", "more": False}),
    ("GET", "/v1/logs/([^/]+)/election",
     lambda _, request: {"holder": {"name": "10.0.0.5:8080", "epoch": 7, "lease_ms": 5000} if request.parts[0] == "orders" else None}),
    ("GET", "/v1/logs/([^/]+)/consumer-groups", lambda _, request: {"groups": [consumer_group(request.parts[0])]}),
    ("GET", "/v1/logs/([^/]+)/consumer-groups/billing", lambda _, request: consumer_group(request.parts[0])),
    ("GET", "/v1/consumer-groups", lambda world, _: {"taken_ms": world.taken_ms, "unanswered_logs": 0, "omitted_groups": 0,
                                                     "groups": [consumer_group(log) for log in world.logs]}),
    ("POST", "/v1/logs/([^/]+)/members", change_members),
    ("POST", "/v1/nodes/([0-9]+)/drain", drain),
    ("POST", "/v1/nodes/([0-9]+)/resume", resume),
    ("POST", "/v1/logs", make_log),
    ("PATCH", "/v1/logs/([^/]+)", alter_log),
    ("DELETE", "/v1/logs/([^/]+)", delete_log),
    ("DELETE", "/v1/operations/([0-9]+)", cancel),
    ("PUT", "/v1/balance", balance),
]]


class Handler(http.server.BaseHTTPRequestHandler):
    """One request."""

    protocol_version = "HTTP/1.1"
    world, seen = None, None  # of the server

    def log_message(self, format, *args):  # pylint: disable=redefined-builtin
        pass

    def answer(self, status_code, kind, data):
        self.send_response(status_code)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(data)))
        self.send_header("Content-Security-Policy", POLICY)
        self.end_headers()
        if self.path.startswith("/v1/") and self.world.cut:
            self.close_connection = True
            data = data[:len(data) // 2]
        self.wfile.write(data)

    def asset(self, path):
        name = "index.html" if path == "/" else path.removeprefix("/assets/")
        found = os.path.realpath(os.path.join(WEB, name))
        if not found.startswith(WEB + os.sep) or not os.path.isfile(found):
            return self.answer(404, "text/plain", b"no such file")
        with open(found, "rb") as source:
            return self.answer(200, TYPES.get(os.path.splitext(found)[1], "text/plain"),
                               source.read())

    def stream(self):
        """Server-sent events, from where the client left off."""
        last = self.headers.get("Last-Event-ID")
        offset = int(last) + 1 if last else int(self.query.get("from", 0))
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream")
        self.send_header("Connection", "close")
        self.end_headers()
        calls = self.server.calls
        while not self.server.ending.wait(0.05) and calls == self.server.calls:
            with self.world.lock:
                fresh = self.world.events[offset:]
            for event in fresh:
                self.wfile.write(f"id: {event['offset']}\nevent: {event['type']}\n"
                                 f"data: {json.dumps(event)}\n\n".encode())
            offset += len(fresh)
        self.close_connection = True

    def handle_api(self, path):
        for method, pattern, handler in ROUTES:
            match = pattern.match(path)
            if method != self.command or not match:
                continue
            self.parts, self.status = match.groups(), 200
            self.dry = self.query.get("dry_run") == "1"
            if method != "GET" and not self.dry:
                self.world.saving.wait(60)
            try:
                with self.world.lock:
                    self.world.advance()
                    found = handler(self.world, self)
            except Refused as refused:
                return self.answer(refused.status, "application/problem+json",
                                   json.dumps(refused.document).encode())
            if path == "/readyz":
                return self.answer(503 if found else 200, "text/plain", (found or "ok\n").encode())
            return self.answer(self.status, "application/json", json.dumps(found).encode())
        return self.answer(404, "application/problem+json", b'{"title":"Not found","status":404}')

    def handle_any(self):
        length = int(self.headers.get("Content-Length") or 0)
        self.body = json.loads(self.rfile.read(length)) if length else {}
        where = urllib.parse.urlsplit(self.path)
        self.query = dict(urllib.parse.parse_qsl(where.query))
        self.seen.append((self.command, self.path, self.body))
        if where.path == "/v1/events":
            self.stream()
        elif where.path.startswith("/v1/") or where.path in ("/readyz", "/openapi.json"):
            self.handle_api(where.path)
        else:
            self.asset(where.path)

    def do_GET(self):  # pylint: disable=invalid-name
        if self.server.ending.is_set():  # a daemon that has ended does not answer on its open connections either
            self.close_connection = True
            return
        try:
            self.handle_any()
        except (BrokenPipeError, ConnectionResetError):
            self.close_connection = True

    do_POST = do_PUT = do_PATCH = do_DELETE = do_GET


class Server(socketserver.ThreadingMixIn, http.server.HTTPServer):
    """Of a world. `seen`: all requests, as (method, path, body)."""

    daemon_threads = True
    allow_reuse_address = True

    def __init__(self, world, port=0):
        self.world, self.seen, self.ending, self.calls = world, [], threading.Event(), 0
        handler = type("WorldHandler", (Handler,), {"world": world, "seen": self.seen})
        super().__init__(("127.0.0.1", port), handler)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    @property
    def url(self):
        return f"http://127.0.0.1:{self.server_address[1]}"

    def hang_up(self):
        """End the streams of events that are open."""
        self.calls += 1

    def __exit__(self, *exception):
        self.ending.set()
        self.shutdown()
        super().__exit__(*exception)


if __name__ == "__main__":
    with Server(World(), int(sys.argv[1]) if len(sys.argv) > 1 else 0) as server:
        print(server.url, flush=True)
        server.ending.wait()
