"""Series and slots of request ids survive a crash and a restore: series_test.py HOLDFAST"""

import os
import sys
import unittest

import grpc

from tests.backup.lab import Lab

BINARY = os.path.abspath(sys.argv.pop(1))


def send(server, sequence, code=0):
    return server.cli("enqueue", "q", "body", "--request-id", "s", "--request-sequence", sequence,
                      codes=[code])


class Series(unittest.TestCase):
    def test_a_crash_and_a_restore_keep_the_highest_number(self):
        lab = self.enterContext(Lab(BINARY))
        original = lab.start("original").wait_ready()
        send(original, 1)
        job = send(original, 7).stdout
        lab.back_up(original, "backup")
        for server in original.crash(), lab.restore("backup", "restored"):
            self.assertEqual(send(server, 7).stdout, job)
            self.assertIn("OUTCOME_FORGOTTEN", send(server, 1, code=1).stderr)
            self.assertNotEqual(send(server, 8).stdout, job)
            self.assertEqual(len(server.jobs("q")), 3)


class Slots(unittest.TestCase):
    @staticmethod
    def send(server, number):
        answer = server.call("Enqueue", queue="q", jobs=[{}], request_id=f"slot/{number}",
                             request_id_in_slot=True)
        return answer.results[0].job_id

    def test_a_crash_and_a_restore_keep_the_highest_number(self):
        lab = self.enterContext(Lab(BINARY))
        original = lab.start("original").wait_ready()
        self.send(original, 1)
        original.restart().wait_ready()  # A stop flushes the row that the next calls replace.
        self.send(original, 2)
        job = self.send(original, 7)
        lab.back_up(original, "backup")
        for server in original.crash(), lab.restore("backup", "restored"):
            self.assertEqual(self.send(server, 7), job)
            with self.assertRaises(grpc.RpcError) as refused:
                self.send(server, 2)
            self.assertEqual(refused.exception.code(), grpc.StatusCode.FAILED_PRECONDITION)
            self.assertNotEqual(self.send(server, 8), job)
            self.assertEqual(len(server.jobs("q")), 4)


if __name__ == "__main__":
    unittest.main()
