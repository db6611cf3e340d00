"""Subscribers, secrets and permissions in `holdfast apply` and `holdfast export`."""

import base64
import json
import unittest
from typing import Any

from tests.api.cli.apply_case import ApplyCase

SECRETS = ["whsec_" + base64.b64encode(bytes([n]) * 32).decode() for n in (1, 2)]
# The queues stay empty, so nothing is sent there.
URL = "https://user:HIDDEN1@localhost/jobs?key=HIDDEN2"


def pushing(*subscribers: Any, **settings: Any) -> Any:
    return {"q": {"push": {"subscribers": list(subscribers), **settings}}}


class ApplyPushTest(ApplyCase):
    def setUp(self) -> None:
        self.start()

    def stored(self) -> Any:
        return json.loads(self.node.request("GET", "/v1/Push/GetPush?queue=q&show_secrets=true")[1])

    def test_secrets_reach_the_server_but_no_output(self) -> None:
        (self.node.folder / "header").write_text("Bearer HIDDEN3\r\n", encoding="utf-16")
        queues = pushing({"url": {"env": "URL"}, "headers": {"Authorization": {"file": "header"}}},
                         {"url": URL + "b", "name": "second"}, secret={"env": "SECRET"})
        shown = self.apply(queues, URL=URL, SECRET=SECRETS[0]).stdout
        before = self.stored()
        first = before["settings"]["subscribers"][0]
        self.assertEqual((first["url"], first["headers"]),
                         (URL, {"Authorization": "Bearer HIDDEN3"}))
        self.assert_matches(queues, URL=URL, SECRET=SECRETS[0])
        export = self.cli("export").stdout
        self.assert_matches(export)
        self.assertEqual(self.stored(), before)

        (self.node.folder / "header").write_text("HIDDEN4")
        shown += self.apply(queues, "--format", "json", URL=URL, SECRET=SECRETS[1]).stdout
        self.assertRegex(shown, '(?s)"kind": "secret".*"kind": "push"')
        settings = self.stored()["settings"]
        self.assertEqual(settings["subscribers"][0]["headers"], {"Authorization": "HIDDEN4"})
        self.assertEqual([each["secret"] for each in settings["secrets"]], SECRETS[::-1])
        self.assert_matches(queues, URL=URL, SECRET=SECRETS[1])

        self.assertIn("add --prune", self.apply({"q": {}}).stderr)
        shown += self.apply({"q": {}}, "--prune", "--force").stdout
        self.assertNotIn("settings", self.stored())
        self.assertNotRegex(shown + export, "HIDDEN|whsec_")
        self.assertIn("no such value to keep", self.apply(export, code=2).stderr)

    def test_no_output_has_a_path_that_is_not_in_the_file(self) -> None:
        def apply(queues: Any, *flags: str, code: int = 0, end: str = "", secret: int = 0) -> str:
            (self.node.folder / "url").write_text(f"https://localhost/HIDDEN/b{end}?key")
            for more in ("--dry-run", "--format", "json"), ():
                done = self.apply(queues, *flags, *more, code=code, SECRET=SECRETS[secret],
                                  URL=f"https://localhost/{'HIDDEN/' * 40}a{end}")
                self.assertNotIn("HIDDEN", done.stdout + done.stderr)
            return done.stdout + done.stderr

        public = {"url": "https://localhost/public"}
        unnamed = {"url": {"env": "URL"}, "secret": {"env": "SECRET"}}
        named = {"name": "team", "url": {"file": "url"}}
        queues = pushing(public, unnamed, named, secret_per_subscriber=True)
        self.assertRegex(apply(queues), r"(?s)url: https://localhost/public\n.*url: \(secret\)")
        self.assertEqual(apply(queues), "no changes\n")
        self.assertIn("update secret https://localhost/...", apply(queues, secret=1))
        self.assertIn("- subscribers[2].url: (secret)", apply(queues, end="x"))
        self.assertIn("change removes https://localhost/...", apply(pushing(named), code=1))
        self.assertIn("removes https://localhost/...", apply(pushing(named), "--prune"))
        self.assertIn("url: https://localhost/...", apply({"q": {}}, "--prune", "--force"))

    def test_an_export_warns_of_a_path_that_looks_secret(self) -> None:
        for path, warns in ("v1/orders", False), ("hooks/s3cr3t", True):
            self.apply(pushing({"name": "hook", "url": f"https://localhost/{path}"}))
            notes = self.cli("export").stderr
            self.assertEqual("paths look secret, of q." in notes, warns)
            self.assertNotIn(path, notes)

    def test_a_change_keeps_the_names_and_secrets_that_it_does_not_mention(self) -> None:
        self.apply(pushing({"url": URL, "name": "billing", "headers": {"Key": "HIDDEN"}}))
        self.cli("push", "rotate", "q")
        before = self.stored()["settings"]
        kept = {"url": {"keep": "https://localhost/jobs"}, "headers": {"Key": {"keep": True}}}
        self.apply(pushing({"queue": "copies"}, kept, mode="unicast"))
        after = self.stored()["settings"]
        self.assertEqual(after["subscribers"][1:], before["subscribers"])
        self.assertEqual([each["secret"] for each in after["secrets"]],
                         [each["secret"] for each in before["secrets"]])
        moved = pushing(kept | {"name": "billing", "url": "https://localhost:8443/jobs"})
        self.assertIn("no such value to keep", self.apply(moved, code=2).stderr)
        self.assertIn("add --prune", self.apply(pushing({"queue": "copies"}), code=1).stderr)
        self.apply(pushing({"queue": "copies"}), "--prune")
        self.cli("enqueue", "q", "x")
        self.assertEqual(self.ask("reserve", "copies", "--wait", "120s")[0]["body"], "x")

    def test_errors_show_no_secret(self) -> None:
        headers = ["Key: HIDDEN", {"Key:HIDDEN": None}, {"Key": "HIDDEN\n"}, {"Key": "${HIDDEN}"},
                   {"Key": {"env": "HIDDEN"}}, {"Key": {"env": "EMPTY"}}, {"K": {"file": "HIDDEN"}}]
        for queues in (pushing(URL), pushing({URL: None}), pushing({"queue": URL}),
                       pushing({"url": "x" + URL}), pushing(secret="whsec_HIDDEN"),
                       *(pushing({"url": URL, "headers": each}) for each in headers)):
            with self.subTest(queues):
                error = self.apply(queues, code=2, EMPTY="").stderr
                self.assertRegex(error, r"yaml:\d+: ")
                self.assertNotIn("HIDDEN", error)

    def test_permissions_are_checked_before_the_first_change(self) -> None:
        other = {"other": {"schedules": {"s": {"every": "366d"}}}}
        self.apply(other)
        queues = pushing({"url": URL, "headers": {"Key": "HIDDEN"}})
        done = self.apply(queues, code=1, HOLDFAST_TOKEN=self.token("a", "inspect:q,manage:q"))
        self.assertIn("yaml:3: the change needs the permission work:q", done.stderr)
        self.assertEqual(self.exported(), other)
        tenant = self.token("b", "inspect:q,manage:q,work:q")
        self.apply(queues, "--prune", "--all", HOLDFAST_TOKEN=tenant)
        self.assertEqual(self.schedules(), ["other:s"])
        export = self.cli("export", env={"HOLDFAST_TOKEN": self.token("c", "inspect:q")})
        self.assertNotRegex(export.stdout, "HIDDEN|other|/jobs")
        self.assertNotIn("look secret", export.stderr)
        self.assert_matches(export.stdout, HOLDFAST_TOKEN=tenant)


if __name__ == "__main__":
    unittest.main()
