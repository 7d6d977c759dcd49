#!/usr/bin/env bash
# Checks that the binaries are hardened against buffer overflows: PIE, full RELRO, stack protectors and _FORTIFY_SOURCE.
# Also checks their run paths.
#
#   hardening_test.sh BIN_DIR
set -euo pipefail

for program in "$1"/{aneld,anel}; do
    headers=$(readelf -hldW "$program")
    symbols=$(readelf --dyn-syms -W "$program")
    for wanted in "Type: +DYN" "GNU_RELRO" "Flags: NOW" "GNU_STACK .* RW "; do
        grep -qE -- "$wanted" <<<"$headers" || { echo "$program has no '$wanted' in its headers"; exit 1; }
    done
    # An empty or relative entry is looked up in the current folder.
    if grep -E 'Library (rpath|runpath): \[(.*:)?[^/$]' <<<"$headers"; then
        echo "$program would load libraries from the current folder"
        exit 1
    fi
    # Programs that bring their own libstdc++ must run with the libgcc_s of Debian 12.
    if [ -d "$1/../lib/anel" ] && grep -E '@GCC_(1[3-9]|[2-9][0-9])[.]' <<<"$symbols"; then
        echo "$program needs a newer libgcc_s than the system may have"
        exit 1
    fi
    for wanted in __stack_chk_fail _chk@; do
        grep -q -- "$wanted" <<<"$symbols" || { echo "$program never calls $wanted"; exit 1; }
    done
done
