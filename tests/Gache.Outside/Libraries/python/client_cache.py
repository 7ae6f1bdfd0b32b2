"""Reads through redis-py's own cache at one address, and writes at another. See ../DESIGN.md."""
import os
import sys
import time

import redis
from redis.cache import CacheConfig


class CountingConnection(redis.Connection):
    """Counts the reads that the cache does not answer."""
    misses = 0

    def send_command(self, *args, **kwargs):
        CountingConnection.misses += args[0] == 'HGET'
        super().send_command(*args, **kwargs)


reader = redis.Redis.from_url(f'redis://{sys.argv[1]}', protocol=3, cache_config=CacheConfig(), connection_class=CountingConnection)
writer = redis.Redis.from_url(f'redis://{sys.argv[2]}')
rounds = 0
while not os.path.exists('finish'):
    rounds += 1
    key, value = f'py:{rounds % 10}', b'%d' % rounds
    reader.hget(key, 'field')
    writer.hset(key, 'field', value)
    began = time.monotonic()
    while reader.hget(key, 'field') != value:
        assert time.monotonic() - began < 10, f'{key} stays old'
        time.sleep(0.001)

    reader.set('py:own', value)
    assert reader.get('py:own') == value
    if rounds % 20 == 0:
        print('twenty rounds', flush=True)
    time.sleep(0.005)

assert rounds <= CountingConnection.misses < 1.5 * rounds, 'the cache is hardly used'
print(f'{rounds} rounds, {CountingConnection.misses} misses')
