"""Writes each library's search for a field of a request that an older server would ignore.

Each message that can lead to such a field gets a function. It returns the first field that is set
and whose feature level is above the one that the node is known to have.
"""

import dataclasses
import pathlib
import re
from collections.abc import Callable

from tools.options.job_fields import JobField, camel, model_constant, pascal, read_messages
from tools.options.regions import GO, JAVA, NODE, PYTHON, go_module, notice
from tools.options.table import Option, TableError, read_code

# Version 0.1.0 lacks this level. A call of WaitForJob tells whether a node has it.
PROBED_LEVEL = 6
# For each later level, the first version that has it. GetNodeInfo returns a node's version.
FIRST_VERSIONS = {7: "0.3.0", 8: "0.4.0", 9: "0.5.0", 10: "0.6.0"}

# The fields of a job and the options of a queue have their levels in their tables.
LEVELS = {
    "EnqueueRequest.batch": "kLevelOfOutbox",
    "EnqueueRequest.must_exist": "kLevelOfConditions",
    "EnqueueRequest.expected_revision": "kLevelOfRevisions",
    "UpdateQueueRequest.expected_revision": "kLevelOfRevisions",
    "ReserveRequest.expected_revision": "kLevelOfRevisions",
    "PurgeQueueRequest.forget_dedup_keys": "kLevelOfForgottenKeys",
    "BatchSpec.strict": "kLevelOfBatchTies",
    "JobFilter.group": "kLevelOfGroups",
    "JobFilter.batch": "kLevelOfBatchTies",
    "JobFilter.follows": "kLevelOfFollowUpLists",
    "JobFilter.suspended": "kLevelOfWorkflows",
    "PushSettings.send_attributes": "kLevelOfPushOptions",
    "PushSettings.no_retry_statuses": "kLevelOfPushOptions",
    "PushSettings.secret_per_subscriber": "kLevelOfPushOptions",
    "PushSettings.pace": "kLevelOfPushPace",
    "UpdatePushRequest.subscriber_secrets": "kLevelOfPushOptions",
    "RotateSubscriberSecretRequest.queue": "kLevelOfPushOptions",  # The whole call is new.
    "Subscriber.match": "kLevelOfPushFilters",
    "ListGroupsRequest.only_overridden": "kLevelOfGroupOverrides",
    "ListGroupsRequest.order": "kLevelOfGroupCaps",
    "GroupOverrides.max_jobs": "kLevelOfGroupCaps",
    "UpdateQueueRequest.retroactive_ttl": "kLevelOfWarnings",
    "KickJobsRequest.steps": "kLevelOfWaits",
    "PeekRequest.with_log": "kLevelOfEdits",
    "ResumeQueueRequest.only_holds": "kLevelOfSwitches",
}
# The paths of UpdatePushRequest.update_mask that are new.
PUSH_PATHS = dict.fromkeys(("send_attributes", "no_retry_statuses", "secret_per_subscriber",
                            "error_queue", "ironmq"), "kLevelOfPushOptions")
PUSH_PATHS["pace"] = "kLevelOfPushPace"
# What an error calls a field, if not by its name.
NAMES = {
    "JobSpec.keep_finished": "{} and waits",
    "EnqueueRequest.batch": "batches",
    "BatchSpec.strict": "strict batches",
    "GroupOverrides.max_jobs": "a group's {}",
    "ListGroupsRequest.order": "an order of groups",
    "Subscriber.match": "a subscriber's filter",
    "UpdatePushRequest.subscriber_secrets": "a subscriber's secret",
    "RotateSubscriberSecretRequest.queue": "a subscriber's secret",
}
# The services that all libraries call. By their folder: the package in Go and in Java.
PACKAGES = {"v1": ("holdfastv1", "io.holdfast.v1"), "push/v1": ("pushv1", "holdfast.push.v1"),
            "schedule/v1": ("schedulev1", "holdfast.schedule.v1")}


