"""The messages of proto/holdfast/v1, made at import from the descriptors in protocol.binpb.

They live in a descriptor pool of their own, so they never clash with code that protoc generated
for the same files, whatever its version. What they need of Google's messages comes from the
packages protobuf and googleapis-common-protos.
"""

from __future__ import annotations

import functools
import pkgutil
from typing import Any

from google.protobuf import (
    any_pb2,
    descriptor_pb2,
    descriptor_pool,
    duration_pb2,
    field_mask_pb2,
    message_factory,
    timestamp_pb2,
)
from google.rpc import status_pb2

from ._methods import READ_ONLY

_PACKAGE = "holdfast.v1."
_SERVICES = (
    "v1.Holdfast",
    "v1.Admin",
    "v1.Cluster",
    "schedule.v1.Schedules",
    "push.v1.Push",
    "manage.v1.Manage",
)

RELEASE_RETURN, RELEASE_FAIL = 1, 2
COMPLETE_FAIL, COMPLETE_BURY, COMPLETE_SUSPEND = 2, 3, 4
BATCH_OPEN, BATCH_CLOSED, BATCH_ENDED = 1, 2, 3
KICK_BURIED_ELSE_DELAYED, KICK_BURIED, KICK_DELAYED = 1, 2, 3
VIEW_FULL = 2
STATE_FINISHED = 5
OUTCOME_DONE, OUTCOME_CANCELLED, OUTCOME_EXPIRED, OUTCOME_DEAD_LETTER = 1, 2, 3, 4
OUTCOME_REPLACED, OUTCOME_PURGED, OUTCOME_UNKNOWN, OUTCOME_FAILED = 6, 7, 8, 9
SCOPE_WAITING, SCOPE_DONE = 2, 3
ON_REPEAT_REPLACE = 2
GROUP_FAILURE_NEXT, GROUP_FAILURE_WAIT, GROUP_FAILURE_STOP = 1, 2, 3
DISCONNECT_EXPIRE, DISCONNECT_RELEASE = 1, 2

PACKAGE = __name__.rsplit(".", 2)[0]  # the library's top-level package


def _load() -> Any:
    pool = descriptor_pool.DescriptorPool()
    for module in (any_pb2, duration_pb2, timestamp_pb2, field_mask_pb2, status_pb2):
        pool.AddSerializedFile(module.DESCRIPTOR.serialized_pb)
    data = pkgutil.get_data(PACKAGE, "protocol.binpb")
    assert data is not None
    waiting = {file.name: file for file in descriptor_pb2.FileDescriptorSet.FromString(data).file}

    def add(name: str) -> None:
        file = waiting.pop(name, None)
        if file is not None:
            for dependency in file.dependency:
                add(dependency)
            pool.AddSerializedFile(file.SerializeToString())

    for name in list(waiting):
        add(name)
    return pool


@functools.cache
def _class_of(descriptor: Any) -> Any:
    google: Any = message_factory
    if hasattr(google, "GetMessageClass"):
        return google.GetMessageClass(descriptor)
    return google.MessageFactory(_POOL).GetPrototype(descriptor)  # protobuf 4.21


_POOL = _load()


class _Messages:
    """The classes by their names: `messages.JobSpec`."""

    def __getattr__(self, name: str) -> Any:
        try:
            found = _class_of(_POOL.FindMessageTypeByName(_PACKAGE + name))
        except KeyError:
            raise AttributeError(f"the protocol has no message {name}") from None
        setattr(self, name, found)
        return found


messages = _Messages()


class Method:
    """An RPC: where it is, and what it takes and answers."""

    def __init__(self, service: str, descriptor: Any) -> None:
        self.name: str = descriptor.name
        self.service = service.rpartition(".")[2]
        self.path = f"/holdfast.{service}/{descriptor.name}"
        self._descriptor = descriptor
        fields = descriptor.input_type.fields_by_name
        self.takes_request_id = "request_id" in fields
        self.takes_slot = "request_id_in_slot" in fields
        warnings = descriptor.output_type.fields_by_name.get("warnings")
        # The cluster's status has `warnings` too, but of strings.
        self.has_warnings = warnings is not None and warnings.message_type is not None
        self.is_read = self.path in READ_ONLY
        wait = fields["wait"].message_type if "wait" in fields else None
        self.takes_wait = wait is not None and wait.name == "Duration"
        # Changes of the cluster's members have no request ids: an operator looks before repeating.
        self.repeatable = self.is_read or self.service != "Cluster"

    # The classes of all methods would add a twentieth to a program's start.

    @property
    def request(self) -> Any:
        return _class_of(self._descriptor.input_type)

    @property
    def response(self) -> Any:
        return _class_of(self._descriptor.output_type)


METHODS: dict[str, Method] = {
    descriptor.name: Method(service, descriptor)
    for service in _SERVICES
    for descriptor in _POOL.FindServiceByName("holdfast." + service).methods
}
