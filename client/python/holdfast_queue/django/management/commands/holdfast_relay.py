"""manage.py holdfast_relay"""

from __future__ import annotations

import argparse
import os
import sys
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.core.management.base import BaseCommand, CommandError
from django.db import connections

from holdfast_queue.django import _relay
from holdfast_queue.django._backend import backend_of_command

_RELAY_FLAGS = ("listen_http", "poll", "log_format")


class Command(BaseCommand):
    help = "Moves committed tasks from the outbox table to the cluster, until SIGTERM or Ctrl-C."

    def add_arguments(self, parser: argparse.ArgumentParser) -> None:
        add = parser.add_argument
        add("action", nargs="?", choices=("run", "status"), default="run", help="default: run")
        add("--backend", default="default", help="an alias in the setting TASKS")
        add("--database", help="an alias in DATABASES; default: the backend's OUTBOX_DATABASE")
        add("--listen-http", metavar="HOST:PORT", help="serve /metrics, /healthz and /readyz")
        add("--poll", help="how often to look for rows without a notification; default: 1s")
        add("--log-format", choices=("text", "json"), help="default: text")
        add("--token-file", default="", help="use this file instead of the backend's TOKEN")

    def handle(self, *args: Any, **options: Any) -> None:
        """The relay replaces this process, so signals and the exit code need no forwarding."""
        try:
            settings = backend_of_command(options["backend"]).settings
            if not settings.database:
                raise CommandError(f"TASKS[{options['backend']!r}] has no OUTBOX_DATABASE")
            alias = options["database"] or settings.database
            if alias not in connections or connections[alias].vendor != "postgresql":
                # The value may be a URL with a password, so the message does not quote it.
                source = "--database" if options["database"] else "OUTBOX_DATABASE"
                raise CommandError(f"{source} is not the alias of a PostgreSQL entry in DATABASES")
            variables = _relay.environment(settings, connections[alias], options["token_file"])
        except ImproperlyConfigured as error:
            raise CommandError(error) from error
        command = [_relay.find_program(), options["action"], f"--table={settings.table}"]
        command += [
            f"--{name.replace('_', '-')}={options[name]}" for name in _RELAY_FLAGS if options[name]
        ]
        connections.close_all()
        sys.stdout.flush()
        sys.stderr.flush()
        try:
            os.execve(command[0], command, variables)
        except (OSError, ValueError) as error:
            raise CommandError(f"could not run {command[0]}: {error}") from error
