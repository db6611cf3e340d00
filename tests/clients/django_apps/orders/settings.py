"""mariadb_chaos.py sets the variables."""

import os

import pymysql

pymysql.install_as_MySQLdb()

INSTALLED_APPS = ["holdfast_queue.django", "orders"]
DATABASES = {"default": {"ENGINE": "django.db.backends.mysql", "NAME": "shop", "USER": "test",
                         "HOST": "127.0.0.1", "PORT": os.environ["MARIADB_PORT"],
                         "CONN_MAX_AGE": None}}
# The timeout is shorter than an outage, so that enqueues fail.
TASKS = {"default": {"BACKEND": "holdfast_queue.django.HoldfastBackend",
                     "OPTIONS": {"ENDPOINTS": os.environ["HOLDFAST_ENDPOINT"], "TIMEOUT": 4}}}
