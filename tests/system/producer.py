"""A producer's session, opened and used by hand."""

import contextlib

import wire
from tap import cluster, equal


class Producer:
    """One session, and its first chunk."""

    def __init__(self, nodes, nonce=41, records=(b"exactly", b"once"), log="demo"):
        self.nodes, self.nonce, self.records, self.log = nodes, nonce, records, log
        self.session = None
        self.answer = None

    def _ask(self, kind, make, parse):
        """The leader's (status, value). A new leader is busy at first, and may lose its office at any time."""
        name, group = self.nodes.status()["cluster"], self.nodes.group(self.log)["group"]

        def verdict():
            leader = self.nodes.leader(self.log)
            client = wire.Client(("127.0.0.1", self.nodes.ports + 16 * (leader - 1)), name, timeout_s=1)
            with contextlib.closing(client), contextlib.suppress(TimeoutError):
                client.send_messages(make(group), to=leader)
                status, value = parse(client.receive(kind))
                if status not in (wire.STATUS_BUSY, wire.STATUS_NOT_LEADER):
                    return status, value
            return None

        return cluster.wait_for(verdict, 60, "an answer of the leader")

    def open(self):
        """The session's number."""
        status, session = self._ask(wire.SESSION_REPLY, lambda group: wire.session_open(self.nonce, group),
                                    lambda body: wire.session_reply(body)[::-1])
        equal(status, wire.STATUS_OK, "status of the session")
        return session

    def chunk(self):
        """(status, answers)"""
        return self._ask(wire.CHUNK_REPLY, lambda group: wire.chunk(self.session, self.nonce, 0, self.records, group),
                         lambda body: wire.chunk_reply(body)[3:])

    def append(self):
        self.session = self.open()
        self.answer = self.chunk()
        equal(self.answer[0], wire.STATUS_OK, "status of the chunk")

    def append_opaque(self):
        """A batch that no reader can decode."""
        session = self.open()
        status, _ = self._ask(wire.CHUNK_REPLY, lambda group: wire.batch(session, self.nonce, 0, 1, b"opaque", group, is_opaque=True),
                              lambda body: wire.chunk_reply(body)[3:])
        equal(status, wire.STATUS_OK, "status of the batch")

    def repeat(self):
        """It is known, and nothing is appended twice."""
        equal(self.open(), self.session, "the session of a repeated opening")
        end = self.nodes.end(self.log)  # a leader that answers knows what is committed
        equal(self.chunk(), self.answer, "the answer to a repeated chunk")
        equal(self.nodes.end(self.log), end, "records after a repeated chunk")
