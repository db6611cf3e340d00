"""The backend's options for warnings and guards, and what MAX_ATTEMPTS does."""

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
        for option in ("SILENCE_WARNINGS", "ACCEPT"):
            with strict(**{option: ["delay_beyond_ttl"]}):
                self.assertEqual(late.enqueue().status, "READY")

    def test_a_silenced_check_accepts_its_guard(self) -> None:
        def put(project: str) -> None:
            with strict(PROJECT=project):
                client = echo.using(backend="strict").get_backend().client
                client.put_schedule("strict.either", "a", 1, cron="0 9 1-7 * mon")
                client.delete_schedule("strict.either", "a")

        self.assertRaisesRegex(HoldfastError, "cron_either_day", put, "checked")
        with override_settings(SILENCED_SYSTEM_CHECKS=["holdfast.W001"]):
            put("silenced")

    def test_zero_attempts_must_be_written_as_unlimited(self) -> None:
        with mock.patch("holdfast_queue.Worker.run") as run:
            with strict(MAX_ATTEMPTS=0), self.assertRaisesRegex(CommandError, "zero_is_unlimited"):
                call_command("holdfast_worker", backend="strict", verbosity=0)
            with strict(MAX_ATTEMPTS="unlimited"):
                call_command("holdfast_worker", backend="strict", verbosity=0)
        run.assert_called_once()

    def test_the_last_attempt_makes_a_dead_letter(self) -> None:
        client = echo.get_backend().client
        client.update_queue("own", dead_letter_queue="own.dead")
        self.addCleanup(client.delete_queue, "own")
        self.work("--processes")
        for queue in ("default", "own"):
            self.reach(echo.using(queue_name=queue).enqueue(no_such_argument=1), "FAILED")
        (letter,) = client.reserve("own.dead", wait=60)
        self.addCleanup(client.delete_queue, "own.dead")
        self.assertEqual(letter.origin.queue, "own")
        self.assertEqual(client.get_queue("own").counts.buried, 0)
