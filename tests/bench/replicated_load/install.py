"""Installs the other systems, and builds the load program. It repeats only what has changed."""

import functools
import os
import pathlib
import tempfile

from tests.bench.libraries_load.cache import once, run_in

FOLDER = pathlib.Path(tempfile.gettempdir(), f"holdfast-replicated-{os.geteuid()}")
_HERE = pathlib.Path(__file__).resolve().parent
_GO = _HERE.parents[2] / "tools/go"
_BASIC = _HERE.parents[2] / "proto/holdfast/basic/v1"
# The clients are in go/go.mod, and Kafka is in pom.xml.
_NATS = "github.com/nats-io/nats-server/v2@v2.15.3"
_RABBITMQ = "rabbitmq-server=4.2.5"


def load(cache: pathlib.Path) -> None:
    """Builds with the checkout's Go library, and with the messages of its basic API."""
    plugin = cache / "protoc-gen-go"
    run_in(_HERE / "go", _GO, "build", "-o", plugin, "google.golang.org/protobuf/cmd/protoc-gen-go")
    run_in(_HERE / "go", "protoc", f"--plugin={plugin}", f"--proto_path={_BASIC}", "basic.proto",
           "--go_out=module=replicated_load,Mbasic.proto=replicated_load/basicv1:.")
    run_in(_HERE / "go", _GO, "build", "-o", cache / "load")


def _kafka(home: pathlib.Path) -> None:
    home.mkdir()
    (home / "pom.xml").write_text((_HERE / "pom.xml").read_text())
    run_in(home, "mvn", "-B", "-q", "-DoutputDirectory=libs",
           "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies")


def server(cache: pathlib.Path, name: str) -> None:
    """Installs the server into the folder of that name. Holdfast needs nothing."""
    home, run = cache / name, functools.partial(run_in, cache)
    if name == "nats":
        once(home, _NATS,
             lambda: run("env", "CGO_ENABLED=0", f"GOBIN={home}", _GO, "install", _NATS))
    elif name == "rabbitmq":
        once(home, _RABBITMQ,
             lambda: run("micromamba", "create", "-y", "-r", cache / "mamba", "-p", home,
                         "--override-channels", "-c", "conda-forge", _RABBITMQ))
    elif name == "kafka":
        once(home, (_HERE / "pom.xml").read_text(), lambda: _kafka(home))
