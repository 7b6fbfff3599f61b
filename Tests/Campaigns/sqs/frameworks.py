# SPDX-License-Identifier: Apache-2.0
"""Celery and Dramatiq with their own workers, in a calm cluster and beside failing nodes."""

import random
import re
import signal
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from celery import Celery

from lab import REPOSITORY
from lab.waiting import expect
from sqs.nodes import TOKEN, TOOLS, Site, client, equal

# The node whose name makes it the first holder of the queue "celery".
NEWCOMER = 7


def runs(site: Site, name: str) -> Counter[str]:
    path = site.folder / name
    return Counter(path.read_text().splitlines() if path.exists() else [])


def dramatiq(site: Site) -> None:
    site.run("sender", sys.executable, "-m", "dramatiq_tasks", ENDPOINT=site.url(1))
    equal(site.processes.pop("sender").wait(), 0, "the exit code of Dramatiq's sender")
    site.run("dramatiq", TOOLS / "dramatiq", "--processes", "1", "dramatiq_tasks",
             ENDPOINT=site.url(2))
    expect("Dramatiq's messages", lambda: len(runs(site, "dramatiq")) == 50)
    site.end("dramatiq")
    equal(runs(site, "dramatiq").total(), 50, "runs")


def write_recipe(site: Site, addition: str = "") -> None:
    page = (REPOSITORY / "docs/jobs/sqs.md").read_text()
    parts = re.findall(r"tasks.py <<'END'\n(.*?)^END", page, re.DOTALL | re.MULTILINE)
    (site.folder / "tasks.py").write_text("".join(parts) + addition)


def celery_through_a_rolling_restart(site: Site, timeout: int) -> None:
    """Each task of a backlog takes half of the visibility timeout, and none may run twice."""
    write_recipe(site, f"""
import time
app.conf.broker_transport_options["visibility_timeout"] = {timeout}
app.conf.task_default_queue = "rolling"

@app.task
def slow(number):
    with open("rolling", "a") as file:
        file.write(f"{{number}}\\n")
    time.sleep({timeout / 2})
""")

    def brokers(first: int) -> str:
        return ";".join(site.url(number).replace("http://", f"sqs://any:{TOKEN}@")
                        for number in (first, first % 3 + 1))

    def restart(number: int) -> None:
        site.end(f"n{number}", signal.SIGTERM)
        site.start(number)
        site.wait_for_members(1, 2, 3)

    # An operator's setting comes first. The sender's own node is down, and later its fallback.
    site.api(1, "/queues/rolling/settings", {"attempts": 10}, "PATCH")
    site.end("n1", signal.SIGTERM)
    site.run("sender", sys.executable, "-c",
             "import os, time, tasks\n"
             "for number in range(18):\n"
             "    while number == 9 and not os.path.exists('go-on'): time.sleep(0.1)\n"
             "    tasks.slow.delay(number)", CELERY_BROKER_URL=brokers(1))
    expect("the first tasks", lambda: site.api(3, "/queues/rolling")["waiting"] == 9)
    site.start(1)
    site.wait_for_members(1, 2, 3)
    site.end("n2", signal.SIGTERM)
    (site.folder / "go-on").touch()
    equal(site.processes.pop("sender").wait(), 0, "the exit code of the sender")
    site.start(2)
    site.wait_for_members(1, 2, 3)
    lease = client(site.url(1)).get_queue_attributes(
        QueueUrl=f"{site.url(1)}/000000000000/rolling", AttributeNames=["VisibilityTimeout"])
    equal(lease["Attributes"], {"VisibilityTimeout": str(timeout)}, "the lease")
    for number in (1, 2, 3):
        site.run(f"slow{number}", TOOLS / "celery", "--app", "tasks", "worker", "--concurrency",
                 "2", CELERY_BROKER_URL=brokers(number), C_FORCE_ROOT="1")
    for number in (1, 2, 3):
        expect("further tasks", lambda least=4 * number: len(runs(site, "rolling")) > least,
                 60 + 2 * timeout)
        restart(number)
    expect("all tasks", lambda: site.api(1, "/queues/rolling")["bytes"] == 0, 60 + 4 * timeout)
    equal(runs(site, "rolling"), Counter(map(str, range(18))), "the runs of each task")
    for number in (1, 2, 3):
        site.end(f"slow{number}")


def celery_beside_a_restart(site: Site) -> None:
    """The worker of the recipe, with the lines that let it outlast its node."""
    write_recipe(site)
    broker = site.url(1).replace("http://", f"sqs://any:{TOKEN}@")
    site.api(1, "/queues/recipe/settings", {"lease": "30s"}, "PATCH")
    site.run("recipe", TOOLS / "celery", "--app", "tasks", "worker", "--concurrency", "1",
             "--queues", "recipe", CELERY_BROKER_URL=broker, C_FORCE_ROOT="1")
    for order in "first", "second":
        if order == "second":
            site.end("n1", signal.SIGTERM)
            time.sleep(5)
            site.start(1)
            site.wait_for_members(1, 2, 3)
        Celery(broker=broker).send_task("tasks.ship", [order], queue="recipe")
        expect(order, lambda line=f"shipping {order}": site.processes["recipe"].has_said(line))
        expect("its deletion", lambda: site.api(1, "/queues/recipe")["running"] == 0)
    site.end("recipe")


