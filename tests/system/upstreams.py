"""Instances that follow a script byte by byte, and the same kind of client, for the tests of calls."""

import contextlib
import socket
import threading

PATIENCE_S = 60


class Wire:
    """One end of a connection."""

    def __init__(self, sock):
        sock.settimeout(PATIENCE_S)
        self.sock = sock
        self.file = sock.makefile("rb")
        self.line, self.fields = "", []

    def send(self, data):
        self.sock.sendall(data.encode() if isinstance(data, str) else data)

    def read_head(self):
        """False if the connection ends first."""
        self.line, self.fields = self.file.readline().decode().rstrip("\r\n"), []
        while line := self.file.readline().decode("latin-1").rstrip("\r\n") if self.line else "":
            name, _, value = line.partition(":")
            self.fields.append((name.lower(), value.strip()))
        return bool(self.line)

    @property
    def status(self):
        return int(self.line.split()[1])

    def all(self, name):
        return [value for key, value in self.fields if key == name]

    def get(self, name):
        return ", ".join(self.all(name)) if self.all(name) else None

    def pieces(self):
        """The body, as it comes. Raises EOFError if it is cut short."""
        if self.get("transfer-encoding"):
            while size := int(self.exactly(self.file.readline()), 16):
                yield self.exactly(self.file.read(size + 2), size + 2)[:-2]
            self.file.readline()
            return
        left = int(self.get("content-length") or 0)
        while left:
            piece = self.exactly(self.file.read1(min(left, 1 << 18)))
            left -= len(piece)
            yield piece

    @staticmethod
    def exactly(data, size=1):
        if len(data) < size:
            raise EOFError("the body is cut short")
        return data

    def body(self):
        return b"".join(self.pieces())

    def answer(self, body="ok", status=200, headers=""):
        body = body.encode() if isinstance(body, str) else body
        self.send(f"HTTP/1.1 {status} X\r\n{headers}Content-Length: {len(body)}\r\n\r\n".encode() + body)

    def chunk(self, data):
        self.send(b"%x\r\n%s\r\n" % (len(data), data))

    def wait_closed(self):
        """Read until the other end has left."""
        with contextlib.suppress(ConnectionError):
            while self.file.read1(1 << 18):
                pass

    def close(self):
        self.file.close()
        self.sock.close()


class Scripted:
    """Calls `script(wire)` behind the head of each request; a result of False closes the connection.

    `probe` is the script for "OPTIONS *", with which a daemon asks for the version of HTTP.
    """

    def __init__(self, script, tls=None, host="127.0.0.1", probe=lambda wire: wire.answer("")):
        self.script, self.tls, self.probe = script, tls, probe
        self.probes = 0
        self.listener = socket.create_server((host, 0), backlog=4096,
                                             family=socket.AF_INET6 if ":" in host else socket.AF_INET)
        self.port = self.listener.getsockname()[1]
        self.requests = []  # (request line, fields)
        self.connections = 0
        self.ended = threading.Semaphore(0)  # counts the connections that are over
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                sock = self.listener.accept()[0]
                self.connections += 1
                threading.Thread(target=self.serve, args=(sock,), daemon=True).start()

    def serve(self, sock):
        with contextlib.suppress(OSError, EOFError), sock:
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with contextlib.closing(Wire(self.tls.wrap_socket(sock, server_side=True) if self.tls else sock)) as wire:
                while wire.read_head():
                    is_probe = wire.line.startswith("OPTIONS * ")
                    if is_probe:
                        self.probes += 1
                    else:
                        self.requests.append((wire.line, wire.fields))
                    if (self.probe if is_probe else self.script)(wire) is False:
                        break
        self.ended.release()

    def close(self):
        with contextlib.suppress(OSError):
            self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


def says(data, then_close=True):
    """The script that answers with these bytes."""
    def script(wire):
        wire.body()
        wire.send(data)
        return not then_close
    return script


def fine(wire):
    """Answers with the request's body, or "ok"."""
    wire.answer(wire.body() or "ok")


def silent(wire):
    wire.wait_closed()
    return False


def echo(wire):
    """Sends each piece of the body back as it comes."""
    wire.send("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
    for piece in wire.pieces():
        wire.chunk(piece)
    wire.chunk(b"")
