#!/usr/bin/env bash
# Prints the directory with the two S3 servers that tests and benchmarks use: SeaweedFS ("weed"), which enforces locks, and Garage, which
# accepts locks and ignores them. If they are missing, micromamba installs them from conda-forge. Exit code 8: they cannot be installed.
#
#   BACKSTAY_OBJECT_STORES   a directory that already has both programs
set -euo pipefail

packages=(seaweedfs=4.18 garage=2.2.0)
cache=${XDG_CACHE_HOME:-${HOME:-/nonexistent}/.cache}/backstay/object-stores/$(IFS=-; echo "${packages[*]//=/-}")
bin=${BACKSTAY_OBJECT_STORES:-$cache/bin}

is_installed() { [[ -x $bin/weed && -x $bin/garage ]]; }

if ! is_installed && [[ $bin == "$cache/bin" ]] && type -P micromamba >/dev/null; then
  echo "backstay: installing ${packages[*]} from conda-forge" >&2
  micromamba create -y -q -p "$cache" --override-channels -c conda-forge "${packages[@]}" >&2 || true
fi
if ! is_installed; then
  echo "backstay: weed and garage are not in $bin; install micromamba, or set BACKSTAY_OBJECT_STORES to a directory that has them" >&2
  exit 8
fi
echo "$bin"
