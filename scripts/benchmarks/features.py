# SPDX-License-Identifier: Apache-2.0
"""Measures what a site's features cost, and prints lines of "WHAT NUMBER" for scripts/bench.

features.py cpu pingd|nginx|dnsmasq PROGRAM SECONDS    microseconds of CPU for each request
features.py cores pingd|single PROGRAM SECONDS         rates, with the default threads or with one
"""

import contextlib
import gzip
import os
import re
import socket
import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from counting import quietly
from lab.node import Node, free_ports
from lab.waiting import check, expect
from lab.workspace import Process, Workspace, workspace

ROOT: Path = Path(__file__).parents[2]
CODINGS: str = "Accept-Encoding: gzip, deflate, br, zstd"
CLOSE: str = "Connection: close"


@dataclass(frozen=True)
class Load:
    """One kind of request."""

    path: str
    header: str = "Accept: */*"
    is_secure: bool = False
    is_http2: bool = False
    upload: int = 0


LOADS: dict[str, Load] = {
    "get": Load("/small"),
    "connect": Load("/small", CLOSE),
    "handshake": Load("/small", CLOSE, is_secure=True),
    "post": Load("/accept", upload=2_000),
    "upload": Load("/accept", upload=200_000),
    "page": Load("/page.html"),
    "page-h2": Load("/page.html", is_secure=True, is_http2=True),
    "login": Load("/private/small"),
    "compressed": Load("/compressed/page.html", CODINGS),
    "script": Load("/files/script.js", CODINGS),
    "sibling": Load("/files/packed.js", CODINGS),
    "photo": Load("/files/photo.jpg"),
    "photo-h2": Load("/files/photo.jpg", is_secure=True, is_http2=True),
}


def text(pattern: str, size: int) -> bytes:
    return b"".join(file.read_bytes() for file in sorted(ROOT.glob(pattern)))[:size]


def thread_times(process: Process) -> dict[str, int]:
    """Nanoseconds of CPU."""
    times: dict[str, int] = {}
    for task in Path(f"/proc/{process.pid}/task").iterdir():
        # A thread without work may end meanwhile.
        with contextlib.suppress(OSError):
            times[task.name] = int((task / "schedstat").read_text().split()[0])
    return times


