# SPDX-License-Identifier: Apache-2.0
"""The settings of a gateway with every kind of listener, and a request for each listener."""

import json
import socket
import struct
from collections.abc import Callable
from pathlib import Path

from deploys.application import Behaviour
from stack.steady import RESPONSE_SECONDS, Address, ask, require

LOOPBACK = "127.0.0.1"
GOSSIP, API, PROXY, PUBLIC, SQS, FORWARD, DNS, APPLICATION = (
    (LOOPBACK, port) for port in (7946, 8946, 8947, 8080, 9324, 6432, 8600, 3000))
NAME, SITE = "gateway", {"Host": "shop.example.com"}
# The body of the application's responses.
GREETING = "shop"

Settings = dict[str, object]


def text(address: Address) -> str:
    return f"{address[0]}:{address[1]}"


LISTENERS: Settings = {
    "http": text(API), "proxy-listen": text(PROXY), "public-listen": text(PUBLIC),
    "publish": {SITE["Host"]: "web"}, "sqs": text(SQS), "forward": {text(FORWARD): "raw"},
    "dns": text(DNS)}
# The settings of the node beside the application. The forward leads to the same port as the site.
SERVICES: Settings = {
    "upstream": f"http://{text(APPLICATION)}", "service-allow": {"raw": ["*"]},
    "service": {"web": f"http://{text(APPLICATION)}", "raw": f"tcp://{text(APPLICATION)}"}}


def application(folder: Path) -> list[str]:
    """The command of an application that answers at once, and keeps idle connections."""
    behaviour = Behaviour(0, 0, 0, 3_600, has_one_worker=False, listens_early=False)
    return ["env", f"PORT={APPLICATION[1]}", *behaviour.command(folder, GREETING)]


def get_page(address: Address, path: str = "/", headers: dict[str, str] = SITE) -> None:
    require(ask(address, path, None, headers).decode(), GREETING)


def get_members(address: Address = API) -> None:
    require(json.loads(ask(address, "/members", None, {}))["self"], NAME)


def call_sqs(action: str, **parameters: object) -> bytes:
    return ask(SQS, "/", json.dumps(parameters), {
        "Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": f"AmazonSQS.{action}"})


def look_up(kind: socket.SocketKind) -> None:
    """Asks for the gateway's address."""
    name = b"".join(bytes([len(label)]) + label.encode() for label in (NAME, "node", "pingd", ""))
    query = struct.pack(">6H", 1, 0, 1, 0, 0, 0) + name + struct.pack(">2H", 1, 1)
    length = struct.pack(">H", len(query)) if kind == socket.SOCK_STREAM else b""
    with socket.socket(type=kind) as connection:
        connection.settimeout(RESPONSE_SECONDS)
        connection.connect(DNS)
        connection.sendall(length + query)
        _, flags, _, answers = struct.unpack_from(">4H", connection.recv(2_000), len(length))
    require({"code": flags & 15, "answers": answers}, {"code": 0, "answers": 1})


REQUESTS: dict[str, Callable[[], object]] = {
    "API": get_members,
    "proxy": lambda: get_page(PROXY, "/services/web/proxy/", {}),
    "public": lambda: get_page(PUBLIC),
    "SQS": lambda: call_sqs("SendMessage", QueueUrl=f"http://{text(SQS)}/000000000000/sqs",
                            MessageBody="teapot"),
    "forward": lambda: get_page(FORWARD),
    "DNS by TCP": lambda: look_up(socket.SOCK_STREAM),
    "DNS by UDP": lambda: look_up(socket.SOCK_DGRAM),
}
