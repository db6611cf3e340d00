"""Adds the packages that do not depend on the architecture to a folder.

    python3 -m tools.packaging.languages FOLDER VERSION

Run tools/package for each architecture first. Build tools come from PyPI, npm and Maven Central.
"""

import argparse
import json
import pathlib
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from functools import partial

from tools.packaging import layout, npm, versions, wheel

_BUILD_TIMEOUT_S = 1800
# Leftovers of earlier builds would end up in the packages.
_BUILT = shutil.ignore_patterns(
    ".*_cache", "__pycache__", "*.egg-info", "*.tgz", "build", "dist", "generated", "node_modules",
    "target")
# In one build, the starter gets this library, and not one from the machine's Maven repository.
_BOTH_MODULES = """<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>example.holdfast</groupId><artifactId>all</artifactId><version>0</version>
  <packaging>pom</packaging>
  <modules><module>java</module><module>spring</module></modules>
</project>
"""


def _run(folder: pathlib.Path, *command: str | pathlib.Path) -> None:
    subprocess.run(command, cwd=folder, check=True, stdin=subprocess.DEVNULL, stdout=sys.stderr,
                   timeout=_BUILD_TIMEOUT_S)


def _build(folders: list[str], pack: Callable[[pathlib.Path, pathlib.Path], None],
           out: pathlib.Path) -> list[pathlib.Path]:
    """Copies the folders, runs `pack(first_copy, built)`, and returns the files that it built."""
    with tempfile.TemporaryDirectory(prefix="holdfast-libraries-") as scratch:
        root = pathlib.Path(scratch)
        for part in (*folders, "proto"):
            shutil.copytree(layout.ROOT / part, root / part, ignore=_BUILT)
        (built := root / "built").mkdir()
        pack(root / folders[0], built)
        for package in (packages := sorted(built.iterdir())):
            layout.put(out / package.name, package.read_bytes())
    return [out / package.name for package in packages]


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


def _pack_java(sources: pathlib.Path, built: pathlib.Path) -> None:
    clients = sources.parent
    (clients / "pom.xml").write_text(_BOTH_MODULES, encoding="utf-8")
    _run(clients, "mvn", "-q", "-B", "-Prelease", "package")
    for module, name in {"java": "client", "spring": "spring-boot-starter"}.items():
        stem = f"holdfast-{name}-{_library_version()}"
        shutil.copy(clients / module / "pom.xml", built / f"{stem}.pom")
        for suffix in ("", "-sources", "-javadoc"):
            shutil.copy(clients / module / f"target/{stem}{suffix}.jar", built)


def _library_version() -> str:
    return str(json.loads((layout.ROOT / "client/node/package.json").read_bytes())["version"])


def _build_go(out: pathlib.Path) -> list[pathlib.Path]:
    """Packs the last commit, so it needs a clone."""
    version = _library_version()
    package = out.absolute() / f"holdfast-go-{version}.tar.gz"
    with tempfile.TemporaryDirectory(prefix="holdfast-libraries-") as scratch:
        root = pathlib.Path(scratch)
        _run(root, layout.ROOT / "client/go/scripts/package", f"v{version}", "goproxy")
        _run(root, "tar", "-czf", package, "--owner=0", "--group=0", "goproxy")
    return [package]


# Each writes a library's packages into a folder, and returns them.
LIBRARIES: dict[str, Callable[[pathlib.Path], list[pathlib.Path]]] = {
    "Python": partial(_build, ["client/python"], _pack_python),
    "Node.js": partial(_build, ["client/node"], _pack_node),
    "Go": _build_go,
    "Java": partial(_build, ["client/java", "client/spring", "client/go/outbox"], _pack_java),
}


def build_python_library(out: pathlib.Path) -> pathlib.Path:
    """Builds the wheel holdfast-queue."""
    return LIBRARIES["Python"](out)[0]


def complete(out: pathlib.Path, *, version: str) -> list[pathlib.Path]:
    """Writes and returns the npm package for all architectures, pip's notice, and the libraries.

    Raises ValueError if `out` has no npm package of that version, and SubprocessError or OSError
    if a library does not build.
    """
    parts = sorted(out.glob(f"{npm.FILE_STEM}-{versions.for_npm(version)}-linux-*.tgz"))
    return [npm.merge(parts, out, version=version), wheel.build_notice(out, version=version),
            *(file for build in LIBRARIES.values() for file in build(out))]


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
