# SPDX-License-Identifier: Apache-2.0
"""The promise that a fault ends with its cause, also for the member behind the forwarder."""

import itertools
from collections.abc import Iterator

from kills.cluster import Cluster
from kills.faults import Episode
from kills.promises import Promise
from kills.readers import StreamReader


class Recovery(Promise):
    """After an episode, each node can call each other one. The workers of `Calls` reply."""

    name = "recovered"

    def __init__(self, cluster: Cluster, readers: dict[str, StreamReader]) -> None:
        super().__init__(cluster, readers)
        self.reached: set[tuple[str, str]] = set()

    def begin(self, episode: Episode) -> None:
        self.reached = set()
        super().begin(episode)

    def violations(self) -> Iterator[str]:
        for caller, member in itertools.permutations(self.cluster.nodes, 2):
            if (caller.name, member.name) in self.reached:
                continue
            status, answer = caller.ask("POST", f"/rpc/{member.name}/upper?timeout=5s", self.name)
            if status == 200:
                self.reached.add((caller.name, member.name))
                self.count += 1
            else:
                yield f"{caller.name} cannot call {member.name}: {answer['code']}"
        if self.cluster.forwarder.command("count")[0] == 0:
            yield "no connection has gone through the forwarder"

    def summary(self) -> str:
        forwarded, hung_up = self.cluster.forwarder.command("count")
        return f"{super().summary()} ({forwarded} connections forwarded, {hung_up} hung up on)"
