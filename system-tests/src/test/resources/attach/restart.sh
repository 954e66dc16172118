#!/bin/bash
# A mounted file system survives SIGKILL of its storage server: on this host, and then with the kernel's NBD driver.
source "${0%/*}/lib.sh"
volume=db$id

is_reported_ready() {
  [[ $(curl -sf --noproxy '*' "http://$(jq -r .metricsListen "$BACKSTAY_DIR/configs/s0.json")/metrics") =~ backstay_device_ready\{[^}]*volume=\"$volume\"\}\ 1 ]]
}

on_host() {
  start_group
  backstay volume add "$volume" --size 64M --attach
  mkfs.ext4 -q "/dev/backstay/$volume"
  backstay volume attach "$volume" --mount mnt
  start_writer mnt/host
  await_writes
  kill -KILL "$(storage_pid)"
  await_writes
  await is_reported_ready
  stop_writer
  umount mnt
  backstay down --yes
  drop_device "$volume"
  in_guest with_kernel_driver
}

with_kernel_driver() {
  step "the server attaches and mounts the volume by itself"
  start_storage
  await mountpoint -q mnt
  [[ $(findmnt -no SOURCE mnt) == /dev/nbd* ]]
  has_all_lines mnt/host
  start_writer mnt/guest
  await_writes
  step SIGKILL
  kill_storage KILL
  start_storage
  await_writes
  stop_writer
  umount mnt
  e2fsck -fn "/dev/backstay/$volume"
  debugfs -R "cat /guest" "/dev/backstay/$volume" | has_all_lines -
  step done
}

main on_host
