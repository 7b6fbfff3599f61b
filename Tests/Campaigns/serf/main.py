# SPDX-License-Identifier: Apache-2.0
"""Runs Serf agents and pingd nodes in one cluster, and lets Serf's tools judge it.

    serf.py --programs FOLDER [--agents N] [--nodes N] [--leaves N] [--queries N] [--only CHECK]...

Runs as root of a network namespace of its own; FOLDER has pingd and pingctl. `scripts/serf-cluster
--help` describes the checks. Exits with 1 when one of them fails.
"""
import argparse
import base64
import http.client
import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import time

CHECKS = ["tags", "leaves", "queries", "reachability", "rtt", "keys"]
# Members that come and leave together.
BATCH = 8
# How long after a leave the members may still disagree.
SETTLING = 5


class UnixConnection(http.client.HTTPConnection):
    """An API on a unix socket."""

    def __init__(self, path):
        super().__init__("localhost", timeout=30)
        self.path = path

    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self.path)


class Member:
    """A process with a name, an address for gossip, and a log."""

    last_port = 21000

    def __init__(self, name, folder):
        Member.last_port += 1
        self.name, self.folder = name, folder
        self.address = f"127.0.0.1:{Member.last_port}"
        self.process = None

    def start(self, command):
        with open(f"{self.folder}/{self.name}.log", "ab") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log)

    def log(self):
        with open(f"{self.folder}/{self.name}.log", encoding="utf-8", errors="replace") as log:
            return log.read()

    def kill(self):
        if self.process and self.process.poll() is None:
            self.process.kill()
            self.process.wait()


class Agent(Member):
    """A Serf agent, driven by the program serf as its users do."""

    def __init__(self, name, folder, key, join):
        super().__init__(name, folder)
        Member.last_port += 1
        self.rpc = f"127.0.0.1:{Member.last_port}"
        command = ["serf", "agent", f"-node={name}", f"-bind={self.address}",
                   f"-rpc-addr={self.rpc}", f"-encrypt={key}", "-tag=role=agent",
                   f"-event-handler=query:load=echo {name}"]
        self.start(command + ([f"-retry-join={join}", "-retry-interval=1s"] if join else []))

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


class Node(Member):
    """A pingd node."""

    def __init__(self, name, folder, programs, key, join):
        super().__init__(name, folder)
        self.api = f"{folder}/{name}.sock"
        keyring = f"{folder}/{name}.keys"
        with open(os.open(keyring, os.O_CREAT | os.O_WRONLY, 0o600), "w") as file:
            json.dump([key], file)
        self.start([f"{programs}/pingd", "--serf", "--name", name, "--bind", self.address,
                    "--http", f"unix:{self.api}", "--keyring", keyring, "--join", join,
                    "--meta", "role=node", "--meta", f"number={name}"])

    def request(self, method, path):
        connection = UnixConnection(self.api)
        try:
            connection.request(method, path)
            return json.loads(connection.getresponse().read())
        finally:
            connection.close()

    def members(self):
        try:
            members = self.request("GET", "/members")["members"]
        except OSError:
            return {}
        return {member["name"]: (member["state"], member.get("meta")) for member in members}

    def ask(self, query):
        """The names of the members that answer."""
        return {answer["from"] for answer in self.request("POST", f"/queries/{query}")["answers"]}

    def leave(self):
        self.process.send_signal(signal.SIGTERM)


def wait(what, seconds, condition):
    """Returns when the condition holds; raises TimeoutError if it does not in time."""
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            raise TimeoutError(f"{what}: not within {seconds} s")
        time.sleep(0.2)


class Trial:
    """The cluster, and the checks of it; each returns what it has found wrong."""

    def __init__(self, options, folder):
        self.options, self.folder = options, folder
        self.key = base64.b64encode(os.urandom(32)).decode()
        self.agents, self.nodes, self.leavers, self.helpers = [], [], [], []

    def agent(self, name):
        join = self.agents[0].address if self.agents else None
        return Agent(name, self.folder, self.key, join)

    def node(self, name):
        return Node(name, self.folder, self.options.programs, self.key, self.agents[0].address)

    def start(self):
        for number in range(self.options.agents):
            self.agents.append(self.agent(f"agent{number}"))
        for number in range(self.options.nodes):
            self.nodes.append(self.node(f"node{number}"))
        self.await_all(self.agents + self.nodes)

    def await_all(self, members):
        names = {member.name for member in members}
        for observer in self.agents + self.nodes:
            wait(f"{observer.name} to see {len(names)} members", 60, lambda at=observer: all(
                at.members().get(name, ("",))[0] == "alive" for name in names))

    def end(self):
        for helper in self.helpers:
            helper.terminate()
        for member in self.leavers + self.nodes + self.agents:
            member.kill()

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
            self.leavers += batch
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
                     for line in agent.log().splitlines() if "EventMemberFailed: " in line}
        print(f"  taken for failed for a moment: {len(seen)}")
        return "clean leavers are not shown as left", len(failed), left

    def queries(self):
        answering = {member.name for member in self.agents + self.nodes}
        for node in self.nodes:
            self.helpers.append(subprocess.Popen(
                [f"{self.options.programs}/pingctl", "query", "serve", "load", "--url",
                 f"unix:{node.api}", "--", "echo", node.name],
                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        wait("the programs to answer", 60, lambda: self.nodes[0].ask("load") == answering)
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
        return "agents do not reach everybody", faults, len(self.agents)

    def rtt(self):
        # An agent probes one member each second, all in turn.
        unknown = {node.name for node in self.nodes}
        asked = self.agents[0]
        end = time.monotonic() + 3 * (len(self.nodes) + len(self.agents)) + 10
        while unknown and time.monotonic() < end:
            unknown = {name for name in unknown if asked.run("rtt", name).returncode != 0}
            time.sleep(0.5)
        return "nodes have no round-trip time", len(unknown), len(self.nodes)

    def keys(self):
        new = base64.b64encode(os.urandom(32)).decode()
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


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--programs", required=True)
    parser.add_argument("--agents", type=int, default=5)
    parser.add_argument("--nodes", type=int, default=20)
    parser.add_argument("--leaves", type=int, default=40)
    parser.add_argument("--queries", type=int, default=9)
    parser.add_argument("--only", action="append", choices=CHECKS)
    options = parser.parse_args()
    subprocess.run(["ip", "link", "set", "dev", "lo", "up"], check=True)
    wrong = False
    with tempfile.TemporaryDirectory(prefix="pingd-serf-") as folder:
        trial = Trial(options, folder)
        try:
            trial.start()
            print(f"{options.agents} agents and {options.nodes} nodes see each other.")
            for check in CHECKS:
                if options.only and check not in options.only:
                    continue
                words, faults, whole = getattr(trial, check)()
                of = "" if whole is None else f" of {whole}"
                print(f"{check}: {faults}{of} {words}", flush=True)
                wrong |= faults > 0
            for node in trial.nodes:
                for line in node.log().splitlines():
                    if " warning " in line or " error " in line:
                        print(f"{node.name}: {line}")
        except TimeoutError as error:
            print(error)
            wrong = True
        finally:
            trial.end()
    sys.exit(1 if wrong else 0)


if __name__ == "__main__":
    main()
