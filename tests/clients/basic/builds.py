"""Builds and lints the examples in the user's cache, with the commands of their READMEs."""

import dataclasses
import fcntl
import hashlib
import os
import pathlib
import shlex

from tests.clients import pages
from tests.harness.process import run

ROOT = pathlib.Path(__file__).resolve().parents[3]
SOURCES = ROOT / "client/examples/basic"
PROTO = ROOT / "proto/holdfast/basic/v1/basic.proto"
CACHE = pathlib.Path(os.getenv("XDG_CACHE_HOME") or "~/.cache",
                     "holdfast-basic-examples").expanduser()

# The slowest builds come first, so that both cores stay busy.
LANGUAGES = ("rust", "go", "java", "cpp", "php", "node", "ruby", "python")
WITH_SLOTS = set(LANGUAGES) - {"php"}

# The libraries' linters. tools/lint covers Python and C++.
_LINT = {
    "go": """test -z "$(gofmt -l producer worker)"
        go mod tidy -diff
        go vet ./...
        "$(go -C "$ROOT/client/go/scripts" tool -n staticcheck)" ./...""",
    "java": """mvn -q org.apache.maven.plugins:maven-checkstyle-plugin:3.6.0:check \
        -Dcheckstyle.config.location="$ROOT/client/java/checkstyle.xml" \
        -Dcheckstyle.includes='*.java' -Dcheckstyle.consoleOutput""",
    "node": """library=$ROOT/client/node
        "$library/node_modules/.bin/eslint" --config "$library/eslint.config.mjs" *.mjs
        "$library/node_modules/.bin/prettier" --config "$library/.prettierrc.json" --check *.mjs""",
}


@dataclasses.dataclass(frozen=True)
class Example:
    """The commands run in `folder`, and lack the queue's name."""

    language: str
    folder: pathlib.Path
    producer: list[str]
    worker: list[str]


def build(language: str) -> Example:
    """Reuses the last build if nothing has changed."""
    source = SOURCES / language
    files = {path.relative_to(source): path.read_text(encoding="utf-8")
             for path in sources(language)}
    files[pathlib.Path(PROTO.name)] = PROTO.read_text(encoding="utf-8")
    script, usage = pages.commands(files[pathlib.Path("README.md")])
    folder = CACHE / language
    script += _LINT.get(language, "")
    if language == "php":
        script = f"{shlex.quote(str(ROOT / 'tests/clients/basic/install_php.sh'))}\n{script}"

    CACHE.mkdir(parents=True, exist_ok=True)
    with folder.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        stamp = folder / "built"
        digest = hashlib.sha256(repr((script, files)).encode()).hexdigest()
        if not stamp.exists() or stamp.read_text() != digest:
            stamp.unlink(missing_ok=True)
            _write_changed(folder, files)
            pages.shell(script, folder, _environment(language))
            stamp.write_text(digest)
    producer, worker = map(shlex.split, usage.splitlines())
    return Example(language, folder, producer[:-2], worker[:-1])


def sources(language: str) -> list[pathlib.Path]:
    """The files of an example, without what a reader has built there."""
    folder = SOURCES / language
    names = run("git", "-C", folder, "ls-files", "--cached", "--others", "--exclude-standard")
    return [path for path in map(folder.joinpath, names.stdout.splitlines()) if path.exists()]


def _write_changed(folder: pathlib.Path, files: dict[pathlib.Path, str]) -> None:
    for name, text in files.items():
        path = folder / name
        if not path.exists() or path.read_text(encoding="utf-8") != text:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")


def _environment(language: str) -> dict[str, str]:
    environment = {**os.environ, "ROOT": str(ROOT)}
    if language == "go":
        root = run(ROOT / "tools/go", "env", "GOROOT", timeout_s=1800).stdout.strip()
        environment |= {"PATH": f"{root}/bin:{os.environ['PATH']}", "CGO_ENABLED": "0"}
    return environment
