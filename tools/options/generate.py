"""Writes what derives from the tables of queue options and job fields, and the server's limits.

    python3 -m tools.options.generate [--check]

Run it from the repository's root. With --check it writes nothing, and fails if a file is stale.
"""

import argparse
import pathlib
import re
import sys
import textwrap
from collections.abc import Mapping

from tools.options import aio, job_fields_cpp, job_options, limits, rules, warning_table
from tools.options.job_fields import read_job_fields
from tools.options.table import (
    DAY_US,
    SECOND_US,
    Option,
    TableError,
    duration_limit,
    least_span,
    ordered,
    read_options,
    scaled,
)

NOTICE = "Generated from queue/model/option_table.h by tools/options/generate.py. Do not edit."
DOCS = pathlib.Path("docs/queue-options.md")

# The rows of the options that are structs, which have several flags each.
STRUCT_ROWS: dict[str, list[tuple[str, ...]]] = {
    "retry_policy": [
        ("`--max-attempts`", "number",
         "[the cluster's](retries.md#change-the-default-for-all-queues)",
         "0 to 4294967295", "the next failure"),
        ("`--backoff-min`", "duration", "the cluster's", "up to 1 day", "the next failure"),
        ("`--backoff-max`", "duration", "the cluster's",
         "up to 1 day, at least `--backoff-min`; 0: 1 day", "the next failure"),
        ("`--backoff-multiplier`", "percent", "the cluster's", "100 to 1000", "the next failure"),
    ],
    "max_rate": [
        ("`--max-rate`", "jobs/period", "`none`", "1 to 1,000,000 jobs in 1 s to 1 day",
         "the next hand-out"),
        ("`--burst`", "number", "1", "1 to 1,000,000", "the next hand-out"),
    ],
    "group_max_rate": [
        ("`--group-max-rate`", "jobs/period", "`none`", "1 to 1,000,000 jobs in 1 s to 1 day",
         "the next hand-out of each [group](groups.md)"),
        ("`--group-burst`", "number", "1", "1 to 1,000,000",
         "the next hand-out of each [group](groups.md)"),
    ],
}
# By kind: the type that a program gives, the type that it gets, and the value if it is unset.
PYTHON_TYPES = {
    "duration": ("Duration", "float", "0"),
    "count": ("int", "int", "0"),
    "bool": ("bool", "bool", "False"),
    "choice": ("str", "str", '""'),
    "text": ("str", "str", '""'),
    "retry": ("RetryPolicy", "RetryPolicy", ""),
    "rate": ("RateLimit", "RateLimit | None", "None"),
    "labels": ("Mapping[str, str]", "dict[str, str]", "field(default_factory=dict, hash=False)"),
}
NODE_TYPES = {"duration": "Span", "count": "number", "bool": "boolean", "text": "string",
              "retry": "RetryPolicy", "rate": "RateLimit", "labels": "Record<string, string>"}

PYTHON_MODULE = '''\
"""{notice}"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import TypedDict

from . import _option_kinds as kinds
from ._durations import Duration
from ._option_kinds import RateLimit
from ._queue_counts import QueueCounts
from ._retry_policy import RetryPolicy

OPTIONS: dict[str, kinds.Kind] = {{
{kinds}
}}


class QueueOptions(TypedDict, total=False):
    """The options of a queue, which docs/queue-options.md describes. 0 means the default.

{choices}
    """

{given}


@dataclass(frozen=True)
class QueueInfo:
    """A queue. Durations are in seconds; 0 means the default, or no limit."""

    name: str
    paused: bool
    counts: QueueCounts
{shown}
'''

NODE_MODULE = """\
// {notice}

import type {{ Span }} from '../model/duration';
import type {{ OptionKind, RateLimit }} from './option_kinds';
import type {{ RetryPolicy }} from './retry_policy';

/** The options of a queue. 0 means the default. */
export interface QueueOptions {{
{members}
}}

/** @internal */
export const OPTION_TABLE: Readonly<Record<keyof QueueOptions, OptionKind>> = {{
{kinds}
}};
"""

