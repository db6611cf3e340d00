"""URLs, TLS and tokens, and the parsers of the transport."""

import os
import pathlib
import random
import re
import unittest

import holdfast_queue.celery  # noqa: F401
from case import Case, Shop, result_of
from holdfast_queue._broker._broker import Binding
from holdfast_queue._broker._settings import Settings
from holdfast_queue.celery import _envelope, _routes
from kombu import Connection
from kombu.exceptions import OperationalError

from tests.harness import ports
from tests.harness.node import Node, create_certificates
from tests.harness.process import temporary_folder

TOKEN = "hf_se/cr+et="
NODES = ("a:7400", "b:7401")


def read(url, **options):
    connection = Connection(url, **options)
    configuration = connection.transport.configuration
    assert connection.clone().transport.configuration == configuration
    shown = connection.info()
    del shown["password"]  # as Celery does
    assert TOKEN not in f"{connection!r} {shown} {configuration}"
    return configuration


class Urls(unittest.TestCase):
    def test_forms_that_people_write(self):
        plain, secret = Settings(NODES), Settings(NODES, TOKEN, tls=True, namespace="shop")
        cases = [
            ("holdfast://a,b:7401", {}, plain),
            (" holdfast://a:7400, b:7401//\n", {}, plain),
            ("holdfast://a;holdfast://b:7401;", {}, plain),
            (["holdfast://a/", "holdfast://b:7401/"], {}, plain),
            ("holdfast://a,b:7401/0", {}, plain),
            ("holdfast://[::1]:7400", {}, Settings(("[::1]:7400",))),
            ("holdfast://", {}, Settings()),
            (f"holdfasts://:{TOKEN}@a,b:7401/shop", {}, secret),
            ("holdfasts://app:hf_se%2Fcr%2Bet%3D@a,b:7401/shop/", {}, secret),
            (f"holdfast://{TOKEN}@a/shop?tls=True;holdfast://{TOKEN}@b:7401/shop", {}, secret),
            (f"holdfast://a,b:7401/shop?token={TOKEN}", {"ssl": True}, secret),
            ("holdfast://a,b:7401", {"transport_options": {
                "token": TOKEN, "tls": True, "global_keyprefix": "shop", "visibility_timeout": 9}},
             secret),
            ("holdfast://a,b:7401", {"ssl": {"ssl_ca_certs": "ca.pem"}},
             Settings(NODES, tls=True, ca="ca.pem")),
        ]
        for url, options, expected in cases:
            self.assertEqual(read(url, **options).settings, expected, url)

    def test_options(self):
        self.assertEqual(read("holdfast://a")[1:], (None, False))
        self.assertEqual(read("holdfast://a?lease=2m&zero_first=yes")[1:], (120, True))
        redis_habit = {"priority_steps": range(10), "lease": 1.5}
        self.assertEqual(read("holdfast://a", transport_options=redis_habit)[1:], (1.5, True))
        with self.assertWarnsRegex(UserWarning, "ignores queue_order_strategy"):
            ordered = read("holdfast://a", transport_options={"queue_order_strategy": "priority"})
        self.assertTrue(ordered.zero_first)

    def test_errors_name_the_cause_and_hide_the_token(self):
        for rest, cause in (("a?tsl=1", "unknown option"), ("a?tls=maybe", "true or false"),
                            ("a:port", "port number"), ("a?lease=0.1", "between 1 s"),
                            ("a;redis://b", "must begin with holdfast://")):
            with self.assertRaisesRegex(ValueError, cause) as caught:
                read(f"holdfast://:{TOKEN}@{rest}")
            self.assertNotIn(TOKEN, str(caught.exception))

    def test_random_urls_give_settings_or_an_error(self):
        rng = random.Random(1)
        parts = [*":/@?&=,;%[]# .", "a", "7400", "tls", "lease", "%00", "é", "holdfast://", "-1"]
        for _ in range(5000):
            url = "holdfast://" + "".join(rng.choices(parts, k=rng.randrange(8)))
            try:
                configuration = Connection(url).transport.configuration
            except ValueError:
                continue
            self.assertEqual(read(url), configuration, url)


