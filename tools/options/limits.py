"""Copies the server's limits and its classes of error reasons into the libraries."""

import pathlib
import re
import tomllib
from typing import Any

from tools.options.job_fields import camel, pascal
from tools.options.regions import GO, JAVA, NODE, PYTHON, notice
from tools.options.table import SECOND_US, TableError, evaluate, read_code

CLASSES = pathlib.Path("server/api/retry_classes.toml")
SOURCES = ("queue/model/*.h", "server/api/validation.h", "server/api/message_attributes.cc",
           "server/api/message_batch.cc", "server/engine/codec/payload_codec.h")
# By their names in the libraries, without _MAX.
SIZES = {
    "ATTRIBUTES": "kAttributesMax",
    "ATTRIBUTE_BYTES": "kAttributeBytesMax",
    "ATTRIBUTE_KEY_BYTES": "kPlainKeyBytesMax",
    "ATTRIBUTE_TYPE_BYTES": "kAttributeTypeBytesMax",
    "BATCH_JOB_BYTES": "kBatchJobBytesMax",
    "BODY_BYTES": "kBodyBytesMax",
    "CHILDREN": "kChildrenMax",
    "CREDITS": "kCreditsMax",
    "DEDUP_KEY_BYTES": "kDedupKeyBytesMax",
    "FAILURE_MESSAGE_BYTES": "kFailureMessageBytesMax",
    "FAILURE_NAME_BYTES": "kFailureNameBytesMax",
    "FAILURE_STACK_BYTES": "kFailureStackBytesMax",
    "FOLLOW_UPS": "kFollowUpsMax",
    "GROUP_BYTES": "kGroupNameBytesMax",
    "ITEMS": "kItemsPerCommandMax",
    "PROGRESS_TEXT_BYTES": "kProgressTextBytesMax",
    "RESULT_BYTES": "kResultBytesMax",
    "STEP_NAME_BYTES": "kStepNameBytesMax",
    "TRACE_HEADER_BYTES": "kTraceHeaderBytesMax",
    "TYPED_NAME_BYTES": "kTypedNameBytesMax",
}
SPANS = {"DELAY": "kTenYears", "HOLD": "kHoldMax", "KEEP": "kKeepFinishedMax",
         "LEASE": "kLeaseLongest"}
# By file: its head, the line of a size, the line of a span in seconds, and its end.
LIMIT_FILES = {
    PYTHON / "_model/_limits.py": ("", "{name}_MAX = {n:_}\n", "{name}_MAX_S = {n:_}\n", ""),
    NODE / "model/limits.ts": ("", "export const {name}_MAX = {n:_};\n",
                         "export const {name}_MS_MAX = {n:_}_000;\n", ""),
    GO / "internal/limits/limits.go": (
        '// Package limits has the limits of the server.\npackage limits\n\nimport "time"\n\n',
        "const {go}Max = {n:_}\n", "const {go}Max = {n:_} * time.Second\n", ""),
    JAVA / "ServerLimits.java": (
        "package io.holdfast;\n\nimport java.time.Duration;\n\nfinal class ServerLimits {\n",
        "  static final int {name}_MAX = {n:_};\n",
        "  static final Duration {name}_MAX = Duration.ofSeconds({n:_});\n",
        "\n  private ServerLimits() {}\n}\n"),
}
# By file: its head, a class, a reason, and its end.
REASON_FILES = {
    PYTHON / "_model/_reasons.py": ("", "# {doc}\n{name} = {{\n{rows}}}\n", '    "{}",\n', ""),
    NODE / "model/reasons.ts": ("", "/** {doc} */\nexport const {name} = [\n{rows}];\n",
                                "  '{}',\n", ""),
    GO / "reasons.go": ("package holdfast\n\n", "// {doc}\nvar {go} = []string{{\n{rows}}}\n",
                        '\t"{}",\n', ""),
    JAVA / "Reasons.java": (
        "package io.holdfast;\n\nimport java.util.Set;\n\nfinal class Reasons {\n",
        "  // {doc}\n  static final Set<String> {name} = Set.of(\n{rows});\n", '      "{}",\n',
        "\n  private Reasons() {}\n}\n"),
}


def read_reasons() -> dict[str, Any]:
    classes = tomllib.loads(CLASSES.read_text(encoding="utf-8"))
    proto = read_code([pathlib.Path("proto/holdfast/v1/error_reason.proto")])
    listed = {reason for row in classes.values() for reason in row["reasons"]}
    if odd := listed - set(re.findall(r"(\w+) = \d", proto)):
        raise TableError(f"{CLASSES}: {min(odd)} is not an ErrorReason")
    return classes


def outputs() -> dict[pathlib.Path, str]:
    files = {}
    source = read_code(path for pattern in SOURCES for path in sorted(pathlib.Path().glob(pattern)))
    for path, (head, size, span, end) in LIMIT_FILES.items():
        lines = [line.format(name=name, go=pascal(name.lower()), n=evaluate(value, source) // unit)
                 for table, line, unit in ((SIZES, size, 1), (SPANS, span, SECOND_US))
                 for name, value in table.items()]
        files[path] = notice(path, "the server's constants") + head + "".join(lines) + end
    for path, (head, block, line, end) in REASON_FILES.items():
        blocks = [block.format(name=name, go=camel(f"{name.lower()}_reasons"), doc=row["doc"],
                               rows="".join(map(line.format, row["reasons"])))
                  for name, row in read_reasons().items()]
        # Java allows no comma after the last argument.
        files[path] = notice(path, CLASSES) + head + "\n".join(blocks).replace(",\n)", ")") + end
    return files
