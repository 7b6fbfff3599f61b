# SPDX-License-Identifier: Apache-2.0
"""Measures a page of 80 files in Chromium, and an upload, through a gateway that is far away.

    pages.py CERTIFICATE [PROGRAM]

Without PROGRAM, the gateway is Caddy. http2.bash runs this file.
"""

import contextlib
import http.server
import re
import statistics
import subprocess
import sys
from collections.abc import Iterator

from hosts import APPLICATION_PORT, Hosts, hosts_of, script
from lab.network import Network, address
from lab.waiting import expect

VISITOR, GATEWAY = 0, 1
ROUND_TRIPS = (60, 300)
LOADS = 5
UPLOAD_BYTES = 50_000_000
SITE = "https://site.test"
FILES = {
    "css": (8, "text/css", '<link rel="stylesheet" href="/{}.css">', "/*{}*/"),
    "js": (24, "text/javascript", '<script defer src="/{}.js"></script>', "/*{}*/"),
    "svg": (48, "image/svg+xml", '<img src="/{}.svg">',
            '<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"><!--{}--></svg>'),
}
PAGE = ('<!doctype html><link rel="icon" href="data:,">'
        + "".join(tag.format(n) for count, _, tag, _ in FILES.values() for n in range(count))
        + """<script>onload = () => {
            const files = performance.getEntriesByType("resource"), [page] =
                performance.getEntriesByType("navigation");
            document.title = files.filter(file => file.responseStatus == 200).length
                + " in " + (performance.now() - page.connectStart) }</script>""")


class Application(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        _, kind, _, text = FILES.get(self.path.partition(".")[2], (1, "text/html", "", ""))
        self.answer(kind, text.format("x" * 2_000) or PAGE)

    def do_PUT(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.answer("text/plain", "stored")

    def answer(self, kind: str, text: str) -> None:
        self.wfile.write(f"HTTP/1.1 200 OK\r\nContent-Type: {kind}\r\n"
                         f"Content-Length: {len(text)}\r\n\r\n{text}".encode())


def curl(hosts: Hosts, *options: str) -> str:
    return subprocess.check_output(
        [*hosts.network.on(VISITOR), "curl", "--silent", "--fail", "--insecure", "--noproxy", "*",
         "--resolve", f"site.test:443:{address(GATEWAY)}", "--output", "/dev/null", *options, SITE],
        text=True)


def start_gateway(hosts: Hosts, pem: str, program: str) -> None:
    application = f"127.0.0.1:{APPLICATION_PORT}"
    hosts.start(GATEWAY, script("pages.py", "serve"))
    file = hosts.folder / "Caddyfile"
    file.write_text("{\nadmin off\nauto_https off\nservers {\nprotocols h1 h2\n}\n}\n"
                    f"https://:443 {{\ntls {pem} {pem}\nreverse_proxy {application}\n}}\n")
    hosts.start(GATEWAY, [
        program, "--name", "gateway", "--public-listen", "https://:443", "--public-cert", pem,
        "--publish", "site.test=site", "--service", f"site=http://{application}",
    ] if program else ["env", f"HOME={hosts.folder}", "caddy", "run", "--config", str(file)])

    def is_served() -> bool:
        with contextlib.suppress(subprocess.CalledProcessError):
            return curl(hosts) == ""
        return False

    expect("the site", is_served)


def load_page(hosts: Hosts) -> float:
    """Returns the milliseconds of a new visitor, from its connection to the page's load."""
    page = subprocess.run(
        [*hosts.network.on(VISITOR), "chromium", "--headless", "--no-sandbox", "--incognito",
         "--no-proxy-server", f"--user-data-dir={hosts.folder}/profile",
         "--ignore-certificate-errors", "--disable-background-networking", "--dump-dom",
         f"--host-resolver-rules=MAP site.test {address(GATEWAY)}, MAP * ~NOTFOUND", SITE],
        capture_output=True, text=True, timeout=60).stdout
    found = re.search(r"<title>80 in ([\d.]+)", page)
    return float(found[1]) if found else sys.exit("bench: Chromium has not loaded all files")


def measure(hosts: Hosts, trip: int) -> Iterator[str]:
    yield f"page-{trip} {statistics.median(load_page(hosts) for _ in range(LOADS)):.0f}"
    if trip != ROUND_TRIPS[0]:
        return
    file = hosts.folder / "upload"
    file.write_bytes(bytes(UPLOAD_BYTES))
    for version in "http1.1", "http2":
        rate = curl(hosts, f"--{version}", "--upload-file", str(file), "--header", "Expect:",
                    "--write-out", "%{speed_upload}")
        yield f"{version}-rate {float(rate) / 1e6:.1f}"


def main() -> None:
    if sys.argv[1] == "serve":
        http.server.ThreadingHTTPServer.request_queue_size = 256
        server = http.server.ThreadingHTTPServer(("127.0.0.1", APPLICATION_PORT), Application)
        server.serve_forever()
    pem, program = [*sys.argv[1:], ""][:2]
    network = Network(2)
    for trip in ROUND_TRIPS:
        network.impair("distance", [f"{VISITOR},{GATEWAY}"] * 2, "both", "delay", trip // 2)
        for host in VISITOR, GATEWAY:
            network.allow_large_packets(host)
        with hosts_of(network) as hosts:
            start_gateway(hosts, pem, program)
            print(*measure(hosts, trip), sep="\n", flush=True)
        network.mend("distance")


if __name__ == "__main__":
    main()