@dataclasses.dataclass(frozen=True)
class Language:
    path: pathlib.Path
    case: Callable[[str], str]  # of a field
    module: str
    version: str
    dispatch: str
    function: str
    check: str
    one: str  # searches a field that is a message
    each: str  # searches a list of messages
    is_set: dict[str, str]  # by the field's shape


LANGUAGES = (
    Language(
        PYTHON / "_model/_new_fields.py", str,
        module="from __future__ import annotations\n\nfrom typing import Any, Callable\n\n"
               "FIRST_VERSIONS = {{\n{versions}}}\n{functions}\n\n"
               "BY_METHOD: dict[str, Callable[[Any, int], tuple[str, int] | None]] = {{\n"
               "{dispatch}}}\n",
        version="    {level}: ({numbers}),\n",
        dispatch='    "{method}": _in_{snake},\n',
        function="\n\ndef _in_{snake}(m: Any, known: int) -> tuple[str, int] | None:\n"
                 "{body}    return None\n",
        check='    if known < {level} and {is_set}:\n        return "{name}", {level}\n',
        one='    if m.HasField("{f}") and (found := _in_{snake}(m.{f}, known)):\n'
            "        return found\n",
        each="    for one in m.{f}:\n        if found := _in_{snake}(one, known):\n"
             "            return found\n",
        is_set={"": "m.{f}", "enum": "m.{f} > 1", "message": 'm.HasField("{f}")',
                "duration": 'm.HasField("{f}") and m.{f}.ByteSize()',
                "path": '"{path}" in m.{f}.paths'}),
    Language(
        NODE / "transport/new_fields.ts", camel,
        module="{imports}\n/** `field`: where it is in the request. */\n"
               "export interface NewField {{\n  name: string;\n  level: number;\n  field: string;\n"
               "}}\n\ntype Found = NewField | undefined;\n\n"
               "export const FIRST_VERSIONS: Record<number, string> = {{\n{versions}}};\n"
               "{functions}\nexport const BY_METHOD: Partial<Record<string, "
               "(m: object, known: number) => Found>> = {{\n{dispatch}}};\n",
        version="  {level}: '{version}',\n",
        dispatch="  {lower}: in{message},\n",
        function="\nfunction in{message}(m: {message}, known: number): Found {{\n"
                 "{body}  return undefined;\n}}\n",
        check="  if (known < {level} && {is_set}) {{\n"
              "    return {{ name: {name!r}, level: {level}, field: '{field}' }};\n  }}\n",
        one="  if (m.{f}) {{\n    const found = in{message}(m.{f}, known);\n"
            "    if (found) return {{ ...found, field: '{field}' }};\n  }}\n",
        each="  for (const [i, one] of (m.{f} ?? []).entries()) {{\n"
             "    const found = in{message}(one, known);\n"
             "    if (found) return {{ ...found, field: `{field}[${{i}}]` }};\n  }}\n",
        is_set={"": "m.{f}", "enum": "Number(m.{f}) > 1", "list": "m.{f}?.length",
                "map": "Object.keys(m.{f} ?? {{}}).length",
                "duration": "(m.{f}?.seconds || m.{f}?.nanos)",
                "path": "m.{f}?.includes('{path}')"}),
    Language(
        GO / "new_fields.go", pascal,
        module='package holdfast\n\nimport (\n\t"slices"\n\n'
               '\t"google.golang.org/protobuf/proto"\n\n'
               "{imports})\n\nvar firstVersions = map[int32][]int{{\n{versions}}}\n\n"
               "func newFieldIn(request proto.Message, known int32) (name string, level int32) {{\n"
               '\tswitch m := request.(type) {{\n{dispatch}\t}}\n\treturn "", 0\n}}\n{functions}',
        version="\t{key:3} {{{numbers}}},\n",  # gofmt aligns the values.
        dispatch="\tcase *{go}.{message}:\n\t\treturn newIn{message}(m, known)\n",
        function="\nfunc newIn{message}(\n\tm *{go}.{message}, known int32,\n) (string, int32) {{\n"
                 '\tif m == nil {{\n\t\treturn "", 0\n\t}}\n{body}\treturn "", 0\n}}\n',
        check='\tif known < {level} && {is_set} {{\n\t\treturn "{name}", {level}\n\t}}\n',
        one="\tif name, level := newIn{message}(m.{f}, known); level > 0 {{\n"
            "\t\treturn name, level\n\t}}\n",
        each="\tfor _, one := range m.{f} {{\n"
             "\t\tif name, level := newIn{message}(one, known); level > 0 {{\n"
             "\t\t\treturn name, level\n\t\t}}\n\t}}\n",
        is_set={"": "m.Get{f}() != 0", "bool": "m.{f}", "string": 'm.{f} != ""',
                "enum": "m.{f} > 1", "list": "len(m.{f}) > 0", "map": "len(m.{f}) > 0",
                "message": "m.{f} != nil", "duration": "m.{f}.AsDuration() != 0",
                "path": 'slices.Contains(m.{f}.GetPaths(), "{path}")'}),
    Language(
        JAVA / "NewFields.java", pascal,
        module="package io.holdfast;\n\nimport com.google.protobuf.Message;\n{imports}"
               "import java.util.Map;\n\nfinal class NewFields {{\n"
               "  static final Map<Integer, int[]> FIRST_VERSIONS = Map.of({versions});\n\n"
               "  private NewFields() {{}}\n\n"
               "  /** Returns the level of a field that is set and newer than `known`, or 0. */\n"
               "  static int levelIn(Message request, int known) {{\n"
               "    return{dispatch} 0;\n  }}\n{functions}}}\n",
        version="\n      {level}, new int[] {{{numbers}}},",
        dispatch=" request instanceof {message} m ? in(m, known)\n        :",
        function="\n  private static int in({message} m, int known) {{\n"
                 "{body}    return 0;\n  }}\n",
        check="    if (known < {level} && {is_set}) {{\n      return {level};\n    }}\n",
        one="    if (m.has{f}() && in(m.get{f}(), known) > 0) {{\n"
            "      return in(m.get{f}(), known);\n    }}\n",
        each="    for (var one : m.get{f}List()) {{\n      if (in(one, known) > 0) {{\n"
             "        return in(one, known);\n      }}\n    }}\n",
        is_set={"": "m.get{f}() != 0", "bool": "m.get{f}()", "string": "!m.get{f}().isEmpty()",
                "enum": "m.get{f}Value() > 1", "list": "m.get{f}Count() > 0",
                "map": "m.get{f}Count() > 0", "message": "m.has{f}()",
                "duration": "m.get{f}().getSerializedSize() > 0",
                "path": 'm.get{f}().getPathsList().contains("{path}")'}),
)