def celery_with_rejected_tasks(site: Site) -> None:
    """A task that fails ends as a dead letter; one that an old worker lacks runs at a new one."""
    write_recipe(site, """
import os
app.conf.task_acks_on_failure_or_timeout = False
app.conf.task_default_queue = "rejected"
app.conf.broker_transport_options["predefined_queues"] = {
    "rejected": {"url": os.environ["ENDPOINT"] + "/000000000000/rejected"}}

def note(word):
    with open("rejected", "a") as file:
        file.write(word + "\\n")

@app.task
def charge():
    note("charge")
    raise RuntimeError("the bank is away")

if "IS_NEW" in os.environ:
    app.task(name="tasks.added")(note)
""")
    broker = site.url(1).replace("http://", f"sqs://any:{TOKEN}@")

    def start_worker(name: str, **variables: str) -> None:
        site.run(name, TOOLS / "celery", "--app", "tasks", "worker", "--concurrency", "1",
                 CELERY_BROKER_URL=broker, ENDPOINT=site.url(1), C_FORCE_ROOT="1", **variables)

    def send(task: str, *arguments: str, attempts: int) -> None:
        site.api(2, "/queues/rejected/settings", {"lease": "2s", "attempts": attempts}, "PATCH")
        Celery(broker=broker).send_task(task, arguments, queue="rejected")

    def counts() -> tuple[int, int]:
        queue = site.api(3, "/queues/rejected")
        return queue["waiting"] + queue["running"] + queue["delayed"], queue["dead"]

    send("tasks.added", "added", attempts=1_000)
    start_worker("old")
    expect("the unknown task", lambda: site.processes["old"].has_said("unregistered task"))
    send("tasks.charge", attempts=3)
    expect("the end of the failing task", lambda: runs(site, "rejected") and counts()[0] < 2)
    equal(counts(), (1, 1), "living tasks and dead letters")
    site.end("old")
    start_worker("new", IS_NEW="1")
    expect("the task of the new worker", lambda: counts() == (0, 1))
    site.end("new")
    equal(runs(site, "rejected").keys(), {"charge", "added"}, "the tasks that have run")
    equal(runs(site, "rejected")["charge"], 3, "the runs of the failing task")


class CeleryRun:
    """Each of three nodes has a worker, which is restarted as by the recipe's unit."""

    def __init__(self, site: Site, tasks: int, seed: int) -> None:
        self.site, self.tasks, self.draw = site, tasks, random.Random(seed)
        self.sent = self.restarts = 0

    def broker(self, number: int) -> str:
        return self.site.url(number).replace("http://", f"sqs://any:{TOKEN}@")

    def supervise(self) -> None:
        for number in (1, 2, 3):
            name = f"celery{number}"
            if name in self.site.processes:
                if self.site.processes[name].poll() is None:
                    continue
                self.site.end(name)
                self.restarts += 1
            self.site.run(name, TOOLS / "celery", "--app", "celery_tasks", "worker",
                          "--concurrency", "2", BROKER=self.broker(number), C_FORCE_ROOT="1")

    def send(self, numbers: range, through: int) -> None:
        app = Celery(broker=self.broker(through),
                     broker_transport_options={"visibility_timeout": 30})
        for number in numbers:
            app.send_task("note", (number, self.draw.choice([0] * 8 + [1, 2])),
                          countdown=self.draw.choice([None] * 8 + [1, 3]))
            self.sent += 1

    def finished(self) -> int:
        self.supervise()
        return sum(line.endswith("done") for line in runs(self.site, "celery"))

    def finish(self) -> int:
        """Returns the number of runs that were repeated."""
        while (count := self.finished()) < self.sent:
            expect(f"more than {count} of {self.sent} tasks", lambda: self.finished() > count, 90)
        return runs(self.site, "celery").total() - len(runs(self.site, "celery"))

    def calm(self) -> None:
        self.send(range(1), through=1)
        self.supervise()
        self.send(range(1, self.tasks), through=2)
        equal((self.finish(), self.restarts), (0, 0), "repeated runs, and restarts of workers")

    def under_faults(self, release: Path | None) -> None:
        site = self.site
        first, second = (int(name[1:]) for name in site.api(1, "/queues/celery")["holders"])
        third, start = 6 - first - second, self.sent

        def pause_until(share: float) -> None:
            expect("the sender", lambda: self.finished() >= 0 and (
                sender.done() or self.sent - start >= share * self.tasks), 600)

        def settle(*numbers: int) -> None:
            site.wait_for_members(*numbers)
            expect("second copies", lambda: self.finished() and
                     site.api(third, "/queues/celery")["onOneDisk"] == 0, 120)

        with ThreadPoolExecutor() as pool:
            sender = pool.submit(self.send, range(start, start + self.tasks), third)
            pause_until(0.2)
            site.end(f"n{first}")
            end = time.monotonic() + 10
            expect("the takeover", lambda: self.finished() and time.monotonic() > end)
            site.start(first)
            settle(1, 2, 3)
            pause_until(0.5)
            site.wipe(second)
            site.start(second)
            settle(1, 2, 3)
            pause_until(0.7)
            site.start(NEWCOMER, release=release)
            settle(1, 2, 3, NEWCOMER)
            equal(site.api(third, "/queues/celery")["holders"][0], f"n{NEWCOMER}", "the holder")
            pause_until(0.85)
            site.end(f"n{NEWCOMER}", signal.SIGTERM)
            site.start(NEWCOMER)
            sender.result()
        print(f"  {self.tasks} tasks: {self.finish()} runs repeated, {self.restarts} restarts")
        for number in (1, 2, 3):
            site.end(f"celery{number}")
