"""RQ's part of the backlog trial: `python3 -m backlog work` runs a worker, and any other argument one step. See ../DESIGN.md."""
import os
import sys
import time
from datetime import timedelta

from redis import Redis
from rq import Queue, SimpleWorker, Worker, get_current_job, suspension

JOBS = int(os.environ['JOBS'])
PAYLOAD = 'x' * int(os.environ['PAYLOAD_BYTES'])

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
    worker = SimpleWorker if 'IS_ON_DISK' in os.environ else Worker  # a fork for each of so many jobs takes hours
    worker([children, queue], connection=redis).work(with_scheduler=True, logging_level='CRITICAL')


def fill():
    for number in range(JOBS):
        if number == JOBS // 2:
            print('kill the leader', flush=True)
        queue.enqueue_in(timedelta(seconds=1), 'backlog.perform', number, PAYLOAD)


def retry():
    failed = queue.failed_job_registry
    while failed.count < JOBS // 10:
        time.sleep(0.1)
    open('repaired', 'w').close()
    for job in failed.get_job_ids():
        failed.requeue(job)


if __name__ == '__main__':
    steps = {'work': work, 'fill': fill, 'retry': retry}
    steps |= {'pause': lambda: suspension.suspend(redis), 'resume': lambda: suspension.resume(redis)}
    steps[sys.argv[1]]()
