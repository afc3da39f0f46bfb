#!/usr/bin/env python3
"""`quorate service` against real daemons, and the two example services that find and call each other."""

import contextlib
import hashlib
import json
import os
import pty
import queue
import random
import re
import shutil
import signal
import socket
import subprocess
import termios
import threading
import unicodedata

import services
import tap
import upstreams
from cluster import freeze, mortal, wait_for
from tap import Skip, check, diag, equal
from typed import EVIL, on_terminal

EXAMPLES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../dataplane/client/example")


def run(daemons, *arguments, status=0, **options):
    """What a service command printed, and what it complained of."""
    if "input" not in options:
        options.setdefault("stdin", subprocess.DEVNULL)
    done = daemons.cluster.quorate("service", *arguments, check=False, **options)
    out, said = done.stdout.decode(errors="replace"), done.stderr.decode(errors="replace")
    equal(done.returncode, status, f"service {' '.join(arguments)}: {out}{said}: the exit code")
    return out, said


def as_json(daemons, *arguments, **options):
    return json.loads(run(daemons, *arguments, "-o", "json", **options)[0])


@contextlib.contextmanager
def started(command, **options):
    """A process with its children, whose lines of output `line()` gives."""
    options.setdefault("stdin", subprocess.DEVNULL)
    with subprocess.Popen(mortal(command), stdout=subprocess.PIPE, start_new_session=True, **options) as process:
        lines = queue.Queue()
        reader = threading.Thread(target=lambda: [lines.put(line.decode()) for line in process.stdout])
        reader.start()
        process.line = lambda: lines.get(timeout=60)
        try:
            yield process
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            reader.join()


def background(daemons, *arguments, **options):
    return started([daemons.cluster.binary("quorate"), "--config", daemons.cluster.config, "service", *arguments], **options)


@contextlib.contextmanager
def without(daemons, node, hangs=False):
    """While this daemon is dead, or hangs."""
    if hangs:
        freeze(daemons.processes[node])
    else:
        daemons.kill(node)
    try:
        yield
    finally:
        if hangs:
            daemons.processes[node].send_signal(signal.SIGCONT)
        else:
            daemons.start(node)
    try:  # not in `finally`: a SIGTERM to the test's group also ends the daemons, and must not look like their crash
        daemons.wait_ready()
    except OSError:
        diag(f"daemon {node}: exit code {daemons.processes[node].poll()}: {daemons.output(node)}")
        raise


