# SPDX-License-Identifier: Apache-2.0
"""Reads the jobs on the hosts' disks, and says which promises of a queue they break."""

import contextlib
import dataclasses
import enum
import io
import json
import sqlite3
import struct
import tempfile
from collections import defaultdict
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from pathlib import Path

# The header of a write-ahead log, whose salt changes when the log begins again.
LOG_HEADER_BYTES = 32
# The beginning of the names of queues that have their own workers, and are not read here.
PULSE = "pulse"
# The kind of a change in the table job_log that has its content.
INLINE = 1


class State(enum.IntEnum):
    WAITING, LEASED, DEAD, DONE = range(4)


@dataclass(frozen=True)
class Job:
    """One host's row of a job."""

    id: str
    queue: str
    state: State
    is_due: bool = False
    # What the order in its payload names; empty once the job is done.
    item: str = ""


class Unreadable(Exception):
    """The journal has changed too much while it was copied."""


def content(path: Path, limit: int = -1) -> bytes:
    with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
        return file.read(limit)
    return b""


def read_jobs(journal: Path) -> list[Job]:
    """Reads a copy, because a reader's locks would change what the node can do."""
    log = Path(f"{journal}-wal")
    header, database, changes = content(log, LOG_HEADER_BYTES), content(journal), content(log)
    if header != changes[:LOG_HEADER_BYTES] or header != content(log, LOG_HEADER_BYTES):
        raise Unreadable(journal)
    if not database:
        return []
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "copy").write_bytes(database)
        Path(folder, "copy-wal").write_bytes(changes)
        with contextlib.closing(sqlite3.connect(Path(folder, "copy"))) as copy:
            try:
                copy.execute("PRAGMA synchronous = OFF")
                copy.row_factory = sqlite3.Row
                rows = copy.execute("""
                    SELECT job.*, CAST(queue AS TEXT) AS name, apart.payload AS bundle,
                        due <= (SELECT time FROM state) * 1000000 AS is_due
                    FROM job LEFT JOIN job_payload AS apart ON number = payload_number
                    WHERE name NOT GLOB ?""", [f"{PULSE}*"]).fetchall()
                appended = appended_jobs(copy)
            except sqlite3.DatabaseError as error:
                raise Unreadable(f"{journal}: {error}") from None
    return ([job for row in rows for job in jobs_of(dict(row))]
            + [job for job in appended if not job.queue.startswith(PULSE)])


def appended_jobs(journal: sqlite3.Connection) -> list[Job]:
    """The single jobs with a key, for which earlier releases have no tables."""
    if journal.execute("PRAGMA user_version").fetchone()[0] < 11:
        return []
    now = journal.execute("SELECT time * 1000000 FROM state").fetchone()[0]
    latest: dict[str, Job] = {}
    for (changes,) in journal.execute("SELECT changes FROM job_log ORDER BY number"):
        page = io.BytesIO(changes)
        while length := int.from_bytes(page.read(4), "big"):
            job = job_of(page.read(length), now)
            item = latest[job.id].item if job.id in latest and job.state != State.DONE else ""
            if kind := page.read(1)[0]:
                size, attributes, _ = struct.unpack(">III", page.read(12))
                content = page.read(size if kind == INLINE else 8)
                if kind == INLINE and not job.queue.startswith(PULSE):
                    item = json.loads(content[:size - attributes])["item"]
            latest[job.id] = dataclasses.replace(job, item=item)
    keys = journal.execute("SELECT record FROM job_key")
    return [*latest.values(), *(job_of(record, now) for (record,) in keys)]


def job_of(record: bytes, now: int) -> Job:
    """Reads the beginning of a record (docs/internals/job-queue.md#bytes)."""
    rest = io.BytesIO(record[16:])

    def number() -> int:
        byte = rest.read(1)[0]
        return byte if byte < 0x80 else byte & 0x7F | number() << 7

    queue = rest.read(number()).decode()
    for _option in range(4):
        number()
    rest.read(number())
    state, time = State(number()), number()
    due = time >> 1 ^ -(time & 1)
    return Job(record[:16].hex(), queue, state, state < State.DEAD and due <= now)


def jobs_of(row: dict) -> Iterator[Job]:
    """A row has the last id of a series; those of earlier releases have one job."""
    count = row.get("jobs", 1)
    for offset in range(count):
        order = row["payload"]
        if row.get("bundle_jobs"):
            entry = 16 * (row["bundle_offset"] + offset)
            start, length = struct.unpack_from(">II", row["bundle"], entry)
            order = row["bundle"][start:start + length]
        number = int.from_bytes(row["id"], "big") - ((count - 1 - offset) << 24)
        yield Job(f"{number:032x}", row["name"], State(row["state"]), bool(row["is_due"]),
                  json.loads(order)["item"] if order else "")


def is_running(copies: dict[str, Job]) -> bool:
    """A lease that is due has ended; only the holder that serves the job has that time."""
    return (any(job.state == State.LEASED for job in copies.values())
            and not any(job.is_due for job in copies.values()))


class Disks:
    """The unfinished jobs of all hosts at one moment."""

    def __init__(self, rows: dict[str, list[Job]], earlier: "Disks | None" = None) -> None:
        self.wanted_copies = min(2, len(rows))
        done = {job.id for jobs in rows.values() for job in jobs if job.state == State.DONE}
        # A host that is away keeps its rows of the jobs that others have finished.
        self.done: set[str] = done | (earlier.done if earlier else set())
        self.has_progress = bool(earlier and done - earlier.done)
        self.copies: dict[str, dict[str, Job]] = defaultdict(dict)
        for host, jobs in rows.items():
            for job in jobs:
                if job.id not in self.done:
                    self.copies[job.id][host] = job

    def hosts_by_item(self) -> dict[str, set[str]]:
        return {job.item: set(copies) for copies in self.copies.values() for job in copies.values()}

    def breaches(self, confirmed: Collection[str], nodes: set[str], workers: set[str]
                 ) -> dict[str, str]:
        """What is wrong with each job. `nodes` and `workers` are the hosts that run one."""
        is_busy = self.has_progress or any(map(is_running, self.copies.values()))
        is_idle = bool(workers & nodes) and not is_busy
        found = {}
        for copies in self.copies.values():
            job, hosts = next(iter(copies.values())), " and ".join(sorted(copies))
            if job.item not in confirmed:
                continue
            if len(copies) < self.wanted_copies:
                found[f"disk {job.id}"] = f"a job was only on the disk of {hosts}"
            if not nodes & set(copies):
                found[f"count {job.id}"] = f"a job was only at {hosts}, where no node ran"
            if is_idle and any(copy.is_due and copy.state == State.WAITING
                               for host, copy in copies.items() if host in nodes):
                found[f"due {job.id}"] = f"a job of {job.queue} was due, and no worker had one"
        return found
