#!/usr/bin/env python3
"""The log behind the registry of services: it is created by the first registration, stays bounded, and outlives
daemons, their directories, nodes, their majority and the control log."""

import concurrent.futures
import itertools
import json
import os
import shutil
import signal

import services
import tap
from cluster import wait_for, wait_for_data
from founders import begin_control_log
from segments import wait_settled
from services import lookup, register
from tap import check, equal

LOG = "_services"
PATIENCE_S = 60
SETTINGS = {"storage": {"snapshot": "2M"}}  # which gives the smallest retention, 32 MiB
NUMBERS = itertools.count()
BALLAST = [{"service": "ballast", "id": f"b{number}", "address": "127.0.0.1", "port": 80,
            "metadata": {f"k{key}": "x" * 1000 for key in range(7)}} for number in range(8)]


def control_records(daemons):
    return [json.loads(line) for line in daemons.cluster.quorate("read", "_control", "--from", "start").stdout.splitlines()]


def directory(daemons, node):
    return f"{daemons.cluster.data(node)}-control"


def put(api, service, instance, key):
    """Register until a daemon has answered. Gives the answer's JSON."""
    def answered():
        answer = api.send("put", services.path(service, instance), {"address": "127.0.0.1", "port": 80}, {"Idempotency-Key": key})
        check(answer.status in (200, 201, 503, 504), repr(answer))
        return answer.json if answer.status < 300 else None
    return wait_for(answered, PATIENCE_S, f"{service}/{instance} registered")


def contents(daemons, node):
    """All instances as that daemon has them once it has caught up."""
    api = daemons.api(node)
    wait_for_data(lambda: api.send("get", "/v1/services").status == 200, PATIENCE_S, f"daemon {node} has caught up")
    return {entry["service"]: lookup(api, entry["service"], limit=1000) for entry in api.get("/v1/services")["services"]}


def stop_all(daemons):
    """The daemons write their snapshots; the nodes are killed."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        equal(set(pool.map(daemons.stop, list(daemons.processes))), {0}, "exit codes")
    daemons.cluster.kill_all()


def churn(daemons, node):
    """Three MiB that change nothing, then a registration, which waits if a checkpoint is overdue."""
    daemons.cluster.quorate("append", LOG, input=(b"x" * 60000 + b"\n") * 48)
    instance = f"c{next(NUMBERS)}"
    put(daemons.api(node), "churn", instance, instance)


def costs_behind_checkpoint(daemons):
    """The cost of what lay behind the newest whole checkpoint, at each record from the first checkpoint on."""
    records = daemons.cluster.quorate("read", LOG, "--from", "start", "--offsets").stdout.splitlines()
    before, total, base, costs = {}, 0, None, []
    for offset, record in (line.split(b"\t", 1) for line in records):
        before[int(offset)] = total
        total += len(record) + len(record) // 32 + 4608
        if record.startswith(b'{"checkpoint"') and (head := json.loads(record)["checkpoint"])[-1] and head[1] in before:
            base = max(base or 0, before[head[1]])
        if base is not None:
            costs.append(total - base)
    return costs


def start_of(daemons):
    """The offset of the log's first record."""
    first = daemons.cluster.quorate("read", LOG, "--from", "start", "--offsets", "--count", "1").stdout
    return int(first.split(b"\t")[0])


def nothing_before_the_first(daemons):
    """Lookups answer without the log, and write nothing"""
    for node in daemons.cluster.nodes:
        equal(lookup(daemons.api(node), "orders"), {}, "instances")
    equal([record for record in control_records(daemons) if record["type"] == "services.create"], [], "records that create the log")


