"""For any message type, the requests of legal size that cost the most memory to parse."""

import dataclasses
import functools
import glob
import pathlib
import zlib
from collections.abc import Iterator
from typing import Any

from google.protobuf import descriptor_pb2, descriptor_pool

# Just below the limit on the items of a message.
ITEMS = 249_000
# An empty group is an unknown field in every message, and the largest one for its two bytes.
GROUP = b"\x7b\x7c"
UNKNOWN_NUMBER = 2000
# For the tags and lengths around a list.
MARGIN_BYTES = 64

Path = tuple[Any, ...]  # of field descriptors


@dataclasses.dataclass(frozen=True)
class Method:
    service: str
    name: str
    request: Any
    is_stream: bool

    @property
    def path(self) -> str:
        return f"/{self.service}/{self.name}"


@functools.cache
def methods() -> list[Method]:
    """Every method of every service in proto/."""
    pool, files = descriptor_pool.DescriptorPool(), {}
    for path in sorted(glob.glob("proto/**/*_descriptor_set.pb", recursive=True)):
        for file in descriptor_pb2.FileDescriptorSet.FromString(
                pathlib.Path(path).read_bytes()).file:
            if file.name not in files:
                files[file.name] = file
                pool.Add(file)
    return [Method(f"{file.package}.{service.name}", method.name,
                   pool.FindMessageTypeByName(method.input_type[1:]), method.server_streaming)
            for file in files.values() for service in file.service for method in service.method]


def varint(value: int) -> bytes:
    return bytes([value]) if value < 0x80 else bytes([value & 0x7f | 0x80]) + varint(value >> 7)


def field_head(number: int, size: int) -> bytes:
    return varint(number << 3 | 2) + varint(size)


@dataclasses.dataclass(frozen=True)
class Flood:
    """`count` times `unit`, inside the fields `numbers`. An unknown field of `padding` follows."""

    numbers: tuple[int, ...]
    unit: bytes
    count: int
    padding: int = 0

    def encoded(self) -> bytes:
        head, body = b"", self.unit * self.count
        for number in reversed(self.numbers):
            head = field_head(number, len(head) + len(body)) + head
        return b"".join((head, body, field_head(UNKNOWN_NUMBER, self.padding), bytes(self.padding)))


@functools.cache
def gzipped(flood: Flood) -> bytes:
    return zlib.compress(flood.encoded(), 1, wbits=31)


def _paths(message: Any, above: Path = ()) -> Iterator[Path]:
    for field in message.fields:
        yield (*above, field)
        if field.message_type and field not in above and not _is_map(field):
            yield from _paths(field.message_type, (*above, field))


def _is_map(field: Any) -> bool:
    return bool(field.message_type and field.message_type.GetOptions().map_entry)


def _is_list(field: Any) -> bool:
    return bool(field.label == field.LABEL_REPEATED)


def _name(path: Path) -> str:
    return ".".join(field.name for field in path)


def _first_text(message: Any) -> list[Path]:
    return [path for path in _paths(message)
            if path[-1].type == path[-1].TYPE_STRING and not _is_list(path[-1])][:1]


def encoded_requests(message: Any, size: int) -> Iterator[tuple[str, Flood]]:
    """Each kind of item twice: as many as fit into `size`, and as many as the node parses."""
    size -= MARGIN_BYTES
    kinds: list[tuple[str, Path, bytes]] = [("unknown fields", (), GROUP)]
    for path in _paths(message):
        field = path[-1]
        has_length = field.type in (field.TYPE_MESSAGE, field.TYPE_STRING, field.TYPE_BYTES)
        if _is_list(field) and not has_length:
            kinds.append((_name(path), path, b"\x01"))
        elif _is_list(field):
            kinds.append((_name(path), path[:-1], field_head(field.number, 0)))
        elif has_length and field.containing_oneof and field == field.containing_oneof.fields[-1]:
            # Each switch between the members of a oneof allocates again.
            other = field.containing_oneof.fields[0]
            unit = field_head(field.number, 0) + field_head(other.number, 0)
            kinds.append((f"switches to {_name(path)}", path[:-1], unit))
    for name, path, unit in kinds:
        numbers = tuple(field.number for field in path)
        yield f"a flood of {name}", Flood(numbers, unit, size // len(unit))
        count = min(ITEMS // max(1, len(unit) // 2), size // len(unit))
        yield f"the most {name}", Flood(numbers, unit, count, size - count * len(unit))
    for path in _first_text(message):
        # Errors and logs write this byte as four.
        yield f"the longest {_name(path)}", Flood(tuple(f.number for f in path), b"\x01", size)


def _json_at(path: Path, value: bytes) -> bytes:
    head, tail = b"", b""
    for field in path:
        in_list = _is_list(field) and not _is_map(field)
        head += b'{"%s":%s' % (field.name.encode(), b"[" * in_list)
        tail = b"]" * in_list + b"}" + tail
    return b"".join((head, value, tail))


@functools.cache
def _json_pairs(size: int) -> bytes:
    return b"{%s}" % b",".join(b'"%06x":""' % i for i in range(size // 12))


def json_requests(message: Any, size: int) -> Iterator[tuple[str, bytes]]:
    size -= 4 * MARGIN_BYTES
    yield "unknown fields", _json_pairs(size)
    yield "deep nesting", b'{"a":' + b"[" * size
    for path in _paths(message):
        field = path[-1]
        if _is_map(field):
            yield f"a flood of {_name(path)}", _json_at(path, _json_pairs(size))
            if len(path) > 1 and _is_list(path[-2]):
                # No single list or map is long, and the encoded message has a legal size.
                one = _json_at(path[-1:], _json_pairs(size // 2000))
                yield f"many full {_name(path)}", _json_at(path[:-1], b",".join([one] * 1000))
        elif field.full_name == "google.protobuf.FieldMask.paths":
            yield f"a flood of {_name(path)}", _json_at(path[:-1], b'"%sa"' % (b"a," * (size // 2)))
        elif _is_list(field):
            unit = {field.TYPE_MESSAGE: b"{}", field.TYPE_STRING: b'""'}.get(field.type, b"1")
            flood = (unit + b",") * (size // (len(unit) + 1)) + unit
            yield f"a flood of {_name(path)}", _json_at(path, flood)
    for path in _first_text(message):
        # Two thirds of the largest body fit into the largest message.
        yield f"the longest {_name(path)}", _json_at(path, b'"%s"' % (b"a" * (size * 2 // 3)))
