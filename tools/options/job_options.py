"""Writes each library's job options, their conversion to a JobSpec, and their ranges."""

import collections
import math
import pathlib
import textwrap
from collections.abc import Callable

from tools.options.job_fields import SIMPLE_KINDS, TABLE, JobField, camel, pascal
from tools.options.regions import GO, JAVA, NODE, PYTHON, fill_region, go_module, notice, wrapped
from tools.options.table import SECOND_US, least_span, scaled

NOT_OPTIONS = ("body", "buried", "envelope")
RANGED_KINDS = ("duration", "count", "text")

# A field uses the entry with its name, or else the one with its kind.
# The type, the conversion, and an addition to the description.
PYTHON_KINDS = {
    "duration": ("Duration", "span", ""),
    "count": ("int", "_checks.whole", ""),
    "flag": ("bool", "_checks.flag", ""),
    "text": ("str", "_checks.text", ""),
    "choice": ("Literal[{words}]", "partial(_checks.one_of, choices=({words}))",
               " One of {words}."),
    "group": ("_checks.Group", "_checks.group_name", " See docs/groups.md."),
    "time": ("datetime | str", "moment", " A datetime needs a time zone."),
    "attributes": ("Mapping[str, str]", "to_attributes", " A dict of strings."),
    "typed_attributes": ("Mapping[str, tuple[str, str | bytes]]", "to_typed_messages",
                         ' Such as {{"width": ("Number", "640")}}.'),
}
# The type and the conversion. job_spec.ts converts the kinds that have none.
NODE_KINDS = {
    "duration": ("Span", "optionalDuration({given})"),
    "count": ("number", "optional(values.wholeNumber, {given}, 0, 2 ** 32 - 1)"),
    "flag": ("boolean", "optional(values.toFlag, {given})"),
    "text": ("string | null | undefined", "optional(values.toText, {given})"),
    "choice": ("{words}", "optional(values.oneOf<{enum}>, {given}, {constant})"),
    "group": ("string | number | bigint | null | undefined", "optional(values.toGroup, {given})"),
    "time": ("Date | string", ""),
    "attributes": ("Record<string, string>", ""),
    "typed_attributes": (
        "Record<string, TypedAttribute<string | number | bigint | Uint8Array>>", ""),
}
# The parameter and the option's body. Delay and MaxDelay are released, and accept less than 1 ms.
GO_DELAY = ("d time.Duration", 'return setDuration(&s.{member}, "{name}", d)')
GO_KINDS = {
    "duration": ("d time.Duration", 'return setLifetime(&s.{member}, "{name}", d)'),
    "delay": GO_DELAY,
    "max_delay": GO_DELAY,
    "count": ("n uint32", "s.{member} = {address}n\n\t\treturn nil"),
    "flag": ("", "s.{member} = true\n\t\treturn nil"),
    "text": ("text string", 'return setName(&s.{member}, "{name}", text)'),
}
# The parameter's type, and the checked value.
JAVA_KINDS = {
    "duration": ("Duration", 'span(value, "{name}")'),
    "count": ("long", 'count(value, "{name}")'),
    "flag": ("boolean", "value"),
    "text": ("String", 'Checks.nonEmpty(value, "{name}")'),
}

PYTHON_MODULE = '''\
from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from functools import partial
from typing import Any, Literal, TypedDict

from . import _checks
from ._attributes import to_attributes, to_typed_messages
from ._durations import Duration, moment, span


class JobOptions(TypedDict, total=False):
    """Client.enqueue describes them."""

{members}

CONVERSIONS: dict[str, Any] = {{
{conversions}}}

# The kind, and the least and the most in seconds, items or bytes.
RANGES: dict[str, tuple[str, Any, Any]] = {{
{ranges}}}
'''

