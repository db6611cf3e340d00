from holdfast_queue import Client, RetryPolicy, Worker

hf = Client("127.0.0.1:7400")
hf.update_queue("sms", dead_letter_queue="sms.dead", retry_policy=RetryPolicy(max_attempts=1))
hf.enqueue("sms", {"to": "anna"})
worker = Worker(hf)


@worker.job("sms")
def send(job):
    raise ConnectionError("the gateway is down")


worker.run()

for letter in hf.list_jobs("sms.dead", "ready"):
    print("from", letter.origin.queue, "after:", letter.failure_records[-1].message)
