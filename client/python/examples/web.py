"""A FastAPI application with its own worker: uvicorn web:app"""

from contextlib import asynccontextmanager

from fastapi import FastAPI
from pydantic import BaseModel

from holdfast_queue import AsyncClient, Job, Worker

hf = AsyncClient.from_environment()


class Mail(BaseModel):
    to: str


async def send(job: Job[Mail]) -> None:
    print("to", job.data.to)


@asynccontextmanager
async def lifespan(app: FastAPI):
    worker = Worker(hf)
    worker.job("mail")(send)
    async with worker:
        yield


app = FastAPI(lifespan=lifespan)


@app.post("/mail")
async def add_mail(mail: Mail) -> str:
    return str(await hf.enqueue("mail", mail))