NODE_MODULE = """\
import {{ type Span, optionalDuration }} from './duration';
import {{ between, span }} from './field_checks';
import {{ {enums}type JobSpec }} from '../generated/holdfast/v1/job';
import type {{ TypedAttribute }} from './typed_attributes';
import * as values from './values';

export interface EnqueueOptions {{
{members}\
  /** How long the call may take, including retries. By default the client's. */
  timeout?: Span;
}}

const {{ optional }} = values;
{choices}
/** @internal */
export const JOB_OPTION_NAMES = [
{names}] as const;

/** @internal */
export function toSimpleFields(options: EnqueueOptions): JobSpec {{
  return {{
{conversions}  }};
}}

/** @internal */
export function checkRanges(at: string, job: JobSpec): void {{
{ranges}}}

/** @internal */
export function textLength(job: JobSpec): number {{
  let length = 0;
{lengths}  return length;
}}
"""
NODE_RANGES = {
    "duration": "  span(`${{at}}.{0}`, job.{1}, [{2:_}, {3:_}]);\n",
    "count": "  between(`${{at}}.{0}`, job.{1} ?? {2:_}, {2:_}, {3:_});\n",
    "text": "  between(`${{at}}.{0}`, Buffer.byteLength(job.{1} ?? ''), 0, {3:_}, ' bytes');\n",
}

GO_OPTIONS = 'package holdfast\n\nimport (\n\t"time"\n\n\tpb "{module}/api/holdfastv1"\n)\n'
GO_CHECKS = """\
package jobspec

import (
\t"cmp"
\t"time"

\tpb "{module}/api/holdfastv1"
)

func checkRanges(job *pb.JobSpec) *Violation {{
\treturn cmp.Or(
{checks}\t)
}}
"""
GO_RANGES = {
    "duration": '\t\tcheckSpan("{0}", job.{1}, {2:_}*time.Millisecond, {3:_}*time.Second),\n',
    "count": '\t\tcheckCount("{0}", job.Get{1}(), {3:_}),\n',
    "text": '\t\tcheckLength("{0}", len(job.{1}), 0, {3:_}),\n',
}

JAVA_CLASS = """\
package io.holdfast;

import io.holdfast.v1.JobSpec;
import java.time.Duration;

final class JobRanges {{
  private JobRanges() {{}}

  static void check(JobSpec job) {{
{ranges}  }}
}}
"""
JAVA_RANGES = {
    "duration": '    FollowUps.span(job.get{1}(), "{0}",\n'
                "        Duration.ofMillis({2:_}), Duration.ofSeconds({3:_}));\n",
    "count": '    FollowUps.count(job.get{1}(), {3:_}L, "{0}");\n',
    "text": '    FollowUps.size(job.get{1}Bytes().size(), {3:_}, "{0}");\n',
}


def _description(field: JobField, addition: str = "") -> str:
    return f"{field.doc}{addition} Default: {field.unset}."


def _doc_comment(text: str) -> str:
    if len(text) <= 100 - len("  /**  */"):
        return f"  /** {text} */\n"
    return f"  /**\n{wrapped(text, '   * ')}   */\n"


def _range(field: JobField, unit_us: int) -> tuple[float, float]:
    if field.kind == "duration":
        return least_span(field.least, unit_us), scaled(field.most, unit_us)
    return 0, field.most


def _range_checks(fields: list[JobField], templates: dict[str, str],
                  case: Callable[[str], str]) -> str:
    """For Go and Java, in whole ms and s. They check the delay by hand, together with run_at."""
    checks = ""
    for field in fields:
        if field.kind in RANGED_KINDS and field.name != "delay":
            checks += templates[field.kind].format(
                case(field.name), pascal(field.name), field.least // 1000,
                math.ceil(_range(field, SECOND_US)[1]))
    return checks


def python(fields: list[JobField]) -> dict[pathlib.Path, str]:
    members = conversions = ranges = docs = ""
    for field in fields:
        words = ", ".join(f'"{word}"' for word in field.words)
        entry = PYTHON_KINDS.get(field.name) or PYTHON_KINDS[field.kind]
        kind, conversion, addition = (part.format(words=words) for part in entry)
        members += f"    {field.name}: {kind} | None\n"
        conversions += f'    "{field.name}": {conversion},\n'
        docs += textwrap.fill(f"{field.name}: {_description(field, addition)}", 100,
                              initial_indent=" " * 8, subsequent_indent=" " * 12) + "\n"
        least, most = _range(field, SECOND_US)
        if field.kind in RANGED_KINDS:
            ranges += f'    "{field.name}": ("{field.kind}", {least:_}, {most:_}),\n'
    path, client = PYTHON / "_model/_job_fields.py", PYTHON / "_client/_client.py"
    text = PYTHON_MODULE.format(members=members, conversions=conversions, ranges=ranges)
    return {path: notice(path, TABLE) + text,
            client: fill_region(client, "The job's options:", "Durations are", f"\n{docs}\n")}


