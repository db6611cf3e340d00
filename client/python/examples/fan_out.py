from holdfast_queue import Client, FollowUp, Worker

hf = Client("127.0.0.1:7400")
with hf.batch("rows", on_end=FollowUp("summaries")) as batch:
    batch.add_many({"row": n} for n in range(500))
worker = Worker(hf)
worker.job("rows")(lambda job: print("row", job.data["row"]))


@worker.job("summaries")
def summarize(job):
    print(f"{job.ended_batch.done} of {job.ended_batch.total} rows are done")


worker.run()
