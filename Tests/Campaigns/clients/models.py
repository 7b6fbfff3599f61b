# SPDX-License-Identifier: Apache-2.0
"""Reads answers of a running node with the models that datamodel-code-generator has made, and sends
requests that were made with them.

    models.py FOLDER URL    FOLDER holds the module `pingd_models`
"""
import importlib
import sys
import urllib.request

import yaml


def ask(url, body=None):
    request = urllib.request.Request(url, body, {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=30) as answer:
        return answer.read()


def main():
    folder, url = sys.argv[1:]
    sys.path.insert(0, folder)
    models = importlib.import_module("pingd_models")
    with open("openapi.yaml", encoding="utf-8") as file:
        paths = yaml.safe_load(file)["paths"]
    read = 0
    for path, item in paths.items():
        content = item.get("get", {}).get("responses", {}).get("200", {}).get("content", {})
        schema = content.get("application/json", {}).get("schema", {}).get("$ref")
        # These need a parameter, or something to take.
        needs_more = "{" in path or path in ("/owner", "/rtt", "/rpc/next", "/queries/next")
        if schema is None or needs_more:
            continue
        getattr(models, schema.rsplit("/", 1)[1]).model_validate_json(ask(url + path))
        read += 1
    # With every default in it: a client that fills them in must not be refused.
    message = models.SendRequest(text="hello", to=["node1"])
    body = message.model_dump_json(exclude_none=True, by_alias=True).encode()
    models.SendResult.model_validate_json(ask(url + "/send", body))
    print(f"datamodel-code-generator: its models read {read} answers, and made a message")


if __name__ == "__main__":
    main()
