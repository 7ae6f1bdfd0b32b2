"""Runs in the guest: the clients of the power cuts.

    writes.py write CUT [bulk]   writes for ever, and notes "SERVER LANE CUT COUNT" on the third serial port after each reply
    writes.py check JSON         takes the last COUNT of each "SERVER LANE CUT", and prints how many writes each server has lost
"""
import glob
import json
import os
import socket
import sys
import threading
import time

NODE, STAND_IN, CONTROL = "gache", "stand-in", "redis"
PORTS = {NODE: 8000, STAND_IN: 8001, CONTROL: 8002}
SNAPSHOT_BEGUN, SNAPSHOT_ENDED = "snapshot begun", "snapshot ended"

VALUE_BYTES = {"small": 50, "sectors": 9_000, "bulk": 1_000_000}
"""A lane is one connection, with values of one size."""

BULK_KEYS = 12
STAMP_BYTES = 10


class Client:
    def __init__(self, server: str):
        self.socket = socket.create_connection(("127.0.0.1", PORTS[server]))
        self.replies = self.socket.makefile("rb")

    def call(self, *args: bytes) -> bytes:
        """Returns the reply of a command; no bytes for nil."""
        self.socket.sendall(b"*%d\r\n" % len(args) + b"".join(b"$%d\r\n%s\r\n" % (len(arg), arg) for arg in args))
        line = self.replies.readline().rstrip()
        if line == b"$-1":
            return b""
        if line.startswith(b"$"):
            return self.replies.read(int(line[1:]) + 2)[:-2]
        if line != b"+OK":
            raise RuntimeError(f"{args[0]} got {line}")
        return line


def stamp_of(cut: str, number: int) -> bytes:
    return b"%02d%08d" % (int(cut), number)


def key_of(lane: str, stamp: bytes) -> bytes:
    """Only bulk writes replace earlier ones, so that the log grows and the store does not."""
    return b"bulk:%d" % (int(stamp) % BULK_KEYS) if lane == "bulk" else lane.encode() + stamp


def value_of(lane: str, stamp: bytes) -> bytes:
    return stamp * (VALUE_BYTES[lane] // STAMP_BYTES)


def write_lane(notes: int, server: str, lane: str, cut: str) -> None:
    client = Client(server)
    for number in range(sys.maxsize):
        stamp = stamp_of(cut, number)
        client.call(b"SET", key_of(lane, stamp), value_of(lane, stamp))
        os.write(notes, f"{server} {lane} {cut} {number + 1}\n".encode())
        if (server, lane) == (STAND_IN, "sectors") and number % 5 == 4:
            client.call(b"SAVE")
        time.sleep(0.02)


def write(cut: str, is_bulk: bool) -> None:
    notes = os.open("/dev/ttyS2", os.O_WRONLY | os.O_NOCTTY)
    lanes = [(NODE, "small"), (NODE, "bulk")] if is_bulk else [(server, lane) for server in PORTS for lane in ("small", "sectors")]
    for server, lane in lanes:
        threading.Thread(target=write_lane, args=(notes, server, lane, cut)).start()
    [snapshots] = glob.glob("/var/lib/gache/*/snapshots")
    was_begun = False
    while is_bulk:
        is_begun = any(name.endswith(".tmp") for name in os.listdir(snapshots))
        if is_begun != was_begun:
            os.write(notes, f"{SNAPSHOT_BEGUN if is_begun else SNAPSHOT_ENDED}\n".encode())
        was_begun = is_begun
        time.sleep(0.005)


def count_lost(acknowledged: dict[str, int]) -> dict[str, int]:
    newest = {}
    for stream, count in acknowledged.items():
        server, lane, cut = stream.split()
        for stamp in (stamp_of(cut, number) for number in range(count)):
            newest[server, lane, key_of(lane, stamp)] = stamp
    clients = {server: Client(server) for server in PORTS}
    lost = dict.fromkeys(PORTS, 0)
    for (server, lane, key), stamp in newest.items():
        value = clients[server].call(b"GET", key)
        found = value[:STAMP_BYTES]  # a later write may have been stored without its reply
        lost[server] += found < stamp or key_of(lane, found) != key or value != value_of(lane, found)
    return lost


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["write", cut, *options]:
            write(cut, "bulk" in options)
        case ["check", text]:
            print(json.dumps(count_lost(json.loads(text))))
        case _:
            sys.exit(__doc__)
