"""Forwarded ports, as a NAT router or a container runtime provides them, and a network on their far side."""

import concurrent.futures
import contextlib
import ctypes
import selectors
import socket
import subprocess
import threading

import tap

CLONE_NEWNET = 0x40000000


def split(address):
    host, _, port = address.rpartition(":")
    return host, int(port)


class Outside(concurrent.futures.ThreadPoolExecutor):
    """A thread in a network namespace of its own. What it opens or starts reaches only that namespace's loopback."""

    def __init__(self):
        super().__init__(1)
        if self.run(ctypes.CDLL(None).unshare, CLONE_NEWNET) != 0:
            self.shutdown()
            raise tap.Skip("this needs root, to create a network namespace")
        self.run(subprocess.run, ["ip", "link", "set", "lo", "up"], check=True)

    def run(self, function, *arguments, **options):
        return self.submit(function, *arguments, **options).result()


class Forwarder(threading.Thread):
    """Listens in `outside`, or else in this namespace, and relays to addresses of this namespace."""

    def __init__(self, outside=None):
        super().__init__(daemon=True)
        self.create = (lambda kind: outside.run(socket.socket, type=kind)) if outside else lambda kind: socket.socket(type=kind)
        self.selector = selectors.DefaultSelector()
        self.stops = False
        self.drops_requests = self.drops_answers = False  # of UDP

    def _listen(self, kind, address):
        front = self.create(kind)
        front.bind(split(address))
        return front, "{}:{}".format(*front.getsockname())

    def udp(self, target, address="127.0.0.1:0"):
        """Forward a UDP port. Returns its address."""
        front, address = self._listen(socket.SOCK_DGRAM, address)
        backs = {}

        def answer(datagram, client):
            if not self.drops_answers:
                front.sendto(datagram, client)

        def relay():
            datagram, client = front.recvfrom(65536)
            if client not in backs:
                back = backs[client] = socket.socket(type=socket.SOCK_DGRAM)
                self.selector.register(back, selectors.EVENT_READ, lambda: answer(back.recv(65536), client))
            if not self.drops_requests:
                backs[client].sendto(datagram, split(target))

        self.selector.register(front, selectors.EVENT_READ, relay)
        return address

    def tcp(self, target, address="127.0.0.1:0"):
        """Forward a TCP port. Returns its address."""
        front, address = self._listen(socket.SOCK_STREAM, address)

        def relay(source, sink):
            with contextlib.suppress(OSError):
                if data := source.recv(65536):
                    sink.sendall(data)
                    return
            self.selector.unregister(source)
            sink.shutdown(socket.SHUT_WR)

        def accept():
            near = front.accept()[0]
            far = socket.create_connection(split(target))
            self.selector.register(near, selectors.EVENT_READ, lambda: relay(near, far))
            self.selector.register(far, selectors.EVENT_READ, lambda: relay(far, near))

        front.listen()
        self.selector.register(front, selectors.EVENT_READ, accept)
        return address

    def run(self):
        while not self.stops:
            for key, _ in self.selector.select(0.05):
                with contextlib.suppress(OSError):  # the target is down
                    key.data()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *exception):
        self.stops = True
        self.join()
        for key in list(self.selector.get_map().values()):
            key.fileobj.close()
        self.selector.close()
