# The Debian package and its units on one machine, as deploy/systemd/README.md describes them.

before_reboot() {
    install_package
    expect inactive systemctl is-active gache
    install -d -o gache /srv/archive
    echo ARCHIVE=/srv/archive >/etc/gache/archive.env
    edit_unit gache-archive ReadWritePaths=/srv/archive
    edit_unit gache-backup RestartSec=100ms
    printf '%s\n' '[Unit]' After=gache.service '[Service]' Type=oneshot RemainAfterExit=yes 'ExecStart=redis-cli -p 8000 get colour' \
        StandardOutput=file:/run/application '[Install]' WantedBy=multi-user.target >/etc/systemd/system/application.service
    systemctl enable -q --no-reload application
    systemctl enable -q --now gache gache-archive gache-backup.timer
    expect OK redis-cli -p 8000 set colour red

    # Successes do not count for the start limit of six.
    for _ in {1..8}; do systemctl start gache-backup; done
    expect $'latest.gache\nprevious.gache' ls /var/lib/gache-backup
    expect '' journalctl -q -u gache-backup --grep 'mv:|Failed'

    # The next start has a log to load, and the archiver has a write to copy during the shutdown.
    redis-benchmark -p 8000 -n 10000 -P 500 -c 1 -r 1000000 zadd scores __rand_int__ __rand_int__ >/dev/null
    expect OK redis-cli -p 8000 set colour blue
}

after_reboot() {
    eventually systemctl is-active application
    expect blue cat /run/application
    expect $'active\nactive\nactive' systemctl is-active gache gache-archive gache-backup.timer
    expect 'ready*' property gache StatusText

    kill -9 "$(property gache MainPID)"
    eventually gache ready
    expect 1 property gache NRestarts

    # Failures do count, and keep both backups.
    systemctl stop gache-archive gache
    expect success property gache Result
    echo GACHE_PORT=none >>/etc/gache/gache.env
    systemctl start --no-block gache gache-backup
    eventually systemctl is-failed gache-backup
    expect 6 property gache-backup NRestarts
    expect $'latest.gache\nprevious.gache' ls /var/lib/gache-backup

    # A wrong option causes no restart.
    expect failed systemctl is-active gache
    expect 64 property gache ExecMainStatus
    sed -i '$d' /etc/gache/gache.env

    find /var/lib/gache -mindepth 1 -delete
    sudo -u gache gache restore /srv/archive --raft-dir /var/lib/gache
    systemctl start gache
    expect blue redis-cli -p 8000 get colour

    dpkg --purge gache
    expect inactive systemctl is-active gache
    expect '?*' ls /var/lib/gache
}
