"""Random arguments and return values come back equal, converted as documented, or are rejected."""

import os

from shop.values import case, create, describe
from worker_case import WorkerTest

SEED = int(os.getenv("SEED", "1"))
VALUES = int(os.getenv("VALUES", "150"))


class ValuesTest(WorkerTest):
    def test_arguments_and_return_values(self) -> None:
        print(f"SEED={SEED} VALUES={VALUES}", flush=True)
        self.work()
        for number in range(VALUES):
            value, expected, errors = case(SEED, number)
            created = create.enqueue(SEED, number)
            with self.subTest(number=number):
                if errors:
                    with self.assertRaisesRegex((TypeError, ValueError), errors[0]):
                        describe.enqueue(value)
                    (error,) = self.reach(created, "FAILED").errors
                    self.assertIn(errors[0], error.traceback.splitlines()[-1])
                else:
                    described = self.reach(describe.enqueue(value, named=value))
                    self.assertEqual(described.return_value,
                                     repr(((expected,), {"named": expected})))
                    self.assertEqual(repr(self.reach(created).return_value), repr(expected))
