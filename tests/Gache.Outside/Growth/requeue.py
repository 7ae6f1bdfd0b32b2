"""Puts a job back into its queue, as Celery does when a worker stops or a job's visibility timeout ends."""
from jobs import app

with app.connection() as connection:
    queue = connection.SimpleQueue('returned')
    queue.put('job')
    queue.get(timeout=30).requeue()
    job = queue.get(timeout=30)
    job.ack()
    print(job.payload)
