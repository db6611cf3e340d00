"""main.py sets the variables."""

import os

from psycopg.conninfo import conninfo_to_dict


def backend(**options):
    return {"BACKEND": "holdfast_queue.django.HoldfastBackend", "QUEUES": ["default", "own"],
            "OPTIONS": {"ENDPOINTS": os.environ["HOLDFAST_ENDPOINT"], **options}}


_database = conninfo_to_dict(os.environ["DATABASE_URL"])
DATABASES = {
    "default": {"ENGINE": "django.db.backends.postgresql", "NAME": _database.pop("dbname"),
                "OPTIONS": _database, "CONN_MAX_AGE": None, "CONN_HEALTH_CHECKS": True},
}
INSTALLED_APPS = ["holdfast_queue.django", "shop"]
TIME_ZONE = "Asia/Tokyo"
TASKS = {
    "default": backend(),
    "patient": backend(QUEUE_PREFIX="patient.", MAX_ATTEMPTS=" 3\n", TOKEN=None, TIMEOUT="60.5",
                       MIDDLEWARE=["shop.tasks.announce"]),
    "outbox": backend(QUEUE_PREFIX="outbox.", OUTBOX_DATABASE="default"),
}
