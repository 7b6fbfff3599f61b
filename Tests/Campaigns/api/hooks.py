# SPDX-License-Identifier: Apache-2.0
"""Rules of the API that OpenAPI has no words for, told to schemathesis.

They only keep requests that break such a rule from being called valid; requests that are made to
be wrong are sent as they are, unless what is wrong about them does not survive being written.
"""

import base64
import json
import os
import re
import secrets
import time
import urllib.parse
import urllib.request

import schemathesis
from schemathesis.generation import GenerationMode
from schemathesis.openapi.checks import UseAfterFree

from api import events

DURATION = re.compile(r"([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+")
# The form of durations that is right whatever its digits are.
PLAIN_DURATION = re.compile(r"([0-9]{1,10})(ms|s|m|h|d)")
KEY = "AAECAwQFBgcICQoLDA0ODw=="
MILLISECONDS = {"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}
# The least and the most seconds that every operation takes under these names.
TIMES = {"timeout": (0.001, 60), "wait": (0, 300), "lease": (1, 300), "ttl": (1, 3600),
         "endStreams": (0, 86400), "delay": (0, 365 * 86400), "backoff": (0, 86400),
         "sqsWait": (0, 20), "maxWait": (1, 365 * 86400)}
TIME = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}[Tt ].+")


def is_valid(case):
    """Whether the case was made to be accepted."""
    if case.meta is None:
        return True
    modes = [case.meta.generation.mode, *(part.mode for part in case.meta.components.values())]
    return all(mode is GenerationMode.POSITIVE for mode in modes)


def numbers(value):
    """All whole numbers in a query or a body."""
    if isinstance(value, int) or isinstance(value, str) and re.fullmatch("[0-9]{1,20}", value):
        return [int(value)]
    parts = value.values() if isinstance(value, dict) else value if isinstance(value, list) else []
    return [number for part in parts for number in numbers(part)]


def are_names(value):
    """Whether a list of addresses is wrong in its names at most, and not refused for its length."""
    return isinstance(value, list) and 1 <= len(value) <= 100 and all(
        isinstance(name, str) for name in value
    )


@schemathesis.hook
def filter_case(context, case):
    """Parameters that need each other, and values that vanish when they are written."""
    query = case.query or {}
    if not is_valid(case):
        # Numbers have 64 bits, of which generators of clients only know 63.
        if any(2**63 <= number < 2**64 for part in (query, case.body) for number in numbers(part)):
            return False
        # Null for an optional field counts as absent, which only the description's text says.
        if isinstance(case.body, dict) and any(
                None in part.values() for part in (case.body, *jobs_of_batch(case.body))):
            return False
        # One address needs no list, which generators do not know either. A list alone has no flaw
        # but its names, which would be looked up; the same with a timeout that is right.
        if case.path == "/join" and isinstance(case.body, dict):
            fields = set(case.body) - {"key"}
            if isinstance(case.body.get("addresses"), str) or fields == {"addresses"}:
                return False
            if fields == {"addresses", "timeout"} and are_names(case.body["addresses"]):
                if DURATION.fullmatch(str(case.body["timeout"])):
                    return False
        # Longer ones are refused for that alone.
        if len(urllib.parse.urlencode(query, doseq=True)) > 6000:
            return False
    if case.path == "/members" and "wait" in query and "after" not in query:
        return False
    # Empty lists are written as nothing at all, numbers and null as text: both are valid.
    broken = getattr(case.meta.phase.data, "parameter", None) if case.meta else None
    if broken == "meta" or (
            broken == "name" and case.path in ("/members", "/sd/prometheus", "/events")):
        if broken == "name" or not query.get("meta"):
            return False
    if broken == "Last-Event-ID" and (
            case.path != "/events" or not (case.headers or {}).get("Last-Event-ID")):
        return False
    # A star is no part of an event's name, which the released description does not say.
    if case.path.startswith("/events"):
        named = urllib.parse.unquote(str([query.get("name"), case.path_parameters]))
        if "*" in named or "_serf_" in str(query):
            return False
    # Parameters of another node's paths are described with those paths; these need their own.
    if case.path == "/nodes/{name}/{path}" and case.path_parameters.get("path") in ("owner", "rtt"):
        return False
    # Tags have room for a number of bytes, not of characters or members.
    if case.path == "/meta" and is_valid(case) and isinstance(case.body, dict):
        return len(json.dumps(case.body).encode()) <= 400
    # Names with control characters are against the description, but would be looked up.
    if case.path == "/join" and isinstance(case.body, dict):
        addresses = case.body.get("addresses")
        names = addresses if isinstance(addresses, list) else [addresses]
        if any(isinstance(name, str) and name and not name.isprintable() for name in names):
            return False
    # Names have a number of bytes, and a description can only count characters.
    names = [*query.values(), *(case.path_parameters or {}).values()]
    if case.path == "/events" and isinstance(query.get("name"), list):
        names += query["name"]
    if isinstance(case.body, dict):
        names.append(case.body.get("consumer"))
    if any(isinstance(name, str) and len(name.encode()) > 255 for name in names):
        return not is_valid(case)
    if len(str(query.get("worker", "")).encode()) > 128:
        return not is_valid(case)
    # A message has one recipient by its key, or some by their names, or by their nearness.
    if case.path == "/send" and is_valid(case):
        places = [part for part in (query, case.body) if isinstance(part, dict)]
        return not any(len({"to", "owner", "near"} & set(part)) > 1
                       or "to" in part and {"service", "meta"} & set(part) for part in places)
    return True


