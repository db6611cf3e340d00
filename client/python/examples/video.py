from holdfast_queue import Client, Job, Worker

hf = Client("127.0.0.1:7400")
worker = Worker(hf)
worker.job("transcode")(lambda job: "{}-{}.mp4".format(*job.data))
worker.job("publish")(lambda job: print("published", *job.data))


def sizes_of(name: str) -> list[int]:
    return [480, 1080]


@worker.job("video")
async def video(job: Job) -> object:
    sizes = await job.step("probe", lambda: sizes_of(job.data))
    files = await job.map("transcode", [[job.data, size] for size in sizes])
    return await job.call("publish", files)


hf.enqueue("video", "cats")
worker.run()
