"""Builds the Node package and tests it.

    node_test.py HOLDFAST [--unit | --long]

Everything happens in a temporary folder. The tools are those that tools/setup has installed.
--unit runs only the linters, the comparison of signatures, and the tests that need no node.
--long runs only the conformance suite in its long form, the table of endings with child processes,
and the tests with the oldest and the newest dependencies.
"""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

from tests.clients import handler_endings, library, pages, starters
from tests.clients.cluster import Cluster
from tests.clients.released import signatures
from tests.clients.workflows import compare
from tests.clients.workflows.generator import Dialect

PACKAGE = pathlib.Path("client", "node")
# Where it really is: Bazel knows nothing of the installed packages.
MODULES = pathlib.Path(PACKAGE, "package.json").resolve().parent / "node_modules"
WITHOUT_NODE = ("copies", "data", "layers", "mistakes", "parts", "round_trips", "shared_rules",
                "transport/deadlines", "transport/patience", "transport/request_slot")


def run(*command, **kwargs):
    print("$", *command, flush=True)
    subprocess.run([str(part) for part in command], check=True, **kwargs)


def check_root_package():
    """A git URL installs the package.json of the repository's root, so the two must agree."""
    text = (PACKAGE / "package.json").read_text(encoding="utf-8")
    package = json.loads(text.replace('"./dist/', '"./client/node/dist/'))
    root = json.loads(pathlib.Path("package.json").read_text(encoding="utf-8"))
    for key in root.keys() - {"//", "files", "scripts"}:
        assert root[key] == package[key], f"{key} differs between the two package.json files"


def check_secure_starter(holdfast: str, folder: pathlib.Path) -> None:
    """The programs of `holdfast init`, in `folder`, use TLS when the variables ask for it."""
    with Cluster(holdfast, nodes=1, tls=True, auth=True) as cluster:
        producer, worker = (["node", str(folder / name)] for name in ("producer.mjs", "worker.mjs"))
        with_ca = cluster.environment
        # The cluster's authority stands in for those that Node and gRPC trust by default.
        with_flag = {**with_ca, "HOLDFAST_CA": "", "HOLDFAST_USE_TLS": "1",
                     "NODE_EXTRA_CA_CERTS": with_ca["HOLDFAST_CA"],
                     "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH": with_ca["HOLDFAST_CA"]}
        for environment in (with_ca, with_flag):
            run(*producer, env=environment, timeout=pages.PATIENCE_S)
            assert pages.expect_mail(worker, environment) == 0


def check_endings_in_processes(holdfast: str, package: pathlib.Path) -> None:
    """Starts a process for each row, which is too slow for CI."""
    command = ["env", "ENDINGS_PROCESSES=1", "node", str(package / "test/conformance.mjs")]
    wrong = handler_endings.disagreements(holdfast, handler_endings.Subject("node", command))
    # A child is killed 1 s after its timeout. That ends its futures before their gate opens.
    killed = "timed_out, before its work had ended"
    wrong = {row: outcome for row, outcome in wrong.items()
             if (row.outcome, outcome) != ("timed_out", killed)}
    assert not wrong, wrong


def main(holdfast):
    if not MODULES.exists():
        raise SystemExit(f"{MODULES} is missing: run tools/setup")
    check_root_package()
    holdfast = os.path.abspath(holdfast)
    with tempfile.TemporaryDirectory(prefix="holdfast-node-",
                                     dir=os.environ.get("TEST_TMPDIR")) as name:
        root = pathlib.Path(name)
        for part in (PACKAGE, "client/rules", "proto", "docs"):
            # Copies, as Bazel's files are links to elsewhere, which Node would follow.
            shutil.copytree(part, root / part, ignore=shutil.ignore_patterns(
                "node_modules", "dist", "generated"))
        package = root / PACKAGE
        (package / "node_modules").symlink_to(MODULES)
        # Bazel's sandbox does not let npm write to its usual cache.
        environment = {**os.environ, "HOLDFAST_BIN": holdfast, "TMPDIR": name,
                       "npm_config_cache": str(root / "npm-cache")}
        run("npm", "run", "--silent", "build", cwd=package)
        if "--unit" in sys.argv:
            assert signatures.compare("node", signatures.read_node(package))
            run("npm", "run", "--silent", "lint", cwd=package)
            run("node", "--test", *(f"test/{name}_test.mjs" for name in WITHOUT_NODE), cwd=package,
                env=environment)
            return
        short = "--long" not in sys.argv
        if short:
            run("npm", "test", "--silent", cwd=package, env=environment)
            compare.check(holdfast, ["node", package / "test/interpreter.mjs"], Dialect())
            starters.check_starter(holdfast, "node", "node", package / "my starter")
            run(holdfast, "init", "node", "--dir", package / "secure starter")
            check_secure_starter(holdfast, package / "secure starter")
            starters.check_secure(holdfast, ["node", str(package / "examples/secure.mjs")])
        else:
            check_endings_in_processes(holdfast, package)
            run("npm", "run", "--silent", "test:versions", cwd=package, env=environment)
        library.check(holdfast, "node", ["node", package / "test/conformance.mjs"], long=not short)


if __name__ == "__main__":
    main(sys.argv[1])
