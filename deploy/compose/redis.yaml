# The same three nodes with the defaults that Redis clients expect: name this file after compose.yaml.
x-redis: &redis
  environment:
    GACHE_PROFILE: redis

services:
  gache1: *redis
  gache2: *redis
  gache3: *redis
