# SPDX-License-Identifier: Apache-2.0
"""Nodes with --sqs on loopback, the programs beside them, and clients for them."""

import os
import shutil
import signal
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

from lab.node import Body, Node
from lab.waiting import check
from lab.workspace import Process, Workspace

TOOLS = Path(sys.executable).parent
TOKEN = "token-that-may-do-all-0123456789"
# No SDK may look for keys elsewhere.
os.environ |= {"AWS_ACCESS_KEY_ID": "any", "AWS_SECRET_ACCESS_KEY": TOKEN,
               "AWS_DEFAULT_REGION": "us-east-1", "AWS_EC2_METADATA_DISABLED": "true",
               "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull}


def equal(seen: object, wanted: object, what: str) -> None:
    check(seen == wanted, f"{what}: {str(seen)[:500]} instead of {str(wanted)[:500]}")


def client(url: str, secret: str = TOKEN, verify: str | None = None) -> Any:
    """A client that sends what it is given, once."""
    config = Config(parameter_validation=False, retries={"total_max_attempts": 1})
    return boto3.client("sqs", endpoint_url=url, aws_access_key_id="any",
                        aws_secret_access_key=secret, verify=verify, config=config)


def error_of(action: Callable[..., object], **parameters: object) -> str | None:
    """The code that programs see."""
    try:
        action(**parameters)
    except ClientError as error:
        return error.response["Error"]["Code"]
    return None


class Site:
    """Node N has the gossip port 5000 + N, the API at 5100 + N, and SQS at 5200 + N."""

    def __init__(self, space: Workspace, pingd: Path) -> None:
        self.space, self.folder, self.pingd = space, space.folder, pingd
        self.nodes: dict[int, Node] = {}
        self.processes: dict[str, Process] = {}
        self.tokens = self.folder / "tokens"
        self.tokens.touch(0o600)
        self.tokens.touch(0o600)
        self.tokens.write_text(TOKEN + "\n")

    def run(self, name: str, *command: str | Path, **variables: str) -> None:
        variables |= {"PYTHONPATH": str(Path(__file__).resolve().parent),
                      "PYTHONDONTWRITEBYTECODE": "1"}
        self.processes[name] = self.space.start(
            name, command, cwd=self.folder, env=os.environ | variables, start_new_session=True)

    def end(self, name: str, how: signal.Signals = signal.SIGKILL) -> None:
        self.processes.pop(name).end(how)

    def start(self, number: int, *options: str | Path, release: Path | None = None) -> None:
        """A `release` is started without --sqs."""
        seeds = ",".join(f"127.0.0.1:{5000 + other}" for other in (1, 2, 3) if other != number)
        node = self.nodes[number] = Node(
            self.space, release or self.pingd, f"n{number}", f"127.0.0.1:{5000 + number}",
            "--join", seeds, "--data-dir", self.folder / f"data{number}",
            "--http-token-file", self.tokens,
            *([] if release else ["--sqs", f"127.0.0.1:{5200 + number}"]), *options,
            port=5100 + number, token=TOKEN)
        node.start()
        self.processes[node.name] = node.process

    def wipe(self, number: int) -> None:
        self.end(f"n{number}")
        shutil.rmtree(self.folder / f"data{number}")

    def url(self, number: int) -> str:
        return f"http://127.0.0.1:{5200 + number}"

    def api(self, number: int, path: str, body: Body = None, method: str | None = None) -> Any:
        return self.nodes[number].call(method or ("GET" if body is None else "POST"), path, body)

    def wait_for_members(self, *numbers: int) -> None:
        for number in numbers:
            self.nodes[number].expect_members(len(numbers))
