# SPDX-License-Identifier: Apache-2.0
"""A shop that confirms an order as soon as its node has stored the job."""

import os
import uuid
from pathlib import Path

import flask
import requests

NODE = "http://127.0.0.1:8946"
TOKEN = Path(os.environ["CREDENTIALS_DIRECTORY"], "token").read_text().strip()
app = flask.Flask(__name__)


@app.get("/")
def front_page() -> str:
    return f"shop {Path.cwd().name}\n"


@app.post("/orders")
def place_order() -> tuple[dict[str, str], int]:
    order = {"id": str(uuid.uuid4()), "item": flask.request.form["item"]}
    job = {
        "to": {"meta": {"role": "worker"}, "owner": order["id"]},  # one of the workers
        "durable": True,  # on disk until that worker's node has it
        "follow": True,  # or until another has it, if that one dies
        "json": order,
    }
    headers = {"Authorization": f"Bearer {TOKEN}"}
    requests.post(f"{NODE}/send", json=job, headers=headers, timeout=20).raise_for_status()
    return order, 201
