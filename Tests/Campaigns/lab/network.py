# SPDX-License-Identifier: Apache-2.0
"""Hosts around a router that drops, rejects, loses and delays their packets.

The router is the network namespace of this process, which must be a new one. Its own address is
ROUTER.
"""

import contextlib
import ctypes
import fcntl
import heapq
import os
import select
import struct
import subprocess
import threading
import time
from collections.abc import Iterator
from pathlib import Path

ROUTER = "10.77.0.1"
CLONE_NEWNET = 0x40000000
TUNSETIFF = 0x400454CA
TUNSETOFFLOAD = 0x400454D0
# IFF_TUN, IFF_NO_PI and IFF_VNET_HDR; TUN_F_CSUM and TUN_F_TSO4. One read then takes up to 64 KiB
# of a TCP connection, so that the delay is not what limits a transfer.
TUN_FLAGS, TUN_OFFLOADS = 0x5001, 0x3
TRAFFIC = {
    "udp": "meta l4proto udp",
    "tcp": "meta l4proto tcp",
    "both": "meta l4proto { tcp, udp }",
    "new-connections": "tcp flags & (syn | ack) == syn",
}


def address(host: int) -> str:
    return f"10.77.{host}.2"


def run(words: list[str], lines: list[str]) -> None:
    subprocess.run(words, input="\n".join(lines) + "\n", text=True, check=True)


def enter(namespace: int) -> None:
    if ctypes.CDLL(None, use_errno=True).setns(namespace, 0) != 0:
        raise OSError(ctypes.get_errno(), "setns")


