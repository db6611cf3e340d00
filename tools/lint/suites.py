"""Each runner has a row in tests/suites.toml, and the paths of each row exist.

A runner is a script in tests/ whose name has no ending. Benchmarks are not tests.
"""

from tools.lint import tree as trees
from tools.suites import table

# Runners that a suite starts through another script, which must name them.
_STARTED_BY = {"tests/compat/package/lintian": "tools/build/toolchain_tests",
               "tests/dev/arm64_build": "tests/dev/arm64"}


def _is_runner(tree: trees.Tree, path: str) -> bool:
    return (path.startswith("tests/") and not path.startswith("tests/bench/")
            and "." not in path.rpartition("/")[2] and tree.text(path).startswith("#!"))


def check(tree: trees.Tree) -> list[str]:
    """Returns the violations, one line each."""
    try:
        suites = table.parse(tree.text(table.PATH))
    except table.TableError as error:
        return [str(error)]
    paths = {*tree.paths(), *tree.folders()}
    started = {script for suite in suites for script in suite.scripts()}
    started |= {runner for runner, script in _STARTED_BY.items()
                if script in paths and runner in tree.text(script)}
    problems = [f"{path}: nothing runs this script; add a row to {table.PATH}"
                for path in tree.paths() if _is_runner(tree, path) and path not in started]
    return problems + [f"{table.PATH}: {suite.name}: there is no {path}" for suite in suites
                       for path in (*suite.scripts(), *suite.covers) if path not in paths]
