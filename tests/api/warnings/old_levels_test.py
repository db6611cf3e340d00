"""Before the upgrade to level 10, calls work as before, and guards are warnings."""

import json
import pathlib
import tarfile
import unittest
from typing import Any

from tests.api.manage.managed_node import IDENTITY_OF_LEVEL_5
from tests.api.warnings.warning_case import ORDERED, WarningCase
from tests.harness.process import temporary_folder


class OldLevelsTest(WarningCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(temporary_folder()))

    def test_level_5_sets_a_ttl_and_a_policy(self) -> None:
        (self.folder / "identity.json").write_text(json.dumps(IDENTITY_OF_LEVEL_5))
        self.start(data_dir=self.folder, shards=4)
        self.quiet("UpdateQueueDefaults", retry_policy={"backoff_min": "7s"})
        queue = self.set_queue(ttl="1h", retry_policy={"max_attempts": 3})
        self.assertEqual((queue["ttl"], queue["retry_policy"]["backoff_min"]), ("3600s", "7s"))
        self.enqueue()
        self.quiet("Bury", leases=[self.node.reserve("q")[0]["lease"]], attempts_exhausted=True)
        self.quiet("Kick", queue="q", max_jobs=1)
        self.quiet("Release", leases=[self.node.reserve("q")[0]["lease"]])
        self.assertEqual(int(self.quiet("PurgeQueue", queue="q")["deleted_jobs"]), 1)

    def test_level_9_warns_until_the_upgrade(self) -> None:
        with tarfile.open("tests/data/level9/killed.tar.xz") as archive:
            archive.extractall(self.folder)
        self.start(data_dir=next(self.folder.rglob("identity.json")).parent, shards=None)
        doomed: dict[str, Any] = {"queue": "doomed", "jobs": [{"delay": "2h", "ttl": "1h"}]}
        self.warned("delay_beyond_ttl", "Enqueue", **doomed)
        self.set_queue("ordered", **ORDERED)
        self.warned("group_limit_breaks_order", "UpdateGroup", queue="ordered", group="a",
                    overrides={"max_reserved": 2})
        self.failed(409, "FEATURE_LEVEL_TOO_LOW", "ResumeQueue", queue="ordered", only_holds=True)

        self.set_queue("small", max_jobs=1)
        self.assertIn("error", self.quiet("Enqueue", queue="small", jobs=[{}, {}])["results"][1])
        self.failed(507, "QUEUE_FULL_JOBS", "Enqueue", queue="small", jobs=[{}, {}])

        # This level cannot tell that a key returns with another job, so the header must not count.
        self.headers["Idempotency-Key"] = "a"
        self.assertNotEqual(self.enqueue("keyed", body="eA=="), self.enqueue("keyed"))
        del self.headers["Idempotency-Key"]

        self.node.text("cluster upgrade")
        self.failed(409, "WARNING_REJECTED", "Enqueue", **doomed)


if __name__ == "__main__":
    unittest.main()
