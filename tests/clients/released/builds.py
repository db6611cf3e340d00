"""Builds a checkout's libraries in a temporary folder. The checkout itself stays untouched."""

import os
import pathlib
import shutil
import subprocess
from collections.abc import Mapping
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[3]
# The oldest that the Django backend supports, as in tests/clients/django.
DJANGO = ("django==5.2.20", "django-tasks==0.12.0")
# These JVMs end before the optimizing compiler pays off.
QUICK_JVM = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
TIMEOUT_S = 1800
_BUILT = ("node_modules", "dist", "generated", "target", "build", "*.egg-info")


def run(*command: object, env: Mapping[str, str] | None = None, **options: Any) -> str:
    """Returns the standard output. If the command fails, exits with all its output."""
    words = [str(word) for word in command]
    done = subprocess.run(words, capture_output=True, text=True, timeout=TIMEOUT_S,
                          stdin=subprocess.DEVNULL, env={**os.environ, **(env or {})}, **options)
    if done.returncode:
        raise SystemExit(f"{done.stdout[-8000:]}{done.stderr[-8000:]}\n"
                         f"{' '.join(words)}: exit code {done.returncode}")
    return str(done.stdout)


def _copy(checkout: pathlib.Path, library: str, folder: pathlib.Path) -> pathlib.Path:
    for part in ("proto", library):
        shutil.copytree(checkout / part, folder / "library" / part,
                        ignore=shutil.ignore_patterns(*_BUILT), dirs_exist_ok=True)
    return folder / "library" / library


def server(commit: str, folder: pathlib.Path) -> str:
    """Returns the holdfast of a release. HOLDFAST_RELEASED may name it, which saves its build."""
    return os.environ.get("HOLDFAST_RELEASED") or subprocess.check_output(
        ["tools/build/old_binary", commit, folder], text=True, cwd=ROOT).strip()


def python(checkout: pathlib.Path, folder: pathlib.Path, *packages: str) -> pathlib.Path:
    """Returns an interpreter that has the library, Django and `packages`."""
    run("/usr/bin/python3", "-m", "venv", "--system-site-packages", folder / "venv")
    interpreter = folder / "venv/bin/python"
    install = (interpreter, "-m", "pip", "install", "--no-compile")
    run(*install, "setuptools>=61", "wheel", *DJANGO, *packages)
    # Without isolation, releases up to 0.4.0 use this machine's protoc instead of downloading one.
    run(*install, "--no-build-isolation", _copy(checkout, "client/python", folder))
    return interpreter


def node(checkout: pathlib.Path, folder: pathlib.Path) -> pathlib.Path:
    """Returns the built package. Its tools are those that tools/setup has installed."""
    package = _copy(checkout, "client/node", folder)
    (package / "node_modules").symlink_to(ROOT / "client/node/node_modules")
    run("node", "build.mjs", cwd=package)
    return package


def go(*arguments: object, cwd: pathlib.Path, **env: str) -> str:
    # Go's tools run faster with more memory.
    return run(ROOT / "tools/go", *arguments, cwd=cwd,
               env={"CGO_ENABLED": "0", "GOGC": "400", **env})


def java(checkout: pathlib.Path, folder: pathlib.Path, *projects: str, **env: str) -> pathlib.Path:
    """Builds the library, and `projects` in `folder` with it. Returns the library's `target`.

    Each `target` gets a file `classpath`. Nothing is installed into the local Maven repository.
    """
    library = _copy(checkout, "client/java", folder)
    modules = "".join(f"<module>{name}</module>" for name in (library.relative_to(folder),
                                                              *projects))
    (folder / "pom.xml").write_text(
        "<project><modelVersion>4.0.0</modelVersion><groupId>released</groupId>"
        "<artifactId>all</artifactId><version>1</version><packaging>pom</packaging>"
        f"<modules>{modules}</modules></project>")
    run("mvn", "-B", "-ntp", "-Dmaven.javadoc.skip", "package",
        "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:build-classpath",
        "-Dmdep.outputFile=target/classpath", cwd=folder, env={"MAVEN_OPTS": QUICK_JVM, **env})
    return library / "target"


def spring(checkout: pathlib.Path, folder: pathlib.Path, *projects: str,
           **env: str) -> pathlib.Path:
    """Like java(), with the Spring Boot starter. Returns the starter's `target`."""
    _copy(checkout, "client/go/outbox", folder)
    starter = _copy(checkout, "client/spring", folder)
    java(checkout, folder, str(starter.relative_to(folder)), *projects, **env)
    return starter / "target"
