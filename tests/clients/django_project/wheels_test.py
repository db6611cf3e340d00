"""A new project gets from `startproject` to a finished task with the two wheels alone."""

import os
import re
import sys
from importlib import metadata

from project_case import ProjectTest
from shop.tasks import framework
from worker_case import relay_program

from tests.clients import pages
from tests.harness.node import Node
from tests.harness.process import Process, run
from tools.packaging import elf, languages, layout, wheel

INSTALL_S = 900
SIGN_UP = """
from django.contrib.auth.models import User
from django.db import transaction
from mail.tasks import send

for name in ("bob", "anna"):
    with transaction.atomic():
        User.objects.create(username=name)
        result = send.enqueue(name)
        transaction.set_rollback(name == "bob")
print(result.id)
"""


class WheelsTest(ProjectTest):
    def install(self):
        """Returns the folder with the programs of a new virtual environment."""
        binary = layout.ROOT / os.environ["HOLDFAST_BINARY"]
        wheels = [languages.build_python_library(self.folder),
                  *wheel.build(binary, relay_program(), self.folder, arch=elf.HOST,
                               version=layout.version_of(binary))]
        names = ["django", "psycopg", "psycopg-binary"]
        names += ["django-tasks"] * (framework.__name__ == "django_tasks")
        programs = self.folder / "venv/bin"
        run(sys.executable, "-m", "venv", programs.parent, timeout_s=INSTALL_S)
        run(programs / "python", "-I", "-m", "pip", "install", "--no-compile", *wheels,
            *(f"{name}=={metadata.version(name)}" for name in names), timeout_s=INSTALL_S)
        return programs

    def test_migrate_enqueue_relay_work_and_test(self):
        programs, project = self.install(), self.folder / "site"
        node = self.enterContext(Node(programs / "holdfast", shards=1))
        project.mkdir()
        # No variable leads to the checkout, to Go, or even to the virtual environment.
        bare = ["env", "-i", "-C", project, "PATH=/nonexistent", programs / "python"]
        manage = [*bare, "manage.py"]
        run(*bare, "-m", "django", "startproject", "mysite", ".")
        run(*manage, "startapp", "mail")
        settings, tasks, _ = pages.fenced(pages.section("django", "Run your first task"), "python")
        (outbox,) = pages.fenced(pages.section("django", "Transactions"), "python")
        (test,) = pages.fenced(pages.section("django", "Tests"), "python")
        with (project / "mysite/settings.py").open("a") as file:
            print(settings.replace("APPS =", "APPS +=").replace("127.0.0.1:7400", node.address),
                  outbox, f"DATABASES = {({'default': self.database()})}", sep="\n", file=file)
        self.write("site/mail/tasks.py", tasks.replace("django.tasks", framework.__name__))
        self.write("site/mail/tests.py", test)

        self.assertIn("Created the outbox table", run(*manage, "migrate").stdout)
        result_id = run(*manage, "shell", "-v0", "-c", SIGN_UP).stdout.strip()
        self.assertEqual(self.sql("SELECT username FROM auth_user"), ["anna"])
        self.assertEqual(self.sql("SELECT queue FROM holdfast_outbox"), ["default"])
        with (Process([*manage, "holdfast_relay"]) as relay,
              Process([*manage, "holdfast_worker"]) as worker):
            relay.wait_until(lambda: not self.sql("SELECT id FROM holdfast_outbox"))
            worker.wait_until(lambda: "to anna" in worker.log_tail())
            relay.stop()
            worker.stop()
            self.assertEqual(re.findall("(?m)^to (.*)", worker.log_tail()), ["anna"])
        read = f"from mail.tasks import send; print(send.get_result({result_id!r}).return_value)"
        self.assertEqual(run(*manage, "shell", "-v0", "-c", read).stdout, "sent to anna\n")
        node.stop()  # A test needs no cluster.
        self.assertIn("Ran 1 test", run(*manage, "test").stderr)
