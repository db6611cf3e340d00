"""Crosses handler forms with middleware forms and endings. No cell may lose its job."""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import functools
import itertools
import sys
import time
import warnings

from node_case import PATIENCE_S, NodeTest, main, wait_until

from holdfast_queue import Bury, FakeHoldfast, Retry, Skip, Snooze, Worker

TENANT = contextvars.ContextVar("tenant", default=None)


class Cell:
    """One queue with one job. Its log is a file, so that child processes can write it too."""

    def __init__(self, folder, queue, ending):
        self.path, self.queue, self.ending = folder / queue, queue, ending
        self.path.touch()

    def note(self, word):
        with self.path.open("a") as log:
            log.write(word + "\n")

    def log(self):
        return self.path.read_text().split()

    def finish(self):
        if self.ending == "exit":
            sys.exit(0)
        if self.ending != "return":
            raise RuntimeError(self.ending)
        self.note("end")

    def plain(self, job):
        self.note("begin")
        if self.ending in INTERRUPTIONS:
            job.cancelled.wait(PATIENCE_S)
        self.finish()

    async def coroutine(self, job):
        self.note("begin")
        await asyncio.sleep(PATIENCE_S if self.ending in INTERRUPTIONS else 0)
        self.finish()

    def generator(self, job):
        yield self.plain(job)

    async def async_generator(self, job):
        yield await self.coroutine(job)


def decorated(function):
    @functools.wraps(function)
    def wrapper(*arguments):
        return function(*arguments)

    return wrapper


def plain_function(cell):
    def handler(job):
        cell.plain(job)

    return handler


def async_function(cell):
    async def handler(job):
        await cell.coroutine(job)

    return handler


def forgets_await(cell):
    async def handler(job):
        return cell.coroutine(job)

    return handler


def plain_object(cell):
    return type("Handler", (), {"__call__": lambda self, job: cell.plain(job)})()


def async_object(cell):
    class Handler:
        async def __call__(self, job):
            await cell.coroutine(job)

    return Handler()


HANDLERS = {
    "def": plain_function,
    "async": async_function,
    "decorated": lambda cell: decorated(cell.plain),
    "decorated-async": lambda cell: decorated(cell.coroutine),
    "lambda-async": lambda cell: lambda job: cell.coroutine(job),  # noqa: PLW0108
    "forgets-await": forgets_await,
    "method": lambda cell: cell.plain,
    "async-method": lambda cell: cell.coroutine,
    "partial": lambda cell: functools.partial(Cell.plain, cell),
    "async-partial": lambda cell: functools.partial(Cell.coroutine, cell),
    "object": plain_object,
    "async-object": async_object,
    "generator": lambda cell: decorated(cell.generator),
    "async-generator": lambda cell: decorated(cell.async_generator),
}
INTERRUPTIONS = ("timeout", "lost", "stop")
ENDINGS = ("return", "exception", "exit", *INTERRUPTIONS)
MIDDLEWARE = ("", "d", "a", "w", "da", "ad", "dad")  # def, async, wrapped async; outermost first


def middleware(cells, forms):
    @contextlib.contextmanager
    def around(job):
        cell = cells[job.queue]
        cell.note("enter")
        try:
            yield
        except BaseException:
            cell.note("raised")
            raise
        cell.note("leave")

    def plain(job, run):
        with around(job):
            return run()

    async def coroutine(job, run):
        with around(job):
            return await run()

    return [in_form(form, plain, coroutine) for form in forms]


def in_form(form, plain, coroutine):
    return {"d": plain, "a": coroutine, "w": decorated(coroutine)}[form]


def catches(form):
    def plain(job, run):
        with contextlib.suppress(BaseException):
            run()

    async def coroutine(job, run):
        with contextlib.suppress(BaseException):
            await run()

    return in_form(form, plain, coroutine)


def does(form, action):
    """A middleware that never calls run(), or a handler."""

    async def coroutine(job, run=None):
        return action()

    return in_form(form, lambda job, run=None: action(), coroutine)


def throw(error):
    raise error


# What a step does, and the job's state if that is a middleware and if it is the handler.
ACTIONS = (
    (lambda: None, "delayed", None),
    (lambda: throw(KeyError()), "delayed", None),
    (Skip, None, None),
    (lambda: Skip, None, None),
    (lambda: throw(Skip()), None, None),
    (lambda: throw(Snooze(delay=60)), "delayed", "delayed"),
    (Retry, "delayed", "delayed"),
    (lambda: Bury, "buried", "buried"),
)


def expected_log(form, layers, ending):
    body = [] if "generator" in form else ["begin", "end"] if ending == "return" else ["begin"]
    return ["enter"] * layers + body + ["leave" if "end" in body else "raised"] * layers


