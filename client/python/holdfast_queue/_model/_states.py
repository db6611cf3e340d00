"""The states of a job, with their numbers in the API."""

from ._checks import one_of

STATES = {"ready": 1, "delayed": 2, "reserved": 3, "buried": 4, "finished": 5}


def state_number(state: str) -> int:
    return one_of(state, "state", tuple(STATES))
