"""Runs pdoc on holdfast_queue, adapted to that library's style: python_doc.py OUT."""

import pathlib
import re
import sys

import pdoc
import pdoc.doc
import pdoc.docstrings
import pdoc.render

# "name: what it means", which begins a sentence and goes on in indented lines.
_PARAMETERS = re.compile(r"(?m)(?<=[.:\n]\n)(?:^[a-z_]\w*(?:, \w+)*: .*\n(?: +\S.*\n)*)+")


def _to_markdown(docstring: str, *_: object) -> str:
    return _PARAMETERS.sub(
        lambda found: "\n" + re.sub(r"(?m)^(\w[^:]*):", r"- `\1`:", found[0]), docstring + "\n")


def _own_members(self: pdoc.doc.Class) -> list[pdoc.doc.Doc]:
    """Most methods of AsyncClient come from a private base class, which pdoc would leave out."""
    members = [one for one in self.members.values() if one.taken_from[0].startswith("holdfast")]
    return sorted(members, key=lambda one: one.name != "__init__")


if __name__ == "__main__":
    pdoc.docstrings.convert = _to_markdown
    pdoc.doc.Class.own_members = property(_own_members)
    pdoc.render.configure(show_source=False)
    pdoc.pdoc("holdfast_queue", "holdfast_queue.outbox", output_directory=pathlib.Path(sys.argv[1]))