def all_addresses(daemons):
    return ",".join(daemons.address(node) for node in daemons.cluster.nodes)


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def life_of_a_service(daemons):
    """register, list, describe, deregister and delete, with their JSON and their refusals"""
    check("no service is registered" in run(daemons, "list")[1], "the empty list has no hint")
    run(daemons, "top")
    line = ["register", "orders", "127.0.0.1:8080", "--tag", "v2", "--tag", "a&b", "--meta", "k=x=y", "--zone", "east",
            "--weight", "3", "--ttl", "10m", "--remove-after", "2h"]
    check("would be registered" in run(daemons, *line, "--dry-run")[0], "a dry run")
    equal(services.lookup(daemons.api(1), "orders"), {}, "instances after a dry run")
    equal(run(daemons, *line)[0], "instance '127.0.0.1:8080' of service 'orders' registered\n", "what it says")
    equal(as_json(daemons, *line)["result"], "unchanged", "the same again")
    run(daemons, "register", "orders", "https://127.0.0.1:8443", "--id", "b")
    found = as_json(daemons, "list", "orders", "--tag", "v2", "--tag", "a&b", "--zone", "east")["instances"]
    equal([(one["tags"], one["metadata"], one["weight"], one["check"]["ttl_ms"], one["remove_after_ms"]) for one in found],
          [(["a&b", "v2"], {"k": "x=y"}, 3, 600000, 7200000)], "what was registered")
    check(re.search(r"^orders +2 +2 +0 ", run(daemons, "list")[0], re.M), "the list of services")
    check(re.search(r"^b +https://127.0.0.1:8443 +passing", run(daemons, "list", "orders", "--local")[0], re.M), "the instances")
    equal(len(run(daemons, "list", "orders", "-o", "csv")[0].splitlines()), 3, "lines of CSV")
    check("2 passing, 0 critical" in run(daemons, "describe", "orders", "--local")[0], "describe")
    check("metadata  k=x=y\ncheck     ttl 10m" in run(daemons, "describe", "orders", "127.0.0.1:8080", "--local")[0], "an instance")
    for words, next_word in [(["describe", ""], "orders"), (["deregister", "orders", ""], "b")]:
        check(next_word in daemons.cluster.quorate("completion", "next", "--", "service", *words).stdout.decode().split(), "completion")
    for arguments, status, cause in [
            (["register", "orders", "127.0.0.1"], 2, "not an address with a port"),
            (["register", "orders", "::1:80"], 2, "not an address with a port"),
            (["register", "a/b", "127.0.0.1:80"], 2, "not a name"),
            (["register", "a\x1b[2J", "127.0.0.1:80"], 2, "control character"),
            (["register", "orders", "127.0.0.1:80", "--ttl", "1s", "--tcp"], 2, "one check"),
            (["register", "orders", "127.0.0.1:80", "--keep"], 2, "--ttl"),
            (["register", "orders", "127.0.0.1:80", "--ttl", "9s", "true"], 2, "after '--'"),
            (["register", "orders", "127.0.0.1:80", "--ttl", "1ms"], 2, "100ms to 24h"),
            (["register", "orders", "127.0.0.1:80", "--weight", "99999"], 1, "weight"),
            (["list", "--tag", "v2"], 2, "name a service"),
            (["describe", "nothing"], 1, "nothing"),
            (["top", "nothing"], 1, "nothing"),
            (["deregister", "orders", "c"], 1, "'c'"),
            (["delete", "orders"], 2, "--yes")]:
        said = run(daemons, *arguments, status=status)[1]
        check(cause in said and "\x1b" not in said and "/v1/" not in said, f"{arguments} said {said!r}")
    run(daemons, "deregister", "orders", "b")
    equal(list(services.lookup(daemons.api(1), "orders")), ["127.0.0.1:8080"], "what is left")
    run(daemons, "delete", "orders", "--yes")
    equal(as_json(daemons, "list")["services"], [], "services at the end")


def many_instances(daemons):
    """list reads all pages"""
    ids = sorted(f"é {number}" for number in range(1100))
    for first in range(0, len(ids), 100):
        batch = [{"service": "many", "id": name, "address": "127.0.0.1", "port": 80} for name in ids[first:first + 100]]
        equal(daemons.api(1).send("post", "/v1/service-registrations", {"instances": batch}).status, 200, "a batch")
    equal([one["id"] for one in as_json(daemons, "list", "many")["instances"]], ids, "the ids")
    check("and 100 more" in run(daemons, "top", "many")[0], "top hides that it shows a part")
    run(daemons, "delete", "many", "--yes")


def cells(text):
    return sum(0 if unicodedata.category(sign) == "Mn" else 2 if unicodedata.east_asian_width(sign) in "WF" else 1 for sign in text)


def any_script(daemons):
    """names in any script line up, and a terminal gets nothing that it would obey"""
    with contextlib.closing(upstreams.Scripted(lambda wire: wire.answer(EVIL + "größer\r\n".encode()))) as upstream:
        for name in ("注文サービス", "заказы", "cafe\u0301", "a %2F?#"):
            run(daemons, "register", "注文 ?", f"127.0.0.1:{upstream.port}", "--id", name, "--meta", f"{name}={name}")
        for command in ("list", "describe", "top"):
            rows = [row for row in run(daemons, command, "注文 ?")[0].splitlines() if re.search(r"  (passing|HEALTH)  ", row)]
            equal((len(rows), len({cells(re.split("passing|HEALTH", row)[0]) for row in rows})), (5, 1), f"{command}: rows, and their widths")
        equal(on_terminal(daemons.cluster, "service", "call", "注文 ?", "/ü b"),
              (0, "^[]0;owned^G^[[2J <U+009B>31m <9B>31m <U+202E>txtgrößer\r\n".encode()), "what a terminal got")
        check("/%C3%BC%20b" in str(upstream.requests[-1][0]), f"the instance was asked {upstream.requests[-1][0]}")
    run(daemons, "delete", "注文 ?", "--yes")


