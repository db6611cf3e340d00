"""Settings that ask for TLS give TLS or an error, in the backend and in the starter."""

import os
import runpy
import unittest
from collections.abc import Mapping
from typing import Any
from unittest import mock

from django.core.exceptions import ImproperlyConfigured
from django.test import override_settings
from holdfast_queue import HoldfastError
from settings import backend
from shop.tasks import echo

from tests.clients.cluster import Cluster


def starter_options(variables: Mapping[str, str]) -> dict[str, Any]:
    with mock.patch.dict(os.environ, variables, clear=True):
        settings = runpy.run_path("cli/init/starters/django/settings.py")
    return settings["TASKS"]["default"]["OPTIONS"]


def enqueue(**options: object) -> Any:
    with (override_settings(TASKS={"default": backend(QUEUE_PREFIX="tls.", **options)}),
          echo.get_backend().client):
        return echo.get_result(echo.enqueue().id)


class TlsTest(unittest.TestCase):
    def test_the_starter_reaches_a_cluster_with_tls_and_tokens(self) -> None:
        with Cluster(os.environ["HOLDFAST_BINARY"], nodes=1, tls=True, auth=True) as cluster:
            self.assertEqual(enqueue(**starter_options(cluster.environment)).status, "READY")

    def test_the_starter_names_one_port_and_reads_the_switch(self) -> None:
        self.assertEqual(starter_options({}),
                         {"ENDPOINTS": "127.0.0.1:7400", "TOKEN": None, "TLS": False})
        for text, tls in (("1", True), ("true", True), ("", False), ("0", False), ("Off", False)):
            self.assertIs(starter_options({"HOLDFAST_USE_TLS": text})["TLS"], tls)
        self.assertEqual(list(starter_options({"HOLDFAST_CERT": __file__})["TLS"]), ["cert"])

    def test_tls_never_falls_back_to_plain_text(self) -> None:
        plain = os.environ["HOLDFAST_ENDPOINT"]
        for tls in (True, {}):
            self.assertRaises(HoldfastError, enqueue, TLS=tls, TOKEN="secret", TIMEOUT=0.3)
        for options in ({"TLS": {"ca": None}}, {"TLS": {"ca": ""}}, {"TLS": {"cert": "x"}},
                        {"TLS": "true"}, {"TLS": b""}, {"ENDPOINTS": f"https://{plain}"},
                        {"ENDPOINTS": f"grpcs://{plain}"}):
            self.assertRaises(ImproperlyConfigured, enqueue, TOKEN="secret", **options)
        self.assertEqual(list(echo.get_backend().client.list_queues("tls.")), [])
