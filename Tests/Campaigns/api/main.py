# SPDX-License-Identifier: Apache-2.0
"""Starts two nodes, and has schemathesis and events.py ask the first."""

import argparse
import os
import shutil
import signal
import subprocess
from pathlib import Path

from lab import REPOSITORY
from lab.node import Node, new_key
from lab.waiting import check
from lab.workspace import Workspace, workspace

HERE = Path(__file__).resolve().parent
PYTHON = REPOSITORY / ".build/api-tools/bin/python"
RELEASED = str(next(REPOSITORY.glob("Tests/Released/openapi-*.yaml")).relative_to(REPOSITORY))
GOSSIP_PORT, API_PORT = 21000, 22000
URL = f"http://127.0.0.1:{API_PORT}"


def start_nodes(space: Workspace, pingd: Path) -> list[Node]:
    """Their names are those of the description's examples, so that some requests reach a member."""
    key, nodes = new_key(), []
    for number in range(2):
        data = space.folder / f"data{number}"
        shutil.rmtree(data, ignore_errors=True)
        nodes.append(Node(space, pingd, f"node{number + 1}", f"127.0.0.1:{GOSSIP_PORT + number}",
                          "--profile", "local", "--join", f"127.0.0.1:{GOSSIP_PORT}", "--key", key,
                          "--data-dir", data, port=API_PORT + number))
        nodes[-1].start()
    nodes[0].expect_members(2)
    # Something of every kind for the readers of events.
    for message in {"key": "ping", "value": 1}, {"key": "pong", "value": 1}, {"text": "to you"}:
        nodes[0].call("POST", "/send", message | {"to": "node1"})
    return nodes


def run_tool(description: str, *words: str | Path) -> None:
    variables = {"PINGD_DESCRIPTION": description, "SCHEMATHESIS_HOOKS": "api.hooks",
                 "PYTHONPATH": str(HERE.parent), "PINGD_URL": URL,
                 "SECOND_NODE": f"127.0.0.1:{GOSSIP_PORT + 1}"}
    status = subprocess.call([PYTHON, "-B", *words], cwd=REPOSITORY, env=os.environ | variables)
    check(status == 0, f"the check against {description} has failed; see above")


def run(options: argparse.Namespace) -> None:
    def draw_requests(nodes: list[Node], description: str, source: str, *more: str) -> None:
        print(f"\nThe node against {description}, seed {options.seed}", flush=True)
        run_tool(description, "-m", "schemathesis.cli", "run", source, *more, "--url", URL,
                 "--checks", "all", "--no-color", "--seed", str(options.seed),
                 "--request-timeout", "30", "--exclude-path", "/leave")
        check(all(node.is_running for node in nodes), "a node has ended while it was asked")

    run_tool("openapi.yaml", "-m", "openapi_spec_validator", "openapi.yaml")
    with workspace("api") as space:
        nodes = start_nodes(space, options.pingd)
        nodes[0].call("POST", "/events/deploy", "now")
        draw_requests(nodes, "openapi.yaml", f"{URL}/openapi.yaml",
                      "--max-examples", str(options.examples))
        # The requests may have left the two without a common key.
        for node in nodes:
            node.end(signal.SIGTERM)
        nodes = start_nodes(space, options.pingd)
        draw_requests(nodes, RELEASED, RELEASED, "--mode", "positive",
                      "--max-examples", str(options.examples // 3 + 1))
        nodes[0].get("/readyz")
        nodes[0].call("POST", "/events/deploy", "now")
        for description in RELEASED, "openapi.yaml":
            run_tool(description, HERE / "events.py", URL, "member-join", "ping", "pong", "message",
                     "user-event")
        # The one request that can be made only once.
        nodes[0].call("POST", "/leave")
        nodes[0].process.expect_end(0)
