"""Writes the C++ source that holds the console's files: embed.py OUTPUT FILE..."""

import pathlib
import sys

ROOT = pathlib.Path("console/web")
BYTES_MAX = 355_000
CONTENT_TYPES = {".css": "text/css", ".html": "text/html", ".js": "text/javascript",
                 ".svg": "image/svg+xml"}
# Octal escapes end after three digits, unlike hexadecimal ones. "?" could start a trigraph.
ESCAPES = [chr(byte) if 32 <= byte < 127 and byte not in b'"\\?' else f"\\{byte:03o}"
           for byte in range(256)]
SOURCE = """#include "server/frontend/console/console_files.h"

std::span<const holdfast::ConsoleFile> holdfast::ConsoleFiles() {
  static constexpr ConsoleFile kFiles[] = {
%s
  };
  return kFiles;
}
"""


def initializer(file: pathlib.Path) -> str:
    """The ConsoleFile for one file."""
    name = file.relative_to(ROOT).as_posix()
    path = "/" if name == "index.html" else f"/console/{name}"
    data = file.read_bytes()
    text = "".join(ESCAPES[byte] for byte in data)
    return f'{{"{path}", "{CONTENT_TYPES[file.suffix]}; charset=utf-8", {{"{text}", {len(data)}}}}}'


def main() -> None:
    output, *files = map(pathlib.Path, sys.argv[1:])
    size = sum(file.stat().st_size for file in files)
    if size > BYTES_MAX:
        raise SystemExit(f"the console has {size} bytes, and its limit is {BYTES_MAX}")
    output.write_text(SOURCE % ",\n".join(map(initializer, sorted(files))), encoding="ascii")


if __name__ == "__main__":
    main()
