"""training.py BINARY: the load from which tools/build/tuned_binary takes its profile.

The compiler optimizes the code that this load runs. It treats all other code as in the plain
release. A server writes its profile only when it stops normally.
"""

import contextlib
import http.client
import json
import os
import pathlib
import socket
import sys
import tempfile

from tests.bench.cluster_nodes import Cluster
from tests.bench.measured import Failed, Node, Process
from tests.bench.training_basic import train_basic
from tests.bench.training_sqs import train_sqs
from tests.harness.ports import accepts, reserve_port

BODY = b"x" * 100
# Counts instead of times, so that the profile depends little on the machine.
LOADS = (
    "enqueue --client grpc --in-flight 1 --jobs 3000",
    "enqueue --client library --in-flight 1 --jobs 2000",  # with request ids in slots
    "enqueue-stream --streams 1 --batch 1 --window 1 --jobs 2000",  # a library's lone enqueues
    "enqueue-stream --batch 1 --jobs 10000",
    "enqueue --client grpc --jobs 30000",
    "consume --client grpc --jobs 20000",
    "consume --client library --jobs 30000",
    "cycle --client grpc --connections 64 --queues 16 --jobs 20000",
    "cycle --client library --jobs 20000",
    "cycle --client grpc --in-flight 1 --jobs 500",
    "work --in-flight 1 --jobs 500",
    "work --jobs 20000",
    "enqueue-stream --jobs 400000",
    "drain --jobs 400000",
)


def _grpc(binary: pathlib.Path, folder: pathlib.Path, nodes: int) -> None:
    with Cluster(binary, folder, nodes) as cluster:
        for load in LOADS:
            cluster.bench(1, *load.split(), "--seconds", 0)
        train_basic(list(cluster.addresses.values()))
        for node in cluster.nodes.values():
            node.stop()


def _beanstalk(port: int, connections: int, rounds: int) -> None:
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(socket.create_connection(("127.0.0.1", port), 60))
                 for _ in range(connections)]
        files = [stack.enter_context(link.makefile("rb")) for link in links]

        def ask(requests: list[bytes], expected: bytes) -> list[bytes]:
            for link, request in zip(links, requests, strict=True):
                link.sendall(request)
            lines = [file.readline() for file in files]
            if not all(line.startswith(expected) for line in lines):
                raise Failed(f"the beanstalkd port answered {lines}")
            return lines

        for _ in range(rounds):
            ask([b"put 0 0 60 100\r\n" + BODY + b"\r\n"] * connections, b"INSERTED")
            jobs = ask([b"reserve\r\n"] * connections, b"RESERVED")
            for file in files:
                file.readline()
            ask([b"delete " + job.split()[1] + b"\r\n" for job in jobs], b"DELETED")


def _json(port: int) -> None:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as link:

        def call(method: str, request: object) -> bytes:
            link.request("POST", f"/v1/Holdfast/{method}", json.dumps(request).encode(),
                         {"content-type": "application/json"})
            response = link.getresponse()
            if response.status != http.HTTPStatus.OK:
                raise Failed(f"{method} answered {response.read()!r}")
            return response.read()

        for _ in range(2000):
            call("Enqueue", {"queue": "json", "jobs": [{"body": BODY.decode()}]})
            job = json.loads(call("Reserve", {"queues": ["json"]}))["jobs"][0]
            call("Delete", {"leases": [job["lease"]]})


def _other_protocols(binary: pathlib.Path, folder: pathlib.Path) -> None:
    beanstalk_port, http_port = reserve_port(), reserve_port()
    with Node(binary, folder=folder / "node", listen_beanstalk=f"127.0.0.1:{beanstalk_port}",
              listen_http=f"127.0.0.1:{http_port}") as node:
        _beanstalk(beanstalk_port, connections=1, rounds=2000)
        _beanstalk(beanstalk_port, connections=32, rounds=1000)
        _json(http_port)
        node.stop()


def _drop_in(binary: pathlib.Path, folder: pathlib.Path, *flags: object) -> None:
    port = reserve_port()
    command = [binary, "beanstalkd", "-l", "127.0.0.1", "-p", port, *flags]
    with Process(command, folder=folder) as server:
        server.wait_until(lambda: accepts(f"127.0.0.1:{port}"), "the port to open")
        _beanstalk(port, connections=1, rounds=1000 if flags else 10000)
        _beanstalk(port, connections=32, rounds=200)
        server.stop()


def main(binary: pathlib.Path) -> None:
    # The user's settings, certificates and tokens are for other nodes.
    for name in [name for name in os.environ if name.startswith("HOLDFAST_")]:
        del os.environ[name]
    with tempfile.TemporaryDirectory(prefix="holdfast-") as folder:
        for nodes in (1, 3):
            _grpc(binary, pathlib.Path(folder), nodes)
        _other_protocols(binary, pathlib.Path(folder))
        binlog = pathlib.Path(folder, "binlog")
        binlog.mkdir()
        _drop_in(binary, pathlib.Path(folder))
        _drop_in(binary, pathlib.Path(folder), "-b", binlog, "-f0")
        train_sqs(binary, pathlib.Path(folder))


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]).resolve())
