"""The help, the suggestions for mistyped words, and completion in the real shells."""

import os
import pathlib
import re
import sys
import tempfile
import unittest

from tests.harness import ports
from tests.harness.process import run
from tools.packaging.commands import overview_rows, read_commands
from tools.reference import help_text

HOLDFAST = pathlib.Path(sys.argv.pop(1)).resolve()
USAGE = 2

# Each prints what its shell offers. The arguments are the script and the typed line.
BASH = ('. "$0"; read -ra COMP_WORDS <<<"$1"; [[ $1 == *" " ]] && COMP_WORDS+=("");'
        'COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _holdfast; echo "${COMPREPLY[@]}"')
FISH = "source $argv[1]; complete -C $argv[2]"
# Zsh completes only on a terminal. Control-T completes and then prints the line.
ZSH = r"""
zmodload zsh/zpty
zpty shell zsh -fi
zpty -w shell "$0"
zpty -w shell 'show() { print "\nline=$BUFFER=end"; exit }; zle -N show; bindkey "^T" show'
zpty -w shell 'PS1=rea"dy> "'
zpty -r shell said '*ready> *'
zpty -w -n shell "$1"$'\t\C-t'
zpty -r shell said '*line=*=end*'
print -r -- ${${said##*line=}%%=end*}
"""
COMPLETIONS = {
    "holdfast enq": "enqueue",
    "holdfast --format json cluster repl": "replace",
    "holdfast help queue gro": "group groups",
    "holdfast queue group pa": "pause",
    "holdfast queue set mail --max-att": "--max-attempts",
    "holdfast queue show mail --sta": "--stale",
    "holdfast queue list --endp": "--endpoint",
    "holdfast init py": "python",
    "holdfast serve --initial": "--initial-cluster",
    "holdfast bench work --cred": "--credits",
    "holdfast cluster recover --uns": "--unsafe",
    "holdfast serve --endp": "",
}


def shown(*words: str) -> str:
    return run(HOLDFAST, *words).stdout


class HelpTest(unittest.TestCase):
    def test_overview_fits_one_screen(self) -> None:
        lines = shown("--help").splitlines()
        self.assertLessEqual(len(lines), 50)
        self.assertEqual([line for line in lines if len(line) > 100], [])

    def test_overview_begins_with_the_first_commands_and_groups_all_others(self) -> None:
        rows = overview_rows(shown("--help"))
        self.assertEqual([row.names for row in rows[:3]], [["serve"], ["enqueue"], ["work"]])
        self.assertEqual([row.names for row in rows if row.group == "Other commands"], [],
                         "give these commands a row in cli/help/help_pages.cc")

    def test_overview_shows_the_tasks_that_are_hard_to_guess(self) -> None:
        for line in ("jobs log 17 --follow", "queue groups --all-queues --sort backlog",
                     "queue group pause --all-queues tenant-42"):
            self.assertIn(f"holdfast {line}", shown("--help"))
            self.assertIn(f"holdfast {line}\n", shown(*line.split(), "--help"))

    def test_global_flags_can_be_found(self) -> None:
        described = re.findall(r"^  (--[\w-]+)", shown("help", "flags"), re.MULTILINE)
        self.assertIn("--endpoint", described)
        self.assertLessEqual(set(described), set(shown("--help").split()))
        for words in ([], ["jobs", "list"]):
            self.assertIn("holdfast help flags", shown(*words, "--help"))

    def test_help_command_prints_the_same_as_the_flags(self) -> None:
        for words in ([], ["jobs"], ["queue", "group", "set"], ["serve"], ["beanstalkd"], ["bench"],
                      ["cluster", "recover"]):
            with self.subTest(words):
                self.assertEqual(shown("help", *words), shown(*words, "--help"))
                self.assertEqual(shown("help", *words), shown(*words, "-h"))

    def test_every_command_has_an_example_with_flags_that_exist(self) -> None:
        commands = list(read_commands(HOLDFAST))
        self.assertIn("holdfast queue group set", [command.name for command in commands])
        for command in commands:
            with self.subTest(command.name):
                text, examples = help_text.split_examples(command.help)
                lines = [line for line in examples.splitlines() if not line.startswith("#")]
                self.assertTrue(lines, "add an example to cli/help/examples.cc")
                for line in lines:
                    self.assertTrue(f"{line} ".startswith(f"{command.name} "), line)
                if not command.subcommands:
                    used = re.findall(r"--[\w-]+", " ".join(x.split(" -- ")[0] for x in lines))
                    known = re.findall(r"--[\w-]+", text + commands[0].help)
                    self.assertLessEqual(set(used), set(known))


