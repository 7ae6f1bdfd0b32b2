"""Builds the guest's system from the host's Debian mirror: a kernel, an initrd, and a root disk with systemd and podman."""
import hashlib
import os
import shutil
import subprocess
from pathlib import Path

PACKAGES = ("linux-image-cloud-amd64,systemd,systemd-sysv,udev,dbus,kmod,iproute2,procps,sudo,adduser,libssl3,"
            "curl,redis-tools,e2fsprogs,xfsprogs,python3,podman,crun")

AGENT = Path(__file__).with_name("agent.py")
AGENT_UNIT = "[Service]\nExecStart=/usr/bin/python3 /agent.py\nWorkingDirectory=/root\nEnvironment=HOME=/root\nOOMPolicy=continue\n"

# These units and Debian's own initrd would take half of an emulated boot.
MASKED = ("systemd-udevd.service systemd-udev-trigger.service systemd-udevd-control.socket systemd-udevd-kernel.socket modprobe@.service "
          "systemd-binfmt.service systemd-logind.service systemd-sysusers.service sys-kernel-debug.mount sys-kernel-tracing.mount "
          "getty.target").split()

INITRD = r"""
cd $(mktemp -d)
mkdir -p dev new usr/lib
ln -s usr/lib lib
cp -r /usr/lib/klibc/bin .
cp /usr/lib/klibc-*.so usr/lib
echo '#!/bin/sh' >init
modprobe -S $(ls /lib/modules) -a --show-depends virtio_pci virtio_blk | awk '$1 == "insmod" && !seen[$2]++ { print $2 }' |
    while read -r module; do cp $module .; echo "/bin/insmod /${module##*/}"; done >>init
echo 'mount -t devtmpfs dev /dev; mount -t ext4 /dev/vda /new; mount -o move /dev /new/dev; exec run-init /new /sbin/init' >>init
chmod +x init
find . | cpio --quiet -o -H newc
"""


def build(folder: Path) -> None:
    """Writes vmlinuz, initrd.img and base.img into the folder, unless the same recipe has made them before. Needs root."""
    stamp = folder / "recipe"
    recipe = hashlib.sha256(Path(__file__).read_bytes() + AGENT.read_bytes()).hexdigest()
    if stamp.exists() and stamp.read_text() == recipe:
        return
    root = folder / "root"
    shutil.rmtree(root, ignore_errors=True)
    folder.mkdir(parents=True, exist_ok=True)
    stamp.unlink(missing_ok=True)
    install(root)
    configure(root)
    shutil.copy(next(root.glob("boot/vmlinuz-*")), folder / "vmlinuz")
    with open(folder / "initrd.img", "wb") as initrd:
        subprocess.check_call(["chroot", root, "/bin/bash", "-ec", INITRD], stdout=initrd, env={"PATH": "/usr/bin:/usr/sbin"})
    subprocess.check_call(["mke2fs", "-qF", "-t", "ext4", "-d", root, folder / "base.img", "12G"])
    shutil.rmtree(root)
    stamp.write_text(recipe)


def install(root: Path) -> None:
    suite = subprocess.check_output(". /etc/os-release; echo $VERSION_CODENAME", shell=True, text=True).strip()
    mirror = subprocess.check_output(["apt-get", "indextargets", "--format", "$(REPO_URI)", f"Release: {suite}"], text=True).split()[0]
    subprocess.check_call(
        ["mmdebstrap", "--mode=root", "--skip=chroot/mount", "--variant=apt", "--dpkgopt=force-unsafe-io", f"--include={PACKAGES}",
         suite, root, f"deb {mirror} {suite} main"],
        env={**os.environ, "INITRD": "No"})
    (root / "etc/dpkg/dpkg.cfg.d/99mmdebstrap").unlink(missing_ok=True)


def configure(root: Path) -> None:
    files = {
        "agent.py": AGENT.read_text(),
        "etc/systemd/system/agent.service": AGENT_UNIT,
        "etc/hostname": "guest\n",
        "etc/hosts": "127.0.0.1 localhost\n127.0.1.1 guest\n",
        "etc/resolv.conf": "",
        "etc/fstab": "",
        "etc/machine-id": os.urandom(16).hex() + "\n",
    }
    for name, text in files.items():
        (root / name).unlink(missing_ok=True)  # a link could lead to a file of the host
        (root / name).write_text(text)
    units = root / "etc/systemd/system"
    for enabled in list(units.glob("*.wants/*")):
        enabled.unlink()
    (units / "multi-user.target.wants/agent.service").symlink_to("../agent.service")
    for name in MASKED:
        (units / name).unlink(missing_ok=True)
        (units / name).symlink_to("/dev/null")
