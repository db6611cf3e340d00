"""Prints the lines that adapt .bazelrc to this system and its Bazel. tools/setup saves them.

Arguments: the output of tools/build/system, and that of `bazel --version`.
"""

import pathlib
import platform
import sys

_IMPORT = "import %workspace%/tools/build/{}.bazelrc"
_HOST_FOLDER = "bazel-out/host/"


def options(system: str, bazel_version: str, machine: str, bazelrc: str) -> list[str]:
    """The lines to add to `bazelrc`. Debian 12 with its own Bazel needs none."""
    lines = [] if system == "debian-12" else [_IMPORT.format(system)]
    if bazel_version.startswith("bazel 7."):
        lines.append(_IMPORT.format("bazel7"))
        # The precompiled headers are in another folder. Clang uses the last -include-pch.
        cpu = "k8" if machine == "x86_64" else machine
        lines += [line.replace(_HOST_FOLDER, f"bazel-out/{cpu}-opt-exec/")
                  for line in bazelrc.splitlines() if _HOST_FOLDER in line]
    return lines


def main() -> None:
    """Prints the lines."""
    bazelrc = (pathlib.Path(__file__).resolve().parents[2] / ".bazelrc").read_text("utf-8")
    print("# Written by tools/setup.",
          *options(sys.argv[1], sys.argv[2], platform.machine(), bazelrc), sep="\n")


if __name__ == "__main__":
    main()