class TableTest(NodeTest):
    def prepare(self, hf, forms, ending, run=0, **options):
        cells = {}
        worker = Worker(hf, middleware=middleware(cells, forms), max_attempts=1, **options)
        for form, make in HANDLERS.items():
            queue = f"{self.queue}.{ending}{run}.{forms}.{form}"
            cell = cells[queue] = Cell(self.folder, queue, ending)
            cell.form = form
            worker.job(queue)(make(cell))
        futures = [hf.submit(queue, 0) for queue in cells]
        return worker, dict(zip((future.result() for future in futures), cells.values()))

    def judge(self, hf, cells, forms):
        for cell in cells.values():
            with self.subTest(cell.queue):
                self.assertEqual(cell.log(), expected_log(cell.form, len(forms), cell.ending))
                counts = hf.get_queue(cell.queue).counts
                kept = counts.ready + counts.delayed + counts.reserved + counts.buried
                self.assertEqual(kept, 0 if "end" in cell.log() else 1)

    def run_row(self, forms, ending, processes):
        """On a busy machine, a timeout may end before its handler has begun."""
        for run, timeout in enumerate((1.5, 5, 15)):
            if cells := self.try_row(forms, ending, processes, run, timeout):
                return cells
        raise AssertionError(f"{ending}: some handlers never began")

    def try_row(self, forms, ending, processes, run, timeout):
        options = {
            "timeout": {"timeout": timeout},
            "lost": {"lease": 4},
            "stop": {"stop_timeout": 0},
        }
        hf = self.node.client()
        worker, cells = self.prepare(
            hf,
            forms,
            ending,
            run,
            concurrency=len(HANDLERS),
            processes=processes,
            **options.get(ending, {}),
        )
        running = {id: cell for id, cell in cells.items() if "generator" not in cell.form}

        def have_begun():
            return all("begin" in cell.log() for cell in running.values())

        def have_ended():
            return sum(worker.status().counts.values()) == len(cells)

        with worker:
            wait_until(lambda: have_begun() or have_ended(), ending)
            if not have_begun():
                return None
            if ending == "lost":
                for id, cell in running.items():
                    hf.pause_queue(cell.queue)
                    lease = hf.call("Peek", job_id=id).job.lease
                    hf.call("Release", leases=[lease], mode=1)
            if ending != "stop":
                wait_until(have_ended, ending)
            else:
                wait_until(lambda: worker.status().counts["buried"] == len(cells) - len(running))
        return cells

    def test_on_threads(self):
        for forms in MIDDLEWARE:
            with concurrent.futures.ThreadPoolExecutor(len(ENDINGS)) as pool:
                rows = list(
                    pool.map(functools.partial(self.run_row, forms, processes=False), ENDINGS)
                )
            for cells in rows:
                self.judge(self.hf, cells, forms)

    def test_in_processes(self):
        for forms, ending in zip(("ad", "da", "", "w", "d", "a"), ENDINGS):
            self.judge(self.hf, self.run_row(forms, ending, processes=True), forms)

    def test_in_the_fake(self):
        for forms, ending in itertools.product(MIDDLEWARE, ("return", "exception", "exit")):
            for on_loop in (False, True):
                fake = FakeHoldfast()
                self.queue = f"fake-{on_loop}"
                worker, cells = self.prepare(fake, forms, ending)
                if on_loop:
                    asyncio.run(fake.drain_async(worker, retry=True))
                else:
                    fake.drain(worker, retry=True)
                self.judge(fake, cells, forms)


class SkipTest(NodeTest):
    def test_a_job_is_deleted_only_after_its_handler_or_a_skip(self):
        for (action, *states), outer, form, is_handler in itertools.product(
            ACTIONS, "daw", "daw", (False, True)
        ):
            fake = FakeHoldfast()
            inner = [] if is_handler else [does(form, action)]
            worker = Worker(fake, middleware=[catches(outer), *inner], backoff=60)
            worker.job("q")(does(form, action if is_handler else self.fail))
            fake.enqueue("q", 0)
            with self.subTest(line=ACTIONS.index((action, *states)), forms=outer + form):
                fake.drain(worker, retry=True)
                self.assertEqual(
                    [job.state for job in fake.jobs("q")] or [None], [states[is_handler]]
                )

    def test_each_form_of_handler_behind_a_middleware_that_does_not_call_run(self):
        for form, processes in (("d", False), ("a", False), ("w", True)):
            cells = {}

            def gate(job, run):
                return Skip() if job.data == "skip" else None

            async def async_gate(job, run):
                if job.data == "skip":
                    raise Skip

            step = in_form(form, gate, async_gate)
            with contextlib.closing(
                Worker(
                    self.hf, middleware=[step], max_attempts=1, processes=processes, concurrency=2
                )
            ) as worker:
                for name, make in HANDLERS.items():
                    cell = Cell(self.folder, f"{self.queue}.{form}.{name}", "return")
                    worker.job(cell.queue)(make(cell))
                    cells[self.hf.enqueue_many(cell.queue, ["forget", "skip"])[0]] = cell
                worker.start()
                for job_id, cell in cells.items():
                    self.assertRegex(self.failure(job_id).message, r"gate' .* run\(\).*Skip\(\)")
                    wait_until(lambda c=cell: self.hf.get_queue(c.queue).counts.total_deleted == 1)
                    self.assertEqual(cell.log(), [])

    def test_a_middleware_cannot_forgive_a_handler_that_was_cut_short(self):
        def stops(job):
            job.cancelled.wait(PATIENCE_S)
            raise InterruptedError

        async def sleeps(job):
            await asyncio.sleep(PATIENCE_S)

        async def impatient(job, run):
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(run(), 0.01)

        for step, handler, timeout in (
            (catches("d"), stops, 0.1),
            (catches("a"), stops, 0.1),
            (catches("d"), sleeps, 0.1),
            (impatient, sleeps, 0),
        ):
            self.queue += "x"
            job_id = self.hf.enqueue(self.queue, 0)
            self.work(handler, middleware=[step], timeout=timeout, max_attempts=1)
            self.assertEqual(
                self.failure(job_id).type, "JobTimeout" if timeout else "CancelledError"
            )

    def test_a_middleware_may_run_the_handler_again(self):
        def twice(job, run):
            with contextlib.suppress(Retry):
                run()
            run()

        results = [None, Retry()]
        self.hf.enqueue(self.queue, 0)
        self.work(lambda job: results.pop(), middleware=[twice])
        wait_until(lambda: self.kinds() == ["done"])


