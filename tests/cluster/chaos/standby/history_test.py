"""Each check of a history finds its fault, and accepts what a failover has announced."""

import unittest
from typing import Any

from tests.cluster.chaos.standby.history import Announcement, Event, History


def at(time: float, era: int = 0, job_id: int = 2, number: int = 1, token: int = 1) -> Event:
    return Event(era, time, time + 0.1, job_id, "q", number, token)


class HistoryTest(unittest.TestCase):
    def check(self, expected: str, departures: int = 0, **events: Any) -> None:
        history = History(2, failovers=[Announcement([10, 20], {0: departures})], **events)
        found = [name for name, cases in history.violations().items() for _ in cases]
        self.assertEqual(found, [expected] if expected else [])

    def test_only_jobs_after_the_last_entry_of_their_shard_and_era_may_be_lost(self) -> None:
        self.check("", enqueues=[at(11)])
        self.check("", enqueues=[at(9)], arrived={1})
        for event in (at(9), at(11, job_id=3), at(30, era=1)):
            self.check("silent losses", enqueues=[event])

    def test_a_lost_transfer_excuses_one_job_that_was_on_its_way(self) -> None:
        both = [at(1), at(1, job_id=4, number=2)]
        self.check("", 2, enqueues=both, hand_outs=both)
        self.check("silent losses", 1, enqueues=both, hand_outs=both)
        self.check("silent losses", 2, enqueues=both, hand_outs=both[:1])

    def test_a_job_returns_only_if_its_end_was_given_up(self) -> None:
        self.check("", ends=[at(11)], hand_outs=[at(30, era=1)])
        self.check("ended jobs that returned", ends=[at(9)], hand_outs=[at(30, era=1)])
        self.check("ended jobs that returned", ends=[at(11)], hand_outs=[at(12)])

    def test_the_id_of_a_lost_job_stays_taken(self) -> None:
        self.check("ids issued twice", enqueues=[at(11)], hand_outs=[at(30, era=1, number=2)])

    def test_tokens_rise_within_and_across_eras(self) -> None:
        self.check("", hand_outs=[at(11, token=5), at(30, era=1, token=6)])
        for later in (at(12, token=5), at(12, token=4), at(30, era=1, token=4)):
            self.check("tokens that did not rise", hand_outs=[at(11, token=5), later])


if __name__ == "__main__":
    unittest.main()
