"""The calls for batches."""

from __future__ import annotations

import uuid
from collections.abc import Iterator
from typing import Any

from .._job._follow_ups import FollowUp, to_message
from .._model._checks import Group, flag, group_name, optional_text, text
from .._model._durations import Duration, span
from .._model._workflow_info import BatchInfo, to_batch_info
from ._batch import Batch
from ._push import PushCommands


def _key(queue: str, name: Group) -> dict[str, Any]:
    return {"queue": text(queue, "queue"), "name": group_name(name, "name", "batch")}


class BatchCommands(PushCommands):
    """A part of Client."""

    def batch(
        self,
        queue: str,
        name: Group | None = None,
        *,
        on_success: FollowUp | None = None,
        on_end: FollowUp | None = None,
        keep: Duration | None = None,
        strict: bool = False,
    ) -> Batch:
        """Returns an object that adds jobs to a batch. The first add opens the batch.

            with hf.batch("rows", on_end=FollowUp("summaries")) as batch:
                batch.add_many(rows)

        name: within the queue; default: a random one.
        on_success: is added when the batch ends, if all its jobs were done.
        on_end: is added when the batch ends, in any case. Both get the counts as job.ended_batch.
        keep: for how long the batch can be read after its end; default: 1 day.
        strict: the batch succeeds exactly if all the work that was added is done. It waits for a
        job that is kicked, and for the earlier job of a duplicate. If another batch has that job,
        the add raises JOB_IN_OTHER_BATCH.
        """
        options: dict[str, Any] = {
            field: to_message(one, field, self.codec)
            for field, one in (("on_success", on_success), ("on_end", on_end))
            if one is not None
        }
        if keep is not None:
            options["keep"] = span(keep, "keep")
        if flag(strict, "strict"):
            options["strict"] = True
        key = _key(queue, uuid.uuid4() if name is None else name)
        return Batch(self.call, self.codec, options=options, **key)

    def get_batch(self, queue: str, name: Group) -> BatchInfo:
        return to_batch_info(self.call("GetBatch", **_key(queue, name)))

    def list_batches(self, queue: str = "", *, only_running: bool = False) -> Iterator[BatchInfo]:
        """The batches of one queue or of all, by queue and name."""
        fields: dict[str, Any] = {
            "queue": optional_text(queue, "queue"),
            "only_running": flag(only_running, "only_running"),
        }
        token = ""
        while True:
            page = self.call("ListBatches", page_token=token, page_size=1000, **fields)
            yield from map(to_batch_info, page.batches)
            token = page.next_page_token
            if not token:
                return

    def cancel_batch(self, queue: str, name: Group) -> BatchInfo:
        """Closes a batch and deletes its pending jobs, running ones too. Then on_end is added."""
        return to_batch_info(self.call("CancelBatch", **_key(queue, name)))