class Site:
    """An application with its files, and the servers that can stand in front of it."""

    def __init__(self, space: Workspace, seconds: str) -> None:
        self.space, self.seconds = space, seconds
        self.gossip, self.application, self.plain, self.secure, self.dns = free_ports(5)
        self.files, self.pem = space.folder / "files", space.folder / "site.pem"
        self.files.mkdir()
        script = text("Tests/Campaigns/**/*.py", 400_000)
        contents = {"small": os.urandom(1024), "photo.jpg": os.urandom(150_000),
                    "page.html": text("docs/proxy/*.md", 40_000), "script.js": script,
                    "packed.js": script, "packed.js.gz": gzip.compress(script)}
        for name, content in contents.items():
            (self.files / name).write_bytes(content)
        quietly("openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-subj", "/CN=localhost",
                "-pkeyopt", "ec_paramgen_curve:prime256v1", "-keyout", self.pem, "-out", self.pem,
                "-addext", "subjectAltName=DNS:localhost")
        self.start_nginx("application", self.application, f"""server {{
            listen 127.0.0.1:{self.application} backlog=1024;
            root {self.files};
            location = /accept {{ return 204; }}
            location /private/ {{ alias {self.files}/; }}
            location /compressed/ {{ alias {self.files}/; }}
        }}""")

    def start_nginx(self, name: str, port: int, servers: str) -> Process:
        home = self.space.folder / name
        home.mkdir(exist_ok=True)
        (home / "nginx.conf").write_text(f"""
            daemon off; master_process off; pid pid; events {{ worker_connections 4000; }}
            http {{
                types {{ text/html html; text/javascript js; image/jpeg jpg; }}
                access_log off; sendfile on; tcp_nopush on; keepalive_requests 1000000000;
                client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi;
                uwsgi_temp_path uwsgi; scgi_temp_path scgi;
                {servers}
            }}""")
        command = ["/usr/sbin/nginx", "-p", home, "-c", "nginx.conf", "-e", "stderr"]
        return self.listening(self.space.start(name, command), port)

    def listening(self, process: Process, port: int) -> Process:
        expect(process.log.stem, lambda: not socket.create_connection(("127.0.0.1", port)).close())
        return process

    def nginx(self) -> Process:
        return self.start_nginx("front", self.plain, f"""
            upstream site {{
                server 127.0.0.1:{self.application}; keepalive 64; keepalive_requests 1000000000;
            }}
            server {{
                listen 127.0.0.1:{self.plain} backlog=1024;
                listen 127.0.0.1:{self.secure} ssl http2 backlog=1024;
                ssl_certificate {self.pem}; ssl_certificate_key {self.pem}; ssl_protocols TLSv1.3;
                proxy_http_version 1.1;
                proxy_set_header Connection ""; proxy_set_header X-Forwarded-For $remote_addr;
                gzip_types text/javascript; gzip_comp_level 4;
                location / {{ proxy_pass http://site; }}
                location /compressed/ {{ gzip on; proxy_pass http://site; }}
                location /private/ {{ auth_request /accept; proxy_pass http://site; }}
                location /files/ {{ gzip on; gzip_static on; alias {self.files}/; }}
            }}""")

    def dnsmasq(self) -> Process:
        command = ["/usr/sbin/dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null",
                   "--pid-file=", "--no-resolv", "--bind-interfaces", "--listen-address=127.0.0.1",
                   f"--port={self.dns}", "--host-record=front.node.pingd,127.0.0.1"]
        return self.listening(self.space.start("front", command), self.dns)

    def pingd(self, program: str, is_secure: bool, *options: str) -> Process:
        """With TLS, a node redirects plain requests, so it has only one of the two ports."""
        listener = [f"--public-listen=127.0.0.1:{self.plain}"]
        if is_secure:
            listener = [f"--public-listen=https://127.0.0.1:{self.secure}",
                        f"--public-cert={self.pem}"]
        node = Node(self.space, program, "front", f"127.0.0.1:{self.gossip}", *listener, *options,
                    f"--dns=127.0.0.1:{self.dns}", f"--service=files=file:{self.files}",
                    f"--service=site=http://127.0.0.1:{self.application}",
                    f"--service=login=http://127.0.0.1:{self.application}",
                    "--publish=localhost=site", "--publish=localhost/files=files",
                    "--site=localhost/compressed compress=true",
                    "--site=localhost/private auth=login/accept",
                    "--site=localhost/files compress=true",
                    "--site=localhost/files strip-prefix=true")
        node.start()
        url = self.url(Load("/private/small", is_secure=is_secure))
        expect("the site", lambda: quietly("sh", "-c", f"curl -fskI {url} || true"))
        return node.process

    def url(self, load: Load) -> str:
        origin = f"s://localhost:{self.secure}" if load.is_secure else f"://localhost:{self.plain}"
        return f"http{origin}{load.path}"

    def ask(self, load: Load) -> int:
        """Returns the number of requests."""
        if load.is_http2:
            report = quietly("h2load", "-c8", "-m8", f"-D{self.seconds}", self.url(load))
            check(" 0 3xx, 0 4xx, 0 5xx" in report, report)
            return int(re.findall(r"(\d+) succeeded", report)[0])
        script = self.space.folder / "request.lua"
        body = f'wrk.method = "POST" wrk.body = ("x"):rep({load.upload})'
        script.write_text(body if load.upload else "")
        report = quietly("wrk", "-t1", "-c16", f"-d{self.seconds}s", "-H", load.header,
                         "-s", script, self.url(load))
        check("Non-2xx" not in report, report)
        return int(re.findall(r"(\d+) requests in", report)[0])

    def resolve(self) -> int:
        """Returns the number of queries."""
        names = self.space.folder / "names"
        names.write_text("front.node.pingd A\n")
        report = quietly("dnsperf", "-s", "127.0.0.1", "-p", str(self.dns), "-d", names,
                         "-l", self.seconds, "-q", "16")
        return int(re.findall(r"NOERROR (\d+)", report)[0])


def during(server: Process, work: Callable[[], int]) -> tuple[int, list[int]]:
    """The requests, and the nanoseconds of each thread."""
    before = thread_times(server)
    requests = work()
    return requests, [time - before.get(task, 0) for task, time in thread_times(server).items()]


def print_cpu(name: str, server: Process, work: Callable[[], int]) -> None:
    requests, times = during(server, work)
    print(name, sum(times) / 1000 / requests)


def measure_cpu(site: Site, kind: str, program: str) -> None:
    if kind == "dnsmasq":
        print_cpu("dns", site.dnsmasq(), site.resolve)
        return
    for is_secure in False, True:
        server = site.pingd(program, is_secure) if kind == "pingd" else site.nginx()
        for name, load in LOADS.items():
            if load.is_secure == is_secure:
                print_cpu(name, server, lambda load=load: site.ask(load))
        if kind == "pingd" and is_secure:
            print_cpu("dns", server, site.resolve)
        server.end()


def measure_cores(site: Site, kind: str, program: str) -> None:
    options = ["--http-threads=1"] if kind == "single" else []
    for name in "handshake", "compressed":
        load = LOADS[name]
        server = site.pingd(program, load.is_secure, *options)
        requests, times = during(server, lambda load=load: site.ask(load))
        print(f"{name}-rate", requests / int(site.seconds))
        print(f"{name}-cores", sum(times) / 1e9 / int(site.seconds))
        print(f"{name}-share", max(times) / sum(times))
        server.end()


def main() -> None:
    what, kind, program, seconds = sys.argv[1:]
    # OpenSSL's own defaults: settings of this machine may choose slower curves for all programs.
    os.environ["OPENSSL_CONF"] = "/dev/null"
    with workspace("bench") as space:
        (measure_cpu if what == "cpu" else measure_cores)(Site(space, seconds), kind, program)


if __name__ == "__main__":
    main()
