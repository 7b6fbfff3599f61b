# SPDX-License-Identifier: Apache-2.0
"""A TCP forwarder before a node. Like a load balancer, it accepts also while the node is dead.

This file runs as a program on the node's host, where nft redirects the node's TCP port to it. UDP
reaches the node directly.
"""

import asyncio
import signal
import subprocess
import sys

PORT = 7000


class Forwarder:
    """Starts the program, and gives it commands. The program ends when its input does."""

    def __init__(self, inside: list[str], address: str, port: int) -> None:
        self.process = subprocess.Popen(
            [*inside, sys.executable, "-B", __file__, address, str(port)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
        self.command("forward")
        subprocess.run([*inside, "nft", "-f", "-"], check=True, text=True, input=f"""
            table ip forwarder {{
                chain incoming {{
                    type nat hook prerouting priority -100
                    tcp dport {port} redirect to :{PORT}
                }}
            }}
            """)

    def command(self, word: str) -> tuple[int, int]:
        """Returns how many connections were forwarded by now, and how many were hung up on.

        `drop` resets all connections. `hang-up` also closes each new one, until `forward`.
        """
        print(word, file=self.process.stdin)
        forwarded, hung_up = map(int, self.process.stdout.readline().split())
        return forwarded, hung_up

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


class Server:
    def __init__(self, address: str, port: int) -> None:
        self.address, self.port = address, port
        self.is_forwarding = True
        self.connections: set[asyncio.StreamWriter] = set()
        self.forwarded = self.hung_up = 0

    async def run(self) -> None:
        await asyncio.start_server(self.accept, self.address, PORT)
        while word := (await asyncio.to_thread(sys.stdin.readline)).strip():
            if word in ("drop", "hang-up"):
                for connection in self.connections:
                    connection.transport.abort()
            if word in ("forward", "hang-up"):
                self.is_forwarding = word == "forward"
            print(self.forwarded, self.hung_up, flush=True)

    async def accept(self, from_peer: asyncio.StreamReader, to_peer: asyncio.StreamWriter) -> None:
        try:
            if not self.is_forwarding:
                raise ConnectionRefusedError
            from_node, to_node = await asyncio.open_connection(self.address, self.port)
        except OSError:
            self.hung_up += 1
            to_peer.close()
            return
        self.forwarded += 1
        self.connections |= {to_peer, to_node}
        await asyncio.gather(copy(from_peer, to_node), copy(from_node, to_peer))
        self.connections -= {to_peer, to_node}
        to_peer.close()
        to_node.close()


async def copy(source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
    try:
        while (data := await source.read(1 << 16)) and not target.is_closing():
            target.write(data)
            await target.drain()
        target.write_eof()
    except OSError:
        target.transport.abort()


if __name__ == "__main__":
    # Ctrl-C is for the campaign, which then ends this program.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    asyncio.run(Server(sys.argv[1], int(sys.argv[2])).run())