@schemathesis.hook
def filter_failure(context, failure, case, response):
    """A queue has its settings and lists after a DELETE too, which only resets or empties them."""
    return not (isinstance(failure, UseAfterFree) and case.path.startswith("/queues/"))


@schemathesis.hook
def before_call(context, case, kwargs):
    """Waits are short here: what is looked at is the answer, not the waiting. Parameters of /send
    are for bodies that are not JSON. Only a packet may be empty."""
    if case.path.startswith("/events") and case.method.upper() == "GET":
        # A stream has no end: it is read until it is silent for so long, or 20 events have come.
        kwargs["timeout"] = (30, 1)
    # Another member may be out of reach by now, since keys and joins are asked for too.
    if "member" in (case.path_parameters or {}) and case.path_parameters["member"] == "node2":
        case.path_parameters["member"] = "node1"
    if case.path.startswith("/nodes/") and case.path_parameters.get("name") == "node2":
        case.path_parameters["name"] = "node1"
    # Whoever takes calls of any method makes others wait for an answer.
    if case.path == "/rpc/{member}/{method}":
        case.path_parameters["method"] = "echo"
        # They go with a star in place of a name.
        for name in ("near", "owner", "service", "meta"):
            (case.query or {}).pop(name, None)
    if case.path in ("/rpc/next", "/queries/next") and (case.query or {}).get("wait") == "30s":
        case.query["wait"] = "20ms"
    # For the same reason queries are not answered.
    if case.path == "/queries/{name}":
        case.query = {"timeout": "20ms", **(case.query or {})}
    # What one answer says is made into another's path without a look at what that allows.
    for name, value in list((case.path_parameters or {}).items()):
        text = urllib.parse.unquote(value) if isinstance(value, str) else ""
        if any(ord(character) < 0x20 or character == "\x7f" for character in text):
            case.path_parameters[name] = "nobody"
    if case.path == "/queues/{name}/lease":
        case.query = {"wait": "20ms", **(case.query or {})}
    if not is_valid(case):
        return
    # The description cannot limit the bytes of each name in a list.
    names = (case.query or {}).get("names")
    if isinstance(names, str) and not all(0 < len(n.encode()) < 256 for n in names.split(",")):
        case.query["names"] = "load"
    # A body that is set is judged again, so leave those alone that the node does not read.
    reads_json = "application/json" in case.operation.get_request_payload_content_types()
    if reads_json and isinstance(case.body, dict):
        case.body = without_zero_fractions(case.body)
    keep_ranges_of_durations(case)
    # The same key with another body is refused, as it should be.
    if case.headers and "Idempotency-Key" in case.headers:
        case.headers["Idempotency-Key"] = secrets.token_hex(8)
    if case.path == "/meta" and case.method in ("PUT", "PATCH"):
        case.query = {"timeout": "20ms"}
    # Two parameters are for the keys of all members; one that was cut off by then says nothing.
    if case.path == "/keys" and case.query:
        if case.query.get("scope") == "cluster":
            case.query["timeout"] = "500ms"
        else:
            case.query.pop("force", None)
            case.query.pop("timeout", None)
    # Tags add up from patch to patch, and have little room.
    if case.path == "/meta" and case.method == "PATCH":
        url = os.environ["PINGD_URL"] + "/meta?timeout=20ms"
        reset = urllib.request.Request(
            url, b"{}", {"Content-Type": "application/json"}, method="PUT")
        urllib.request.urlopen(reset, timeout=30).close()
    if case.path == "/queries/{name}":
        case.query["timeout"] = "20ms"
    # Two different members have a distance.
    if case.path == "/rtt" and case.query.get("from", "node1") == case.query.get("to"):
        case.query = {"from": "node1", "to": "node2"}
    waiting = ("/members", "/messages", "/rpc/next", "/queries/next", "/queues/{name}/lease")
    if case.path in waiting and "wait" in case.query:
        case.query["wait"] = "20ms"
    if case.path.startswith("/queues/"):
        keep_rules_of_queues(case)
    if case.path == "/jobs/drain":
        case.query = {"timeout": "500ms"}
    # Quick requests are not kept, and each member numbers its own history.
    if case.path == "/requests" and "slower" in case.query:
        case.query["slower"] = "1s"
    if case.path == "/history" and "scope" in case.query:
        case.query.pop("after", None)
    # The description has no words for "a duration, or a time that is not in the future".
    if case.path in ("/history", "/samples", "/requests"):
        since = str(case.query.get("since", "1h"))
        is_past = TIME.fullmatch(since) and since[:10] < time.strftime("%Y-%m-%d")
        if not is_past and not PLAIN_DURATION.fullmatch(since):
            case.query["since"] = "1h"
    # A consumer goes on where it was.
    if case.path == "/messages":
        for name in ("after", "key", "peek") if "consumer" in case.query else ("lease", "start"):
            case.query.pop(name, None)
    # Each action has one way to say which key it means.
    if case.path == "/keys" and isinstance(case.body, dict) and "action" in case.body:
        name, key = ("key", KEY) if case.body["action"] == "install" else ("id", "0" * 16)
        # With another primary key the node would lose its peer.
        given = case.body.get(name, key) if name == "key" else key
        case.body = {"action": case.body["action"], name: given}
    # Names that are made up would be looked up, one after the other, and reach nobody.
    if case.path == "/join" and isinstance(case.body, dict) and "addresses" in case.body:
        # Not changed in place: cases may share a body.
        peer = os.environ["SECOND_NODE"]
        # That node would refuse a key that is made up.
        case.body = {name: value for name, value in case.body.items() if name != "key"}
        case.body |= {"timeout": "10s", "addresses": [peer]}
    # No member has tags that are made up, and a key without an owner gets 503.
    if case.path == "/owner" or case.path == "/send" and "owner" in case.query:
        case.query.pop("meta", None)
    # The description has no words for the lines of a batch, which hold what POST /send takes.
    if case.path == "/send/batch":
        text = base64.b64encode(b"." + repr(case.body).encode()[:1000]).decode()
        case.body = f'{{"to":"node1","base64":"{text}"}}\r\n\n{{"to":"node1","json":1}}'.encode()
        keep_lifetime_with_durable(case.query or {}, "true")
    if case.path not in ("/send", "/broadcast"):
        return
    if case.media_type == "application/octet-stream":
        if case.path == "/send" and not case.body:
            case.query["reliable"] = "false"
        # Nobody confirms a packet.
        if case.query.get("reliable") == "false":
            case.query.pop("wait", None)
        keep_lifetime_with_durable(case.query, "true")
        return
    case.query.clear()
    if not isinstance(case.body, dict):
        return
    keep_one_payload(case.body)
    if "to" in case.body:
        for name in ("owner", "near", "service", "meta"):
            case.body.pop(name, None)
    if "owner" in case.body:
        for name in ("near", "meta"):
            case.body.pop(name, None)
    if case.path == "/send" and "" in (case.body.get("text"), case.body.get("base64")):
        case.body["reliable"] = False
    if case.body.get("reliable") is False:
        case.body.pop("wait", None)
    keep_lifetime_with_durable(case.body, True)


