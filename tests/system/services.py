"""What the tests of services share: a cluster with its daemons, the requests of the service API, a reader of
server-sent events and a small upstream."""

import contextlib
import http.server
import json
import threading
import time
import urllib.parse

import tap
from cluster import Problem, wait_for
from controld import Daemons
from tap import check, diag, equal


@contextlib.contextmanager
def running(settings=None, nodes=3, flags=(), **options):
    """A cluster with a control log and a ready daemon beside each node. Gives the Daemons; `.cluster` is the Cluster."""
    merged = dict(settings or {})
    merged["control"] = {"nodes": ",".join(str(node) for node in range(1, nodes + 1)), **merged.get("control", {})}
    with tap.small_cluster(merged, nodes=nodes, **options) as cluster, Daemons(cluster, flags) as daemons:
        cluster.start()
        daemons.start()
        try:
            daemons.wait_ready()
            yield daemons
        except Problem:
            for node in cluster.nodes:
                diag(f"control daemon {node}: {daemons.output(node)}")
            raise


def path(service, instance=None, **query):
    """The URL of a service's instances, or of one. A list in the query repeats its name."""
    names = [service, "instances", *([] if instance is None else [instance])]
    url = "/v1/services/" + "/".join(urllib.parse.quote(name, safe="") for name in names)
    return url + ("?" + urllib.parse.urlencode(query, doseq=True, quote_via=urllib.parse.quote) if query else "")


def register(api, service, instance, port=8080, address="127.0.0.1", **members):
    """Register an instance, which has to succeed. Gives the answer's JSON."""
    answer = api.ask("put", path(service, instance), {"address": address, "port": port, **members})
    check(answer.status in (200, 201), f"registering {service}/{instance}: {answer}")
    return answer.json


def deregister(api, service, instance):
    answer = api.ask("delete", path(service, instance))
    equal(answer.status, 200, f"deregistering {service}/{instance}: {answer}")
    return answer.json


def renew(api, service, instance):
    """Gives the Answer, whatever it is."""
    return api.ask("put", path(service, instance) + "/renew")


def lookup(api, service, **query):
    """The instances of one page, by id."""
    return {instance["id"]: instance for instance in api.get(path(service, **query))["instances"]}


def health(api, service, instance):
    """"passing", "critical", or None if there is no such instance."""
    answer = api.ask("get", path(service, instance))
    check(answer.status in (200, 404), f"looking at {service}/{instance}: {answer}")
    return answer.json["health"] if answer.status == 200 else None


def wait_health(api, service, instance, wanted, timeout_s=60):
    wait_for(lambda: health(api, service, instance) == wanted, timeout_s, f"{service}/{instance} {wanted or 'gone'}")


class Events:
    """A stream of /v1/service-events. `last` is the newest id, as a browser keeps it."""

    def __init__(self, api, last=None, **query):
        self.last = last
        self.connection = api.connect()
        headers = {**api.credentials, **({} if last is None else {"Last-Event-ID": str(last)})}
        self.connection.request("GET", "/v1/service-events?" + urllib.parse.urlencode(query, quote_via=urllib.parse.quote),
                                headers=headers)
        self.response = self.connection.getresponse()
        equal(self.response.status, 200, "the status of the stream")

    def next(self):
        """The data of the next event; None at the end of the stream."""
        fields = {}
        deadline = time.monotonic() + 60
        while line := self.response.readline():
            check(time.monotonic() < deadline, "no event within a minute")
            name, _, value = line.decode().rstrip("\n").partition(": ")
            if line != b"\n":
                fields[name] = value
                continue
            self.last = int(fields["id"]) if "id" in fields else self.last
            if "data" in fields:
                data = json.loads(fields["data"])
                equal(fields["event"], data["type"], "the name of the event")
                return data
        return None

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.response.close()
        self.connection.close()


class Upstream:
    """An HTTP server on loopback. It answers every request with `status` and JSON that repeats the request, and keeps
    the same in `requests`."""

    def __init__(self, name="upstream", port=0):
        self.name = name
        self.status = 200
        self.requests = []
        self.closed = False
        upstream = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def handle(self):
                with contextlib.suppress(ConnectionResetError):
                    super().handle()

            def answer(self):
                if upstream.closed:
                    self.close_connection = True
                    return
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                request = {"name": upstream.name, "method": self.command, "path": self.path,
                           "headers": {name.lower(): value for name, value in self.headers.items()},
                           "body": body.decode(errors="replace")}
                upstream.requests.append(request)
                text = json.dumps(request).encode()
                self.send_response(upstream.status)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                if self.command != "HEAD":
                    self.wfile.write(text)

            do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = answer

            def log_message(self, *_):
                pass

        class Server(http.server.ThreadingHTTPServer):
            request_queue_size = 128

        self.server = Server(("127.0.0.1", port), Handler)
        self.port = self.server.server_port
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        """Refuse new connections, and drop open ones at their next request."""
        if not self.closed:
            self.closed = True
            self.server.shutdown()
            self.server.server_close()

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.close()


def contract_values(api, upstream):
    """For contract.py: what stands for {...} in the routes of services."""
    register(api, "orders", "one", upstream.port, check={"kind": "ttl", "ttl_ms": 3600_000})
    return {"service": "orders", "instance": "one", "path": "page"}
