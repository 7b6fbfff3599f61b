# SPDX-License-Identifier: Apache-2.0
"""The Celery application of frameworks.py; each run of a task adds a line to the file "celery"."""

import os

from celery import Celery, Task

app = Celery(broker=os.environ.get("BROKER"))
app.conf.task_acks_late = True
app.conf.task_reject_on_worker_lost = True
# The tasks of a worker that has ended come back within the campaign.
app.conf.broker_transport_options = {"visibility_timeout": 30}


@app.task(bind=True, name="note")
def note(task: Task, number: int, retries: int) -> None:
    is_last = task.request.retries == retries
    with open("celery", "a") as runs:
        runs.write(f"{number} {'done' if is_last else task.request.retries}\n")
    if not is_last:
        raise task.retry(countdown=1)
