# SPDX-License-Identifier: Apache-2.0
"""The one way to wait, and the one way to fail."""

import http.client
import time
from collections.abc import Callable

# What a request to a program raises if the program is down, or ends meanwhile.
NO_ANSWER = (OSError, http.client.HTTPException, ValueError)
# Far beyond what any step needs, also on a machine that is overloaded.
STEP_SECONDS = 60


class Broken(Exception):
    """A step has not had the result that the documentation promises."""


def check(holds: object, complaint: str) -> None:
    if not holds:
        raise Broken(complaint)


def expect(what: str, holds: Callable[[], object], seconds: float = STEP_SECONDS,
           pause: float = 0.2) -> None:
    """Waits until it holds. A missing answer, or one without the wanted field, is asked again."""
    end = time.monotonic() + seconds
    while True:
        reason = ""
        try:
            if holds():
                return
        except (*NO_ANSWER, KeyError) as error:
            reason = f"; the last try gave {error!r}"
        if time.monotonic() > end:
            raise Overdue(f"waited {seconds:g} s for {what}{reason}")
        time.sleep(pause)


class Overdue(Broken):
    """What was expected has not happened in time."""


def until(seconds: float, holds: Callable[[], object]) -> bool:
    """Like `expect`, for a caller that goes on either way."""
    try:
        expect("a condition", holds, seconds)
    except Overdue:
        return False
    return True
