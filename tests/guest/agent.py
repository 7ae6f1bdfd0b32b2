"""Runs in the guest. It reads scripts from the second serial port, and answers each with its exit code and output."""
import json
import os
import subprocess
import tempfile
import tty

MAX_OUTPUT = 30_000

port = os.open("/dev/ttyS1", os.O_RDWR | os.O_NOCTTY)
tty.setraw(port)
requests, answers = open(port), open(os.dup(port), "w")
print('"up"', file=answers, flush=True)
for request in requests:
    # A pipe would stay open as long as the script's background processes.
    with tempfile.TemporaryFile(dir="/run") as output:
        code = subprocess.call(["bash", "-c", json.loads(request)], stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        output.seek(0)
        print(json.dumps([code, output.read().decode(errors="replace")[-MAX_OUTPUT:]]), file=answers, flush=True)
