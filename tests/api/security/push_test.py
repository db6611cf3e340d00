"""Push settings stay within an identity's permissions, and their secrets out of the logs."""

import base64
import json
import pathlib
import unittest
from typing import Any

from tests.api.security.secured import SecuredNode
from tests.api.tls.tls_node import InFolder
from tests.harness.ports import reserve_address
from tests.harness.wait import wait_until

DENIED = "PERMISSION_DENIED"
HOST = reserve_address()  # nobody listens there
RECEIVER = {"url": f"http://user:private@{HOST}/path?key=private", "headers": {"Key": "private"}}
SECRET = "whsec_" + base64.b64encode(b"k" * 24).decode()


def to(*subscribers: Any) -> dict[str, Any]:
    return {"queue": "a", "settings": {"subscribers": list(subscribers)}}


class Push(InFolder):
    def test_each_caller_sees_and_changes_only_what_it_may(self) -> None:
        node = SecuredNode(self, audit_log="audit").with_admin()
        tokens = {name: node.token(name, allow) for name, allow in {
            "owner": "manage:a,work:a,inspect:a,enqueue:next.*,work:seen",
            "manager": "manage:a,inspect:a,enqueue:*", "reader": "inspect:a,work:a",
            "other": "inspect:b,work:b"}.items()}
        owner, manager, reader, other = map(node.grpc, tokens.values())

        for subscriber in (RECEIVER, {"queue": "next.1"}):
            self.assertEqual(manager.code("Push/UpdatePush", **to(subscriber)), DENIED)
        for target in ("seen", "unknown"):
            status, text = node.post(tokens["owner"], "Push/UpdatePush",
                                     **to(RECEIVER, {"queue": "next.1"}, {"queue": target}))
            self.assertEqual(status, 403)
            self.assertIn(f"lacks the permission enqueue:{target}", text)
        self.assertIn("lacks the permission enqueue:seen", node.text(
            "queue set a --max-jobs 9 --push queue:seen", code=1, token=tokens["owner"]))
        self.assertEqual(node.admin.call("ListQueues"), {})

        stored = owner.call("Push/UpdatePush", **to(RECEIVER, {"queue": "next.1"}), secret=SECRET)
        del stored["warnings"]  # the node may not push to the receiver
        self.assertEqual(manager.call("Push/GetPush", queue="a", show_secrets=True), stored)
        self.assertEqual(reader.code("Push/GetPush", queue="a", show_secrets=True), DENIED)
        shown = reader.call("Push/GetPush", queue="a")["settings"]["subscribers"][0]
        self.assertRegex(shown["name"], rf"^http://{HOST}/\.\.\.[0-9a-f]{{8}}$")
        self.assertEqual(shown, {"name": shown["name"], "url": shown["name"],
                                 "headers": {"Key": ""}})
        for method, request in (("Push/GetPush", {"queue": "a"}), ("GetQueue", {"name": "a"}),
                                ("ListQueues", {})):
            self.assertNotRegex(str(reader.call(method, **request)), "private|whsec")

        node.admin.call("PauseQueue", queue="a")
        job_id = node.add_job("a")
        self.assertEqual(len(reader.call("Push/GetPushStatus", job_id=job_id)["statuses"]), 2)
        self.assertEqual(other.code("Push/GetPushStatus", job_id=job_id), "NOT_FOUND")
        ack = {"ack": f"{int(job_id):016x}{1:016x}", "subscriber": f"http://{HOST}/path"}
        self.assertEqual(other.code("Push/AckPush", **ack), "NOT_FOUND")
        self.assertEqual(reader.code("Push/AckPush", **ack), "FAILED_PRECONDITION")
        self.assertEqual(reader.code("Push/AckPush", **ack | {"subscriber": "nobody"}),
                         "INVALID_ARGUMENT")

        manager.call("Push/RotatePushSecret", queue="a", secret=SECRET)
        errors = {"queue": "a", "update_mask": "errorQueue"}
        self.assertEqual(owner.code("Push/UpdatePush", settings={"error_queue": "seen"}, **errors),
                         DENIED)
        node.admin.call("Push/UpdatePush", queue="a", settings={"secret_per_subscriber": True},
                        subscriber_secrets={f"http://{HOST}/path": SECRET})
        self.assertNotIn("whsec", str(reader.call("Push/GetPush", queue="a")))
        manager.call("Push/RotateSubscriberSecret", queue="a", subscriber=f"http://{HOST}/path")
        manager.call("Push/DeletePush", queue="a")
        audit = pathlib.Path("audit")
        wait_until(lambda: all(f"Push/{method}" in audit.read_text()
                               for method in ("RotatePushSecret", "DeletePush")))
        node.stop()
        records = [json.loads(line) for line in audit.read_text().splitlines()]
        done = {(each["identity"], each["action"].rpartition("/")[2]): each["detail"]
                for each in records if each["result"] == "OK"}
        self.assertEqual(done["owner", "UpdatePush"],
                         f'queue="a" settings.subscribers=http://{HOST},queue:next.1 '
                         "secret=(secret)")
        self.assertEqual(done["manager", "RotateSubscriberSecret"],
                         f'queue="a" subscriber=http://{HOST}')
        self.assertIn(("manager", "GetPush"), done)
        self.assertNotIn(("reader", "GetPush"), done)
        self.assertNotRegex(audit.read_text() + node.log.read_text(),
                            "user:|private@|=private|whsec")

    def test_subscribing_needs_enqueue_only_for_the_own_queue(self) -> None:
        node = SecuredNode(self).with_admin()
        service, manager, worker = (node.grpc(node.token(name, allow)) for name, allow in {
            "service": "manage:a,work:a,enqueue:own,work:seen", "manager": "manage:a,enqueue:own",
            "worker": "work:a,enqueue:own"}.items())
        node.admin.call("Push/UpdatePush", queue="a", secret=SECRET, settings={
            "subscribers": [RECEIVER, {"queue": "foreign"}], "secret_per_subscriber": True})
        before = node.admin.call("Push/GetPush", queue="a", show_secrets=True)

        own, hook = {"name": "own", "queue": "own"}, {"name": "hook", "url": f"http://{HOST}/hook"}
        for caller, subscriber in ((manager, own), (manager, hook), (worker, own),
                                   (service, {"queue": "seen"}), (service, {"queue": "foreign"})):
            self.assertEqual(caller.code("Push/PutSubscriber", queue="a", subscriber=subscriber),
                             DENIED, subscriber)
        self.assertEqual(node.admin.call("Push/GetPush", queue="a", show_secrets=True), before)

        answers = [service.call("Push/PutSubscriber", queue="a", subscriber=subscriber)
                   for subscriber in (own, hook)]
        others = before["settings"]["subscribers"]
        after = node.admin.call("Push/GetPush", queue="a", show_secrets=True)
        self.assertEqual(after["settings"]["subscribers"],
                         others + [answer["subscriber"] for answer in answers])
        for hidden in ("private", "foreign", SECRET, others[0]["secrets"][0]["secret"]):
            self.assertNotIn(hidden, str(answers))


if __name__ == "__main__":
    unittest.main()
