# The same three nodes, which create no cluster by themselves after the loss of their volumes: name this file after compose.yaml.
x-production: &production
  environment:
    GACHE_BOOTSTRAP: manual

services:
  gache1: *production
  gache2: *production
  gache3: *production
