#!/usr/bin/env bash
# The programs are built so that an overrun buffer ends them: addresses that change with each start, tables of functions that
# cannot be written after it, guards on the stack, and calls of the C library that know how large their target is.
#
#   hardening_test.sh BIN_DIR
set -euo pipefail

for program in "$1/aneld" "$1/anel"; do
    headers=$(readelf -hldW "$program")
    symbols=$(readelf --dyn-syms -W "$program")
    for wanted in "Type: +DYN" "GNU_RELRO" "Flags: NOW" "GNU_STACK .* RW "; do
        grep -qE -- "$wanted" <<<"$headers" || { echo "$program has no '$wanted' in its headers"; exit 1; }
    done
    for wanted in __stack_chk_fail _chk@; do
        grep -q -- "$wanted" <<<"$symbols" || { echo "$program never calls $wanted"; exit 1; }
    done
done
