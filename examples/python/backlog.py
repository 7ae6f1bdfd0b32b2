#!/usr/bin/env python3
"""The workers stop, the backlog passes the memory, logins go on, and the workers catch up. It needs only Python's standard library.

    gache --max-memory 32MiB --overflow
    python3 backlog.py

GACHE names the node. GACHE_PASSWORD is its password. Without --overflow, the node soon refuses the jobs.
"""
import os
import socket
import sys
import time

QUEUE, JOB_BYTES, BATCH, ROUNDS = "queue:example", 20_000, 20, 4
host, _, port = os.environ.get("GACHE", "localhost:8000").split(",")[0].rpartition(":")
node = socket.create_connection((host, int(port)), timeout=120).makefile("rwb")


def call(*args):
    """Sends one command in Redis's protocol, and returns its reply. An error ends the program."""
    parts = [arg if isinstance(arg, bytes) else str(arg).encode() for arg in args]
    node.write(b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts))
    node.flush()
    return read()


def read():
    line = node.readline()
    kind, text = line[:1], line[1:-2].decode()
    if kind in (b"-", b""):
        sys.exit(text or "the node has closed the connection")
    if kind == b"$":
        return None if text == "-1" else node.read(int(text) + 2)[:-2]
    return [read() for _ in range(int(text))] if kind == b"*" else int(text) if kind == b":" else text


def memory():
    return dict(line.split(":", 1) for line in call("INFO", "memory").decode().splitlines() if ":" in line)


def job(number):
    return b"%10d" % number * (JOB_BYTES // 10)


def log_in_and_report():
    began = time.monotonic()
    call("SET", "session:example", "logged in", "EX", 60)
    login, waiting, on_disk = time.monotonic() - began, call("LLEN", QUEUE), int(memory().get("overflow_disk_bytes", 0))
    sizes = f"{waiting * JOB_BYTES >> 20:5} MiB, {on_disk >> 20:5} MiB only on disk"
    print(f"{waiting:7} jobs wait: {sizes}. A login takes {login * 1000:.0f} ms.")


if password := os.environ.get("GACHE_PASSWORD"):
    call("AUTH", password)
limit = int(memory()["maxmemory_resident"])
if not 0 < limit <= 1 << 30:
    sys.exit("this example writes three times the node's memory to its disk. Start the node with --max-memory 32MiB")
batches = 3 * limit // (JOB_BYTES * BATCH * ROUNDS) + 1  # of each round
call("DEL", QUEUE)

print(f"The workers stop. The node has {limit >> 20} MiB of memory.")
sent = done = 0
for _ in range(ROUNDS):
    for _ in range(batches):
        call("RPUSH", QUEUE, *map(job, range(sent, sent + BATCH)))
        sent += BATCH
    log_in_and_report()

print("The workers catch up.")
for _ in range(ROUNDS):
    for _ in range(batches):
        if call("LPOP", QUEUE, BATCH) != list(map(job, range(done, done + BATCH))):
            sys.exit(f"the jobs from {done} on are not those that were sent")
        done += BATCH
    log_in_and_report()
print(f"All {done} jobs came once, in order.")
