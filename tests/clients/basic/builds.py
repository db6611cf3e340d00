"""Builds and lints the examples in the user's cache, with the commands of their READMEs."""

import dataclasses
import fcntl
import hashlib
import os
import pathlib
import shlex
import shutil

from tests.clients import pages
from tests.harness.process import run

ROOT = pathlib.Path(__file__).resolve().parents[3]
SOURCES = ROOT / "client/examples/basic"
PROTO = ROOT / "proto/holdfast/basic/v1/basic.proto"
CACHE = pathlib.Path(os.getenv("XDG_CACHE_HOME") or "~/.cache",
                     "holdfast-basic-examples").expanduser()
SLOTS = 32

# A change to each worker that gives it SLOTS slots: the file, the old text and the new one.
# The slowest builds come first, so that both cores stay busy.
_MORE_SLOTS = {
    "rust": ("src/bin/worker.rs", "ReserveRequest {", f"ReserveRequest {{ slots: {SLOTS},"),
    "go": ("worker/main.go", "ReserveRequest{", f"ReserveRequest{{Slots: {SLOTS}, "),
    "java": ("src/main/java/Worker.java", ".addAllQueues(", f".setSlots({SLOTS}).addAllQueues("),
    "cpp": ("worker.cc", "  request.mutable_q", f"  request.set_slots({SLOTS}); request.mutable_q"),
    "php": ("worker.php", "ReserveRequest([", f"ReserveRequest(['slots' => {SLOTS}, "),
    "node": ("worker.mjs", "Reserve({", f"Reserve({{ slots: {SLOTS},"),
    "ruby": ("worker.rb", "ReserveRequest.new(", f"ReserveRequest.new(slots: {SLOTS}, "),
    "python": ("worker.py", "ReserveRequest(", f"ReserveRequest(slots={SLOTS}, "),
}
LANGUAGES = tuple(_MORE_SLOTS)

# The libraries' linters. tools/lint covers Python and C++.
_LINT = {
    "go": """test -z "$(gofmt -l nodes producer worker)"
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


def build(language: str, *, more_slots: bool = False) -> Example:
    """Reuses the last build if nothing has changed. `more_slots` needs the plain build first."""
    source = SOURCES / language
    files = {path.relative_to(source): path.read_text(encoding="utf-8")
             for path in map(source.joinpath, _tracked(source))}
    files[pathlib.Path(PROTO.name)] = PROTO.read_text(encoding="utf-8")
    script, usage = pages.commands(files[pathlib.Path("README.md")])
    folder = CACHE / (f"{language}-slots" if more_slots else language)
    if more_slots:
        name, old, new = _MORE_SLOTS[language]
        assert files[pathlib.Path(name)].count(old) == 1, f"{name} must contain {old!r} once"
        files[pathlib.Path(name)] = files[pathlib.Path(name)].replace(old, new)
    else:
        script += _LINT.get(language, "")
    if language == "php":
        script = f"{shlex.quote(str(ROOT / 'tests/clients/basic/install_php.sh'))}\n{script}"

    CACHE.mkdir(parents=True, exist_ok=True)
    with folder.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        stamp = folder / "built"
        digest = hashlib.sha256(repr((script, files)).encode()).hexdigest()
        if not stamp.exists() or stamp.read_text() != digest:
            if more_slots and not folder.exists():
                shutil.copytree(CACHE / language, folder, symlinks=True)  # Saves most of the build.
            stamp.unlink(missing_ok=True)
            _write_changed(folder, files)
            pages.shell(script, folder, _environment(language))
            stamp.write_text(digest)
    producer, worker = map(shlex.split, usage.splitlines())
    return Example(language, folder, producer[:-2], worker[:-1])


def _tracked(folder: pathlib.Path) -> list[str]:
    """The files of a folder, without what a reader has built there."""
    return run("git", "-C", folder, "ls-files", "--cached", "--others",
               "--exclude-standard").stdout.splitlines()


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
