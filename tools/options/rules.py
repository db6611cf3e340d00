"""Writes the rules of client/rules/table.toml into the libraries."""

import dataclasses
import json
import pathlib
import re
import textwrap
import tomllib
from typing import Any

from tools.options.job_fields import camel
from tools.options.regions import GO, JAVA, NODE, PYTHON, notice

TABLE = pathlib.Path("client/rules/table.toml")
SPRING = pathlib.Path("client/spring/src/main/java/io/holdfast/spring")
_PLACEHOLDER = re.compile(r"\{(\w+)\}")
_PIECE_CHARS = 70


@dataclasses.dataclass(frozen=True)
class Form:
    """lines: by the table's section. parameter: declares one of a text's function."""

    lines: dict[str, str]
    comment: str
    head: str = ""
    end: str = ""
    parameter: str = "{}: str"
    plus: str = "\n        + "


FORMS = {
    PYTHON / "_model/_rules.py": Form(
        {"numbers": "{NAME} = {value}\n", "seconds": "{NAME}_S = {value}\n",
         "names": "{NAME} = {value}\n", "sql": "SQL_{NAME} = (\n        {value}\n)\n",
         "texts": "def {name}({parameters}) -> str:\n    return (\n        {value}\n    )\n"},
        comment="# {}\n"),
    NODE / "model/rules.ts": Form(
        {"numbers": "export const {NAME} = {value};\n",
         "seconds": "export const {NAME}_MS = {value}_000;\n",
         "names": "export const {NAME} = {value};\n",
         "texts": "export function {camel}({parameters}): string {{\n  return {value};\n}}\n"},
        comment="/** {} */\n", parameter="{}: string", plus="\n    + "),
    GO / "rules.go": Form(
        {"numbers": "const {camel} = {value}\n",
         "seconds": "const {camel} = {value} * time.Second\n",
         "names": "const {camel} = {value}\n",
         "texts": "func {camel}({parameters}) string {{\n\treturn {value}\n}}\n"},
        comment="// {}\n", head='package holdfast\n\nimport "time"\n\n', parameter="{} string",
        plus=" +\n\t\t"),
    JAVA / "Rules.java": Form(
        {"numbers": "  static final int {NAME} = {value};\n",
         "seconds": "  static final Duration {NAME} = Duration.ofSeconds({value});\n",
         "names": "  static final String {NAME} = {value};\n",
         "texts": "  static String {camel}({parameters}) {{\n    return {value};\n  }}\n"},
        comment="  // {}\n", parameter="String {}", end="\n  private Rules() {}\n}\n",
        head="package io.holdfast;\n\nimport java.time.Duration;\n\nfinal class Rules {\n"),
    SPRING / "SqlPatterns.java": Form(
        {"sql": "  static final Pattern {NAME} = Pattern.compile(\n        {value});\n"},
        comment="  // {}\n", end="\n  private SqlPatterns() {}\n}\n",
        head="package io.holdfast.spring;\n\nimport java.util.regex.Pattern;\n\n"
             "final class SqlPatterns {\n"),
}


def _literals(text: str) -> list[str]:
    pieces = textwrap.wrap(text, _PIECE_CHARS, drop_whitespace=False, break_on_hyphens=False)
    return [json.dumps(piece) for piece in pieces]


def _entry(form: Form, section: str, name: str, row: dict[str, Any]) -> str:
    value = row["value"]
    # Odd parts are placeholders.
    parts = _PLACEHOLDER.split(value) if section == "texts" else [value]
    if isinstance(value, str):
        value = form.plus.join(term for index, part in enumerate(parts)
                               for term in ([part] if index % 2 else _literals(part)))
    parameters = ", ".join(map(form.parameter.format, dict.fromkeys(parts[1::2])))
    return form.comment.format(row["doc"]) + form.lines[section].format(
        name=name, NAME=name.upper(), camel=camel(name), value=value, parameters=parameters)


def outputs() -> dict[pathlib.Path, str]:
    table = tomllib.loads(TABLE.read_text(encoding="utf-8"))
    files = {}
    for path, form in FORMS.items():
        entries = [_entry(form, section, name, row) for section, rows in table.items()
                   if section in form.lines for name, row in rows.items()]
        files[path] = notice(path, TABLE) + form.head + "\n".join(entries) + form.end
    return files
