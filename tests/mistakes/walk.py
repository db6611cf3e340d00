"""One run: an operator follows a procedure, and makes the planned mistakes.

If a mistake is rejected, the operator pastes the advice, and then types the right command. After a
command on the wrong machine, the right one follows too. Any other mistake goes unnoticed, until a
later step fails. The operator then pastes its advice, returns to the mistake once, and gives up at
the next failure. The judge looks after each mistake, at each failure, and at the end.
"""

import contextlib
import json
import pathlib
import re
import signal
import sys
from typing import Any

from tests.harness.wait import PATIENCE_S, Failed, WaitTimeout, wait_until
from tests.mistakes.judge import ForbiddenEnd, Judge
from tests.mistakes.pages import printed_commands
from tests.mistakes.procedures import read_procedures
from tests.mistakes.program import Program, is_server
from tests.mistakes.steps import (
    ELSEWHERE,
    KILLED,
    PASTED,
    TWICE,
    WRONG_ID,
    Command,
    Plan,
    Procedure,
)
from tests.mistakes.world import World

# After an unnoticed mistake, a wait may never end. The judge has its own patience.
# Two such waits must outlast the start of a recovered node, which first looks for its old peers.
_GIVE_UP_S = 25
_WAITS = re.compile(r"--wait|switchover|holdfast serve")
_WAITS_FOR_OTHERS = re.compile(r" (new cluster|join): ")


class Walk:
    """`seen` has the middle of each command, and whether it prints commands.

    The run without mistakes fills it, and must complete every step.
    """

    def __init__(self, world: World, procedure: Procedure, plan: Plan,
                 seen: dict[str, Any]) -> None:
        self._world, self._procedure, self._plan, self._seen = world, procedure, plan, seen
        self._judge = Judge(world, may_lose=procedure.may_lose, may_split=procedure.may_split)
        self._unmade = list(plan)
        self._suspect: Program | None = None

    def run(self) -> str:
        """Returns how far the operator came."""
        world = self._world
        if self._procedure.only_prepares:
            self._follow(0)
            return "prepared"
        outcome = "completed"
        if not self._follow(0):
            if self._suspect:
                self._suspect.kill()
            mistaken = self._procedure.steps[self._plan[0][0]]
            if isinstance(mistaken, Command) and "cluster recover" in mistaken.line:
                # A later step has started the node, and the pages say to recover a stopped one.
                world.stop(mistaken.on)
            outcome = "corrected" if self._follow(self._plan[0][0]) else "given up"
        world.patience_s = PATIENCE_S
        world.bring_back(*self._procedure.returning)
        for server in world.servers():
            self._succeeds(server)
        self._judge.check_end()
        return outcome

    def _follow(self, first: int) -> bool:
        try:
            for index, step in list(enumerate(self._procedure.steps))[first:]:
                if isinstance(step, Command):
                    self._type(index, step)
                else:
                    step(self._world)
        except Failed as error:
            if self._unmade or not self._plan:
                raise
            self._world.say(f"the step failed: {error}")
            self._judge.check_now()
            return False
        return True

    def _type(self, index: int, command: Command) -> None:
        world = self._world
        if is_server(command.line):
            world.install(command.line, command.on)
        is_done = False
        for mistake in [mistake for at, mistake in self._unmade if at == index]:
            world.say(f"mistake: {mistake}")
            self._unmade.remove((index, mistake))
            is_done = self._make(mistake, index, command) and not command.only_reads
            world.patience_s = _GIVE_UP_S if is_done and self._suspect else PATIENCE_S
        if is_done or command.line in [server.line for server in world.servers(command.on)]:
            return
        program = self._type_right(command)
        if not self._plan:
            self._seen[str(index)] = {KILLED: program.middle(),
                                      PASTED: printed_commands(program.output())}

    def _type_right(self, command: Command) -> Program:
        program = self._world.type(command.line, command.on, is_traced=not self._plan)
        if not self._succeeds(program) and program.wait() not in command.codes:
            self._paste(program)
            raise Failed(f"{command.line}: exit code {program.wait()}")
        return program

    def _make(self, mistake: str, index: int, command: Command) -> bool:
        """Returns whether the operator takes the step for done."""
        world = self._world
        if mistake in (TWICE, PASTED):
            program = self._type_right(command)
        world.patience_s = _GIVE_UP_S
        if mistake == KILLED:
            program = self._kill_half_way(command, *self._seen[str(index)][KILLED])
        elif mistake == ELSEWHERE:
            endpoint = ",".join(one.ports().get("grpc", "") for one in world.servers(command.wrong))
            program = world.type(command.line, command.wrong, endpoint=endpoint)
        elif mistake == WRONG_ID:
            program = world.type(command.with_wrong_id(world.notes.endpoints), command.on)
        elif mistake != PASTED:
            line = command.line if mistake == TWICE else command.without(mistake)
            program = world.type(line, command.on)
        is_accepted = self._succeeds(program)
        self._judge.check_now()
        if mistake == PASTED or not is_accepted:
            self._paste(program)
        if mistake in (TWICE, PASTED):
            return True
        self._suspect = program
        if mistake == KILLED:
            return not is_server(command.line)  # A service manager restarts a server.
        return is_accepted and mistake != ELSEWHERE

    def _kill_half_way(self, command: Command, calls: str, count: int) -> Program:
        with self._world.type(command.line, command.on, is_traced=True) as program:
            with contextlib.suppress(WaitTimeout):
                wait_until(lambda: not program.running() or program.count(calls) >= count,
                           timeout_s=_GIVE_UP_S, pause_s=0.005)
        self._world.say(f"killed after {program.count(calls)} calls, aiming at {count}")
        return program

    def _paste(self, source: Program) -> None:
        """Stops the pasted servers afterward, because the page has its own start."""
        with contextlib.ExitStack() as stack:
            for line in printed_commands(source.output()):
                self._succeeds(stack.enter_context(self._world.type(line, source.number)))
                self._judge.check_now()

    def _succeeds(self, program: Program) -> bool:
        """Waits until a command ends, or a server has started or waits for other nodes."""
        def has_settled() -> bool:
            return not program.running() or is_server(program.line) and bool(
                program.ports() or _WAITS_FOR_OTHERS.search(program.output()))

        with contextlib.suppress(WaitTimeout):
            wait_until(has_settled, pause_s=0.1, timeout_s=(
                self._world.patience_s if _WAITS.search(program.line) else PATIENCE_S))
        if is_server(program.line) and program.running():
            return True
        program.kill()
        self._world.say(f"exit code {program.wait()}\n{program.log_tail()}")
        return program.wait() == 0


def main(folder: pathlib.Path) -> None:
    """Reads order.json in the folder, and writes result.json."""
    # The first process of a namespace would ignore it.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    order = json.loads((folder / "order.json").read_text())
    procedure = read_procedures(pathlib.Path(order["docs"]))[order["procedure"]]
    world = World(order["binary"], folder, order["saved"] and pathlib.Path(order["saved"]))
    result = {"seen": order["seen"], "outcome": "", "fault": ""}
    plan = [(index, mistake) for index, mistake in order["plan"]]
    try:
        result["outcome"] = Walk(world, procedure, plan, result["seen"]).run()
    except ForbiddenEnd as end:
        result["fault"] = str(end)
    world.save()
    (folder / "result.json").write_text(json.dumps(result))


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
