"""Celery's part of the backlog trial: `celery worker` runs a worker, and `python3 -m backlog STEP` one step. See ../DESIGN.md."""
import multiprocessing
import os
import sys
import threading
import time

from celery import Celery, chord

JOBS = int(os.environ['JOBS'])
WORKERS = int(os.environ['WORKERS'])
PRODUCERS = 4
PAYLOAD = 'x' * int(os.environ['PAYLOAD_BYTES'])

journal = os.open('journal', os.O_WRONLY | os.O_APPEND | os.O_CREAT)
app = Celery('backlog', broker=os.environ['URL'], backend=os.environ['URL'])

# Without a second thread, SIGTERM aborts the job of a solo worker, and Celery loses it on Redis, too.
threading.Thread(target=threading.Event().wait, daemon=True).start()


def note(event, number):
    os.write(journal, f'{event} {number} {time.time_ns() // 1_000_000}\n'.encode())


@app.task(name='backlog', bind=True, acks_late=True, ignore_result=True)
def perform(task, number, payload):
    assert payload == PAYLOAD, f'job {number} is damaged'
    if os.path.exists('hold'):
        note('held', number)
    while os.path.exists('hold'):
        time.sleep(0.1)
    fails = number % 10 == 3 and not task.request.retries
    if fails:
        note('failed', number)
        raise task.retry(countdown=1)
    if number % 20 == 7:  # a chord finishes this job
        chord(part.s(n) for n in range(3))(finish.s(number))
    else:
        note('done', number)


@app.task(name='part')
def part(n):
    return n


@app.task(name='finish')
def finish(parts, number):
    assert parts == [0, 1, 2], parts
    note('done', number)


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
