"""A clone works on macOS and Windows, whose file systems ignore case.

No two paths differ only in case. No name differs only in case from a folder that a tool creates
beside it, or from a file that Bazel looks for.
"""

import collections
import posixpath
from collections.abc import Iterator

from tools.lint import tree as trees

# By the file that marks a project: the folders that its tools create beside it.
_CREATED = {
    "pyproject.toml": ("build", "dist"),
    "setup.cfg": ("build", "dist"),
    "setup.py": ("build", "dist"),
    "package.json": ("dist", "node_modules"),
    "binding.gyp": ("build",),
    "pom.xml": ("target",),
    "build.gradle": ("build",),
    "build.gradle.kts": ("build",),
    "Cargo.toml": ("target",),
    "CMakeLists.txt": ("build",),
    "meson.build": ("build",),
}
# Bazel ignores a folder with one of these names, but it would read a file.
_READ_BY_BAZEL = {name.casefold(): name
                  for name in ("BUILD", "BUILD.bazel", "WORKSPACE", "WORKSPACE.bazel")}


def _file_problems(path: str, spellings: dict[str, list[str]]) -> Iterator[str]:
    folder, name = posixpath.split(path)
    if (read := _READ_BY_BAZEL.get(name.casefold(), name)) != name:
        yield f"{path}: Bazel reads this file as {read} where case is ignored; rename it"
    for created in _CREATED.get(name, ()):
        for other in spellings.get(posixpath.join(folder, created).casefold(), ()):
            if (taken := posixpath.basename(other)) != created:
                advice = "name it BUILD.bazel" if taken == "BUILD" else "rename it"
                yield (f"{other}: the tools of {name} cannot create {created}/ beside it where "
                       f"case is ignored; {advice}")


def check(tree: trees.Tree) -> list[str]:
    """Returns the violations, one line each."""
    spellings: dict[str, list[str]] = collections.defaultdict(list)
    for path in sorted([*tree.paths(), *tree.folders()]):
        spellings[path.casefold()].append(path)
    problems = [f"{first}: differs only in case from {', '.join(others)}; rename one"
                for first, *others in spellings.values() if others]
    return problems + [one for path in tree.paths() for one in _file_problems(path, spellings)]
