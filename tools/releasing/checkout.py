"""The checkout that is released, and the conditions that no flag can skip."""

import dataclasses
import os
import pathlib
import re
import shlex
import subprocess
import sys

from tools.lint import versions

ROOT = pathlib.Path(__file__).absolute().parent.parent.parent
_COMMAND_TIMEOUT_S = 12 * 3600

# The commit of each earlier release, and the version that it reports. The newest is last.
RELEASED = {"1b7bee64": "0.1.0", "6c0bdf0d": "0.1.0", "c56b3f28": "0.2.0", "93b7406d": "0.3.0",
            "12edf0c5": "0.4.0", "77bc0dfb": "0.5.0"}


class ReleaseError(Exception):
    """A reason why there is no release."""


@dataclasses.dataclass(frozen=True)
class Checkout:
    """A clean checkout whose version is new, is the same everywhere, and is in the changelog."""

    commit: str
    commit_time_s: int
    version: str
    changes: str  # The body of the version's section in the changelog.

    def run(self, *command: str | pathlib.Path, **variables: str) -> None:
        """Runs a command in the checkout. Its output goes to standard error."""
        text = shlex.join(map(str, command))
        print(f"=== tools/release: {text}", file=sys.stderr, flush=True)
        # An inherited HOLDFAST_BIN would make some tests check another binary.
        inherited = {name: value for name, value in os.environ.items() if name != "HOLDFAST_BIN"}
        status = subprocess.call(command, cwd=ROOT, env=inherited | variables, stdout=sys.stderr,
                                 stdin=subprocess.DEVNULL, timeout=_COMMAND_TIMEOUT_S)
        if status != 0:
            raise ReleaseError(f"`{text}` failed with status {status}")

    def require_unchanged(self) -> None:
        """Fails if a commit or an edit has happened since `read`."""
        if _clean_commit() != self.commit:
            raise ReleaseError(f"the checkout is no longer at commit {self.commit}")


def _git(*arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], cwd=ROOT, text=True, timeout=600).rstrip()


def _clean_commit() -> str:
    if changed := _git("status", "--porcelain", "--untracked-files=normal"):
        raise ReleaseError(f"commit or remove these changes first:\n{changed}")
    return _git("rev-parse", "HEAD")


def _numbers(version: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", version)[:3]]


def read() -> Checkout:
    """Reads the checkout. Raises ReleaseError if it cannot be released."""
    commit = _clean_commit()
    paths = {versions.HOME, *(path for path, _ in versions.COPIES)}
    files = {path: (ROOT / path).read_text(encoding="utf-8") for path in paths}
    if problems := versions.differences(files):
        raise ReleaseError("\n".join(["the versions differ:", *problems]))
    version = versions.version_in(files[versions.HOME])
    *_, newest = RELEASED.values()
    if _numbers(version) <= _numbers(newest):
        raise ReleaseError(f"{newest} is already released: raise the version in {versions.HOME}")
    section = re.search(rf"(?ms)^## {re.escape(version)}\n(.*?)(?=^## |\Z)", files["CHANGELOG.md"])
    if not section or "\n- " not in section[0]:
        raise ReleaseError(f"CHANGELOG.md has no entries under the heading `## {version}`")
    return Checkout(commit, int(_git("log", "-1", "--format=%ct")), version, section[1].strip())
