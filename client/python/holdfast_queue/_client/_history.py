"""The calls that look at jobs and at the records of finished ones, and that wait for them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from .._job._job_filters import to_filter
from .._job._job_info import JobInfo, to_info
from .._job._results import LOST, encode_result
from .._job._step_rows import StepInfo, read_rows, to_step_info
from .._model._checks import UINT64_MAX, Group, flag, text, whole
from .._model._durations import to_proto
from .._model._errors import HoldfastError, add_history_hint, from_status, too_old
from .._model._job_names import check_knows_keys, name_job
from .._model._protocol import VIEW_FULL
from .._model._states import state_number
from ._interfaces import Caller

KEEP_S = 300.0  # A wait or a cancel keeps the job's record for at least this long.


def get_job(
    client: Caller,
    id: int | None,
    *,
    queue: str | None,
    dedup_key: str | None,
    parent: int | None,
    step: str | None,
    with_finished: bool,
) -> JobInfo:
    name = name_job(id, queue, dedup_key, parent, step, least=0)
    finished = flag(with_finished, "with_finished")
    try:
        answer = client.call("Peek", view=VIEW_FULL, with_finished=finished, **name)
    except HoldfastError as error:
        check_knows_keys(name, error)
        add_history_hint(error, finished)
        raise
    return to_info(answer.job, client.codec)


def list_jobs(
    client: Caller,
    queue: str,
    state: str,
    *,
    group: Group | None,
    outcome: str | None,
    attributes: Mapping[str, str] | None,
    body_contains: str | None,
    error_contains: str | None,
    batch: Group | None,
    suspended: bool,
) -> Iterator[JobInfo]:
    fields: dict[str, Any] = {"queue": text(queue, "queue"), "state": state_number(state)}
    filters = {
        "group": group,
        "outcome": outcome,
        "attributes": attributes,
        "body_contains": body_contains,
        "error_contains": error_contains,
        "batch": batch,
        "suspended": suspended,
    }
    fields["filter"], token = to_filter(filters), ""
    while True:
        page = client.call("ListJobs", view=VIEW_FULL, page_token=token, **fields)
        yield from (to_info(job, client.codec) for job in page.jobs)
        token = page.next_page_token
        if not token:
            return


def cancel_job(
    client: Caller,
    id: int | None,
    *,
    queue: str | None,
    dedup_key: str | None,
    parent: int | None,
    step: str | None,
) -> bool:
    name, keep = name_job(id, queue, dedup_key, parent, step), to_proto(KEEP_S)
    jobs = name if "key" in name else {"job_ids": [name["job_id"]]}
    try:
        answer = client.call("DeleteJobs", cancel_reserved=True, keep_finished=keep, **jobs)
        (result,) = answer.results
        if result.HasField("error"):
            raise from_status(result.error)
    except HoldfastError as error:
        check_knows_keys(name, error)
        if error.reason != "JOB_NOT_FOUND":
            raise
        return False
    return True


def finish_job(
    client: Caller,
    job: int | str,
    *,
    parent: int | None,
    step: str | None,
    dedup_key: str | None,
    result: Any,
) -> int:
    id, queue = (None, job) if isinstance(job, str) else (job, None)
    name = name_job(id, queue, dedup_key, parent, step)
    encoded = None if result is None else encode_result(client.codec, result)
    if encoded is not None and encoded["format"] == LOST:
        raise ValueError(encoded["value"].decode())
    return int(_call_for_workflows(client, "FinishJob", result=encoded, **name).job_id)


def list_steps(client: Caller, id: int) -> Iterator[StepInfo]:
    job_id = whole(id, "id", 1, UINT64_MAX)
    rows = read_rows(lambda at: _call_for_workflows(client, "ListSteps", job_id=job_id, offset=at))
    yield from (to_step_info(row, client.codec) for row in rows)


def _call_for_workflows(client: Caller, method: str, **fields: Any) -> Any:
    try:
        return client.call(method, **fields)
    except HoldfastError as error:
        if error.code == "UNIMPLEMENTED":
            raise too_old("workflows") from None
        raise


def rerun_job(client: Caller, id: int) -> int:
    try:
        return int(client.call("RerunJob", job_id=whole(id, "id", 1, UINT64_MAX)).job_id)
    except HoldfastError as error:
        if error.code == "UNIMPLEMENTED":
            raise too_old("history") from None
        add_history_hint(error)
        raise
