"""The table holdfast_receipt leads from a result's id to its job. Only OUTBOX_DATABASE uses it."""

from django.db import models


class Receipt(models.Model):
    """Commits together with a task's row in the outbox. The worker fills in the rest."""

    token = models.CharField(max_length=32, primary_key=True)
    body = models.BinaryField()
    job_id = models.BigIntegerField(null=True)
    expires_at = models.DateTimeField(null=True, db_index=True)
