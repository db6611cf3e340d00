"""Checks the manifest against Kubernetes' schemas, and its arguments against the binary."""

import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

import yaml

HOLDFAST = sys.argv.pop(1)
MANIFEST = pathlib.Path("deploy/container/kubernetes.yaml")


class KubernetesTest(unittest.TestCase):
    def test_manifest_fits_the_schemas_and_a_misspelt_key_does_not(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run([sys.executable, "-m", "venv", folder], check=True)
        subprocess.run([folder / "bin/pip", "install", "--quiet", "--no-compile",
                        "kubernetes-validate==1.31.0"], check=True)
        wrong = folder / "wrong.yaml"
        wrong.write_text(MANIFEST.read_text().replace("readinessProbe", "readyProbe"))
        validate = [folder / "bin/kubernetes-validate", "--strict", "-k", "1.28"]
        self.assertEqual(subprocess.call([*validate, MANIFEST]), 0)
        self.assertNotEqual(subprocess.call([*validate, wrong]), 0)

    def test_each_pod_gets_valid_settings_with_its_own_name(self):
        *_, nodes = yaml.safe_load_all(MANIFEST.read_text())
        spec = nodes["spec"]
        image = pathlib.Path("deploy/container/Containerfile").read_text()
        environment = dict(re.findall(r"(?m)^ENV (\w+)=(.*)", image))
        for index in range(spec["replicas"]):
            node = str(spec["ordinals"]["start"] + index)
            arguments = [argument.replace("$(NODE)", node)
                         for argument in spec["template"]["spec"]["containers"][0]["args"]]
            said = subprocess.check_output([HOLDFAST, *arguments, "--check"], env=environment,
                                           text=True)
            self.assertIn(f"{node}={nodes['metadata']['name']}-{node}.{spec['serviceName']}:", said)
            self.assertIn("0.0.0.0:7400", said)


if __name__ == "__main__":
    unittest.main()
