# SPDX-License-Identifier: Apache-2.0
"""Runs a test target as several processes at once, each in a network namespace of its own.

Usage: shards.py FOLDER PROGRAM TARGET SUITE

Each suite within the serial SUITE is a shard, and the target's other tests are one more. Writes to
FOLDER as run.py does. Fails unless each test that the program lists has exactly one result.
Needs the right to make namespaces.
"""

import re
import signal
import subprocess
import sys
import tempfile
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

from run import Run

# The tests mostly wait, but they watch timers: more clusters at once would make two cores late.
AT_ONCE = 3
OWN_NETWORK = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "-"]


def list_tests(program: str, target: str) -> list[str]:
    command = [program, "--testing-library", "swift-testing", "--list-tests"]
    lines = subprocess.check_output(command, encoding="utf-8").splitlines()
    return [line for line in lines if line.startswith(target + ".")]


def divide(tests: list[str], target: str, suite: str) -> dict[str, list[str]]:
    """The options that select each shard, by its name; the shard with most tests is first."""
    nested = rf"^{target}\.{suite}/(\w+)/"
    sizes = Counter(found[1] if (found := re.match(nested, test)) else target for test in tests)
    others = ["--filter", rf"^{target}\.", "--skip", nested]
    return {name: others if name == target else ["--filter", rf"^{target}\.{suite}/{name}/"]
            for name, _ in sizes.most_common()}


def run_shard(run: Run, name: str, command: list[str], folder: Path) -> bool:
    """Keeps the shard's output apart until its end, so that the log has it in one piece."""
    start = time.monotonic()
    with tempfile.NamedTemporaryFile(dir=folder, prefix=f"log-{name}-") as output:
        has_passed = run.execute(OWN_NETWORK + command, Path(output.name))
        with open(folder / "log", "ab", buffering=0) as log:
            log.write(output.read())
    result = "passed" if has_passed else "failed"
    print(f"{name} {result} in {time.monotonic() - start:.0f} s", flush=True)
    return has_passed


def main(folder: Path, program: str, target: str, suite: str) -> int:
    tests = list_tests(program, target)
    if not tests:
        print("no test matches")
        return 1
    shards = divide(tests, target, suite)
    runs = {name: Run(folder / "results", shows_progress=False) for name in shards}
    with ThreadPoolExecutor(AT_ONCE) as pool:
        try:
            jobs = [pool.submit(run_shard, runs[name], name, [program, *options], folder)
                    for name, options in shards.items()]
            passed = [job.result() for job in as_completed(jobs)]
        finally:
            pool.shutdown(wait=False, cancel_futures=True)
            for run in runs.values():
                run.stop()
    # An id ends with the test's place in its file, which the list has only for namesakes.
    listed = set(tests)
    results = Counter(test if test in listed else test.rpartition("/")[0]
                      for run in runs.values() for test in run.ended + run.skipped)
    wrong = [test for test in tests if results[test] != 1]
    for test in wrong:
        print(f"FAILED: {test} has {results[test]} results")
    return 0 if all(passed) and not wrong else 1


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        sys.exit(main(Path(sys.argv[1]), *sys.argv[2:]))
    except KeyboardInterrupt:
        sys.exit(130)
