# SPDX-License-Identifier: Apache-2.0
"""Waits until each of many nodes on loopback has listed all of them as alive.

    formed.py FIRST-HTTP-PORT COUNT START

Prints the seconds since START, a Unix time, or inf after two minutes: nodes that have too little
CPU time suspect each other, which costs them more. Asks one node at a time, to take little of it.

Run this measurement alone. Rounds differ by a factor of two, because a node that misses a rumour
waits for its next push/pull. 500 nodes overload two cores: a node answers no ping during the 30 to
80 ms of CPU time in which it merges a large table, and can wait half a minute for that time.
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
    first, count, start = int(sys.argv[1]), int(sys.argv[2]), float(sys.argv[3])
    for port in range(first, first + count):
        while not lists_all(port, count):
            if time.time() > start + 120:
                print("inf")
                return
            time.sleep(0.2)
    print(f"{time.time() - start:.1f}")


main()
