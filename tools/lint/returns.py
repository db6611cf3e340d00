"""Undelivered jobs go back through a HandOut. No other code of the server builds that command."""

import re

from tools.lint import tree as trees

_BUILDS = re.compile(r"\bReturnUndeliveredCommand\b\s*(?:[{(]|\w+\s*[;={(])"
                     r"|\bemplace<\s*ReturnUndeliveredCommand\b")
_MAY_BUILD = ("server/engine/hand_out.cc", "server/engine/codec/")
_ASKS = re.compile(r"\bReturnCommand\b")


def check(tree: trees.Tree) -> list[str]:
    """Returns the violations, one line each."""
    problems = []
    for path in tree.cpp():
        if not path.startswith("server/") or trees.is_test_code(path):
            continue
        for number, line in enumerate(tree.lines(path), 1):
            code = line.partition("//")[0]
            builds = _BUILDS.search(code) and not path.startswith(_MAY_BUILD)
            if builds or (_ASKS.search(code) and not path.startswith("server/engine/")):
                problems.append(f"{path}:{number}: gives jobs back by itself: "
                                "use a HandOut (server/engine/hand_out.h)")
    return problems
