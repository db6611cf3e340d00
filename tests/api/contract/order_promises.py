"""Queue.back_after_attempts and Queue.group_balance."""

from typing import Any

from tests.api.contract.contract import CALL_S, LONG_S, Contract, promise, span
from tests.api.contract.stubs import v1


class Yielding(Contract):
    def release_next(self) -> int:
        (job,) = self.reserve()
        results = self.call("Release", leases=[job.lease], mode=v1.RELEASE_MODE_RETURN).results
        self.assert_done(results, 1)
        return int(job.id)

    def pages(self, **fields: Any) -> list[int]:
        """Lists the ready jobs one by one."""
        ids: list[int] = []
        token = ""
        for _ in range(10):
            page = self.call("ListJobs", queue=self.queue, state=v1.JOB_STATE_READY, page_size=1,
                             page_token=token, **fields)
            ids += [job.id for job in page.jobs]
            if not (token := page.next_page_token):
                break
        return ids

    @promise("Queue.back_after_attempts", "behind the jobs of its priority that exist then, and "
                                          "before later ones")
    @promise("Queue.back_after_attempts", "It keeps its id, and ListJobs shows it in its new place")
    def test_a_failing_job_goes_to_the_back(self) -> None:
        self.assertEqual(self.set_queue(back_after_attempts=2).back_after_attempts, 2)
        failing, older = self.enqueue(b"failing", b"older")
        self.assertEqual([self.release_next(), self.release_next()], [failing, failing])
        (newer,) = self.enqueue()
        self.assertEqual(self.pages(), [older, failing, newer])
        self.assertEqual(self.peek(failing).state, v1.JOB_STATE_READY)
        self.assertEqual([job.id for job in self.reserve(3)], [older, failing, newer])

    @promise("Queue.back_after_attempts", "behind the jobs of its priority that exist then")
    def test_a_failing_job_yields_to_the_workers_other_queues(self) -> None:
        self.set_queue(back_after_attempts=1)
        (failing,) = self.enqueue()
        self.release_next()
        # So many queues that some are in another shard.
        others = [f"{self.queue}.{number}" for number in range(6)]
        waiting = {self.enqueue(queue=queue)[0] for queue in others}
        # Each node counts its own turns.
        reserve = self.nodes[0].stubs[0].Reserve
        request = v1.ReserveRequest(queues=[self.queue, *others], lease=span(LONG_S))
        for _ in range(60):
            (job,) = reserve(request, timeout=CALL_S).jobs
            if job.id == failing:
                self.assert_done(self.call("Release", leases=[job.lease]).results, 1)
            waiting.discard(job.id)
            if not waiting:
                break
        self.assertEqual(waiting, set())

    @promise("Queue.back_after_attempts", "This has no effect with group_runs")
    def test_runs_keep_their_order(self) -> None:
        self.set_queue(back_after_attempts=1, group_runs=True)
        ids = self.enqueue(b"a", b"b", group="g")
        self.release_next()
        self.assertEqual(self.pages(), ids)

    @promise("Queue.back_after_attempts", "0: jobs keep their place.")
    def test_by_default_a_job_keeps_its_place(self) -> None:
        first, _ = self.enqueue(b"a", b"b")
        self.assertEqual([self.release_next() for _ in range(5)], [first] * 5)

    @promise("Queue.group_balance", "the one with the fewest reserved jobs goes first")
    @promise("Queue.group_balance", "A busy group still gets what the others leave.")
    def test_a_busy_group_yields(self) -> None:
        self.assertEqual(self.set_queue(group_balance=3).group_balance, 3)
        busy = self.enqueue(*[b"x"] * 5, group="busy")
        self.reserve(3)
        quiet = self.enqueue(b"x", b"x", group="quiet")
        self.assertEqual([job.id for job in self.reserve(4)], quiet + busy[3:])
