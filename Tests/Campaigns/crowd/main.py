# SPDX-License-Identifier: Apache-2.0
"""Starts three nodes for the readers, and looks into their logs afterwards."""

import argparse
import re
import resource

from crowd.readers import measure
from lab.node import Node, free_ports
from lab.waiting import check
from lab.workspace import workspace


def run(options: argparse.Namespace) -> None:
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    check(options.readers + 64 <= most,
          f"the readers need {options.readers + 64} descriptors, and ulimit -Hn allows {most}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    ports = free_ports(6)
    with workspace("crowd") as space:
        nodes = [Node(space, options.pingd, f"node{number}", f"127.0.0.1:{ports[number]}",
                      "--join", f"127.0.0.1:{ports[0]}", "--no-pong", port=ports[3 + number])
                 for number in range(3)]
        for node in nodes:
            node.start()
        for node in nodes:
            node.expect_members(3)
        print(f"{options.readers} readers for {options.seconds} s, {options.rate} messages/s",
              flush=True)
        first, teller, _ = nodes
        measure(argparse.Namespace(**vars(options), api=first.api, gossip=first.bind,
                                   name=first.name, pid=first.process.pid, teller=teller.api))
        for node in nodes:
            check(node.is_running, f"{node.name} has ended")
            lines = re.findall(r".*(?:member suspected| error | critical ).*", node.log.read_text())
            check(not lines, f"{node.name} has logged {lines[:5]}")
    print("nothing is wrong")
