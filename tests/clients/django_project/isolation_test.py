"""No state passes from one task to the next on the same thread or in the same child process."""

from django.db.transaction import TransactionManagementError
from shop import state
from worker_case import WorkerTest

DEFAULTS = {"queries": 0, "language": "en-us", "zone": "Asia/Tokyo", "urlconf": None,
            "prefix": "/shop/", "autocommit": True, "transaction": None}


class IsolationTest(WorkerTest):
    def check(self, alias: str, *flags: str) -> None:
        self.work("--backend", alias, "--concurrency=1", *flags)
        for leave, look in ((state.leave, state.look_async), (state.leave_async, state.look)):
            for how in ("atomic", "autocommit", "raw"):
                left = leave.using(backend=alias).enqueue(how)
                if how == "atomic":
                    (error,) = self.reach(left, "FAILED").errors
                    self.assertIs(error.exception_class, TransactionManagementError)
                else:
                    number = self.reach(left).return_value
                    self.assertEqual(state.ask(f"SELECT txid_status({number})"), "aborted")
                seen = self.reach(look.using(backend=alias).enqueue()).return_value
                self.assertEqual(seen, DEFAULTS, (leave.name, how))

    def test_threads(self) -> None:
        self.check("default")

    def test_child_processes(self) -> None:
        self.check("default", "--processes")
        self.assertTrue(self.reach(state.has_used_cache.enqueue()).return_value)

    def test_async_middleware(self) -> None:
        self.check("async")

    def test_a_task_keeps_what_its_middleware_has_set(self) -> None:
        self.work("--backend", "wrapped")
        seen = self.reach(state.look.using(backend="wrapped").enqueue()).return_value
        self.assertEqual(seen, {**DEFAULTS, "language": "fr", "autocommit": False})
