"""What the command line does with a node that is too old for it, or for one of its flags."""

import concurrent.futures
import unittest

import grpc

from tests.api.cli.node_error import nested
from tests.api.http.http_node import HOLDFAST
from tests.harness.ports import HOST
from tests.harness.process import run, temporary_folder


class ReleasedNode(grpc.GenericRpcHandler):
    """Reports a version and no level. It records other calls, and gives them empty responses."""

    def __init__(self, test, version):
        self.calls = []
        self.info = nested(2, version.encode())
        server = grpc.server(test.enterContext(concurrent.futures.ThreadPoolExecutor(1)), [self])
        self.endpoint = f"{HOST}:{server.add_insecure_port(f'{HOST}:0')}"
        server.start()
        test.addCleanup(server.stop, None)

    def service(self, details):
        if details.method.endswith("/GetNodeInfo"):
            return grpc.unary_unary_rpc_method_handler(lambda *_: self.info)
        self.calls.append(details.method)
        return grpc.unary_unary_rpc_method_handler(lambda *_: b"")

    def errors(self, line, code):
        return run(HOLDFAST, "--endpoint", self.endpoint, *line.split(), codes=[code],
                   stdin="queues: {q: {}}\n").stderr


class OldServerTest(unittest.TestCase):
    def test_a_node_before_0_5_gets_no_call_and_no_stream(self):
        node = ReleasedNode(self, "0.4.0")
        folder = self.enterContext(temporary_folder())
        for line in ("enqueue q x", "enqueue q --lines -", "reserve q", "work q -- true",
                     "queue set q --max-jobs 1", "apply -f -", "cluster status",
                     f"backup create {folder}/backup"):
            self.assertRegex(node.errors(line, 1), r"0\.4\.0.*0\.5\.0.*\[SERVER_TOO_OLD\]", line)
        self.assertEqual(node.calls, [])

    def test_0_5_gets_a_resume_but_not_one_that_should_keep_the_pause(self):
        node = ReleasedNode(self, "0.5.0")
        self.assertRegex(node.errors("resume q --only-holds", 1), r"level 10.*\[SERVER_TOO_OLD\]")
        self.assertEqual(node.calls, [])
        node.errors("resume q", 0)
        self.assertIn("/holdfast.v1.Holdfast/ResumeQueue", node.calls)


if __name__ == "__main__":
    unittest.main()
