"""TypedQueue: a queue's name with the types of its data and results."""

from __future__ import annotations

import types
from typing import TYPE_CHECKING, Any, Generic, get_origin

from . import _checks

if TYPE_CHECKING:
    from typing import Union, _SpecialForm

    from typing_extensions import TypeVar

    Form = Union[types.UnionType, _SpecialForm, None]  # the types that are not classes
    D = TypeVar("D", default=Any)
    R = TypeVar("R", default=Any)
    J = TypeVar("J", default=Any)  # a Job's own data
    # If a type checker saw a str, every call would accept it with any data.
    _Name = object
else:
    from typing import TypeVar

    D, R, J = TypeVar("D"), TypeVar("R"), TypeVar("J")
    Form, _Name = Any, str

UNDECLARED: Any = Any


class TypedQueue(_Name, Generic[D, R]):
    """A queue's name with the types of its data and results, which producers and workers share.

        BILLS = TypedQueue("bills", Bill, Receipt)

    Pass it in place of the name. Handlers then get a Bill, enqueue_and_wait, job.call and job.map
    return receipts, and a type checker verifies both ends. For calls without data, pass its `name`.
    For a union, also annotate the variable, as in `EVENTS: TypedQueue[Paid | Sent]`.

    With a built-in codec, an enqueue raises DataMismatch unless the worker can read all its data.
    """

    name: str
    data: Any
    result: Any

    def __new__(
        cls, name: str, data: type[D] | Form, result: type[R] | Form = UNDECLARED
    ) -> TypedQueue[D, R]:
        name = _checks.text(name, "name")
        queue: TypedQueue[D, R] = super().__new__(cls, name)  # type: ignore[call-arg]
        queue.name = name
        queue.data, queue.result = checked_type(data, "data"), checked_type(result, "result")
        return queue

    def __getnewargs__(self) -> tuple[Any, ...]:
        return self.name, self.data, self.result

    def __class_getitem__(cls, arguments: Any) -> Any:
        return types.GenericAlias(cls, arguments)  # Generic would require both arguments.


def checked_type(kind: Any, name: str) -> Any:
    is_form = type(kind).__module__.startswith("typing") or hasattr(kind, "__supertype__")
    if not (kind is None or isinstance(kind, type) or get_origin(kind) or is_form):
        raise _checks.wrong_type(name, kind, "a type")
    return kind


def result_type(queue: object) -> Any:
    return queue.result if isinstance(queue, TypedQueue) else Any
