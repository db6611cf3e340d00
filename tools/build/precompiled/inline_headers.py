"""Replaces each include of one of our headers with its text: inline_headers.py OUTPUT LIST ROOT...

Clang records the absolute path of every file in a precompiled header, and a path into Bazel's
sandbox is gone by the next action. So our own headers must reach it as one text. LIST is the file
to start from, and each ROOT is a folder that includes are relative to.
"""

import pathlib
import re
import sys

_INCLUDE = re.compile(r'#include "(.+?)"')


def inline(name: str, path: pathlib.Path, roots: list[pathlib.Path],
           seen: set[pathlib.Path]) -> list[str]:
    """The lines of a file and of the headers that are not yet `seen`, with their true positions."""
    seen.add(path)
    lines = [f'#line 1 "{name}"']
    for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1):
        include = _INCLUDE.match(line)
        found = [root / include[1] for root in roots if include and (root / include[1]).is_file()]
        if not include or not found:
            lines.append(line)
        elif found[0] in seen:
            lines.append("")
        else:
            lines += inline(include[1], found[0], roots, seen)
            lines.append(f'#line {number + 1} "{name}"')
    return lines


def main() -> None:
    """Writes the output."""
    output, start, *roots = map(pathlib.Path, sys.argv[1:])
    output.write_text("\n".join(inline(str(start), start, roots, set())) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