class Formats(unittest.TestCase):
    def test_queue_names_are_legal_and_distinct(self):
        rng = random.Random(2)
        names = {"".join(rng.choices("a-$@: é24", k=rng.choice([1, 2, 3, 90])))
                 for _ in range(5000)}
        legal = {Settings().queue(name) for name in names}
        self.assertEqual(len(legal), len(names))
        for name in legal:
            self.assertRegex(name, r"^(?!-)[A-Za-z0-9+/;.$_()-]{1,200}$")

    def test_topics_match_as_a_regular_expression_would(self):
        rng = random.Random(3)
        for _ in range(5000):
            pattern = rng.choices("ab*#", k=rng.randint(1, 4))
            key = ".".join(rng.choices("ab", k=rng.randint(1, 4)))
            expression = "".join({"*": r"\.\w", "#": r"(\.\w)*"}.get(p, rf"\.{p}") for p in pattern)
            self.assertEqual(_routes.matches(Binding("x", "topic", ".".join(pattern), "q"), key),
                             bool(re.fullmatch(expression, f".{key}")), (pattern, key))

    def test_envelope_keeps_a_message_and_rejects_damage(self):
        rng = random.Random(4)
        for body in ("[1, 'é']", rng.randbytes(50), b""):
            headers = {"task": "t", "id": "1", "argsrepr": "('\ud800',)", "more": [None, {"a": 1}]}
            data = _envelope.encode({"body": body, "headers": headers, "properties": {"p": 1},
                                     "content_type": "a/b", "content_encoding": "binary",
                                     "delivery_info": {"exchange": ""}})
            message = _envelope.decode(data, None, 1)
            self.assertEqual(message.body, body.encode() if isinstance(body, str) else body)
            self.assertEqual((message.headers, message.properties), (headers, {"p": 1}))
            for _ in range(2000):
                at = rng.randrange(len(data))
                inserted = rng.choice([b"", b'"', b"[", b"1"])
                damaged = data[:at] + inserted + data[at + rng.randrange(9):]
                try:
                    self.assertIsInstance(_envelope.decode(damaged, None, 1).headers, dict)
                except ValueError as error:
                    self.assertIn("not a Celery message", str(error))


class Access(Case):
    def test_tls_and_a_token_that_nothing_shows(self):
        folder = pathlib.Path(self.enterContext(temporary_folder()))
        binary, admin = os.environ["HOLDFAST_BINARY"], "a" * 40
        (folder / "tokens").mkdir()
        (folder / "tokens/admin.token").write_text(admin)
        node = Node(binary, shards=1, auth="required", tokens_dir=folder / "tokens",
                    tls_dir=create_certificates(binary, folder / "tls"))
        node.client_env["HOLDFAST_TOKEN"] = admin
        self.enterContext(node)
        allowed = "enqueue:shop.*,work:shop.*,inspect:shop.*"
        token = node.cli("token", "create", "shop", "--allow", allowed).stdout.split()[0]
        url = f"holdfasts://:{token}@{node.address}/shop?ca={folder}/tls/ca.pem"
        shop = self.enterContext(Shop(node.address, broker_url=url))
        worker = shop.worker("-l", "debug", "-E")
        self.assertEqual(result_of(shop["echo"].apply_async([1], countdown=0.1)), 1)
        shop.app.control.revoke("any")
        inspect = shop.app.control.inspect(["w1@shop"], timeout=30)
        reports = [inspect.stats(), inspect.report(), shop.celery("report")]
        self.assertTrue(all(reports))
        self.stop(worker)
        self.assertNotIn(token, f"{reports} {worker.log.read_text()}")

        worker = shop.worker()
        result_of(shop["echo"].delay(2))
        node.cli("token", "revoke", "shop")
        worker.wait_until(lambda: "token" in worker.log_tail().lower())
        with self.assertRaisesRegex(OperationalError, "token"):
            shop["echo"].delay(3)

        token = node.cli("token", "create", "shop2", "--allow", allowed).stdout.split()[0]
        url = f"holdfasts://:{token}@{node.address}/shop?ca={folder}/tls/ca.pem"
        outside = self.enterContext(Shop(node.address, broker_url=url.replace("/shop?", "/other?")))
        with self.assertRaisesRegex(OperationalError, "permission"):
            outside["echo"].delay(1)
        denied = outside.worker(wait=False)
        denied.wait()
        self.assertIn("permission", denied.log.read_text())

    def test_producer_fails_and_worker_waits_without_a_cluster(self):
        address = ports.reserve_address()
        shop = self.enterContext(Shop(address))
        worker = shop.worker(wait=False)
        with self.assertRaisesRegex(OperationalError, address):
            shop["echo"].delay(1)
        worker.wait_until(lambda: "Cannot connect to holdfast://" in worker.log_tail())
        with Node(os.environ["HOLDFAST_BINARY"], shards=1, listen=address):
            self.assertEqual(result_of(shop["echo"].delay(2)), 2)
