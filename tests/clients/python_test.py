"""Builds the Python package, installs it as users do, and tests what was installed.

    python_test.py HOLDFAST [--oldest | --newest] [--python INTERPRETER] [--unit | --long]

Everything happens in a temporary folder, with a virtual environment of its own. By default it sees
Debian's grpcio and protobuf. --oldest takes the oldest versions that the package declares from
PyPI, and --newest the newest. --unit runs only the tests that need no node. --long runs only the
conformance suite, in its long form.
"""

import argparse
import concurrent.futures
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
import zipfile

from tests.clients import handler_endings, library, pages, starters
from tests.clients.cluster import Cluster
from tests.clients.workflows import compare
from tests.clients.workflows.generator import Dialect
from tests.harness.no_warnings import STRICT

ROOT = pathlib.Path.cwd()
PACKAGE = pathlib.Path("client", "python")
TESTS = PACKAGE / "tests"
WITHOUT_NODE = ("parsing", "fake", "channel", "codecs", "request_slots", "pickles", "step_parts",
                "declared", "round_trips", "rules")
# The slowest first. They spend most of their time waiting, so several run at once.
WITH_NODE = ("handler_forms", "server", "flow", "hosts", "processes", "pages", "survival",
             "foreign", "slow", "server_level",
             "values", "refusals", "commands", "groups", "workflows", "history", "push", "tracing",
             "many_jobs", "spread", "attributes", "endings", "clock", "log", "keys", "overrides",
             "topics", "durable", "slots", "tasks", "environment", "worker_warnings", "warnings",
             "memory", "children", "forks", "replay", "waits", "patterns", "frameworks",
             "pending", "typed", "web", "work_stream", "edits", "reports", "overlap", "paths",
             "frozen_time", "sessions", "aliases")
TEST_PACKAGES = ("gevent", "gunicorn", "pytest", "opentelemetry-sdk", "django", "pydantic",
                 "sentry-sdk", "fastapi", "uvicorn", "freezegun", "time-machine",
                 "sqlalchemy[asyncio]", "aiosqlite")
INSTALL = ("-m", "pip", "install", "--quiet", "--disable-pip-version-check")
TESTS_AT_ONCE = 3
TEST_TIMEOUT_S = 600
# Without this condition in _chain.py, a handler that returns after a cancellation counts as done.
RULE = "if self._fault is None and not self._skipped and self._is_cancelled(index):"
WITHOUT_RULE = {
    "return timeout - -": "done",
    "return stop - -": "done",
    "return middleware limit -": "done",
    "return timeout - good": "done+1",
    "return stop - good": "done+1",
}


def run(*command, **kwargs):
    print("$", *command, flush=True)
    subprocess.run([str(part) for part in command], check=True, **kwargs)


def copy_sources(folder):
    """Copies only the library's folder, as a Dockerfile would. Bazel's sources are read-only."""
    shutil.copytree(ROOT / PACKAGE, folder / PACKAGE,
                    ignore=shutil.ignore_patterns("*.egg-info", "build"))


def build(python, folder):
    """Returns the wheel."""
    copy_sources(folder)
    run(python, *INSTALL, "build", "setuptools>=61", "wheel")
    # Without isolation there is less to download.
    run(python, "-m", "build", "--no-isolation", "--skip-dependency-check",
        "--outdir", folder / "dist", folder / PACKAGE, stdout=subprocess.DEVNULL)
    (wheel,) = (folder / "dist").glob("*.whl")
    return wheel


def check_contents(wheel):
    """Nothing but the package: no tests, examples or sources of the protocol."""
    names = {name for name in zipfile.ZipFile(wheel).namelist() if ".dist-info/" not in name}
    expected = {path.relative_to(PACKAGE).as_posix()
                for path in (PACKAGE / "holdfast_queue").rglob("*.py")}
    expected |= {"holdfast_queue/protocol.binpb", "holdfast_queue/py.typed"}
    if names != expected:
        raise SystemExit(f"the wheel has or lacks: {sorted(names ^ expected)}")


def check_stubs(python, folder):
    """The stubs of docs/clients.md work beside Google's package and ours."""
    shutil.copytree(ROOT / "proto", folder / "proto")
    (folder / "OUT").mkdir()
    pages.shell(pages.commands(pages.section("clients", "Generate the stubs"))[0], folder)
    imports = ("import holdfast_queue, holdfast.v1.holdfast_pb2_grpc\n"
               "from google.rpc.error_details_pb2 import QuotaFailure")
    run(python, "-c", imports, cwd=folder / "OUT")