CONSOLE_MODULE = """\
// {notice}

/**
 * @typedef {{object}} Option
 * @property {{string}} name
 * @property {{'duration' | 'count' | 'bool' | 'choice' | 'text' | 'retry' | 'rate'}} kind
 * @property {{string}} [label]
 * @property {{string[]}} [words] Of a choice.
 * @property {{string}} [prefix] Of a choice's values in the API.
 */

/** @type {{Option[]}} In the order of the form. */
export const OPTIONS = [
{rows}
];
"""


def duration_flag(micros: int) -> str:
    """As a user would type it. One of a unit reads better in the next smaller one: 60s."""
    units = ((DAY_US, "d"), (3600 * SECOND_US, "h"), (60 * SECOND_US, "m"), (SECOND_US, "s"),
             (1000, "ms"))
    fitting = (f"{micros // size}{unit}" for size, unit in units
               if micros % size == 0 and (micros > size or size <= SECOND_US))
    return next(fitting, f"{micros}us")


def alternatives(option: Option, quote: str) -> str:
    *others, last = (quote + word + quote for word in option.words)
    return f"{', '.join(others)} or {last}"


def docs_row(option: Option) -> tuple[str, ...]:
    meaning = f": {option.unset}" if option.unset else ""
    if option.kind == "duration":
        least = duration_limit(option.least) if option.least else "0"
        cells = ("duration", duration_flag(option.default) if option.default else "0" + meaning,
                 f"{least} to {duration_limit(option.most)}")
    elif option.kind == "count":
        most = "2^63 - 1" if option.most == 2**63 - 1 else f"{option.most:,}"
        cells = ("size" if option.is_size else "number", f"{option.default}{meaning}",
                 f"0 to {most}")
    elif option.kind == "bool":
        cells = ("switch", "off", "")
    elif option.kind == "choice":
        cells = (alternatives(option, "`"), option.words[option.default], "")
    elif option.kind == "text":
        cells = ("queue name" if option.is_queue_name else "text", "empty" + meaning,
                 f"up to {option.most} bytes")
    elif option.kind == "labels":
        cells = ("`KEY=VALUE`", option.unset, "up to 100 labels and 96 KiB")
    else:
        raise TableError(f"{option.name} needs its flags in STRUCT_ROWS")
    return (f"`{option.flag}`", *cells, option.applies_to)


def docs_page(options: list[Option]) -> str:
    """Replaces the rows of the page's first table."""
    rows = [row
            for option in ordered(options, "default_lease retry_policy ttl expiry_action "
                                           "dedup_window")
            for row in STRUCT_ROWS.get(option.name) or [docs_row(option)]]
    text = "".join("|" + "".join(f" {cell} |" if cell else " |" for cell in row) + "\n"
                   for row in rows)
    page, count = re.subn(r"(\| option \|.*\n\| --- .*\n)(?:\|.*\n)*", lambda head: head[1] + text,
                          DOCS.read_text(encoding="utf-8"), count=1)
    if count == 0:
        raise TableError(f"{DOCS} has no table of options")
    return page


def python_kind(option: Option) -> str:
    words = ", ".join(f'"{word}"' for word in option.words)
    arguments = {
        "duration": f"{least_span(option.least, SECOND_US)}, {scaled(option.most, SECOND_US)}",
        "count": f"{option.most}",
        "choice": f"({words}), default={option.default}",
        "text": f"{option.most}, is_queue_name={option.is_queue_name}",
    }.get(option.kind, "")
    name = {"duration": "Span", "bool": "Switch"}.get(option.kind, option.kind.capitalize())
    return f'    "{option.name}": kinds.{name}({arguments}),'


def python_module(options: list[Option]) -> str:
    shown = []
    for option in options:
        _, kind, unset = PYTHON_TYPES[option.kind]
        if option.words:
            unset = f'"{option.words[option.default]}"'
        shown.append(f"    {option.name}: {kind}" + (f" = {unset}" if option.level > 1 else ""))
        # Programs can pass the fields by position, so newer ones follow these.
        if option.name == "alert_age":
            shown.append("    held_until: datetime | None = None")
        if option.name == "keep_finished_max_bytes":
            shown.append("    pushes: bool = False")
            shown.append("    revision: int = field(default=0, compare=False)")
    choices = [f"    {option.name}: " + alternatives(option, '"') + "."
               for option in options if option.words]
    given = [f"    {option.name}: {PYTHON_TYPES[option.kind][0]}" for option in options]
    return PYTHON_MODULE.format(notice=NOTICE, kinds="\n".join(map(python_kind, options)),
                                choices="\n".join(choices), given="\n".join(given),
                                shown="\n".join(shown))


