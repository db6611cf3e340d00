"""Finds `holdfast` commands in the manual, and in what a command prints."""

import pathlib
import re
import textwrap

_BLOCK = re.compile(r"^( *)```(\w+)\n(.*?)^\1```$", re.MULTILINE | re.DOTALL)
_PRINTED = re.compile(r"\bholdfast (serve|health|problems|resume|"
                      r"(?:cluster|backup|jobs|queue|token|cert) [a-z-]+)(?=( .*)?$|[.,;)])",
                      re.MULTILINE)
_WORD_VALUES = {"required", "optional", "none", "all", "off", "allow", "prefer", "suspended"}
_FLAGS_WITH_NAMES = {"--data-dir", "--tls-dir", "--config", "--zone", "--queue"}


class Section:
    """The text below one heading. `unused` has the commands of its blocks that nobody asked for."""

    def __init__(self, title: str, text: str) -> None:
        self.title, self.text = title, text
        self._blocks = [line for block in _BLOCK.finditer(text)
                        for line in _commands_of(block[2], textwrap.dedent(block[3]))]
        self._inline = re.findall(r"`(holdfast [^`]+)`", " ".join(_BLOCK.sub("", text).split()))
        self.unused = set(self._blocks)

    def __call__(self, pattern: str) -> str:
        """The first command that matches. One in a block wins over one in a sentence."""
        for line in self._blocks + self._inline:
            if re.search(pattern, line):
                self.unused.discard(line)
                return line
        raise LookupError(f"{self.title} has no command that matches '{pattern}'")


def read_page(path: pathlib.Path) -> dict[str, Section]:
    parts = re.split(r"(?m)^##+ (.*)\n", path.read_text(encoding="utf-8"))
    return {heading: Section(f"'{heading}' in {path.name}", text)
            for heading, text in zip(parts[1::2], parts[2::2], strict=True)}


def _commands_of(language: str, code: str) -> list[str]:
    """A block of settings stands for `holdfast serve` with those flags."""
    if language == "ini":
        flags = [f"--{key} {value}" for key, value in re.findall(r"(?m)^(\S+) = (.*)", code)]
        return [" ".join(["holdfast serve", *flags])]
    code = re.sub(r" *\\\n *", " ", code)
    for name, value in re.findall(r"(?m)^(\w+)=([^\s$]+)$", code):
        code = code.replace(f"${name}", value)
    lines = re.findall(r"(?m)^\$ (.*)", code) if language == "console" else code.splitlines()
    return [re.sub(r"^sudo (-u \w+ )?| &$", "", line) for line in lines
            if language != "text" and re.search(r"\bholdfast \w", line)]


def printed_commands(output: str) -> list[str]:
    """What a reader would select and paste. A command ends where the sentence continues."""
    found = []
    for match in _PRINTED.finditer(output):
        words = ["holdfast", match[1]]
        for text in (match[2] or "").split():
            word = text.rstrip(".,;:)`\"")
            is_value = words[-1] in _FLAGS_WITH_NAMES or (
                words[-1].startswith("--") and word in _WORD_VALUES)
            if word.startswith("(") or (word.isalpha() and word.islower() and not is_value):
                break
            words.append(word)
            if word != text:
                break
        found.append(" ".join(words))
    return list(dict.fromkeys(found))
