"""Adds the Python and npm packages that do not depend on the architecture to a folder.

    python3 -m tools.packaging.languages FOLDER VERSION

Run tools/package for each architecture first. The libraries' build tools come from PyPI and npm.
"""

import argparse
import pathlib
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable

from tools.packaging import layout, npm, versions, wheel

_BUILD_TIMEOUT_S = 1800
# Leftovers of earlier builds would end up in the packages.
_BUILT = shutil.ignore_patterns(
    ".*_cache", "__pycache__", "*.egg-info", "*.tgz", "build", "dist", "generated", "node_modules")


def _run(folder: pathlib.Path, *command: str | pathlib.Path) -> None:
    subprocess.run(command, cwd=folder, check=True, stdin=subprocess.DEVNULL, stdout=sys.stderr,
                   timeout=_BUILD_TIMEOUT_S)


def _build(folder: str, pack: Callable[[pathlib.Path, pathlib.Path], None],
           out: pathlib.Path) -> pathlib.Path:
    """Runs `pack(sources, built)` in a copy of a library's sources, and returns its one file."""
    with tempfile.TemporaryDirectory(prefix="holdfast-libraries-") as scratch:
        root = pathlib.Path(scratch)
        for part in (folder, "proto"):
            shutil.copytree(layout.ROOT / part, root / part, ignore=_BUILT)
        (built := root / "built").mkdir()
        pack(root / folder, built)
        (package,) = built.iterdir()
        layout.put(out / package.name, package.read_bytes())
    return out / package.name


def _pack_python(sources: pathlib.Path, built: pathlib.Path) -> None:
    root = built.parent
    _run(root, sys.executable, "-m", "venv", "venv")
    _run(root, root / "venv/bin/pip", "wheel", "--quiet", "--disable-pip-version-check",
         "--no-deps", "--wheel-dir", built, sources)


def _pack_node(sources: pathlib.Path, built: pathlib.Path) -> None:
    _run(sources, "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund")
    # Not left to `npm pack`, which skips the build if the user's settings forbid scripts.
    _run(sources, "node", "build.mjs")
    _run(sources, "npm", "pack", "--ignore-scripts", "--silent", "--pack-destination", built)


def build_python_library(out: pathlib.Path) -> pathlib.Path:
    """Builds the wheel holdfast-queue."""
    return _build("client/python", _pack_python, out)


def build_libraries(out: pathlib.Path) -> list[pathlib.Path]:
    """Builds the npm package holdfast and the wheel holdfast-queue."""
    return [_build("client/node", _pack_node, out), build_python_library(out)]


def complete(out: pathlib.Path, *, version: str) -> list[pathlib.Path]:
    """Writes and returns the npm package for all architectures, pip's notice, and the libraries.

    Raises ValueError if `out` has no npm package of that version, and SubprocessError or OSError
    if a library does not build.
    """
    parts = sorted(out.glob(f"{npm.FILE_STEM}-{versions.for_npm(version)}-linux-*.tgz"))
    return [npm.merge(parts, out, version=version), wheel.build_notice(out, version=version),
            *build_libraries(out)]


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("folder", type=pathlib.Path)
    parser.add_argument("version")
    options = parser.parse_args()
    try:
        print(*complete(options.folder, version=options.version), sep="\n")
    except (OSError, ValueError, subprocess.SubprocessError) as error:
        sys.exit(f"could not complete {options.folder}: {error}")


if __name__ == "__main__":
    main()