def jobs_of_batch(body):
    jobs = body.get("jobs")
    return [job for job in jobs if isinstance(job, dict)] if isinstance(jobs, list) else []


def keep_ranges_of_durations(case):
    """A pattern can say neither the range of a duration nor the order of its units."""
    body = case.body if isinstance(case.body, dict) else {}
    for fields in case.query or {}, body, *jobs_of_batch(body):
        for name in TIMES.keys() & fields.keys():
            if not DURATION.fullmatch(str(fields[name])):
                continue
            plain, (least, most) = PLAIN_DURATION.fullmatch(fields[name]), TIMES[name]
            if not plain or not least <= int(plain[1]) * MILLISECONDS[plain[2]] / 1000 <= most:
                fields[name] = "2s"


def keep_rules_of_queues(case):
    """A job has one payload, and only a node can make an id or a token."""
    body = case.body if isinstance(case.body, dict) else {}
    if case.path.endswith("/settings"):
        # A queue that is paused or delays its jobs would give no token below.
        values = {"lease": "1m", "delay": "0s", "ttl": "24h", "backoff": "1s", "sqsWait": "20s",
                  "maxWait": "1h"}
        for name, value in values.items():
            if body.get(name) is not None:
                body[name] = value
        if body.get("paused"):
            body["paused"] = False
        return
    if case.method == "GET" and case.path.endswith("/jobs"):
        (case.query or {}).pop("after", None)
    if "cutoff" in body:
        body["cutoff"] = "2026-01-01T00:00:00Z"
    for job in body, *jobs_of_batch(body):
        if "attributes" in job:
            values = job["attributes"].values()
            job["attributes"] = {f"a{n}": value[:100] for n, value in enumerate(values)}
    action = case.path.rpartition("/")[2]
    if action == "jobs" and case.method == "POST" and case.media_type == "application/json":
        keep_one_payload(body)
    for job in jobs_of_batch(body):
        keep_one_payload(job)
    # Retrying thousands of expired jobs would take as long as the machine likes.
    if len(jobs_of_batch(body)) > 100:
        for fields in case.query or {}, body, *jobs_of_batch(body):
            fields.pop("ttl", None)
    # A job that was not begun has no pause and no error.
    if str((case.query or {}).get("begun")).lower() == "false":
        case.query.pop("delay", None)
        body.pop("error", None)
        body.pop("retry", None)
    queue = f"/queues/{case.path_parameters['name']}"
    if "ids" in body:
        case.body = {"ids": post(f"{queue}/jobs", {"text": "not dead"})["ids"]}
    elif action in ("retry", "discard"):
        case.body = {**body, "all": True}
    if "tokens" in body:
        post(f"{queue}/jobs", {"text": "work"})
        case.body = {**body, "tokens": [post(f"{queue}/lease?wait=5s")["jobs"][0]["token"]]}


