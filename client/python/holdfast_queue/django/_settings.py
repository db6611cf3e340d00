"""Reads a backend's OPTIONS."""

from __future__ import annotations

import difflib
import re
import threading
from collections.abc import Mapping
from typing import Any

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured

from .._client._client import CALL_TIMEOUT_S, Client
from .._model import _checks
from .._model._durations import seconds
from .._model._limits import KEEP_MAX_S
from .._model._unlimited import UNLIMITED
from .._model._warnings import codes_of
from ..outbox import Outbox

_DEFAULTS: dict[str, Any] = {
    "ENDPOINTS": "127.0.0.1:7400",
    "TOKEN": "",
    "TLS": False,
    "TIMEOUT": CALL_TIMEOUT_S,
    "WARNINGS": None,
    "SILENCE_WARNINGS": None,
    "ACCEPT": None,
    "QUEUE_PREFIX": "",
    "KEEP_RESULTS": "1d",
    "MAX_ATTEMPTS": 1,
    "MODULES": (),
    "MIDDLEWARE": (),
    "OUTBOX_DATABASE": "",
    "OUTBOX_TABLE": "holdfast_outbox",
    "SCHEDULES": {},
    "PROJECT": "",
}
_QUEUE_NAME = re.compile(r"(?!-)[A-Za-z0-9\-+/;.$_()]{1,200}")

_lock = threading.Lock()
_by_alias: dict[str, Settings] = {}


class Settings:
    """The checked options, and their client. Thread-safe."""

    def __init__(self, given: Mapping[str, Any]) -> None:
        self.given = dict(given)
        for name in self.given.keys() - _DEFAULTS.keys():
            similar = difflib.get_close_matches(str(name).upper(), _DEFAULTS, 1) or _DEFAULTS
            raise ValueError(f"there is no option {name!r}; use {' or '.join(similar)}")
        self.prefix = self._text("QUEUE_PREFIX")
        self.keep_s = seconds(self._number("KEEP_RESULTS"), "KEEP_RESULTS")
        if self.keep_s > KEEP_MAX_S:
            raise ValueError("KEEP_RESULTS must be at most 90 days")
        attempts = self._number("MAX_ATTEMPTS")
        self.max_attempts = (
            UNLIMITED if attempts == "unlimited" else _checks.whole(attempts, "MAX_ATTEMPTS")
        )
        self.modules = self._paths("MODULES")
        self.middleware = self._paths("MIDDLEWARE")
        self.database = self._text("OUTBOX_DATABASE")
        self.table = self._text("OUTBOX_TABLE")
        self.outbox = Outbox(self.table)
        self.schedules = self._value("SCHEDULES")
        if not isinstance(self.schedules, Mapping):
            raise _checks.wrong_type("SCHEDULES", self.schedules, "a dict")
        self.project = self._text("PROJECT") or (settings.SETTINGS_MODULE or "").partition(".")[0]
        self.token, self.tls = self._value("TOKEN"), self._value("TLS")
        self.client = Client(
            self._value("ENDPOINTS"),
            token=self.token,
            tls=self.tls,
            timeout=self._number("TIMEOUT"),
            warnings=self._value("WARNINGS"),
            silence_warnings=self._value("SILENCE_WARNINGS"),
            accept=self._accepted(),
        )

    def queue(self, name: str) -> str:
        """The cluster's name for one of Django's queues. Raises a ValueError if it is invalid."""
        queue = f"{self.prefix}{name}"
        if not _QUEUE_NAME.fullmatch(queue):
            raise ValueError(
                f"the queue name {queue!r} must have 1 to 200 letters, digits or -+/;.$_() "
                "and must not begin with -"
            )
        return queue

    def _accepted(self) -> frozenset[str]:
        """A project that has silenced the system check of a guard has accepted that guard."""
        codes = codes_of(self._value("ACCEPT"), "accept")
        is_silenced = "holdfast.W001" in settings.SILENCED_SYSTEM_CHECKS
        return codes | {"cron_either_day"} if is_silenced else codes

    def _value(self, name: str) -> Any:
        """Values often come from the environment, so they may be missing, empty or padded."""
        value = self.given.get(name)
        value = value.strip() if isinstance(value, str) else value
        return _DEFAULTS[name] if value is None or value == "" else value

    def _number(self, name: str) -> Any:
        value = self._value(name)
        if isinstance(value, str) and value.replace(".", "", 1).isdecimal():
            return float(value) if "." in value else int(value)
        return value

    def _text(self, name: str) -> str:
        return _checks.text(self._value(name), name)

    def _paths(self, name: str) -> list[str]:
        return [_checks.text(one, name) for one in _checks.several(self._value(name), name)]


def settings_of(alias: str, options: Mapping[str, Any]) -> Settings:
    """Django creates a backend for each thread or request. They all share one client."""
    with _lock:
        if alias not in _by_alias or _by_alias[alias].given != options:
            try:
                _by_alias[alias] = Settings(options)
            except (TypeError, ValueError) as error:
                raise ImproperlyConfigured(f"TASKS[{alias!r}]['OPTIONS']: {error}") from error
        return _by_alias[alias]
