from holdfast_queue import Bury, Client, Worker

hf = Client("127.0.0.1:7400")
hf.enqueue_many("index", [{"title": "Emma"}, {}, {"title": "Ulysses"}])

worker = Worker(hf)


@worker.jobs("index", max_jobs=100, max_wait="1s")
def index(jobs):
    titles = []
    for job in jobs:
        if "title" in job.data:
            titles.append(job.data["title"])
        else:
            job.log(f"the fields are {list(job.data)}")
            job.fail(Bury("it has no title"))
    print("indexed", titles)


worker.run()