def check_first_program(holdfast, python, folder):
    """Runs the README's program for the library, outside the checkout."""
    code = pages.fenced((ROOT / "README.md").read_text(encoding="utf-8"), "python")[-1]
    with Cluster(holdfast, nodes=1) as cluster:
        (folder / "mail.py").write_text(code.replace("127.0.0.1:7400", cluster.endpoints))
        environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
        with subprocess.Popen(["timeout", str(pages.PATIENCE_S), python, "mail.py"], cwd=folder,
                              env=environment | STRICT, stdout=subprocess.PIPE) as worker:
            line = worker.stdout.readline()
            worker.terminate()
        assert b"to anna" in line, line


def install_from_git(python, folder):
    """Runs the command of docs/python.md, with nothing but git on the PATH: no protoc."""
    clone, programs = folder / "clone", folder / "programs"
    copy_sources(clone)
    author = ("-c", "user.name=test", "-c", "user.email=test@example.com",
              "-c", "commit.gpgsign=false")
    for arguments in (("init", "-q"), ("add", "."), (*author, "commit", "-qm", "sources")):
        run("git", *arguments, cwd=clone)
    programs.mkdir()
    (programs / "git").symlink_to(shutil.which("git"))
    url = re.search(r'pip install "(git\+.*)"', pages.section("python", "Install"))[1]
    run(python, "-m", "pip", "uninstall", "--quiet", "--yes", "holdfast-queue")
    run(python, *INSTALL, url.replace("/path/to/holdfast", str(clone)),
        env={**os.environ, "PATH": str(programs)})


