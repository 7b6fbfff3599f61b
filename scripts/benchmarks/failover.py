# SPDX-License-Identifier: Apache-2.0
"""Sends steady GETs and POSTs to four instances while one fails, and prints what clients saw.

    failover.py KIND PROGRAM

KIND is haproxy, or else PROGRAM is a pingd. Run it as root of a new network namespace: the first
instance gets a further namespace, whose link can be cut. haproxy has no node beside an application,
so there the application alone stands for the machine.

Four clients send GETs and four send POSTs, each 10 ms after its last response, to four instances
that respond in 5 ms. One instance fails, or each is drained and restarted in turn. haproxy checks
each second, picks the less busy of two, and retries the same requests as pingd.
"""
import collections
import functools
import http.client
import itertools
import os
import pathlib
import signal
import socket
import subprocess
import sys
import threading
import time

from lab import waiting
from lab.network import ROUTER, Network, address
from lab.node import Node
from lab.workspace import workspace

KIND, PROGRAM = sys.argv[1:]
NEAR, FAR = ROUTER, address(0)
FRONT_PORT = 8080
INSTANCES = range(4)
# Of each method. A client sends its next request PAUSE after a response.
CLIENTS, PAUSE = 4, 0.01
USUAL_SECONDS = 0.005
os.environ["PATH"] += ":/usr/sbin:/sbin"
# With the usual pause, restarts would be slower than an operator's.
expect = functools.partial(waiting.expect, seconds=30, pause=0.02)


class Site:
    """Four applications; a subclass puts a balancer before them."""

    def __init__(self, space, there):
        self.space, self.folder, self.there = space, space.folder, there
        self.applications = {}

    def place(self, number):
        return self.there if number == 0 else []

    def host(self, number):
        return FAR if number == 0 else NEAR

    def address(self, number):
        return f"{self.host(number)}:{3000 + number}"

    def start_application(self, number, seconds=USUAL_SECONDS):
        script = pathlib.Path(__file__).with_name("instance.py")
        self.applications[number] = self.space.start("applications", [
            *self.place(number), sys.executable, script, *self.address(number).split(":"),
            self.folder / f"{number}.log", str(seconds)])

    def requests(self, number):
        """Time, method and path of what an application has got."""
        file = self.folder / f"{number}.log"
        lines = file.read_text().split("\n")[:-1] if file.exists() else []
        return [(float(at), method, path) for at, method, path in map(str.split, lines)]

    def served(self, number, since=0):
        return [at for at, _, path in self.requests(number) if path != "/healthz" and at > since]

    def machine(self, number):
        return [self.applications[number]]

    def cut(self, is_cut):
        rules = "flush ruleset\n"
        for hook, side in (("input", "iif"), ("output", "oif")) if is_cut else ():
            rules += (f"table inet cut {{ chain {hook} {{ type filter hook {hook} priority 0; "
                      f"{side} eth0 drop; }}; }}\n")
        subprocess.run(self.there + ["nft", "-f", "-"], input=rules.encode(), check=True)


class PingdSite(Site):
    def start_balancer(self):
        Node(self.space, PROGRAM, "front", f"{NEAR}:7946",
             "--proxy-listen", f"127.0.0.1:{FRONT_PORT}").start()
        self.nodes = [
            Node(self.space, PROGRAM, f"web{number}", f"{self.host(number)}:{7950 + number}",
                 "--join", f"{NEAR}:7946", "--service", f"api=http://{self.address(number)}",
                 "--service-check", "api=/healthz", before=self.place(number))
            for number in INSTANCES]
        for node in self.nodes:
            node.start()

    def machine(self, number):
        return [self.nodes[number].process, self.applications[number]]

    def take_out(self, number):
        self.nodes[number].end(signal.SIGTERM)

    def put_back(self, number):
        self.nodes[number].start()


class HaproxySite(Site):
    """Checks as pingd does, and repeats the same requests."""

    def start_balancer(self):
        servers = "".join(f"    server web{n} {self.address(n)}\n" for n in INSTANCES)
        (self.folder / "haproxy.cfg").write_text(f"""global
    stats socket {self.folder}/admin level admin
    maxconn 256
listen api
    mode http
    bind 127.0.0.1:{FRONT_PORT}
    timeout connect 1s
    timeout client 60s
    timeout server 60s
    timeout check 2s
    balance random(2)
    retries 4
    option redispatch 1
    retry-on conn-failure empty-response response-timeout
    http-request disable-l7-retry if METH_POST
    option httpchk GET /healthz
    default-server check inter 1s rise 2 fall 3 on-marked-down shutdown-sessions
{servers}""")
        self.space.start("haproxy", [PROGRAM, "-db", "-f", self.folder / "haproxy.cfg"])

    def ask(self, command):
        with socket.socket(socket.AF_UNIX) as admin:
            admin.connect(str(self.folder / "admin"))
            admin.sendall(command.encode() + b"\n")
            return admin.makefile().read()

    def take_out(self, number):
        self.ask(f"set server api/web{number} state drain")
        # The fifth column has the open sessions.
        expect("a drain", lambda: any(
            line.startswith(f"api,web{number},") and line.split(",")[4] == "0"
            for line in self.ask("show stat").split("\n")))

    def put_back(self, number):
        since = time.monotonic()
        expect("a check", lambda: any(at > since for at, _, _ in self.requests(number)))
        self.ask(f"set server api/web{number} state ready")


