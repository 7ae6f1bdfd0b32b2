"""RQ's part of the backlog trial: `python3 -m backlog work` runs a worker, and any other argument one step. See ../DESIGN.md."""
import itertools
import os
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

from redis import Redis
from rq import Queue, SimpleWorker, Worker, get_current_job, suspension

JOBS = int(os.environ['JOBS'])
IS_ON_DISK = 'IS_ON_DISK' in os.environ
PAYLOAD_BYTES = int(os.environ['PAYLOAD_BYTES'])
PAYLOAD = random.Random(0).randbytes(PAYLOAD_BYTES) if IS_ON_DISK else 'x' * PAYLOAD_BYTES  # RQ compresses its jobs
BATCH = 500

journal = os.open('journal', os.O_WRONLY | os.O_APPEND | os.O_CREAT)
redis = Redis.from_url(os.environ['URL'])
queue = Queue(connection=redis)
children = Queue('children', connection=redis)  # with two queues, a worker starts a job without a move


def perform(number, payload):
    assert payload == PAYLOAD, f'job {number} is damaged'
    job = get_current_job()
    job.meta['progress'] = 50
    job.save_meta()
    if os.path.exists('hold'):
        os.write(journal, f'held {number} 0\n'.encode())
    while os.path.exists('hold'):
        time.sleep(0.1)
    fails = number % 10 == 3 and not os.path.exists('repaired')
    if fails:
        note('failed', number)
        raise RuntimeError('not repaired yet')
    if number % 20 == 7:
        children.enqueue('backlog.note', 'done', number)
    else:
        note('done', number)


def note(event, number):
    os.write(journal, f'{event} {number} {time.time_ns() // 1_000_000}\n'.encode())


def work():
    worker = SimpleWorker if IS_ON_DISK else Worker  # a fork for each of so many jobs takes hours
    worker([children, queue], connection=redis).work(with_scheduler=True, logging_level='CRITICAL')


def enqueue(numbers):
    if IS_ON_DISK:
        for batch in itertools.batched(numbers, BATCH):
            queue.enqueue_many([Queue.prepare_data('backlog.perform', (number, PAYLOAD)) for number in batch])
    else:
        for number in numbers:
            queue.enqueue_in(timedelta(seconds=1), 'backlog.perform', number, PAYLOAD)


def fill():
    enqueue(range(JOBS // 2))
    print('kill the leader', flush=True)
    enqueue(range(JOBS // 2, JOBS))


def retry():
    failed = queue.failed_job_registry
    while failed.count < JOBS // 10:
        time.sleep(0.1)
    open('repaired', 'w').close()
    with ThreadPoolExecutor(16 if IS_ON_DISK else 1) as callers:
        list(callers.map(failed.requeue, failed.get_job_ids()))


if __name__ == '__main__':
    steps = {'work': work, 'fill': fill, 'retry': retry}
    steps |= {'pause': lambda: suspension.suspend(redis), 'resume': lambda: suspension.resume(redis)}
    steps[sys.argv[1]]()