def js_object(head: str, properties: Mapping[str, object]) -> str:
    """One property on each line, which prettier leaves alone."""
    def literal(value: object) -> str:
        return str(value).lower() if isinstance(value, bool) else repr(value)

    lines = [f"    {name}: {literal(value)}," for name, value in properties.items()]
    return "\n".join([f"  {head}{{", *lines, "  },"])


def node_kind(option: Option) -> dict[str, object]:
    details: dict[str, dict[str, object]] = {
        "duration": {"minMs": least_span(option.least, 1000), "maxMs": scaled(option.most, 1000),
                     "defaultMs": scaled(option.default, 1000)},
        "count": {"max": min(option.most, 2**53 - 1), "default": option.default},
        "choice": {"words": list(option.words), "default": option.default},
        "text": {"bytesMax": option.most, "isQueueName": option.is_queue_name},
    }
    return {"kind": option.kind, "field": option.name, **details.get(option.kind, {})}


def node_module(options: list[Option]) -> str:
    members, kinds = [], []
    for option in options:
        name = re.sub(r"_(.)", lambda match: match[1].upper(), option.name)
        # Without the example, which is in the command line's syntax.
        lines = textwrap.wrap(re.sub(r", e\.g\. [^;]*", "", option.help), 90)
        if option.kind == "labels":
            lines = ["Text for people and programs. An update replaces the labels as a whole"]
        if lines:
            members.append("  /** " + "\n   * ".join(lines) + ". */")
        words = " | ".join(map(repr, option.words))
        members.append(f"  {name}?: {words or NODE_TYPES[option.kind]};")
        kinds.append(js_object(f"{name}: ", node_kind(option)))
    return NODE_MODULE.format(notice=NOTICE, members="\n".join(members), kinds="\n".join(kinds))


def console_module(options: list[Option]) -> str:
    rows = []
    first = "max_rate max_reserved max_jobs max_bytes alert_age default_lease dedup_window"
    last = "keep_finished keep_finished_max_jobs keep_finished_max_bytes retry_policy"
    for option in ordered(options, first, last):
        if option.kind == "labels":
            continue  # They have their own card, and the form leaves them alone.
        row = {"name": option.name, "kind": option.kind, "label": option.label,
               "words": list(option.words), "prefix": option.enum_prefix}
        rows.append(js_object("", {name: value for name, value in row.items() if value}))
    return CONSOLE_MODULE.format(notice=NOTICE, rows="\n".join(rows))


def main() -> int:
    parser = argparse.ArgumentParser(description="Writes the files that derive from tables.")
    parser.add_argument("--check", action="store_true", help="only report stale files")
    check = parser.parse_args().check
    try:
        options, fields = read_options(), read_job_fields()
        files = {
            DOCS: docs_page(options),
            pathlib.Path("client/python/holdfast_queue/_model/_option_table.py"):
                python_module(options),
            pathlib.Path("client/node/src/client/option_table.ts"): node_module(options),
            pathlib.Path("console/web/lib/option_table.js"): console_module(options),
            **job_fields_cpp.outputs(fields),
            **job_options.outputs(fields),
            **limits.outputs(),
            **rules.outputs(),
            **warning_table.outputs(),
            **aio.outputs(),
        }
    except TableError as error:
        print(f"cannot generate: {error}", file=sys.stderr)
        return 1
    stale = [path for path, text in files.items()
             if not path.exists() or path.read_text(encoding="utf-8") != text]
    for path in stale:
        if check:
            print(f"{path} is stale: run tools/generate", file=sys.stderr)
        else:
            path.parent.mkdir(exist_ok=True)
            path.write_text(files[path], encoding="utf-8")
    return 1 if check and stale else 0


if __name__ == "__main__":
    sys.exit(main())
