"""Enqueues jobs of arq while several workers race for them, and prints how each job ended. The arguments are a port and a password."""
import asyncio
import collections
import multiprocessing
import sys

from arq import create_pool
from arq.connections import RedisSettings
from arq.worker import Worker

JOBS, WORKERS = 400, 4
settings = RedisSettings(host='127.0.0.1', port=int(sys.argv[1]), password=sys.argv[2], conn_timeout=30)


async def charge(context, number):
    await context['redis'].hincrby('runs', number)
    return 'paid'


def work():
    asyncio.set_event_loop(asyncio.new_event_loop())
    Worker([charge], redis_settings=settings, poll_delay=0.01).run()


async def produce():
    redis = await create_pool(settings)
    jobs = [await redis.enqueue_job('charge', number) for number in range(JOBS)]  # None means that its transaction was aborted
    while await redis.zcard('arq:queue') or await redis.keys('arq:in-progress:*'):
        await asyncio.sleep(0.05)
    ends = collections.Counter([str((await job.result_info()).result) if job else 'not enqueued' for job in jobs])
    print(dict(ends), 'runs:', sum(map(int, await redis.hvals('runs'))))


if __name__ == '__main__':
    workers = [multiprocessing.Process(target=work) for _ in range(WORKERS)]
    for worker in workers:
        worker.start()
    try:
        asyncio.run(produce())
    finally:
        for worker in workers:
            worker.kill()
