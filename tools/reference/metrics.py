"""The reference of the metrics, from a scrape of a real node.

A node names all its metrics in every scrape, but only samples show their labels. So this node gets
TLS, placement, groups, a subscriber and some work.
"""

import pathlib
import re
import tempfile

from tests.harness.node import Node, create_certificates
from tests.harness.ports import ANY_PORT, HOST
from tests.harness.receiver import receiving
from tests.harness.wait import WaitTimeout
from tools.reference.markdown import code, prose, table

# The labels of the metrics that have no sample on a single, healthy node.
_LABELS_WITHOUT_SAMPLE = {
    "holdfast_member_ailment": ["member", "kind"],
    "holdfast_placement_zone_majority_shards": ["majority_zone", "avoidable"],
    "holdfast_standby_lag_seconds": ["member"],
    "holdfast_standby_protected": ["member"],
}
# A metric belongs to the first section that matches its name without "holdfast_".
_SECTIONS = {
    "Queues": r"queue",
    "Outbox and batches": r"outbox_|batches_",
    "Pushes": r"push_",
    "Requests": r"requests_|http_|sqs_|comm(ands|it)_|forwarded_|connections|shard_request_",
    "Storage": r"log_|state_|disk_|(un)?flushe|compaction_|last_backup_",
    "Cluster and placement": r"member_|shards|elections_|placement_|standby_|feature_",
    "Security": r"tls_|auth_|token_|jwt_|audit_",
    "Node": r"",
}
_FAMILY = re.compile(r"^# HELP (\w+) (.*)\n# TYPE \1 (\w+)\n((?:\w.*\n)*)", re.MULTILINE)


def _lacks_samples(page: str) -> list[str]:
    return [name for name, _, _, samples in _FAMILY.findall(page)
            if not samples and name not in _LABELS_WITHOUT_SAMPLE]


def _use(node: Node, subscriber: str) -> None:
    node.request("GET", "/metrics")  # A node counts requests only after its first scrape.
    node.request("GET", "/healthz", port="sqs")
    node.cli("queue", "set", "pushed", "--push", subscriber)
    node.cli("enqueue", "pushed", "job")
    node.cli("queue", "set", "mail", "--max-jobs", 2)
    node.cli("enqueue", "mail", "job", "--group", "anna", "--count", 2)
    node.cli("enqueue", "mail", "job", codes=[1])
    node.cli("work", "mail", "--max-jobs", 1, "--", "true")


def scrape(binary: pathlib.Path) -> str:
    """Returns /metrics, once each metric that can have a sample has one."""
    with tempfile.TemporaryDirectory() as folder, receiving(HOST) as receiver, Node(
            binary, shards=1, replicas=3, listen_http=ANY_PORT, listen_sqs=ANY_PORT,
            tls_dir=create_certificates(binary, folder), http_tls_mode="allow",
            sqs_tls_mode="allow", push_allow=receiver.url.removeprefix("http://")) as node:
        _use(node, f"{receiver.url}/200/jobs")
        page = ""

        def is_complete() -> bool:
            nonlocal page
            page = node.request("GET", "/metrics")[1]
            return bool(page) and not _lacks_samples(page)

        try:
            node.wait_until(is_complete, "a sample of each metric")
        except WaitTimeout as error:
            raise ValueError(f"{_lacks_samples(page)} have no sample, so their labels are unknown: "
                             f"make the node in {__file__} produce one") from error
        return page


def sections(binary: pathlib.Path) -> str:
    rows: dict[str, list[tuple[str, ...]]] = {title: [] for title in _SECTIONS}
    for name, about, kind, samples in sorted(_FAMILY.findall(scrape(binary))):
        labels = _LABELS_WITHOUT_SAMPLE.get(name) or re.findall(r'[{,](\w+)="', samples)
        labels = [label for label in dict.fromkeys(labels) if label != "le"]
        title = next(title for title, pattern in _SECTIONS.items()
                     if re.match(pattern, name.removeprefix("holdfast_")))
        rows[title].append((code(name), kind, code(*labels), prose(about)))
    header = ("metric", "type", "labels", "meaning")
    return "\n\n".join(f"## {title}\n\n{table(header, rows[title])}" for title in rows)
