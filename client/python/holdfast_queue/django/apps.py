"""The app, which has the management commands and the tables."""

from django.apps import AppConfig
from django.db.models.signals import post_migrate

from . import _sqlite
from ._outbox_table import after_migrate


class HoldfastConfig(AppConfig):
    name = "holdfast_queue.django"
    label = "holdfast"

    def ready(self) -> None:
        post_migrate.connect(after_migrate, sender=self)
        _sqlite.wait_for_locks()
