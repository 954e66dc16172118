#!/bin/bash
# A mounted file system does not resume after the storage server's files have been rolled back underneath it.
source "${0%/*}/lib.sh"
volume=db$id
server=$BACKSTAY_DIR/servers/s0

all() {
  start_group
  backstay volume add "$volume" --size 64M --attach
  mkfs.ext4 -q "/dev/backstay/$volume"
  backstay volume attach "$volume" --mount mnt
  start_writer mnt/lines
  await_writes
  backstay down --yes
  cp -a "$server" snapshot
  backstay up --while $$
  await_writes
  backstay down --yes
  rm -r "$server"
  cp -a snapshot "$server"
  backstay up --while $$
  await has_finding device-missing
  touch stop
  if wait "$writer"; then fail "the writer resumed on older data"; fi
  refused "already mounted at $work/mnt" doctor
}

main all