class LazyWorkTest(NodeTest):
    def test_generators_are_refused_by_name(self):
        cell = Cell(self.folder, "q", "return")
        for function in (cell.generator, functools.partial(cell.async_generator)):
            with self.assertRaisesRegex(TypeError, "generator' is a generator"):
                self.worker().job("q")(function)
            with self.assertRaisesRegex(TypeError, "middleware"):
                self.worker(middleware=[function])

    def test_a_middleware_cannot_hide_that_the_handler_never_ran(self):
        def swallows(job, run):
            with contextlib.suppress(Exception):
                run()

        async def forgets_await(job, run):
            run()

        cell = Cell(self.folder, "q", "return")

        @functools.wraps(cell.coroutine)
        def drops(job):
            cell.coroutine(job)

        @functools.wraps(cell.coroutine)
        async def drops_async(job):
            cell.coroutine(job)

        async def takes_any(*arguments):
            pass

        for step, handler, message in (
            (swallows, decorated(cell.generator), "yield"),
            (swallows, contextlib.contextmanager(cell.generator), "yield"),
            (swallows, lambda job: map(print, "never"), "map"),
            (swallows, decorated, "parentheses"),
            (swallows, drops, "Cell.coroutine never ran"),
            (swallows, drops_async, "Cell.coroutine never ran"),
            (swallows, lambda job: cell.coroutine(job) and None, "Cell.coroutine never ran"),
            (swallows, lambda job: takes_any(job) and None, "takes_any never ran"),
            (forgets_await, cell.plain, "await run()"),
        ):
            self.queue += "x"
            with warnings.catch_warnings():
                warnings.simplefilter("ignore")
                job_id = self.hf.enqueue(self.queue, 0)
                self.work(handler, middleware=[step], max_attempts=1)
                self.assertIn(message, self.failure(job_id).message)

    def test_a_decorator_may_run_the_coroutine_itself(self):
        cell = Cell(self.folder, "q", "return")
        self.hf.enqueue(self.queue, 0)
        self.work(functools.wraps(cell.coroutine)(lambda job: asyncio.run(cell.coroutine(job))))
        wait_until(lambda: self.kinds() == ["done"])
        self.assertEqual(cell.log(), ["begin", "end"])

    def test_a_future_that_the_handler_returns_decides_the_job(self):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            job_id = self.hf.enqueue(self.queue, 0)
            self.work(lambda job: pool.submit(lambda: 1 / job.data))
            self.assertEqual(self.failure(job_id).type, "ZeroDivisionError")

    def test_a_def_middleware_that_awaits_run_gets_the_result_and_a_warning(self):
        def limited(job, run):
            return asyncio.wait_for(run(), PATIENCE_S)

        self.hf.enqueue(self.queue, 0)
        with self.assertLogs("holdfast_queue", "WARNING") as logs:
            self.work(does("a", lambda: 42), middleware=[limited])
            wait_until(lambda: self.kinds() == ["done"])
        self.assertRegex("".join(logs.output), "'limited'.*async def")

    def test_context_variables_cross_threads_and_the_loop(self):
        def plain(job, run):
            TENANT.set("a")
            result = run()

            async def later():  # Middleware that was written for coroutines still works.
                await result

            return later()

        async def coroutine(job, run):
            TENANT.set(TENANT.get() + "b")
            await run()

        seen = []
        self.hf.enqueue(self.queue, 0)
        self.work(lambda job: seen.append(TENANT.get()), middleware=[plain, coroutine])
        wait_until(lambda: self.kinds() == ["done"])
        self.assertEqual(seen, ["ab"])

    def test_a_cancelled_middleware_waits_for_the_thread_of_its_handler(self):
        async def impatient(job, run):
            await asyncio.wait_for(run(), 0.01)

        def handler(job):
            time.sleep(0.2)
            raise KeyError("the handler's own end")

        job_id = self.hf.enqueue(self.queue, 0)
        self.work(handler, middleware=[impatient])
        self.assertEqual(self.failure(job_id).type, "KeyError")


if __name__ == "__main__":
    main()
