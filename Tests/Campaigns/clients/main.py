# SPDX-License-Identifier: Apache-2.0
"""Generates the clients, and runs or compiles them."""

import argparse
import contextlib
import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

from lab import REPOSITORY
from lab.node import Node, free_ports, new_key
from lab.waiting import check, expect
from lab.workspace import Workspace, workspace

HERE, TOOLS = Path(__file__).resolve().parent, REPOSITORY / ".build/client-tools"


def call(*words: str | Path, folder: Path = REPOSITORY, is_quiet: bool = False) -> None:
    done = subprocess.run(words, cwd=folder, text=True, capture_output=is_quiet,
                          env=os.environ | {"PATH": f"{TOOLS}/bin:{os.environ['PATH']}"})
    check(done.returncode == 0,
          f"{words[0]} has failed. " + ((done.stdout + done.stderr)[-2000:] if is_quiet else ""))


def generate(made: Path, language: str, properties: str) -> Path:
    call("openapi-generator-cli", "generate", "--input-spec", "openapi.yaml", "--generator-name",
         language, "--output", made / language, "--additional-properties", properties,
         is_quiet=True)
    return made / language


def generate_in_python(made: Path) -> None:
    for name in "openapi-python-client", "models":
        (made / name).mkdir(parents=True, exist_ok=True)
    # Otherwise it wants to format what it has made.
    (made / "settings.yaml").write_text("post_hooks: []\n")
    call("openapi-python-client", "generate", "--path", "openapi.yaml", "--meta", "none",
         "--overwrite", "--config", made / "settings.yaml", "--fail-on-warning",
         "--output-path", made / "openapi-python-client/pingd_client")
    generate(made, "python", "packageName=pingd_client")
    call("datamodel-codegen", "--input", "openapi.yaml", "--input-file-type", "openapi",
         "--output-model-type", "pydantic_v2.BaseModel", "--formatters", "builtin",
         "--output", made / "models/pingd_models.py")


@contextlib.contextmanager
def two_nodes(space: Workspace, pingd: Path) -> Iterator[tuple[str, str]]:
    """Yields the URL of the first, and the gossip address of the second.

    They have the names of the description's examples. Their application is the second one's API.
    """
    ports, key, nodes = free_ports(4), new_key(), []
    application = f"http://127.0.0.1:{ports[3]}"
    for number in range(2):
        data = space.folder / f"data{number}"
        shutil.rmtree(data, ignore_errors=True)
        nodes.append(Node(
            space, pingd, f"node{number + 1}", f"127.0.0.1:{ports[number]}", "--profile", "local",
            "--join", f"127.0.0.1:{ports[0]}", "--key", key, "--data-dir", data,
            "--upstream", application, "--service", f"api={application}",
            "--service-check-interval", "50ms", "--service-register", "127.0.0.1/32",
            port=ports[2 + number]))
        nodes[-1].start()
    first, second = nodes
    first.expect_members(2)
    expect("a probe of the other node", lambda: first.get("/rtt?from=node1&to=node2"))
    expect("a healthy instance", lambda: first.ask("GET", "/services/api/proxy/healthz")[0] == 200)
    yield f"http://{first.api}", second.bind
    for node in nodes:
        node.end()


def compile_others(made: Path) -> None:
    call("go", "build", ".", folder=generate(made, "go", "packageName=pingd,withGoMod=true"))
    java = generate(made, "java",
                    "library=native,openApiNullable=false,hideGenerationTimestamp=true")
    # The generator's own archive has Jackson in it; only an annotation is missing then.
    annotation = java / "src/main/java/javax/annotation/Generated.java"
    annotation.parent.mkdir(parents=True, exist_ok=True)
    annotation.write_text("package javax.annotation; "
                          "public @interface Generated { String[] value(); String comments(); }\n")
    call("javac", "-nowarn", "-classpath", next(TOOLS.rglob("openapi-generator*.jar")),
         "-d", java / "classes", *(java / "src/main").rglob("*.java"))
    call("tsc", "--strict", "--target", "es2020", "--module", "es2020", "--moduleResolution",
         "node", "--lib", "es2020,dom", "--outDir", "built", "index.ts",
         folder=generate(made, "typescript-fetch", "supportsES6=true"))


def run(options: argparse.Namespace) -> None:
    with workspace("clients") as space:
        made = options.keep or space.folder / "clients"
        generate_in_python(made)
        with two_nodes(space, options.pingd) as (url, second):
            call("python", HERE / "models.py", made / "models", url)
            call("python", HERE / "operations.py", "openapi-python-client",
                 made / "openapi-python-client", url, second)
        with two_nodes(space, options.pingd) as (url, second):
            call("python", HERE / "operations.py", "openapi-generator", made / "python", url,
                 second)
        if options.all:
            compile_others(made)
