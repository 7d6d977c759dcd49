#!/usr/bin/env bash
# image.sh PROCESSOR: packs the programs from archive.sh and BusyBox into a file for `docker load`. The file is just a
# tar archive with two metadata files and a layer, so no container engine, root access or emulator is needed.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
choose_processor "$1"
image=$build/image
files=$image/files

gather_files() {
    local name native licences=$files/opt/anel/licences
    native=$(dpkg --print-architecture)
    unpack "$build/busybox" "$release/$processor" busybox libc6
    unpack "$work/$native/busybox" "$release/$native" busybox libc6 # a native build, to list the applets

    # Debian 12's packages have their files in /bin and /lib, and Debian 13's below /usr.
    mkdir -p "$files"/{usr/{bin,lib,lib64,local/bin},etc,opt/anel}
    ln -s usr/{bin,lib,lib64} "$files/"
    tar --create -C "$build/busybox" --exclude={./etc,./usr/share,gconv} . | tar --extract -C "$files" --keep-directory-symlink
    for name in $(find "$work/$native/busybox" -path '*/bin/busybox' -exec {} --list \;); do
        [ -e "$files/bin/$name" ] || ln -s busybox "$files/bin/$name"
    done
    # A node needs this locale to search for text outside ASCII.
    unpack "$build/locale" "$release/$processor" libc-bin
    install -D -m 644 {"$build/locale","$files"}/usr/lib/locale/C.utf8/LC_CTYPE
    install -d -m 1777 "$files"/{tmp,var/tmp}
    printf '%s\n' root:x:0:0::/:/bin/sh anel:x:1000:1000::/:/bin/false >"$files/etc/passwd"
    printf '%s\n' root:x:0: anel:x:1000: >"$files/etc/group"
    touch "$files/etc/anel-image" # a node then insists on a volume

    # shellcheck disable=SC2086  # several flags
    "$triplet-gcc" --sysroot="$sysroot" -O2 -s $link_flags "$here/as_owner.c" -o "$files/usr/local/bin/as-owner"
    install -D -t "$files/opt/demo" "$root"/compose/demo/*
    cp -r "$work/$archive"/{bin/*,LICENSE,licences} "$files/opt/anel/"
    cp "$build/busybox/usr/share/doc/busybox/copyright" "$licences/busybox.copyright"
}

# The settings match compose/Dockerfile. Times are in nanoseconds.
describe() {
    cat >"$image/config.json" <<END
{
  "os": "linux",
  "architecture": "$processor",
  "created": "$(date -u +%FT%TZ)",
  "config": {
    "User": "anel",
    "Env": ["PATH=/opt/anel:/usr/local/bin:/usr/bin:/bin", "PORT=5001", "ANEL_BIND=*", "ANEL_DATA=/shared_data"],
    "Cmd": ["aneld"],
    "Healthcheck": {
      "Test": ["CMD-SHELL", "anel status --nodes \"127.0.0.1:\${PORT}\" --healthy"],
      "Interval": 2000000000, "Timeout": 5000000000, "StartPeriod": 60000000000, "Retries": 15
    }
  },
  "rootfs": {"type": "layers", "diff_ids": ["sha256:$(sha256sum <"$image/layer.tar" | cut -c1-64)"]}
}
END
    # With the :local tags, the Compose files use this image instead of building one.
    cat >"$image/manifest.json" <<END
[{"Config": "config.json", "Layers": ["layer.tar"], "RepoTags": ["localhost/anel:$version",
  "localhost/anel:local", "localhost/anel-demo:local", "localhost/anel-gateway:local",
  "localhost/anel-audit:local", "localhost/anel-exporter:local", "localhost/anel-sidecars:local"]}]
END
}

say "making the image for $processor"
rm -rf "$image"
gather_files
pack --file "$image/layer.tar" -C "$files" .
mkdir "$image/shared_data"
tar --append --file "$image/layer.tar" --owner=1000 --group=1000 --numeric-owner -C "$image" ./shared_data
describe
pack --gzip --file "$dist/anel-$version-image-$processor.tar.gz" -C "$image" manifest.json config.json layer.tar