def calls(daemons):
    """call sets method and headers, and its exit code and message say what went wrong"""
    with services.Upstream() as upstream:
        services.register(daemons.api(1), "calls", "a", upstream.port)
        got = json.loads(run(daemons, "call", "calls", "/x?y=1", "-X", "PATCH", "-H", "X-One: 1", "-d", "tea")[0])
        equal((got["method"], got["path"], got["headers"]["x-one"], got["body"], got["headers"].get("content-type")),
              ("PATCH", "/x?y=1", "1", "tea", None), "what the instance got")
        equal(json.loads(run(daemons, "call", "calls", input=b"unread")[0])["body"], "", "the body of a GET")
        check(re.match(r"HTTP/1.1 200.*Quorate-Instance: a\n", run(daemons, "call", "calls", "-X", "HEAD")[0], re.S), "HEAD")
        upstream.status = 404
        out, said = run(daemons, "call", "calls", status=1)
        check(json.loads(out)["method"] == "GET" and "status 404" in said, f"an instance's 404: {said}")
    out, said = run(daemons, "call", "calls", status=1)
    check(out == "" and "'a'" in said, f"a dead instance: {said}")
    check("nothing" in run(daemons, "call", "nothing", status=1)[1], "an unknown service")
    run(daemons, "call", "calls", "-H", "X: 1\r\nY: 2", status=2)
    run(daemons, "call", "calls", "-X", "GET / HTTP/1.1", status=2)
    for script, flags, cause in [(upstreams.says("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf"), [], "incomplete"),
                                 (upstreams.silent, ["--timeout", "300ms"], "'a'")]:
        with contextlib.closing(upstreams.Scripted(script)) as upstream:
            services.register(daemons.api(1), "calls", "a", upstream.port)
            said = run(daemons, "call", "calls", *flags, status=1)[1]
            check(cause in said, f"it said {said}")
    run(daemons, "delete", "calls", "--yes")


def streams(daemons):
    """call streams both ways: an answer comes before the input ends, and 128 MiB pass in little memory"""
    with contextlib.closing(upstreams.Scripted(upstreams.echo)) as upstream:
        services.register(daemons.api(1), "echo", "a", upstream.port)
        with background(daemons, "call", "echo", "-X", "POST", stdin=subprocess.PIPE, bufsize=0) as call:
            for line in ("one\n", "two\n"):
                call.stdin.write(line.encode())
                equal(call.line(), line, "the echo")
            call.stdin.close()
            equal(call.wait(60), 0, "the exit code")
        piece, count = random.Random(1).randbytes(1 << 20), 128
        wanted, got, size = hashlib.md5(), hashlib.md5(), 0
        with daemons.cluster.popen("service", "call", "echo", "-f", "-", stdin=subprocess.PIPE, stdout=subprocess.PIPE) as call:
            feeder = threading.Thread(target=lambda: [(call.stdin.write(piece), wanted.update(piece), call.stdin.flush()) for _ in range(count)])
            feeder.start()
            while size < count << 20 and (data := call.stdout.read1(1 << 20)):
                got.update(data)
                size += len(data)
            feeder.join()
            with open(f"/proc/{call.pid}/status", encoding="utf-8") as status:
                peak_kib = int(re.search(r"VmHWM:\s*(\d+)", status.read())[1])
        diag(f"peak memory {peak_kib} KiB")
        equal((call.returncode, got.hexdigest()), (0, wanted.hexdigest()), "exit code and digest")
        check(peak_kib < 64 << 10, "it keeps the body in memory")
        with open(__file__, encoding="utf-8") as file:
            equal(run(daemons, "call", "echo", "-f", __file__)[0], file.read(), "a file")
    run(daemons, "delete", "echo", "--yes")


