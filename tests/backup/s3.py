"""Runs the S3 scripts of docs/backup.md with rclone, against SeaweedFS on loopback."""

import json
import os
import pathlib
import re
import secrets
import subprocess
from collections.abc import Iterator

from tests.backup.lab import Lab, Server, add_samples, require
from tests.harness.ports import ANY_PORT, HOST, accepts, reserve_port
from tests.harness.process import Process
from tests.harness.wait import PATIENCE_S, wait_until

PACKAGES = ("seaweedfs=4.18", "rclone=1.73.3")
FOLDER = "s3:backups/holdfast"


class Store:
    """An S3 server with a bucket, and a shell that knows only this server and its keys."""

    def __init__(self, lab: Lab) -> None:
        programs = subprocess.check_output(["tools/conda", *PACKAGES], text=True).strip()
        self.home = lab.folder / "home"
        (self.home / "tmp").mkdir(parents=True)
        (self.home / "holdfast").symlink_to(lab.binary)
        port, key, secret = reserve_port(), secrets.token_hex(8), secrets.token_hex(16)
        remote = {"TYPE": "s3", "PROVIDER": "SeaweedFS", "ENDPOINT": f"http://{HOST}:{port}",
                  "ACCESS_KEY_ID": key, "SECRET_ACCESS_KEY": secret}
        self.env = {"PATH": f"{self.home}:{programs}:/usr/bin:/bin", "HOME": str(self.home),
                    "TMPDIR": str(self.home / "tmp"), "AWS_EC2_METADATA_DISABLED": "true",
                    **{f"RCLONE_CONFIG_S3_{name}": value for name, value in remote.items()}}
        (self.home / "s3.json").write_text(json.dumps({"identities": [
            {"name": "drill", "credentials": [{"accessKey": key, "secretKey": secret}],
             "actions": ["Admin", "Read", "Write", "List"]}]}))
        ports = [f"-{part}.{kind}={reserve_port()}" for part in ("master", "volume", "filer")
                 for kind in ("port", "port.grpc")]
        server = lab.enter_context(Process(
            ["env", "-i", *(f"{name}={value}" for name, value in self.env.items()),
             "weed", "server", f"-ip={HOST}", f"-dir={self.home}", "-master.telemetry=false",
             "-master.volumeSizeLimitMB=64", "-volume.max=32", *ports, "-s3", "-s3.config=s3.json",
             f"-s3.port={port}", f"-s3.port.grpc={reserve_port()}", "-s3.port.iceberg=0",
             "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock"], cwd=self.home))
        server.wait_until(lambda: accepts(f"{HOST}:{port}"))
        self.run("rclone mkdir s3:backups")

    def spawn(self, script: str, **env: str) -> "subprocess.Popen[str]":
        return subprocess.Popen(["timeout", str(PATIENCE_S), "bash", "-c", script], text=True,
                                env=self.env | env, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def run(self, script: str) -> str:
        shell = self.spawn(script)
        output, errors = shell.communicate()
        require(shell.returncode == 0, f"{script}: exit {shell.returncode}: {errors}")
        return output

    def objects(self) -> list[str]:
        return self.run(f"rclone lsf {FOLDER}").split()


def require_failure(shell: "subprocess.Popen[str]", cause: str) -> None:
    errors = shell.communicate()[1]
    require(shell.returncode != 0 and cause in errors, f"exit {shell.returncode}: {errors}")


def fail_backups(store: Store, source: Server, script: str) -> Iterator[str]:
    before = store.objects()
    require_failure(store.spawn(script, RCLONE_CONFIG_S3_SECRET_ACCESS_KEY="wrong"), "403")
    slow = store.spawn(script.replace("--no-record", "--no-record --rate 64KiB --timeout 1m"))
    wait_until(lambda: any(file.stat().st_size for file in store.home.glob("tmp/tmp.*")))
    source.crash()
    require_failure(slow, "has restarted")
    require(store.objects() == before, "a failed backup has changed the bucket")
    require(source.last_backup() == 0, "a failed backup was recorded")
    require(not any(store.home.glob("tmp/tmp.*")), "a failed backup has left its file")
    yield "a refused upload and a crash of the node change neither the bucket nor the metric"


def run_s3(lab: Lab) -> Iterator[str]:
    page = pathlib.Path("docs/backup.md").read_text(encoding="utf-8")
    key = lab.folder / "backup.key"
    key.write_bytes(lab.run("backup", "key")[0])
    page = page.replace("/etc/holdfast/backup.key", str(key))
    back_up, restore = re.findall(r"```bash\n(.*?)```", page, re.DOTALL)
    restore = restore.replace("/var/lib/holdfast", str(lab.folder / "restored"))
    store = Store(lab)
    source = lab.start("source", shards=2, listen_http=ANY_PORT).wait_ready()
    store.env["HOLDFAST_ENDPOINT"] = source.address
    source.enqueue("large", *({"body": os.urandom(1 << 20)} for _ in range(12)))
    require_failure(store.spawn(restore), "there is no backup")
    own = f"2020-{lab.back_up(source, 'probe', '--no-record')['cluster_id']}.hfb"
    for name in (own, f"{own}.gz", "2020-other.hfb"):
        store.run(f"rclone touch --timestamp 2020-01-01T00:00:00 {FOLDER}/{name}")
    yield from fail_backups(store, source, back_up)

    store.run(back_up)
    add_samples(source, "mail")
    store.env["RCLONE_S3_UPLOAD_CUTOFF"] = "5M"  # in parts, like a large backup
    store.run(back_up)
    objects = store.objects()
    require(len(objects) == 3 and own not in objects, f"the bucket has {objects}")
    require(source.last_backup() > 0, "the backup was not recorded")
    yield "two backups are stored and recorded, and only this cluster's old ones are deleted"

    require_failure(store.spawn(f"rclone cat {FOLDER}/{objects[-1]} | holdfast backup verify -"),
                    "--backup-key-file")
    yield "a stored backup cannot be read without the key"

    store.run(restore)
    restored = lab.start("restored").wait_ready()
    require(list(restored.contents()) == list(source.contents()), "the restored jobs differ")
    yield "the restored node has the same queues and jobs"
