"""Checks that both packages share: the programs of `holdfast init`, and the TLS example."""

import os
import pathlib
import re
import subprocess

from tests.clients.cluster import Cluster
from tests.clients.pages import PATIENCE_S, expect_mail
from tests.harness.no_warnings import STRICT


def check_starter(holdfast: str, language: str, interpreter: str, folder: pathlib.Path) -> None:
    """`folder` must not exist, and programs in it must find the package."""
    init = [holdfast, "init", language, "--dir", str(folder)]
    printed = subprocess.check_output(init, text=True)
    assert re.search(r"(?s)RELEASE/holdfast\w*-\d.*CLONE/.*holdfast serve", printed), printed
    producer, worker = sorted(folder.iterdir())
    with Cluster(holdfast, nodes=1) as cluster:
        environment = {**os.environ, **STRICT, "HOLDFAST_ENDPOINT": cluster.endpoints}
        subprocess.run([interpreter, producer], env=environment, check=True, timeout=PATIENCE_S)
        assert expect_mail([interpreter, worker], environment) == 0
        assert cluster.ask("queue", "get", "mail")["counts"]["total_deleted"] == 1

    producer.unlink()
    worker.write_text("edited")
    assert subprocess.run(init).returncode == 1
    assert worker.read_text() == "edited" and not producer.exists()


def check_secure(holdfast: str, command: list[str]) -> None:
    with Cluster(holdfast, nodes=1, tls=True, auth=True) as cluster:
        token = cluster.create_token("mailer", "enqueue:mail,work:mail")
        expect_mail(command, {**cluster.environment, "HOLDFAST_TOKEN": token + "\r\n"})
        wrong = {**cluster.environment, "HOLDFAST_TOKEN": "wrong"}
        refused = subprocess.run(command, env=wrong, capture_output=True, timeout=PATIENCE_S)
        assert b"NOT_AUTHENTICATED" in refused.stderr, refused.stderr
