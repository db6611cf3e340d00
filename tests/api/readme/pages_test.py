"""Follows the README, the commands of docs/concepts.md and the cluster of docs/install.md.

    pages_test.py HOLDFAST

Runs every command as it stands, but for the installation and the build: HOLDFAST is the binary that
`tools/run` would build. The ports 7400 to 7402, 7480 and 11300 to 11302 must be free, so
Bazel runs the test in a separate network.
"""

import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

from tests.api.readme.page import Page
from tests.api.readme.terminal import Terminal

# The exit code of `holdfast cluster status`.
_A_NODE_IS_MISSING = 6
# What the commands need of a clone.
_CLONED = ("tools/run", "tools/build/json_value.py", "tools/build/release_binary",
           "tools/build/system", "tools/usage.sh", "client/python", "proto")
# The programs that `tools/run` installs and builds with.
_SETUP = "#!/bin/sh\n"
_BAZEL = """#!/bin/sh
[ "$1" = info ] && echo "{clone}/bazel-bin"
exit 0
"""


def write_program(path: pathlib.Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")
    path.chmod(0o755)


def make_clone(folder: pathlib.Path, binary: pathlib.Path) -> pathlib.Path:
    """Makes a clone in which everything is installed and built."""
    clone = folder / "holdfast"
    for name in _CLONED:
        (clone / name).parent.mkdir(parents=True, exist_ok=True)
        copy = shutil.copytree if os.path.isdir(name) else shutil.copy
        copy(name, clone / name)
    write_program(clone / "tools/setup", _SETUP)
    write_program(folder / "bin/bazel", _BAZEL.format(clone=clone))
    (clone / "bazel-bin/server").mkdir(parents=True)
    for name in "holdfast", "holdfast_static":
        (clone / "bazel-bin/server" / name).symlink_to(binary)
    return clone


def offline_pip(folder: pathlib.Path) -> dict[str, str]:
    """Variables that replace PyPI with Debian's packages and our subset of google.rpc."""
    folder.mkdir()
    protos = pathlib.Path("proto/google/rpc").glob("*.proto")
    subprocess.run(["protoc", "-Iproto", f"--python_out={folder}", *protos], check=True)
    return {
        "PIP_NO_BUILD_ISOLATION": "0",  # pip inverts this one
        "PIP_NO_DEPS": "1",
        "PIP_NO_INDEX": "1",
        "PYTHONPATH": f"{folder}:/usr/lib/python3/dist-packages",
    }


def expect(text: str, printed: str) -> None:
    if text not in printed:
        raise AssertionError(f"'{text}' was not printed")


def run_examples(terminal: Terminal, page: Page) -> None:
    """Runs commands that are shown with their output."""
    for example in page.next_examples():
        printed = terminal.run(example.command)
        if not example.fits(printed):
            raise AssertionError(f"the page shows another output:\n{example.output}")


def follow_first_job(terminal: Terminal, readme: Page) -> None:
    expect("Sending hello\n", terminal.run(readme.next("sh")))


def follow_python_client(terminal: Terminal, readme: Page) -> None:
    terminal.run(readme.next("sh"))
    folder = terminal.run("pwd").strip()
    pathlib.Path(folder, "mail.py").write_text(readme.next("python"), encoding="utf-8")
    terminal.start(readme.next("sh"))
    terminal.read_until("sending to anna")
    terminal.interrupt()
    terminal.read_until("exit code 0")


def follow_concepts(terminal: Terminal) -> None:
    page = Page("docs/concepts.md")
    run_examples(terminal, page)
    assert not page.unused(), page.unused()


def kill_a_node(terminal: Terminal, pid: str) -> None:
    """docs/tutorial.md says that the first process id of `tools/run` is node 1."""
    terminal.run("export HOLDFAST_ENDPOINT=127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402")
    terminal.run(f"kill -9 {pid}")
    missing = "the cluster serves, but node 1 is missing"
    expect(missing, terminal.run("holdfast health --cluster --wait 30s"))
    expect("delayed: 1\n", terminal.run("holdfast queue get letters"))
    expect(missing, terminal.run("holdfast cluster status", exit_codes=(_A_NODE_IS_MISSING,)))


def follow_three_nodes(
    stack: contextlib.ExitStack, folder: pathlib.Path, environment: dict[str, str]
) -> None:
    """The page's machines are addresses of this one, and share its port for beanstalkd."""
    page = Page("docs/install.md")
    while "--initial-cluster" not in (block := page.next("sh")):
        pass  # The other blocks install packages.
    lines = block.replace("10.0.0.", "127.0.0.").splitlines()
    members, commands = lines[0], lines[1:]
    environment = environment | {"HOLDFAST_LISTEN_BEANSTALK": "none"}
    for number, command in enumerate(commands, 1):
        machine = folder / f"machine-{number}"
        machine.mkdir()
        terminal = stack.enter_context(Terminal(machine, environment))
        terminal.run(members)
        terminal.start(command)
    terminal = stack.enter_context(Terminal(folder, environment))
    for number in range(1, len(commands) + 1):
        terminal.run(f"holdfast health --endpoint 127.0.0.{number}:7400 --wait 30s")
    terminal.run("holdfast health --cluster")


def follow(folder: pathlib.Path, binary: pathlib.Path) -> None:
    clone = make_clone(folder, binary)
    environment = {
        "HOLDFAST_SYSTEM": "debian-12",
        "HOME": str(folder),
        "PATH": f"{folder}/bin:/usr/sbin:/usr/bin:/sbin:/bin",
        "TMPDIR": str(folder),
    }
    readme = Page("README.md")
    with contextlib.ExitStack() as stack:
        first = stack.enter_context(Terminal(clone, environment))
        # A failed start used to hide the logs and leave the other nodes running.
        expect("'many'", first.run("tools/run --shards many", exit_codes=(1,)))
        first.start(readme.next("sh"))
        nodes = first.read_until(r"kill -9 one of ([\d ]+)")[1].split()
        expect("http://127.0.0.1:7480", first.read_until("Ctrl-C").string)
        second = stack.enter_context(Terminal(clone, environment | offline_pip(folder / "pypi")))
        expect("<title>Holdfast", second.run("curl -sS http://127.0.0.1:7480"))
        follow_first_job(second, readme)
        # tests/docs/basic_api runs these, because they need downloads.
        for language in ("sh", "sh", "python"):
            readme.next(language)
        follow_python_client(second, readme)
        follow_concepts(second)
        kill_a_node(second, nodes[0])
        first.interrupt()
        first.read_until("end of the command")
        path = f"{clone}/dist/bin:{environment['PATH']}"
        follow_three_nodes(stack, folder, environment | {"PATH": path})
    assert not readme.unused(), readme.unused()


def main() -> None:
    binary = pathlib.Path(sys.argv[1]).resolve()
    with tempfile.TemporaryDirectory(prefix="holdfast-readme-") as folder:
        follow(pathlib.Path(folder), binary)
    print("every command did what its page says")


if __name__ == "__main__":
    main()
