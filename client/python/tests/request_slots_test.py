"""No two calls share a slot of request ids, and no two clones of a process share an id."""

import os
import time
import unittest
from unittest import mock

from holdfast_queue._model._protocol import messages
from holdfast_queue._transport._calls import identify
from holdfast_queue._transport._request_slots import RequestSlot


class RequestSlotTest(unittest.TestCase):
    def setUp(self) -> None:
        patch = mock.patch.object(time, "time", return_value=1000.0)
        self.clock = patch.start()
        self.addCleanup(patch.stop)
        self.slot = RequestSlot()
        self.name = self.slot.next_id().partition("/")[0]

    def is_taken_again(self) -> bool:
        return RequestSlot.take().next_id().startswith(self.name)

    def test_a_number_is_the_count_of_calls_and_nine_random_digits(self) -> None:
        endings = set()
        for calls in range(2, 100):
            self.slot.free()
            request_id = RequestSlot.take().next_id()
            self.assertRegex(request_id, rf"^{self.name}/{calls}\d{{9}}$")
            endings.add(request_id[-9:])
        self.assertGreater(len(endings), 50)

    def test_a_slot_in_use_is_not_taken(self) -> None:
        self.assertFalse(self.is_taken_again())

    def test_a_busy_slot_is_dropped_when_it_is_five_seconds_old(self) -> None:
        self.clock.return_value += 4
        self.slot.free()
        self.assertTrue(self.is_taken_again())
        self.clock.return_value += 1
        self.slot.free()
        self.assertFalse(self.is_taken_again())

    def test_a_child_does_not_use_a_slot_that_it_has_freed_for_its_parent(self) -> None:
        pid = os.fork()
        if pid == 0:
            self.slot.free()
            os._exit(self.is_taken_again())
        self.assertEqual(os.waitpid(pid, 0)[1], 0)

    def test_a_chosen_id_and_a_series_get_no_slot(self) -> None:
        for fields in ({"request_id": "mine"}, {"request_sequence": 1}):
            request = messages.EnqueueRequest(**fields)
            self.assertIsNone(identify("Enqueue", request, 1))
            self.assertFalse(request.request_id_in_slot)


if __name__ == "__main__":
    unittest.main()
