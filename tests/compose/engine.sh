# shellcheck shell=bash
# Starts the Docker daemon if necessary, and provides the base image. Sourced by `dev` and by the container tests.
#
#   engine_start     uses the engine that answers; as root, installs and starts one if none does. 77: no Docker engine.
#                    The base image is that of $ANEL_DEBIAN, or else of the release that compose/Dockerfile names.
#   engine_own       takes the release that this machine runs instead: its programs need an image of the same
#   engine_micromamba_image   provides the other image that a build from the sources needs
#   engine_stop      ends the engine started by us, once nobody uses it and nothing runs in it
#   compose ARGS     `docker compose` or docker-compose 1.29, whichever this machine has; for $compose_limit seconds
#                    at most, if that is set
#
# An engine we start keeps its images in $ANEL_ENGINE_DIR, or else in build/docker. It takes the settings of a daemon.json there. The
# containers of the machine's engine, should it have one that is stopped, are not ours to wake.

engine_root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
engine_dir=${ANEL_ENGINE_DIR:-$engine_root/build/docker}

# shellcheck source=/dev/null
engine_own() { export ANEL_DEBIAN; ANEL_DEBIAN=$(. /etc/os-release && echo "$VERSION_CODENAME"); }

engine_answers() { docker version >/dev/null 2>&1; }

compose() {
    if docker compose version >/dev/null 2>&1; then set -- docker compose "$@"; else set -- docker-compose "$@"; fi
    # Only then: `timeout` passes Ctrl-C on, and compose takes a second one as "kill" instead of "stop".
    if [ -n "${compose_limit:-}" ]; then set -- timeout --foreground "$compose_limit" "$@"; fi
    "$@"
}

# Everybody who uses a Docker engine started here holds the lock `users` shared, so the last one can tell that it is.
engine_start() {
    if ! engine_answers && [ "$(id -u)" -ne 0 ]; then
        echo "skipped: no Docker engine answers, and only root can start one" >&2
        return 77
    fi
    "$engine_root/dev" install docker || return
    if [ "$(id -u)" -eq 0 ]; then
        mkdir -p "$engine_dir" || return
        exec 8>"$engine_dir/start.lock" 9>"$engine_dir/users.lock"
        flock 8
        flock -s 9
        engine_answers || engine_run || { exec 8>&- 9>&-; return 1; }
    fi
    # The classic builder, where the client would look for a builder that is not installed.
    if ! docker buildx version >/dev/null 2>&1; then export DOCKER_BUILDKIT=0 COMPOSE_DOCKER_CLI_BUILD=0; fi
    local result=0
    engine_base_image || result=$?
    if [ "$(id -u)" -eq 0 ]; then exec 8>&-; fi
    return "$result"
}

# Starts dockerd and waits until it answers or is gone.
engine_run() {
    echo "engine: starting dockerd, its log is $engine_dir/dockerd.log"
    local settings=()
    [ ! -f "$engine_dir/daemon.json" ] || settings=(--config-file "$engine_dir/daemon.json")
    # In a session of its own, so that Ctrl-C at the terminal is not also for the engine; without our locks.
    setsid dockerd --data-root "$engine_dir/data" --pidfile "$engine_dir/dockerd.pid" "${settings[@]}" \
        >"$engine_dir/dockerd.log" 2>&1 </dev/null 8>&- 9>&- &
    local pid=$! deadline=$((SECONDS + 60))
    until engine_answers; do
        if ! kill -0 "$pid" 2>/dev/null || [ "$SECONDS" -ge "$deadline" ]; then
            echo "engine: dockerd does not answer; the end of its log:" >&2
            tail -n 15 "$engine_dir/dockerd.log" >&2
            kill "$pid" 2>/dev/null
            return 1
        fi
        sleep 0.2
    done
    # Its presence says that the engine is ours to end, whoever is the last to use it.
    echo "$pid" >"$engine_dir/started.pid"
}

engine_stop() {
    [ "$(id -u)" -eq 0 ] && [ -f "$engine_dir/started.pid" ] || return 0
    exec 8>"$engine_dir/start.lock" 9>"$engine_dir/users.lock"
    flock 8
    # Somebody else still uses it, or containers were left running on purpose (`up -d`).
    if ! flock -n 9 || [ -n "$(docker ps -q 2>/dev/null)" ]; then
        exec 8>&- 9>&-
        return 0
    fi
    local pid
    pid=$(cat "$engine_dir/started.pid")
    rm -f "$engine_dir/started.pid"
    # Never a number alone: after a crash it may be another program's by now.
    if [ "$(cat "/proc/$pid/comm" 2>/dev/null)" = dockerd ]; then
        kill "$pid"
        local deadline=$((SECONDS + 30))
        while kill -0 "$pid" 2>/dev/null && [ "$SECONDS" -lt "$deadline" ]; do sleep 0.1; done
    fi
    exec 8>&- 9>&-
}

# Debian's slim image: the published one, or, where no registry can be reached, one made from the machine's own mirror.
engine_base_image() {
    # shellcheck disable=SC2016  # the words of the file
    local release=${ANEL_DEBIAN:-$(sed -n 's/^FROM debian:${ANEL_DEBIAN:-\(.*\)}-slim.*/\1/p' "$engine_root/compose/Dockerfile")}
    local image=debian:$release-slim
    docker image inspect "$image" >/dev/null 2>&1 && return 0
    echo "engine: fetching $image"
    timeout 120 docker pull -q "$image" && return 0
    if [ "$(id -u)" -ne 0 ]; then
        echo "engine: $image cannot be pulled, and only root can make it with debootstrap" >&2
        return 1
    fi
    echo "engine: no registry answers; making $image with debootstrap"
    local archive=$engine_root/build/tools/debian-$release.tar  # for the next engine
    [ -f "$archive" ] || engine_bootstrap "$release" "$archive" || return
    docker import --change 'CMD ["bash"]' "$archive" "$image" >/dev/null
}

# The published one, or, where no registry can be reached, one with the same two files from this machine.
engine_micromamba_image() {
    local image
    image=$(sed -n 's/^FROM \(.*\) AS micromamba$/\1/p' "$engine_root/compose/Dockerfile")
    docker image inspect "$image" >/dev/null 2>&1 || timeout 120 docker pull -q "$image" || {
        echo "engine: no registry answers; making $image from this machine's micromamba"
        tar --create --dereference --transform 's,.*/micromamba$,bin/micromamba,' --absolute-names "$(command -v micromamba)" \
            -C / etc/ssl/certs/ca-certificates.crt | docker import - "$image" >/dev/null
    }
}

engine_bootstrap() {
    local release=$1 archive=$2 folder result=0
    mkdir -p "${archive%/*}" && folder=$(mktemp -d "$engine_dir/image.XXXXXX") || return
    "$engine_root/tests/programs/package/systems/bare_root.sh" "$release" "$folder" &&
        tar -C "$folder" --exclude='./var/cache/apt/*' --exclude='./var/lib/apt/lists/*' --exclude='./usr/share/doc/*' \
            --exclude='./usr/share/man/*' --exclude='./usr/share/locale/*' -cf "$archive.$$" . &&
        mv "$archive.$$" "$archive" || result=$?
    rm -rf --one-file-system "$folder" "$archive.$$"
    return "$result"
}
