"""ListWorkflows: which jobs it lists, its pages, and what it says about the rest."""

import unittest
from typing import Any

from tests.api.manage.managed_node import ManagedNode, ids_of, start_cluster, start_node

STEP = {"kind": "STEP_KIND_VALUE", "name": "a"}
SCANNED_JOBS_MAX = 10_000


def add_running(node: ManagedNode, queue: str, **spec: Any) -> Any:
    """Returns the lease of a new workflow."""
    node.call("Enqueue", queue=queue, jobs=[{"priority": 0, "body": "AAAA", **spec}])
    lease = node.call("Reserve", queues=[queue], lease="3600s")["jobs"][0]["lease"]
    node.call("AddSteps", lease=lease, steps=[STEP])
    return lease


def suspend(node: ManagedNode, lease: Any, **fields: Any) -> str:
    node.call("Complete", lease=lease, mode="COMPLETE_MODE_SUSPEND", **{"seen_steps": 1, **fields})
    return str(lease["job_id"])


def add_each_kind(node: ManagedNode, queue: str) -> dict[str, list[str]]:
    """Returns the ids by state, in the order of a page."""
    buried, running, retried, sleeping, receiving, ready = (add_running(node, queue)
                                                            for _ in range(6))
    node.call("Bury", leases=[buried], failure={"message": "why", "stack": "long"})
    node.call("Release", leases=[retried], mode="RELEASE_MODE_FAIL", delay="3600s")
    waiting = [suspend(node, receiving, wait={"wake_after": 1}),
               suspend(node, sleeping, delay="7200s"), retried["job_id"]]
    node.call("Release", leases=[ready])
    return {"FAILED": [buried["job_id"]], "RUNNING": [running["job_id"], ready["job_id"]],
            "WAITING": waiting}


