"""Workflows that are not done: cleanups, stopping descendants, and what a kick repeats."""

from typing import Any

from tests.api.contract import child_promises
from tests.api.contract.child_promises import CANCELLED, FAILED, RESULT_BYTES_MAX, value
from tests.api.contract.contract import LONG_S, promise, span
from tests.api.contract.stubs import v1

CLEANS = promise("STEP_KIND_ON_ABORT", "the job to enqueue if this one does not end as done")
KEEPS = promise("Step.steps_dropped", "too large to keep, so a repeat starts over")


def row(kind: str, name: str, **fields: Any) -> dict[str, Any]:
    return {"kind": f"STEP_KIND_{kind}", "name": name, **fields}


class Endings(child_promises.ChildContract):
    is_far = True

    def cleanup(self, body: bytes = b"clean") -> dict[str, Any]:
        return row("ON_ABORT", "on_abort", on_abort={"queue": self.queue, "job": {"body": body}})

    def take(self, queue: str) -> Any:
        return self.reserve(queues=[queue], knows_waits=True)[0]

    def give_up(self, job: Any, *steps: Any) -> None:
        self.assert_done(self.call("Complete", lease=job.lease, mode=v1.COMPLETE_MODE_BURY,
                                   steps=steps).results, 1)

    def rows(self, job: Any) -> str:
        kinds = v1.Step.DESCRIPTOR.fields_by_name["kind"].enum_type.values_by_number
        return ", ".join(f"{kinds[one.kind].name.removeprefix('STEP_KIND_')} {one.name}"
                         for one in self.steps(job.id))

    def repeat(self, *steps: str, **spec: Any) -> Any:
        """Buries the root, kicks these steps, and returns its new child "order"."""
        root = self.take(self.queue)
        self.give_up(root)
        self.assert_done(self.call("KickJobs", job_ids=[root.id], steps=steps).results, 1)
        self.suspend(self.take(self.queue), self.child("order", **spec))
        return self.take(self.target)

    def running_grandchild(self, *steps: Any) -> tuple[int, int, Any]:
        """Returns a root with these steps, its child, and a leaf in a queue with --cancel wait."""
        leaves = self.target + "-leaves"
        self.wait_at_cancels(leaves)
        root = self.running()
        self.suspend(root, "middle", steps=steps)
        middle = self.take(self.target)
        self.suspend(middle, {"step": "leaf", "queue": leaves, "job": {}})
        return root.id, middle.id, self.take(leaves)

    def wait_at_cancels(self, queue: str) -> None:
        self.call("UpdateQueue", queue={"name": queue, "cancel_mode": v1.CANCEL_MODE_WAIT},
                  update_mask={"paths": ["cancel_mode"]})

    def stop_last(self, leaf: Any) -> None:
        """Checks that nothing runs in the root's queue before the cancelled leaf stops."""
        self.eventually(lambda: self.call("Touch", leases=[leaf.lease]).results[0].cancel_requested)
        self.drain()
        self.reserve_none(knows_waits=True)
        self.call("Delete", leases=[leaf.lease])

    @promise("STEP_KIND_END", "The child has ended.")
    def test_a_cancelled_child_ends_after_its_descendants(self) -> None:
        self.wait_at_cancels(self.target)
        root, middle, leaf = self.running_grandchild()
        self.call("DeleteJobs", job_ids=[middle])
        self.stop_last(leaf)
        self.resumed(root, middle=CANCELLED)

    @promise("CompleteRequest.cancel", "Each stays open until its END arrives.")
    def test_a_child_that_its_parent_cancels_ends_after_its_descendants(self) -> None:
        root, _, leaf = self.running_grandchild()
        self.call("KickJobs", job_ids=[root])
        self.suspend(self.take(self.queue), wait={"open_children": 1},
                     cancel=[{"step": "middle", "queue": self.target}])
        self.stop_last(leaf)
        self.assertEqual(self.take(self.queue).id, root)

    @CLEANS
    def test_the_last_cleanup_starts_after_all_descendants_have_stopped(self) -> None:
        root, _, leaf = self.running_grandchild(self.cleanup(b"old"), self.cleanup())
        self.call("DeleteJobs", job_ids=[root])
        self.stop_last(leaf)
        self.assertEqual(self.take(self.queue).body, b"clean")
        self.reserve_none()

    @CLEANS
    def test_a_cleanup_waits_for_the_descendants_of_a_child_that_ended_by_itself(self) -> None:
        for end in self.give_up, lambda job: self.settle("Delete", job.lease):
            root, middle, leaf = self.running_grandchild(self.cleanup())
            self.call("KickJobs", job_ids=[middle])
            end(self.take(self.target))
            self.drain()
            self.call("DeleteJobs", job_ids=[root])
            self.stop_last(leaf)
            self.assertEqual(self.take(self.queue).body, b"clean")

    @CLEANS
    def test_only_a_root_that_fails_is_cleaned_up_and_it_keeps_a_record(self) -> None:
        done, failed = self.running(), self.running()
        self.call("AddSteps", lease=done.lease, steps=[self.cleanup(b"wrong")])
        self.settle("Delete", done.lease)
        self.give_up(failed, self.cleanup())
        self.assertEqual(self.take(self.queue).body, b"clean")
        self.reserve_none()
        self.assertEqual(self.find(job_id=failed.id, with_finished=True).end.outcome, FAILED)

    @promise("KickJobsRequest.steps", "Any other name that has never failed is rejected.")
    def test_a_kick_resets_only_a_step_that_is_failed(self) -> None:
        job = self.running()
        self.give_up(job, value("flight"), row("ERROR", "hotel"))
        for name in "flight", "hotle", "hotel/room":
            self.assert_invalid("steps", "KickJobs", job_ids=[job.id], steps=[name])
        self.call("KickJobs", job_ids=[job.id], steps=["hotel"])
        self.give_up(self.take(self.queue), value("hotel"))
        self.assert_done(self.call("KickJobs", job_ids=[job.id], steps=["hotel"]).results, 1)
        self.assertEqual(self.rows(job), "VALUE flight, ERROR hotel, RESET hotel, VALUE hotel")

    @KEEPS
    @promise("KickJobsRequest.steps", '"CALL/STEP" names a step of a failed child.')
    def test_a_kick_gives_children_and_grandchildren_their_steps_back(self) -> None:
        self.parent("order")
        self.suspend(self.take(self.target), "trip", steps=[value("charge")])
        trip = self.take(self.target)
        self.call("AddSteps", lease=trip.lease, steps=[
            row("TIMER", "day", delay=span(LONG_S)), row("ERROR", "hotel"), row("ERROR", "car")])
        due = self.steps(trip.id)[0].due_micros
        self.give_up(trip)
        self.give_up(self.take(self.target))
        order = self.repeat("order/trip/hotel")
        self.assertEqual(self.rows(order),
                         "VALUE charge, CALL trip, END trip, RESET trip, RESET trip/hotel")
        self.suspend(order, "trip")
        trip = self.take(self.target)
        self.assertEqual(self.rows(trip), "TIMER day, ERROR hotel, ERROR car, RESET hotel")
        self.assertEqual((self.steps(trip.id)[0].due_micros, trip.needs_waits), (due, True))

    @KEEPS
    def test_a_repeated_child_repeats_its_open_calls_with_new_timeouts(self) -> None:
        self.parent("order")
        order = self.take(self.target)
        self.call("AddSteps", lease=order.lease,
                  steps=[row("TIMER", "a:timeout"), row("CANCEL", "b")],
                  children=[self.child(name, delay=span(LONG_S)) for name in "ab"])
        self.give_up(order)
        self.assertEqual(self.rows(self.repeat("order")),
                         "TIMER a:timeout, CANCEL b, CALL a, CALL b, "
                         "END a, RESET a, RESET a:timeout, END b")

    @KEEPS
    def test_a_child_starts_over_without_a_kick_above_the_limit_and_after_a_cleanup(self) -> None:
        root = self.parent("order")
        self.give_up(self.take(self.target), value("charge"))
        self.suspend(self.take(self.queue), "order", steps=[row("RESET", "order")])
        order = self.take(self.target)
        large = value("large", bytes(RESULT_BYTES_MAX))
        cleanup = row("ON_ABORT", "on_abort", on_abort={"queue": self.queue + "-2", "job": {}})
        for steps, kept in ([large] * 7, 7), ([large], 0), ([cleanup], 0):
            self.give_up(order, *steps)
            order = self.repeat("order")
            self.assertEqual(order.step_count, kept)
        self.assertEqual([one.steps_dropped for one in self.steps(root) if one.child_id],
                         [False, False, True, False])

    @KEEPS
    def test_a_child_starts_over_with_other_data_but_not_with_other_attributes(self) -> None:
        self.parent("order")
        self.give_up(self.take(self.target), value("charge"))
        order = self.repeat("order", attributes={"trace": "2"})
        self.assertEqual(self.rows(order), "VALUE charge")
        self.give_up(order)
        self.assertEqual(self.rows(self.repeat("order", body=b"new")), "NOTE child_starts_over")

    @KEEPS
    def test_a_retry_starts_over_even_after_a_kick(self) -> None:
        self.parent("order")
        self.give_up(self.take(self.target), value("charge"))
        self.give_up(self.repeat("order"))
        self.suspend(self.take(self.queue), "order", steps=[row("RESET", "order")])
        order = self.take(self.target)
        self.assertEqual(self.rows(order), "")
        self.give_up(order, value("ship"))
        self.assertEqual(self.rows(self.repeat("order")), "VALUE ship")

    @KEEPS
    def test_kept_steps_are_bounded_and_leave_the_parent_its_room(self) -> None:
        large = value("large", bytes(RESULT_BYTES_MAX))
        root = self.running()
        for _ in range(9):
            self.call("AddSteps", lease=root.lease, steps=[large] * 14)
        self.suspend(root, "a", "b", seen_steps=126)
        for child in self.take_children(2):
            self.give_up(child, large)
        root = self.resumed(root.id)
        ends = self.call("ListSteps", job_id=root.id, offset=128).steps
        self.assertEqual([one.steps_dropped for one in ends], [False, True])
        for count in [14] * 9 + [3]:  # 255 values are the most that fit into 64 MiB.
            added = self.call("AddSteps", lease=root.lease, steps=[large] * count)
            self.assert_done(added.results, 1)
