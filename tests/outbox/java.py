"""Runs Java programs with the library and PostgreSQL's driver."""

import functools
import pathlib
import shutil
import sys
import urllib.parse

from tests.harness.process import StrPath, run
from tests.outbox.case import SCRATCH

_ENV = {"JDK_JAVA_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC", "LC_ALL": "C.UTF-8"}


@functools.cache
def _classpath() -> str:
    for part in ("proto", "client/java"):
        shutil.copytree(part, SCRATCH / "java" / part, ignore=shutil.ignore_patterns("target"))
    library = SCRATCH / "java/client/java"
    run("mvn", "-B", "-q", f"-Dmaven.repo.local={sys.prefix}/maven", "-f", library, "compile",
        "dependency:build-classpath", "-Dmdep.outputFile=target/classpath", env=_ENV,
        timeout_s=1800)
    dependencies = pathlib.Path(library, "target/classpath").read_text()
    return f"{library}/target/classes:{dependencies}:{sys.prefix}/postgresql.jar"


def run_java(source: StrPath, *arguments: str, url: str) -> None:
    """Passes the database's URL in JDBC_DATABASE_URL."""
    parts = urllib.parse.urlsplit(url)
    jdbc = (f"jdbc:postgresql://{parts.hostname}:{parts.port}{parts.path}"
            f"?user={parts.username}&password={parts.password}")
    run("java", "-cp", _classpath(), source, *arguments, env=_ENV | {"JDBC_DATABASE_URL": jdbc})
