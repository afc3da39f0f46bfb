"""A cluster with control daemons, and the callers of its API: holders of the key, users and clients."""

import contextlib
import json
import os
import socket
import subprocess

import cluster
import contract
import controld
import tap
from tap import equal

PAGE = {"Accept": "application/json"}
SETTINGS = {"control": {"nodes": "1,2,3"}}


class Site:
    """Nodes and their daemons."""

    def __init__(self, nodes, daemons):
        self.nodes, self.daemons = nodes, daemons

    def api(self, authorization=None, node=1):
        return contract.Api(self.daemons.address(node), authorization)

    def socket_path(self, node=1):
        return os.path.join(self.nodes.directory, "run", f"control-{node}.sock")

    def local(self, node=1):
        """As the user of the daemon, who is an admin."""
        return contract.Api(self.socket_path(node))

    def key_pass(self, node=1):
        """What the node gives its own user."""
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as sock:
            sock.settimeout(60)
            sock.connect(f"\0quorate/{self.nodes.host(node)}")
            return sock.recv(1024)

    def holder(self, node=1):
        return self.api(f"Bearer qk.{self.key_pass(node).hex()}", node)

    def change(self, method, path, body=None):
        answer = self.local().ask(method, path, body)
        equal(answer.status // 100, 2, f"{method} {path}: {answer}")
        return answer.json

    def role(self, name, *grants):
        """A grant is "nodes:read", or "logs:append,read:orders*"."""
        keys = ("resource", "verbs", "pattern")
        rows = [dict(zip(keys, grant.split(":"))) for grant in grants]
        self.change("post", "/v1/roles", {"name": name, "grants": [{**row, "verbs": row["verbs"].split(",")}
                                                                   for row in rows]})

    def token(self, subject, life_s=3600):
        return "Bearer " + self.change("post", "/v1/tokens", {"subject": subject, "life_s": life_s})["token"]

    def user(self, name, *roles):
        """A new user; the value of an Authorization header for it."""
        self.change("post", "/v1/users", {"name": name, "roles": list(roles)})
        return self.token(f"user:{name}")

    def client(self, name, *roles):
        """A new client; its secret."""
        return self.change("post", "/v1/clients", {"name": name, "roles": list(roles)})["secret"]

    def append_as(self, client, secret, log):
        """`quorate append` with these credentials, fed by the caller."""
        path = os.path.join(self.nodes.directory, f"{client}.credentials")
        with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="utf-8") as out:
            out.write(f"api = http://{self.daemons.address(1)}\nclient_id = {client}\nclient_secret = {secret}\n")
        return self.nodes.popen("append", log, env={**os.environ, "QUORATE_CREDENTIALS": path}, bufsize=0,
                                stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)

    def administer(self, node, command):
        """The answer of a node's administration socket."""
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as sock:
            sock.settimeout(60)
            sock.connect(os.path.join(self.nodes.directory, "run", f"admin-node{node}.sock"))
            sock.send(command.encode())
            return sock.recv(1 << 16).decode()

    def metric(self, name, node=1, label=""):
        lines = self.local(node).ask("get", "/metrics").body.decode().splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith(name + "{") and label in line)

    def wait_ready(self, *nodes):
        for node in nodes or self.nodes.nodes:
            cluster.wait_for(lambda node=node: self.api(node=node).ask("get", "/readyz").status == 200, 60,
                             f"daemon {node} of use")


@contextlib.contextmanager
def stream(api, path):
    """The response to a request for events."""
    with contextlib.closing(api.connect()) as connection:
        connection.request("GET", path, headers={**api.credentials, "Accept": "text/event-stream"})
        with connection.getresponse() as response:
            yield response


def events_of(response):
    """The data of its events, until it ends."""
    return (json.loads(line[6:]) for line in response if line.startswith(b"data: "))


@contextlib.contextmanager
def site(security="required"):
    with tap.small_cluster(SETTINGS, security=security, logs=("demo", "orders")) as nodes, \
            controld.Daemons(nodes) as daemons:
        nodes.start()
        daemons.start()
        made = Site(nodes, daemons)
        made.wait_ready()
        yield made
