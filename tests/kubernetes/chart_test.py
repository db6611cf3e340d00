"""Checks of the chart that need only Helm and the binary."""

import base64
import json
import pathlib
import unittest

import yaml

from tests.harness.process import run, temporary_folder
from tests.kubernetes.chart import (
    CHART,
    HOLDFAST,
    VARIANTS,
    invocation,
    only,
    pod_templates,
    render,
)


class ChartTest(unittest.TestCase):
    def test_every_variant_passes_lint(self):
        for name, values in VARIANTS.items():
            with self.subTest(name):
                run("helm", "lint", "--strict", CHART, "--values=-", stdin=json.dumps(values))

    def test_last_pod_of_every_variant_gets_valid_settings_without_a_zone(self):
        folder = pathlib.Path(self.enterContext(temporary_folder()))
        run(HOLDFAST, "cert", "create", "--dir", folder / "tls", "--node", "1,3,9")
        (folder / "tokens").mkdir()
        for key, value in only("Secret", render(VARIANTS["everything"]))["data"].items():
            (folder / "tokens" / key).write_bytes(base64.b64decode(value))
        for name, values in VARIANTS.items():
            with self.subTest(name):
                pod = only("StatefulSet", render(values))["spec"]["template"]["spec"]
                labels = {"apps.kubernetes.io/pod-index": str(values.get("replicaCount", 3))}
                arguments, environment = invocation(pod["containers"][0], labels)
                run(HOLDFAST, *(word.replace("/etc/holdfast", str(folder)) for word in arguments),
                    "--check", env=environment)

    def test_scaling_keeps_the_pod_template(self):
        three, six = (only("StatefulSet", render({"replicaCount": pods})) for pods in (3, 6))
        self.assertEqual(three["spec"]["template"], six["spec"]["template"])

    def test_network_policy_admits_the_charts_pods_and_has_no_open_rule(self):
        objects = render({"networkPolicy": {"monitors": []}})
        rules = only("NetworkPolicy", objects)["spec"]["ingress"]
        self.assertTrue(all(rule["from"] for rule in rules))
        admitted = [peer["podSelector"]["matchLabels"] for rule in rules for peer in rule["from"]
                    if {"port": 7400} in rule["ports"]]
        for pod in pod_templates(objects):
            self.assertIn(pod["metadata"]["labels"], admitted)

    def test_backups_get_no_secret_but_their_token(self):
        (pod,) = pod_templates([only("CronJob", render({}))])
        keys = [item["key"] for volume in pod["spec"]["volumes"] if "projected" in volume
                for source in volume["projected"]["sources"] for item in source["secret"]["items"]]
        self.assertEqual(keys, ["ca.crt", "backup.token"])

    def test_alerts_arrive_unchanged(self):
        self.assertEqual(only("PrometheusRule", render(VARIANTS["open"]))["spec"],
                         yaml.safe_load(pathlib.Path("deploy/monitoring/alerts.yml").read_text()))

    def test_without_an_api_server_the_upgrade_hook_runs_only_on_request(self):
        self.assertNotIn("pre-upgrade", str(render({})))
        self.assertIn("pre-upgrade", str(render({"resize": {"hook": "always"}})))

    def test_wrong_values_are_refused_with_their_cause(self):
        for value, cause in {
            "replicas=5": "replicas",
            "shardReplicas=2": "shardReplicas",
            "storage.size=20GB": "size",
            "replicaCount=2": "less than founders",
            "replicaCount=17": "maxNodes",
            "tls.enabled=false": "tokens need TLS",
            "tls.mode=allow": "auth.mode=optional",
            "settings.node-id=1": "settings.node-id",
            "settings.sync=interval:10,founders=1,replicaCount=1": "settings.sync",
            "auth.existingSecret=mine,auth.tokens.a={monitor}": "no effect",
            "recover.node=4,recover.args={--unsafe}": "second cluster",
            "restore.file=a,recover.node=1": "either",
            f"fullnameOverride={'a' * 41}": "at most 40",
        }.items():
            with self.subTest(value):
                self.assertIn(cause, run("helm", "template", CHART, "--kube-version=1.34.0",
                                         "--set", value, codes=[1]).stderr)
