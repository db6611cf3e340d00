"""The npm package holdfast-server.

    package.json
    bin/COMMAND           a launcher that picks the program for this machine
    linux-CPU/COMMAND     the programs, for one architecture or for both

It has no dependencies and no install scripts, so it installs from a file without a registry.
"""

import json
import pathlib
import string
import tarfile
from collections.abc import Iterable

from tools.packaging import notices, server_package, versions

# Without the prefix, `pip install --find-links` takes the file for a source package of the wheel.
FILE_STEM = f"npm-{server_package.NAME}"
_CPUS = {"amd64": "x64", "arm64": "arm64"}
# On macOS the package installs, so that a team can share one package.json, and the launcher
# explains. Windows cannot run the launcher. There, npm rejects the package and prints this list.
_SYSTEMS = ["!win32", "!on-windows-use-wsl-or-the-container"]

# The shell replaces itself with the program, which Node cannot do before version 22. A parent
# that forwards signals would deliver Ctrl-C twice, and SIGKILL would leave the server running.
_LAUNCHER = string.Template("""#!/bin/sh
# Replaces this process with the program for this machine.
locate() {
  PATH=$$PATH:/usr/bin:/bin
  system=$$(uname -sm)
  case $$system in
    "Linux x86_64") cpu=x64 ;;
    "Linux aarch64") cpu=arm64 ;;
    *)
      echo "$command: cannot run on $$system. $elsewhere" >&2
      return 1
      ;;
  esac
  launcher=$$(readlink -f -- "$$0") || return 1
  case $$launcher in
    # A copy of node_modules that follows links has the launcher itself in .bin.
    */.bin/$command) package=$${launcher%/.bin/*}/$name ;;
    *) package=$${launcher%/*/*} ;;
  esac
  set -- "$$package"/linux-*/$command
  if [ ! -f "$$1" ]; then
    echo "$command: found no program in $$package. This launcher needs the rest of the" \\
      "package $name: link to it instead of copying it, or install the package again." >&2
    return 1
  fi
  program=$$package/linux-$$cpu/$command
  if [ ! -f "$$program" ]; then
    echo "$command: this package has no program for $$system." \\
      "Install $stem-$version-linux-$$cpu.tgz instead." >&2
    return 1
  fi
  printf '%s\\n' "$$program"
}
_holdfast_program=$$(locate) || exit
exec "$$_holdfast_program" "$$@"
""")


def _write(
    package: pathlib.Path, programs: dict[str, bytes], version: str, licences: bytes
) -> None:
    """`programs` has the content of each linux-CPU/COMMAND."""
    commands = sorted({name.partition("/")[2] for name in programs})
    manifest = {
        "name": server_package.NAME,
        "version": version,
        "description": server_package.SUMMARY,
        "license": "UNLICENSED",
        "os": _SYSTEMS,
        "bin": {command: f"bin/{command}" for command in commands},
    }
    files = {
        "package.json": (json.dumps(manifest, indent=2).encode() + b"\n", 0o644),
        "README.md": (server_package.README.encode(), 0o644),
        notices.NAME: (licences, 0o644),
    }
    for command in commands:
        launcher = _LAUNCHER.substitute(
            command=command, name=server_package.NAME, stem=FILE_STEM, version=version,
            elsewhere=server_package.ELSEWHERE)
        files[f"bin/{command}"] = (launcher.encode(), 0o755)
    files |= {name: (content, 0o755) for name, content in programs.items()}
    server_package.write_tar(package, "package", files)


def build(
    binary: pathlib.Path, relay: pathlib.Path | None, out: pathlib.Path, *, version: str, arch: str,
    licences: bytes = b"",
) -> list[pathlib.Path]:
    """Writes the package for `arch` into `out`, and returns it. `licences` is the notices file.

    Raises ValueError for a program of another architecture.
    """
    programs = server_package.programs(binary, relay, arch)
    version, folder = versions.for_npm(version), f"linux-{_CPUS[arch]}"
    package = out / f"{FILE_STEM}-{version}-{folder}.tgz"
    contents = {f"{folder}/{name}": file.read_bytes() for name, file in programs.items()}
    _write(package, contents, version, licences)
    return [package]


def merge(packages: Iterable[pathlib.Path], out: pathlib.Path, *, version: str) -> pathlib.Path:
    """Writes one package with the programs of all `packages`, for teams with mixed machines."""
    files = {}
    for package in packages:
        with tarfile.open(package) as tar:
            for entry in tar:
                if file := tar.extractfile(entry):
                    files[entry.name.removeprefix("package/")] = file.read()
    programs = {name: content for name, content in files.items() if name.startswith("linux-")}
    if not programs:
        raise ValueError(f"found no npm package of the server {version}; run tools/package first")
    version = versions.for_npm(version)
    merged = out / f"{FILE_STEM}-{version}.tgz"
    # Both architectures link the same libraries.
    _write(merged, programs, version, files[notices.NAME])
    return merged
