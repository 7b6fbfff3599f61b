# SPDX-License-Identifier: Apache-2.0
"""Starts the proxies before one application; each has a plain port, and above it one with TLS."""

import os
import subprocess
import time
from pathlib import Path

from proxies.exchanges import Exchange
from proxies.visitors import HOST, visit

APPLICATION = 3000
# "near" has the instance on its own node, and "far" reaches it over a lane.
OWN = {"near": 4010, "far": 4020}
PEERS = {"caddy": 4030, "haproxy": 4040, "nginx": 4050}

CADDY = """{{
    admin off
    auto_https off
}}
http://:{port} {{
    reverse_proxy {application}
}}
https://:{secure} {{
    tls {pem} {pem}
    reverse_proxy {application}
}}
"""
HAPROXY = """defaults
    mode http
    timeout connect 5s
    timeout client 1m
    timeout server 1m
listen site
    bind 127.0.0.1:{port}
    bind 127.0.0.1:{secure} ssl crt {pem} alpn h2,http/1.1
    server application {application}
"""
NGINX = """daemon off;
master_process off;
pid nginx.pid;
events {{}}
http {{
    access_log off;
    client_body_temp_path body;
    proxy_temp_path proxy;
    map $http_upgrade $connection_upgrade {{ default upgrade; '' close; }}
    server {{
        listen 127.0.0.1:{port};
        listen 127.0.0.1:{secure} ssl http2;
        ssl_certificate {pem};
        ssl_certificate_key {pem};
        location / {{
            proxy_pass http://{application};
            proxy_http_version 1.1;
            proxy_set_header Upgrade $http_upgrade;
            proxy_set_header Connection $connection_upgrade;
        }}
    }}
}}
"""


class Fronts:
    def __init__(self, programs: Path, folder: Path) -> None:
        self.programs, self.folder = programs, folder
        self.processes: dict[str, subprocess.Popen] = {}
        self.pem = folder / "site.pem"
        made = subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-nodes", "-subj", f"/CN={HOST}", "-addext", f"subjectAltName=DNS:{HOST}",
             "-keyout", "-"], capture_output=True, check=True)
        self.pem.write_bytes(made.stdout)
        self.pem.chmod(0o600)

    def run(self, name: str, *command: str | Path) -> None:
        with open(self.folder / f"{name}.log", "ab") as log:
            self.processes[name] = subprocess.Popen(
                command, cwd=self.folder, stdout=log, stderr=log,
                env=os.environ | {"HOME": str(self.folder), "OPENSSL_CONF": "/dev/null",
                                  "PATH": os.environ["PATH"] + ":/usr/sbin"})

    def start_node(self, name: str, port: int, *options: str) -> None:
        """Its API is on the port + 2. plain.test has no certificate, and so no redirect."""
        self.run(name, self.programs / "pingd", "--name", name, "--bind", f"127.0.0.1:{port + 3}",
                 "--http", f"127.0.0.1:{port + 2}", "--public-listen", f"127.0.0.1:{port}",
                 "--public-listen", f"https://127.0.0.1:{port + 1}", "--public-cert", self.pem,
                 "--publish", f"{HOST}=shop", "--publish", "plain.test=shop",
                 "--access-log", f"{name}.access", *options)
        self.wait_for(name, port)

    def start(self) -> None:
        application = f"127.0.0.1:{APPLICATION}"
        self.start_node("near", OWN["near"], "--service", f"shop=http://{application}")
        self.start_node("far", OWN["far"], "--join", f"127.0.0.1:{OWN['near'] + 3}")
        commands = {"caddy": (CADDY, "caddy", "run", "--adapter", "caddyfile", "--config"),
                    "haproxy": (HAPROXY, "haproxy", "-f"),
                    "nginx": (NGINX, "nginx", "-p", self.folder, "-e", "stderr", "-c")}
        for name, (text, *command) in commands.items():
            file = self.folder / f"{name}.conf"
            file.write_text(text.format(port=PEERS[name], secure=PEERS[name] + 1, pem=self.pem,
                                        application=application))
            self.run(name, *command, file)
            self.wait_for(name, PEERS[name])

    def wait_for(self, name: str, port: int) -> None:
        end = time.monotonic() + 60
        while visit(port, Exchange("tls"), "/") != (200, "whole"):
            if time.monotonic() > end or self.processes[name].poll() is not None:
                raise SystemExit(f"{name} does not serve; see {self.folder}/{name}.log")
            time.sleep(0.1)

    def close(self) -> None:
        for process in self.processes.values():
            process.kill()
            process.wait()
