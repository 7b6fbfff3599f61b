# SPDX-License-Identifier: Apache-2.0
"""Programs with logs, and the folder that has them."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from lab.waiting import STEP_SECONDS, check, expect

Command = Sequence[str | Path]


class Process(subprocess.Popen[bytes]):
    """A program whose output goes to a file. `options` are those of Popen."""

    def __init__(self, command: Command, log: Path, **options: Any) -> None:
        self.log, self.has_group = log, options.get("start_new_session", False)
        with open(log, "ab") as file:
            streams = {"stdin": subprocess.DEVNULL, "stdout": file, "stderr": file}
            super().__init__(command, **streams | options)

    def has_said(self, text: str) -> bool:
        return text in self.log.read_text(errors="replace")

    def end(self, how: signal.Signals = signal.SIGKILL) -> None:
        """With a session of its own, the signal also reaches the program's children."""
        if self.has_group:
            self.has_group = False
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.pid, how)
        else:
            self.send_signal(how)
        self.wait(STEP_SECONDS)

    def expect_end(self, code: int | None = None) -> None:
        expect(f"the end of {self.log.stem}", lambda: self.poll() is not None)
        check(code in (None, self.returncode),
              f"{self.log.stem} has ended with {self.returncode}, not with {code}: "
              + self.log.read_text(errors="replace")[-300:])


class Workspace:
    """A folder, and the programs that log into it. `close` ends them all."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.processes: list[Process] = []

    def start(self, name: str, command: Command, **options: Any) -> Process:
        process = Process(command, self.folder / f"{name}.log", **options)
        self.processes.append(process)
        return process

    def close(self) -> None:
        for process in self.processes:
            process.end()


@contextlib.contextmanager
def workspace(name: str) -> Iterator[Workspace]:
    """A temporary one. Its folder stays after a failure."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    folder, has_failed = Path(tempfile.mkdtemp(prefix=f"pingd-{name}-")), False
    try:
        with contextlib.closing(Workspace(folder)) as space:
            yield space
    except (Exception, SystemExit):
        has_failed = True
        raise
    finally:
        if has_failed:
            print(f"The logs are in {folder}", file=sys.stderr, flush=True)
        else:
            shutil.rmtree(folder)
