"""Runs this folder's tests on a new node and a new PostgreSQL.

main.py HOLDFAST [-v] [-k PATTERN] [MODULE...]
"""

import contextlib
import os
import pathlib
import sys
import unittest

import django

from tests.harness.node import Node
from tests.harness.process import temporary_folder
from tests.outbox.postgres import Postgres

if __name__ == "__main__":
    with (Node(sys.argv.pop(1), shards=1) as node, contextlib.closing(Postgres()) as postgres,
          temporary_folder() as folder):
        os.environ.update(DJANGO_SETTINGS_MODULE="settings", HOLDFAST_ENDPOINT=node.address,
                          DATABASE_URL=postgres.create_database(), HOLDFAST_BINARY=node.binary,
                          SQLITE_FILE=os.path.join(folder, "lite.db"))
        django.setup()
        print("Django", django.__version__, flush=True)
        tests = sorted(path.stem for path in pathlib.Path(__file__).parent.glob("*_test.py"))
        has_modules = sys.argv[-1] in tests and sys.argv[-2] != "-k"
        unittest.main(None, argv=sys.argv if has_modules else [*sys.argv, *tests])