def enter_new_network() -> None:
    """For a process that is to be the router of a network, beside others that are."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "unshare")


def enter_loopback() -> None:
    """For a process whose nodes need only a loopback, beside others that use the same ports."""
    enter_new_network()
    run(["ip", "-batch", "-"], ["link set lo up"])


class Network:
    """Each host's namespace lives as long as a process that ends with this one."""

    def __init__(self, hosts: int) -> None:
        for setting, value in [("ip_forward", 1), ("icmp_ratelimit", 0), ("conf/all/rp_filter", 0)]:
            Path("/proc/sys/net/ipv4", setting).write_text(str(value))
        run(["ip", "-batch", "-"], ["link set lo up"])
        self.keepers: list[subprocess.Popen[bytes]] = []
        self.rules: dict[str, list[str]] = {}
        self.lock = threading.Lock()
        for host in range(hosts):
            self.add_host(host)

    def add_host(self, host: int) -> None:
        keeper = subprocess.Popen(
            ["unshare", "--net", "sh", "-c", "echo; exec cat"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        assert keeper.stdout and keeper.stdout.readline(), "no namespace"
        self.keepers.append(keeper)
        run(
            ["ip", "-batch", "-"],
            [
                f"link add port{host} type veth peer name eth0 netns {keeper.pid}",
                f"addr add 10.77.{host}.1/24 dev port{host}",
                f"link set port{host} up",
            ],
        )
        # Without gso_max_segs, a rule would see ten kilobytes as one packet.
        self.ip(host, "link set lo up", "link set eth0 gso_max_segs 1 up")
        self.give_address(host)

    def namespace(self, host: int) -> str:
        return f"/proc/{self.keepers[host].pid}/ns/net"

    def on(self, host: int) -> list[str]:
        """The words in front of a command that is to run on a host."""
        return ["nsenter", f"--net={self.namespace(host)}"]

    @contextlib.contextmanager
    def entered(self, host: int) -> Iterator[None]:
        """Moves this thread to a host. Sockets and threads that it makes there stay there."""
        with (open("/proc/thread-self/ns/net") as router,
              open(self.namespace(host)) as namespace):
            enter(namespace.fileno())
            try:
                yield
            finally:
                enter(router.fileno())

    def ip(self, host: int, *commands: str) -> None:
        run([*self.on(host), "ip", "-batch", "-"], list(commands))

    def give_address(self, host: int) -> None:
        self.ip(host, f"addr add {address(host)}/24 dev eth0")
        self.ip(host, f"route add default via 10.77.{host}.1")

    def take_address(self, host: int) -> None:
        self.ip(host, f"addr del {address(host)}/24 dev eth0")

    def allow_large_packets(self, host: int) -> None:
        """Saves CPU time in transfers. The effects `loss` and `size` are then wrong for TCP."""
        self.ip(host, "link set eth0 gso_max_segs 65535")

    def limit_rate(self, host: int, kilobits: int, queue_milliseconds: int,
                   burst: str = "32k") -> None:
        """Limits what a host receives. The router drops packets that would wait longer."""
        limit = f"rate {kilobits}kbit burst {burst} latency {queue_milliseconds}ms"
        run(["tc", "-batch", "-"], [f"qdisc replace dev port{host} root tbf {limit}"])

    def lift_limit(self, host: int) -> None:
        run(["tc", "-batch", "-"], [f"qdisc delete dev port{host} root"])

    def separate(self, hosts: set[int]) -> None:
        """From now on these hosts reach only each other. An empty set ends that."""
        group = f"{{ {', '.join(map(address, sorted(hosts)))} }}"
        rules = [f"ip saddr {group} ip daddr != {group}", f"ip saddr != {group} ip daddr {group}"]
        with self.lock:
            self.rules["separation"] = [f'iifname "port*" {rule} drop' for rule in rules if hosts]
            self.apply()

    def forget_connections(self, name: str, host: int, peer: int) -> None:
        """Drops the packets of the open connections, like a firewall that has lost its table."""
        command = [*self.on(host), "ss", "-Htn", "state", "established", "dst", address(peer)]
        for line in subprocess.check_output(command, text=True).splitlines():
            near, far = (end.replace(":", " . ") for end in line.split()[2:4])
            self.add_rule(name, "ip saddr . tcp sport . ip daddr . tcp dport "
                                f"{{ {near} . {far}, {far} . {near} }} drop")

    def impair(self, name: str, ends: list[str], traffic: str, effect: str, amount: int) -> None:
        """`ends` are the senders and the receivers, each as numbers with commas."""
        senders, receivers = (", ".join(address(int(n)) for n in end.split(",")) for end in ends)
        action = {
            "drop": "drop",
            "reject": "reject",
            "loss": f"numgen random mod 100 < {amount} drop",
            "size": f"meta length > {amount} drop",
            "delay": f"meta mark set {amount}",
        }[effect]
        if effect == "delay":
            delay_marked_packets(amount)
        rule = f"ip saddr {{ {senders} }} ip daddr {{ {receivers} }} {TRAFFIC[traffic]} {action}"
        self.add_rule(name, rule)

    def add_rule(self, name: str, rule: str) -> None:
        with self.lock:
            self.rules.setdefault(name, []).append(f'iifname "port*" {rule}')
            self.apply()

    def mend(self, name: str) -> None:
        with self.lock:
            self.rules.pop(name, None)
            self.apply()

    def apply(self) -> None:
        rules = [rule for rules in self.rules.values() for rule in rules]
        chain = ["chain faults {", "type filter hook prerouting priority -150;", *rules, "}"]
        run(["nft", "-f", "-"], ["flush ruleset", "table ip faults {", *chain, "}"])


def delay_marked_packets(milliseconds: int) -> None:
    """Routes packets with this mark through a thread that holds them; some kernels lack netem."""
    name = f"delay{milliseconds}"
    if subprocess.run(["ip", "link", "show", name], capture_output=True).returncode == 0:
        return
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", name.encode(), TUN_FLAGS))
    fcntl.ioctl(device, TUNSETOFFLOAD, TUN_OFFLOADS)
    Path(f"/proc/sys/net/ipv4/conf/{name}/rp_filter").write_text("0")
    run(
        ["ip", "-batch", "-"],
        [
            f"link set {name} txqueuelen 10000 up",
            f"route add default dev {name} table {milliseconds}",
            f"rule add fwmark {milliseconds} table {milliseconds}",
        ],
    )
    threading.Thread(target=hold, args=(device, milliseconds / 1000), daemon=True).start()


def hold(device: int, seconds: float) -> None:
    held: list[tuple[float, bytes]] = []
    while True:
        wait = max(0.0, held[0][0] - time.monotonic()) if held else None
        if select.select([device], [], [], wait)[0]:
            heapq.heappush(held, (time.monotonic() + seconds, os.read(device, 1 << 17)))
        while held and held[0][0] <= time.monotonic():
            os.write(device, heapq.heappop(held)[1])
