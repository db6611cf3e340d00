"""Before the upgrade to level 10, calls work as before, and guards are warnings."""

import pathlib
import tarfile
import unittest
from typing import Any

from tests.api.warnings.warning_case import ORDERED, WarningCase
from tests.harness.process import temporary_folder


class OldLevelsTest(WarningCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(temporary_folder()))

    def start_level_9(self) -> None:
        with tarfile.open("tests/data/level9/killed.tar.xz") as archive:
            archive.extractall(self.folder)
        self.start(data_dir=next(self.folder.rglob("identity.json")).parent, shards=None,
                   push_allow="only,127.0.0.1")

    def test_level_9_warns_of_changed_subscribers_and_rejects_on_request(self) -> None:
        def matching(*values: str) -> Any:
            return {"queue": "a", "match": [{"attribute": "type", "values": values}]}

        self.start_level_9()
        self.node.reserve("t")
        for code, subscribers in (
                ("work_queue_becomes_topic", [matching("paid", "sent")]),
                ("filter_narrowed", [matching("paid")]),
                ("filter_is_plain_text", [matching("paid", "refund.*")]),
                ("filter_removed", [{"queue": "a"}]),
                ("subscriber_removed", [{"queue": "b"}]),
                ("copy_ignores_sqs_settings", [{"queue": "b"}, {"queue": "c.fifo"}])):
            with self.subTest(code):
                self.rejected_then_warned(
                    code, lambda: self.post("Push/GetPush", queue="t"), "Push/UpdatePush",
                    queue="t", settings={"subscribers": subscribers})
        self.warned("secret_shared", "Push/UpdatePush", queue="hooks-of-two", settings={
            "subscribers": [{"url": f"http://{host}:1/"} for host in ("127.0.0.1", "localhost")]})
        self.node.text("cluster upgrade")
        self.quiet("Push/UpdatePush", queue="t", settings={"subscribers": subscribers})
        self.failed(409, "WARNING_REJECTED", "Push/UpdatePush", queue="t",
                    settings={"subscribers": [{"queue": "b"}]})

    def test_level_9_warns_until_the_upgrade(self) -> None:
        self.start_level_9()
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
