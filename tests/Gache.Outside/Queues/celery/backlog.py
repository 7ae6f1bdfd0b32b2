"""Celery's part of the backlog trial: `celery worker` runs a worker, and `python3 -m backlog STEP` one step. See ../DESIGN.md."""
import multiprocessing
import os
import sys
import time

from celery import Celery

JOBS = int(os.environ['JOBS'])
WORKERS = int(os.environ['WORKERS'])
FAILURES = os.environ['FAILURES'] == 'yes'
PRODUCERS = 4
PAYLOAD = 'x' * 1000

journal = os.open('journal', os.O_WRONLY | os.O_APPEND | os.O_CREAT)
app = Celery('backlog', broker=f'redis://{os.environ["ADDRESS"]}/0')


@app.task(name='backlog', bind=True)
def perform(task, number, payload):
    assert payload == PAYLOAD, f'job {number} is damaged'
    fails = FAILURES and number % 10 == 3 and task.request.retries == 0
    os.write(journal, f'{"failed" if fails else "done"} {number} {time.time_ns() // 1_000_000}\n'.encode())
    if fails:
        raise task.retry(countdown=1)


def send(number, queue):
    perform.apply_async([number, PAYLOAD], countdown=1, queue=queue, argsrepr=str(number))


def schedule(numbers, queue):
    with multiprocessing.Pool(PRODUCERS) as producers:
        producers.starmap(send, ((number, queue) for number in numbers))


def tell_workers(command):
    replies = command('celery', reply=True, limit=WORKERS, timeout=60)
    assert len(replies) == WORKERS, replies


def pause():
    while len(app.control.ping(limit=WORKERS)) < WORKERS:
        pass
    tell_workers(app.control.cancel_consumer)
    time.sleep(2)  # a worker's last BRPOP still waits for a second


def fill():
    schedule(range(JOBS // 2), 'celery')
    print('kill the leader', flush=True)
    schedule(range(JOBS // 2, JOBS), 'celery')


def resume():
    tell_workers(app.control.add_consumer)


def clean():
    schedule(range(JOBS, 2 * JOBS), 'unwanted')
    app.select_queues(['unwanted'])
    print('kill the leader', flush=True)
    purged = [app.control.purge(), app.control.purge()]
    assert purged == [JOBS, 0], purged


if __name__ == '__main__':
    {'pause': pause, 'fill': fill, 'resume': resume, 'clean': clean}[sys.argv[1]]()
