"""Runs the walkthrough of docs/security.md as it is written, on free ports."""

import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import unittest

from tests.api.http.http_node import HOLDFAST
from tests.harness.no_warnings import STRICT, check_no_warnings, strict_curl
from tests.harness.ports import reserve_port
from tests.harness.wait import PATIENCE_S

PORTS = r"\b(?:740|748|1130)[123]\b"
PROGRAM = r"`(python3|node) (\S+)`:\n\n```\w+\n(.*?)```"


def install_packages(root: pathlib.Path) -> None:
    """Makes `holdfast`, `holdfast_queue` and the Node package available in the folder."""
    skipped = shutil.ignore_patterns("node_modules", "dist", "generated")
    for part in ("client/node", "proto"):
        shutil.copytree(part, root / part, ignore=skipped)
    modules = pathlib.Path("client/node/package.json").resolve().parent / "node_modules"
    (root / "client/node/node_modules").symlink_to(modules)
    subprocess.run(["npm", "run", "--silent", "build"], cwd=root / "client/node", check=True)
    (root / "node_modules").mkdir()
    (root / "node_modules/holdfast").symlink_to(root / "client/node")
    shutil.copytree("client/python/holdfast_queue", root / "holdfast_queue")
    # This stands in for googleapis-common-protos, so the test needs no network.
    subprocess.run(["protoc", f"-I{root}/proto", f"--python_out={root}",
                    *root.glob("proto/google/rpc/*.proto")], check=True)
    (root / "holdfast").symlink_to(HOLDFAST)
    (root / "python3").symlink_to("/usr/bin/python3")


def with_free_ports(text: str) -> str:
    free = {port: reserve_port() for port in set(re.findall(PORTS, text))}
    return re.sub(PORTS, lambda port: str(free[port[0]]), text)


class Walkthrough(unittest.TestCase):
    def test_each_client_takes_a_job_through_its_life(self) -> None:
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        install_packages(root)
        page = with_free_ports(pathlib.Path("docs/security.md").read_text())
        walkthrough = page[:page.index("\n## Permissions\n")]
        script = strict_curl() + "".join(re.findall(r"```sh\n(.*?)```", walkthrough, re.S))
        for program, name, code in re.findall(PROGRAM, page, re.S):
            (root / name).write_text(code)
            script += f"{program} {name}\n"
        script += ('curl --cacert certs/ca.pem -H "Authorization: Bearer $(cat admin.token)" '
                   '"https://$api/GetQueue?name=mail.welcome" | jq -c .counts\n')
        with (root / "output").open("w") as output:
            shell = subprocess.Popen(
                ["bash", "-euo", "pipefail", "-c", script], cwd=root, stdout=output,
                env={"PATH": f"{root}:{os.environ['PATH']}", "PYTHONPATH": str(root), **STRICT},
                stderr=subprocess.STDOUT, start_new_session=True)
        self.addCleanup(os.killpg, shell.pid, signal.SIGKILL)
        exit_code = shell.wait(2 * PATIENCE_S)
        printed = (root / "output").read_text()
        self.assertEqual(exit_code, 0, printed)
        check_no_warnings(printed)
        for client in ("curl", "Python", "Node", "beanstalkd"):
            self.assertIn(f"hello from {client}", printed)
        self.assertIn('"total_enqueued":"4"', printed)
        self.assertIn('"total_deleted":"4"', printed)


if __name__ == "__main__":
    unittest.main()
