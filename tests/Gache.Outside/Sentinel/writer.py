"""Adds the numbers 0, 1, 2 and so on to a set, with redis-py. DESIGN.md describes what the test expects."""
import itertools
import os
import sys
import time

from redis import Redis, RedisError, Sentinel

journal = open('journal', 'a', buffering=1)
addresses = [(host, int(port)) for host, port in (address.split(':') for address in os.environ['ADDRESSES'].split(','))]
password = os.environ['PASSWORD']
timeout = int(os.environ['TIMEOUT'])

if len(addresses) == 1:
    client = Redis(*addresses[0], password=password)
else:
    sentinel = Sentinel(addresses, sentinel_kwargs={'password': password, 'socket_timeout': timeout})
    client = sentinel.master_for('queues', password=password, socket_timeout=timeout)


def note(event, number):
    journal.write(f'{event} {number} {time.time_ns() // 1_000_000}\n')


for number in itertools.takewhile(lambda _: not os.path.exists('finish'), itertools.count()):
    try:
        note('sent', number)
        client.sadd(sys.argv[1], number)
        note('acknowledged', number)
        note('done', number)
    except RedisError as error:
        print(f'write {number}: {error!r}', flush=True)
    time.sleep(int(os.environ['PAUSE_MS']) / 1000)
note('finished', 0)
