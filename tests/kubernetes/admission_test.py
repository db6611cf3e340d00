"""A real API server judges the chart's objects, under the restricted pod standard."""

import json
import pathlib
import re
import unittest

from tests.harness.process import run
from tests.kubernetes.chart import CHART, VARIANTS, pod_templates, render
from tests.kubernetes.control_plane import CORE, ControlPlane, Refused

MANIFEST = pathlib.Path("deploy/container/kubernetes.yaml")


class AdmissionTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.plane = cls.enterClassContext(ControlPlane())
        cls.plane.start()
        for name in ("holdfast", VARIANTS["everything"]["fullnameOverride"]):
            cls.plane.create(f"{CORE}/serviceaccounts", {"metadata": {"name": f"{name}-check"}})

    def create_pod(self, template):
        """Pod Security only warns of a workload, but it refuses a Pod."""
        template["metadata"]["generateName"] = "pod-"
        spec = template["spec"]
        if spec["containers"][0]["args"][0] == "serve":  # The StatefulSet would add its claim.
            spec.setdefault("volumes", []).append(
                {"name": "data", "persistentVolumeClaim": {"claimName": "data"}})
        self.plane.create(f"{CORE}/pods?fieldValidation=Strict", template)

    def test_every_variant_and_each_of_its_pods_is_accepted(self):
        for name, values in VARIANTS.items():
            with self.subTest(name):
                objects = render(values)
                run("kubectl", "apply", "--server-side", "--dry-run=server", "--validate=strict",
                    "--warnings-as-errors", "-f-", stdin="\n".join(map(json.dumps, objects)))
                self.assertTrue(pod_templates(objects))
                for template in pod_templates(objects):
                    self.create_pod(template)

    def test_pods_that_may_run_as_root_are_refused(self):
        templates = pod_templates(render({"podSecurityContext": {"runAsNonRoot": False}}))
        self.assertEqual(len(templates), 7)
        for template in templates:
            with self.assertRaisesRegex(Refused, "violates PodSecurity.*restricted"):
                self.create_pod(template)

    def test_plain_manifest_applies_over_the_released_one(self):
        run("kubectl", "apply", "-f", "tests/kubernetes/testdata/released.yaml")
        self.addCleanup(run, "kubectl", "delete", "-f", MANIFEST)
        applied = run("kubectl", "apply", "--warnings-as-errors", "-f", MANIFEST).stdout
        self.assertIn("statefulset.apps/holdfast configured", applied)
        self.assertEqual(re.findall(r"(\S+) created", applied), ["service/holdfast-ready"])
        larger = MANIFEST.read_text().replace("20Gi", "30Gi")
        self.assertIn("Forbidden", run("kubectl", "apply", "-f-", stdin=larger, codes=[1]).stderr)

    def test_upgrade_keeps_adds_and_revokes_tokens(self):
        def tokens_with(name):
            run("helm", "upgrade", "--install", "mail", CHART,
                f"--set=auth.tokens.{name}={{monitor}}")
            return self.plane.call("GET", f"{CORE}/secrets/mail-holdfast-tokens")["data"]

        before, after = tokens_with("old"), tokens_with("new")
        self.assertEqual({key for key, _ in before.items() ^ after.items()},
                         {"old.token", "old.allow", "new.token", "new.allow"})

    def test_upgrade_after_kubectl_scale(self):
        run("helm", "install", "scaled", CHART)
        run("kubectl", "scale", "statefulset/scaled-holdfast", "--replicas=4")
        upgrade = ["helm", "upgrade", "scaled", CHART, "--set=replicaCount=5"]
        self.assertIn("conflict", run(*upgrade, codes=[1]).stderr)
        run(*upgrade, "--force-conflicts")

    def test_unfinished_shrink_keeps_the_pods_and_blocks_other_upgrades(self):
        upgrade = ["helm", "upgrade", "--install", "slow", CHART, "--set=replicaCount=6"]
        run(*upgrade)
        run(*upgrade, "--set=replicaCount=3", "--timeout=1s", codes=[1])
        run("kubectl", "patch", "job/slow-holdfast-resize", "--subresource=status",
            "--patch", '{"status": {"active": 1}}')
        self.assertIn("0/6", run("kubectl", "get", "statefulset/slow-holdfast").stdout)
        self.assertIn("still removing", run(*upgrade, codes=[1]).stderr)
        run("kubectl", "delete", "job/slow-holdfast-resize")
        run(*upgrade)
