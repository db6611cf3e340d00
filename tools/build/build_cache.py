"""Sets up the build cache, by writing cache.bazelrc in the root of the repository.

The cache is in the folder HOLDFAST_CACHE, by default holdfast in the user's cache folder, and all
clones share it. HOLDFAST_CACHE=off turns it off.

Bazel does not see Debian's compilers, headers and libraries. So a digest of their versions goes
into the environment of every action, which is part of the action's key.

Usage: build_cache.py SYSTEM [--list]. With --list, it only prints the release's toolchain.
"""

import contextlib
import hashlib
import os
import pathlib
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Iterable

_ROOT = pathlib.Path(__file__).resolve().parents[2]
_BYTES_MAX = 5 << 30
_PRUNE_INTERVAL_SECONDS = 3600
# Bazel tracks the files of these packages itself (third_party/repositories.bzl).
_DECLARED_INPUTS = frozenset({"libarchive-dev", "libcurl4-openssl-dev", "libyaml-dev", "tzdata",
                              "tzdata-legacy"})
# The compilers, the linkers, and the packages of headers and static libraries. A shared library
# that the linker reads, such as libc6, always has the version of its package of headers.
_TOOLCHAIN = re.compile(r".+-dev|protobuf-compiler(-grpc)?"
                        r"|(binutils|clang|cpp|g\+\+|gcc|lld)(-\d+)?(-[\w-]+-linux-gnu)?")

# The version of each installed package, and the packages that it depends on.
Installed = dict[str, tuple[str, list[str]]]


def parse_installed(listing: str) -> Installed:
    """Reads lines of name, version and dependencies, separated by tabs."""
    rows = (line.split("\t") for line in listing.splitlines())
    return {name: (version, re.findall(r"(?:^|[,|])\s*([a-z0-9][a-z0-9+.-]*)", depends))
            for name, version, depends in rows}


def toolchain(wanted: Iterable[str], installed: Installed) -> set[str]:
    """What the compiler and the linker read of these packages and of their dependencies."""
    found: set[str] = set()
    pending = list(wanted)
    while pending:
        name = pending.pop()
        if name in installed and name not in found and _TOOLCHAIN.fullmatch(name):
            found.add(name)
            pending += installed[name][1]
    return found


def versions_digest(names: Iterable[str], installed: Installed) -> str:
    """A digest of the versions of those packages that are installed and that Bazel cannot see."""
    versions = [(name, installed[name][0])
                for name in sorted((set(names) - _DECLARED_INPUTS) & installed.keys())]
    return hashlib.sha256(repr(versions).encode()).hexdigest()[:16]


def prune(folder: pathlib.Path, bytes_max: int) -> None:
    """Deletes the least recently used files until the rest fits."""
    files = []
    for path in folder.glob("*/*/*"):
        with contextlib.suppress(FileNotFoundError):  # Another clone may be pruning too.
            status = path.stat()
            files.append((max(status.st_atime, status.st_mtime), status.st_size, path))
    kept = 0
    for _, size, path in sorted(files, reverse=True):
        kept += size
        if kept > bytes_max:
            path.unlink(missing_ok=True)


def cache_root() -> pathlib.Path:
    """The folder that all clones share. With the build cache off, it is the default one."""
    chosen = os.environ.get("HOLDFAST_CACHE")
    if not chosen or chosen == "off":
        chosen = f"{os.environ.get('XDG_CACHE_HOME') or '~/.cache'}/holdfast"
    return pathlib.Path(chosen).expanduser().absolute()


def _cache_folder() -> pathlib.Path | None:
    """Creates and prunes the cache. None: it is off, or cannot be written."""
    if os.environ.get("HOLDFAST_CACHE") == "off":
        return None
    folder = cache_root() / "build"
    stamp = folder / "pruned"
    try:
        folder.mkdir(parents=True, exist_ok=True)
        if not stamp.exists() or abs(time.time() - stamp.stat().st_mtime) > _PRUNE_INTERVAL_SECONDS:
            stamp.touch()
            prune(folder, _BYTES_MAX)
    except OSError as error:
        print(f"tools/setup: building without a cache: {error}", file=sys.stderr)
        return None
    return folder


def _rows(name: str) -> list[list[str]]:
    text = re.sub("#.*", "", (_ROOT / "tools" / name).read_text(encoding="utf-8"))
    return [line.split() for line in text.splitlines() if line.strip()]


def listed(name: str, system: str) -> list[str]:
    """The packages of a list in tools/, by their names on this system."""
    changes = [] if system == "debian-12" else _rows(f"packages-{system}.txt")
    replaced = {row[0]: row[1:] for row in changes}
    return [package for row in _rows(name) for package in replaced.get(row[0], row)]


def main(system: str = "debian-12", flag: str = "") -> None:
    """Writes the file for a system that tools/build/system names."""
    columns = r"--showformat=${Package}\t${Version}\t${Depends},${Pre-Depends}\n"
    listing = subprocess.check_output(["dpkg-query", "--show", columns], text=True)
    installed = parse_installed(listing)
    server = listed("packages.txt", system)
    if flag == "--list":
        print(*sorted(toolchain(server, installed)))
        return
    tests = server + listed("packages-tests.txt", system)
    test_tools = toolchain(tests, installed)
    release = versions_digest(toolchain(server, installed), installed)
    other_builds = versions_digest(test_tools, installed)
    lines = [
        "# Written by tools/setup.",
        f"build --action_env=HOLDFAST_PACKAGES={other_builds}",
        f"build --host_action_env=HOLDFAST_PACKAGES={other_builds}",
        "# Installing the packages of the tests does not rebuild the release.",
        f"build:opt --action_env=HOLDFAST_PACKAGES={release}",
        f"build:opt --host_action_env=HOLDFAST_PACKAGES={release}",
        "# A test's result also depends on the programs that it runs.",
        f"test --test_env=HOLDFAST_PACKAGES={versions_digest([*test_tools, *tests], installed)}",
    ]
    if folder := _cache_folder():
        lines.append("build " + shlex.quote(f"--disk_cache={folder}"))
    (_ROOT / "cache.bazelrc").write_text("\n".join(lines) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main(*sys.argv[1:])
