"""Runs docs/celery.md."""

import os
import pathlib
import sys

from case import Case
from redis_server import redis_server

from tests.clients import pages
from tests.harness.node import Node
from tests.harness.process import Process, run, temporary_folder
from tests.harness.wait import wait_until


def blocks(heading, language="sh"):
    return pages.fenced(pages.section("celery", heading), language)


class Guide(Case):
    def setUp(self):
        self.node = self.enterContext(Node(os.environ["HOLDFAST_BINARY"], shards=1))
        self.folder = pathlib.Path(self.enterContext(temporary_folder()))
        (self.folder / "holdfast").symlink_to(self.node.binary)
        (self.program,) = blocks("Run your first task", "python")
        (self.folder / "shop.py").write_text(self.local(self.program))
        self.env = {"PATH": f"{self.folder}:{os.path.dirname(sys.executable)}:{os.environ['PATH']}",
                    "HOLDFAST_ENDPOINT": self.node.address, "C_FORCE_ROOT": "1"}

    def local(self, text):
        return text.replace("127.0.0.1:7400", self.node.address)

    def sh(self, script):
        return run("env", "-C", self.folder, "sh", "-ec", self.local(script), env=self.env).stdout

    def start(self, command):
        return self.enterContext(Process(["sh", "-c", f"exec {command}"], cwd=self.folder,
                                         env=self.env, start_new_session=True))

    def counts(self):
        return self.node.ask("queue", "get", "celery")["counts"]

    def test_first_task_and_the_commands_for_it(self):
        send, work = blocks("Run your first task")[1].splitlines()
        self.sh(send.replace("countdown=2", "countdown=1000").replace("anna", "ben"))
        self.assertIn("\"args\": \"['ben']\"", self.sh(*blocks("Look at tasks")))
        self.sh(send)
        self.sh("python -c \"import shop; shop.app.send_task('shop.later')\"")
        limit, retry = blocks("When a worker dies")
        self.sh(limit)
        worker = self.start(work)
        worker.wait_until(lambda: "to anna" in worker.log.read_text() and self.counts()["buried"])
        worker.stop()
        self.sh(retry)
        wait_until(lambda: self.counts()["ready"] == 1)

    def test_countdown_moves_from_redis(self):
        with redis_server() as redis:
            old = self.program.replace("holdfast://127.0.0.1:7400", redis)
            old = old.replace('"holdfast_queue.celery:Transport"', "None")
            (self.folder / "old").mkdir()
            (self.folder / "old/shop.py").write_text(old)
            self.sh("cd old; python -c \"import shop; "
                    "shop.send_mail.apply_async(['anna'], countdown=3600)\"")
            worker = self.start("env -C old celery -A shop worker -l info")
            worker.wait_until(lambda: "received" in worker.log_tail())
            worker.stop()
            (command,) = blocks("Move from Redis or RabbitMQ")
            self.sh(command.replace("redis://127.0.0.1:6379", redis))
        self.assertEqual(self.counts()["delayed"], 1)
        self.node.cli("jobs", "retry", "celery", "--state", "delayed")
        worker = self.start("celery -A shop worker")
        worker.wait_until(lambda: "attempts 1" in self.sh(*blocks("Look at tasks")))
        self.assertNotIn("to anna", worker.log.read_text())
