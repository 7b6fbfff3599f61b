# SPDX-License-Identifier: Apache-2.0
"""A shop that confirms an order as soon as the queue has stored its job."""

import os
import uuid
from pathlib import Path

import flask
import requests
from requests.adapters import HTTPAdapter, Retry

NODE = "http://127.0.0.1:8946"
TOKEN = Path(os.environ["CREDENTIALS_DIRECTORY"], "token").read_text().strip()
# The idempotency key makes it safe to repeat a POST.
RETRY = Retry(total=3, backoff_factor=0.5, status_forcelist=[503], allowed_methods=["POST"])
app = flask.Flask(__name__)


@app.get("/")
def front_page() -> str:
    return f"shop {Path.cwd().name}\n"


@app.post("/orders")
def place_order() -> tuple[dict[str, str], int]:
    order = {"id": str(uuid.uuid4()), "item": flask.request.form["item"]}
    headers = {"Authorization": f"Bearer {TOKEN}", "Idempotency-Key": order["id"]}
    with requests.Session() as node:
        node.mount(NODE, HTTPAdapter(max_retries=RETRY))
        response = node.post(f"{NODE}/queues/orders/jobs", json={"json": order},
                             headers=headers, timeout=20)
    response.raise_for_status()
    return order, 201