def running_a_command(daemons):
    """register runs a command, deregisters before it passes a signal on, and exits as the command does"""
    line = ["register", "job", "127.0.0.1:80", "--ttl", "10m", "--"]
    listing = f"{daemons.cluster.binary('quorate')} --config {daemons.cluster.config} service list job -o csv | wc -l"
    equal(run(daemons, *line, "sh", "-c", f"{listing}; exit 7", status=7)[0].splitlines()[1], "2", "lines while it ran")
    check("cannot be run" in run(daemons, *line, "/nonexistent", status=127)[1], "a missing command")
    equal(services.lookup(daemons.api(1), "job"), {}, "instances afterwards")
    with background(daemons, *line, "sh", "-c", f"trap '{listing}; exit 5' TERM; echo up; while sleep 0.1; do :; done") as keeper:
        keeper.line()
        equal(keeper.line(), "up\n", "the command")
        keeper.terminate()
        equal((keeper.line(), keeper.wait(60)), ("1\n", 5), "lines when the signal came, and the exit code")
    run(daemons, "delete", "job")


def failing_daemons(daemons):
    """while a daemon hangs or is dead: --keep renews, watch has no gap and no repetition, call and top work"""
    api = daemons.api(3)
    with services.Upstream() as upstream, background(daemons, "watch", "-o", "json") as watch, background(daemons, "watch") as text:
        equal([json.loads(watch.line())["type"] for _ in range(2)], ["reset", "synced"], "how the stream begins")
        check("synced" in text.line(), "how the text begins")
        with background(daemons, "register", "kept", f"127.0.0.1:{upstream.port}", "--id", "a", "--ttl", "4s", "--keep") as keeper:
            keeper.line()  # it has its answer, so it is renewing
            events = [json.loads(watch.line())]
            check("registered    kept/a at 127.0.0.1" in text.line(), "the line of a registration")
            with without(daemons, 1, hangs=True):
                run(daemons, "call", "kept", "-d", "once")
                equal(len(upstream.requests), 1, "requests at the instance")
                services.register(api, "clock", "a", check={"kind": "ttl", "ttl_ms": 5000})
                services.wait_health(api, "clock", "a", "critical")  # more than a TTL has passed
            with without(daemons, 1):
                services.deregister(api, "kept", "a")
                services.wait_health(api, "kept", "a", "passing")
                run(daemons, "call", "kept")
                check("daemons of nodes 2,3.\nNo answer from" in run(daemons, "top", status=3)[0], "top hides the dead daemon")
                keeper.send_signal(signal.SIGINT)
                equal(keeper.wait(60), 0, "the exit code")
        while sum(event["type"] == "deregistered" for event in events) < 2:
            events.append(json.loads(watch.line()))
        equal([event["index"] - events[0]["index"] for event in events], list(range(len(events))), "the indexes")
        equal([event["type"] for event in events if event["service"] == "kept"], ["registered", "deregistered"] * 2, "its life")
        watch.terminate()
        equal(watch.wait(60), 0, "the exit code of watch")
    with background(daemons, "watch", "clock", "--from", str(events[0]["index"]), "-o", "json") as watch:
        equal([json.loads(watch.line())["type"] for _ in range(2)], ["registered", "health"], "one service, from an index")
    run(daemons, "delete", "clock", "--yes")


