#!/usr/bin/python3
"""Prints each signature that the last release documents and a checkout lacks, and exits with 1.

With --write, it records the checkout's documented signatures instead. Generated protobuf code is
left out: proto/testdata has its contract.
"""

import argparse
import collections
import json
import pathlib
import re
import sys
import tempfile
from collections.abc import Iterable, Iterator

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE))

import breaks  # noqa: E402
import builds  # noqa: E402
import documented  # noqa: E402
from readers import cli, cpp  # noqa: E402

RECORDED = HERE / "recorded"
LANGUAGES = ("python", "node", "go", "java", "spring", "cpp", "cli")
# The other headers are installed only because these include them.
CPP_HEADERS = ("channel", "client", "credentials", "duration", "endpoint_list", "enqueue_options",
               "failure_reason", "job_handle", "job_message", "job_result", "pending_handle",
               "status", "verdict", "worker", "tracing/open_telemetry")
# By header: the types in those other headers that a Worker returns or a Client takes.
CPP_TYPES = {"settlements": "SettlementCounts", "blocked_queue": "BlockedQueue",
             "client_warnings": "WarningMode"}
_OPTIONAL = re.compile(r"\w+(=|\?:)|.* = ")
_STAR = re.compile(r"\*$|\*\*?\w+:")


def read_python(interpreter: pathlib.Path) -> list[str]:
    return builds.run(interpreter, "-P", HERE / "readers/python.py").splitlines()


def read_node(package: pathlib.Path) -> list[str]:
    return builds.run("node", HERE / "readers/node.mjs", package).splitlines()


def read_go(checkout: pathlib.Path, folder: pathlib.Path) -> list[str]:
    module = checkout / "client/go"
    packages = [path for path in builds.go("list", "./...", cwd=module).split()
                if not re.search(r"/(api|cmd|internal)(/|$)", path)]
    (folder / "exports").write_text(builds.go(
        "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}", *packages, cwd=module))
    lines = builds.go("run", HERE / "readers/signatures.go", folder / "exports", *packages,
                      cwd=module).splitlines()
    usage = builds.go("run", "./cmd/holdfast-relay", "--help", cwd=module)
    return lines + [f"holdfast-relay {flag}" for flag in re.findall(r"--[a-z][a-z-]*", usage)]


def read_java(target: pathlib.Path, package: str = "io/holdfast") -> Iterator[str]:
    files = sorted((target / "classes" / package).glob("*.class"))
    text = builds.run("javap", "-protected", "-constants", *files)
    text = re.sub(r"\b(java\.(lang|util|time)|io\.holdfast(\.spring)?)\.(?=[A-Z])", "", text)
    classes = {name: (head, body) for head, name, body in re.findall(
        r"(?m)^(public [a-z ]*(?:class|interface) ([\w$]+).*) \{\n((?:  .*\n)*)\}", text)}
    for name, (head, body) in classes.items():
        if name.partition("$")[0] not in classes:
            continue
        members = [re.sub(r"^\s*(public )?(synchronized )?|;$", "", line)
                   for line in body.splitlines()]
        yield f"{name}: {head.removeprefix('public ')}"
        yield from (f"{name}: {member}" for member in members)
        if " interface " in head:
            # A further abstract method breaks the implementations.
            yield f"{name}: abstract methods: {sum('abstract ' in one for one in members)}"


def read_spring(target: pathlib.Path) -> Iterator[str]:
    yield from read_java(target, "io/holdfast/spring")
    metadata = target / "classes/META-INF/spring-configuration-metadata.json"
    for setting in json.loads(metadata.read_text(encoding="utf-8"))["properties"]:
        yield f"setting {setting['name']}: {setting['type']}"


def read_cpp(checkout: pathlib.Path) -> Iterator[str]:
    for name in CPP_HEADERS:
        header = checkout / f"client/{name}.h"
        if header.exists():
            yield f"#include client/{name}.h"
            yield from cpp.declarations(header.read_text(encoding="utf-8"))
    for name, kind in CPP_TYPES.items():
        header = checkout / f"client/{name}.h"
        if header.exists():
            lines = cpp.declarations(header.read_text(encoding="utf-8"))
            yield from (line for line in lines if re.match(f"holdfast:[: ]{kind}:", line))