def node(fields: list[JobField]) -> dict[pathlib.Path, str]:
    parts: dict[str, str] = collections.defaultdict(str)
    for field in fields:
        name, constant, enum = camel(field.name), field.name.upper(), pascal(field.name)
        entry = NODE_KINDS.get(field.name) or NODE_KINDS[field.kind]
        kind, conversion = (part.format(words=" | ".join(map(repr, field.words)), constant=constant,
                                        given=f"options.{name}, '{name}'", enum=enum)
                            for part in entry)
        parts["members"] += f"{_doc_comment(_description(field))}  {name}?: {kind};\n"
        parts["names"] += f"  '{name}',\n"
        if conversion:
            parts["conversions"] += f"    {name}: {conversion},\n"
        if field.words:
            rows = "".join(f"  {word}: {enum}.{word.upper()},\n" for word in field.words)
            parts["choices"] += f"const {constant} = {{\n{rows}}};\n"
            parts["enums"] += f"{enum}, "
        if field.kind in RANGED_KINDS:
            limits = _range(field, 1000)
            parts["ranges"] += NODE_RANGES[field.kind].format(field.name, name, *limits)
        if field.kind == "text":
            parts["lengths"] += f"  length += job.{name}?.length ?? 0;\n"
    path = NODE / "model/job_fields.ts"
    return {path: notice(path, TABLE) + NODE_MODULE.format(**parts)}


def _go_option(field: JobField) -> str:
    member = pascal(field.name)
    name = member.replace("Ttl", "TTL")
    entry = GO_KINDS.get(field.name) or GO_KINDS[field.kind]
    parameter, body = entry
    warning = f" The first value under 1 ms, such as {name}(3600), logs a warning."
    doc = _description(field, warning if entry is GO_DELAY else "")
    is_object = doc.startswith(("How ", "Whether ", "The job's "))
    doc = doc[0].lower() + doc[1:] if is_object else f"the job's {field.name}. {doc}"
    body = body.format(member=member, name=field.name, address="&" * (field.default is not None))
    return (f"\n{wrapped(f'{name} sets {doc}', '// ')}func {name}({parameter}) JobOption {{\n"
            f"\treturn func(s *pb.JobSpec) error {{\n\t\t{body}\n\t}}\n}}\n")


def go(fields: list[JobField]) -> dict[pathlib.Path, str]:
    options = "".join(_go_option(field) for field in fields if field.kind in SIMPLE_KINDS)
    checks = _range_checks(fields, GO_RANGES, str)
    public, ranges = GO / "job_fields.go", GO / "internal/jobspec/ranges.go"
    return {public: notice(public, TABLE) + GO_OPTIONS.format(module=go_module()) + options,
            ranges: notice(ranges, TABLE) + GO_CHECKS.format(module=go_module(), checks=checks)}


def java(fields: list[JobField]) -> dict[pathlib.Path, str]:
    """A superclass would change the released class, so the methods go into NewJob itself."""
    methods = ""
    for field in fields:
        if field.kind in SIMPLE_KINDS:
            name, (kind, value) = camel(field.name), JAVA_KINDS[field.kind]
            methods += (f"{_doc_comment(_description(field))}"
                        f"  public NewJob {name}({kind} value) {{\n    var checked = "
                        f"{value.format(name=name)};\n"
                        f"    return with(spec.toBuilder().set{pascal(name)}(checked));\n  }}\n\n")
    ranges = _range_checks(fields, JAVA_RANGES, camel)
    path, job = JAVA / "JobRanges.java", JAVA / "NewJob.java"
    return {path: notice(path, TABLE) + JAVA_CLASS.format(ranges=ranges),
            job: fill_region(job, "Begin of generated", "End of generated", f"\n{methods}")}


def outputs(fields: list[JobField]) -> dict[pathlib.Path, str]:
    options = [field for field in fields if field.name not in NOT_OPTIONS]
    return python(options) | node(options) | go(options) | java(options)
