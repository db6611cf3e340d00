"""How many public methods a class may have. `tools/structure` lists the largest classes."""

import collections
import json
import pathlib
import re
import subprocess
import tempfile

# Private methods do not count: a limit on them would reward long functions.
METHODS_MAX = 30
# The two state machines, whose methods are their inputs and queries. They must not grow.
# HoldfastService has one method for each call of the API.
_LARGER = {"Machine": 35, "raft::Core": 35, "HoldfastService": 37}

_KINDS = {"prototype": "methods", "function": "methods", "member": "fields"}
_NOT_SHIPPED = re.compile(r"^tests/|/testing/|_(test|fuzz|bench|fixture)\.")


def is_shipped(path: str) -> bool:
    """Whether a C++ file is part of what users run."""
    return not _NOT_SHIPPED.search(path)


def count(root: pathlib.Path, paths: list[str]) -> list[tuple[int, int, str]]:
    """The public methods and all fields of every class, most methods first. Overloads are one."""
    tags = subprocess.run(["ctags", "--output-format=json", "--fields=+KZa", "--kinds-C++=+pfm",
                           "-o", "-", *paths], cwd=root, check=True, capture_output=True, text=True)
    members: dict[str, dict[str, set[str]]] = collections.defaultdict(
        lambda: collections.defaultdict(set))
    for line in tags.stdout.splitlines():
        tag = json.loads(line)
        kind = _KINDS.get(tag["kind"])
        is_macro = tag["name"].isupper()  # an annotation of Abseil's, which ctags takes for a call
        if "= delete;" in str(tag.get("pattern")):
            continue  # says that the class lacks this method
        if kind == "methods" and tag.get("access") != "public":
            continue  # also a definition outside the class, which has no access
        if kind and not is_macro and tag.get("scopeKind") in ("class", "struct"):
            members[re.sub(r"^holdfast::|__anon\w+::", "", tag["scope"])][kind].add(tag["name"])
    return sorted(((len(found["methods"]), len(found["fields"]), name)
                   for name, found in members.items()), key=lambda row: (-row[0], row[2]))


def check(tree):
    """Returns the violations, one line each."""
    paths = [path for path in tree.cpp() if is_shipped(path)]
    with tempfile.TemporaryDirectory() as folder:
        for path in paths:
            copy = pathlib.Path(folder, path)
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_text(tree.text(path), encoding="utf-8")
        classes = count(pathlib.Path(folder), paths)
    return [f"{name}: {methods} public methods; at most {limit}: split it by duty"
            for methods, _, name in classes if methods > (limit := _LARGER.get(name, METHODS_MAX))]