def oldest_dependencies():
    project = tomllib.loads((PACKAGE / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    return [dependency.replace(">=", "==") for dependency in project["dependencies"]]


def run_tests(holdfast, python, folder, names=WITH_NODE + WITHOUT_NODE):
    """Runs these files of tests, and shows the output of those that fail."""
    environment = {**os.environ, "PYTHONPATH": f"{ROOT}:{ROOT / TESTS}", "HOME": str(folder)}

    def passes(name):
        (file,) = TESTS.rglob(f"{name}_test.py")
        command = [python, "tools/build/python_main.py", file,
                   *([holdfast] if name in WITH_NODE else [])]
        # A file, because processes that a failed test leaves behind would keep a pipe open.
        log = folder / f"{name}.log"
        with log.open("wb") as output:
            code = subprocess.call(["timeout", "--foreground", str(TEST_TIMEOUT_S), *command],
                                   env=environment, stdout=output, stderr=output)
        text = log.read_text(errors="replace")
        print(text if code else "".join(re.findall(r"(?m)^SKIPPED: .*\n", text)), end="")
        print(f"{name}_test.py:", f"exit code {code}" if code else "passed", flush=True)
        return code == 0

    with concurrent.futures.ThreadPoolExecutor(TESTS_AT_ONCE) as pool:
        results = list(pool.map(passes, names))
    if not all(results):
        raise SystemExit("tests of the package failed")


def endings_subject(python: pathlib.Path, *variables: str) -> handler_endings.Subject:
    command = ["env", *variables, str(python), str(TESTS / "conformance.py")]
    return handler_endings.Subject("python", command)


def check_async_endings(holdfast: str, python: pathlib.Path) -> None:
    """library.check runs the table with `def` handlers."""
    handler_endings.check(holdfast, endings_subject(python, "ENDINGS_FORM=async"))


def check_process_endings(holdfast: str, python: pathlib.Path) -> None:
    """A child is killed 2 s after its timeout, so its futures may end before the gate opens."""
    subject = endings_subject(python, "ENDINGS_FORM=processes")
    for row, outcome in handler_endings.disagreements(holdfast, subject).items():
        was_killed = row.has_futures and row.cancel == "timeout"
        assert was_killed and outcome.startswith(f"{row.outcome}, before"), f"{row}: {outcome}"
    print("python agrees on the endings in child processes", flush=True)


def check_table_finds_a_changed_rule(holdfast: str, python: pathlib.Path,
                                     folder: pathlib.Path) -> None:
    """Runs the table on a copy of the installed package that lacks one rule."""
    (installed,) = python.parent.parent.glob("lib/*/site-packages/holdfast_queue")
    chain = shutil.copytree(installed, folder / "holdfast_queue") / "_worker/_chain.py"
    source = chain.read_text(encoding="utf-8")
    assert source.count(RULE) == 1, "RULE must quote _chain.py"
    chain.write_text(source.replace(RULE, "if False:"), encoding="utf-8")
    wrong = handler_endings.disagreements(holdfast, endings_subject(python, f"PYTHONPATH={folder}"))
    assert {str(row): outcome for row, outcome in wrong.items()} == WITHOUT_RULE, wrong
    print(f"without one rule, python disagrees on the {len(wrong)} expected endings", flush=True)


def check_starter_with_tls(holdfast: str, python: pathlib.Path, folder: pathlib.Path) -> None:
    """The node accepts only TLS. HOLDFAST_USE_TLS alone trusts gRPC's default certificates."""
    run(holdfast, "init", "python", "--dir", folder, stdout=subprocess.DEVNULL)
    with Cluster(holdfast, nodes=1, tls=True, auth=True) as cluster:
        of_tls = ("HOLDFAST_CA", "HOLDFAST_CERT", "HOLDFAST_KEY", "HOLDFAST_USE_TLS")
        plain = {name: value for name, value in cluster.environment.items() if name not in of_tls}
        ca = cluster.environment["HOLDFAST_CA"]
        for variables in ({"HOLDFAST_CA": ca},
                          {"HOLDFAST_USE_TLS": "1", "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH": ca}):
            run(python, folder / "producer.py", env=plain | variables, timeout=pages.PATIENCE_S)
            assert pages.expect_mail([python, folder / "worker.py"], plain | variables) == 0


def check_package(holdfast, python, folder):
    run_tests(holdfast, python, folder)
    for form in ("async", "sync"):
        interpreter = ["env", f"INTERPRETER_FORM={form}", python, TESTS / "interpreter.py"]
        compare.check(holdfast, interpreter, Dialect(has_native_races=form == "async"))
    starters.check_starter(holdfast, "python", python, folder / "my starter")
    check_async_endings(holdfast, python)
    check_process_endings(holdfast, python)
    check_table_finds_a_changed_rule(holdfast, python, folder / "changed")
    check_starter_with_tls(holdfast, python, folder / "secure starter")
    starters.check_secure(holdfast, [python, PACKAGE / "examples/secure.py"])
    check_stubs(python, folder)
    check_first_program(holdfast, python, folder)
    install_from_git(python, folder)
    check_first_program(holdfast, python, folder)


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("holdfast", type=os.path.abspath)
    parser.add_argument("--python", default=sys.executable)
    scope = parser.add_mutually_exclusive_group()
    scope.add_argument("--unit", action="store_true")
    scope.add_argument("--long", action="store_true")
    versions = parser.add_mutually_exclusive_group()
    versions.add_argument("--oldest", action="store_true")
    versions.add_argument("--newest", action="store_true")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="holdfast-python-",
                                     dir=os.environ.get("TEST_TMPDIR")) as name:
        folder = pathlib.Path(name)
        debian = [] if options.oldest or options.newest else ["--system-site-packages"]
        run(options.python, "-m", "venv", *debian, folder / "venv")
        python = folder / "venv" / "bin" / "python"
        wheel = build(python, folder)
        check_contents(wheel)
        pins = oldest_dependencies() if options.oldest else []
        if options.unit:
            run(python, *INSTALL, wheel, *pins, "pydantic")
            run_tests(options.holdfast, python, folder, WITHOUT_NODE)
            return
        run(python, *INSTALL, wheel, *pins, *(() if options.long else TEST_PACKAGES))
        if not options.long:
            check_package(options.holdfast, python, folder)
        command = [python, TESTS / "conformance.py"]
        parts = list(library.PARTS)
        if options.oldest:
            # That grpcio's wheel has c-ares 1.17, which reads only a name's first address from a
            # hosts file. The check of hung addresses needs all three.
            parts.remove("addresses")
            library.check(options.holdfast, "python", ["env", "GRPC_DNS_RESOLVER=native", *command],
                          parts=["addresses"])
        library.check(options.holdfast, "python", command, options.long, parts=parts)


if __name__ == "__main__":
    main()
