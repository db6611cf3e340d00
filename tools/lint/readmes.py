"""The main folders explain themselves, and what a document names exists."""

import re

LINES_MIN = 10
LINES_MAX = 40

# The top-level folders that must have a README. So must each folder directly in server/.
_TOP = ("base", "cli", "client", "console", "deploy", "docs", "proto", "queue", "replication",
        "rpc", "server", "storage", "tests", "tools")

_FENCE = re.compile(r"^```[^\n]*\n(.*?)^```", re.MULTILINE | re.DOTALL)
_SPAN = re.compile(r"`([^`\n]+)`")
_LINK = re.compile(r"\]\(([^)#\s]+)[^)]*\)")
_TARGET = re.compile(r"(?<![\w@/:])//([\w./-]*)(?::([\w.+/-]+))?")
_TOOL = re.compile(r"(?:^|(?<=[\s;&|(]))(?:\./)?((?:tools|\.ci)/[\w./-]+)")
_PATH = re.compile(r"^[\w.-]+(?:/[\w.-]+)*/?$")
_FILE_OR_FOLDER = re.compile(r"(\.(cc|h|md|proto|py|bzl|txt)|/)$")
# Documents whose commands, targets, paths and links are checked.
_CHECKED = re.compile(r"(^|/)README\.md$|^docs/.+\.md$")


def _needs_readme(folder):
    return folder in _TOP or folder.rpartition("/")[0] == "server"


def _target_exists(tree, package, name):
    package = package.rstrip("/")
    if package.endswith("..."):
        folder = package[:-3].rstrip("/")
        return folder == "" or tree.has(folder)
    build = f"{package}/BUILD" if package else "BUILD"
    if tree.has(f"{build}.bazel"):
        build += ".bazel"
    if build not in tree.paths():
        return False
    name = name or package.rpartition("/")[2]
    if name in ("all", "all-targets"):
        return True
    # holdfast_package names the library after the folder, and each test after its file.
    implied = name == package.rpartition("/")[2] or (
        name.endswith("_test") and tree.has(f"{package}/{name}.cc"))
    if implied and "holdfast_package(" in tree.text(build):
        return True
    return re.search(rf'"{re.escape(name)}"', tree.text(build)) is not None


def _mentions(text):
    """The commands and code of a document: fenced blocks and spans."""
    yield from _FENCE.findall(text)
    yield from _SPAN.findall(_FENCE.sub("", text))


def _path_exists(tree, readme, path):
    """Whether a path in a document exists: from the root, or anywhere below its folder."""
    path = re.sub(r"(\.grpc)?\.pb\.h$", ".proto", path)  # Generated from it.
    folder = readme.rpartition("/")[0]
    if tree.has(path):
        return True
    ending = "/" + path.rstrip("/")
    names = tree.folders() if path.endswith("/") else tree.paths()
    return any(("/" + name).endswith(ending) and name.startswith(folder) for name in names)


def _resolve(readme, link):
    parts = readme.split("/")[:-1]
    for part in link.split("/"):
        if part == "..":
            if not parts:
                return None
            parts.pop()
        elif part not in ("", "."):
            parts.append(part)
    return "/".join(parts)


def _reference_problems(tree, path):
    text = tree.text(path)
    for mention in _mentions(text):
        for package, name in _TARGET.findall(mention):
            # A comment in a piece of code names no target.
            if (package or name) and not _target_exists(tree, package, name):
                target = f"//{package}:{name}" if name else f"//{package}"
                yield f"{path}: no such target: {target}"
        for tool in _TOOL.findall(mention):
            if not tree.has(tool.rstrip(".")):
                yield f"{path}: no such file: {tool}"
        if _PATH.match(mention) and _FILE_OR_FOLDER.search(mention):
            if not _path_exists(tree, path, mention):
                yield f"{path}: no such file: {mention}"
    for link in _LINK.findall(_FENCE.sub("", text)):
        if re.match(r"[a-z]+:", link):
            continue
        resolved = _resolve(path, link)
        if resolved is None or resolved and not tree.has(resolved):
            yield f"{path}: no such file: {link}"


def check(tree):
    """Returns the violations, one line each."""
    problems = []
    for folder in tree.folders():
        if not _needs_readme(folder):
            continue
        readme = folder + "/README.md"
        if readme not in tree.paths():
            problems.append(f"{folder}: no README.md")
            continue
        length = len(tree.lines(readme))
        # The one in docs/ is the manual's index, with a line for each page.
        if length < LINES_MIN or (length > LINES_MAX and folder != "docs"):
            problems.append(f"{readme}: {length} lines; {LINES_MIN} to {LINES_MAX}")
    for path in tree.paths(".md"):
        if _CHECKED.search(path):
            problems += _reference_problems(tree, path)
    return problems
