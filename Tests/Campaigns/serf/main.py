# SPDX-License-Identifier: Apache-2.0
"""Starts the agents and the nodes, and makes the checks one after the other."""

import itertools
import json
import signal
import subprocess
import time

from lab.campaign import chosen
from lab.node import Node, new_key
from lab.waiting import check, expect, until
from lab.workspace import workspace

CHECKS = ["tags", "leaves", "queries", "reachability", "rtt", "keys"]
# Members that come and leave together.
BATCH = 8
# How long after a leave the members may still disagree.
SETTLING = 5
PORTS = itertools.count(21001)


class Agent:
    """A Serf agent, driven by the program serf as its users do."""

    def __init__(self, space, name, key, join):
        self.name = name
        self.bind, self.rpc = (f"127.0.0.1:{next(PORTS)}" for _ in range(2))
        self.process = space.start(name, [
            "serf", "agent", f"-node={name}", f"-bind={self.bind}", f"-rpc-addr={self.rpc}",
            f"-encrypt={key}", "-tag=role=agent", f"-event-handler=query:load=echo {name}",
            *([f"-retry-join={join}", "-retry-interval=1s"] if join else [])])

    def run(self, command, *arguments):
        return subprocess.run(["serf", command, f"-rpc-addr={self.rpc}", *arguments],
                              capture_output=True, text=True, timeout=120)

    def members(self):
        """The status and the tags of each member, by name."""
        listed = self.run("members", "-format=json")
        if listed.returncode != 0:
            return {}
        members = json.loads(listed.stdout)["members"] or []
        return {member["name"]: (member["status"], member["tags"]) for member in members}

    def leave(self):
        self.run("leave")


class SerfNode(Node):
    """A pingd with the methods of `Agent`."""

    def __init__(self, space, pingd, name, key, join):
        keyring = space.folder / f"{name}.keys"
        keyring.touch(0o600)
        keyring.write_text(json.dumps([key]))
        super().__init__(space, pingd, name, f"127.0.0.1:{next(PORTS)}", "--serf", "--join", join,
                         "--keyring", keyring, "--meta", "role=node", "--meta", f"number={name}")
        self.start()

    def members(self):
        members = self.get("/members")["members"]
        return {member["name"]: (member["state"], member.get("meta")) for member in members}

    def answering(self, query):
        return {answer["from"] for answer in self.call("POST", f"/queries/{query}")["answers"]}

    def leave(self):
        self.send(signal.SIGTERM)


class Trial:
    """The cluster, and the checks of it; each returns what it has found wrong."""

    def __init__(self, space, options):
        self.space, self.options, self.key = space, options, new_key()
        self.agents, self.nodes = [], []

    def agent(self, name):
        return Agent(self.space, name, self.key, self.agents[0].bind if self.agents else None)

    def node(self, name):
        return SerfNode(self.space, self.options.pingd, name, self.key, self.agents[0].bind)

    def start(self):
        for number in range(self.options.agents):
            self.agents.append(self.agent(f"agent{number}"))
        for number in range(self.options.nodes):
            self.nodes.append(self.node(f"node{number}"))
        self.await_all(self.agents + self.nodes)

    def await_all(self, members):
        names = {member.name for member in members}
        for observer in self.agents + self.nodes:
            expect(f"{observer.name} to see {len(names)} members", lambda at=observer: names <= {
                name for name, (state, _) in at.members().items() if state == "alive"})

    # Checks

    def tags(self):
        faults = 0
        for agent in self.agents:
            members = agent.members()
            faults += sum(members[node.name][1].get("role") != "node"
                          or members[node.name][1].get("number") != node.name
                          for node in self.nodes)
        for node in self.nodes:
            members = node.members()
            faults += sum(members[agent.name][1] != {"role": "agent"} for agent in self.agents)
        return "members are shown with wrong tags", faults, None

    def leaves(self):
        failed, seen, left = set(), set(), 0
        while left < self.options.leaves:
            count = min(BATCH, self.options.leaves - left)
            batch = [(self.agent if number % 2 else self.node)(f"leaver{left + number}")
                     for number in range(count)]
            self.await_all(batch)
            for member in batch:
                member.leave()
            for member in batch:
                member.process.wait(timeout=60)
            time.sleep(SETTLING)
            for observer in self.agents + self.nodes:
                members = observer.members()
                for member in batch:
                    status = members.get(member.name, ("left",))[0]
                    if status != "left":
                        print(f"  {observer.name} shows {member.name} as {status}")
                        failed.add(member.name)
            left += count
        for agent in self.agents:
            seen |= {line.split("EventMemberFailed: ")[1].split()[0]
                     for line in agent.process.log.read_text(errors="replace").splitlines()
                     if "EventMemberFailed: " in line}
        print(f"  taken for failed for a moment: {len(seen)}")
        return "clean leavers are not shown as left", len(failed), left

    def queries(self):
        answering = {member.name for member in self.agents + self.nodes}
        for node in self.nodes:
            self.space.start("queries", node.pingctl("query", "serve", "load", "--", "echo",
                                                     node.name))
        expect("the programs to answer", lambda: self.nodes[0].answering("load") == answering)
        missing = 0
        for number in range(self.options.queries):
            asked = self.agents[number % len(self.agents)].run("query", "-format=json", "load")
            answers = json.loads(asked.stdout)["Responses"] if asked.returncode == 0 else {}
            silent = [name for name in sorted(answering)
                      if (answers.get(name) or "").strip() != name]
            if silent:
                print(f"  query {number} lacks {' '.join(silent)}")
            missing += len(silent)
        return "answers are missing", missing, len(answering) * self.options.queries

    def reachability(self):
        faults = 0
        for agent in self.agents:
            asked = agent.run("reachability")
            if asked.returncode != 0 or "Successfully" not in asked.stdout:
                faults += 1
                print(asked.stdout + asked.stderr)
        return "agents do not reach all members", faults, len(self.agents)

    def rtt(self):
        # An agent probes one member each second, all in turn.
        unknown = {node.name for node in self.nodes}

        def knows_all():
            unknown.difference_update(
                [name for name in unknown if self.agents[0].run("rtt", name).returncode == 0])
            return not unknown

        until(3 * (len(self.nodes) + len(self.agents)) + 10, knows_all)
        return "nodes have no round-trip time", len(unknown), len(self.nodes)

    def keys(self):
        new = new_key()
        faults = 0
        for step in ("-list", f"-install={new}", f"-use={new}", f"-remove={self.key}"):
            done = self.agents[0].run("keys", step)
            if done.returncode != 0:
                faults += 1
                print(done.stdout + done.stderr)
                break
        self.key = new
        time.sleep(SETTLING)
        for observer in self.agents + self.nodes:
            members = observer.members()
            faults += sum(members.get(member.name, ("",))[0] != "alive"
                          for member in self.agents + self.nodes)
        return "steps failed, or members were lost", faults, None


def run(options):
    names, failed = chosen(options.only, CHECKS) or CHECKS, []
    with workspace("serf") as space:
        trial = Trial(space, options)
        trial.start()
        print(f"{options.agents} agents and {options.nodes} nodes see each other.")
        for name in names:
            words, faults, whole = getattr(trial, name)()
            of = "" if whole is None else f" of {whole}"
            print(f"{name}: {faults}{of} {words}", flush=True)
            failed += [name] if faults else []
        for node in trial.nodes:
            for line in node.log.read_text(errors="replace").splitlines():
                if " warning " in line or " error " in line:
                    print(f"{node.name}: {line}")
        check(not failed, ", ".join(failed))
