"""The backend's options for warnings, and the warnings about MAX_ATTEMPTS."""

from datetime import timedelta
from unittest import mock

from django.core.management import CommandError, call_command
from django.test import override_settings
from django.utils import timezone
from holdfast_queue import HoldfastError
from settings import backend
from shop.tasks import echo
from worker_case import WorkerTest


def strict(**options: object) -> override_settings:
    return override_settings(
        TASKS={"strict": backend(QUEUE_PREFIX="strict.", WARNINGS="error", **options)})


class WarningsTest(WorkerTest):
    def test_the_options_reach_the_client(self) -> None:
        echo.get_backend().client.update_queue("strict.default", ttl="1h")
        with strict():
            late = echo.using(backend="strict", run_after=timezone.now() + timedelta(days=1))
            self.assertRaisesRegex(HoldfastError, "delay_beyond_ttl", late.enqueue)
        with strict(SILENCE_WARNINGS=["delay_beyond_ttl"]):
            self.assertEqual(late.enqueue().status, "READY")

    def test_zero_attempts_must_be_written_as_unlimited(self) -> None:
        with mock.patch("holdfast_queue.Worker.run") as run:
            with strict(MAX_ATTEMPTS=0), self.assertRaisesRegex(CommandError, "zero_is_unlimited"):
                call_command("holdfast_worker", backend="strict", verbosity=0)
            with strict(MAX_ATTEMPTS="unlimited"):
                call_command("holdfast_worker", backend="strict", verbosity=0)
        run.assert_called_once()

    def test_the_last_attempt_bypasses_a_dead_letter_queue(self) -> None:
        client = echo.get_backend().client
        client.update_queue("own", dead_letter_queue="own.dead")
        self.addCleanup(client.delete_queue, "own")
        self.work("--processes")
        for queue in ("default", "own"):
            self.reach(echo.using(queue_name=queue).enqueue(no_such_argument=1), "FAILED")
        self.worker.stop()
        (line,) = [line for line in self.worker.log.read_text().splitlines()
                   if line.endswith("[worker_skips_dead_letters]")]
        self.assertIn("warning: queue own: In Django, MAX_ATTEMPTS", line)
