"""A recurring job, a rate limit and a unique job."""

from holdfast_queue import Client, RateLimit

hf = Client("127.0.0.1:7400")

# Every night at three, with one job per tick however many processes run this line.
hf.put_schedule("backups", "nightly", {}, cron="0 3 * * *", time_zone="Europe/Berlin")
# At most 500 jobs an hour, across all workers.
hf.update_queue("sync", max_rate=RateLimit(500, period="1h", burst=20))
# No second job for this user until the first one is done.
hf.enqueue("sync", {"user": 17}, dedup_key="user-17", dedup_scope="done")
