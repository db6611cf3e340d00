"""The app, which has the worker's command and the table of receipts."""

from django.apps import AppConfig


class HoldfastConfig(AppConfig):
    name = "holdfast_queue.django"
    label = "holdfast"
