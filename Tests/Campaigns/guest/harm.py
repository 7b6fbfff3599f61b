# SPDX-License-Identifier: Apache-2.0
"""What the servers of a cluster have seen, and whether it is worse than in the control."""

import json
import re
import subprocess
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field

from guest.members import GOSSIP_PORT, Agent

# What a server receives at its gossip port, and by how much chance alone moves each count.
TRAFFIC = {"packets": 50, "bytes in packets": 10_000, "connections": 30, "bytes in streams": 50_000}
TRAFFIC_FACTOR = 1.5
# Gossip misses a member now and then, so this share of the steps may have a late event.
LATE_SHARE = 0.25
# Lines that depend on who probes or dials a member just as it ends or as its key changes, and on
# whether gossip has brought a query on keys to all.
BY_CHANCE = re.compile("|".join([
    "EventMemberFailed", "Refuting a", "fallback ping", "Was able to connect to", "Push/Pull with",
    "connection refused", "No installed keys could decrypt", "yamux", "ping for unexpected node",
    # Consul logs each command on keys that is repeated; one that fails for good is a fault.
    "operator/keyring",
]))
# So many such lines of one kind may come on top of twice the control's.
CHANCE_LINES = 6


@dataclass
class Record:
    """One cluster's figures. The faults are those that no healthy cluster has."""

    faults: list[str] = field(default_factory=list)
    events: int = 0
    late_events: int = 0
    traffic: Counter[str] = field(default_factory=Counter)
    lines: Counter[str] = field(default_factory=Counter)


def count_traffic(server: Agent) -> None:
    """Begins to count on the server's host."""
    rules = f"""table ip gossip {{
        chain incoming {{
            type filter hook input priority 0
            udp dport {GOSSIP_PORT} counter
            tcp dport {GOSSIP_PORT} tcp flags & (syn | ack) == syn counter
            tcp dport {GOSSIP_PORT} counter
            tcp sport {GOSSIP_PORT} counter
        }}
    }}"""
    subprocess.run([*server.inside, "nft", rules], check=True)


def traffic_of(server: Agent) -> Counter[str]:
    listed = json.loads(server.run("nft", "--json", "list", "table", "ip", "gossip").stdout)
    packets, connections, requests, answers = (
        entry["rule"]["expr"][-1]["counter"] for entry in listed["nftables"] if "rule" in entry)
    counts = (packets["packets"], packets["bytes"], connections["packets"],
              requests["bytes"] + answers["bytes"])
    return Counter(dict(zip(TRAFFIC, counts, strict=True)))


def complaints(log: str) -> Counter[str]:
    """Warnings, errors and failures of members, without the names and numbers in them."""
    lines = re.findall(r"(?m)\[(?:WARN|ERR|ERROR)\].*|EventMemberFailed", log)
    return Counter(re.sub(r"\b(server|client|guest)\d|\d[\d.:]*", "_", line) for line in lines)


def harms(guest: Record, control: Record) -> Iterator[str]:
    yield from guest.faults
    if guest.late_events > control.late_events + LATE_SHARE * guest.events:
        yield f"{guest.late_events} events came late; in the control {control.late_events}"
    for name, slack in TRAFFIC.items():
        ours, theirs = guest.traffic[name], control.traffic[name]
        if ours > TRAFFIC_FACTOR * theirs + slack:
            yield f"the servers received {ours:,} {name}; in the control {theirs:,}"
    for line, count in guest.lines.items():
        slack = CHANCE_LINES if BY_CHANCE.search(line) else 0
        if count > 2 * control.lines[line] + slack:
            yield f"the servers logged {count} times, in the control {control.lines[line]}: {line}"


def table(guest: Record, control: Record) -> Iterator[str]:
    yield f"{'at the servers':<22}{'pingd':>12}{'control':>12}"
    for name, ours, theirs in [
        ("faults", len(guest.faults), len(control.faults)),
        (f"late events, of {guest.events}", guest.late_events, control.late_events),
        ("complaints in logs", guest.lines.total(), control.lines.total()),
        *((name, guest.traffic[name], control.traffic[name]) for name in TRAFFIC),
    ]:
        yield f"{name:<22}{ours:>12,}{theirs:>12,}"
