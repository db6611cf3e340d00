"""Single subscribers and their filters, in `holdfast push`, `queue set` and `apply`."""

import concurrent.futures
import shlex
import unittest
from typing import Any

from tests.api.cli.apply_case import ApplyCase

# The queues with this URL stay empty.
URL = "https://user:HIDDEN@localhost/jobs?key=HIDDEN"
PAID = [{"attribute": "type", "values": ["paid"]}]


def pushing(**settings: Any) -> Any:
    return {"q": {"push": settings}}


class TopicsTest(ApplyCase):
    def setUp(self) -> None:
        self.start()

    def push(self, line: str, code: int = 0) -> Any:
        return self.cli("push", *shlex.split(line), codes=[code])

    def filters(self) -> dict[str, Any]:
        subscribers = self.ask("push", "show", "q")["push"]["subscribers"]
        return {each["name"]: each.get("match") for each in subscribers}

    def test_why_says_that_a_topic_has_no_subscribers(self) -> None:
        self.push("subscribe q queue:billing")
        self.push("unsubscribe q billing")
        self.cli("enqueue", "q", "x")
        self.assertIn("push subscribe q queue:NAME", self.cli("why", "q").stdout)

    def test_services_subscribe_at_once_and_get_their_jobs(self) -> None:
        flags = {"all": "", "paid": "--match type=paid,shipped",
                 "refunds": "--match-prefix type=refund. --match region=eu"}
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            list(pool.map(self.push, [f"subscribe q queue:{name} {flags[name]}" for name in flags]))
        self.assertIn("  match: type is paid or is shipped\n", self.push("show q").stdout)
        self.cli("queue", "set", "q", "--keep-finished", "1h")
        for body, kind in ("1", "refund.full"), ("2", "paid"):
            job = self.cli("enqueue", "q", body, "--attribute", f"type={kind}",
                           "--attribute", "region=eu").stdout.strip()
            self.cli("jobs", "wait", job)
        for name, bodies in {"all": ["1", "2"], "paid": ["2"], "refunds": ["1"]}.items():
            self.assertEqual([self.ask("reserve", name, "--wait", "120s")[0]["body"]
                              for _ in bodies], bodies)
        self.assertIn("subscriber: refunds\n  state: skipped\n", self.push(f"status {job}").stdout)

    def test_a_filter_is_read_as_people_type_it(self) -> None:
        for flags, values, prefixes in (
                ("--match 'type = a, b c' --match type=d", ["a", "b c", "d"], []),
                (r"--match 'type=\ a\\,b\,c,d\e'", [" a\\", "b,c", r"d\e"], []),
                ("--match type=a --match-prefix type=b.,c.", ["a"], ["b.", "c."]),
                ("--match-prefix type=", [], [""])):
            self.push("unsubscribe q b")
            self.assertEqual(self.push(f"subscribe q queue:b {flags}").stderr, "")
            (match,) = self.filters()["b"]
            self.assertEqual((match["attribute"], match.get("values", []),
                              match.get("prefixes", [])), ("type", values, prefixes))
        for text in "type=refund.*", "type!=paid", "type=paid,region=eu":
            self.assertIn("plain text", self.cli("push", "subscribe", "q", "queue:b", "--match",
                                                 text, "--accept", "filter_narrowed",
                                                 codes=[1]).stderr)
        before = self.filters()
        for words, cause in (("queue:b --match ''", "ATTRIBUTE=TEXT"),
                             ("queue:b --match paid", "ATTRIBUTE=TEXT"),
                             ("queue:b --match type=", "empty value"),
                             ("queue:b --match-prefix type=a,", "empty value"),
                             ("queue:b --header K:v", "only with a URL"),
                             ("b", "write queue:NAME"), ("queue:q", "to itself")):
            self.assertIn(cause, self.push(f"subscribe q {words}", 2).stderr)
        self.assertEqual(self.filters(), before)

    def test_unsubscribe_takes_a_name_or_an_unambiguous_target(self) -> None:
        done = self.push(f"subscribe q {URL} --name hook --header 'Key: HIDDEN'")
        self.assertNotRegex(done.stdout + done.stderr, "HIDDEN|whsec_")
        self.assertEqual(self.ask("push", "show", "q", "--secrets")["push"]["subscribers"],
                         [{"name": "hook", "url": URL, "headers": {"Key": "HIDDEN"}}])
        for words in "queue:b", "second=queue:b --match type=paid", "queue:d --name c":
            self.push(f"subscribe q {words}")
        self.assertIn("b, second", self.push("unsubscribe q queue:b", 1).stderr)
        for word, name in (("queue:c", ""), ("b", "b"), ("b", ""), ("queue:b", "second"),
                           (URL, "hook"), ("c", "c")):
            self.assertIn(f"subscriber {name} of queue q removed" if name else "has no subscriber",
                          self.push(f"unsubscribe q {word}").stdout)
        self.assertIn("none, so the jobs wait", self.push("show q").stdout)

    def test_unsubscribe_says_how_many_deliveries_it_ends(self) -> None:
        for words in "a --match type=other", "b --match type=paid", "c", "d", "e":
            self.push(f"subscribe q queue:{words}")
        self.cli("pause", "q")
        for kind in "paid", "shipped", "shipped":
            self.cli("enqueue", "q", "x", "--attribute", f"type={kind}")
        for name, note in (("a", "^$"), ("b", "^holdfast: ended 1 pending delivery to b$"),
                           ("c", "ended 3 pending deliveries to c$")):
            done = self.push(f"unsubscribe q {name}")
            self.assertEqual(done.stdout, f"subscriber {name} of queue q removed\n")
            self.assertRegex(done.stderr, note)
        self.cli("queue", "set", "q", "--push-mode", "unicast")
        self.assertRegex(self.push("unsubscribe q d").stderr, "3 pending .* the other subscribers")
        self.assertRegex(self.push("unsubscribe q e").stderr, "3 pending .* wait for a new")

    def test_queue_set_keeps_the_filters_of_the_subscribers_that_stay(self) -> None:
        self.push("subscribe q queue:b --match type=paid")
        self.push(f"subscribe q hook={URL} --match type=paid")
        self.cli("queue", "set", "q", "--push-header", "K: v")
        self.cli("queue", "set", "q", "--push", "queue:b", "--push", "queue:new",
                 "--push", "hook=https://localhost/moved", "--accept", "subscriber_removed")
        self.assertEqual(self.filters(), {"b": PAID, "new": None, "hook": PAID})

    def test_a_file_and_an_export_have_the_filters(self) -> None:
        def matching(match: Any) -> Any:
            return pushing(subscribers=[{"queue": "b", "match": match}])

        queues = matching({"a_b": "007", "type": ["null", "x,y", {"prefix": ""}]})
        self.apply(queues)
        self.assertEqual(self.filters()["b"], [
            {"attribute": "a_b", "values": ["007"]},
            {"attribute": "type", "values": ["null", "x,y"], "prefixes": [""]}])
        self.assert_matches(queues)
        self.assert_matches(self.cli("export").stdout)
        self.assertIn("  - subscribers[0].match.a_b[0]: 007\n",
                      self.apply(matching({"type": "paid"})).stdout)
        for match in (None, "type=paid", {"type": "a,b"}, {"type": None}, {"type": []},
                      {"type": {"suffix": "a"}}, dict.fromkeys("abcdefghi", "x")):
            self.assertRegex(self.apply(matching(match), code=2).stderr, r"yaml:\d+: ")
        self.assertEqual(self.filters(), {"b": PAID})

    def test_a_file_removes_a_subscription_only_with_a_list(self) -> None:
        self.apply(pushing())
        self.push("subscribe q queue:billing --match type=paid")
        self.assert_matches(pushing())
        self.assertEqual(self.apply(pushing(timeout="3s"), "--prune").stdout,
                         "update push of queue q\n  + timeout: 3s\n1 change made\n")
        self.assertIn("removes billing. To delete them, add --prune",
                      self.apply(pushing(subscribers=[]), code=1).stderr)
        plan = self.apply(pushing(subscribers=[{"queue": "audit"}]), "--dry-run", "--prune")
        self.assertIn("  - subscribers[0].queue: billing\n", plan.stdout)
        self.assertIn("removes billing", plan.stderr)
        self.assertEqual(self.filters(), {"billing": PAID})
        self.apply(pushing(subscribers=[]), "--prune")
        self.assertEqual(self.filters(), {})


if __name__ == "__main__":
    unittest.main()
