"""An agent's loop: a model picks a tool, asks a person, or gives its answer."""

from typing import Any

from holdfast_queue import Job, Worker


def register(worker: Worker, services: Any) -> None:
    @worker.job("agents")
    async def agent(job: Job) -> str:
        notes = [job.data]
        for turn in range(50):
            action, text = await job.step(f"think-{turn}", lambda: services.think(*notes))
            if action == "answer":
                return text
            if action == "ask":
                job.progress(text=text)
                notes.append(await job.receive("reply"))
            else:
                notes.append(await job.call("tools", text, name=f"tool-{turn}"))
        return "gave up"

    @worker.job("tools")
    def tool(job: Job) -> str:
        return services.search(job.data)
