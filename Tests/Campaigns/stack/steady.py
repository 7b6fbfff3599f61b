# SPDX-License-Identifier: Apache-2.0
"""Clients that make one request after the other, repeat none, and note each outcome."""

import contextlib
import http.client
import itertools
import math
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass

# Far beyond any restart, also on a machine that is overloaded.
RESPONSE_SECONDS = 60

Address = tuple[str, int]


class WrongResponse(Exception):
    """The server has responded, but has not done what was asked."""


FAILURES = (OSError, http.client.HTTPException, WrongResponse)


@dataclass
class Attempt:
    kind: str
    # The client's host, and the other host that the request needs, if it needs one.
    host: str
    target: str
    # Unique among the attempts of one `Clients`, so that it can be a payload.
    text: str
    begin: float
    end: float = math.inf
    error: Exception | None = None

    def __str__(self) -> str:
        to = f" to {self.target}" if self.target else ""
        outcome = f": {self.error!r}" if self.error else ""
        return f"{self.kind} at {self.host}{to} from {self.begin:.2f} to {self.end:.2f}{outcome}"


def exchange(connection: http.client.HTTPConnection, path: str, body: str | None,
             headers: dict[str, str]) -> bytes:
    """POSTs the body, or GETs without one. Returns the body of a successful response."""
    connection.request("GET" if body is None else "POST", path, body, headers)
    response = connection.getresponse()
    content = response.read()
    if response.status >= 300:
        raise WrongResponse(f"{response.status} {content[:400].decode(errors='replace')}")
    return content


def ask(address: Address, path: str, body: str | None, headers: dict[str, str]) -> bytes:
    """The same on a new connection."""
    with contextlib.closing(http.client.HTTPConnection(*address, RESPONSE_SECONDS)) as connection:
        return exchange(connection, path, body, headers)


def require(seen: object, wanted: object) -> None:
    if seen != wanted:
        raise WrongResponse(f"{seen!r:.400} instead of {wanted!r}")


class Clients:
    def __init__(self) -> None:
        self.attempts: list[Attempt] = []
        self.numbers = itertools.count()
        self.threads: list[threading.Thread] = []
        self.stopped = threading.Event()

    def add(self, kind: str, host: str, target: str, request: Callable[[str], object],
            pause: float) -> None:
        """Starts a client, in the network of this thread. `request` gets the attempt's text."""
        def repeat() -> None:
            while not self.stopped.wait(pause):
                attempt = Attempt(kind, host, target, str(next(self.numbers)), time.monotonic())
                self.attempts.append(attempt)
                try:
                    request(attempt.text)
                # A response that cannot be read must fail its attempt, not end the client.
                except Exception as error:
                    attempt.error = error
                attempt.end = time.monotonic()

        self.threads.append(threading.Thread(target=repeat, daemon=True))
        self.threads[-1].start()

    def have_all_succeeded(self, since: float) -> bool:
        """Whether each client has had a success in an attempt that began after that time."""
        return len(self.threads) == len({
            (one.kind, one.host, one.target) for one in self.attempts
            if one.begin > since and one.end < math.inf and not one.error})

    def stop(self) -> None:
        self.stopped.set()
        for thread in self.threads:
            thread.join()
