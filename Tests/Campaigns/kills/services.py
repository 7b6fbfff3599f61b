# SPDX-License-Identifier: Apache-2.0
"""The promises about services. Each node has an instance of `api`, which outlives its faults."""

import collections
import http.server
import socketserver
from collections.abc import Iterator

from kills.cluster import Cluster, Member
from kills.faults import Episode
from kills.promises import Accepted, DurableMessages, Promise
from kills.readers import StreamReader, in_background


class Application(socketserver.ThreadingUnixStreamServer):
    """Responds with the path of each request, and notes those of POSTs."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, node: Member, posts: list[str]) -> None:
        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self) -> None:
                self.wfile.write(f"HTTP/1.1 200 OK\r\nContent-Length: {len(self.path) - 1}\r\n\r\n"
                                 f"{self.path[1:]}".encode())

            def do_POST(self) -> None:
                self.rfile.read(int(self.headers.get("Content-Length", 0)))
                posts.append(self.path[1:])
                self.do_GET()

        super().__init__(str(node.application), Handler)
        in_background(self.serve_forever)

    def handle_error(self, *_: object) -> None:
        """A node that is killed resets its connections."""


class ServiceRequests(Promise):
    name = "proxied"
    pause_seconds = 0.5
    NOT_CARRIED_OUT = {"no-healthy-instance", "unknown-service", "members-not-known", "no-lane",
                       "member-not-alive", "unreachable", "upstream-unreachable", "shutting-down",
                       "no-upstream", "overloaded", "upstream-overloaded"}

    def __init__(self, cluster: Cluster, readers: dict[str, StreamReader]) -> None:
        self.posts: list[str] = []
        # The requests of this episode that have failed, with the code of each.
        self.refused: dict[str, str] = {}
        self.failed_reads: dict[Accepted, str] = {}
        for node in cluster.nodes:
            Application(node, self.posts)
        super().__init__(cluster, readers)

    def begin(self, episode: Episode) -> None:
        self.refused, self.failed_reads = {}, {}
        super().begin(episode)

    def request(self, node: Member, order: Accepted) -> bool:
        path = f"/services/api/proxy/{order.text}"
        has_instance = self.instances(node).get(node.name) == "healthy"
        status, answer = node.ask("GET", path)
        if status != 200 and has_instance:
            self.failed_reads[order] = answer["code"]
        status, answer = node.ask("POST", path, "x")
        if status != 200 and answer["code"] in self.NOT_CARRIED_OUT:
            self.refused[order.text] = answer["code"]
        elif status == 200 and answer != order.text:
            self.broken.append(f"{order.text} got the response {answer}")
        return status == 200

    @staticmethod
    def instances(node: Member) -> dict[str, str]:
        listed = node.ask("GET", "/services/api")[1].get("instances", [])
        return {instance["member"]: instance["health"] for instance in listed}

    def violations(self) -> Iterator[str]:
        yield from super().violations()
        runs = collections.Counter(self.posts)
        yield from (f"{text} ran {count} times" for text, count in runs.items() if count > 1)
        for text in runs.keys() & self.refused.keys():
            yield f"{text} was carried out in spite of {self.refused[text]}"
        for order, code in self.failed_reads.items():
            if self.episode.is_spared(order.sender):
                yield f"the GET of {order.text} failed with {code}"
        for node in self.cluster.nodes:
            if (seen := self.instances(node)) != dict.fromkeys(self.cluster.names, "healthy"):
                yield f"the instances at {node.name} are {seen}"


class FollowingMessages(DurableMessages):
    name = "following"
    pause_seconds = 0.5

    def request(self, node: Member, order: Accepted) -> bool:
        body = {"to": {"owner": order.text, "service": "api"}, "text": order.text,
                "durable": True, "follow": True}
        return self.store(node, "/send", body, order.text)

    def violations(self) -> Iterator[str]:
        inboxes = self.inboxes().values()
        for inbox in inboxes:
            yield from (f"{text} came twice to one member" for text in self.repeated(inbox))
        arrived = set().union(*inboxes)
        yield from (f"{order.text} is nowhere" for order in self.accepted
                    if order.text not in arrived)
