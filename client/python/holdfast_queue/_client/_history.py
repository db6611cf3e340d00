"""The calls that look at jobs and at the records of finished ones, and that wait for them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from .._job._handler_watch import note_send
from .._job._job_filters import to_filter
from .._job._job_info import JobInfo, to_info
from .._job._results import encode_data
from .._job._step_names import checked_name
from .._job._step_rows import StepInfo, read_rows, to_step_info
from .._job._tracing import trace_attributes
from .._model._attributes import to_attributes
from .._model._checks import UINT64_MAX, Group, flag, one_of, several, text, whole, wrong_type
from .._model._codecs import encode
from .._model._durations import to_proto
from .._model._errors import HoldfastError, add_history_hint, from_status
from .._model._job_names import name_job
from .._model._protocol import VIEW_FULL
from .._model._read_back import codec_for
from .._model._specs import Item, make_spec
from .._model._states import state_number
from ._interfaces import Caller
from ._queues import list_queues

KEEP_S = 300.0  # A wait or a cancel keeps the job's record for at least this long.
UNCHANGED: Any = ...  # None is valid data.
_WORKFLOW_STATES = ("running", "waiting", "failed", "finished")


def get_job(
    client: Caller,
    id: int | None,
    *,
    queue: str | None,
    dedup_key: str | None,
    parent: int | None,
    step: str | None,
    with_finished: bool,
    with_log: bool,
) -> JobInfo:
    name = name_job(id, queue, dedup_key, parent, step, least=0)
    finished, log = flag(with_finished, "with_finished"), flag(with_log, "with_log")
    try:
        answer = client.call("Peek", view=VIEW_FULL, with_finished=finished, with_log=log, **name)
    except HoldfastError as error:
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
    encoded = encode_data(client.codec, result)
    return int(client.call("FinishJob", result=encoded, **name).job_id)


def send(
    client: Caller,
    job: dict[str, Any],
    *,
    name: str,
    data: Any,
    message_id: str | None,
    or_enqueue: Item | None,
) -> int:
    """job: from name_job."""
    fields = {**job, "name": checked_name(name), "data": encode_data(client.codec, data)}
    if message_id is not None:
        fields["message_id"] = text(message_id, "message_id")
    if not message_id:
        note_send(name)
    if or_enqueue is not None:
        if not isinstance(or_enqueue, Item):
            raise wrong_type("or_enqueue", or_enqueue, "an Item(data)")
        if "dedup_key" not in job.get("key", ()):
            raise TypeError("or_enqueue needs a queue and a dedup_key to name the job")
        fields["or_enqueue"] = make_spec(client.codec, or_enqueue, {}, trace_attributes())
    return int(client.call("SendMessage", **fields).job_id)


def list_steps(client: Caller, id: int) -> Iterator[StepInfo]:
    job_id = whole(id, "id", 1, UINT64_MAX)
    rows = read_rows(lambda at: client.call("ListSteps", job_id=job_id, offset=at))
    yield from (to_step_info(row, client.codec) for row in rows)


def list_workflows(client: Caller, queue: str, state: str | None) -> Iterator[JobInfo]:
    wanted = 0 if state is None else one_of(state, "state", _WORKFLOW_STATES)
    if queue := text(queue, "queue"):
        yield from _workflows_of(client, queue, wanted)
        return
    # All queues share one page, so those that did not fit are read by name.
    page = client.call("ListWorkflows", state=wanted, page_size=1000)
    rest = set(page.incomplete_queues)
    if page.omits_queues:
        rest.update(one.name for one in list_queues(client, ""))
    yield from (to_info(job, client.codec) for job in page.jobs if job.queue not in rest)
    for name in sorted(rest):
        try:
            yield from _workflows_of(client, name, wanted)
        except HoldfastError as error:
            if error.reason != "QUEUE_NOT_FOUND":
                raise


def _workflows_of(client: Caller, queue: str, state: int) -> Iterator[JobInfo]:
    fields: dict[str, Any] = {"queue": queue, "state": state, "page_token": ""}
    while True:
        page = client.call("ListWorkflows", **fields)
        yield from (to_info(job, client.codec) for job in page.jobs)
        if not page.next_page_token:
            return
        fields["page_token"] = page.next_page_token


def rerun_job(client: Caller, id: int) -> int:
    try:
        return int(client.call("RerunJob", job_id=whole(id, "id", 1, UINT64_MAX)).job_id)
    except HoldfastError as error:
        add_history_hint(error)
        raise


def edit_job(
    client: Caller,
    queue: object,
    id: int,
    *,
    data: Any,
    set_attributes: Mapping[str, str] | None,
    remove_attributes: Iterable[str],
    priority: int | None,
    allow_reordering: bool,
) -> int:
    removed = several(remove_attributes, "remove_attributes")
    fields: dict[str, Any] = {
        "queue": text(queue, "queue"),
        "job_id": whole(id, "id", 1, UINT64_MAX),
        "remove_attributes": [text(one, "each of remove_attributes") for one in removed],
        "allow_reordering": flag(allow_reordering, "allow_reordering"),
    }
    if data is not UNCHANGED:
        fields["body"] = encode(codec_for(queue, client.codec), data)
    if set_attributes is not None:
        fields["set_attributes"] = to_attributes(set_attributes, "set_attributes")
    if priority is not None:
        fields["priority"] = whole(priority, "priority")
    return int(client.call("EditJob", **fields).job_id)
