"""Installs the servers, the libraries and their programs. It repeats only what has changed."""

import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable

from tests.bench.libraries_load.plan import SUITES, System
from tests.harness.wait import Failed

FOLDER = pathlib.Path(tempfile.gettempdir(), f"holdfast-libraries-{os.geteuid()}")
_HERE = pathlib.Path(__file__).resolve().parent
_GO = _HERE.parents[2] / "tools/go"
_CONDA = ("redis-server=8.8", "postgresql=18", "nodejs=24")
_RABBITMQ = "rabbitmq-server=4.2"
_NATS = "github.com/nats-io/nats-server/v2@v2.14.9"
# The peers for Go and Java are in go/go.mod and java/pom.xml.
_NPM = ("bullmq@6.9.0", "ioredis@6.2.0", "@dbos-inc/dbos-sdk@5.3.0",
        "@restatedev/restate-server@1.8.1", "@restatedev/restate-sdk@1.17.2",
        "@restatedev/restate-sdk-clients@1.17.2")
_PIP = ("celery[redis]==5.7.0", "dramatiq[redis]==2.2.1", "hiredis==3.5.0", "gevent==26.9.0")
_STEP_SECONDS_MAX = 1800


def run_in(folder: pathlib.Path, *command: object) -> str:
    words = [str(word) for word in command]
    done = subprocess.run(words, cwd=folder, capture_output=True, text=True, check=False,
                          timeout=_STEP_SECONDS_MAX, env=os.environ | {"DO_NOT_TRACK": "1"})
    if done.returncode:
        raise Failed(f"{' '.join(words)} failed in {folder}:\n{done.stdout}{done.stderr}")
    return done.stdout


def once(folder: pathlib.Path, inputs: object, make: Callable[[], object]) -> None:
    """Removes the folder and calls `make`, unless the folder was made from the same inputs."""
    stamp, digest = folder / "inputs.sha256", hashlib.sha256(repr(inputs).encode()).hexdigest()
    if not stamp.exists() or stamp.read_text() != digest:
        print(f"installing {folder}", file=sys.stderr)
        shutil.rmtree(folder, ignore_errors=True)
        make()
        stamp.write_text(digest)


def _sources(checkout: pathlib.Path, language: str) -> dict[str, bytes]:
    names = run_in(checkout, "git", "ls-files", "--cached", "--others", "--exclude-standard",
                   "proto", f"client/{language}").splitlines()
    return {name: (checkout / name).read_bytes()
            for name in sorted(names) if (checkout / name).is_file()}


# Each of the next three installs our library from `source`, or the peers if that is None.
def _node(home: pathlib.Path, source: pathlib.Path | None) -> None:
    if source:
        run_in(source, "npm", "ci", "--no-audit", "--no-fund")
        run_in(source, "npm", "pack")
    (home / "package.json").write_text("{}")
    run_in(home, "npm", "install", "--no-audit", "--no-fund", "--ignore-scripts",
           *(source.glob("*.tgz") if source else _NPM))


def _python(home: pathlib.Path, source: pathlib.Path | None) -> None:
    run_in(home, sys.executable, "-m", "venv", ".")
    run_in(home, "bin/pip", "install", *([source] if source else _PIP))


def _java(home: pathlib.Path, source: pathlib.Path | None) -> None:
    shutil.copy(_HERE / "java/pom.xml", home)
    run_in(source or home, "mvn", "-B", "-q", "package",
           "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies",
           "-DincludeScope=runtime", f"-DoutputDirectory={home}/lib")
    for jar in (source or home).glob("target/*.jar"):
        shutil.copy(jar, home / "lib")


def _install_libraries(home: pathlib.Path, language: str, files: dict[str, bytes]) -> None:
    """Builds from a copy of our `files`, so that the checkout stays clean."""
    home.mkdir(parents=True)
    for name, content in files.items():
        path = home / "source" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
    install = {"node": _node, "python": _python, "java": _java}[language]
    install(home, home / "source/client" / language if files else None)


