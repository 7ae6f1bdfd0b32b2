"""Celery's part of the trial: `celery worker` runs the workers, and `python3` the producer. ../DESIGN.md describes what the test expects."""
import ast
import itertools
import os
import socket
import time

from celery import Celery

journal = os.open('journal', os.O_WRONLY | os.O_APPEND | os.O_CREAT)
addresses = os.environ['ADDRESSES'].split(',')
password = os.environ['PASSWORD']

app = Celery('jobs')
if len(addresses) == 1:
    app.conf.broker_url = app.conf.result_backend = f'redis://:{password}@{addresses[0]}/0'
else:
    app.conf.broker_url = app.conf.result_backend = ';'.join(f'sentinel://:{password}@{address}/0' for address in addresses)
    sentinel = {'master_name': 'queues', 'sentinel_kwargs': {'password': password, 'socket_timeout': 1}}
    keepalive = {socket.TCP_KEEPIDLE: 1, socket.TCP_KEEPINTVL: 1, socket.TCP_USER_TIMEOUT: 2000}
    app.conf.broker_transport_options = {**sentinel, 'socket_timeout': 2, 'socket_keepalive': True, 'socket_keepalive_options': keepalive}
    app.conf.result_backend_transport_options = sentinel
    app.conf.redis_socket_timeout = 1
app.conf.broker_transport_options.update(ast.literal_eval(os.environ.get('BROKER_OPTIONS', '{}')))


def note(event, number):
    os.write(journal, f'{event} {number} {time.time_ns() // 1_000_000}\n'.encode())


@app.task(name='trial', bind=True)
def trial(task, number):
    if number % 10 == 3 and task.request.retries == 0:
        note('failed', number)
        raise task.retry(countdown=1)
    note('done', number)
    return number


def produce():
    for number in itertools.takewhile(lambda _: not os.path.exists('finish'), itertools.count()):
        try:
            note('sent', number)
            trial.apply_async([number], countdown=1 if number % 10 == 7 else None)
            note('acknowledged', number)
        except Exception as error:
            print(f'job {number}: {error!r}', flush=True)
        time.sleep(int(os.environ['PAUSE_MS']) / 1000)
        while os.path.exists('wait'):
            time.sleep(0.01)
    note('finished', 0)


if __name__ == '__main__':
    produce()
