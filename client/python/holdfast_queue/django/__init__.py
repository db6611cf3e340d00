"""A backend for Django's Tasks framework. See docs/django.md.

INSTALLED_APPS = [..., "holdfast_queue.django"]
TASKS = {"default": {"BACKEND": "holdfast_queue.django.HoldfastBackend"}}
"""

from ._backend import HoldfastBackend
from ._execution import current_job
from ._outbox_table import create_outbox
from ._pending_tasks import enqueue_at_once
from ._periodic import periodic

__all__ = ["HoldfastBackend", "create_outbox", "current_job", "enqueue_at_once", "periodic"]
