#!/usr/bin/env bash
# archive.sh PROCESSOR: builds all programs statically for amd64 or arm64, and packs them with their licences.
# shellcheck source=common.sh
. "$(dirname "$0")/common.sh"
choose_processor "$1"
prefix=$sysroot/usr/local

# Libraries that Debian ships as static archives or headers. They are those of this machine's release.
packaged=(libc6-dev libssl-dev libsodium-dev libzstd-dev zlib1g-dev libxxhash-dev
    libboost-dev libboost-program-options-dev libmsgpack-cxx-dev nlohmann-json3-dev)
# The other libraries are built from Debian 13's source packages, in this order. Debian's static libzmq needs Kerberos,
# which has no static build, and Debian has no static ISA-L.
compiled=(zeromq3 cppzmq prometheus-cpp nats.c libisal)

options_of() {
    case "$1" in
    zeromq3)
        echo -DBUILD_SHARED=OFF -DBUILD_TESTS=OFF -DWITH_DOCS=OFF -DWITH_LIBBSD=OFF -DENABLE_DRAFTS=OFF \
            -DENABLE_CURVE=ON -DWITH_LIBSODIUM=ON
        # When cross-compiling, libzmq does not detect these features and silently ignores the keepalive options.
        echo -DZMQ_HAVE_{{SOCK,O,EVENTFD}_CLOEXEC,SO_KEEPALIVE,TCP_KEEP{CNT,IDLE,INTVL},GETRANDOM}=1 ;;
    cppzmq) echo -DCPPZMQ_BUILD_TESTS=OFF ;;
    prometheus-cpp) echo -DENABLE_{PULL,PUSH,TESTING}=OFF -DUSE_THIRDPARTY_LIBRARIES=OFF ;;
    nats.c) echo -DNATS_BUILD_{EXAMPLES,STREAMING,LIB_SHARED}=OFF -DBUILD_TESTING=OFF -DNATS_BUILD_USE_SODIUM=ON ;;
    esac
}

cross=(-G Ninja -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR="${triplet%%-*}" -DCMAKE_SYSROOT="$sysroot"
    -DCMAKE_C_COMPILER="$triplet-gcc" -DCMAKE_CXX_COMPILER="$triplet-g++"
    -DCMAKE_FIND_ROOT_PATH_MODE_{INCLUDE,LIBRARY,PACKAGE}=ONLY)
export PKG_CONFIG_SYSROOT_DIR=$sysroot
export PKG_CONFIG_LIBDIR=$prefix/lib/pkgconfig:$sysroot/usr/lib/$triplet/pkgconfig:$sysroot/usr/share/pkgconfig
export CMAKE_BUILD_PARALLEL_LEVEL=${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}

flags="-O2 -fstack-protector-strong -D_FORTIFY_SOURCE=2 -ffile-prefix-map=$build/="

build_with_cmake() {
    local name=$1
    # shellcheck disable=SC2046  # options hold no spaces
    quietly cmake -S "$build/$name" -B "$build/$name/objects" "${cross[@]}" -DCMAKE_BUILD_TYPE=Release \
        -DCMAKE_{C,CXX}_FLAGS_RELEASE="$flags" -DCMAKE_EXE_LINKER_FLAGS="$link_flags" \
        -DCMAKE_POLICY_VERSION_MINIMUM=3.10 -DCMAKE_INSTALL_PREFIX=/usr/local -DCMAKE_INSTALL_LIBDIR=lib $(options_of "$name")
    DESTDIR=$sysroot quietly cmake --build "$build/$name/objects" --target install
}

# Builds only the checksums.
build_isal() {
    quietly make -C "$build/libisal" -f Makefile.unx lib units=crc host_cpu="${triplet%%-*}" \
        CC="$triplet-gcc --sysroot=$sysroot $flags" AR="$triplet-ar" DEBUG=
    install -D "$build/libisal/bin/isa-l.a" "$prefix/lib/libisal.a"
    install -D -t "$prefix/include/isa-l" "$build/libisal/include/crc.h"
}

build_libraries() {
    local name
    unpack "$sysroot" "$release/$processor" --with-needs "${packaged[@]}"
    unpack "$work/library-sources" trixie --sources "${compiled[@]}"
    rm -f "$sysroot/usr/lib/$triplet"/lib*.so # so that CMake finds the archives
    for name in "${compiled[@]}"; do
        [ ! -e "$build/$name.installed" ] || continue
        say "building $name for $processor"
        rm -rf "${build:?}/$name"
        quietly dpkg-source --no-copy --extract "$work/library-sources/$name"_*.dsc "$build/$name"
        if [ "$name" = libisal ]; then build_isal; else build_with_cmake "$name"; fi
        touch "$build/$name.installed"
    done
}

# The compiler's runtime was built for a glibc that had a separate thread library, so it refers to those functions weakly.
# A static link would leave them null. This prints the flags that ask for each of them.
thread_functions() {
    readelf --wide --syms "$("$triplet-g++" -print-file-name=libstdc++.a)" "$("$triplet-g++" -print-file-name=libgcc_eh.a)" |
        awk '$5 == "WEAK" && $7 == "UND" && $8 ~ /pthread_/ { print "-Wl,--undefined=" $8 }' | sort -u | xargs
}

build_programs() {
    say "building the programs for $processor"
    "$triplet-gcc" --sysroot="$sysroot" -O2 -c "$here/lookups.c" -o "$build/lookups.o"
    # Static archives do not record their dependencies, so append those to every link line.
    quietly cmake -S "$root" --preset release -B "$build/anel" "${cross[@]}" -DANEL_TESTS=OFF -DANEL_PACKAGING=OFF \
        -DCMAKE_EXE_LINKER_FLAGS="$link_flags $build/lookups.o $(thread_functions)" \
        -DNATS_LIBRARY="$prefix/lib/libnats_static.a" \
        -DANEL_WERROR="${ANEL_WERROR:-OFF}" -DANEL_NATS=ON -DBoost_USE_STATIC_LIBS=ON \
        -DCMAKE_CXX_STANDARD_LIBRARIES="-lsodium -lssl -lcrypto -lzstd -lz"
    rm -f "$build"/anel/bin/* # Ninja does not know that they depend on lookups.o
    quietly cmake --build "$build/anel" --target programs
}

# Debian's copyright files list the authors and licences, but refer to separate files for the common licences.
copy_licences() {
    local folder=$1 name
    mkdir "$folder"
    for name in "${packaged[@]}"; do cp "$sysroot/usr/share/doc/$name/copyright" "$folder/$name.copyright"; done
    # libboost-dev is only a metapackage.
    cp "$sysroot"/usr/share/doc/libboost1*-dev/copyright "$folder/libboost-dev.copyright"
    for name in "${compiled[@]}"; do cp "$build/$name/debian/copyright" "$folder/$name.copyright"; done
    cp /usr/share/doc/libstdc++6/copyright "$folder/gcc-runtime.copyright"
    cp -rL /usr/share/common-licenses "$folder/"
    sed "s/VERSION/$version/g" "$here/licences.txt" >"$folder/README"
}

build_libraries
build_programs
folder=$work/$archive # used by image.sh
rm -rf "$folder"
install -D -t "$folder/bin" --strip --strip-program="$triplet-strip" "$build"/anel/bin/{aneld,anel}
cp "$root/LICENSE" "$folder/"
copy_licences "$folder/licences"
pack --gzip --file "$dist/$archive.tar.gz" -C "$work" "$archive"
