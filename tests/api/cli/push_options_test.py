"""Names, attributes, statuses, subscribers' secrets and holds in the command line and in apply."""

import base64
import re
import shlex
import unittest
from typing import Any

from tests.api.cli.apply_case import ApplyCase
from tests.api.push.receiver import Receiver
from tests.harness.ports import HOST
from tests.harness.wait import wait_until

SECRETS = ["whsec_" + base64.b64encode(bytes([n]) * 32).decode() for n in (1, 2, 3)]
# The queues with these URLs stay empty.
A, B = "https://localhost/a?key=1", "https://localhost/b"
NEWER = {"send_attributes": True, "no_retry_statuses": [410, 422], "error_queue": "errors",
         "ironmq": {"project": "shop", "name": "new orders"}}


def pushing(*subscribers: Any, **settings: Any) -> Any:
    return {"q": {"push": {"subscribers": list(subscribers), **settings}}}


class PushOptionsTest(ApplyCase):
    def setUp(self) -> None:
        self.start(push_allow=f"only,{HOST}")

    def set(self, flags: str, stdin: str = "") -> str:
        return str(self.cli("queue", "set", "q", *shlex.split(flags), stdin=stdin).stdout)

    def set_guarded(self, flags: str) -> str:
        """Makes a change that drops or renames a subscriber, which needs an acceptance."""
        before = self.shown()
        done = self.cli("queue", "set", "q", *shlex.split(flags), codes=[1])
        self.assertIn("--accept subscriber_removed", done.stderr)
        self.assertEqual(self.shown(), before)
        return self.set(f"{flags} --accept subscriber_removed")

    def shown(self) -> Any:
        return self.ask("push", "show", "q", "--secrets")["push"]

    def secrets(self) -> dict[str, list[str]]:
        return {each["name"]: [one["secret"] for one in each.get("secrets", [])]
                for each in self.shown()["subscribers"]}

    def test_flags_set_keep_and_clear_the_options(self) -> None:
        self.set(f"--push {B}")
        plain = self.shown()
        self.assertIn("push send attributes: on\npush no retry statuses: 410,422\n"
                      "push ironmq: project shop, queue new orders\nerror queue: errors\n",
                      self.set("--push-send-attributes --push-no-retry-statuses '422, 410' "
                               "--push-ironmq shop 'new orders' --push-error-queue errors"))
        self.set(f"--push {B}")
        self.assertEqual(self.shown(), plain | NEWER)
        self.set("--no-push-send-attributes --push-no-retry-statuses none --no-push-ironmq "
                 "--no-push-error-queue")
        self.assertEqual(self.shown(), plain)

        for flags, code, cause in (
                ("--push-no-retry-statuses 4xx", 2, "such as 410,422"),
                ("--push-no-retry-statuses ''", 2, "such as 410,422"),
                ("--push-no-retry-statuses 200", 1, "200 is outside of 300..599"),
                ("--push-ironmq shop", 2, "--push-ironmq"),
                (f"--push ={B}", 2, "needs a name"),
                ("--push example.com/?next=https://localhost/", 2, "must begin with http"),
                (f"--push a={A} --push a={B}", 1, "name: is also"),
                ("--push-subscriber-secret-file -", 2, "write NAME=FILE"),
                ("--push-subscriber-secret-file a=-", 2, "needs --push-secret-per-subscriber"),
                ("--push-secret-per-subscriber --push-secret-file -", 2, "signs nothing")):
            done = self.cli("queue", "set", "q", "--max-jobs=5", *shlex.split(flags), codes=[code],
                            stdin=SECRETS[0])
            self.assertIn(cause, done.stderr)
        self.assertEqual(self.shown(), plain)
        self.assertFalse(self.ask("queue", "get", "q").get("max_jobs"))

    def test_every_switch_refuses_a_value_that_is_not_true_or_false(self) -> None:
        switches = re.findall(r"^ +--no-([a-z-]+)", self.set("--help"), re.MULTILINE)
        self.assertLessEqual({"push-ack-later", "group-runs"}, set(switches))
        flags = [f"--{no}{name}=maybe" for name in switches for no in ("", "no-")
                 if no or name not in ("push-error-queue", "push-ironmq")]
        for flag in (*flags, "--group-runs=x", "--group-runs=" + "9" * 30):
            done = self.cli("queue", "set", "q", flag, codes=[2])
            self.assertIn(flag.partition("=")[0], done.stderr)
        for value, shown in ("yes", True), ("false", None):
            self.set(f"--push {B} --push-send-attributes={value}")
            self.assertEqual(self.shown().get("send_attributes"), shown)

    def test_a_subscriber_is_named_and_renamed_with_its_headers(self) -> None:
        self.set(f"--push a={A} --push copy=queue:copies --push-header K:v")
        self.set_guarded(f"--push {A} --push b={B}")
        self.assertEqual(self.shown()["subscribers"],
                         [{"name": "a", "url": A, "headers": {"K": "v"}}, {"name": "b", "url": B}])
        self.set_guarded(f"--push c={A} --push a={B}")
        self.assertEqual(self.shown()["subscribers"],
                         [{"name": "c", "url": A, "headers": {"K": "v"}}, {"name": "a", "url": B}])
        self.set_guarded(f"--push {A} --push c={B}")
        self.assertEqual(self.shown()["subscribers"][0],
                         {"name": "https://localhost/a", "url": A, "headers": {"K": "v"}})

    def test_output_has_only_the_secrets_that_are_new(self) -> None:
        def printed(text: str) -> list[str]:
            return re.findall(r"whsec_\S+", text)

        text = self.set(f"--push a={A} --push b={B} --push-secret-per-subscriber "
                        "--push-subscriber-secret-file a=-", SECRETS[0])
        first = self.secrets()
        self.assertEqual(first, {"a": SECRETS[:1], "b": printed(text)})
        text = self.set_guarded(
            f"--push {A} --push renamed={B} --push c={B}/c --push queue:copies")
        (new,) = printed(self.cli("push", "rotate", "q", "--subscriber", "a").stdout)
        self.assertEqual(self.secrets(), {"a": [new, SECRETS[0]], "renamed": first["b"],
                                          "c": printed(text), "copies": []})
        self.assertEqual(printed(self.cli("push", "show", "q").stdout), [])
        self.assertCountEqual(printed(self.cli("push", "show", "q", "--secrets").stdout),
                              [one for each in self.secrets().values() for one in each])
        self.assertIn("--subscriber NAME", self.cli("push", "rotate", "q", codes=[1]).stderr)

    def test_flags_and_files_set_and_clear_the_pace(self) -> None:
        self.set(f"--push {B}")
        plain = self.shown()
        self.assertIn("push pace: fixed\n", self.set("--push-pace fixed"))
        self.assert_matches(pushing({"url": B}, pace="fixed"))
        self.assertIn("pace: fixed\n", self.cli("export").stdout)
        self.set("--push-pace adaptive")
        self.assert_matches(pushing({"url": B}, pace="adaptive"))
        self.apply(pushing({"url": B}, pace="fixed"))
        self.assertEqual(self.shown(), plain | {"pace": "fixed"})
        self.apply(pushing({"url": B}))
        self.assertEqual(self.shown(), plain)
        self.cli("queue", "set", "q", "--push-pace", "fast", codes=[2])

    def test_a_file_resets_the_options_but_keeps_those_of_ironmq(self) -> None:
        self.apply(pushing({"url": B}))
        plain = self.shown()
        self.apply(pushing({"url": B}, **NEWER))
        self.assertEqual(self.shown(), plain | NEWER)
        self.assert_matches(pushing({"url": B}, **NEWER | {"no_retry_statuses": "422,410"}))
        self.assertIn("  - no-retry-statuses: 410,422\n  - send-attributes: true\n1 change",
                      self.apply(pushing({"url": B})).stdout)
        self.assertEqual(self.shown(), plain | {"error_queue": "errors", "ironmq": NEWER["ironmq"]})
        self.apply(pushing({"url": B}, ironmq=False, error_queue=""))
        self.assertEqual(self.shown(), plain)

        for queues, cause in (
                (pushing(no_retry_statuses=[200]), "no_retry_statuses: 200 is outside"),
                (pushing(no_retry_statuses=["4xx"]), "no_retry_statuses: takes HTTP statuses"),
                (pushing(ironmq=True), "ironmq: expected {project"),
                (pushing(ironmq={"project": "shop"}), "ironmq: name: must have"),
                (pushing({"url": B, "secret": SECRETS[0]}), "secret: needs secret-per-subscriber"),
                (pushing(secret=SECRETS[0], secret_per_subscriber=True), "secret: signs nothing")):
            self.assertIn(cause, self.apply(queues, code=2).stderr)
        tenant = self.token("tenant", "inspect:q,manage:q,work:q")
        done = self.apply(pushing({"url": B}, error_queue="errors"), code=1, HOLDFAST_TOKEN=tenant)
        self.assertIn("needs the permission enqueue:errors", done.stderr)

    def test_a_file_changes_secrets_without_ending_the_old_ones(self) -> None:
        self.apply(pushing({"name": "a", "url": A}, secret=SECRETS[0]))
        separate = pushing({"name": "a", "url": A, "secret": {"env": "SECRET"}},
                           {"name": "b", "url": B, "secret": SECRETS[2]},
                           secret_per_subscriber=True)
        text = self.apply(separate, SECRET=SECRETS[1]).stdout
        self.assertIn("update secret a of queue q", text)
        self.assertNotIn("whsec", text)
        after = self.secrets()
        self.assertEqual((after["a"][0], after["a"][-1], after["b"]),
                         (SECRETS[1], SECRETS[0], SECRETS[2:]))
        self.assert_matches(separate, SECRET=SECRETS[1])
        export = self.cli("export")
        self.assertNotIn("whsec", export.stdout + export.stderr)
        self.assertIn("1 change made", self.apply(export.stdout.replace("push:", "push:\n      "
                                                                        "timeout: 3s")).stdout)
        self.assertEqual(self.secrets(), after)

        self.apply(pushing({"url": A}, {"url": B}, secret=SECRETS[2]))
        self.assertEqual((self.secrets(), self.shown()["secrets"]),
                         ({"a": [], "b": []}, [{"secret": SECRETS[2]}]))

    def test_a_hold_is_shown_with_the_command_that_ends_it(self) -> None:
        receiver = Receiver(self, lambda _: (429, {"Retry-After": "3600"}, b""))
        self.set(f"--push busy={receiver.url()}")
        job = self.cli("enqueue", "q", "x").stdout.strip()
        held = (r"  pace: 0 in flight, limit \d+\n"
                r"  on hold: until \S+ \(.*429.*\)\. To end it: holdfast resume q\n")
        for command in (("push", "show", "q"), ("queue", "get", "q"), ("push", "status", job)):
            wait_until(lambda command=command:  # type: ignore[misc]
                       re.search(held, self.cli(*command).stdout))
        wait_until(lambda: "hold_end_time" in self.ask("push", "show", "q")["activities"][0],
                   ignore=IndexError)


if __name__ == "__main__":
    unittest.main()
