# SPDX-License-Identifier: Apache-2.0
"""Draws one request, its response, and the way in which either side ends."""

import random
from dataclasses import dataclass

# A body that would be a second request if a proxy lost track of its length.
FILLER = b"GET /smuggled HTTP/1.1\r\nHost: shop.test\r\n\r\n"
# What real clients send, though a strict reader may refuse it.
ODD_FIELDS = (("user-agent", "a (b) "), ("authorization", "Bearer "), ("x-empty", ""),
              ("x-space", "\t a  b "), ("x-name", "Zo\xeb"), ("x-twice", "1"), ("x-twice", "2"),
              ("cookie", "a=1; b=2"), ("te", "trailers"), ("x_alias", "1"), ("x-long", "y" * 4_000))
SIZES = (1, 2, 100, 1_500, 1_500, 16_384, 61_441, 70_000, 300_000)


def content(size: int) -> bytes:
    return (FILLER * (size // len(FILLER) + 1))[:size]


def state(got: bytes, size: int, is_whole: bool) -> str:
    """Judges a body; only "whole" and "broken" may ever be seen."""
    if not content(size).startswith(got) or is_whole and len(got) < size:
        return "wrong"
    return "whole" if is_whole else "broken"


@dataclass(frozen=True)
class Exchange:
    protocol: str = "plain"  # or tls, h2
    method: str = "GET"
    query: str = ""
    fields: tuple[tuple[str, str], ...] = ()
    request_framing: str = "none"  # or length, chunks
    request_size: int = 0
    expects_continue: bool = False
    request_trailers: bool = False
    # How the client ends: waits, half-closes, closes, breaks-upload, breaks-download.
    ending: str = "waits"
    pauses: bool = False
    upgrades: bool = False
    interim: int = 0
    status: int = 200
    framing: str = "length"  # or chunks, close
    size: int = 2
    trailers: bool = False
    flaw: str = ""  # line-feeds, length-twice, chunk-space, no-reason
    breaks: str = ""  # before-head, in-head, in-body, resets

    @property
    def has_content(self) -> bool:
        return self.method != "HEAD" and self.status not in (204, 304)

    def __str__(self) -> str:
        usual = vars(Exchange())
        return " ".join(f"{key}={str(value)[:200]}" for key, value in vars(self).items()
                        if value != usual[key])


def draw(seed: int) -> Exchange:
    chance = random.Random(seed)

    def rarely(*values, usual=""):
        return chance.choice(values) if chance.random() < 0.2 else usual

    protocol = chance.choice(("plain", "tls", "h2"))
    if protocol != "h2" and chance.random() < 0.08:
        return Exchange(protocol, upgrades=True, size=chance.choice(SIZES[:6]),
                        ending=chance.choice(("waits", "half-closes")))
    method = chance.choice(("GET", "GET", "HEAD", "POST", "POST", "PUT", "PATCH", "DELETE",
                            "OPTIONS", "PROPFIND"))
    has_body = chance.random() < (0.9 if method[0] == "P" else 0.1)
    request_framing = chance.choice(("length", "length", "chunks")) if has_body else "none"
    request_size = chance.choice((0, *SIZES)) if has_body else 0
    endings = ["closes", "breaks-download"] + ["half-closes"] * (protocol == "plain")
    ending = rarely(*endings, *["breaks-upload"] * 2 * (request_size > 1), usual="waits")
    framing = chance.choice(("length", "length", "chunks", "close"))
    flaws = {"length": ["length-twice"], "chunks": ["chunk-space"], "close": []}[framing]
    return Exchange(
        protocol, method, rarely("?a=1&b=%20", "?q=[1]|{2}", "?", "?a=100%", "/a%2Fb;c=1"),
        tuple(chance.sample(ODD_FIELDS, rarely(1, 3, 6, usual=0))), request_framing, request_size,
        expects_continue=request_size > 0 and ending == "waits" and chance.random() < 0.15,
        request_trailers=request_framing == "chunks" and chance.random() < 0.2,
        ending=ending, pauses=chance.random() < 0.2, interim=rarely(100, 103, usual=0),
        status=rarely(201, 204, 206, 301, 304, 404, 418, 500, 503, 600, usual=200),
        framing=framing, size=chance.choice((0, *SIZES)),
        trailers=framing == "chunks" and chance.random() < 0.2,
        flaw=rarely("line-feeds", "no-reason", *flaws),
        breaks=rarely("before-head", "in-head", "in-body", "resets") if ending == "waits" else "")
