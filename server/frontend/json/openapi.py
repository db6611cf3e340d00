"""Generates docs/openapi.json from the .proto files. tools/generate runs it."""

import argparse
import glob
import json
import pathlib
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

from google.protobuf import descriptor_pb2

from proto.method_options import OPTIONS_LINE, read_methods

Json = dict[str, Any]
Field = descriptor_pb2.FieldDescriptorProto
# A declaration: its file, followed by its path as in SourceCodeInfo.
Place = tuple[str | int, ...]
# The path of the `syntax` line, which has the comment on the whole file.
SYNTAX = 12

OUTPUT = pathlib.Path("docs/openapi.json")
PACKAGE = "holdfast.v1"
PACKAGES = (PACKAGE, "holdfast.auth.v1", "holdfast.manage.v1", "holdfast.schedule.v1",
            "holdfast.push.v1", "holdfast.placement.v1")
FILES = [file for package in PACKAGES
         for file in sorted(glob.glob(f"proto/{package.replace('.', '/')}/*.proto"))]

SCALARS: dict[int, Json] = {
    Field.TYPE_BOOL: {"type": "boolean"},
    Field.TYPE_BYTES: {"type": "string", "format": "byte"},
    Field.TYPE_DOUBLE: {"type": "number", "format": "double"},
    Field.TYPE_FIXED32: {"type": "integer", "format": "int64", "minimum": 0},
    Field.TYPE_FIXED64: {"type": "string", "format": "uint64"},
    Field.TYPE_FLOAT: {"type": "number", "format": "float"},
    Field.TYPE_INT32: {"type": "integer", "format": "int32"},
    Field.TYPE_INT64: {"type": "string", "format": "int64"},
    Field.TYPE_STRING: {"type": "string"},
    Field.TYPE_UINT32: {"type": "integer", "format": "int64", "minimum": 0},
    Field.TYPE_UINT64: {"type": "string", "format": "uint64"},
}
WELL_KNOWN: dict[str, Json] = {
    ".google.protobuf.Any": {"type": "object", "properties": {"@type": {"type": "string"}},
                             "additionalProperties": True},
    ".google.protobuf.Duration": {"type": "string", "examples": ["90s", "5m"],
                                  "pattern": r"^-?([0-9.]+(ns|us|ms|s|m|h|d))*[0-9.]*$"},
    ".google.protobuf.FieldMask": {"type": "string", "examples": ["maxJobs,retryPolicy"]},
    ".google.protobuf.Timestamp": {"type": "string", "format": "date-time"},
}
# The other forms of `body`, which only the JSON API has.
TYPES_WITH_BODY = (".holdfast.v1.Job", ".holdfast.v1.JobSpec")
BODY_FORMS: dict[str, Json] = {
    "text": {"type": "string", "x-body-form": True, "description":
             "The body as UTF-8 text. A job has only one of body, text and json.\n"
             "Responses use it only if body_format is text or json."},
    "json": {"x-body-form": True, "description":
             "The body as any JSON value, including null. It is stored as it was written.\n"
             "Responses use it only if body_format is json."},
}
RESULT_FORMS: dict[str, Json] = {
    "text": {"type": "string", "x-body-form": True, "description":
             "The value as UTF-8 text, like the body of a job. It implies the format TEXT."},
    "json": {"x-body-form": True, "description":
             "The value as any JSON value, like the body of a job. It implies the format JSON."},
}
BODY_FORMAT: Json = {
    "name": "body_format", "in": "query",
    "schema": {"type": "string", "enum": ["base64", "text", "json"], "default": "base64"},
    "description": "The field in which the response gives each job's body. A body that is not\n"
                   "JSON comes in `text`, and one that is not text comes in `body`."}
WARNING_SETTINGS: list[Json] = [
    {"name": "warnings", "in": "query",
     "schema": {"type": "string", "enum": ["warn", "error"], "default": "warn"},
     "description": "With `error`, a call that would get a warning fails and changes nothing."},
    {"name": "silence_warnings", "in": "query", "schema": {"type": "string"},
     "description": "Codes that are neither returned nor rejected, separated by commas."},
    {"name": "accept", "in": "query", "schema": {"type": "string"},
     "description": "Guards that must not stop the call, separated by commas."}]


def read_protos(files: list[str]) -> descriptor_pb2.FileDescriptorSet:
    with tempfile.NamedTemporaryFile() as out:
        subprocess.run(["protoc", "-Iproto", "-I/usr/include", "--include_imports",
                        "--include_source_info", f"--descriptor_set_out={out.name}", *files],
                       check=True)
        return descriptor_pb2.FileDescriptorSet.FromString(out.read())


class Declarations:
    """The types, comments and method options of .proto files, for a generator to build on."""

    def __init__(self, files: list[str]) -> None:
        protos = read_protos(files)
        self._files = protos.file
        self._options = {(one.service, one.name): one for one in read_methods(files)}
        self._comments: dict[Place, str] = {}
        self._types: dict[str, tuple[Any, Place]] = {}
        for file in protos.file:
            for location in file.source_code_info.location:
                text = location.leading_comments
                if location.path == [SYNTAX]:
                    text = "\n".join(location.leading_detached_comments)
                self._comments[(file.name, *location.path)] = text.replace("\n ", "\n").strip()
            self._index(f".{file.package}", file.message_type, (file.name, 4))
            self._index(f".{file.package}", file.enum_type, (file.name, 5))

    def _index(self, scope: str, types: Any, place: Place) -> None:
        for i, declared in enumerate(types):
            name = f"{scope}.{declared.name}"
            self._types[name] = declared, (*place, i)
            if isinstance(declared, descriptor_pb2.DescriptorProto):
                self._index(name, declared.nested_type, (*place, i, 3))
                self._index(name, declared.enum_type, (*place, i, 4))


