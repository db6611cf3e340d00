"""Lists what differs from a commit, one item on each line: changed.py packages|tests REV.

packages   a target pattern for each package with a changed C++ file or BUILD file
tests      the small tests of those packages, the larger tests that they name in `end_to_end`, the
           changed C++ tests, and the tests that read any other changed file

Run it in the root of the repository.
"""

import pathlib
import subprocess
import sys

_BUILD_FILES = ("BUILD", "BUILD.bazel")
_CPP = (".cc", ".h", ".proto")
# Bazel's exit status after --keep_going, if some of the files belong to no rule.
_PARTIAL = 3


def _git(*arguments: str) -> list[str]:
    return subprocess.check_output(["git", *arguments], text=True).split("\0")[:-1]


def changed_files(revision: str) -> list[str]:
    """The files that differ from the commit, including deleted ones and untracked ones."""
    if subprocess.run(["git", "rev-parse", "--quiet", "--verify", "--end-of-options",
                       revision + "^{commit}"], stdout=subprocess.DEVNULL, check=False).returncode:
        raise SystemExit(f"there is no commit named '{revision}'")
    return sorted({*_git("diff", "-z", "--name-only", "--no-renames", revision, "--"),
                   *_git("ls-files", "-z", "--others", "--exclude-standard")})


def package_of(file: str) -> str:
    """The nearest folder with a BUILD file. Empty: the root."""
    folder = next(folder for folder in pathlib.Path(file).parents
                  if not folder.parts or any((folder / name).is_file() for name in _BUILD_FILES))
    return "/".join(folder.parts)


def _label(file: str) -> str:
    package = package_of(file)
    return f"//{package}:{pathlib.Path(file).relative_to(package)}"


def changed_packages(files: list[str]) -> list[str]:
    """A pattern for the rules of each package whose C++ or whose rules have changed."""
    return sorted({f"//{package_of(file)}:all" for file in files
                   if file.endswith(_CPP) or pathlib.Path(file).name in _BUILD_FILES})


def tests_query(files: list[str]) -> str:
    """A Bazel query for the tests of these files."""
    def labels(names: list[str]) -> str:
        return "set(" + " ".join(f'"{name}"' for name in names if '"' not in name) + ")"

    present = [file for file in files if pathlib.Path(file).is_file()]
    tests = [file for file in present if file.endswith(("_test.cc", "_fuzz.cc"))]
    product = labels(changed_packages([file for file in files if file not in tests]))
    # Data reaches a test directly or through a filegroup.
    data = labels([_label(file) for file in present if not file.endswith((".cc", ".h"))])
    readers = f"rdeps(//..., {data} + kind(filegroup, rdeps(//..., {data}, 1)), 1)"
    found = " + ".join([
        f"attr(size, small, kind('_test rule', {product}))",
        f"tests(filter(':end_to_end$', {product}))",
        labels([_label(file).removesuffix(".cc") for file in tests]),
        readers,
    ])
    return f"let found = kind('_test rule', {found}) in $found - attr(tags, manual, $found)"


def changed_tests(files: list[str]) -> list[str]:
    """The labels of the tests of these files."""
    query = subprocess.run(["bazel", "query", "--keep_going", tests_query(files)], text=True,
                           capture_output=True, check=False)
    # A file without a rule is harmless, but a broken BUILD file could hide tests.
    errors = [line for line in query.stderr.splitlines()
              if line.startswith("ERROR") and "no such target" not in line]
    if errors or query.returncode not in (0, _PARTIAL):
        raise SystemExit(query.stderr)
    return query.stdout.split()


def main() -> None:
    """Prints the list."""
    kind, revision = sys.argv[1:]
    files = changed_files(revision)
    if kind == "packages":
        items = changed_packages(files)
    else:
        items = changed_tests(files) if files else []
    for item in items:
        print(item)


if __name__ == "__main__":
    main()
