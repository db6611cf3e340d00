"""A recurring job, a rate limit, unique jobs and a codec."""

from datetime import date
from decimal import Decimal

from holdfast_queue import Client, Item, RateLimit, TypedJson

hf = Client("127.0.0.1:7400")

# Every night at three, with one job per tick however many processes run this line.
hf.put_schedule("backups", "nightly", {}, cron="0 3 * * *", time_zone="Europe/Berlin")
# At most 500 jobs an hour, across all workers.
hf.update_queue("sync", max_rate=RateLimit(500, period="1h", burst=20))
# No second job for this user until the first one is done.
hf.enqueue("sync", {"user": 17}, dedup_key="user-17", dedup_scope="done")

mails = [Item({"user": user}, dedup_key=f"welcome-{user}") for user in (17, 18)]
results = hf.enqueue_many_with_results("welcome", mails, delay="1h")
print(sum(result.duplicate for result in results), "were already there")

typed = Client("127.0.0.1:7400", codec=TypedJson())
typed.enqueue("bills", {"due": date(2027, 1, 5), "amount": Decimal("9.90")})
