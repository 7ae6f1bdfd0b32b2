# RedisImageTests runs this in the image's files, with a network and process ids of its own. 127.0.0.2 stands for the container's address.
mount -t proc proc /proc
ip link set lo up
printf 'appendonly yes\nprotected-mode yes\n' >/etc/own.conf
mount -o remount,bind,ro /
mount -o remount,bind,ro /tmp

start() {
    "$ENTRYPOINT" "$@" &
    server=$!
    until redis-cli dbsize 2>&1 | grep -q '^[0-9]'; do kill -0 $server; sleep 0.1; done
}
stop() { kill $server; wait $server; }
ask() { redis-cli -h 127.0.0.2 "$@"; }

start "$CMD"
[ "$(ask incr starts)" = 1 ]
stop
[ "$(stat -c %u:%g /data/dump.rdb)" = 999:999 ]

start --save '' --loglevel warning
[ "$(ask get starts)" = 1 ]
stop

export REDISCLI_AUTH=secret
start sh -c 'exec redis-server --appendonly yes --requirepass "$REDISCLI_AUTH"'
[ "$(ask incr starts)" = 2 ]
stop
unset REDISCLI_AUTH

start /etc/own.conf
[ "$(redis-cli get starts)" = 2 ]
[ "$(ask ping)" != PONG ]
stop
