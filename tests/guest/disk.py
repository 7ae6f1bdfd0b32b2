"""A disk with a volatile write cache. QEMU reaches it by the NBD protocol."""
import os
import random
import socket
import struct
import threading
from collections.abc import Callable
from pathlib import Path

SECTOR_BYTES = 4096

GREETING = struct.Struct(">8sQQI124x")
REQUEST = struct.Struct(">6xHQQI")
REPLY = struct.Struct(">IIQ")
OLD_STYLE_MAGIC, REPLY_MAGIC = 0x420281861253, 0x67446698
HAS_FLAGS, TAKES_FLUSH = 1, 4
READ, WRITE, FLUSH = 0, 1, 3


class Disk(threading.Thread):
    """Serves a file for one boot, and remembers the old contents of all sectors that were written since the last flush."""

    def __init__(self, path: Path, listener: socket.socket):
        super().__init__(daemon=True)
        self.file = os.open(path, os.O_RDWR)
        self.listener = listener
        self.unflushed: list[tuple[int, bytes]] = []
        self.must_fail: Callable[[int], bool] = lambda unflushed_bytes: False
        """Is asked before each flush. If it returns true, the disk loses its power: it neither flushes nor answers again."""
        self.has_failed = threading.Event()
        self.start()

    def run(self) -> None:
        with self.listener, self.listener.accept()[0] as peer, peer.makefile("rb") as requests:
            try:
                peer.sendall(GREETING.pack(b"NBDMAGIC", OLD_STYLE_MAGIC, os.fstat(self.file).st_size, HAS_FLAGS | TAKES_FLUSH))
                while len(head := requests.read(REQUEST.size)) == REQUEST.size:
                    kind, handle, offset, length = REQUEST.unpack(head)
                    old = os.pread(self.file, length, offset)
                    if kind == WRITE:
                        self.unflushed += [(offset + at, old[at:at + SECTOR_BYTES]) for at in range(0, length, SECTOR_BYTES)]
                        os.pwrite(self.file, requests.read(length), offset)
                    elif kind == FLUSH and self.unflushed:
                        if self.must_fail(len(self.unflushed) * SECTOR_BYTES):
                            self.has_failed.set()
                            requests.read()  # a closed socket would give the guest I/O errors
                            return
                        self.unflushed = []
                    peer.sendall(REPLY.pack(REPLY_MAGIC, 0, handle) + (old if kind == READ else b""))
            except ConnectionError:
                pass  # QEMU was killed

    def drop_unflushed(self) -> int:
        """Undoes a random half of the unflushed sectors, and returns their number. Call it when QEMU has ended."""
        self.join()
        dropped = [sector for sector in self.unflushed if random.random() < 0.5]
        for offset, old in reversed(dropped):
            os.pwrite(self.file, old, offset)
        os.close(self.file)
        return len(dropped)
