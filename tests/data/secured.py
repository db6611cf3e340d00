"""A node whose cluster requires tokens, TLS and client certificates.

The recording has no certificates or private keys. Each test creates its own.
"""

import contextlib
import json
import pathlib
from typing import Any

from tests.harness.node import Node
from tests.harness.process import ProcessFailed, run

GATES = ("Safeguards",)
QUEUE, BODY = "secured", "only with a token"
SAFEGUARDS = {"tokens", "client-certificates", "grpc-tls", "beanstalk-tls", "http-tls", "peer-tls",
              "sqs-tls"}


def start(stack: contextlib.ExitStack, binary: str, data: pathlib.Path, env: dict[str, str],
          **settings: Any) -> Node:
    """Starts a node with TLS. Its client has a certificate, but no token."""
    certs = data.with_name("certs")
    if not certs.exists():
        run(binary, "cert", "create", "--dir", certs, "--node", "1,2,3", "--client", "app",
            env=env)
    node = Node(binary, data_dir=data, tls_dir=certs, env=env, **settings)
    stack.callback(node.close)
    node.client_env |= env | {"HOLDFAST_CERT": str(certs / "client-app.pem"),
                              "HOLDFAST_KEY": str(certs / "client-app.key")}
    return node


def wait_healthy(node: Node) -> None:
    """Needs no token."""
    node.wait_until(lambda: node.cli("health"), "the node to serve", ignore=ProcessFailed)


def required(data: pathlib.Path) -> set[str]:
    return set(json.loads((data / "security.json").read_text())["required"])
