# SPDX-License-Identifier: Apache-2.0
"""An application for failover.py, which notes each request before it responds.

    instance.py HOST PORT LOG SECONDS

Each line of LOG is "TIME METHOD PATH". Every response but that to /healthz takes SECONDS.
"""
import http.server
import os
import sys
import time

HOST, PORT, LOG, SECONDS = sys.argv[1:]
log = os.open(LOG, os.O_WRONLY | os.O_APPEND | os.O_CREAT)


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def respond(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        os.write(log, f"{time.monotonic()} {self.command} {self.path}\n".encode())
        if self.path != "/healthz":
            time.sleep(float(SECONDS))
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")

    do_GET = do_POST = respond


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def handle_error(self, request, client_address):
        """Connections that break are what is measured."""


Server((HOST, int(PORT)), Handler).serve_forever()
