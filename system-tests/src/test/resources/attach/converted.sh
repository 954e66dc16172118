#!/bin/bash
# A converted disk cannot be bypassed unnoticed, and is not converted while fstab mounts it.
source "${0%/*}/lib.sh"
volume=old$id

all() {
  mkdir direct
  truncate -s 64M old.img
  mkfs.ext4 -q old.img
  echo "$work/old.img $work/direct ext4 loop 0 0" >fstab
  LIBMOUNT_FSTAB=$work/fstab start_group
  refused "/etc/fstab mounts" volume add "$volume" --device "$work/old.img" --attach
  : >fstab
  backstay volume add "$volume" --device "$work/old.img" --attach

  step "an untouched disk is not read again"
  backstay server restart s0
  await is_healthy

  step "a disk that was mounted directly is verified and backed up"
  backstay down
  mount -o loop old.img direct
  head -c 3M /dev/urandom >direct/new
  umount direct
  backstay up --while $$
  if is_healthy; then fail "check says OK"; fi
  await is_healthy
  backstay snapshot take "$volume"
  backstay restore "$volume" --to "$work/restored.img"
  cmp restored.img old.img
}

patience=400 main all
