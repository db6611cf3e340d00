"""Client.from_environment: environment_test.py HOLDFAST"""

from __future__ import annotations

import asyncio
import os
import pathlib
import tempfile
import traceback
import unittest
from typing import Any
from unittest import mock

from grpc import ssl_channel_credentials
from node_case import freeze_streams, main, open_stream
from tests.clients.cluster import Cluster
from tests.harness.node import Node
from tests.harness.process import run

from holdfast_queue import AsyncClient, Client, HoldfastError

PEM = b"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"


class EnvironmentTest(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def file(self, name: str, contents: bytes) -> pathlib.Path:
        (self.folder / name).write_bytes(contents)
        return self.folder / name

    def variables(self, **variables: object) -> Any:
        named = {f"HOLDFAST_{name}": str(value) for name, value in variables.items()}
        return mock.patch.dict(os.environ, named, clear=True)

    def client(self, options: dict[str, Any] | None = None, **variables: object) -> Client:
        with self.variables(**variables):
            hf = Client.from_environment(**(options or {}))
        self.addCleanup(hf.close)
        return hf

    def test_empty_variables_count_as_unset(self) -> None:
        names = ("ENDPOINT", "USE_TLS", "CA", "CERT", "KEY", "SERVER_NAME", "TOKEN", "TOKEN_FILE")
        hf = self.client(**dict.fromkeys(names, " "))
        self.assertEqual((hf.endpoints, hf._options), (["127.0.0.1:7400"], Client()._options))

    def test_the_constructor_reads_no_variables(self) -> None:
        with self.variables(ENDPOINT="127.0.0.1:1", USE_TLS="1", TOKEN="hf_a"):
            hf = Client()
        self.assertEqual((hf.endpoints, hf._options), (["127.0.0.1:7400"], Client()._options))

    def test_tls_is_on_if_asked_for_or_implied(self) -> None:
        for word, expected in ((" TRUE\r", True), ("1", True), ("Off", False), ("0", False)):
            self.assertIs(self.client(USE_TLS=word)._options.tls, expected)
        self.assertTrue(self.client(USE_TLS="false", CA=self.file("ca", PEM))._options.tls)
        self.assertTrue(self.client(SERVER_NAME="[::1]")._options.tls)
        self.assertTrue(self.client({"server_name": "localhost"})._options.tls)
        self.assertRaisesRegex(ValueError, "needs TLS", Client, server_name="localhost")

    def test_arguments_override_even_invalid_variables(self) -> None:
        options = {"endpoints": "127.0.0.1:1", "tls": False, "token": "", "timeout": 3}
        hf = self.client(options, ENDPOINT="a:b", CA="/", SERVER_NAME="a b", TOKEN_FILE="/")
        self.assertEqual((hf.endpoints, hf.timeout), (["127.0.0.1:1"], 3))
        self.assertEqual(hf._options, Client()._options)
        self.assertEqual(self.client({"token": None}, TOKEN="hf_a")._options.token, "hf_a")

    def test_each_part_of_tls_overrides_only_its_variable(self) -> None:
        ca, other = self.file("ca", PEM), PEM.replace(b"AAAA", b"BBBB")
        self.assertEqual(self.client({"tls": True}, CA=ca)._options.ca, PEM)
        self.assertEqual(self.client({"tls": {"ca": other}}, CA="/")._options.ca, other)
        with mock.patch("grpc.ssl_channel_credentials", wraps=ssl_channel_credentials) as create:
            self.client({"tls": {"cert": other, "key": other}}, CA=ca, KEY="/")
        create.assert_called_once_with(PEM, other, other)

    def test_a_token_file_wins_in_any_common_encoding(self) -> None:
        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            file = self.file("token", " hf_a \r\n\r\n".encode(encoding))
            hf = self.client(TOKEN_FILE=f" {file} ", TOKEN="hf_b")
            self.assertEqual(hf._options.metadata, (("authorization", "Bearer hf_a"),))

    def test_a_jwt_follows_its_file_and_stays_while_the_file_is_replaced(self) -> None:
        file = self.file("token", b"eyJ1\n")
        options = self.client(TOKEN_FILE=file)._options
        for contents, expected in ((b"eyJ2", "eyJ2"), (b"", "eyJ2"), (b"eyJ3\r\n", "eyJ3")):
            file.write_bytes(contents)
            self.assertEqual(options.metadata[0][1], f"Bearer {expected}")
        file.unlink()
        self.assertEqual(options.metadata[0][1], "Bearer eyJ3")

    def test_an_error_names_the_variable_and_never_a_secret(self) -> None:
        secret = "hf_" + os.urandom(8).hex()
        for name, value, why in (
            ("ENDPOINT", "http://127.0.0.1", "without http://"),
            ("USE_TLS", "maybe", "true or false"),
            ("SERVER_NAME", "localhost:7400", "DNS name"),
            ("CERT", self.file("cert", PEM), "only together"),
            ("KEY", self.file("key", PEM), "only together"),
            ("CA", self.folder / "missing", "could not read .*missing"),
            ("CA", self.folder, "could not read"),
            ("CA", self.file("text", secret.encode()), "not a PEM file"),
            ("CA", f"-----BEGIN {secret}", "not its contents"),
            ("CA", f"LS0tLS1CRUdJTi{secret}", "not its contents"),
            ("TOKEN", f"{secret}\nmore", "one line"),
            ("TOKEN_FILE", secret, "not its contents"),
            ("TOKEN_FILE", self.file("empty", b"\r\n"), "is empty"),
            ("TOKEN_FILE", self.file("two", f"{secret}\n{secret}".encode()), "one line"),
            ("TOKEN_FILE", self.file("large", b"a" * ((4 << 20) + 1)), "larger than 4 MiB"),
        ):
            with self.assertRaisesRegex(ValueError, f"HOLDFAST_{name}.*{why}") as raised:
                self.client(**{name: value})
            printed = traceback.format_exception(ValueError, raised.exception, None)
            self.assertNotIn(secret, "".join(printed))

    def test_both_clients_connect_with_tls_and_a_token(self) -> None:
        async def enqueue() -> int:
            async with AsyncClient.from_environment() as hf:
                return await hf.enqueue("mail", "async")

        with Cluster(os.environ["HOLDFAST_BIN"], nodes=1, tls=True, auth=True) as cluster:
            token = self.file("token", cluster.environment["HOLDFAST_TOKEN"].encode() + b"\r\n")
            node = {"ENDPOINT": cluster.endpoints, "CA": cluster.environment["HOLDFAST_CA"]}
            with self.variables(**node, TOKEN_FILE=token):
                job_id = asyncio.run(enqueue())
            self.assertEqual(self.client(**node, TOKEN_FILE=token).get_job(job_id).data, "async")
            with self.assertRaisesRegex(HoldfastError, "NOT_AUTHENTICATED"):
                self.client(**node, TOKEN="wrong").get_job(job_id)

            certs = pathlib.Path(node["CA"]).parent
            run(os.environ["HOLDFAST_BIN"], "cert", "create", "--dir", certs, "--client", "billing")
            cluster.create_token("billing", "inspect:mail", "--certificate", "billing")
            pair = {"CERT": certs / "client-billing.pem", "KEY": certs / "client-billing.key"}
            self.assertEqual(self.client(**node, **pair).get_job(job_id).data, "async")

    def test_the_server_name_replaces_the_host_for_calls_and_streams(self) -> None:
        binary, ca = os.environ["HOLDFAST_BIN"], self.folder / "ca.pem"
        run(binary, "cert", "create", "--dir", self.folder, "--node", "1=queue.test")
        freeze_streams(self)
        # Every certificate names 127.0.0.1.
        node = Node(binary, tls_dir=self.folder, listen="127.0.0.2:0")
        node.client_env["HOLDFAST_SERVER_NAME"] = "queue.test"
        with node:
            hf = self.client(ENDPOINT=node.address, CA=ca, SERVER_NAME="queue.test")
            self.assertTrue(open_stream(hf, "mail").is_open)
            for name in ("", "other.test"):
                hf = self.client({"timeout": 0.3}, ENDPOINT=node.address, CA=ca, SERVER_NAME=name)
                self.assertRaises(HoldfastError, hf.get_queue, "mail")


if __name__ == "__main__":
    main()
