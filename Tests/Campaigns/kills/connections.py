# SPDX-License-Identifier: Apache-2.0
"""The promise about forwards: a connection that ends cleanly has carried every byte."""

import os
import socket
import time
from collections.abc import Iterator

from kills.cluster import ECHO_PORT, FORWARD_PORT, Cluster, Member
from kills.promises import Accepted, Promise
from kills.readers import StreamReader, in_background

PIECES, PIECE_BYTES = 4, 4096


class ForwardedConnections(Promise):
    name = "tcp-connections"

    def __init__(self, cluster: Cluster, readers: dict[str, StreamReader]) -> None:
        super().__init__(cluster, readers)
        for node in cluster.nodes:
            listener = self.socket_at(node)
            listener.bind(("127.0.0.1", ECHO_PORT))
            listener.listen()
            in_background(self.serve, listener)

    def socket_at(self, node: Member) -> socket.socket:
        with self.cluster.network.entered(node.host):
            return socket.socket()

    def serve(self, listener: socket.socket) -> None:
        while True:
            in_background(self.echo, listener.accept()[0])

    def echo(self, connection: socket.socket) -> None:
        """Answers after the client's end. A check sends nothing."""
        try:
            with connection, connection.makefile("rb") as stream:
                content = stream.read()
                if len(content) not in (0, PIECES * PIECE_BYTES):
                    self.broken.append(f"an application got a clean end after {len(content)} bytes")
                connection.sendall(content)
        except OSError:
            pass

    def request(self, node: Member, order: Accepted) -> bool:
        try:
            if not self.exchange(node, pause_seconds=0.1):
                self.broken.append(f"{order.text} ended cleanly with wrong or missing bytes")
        except TimeoutError:
            self.broken.append(f"{order.text} got neither an answer nor a reset")
        return True

    def exchange(self, node: Member, pause_seconds: float) -> bool:
        """Whether all bytes have come back; raises OSError at a reset."""
        pieces = [os.urandom(PIECE_BYTES) for _ in range(PIECES)]
        with self.socket_at(node) as connection, connection.makefile("rb") as stream:
            connection.settimeout(120)
            connection.connect(("127.0.0.1", FORWARD_PORT))
            for piece in pieces:
                connection.sendall(piece)
                time.sleep(pause_seconds)
            connection.shutdown(socket.SHUT_WR)
            return stream.read() == b"".join(pieces)

    def violations(self) -> Iterator[str]:
        yield from super().violations()
        for node in self.cluster.nodes:
            try:
                if not self.exchange(node, pause_seconds=0):
                    yield f"the forward of {node.name} changes bytes"
            except OSError as error:
                yield f"the forward of {node.name} does not work: {error}"
