"""main.py sets the variables."""

import os

from psycopg.conninfo import conninfo_to_dict


def backend(**options):
    return {"BACKEND": "holdfast_queue.django.HoldfastBackend", "QUEUES": ["default", "own"],
            "OPTIONS": {"ENDPOINTS": os.environ["HOLDFAST_ENDPOINT"],
                        "MODULES": ["shop.state", "shop.values"], **options}}


_database = conninfo_to_dict(os.environ["DATABASE_URL"])
DATABASES = {
    "default": {"ENGINE": "django.db.backends.postgresql", "NAME": _database.pop("dbname"),
                "OPTIONS": _database, "CONN_MAX_AGE": None},
    "lite": {"ENGINE": "django.db.backends.sqlite3", "NAME": os.environ["SQLITE_FILE"]},
}
DATABASES["manual"] = {**DATABASES["default"], "AUTOCOMMIT": False}
INSTALLED_APPS = ["holdfast_queue.django", "shop"]
TIME_ZONE = "Asia/Tokyo"
FORCE_SCRIPT_NAME = "/shop"
TASKS = {
    "default": backend(),
    "patient": backend(QUEUE_PREFIX="patient.", MAX_ATTEMPTS=" 3\n", TOKEN=None, TIMEOUT="60.5",
                       MIDDLEWARE=["shop.tasks.announce"]),
    "direct": backend(QUEUE_PREFIX="direct.", MAX_ATTEMPTS=2, MIDDLEWARE=["shop.tasks.announce"]),
    "outbox": backend(QUEUE_PREFIX="outbox.", MAX_ATTEMPTS=2, MIDDLEWARE=["shop.tasks.announce"],
                      OUTBOX_DATABASE="default"),
    "brief": backend(QUEUE_PREFIX="brief.", OUTBOX_DATABASE="default", KEEP_RESULTS=0),
    "wrapped": backend(QUEUE_PREFIX="wrapped.", MIDDLEWARE=["shop.tasks.in_french_transaction"]),
    "committing": backend(QUEUE_PREFIX="committing.", MIDDLEWARE=["shop.state.commit_by_hand"]),
    "async": backend(QUEUE_PREFIX="async.", MIDDLEWARE=["shop.tasks.pass_on"]),
}
