"""Tokens that --tokens-dir declares."""

import secrets
import tempfile
import unittest
from pathlib import Path

from tests.api.security.secured import SecuredNode, end_of
from tests.api.tls.tls_node import InFolder, holdfast
from tests.harness.wait import wait_until

WHOAMI = "Tokens/GetIdentity"
ADMIN, MAILER, BACKUP, MONITOR = (secrets.token_hex(32) for _ in range(4))
FILES = {"admin.token": ADMIN, "backup.token": BACKUP + "\n", "monitor.token": f" {MONITOR}\r\n",
         "mailer.token": MAILER, "mailer.allow": "enqueue:mail.*,\r\nwork:mail.*\r\n",
         "README": "other files are ignored", "._admin.token": "and hidden ones"}


def mount(files: dict[str, str], encoding: str = "utf-8") -> None:
    """Updates tokens/ as the kubelet updates a Secret's volume."""
    root = Path("tokens")
    root.mkdir(exist_ok=True)
    version = Path(tempfile.mkdtemp(prefix="..", dir=root))
    for name, text in files.items():
        (version / name).write_text(text, encoding)
    (root / "..next").symlink_to(version.name)
    (root / "..next").rename(root / "..data")
    for name in files:
        if not (root / name).is_symlink():
            (root / name).symlink_to(f"..data/{name}")
    for link in root.iterdir():
        if not link.exists():
            link.unlink()


class TokenFiles(InFolder):
    def start(self) -> SecuredNode:
        node = SecuredNode(self, tokens_dir="tokens").wait_ready()
        node.admin = node.grpc(ADMIN)
        return node

    def test_files_alone_secure_a_new_node(self) -> None:
        mount(FILES, "utf-16")
        node = self.start()
        for token, name, allow in ((MONITOR, "monitor", "monitor"), (BACKUP, "backup", "backup"),
                                   (MAILER, "mailer", "enqueue:mail.* work:mail.*")):
            self.assertEqual(node.grpc(token).call(WHOAMI),
                             {"name": f"file:{name}", "allow": allow.split(), "limits": {}})
        for wrong in ("", ADMIN[:-1]):
            self.assertEqual(node.grpc(wrong).code(WHOAMI), "UNAUTHENTICATED")
        self.assertEqual(node.beanstalk(MAILER).put("x"), "NOT_PERMITTED")
        node.text("backup create backup --token-file tokens/backup.token")
        self.assertEqual(node.grpc(node.token("first", "work:a")).call(WHOAMI)["allow"], ["work:a"])

    def test_change_ends_only_the_calls_of_its_token(self) -> None:
        mount(FILES)
        node = self.start()
        kept = node.beanstalk(ADMIN)
        _, stream = node.grpc(MAILER).stream("Work", subscribe={"queues": ["mail.a"]})
        next(stream)
        files = FILES | {"mailer.allow": "enqueue:a", "a.token": BACKUP, "a.allow": "admin"}
        del files["monitor.token"]
        mount(files)
        self.assertEqual(end_of(stream), "UNAUTHENTICATED")
        wait_until(lambda: "same secret" in str(node.events("token_files_failed")))
        self.assertEqual(node.grpc(MAILER).call(WHOAMI)["allow"], ["enqueue:a"])
        self.assertEqual([node.post(token, WHOAMI)[0] for token in (MONITOR, BACKUP)], [401, 401])
        self.assertEqual(node.metric("holdfast_token_files_reload_failed"), 1)
        self.assertRegex(kept.put("x"), "INSERTED [1-9]")
        self.assertEqual(kept.put(f"oauth {MAILER}\n"), "NOT_PERMITTED", "a secret became a job")

    def test_only_nodes_can_read_the_hashes_of_the_tokens(self) -> None:
        mount(FILES)
        node = self.start()
        self.assertEqual(node.admin.code("Report/GetReport"), "PERMISSION_DENIED")
        report = node.grpc(certificate="certs/node-1").call("Report/GetReport")
        self.assertIn("file:admin", report["file_tokens"]["fingerprints"])
        node.stop()
        node = SecuredNode(self, tokens_dir="tokens", auth="optional", tls_mode="allow")
        report = node.wait_ready().grpc(certificate="certs/node-1").call("Report/GetReport")
        self.assertNotIn("file_tokens", report)

    def test_check_names_the_wrong_file_and_no_secret(self) -> None:
        check = "serve --check --tokens-dir tokens"
        self.assertIn("No such file", holdfast(check, 2))
        for files, cause in (({"admin.token": "changeme"}, "admin.token: it must hold"),
                             ({"admin.token": f"{ADMIN}\n{MAILER}"}, "one secret"),
                             ({"admin.token": f"hf_{ADMIN}"}, "hf_"),
                             ({"admin.token.txt": ADMIN}, "no file NAME.token"),
                             ({"app.token": ADMIN}, "app.allow: it is missing"),
                             ({"admin.token": ADMIN, "admin.allow": ""}, "admin.allow"),
                             ({"app.token": ADMIN, "app.allow": ADMIN}, "app.allow"),
                             ({f"{n}.token": "" for n in range(101)}, "more than 100")):
            mount(files)
            error = holdfast(check, 2)
            self.assertIn(cause, error)
            self.assertNotIn(ADMIN, error)


if __name__ == "__main__":
    unittest.main()
