"""A standby finds damage that no call has touched, and stays up as the copy of everything else."""

import random
import unittest

from tests.api.contract.calls import Caller
from tests.cluster.standby_case import StandbyCase


class ScrubTest(StandbyCase):
    def test_a_damaged_standby_is_reported_and_not_protected(self):
        regions = self.start(voters=["east"])
        voter, standby = regions[1], regions[10]
        body = random.Random(1).randbytes(500_000)
        Caller([voter]).call("Enqueue", queue="video", jobs=[{"body": body}])
        regions.wait_copied(10)
        standby.restart().wait_ready()  # The stop writes the body into a table.
        regions.wait_protected(10)
        table = max(standby.data.glob("state/*.sst"), key=lambda path: path.stat().st_size)
        with table.open("r+b") as file:
            file.seek(250_000)
            file.write(bytes(8))

        found = voter.wait_until(
            lambda: [p for p in voter.ask("problems") if p["kind"] == "file_damaged"],
            timeout_s=240, pause_s=5)
        self.assertEqual([int(problem["node_id"]) for problem in found], [10])
        self.assertIn(table.name, voter.cli("cluster", "status").stdout)
        self.assertFalse(regions.is_protected(10))
        voter.cli("enqueue", "mail", "x")
        regions.wait_copied(10)


if __name__ == "__main__":
    unittest.main()
