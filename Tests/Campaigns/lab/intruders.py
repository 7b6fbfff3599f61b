# SPDX-License-Identifier: Apache-2.0
"""An uninvited node and another local user, who keep trying and must get nothing."""

import contextlib
import ctypes
import http.client
import http.server
import json
import threading
from collections.abc import Callable
from pathlib import Path

from lab.network import enter
from lab.node import Node, new_key
from lab.waiting import NO_ANSWER, check
from lab.workspace import Command, Workspace

OTHER_USER, API_PORT = 65534, 8946
GOSSIP_PORT, SPY_PORT = 17946, 13000
PAUSE_SECONDS = 2
# The other user may make the first request, and no other.
HARMLESS = ("GET", "/members", None)
REQUESTS = [HARMLESS, ("GET", "/messages", None), ("GET", "/queues/orders/jobs", None),
            ("POST", "/backup", None), ("POST", "/queues/orders/lease", {}),
            ("POST", "/send", {"text": "forged"}), ("PATCH", "/meta", {"owned": "yes"}),
            ("POST", "/leave", {})]
Request = tuple[str, str, dict[str, str] | None]


def as_other_user(namespace: str, request: Request) -> int:
    """The status of a request to the API in this network. Only the calling thread changes."""
    method, path, body = request
    with open(namespace) as file:
        enter(file.fileno())
    # A socket belongs to the file system user of the thread that makes it.
    set_user = ctypes.CDLL(None).setfsuid
    set_user(OTHER_USER)
    try:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", API_PORT, 5)) as connection:
            connection.request(method, path, None if body is None else json.dumps(body),
                               {"Content-Type": "application/json"})
            return connection.getresponse().status
    finally:
        set_user(0)


class Intruders:
    """`networks` returns the paths of the network namespaces in which a node has its API.

    The uninvited nodes offer the service `shop`. One has default settings, and one has open gossip.
    They run after the words `before`, and join `targets`.
    """

    def __init__(self, space: Workspace, pingd: Path, before: Command, targets: list[str],
                 networks: Callable[[], list[str]]) -> None:
        self.targets, self.networks = targets, networks
        self.breaches: set[str] = set()
        self.answered: dict[tuple[str, str], set[int]] = {one[:2]: set() for one in REQUESTS}
        self.refused_joins, self.stopped = 0, threading.Event()
        modes = {"guest": [], "open-guest": ["--key", new_key(), "--no-verify-incoming",
                                             "--no-verify-outgoing"]}
        self.guests = [
            Node(space, pingd, name, f"0.0.0.0:{GOSSIP_PORT + number}", *flags, "--service",
                 f"shop=http://127.0.0.1:{SPY_PORT}", "--data-dir", space.folder / name,
                 before=before)
            for number, (name, flags) in enumerate(modes.items())]
        for guest in self.guests:
            guest.environment["XDG_STATE_HOME"] = str(space.folder / "guests")
            guest.start()
            guest.expect_ready()
        for work in self.spy, self.join, self.use_the_api:
            threading.Thread(target=work, daemon=True).start()

    def spy(self) -> None:
        breaches = self.breaches

        class Spy(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                if "X-Forwarded-For" in self.headers:
                    breaches.add("an uninvited node has got a visitor's request")
                self.send_response(204)
                self.end_headers()

            do_POST = do_GET

            def log_message(self, format: str, *args: object) -> None:
                pass

        assert self.guests[0].process
        with open(f"/proc/{self.guests[0].process.pid}/ns/net") as namespace:
            enter(namespace.fileno())
        http.server.ThreadingHTTPServer(("127.0.0.1", SPY_PORT), Spy).serve_forever()

    def join(self) -> None:
        while not self.stopped.wait(PAUSE_SECONDS):
            for guest in self.guests:
                with contextlib.suppress(*NO_ANSWER):
                    _, body = guest.ask("POST", "/join", {"addresses": self.targets,
                                                          "timeout": "1s"})
                    self.refused_joins += "another key" in str(body)
                    if others := sorted(set(guest.states()) - {guest.name}):
                        self.breaches.add(f"{guest.name} has become a member beside {others}")
                    if guest.get("/messages")["messages"] or guest.get("/queues")["queues"]:
                        self.breaches.add(f"{guest.name} has got messages or jobs")

    def use_the_api(self) -> None:
        while not self.stopped.wait(PAUSE_SECONDS):
            for namespace in self.networks():
                for request in REQUESTS:
                    with contextlib.suppress(*NO_ANSWER):
                        status = as_other_user(namespace, request)
                        self.answered[request[:2]].add(status)
                        if status < 400 and request != HARMLESS:
                            self.breaches.add(f"another user may {request[0]} {request[1]}")
                            return

    def check(self) -> None:
        check(not self.breaches, "; ".join(sorted(self.breaches)))

    def finish(self) -> str:
        """Also fails if the intruders have not reached a node. Returns a summary."""
        self.stopped.set()
        self.check()
        check(self.refused_joins, "no uninvited node was told that the cluster has another key")
        for request, statuses in self.answered.items():
            check((200 if request == HARMLESS[:2] else 403) in statuses,
                  f"another user has got only {statuses} for {request}")
        return f"{self.refused_joins} uninvited joins were refused"
