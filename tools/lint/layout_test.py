"""The rule for folder sizes and Python's layers."""

import unittest

from tools.lint import layout
from tools.lint import tree as trees


class Layout(unittest.TestCase):
    def test_a_crowded_folder_is_caught(self) -> None:
        for folder, limit in [("client/node/src/job", 40), ("client/python/tests", 40),
                              ("cli", 10), ("tests/sim", 60)]:
            files = {f"{folder}/{n}": "" for n in [*range(limit), "below/more"]}
            self.assertEqual(layout.check(trees.Tree(files)), [])
            self.assertEqual(layout.check(trees.Tree(files | {f"{folder}/more": ""})),
                             [f"{folder}: {limit + 1} files; at most {limit}"])

    def test_python_imports_only_from_its_own_layer_and_below(self) -> None:
        for path, text, problems in [
                ("_job/_a.py", "import os\nfrom . import _b\nfrom .._model._c import C", 0),
                ("__init__.py", "from ._testing._fake import Fake", 0),
                ("_job/_a.py", "from .._client._b import B", 1),
                ("_job/_a.py", "if TYPE_CHECKING:\n    from .. import _worker", 1),
                ("_job/_a.py", "import holdfast_queue._worker._b", 1),
                ("_job/_a.py", "import holdfast_queue", 1),
                ("_job/below/_a.py", "from ... import Worker", 1),
                ("_worker/_a.py", "from .._testing import _fake", 1),
                ("django/_a.py", "from .._testing import _fake", 1),
                ("_loose.py", "", 1)]:
            with self.subTest(path=path, text=text):
                tree = trees.Tree({f"client/python/holdfast_queue/{path}": text})
                self.assertEqual(len(layout.check(tree)), problems)


if __name__ == "__main__":
    unittest.main()
