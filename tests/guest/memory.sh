# A node with default options under MemoryMax (P10). It must refuse writes before the kernel kills it, and start again when it is full.

check() {
    local keys
    install_package
    edit_unit gache MemoryMax=128M MemorySwapMax=0
    systemctl daemon-reload
    systemctl start gache
    expect $((128 << 20)) cat /sys/fs/cgroup/system.slice/gache.service/memory.max

    # These would be 400 MB. The benchmark ends at its first error.
    expect '*OOM*' redis-benchmark -q -p 8000 -t set -n 100000 -r 100000000 -d 4000 -c 20 -P 8
    systemctl start gache-backup
    keys=$(redis-cli -p 8000 dbsize)
    ((keys > 4000))
    expect_no_kill

    systemctl restart gache
    expect "$keys" redis-cli -p 8000 dbsize
    expect 1 redis-cli -p 8000 del "$(redis-cli -p 8000 randomkey)"
    expect_no_kill
}

expect_no_kill() {
    expect 0 property gache NRestarts
    expect 'oom_kill 0' grep -w oom_kill /proc/vmstat
}