def _java_class(system: System) -> str:
    return "WithHoldfast" if system.is_ours else f"With{system.title}"


class Cache:
    """A folder with the installations. It is locked until close(), so runs cannot overlap."""

    def __init__(self, folder: pathlib.Path) -> None:
        folder.mkdir(mode=0o755, parents=True, exist_ok=True)
        if folder.stat().st_uid != os.geteuid():
            raise Failed(f"{folder} belongs to another user: choose another --cache")
        self.folder, self.bin = folder, folder / "holdfast-conda/bin"
        self._installed: set[tuple[pathlib.Path, str]] = set()
        self._lock = (folder / "lock").open("a")
        try:
            fcntl.flock(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise Failed(f"another run uses {folder}: wait, or choose another --cache") from None

    def close(self) -> None:
        self._lock.close()

    def home(self, system: System) -> pathlib.Path:
        """The folder in which the system's programs run."""
        owner = "old" if system.is_old else "new" if system.is_ours else "peers"
        return self.folder / f"holdfast-{SUITES[system.suite].language}-{owner}"

    def install(self, system: System, checkout: pathlib.Path) -> None:
        home, language = self.home(system), SUITES[system.suite].language
        if (home, system.library) in self._installed:
            return
        self._conda(self.bin.parent, *_CONDA)
        if language != "go":  # Go has its own cache.
            files = _sources(checkout, language) if system.is_ours else {}
            peers = {"node": _NPM, "python": _PIP, "java": (_HERE / "java/pom.xml").read_text()}
            once(home, files or peers[language], lambda: _install_libraries(home, language, files))
        shutil.copytree(_HERE / language, home, dirs_exist_ok=True)
        if language == "go":
            run_in(home, _GO, "mod", "edit",
                   f"-replace=holdfast.example/holdfast={checkout}/client/go")
            run_in(home, "env", "CGO_ENABLED=0", _GO, "build", "-mod=mod", "-o", "bin/",
                   f"./{system.library}")
        elif language == "java":
            run_in(home, "javac", "-Xlint:all,-classfile,-path", "-Werror", "-cp", "lib/*",
                   "Load.java", f"{_java_class(system)}.java")
        self._installed.add((home, system.library))

    def install_servers(self) -> dict[str, str]:
        """Installs the servers of `peers`. Returns the environment in which it finds them."""
        rabbitmq, nats = self.folder / "holdfast-rabbitmq", self.folder / "holdfast-nats"
        self._conda(self.bin.parent, *_CONDA)
        self._conda(rabbitmq, _RABBITMQ)
        once(nats, _NATS, lambda: run_in(
            self.folder, "env", "CGO_ENABLED=0", f"GOBIN={nats}", _GO, "install", _NATS))
        return {"PATH": f"{nats}:{self.bin}:{rabbitmq}/bin:{os.environ['PATH']}",
                "RABBITMQ_SCRIPTS_DIR": f"{rabbitmq}/lib/rabbitmq/sbin"}

    def _conda(self, prefix: pathlib.Path, *packages: str) -> None:
        once(prefix, packages, lambda: run_in(
            self.folder, "micromamba", "create", "-y", "-r", self.folder / "mamba",
            "-p", prefix, "--override-channels", "-c", "conda-forge", *packages))

    def command(self, system: System) -> list[object]:
        """Starts the system's program in home()."""
        commands: dict[str, list[object]] = {
            "node": [self.bin / "node", "jobs.mjs", system.library],
            "flows": [self.bin / "node", "flows.mjs", system.library],
            "python": ["bin/python", f"with_{system.library.replace('-', '_')}.py"],
            "go": [f"bin/{system.library}"],
            "java": ["java", "-cp", ".:lib/*", _java_class(system)],
        }
        return commands[system.suite]