def daemons_race(daemons):
    """First registrations at all daemons at once succeed, and make one log"""
    apis = [daemons.api(node) for node in daemons.cluster.nodes] * 3
    with concurrent.futures.ThreadPoolExecutor(len(apis)) as pool:
        list(pool.map(lambda number: register(apis[number], "orders", f"o{number}"), range(len(apis))))
    for api in apis[:3]:
        equal(len(lookup(api, "orders")), len(apis), "instances")
    check(1 <= sum(record["type"] == "services.create" for record in control_records(daemons)) <= 3, "a record a daemon at most")
    equal(sum(group["log"] == LOG for group in apis[0].get("/v1/groups?fresh=1")["groups"]), 1, "groups of the log")


def it_is_the_clusters_own(daemons):
    """The log is not listed, and users can neither delete nor alter it"""
    api = daemons.api(1)
    check(LOG not in [log["log"] for log in api.get("/v1/logs")["logs"]], "it is listed")
    equal(api.ask("delete", f"/v1/logs/{LOG}?confirm={LOG}").problem, "log-of-the-cluster", "deleting it")
    equal(api.ask("patch", f"/v1/logs/{LOG}", {"retention_age_ms": 1000}).problem, "log-of-the-cluster", "altering it")


def reads_are_linearizable(daemons):
    """A lookup at one daemon has what another has just answered, also after a pause"""
    apis = [daemons.api(node) for node in daemons.cluster.nodes]
    for port in range(1, 61):
        reader = daemons.processes[1 + (port + 1) % 3]
        if port % 10 == 0:
            reader.send_signal(signal.SIGSTOP)
        register(apis[port % 3], "turns", "t", port)
        reader.send_signal(signal.SIGCONT)
        equal(lookup(apis[(port + 1) % 3], "turns")["t"]["port"], port, "the port")


def kills_lose_nothing(daemons):
    """Registrations at one daemon count once each while the leading node and another daemon are killed"""
    nodes = daemons.cluster
    leader = nodes.leader(LOG)
    api = daemons.api(1 + leader % 3)
    before = api.get("/v1/services")["index"]
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        answers = [pool.submit(put, api, "kills", f"k{number}", f"kill-{number}") for number in range(200)]
        answers[20].result()
        nodes.kill(leader)
        daemons.kill(leader)
        equal({answer.result()["result"] for answer in answers} - {"unchanged"}, {"created"}, "results")
    nodes.start(leader)
    daemons.start(leader)
    for node in nodes.nodes:
        equal(len(contents(daemons, node)["kills"]), 200, f"instances at daemon {node}")
    equal(api.get("/v1/services")["index"], before + 200, "the index")


def it_is_bounded(daemons):
    """Retention deletes old records; daemons with an old snapshot, a damaged one or none start from a checkpoint"""
    equal(daemons.stop(3), 0, "exit code")
    check(os.path.exists(f"{directory(daemons, 3)}/services"), "daemon 3 has left no snapshot")
    behind = daemons.cluster.end(LOG)

    def trimmed():
        churn(daemons, 1)
        return start_of(daemons) > behind
    wait_for(trimmed, 5 * PATIENCE_S, "retention has deleted records")
    wanted = contents(daemons, 1)
    equal(len(wanted["orders"]), 9, "instances from before the log's start")

    daemons.kill(1)
    daemons.kill(2)
    shutil.rmtree(directory(daemons, 1))
    with open(f"{directory(daemons, 2)}/services", "w", encoding="ascii") as damaged:
        damaged.write('{"checkpoint":[1,')
    daemons.start()
    for node in daemons.cluster.nodes:
        equal(contents(daemons, node), wanted, f"the registry at daemon {node}")


def retention_never_came_near(daemons):
    """The newest whole checkpoint never lay more than three quarters of the retention behind the log's end"""
    worst = max(costs_behind_checkpoint(daemons))
    check(8 << 20 <= worst < 24 << 20, f"at most {worst} bytes lay behind a checkpoint")


