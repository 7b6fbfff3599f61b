# SPDX-License-Identifier: Apache-2.0
"""Nodes with --sqs on loopback, the programs beside them, and clients for them."""

import json
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any
from urllib.request import Request, urlopen

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

TOOLS = Path(sys.executable).parent
TOKEN = "token-that-may-do-all-0123456789"
# No SDK may look for keys elsewhere.
os.environ |= {"AWS_ACCESS_KEY_ID": "any", "AWS_SECRET_ACCESS_KEY": TOKEN,
               "AWS_DEFAULT_REGION": "us-east-1", "AWS_EC2_METADATA_DISABLED": "true",
               "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull}


class Failure(Exception):
    pass


def expect(seen: object, wanted: object, what: str) -> None:
    if seen != wanted:
        raise Failure(f"{what}: {str(seen)[:500]} instead of {str(wanted)[:500]}")


def wait_for(what: str, condition: Callable[[], object], seconds: float = 60) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        try:
            if condition():
                return
        except OSError:
            pass
        time.sleep(0.1)
    raise Failure(f"waited {seconds} s for {what}")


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

    def __init__(self, programs: Path, folder: Path) -> None:
        self.pingd, self.folder = programs / "pingd", folder
        self.processes: dict[str, subprocess.Popen] = {}
        self.tokens = folder / "tokens"
        self.tokens.touch(0o600)
        self.tokens.write_text(TOKEN + "\n")

    def run(self, name: str, *command: str | Path, **variables: str) -> None:
        variables |= {"PYTHONPATH": str(Path(__file__).parent), "PYTHONDONTWRITEBYTECODE": "1"}
        with open(self.folder / f"{name}.log", "ab") as log:
            self.processes[name] = subprocess.Popen(
                command, cwd=self.folder, stdout=log, stderr=log, env=os.environ | variables,
                start_new_session=True)

    def end(self, name: str, how: signal.Signals = signal.SIGKILL) -> None:
        process = self.processes.pop(name)
        try:
            os.killpg(process.pid, how)
        except ProcessLookupError:
            pass
        process.wait()

    def start(self, number: int, *options: str | Path, release: Path | None = None) -> None:
        """A `release` is a pingd without --sqs."""
        seeds = ",".join(f"127.0.0.1:{5000 + other}" for other in (1, 2, 3) if other != number)
        self.run(f"n{number}", release or self.pingd, "--name", f"n{number}",
                 "--bind", f"127.0.0.1:{5000 + number}", "--http", f"127.0.0.1:{5100 + number}",
                 "--join", seeds, "--data-dir", f"data{number}", "--http-token-file", self.tokens,
                 *([] if release else ["--sqs", f"127.0.0.1:{5200 + number}"]), *options)

    def wipe(self, number: int) -> None:
        self.end(f"n{number}")
        shutil.rmtree(self.folder / f"data{number}")

    def url(self, number: int) -> str:
        return f"http://127.0.0.1:{5200 + number}"

    def api(self, number: int, path: str, body: object = None, method: str | None = None) -> Any:
        request = Request(f"http://127.0.0.1:{5100 + number}{path}",
                          None if body is None else json.dumps(body).encode(),
                          {"Authorization": f"Bearer {TOKEN}"}, method=method)
        with urlopen(request, timeout=60) as response:
            return json.load(response)

    def wait_for_members(self, *numbers: int) -> None:
        def sees_all(number: int) -> bool:
            members = self.api(number, "/members")["members"]
            return sum(member["state"] == "alive" for member in members) >= len(numbers)
        wait_for("the cluster", lambda: all(map(sees_all, numbers)))

    def close(self) -> None:
        for name in list(self.processes):
            self.end(name)
