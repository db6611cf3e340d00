"""The files of the repository, as the lint rules see them."""

import os
import pathlib

# What is not ours: version control (a file in a worktree), Bazel's links, a server's data, the
# packages of npm and PyPI, and what Python's tools leave behind.
_SKIPPED = (".git", "holdfast-data", "node_modules", "__pycache__", ".mypy_cache", ".ruff_cache")
_SKIPPED_PATHS = ("client/node/dist", "client/node/src/generated", "client/python/build",
                  "client/python/dist", "client/java/target", "client/spring/target",
                  "client/spring/tests/target", "dist", "tests/clients/spring_example/target",
                  "tests/pypi/installed", ".cache", "holdfast-cluster")
# Settings for one machine.
_SKIPPED_FILES = ("cache.bazelrc", "compile_commands.json", "user.bazelrc")


class Tree:
    """Text files by path from the repository's root, with forward slashes."""

    def __init__(self, files):
        """`files` maps paths to texts."""
        self._files = dict(files)
        self._folders = set()
        for path in self._files:
            while path := path.rpartition("/")[0]:
                self._folders.add(path)

    @classmethod
    def read(cls, root):
        """Reads every text file under `root` that is ours."""
        files = {}
        for folder, subfolders, names in os.walk(root):
            subfolders[:] = sorted(
                name for name in subfolders
                if name not in _SKIPPED and not name.startswith("bazel-")
                and not name.endswith(".egg-info")
                and pathlib.Path(folder, name).relative_to(root).as_posix() not in _SKIPPED_PATHS)
            for name in sorted(names):
                path = pathlib.Path(folder, name)
                if name in _SKIPPED + _SKIPPED_FILES or name.startswith("bazel-"):
                    continue
                if path.is_symlink() or not path.is_file():
                    continue
                try:
                    text = path.read_text(encoding="utf-8")
                except UnicodeDecodeError:
                    text = ""  # A binary file. Documents may link to it.
                files[path.relative_to(root).as_posix()] = text
        return cls(files)

    def paths(self, *endings):
        """All paths in order, or those with one of the endings."""
        return [path for path in sorted(self._files) if not endings or path.endswith(endings)]

    def cpp(self):
        """The paths of the C++ files."""
        return self.paths(".cc", ".h")

    def has(self, path):
        """Whether there is such a file or folder."""
        return path in self._files or path.rstrip("/") in self._folders

    def text(self, path):
        return self._files[path]

    def lines(self, path):
        return self._files[path].splitlines()

    def folders(self):
        """Every folder that holds a file, at any depth; the root is not among them."""
        return sorted(self._folders)


def is_test_code(path):
    """Whether a file is part of tests or benchmarks only, by its name or folder."""
    stem = path.rpartition("/")[2].rpartition(".")[0]
    if stem.endswith(("_test", "_fuzz", "_bench", "_fixture")):
        return True
    return path.startswith("tests/") or "/testing/" in path
