from holdfast_queue import Client, FollowUp, Item, Worker

hf = Client("127.0.0.1:7400")
hf.enqueue("albums", {"photos": 20}, dedup_key="holiday")
worker = Worker(hf)
worker.job("photos")(lambda job: print("resized", job.data))
worker.job("covers")(lambda job: print("cover of", job.ended_batch.done, "photos"))


@worker.job("albums")
def split(job):
    name = f"album-{job.id}"  # the same in every attempt
    batch = hf.batch("photos", name, on_success=FollowUp("covers"), keep="14d")
    if not batch.open():
        return  # An earlier attempt has added all jobs.
    photos = [Item(n, dedup_key=f"{name}-{n}") for n in range(job.data["photos"])]
    batch.add_many(photos, dedup_window="14d")
    batch.close()


worker.run()
