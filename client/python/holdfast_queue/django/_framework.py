"""The names of django.tasks, or those of its backport if the project uses that."""

from __future__ import annotations

import importlib
import importlib.util
from typing import Any

import django
from django.conf import settings
from django.core.exceptions import ImproperlyConfigured

_IS_BACKPORT = django.VERSION < (6, 0) or any(
    app.partition(".")[0] == "django_tasks" for app in settings.INSTALLED_APPS
)
_PACKAGE = "django_tasks" if _IS_BACKPORT else "django.tasks"
_REQUIRED = "tasks require Django 6, or the package django-tasks 0.12 or later"
if importlib.util.find_spec(_PACKAGE) is None:
    raise ImproperlyConfigured(_REQUIRED)


def _module(name: str) -> Any:
    return importlib.import_module(name, _PACKAGE)


# Version 0.9 of the backport happens to work. Older ones lack `base`, and 0.11 needs `metadata`.
if _IS_BACKPORT and (
    importlib.util.find_spec(".base", _PACKAGE) is None
    or "metadata" in _module(".base").TaskResult.__dataclass_fields__
):
    raise ImproperlyConfigured(
        f"django-tasks {_module(_PACKAGE).__version__} is installed, but Holdfast's {_REQUIRED}. "
        "Run: pip install --upgrade django-tasks"
    )

base = _module(".base")
signals = _module(".signals")
task_backends = _module(_PACKAGE).task_backends
BaseTaskBackend: Any = _module(".backends.base").BaseTaskBackend
Status = base.TaskResultStatus
_errors = _module(".exceptions")
InvalidTask: Any = getattr(_errors, "InvalidTask", None) or _errors.InvalidTaskError
TaskResultDoesNotExist = _errors.TaskResultDoesNotExist
normalize_json = _module(".utils" if _IS_BACKPORT else "django.utils.json").normalize_json
_module(".checks")  # The backport registers its checks only if it is an installed app.
