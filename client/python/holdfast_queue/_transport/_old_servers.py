"""A server ignores the fields that it does not know, so the client first checks a node's level."""

from __future__ import annotations

import re
from typing import Any

from .._model._errors import HoldfastError, too_old
from .._model._new_fields import BY_METHOD, FIRST_VERSIONS
from .._model._protocol import METHODS, Method

_LEVEL_OF_ORIGINS = 6
IN_EVERY_RELEASE = {
    *("Enqueue", "Reserve", "Delete", "Release", "Touch", "Bury", "Kick", "KickJobs", "Peek"),
    *("ListJobs", "DeleteJobs", "PurgeQueue", "PauseQueue", "ResumeQueue", "GetQueue"),
    *("UpdateQueue", "ListQueues", "DeleteQueue", "GetNodeInfo", "ListReplicas", "GetCluster"),
    *("AddMember", "RemoveMember", "ReplaceMember", "PromoteMember", "UpdateMemberAddress"),
    "TransferLeadership",
}


def new_field_in(method: str, request: Any, known: int) -> tuple[str, int] | None:
    """The name and the feature level of a field that is set, and is newer than level `known`."""
    if method == "StartTask":
        if known < _LEVEL_OF_ORIGINS and request.spec.to_origin:
            return "sending jobs back", _LEVEL_OF_ORIGINS
        # A task whose filter is ignored would change all jobs. Its spec has the filter of a list.
        method, request = "ListJobs", request.spec
    search = BY_METHOD.get(method)
    return search(request, known) if search else None


def probe_for(level: int) -> Method:
    """Version 0.1.0 lacks WaitForJob. Without a job, that needs no permission and no leader."""
    return METHODS["GetNodeInfo" if level in FIRST_VERSIONS else "WaitForJob"]


def rejection_of(name: str, level: int, response: Any) -> HoldfastError | None:
    """response: to the level's probe. Returns None if the node has the level."""
    if isinstance(response, HoldfastError):
        if response.code == "UNIMPLEMENTED":
            return too_old(name)
        return None if response.reason == "INVALID_FIELD" else response
    if level not in FIRST_VERSIONS:
        return None
    version = tuple(map(int, re.findall(r"\d+", response.version)))
    return too_old(name) if version < FIRST_VERSIONS[level] else None
