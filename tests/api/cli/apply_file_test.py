"""How `holdfast apply` reads files: the forms that people save, and their mistakes."""

import json
import unittest

import yaml

from tests.api.cli.apply_case import ApplyCase

CLEAN = """queues:
  a:
    max-jobs: 5
    ttl: 90s
    schedules:
      s:
        cron: "@yearly"
        body: |
          grüße 😀
          no
  b:
    max-jobs: 6
    ttl: 90s
"""
SCHEDULE = "    schedules:\n      s:\n        "
PUSH = "    push:\n      subscribers:\n        - queue: other\n        - "
# What follows line 3 of a file, and the start of the error.
MISTAKES = {
    "    max-job: 1": "4: max-job: unknown key.*max-jobs",
    "    ttl: 1s\n    ttl: 2s": "5: ttl: duplicate key, also on line 4",
    "    max_jobs: 1\n    max-jobs: 2": "5: max-jobs: duplicate key",
    "\tttl: 1s": "4: .*not tabs",
    "    \u00a0ttl: 1s": "4: .*no-break",
    "    ttl:\u00a01s\n    max-jobs: 1": "5: .*Line 4 has a no-break",
    "    ttl:\u00a01s": "3: q: .*no-break",
    "    // why\n    ttl: 1s": "5: .*Line 4 starts with //",
    "```": "4: .*Markdown",
    "    ttl: \x1b[0m": "4: .*control characters",
    "    ttl: [1s]": "4: ttl: expected a single value",
    "    ttl:": "4: ttl: the value is missing",
    "    ttl: soon": "4: ttl: 'soon' is not a duration",
    "    ttl: !env X": "4: unknown tag",
    "    ttl: '1s": "5: .*from line 4",
    "    max-attempts: 4294967296": "4: max-attempts: .*too large",
    "    default-lease: 31d": "4: default-lease: .*outside of",
    "    backoff-min: 1m\n    backoff-max: 1s": "5: backoff-max: 1s is below",
    "    burst: 5": "4: burst: needs max-rate",
    "    on-expiry: drop": "4: on-expiry: .*bury, delete",
    "    group-runs: true\n    group-ordered: true": "5: group-ordered: contradicts",
    "    dead-letter-queue: q": "4: dead-letter-queue: must name another",
    "    <<: 5": "4: << needs a map",
    "    ttl: &a [*a]": "4: the alias has no earlier anchor",
    "    ttl: " + "[" * 100_000: "4: nested more than 32",
    "  two words: {}": "4: invalid queue name",
    "---\nqueues:\n  q: {}": "6: q: .*also declared at .*:3",
    "schedules: {}": "4: schedules: unknown key",
    "    schedules: [a]": "4: schedules: expected a map",
    SCHEDULE + "body: x": "5: s: .*either cron or every",
    SCHEDULE + "cron: */5 * * * *": "6: .*in quotes",
    SCHEDULE + "cron: 61 * * * *": "6: cron: .*61",
    SCHEDULE + "cron: 0 12 * * ? *": "6: .*AWS",
    SCHEDULE + "cron: 0 3 * * *\n        time-zone: Mars": "7: time-zone: .*IANA",
    SCHEDULE + "every: 1h\n        start: 2030-01-01 09:00": "7: start: .*offset",
    SCHEDULE + 'every: 1h\n        body: {"a": 1}': "7: body: .*in quotes",
    SCHEDULE + "every: 1h\n        body: \u201cx\u201d": "7: .*curly",
    PUSH + "queue: q": "7: queue: must name another",
    PUSH + "queue: other": "7: .*same target",
    PUSH + "url: ftp://localhost/": "7: url: ",
}


class ApplyFileTest(ApplyCase):
    def setUp(self) -> None:
        self.start()

    def test_every_form_of_a_file_means_the_same(self) -> None:
        self.cli("apply", "-f", "-", stdin=CLEAN)
        self.assertEqual(self.exported()["a"]["schedules"]["s"]["body"], "grüße 😀\nno\n")
        windows = "\ufeff" + CLEAN.replace("\n", "\r\n")
        for form in (windows, windows.encode("utf-16-le"), windows.encode("utf-16-be"),
                     CLEAN.rstrip(), CLEAN.replace("max-", "max_"),
                     CLEAN.replace("90s", "'1m30s'  # why"),
                     "---\n" + CLEAN.replace("  b:", "---\n\ufeffqueues:\n  b:") + "---\n",
                     "x-a: &a {max-jobs: 1, ttl: 90}\nx-b: &b {ttl: 1h}\n"
                     + CLEAN.replace("ttl: 90s", "<<: [*a, *b]"),
                     json.dumps(yaml.safe_load(CLEAN), indent="\t"),
                     json.dumps(yaml.safe_load(CLEAN), separators=(",", ":")),
                     self.cli("export", "--format", "json").stdout):
            with self.subTest(form):
                self.assert_matches(form)
        for encoding, line in (("cp1252", 9), ("utf-16-le", 1), ("utf-32", 1)):
            self.assertRegex(self.apply(CLEAN.encode(encoding, "ignore"), code=2).stderr,
                             f"yaml:{line}: .*UTF-8")
        self.assertRegex(self.apply(CLEAN.replace("\n", "\r").encode(), code=2).stderr,
                         "yaml:1: .*carriage return")
        self.file.write_text("queues: {c: }")
        self.cli("apply", "-f", self.file, "-f", "-", stdin="queues: {d: }")
        self.assertEqual(list(self.exported()), list("abcd"))

    def test_a_mistake_names_its_line_and_changes_nothing(self) -> None:
        for rest, error in MISTAKES.items():
            with self.subTest(error):
                done = self.apply(f"queues:\n  first: {{ttl: 1h}}\n  q:\n{rest}\n", code=2)
                self.assertRegex(done.stderr, "holdfast.yaml:" + error)
        self.assertEqual(self.exported(), {})

    def test_aliases_cannot_exhaust_memory(self) -> None:
        lines = [f"x-{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(30)]
        done = self.apply(f"x-0: &a0 {'x' * 50_000}\n" + "".join(lines), code=2)
        self.assertRegex(done.stderr, r"yaml:\d+: the file is too large")

    def test_export_keeps_each_body_as_it_is(self) -> None:
        bodies = ["007", "no", "null", "~", "1e3", "12:30", " a ", "a: b #c", "<<", "${HOME}",
                  "\r\n\t\x00\x1b[31m\u202e\u2028\ufeff", "\u201cx\u201d", b"\xff\x00"]
        queues = {"010": {"schedules": {f"s{n}": {"every": "366d", "body": body}
                                        for n, body in enumerate(bodies)}}}
        output = self.apply(queues).stdout
        self.assertEqual(self.exported(), queues)
        text = self.cli("export").stdout
        self.assertNotRegex(output + text, "[\x1b\u202e]")
        self.assert_matches(text)
        self.assertIn("binary", self.cli("export", "--format", "json", codes=[1]).stderr)


if __name__ == "__main__":
    unittest.main()
