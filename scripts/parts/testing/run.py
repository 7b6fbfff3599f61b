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
from typing import Any

# TestRun.select gives this reason for the tests of the first run, when the second one skips them.
IN_FIRST_RUN = "scripts/test runs this test"
SECONDS_BETWEEN_REPORTS = 15


class Run:
    """One process of the program."""

    def __init__(self, results: Path, shows_progress: bool = True) -> None:
        self.results = results
        self.shows_progress = shows_progress
        self.program: subprocess.Popen[bytes] | None = None
        self.is_stopped = False
        self.names: dict[str, str] = {}
        self.failed: set[str] = set()
        self.ended: list[str] = []
        self.skipped: list[str] = []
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
            self.ended.append(test)
            self.note("failed" if test in self.failed else "passed", test)
        elif kind == "testSkipped" and test in self.names:
            self.skipped.append(test)
            if IN_FIRST_RUN not in text:
                self.note("skipped", test)
        elif kind == "runEnded":
            self.is_complete = True

    def note(self, result: str, test: str) -> None:
        with open(self.results, "a", encoding="utf-8") as results:
            results.write(f"{result}\t{self.names[test]}\n")
        is_due = time.monotonic() - self.reported >= SECONDS_BETWEEN_REPORTS
        if self.shows_progress and result != "skipped" and is_due:
            self.reported = time.monotonic()
            total = len(self.names) - len(self.skipped)
            print(f"{len(self.ended)} of {total} tests have run", flush=True)

    def execute(self, command: list[str], log: Path) -> bool:
        """Runs the program to its end, and returns whether its tests have passed."""
        reading, writing = os.pipe()
        stream = ["--event-stream-output-path", f"/dev/fd/{writing}", "--event-stream-version", "0"]
        with open(log, "a") as output:
            self.program = subprocess.Popen(
                command + ["--testing-library", "swift-testing"] + stream,
                stdin=subprocess.DEVNULL, stdout=output, stderr=output, pass_fds=[writing])
        os.close(writing)
        try:
            with open(reading, encoding="utf-8") as events:
                if self.is_stopped:
                    return False
                self.follow(events)
            status = self.program.wait()
        finally:
            self.program.kill()
        if status in (0, os.EX_UNAVAILABLE) and not self.names:
            print("no test matches")
        elif status != 0 and not (self.is_complete and self.failed) and not self.is_stopped:
            # A crash, a test that hangs, or the report of a sanitizer.
            lines = log.read_text(errors="replace").splitlines()
            marks = ("Fatal error", "Sanitizer:", "Program crashed")
            first = next((n for n, line in enumerate(lines) if any(m in line for m in marks)), -40)
            print("\n".join(line[:300] for line in lines[first:][:40]))
            print(f"FAILED: the program of the tests ended with status {status}")
        return status == 0 and self.is_complete and bool(self.names)

    def stop(self) -> None:
        """Kills the program from another thread, even if it is only about to start."""
        self.is_stopped = True
        if self.program:
            self.program.kill()


def main(folder: Path, command: list[str]) -> int:
    return 0 if Run(folder / "results").execute(command, folder / "log") else 1


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        sys.exit(main(Path(sys.argv[1]), sys.argv[2:]))
    except KeyboardInterrupt:
        sys.exit(130)
