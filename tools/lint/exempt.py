"""The files that clang-tidy leaves out exist, so that a new file never takes an old exemption."""

_LIST = "tools/lint/clang_tidy_exempt.txt"


def check(tree):
    """Returns the violations, one line each."""
    listed = [line for line in tree.text(_LIST).splitlines() if line and line[0] != "#"]
    return [f"{_LIST}: no such file: {path}; remove it, or write its new name"
            for path in listed if path not in tree.paths()]
