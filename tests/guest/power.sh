# The servers of the power cuts. All three keep their data on /dev/vdc.

prepare() { # prepare <file system>
    install_package
    "mkfs.$1" -q /dev/vdc
    ln -s redis-check-rdb /usr/bin/redis-server # Debian has one program for both
    copy_unit stand-in 'gache redis-server --port 8001 --supervised systemd --appendonly yes'
    copy_unit redis 'redis-server --port 8002 --supervised systemd --appendonly yes --appendfsync everysec'
    systemctl daemon-reload
}

start_servers() {
    local log=/var/lib/redis/appendonlydir/appendonly.aof.1.incr.aof
    mount /dev/vdc /var/lib
    if [[ -s $log ]]; then redis-check-aof --fix "$log" <<<y >/dev/null; fi # Redis does not start if its log ends in zeros
    systemctl start gache stand-in redis
}

start_writes() { python3 /in/guest/writes.py write "$@" >/dev/console 2>&1 & }

count_lost() { # it does not poll: systemd has waited until the data is loaded
    start_servers
    python3 /in/guest/writes.py check "$1"
}