class Clients:
    """Notes the start, the method, the duration and the success of each request."""

    def __init__(self):
        self.results, self.numbers, self.is_over = [], itertools.count(), threading.Event()
        self.threads = [threading.Thread(target=self.run, args=[method], daemon=True)
                        for method in ["GET", "POST"] * CLIENTS]
        for thread in self.threads:
            thread.start()

    def run(self, method):
        connection = http.client.HTTPConnection("127.0.0.1", FRONT_PORT, timeout=20)
        while not self.is_over.wait(PAUSE):
            start = time.monotonic()
            try:
                connection.request(method, f"/{next(self.numbers)}",
                                   b"order" if method == "POST" else None,
                                   {"Host": "api.localhost"})
                response = connection.getresponse()
                is_good = (response.read(), response.status) == (b"ok", 200)
            except (OSError, http.client.HTTPException):
                connection.close()
                is_good = False
            self.results.append((start, method, time.monotonic() - start, is_good))

    def stop(self):
        self.is_over.set()
        for thread in self.threads:
            thread.join()


def kill_application(site):
    site.applications[0].end()
    time.sleep(4)


def kill_machine(site):
    for process in site.machine(0):
        process.kill()
    time.sleep(4)


def restart_all(site):
    for number in INSTANCES:
        site.take_out(number)
        site.applications[number].end()
        site.start_application(number)
        site.put_back(number)
        since = time.monotonic()
        expect("a restarted instance", lambda: site.served(number, since))


def hang(site):
    for process in site.machine(0):
        process.send_signal(signal.SIGSTOP)
    time.sleep(8)


def cut_off(site):
    site.cut(True)
    time.sleep(8)


def add_instance(site):
    since = time.monotonic()
    site.start_application(0)
    expect("the new instance", lambda: site.served(0, since))
    print(f"new-time {(site.served(0, since)[0] - site.requests(0)[0][0]) * 1000:.0f}")


def watch_slow_instance(site):
    since = time.monotonic()
    time.sleep(5)
    counts = [len(site.served(number, since)) for number in INSTANCES]
    print(f"slow-share {100 * counts[0] * len(counts) / sum(counts):.1f}")


def report(name, site, results):
    for method in "GET", "POST":
        own = [result for result in results if result[1] == method]
        print(f"{name}-{method}-failed {sum(not is_good for *_, is_good in own)}")
        print(f"{name}-{method}-slowest {max(seconds for _, _, seconds, _ in own) * 1000:.0f}")
    runs = collections.Counter(path for number in INSTANCES
                               for _, method, path in site.requests(number) if method == "POST")
    print(f"{name}-twice {sum(count > 1 for count in runs.values())}")


def measure(name, fault, there, first_seconds=USUAL_SECONDS):
    """`first_seconds` is the time of the first application's responses; None leaves it out."""
    with workspace("bench") as space:
        site = (HaproxySite if KIND == "haproxy" else PingdSite)(space, there)
        try:
            running = [number for number in INSTANCES if number > 0 or first_seconds]
            for number in running:
                site.start_application(number, USUAL_SECONDS if number > 0 else first_seconds)
            site.start_balancer()
            clients = Clients()
            expect("its instances", lambda: all(site.served(number) for number in running))
            time.sleep(2)
            since = time.monotonic()
            fault(site)
            clients.stop()
            # Requests that were open when the fault began count too.
            report(name, site, [each for each in clients.results if each[0] + each[2] > since])
        finally:
            space.close()
            site.cut(False)


def main():
    network = Network(1)
    network.allow_large_packets(0)
    there = network.on(0)
    measure("application", kill_application, there)
    measure("node", kill_machine, there)
    measure("rolling", restart_all, there)
    measure("hang", hang, there)
    measure("cut", cut_off, there)
    measure("new", add_instance, there, first_seconds=None)
    measure("slow", watch_slow_instance, there, first_seconds=10 * USUAL_SECONDS)


main()
