"""Does the same as list-keys.js, with redis-py. The argument is a port."""
import os
import sys

from redis import RedisCluster

print(len(set(RedisCluster('127.0.0.1', int(sys.argv[1]), password=os.environ['PASSWORD']).scan_iter(count=1000))))
