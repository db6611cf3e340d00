"""Builds the Python package, installs it as users do, and tests what was installed.

    python_test.py HOLDFAST [--newest] [--long]

Everything happens in a temporary folder, with a virtual environment of its own. It sees Debian's
grpcio and protobuf, the oldest versions that the package works with; --newest takes those of PyPI.
--long runs only the conformance suite, in its long form.
"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import venv
import zipfile

from tests.clients import conformance, pages, starters

ROOT = pathlib.Path.cwd()
PACKAGE = pathlib.Path("client", "python")
TESTS = PACKAGE / "tests"


def run(*command, **kwargs):
    print("$", *command, flush=True)
    subprocess.run([str(part) for part in command], check=True, **kwargs)


def build(python, folder):
    """Returns the wheel. Its sources are a copy: Bazel's are links, and read-only."""
    for part in (PACKAGE, pathlib.Path("proto")):
        shutil.copytree(ROOT / part, folder / part,
                        ignore=shutil.ignore_patterns("protocol.binpb", "*.egg-info", "build"))
    run(python, "-m", "pip", "install", "--quiet", "build", "setuptools", "wheel")
    # Without isolation there is less to download: protoc is here, so grpcio-tools is not needed.
    run(python, "-m", "build", "--no-isolation", "--skip-dependency-check",
        "--outdir", folder / "dist", folder / PACKAGE, stdout=subprocess.DEVNULL)
    (wheel,) = (folder / "dist").glob("*.whl")
    return wheel


def check_contents(wheel):
    """Nothing but the package: no tests, examples or sources of the protocol."""
    names = {name for name in zipfile.ZipFile(wheel).namelist() if ".dist-info/" not in name}
    expected = {path.relative_to(PACKAGE).as_posix()
                for path in (PACKAGE / "holdfast_queue").glob("*.py")}
    expected |= {"holdfast_queue/protocol.binpb", "holdfast_queue/py.typed"}
    if names != expected:
        raise SystemExit(f"the wheel has or lacks: {sorted(names ^ expected)}")


def check_stubs(python, folder):
    """The stubs of docs/clients.md work beside Google's package and ours."""
    (folder / "OUT").mkdir()
    pages.shell(pages.commands(pages.section("clients", "Generate the stubs"))[0], folder)
    imports = ("import holdfast_queue, holdfast.v1.holdfast_pb2_grpc\n"
               "from google.rpc.error_details_pb2 import QuotaFailure")
    run(python, "-c", imports, cwd=folder / "OUT")


def main(holdfast, newest):
    holdfast = os.path.abspath(holdfast)
    with tempfile.TemporaryDirectory(prefix="holdfast-python-",
                                     dir=os.environ.get("TEST_TMPDIR")) as name:
        folder = pathlib.Path(name)
        environment = {**os.environ, "PYTHONPATH": str(ROOT), "HOME": name}
        venv.create(folder / "venv", with_pip=True, system_site_packages=not newest)
        python = folder / "venv" / "bin" / "python"
        wheel = build(python, folder)
        check_contents(wheel)
        run(python, "-m", "pip", "install", "--quiet", wheel)
        short = "--long" not in sys.argv
        if short:
            for test in ("parsing_test.py", "fake_test.py", "channel_test.py"):
                run(python, TESTS / test, env=environment)
            for test in ("commands_test.py", "pages_test.py", "server_test.py"):
                run(python, TESTS / test, holdfast, env=environment)
            starters.check_starter(holdfast, "python", python, folder / "my starter")
            starters.check_secure(holdfast, [python, PACKAGE / "examples/secure.py"])
            check_stubs(python, folder)
        conformance.check(holdfast, {"python": [python, TESTS / "conformance.py"]}, short)


if __name__ == "__main__":
    main(sys.argv[1], newest="--newest" in sys.argv)
