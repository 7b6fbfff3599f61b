# SPDX-License-Identifier: Apache-2.0
"""Runs the program of the tests for scripts/test, and shows its progress and its failures.

Usage: run.py FOLDER PROGRAM [OPTION...]

Appends to two files in FOLDER: `log` gets all that the program prints, and `results` gets a line
for each test: passed, failed or skipped, a tab, and its name. The facts come from Swift Testing's
event stream, whose format is versioned; that of its text is not.
"""

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterable
from pathlib import Path
from typing import Any, TextIO

# TestRun.select gives this reason for the tests of the first run, when the second one skips them.
IN_FIRST_RUN = "scripts/test runs this test"
SECONDS_BETWEEN_REPORTS = 15


class Run:
    def __init__(self, results: TextIO) -> None:
        self.results = results
        self.names: dict[str, str] = {}
        self.failed: set[str] = set()
        self.ended = 0
        self.skipped = 0
        self.is_complete = False
        self.reported = time.monotonic()

    def follow(self, lines: Iterable[str]) -> None:
        for line in lines:
            record = json.loads(line)
            payload = record["payload"]
            if record["kind"] == "event":
                self.handle(payload)
            elif payload["kind"] == "function":
                name = payload.get("displayName") or payload["name"]
                self.names[payload["id"]] = f"{payload['sourceLocation']['fileID']}: {name}"

    def handle(self, event: dict[str, Any]) -> None:
        kind, test = event["kind"], event.get("testID", "")
        text = "\n  ".join(message["text"][:4000] for message in event["messages"])
        if kind == "issueRecorded" and not event["issue"]["isKnown"]:
            self.failed.add(test)
            print(f"FAILED: {text}", flush=True)
        elif kind == "testEnded" and test in self.names:
            self.ended += 1
            self.note("failed" if test in self.failed else "passed", test)
        elif kind == "testSkipped" and test in self.names:
            self.skipped += 1
            if IN_FIRST_RUN not in text:
                self.note("skipped", test)
        elif kind == "runEnded":
            self.is_complete = True

    def note(self, result: str, test: str) -> None:
        print(result, self.names[test], sep="\t", file=self.results, flush=True)
        if result != "skipped" and time.monotonic() - self.reported >= SECONDS_BETWEEN_REPORTS:
            self.reported = time.monotonic()
            print(f"{self.ended} of {len(self.names) - self.skipped} tests have run", flush=True)


def main(folder: Path, command: list[str]) -> int:
    reading, writing = os.pipe()
    stream = ["--event-stream-output-path", f"/dev/fd/{writing}", "--event-stream-version", "0"]
    with open(folder / "log", "a") as log, open(folder / "results", "a") as results:
        program = subprocess.Popen(
            command + ["--testing-library", "swift-testing"] + stream,
            stdin=subprocess.DEVNULL, stdout=log, stderr=log, pass_fds=[writing])
        os.close(writing)
        run = Run(results)
        try:
            with open(reading, encoding="utf-8") as events:
                run.follow(events)
            status = program.wait()
        finally:
            program.kill()
    if status in (0, os.EX_UNAVAILABLE) and not run.names:
        print("no test matches")
    elif status != 0 and not (run.is_complete and run.failed):
        # A crash, a test that hangs, or the report of a sanitizer.
        lines = (folder / "log").read_text(errors="replace").splitlines()
        marks = ("Fatal error", "Sanitizer:", "Program crashed")
        first = next((n for n, line in enumerate(lines) if any(m in line for m in marks)), -40)
        print("\n".join(line[:300] for line in lines[first:][:40]))
        print(f"FAILED: the program of the tests ended with status {status}")
    return 0 if status == 0 and run.is_complete and run.names else 1


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        sys.exit(main(Path(sys.argv[1]), sys.argv[2:]))
    except KeyboardInterrupt:
        sys.exit(130)
