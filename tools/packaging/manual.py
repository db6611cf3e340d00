"""The manual pages. holdfast(1) has an introduction and the help of every command."""

import re

from tools.packaging.commands import Command

_INTRODUCTION = r""".SH NAME
holdfast \- a replicated job queue
.SH SYNOPSIS
.B holdfast
.I command
.RI [ options ]
.SH DESCRIPTION
Holdfast keeps every job on several machines, so a crash loses none.
.B holdfast serve
runs a node.
Most other commands are clients of a running node.
.SH FILES
.TP
.I /etc/holdfast/holdfast.conf
The settings of the service.
.TP
.I /var/lib/holdfast
The data of the service.
.TP
.I /usr/share/doc/holdfast
The full manual.
.SH COMMANDS
"""

_RELAY_NAME = r""".SH NAME
holdfast\-relay \- moves jobs from a PostgreSQL table to a Holdfast cluster
.SH DESCRIPTION
"""


def _escaped(text: str) -> str:
    return r"\&" + text.strip().replace("\\", r"\e").replace("-", r"\-") + "\n"


def _paragraphs(help_text: str) -> str:
    """Turns the help's two columns into tagged paragraphs, which fit any terminal."""
    text = ""
    for index, line in enumerate(filter(str.strip, help_text.splitlines())):
        if entry := re.fullmatch(r" {1,2}(\S.*?)(?: {2,}(.*))?", line):
            text += ".TP\n" + _escaped(entry[1]) + (_escaped(entry[2]) if entry[2] else "")
        else:
            text += ("" if index == 0 or line.startswith(" ") else ".PP\n") + _escaped(line)
    return text


def _section(command: Command) -> str:
    """A command's help. Examples keep their lines and their plain quotes, so they can be pasted."""
    before, _, rest = command.help.partition("\nExamples:\n")
    examples, _, after = rest.partition("\n\n")
    lines = "".join(map(_escaped, examples.splitlines())).replace("'", r"\(aq")
    text = f".SS {command.name}\n{_paragraphs(before)}.PP\nExamples:\n.RS\n.nf\n{lines}.fi\n.RE\n"
    # The other commands end with a pointer to the global flags, which only the first one lists.
    return text + (f".PP\n{_paragraphs(after)}" if command.name == "holdfast" else "")


def relay_page(help_text: str, version: str, date: str) -> str:
    """holdfast-relay(1) in roff. `date` is YYYY-MM-DD."""
    title = f'.TH HOLDFAST-RELAY 1 {date} "Holdfast {version}"\n'
    return title + _RELAY_NAME + _paragraphs(help_text)


def page(commands: list[Command], version: str, date: str) -> str:
    """holdfast(1) in roff. `date` is YYYY-MM-DD."""
    title = f'.TH HOLDFAST 1 {date} "Holdfast {version}"\n'
    return title + _INTRODUCTION + "".join(map(_section, commands))
