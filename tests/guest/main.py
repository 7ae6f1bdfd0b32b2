"""Checks the Debian package in a guest under QEMU. Each part gets a fresh guest. tests/guest/README.md describes them."""
import argparse
import os
import shutil
import signal
import subprocess
import sys
import time
from contextlib import closing
from pathlib import Path

import power
import system
from machine import CheckFailed, Machine

ROOT = Path(__file__).resolve().parents[2]
SYSTEM = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache").resolve() / "gache/guest"
PACKAGE_OF = {"mmdebstrap": "mmdebstrap", "mke2fs": "e2fsprogs", "qemu-system-x86_64": "qemu-system-x86", "qemu-img": "qemu-utils"}


def check_service(machine: Machine) -> None:
    machine.run("service.sh", "before_reboot")
    machine.reboot()
    machine.run("service.sh", "after_reboot")


PARTS = {
    "service": check_service,
    "cluster": lambda machine: machine.run("cluster.sh", "check"),
    "images": lambda machine: machine.run("images.sh", "build; check_gache; check_redis"),
    "memory": lambda machine: machine.run("memory.sh", "check"),
    "power-ext4": lambda machine: power.check(machine, "ext4"),
    "power-xfs": lambda machine: power.check(machine, "xfs"),
}


def read_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog=".ci/guest", description=__doc__)
    parser.add_argument("--package", type=Path, metavar="DEB", help="a package that is already built; otherwise ./gache package runs")
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"{', '.join(PARTS)}; all by default")
    arguments = parser.parse_args()
    if unknown := [part for part in arguments.parts if part not in PARTS]:
        parser.error(f"there is no part '{unknown[0]}': choose from {', '.join(PARTS)}")
    if arguments.package and not arguments.package.is_file():
        parser.error(f"there is no file {arguments.package}")
    if os.geteuid() != 0:
        parser.error("run it as root, which the installation of the guest's system needs")
    if missing := [package for program, package in PACKAGE_OF.items() if not shutil.which(program)]:
        parser.error(f"programs are missing. Type: apt-get install {' '.join(missing)}")
    return arguments


def build_package() -> Path:
    subprocess.check_call([ROOT / "gache", "package"])
    version = subprocess.check_output([ROOT / ".ci/version"], text=True).strip()
    return ROOT / f"artifacts/gache_{version}_amd64.deb"


def passes(part: str, package: Path) -> bool:
    print(f"{part} ...")
    began = time.monotonic()
    with closing(Machine(SYSTEM, {"gache.deb": package, "deploy": ROOT / "deploy", "guest": ROOT / "tests/guest"})) as machine:
        try:
            machine.start()
            PARTS[part](machine)
        except CheckFailed as failure:
            print(f"{failure}\n{part} failed")
            return False
    print(f"{part} passed in {time.monotonic() - began:.0f} s")
    return True


def main() -> int:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # the exception ends the guest, too
    arguments = read_arguments()
    package = arguments.package or build_package()
    system.build(SYSTEM)
    results = [passes(part, package) for part in arguments.parts or PARTS]
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