def read_cli(checkout: pathlib.Path) -> Iterator[str]:
    return cli.names(*((checkout / "docs" / page).read_text(encoding="utf-8")
                       for page in ("cli.md", "reference/settings.md")))


def read(language: str, checkout: pathlib.Path, folder: pathlib.Path) -> list[str]:
    readers = {
        "python": lambda: read_python(builds.python(checkout, folder)),
        "node": lambda: read_node(builds.node(checkout, folder)),
        "go": lambda: read_go(checkout, folder),
        "java": lambda: read_java(builds.java(checkout, folder)),
        "spring": lambda: read_spring(builds.spring(checkout, folder)),
        "cpp": lambda: read_cpp(checkout),
        "cli": lambda: read_cli(checkout),
    }
    return list(readers[language]())


def _split(line: str) -> tuple[str, list[str], str]:
    """Returns the text before the first parameter list, its parameters, and the text after it."""
    parameters, depth, begin = [], 0, line.find("(")
    start = begin + 1
    for token in re.finditer(r"[-=]>|[][(){}<>,]", line[start:] if begin >= 0 else ""):
        place = begin + 1 + token.start()
        if depth == 0 and token[0] in ",)":
            parameters.append(line[start:place].strip())
            start = place + 1
            if token[0] == ")":
                return line[:begin], list(filter(None, parameters)), line[start:]
        depth += (token[0] in tuple("([{<")) - (token[0] in tuple(")]}>"))
    return line, [], ""


def accepts_the_same_calls(released: str, current: str) -> bool:
    """Whether `current` differs only by further optional parameters."""
    (head, old, tail), (new_head, new, new_tail) = _split(released), _split(current)
    # In Python, the parameters after a star have no order.
    ordered = next((n for n, one in enumerate(old) if _STAR.match(one)), len(old))
    added = collections.Counter(new) - collections.Counter(old)
    return ((head, tail, old[:ordered]) == (new_head, new_tail, new[:ordered])
            and set(old) <= set(new)
            and all(_OPTIONAL.match(one) or _STAR.match(one) for one in added))


def missing(released: Iterable[str], current: Iterable[str]) -> list[str]:
    now = set(current)
    added = now.difference(released)
    return [line for line in released
            if line not in now and not any(accepts_the_same_calls(line, new) for new in added)]


def problems(recorded: Iterable[str], current: Iterable[str], broken: set[str]) -> list[str]:
    """`broken` must be exactly the recorded lines that are missing."""
    lost = set(missing(list(recorded), current))
    return ([f"gone, and not in breaks.toml: {line}" for line in sorted(lost - broken)]
            + [f"in breaks.toml, but not gone: {line}" for line in sorted(broken - lost)])


def compare(language: str, current: Iterable[str]) -> bool:
    """Prints each problem. Returns whether there was none."""
    recorded = (RECORDED / f"{language}.txt").read_text(encoding="utf-8").splitlines()
    found = problems(recorded, current, breaks.read().signatures.get(language, set()))
    for line in found or ["the documented signatures of the last release are there"]:
        print(f"{language}: {line}", flush=True)
    return not found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--checkout", type=pathlib.Path, default=builds.ROOT)
    parser.add_argument("--only", choices=LANGUAGES, action="append")
    parser.add_argument("--write", action="store_true")
    options = parser.parse_args()
    complete = True
    for language in options.only or LANGUAGES:
        with tempfile.TemporaryDirectory(prefix="holdfast-signatures-") as folder:
            lines = read(language, options.checkout.resolve(), pathlib.Path(folder))
        if options.write:
            kept = documented.select(options.checkout, language, lines)
            text = "".join(f"{line}\n" for line in sorted(kept))
            (RECORDED / f"{language}.txt").write_text(text, encoding="utf-8")
        else:
            complete &= compare(language, lines)
    sys.exit(not complete)


if __name__ == "__main__":
    main()
