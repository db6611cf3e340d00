"""The procedures match the manual, and the test reads commands and announcements correctly."""

import pathlib
import shutil
import unittest

from tests.harness.process import temporary_folder
from tests.mistakes.judge import is_announced
from tests.mistakes.matrix import QUICK
from tests.mistakes.pages import printed_commands
from tests.mistakes.procedures import read_procedures
from tests.mistakes.steps import Command

DOCS = pathlib.Path("docs")


class ReadingTest(unittest.TestCase):
    def test_each_quick_run_exists(self) -> None:
        names = "\n".join(name for one in read_procedures(DOCS).values()
                          for name in (one.name, *one.plans()))
        for pattern in QUICK:
            self.assertRegex(names, f"(?m){pattern}")

    def test_a_new_command_in_a_page_needs_a_procedure(self) -> None:
        with temporary_folder() as folder:
            for page in DOCS.glob("*.md"):
                shutil.copyfile(page, f"{folder}/{page.name}")
            with open(f"{folder}/disasters.md", "a", encoding="utf-8") as file:
                file.write("\n```sh\nholdfast cluster demote 2\n```\n")
            with self.assertRaisesRegex(LookupError, "demote 2"):
                read_procedures(pathlib.Path(folder))

    def test_a_flag_is_dropped_with_its_value(self) -> None:
        command = Command("x --listen a:1 --listen-http none --yes > f", 1, 2)
        self.assertEqual([command.without(flag) for flag in command.flags], [
            "x --listen-http none --yes > f", "x --listen a:1 --yes > f",
            "x --listen a:1 --listen-http none > f"])

    def test_a_wrong_id_is_that_of_another_member(self) -> None:
        for line, members, wrong in (("cluster move 2 a:2", [1, 2], "cluster move 1 a:2"),
                                     ("serve --node-id 1 -x 1", [1, 3], "serve --node-id 3 -x 1"),
                                     ("serve --node-id 10", [10], "serve --node-id 11")):
            self.assertEqual(Command(line, 1, 2).with_wrong_id(members), wrong)
        self.assertFalse(Command("holdfast cluster set --replicas 3", 1, 2).names_a_node)

    def test_a_printed_command_ends_where_its_sentence_continues(self) -> None:
        serve = "holdfast serve --data-dir drill --auth required"
        self.assertEqual(printed_commands(
            "holdfast cluster recover: run holdfast cluster recover --unsafe again, or add it "
            f"(holdfast cluster add 1 a:1).\nStart it: {serve}\nOr: {serve} (without --join)."),
            ["holdfast cluster recover --unsafe", "holdfast cluster add 1 a:1", serve])

    def test_only_an_earlier_time_of_its_own_shard_announces_the_loss_of_a_job(self) -> None:
        job = {"id": "5", "create_time": "2030-01-01T00:00:02.000400Z"}
        for start, second, expected in (("1  voter  1  9  9  0", 1, True), ("began", 1, True),
                                        ("1  voter  1  9  9  0", 2, False), ("began", 3, False),
                                        ("0  voter  1  9  9  0", 1, False)):
            output = f"{start}  2030-01-01T00:00:0{second}.000Z"
            self.assertEqual(is_announced(job, [output]), expected, output)


if __name__ == "__main__":
    unittest.main()
