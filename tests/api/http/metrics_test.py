"""/metrics, and the manual, alert rules and dashboard that depend on it."""

import pathlib
import re
import unittest

from tests.api.http.http_node import Node
from tests.harness.wait import wait_until

MANUAL = "".join(pathlib.Path("docs", page).read_text(encoding="utf-8")
                 for page in ("monitoring.md", "reference/monitoring.md"))
ALERTS = pathlib.Path("deploy/monitoring/alerts.yml").read_text(encoding="utf-8")
DASHBOARD = pathlib.Path("deploy/monitoring/dashboard.json").read_text(encoding="utf-8")
METRIC = re.compile(r"\b(?:holdfast|process)_\w+")
AGE = 'holdfast_queue_oldest_ready_age_seconds{queue="q"}'


class MetricsTest(unittest.TestCase):
    def test_page_is_well_formed_and_has_what_the_other_files_name(self) -> None:
        node = Node(self).wait_ready()
        node.await_metric('holdfast_member_up{member="1"}', 1)
        node.call("Enqueue", queue="a+$(b);/", jobs=[{}])
        node.call("Reserve", queues=["a+$(b);/"])
        page = node.request("GET", "/metrics")[1]
        values = node.metrics()
        counts = [series for series in values if "_count" in series]
        self.assertEqual(len(counts), 5)
        for count in counts:
            prefix = count.replace("_count", "_bucket").rstrip("}")
            series = [name for name in values if name.startswith(prefix)]
            buckets = [values[name] for name in series]
            self.assertIn('le="+Inf"', series[-1])
            self.assertEqual((buckets, buckets[-1]), (sorted(buckets), values[count]))
        exported = {series.partition("{")[0] for series in values}
        exported |= set(re.findall(r"# TYPE (\w+)", page))  # Some have samples only with TLS.
        self.assertEqual(set(METRIC.findall(MANUAL + ALERTS + DASHBOARD)) - exported, set())

    def test_values_follow_the_jobs_of_all_protocols(self) -> None:
        node = Node(self, listen_beanstalk="127.0.0.1:0").wait_ready()
        node.call("UpdateQueue", queue={"name": "q", "max_jobs": 4}, update_mask="maxJobs")
        before = node.metrics()
        self.assertEqual(before["holdfast_commit_duration_seconds_count"], 0, "counted unscraped")
        node.call("Enqueue", queue="q", jobs=[{}, {}, {}, {"delay": "900s"}, {}],
                  per_job_results=True)
        leases = [job["lease"] for job in node.call("Reserve", queues=["q"], max_jobs=3)["jobs"]]
        node.call("Delete", leases=leases[:1])
        node.call("Bury", leases=leases[1:2])
        node.call("Release", leases=leases[2:], mode="RELEASE_MODE_FAIL", delay="0s")
        node.send(b"watch q\r\nreserve\r\n", "beanstalk")
        node.await_metric('holdfast_queue_handed_out_total{queue="q"}', 4)
        node.await_metric('holdfast_queue_jobs{queue="q",state="reserved"}', 1)
        expected = {
            AGE: 0,
            'holdfast_queue_jobs{queue="q",state="ready"}': 0,
            'holdfast_queue_jobs{queue="q",state="delayed"}': 1,
            'holdfast_queue_jobs{queue="q",state="buried"}': 1,
            'holdfast_queue_enqueued_total{queue="q"}': 4,
            'holdfast_queue_deleted_total{queue="q"}': 1,
            'holdfast_queue_done_total{queue="q"}': 1,
            'holdfast_queue_run_duration_seconds_bucket{queue="q",le="300"}': 1,
            'holdfast_queue_retries_total{queue="q"}': 1,
            'holdfast_queue_wait_duration_seconds_bucket{queue="q",le="300"}': 3,
            'holdfast_requests_total{method="fail",result="OK"}': 1,
            'holdfast_requests_refused_total{reason="QUEUE_FULL_JOBS"}': 1,
            "holdfast_commit_duration_seconds_count": 4,
            "holdfast_shards_led": 2,
        }
        values = node.metrics()
        self.assertEqual({series: values.get(series) for series in expected}, expected)
        syncs = "holdfast_log_sync_duration_seconds_count"
        self.assertGreaterEqual(values[syncs], before[syncs] + 6)

    def test_queues_beyond_the_limit_are_summed(self) -> None:
        node = Node(self, max_metrics_queues=1, shards=1, sync="interval:1000").wait_ready()
        for i in range(300):  # More than one slice of the survey.
            node.call("Enqueue", queue=f"q{i}", jobs=[{}] * (9 if i == 99 else 1))
        self.assertEqual({name: jobs for name, jobs in node.metrics().items() if '"ready"' in name},
                         {'holdfast_queue_jobs{queue="q99",state="ready"}': 9,
                          'holdfast_queue_jobs{queue="*",state="ready"}': 299})

    def test_age_survives_a_restart_and_more_urgent_jobs(self) -> None:
        node = Node(self).wait_ready()
        node.call("Enqueue", queue="q", jobs=[{"priority": 9}])
        wait_until(lambda: node.metrics()[AGE] > 1)
        node.call("Enqueue", queue="q", jobs=[{"priority": 1}] * 20)
        self.assertGreater(node.metrics()[AGE], 1)
        node.call("Reserve", queues=["q"], max_jobs=20, lease="900s")
        node.stop()
        self.assertNotIn('event="rocksdb"', node.log.read_text(), "a normal flush warns")
        node.start()
        self.assertGreater(node.wait_ready().metrics()[AGE], 1)
        # A job that comes back starts a new wait.
        job = node.call("Reserve", queues=["q"])["jobs"][0]
        node.call("Release", leases=[job["lease"]], mode="RELEASE_MODE_RETURN")
        self.assertEqual(node.metrics()[AGE], 0)
        wait_until(lambda: node.metrics()[AGE] > 0)


if __name__ == "__main__":
    unittest.main()