class SuggestionTest(unittest.TestCase):
    def complaint(self, line: str) -> str:
        """If the parser accepted the line after all, the command would reach no node."""
        said = run(HOLDFAST, *line.split(), codes=[USAGE],
                   env={"HOLDFAST_ENDPOINT": ports.reserve_address()})
        self.assertEqual(said.stdout, "")
        return said.stderr

    def test_a_mistyped_command_gets_the_closest_one(self) -> None:
        for line, meant in {
            "enqeue mail hello": "enqueue",
            "--format json queues": "queue",
            "help shedule": "schedule",
            "jobs lsit mail": "jobs list",
            "queue group puase mail anna": "queue group pause",
            "cluster recovre": "cluster recover",
            "queue create mail": "queue set",
            "jobs get 17": "jobs show",
            "retry --queue mail": "jobs retry",
            "retry 17": "jobs kick 17",
            "queue retry 17": "jobs kick 17",
            "queue pause mail": "pause",
            "logs 17": "jobs log",
            "jobs tail 17": "jobs log",
            "backlog": "queue groups --all-queues --sort backlog",
            "queue tenants": "queue groups --all-queues",
            "pause --group anna": "queue group pause",
            "resume --all-queues anna": "queue group resume",
        }.items():
            with self.subTest(line):
                self.assertIn(f"did you mean 'holdfast {meant}'?\n", self.complaint(line))

    def test_a_mistyped_flag_gets_the_closest_one(self) -> None:
        for line, meant in {
            "enqueue mail hello --dealy 5m": "--delay",
            "enqueue mail hello -delay 5m": "--delay",
            "queue list --fromat=json": "--format",
            "queue list --json": "--format json",
            "queue show mail --stael": "--stale",
            "schedule set poll --queu feeds --every 5m": "--queue",
            "jobs list --qeue mail": "--queue",
            "--verison": "--version",
            "--tsl queue list": "--tls",
            "work mail --paralel 4 -- true": "--parallel",
            "serve --check --datadir data": "--data-dir",
            "bench ping --secnods 1": "--seconds",
            "cluster recover --dryrun": "--dry-run",
        }.items():
            with self.subTest(line):
                self.assertIn(f"did you mean {meant}?\n", self.complaint(line))

    def test_other_mistakes_get_no_suggestion(self) -> None:
        for line in ("frobnicate", "jobs frobnicate", "queue list --frobnicate", "jobs",
                     "queue list --limit many", "work -- true --paralel", "completion ksh",
                     "serve --check --shards many"):
            with self.subTest(line):
                self.assertNotIn("did you mean", self.complaint(line))

    def test_a_suggestion_does_not_repeat_a_secret(self) -> None:
        token = "hf_" + "a" * 70
        self.assertNotIn(token, self.complaint(f"queue list --token-fil={token}"))


class CompletionTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.env = {"HOME": str(self.folder), "TERM": "dumb", "PATH": os.defpath}

    def script(self, shell: str) -> pathlib.Path:
        path = self.folder / "_holdfast"
        path.write_text(shown("completion", shell), encoding="utf-8")
        return path

    def test_bash_and_fish_offer_commands_flags_and_choices(self) -> None:
        for shell, program in (("bash", BASH), ("fish", FISH)):
            script = self.script(shell)
            for typed, expected in COMPLETIONS.items():
                with self.subTest(shell=shell, typed=typed):
                    offered = run(shell, "-c", program, script, typed, env=self.env).stdout
                    self.assertEqual(sorted(offered.split()), expected.split())

    def test_bash_offers_every_command_of_the_overview(self) -> None:
        offered = run("bash", "-c", BASH, self.script("bash"), "holdfast ").stdout
        rows = overview_rows(shown("--help"))
        self.assertCountEqual(offered.split(), [name for row in rows for name in row.names])

    def test_zsh_completes_whether_the_script_is_sourced_or_in_fpath(self) -> None:
        script = self.script("zsh")
        # Without -u, compinit would ask whether to trust a temporary folder.
        compinit = "autoload -Uz compinit; compinit -u -D"
        for setup in (f"{compinit}; source {script}", f"fpath=({self.folder} $fpath); {compinit}"):
            for typed, rest in (("holdfast enq", "ueue"), ("holdfast queue list --endp", "oint")):
                line = run("zsh", "-fc", ZSH, setup, typed, env=self.env).stdout
                self.assertEqual(line.strip(), typed + rest, setup)


if __name__ == "__main__":
    unittest.main()
