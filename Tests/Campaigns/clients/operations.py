# SPDX-License-Identifier: Apache-2.0
"""Has a generated client do every operation of openapi.yaml at a running node.

    clients.py KIND FOLDER URL PEER

KIND is the generator, openapi-python-client or openapi-generator; FOLDER holds the package
`pingd_client` that it has made. PEER is the gossip address of another node, for `/join`.

Each operation is called with what the description gives as examples, and with every default that
the client sends by itself; none may be refused. What needs more stands in CALLS.
"""
import enum
import importlib
import inspect
import io
import re
import sys
import types
import typing

import yaml

with open("openapi.yaml", encoding="utf-8") as file:
    DESCRIPTION = yaml.safe_load(file)

# What a call is given besides the required parameters, in place of an example, and the status that
# it gets; any of 200 to 204 without one. An operation may be called several times.
CALLS = {
    "listMembers": [
        ({}, 200),
        ({"state": ["alive"], "name": ["node*"], "meta": ["zone=1b"]}, 200),
        ({"after": 0, "wait": "1s"}, 200),
    ],
    "getHistory": [({"since": "1h", "types": ["member-join"], "limit": 5}, 200)],
    "listMessages": [({}, 200), ({"consumer": "mailer", "limit": 5}, 200)],
    "sendMessage": [
        ({}, 200),
        ({"body": {"to": ["node1", "node2"], "text": "hello", "wait": "delivered"}}, 200),
        ({"body": {"to": ["node2"], "json": {"greeting": "hello"}, "reliable": False}}, 200),
        ({"body": {"owner": "user-42", "base64": "AAEC/w=="}}, 200),
        ({"body": {"service": "api", "owner": "a", "text": "x", "durable": True, "follow": True}},
         202),
        ({"body": {"to": ["node2"], "text": "kept", "durable": True, "ttl": "1m"}}, 202),
    ],
    "forgetMember": [({}, 409)],
    "previewForget": [({}, 409)],
    "getInstance": [({"id": "default"}, 200)],
    "getOwner": [({}, 200), ({"count": 2, "service": "api"}, 200)],
    "callMethod": [({"method": "echo"}, 200),
                   ({"member": "*", "method": "echo", "owner": "a"}, 200)],
    "answerCall": [({}, 404)],
    "renewCertificate": [({}, 404)],
    "answerQuery": [({}, 404)],
    "discardDeadLetter": [({"number": 1}, 404)],
    "addJobs": [({}, 200), ({"body": {"text": "later", "delay": "1h"}, "minCopies": 2}, 200)],
    "addJobBatch": [({"body": {"jobs": [{"text": "a", "delay": "1h"}] * 2}}, 200)],
    # These three get the token of `leaseJobs`, whose job the first one finishes.
    "acknowledgeJobs": [({}, 200)],
    "extendLeases": [({}, 409)],
    "releaseJobs": [({}, 409)],
    "getJob": [({}, 404)],
    "readMemberOfNode": [({"member": "node1"}, 200)],
    "leave": [({"timeout": "1s"}, 200)],
}
# The application beside node1 is the API of node2, which has nothing but GET there; its refusal is
# an answer too.
PROXY = {"member": "node1", "path": "healthz", "body": "hello"}
SERVICE_PROXY = {"name": "api", "path": "healthz", "body": "hello"}


def plain(name):
    """A name as all generators have it in common: lastEventId, last_event_id and Last-Event-ID."""
    return re.sub("[^a-z0-9]", "", name.lower())


def snake(name):
    return re.sub("(?<=[a-z0-9])([A-Z])", r"_\1", name).lower()


def resolved(value):
    while "$ref" in value:
        target = DESCRIPTION
        for word in value["$ref"].split("/")[1:]:
            target = target[word]
        value = target
    return value


def operations():
    """Every operation with its method and path; the node leaves with the last one."""
    found = []
    for path, item in DESCRIPTION["paths"].items():
        for method, operation in item.items():
            if method != "parameters":
                shared = item.get("parameters", [])
                operation["parameters"] = shared + operation.get("parameters", [])
                found.append((method, path, operation))
    return sorted(found, key=lambda entry: entry[2]["operationId"] == "leave")


def example_of(operation):
    """What the description shows as a body."""
    for content in resolved(operation.get("requestBody", {})).get("content", {}).values():
        if "example" in content:
            return content["example"]
        for example in content.get("examples", {}).values():
            return example["value"]
    return None


def fit(value, hint):
    """The value as the type that a client wants for it."""
    if typing.get_origin(hint) is typing.Annotated:
        return fit(value, typing.get_args(hint)[0])
    if typing.get_origin(hint) in (typing.Union, types.UnionType):
        for part in typing.get_args(hint):
            if typing.get_origin(part) is typing.Annotated:
                part = typing.get_args(part)[0]
            try:
                fitted = fit(value, part)
            except (KeyError, TypeError, ValueError):
                continue
            if isinstance(part, type) and isinstance(fitted, part):
                return fitted
            if typing.get_origin(part) is list and isinstance(fitted, list):
                return fitted
        return value
    if typing.get_origin(hint) is list and isinstance(value, list):
        return [fit(element, typing.get_args(hint)[0]) for element in value]
    if not isinstance(hint, type):
        return value
    if issubclass(hint, enum.Enum):
        return hint(value)
    if hasattr(hint, "from_dict") and isinstance(value, dict):
        return hint.from_dict(value)
    if hint.__name__ == "File":
        return hint(payload=io.BytesIO(str(value).encode()))
    if hint is bytes:
        return str(value).encode()
    return value


