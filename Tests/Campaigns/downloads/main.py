# SPDX-License-Identifier: Apache-2.0
"""Starts the nodes and their application, and lets the crowd download."""

import argparse
import itertools
import re
import resource
import subprocess
import time
from pathlib import Path

from downloads import clients
from lab.node import Node
from lab.waiting import NO_ANSWER, Broken, check, expect
from lab.workspace import Workspace, workspace

CAP_MIB = 256
# Unlike a cgroup's limit, the cap counts the unused part of each thread's stack, usually 8 MiB.
STACK_MIB = 2
DOWNLOAD_KIB = 64
# A folder and an application at the gateway, and at the other member.
SERVICES = ["near-files", "near-app", "far-files", "far-app"]
NGINX = """daemon off; master_process off; pid nginx.pid; events { worker_connections 10000; }
http { access_log off; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .;
       uwsgi_temp_path .; scgi_temp_path .;
       server { listen 127.0.0.1:3000 backlog=4096; root www; sendfile on; } }"""


def memory_mib(node: Node, field: str = "RssAnon") -> float:
    check(node.is_running, f"{node.name} has ended: {node.log.read_text(errors='replace')[-300:]}")
    status = Path(f"/proc/{node.process.pid}/status").read_text()
    return int(re.search(rf"{field}:\s+(\d+)", status)[1]) / 1024


def start(space: Workspace, program: Path) -> list[Node]:
    folder = space.folder
    (folder / "www").mkdir()
    (folder / "www/small").write_text("small")
    (folder / "www/large").write_bytes(bytes(64 << 20))
    (folder / "nginx.conf").write_text(NGINX)
    space.start("nginx", ["nginx", "-p", folder, "-c", "nginx.conf", "-e", "nginx.log"])
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=a.test", "-addext",
                    "subjectAltName=DNS:*.a.test", "-keyout", "privkey.pem", "-out",
                    "fullchain.pem"], cwd=folder, check=True, capture_output=True)

    def node(place: str, port: int, *flags: str | Path) -> Node:
        return Node(space, program, place, f"127.0.0.1:{port}", *flags,
                    "--service", f"{place}-files=file:{folder}/www",
                    "--service", f"{place}-app=http://127.0.0.1:3000",
                    before=["prlimit", f"--data={CAP_MIB << 20}", f"--stack={STACK_MIB << 20}"])

    nodes = [node("near", 7946, "--public-listen", f"https://127.0.0.1:{clients.PORT}",
                  "--public-cert", folder,
                  "--publish", ",".join(f"{name}.a.test={name}" for name in SERVICES)),
             node("far", 7947, "--join", "127.0.0.1:7946")]
    for one in nodes:
        one.start()
    expect("all sites", lambda: all(clients.visit(f"{name}.a.test") == 200 for name in SERVICES))
    return nodes


def measure_one(gateway: Node, count: int = 1000) -> None:
    before = memory_mib(gateway)
    crowd = [clients.download_one("near-files.a.test") for _ in range(count)]
    time.sleep(2)
    each = (memory_mib(gateway) - before) * 1024 / count
    print(f"one slow download over TLS takes {each:.0f} KiB", flush=True)
    check(each <= DOWNLOAD_KIB, f"that is more than {DOWNLOAD_KIB} KiB")
    for client in crowd:
        client.close()


def check_service(nodes: list[Node]) -> None:
    for node in nodes:
        memory_mib(node)
        node.get("/self")
    for name in SERVICES:
        status = clients.visit(f"{name}.a.test")
        check(status == 200, f"another visitor of {name} got {status}")


def download(nodes: list[Node], count: int) -> None:
    hosts = itertools.cycle(f"{name}.a.test" for name in SERVICES)
    crowd = []
    for _ in range(count // 2 // clients.STREAMS):
        crowd.append(clients.download_many(next(hosts)))
        crowd += [clients.download_one(next(hosts)) for _ in range(clients.STREAMS)]
        clients.read_some(crowd[::2])
        check_service(nodes)
    for _ in range(20):
        time.sleep(0.5)
        clients.read_some(crowd[::2])
        check_service(nodes)
    cut = nodes[0].get("/self")["counters"].get("http-connections-cut-for-memory", 0)
    print(f"{count} downloads: {cut} of {len(crowd)} connections were cut; the most memory: "
          + ", ".join(f"{node.name} {memory_mib(node, 'VmHWM'):.0f} MiB" for node in nodes))
    if cut:
        expect("the finding", lambda: "downloads-cut" in str(nodes[0].get("/status")["findings"]))
    for client in crowd:
        client.close()


def run(options: argparse.Namespace) -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (20_000, 20_000))
    # In this network alone; the sockets of such a crowd would take gigabytes.
    Path("/proc/sys/net/ipv4/tcp_wmem").write_text("4096 16384 65536")
    with workspace("downloads") as space:
        nodes = start(space, options.pingd)
        before = {node.name: memory_mib(node) for node in nodes}
        try:
            measure_one(nodes[0])
            download(nodes, options.count)
        except NO_ANSWER as error:
            held = {node.name: round(memory_mib(node)) for node in nodes}
            raise Broken(f"a client got no response ({error}); MiB in use: {held}") from error
        expect("the memory to return",
               lambda: all(memory_mib(node) < before[node.name] + 40 for node in nodes))
        print("nothing is wrong; afterwards: "
              + ", ".join(f"{node.name} {memory_mib(node):.0f} MiB" for node in nodes))
