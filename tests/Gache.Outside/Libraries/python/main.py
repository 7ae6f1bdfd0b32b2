# The scenarios of redis-py and Django. The arguments are [user:password@]host:port for each of two application servers.
import threading
from concurrent.futures import ThreadPoolExecutor

import django, redis
from django.conf import settings
from django.core.cache import caches

from scenario import LOCK_SECONDS, expect, play_all


def connect(*addresses):
    return [redis.Redis.from_url(f'redis://{address}') for address in addresses]


def redis_py_lock_is_taken_in_turns(scenario, *addresses):
    clients = connect(*addresses)
    holder = threading.Lock()  # outside the store: a second holder cannot take it

    def take_turn(client):
        with client.lock('py:turns', timeout=LOCK_SECONDS, sleep=0.02):
            expect(holder.acquire(blocking=False), True, 'the lock has no other holder')
            client.set('py:turns:count', int(client.get('py:turns:count') or 0) + 1)
            holder.release()

    with ThreadPoolExecutor(len(clients)) as threads:
        scenario.repeat(lambda _: list(threads.map(take_turn, clients)))
    expect(int(clients[0].get('py:turns:count')), scenario.rounds * len(clients), 'the count under the lock')


def redis_py_lock_is_renewed(scenario, *addresses):
    holder, rival = [client.lock('py:held', timeout=LOCK_SECONDS) for client in connect(*addresses)]
    expect(holder.acquire(blocking=False), True, 'the free lock is taken')

    def play_round(number):
        expect(rival.acquire(blocking=False), False, 'a rival gets the held lock')
        expect(holder.reacquire() if number % 2 else holder.extend(LOCK_SECONDS, replace_ttl=True), True, 'the lock is renewed')

    scenario.repeat(play_round, last_seconds=LOCK_SECONDS + 1)
    holder.release()
    expect(rival.acquire(blocking=False), True, 'a rival gets the released lock')
    rival.release()


def redis_py_pipeline(scenario, *addresses):
    clients = connect(*addresses)

    def play_round(number):
        writer, reader = clients[number % 2], clients[1 - number % 2]
        count = number + 1
        replies = writer.pipeline().incr('py:up').decr('py:down').set('py:last', count, ex=600).get('py:last').execute()
        expect(replies, [count, -count, True, b'%d' % count], 'the replies of the transaction')
        expect(reader.pipeline().get('py:up').get('py:down').execute(), [b'%d' % count, b'%d' % -count], 'the other server reads')

    scenario.repeat(play_round)


def django_cache(scenario, *addresses):
    settings.configure(CACHES={
        name: {'BACKEND': 'django_redis.cache.RedisCache', 'LOCATION': f'redis://{address}/1'}
        for name, address in zip(['default', 'other'], addresses)
    })
    django.setup()
    database0 = connect(*addresses)[0]
    same_name = caches['default'].make_key('page')
    database0.set(same_name, 'of database 0')

    def play_round(number):
        one, other = (caches['default'], caches['other']) if number % 2 else (caches['other'], caches['default'])
        expect(one.get('page'), None, 'a key of the cleared cache')
        one.set('page', {'round': number}, timeout=600)
        expect(other.get('page'), {'round': number}, 'the stored value')
        expect(other.add('page', 'second'), False, 'add replaces a value')
        expect(other.touch('page', 6000), True, 'touch finds the key')
        expect(600 < one.ttl('page') <= 6000, True, 'touch sets the time')
        one.set_many({'hits': 1, 'user:1': 'a', 'user:2': 'b'})
        expect([other.incr('hits', 4), one.decr('hits')], [5, 4], 'the counter')
        expect(other.delete_pattern('user:*', itersize=1000), 2, 'the keys that the pattern deletes')
        expect(one.get_many(['hits', 'user:1']), {'hits': 4}, 'the remaining keys')
        other.clear()
        expect(one.get_many(['hits', 'page']), {}, 'the keys after clear')
        expect(database0.get(same_name), b'of database 0', 'the key with the same name in database 0')

    scenario.repeat(play_round)


play_all(redis_py_lock_is_taken_in_turns, redis_py_lock_is_renewed, redis_py_pipeline, django_cache)
