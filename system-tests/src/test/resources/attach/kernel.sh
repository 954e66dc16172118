#!/bin/bash
# With the kernel's NBD driver: four times the memory is written, and a forced detach needs no working server.
source "${0%/*}/lib.sh"
volume=big$id

on_host() {
  start_group
  backstay volume add "$volume" --size 3G --log-size 512M --attach
  mkfs.ext4 -q "/dev/backstay/$volume"
  backstay volume attach "$volume" --mount mnt
  umount mnt
  backstay down --yes
  drop_device "$volume"
  cp "$BACKSTAY_DIR/servers/s0/attachments/$volume.json" attachment.json
  guest_minutes=30 in_guest with_kernel_driver 600M
}

with_kernel_driver() {
  # The supervisor makes the server an I/O flusher. Without their configuration, it starts no other servers.
  rm "$BACKSTAY_DIR"/configs/{c0,p0,a0,w0}.json
  backstay server supervise --dir "$BACKSTAY_DIR" >server.log 2>&1 &
  await mountpoint -q mnt
  local flags
  for stat in /proc/"$(storage_pid)"/task/*/stat; do
    flags=$(sed 's/.*) //' "$stat" 2>/dev/null | cut -d' ' -f7) || continue
    ((flags & 0x100000)) # PF_LOCAL_THROTTLE
  done
  (($(<"/proc/$(storage_pid)/oom_score_adj") < 0))

  step "writing four times the memory"
  dd if=/dev/zero of=mnt/large bs=1M count=2400 conv=fsync
  step "forced detach while a frozen server's socket is full"
  # The writer overwrites an existing file. Creating one could block on a small metadata read, which does not fill the socket.
  dd if=/dev/zero of=mnt/blocked bs=4M count=4 oflag=direct
  sync -f mnt
  kill -STOP "$(storage_pid)"
  dd if=/dev/zero of=mnt/blocked bs=4M count=4 oflag=direct conv=notrunc &
  writer=$!
  await grep -q '[1-9]' "/sys/block/$(basename "$(readlink "/dev/backstay/$volume")")/inflight"
  backstay volume detach "$volume" --force 2>&1 | grep "is frozen"
  if wait "$writer"; then fail "the writer saw no error"; fi
  kill -KILL $(pgrep -f "server supervise") $(storage_pid)
  await is_gone
  cp attachment.json "$BACKSTAY_DIR/servers/s0/attachments/$volume.json"
  start_storage
  await mountpoint -q mnt

  step "forced detach without a server"
  start_writer mnt/lines
  await_writes
  kill_storage KILL
  backstay volume detach "$volume" --force
  if wait "$writer"; then fail "the writer saw no error"; fi
  [[ ! -e /dev/backstay/$volume ]]
  step done
}

main on_host
