"""The code blocks of docs/sqs.md and docs/reference/sqs.md, with a test's addresses."""

import os
import pathlib
import re
from collections.abc import Mapping, Sequence

from tests.harness.node import ACCEPT_OPEN_NODE, Node
from tests.harness.process import Process, run

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[3]
ENDPOINT = "127.0.0.1:9324"
_PAGES = ("docs/sqs.md", "docs/reference/sqs.md")


def block(heading: str, addresses: Mapping[str, str]) -> str:
    """The first block under `heading`. It must have exactly the keys of `addresses`.

    So a change to the page cannot point a client at another server.
    """
    pages = "".join((ROOT / page).read_text(encoding="utf-8") for page in _PAGES)
    (text,) = re.findall(rf"# {re.escape(heading)}\n.*?```\w+\n(.*?)```", pages, re.DOTALL)
    address = re.compile(r"[\w.-]+:\d+")
    assert set(address.findall(text)) == set(addresses), text
    return address.sub(lambda match: addresses[match[0]], text)


def create_keys(node: Node) -> dict[str, str]:
    """Runs "Create keys", makes node.cli() an admin, and returns the variables for an SDK."""
    names = ("HOLDFAST_TOKEN", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")
    script = f'holdfast() {{ "$0" "$@"; }}\n{block("Create keys", {})}printenv {" ".join(names)}'
    done = run("bash", "-ec", script.replace("holdfast-data", '"$1"'), node.binary, node.data,
               env={"HOLDFAST_ENDPOINT": node.address, **ACCEPT_OPEN_NODE})
    values = done.stdout.split()
    assert len(values) == len(names) and values[1].startswith("HF"), done.stderr
    node.client_env[names[0]] = values[0]
    return dict(zip(names[1:], values[1:], strict=True))


def create_key_file(folder: pathlib.Path) -> pathlib.Path:
    command = block("Start a node", {ENDPOINT: ENDPOINT}).splitlines()[0]
    run("env", "-C", folder, "bash", "-ec", command)
    return folder / "sqs.key"


def start_haproxy(folder: pathlib.Path, address: str, nodes: Sequence[str]) -> Process:
    """Runs "Add a load balancer" at `address`, in front of three SQS ports."""
    addresses = {f"10.0.0.{n}:9324": node for n, node in enumerate(nodes, 1)}
    file = folder / "haproxy.cfg"
    file.write_text(block("Add a load balancer", addresses | {"10.0.0.9:9324": address}))
    return Process(["/usr/sbin/haproxy", "-db", "-n", 200, "-f", file])


def forget_holdfast_settings() -> None:
    """The user's endpoints, certificates and tokens are for other nodes.

    Celery's and Spring's variables would override the page's endpoints.
    """
    prefixes = ("HOLDFAST_", "CELERY_", "BROKER_", "SPRING_")
    for name in [name for name in os.environ if name.startswith(prefixes)]:
        del os.environ[name]