def broken_streams(daemons):
    """watch drops half an event, resumes behind the last id, and lists all again after a listing that broke off"""
    bodies = ['id: 0\ndata: {"type":"reset"}\n\ndata: {"type":"present"}\n\n',
              'id: 0\ndata: {"type":"reset"}\n\nid: 5\ndata: {"type":"synced"}\n\nid: 8\n\nid: 9\ndata: {"type":"half"}\n',
              'id: 9\ndata: {"type":"whole"}\n\n']

    def daemon(wire):
        wire.send("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
        wire.chunk(bodies.pop(0).encode())
        return False if bodies else upstreams.silent(wire)

    with contextlib.closing(upstreams.Scripted(daemon)) as mock, \
            background(daemons, "watch", "s", "-o", "json", "--api", f"127.0.0.1:{mock.port}") as watch:
        equal([json.loads(watch.line())["type"] for _ in range(5)], ["reset", "present", "reset", "synced", "whole"], "the events")
        equal([line.split()[1].split("?")[1] for line, _ in mock.requests],
              ["service=s&present=1", "service=s&present=1", "service=s&from=9"], "what it asked for")


def live_top(daemons):
    """on a terminal top draws again and again, and fits the screen"""
    for number in range(20):
        services.register(daemons.api(1), "tall", f"instance-with-a-long-name-{number}")
    ours, theirs = pty.openpty()
    termios.tcsetwinsize(theirs, (24, 80))
    with daemons.cluster.popen("service", "top", "tall", stdin=subprocess.DEVNULL, stdout=theirs) as top:
        os.close(theirs)
        sent = b""
        while sent.count(b"\x1b[H") < 3:
            sent += os.read(ours, 65536)
        top.kill()
    os.close(ours)
    lines = re.sub(r"\x1b\[[\d;]*[a-zA-Z]", "", sent.split(b"\x1b[H")[2].decode()).splitlines()
    check(len(lines) < 24 and max(map(cells, lines)) <= 80 and "and 7 more" in lines, "\n".join(lines))
    run(daemons, "delete", "tall", "--yes")


def examples(daemons):
    """the examples find and call each other; one is killed, its breaker opens, the monitor says so, and calls continue"""
    if not all(shutil.which(tool) for tool in ("busybox", "curl", "jq")):
        raise Skip("busybox, curl or jq is not installed")
    environment = {**os.environ, "QUORATE_API": all_addresses(daemons), "TMPDIR": daemons.cluster.directory}
    program = os.path.join(tap.BUILD, "dataplane/client/greeter")
    ports = [free_port() for _ in range(3)]
    doomed, spared = (f"127.0.0.1:{port}" for port in ports[:2])

    def greeting(node):
        out = run(daemons, "call", "greeter", "--api", daemons.address(node))[0]
        found = re.fullmatch(r"Hello from port (\d+)\. It is \d\d:\d\d:\d\d\.\n", out)
        check(found, f"the greeting is {out!r}")
        return int(found[1])

    def figures():
        return {one["id"]: one for one in as_json(daemons, "describe", "greeter")["monitor"]["instances"]}

    with started([program, str(ports[0])], env=environment) as first, started([program, str(ports[1])], env=environment) as second, \
            started([os.path.join(EXAMPLES, "clock.sh"), str(ports[2])], env=environment) as clock:
        wait_for(lambda: re.match(r"greeters at \S+ \S+: Hello from port \d+\. It is", clock.line()), 60, "the script's call")
        wait_for(lambda: greeting(2) == ports[0], 60, "a call of the first")
        wait_for(lambda: greeting(3) == ports[1], 60, "a call of the second")
        first.kill()
        killed_ms = daemons.api(2).get("/v1/service-monitor")["time_ms"]
        first.wait()
        wait_for(lambda: equal(greeting(2), ports[1], "who greets") or 2 in figures()[doomed]["breaker_nodes"], 60, "the breaker")
        equal([greeting(node) for node in (1, 2, 3) * 3], [ports[1]] * 9, "who greets afterwards")
        now = figures()
        check(now[doomed]["breaker_since_ms"] >= killed_ms - 1000 and now[spared]["breaker"] == "closed", f"the breakers: {now}")
        counts = [daemons.api(node).get("/v1/services/greeter/monitor")["services"][0]["calls"]["requests"] for node in (1, 2, 3)]
        total = as_json(daemons, "top", "greeter", status=3)
        check(total["nodes"] == [1, 2, 3] and sum(counts) <= total["services"][0]["calls"]["requests"],
              f"{counts} add up to {total}")
        for arguments, status in (["top"], 3), (["top", "greeter"], 3), (["describe", "greeter"], 0), (["describe", "greeter", doomed], 0):
            sentence = run(daemons, *arguments, status=status)[0].splitlines()[0]
            check(doomed in sentence and spared not in sentence, f"{arguments} begins with {sentence}")
        check(re.search(rf"{doomed}\n(  critical .*\n)?  breaker   \S+ since [-\d]+ [:\d]+, at node.*\n  failed    last at .*refused",
                        run(daemons, "describe", "greeter")[0]), "describe does not say when and why")
        for process, name in (clock, "clock"), (second, "greeter"):
            process.terminate()
            process.wait(60)
            check(set(services.lookup(daemons.api(1), name)) <= {doomed}, f"{name} did not deregister")


if __name__ == "__main__":
    tap.run([life_of_a_service, many_instances, any_script, calls, streams, running_a_command, failing_daemons,
             broken_streams, live_top, examples], services.running)
