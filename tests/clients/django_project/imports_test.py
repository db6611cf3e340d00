"""enqueue rejects exactly the tasks whose modules a real worker has not imported."""

import json
import pathlib
import sys
import unittest

from settings import backend
from shop.tasks import framework

from tests.harness.process import Process, run, temporary_folder

LOADED = ("by_tasks", "by_models", "by_ready", "by_name_in_ready", "by_view", "by_helper",
          "by_app_urls", "by_middleware", "in_modules", "by_call_in_tasks", "by_string", "by_tags",
          "by_plugin", "by_check")
NOT_LOADED = ("by_function", "by_command", "by_nothing")
FILES = {
    "app/__init__.py": "",
    "app/apps.py": """
import importlib
from django.apps import AppConfig
from django.core import checks
class Config(AppConfig):
    name = "app"
    def ready(self):
        from . import by_ready
        importlib.import_module("app.by_name" + "_in_ready")
        checks.register(lambda **_: importlib.import_module("app.by_check") and [], "own")
""",
    "app/tasks.py": f"""
import sys
import app.by_tasks
from {framework.__name__} import task
def load():
    from . import by_call_in_tasks
load()
@task
def report():
    from . import service
    service.start()
    print("loaded:", *(name for name in list(sys.modules) if name.startswith("app.")), flush=True)
""",
    "app/service.py": "def start():\n    from .by_running_task import send\n    send.enqueue()",
    "app/templatetags/__init__.py": "",
    "app/templatetags/tags.py": "from app import by_tags",
    "app/plugins.py": "for name in ['plugin']: __import__(f'app.by_{name}')",
    "app/models.py": "from .by_models import send",
    "app/middleware.py": "from app import by_middleware\ndef step(job, run): return run()",
    "app/urls.py": "from . import by_app_urls\nurlpatterns = []",
    "app/pages.py": "from . import views\nurlpatterns = []",
    "app/views.py": "import helpers\nfrom .by_view import send\nfrom . import plugins\n"
                    "from django.utils.module_loading import import_string\n"
                    "import_string('app.by_string.send')\n"
                    "def view(request):\n    from . import by_function",
    "app/command.py": "from . import by_command",
    "helpers.py": "from app.by_helper import send",
    "urls.py": "from django.urls import include, path\n"
               "urlpatterns = [path('', include('app.pages'))]\n"
               "urlpatterns += [path('', include(f'{app}.urls')) for app in ['app']]",
}
PRODUCER = f"""
import importlib, json, sys
import app.command, app.plugins
from django.core import checks
checks.run_checks(tags=['own'])
refusals = {{}}
for name in {LOADED + NOT_LOADED}:
    try:
        importlib.import_module("app." + name).send.enqueue()
    except Exception as error:
        refusals[name] = str(error)
assert not {{"urls", "app.views", "app.tasks"}} & set(sys.modules), "the check imported a module"
importlib.import_module("app.tasks").report.enqueue()
print(json.dumps(refusals))
"""


def write_project(folder: pathlib.Path) -> None:
    tasks = {"default": backend(QUEUE_PREFIX="imports.", MODULES=["app.in_modules"],
                                MIDDLEWARE=["app.middleware.step"])}
    settings = f"INSTALLED_APPS = ['holdfast_queue.django', 'app']\nTASKS = {tasks}\n"
    task = f"from {framework.__name__} import task\n@task\ndef send(): print('ran', __name__)\n"
    settings += "TEMPLATES = [{'BACKEND': 'django.template.backends.django.DjangoTemplates'}]\n"
    names = (*LOADED, *NOT_LOADED, "by_running_task")
    files = {**FILES, **{f"app/{name}.py": task for name in names},
             "settings.py": settings + "ROOT_URLCONF = 'urls'\n"}
    (folder / "app/templatetags").mkdir(parents=True)
    for name, text in files.items():
        (folder / name).write_text(text)


class ImportsTest(unittest.TestCase):
    def test_a_task_is_rejected_exactly_if_workers_lack_its_module(self) -> None:
        folder = self.enterContext(temporary_folder())
        write_project(pathlib.Path(folder))
        manage, env = (sys.executable, "-m", "django"), {"PYTHONPATH": folder}
        refusals = json.loads(run(*manage, "shell", "-v0", "-c", PRODUCER, env=env).stdout)
        self.assertEqual(tuple(refusals), NOT_LOADED, refusals)
        for name, text in refusals.items():
            self.assertRegex(text, f"workers do not import app.{name},.* MODULES")

        with Process([*manage, "holdfast_worker", "--concurrency=1"], env=env) as worker:
            worker.wait_until(lambda: "ran app.by_running_task" in worker.log.read_text())
            worker.stop()
            ran, _, loaded = worker.log.read_text().partition("loaded:")
        self.assertEqual([name for name in LOADED if f"ran app.{name}\n" not in ran], [])
        self.assertEqual([name for name in NOT_LOADED if f"app.{name}" in loaded], [])
