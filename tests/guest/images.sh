# Both targets of the Dockerfile under podman. The guest reaches no registry, so two things differ from a real build:
# the program comes from the package, and some of the guest's programs take the place of the base image and of apt-get.

build() {
    local programs
    programs=$(type -P sh mkdir chown chmod ln id find setpriv true groupadd useradd redis-cli)
    mkdir -p base/{etc,usr/local/bin} context/app
    mkdir -m 1777 base/tmp
    cp -P /bin /sbin /lib /lib64 base/
    cp /etc/{passwd,group,login.defs} base/etc/
    sed -i '/^redis:/d; /:999:/d' base/etc/{passwd,group}
    # shellcheck disable=SC2046,SC2086 # lists of paths
    cp -L --parents $programs $(ldd $programs | grep -o '/lib[^ ]*\.so[^ ]*' | sed 's|^|/usr|' | sort -u) base/
    tar -C base -c . | podman import -q --change "ENV PATH=$PATH" - base

    dpkg-deb -x /in/gache.deb package
    mv package/usr/lib/gache/gache context/app/
    cp -r /in/deploy context/
    sed -n '/ AS redis$/,$p' /in/deploy/docker/Dockerfile |
        sed 's|^FROM [^ ]*|FROM localhost/base|; s|--from=build /app|app|; /^RUN apt-get/d' >context/Dockerfile
    podman build -q --layers=false --network host -t gache context
    podman build -q --layers=false --network host -t gache-redis --target redis context
}

# Unlike podman, Docker gives a read-only container no /tmp.
start() { podman run -d --network host --read-only --read-only-tmpfs=false --name "$@"; } # start <name> <arguments>

stop() { # stop <name>
    podman stop -t 30 "$1"
    expect 0 podman wait "$1"
}

check_gache() {
    # The check is that of the Compose file, as one line.
    local health
    health=$(sed -n 's/^ *test: //p' /in/deploy/compose/compose.yaml | python3 -c 'import json, sys; print(*json.load(sys.stdin))')
    local options=(--cap-drop ALL --security-opt no-new-privileges --health-cmd "$health" --health-interval disable)

    start single "${options[@]}" -v single:/data gache
    eventually podman healthcheck run single
    expect OK redis-cli -p 8000 set colour blue
    podman exec single gache backup /data/latest.gache
    stop single

    start restored "${options[@]}" -v restored:/data -v single:/old:ro gache \
        --raft-dir /data/gache --raft-addr 127.0.0.1:7000 --bootstrap manual
    eventually curl -f 127.0.0.1:8000/livez
    expect unhealthy podman healthcheck run restored
    podman exec restored gache cluster init --at 127.0.0.1:8000 --from /old/latest.gache
    eventually podman healthcheck run restored
    expect blue redis-cli -p 8000 get colour
    stop restored
}

check_redis() {
    start redis -v redis:/data gache-redis --save 60 1 --loglevel warning
    eventually redis-cli -e ping
    expect OK podman exec redis redis-cli set colour red
    stop redis
    expect 999 stat -c %u /var/lib/containers/storage/volumes/redis/_data/dump.rdb
    podman start redis
    eventually redis-cli -e ping
    expect red redis-cli get colour
}
