"""Builds a project outside the workspace as docs/cpp.md says, and runs its program."""

import os
import pathlib
import shutil
import subprocess

from tests.clients import pages
from tests.clients.cluster import Cluster
from tests.harness.no_warnings import STRICT


def build_and_run(
    holdfast: str, heading: str, folder: pathlib.Path, program: str, **variables: str
) -> None:
    """Adds mail.cc to the folder, and runs the commands below the heading with the variables."""
    shutil.copyfile("client/examples/cpp/mail.cc", folder / "mail.cc")
    script = pages.fenced(pages.section("cpp", heading), "sh")[0]
    pages.shell(script, folder, {**os.environ, **variables})
    with Cluster(holdfast, nodes=1) as cluster:
        printed = subprocess.check_output([folder / program, cluster.endpoints], timeout=60,
                                          env={**os.environ, **STRICT})
        assert printed == b"to anna\n", printed
        assert cluster.ask("queue", "get", "mail")["counts"]["total_deleted"] == 1
    print(f"{heading}: passed", flush=True)