class Generator(Declarations):
    """Describes every unary method, and the types that these methods use."""

    def __init__(self) -> None:
        super().__init__(FILES)
        self._schemas: Json = {}

    def _reference(self, name: str) -> Json:
        if name in WELL_KNOWN:
            return WELL_KNOWN[name]
        short = name.removeprefix(f".{PACKAGE}").lstrip(".")
        if short not in self._schemas:
            self._schemas[short] = {}  # A type may contain itself.
            self._schemas[short] = self._schema(*self._types[name])
            if name in TYPES_WITH_BODY:
                self._schemas[short]["properties"].update(BODY_FORMS)
            if name == ".holdfast.v1.WorkResult":
                self._schemas[short]["properties"].update(RESULT_FORMS)
        return {"$ref": f"#/components/schemas/{short}"}

    def _schema(self, declared: Any, place: Place) -> Json:
        description = self._comments[place]
        if isinstance(declared, descriptor_pb2.EnumDescriptorProto):
            for i, value in enumerate(declared.value):
                description += f"\n- {value.name}: {self._comments[(*place, 2, i)]}"
            return {"type": "string", "description": description,
                    "enum": [value.name for value in declared.value]}
        return {"type": "object", "description": description, "properties": {
            field.name: {**self._field(field), "description": self._comments[(*place, 2, i)]}
            for i, field in enumerate(declared.field)}}

    def _field(self, field: Field) -> Json:
        if field.type == Field.TYPE_MESSAGE:
            entry, _ = self._types[field.type_name]
            if entry.options.map_entry:
                return {"type": "object", "additionalProperties": self._field(entry.field[1])}
        one = self._reference(field.type_name) if field.type_name else SCALARS[field.type]
        return {"type": "array", "items": one} if field.label == Field.LABEL_REPEATED else one

    def _parameters(self, name: str, prefix: str = "") -> Iterator[Json]:
        message, place = self._types[name]
        for i, field in enumerate(message.field):
            if field.type != Field.TYPE_MESSAGE or field.type_name in WELL_KNOWN:
                yield {"name": prefix + field.name, "in": "query", "schema": self._field(field),
                       "description": self._comments[(*place, 2, i)]}
            elif field.label != Field.LABEL_REPEATED:
                yield from self._parameters(field.type_name, f"{prefix}{field.name}.")

    def _has_body(self, name: str) -> bool:
        return name in TYPES_WITH_BODY or any(
            self._has_body(field.type_name) for field in self._types[name][0].field
            if field.type == Field.TYPE_MESSAGE)

    def _content(self, name: str) -> Json:
        return {"content": {"application/json": {"schema": self._reference(name)}}}

    def _path(self, package: str, service: str, method: Any, place: Place) -> Json:
        options = self._options[f"{package}.{service}", method.name]
        description = OPTIONS_LINE.sub("", self._comments[place])
        name = f"{service}_{method.name}"
        responses = {"200": {"description": "The answer.", **self._content(method.output_type)},
                     "default": {"$ref": "#/components/responses/Error"}}
        operation = {"tags": [service], "description": description,
                     "x-permission": options.permission, "responses": responses}
        path: Json = {
            "post": {"operationId": name, **operation,
                     "requestBody": {"required": True, **self._content(method.input_type)}}}
        if options.allows_get:
            path["get"] = {"operationId": f"{name}ByQuery", **operation,
                           "parameters": list(self._parameters(method.input_type))}
        if self._has_body(method.output_type):
            for described in path.values():
                described.setdefault("parameters", []).append(BODY_FORMAT)
        if not options.allows_get and any(field.type_name == ".holdfast.v1.CallWarning"
                                          for field in self._types[method.output_type][0].field):
            path["post"].setdefault("parameters", []).extend(WARNING_SETTINGS)
        return path

    def document(self) -> Json:
        paths = {f"/v1/{service.name}/{method.name}":
                 self._path(file.package, service.name, method, (file.name, 6, i, 2, j))
                 for file in self._files if file.package in PACKAGES
                 for i, service in enumerate(file.service)
                 for j, method in enumerate(service.method)
                 if not method.client_streaming and not method.server_streaming
                 and self._options[f"{file.package}.{service.name}", method.name].permission
                 != "node"}
        error = {"description": "An error.", **self._content(".google.rpc.Status")}
        return {
            "openapi": "3.1.0",
            "info": {"title": "Holdfast", "version": "v1", "description":
                     "Generated by tools/generate. See docs/http.md."},
            "servers": [{"url": "/", "description": "The node that served this file."},
                        {"url": "http://127.0.0.1:7480"}],
            "security": [{}, {"token": []}],
            "paths": paths,
            "components": {"responses": {"Error": error},
                           "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
                           "schemas": dict(sorted(self._schemas.items()))},
        }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="only fail if it is out of date")
    check = parser.parse_args().check
    text = json.dumps(Generator().document(), indent=1) + "\n"
    if not check:
        OUTPUT.write_text(text, encoding="utf-8")
    elif not OUTPUT.exists() or OUTPUT.read_text(encoding="utf-8") != text:
        sys.exit(f"{OUTPUT} is stale: run tools/generate")


if __name__ == "__main__":
    main()
