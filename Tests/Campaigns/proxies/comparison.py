# SPDX-License-Identifier: Apache-2.0
"""Sends each exchange through all proxies, and finds where pingd differs from all the others,
or from itself with the other version of HTTP."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from proxies.application import Application
from proxies.exchanges import Exchange
from proxies.fronts import OWN, PEERS
from proxies.visitors import visit

# What the client has seen, and what the application has seen.
Outcome = dict[str, Any]
# Why pingd may differ, and a test of the exchange, the side, pingd's outcome and the others'.
REASONS: dict[str, Callable[[Exchange, str, Any, Any], bool]] = {
    "a response that breaks off before any of it has left becomes a 502":
        lambda plan, side, own, theirs: side == "client" and own == (502, "of the proxy")
        and plan.breaks != "" and theirs[1] == "broken",
    "an idempotent request is repeated once if its connection closes without a response":
        lambda plan, side, own, theirs: side == "application" and plan.breaks == "before-head"
        and own[:1] == theirs,
    "a body that ends with a reset in place of a close is not passed off as whole":
        lambda plan, side, own, theirs: side == "client" and plan.breaks == "resets"
        and plan.framing == "close" and (own[1], theirs[1]) == ("broken", "wrong"),
}
# Fields that differ from request to request, or belong to one version's framing.
OWN_FIELDS = ("date", "x-request-id")
FRAMING = (":status", "connection", "keep-alive", "transfer-encoding")


def outcome(application: Application, port: int, plan: Exchange) -> Outcome:
    target, noted = application.expect(plan)
    seen = visit(port, plan, target)
    # pingd passes every request on, however late; the others drop some.
    noted.arrived.wait(10 if port in OWN.values() else 1)
    outcome = {"client": seen, "application": tuple(noted.requests)}
    if port in OWN.values():
        outcome["client's fields"] = without(getattr(seen, "fields", {}), OWN_FIELDS + FRAMING)
        outcome["application's fields"] = without(noted.fields, OWN_FIELDS)
    return outcome


def without(fields: dict[str, str], names: tuple[str, ...]) -> tuple[tuple[str, str], ...]:
    return tuple(sorted(pair for pair in fields.items() if pair[0] not in names))


def versions_differ(application: Application, plan: Exchange, own: dict[str, Outcome]) -> set[str]:
    """Repeats an exchange over TLS with the other version, which must change nothing."""
    if plan.upgrades or plan.ending == "half-closes":
        return set()
    differences = set()
    for name, port in OWN.items():
        old, new = (own[name] if plan.protocol == protocol else
                    outcome(application, port, replace(plan, protocol=protocol))
                    for protocol in ("tls", "h2"))
        differences |= {f"{name}: the {side}: {new[side]} with HTTP/2, and otherwise {old[side]}"
                        for side in old if old[side] != new[side]}
    return differences


def wrongs(plan: Exchange, own: Outcome) -> list[str]:
    """What pingd must never do, whatever the others do."""
    bodies = [body for _, body in own["application"]]
    status, body = own["client"] or (0, "")
    is_calm = plan.ending == "waits" and not plan.breaks
    checks = {
        "a body was changed": "wrong" in (*bodies, body),
        "a client waited in vain": body == "late",
        "a request that is not idempotent ran twice":
            len(bodies) > 1 and plan.method in ("POST", "PATCH", "PROPFIND"),
        "a complete request did not arrive":
            plan.ending != "breaks-upload" and "whole" not in bodies,
        "a broken upload did not arrive as such":
            plan.ending == "breaks-upload" and bodies != ["broken"],
        "an exchange without a fault failed":
            is_calm and (status, body) != (101 if plan.upgrades else plan.status, "whole"),
    }
    return [wrong for wrong, is_so in checks.items() if is_so]


def compare_once(application: Application, plan: Exchange) -> tuple[list[str], set[str], set[str]]:
    """Returns what is wrong, the unexplained differences, and the reasons of the others."""
    own = {name: outcome(application, port, plan) for name, port in OWN.items()}
    theirs = [outcome(application, port, plan) for port in PEERS.values()]
    wrong = [f"{name}: {text}: {seen}" for name, seen in own.items() for text in wrongs(plan, seen)]
    differences, reasons = versions_differ(application, plan, own), set()
    for side, agreed in theirs[0].items():
        if any(other[side] != agreed for other in theirs):
            continue
        for name, seen in own.items():
            if seen[side] == agreed:
                continue
            fitting = {reason for reason, fits in REASONS.items()
                       if fits(plan, side, seen[side], agreed)}
            reasons |= fitting
            if not fitting:
                differences.add(f"{name}: the {side} has {seen[side]}, and otherwise {agreed}")
    return wrong, differences, reasons


def compare(application: Application, plan: Exchange) -> tuple[list[str], set[str]]:
    """A difference counts if it comes again in two more tries: endings race in every proxy."""
    wrong, differences, reasons = compare_once(application, plan)
    for _ in range(2):
        if differences:
            more, again, _ = compare_once(application, plan)
            wrong += more
            differences &= again
    return wrong + sorted(differences), reasons
