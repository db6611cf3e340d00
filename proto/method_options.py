"""Reads the options of the API's methods from the .proto files.

The last line of each method's comment holds its options:

    // Options: permission=inspect queue_field=next.queue read_only
    rpc Peek(PeekRequest) returns (PeekResponse);

They are comments because protobuf's custom options would add imports to the files. Users' protoc
commands name single files, and protobufjs does not bundle descriptor.proto.

The server's build runs this module, so it uses only Python's standard library.
"""

import dataclasses
import pathlib
import re
from collections.abc import Iterable

PERMISSIONS = (
    "enqueue", "work", "inspect", "manage", "monitor", "backup", "admin",
    "any",  # Every identity may call it, and the handler filters the answer.
    "node",  # Only nodes of the cluster may call it.
)
FLAGS = (
    "read_only",  # It changes nothing, so HTTP allows GET and a client may always retry it.
    "post_only",  # HTTP does not allow GET, although it is read-only.
    "may_wait",  # Revoking the caller's token ends a waiting call.
    "work_stream",  # It counts against the caller's limit of waiting workers.
    "also_enqueues",  # It also needs the permission `enqueue` for its queue.
    "unaudited",  # It is a further step of an audited action.
    "audit_anonymous",  # It is audited for anonymous callers, too.
)
# The last line of a comment, after protoc has removed the slashes.
OPTIONS_LINE = re.compile(r"\n? ?Options:.*$")

_COMMENT = re.compile(r"//[^\n]*|/\*.*?\*/|\"(?:\\.|[^\"\\])*\"", re.DOTALL)
_TYPE = r"\(\s*(stream\s+)?([\w.]+)\s*\)"
_METHOD = re.compile(rf"\brpc\s+(\w+)\s*{_TYPE}\s*returns\s*{_TYPE}")


class OptionsError(Exception):
    """A method's options are missing or wrong. The message names the file and the line."""


@dataclasses.dataclass(frozen=True)
class Method:
    """One RPC and its options."""

    service: str  # with its package
    name: str
    request: str  # the type, as the file spells it
    is_stream: bool
    permission: str
    queue_field: str  # the request's field that names queues, with dots if nested; may be empty
    flags: frozenset[str]

    @property
    def path(self) -> str:
        """The path of gRPC, such as /holdfast.v1.Holdfast/Peek."""
        return f"/{self.service}/{self.name}"

    @property
    def allows_get(self) -> bool:
        """Whether the JSON API accepts GET as well as POST."""
        return "read_only" in self.flags and "post_only" not in self.flags


def _parse_options(line: str) -> tuple[str, str, frozenset[str]]:
    """Returns the permission, the queue field and the flags, or raises ValueError."""
    found = re.fullmatch(r"\s*//\s*Options:(.*)", line)
    values: dict[str, str] = {}
    for word in found[1].split() if found else []:
        name, _, value = word.partition("=")
        if word not in FLAGS and not re.fullmatch(r"(permission|queue_field)=\w+(\.\w+)*", word):
            raise ValueError(f"has the unknown option '{word}'; the options are permission=NAME, "
                             f"queue_field=FIELD, {', '.join(FLAGS)}")
        if name in values:
            raise ValueError(f"has the option {name} twice")
        values[name] = value
    permission = values.pop("permission", "")
    if permission not in PERMISSIONS:
        raise ValueError("needs a permission; end its comment with '// Options: permission=NAME', "
                         f"where NAME is one of {', '.join(PERMISSIONS)}")
    return permission, values.pop("queue_field", ""), frozenset(values)


def parse_methods(text: str, file_name: str) -> list[Method]:
    """Returns the methods of a file that protoc accepts. Raises OptionsError."""
    code = _COMMENT.sub(lambda found: "\n" * found[0].count("\n"), text)
    package = "".join(re.findall(r"\bpackage\s+([\w.]+)\s*;", code))
    lines = text.split("\n")
    methods = []
    for found in _METHOD.finditer(code):
        name, streams_in, request, streams_out, _ = found.groups()
        before = code[:found.start()]
        service = re.findall(r"\bservice\s+(\w+)\s*\{", before)[-1]
        row = before.count("\n")
        # Two methods on one line must not share a line of options.
        begins_line = not before.rpartition("\n")[2].strip()
        try:
            options = _parse_options(lines[row - 1] if begins_line else "")
        except ValueError as error:
            raise OptionsError(f"{file_name}:{row + 1}: {service}.{name} {error}") from None
        is_stream = bool(streams_in or streams_out)
        methods.append(Method(f"{package}.{service}", name, request, is_stream, *options))
    return methods


def read_methods(files: Iterable[str]) -> list[Method]:
    """Returns the methods of all files, in the order of the files' names. Raises OptionsError."""
    return [method for file in sorted(files)
            for method in parse_methods(pathlib.Path(file).read_text(encoding="utf-8"), file)]
