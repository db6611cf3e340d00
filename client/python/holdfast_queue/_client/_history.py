"""The calls that look at jobs and at the records of finished ones, and that wait for them."""

from __future__ import annotations

import abc
from collections.abc import Iterator, Mapping
from typing import Any

from .._job._job_filters import to_filter
from .._job._job_info import JobInfo, to_info
from .._job._progress import Progress
from .._job._results import LOST, encode_result
from .._job._step_rows import StepInfo, read_rows, to_step_info
from .._model import _steps
from .._model._checks import UINT64_MAX, Group, flag, plain_function, text, whole
from .._model._codecs import Codec
from .._model._durations import Duration, to_proto
from .._model._errors import HoldfastError, add_history_hint, from_status, too_old
from .._model._job_names import check_knows_keys, name_job
from .._model._protocol import VIEW_FULL
from ._groups import GroupCommands
from ._queues import state_number
from ._wait import OnProgress, Wait

KEEP_S = 300.0  # A wait or a cancel keeps the job's record for at least this long.


class HistoryCommands(GroupCommands):
    """A part of Client."""

    codec: Codec

    @abc.abstractmethod
    def _wait(self, timeout: Duration | None, on_progress: OnProgress | None = None) -> Wait:
        """Begins a wait."""

    def get_job(
        self,
        id: int | None = None,
        *,
        queue: str | None = None,
        dedup_key: str | None = None,
        parent: int | None = None,
        step: str | None = None,
        with_finished: bool = False,
    ) -> JobInfo:
        """A finished job is not found, unless you ask for its record with with_finished.

        queue, dedup_key: name the job in place of its id. Without a dedup_scope, a key names its
        newest unfinished job. With one, it names the job while that scope lasts. Version 0.2 fails
        with the reason SERVER_TOO_OLD.
        queue, parent, step: name a child in a workflow, for as long as it is in that queue.
        """
        name = name_job(id, queue, dedup_key, parent, step, least=0)
        finished = flag(with_finished, "with_finished")
        try:
            answer = self.call("Peek", view=VIEW_FULL, with_finished=finished, **name)
        except HoldfastError as error:
            check_knows_keys(name, error)
            add_history_hint(error, finished)
            raise
        return to_info(answer.job, self.codec)

    def list_jobs(
        self,
        queue: str,
        state: str,
        *,
        group: Group | None = None,
        outcome: str | None = None,
        attributes: Mapping[str, str] | None = None,
        body_contains: str | None = None,
        error_contains: str | None = None,
        batch: Group | None = None,
        suspended: bool = False,
    ) -> Iterator[JobInfo]:
        """The jobs of one state, the next one first. "finished": records, in the order of ends.

        A job must match all filters. group: it was enqueued with this group. outcome: for
        "finished"; see JobInfo. attributes: it has these. error_contains: in the type or the
        message of its last failure. batch: it belongs to the batch of this name. suspended: for
        "delayed": it waits for its children.
        """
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
            page = self.call("ListJobs", view=VIEW_FULL, page_token=token, **fields)
            yield from (to_info(job, self.codec) for job in page.jobs)
            token = page.next_page_token
            if not token:
                return

    def wait_for_job(
        self,
        id: int | None = None,
        *,
        queue: str | None = None,
        dedup_key: str | None = None,
        parent: int | None = None,
        step: str | None = None,
        timeout: Duration | None = None,
        on_progress: OnProgress | None = None,
    ) -> Any:
        """Returns the result of a job when it is done. Follows a job that is replaced.

        The job needs a record: see keep_finished. timeout: by default, none.
        on_progress: gets each new Progress, on the caller's thread. What it raises ends the wait.
        queue, dedup_key, parent, step: as for get_job. The wait stays with the job after the key is
        free again.

        Raises JobFailed, ResultLost, WaitTimeout and other HoldfastErrors. If the job finished
        without a record before the wait began, the reason is JOB_NOT_FOUND. Closing the client
        ends the wait, but not the job.

        If no node answers, the wait ends up to 2 s after its timeout, or after 5 minutes if it has
        none. A client can have 100,000 waits, which use separate connections.
        """
        plain_function(on_progress, "on_progress")
        name = name_job(id, queue, dedup_key, parent, step)
        return _steps.run(self._wait(timeout, on_progress).for_result(name))

    def wait_for_progress(
        self,
        id: int | None = None,
        *,
        queue: str | None = None,
        dedup_key: str | None = None,
        parent: int | None = None,
        step: str | None = None,
        after: Progress | None = None,
        timeout: Duration | None = None,
    ) -> Progress | None:
        """Returns the job's progress when it differs from `after`, or raises WaitTimeout.

        None: the job is finished or buried. queue, dedup_key, parent, step: as for get_job.
        """
        name = name_job(id, queue, dedup_key, parent, step)
        return _steps.run(self._wait(timeout).for_progress(name, after))

    def cancel_job(
        self,
        id: int | None = None,
        *,
        queue: str | None = None,
        dedup_key: str | None = None,
        parent: int | None = None,
        step: str | None = None,
    ) -> bool:
        """Removes a job in any state, and keeps its record for at least 5 minutes.

        A handler that runs it sees job.cancelled. False: there is no such job, or it has finished.

        queue, dedup_key, parent, step: as for get_job. With a dedup key, the permission enqueue is
        enough. The client's retries never remove a later job with the same key.
        """
        name, keep = name_job(id, queue, dedup_key, parent, step), to_proto(KEEP_S)
        jobs = name if "key" in name else {"job_ids": [name["job_id"]]}
        try:
            answer = self.call("DeleteJobs", cancel_reserved=True, keep_finished=keep, **jobs)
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
        self,
        job: int | str,
        /,
        *,
        parent: int | None = None,
        step: str | None = None,
        dedup_key: str | None = None,
        result: Any = None,
    ) -> int:
        """Finishes a job as done without a worker, as to answer an approval. Returns its id.

            hf.finish_job("approvals", parent=root, step="manager", result="yes")

        job: its id, or its queue together with parent and step, or with dedup_key.
        result: as a handler would return it. Raises a ValueError if it cannot be encoded or has
        more than 256 KiB.

        It needs the permission work. It fails with JOB_RESERVED while a worker has the job, and
        with JOB_NOT_FOUND if the job has ended or has not arrived yet. You can repeat it later.
        """
        id, queue = (None, job) if isinstance(job, str) else (job, None)
        name = name_job(id, queue, dedup_key, parent, step)
        encoded = None if result is None else encode_result(self.codec, result)
        if encoded is not None and encoded["format"] == LOST:
            raise ValueError(encoded["value"].decode())
        return int(self._call_for_workflows("FinishJob", result=encoded, **name).job_id)

    def list_steps(self, id: int) -> Iterator[StepInfo]:
        """The stored steps of a job or of its record, oldest first."""
        job_id = whole(id, "id", 1, UINT64_MAX)
        rows = read_rows(lambda at: self._call_for_workflows("ListSteps", job_id=job_id, offset=at))
        yield from (to_step_info(row, self.codec) for row in rows)

    def _call_for_workflows(self, method: str, **fields: Any) -> Any:
        try:
            return self.call(method, **fields)
        except HoldfastError as error:
            if error.code == "UNIMPLEMENTED":
                raise too_old("workflows") from None
            raise

    def rerun_job(self, id: int) -> int:
        """Enqueues a copy of a finished job from its record, and returns the copy's id."""
        try:
            return int(self.call("RerunJob", job_id=whole(id, "id", 1, UINT64_MAX)).job_id)
        except HoldfastError as error:
            if error.code == "UNIMPLEMENTED":
                raise too_old("history") from None
            add_history_hint(error)
            raise