class OpenAPIPythonClient:
    """https://github.com/openapi-generators/openapi-python-client"""

    def __init__(self, url):
        package = importlib.import_module("pingd_client")
        self.client = package.Client(base_url=url, raise_on_unexpected_status=True)

    def function(self, operation):
        name = f"pingd_client.api.{operation['tags'][0]}.{snake(operation['operationId'])}"
        return importlib.import_module(name).sync_detailed

    def call(self, function, arguments):
        response = function(client=self.client, **arguments)
        return response.status_code, response.parsed

    def first_events(self, operation, given):
        module = importlib.import_module(self.function(operation).__module__)
        # pylint: disable-next=protected-access
        with self.client.get_httpx_client().stream(**module._get_kwargs(**given)) as response:
            return next(response.iter_text())


class OpenAPIGenerator:
    """https://openapi-generator.tech, -g python"""

    def __init__(self, url):
        self.package = importlib.import_module("pingd_client")
        self.client = self.package.ApiClient(self.package.Configuration(host=url))

    def function(self, operation, suffix="_with_http_info"):
        group = getattr(self.package, operation["tags"][0].capitalize() + "Api")(self.client)
        return getattr(group, snake(operation["operationId"]) + suffix)

    def call(self, function, arguments):
        try:
            response = function(**arguments)
            return response.status_code, response.data
        except self.package.ApiException as error:
            return error.status, error.data or error.reason

    def first_events(self, operation, given):
        response = self.function(operation, "_without_preload_content")(**given)
        return response.readline().decode()


STREAMS = {"watchEvents": {"after": 0}, "subscribe": {"name": "cache.*"}}
CLIENTS = {"openapi-python-client": OpenAPIPythonClient, "openapi-generator": OpenAPIGenerator}


def arguments_for(function, operation, given):
    """Finds the client's words for the parameters and the body."""
    values = {plain(name): value for name, value in given.items() if name != "body"}
    for parameter in map(resolved, operation["parameters"]):
        if parameter.get("required"):
            values.setdefault(plain(parameter["name"]), parameter.get("example"))
    known = {plain(resolved(parameter)["name"]) for parameter in operation["parameters"]}
    hints = typing.get_type_hints(inspect.unwrap(function), include_extras=True)
    body = given.get("body", example_of(operation))
    arguments = {}
    for name in inspect.signature(function).parameters:
        if name.startswith("_") or name in ("self", "client"):
            continue
        if plain(name) in known:
            if plain(name) in values:
                arguments[name] = fit(values.pop(plain(name)), hints.get(name))
        elif body is not None:
            arguments[name] = fit(body, hints.get(name))
    if values:
        raise TypeError(f"the client does not know {', '.join(values)}")
    return arguments


def main():
    kind, folder, url, peer = sys.argv[1:]
    sys.path.insert(0, folder)
    client = CLIENTS[kind](url)
    CALLS["join"] = [({"body": {"addresses": [peer], "timeout": "10s"}}, 200)]
    failures, count = [], 0
    for method, path, operation in operations():
        name = operation["operationId"]
        count += 1
        try:
            if name in STREAMS:
                if "retry:" not in client.first_events(operation, STREAMS[name]):
                    failures.append(f"{name}: the stream does not begin with retry:")
                continue
            function = client.function(operation)
            calls = CALLS.get(name, [({}, None)])
            if path.startswith("/proxy/"):
                calls = [(PROXY, 200 if method == "get" else 405)]
            if path.startswith("/services/{name}/proxy/"):
                calls = [(SERVICE_PROXY, 200 if method == "get" else 405)]
            for given, expected in calls:
                status, answer = client.call(function, arguments_for(function, operation, given))
                if expected != status and (expected or status not in range(200, 205)):
                    failures.append(f"{name} {given}: {int(status)} {answer}")
                if name == "sendMessage" and status == 200:
                    CALLS["getReceipt"] = [({"id": answer.id}, 200)]
                if name == "leaseJobs" and status == 200:
                    for later in "acknowledgeJobs", "extendLeases", "releaseJobs":
                        CALLS[later][0][0]["body"] = {"tokens": [answer.jobs[0].token]}
                    for later in "cancelJobs", "runJobs", "freeJobs":
                        CALLS[later] = [({"body": {"ids": [answer.jobs[0].id]}}, 200)]
        except Exception as error:  # pylint: disable=broad-exception-caught
            failures.append(f"{name}: {type(error).__name__}: {error}")
    for failure in failures:
        print(f"  {failure[:500]}")
    if failures:
        sys.exit(1)
    print(f"{kind}: its client did all {count} operations")


if __name__ == "__main__":
    main()
