"""Each tenant's jobs run in order, and no tenant delays another."""

from holdfast_queue import Client, Retry, Worker

hf = Client("127.0.0.1:7400")
worker = Worker(hf)

hf.update_queue("webhooks", group_ordered=True)  # one job of a group at a time, even after failures
hf.enqueue("webhooks", {"status": 429}, group="tenant-7")
hf.enqueue_many("webhooks", [{"status": 200}, {"status": 204}], group="tenant-42")


@worker.job("webhooks")
def deliver(job):
    if job.data["status"] == 429:
        raise Retry("too many requests", hold_group="30s")  # the other tenants go on
    print(job.group, job.data["status"])


worker.run()

for group in hf.list_groups("webhooks", only_waiting=True):
    print(group.name, "waits:", group.wait, group.holding_job_id)
