name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # The tests need Debian's packages and root. Some mount file systems, and an overlay cannot write to the container's own overlay.
    container:
      image: buildpack-deps:bookworm
      options: --init --privileged
      volumes: [/tmp]
    env: # The clone belongs to the runner's user, and git refuses it for root otherwise.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The tests build released versions from the history.
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - uses: mamba-org/setup-micromamba@v3 # .ci/run gets an S3 server, Redis 8 and Node.js 26 with it
      - run: .ci/run
