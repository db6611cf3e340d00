"""A worker inside an asyncio application: web_test.py HOLDFAST"""

from __future__ import annotations

import asyncio
import json
import os
import re
import shutil
import urllib.request
from typing import Any

from node_case import PATIENCE_S, main, wait_until
from warnings_case import WarningsTest

from holdfast_queue import Job


class WebTest(WarningsTest):
    def test_a_block_shares_its_loop_and_waits_for_running_jobs(self) -> None:
        async def application() -> None:
            worker, began = self.worker(), asyncio.get_running_loop().create_future()
            may_end = asyncio.Event()

            @worker.job(self.queue)
            async def handle(job: Job) -> None:
                began.set_result(asyncio.get_running_loop())
                await may_end.wait()

            async with worker:
                self.assertIs(await asyncio.wait_for(began, PATIENCE_S), began.get_loop())
                began.get_loop().call_soon(may_end.set)
            self.assertEqual(self.kinds(), ["done"])

        self.hf.enqueue(self.queue, 1)
        asyncio.run(application())
        self.expect_codes()

    def test_start_warns_only_of_async_handlers_inside_a_loop(self) -> None:
        async def handle(job: Job) -> None:
            pass

        async def start(handler: Any) -> None:
            self.work(handler).close()

        self.work(handle).close()
        asyncio.run(start(print))
        self.expect_codes()
        asyncio.run(start(handle))
        self.expect_codes("worker_on_another_loop")
        self.assertIn("run_async", self.logged.lines[0])

    def test_the_recipe_for_fastapi(self) -> None:
        shutil.copy("client/python/examples/web.py", self.folder)
        environment = {**os.environ, "HOLDFAST_ENDPOINT": self.node.endpoint}
        server = self.python("-m", "uvicorn", "web:app", "--port=0", env=environment)
        url = wait_until(lambda: re.search(r"(http://127\S+) ", self.output()))[1]
        request = urllib.request.Request(f"{url}/users/anna", method="POST")
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
            self.assertGreater(int(json.load(response)), 0)
        self.expect("to anna")
        server.terminate()
        server.wait(PATIENCE_S)
        self.assertIn("Application shutdown complete", self.output())
        self.assertNotIn("warning", self.output())
        self.assertEqual(self.hf.get_queue("mail").counts.total_deleted, 1)


if __name__ == "__main__":
    main()
