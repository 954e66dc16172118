#!/bin/bash
# A group as each release made it, packed into RELEASE.tar.xz (rule N12). The keys in it are for tests only.
#
#   group.sh record 0.1.0         makes a group with the Backstay of this tree, and packs it
#   group.sh prove 0.1.0 DIR      unpacks it in DIR, and starts the Backstay of this tree on it
#
# Its certificates expire after a year, and "up" renews them. Its authority lasts ten years, that of 0.1.0 until December 2036.
#
# Needs root, BACKSTAY_TEMPORAL, and the packages util-linux, iproute2, xz-utils and, to record, jq and libnbd-bin.
# A group has absolute paths and ports. So it runs with a /var/lib and a network of its own, and all its processes end with this script.
set -euo pipefail

here=$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")" && pwd -P)
verb=$1 packed=$here/$2.tar.xz scratch=${3:-}
if [[ -z ${PRIVATE_MACHINE:-} ]]; then
  if [[ $verb == record ]]; then
    scratch=$(mktemp -d)
    trap 'rm -rf "$scratch"' EXIT
  fi
  PRIVATE_MACHINE=yes unshare --mount --net --pid --fork --kill-child --mount-proc "$0" "$verb" "$2" "$scratch"
  exit
fi
mount --bind "$scratch" /var/lib
mount -t tmpfs tmpfs /run # systemd would start the servers outside
ip link set lo up
cd /var/lib
export BACKSTAY_DIR=/var/lib/backstay/group BACKSTAY_NO_BUILD=1
backstay() { "$here/../../../../../backstay" "$@"; }

# must_restore POINT: the present content of FILE is what that point must have.
must_restore() { echo "$(sha256sum <"$1" | cut -d' ' -f1) ${*:2}" >>expected; }
gid() { backstay -o json "$@" | jq .gid; }

record() {
  seq 100000 180000 >disk.img
  truncate -s 4M disk.img
  backstay up
  backstay volume add vol0 --kind plain --device /var/lib/disk.img
  must_restore disk.img vol0 --gid "$(gid backup full vol0)"
  seq 300000 310000 | dd of=disk.img conv=notrunc bs=4K seek=700 status=none
  must_restore disk.img vol0 --gid "$(gid backup hash vol0)"

  backstay volume add log0 --size 4M
  uri=$(backstay -o json volume show log0 | jq -r .volume.nbdUri)
  nbdcopy disk.img "$uri"
  must_restore disk.img log0 --gid "$(gid backup full log0)"
  seq 400000 410000 | dd of=disk.img conv=notrunc bs=4K seek=10 status=none
  nbdcopy disk.img "$uri"
  backstay snapshot take log0 --label before-upgrade
  must_restore disk.img log0 --label before-upgrade
  seq 500000 510000 | dd of=disk.img conv=notrunc bs=4K seek=20 status=none
  nbdcopy disk.img "$uri"
  must_restore disk.img log0 --gid "$(gid snapshot take log0)"

  backstay retention set log0 --keep-last 10 --keep-daily 7
  backstay schedule add nightly --run backup --volumes 'vol*' --at 02:30 --time-zone UTC
  echo 'a long passphrase' >passphrase
  backstay kit write kit --passphrase-file passphrase
  backstay down --yes
  tar -cS --exclude='*.lock' --exclude=logs --exclude=run --exclude=reserved-space --exclude=reserved-inodes . | xz -9e >"$packed"
  ls -l "$packed"
}

prove() {
  tar -xJf "$packed"
  rm backstay/group/configs/a0.json # from the recovery kit
  backstay up
  backstay schedule pause nightly # at 02:30, its backup would collide with the one below
  backstay schedule pause retain-a0 # runs daily at the time of the recording
  while read -r sum point; do
    # shellcheck disable=SC2086 # words
    backstay restore $point --to /var/lib/restored.img
    echo "$sum  restored.img" | sha256sum --check
    rm restored.img
  done <expected
  backstay volume set vol0 --device /var/lib/disk.img # unpacked, so another file
  backstay backup hash vol0
  backstay host upgrade --finish
  [[ $(backstay -o json doctor || true) != *'"retention-unscheduled"'* ]] # the policy kept its schedule
  local tries=0
  until backstay doctor; do ((++tries < 60)); done
}

"$verb"