def writers_wait_for_a_checkpoint(daemons):
    """With half of the retention behind the newest checkpoint, a registration is written after a new one"""
    nodes = daemons.cluster
    daemons.close()
    missing = (17 << 20) - costs_behind_checkpoint(daemons)[-1]  # at 24 MiB a raised retention would make room
    nodes.quorate("append", LOG, input=b"no record\n" * max(1, missing // 4608))
    filled = nodes.end(LOG)
    daemons.start(3)  # it leaves the checkpoint to the others for a while
    put(daemons.api(3), "waiting", "w", "waiting")
    records = nodes.quorate("read", LOG, "--from", str(filled)).stdout.splitlines()
    first = next(at for at, record in enumerate(records) if b'"service.register"' in record)
    check(any(record.startswith(b'{"checkpoint"') and json.loads(record)["checkpoint"][-1] for record in records[:first]),
          "no whole checkpoint stands before the registration")
    daemons.start(1, 2)


def retention_grows_with_the_state(daemons):
    """A checkpoint of megabytes raises the retention, and its writer may crash and lose its directory"""
    api = daemons.api(2)
    for batch in range(80):
        large = [{**instance, "service": "large", "id": f"{batch}-{instance['id']}"} for instance in BALLAST]
        wait_for(lambda large=large: api.send("post", "/v1/service-registrations", {"instances": large}).status == 200,
                 PATIENCE_S, "registered")

    def raised():
        churn(daemons, 2)
        return [record["args"] for record in control_records(daemons) if record["type"] == "log.alter"]
    equal(wait_for(raised, PATIENCE_S, "the retention is raised")[0], {"name": LOG, "retention_bytes": 64 << 20}, "the record")
    daemons.kill(1)  # the first to write checkpoints, so this one may stay incomplete
    shutil.rmtree(directory(daemons, 1))
    daemons.start(1)
    check(contents(daemons, 1) == contents(daemons, 2), "daemon 1 has another registry than daemon 2")
    equal(api.ask("delete", "/v1/services/large").status, 200, "deleting the service")


def everything_restarts(daemons):
    """After a restart of everything the registry is the same; a snapshot answers local lookups meanwhile"""
    wanted = contents(daemons, 1)
    stop_all(daemons)
    daemons.start()
    stale = daemons.api(2).get(services.path("orders", consistency="local"))
    equal((len(stale["instances"]), stale["age_ms"]), (9, None), "instances and age without nodes")
    daemons.cluster.start()
    put(daemons.api(3), "orders", "later", "later")
    for node in daemons.cluster.nodes:
        now = contents(daemons, node)
        del now["orders"]["later"]
        equal(now, wanted, f"the registry at daemon {node}")


def a_backup_has_it(daemons):
    """A restore of all nodes brings back the registry of the backup, also at a daemon that kept a newer snapshot"""
    nodes = daemons.cluster
    wanted = contents(daemons, 1)
    backup = os.path.join(nodes.directory, "backup")
    source = nodes.leader(LOG)
    wait_settled(nodes, source, LOG)
    nodes.quorate_log("backup", nodes.data(source), "-o", backup)
    put(daemons.api(1), "orders", "lost", "lost")
    stop_all(daemons)
    for node in nodes.nodes:
        shutil.rmtree(nodes.data(node))
        nodes.quorate_log("restore", backup, nodes.data(node), "--node", str(node))
    for node in (2, 3):
        shutil.rmtree(directory(daemons, node))
    nodes.start()
    daemons.start()
    for node in nodes.nodes:
        equal(contents(daemons, node), wanted, f"the registry at daemon {node}")


def one_node_is_left(daemons):
    """After the majority is lost, the node that is left goes on with the whole registry"""
    nodes = daemons.cluster
    wanted = contents(daemons, 1)
    daemons.close()
    nodes.kill_all()
    backup = os.path.join(nodes.directory, "left")
    nodes.quorate_log("backup", nodes.data(1), "--majority-lost", "-o", backup)
    shutil.rmtree(nodes.data(1))
    shutil.rmtree(directory(daemons, 1))
    nodes.quorate_log("restore", backup, nodes.data(1), "--node", "1", "--members", "1")
    nodes.start(1)
    daemons.start(1)
    equal(contents(daemons, 1), wanted, "the registry")
    put(daemons.api(1), "orders", "alone", "alone")


def a_later_version_stops_it(daemons):
    """A daemon that meets a record of a later version refuses lookups and registrations, and is not ready"""
    api = daemons.api(1)
    daemons.wait_ready(1)
    daemons.cluster.quorate("append", LOG, input=b'{"v":99,"type":"service.new","id":"n","by":"","at_ms":1,"args":{}}\n')
    equal(api.ask("get", services.path("orders")).status, 503, "a lookup")
    for answer in (api.ask("put", services.path("orders", "z"), {"address": "127.0.0.1", "port": 80}),
                   api.send("get", "/readyz")):
        check(answer.status == 503 and b"update quorate" in answer.body, repr(answer))


def wait_done(daemons, node, begun):
    equal(begun.status, 202, repr(begun))
    path = f"/v1/operations/{begun.json['id']}?wait=5"
    api = daemons.api(node)
    wait_for(lambda: api.get(path)["state"] != "running", PATIENCE_S, "the operation has ended")
    equal(api.get(path)["state"], "done", repr(api.get(path)))


def it_moves_and_is_taken_back():
    """A new control log takes the log back by itself; it leaves a node that is drained and removed; a new cluster begins empty"""
    with services.running({"control": {"nodes": "1", "spare": "4"}}, nodes=2, logs=()) as daemons:
        nodes = daemons.cluster
        register(daemons.api(2), "orders", "a")
        wait_done(daemons, 2, daemons.api(2).ask("post", f"/v1/logs/{LOG}/members", {"verb": "replace", "old": 1, "nodes": [2], "kept_up_s": 0.1}))
        wait_for(lambda: 1 not in nodes.replicas(LOG), PATIENCE_S, "node 1 has given the log up")
        register(daemons.api(1), "orders", "b")

        for node in nodes.nodes:
            daemons.kill(node)
            shutil.rmtree(directory(daemons, node))
        nodes.kill_all()
        shutil.rmtree(nodes.data(1))
        nodes.start()
        begin_control_log(nodes)
        nodes.stop()
        daemons.start()  # before the nodes, so their first pictures show no log
        nodes.start(2)
        nodes.start(1)
        for node in nodes.nodes:
            equal(sorted(contents(daemons, node)["orders"]), ["a", "b"], f"instances at daemon {node}")
        check("services.adopt" in [record["type"] for record in control_records(daemons)], "no record took it back")
        check("--adopt" not in daemons.output(2), "daemon 2 advises a command that is refused")

        wait_done(daemons, 1, daemons.api(1).ask("post", "/v1/nodes/2/drain"))
        wait_for(lambda: list(nodes.replicas(LOG)) == [1], PATIENCE_S, "only node 1 has the log")
        put(daemons.api(2), "orders", "c", "c")
        daemons.kill(2)
        nodes.kill(2)
        nodes.quorate("node", "remove", "2")
        put(daemons.api(1), "orders", "d", "d")
        equal(sorted(contents(daemons, 1)["orders"]), ["a", "b", "c", "d"], "instances after the node has gone")

        stop_all(daemons)
        for node in nodes.nodes:
            shutil.rmtree(nodes.data(node))
        nodes.start()
        daemons.start(1)
        daemons.wait_ready(1)
        equal(contents(daemons, 1), {}, "the registry of a new cluster, beside an old snapshot")
        put(daemons.api(1), "fresh", "f", "f")
        equal(list(contents(daemons, 1)), ["fresh"], "services")


if __name__ == "__main__":
    tap.run([nothing_before_the_first, daemons_race, it_is_the_clusters_own,
             reads_are_linearizable, kills_lose_nothing, it_is_bounded, retention_never_came_near,
             writers_wait_for_a_checkpoint, retention_grows_with_the_state, everything_restarts,
             a_backup_has_it, one_node_is_left, a_later_version_stops_it,
             it_moves_and_is_taken_back], lambda: services.running(SETTINGS))
