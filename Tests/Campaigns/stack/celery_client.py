# SPDX-License-Identifier: Apache-2.0
"""The application of docs/jobs/sqs.md with a task that notes its runs, for restarts.py.

As a program, it sends a task for each line of its input, and answers with an empty line or the
error.
"""

import os
import sys
import time

from celery import signals
from tasks import app, outlast_restarts

# So long that a worker nearly always has a task when its node stops.
TASK_SECONDS = 0.6

app.conf.task_default_queue = os.environ["QUEUE"]
# Under the packaged unit, Celery must do without the recipe's further retries.
signals.worker_init.disconnect(outlast_restarts)
# A task whose deletion has failed comes back within the campaign.
app.conf.broker_transport_options["visibility_timeout"] = 30


@app.task(name="note")
def note(text: str) -> None:
    time.sleep(TASK_SECONDS)
    with open("runs", "a") as runs:
        runs.write(f"{text} {os.environ['HOST']} {time.monotonic()}\n")


if __name__ == "__main__":
    for line in sys.stdin:
        try:
            note.apply_async([line.strip()], retry=False)
            print(flush=True)
        except Exception as error:
            print(repr(error), flush=True)
