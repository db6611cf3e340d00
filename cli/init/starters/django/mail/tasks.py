try:
    from django.tasks import task
except ImportError:  # before Django 6
    from django_tasks import task


@task
def send(to: str) -> str:
    print("to", to, flush=True)
    return f"sent to {to}"
