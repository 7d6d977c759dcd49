#!/usr/bin/env bash
# Builds all release artifacts in build/dist. `./dev dist` runs this after building the Debian packages.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"

# A package works only on the Debian release that it was built on, so include the release in its name.
copy_packages() {
    local name
    for name in anel libanel-dev; do
        cp "$root/build/release/package/$name"_*.deb "$dist/${name}_${version}_${release}_$(dpkg --print-architecture).deb"
    done
}

# Build in a temporary folder, because setuptools leaves files behind.
build_python() {
    say "making the wheel and the sdist"
    rm -rf "$work/python"
    cp -rL "$root/client/python" "$work/python"
    quietly /usr/bin/python3 -m build --no-isolation --outdir "$dist" "$work/python"
}

# The licences of glibc, libzmq and BusyBox require us to ship these sources (licences.txt).
pack_sources() {
    say "packing the sources"
    git -C "$root" ls-files -z |
        pack --gzip --file "$dist/anel-$version-source.tar.gz" -C "$root" --transform "s,^,anel-$version/,S" --null --files-from -
    unpack "$work/system-sources" "$release" --sources glibc busybox
    pack --file "$dist/anel-$version-third-party-source.tar" -C "$work" library-sources system-sources
}

[ -e "$root/.git" ] || { echo "dist: $root is no clone of git, so it is not known which files are Anel's source" >&2; exit 2; }
rm -f "$dist"/*
copy_packages
build_python
for processor in amd64 arm64; do
    "$here/archive.sh" "$processor"
    "$here/image.sh" "$processor"
done
pack_sources
cd "$dist"
sha256sum anel* libanel* >SHA256SUMS
ls -lh "$dist"
