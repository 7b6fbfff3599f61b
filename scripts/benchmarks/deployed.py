# SPDX-License-Identifier: Apache-2.0
"""An application for gunicorn and uvicorn: loads for 1 s, and responds with VERSION in 5 ms."""

import asyncio
import os
import time
from collections.abc import Callable
from typing import Any

VERSION = os.environ["VERSION"].encode()
RESPONSE_SECONDS = 0.005
time.sleep(1)


def wsgi(request: dict[str, Any], start_response: Callable[..., Any]) -> list[bytes]:
    request["wsgi.input"].read()
    time.sleep(RESPONSE_SECONDS)
    start_response("200 OK", [])
    return [VERSION]


async def asgi(
    scope: dict[str, Any], receive: Callable[..., Any], send: Callable[..., Any]
) -> None:
    if scope["type"] != "http":
        return
    while (await receive()).get("more_body"):
        pass
    await asyncio.sleep(RESPONSE_SECONDS)
    await send({"type": "http.response.start", "status": 200})
    await send({"type": "http.response.body", "body": VERSION})
