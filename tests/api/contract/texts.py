"""Finds the words of a promise in the .proto files, so that texts and tests cannot drift apart."""

import pathlib
import re

FOLDER = pathlib.Path("proto/holdfast/v1")

_COMMENT = re.compile(r"^\s*//\s?(.*)$")
_SCOPE = re.compile(r"^\s*(service|message|enum|oneof)\s+(\w+)\s*\{(\s*\})?")
_ELEMENT = re.compile(r"^\s*(?:rpc\s+(\w+)\(|(?:[\w.<>, ]+\s)?(\w+)\s*=\s*\d+;)")


class Texts:
    """The comments of all .proto files, by the element that they explain.

    Elements are named as in "Enqueue" (a method), "JobSpec" (a message), "JobSpec.body" (a field),
    "JOB_STATE_READY" (a value), "Holdfast" (a service) and "job.proto" (a file).
    """

    def __init__(self, folder: pathlib.Path = FOLDER) -> None:
        self._comments: dict[str, list[tuple[str, int, str]]] = {}
        for path in sorted(folder.glob("*.proto")):
            self._read(path)

    def _read(self, path: pathlib.Path) -> None:
        scopes: list[str] = []
        comment: list[tuple[str, int, str]] = []
        for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1):
            if words := _COMMENT.match(line):
                comment.append((str(path), number, words.group(1)))
                continue
            if scope := _SCOPE.match(line):
                kind, name, empty = scope.groups()
                self._comments[f"{scopes[-1]}.{name}" if kind == "oneof" else name] = comment
                if not empty:
                    # The fields of a oneof are named as those of its message.
                    scopes.append(scopes[-1] if kind == "oneof" else name)
            elif element := _ELEMENT.match(line):
                name = element.group(1) or element.group(2)
                is_field = not element.group(1) and not name.isupper()
                self._comments[f"{scopes[-1]}.{name}" if is_field else name] = comment
            elif line.strip() == "}":
                scopes.pop()
            elif comment and not scopes and line.startswith("syntax"):
                self._comments[path.name] = comment
            elif not line.strip() and not scopes:
                continue  # The comment at the top stands apart from the first statement.
            comment = []

    def place(self, element: str, words: str) -> str:
        """FILE:LINE where the comment of the element says these words.

        Raises LookupError if there is no such element, or its comment does not say so.
        """
        if element not in self._comments:
            raise LookupError(f"no .proto file has {element}")
        comment = self._comments[element]
        text, starts = "", []
        for path, number, line in comment:
            starts.append((len(text), f"{path}:{number}"))
            text += " ".join(line.split()) + " "
        found = text.find(" ".join(words.split()))
        if found < 0:
            raise LookupError(f"the comment of {element} does not say (any more): {words}")
        return next(place for start, place in reversed(starts) if start <= found)
