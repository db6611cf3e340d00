"""The tables show what was measured, hide no loss, and fit the markers of the real pages."""

import pathlib
import re
import unittest
from collections.abc import Sequence

from tests.bench.figures_parts import tables
from tests.bench.figures_parts.pages import CHART, MANUAL, RATES, README
from tests.bench.libraries_load import plan, report

ORIGIN = tables.Origin("Holdfast 9.0.0 on 8 cores", 3)
FAILOVER = {fault: {"ms": [50] * 3, "errors": 0} for fault in tables.FAULTS} | {
    "kill -9": {"ms": [2400, 90, 134], "errors": 2}}
BACKLOG = {jobs: [{"name": name, "value": jobs / 100} for name in tables.BACKLOG]
           for jobs in (1000, 25000)}
NEIGHBOURS = [{"load": load, "with": {"same shard": {"p99": 20, "cycles": 900, "refused": 1},
                                      "other shard": {"p99": 30, "cycles": 800, "refused": 2},
                                      "control": {"p99": 40, "cycles": 1000, "refused": 0}}}
              for load in tables.NEIGHBOURS]


def four_times_as_fast(only: Sequence[str]) -> report.Results:
    return {system.key: {load: [{"rate": 400 if system.is_ours else 100}] * 3 for load in loads}
            for system, loads in plan.choose(only).items()}


def server_rates() -> dict[str, dict[str, list[float]]]:
    return {row: {name: [3000, 1000, 1234] for name in tables.SERVERS}
            for row in tables.SERVER_ROWS}


class TablesTest(unittest.TestCase):
    def test_the_parts_fill_exactly_the_markers_of_the_pages(self) -> None:
        blocks = (tables.libraries(four_times_as_fast(tables.JOBS), ORIGIN)
                  | tables.workflows(four_times_as_fast(tables.FLOWS), ORIGIN)
                  | tables.servers(server_rates(), ORIGIN) | tables.failover(FAILOVER, ORIGIN)
                  | tables.backlog(BACKLOG, ORIGIN) | tables.neighbours(NEIGHBOURS, ORIGIN))
        for path in (README, MANUAL, RATES):
            page = pathlib.Path(path).read_text(encoding="utf-8")
            for edge in ("begin", "end"):
                self.assertCountEqual(re.findall(rf"<!-- ([\w ]+): {edge} -->", page),
                                      [name for file, name in blocks if file == path])
        for (path, _), text in blocks.items():
            if path in (MANUAL, RATES):
                self.assertIn(ORIGIN.machine, text)

    def test_the_manual_shows_a_loss(self) -> None:
        results = four_times_as_fast(tables.FLOWS)
        results["flows/dbos/plain"]["long"] = [{"rate": 800}] * 3
        self.assertRegex(tables.workflows(results, ORIGIN)[MANUAL, "workflows"],
                         r"1,000 steps .*\n.*\n.* DBOS .* 0\.50 ")

    def test_sentences_and_ranges_follow_the_results(self) -> None:
        results = four_times_as_fast(tables.JOBS)
        for peer in ("node/bullmq", "python/dramatiq", "go/asynq"):
            results[f"{peer}/1s"]["lone"] = [{"rate": 800}] * 3
        results["go/river/plain"]["drain64"] = [{"rate": 238}] * 3
        results["go/holdfast/secure"]["lone"] = [{"rate": 30}] * 3
        blocks = tables.libraries(results, ORIGIN)
        self.assertEqual(blocks[README, "least lead"], "1.6")
        self.assertIn("once a second | 0.50 to 4.0 |", blocks[MANUAL, "libraries"])
        self.assertIn("with TLS | 0.30 to 4.0 |", blocks[MANUAL, "libraries"])

    def test_a_missing_peer_or_round_fails_its_part(self) -> None:
        flows, rates = four_times_as_fast(tables.FLOWS), server_rates()
        del flows["flows/restate/plain"]
        self.assertRaisesRegex(ValueError, "restate", tables.workflows, flows, ORIGIN)
        rates["1 producer"]["Redis"].pop()
        self.assertRaisesRegex(ValueError, "Redis", tables.servers, rates, ORIGIN)

    def test_servers_show_medians_and_the_chart_only_those_that_sync(self) -> None:
        rates = server_rates()
        rates["8 streams"] |= {"library": [], "light": [], "NATS": [7000] * 3}
        blocks = tables.servers(rates, ORIGIN)
        self.assertIn("| 8 streams | | | 1,230 | 1,230 | 7,000 |", blocks[MANUAL, "one node"])
        self.assertIn(">1,230<", blocks[CHART, None])
        self.assertNotIn("7,000", blocks[CHART, None])

    def test_the_readme_has_the_median_pause_of_a_kill(self) -> None:
        blocks = tables.failover(FAILOVER, ORIGIN)
        self.assertEqual(blocks[README, "failover"], "0.13 s")
        self.assertIn("killed | 0.13 s | 2.4 s | 2 |", blocks[MANUAL, "failover"])

    def test_each_backlog_has_a_column(self) -> None:
        self.assertIn("disk, MiB | 10 | 250 |", tables.backlog(BACKLOG, ORIGIN)[MANUAL, "backlog"])

    def test_neighbours_show_the_slower_shard(self) -> None:
        self.assertIn("16 MiB | 30 | 40 | 800 | 3 |",
                      tables.neighbours(NEIGHBOURS, ORIGIN)[MANUAL, "neighbours"])


if __name__ == "__main__":
    unittest.main()
