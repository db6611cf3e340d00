"""The ways to name a job in a call: by its id, by its dedup key, or by its parent and step."""

from __future__ import annotations

from typing import Any

from ._checks import UINT64_MAX, text, whole


def name_job(
    id: object, queue: object, dedup_key: object, parent: object, step: object, *, least: int = 1
) -> dict[str, Any]:
    """Returns the field `job_id` or `key` of a request. least: the smallest id."""
    if parent is not None or step is not None:
        if id is not None or dedup_key is not None or None in (queue, parent, step):
            raise TypeError("name a child by its queue, parent and step, without id or dedup_key")
        child = {"parent_id": whole(parent, "parent", 1, UINT64_MAX), "step": text(step, "step")}
        return {"key": {"queue": text(queue, "queue"), **child}}
    if queue is None and dedup_key is None:
        return {"job_id": whole(id, "id", least, UINT64_MAX)}
    if id is not None or queue is None or dedup_key is None:
        raise TypeError("name the job either by its id, or by both queue and dedup_key")
    key = {"queue": text(queue, "queue"), "dedup_key": text(dedup_key, "dedup_key")}
    if not key["dedup_key"]:
        raise ValueError("dedup_key is empty; pass the key that the job was enqueued with")
    return {"key": key}
