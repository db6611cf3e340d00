"""The fixture `holdfast_node`. pytest finds it through the package's entry point."""

from collections.abc import Iterator

import pytest

from ._temporary_node import TemporaryNode


@pytest.fixture
def holdfast_node() -> Iterator[TemporaryNode]:
    """A real, empty Holdfast node for one test. It has `endpoint` and `client()`."""
    with TemporaryNode() as node:
        yield node
