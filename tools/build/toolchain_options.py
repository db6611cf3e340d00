"""Prints the lines that adapt .bazelrc to this system and its Bazel. tools/setup saves them.

Arguments: the output of tools/build/system, and that of `bazel --version`.
"""

import pathlib
import platform
import sys

_IMPORT = "import %workspace%/tools/build/{}.bazelrc"
_HOST_FOLDER = "bazel-out/host/"
# The plugin needs Debian 12's clang, so it cannot be in .bazelrc.
_PLUGIN = "-fplugin={}bin/tools/lint/clang_tidy_plugin.so"
# tools/test compiles the fuzz targets only with asan.
_TIDY = ("build:clang --define=tidy=on --copt={}",
         "build:asan --define=tidy=on --per_file_copt=_fuzz.cc@{}")
# The flags of third_party/arm64.BUILD that are not the defaults of Debian's compilers. Replicas
# must compute the same results as those on x86-64.
_ARM64 = ("build --copt=-fsigned-char --copt=-ffp-contract=off --copt=-Wno-psabi",
          "build --linkopt=-Wl,-z,max-page-size=65536",
          # Clang rejects a precompiled header that was made with another kind of char.
          "build:precompiled --copt=-funsigned-char")


def options(system: str, bazel_version: str, machine: str, bazelrc: str) -> list[str]:
    """The lines to add to `bazelrc`."""
    lines = [] if system == "debian-12" else [_IMPORT.format(system)]
    if machine == "aarch64":
        lines += _ARM64
    folder = _HOST_FOLDER
    if bazel_version.startswith("bazel 7."):
        lines.append(_IMPORT.format("bazel7"))
        # The precompiled headers are in another folder. Clang uses the last -include-pch.
        folder = f"bazel-out/{'k8' if machine == 'x86_64' else machine}-opt-exec/"
        lines += [line.replace(_HOST_FOLDER, folder)
                  for line in bazelrc.splitlines() if _HOST_FOLDER in line]
    if system == "debian-12":
        lines += [line.format(_PLUGIN.format(folder)) for line in _TIDY]
    return lines


def main() -> None:
    """Prints the lines."""
    bazelrc = (pathlib.Path(__file__).resolve().parents[2] / ".bazelrc").read_text("utf-8")
    print("# Written by tools/setup.",
          *options(sys.argv[1], sys.argv[2], platform.machine(), bazelrc), sep="\n")


if __name__ == "__main__":
    main()