class Search:
    """Writes one library's file."""

    def __init__(self, language: Language, levels: dict[str, int]) -> None:
        self._language, self._levels = language, levels
        self._messages: dict[str, dict[str, str]] = {}
        self._files: dict[str, tuple[str, str]] = {}  # by message: its folder and its file's stem
        self._requests: dict[str, str] = {}  # by unary method
        self._functions: dict[str, str] = {}  # by message; empty if it needs none
        for folder in PACKAGES:
            for path in sorted(pathlib.Path("proto/holdfast", folder).glob("*.proto")):
                proto = read_code([path])
                messages = read_messages(proto)
                self._messages |= messages
                self._files |= dict.fromkeys(messages, (folder, path.stem))
                self._requests.update(re.findall(r"rpc (\w+)\((\w+)\)", proto))
        for key in levels:
            message, field = key.split(".")
            if field not in self._messages.get(message, {}):
                raise TableError(f"{key} has a level, but the protos have no such field")

    def _names(self, message: str) -> dict[str, str]:
        return {"message": message, "go": PACKAGES[self._files[message][0]][0],
                "snake": re.sub(r"\B([A-Z])", r"_\1", message).lower()}

    def _shape(self, kind: str) -> str:
        """The first value of an enum is its default, which older servers apply anyway."""
        shapes = {"repeated .*": "list", "map<.*": "map", ".*Duration": "duration", "bool": "bool",
                  "string": "string", r"(optional )?u?int\d+": "", "google.*": "message"}
        other = "message" if kind.rpartition(".")[2] in self._messages else "enum"
        return next((shape for text, shape in shapes.items() if re.fullmatch(text, kind)), other)

    def _check(self, field: str, shape: str, level: int, name: str, path: str = "") -> str:
        if level > PROBED_LEVEL and level not in FIRST_VERSIONS:
            raise TableError(f"add level {level} to FIRST_VERSIONS in tools/options/new_fields.py")
        language = self._language
        is_set = language.is_set.get(shape, language.is_set[""])
        return language.check.format(
            level=level, field=field, name=name.format(language.case(path or field)),
            is_set=is_set.format(f=language.case(field), path=path))

    def _function(self, message: str) -> str:
        if message in self._functions or message not in self._messages:
            return self._functions.get(message, "")
        language, body = self._language, ""
        self._functions[message] = ""
        for field, kind in self._messages[message].items():
            key, inner = f"{message}.{field}", re.split("[ .]", kind)[-1]
            if key in self._levels:
                name = NAMES.get(key, "{}")
                body += self._check(field, self._shape(kind), self._levels[key], name)
            if key == "UpdatePushRequest.update_mask":
                body += "".join(self._check(field, "path", model_constant(level), "{}", path)
                                for path, level in PUSH_PATHS.items())
            if self._function(inner):
                search = language.each if kind.startswith("repeated") else language.one
                body += search.format(f=language.case(field), field=field, **self._names(inner))
        if body:
            self._functions[message] = language.function.format(body=body, **self._names(message))
        return self._functions[message]

    def _import(self, message: str) -> str:
        folder, stem = self._files[message]
        go, java = PACKAGES[folder]
        source = f"../generated/holdfast/{folder}/{stem}"
        return {".ts": f"import type {{ {message} }} from '{source}';\n",
                ".go": f'\t"{go_module()}/api/{go}"\n',
                ".java": f"import {java}.{message};\n"}.get(self._language.path.suffix, "")

    def text(self) -> str:
        language = self._language
        dispatch = "".join(
            language.dispatch.format(method=method, lower=method[0].lower() + method[1:],
                                     **self._names(request))
            for method, request in self._requests.items() if self._function(request))
        versions = "".join(
            language.version.format(level=level, key=f"{level}:", version=first,
                                    numbers=first.replace(".", ", "))
            for level, first in FIRST_VERSIONS.items())
        imports = {self._import(message) for message, text in self._functions.items() if text}
        return notice(language.path, "tools/options/new_fields.py") + language.module.format(
            imports="".join(sorted(imports)), versions=versions.removesuffix(","),
            dispatch=dispatch, functions="".join(self._functions.values()))


def outputs(fields: list[JobField], options: list[Option]) -> dict[pathlib.Path, str]:
    levels = {key: model_constant(level) for key, level in LEVELS.items()}
    levels |= {f"JobSpec.{one.name}": one.level for one in fields if one.level >= PROBED_LEVEL}
    # Released libraries leave the older options to the server, which checks the update mask.
    levels |= {f"Queue.{one.name}": one.level for one in options if one.level > PROBED_LEVEL}
    # The other libraries send run_at together with the matching delay.
    only_go = {"JobSpec.run_at": PROBED_LEVEL}
    return {one.path: Search(one, levels | only_go if one.path.suffix == ".go" else levels).text()
            for one in LANGUAGES}
