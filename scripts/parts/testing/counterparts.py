#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Has pingd check each setting in the tables of docs/moving.md, within that page's example."""

import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

PAGE = Path("docs/moving.md").read_text()
RULES = "Rules for a host or a path"


def rows() -> Iterator[list[str]]:
    """The lines that each row adds to a settings file."""
    for section in PAGE.split("\n## ")[1:]:
        for cell in re.findall(r"^\|.*\| (.*) \|$", section, re.MULTILINE):
            lines = re.findall(r"`([a-z-]+: [^`]+)`", cell)
            if lines and section.startswith(RULES):
                yield [f"site: {{example.com/api: {{{', '.join(lines)}}}}}"]
            elif lines:
                yield lines


def make_files(folder: Path) -> None:
    (folder / "certs").mkdir()
    subprocess.run(["openssl", "req", "-x509", "-nodes", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-subj", "/CN=example.com", "-addext",
                    "subjectAltName=DNS:example.com", "-keyout", "privkey.pem",
                    "-out", "fullchain.pem"], cwd=folder / "certs", check=True, capture_output=True)
    for name, text in {"503.html": "<p>Soon", "server.json": "{}", "htpasswd": ""}.items():
        (folder / name).write_text(text)


def refusal(lines: list[str], folder: Path) -> str:
    settings = {line.split(":")[0]: line for line in [
        "name: web1", "advertise: 127.0.0.1:7946", "data-dir: /etc/pingd/data",
        'public-listen: [":80", "https://:443"]', "public-cert: [/etc/pingd/certs]",
        'service: {web: "http://127.0.0.1:3000"}',
        "publish: {example.com: web, example.com/api: api}", *lines]}
    file = folder / "pingd.yaml"
    file.write_text(re.sub("/(etc|var/log)/pingd", str(folder), "\n".join(settings.values())))
    check = subprocess.run(["pingd", "--config", file, "--check-config"], capture_output=True,
                           text=True, check=False)
    return f"{' '.join(lines)}\n{check.stderr}" if check.returncode else ""


def main() -> None:
    example = re.findall(r"^```yaml\n(.*?)\n```", PAGE, re.MULTILINE | re.DOTALL)[0]
    files = [re.split(r"\n(?! )", example), *rows()]
    with tempfile.TemporaryDirectory() as name:
        make_files(Path(name))
        refusals = "".join(refusal(lines, Path(name)) for lines in files)
        if len(files) < 30 or not refusal(["compress: true"], Path(name)):
            sys.exit("the check does not see the page's settings")
    sys.exit(refusals or None)


if __name__ == "__main__":
    main()
