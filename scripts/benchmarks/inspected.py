#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Plays 1,000 members on loopback, and measures pingctl inspect at them.

Each member has a port of its own for TCP and UDP. It answers a look with the whole table,
compressed with LZW as memberlist does, and a ping with an ack.

Usage: inspected.py PINGCTL FIRST_PORT
"""

import json
import random
import selectors
import socket
import statistics
import struct
import subprocess
import sys
import threading
import time

MEMBERS, TOKENS = 1000, 512


def raw(content):
    """A string of msgpack."""
    if len(content) < 32:
        return bytes([0xA0 + len(content)]) + content
    return b"\xdb" + struct.pack(">I", len(content)) + content


def structure(**fields):
    def value(content):
        if isinstance(content, bytes):
            return raw(content)
        return bytes([content]) if content < 128 else b"\xce" + struct.pack(">I", content)

    return bytes([0x80 + len(fields)]) + b"".join(
        raw(name.encode()) + value(content) for name, content in fields.items())


def lzw(content):
    """Codes of 9 to 12 bits, the least significant bit first (protocol §5.4)."""
    output, bits, count = bytearray(), 0, 0
    table, high, width = {}, 257, 9

    def emit(code):
        nonlocal bits, count
        bits, count = bits | code << count, count + width
        while count >= 8:
            output.append(bits & 0xFF)
            bits, count = bits >> 8, count - 8

    def assign(pair):
        nonlocal table, high, width
        high += 1
        width += high == 1 << width
        table[pair] = high
        if high == 4095:
            emit(256)
            table, high, width = {}, 257, 9

    emit(256)
    code = content[0]
    for byte in content[1:]:
        pair = code << 8 | byte
        if pair in table:
            code = table[pair]
        else:
            emit(code)
            assign(pair)
            code = byte
    emit(code)
    assign(None)
    emit(257)
    return bytes(output) + (bytes([bits]) if count else b"")


def varint(number):
    output = bytearray()
    while number >= 0x80:
        output.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes(output) + bytes([number])


def field(number, content):
    if isinstance(content, int):
        return varint(number << 3) + varint(content)
    return varint(number << 3 | 2) + varint(len(content)) + content


def ring():
    """dskit's state. Random tokens do not compress, so snappy has only literals."""
    chance, entries = random.Random(1), []
    for index in range(MEMBERS):
        tokens = sorted(chance.getrandbits(32) for _ in range(TOKENS))
        instance = (field(1, b"127.0.0.1:9095") + field(2, int(time.time()))
                    + field(6, b"".join(map(varint, tokens))) + field(7, b"zone-a"))
        entries.append(field(1, field(1, b"ingester-%d" % index) + field(2, instance)))
    whole = b"".join(entries)
    pieces = [whole[start:start + 65536] for start in range(0, len(whole), 65536)]
    block = varint(len(whole)) + b"".join(
        bytes([61 << 2]) + struct.pack("<H", len(piece) - 1) + piece for piece in pieces)
    pair = field(1, b"collectors/ring") + field(2, block) + field(3, b"ringDesc")
    return struct.pack(">I", len(pair)) + pair


def answer(ports, state):
    frame = b"\x06" + structure(Nodes=len(ports), UserStateLen=len(state)) + b"".join(
        structure(Addr=bytes([127, 0, 0, 1]), Incarnation=1, Meta=b"",
                  Name=b"ingester-%d-%08x" % (index, port), Port=port, State=0,
                  Vsn=bytes([1, 5, 2, 0, 0, 0]))
        for index, port in enumerate(ports)) + state
    return b"\x09" + structure(Algo=0, Buf=lzw(frame))


class Members:
    """Answers at all ports with `self.answer`, until the program ends."""

    def __init__(self, ports):
        self.answer, self.selector = b"", selectors.DefaultSelector()
        for port in ports:
            listener = socket.create_server(("127.0.0.1", port))
            self.selector.register(listener, selectors.EVENT_READ, self.accept)
            packets = socket.socket(type=socket.SOCK_DGRAM)
            packets.bind(("127.0.0.1", port))
            self.selector.register(packets, selectors.EVENT_READ, self.acknowledge)
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            for key, _ in self.selector.select():
                key.data(key.fileobj)

    def accept(self, listener):
        threading.Thread(target=self.reply, args=(listener.accept()[0],), daemon=True).start()

    def reply(self, connection):
        with connection:
            connection.recv(64)
            connection.sendall(self.answer)

    @staticmethod
    def acknowledge(packets):
        ping, source = packets.recvfrom(1500)
        packets.sendto(b"\x02\x81" + ping[ping.index(b"\xa5SeqNo"):], source)


def measure(what, command, answers, rounds):
    """Prints the medians of time and CPU time, and the greatest resident memory."""
    seconds, cpu, kibibytes = [], [], []
    for _ in range(rounds):
        begin = time.monotonic()
        # GNU time, because a child of this program would begin with this program's memory.
        done = subprocess.run(["time", "--quiet", "--format=%U %S %M"] + command,
                              capture_output=True, check=False)
        seconds.append(time.monotonic() - begin)
        user, system, memory = map(float, done.stderr.split())
        cpu.append(user + system)
        kibibytes.append(memory)
        report = json.loads(done.stdout)
        if (report["verdict"], report["answered"]) != ("well", answers):
            sys.exit(f"{what}: {report['unchecked']} {report['findings'][:1]}")
    print(f"{what:58} {statistics.median(seconds):7.2f} s, {statistics.median(cpu):6.2f} s of CPU,",
          f"{max(kibibytes) / 1024:5.1f} MiB", flush=True)


def main():
    ports = range(int(sys.argv[2]), int(sys.argv[2]) + MEMBERS)
    command = [sys.argv[1], "inspect", f"127.0.0.1:{ports[0]}", "--json", "--max-time", "10m"]
    dskit = command + ["--kind", "dskit", "--heartbeat-timeout", "1h", "--contents"]
    members, state = Members(ports), ring()
    members.answer = answer(ports, b"")
    measure("1,000 members, each asked and pinged", command, MEMBERS, 3)
    members.answer = answer(ports[:1], state)
    measure("a ring of 1,000 instances with 512 tokens, from one member", dskit, 1, 5)
    members.answer = answer(ports, state)
    measure("that ring from each of 1,000 members", dskit, MEMBERS, 1)


if __name__ == "__main__":
    main()
