"""Publishes pages in a new Wagtail site, and expects all tasks to succeed: PROGRAM HOLDFAST"""

import contextlib
import pathlib
import sys

from tests.harness.no_warnings import check_no_warnings
from tests.harness.node import Node
from tests.harness.process import Process, run, temporary_folder
from tests.outbox.postgres import Postgres

TASKS = 100
PATIENCE_S = 600
SETTINGS = """
INSTALLED_APPS += ["holdfast_queue.django"]
TASKS = {{"default": {{"BACKEND": "holdfast_queue.django.HoldfastBackend",
                      "OPTIONS": {{"ENDPOINTS": "{address}"}}}}}}
DATABASES["default"].update({database})
"""
EDITOR = f"""
import django_tasks.signals
from django.contrib.auth.models import User
from django.db import connection
from django.test import Client
from home.models import HomePage
from tests.harness.wait import wait_until

browser, home, results, atomic = Client(), HomePage.objects.get(), [], []
browser.force_login(User.objects.create_superuser("anna"))

def note(task_result, **_):
    results.append(task_result)
    atomic.append(connection.in_atomic_block)

django_tasks.signals.task_enqueued.connect(note)
for pages in range(1, {TASKS} + 1):
    form = dict(title=f"Walrus {{pages}}", slug=f"page-{{pages}}", **{{"action-publish": "1"}})
    assert browser.post(f"/admin/pages/add/home/homepage/{{home.pk}}/", form).status_code == 302
    if len(results) >= {TASKS}:
        break
for result in results:
    wait_until(lambda: result.refresh() or result.is_finished, "the task's end")
errors = [result.errors[0].traceback for result in results if result.status != "SUCCESSFUL"]
print(f"{{connection.vendor}}: {{len(results) - len(errors)}} of {{len(results)}} tasks succeeded;",
      sum(atomic), "were enqueued in a transaction")
assert not errors, ({{error.splitlines()[-1] for error in errors}}, errors[0])
assert len(results) >= {TASKS} and any(atomic)
assert len(HomePage.objects.search("walrus")) == pages
"""


def check_site(holdfast: str, database: dict[str, object]) -> None:
    with temporary_folder() as folder, Node(holdfast) as node:
        run(pathlib.Path(sys.executable).with_name("wagtail"), "start", "mysite", folder)
        with pathlib.Path(folder, "mysite/settings/base.py").open("a") as settings:
            settings.write(SETTINGS.format(address=node.address, database=database))
        manage = [sys.executable, f"{folder}/manage.py"]
        run(*manage, "migrate", timeout_s=PATIENCE_S)
        with Process([*manage, "holdfast_worker"]) as worker:
            worker.wait_until(lambda: "Running the tasks" in worker.log_tail())
            edited = run(*manage, "shell", "-v0", "-c", EDITOR, timeout_s=PATIENCE_S)
            print(edited.stdout, end="", flush=True)
            worker.stop()
            check_no_warnings(edited.stderr + worker.log_tail())


if __name__ == "__main__":
    check_site(sys.argv[1], {})
    with contextlib.closing(Postgres()) as postgres:
        check_site(sys.argv[1], {
            "ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "USER": "test",
            "PASSWORD": postgres.password, "HOST": "127.0.0.1", "PORT": postgres.port})
