"""Runs this folder's tests on a new node.

main.py HOLDFAST [the arguments of unittest]
"""

import os
import sys
import unittest

import celery

from tests.harness.node import Node

if __name__ == "__main__":
    with Node(sys.argv.pop(1), shards=2) as node:
        os.environ.update(SHOP_NODE=node.address, HOLDFAST_BINARY=node.binary)
        print("Celery", celery.__version__, flush=True)
        unittest.main(None)
