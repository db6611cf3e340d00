"""A FastAPI application with SQLAlchemy and its own worker: uvicorn web:app"""

from contextlib import asynccontextmanager

from fastapi import FastAPI
from sqlalchemy import text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from holdfast_queue import AsyncClient, Job, Worker

hf = AsyncClient.from_environment()
engine = create_async_engine("sqlite+aiosqlite:///users.db")
Session = async_sessionmaker(engine)


async def send(job: Job[str]) -> None:
    print("to", job.data)


@asynccontextmanager
async def lifespan(app: FastAPI):
    async with engine.begin() as connection:
        await connection.execute(text("CREATE TABLE IF NOT EXISTS users (name TEXT)"))
    worker = Worker(hf)
    worker.job("mail")(send)
    async with worker:
        yield
    await engine.dispose()


app = FastAPI(lifespan=lifespan)


@app.post("/users/{name}")
async def sign_up(name: str) -> str:
    async with Session.begin() as session:  # commits at the end
        await session.execute(text("INSERT INTO users VALUES (:name)"), {"name": name})
        return str(await hf.enqueue("mail", name, session=session))
