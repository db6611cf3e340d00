"""How long a file, a function and a line may be."""

import re

from tools.lint import cpp

FILE_LINES_MAX = 800
# A released message cannot leave its file, because generated Python modules are named after files.
# Job contains Step, which contains other messages of job.proto, so Step cannot leave either.
_LONGER_FILES = {"proto/holdfast/v1/holdfast.proto": 960, "proto/holdfast/v1/job.proto": 1035}
# Client is one class, and most of it is signatures and docstrings.
_LONGER_FILES["client/python/holdfast_queue/_client/_client.py"] = 2000
FUNCTION_LINES_MAX = 70
LINE_COLUMNS_MAX = 100

# A word that cannot be broken, such as an address or a mangled name, may stand out.
_UNBREAKABLE = re.compile(r"\S{60}")

_CODE = (".cc", ".h", ".proto", ".py", ".bzl", "BUILD", "BUILD.bazel")


def check(tree):
    """Returns the violations, one line each."""
    problems = []
    for path in tree.paths(*_CODE):
        lines = tree.lines(path)
        if len(lines) > (lines_max := _LONGER_FILES.get(path, FILE_LINES_MAX)):
            problems.append(f"{path}: {len(lines)} lines; at most {lines_max}")
        for number, line in enumerate(lines, 1):
            if len(line) > LINE_COLUMNS_MAX and not _UNBREAKABLE.search(line):
                problems.append(
                    f"{path}:{number}: {len(line)} columns; at most {LINE_COLUMNS_MAX}")
    for path in tree.cpp():
        for first, last in cpp.functions(tree.text(path)):
            if last - first + 1 > FUNCTION_LINES_MAX:
                problems.append(f"{path}:{first}: a function of {last - first + 1} lines; "
                                f"at most {FUNCTION_LINES_MAX}")
    return problems
