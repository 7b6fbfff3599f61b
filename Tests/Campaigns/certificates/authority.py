# SPDX-License-Identifier: Apache-2.0
"""Two real certificate authorities, and a stand-in in front of Pebble that can change its answers.

All run at the router of a `Network`, in a mount namespace of their own.
"""

import base64
import http.client
import http.server
import json
import os
import shutil
import ssl
import subprocess
import threading
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from lab.network import ROUTER
from lab.waiting import expect
from lab.workspace import Process

PORT, MANAGEMENT_PORT, STAND_IN_PORT, STEP_PORT = 14000, 15000, 14001, 14002


def resolve(hosts: Iterable[str], address: str, folder: Path) -> None:
    """Gives the hosts an address, and keeps all programs from asking a name server."""
    files = {"hosts": "127.0.0.1 localhost\n" + "".join(f"{address} {host}\n" for host in hosts),
             "nsswitch.conf": "hosts: files\npasswd: files\ngroup: files\n"}
    for name, text in files.items():
        (folder / name).write_text(text)
        subprocess.run(["mount", "--bind", folder / name, f"/etc/{name}"], check=True)


class Pebble:
    """Validates at port 80, and rejects its default share of nonces."""

    def __init__(self, folder: Path, is_slow: bool = False, **settings: Any) -> None:
        self.certificate, self.key = folder / "pebble.pem", folder / "pebble.key"
        self.directory, self.log = f"https://{ROUTER}:{PORT}/dir", folder / "pebble.log"
        subprocess.run(
            ["openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt",
             "ec_paramgen_curve:P-256", "-subj", "/CN=pebble", "-addext",
             f"subjectAltName=IP:{ROUTER}", "-keyout", self.key, "-out", self.certificate],
            check=True, capture_output=True)
        (folder / "pebble.json").write_text(json.dumps({"pebble": {
            "listenAddress": f"{ROUTER}:{PORT}", "httpPort": 80, "tlsPort": 443,
            "managementListenAddress": f"{ROUTER}:{MANAGEMENT_PORT}",
            "certificate": str(self.certificate), "privateKey": str(self.key), **settings}}))
        self.process = Process(["pebble", "-config", folder / "pebble.json"], self.log,
                               env=os.environ | ({} if is_slow else {"PEBBLE_VA_NOSLEEP": "1"}))
        self.trust = ssl.create_default_context(cafile=self.certificate)
        expect("the start of Pebble", lambda: self.read("/roots/0"))
        self.root = self.read("/roots/0")
        # Pebble's server and the certificates that it issues have different roots.
        self.authorities = folder / "authorities.pem"
        self.authorities.write_text(self.certificate.read_text() + self.root)

    def read(self, path: str) -> str:
        connection = http.client.HTTPSConnection(ROUTER, MANAGEMENT_PORT, context=self.trust)
        connection.request("GET", path)
        return connection.getresponse().read().decode()

    @property
    def orders(self) -> int:
        return self.log.read_text().count("Added order ")

    def close(self) -> None:
        self.process.end()


class StepCA:
    """The ACME server of step-ca, as Caddy has it. Its server shows Pebble's certificate."""

    def __init__(self, folder: Path, pebble: Pebble) -> None:
        self.folder, self.trust = folder / "step-ca", pebble.trust
        self.directory = f"https://{ROUTER}:{STEP_PORT}/acme/local/directory"
        self.folder.mkdir()
        (self.folder / "Caddyfile").write_text(
            "{\n admin off\n skip_install_trust\n auto_https disable_redirects\n"
            f" storage file_system {self.folder}\n}}\n"
            f"https://{ROUTER}:{STEP_PORT} {{\n tls {pebble.certificate} {pebble.key}\n"
            " acme_server\n}\n")
        self.start()
        self.root = (self.folder / "pki/authorities/local/root.crt").read_text()

    def start(self) -> None:
        self.process = Process(["caddy", "run", "--config", self.folder / "Caddyfile"],
                               self.folder.with_suffix(".log"),
                               env={"PATH": os.environ["PATH"], "HOME": str(self.folder)})
        expect("the start of Caddy", self.answers)

    def answers(self) -> bool:
        connection = http.client.HTTPSConnection(ROUTER, STEP_PORT, context=self.trust)
        connection.request("GET", "/acme/local/directory")
        return connection.getresponse().status == 200

    def forget_accounts(self) -> None:
        """Starts again with the same root and an empty database."""
        self.close()
        for database in list(self.folder.rglob("acme_server")):
            shutil.rmtree(database)
        self.start()

    def close(self) -> None:
        self.process.end()


@dataclass
class Exchange:
    """A request to the stand-in, and its response."""

    client: str
    path: str
    payload: dict[str, Any]
    status: int = 404
    fields: dict[str, str] = field(default_factory=dict)
    body: bytes = b""


def payload_of(body: bytes) -> dict[str, Any]:
    text = json.loads(body)["payload"] if body else ""
    return json.loads(base64.urlsafe_b64decode(text + "==")) if text else {}


class StandIn(http.server.ThreadingHTTPServer):
    """Passes requests on to Pebble. `edit` sees each response before the client does."""

    def __init__(self, pebble: Pebble) -> None:
        super().__init__((ROUTER, STAND_IN_PORT), Relay)
        self.pebble, self.origin = pebble, f"https://{ROUTER}:{STAND_IN_PORT}"
        self.directory = self.origin + "/dir"
        self.exchanges: list[Exchange] = []
        self.edit: Callable[[Exchange], None] = lambda exchange: None
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(pebble.certificate, pebble.key)
        self.socket = context.wrap_socket(self.socket, True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def orders(self, host: str) -> list[Exchange]:
        """The orders for a host that Pebble has accepted."""
        return [one for one in self.exchanges if "Location" in one.fields
                and one.payload.get("identifiers") == [{"type": "dns", "value": host}]]

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Clients are killed on purpose."""


class Relay(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: StandIn

    def relay(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        connection = http.client.HTTPSConnection(ROUTER, PORT, context=self.server.pebble.trust)
        connection.request(self.command, self.path, body or None, dict(self.headers))
        response = connection.getresponse()
        fields = {name: value for name, value in response.getheaders()
                  if name in ("Content-Type", "Location", "Replay-Nonce")}
        exchange = Exchange(self.client_address[0], self.path, payload_of(body), response.status,
                            fields, response.read())
        connection.close()
        self.server.exchanges.append(exchange)
        self.server.edit(exchange)
        self.send_response_only(exchange.status)
        for name, value in (exchange.fields | {"Content-Length": str(len(exchange.body))}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(exchange.body)

    do_GET = do_HEAD = do_POST = relay
