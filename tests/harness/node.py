"""One `holdfast serve` on loopback."""

import contextlib
import functools
import http.client
import itertools
import json
import os
import pathlib
import re
import subprocess
import unittest
from collections.abc import Iterable, Mapping
from typing import Any, Self

from tests.harness import ports
from tests.harness.process import Process, StrPath, run
from tests.harness.wait import PATIENCE_S

# Most tests of permissions set up their queues without a token, so their node stays open.
ACCEPT_OPEN_NODE = {"HOLDFAST_ACCEPT": "token_protects_nothing"}
_LISTS_HEALTH = re.compile(r"^  ([a-z-]+, )*health\b", re.MULTILINE)


class Node(Process):
    """A node. It starts at once; wait_ready() or a `with` block waits until it serves.

    `flags` go to `holdfast serve` as they are. `settings` are flags too: shards=2 is --shards=2,
    and None leaves a flag out. Unless they say otherwise, the node keeps its data in
    `folder`/data, listens for gRPC on a reserved port, and has no HTTP, beanstalkd or SQS port.
    In a Bazel test it has two loops, unless HOLDFAST_LOOPS is set. Benchmarks get the default.

    `prefix` is a command that executes the node in its own process, such as valgrind or env.
    `folder` and `env` are those of Process. `client_env` is added to the environment of cli():
    it has the CA if `tls_dir` is set, and a test may add HOLDFAST_TOKEN.

    If the binary is static and the environment has LD_PRELOAD, the test is skipped.
    """

    def __init__(self, binary: StrPath, *flags: object, folder: StrPath | None = None,
                 prefix: Iterable[object] = (), env: Mapping[str, str] | None = None,
                 **settings: object) -> None:
        self.binary = os.path.abspath(binary)
        self.flags = [str(flag) for flag in flags]
        self.prefix = list(prefix)
        self.settings = settings
        self.client_env: dict[str, str] = {}
        if tls_dir := settings.get("tls_dir"):
            self.client_env["HOLDFAST_CA"] = os.path.abspath(f"{tls_dir}/ca.pem")
        super().__init__((), folder=folder, env=env)

    def __enter__(self) -> Self:
        try:
            return self.wait_ready()
        except BaseException:
            self.close()
            raise

    def start(self) -> Self:
        """Starts the node again, with the current `binary`, `prefix`, `flags` and `settings`."""
        if "LD_PRELOAD" in {**os.environ, **self.env} and _is_static(self.binary):
            raise unittest.SkipTest("a static binary cannot preload a library")
        if self._child is None:
            self._choose_address()
        defaults: dict[str, object] = {"data_dir": self.folder / "data", "listen_beanstalk": "none"}
        if "--listen-http" in _help(self.binary, "serve"):
            defaults["listen_http"] = "none"
        if "TEST_TMPDIR" in os.environ and "HOLDFAST_LOOPS" not in {**os.environ, **self.env}:
            defaults["loops"] = 2
        named = {name: value for name, value in defaults.items() if not self._flag(name)}
        named |= self.settings
        self.data = pathlib.Path(str(named.get("data_dir") or self._flag("data_dir")))
        self.command = [*self.prefix, self.binary, "serve", *self.flags]
        self.command += [f"{_flag_name(name)}={value}"
                         for name, value in named.items() if value is not None]
        if self._child is None or not self.running():
            (self.data / "ports.json").unlink(missing_ok=True)
        return super().start()

    def restart(self) -> Self:
        """Stops the node as an operator does, and starts it again."""
        self.stop()
        return self.start()

    @property
    def address(self) -> str:
        """HOST:PORT for gRPC. Unless the test chose port 0, it is the same after a restart."""
        chosen = str(self.settings.get("listen") or self._flag("listen"))
        return chosen if chosen and not chosen.endswith(":0") else self.ports()["grpc"]

    def ports(self) -> dict[str, str]:
        """Waits until the node has started. Returns its addresses: grpc, http, beanstalk, sqs."""
        text = self.wait_until((self.data / "ports.json").read_text, "the node's ports.json",
                               ignore=FileNotFoundError)
        return dict(json.loads(text))

    def wait_ready(self, timeout_s: float = PATIENCE_S) -> Self:
        """Waits until the node has caught up and answers calls that need a leader."""
        self.wait_until((self.data / "ports.json").exists, "the node to start",
                        timeout_s=timeout_s)
        # Releases without `health` answer `queue list` once every shard has a leader.
        probe = ["health"] if _LISTS_HEALTH.search(_help(self.binary)) else ["queue", "list"]
        self.wait_until(lambda: self.cli(*probe, codes=range(256)).returncode == 0,
                        "the node to be ready", timeout_s=timeout_s)
        return self

    def cli(self, *arguments: object, **options: Any) -> subprocess.CompletedProcess[str]:
        """Runs a client command against this node. `options` are those of process.run()."""
        endpoint = {"HOLDFAST_ENDPOINT": self.address}
        if ("token", "create") in itertools.pairwise(arguments):
            endpoint |= ACCEPT_OPEN_NODE
        options["env"] = endpoint | self.client_env | options.get("env", {})
        return run(self.binary, *arguments, **options)

    def ask(self, *arguments: object, **options: Any) -> Any:
        """Like cli(), but returns the command's JSON output, or None if there is none."""
        end = arguments.index("--") if "--" in arguments else len(arguments)
        done = self.cli(*arguments[:end], "--format", "json", *arguments[end:], **options)
        return json.loads(done.stdout.strip() or "null")

    def connection(self, port: str = "http") -> http.client.HTTPConnection:
        """Returns a new connection without TLS to one of ports(). The caller closes it."""
        return http.client.HTTPConnection(self.ports()[port], timeout=PATIENCE_S)

    def request(self, method: str, path: str, body: bytes | str | None = None,
                headers: Mapping[str, str] | None = None, port: str = "http") -> tuple[int, str]:
        """Sends one HTTP request, and never retries. Returns the status and the body."""
        with contextlib.closing(self.connection(port)) as connection:
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
            return response.status, response.read().decode()

    def _choose_address(self) -> None:
        if "listen" not in self.settings and not self._flag("listen"):
            port = ports.reserve_port()
            self._cleanup.callback(ports.release_port, port)
            self.settings["listen"] = f"{ports.HOST}:{port}"

    def _flag(self, setting: str) -> str:
        """The value that `flags` has for a setting, or ""."""
        words = [part for flag in self.flags for part in flag.split("=", 1)]
        name = _flag_name(setting)
        return words[words.index(name) + 1] if name in words else ""


def create_certificates(binary: StrPath, folder: StrPath, nodes: int = 1) -> pathlib.Path:
    """Creates a CA and certificates for the nodes 1 to `nodes`. Returns the value for `tls_dir`."""
    ids = ",".join(str(node) for node in range(1, nodes + 1))
    run(os.path.abspath(binary), "cert", "create", "--dir", folder, "--node", ids)
    return pathlib.Path(folder)


def _flag_name(setting: str) -> str:
    return "--" + setting.replace("_", "-")


def _is_static(binary: str) -> bool:
    """A dynamic binary names its loader in its first page."""
    with open(binary, "rb") as file:
        start = file.read(4096)
    return start.startswith(b"\x7fELF") and b"/ld-linux" not in start


@functools.cache
def _help(binary: str, *command: str) -> str:
    return run(binary, *command, "--help").stdout
