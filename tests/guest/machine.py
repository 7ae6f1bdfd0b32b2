"""A guest with one emulated core. It has no network card, and the host mounts none of its disks."""
import json
import shutil
import socket
import subprocess
import tarfile
import tempfile
import time
from pathlib import Path

from disk import Disk

TIMEOUT_SECONDS = 1800
"""The longest wait for the guest, by the host's clock."""

KERNEL_OPTIONS = "root=/dev/vda rw console=ttyS0 quiet mitigations=off no_timer_check tsc=reliable cryptomgr.notests fsck.mode=skip"


class CheckFailed(Exception):
    """The guest did not do what a part expects."""


class Machine:
    """A fresh copy of the system, with the given files in /in. /dev/vdc is an empty Disk."""

    def __init__(self, system: Path, files: dict[str, Path]):
        self.system = system
        self.folder = tempfile.TemporaryDirectory(prefix="gache-guest-")
        self.home = Path(self.folder.name)
        self.qemu: subprocess.Popen | None = None
        subprocess.check_call(["qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", system / "base.img", self.home / "root"])
        with tarfile.open(self.home / "in", "w", dereference=True) as archive, open(self.home / "data", "w") as data:
            data.truncate(4 << 30)
            for name, path in files.items():
                archive.add(path, name)

    def start(self) -> None:
        """Boots for the first time, and unpacks the files."""
        self.launch()
        self.receive()
        self.ask("mkdir /in && tar xf /dev/vdb -C /in")

    def close(self) -> None:
        """Ends the guest, and deletes its disks."""
        if self.qemu:
            self.qemu.kill()
            self.qemu.wait()
        self.folder.cleanup()

    def suspend(self) -> None:
        """Saves the memory and the root disk, and ends the guest. /dev/vdc must not be mounted."""
        self.ask("sync; blockdev --flushbufs /dev/vdc")
        self.control("migrate", uri="exec:cat >memory")
        self.wait_for_status("postmigrate")
        self.control("quit")
        self.qemu.wait()
        self.disk.drop_unflushed()
        shutil.copy(self.home / "root", self.home / "saved-root")

    def resume(self) -> None:
        """Starts from the suspended state, any number of times. As after a boot, the kernel knows nothing of /dev/vdc's contents."""
        shutil.copy(self.home / "saved-root", self.home / "root")
        self.launch("-incoming", "exec:cat memory")
        self.wait_for_status("running")
        self.ask(f"date -s @{time.time():.0f}")

    def launch(self, *options: str) -> None:
        self.disk = Disk(self.home / "data", self.listen("data.sock"))
        with self.listen("agent.sock") as agent, self.listen("monitor.sock") as monitor:
            self.qemu = subprocess.Popen([
                "qemu-system-x86_64", "-accel", "tcg", "-cpu", "Westmere", "-smp", "1", "-m", "2048",
                "-icount", "shift=0",  # the guest's clock counts instructions, so a busy host causes few timeouts there
                "-nodefaults", "-nic", "none", "-display", "none", "-device", "virtio-rng-pci",
                "-kernel", self.system / "vmlinuz", "-initrd", self.system / "initrd.img", "-append", KERNEL_OPTIONS,
                "-drive", "file=root,if=virtio,format=qcow2,cache=unsafe",
                "-drive", "file=in,if=virtio,format=raw,readonly=on",
                "-drive", "file=nbd:unix:data.sock,if=virtio,format=raw",
                "-serial", "file:console", "-serial", "unix:agent.sock", "-serial", "file:notes", "-qmp", "unix:monitor.sock", *options,
            ], cwd=self.home, stdin=subprocess.DEVNULL)
            self.agent = agent.accept()[0]
            self.monitor = monitor.accept()[0].makefile("rwb")
        self.agent.settimeout(TIMEOUT_SECONDS)
        self.answers = self.agent.makefile()
        self.control("qmp_capabilities")

    def run(self, script: str, call: str) -> str:
        """Calls a function of a script in this folder, and returns its output. Raises CheckFailed if a command fails."""
        return self.ask(f". /in/guest/common.sh; . /in/guest/{script}; {call}")

    def reboot(self) -> None:
        """Lets systemd stop all services and start the guest again."""
        self.ask("(sleep 1; systemctl reboot) &")
        self.receive()

    def cut_power(self) -> int:
        """Stops the guest at once. Returns the number of sectors that /dev/vdc has lost."""
        self.qemu.kill()
        self.qemu.wait()
        return self.disk.drop_unflushed()

    def read_notes(self) -> list[str]:
        """Returns the complete lines that the guest has written to /dev/ttyS2 in its last boot. They outlive a power cut."""
        return (self.home / "notes").read_text().split("\n")[:-1]

    def read_console(self) -> str:
        """Returns the end of the console's output."""
        return (self.home / "console").read_text(errors="replace")[-3000:]

    def ask(self, script: str) -> str:
        self.agent.sendall(json.dumps(script).encode() + b"\n")
        code, output = self.receive()
        if code != 0:
            raise CheckFailed(output)
        return output

    def receive(self):
        try:
            return json.loads(self.answers.readline())
        except (OSError, ValueError) as failure:
            raise CheckFailed(f"the guest does not answer ({failure}). Its console:\n{self.read_console()}") from None

    def control(self, command: str, **arguments: str) -> dict:
        """Sends a command to QEMU itself."""
        self.monitor.write(json.dumps({"execute": command, "arguments": arguments}).encode())
        self.monitor.flush()
        for message in map(json.loads, self.monitor):
            if "error" in message:
                raise CheckFailed(f"QEMU refused {command}: {message}")
            if "return" in message:
                return message["return"]
        raise CheckFailed("QEMU has ended")

    def wait_for_status(self, status: str) -> None:
        end = time.monotonic() + TIMEOUT_SECONDS
        while self.control("query-status")["status"] != status:
            if time.monotonic() > end:
                raise CheckFailed(f"QEMU does not reach the status {status}")
            time.sleep(0.2)

    def listen(self, name: str) -> socket.socket:
        (self.home / name).unlink(missing_ok=True)
        listener = socket.create_server(str(self.home / name), family=socket.AF_UNIX)
        listener.settimeout(120)
        return listener
