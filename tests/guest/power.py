"""Cuts the power during writes (P1, P4). After each cut, gache must have all writes that it has ever acknowledged."""
import json
import random
import shlex
import time

from disk import SECTOR_BYTES
from machine import TIMEOUT_SECONDS, CheckFailed, Machine
from writes import CONTROL, PORTS, SNAPSHOT_BEGUN, SNAPSHOT_ENDED

CUTS = 10

SNAPSHOT_CUTS = 2
"""The last cuts aim at a snapshot. Each needs 64 MiB of log, which slows all later starts."""


def check(machine: Machine, file_system: str) -> None:
    """Runs all cuts on one file system. Redis is the control: if it loses nothing, the cuts prove nothing."""
    machine.run("power.sh", f"prepare {file_system}")
    machine.suspend()  # an emulated boot after each cut would double the time
    machine.resume()
    machine.run("power.sh", "start_servers")
    acknowledged: dict[str, int] = {}  # the number of writes for each "SERVER LANE CUT"
    in_snapshots = all_sectors = 0
    for cut in range(1, CUTS + 1):
        sectors = write_until_cut(machine, cut, aims_at_snapshot=cut > CUTS - SNAPSHOT_CUTS)
        notes = machine.read_notes()
        for stream, _, count in (note.rpartition(" ") for note in notes if note.split()[0] in PORTS):
            acknowledged[stream] = int(count)
        in_snapshots += is_in_snapshot(notes)
        all_sectors += sectors

        machine.resume()
        lost = json.loads(machine.run("power.sh", f"count_lost {shlex.quote(json.dumps(acknowledged))}"))
        totals = {server: sum(count for stream, count in acknowledged.items() if stream.split()[0] == server) for server in PORTS}
        print(f"  cut {cut}{' in a snapshot' if is_in_snapshot(notes) else ''} dropped {sectors} sectors. Lost so far:",
              ", ".join(f"{server} {lost[server]} of {totals[server]}" for server in PORTS))
        if any(lost[server] for server in PORTS if server != CONTROL):
            raise CheckFailed("gache has lost acknowledged writes")
    if not (lost[CONTROL] and in_snapshots and all_sectors):
        raise CheckFailed("the cuts were too mild: Redis must lose writes, the disk must drop sectors, and a cut must hit a snapshot")


def write_until_cut(machine: Machine, cut: int, aims_at_snapshot: bool) -> int:
    least_writes = random.randint(20, 80)

    def is_due(unflushed_bytes: int) -> bool:
        notes = machine.read_notes()
        if aims_at_snapshot:
            return is_in_snapshot(notes) and (unflushed_bytes > 2 << 20 or random.random() < 0.05)
        may_tear = unflushed_bytes > 2 * SECTOR_BYTES
        return may_tear and all(sum(note.startswith(server) for note in notes) >= least_writes for server in PORTS)

    machine.run("power.sh", f"start_writes {cut} {'bulk' if aims_at_snapshot else ''}")
    machine.disk.must_fail = is_due
    if not machine.disk.has_failed.wait(TIMEOUT_SECONDS):
        raise CheckFailed(f"the writes make no progress. The console:\n{machine.read_console()}")
    time.sleep(0.5)  # a server that does not wait for its disk acknowledges more writes meanwhile
    return machine.cut_power()


def is_in_snapshot(notes: list[str]) -> bool:
    return notes.count(SNAPSHOT_BEGUN) > notes.count(SNAPSHOT_ENDED)
