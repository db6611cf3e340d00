"""What the clients saw across failovers, and the promises that it must keep.

An era is the life of one cluster: failover N ends era N. Times are those of the wall clock, because
an operator reads LAST ENTRY AT that way.
"""

import collections
import dataclasses
from collections.abc import Iterator, Mapping, Sequence

_CLOCK_SLACK_S = 0.05  # between log time and the wall clock


@dataclasses.dataclass(frozen=True)
class Event:
    """An acknowledged call about one job."""

    era: int
    sent: float
    acknowledged: float
    job_id: int
    queue: str
    number: int  # the body, which a follow-up inherits
    token: int = 0


@dataclasses.dataclass(frozen=True)
class Announcement:
    """What `cluster recover` said of each shard."""

    last_entry_at: Sequence[float]
    lost_departures: Mapping[int, int]


@dataclasses.dataclass
class History:
    """Any thread may add to it. Read it when all have ended."""

    shards: int
    enqueues: list[Event] = dataclasses.field(default_factory=list)
    hand_outs: list[Event] = dataclasses.field(default_factory=list)
    ends: list[Event] = dataclasses.field(default_factory=list)
    failovers: list[Announcement] = dataclasses.field(default_factory=list)
    # The numbers that a worker has received in their last queue.
    arrived: set[int] = dataclasses.field(default_factory=set)

    def lost(self) -> list[Event]:
        return [event for event in self.enqueues if event.number not in self.arrived]

    def violations(self) -> dict[str, list[str]]:
        return {"silent losses": list(self._silent_losses()),
                "ended jobs that returned": list(self._returns()),
                "ids issued twice": list(self._repeated_ids()),
                "tokens that did not rise": list(self._repeated_tokens())}

    def _is_given_up(self, event: Event) -> bool:
        """Whether the failover that ended the event's era announced its loss."""
        return event.era < len(self.failovers) and event.acknowledged + _CLOCK_SLACK_S >= (
            self.failovers[event.era].last_entry_at[event.job_id % self.shards])

    def _silent_losses(self) -> Iterator[str]:
        # Only a job that a worker has held can be on its way, and each announced loss excuses one.
        last_held = {event.number: event.era for event in self.hand_outs}
        allowances = [collections.Counter(one.lost_departures) for one in self.failovers]
        for event in self.lost():
            if self._is_given_up(event):
                continue
            shard = event.job_id % self.shards
            later = allowances[last_held.get(event.number, len(allowances)):]
            if allowance := next((one for one in later if one[shard] > 0), None):
                allowance[shard] -= 1
            else:
                yield str(event)

    def _returns(self) -> Iterator[str]:
        ends = collections.defaultdict(list)
        for end in self.ends:
            ends[end.job_id].append(end)
        for event in self.hand_outs:
            for end in ends[event.job_id]:
                is_later = (event.era, event.sent) > (end.era, end.acknowledged)
                if is_later and (event.era == end.era or not self._is_given_up(end)):
                    yield f"{event} after {end}"

    def _repeated_ids(self) -> Iterator[str]:
        owners: dict[int, Event] = {}
        for event in self.enqueues + self.hand_outs:
            owner = owners.setdefault(event.job_id, event)
            if (owner.queue, owner.number) != (event.queue, event.number):
                yield f"{owner} and {event}"

    def _repeated_tokens(self) -> Iterator[str]:
        previous: dict[int, Event] = {}
        for event in sorted(self.hand_outs, key=lambda event: (event.era, event.token)):
            before = previous.get(event.job_id)
            if before and (event.token <= before.token
                           or (event.era == before.era and event.acknowledged < before.sent)):
                yield f"{before} and {event}"
            previous[event.job_id] = event
