# SPDX-License-Identifier: Apache-2.0
"""Waits until each of many nodes on loopback has listed all of them as alive.

    formed.py FIRST-HTTP-PORT COUNT

Asks one node at a time, so that it takes little CPU time from them. Gives up after ten minutes.
"""
import sys
import time
import urllib.request


def lists_all(port: int, count: int) -> bool:
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/members", timeout=10) as response:
            return f'"alive":{count},'.encode() in response.read(512)
    except OSError:
        return False


def main() -> None:
    first, count = int(sys.argv[1]), int(sys.argv[2])
    deadline = time.monotonic() + 600
    for port in range(first, first + count):
        while not lists_all(port, count):
            if time.monotonic() > deadline:
                sys.exit(f"the node on port {port} does not list all {count} as alive")
            time.sleep(0.2)


main()
