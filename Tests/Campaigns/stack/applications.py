# SPDX-License-Identifier: Apache-2.0
"""Programs that use a node during its restart: workers for calls, Celery, a database pool.

They run in the networks of the stack's hosts, but outside the containers, which lack Celery.
"""

import os
import re
import select
import socket
import struct
import subprocess
import tempfile
from pathlib import Path

from lab import REPOSITORY
from lab.workspace import Command, Process, Workspace
from stack.guide import SQS, Stack
from stack.hosts import Host
from stack.restart_checker import TaskRun
from stack.steady import RESPONSE_SECONDS, WrongResponse, require

# Tests/Campaigns/sqs/install.sh makes it.
CELERY_PYTHON = REPOSITORY / ".build/sqs/bin/python"
# The forward of the guide's workers, and the request for TLS that PostgreSQL answers with a byte.
FORWARD, TLS_REQUEST = ("127.0.0.1", 6432), struct.pack(">II", 8, 80877103)
IDLE_CONNECTIONS = 3


class Programs:
    """Starts programs with a folder of their own, which also has their logs."""

    def __init__(self, stack: Stack, host: Host) -> None:
        self.stack = stack
        self.folder = Path(tempfile.mkdtemp(prefix="clients-", dir=host.folder))
        self.space = Workspace(self.folder)

    def start(self, host: Host, command: Command, variables: dict[str, str],
              **options: int) -> Process:
        return self.space.start(
            host.name, [*self.stack.network.on(host.number), *command], cwd=self.folder,
            env={"PATH": os.environ["PATH"], "HOME": str(self.folder)} | variables,
            start_new_session=True, **options)

    def serve_calls(self, host: Host, method: str) -> None:
        """The reply is the call's body."""
        self.start(host, [self.stack.packages.folder / "pingctl", "rpc", "serve", method,
                          "--parallel", "2", "--", "cat"], {"PINGCTL_TOKEN": self.stack.token})

    def close(self) -> None:
        self.space.close()


class Celery:
    """The recipe's application, with a worker at each of the hosts and a sender at the first."""

    def __init__(self, programs: Programs, hosts: list[Host], queue: str) -> None:
        self.queue, self.log = queue, programs.folder / "runs"
        self.log.touch()
        page = (REPOSITORY / "docs/jobs/sqs.md").read_text()
        (programs.folder / "tasks.py").write_text(
            "".join(re.findall(r"tasks.py <<'END'\n(.*?)^END", page, re.DOTALL | re.MULTILINE)))
        variables = {
            "CELERY_BROKER_URL": f"sqs://any:{programs.stack.token}@{SQS}", "QUEUE": queue,
            "PYTHONPATH": str(Path(__file__).parent), "PYTHONDONTWRITEBYTECODE": "1",
            "AWS_EC2_METADATA_DISABLED": "true", "C_FORCE_ROOT": "1"}
        for host in hosts:
            programs.start(host, [CELERY_PYTHON, "-m", "celery", "--app", "celery_client", "worker",
                                  "--concurrency", "3"], variables | {"HOST": host.name})
        self.sender = programs.start(hosts[0], [CELERY_PYTHON, "-m", "celery_client"], variables,
                                     bufsize=0, stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def send(self, text: str) -> None:
        assert self.sender.stdin and self.sender.stdout
        self.sender.stdin.write(f"{text}\n".encode())
        require(self.sender.stdout.readline().decode(), "\n")

    def runs(self) -> list[TaskRun]:
        lines = self.log.read_text().split("\n")[:-1]
        return [TaskRun(task, host, float(end)) for task, host, end in map(str.split, lines)]


class Pool:
    """Idle connections to the database. A restart may break them, but must refuse no new one."""

    def __init__(self) -> None:
        self.idle: list[socket.socket] = []

    def use(self, _: str) -> None:
        """Opens a connection, and keeps it if the pool has room."""
        for broken in select.select(self.idle, [], [], 0)[0]:
            self.idle.remove(broken)
            broken.close()
        with socket.create_connection(FORWARD, RESPONSE_SECONDS) as connection:
            connection.sendall(TLS_REQUEST)
            if not connection.recv(1):
                raise WrongResponse("the connection has ended without a byte")
            if len(self.idle) < IDLE_CONNECTIONS:
                self.idle.append(connection.dup())

    def close(self) -> None:
        for connection in self.idle:
            connection.close()
