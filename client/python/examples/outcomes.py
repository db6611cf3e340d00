"""What a handler can make of its job, and how a long one notices that it should stop."""

from holdfast_queue import Bury, Client, Retry, Snooze, Worker

hf = Client("127.0.0.1:7400")
worker = Worker(hf)


@worker.job("reports")
def report(job):
    if job.data["kind"] == "unknown":
        raise Bury("nobody can make this report")  # set aside, no more attempts
    if job.data["kind"] == "early":
        raise Snooze("10m")  # back for 10 minutes, no failure
    if job.data["kind"] == "busy":
        raise Retry("the printer is busy", delay=30)  # a failure, again in 30 s
    for page in range(job.data["pages"]):
        if job.cancelled.is_set():  # a timeout, a lost lease, or the worker stops
            return  # not done: the job runs again
        print("page", page)


worker.run()
