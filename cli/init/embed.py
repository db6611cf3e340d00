"""Prints the C++ source that holds the files of `holdfast init`: embed.py FILE..."""

import pathlib
import re
import sys

ROOT = pathlib.Path("cli/init/starters")
# Each marker, the file that defines its value, and how to find it there.
MARKERS = {
    "@GO_MODULE@": ("client/go/go.mod", r"(?m)^module (\S+)"),
    "@JAVA_GROUP@": ("client/java/pom.xml", r"<groupId>(.+?)<"),
    "@VERSION@": ("client/java/pom.xml", r"<version>(.+?)<"),
}
SOURCE = """#include "cli/init/starters.h"

std::span<const holdfast::StarterFile> holdfast::StarterFiles() {
  static constexpr StarterFile kFiles[] = {
%s
  };
  return kFiles;
}
"""


def initializer(file: pathlib.Path) -> str:
    """The StarterFile for one file."""
    language, _, path = file.relative_to(ROOT).as_posix().partition("/")
    text = file.read_text(encoding="utf-8")
    for marker, (source, pattern) in MARKERS.items():
        value = re.findall(pattern, pathlib.Path(source).read_text(encoding="utf-8"))[0]
        text = text.replace(marker, value)
    return f'{{"{language}", "{path}", R"starter({text})starter"}}'


if __name__ == "__main__":
    files = sorted(map(pathlib.Path, sys.argv[1:]))
    sys.stdout.buffer.write((SOURCE % ",\n".join(map(initializer, files))).encode())