class WorkflowList(unittest.TestCase):
    def pages(self, node: ManagedNode, queue: str, **fields: Any) -> list[Any]:
        pages = [node.manage("ListWorkflows", queue=queue, **fields)]
        while token := pages[-1]["next_page_token"]:
            pages.append(node.manage("ListWorkflows", queue=queue, page_token=token, **fields))
            self.assertLess(len(pages), 100)
        return pages

    def listed(self, node: ManagedNode, queue: str, **fields: Any) -> list[str]:
        return [job["id"] for page in self.pages(node, queue, **fields) for job in page["jobs"]]

    def test_each_node_lists_the_failed_ones_first_in_pages_of_any_size(self) -> None:
        nodes = start_cluster(self)
        ids = add_each_kind(nodes[0], "flows")
        expected = [job_id for some in ids.values() for job_id in some]
        for size, node in zip((0, 1, 2, 5, 6, 1000), nodes * 2, strict=True):
            self.assertEqual(self.listed(node, "flows", page_size=size), expected, size)
        for (state, some), node in zip(ids.items(), nodes, strict=True):
            for queue, size in ("flows", 1), ("", 0):
                self.assertEqual(
                    self.listed(node, queue, state=f"WORKFLOW_STATE_{state}", page_size=size), some)
        failed = nodes[1].manage("ListWorkflows")["jobs"][0]
        self.assertEqual((failed["queue"], failed["body"], failed["step_count"]), ("flows", "", 1))
        self.assertEqual([(one["message"], one["stack"]) for one in failed["failure_records"]],
                         [("why", "")])

    def test_plain_jobs_children_and_finished_workflows_are_not_listed(self) -> None:
        node = start_node(self)
        node.call("UpdateQueue", queue={"name": "flows", "keep_finished": "3600s"})
        node.add_failed("flows", 2)
        node.call("Delete", leases=[add_running(node, "flows")])
        parent = suspend(node, add_running(node, "flows"), children=[
            {"step": name, "queue": "flows", "job": {}} for name in ("nested", "failed")])
        node.wait_until(lambda: len(node.jobs("flows", "JOB_STATE_READY")) == 2)
        children = node.call("Reserve", queues=["flows"], lease="3600s", max_jobs=2)["jobs"]
        for child in children:
            node.call("AddSteps", lease=child["lease"], steps=[STEP])
        node.call("Bury", leases=[children[1]["lease"]])
        node.call("Enqueue", queue="flows", jobs=[{}, {"delay": "3600s"}])
        for queue in "flows", "":
            self.assertEqual(self.listed(node, queue), [parent])

    def test_finished_workflows_are_listed_on_request_with_the_newest_first(self) -> None:
        node = start_node(self)
        node.call("Delete", leases=[add_running(node, "flows")])  # leaves no record
        running = add_running(node, "flows")["job_id"]
        self.assertIn("--keep-finished", node.cli("workflows", "--state", "finished").stderr)
        node.call("UpdateQueue", queue={"name": "flows", "keep_finished": "3600s"})
        done, cancelled = (add_running(node, "flows") for _ in range(2))
        node.call("Delete", leases=[done])
        node.cli("jobs", "cancel", cancelled["job_id"])
        node.call("Enqueue", queue="flows", jobs=[{}])
        node.call("Delete", leases=[node.call("Reserve", queues=["flows"])["jobs"][0]["lease"]])
        for queue, size in ("flows", 1), ("", 0):
            self.assertEqual(
                self.listed(node, queue, state="WORKFLOW_STATE_FINISHED", page_size=size),
                [cancelled["job_id"], done["job_id"]])
            self.assertEqual(self.listed(node, queue, state="WORKFLOW_STATE_FAILED"), [])
            self.assertEqual(self.listed(node, queue, page_size=size), [running])
        self.assertRegex(node.cli("workflows", "--state", "finished").stdout,
                         "finished .* cancelled\n.* finished .* done\n$")

    def test_queues_share_a_page_and_those_with_more_are_named(self) -> None:
        node = start_node(self)
        ids = {queue: [add_running(node, queue)["job_id"] for _ in range(count)]
               for queue, count in {"a": 9, "b": 1, "c": 9, "d": 2}.items()}
        page = node.manage("ListWorkflows", page_size=9)
        self.assertEqual(ids_of(page["jobs"]), ids["a"][:3] + ids["b"] + ids["c"][:3] + ids["d"])
        self.assertEqual((page["incomplete_queues"], page["omits_queues"], page["next_page_token"]),
                         (["a", "c"], False, ""))
        page = node.manage("ListWorkflows", page_size=1)
        self.assertEqual((len(page["jobs"]), len(page["incomplete_queues"])), (1, 4))
        page = node.manage("ListWorkflows", page_size=21)
        self.assertEqual((len(page["jobs"]), page["incomplete_queues"]), (21, []))

    def test_a_backlog_of_plain_jobs_hides_no_workflow_in_silence(self) -> None:
        node = start_node(self)
        last = add_running(node, "busy")
        node.call("Release", leases=[last], priority=5000)
        node.cli("enqueue", "busy", "x", "--count", SCANNED_JOBS_MAX + 1)
        other = add_running(node, "quiet")["job_id"]
        page = node.manage("ListWorkflows")
        self.assertEqual((ids_of(page["jobs"]), page["incomplete_queues"]), ([other], ["busy"]))
        pages = self.pages(node, "busy")
        self.assertLessEqual(max(one["scanned_jobs"] for one in (page, *pages)), SCANNED_JOBS_MAX)
        self.assertEqual((pages[0]["jobs"], ids_of(pages[-1]["jobs"])), ([], [last["job_id"]]))
        self.assertEqual([job["id"] for job in node.ask("workflows", "busy")["workflows"]],
                         [int(last["job_id"])])

    def test_a_list_says_when_it_omits_queues(self) -> None:
        node = start_node(self)
        for number in range(70):
            node.call("Enqueue", queue=f"a{number}", jobs=[{}, {"buried": True}, {"delay": "999s"}])
        waiting = suspend(node, add_running(node, "z"), wait={"wake_after": 1})
        page = node.manage("ListWorkflows")
        self.assertEqual((ids_of(page["jobs"]), page["omits_queues"]), ([waiting], True))
        self.assertIn("some queues were not examined", node.cli("workflows").stderr)
        page = node.manage("ListWorkflows", state="WORKFLOW_STATE_FAILED")
        self.assertFalse(page["omits_queues"])

    def test_a_wrong_request_is_rejected(self) -> None:
        node = start_node(self)
        for queue in "a", "a", "b":
            add_running(node, queue)
        token = node.manage("ListWorkflows", queue="a", page_size=1)["next_page_token"]
        for fields in ({"page_size": 1001}, {"state": 9}, {"queue": "no name"},
                       {"page_token": token}, {"queue": "b", "page_token": token},
                       {"queue": "a", "page_token": token, "state": "WORKFLOW_STATE_RUNNING"},
                       *({"queue": "a", "page_token": bad} for bad in ("!", "9", "2x", "é"))):
            node.post("Manage/ListWorkflows", 400, **fields)
        self.assertIn("QUEUE_NOT_FOUND", str(node.post("Manage/ListWorkflows", 404, queue="c")))


if __name__ == "__main__":
    unittest.main()
