"""Moves one tenant's jobs to another queue."""

from holdfast_queue import Client

hf = Client("127.0.0.1:7400")
hf.enqueue_many("mail", [{"to": "anna"}, {"to": "ben"}], group="tenant-7")
hf.enqueue("mail", {"to": "carla"}, group="tenant-42")

task = hf.move_jobs("mail", "mail.slow", "ready", group="tenant-7")
print("moved", hf.wait_for_task(task, timeout="5m").changed, "jobs")
