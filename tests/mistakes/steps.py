"""The parts of a procedure, and the mistakes that each allows."""

import dataclasses
import re
from collections.abc import Callable, Sequence

from tests.mistakes.world import World

TWICE, ELSEWHERE, KILLED, PASTED = "twice", "elsewhere", "killed", "pasted"
WRONG_ID = "wrong-id"
# A dropped flag is named by the flag.
_FLAG = r" ({})(?: (?![-&|>])[^\s)]+)?(?![\w-])"
_NODE_ID = re.compile(r"(?:--node-id|--to|cluster [a-z-]+) (\d+)\b")
_READS = re.compile(r"holdfast (health|problems|queue list|backup (show|verify|create -)|"
                    r"cluster (status|placement|can-stop|check))( |$)")


@dataclasses.dataclass(frozen=True)
class Command:
    line: str
    on: int  # the machine
    wrong: int  # the machine that an operator would mix it up with
    codes: Sequence[int] = (0,)  # the exit codes with which the procedure continues

    @property
    def only_reads(self) -> bool:
        return bool(_READS.match(self.line))

    @property
    def flags(self) -> list[str]:
        return re.findall(_FLAG.format(r"--[\w-]+"), self.line)

    @property
    def names_a_node(self) -> bool:
        return bool(_NODE_ID.search(self.line))

    def with_wrong_id(self, members: Sequence[int]) -> str:
        """Names another member instead of the first node, or else the next number."""
        [found, *_] = _NODE_ID.finditer(self.line)
        right = int(found[1])
        wrong = next((node for node in members if node != right), right + 1)
        return f"{self.line[:found.start(1)]}{wrong}{self.line[found.end(1):]}"

    def without(self, flag: str) -> str:
        return re.sub(_FLAG.format(flag), "", self.line)


# A function does what the page says in words, or stages the disaster.
Step = Command | Callable[[World], object]
# Each mistake of a run, after the index of its step.
Plan = Sequence[tuple[int, str]]


@dataclasses.dataclass(frozen=True)
class Procedure:
    name: str
    after: str  # the procedure at whose end this one begins, or "" for empty machines
    steps: Sequence[Step]
    returning: Sequence[int] = ()  # machines that regain power at the end, and start as usual
    may_lose: bool = False
    may_split: bool = False  # the returning machines may serve as a second cluster
    must_end: str = ""  # for a test of the judge: what it must find

    @property
    def only_prepares(self) -> bool:
        """Such a procedure may end in the middle of a disaster, so it is not judged."""
        return not (self.must_end or self.returning
                    or any(isinstance(step, Command) for step in self.steps))

    def plans(self) -> dict[str, Plan]:
        """The runs with mistakes, by name. Commands that only read share one."""
        plans: dict[str, Plan] = {}
        reads: list[tuple[int, str]] = []
        shapes = set()
        for index, step in enumerate(self.steps):
            if not isinstance(step, Command):
                continue
            # Of the same command for several nodes, the first stands for all.
            shape = re.sub(r"\d+|(?<=--zone )\w+", "", step.line)
            if shape in shapes:
                continue
            shapes.add(shape)
            mistakes = [*step.flags, TWICE, ELSEWHERE, KILLED, PASTED]
            mistakes += [WRONG_ID] if step.names_a_node else []
            if step.only_reads:
                reads += [(index, mistake) for mistake in mistakes]
                continue
            verb = re.findall(r"holdfast (?:cluster |backup |token )?([\w-]+)", step.line)[0]
            plans |= {f"{self.name}/{index}-{verb}/{mistake.replace('--', 'without-')}":
                      [(index, mistake)] for mistake in mistakes}
        return plans | ({f"{self.name}/reads": reads} if reads else {})
