# SPDX-License-Identifier: Apache-2.0
"""The Dramatiq application of frameworks.py; run as a script, it sends 50 messages."""

import os
from pathlib import Path

import dramatiq
from dramatiq_sqs import SQSBroker

dramatiq.set_broker(SQSBroker(endpoint_url=os.environ["ENDPOINT"]))


@dramatiq.actor(min_backoff=1_000, max_backoff=1_000)
def note(number: int) -> None:
    tried = Path(f"tried{number}")
    if number % 10 == 0 and not tried.exists():
        tried.touch()
        raise RuntimeError("the first attempt fails")
    with open("dramatiq", "a") as runs:
        runs.write(f"{number} done\n")


if __name__ == "__main__":
    for index in range(50):
        note.send_with_options(args=(index,), delay=1_000 if index % 7 == 0 else None)
