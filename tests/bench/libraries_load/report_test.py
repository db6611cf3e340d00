"""The benchmark measures the rows that were chosen, and its tables flatter nobody."""

import unittest

from tests.bench.libraries_load import plan, report

OURS, PEER = "node/holdfast/plain", "node/bullmq/plain"


def rounds(*rates: float) -> list[plan.Figures]:
    return [{"rate": rate} for rate in rates]


class PlanTest(unittest.TestCase):
    def test_names_of_different_kinds_narrow_each_other(self) -> None:
        chosen = plan.choose(["node", "plain", "start", "lone"], old=True)
        self.assertEqual({system.key: loads for system, loads in chosen.items()},
                         dict.fromkeys([OURS, f"{OURS}/old", PEER], ["lone", "start"]))

    def test_unknown_names_and_empty_choices_are_rejected(self) -> None:
        self.assertRaisesRegex(ValueError, "unknown names: rust", plan.choose, ["rust", "go"])
        self.assertRaisesRegex(ValueError, "nothing", plan.choose, ["go", "celery"])

    def test_a_run_of_the_goals_judges_each_goal(self) -> None:
        results = {system.key: {load: [{"rate": 1.0, "mib": 1.0}] for load in loads}
                   for system, loads in plan.choose([], goals=True).items()}
        self.assertEqual(report.tables(results).count("| 1.00 | at "), len(plan.GOALS))


class ReportTest(unittest.TestCase):
    def test_a_lead_compares_within_each_round(self) -> None:
        results = {OURS: {"lone": rounds(10, 40, 100)}, PEER: {"lone": rounds(20, 10, 200)}}
        self.assertIn("| Node.js | BullMQ | 0.50 | |", report.tables(results))

    def test_more_memory_misses_its_goal_and_more_speed_meets_it(self) -> None:
        text = report.tables({key: {"drain64": [{"rate": 1, "mib": n}], "start": rounds(n)}
                              for key, n in ((OURS, 3), (PEER, 2))})
        self.assertIn("memory | BullMQ | 1.50 | at most 1.1 | no |", text)
        self.assertIn("start | BullMQ | 1.50 | at least 1.25 | yes |", text)

    def test_only_a_fall_of_more_than_a_tenth_is_marked(self) -> None:
        text = report.tables({OURS: {"lone": rounds(89), "bulk": rounds(91)},
                              f"{OURS}/old": {"lone": rounds(100), "bulk": rounds(100)}})
        self.assertIn("| lone enqueue | 0.89 | | slower |", text)
        self.assertIn("| bulk enqueue | 0.91 | | |", text)

    def test_no_ratio_spans_two_runs(self) -> None:
        earlier = {key: {"lone": rounds(1), "bulk": rounds(2)} for key in (OURS, PEER)}
        self.assertEqual(report.merged(earlier, {OURS: {"lone": rounds(3)}}),
                         {OURS: {"lone": rounds(3), "bulk": rounds(2)}, PEER: {"bulk": rounds(2)}})


if __name__ == "__main__":
    unittest.main()
