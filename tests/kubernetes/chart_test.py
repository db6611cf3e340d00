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
    RELEASED_CHART,
    VARIANTS,
    invocation,
    only,
    pod_templates,
    render,
)

NAME = "app.kubernetes.io/name"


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

    def test_nodes_find_the_secrets_for_pushes_where_they_are_mounted(self):
        values = VARIANTS["plain"] | {"settings": {"push-proxy": "proxy:3128"},
                                      "push": {"proxySecret": "login", "certSecret": "sender"}}
        pod = only("StatefulSet", render(values))["spec"]["template"]["spec"]
        root = self.enterContext(temporary_folder())
        mounts = {mount["name"]: pathlib.Path(root + mount["mountPath"])
                  for mount in pod["containers"][0]["volumeMounts"]}
        folders = {volume["secret"]["secretName"]: mounts[volume["name"]]
                   for volume in pod["volumes"]}
        for folder in folders.values():
            folder.mkdir(parents=True)
        (folders["login"] / "credentials").write_text("me:secret")
        run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=sender",
            "-out", folders["sender"] / "tls.crt", "-keyout", folders["sender"] / "tls.key")
        arguments, environment = invocation(pod["containers"][0],
                                            {"apps.kubernetes.io/pod-index": "1"})
        printed = run(HOLDFAST, *(word.replace("=/etc/", f"={root}/etc/") for word in arguments),
                      "--check", env=environment).stdout
        for flag in ("--push-cert", "--push-proxy-credentials-file"):
            self.assertIn(f"{flag} {root}/etc/", printed)

    def test_disabled_security_is_explicit_unless_the_user_has_set_it(self):
        both = {"--auth=optional", "--tls-mode=off"}
        plain = VARIANTS["plain"]
        for values, expected in [
                ({}, set()), (plain, both),
                (plain | {"settings": {"http-tls-cert": "/own.pem"}}, {"--auth=optional"}),
                (plain | {"extraEnv": [{"name": "HOLDFAST_AUTH", "value": "required"},
                                       {"name": "HOLDFAST_TLS_DIR", "value": "/own"}]}, set())]:
            pod = only("StatefulSet", render(values))["spec"]["template"]["spec"]
            self.assertEqual(both & set(pod["containers"][0]["args"]), expected, values)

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
            if "HOLDFAST_CA" in str(pod):
                self.assertIn({NAME: pod["metadata"]["labels"][NAME]}, admitted)

    def test_backups_get_no_secret_but_their_token(self):
        (pod,) = pod_templates([only("CronJob", render({}))])
        keys = [item["key"] for volume in pod["spec"]["volumes"] if "projected" in volume
                for source in volume["projected"]["sources"] for item in source["secret"]["items"]]
        self.assertEqual(keys, ["ca.crt", "backup.token"])

    def test_only_pods_that_write_or_read_a_backup_get_its_key(self):
        def pods_with_key(values):
            objects = render(values | {"backup": {"keySecret": "keys"}})
            self.assertNotIn("keys", [item["metadata"]["name"] for item in objects])
            pods = [pod["spec"] for pod in pod_templates(objects) if "backup-key" in str(pod)]
            for pod in pods:
                (container,) = pod["containers"]
                mounts = {mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]}
                (path,) = (f"{mounts[volume['name']]}/{item['path']}" for volume in pod["volumes"]
                           for source in volume.get("projected", {}).get("sources", [])
                           if source["secret"]["name"] == "keys"
                           for item in source["secret"]["items"] if item["key"] == "backup.key")
                self.assertIn(f"--backup-key-file={path}", container["args"])
            return sorted(pod["containers"][0]["name"] for pod in pods)

        self.assertEqual(pods_with_key({}), ["backup", "backup"])
        self.assertEqual(pods_with_key(VARIANTS["restore"]), ["backup"] + 3 * ["restore"])
        self.assertEqual(pods_with_key(VARIANTS["recover"]), ["backup", "recover"])
        for args, names in (["--backup", "/backups/a"], ["recover"]), (["--unsafe"], []):
            self.assertEqual(pods_with_key({"recover": {"node": 1, "args": args}}),
                             ["backup", *names])
        for variant in ("default", "restore", "recover"):
            self.assertNotIn("backup-key", str(pod_templates(
                render(VARIANTS[variant] | {"backup": {}}))))

    def test_alerts_arrive_unchanged(self):
        objects = render(VARIANTS["open"] | {"recover": {"node": 1}})
        *shared, own = only("PrometheusRule", objects)["spec"]["groups"]
        self.assertEqual({"groups": shared},
                         yaml.safe_load(pathlib.Path("deploy/monitoring/alerts.yml").read_text()))
        job = only("ServiceMonitor", objects)["spec"]["endpoints"][0]["relabelings"][0]
        self.assertEqual(own["rules"], [{
            "record": "holdfast:nodes_wanted", "expr": "vector(3)",
            "labels": {"job": job["replacement"], "namespace": "default"}}])

    def test_without_guards_the_upgrade_hook_runs_only_on_request(self):
        values = VARIANTS["unguarded"]
        self.assertNotRegex(str(render(values)), "pre-upgrade|'kubernetes'")
        self.assertIn("pre-upgrade", str(render(values | {"resize": {"hook": "always"}})))

    def test_guards_are_on_with_the_default_of_the_last_release(self):
        self.assertIn("'pre-stop'", str(render({"guard": {"enabled": "auto"}})))

    def test_hook_has_the_container_that_extra_env_can_name(self):
        (hook,) = (pod for pod in pod_templates(render({})) if "check-settings" in str(pod))
        self.assertEqual(hook["spec"]["containers"][0]["name"], "holdfast")

    def test_hook_refuses_wrong_settings_and_needs_no_files(self):
        def check(values, code):
            (container,) = (container for pod in pod_templates(render(values))
                            for container in pod["spec"]["containers"]
                            if "check-settings" in container["args"])
            arguments, environment = invocation(container, {})
            return run(HOLDFAST, *arguments, env=environment, codes=[code]).stderr

        check(VARIANTS["everything"], 0)
        self.assertIn("max-body-byte", check({"settings": {"max-body-byte": "2MiB"}}, 2))
        self.assertIn("loud", check({"extraEnv": [{"name": "HOLDFAST_LOG_LEVEL", "value": "loud"}]},
                                    2))

    def test_rollback_hook_refuses_revoked_and_replaced_tokens(self) -> None:
        objects = render({"auth": {"tokens": {"app": ["work:*"]}}})
        (hook,) = (pod for pod in pod_templates(objects) if "check-tokens" in str(pod))
        folder = pathlib.Path(self.enterContext(temporary_folder()))
        arguments = [word.replace("/etc/holdfast/tokens", str(folder))
                     for word in hook["spec"]["containers"][0]["args"]]
        for name, value in only("Secret", objects)["data"].items():
            (folder / name).write_bytes(base64.b64decode(value))
        run(HOLDFAST, *arguments)
        (folder / "app.token").unlink()
        (folder / "admin.token").write_text("x" * 48)
        self.assertIn("replaced: admin, app.", run(HOLDFAST, *arguments, codes=[1]).stderr)

    def test_job_that_admits_pods_rejects_warnings(self) -> None:
        (container,) = (container for pod in pod_templates(render({}))
                        for container in pod["spec"].get("initContainers", [])
                        if container["name"] == "resize")
        self.assertEqual(invocation(container, {})[1]["HOLDFAST_WARNINGS"], "error")

    def test_hook_that_resizes_unconditionally_rejects_warnings(self) -> None:
        objects = render(VARIANTS["unguarded"] | {"resize": {"hook": "always"}})
        (container,) = (container for pod in pod_templates(objects)
                        for container in pod["spec"]["containers"] if container["name"] == "resize")
        arguments, environment = invocation(container, {})
        self.assertEqual((arguments[0], environment["HOLDFAST_WARNINGS"]), ("cluster", "error"))

    def test_only_a_hook_that_shrinks_accepts_the_removal_of_a_region(self) -> None:
        accepts = {
            arguments[0]: environment.get("HOLDFAST_ACCEPT")
            for pod in pod_templates(render({}))
            for container in pod["spec"].get("initContainers", []) + pod["spec"]["containers"]
            if container["name"] == "resize"
            for arguments, environment in [invocation(container, {})]}
        self.assertEqual(accepts, {"cluster": None, "kubernetes": "resize_removes_region"})

    def test_immutable_fields_are_those_of_the_released_chart(self):
        old, new = (only("StatefulSet", render({}, chart=chart))["spec"]
                    for chart in (RELEASED_CHART, CHART))
        self.assertEqual(old | {"template": None}, new | {"template": None})

    def test_every_object_has_the_standard_labels(self):
        version = run(HOLDFAST, "--version").stdout.split()[1]
        for variant in ("default", "open", "restore", "recover"):
            for item in render(VARIANTS[variant]):
                about = item["metadata"]
                self.assertLessEqual({
                    "app.kubernetes.io/instance": "holdfast", "app.kubernetes.io/version": version,
                    "app.kubernetes.io/managed-by": "Helm", "helm.sh/chart": f"holdfast-{version}",
                }.items(), about["labels"].items(), about["name"])
                # The manual deletes the data volumes by this label.
                if item["kind"] == "PersistentVolumeClaim":
                    self.assertEqual(about["labels"][NAME] == "holdfast",
                                     about["name"].startswith("data-"))

    def test_digest_and_affinity_reach_every_pod(self):
        values = VARIANTS["everything"]
        objects = render(values)
        for pod in pod_templates(objects):
            self.assertEqual(pod["spec"]["containers"][0]["image"],
                             "{repository}:{tag}@{digest}".format(**values["image"]))
            self.assertEqual(pod["spec"]["affinity"]["nodeAffinity"],
                             values["affinity"]["nodeAffinity"])
        affinity = only("StatefulSet", objects)["spec"]["template"]["spec"]["affinity"]
        (rules,) = affinity["podAntiAffinity"].values()
        self.assertEqual([rule["labelSelector"]["matchLabels"] for rule in rules],
                         [{"app": "database"}, {NAME: values["fullnameOverride"]}])

    def test_wrong_values_are_refused_with_their_cause(self):
        for value, cause in {
            "replicas=5": "replicas",
            "shardReplicas=2": "shardReplicas",
            "storage.size=20GB": "size",
            "image.digest=1.10": "digest",
            "replicaCount=2": "less than founders",
            "replicaCount=17": "maxNodes",
            "tls.enabled=false": "tokens need TLS",
            "tls.mode=allow": "auth.mode=optional",
            "settings.node-id=1": "settings.node-id",
            "settings.sync=interval:10,founders=1,replicaCount=1": "settings.sync",
            "settings.push-proxy=http://me:secret@proxy:3128": "push.proxySecret",
            "auth.existingSecret=mine,auth.tokens.a={monitor}": "no effect",
            "backup.keySecret=hfbk1:AAAA": "not the key",
            "recover.node=4,recover.args={--unsafe}": "second cluster",
            "restore.file=a,recover.node=1": "either",
            f"fullnameOverride={'a' * 41}": "at most 40",
        }.items():
            with self.subTest(value):
                self.assertIn(cause, run("helm", "template", CHART, "--kube-version=1.34.0",
                                         "--set", value, codes=[1]).stderr)
