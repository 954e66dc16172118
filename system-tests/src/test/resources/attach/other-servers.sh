#!/bin/bash
# The application notices nothing when all other servers hang, and gets its mount back even if the catalog is lost.
source "${0%/*}/lib.sh"
volume=db$id

all() {
  start_group
  backstay volume add "$volume" --size 64M --attach
  mkfs.ext4 -q "/dev/backstay/$volume"
  backstay volume attach "$volume" --mount mnt
  start_writer mnt/lines
  local others
  others=$(pgrep -f -- "$BACKSTAY_DIR/configs/([cpaw]0|temporal)")
  kill -STOP $others
  await_writes
  kill -KILL "$(storage_pid)"
  await_writes
  kill -CONT $others
  stop_writer

  umount mnt
  backstay down
  drop_device "$volume"
  rm -r "$BACKSTAY_DIR"/servers/c0/*
  refused catalog up --while $$
  await mountpoint -q mnt
  has_all_lines mnt/lines
}

main all
