"""The reference of the commands and of a node's settings, from the binary's help."""

import itertools
import re
from collections.abc import Iterator

from tools.packaging.commands import Command, overview_rows
from tools.reference import help_text
from tools.reference.help_text import Argument
from tools.reference.markdown import code, paragraph, prose, table

_SERVE = "holdfast serve"
# The help lists the settings by topic. A section begins at each of these.
_SECTIONS = {
    "--data-dir": "Identity", "--listen": "Addresses", "--shards": "Storage",
    "--memory": "Memory and limits", "--log-level": "Logging and monitoring", "--tls-dir": "TLS",
    "--auth": "Access control", "--push-allow": "Push", "--listen-sqs": "Amazon SQS",
    "--config": "The configuration itself",
}
_NOT_IN_FILES = ("--config", "--check")


def _spelling(argument: Argument) -> str:
    if not argument.names[0].startswith("-") and argument.form in ("TEXT", "N"):
        return code(*argument.names)
    return code(*(f"{name} {argument.form}".strip() for name in argument.names))


def _meaning(flag: Argument) -> str:
    notes = (
        (flag.required and flag.names[0].startswith("-"), "Required."),
        (flag.repeats and "repeated" not in flag.description, "May be repeated."),
        (flag.limits, f"Range: {flag.limits}."),
        (flag.default, f"Default: {code(flag.default)}."),
        (flag.variable, f"Variable: {code(flag.variable)}."),
        (flag.needs, f"Needs {code(*flag.needs)}."),
        (flag.excludes, f"Not with {code(*flag.excludes)}."),
    )
    return " ".join([prose(flag.description), *(note for applies, note in notes if applies)])


def _link(name: str) -> str:
    return f"[`{name.removeprefix('holdfast ')}`](#{name.replace(' ', '-')})"


def _overview(root: Command) -> Iterator[str]:
    """The groups of `holdfast --help`, each as a table."""
    for group, rows in itertools.groupby(overview_rows(root.help), lambda row: row.group):
        yield table((group.lower(), "what it does"),
                    ((", ".join(_link(f"holdfast {name}") for name in row.names),
                      prose(row.summary)) for row in rows))


def _index(parent: Command, commands: list[Command]) -> str:
    """Links each subcommand, with the first sentence that its parent's help has about it."""
    rows = []
    for command in commands:
        above, _, word = command.name.rpartition(" ")
        if above == parent.name:
            about = re.findall(rf"^  {word}(?:, \S+)* +(.*)", parent.help, re.MULTILINE)[-1]
            rows.append((_link(command.name), prose(re.split(r"\. | \(holdfast ", about)[0])))
    return table(("command", "what it does"), rows)


def _body(command: Command, commands: list[Command], aliases: list[str]) -> Iterator[str]:
    parsed = help_text.parse(command.help)
    if command.name == _SERVE:
        yield "Runs a node. The [settings reference](reference/settings.md) lists its flags."
        return
    if not parsed:
        yield f"```text\n{help_text.split_examples(command.help)[0]}\n```"
        return
    # In a description, an indented line is part of a table, and a command is a better usage.
    lines = parsed.about.splitlines()
    usage = lines.pop() if lines[-1].startswith(command.name) else parsed.usage
    yield paragraph(prose(" ".join(line for line in lines if not line.startswith(" "))))
    if aliases:
        yield f"You can also call it {code(*aliases)}."
    if command.subcommands:
        yield _index(command, commands)
        return
    yield "\n".join(["```text", usage, *(line for line in lines if line.startswith(" ")), "```"])
    if arguments := parsed.positionals + parsed.flags:
        yield table(("argument", "meaning"), ((_spelling(one), _meaning(one)) for one in arguments))


def _parsed(command: Command) -> help_text.Help:
    parsed = help_text.parse(command.help)
    if not parsed:
        raise ValueError(f"the help of {command.name} has no line that begins with Usage")
    return parsed


def command_sections(commands: list[Command]) -> str:
    """`commands` begins with `holdfast` itself, and has each command before its subcommands."""
    root, *others = commands
    aliases = {f"{parent.name} {word}": [f"{parent.name} {alias}" for alias in more.split(", ")]
               for parent in others
               for word, more in re.findall(r"^  ([a-z-]+), (.*?)  ", parent.help, re.MULTILINE)}
    common = ((_spelling(flag), _meaning(flag)) for flag in _parsed(root).flags)
    blocks = ["## Flags of all client commands", table(("flag", "meaning"), common),
              "## Commands", *_overview(root)]
    for command in others:
        blocks.append(f"{'#' * len(command.name.split())} {command.name}")
        blocks += _body(command, commands, aliases.get(command.name, []))
        # A command with subcommands only repeats their examples.
        if not command.subcommands:
            blocks.append(f"```sh\n{help_text.split_examples(command.help)[1]}\n```")
    return "\n\n".join(blocks)


def setting_sections(commands: list[Command]) -> str:
    by_name = {command.name: command for command in commands}
    live = {flag.names[0] for flag in _parsed(by_name["holdfast cluster tune"]).flags}
    sections: dict[str, list[tuple[str, ...]]] = {}
    title = "General"
    for flag in _parsed(by_name[_SERVE]).flags:
        name = flag.names[0]
        title = _SECTIONS.get(name, title)
        key = "" if name in _NOT_IN_FILES else name.removeprefix("--")
        meaning = prose(flag.description)
        if name in live:
            meaning += " **Changes without a restart.**"
        default = flag.default or ("no" if flag.form == "yes|no" else "")
        sections.setdefault(title, []).append(
            (_spelling(flag), code(default), meaning, code(key, flag.variable)))
    header = ("flag", "default", "meaning", "key and variable")
    return "\n\n".join(f"## {title}\n\n{table(header, rows)}" for title, rows in sections.items())
