#!/bin/bash
# While the storage server's disk is full, writes wait. They complete when there is space again.
source "${0%/*}/lib.sh"
volume=db$id

has_no_space() { grep -q "No space left" "$BACKSTAY_DIR/logs/s0.log"; }

all() {
  start_group
  # The data is on a small disk of its own, so that the other servers keep running.
  truncate -s 200M small.img
  mkfs.ext4 -q -m 0 small.img
  mkdir small
  mount -o loop small.img small
  truncate -s 128M small/data
  backstay volume add "$volume" --device "$work/small/data" --attach
  mkfs.ext4 -q "/dev/backstay/$volume"
  backstay volume attach "$volume" --mount mnt
  head -c 96M /dev/urandom >source
  fallocate -l 150M small/filler
  dd if=source of=mnt/copy bs=1M conv=fsync &
  await has_no_space
  await has_finding device-stalled
  kill -0 $!
  rm small/filler
  wait $!
  umount mnt
  e2fsck -fn "/dev/backstay/$volume"
  backstay snapshot take "$volume"
  backstay restore "$volume" --to "$work/restored.img"
  debugfs -R "cat /copy" restored.img | cmp - source
}

patience=240 main all