def post(path, body=None):
    data = json.dumps(body).encode() if body else b""
    with urllib.request.urlopen(os.environ["PINGD_URL"] + path, data, timeout=30) as response:
        return json.load(response)


def without_zero_fractions(value):
    """To JSON Schema 1.0 is an integer; here one is written without a fraction."""
    if isinstance(value, dict):
        return {name: without_zero_fractions(part) for name, part in value.items()}
    if isinstance(value, list):
        return [without_zero_fractions(part) for part in value]
    is_whole = isinstance(value, float) and value.is_integer() and abs(value) < 2**64
    return int(value) if is_whole else value


def keep_one_payload(body):
    """A message has one payload. Clients that are generated know no other way to say so."""
    given = [name for name in ("text", "json", "base64") if name in body]
    if "key" in body and "value" in body:
        given.insert(0, "key")
    for name in ("key", "value", "text", "json", "base64"):
        if name not in given[:1] and (name, given[:1]) != ("value", ["key"]):
            body.pop(name, None)
    if not given:
        body["text"] = "hello"


def keep_lifetime_with_durable(fields, yes):
    """Only what is durable has a lifetime, and no packet is durable or has a topic."""
    if fields.get("reliable") in (False, "false"):
        fields.pop("durable", None)
        fields.pop("topic", None)
    if fields.get("durable") != yes:
        fields.pop("ttl", None)
    # Only a durable message for an owner follows its key.
    if fields.get("durable") != yes or "owner" not in fields:
        fields.pop("follow", None)


@schemathesis.check
def events_are_as_described(context, response, case):
    """What a stream holds is checked event by event."""
    if case.path != "/events" or response.status_code != 200 or not response.content:
        return
    wanted = case.query.get("types") or []
    wanted = wanted.split(",") if isinstance(wanted, str) else wanted
    if case.query.get("name"):
        wanted = [*wanted, "user-event"]
    found, _ = events.flaws(response.content.decode(), wanted)
    assert not found, "; ".join(found[:5])
