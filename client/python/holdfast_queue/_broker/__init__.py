"""The cluster's side of the Celery transport. It imports neither Celery nor kombu."""
